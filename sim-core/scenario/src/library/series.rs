//! A time series of demand: a table with a column of times and one of rates.
//!
//! `05:30` is hours and minutes, and `05:30.0` is minutes and seconds. Except with times of day, the rows may also be in descending
//! order. The file is refused if several columns fit equally well, or if the rate looks like a cumulative counter. Counts are not
//! divided by the time between rows, so they draw a warning if that time varies.

use super::columns::{has, terms};
use super::sheet::Sheet;
use super::table::number::{excerpt, split_unit, thousands_mark, without_thousands};
use super::table::{ParseError, TextCell};
use super::table_file::TableKind;
use super::{Library, LoadError};

const TABLE: TableKind = TableKind::new(Some("rate"), "rate time");
/// Words of a heading that make its column the time, with their units, s.
const UNITS: [(&str, f64); 5] = [
    ("ms millis milliseconds", 1e-3),
    ("s sec secs second seconds", 1.0),
    ("min mins minute minutes", 60.0),
    ("h hour hours", 3_600.0),
    ("day days", 86_400.0),
];
const TIME: &str = "time timestamp datetime date at t elapsed stamp";
/// Words that name the rate, in groups. A later group counts only if no heading has a word of an earlier one.
const RATES: [&str; 5] = [
    FACTOR,
    "tps rps rate demand load",
    "tx txs txn txns transaction transactions request requests",
    "gas mgas",
    "per count value",
];
const FACTOR: &str = "factor multiplier";
/// Words that make a column something other than demand, as in `base_fee_per_gas`.
const VETOES: &str =
    "fee fees price limit target height index hash cumulative failure failures error errors wei gwei";
/// Words of a column that is the demand only if there is no other, as in `Total Request Count`.
const LAST_RESORT: &str = "total blob user users";
/// Those that also count inside a word, as in `basefee`.
const JOINED_VETOES: &str = "fee price limit height blocknum";
/// Words that change nothing about a rate.
const FILLERS: &str = "of n num number used daily avg average mean";
const POSITION: &str = "block slot number num no nr id";

/// A time series, with how its table was understood.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TimeSeries {
    /// The times since the earliest row, ns, each with its factor on the users' rate.
    pub rows: Vec<(u64, f64)>,
    /// The columns that were read, and those that were not.
    pub summary: String,
    /// Whether another column could have been meant.
    pub had_choice: bool,
    /// Whether the rows seem to be counts over times of different length.
    pub has_uneven_counts: bool,
}

/// The series of a file, or of `FILE#COLUMN`.
pub(crate) fn read(library: &Library, name: &str) -> Result<TimeSeries, LoadError> {
    library.once(name.to_owned(), || TABLE.read(library, name, of_sheet))
}

fn of_sheet(sheet: &mut Sheet<'_>) -> Result<TimeSeries, ParseError> {
    let named = sheet.named("rate");
    sheet.check_widths()?;
    let columns = (0..sheet.headings.len())
        .filter(|at| !terms(&sheet.headings[*at]).is_empty() && sheet.has_numbers(*at));
    let is_time = |at: &usize| {
        (sheet.says(*at, TIME) || UNITS.iter().any(|(list, _)| sheet.says(*at, list)))
            && !RATES.iter().chain([&VETOES]).any(|list| sheet.says(*at, list))
    };
    let (mut times, mut others): (Vec<usize>, Vec<usize>) = columns.partition(is_time);
    if let Some(time) = sheet.named("time") {
        times = vec![time];
        others.retain(|at| *at != time);
    }
    if sheet.rows.is_empty() {
        return Err(sheet.heading_error("the table has no rows"));
    }
    if times.is_empty() || others.is_empty() && named.is_none() {
        return Err(sheet.heading_error(
            "expected one column of times and one of rates, with headings such as `time_s, tx_per_second`",
        ));
    }
    let rate = named.map_or_else(|| rate_column(sheet, &others), Ok)?;
    times.retain(|at| *at != rate);
    let (time, seconds) = time_column(sheet, &times)?;
    let mut rows: Vec<(f64, f64)> = seconds.into_iter().zip(rates(sheet, rate)?).collect();
    if rows[0].0 > rows[rows.len() - 1].0 {
        rows.reverse();
    }
    let rises = rows.len() > 2 && rows.is_sorted_by(|a, b| a.1 < b.1);
    if named.is_none() && rises && sheet.says(rate, "total") {
        let name = excerpt(&sheet.headings[rate]);
        return Err(sheet.heading_error(format!(
            "is `{name}` a cumulative counter? It rises in every row. Export its differences, or confirm that it is a rate with `FILE#{name}`"
        )));
    }
    let gaps = || rows.windows(2).map(|pair| pair[1].0 - pair[0].0);
    let is_uneven = gaps().fold(0.0, f64::max) > 1.5 * gaps().fold(f64::MAX, f64::min);
    let is_rate = [FACTOR, RATES[1], "per"]
        .iter()
        .chain(UNITS.iter().map(|(list, _)| list))
        .any(|list| terms(&sheet.headings[rate]).iter().any(|word| has(list, word)));
    let first = rows.iter().map(|(_, value)| *value).find(|value| *value > 0.0);
    let whole = if sheet.says(rate, FACTOR) { Some(1.0) } else { first };
    let whole = whole.ok_or_else(|| sheet.heading_error("no rate is above 0"))?;
    sheet.taken.extend([(time, "time".to_owned()), (rate, "rate".to_owned())]);
    // Unix times have no more precision than microseconds.
    let since_ns = |s: f64| (((s - rows[0].0) * 1e6).round() as u64).saturating_mul(1_000);
    Ok(TimeSeries {
        rows: rows.iter().map(|(s, value)| (since_ns(*s), value / whole)).collect(),
        summary: sheet.summary(),
        has_uneven_counts: is_uneven && !is_rate,
        had_choice: named.is_none() && others.len() > 1,
    })
}

