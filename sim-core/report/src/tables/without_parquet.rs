//! What replaces the Parquet format if the feature `parquet` is left out: tables can be scanned, but their files are refused.

use super::Column;
use super::reader::{RowBatch, TableReadError};
use std::fs::File;
use std::io::{self, Write};

/// The error of every table's file.
#[derive(Debug, thiserror::Error)]
pub enum ParquetError {
    /// The file was refused.
    #[error(transparent)]
    External(Box<dyn std::error::Error + Send + Sync>),
}

fn refusal() -> io::Error {
    io::Error::new(
        io::ErrorKind::Unsupported,
        "this program was built without the feature `parquet` of sim-core",
    )
}

/// Refuses to write a table.
pub fn write<R, I: Iterator<Item = R>>(
    _: &mut (dyn Write + Send),
    _: &[Column<R>],
    _: impl FnOnce() -> I,
) -> Result<(), ParquetError> {
    Err(ParquetError::External(Box::new(refusal())))
}

pub(super) fn read_groups(
    _: File,
    _: &mut dyn FnMut(&mut RowBatch) -> Result<(), TableReadError>,
) -> Result<(), TableReadError> {
    Err(refusal().into())
}
