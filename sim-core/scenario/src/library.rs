//! What resolving reads besides the scenario: built-in tables and profiles, files beside it, the data folder.
//!
//! A name with a file extension refers to a file; any other to something built in. Users' files go
//! through [`super::text_file`], tables among them through [`table_file`]. Arms and the points of a sweep resolve a scenario many
//! times, so whatever grows with a file is derived through [`Library::once`].

mod artifacts;
mod block_files;
mod broadcast;
mod cloudping;
mod columns;
pub(crate) mod distribution;
mod edge_list;
mod edges;
pub(super) mod frontier;
mod graph;
mod hardware;
mod input_files;
mod latencies;
mod location;
mod measured;
mod node_ids;
mod node_table;
mod one_way;
#[cfg(all(feature = "parquet", not(target_family = "wasm")))]
mod parquet_file;
#[cfg(not(all(feature = "parquet", not(target_family = "wasm"))))]
mod parquet_file {
    use crate::text_file::TextFileError;

    pub(super) fn to_csv(_: Vec<u8>, _: u64) -> Result<String, TextFileError> {
        Err(TextFileError::Unreadable("this program was built without Parquet".to_owned()))
    }
}
mod regions;
pub(super) mod series;
mod sheet;
pub(crate) mod slots;
mod state_dump;
mod table;
mod table_file;
mod weights;

pub(super) use artifacts::{Artifact, Qualified};
pub(super) use broadcast::{Broadcast, artifact_beside};
pub(super) use distribution::{MAINNET, Quantity, distribution};
pub use input_files::InputFiles;
pub use latencies::LatencyData;
pub use node_table::{MachineRow, NodeTable};
pub(super) use one_way::measured_round_trips;
pub(super) use slots::{is_distribution, mainnet_slots, slots};
pub(super) use state_dump::StateDump;
pub(super) use weights::integer_weights;

use super::text_file;
use crate::data;
use sim_model::execution::params::CostProfile;
use sim_model::execution::profile;
use sim_model::keys::tree;
use sim_model::keys::units::Duration;
use sim_model::net::params::{HardwareClass, JitterPlan, LatencyTable};
use std::convert::Infallible;
use std::fmt;
use std::path::{Path, PathBuf};
use table::ParseError;
use table_file::TableName;

/// Variable naming the folder with recorded blocks.
pub const DATA_VARIABLE: &str = "LIGHTCONE_DATA";

/// The longest table that is read, other than an edge list: 1,000 regions with one line per pair.
const TABLE_MAX_BYTES: u64 = 64 << 20;

/// Why something could not be loaded. `allowed` is filled when a name is unknown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoadError {
    /// What is wrong.
    pub problem: String,
    /// Names that exist.
    pub allowed: Vec<String>,
    /// How to fix it.
    pub help: Option<String>,
}

impl LoadError {
    fn new(problem: impl Into<String>) -> Self {
        Self { problem: problem.into(), allowed: Vec::new(), help: None }
    }

    fn name(what: &str, written: &str, allowed: Vec<&'static str>) -> Self {
        let allowed = allowed.into_iter().map(str::to_owned).collect();
        Self { problem: format!("there is no {what} `{}`", tree::shorten(written)), allowed, help: None }
    }

    /// An error in a file, with its location.
    fn in_file(name: &str, error: &ParseError) -> Self {
        let (file, ParseError { line, problem, .. }) = (TableName::of(name).file, error);
        Self::new(match line {
            _ if !is_parquet(file) => format!("{file}:{error}"),
            ..=1 => format!("{file}: {problem}"),
            _ => format!("{file}, row {}: {problem}", line - 1),
        })
    }

    fn help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }
}

/// A path that no folder can have.
const NO_FOLDER: &str = "\0";
/// The beginning of a refusal by [`Library::without_files`].
pub const FILE_REFUSED: &str = "there are no files here, and so no `";

/// The environment of a scenario.
#[derive(Clone, Debug, Default)]
pub struct Library {
    /// Folder relative paths start from.
    pub folder: PathBuf,
    /// Value of `LIGHTCONE_DATA`.
    pub data: Option<PathBuf>,
    /// Remembers the files that are read and what they hold; with `None`, each use reads and parses a file again.
    pub inputs: Option<InputFiles>,
}

