//! Region mixes: where the nodes of real networks are, mapped to the regions of any table.

use super::places::{AREAS, at, served_areas};
use super::{DataError, Once, once, parse, unknown};
use serde::Deserialize;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::net::geography::{TableError, great_circle_m};
use sim_model::net::params::LatencyTable;
use std::sync::OnceLock;

/// Region mixes kept as files: name and text.
const MIX_FILES: [(&str, &str); 3] = [
    ("bitcoin-2019", include_str!("../../../data/network/mix/bitcoin-2019.ron")),
    ("ethereum-2026", include_str!("../../../data/network/mix/ethereum-2026.ron")),
    ("solana-2025", include_str!("../../../data/network/mix/solana-2025.ron")),
];
const EVEN: &str = "even";
/// Splitting a weight evenly over up to 16 regions stays exact: the least common multiple of 1 to 16.
pub(crate) const WEIGHT_UNIT: u64 = 720_720;

/// Where nodes are, by area of the world.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mix {
    /// Its name.
    pub name: String,
    /// Where the numbers come from.
    pub source: String,
    /// How its entries were mapped to areas.
    pub note: String,
    /// The parts.
    pub entries: Vec<MixEntry>,
}

/// A part of a mix.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MixEntry {
    /// Its name.
    pub name: String,
    /// Relative share of the nodes.
    pub weight: u64,
    /// The areas of the world it belongs to.
    pub groups: Vec<String>,
    /// Thousandths of a degree north and east, if the place matters within the area.
    #[serde(default)]
    pub at: Option<(i32, i32)>,
    /// The table's region it stands for, if it names one.
    #[serde(skip)]
    pub region: Option<usize>,
}

/// Names of the region mixes, sorted.
pub fn region_mix_names() -> Vec<&'static str> {
    let mut names: Vec<_> = MIX_FILES.iter().map(|f| f.0).chain([EVEN]).collect();
    names.cold_sort();
    names
}

fn mix_file(name: &str) -> Result<&'static Mix, DataError> {
    static FILES: [Once<Mix>; MIX_FILES.len()] = [const { OnceLock::new() }; MIX_FILES.len()];
    let at = MIX_FILES
        .iter()
        .position(|(n, _)| *n == name)
        .ok_or_else(|| unknown("region mix", name, region_mix_names()))?;
    let (name, text) = MIX_FILES[at];
    once(&FILES[at], || parse(name, text))
}

/// Reads a mix in the form of the built-in ones.
///
/// # Errors
/// [`DataError::Malformed`] with `file` as its name.
pub fn read_mix(file: &str, text: &str) -> Result<Mix, DataError> {
    parse(file, text)
}

/// Where a mix comes from and how its areas are mapped to a table's regions.
///
/// # Errors
/// [`DataError::Unknown`] with the allowed names.
pub fn region_mix_source(name: &str) -> Result<String, DataError> {
    if name == EVEN {
        return Ok("not measured: the same number of nodes in every region".to_owned());
    }
    let file = mix_file(name)?;
    Ok(format!("{}. {}", file.source, file.note))
}

/// The mix of that name as relative weights of the table's regions: (region index, weight), by index,
/// weights above zero.
///
/// Each entry of a mix belongs to an area of the world. It goes to the table's regions that serve the area:
/// to the nearest one if the entry has coordinates, else evenly to all. Embedded tables say which areas
/// their regions serve; in any other table a region serves the area whose centre is nearest, and an area
/// that nobody serves falls to the region nearest to its centre.
///
/// # Errors
/// [`DataError::Unknown`] with the allowed names; [`TableError::Empty`] if the table has no region.
pub fn region_mix(name: &str, table: &LatencyTable) -> Result<Vec<(usize, u64)>, DataError> {
    if table.regions.is_empty() {
        return Err(TableError::Empty { table: table.name.clone() }.into());
    }
    named_weights(name, table, &served_areas(table)?)
}

/// As [`region_mix`], for a table whose regions serve these areas.
pub(crate) fn named_weights(
    name: &str,
    table: &LatencyTable,
    served: &[Vec<String>],
) -> Result<Vec<(usize, u64)>, DataError> {
    if name == EVEN {
        return Ok((0..table.regions.len()).map(|r| (r, 1)).collect());
    }
    weights_of(mix_file(name)?, table, served)
}

/// A mix as relative weights of a table's regions, which serve these areas.
///
/// # Errors
/// [`DataError::Malformed`]: an entry belongs to no known area, or the weights overflow.
pub fn weights_of(
    mix: &Mix,
    table: &LatencyTable,
    served: &[Vec<String>],
) -> Result<Vec<(usize, u64)>, DataError> {
    let malformed = |message: String| DataError::Malformed { file: mix.name.clone(), message };
    // Where every entry names a region there is nothing to split.
    let unit = if mix.entries.iter().all(|entry| entry.region.is_some()) { 1 } else { WEIGHT_UNIT };
    let mut weights = vec![0u64; table.regions.len()];
    for entry in &mix.entries {
        let by_area = || candidates(table, served, &entry.groups);
        let mut candidates = entry
            .region
            .map(|region| vec![region])
            .or_else(by_area)
            .ok_or_else(|| malformed(format!("entry `{}` belongs to no known area", entry.name)))?;
        if let Some((latitude_mdeg, longitude_mdeg)) = entry.at {
            candidates = vec![nearest(table, candidates, latitude_mdeg, longitude_mdeg)];
        }
        let too_large = || malformed(format!("the weight of `{}` is too large", entry.name));
        let share = entry.weight.checked_mul(unit).ok_or_else(too_large)? / candidates.len() as u64;
        for region in candidates {
            weights[region] = weights[region].checked_add(share).ok_or_else(too_large)?;
        }
    }
    Ok(weights.into_iter().enumerate().filter(|&(_, w)| w > 0).collect())
}

/// Regions that serve any of the areas, else the nearest to the first area's centre.
fn candidates(table: &LatencyTable, served: &[Vec<String>], areas: &[String]) -> Option<Vec<usize>> {
    let serves = |r: &usize| served[*r].iter().any(|a| areas.contains(a));
    let serving: Vec<usize> = (0..served.len()).filter(serves).collect();
    if !serving.is_empty() {
        return Some(serving);
    }
    let centre = AREAS.iter().find(|a| areas.first().is_some_and(|first| first == a.0))?;
    Some(vec![nearest(table, (0..served.len()).collect(), centre.1, centre.2)])
}

/// The nearest of some regions; the lower index at equal distance. `among` is not empty.
fn nearest(table: &LatencyTable, among: Vec<usize>, latitude_mdeg: i32, longitude_mdeg: i32) -> usize {
    let here = at(latitude_mdeg, longitude_mdeg);
    let by_distance = |&r: &usize| (great_circle_m(&table.regions[r], &here), r);
    among.into_iter().min_by_key(by_distance).expect("there is at least one region to choose from")
}
