//! The values of all metrics in one run.

use super::{Metric, Missing, REGISTRY, Value};
use crate::measure::ArmSummary;
use serde::{Deserialize, Serialize};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::model::metrics::MetricDefinition;
use std::collections::BTreeMap;

/// The values of all metrics in one run. It owns the metrics that the run's scenario defines.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "NamedValues", into = "NamedValues")]
pub struct Values {
    /// In the order of [`REGISTRY`].
    built_in: Vec<Value>,
    defined: Vec<DefinedValue>,
    /// See [`Values::growth`]. By name, for the metrics that are unbounded.
    growth: BTreeMap<String, f64>,
    /// See [`Values::tail_excess_ms`]. By name, for the tails that have any.
    tail_excess_ms: BTreeMap<String, f64>,
    pub(crate) congestion: Option<String>,
    pub(crate) only_demand_drifts: bool,
}

/// A defined metric in one run.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct DefinedValue {
    pub metric: Metric,
    pub value: Value,
    /// The number of independent observations behind the value.
    pub sample_size: f64,
}

/// A run without any value.
impl Default for Values {
    fn default() -> Self {
        Self::from_fn(|_| Value::Missing(Missing::NotApplicable))
    }
}

impl Values {
    /// A run with these values of the built-in metrics.
    pub fn from_fn(value: impl FnMut(&Metric) -> Value) -> Self {
        Self {
            built_in: REGISTRY.iter().map(value).collect(),
            defined: Vec::new(),
            growth: BTreeMap::new(),
            tail_excess_ms: BTreeMap::new(),
            congestion: None,
            only_demand_drifts: false,
        }
    }

    /// The value of a metric. A defined one is not applicable to a run that does not define it in the same way.
    pub fn get(&self, metric: &Metric) -> Value {
        match metric.definition() {
            Some(_) => value_among(&self.defined, metric),
            None => self.built_in[metric.position],
        }
    }

    /// The number of a metric, if it has one.
    pub fn number(&self, metric: &Metric) -> Option<f64> {
        self.get(metric).number()
    }

    /// The seconds by which the wait behind a metric grows per second. It is zero if the metric has a number, and `None` if it
    /// lacks one for another reason than [`Missing::Unbounded`].
    pub fn growth(&self, metric: &Metric) -> Option<f64> {
        match self.get(metric) {
            Value::Number(_) => Some(0.0),
            Value::Missing(Missing::Unbounded) => self.growth.get(metric.name()).copied(),
            Value::Missing(_) => None,
        }
    }

    /// The same run, in which a metric is unbounded and has this [growth](Values::growth).
    #[must_use]
    pub fn with_growth(self, metric: &Metric, growth: f64) -> Self {
        let mut values = self.with(metric, Value::Missing(Missing::Unbounded));
        values.growth.insert(metric.to_string(), growth);
        values
    }

    /// The same run with another value of one of its metrics.
    #[must_use]
    pub fn with(mut self, metric: &Metric, value: Value) -> Self {
        self.growth.remove(metric.name());
        self.tail_excess_ms.remove(metric.name());
        match self.defined.iter_mut().find(|measured| measured.metric == *metric) {
            Some(measured) => measured.value = value,
            None if metric.definition().is_none() => self.built_in[metric.position] = value,
            None => {}
        }
        self
    }

    /// By how much a tail of the blocks' times would rise if the run had a few more of its slow blocks, ms.
    pub(crate) fn tail_excess_ms(&self, metric: &Metric) -> f64 {
        self.tail_excess_ms.get(metric.name()).copied().unwrap_or(0.0)
    }

    /// The run's estimated bottleneck, if it is congested.
    pub fn congestion(&self) -> Option<&str> {
        self.congestion.as_deref()
    }

    /// Whether nothing keeps the run from a steady state but the backlog of its chains' users and the base fee that follows it.
    pub fn only_demand_drifts(&self) -> bool {
        self.only_demand_drifts
    }

    /// The sample size of a metric that the run defines.
    pub(crate) fn sample_size(&self, metric: &Metric) -> Option<f64> {
        Some(self.defined.iter().find(|measured| measured.metric == *metric)?.sample_size)
    }
}

