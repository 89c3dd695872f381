//! The table of a group's keys or of a choice's alternatives, and the JSON Schema that follows from it.

use super::cost::{Cost, Role};
use super::read::InRange;
use super::{Number, NumberKind};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Map, Value, json};
use std::marker::PhantomData;

/// The keyword with which the schema marks a quantity that may be written as an expression.
pub const TAKES_EXPRESSIONS: &str = "x-expression";

/// The keyword with which the schema names the cost whose probe changes a key.
pub const COST: &str = "x-cost";

type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

/// The schema of a type, or a reference to it.
pub fn schema_of<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<T>()
}

/// A type of the file format.
pub trait Declared {
    /// Its keys or its choices.
    fn table() -> &'static KeyTable;
}

/// The keys of a group, or the alternatives of a choice.
#[derive(Debug)]
pub struct KeyTable {
    pub(super) type_name: &'static str,
    help: &'static str,
    /// The keys, in the order of their declaration.
    pub keys: Vec<Key>,
    /// Their names.
    pub names: Vec<&'static str>,
}

/// A key, or an alternative of a choice.
#[derive(Clone, Debug)]
pub struct Key {
    /// Its name in a scenario.
    pub name: &'static str,
    pub(super) is_required: bool,
    takes_expressions: bool,
    help: String,
    /// `None` for an alternative that takes nothing in parentheses.
    schema: Option<SchemaOf>,
    /// In the smallest unit, like the range.
    default: Option<u64>,
    range: Option<[u64; 2]>,
    is_whole: bool,
    cost: Option<Cost>,
}

impl Key {
    /// A key of a group.
    pub fn new(name: &'static str, help: &'static str, is_required: bool, schema: SchemaOf) -> Self {
        Self { is_required, ..Self::choice(name, help, Some(schema)) }
    }

    /// An alternative of a choice.
    pub fn choice(name: &'static str, help: &'static str, schema: Option<SchemaOf>) -> Self {
        let (help, default, range) = (help.to_owned(), None, None);
        Self {
            name,
            is_required: false,
            takes_expressions: false,
            is_whole: false,
            cost: None,
            help,
            schema,
            default,
            range,
        }
    }

    /// Adds the default and the range of a number, as its declaration states them.
    #[must_use]
    pub fn number(self, kind: NumberKind, default: Option<&str>, range: Option<[&str; 2]>) -> Self {
        let default = default.map(|text| kind.stated(text));
        let range = range.map(|ends| ends.map(|text| kind.stated(text)));
        Self { default, range, is_whole: kind == NumberKind::Whole, ..self }
    }

    /// Adds the declaration of its cost.
    #[must_use]
    pub fn costing(self, cost: Cost, role: Role) -> Self {
        Self { cost: (role != Role::Indirect).then_some(cost), ..self }
    }

    /// The same key where an expression may stand for its quantity.
    #[must_use]
    pub fn formula(self) -> Self {
        Self { takes_expressions: true, ..self }
    }

    /// The same key where it changes the value that `group` gives.
    #[must_use]
    pub fn overriding(self, group: &str) -> Self {
        Self { help: format!("As `{group}.{}`. Default: unchanged.", self.name), ..self }
    }

    /// The default of a number that declares one.
    pub fn default_value<N: Number>(&self) -> N {
        N::new(self.default.expect("the key has a default"))
    }

    /// Checks a number that a program has put into a model.
    ///
    /// # Errors
    /// It is outside the key's range.
    pub fn check<N: Number>(&self, number: N) -> Result<(), String> {
        let range = self.range.unwrap_or([0, u64::MAX]);
        N::KIND.between(Some(number.get()), range, "").map(drop).map_err(|refusal| refusal.problem)
    }

    /// A reader of the key's number that refuses one outside its range.
    pub fn in_range<N>(&self) -> InRange<N> {
        InRange { range: self.range.unwrap_or([0, u64::MAX]), number: PhantomData }
    }
}

impl KeyTable {
    /// The table of the type with this name.
    pub fn new(type_name: &'static str, help: &'static str, keys: Vec<Key>) -> Self {
        Self { type_name, help, names: keys.iter().map(|key| key.name).collect(), keys }
    }

    /// The key with a name that the table has.
    pub fn key(&self, name: &str) -> &Key {
        self.keys.iter().find(|key| key.name == name).expect("the key is declared")
    }

    /// The schema of a group with these keys.
    pub fn group_schema(&self, generator: &mut SchemaGenerator) -> Schema {
        let mut properties = Map::new();
        for key in &self.keys {
            let mut schema = key.schema.map(|schema_of| schema_of(generator)).unwrap_or_default();
            if key.takes_expressions {
                schema.insert(TAKES_EXPRESSIONS.to_owned(), json!(true));
            }
            if let Some(cost) = key.cost {
                schema.insert(COST.to_owned(), json!(format!("{cost:?}")));
            }
            // A schema cannot bound a quantity, which is a text.
            if let Some([low, high]) = key.range.filter(|_| key.is_whole) {
                schema.insert("minimum".to_owned(), json!(low));
                schema.insert("maximum".to_owned(), json!(high));
            }
            properties.insert(key.name.to_owned(), described(schema, &key.help).to_value());
        }
        let required: Vec<_> = self.keys.iter().filter(|key| key.is_required).map(|key| key.name).collect();
        let mut schema =
            json_schema!({ "type": "object", "properties": properties, "additionalProperties": false });
        if !required.is_empty() {
            schema.insert("required".to_owned(), json!(required));
        }
        described(schema, self.help)
    }

    /// The schema of a choice among these alternatives.
    pub fn choice_schema(&self, generator: &mut SchemaGenerator) -> Schema {
        let alternative = |Key { name, help, schema, .. }: &Key| match schema {
            None => json!({ "description": help, "type": "string", "const": name }),
            Some(schema_of) => json!({
                "description": help,
                "type": "object",
                "properties": { *name: schema_of(generator) },
                "required": [name],
                "additionalProperties": false,
            }),
        };
        described(
            json_schema!({ "oneOf": self.keys.iter().map(alternative).collect::<Vec<Value>>() }),
            self.help,
        )
    }
}

fn described(mut schema: Schema, help: &str) -> Schema {
    if !help.is_empty() {
        schema.insert("description".to_owned(), json!(help));
    }
    schema
}
