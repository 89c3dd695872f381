//! Result folders are read back as they were written, or not at all.

use crate::fleet_support;
use crate::observe_support;
use crate::{common, streaming};

use observe_support::{Shape, arms, meta, run};
use sim_core::reader::{self, ReadError};
use sim_core::{
    Change, Intervention, Model, Monitor, RunRecord, Simulation, WriteOptions, analyse, read_results,
    run_models, write_results,
};
use sim_model::net::params::Scope;
use sim_model::records::record::{FeeRecord, TopologyStats};
use sim_report::figures;
use sim_report::json::FORMAT;
use sim_report::tables::scan::{Cell, CellType, Table};
use sim_report::tables::{self, Column, Get, blocks, writer};
use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

fn written(dir: &Path, records: &[RunRecord]) -> PathBuf {
    let folder = dir.join("results");
    write_results(&folder, records, &analyse(records), &meta(), &WriteOptions::default()).unwrap();
    folder
}

/// A record as a folder can hold it.
fn kept(record: &RunRecord) -> RunRecord {
    let mut record = record.clone();
    for block in &mut record.blocks {
        block.execution.work.clear();
        // Payments are stored with the transactions.
        let FeeRecord { metered_gas, hot_gas, hot_surcharge_wei, turned_away, .. } = block.fees;
        block.fees =
            FeeRecord { metered_gas, hot_gas, hot_surcharge_wei, turned_away, ..FeeRecord::default() };
    }
    // What did not happen is null.
    for row in record.node_blocks.iter_mut().filter(|row| row.arrived_ns.is_none()) {
        (row.hops, row.to_verified) = Default::default();
    }
    record
}

fn assert_same(written: &RunRecord, read: &RunRecord) {
    // Field by field: a record as a whole has no equality, and this says what differs.
    assert_eq!(written.model, read.model);
    assert_eq!(
        (&written.digest, written.end_ns, written.events, written.observed_every),
        (&read.digest, read.end_ns, read.events, read.observed_every)
    );
    let near = |a: f64, b: f64| (a - b).abs() <= 4.0 * f64::EPSILON * a.abs();
    // Numbers of the graph are means: as text they may lose their last bit.
    let (a, b) = (&written.topology, &read.topology);
    assert!(near(a.degree_mean, b.degree_mean) && near(a.clustering, b.clustering), "{a:?} {b:?}");
    let exact = |t: &TopologyStats| (t.edges, t.degree_min, t.degree_max, t.diameter_hops);
    assert_eq!((exact(a), written.mesh), (exact(b), read.mesh));
    assert_eq!((written.lost_bytes, &written.warnings), (read.lost_bytes, &read.warnings));
    assert_eq!(written.nodes, read.nodes);
    assert_eq!(written.blocks, read.blocks);
    assert_eq!(written.node_blocks, read.node_blocks);
    assert_eq!(written.transactions, read.transactions);
}

fn round_trip(records: &[RunRecord]) {
    let dir = tempfile::tempdir().unwrap();
    let read = read_results(&written(dir.path(), records)).unwrap();
    assert_eq!(read.records.len(), records.len());
    for (a, b) in records.iter().zip(&read.records) {
        assert_same(&kept(a), b);
    }
    assert_eq!(read.manifest.scenario, meta().scenario_name);
    // So every number and figure is the same, too.
    let numbers = |records: &[RunRecord]| serde_json::to_string(&analyse(records)).unwrap();
    assert_eq!(numbers(records), numbers(&read.records));
    for (a, b) in figures::all(records).iter().zip(figures::all(&read.records)) {
        assert_eq!((a.name, &a.svg, a.table.csv()), (b.name, &b.svg, b.table.csv()));
    }
}

#[test]
fn made_up_records_come_back_as_they_were() {
    round_trip(&arms());
    round_trip(&[run(&Shape { broadcast: true, observed_every: 7, ..Shape::default() })]);
    round_trip(&[run(&Shape { blocks: 0, warm_up: 0, ..Shape::default() })]);
}

#[test]
fn records_of_real_runs_come_back_as_they_were() {
    let mut base = common::small_model(40);
    base.interventions = vec![
        Intervention { at_ns: 3_700_000_000, change: Change::Kill { of: Scope::Region(0) } },
        Intervention { at_ns: 7_100_000_000, change: Change::Restore { of: Scope::Region(0) } },
    ];
    let mut arm = Model { name: "half latency".into(), ..base.clone() };
    arm.network.latency_scale_ppm /= 2;
    round_trip(&run_models(&[base.clone(), arm], NonZeroUsize::MIN, &Monitor::new(2)).unwrap());
    let payloads = common::broadcast(50, 8, 50_000);
    round_trip(&run_models(&[payloads], NonZeroUsize::MIN, &Monitor::new(1)).unwrap());
}

