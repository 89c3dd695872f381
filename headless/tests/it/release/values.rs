//! Stored files of all releases keep the same values under the same names.

use super::{copy, fine, fixture, kept};
use parquet::file::reader::SerializedFileReader;
use serde_json::Value;
use sim_core::reader::read_manifest;
use sim_core::sweep::find;
use sim_core::{
    Monitor, ReportMeta, RunRecord, Scenario, WriteOptions, analyse, read_results, run_models, summarise,
    write_results,
};
use sim_model::execution::profile;
use sim_model::net::message::MessageKind;
use sim_model::records::record::Resource;
use sim_model::records::warnings::RunWarningKind;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

/// Values by the name of their column or JSON field.
pub type Values = BTreeMap<String, Vec<String>>;

/// Folders from the repository, and those from `LIGHTCONE_DATA` that exist.
fn folders(shipped: &[&str], external: &[&str]) -> Vec<PathBuf> {
    shipped.iter().copied().map(fixture).chain(external.iter().copied().filter_map(kept)).collect()
}

/// All columns of a folder's tables, as `TABLE.COLUMN`. A table with a row per metric adds the metric to the name.
pub(super) fn tables(folder: &Path) -> Values {
    let mut values = Values::new();
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    for path in paths.filter(|path| path.extension().is_some_and(|e| e == "parquet")) {
        let table = path.file_stem().unwrap().display();
        for row in SerializedFileReader::new(File::open(&path).unwrap()).unwrap() {
            let cells = row.unwrap().into_columns();
            let metric = cells.iter().find(|(column, _)| column == "metric");
            let metric = metric.map_or(String::new(), |(_, name)| format!(" of {name}"));
            for (column, cell) in cells {
                values.entry(format!("{table}.{column}{metric}")).or_default().push(cell.to_string());
            }
        }
    }
    values
}

/// All leaves of a JSON value, by their path without array indices.
fn leaves(value: &Value) -> Values {
    fn walk(value: &Value, path: &str, into: &mut Values) {
        match value {
            Value::Object(fields) => {
                fields.iter().for_each(|(key, field)| walk(field, &format!("{path}.{key}"), into))
            }
            Value::Array(items) => items.iter().for_each(|item| walk(item, path, into)),
            leaf => into.entry(path.to_owned()).or_default().push(leaf.to_string()),
        }
    }
    let mut values = Values::new();
    walk(value, "", &mut values);
    values
}

pub(super) fn json(path: &Path) -> Value {
    serde_json::from_str(&fs::read_to_string(path).unwrap()).unwrap()
}

/// One line for each stored name whose values differ now, unless it begins with one of `exempt`. New names may appear.
fn changes(source: &Path, stored: &Values, now: &Values, exempt: &[&str]) -> String {
    assert!(!stored.is_empty(), "{}: nothing to compare", source.display());
    let changed = |(name, stored): (&String, &Vec<String>)| {
        let now = now.get(name).map_or(&[][..], Vec::as_slice);
        let row = (0..stored.len().max(now.len())).find(|row| stored.get(*row) != now.get(*row))?;
        Some(format!(
            "{}: {name}[{row}] was {:?}, is {:?}\n",
            source.display(),
            stored.get(row),
            now.get(row)
        ))
    };
    stored
        .iter()
        .filter(|(name, _)| !exempt.iter().any(|start| name.starts_with(start)))
        .filter_map(changed)
        .collect()
}

