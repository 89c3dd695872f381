//! The confidence interval of a metric's mean over seeds, by the kind of quantity that the metric is.
//!
//! Every interval contains Student's t interval over the seeds, cut to the range of the metric. That alone is too narrow where a
//! few seeds can miss a rare event, so [`Sampling`] widens it.
//!
//! **Source.** Clopper and Pearson (1934) for counts; the first Cornish-Fisher term of the t statistic (Johnson 1978) for tails;
//! Bonett and Price (2012) for differences of paired counts; Fieller (1954) for ratios of paired means. **Leaves out** a tail whose cause occurs in none of the measured
//! blocks. **Checked against** the coverage of known values (`tests/it/intervals.rs`).

use super::inference::{Difference, Interval, Intervals, binomial_bounds};
use super::metrics::{self, Kind, Metric, MetricScope, Values, rows};
use sim_model::kernel::math;
use sim_model::kernel::stats::{deviation, mean};
use sim_model::model::metrics::{MetricDefinition, Statistic, Unit};

/// The skewness that is assumed for a tail percentile between seeds: that of the exponential distribution.
const TAIL_SKEWNESS: f64 = 2.0;
/// The series behind that correction overshoots with two seeds, where the exact factor is about this.
const TAIL_FACTOR_MAX: f64 = 3.0;
/// From this many events on, their count is about normal, and the variance between seeds suffices.
const RARE_EVENTS: f64 = 30.0;
/// A binomial distribution with this many trials approximates the Poisson distribution.
const POISSON_TRIALS: f64 = 10_000.0;
/// The probability with which the advised number of replications detects an effect.
const POWER: f64 = 0.8;
/// The most replications that are advised.
pub const ADVISED_MAX: u32 = 1_000;

/// How a metric's value in a run is sampled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sampling {
    /// Events among trials. The interval also contains the exact binomial one of the pooled counts.
    Counted,
    /// A share of things that a block affects together, such as votes. The interval also allows for an event that would affect a
    /// whole block and is rare enough to have missed all of them.
    PerBlock,
    /// A total over some of the rows. While these are few, the interval also contains the exact one of their count.
    Rare,
    /// A p90, p95 or p99. The upper end allows for a skewed distribution.
    Tail,
    /// A mean, a median, a rate or a share of time.
    Smooth,
}

fn sampling(metric: &Metric) -> Sampling {
    use Sampling::{Counted, PerBlock, Rare, Smooth, Tail};
    if let Some(definition) = metric.definition() {
        let is_indicator = definition.statistic == Statistic::Mean
            && definition.value.contains("if")
            && rows::amount(definition) == Some(1.0);
        return match if is_indicator { Statistic::Share } else { definition.statistic } {
            Statistic::Share if rows::shares_blocks(definition) => PerBlock,
            Statistic::Sum | Statistic::Rate if counts_events(definition) => Rare,
            Statistic::Share => Counted,
            _ if metric.kind == Kind::Tail => Tail,
            _ => Smooth,
        };
    }
    match metric.trials {
        Some(trials) if trials.are_grouped => PerBlock,
        Some(_) => Counted,
        None if metric.kind == Kind::Tail => Tail,
        None => Smooth,
    }
}

/// The metric that is the sample size of a built-in one. A defined metric has a sample size of its own.
fn sample_size(metric: &Metric) -> &'static Metric {
    metric.trials.map_or(metrics::BLOCKS_MEASURED, |trials| trials.size)
}

/// The sampling of some runs. Unless they count their turns, each transaction is a trial.
fn sampling_in(metric: &Metric, runs: &[Observation]) -> Sampling {
    let (current, size) = (sampling(metric), sample_size(metric));
    let is_of_blocks = metric.definition().map_or(
        [metrics::SLOTS_MEASURED, metrics::BLOCKS_MEASURED].contains(&size),
        rows::is_grouped_by_block,
    );
    match current {
        _ if runs.iter().any(|run| run.has_turns) => current,
        _ if metric.definition().is_some_and(|definition| definition.statistic == Statistic::Mean) => {
            Sampling::Smooth
        }
        Sampling::PerBlock if !is_of_blocks => Sampling::Counted,
        _ => current,
    }
}

