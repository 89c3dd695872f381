//! Columns to Parquet bytes.

pub use super::format::write;
