//! A key of version 1, and what takes its place.

use sim_model::keys::tree::{Node, TreeValue};
use sim_scenario::merge;

/// A key as a file, an arm, a sweep or an option has written it.
pub(super) struct OldKey<'a> {
    /// Its dotted path. That of a further chain lacks the leading `chains.N`.
    pub path: &'a str,
    pub value: &'a Node,
    /// The scenario, or the further chain, as version 1 wrote it, without its preset. It is empty for an option.
    pub scenario: &'a Node,
    /// The whole file likewise, with its arms.
    pub file: &'a Node,
}

/// What is written in place of a key.
#[derive(Default)]
pub(super) struct Rewritten {
    /// Values by their whole paths. They may include the old path.
    pub values: Vec<(String, Node)>,
    /// How results change, if they do. The user reads it on loading.
    pub effect: Option<&'static str>,
}

impl Rewritten {
    pub fn to(path: impl Into<String>, value: Node) -> Self {
        Self::default().and(path, value)
    }

    pub fn and(mut self, path: impl Into<String>, value: Node) -> Self {
        self.values.push((path.into(), value));
        self
    }

    pub fn with_effect(self, effect: &'static str) -> Self {
        Self { effect: Some(effect), ..self }
    }
}

impl<'a> OldKey<'a> {
    /// Whether the key is one of the file's own values, and not a change to them.
    pub fn is_in_file(&self) -> bool {
        self.scenario.find(self.path).is_some_and(|value| value.span == self.value.span)
    }

    /// What the key overrides above the preset, from the bottom: the first chain, and then the further chain that it changes.
    pub fn layers_below(&self) -> Vec<&'a Node> {
        let (is_change, is_further) = (!self.is_in_file(), !std::ptr::eq(self.scenario, self.file));
        let layers = [(is_change || is_further, self.file), (is_change && is_further, self.scenario)];
        layers.into_iter().filter_map(|(is_below, layer)| is_below.then_some(layer)).collect()
    }

    /// Whether its path is `pattern`, in which `*` stands for an item of a list.
    pub fn is(&self, pattern: &str) -> bool {
        matched(pattern, self.path).is_some_and(|(_, rest)| rest.is_empty())
    }

    /// The name of its choice and the choice's fields, in any notation.
    pub fn choice(&self) -> Option<(&str, Option<&Node>)> {
        merge::choice(self.value, self.path.rsplit('.').next().unwrap_or_default())
    }

    /// A new value, which messages place where the old one was written.
    pub fn node(&self, value: TreeValue) -> Node {
        Node::new(value, self.value.span)
    }

    /// Applies a table of old and new paths. The longest old path that fits decides, and a field that has a row of its own leaves
    /// its group. The `*` of a new path is that of the old one.
    pub fn moved(&self, table: &[(&str, &str)]) -> Option<Rewritten> {
        let new_path = new_path(table, self.path)?;
        let mut group = self.value.clone();
        let mut fields = Vec::new();
        for entry in self.value.entries() {
            let path = format!("{}.{}", self.path, entry.key);
            let field = OldKey { path: &path, value: &entry.value, ..*self };
            let values = field.moved(table)?.values;
            if values != [(format!("{new_path}.{}", entry.key), entry.value.clone())] {
                merge::take(&mut group, &entry.key);
                fields.extend(values);
            }
        }
        let is_emptied = !fields.is_empty() && group.entries().is_empty();
        let values = (!is_emptied).then_some((new_path, group)).into_iter().chain(fields).collect();
        Some(Rewritten { values, effect: None })
    }
}

fn new_path(table: &[(&str, &str)], path: &str) -> Option<String> {
    let fitting = table.iter().filter_map(|(old, new)| Some((matched(old, path)?, new)));
    let ((item, rest), new) = fitting.min_by_key(|((_, rest), _)| rest.len())?;
    Some(new.replace('*', item) + rest)
}

/// If a path begins with a pattern, what its `*` stands for and the rest of the path, which is empty or begins with a dot.
fn matched<'p>(pattern: &str, path: &'p str) -> Option<(&'p str, &'p str)> {
    let (mut item, mut length) = ("", 0);
    let mut keys = path.split('.');
    for wanted in pattern.split('.') {
        let key = keys.next().filter(|key| wanted == "*" || *key == wanted)?;
        if wanted == "*" {
            item = key;
        }
        length += key.len() + 1;
    }
    Some((item, &path[length - 1..]))
}
