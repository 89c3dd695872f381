//! The one way from a table's name to its cells: `FILE#KEY=COLUMN`, Parquet or text, and the line that `check` prints.

use super::columns::has;
use super::sheet::Sheet;
use super::table::ParseError;
use super::{Library, LoadError, TABLE_MAX_BYTES, has_ending, is_parquet};
use sim_model::keys::tree::shorten;

/// What a kind of table declares.
pub(super) struct TableKind {
    /// The keys by which its columns can be named, separated by spaces.
    pub keys: &'static str,
    /// The key that `FILE#COLUMN` stands for.
    pub main: Option<&'static str>,
    pub max_bytes: u64,
    /// Reads a format that only this kind has, if the text is in it.
    pub other_format: fn(&str) -> Result<Option<Sheet<'_>>, ParseError>,
}

/// The parts of `FILE#PART#KEY=COLUMN#KEY=COLUMN`. A heading may itself contain a `#`.
pub(super) struct TableName<'n> {
    pub file: &'n str,
    /// The main column, or a class of machines. It may be empty.
    pub part: &'n str,
    /// Keys with their headings. An empty heading says that the table has no such column.
    pub named: Vec<(&'n str, &'n str)>,
}

impl<'n> TableName<'n> {
    pub fn of(name: &'n str) -> Self {
        let end = name.match_indices('#').map(|(at, _)| at).find(|at| has_ending(&name[..*at]));
        let (file, mut rest) = name.split_at(end.unwrap_or(name.len()));
        let mut named = Vec::new();
        for (at, _) in rest.rmatch_indices('#') {
            let is_key = |key: &str| !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_lowercase());
            if let Some(pair) = rest[at + 1..].split_once('=').filter(|(key, _)| is_key(key)) {
                named.push(pair);
                rest = &rest[..at];
            }
        }
        Self { file, part: rest.get(1..).unwrap_or_default(), named }
    }

    /// The named columns, with the main one.
    pub fn columns(&self, kind: &TableKind) -> Result<Vec<(&'n str, &'n str)>, LoadError> {
        let mut named = self.named.clone();
        named.extend((!self.part.is_empty()).then_some((kind.main.unwrap_or_default(), self.part)));
        for (index, (key, heading)) in named.iter().enumerate() {
            let problem = if key.is_empty() {
                format!("`#{}` does not say what that column holds", shorten(heading))
            } else if !has(kind.keys, key) {
                format!("this kind of table has no `{}`", shorten(key))
            } else if named[..index].iter().any(|(other, _)| other == key) {
                format!("`{key}` is named twice")
            } else {
                continue;
            };
            let help = format!("write `{}#KEY=COLUMN`; keys: {}", self.file, kind.keys.replace(' ', ", "));
            return Err(LoadError::new(format!("{}: {problem}", self.file)).help(help));
        }
        Ok(named)
    }
}

impl TableKind {
    pub const fn new(main: Option<&'static str>, keys: &'static str) -> Self {
        Self { keys, main, max_bytes: TABLE_MAX_BYTES, other_format: |_| Ok(None) }
    }

    /// Reads a table with `read`, and notes which columns that took for what.
    pub fn read<T>(
        &self,
        library: &Library,
        name: &str,
        read: impl FnOnce(&mut Sheet<'_>) -> Result<T, ParseError>,
    ) -> Result<T, LoadError> {
        self.peek(library, name, |sheet| {
            read(sheet).inspect(|_| library.note_columns(name, &sheet.summary()))
        })
    }

    /// As [`TableKind::read`], without the note.
    pub fn peek<T>(
        &self,
        library: &Library,
        name: &str,
        read: impl FnOnce(&mut Sheet<'_>) -> Result<T, ParseError>,
    ) -> Result<T, LoadError> {
        let name = TableName::of(name);
        let named = name.columns(self)?;
        let text = library.table_text(name.file, self.max_bytes)?;
        let quoted = with_quoted_heading(&text);
        let open = || {
            let mut sheet = match (self.other_format)(&text)? {
                Some(sheet) => sheet,
                None if is_parquet(name.file) => Sheet::read_with(&text, true)?,
                None => Sheet::read(quoted.as_deref().unwrap_or(&text))?,
            };
            let chosen = named.iter().try_for_each(|(key, heading)| sheet.choose(key, heading));
            chosen.and_then(|()| read(&mut sheet)).map_err(|error| sheet.explained(error))
        };
        open().map_err(|error| LoadError::in_file(name.file, &error))
    }
}

/// A single column of numbers has no separator, so the blank in a heading such as `time (ms)` would be taken for one. Nor does its
/// width distinguish a title from the heading: an empty line or a comment between them does.
fn with_quoted_heading(text: &str) -> Option<String> {
    let lines: Vec<&str> = text.lines().map(str::trim).collect();
    let is_empty = |line: &str| line.trim_matches('"').is_empty() || line.starts_with('#');
    let is_number = |line: &&str| line.parse::<f64>().is_ok();
    let at = lines.iter().rposition(|line| !is_empty(line) && !is_number(line))?;
    let (above, heading, rest) = (&lines[..at], lines[at], &lines[at + 1..]);
    let is_plain = heading.starts_with(char::is_alphabetic) && !heading.contains([',', ';', '\t', '"']);
    let is_first = above.last().is_none_or(|line| is_empty(line))
        && above.iter().all(|line| is_empty(line) || line.starts_with(char::is_alphabetic));
    (is_plain && is_first && rest.iter().any(is_number))
        .then(|| format!("{}\"{heading}\"\n{}\n", "\n".repeat(at), rest.join("\n")))
}
