//! The registry's entries for the metrics that scenarios define.
//!
//! Released types refer to a metric by `&'static Metric` or by a position, so definitions are interned: each distinct one gets
//! an entry and two positions after the built-in ones, for its value and its sample size, until the process ends.
//!
//! Such a position is a handle. Entries are found by their whole definition and never by name, and positions are never
//! stored, shown or used for ordering. What else a process has loaded therefore changes no result.

use super::{Better, Metric, Missing, Prominence, REGISTRY, Reader, Scope, Unit, Value};
use crate::kernel::cold_sort::ColdSort;
use crate::kernel::sorted::SortedMap;
use crate::scenario::answer::interned;
use crate::scenario::metrics::MetricDefinition;
use std::sync::{Mutex, MutexGuard, PoisonError};

struct Entries {
    by_definition: SortedMap<&'static MetricDefinition, &'static Metric>,
    by_position: Vec<&'static Metric>,
}

fn entries() -> MutexGuard<'static, Entries> {
    static ENTRIES: Mutex<Entries> =
        Mutex::new(Entries { by_definition: SortedMap::new(), by_position: Vec::new() });
    ENTRIES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The entry of a metric that a scenario defines.
pub fn defined(definition: &MetricDefinition) -> &'static Metric {
    let mut entries = entries();
    if let Some(metric) = entries.by_definition.get(definition) {
        return metric;
    }
    let definition: &'static MetricDefinition = Box::leak(Box::new(definition.clone()));
    let position = REGISTRY.len() + entries.by_position.len();
    let metric = Metric {
        name: &definition.name,
        unit: definition.unit,
        better: definition.better,
        scope: if definition.describes_rollups() { Scope::Fleet } else { Scope::Chain },
        prominence: Prominence::Key,
        label: interned(&in_words(&definition.name)),
        meaning: interned(&definition.meaning()),
        reader: Reader::Defined { definition, position },
    };
    let name = interned(&format!("sample size of {}", definition.name));
    let size = Metric {
        name,
        unit: Unit::Number,
        better: Better::Neither,
        prominence: Prominence::Detail,
        label: name,
        meaning: name,
        reader: Reader::SampleSize { position: position + 1 },
        ..metric
    };
    let [metric, size] = Box::leak(Box::new([metric, size]));
    entries.by_position.extend([&*metric, size]);
    entries.by_definition.insert(definition, metric);
    metric
}

/// A metric's name as words, without an ending that is the symbol of a unit.
fn in_words(name: &str) -> String {
    ["_ms", "_gwei", "_bps"].iter().find_map(|unit| name.strip_suffix(unit)).unwrap_or(name).replace('_', " ")
}

/// The metric at a position, built-in or defined.
///
/// # Panics
/// If the position is not that of a metric.
pub fn at(position: usize) -> &'static Metric {
    get(position).expect("the position of a metric")
}

pub(crate) fn get(position: usize) -> Option<&'static Metric> {
    REGISTRY.get(position).or_else(|| entries().by_position.get(position - REGISTRY.len()).copied())
}

/// The built-in metrics, and then the defined ones of these runs by name. A run is given as its numbers by position.
pub fn of_runs<'a>(runs: impl IntoIterator<Item = &'a [Option<f64>]>) -> Vec<&'static Metric> {
    let mut metrics: Vec<&'static Metric> = Vec::new();
    for numbers in runs {
        // A run has the sample size of each metric that it defines, even without a value.
        let positions = (REGISTRY.len()..numbers.len())
            .step_by(2)
            .filter(|at| matches!(numbers.get(at + 1), Some(Some(_))));
        metrics.extend(positions.filter_map(get));
    }
    metrics.cold_sort_by_key(|metric| metric.definition());
    metrics.dedup_by_key(|metric| metric.definition());
    REGISTRY.iter().chain(metrics).collect()
}

/// A defined metric in one run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Measured {
    pub position: usize,
    pub value: Value,
    /// The number of independent observations behind the value.
    pub sample_size: f64,
}

impl Measured {
    /// Puts it among a run's values by position.
    pub fn insert_into(&self, values: &mut Vec<Value>) {
        values.resize(values.len().max(self.position + 2), Value::Missing(Missing::NotApplicable));
        (values[self.position], values[self.position + 1]) = (self.value, Value::Number(self.sample_size));
    }
}
