//! The metrics that are shown, stored, compared or searched over.
//!
//! Each built-in metric is a constant here. A scenario can define further ones; see [`of_model`].
//!
//! ```
//! use sim_model::model::metrics::Better;
//! use sim_report::metrics::{self, FINAL_P95_MS};
//!
//! assert_eq!(metrics::find("final_p95_ms"), Some(FINAL_P95_MS));
//! assert_eq!((FINAL_P95_MS.better, FINAL_P95_MS.format(1_500.0).as_str()), (Better::Less, "1.50 s"));
//! ```
//!
//! | file | job |
//! |---|---|
//! | `built_in.rs` | declares every built-in metric, with the functions of `declaration.rs` |
//! | `reading.rs`, `values.rs` | read a metric from a run's summary; keep the values of a run without it |
//! | `names.rs`, `needs.rs` | find a metric by its name; check that a scenario can give it a value |
//! | `quantity.rs` | the quantities of which a metric consists, which decide its model error |
//! | `rows.rs` | computes a defined metric, with `evaluation.rs`, `over_time.rs`, `rates.rs` and `statistic.rs` |

pub mod built_in;
mod declaration;
mod evaluation;
mod names;
mod needs;
mod over_time;
mod quantity;
mod rates;
mod reading;
pub(super) mod rows;
mod statistic;
mod values;

use super::drift::Course;
use super::economy::EconomySummary;
use super::measure::ArmSummary;
use super::precision::Sampling;
use super::rollup_summary::RollupSummary;
use super::slots::SlotSummary;
use serde::{Deserialize, Serialize, Serializer};
use sim_model::execution::stages::ExecutionStage;
use sim_model::kernel::stats::Distribution;
use sim_model::model::Model;
use sim_model::model::metrics::{Better, MetricDefinition, Statistic, Unit, by_name};
use sim_model::records::format::{Scaled, duration, percent, three_digits};
use sim_model::records::latency::{Milestone, OnlineLatencies};
use sim_model::records::record::{Part, Resource, Stages};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

pub use built_in::*;
pub(super) use declaration::STAGES_FIGURE;
pub use names::meant_by;
pub use names::{find, named};
pub use needs::Needs;
pub use quantity::Quantity;
pub(crate) use values::DefinedValue;
pub use values::NamedValues;
pub use values::{Values, as_growth, of_runs, values_of};

/// Why a metric has no value in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Missing {
    /// The scenario has no such quantity.
    NotApplicable,
    /// The run ended first. The value is unknown.
    Censored,
    /// It grows with the length of the run, because work arrives faster than it is done.
    Unbounded,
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
            Self::Unbounded => "does not keep up",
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
pub enum MetricScope {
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

/// The kind of quantity that a metric is. It decides the metric's range and its confidence interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// A mean or a median of times.
    Time,
    /// A percentile from the p90 on, or a maximum.
    Tail,
    /// A part of a whole, of events or of amounts.
    Share,
    /// The part of a capacity that is used.
    Utilisation,
    /// An amount per second.
    Rate,
    /// A net change over time, which can be negative.
    Growth,
    /// Any other quantity, such as a count, a ratio or a cost.
    Level,
}

/// A metric: one of the constants of this module, or one that a scenario defines. It is displayed and serialised as its name.
#[derive(Clone)]
pub struct Metric {
    /// What kind of quantity it is.
    pub kind: Kind,
    /// Its unit.
    pub unit: Unit,
    /// Which direction is better.
    pub better: Better,
    /// What it describes.
    pub scope: MetricScope,
    /// Where it is shown.
    pub prominence: Prominence,
    /// Which percentile it is, if it is one.
    pub percent: Option<u32>,
    /// What a scenario must have for it to have a value.
    pub needs: Needs,
    /// Whether it has a value only once blocks are final.
    pub needs_finality: bool,
    /// Whether a scenario may define a metric of the same name, which then takes its place.
    pub may_be_redefined: bool,
    /// Whether its values are forecasts, which its label then says.
    is_forecast: bool,
    /// The count on which its value depends.
    pub(super) sampling: Sampling,
    /// For a built-in share of events, the metric that gives the number of trials.
    pub(super) trials: Option<&'static Metric>,
    /// The name of the figure that shows it.
    pub(super) figure: Option<&'static str>,
    /// The measurable quantities of which it consists.
    pub(super) quantities: &'static [Quantity],
    /// The times of its own that a queue can delay, and a metric that is part of it. They decide whether it can be unbounded.
    pub(super) course: Option<Course>,
    pub(super) includes: Option<&'static Metric>,
    source: Source,
    /// The name of a built-in metric, and its index in [`REGISTRY`].
    name: &'static str,
    position: usize,
    /// Its texts, or the parts of them that its family leaves open.
    label: &'static str,
    meaning: &'static str,
    definition: Option<Arc<MetricDefinition>>,
}

