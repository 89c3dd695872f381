//! Splits a table into rows and cells, as spreadsheets, graph libraries and people write them.
//!
//! Cells are separated by commas, semicolons, tabs or blanks, whichever the file uses. Empty rows and lines that begin with
//! `#` or `%` are skipped. The parser is the core of the `csv` crate, which shows where each cell begins.

pub mod heading;
pub mod number;

use csv_core::{ReadFieldResult, Reader, ReaderBuilder, Terminator};
use std::borrow::Cow;

/// The lines that are sampled to find the separator.
const SAMPLE_LINES: usize = 50;
/// What a spreadsheet writes into a cell whose formula failed.
const ERROR_CELLS: [&str; 7] = ["#DIV/0!", "#N/A", "#NAME?", "#NULL!", "#NUM!", "#REF!", "#VALUE!"];

/// What is wrong with a text, and where. Lines and columns count from 1, the columns in characters.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{line}:{column}: {problem}")]
pub struct ParseError {
    pub line: usize,
    pub column: usize,
    pub problem: String,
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

/// A cell without its quotes and the blanks around it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TextCell<'t> {
    pub text: Cow<'t, str>,
    /// The byte offset at which it begins.
    pub at: usize,
}

impl TextCell<'_> {
    pub fn is_empty(&self) -> bool {
        self.text.is_empty()
    }
}

