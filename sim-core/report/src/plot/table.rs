//! The numbers behind a figure: what is drawn, written as CSV and shown beside it.

use maud::{Html, html};
use serde::{Deserialize, Serialize};
use sim_model::records::format::{render, three_digits, visible};

/// A value in a table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum DataCell {
    /// A name.
    Text(String),
    /// A count.
    Int(u64),
    /// A measured quantity; written to six decimals.
    Num(f64),
    /// No value.
    Empty,
}

impl DataCell {
    /// A quantity that may be missing.
    pub fn maybe(value: Option<f64>) -> Self {
        value.map_or(Self::Empty, Self::Num)
    }

    /// The text in CSV, unquoted.
    pub fn plain(&self) -> String {
        match self {
            Self::Text(text) => text.clone(),
            Self::Int(value) => value.to_string(),
            // Six decimals would round it to zero.
            Self::Num(value) if *value != 0.0 && value.abs() < 1e-4 => format!("{value:.4e}"),
            Self::Num(value) => {
                let rounded = (value * 1e6).round() / 1e6;
                // No negative zero.
                format!("{}", rounded + 0.0)
            }
            Self::Empty => String::new(),
        }
    }
}

/// Columns (units in their names) and rows.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DataTable {
    /// Column names, lower case, the unit last.
    pub columns: Vec<String>,
    /// Rows, each as long as `columns`.
    pub rows: Vec<Vec<DataCell>>,
}

impl DataTable {
    /// A table without rows.
    pub fn new<S: Into<String>>(columns: impl IntoIterator<Item = S>) -> Self {
        Self { columns: columns.into_iter().map(Into::into).collect(), rows: Vec::new() }
    }

    /// Adds a row.
    pub fn push(&mut self, row: Vec<DataCell>) {
        debug_assert_eq!(row.len(), self.columns.len(), "a row has a cell for every column");
        self.rows.push(row);
    }

    /// As CSV (RFC 4180 quoting, `\n` line ends); texts as [`csv_text`] writes them.
    pub fn csv(&self) -> String {
        let mut text = self.columns.iter().map(|name| csv_text(name)).collect::<Vec<_>>().join(",") + "\n";
        let cell = |cell: &DataCell| match cell {
            DataCell::Text(name) => csv_text(name),
            number => number.plain(),
        };
        for row in &self.rows {
            text += &(row.iter().map(cell).collect::<Vec<_>>().join(",") + "\n");
        }
        text
    }

    /// As an HTML table, quantities to three digits.
    pub fn html(&self) -> String {
        render(self.markup())
    }

    /// The table in HTML.
    pub fn markup(&self) -> Html {
        html! {
            table.numbers {
                thead { tr { @for column in &self.columns { th { (column.replace('_', " ")) } } } }
                tbody { @for row in &self.rows {
                    tr { @for cell in row {
                        @match cell {
                            DataCell::Text(name) => { td.name { (name) } }
                            DataCell::Num(value) => { td { (three_digits(*value)) } }
                            other => { td { (other.plain()) } }
                        }
                    } }
                } }
            }
        }
    }
}

/// Escapes a CSV cell so that a spreadsheet treats it as text.
///
/// A text that would be a formula, because it begins with `=`, `+`, `-` or `@`, is prefixed with an apostrophe. So is one that begins
/// with an apostrophe, so that removing one restores the text. Control characters are shown as escapes ([`visible`]). A plain number,
/// such as `-3.5`, is unchanged.
pub fn csv_text(text: &str) -> String {
    let text = visible(text);
    // Some spreadsheets skip leading blanks, and accept the full-width forms of these characters.
    let first = text.trim_start().chars().next();
    let computed = matches!(first, Some('=' | '+' | '-' | '@' | '\'' | '＝' | '＋' | '－' | '＠'));
    let mark = if computed && !is_number(&text) { "'" } else { "" };
    if text.contains([',', '"', ';']) {
        format!("\"{mark}{}\"", text.replace('"', "\"\""))
    } else {
        format!("{mark}{text}")
    }
}

/// Whether it has only digits, a leading minus, a point and an exponent.
fn is_number(text: &str) -> bool {
    text.strip_prefix('-').is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
        && text.parse::<f64>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn csv_quotes_what_needs_it() {
        let mut table = DataTable::new(["arm", "time_ms"]);
        table.push(vec![DataCell::Text("a,\"b\"".to_owned()), DataCell::Num(1.5)]);
        table.push(vec![DataCell::Text("c".to_owned()), DataCell::Empty]);
        table.push(vec![DataCell::Text("d".to_owned()), DataCell::Num(-0.000_000_123_456)]);
        assert_eq!(table.csv(), "arm,time_ms\n\"a,\"\"b\"\"\",1.5\nc,\nd,-1.2346e-7\n");
    }

    #[test]
    fn names_stay_text_in_a_spreadsheet_and_numbers_stay_numbers() {
        let names = [
            "=1+1",
            "-2+3",
            "@SUM(1+1)",
            "+49",
            " =1",
            "'tis",
            "\t=1",
            "a;=1",
            "-",
            "\u{1b}[31mred",
            "-3.5",
            "-1e-7",
        ];
        let cells = names.map(csv_text);
        let expected = [
            "'=1+1",
            "'-2+3",
            "'@SUM(1+1)",
            "'+49",
            "' =1",
            "''tis",
            "\\t=1",
            "\"a;=1\"",
            "'-",
            "\\u{1b}[31mred",
            "-3.5",
            "-1e-7",
        ];
        assert_eq!(cells, expected);
        let mut table = DataTable::new(["=arm"]);
        table.push(vec![DataCell::Num(-3.5)]);
        assert_eq!(table.csv(), "'=arm\n-3.5\n");
    }
}
