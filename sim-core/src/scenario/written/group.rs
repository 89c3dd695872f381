//! Small pieces of a tree, as a file would have them.

use crate::scenario::tree::{Entry, Node, Span, Value};
use crate::scenario::units::Real;
use std::fmt::Display;

/// A builder for a group of fields.
#[derive(Default)]
pub(in crate::scenario) struct Group(Vec<Entry>);

impl Group {
    pub(in crate::scenario) fn with(mut self, key: &str, value: Node) -> Self {
        self.0.push(Entry { key: key.to_owned(), span: Span::default(), value });
        self
    }

    /// A field that may be left out.
    pub(in crate::scenario) fn maybe(self, key: &str, value: Option<Node>) -> Self {
        match value {
            Some(value) => self.with(key, value),
            None => self,
        }
    }

    /// A list, left out where it is empty.
    pub(in crate::scenario) fn listed(self, key: &str, items: Vec<Node>) -> Self {
        if items.is_empty() { self } else { self.with(key, list(items)) }
    }

    /// `(field: value, ...)`.
    pub(in crate::scenario) fn node(self) -> Node {
        node(Value::Map(self.0))
    }

    /// `Name(field: value, ...)`.
    pub(in crate::scenario) fn choice(self, name: &str) -> Node {
        with(name, self.node())
    }
}

fn node(value: Value) -> Node {
    Node::new(value, Span::default())
}

/// `{ "name": value, ... }`.
pub(in crate::scenario) fn names(entries: impl Iterator<Item = (String, Node)>) -> Node {
    node(Value::Map(entries.map(|(key, value)| Entry { key, span: Span::default(), value }).collect()))
}

pub(in crate::scenario) fn list(items: Vec<Node>) -> Node {
    node(Value::List(items))
}

pub(in crate::scenario) fn numbers<'a, N: Copy + Into<u64> + 'a>(
    numbers: impl IntoIterator<Item = &'a N>,
) -> Node {
    list(numbers.into_iter().map(|number| whole(*number)).collect())
}

pub(in crate::scenario) fn text(text: &str) -> Node {
    node(Value::Text(text.to_owned()))
}

/// A quantity with its unit.
pub(in crate::scenario) fn quantity(value: impl Display) -> Node {
    node(Value::Text(value.to_string()))
}

/// A number without a unit, given in millionths.
pub(in crate::scenario) fn real(ppm: u64) -> Node {
    node(Value::Number(Real(ppm).to_string()))
}

pub(in crate::scenario) fn whole(number: impl Into<u64>) -> Node {
    node(Value::Number(number.into().to_string()))
}

pub(in crate::scenario) fn flag(flag: bool) -> Node {
    node(Value::Bool(flag))
}

/// `Name`.
pub(in crate::scenario) fn choice(name: &str) -> Node {
    node(Value::Variant(name.to_owned(), None))
}

/// `Name(value)`.
pub(in crate::scenario) fn with(name: &str, value: Node) -> Node {
    node(Value::Variant(name.to_owned(), Some(Box::new(value))))
}