pub(super) fn value_among(defined: &[DefinedValue], metric: &Metric) -> Value {
    let measured = defined.iter().find(|measured| measured.metric == *metric);
    measured.map_or(Value::Missing(Missing::NotApplicable), |measured| measured.value)
}

/// The values of all metrics of a run.
pub fn values_of(summary: &ArmSummary) -> Values {
    let read =
        |measured: &DefinedValue| DefinedValue { value: measured.metric.read(summary), ..measured.clone() };
    Values {
        defined: summary.metrics.defined.iter().map(read).collect(),
        growth: summary.metrics.metric_growth.clone(),
        tail_excess_ms: summary.tail_excess_ms.clone(),
        ..Values::from_fn(|metric| metric.read(summary))
    }
}

/// The same runs with a metric's [growth](Values::growth) in place of its value, so that runs that do not keep up can be compared.
pub fn as_growth(metric: &Metric, runs: &[Values]) -> Vec<Values> {
    let replaced =
        |run: &Values| run.clone().with(metric, run.growth(metric).map_or(run.get(metric), Value::Number));
    runs.iter().map(replaced).collect()
}

/// The built-in metrics, and then those that any of these runs defines, by name.
pub fn of_runs<'a>(runs: impl IntoIterator<Item = &'a Values>) -> Vec<Metric> {
    let mut defined: Vec<&Metric> =
        runs.into_iter().flat_map(|run| &run.defined).map(|measured| &measured.metric).collect();
    defined.cold_sort_by_key(|metric| metric.definition());
    defined.dedup();
    super::with_built_in(defined.into_iter()).cloned().collect()
}

/// [`Values`] as files store them: by name, so that the order of the metrics does not matter.
#[derive(Default, Serialize, Deserialize)]
pub struct NamedValues {
    /// Every metric's number; `None` if it has none.
    pub numbers: BTreeMap<String, Option<f64>>,
    /// Why metrics have no number. One that is in neither map is not applicable.
    pub missing: BTreeMap<String, Missing>,
    /// The metrics that the scenario defines, each with its sample size.
    pub defined: Vec<(MetricDefinition, f64)>,
    /// The [growth](Values::growth) of the metrics that are unbounded.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub growth: BTreeMap<String, f64>,
    /// By how much the tails of the blocks' times would rise with a few more of the run's slow blocks, ms.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub tail_excess_ms: BTreeMap<String, f64>,
    /// See [`Values::congestion`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub congestion: Option<String>,
    /// See [`Values::only_demand_drifts`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_demand_drifts: bool,
}

impl From<Values> for NamedValues {
    fn from(values: Values) -> Self {
        let mut named = Self {
            growth: values.growth.clone(),
            tail_excess_ms: values.tail_excess_ms.clone(),
            congestion: values.congestion.clone(),
            only_demand_drifts: values.only_demand_drifts,
            ..Self::default()
        };
        for metric in &of_runs([&values]) {
            named.numbers.insert(metric.to_string(), values.number(metric));
            named.missing.extend(values.get(metric).missing().map(|reason| (metric.to_string(), reason)));
            named.defined.extend(metric.definition().cloned().zip(values.sample_size(metric)));
        }
        named
    }
}

impl From<NamedValues> for Values {
    fn from(named: NamedValues) -> Self {
        let value = |metric: &Metric| match named.missing.get(metric.name()) {
            Some(reason) => Value::Missing(*reason),
            None => named.numbers.get(metric.name()).copied().flatten().into(),
        };
        let measured = |(definition, sample_size): &(MetricDefinition, f64)| {
            let metric = Metric::defined(definition);
            DefinedValue { value: value(&metric), metric, sample_size: *sample_size }
        };
        Self {
            defined: named.defined.iter().map(measured).collect(),
            growth: named.growth.clone(),
            tail_excess_ms: named.tail_excess_ms.clone(),
            congestion: named.congestion.clone(),
            only_demand_drifts: named.only_demand_drifts,
            ..Self::from_fn(value)
        }
    }
}
