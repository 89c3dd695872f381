//! Tree to types: a serde deserialiser whose errors carry the location and the path of the rejected value.
//!
//! Its generic functions are monomorphised for each scenario type, so they delegate all they can to non-generic ones.

use super::error::ScenarioError;
use super::tree::Sources;
use serde::de::value::StrDeserializer;
use serde::de::{self, DeserializeOwned, DeserializeSeed, Deserializer, IntoDeserializer, Visitor};
use sim_model::keys::tree::{MapEntry, Node, Span, TreeValue, shorten};
use sim_model::keys::whole_number;
use std::convert::Infallible;
use std::fmt;

/// Reads a value of type `T` out of a tree; `prefix` is the path of `node` itself.
pub fn from_node<T: DeserializeOwned>(
    node: &Node,
    sources: &Sources,
    prefix: &str,
) -> Result<T, ScenarioError> {
    T::deserialize(De(node)).map_err(|e| e.located(node.span, sources, prefix))
}

/// An error and its location, propagating up the tree. It is boxed, because every result of serde's code holds one.
#[derive(Debug)]
struct DeError(Box<Details>);

#[derive(Debug)]
struct Details {
    span: Option<Span>,
    /// Keys from the innermost outwards.
    path: Vec<String>,
    problem: String,
    found: String,
    allowed: &'static [&'static str],
}

impl DeError {
    fn plain(problem: String) -> Self {
        Self::among(problem, "", &[])
    }

    /// An error that suggests the names in `allowed` that resemble `found`.
    #[inline(never)]
    fn among(problem: String, name: &str, allowed: &'static [&'static str]) -> Self {
        Self(Box::new(Details { span: None, path: Vec::new(), problem, found: name.to_owned(), allowed }))
    }

    #[inline(never)]
    fn or_at(mut self, span: Span) -> Self {
        self.0.span.get_or_insert(span);
        self
    }

    #[inline(never)]
    fn under(mut self, key: &dyn fmt::Display, span: Span) -> Self {
        self.0.path.push(key.to_string());
        self.or_at(span)
    }

    fn located(self, fallback: Span, sources: &Sources, prefix: &str) -> ScenarioError {
        let mut keys: Vec<&str> = if prefix.is_empty() { Vec::new() } else { vec![prefix] };
        let Details { span, path, problem, found, allowed } = *self.0;
        keys.extend(path.iter().rev().map(String::as_str));
        let error = ScenarioError::at(sources, span.unwrap_or(fallback), keys.join("."), problem);
        if allowed.is_empty() { error } else { error.allowed(&found, allowed) }
    }
}

impl std::error::Error for DeError {}

impl fmt::Display for DeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.problem)
    }
}

impl de::Error for DeError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self::plain(message.to_string())
    }

    fn invalid_type(unexpected: de::Unexpected<'_>, expected: &dyn de::Expected) -> Self {
        let lacks_index = unexpected == de::Unexpected::Map && expected.to_string() == "a sequence";
        let hint = if lacks_index { "; in a key, `.0` names its first entry" } else { "" };
        Self::plain(format!(
            "found {}, expected {}{hint}",
            found_in_words(&unexpected),
            expected_in_words(expected)
        ))
    }

    fn invalid_value(unexpected: de::Unexpected<'_>, expected: &dyn de::Expected) -> Self {
        Self::invalid_type(unexpected, expected)
    }

    fn invalid_length(length: usize, expected: &dyn de::Expected) -> Self {
        Self::plain(format!("found {length} values, expected {}", expected_in_words(expected)))
    }

    fn unknown_field(field: &str, allowed: &'static [&'static str]) -> Self {
        let problem = format!("there is no field `{}` here", shorten(field));
        Self::among(problem, field, allowed)
    }

    fn unknown_variant(variant: &str, allowed: &'static [&'static str]) -> Self {
        let problem = format!("`{}` is not one of the choices", shorten(variant));
        Self::among(problem, variant, allowed)
    }

    fn missing_field(field: &'static str) -> Self {
        Self::plain(format!("the field `{field}` is missing"))
    }

    fn duplicate_field(field: &'static str) -> Self {
        Self::plain(format!("`{field}` is given twice"))
    }
}

fn found_in_words(unexpected: &de::Unexpected<'_>) -> String {
    match unexpected {
        de::Unexpected::Unsigned(n) => format!("the number {n}"),
        de::Unexpected::Signed(n) => format!("the number {n}"),
        de::Unexpected::Float(n) => format!("the number {n}"),
        de::Unexpected::Str(t) => format!("the text \"{}\"", shorten(t)),
        de::Unexpected::Bool(b) => format!("`{b}`"),
        de::Unexpected::Map | de::Unexpected::StructVariant => "a group of fields".into(),
        de::Unexpected::Seq | de::Unexpected::TupleVariant => "a list".into(),
        de::Unexpected::Unit | de::Unexpected::Option => "nothing".into(),
        other => other.to_string(),
    }
}

