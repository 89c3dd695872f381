//! Block contents that all points of a replication repeat.
//!
//! They come from the scenario with only those axes applied that change the workload, run with the
//! replication's seed. So points that differ in bandwidth execute the same blocks, and points that differ in the
//! gas limit each get contents made for theirs. Kept in the folder, so that every process pays once.

use super::claims::Claims;
use super::key::run_key;
use super::load::Sweep;
use super::outputs::back_up;
use super::producer::Producer;
use super::run_file::StoredRun;
use super::runner::{guarded, simulate};
use super::store::{ENGINE, Store, StoreError, io_error, sealed, unsealed, write_whole};
use super::workers::{self, lock};
use sim_engine::chain::transaction::TxId;
use sim_engine::simulation::experiment::{Contents, Role, same_contents};
use sim_model::model::Model;
use sim_scenario::ScenarioError;
use sim_scenario::overrides::Override;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

const FORMAT: &str = "lightcone-contents/1";
/// The prefix of claims on contents.
const CLAIM: &str = "contents-";

/// What a call knows of a source run.
#[derive(Default)]
struct Source {
    contents: Option<Result<Contents, String>>,
    /// The run, if this call has made it.
    made_run: Option<StoredRun>,
}

pub(super) struct ContentsCache<'a> {
    store: &'a Store,
    producer: &'a Producer<'a>,
    claims: &'a Claims,
    cancel: &'a AtomicBool,
    sources: Mutex<BTreeMap<String, Arc<Mutex<Source>>>>,
}

impl<'a> ContentsCache<'a> {
    pub(super) fn new(
        store: &'a Store,
        producer: &'a Producer<'a>,
        claims: &'a Claims,
        cancel: &'a AtomicBool,
    ) -> Self {
        Self { store, producer, claims, cancel, sources: Mutex::default() }
    }

    /// The contents of a source run: from memory, from the folder, from the cache, or made now; another call that makes them is
    /// waited for.
    pub(super) fn get(&self, model: &Model) -> Result<Result<Contents, String>, StoreError> {
        let key = run_key(model, None);
        let source = Arc::clone(lock(&self.sources).entry(key.clone()).or_default());
        // Held throughout, so that the other threads of this call wait here.
        let mut source = lock(&source);
        if let Some(known) = &source.contents {
            return Ok(known.clone());
        }
        let file = self.store.memory.is_none().then(|| path(self.store, &key));
        let find = || {
            let in_folder = file.as_ref().and_then(|file| decode(&std::fs::read(file).ok()?));
            Ok(in_folder.or_else(|| self.producer.find_contents(&key)).map(|contents| (Ok(contents), None)))
        };
        let make = || match guarded(|| simulate(self.producer, &key, model, Role::Base, self.cancel)) {
            Ok(made) => {
                let contents = made.contents.unwrap_or_default();
                if let Some((file, folder)) = file.as_ref().and_then(|file| Some((file, file.parent()?))) {
                    std::fs::create_dir_all(folder).map_err(io_error("create", folder))?;
                    if file.exists() {
                        back_up(&self.store.dir, "contents", file)?;
                    }
                    write_whole(file, &encode(&contents))?;
                }
                Ok((Ok(contents), Some(made.run)))
            }
            Err(error) => Ok((Err(error), None)),
        };
        let mut results = workers::map([format!("{CLAIM}{key}")], NonZeroUsize::MIN, |claim, _| {
            self.claims.find_or_make(claim, find, make)
        })?;
        let (contents, made_run) = results.remove(0);
        *source = Source { contents: Some(contents.clone()), made_run };
        Ok(contents)
    }

    /// The run of this name, if this call has made it for its contents. It waits for one that is being made.
    pub(super) fn made_run(&self, key: &str) -> Option<StoredRun> {
        let source = Arc::clone(lock(&self.sources).get(key)?);
        lock(&source).made_run.clone()
    }
}

/// By chain and slot, the producer and the sequence number of each transaction.
type Written = Vec<BTreeMap<u32, Vec<(u32, u64)>>>;

/// The bytes of a file of contents.
pub(super) fn encode(contents: &Contents) -> Vec<u8> {
    let ids = |ids: &Arc<[TxId]>| ids.iter().map(|id| (id.producer, id.sequence)).collect::<Vec<_>>();
    let written: Written =
        contents.iter().map(|chain| chain.iter().map(|(slot, list)| (*slot, ids(list))).collect()).collect();
    sealed(FORMAT, &serde_json::to_vec(&written).expect("numbers can be written"))
}

/// Reads a file of contents; `None` if it is damaged.
pub(super) fn decode(bytes: &[u8]) -> Option<Contents> {
    let written: Written = serde_json::from_slice(unsealed(FORMAT, bytes)?).ok()?;
    let id = |(producer, sequence)| TxId { producer, sequence };
    let chain = |chain: BTreeMap<u32, Vec<(u32, u64)>>| {
        Arc::new(chain.into_iter().map(|(slot, ids)| (slot, ids.into_iter().map(id).collect())).collect())
    };
    Some(Arc::new(written.into_iter().map(chain).collect()))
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

/// For each point, how many runs of one replication execute new blocks, and how many repeat blocks. Points share the run that makes
/// their contents, which may be one of them.
///
/// # Errors
/// A model cannot be made.
pub fn runs_by_point(sweep: &Sweep) -> Result<Vec<[u32; 2]>, ScenarioError> {
    let mut sources = BTreeSet::new();
    let runs = |point: usize| -> Result<[u32; 2], ScenarioError> {
        let Recipe { model, source, .. } = Recipe::new(sweep, point)?;
        let Some(source) = source else { return Ok([1, 0]) };
        let key = run_key(&source, None);
        let repeats = key != run_key(&model, None);
        Ok([sources.insert(key), repeats].map(u32::from))
    };
    (0..sweep.points.len()).map(runs).collect()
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
