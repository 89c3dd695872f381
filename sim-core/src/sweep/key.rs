//! The name of a run, by which every command finds it.

use super::cache::file_version;
use super::store::hash;
use super::workers::lock;
use sim_model::consensus::beacon::PublicationTime;
use sim_model::kernel::encode;
use sim_model::model::Model;
use sim_model::model::run::StakePlan;
use sim_model::net::params::TopologyPlan;
use sim_model::workload::params::WorkloadPlan;
use std::collections::BTreeMap;
use std::mem::take;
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
    let tables = take_tables(&mut model);
    hash((encode::json(&model).expect("a model can be written") + &tables).as_bytes())
}

/// Empties the long lists of a model, and returns their hashes, which all models with these lists share. A list that is missing
/// here would only be hashed more slowly.
fn take_tables(model: &mut Model) -> String {
    let nodes = &mut model.nodes;
    let mut hashes = vec![take(&mut nodes.hardware).hash(), take(&mut nodes.client_of).hash()];
    if let Some(placed) = &mut nodes.placed {
        hashes.extend([take(&mut placed.regions).hash(), take(&mut placed.classes).hash()]);
    }
    if let StakePlan::Given(stakes) = &mut nodes.stake {
        hashes.push(take(stakes).hash());
    }
    hashes.push(take(&mut model.network.latency.one_way_ns).hash());
    if let TopologyPlan::Given { edges, .. } = &mut model.network.topology {
        hashes.push(take(edges).hash());
    }
    for publication in model.chains.iter_mut().filter_map(|chain| chain.beacon.as_mut()?.publication.as_mut())
    {
        if let PublicationTime::Replayed(slots) = &mut publication.time {
            hashes.push(take(&mut slots.rows).hash());
        }
    }
    format!("{hashes:?}{}", model.origin.as_deref_mut().map(take_tables).unwrap_or_default())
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
