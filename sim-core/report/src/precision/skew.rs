//! The allowance for rare large values, which a few seeds often miss. Their mean and their variance are then both too small.
//!
//! **Source.** The first Cornish-Fisher term of the t statistic (Johnson 1978) for seeds, and the order statistics of a percentile
//! for blocks. **Parameters** The constants are fitted: they gave a coverage of at least 90 % for the times of runs with 6 to 24
//! blocks, in which a few proposers have residential connections.

use super::observation::values;
use super::{Observation, Sampling, are_positive};
use crate::inference::Intervals;
use crate::measure::ArmSummary;
use crate::metrics::{Kind, Metric, REGISTRY};
use sim_model::kernel::math;
use sim_model::kernel::stats::{deviation, mean};
use sim_model::records::latency::{Milestone, is_timed};
use sim_model::records::record::{BlockRecord, RunRecord};
use std::collections::BTreeMap;

/// The coefficient of variation between seeds at which the assumed skewness is 1. It grows with its square.
const SKEWED_VARIATION: f64 = 0.05;
const SKEWNESS_MAX: f64 = 3.0;
/// The series behind the correction overshoots with two seeds, where the exact one is about this.
const CORRECTION_MAX: f64 = 2.0;
/// A cause that no block has had adds this multiple of the mean to a tail, but at most [`UNSEEN_DEVIATIONS`] standard deviations,
/// so that a scenario without chance keeps an exact value.
const UNSEEN_RISE: f64 = 1.5;
const UNSEEN_DEVIATIONS: f64 = 30.0;
/// A block is slow if its median is this multiple of the run's tail. Below that it is part of the ordinary variation.
const SLOW: f64 = 1.25;
/// A tail that slow blocks have nearly set would be set by them in this many runs among one more than were made.
const SLOW_RUNS: f64 = 2.0;
/// They add at most this multiple of the mean.
const SLOW_RISE_MAX: f64 = 5.0;
/// The standard deviations by which the number of slow blocks in a run may exceed the one that was seen.
const SLOW_DEVIATIONS: f64 = 1.5;

/// How much higher a metric's true mean may be than the t interval of some runs allows.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Skew {
    /// The allowance for rare seeds, as a multiple of the interval's half width.
    pub of_seeds: f64,
    /// The allowance for a tail that rare blocks set, as a share of the mean.
    pub of_blocks: f64,
}

impl Skew {
    /// It is zero for shares, rates and medians, which rare large values hardly move.
    pub(super) fn of(metric: &Metric, runs: &[Observation], intervals: &mut Intervals) -> Self {
        let is_skewed = match metric.kind {
            Kind::Tail => true,
            Kind::Time | Kind::Level => metric.percent.is_none(),
            _ => false,
        };
        let (values, applies) = (values(runs), is_skewed && metric.sampling == Sampling::Continuous);
        let Some((mean, deviation)) =
            mean(&values).zip(deviation(&values)).filter(|_| applies && are_positive(runs))
        else {
            return Self::default();
        };
        let (variation, t) = (deviation / mean, intervals.quantile(runs.len() - 1));
        let skewness = (variation * variation / (SKEWED_VARIATION * SKEWED_VARIATION)).min(SKEWNESS_MAX);
        let shift = skewness * (2.0 * t * t + 1.0) / (6.0 * math::sqrt(runs.len() as f64));
        let of_blocks = match metric.kind {
            Kind::Tail => of_unseen_blocks(metric, runs, variation).max(of_slow_blocks(runs, mean)),
            _ => 0.0,
        };
        Self { of_seeds: (shift / t).min(CORRECTION_MAX), of_blocks }
    }

    /// The larger allowances of two.
    pub(super) fn max(self, other: Self) -> Self {
        Self { of_seeds: self.of_seeds.max(other.of_seeds), of_blocks: self.of_blocks.max(other.of_blocks) }
    }
}

/// The share of the samples that lie beyond a tail; zero for a maximum.
fn share_beyond(metric: &Metric) -> f64 {
    metric.percent.map_or(0.0, |percent| f64::from(100_u32.saturating_sub(percent)) / 100.0)
}

