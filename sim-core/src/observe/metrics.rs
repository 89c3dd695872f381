//! The registry of all metrics that are shown, stored, compared or searched over.
//!
//! The built-in entries are in `scenario/metric_table.rs`. A scenario can add its own; see [`defined`] and [`of_model`].
//!
//! ```
//! use sim_core::observe::metrics::{self, Better};
//!
//! let metric = metrics::find("final_p95_ms").expect("a metric");
//! assert_eq!((metric.better, metric.format(1_500.0).as_str()), (Better::Less, "1.50 s"));
//! ```

mod defined;
mod evaluation;
mod rates;
pub(super) mod rows;
mod statistic;

use super::burst::GroupFaring;
use super::economy::EconomySummary;
use super::format::{Scaled, duration, percent, three_digits};
use super::latency::{Milestone, OnlineLatencies};
use super::measure::ArmSummary;
use super::physics::Physics;
use super::record::{ApplicationRecord, Ending, Group, GrowthRates, Part, Resource, Stages};
use super::rollup_summary::RollupSummary;
use super::slots::SlotSummary;
use super::stats::Distribution;
use crate::execution::stages::Stage;
use crate::kernel::math::nearest_rank;
use crate::scenario::metric_table::metric_table;
use crate::scenario::metrics::MetricDefinition;
use crate::scenario::model::Model;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub use crate::scenario::metrics::{Better, Unit};
pub(crate) use defined::{Measured, get};
pub use defined::{at, defined, of_runs};

/// Why a metric has no value in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Missing {
    /// The scenario has no such quantity.
    NotApplicable,
    /// The run ended first. The value is unknown.
    Censored,
    /// It did not happen: the chain stalled, or nodes were down or too far behind.
    Failed,
    /// A metric that the scenario defines cannot be computed, for example because it divides by zero. A warning says why.
    Undefined,
}

impl Missing {
    /// The text shown in place of a number.
    pub fn word(self) -> &'static str {
        match self {
            Self::NotApplicable => "not applicable",
            Self::Censored => "censored",
            Self::Failed => "never",
            Self::Undefined => "undefined",
        }
    }
}

/// The value of a metric in a run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Value {
    /// A finite number in the metric's unit.
    Number(f64),
    /// No value, for the given reason.
    Missing(Missing),
}

impl Value {
    /// The number, if there is one.
    pub fn number(self) -> Option<f64> {
        if let Self::Number(number) = self { Some(number) } else { None }
    }

    /// The reason, if there is no number.
    pub fn missing(self) -> Option<Missing> {
        if let Self::Missing(reason) = self { Some(reason) } else { None }
    }
}

impl From<f64> for Value {
    fn from(number: f64) -> Self {
        Some(number).into()
    }
}

impl From<Option<f64>> for Value {
    fn from(number: Option<f64>) -> Self {
        number.filter(|number| number.is_finite()).map_or(Self::Missing(Missing::NotApplicable), Self::Number)
    }
}

/// What a metric describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Scope {
    /// The scenario's own chains and their network; with rollups, the L1.
    Chain,
    /// Fleets of rollups.
    Fleet,
}

/// Where a metric is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prominence {
    /// Among the key figures of the report and the GUI, and wherever detail metrics appear.
    Key,
    /// In tables, in `summary.json`, and on request.
    Detail,
}

/// An entry of the registry.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Metric {
    /// Its name in files and on the command line. It ends in the unit where there is one.
    pub name: &'static str,
    /// Its unit.
    pub unit: Unit,
    /// Which direction is better.
    pub better: Better,
    /// What it describes.
    pub scope: Scope,
    /// Where it is shown.
    pub prominence: Prominence,
    /// Its name in words, for headings, axes and sentences.
    pub label: &'static str,
    /// Its definition.
    pub meaning: &'static str,
    reader: Reader,
}

/// Where a metric's value comes from.
#[derive(Clone, Copy, Debug)]
enum Reader {
    BuiltIn(fn(&ArmSummary) -> Value),
    Defined {
        definition: &'static MetricDefinition,
        position: usize,
    },
    /// The sample size of the defined metric before it.
    SampleSize {
        position: usize,
    },
}

