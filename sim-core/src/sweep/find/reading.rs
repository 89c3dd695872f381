//! Other metrics at the value that was found, and what they say about a demand that rollups do not serve.

use super::{Runset, mean, missing};
use crate::sweep::tables::CONFIDENCE;
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_report::inference::Intervals;
use sim_report::metrics::{Metric, Missing, Values};
use sim_report::plot::table::DataCell;
use sim_report::precision::{Bounds, Observation};
use sim_report::saturation;
use std::fmt;

/// A metric over the seeds of one value.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Reading {
    /// The metric.
    pub metric: Metric,
    /// Its mean with the 95 % confidence interval, or why some run has no value.
    pub value: Result<Bounds, Missing>,
}

impl Reading {
    pub(in crate::sweep) fn of(runs: &[Values], metric: &Metric) -> Self {
        let bounds = Observation::of_runs(metric, runs)
            .and_then(|runs| Bounds::of(metric, &runs, &mut Intervals::new(CONFIDENCE)));
        let value = bounds.ok_or(missing(runs, metric).unwrap_or(Missing::NotApplicable));
        Self { metric: metric.clone(), value }
    }

    /// The headings of [`Reading::cells`] for a metric.
    pub(super) fn columns(metric: &Metric) -> [String; 3] {
        ["", "_low", "_high"].map(|ending| format!("{}{ending}", metric.name()))
    }

    /// The mean and the ends of its interval.
    pub(super) fn cells(&self) -> [DataCell; 3] {
        self.value
            .map_or([None; 3], |bounds| [Some(bounds.mean), bounds.low(), bounds.high()])
            .map(DataCell::maybe)
    }
}

impl fmt::Display for Reading {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.metric.name();
        match self.value {
            Ok(bounds) => {
                write!(f, "{name} = {}", self.metric.format_interval(bounds.mean, bounds.ends))
            }
            Err(reason) => {
                write!(f, "{name}: {}", self.metric.word(reason))
            }
        }
    }
}

/// The means of these runs' metrics.
pub(super) fn means(runs: &Runset) -> impl Fn(&Metric) -> Option<f64> {
    |metric| mean(runs, metric, None)
}

/// The first resource that rollups have saturated in these runs, if any.
pub(super) fn exhausted(runs: &Runset) -> Option<RollupBottleneck> {
    saturation::saturated(&means(runs)).first().map(|(first, _)| *first)
}

/// Why rollups fail a condition in these runs, as a clause.
pub(super) fn cause(runs: &Runset) -> String {
    let named = |(cause, metric): (RollupBottleneck, &Metric)| {
        format!("{} ({})", cause.name(), Reading::of(runs, metric))
    };
    let causes: Vec<String> = saturation::saturated(&means(runs)).into_iter().map(named).collect();
    if causes.is_empty() {
        return "execution, links, gas and blobs are not saturated, so the cause is a delay, such as the block time, the batch \
                delay or latency"
            .to_owned();
    }
    format!("the bottleneck is {}", causes.join(" and "))
}
