//! Scenarios of version 1. Each file of `scenario_1` has the rules for one subject.
//!
//! A rule sees every key at every depth, groups before their fields, wherever it was written: in a file, an arm, a sweep or an
//! option. So it must also expect a whole path into a group, as in `("larger", { "chain.proofs.size": "1 MB" })`. What a rule writes
//! is shown to all rules again.
//!
//! Invariant: no rule matches anything that version 2 allows. The same rules therefore tell a user of version 2 the new name.

mod builders;
mod cache;
mod connections;
mod consensus;
mod duplicates;
mod economy;
mod hosts;
mod key;
mod profiles;

use key::{OldKey, Rewritten};
use sim_model::keys::tree::{MapEntry, Node, Span, TreeValue};
use sim_scenario::error::{ScenarioError, Warning};
use sim_scenario::overrides::Override;
use sim_scenario::tree::Sources;
use sim_scenario::{WarningKind, merge, template};

type Rule = fn(&OldKey<'_>) -> Option<Rewritten>;

const RULES: [Rule; 7] = [
    base,
    builders::rewrite,
    connections::rewrite,
    consensus::rewrite,
    economy::rewrite,
    duplicates::rewrite,
    profiles::rewrite,
];

/// The presets that have a new name. The first was the default.
const PRESETS: [(&str, &str); 2] =
    [("ethereum-2026", "ideal-ethereum"), ("glamsterdam", "ideal-glamsterdam")];

/// Today's name of a preset that has been renamed.
pub fn renamed_preset(name: &str) -> Option<&'static str> {
    PRESETS.iter().find(|(old, _)| *old == name).map(|(_, new)| *new)
}

fn base(old: &OldKey<'_>) -> Option<Rewritten> {
    let name = renamed_preset(old.value.as_text().filter(|_| old.is("base"))?)?;
    Some(Rewritten::to("base", old.node(TreeValue::Text(name.to_owned()))))
}

/// Brings a file of version 1 up to date, and returns how that changes its results. A later file is refused if it has an old name.
pub(crate) fn file(file: &mut Node, sources: &Sources) -> Result<Vec<Warning>, ScenarioError> {
    let version = file.get("version").filter(|version| version.value == TreeValue::Number("1".to_owned()));
    let Some(span) = version.map(|version| version.span) else {
        let mut migration = Migration::of(file);
        migration.file(&mut file.clone(), sources)?;
        let help = "a file that says `version: 1` may use the old names, and `lightcone upgrade` rewrites it";
        return migration.refuse(sources).map(|()| Vec::new()).map_err(|error| error.help(help));
    };
    let mut migration = Migration::of(file);
    migration.file(file, sources)?;
    hosts::keep_spreads(file, "");
    if let Some(cache) = cache::for_fitted_shares(file) {
        set(file, cache.clone(), sources)?;
        migration.replaced.push(Replaced { old: cache, new: Vec::new(), effect: Some(cache::EFFECT) });
    }
    let mut values = vec![("version", TreeValue::Number("2".to_owned()))];
    if file.get("base").is_none_or(|base| base.value == TreeValue::Null) {
        values.push(("base", TreeValue::Text(PRESETS[0].1.to_owned())));
    }
    // A new `base` is placed at the key `version`, so that an upgraded text has it there.
    let beside = file.entries().iter().find(|entry| entry.key == "version").map_or(span, |entry| entry.span);
    for (path, value) in values {
        let span = file.get(path).map_or(beside, |old| old.span);
        set(file, Override { path: path.to_owned(), span, value: Node::new(value, span) }, sources)?;
    }
    Ok(migration.effects(sources))
}

/// Brings the changes of a sweep up to date, whose files and folders have no version for the names of keys.
#[derive(Clone, Debug)]
pub(crate) struct StoredChanges {
    scenario: Node,
}

impl StoredChanges {
    /// For changes to the scenario in one of `sources`, which may have any version.
    pub fn to(sources: &Sources, source: u16) -> Self {
        let mut scenario = template::read_tree(sources, source).unwrap_or_else(|_| nothing());
        economy::restore_old_keys(&mut scenario);
        Self { scenario }
    }

    /// For changes that follow these, as the axes of a sweep follow its `set`.
    pub fn after(mut self, changes: &[Override]) -> Self {
        for change in changes {
            // An invalid path is reported when the change is applied.
            _ = merge::set(&mut self.scenario, &change.path, change.span, change.value.clone());
            economy::restore_old_keys(&mut self.scenario);
        }
        self
    }

