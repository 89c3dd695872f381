//! The rows of the form: the keys of the schema that apply to a scenario, with their values.

use super::schema::{self, Field, Shape, Variant};
use super::{text, value};
use sim_core::explain::NumberKind;
use sim_core::live::format;
use sim_model::keys::tree::{Node, TreeValue};
use sim_scenario::tree::Sources;

/// The top-level keys in the order of the form. Others follow.
const ORDER: [&str; 8] =
    ["nodes", "network", "chain", "consensus", "execution", "workload", "rollups", "run"];
/// Keys that are not settings of the baseline run.
const LEFT_OUT: [&str; 2] = ["version", "compare"];
/// Keys whose value in a preset yields to other keys, as the degree does to the number of nodes.
const FOLLOWING: [&str; 4] =
    ["network.links", "network.connections.transport", "network.topology", "network.topology.degree"];

/// A key, an item of a list, or the value in a variant's parentheses.
#[derive(Clone, Debug)]
pub struct Row {
    /// The path, as `--set` takes it.
    pub path: String,
    /// The variants around the value, outermost first: `Zipf` for the number in `Zipf(0.8)`.
    pub within: Vec<&'static str>,
    /// Its meaning, bounds and default.
    pub help: &'static str,
    /// The shape of its value.
    pub shape: &'static Shape,
    /// Its value, from the text or the preset.
    pub value: Option<Node>,
    /// Whether the value is from the text.
    pub is_written: bool,
    /// Whether it needs a value.
    pub is_required: bool,
    /// Whether an expression may stand for its quantity.
    takes_expressions: bool,
    /// The rows inside it.
    pub children: Vec<Row>,
}

/// The top-level rows of a scenario's text.
///
/// # Errors
/// The text cannot be read. Wrong values are no error here.
pub fn of(text: &str) -> Result<Vec<Row>, String> {
    let template = text::template(text)?;
    let mut fields: Vec<&Field> =
        schema::scenario().iter().filter(|field| !LEFT_OUT.contains(&field.key.as_str())).collect();
    fields.sort_by_key(|field| ORDER.iter().position(|key| *key == field.key).unwrap_or(ORDER.len()));
    let row = |field: &'static Field| {
        let value = template.value(&field.key, &[]).ok().flatten();
        Row::of_field(field.key.clone(), field, value.as_ref(), template.sources())
    };
    Ok(fields.into_iter().map(row).collect())
}

/// Replaces the preset's values by those of the resolved scenario, where they follow other keys.
pub fn follow(rows: &mut [Row], in_effect: &Node) {
    for row in rows {
        if !row.is_written && FOLLOWING.contains(&row.path.as_str()) {
            let variant = |row: &Row| row.variant().map(|variant| &variant.name);
            let of_preset = variant(row);
            row.value = in_effect.find(&row.path).filter(|node| node.value != TreeValue::Null).cloned();
            if variant(row) != of_preset {
                row.children.clear();
            }
        }
        follow(&mut row.children, in_effect);
    }
}

/// These rows and all rows inside them, in the order of the form.
pub fn all(rows: &[Row]) -> Vec<&Row> {
    rows.iter().flat_map(|row| std::iter::once(row).chain(all(&row.children))).collect()
}

/// The row of a path.
pub fn find<'r>(rows: &'r [Row], path: &str) -> Option<&'r Row> {
    let row = rows.iter().find(|row| row.holds(path))?;
    if row.path == path { Some(row) } else { find(&row.children, path) }
}

/// The bandwidth and the execution speed. A broadcast executes nothing, so its payload takes the place of the speed.
pub fn main_inputs(rows: &[Row]) -> impl Iterator<Item = &Row> {
    let of_fleet = find(rows, "rollups.0.execution.speed").filter(|row| row.is_written);
    let second =
        of_fleet.or_else(|| find(rows, "consensus.payload")).or_else(|| find(rows, "execution.speed"));
    find(rows, "network.bandwidth").into_iter().chain(second)
}

/// A path, with the name of the rollup or other item that it lies in: `rollups.1.block (newcomer)`.
pub fn named(rows: &[Row], path: &str) -> String {
    let name = path.match_indices('.').find_map(|(end, _)| find(rows, &path[..end])?.given_name());
    name.map_or_else(|| path.to_owned(), |name| format!("{path} ({name})"))
}

