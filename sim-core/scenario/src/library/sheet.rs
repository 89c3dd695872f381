//! A table with headings, in memory.

use super::columns::has;
use super::table::number::{Numbers, excerpt, is_grouped, is_word};
use super::table::{
    ParseError, REPEATED_HEADINGS, ROW_OF_UNITS, RowReader, TextCell, error_at, has_only_units,
    has_only_words, width,
};
use super::weights::integer_weights;
use std::collections::BTreeMap;

/// What exports write for a missing value.
const MISSING: &str = "- ? na n/a #n/a nan null none unknown \\n";

fn is_missing(text: &str) -> bool {
    // Most cells are numbers, which need no lookup.
    text.is_empty() || !text.starts_with(|c: char| c.is_ascii_digit()) && has(MISSING, &text.to_lowercase())
}

/// Whether a row has only words, or has some and differs in kind from the row below, as with `stake,24h_uptime` over numbers.
fn are_headings(row: &[TextCell<'_>], below: &[TextCell<'_>]) -> bool {
    let is_label = |cell: &TextCell<'_>| is_word(&cell.text) || cell.text.starts_with("# ");
    let differ = |(upper, lower): (&TextCell<'_>, &TextCell<'_>)| {
        !is_missing(&upper.text) && !is_missing(&lower.text) && is_label(upper) != is_label(lower)
    };
    has_only_words(row) || row.iter().any(is_label) && row.iter().zip(below).any(differ)
}

/// A parsed table, with its text for locations in messages.
#[derive(Clone)]
pub(super) struct Sheet<'t> {
    pub text: &'t str,
    /// Names of the columns; none if the first row holds values already.
    pub headings: Vec<String>,
    /// The rows below, as long as they were written; each has a cell that is not empty.
    pub rows: Vec<Vec<TextCell<'t>>>,
    /// What each column was read as.
    pub taken: BTreeMap<usize, String>,
    /// The columns that the table's name gives for some keys; `None` if it says that there is no such column.
    pub chosen: BTreeMap<String, Option<usize>>,
    /// What the rows were read as, for the summary.
    pub remark: String,
    /// What was assumed in reading it.
    pub warnings: Vec<String>,
    /// The byte at which the headings begin.
    headings_at: usize,
    separator: char,
    /// Semicolons suggest a locale that writes a thousand as `1.000`, and no cell shows that a point is decimal.
    points_may_group: bool,
    numbers: Numbers,
}

impl<'t> Sheet<'t> {
    /// A table made from another format.
    pub fn of(text: &'t str, headings: Vec<String>, rows: Vec<Vec<TextCell<'t>>>) -> Self {
        let separator = ',';
        let numbers = Numbers::new(separator);
        Self {
            text,
            headings,
            rows,
            taken: BTreeMap::new(),
            chosen: BTreeMap::new(),
            remark: String::new(),
            warnings: Vec::new(),
            headings_at: 0,
            separator,
            points_may_group: false,
            numbers,
        }
    }

    /// Reads a text. A title above the headings is left out.
    pub fn read(text: &'t str) -> Result<Self, ParseError> {
        Self::read_with(text, false)
    }

