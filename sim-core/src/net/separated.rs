//! Tables as text, as spreadsheets, graph libraries and people write them.
//!
//! One row per line, cells between commas, semicolons, tabs or blanks: whichever the file uses. Cells may be
//! quoted. Empty rows and lines that begin with `#` or `%` are skipped. Not the `csv` crate: it neither finds the
//! separator nor takes runs of blanks for one, and a message about a cell needs its line and column.

pub mod heading;
pub mod number;

use std::borrow::Cow;

/// What is wrong with a text, and where.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{line}:{column}: {problem}")]
pub struct ParseError {
    /// Line from 1.
    pub line: usize,
    /// Column from 1, in characters.
    pub column: usize,
    /// What was found and what was expected.
    pub problem: String,
}

/// The separator between two cells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Separator {
    /// `,`
    Comma,
    /// `;`, of spreadsheets in languages that write a decimal comma.
    Semicolon,
    /// A tab.
    Tab,
    /// Any number of blanks and tabs.
    Blanks,
}

impl Separator {
    fn is(self, c: char) -> bool {
        match self {
            Self::Comma => c == ',',
            Self::Semicolon => c == ';',
            Self::Tab => c == '\t',
            Self::Blanks => c.is_whitespace(),
        }
    }
}

/// A cell without its quotes and the blanks around it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cell<'t> {
    /// What it holds.
    pub text: Cow<'t, str>,
    /// Where it begins: a byte of the text.
    pub at: usize,
}

impl Cell<'_> {
    /// Whether it is empty.
    pub fn is_empty(&self) -> bool {
        self.text.is_empty()
    }
}

/// Reads a table row by row.
#[derive(Clone, Debug)]
pub struct Rows<'t> {
    text: &'t str,
    at: usize,
    separator: Separator,
    /// Whether `#` begins a comment inside a row, too.
    pub comments_in_rows: bool,
}

/// Lines that are sampled to find the separator.
const SAMPLE: usize = 50;

impl<'t> Rows<'t> {
    /// Finds out what separates the cells.
    pub fn new(text: &'t str) -> Self {
        let mut rows = Self { text, at: 0, separator: Separator::Blanks, comments_in_rows: false };
        // Excel's `sep=` line is not a row, but names the separator.
        let told = rows.line().trim_matches('"').strip_prefix("sep=").and_then(|told| told.chars().next());
        let known = [Separator::Comma, Separator::Semicolon, Separator::Tab];
        match known.into_iter().find(|separator| told.is_some_and(|c| separator.is(c))) {
            Some(separator) => {
                rows.separator = separator;
                rows.skip_line();
            }
            None => rows.separator = detect(text),
        }
        rows
    }

    /// The separator between the cells.
    pub fn separator(&self) -> Separator {
        self.separator
    }