/// Whether a total is over those rows of a run's course that meet a condition.
fn counts_events(definition: &MetricDefinition) -> bool {
    let is_of_time = rows::shares_blocks(definition)
        || ["blocks", "slots", "blob_blocks", "batches"].contains(&definition.table.as_str());
    is_of_time && (definition.filter.is_some() || definition.value.replace(' ', "").contains("if("))
}

/// Whether a metric is a share in which one block of a chain has the weight of all others.
pub fn is_of_blocks(metric: &Metric) -> bool {
    matches!(sampling(metric), Sampling::Counted | Sampling::PerBlock) && metric.scope == MetricScope::Chain
}

/// Whether a metric is a p90, p95, p99 or maximum.
pub(crate) fn is_tail(metric: &Metric) -> bool {
    sampling(metric) == Sampling::Tail
}

/// Whether a metric's interval follows from the variance between seeds alone.
pub fn has_t_interval(metric: &Metric) -> bool {
    sampling(metric) == Sampling::Smooth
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

/// A metric in one run.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct Observation {
    /// Its value.
    pub value: f64,
    /// Its sample size. Runs without one get plain t intervals.
    pub size: Option<f64>,
    /// Set for a total over a few rows.
    rare: Option<Rare>,
    /// Whether the run has a count of its leaders' turns.
    has_turns: bool,
}

/// A total as a count of independent events.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Rare {
    /// What one event adds to the total, if the run or the definition shows that.
    each: Option<f64>,
    events: f64,
    trials: f64,
}

impl Rare {
    /// `rows` add to the `value`.
    fn of(definition: &MetricDefinition, value: f64, rows: f64, run: &Values) -> Option<Self> {
        let (slots, turns) = (run.number(metrics::SLOTS_MEASURED)?, run.number(metrics::TURNS_MEASURED)?);
        let is_of_blocks = ["blocks", "slots", "blob_blocks"].contains(&definition.table.as_str());
        // The blocks of a turn are one event.
        let (rows_each, trials) =
            if is_of_blocks { ((slots / turns).max(1.0), turns) } else { (1.0, POISSON_TRIALS) };
        let seconds = match definition.statistic {
            Statistic::Rate => {
                run.number(metrics::BLOCKS_CANONICAL)? * run.number(metrics::BLOCK_INTERVAL_MS)? / 1e3
            }
            _ => 1.0,
        };
        let each =
            if rows > 0.0 { Some(value / rows) } else { rows::amount(definition).map(|each| each / seconds) };
        let events = rows / rows_each;
        Some(Self { each: each.map(|each| each * rows_each), events, trials: trials.max(events) })
    }

    /// The pooled runs, if they have few events. Those with an event give the best estimate of what one adds.
    fn pooled<'a>(runs: impl Iterator<Item = &'a Observation>) -> Option<Self> {
        let runs: Vec<Self> = runs.map(|run| run.rare).collect::<Option<_>>()?;
        let (events, trials) =
            (runs.iter().map(|run| run.events).sum(), runs.iter().map(|run| run.trials).sum());
        let each = match events {
            0.0 => mean(&runs.iter().filter_map(|run| run.each).collect::<Vec<_>>()),
            _ => Some(runs.iter().map(|run| run.each.unwrap_or(0.0) * run.events).sum::<f64>() / events),
        };
        (events < RARE_EVENTS).then_some(Self { each, events, trials })
    }
}

impl Observation {
    /// A value with its sample size.
    pub fn sized(value: f64, size: f64) -> Self {
        Self { value, size: Some(size), rare: None, has_turns: true }
    }

