//! The folder of a sweep, with one atomically written, content-addressed file per run.
//!
//! ```text
//! DIR/sweep.json            what is being swept, and by which engine
//! DIR/inputs/               copies of the files that the scenario reads
//! DIR/earlier/              files that new tables or reports displaced
//! DIR/runs/ENGINE/KEY.ron   one finished run; KEY hashes the resolved model and what was pinned
//! DIR/contents/ENGINE/KEY   block contents that runs repeat
//! DIR/executions/ENGINE/..  executed blocks by content
//! DIR/reports/KEY/          a run's own report, where it was asked for
//! DIR/claims/ENGINE/        the claims of active calls
//! ```
//!
//! A file is written under a temporary name and renamed. Its first line holds a hash of the rest, so a file damaged by a full
//! disk or a power failure is detected and counts as absent.

use super::changed::differences;
use super::load::Sweep;
use super::spec::RandomNumbers;
use super::workers::lock;
use super::{inputs, outputs, run_file};
use crate::migrate;
use alloy_primitives::keccak256;
use serde::{Deserialize, Serialize};
use sim_engine::execution::builder::ExecutionCache;
use sim_engine::execution::disk::BlockFolder;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::{Durability, encode, write_atomically};
use sim_model::records::warnings::RunWarning;
use sim_report::metrics::Values;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::{fs, io};

/// Hash over the sources of this engine, 16 hex digits.
pub const ENGINE: &str = env!("LIGHTCONE_ENGINE");
/// Number of executed blocks cached in memory; all are also stored in the folder. A block with its state takes up to a few
/// megabytes, so this bounds a sweep's memory.
const CACHED_BLOCKS: usize = 128;
/// The format tag of `sweep.json`.
const SWEEP_FORMAT: &str = "lightcone-sweep/1";

/// The sweep's folder cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The path exists but is not a sweep folder.
    #[error("{} exists and is not the folder of a sweep: it is left untouched, choose another", path.display())]
    Foreign {
        /// The folder.
        path: PathBuf,
    },
    /// The folder belongs to another sweep.
    #[error("{} holds the sweep `{found}`, not `{wanted}`: choose another folder", path.display())]
    OtherSweep {
        /// The folder.
        path: PathBuf,
        /// The sweep in the folder.
        found: String,
        /// The requested sweep.
        wanted: String,
    },
    /// The folder's sweep has the same name but specifies different runs.
    #[error(
        "{} holds another version of the sweep `{name}`: {}; nothing was changed there. Give another folder, such \
         as --out {}, or the values that it was run with (runs are named by what they depend on: those that both \
         versions share are found again if `runs` is copied over). `lightcone sweep report {}` shows what is there",
        path.display(), differences.join("; "), free.display(), path.display()
    )]
    Changed {
        /// The folder.
        path: PathBuf,
        /// The sweep.
        name: String,
        /// The differences.
        differences: Vec<String>,
        /// An unused folder name to suggest.
        free: PathBuf,
    },
    /// A later version of Lightcone wrote the file.
    #[error("{}: {}", path.display(), migrate::refusal(found, current))]
    Later {
        /// The file.
        path: PathBuf,
        /// Its format.
        found: String,
        /// The format that this version writes.
        current: &'static str,
    },
    /// The path holds no sweep.
    #[error("there is no sweep in {}: `lightcone sweep run` makes one", path.display())]
    Absent {
        /// The folder.
        path: PathBuf,
    },
    /// An I/O operation failed.
    #[error("cannot {action} {}: {source}", path.display())]
    Io {
        /// The operation, as a verb.
        action: &'static str,
        /// Its path.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
}

pub(crate) fn io_error<'a>(
    action: &'static str,
    path: &'a Path,
) -> impl FnOnce(io::Error) -> StoreError + 'a {
    move |source| StoreError::Io { action, path: path.to_owned(), source }
}

/// Refuses a file whose format is a later version of the `current` one.
pub(super) fn refuse_later(path: &Path, found: &str, current: &'static str) -> Result<(), StoreError> {
    match migrate::is_later(found, current) {
        true => Err(StoreError::Later { path: path.to_owned(), found: found.to_owned(), current }),
        false => Ok(()),
    }
}