    /// As [`Sheet::read`]; if the text `has_headings` for certain, they are its first row.
    pub fn read_with(text: &'t str, has_headings: bool) -> Result<Self, ParseError> {
        if text.trim_start().starts_with(['{', '[']) {
            return Err(error_at(
                text,
                0,
                "this looks like JSON; expected a table in CSV, with one row a line",
            ));
        }
        if text.trim_start().starts_with(['(', '<']) {
            return Err(error_at(text, 0, "expected a table: one row a line, cells separated by commas"));
        }
        if text.trim_start().starts_with("```") {
            return Err(error_at(
                text,
                0,
                "the table is in a Markdown code block; remove the lines with ```",
            ));
        }
        let mut reader = RowReader::new(text);
        let separator = reader.separator;
        let numbers = Numbers::new(separator);
        let (mut rows, mut row): (Vec<Vec<TextCell<'t>>>, _) = (Vec::new(), Vec::new());
        while reader.next_row(&mut row)? {
            rows.push(row.clone());
        }
        let are_headings = |at: usize| are_headings(&rows[at], rows.get(at + 1).map_or(&[], Vec::as_slice));
        // A title is above the headings and has fewer cells.
        let is_title = |at: &usize| {
            let (title, below) = (&rows[at - 1], &rows[*at]);
            has_only_words(title)
                && width(title) < width(below)
                && (has_only_words(below) || width(title) == 1 && are_headings(*at))
        };
        let titles = if has_headings { 0 } else { (1..rows.len()).take_while(is_title).count() };
        let mut headings = match rows.first() {
            Some(_) if has_headings || are_headings(titles) => {
                rows.drain(..=titles).next_back().unwrap_or_default()
            }
            Some(first) => reader.commented_headings(first),
            None => Vec::new(),
        };
        headings.truncate(width(&headings));
        let headings_at = headings.first().map_or(0, |cell| cell.at);
        let headings = headings.into_iter().map(|cell| cell.text.into_owned()).collect();
        let is_decimal =
            |text: &str| text.contains('.') && text.parse::<f64>().is_ok() && !is_grouped(text, '.');
        let points_may_group = separator == ';' && !rows.iter().flatten().any(|cell| is_decimal(&cell.text));
        Ok(Self { headings_at, separator, points_may_group, numbers, ..Self::of(text, headings, rows) })
    }

    /// An error about a cell, or about the table if there is none.
    pub fn error(&self, cell: Option<&TextCell<'_>>, problem: impl Into<String>) -> ParseError {
        error_at(self.text, cell.map_or(0, |cell| cell.at), problem)
    }

    /// An error about the headings.
    pub fn heading_error(&self, problem: impl Into<String>) -> ParseError {
        error_at(self.text, self.headings_at, problem)
    }

    /// Names the cause of an error that is in or just above a row without values: one of units, headings or totals.
    pub fn explained(&self, error: ParseError) -> ParseError {
        let start: usize = self.text.split_inclusive('\n').take(error.line - 1).map(str::len).sum();
        let at = self.rows.partition_point(|row| row.first().is_some_and(|cell| cell.at < start));
        let Some(row @ [first, ..]) = self.rows.get(at).map(Vec::as_slice) else { return error };
        let is_second = at == 0 && !self.headings.is_empty() && self.rows.len() > 1;
        let in_row = |problem: String| self.error(Some(first), problem);
        let is_over_numbers = || {
            let is_number = |column: &usize| {
                self.value(1, *column).is_some_and(|cell| cell.text.starts_with(|c: char| c.is_ascii_digit()))
            };
            let mut numeric = (0..self.rows[1].len()).filter(is_number).peekable();
            numeric.peek().is_some() && numeric.all(|column| self.value(0, column).is_some())
        };
        if row[..width(row)].iter().map(|cell| &*cell.text).eq(self.headings.iter().map(String::as_str)) {
            in_row(REPEATED_HEADINGS.to_owned())
        } else if is_second && has_only_units(row) {
            in_row(ROW_OF_UNITS.to_owned())
        } else if is_second && has_only_words(row) && is_over_numbers() {
            // A word in place of the first value looks the same.
            let line = self.error(Some(first), "").line;
            let doubt =
                format!("line {line} has no numbers: if it is a second row of headings, keep only one");
            ParseError { problem: format!("{}; {doubt}", error.problem), ..error }
        } else if has("sum total", &first.text.to_lowercase()) && at > 0 && at + 1 == self.rows.len() {
            let label = &first.text;
            in_row(format!("`{label}` seems to be the sum of the rows above; leave it out"))
        } else {
            error
        }
    }

    /// Refuses a row whose cells are probably under the wrong headings.
    pub fn check_widths(&self) -> Result<(), ParseError> {
        let columns = self.headings.len();
        // Blanks cannot show which cell is empty.
        if let Some(row) = self.rows.iter().find(|row| self.separator == ' ' && row.len() < columns) {
            let problem = format!(
                "this row has fewer cells than the {columns} headings; separate the cells by commas, or quote headings with blanks"
            );
            return Err(self.error(row.first(), problem));
        }
        let mut beyond =
            self.rows.iter().filter_map(|row| row.iter().skip(columns).find(|cell| !cell.is_empty()));
        match beyond.find(|cell| columns > 0 && !cell.text.starts_with('#')) {
            Some(cell) => {
                let problem = format!(
                    "this row has more cells than the {columns} headings; quote a cell that contains the separator"
                );
                Err(self.error(Some(cell), problem))
            }
            None => Ok(()),
        }
    }

    /// Whether any cell of a column begins with a digit.
    pub fn has_numbers(&self, column: usize) -> bool {
        self.rows
            .iter()
            .filter_map(|row| row.get(column))
            .any(|cell| cell.text.starts_with(|c: char| c.is_ascii_digit()))
    }

    /// A cell, unless it is empty or stands for a missing value.
    pub fn value(&self, row: usize, column: usize) -> Option<&TextCell<'t>> {
        self.rows[row].get(column).filter(|cell| !is_missing(&cell.text))
    }

