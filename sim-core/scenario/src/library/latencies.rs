//! Latencies between regions: a built-in table, one in the same form, or measurements from a spreadsheet.
//!
//! Measurements are a matrix with the regions' names in the first row and column, or a list of pairs
//! (`from,to,ms`), or cloudping's JSON.
//! The values do not show whether they are round trips or one-way delays: the scenario specifies it.

use super::measured::MeasuredLatencies;
use super::one_way::one_way;
use super::{Library, LoadError, is_file_name, is_ron, known};
use crate::data::{self, DataError};
use crate::sections::network::LatencySpec;
use sim_model::net::params::LatencyTable;

/// A latency table, with the data that region mixes need and notes for the user.
#[derive(Clone, Debug)]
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

    /// The table of a model, in which a measured region without a known location lies at 0, 0.
    pub(super) fn of_plan(table: &LatencyTable) -> Result<Self, DataError> {
        let is_measured = table.source.starts_with(&format!("{}: ", table.name));
        let unplaced =
            table.regions.iter().find(|r| is_measured && (r.latitude_mdeg, r.longitude_mdeg) == (0, 0));
        Ok(Self { unplaced: unplaced.map(|region| region.name.clone()), ..Self::of(table.clone())? })
    }

    /// Areas of the world that each region serves, or the region whose location is unknown.
    pub(super) fn served(&self) -> Result<&[Vec<String>], &str> {
        self.unplaced.as_deref().map_or(Ok(&self.served), Err)
    }
}

impl Library {
    /// The latencies that `network.latency` names; see [`LatencySpec`].
    pub fn latencies(&self, written: &LatencySpec) -> Result<LatencyData, LoadError> {
        let (name, round_trips) = match written.clone() {
            LatencySpec::Table(name) if is_ron(&name) => return self.latencies_as_ours(&name),
            LatencySpec::Table(name) if is_file_name(&name) => {
                self.text(&name)?;
                let problem =
                    format!("are the numbers in {name} round trips, as ping shows them, or one-way delays?");
                let help = format!("write `latency: RoundTrip({name:?})` or `latency: OneWay({name:?})`");
                return Err(LoadError::new(problem).help(help));
            }
            LatencySpec::Table(name) => {
                let table =
                    known("latency table", &name, data::latency_table_names(), data::latency_table(&name))?;
                return LatencyData::of(table).map_err(|e| LoadError::new(e.to_string()));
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
        let text = self.text(&name)?;
        let measured =
            MeasuredLatencies::read(&name, &text).map_err(|error| LoadError::in_file(&name, &error))?;
        one_way(&measured, &name, round_trips)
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