/// Whether a JSON file exists and has the `current` format. One of a later version is refused.
pub(crate) fn has_format(path: &Path, current: &'static str) -> Result<bool, StoreError> {
    let text = fs::read_to_string(path).unwrap_or_default();
    let tree: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
    let found = tree["format"].as_str().unwrap_or_default();
    refuse_later(path, found, current).map(|()| found == current)
}

/// A finished run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunFile {
    /// Its name: a hash of the resolved model and the pinned contents.
    pub key: String,
    /// The engine that ran it.
    pub engine: String,
    /// Seed of the run.
    pub seed: u64,
    /// Whether it used pinned block contents.
    pub pinned: bool,
    /// Its result.
    pub outcome: RunOutcome,
    /// Wall time, s; 0 for a run from the cache. It depends on the host and appears in no table.
    pub wall_seconds: f64,
}

impl RunFile {
    /// Whether the runs are equal apart from their wall time.
    pub fn same_result(&self, other: &Self) -> bool {
        (&self.key, &self.engine, self.seed, self.pinned, &self.outcome)
            == (&other.key, &other.engine, other.seed, other.pinned, &other.outcome)
    }
}

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum RunOutcome {
    /// The run succeeded.
    Done {
        /// Digest of the run.
        digest: String,
        /// The values of its metrics.
        metrics: Values,
        /// Warnings to check before trusting them.
        warnings: Vec<RunWarning>,
    },
    /// The model could not be simulated, or the run failed.
    Failed {
        /// The error message.
        error: String,
    },
}

/// The result of looking up a run file.
#[derive(Clone, Debug, PartialEq)]
pub enum RunLookup {
    /// It does not exist.
    Absent,
    /// It is damaged, and counts as absent.
    Damaged,
    /// It is intact.
    Run(Box<RunFile>),
}

/// A sweep's folder.
#[derive(Clone, Debug)]
pub struct Store {
    /// Its path.
    pub dir: PathBuf,
    /// The cache from which it takes the runs that it lacks, and to which it adds new ones.
    pub(super) cache: Option<PathBuf>,
    /// The files of its runs by their keys, if it has no folder.
    pub(super) memory: Option<Arc<Mutex<RunFiles>>>,
}

type RunFiles = BTreeMap<String, Vec<u8>>;

/// The contents of `sweep.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SweepManifest {
    /// The format tag.
    pub format: String,
    /// The sweep's name.
    pub name: String,
    /// Version of Lightcone.
    pub version: String,
    /// Hash over the engine's sources.
    pub engine: String,
    /// The original path of the sweep file.
    pub file: PathBuf,
    /// Overrides given when loading.
    pub set: Vec<String>,
    /// Override of the file's replications.
    pub replications: Option<u32>,
    /// Text of the sweep file.
    pub text: String,
    /// Text of its scenario.
    pub scenario: String,
    /// Names of the axes.
    pub axes: Vec<String>,
    /// Distinct points.
    pub points: usize,
    /// Root of all seeds.
    pub seed: u64,
    /// Whether points use common random numbers.
    pub random_numbers: RandomNumbers,
    /// The Lightcone version of each engine that has run the sweep.
    pub engines: BTreeMap<String, String>,
    /// The checksums of the copies in `inputs`, by path.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub inputs: BTreeMap<String, String>,
    /// The points that are forecasts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub forecasts: Vec<usize>,
    /// Whether a sampled design gives the whole numbers of a range equal weights. Releases before 0.6.0 rounded their draws.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub draws_evenly: bool,
}

impl SweepManifest {
    fn json(&self) -> io::Result<String> {
        Ok(encode::pretty_json(self).map_err(io::Error::other)? + "\n")
    }
}

impl Store {
    /// A folder of runs, without checking what it holds.
    #[doc(hidden)]
    pub fn at(dir: &Path) -> Self {
        Self { dir: dir.to_owned(), cache: None, memory: None }
    }

    /// A store for the runs of a search where there are no files.
    pub(crate) fn in_memory() -> Self {
        Self { memory: Some(Arc::default()), ..Self::at(Path::new("")) }
    }

    /// The same folder, sharing its runs with a cache, such as [`user_cache`](super::user_cache). It still gets a copy of every run.
    #[must_use]
    pub fn with_cache(self, cache: Option<PathBuf>) -> Self {
        Self { cache, ..self }
    }

