//! Measured latencies: a matrix with the regions' names in the first row and column, or pairs.
//!
//! Region names ignore case. Of `ping`'s summary, `avg` is read. If the table has gaps, regions without a row or a column are left
//! out first, and then those with the most gaps.

use super::cloudping;
use super::columns::ColumnRole;
use super::distribution::unit::of_cell;
use super::location::{LATITUDE, LONGITUDE};
use super::sheet::Sheet;
use super::table::{ParseError, TextCell, error_at, heading, width};
use super::table_file::TableKind;
use sim_model::keys::closest;
use sim_model::net::geography::ONE_WAY_MAX_NS;
use std::collections::{BTreeMap, BTreeSet};

pub(super) const TABLE: TableKind = TableKind {
    other_format: cloudping::read,
    ..TableKind::new(Some("latency"), "latency from to latitude longitude")
};
/// Maximum regions of a table: a million pairs.
const REGIONS_MAX: usize = 1_000;
/// The texts of cells without a measurement.
const NOTHING: [&str; 11] =
    ["", "-", "\u{2013}", "\u{2014}", "*", "na", "n/a", "nan", "null", "none", "timeout"];

const LATENCY: ColumnRole = ColumnRole {
    what: "latency",
    names: &["latency rtt ping delay ms us median p50", "avg average mean", "time"],
    qualifiers: "round trip one way avg average mean",
    vetoes: "min max jitter std stddev stdev mdev count cnt loss p10 p25 p75 p90 p95 p98 p99",
};

/// A measurement: nanoseconds, and its byte offset in the text.
pub(super) type LocatedLatency = (u64, usize);

/// What a file holds, as it is written.
pub(super) struct MeasuredLatencies<'t> {
    pub text: &'t str,
    pub names: Vec<String>,
    /// Thousandths of a degree north and east, if the file gives them.
    pub places: Vec<Option<(i32, i32)>>,
    /// By row and column.
    pub values: Vec<Vec<Option<LocatedLatency>>>,
    /// The words in the heading of the values.
    pub said: Vec<String>,
    /// What was assumed or ignored.
    pub warnings: Vec<String>,
    /// The regions of a matrix that lack a row or a column, each with a message that says so.
    one_sided: BTreeMap<usize, ParseError>,
}

