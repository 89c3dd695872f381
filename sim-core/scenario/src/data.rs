//! Published numbers, compiled into the program, each with its source.
//!
//! **Captures.** One-way latencies between regions ([`latency_table`]), where nodes are ([`region_mix`]),
//! their machines and links ([`hardware_class`]), and latency jitter ([`default_jitter`]).
//!
//! **Leaves out.** Loss, routes that change during a run, bandwidth between regions; latencies of residential connections
//! (tables are between data centres).
//!
//! **Parameters.** The files in `data/network/`; the first line of each names its source.
//!
//! **Source.** In each table's and class's `source` field. Tables that we did not derive from measurements
//! are kept as published, their defects stated there.
//!
//! **Checked against.** `tests/it/net_data.rs`: rules of [`super::geography`](sim_model::net::geography), the derivation of `aws-2026`
//! and of the jitter from the raw measurements, known defects of published tables.

mod countries;
mod mix;
mod places;

pub(crate) use countries::{Country, country};
pub use mix::{Mix, MixEntry, read_mix, region_mix, region_mix_names, region_mix_source, weights_of};
pub(crate) use mix::{WEIGHT_UNIT, named_weights};
pub use places::{AREAS, nearest_area, place, served_areas};
pub(crate) use places::{country_around, place_in_country};

use serde::Deserialize;
use sim_model::net::geography::{TableError, TableRules, check_table, uniform_table};
use sim_model::net::params::{HardwareClass, JitterPlan, LatencyTable, Region};
use std::sync::OnceLock;
use thiserror::Error;

/// Latency tables kept as files: name and text.
const LATENCY_FILES: [(&str, &str); 4] = [
    ("aws-2026", include_str!("../../data/network/latency/aws-2026.ron")),
    ("ethshadow", include_str!("../../data/network/latency/ethshadow.ron")),
    ("gervais", include_str!("../../data/network/latency/gervais.ron")),
    ("simblock-2019", include_str!("../../data/network/latency/simblock-2019.ron")),
];
/// Tables of one region and one latency, ms.
const UNIFORM: [(&str, u64); 3] = [("uniform-10ms", 10), ("uniform-50ms", 50), ("uniform-100ms", 100)];
const HARDWARE_FILE: &str = include_str!("../../data/network/hardware.ron");
const JITTER_FILE: &str = include_str!("../../data/network/jitter.ron");
const HARDWARE_NAMES: [&str; 6] =
    ["attester", "datacenter", "full-node", "home-staker", "laggy", "local-builder"];

/// Why a name or a data file could not be used.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum DataError {
    /// The name is not a built-in one.
    #[error("unknown {kind} `{name}`; allowed: {}{}", .allowed.join(", "), suggestion(.nearest))]
    Unknown {
        /// What was asked for: `latency table`, `region mix` or `hardware class`.
        kind: &'static str,
        /// The name that was given.
        name: String,
        /// The valid names.
        allowed: Vec<&'static str>,
        /// The most similar one, if any is close.
        nearest: Option<&'static str>,
    },
    /// An embedded file cannot be read: a defect of this program.
    #[error("data file `{file}`: {message}")]
    Malformed {
        /// Name of the file's entry.
        file: String,
        /// The parser's message.
        message: String,
    },
    /// A latency table breaks a rule.
    #[error(transparent)]
    Table(#[from] TableError),
}

fn suggestion(nearest: &Option<&'static str>) -> String {
    nearest.map(|n| format!("; did you mean `{n}`?")).unwrap_or_default()
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LatencyFile {
    name: String,
    source: String,
    caveat: String,
    own: bool,
    symmetric: bool,
    regions: Vec<RegionEntry>,
    one_way_us: Vec<Vec<u64>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RegionEntry {
    name: String,
    #[serde(rename = "city")]
    _city: String,
    latitude_mdeg: i32,
    longitude_mdeg: i32,
    groups: Vec<String>,
}

fn parse<T: serde::de::DeserializeOwned>(file: &str, text: &str) -> Result<T, DataError> {
    ron::Options::default()
        .with_default_extension(ron::extensions::Extensions::IMPLICIT_SOME)
        .from_str(text)
        .map_err(|e| {
            let (line, column) = (e.span.start.line, e.span.start.col);
            DataError::Malformed { file: file.to_owned(), message: format!("{line}:{column}: {}", e.code) }
        })
}

fn unknown(kind: &'static str, name: &str, allowed: Vec<&'static str>) -> DataError {
    let nearest = allowed
        .iter()
        .map(|a| (strsim::damerau_levenshtein(a, name), *a))
        .min()
        .filter(|&(distance, a)| distance <= 3.min(a.len() / 2) || a.starts_with(name) && !name.is_empty())
        .map(|(_, a)| a);
    DataError::Unknown { kind, name: name.to_owned(), allowed, nearest }
}

/// The cached result of parsing an embedded file: a sweep resolves a scenario ten thousand times.
type Once<T> = OnceLock<Result<T, DataError>>;

fn once<T>(
    cell: &'static Once<T>,
    make: impl FnOnce() -> Result<T, DataError>,
) -> Result<&'static T, DataError> {
    cell.get_or_init(make).as_ref().map_err(Clone::clone)
}

/// The parsed file of a table, with its position.
fn latency_file(name: &str) -> Result<Option<(usize, &'static LatencyFile)>, DataError> {
    static FILES: [Once<LatencyFile>; LATENCY_FILES.len()] = [const { OnceLock::new() }; LATENCY_FILES.len()];
    let Some(at) = LATENCY_FILES.iter().position(|(n, _)| *n == name) else { return Ok(None) };
    let (name, text) = LATENCY_FILES[at];
    once(&FILES[at], || parse(name, text)).map(|file| Some((at, file)))
}

/// Names of the latency tables, sorted within measured and synthetic ones.
pub fn latency_table_names() -> Vec<&'static str> {
    LATENCY_FILES.iter().map(|f| f.0).chain(UNIFORM.iter().map(|u| u.0)).collect()
}

