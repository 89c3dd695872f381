//! What a defined `Rate` divides, and by which time. Both must cover the same period.
//!
//! Four tables hold totals that include the warm-up. Unless the metric sets `whole_run`, a rate treats them as follows:
//!
//! | table | a `Rate` |
//! |---|---|
//! | `nodes` | reads a counter's `measured_` column in its place, and divides by `measured_ns`; votes are scaled to that time |
//! | `rollups`, `welfare` | counts only the transactions submitted or executed in the measured time, and the batches opened in it |
//! | `bridges` | is undefined; `crossings` has the single transfers |
//!
//! The rate of a total that follows neither from transactions and batches nor from the state's growth is undefined too.

use crate::measure::measured_time_ns;
use crate::rollup_summary::executed_parts;
use crate::tables::scan::Cell;
use crate::tables::snake;
use crate::welfare;
use sim_model::model::metrics::columns::{ALL, ColumnDefinition};
use sim_model::model::metrics::expression::Type;
use sim_model::model::metrics::{MetricDefinition, MetricFormula, Statistic};
use sim_model::records::record::{DROP_REASONS, Fate, FleetRecord, Party, RollupTxRecord, RunRecord};
use sim_model::records::usage;
use sim_model::rollup::economy::forecast::FORECAST_S;
use sim_model::rollup::venue::paid::RollupPaid;
use sim_model::workload::economy::RESERVE;

/// The tables whose rows are totals of rollups, with the warm-up.
const TOTALS: [&str; 3] = ["rollups", "welfare", "bridges"];
/// Their columns that do not grow with time.
const CONSTANTS: [&str; 3] = ["rollups", "active", "gas_limit"];
/// Those that count what blocks added to the state during `growth_ns`.
const GROWTH: [&str; 5] = ["new_accounts", "new_slots", "cleared_slots", "new_code_bytes", "state_gas"];
/// The counters of nodes that cover all measured slots, whereas their traffic may leave out some.
const VOTES: [&str; 2] = ["votes_due", "votes_timely"];

/// How a column is brought to the time by which a rate divides.
enum Adjustment {
    /// It covers another part of the measured time, so it is multiplied by this.
    Scaled(f64),
    /// It includes the warm-up, so it is replaced by these values, by row.
    Replaced(Vec<f64>),
}

/// The time that the rows of a metric cover.
pub(super) struct Covered {
    by_chain_ns: Vec<u64>,
    /// By the index of a column in the formula.
    adjustments: Vec<(usize, Adjustment)>,
    /// Whether a row without `measured` counts only if it began while users were sending.
    pub ends_with_users: bool,
}

impl Covered {
    /// `has_time` says whether the table's rows belong to a slot or a moment. The others are totals.
    ///
    /// # Errors
    /// A total includes the warm-up, and the run has not recorded when it arose.
    pub fn new(
        definition: &MetricDefinition,
        formula: &MetricFormula,
        record: &RunRecord,
        has_time: bool,
    ) -> Result<Self, (&'static str, String)> {
        let (table, columns) = (definition.table.as_str(), &formula.columns.used);
        let is_measured = is_measured_rate(definition, record);
        let is_of_totals = is_measured && TOTALS.contains(&table);
        let is_of_usage = is_measured
            && table == "nodes"
            && formula.value.reads(&|at| measured_twin(&columns[at]).name.starts_with("measured_"));
        let time_ns = |chain: usize| match table {
            _ if record.model.run.is_forecast => (FORECAST_S * 1e9) as u64,
            _ if definition.whole_run => record.end_ns,
            _ if is_of_usage => usage::duration_ns(record),
            _ if is_of_totals => span_ns(record.planned_window_ns(chain)),
            "transactions" => span_ns(record.submission_window_ns(chain)),
            "rollup_transactions" | "trips" | "crossings" => span_ns(record.planned_window_ns(chain)),
            "batches" | "demand" | "venues" | "equilibria" if is_measured => {
                span_ns(record.planned_window_ns(chain))
            }
            "nodes" if is_measured => measured_time_ns(record, chain),
            _ if has_time => measured_time_ns(record, chain),
            _ => record.end_ns,
        };
        let mut adjustments = Vec::new();
        for (at, column) in columns.iter().enumerate() {
            if is_of_usage && VOTES.contains(&column.name) {
                let factor = time_ns(0) as f64 / measured_time_ns(record, 0).max(1) as f64;
                adjustments.push((at, Adjustment::Scaled(factor)));
            } else if is_of_totals && column.kind == Type::Number && !CONSTANTS.contains(&column.name) {
                let reading = formula
                    .expressions()
                    .find(|(key, expression)| *key != "filter" && expression.reads(&|other| other == at));
                match (measured_totals(column, record), reading) {
                    (Some(totals), _) => adjustments.push((at, Adjustment::Replaced(totals))),
                    (None, Some((key, _))) => return Err((key, includes_warm_up(column))),
                    (None, None) => {}
                }
            }
        }
        Ok(Self {
            by_chain_ns: (0..record.model.chains.len()).map(time_ns).collect(),
            adjustments,
            ends_with_users: is_measured && table == "batches",
        })
    }