    /// A required cell of a row.
    pub fn cell(&self, row: usize, column: usize) -> Result<TextCell<'t>, ParseError> {
        let cells = &self.rows[row];
        cells.get(column).filter(|cell| !cell.is_empty()).cloned().ok_or_else(|| {
            let heading = self.headings.get(column).map_or_else(String::new, |name| format!(" (`{name}`)"));
            let problem =
                format!("nothing in column {}{heading}; this row has {} cells", column + 1, cells.len());
            self.error(cells.iter().find(|cell| !cell.is_empty()), problem)
        })
    }

    /// The number in a cell; a trailing percent sign is ignored.
    pub fn number(&mut self, cell: &TextCell<'_>) -> Result<f64, ParseError> {
        let number = self.small_number(cell)?;
        if self.points_may_group && is_grouped(&cell.text, '.') {
            let (text, thousands) = (&cell.text, cell.text.replace('.', ""));
            let problem =
                format!("between semicolons, `{text}` may mean {thousands} or {text}0; write one of these");
            return Err(self.error(Some(cell), problem));
        }
        Ok(number)
    }

    /// As [`Sheet::number`], for a quantity that never reaches the thousands.
    pub fn small_number(&mut self, cell: &TextCell<'_>) -> Result<f64, ParseError> {
        let text = cell.text.trim_end_matches(['%', ' ', '\u{a0}']);
        self.numbers.read(text).map_err(|problem| error_at(self.text, cell.at, problem))
    }

    /// Thousandths of a degree north and east, from the columns with degrees.
    pub fn coordinates(
        &mut self,
        row: usize,
        latitude: usize,
        longitude: usize,
    ) -> Result<(i32, i32), ParseError> {
        let mut degrees = |column: usize, most: f64| {
            let cell = self.cell(row, column)?;
            let degrees = self.small_number(&cell)?;
            if degrees.abs() > most {
                return Err(self.error(Some(&cell), format!("{degrees} degrees; allowed: -{most} to {most}")));
            }
            Ok((degrees * 1000.0).round() as i32)
        };
        Ok((degrees(latitude, 90.0)?, degrees(longitude, 180.0)?))
    }

    /// Relative shares or stakes in any unit, as whole numbers in the same proportions.
    pub fn shares(&mut self, column: usize) -> Result<Vec<u64>, ParseError> {
        /// Above every 256-bit amount.
        const MOST: f64 = 1e78;
        let mut shares = Vec::with_capacity(self.rows.len());
        for row in 0..self.rows.len() {
            let cell = self.cell(row, column)?;
            let share = self.number(&cell)?;
            if !(0.0..=MOST).contains(&share) {
                return Err(self.error(
                    Some(&cell),
                    format!("a share of {}; allowed: 0 to {MOST:e}", excerpt(&cell.text)),
                ));
            }
            shares.push(share);
        }
        Ok(integer_weights(&shares))
    }
}
