//! The numbers that keys take: whole numbers, and quantities with a unit.

use super::Refusal;
use super::tree::{Node, Span, TreeValue};
use super::units::Dimension;

/// A type in which a number is written.
pub trait Number: Copy {
    /// How it is read and shown.
    const KIND: NumberKind;

    /// The number with this value in its smallest unit.
    fn new(value: u64) -> Self;

    /// Its value in its smallest unit.
    fn get(self) -> u64;
}

impl Number for u64 {
    const KIND: NumberKind = NumberKind::Whole;

    fn new(value: u64) -> Self {
        value
    }

    fn get(self) -> u64 {
        self
    }
}

/// The kind of number that a field takes.
#[derive(Clone, Copy, Debug)]
pub enum NumberKind {
    /// A quantity with a unit.
    Quantity(&'static Dimension),
    /// A whole number.
    Whole,
}

impl PartialEq for NumberKind {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Quantity(a), Self::Quantity(b)) => std::ptr::eq(*a, *b),
            (Self::Whole, Self::Whole) => true,
            _ => false,
        }
    }
}

impl NumberKind {
    /// Reads a written value into smallest units (ns, bit/s, bytes, ppm).
    ///
    /// # Errors
    /// A description of the problem.
    pub fn parse(self, node: &Node) -> Result<u64, String> {
        match (self, &node.value) {
            (Self::Quantity(dimension), TreeValue::Text(text) | TreeValue::Number(text)) => {
                dimension.parse(text).map_err(|e| e.to_string())
            }
            (Self::Whole, TreeValue::Number(text) | TreeValue::Text(text)) => whole_number(text)
                .ok_or_else(|| format!("found {}, expected a whole number", node.describe())),
            _ => Err(format!("found {}, expected a number", node.describe())),
        }
    }

    /// Reads a default or the end of a range, as a declaration states it. Zero needs no unit there.
    ///
    /// # Panics
    /// The declaration is wrong. Generating the schema reads them all.
    pub fn stated(self, text: &str) -> u64 {
        let number = match (self, text.trim_matches('"')) {
            (_, "0") => Some(0),
            (Self::Quantity(dimension), text) => dimension.parse(text).ok(),
            (Self::Whole, text) => text.replace('_', "").parse().ok(),
        };
        number.unwrap_or_else(|| panic!("a key declares `{text}`, which is not a value of its kind"))
    }

    /// Passes on the value of the key at `path`.
    ///
    /// # Errors
    /// It is outside the range.
    pub fn between(
        self,
        value: Option<u64>,
        [low, high]: [u64; 2],
        path: &str,
    ) -> Result<Option<u64>, Refusal> {
        let Some(outside) = value.filter(|value| !(low..=high).contains(value)) else { return Ok(value) };
        let side = if outside < low { "too little" } else { "too much" };
        let [outside, low, high] = [outside, low, high]
            .map(|value| if self == Self::Whole { thousands(value) } else { self.format(value) });
        Err(Refusal {
            path: path.to_owned(),
            problem: format!("{outside} is {side}; allowed: {low} to {high}"),
        })
    }

    /// A value as a file has it: in quotes if it has a unit.
    pub fn written(self, value: u64) -> Node {
        let text = self.format(value);
        let has_unit = text.ends_with(|last: char| !last.is_ascii_digit());
        Node::new(if has_unit { TreeValue::Text(text) } else { TreeValue::Number(text) }, Span::default())
    }

    /// Writes a value in smallest units so that reading it back gives the same.
    pub fn format(self, value: u64) -> String {
        match self {
            Self::Quantity(dimension) => dimension.format(value),
            Self::Whole => value.to_string(),
        }
    }

    /// A value in smallest units as if it had been written at `span`.
    pub fn node(self, value: u64, span: Span) -> Node {
        match self {
            Self::Quantity(_) => Node::new(TreeValue::Text(self.format(value)), span),
            Self::Whole => Node::new(TreeValue::Number(value.to_string()), span),
        }
    }

    /// The largest unit of which `least` is at least 1, or the smallest unit; without a name for plain numbers.
    pub fn unit_for(self, least: f64) -> String {
        let Self::Quantity(dimension) = self else { return String::new() };
        let fits = dimension.units.iter().rev().find(|(_, scale)| least >= *scale as f64);
        fits.or(dimension.units.first()).map_or_else(String::new, |(name, _)| (*name).to_owned())
    }

    /// Smallest units in one of `unit`.
    pub fn scale(self, unit: &str) -> u64 {
        let Self::Quantity(dimension) = self else { return 1 };
        dimension.units.iter().find(|(name, _)| *name == unit).map_or(1, |(_, scale)| *scale)
    }
}

/// Reads a whole number, also as programs with floats write it: `20.0`, `2e9` or `7.999999999999999`.
/// `20.000` is none, because it may mean twenty thousand.
pub fn whole_number(text: &str) -> Option<u64> {
    /// Below this, an `f64` holds every integer.
    const EXACT_MAX: f64 = 9e15;
    /// The relative error of a few operations on floats.
    const ERROR_MAX: f64 = 1e-14;
    text.parse().ok().or_else(|| {
        let float = text.parse::<f64>().ok().filter(|float| (0.0..EXACT_MAX).contains(float))?;
        let may_be_grouped = text.ends_with(".000") && (1.0..1_000.0).contains(&float);
        let is_whole = (float - float.round()).abs() <= float * ERROR_MAX;
        (is_whole && !may_be_grouped).then_some(float.round() as u64)
    })
}

/// A count with its noun, which takes an `s` unless the count is 1: `1 core`, `40,000 nodes`.
pub fn plural(count: impl Into<u64>, noun: &str) -> String {
    let count = count.into();
    format!("{} {noun}{}", thousands(count), if count == 1 { "" } else { "s" })
}

/// Writes 1234567 as 1,234,567.
pub fn thousands(value: u64) -> String {
    let digits = value.to_string();
    let mut out = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}