    /// Reads a run; `None` if the metric has no value.
    pub fn of(metric: &Metric, run: &Values) -> Option<Self> {
        let (value, sampling) = (run.number(metric)?, sampling(metric));
        let has_turns = run.number(metrics::TURNS_MEASURED).is_some();
        let Some(definition) = metric.definition() else {
            // A leader's turn, or a rollup's block, affects many trials together.
            let most = match (metric.scope, sampling) {
                (MetricScope::Chain, Sampling::Counted | Sampling::PerBlock) => {
                    run.number(metrics::TURNS_MEASURED)
                }
                (_, Sampling::PerBlock) if has_turns => run.number(metrics::ROLLUP_BLOCKS_BUILT),
                _ => None,
            };
            let size = run.number(metrics::BLOCKS_MEASURED).and_then(|_| run.number(sample_size(metric)));
            return Some(Self {
                value,
                size: size.map(|size| most.map_or(size, |most| size.min(most))),
                rare: None,
                has_turns,
            });
        };
        let size = run.sample_size(metric);
        let rare = size
            .filter(|_| sampling == Sampling::Rare)
            .and_then(|rows| Rare::of(definition, value, rows, run));
        Some(Self { value, size, rare, has_turns })
    }

    /// Reads runs; `None` if the metric has no value in one of them.
    pub fn of_runs(metric: &Metric, runs: &[Values]) -> Option<Vec<Self>> {
        runs.iter().map(|run| Self::of(metric, run)).collect()
    }

    /// The mean of runs that share their random numbers, which therefore count as one sample.
    pub fn averaged(runs: &[Self]) -> Option<Self> {
        let size =
            runs.iter().map(|run| run.size).collect::<Option<Vec<f64>>>().and_then(|sizes| mean(&sizes));
        let count = runs.len() as f64;
        let rare = Rare::pooled(runs.iter()).map(|pooled| Rare {
            events: pooled.events / count,
            trials: pooled.trials / count,
            ..pooled
        });
        Some(Self { value: mean(&values(runs))?, size, rare, has_turns: runs[0].has_turns })
    }
}

fn values(runs: &[Observation]) -> Vec<f64> {
    runs.iter().map(|run| run.value).collect()
}

/// The events and the trials of runs together.
fn pooled(runs: &[Observation]) -> Option<[f64; 2]> {
    runs.iter().try_fold([0.0; 2], |[events, trials], run| {
        Some([events + run.value * run.size?, trials + run.size?])
    })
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
    /// Half the width of the plain t interval.
    t_half: Option<f64>,
}

impl Bounds {
    /// The mean of a metric over runs with independent seeds; `None` without runs.
    pub fn of(metric: &Metric, runs: &[Observation], intervals: &mut Intervals) -> Option<Self> {
        let plain = intervals.of(&values(runs))?;
        let (Some(half), Some([events, trials])) = (plain.half, pooled(runs)) else {
            return Some(plain.into());
        };
        let (mean, confidence) = (plain.mean, intervals.confidence());
        let [low, high] = match sampling_in(metric, runs) {
            Sampling::Counted => binomial_bounds(events, trials, confidence),
            Sampling::PerBlock => {
                let [_, unseen] = binomial_bounds(0.0, trials, confidence);
                [mean * (1.0 - unseen), mean + unseen * (1.0 - mean)]
            }
            Sampling::Tail => {
                let t = intervals.quantile(plain.n - 1);
                let shift = TAIL_SKEWNESS * (2.0 * t * t + 1.0) / (6.0 * math::sqrt(plain.n as f64));
                [mean, mean + half * (1.0 + shift / t).min(TAIL_FACTOR_MAX)]
            }
            Sampling::Rare => match Rare::pooled(runs.iter()) {
                Some(Rare { each: Some(each), events, trials }) => {
                    let [low, high] = binomial_bounds(events, trials, confidence)
                        .map(|share| share * trials * each / plain.n as f64);
                    [low.min(high), low.max(high)]
                }
                _ => [mean; 2],
            },
            Sampling::Smooth => [mean; 2],
        };
        let ends = Some([low.min(mean - half), high.max(mean + half)]);
        Some(Self { ends, ..plain.into() }.within(range(metric)))
    }

