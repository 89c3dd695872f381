//! The confidence interval of a change from one scenario to another.
//!
//! It begins as the t interval of the paired differences, gets the allowances that the two values have, and never reaches beyond
//! what their own intervals allow.
//!
//! **Source.** Bonett and Price (2012) for differences of paired counts; Fieller (1954) for ratios of paired means; Zou and Donner
//! (2008) for runs that are not paired.

use super::observation::{Rare, filled_slots, pooled, values};
use super::skew::Skew;
use super::{Bounds, Observation, Sampling};
use crate::inference::{Interval, Intervals};
use crate::metrics::Metric;
use sim_model::kernel::math;
use sim_model::kernel::stats::{deviation, mean};

/// The probability with which the advised number of replications detects an effect.
const POWER: f64 = 0.8;
/// The most replications that are advised.
pub const ADVISED_MAX: u32 = 1_000;
/// A change may be this many times as large in rare slow blocks as in the others. It is fitted to that of bandwidth.
const AMPLIFICATION: f64 = 5.0;

/// A difference with its interval.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Difference {
    /// The mean difference.
    pub interval: Bounds,
    /// The difference over the standard deviation (of the differences, if paired); `None` where that is zero or unknown.
    pub effect: Option<f64>,
}

/// Runs of two scenarios, with the same seed at each position.
#[derive(Clone, Copy, Debug)]
pub struct Pairs<'a> {
    /// The metric.
    pub metric: &'a Metric,
    /// Its observations in the baseline.
    pub before: &'a [Observation],
    /// Those in the arm.
    pub after: &'a [Observation],
}

