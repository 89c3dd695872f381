//! Measured slots: mainnet's joint distribution, and tables with a row for each slot.
//!
//! Rows without a time are left out unless they are marked as missed, and a warning counts them. A time of 0 is a block at the
//! slot's start, and draws a warning if no column marks missed slots. A time at or after the slot's end gives a missed slot; under
//! `Voting`, the limit is the timeout if that is longer. A repeated slot is refused.

use super::columns::{ColumnRole, has, terms};
use super::distribution::{MAINNET, Quantity, distribution, has_probabilities, percentiles_of, unit};
use super::sheet::Sheet;
use super::table::ParseError;
use super::table::heading::plain;
use super::table::number::excerpt;
use super::table_file::TableKind;
use super::{Library, LoadError, is_file_name};
use sim_model::chain::schedule::ReplayedSlot;
use sim_model::consensus::measured_slots::{DrawnSlots, RouteTimes};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::shared_list::SharedList;
use sim_model::keys::thousands;
use std::collections::BTreeSet;
use std::sync::LazyLock;

const TABLE: TableKind = TableKind::new(Some("time"), "time slot blobs relay missed");
const SLOT: ColumnRole = ColumnRole {
    what: "slot",
    names: &["slot"],
    qualifiers: "number no nr id beacon",
    vetoes: "ms s time start epoch status missed",
};
const BLOBS: ColumnRole = ColumnRole {
    what: "number of blobs",
    names: &["blobs blob"],
    qualifiers: "count n num number of block",
    vetoes: "ms s time kb mb bytes size gas fee hash hashes",
};
const RELAY: ColumnRole = ColumnRole {
    what: "relay",
    names: &["relay relays relayed mevboost boost"],
    qualifiers: "name id is mev via",
    vetoes: "ms s time",
};
const MISSED: ColumnRole = ColumnRole {
    what: "mark of a missed slot",
    names: &["missed skipped", "status"],
    qualifiers: "is slot block",
    vetoes: "validator votes attestations",
};
const YES: &str = "1 true t yes y x wahr vrai verdadero";
const NO: &str = "0 false f no n falsch faux falso";
/// What stands for a local block among the names of relays.
const LOCAL: &str = "local self self-built self_built vanilla false no [] {} <na>";
/// The same, as the beginning of a name without its punctuation.
const LOCAL_STARTS: &str = "local selfbuil nonmev nomev nonboost nonrelay norelay notrelay vanilla";
/// The statuses of a slot without a block and of one with a block, without their punctuation.
const WITHOUT_BLOCK: &str = "missed missedslot missedblock missing skipped skippedslot skip noblock";
const WITH_BLOCK: &str = "proposed produced published included canonical finalized finalised confirmed orphaned reorged ok success";
/// The most relays that the summary lists.
const RELAYS_LISTED: usize = 12;
/// The headings of a distribution's weights, and the labels of rows that sum up the others.
const WEIGHTS: &str = "count counts weight frequency share probability percentile quantile";
const TOTALS: &str = "sum total mean average median";
/// A table whose latest time is shorter probably has the wrong unit, ns.
const LATEST_MIN_NS: u64 = 20_000_000;
/// No time after a slot's start is later, ns, and no block has more blobs.
const TIME_MAX_NS: f64 = 1e15;
const BLOBS_MAX: f64 = 1e6;

/// The built-in distribution.
pub(crate) fn mainnet_slots() -> DrawnSlots {
    static SLOTS: LazyLock<DrawnSlots> = LazyLock::new(read_mainnet_slots);
    SLOTS.clone()
}

fn read_mainnet_slots() -> DrawnSlots {
    let sheet = Sheet::read(include_str!("../../../data/mainnet/slots.csv")).expect("a built-in table");
    let times = |column: &str| percentiles_of(&sheet, column);
    let route = |name: &str, classes: &[u32], others: &str| RouteTimes {
        by_blobs: classes.iter().map(|from| (*from, times(&format!("{name}_{from}_ms")))).collect(),
        first_and_others: [times(&format!("{name}_first_ms")), times(others)],
    };
    DrawnSlots {
        blobs: distribution(&Library::default(), MAINNET, Quantity::Blobs)
            .expect("a built-in table")
            .distribution,
        relayed: route("relay", &[1, 3, 5, 7, 10, 13], "relay_other_ms"),
        local: route("local", &[1], "local_1_ms"),
        per_blob_ns: 14_000_000,
    }
}

