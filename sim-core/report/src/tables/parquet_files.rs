//! The Parquet format, with the low-level column writer and reader of the crate `parquet`.

use super::reader::{ColumnValues, RowBatch, TableReadError};
use super::{Column, Get};
use parquet::basic::{Compression, ConvertedType, LogicalType, Repetition, Type as PhysicalType};
use parquet::column::reader::{ColumnReader, ColumnReaderImpl};
use parquet::data_type::{BoolType, ByteArray, ByteArrayType, DataType, DoubleType, Int64Type};
pub use parquet::errors::ParquetError;
use parquet::errors::Result;
use parquet::file::properties::WriterProperties;
use parquet::file::reader::{FileReader, RowGroupReader, SerializedFileReader};
use parquet::file::writer::{SerializedFileWriter, SerializedRowGroupWriter};
use parquet::schema::types::Type;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// Rows in a row group; bounds the memory of writing.
const ROW_GROUP_ROWS: usize = 1 << 15;

/// A column with more distinct values than fit here is one of times or amounts, which a dictionary only makes slower.
const DICTIONARY_BYTES: usize = 1 << 14;

/// Writes `rows` as one Parquet file. `rows` is called once; its iterator is read once, in chunks.
pub fn write<R, I: Iterator<Item = R>>(
    sink: &mut (dyn Write + Send),
    columns: &[Column<R>],
    rows: impl FnOnce() -> I,
) -> Result<()> {
    let fields = columns.iter().map(|c| field(c).map(Arc::new)).collect::<Result<Vec<_>>>()?;
    let schema = Arc::new(Type::group_type_builder("row").with_fields(fields).build()?);
    let properties = WriterProperties::builder()
        .set_compression(Compression::SNAPPY)
        .set_dictionary_page_size_limit(DICTIONARY_BYTES)
        .set_created_by("lightcone".to_owned())
        .build();
    let mut file = SerializedFileWriter::new(sink, schema, Arc::new(properties))?;
    let mut rows = rows();
    let mut chunk = Vec::new();
    loop {
        chunk.clear();
        chunk.extend(rows.by_ref().take(ROW_GROUP_ROWS));
        if chunk.is_empty() {
            break;
        }
        let mut group = file.next_row_group()?;
        for column in columns {
            write_column(&mut group, column, &chunk)?;
        }
        group.close()?;
    }
    file.close()?;
    Ok(())
}

/// Schema of one column.
fn field<R>(column: &Column<R>) -> Result<Type> {
    let (physical, logical) = match column.get {
        Get::U64(_) | Get::OptU64(_) | Get::Nth(..) => (PhysicalType::INT64, None),
        Get::OptF64(_) | Get::NthF64(..) => (PhysicalType::DOUBLE, None),
        Get::OptBool(_) => (PhysicalType::BOOLEAN, None),
        Get::OptText(_) | Get::NthText(..) => (PhysicalType::BYTE_ARRAY, Some(LogicalType::String)),
    };
    let repetition =
        if matches!(column.get, Get::U64(_)) { Repetition::REQUIRED } else { Repetition::OPTIONAL };
    Type::primitive_type_builder(&column.name, physical)
        .with_logical_type(logical)
        .with_repetition(repetition)
        .build()
}

/// An integer as it is stored. Data frames would wrap the difference of unsigned columns around.
fn signed(value: u64) -> i64 {
    value.try_into().unwrap_or(i64::MAX)
}

/// The inverse of [`signed`], for which a value that has saturated stays so.
fn unsigned(stored: i64) -> Result<u64> {
    if stored == i64::MAX {
        return Ok(u64::MAX);
    }
    stored.try_into().map_err(|_| ParquetError::General(format!("an integer is negative: {stored}")))
}

fn write_column<R, W: Write + Send>(
    group: &mut SerializedRowGroupWriter<'_, W>,
    column: &Column<R>,
    rows: &[R],
) -> Result<()> {
    match column.get {
        Get::U64(f) => {
            let values: Vec<i64> = rows.iter().map(|r| signed(f(r))).collect();
            values_out::<Int64Type, W>(group, &values, None)
        }
        Get::OptU64(f) => optional::<Int64Type, W>(group, rows.iter().map(|r| f(r).map(signed))),
        Get::Nth(f, n) => optional::<Int64Type, W>(group, rows.iter().map(|r| f(r, n).map(signed))),
        Get::OptF64(f) => optional::<DoubleType, W>(group, rows.iter().map(f)),
        Get::NthF64(f, n) => optional::<DoubleType, W>(group, rows.iter().map(|r| f(r, n))),
        Get::NthText(f, n) => optional::<ByteArrayType, W>(
            group,
            rows.iter().map(|r| f(r, n).map(|text| ByteArray::from(text.into_bytes()))),
        ),
        Get::OptBool(f) => optional::<BoolType, W>(group, rows.iter().map(f)),
        Get::OptText(f) => optional::<ByteArrayType, W>(
            group,
            rows.iter().map(|r| f(r).map(|text| ByteArray::from(text.into_bytes()))),
        ),
    }
}

