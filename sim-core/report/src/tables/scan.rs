//! The tables by name: their columns without a run, and the cells of a run's rows without a file.
//!
//! The cells are those of the table's Parquet file. Rows are visited one at a time, so streamed transactions stay on disk.

use super::cells::ReadRow;
use super::{Column, Get, TABLES};
use sim_model::records::record::RunRecord;
use std::convert::Infallible;

/// The type of a column's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CellType {
    /// A whole number.
    Integer,
    /// 64-bit floating point number.
    Real,
    /// True or false.
    Bool,
    /// UTF-8 text.
    Text,
}

/// The value of one column in one row.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Cell {
    /// No value. The column's meaning says why.
    Null,
    /// A whole number. The file holds it as a signed 64-bit integer.
    Integer(u64),
    /// 64-bit floating point number.
    Real(f64),
    /// True or false.
    Bool(bool),
    /// UTF-8 text.
    Text(String),
}

/// The description of a column.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ColumnInfo {
    /// Name in the file; ends in the unit where there is one.
    pub name: String,
    /// Type of the cells that are not null.
    pub cell_type: CellType,
    /// Whether the file's schema allows null.
    pub is_nullable: bool,
    /// Unit, or `-`.
    pub unit: &'static str,
    /// Meaning.
    pub meaning: String,
}

/// A table of a result folder.
#[derive(Clone, Copy, Debug)]
pub struct Table {
    pub(super) file: &'static str,
    pub(super) row: &'static str,
    pub(super) open: for<'a> fn(&'a [RunRecord]) -> Box<dyn RowCursor + 'a>,
    /// `None` if the table follows from the others.
    pub(super) read: Option<ReadRow>,
}

impl Table {
    /// All tables, in the order in which they are documented.
    pub fn all() -> &'static [Self] {
        &TABLES
    }

    /// The table with this [name](Self::name).
    pub fn named(name: &str) -> Option<Self> {
        TABLES.into_iter().find(|table| table.name() == name)
    }

    /// The name of its file without the extension, such as `node_blocks`.
    pub fn name(&self) -> &'static str {
        self.file.trim_end_matches(".parquet")
    }

    /// One sentence that says what a row is.
    pub fn row(&self) -> &'static str {
        self.row
    }

    /// Its columns, in the order of the file.
    pub fn columns(&self) -> Vec<ColumnInfo> {
        (self.open)(&[]).columns()
    }

    /// Calls `visit` for every row of a run, with the cells of the chosen columns in the order of `columns`.
    ///
    /// # Panics
    /// If an entry of `columns` is not an index into [`Self::columns`].
    pub fn scan(&self, run: &RunRecord, columns: &[usize], mut visit: impl FnMut(&[Cell])) {
        let Ok(()) = self.try_scan(run, columns, |cells| {
            visit(cells);
            Ok::<(), Infallible>(())
        });
    }

    /// Like [`Self::scan`], but stops at the first error.
    ///
    /// # Errors
    /// The first error of `visit`.
    pub fn try_scan<E>(
        &self,
        run: &RunRecord,
        columns: &[usize],
        mut visit: impl FnMut(&[Cell]) -> Result<(), E>,
    ) -> Result<(), E> {
        let (mut rows, mut cells) = ((self.open)(std::slice::from_ref(run)), Vec::new());
        while rows.next_row(columns, &mut cells) {
            visit(&cells)?;
        }
        Ok(())
    }
}

/// The rows of a table, whatever their type.
pub(super) trait RowCursor {
    fn columns(&self) -> Vec<ColumnInfo>;

    /// Replaces `cells` with the chosen cells of the next row. Returns false after the last row.
    fn next_row(&mut self, columns: &[usize], cells: &mut Vec<Cell>) -> bool;
}

/// Columns and the rows that they describe.
pub(super) struct Source<R, I>(pub Vec<Column<R>>, pub I);

impl<R, I: Iterator<Item = R>> RowCursor for Source<R, I> {
    fn columns(&self) -> Vec<ColumnInfo> {
        self.0.iter().map(Column::info).collect()
    }

    fn next_row(&mut self, columns: &[usize], cells: &mut Vec<Cell>) -> bool {
        let Some(row) = self.1.next() else { return false };
        cells.clear();
        cells.extend(columns.iter().map(|column| self.0[*column].get.cell(&row)));
        true
    }
}

impl<R> Column<R> {
    fn info(&self) -> ColumnInfo {
        let cell_type = match self.get {
            Get::U64(_) | Get::OptU64(_) | Get::Nth(..) => CellType::Integer,
            Get::OptF64(_) | Get::NthF64(..) => CellType::Real,
            Get::OptBool(_) => CellType::Bool,
            Get::OptText(_) | Get::NthText(..) => CellType::Text,
        };
        let is_nullable = !matches!(self.get, Get::U64(_));
        ColumnInfo {
            name: self.name.clone(),
            cell_type,
            is_nullable,
            unit: self.unit,
            meaning: self.meaning.to_string(),
        }
    }
}

impl<R> Get<R> {
    fn cell(&self, row: &R) -> Cell {
        let cell = match *self {
            Self::U64(get) => Some(Cell::Integer(get(row))),
            Self::OptU64(get) => get(row).map(Cell::Integer),
            Self::Nth(get, n) => get(row, n).map(Cell::Integer),
            Self::OptF64(get) => get(row).map(Cell::Real),
            Self::NthF64(get, n) => get(row, n).map(Cell::Real),
            Self::OptBool(get) => get(row).map(Cell::Bool),
            Self::OptText(get) => get(row).map(Cell::Text),
            Self::NthText(get, n) => get(row, n).map(Cell::Text),
        };
        cell.unwrap_or(Cell::Null)
    }
}