    /// The interval of a difference between two values of a metric, cut to what is possible.
    pub fn of_difference(metric: &Metric, difference: &Interval) -> Self {
        let [low, high] = range(metric);
        Self::from(*difference).within([low - high, high - low])
    }

    /// The interval of a difference as a share of a positive `base` that is known exactly. A metric that is never negative falls by 100 % at most.
    pub fn of_relative_difference(metric: &Metric, difference: &Interval, base: f64) -> Self {
        let [low, high] = range(metric);
        let Self { n, mean, ends, t_half } = Self::from(*difference).within([low - base, high - base]);
        let relative = |value: f64| value / base;
        Self {
            n,
            mean: relative(mean),
            ends: ends.map(|ends| ends.map(relative)),
            t_half: t_half.map(relative),
        }
    }

    /// The plain t interval over the same seeds, which is too narrow for rare events and tails.
    pub fn student(&self) -> Interval {
        Interval { n: self.n, mean: self.mean, half: self.t_half }
    }

    /// The same with its ends cut to a range.
    pub fn within(self, [least, most]: [f64; 2]) -> Self {
        let cut = |[low, high]: [f64; 2]| [low.max(least).min(self.mean), high.min(most).max(self.mean)];
        Self { ends: self.ends.map(cut), ..self }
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

    /// The ends, unless they are equally far from the mean.
    pub fn asymmetric_ends(&self) -> Option<[f64; 2]> {
        self.ends.filter(|[low, high]| (low + high - 2.0 * self.mean).abs() > 1e-6 * (high - low))
    }

    /// `420 ms ± 12.0 ms` if it is symmetric, and `0 % (0 % to 12 %)` otherwise.
    pub fn text(&self, format: impl Fn(f64) -> String) -> String {
        match (self.asymmetric_ends(), self.reach().filter(|reach| *reach > 0.0)) {
            (_, None) => format(self.mean),
            (Some([low, high]), _) => format!("{} ({} to {})", format(self.mean), format(low), format(high)),
            (None, Some(reach)) => format!("{} ± {}", format(self.mean), format(reach)),
        }
    }
}

impl From<Interval> for Bounds {
    fn from(interval: Interval) -> Self {
        Self {
            n: interval.n,
            mean: interval.mean,
            ends: interval.low().zip(interval.high()).map(Into::into),
            t_half: interval.half,
        }
    }
}

/// The smallest symmetric interval that contains the bounds.
impl From<Bounds> for Interval {
    fn from(bounds: Bounds) -> Self {
        Self { n: bounds.n, mean: bounds.mean, half: bounds.reach() }
    }
}

/// Runs of two scenarios, with the same seed at each position.
#[derive(Clone, Copy, Debug)]
pub struct Pairs<'a> {
    /// The metric.
    pub metric: &'a Metric,
    /// Its observations in the base.
    pub before: &'a [Observation],
    /// Those in the arm.
    pub after: &'a [Observation],
}

