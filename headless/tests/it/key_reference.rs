//! The reference of scenario keys, and the list of the keys that have no example.

use crate::manual;
use crate::manual::assert_current;
use sim_core::explain;
use sim_model::keys::tree::{Node, TreeValue};
use sim_scenario::shipped::Shipped;
use sim_scenario::{presets, reader};
use std::collections::{BTreeMap, BTreeSet};

/// A key is a common one if this many shipped scenarios set it.
const COMMON_FROM: usize = 7;

/// Fewer keys are printed again, which is shorter than a reference to them.
const SHARED_FROM: usize = 2;

/// The group at which the keys that select nodes are printed. The other shared keys are printed at their shortest path.
const SELECTOR: &str = "interventions.change.of";

/// All keys with their descriptions, and the groups that repeat another one.
struct Reference {
    meanings: BTreeMap<String, String>,
    /// For each repeated group, the group that it repeats.
    repeats: BTreeMap<String, String>,
    /// For each group that has some keys of another, that group and their names.
    shares: BTreeMap<String, (String, Vec<String>)>,
}

fn depth(key: &str) -> usize {
    key.matches('.').count()
}

/// The value in effect. The parameters of a choice have rows of their own.
fn value(key: &str) -> String {
    let explanation = explain::explain(key).expect("a key");
    let Some(value) = explanation.default else { return String::new() };
    let has_rows = !explanation.choices.is_empty() && value.contains(": ");
    format!("`{}`", if has_rows { value.split('(').next().expect("a name") } else { &value })
}

impl Reference {
    fn new() -> Self {
        let described = |key: String| {
            let explanation = explain::explain(&key).expect("a key");
            let choices: Vec<String> =
                explanation.choices.iter().map(|(name, _)| format!("`{name}`")).collect();
            let choices =
                if choices.is_empty() { String::new() } else { format!(" Choices: {}.", choices.join(", ")) };
            (key, (explanation.meaning + &choices).replace('|', "\\|").replace('\n', " "))
        };
        let meanings = explain::keys().into_iter().map(described).collect();
        let mut reference = Self { meanings, repeats: BTreeMap::new(), shares: BTreeMap::new() };
        let mut groups: Vec<String> = reference.meanings.keys().cloned().collect();
        groups.sort_by_key(|key| (key != SELECTOR, depth(key)));
        let mut printed: Vec<String> = Vec::new();
        for group in groups {
            if reference.inside(&group).count() < SHARED_FROM || !reference.is_printed(&group) {
                continue;
            }
            if let Some(first) =
                printed.iter().find(|first| reference.inside(first).eq(reference.inside(&group)))
            {
                reference.repeats.insert(group, first.clone());
                continue;
            }
            let candidates =
                printed.iter().rev().map(|first| (first.clone(), reference.shared(&group, first)));
            let most = candidates
                .max_by_key(|(_, names)| names.len())
                .filter(|(_, names)| names.len() >= SHARED_FROM);
            if most.as_ref().is_none_or(|(_, names)| names.len() < reference.fields(&group).count()) {
                printed.push(group.clone());
            }
            reference.shares.extend(most.map(|most| (group, most)));
        }
        reference
    }

    /// The keys directly below a group.
    fn fields(&self, group: &str) -> impl Iterator<Item = (&str, &str)> {
        self.inside(group).filter(|(name, _)| depth(name) == 0)
    }

    /// The names of the keys of a group that only repeat those printed for `first`.
    fn shared(&self, group: &str, first: &str) -> Vec<String> {
        let is_repeated = |(name, meaning): &(&str, &str)| {
            let (key, original) = (format!("{group}.{name}"), format!("{first}.{name}"));
            let is_alike = self.meanings.get(&original).is_some_and(|other| other == meaning)
                || *meaning == format!("As `{original}`. Default: unchanged.");
            is_alike && self.is_printed(&original) && self.inside(&key).eq(self.inside(&original))
        };
        self.fields(group).filter(is_repeated).map(|(name, _)| name.to_owned()).collect()
    }

    /// If every key of a group repeats the same other group, that one. The group's own row then lists its keys.
    fn repeated_by_fields(&self, group: &str) -> Option<&String> {
        let repeated: Vec<_> =
            self.fields(group).map(|(name, _)| self.repeats.get(&format!("{group}.{name}"))).collect();
        let is_uniform = repeated.len() >= SHARED_FROM && repeated.iter().all(|first| *first == repeated[0]);
        if is_uniform { repeated[0] } else { None }
    }

