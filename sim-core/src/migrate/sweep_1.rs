//! What the first release left out of `lightcone-sweep/1`: its random numbers, and the inputs by which other engines find its runs.

use serde_json::{Value, json};
use sim_report::tables::reader as tables;
use sim_scenario::reader;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The table that lists a folder's runs with their points.
const LIST: &str = "runs.parquet";

/// Brings `sweep.json` up to date.
pub(crate) fn sweep_manifest(manifest: &mut Value) {
    let Some(fields) = manifest.as_object_mut() else { return };
    if fields.get("random_numbers").is_none_or(Value::is_null) {
        // Points were paired only if the file asked for that.
        let file = fields.get("text").and_then(|text| reader::read(text.as_str()?, 0).ok());
        let asked = file.as_ref().and_then(|file| file.get("random_numbers")?.as_text());
        let numbers = if asked == Some("Common") { "Common" } else { "Independent" };
        fields.insert("random_numbers".to_owned(), json!(numbers));
    }
    fields.entry("engines").or_insert(json!({}));
}

/// Finds the runs of one engine that did not store their inputs: by the table of their folder, by a seed that no other point has, or by a
/// model that is still the same. A run is known by its position among the engine's runs.
#[derive(Default)]
pub(crate) struct UnnamedRuns {
    /// The position and the seed of each run.
    by_key: BTreeMap<String, (usize, u64)>,
    /// Set if exactly one run has the seed.
    by_seed: BTreeMap<u64, Option<usize>>,
    /// Keys by point and replication.
    listed: BTreeMap<(usize, u32), String>,
}

impl UnnamedRuns {
    /// Takes the position, key and seed of each run in `runs_dir`, which belongs to the sweep's folder `dir`.
    pub fn new<'a>(runs: impl Iterator<Item = (usize, &'a str, u64)>, dir: &Path, runs_dir: &Path) -> Self {
        let mut unnamed = Self::default();
        for (position, key, seed) in runs {
            unnamed.by_key.insert(key.to_owned(), (position, seed));
            unnamed.by_seed.entry(seed).and_modify(|only| *only = None).or_insert(Some(position));
        }
        if !unnamed.by_key.is_empty() {
            let kept = runs_dir.join(LIST);
            unnamed.listed = listed(&if kept.is_file() { kept } else { dir.join(LIST) });
        }
        unnamed
    }

    /// The position of a point's run, which has this `seed`. `key` resolves the point's model, which is slow.
    pub fn find(
        &self,
        point: usize,
        replication: u32,
        seed: u64,
        is_seed_shared: bool,
        key: &dyn Fn() -> Option<String>,
    ) -> Option<usize> {
        let only = self.by_seed.get(&seed)?.filter(|_| !is_seed_shared).map(|position| (position, seed));
        let named = self.listed.get(&(point, replication)).and_then(|key| self.by_key.get(key)).copied();
        let (position, stored_seed) = named.or(only).or_else(|| self.by_key.get(&key()?).copied())?;
        (stored_seed == seed).then_some(position)
    }
}

/// The table in `dir` and the path for a copy, if it lists the runs in `runs_dir` and has no copy yet. It may be the only record of which
/// run belongs to which point.
pub(crate) fn list_to_keep(dir: &Path, runs_dir: &Path) -> Option<[PathBuf; 2]> {
    let [list, copy] = [dir, runs_dir].map(|folder| folder.join(LIST));
    let is_listed = |key: &String| runs_dir.join(format!("{key}.ron")).is_file();
    (!copy.exists() && listed(&list).values().next().is_some_and(is_listed)).then_some([list, copy])
}

/// The keys of runs by point and replication. An unreadable table counts as empty.
fn listed(list: &Path) -> BTreeMap<(usize, u32), String> {
    let mut listed = BTreeMap::new();
    let read = tables::read(list, |group| {
        let (points, replications) = (group.whole("point")?, group.whole("replication")?);
        for ((point, replication), key) in points.into_iter().zip(replications).zip(group.texts("key")?) {
            if let Some(key) = key {
                listed.insert((point as usize, replication as u32), key.clone());
            }
        }
        Ok(())
    });
    read.map_or_else(|_| BTreeMap::new(), |()| listed)
}
