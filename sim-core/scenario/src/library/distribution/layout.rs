//! Which column of a distribution's table holds the values, and which their probabilities.

use super::super::columns::{has, terms};
use super::super::sheet::Sheet;
use super::Quantity;
use super::unit::names_a_time;
use crate::library::table::{ParseError, width};
use sim_model::kernel::cold_sort::ColdSort;
use std::collections::BTreeSet;

pub(super) const PERCENTILE: &str = "percentile percentiles pctl";
const QUANTILE: &str = "quantile quantiles";
pub(super) const CDF: &str = "cdf ecdf cumulative cum";
const COMPLEMENTARY: &str = "ccdf survival exceedance";
/// Words for weights that count observations, and for those that add up to 1 or 100.
const COUNT: &str =
    "count counts blocks slots n num number weight weights frequency freq occurrences observations";
pub(super) const SHARE: &str = "share probability prob p percent percentage pct fraction proportion pmf";
/// Words for the slot or block that a row describes, and for its time.
const BLOCK: &str = "slot block height blocknumber blockheight slotnumber";
const TIME: &str = "epoch timestamp ts date datetime day";
/// These give the time of a row only if the values are not times themselves.
const CLOCK: &str = "time t minute hour week month";
/// Last words of headings of identifiers.
const IDENTIFIER: &str = "index idx id row i no nr seq rank hash root unnamed";
const QUALIFIERS: &str = "number num no nr id index idx start beacon execution l1 l2 unix utc";
/// Numbers of slots and blocks of a live chain, and Unix times, are above this.
const SERIAL_MIN: f64 = 100_000.0;

/// The columns that a distribution is read from.
pub(super) struct DistributionColumns {
    pub value: usize,
    pub cumulative: Option<usize>,
    pub weight: Option<usize>,
}

/// What a heading says about its column.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Cumulative,
    Weight,
    /// `n` or `number`: a weight, or the number of the row.
    Number,
    /// The slot, block or time that the row describes.
    Position,
    /// Any other identifier, such as the index that pandas writes.
    Index,
    Other,
}

fn kind(heading: &str, quantity: Quantity) -> Kind {
    let terms = terms(heading);
    let is_in = |lists: &[&str], term: &String| lists.iter().any(|list| has(list, term));
    let any = |lists: &[&str]| terms.iter().any(|term| is_in(lists, term));
    let all = |lists: &[&str]| terms.iter().all(|term| is_in(lists, term));
    let clock = if quantity.is_time() { "" } else { CLOCK };
    match terms.last() {
        None => Kind::Index,
        _ if any(&[PERCENTILE, QUANTILE, CDF, COMPLEMENTARY]) => Kind::Cumulative,
        _ if all(&["n num number"]) => Kind::Number,
        _ if any(&[BLOCK, TIME, clock]) && all(&[BLOCK, TIME, CLOCK, QUALIFIERS]) => Kind::Position,
        Some(last) if has(IDENTIFIER, last) || any(&["unnamed"]) || terms == ["row", "number"] => Kind::Index,
        _ if any(&[COUNT, SHARE]) && all(&[COUNT, SHARE, "of block slot"]) => Kind::Weight,
        _ => Kind::Other,
    }
}

/// Whether a table of times says how likely each one is.
pub(in crate::library) fn has_probabilities(sheet: &Sheet<'_>) -> bool {
    kinds(sheet, Quantity::Time).iter().any(|kind| matches!(kind, Kind::Cumulative | Kind::Weight))
}

/// The kind of each column. A column that the user has named replaces all others of its kind.
fn kinds(sheet: &Sheet<'_>, quantity: Quantity) -> Vec<Kind> {
    let is_given = |keys: &[&str]| keys.iter().any(|key| sheet.chosen.contains_key(*key));
    let of_column = |(column, heading): (usize, &String)| {
        let own =
            if has_percentile_labels(sheet, column) { Kind::Cumulative } else { kind(heading, quantity) };
        match own {
            _ if sheet.named("weight") == Some(column) => Kind::Weight,
            _ if [sheet.named("cdf"), sheet.named("percentile")].contains(&Some(column)) => Kind::Cumulative,
            Kind::Weight | Kind::Number if is_given(&["weight"]) => Kind::Index,
            Kind::Cumulative if is_given(&["cdf", "percentile"]) || sheet.named("weight").is_some() => {
                Kind::Index
            }
            own => own,
        }
    };
    sheet.headings.iter().enumerate().map(of_column).collect()
}

