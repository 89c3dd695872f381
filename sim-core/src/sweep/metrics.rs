//! The metrics of [`crate::observe::metrics`] by their position, which is how sweeps, `find` and `compare` hold them in
//! memory. Files store them by name. The built-in metrics have the positions below [`count`]; those that a scenario defines
//! have higher ones, which [`positions`] lists.

use crate::observe::measure::ArmSummary;
use crate::observe::metrics::{self, REGISTRY, Scope};
use crate::scenario::answer;
use crate::scenario::metrics::MetricDefinition;
use std::collections::BTreeMap;
use std::sync::Mutex;

/// A metric of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Metric {
    /// Name of the column; ends in the unit where there is one.
    pub name: String,
    /// Unit, or `-`.
    pub unit: &'static str,
    /// Its description.
    pub meaning: String,
}

/// All built-in metrics, in the order of the columns.
pub fn all() -> impl Iterator<Item = &'static Metric> {
    (0..count()).map(metric)
}

/// The positions of the built-in metrics, and then of the `defined` ones.
pub fn positions(defined: &[MetricDefinition]) -> Vec<usize> {
    (0..count()).chain(defined.iter().map(|definition| metrics::defined(definition).position())).collect()
}

/// The number of built-in metrics.
pub fn count() -> usize {
    REGISTRY.len()
}

/// Position of a built-in metric by its name.
pub fn position(name: &str) -> Option<usize> {
    REGISTRY.iter().position(|metric| metric.name == name)
}

/// Position of a built-in metric by its name as users write it, such as `p95_final`.
///
/// # Errors
/// There is none; the message lists the available names.
pub fn named(name: &str) -> Result<usize, String> {
    named_among(name, &[])
}

/// Like [`named`], among the built-in metrics and the `defined` ones.
///
/// # Errors
/// As [`named`].
pub fn named_among(name: &str, defined: &[MetricDefinition]) -> Result<usize, String> {
    let name = answer::named_among(name, defined)?;
    Ok(positions(defined)
        .into_iter()
        .find(|position| metrics::at(*position).name == name)
        .unwrap_or_default())
}

/// A metric's name in words, without its unit.
pub fn in_words(position: usize) -> String {
    if let Some(definition) = metrics::at(position).definition() {
        return definition.name.clone();
    }
    let words: Vec<&str> = metric(position).name.split('_').filter(|word| !answer::is_unsaid(word)).collect();
    words.join(" ")
}

/// Whether a metric describes rollups and not the chain.
pub(crate) fn describes_rollups(position: usize) -> bool {
    metrics::at(position).scope == Scope::Fleet
}

/// A value of a metric with its unit.
pub fn written(position: usize, value: f64) -> String {
    metrics::at(position).format(value)
}

/// The metric at a position.
pub fn metric(position: usize) -> &'static Metric {
    static COLUMNS: Mutex<BTreeMap<usize, &'static Metric>> = Mutex::new(BTreeMap::new());
    let registered = metrics::at(position);
    super::workers::lock(&COLUMNS).entry(position).or_insert_with(|| {
        let (name, meaning) = (registered.name.to_owned(), registered.meaning.to_owned());
        Box::leak(Box::new(Metric { name, unit: registered.unit.symbol(), meaning }))
    })
}

/// All metrics of a run by position; `None` if a metric has no value.
pub fn of(summary: &ArmSummary) -> Vec<Option<f64>> {
    metrics::by_position(summary).into_iter().map(metrics::Value::number).collect()
}
