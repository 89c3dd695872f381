//! The confidence interval of a metric's mean over seeds, by the kind of quantity that the metric declares.
//!
//! Every interval begins as Student's t interval over the seeds, which for a time is on a logarithmic scale. That alone is too
//! narrow where a few seeds can miss a rare event, so it is widened, and then cut to the range of the metric.
//!
//! | file | job |
//! |---|---|
//! | `observation.rs` | how a metric is sampled, and what an interval needs to know about one run |
//! | `skew.rs` | the allowance for rare large values of times, tails and levels |
//! | `change.rs` | the interval of a change from one scenario to another |
//!
//! **Source.** Clopper and Pearson (1934) for counts. **Leaves out** a cause that occurs in no measured block and multiplies a metric
//! several times. **Checked against** the coverage of known values (`tests/it/intervals.rs`).

mod change;
mod observation;
mod skew;

use super::inference::{Interval, Intervals, binomial_bounds};
use super::metrics::{Kind, Metric, MetricScope};
use observation::{Rare, filled_slots, pooled, values};
use sim_model::kernel::math;
use sim_model::model::metrics::{Statistic, Unit};
use skew::Skew;

pub use change::{ADVISED_MAX, Difference, Pairs, unpaired_difference};
pub use observation::Observation;
pub(crate) use observation::Sampling;
pub(crate) use skew::tail_excess_ms;

/// The logarithmic scale makes an interval at most this many times as wide. Without a limit, two seeds could give a factor of 300,000.
const LOGARITHMIC_MAX: f64 = 2.0;

/// Whether a metric is a share in which one block of a chain has the weight of all others.
pub fn is_of_blocks(metric: &Metric) -> bool {
    metric.sampling.is_share() && metric.scope == MetricScope::Chain
}

/// Whether a metric is a p90, p95, p99 or maximum.
pub(crate) fn is_tail(metric: &Metric) -> bool {
    metric.kind == Kind::Tail
}

/// The values that a metric can take.
pub fn range(metric: &Metric) -> [f64; 2] {
    match metric.unit {
        _ if metric.definition().is_some_and(|definition| definition.statistic != Statistic::Share) => {
            [f64::NEG_INFINITY, f64::INFINITY]
        }
        Unit::Share => [0.0, 1.0],
        _ if metric.kind == Kind::Growth => [f64::NEG_INFINITY, f64::INFINITY],
        _ => [0.0, f64::INFINITY],
    }
}

/// A mean with a confidence interval that need not be symmetric.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct Bounds {
    /// The number of seeds.
    pub n: usize,
    /// The mean over them.
    pub mean: f64,
    /// The lower and the upper end; `None` with one seed.
    pub ends: Option<[f64; 2]>,
}

impl Bounds {
    /// The mean of a metric over runs with independent seeds; `None` without runs.
    pub fn of(metric: &Metric, runs: &[Observation], intervals: &mut Intervals) -> Option<Self> {
        let plain = intervals.of(&values(runs))?;
        let (mean, Some(half)) = (plain.mean, plain.half) else { return Some(plain.into()) };
        let (low, above) = match matches!(metric.kind, Kind::Time | Kind::Tail) && are_positive(runs) {
            true => {
                let above = (mean * math::exp(half / mean) - mean).max(half).min(LOGARITHMIC_MAX * half);
                (mean / (1.0 + above / mean), above)
            }
            false => (mean - half, half),
        };
        let skew = Skew::of(metric, runs, intervals);
        let (of_seeds, of_blocks) = (above + skew.of_seeds * half, skew.of_blocks * mean);
        let high = mean + math::sqrt(of_seeds * of_seeds + of_blocks * of_blocks);
        let bounds = Self { n: plain.n, mean, ends: Some([low, high]) };
        let of_counts = of_counts(metric, runs, mean, intervals.confidence());
        Some(bounds.including(of_counts.unwrap_or([mean; 2])).within(range(metric)))
    }