impl Pairs<'_> {
    /// The mean of the differences, with its interval.
    pub fn difference(self, intervals: &mut Intervals) -> Option<Difference> {
        let mut difference = intervals.paired(&values(self.before), &values(self.after))?;
        difference.interval.half =
            difference.interval.half.map(|half| half.max(normal(intervals) * self.count_error(1.0)));
        Some(difference)
    }

    /// Fieller's confidence interval of the difference as a share of the mean before it; `None` unless that mean is positive and
    /// there are two seeds. An end is infinite if the seeds do not bound it.
    pub fn relative_ends(self, intervals: &mut Intervals) -> Option<[f64; 2]> {
        let (before, after) = (intervals.of(&values(self.before))?, intervals.of(&values(self.after))?);
        let difference = intervals.paired(&values(self.before), &values(self.after))?.interval;
        let [low, high] = fieller(before, after.half?, difference)?;
        // Few events can widen the difference beyond the variance between seeds.
        let counted = normal(intervals) * self.count_error(1.0);
        let [least, most] =
            [difference.mean - counted, difference.mean + counted].map(|end| end / before.mean);
        Some([low.min(least).max(least_relative(self.metric, difference.mean / before.mean)), high.max(most)])
    }

    /// Whether the values differ with some seed.
    pub fn differ(self) -> bool {
        values(self.before) != values(self.after)
    }

    /// Whether the runs differ in so few events that no number of seeds behind them would make that significant.
    pub fn differ_in_few_events(self, intervals: &mut Intervals) -> bool {
        let least = normal(intervals) * self.count_error(1.0);
        self.difference(intervals).is_some_and(|difference| difference.interval.mean.abs() < least)
    }

    /// The number of seeds that would show a difference of this size; `None` if it is above [`ADVISED_MAX`].
    pub fn replications_needed(self, size: f64, intervals: &mut Intervals) -> Option<u32> {
        let differences: Vec<f64> =
            self.before.iter().zip(self.after).map(|(a, b)| b.value - a.value).collect();
        let (spread, seeds) = (deviation(&differences).unwrap_or(0.0), differences.len() as u32);
        let margin = math::normal_quantile(POWER);
        (seeds + 1..=ADVISED_MAX).find(|&n| {
            let of_seeds = (intervals.quantile(n as usize - 1) + margin) * spread / math::sqrt(f64::from(n));
            let of_counts = (normal(intervals) + margin) * self.count_error(f64::from(n) / f64::from(seeds));
            of_seeds.max(of_counts) <= size
        })
    }

    /// The standard error of a difference of counts if there were `times` as many seeds. One event more in each of three seeds has
    /// no variance between them, and is still no evidence. No event in either is no evidence of equality. Zero for other metrics,
    /// and for runs that have the same events.
    fn count_error(self, times: f64) -> f64 {
        if let Some(Rare { each: Some(each), events, .. }) =
            Rare::pooled(self.before.iter().chain(self.after))
        {
            let differing: f64 =
                self.before.iter().zip(self.after).map(|(a, b)| ((b.value - a.value) / each).abs()).sum();
            let error = math::sqrt(differing * times + 2.0) * each.abs() / (self.before.len() as f64 * times);
            return if events == 0.0 || differing > 0.0 { error } else { 0.0 };
        }
        let differing = |(a, b): (&Observation, &Observation)| {
            let size = a.size?.min(b.size?);
            Some(Observation::sized((b.value - a.value).abs(), size))
        };
        let runs: Option<Vec<Observation>> = self.before.iter().zip(self.after).map(differing).collect();
        let is_always = |share: f64| self.before.iter().chain(self.after).all(|run| run.value == share);
        let has_no_event = is_always(0.0) || is_always(1.0);
        let sampling = sampling_in(self.metric, self.before);
        match (sampling, runs.as_deref().and_then(pooled).filter(|[_, trials]| *trials > 0.0)) {
            (Sampling::Counted | Sampling::PerBlock, Some([events, trials]))
                if has_no_event || events > 0.0 && sampling == Sampling::Counted =>
            {
                math::sqrt(events * times + 2.0) / (trials * times)
            }
            // One of them may have events that hit a whole block, and are rare enough to have missed all measured ones.
            (Sampling::PerBlock, Some([events, trials])) if events > 0.0 && self.before[0].has_turns => {
                math::sqrt(2.0) / (trials * times)
            }
            _ => 0.0,
        }
    }
}