/// The rows of a table, with how it was understood.
#[derive(Clone)]
pub(crate) struct ReadSlots {
    pub rows: SharedList<ReplayedSlot>,
    pub warnings: Vec<String>,
}

/// Whether a file has a distribution of times, and not a row for each slot.
pub(crate) fn is_distribution(library: &Library, name: &str) -> bool {
    const EITHER: TableKind = TableKind::new(Some("time"), "time value weight cdf percentile");
    let describes_slots =
        |heading: &String| [&SLOT, &BLOBS, &RELAY, &MISSED].iter().any(|role| role.is_named_by(heading));
    let is_one =
        |sheet: &mut Sheet<'_>| Ok(has_probabilities(sheet) && !sheet.headings.iter().any(describes_slots));
    library.once(name.to_owned(), || EITHER.peek(library, name, is_one)) == Ok(true)
}

/// The slots of a file.
pub(crate) fn slots(library: &Library, name: &str) -> Result<ReadSlots, LoadError> {
    if !is_file_name(name) {
        return Err(LoadError::name("table of slots", name, vec![MAINNET])
            .help("or name a file, such as \"slots.csv\""));
    }
    library.once(name.to_owned(), || TABLE.read(library, name, read))
}

fn read(sheet: &mut Sheet<'_>) -> Result<ReadSlots, ParseError> {
    sheet.check_widths()?;
    if sheet.headings.is_empty() || sheet.rows.is_empty() {
        return Err(sheet
            .error(None, "expected headings, such as `published_ms,blobs,relay`, and a row for each slot"));
    }
    let time = time_column(sheet)?;
    sheet.taken.insert(time, "publication time".to_owned());
    let mut take = |role: &ColumnRole| sheet.take_certain(role);
    let (slot, blobs, relay, missed) = (take(&SLOT)?, take(&BLOBS)?, take(&RELAY)?, take(&MISSED)?);
    if slot.is_none() {
        check_rows_are_slots(sheet)?;
    }
    let are_missed = are_missed(sheet, missed)?;
    let times_ns = times_ns(sheet, time)?;
    let blocks =
        Vec::from_iter((0..sheet.rows.len()).filter(|row| times_ns[*row].is_some() && !are_missed[*row]));
    let relayed = relay.map(|column| relayed(sheet, column, &blocks)).transpose()?;
    let mut rows = Vec::new();
    for (slot, row) in order(sheet, slot)? {
        if are_missed[row] {
            rows.push(ReplayedSlot { slot, published_ns: None, blobs: blobs.map(|_| 0), is_relayed: None });
        } else if times_ns[row].is_some() {
            let blobs = blobs.map(|column| whole(sheet, row, column, BLOBS_MAX)).transpose()?;
            let is_relayed = relayed.as_ref().map(|all| all[row]);
            rows.push(ReplayedSlot {
                slot,
                published_ns: times_ns[row],
                blobs: blobs.map(|count| count as u32),
                is_relayed,
            });
        }
    }
    if rows.iter().all(|row| row.published_ns.is_none()) {
        return Err(sheet.heading_error(format!("no slot has a time in {}", sheet.quoted([time]))));
    }
    if rows.iter().filter_map(|row| row.published_ns).max().is_some_and(|ns| (1..LATEST_MIN_NS).contains(&ns))
    {
        let heading = sheet.quoted([time]);
        sheet.warnings.push(format!("all times in {heading} are below 20 ms; check the unit in the heading"));
    }
    let (all, kept) = (sheet.rows.len() as u64, rows.len() as u64);
    if kept < all {
        sheet.warnings.push(format!(
            "{} of {} rows have no time in {} and are left out; a column `missed` marks slots without a block",
            thousands(all - kept),
            thousands(all),
            sheet.quoted([time])
        ));
    }
    let relayed = rows.iter().filter(|row| row.is_relayed == Some(true)).count() as u64;
    let of_them = relay.map(|_| format!(", {} of them relayed", thousands(relayed))).unwrap_or_default();
    // Under `missed`, an empty cell means a block. Under `status` it says nothing.
    let is_told = |row| {
        missed.is_some_and(|column| sheet.says(column, MISSED.names[0]) || sheet.value(row, column).is_some())
    };
    let at_start = blocks.iter().filter(|row| times_ns[**row] == Some(0) && !is_told(**row)).count();
    if at_start > 0 {
        let heading = sheet.quoted([time]);
        sheet.warnings.push(format!(
            "{heading} is 0 in {at_start} rows, which get a block at the slot's start; a column `missed` marks slots without a block"
        ));
    }
    sheet.remark = format!("; read as {} slots{of_them}{}", thousands(kept), sheet.remark);
    Ok(ReadSlots { rows: rows.into(), warnings: std::mem::take(&mut sheet.warnings) })
}

