//! Other metrics at the value that was found, and what they say about a demand that rollups do not serve.

use super::{Runset, missing};
use crate::observe::metrics::Missing;
use crate::observe::plot::table::Cell;
use crate::observe::record::Resource;
use crate::sweep::metrics;
use crate::sweep::stats::{Interval, Intervals};
use crate::sweep::tables::CONFIDENCE;
use std::fmt;

/// Metrics of rollups, the value from which each counts as saturated, and the cause that it then names.
const SATURATED: [(&str, f64, &str); 5] = [
    ("sequencer_utilisation", 0.85, "execution at the sequencers"),
    ("follower_utilisation", 0.85, "execution at the followers"),
    ("rollup_full_blocks_share", 0.5, "the rollups' gas limit"),
    ("rollup_throttled_share", 0.25, "posting to the L1"),
    // Blob prices rise without bound above the target, which is two thirds of the maximum.
    ("blob_utilisation", 0.65, "the L1's blob capacity"),
];

/// A metric over the seeds of one value.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct Reading {
    /// Position of the metric.
    pub metric: usize,
    /// Its mean with the 95 % confidence interval, or why some run has no value.
    pub value: Result<Interval, Missing>,
}

impl Reading {
    pub(super) fn of(runs: &Runset, metric: usize) -> Self {
        let numbers: Vec<f64> = runs.iter().filter_map(|values| values[metric].number()).collect();
        let interval = Intervals::new(CONFIDENCE).of(&numbers).ok_or(Missing::NotApplicable);
        Self { metric, value: missing(runs, metric).map_or(interval, Err) }
    }

    /// The headings of [`Reading::cells`] for a metric.
    pub(super) fn columns(metric: usize) -> [String; 3] {
        ["", "_low", "_high"].map(|ending| format!("{}{ending}", metrics::metric(metric).name))
    }

    /// The mean and the ends of its interval.
    pub(super) fn cells(&self) -> [Cell; 3] {
        self.value.map_or([None; 3], |own| [Some(own.mean), own.low(), own.high()]).map(Cell::maybe)
    }
}

impl fmt::Display for Reading {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, written) =
            (&metrics::metric(self.metric).name, |value| metrics::written(self.metric, value));
        match self.value {
            Ok(own) => write!(f, "{name} = {} ± {}", written(own.mean), written(own.half.unwrap_or(0.0))),
            Err(reason) => write!(f, "{name}: {}", reason.word()),
        }
    }
}

/// The entries of [`SATURATED`] that these runs reach, with their readings.
fn saturated(runs: &Runset) -> impl Iterator<Item = (&'static str, Reading)> {
    SATURATED.iter().filter_map(|(name, threshold, cause)| {
        let reading = Reading::of(runs, metrics::position(name)?);
        reading.value.is_ok_and(|own| own.mean >= *threshold).then_some((*cause, reading))
    })
}

/// The resource that rollups have exhausted in these runs, if any. Gas and blobs are limits of the protocol.
pub(super) fn exhausted(runs: &Runset) -> Option<Resource> {
    let (cause, _) = saturated(runs).next()?;
    Some(if cause.starts_with("execution") { Resource::Execution } else { Resource::Protocol })
}

/// Why rollups fail a condition in these runs, as a clause.
pub(super) fn cause(runs: &Runset) -> String {
    let causes: Vec<String> =
        saturated(runs).map(|(cause, reading)| format!("{cause} ({reading})")).collect();
    if causes.is_empty() {
        return "execution, gas and blobs are not saturated, so the cause is a delay, such as the block time, the batch delay or \
                the followers' links"
            .to_owned();
    }
    format!("the bottleneck is {}", causes.join(" and "))
}
