//! What a field of the format means: read from the JSON Schema, which is made from the doc comments of
//! [`super::spec`](sim_scenario::spec). Values are those in effect in a scenario that sets nothing.

use super::Scenario;
use serde_json::Value;
use sim_model::kernel::cold_sort::ColdSort;
pub use sim_model::keys::NumberKind;
use sim_model::keys::tree;
use sim_model::keys::tree::Node;
use sim_model::keys::units::Dimension;
use sim_model::model::changes::Changes;
use sim_scenario::written::written;
use sim_scenario::{Library, presets};
use std::fmt;
use std::path::Path;
use std::sync::LazyLock;

/// The JSON Schema of scenario files, for editors.
pub fn schema() -> Value {
    let mut schema = Value::clone(&sim_scenario::extensions::schema());
    if let Some(root) = schema.as_object_mut() {
        root.insert("title".into(), "Lightcone scenario".into());
    }
    schema
}

/// What a field means.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explanation {
    /// Dotted path.
    pub path: String,
    /// Its purpose, including bounds and source.
    pub meaning: String,
    /// What may be written: a kind of value and its units.
    pub form: String,
    /// Its value in a scenario that sets nothing, in RON; `None` if it is a group of fields or does not apply there.
    pub default: Option<String>,
    /// For a choice: its names and what they mean.
    pub choices: Vec<(String, String)>,
    /// For a group: its fields and what they mean, in one sentence.
    pub fields: Vec<(String, String)>,
}

/// An unknown key, and the fields that resemble it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no field `{key}`{}", near(.nearest))]
pub struct UnknownKey {
    /// The requested key.
    pub key: String,
    /// Fields it may have meant.
    pub nearest: Vec<String>,
}

fn near(nearest: &[String]) -> String {
    if nearest.is_empty() { String::new() } else { format!("; did you mean {}?", nearest.join(" or ")) }
}

/// Explains a field, given by its dotted path or, where that is unambiguous, by its name alone.
///
/// # Errors
/// [`UnknownKey`] with the fields that resemble it.
pub fn explain(key: &str) -> Result<Explanation, UnknownKey> {
    let schema = sim_scenario::extensions::schema();
    let key = key.trim().trim_matches('.');
    if let Some(explanation) = at(&schema, key) {
        return Ok(explanation);
    }
    if let Some(renamed) = crate::migrate::scenario_1::path(key).filter(|path| path != key) {
        return Err(UnknownKey { key: tree::shorten(key), nearest: vec![renamed] });
    }
    let keys = keys();
    let ends_with =
        |path: &&String| path.rsplit('.').next() == Some(key) || path.ends_with(&format!(".{key}"));
    let mut named: Vec<String> = keys.iter().filter(ends_with).cloned().collect();
    // `chain` and each of `chains` have the same fields, the network's gossip and that of each topic too: one explanation
    // serves both.
    for again in [
        "chains.",
        "network.protocols.",
        "chain.validation.of.",
        "chain.steps.of.",
        "rollups.steps.",
        "chain.data_columns.observers.",
        "host.classes.",
    ] {
        if named.iter().any(|path| !path.starts_with(again)) {
            named.retain(|path| !path.starts_with(again));
        }
    }
    if let [only] = named.as_slice()
        && let Some(explanation) = at(&schema, only)
    {
        return Ok(explanation);
    }
    let nearest = if named.is_empty() {
        let last: Vec<String> = keys.iter().map(|k| k.rsplit('.').next().unwrap_or(k).to_owned()).collect();
        let by_name = sim_model::keys::closest(key, &last);
        let by_path = sim_model::keys::closest(key, &keys);
        let same = |name: String| keys.iter().filter(move |k| k.rsplit('.').next() == Some(&*name)).cloned();
        by_path.into_iter().chain(by_name.into_iter().flat_map(same)).take(4).collect()
    } else {
        named
    };
    Err(UnknownKey { key: tree::shorten(key), nearest })
}

/// The kind of number that the field at a dotted path takes; `None` if it is not a field or not a single number.
pub fn number_kind(path: &str) -> Option<NumberKind> {
    let schema = sim_scenario::extensions::schema();
    let mut nodes = vec![&*schema];
    for key in without_item_names(&schema, path) {
        nodes = nodes.iter().flat_map(|node| steps(&schema, node, key)).collect();
    }
    nodes.into_iter().find_map(|node| kind_of(&schema, node))
}

