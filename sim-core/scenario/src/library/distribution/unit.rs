//! The unit of a column of times, from its cells or its heading.

use super::super::columns::has;
use super::super::sheet::Sheet;
use crate::library::table::heading::words;
use crate::library::table::number::split_unit;
use crate::library::table::{ParseError, TextCell};

/// A unit of time: its symbol, and its length in ns.
pub(in super::super) type NamedUnit = (&'static str, f64);

const MICROSECONDS: NamedUnit = ("µs", 1e3);
const MILLISECONDS: NamedUnit = ("ms", 1e6);
/// `us` is missing here because it also names a country.
const UNITS: [(&str, NamedUnit); 4] = [
    ("ns nanos nanoseconds", ("ns", 1.0)),
    ("\u{b5}s \u{3bc}s usec micros microseconds", MICROSECONDS),
    ("ms msec millis milliseconds", MILLISECONDS),
    ("s sec secs seconds", ("s", 1e9)),
];
/// From here on, a time within a slot is too large to be in ms or s.
const MICROSECONDS_MIN: f64 = 100_000.0;

/// The units in a heading, each with whether it is the last word.
pub(in super::super) fn units(heading: &str) -> Vec<(NamedUnit, bool)> {
    // Xatu's times within a slot have no unit in their names.
    if heading.ends_with("_slot_start_diff") {
        return vec![(MILLISECONDS, true)];
    }
    let words = words(&heading.replace("'s", "").replace("\u{2019}s", ""));
    let unit = |(at, word): (usize, &String)| {
        let (_, unit) = UNITS.into_iter().find(|(names, _)| has(names, word))?;
        Some((unit, at + 1 == words.len(), at > 0 && words[at - 1].parse::<u64>().is_ok()))
    };
    let mentions: Vec<_> = words.iter().enumerate().filter_map(unit).collect();
    // In `time_ms (12 s slots)`, the second unit belongs to its number.
    let has_own = mentions.iter().any(|(.., follows_number)| !follows_number);
    mentions
        .into_iter()
        .filter(|mention| !(has_own && mention.2))
        .map(|(unit, is_last, _)| (unit, is_last))
        .collect()
}

/// Whether a heading has a unit of time, other than that of a rate.
pub(in super::super) fn names_a_time(heading: &str) -> bool {
    let words = words(heading);
    let is_rate = heading.contains('/') || words.iter().any(|word| word == "per");
    !is_rate && (!units(heading).is_empty() || words.ends_with(&["time".to_owned(), "us".to_owned()]))
}

/// A cell without the unit of time behind its number, and the length of that unit in ns.
pub(in super::super) fn of_cell<'c>(cell: &'c TextCell<'_>) -> (TextCell<'c>, Option<f64>) {
    let (number, word) = split_unit(&cell.text);
    let unit = match word {
        "" => None,
        "us" => Some(MICROSECONDS),
        _ => UNITS.into_iter().find(|(names, _)| has(names, word)).map(|(_, unit)| unit),
    };
    let text = if unit.is_some() { number } else { &cell.text };
    (TextCell { text: text.into(), at: cell.at }, unit.map(|(_, ns)| ns))
}

/// Takes a column for the publication time, and reads some of its cells, ns. A cell's own unit overrides that of the heading.
pub(in super::super) fn times_ns(
    sheet: &mut Sheet<'_>,
    column: usize,
    cells: &[TextCell<'_>],
) -> Result<Vec<f64>, ParseError> {
    let times = cells.iter().map(of_cell).map(|(number, unit_ns)| Ok((sheet.number(&number)?, unit_ns)));
    let times: Vec<(f64, Option<f64>)> = times.collect::<Result<_, ParseError>>()?;
    let bare = times.iter().filter(|(_, unit_ns)| unit_ns.is_none()).map(|(number, _)| *number);
    let (symbol, heading_ns) = match bare.reduce(f64::max) {
        Some(largest) => of_column(sheet, column, largest)?,
        None => ("the unit of each cell", 1.0),
    };
    sheet.taken.insert(column, format!("publication time in {symbol}"));
    Ok(times.into_iter().map(|(number, unit_ns)| number * unit_ns.unwrap_or(heading_ns)).collect())
}

/// The unit at the end of a column's heading, or else the only one in it. `largest` is the column's largest number.
fn of_column(sheet: &Sheet<'_>, column: usize, largest: f64) -> Result<NamedUnit, ParseError> {
    let heading = sheet.headings.get(column).map_or("", String::as_str);
    let (named_units, heading_words) = (units(heading), words(heading));
    let problem = match named_units.last() {
        Some((unit, is_last)) if *is_last || named_units.iter().all(|(other, _)| other == unit) => {
            return Ok(*unit);
        }
        Some(_) => format!("`{heading}` has several units; put that of the times at its end"),
        None if heading_words.iter().any(|word| word == "us") => {
            // As `time_eu` is to `time_us`.
            let is_sibling = |other: &String| {
                let words = words(other);
                words != heading_words
                    && words.split_last().map(|(_, stem)| stem)
                        == heading_words.split_last().map(|(_, stem)| stem)
                    && units(other).is_empty()
            };
            let siblings = sheet.headings.iter().enumerate().filter(|(at, _)| !sheet.taken.contains_key(at));
            let has_sibling = siblings.map(|(_, other)| other).any(is_sibling);
            if largest >= MICROSECONDS_MIN
                || heading_words.last().is_some_and(|last| last == "us") && !has_sibling
            {
                return Ok(MICROSECONDS);
            }
            format!(
                "`us` in `{heading}` may be a region or the unit; end the heading with the unit, such as `_ms` or \
                 `_microseconds`"
            )
        }
        None => "the heading of the times needs their unit, as in `time_ms` or `time (s)`".to_owned(),
    };
    Err(sheet.heading_error(problem))
}
