//! Computes a defined metric from the rows of its table: which rows count, what they see of their block and node, and
//! whether their missing times are censored. `docs/results.md` states the rules.

use super::evaluation::ExpressionRow;
use super::over_time::OverTime;
use super::rates::{Covered, columns_to_read};
use super::statistic::{Accumulator, Term};
use super::{DefinedValue, Metric, Missing, Value};
use crate::drift::{Drift, Series};
use crate::tables::scan::{Cell, Table};
use crate::warnings::RunWarningKind;
use sim_model::kernel::expression::{Cells as _, Datum, Expression, Operation};
use sim_model::kernel::sorted::SortedSet;
use sim_model::model::metrics::columns::{ColumnDefinition, JOINED};
use sim_model::model::metrics::{MetricDefinition, MetricFormula, Statistic, by_name};
use sim_model::model::{ChainModel, Model};
use sim_model::records::format::count;
use sim_model::records::latency::stops_early;
use sim_model::records::record::{Ending, RunRecord};
use sim_model::records::warnings::RunWarning;
use sim_model::workload::params::WorkloadPlan;

/// The columns that hold the moment of an event, without `_ns`. The other times are durations.
const MOMENTS: &str = "accepted arrived derived derived_first derived_last ended executed final here included late next_down \
                       posted proven published ready received sent settled soft two_thirds_accepted verified";

/// The metrics that a run's model defines, and the warnings about them. It has each tested for `drift`.
pub(crate) fn measure(record: &RunRecord, drift: &mut Drift<'_>) -> (Vec<DefinedValue>, Vec<RunWarning>) {
    let (mut measured, mut warnings) = (Vec::new(), Vec::new());
    let model = record.model.clone();
    for (index, definition) in by_name::with_defined(&model).iter().enumerate() {
        let (name, mut warn) =
            (&definition.name, |kind, message| warnings.push(RunWarning::new(kind, message)));
        let Computed { value, sample_size, rows } =
            compute(definition, record, &model).unwrap_or_else(|(key, problem)| {
                warn(
                    RunWarningKind::UndefinedMetric,
                    format!("metrics.{index}.{key}: `{name}` is undefined: {problem}"),
                );
                Computed {
                    value: Value::Missing(Missing::Undefined),
                    sample_size: 0.0,
                    rows: Rows::default(),
                }
            });
        if let Some(sample) =
            sample(definition, record, &model).filter(|_| value.missing() != Some(Missing::Undefined))
        {
            let table = &definition.table;
            warn(
                RunWarningKind::Scope,
                format!("`{name}` is estimated from {sample}, because `{table}` has no others."),
            );
        }
        if rows.dropped > 0 {
            let kind = if rows.is_of_times { RunWarningKind::Censored } else { RunWarningKind::Scope };
            let (dropped, all) = (count(rows.dropped), count(rows.dropped + rows.kept));
            warn(
                kind,
                format!(
                    "The filter of `{name}` drops {dropped} of {all} rows, because they never got as far as it asks."
                ),
            );
        }
        let is_total = matches!(definition.statistic, Statistic::Sum | Statistic::Rate);
        if is_total
            && !definition.is_built_in
            && value == Value::Number(0.0)
            && sample_size == 0.0
            && definition.filter.is_some()
            && definition.formula().is_ok_and(|formula| amount(&formula.value).is_none())
        {
            let message =
                format!("No row adds to `{name}`, so its interval cannot tell how much a rare one would.");
            warn(RunWarningKind::SmallSample, message);
        }
        let metric = Metric::defined(definition);
        rows.over_time.iter().for_each(|series| drift.test_defined(&metric, series, rows.is_of_times));
        rows.followed_fleets.iter().for_each(|chain| drift.test_followers(&metric, *chain));
        measured.push(DefinedValue { metric, value, sample_size });
    }
    (measured, warnings)
}

/// What a row adds to a metric if it adds anything, where the value states that: `5`, `if(.., 5, 0)` or `if(.., 0, 5)`.
pub(crate) fn amount(value: &Expression) -> Option<f64> {
    match value {
        Expression::Number(number) => Some(*number),
        Expression::Apply(Operation::Negate, operands) => amount(operands.first()?).map(|amount| -amount),
        Expression::Apply(Operation::If, operands) => {
            let (then, otherwise) = (amount(operands.get(1)?)?, amount(operands.get(2)?)?);
            (then == 0.0 || otherwise == 0.0).then_some(then + otherwise)
        }
        _ => None,
    }
}

