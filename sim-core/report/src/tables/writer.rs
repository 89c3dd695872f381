//! Columns to Parquet bytes.

pub use crate::tables::parquet_files::write;
