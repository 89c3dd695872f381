//! Reads a finished result folder back into records.
//!
//! The records equal those given to [`super::write_results`](crate::folder::write_results), so [`super::analyse`](sim_report::analysis::analyse) and [`super::figures`](sim_report::figures) give the same output
//! for a folder as for a run. An incomplete or damaged folder gives an error that names the file. This is the only file of
//! `observe` that stands above `migrate`.
//!
//! **Leaves out** what a folder does not hold: [`ExecutionRecord::work`](sim_model::execution::record::ExecutionRecord), the payments of
//! a [`FeeRecord`](sim_model::chain::fee_market::FeeRecord), which are stored per transaction, and the rollups'
//! [`ConservationRecord`](sim_model::rollup::record::ConservationRecord)s and queue lengths.

use crate::migrate::{self, StoredResult};
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Serialize};
use sim_model::kernel::encode;
use sim_model::model::Model;
use sim_model::net::message::MessageKind;
use sim_model::records::record::{Measurement, MeshRecord, RollupsRecord, RunRecord, TopologyStats};
use sim_model::records::warnings::RunWarning;
use sim_model::workload::application::record::ApplicationRecord;
use sim_report::json::FORMAT;
use sim_report::metrics::Values;
use sim_report::outcome::{ArmRuns, OutcomeTable};
use sim_report::tables::reader::{TableReadError, read_into};
use sim_report::tables::scan::Table;
use sim_report::warnings::RunWarningKind;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};
use thiserror::Error;

/// The tables of tallies, in the order in which they are read: bins are added to the totals.
const TALLIES: [&str; 2] = ["block_totals", "block_histograms"];

/// A result folder cannot be read.
#[derive(Debug, Error)]
pub enum ReadError {
    /// The path is not a finished result folder.
    #[error(
        "{} is not a finished result folder: it has no manifest.json (a folder is complete once it has one)",
        path.display()
    )]
    NoManifest {
        /// The folder.
        path: PathBuf,
    },
    /// The format is not supported.
    #[error("{}: {}", path.display(), migrate::refusal(found, FORMAT))]
    Format {
        /// The manifest.
        path: PathBuf,
        /// The format found.
        found: String,
    },
    /// An I/O operation failed.
    #[error("cannot read {}: {source}", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// The manifest is invalid JSON or lacks a field.
    #[error("{}: {source}", path.display())]
    Manifest {
        /// The manifest.
        path: PathBuf,
        /// The parse error.
        #[source]
        source: serde_json::Error,
    },
    /// A table is damaged, or of another version.
    #[error("{}: {source}", path.display())]
    Table {
        /// Its file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: TableReadError,
    },
}

/// The contents of `manifest.json`.
#[derive(Clone, Debug, Deserialize)]
pub struct Manifest {
    /// Name of the scenario.
    pub scenario: String,
    /// Header comment of the scenario.
    pub question: String,
    /// What is missing, if the runs were interrupted.
    #[serde(default)]
    pub partial: Option<String>,
    /// Version of Lightcone that ran it.
    pub version: String,
    /// Command that reproduces it.
    pub command: String,
    /// The scenario's warnings.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// By run, the baseline first.
    pub arms: Vec<ManifestArm>,
    /// Information about the host.
    pub host: BTreeMap<String, String>,
}

/// One run's entry in `manifest.json`.
#[derive(Clone, Debug, Deserialize)]
pub struct ManifestArm {
    /// Its name.
    pub name: String,
    /// Its digest.
    pub digest: String,
    /// Events processed.
    pub events: u64,
    /// Simulated end, ns.
    pub end_ns: u64,
    /// The measured period of each chain.
    pub measurements: Vec<Measurement>,
    /// The calls of the scenario's own contracts.
    #[serde(default)]
    pub applications: Vec<ApplicationRecord>,
    /// Statistics of the graph.
    pub topology: TopologyStats,
    /// Statistics of the mesh, if there was one.
    #[serde(default)]
    pub mesh: Option<MeshRecord>,
    /// Bytes lost, by kind of message.
    pub lost_bytes: [u64; MessageKind::COUNT],
    /// Every k-th node was recorded block by block.
    pub observed_every: u32,
    /// The run's own warnings.
    pub warnings: Vec<String>,
    /// Their kinds, in the same order.
    #[serde(default)]
    pub warning_kinds: Vec<RunWarningKind>,
    /// Wall time, s.
    #[serde(default)]
    pub wall_seconds: Option<f64>,
    /// The model, which suffices to repeat the run.
    pub model: Model,
}