/// The latency table of that name, checked by the rules of [`super::geography`](sim_model::net::geography).
///
/// # Errors
/// [`DataError::Unknown`] with the allowed names; the others only if the program's own data are broken.
pub fn latency_table(name: &str) -> Result<LatencyTable, DataError> {
    if let Some((_, ms)) = UNIFORM.iter().find(|u| u.0 == name) {
        return Ok(uniform_table(name, ms * 1_000_000));
    }
    static TABLES: [Once<LatencyTable>; LATENCY_FILES.len()] =
        [const { OnceLock::new() }; LATENCY_FILES.len()];
    let (at, file) =
        latency_file(name)?.ok_or_else(|| unknown("latency table", name, latency_table_names()))?;
    once(&TABLES[at], || checked_table(file)).cloned()
}

fn checked_table(file: &LatencyFile) -> Result<LatencyTable, DataError> {
    let source = match file.caveat.as_str() {
        "" => file.source.clone(),
        caveat => format!("{} | {caveat}", file.source),
    };
    let region = |r: &RegionEntry| Region {
        name: r.name.clone(),
        latitude_mdeg: r.latitude_mdeg,
        longitude_mdeg: r.longitude_mdeg,
    };
    let table = LatencyTable {
        name: file.name.clone(),
        source,
        regions: file.regions.iter().map(region).collect(),
        one_way_ns: file
            .one_way_us
            .iter()
            .map(|row| row.iter().map(|us| us.saturating_mul(1000)).collect())
            .collect(),
    };
    let mut rules = if file.own { TableRules::OWN } else { TableRules::PUBLISHED };
    rules.symmetric = file.symmetric;
    check_table(&table, &rules)?;
    Ok(table)
}

/// Reads a table in the form of the built-in ones, or as plans hold it ([`LatencyTable`]), with the areas of the world
/// that its regions serve.
///
/// # Errors
/// [`DataError::Malformed`] with `file` as its name, or a broken rule.
pub fn read_latency_table(file: &str, text: &str) -> Result<(LatencyTable, Vec<Vec<String>>), DataError> {
    if text.contains("one_way_us") {
        let written: LatencyFile = parse(file, text)?;
        let served = written.regions.iter().map(|region| region.groups.clone()).collect();
        return Ok((checked_table(&written)?, served));
    }
    let table: LatencyTable = parse(file, text)?;
    check_table(&table, &TableRules::PUBLISHED)?;
    let served = served_areas(&table)?;
    Ok((table, served))
}

/// Names of the hardware classes, sorted.
pub fn hardware_class_names() -> Vec<&'static str> {
    HARDWARE_NAMES.to_vec()
}

/// The hardware class of that name. Speeds are relative to the EIP-7870 attester (PassMark 3500).
///
/// # Errors
/// [`DataError::Unknown`] with the allowed names.
pub fn hardware_class(name: &str) -> Result<HardwareClass, DataError> {
    static CLASSES: Once<Vec<HardwareClass>> = OnceLock::new();
    once(&CLASSES, || parse("hardware", HARDWARE_FILE))?
        .iter()
        .find(|c| c.name == name)
        .cloned()
        .ok_or_else(|| unknown("hardware class", name, hardware_class_names()))
}

/// Reads classes in the form of the built-in ones: a list.
///
/// # Errors
/// [`DataError::Malformed`] with `file` as its name.
pub fn read_hardware(file: &str, text: &str) -> Result<Vec<HardwareClass>, DataError> {
    parse(file, text)
}

/// Jitter between data centres, from the spread of measured round trips. The derivation is given in
/// `data/network/jitter.ron` and repeated by a test.
///
/// # Panics
/// Never in a released program: the file is compiled in and read by a test.
pub fn default_jitter() -> JitterPlan {
    static JITTER: Once<JitterPlan> = OnceLock::new();
    once(&JITTER, || parse("jitter", JITTER_FILE))
        .expect("the embedded jitter file is read by a test")
        .clone()
}
