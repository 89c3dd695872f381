//! Runs that other engines have left in a sweep's folder.
//!
//! An engine names a run by its resolved model, and a later one resolves the same files to another model, so it cannot derive the
//! names of earlier runs. They are found by their inputs ([`Sweep::asked`]); those of the first release, which did
//! not store these, by the tables of their folder, by a seed that no other point has, or by a model that is still the
//! same.
//!
//! Must never be true: that a table mixes runs of two engines; that a run counts for a point that it may not belong to.

use super::contents::Recipe;
use super::load::Sweep;
use super::merge::{Finder, MergeError, Merged};
use super::run::run_key;
use super::run_file::{self, StoredRun};
use super::spec::RandomNumbers;
use super::store::{ENGINE, RunFile, Store, StoreError, io_error, write_whole};
use crate::kernel::cold_sort::ColdSort;
use crate::observe::tables::reader;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// An engine that has made runs of a sweep.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Maker {
    /// Hash over its sources.
    pub engine: String,
    /// The version of Lightcone it belongs to, if the folder knows.
    pub version: Option<String>,
}

impl Maker {
    /// This engine.
    pub fn this() -> Self {
        Self { engine: ENGINE.to_owned(), version: Some(env!("CARGO_PKG_VERSION").to_owned()) }
    }

    /// Whether it is this engine.
    pub fn is_this(&self) -> bool {
        self.engine == ENGINE
    }
}

impl std::fmt::Display for Maker {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.engine)?;
        self.version.as_ref().map_or(Ok(()), |version| write!(f, " (Lightcone {version})"))
    }
}

/// Selects the engine whose runs are used.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Whose {
    /// This engine if its runs are complete, otherwise the engine that has the most.
    #[default]
    MostComplete,
    /// The engine whose hash has this prefix.
    Of(String),
}

impl Store {
    /// Engines that have made runs here, with their number; this one first, the others by their hash.
    pub fn makers(&self) -> Vec<(Maker, usize)> {
        let manifest = self.manifest().ok();
        let version = |engine: &str| {
            let manifest = manifest.as_ref()?;
            let last = || (manifest.engine == engine).then(|| manifest.version.clone());
            manifest.engines.get(engine).cloned().or_else(last)
        };
        let mut makers = vec![(Maker::this(), self.files_of(ENGINE).count())];
        makers.retain(|(_, runs)| *runs > 0);
        let others = self.other_engines().into_iter();
        makers.extend(others.map(|(engine, runs)| (Maker { version: version(&engine), engine }, runs)));
        makers
    }
}

/// The runs of another engine in one folder, with indices to look them up.
struct Shelf<'s> {
    store: &'s Store,
    runs: Vec<StoredRun>,
    by_asked: BTreeMap<String, usize>,
    by_key: BTreeMap<String, usize>,
    /// Set if exactly one run has the seed and does not record its inputs.
    by_seed: BTreeMap<u64, Option<usize>>,
    /// Names by point and replication, from tables that the folder has.
    listed: BTreeMap<(usize, u32), String>,
}

impl<'s> Shelf<'s> {
    fn new(store: &'s Store, engine: &str) -> Result<Self, StoreError> {
        let mut runs = Vec::new();
        let mut files: Vec<_> = store.files_of(engine).collect();
        files.cold_sort();
        for path in files {
            let bytes = fs::read(&path).map_err(io_error("read", &path))?;
            runs.extend(run_file::decode(&bytes).filter(|stored| stored.run.engine == engine));
        }
        let (mut by_asked, mut by_key, mut by_seed) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        for (n, StoredRun { run, asked, .. }) in runs.iter().enumerate() {
            by_key.insert(run.key.clone(), n);
            match asked {
                Some(asked) => {
                    by_asked.insert(asked.clone(), n);
                }
                None => {
                    by_seed.entry(run.seed).and_modify(|only| *only = None).or_insert(Some(n));
                }
            }
        }
        let listed = if by_seed.is_empty() { BTreeMap::new() } else { listed(store, engine) };
        Ok(Self { store, runs, by_asked, by_key, by_seed, listed })
    }