    /// What the row of a group says about those of its keys that have no rows.
    fn referral(&self, group: &str) -> String {
        if let Some(first) = self.repeats.get(group) {
            format!(" It has the same keys as {}.", self.link(first))
        } else if let Some((first, names)) = self.shares.get(group) {
            format!(" It has the keys `{}` of {}.", names.join("`, `"), self.link(first))
        } else if let Some(first) = self.repeated_by_fields(group) {
            let describe = |(name, meaning): (&str, &str)| {
                format!(" `{name}`: {}", meaning.split(" Choices: ").next().unwrap_or(meaning))
            };
            let fields: String = self.fields(group).map(describe).collect();
            format!(" Each of these keys is written like {}.{fields}", self.link(first))
        } else {
            String::new()
        }
    }

    /// The keys below a group, without its path.
    fn inside(&self, group: &str) -> impl Iterator<Item = (&str, &str)> {
        let prefix = format!("{group}.");
        let from = self.meanings.range(prefix.clone()..);
        from.map_while(move |(key, meaning)| Some((key.strip_prefix(&prefix)?, meaning.as_str())))
    }

    /// The path under which a key is printed.
    fn printed_as(&self, key: &str) -> String {
        let of_chain = key.strip_prefix("chains.").and_then(|rest| {
            [rest.to_owned(), format!("chain.{rest}")]
                .into_iter()
                .find(|candidate| self.meanings.contains_key(candidate))
        });
        let of_group = || {
            let rest = |group: &str| key.strip_prefix(group)?.strip_prefix('.');
            self.repeats.iter().find_map(|(group, first)| Some(format!("{first}.{}", rest(group)?)))
        };
        let of_shared = || {
            self.shares.iter().find_map(|(group, (first, names))| {
                let rest = key.strip_prefix(group.as_str())?.strip_prefix('.')?;
                names
                    .iter()
                    .any(|name| rest.split('.').next() == Some(name.as_str()))
                    .then(|| format!("{first}.{rest}"))
            })
        };
        of_chain
            .or_else(of_group)
            .or_else(of_shared)
            .map_or_else(|| key.to_owned(), |other| self.printed_as(&other))
    }

    fn is_printed(&self, key: &str) -> bool {
        self.printed_as(key) == key
    }

    /// The heading under which a key is printed: that of its group if this has many keys, and otherwise that of its section.
    fn heading(&self, key: &str) -> String {
        let group: Vec<&str> = key.split('.').take(2).collect();
        let (section, group) = (group[0], group.join("."));
        let is_large = !self.repeats.contains_key(&group) && self.inside(&group).count() >= 8;
        if is_large { group } else { section.to_owned() }
    }

    fn link(&self, key: &str) -> String {
        format!("[`{key}`](#{})", self.heading(&self.printed_as(key)).replace('.', ""))
    }

    /// Adds the keys that a part of a scenario sets. The names in maps, such as classes of hardware, are no part of a key.
    fn collect(&self, node: &Node, path: &str, keys: &mut BTreeSet<String>) {
        match &node.value {
            TreeValue::List(items) => items.iter().for_each(|item| self.collect(item, path, keys)),
            TreeValue::Variant(_, Some(inner)) => self.collect(inner, path, keys),
            TreeValue::Map(entries) => {
                for entry in entries {
                    // An arm's changes begin at the root.
                    let mut key = if path == "compare" { String::new() } else { path.to_owned() };
                    for step in entry.key.split('.') {
                        let longer = format!("{key}.{step}").trim_start_matches('.').to_owned();
                        if self.meanings.contains_key(&longer) {
                            keys.insert(longer.clone());
                            key = longer;
                        }
                    }
                    self.collect(&entry.value, &key, keys);
                }
            }
            _ => {}
        }
    }

    fn set_by(&self, text: &str) -> BTreeSet<String> {
        let mut keys = BTreeSet::new();
        self.collect(&reader::read(text, 0).expect("well-formed"), "", &mut keys);
        keys
    }

    /// The keys that many shipped scenarios set, without the groups that only hold them.
    fn common(&self) -> Vec<String> {
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for key in Shipped::all().flat_map(|shipped| self.set_by(shipped.text)) {
            *counts.entry(key).or_default() += 1;
        }
        counts.retain(|_, count| *count >= COMMON_FROM);
        let holds_others = |key: &String| counts.keys().any(|other| other.starts_with(&format!("{key}.")));
        counts
            .keys()
            .filter(|key| self.meanings[*key].contains(" Choices: ") || !holds_others(key))
            .cloned()
            .collect()
    }
}

