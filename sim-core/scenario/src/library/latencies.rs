//! Latencies between regions: a built-in table, one in the same form, or measurements from a spreadsheet.
//!
//! Measurements are a matrix with the regions' names in the first row and column, or a list of pairs
//! (`from,to,ms`), or cloudping's JSON.
//! The values do not show whether they are round trips or one-way delays: the scenario specifies it.

use super::measured::{MeasuredLatencies, TABLE};
use super::one_way::one_way;
use super::sheet::Sheet;
use super::table::heading::plain;
use super::table_file::TableName;
use super::{Library, LoadError, TABLE_MAX_BYTES, is_file_name, is_ron, known, node_table, regions};
use crate::data::{self, DataError};
use crate::sections::network::LatencySpec;
use sim_model::keys::tree::{Node, TreeValue};
use sim_model::net::params::LatencyTable;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A latency table, with the data that region mixes need and notes for the user.
#[derive(Clone, Debug, PartialEq)]
pub struct LatencyData {
    /// The table.
    pub table: LatencyTable,
    /// Areas of the world that each region serves.
    pub(super) served: Vec<Vec<String>>,
    /// The first region whose location is unknown.
    pub(super) unplaced: Option<String>,
    /// Things to check before trusting a result.
    pub notes: Vec<String>,
}

impl LatencyData {
    /// A table whose regions serve what is nearest to them.
    pub(super) fn of(table: LatencyTable) -> Result<Self, DataError> {
        let served = data::served_areas(&table)?;
        Ok(Self { table, served, unplaced: None, notes: Vec::new() })
    }

    /// Areas of the world that each region serves, or the region whose location is unknown.
    pub(super) fn served(&self) -> Result<&[Vec<String>], &str> {
        self.unplaced.as_deref().map_or(Ok(&self.served), Err)
    }
}

impl Library {
    /// The latencies that `network.latency` names; see [`LatencySpec`].
    pub fn latencies(&self, written: &LatencySpec) -> Result<LatencyData, LoadError> {
        self.latencies_for(written, None)
    }

    /// As [`Library::latencies`]. Of an incomplete table, it keeps the regions that the `scenario` names.
    pub(crate) fn latencies_for(
        &self,
        written: &LatencySpec,
        scenario: Option<&Node>,
    ) -> Result<LatencyData, LoadError> {
        let (name, round_trips) = match written.clone() {
            LatencySpec::Table(name) if is_ron(&name) => {
                return self.once(name.clone(), || self.latencies_as_ours(&name));
            }
            LatencySpec::Table(name) if is_file_name(&name) => {
                self.table_text(TableName::of(&name).file, TABLE_MAX_BYTES)?;
                let problem =
                    format!("are the numbers in {name} round trips, as ping shows them, or one-way delays?");
                let help = format!("write `latency: RoundTrip({name:?})` or `latency: OneWay({name:?})`");
                return Err(LoadError::new(problem).help(help));
            }
            LatencySpec::Table(name) => {
                return self.once(name.clone(), || {
                    let table = known(
                        "latency table",
                        &name,
                        data::latency_table_names(),
                        data::latency_table(&name),
                    )?;
                    LatencyData::of(table).map_err(|e| LoadError::new(e.to_string()))
                });
            }
            LatencySpec::RoundTrip(name) => (name, true),
            LatencySpec::OneWay(name) => (name, false),
        };
        if is_ron(&name) {
            let help = format!("write `latency: {name:?}`");
            return Err(
                LoadError::new(format!("{name} already specifies the type of its latencies")).help(help)
            );
        }
        // The latencies of a complete table, or else the names of its regions.
        let whole = self.once((name.clone(), round_trips), || {
            TABLE.read(self, &name, |sheet| {
                let measured = MeasuredLatencies::read(&name, sheet)?;
                Ok(match measured.is_complete() {
                    true => Ok(one_way(&measured, &name, round_trips)),
                    false => Err(measured.names.iter().map(|name| plain(name)).collect::<BTreeSet<_>>()),
                })
            })
        })?;
        whole.unwrap_or_else(|regions| {
            let used = scenario.map(|tree| self.named_in(tree, regions)).unwrap_or_default();
            self.once((name.clone(), round_trips, used.clone()), || {
                TABLE.read(self, &name, |sheet| {
                    let mut measured = MeasuredLatencies::read(&name, sheet)?;
                    measured.keep_complete(&name, &used)?;
                    Ok(one_way(&measured, &name, round_trips))
                })?
            })
        })
    }

    /// Those of the `regions` that are keys or texts of a scenario, or cells of its tables of nodes and regions. Case and
    /// punctuation do not count.
    fn named_in(&self, scenario: &Node, regions: BTreeSet<String>) -> BTreeSet<String> {
        let (mut names, mut open) = (BTreeSet::new(), vec![scenario]);
        while let Some(node) = open.pop() {
            names.extend(node.entries().iter().map(|entry| plain(&entry.key)));
            match &node.value {
                TreeValue::Text(text) => _ = names.insert(plain(text)),
                TreeValue::List(items) => open.extend(items),
                TreeValue::Variant(_, Some(inner)) => open.push(inner),
                _ => open.extend(node.entries().iter().map(|entry| &entry.value)),
            }
        }
        for (key, kind) in [("nodes.from", &node_table::TABLE), ("nodes.regions", &regions::TABLE)] {
            let Some(file) = scenario.find(key).and_then(Node::as_text) else { continue };
            let cells = |sheet: &mut Sheet<'_>| {
                let mut cells = BTreeSet::new();
                // Numbers are shares or stakes, unless their column holds the regions.
                for row in &sheet.rows {
                    let is_name = |at: &usize| {
                        sheet.says(*at, "region location") || row[*at].text.parse::<f64>().is_err()
                    };
                    cells.extend((0..row.len()).filter(is_name).map(|at| plain(&row[at].text)));
                }
                Ok(Arc::new(cells))
            };
            // What is wrong with such a file is reported under its own key.
            if let Ok(cells) = self.once((key, file.to_owned()), || kind.peek(self, file, cells)) {
                names.extend(regions.intersection(&cells).cloned());
            }
        }
        &regions & &names
    }

    /// A table in the form of the built-in ones.
    fn latencies_as_ours(&self, name: &str) -> Result<LatencyData, LoadError> {
        let text = self.text(name)?;
        let (table, served) = data::read_latency_table(name, &text).map_err(|error| match error {
            DataError::Malformed { message, .. } => LoadError::new(format!("{name}:{message}")),
            other => LoadError::new(format!("`{name}`: {other}")),
        })?;
        Ok(LatencyData { table, served, unplaced: None, notes: Vec::new() })
    }
}