    /// The rest of the present line, without its end.
    pub fn line(&self) -> &'t str {
        let rest = &self.text[self.at..];
        let line = &rest[..rest.find('\n').unwrap_or(rest.len())];
        line.strip_suffix('\r').unwrap_or(line)
    }

    /// Where the next row begins: a byte of the text.
    pub fn at(&self) -> usize {
        self.at
    }

    /// Whether the whole text has been read.
    pub fn is_done(&self) -> bool {
        self.at >= self.text.len()
    }

    /// Goes to the next line that is neither empty nor a comment.
    pub fn skip_to_row(&mut self) {
        while !self.is_done() && !holds_row(self.line()) {
            self.skip_line();
        }
    }

    /// Goes to the next line.
    pub fn skip_line(&mut self) {
        self.at = self.text[self.at..].find('\n').map_or(self.text.len(), |end| self.at + end + 1);
    }

    /// An error at a byte offset of the text.
    pub fn error(&self, at: usize, problem: impl Into<String>) -> ParseError {
        error_at(self.text, at, problem)
    }

    /// Reads the next row that holds anything into `cells`; `false` at the end of the text.
    ///
    /// # Errors
    /// A quote that is never closed, or something between a closing quote and the next cell.
    pub fn next_row(&mut self, cells: &mut Vec<Cell<'t>>) -> Result<bool, ParseError> {
        loop {
            cells.clear();
            self.skip_to_row();
            if self.is_done() {
                return Ok(false);
            }
            while self.cell(cells)? {}
            if cells.iter().any(|cell| !cell.is_empty()) {
                return Ok(true);
            }
        }
    }

    /// Reads a cell and what ends it; `false` if that was the end of the row.
    fn cell(&mut self, cells: &mut Vec<Cell<'t>>) -> Result<bool, ParseError> {
        self.skip_blanks();
        let (start, rest) = (self.at, &self.text[self.at..]);
        let separator = self.separator;
        let text = if rest.starts_with('"') {
            self.quoted()?
        } else if rest.starts_with('{') {
            // Attributes of an edge as networkx writes them: they hold commas and blanks of their own.
            let line = self.line();
            self.at += line.len();
            Cow::Borrowed(line.trim_end())
        } else {
            let ends = |c: char| c == '\n' || separator.is(c) || (c == '#' && self.comments_in_rows);
            let length = rest.find(ends).unwrap_or(rest.len());
            self.at += length;
            Cow::Borrowed(rest[..length].trim_end())
        };
        let after = self.at;
        self.skip_blanks();
        let rest = &self.text[self.at..];
        let more = rest.starts_with(|c| separator != Separator::Blanks && separator.is(c));
        let comment = self.comments_in_rows && rest.starts_with('#');
        let ended = rest.is_empty() || rest.starts_with(['\n', '\r']) || comment;
        if !more && !ended && (separator != Separator::Blanks || self.at == after) {
            return Err(self.error(self.at, "unexpected text between a closing quote and the next cell"));
        }
        // Blanks at the end of a line separate nothing.
        if !(separator == Separator::Blanks && text.is_empty() && self.at == start) {
            cells.push(Cell { text, at: start });
        }
        match () {
            () if more => self.at += 1,
            () if ended => self.skip_line(),
            () => {}
        }
        Ok(!ended)
    }

    /// Blanks that neither separate cells nor end a line.
    fn skip_blanks(&mut self) {
        let rest = &self.text[self.at..];
        let tab = self.separator == Separator::Tab;
        let blank = |c: char| c.is_whitespace() && c != '\n' && !(tab && c == '\t');
        self.at += rest.find(|c| !blank(c)).unwrap_or(rest.len());
    }

    /// A text in quotes; two quotes in it stand for one.
    fn quoted(&mut self) -> Result<Cow<'t, str>, ParseError> {
        let start = self.at + 1;
        let (mut from, mut parts) = (start, String::new());
        loop {
            let Some(length) = self.text[from..].find('"') else {
                return Err(self.error(self.at, "this quote is never closed"));
            };
            let end = from + length;
            if self.text[end + 1..].starts_with('"') {
                parts.push_str(&self.text[from..=end]);
                from = end + 2;
                continue;
            }
            self.at = end + 1;
            let last = &self.text[from..end];
            if parts.is_empty() {
                return Ok(Cow::Borrowed(last.trim()));
            }
            parts.push_str(last);
            return Ok(Cow::Owned(parts.trim().to_owned()));
        }
    }
}

/// An error at a byte offset of a text.
pub fn error_at(text: &str, at: usize, problem: impl Into<String>) -> ParseError {
    let before = &text[..at.min(text.len())];
    let line_start = before.rfind('\n').map_or(0, |end| end + 1);
    ParseError {
        line: before.matches('\n').count() + 1,
        column: before[line_start..].chars().count() + 1,
        problem: problem.into(),
    }
}

/// What a spreadsheet writes into a cell whose formula failed.
const ERROR_CELLS: [&str; 7] = ["#DIV/0!", "#N/A", "#NAME?", "#NULL!", "#NUM!", "#REF!", "#VALUE!"];

/// A line that is neither empty nor a comment.
fn holds_row(line: &str) -> bool {
    let line = line.trim_start();
    !matches!(line.chars().next(), None | Some('#' | '%'))
        || ERROR_CELLS.iter().any(|cell| line.starts_with(cell))
}

/// The separator that at least half of the first lines have: with any other, cells may contain commas.
fn detect(text: &str) -> Separator {
    let lines: Vec<&str> = text.lines().filter(|line| holds_row(line)).take(SAMPLE).collect();
    let common = |separator: &Separator| {
        let with = lines.iter().filter(|line| separates(line, *separator)).count();
        with > 0 && with * 2 >= lines.len()
    };
    let candidates = [Separator::Semicolon, Separator::Tab, Separator::Comma];
    candidates.into_iter().find(common).unwrap_or(Separator::Blanks)
}

/// Whether a separator occurs in a line outside of quotes, attributes and comments.
fn separates(line: &str, separator: Separator) -> bool {
    let mut quoted = false;
    for c in line.trim().chars() {
        match c {
            '"' => quoted = !quoted,
            '{' | '#' if !quoted => return false,
            _ if !quoted && separator.is(c) => return true,
            _ => {}
        }
    }
    false
}
