//! Parquet in place of CSV.

use super::network::assert_says;
use super::one_reader::{KINDS, SLOTS, read};
use parquet::basic::{Compression, GzipLevel, ZstdLevel};
use parquet::data_type::{ByteArray, ByteArrayType, DoubleType, Int64Type};
use parquet::file::metadata::KeyValue;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::parser::parse_message_type;
use std::sync::Arc;

/// A table with floats, and with texts as plain bytes like ClickHouse's. A column `__index_level_0__` is pandas' index.
fn parquet(headings: &str, rows: &str, codec: Compression) -> Vec<u8> {
    let cells =
        |at: usize| rows.lines().map(move |row| row.split(',').nth(at).filter(|cell| !cell.is_empty()));
    let numbers = |at: usize| cells(at).flatten().map(|cell| cell.parse().ok()).collect::<Option<Vec<f64>>>();
    let field =
        |(at, name)| format!("optional {} {name};", if numbers(at).is_some() { "double" } else { "binary" });
    let schema =
        format!("message table {{ {} }}", String::from_iter(headings.split(',').enumerate().map(field)));
    let pandas = KeyValue::new("pandas".to_owned(), r#"{"index_columns": ["__index_level_0__"]}"#.to_owned());
    let properties =
        WriterProperties::builder().set_compression(codec).set_key_value_metadata(Some(vec![pandas]));
    let schema = Arc::new(parse_message_type(&schema).unwrap());
    let mut file = SerializedFileWriter::new(Vec::new(), schema, properties.build().into()).unwrap();
    let mut group = file.next_row_group().unwrap();
    for at in 0..headings.split(',').count() {
        let mut column = group.next_column().unwrap().unwrap();
        let levels = Vec::from_iter(cells(at).map(|cell| i16::from(cell.is_some())));
        let texts = Vec::from_iter(cells(at).flatten().map(ByteArray::from));
        match numbers(at) {
            Some(numbers) => column.typed::<DoubleType>().write_batch(&numbers, Some(&levels), None),
            None => column.typed::<ByteArrayType>().write_batch(&texts, Some(&levels), None),
        }
        .unwrap();
        column.close().unwrap();
    }
    group.close().unwrap();
    file.into_inner().unwrap()
}

#[test]
fn every_kind_of_table_is_the_same_in_parquet() {
    let (zstd, gzip) = (Compression::ZSTD(ZstdLevel::default()), Compression::GZIP(GzipLevel::default()));
    let codecs = [zstd, gzip, Compression::LZ4_RAW, Compression::SNAPPY];
    for ((lines, headings, rows), codec) in KINDS.into_iter().zip(codecs.into_iter().cycle()) {
        let (expected, columns) = read(lines, "t.csv", format!("{headings}\n{rows}")).expect(headings);
        let found = read(lines, "t.parquet", parquet(headings, rows, codec))
            .unwrap_or_else(|error| panic!("{error}"));
        assert!(found.0 == expected, "{headings}");
        assert_eq!(found.1, columns.replace(".csv", ".parquet"));
    }
}

#[test]
fn the_index_of_pandas_names_the_rows_of_a_matrix() {
    let lines = r#"nodes: (regions: "even"), network: (latency: RoundTrip("NAME"))"#;
    let file = parquet("x,y,__index_level_0__", "1,20,x\n22,2,y\n", Compression::SNAPPY);
    let [from_csv, from_parquet] =
        [read(lines, "t.csv", ",x,y\nx,1,20\ny,22,2\n"), read(lines, "t.parquet", file)];
    assert!(from_parquet.expect("a matrix").0 == from_csv.expect("a matrix").0);
}

#[test]
fn a_bad_parquet_file_is_refused_with_its_row_or_its_cause() {
    let refusal = |lines, file: &[u8]| read(lines, "t.parquet", file).map(|_| ()).expect_err("refused");
    let (regions, edges) = (KINDS[1].0, KINDS[3].0);
    let file = parquet("region,share", "London,1\nMars,2\n", Compression::SNAPPY);
    assert_says(&refusal(regions, &file), "t.parquet, row 2: `Mars`");
    for damaged in [&file[..file.len() - 9], &file[20..], b"region,share\nLondon,1\n"] {
        assert_says(&refusal(regions, damaged), "cannot read");
    }
    // The names must not become an edge.
    assert_says(&refusal(edges, &parquet("0,1", "0,2\n1,2\n", Compression::SNAPPY)), "no names");
}

/// One column of integers, with an entry of metadata.
fn integers(heading: &str, values: &[i64], [key, value]: [&str; 2]) -> Vec<u8> {
    let metadata = vec![KeyValue::new(key.to_owned(), value.to_owned())];
    let properties = WriterProperties::builder().set_key_value_metadata(Some(metadata)).build();
    let schema = parse_message_type(&format!("message table {{ required int64 {heading}; }}")).unwrap();
    let mut file = SerializedFileWriter::new(Vec::new(), schema.into(), properties.into()).unwrap();
    let mut group = file.next_row_group().unwrap();
    let mut column = group.next_column().unwrap().unwrap();
    column.typed::<Int64Type>().write_batch(values, None, None).unwrap();
    column.close().unwrap();
    group.close().unwrap();
    file.into_inner().unwrap()
}

#[test]
fn what_only_the_metadata_or_the_source_says_about_a_column_is_read() {
    // pyarrow's schema for `published_ms` as durations in microseconds.
    const DURATIONS: &str = "/////4AAAAAQAAAAAAAKAAwABgAFAAgACgAAAAABBAAMAAAACAAIAAAABAAIAAAABAAAAAEAAAAUAAAAEAAUAAgABgAHAAwAAAAQABAAAAAAAAESEAAAACQAAAAEAAAAAAAAAAwAAABwdWJsaXNoZWRfbXMAAAYACAAGAAYAAAAAAAIAAAAAAA==";
    let range =
        r#"{"index_columns": [{"kind": "range", "name": "slot", "start": 8, "stop": 6, "step": -1}]}"#;
    let cases = [
        (integers("published_ms", &[900, 1_500], ["pandas", range]), "slot,published_ms\n8,900\n7,1500\n"),
        (
            integers("published_ms", &[900_000, 1_500_000], ["ARROW:schema", DURATIONS]),
            "published_ms\n900\n1500\n",
        ),
        (integers("propagation_slot_start_diff", &[900, 1_500], ["", ""]), "published_ms\n900\n1500\n"),
    ];
    for (file, table) in cases {
        let [found, expected] = [read(SLOTS, "t.parquet", file), read(SLOTS, "t.csv", table)];
        assert!(found.expect(table).0 == expected.expect(table).0, "{table}");
    }
}