impl Pairs<'_> {
    /// The mean of the differences, with its interval.
    pub fn difference(self, intervals: &mut Intervals) -> Option<Difference> {
        let differences = self.differences();
        let (plain, [before, after]) = (intervals.of(&differences)?, self.bounds(intervals)?);
        let possible =
            before.ends.zip(after.ends).map_or([f64::NEG_INFINITY, f64::INFINITY], |(before, after)| {
                [after[0] - before[1], after[1] - before[0]]
            });
        let interval =
            self.widened(plain.into(), 1.0, before.mean.max(after.mean), intervals).within(possible);
        let effect = deviation(&differences).filter(|spread| *spread > 0.0).map(|spread| plain.mean / spread);
        Some(Difference { interval, effect })
    }

    /// The interval of the difference as a share of the mean before it; `None` unless that mean is positive and there are two
    /// seeds. An end is infinite if the seeds do not bound it, which cannot happen to a time.
    pub fn relative_ends(self, intervals: &mut Intervals) -> Option<[f64; 2]> {
        let (base, arm) = (intervals.of(&values(self.before))?, intervals.of(&values(self.after))?);
        let difference = intervals.of(&self.differences())?;
        let ends = Some(fieller(base, arm.half?, difference)?);
        let plain = Bounds { n: difference.n, mean: difference.mean / base.mean, ends };
        let [before, after] = self.bounds(intervals)?.map(|bounds| bounds.ends);
        let possible = match (before?, after?) {
            ([low, high], [least, most]) if low >= 0.0 && least >= 0.0 => {
                [least / high - 1.0, if low > 0.0 { most / low - 1.0 } else { f64::INFINITY }]
            }
            _ => [f64::NEG_INFINITY, f64::INFINITY],
        };
        self.widened(plain, base.mean, arm.mean / base.mean, intervals).within(possible).ends
    }

    /// Whether the values differ with some seed.
    pub fn differ(self) -> bool {
        values(self.before) != values(self.after)
    }

    /// Whether the runs differ in so few events that no number of seeds behind them would make that significant. Rates of runs that
    /// fill the same slots differ by the contents of their blocks, and not in events.
    pub fn differ_in_few_events(self, intervals: &mut Intervals) -> bool {
        let is_rate = matches!(self.metric.sampling, Sampling::FilledSlots | Sampling::PerFilledSlot);
        if is_rate && self.before.iter().zip(self.after).all(|(before, after)| before.slots == after.slots) {
            return false;
        }
        let least = normal(intervals) * self.count_error(1.0);
        self.difference(intervals).is_some_and(|difference| {
            !difference.interval.excludes_zero() && difference.interval.mean.abs() < least
        })
    }

    /// The number of seeds that would show a difference of this size; `None` if it is above [`ADVISED_MAX`].
    pub fn replications_needed(self, size: f64, intervals: &mut Intervals) -> Option<u32> {
        let differences = self.differences();
        let (spread, seeds) = (deviation(&differences).unwrap_or(0.0), differences.len() as u32);
        let margin = math::normal_quantile(POWER);
        (seeds + 1..=ADVISED_MAX).find(|&n| {
            let of_seeds = (intervals.quantile(n as usize - 1) + margin) * spread / math::sqrt(f64::from(n));
            let of_counts = (normal(intervals) + margin) * self.count_error(f64::from(n) / f64::from(seeds));
            of_seeds.max(of_counts) <= size
        })
    }

    /// How many times as many independent runs would give the difference the same variance. It is `None` if that is unknown or
    /// zero, and for a metric whose interval rests on a count.
    pub fn gain_of_pairing(self) -> Option<f64> {
        let (before, after) = (deviation(&values(self.before))?, deviation(&values(self.after))?);
        let paired = deviation(&self.differences()).filter(|paired| *paired > 0.0)?;
        (self.count_error(1.0) == 0.0).then(|| (before * before + after * after) / (paired * paired))
    }

    fn differences(self) -> Vec<f64> {
        self.before.iter().zip(self.after).map(|(before, after)| after.value - before.value).collect()
    }

    fn bounds(self, intervals: &mut Intervals) -> Option<[Bounds; 2]> {
        Some([
            Bounds::of(self.metric, self.before, intervals)?,
            Bounds::of(self.metric, self.after, intervals)?,
        ])
    }

    /// Adds the allowances to the interval of a change that is in multiples of `unit`. Rare slow blocks add a share of `level`.
    ///
    /// Rare large values may amplify a change, or dilute it because they are the same on both sides. They do not reverse it.
    fn widened(self, plain: Bounds, unit: f64, level: f64, intervals: &mut Intervals) -> Bounds {
        let Skew { of_seeds, of_blocks } =
            Skew::of(self.metric, self.before, intervals).max(Skew::of(self.metric, self.after, intervals));
        let widen = |end: f64, outwards: f64| match end * outwards {
            _ if end.is_infinite() => end,
            beyond_zero if beyond_zero >= 0.0 => {
                let amplified = of_blocks * level.abs().min(AMPLIFICATION * beyond_zero);
                end + of_seeds * (end - plain.mean) + outwards * amplified
            }
            _ => end / (1.0 + of_blocks + of_seeds * (plain.mean - end) / plain.mean),
        };
        let ends = plain.ends.map(|[low, high]| [widen(low, -1.0), widen(high, 1.0)]);
        let counted = normal(intervals) * self.count_error(1.0) / unit;
        Bounds { ends, ..plain }.including([plain.mean - counted, plain.mean + counted])
    }

    /// The standard error that counts give a difference, if there were `times` as many seeds. One event more in each of three seeds
    /// has no variance between them, and is still no evidence. No event in either is no evidence of equality. It is zero for
    /// metrics that depend on no count, and for shares and totals of the same events.
    ///
    /// With `d` differing events among `n` trials it is `sqrt(d + 2) / n`, where the 2 is one imaginary difference in each direction.
    /// A 95 % interval therefore reaches at least `1.96 * sqrt(2) / n`, or `2.8 / n`, and excludes zero from `d = 6` on.
    fn count_error(self, times: f64) -> f64 {
        let error = |differing: f64, trials: f64| math::sqrt(differing * times + 2.0) / (trials * times);
        let (pairs, all) = (self.before.iter().zip(self.after), self.before.iter().chain(self.after));
        if let Some(Rare { each: Some(each), events, .. }) = Rare::pooled(all.clone()) {
            let differing: f64 = pairs.map(|(a, b)| ((b.value - a.value) / each).abs()).sum();
            let is_open = events == 0.0 || differing > 0.0;
            return if is_open { error(differing, self.before.len() as f64) * each.abs() } else { 0.0 };
        }
        let sampling = self.metric.sampling;
        let differing = |(a, b): (&Observation, &Observation)| {
            let [(first, size), (second, other_size)] = match sampling.is_share() {
                true => [(a.value, a.size?), (b.value, b.size?)],
                false => [a.slots?, b.slots?].map(|[filled, slots]| (filled / slots, slots)),
            };
            Some(Observation::sized((second - first).abs(), size.min(other_size)))
        };
        let runs: Option<Vec<Observation>> = pairs.map(differing).collect();
        let Some([events, trials]) = runs.as_deref().and_then(pooled).filter(|[_, trials]| *trials > 0.0)
        else {
            return 0.0;
        };
        let is_always = |share: f64| all.clone().all(|run| run.value == share);
        // What the metric gains per share of filled slots.
        let slope = |runs: &[Observation]| {
            let [filled, slots] = filled_slots(runs)?;
            Some(mean(&values(runs))?.abs() * slots / filled)
        };
        match sampling {
            Sampling::Counted | Sampling::PerBlock if events == 0.0 && !is_always(0.0) && !is_always(1.0) => {
                0.0
            }
            Sampling::Counted => error(events, trials),
            // One side may have events that hit a whole block, and are rare enough to have missed all measured ones.
            Sampling::PerBlock => error(0.0, trials),
            _ => {
                error(events, trials)
                    * [self.before, self.after].into_iter().filter_map(slope).fold(0.0, f64::max)
            }
        }
    }
}