/// A finished result folder.
#[derive(Clone, Debug)]
pub struct ResultFolder {
    /// Its path.
    pub path: PathBuf,
    /// The models and host information.
    pub manifest: Manifest,
    /// By run, the baseline first.
    pub records: Vec<RunRecord>,
}

/// Reads the manifest of a result folder: models, digests, versions, without the tables.
///
/// # Errors
/// [`ReadError`] if the folder is unfinished, damaged or in another format.
pub fn read_manifest(dir: &Path) -> Result<Manifest, ReadError> {
    open(dir).map(|(manifest, _)| manifest)
}

fn open(dir: &Path) -> Result<(Manifest, StoredResult), ReadError> {
    let path = dir.join("manifest.json");
    let text = fs::read_to_string(&path).map_err(|source| match source.kind() {
        io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => {
            ReadError::NoManifest { path: dir.to_owned() }
        }
        _ => ReadError::Io { path: path.clone(), source },
    })?;
    let broken = |source| ReadError::Manifest { path: path.clone(), source };
    let mut tree: serde_json::Value = serde_json::from_str(&text).map_err(broken)?;
    let stored = migrate::manifest(&mut tree);
    if tree["format"] != FORMAT {
        return Err(ReadError::Format {
            path,
            found: tree["format"].as_str().unwrap_or_default().to_owned(),
        });
    }
    // The text is parsed if possible, so that an error has a line number.
    let parsed = if stored.is_current() { serde_json::from_str(&text) } else { serde_json::from_value(tree) };
    let manifest: Manifest = parsed.map_err(broken)?;
    let is_whole = |arm: &&ManifestArm| {
        arm.warning_kinds.len() == arm.warnings.len()
            && (arm.measurements.len() == arm.model.chains.len()
                || arm.measurements.is_empty() && !stored.is_current())
    };
    if let Some(arm) = manifest.arms.iter().find(|arm| !is_whole(arm)) {
        let problem =
            format!("the arm `{}` needs a measurement for each chain and a kind for each warning", arm.name);
        return Err(broken(serde_json::Error::custom(problem)));
    }
    Ok((manifest, stored))
}

/// Reads the bottleneck's verdict and evidence from a folder's summary. They cannot be derived from the records, because the
/// tables omit the probes. Returns `None` if they are absent.
pub fn read_bottleneck(dir: &Path) -> Option<[String; 2]> {
    let summary = read_summary(dir)?;
    let text = |field: &str| summary["answer"][field].as_str().map(str::to_owned);
    Some([text("bottleneck")?, text("evidence")?])
}

/// The answer's table as it was printed, with the scenario's metric and all seeds. `None` if the folder has none.
pub fn read_table(dir: &Path, base: &Model) -> Option<OutcomeTable> {
    OutcomeTable::stored(read_summary(dir)?.get_mut("table")?.take(), base)
}

/// The sentence with which a folder's report begins, if the folder has one.
pub fn read_sentence(dir: &Path) -> Option<String> {
    read_summary(dir)?["shown"]["sentence"].as_str().map(str::to_owned)
}

/// The line on the model error that stands beside that sentence, if the folder has one.
pub fn read_model_error(dir: &Path) -> Option<String> {
    read_summary(dir)?["shown"]["model_error"].as_str().map(str::to_owned)
}

/// The file with every metric of every arm and seed, in the folder of a run or a comparison.
pub(crate) const SEEDS: &str = "seeds.json";

/// An entry of [`SEEDS`].
#[derive(Serialize, Deserialize)]
struct ArmSeeds {
    arm: String,
    runs: Vec<Values>,
}

