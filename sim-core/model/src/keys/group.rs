//! Small pieces of a tree, as a file would have them.

use super::tree::{MapEntry, Node, Span, TreeValue};
use super::units::Real;
use super::{NumberKind, Settings};
use std::fmt::Display;

/// A builder for a group of fields.
#[derive(Default)]
pub struct GroupBuilder(Vec<MapEntry>);

impl GroupBuilder {
    /// The keys of a part of the model.
    pub fn of(settings: &impl Settings) -> Self {
        Self::default().and(Some(settings.written()))
    }

    /// Adds the fields of another group.
    pub fn and(mut self, group: Option<Node>) -> Self {
        if let Some(Node { value: TreeValue::Map(entries), .. }) = group {
            self.0.extend(entries);
        }
        self
    }

    /// Removes a field.
    pub fn without(mut self, key: &str) -> Self {
        self.0.retain(|entry| entry.key != key);
        self
    }

    /// Keeps a field only if it applies.
    pub fn only_if(self, key: &str, applies: bool) -> Self {
        if applies { self } else { self.without(key) }
    }

    /// Writes `None` for a field that is missing.
    pub fn or_none(self, key: &str) -> Self {
        if self.0.iter().any(|entry| entry.key == key) { self } else { self.with(key, choice("None")) }
    }

    /// Removes the fields, at any depth, that `inherited` has with the same value.
    pub fn differing_from(self, inherited: &Node) -> Self {
        self.0.into_iter().fold(Self::default(), |group, MapEntry { key, value, .. }| {
            match (value.value, inherited.get(&key)) {
                (TreeValue::Map(fields), Some(inherited)) => {
                    group.nested(&key, Self(fields).differing_from(inherited))
                }
                (value, Some(inherited)) if value == inherited.value => group,
                (value, _) => group.with(&key, node(value)),
            }
        })
    }

    /// Adds a number, unless it has the value that is `omitted`.
    pub fn number(self, key: &str, kind: NumberKind, value: Option<u64>, omitted: Option<u64>) -> Self {
        self.maybe(key, value.filter(|_| value != omitted).map(|value| kind.written(value)))
    }

    /// Adds a group, unless it is empty.
    pub fn nested(self, key: &str, group: Self) -> Self {
        self.maybe(key, (!group.0.is_empty()).then(|| group.node()))
    }

    /// Adds a field.
    pub fn with(mut self, key: &str, value: Node) -> Self {
        self.0.push(MapEntry { key: key.to_owned(), span: Span::default(), value });
        self
    }

    /// A field that may be left out.
    pub fn maybe(self, key: &str, value: Option<Node>) -> Self {
        match value {
            Some(value) => self.with(key, value),
            None => self,
        }
    }

    /// A list, left out where it is empty.
    pub fn listed(self, key: &str, items: Vec<Node>) -> Self {
        if items.is_empty() { self } else { self.with(key, list(items)) }
    }

    /// `(field: value, ...)`.
    pub fn node(self) -> Node {
        node(TreeValue::Map(self.0))
    }

    /// `Name(field: value, ...)`.
    pub fn choice(self, name: &str) -> Node {
        with(name, self.node())
    }
}

fn node(value: TreeValue) -> Node {
    Node::new(value, Span::default())
}

/// `{ "name": value, ... }`.
pub fn names(entries: impl Iterator<Item = (String, Node)>) -> Node {
    node(TreeValue::Map(entries.map(|(key, value)| MapEntry { key, span: Span::default(), value }).collect()))
}

/// `[value, ...]`.
pub fn list(items: Vec<Node>) -> Node {
    node(TreeValue::List(items))
}

/// A list of whole numbers.
pub fn numbers<'a, N: Copy + Into<u64> + 'a>(numbers: impl IntoIterator<Item = &'a N>) -> Node {
    list(numbers.into_iter().map(|number| whole(*number)).collect())
}

/// A text in quotes.
pub fn text(text: &str) -> Node {
    node(TreeValue::Text(text.to_owned()))
}

/// A quantity with its unit.
pub fn quantity(value: impl Display) -> Node {
    node(TreeValue::Text(value.to_string()))
}

/// A number without a unit, given in millionths.
pub fn real(ppm: u64) -> Node {
    node(TreeValue::Number(Real(ppm).to_string()))
}

/// A whole number.
pub fn whole(number: impl Into<u64>) -> Node {
    node(TreeValue::Number(number.into().to_string()))
}

/// `true` or `false`.
pub fn flag(flag: bool) -> Node {
    node(TreeValue::Bool(flag))
}

/// `Name`.
pub fn choice(name: &str) -> Node {
    node(TreeValue::Variant(name.to_owned(), None))
}

/// `Name(value)`.
pub fn with(name: &str, value: Node) -> Node {
    node(TreeValue::Variant(name.to_owned(), Some(Box::new(value))))
}