/// Fieller's interval of `difference / base`, from the t intervals of paired values. It holds the shares `q` for which
/// `difference - q * base` does not differ significantly from zero. If these are two rays, it is the one with the estimate.
fn fieller(base: Interval, half_after: f64, difference: Interval) -> Option<[f64; 2]> {
    let (base_half, half) = base.half.zip(difference.half).filter(|_| base.mean > 0.0)?;
    let covariance = (half_after * half_after - base_half * base_half - half * half) / 2.0;
    let a = base.mean * base.mean - base_half * base_half;
    let b = base.mean * difference.mean - covariance;
    let c = difference.mean * difference.mean - half * half;
    let (estimate, discriminant) = (difference.mean / base.mean, b * b - a * c);
    let [first, second] = [-1.0, 1.0].map(|sign| (b + sign * math::sqrt(discriminant.max(0.0))) / a);
    Some(match a {
        _ if a > 0.0 => [first.min(estimate), second.max(estimate)],
        _ if a == 0.0 || discriminant <= 0.0 => [f64::NEG_INFINITY, f64::INFINITY],
        _ if estimate >= (first + second) / 2.0 => [first.min(estimate), f64::INFINITY],
        _ => [f64::NEG_INFINITY, second.max(estimate)],
    })
}

/// The mean of `after` minus that of `before` for runs with unrelated seeds. Each end combines the two ends of their intervals that
/// move the difference that way. The effect size is Cohen's d.
pub fn unpaired_difference(
    metric: &Metric,
    [before, after]: [&[Observation]; 2],
    intervals: &mut Intervals,
) -> Option<Difference> {
    let (base, arm) = (Bounds::of(metric, before, intervals)?, Bounds::of(metric, after, intervals)?);
    let difference = arm.mean - base.mean;
    let combined = |of_base: f64, of_arm: f64| {
        let (first, second) = (of_base - base.mean, of_arm - arm.mean);
        math::sqrt(first * first + second * second)
    };
    let ends = base.ends.zip(arm.ends).map(|(of_base, of_arm)| {
        [difference - combined(of_base[1], of_arm[0]), difference + combined(of_base[0], of_arm[1])]
    });
    let squares = |runs: &[Observation]| {
        deviation(&values(runs)).map(|spread| spread * spread * (runs.len() - 1) as f64)
    };
    let spread = squares(before)
        .zip(squares(after))
        .map(|(first, second)| math::sqrt((first + second) / (base.n + arm.n - 2) as f64));
    Some(Difference {
        interval: Bounds { n: base.n.min(arm.n), mean: difference, ends },
        effect: spread.filter(|spread| *spread > 0.0).map(|spread| difference / spread),
    })
}

