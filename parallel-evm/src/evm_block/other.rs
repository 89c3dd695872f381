//! Recognises JSON that is not a block file, and explains how to get one.

use serde::{
    Deserialize, Deserializer,
    de::{IgnoredAny, MapAccess, SeqAccess, Visitor},
};
use std::fmt;

/// Enough of a JSON value's shape to identify what wrote it.
#[derive(Debug, Default)]
struct Shape {
    kind: Kind,
    /// The first keys of an object.
    keys: Vec<String>,
    /// The shape of its first value or element, or of its `result`.
    inner: Option<Box<Shape>>,
    /// A block's number, as nodes write it.
    number: Option<u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Kind {
    #[default]
    Other,
    Null,
    List,
    Object,
}

/// The maximum number of keys kept; a block has about 30.
const KEYS_MAX: usize = 64;

impl<'de> Deserialize<'de> for Shape {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Looker;
        impl<'de> Visitor<'de> for Looker {
            type Value = Shape;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("any JSON")
            }
            fn visit_unit<E>(self) -> Result<Shape, E> {
                Ok(Shape { kind: Kind::Null, ..Shape::default() })
            }
            fn visit_bool<E>(self, _: bool) -> Result<Shape, E> {
                Ok(Shape::default())
            }
            fn visit_i64<E>(self, _: i64) -> Result<Shape, E> {
                Ok(Shape::default())
            }
            fn visit_u64<E>(self, number: u64) -> Result<Shape, E> {
                Ok(Shape { number: Some(number), ..Shape::default() })
            }
            fn visit_f64<E>(self, _: f64) -> Result<Shape, E> {
                Ok(Shape::default())
            }
            fn visit_str<E>(self, text: &str) -> Result<Shape, E> {
                let number = text.strip_prefix("0x").and_then(|digits| u64::from_str_radix(digits, 16).ok());
                Ok(Shape { number, ..Shape::default() })
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Shape, A::Error> {
                let inner = list.next_element::<Shape>()?.map(Box::new);
                while list.next_element::<IgnoredAny>()?.is_some() {}
                Ok(Shape { kind: Kind::List, inner, ..Shape::default() })
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Shape, A::Error> {
                let mut shape = Shape { kind: Kind::Object, ..Shape::default() };
                while let Some(key) = map.next_key::<String>()? {
                    if shape.keys.is_empty() || key == "result" {
                        shape.inner = Some(Box::new(map.next_value()?));
                    } else if key == "number" {
                        shape.number = map.next_value::<Shape>()?.number;
                    } else {
                        map.next_value::<IgnoredAny>()?;
                    }
                    if shape.keys.len() < KEYS_MAX {
                        shape.keys.push(key);
                    }
                }
                // The first key's value was kept as something that may hold more.
                if shape.number.is_none() && shape.keys.first().is_some_and(|key| key == "number") {
                    shape.number = shape.inner.as_ref().and_then(|inner| inner.number);
                }
                Ok(shape)
            }
        }
        deserializer.deserialize_any(Looker)
    }
}

impl Shape {
    fn has(&self, keys: &[&str]) -> bool {
        keys.iter().all(|key| self.keys.iter().any(|present| present == key))
    }

    /// Whether it maps addresses to accounts, as tracers' output does.
    fn is_accounts(&self) -> bool {
        let address = |key: &String| key.len() == 42 && key.starts_with("0x");
        !self.keys.is_empty() && self.keys.iter().all(address)
    }

    fn is_trace(&self) -> bool {
        self.is_accounts()
            || self.has(&["structLogs"])
            || self.has(&["pre", "post"]) && !self.has(&["env"])
            || (self.has(&["txHash"]) && self.has(&["result"]))
            || (self.kind == Kind::List && self.inner.as_ref().is_some_and(|first| first.is_trace()))
    }

    fn is_block(&self) -> bool {
        self.has(&["parentHash", "stateRoot"]) || self.has(&["parentHash", "transactions"])
    }
}

/// Describes JSON without a known schema, and how to get a block file; `None` if it is not recognised.
pub(super) fn recognise(text: &str) -> Option<String> {
    let mut shape: Shape = serde_json::from_str(text).ok()?;
    let answer = shape.has(&["jsonrpc"]) || shape.has(&["id", "result"]);
    if answer && shape.has(&["error"]) {
        return Some("this is a node's refusal, not a block".to_owned());
    }
    if answer && shape.has(&["result"]) {
        shape = *shape.inner?;
        if shape.kind == Kind::Null {
            return Some("the node answered that it does not know this block".to_owned());
        }
    }
    let number =
        shape.number.filter(|_| shape.is_block()).map_or_else(|| "NUMBER".to_owned(), |n| n.to_string());
    let import = format!("`lightcone import-block --rpc URL {number}` makes a block file");
    let what = if shape.is_block() {
        "this is a node's answer: a block without the state that it is executed on"
    } else if shape.is_trace() {
        "this is a trace: what transactions touched, without the block"
    } else if shape.kind == Kind::List {
        "this is a list, and a block file holds one block"
    } else if shape.has(&["alloc"]) {
        "this is a genesis file: accounts without a block"
    } else if shape.inner.as_ref().is_some_and(|test| test.has(&["pre"]) && test.has(&["_info"])) {
        "this is a test of the Ethereum tests, not a block file"
    } else if shape.has(&["version", "base"]) {
        return Some("this is a scenario; `lightcone run` runs it".to_owned());
    } else {
        return None;
    };
    Some(format!("{what}; {import}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_nodes_and_tools_write_is_recognised() {
        let block = r#"{"number": "0x10", "hash": "0x11", "parentHash": "0x22", "stateRoot": "0x33", "transactions": []}"#;
        let address = "0x00000000000000000000000000000000000000aa";
        let accounts = format!(r#"{{"{address}": {{"balance": "0x1"}}}}"#);
        for (text, says) in [
            (block.to_owned(), "import-block --rpc URL 16`"),
            (format!(r#"{{"jsonrpc": "2.0", "id": 1, "result": {block}}}"#), "import-block --rpc URL 16`"),
            (r#"{"jsonrpc": "2.0", "id": 1, "result": null}"#.to_owned(), "does not know this block"),
            (r#"{"jsonrpc": "2.0", "id": 1, "error": {"code": 1}}"#.to_owned(), "refusal"),
            (accounts.clone(), "a trace"),
            (format!(r#"[{{"txHash": "0x1", "result": {accounts}}}]"#), "a trace"),
            (format!("[{block}]"), "a list"),
            ("[]".to_owned(), "a list"),
            (r#"{"config": {}, "alloc": {}}"#.to_owned(), "genesis"),
            (r#"{"version": 1, "base": "broadcast"}"#.to_owned(), "a scenario"),
        ] {
            let description = recognise(&text).unwrap_or_else(|| panic!("{text}"));
            assert!(description.contains(says), "{text}: {description}");
        }
        for text in ["{}", "1", "null", "{", r#"{"a": [1, {"b": null}]}"#] {
            assert_eq!(recognise(text), None, "{text}");
        }
    }
}