/// Where a metric's value comes from: a function of a part of the run's summary, or a family of metrics.
#[derive(Clone, Copy)]
enum Source {
    Run(fn(&ArmSummary) -> Value),
    Rollups(fn(&RollupSummary) -> Value),
    Economy(fn(&EconomySummary) -> Value),
    Slots(fn(&SlotSummary) -> Value),
    /// A percentile of these times.
    Times(fn(&ArmSummary) -> Option<&Distribution>),
    /// A percentile of the times at which blocks reach a milestone.
    Blocks(Milestone),
    /// The same as this metric, over the nodes that were up.
    Online(&'static Metric),
    Cause(Part),
    BoundBy(Resource),
    Stage(ExecutionStage),
    /// The scenario defines it.
    Scenario,
}

impl PartialEq for Metric {
    fn eq(&self, other: &Self) -> bool {
        (self.position, &self.definition) == (other.position, &other.definition)
    }
}

impl Eq for Metric {}

impl fmt::Display for Metric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl fmt::Debug for Metric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl Serialize for Metric {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl Metric {
    /// The metric that a scenario defines.
    pub fn defined(definition: &MetricDefinition) -> Self {
        let percent = match definition.statistic {
            Statistic::Percentile(share) => Some((share.0 / 10_000) as u32),
            _ => None,
        };
        let kind = match (definition.statistic, definition.unit) {
            (Statistic::Share, _) => Kind::Share,
            (Statistic::Rate, _) => Kind::Rate,
            (statistic, _) if statistic == Statistic::Max || percent >= Some(90) => Kind::Tail,
            (_, Unit::Milliseconds) => Kind::Time,
            _ => Kind::Level,
        };
        let (needs, formula) = (Needs::of(definition), definition.formula().ok());
        Self {
            better: definition.better,
            scope: if definition.describes_rollups() { MetricScope::Fleet } else { MetricScope::Chain },
            prominence: if definition.is_built_in { Prominence::Detail } else { Prominence::Key },
            percent,
            needs,
            needs_finality: formula.as_ref().is_some_and(|formula| formula.needs_finality()),
            sampling: formula
                .as_ref()
                .map_or(Sampling::Continuous, |formula| Sampling::of_definition(definition, formula)),
            figure: (needs == Needs::Economy).then_some("venue-shares"),
            definition: Some(Arc::new(definition.clone())),
            ..declaration::metric(kind, definition.unit, "")
        }
    }

    /// Its name in files and on the command line. It ends in the unit where there is one.
    pub fn name(&self) -> &str {
        self.definition().map_or(self.name, |definition| &definition.name)
    }

    /// Its name as short as a user may write it.
    pub fn short_name(&self) -> String {
        match self.definition() {
            Some(definition) => definition.name.clone(),
            None => self
                .name
                .split('_')
                .filter(|word| !names::OPTIONAL_WORDS.contains(word))
                .collect::<Vec<_>>()
                .join(" "),
        }
    }

    /// The same metric as these models give it: as a forecast if one of them is one, and a forecast gives it.
    #[must_use]
    pub fn given_by<'m>(&self, models: impl IntoIterator<Item = &'m Model>) -> Self {
        let is_forecast = self.can_be_forecast() && models.into_iter().any(|model| model.run.is_forecast);
        Self { is_forecast, ..self.clone() }
    }

    /// The same metric as a forecast gives it, if one does.
    #[must_use]
    pub fn as_forecast(&self) -> Self {
        Self { is_forecast: self.can_be_forecast(), ..self.clone() }
    }

    /// Whether it is [given by](Metric::given_by) forecasts.
    pub fn is_forecast(&self) -> bool {
        self.is_forecast
    }

    /// Its name in words, for headings, axes and sentences.
    pub fn label(&self) -> String {
        if self.is_forecast { format!("forecast {}", self.plain_label()) } else { self.plain_label() }
    }