/// The number of cells up to the last that holds anything.
pub fn width(row: &[TextCell<'_>]) -> usize {
    row.iter().rposition(|cell| !cell.is_empty()).map_or(0, |last| last + 1)
}

/// Whether a row may be a title or the headings.
pub fn has_only_words(row: &[TextCell<'_>]) -> bool {
    row.iter().all(|cell| cell.is_empty() || number::is_word(&cell.text))
}

/// Whether a row has only units, and dashes or nothing in the columns without one.
pub fn has_only_units(row: &[TextCell<'_>]) -> bool {
    row.iter().all(|cell| !cell.text.contains(char::is_alphanumeric) || heading::is_unit(&cell.text))
}

/// The message for a row that equals the headings, as where two files were joined.
pub const REPEATED_HEADINGS: &str = "this row repeats the headings; remove it";
/// The message for a row that [has only units](has_only_units).
pub const ROW_OF_UNITS: &str =
    "this is a row of units; remove it, and put each unit into its heading, as in `time (ms)`";

/// Reads a table row by row.
pub struct RowReader<'t> {
    pub text: &'t str,
    /// The byte offset of what is read next.
    pub at: usize,
    /// A space stands for any number of spaces and tabs.
    pub separator: char,
    /// The characters that begin a remark, which is left out up to the end of its line.
    pub remark_marks: &'static [char],
    /// The text for the parser, which knows only one separator, so spaces replace other blanks byte for byte.
    input: Cow<'t, str>,
    parser: Reader,
}

impl<'t> RowReader<'t> {
    pub fn new(text: &'t str) -> Self {
        // Excel's `sep=` line is not a row, but names the separator.
        let first_line = text.split_inclusive('\n').next().unwrap_or_default();
        let declared = first_line.trim_matches('"').strip_prefix("sep=").and_then(|rest| rest.chars().next());
        let (separator, at) = match declared {
            Some(separator @ (',' | ';' | '\t')) => (separator, first_line.len()),
            _ => (common_separator(text), 0),
        };
        let is_other_blank = |c: char| c.is_whitespace() && !matches!(c, ' ' | '\n' | '\r');
        let mut input = Cow::Borrowed(text);
        for (offset, blank) in text.match_indices(is_other_blank).take_while(|_| separator == ' ') {
            input.to_mut().replace_range(offset..offset + blank.len(), &"   "[..blank.len()]);
        }
        let parser =
            ReaderBuilder::new().delimiter(separator as u8).terminator(Terminator::Any(b'\n')).build();
        Self { text, at, separator, remark_marks: &[], input, parser }
    }

    /// Goes to the next line that is neither empty nor a comment, and returns it with its line end.
    pub fn peek_line(&mut self) -> Option<&'t str> {
        let mut lines = self.text[self.at..].split_inclusive('\n');
        lines.find(|line| {
            let is_row = holds_row(line);
            self.at += if is_row { 0 } else { line.len() };
            is_row
        })
    }

    /// Reads the next row that holds anything into `cells`, and returns `false` at the end of the text.
    pub fn next_row(&mut self, cells: &mut Vec<TextCell<'t>>) -> Result<bool, ParseError> {
        cells.clear();
        while let Some(line) = self.peek_line() {
            let start = self.at;
            let remark_at = find_unquoted(line, self.remark_marks).map(|offset| start + offset);
            self.parser.reset();
            while self.next_cell(remark_at.unwrap_or(self.text.len()), cells)? {}
            self.at = self.at.max(start + line.len());
            if width(cells) > 0 {
                return Ok(true);
            }
            cells.clear();
        }
        Ok(false)
    }

    /// The headings in a comment just above the `first` row, as in `#,name,stake` and as numpy writes them.
    pub fn commented_headings(&self, first: &[TextCell<'t>]) -> Vec<TextCell<'t>> {
        let above = self.text[..first[0].at].rsplit_once('\n').map_or("", |(above, _)| above);
        let at = above.rfind('\n').map_or(0, |end| end + 1);
        let (line, separator) = (above[at..].trim(), self.separator);
        let cells =
            line.split(separator).map(|cell| TextCell { text: cell.trim().trim_matches('"').into(), at });
        let cells: Vec<_> = cells.collect();
        let is_prose = separator == ' ' || line.contains(&format!("{separator} "));
        let fits = line.starts_with('#') && !is_prose && cells.len() == first.len();
        // A row that was commented out has numbers.
        let is_row = cells.iter().any(|cell| cell.text.trim_start_matches(['#', ' ']).parse::<f64>().is_ok());
        if fits && !is_row { cells } else { Vec::new() }
    }

    /// Reads a cell from the text before `end`, and returns whether the row goes on.
    fn next_cell(&mut self, end: usize, cells: &mut Vec<TextCell<'t>>) -> Result<bool, ParseError> {
        // The parser would take a quote after a blank for part of the cell.
        let is_padding = |c: char| c.is_whitespace() && c != '\n' && (c, self.separator) != ('\t', '\t');
        let at = end - self.text[self.at..end].trim_start_matches(is_padding).len();
        self.at = at;
        // Attributes as networkx writes them hold commas and quotes of their own.
        if self.text[at..end].starts_with('{') {
            let attributes = self.text[at..end].lines().next().unwrap_or_default();
            cells.push(TextCell { text: attributes.trim_end().into(), at });
            self.at += attributes.len();
            return Ok(false);
        }
        let (mut content, mut chunk) = (Vec::new(), [0; 64]);
        let is_last = loop {
            let (result, read, written) =
                self.parser.read_field(&self.input.as_bytes()[self.at..end], &mut chunk);
            self.at += read;
            content.extend_from_slice(&chunk[..written]);
            match result {
                ReadFieldResult::Field { record_end } => break record_end,
                ReadFieldResult::End => break true,
                ReadFieldResult::InputEmpty | ReadFieldResult::OutputFull => {}
            }
        };
        self.at = self.text.ceil_char_boundary(self.at);
        let source = self.text[at..self.at].trim_end_matches(self.separator).trim_end();
        if source.starts_with('"') {
            // The parser accepts any quoting, and a stray quote would swallow the rows below.
            let text = String::from_utf8_lossy(&content);
            if !source.ends_with('"') || source.matches('"').count() != 2 + 2 * text.matches('"').count() {
                return Err(error_at(self.text, at, "this quote is never closed at the end of its cell"));
            }
            cells.push(TextCell { text: text.trim().to_owned().into(), at });
        } else if self.separator != ' ' || !source.is_empty() {
            cells.push(TextCell { text: source.into(), at });
        }
        Ok(!is_last)
    }
}

/// Whether a line is neither empty nor a comment.
fn holds_row(line: &str) -> bool {
    let line = line.trim_start();
    !matches!(line.chars().next(), None | Some('#' | '%'))
        || ERROR_CELLS.iter().any(|cell| line.starts_with(cell))
}

/// The separator that at least half of the first lines have. The comma comes last, because it may be a decimal mark.
fn common_separator(text: &str) -> char {
    let lines: Vec<&str> =
        text.lines().filter(|line| holds_row(line)).take(SAMPLE_LINES).map(str::trim).collect();
    let is_common = |separator: &char| {
        let has_it = |line: &&&str| {
            find_unquoted(line, &[*separator, '#', '{']).is_some_and(|at| line[at..].starts_with(*separator))
        };
        lines.iter().filter(has_it).count() * 2 >= lines.len().max(1)
    };
    [';', '\t', ','].into_iter().find(is_common).unwrap_or(' ')
}

/// The offset of the first of some characters outside of quotes. A brace counts only at the start of a cell after a value,
/// and a `#` unless it begins the line as one of the [`ERROR_CELLS`], so that no row is left out whole.
fn find_unquoted(line: &str, wanted: &[char]) -> Option<usize> {
    let mut is_quoted = false;
    let mut unquoted = line.char_indices().filter(|&(_, c)| {
        is_quoted ^= c == '"';
        !is_quoted && wanted.contains(&c)
    });
    let follows_value = |at: usize| line[..at].contains(char::is_alphanumeric);
    unquoted.find_map(|(at, c)| match c {
        '{' => (line[..at].ends_with([' ', '\t', ',', ';']) && follows_value(at)).then_some(at),
        '#' => (!line[..at].trim_start().is_empty()).then_some(at),
        _ => Some(at),
    })
}