/// Writes values with nulls: present values, and a definition level per row.
fn optional<D: DataType, W: Write + Send>(
    group: &mut SerializedRowGroupWriter<'_, W>,
    cells: impl ExactSizeIterator<Item = Option<D::T>>,
) -> Result<()> {
    let mut values = Vec::with_capacity(cells.len());
    let mut levels = vec![1; cells.len()];
    for (cell, level) in cells.zip(&mut levels) {
        match cell {
            Some(value) => values.push(value),
            None => *level = 0,
        }
    }
    values_out::<D, W>(group, &values, Some(&levels))
}

fn values_out<D: DataType, W: Write + Send>(
    group: &mut SerializedRowGroupWriter<'_, W>,
    values: &[D::T],
    levels: Option<&[i16]>,
) -> Result<()> {
    if let Some(mut column) = group.next_column()? {
        column.typed::<D>().write_batch(values, levels, None)?;
        column.close()?;
    }
    Ok(())
}

/// Reads a file one row group at a time. The crate `parquet` may panic on a damaged file, which is an error here.
pub(super) fn read_groups(
    file: File,
    take: &mut dyn FnMut(&mut RowBatch) -> Result<(), TableReadError>,
) -> Result<(), TableReadError> {
    let guarded = catch_unwind(AssertUnwindSafe(|| {
        let reader = SerializedFileReader::new(file)?;
        let mut first = 0;
        for index in 0..reader.num_row_groups() {
            let mut group = group(&*reader.get_row_group(index)?, first)?;
            first += group.rows;
            take(&mut group)?;
        }
        Ok(())
    }));
    let damaged = || TableReadError::Parquet(ParquetError::General("the reader gave up".to_owned()));
    guarded.unwrap_or_else(|_| Err(damaged()))
}

fn group(reader: &dyn RowGroupReader, first: usize) -> Result<RowBatch, TableReadError> {
    let rows = usize::try_from(reader.metadata().num_rows())
        .map_err(|_| ParquetError::General("a negative number of rows".to_owned()))?;
    let mut columns = BTreeMap::new();
    for index in 0..reader.num_columns() {
        let description = reader.metadata().column(index).column_descr();
        let name = description.name().to_owned();
        let values = match reader.get_column_reader(index)? {
            ColumnReader::Int64ColumnReader(column)
                if description.converted_type() == ConvertedType::UINT_64 =>
            {
                ColumnValues::U64(cells(column, rows, |v| Ok(v.cast_unsigned()))?)
            }
            ColumnReader::Int64ColumnReader(column) => ColumnValues::U64(cells(column, rows, unsigned)?),
            ColumnReader::DoubleColumnReader(column) => ColumnValues::F64(cells(column, rows, Ok)?),
            ColumnReader::BoolColumnReader(column) => ColumnValues::Bool(cells(column, rows, Ok)?),
            ColumnReader::ByteArrayColumnReader(column) => {
                ColumnValues::Text(cells(column, rows, |v| Ok(v.as_utf8()?.to_owned()))?)
            }
            _ => ColumnValues::Other,
        };
        columns.insert(name, values);
    }
    Ok(RowBatch { first, rows, columns })
}

/// All cells of a column.
fn cells<D: DataType, T>(
    mut column: ColumnReaderImpl<D>,
    rows: usize,
    make: impl Fn(D::T) -> Result<T, ParquetError>,
) -> Result<Vec<Option<T>>, TableReadError> {
    let (mut levels, mut values) = (Vec::new(), Vec::new());
    let mut read = 0;
    while read < rows {
        let (records, ..) = column.read_records(rows - read, Some(&mut levels), None, &mut values)?;
        if records == 0 {
            return Err(ParquetError::EOF(format!("{read} of {rows} rows")).into());
        }
        read += records;
    }
    let mut values = values.into_iter();
    if levels.is_empty() {
        // A column without null has no levels.
        return values.map(|v| Ok(Some(make(v)?))).collect();
    }
    let cell = |level: i16| if level > 0 { values.next().map(&make).transpose() } else { Ok(None) };
    Ok(levels.into_iter().map(cell).collect::<Result<_, _>>()?)
}