impl Metric {
    /// Its value in a run. A defined metric is not applicable to a run that does not define it in the same way.
    pub fn read(&self, summary: &ArmSummary) -> Value {
        let measured = |position| summary.metrics.defined.iter().find(|defined| defined.position == position);
        match self.reader {
            Reader::BuiltIn(read) => read(summary),
            Reader::Defined { position, .. } => {
                measured(position).map_or(Value::Missing(Missing::NotApplicable), |defined| defined.value)
            }
            Reader::SampleSize { position } => {
                measured(position - 1).map(|defined| defined.sample_size).into()
            }
        }
    }

    /// Its index among the values of a run; see [`at`]. That of a defined metric is valid only in this process.
    pub fn position(&self) -> usize {
        match self.reader {
            Reader::BuiltIn(_) => {
                REGISTRY.iter().position(|metric| metric.name == self.name).expect("it is in the registry")
            }
            Reader::Defined { position, .. } | Reader::SampleSize { position } => position,
        }
    }

    /// Its definition, if it comes from a scenario.
    pub fn definition(&self) -> Option<&'static MetricDefinition> {
        if let Reader::Defined { definition, .. } = self.reader { Some(definition) } else { None }
    }

    /// Its name, if it is built in. Only then does the name say what kind of metric it is.
    pub(crate) fn built_in_name(&self) -> Option<&'static str> {
        self.definition().is_none().then_some(self.name)
    }

    /// Its heading among the key figures of these runs. With rollups, chain metrics are labelled as the L1's.
    pub fn label_among(&self, runs: &[ArmSummary]) -> String {
        let is_of_chain = self.scope == Scope::Chain && self.definition().is_none();
        if is_of_chain { of_l1(self.label, runs) } else { self.label.to_owned() }
    }

    /// Formats a value of this metric with its unit.
    pub fn format(&self, number: f64) -> String {
        match self.unit {
            Unit::Milliseconds | Unit::Share if number < 0.0 && self.definition().is_some() => {
                format!("-{}", self.format(-number))
            }
            // An expression can have any scale, and must not be shown as zero if it is not.
            Unit::Number | Unit::PerSecond
                if number != 0.0 && number.abs() < 0.01 && self.definition().is_some() =>
            {
                format!("{number:.2e}")
            }
            Unit::Milliseconds if number < 1e6 => duration((number.max(0.0) * 1e6).round() as u64),
            Unit::Share => percent(number),
            Unit::Number | Unit::PerSecond if number.abs() < 1e3 => three_digits(number),
            _ => self.scaled(number).text(number),
        }
    }

    /// Formats a mean with the ends of its confidence interval, in one unit: `1.3 ± 0.5 ETH`, `550 ms (457 to 803 ms)`.
    pub fn format_interval(&self, mean: f64, ends: Option<[f64; 2]>) -> String {
        match ends.filter(|[low, high]| high - low > 1e-6 * mean.abs()) {
            Some(ends) => self.scaled(if mean == 0.0 { ends[1] } else { mean }).interval(mean, ends),
            None => self.format(mean),
        }
    }

    /// The unit that suits values of this size.
    pub(crate) fn scaled(&self, size: f64) -> Scaled {
        const TIMES: [(f64, f64, &str); 7] = [
            (2.0, 86.4e6, "days"),
            (2.0, 3.6e6, "h"),
            (1e3 / 60.0, 60e3, "min"),
            (1.0, 1e3, "s"),
            (1.0, 1.0, "ms"),
            (1.0, 1e-3, "µs"),
            (1.0, 1e-6, "ns"),
        ];
        const ETHER: [(f64, f64, &str); 3] = [(1e-3, 1e9, "ETH"), (1e-3, 1.0, "gwei"), (1.0, 1e-9, "wei")];
        const PREFIXES: [(f64, f64, &str); 5] =
            [(1.0, 1e12, "T"), (1.0, 1e9, "G"), (1.0, 1e6, "M"), (1.0, 1e3, "k"), (1.0, 1.0, "")];
        let size = if size == 0.0 { 1.0 } else { size };
        match self.unit {
            Unit::Milliseconds => Scaled::among(size, &TIMES, ""),
            Unit::Gwei => Scaled::among(size, &ETHER, ""),
            Unit::GasPerSecond | Unit::BitsPerSecond => Scaled::among(size, &PREFIXES, self.unit.symbol()),
            Unit::Share => Scaled { size: 0.01, symbol: "%".to_owned() },
            Unit::Number | Unit::PerSecond => Scaled::among(size, &[], ""),
        }
    }

    /// Its value in a run with its unit, or why there is none.
    pub fn text(&self, summary: &ArmSummary) -> String {
        match self.read(summary) {
            Value::Number(number) => self.format(number),
            Value::Missing(reason) => self.word(reason).to_owned(),
        }
    }

    /// The text shown in place of its number. A cost is not a time, so it is never "never".
    pub fn word(&self, reason: Missing) -> &'static str {
        if (self.unit, reason) == (Unit::Gwei, Missing::Failed) && self.definition().is_none() {
            "not all served"
        } else {
            reason.word()
        }
    }
}

