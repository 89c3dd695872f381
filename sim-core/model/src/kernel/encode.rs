//! Writes values as JSON or RON.
//!
//! A derived `Serialize` is compiled again for every serialiser that meets it, and a plan has over a hundred types. Behind these
//! trait objects, each type is compiled once.

use erased_serde::Serialize;
use ron::ser::PrettyConfig;

/// A value as JSON on one line.
pub fn json(value: &dyn Serialize) -> serde_json::Result<String> {
    serde_json::to_string(value)
}

/// A value as indented JSON.
pub fn pretty_json(value: &dyn Serialize) -> serde_json::Result<String> {
    serde_json::to_string_pretty(value)
}

/// A value as a JSON tree.
pub fn json_value(value: &dyn Serialize) -> serde_json::Result<serde_json::Value> {
    serde_json::to_value(value)
}

/// A value as RON on one line.
pub fn ron(value: &dyn Serialize) -> ron::Result<String> {
    ron::to_string(value)
}

/// A value as indented RON.
pub fn pretty_ron(value: &dyn Serialize, style: PrettyConfig) -> ron::Result<String> {
    ron::ser::to_string_pretty(value, style)
}

/// For `skip_serializing_if`.
pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