/// The column among `columns` that holds the rate.
fn rate_column(sheet: &Sheet<'_>, columns: &[usize]) -> Result<usize, ParseError> {
    let is_position = |at: usize| terms(&sheet.headings[at]).iter().all(|word| has(POSITION, word));
    let is_vetoed = |at: usize| {
        let heading = sheet.headings[at].to_lowercase();
        sheet.says(at, VETOES) || JOINED_VETOES.split(' ').any(|word| heading.contains(word))
    };
    let possible: Vec<usize> =
        columns.iter().copied().filter(|at| !is_vetoed(*at) && !is_position(*at)).collect();
    // An unknown word may change the meaning, as in `success_rate`.
    let is_known = |word: &String| {
        RATES
            .iter()
            .chain(UNITS.iter().map(|(list, _)| list))
            .chain([&LAST_RESORT, &FILLERS])
            .any(|list| has(list, word))
    };
    let plain: Vec<usize> =
        possible.iter().copied().filter(|at| terms(&sheet.headings[*at]).iter().all(is_known)).collect();
    let named = [false, true]
        .into_iter()
        .flat_map(|is_last_resort| RATES.map(|list| (list, is_last_resort)))
        .map(|(list, is_last_resort)| {
            let fits = |at: &usize| sheet.says(*at, list) && sheet.says(*at, LAST_RESORT) == is_last_resort;
            plain.iter().copied().filter(fits).collect::<Vec<_>>()
        });
    let candidates =
        named.into_iter().find(|matching| !matching.is_empty()).unwrap_or_else(|| possible.clone());
    if let [column] = candidates[..] {
        return Ok(column);
    }
    let rivals = if candidates.is_empty() { columns } else { &candidates };
    Err(sheet.heading_error(format!(
        "which column holds the rate? Name one of {}, as in `FILE#{}`",
        sheet.quoted(rivals.iter().copied()),
        excerpt(&sheet.headings[rivals[0]])
    )))
}

/// The column among `columns` that holds times in rising or falling order, and these times, s. Several must agree.
fn time_column(sheet: &mut Sheet<'_>, columns: &[usize]) -> Result<(usize, Vec<f64>), ParseError> {
    let (mut chosen, mut error): (Option<(usize, Vec<f64>)>, _) = (None, None);
    for &column in columns {
        match (times(sheet, column), &chosen) {
            (Err(failure), _) => error = error.or(Some(failure)),
            (Ok(times_s), None) => chosen = Some((column, times_s)),
            (Ok(times_s), Some((first, known))) => {
                if times_s.iter().zip(known).any(|(a, b)| ((a - times_s[0]) - (b - known[0])).abs() >= 1.0) {
                    let rivals = sheet.quoted([*first, column]);
                    return Err(sheet.heading_error(format!(
                        "which column holds the time? {rivals} disagree; remove one"
                    )));
                }
            }
        }
    }
    chosen.ok_or_else(|| error.unwrap_or_else(|| sheet.heading_error("no other column holds times")))
}