fn expected_in_words(expected: &dyn de::Expected) -> String {
    let text = expected.to_string();
    match text.as_str() {
        "u64" | "u32" | "u16" | "usize" => "a whole number, 0 or more".into(),
        "a boolean" => "true or false".into(),
        "a string" | "string" => "a text in quotes".into(),
        "a map" => "{ \"name\": value, ... }".into(),
        "a sequence" => "a list [a, b, ...]".into(),
        other => match other.strip_prefix("struct ") {
            Some(_) => "a group of fields: (field: value, ...)".into(),
            None => other.to_owned(),
        },
    }
}

/// A node as a serde data source.
#[derive(Clone, Copy)]
struct De<'t>(&'t Node);

type Out<T> = Result<T, DeError>;

impl<'t> De<'t> {
    /// The fields of the struct `name`.
    #[inline(never)]
    fn fields(self, name: &str, expected: &dyn de::Expected) -> Out<Map<'t>> {
        let node = match &self.0.value {
            // `()` is a group without fields.
            TreeValue::Null => return Ok(Map::of(&[])),
            TreeValue::Variant(written, Some(inner)) if written == name => inner,
            TreeValue::Variant(..) => {
                let actual = self.0.describe();
                let problem = format!("found {actual}, expected a group of fields: (field: value, ...)");
                return Err(DeError::plain(problem).or_at(self.0.span));
            }
            _ => self.0,
        };
        match &node.value {
            TreeValue::Map(entries) => Ok(Map::of(entries)),
            _ => De(node).deserialize_map(Refusing(expected)).map(|never| match never {}),
        }
    }

    /// The choice that this node names.
    #[inline(never)]
    fn choice(self, variants: &'static [&'static str]) -> Out<Choice<'t>> {
        let (name, span, payload) = match &self.0.value {
            TreeValue::Variant(name, payload) => (name, self.0.span, payload.as_deref()),
            TreeValue::Text(name) => (name, self.0.span, None),
            TreeValue::Map(entries) if entries.len() == 1 => {
                (&entries[0].key, entries[0].span, Some(&entries[0].value))
            }
            _ => {
                let problem = format!("found {}, expected a choice", self.0.describe());
                return Err(DeError::among(problem, "", variants).or_at(self.0.span));
            }
        };
        Ok(Choice { name, span, payload })
    }

    fn number<'de, V: Visitor<'de>>(text: &str, visitor: V) -> Out<V::Value> {
        if let Some(n) = whole_number(text) {
            return visitor.visit_u64(n);
        }
        if let Ok(n) = text.parse::<i64>() {
            return visitor.visit_i64(n);
        }
        let float: f64 = text.parse().map_err(|_| DeError::plain(format!("`{text}` is not a number")))?;
        let looks_whole = float > 0.0 && float.fract() == 0.0;
        visitor.visit_f64(float).map_err(|mut error: DeError| {
            if looks_whole && error.0.problem.contains("a whole number") {
                error.0.problem =
                    format!("`{text}` is no certain whole number; write all its digits, without a point");
            }
            error
        })
    }
}

/// Refuses every value, and names what was expected instead.
struct Refusing<'e>(&'e dyn de::Expected);

