//! gzip, cloudping's JSON, and notations that are not read.

use super::Desk;
use super::network::{assert_refused, assert_says};
use flate2::Compression;
use flate2::write::GzEncoder;
use sim_core::Scenario;
use std::io::Write;

pub const CLOUDPING: &str = r#"{"metadata": {"percentile": "p_50", "unit": "milliseconds"}, "data": {
"eu-west-1": {"eu-west-1": 2, "us-east-1": 70},
"us-east-1": {"us-east-1": 4, "eu-west-1": 71.5}}}"#;

pub fn gzip(text: &str) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(text.as_bytes()).and_then(|()| encoder.finish()).expect("in memory")
}

#[test]
fn every_table_can_be_gzipped() {
    for (lines, table) in [
        ("nodes: (from: \"t.csv\"), network: (topology: FullMesh)", "\u{feff}city\nLondon\nTokyo\n"),
        ("nodes: (count: 3), network: (topology: File(\"t.csv\"))", "0,1\n1,2\n"),
        ("nodes: (regions: \"t.csv\")", "London,1\nTokyo,2\n"),
        ("nodes: (hardware: \"t.csv\")", "class,mbps,cores\nhome,10,2\n"),
        ("nodes: (hardware: \"t.csv#home\")", "class,mbps,cores\nhome,10,2\n"),
        ("network: (latency: RoundTrip(\"t.csv\"))", "from,to,ms\nLondon,Tokyo,212\n"),
    ] {
        let desk = Desk::new();
        // In two members, as `cat a.gz b.gz` leaves it.
        desk.put("t.csv", table).put("t.csv.gz", [gzip(&table[..4]), gzip(&table[4..])].concat());
        let zipped = format!("{:?}", desk.model(&lines.replace(".csv", ".csv.gz")));
        assert_eq!(zipped.replace(".gz", ""), format!("{:?}", desk.model(lines)));
    }
}

#[test]
fn truncated_and_oversized_gzip_is_refused() {
    let refusal = |content: &[u8]| {
        Desk::new().put("t.csv.gz", content).load("nodes: (regions: \"t.csv.gz\")", &[]).expect_err("refused")
    };
    let whole = gzip("stake\n1\n2\n3\n");
    for length in 2..whole.len() {
        assert_says(&refusal(&whole[..length]), "damaged or truncated");
    }
    assert_says(&refusal(b"stake\n1\n2\n3\n"), "remove `.gz`");
    assert_says(&refusal(&gzip(&"\n".repeat(1 << 20)).repeat(65)), "over 64 MiB");
}

#[test]
fn cloudpings_json_is_read_as_round_trips() {
    let desk = Desk::new();
    let halved = Ok(vec![vec![1_000_000, 35_000_000], vec![35_750_000, 2_000_000]]);
    let older = r#"[{"region": "x", "averages": [{"regionTo": "y", "average": 70}, {"regionTo": "x", "average": 2}]},
        {"region": "y", "averages": [{"regionTo": "x", "average": "71.5"}, {"regionTo": "y", "average": 4}]}]"#;
    for json in [older, r#"{"y": {"y": 4, "x": 71.5}, "x": {"x": 2, "y": 70}}"#, CLOUDPING] {
        assert_eq!(desk.round_trips(json), halved, "{json}");
    }
    let one_way = desk.network("network: (latency: OneWay(\"pings.csv\"))").expect("read");
    assert_says(&one_way.warnings, "calls its values round trips");
    for (from, to, says) in [
        ("71.5", "-3", "pings.csv:3:44: -3 is no latency"),
        ("71.5", "[1]", "this is JSON, but not a table of latencies"),
        ("milliseconds", "seconds", "must be in milliseconds"),
        ("\"eu-west-1\": 2", "\"us-east-1\": 2", "given twice"),
    ] {
        assert_says(&desk.round_trips(CLOUDPING.replace(from, to)).expect_err(says), says);
    }
    assert_refused(CLOUDPING, "", "this looks like JSON");
}

#[test]
fn case_does_not_matter_in_the_names_of_regions() {
    for table in [
        ",LONDON,TOKYO\nLondon,1,212\nTokyo,212,1\n",
        "from,to,ms\nLondon,LONDON,1\nlondon,Tokyo,212\nTOKYO,Tokyo,1\n",
    ] {
        assert_eq!(
            Desk::new().round_trips(table),
            Ok(vec![vec![500_000, 106_000_000], vec![106_000_000, 500_000]])
        );
    }
}

#[test]
fn yaml_and_toml_are_named_as_such() {
    let desk = Desk::new();
    let error = |text| Scenario::load(desk.put("s", text).0.path().join("s")).expect_err(text).to_string();
    for (text, notation) in [
        ("nodes:\n  count: 10\n", "YAML"),
        ("# mine\n---\nversion: 1\n", "YAML"),
        ("[nodes]\ncount = 10\n", "TOML"),
    ] {
        assert_says(&error(text), &format!("{notation}; scenarios and sweeps are written in RON or JSON"));
    }
    assert!(!error("version: 1,\nnodes: (count: 10)").contains("YAML"));
}