impl Library {
    /// The environment of the scenario file at `path`, with the data folder from `LIGHTCONE_DATA`.
    pub fn of(path: &Path) -> Self {
        let folder = path.parent().map(Path::to_path_buf).unwrap_or_default();
        let data = std::env::var_os(DATA_VARIABLE).filter(|v| !v.is_empty()).map(PathBuf::from);
        Self { folder, data, inputs: None }
    }

    /// As [`Library::of`], and remembers the scenario's `text` and every file that it reads, for a folder that keeps them.
    pub fn remembering(path: &Path, text: &str) -> Self {
        Self { inputs: Some(InputFiles::of_scenario(path, text)), ..Self::of(path) }
    }

    /// The files that it remembers.
    pub fn input_files(&self) -> InputFiles {
        self.inputs.clone().unwrap_or_default()
    }

    /// An environment without files. A scenario that names one is refused with [`FILE_REFUSED`], its name and a backtick.
    pub fn without_files() -> Self {
        Self { folder: NO_FOLDER.into(), ..Self::default() }
    }

    /// The result of `derive`, which is called once for equal keys if the library remembers its files. The `key` holds everything
    /// that the result depends on, apart from the contents of files; the types of both tell the callers apart.
    pub(crate) fn once<K: PartialEq + Send + 'static, V: Clone + Send + 'static, E>(
        &self,
        key: K,
        derive: impl FnOnce() -> Result<V, E>,
    ) -> Result<V, E> {
        let Some(inputs) = &self.inputs else { return derive() };
        let mut known = None;
        inputs.find_derived(
            &|entry| entry.downcast_ref::<(K, V)>().is_some_and(|(other, _)| *other == key),
            &mut |entry| known = entry.downcast_ref::<(K, V)>().map(|(_, value)| value.clone()),
        );
        known
            .map_or_else(|| derive().inspect(|value| inputs.keep_derived(Box::new((key, value.clone())))), Ok)
    }

    /// Like [`Library::once`], for a result that always exists.
    pub(crate) fn value_once<K: PartialEq + Send + 'static, V: Clone + Send + 'static>(
        &self,
        key: K,
        derive: impl FnOnce() -> V,
    ) -> V {
        let Ok(value) = self.once(key, || Ok::<V, Infallible>(derive()));
        value
    }

    /// A region mix, built in or from a file, as weights of the table's regions.
    pub fn region_mix(&self, name: &str, table: &LatencyTable) -> Result<Vec<(usize, u64)>, LoadError> {
        let latencies = LatencyData::of(table.clone()).map_err(|e| LoadError::new(e.to_string()))?;
        self.region_weights(name, &latencies)
    }

    /// A hardware class: built in, or of a file, as in `machines.csv#fast`.
    pub fn hardware_class(&self, name: &str) -> Result<HardwareClass, LoadError> {
        match is_file_name(name) {
            true => self.class_of_file(name),
            false => known("hardware class", name, data::hardware_class_names(), data::hardware_class(name)),
        }
    }

    /// Jitter as measured.
    pub fn measured_jitter(&self) -> JitterPlan {
        data::default_jitter()
    }

    /// A cost profile: built in, or a `.ron` file.
    pub fn cost_profile(&self, name: &str) -> Result<CostProfile, LoadError> {
        if is_file_name(name) {
            let text = self.text(name)?;
            return profile::parse(&text).map_err(|e| LoadError::new(format!("`{name}`: {e}")));
        }
        profile::named(name).ok_or_else(|| LoadError::name("cost profile", name, profile::names()))
    }

    /// A client's cost profile: "geth" is the latest profile with that prefix.
    pub fn client(&self, name: &str) -> Result<CostProfile, LoadError> {
        self.cost_profile(profile::latest(name))
    }

