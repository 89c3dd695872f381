//! Which files decide what a run's file holds. Their hash names the engine, so that results of different engines are
//! never mixed up. A new file counts until it is listed as one that only reads finished runs.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// Folders and files, from the package's folder.
pub const SOURCES: [&str; 9] = [
    "src",
    "model/src",
    "engine/src",
    "scenario/src",
    "report/src",
    "data",
    "derive/src",
    "../parallel-evm/src",
    "../parallel-evm/contracts",
];
/// The file with the versions of all dependencies.
pub const LOCK: &str = "../Cargo.lock";
/// Dependencies of our libraries that only tests, reports, tables or calibration use.
const NOT_IN_RUNS: [&str; 10] = [
    "arbitrary",
    "criterion",
    "maud",
    "nalgebra",
    "parquet",
    "proptest",
    "shuttle",
    "sim-derive",
    "wasm-smith",
    "wat",
];
/// Left out: what chooses plans (a run's plan is in its name), schedules runs, or only reads finished runs.
pub const LEFT_OUT: &[&str] = &[
    "data/model-error.json",
    "engine/src/execution/fit",
    "engine/src/execution/fit.rs",
    "report/src/analysis.rs",
    "report/src/answer",
    "report/src/bottleneck",
    "report/src/bottleneck.rs",
    "report/src/checksums.rs",
    "report/src/error.rs",
    "report/src/figures",
    "report/src/json.rs",
    "report/src/model_error.rs",
    "report/src/outcome.rs",
    "report/src/place.rs",
    "report/src/plot",
    "report/src/provision.rs",
    "report/src/report",
    "report/src/seeds.rs",
    "report/src/sentence.rs",
    "scenario/src/describe.rs",
    "scenario/src/estimate",
    "scenario/src/estimate.rs",
    "scenario/src/shipped.rs",
    "src/compare",
    "src/cost",
    "src/cost.rs",
    "src/explain.rs",
    "src/folder.rs",
    "src/link.rs",
    "src/live",
    "src/live.rs",
    "src/migrate",
    "src/migrate.rs",
    "src/plot.rs",
    "src/request.rs",
    "src/sweep/alike.rs",
    "src/sweep/asked.rs",
    "src/sweep/axis.rs",
    "src/sweep/budget.rs",
    "src/sweep/cache.rs",
    "src/sweep/calibrations.rs",
    "src/sweep/changed.rs",
    "src/sweep/claims.rs",
    "src/sweep/constraint.rs",
    "src/sweep/design.rs",
    "src/sweep/effects.rs",
    "src/sweep/engines.rs",
    "src/sweep/figures",
    "src/sweep/figures.rs",
    "src/sweep/find",
    "src/sweep/grid.rs",
    "src/sweep/inputs.rs",
    "src/sweep/load.rs",
    "src/sweep/merge.rs",
    "src/sweep/mod.rs",
    "src/sweep/outputs.rs",
    "src/sweep/pairing.rs",
    "src/sweep/replicated.rs",
    "src/sweep/report.rs",
    "src/sweep/sensitivity",
    "src/sweep/sentence.rs",
    "src/sweep/spec.rs",
    "src/sweep/tables.rs",
    "src/sweep/warnings.rs",
    "src/sweep/workers.rs",
];

/// The files, sorted.
pub fn files() -> Vec<PathBuf> {
    let mut files = Vec::new();
    SOURCES.iter().for_each(|source| walk(Path::new(source), &mut files));
    files.sort();
    files
}

fn walk(path: &Path, files: &mut Vec<PathBuf>) {
    // File managers and editors leave hidden files behind.
    let is_hidden = path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
    if is_hidden || LEFT_OUT.iter().any(|left_out| Path::new(left_out) == path) {
        return;
    }
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().for_each(|entry| walk(&entry.path(), files)),
        Err(_) => files.push(path.to_owned()),
    }
}

/// The name and version of every package in a lock file that a run can execute: what `sim-core` depends on.
pub fn dependencies(lock: &str) -> BTreeSet<String> {
    let value = |entry: &str, key: &str| {
        entry.lines().find_map(|line| line.strip_prefix(key)).map(|text| text.trim_matches('"').to_owned())
    };
    let package = |entry| Some((value(entry, "name = ")?, value(entry, "version = ")?, entry));
    let packages: Vec<_> = lock.split("[[package]]").filter_map(package).collect();
    let (mut found, mut open) = (BTreeSet::new(), vec!["sim-core"]);
    // A dependency is written as its name, and with its version if there are several.
    while let Some(wanted) = open.pop() {
        for (name, version, entry) in packages.iter().filter(|(name, ..)| wanted.starts_with(name)) {
            let id = format!("{name} {version}");
            if (wanted == name || wanted.split(" (").next() == Some(&id)) && found.insert(id) {
                let is_ours = value(entry, "source = ").is_none();
                let listed = entry.lines().filter_map(|line| line.strip_prefix(" \"")?.strip_suffix("\","));
                let is_in_runs =
                    |own: &&str| !NOT_IN_RUNS.iter().any(|name| own.split(' ').next() == Some(name));
                open.extend(listed.filter(|own| !is_ours || is_in_runs(own)));
            }
        }
    }
    found
}