/// Whether the rows of a metric's table are blocks at nodes.
pub(crate) fn is_grouped_by_block(definition: &MetricDefinition) -> bool {
    matches!(definition.table.as_str(), "node_blocks" | "block_histograms" | "derivations")
}

/// Whether its rows come in groups that one block affects together.
pub(crate) fn shares_blocks(definition: &MetricDefinition) -> bool {
    is_grouped_by_block(definition)
        || matches!(definition.table.as_str(), "transactions" | "rollup_transactions" | "trips" | "crossings")
}

/// The sample that a metric's table holds, if it lacks rows.
fn sample(definition: &MetricDefinition, record: &RunRecord, model: &Model) -> Option<String> {
    let (what, every) = match definition.table.as_str() {
        "node_blocks" => ("node", record.observed_every.into()),
        "transactions" => ("transaction", transactions_per_row(record, model).into_iter().max()?),
        _ => return None,
    };
    (every > 1).then(|| format!("one {what} in {every}"))
}

/// By chain: the transactions that a row of `transactions` represents.
fn transactions_per_row(record: &RunRecord, model: &Model) -> Vec<u64> {
    let validators = record.nodes.iter().filter(|node| node.stake > 0).count();
    let of_chain = |chain: &ChainModel| match &chain.workload {
        WorkloadPlan::Opaque(opaque) => opaque.transactions_per_sample(validators),
        _ => 1,
    };
    model.chains.iter().map(of_chain).collect()
}

/// The number of a metric's rows that can be independent: one per turn of a leader, or per block of a rollup.
fn independent_rows(
    definition: &MetricDefinition,
    formula: &MetricFormula,
    record: &RunRecord,
    model: &Model,
) -> f64 {
    let of_chain = |(index, chain): (usize, &ChainModel)| {
        let warm_up = if definition.whole_run { model.run.warm_up } else { 0 };
        f64::from((record.measurement(index).slots() + warm_up).div_ceil(chain.slots_per_turn()))
    };
    let waits_for_l1 = |column: &ColumnDefinition| {
        ["posted_ns", "final_ns", "proven_ns", "derived_ns"].contains(&column.name)
    };
    match definition.table.as_str() {
        "rollup_transactions" | "trips" | "crossings" if !formula.columns.used.iter().any(waits_for_l1) => {
            record.rollups.fleets.iter().map(|fleet| fleet.blocks as f64).sum()
        }
        "blocks" | "slots" | "blob_blocks" => model.chains.iter().enumerate().map(of_chain).sum(),
        _ if shares_blocks(definition) => model.chains.iter().enumerate().map(of_chain).sum(),
        _ => f64::MAX,
    }
}

/// A metric in one run.
struct Computed {
    value: Value,
    sample_size: f64,
    rows: Rows,
}

/// The rows behind it.
#[derive(Default)]
struct Rows {
    kept: u64,
    /// The rows that it would have kept if their null times had been reached.
    dropped: u64,
    /// Whether the metric's value is made of times, so that the longest ones are missing from it.
    is_of_times: bool,
    /// The metric in successive parts of the measured time, if its rows have a time.
    over_time: Option<Series>,
    /// The chain numbers of the fleets whose followers' lag it reads from their totals.
    followed_fleets: Vec<u32>,
}

