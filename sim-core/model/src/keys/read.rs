//! Reads groups and choices by their tables.

use super::Number;
use super::table::{Declared, KeyTable};
use serde::de::{
    Deserialize, DeserializeSeed, Deserializer, EnumAccess, Error, MapAccess, VariantAccess, Visitor,
};
use std::fmt;
use std::marker::PhantomData;

/// A group of keys.
pub trait ReadGroup: Declared + Default {
    /// Reads the value of one of the table's keys.
    ///
    /// # Errors
    /// The value has another type, or is out of range.
    fn read<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<(), A::Error>;
}

/// A choice among alternatives.
pub trait ReadChoice: Declared + Sized {
    /// Reads one of the table's alternatives.
    ///
    /// # Errors
    /// Its parentheses hold something else than it takes.
    fn read<'de, A: VariantAccess<'de>>(name: &str, payload: A) -> Result<Self, A::Error>;
}

/// Reads a group.
///
/// # Errors
/// A key is unknown, repeated, missing or has a wrong value.
pub fn read_group<'de, T: ReadGroup, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    deserializer.deserialize_struct(T::table().type_name, &T::table().names, GroupVisitor(PhantomData))
}

/// Reads a choice.
///
/// # Errors
/// The alternative is unknown or has wrong parameters.
pub fn read_choice<'de, T: ReadChoice, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    deserializer.deserialize_enum(T::table().type_name, &T::table().names, ChoiceVisitor(PhantomData))
}

/// The value of a required key.
///
/// # Errors
/// It was written as `None`.
pub fn required<T, E: Error>(value: Option<T>, key: &'static str) -> Result<T, E> {
    value.ok_or_else(|| E::missing_field(key))
}

/// Reads a number within a range. It is checked here so that an error has the place of the value.
pub struct InRange<N> {
    pub range: [u64; 2],
    pub number: PhantomData<N>,
}

impl<'de, N: Number + Deserialize<'de>> DeserializeSeed<'de> for InRange<N> {
    type Value = Option<N>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Option<N>, D::Error> {
        let number = Option::<N>::deserialize(deserializer)?;
        N::KIND
            .between(number.map(N::get), self.range, "")
            .map_err(|refusal| D::Error::custom(refusal.problem))?;
        Ok(number)
    }
}

struct GroupVisitor<T>(PhantomData<T>);

impl<'de, T: ReadGroup> Visitor<'de> for GroupVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a group of fields: (field: value, ...)")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<T, A::Error> {
        let mut group = T::default();
        read_keys(T::table(), &mut map, &mut |key, map| group.read(key, map))?;
        Ok(group)
    }
}

type ReadKey<'r, A, E> = &'r mut dyn FnMut(&str, &mut A) -> Result<(), E>;

/// It is not generic over the group, so that it is compiled once.
fn read_keys<'de, A: MapAccess<'de>>(
    table: &'static KeyTable,
    map: &mut A,
    read: ReadKey<'_, A, A::Error>,
) -> Result<(), A::Error> {
    let mut seen = Vec::new();
    while let Some(key) = map.next_key_seed(Name { table, is_choice: false })? {
        if seen.contains(&key) {
            return Err(A::Error::duplicate_field(key));
        }
        seen.push(key);
        read(key, map)?;
    }
    let missing = table.keys.iter().find(|key| key.is_required && !seen.contains(&key.name));
    missing.map_or(Ok(()), |key| Err(A::Error::missing_field(key.name)))
}

struct ChoiceVisitor<T>(PhantomData<T>);

impl<'de, T: ReadChoice> Visitor<'de> for ChoiceVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a choice")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, choice: A) -> Result<T, A::Error> {
        let (name, payload) = choice.variant_seed(Name { table: T::table(), is_choice: true })?;
        T::read(name, payload)
    }
}

/// Reads a name that a table has.
struct Name {
    table: &'static KeyTable,
    is_choice: bool,
}

impl<'de> DeserializeSeed<'de> for Name {
    type Value = &'static str;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_identifier(self)
    }
}

impl Visitor<'_> for Name {
    type Value = &'static str;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a name")
    }

    fn visit_str<E: Error>(self, written: &str) -> Result<Self::Value, E> {
        let unknown = if self.is_choice { E::unknown_variant } else { E::unknown_field };
        let names = &self.table.names;
        names.iter().copied().find(|name| *name == written).ok_or_else(|| unknown(written, names))
    }
}
