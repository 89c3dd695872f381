//! Distributions from tables: percentiles, a CDF, a histogram, or a column of samples.

mod layout;
pub(super) mod unit;

use super::sheet::Sheet;
use super::table::ParseError;
use super::table_file::TableKind;
use super::{Library, LoadError, duration, is_file_name};
pub(super) use layout::has_probabilities;
use layout::{CDF, DistributionColumns, PERCENTILE, SHARE, has_percentile_labels};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::random::Empirical;
use sim_model::keys::units::Real;

/// The name of the built-in distributions.
pub(crate) const MAINNET: &str = "mainnet";
const TABLE: TableKind = TableKind::new(Some("value"), "value weight cdf percentile");
/// Words in the heading of a demand that is counted.
const COUNTED: &str = "tx txs txn txns transaction transactions blobs count n num number";
/// A larger table is thinned to this many steps of equal probability.
const POINTS_MAX: u64 = 2_000;
const MILLION: u64 = 1_000_000;
/// Above every time in ns and every count in millionths that makes sense.
const VALUE_MAX: f64 = 1e18;

/// The quantity that a distribution describes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Quantity {
    /// Publication times, ns.
    Time,
    /// Blobs per block, in millionths.
    Blobs,
    /// The demand of a slot, in millionths of any unit.
    Demand,
}

impl Quantity {
    fn is_time(self) -> bool {
        self == Self::Time
    }

    /// The built-in table. Mainnet's times are part of its slots.
    fn of_mainnet(self) -> Option<&'static str> {
        match self {
            Self::Time => None,
            Self::Blobs => Some(include_str!("../../../data/mainnet/blobs.csv")),
            Self::Demand => Some(include_str!("../../../data/mainnet/demand.csv")),
        }
    }
}

/// A distribution, with how its table was understood.
#[derive(Clone)]
pub(crate) struct ReadDistribution {
    pub distribution: Empirical,
    /// What was assumed.
    pub warnings: Vec<String>,
}

/// The distribution of a name: "mainnet", a file, or `FILE#COLUMN`.
pub(crate) fn distribution(
    library: &Library,
    name: &str,
    quantity: Quantity,
) -> Result<ReadDistribution, LoadError> {
    if let Some(text) = quantity.of_mainnet().filter(|_| name == MAINNET) {
        let read = Sheet::read(text).and_then(|mut sheet| of_sheet(name, &mut sheet, quantity));
        read.map_err(|error| LoadError::in_file(name, &error))
    } else if is_file_name(name) {
        let read = || TABLE.read(library, name, |sheet| of_sheet(name, sheet, quantity));
        library.once((name.to_owned(), quantity), read)
    } else {
        Err(LoadError::name("distribution", name, vec![MAINNET])
            .help("or name a file, such as \"times.csv\""))
    }
}

/// A column of times in a built-in table of percentiles.
pub(super) fn percentiles_of(sheet: &Sheet<'_>, column: &str) -> Empirical {
    let mut sheet = sheet.clone();
    let read = sheet.choose("value", column).and_then(|()| of_sheet(MAINNET, &mut sheet, Quantity::Time));
    read.expect("a built-in table").distribution
}

fn of_sheet(name: &str, sheet: &mut Sheet<'_>, quantity: Quantity) -> Result<ReadDistribution, ParseError> {
    sheet.check_widths()?;
    if sheet.rows.is_empty() {
        return Err(sheet.error(None, "the table has no values"));
    }
    let DistributionColumns { value, cumulative, weight } = DistributionColumns::find(sheet, quantity)?;
    sheet.taken.extend(cumulative.map(|column| (column, "cumulative probability".to_owned())));
    sheet.taken.extend(weight.map(|column| (column, "weight".to_owned())));
    let values = values(sheet, value, quantity)?;
    let (form, points) = match (cumulative, weight) {
        (Some(column), _) => {
            let points = percentiles(sheet, column, &values)?;
            let is_count = (quantity == Quantity::Blobs
                || quantity == Quantity::Demand && sheet.says(value, COUNTED))
                && values.iter().all(|value| value % MILLION == 0);
            match sheet.says(column, CDF) {
                true if is_count => ("a CDF in steps", steps(jumps(&points))),
                true => ("a CDF, interpolated", points),
                false => ("percentiles, interpolated", points),
            }
        }
        (None, Some(column)) => ("a histogram", steps(histogram(sheet, column, &values)?)),
        (None, None) => {
            if sheet.ignored().next().is_some() {
                let (taken, ignored) = (sheet.quoted([value]), sheet.quoted(sheet.ignored()));
                sheet.warnings.push(format!("each row is read as one sample of {taken}; ignored: {ignored}"));
            }
            ("samples", steps(values.iter().map(|value| (*value, 1)).collect()))
        }
    };
    let mut distribution = Empirical::new(name, points);
    if distribution.points.len() as u64 > POINTS_MAX {
        let thinned = (0..=POINTS_MAX).map(|step| step * MILLION / POINTS_MAX);
        distribution.points = thinned.map(|ppm| (ppm, distribution.quantile(ppm))).collect();
    }
    let shown = |value: u64| if quantity.is_time() { duration(value) } else { Real(value).to_string() };
    let (median, mean) = (shown(median(&distribution)), shown(three_digits(distribution.mean())));
    sheet.remark = format!("; read as {form}; median {median}, mean {mean}");
    Ok(ReadDistribution { distribution, warnings: std::mem::take(&mut sheet.warnings) })
}