impl<'t> MeasuredLatencies<'t> {
    pub fn read(file: &str, sheet: &mut Sheet<'t>) -> Result<Self, ParseError> {
        if sheet.headings.is_empty() || sheet.rows.is_empty() {
            let problem =
                "expected a first row with the regions' names, as in `,London,Tokyo`, or with `from,to,ms`";
            return Err(sheet.error(None, problem));
        }
        let named = |row: &Vec<TextCell<'_>>, column: usize| {
            row.get(column).is_some_and(|cell| !cell.is_empty() && cell.text.parse::<f64>().is_err())
        };
        // A matrix may have such headings too, but with numbers below them, and with rows of these names.
        let is_list = |(a, b): &(usize, usize)| {
            let has_row =
                |column: usize| sheet.rows.iter().any(|row| same_name(&row[0].text, &sheet.headings[column]));
            named(&sheet.rows[0], *a) && named(&sheet.rows[0], *b) || !has_row(*a) && !has_row(*b)
        };
        let found = heading::ends(&sheet.headings, &[]).filter(is_list);
        let (from, to) = (found.map(|ends| ends.0), found.map(|ends| ends.1));
        match sheet.named("from").or(from).zip(sheet.named("to").or(to)) {
            Some((from, to)) => pairs(file, sheet, from, to),
            None if ["latency", "from", "to"].iter().any(|key| sheet.named(key).is_some()) => {
                Err(sheet
                    .heading_error("which columns hold the regions? Name them, as in `FILE#from=A#to=B`"))
            }
            None => matrix(sheet),
        }
    }

    /// Leaves out regions until every pair of the others is measured. `used` gives the plain names that the scenario uses.
    ///
    /// # Errors
    /// Nothing was measured between two regions that are used, or no two regions remain.
    pub fn keep_complete(&mut self, file: &str, used: &BTreeSet<String>) -> Result<(), ParseError> {
        let count = self.names.len();
        let is_gap = |i: usize, j: usize| self.is_gap(i, j);
        let mut gaps: Vec<usize> = (0..count).map(|i| (0..count).filter(|j| is_gap(i, *j)).count()).collect();
        let is_used: Vec<bool> = self.names.iter().map(|name| used.contains(&heading::plain(name))).collect();
        let (mut kept, mut causes) = (Vec::from_iter(0..count), Vec::new());
        // The region with the most gaps goes first, so that many remain.
        while let Some(worst) = (kept.iter().copied())
            .filter(|i| gaps[*i] > 0 || self.one_sided.contains_key(i) && !is_used[*i])
            .max_by_key(|i| (!is_used[*i], self.one_sided.contains_key(i), gaps[*i]))
        {
            let unmeasured = kept.iter().find(|other| is_gap(worst, **other)).map(|other| {
                let [a, b] = [worst.min(*other), worst.max(*other)].map(|region| &self.names[region]);
                error_at(self.text, 0, format!("nothing was measured between `{a}` and `{b}`"))
            });
            let cause = self.one_sided.get(&worst).filter(|_| !is_used[worst]).cloned().or(unmeasured);
            let cause = cause.expect("the region is one-sided or has a gap");
            if is_used[worst] {
                return Err(ParseError { problem: cause.problem + ", and the scenario uses both", ..cause });
            }
            kept.retain(|other| *other != worst);
            kept.iter().filter(|other| is_gap(worst, **other)).for_each(|other| gaps[*other] -= 1);
            causes.push((&self.names[worst], cause));
        }
        let Some((_, first)) = causes.first() else { return Ok(()) };
        if kept.len() < 2 {
            return Err(first.clone());
        }
        let names = Vec::from_iter(causes.iter().map(|(name, _)| name.as_str())).join("`, `");
        self.warnings.push(format!(
            "{file}: regions that lack measurements are left out: `{names}`; for example, {}",
            first.problem
        ));
        self.values = kept.iter().map(|i| kept.iter().map(|j| self.values[*i][*j]).collect()).collect();
        self.places = kept.iter().map(|i| self.places[*i]).collect();
        self.names = kept.iter().map(|i| self.names[*i].clone()).collect();
        Ok(())
    }

    /// Whether every pair of regions was measured.
    pub fn is_complete(&self) -> bool {
        self.one_sided.is_empty() && (0..self.names.len()).all(|i| (0..i).all(|j| !self.is_gap(i, j)))
    }

    fn is_gap(&self, i: usize, j: usize) -> bool {
        i != j && self.values[i][j].or(self.values[j][i]).is_none()
    }

    fn empty(text: &'t str, names: Vec<String>, said: Vec<String>) -> Self {
        let values = vec![vec![None; names.len()]; names.len()];
        let (places, one_sided) = (vec![None; names.len()], BTreeMap::new());
        Self { text, places, values, names, said, warnings: Vec::new(), one_sided }
    }
}