fn normal(intervals: &Intervals) -> f64 {
    math::normal_quantile(0.5 + intervals.confidence() / 2.0)
}

#[cfg(test)]
mod tests {
    use super::super::tests::{assert_ends, runs, with_blocks};
    use super::*;
    use crate::metrics::{GAS_PER_SECOND, ROLLUP_TX_PER_SECOND, STALE_SHARE, VERIFIED_P95_MS};

    fn difference(metric: &Metric, before: &[Observation], after: &[Observation]) -> Difference {
        Pairs { metric, before, after }.difference(&mut Intervals::new(0.95)).unwrap()
    }

    /// The exact sign test needs six differing pairs for 5 %.
    #[test]
    fn a_difference_of_counts_needs_six_events() {
        let is_significant = |events: f64| {
            let (before, after) = (runs(&[events / 60.0; 3], 20.0), runs(&[0.0; 3], 20.0));
            difference(STALE_SHARE, &before, &after).interval.excludes_zero()
        };
        assert_eq!([3.0, 5.0, 6.0].map(is_significant), [false, false, true]);
        let none = runs(&[0.0; 3], 10.0);
        // 1.96 * sqrt(2) / 30.
        assert_ends(difference(STALE_SHARE, &none, &none).interval, [-0.0924, 0.0924]);
    }

    #[test]
    fn a_change_in_a_rate_allows_for_missed_slots_that_no_seed_had() {
        let [before, after] = [500.0, 600.0].map(|value| with_blocks(GAS_PER_SECOND, value, 8.0));
        // 1.96 * sqrt(2) / 24 * 600 = 69.3.
        assert_ends(difference(GAS_PER_SECOND, &before, &after).interval, [30.7, 169.3]);
    }

    #[test]
    fn rare_slow_blocks_may_amplify_or_dilute_a_change_in_a_tail_but_do_not_reverse_it() {
        let (before, after) = (runs(&[95.0, 100.0, 105.0], 6.0), runs(&[85.0, 90.0, 95.0], 6.0));
        // The allowance is 1.5 / 4 of the mean, and applies to five times the change.
        assert_ends(
            difference(VERIFIED_P95_MS, &before, &after).interval,
            [-10.0 - 0.375 * 50.0, -10.0 / 1.375],
        );
        assert_ends(difference(VERIFIED_P95_MS, &before, &before).interval, [0.0; 2]);
    }

    #[test]
    fn a_time_never_falls_by_all_of_it() {
        let (before, after) = (runs(&[100.0, 200.0, 900.0], 6.0), runs(&[300.0, 100.0, 100.0], 6.0));
        let pairs = Pairs { metric: VERIFIED_P95_MS, before: &before, after: &after };
        let [low, high] = pairs.relative_ends(&mut Intervals::new(0.95)).unwrap();
        assert!(low > -1.0 && high.is_finite(), "{low} to {high}");
    }

    #[test]
    fn pairing_removes_what_both_share() {
        let (before, after) =
            (runs(&[110.0, 120.0, 130.0, 140.0], 10.0), runs(&[111.0, 121.5, 130.5, 141.0], 10.0));
        let paired = difference(ROLLUP_TX_PER_SECOND, &before, &after);
        let alone =
            unpaired_difference(ROLLUP_TX_PER_SECOND, [&before, &after], &mut Intervals::new(0.95)).unwrap();
        // t(0.975, 3) / 2 = 1.591. The variances are 1/6 for the differences, and 166.67 and 163.5 for the two sides.
        assert_ends(paired.interval, [0.3504, 1.6496]);
        assert_ends(alone.interval, [-27.91, 29.91]);
        assert!(paired.effect.unwrap() > 2.0 && alone.effect.unwrap() < 0.1);
    }
}
