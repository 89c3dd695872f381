//! Parquet files as CSV, so that every rule for tables holds for both.

use crate::text_file::TextFileError;
use alloy_primitives::hex;
use parquet::basic::ConvertedType;
use parquet::errors::ParquetError;
use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::record::Field;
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
    // pandas stores its index last, whereas a matrix has the names of its rows first.
    let pandas = about.key_value_metadata().into_iter().flatten().find(|entry| entry.key == "pandas");
    let pandas: serde_json::Value =
        pandas.and_then(|entry| serde_json::from_str(entry.value.as_ref()?).ok()).unwrap_or_default();
    let is_index =
        |name: &str| pandas["index_columns"].as_array().is_some_and(|all| all.contains(&name.into()));
    let mut order: Vec<usize> = (0..names.len()).collect();
    order.cold_sort_by_key(|column| (!is_index(names[*column]), *column));
    let line = |cells: Vec<String>| order.iter().map(|at| &*cells[*at]).collect::<Vec<_>>().join(",") + "\n";
    let heading = |name: &&str| quoted(if name.starts_with("__index_level_") { "" } else { name });
    let mut text = line(names.iter().map(heading).collect());
    for row in reader.get_row_iter(None)? {
        text += &line(row?.get_column_iter().map(|(_, field)| cell(field)).collect());
        if text.len() as u64 > max_bytes {
            break;
        }
    }
    Ok(text)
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
