//! The time by which a defined `Rate` divides a row: the time that the row's numbers cover.

use crate::observe::measure::measured_time_ns;
use crate::observe::record::{FleetRecord, RunRecord};
use crate::records::usage;
use crate::scenario::metrics::columns::{ALL, Column};
use crate::scenario::metrics::{Formula, MetricDefinition, Statistic};

/// The columns of fleets' totals that count what users sent, as opposed to what sequencers made of it.
const SENT: [&str; 3] = ["submitted", "sent", "bundles"];

/// Those that count what blocks added to the state during `growth_ns`.
const GROWTH: [&str; 5] = ["new_accounts", "new_slots", "cleared_slots", "new_code_bytes", "state_gas"];

/// A sequencer that is busy for this share of the measured time has a backlog when its users stop, ppm.
const SATURATED_PPM: u64 = 990_000;

/// The time that the rows of a metric cover.
pub(super) struct Covered<'a> {
    by_chain_ns: Vec<u64>,
    /// By the name of a fleet, if the rows are its totals.
    by_fleet_ns: Vec<(&'a str, u64)>,
    /// Whether a row without `measured` counts only if it began while users were sending.
    pub ends_with_users: bool,
}

impl<'a> Covered<'a> {
    /// `has_time` says whether the table's rows belong to a slot or a moment. The others are totals.
    pub fn new(
        definition: &MetricDefinition,
        formula: &Formula,
        record: &'a RunRecord,
        has_time: bool,
    ) -> Self {
        let (table, columns) = (definition.table.as_str(), &formula.columns.used);
        let is_measured = is_measured_rate(definition, record);
        let reads = |is_meant: &dyn Fn(&Column) -> bool| formula.value.reads(&|at| is_meant(&columns[at]));
        let span_ns = |[from_ns, to_ns]: [u64; 2]| to_ns.saturating_sub(from_ns);
        let time_ns = |chain: usize| match table {
            _ if definition.whole_run => record.end_ns,
            "transactions" => span_ns(record.submission_window_ns(chain)),
            "rollup_transactions" | "trips" | "crossings" => span_ns(record.planned_window_ns(chain)),
            "batches" | "demand" | "venues" | "equilibria" if is_measured => {
                span_ns(record.planned_window_ns(chain))
            }
            "nodes"
                if is_measured && reads(&|column| measured_twin(column).name.starts_with("measured_")) =>
            {
                usage::duration_ns(record)
            }
            "nodes" if is_measured => measured_time_ns(record, chain),
            // An economy's bridges belong to no fleet.
            "bridges" if is_measured => record.rollups.fleets.iter().map(sending_ns).max().unwrap_or(0),
            _ if has_time => measured_time_ns(record, chain),
            _ => record.end_ns,
        };
        let counts_work = reads(&|column| !SENT.contains(&column.name));
        let fleets =
            record.rollups.fleets.iter().filter(|_| is_measured && matches!(table, "rollups" | "welfare"));
        let counts_growth = reads(&|column| GROWTH.contains(&column.name));
        let fleet_ns = |fleet: &FleetRecord| match (counts_growth, counts_work) {
            (true, _) => fleet.growth_ns,
            (_, true) => working_ns(record, fleet),
            _ => sending_ns(fleet),
        };
        Self {
            by_chain_ns: (0..record.model.chains.len()).map(time_ns).collect(),
            by_fleet_ns: fleets.map(|fleet| (fleet.name.as_str(), fleet_ns(fleet))).collect(),
            ends_with_users: is_measured && table == "batches",
        }
    }

    /// The time covered by a row with this chain and fleet, s.
    pub fn seconds(&self, chain: usize, fleet: Option<&str>) -> f64 {
        let fleet_ns = self.by_fleet_ns.iter().find(|(name, _)| Some(*name) == fleet).map(|(_, ns)| ns);
        fleet_ns.or(self.by_chain_ns.get(chain)).map_or(0.0, |ns| *ns as f64 / 1e9)
    }
}

/// The columns to read in place of those that a metric names. A `Rate` takes the nodes' counters in the measured time.
pub(super) fn columns_to_read(
    definition: &MetricDefinition,
    named: &[Column],
    record: &RunRecord,
) -> Vec<Column> {
    let is_replaced = definition.table == "nodes" && is_measured_rate(definition, record);
    named.iter().map(|column| if is_replaced { measured_twin(column) } else { *column }).collect()
}

fn is_measured_rate(definition: &MetricDefinition, record: &RunRecord) -> bool {
    definition.statistic == Statistic::Rate && !definition.whole_run && usage::is_recorded(record)
}

/// The column that counts the same in the measured time, or else the column itself.
fn measured_twin(column: &Column) -> Column {
    let is_twin = |other: &&Column| {
        other.table == column.table && other.name.strip_prefix("measured_") == Some(column.name)
    };
    *ALL.iter().find(is_twin).unwrap_or(column)
}

/// The time for which a fleet's users sent transactions, ns.
fn sending_ns(fleet: &FleetRecord) -> u64 {
    fleet.demand_until_ns.unwrap_or(0)
}

/// The time in which a fleet made its blocks, ns. An overloaded one goes on with its backlog after its users have stopped.
fn working_ns(record: &RunRecord, fleet: &FleetRecord) -> u64 {
    let limited_blocks = fleet.full_blocks + fleet.size_limited_blocks + fleet.throttled_blocks;
    if 2 * limited_blocks <= fleet.blocks && fleet.sequencer_busy_ppm < Some(SATURATED_PPM) {
        return sending_ns(fleet);
    }
    if fleet.queued > fleet.priced_out {
        return record.end_ns;
    }
    record.fleet_transactions(fleet.chain).filter_map(|tx| tx.executed_ns).fold(sending_ns(fleet), u64::max)
}
