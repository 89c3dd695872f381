//! Reads the value of a metric from the summary of a run.

use super::values::value_among;
use super::{Metric, MetricScope, Missing, Source, Value};
use crate::burst::GroupFaring;
use crate::measure::ArmSummary;
use sim_model::execution::stages::ExecutionStage;
use sim_model::kernel::math::nearest_rank;
use sim_model::kernel::stats::Distribution;
use sim_model::net::message::MessageKind;
use sim_model::records::latency::Milestone;
use sim_model::records::record::{Ending, GrowthRates, Part, Resource};
use sim_model::workload::application::record::ApplicationRecord;
use sim_model::workload::params::Group;

const NOT_APPLICABLE: Value = Value::Missing(Missing::NotApplicable);

impl Metric {
    /// Its value in a run. A defined metric is not applicable to a run that does not define it in the same way.
    pub fn read(&self, summary: &ArmSummary) -> Value {
        match self.in_measured_time(summary) {
            Value::Number(_) | Value::Missing(Missing::Censored) if summary.metrics.is_unbounded(self) => {
                Value::Missing(Missing::Unbounded)
            }
            value => value,
        }
    }

    /// What the measured time of a run gives for it, even if it is [unbounded](Missing::Unbounded). Such a number depends on the
    /// length of the run, so it serves to check a calculation, and not as a result.
    pub fn in_measured_time(&self, summary: &ArmSummary) -> Value {
        let rollups = summary.rollups.as_ref();
        match self.source {
            _ if summary.is_forecast() && !self.can_be_forecast() => NOT_APPLICABLE,
            Source::Run(read) => read(summary),
            Source::Rollups(read) => rollups.map_or(NOT_APPLICABLE, read),
            Source::Economy(read) => {
                summary.forecast.as_ref().or_else(|| rollups?.economy.as_ref()).map_or(NOT_APPLICABLE, read)
            }
            Source::Slots(read) => summary.slots.as_ref().map_or(NOT_APPLICABLE, read),
            Source::Times(times) => times(summary).map_or(NOT_APPLICABLE, |times| self.percentile_of(times)),
            Source::Blocks(_) | Source::Online(_) if summary.to_arrived.samples == 0 => {
                without_blocks(summary)
            }
            Source::Blocks(milestone) => self.percentile_of(match milestone {
                Milestone::Arrived => &summary.to_arrived,
                Milestone::Accepted => &summary.to_accepted,
                Milestone::Verified => &summary.to_verified,
                Milestone::Final => &summary.to_final,
            }),
            Source::Online(of_all_nodes) => match (&summary.metrics.online, self.milestone()) {
                (None, _) => of_all_nodes.in_measured_time(summary),
                (Some(online), Some(Milestone::Arrived)) => self.percentile_of(&online.arrived),
                (Some(online), Some(Milestone::Final)) => self.percentile_of(&online.finalised),
                (Some(online), _) => self.percentile_of(&online.verified),
            },
            Source::Cause(part) => mean_part(summary, part),
            Source::BoundBy(resource) => bound_by(summary, resource),
            Source::Stage(stage) => of_stage(summary, self.scope, Some(stage)),
            Source::Scenario => value_among(&summary.metrics.defined, self),
        }
    }

    /// Its percentile of a distribution. Censored samples rank after observed ones and before failed ones.
    fn percentile_of(&self, times: &Distribution) -> Value {
        let Distribution { samples, missing, censored, .. } = *times;
        let (permille, ns) = match self.percent {
            Some(50) => (500, times.p50_ns),
            Some(90) => (900, times.p90_ns),
            Some(95) => (950, times.p95_ns),
            Some(99) => (990, times.p99_ns),
            other => unreachable!("a distribution has no percentile {other:?}"),
        };
        match ns {
            Some(ns) => Value::Number(ns as f64 / 1e6),
            None if samples == 0 => NOT_APPLICABLE,
            None if nearest_rank(samples, permille) <= samples - missing + censored => {
                Value::Missing(Missing::Censored)
            }
            None => Value::Missing(Missing::Failed),
        }
    }
}

/// Why a run lacks the blocks that a metric needs.
fn without_blocks(summary: &ArmSummary) -> Value {
    let is_cut_off = summary.chains.iter().any(|chain| chain.measurement.ending == Ending::CutOff);
    Value::Missing(if is_cut_off { Missing::Censored } else { Missing::Failed })
}

