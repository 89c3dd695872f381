//! Parquet files as CSV, so that every rule for tables holds for both.
//!
//! A file may be compressed with Snappy, zstd, LZ4, Brotli or gzip. The limit on a table's size applies to the CSV.

use super::distribution::unit;
use crate::text_file::TextFileError;
use alloy_primitives::hex;
use base64::prelude::{BASE64_STANDARD, Engine};
use parquet::basic::ConvertedType;
use parquet::errors::ParquetError;
use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::record::Field;
use polars_arrow_format::ipc::planus::ReadAsRoot;
use polars_arrow_format::ipc::{MessageHeaderRef, MessageRef, TimeUnit, TypeRef};
use sim_model::kernel::cold_sort::ColdSort;
use std::panic::catch_unwind;

/// One line for the headings and one for each row, in at most `max_bytes`.
pub(super) fn to_csv(contents: Vec<u8>, max_bytes: u64) -> Result<String, TextFileError> {
    // The crate `parquet` may panic on a damaged file.
    let read = catch_unwind(|| lines(contents, max_bytes))
        .unwrap_or_else(|_| Err(ParquetError::General("it is damaged".into())));
    match read {
        Ok(text) if text.len() as u64 > max_bytes => Err(TextFileError::TooLong(max_bytes >> 20)),
        read => read.map_err(|error| TextFileError::Unreadable(error.to_string())),
    }
}

fn lines(contents: Vec<u8>, max_bytes: u64) -> Result<String, ParquetError> {
    let reader = SerializedFileReader::new(bytes::Bytes::from(contents))?;
    let about = reader.metadata().file_metadata();
    let names: Vec<&str> = about.schema().get_fields().iter().map(|field| field.name()).collect();
    if names.iter().all(|name| name.parse::<f64>().is_ok()) {
        return Err(ParquetError::General("its columns have no names, only numbers".into()));
    }
    let columns = about.schema_descr().columns();
    if let Some(column) = columns.iter().find(|column| column.converted_type() == ConvertedType::INTERVAL) {
        let problem = format!("the column `{}` has intervals, which are not supported", column.name());
        return Err(ParquetError::General(problem));
    }
    let metadata =
        |key: &str| about.key_value_metadata()?.iter().find(|entry| entry.key == key)?.value.as_deref();
    let pandas: serde_json::Value =
        metadata("pandas").and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    let index = pandas["index_columns"].as_array().map_or(&[][..], Vec::as_slice);
    // Of an index of evenly spaced integers, pandas stores only the start and the step.
    let range = index
        .iter()
        .find_map(|range| Some((range["name"].as_str()?, range["start"].as_i64()?, range["step"].as_i64()?)));
    // pandas stores any other index last, whereas a matrix has the names of its rows first.
    let mut order: Vec<usize> = (0..names.len()).collect();
    order.cold_sort_by_key(|column| (!index.contains(&names[*column].into()), *column));
    let line = |first: Option<String>, cells: Vec<String>| {
        first
            .iter()
            .chain(order.iter().map(|at| &cells[*at]))
            .map(String::as_str)
            .collect::<Vec<_>>()
            .join(",")
            + "\n"
    };
    let heading = |name: &&str| quoted(if name.starts_with("__index_level_") { "" } else { name });
    let mut text = line(range.map(|(name, ..)| quoted(name)), names.iter().map(heading).collect());
    let ticks_ns = metadata("ARROW:schema").and_then(ticks_ns).unwrap_or_default();
    for (row, number) in reader.get_row_iter(None)?.zip(0i128..) {
        let row = row?;
        let cells =
            row.get_column_iter().enumerate().map(|(at, (name, field))| match (field, ticks_ns.get(at)) {
                (Field::Long(ticks), Some(Some(tick_ns))) => duration(*ticks as f64 * tick_ns, name),
                _ => cell(field),
            });
        let first = range.map(|(_, start, step)| (i128::from(start) + number * i128::from(step)).to_string());
        text += &line(first, cells.collect());
        if text.len() as u64 > max_bytes {
            break;
        }
    }
    Ok(text)
}

/// By column of Arrow's schema: the length of a tick if it holds durations or times of day, ns.
fn ticks_ns(schema: &str) -> Option<Vec<Option<f64>>> {
    let bytes = BASE64_STANDARD.decode(schema).ok()?;
    // A marker and the length precede the message.
    let message = MessageRef::read_as_root(bytes.get(8..)?).ok()?;
    let MessageHeaderRef::Schema(schema) = message.header().ok()?? else { return None };
    let ticks = schema.fields().ok()??.iter().map(|field| {
        let unit = match field.ok()?.type_().ok()?? {
            TypeRef::Duration(duration) => duration.unit(),
            TypeRef::Time(time) => time.unit(),
            _ => return None,
        };
        Some(match unit.ok()? {
            TimeUnit::Second => 1e9,
            TimeUnit::Millisecond => 1e6,
            TimeUnit::Microsecond => 1e3,
            TimeUnit::Nanosecond => 1.0,
        })
    });
    Some(ticks.collect())
}

/// A duration in the unit of its heading. Without one it is written as a time of day, so that it passes for no number.
fn duration(ns: f64, heading: &str) -> String {
    match unit::units(heading).last() {
        Some(((_, unit_ns), _)) => (ns / unit_ns).to_string(),
        None => format!(
            "{:02}:{:02}:{:012.9}",
            (ns / 3.6e12).floor(),
            (ns / 6e10).floor() % 60.0,
            ns % 6e10 / 1e9
        ),
    }
}

fn cell(field: &Field) -> String {
    match field {
        Field::Null => "\"\"".to_owned(),
        Field::Float(number) => number.to_string(),
        Field::Double(number) => number.to_string(),
        Field::Str(text) => quoted(text),
        // ClickHouse stores texts as bytes, and pads those of a fixed length with zeros.
        Field::Bytes(bytes) => match str::from_utf8(bytes.data()).map(|text| text.trim_end_matches('\0')) {
            Ok(text) if !text.contains(char::is_control) => quoted(text),
            _ => hex::encode_prefixed(bytes.data()),
        },
        other => quoted(&other.to_string()),
    }
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('"', "\"\"").replace(['\n', '\r'], " "))
}