/// Refuses a histogram, and a table with a row of totals.
fn check_rows_are_slots(sheet: &Sheet<'_>) -> Result<(), ParseError> {
    let is_weight = |column: &usize| has(WEIGHTS, &sheet.headings[*column].to_lowercase());
    if let Some(column) = (0..sheet.headings.len()).find(is_weight) {
        return Err(sheet.heading_error(format!(
            "with {} this is a distribution, and not a row for each slot; keep only that column and the times",
            sheet.quoted([column])
        )));
    }
    match sheet.rows.iter().filter_map(|row| row.first()).find(|cell| has(TOTALS, &cell.text.to_lowercase()))
    {
        Some(cell) => Err(sheet.error(Some(cell), format!("the row `{}` is no slot; remove it", cell.text))),
        None => Ok(()),
    }
}

/// By row: whether its slot has no block, by the `column` of such marks or else by a word such as "missed" in any other.
fn are_missed(sheet: &mut Sheet<'_>, column: Option<usize>) -> Result<Vec<bool>, ParseError> {
    let rows = 0..sheet.rows.len();
    let is_in =
        |list, row, column| sheet.value(row, column).is_some_and(|cell| has(list, &plain(&cell.text)));
    if let Some(column) = column {
        // Under `status`, a 1 or a `true` may as well mean a block.
        let has_truth_values = sheet.says(column, MISSED.names[0]);
        let is_missed = |row| {
            match sheet.value(row, column) {
            _ if is_in(WITHOUT_BLOCK, row, column) => Ok(true),
            _ if is_in(WITH_BLOCK, row, column) => Ok(false),
            Some(cell) if !has_truth_values => Err(sheet.error(
                Some(cell),
                format!(
                    "does a slot with the status `{}` have a block? Write `proposed` or `missed`, or ignore the column with `FILE#missed=`",
                    excerpt(&cell.text)
                ),
            )),
            _ => is_marked(sheet, row, column),
        }
        };
        return rows.map(is_missed).collect();
    }
    let marks =
        |column| (column, rows.clone().map(|row| is_in(WITHOUT_BLOCK, row, column)).collect::<Vec<_>>());
    let columns = (0..sheet.headings.len()).filter(|_| !sheet.chosen.contains_key("missed"));
    let Some((column, marks)) = columns.map(marks).find(|(_, marks)| marks.contains(&true)) else {
        return Ok(vec![false; rows.len()]);
    };
    if !sheet.taken.contains_key(&column) {
        sheet.take_as(column, &MISSED)?;
    }
    Ok(marks)
}

