//! The shape of every scenario key, from the JSON Schema that `lightcone schema` prints.

use serde_json::Value;
use sim_core::explain;
use sim_model::keys::TAKES_EXPRESSIONS;
use sim_model::keys::units::Dimension;
use std::sync::LazyLock;

/// The shape of a key's value.
#[derive(Debug)]
pub enum Shape {
    /// `true` or `false`.
    Flag,
    /// A whole number.
    Whole,
    /// A number with a unit.
    Quantity(&'static Dimension),
    /// A name or a path.
    Text,
    /// A group of keys.
    Group(Vec<Field>),
    /// One of several variants.
    Choice(Vec<Variant>),
    /// A list.
    List(Box<Shape>),
    /// A name, shares by name, or anything else. The fields are those that it has if it is written as a group.
    Free(Vec<Field>),
}

/// A key of a group.
#[derive(Debug)]
pub struct Field {
    /// Its name.
    pub key: String,
    /// Its meaning, bounds and default.
    pub help: String,
    /// The shape of its value.
    pub shape: Shape,
    /// Whether it is required.
    pub is_required: bool,
    /// Whether an expression may stand for its quantity.
    pub takes_expressions: bool,
}

/// A variant of a choice.
#[derive(Debug)]
pub struct Variant {
    /// Its name.
    pub name: String,
    /// Its meaning.
    pub help: String,
    /// The value in its parentheses.
    pub payload: Option<Shape>,
}

/// The top-level keys. Extensions are registered before the GUI starts, so theirs are included.
pub fn scenario() -> &'static [Field] {
    static FIELDS: LazyLock<Vec<Field>> = LazyLock::new(|| {
        let root = explain::schema();
        Reader { root: &root, open: Vec::new() }.fields(&root)
    });
    &FIELDS
}

struct Reader<'s> {
    root: &'s Value,
    /// The definitions being read, because one may refer to itself.
    open: Vec<&'s str>,
}

impl<'s> Reader<'s> {
    fn fields(&mut self, group: &'s Value) -> Vec<Field> {
        let field = |(key, schema): (&String, &'s Value)| Field {
            key: key.clone(),
            help: self.help(schema),
            shape: self.shape(schema),
            is_required: items(&group["required"]).any(|name| name == key),
            takes_expressions: schema[TAKES_EXPRESSIONS] == true,
        };
        group["properties"].as_object().into_iter().flatten().map(field).collect()
    }

    fn definition(&self, schema: &'s Value) -> Option<(&'s str, &'s Value)> {
        let name = schema["$ref"].as_str()?.rsplit('/').next()?;
        Some((name, &self.root["$defs"][name]))
    }

    fn help(&self, schema: &'s Value) -> String {
        let description = schema["description"].as_str();
        let text =
            description.or_else(|| self.definition(schema)?.1["description"].as_str()).unwrap_or_default();
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    fn shape(&mut self, schema: &'s Value) -> Shape {
        if let Some((name, definition)) = self.definition(schema) {
            if let Some(dimension) = Dimension::named(name) {
                return Shape::Quantity(dimension);
            }
            if self.open.contains(&name) {
                return Shape::Free(Vec::new());
            }
            self.open.push(name);
            let shape = self.shape(definition);
            self.open.pop();
            return shape;
        }
        let alternatives: Vec<&Value> =
            items(&schema["anyOf"]).filter(|alternative| alternative["type"] != "null").collect();
        match alternatives[..] {
            [] => {}
            [only] => return self.shape(only),
            _ => {
                // Groups that are described in place are variants, such as `RoundTrip(..)`.
                let named = alternatives.into_iter().filter(|alternative| alternative["$ref"].is_string());
                let group = named.map(|alternative| self.shape(alternative)).find_map(|shape| match shape {
                    Shape::Group(fields) => Some(fields),
                    _ => None,
                });
                return Shape::Free(group.unwrap_or_default());
            }
        }
        let choices =
            if schema["oneOf"].is_array() { items(&schema["oneOf"]).collect() } else { vec![schema] };
        let is_choice = schema["oneOf"].is_array() || schema["enum"].is_array();
        let is = |kind: &str| schema["type"] == kind || items(&schema["type"]).any(|listed| listed == kind);
        if is_choice {
            Shape::Choice(choices.into_iter().flat_map(|choice| self.variants(choice)).collect())
        } else if schema["properties"].is_object() {
            Shape::Group(self.fields(schema))
        } else if schema["items"].is_object() {
            Shape::List(Box::new(self.shape(&schema["items"])))
        } else if is("boolean") {
            Shape::Flag
        } else if is("integer") {
            Shape::Whole
        } else if is("string") {
            Shape::Text
        } else {
            Shape::Free(Vec::new())
        }
    }

    fn variants(&mut self, schema: &'s Value) -> Vec<Variant> {
        let help = self.help(schema);
        let variant = |name: &str, payload| Variant { name: name.to_owned(), help: help.clone(), payload };
        let names = items(&schema["enum"]).chain([&schema["const"]]).filter_map(Value::as_str);
        let with_payload = schema["properties"].as_object().into_iter().flatten();
        let with_payload = with_payload.map(|(name, payload)| variant(name, Some(self.shape(payload))));
        names.map(|name| variant(name, None)).chain(with_payload).collect()
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