    /// Substitutes `${LIGHTCONE_DATA}` and resolves the path against the scenario's folder.
    fn expand(&self, written: &str) -> Result<PathBuf, LoadError> {
        if self.folder == Path::new(NO_FOLDER) {
            return Err(LoadError::new(format!("{FILE_REFUSED}{}`", tree::shorten(written))));
        }
        if let Some(copy) = self.inputs.as_ref().and_then(|inputs| inputs.stored_copy(written)) {
            return Ok(copy);
        }
        let mut out = String::new();
        let mut rest = written;
        while let Some(start) = rest.find("${") {
            out.push_str(&rest[..start]);
            let Some(end) = rest[start..].find('}') else {
                return Err(LoadError::new(format!("`{written}`: the `${{` is never closed with `}}`")));
            };
            let variable = &rest[start + 2..start + end];
            if variable != DATA_VARIABLE {
                return Err(LoadError {
                    problem: format!("there is no variable `{}`", tree::shorten(variable)),
                    allowed: vec![DATA_VARIABLE.to_owned()],
                    help: None,
                });
            }
            let Some(folder) = &self.data else {
                return Err(LoadError::new(format!(
                    "recorded data are needed, and {DATA_VARIABLE} is not set"
                ))
                .or_data_help(written));
            };
            out.push_str(&folder.to_string_lossy());
            rest = &rest[start + end + 1..];
        }
        out.push_str(rest);
        Ok(self.folder.join(out))
    }

    /// The text of a table. That of a Parquet file is CSV, with one line for the headings and one for each row.
    fn table_text(&self, file: &str, max_bytes: u64) -> Result<String, LoadError> {
        match is_parquet(file) {
            true => self.read(file, max_bytes, |bytes| parquet_file::to_csv(bytes, max_bytes)),
            false => self.text_up_to(file, max_bytes),
        }
    }

    fn note_columns(&self, name: &str, summary: &str) {
        self.inputs.iter().for_each(|inputs| inputs.note_columns(format!("{name}: {summary}")));
    }

    /// The text of a profile or another small file.
    fn text(&self, name: &str) -> Result<String, LoadError> {
        self.text_up_to(name, TABLE_MAX_BYTES)
    }

    fn text_up_to(&self, name: &str, most_bytes: u64) -> Result<String, LoadError> {
        self.read(name, most_bytes, |bytes| text_file::decode(name, bytes, most_bytes))
    }

    /// Reads a file and decodes it. All files but recorded blocks are read here.
    fn read<T>(
        &self,
        name: &str,
        most_bytes: u64,
        decode: impl FnOnce(Vec<u8>) -> Result<T, text_file::TextFileError>,
    ) -> Result<T, LoadError> {
        let path = self.expand(name)?;
        let read = || text_file::bytes(&path, most_bytes);
        self.inputs
            .as_ref()
            .map_or_else(read, |inputs| inputs.contents(name, read))
            .and_then(decode)
            .map_err(|e| LoadError::new(format!("cannot read {}: {e}", path.display())))
    }
}

fn known<T, E: fmt::Display>(
    what: &str,
    name: &str,
    names: Vec<&'static str>,
    result: Result<T, E>,
) -> Result<T, LoadError> {
    result.map_err(|e| {
        if names.contains(&name) { LoadError::new(e.to_string()) } else { LoadError::name(what, name, names) }
    })
}

/// Extensions of table files, including unsupported ones, whose error explains how to save them.
const ENDINGS: &str = "gz ron csv tsv txt dat json parquet xlsx xls ods";

fn has_ending(name: &str) -> bool {
    name.rsplit_once('.').is_some_and(|(_, ending)| columns::has(ENDINGS, &ending.to_ascii_lowercase()))
}

/// Whether a name refers to a file or a part of one; nothing built in has an extension.
pub(super) fn is_file_name(name: &str) -> bool {
    has_ending(TableName::of(name).file)
}

/// Whether a name refers to all rows of a file, and not to one class in it.
pub(super) fn is_whole_file(name: &str) -> bool {
    is_file_name(name) && TableName::of(name).part.is_empty()
}

fn is_parquet(file: &str) -> bool {
    file.to_ascii_lowercase().ends_with(".parquet")
}

/// Whether a table is in RON like the built-in ones, and not a spreadsheet export.
fn is_ron(name: &str) -> bool {
    name.to_ascii_lowercase().trim_end_matches(".gz").ends_with(".ron")
}

/// A duration in scenario syntax, for messages.
pub(super) fn duration(ns: u64) -> String {
    Duration(ns).to_string()
}