    /// Opens the folder for running a sweep, and creates it if absent. Fails if it holds something else.
    ///
    /// # Errors
    /// [`StoreError`]; nothing is overwritten.
    pub fn create(dir: &Path, sweep: &Sweep) -> Result<Self, StoreError> {
        let store = Self::at(dir);
        let asked = sweep;
        let sweep = &*store.begun(sweep);
        let (mut engines, mut unedited) = (BTreeMap::new(), None);
        match store.manifest() {
            Ok(existing) => {
                store.check_same(&existing, sweep)?;
                if store.has_more_replications(&existing, sweep) {
                    return Ok(store);
                }
                unedited = existing.json().ok();
                engines = existing.engines;
                engines.insert(existing.engine, existing.version);
            }
            Err(StoreError::Absent { .. }) => {
                // A call killed before its first manifest leaves `runs` or a temporary file.
                let ours = |name: &str| name == "runs" || name.starts_with(".sweep.json.");
                let mut entries = fs::read_dir(dir).into_iter().flatten().flatten();
                if dir.exists() && (!dir.is_dir() || !entries.all(|e| ours(&e.file_name().to_string_lossy())))
                {
                    // Another call has begun the sweep since we looked.
                    if dir.join("sweep.json").is_file() {
                        return Self::create(dir, asked);
                    }
                    return Err(StoreError::Foreign { path: dir.to_owned() });
                }
            }
            Err(error) => return Err(error),
        }
        store.create_runs()?;
        let version = env!("CARGO_PKG_VERSION").to_owned();
        engines.insert(ENGINE.to_owned(), version.clone());
        let manifest = SweepManifest {
            format: SWEEP_FORMAT.to_owned(),
            name: sweep.name.clone(),
            version,
            engine: ENGINE.to_owned(),
            file: sweep.path.clone(),
            set: sweep.changes.set.clone(),
            replications: sweep.changes.replications,
            text: sweep.text.clone(),
            scenario: sweep.scenario_text().to_owned(),
            axes: sweep.axes.iter().map(|axis| axis.name.clone()).collect(),
            points: sweep.points.len(),
            seed: sweep.seed,
            random_numbers: sweep.random_numbers,
            engines,
            inputs: sweep.input_checksums.clone(),
            forecasts: (0..sweep.points.len()).filter(|point| sweep.is_forecast(*point)).collect(),
            draws_evenly: sweep.draws_evenly,
        };
        let (path, text) = (dir.join("sweep.json"), manifest.json().map_err(io_error("write", dir))?);
        let stored = fs::read_to_string(&path).ok();
        if stored.as_ref() != Some(&text) {
            if stored.is_some() && stored != unedited {
                outputs::back_up(dir, "sweep", &path)?;
            }
            write_whole(&path, text.as_bytes())?;
        }
        if sweep.check_resolved().is_ok() {
            inputs::copy(&sweep.input_files(), dir, "")?;
        }
        Ok(store)
    }

    /// Whether the folder holds more runs of this sweep than it now asks for. It then goes on describing those.
    fn has_more_replications(&self, manifest: &SweepManifest, sweep: &Sweep) -> bool {
        if (&manifest.text, manifest.replications) == (&sweep.text, sweep.changes.replications) {
            return false;
        }
        let most = sweep.replications.bounds().1;
        let has_more_runs = self.makers().iter().any(|(_, runs)| *runs > sweep.points.len() * most as usize);
        has_more_runs
            && Sweep::of_manifest(manifest, &self.dir)
                .is_ok_and(|stored| stored.replications.bounds().1 > most)
    }

    /// Rejects a folder that holds another sweep or specifies different runs.
    fn check_same(&self, existing: &SweepManifest, sweep: &Sweep) -> Result<(), StoreError> {
        let path = self.dir.clone();
        if existing.name != sweep.name {
            let wanted = sweep.name.clone();
            return Err(StoreError::OtherSweep { path, found: existing.name.clone(), wanted });
        }
        let now = (&sweep.text, sweep.scenario_text(), &sweep.changes.set);
        let same_numbers = existing.random_numbers == sweep.random_numbers;
        let same_inputs = existing.inputs.is_empty() || existing.inputs == sweep.input_checksums;
        if (&existing.text, existing.scenario.as_str(), &existing.set) == now && same_numbers && same_inputs {
            return Ok(());
        }
        let differences = match Sweep::of_manifest(existing, &self.dir) {
            Ok(there) => differences(&there, sweep),
            Err(error) => Err(error),
        };
        let differences =
            differences.unwrap_or_else(|error| vec![format!("it cannot be read any more: {error}")]);
        if differences.is_empty() {
            return Ok(());
        }
        let free = |n: u32| self.dir.with_file_name(format!("{}-{n}", sweep.name));
        let free = (2..).map(free).find(|path| !path.exists()).unwrap_or_default();
        Err(StoreError::Changed { path, name: sweep.name.clone(), differences, free })
    }