/// The innermost row on the path of an error, which may include the names of variants.
pub fn nearest<'r>(rows: &'r [Row], path: &str) -> Option<&'r Row> {
    let mut innermost: Option<&Row> = None;
    for key in path.split('.') {
        let longer = innermost.map_or_else(|| key.to_owned(), |row| format!("{}.{key}", row.path));
        match find(rows, &longer) {
            Some(row) => innermost = Some(row),
            None if key.starts_with(char::is_uppercase) => {}
            None => break,
        }
    }
    innermost
}

impl Row {
    fn of_field(path: String, field: &'static Field, value: Option<&Node>, sources: &Sources) -> Self {
        let row = Self::new(path, Vec::new(), &field.help, &field.shape, value, sources);
        Self { is_required: field.is_required, takes_expressions: field.takes_expressions, ..row }
    }

    fn new(
        path: String,
        within: Vec<&'static str>,
        help: &'static str,
        shape: &'static Shape,
        value: Option<&Node>,
        sources: &Sources,
    ) -> Self {
        let is_written = value.is_some_and(|node| !sources.is_default(node.span));
        let (value, children) = (value.cloned(), Vec::new());
        let mut row = Self {
            path,
            within,
            help,
            shape,
            value,
            is_written,
            is_required: true,
            takes_expressions: false,
            children,
        };
        row.children = row.inside(sources);
        row
    }