/// The lower limit of a relative change, at most the `observed` one: a metric that is never negative falls by 100 %.
pub fn least_relative(metric: &Metric, observed: f64) -> f64 {
    if range(metric)[0] == 0.0 { observed.min(-1.0) } else { f64::NEG_INFINITY }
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

/// The mean of `after` minus that of `before` for runs with unrelated seeds, with its interval.
pub fn unpaired_difference(
    metric: &Metric,
    [before, after]: [&[Observation]; 2],
    intervals: &mut Intervals,
) -> Option<Difference> {
    let mut difference = intervals.independent(&values(before), &values(after))?;
    if let (Sampling::Counted, Some(a), Some(b)) =
        (sampling_in(metric, before), pooled(before), pooled(after))
    {
        // Agresti and Caffo (2000) add one event and one failure to each sample.
        let variance = |[events, trials]: [f64; 2]| {
            let share = (events + 1.0) / (trials + 2.0);
            share * (1.0 - share) / (trials + 2.0)
        };
        let least = normal(intervals) * math::sqrt(variance(a) + variance(b));
        difference.interval.half = difference.interval.half.map(|half| half.max(least));
    }
    Some(difference)
}

fn normal(intervals: &Intervals) -> f64 {
    math::normal_quantile(0.5 + intervals.confidence() / 2.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn runs(values: &[f64], size: f64) -> Vec<Observation> {
        values.iter().map(|&value| Observation::sized(value, size)).collect()
    }

    fn text(name: &str, runs: &[Observation]) -> String {
        let metric = metrics::find(name).unwrap();
        Bounds::of(metric, runs, &mut Intervals::new(0.95)).unwrap().text(|value| format!("{value:.3}"))
    }

    #[test]
    fn every_share_of_events_has_a_sample_size() {
        const SHARES_OF_AMOUNTS: [&str; 3] = ["swap_cost_share", "spam_share", "sequencer_contention_share"];
        for metric in metrics::REGISTRY {
            let sampling = sampling(metric);
            let is_of_amounts =
                SHARES_OF_AMOUNTS.contains(&metric.name()) || metric.name().ends_with("_congestion_share");
            let is_of_events = metric.name().ends_with("_share") && !is_of_amounts;
            assert_eq!(
                is_of_events,
                matches!(sampling, Sampling::Counted | Sampling::PerBlock),
                "{}",
                metric.name()
            );
        }
    }

    #[test]
    fn no_event_gives_an_upper_bound() {
        // 1 - 0.025^(1/30) = 0.116.
        assert_eq!(text("empty_share", &runs(&[0.0; 3], 10.0)), "0.000 (0.000 to 0.116)");
        assert_eq!(text("missed_votes_share", &runs(&[0.0; 3], 10.0)), "0.000 (0.000 to 0.116)");
        assert_eq!(text("head_votes_share", &runs(&[1.0; 3], 10.0)), "1.000 (0.884 to 1.000)");
    }

    #[test]
    fn seeds_that_disagree_widen_the_interval_of_many_trials() {
        // t(0.975, 2) * 0.1 / sqrt(3) = 0.248.
        assert_eq!(text("empty_share", &runs(&[0.4, 0.5, 0.6], 1e6)), "0.500 ± 0.248");
    }

    #[test]
    fn an_interval_ends_at_the_range_of_its_metric() {
        assert_eq!(text("verified_p50_ms", &runs(&[1.0, 2.0, 3.0], 10.0)), "2.000 (0.000 to 4.484)");
        assert_eq!(text("gas_utilisation", &runs(&[0.8, 0.9, 1.0], 10.0)), "0.900 (0.652 to 1.000)");
        assert_eq!(text("rollup_backlog_growth", &runs(&[1.0, 2.0, 3.0], 10.0)), "2.000 ± 2.484");
    }

    /// The exact sign test needs six differing pairs for 5 %.
    #[test]
    fn a_difference_of_counts_needs_six_events() {
        let metric = metrics::find("stale_share").unwrap();
        let is_significant = |events: f64| {
            let (before, after) = (runs(&[events / 60.0; 3], 20.0), runs(&[0.0; 3], 20.0));
            let pairs = Pairs { metric, before: &before, after: &after };
            pairs.difference(&mut Intervals::new(0.95)).unwrap().interval.high() < Some(0.0)
        };
        assert_eq!([3.0, 5.0, 6.0].map(is_significant), [false, false, true]);
        let none = runs(&[0.0; 3], 10.0);
        let unknown = Pairs { metric, before: &none, after: &none }.difference(&mut Intervals::new(0.95));
        // 1.96 * sqrt(2) / 30.
        assert!((unknown.unwrap().interval.half.unwrap() - 0.0924).abs() < 1e-4);
    }
}