/// The column that is asked for, the only one with a unit of time, or the only one of those that names publication.
fn time_column(sheet: &Sheet<'_>) -> Result<usize, ParseError> {
    let numeric: Vec<usize> = (0..sheet.headings.len()).filter(|column| sheet.has_numbers(*column)).collect();
    if let Some(column) = sheet.named("time") {
        return Ok(column);
    }
    let is_timed = |column: &usize| {
        let first = (0..sheet.rows.len()).find_map(|row| sheet.value(row, *column));
        unit::names_a_time(&sheet.headings[*column])
            || first.is_some_and(|cell| unit::of_cell(cell).1.is_some())
    };
    let timed: Vec<usize> = (0..sheet.headings.len()).filter(is_timed).collect();
    let is_named =
        |column: &usize| terms(&sheet.headings[*column]).iter().any(|term| term.starts_with("publi"));
    let named: Vec<usize> = timed.iter().copied().filter(is_named).collect();
    if let Some(column) = numeric.iter().copied().find(is_named).filter(|_| named.is_empty()) {
        let heading = sheet.quoted([column]);
        return Err(
            sheet.heading_error(format!("{heading} has times and needs their unit, as in `published_ms`"))
        );
    }
    match (&timed[..], &named[..]) {
        ([column], _) | (_, [column]) => Ok(*column),
        ([], _) => Err(sheet
            .heading_error("the heading of the times needs their unit, as in `published_ms` or `time (s)`")),
        ([first, ..], _) => Err(sheet.heading_error(format!(
            "each of {} could be the publication time; name one after the file, as in `FILE#{}`",
            sheet.quoted(timed.iter().copied()),
            excerpt(&sheet.headings[*first])
        ))),
    }
}

/// By row: the time after the slot's start, if it has one.
fn times_ns(sheet: &mut Sheet<'_>, column: usize) -> Result<Vec<Option<u64>>, ParseError> {
    let with_time = (0..sheet.rows.len()).filter_map(|row| Some((row, sheet.value(row, column)?.clone())));
    let (rows, cells): (Vec<usize>, Vec<_>) = with_time.unzip();
    let mut all = vec![None; sheet.rows.len()];
    for ((row, cell), ns) in rows.into_iter().zip(&cells).zip(unit::times_ns(sheet, column, &cells)?) {
        if !(0.0..=TIME_MAX_NS).contains(&ns) {
            let problem = "the time is negative or too large; times count from the start of their slot";
            return Err(sheet.error(Some(cell), problem));
        }
        all[row] = Some(ns.round() as u64);
    }
    Ok(all)
}

fn whole(sheet: &mut Sheet<'_>, row: usize, column: usize, most: f64) -> Result<u64, ParseError> {
    let cell = sheet.cell(row, column)?;
    match sheet.number(&cell)? {
        number if (0.0..=most).contains(&number) && number.fract() == 0.0 => Ok(number as u64),
        _ => Err(sheet
            .error(Some(&cell), format!("{} needs whole numbers from 0 to {most}", sheet.quoted([column])))),
    }
}

/// The rows with their slots: sorted by slot if a column gives it, and otherwise in file order.
fn order(sheet: &mut Sheet<'_>, column: Option<usize>) -> Result<Vec<(Option<u64>, usize)>, ParseError> {
    let Some(column) = column else { return Ok((0..sheet.rows.len()).map(|row| (None, row)).collect()) };
    let slots = (0..sheet.rows.len()).map(|row| Ok((whole(sheet, row, column, 1e15)?, row)));
    let mut slots: Vec<(u64, usize)> = slots.collect::<Result<_, ParseError>>()?;
    slots.cold_sort();
    if let Some(pair) = slots.windows(2).find(|pair| pair[0].0 == pair[1].0) {
        let problem = format!("slot {} has several rows; keep one, with its earliest time", pair[0].0);
        return Err(sheet.error(sheet.rows[pair[1].1].get(column), problem));
    }
    let absent: u64 = slots.windows(2).map(|pair| pair[1].0 - pair[0].0 - 1).sum();
    if absent > 0 {
        sheet.warnings.push(format!(
            "the slots without a row, {} in all, are skipped instead of missed; a column `missed` marks slots without a block",
            thousands(absent)
        ));
    }
    Ok(slots.into_iter().map(|(slot, row)| (Some(slot), row)).collect())
}

fn is_marked(sheet: &Sheet<'_>, row: usize, column: usize) -> Result<bool, ParseError> {
    let Some(cell) = sheet.value(row, column) else { return Ok(false) };
    match cell.text.to_lowercase().trim_end_matches(".0").trim_end_matches(",0") {
        word if has(YES, word) || has(NO, word) => Ok(has(YES, word)),
        _ => Err(sheet.error(Some(cell), format!("`{}` is neither true nor false", excerpt(&cell.text)))),
    }
}