/// A fleet with all that tables have: a market, searchers, bridges, nodes that derive.
const FLEETS: [&str; 2] = [
    "count: 2, sequencers: 1, liquidity: Equal, derivers: 3, economy: (market: (arbitrageurs: 1), \
        bridges: [Intents(name: \"bridge\", inventory: 0.1, repay: \"10 s\")], \
        classes: [(name: \"move\", rate: \"1 tx/s\", policy: Travel(strategy: Move()))]), proof: Off,
     demand: (rate: \"6 tx/s\", mix: { \"swap\": 1 }, instances: 2, trade: (median: 0.0001)), batch: (max_delay: \"10 s\")",
    "liquidity: Equal, economy: (worth_eth: 60, market: (arbitrageurs: 1, searchers: (count: 1), providers: (count: 1))),
     demand: (rate: \"6 tx/s\", mix: { \"swap\": 1 }, instances: 2, trade: (median: 0.0001)), proof: Off",
];

#[test]
fn rollups_and_bridges_come_back_with_the_same_answer_and_figures() {
    for fleet in FLEETS {
        let model = fleet_support::parse(8, fleet).unwrap();
        let records = [fleet_support::run(model)];
        let dir = tempfile::tempdir().unwrap();
        let read = read_results(&written(dir.path(), &records)).unwrap();
        let (before, after) = (&records[0].rollups, &read.records[0].rollups);
        assert!(!before.transactions.is_empty() && !before.batches.is_empty());
        assert_eq!(before.batches.len(), after.batches.len());
        assert_eq!((&before.derivations, &before.trips.len()), (&after.derivations, &after.trips.len()));
        assert_eq!((&before.crossings, &before.inventories), (&after.crossings, &after.inventories));
        assert_eq!(before.blob_blocks, after.blob_blocks);
        for (a, b) in before.transactions.iter().zip(&after.transactions) {
            assert_eq!((&a.derived_ns, &a.legs, a.paid, a.party), (&b.derived_ns, &b.legs, b.paid, b.party));
        }
        assert_eq!(analyse(&records).answer, analyse(&read.records).answer);
        for (a, b) in figures::all(&records).iter().zip(figures::all(&read.records)) {
            assert_eq!((a.name, a.table.csv()), (b.name, b.table.csv()));
        }
    }
}

#[test]
fn folders_of_the_first_release_open_whole() {
    let in_repository = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../headless/tests/release/result");
    let external = |name| Some((name, common::test_data(&format!("compat/results/{name}"))?));
    for (name, folder) in
        ["quickstart", "bridges"].into_iter().filter_map(external).chain([("small", in_repository)])
    {
        let read = read_results(&folder).unwrap_or_else(|error| panic!("{error}"));
        let has_rollups = read.records.iter().any(|run| !run.rollups.transactions.is_empty());
        assert_eq!(has_rollups, name == "bridges");
        let answer = analyse(&read.records).answer;
        assert_eq!(answer.base[0].starts_with("Journeys"), has_rollups, "{answer}");
        assert!(figures::all(&read.records).len() >= 8, "{name}");
    }
}

#[test]
fn a_half_folder_or_none_is_refused_by_name() {
    let dir = tempfile::tempdir().unwrap();
    let error = |path: &Path| read_results(path).unwrap_err().to_string();
    assert!(error(dir.path()).contains("not a finished result folder"), "{}", error(dir.path()));
    assert!(error(&dir.path().join("nowhere")).contains("nowhere"));
    let folder = written(dir.path(), &arms());
    for table in ["nodes", "blocks", "node_blocks", "transactions"] {
        let path = folder.join(format!("{table}.parquet"));
        let bytes = fs::read(&path).unwrap();
        fs::remove_file(&path).unwrap();
        assert!(error(&folder).contains(&format!("{table}.parquet")), "{}", error(&folder));
        fs::write(&path, &bytes[..bytes.len() / 2]).unwrap();
        assert!(error(&folder).contains(&format!("{table}.parquet")), "{}", error(&folder));
        // The wrong table under the right name.
        fs::copy(folder.join("series.parquet"), &path).unwrap();
        assert!(error(&folder).contains("another version"), "{}", error(&folder));
        fs::write(&path, &bytes).unwrap();
    }
    read_results(&folder).unwrap();
}

#[test]
fn a_folder_of_another_version_is_refused_with_both_versions() {
    let dir = tempfile::tempdir().unwrap();
    let folder = written(dir.path(), &arms());
    let manifest = folder.join("manifest.json");
    let text = fs::read_to_string(&manifest).unwrap();
    fs::write(&manifest, text.replace("lightcone-result/2", "lightcone-result/9")).unwrap();
    let error = read_results(&folder).unwrap_err();
    assert!(matches!(error, ReadError::Format { .. }));
    let error = error.to_string();
    assert!(error.contains("lightcone-result/9") && error.contains("lightcone-result/2"), "{error}");
    // A field that is missing is named, with its line.
    fs::write(&manifest, text.replacen("\"observed_every\"", "\"observed_seldom\"", 1)).unwrap();
    let error = read_results(&folder).unwrap_err().to_string();
    assert!(error.contains("observed_every") && error.contains("line"), "{error}");
    fs::write(&manifest, "{\"format\": [").unwrap();
    assert!(matches!(read_results(&folder).unwrap_err(), ReadError::Manifest { .. }));
    fs::write(&manifest, text).unwrap();
    assert_eq!(reader::read_manifest(&folder).unwrap().arms.len(), 4);
}

#[test]
fn damaged_bytes_are_an_error_or_other_numbers_but_never_a_panic() {
    let dir = tempfile::tempdir().unwrap();
    let folder = written(dir.path(), &[run(&Shape { nodes: 12, blocks: 4, ..Shape::default() })]);
    let path = folder.join("blocks.parquet");
    let sound = fs::read(&path).unwrap();
    let mut refused = 0;
    for at in (0..sound.len()).step_by(sound.len() / 150 + 1) {
        let mut bytes = sound.clone();
        bytes[at] ^= 0x55;
        fs::write(&path, bytes).unwrap();
        refused += u32::from(read_results(&folder).is_err());
    }
    assert!(refused > 20, "{refused}");
}

/// Reads a folder in this `format` whose table of blocks lacks a column, or has other values in it.
fn with_block_column(format: &str, name: &str, value: Option<u64>) -> Result<RunRecord, String> {
    let (dir, records) =
        (tempfile::tempdir().unwrap(), [run(&Shape { nodes: 12, blocks: 4, ..Shape::default() })]);
    let folder = written(dir.path(), &records);
    let manifest = folder.join("manifest.json");
    fs::write(&manifest, fs::read_to_string(&manifest).unwrap().replace(FORMAT, format)).unwrap();
    let mut columns = blocks::block_columns();
    columns.retain(|column| column.name != name);
    // The value 0 stands for null.
    let get = |value: u64| Get::Nth(|_, value| Some(value as u64).filter(|value| *value > 0), value as usize);
    columns.extend(value.map(|value| Column {
        name: name.into(),
        unit: "-",
        meaning: "".into(),
        get: get(value),
    }));
    let mut file = fs::File::create(folder.join("blocks.parquet")).unwrap();
    writer::write(&mut file, &columns, || blocks::block_rows(&records)).unwrap();
    read_results(&folder).map(|mut read| read.records.remove(0)).map_err(|error| error.to_string())
}

#[test]
fn only_columns_that_a_release_lacks_have_defaults_and_a_bad_cell_is_named() {
    assert_eq!(
        with_block_column(FORMAT, "access_list_bytes", Some(7)).unwrap().blocks[0].access_list_bytes,
        7
    );
    assert_eq!(
        with_block_column("lightcone-result/1", "access_list_bytes", None).unwrap().blocks[0]
            .access_list_bytes,
        0
    );
    assert!(with_block_column("lightcone-result/1", "final_p90_ns", None).is_err());
    for (name, value, message) in [
        ("access_list_bytes", None, "column `access_list_bytes` is missing"),
        ("final_p90_ns", None, "column `final_p90_ns` is missing"),
        ("uncle", Some(1), "column `uncle` has another type"),
        ("gas_used", Some(0), "row 0: `gas_used` has no value"),
        ("cores", Some(1 << 32), "row 0: `cores` cannot be 4294967296"),
    ] {
        let error = with_block_column(FORMAT, name, value).map(drop).unwrap_err();
        assert!(error.contains("blocks.parquet") && error.contains(message), "{error}");
    }
}

#[test]
fn a_scan_visits_the_cells_of_the_file_and_streamed_transactions_too() {
    let dir = tempfile::tempdir().unwrap();
    let mut simulation = Simulation::of(streaming::small(&["run.blocks=100"])).unwrap();
    simulation.stream_to(dir.path(), true);
    simulation.run().unwrap();
    let records = [simulation.finish()];
    assert!(!records[0].streamed.is_empty());
    let folder = written(dir.path(), &records);
    for table in Table::all() {
        // In reverse, to see that cells come in the order that was asked for.
        let (chosen, columns): (Vec<_>, Vec<_>) = table.columns().into_iter().enumerate().rev().unzip();
        let (mut scanned, mut stored) = (Vec::new(), Vec::new());
        table.scan(&records[0], &chosen, |cells| scanned.extend_from_slice(cells));
        tables::reader::read(&folder.join(format!("{}.parquet", table.name())), |group| {
            for (row, column) in
                (0..group.rows).flat_map(|row| columns.iter().map(move |column| (row, column)))
            {
                let cell = match column.cell_type {
                    CellType::Integer => group.numbers(&column.name)?[row].map(Cell::Integer),
                    CellType::Real => group.reals(&column.name)?[row].map(Cell::Real),
                    CellType::Bool => group.maybe_truths(&column.name)?[row].map(Cell::Bool),
                    _ => group.texts(&column.name)?[row].clone().map(Cell::Text),
                };
                stored.push(cell.unwrap_or(Cell::Null));
            }
            Ok(())
        })
        .unwrap();
        assert!(scanned == stored, "{}", table.name());
    }
    let mut rows = 0;
    Table::named("transactions").unwrap().scan(&records[0], &[], |_| rows += 1);
    assert_eq!(rows, records[0].streamed.len() + records[0].transactions.len());
}