    /// The position of a point's run, if it exists.
    fn find(
        &self,
        sweep: &Sweep,
        point: usize,
        replication: u32,
        key: &dyn Fn() -> Option<String>,
    ) -> Option<usize> {
        if let Some(position) = self.by_asked.get(&sweep.asked(point, replication)) {
            return Some(*position);
        }
        let seed = sweep.seed_of(&sweep.points[point], replication);
        // Ends the lookup if no run without recorded inputs has this seed.
        let only = *self.by_seed.get(&seed)?;
        let named = self.listed.get(&(point, replication)).and_then(|key| self.by_key.get(key)).copied();
        let alone = sweep.random_numbers == RandomNumbers::Independent || sweep.points.len() == 1;
        let position =
            named.or_else(|| only.filter(|_| alone)).or_else(|| self.by_key.get(&key()?).copied())?;
        (self.runs[position].run.seed == seed).then_some(position)
    }
}

/// Name of the tables that list an engine's runs.
const LIST: &str = "runs.parquet";

/// The names of an engine's runs by point and replication, as the folder's own table has them; nothing where there is
/// none.
fn listed(store: &Store, engine: &str) -> BTreeMap<(usize, u32), String> {
    let kept = store.runs_of(engine).join(LIST);
    let list = if kept.is_file() { kept } else { store.dir.join(LIST) };
    let mut listed = BTreeMap::new();
    let read = reader::read(&list, |group| {
        let (points, replications) = (group.whole("point")?, group.whole("replication")?);
        for ((point, replication), key) in points.into_iter().zip(replications).zip(group.texts("key")?) {
            if let Some(key) = key {
                listed.insert((point as usize, replication as u32), key.clone());
            }
        }
        Ok(())
    });
    // An unreadable table counts as empty.
    read.map_or_else(|_| BTreeMap::new(), |()| listed)
}

/// Saves the table of another engine's runs next to them before this engine's table replaces it. It may be the only
/// record of which run belongs to which point.
pub(super) fn keep_list(dir: &Path) -> Result<(), StoreError> {
    let store = Store { dir: dir.to_owned() };
    for (engine, _) in store.other_engines() {
        let keys = listed(&store, &engine);
        let theirs = keys
            .values()
            .next()
            .is_some_and(|key| store.runs_of(&engine).join(format!("{key}.ron")).is_file());
        let to = store.runs_of(&engine).join(LIST);
        if theirs && !to.exists() {
            let bytes = fs::read(dir.join(LIST)).map_err(io_error("read", dir))?;
            write_whole(&to, &bytes)?;
        }
    }
    Ok(())
}

/// Finds another engine's runs in all folders.
pub(super) struct Others<'s> {
    sweep: &'s Sweep,
    shelves: Vec<Shelf<'s>>,
}

impl<'s> Others<'s> {
    pub(super) fn new(sweep: &'s Sweep, stores: &'s [Store], engine: &str) -> Result<Self, StoreError> {
        let shelves = stores.iter().map(|store| Shelf::new(store, engine)).collect::<Result<_, _>>()?;
        Ok(Self { sweep, shelves })
    }
}

impl Finder for Others<'_> {
    fn find(
        &mut self,
        point: usize,
        replication: u32,
        merged: &mut Merged,
    ) -> Result<Option<RunFile>, MergeError> {
        // Resolved only for a run that nothing else identifies.
        let key = || {
            let (model, source) = Recipe::new(self.sweep, point).ok()?.at(self.sweep, replication);
            Some(run_key(&model, source.as_ref()))
        };
        let mut first: Option<(&RunFile, &Store)> = None;
        for shelf in &self.shelves {
            let Some(position) = shelf.find(self.sweep, point, replication, &key) else { continue };
            let run = &shelf.runs[position].run;
            match first {
                None => first = Some((run, shelf.store)),
                Some((known, _)) if known.same_result(run) => merged.repeated += 1,
                Some((known, store)) => {
                    let path = |store: &Store, run: &RunFile| {
                        store.runs_of(&run.engine).join(format!("{}.ron", run.key))
                    };
                    let (first, second) = (path(store, known), path(shelf.store, run));
                    return Err(MergeError::Conflict { first, second });
                }
            }
        }
        Ok(first.map(|(run, _)| run.clone()))
    }
}