macro_rules! entry {
    ($name:literal, $unit:ident, $better:ident, $scope:ident, $prominence:ident, $label:literal, $meaning:literal, $reader:expr) => {
        Metric {
            name: $name,
            unit: Unit::$unit,
            better: Better::$better,
            scope: Scope::$scope,
            prominence: Prominence::$prominence,
            label: $label,
            meaning: $meaning,
            reader: Reader::BuiltIn($reader),
        }
    };
}

/// All built-in metrics, in the order of the columns of tables.
pub static REGISTRY: &[Metric] = &metric_table!(entry);

/// The default main metric of a scenario.
pub const HEADLINE: &str = "verified_p95_ms";

/// The default main metric of a scenario with rollups.
pub const ROLLUP_HEADLINE: &str = "soft_p95_ms";

/// The heading of a figure of the chain, marked as the L1's if some of the runs have rollups.
pub fn of_l1(label: &str, runs: &[ArmSummary]) -> String {
    if runs.iter().any(|run| run.rollups.is_some()) { format!("L1: {label}") } else { label.to_owned() }
}

/// Looks up a built-in metric by its exact name.
pub fn find(name: &str) -> Option<&'static Metric> {
    REGISTRY.iter().find(|metric| metric.name == name)
}

/// The built-in metrics, and then those that a model defines.
pub fn of_model(model: &Model) -> Vec<&'static Metric> {
    REGISTRY.iter().chain(model.metrics.iter().map(defined)).collect()
}

/// The values of all metrics of a run, by position.
pub(crate) fn by_position(summary: &ArmSummary) -> Vec<Value> {
    let mut values = REGISTRY.iter().map(|metric| metric.read(summary)).collect();
    summary.metrics.defined.iter().for_each(|measured| measured.insert_into(&mut values));
    values
}

/// The key figures relevant to these runs: those of rollups, if there are any, then those of the chain. Each group begins with
/// its headline. The others are omitted if they are zero or not applicable in every run, and those over online nodes if no
/// run has outages. The metrics that the runs define come last.
pub fn key_figures(runs: &[ArmSummary]) -> impl Iterator<Item = &'static Metric> {
    let is_trivial =
        |value: Value| [Value::Number(0.0), Value::Missing(Missing::NotApplicable)].contains(&value);
    let has_rollups = runs.iter().any(|run| run.rollups.is_some());
    let has_outages = runs.iter().any(ArmSummary::has_outages);
    let groups =
        has_rollups.then_some((Scope::Fleet, ROLLUP_HEADLINE)).into_iter().chain([(Scope::Chain, HEADLINE)]);
    let mut positions: Vec<usize> = Vec::new();
    for measured in runs.iter().flat_map(|run| &run.metrics.defined) {
        positions.extend(Some(measured.position).filter(|position| !positions.contains(position)));
    }
    let built_in = groups.flat_map(move |(scope, headline)| {
        let others = REGISTRY.iter().filter(move |metric| {
            (metric.scope, metric.prominence) == (scope, Prominence::Key)
                && metric.name != headline
                && (has_outages || !metric.name.starts_with("online_"))
                && !runs.iter().all(|run| is_trivial(metric.read(run)))
        });
        find(headline).into_iter().chain(others)
    });
    built_in.chain(positions.into_iter().map(at))
}