impl Visitor<'_> for Refusing<'_> {
    type Value = Infallible;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<'de> de::Deserializer<'de> for De<'_> {
    type Error = DeError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Out<V::Value> {
        match &self.0.value {
            TreeValue::Null => visitor.visit_unit(),
            TreeValue::Bool(b) => visitor.visit_bool(*b),
            TreeValue::Number(text) => Self::number(text, visitor),
            TreeValue::Text(text) => visitor.visit_str(text),
            TreeValue::List(items) => visitor.visit_seq(Seq { items: items.iter(), index: 0 }),
            TreeValue::Map(entries) => visitor.visit_map(Map::of(entries)),
            TreeValue::Variant(name, None) => visitor.visit_str(name),
            TreeValue::Variant(name, Some(inner)) => visitor.visit_map(OneEntry { name, inner: Some(inner) }),
        }
        .map_err(|e: DeError| e.or_at(self.0.span))
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Out<V::Value> {
        match self.0.value {
            TreeValue::Null => visitor.visit_none(),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Out<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Out<V::Value> {
        match &self.0.value {
            TreeValue::Variant(name, _) => Err(DeError::plain(format!(
                "found the name `{}`, expected a text in quotes: \"{}\"",
                shorten(name),
                shorten(name)
            ))
            .or_at(self.0.span)),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Out<V::Value> {
        self.deserialize_str(visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Out<V::Value> {
        let fields = self.fields(name, &visitor)?;
        visitor.visit_map(fields).map_err(|e| e.or_at(self.0.span))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Out<V::Value> {
        match &self.0.value {
            TreeValue::List(_) => Err(DeError::plain("found a list, expected a group of fields".into())),
            _ => self.deserialize_any(visitor),
        }
        .map_err(|e: DeError| e.or_at(self.0.span))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Out<V::Value> {
        visitor.visit_enum(self.choice(variants)?).map_err(|e| e.or_at(self.0.span))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char bytes byte_buf unit unit_struct seq tuple
        tuple_struct identifier ignored_any
    }
}

struct Seq<'t> {
    items: std::slice::Iter<'t, Node>,
    index: usize,
}

impl<'de> de::SeqAccess<'de> for Seq<'_> {
    type Error = DeError;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Out<Option<T::Value>> {
        let Some(node) = self.items.next() else { return Ok(None) };
        let index = self.index;
        self.index += 1;
        seed.deserialize(De(node)).map(Some).map_err(|e| e.under(&index, node.span))
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.items.len())
    }
}

struct Map<'t> {
    entries: std::slice::Iter<'t, MapEntry>,
    value: Option<&'t MapEntry>,
}

impl<'t> Map<'t> {
    fn of(entries: &'t [MapEntry]) -> Self {
        Self { entries: entries.iter(), value: None }
    }
}

#[inline(never)]
fn value_without_key() -> DeError {
    DeError::plain("a value without a key".into())
}

impl<'de> de::MapAccess<'de> for Map<'_> {
    type Error = DeError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Out<Option<K::Value>> {
        let Some(entry) = self.entries.next() else { return Ok(None) };
        self.value = Some(entry);
        let key: StrDeserializer<'_, DeError> = entry.key.as_str().into_deserializer();
        seed.deserialize(key).map(Some).map_err(|e| e.under(&entry.key, entry.span))
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Out<V::Value> {
        let entry = self.value.take().ok_or_else(value_without_key)?;
        seed.deserialize(De(&entry.value)).map_err(|e| e.under(&entry.key, entry.value.span))
    }
}

/// `Name(..)` in its JSON form, for a visitor that does not expect an enum.
struct OneEntry<'t> {
    name: &'t str,
    inner: Option<&'t Node>,
}

impl<'de> de::MapAccess<'de> for OneEntry<'_> {
    type Error = DeError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Out<Option<K::Value>> {
        if self.inner.is_none() {
            return Ok(None);
        }
        let key: StrDeserializer<'_, DeError> = self.name.into_deserializer();
        seed.deserialize(key).map(Some)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Out<V::Value> {
        let inner = self.inner.take().ok_or_else(value_without_key)?;
        seed.deserialize(De(inner)).map_err(|e| e.under(&self.name, inner.span))
    }
}

struct Choice<'t> {
    name: &'t str,
    span: Span,
    payload: Option<&'t Node>,
}

impl<'de, 't> de::EnumAccess<'de> for Choice<'t> {
    type Error = DeError;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Out<(V::Value, Self)> {
        let name: StrDeserializer<'_, DeError> = self.name.into_deserializer();
        let variant = seed.deserialize(name).map_err(|e| e.or_at(self.span))?;
        Ok((variant, self))
    }
}

impl Choice<'_> {
    /// `Name` alone stands for `Name()`.
    fn with_payload<T>(self, read: impl FnOnce(De<'_>) -> Out<T>) -> Out<T> {
        let empty = Node::new(TreeValue::Null, self.span);
        let node = self.payload.unwrap_or(&empty);
        read(De(node)).map_err(|e| e.or_at(node.span))
    }
}

impl<'de> de::VariantAccess<'de> for Choice<'_> {
    type Error = DeError;

    fn unit_variant(self) -> Out<()> {
        match self.payload {
            None => Ok(()),
            Some(node) if matches!(node.value, TreeValue::Null) || is_empty_map(node) => Ok(()),
            Some(node) => {
                Err(match node.entries() {
                    // Perhaps an arm overrides a field of the choice that was here before.
                    [first, ..] => DeError::plain(format!("`{}` has no field `{}`", self.name, first.key))
                        .or_at(first.span),
                    [] => DeError::plain(format!("`{}` takes nothing in parentheses", self.name))
                        .or_at(node.span),
                })
            }
        }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Out<T::Value> {
        self.with_payload(|de| seed.deserialize(de))
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Out<V::Value> {
        self.with_payload(|de| de::Deserializer::deserialize_any(de, visitor))
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: &'static [&'static str], visitor: V) -> Out<V::Value> {
        self.with_payload(|de| de::Deserializer::deserialize_struct(de, "", fields, visitor))
    }
}

fn is_empty_map(node: &Node) -> bool {
    matches!(&node.value, TreeValue::Map(entries) if entries.is_empty())
}