/// The key of a definition that gives no value, and why.
type Fault = (&'static str, String);

fn compute(definition: &MetricDefinition, record: &RunRecord, model: &Model) -> Result<Computed, Fault> {
    let statistic = definition.statistic;
    let is_total = matches!(statistic, Statistic::Sum | Statistic::Rate);
    let is_extreme = matches!(statistic, Statistic::Min | Statistic::Max);
    let problem = match (sample(definition, record, model), definition.table.as_str()) {
        (Some(sample), "node_blocks") if is_total || is_extreme => Some(format!(
            "`node_blocks` has only {sample} in a run of this size; use `block_histograms` or `blocks`, which cover all"
        )),
        (Some(sample), _) if is_extreme => {
            Some(format!("`transactions` has only {sample} under `Opaque`; use a percentile"))
        }
        _ => None,
    };
    if let Some(problem) = problem {
        return Err(("table", problem));
    }
    let per_row =
        if definition.table == "transactions" { transactions_per_row(record, model) } else { Vec::new() };
    let mut formula = definition.formula().map_err(|(key, problem)| (key, problem.text))?;
    let mut over_time = OverTime::new(definition, &mut formula, record);
    let context = Context::new(definition, &mut formula, record, model)?;
    let columns = &formula.columns.used;
    let is_moment = |column: &ColumnDefinition| {
        MOMENTS.split(' ').any(|name| column.name.strip_suffix("_ns") == Some(name))
    };
    let earliest_ns = |cells: &[&Cell]| -> Vec<f64> {
        let start_ns = integer(cells, context.slot_start).unwrap_or(record.end_ns);
        let earliest = |column: &ColumnDefinition| match column {
            _ if is_moment(column) => record.end_ns,
            _ if counts_from_slot_start(column) => record.end_ns.saturating_sub(start_ns),
            _ => 0,
        };
        columns.iter().map(|column| earliest(column) as f64).collect()
    };
    let (mut accumulator, mut rows, mut has_rows) = (Accumulator::new(statistic), 0_u64, false);
    let mut turns = SortedSet::new();
    let reads_lag = formula.value.reads(&|at| columns[at].name == "follower_lag_p95_ns");
    let mut filtered =
        Rows { is_of_times: formula.value.reads(&|at| columns[at].unit == "ns"), ..Rows::default() };
    scan(formula.columns.table, &columns_to_read(definition, columns, record), record, |cells| {
        let adjusted = context.covered.adjusted(rows as usize, cells);
        let adjusted: Option<Vec<&Cell>> = adjusted.as_ref().map(|cells| cells.iter().collect());
        let cells = adjusted.as_deref().unwrap_or(cells);
        rows += 1;
        if !definition.whole_run && !context.is_measured(cells) {
            return Ok(());
        }
        has_rows = true;
        let row = ExpressionRow { columns, cells, earliest_ns: None, keeps_nulls: false };
        let place = |(key, problem): Fault| {
            (key, format!("in row {} of `{}`, {problem}", rows - 1, definition.table))
        };
        let late = term(&formula, row).map_err(place)?;
        let is_open = cells.contains(&&Cell::Null) && context.may_be_censored(cells);
        // A censored time lies between the end of the run and never. The row is decided if both give the same.
        if is_open
            && term(&formula, ExpressionRow { earliest_ns: Some(&earliest_ns(cells)), ..row }).ok()
                != Some(late)
        {
            // Where a run does not wait for finality, its censored times are the recent ones and not the long ones.
            let ranks_last =
                late.is_some_and(|(value, _)| value.is_infinite()) && !context.lacks_finality(cells);
            if !ranks_last {
                accumulator.censor();
            }
        }
        let has_unreached = || {
            columns
                .iter()
                .zip(cells)
                .any(|(column, cell)| (is_awaited(column) || is_of_arrival(column)) && **cell == Cell::Null)
        };
        if let Some(filter) = formula.filter.as_ref().filter(|_| late.is_none() && has_unreached()) {
            let passes = |row: ExpressionRow<'_>| row.evaluate(filter) == Ok(Datum::Bool(true));
            let zero = Cell::Integer(0);
            let filled = |(column, cell): (&ColumnDefinition, &&'_ Cell)| {
                is_of_arrival(column) && **cell == Cell::Null
            };
            let reached: Vec<&Cell> =
                columns.iter().zip(cells).map(|pair| if filled(pair) { &zero } else { *pair.1 }).collect();
            filtered.dropped += u64::from(
                !passes(row)
                    && passes(ExpressionRow {
                        cells: &reached,
                        earliest_ns: Some(&earliest_ns(cells)),
                        ..row
                    }),
            );
        }
        if let Some((value, weight)) = late {
            filtered.kept += 1;
            let fleet = record.rollups.fleets.get(rows as usize - 1).filter(|_| reads_lag);
            filtered.followed_fleets.extend(fleet.map(|fleet| fleet.chain));
            if let Some(over_time) = &mut over_time {
                over_time.add(cells, Term { value, weight, is_censored: false });
            }
            if let Some(turn) = context.turn(cells) {
                turns.insert(turn);
            }
            let weight = weight * per_row.get(context.chain(cells)).map_or(1.0, |count| *count as f64);
            let seconds = if statistic == Statistic::Rate {
                context.covered.seconds(context.chain(cells))
            } else {
                1.0
            };
            if seconds > 0.0 {
                accumulator.add(Term {
                    value: value / seconds,
                    weight,
                    is_censored: is_open && value.is_infinite(),
                });
            } else {
                accumulator.censor();
            }
        }
        Ok(())
    })?;
    let most = if is_total { f64::MAX } else { independent_rows(definition, &formula, record, model) };
    let kept_turns = if is_total || turns.is_empty() { f64::MAX } else { turns.len() as f64 };
    let sample_size = accumulator.sample_size().min(most).min(kept_turns);
    let value = accumulator.finish().ok_or(("value", "its sum is too large".to_owned()))?;
    // If the filter leaves none of the rows, their sum is zero. Without any rows, nothing was measured.
    let value = if has_rows { value } else { Value::Missing(Missing::NotApplicable) };
    Ok(Computed { value, sample_size, rows: Rows { over_time: over_time.map(OverTime::finish), ..filtered } })
}

/// Whether a column holds a time that a row is expected to reach.
fn is_awaited(column: &ColumnDefinition) -> bool {
    column.unit == "ns" && !["next_down_ns", "late_ns"].contains(&column.name)
}

/// Whether a column other than a time is null until a transaction is included or a block arrives.
fn is_of_arrival(column: &ColumnDefinition) -> bool {
    [("transactions", "block"), ("node_blocks", "hops")].contains(&(column.table, column.name))
}

/// Whether a column holds the time from the slot's start until nodes reached a milestone.
fn counts_from_slot_start(column: &ColumnDefinition) -> bool {
    let is_quantile =
        ["_p50_ns", "_p90_ns", "_p95_ns", "_p100_ns"].iter().any(|end| column.name.ends_with(end));
    (column.table, is_quantile) == ("blocks", true)
        || (column.table, column.name) == ("block_histograms", "time_ns")
}

/// The value and the weight of a row; `None` if it does not count.
fn term(formula: &MetricFormula, row: ExpressionRow<'_>) -> Result<Option<(f64, f64)>, Fault> {
    let number = |key: &'static str, expression: Option<&Expression>| match expression
        .map_or(Ok(Datum::Number(1.0)), |expression| {
            ExpressionRow { keeps_nulls: key == "filter", ..row }.evaluate(expression)
        }) {
        Ok(Datum::Number(number)) => Ok(number),
        Ok(Datum::Null(column)) => Err((
            key,
            format!(
                "`{column}` is null; leave such rows out with `filter: \"!is_null({column})\"`, or use `coalesce`"
            ),
        )),
        Ok(condition) => Ok(f64::from(condition == Datum::Bool(true))),
        Err(problem) => Err((key, format!("the expression {problem}"))),
    };
    if number("filter", formula.filter.as_ref())? == 0.0 {
        return Ok(None);
    }
    match number("weight", formula.weight.as_ref())? {
        0.0 => Ok(None),
        weight if weight > 0.0 && weight.is_finite() => {
            Ok(Some((number("value", Some(&formula.value))?, weight)))
        }
        _ => Err(("weight", "the weight is negative, or a time that was never reached".to_owned())),
    }
}

/// Visits the rows of a table with the cells of `columns`, some of which may be those of the row's block or node.
fn scan(
    table: &'static str,
    columns: &[ColumnDefinition],
    record: &RunRecord,
    mut visit: impl FnMut(&[&Cell]) -> Result<(), Fault>,
) -> Result<(), Fault> {
    let locate = |table: &str, name: &str| {
        let located = Table::named(table).and_then(|schema| {
            Some((schema, schema.columns().iter().position(|column| column.name == name)?))
        });
        located.ok_or_else(|| ("table", format!("`{table}` has no column `{name}`")))
    };
    // By column: the cell of the table's own row, and if that is a row number, the whole column that it refers to.
    let (mut positions, mut joined) = (Vec::new(), Vec::new());
    for column in columns {
        let key = JOINED.into_iter().find(|(other, _)| *other == column.table && *other != table);
        positions.push(locate(table, key.map_or(column.name, |(_, key)| key))?.1);
        let other = key.map(|_| locate(column.table, column.name)).transpose()?;
        joined.push(other.map(|(other, index)| {
            let mut cells = Vec::new();
            other.scan(record, &[index], |row| cells.push(row[0].clone()));
            cells
        }));
    }
    locate(table, "arm")?.0.try_scan(record, &positions, |cells| {
        let cells = cells.iter().zip(&joined).map(|pair| match pair {
            (Cell::Integer(number), Some(other)) => other.get(*number as usize).unwrap_or(&Cell::Null),
            (cell, _) => cell,
        });
        visit(&cells.collect::<Vec<_>>())
    })
}

/// What the run says about a row. The fields that are named like columns hold their indices, where the table has them.
struct Context<'a> {
    record: &'a RunRecord,
    model: &'a Model,
    measured: Option<usize>,
    slot: Option<usize>,
    /// The slot of a row's block; set if a filter may leave out whole turns.
    turn_slot: Option<usize>,
    /// Set if a column counts from it.
    slot_start: Option<usize>,
    /// The moment by which a row without `measured` or `slot` belongs to the measured period.
    moment: Option<usize>,
    chain: Option<usize>,
    censored: Option<usize>,
    fate: Option<usize>,
    /// Set for the table `transactions` only.
    block: Option<usize>,
    /// Whether the rows are of rollups, for which a run does not wait.
    is_of_rollups: bool,
    needs_finality: bool,
    covered: Covered,
}