fn matrix<'t>(sheet: &mut Sheet<'t>) -> Result<MeasuredLatencies<'t>, ParseError> {
    if sheet.rows.len() > REGIONS_MAX {
        return Err(too_many(sheet));
    }
    // Long Beach is a region, because it has a row.
    let has_row =
        |column: usize| sheet.rows.iter().any(|row| same_name(&row[0].text, &sheet.headings[column]));
    let coordinate = |role| sheet.find(role, |column| column > 0 && !has_row(column));
    let (latitude, longitude) = (coordinate(&LATITUDE)?, coordinate(&LONGITUDE)?);
    // Some programs leave the corner out, so that the first row is a cell shorter.
    let first = sheet.headings[0].clone();
    let no_corner = !first.is_empty()
        && sheet.rows.iter().any(|row| same_name(&row[0].text, &first))
        && sheet.rows.iter().all(|row| width(row) == sheet.headings.len() + 1);
    let shift = usize::from(no_corner);
    let columns: Vec<usize> = (1 - shift..sheet.headings.len())
        .filter(|column| Some(*column) != latitude && Some(*column) != longitude)
        .collect();
    let mut names: Vec<String> = columns.iter().map(|column| sheet.headings[*column].clone()).collect();
    check_names(sheet, &names)?;
    let mut one_sided = BTreeMap::new();
    let mut region = |row: &Vec<TextCell<'_>>| {
        region_of_row(sheet, &names, &row[0]).unwrap_or_else(|error| {
            one_sided.insert(names.len(), error);
            names.push(row[0].text.to_string());
            names.len() - 1
        })
    };
    let regions: Vec<usize> = sheet.rows.iter().map(&mut region).collect();
    let corner = if no_corner { String::new() } else { first };
    let mut measured = MeasuredLatencies::empty(sheet.text, names, heading::words(&corner));
    let unit = unit(&measured.said);
    // Lower triangles omit what the rows above give for the other direction.
    let triangle =
        sheet.rows.iter().enumerate().all(|(index, row)| (index + 1..=index + 2).contains(&width(row)));
    let mut seen = vec![false; measured.names.len()];
    for (row, region) in regions.into_iter().enumerate() {
        let cells = sheet.rows[row].clone();
        if std::mem::replace(&mut seen[region], true) {
            return Err(sheet.error(Some(&cells[0]), format!("a second row for `{}`", cells[0].text)));
        }
        let (count, wanted) = (cells.len() - 1, sheet.headings.len() - 1 + shift);
        if (count < wanted && !triangle) || width(&cells) > wanted + 1 {
            let problem = format!(
                "{count} values in the row of `{}`, {wanted} columns in the first row; leave a cell empty where nothing \
                 was measured",
                cells[0].text
            );
            return Err(sheet.error(Some(&cells[0]), problem));
        }
        for (to, column) in columns.iter().enumerate() {
            if let Some(cell) = cells.get(column + shift) {
                measured.values[region][to] = value(sheet, cell, unit)?;
            }
        }
        if let (Some(latitude), Some(longitude)) = (latitude, longitude) {
            measured.places[region] = Some(sheet.coordinates(row, latitude + shift, longitude + shift)?);
        }
    }
    for missing in (0..seen.len()).filter(|region| !seen[*region]) {
        one_sided
            .insert(missing, sheet.error(None, format!("there is no row for `{}`", measured.names[missing])));
    }
    sheet.taken.extend((0..sheet.headings.len()).map(|column| (column, "regions".to_owned())));
    sheet.taken.extend(columns.iter().map(|column| (*column, "latencies".to_owned())));
    sheet.taken.extend([latitude, longitude].into_iter().flatten().map(|c| (c, "coordinates".to_owned())));
    Ok(MeasuredLatencies { one_sided, ..measured })
}

fn pairs<'t>(
    file: &str,
    sheet: &mut Sheet<'t>,
    from: usize,
    to: usize,
) -> Result<MeasuredLatencies<'t>, ParseError> {
    sheet.check_widths()?;
    let number = |column: &usize| {
        let cell = sheet.rows[0].get(*column);
        cell.is_some_and(|cell| cell.text.starts_with(|c: char| c.is_ascii_digit()))
            || (LATENCY.is_named_by(&sheet.headings[*column]) && sheet.has_numbers(*column))
    };
    let columns: Vec<usize> = (0..sheet.headings.len()).filter(|c| *c != from && *c != to).collect();
    let numbers: Vec<usize> = columns.iter().copied().filter(number).collect();
    let column = match (columns.as_slice(), numbers.as_slice()) {
        ([only], _) | (_, [only]) => sheet.named("latency").unwrap_or(*only),
        _ => sheet.find(&LATENCY, |column| columns.contains(&column))?.ok_or_else(|| {
            let problem = "which column holds the latencies? Name it, as in `FILE#COLUMN`";
            sheet.error(None, problem)
        })?,
    };
    let mut numbers_of: BTreeMap<String, usize> = BTreeMap::new();
    let mut names: Vec<String> = Vec::new();
    let mut measurements = Vec::new();
    let said = heading::words(&sheet.headings[column]);
    let unit = unit(&said);
    for row in 0..sheet.rows.len() {
        let ends = [sheet.cell(row, from)?, sheet.cell(row, to)?].map(|cell| {
            *numbers_of.entry(cell.text.to_lowercase()).or_insert_with(|| {
                names.push(cell.text.to_string());
                names.len() - 1
            })
        });
        if names.len() > REGIONS_MAX {
            return Err(too_many(sheet));
        }
        let cell = sheet.rows[row].get(column).cloned();
        measurements.push((ends, cell.map_or(Ok(None), |cell| value(sheet, &cell, unit))?));
    }
    let mut measured = MeasuredLatencies::empty(sheet.text, names, said);
    sheet.taken.extend([(from, "source"), (to, "destination")].map(|(c, what)| (c, what.to_owned())));
    sheet.take_as(column, &LATENCY)?;
    measured.warnings = sheet.warnings_with_ignored(file);
    for ([from, to], value) in measurements {
        let known = &mut measured.values[from][to];
        if let (Some((_, first)), Some((_, again))) = (*known, value) {
            let line = error_at(sheet.text, first, "").line;
            return Err(error_at(sheet.text, again, format!("this pair stands in line {line} already")));
        }
        *known = known.or(value);
    }
    Ok(measured)
}

