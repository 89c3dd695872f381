//! The keys that a scenario has or could have, with their types. They come from the schema, so new ones are covered at once.

use serde_json::Value as Json;
use sim_core::explain::{self, NumberKind};
use sim_model::keys::tree::{Node, TreeValue};
use sim_model::keys::units::Dimension;
use std::sync::LazyLock;

static SCHEMA: LazyLock<Json> = LazyLock::new(explain::schema);

/// The type of a key's value.
#[derive(Clone, Debug)]
pub enum Type {
    Number(NumberKind),
    Flag,
    /// One of these values.
    Choice(Vec<String>),
    /// A name, in place of the `@` of this pattern.
    Name(&'static str),
}

/// One value of a scenario.
#[derive(Clone, Debug)]
pub struct Key {
    /// As `--set` takes it.
    pub path: String,
    /// The path without positions in lists, and with the choices that it passes.
    pub name: String,
    pub takes: Type,
    /// Its description in the reference.
    pub meaning: &'static str,
    /// The value in the model, if it has one.
    pub value: Option<Node>,
    /// Whether the scenario's text sets it.
    pub is_set: bool,
    /// The value in the text.
    pub text: Option<String>,
    /// The changes that write out the choices around it, which `--set` needs to reach it.
    pub setup: Vec<String>,
    /// The choices between the path and the value, as in `Kill(Node(@))`.
    pattern: String,
}

impl Key {
    /// The argument of `--set` that gives it a value.
    pub fn set_to(&self, value: &str) -> String {
        format!("{}={}", self.path, self.pattern.replace('@', value))
    }

    fn below(&self, field: &str, value: Option<&Node>, text: &Node) -> Self {
        let join = |outer: &str, field: &str| format!("{outer}.{field}").trim_start_matches('.').to_owned();
        let path = join(&self.path, field);
        Self {
            name: if field.parse::<usize>().is_ok() { self.name.clone() } else { join(&self.name, field) },
            value: value.cloned(),
            is_set: text.find(&path).is_some(),
            text: text.find(&path).map(Node::to_ron),
            pattern: "@".to_owned(),
            setup: self.setup.clone(),
            takes: Type::Flag,
            meaning: self.meaning,
            path,
        }
    }
}

/// The keys of a scenario, from its `text` and from its model as `written`. Lists and choices have the keys of their values.
pub fn keys(text: &Node, written: &Node) -> Vec<Key> {
    let root = Key {
        path: String::new(),
        name: String::new(),
        takes: Type::Flag,
        meaning: "",
        value: Some(written.clone()),
        is_set: true,
        text: None,
        setup: Vec::new(),
        pattern: String::new(),
    };
    let mut keys = Vec::new();
    walk(&SCHEMA, &root, text, &mut keys);
    keys
}

fn walk(schema: &'static Json, key: &Key, text: &Node, keys: &mut Vec<Key>) {
    let mut add = |takes: Type| keys.push(Key { takes, ..key.clone() });
    let list = |name: &str| schema[name].as_array().into_iter().flatten();
    let is = |kind: &str| schema["type"] == kind || list("type").any(|type_name| type_name == kind);
    if let Some(reference) = schema["$ref"].as_str() {
        match Dimension::named(reference.rsplit('/').next().unwrap_or_default()) {
            Some(dimension) => add(Type::Number(NumberKind::Quantity(dimension))),
            None => walk(SCHEMA.pointer(&reference[1..]).expect("a definition"), key, text, keys),
        }
    } else if schema["oneOf"].is_array() || schema["enum"].is_array() {
        let alternatives = list("oneOf").chain(list("enum"));
        let plain = alternatives
            .clone()
            .filter_map(|alternative| alternative.as_str().or(alternative["const"].as_str()));
        let payloads = alternatives.filter_map(|alternative| alternative["properties"].as_object()).flatten();
        let with_defaults = payloads.clone().map(|(name, _)| format!("{name}()"));
        add(Type::Choice(plain.map(str::to_owned).chain(with_defaults).collect()));
        for (name, payload) in payloads {
            choice(name, payload, key, text, keys);
        }
    } else if schema["anyOf"].is_array() {
        list("anyOf").for_each(|alternative| walk(alternative, key, text, keys));
    } else if let Some(fields) = schema["properties"].as_object() {
        for (name, field) in fields {
            if list("required").any(|required| required == name) && name.starts_with(char::is_uppercase) {
                choice(name, field, key, text, keys);
            } else {
                let below = key.below(name, key.value.as_ref().and_then(|node| node.get(name)), text);
                let meaning = field["description"].as_str().unwrap_or_default();
                walk(field, &Key { meaning, ..below }, text, keys);
            }
        }
    } else if is("integer") {
        add(Type::Number(NumberKind::Whole));
    } else if is("boolean") {
        add(Type::Flag);
    } else if is("string") {
        add(Type::Name(r#""@""#));
    } else if is("object") {
        // Shares by name are relative, so they are one value.
        add(Type::Name(r#"{ "@": 1 }"#));
    } else if schema["items"]["type"] == "string" {
        add(Type::Name(r#"["@"]"#));
    } else if let Some(whole @ Node { value: TreeValue::List(items), .. }) = &key.value {
        // A further chain can replace a list that it inherits only as a whole, and the default bridge is in no list.
        let mut key = key.clone();
        let is_inherited = key.path.starts_with("chains.") && key.path.contains(".chain.");
        if !key.is_set && (is_inherited || key.path == "economy.bridges") {
            key.setup.push(key.set_to(&whole.to_ron()));
        }
        for (index, item) in items.iter().enumerate() {
            walk(&schema["items"], &key.below(&index.to_string(), Some(item), text), text, keys);
        }
    }
}

/// Adds the keys inside a choice, if the model has made it.
fn choice(name: &str, payload: &'static Json, key: &Key, text: &Node, keys: &mut Vec<Key>) {
    let Some(whole @ Node { value: TreeValue::Variant(made, Some(inner)), .. }) = &key.value else { return };
    if made != name {
        return;
    }
    let inside = Key {
        name: format!("{}.{name}", key.name),
        value: Some((**inner).clone()),
        pattern: key.pattern.replace('@', &format!("{name}(@)")),
        setup: key.setup.iter().cloned().chain((!key.is_set).then(|| key.set_to(&whole.to_ron()))).collect(),
        ..key.clone()
    };
    walk(payload, &inside, text, keys);
}
