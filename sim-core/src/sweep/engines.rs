//! Runs that other engines have left in a sweep's folder.
//!
//! An engine names a run by its resolved model, and a later one resolves the same files to another model, so it cannot derive the
//! names of earlier runs. They are found by their inputs ([`Sweep::asked`]).
//!
//! Must never be true: that a table mixes runs of two engines; that a run counts for a point that it may not belong to.

use super::contents::Recipe;
use super::load::Sweep;
use super::merge::{Finder, MergeError, Merged};
use super::run::run_key;
use super::run_file::{self, StoredRun};
use super::spec::RandomNumbers;
use super::store::{ENGINE, RunFile, Store, StoreError, io_error, refuse_later, write_whole};
use crate::migrate::{self, UnnamedRuns};
use sim_model::kernel::cold_sort::ColdSort;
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
    unnamed: UnnamedRuns,
}

impl<'s> Shelf<'s> {
    fn new(store: &'s Store, engine: &str) -> Result<Self, StoreError> {
        let mut runs = Vec::new();
        let mut files: Vec<_> = store.files_of(engine).collect();
        files.cold_sort();
        for path in files {
            let bytes = fs::read(&path).map_err(io_error("read", &path))?;
            refuse_later(&path, run_file::format_of(&bytes).unwrap_or_default(), run_file::FORMAT)?;
            runs.extend(run_file::decode(&bytes).filter(|stored| stored.run.engine == engine));
        }
        let by_asked = runs
            .iter()
            .enumerate()
            .filter_map(|(position, stored)| Some((stored.asked.clone()?, position)))
            .collect();
        let unnamed = runs.iter().enumerate().filter(|(_, stored)| stored.asked.is_none());
        let unnamed = unnamed.map(|(position, stored)| (position, stored.run.key.as_str(), stored.run.seed));
        let unnamed = UnnamedRuns::new(unnamed, &store.dir, &store.runs_of(engine));
        Ok(Self { store, runs, by_asked, unnamed })
    }

    /// The position of a point's run, if it exists.
    fn find(
        &self,
        sweep: &Sweep,
        point: usize,
        replication: u32,
        key: &dyn Fn() -> Option<String>,
    ) -> Option<usize> {
        let is_seed_shared = sweep.random_numbers == RandomNumbers::Common && sweep.points.len() > 1;
        let with_seed = |seed: u64| {
            let named = self.by_asked.get(&sweep.asked_with(point, seed)).copied();
            named.or_else(|| self.unnamed.find(point, replication, seed, is_seed_shared, key))
        };
        let seed = sweep.seed_of(&sweep.points[point], replication);
        with_seed(seed).or_else(|| with_seed(migrate::earlier_seed(sweep.seed, seed)?))
    }
}

/// Saves the table of another engine's runs next to them before this engine's table replaces it.
pub(super) fn keep_list(dir: &Path) -> Result<(), StoreError> {
    let store = Store::at(dir);
    for (engine, _) in store.other_engines() {
        if let Some([list, copy]) = migrate::list_to_keep(dir, &store.runs_of(&engine)) {
            write_whole(&copy, &fs::read(&list).map_err(io_error("read", &list))?)?;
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