/// All metrics of a run by name, as `summary.json` and run files store them.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[non_exhaustive]
pub struct MetricValues {
    /// The value of each metric, if it has one.
    pub metrics: BTreeMap<String, Option<f64>>,
    /// Why the others have none.
    pub missing_metrics: BTreeMap<String, Missing>,
    /// The source of the metrics over online nodes, if the run has outages.
    #[serde(skip)]
    pub(super) online: Option<OnlineLatencies>,
    /// The source of the metrics that the scenario defines, in its order.
    #[serde(skip)]
    pub(super) defined: Vec<Measured>,
    /// The source of the estimated bottleneck of a median, if fast and slow blocks have different ones.
    #[serde(skip)]
    pub(super) at_median: Option<super::record::Resource>,
    /// Whether waits for a block's blobs, columns or other parts are most of the time that counts as the protocol's.
    #[serde(skip)]
    pub(super) waits_for_parts: bool,
    /// The source of the metrics on stages: the mean block of the chains, and of the slowest role of the fleets.
    #[serde(skip)]
    pub(super) stages: [Option<Stages>; 2],
}

impl MetricValues {
    /// Reads all metrics of a run.
    pub fn of(summary: &ArmSummary) -> Self {
        let Self { online, defined, at_median, waits_for_parts, stages, .. } = summary.metrics.clone();
        let all = REGISTRY.iter().chain(defined.iter().map(|measured| at(measured.position)));
        let values = Self::among(summary, all);
        Self { online, defined, at_median, waits_for_parts, stages, ..values }
    }

    pub(super) fn among<'a>(summary: &ArmSummary, metrics: impl Iterator<Item = &'a Metric> + Clone) -> Self {
        let values = || metrics.clone().map(|metric| (metric.name.to_owned(), metric.read(summary)));
        Self {
            metrics: values().map(|(name, value)| (name, value.number())).collect(),
            missing_metrics: values().filter_map(|(name, value)| Some((name, value.missing()?))).collect(),
            ..Self::default()
        }
    }
}

/// The percentile at `permille`, whose value is `ns`. Censored samples rank after observed ones and before failed ones.
fn percentile(distribution: &Distribution, permille: u32, ns: Option<u64>) -> Value {
    let Distribution { samples, missing, censored, .. } = *distribution;
    match ns {
        Some(ns) => Value::Number(ns as f64 / 1e6),
        None if samples == 0 => Value::Missing(Missing::NotApplicable),
        None if nearest_rank(samples, permille) <= samples - missing + censored => {
            Value::Missing(Missing::Censored)
        }
        None => Value::Missing(Missing::Failed),
    }
}

/// Like `percentile`, for block latencies, which are missing if the chain produced no block.
fn block_percentile(
    summary: &ArmSummary,
    distribution: &Distribution,
    permille: u32,
    ns: Option<u64>,
) -> Value {
    if summary.to_arrived.samples == 0 {
        without_blocks(summary)
    } else {
        percentile(distribution, permille, ns)
    }
}

/// The median or the p95 of a block latency over the online nodes, which without outages are all nodes.
fn online_percentile(summary: &ArmSummary, milestone: Milestone, permille: u32) -> Value {
    let online = summary.metrics.online.as_ref();
    let times = match milestone {
        Milestone::Arrived => online.map_or(&summary.to_arrived, |online| &online.arrived),
        Milestone::Final => online.map_or(&summary.to_final, |online| &online.finalised),
        _ => online.map_or(&summary.to_verified, |online| &online.verified),
    };
    block_percentile(summary, times, permille, if permille == 500 { times.p50_ns } else { times.p95_ns })
}

/// Why a run lacks the blocks that a metric needs.
fn without_blocks(summary: &ArmSummary) -> Value {
    let is_cut_off = summary.chains.iter().any(|chain| chain.measurement.ending == Ending::CutOff);
    Value::Missing(if is_cut_off { Missing::Censored } else { Missing::Failed })
}

fn of_blocks(summary: &ArmSummary, blocks: u64, number: f64) -> Value {
    if blocks > 0 { number.into() } else { without_blocks(summary) }
}

/// A rate or utilisation of nodes. It has no value if the run ended too early, or if its one measured slot had no users.
fn of_usage(summary: &ArmSummary, number: Option<f64>) -> Value {
    let is_cut_off = summary
        .chains
        .iter()
        .any(|chain| chain.measurement.ending == Ending::CutOff || chain.measurement.slots() == 0);
    number.map_or(
        Value::Missing(if is_cut_off { Missing::Censored } else { Missing::NotApplicable }),
        Value::from,
    )
}

