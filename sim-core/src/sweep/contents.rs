//! Block contents that all points of a replication repeat.
//!
//! They come from the scenario with only those axes applied that change the workload, run with the
//! replication's seed. So points that differ in bandwidth execute the same blocks, and points that differ in the
//! gas limit each get contents made for theirs. Kept in the folder, so that every process pays once.

use super::claims::Claims;
use super::load::Sweep;
use super::runner::{run_key, simulate};
use super::store::{ENGINE, Store, StoreError, io_error, sealed, unsealed, write_whole};
use super::workers::{self, lock};
use sim_engine::chain::transaction::TxId;
use sim_engine::simulation::Resources;
use sim_engine::simulation::experiment::same_contents;
use sim_engine::workload::users::Pinned;
use sim_model::model::Model;
use sim_scenario::ScenarioError;
use sim_scenario::overrides::Override;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

const FORMAT: &str = "lightcone-contents/1";
/// The prefix of claims on contents.
const CLAIM: &str = "contents-";

type Shared = Arc<Vec<Arc<Pinned>>>;
type Slot = Arc<Mutex<Option<Result<Shared, String>>>>;

pub(super) struct ContentsCache<'a> {
    store: &'a Store,
    resources: Resources,
    claims: &'a Claims,
    made: Mutex<BTreeMap<String, Slot>>,
}

impl<'a> ContentsCache<'a> {
    pub(super) fn new(store: &'a Store, resources: &Resources, claims: &'a Claims) -> Self {
        Self { store, resources: resources.clone(), claims, made: Mutex::default() }
    }

    /// The contents of a source run: from memory, from the folder, or made now; another call that makes them is waited
    /// for.
    pub(super) fn get(&self, source: &Model) -> Result<Result<Shared, String>, StoreError> {
        let key = run_key(source, None);
        let slot = Arc::clone(lock(&self.made).entry(key.clone()).or_default());
        // Held throughout, so that the other threads of this call wait here.
        let mut slot = lock(&slot);
        if let Some(known) = &*slot {
            return Ok(known.clone());
        }
        let make = || {
            let made = simulate(source, &self.resources, Some(&self.store.dir), |simulation| {
                Arc::new(simulation.contents())
            });
            made.iter().try_for_each(|contents| self.write(&key, contents))?;
            Ok(made)
        };
        let mut results = workers::map([format!("{CLAIM}{key}")], NonZeroUsize::MIN, |claim, _| {
            self.claims.find_or_make(claim, || Ok(self.read(&key).map(Ok)), make)
        })?;
        Ok(slot.insert(results.remove(0)).clone())
    }

    /// Keeps the contents of a run that this call has made, so that it is not simulated again as a source.
    pub(super) fn offer(&self, key: &str, contents: Vec<Arc<Pinned>>) {
        let slot = Arc::new(Mutex::new(Some(Ok(Arc::new(contents)))));
        lock(&self.made).entry(key.to_owned()).or_insert(slot);
    }

    fn read(&self, key: &str) -> Option<Shared> {
        let bytes = std::fs::read(path(self.store, key)).ok()?;
        let body = unsealed(FORMAT, &bytes)?;
        type Written = Vec<BTreeMap<u32, Vec<(u32, u64)>>>;
        let written: Written = serde_json::from_slice(body).ok()?;
        let id = |(producer, sequence)| TxId { producer, sequence };
        let chain = |chain: BTreeMap<u32, Vec<(u32, u64)>>| {
            Arc::new(chain.into_iter().map(|(slot, ids)| (slot, ids.into_iter().map(id).collect())).collect())
        };
        Some(Arc::new(written.into_iter().map(chain).collect()))
    }

    fn write(&self, key: &str, contents: &Shared) -> Result<(), StoreError> {
        let path = path(self.store, key);
        if let Some(folder) = path.parent() {
            std::fs::create_dir_all(folder).map_err(io_error("create", folder))?;
        }
        let ids = |ids: &Arc<[TxId]>| ids.iter().map(|id| (id.producer, id.sequence)).collect::<Vec<_>>();
        let chains: Vec<BTreeMap<u32, Vec<(u32, u64)>>> = contents
            .iter()
            .map(|chain| chain.iter().map(|(slot, list)| (*slot, ids(list))).collect())
            .collect();
        let body =
            serde_json::to_vec(&chains).map_err(std::io::Error::other).map_err(io_error("write", &path))?;
        write_whole(&path, &sealed(FORMAT, &body))
    }
}

fn path(store: &Store, key: &str) -> PathBuf {
    store.dir.join("contents").join(ENGINE).join(key)
}

/// Whether the subject of a claim exists: a run or contents.
pub(super) fn is_made(store: &Store, claim: &str) -> bool {
    claim.strip_prefix(CLAIM).map_or_else(|| store.run_path(claim), |key| path(store, key)).is_file()
}

/// What a point's runs are made from: replications differ in their seeds alone.
pub(super) struct Recipe {
    point: usize,
    model: Model,
    /// The run whose contents they repeat.
    source: Option<Model>,
}

impl Recipe {
    /// Resolves a point.
    pub(super) fn new(sweep: &Sweep, point: usize) -> Result<Self, ScenarioError> {
        let model = sweep.model(point, 0)?;
        Ok(Self { point, source: source_of(sweep, point, &model)?, model })
    }

    /// A replication's model, and the model of the run whose contents it repeats.
    pub(super) fn at(&self, sweep: &Sweep, replication: u32) -> (Model, Option<Model>) {
        let seed = sweep.seed_of(&sweep.points[self.point], replication);
        let with_seed = |model: &Model| Model { seed, ..model.clone() };
        (with_seed(&self.model), self.source.as_ref().map(with_seed))
    }

    /// Whether it belongs to this point.
    pub(super) fn is_of(&self, point: usize) -> bool {
        self.point == point
    }
}

/// Of each point, the first one that repeats the same contents, which are made by a run of their own; `None` for a point
/// that makes its own.
///
/// # Errors
/// A model cannot be made.
pub fn repeated(sweep: &Sweep) -> Result<Vec<Option<usize>>, ScenarioError> {
    let mut first: BTreeMap<String, usize> = BTreeMap::new();
    let source_point = |point: usize| -> Result<Option<usize>, ScenarioError> {
        if !sweep.pin_contents {
            return Ok(None);
        }
        let source = Recipe::new(sweep, point)?.source;
        Ok(source.map(|source| *first.entry(run_key(&source, None)).or_insert(point)))
    };
    (0..sweep.points.len()).map(source_point).collect()
}

/// The run whose contents a run of a sweep repeats; `None` if it makes its own.
fn source_of(sweep: &Sweep, point: usize, model: &Model) -> Result<Option<Model>, ScenarioError> {
    let users = model.chains.iter().any(|c| c.workload.users().is_some());
    if !sweep.pin_contents || !users {
        return Ok(None);
    }
    let base = sweep.plan_with(&[], model.seed)?;
    let mut changes: Vec<Override> = Vec::new();
    for value in sweep.points[point].values.iter().flatten() {
        if !same_contents(&base, &sweep.plan_with(&value.changes, model.seed)?) {
            changes.extend(value.changes.iter().cloned());
        }
    }
    let source = sweep.plan_with(&changes, model.seed)?;
    // Axes may change the workload together though none does alone.
    Ok(same_contents(&source, model).then_some(source))
}