fn times(sheet: &mut Sheet<'_>, column: usize) -> Result<Vec<f64>, ParseError> {
    if sheet.says(column, "mm") && !sheet.says(column, "h hh yyyy") {
        return Err(sheet.heading_error(
            "`05:30` is read as hours and minutes; write `00:05:30` or seconds, under another heading",
        ));
    }
    let unit_s = UNITS.iter().find(|(list, _)| sheet.says(column, list)).map(|(_, seconds)| *seconds);
    let order = date_order(sheet, column);
    let mut all: Vec<f64> = Vec::new();
    for row in 0..sheet.rows.len() {
        let cell = sheet.cell(row, column)?;
        let time_s = seconds(sheet, &cell, unit_s, order)?;
        // Decreasing times of day have passed midnight.
        let has_date = !cell.text.contains(':')
            || cell.text.split(':').next().is_some_and(|start| start.contains(['-', '/', '.']));
        let falls = has_date && all.first().is_some_and(|first| all.get(1).unwrap_or(&time_s) < first);
        if all.last().is_some_and(|before| if falls { time_s >= *before } else { time_s <= *before }) {
            let order = if falls { "earlier" } else { "later" };
            return Err(sheet.error(Some(&cell), format!("this time is not {order} than the one above it")));
        }
        all.push(time_s);
    }
    Ok(all)
}

fn rates(sheet: &mut Sheet<'_>, column: usize) -> Result<Vec<f64>, ParseError> {
    let cells: Vec<TextCell<'_>> =
        (0..sheet.rows.len()).map(|row| sheet.cell(row, column)).collect::<Result<_, _>>()?;
    let grouping = cells.iter().find_map(|cell| thousands_mark(&cell.text));
    let mut all = Vec::new();
    for cell in cells {
        let value = match grouping {
            Some(mark) => without_thousands(&cell.text, mark).ok_or_else(|| {
                sheet.error(
                    Some(&cell),
                    format!("other cells separate thousands with `{mark}`, and this one does not fit"),
                )
            })?,
            None => sheet.number(&cell)?,
        };
        if value < 0.0 {
            return Err(sheet.error(Some(&cell), "no rate may be negative"));
        }
        all.push(if cell.text.ends_with('%') { value / 100.0 } else { value });
    }
    Ok(all)
}

/// The positions of the year, the month and the day in a date.
type DateOrder = [usize; 3];

/// The order in a column's dates. If the year is last, a number above 12 has to show which is the day.
fn date_order(sheet: &Sheet<'_>, column: usize) -> DateOrder {
    let order = |row| match date_parts(sheet.value(row, column)?.text.split([' ', 'T']).next()?)?[..] {
        [13.0..=31.0, _, _] => Some([2, 1, 0]),
        [..=12.0, 13.0..=31.0, _] => Some([2, 0, 1]),
        _ => None,
    };
    (0..sheet.rows.len()).find_map(order).unwrap_or([0, 1, 2])
}

fn date_parts(date: &str) -> Option<Vec<f64>> {
    date.trim_end_matches(',').split(['-', '/', '.']).map(|part| part.parse().ok()).collect()
}

/// A number in its own unit or that of its heading, a time of day, or a date with an optional time.
fn seconds(
    sheet: &mut Sheet<'_>,
    cell: &TextCell<'_>,
    unit_s: Option<f64>,
    order: DateOrder,
) -> Result<f64, ParseError> {
    let (text, offset_s) =
        without_offset(cell.text.trim().trim_end_matches("UTC").trim_end_matches(['Z', ' ']));
    if text.contains([':', '/']) || text.matches(['-', '.']).count() >= 2 {
        let problem = format!(
            "`{}` is no time like 13:05:30 or 2026-01-31 13:05:30; a month is a number, and a year at the end needs four digits, and a day above 12 in some row, which shows the order",
            excerpt(text)
        );
        return moment_s(text, order)
            .map(|local_s| local_s - offset_s)
            .ok_or_else(|| sheet.error(Some(cell), problem));
    }
    let (bare, word) = split_unit(&cell.text);
    if let Some((_, own_unit_s)) = UNITS.iter().find(|(list, _)| has(list, word)) {
        return Ok(sheet.number(&TextCell { text: bare.into(), at: cell.at })? * own_unit_s);
    }
    let number = sheet.number(cell)?;
    let of_unix_time =
        [1.0, 1e-3, 1e-6, 1e-9].into_iter().find(|unit_s| (1e9..1e10).contains(&(number * unit_s)));
    let no_unit = || {
        sheet
            .heading_error("the times have no unit; add one to their heading, as in `time_s` or `time (min)`")
    };
    unit_s.or(of_unix_time).map(|unit_s| number * unit_s).ok_or_else(no_unit)
}