    /// The time covered by a row of this chain, s.
    pub fn seconds(&self, chain: usize) -> f64 {
        self.by_chain_ns.get(chain).map_or(0.0, |ns| *ns as f64 / 1e9)
    }

    /// The cells of a row as they are in that time; `None` if they already are.
    pub fn adjusted(&self, row: usize, cells: &[&Cell]) -> Option<Vec<Cell>> {
        self.adjustments.first()?;
        let mut cells: Vec<Cell> = cells.iter().copied().cloned().collect();
        for (at, adjustment) in &self.adjustments {
            cells[*at] = match (adjustment, &cells[*at]) {
                (Adjustment::Scaled(factor), Cell::Integer(count)) => Cell::Real(*count as f64 * factor),
                (Adjustment::Replaced(totals), Cell::Integer(_) | Cell::Real(_)) => Cell::Real(totals[row]),
                (_, cell) => cell.clone(),
            };
        }
        Some(cells)
    }
}

fn span_ns([from_ns, to_ns]: [u64; 2]) -> u64 {
    to_ns.saturating_sub(from_ns)
}

fn includes_warm_up(ColumnDefinition { table, name, .. }: &ColumnDefinition) -> String {
    format!(
        "`{name}` of `{table}` covers the whole run, so it has no rate in the measured time; use a table whose rows have a \
         time, such as `rollup_transactions`, `batches` or `crossings`, or set `whole_run: true`"
    )
}

/// The columns to read in place of those that a metric names. A `Rate` takes the nodes' counters in the measured time.
pub(super) fn columns_to_read(
    definition: &MetricDefinition,
    named: &[ColumnDefinition],
    record: &RunRecord,
) -> Vec<ColumnDefinition> {
    let is_replaced = definition.table == "nodes" && is_measured_rate(definition, record);
    named.iter().map(|column| if is_replaced { measured_twin(column) } else { *column }).collect()
}

fn is_measured_rate(definition: &MetricDefinition, record: &RunRecord) -> bool {
    definition.statistic == Statistic::Rate && !definition.whole_run && usage::is_recorded(record)
}

/// The column that counts the same in the measured time, or else the column itself.
fn measured_twin(column: &ColumnDefinition) -> ColumnDefinition {
    let is_twin = |other: &&ColumnDefinition| {
        other.table == column.table && other.name.strip_prefix("measured_") == Some(column.name)
    };
    *ALL.iter().find(is_twin).unwrap_or(column)
}

/// A column of `rollups` or `welfare` in the measured time, by row; `None` unless it follows from transactions and batches.
fn measured_totals(column: &ColumnDefinition, record: &RunRecord) -> Option<Vec<f64>> {
    let mut totals = Vec::new();
    for fleet in &record.rollups.fleets {
        let measured = MeasuredFleet { record, fleet, window_ns: record.planned_window_ns(0) };
        match column.table {
            "rollups" => totals.push(measured.total(column.name)?),
            "welfare" => {
                let Some(whole_run) = welfare::summarise(record, fleet) else { continue };
                for entry in welfare::ledger(&whole_run) {
                    totals.push(measured.of_ledger(column.name, entry.name, whole_run.reserve_eth)?);
                }
            }
            _ => return None,
        }
    }
    Some(totals)
}

/// A fleet in the measured time.
struct MeasuredFleet<'a> {
    record: &'a RunRecord,
    fleet: &'a FleetRecord,
    window_ns: [u64; 2],
}