    fn inside(&self, sources: &Sources) -> Vec<Self> {
        let value = self.value.as_ref();
        let of_fields = |fields: &'static [Field]| {
            let row = |field: &'static Field| {
                let child = value.and_then(|node| node.get(&field.key));
                Self::of_field(format!("{}.{}", self.path, field.key), field, child, sources)
            };
            fields.iter().map(row).collect()
        };
        match (self.shape, value.map(|node| &node.value)) {
            (Shape::Free(_), Some(TreeValue::Text(_))) => Vec::new(),
            (Shape::Group(fields) | Shape::Free(fields), _) => of_fields(fields),
            (Shape::List(item), Some(TreeValue::List(items))) if self.is_list_of_rows() => {
                let row = |(index, node)| {
                    Self::new(format!("{}.{index}", self.path), Vec::new(), "", item, Some(node), sources)
                };
                items.iter().enumerate().map(row).collect()
            }
            _ => match self.variant() {
                Some(Variant { payload: Some(Shape::Group(fields)), .. }) => of_fields(fields),
                Some(Variant { name, help, payload: Some(shape) }) => {
                    let within = self.within.iter().copied().chain([name.as_str()]).collect();
                    let is_blank = |node: &&Node| node.value == TreeValue::Map(Vec::new());
                    let payload = value.and_then(|node| node.get(name)).filter(|node| !is_blank(node));
                    vec![Self::new(self.path.clone(), within, help, shape, payload, sources)]
                }
                _ => Vec::new(),
            },
        }
    }

    /// Its unique id.
    pub fn id(&self) -> String {
        self.within.iter().fold(self.path.clone(), |id, variant| format!("{id} {variant}"))
    }

    /// Its name among its siblings.
    pub fn name(&self) -> &str {
        self.within.last().copied().or(self.path.rsplit('.').next()).unwrap_or_default()
    }

    /// The name that the scenario gives it, if it is an item of a list.
    pub fn given_name(&self) -> Option<String> {
        self.name().parse::<usize>().ok()?;
        let name = all(&self.children).into_iter().find(|row| row.path == format!("{}.name", self.path))?;
        Some(format::name(&name.shown())).filter(|name| !name.is_empty())
    }

    /// Whether a path is its own or lies inside it.
    pub fn holds(&self, path: &str) -> bool {
        path.strip_prefix(&self.path).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    }

    /// The variant of a choice that is chosen.
    pub fn variant(&self) -> Option<&'static Variant> {
        let Shape::Choice(variants) = self.shape else { return None };
        let name = match &self.value.as_ref()?.value {
            TreeValue::Variant(name, _) | TreeValue::Text(name) => name,
            // JSON's form.
            TreeValue::Map(entries) => &entries.first()?.key,
            _ => return None,
        };
        variants.iter().find(|variant| variant.name == *name)
    }

    /// Whether it is a list whose items have rows of their own.
    pub fn is_list_of_rows(&self) -> bool {
        matches!(self.shape, Shape::List(item) if matches!(**item, Shape::Group(_) | Shape::Choice(_)))
    }

    /// Whether it has a value of its own, rather than only rows inside it.
    pub fn has_field(&self) -> bool {
        !matches!(self.shape, Shape::Group(_)) && !self.is_list_of_rows()
    }

    /// The numbers that it takes, if `find` can search it.
    pub fn number_kind(&self) -> Option<NumberKind> {
        match self.shape {
            _ if !self.within.is_empty() || self.path == "seed" => None,
            Shape::Whole => Some(NumberKind::Whole),
            Shape::Quantity(dimension) => Some(NumberKind::Quantity(dimension)),
            _ => None,
        }
    }

    /// Values to try, as they are typed: a number with its half and its double, the variants of a choice, or both values of a flag.
    pub fn proposed(&self) -> Vec<String> {
        let around = |numbers: NumberKind| {
            let values =
                self.number(numbers).map(|current| [current / 2, current, current.saturating_mul(2)]);
            values
                .into_iter()
                .flatten()
                .filter(|value| *value > 0)
                .map(|value| match numbers.format(value) {
                    // Twice 200 kB is not to read "390.625 KiB".
                    text if text.ends_with("iB") && !self.shown().ends_with("iB") => {
                        format!("{} kB", value as f64 / 1e3)
                    }
                    text => text,
                })
                .collect()
        };
        match self.shape {
            Shape::Whole => around(NumberKind::Whole),
            Shape::Quantity(dimension) => around(NumberKind::Quantity(dimension)),
            Shape::Flag => vec![(self.shown() == "true").to_string(), (self.shown() != "true").to_string()],
            Shape::Choice(variants) => {
                // The chosen variant keeps its settings.
                let chosen = self.variant().map(|variant| &variant.name);
                let others =
                    variants.iter().map(|variant| &variant.name).filter(|name| Some(*name) != chosen);
                chosen.map(|_| self.shown()).into_iter().chain(others.cloned()).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Its value in the smallest unit. A factor without a value is 1.
    fn number(&self, numbers: NumberKind) -> Option<u64> {
        let of_factor = || Some(1_000_000).filter(|ppm| numbers.format(*ppm) == "1x");
        self.value.as_ref().map_or_else(of_factor, |node| numbers.parse(node).ok())
    }

    /// Whether typing this would leave its value as it is.
    pub fn has(&self, typed: &str) -> bool {
        let is_equal = |numbers: NumberKind| {
            let node = sim_scenario::reader::read(&self.ron(typed).ok()?, 0).ok()?;
            Some(numbers.parse(&node).ok()? == self.number(numbers)?)
        };
        self.number_kind().and_then(is_equal).unwrap_or_else(|| typed == self.shown())
    }

    /// What stands in for a missing value: the one that `in_effect`, the resolved scenario, has.
    pub fn placeholder(&self, in_effect: Option<&Node>) -> String {
        let node = in_effect.filter(|_| self.within.is_empty()).and_then(|values| values.find(&self.path));
        match node.map(|node| (node, &node.value)) {
            Some((_, TreeValue::Variant(name, _))) if matches!(self.shape, Shape::Choice(_)) => name.clone(),
            Some((node, _)) => value::shown(self.shape, node),
            None if self.is_required => "required".to_owned(),
            None => "default".to_owned(),
        }
    }

    /// Its value as a field shows it; empty without one.
    pub fn shown(&self) -> String {
        self.value.as_ref().map(|node| value::shown(self.shape, node)).unwrap_or_default()
    }

    /// The value of its path, in RON, if this is typed into it.
    ///
    /// # Errors
    /// As [`value::ron`].
    pub fn ron(&self, typed: &str) -> Result<String, String> {
        let inner = value::ron(self.typed_shape(), typed)?;
        Ok(self.within.iter().rev().fold(inner, |inner, variant| format!("{variant}({inner})")))
    }

    /// What its field accepts. The scenario checks an expression, because its value depends on the chain.
    fn typed_shape(&self) -> &'static Shape {
        if self.takes_expressions { &Shape::Text } else { self.shape }
    }

    /// A new item, if it is a list.
    pub fn blank_item(&self) -> String {
        value::blank(if let Shape::List(item) = self.shape { item } else { self.shape })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check;
    use sim_core::explain;
    use sim_scenario::reader;
    use sim_scenario::shipped::Shipped;

    /// A value without the places where it was written.
    fn content(ron: &str) -> String {
        reader::read(ron, 0).expect(ron).to_ron()
    }

    #[test]
    fn only_a_formula_takes_an_expression() {
        let text =
            r#"(version: 2, base: "ideal-ethereum", chain: (sidecars: [(holds: Data, size: "2 kB")]))"#;
        let rows = of(text).expect("it can be read");
        let typed = |path: &str| find(&rows, path).expect(path).ron("1 ms * transactions").ok();
        assert_eq!(typed("chain.sidecars.0.verify").as_deref(), Some(r#""1 ms * transactions""#));
        assert_eq!(typed("chain.slot"), None);
    }

    #[test]
    fn a_key_that_is_left_out_shows_the_value_in_effect() {
        let text = r#"(version: 2, base: "ideal-ethereum", chain: (slot: "2 s"), consensus: Voting(quorum: "60 %"), workload: Empty)"#;
        let in_effect = check::check(text, std::path::Path::new("test.ron")).in_effect;
        let rows = of(text).expect("it can be read");
        let shown = |path: &str| find(&rows, path).expect(path).placeholder(in_effect.as_ref());
        // Four slots, the quorum, and a declared choice.
        assert_eq!(
            ["consensus.timeout", "consensus.skip", "consensus.votes_to"].map(shown),
            ["8 s", "60 %", "All"]
        );
    }

    #[test]
    fn the_values_of_a_preset_are_shown_as_they_are_in_effect() {
        let shown = |sections: &str, path: &str| {
            let text = format!(r#"(version: 2, base: "ideal-ethereum", {sections})"#);
            let in_effect =
                check::check(&text, std::path::Path::new("test.ron")).in_effect.expect("a scenario");
            let mut rows = of(&text).expect("it can be read");
            follow(&mut rows, &in_effect);
            find(&rows, path).map(Row::shown)
        };
        let degrees =
            ["nodes: (count: 30)", "nodes: (count: 12)"].map(|nodes| shown(nodes, "network.topology.degree"));
        assert_eq!(degrees, [Some("20".to_owned()), None]);
        for key in ["loss", "window"] {
            assert_eq!(shown("seed: 1", &format!("network.connections.{key}")).as_deref(), Some(""));
        }
        assert_eq!(shown("network: (links: Fifo)", "network.connections.transport").as_deref(), Some(""));
    }

    #[test]
    fn every_value_of_the_shipped_scenarios_is_read_back_as_it_is_shown() {
        let mut checked = 0;
        for shipped in Shipped::all() {
            let rows = of(shipped.text).expect(shipped.name);
            let is_typed = |row: &&Row| row.has_field() && !matches!(row.shape, Shape::Choice(_));
            for row in all(&rows).into_iter().filter(is_typed) {
                let Some(node) = &row.value else { continue };
                let typed = value::ron(row.typed_shape(), &row.shown()).expect(&row.path);
                // A whole number and a text of it are the same argument of a contract.
                let unquoted = |ron: &str| content(ron).replace('"', "");
                assert_eq!(unquoted(&typed), unquoted(&node.to_ron()), "{}: {}", shipped.name, row.id());
                checked += 1;
            }
        }
        assert!(checked > 1_000, "{checked}");
    }

    #[test]
    fn every_key_of_the_format_is_in_the_forms_schema() {
        fn has(shape: &Shape, keys: &[&str]) -> bool {
            match shape {
                _ if keys.is_empty() => true,
                Shape::Group(fields) | Shape::Free(fields) => among(fields, keys),
                Shape::List(item) => has(item, keys),
                Shape::Choice(variants) => {
                    variants.iter().flat_map(|variant| &variant.payload).any(|payload| has(payload, keys))
                }
                _ => false,
            }
        }
        fn among(fields: &[Field], keys: &[&str]) -> bool {
            fields.iter().any(|field| field.key == keys[0] && has(&field.shape, &keys[1..]))
        }
        // Inline hardware classes are typed as one value.
        for path in explain::keys().iter().filter(|path| !path.starts_with("nodes.hardware.")) {
            assert!(among(schema::scenario(), &path.split('.').collect::<Vec<_>>()), "{path}");
        }
    }
}