/// A time without a suffix such as `+01:00`, `+0100` or `+01`, and that offset, s.
fn without_offset(text: &str) -> (&str, f64) {
    let split = text.rfind(['+', '-']).filter(|at| text[..*at].contains(':')).and_then(|at| {
        let offset = &text[at + 1..];
        let (hours, minutes) = offset
            .split_once(':')
            .or(offset.split_at_checked(2).filter(|_| offset.len() == 4))
            .unwrap_or((offset, "0"));
        let offset_s =
            3_600.0 * f64::from(hours.parse::<u8>().ok()?) + 60.0 * f64::from(minutes.parse::<u8>().ok()?);
        Some((text[..at].trim_end(), if text[at..].starts_with('-') { -offset_s } else { offset_s }))
    });
    split.unwrap_or((text, 0.0))
}

fn moment_s(text: &str, order: DateOrder) -> Option<f64> {
    let text = text.to_ascii_uppercase();
    let half_day = [("AM", 0.0), ("PM", 12.0)].into_iter().find(|(suffix, _)| text.ends_with(suffix));
    let text = text.trim_end_matches(half_day.map_or("", |(suffix, _)| suffix)).trim_end();
    let (date, clock) = match text.split_once([' ', 'T']) {
        Some(both) => both,
        None if text.contains(':') => ("2000-03-01", text),
        None => (text, "0:0"),
    };
    let date = <[f64; 3]>::try_from(date_parts(date)?).ok()?;
    // Only seconds have a fraction, and spreadsheets save such times as `05:30.0`, without their hours.
    let hours = (clock.matches(':').count() == 1 && clock.contains('.')).then_some("0");
    let clock: Vec<f64> =
        hours.into_iter().chain(clock.split(':')).map(|part| part.parse().ok()).collect::<Option<_>>()?;
    let ([year @ 1970.0..=9999.0, month @ 1.0..=12.0, day @ 1.0..=31.0], &[hours, minutes, ref rest @ ..]) =
        (order.map(|at| date[at]), &clock[..])
    else {
        return None;
    };
    let hours = half_day.map_or(hours, |(_, start)| start + hours % 12.0);
    // Years begin in March here, so that a leap day is their last.
    let (year, month) = if month <= 2.0 { (year - 1.0, month + 9.0) } else { (year, month - 3.0) };
    let leap_days = (year / 4.0).floor() - (year / 100.0).floor() + (year / 400.0).floor();
    let days = 365.0 * (year - 2000.0) + leap_days + ((153.0 * month + 2.0) / 5.0).floor() + day;
    let seconds = ((days * 24.0 + hours) * 60.0 + minutes) * 60.0 + rest.first().unwrap_or(&0.0);
    (rest.len() <= 1 && seconds.is_finite()).then_some(seconds)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<TimeSeries, ParseError> {
        of_sheet(&mut Sheet::read(text)?)
    }

    #[test]
    fn a_series_is_the_same_however_it_was_saved() {
        let texts = [
            "time_s,tx_per_second\n0,20\n90,50\n",
            "Demand\r\nTime (min);tx/s;note\r\n1,5;20,0;calm\r\n3;50;\r\n;;\r\n",
            "factor\ttime\n100%\t12:00:00\n250%\t12:01:30\n",
            "\"timestamp\",\"Mgas/s\"\n2028-02-29T23:59:00Z,\"1000.0\"\n2028-03-01T00:00:30Z,\"2500.0\"\n",
            "time,rate\n00:00.0,2\n01:30.0,5\n",
            "timestamp,rate\n1769860800000,2\n1769860890000,5\n",
            "time,rate\n2026-03-29T01:59:00+01:00,2\n2026-03-29T03:00:30+02:00,5\n",
            "time,tps\n3/14/2026 12:00:00,1200\n3/14/2026 12:01:30,3000\n",
            "time,tps\n3/31/2026 11:59:00 pm,2\n4/1/2026 12:00:30 am,5\n",
            "time,tps\n3/31/2026 11:59:00 PM,2\n4/1/2026 12:00:30 AM,5\n",
            "time;tps\n12.03.2026 23:59:00;2\n13.03.2026 00:00:30;5\n",
            "timestamp,rate\n1769860800000000000,2\n1769860890000000000,5\n",
            ",timestamp,count\n0,1769860800,2\n1,1769860890,5\n",
            "time,tps\n2026/03/01 12:01:30+00,\"3,001.25\"\n2026/03/01 12:00:00+00,\"1,200.5\"\n",
            "time;tps\n2026-03-01 12:00:00 +0100;1.200,0\n2026-03-01 11:01:30Z;3.000\n",
            "time_s,tx_count,success_rate\n0,2,1\n90,5,1\n",
            "time_s,total_transactions,failed_transactions,avg_gas_cost_usd\n0,2,1,1\n90,5,1,1\n",
            "Date(UTC),UnixTimeStamp,Value\n1/1/2016,1451606400,2\n1/1/2016,1451606490,5\n",
            "number,timestamp,base_fee_per_gas,gas_used,gas_limit,transaction_count\n7,1767225600,9,8,7,2\n8,1767225690,9,8,7,5\n",
            "Timestamp,User Count,Type,Name,Requests/s,Failures/s,50%,99.9%,Total Request Count,Total Average Response Time\n\
             1769860800,1,,Aggregated,2.0,0.0,N/A,N/A,0,0\n1769860890,9,,Aggregated,5.0,0.1,12,40,300,13.5\n",
        ];
        for text in texts {
            assert_eq!(
                parse(text).map(|series| series.rows),
                Ok(vec![(0, 1.0), (90_000_000_000, 2.5)]),
                "{text}"
            );
        }
    }

    #[test]
    fn short_dates_may_descend() {
        let series = parse("time,tps\n3/14/2026 12:01,5\n3/14/2026 12:00,2\n");
        assert_eq!(series.map(|series| series.rows), Ok(vec![(0, 1.0), (60_000_000_000, 2.5)]));
    }

    #[test]
    fn what_could_be_misread_is_refused() {
        let cases = [
            ("0,20\n90,50\n", "headings"),
            ("time,rate\n0,20\n90,50\n", "no unit"),
            ("time_s,tx_sent,tx_included\n0,20,3\n", "which column holds the rate"),
            ("timestamp,block_number,base_fee_per_gas\n1769860800,1,3\n", "which column holds the rate"),
            ("time_s,transactions_total\n0,1000\n60,1600\n120,7600\n", "a cumulative counter"),
            ("time_s,basefee\n0,20\n", "which column holds the rate"),
            ("time_s,block_no\n0,20\n", "which column holds the rate"),
            ("time_s,success_rate,avg_tx_size\n0,1,200\n", "which column holds the rate"),
            ("time_s,elapsed_s,rate\n0,0,1\n5,50,2\n", "which column holds the time"),
            ("time,rate\n23:59:00,1\n00:01:00,2\n", "not later"),
            ("time_s,rate\n5,20\n5,50\n", "not later"),
            ("time_s,rate\n0,0\n5,0\n", "above 0"),
            ("date,rate\n01/02/2026 12:00,1\n", "no time like"),
            ("time (mm:ss),rate\n05:30,1\n", "hours and minutes"),
            ("date,rate\n01.02.2026,1\n", "no time like"),
        ];
        for (text, cause) in cases {
            let error = parse(text).expect_err(text).to_string();
            assert!(error.contains(cause), "{text}: {error}");
        }
    }

    #[test]
    fn counts_over_uneven_times_are_told_from_rates() {
        let is_uneven = |heading: &str| {
            parse(&format!("time_s,{heading}\n0,120\n12,120\n36,240\n"))
                .map(|series| series.has_uneven_counts)
        };
        assert_eq!(["transaction_count", "tps", "tx/s"].map(is_uneven), [Ok(true), Ok(false), Ok(false)]);
    }

    proptest::proptest! {
        #[test]
        fn no_text_panics(rows in "([-0-9:. TZe%,;]{0,24}\n){0,4}") {
            if let Ok(TimeSeries { rows: series, .. }) = parse(&format!("time_s,rate\n{rows}")) {
                proptest::prop_assert!(series[0].0 == 0 && series.is_sorted_by_key(|row| row.0));
            }
        }
    }
}
