//! How a metric is sampled, and what its confidence interval needs to know about one run.

use crate::metrics::{self, Kind, Metric, MetricScope, Values, rows};
use sim_model::kernel::expression::{Expression, Operation};
use sim_model::kernel::stats::mean;
use sim_model::model::metrics::{MetricDefinition, MetricFormula, Statistic};

/// From this many events on, their count is about normal, and the variance between seeds suffices.
const RARE_EVENTS: f64 = 30.0;
/// A binomial distribution with this many trials approximates the Poisson distribution.
const POISSON_TRIALS: f64 = 10_000.0;

/// The count on which a metric's value in a run depends. It is part of the metric's declaration.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Sampling {
    /// It depends on none, as a mean or a percentile does.
    Continuous,
    /// It is a share of events among trials. The interval also contains the exact binomial one of the pooled counts.
    Counted,
    /// It is a share of things that a block affects together, such as votes. The interval also allows for an event that would
    /// affect a whole block and is rare enough to have missed all of them.
    PerBlock,
    /// It is a total over some of the rows. While these are few, the interval also contains the exact one of their count, and
    /// otherwise it is [`Sampling::FilledSlots`].
    Rare {
        /// What a row adds, if the definition states that.
        amount: Option<f64>,
    },
    /// It is proportional to the share of a chain's slots that have a block with a payload, as a throughput is. The interval also
    /// contains what the exact one of that share gives. This does not apply to the metrics of rollups.
    FilledSlots,
    /// It is inversely proportional to the share of the slots that have a block.
    PerFilledSlot,
}

impl Sampling {
    /// The sampling of a metric that a scenario defines.
    pub(crate) fn of_definition(definition: &MetricDefinition, formula: &MetricFormula) -> Self {
        let (amount, is_conditional) = (rows::amount(&formula.value), has_condition(&formula.value));
        let is_indicator = definition.statistic == Statistic::Mean && is_conditional && amount == Some(1.0);
        let is_grouped = rows::shares_blocks(definition);
        let is_of_time = is_grouped || has_row_per_slot(definition) || definition.table == "batches";
        match if is_indicator { Statistic::Share } else { definition.statistic } {
            Statistic::Share if is_grouped => Self::PerBlock,
            Statistic::Share => Self::Counted,
            Statistic::Sum | Statistic::Rate
                if is_of_time && (is_conditional || formula.filter.is_some()) =>
            {
                Self::Rare { amount }
            }
            Statistic::Sum | Statistic::Rate if is_of_time => Self::FilledSlots,
            _ => Self::Continuous,
        }
    }

    /// Whether the metric is a share of events.
    pub(super) fn is_share(self) -> bool {
        matches!(self, Self::Counted | Self::PerBlock)
    }

    /// Whether it is a share or a total of events.
    pub(super) fn counts_events(self) -> bool {
        self.is_share() || matches!(self, Self::Rare { .. })
    }
}

fn has_condition(expression: &Expression) -> bool {
    match expression {
        Expression::Apply(operation, operands) => {
            *operation == Operation::If || operands.iter().any(has_condition)
        }
        _ => false,
    }
}

/// Whether a metric's table has about one row for each slot.
fn has_row_per_slot(definition: &MetricDefinition) -> bool {
    ["blocks", "slots", "blob_blocks"].contains(&definition.table.as_str())
}

/// A metric in one run.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct Observation {
    /// Its value.
    pub value: f64,
    /// The number of independent samples behind it, if the run has stored that.
    pub size: Option<f64>,
    /// Set for a total over a few rows.
    rare: Option<Rare>,
    /// The filled slots and all slots, if the metric depends on them. A leader's turn counts as one.
    pub(super) slots: Option<[f64; 2]>,
    /// By how much a tail would rise if it fell into the run's slow blocks.
    pub(super) excess: f64,
}

impl Observation {
    /// A value with its sample size.
    pub fn sized(value: f64, size: f64) -> Self {
        Self { value, size: Some(size), rare: None, slots: None, excess: 0.0 }
    }

    /// Reads a run; `None` if the metric has no value.
    pub fn of(metric: &Metric, run: &Values) -> Option<Self> {
        let (value, size) = (run.number(metric)?, sample_size(metric, run));
        let rare = size.and_then(|rows| Rare::of(metric, value, rows, run));
        Some(Self { value, size, rare, slots: slots(metric, run), excess: run.tail_excess_ms(metric) })
    }

    /// Reads runs; `None` if the metric has no value in one of them.
    pub fn of_runs(metric: &Metric, runs: &[Values]) -> Option<Vec<Self>> {
        runs.iter().map(|run| Self::of(metric, run)).collect()
    }

