//! Parquet bytes to columns, one row group at a time.
//!
//! Reads what [`super::writer`] writes. Columns that are not asked for are skipped; one that is missing or has
//! another type is an error.

use super::cells::{CellReader, Fault};
use super::format::{ParquetError, read_groups};
use super::scan::{Cell, Table};
use sim_model::records::record::RunRecord;
use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;
use thiserror::Error;

/// A table cannot be read.
#[derive(Debug, Error)]
pub enum TableReadError {
    /// The file cannot be opened.
    #[error(transparent)]
    Io(#[from] std::io::Error),
    /// It is no Parquet file, or damaged.
    #[error("it is damaged, or no Parquet file: {0}")]
    Parquet(#[from] ParquetError),
    /// It has other columns than ours.
    #[error("column `{column}` {problem}: the folder was written by another version")]
    Column {
        /// Its name.
        column: String,
        /// What is wrong with it.
        problem: &'static str,
    },
    /// A value is invalid.
    #[error("row {row}: {problem}")]
    Value {
        /// Row in the file, from 0.
        row: usize,
        /// What is wrong with it.
        problem: String,
    },
}

/// Values of a column, null where there is none.
#[cfg_attr(not(feature = "parquet"), allow(dead_code))]
pub enum ColumnValues {
    /// Whole numbers.
    U64(Vec<Option<u64>>),
    /// Real numbers.
    F64(Vec<Option<f64>>),
    /// Truth values.
    Bool(Vec<Option<bool>>),
    /// Texts.
    Text(Vec<Option<String>>),
    /// Values of a type that is not read.
    Other,
}

impl ColumnValues {
    fn cell(&self, row: usize) -> Cell {
        let cell = match self {
            Self::U64(values) => values[row].map(Cell::Integer),
            Self::F64(values) => values[row].map(Cell::Real),
            Self::Bool(values) => values[row].map(Cell::Bool),
            Self::Text(values) => values[row].clone().map(Cell::Text),
            Self::Other => None,
        };
        cell.unwrap_or(Cell::Null)
    }
}

/// Some rows of a table.
pub struct RowBatch {
    /// Row in the file of the first of them.
    pub first: usize,
    /// Their number.
    pub rows: usize,
    pub(super) columns: BTreeMap<String, ColumnValues>,
}

impl RowBatch {
    fn column(&self, name: &str) -> Result<&ColumnValues, TableReadError> {
        self.columns.get(name).ok_or_else(|| Self::missing(name))
    }

    fn missing(name: &str) -> TableReadError {
        TableReadError::Column { column: name.to_owned(), problem: "is missing" }
    }

    fn wrong(name: &str) -> TableReadError {
        TableReadError::Column { column: name.to_owned(), problem: "has another type" }
    }

    /// A column of whole numbers that may be null.
    ///
    /// # Errors
    /// There is no such column.
    pub fn numbers(&self, name: &str) -> Result<&[Option<u64>], TableReadError> {
        match self.column(name)? {
            ColumnValues::U64(values) => Ok(values),
            _ => Err(Self::wrong(name)),
        }
    }

    /// A column of whole numbers without null.
    ///
    /// # Errors
    /// There is no such column, or a value is null.
    pub fn whole(&self, name: &str) -> Result<Vec<u64>, TableReadError> {
        self.all(name, self.numbers(name)?.iter().copied())
    }

    /// A column of numbers that may be null.
    ///
    /// # Errors
    /// As [`RowBatch::numbers`].
    pub fn reals(&self, name: &str) -> Result<&[Option<f64>], TableReadError> {
        match self.column(name)? {
            ColumnValues::F64(values) => Ok(values),
            _ => Err(Self::wrong(name)),
        }
    }

    /// Whether there is such a column.
    pub fn has(&self, name: &str) -> bool {
        self.columns.contains_key(name)
    }

    /// Adds a column, unless there is one of this name.
    pub fn add(&mut self, name: &str, values: ColumnValues) {
        self.columns.entry(name.to_owned()).or_insert(values);
    }

    /// A column of booleans that may be null.
    ///
    /// # Errors
    /// As [`RowBatch::numbers`].
    pub fn maybe_truths(&self, name: &str) -> Result<&[Option<bool>], TableReadError> {
        match self.column(name)? {
            ColumnValues::Bool(values) => Ok(values),
            _ => Err(Self::wrong(name)),
        }
    }

    /// A column of texts that may be null.
    ///
    /// # Errors
    /// As [`RowBatch::numbers`].
    pub fn texts(&self, name: &str) -> Result<&[Option<String>], TableReadError> {
        match self.column(name)? {
            ColumnValues::Text(values) => Ok(values),
            _ => Err(Self::wrong(name)),
        }
    }

    fn all<T>(&self, name: &str, values: impl Iterator<Item = Option<T>>) -> Result<Vec<T>, TableReadError> {
        let at = |(row, value): (usize, Option<T>)| {
            value.ok_or_else(|| self.value(row, format!("`{name}` has no value")))
        };
        values.enumerate().map(at).collect()
    }

    /// The error for an invalid value in a row.
    pub fn value(&self, row: usize, problem: impl Into<String>) -> TableReadError {
        TableReadError::Value { row: self.first + row, problem: problem.into() }
    }
}

/// Reads a file, group by group in its order.
///
/// # Errors
/// [`TableReadError`], or the error of `take`.
pub fn read(
    path: &Path,
    mut take: impl FnMut(&RowBatch) -> Result<(), TableReadError>,
) -> Result<(), TableReadError> {
    read_groups(File::open(path)?, &mut |group| take(group))
}

/// Adds the rows of a table's file to the runs that they belong to. A table that follows from the others is not read.
/// `upgrade` may rewrite the rows first.
pub fn read_into(
    path: &Path,
    table: Table,
    runs: &mut [RunRecord],
    upgrade: &dyn Fn(&mut RowBatch),
) -> Result<(), TableReadError> {
    let Some(read_row) = table.read else { return Ok(()) };
    let columns = table.columns();
    let arms: BTreeMap<String, usize> = runs.iter().map(|run| run.model.name.clone()).zip(0..).collect();
    read_groups(File::open(path)?, &mut |group| {
        upgrade(group);
        let values: Vec<_> = columns.iter().map(|column| group.columns.get(&column.name)).collect();
        if let Some(at) = values.iter().position(|values| matches!(values, Some(ColumnValues::Other))) {
            return Err(RowBatch::wrong(&columns[at].name));
        }
        for (row, arm) in group.texts("arm")?.iter().enumerate() {
            let arm = arm.as_deref().unwrap_or("");
            let run = arms
                .get(arm)
                .ok_or_else(|| group.value(row, format!("arm `{arm}` is not in the manifest")))?;
            let mut cells = CellReader { cell: &|column| Some(values[column]?.cell(row)), column: 0 };
            read_row(&mut cells, &mut runs[*run]).map_err(|fault| {
                let name = &columns[cells.column].name;
                match fault {
                    Fault::Missing => RowBatch::missing(name),
                    Fault::WrongType => RowBatch::wrong(name),
                    Fault::Null => group.value(row, format!("`{name}` has no value")),
                    Fault::Invalid(value) => group.value(row, format!("`{name}` cannot be {value}")),
                    Fault::Row(problem) => group.value(row, problem),
                }
            })?;
        }
        Ok(())
    })
}