/// The allowance for blocks that are slower than all that were measured. The slowest block of `n + 1` runs is in the last one
/// with a probability of `1 / (n + 1)`, and a longer run needs several such blocks to move its tail.
fn of_unseen_blocks(metric: &Metric, runs: &[Observation], variation: f64) -> f64 {
    let Some(blocks) = runs.iter().map(|run| run.size).sum::<Option<f64>>() else { return 0.0 };
    let count = runs.len() as f64;
    let needed = (blocks / count * share_beyond(metric) + 1e-9).floor() + 1.0;
    math::exp(-needed * math::ln(count + 1.0)) * UNSEEN_RISE.min(UNSEEN_DEVIATIONS * variation)
}

/// The allowance for slow blocks that were too few to set the tail of their run. What every run has is not chance, but an outage.
fn of_slow_blocks(runs: &[Observation], mean: f64) -> f64 {
    let excesses = || runs.iter().map(|run| run.excess);
    let rise = excesses().fold(0.0, f64::max) - excesses().fold(f64::MAX, f64::min);
    SLOW_RUNS * (rise / mean).min(SLOW_RISE_MAX) / (runs.len() + 1) as f64
}

/// By name, how much the tails of the blocks' times would rise if a run had a few more of its slow blocks, ms.
pub(crate) fn tail_excess_ms(record: &RunRecord, summary: &ArmSummary) -> BTreeMap<String, f64> {
    let excess = |metric: &Metric| {
        let (milestone, tail_ms) = (metric.milestone()?, metric.read(summary).number()?);
        let median_ns = |block: &BlockRecord| match milestone {
            Milestone::Arrived | Milestone::Accepted => block.arrival_quantiles_ns[0],
            Milestone::Verified => block.verified_quantiles_ns[0].or(block.arrival_quantiles_ns[0]),
            Milestone::Final => block.final_quantiles_ns[0],
        };
        let timed = record.blocks.iter().filter(|block| is_timed(record, block));
        let mut medians_ns: Vec<u64> = timed.filter_map(median_ns).collect();
        medians_ns.sort_unstable();
        let expected = medians_ns.len() as f64 * share_beyond(metric);
        let rank = (expected - SLOW_DEVIATIONS * math::sqrt(expected)).ceil().max(1.0) as usize;
        let slow_ms = *medians_ns.iter().nth_back(rank - 1)? as f64 / 1e6;
        (slow_ms > SLOW * tail_ms).then(|| (metric.to_string(), slow_ms - tail_ms))
    };
    REGISTRY.iter().filter(|metric| metric.kind == Kind::Tail).filter_map(excess).collect()
}

#[cfg(test)]
mod tests {
    use super::super::tests::runs;
    use super::*;
    use crate::metrics::{VERIFIED_P50_MS, VERIFIED_P95_MS};

    fn skew(metric: &Metric, runs: &[Observation]) -> [f64; 2] {
        let skew = Skew::of(metric, runs, &mut Intervals::new(0.95));
        [skew.of_seeds, skew.of_blocks].map(|allowance| (allowance * 1e3).round() / 1e3)
    }

    #[test]
    fn the_allowance_falls_with_the_blocks_of_a_run_and_with_the_variation_between_seeds() {
        // (2 * 4.303^2 + 1) / (6 * sqrt(3) * 4.303) = 0.850, and 1.5 / 4 = 0.375.
        assert_eq!(skew(VERIFIED_P95_MS, &runs(&[95.0, 100.0, 105.0], 6.0)), [0.85, 0.375]);
        assert_eq!(skew(VERIFIED_P95_MS, &runs(&[95.0, 100.0, 105.0], 20.0)), [0.85, 0.094]);
        assert_eq!(skew(VERIFIED_P95_MS, &runs(&[99.0, 100.0, 101.0], 20.0)), [0.034, 0.019]);
        assert_eq!(skew(VERIFIED_P95_MS, &runs(&[100.0; 3], 6.0)), [0.0; 2]);
        assert_eq!(skew(VERIFIED_P50_MS, &runs(&[95.0, 100.0, 105.0], 6.0)), [0.0; 2]);
    }

    #[test]
    fn a_slow_block_widens_a_tail_unless_every_run_has_it() {
        let with_excess = |excesses: [f64; 3]| {
            let runs = excesses.map(|excess| {
                let mut run = Observation::sized(100.0, 30.0);
                run.excess = excess;
                run
            });
            skew(VERIFIED_P95_MS, &runs)
        };
        assert_eq!(with_excess([0.0, 80.0, 0.0]), [0.0, 0.4]);
        assert_eq!(with_excess([80.0; 3]), [0.0; 2]);
    }
}