/// The numbers of a column that can be parsed; the final read reports the others.
fn numbers(sheet: &Sheet<'_>, column: usize) -> Vec<f64> {
    let number = |text: &str| text.trim_matches(['%', ' ', 'p', 'P']).replace(',', ".").parse().ok();
    (0..sheet.rows.len()).filter_map(|row| number(&sheet.value(row, column)?.text)).collect()
}

fn has_repeats(sheet: &Sheet<'_>, column: usize) -> bool {
    let mut seen = BTreeSet::new();
    (0..sheet.rows.len()).filter_map(|row| sheet.value(row, column)).any(|cell| !seen.insert(&cell.text))
}

/// Whether numbers go up or down in steps of one.
fn is_consecutive(numbers: &[f64]) -> bool {
    numbers.len() > 2
        && [1.0, -1.0].iter().any(|step| numbers.windows(2).all(|pair| pair[1] - pair[0] == *step))
}

/// Whether numbers look like those of slots or blocks: large, different and within 10 % of each other.
fn is_serial(numbers: &[f64]) -> bool {
    let mut sorted = numbers.to_vec();
    sorted.cold_sort_by(f64::total_cmp);
    matches!(sorted[..], [first, .., last] if first >= SERIAL_MIN && last < first * 1.1)
        && sorted.windows(2).all(|pair| pair[0] < pair[1])
}

/// The first of columns that give the same probabilities, as a count and a rounded share do.
fn agreed(sheet: &Sheet<'_>, columns: &[usize], what: &str) -> Result<Option<usize>, ParseError> {
    let shares = |column: usize| {
        let numbers = numbers(sheet, column);
        let sum: f64 = numbers.iter().sum();
        numbers.into_iter().map(move |number| number / sum)
    };
    // The largest distance between the two CDFs, because no single row of a long table differs by much.
    let differ = |pair: &[usize]| {
        let mut gap = 0.0_f64;
        shares(pair[0]).zip(shares(pair[1])).any(|(a, b)| {
            gap += a - b;
            gap.abs() > 0.03
        })
    };
    if columns.windows(2).any(differ) {
        let rivals = sheet.quoted(columns.iter().copied());
        return Err(sheet.heading_error(format!(
            "the columns {rivals} are ambiguous: each could hold the {what}; rename or remove all but one"
        )));
    }
    Ok(columns.first().copied())
}

/// Whether a column with the heading of a weight numbers the rows instead.
fn numbers_rows(sheet: &Sheet<'_>, column: usize, kind: Kind, value: usize) -> Result<bool, ParseError> {
    let column_numbers = numbers(sheet, column);
    let is_rising = column_numbers.len() > 1 && column_numbers.windows(2).all(|pair| pair[0] < pair[1]);
    // A histogram lists each value once.
    let is_listed_once = !has_repeats(sheet, value);
    let is_doubtful = match kind {
        Kind::Number => {
            is_consecutive(&column_numbers) || is_serial(&column_numbers) || is_rising && column < value
        }
        _ => is_serial(&column_numbers) && is_consecutive(&column_numbers),
    };
    if is_doubtful && is_listed_once {
        let heading = sheet.quoted([column]);
        return Err(sheet.heading_error(format!(
            "the column {heading} is ambiguous: call it `index` if it numbers the rows, or `weight` if it says how often \
             each value occurs"
        )));
    }
    Ok(is_doubtful || kind == Kind::Number && is_rising && !is_listed_once)
}