/// The steps of a path, without those that address an item of a list by its `name`, as in `chain.sidecars.proofs.size`.
fn without_item_names<'p>(schema: &Value, path: &'p str) -> Vec<&'p str> {
    let (mut node, mut kept, mut keys) = (Some(schema), Vec::new(), path.split('.').peekable());
    while let Some(key) = keys.next() {
        let next = node.and_then(|node| step(schema, node, key));
        let has_names = |list: &Value| {
            resolve(schema, list).get("items").is_some() && step(schema, list, "name").is_some()
        };
        if next.is_some() || keys.peek().is_none() || !node.is_some_and(has_names) {
            kept.push(key);
            node = next;
        }
    }
    kept
}

/// All fields of a name: several choices may have one, a number in one, a group in another.
fn steps<'s>(root: &'s Value, node: &'s Value, key: &str) -> Vec<&'s Value> {
    let named = fields(root, node).into_iter().filter(|(name, _)| name == key).map(|(_, field)| field);
    let named: Vec<&Value> = named.collect();
    if named.is_empty() { step(root, node, key).into_iter().collect() } else { named }
}

fn kind_of<'s>(schema: &'s Value, mut node: &'s Value) -> Option<NumberKind> {
    for _ in 0..8 {
        if let Some(reference) = node.get("$ref").and_then(Value::as_str) {
            let name = reference.rsplit('/').next().unwrap_or_default();
            if let Some(dimension) = Dimension::named(name) {
                return Some(NumberKind::Quantity(dimension));
            }
            node = schema.pointer(reference.trim_start_matches('#'))?;
            continue;
        }
        match node.get("anyOf").and_then(Value::as_array) {
            Some(list) => node = list.iter().find(|a| !is_null(a))?,
            None => break,
        }
    }
    let whole = match node.get("type") {
        Some(Value::String(kind)) => kind == "integer",
        Some(Value::Array(kinds)) => kinds.iter().any(|k| k == "integer"),
        _ => false,
    };
    whole.then_some(NumberKind::Whole)
}

/// The paths of all fields, sorted. The fields of all alternatives of a choice are siblings.
pub fn keys() -> Vec<String> {
    let schema = sim_scenario::extensions::schema();
    let mut paths = Vec::new();
    collect(&schema, &schema, "", 0, &mut paths);
    paths.cold_sort();
    paths.dedup();
    paths
}

fn collect(root: &Value, node: &Value, prefix: &str, depth: u32, paths: &mut Vec<String>) {
    if depth > 6 {
        return;
    }
    for (name, field) in fields(root, node) {
        let path = if prefix.is_empty() { name } else { format!("{prefix}.{name}") };
        paths.push(path.clone());
        collect(root, field, &path, depth + 1, paths);
    }
}

fn at(schema: &Value, path: &str) -> Option<Explanation> {
    if path.is_empty() {
        return None;
    }
    let (mut node, mut variant) = (schema, None);
    for key in without_item_names(schema, path) {
        variant = variants(resolve(schema, node)).into_iter().find(|v| v["properties"].get(key).is_some());
        node = step(schema, node, key)?;
    }
    let target = resolve(schema, node);
    // A nested choice does not describe the outer one.
    let description = text(variant.filter(|_| !variants(target).is_empty()).unwrap_or(node), "description");
    let meaning = if description.is_empty() { text(target, "description") } else { description };
    let choices = choices(schema, target);
    let mut fields: Vec<(String, String)> = fields(schema, node)
        .into_iter()
        .map(|(name, field)| {
            let description = text(field, "description");
            let text = if description.is_empty() {
                text(resolve(schema, field), "description")
            } else {
                description
            };
            (name, format!("{}{}", first_sentence(&text), owner(schema, target, field)))
        })
        .collect();
    // Several choices may have the same field.
    fields.dedup();
    let is_quantity = matches!(kind_of(schema, node), Some(NumberKind::Quantity(_)));
    let form = form(target, is_quantity, &choices, &fields);
    let is_group = target.get("properties").is_some();
    let default = IN_EFFECT.find(path).filter(|_| !is_group).map(Node::to_ron);
    Some(Explanation { path: path.to_owned(), meaning, form, default, choices, fields })
}