pub(super) fn of_blocks(summary: &ArmSummary, blocks: u64, number: f64) -> Value {
    if blocks > 0 { number.into() } else { without_blocks(summary) }
}

/// A rate or utilisation of nodes. It has no value if the run ended too early, or if its one measured slot had no users.
pub(super) fn of_usage(summary: &ArmSummary, number: Option<f64>) -> Value {
    let is_cut_off = summary
        .chains
        .iter()
        .any(|chain| chain.measurement.ending == Ending::CutOff || chain.measurement.slots() == 0);
    number.map_or(
        Value::Missing(if is_cut_off { Missing::Censored } else { Missing::NotApplicable }),
        Value::from,
    )
}

/// The rate at which a node receives one kind of message.
pub(super) fn received(summary: &ArmSummary, kind: MessageKind) -> Value {
    of_usage(summary, summary.received_bps_by_kind.map(|by_kind| by_kind[kind as usize]))
}

pub(super) fn block_interval(summary: &ArmSummary) -> Value {
    let interval_ns = summary.chains.first().and_then(|chain| chain.block_interval_ns);
    interval_ns.map_or_else(|| without_blocks(summary), |ns| (ns / 1e6).into())
}

fn bound_by(summary: &ArmSummary, resource: Resource) -> Value {
    let verdict = &summary.verdict;
    (verdict.blocks > 0)
        .then(|| verdict.bound_blocks[resource as usize] as f64 / verdict.blocks as f64)
        .into()
}

fn mean_part(summary: &ArmSummary, part: Part) -> Value {
    summary.mean_breakdown_ns.get(part.name()).map_or_else(|| without_blocks(summary), |ns| (ns / 1e6).into())
}

/// A stage of the mean block on the chains or on rollups, or all stages.
pub(super) fn of_stage(summary: &ArmSummary, scope: MetricScope, stage: Option<ExecutionStage>) -> Value {
    let stages = summary.metrics.stages[usize::from(scope == MetricScope::Fleet)];
    stages
        .map(|stages| {
            stage.map_or_else(|| stages.total_ns(), |stage| stages.times_ns()[stage as usize]) as f64 / 1e6
        })
        .into()
}

pub(super) fn of_disk(summary: &ArmSummary, scope: MetricScope) -> Value {
    let stages = summary.metrics.stages[usize::from(scope == MetricScope::Fleet)];
    stages.and_then(|stages| stages.state).map(|state| state.disk_ns as f64 / 1e6).into()
}

/// A figure of the first application on a chain, or on rollups. It has none if no call was included.
pub(super) fn of_application(
    summary: &ArmSummary,
    scope: MetricScope,
    read: fn(&ApplicationRecord) -> Option<f64>,
) -> Value {
    let is_fleet = scope == MetricScope::Fleet;
    // Calls that only later blocks took would be in a longer run.
    let come_later = !is_fleet && summary.user_included.samples > summary.user_included.missing;
    let missing = || if come_later { Value::Missing(Missing::Censored) } else { without_blocks(summary) };
    match summary.applications.iter().find(|application| application.is_fleet == is_fleet) {
        Some(application) => read(application).map_or_else(missing, Value::from),
        None => NOT_APPLICABLE,
    }
}

pub(super) fn calls(application: &ApplicationRecord) -> Option<f64> {
    Some(application.calls.iter().map(|call| call.count).sum::<u64>() as f64)
}

/// A rate of state growth, summed over the chains that have one.
pub(super) fn of_growth(summary: &ArmSummary, read: fn(&GrowthRates) -> f64) -> Value {
    summary
        .chains
        .iter()
        .filter_map(|chain| chain.state_growth.as_ref())
        .map(read)
        .reduce(|sum, rate| sum + rate)
        .into()
}

pub(super) fn published(summary: &ArmSummary, permille: u32) -> Value {
    let Some(slots) = &summary.slots else { return NOT_APPLICABLE };
    let time_ns = (!slots.published.is_empty()).then(|| slots.published.percentile(permille)).flatten();
    time_ns.map_or_else(|| without_blocks(summary), |ns| (ns as f64 / 1e6).into())
}

pub(super) fn burst(summary: &ArmSummary, group: Group) -> Option<&GroupFaring> {
    summary.burst.as_ref()?.of(group)
}

pub(super) fn included_share(summary: &ArmSummary) -> Value {
    let Distribution { samples, missing, .. } = summary.user_included;
    (samples > 0).then(|| (samples - missing) as f64 / samples as f64).into()
}