/// The nearest rank, like the percentiles of results: the lower value where a step is at one half.
fn median(distribution: &Empirical) -> u64 {
    let at_half = distribution.points.iter().find(|(ppm, _)| *ppm == MILLION / 2);
    at_half.map_or_else(|| distribution.quantile(MILLION / 2), |(_, value)| *value)
}

fn three_digits(value: f64) -> u64 {
    let scale = 10u64.pow((value as u64).max(100).ilog10() - 2);
    (value / scale as f64).round() as u64 * scale
}

/// The values of a column in the unit of their quantity.
fn values(sheet: &mut Sheet<'_>, column: usize, quantity: Quantity) -> Result<Vec<u64>, ParseError> {
    let cells: Vec<_> = (0..sheet.rows.len()).map(|row| sheet.cell(row, column)).collect::<Result<_, _>>()?;
    let is_time = sheet.headings.get(column).is_some_and(|heading| unit::names_a_time(heading));
    let mut millionths = |what: &str| -> Result<Vec<f64>, ParseError> {
        sheet.taken.insert(column, what.to_owned());
        cells.iter().map(|cell| Ok(sheet.number(cell)? * MILLION as f64)).collect()
    };
    let numbers = match quantity {
        Quantity::Blobs if is_time => {
            return Err(sheet.heading_error("the values are times, not numbers of blobs"));
        }
        Quantity::Blobs => millionths("blobs per block")?,
        Quantity::Demand => millionths("relative demand in any unit")?,
        Quantity::Time => unit::times_ns(sheet, column, &cells)?,
    };
    let scaled = |(number, cell): (&f64, _)| match *number {
        value if (0.0..=VALUE_MAX).contains(&value) => Ok(value.round() as u64),
        _ => Err(sheet.error(Some(cell), "the value is negative or too large")),
    };
    numbers.iter().zip(&cells).map(scaled).collect()
}