impl DistributionColumns {
    pub fn find(sheet: &Sheet<'_>, quantity: Quantity) -> Result<Self, ParseError> {
        let headings = &sheet.headings;
        if headings.is_empty() {
            if sheet.rows.iter().any(|row| width(row) > 1) {
                let problem = "the table needs headings, such as `percentile,time_ms` or `blobs,count`";
                return Err(sheet.heading_error(problem));
            }
            return Ok(Self { value: 0, cumulative: None, weight: None });
        }
        let kinds = kinds(sheet, quantity);
        let numeric: Vec<usize> =
            (0..kinds.len()).filter(|at| sheet.has_numbers(*at) || !numbers(sheet, *at).is_empty()).collect();
        let columns_of = |wanted: &[Kind]| -> Vec<usize> {
            numeric.iter().copied().filter(|at| wanted.contains(&kinds[*at])).collect()
        };
        // A table with a row for each slot or block is a list of samples, and its counts are not weights.
        let is_series = (0..kinds.len()).any(|at| kinds[at] == Kind::Position && !has_repeats(sheet, at));
        let value =
            sheet.named("value").map_or_else(|| values(sheet, &columns_of, is_series, quantity), Ok)?;
        let beside =
            |kinds: &[Kind]| columns_of(kinds).into_iter().filter(|at| *at != value).collect::<Vec<_>>();
        let cumulative = agreed(sheet, &beside(&[Kind::Cumulative]), "percentiles")?;
        if cumulative.is_some_and(|at| terms(&headings[at]).iter().any(|term| has(COMPLEMENTARY, term))) {
            let problem = "a complementary CDF cannot be read; give the share up to each value, as `cdf`";
            return Err(sheet.heading_error(problem));
        }
        let is_series = is_series || beside(&[Kind::Other]).iter().any(|at| is_serial(&numbers(sheet, *at)));
        let mut weights = Vec::new();
        for column in beside(&[Kind::Weight, Kind::Number]) {
            let is_explicit = terms(&headings[column]) == ["weight"] || sheet.is_chosen(column);
            if cumulative.is_none()
                && (is_explicit || !is_series && !numbers_rows(sheet, column, kinds[column], value)?)
            {
                weights.push(column);
            }
        }
        let is_blank =
            |at: &usize| matches!(kinds[*at], Kind::Cumulative | Kind::Weight) && !numeric.contains(at);
        if let Some(column) = (0..kinds.len()).find(is_blank)
            && cumulative.is_none()
            && weights.is_empty()
            && !is_series
        {
            let problem =
                format!("the column {} has no numbers; fill it in, or remove it", sheet.quoted([column]));
            return Err(sheet.heading_error(problem));
        }
        Ok(Self { value, cumulative, weight: agreed(sheet, &weights, "weights")? })
    }
}

/// Whether all cells of a column are like `p50`.
pub(super) fn has_percentile_labels(sheet: &Sheet<'_>, column: usize) -> bool {
    let is_label = |text: &str| text.strip_prefix(['p', 'P']).is_some_and(|rest| rest.parse::<f64>().is_ok());
    (0..sheet.rows.len()).all(|row| sheet.value(row, column).is_some_and(|cell| is_label(&cell.text)))
}

/// The only column that can hold the values. `columns_of` gives the numeric columns of some kinds.
fn values(
    sheet: &Sheet<'_>,
    columns_of: &dyn Fn(&[Kind]) -> Vec<usize>,
    is_series: bool,
    quantity: Quantity,
) -> Result<usize, ParseError> {
    let (others, with_counts) =
        (columns_of(&[Kind::Other]), columns_of(&[Kind::Other, Kind::Weight, Kind::Number]));
    // Next to a count, these may be the values of a histogram or the positions in a series.
    let may_be_position = |column: &usize| {
        let is_time = names_a_time(&sheet.headings[*column]);
        if is_time { quantity == Quantity::Demand } else { is_serial(&numbers(sheet, *column)) }
    };
    let has_no_weights =
        is_series || sheet.headings.len() == 1 || !columns_of(&[Kind::Cumulative]).is_empty();
    let is_clear = !has_no_weights && !others.is_empty() && !others.iter().any(may_be_position);
    let candidates = if is_clear { others.clone() } else { with_counts };
    let problem = match candidates[..] {
        [column] if has_no_weights || others == [column] => return Ok(column),
        [] => "no column has values; percentiles and the numbers of rows, slots or blocks are not taken for them"
            .to_owned(),
        [column] => format!(
            "{} could hold the values or their weights; choose the values with `FILE#COLUMN`",
            sheet.quoted([column])
        ),
        _ => format!("{} could hold the values; choose one with `FILE#COLUMN`", sheet.quoted(candidates)),
    };
    Err(sheet.heading_error(problem))
}