    /// The same with its ends cut to a range.
    fn within(self, [least, most]: [f64; 2]) -> Self {
        let cut = |[low, high]: [f64; 2]| [low.max(least).min(self.mean), high.min(most).max(self.mean)];
        Self { ends: self.ends.map(cut), ..self }
    }

    /// The same with its ends moved out to two values, in either order.
    fn including(self, [first, second]: [f64; 2]) -> Self {
        let widen = |[low, high]: [f64; 2]| [low.min(first).min(second), high.max(first).max(second)];
        Self { ends: self.ends.map(widen), ..self }
    }

    /// The lower end.
    pub fn low(&self) -> Option<f64> {
        self.ends.map(|[low, _]| low)
    }

    /// The upper end.
    pub fn high(&self) -> Option<f64> {
        self.ends.map(|[_, high]| high)
    }

    /// The distance of the farther end from the mean.
    pub fn reach(&self) -> Option<f64> {
        self.ends.map(|[low, high]| (self.mean - low).max(high - self.mean))
    }

    /// Whether it has ends and zero is not between them, which makes a change significant.
    pub fn excludes_zero(&self) -> bool {
        self.ends.is_some_and(|[low, high]| low > 0.0 || high < 0.0)
    }
}

impl From<Interval> for Bounds {
    fn from(interval: Interval) -> Self {
        Self { n: interval.n, mean: interval.mean, ends: interval.low().zip(interval.high()).map(Into::into) }
    }
}

/// How much farther a metric's interval reaches than the variance between seeds alone makes it, in its unit. An estimate that
/// follows from the metric, such as a limit, adds this to its own interval. It is zero for counts of events, whose exact bounds are
/// far wider than such an estimate needs.
pub fn allowance(metric: &Metric, runs: &[Observation], intervals: &mut Intervals) -> f64 {
    let half = intervals.of(&values(runs)).and_then(|plain| plain.half);
    let reach = Bounds::of(metric, runs, intervals).and_then(|bounds| bounds.reach());
    reach
        .zip(half)
        .filter(|_| !metric.sampling.counts_events())
        .map_or(0.0, |(reach, half)| (reach - half).max(0.0))
}

/// Whether no run has a negative value, and one has a positive value.
fn are_positive(runs: &[Observation]) -> bool {
    runs.iter().all(|run| run.value >= 0.0) && runs.iter().any(|run| run.value > 0.0)
}