/// A setting of a stored plan as today's model names it, or `None` if it only said that something was off.
fn renamed(path: &str, value: &str) -> Option<String> {
    let mut names = path.rsplit('.');
    let (field, group) = (names.next().unwrap(), names.next().unwrap_or_default());
    Some(match (group, field, value) {
        (_, "slow_start_ns" | "validation_ns_per_mb" | "builders", "0")
        | ("connections", "window_bytes", "0")
        | ("proofs", "delay_ns" | "per_mgas_ns", "0") => return None,
        (_, "slow_start_ns", _) => r#"stack "Tcp""#.to_owned(),
        (_, "validation_ns_per_mb", _) => format!("per_mb_ns {value}"),
        (_, "links", r#""FairShare""#) => r#"links "MaxMin""#.to_owned(),
        ("relays", "count", _) => format!("relays {value}"),
        (_, "builders", _) | ("proofs", "provers", _) => format!("count {value}"),
        ("proofs", "bytes", _) => format!(r#"size "{value} B""#),
        ("proofs", "verify_ns", _) => format!(r#"verify "{value} ns""#),
        _ => format!("{field} {value}"),
    })
}

/// The values of a stored plan that its model lacks. They have moved, so only the name of their field and their number count.
fn lost_settings(plan: &Value, model: &Value) -> Vec<String> {
    let by_name = |tree: &Value, name: fn(&str, &str) -> Option<String>| {
        let mut counts = BTreeMap::<String, usize>::new();
        for (path, values) in leaves(tree) {
            for setting in values.iter().filter_map(|value| name(&path, value)) {
                *counts.entry(setting).or_default() += 1;
            }
        }
        counts
    };
    // These only said where a plan kept its hosts and its `counts_redundant`.
    const MARKS: [&str; 4] =
        [r#"protocols "Proof""#, r#"name "hosts""#, "version 1", r#"links "MaxMinCounted""#];
    let kept = by_name(model, |path, value| Some(format!("{} {value}", path.rsplit('.').next().unwrap())));
    let is_lost = |(setting, count): &(String, usize)| {
        kept.get(setting) < Some(count) && !MARKS.contains(&setting.as_str())
    };
    by_name(plan, renamed).into_iter().filter(is_lost).map(|(setting, _)| setting).collect()
}

/// The runs of the models that a result folder stores.
fn run_again(folder: &Path) -> Vec<RunRecord> {
    let models: Vec<_> = read_manifest(folder).unwrap().arms.into_iter().map(|arm| arm.model).collect();
    run_models(&models, NonZeroUsize::MIN, &Monitor::new(models.len())).unwrap()
}

/// Its sequencers prefetched state and computed a root for each flashblock, so its digests differ. They were nearly idle.
#[test]
fn a_stored_economy_runs_again_with_its_shares_costs_and_times() {
    let Some(folder) = kept("000d4c03/results/economy") else { return };
    let (stored, now) = (read_results(&folder).unwrap().records, run_again(&folder));
    assert_eq!([stored.len(), now.len()], [1, 1]);
    let [stored, now] = [&stored[0], &now[0]].map(|record| summarise(record).metrics.metrics);
    for name in ["effective_venues", "economy_cost_gwei", "soft_p50_ms", "verified_p95_ms"] {
        let (then, now) = (stored[name].unwrap(), now[name].unwrap());
        assert!((now / then - 1.0).abs() < 0.01, "{name}: {then}, now {now}");
    }
}

/// Its builders took turns and were other nodes, so its digests differ. On the slow links of its arm, the builder decides whether a
/// block becomes stale.
#[test]
fn a_stored_result_with_builders_of_payloads_runs_again_with_its_blocks_and_times() {
    let Some(folder) = kept("000d4c03/results/hosts") else { return };
    let (stored, now) = (read_results(&folder).unwrap().records, run_again(&folder));
    assert_eq!([stored.len(), now.len()], [2, 2]);
    let blocks = |record: &RunRecord| -> Vec<_> {
        let is_base = record.model.name == stored[0].model.name;
        record
            .blocks
            .iter()
            .map(|block| (block.slot, block.proposer, block.gas_used, is_base && block.canonical))
            .collect()
    };
    let verified_ms = |record: &RunRecord| summarise(record).metrics.metrics["verified_p95_ms"].unwrap();
    for (stored, now) in stored.iter().zip(&now) {
        assert_eq!(blocks(now), blocks(stored));
    }
    assert!((verified_ms(&now[0]) / verified_ms(&stored[0]) - 1.0).abs() < 0.01);
}

#[test]
fn merging_a_stored_sweep_reproduces_its_tables() {
    let mut differences = String::new();
    let external = ["sweep", "283972c/sweep", "edf2b83/sweep", "d97e6862/sweep", "000d4c03/sweep"];
    for stored in folders(&["in-pairs", "second/sweep", "fourth/sweep"], &external) {
        let home = tempfile::tempdir().unwrap();
        let sweep = home.path().join("sweep");
        copy(&stored, &sweep);
        fine("sweep merge {}", &[&sweep]);
        differences += &changes(&stored, &tables(&stored), &tables(&sweep), &[]);
    }
    assert!(differences.is_empty(), "{differences}");
}

#[test]
fn merging_again_repairs_a_table_that_the_second_release_damaged() {
    let home = tempfile::tempdir().unwrap();
    let (stored, sweep) = (fixture("in-pairs"), home.path().join("sweep"));
    copy(&stored, &sweep);
    fs::copy(fixture("second/in-pairs-damaged.parquet"), sweep.join("runs.parquet")).unwrap();
    let differences = || changes(&stored, &tables(&stored), &tables(&sweep), &[]);
    assert!(differences().contains("runs.missed_votes_share"));
    fine("sweep merge {}", &[&sweep]);
    assert_eq!(differences(), "");
}

#[test]
fn a_result_folder_that_is_read_and_written_again_keeps_its_values() {
    let external = [
        "results/quickstart",
        "results/bridges",
        "283972c/results/slot",
        "283972c/results/monad",
        "edf2b83/results/mainnet",
        "edf2b83/results/rollups",
        "d97e6862/results/economy",
        "d97e6862/results/voting",
        "000d4c03/results/economy",
        "000d4c03/results/hosts",
    ];
    let mut differences = String::new();
    for stored in folders(&["result", "second/result", "fourth/results/small"], &external) {
        let read = read_results(&stored).unwrap_or_else(|e| panic!("{e}"));
        let home = tempfile::tempdir().unwrap();
        let again = home.path().join("again");
        let (meta, options) = (ReportMeta::default(), WriteOptions::default());
        write_results(&again, &read.records, &analyse(&read.records), &meta, &options).unwrap();
        let (then, mut now) = (tables(&stored), tables(&again));
        // Up to the fourth release, these were 0 for a block that a node never verified.
        for column in ["node_blocks.blobs_ns", "node_blocks.down_ns", "node_blocks.executing_ns"] {
            let cells = now.get_mut(column).into_iter().flatten().zip(then.get(column).into_iter().flatten());
            for (cell, _) in cells.filter(|(cell, stored)| *cell == "null" && *stored == "0") {
                *cell = "0".to_owned();
            }
        }
        differences += &changes(&stored, &then, &now, &[]);
        // Up to 0.5.0, runs without congestion control were not told that their blocks are beyond the validated size.
        let on_large_blocks: Vec<String> = read
            .records
            .iter()
            .flat_map(|record| summarise(record).warnings)
            .filter(|warning| warning.kind == RunWarningKind::LargeMessages)
            .map(|warning| Value::from(warning.message).to_string())
            .collect();
        for (file, exempt) in [("manifest.json", &[".wall_seconds", ".plan"][..]), ("summary.json", &[])] {
            let [then, mut now] = [&stored, &again].map(|folder| leaves(&json(&folder.join(file))["arms"]));
            if let Some(warnings) = now.get_mut(".warnings") {
                let was_stored =
                    |warning| then.get(".warnings").is_some_and(|stored| stored.contains(&warning));
                warnings.retain(|warning| was_stored(warning.clone()) || !on_large_blocks.contains(warning));
            }
            differences += &changes(&stored.join(file), &then, &now, exempt);
        }
        let [then, now] = [&stored, &again].map(|folder| json(&folder.join("manifest.json"))["arms"].take());
        for (plan, model) in then.as_array().unwrap().iter().zip(now.as_array().unwrap()) {
            assert_eq!(lost_settings(&plan["plan"], &model["model"]), [""; 0], "{}", stored.display());
        }
    }
    assert!(differences.is_empty(), "{differences}");
}

/// Reading and writing again cannot reveal a reordering of these, because both would use the new order.
#[test]
fn arrays_in_the_manifest_and_the_summary_keep_their_order() {
    use MessageKind::{Aggregate, Blob, Block, Control, Transactions, Vote};
    assert_eq!(MessageKind::ALL, [Block, Transactions, Vote, Aggregate, Control, Blob]);
    assert_eq!(MessageKind::ALL.map(|kind| kind as usize), [0, 1, 2, 3, 4, 5]);
    assert_eq!(Resource::ALL.map(Resource::name), ["uplink", "downlink", "latency", "execution", "protocol"]);
}

#[test]
fn answers_of_find_keep_their_values_and_their_scenarios_load() {
    let external = [
        "283972c/find/answers/consensus.payload-07a43059",
        "edf2b83/find/answers/rollups.0.count-faca1ef1",
        "d97e6862/find/answers/network.latency_scale-f03cb370",
        "000d4c03/find/answers/chain.gas_limit-a14dcf46",
    ];
    for stored in folders(&["second/limits", "fourth/find/answers/network.latency_scale-2c608f5d"], &external)
    {
        let read = find::kept::Kept::read(&stored).unwrap();
        let now = leaves(&serde_json::to_value(&read).unwrap());
        assert_eq!(changes(&stored, &leaves(&json(&stored.join("answers.json"))), &now, &[]), "");
        for place in read.places {
            Scenario::load(stored.join(place.scenario.unwrap())).unwrap_or_else(|e| panic!("{e}"));
        }
    }
}

#[test]
fn cost_profiles_keep_their_values() {
    for stored in ["profile.ron", "second/profile.ron"].map(fixture) {
        let text = fs::read_to_string(&stored).unwrap();
        let then = serde_json::to_value(ron::from_str::<ron::Value>(&text).unwrap()).unwrap();
        let now = serde_json::to_value(profile::parse(&text).unwrap()).unwrap();
        assert_eq!(changes(&stored, &leaves(&then), &leaves(&now), &[]), "");
    }
}