impl MeasuredFleet<'_> {
    fn contains(&self, ns: u64) -> bool {
        (self.window_ns[0]..self.window_ns[1]).contains(&ns)
    }

    fn submitted(&self, counts: impl Fn(&RollupTxRecord) -> bool) -> f64 {
        let transactions = self.record.fleet_transactions(self.fleet.chain);
        transactions.filter(|tx| self.contains(tx.submitted_ns) && counts(tx)).count() as f64
    }

    /// A sum over the executed transactions of a party, or of all.
    fn executed(&self, party: Option<Party>, amount: impl Fn(&RollupTxRecord, RollupPaid) -> f64) -> f64 {
        let parts = executed_parts(self.record, self.fleet, self.window_ns);
        let of_party = parts.filter(|(tx, _)| party.is_none_or(|party| tx.party == party));
        of_party.filter_map(|(tx, part)| Some(part * amount(&tx, tx.paid?))).sum()
    }

    fn data_cost_wei(&self) -> f64 {
        let batches = self.record.rollups.batches.iter().filter(|batch| batch.chain == self.fleet.chain);
        let measured = batches.filter(|batch| self.contains(batch.opened_ns));
        measured.map(|batch| batch.cost_wei as f64 / f64::from(batch.shared_by.max(1))).sum()
    }

    /// A column of `rollups`.
    fn total(&self, column: &str) -> Option<f64> {
        let gas_times = |price_wei: fn(RollupPaid) -> u64| {
            self.executed(None, |_, paid| paid.gas as f64 * price_wei(paid) as f64)
        };
        Some(match column {
            "submitted" => self.submitted(|_| true),
            "included" => self.executed(None, |_, _| 1.0),
            "gas_used" => gas_times(|_| 1),
            "base_fees_eth" => gas_times(|paid| paid.base_fee_wei) / 1e18,
            "tips_eth" => gas_times(|paid| paid.tip_wei) / 1e18,
            "data_cost_gwei" => self.data_cost_wei() / 1e9,
            _ if GROWTH.contains(&column) => {
                let at = GROWTH.iter().position(|name| *name == column)?;
                let added = self.fleet.growth.map_or(0, |growth| growth.counts()[at]);
                added as f64 * (span_ns(self.window_ns) as f64 / self.fleet.growth_ns.max(1) as f64)
            }
            _ => {
                let reason =
                    DROP_REASONS.iter().position(|reason| column == format!("dropped_{}", snake(reason)))?;
                self.submitted(|tx| tx.fate == Fate::Dropped(reason as u8))
            }
        })
    }

    /// A column of `welfare` in the row of this `entry`. What traders gain, pools lose, and what they pay, rollups receive.
    fn of_ledger(&self, column: &str, entry: &str, reserve_eth: f64) -> Option<f64> {
        let party = Party::ALL.into_iter().find(|party| party.name() == entry);
        let gained_eth = |party| {
            self.executed(party, |tx, _| welfare::surplus_units(tx) as f64) / RESERVE as f64 * reserve_eth
        };
        let paid_eth = |party| self.executed(party, |_, paid| paid.fee_wei() as f64) / 1e18;
        let has_providers = self.fleet.provided_ppm.is_some();
        let surplus_eth = || match (party, entry) {
            (Some(Party::Provider), _) if has_providers => gained_eth(party) - gained_eth(None),
            (Some(_), _) => gained_eth(party),
            (None, "pools") if !has_providers => -gained_eth(None),
            (None, _) => 0.0,
        };
        let fees_eth = || match (party, entry) {
            (Some(_), _) => paid_eth(party),
            (None, "rollups") => self.data_cost_wei() / 1e18 - paid_eth(None),
            (None, "L1") => -self.data_cost_wei() / 1e18,
            (None, _) => 0.0,
        };
        Some(match column {
            "sent" => self.submitted(|tx| Some(tx.party) == party),
            "included" => self.executed(party, |_, _| 1.0),
            "reverted" => self.executed(party, |_, paid| f64::from(!paid.success)),
            "idle" => self.executed(party, |tx, _| f64::from(welfare::is_idle(tx))),
            "gas" => self.executed(party, |_, paid| paid.gas as f64),
            "surplus_eth" => surplus_eth(),
            "fees_eth" => fees_eth(),
            "net_eth" => surplus_eth() - fees_eth(),
            _ => return None,
        })
    }
}