impl<'a> Context<'a> {
    /// Adds the columns that it needs to those of the formula.
    fn new(
        definition: &MetricDefinition,
        formula: &mut MetricFormula,
        record: &'a RunRecord,
        model: &'a Model,
    ) -> Result<Self, Fault> {
        let (table, needs_finality) = (definition.table.as_str(), formula.needs_finality());
        let needs_slot_start = formula.columns.used.iter().any(counts_from_slot_start);
        let mut index =
            |name: &str, is_wanted: bool| is_wanted.then(|| formula.columns.index(name)).flatten();
        let measured = index("measured", true);
        let moment = index("opened_ns", true).or(index("at_ns", true));
        let slot = index("slot", measured.or(moment).is_none());
        Ok(Self {
            record,
            model,
            measured,
            slot,
            turn_slot: index("slot", definition.filter.is_some() && !definition.describes_rollups()),
            slot_start: index("slot_start_ns", needs_slot_start),
            moment,
            chain: index("chain", true),
            censored: index("censored", true),
            fate: index("fate", true),
            block: index("block", table == "transactions"),
            is_of_rollups: definition.describes_rollups(),
            needs_finality,
            covered: Covered::new(definition, formula, record, measured.or(moment).or(slot).is_some())?,
        })
    }

    /// Rollups settle on the first chain.
    fn chain(&self, cells: &[&Cell]) -> usize {
        integer(cells, self.chain).unwrap_or(0) as usize
    }