fn block_interval(summary: &ArmSummary) -> Value {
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
fn of_stage(summary: &ArmSummary, scope: Scope, stage: Option<Stage>) -> Value {
    let stages = summary.metrics.stages[usize::from(scope == Scope::Fleet)];
    stages
        .map(|stages| {
            stage.map_or_else(|| stages.total_ns(), |stage| stages.times_ns()[stage as usize]) as f64 / 1e6
        })
        .into()
}

fn of_disk(summary: &ArmSummary, scope: Scope) -> Value {
    let stages = summary.metrics.stages[usize::from(scope == Scope::Fleet)];
    stages.and_then(|stages| stages.state).map(|state| state.disk_ns as f64 / 1e6).into()
}

/// A figure of the first application on a chain, or on rollups. It has none if no call was included.
fn of_application(
    summary: &ArmSummary,
    is_fleet: bool,
    read: fn(&ApplicationRecord) -> Option<f64>,
) -> Value {
    // Calls that only later blocks took would be in a longer run.
    let come_later = !is_fleet && summary.user_included.samples > summary.user_included.missing;
    let missing = || if come_later { Value::Missing(Missing::Censored) } else { without_blocks(summary) };
    match summary.applications.iter().find(|application| application.is_fleet == is_fleet) {
        Some(application) => read(application).map_or_else(missing, Value::from),
        None => Value::Missing(Missing::NotApplicable),
    }
}

fn calls(application: &ApplicationRecord) -> Option<f64> {
    Some(application.calls.iter().map(|call| call.count).sum::<u64>() as f64)
}

/// A rate of state growth, summed over the chains that have one.
fn of_growth(summary: &ArmSummary, read: fn(&GrowthRates) -> f64) -> Value {
    summary
        .chains
        .iter()
        .filter_map(|chain| chain.state_growth.as_ref())
        .map(read)
        .reduce(|sum, rate| sum + rate)
        .into()
}

fn of_economy(summary: &ArmSummary, read: fn(&EconomySummary) -> Value) -> Value {
    let economy = summary.rollups.as_ref().and_then(|rollups| rollups.economy.as_ref());
    economy.map_or(Value::Missing(Missing::NotApplicable), read)
}

fn of_rollups(summary: &ArmSummary, read: fn(&RollupSummary) -> Value) -> Value {
    summary.rollups.as_ref().map_or(Value::Missing(Missing::NotApplicable), read)
}

fn of_slots(summary: &ArmSummary, read: fn(&SlotSummary) -> Value) -> Value {
    summary.slots.as_ref().map_or(Value::Missing(Missing::NotApplicable), read)
}

fn published(summary: &ArmSummary, permille: u32) -> Value {
    let Some(slots) = &summary.slots else { return Value::Missing(Missing::NotApplicable) };
    let time_ns = (!slots.published.is_empty()).then(|| slots.published.percentile(permille)).flatten();
    time_ns.map_or_else(|| without_blocks(summary), |ns| (ns as f64 / 1e6).into())
}

fn burst(summary: &ArmSummary, group: Group) -> Option<&GroupFaring> {
    summary.burst.as_ref()?.of(group)
}

fn included_share(summary: &ArmSummary) -> Value {
    let Distribution { samples, missing, .. } = summary.user_included;
    (samples > 0).then(|| (samples - missing) as f64 / samples as f64).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_and_its_interval_have_one_unit_that_suits_them() {
        let text =
            |name: &str, mean: f64, ends: [f64; 2]| find(name).unwrap().format_interval(mean, Some(ends));
        let around = |name: &str, mean: f64, half: f64| text(name, mean, [mean - half, mean + half]);
        assert_eq!(around("action_cost_gwei", 1_286_252_197.0, 453_173_146.0), "1.3 ± 0.5 ETH");
        assert_eq!(around("action_cost_gwei", 26_039.2, 120.0), "26,039 ± 120 gwei");
        assert_eq!(around("mean_execution_ms", 66.2, 0.797), "66.2 ± 0.8 ms");
        assert_eq!(around("mean_execution_ms", 12.0, 0.004), "12.000 ± 0.004 ms");
        assert_eq!(around("gas_per_second", 1_666_667.0, 0.0), "1.67 Mgas/s");
        assert_eq!(around("proven_p50_ms", 604_800e3, 0.0), "7.00 days");
        assert_eq!(around("stale_share", 0.997, 0.002), "99.7 ± 0.2 %");
        assert_eq!(text("stale_share", 0.0, [0.0, 0.116]), "0 % (0 to 12 %)");
        assert_eq!(text("verified_p95_ms", 950.0, [857.0, 1_203.0]), "950 ms (857 to 1203 ms)");
    }
}
