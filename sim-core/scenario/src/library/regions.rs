//! Where the nodes are: a built-in mix, one in the same form, or a table of regions and shares.

use super::columns::ColumnRole;
use super::location::{By, LATITUDE, LONGITUDE, locate};
use super::sheet::Sheet;
use super::table::{ParseError, TextCell};
use super::table_file::TableKind;
use super::{LatencyData, Library, LoadError, is_file_name, is_ron, known};
use crate::data::{self, DataError, Mix, MixEntry, WEIGHT_UNIT};

pub(super) const TABLE: TableKind = TableKind::new(
    Some("share"),
    "share region location area city place country continent latitude longitude",
);
const SHARE: ColumnRole = ColumnRole {
    what: "share",
    names: &["share", "weight", "count", "nodes", "number", "percent", "pct", "stake", "peers", "validators"],
    qualifiers: "of nodes stake",
    vetoes: "cumulative",
};

impl Library {
    /// A region mix, built in or from a file, as weights of the table's regions.
    pub fn region_weights(
        &self,
        name: &str,
        latencies: &LatencyData,
    ) -> Result<Vec<(usize, u64)>, LoadError> {
        self.read_regions(name, latencies, &mut Vec::new())
    }

    /// As [`Library::region_weights`]; adds what was assumed or ignored to `warnings`.
    pub(crate) fn read_regions(
        &self,
        name: &str,
        latencies: &LatencyData,
        warnings: &mut Vec<String>,
    ) -> Result<Vec<(usize, u64)>, LoadError> {
        let table = &latencies.table;
        if !is_file_name(name) {
            let by_area = || {
                let served = latencies.served().map_err(|region| unplaced(name, &table.name, region))?;
                let weights = data::named_weights(name, table, served);
                known("region mix", name, data::region_mix_names(), weights)
            };
            // Equal weights need no locations.
            return if name == "even" {
                Ok((0..table.regions.len()).map(|r| (r, 1)).collect())
            } else {
                by_area()
            };
        }
        let in_file = |error: DataError| match error {
            DataError::Malformed { message, .. } => LoadError::new(format!("{name}:{message}")),
            other => LoadError::new(format!("{name}: {other}")),
        };
        let mix = if is_ron(name) {
            data::read_mix(name, &self.text(name)?).map_err(in_file)?
        } else {
            TABLE.read(self, name, |sheet| read(name, sheet, latencies, warnings))?
        };
        let served = match latencies.served() {
            Err(region) if mix.entries.iter().any(|entry| entry.region.is_none()) => {
                return Err(unplaced(name, &table.name, region));
            }
            served => served.unwrap_or_default(),
        };
        let weights = data::weights_of(&mix, table, served).map_err(in_file)?;
        if weights.is_empty() {
            return Err(LoadError::new(format!("{name}: no region has a share above 0")));
        }
        Ok(weights)
    }
}

/// A mix by areas of the world needs to know where the regions are.
fn unplaced(mix: &str, table: &str, region: &str) -> LoadError {
    let problem = format!(
        "the region mix `{mix}` goes by parts of the world, and where `{region}` of {table} is, is not known"
    );
    LoadError::new(problem).help(
        "write `nodes: (regions: \"even\")` or shares by region, or add the columns `latitude` and `longitude` to the table",
    )
}

/// A table with a region and its share in each row.
fn read(
    name: &str,
    sheet: &mut Sheet<'_>,
    latencies: &LatencyData,
    warnings: &mut Vec<String>,
) -> Result<Mix, ParseError> {
    if sheet.rows.is_empty() {
        return Err(sheet.error(None, "expected rows with a region and its share, as in `eu-central-1,60`"));
    }
    let columns = sheet.rows[0].len().max(sheet.headings.len());
    sheet.check_widths()?;
    let place = (sheet.find(&LATITUDE, |_| true)?, sheet.find(&LONGITUDE, |_| true)?);
    let is_number =
        |cell: Option<&TextCell<'_>>| cell.is_some_and(|c| c.text.starts_with(|c: char| c.is_ascii_digit()));
    let is_share = |column: usize| {
        sheet.headings.get(column).is_some_and(|heading| SHARE.is_named_by(heading))
            && sheet.has_numbers(column)
    };
    let others = |column: &usize| Some(*column) != place.0 && Some(*column) != place.1;
    let (numbers, words): (Vec<usize>, Vec<usize>) = (0..columns)
        .filter(others)
        .partition(|column| is_number(sheet.rows[0].get(*column)) || is_share(*column));
    let share = match numbers.as_slice() {
        [only] => sheet.named("share").or(Some(*only)),
        several => sheet.find(&SHARE, |column| several.contains(&column))?,
    };
    // Regions may be numbered.
    let region = words.iter().chain(&numbers).copied().find(|column| Some(*column) != share);
    let (Some(share), Some(region)) = (share, region) else {
        let problem = "expected a column with regions and one with their shares; with more columns, call them `region` \
                       and `share`";
        return Err(sheet.error(sheet.rows[0].first(), problem));
    };
    sheet.taken.insert(share, SHARE.what.to_owned());
    let weights = sheet.shares(share)?;
    let locations = locate(sheet, Some(region), latencies)?;
    // Where every row names a region there is nothing to split.
    let unit = if locations.iter().flatten().all(|at| at.by == By::Region) { 1 } else { WEIGHT_UNIT };
    let mut entries = Vec::new();
    for ((row, weight), location) in sheet.rows.iter().zip(weights).zip(locations) {
        let regions = location.ok_or_else(|| sheet.error(row.first(), "this row names no place"))?.regions;
        let weight = weight.checked_mul(unit).ok_or_else(|| {
            sheet.error(row.get(share), "this share is too large; round it to a whole number")
        })?;
        entries.extend(regions.iter().map(|region| MixEntry {
            name: latencies.table.regions[*region].name.clone(),
            weight: weight / regions.len() as u64,
            groups: Vec::new(),
            at: None,
            region: Some(*region),
        }));
    }
    warnings.extend(sheet.warnings_with_ignored(name));
    Ok(Mix { name: name.to_owned(), source: name.to_owned(), note: String::new(), entries })
}