    /// The changes that take the place of these, and how that changes results.
    pub fn upgraded(&self, changes: &[Override], sources: &Sources) -> (Vec<Override>, Vec<Warning>) {
        let mut migration = Migration::of(&self.scenario);
        let changes = migration.in_order(changes);
        (changes, migration.effects(sources))
    }
}

/// Today's path of a key, which is mostly the same; `None` if the key is gone.
pub(crate) fn path(path: &str) -> Option<String> {
    // No rule writes this number of its own accord.
    let value = Node::new(TreeValue::Number("13".to_owned()), Span::default());
    let new = Migration::of(&nothing()).change(Override {
        path: path.to_owned(),
        span: value.span,
        value: value.clone(),
    });
    let with_value = new.iter().find_map(|change| path_of(&value, &change.value, &change.path));
    with_value.or_else(|| new.first().map(|change| change.path.clone()))
}

/// Where `wanted` is within the value at `path`.
fn path_of(wanted: &Node, value: &Node, path: &str) -> Option<String> {
    let below = |key: &str, value: &Node| path_of(wanted, value, &format!("{path}.{key}"));
    match &value.value {
        _ if value == wanted => Some(path.to_owned()),
        TreeValue::Variant(_, Some(fields)) => path_of(wanted, fields, path),
        TreeValue::List(items) => {
            items.iter().enumerate().find_map(|(index, item)| below(&index.to_string(), item))
        }
        _ => value.entries().iter().find_map(|entry| below(&entry.key, &entry.value)),
    }
}

fn nothing() -> Node {
    Node::new(TreeValue::Map(Vec::new()), Span::default())
}

/// Refuses a change that uses an old name, and gives the new one.
pub(crate) fn check_change(change: &Override, sources: &Sources) -> Result<(), ScenarioError> {
    let mut migration = Migration::of(&nothing());
    migration.change(change.clone());
    migration.refuse(sources)
}

/// A key that a rule has rewritten.
struct Replaced {
    old: Override,
    new: Vec<Override>,
    effect: Option<&'static str>,
}

struct Migration {
    scenario: Node,
    replaced: Vec<Replaced>,
}

impl Migration {
    fn of(scenario: &Node) -> Self {
        Self { scenario: scenario.clone(), replaced: Vec::new() }
    }

    fn file(&mut self, file: &mut Node, sources: &Sources) -> Result<(), ScenarioError> {
        for moved in self.within(file, "") {
            set(file, moved, sources)?;
        }
        let TreeValue::Map(sections) = &mut file.value else { return Ok(()) };
        let compare = sections.iter_mut().find(|section| section.key == "compare");
        if let Some(TreeValue::List(arms)) = compare.map(|compare| &mut compare.value.value) {
            for arm in arms {
                if let TreeValue::List(parts) = &mut arm.value {
                    parts.iter_mut().for_each(|part| self.changes(part));
                }
            }
        }
        Ok(())
    }

    /// Rewrites a map of values by path.
    fn changes(&mut self, changes: &mut Node) {
        let TreeValue::Map(entries) = &mut changes.value else { return };
        let change = |MapEntry { key, span, value }| Override { path: key, span, value };
        let old: Vec<Override> = std::mem::take(entries).into_iter().map(change).collect();
        for Override { path, span, value } in self.in_order(&old) {
            // A map has each path once.
            match entries.iter_mut().find(|entry| entry.key == path) {
                Some(entry) => merge::override_value(&mut entry.value, &value, &path),
                None => entries.push(MapEntry { key: path, span, value }),
            }
        }
    }

    /// Rewrites changes that apply one after the other, so that a rule finds the earlier ones in its scenario.
    fn in_order(&mut self, changes: &[Override]) -> Vec<Override> {
        let unchanged = self.scenario.clone();
        let mut new = Vec::new();
        for change in changes {
            new.extend(self.change(change.clone()));
            // An invalid path is reported when the change is applied.
            _ = merge::set(&mut self.scenario, &change.path, change.span, change.value.clone());
        }
        self.scenario = unchanged;
        new
    }

