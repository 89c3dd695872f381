//! Other metrics at the value that was found, and what they say about a demand that rollups do not serve.

use super::{Runset, mean, missing};
use crate::observe::metrics::Missing;
use crate::observe::plot::table::Cell;
use crate::observe::saturation::{self, RollupBottleneck};
use crate::sweep::metrics;
use crate::sweep::stats::{Interval, Intervals};
use crate::sweep::tables::CONFIDENCE;
use std::fmt;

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

/// The means of these runs' metrics, by name.
pub(super) fn means(runs: &Runset) -> impl Fn(&str) -> Option<f64> {
    |name| mean(runs, metrics::position(name)?, None)
}

/// The first resource that rollups have saturated in these runs, if any.
pub(super) fn exhausted(runs: &Runset) -> Option<RollupBottleneck> {
    saturation::saturated(&means(runs)).first().map(|(first, _)| *first)
}

/// Why rollups fail a condition in these runs, as a clause.
pub(super) fn cause(runs: &Runset) -> String {
    let named = |(cause, name): (RollupBottleneck, &str)| {
        Some(format!("{} ({})", cause.name(), Reading::of(runs, metrics::position(name)?)))
    };
    let causes: Vec<String> = saturation::saturated(&means(runs)).into_iter().filter_map(named).collect();
    if causes.is_empty() {
        return "execution, links, gas and blobs are not saturated, so the cause is a delay, such as the block time, the batch \
                delay or latency"
            .to_owned();
    }
    format!("the bottleneck is {}", causes.join(" and "))
}