/// By row: whether a relay published the block. The column has truth values, or else names of relays and nothing for a local block.
/// Only the rows with `blocks` decide which.
fn relayed(sheet: &mut Sheet<'_>, column: usize, blocks: &[usize]) -> Result<Vec<bool>, ParseError> {
    let rows = 0..sheet.rows.len();
    let marks =
        rows.clone().map(|row| Ok(blocks.binary_search(&row).is_ok() && is_marked(sheet, row, column)?));
    let marks: Result<Vec<bool>, ParseError> = marks.collect();
    if terms(&sheet.headings[column]).iter().any(|term| has("relayed is mevboost boost", term)) {
        let names = terms(&sheet.headings[column]).iter().any(|term| has("relay relays name id", term));
        if marks.is_ok() || !names {
            return marks;
        }
    }
    // Together with empty cells, 0 and 1 under `relay` number two relays.
    let is_numeric = sheet.has_numbers(column);
    let are_numbered = is_numeric && blocks.iter().any(|row| sheet.value(*row, column).is_none());
    match marks {
        Ok(marks) if !are_numbered => return Ok(marks),
        Ok(marks) if blocks.iter().any(|row| !marks[*row] && sheet.value(*row, column).is_some()) => {
            let heading = sheet.quoted([column]);
            sheet.warnings.push(format!(
                "{heading} has empty cells, so its 0 is read as a relay's number; name the column `relayed` if 0 marks a local block"
            ));
        }
        _ => {}
    }
    let has_names = blocks
        .iter()
        .filter_map(|row| sheet.value(*row, column))
        .any(|cell| cell.text.contains(char::is_alphabetic));
    let is_local = |text: &str| {
        text.split(' ').any(|word| has(LOCAL, word))
            || LOCAL_STARTS.split(' ').any(|start| plain(text).starts_with(start))
            || has_names && text == "0"
    };
    let relay = |row| sheet.value(row, column).filter(|cell| !is_local(&cell.text.to_lowercase()));
    let names: BTreeSet<String> = blocks.iter().filter_map(|row| Some(excerpt(&relay(*row)?.text))).collect();
    let relayed = rows.map(|row| relay(row).is_some()).collect();
    if has_names && !names.is_empty() {
        let more = if names.len() > RELAYS_LISTED { ", ..." } else { "" };
        sheet.remark =
            format!(" by `{}`{more}", Vec::from_iter(names.into_iter().take(RELAYS_LISTED)).join("`, `"));
    }
    Ok(relayed)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The median over a grid of percentiles, with 5 % of the blocks local as in the data, ms.
    fn median_ms(blobs: std::ops::RangeInclusive<u32>, is_first: bool) -> u64 {
        let (slots, grid) = (mainnet_slots(), || (0..200).map(|step| step * 5_000 + 2_500));
        let all = grid().flat_map(|time| grid().map(move |blobs| [time, blobs])).enumerate();
        let drawn = all.map(|(at, ppm)| slots.draw(ppm, at % 19 > 0, is_first));
        let mut times: Vec<u64> =
            drawn.filter(|(_, count)| blobs.contains(count)).map(|(ns, _)| ns).collect();
        times.cold_sort();
        times[times.len() / 2] / 1_000_000
    }

    #[test]
    fn draws_have_the_medians_of_the_measured_slots() {
        // Percentiles are 10 points apart, and the median lies in the flat stretch between two modes.
        const TOLERANCE_MS: u64 = 30;
        for (blobs, is_first, measured_ms) in
            [(1..=1, false, 1_429), (13..=15, false, 1_749), (1..=15, false, 1_530), (1..=15, true, 1_824)]
        {
            let drawn_ms = median_ms(blobs.clone(), is_first);
            assert!(drawn_ms.abs_diff(measured_ms) <= TOLERANCE_MS, "{blobs:?}, {is_first}: {drawn_ms}");
        }
    }
}