    fn change(&mut self, mut change: Override) -> Vec<Override> {
        let (chain, path) = split_chain(&change.path);
        let scenario = self.scenario.find(chain.trim_end_matches('.')).unwrap_or(&self.scenario);
        let old = OldKey { path, value: &change.value, scenario, file: &self.scenario };
        let Some(Rewritten { values, effect }) = RULES.iter().find_map(|rule| rule(&old)) else {
            let had_fields = !change.value.entries().is_empty();
            let moved = self.within(&mut change.value, &change.path);
            // An empty group would be written as `()`, which turns the preset's off.
            let is_emptied = had_fields && change.value.value == TreeValue::Map(Vec::new());
            return (!is_emptied).then_some(change).into_iter().chain(moved).collect();
        };
        let placed = |(path, value)| Override { path: format!("{chain}{path}"), span: change.span, value };
        let written: Vec<Override> = values.into_iter().map(placed).collect();
        let position = self.replaced.len();
        let new: Vec<Override> = written.into_iter().flat_map(|change| self.change(change)).collect();
        self.replaced.insert(position, Replaced { old: change, new: new.clone(), effect });
        new
    }

    /// Rewrites the fields and items of the value at `path`. Returns those that now belong elsewhere.
    fn within(&mut self, node: &mut Node, path: &str) -> Vec<Override> {
        let below = |key: &str| sim_model::keys::below(path, key);
        let is_choice = merge::choice(node, path.rsplit('.').next().unwrap_or_default()).is_some();
        let mut moved = Vec::new();
        match &mut node.value {
            TreeValue::Variant(_, Some(fields)) => return self.within(fields, path),
            TreeValue::Map(entries) if is_choice => return self.within(&mut entries[0].value, path),
            TreeValue::Map(entries) => {
                let old_keys: Vec<String> = entries.iter().map(|entry| entry.key.clone()).collect();
                for entry in std::mem::take(entries) {
                    // Names that users give may contain dots, and arms are changes of their own.
                    if entry.key.contains('.') || below(&entry.key) == "compare" {
                        entries.push(entry);
                        continue;
                    }
                    let old = Override { path: below(&entry.key), span: entry.span, value: entry.value };
                    for new in self.change(old) {
                        let is_free = |key: &&str| {
                            let is_taken = *key != entry.key && old_keys.iter().any(|old| old == key);
                            !key.contains('.') && !is_taken && entries.iter().all(|other| other.key != *key)
                        };
                        match new.path.strip_prefix(&below("")).filter(is_free).map(str::to_owned) {
                            Some(key) => entries.push(MapEntry { key, span: new.span, value: new.value }),
                            None => moved.push(new),
                        }
                    }
                }
            }
            TreeValue::List(items) => {
                for (index, item) in items.iter_mut().enumerate() {
                    moved.extend(self.within(item, &below(&index.to_string())));
                }
            }
            _ => {}
        }
        moved
    }

    fn effects(&self, sources: &Sources) -> Vec<Warning> {
        let warning = |replaced: &Replaced| {
            Some(Warning {
                place: sources.place(replaced.old.span),
                path: replaced.old.path.clone(),
                kind: WarningKind::Upgraded,
                message: replaced.effect?.to_owned(),
            })
        };
        self.replaced.iter().filter_map(warning).collect()
    }

    fn refuse(&self, sources: &Sources) -> Result<(), ScenarioError> {
        let Some(Replaced { old, new, effect }) = self.replaced.first() else { return Ok(()) };
        let spelled: Vec<String> =
            new.iter().map(|new| format!("`{}={}`", new.path, new.value.to_ron())).collect();
        let step = if new.is_empty() {
            "leave it out".to_owned()
        } else {
            format!("write {}", spelled.join(" and "))
        };
        let effect = effect.map_or(String::new(), |effect| format!(" ({effect})"));
        let problem = format!("this belongs to version 1 of the format; {step}{effect}");
        Err(ScenarioError::at(sources, old.span, &old.path, problem))
    }
}

/// The part of a path that names a further chain, with its last dot, and the rest.
fn split_chain(path: &str) -> (&str, &str) {
    let further = path.strip_prefix("chains.").and_then(|rest| rest.split_once('.'));
    path.split_at(further.map_or(0, |(_, rest)| path.len() - rest.len()))
}

fn set(file: &mut Node, change: Override, sources: &Sources) -> Result<(), ScenarioError> {
    merge::set(file, &change.path, change.span, change.value)
        .map_err(|problem| ScenarioError::at(sources, change.span, &change.path, problem))
}