/// The ends that follow from the events or the slots of all runs together, if the metric depends on such a count.
fn of_counts(metric: &Metric, runs: &[Observation], mean: f64, confidence: f64) -> Option<[f64; 2]> {
    if let Some(Rare { each, events, trials }) = Rare::pooled(runs.iter()) {
        let all = trials * each? / runs.len() as f64;
        return Some(binomial_bounds(events, trials, confidence).map(|share| share * all));
    }
    match metric.sampling {
        Sampling::Counted => pooled(runs).map(|[events, trials]| binomial_bounds(events, trials, confidence)),
        Sampling::PerBlock => {
            let [_, unseen] = binomial_bounds(0.0, pooled(runs)?[1], confidence);
            Some([mean * (1.0 - unseen), mean + unseen * (1.0 - mean)])
        }
        sampling => {
            let [filled, slots] = filled_slots(runs)?;
            let factors = binomial_bounds(filled, slots, confidence).map(|share| share * slots / filled);
            Some(factors.map(
                |factor| if sampling == Sampling::PerFilledSlot { mean / factor } else { mean * factor },
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::{self, Values};

    pub(super) fn runs(values: &[f64], size: f64) -> Vec<Observation> {
        values.iter().map(|&value| Observation::sized(value, size)).collect()
    }

    /// Three runs of eight slots with one value, of which this many slots have a block.
    pub(super) fn with_blocks(metric: &Metric, value: f64, blocks: f64) -> Vec<Observation> {
        let run = Values::default()
            .with(metrics::SLOTS_MEASURED, 8.0.into())
            .with(metrics::BLOCKS_CANONICAL, blocks.into())
            .with(metric, value.into());
        vec![Observation::of(metric, &run).unwrap(); 3]
    }

    pub(super) fn assert_ends(bounds: Bounds, expected: [f64; 2]) {
        let is_near = |(end, expected): (&f64, f64)| (end - expected).abs() <= 1e-3 * expected.abs().max(1.0);
        assert!(bounds.ends.unwrap().iter().zip(expected).all(is_near), "{bounds:?} instead of {expected:?}");
    }

    fn bounds(metric: &Metric, runs: &[Observation]) -> Bounds {
        Bounds::of(metric, runs, &mut Intervals::new(0.95)).unwrap()
    }

    #[test]
    fn every_share_of_events_has_a_sample_size() {
        const SHARES_OF_AMOUNTS: [&str; 3] = ["swap_cost_share", "spam_share", "sequencer_contention_share"];
        for metric in metrics::REGISTRY {
            let is_of_amounts =
                SHARES_OF_AMOUNTS.contains(&metric.name()) || metric.name().ends_with("_congestion_share");
            let is_of_events = metric.name().ends_with("_share") && !is_of_amounts;
            assert_eq!(is_of_events, metric.sampling.is_share(), "{metric}");
        }
    }

    #[test]
    fn no_event_gives_an_upper_bound() {
        // 1 - 0.025^(1/30) = 0.116.
        assert_ends(bounds(metrics::EMPTY_SHARE, &runs(&[0.0; 3], 10.0)), [0.0, 0.116]);
        assert_ends(bounds(metrics::MISSED_VOTES_SHARE, &runs(&[0.0; 3], 10.0)), [0.0, 0.116]);
        assert_ends(bounds(metrics::HEAD_VOTES_SHARE, &runs(&[1.0; 3], 10.0)), [0.884, 1.0]);
    }

    #[test]
    fn no_missed_slot_gives_a_rate_a_lower_bound() {
        // 0.025^(1/24) = 0.8575.
        let (gas, interval) = (metrics::GAS_PER_SECOND, metrics::BLOCK_INTERVAL_MS);
        assert_ends(bounds(gas, &with_blocks(gas, 500.0, 8.0)), [428.8, 500.0]);
        assert_ends(bounds(interval, &with_blocks(interval, 12.0, 8.0)), [12.0, 13.994]);
        // The exact interval of 12 among 24 is 29.12 to 70.88 %.
        assert_ends(bounds(gas, &with_blocks(gas, 250.0, 4.0)), [145.6, 354.4]);
        let of_rollups = metrics::ROLLUP_TX_PER_SECOND;
        assert_ends(bounds(of_rollups, &with_blocks(of_rollups, 500.0, 8.0)), [500.0; 2]);
    }

    #[test]
    fn seeds_that_disagree_widen_the_interval_of_many_trials() {
        // t(0.975, 2) * 0.1 / sqrt(3) = 0.248.
        assert_ends(bounds(metrics::EMPTY_SHARE, &runs(&[0.4, 0.5, 0.6], 1e6)), [0.252, 0.748]);
    }

    #[test]
    fn an_interval_ends_at_the_range_of_its_metric() {
        assert_ends(bounds(metrics::ROLLUP_TX_PER_SECOND, &runs(&[1.0, 2.0, 3.0], 10.0)), [0.0, 4.484]);
        assert_ends(bounds(metrics::GAS_UTILISATION, &runs(&[0.8, 0.9, 1.0], 10.0)), [0.652, 1.0]);
        assert_ends(bounds(metrics::ROLLUP_BACKLOG_GROWTH, &runs(&[1.0, 2.0, 3.0], 10.0)), [-0.484, 4.484]);
    }

    #[test]
    fn the_interval_of_a_time_is_positive() {
        // exp(2.484 / 2) = 3.463.
        assert_ends(bounds(metrics::VERIFIED_P50_MS, &runs(&[1.0, 2.0, 3.0], 10.0)), [0.5776, 6.926]);
        // Two seeds give 5 ± 63.53, so the factor is 1 + 2 * 12.706.
        assert_ends(bounds(metrics::VERIFIED_P50_MS, &runs(&[0.0, 10.0], 10.0)), [0.1893, 132.06]);
    }
}
