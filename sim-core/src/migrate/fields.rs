//! The fields of a struct in RON, each with the text of its value. `ron::Value` would lose the names of enum variants.

use ron::value::RawValue;
use serde::de::{DeserializeOwned, MapAccess, Visitor};
use serde::{Deserializer, Serialize};
use sim_model::kernel::encode;
use std::collections::BTreeMap;
use std::fmt;

pub(super) struct RonFields(BTreeMap<String, String>);

impl RonFields {
    /// Reads `(a: 1)` or `Name(a: 1)`.
    pub fn read(text: &str) -> Option<Self> {
        ron::Deserializer::from_str(text).ok()?.deserialize_any(Self(BTreeMap::new())).ok()
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    pub fn get<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        ron::from_str(self.text(name)?).ok()
    }

    pub fn set_text(&mut self, name: &str, text: String) {
        self.0.insert(name.to_owned(), text);
    }

    pub fn set(&mut self, name: &str, value: &impl Serialize) -> Option<()> {
        encode::ron(value).ok().map(|text| self.set_text(name, text))
    }
}

impl fmt::Display for RonFields {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(")?;
        self.0.iter().try_for_each(|(name, text)| write!(f, "{name}:{text},"))?;
        f.write_str(")")
    }
}

impl<'de> Visitor<'de> for RonFields {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a struct")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some((name, value)) = map.next_entry::<String, Box<RawValue>>()? {
            self.0.insert(name, value.get_ron().to_owned());
        }
        Ok(self)
    }
}