    /// Opens the existing folder of this sweep.
    ///
    /// # Errors
    /// The folder does not exist, or holds something else.
    pub fn open_for(dir: &Path, sweep: &Sweep) -> Result<Self, StoreError> {
        let store = Self::at(dir);
        store.check_same(&store.manifest()?, &store.begun(sweep))?;
        Ok(store)
    }

    /// Opens the existing folder of any sweep.
    ///
    /// # Errors
    /// The folder does not exist, or holds something else.
    pub fn open(dir: &Path) -> Result<Self, StoreError> {
        let store = Self::at(dir);
        store.manifest().map(|_| store)
    }

    /// Reads `sweep.json`.
    ///
    /// # Errors
    /// The file does not exist, or is not a sweep manifest.
    pub fn manifest(&self) -> Result<SweepManifest, StoreError> {
        let path = self.dir.join("sweep.json");
        let text = match fs::read_to_string(&path) {
            Ok(text) => text,
            Err(e) if matches!(e.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => {
                return Err(StoreError::Absent { path: self.dir.clone() });
            }
            Err(e) => return Err(io_error("read", &path)(e)),
        };
        let mut tree: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
        refuse_later(&path, tree["format"].as_str().unwrap_or_default(), SWEEP_FORMAT)?;
        migrate::sweep_manifest(&mut tree);
        serde_json::from_value(tree)
            .ok()
            .filter(|m: &SweepManifest| m.format == SWEEP_FORMAT)
            .ok_or_else(|| StoreError::Foreign { path: self.dir.clone() })
    }

    /// The sweep, with settings that its file leaves open taken from the existing runs.
    pub(super) fn begun<'s>(&self, sweep: &'s Sweep) -> Cow<'s, Sweep> {
        match self.manifest() {
            Ok(existing) if !sweep.numbers_settled && existing.random_numbers != sweep.random_numbers => {
                Cow::Owned(sweep.clone().continuing(&existing))
            }
            _ => Cow::Borrowed(sweep),
        }
    }

    fn runs(&self) -> PathBuf {
        self.runs_of(ENGINE)
    }

    pub(super) fn create_runs(&self) -> Result<(), StoreError> {
        fs::create_dir_all(self.runs()).map_err(io_error("create", &self.runs()))
    }

    /// The folder of an engine's runs.
    #[doc(hidden)]
    pub fn runs_of(&self, engine: &str) -> PathBuf {
        self.dir.join("runs").join(engine)
    }

    /// The folder of claims on runs in progress.
    pub(super) fn claims(&self) -> PathBuf {
        self.dir.join("claims").join(ENGINE)
    }

    /// The path of a run's file, which need not exist.
    pub fn run_path(&self, key: &str) -> PathBuf {
        self.runs().join(format!("{key}.ron"))
    }

    /// Executed blocks, shared between the runs of this and other processes.
    pub(super) fn executions(&self) -> Arc<ExecutionCache> {
        Arc::new(ExecutionCache::with_folder(CACHED_BLOCKS, self.executions_dir()))
    }

    fn executions_dir(&self) -> PathBuf {
        self.dir.join("executions").join(ENGINE)
    }

    /// Deletes them. Each value of a search has blocks of its own, which take gigabytes and are not needed again.
    pub(super) fn forget_executions(&self) {
        if self.memory.is_none() {
            BlockFolder::new(self.executions_dir()).clear();
        }
    }

    /// The path of a run's report, which need not exist.
    pub fn report_path(&self, key: &str) -> PathBuf {
        self.dir.join("reports").join(key)
    }

    /// Whether a run's report exists.
    pub fn has_report(&self, key: &str) -> bool {
        self.report_path(key).join("manifest.json").is_file()
    }

    /// Looks up a run.
    ///
    /// # Errors
    /// The file exists but cannot be read.
    pub fn find(&self, key: &str) -> Result<RunLookup, StoreError> {
        Ok(self
            .find_stored(key)?
            .map_or_else(|unusable| unusable, |stored| RunLookup::Run(Box::new(stored.run))))
    }

    /// The full contents of a run's file, or else [`RunLookup::Absent`] or [`RunLookup::Damaged`].
    pub(super) fn find_stored(
        &self,
        key: &str,
    ) -> Result<Result<run_file::StoredRun, RunLookup>, StoreError> {
        let path = self.run_path(key);
        let read = match &self.memory {
            Some(runs) => lock(runs).get(key).cloned().ok_or_else(|| io::ErrorKind::NotFound.into()),
            None => fs::read(&path),
        };
        let bytes = match read {
            Ok(bytes) => bytes,
            Err(e) if matches!(e.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => {
                return Ok(Err(RunLookup::Absent));
            }
            Err(e) => return Err(io_error("read", &path)(e)),
        };
        let stored =
            run_file::decode(&bytes).filter(|stored| stored.run.key == key && stored.run.engine == ENGINE);
        Ok(stored.ok_or(RunLookup::Damaged))
    }

    /// Stores a run.
    ///
    /// # Errors
    /// Writing failed; nothing partial is left under the run's name.
    pub fn keep(&self, run: &RunFile) -> Result<(), StoreError> {
        self.keep_as(run, None)
    }

    /// Stores a run with the request that produced it.
    ///
    /// # Errors
    /// As [`Store::keep`].
    #[doc(hidden)]
    pub fn keep_as(&self, run: &RunFile, asked: Option<&str>) -> Result<(), StoreError> {
        self.keep_stored(&run_file::StoredRun {
            run: run.clone(),
            asked: asked.map(str::to_owned),
            verified_ms: Vec::new(),
        })
    }

    pub(super) fn keep_stored(&self, stored: &run_file::StoredRun) -> Result<(), StoreError> {
        let path = self.run_path(&stored.run.key);
        let bytes = run_file::encode(stored).map_err(io::Error::other).map_err(io_error("write", &path))?;
        let Some(runs) = &self.memory else { return write_whole(&path, &bytes) };
        lock(runs).insert(stored.run.key.clone(), bytes);
        Ok(())
    }

    /// The other engines with runs in this folder, each with its number of run files.
    pub fn other_engines(&self) -> Vec<(String, usize)> {
        let mut engines = Vec::new();
        for entry in fs::read_dir(self.dir.join("runs")).into_iter().flatten().flatten() {
            let engine = entry.file_name().to_string_lossy().into_owned();
            let count = self.files_of(&engine).count();
            if engine != ENGINE && count > 0 {
                engines.push((engine, count));
            }
        }
        engines.cold_sort();
        engines
    }

    /// An engine's run files, in no order.
    pub(super) fn files_of(&self, engine: &str) -> impl Iterator<Item = PathBuf> + use<> {
        let files =
            fs::read_dir(self.runs_of(engine)).into_iter().flatten().flatten().map(|entry| entry.path());
        // Half-written files of a killed call begin with a dot.
        let whole =
            |path: &PathBuf| !path.file_name().is_some_and(|name| name.to_string_lossy().starts_with('.'));
        files.filter(|path| path.extension().is_some_and(|extension| extension == "ron")).filter(whole)
    }
}

/// Prefixes `body` with a line that holds the format and a checksum.
pub(super) fn sealed(format: &str, body: &[u8]) -> Vec<u8> {
    let mut bytes = format!("{format} {}\n", hash(body)).into_bytes();
    bytes.extend_from_slice(body);
    bytes
}

/// The body after the first line, if the format and checksum match.
pub(super) fn unsealed<'b>(format: &str, bytes: &'b [u8]) -> Option<&'b [u8]> {
    let end = bytes.iter().position(|b| *b == b'\n')?;
    let (head, body) = (std::str::from_utf8(&bytes[..end]).ok()?, &bytes[end + 1..]);
    (head == format!("{format} {}", hash(body))).then_some(body)
}

/// 128 bits of Keccak-256, as hex.
pub(crate) fn hash(bytes: &[u8]) -> String {
    keccak256(bytes).iter().take(16).map(|b| format!("{b:02x}")).collect()
}

/// Writes a temporary sibling file and renames it. A killed process may leave the temporary file, which is never read.
pub(crate) fn write_whole(path: &Path, bytes: &[u8]) -> Result<(), StoreError> {
    write_atomically(path, bytes, Durability::Unsynced).map_err(io_error("write", path))
}