    fn plain_label(&self) -> String {
        let (label, name) = (self.label, self.name());
        match (self.source, self.percent) {
            (Source::Times(_) | Source::Blocks(_), Some(50)) => format!("median {label}"),
            (Source::Times(_) | Source::Blocks(_), Some(percent)) => format!("p{percent} {label}"),
            (Source::Online(of_all_nodes), _) => format!("{} at online nodes", of_all_nodes.label()),
            (Source::BoundBy(resource), _) => format!("share of blocks delayed most by {}", resource.name()),
            (Source::Stage(_), _) if self.scope == MetricScope::Fleet => {
                format!("time of {label} in a rollup block")
            }
            (Source::Stage(_), _) => format!("time of {label} in a block"),
            (Source::Scenario, _) => {
                let without_unit = ["_ms", "_gwei", "_bps"].iter().find_map(|unit| name.strip_suffix(unit));
                let name = without_unit.unwrap_or(name);
                match name.rsplit_once('.') {
                    Some((owner, quantity)) => {
                        format!("{} of {owner}", quantity.replace("_eth_", " in ETH ").replace('_', " "))
                    }
                    None => name.replace('_', " "),
                }
            }
            _ => label.to_owned(),
        }
    }

    /// Its definition in words.
    pub fn meaning(&self) -> String {
        let meaning = self.meaning;
        match (self.source, self.percent) {
            (Source::Times(_) | Source::Blocks(_), Some(50)) => format!("median {meaning}"),
            (Source::Times(_) | Source::Blocks(_), Some(percent)) => format!("p{percent} of the {meaning}"),
            (Source::Online(of_all_nodes), _) => format!(
                "`{of_all_nodes}` over the nodes that were up from slot start until then; equal to it without outages"
            ),
            (Source::Cause(part), _) => {
                let cause = if meaning.is_empty() { part.name() } else { meaning };
                format!("mean part of the time until verified: {cause}")
            }
            (Source::BoundBy(resource), _) => {
                format!("share of the blocks in which {} is the largest part of the delay", resource.name())
            }
            (Source::Stage(_), _) if self.scope == MetricScope::Fleet => {
                format!("part of `{ROLLUP_BLOCK_EXECUTION_MS}`: {meaning}")
            }
            (Source::Stage(_), _) => format!("part of `{BLOCK_EXECUTION_MS}`: {meaning}"),
            _ => self.definition().map_or_else(|| meaning.to_owned(), MetricDefinition::meaning),
        }
    }

    /// Its definition, if it comes from a scenario or belongs to one venue or class.
    pub fn definition(&self) -> Option<&MetricDefinition> {
        self.definition.as_deref()
    }

    /// Whether the scenario defines it in its section `metrics`.
    pub fn is_scenarios_own(&self) -> bool {
        self.definition().is_some_and(|definition| !definition.is_built_in)
    }

    /// Whether it describes rollups and not the chain.
    pub fn describes_rollups(&self) -> bool {
        self.scope == MetricScope::Fleet
    }

    /// The milestone of blocks whose time it is a percentile of.
    pub(super) fn milestone(&self) -> Option<Milestone> {
        match self.source {
            Source::Blocks(milestone) => Some(milestone),
            Source::Online(of_all_nodes) => of_all_nodes.milestone(),
            _ => None,
        }
    }

    /// Whether it leaves out the nodes that were down.
    pub(super) fn is_of_online_nodes(&self) -> bool {
        matches!(self.source, Source::Online(_))
    }

    /// The same metric over the nodes that were up, if there is one.
    pub(super) fn at_online_nodes(&self) -> Option<&'static Self> {
        REGISTRY
            .iter()
            .find(|other| matches!(other.source, Source::Online(of_all_nodes) if of_all_nodes == self))
    }

    /// The cause of delay whose mean it is.
    pub fn cause(&self) -> Option<Part> {
        if let Source::Cause(part) = self.source { Some(part) } else { None }
    }