/// The cumulative probability of each value in parts per million, in ascending order.
fn percentiles(sheet: &mut Sheet<'_>, column: usize, values: &[u64]) -> Result<Vec<(u64, u64)>, ParseError> {
    let mut rows = Vec::new();
    let mut is_percent = sheet.says(column, PERCENTILE) || has_percentile_labels(sheet, column);
    let is_count = sheet.says(column, CDF)
        && sheet.says(column, "count counts blocks slots n")
        && !sheet.says(column, SHARE);
    for (row, value) in values.iter().enumerate() {
        let cell = sheet.cell(row, column)?;
        let mut bare = cell.clone();
        bare.text = cell.text.trim_start_matches(['p', 'P']).to_owned().into();
        let number = if is_count { sheet.number(&bare)? } else { sheet.small_number(&bare)? };
        // Sums of floating-point shares end slightly above the whole.
        let number = if number > 1.0 && number < 1.0 + 1e-6 { 1.0 } else { number };
        if number < 0.0 || number > 100.0 + 1e-4 && !is_count {
            return Err(sheet.error(Some(&cell), "a percentile is between 0 and 100"));
        }
        is_percent |= number > 1.0 || cell.text.contains('%');
        rows.push((number, *value, cell));
    }
    rows.cold_sort_by(|a, b| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1)));
    if let Some(pair) = rows.windows(2).find(|pair| pair[1].1 < pair[0].1) {
        return Err(
            sheet.error(Some(&pair[1].2), "this percentile has a smaller value than the one below it")
        );
    }
    let last = rows.last().map_or(0.0, |(number, ..)| *number);
    if is_percent && rows.len() > 1 && last <= 1.0 {
        return Err(
            sheet.heading_error("all percentiles are at most 1; for fractions, call the column `quantile`")
        );
    }
    let is_bare =
        sheet.says(column, CDF) && !is_count && !sheet.says(column, SHARE) && !sheet.says(column, PERCENTILE);
    if is_bare && last > 1.0 && last < 99.0 && !rows.iter().any(|(.., cell)| cell.text.contains('%')) {
        let heading = sheet.quoted([column]);
        return Err(sheet.heading_error(format!(
            "the column {heading} ends at {last}; call it `cumulative_count` or `cumulative_percent`"
        )));
    }
    let whole = match is_percent {
        true if is_count => last,
        true => 100.0,
        false => 1.0,
    };
    if sheet.says(column, CDF) && last < 0.99 * whole {
        let (heading, percent) = (sheet.quoted([column]), 100.0 * last / whole);
        sheet
            .warnings
            .push(format!("{heading} ends at {percent:.1} %, so the rest is given the largest value"));
    }
    let ppm = |number: f64| ((number / whole * MILLION as f64).round() as u64).min(MILLION);
    Ok(rows.into_iter().map(|(number, value, _)| (ppm(number), value)).collect())
}

/// Each value of a CDF with its probability. The last value also gets what the CDF leaves to 1.
fn jumps(points: &[(u64, u64)]) -> Vec<(u64, u64)> {
    let mut before = 0;
    let whole = points.last().map(|(_, value)| (MILLION, *value));
    let jump = |(ppm, value): (u64, u64)| (value, ppm - std::mem::replace(&mut before, ppm));
    points.iter().copied().chain(whole).map(jump).collect()
}

/// Each value with its weight.
fn histogram(sheet: &mut Sheet<'_>, column: usize, values: &[u64]) -> Result<Vec<(u64, u64)>, ParseError> {
    let mut rows: Vec<(u64, u64)> = values.iter().copied().zip(sheet.shares(column)?).collect();
    if rows.iter().all(|(_, weight)| *weight == 0) {
        return Err(sheet.heading_error("all weights are zero"));
    }
    if sheet.says(column, SHARE) {
        let cells: Vec<_> = (0..values.len()).map(|row| sheet.cell(row, column)).collect::<Result<_, _>>()?;
        let shares: Vec<f64> = cells.iter().map(|cell| sheet.number(cell)).collect::<Result<_, _>>()?;
        let (sum, largest) = (shares.iter().sum::<f64>(), shares.iter().copied().fold(0.0, f64::max));
        let whole = if largest > 1.0 { 100.0 } else { 1.0 };
        rows.cold_sort();
        let is_rising = rows.is_sorted_by_key(|row| row.1) && rows[0].1 < rows[rows.len() - 1].1;
        if is_rising && largest <= whole && sum > 1.05 * whole {
            let heading = sheet.quoted([column]);
            return Err(sheet.heading_error(format!(
                "the column {heading} is ambiguous: it rises with the values and adds up to {sum:.3}; call it `cdf` if it is cumulative, or else `weight`"
            )));
        }
        if [1.0, 100.0].iter().all(|whole| (sum / whole - 1.0).abs() > 0.01) {
            sheet.warnings.push(format!(
                "the shares add up to {sum:.3}, not to 1 or 100; they are taken as relative weights"
            ));
        }
    }
    Ok(rows)
}

/// The quantile function of values with weights, of which at least one is positive.
fn steps(mut rows: Vec<(u64, u64)>) -> Vec<(u64, u64)> {
    rows.retain(|(_, weight)| *weight > 0);
    rows.cold_sort();
    let sum = |rows: &[(u64, u64)]| rows.iter().map(|(_, weight)| u128::from(*weight)).sum::<u128>();
    let (total, mut points, mut before) = (sum(&rows), Vec::new(), 0);
    for same in rows.chunk_by(|a, b| a.0 == b.0) {
        let after = before + sum(same);
        points.extend([before, after].map(|sum| ((sum * u128::from(MILLION) / total) as u64, same[0].0)));
        before = after;
    }
    points
}
