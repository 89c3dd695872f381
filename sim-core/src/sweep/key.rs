//! The name of a run, by which every command finds it.

use super::cache::file_version;
use super::store::hash;
use super::workers::lock;
use sim_model::kernel::encode;
use sim_model::model::Model;
use sim_model::workload::params::WorkloadPlan;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Mutex;

/// A hash of what determines the result of a run, except for the engine. `source` is the run whose block contents it repeats.
///
/// The name of an arm is no part of it. A run that would repeat its own contents is the run that makes them.
pub fn run_key(model: &Model, source: Option<&Model>) -> String {
    let key = model_hash(model);
    match source.map(model_hash) {
        Some(source) if source != key => hash(format!("{key} pinned {source}").as_bytes()),
        _ => key,
    }
}

fn model_hash(model: &Model) -> String {
    let mut model = Model { name: "base".to_owned(), ..model.clone() };
    // Recorded blocks count by their contents, so that a folder finds its runs wherever the files are.
    for chain in &mut model.chains {
        if let WorkloadPlan::Blocks(recorded) | WorkloadPlan::Fused(recorded) = &mut chain.workload {
            recorded.files.iter_mut().for_each(|file| *file = file_hash(Path::new(file)));
        }
    }
    hash(encode::json(&model).expect("a model can be written").as_bytes())
}

/// The hash of a file's bytes, or of its absence if it cannot be read. The GUI outlives edits, so each version is hashed.
fn file_hash(path: &Path) -> String {
    static KNOWN: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());
    let read = || std::fs::read(path).map_or_else(|_| "absent".to_owned(), |bytes| hash(&bytes));
    match file_version(path) {
        Some(version) => lock(&KNOWN).entry(version).or_insert_with(read).clone(),
        None => read(),
    }
}
