//! The metrics of [`crate::observe::metrics`] by their position, which is how sweeps, `find` and `compare` hold them in
//! memory. Files store them by name.

use crate::observe::measure::ArmSummary;
use crate::observe::metrics::{REGISTRY, Scope};
use crate::scenario::answer;
use std::sync::LazyLock;

/// A number of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Metric {
    /// Name of the column; ends in the unit where there is one.
    pub name: String,
    /// Unit, or `-`.
    pub unit: &'static str,
    /// What it is.
    pub meaning: String,
}

static COLUMNS: LazyLock<Vec<Metric>> = LazyLock::new(|| {
    let columns = REGISTRY.iter().map(|own| Metric {
        name: own.name.to_owned(),
        unit: own.unit.symbol(),
        meaning: own.meaning.to_owned(),
    });
    columns.collect()
});

/// All metrics, in the order of the columns.
pub fn all() -> impl Iterator<Item = &'static Metric> {
    COLUMNS.iter()
}

/// How many there are.
pub fn count() -> usize {
    REGISTRY.len()
}

/// Position of a metric by its name.
pub fn position(name: &str) -> Option<usize> {
    REGISTRY.iter().position(|metric| metric.name == name)
}

/// Position of a metric by its name as people write it, such as `p95_final`.
///
/// # Errors
/// There is none: what there is, in words.
pub fn named(name: &str) -> Result<usize, String> {
    answer::named(name).map(|name| position(name).unwrap_or_default())
}

/// A metric's name in words, without its unit.
pub fn in_words(position: usize) -> String {
    let words: Vec<&str> = metric(position).name.split('_').filter(|word| !answer::is_unsaid(word)).collect();
    words.join(" ")
}

/// Whether a metric describes rollups and not the chain.
pub(crate) fn describes_rollups(position: usize) -> bool {
    REGISTRY[position].scope == Scope::Fleet
}

/// A number of a metric with its unit.
pub fn written(position: usize, value: f64) -> String {
    REGISTRY[position].format(value)
}

/// The metric at a position.
pub fn metric(position: usize) -> &'static Metric {
    &COLUMNS[position]
}

/// All metrics of a run; `None` where there is no such number.
pub fn of(summary: &ArmSummary) -> Vec<Option<f64>> {
    REGISTRY.iter().map(|metric| metric.read(summary).number()).collect()
}