fn too_many(sheet: &Sheet<'_>) -> ParseError {
    sheet.error(None, format!("more than {REGIONS_MAX} regions"))
}

fn check_names(sheet: &Sheet<'_>, names: &[String]) -> Result<(), ParseError> {
    if names.len() > REGIONS_MAX {
        return Err(too_many(sheet));
    }
    for (index, name) in names.iter().enumerate() {
        if name.is_empty() {
            return Err(sheet.error(None, format!("column {} of the regions has no name", index + 1)));
        }
        if names[..index].contains(name) {
            return Err(sheet.error(None, format!("two columns are called `{name}`")));
        }
    }
    Ok(())
}

/// Whether two names differ only in case, spaces and punctuation.
fn same_name(a: &str, b: &str) -> bool {
    heading::plain(a) == heading::plain(b)
}

fn region_of_row(sheet: &Sheet<'_>, names: &[String], cell: &TextCell<'_>) -> Result<usize, ParseError> {
    let exact = names.iter().position(|name| *name == cell.text);
    exact.or_else(|| names.iter().position(|name| same_name(name, &cell.text))).ok_or_else(|| {
        let meant =
            closest(&cell.text, names).map_or_else(String::new, |name| format!("; did you mean `{name}`?"));
        sheet.error(Some(cell), format!("the row `{}` has no column of that name{meant}", cell.text))
    })
}

/// Nanoseconds of a unit that the words of a heading name; milliseconds if they name none.
fn unit(words: &[String]) -> f64 {
    let units = [
        ("ns", 1.0),
        ("us", 1e3),
        ("\u{b5}s", 1e3),
        ("\u{3bc}s", 1e3),
        ("s", 1e9),
        ("seconds", 1e9),
        ("microseconds", 1e3),
        ("nanoseconds", 1.0),
    ];
    units.into_iter().find(|(name, _)| words.iter().any(|word| word == name)).map_or(1e6, |(_, ns)| ns)
}

/// The value of a cell, ns; a unit after the number overrides that of the heading.
fn value(
    sheet: &mut Sheet<'_>,
    cell: &TextCell<'_>,
    unit: f64,
) -> Result<Option<LocatedLatency>, ParseError> {
    if NOTHING.contains(&cell.text.to_lowercase().as_str()) {
        return Ok(None);
    }
    let (number, own_unit) = of_cell(cell);
    let unit = own_unit.unwrap_or(unit);
    // `ping` prints milliseconds with three decimals.
    let ns = if unit >= 1e6 { sheet.small_number(&number) } else { sheet.number(&number) }? * unit;
    if !(0.0..=2.0 * ONE_WAY_MAX_NS as f64).contains(&ns) {
        let problem = format!(
            "{} is no latency on Earth; values are in milliseconds unless the table gives a unit",
            cell.text
        );
        return Err(sheet.error(Some(cell), problem));
    }
    Ok(Some((ns.round() as u64, cell.at)))
}