/// The demand on rollups has the fields of `Users`, but its own defaults for some. Only its description gives them.
fn with_default_of_group(path: &str, meaning: &str) -> Option<String> {
    let (group, field) = path.rsplit_once('.')?;
    let is_demand =
        group.ends_with(".demand") && (group.starts_with("economy.") || group.starts_with("rollups."));
    let is_own = ["rate", "accounts", "instances", "mix", "max_fee"].contains(&field)
        || path == "economy.demand.trade";
    if !is_demand || !is_own {
        return None;
    }
    let of_group = explain(group).ok()?.meaning;
    let (own, defaults) = (meaning.split_once("Default:")?.0, of_group.split_once("Default:")?.1);
    Some(format!("{own}Default: as in `{group}`, which has{defaults}"))
}

/// The choices that have a field, as a remark after its description; empty in a group.
fn owner(root: &Value, target: &Value, field: &Value) -> String {
    let payloads =
        variants(target).into_iter().filter_map(|variant| variant["properties"].as_object()).flatten();
    let owners: Vec<&str> = payloads
        .filter(|(_, payload)| {
            fields(root, payload).iter().any(|(_, candidate)| std::ptr::eq(*candidate, field))
        })
        .map(|(name, _)| name.as_str())
        .collect();
    if owners.is_empty() { String::new() } else { format!(" (in {})", owners.join(", ")) }
}

/// The schema of a field, by its name, a choice's name, or a position in a list.
fn step<'s>(root: &'s Value, node: &'s Value, key: &str) -> Option<&'s Value> {
    if let Some((_, field)) = fields(root, node).into_iter().find(|(name, _)| name == key) {
        return Some(field);
    }
    let target = resolve(root, node);
    for variant in variants(target) {
        if variant.get("const").and_then(Value::as_str) == Some(key) {
            return Some(variant);
        }
        if let Some(payload) = variant.get("properties").and_then(|p| p.get(key)) {
            // The variant carries the description, the payload the fields.
            return Some(if fields(root, payload).is_empty() { variant } else { payload });
        }
    }
    let numbered = key == "*" || key.parse::<usize>().is_ok();
    target.get("items").filter(|_| numbered)
}

/// Follows references, and `T or null` to T.
fn resolve<'s>(root: &'s Value, node: &'s Value) -> &'s Value {
    let mut node = node;
    for _ in 0..8 {
        if let Some(reference) = node.get("$ref").and_then(Value::as_str) {
            let Some(target) = root.pointer(reference.trim_start_matches('#')) else { return node };
            node = target;
            continue;
        }
        let alternatives = node.get("anyOf").and_then(Value::as_array);
        match alternatives.map(|list| list.iter().filter(|a| !is_null(a)).collect::<Vec<_>>()) {
            Some(list) if list.len() == 1 => node = list[0],
            _ => return node,
        }
    }
    node
}

fn is_null(schema: &Value) -> bool {
    schema.get("type").and_then(Value::as_str) == Some("null")
}

fn variants(target: &Value) -> Vec<&Value> {
    target.get("oneOf").and_then(Value::as_array).map(|list| list.iter().collect()).unwrap_or_default()
}

/// Fields of a group, of a list's items, and of all alternatives of a choice.
fn fields<'s>(root: &'s Value, node: &'s Value) -> Vec<(String, &'s Value)> {
    let target = resolve(root, node);
    let mut named_fields: Vec<(String, &Value)> = Vec::new();
    if let Some(properties) = target.get("properties").and_then(Value::as_object) {
        named_fields.extend(properties.iter().map(|(name, field)| (name.clone(), field)));
    }
    for variant in variants(target) {
        for payload in
            variant.get("properties").and_then(Value::as_object).into_iter().flat_map(|p| p.values())
        {
            named_fields.extend(fields(root, payload));
        }
    }
    let items = target.get("items").filter(|i| !fields(root, i).is_empty());
    if let Some(items) = items {
        named_fields.extend(fields(root, items));
    }
    // Shares by class: the fields of a class described in place.
    let inline = target.get("anyOf").and_then(Value::as_array);
    for alternative in inline.into_iter().flatten() {
        if let Some(group) = resolve(root, alternative).get("properties").and_then(Value::as_object) {
            // Names of choices are siblings of fields.
            let group = group.iter().filter(|(name, _)| !tree::starts_upper(name));
            named_fields.extend(group.map(|(name, field)| (name.clone(), field)));
        }
        if let Some(values) = alternative.get("additionalProperties").filter(|v| v.is_object()) {
            for option in resolve(root, values).get("anyOf").and_then(Value::as_array).into_iter().flatten() {
                named_fields.extend(fields(root, option));
            }
        }
    }
    named_fields
}