    /// Its heading among the key figures of these runs. With rollups, chain metrics are labelled as the L1's.
    pub fn label_among(&self, runs: &[ArmSummary]) -> String {
        let is_of_chain = self.scope == MetricScope::Chain && self.definition().is_none();
        if is_of_chain { of_l1(&self.label(), runs) } else { self.label() }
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
        /// An interval is written with ± if its two sides differ by at most this share of its width.
        const NEARLY: f64 = 0.1;
        /// An interval narrower than this share of the mean is left out, because it would only add digits.
        const NEGLIGIBLE: f64 = 1e-4;
        let evened = |[low, high]: [f64; 2]| {
            let reach = (mean - low).max(high - mean);
            let is_even =
                self.unit != Unit::Share && (low + high - 2.0 * mean).abs() <= NEARLY * (high - low);
            // An interval that does not pass zero must not seem to.
            if is_even && (reach < mean.abs() || low * high < 0.0) {
                [mean - reach, mean + reach]
            } else {
                [low, high]
            }
        };
        match ends.filter(|[low, high]| high - low > NEGLIGIBLE * mean.abs()).map(evened) {
            Some(ends) => self.scaled(if mean == 0.0 { ends[1] } else { mean }).interval(mean, ends),
            None => self.format(mean),
        }
    }

    /// The unit that suits values of this size.
    pub fn scaled(&self, size: f64) -> Scaled {
        const TIMES: [(f64, f64, &str); 7] = [
            (2.0, 86.4e6, "days"),
            (2.0, 3.6e6, "h"),
            (1e3 / 60.0, 60e3, "min"),
            (1.0, 1e3, "s"),
            (1.0, 1.0, "ms"),
            (1.0, 1e-3, "µs"),
            (1.0, 1e-6, "ns"),
        ];
        const ETHER: [(f64, f64, &str); 2] = [(1e-3, 1e9, "ETH"), (0.0, 1.0, "gwei")];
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

/// The default main metric of a scenario.
pub const HEADLINE: &Metric = VERIFIED_P95_MS;

/// The default main metric of a scenario with rollups.
pub const ROLLUP_HEADLINE: &Metric = SOFT_P95_MS;

/// The share of the blocks that a resource delays most.
pub fn bound_by(resource: Resource) -> &'static Metric {
    let is_of_resource =
        |metric: &&Metric| matches!(metric.source, Source::BoundBy(other) if other == resource);
    REGISTRY.iter().find(is_of_resource).expect("every resource has a metric")
}

/// The time of a stage in the mean block of the chain or of rollups.
pub(super) fn stage(stage: ExecutionStage, scope: MetricScope) -> &'static Metric {
    let is_of_stage = |metric: &&Metric| {
        metric.scope == scope && matches!(metric.source, Source::Stage(other) if other == stage)
    };
    REGISTRY.iter().find(is_of_stage).expect("every stage has a metric")
}

/// The heading of a figure of the chain, marked as the L1's if some of the runs have rollups.
pub fn of_l1(label: &str, runs: &[ArmSummary]) -> String {
    if runs.iter().any(|run| run.rollups.is_some()) { format!("L1: {label}") } else { label.to_owned() }
}

/// The built-in metrics, then those that a model defines, and then those of its venues and classes.
pub fn of_model(model: &Model) -> Vec<Metric> {
    with_defined(&by_name::with_defined(model))
}

/// The built-in metrics, and then the `defined` ones.
pub fn with_defined(defined: &[MetricDefinition]) -> Vec<Metric> {
    let defined: Vec<Metric> = defined.iter().map(Metric::defined).collect();
    with_built_in(defined.iter()).cloned().collect()
}

/// The built-in metrics that none of the `defined` ones replaces, and then those.
pub(super) fn with_built_in<'a>(
    defined: impl Iterator<Item = &'a Metric> + Clone,
) -> impl Iterator<Item = &'a Metric> + Clone {
    let own = defined.clone();
    let registry: &'a [Metric] = REGISTRY;
    let stays = move |metric: &&Metric| {
        !metric.may_be_redefined || own.clone().all(|other| other.name() != metric.name())
    };
    registry.iter().filter(stays).chain(defined)
}