/// The text of [`SEEDS`].
pub(crate) fn seeds_text(arms: &[ArmRuns]) -> serde_json::Result<String> {
    let arms: Vec<ArmSeeds> = arms.iter().cloned().map(|(arm, runs)| ArmSeeds { arm, runs }).collect();
    Ok(encode::json(&arms)? + "\n")
}

/// Reads [`SEEDS`]; `None` if the folder has no such file.
pub(crate) fn read_seeds(dir: &Path) -> Result<Option<Vec<ArmRuns>>, ReadError> {
    let path = dir.join(SEEDS);
    let arms: Option<Vec<ArmSeeds>> = path.exists().then(|| read_json(&path)).transpose()?;
    Ok(arms.map(|arms| arms.into_iter().map(|ArmSeeds { arm, runs }| (arm, runs)).collect()))
}

/// Reads a JSON file of a folder.
pub(crate) fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, ReadError> {
    let text = fs::read_to_string(path).map_err(|source| ReadError::Io { path: path.to_owned(), source })?;
    serde_json::from_str(&text).map_err(|source| ReadError::Manifest { path: path.to_owned(), source })
}

fn read_summary(dir: &Path) -> Option<serde_json::Value> {
    let mut summary = serde_json::from_str(&fs::read_to_string(dir.join("summary.json")).ok()?).ok()?;
    migrate::summary(&mut summary);
    Some(summary)
}

/// Reads a result folder.
///
/// # Errors
/// [`ReadError`]; partial results are never returned.
pub fn read_results(dir: &Path) -> Result<ResultFolder, ReadError> {
    let (manifest, stored) = open(dir)?;
    let empty = |arm: &ManifestArm| RunRecord {
        model: arm.model.clone(),
        digest: arm.digest.clone(),
        end_ns: arm.end_ns,
        measurements: arm.measurements.clone(),
        applications: arm.applications.clone(),
        events: arm.events,
        topology: arm.topology.clone(),
        mesh: arm.mesh,
        nodes: Vec::new(),
        blocks: Vec::new(),
        node_blocks: Vec::new(),
        transactions: Vec::new(),
        streamed: Default::default(),
        slots: Vec::new(),
        rollups: RollupsRecord::default(),
        lost_bytes: arm.lost_bytes,
        observed_every: arm.observed_every,
        warnings: arm
            .warning_kinds
            .iter()
            .zip(&arm.warnings)
            .map(|(kind, text)| RunWarning::new(*kind, text))
            .collect(),
    };
    let mut records: Vec<RunRecord> = manifest.arms.iter().map(empty).collect();
    let read = |name: &str, records: &mut [RunRecord]| {
        let (path, table) = (dir.join(format!("{name}.parquet")), Table::named(name).expect("a table"));
        read_into(&path, table, records, &|rows| stored.upgrade_table(name, rows))
            .map_err(|source| ReadError::Table { path, source })
    };
    let has_slots = records.iter().flat_map(|run| &run.model.chains).any(|chain| chain.beacon.is_some());
    let has_economy = records.iter().any(|run| run.model.economy.is_some());
    let has_observers =
        records.iter().any(|run| run.model.chains.iter().any(|chain| chain.observers().is_some()));
    for name in Table::all().iter().map(Table::name) {
        let is_written = match name {
            "slots" => has_slots,
            "sightings" => has_observers,
            "venues" | "demand" | "equilibria" => has_economy,
            _ => !TALLIES.contains(&name),
        };
        if is_written {
            read(name, &mut records)?;
        }
    }
    // Nodes that change from block to block are only a sample, so the tallies must be there.
    let rotates =
        |run: &RunRecord| run.node_blocks.iter().any(|row| row.node % run.observed_every.max(1) > 0);
    if dir.join("block_totals.parquet").exists() || records.iter().any(rotates) {
        TALLIES.into_iter().try_for_each(|name| read(name, &mut records))?;
    }
    records.iter_mut().for_each(|record| stored.upgrade_record(record));
    Ok(ResultFolder { path: dir.to_owned(), manifest, records })
}