fn choices(root: &Value, target: &Value) -> Vec<(String, String)> {
    let mut options = Vec::new();
    for variant in variants(target) {
        let meaning = text(variant, "description");
        if let Some(name) = variant.get("const").and_then(Value::as_str) {
            options.push((name.to_owned(), meaning));
        } else if let Some((name, payload)) =
            variant.get("properties").and_then(Value::as_object).and_then(|p| p.iter().next())
        {
            let inside = fields(root, payload);
            let shown = if inside.is_empty() || inside.len() > 4 {
                format!("{name}(..)")
            } else {
                let names: Vec<_> = inside.iter().map(|(field, _)| format!("{field}: ..")).collect();
                format!("{name}({})", names.join(", "))
            };
            options.push((shown, meaning));
        }
    }
    if let Some(list) = target.get("enum").and_then(Value::as_array) {
        options.extend(list.iter().filter_map(Value::as_str).map(|name| (name.to_owned(), String::new())));
    }
    options
}

fn form(
    target: &Value,
    is_quantity: bool,
    choices: &[(String, String)],
    fields: &[(String, String)],
) -> String {
    if !choices.is_empty() {
        return "one of the choices below".into();
    }
    let kind = match target.get("type") {
        Some(Value::String(kind)) => kind.as_str(),
        Some(Value::Array(kinds)) => kinds.iter().find_map(Value::as_str).unwrap_or(""),
        _ => "",
    };
    match kind {
        "string" | "number" if is_quantity => text(target, "description"),
        "boolean" => "true or false".into(),
        "integer" => "a whole number".into(),
        "string" => "a text in quotes".into(),
        "object" if !fields.is_empty() => "a group of fields: (field: value, ...)".into(),
        "object" => "a map: { \"name\": value, ... }".into(),
        "array" => "a list: [..]".into(),
        _ => "as described".into(),
    }
}

fn text(schema: &Value, key: &str) -> String {
    schema.get(key).and_then(Value::as_str).unwrap_or("").split_whitespace().collect::<Vec<_>>().join(" ")
}

fn first_sentence(text: &str) -> String {
    let end = text.find(". ").map_or(text.len(), |i| i + 1);
    text[..end].trim_end_matches('.').to_owned()
}

/// Every value of a scenario that sets nothing.
static IN_EFFECT: LazyLock<Node> = LazyLock::new(|| {
    let scenario =
        Scenario::parse("(version: 2)", Path::new(""), &Library::without_files(), &Changes::default());
    written(&scenario.expect("the default preset is complete").base)
});

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}\n", self.path)?;
        let own = with_default_of_group(&self.path, &self.meaning);
        wrap(f, "  ", own.as_ref().unwrap_or(&self.meaning))?;
        writeln!(f)?;
        wrap(f, "  Form: ", &self.form)?;
        match &self.default {
            Some(value) => writeln!(f, "  In the preset \"{}\": {value}", presets::DEFAULT)?,
            None if self.meaning.contains("Default:") || !self.fields.is_empty() => {}
            None => writeln!(f, "  Not in the preset \"{}\".", presets::DEFAULT)?,
        }
        for (title, list) in [("Choices", &self.choices), ("Fields", &self.fields)] {
            if list.is_empty() {
                continue;
            }
            writeln!(f, "\n  {title}:")?;
            for (name, meaning) in list {
                writeln!(f, "    {name}")?;
                if !meaning.is_empty() {
                    wrap(f, "        ", meaning)?;
                }
            }
        }
        Ok(())
    }
}

/// Writes words in lines of at most 100 characters.
fn wrap(f: &mut fmt::Formatter<'_>, indent: &str, text: &str) -> fmt::Result {
    let mut line = indent.to_owned();
    for word in text.split_whitespace() {
        if line.chars().count() + word.chars().count() > 100 && line.trim() != "" {
            writeln!(f, "{}", line.trim_end())?;
            line = " ".repeat(indent.len());
        }
        line += word;
        line.push(' ');
    }
    writeln!(f, "{}", line.trim_end())
}