/// The key figures relevant to these runs: those of rollups, if there are any, then those of the chain. Each group begins with
/// its headline. The others are omitted if they are zero or not applicable in every run, and those over online nodes if no
/// run has outages. The metrics that the runs define come last.
pub fn key_figures(runs: &[ArmSummary]) -> impl Iterator<Item = &Metric> {
    let is_trivial =
        |value: Value| [Value::Number(0.0), Value::Missing(Missing::NotApplicable)].contains(&value);
    let has_rollups = runs.iter().any(|run| run.rollups.is_some());
    let has_outages = runs.iter().any(ArmSummary::has_outages);
    let groups = has_rollups
        .then_some((MetricScope::Fleet, ROLLUP_HEADLINE))
        .into_iter()
        .chain([(MetricScope::Chain, HEADLINE)]);
    let mut defined: Vec<&Metric> = Vec::new();
    for measured in runs.iter().flat_map(|run| &run.metrics.defined) {
        defined.extend(
            Some(&measured.metric).filter(|metric| metric.is_scenarios_own() && !defined.contains(metric)),
        );
    }
    let built_in = groups.flat_map(move |(scope, headline)| {
        let others = REGISTRY.iter().filter(move |metric| {
            (metric.scope, metric.prominence) == (scope, Prominence::Key)
                && *metric != headline
                && (has_outages || !metric.is_of_online_nodes())
                && !runs.iter().all(|run| is_trivial(metric.read(run)))
        });
        [headline].into_iter().chain(others)
    });
    built_in.chain(defined)
}

/// All metrics of a run by name, as `summary.json` and run files store them.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[non_exhaustive]
pub struct MetricValues {
    /// The value of each metric, if it has one.
    pub metrics: BTreeMap<String, Option<f64>>,
    /// Why the others have none.
    pub missing_metrics: BTreeMap<String, Missing>,
    /// For each that is [`Missing::Unbounded`], the seconds by which the wait behind it grows per second.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub metric_growth: BTreeMap<String, f64>,
    /// The source of the metrics over online nodes, if the run has outages.
    #[serde(skip)]
    pub(super) online: Option<OnlineLatencies>,
    /// The source of the metrics that the scenario defines, in its order.
    #[serde(skip)]
    pub(super) defined: Vec<DefinedValue>,
    /// The source of the estimated bottleneck of a median, if fast and slow blocks have different ones.
    #[serde(skip)]
    pub(super) at_median: Option<Resource>,
    /// Whether waits for a block's blobs, columns or other parts are most of the time that counts as the protocol's.
    #[serde(skip)]
    pub(super) waits_for_parts: bool,
    /// The source of the metrics on stages: the mean block of the chains, and of the slowest role of the fleets.
    #[serde(skip)]
    pub(super) stages: [Option<Stages>; 2],
}

impl MetricValues {
    /// Whether a metric grows without bound.
    pub fn is_unbounded(&self, metric: &Metric) -> bool {
        self.metric_growth.contains_key(metric.name())
    }

    /// Reads all metrics of a run.
    pub fn of(summary: &ArmSummary) -> Self {
        let Self { online, defined, at_median, waits_for_parts, stages, .. } = summary.metrics.clone();
        let all = with_built_in(defined.iter().map(|measured| &measured.metric));
        let values = Self::among(summary, all);
        Self { online, defined, at_median, waits_for_parts, stages, ..values }
    }

    pub(super) fn among<'a>(summary: &ArmSummary, metrics: impl Iterator<Item = &'a Metric> + Clone) -> Self {
        let values = || metrics.clone().map(|metric| (metric.to_string(), metric.read(summary)));
        Self {
            metrics: values().map(|(name, value)| (name, value.number())).collect(),
            missing_metrics: values().filter_map(|(name, value)| Some((name, value.missing()?))).collect(),
            metric_growth: summary.metrics.metric_growth.clone(),
            ..Self::default()
        }
    }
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
        assert_eq!(around("action_cost_gwei", 0.000_260_544, 0.0), "0.000261 gwei");
        assert_eq!(around("mean_execution_ms", 66.2, 0.797), "66.2 ± 0.8 ms");
        assert_eq!(around("mean_execution_ms", 12.0, 0.004), "12.000 ± 0.004 ms");
        assert_eq!(around("mean_execution_ms", 1.470_59, 0.000_01), "1.47 ms");
        assert_eq!(around("gas_per_second", 1_666_667.0, 0.0), "1.67 Mgas/s");
        assert_eq!(around("proven_p50_ms", 604_800e3, 0.0), "7.00 days");
        assert_eq!(around("stale_share", 0.997, 0.002), "99.7 ± 0.2 %");
        assert_eq!(text("stale_share", 0.0, [0.0, 0.116]), "0 % (0 to 12 %)");
        assert_eq!(text("verified_p95_ms", 100.0, [95.2, 105.0]), "100 ± 5 ms");
        assert_eq!(text("verified_p95_ms", 950.0, [857.0, 1_203.0]), "950 ms (857 to 1203 ms)");
    }
}
