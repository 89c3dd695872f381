//! Reads sizes and times that depend on a block: the expressions of users' metrics, in which a number may have a unit.

use super::metrics::columns::Columns;
use super::metrics::expression::{Problem, Type};
use super::units::{Dimension, Duration, GasAmount, Size};
use crate::consensus::formula::{FACTS, Formula};
use crate::kernel::expression::Expression;

/// What a formula gives.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Measure {
    Size,
    Time,
}

impl Measure {
    pub fn parse(self, text: &str) -> Result<Formula, Problem> {
        let (dimension, unit, limit) = match self {
            Self::Size => (Size::DIMENSION, "byte", (1_000_000_000, "1 GB")),
            Self::Time => (Duration::DIMENSION, "ns", (24 * 3_600_000_000_000, "24 h")),
        };
        let ((plain, has_unit), mut columns) = (in_base_units(text, dimension)?, Columns::of("blocks")?);
        let help = Some(format!("an expression can use numbers with units, and {}", FACTS.join(", ")));
        let expression = Expression::parse(&plain, Type::Number, &mut columns)
            .map_err(|own| Problem { help: help.clone(), ..own })?;
        let refused = |text: String| Problem { text, suggestion: None, help: help.clone() };
        let position = |name: &str| {
            FACTS
                .iter()
                .position(|fact| *fact == name)
                .ok_or_else(|| refused(format!("`{name}` cannot be used here")))
        };
        let positions = columns.used.iter().map(|column| position(column.name)).collect::<Result<_, _>>()?;
        if !has_unit && columns.used.iter().all(|column| column.unit != unit) {
            return Err(refused(format!(
                "this is not {}; give a number its unit, as in \"{}\"",
                dimension.what, dimension.example
            )));
        }
        Ok(Formula { text: text.to_owned(), expression, columns: positions, limit })
    }
}

/// The text with its quantities as numbers of ns, bytes and gas, and whether one of them is of the `wanted` dimension.
fn in_base_units(text: &str, wanted: &Dimension) -> Result<(String, bool), String> {
    let is_of_word = |c: char| c.is_alphanumeric() || c == '_' || c == '.';
    let (mut plain, mut rest, mut has_unit) = (String::new(), text, false);
    while let Some(first) = rest.chars().next() {
        let mut after =
            if is_of_word(first) { rest.trim_start_matches(is_of_word) } else { &rest[first.len_utf8()..] };
        if first.is_ascii_digit() && after.trim_start().starts_with(char::is_alphabetic) {
            after = after.trim_start().trim_start_matches(is_of_word);
        }
        let token = &rest[..rest.len() - after.len()];
        // A negative exponent ends the word after its `e`.
        if first.is_ascii_digit()
            && token.ends_with(char::is_alphabetic)
            && !(token.ends_with('e') && after.starts_with(['-', '+']))
        {
            let own = wanted.parse(token);
            has_unit |= own.is_ok();
            let others = [Duration::DIMENSION, Size::DIMENSION, GasAmount::DIMENSION];
            let value =
                own.or_else(|error| others.iter().find_map(|other| other.parse(token).ok()).ok_or(error));
            plain += &format!("{}.0", value.map_err(|error| error.to_string())?);
        } else {
            plain += token;
        }
        rest = after;
    }
    Ok((plain, has_unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_and_columns_combine() {
        let facts = [0, 2_000_000, 10, 30_000_000, 0, 0, 0, 0, 0, 0];
        let time = |text| Measure::Time.parse(text).map_err(|problem| problem.text)?.value(&facts);
        assert_eq!(time("3.6 s + 1s * size_bytes / 4 MB"), Ok(4_100_000_000));
        assert_eq!(time("min(1 min, 5e-1 * 2 µs * gas_used / 1 Mgas)"), Ok(30_000));
        for (text, cause) in [
            ("3000", "its unit"),
            ("3 sec", "not a unit"),
            ("published_ns", "cannot be used"),
            ("1 s / slot", "by zero"),
        ] {
            assert!(time(text).is_err_and(|problem| problem.contains(cause)), "{text}: {:?}", time(text));
        }
    }

    proptest::proptest! {
        #[test]
        fn no_text_panics(text in "([-+*/(),. e_µ']|[0-9]{1,12}|s|MB|slot|min){0,12}") {
            let value = Measure::Size.parse(&text).ok().and_then(|own| own.value(&[1; FACTS.len()]).ok());
            proptest::prop_assert!(value <= Some(1_000_000_000));
        }
    }
}
