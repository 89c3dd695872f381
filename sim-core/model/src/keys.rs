//! The declaration of scenario keys. Reading, checking, writing back, `explain`, the schema, the reference and the GUI's form all
//! follow from it.
//!
//! A plain key is declared on the field that the engine reads. Its doc comment is its help, to which the range and the default are added:
//! ```text
//! #[derive(Settings)]
//! #[settings(GossipsubSpec)]
//! pub struct GossipsubPlan {
//!     /// Time between heartbeats.
//!     #[key(heartbeat: Duration, default = "700 ms", range = "10 ms..=1 min")]
//!     #[cost(None)]
//!     pub heartbeat_ns: u64,
//! }
//! ```
//! The macro declares `GossipsubSpec`, which holds the keys as they were written, and implements [`Settings`]. A time, a rate or a
//! capacity also declares its [`cost`].
//!
//! | argument of `key` | meaning |
//! |---|---|
//! | `name: Unit` | the key's name, and the type of [`units`] in which it is written; by default, the field's name and a whole number |
//! | `group.name: Unit` | a key of a nested group, which `#[settings(Spec, /** Help. */ group: GroupSpec)]` declares |
//! | `default = ..` | a literal, a choice, `()` for the defaults of a group, or `{ expression }` over the fields of other keys. Without one, an `Option` is `None`, and any other field needs a value from the preset |
//! | `range = "LOW..=HIGH"` | each end is a value or the name of another key |
//! | `required` | the file must give the key whenever it gives the group |
//! | `or_zero` | the field is 0 if the key is left out, and is then not written back |
//! | `omit_default` | the default is not written back |
//! | `negated` | the key is a flag that is true by default, and the field holds its opposite |
//! | `write_none` | `None` is written back, because the key would otherwise be inherited |
//! | `formula = Unit` | the text is an expression whose value has this unit |
//! | `step = N` | the field counts in units of N of the key's smallest unit |
//! | `flatten` | the keys of the field's type belong to this group |
//!
//! A choice with one number, such as `Zipf(0.8)`, has the attribute on its variant: `#[key(exponent: Real, range = "0..=10")]`.
//! An optional number with a default stays `None`, so that it can be inherited, and a method of its name gives the value in effect.
//!
//! A default or a bound that depends on another part of the scenario is code in its section: that fills in the spec before
//! `Context::settings`, or checks the result after it. `Context::settings_over` takes omitted keys from a preset instead.
//!
//! A comment that has its own sentence `Allowed: ..` or `Default: ..` keeps it. Fields without `#[key]` get their type's default. A key that
//! needs code to resolve it, such as the name of a file, is declared beside that code with `#[derive(Keys)]`, which takes `default`, `range`,
//! `required`, `formula`, `flatten`, `Name: Type` for a key that is not called like its field, and
//! `overrides = "GROUP"` for flattened keys that change those of another group.

pub mod cost;
pub mod group;
mod number;
mod read;
mod table;
#[cfg(test)]
mod tests;
pub mod tree;
pub mod units;

pub use number::{Number, NumberKind, plural, thousands, whole_number};
pub use read::{ReadChoice, ReadGroup, read_choice, read_group, required};
pub use sim_derive::{Keys, Settings};
pub use table::{COST, Declared, Key, KeyTable, TAKES_EXPRESSIONS, schema_of};

use tree::Node;

/// A part of the model that keys determine.
pub trait Settings: Clone {
    /// Its keys as they were written.
    type Spec;

    /// Checks the ranges, and fills in what was left out: from `base` if there is one, or else with the defaults. `path` is that of the
    /// keys in the scenario.
    ///
    /// # Errors
    /// A key is missing or out of its range.
    fn resolve(spec: &Self::Spec, path: &str, base: Option<&Self>) -> Result<Self, Refusal>;

    /// The defaults of a group.
    ///
    /// # Panics
    /// One of its keys has none.
    fn usual() -> Self
    where
        Self::Spec: Default,
    {
        Self::resolve(&Self::Spec::default(), "", None).expect("every key has a default")
    }

    /// The value in scenario syntax.
    fn written(&self) -> Node;
}

/// The written form of a part of the model.
pub type SpecOf<T> = <T as Settings>::Spec;

/// Why the value of a key cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The key's dotted path.
    pub path: String,
    /// What is wrong with it.
    pub problem: String,
}

/// The path of a key within a group.
pub fn below(group: &str, key: &str) -> String {
    if group.is_empty() { key.to_owned() } else { format!("{group}.{key}") }
}

/// The value of a key that has no default.
///
/// # Errors
/// Neither the scenario nor its preset gives one.
pub fn given<T>(value: Option<T>, path: &str) -> Result<T, Refusal> {
    value.ok_or_else(|| Refusal { path: path.to_owned(), problem: "a value is needed here".to_owned() })
}

/// The allowed name closest to what was written, if that could be a typo of it.
pub fn closest(written: &str, allowed: &[String]) -> Option<String> {
    let wanted = written.to_lowercase();
    let likeness = |name: &String| strsim::jaro_winkler(&wanted, &name.to_lowercase());
    allowed
        .iter()
        .map(|name| (likeness(name), name))
        .filter(|(score, _)| *score > 0.8)
        .max_by(|a, b| a.0.total_cmp(&b.0))
        .map(|(_, name)| name.clone())
}

impl Settings for bool {
    type Spec = Self;

    fn resolve(flag: &Self, _: &str, _: Option<&Self>) -> Result<Self, Refusal> {
        Ok(*flag)
    }

    fn written(&self) -> Node {
        group::flag(*self)
    }
}

impl Settings for String {
    type Spec = Self;

    fn resolve(text: &Self, _: &str, _: Option<&Self>) -> Result<Self, Refusal> {
        Ok(text.clone())
    }

    fn written(&self) -> Node {
        group::text(self)
    }
}

impl Settings for units::Share {
    type Spec = Self;

    fn resolve(share: &Self, _: &str, _: Option<&Self>) -> Result<Self, Refusal> {
        Ok(*share)
    }

    fn written(&self) -> Node {
        group::quantity(self)
    }
}

impl<T: Settings> Settings for Vec<T> {
    type Spec = Vec<T::Spec>;

    fn resolve(specs: &Self::Spec, path: &str, _: Option<&Self>) -> Result<Self, Refusal> {
        specs
            .iter()
            .enumerate()
            .map(|(index, spec)| T::resolve(spec, &format!("{path}.{index}"), None))
            .collect()
    }

    fn written(&self) -> Node {
        group::list(self.iter().map(T::written).collect())
    }
}