    /// The chain of a row, and the leader's turn that made its block.
    fn turn(&self, cells: &[&Cell]) -> Option<(usize, u64)> {
        let (chain, slot) = (self.chain(cells), integer(cells, self.turn_slot)?);
        Some((chain, slot.saturating_sub(1) / u64::from(self.model.chains.get(chain)?.slots_per_turn())))
    }

    /// Tables of totals have no warm-up.
    fn is_measured(&self, cells: &[&Cell]) -> bool {
        let period = || self.record.measurement(self.chain(cells));
        match (self.measured, integer(cells, self.slot), integer(cells, self.moment)) {
            (Some(measured), ..) => *cells[measured] == Cell::Bool(true),
            (_, Some(slot), _) => period().contains(slot as u32),
            (.., Some(ns)) if self.covered.ends_with_users => {
                let [from_ns, to_ns] = self.record.planned_window_ns(self.chain(cells));
                (from_ns..to_ns).contains(&ns)
            }
            (.., Some(ns)) => (period().from_ns..period().to_ns).contains(&ns),
            _ => true,
        }
    }

    /// Whether the metric is about finality, and the run did not wait for it.
    fn lacks_finality(&self, cells: &[&Cell]) -> bool {
        self.needs_finality && stops_early(self.model, self.chain(cells) as u32)
    }

    /// Whether the row's missing times might have been reached in a longer run.
    fn may_be_censored(&self, cells: &[&Cell]) -> bool {
        let ending = self.record.measurement(self.chain(cells)).ending;
        let is_marked = self.censored.map(|at| *cells[at] == Cell::Bool(true));
        let is_pending = |_| {
            integer(cells, self.block)
                .and_then(|at| self.record.blocks.get(at as usize))
                .is_none_or(|block| !block.measured)
        };
        match (ending, self.fate.map(|at| cells[at])) {
            (_, Some(Cell::Text(fate))) => !fate.starts_with("dropped"),
            (Ending::Stalled, _) => is_marked == Some(true) && !self.needs_finality,
            _ if self.is_of_rollups || self.lacks_finality(cells) => true,
            _ => is_marked.unwrap_or(ending == Ending::CutOff || self.block.is_some_and(is_pending)),
        }
    }
}

fn integer(cells: &[&Cell], column: Option<usize>) -> Option<u64> {
    if let Cell::Integer(number) = cells[column?] { Some(*number) } else { None }
}