    /// The mean of runs that share their random numbers, which therefore count as one sample.
    pub fn averaged(runs: &[Self]) -> Option<Self> {
        let count = runs.len() as f64;
        let rare = Rare::pooled(runs.iter()).map(|pooled| Rare {
            events: pooled.events / count,
            trials: pooled.trials / count,
            ..pooled
        });
        Some(Self {
            value: mean(&values(runs))?,
            size: pooled(runs).map(|[_, trials]| trials / count),
            rare,
            slots: filled_slots(runs).map(|slots| slots.map(|sum| sum / count)),
            excess: runs.iter().map(|run| run.excess).sum::<f64>() / count,
        })
    }
}

/// The leaders' turns of a run. A turn affects all its slots together.
fn turns(run: &Values) -> Option<f64> {
    run.number(metrics::TURNS_MEASURED).or_else(|| run.number(metrics::SLOTS_MEASURED))
}

/// See [`Observation::size`].
fn sample_size(metric: &Metric, run: &Values) -> Option<f64> {
    if metric.definition().is_some() {
        return run.sample_size(metric);
    }
    let blocks = run.number(metrics::BLOCKS_MEASURED)?;
    let groups = match metric.scope {
        MetricScope::Chain => turns(run),
        _ if metric.sampling == Sampling::PerBlock || metric.kind == Kind::Tail => {
            run.number(metrics::ROLLUP_BLOCKS_BUILT)
        }
        _ => None,
    };
    match metric.trials {
        Some(trials) => run.number(trials).map(|size| groups.map_or(size, |most| size.min(most))),
        None => groups.or(Some(blocks)),
    }
}

/// See [`Observation::slots`].
fn slots(metric: &Metric, run: &Values) -> Option<[f64; 2]> {
    let without_payload = match (metric.scope, metric.sampling) {
        (MetricScope::Chain, Sampling::PerFilledSlot) => 0.0,
        (MetricScope::Chain, Sampling::FilledSlots | Sampling::Rare { .. }) => {
            run.number(metrics::EMPTY_SHARE).unwrap_or(0.0)
        }
        _ => return None,
    };
    let all = run.number(metrics::SLOTS_MEASURED).filter(|slots| *slots > 0.0)?;
    let filled = run.number(metrics::BLOCKS_CANONICAL)? * (1.0 - without_payload);
    turns(run).map(|turns| [(filled / all).clamp(0.0, 1.0) * turns, turns])
}

/// A total as a count of independent events.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Rare {
    /// What one event adds to the total, if the run or the definition shows that.
    pub each: Option<f64>,
    pub events: f64,
    pub trials: f64,
}

impl Rare {
    /// `rows` add to the `value`.
    fn of(metric: &Metric, value: f64, rows: f64, run: &Values) -> Option<Self> {
        let Sampling::Rare { amount } = metric.sampling else { return None };
        let (definition, slots, turns) =
            (metric.definition()?, run.number(metrics::SLOTS_MEASURED)?, turns(run)?);
        // The blocks of a turn are one event.
        let (rows_each, trials) = if has_row_per_slot(definition) {
            ((slots / turns).max(1.0), turns)
        } else {
            (1.0, POISSON_TRIALS)
        };
        let seconds = match definition.statistic {
            Statistic::Rate => {
                run.number(metrics::BLOCKS_CANONICAL)? * run.number(metrics::BLOCK_INTERVAL_MS)? / 1e3
            }
            _ => 1.0,
        };
        let each = if rows > 0.0 { Some(value / rows) } else { amount.map(|each| each / seconds) };
        let events = rows / rows_each;
        Some(Self { each: each.map(|each| each * rows_each), events, trials: trials.max(events) })
    }

    /// The pooled runs, if they have few events. Those with an event give the best estimate of what one adds.
    pub(super) fn pooled<'a>(runs: impl Iterator<Item = &'a Observation>) -> Option<Self> {
        let runs: Vec<Self> = runs.map(|run| run.rare).collect::<Option<_>>()?;
        let (events, trials) =
            (runs.iter().map(|run| run.events).sum(), runs.iter().map(|run| run.trials).sum());
        let each = match events {
            0.0 => mean(&runs.iter().filter_map(|run| run.each).collect::<Vec<_>>()),
            _ => Some(runs.iter().map(|run| run.each.unwrap_or(0.0) * run.events).sum::<f64>() / events),
        };
        (events < RARE_EVENTS).then_some(Self { each, events, trials })
    }
}

pub(super) fn values(runs: &[Observation]) -> Vec<f64> {
    runs.iter().map(|run| run.value).collect()
}

/// The events and the trials of runs together.
pub(super) fn pooled(runs: &[Observation]) -> Option<[f64; 2]> {
    runs.iter().try_fold([0.0; 2], |[events, trials], run| {
        Some([events + run.value * run.size?, trials + run.size?])
    })
}

/// The filled slots and all slots of runs together; `None` if none is filled, or if the metric does not depend on them.
pub(super) fn filled_slots(runs: &[Observation]) -> Option<[f64; 2]> {
    let add = |[filled, all]: [f64; 2], run: &Observation| {
        run.slots.map(|slots| [filled + slots[0], all + slots[1]])
    };
    runs.iter().try_fold([0.0; 2], add).filter(|[filled, _]| *filled > 0.0)
}