#[test]
fn the_key_reference_is_what_explain_prints() {
    let reference = Reference::new();
    let mut text = format!(
        "# Scenario keys\n\nThis page is generated from the source. `lightcone explain KEY` also prints a key's form, and \
         `lightcone explain TERM`\nsearches the descriptions, as in `lightcone explain FOCIL`. [Scenario files](scenarios.md) describes \
         the format.\nThe column \"value\" has what is in effect in a scenario that sets nothing. `lightcone check --resolved FILE` prints the\nvalues of any other.\n\n## The keys that most scenarios need\nA scenario only sets what differs from its preset, so \
         it needs few keys. Each of these is set by at least {COMMON_FROM} of the\nshipped scenarios. The sections below \
         have all keys.\n\n| key | meaning |\n|---|---|\n"
    );
    for key in reference.common() {
        let sentence = reference.meanings[&key].split_inclusive(". ").next().expect("a sentence").trim();
        text += &format!("| {} | {sentence} |\n", reference.link(&key));
    }
    let mut tables: BTreeMap<String, String> = BTreeMap::new();
    for (key, meaning) in reference.meanings.iter().filter(|(key, _)| reference.is_printed(key)) {
        if key.rsplit_once('.').is_some_and(|(group, _)| reference.repeated_by_fields(group).is_some()) {
            continue;
        }
        let more = if key == "chains" {
            let [chain, consensus, execution, workload] =
                ["chain", "consensus", "execution", "workload"].map(|key| reference.link(key));
            format!(
                " An entry takes the keys of {chain}, and the sections {consensus}, {execution} and {workload}."
            )
        } else {
            reference.referral(key)
        };
        *tables.entry(reference.heading(key)).or_default() +=
            &format!("| `{key}` | {meaning}{more} | {} |\n", value(key));
    }
    for (heading, rows) in tables {
        text += &format!(
            "\n{} {heading}\n| key | meaning | value |\n|---|---|---|\n{rows}",
            "#".repeat(2 + depth(&heading))
        );
    }
    assert_current("keys.md", &text);
}

#[test]
fn a_repeated_group_is_printed_once() {
    let reference = Reference::new();
    assert_eq!(reference.printed_as("chains.slot"), "chain.slot");
    assert_eq!(reference.printed_as("chains.execution.cores"), "execution.cores");
    assert_eq!(reference.printed_as("economy.demand.trade.p90"), "workload.trade.p90");
    assert_eq!(reference.printed_as("host.classes.pause"), "host.pause");
    for selector in ["interventions.change", "chain.data_columns.observers", "host.classes.of"] {
        assert_eq!(reference.printed_as(&format!("{selector}.role")), format!("{SELECTOR}.role"));
    }
    let meshes = reference.meanings.keys().filter(|key| key.ends_with(".mesh"));
    let (printed, hidden): (Vec<_>, Vec<_>) = meshes.partition(|key| reference.is_printed(key));
    assert_eq!(printed, ["network.gossip.mesh"]);
    assert!(!hidden.is_empty());
}

/// A new key shows up in this list until it has an example.
#[test]
fn the_keys_without_an_example_are_listed() {
    let reference = Reference::new();
    let tutorials = ["tutorial.md", "tutorial-rollups.md", "extending.md"].into_iter().flat_map(|name| {
        let page = std::fs::read_to_string(manual::page(name)).expect("the page");
        let files = page.split(".ron <<'END'\n").skip(1).filter_map(|rest| rest.split("\nEND\n").next());
        let blocks = page.split("```ron\n").skip(1).filter_map(|rest| rest.split("```").next());
        files
            .chain(blocks.filter(|text| text.starts_with('(')))
            .filter(|text| !text.contains("scenario:"))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    });
    let built_in = Shipped::all().map(|shipped| shipped.text).chain(presets::all().map(|preset| preset.text));
    let texts = built_in.map(str::to_owned).chain(tutorials);
    let set: BTreeSet<String> =
        texts.flat_map(|text| reference.set_by(&text)).map(|key| reference.printed_as(&key)).collect();
    for feature in ["workload.application", "interventions.change.online", "interventions.change.censors"] {
        assert!(set.contains(feature), "{feature} has no example");
    }
    let keys = reference.meanings.keys().filter(|key| reference.is_printed(key) && !set.contains(*key));
    let head = "# No shipped scenario, preset or tutorial sets these keys. Regenerate the list with LIGHTCONE_BLESS=1.\n";
    let list: String = keys.map(|key| format!("{key}\n")).collect();
    assert_current("../headless/tests/keys-without-example.txt", &format!("{head}{list}"));
}
