//! A quantity in successive parts of the measured time, and the two tests on it: for a drift, and for growth without bound.

use crate::inference::t_cdf;
use sim_model::kernel::math;
use sim_model::kernel::stats::{deviation, mean, quantile};
use sim_model::records::record::RunRecord;

/// The most parts of a period.
pub(crate) const PARTS: usize = 12;
/// The fewest parts that can show a drift.
const PARTS_MIN: usize = 6;
/// The minimum change over the measured time that counts as a drift.
const FACTOR: f64 = 1.25;
/// The probability with which independent values give a drift, and with which a queue at its very capacity seems to grow.
const SIGNIFICANCE: f64 = 0.005;
/// The same for a queue that has grown by two intervals, and for one whose server was never idle.
const SIGNIFICANCE_IF_LARGE: f64 = 0.05;
const SIGNIFICANCE_IF_SATURATED: f64 = 0.3;
/// The same for a time that may include a queue which is known to grow.
const SIGNIFICANCE_IF_OVERLOADED: f64 = 0.2;
/// The minimum growth of a wait that counts, in seconds per second. It is that of a load of 1 % above the capacity.
const GROWTH_MIN: f64 = 0.01;
/// A wait levels off if its growth in the second half of the time is below this share of its mean growth.
const SUSTAINED: f64 = 0.6;
/// A time includes a queue only if it has at least this share of the queue's growth. A mean over nodes has only part of it.
const SHARE_OF_GROWTH: f64 = 0.05;

/// The measured time in equal parts. Its positions are slots or nanoseconds.
#[derive(Clone, Copy)]
pub(crate) struct Period {
    from: u64,
    /// The positions that always belong to the same part, and the number of such groups.
    group: u64,
    groups: u64,
    parts: usize,
    /// The length of the run up to its last measured moment, as a multiple of the measured time.
    whole_run: f64,
    /// What was measured before this time is left out, ns.
    since_ns: u64,
}

/// The time of the last intervention that changes a run while it is measured, ns.
pub(super) fn last_change_ns(record: &RunRecord) -> Option<u64> {
    let all = &record.model.interventions;
    let changes = all.iter().enumerate().filter(|(index, made)| {
        made.at_ns > record.measurement(0).from_ns
            && made.at_ns < record.end_ns
            && !made.change.is_void_after(all[..*index].iter().map(|earlier| &earlier.change))
    });
    changes.map(|(_, made)| made.at_ns).max()
}

impl Period {
    /// A span of time.
    pub fn of_time(record: &RunRecord, [from_ns, to_ns]: [u64; 2], parts: usize) -> Self {
        let span_ns = to_ns.saturating_sub(from_ns).max(1);
        Self {
            from: from_ns,
            group: 1,
            groups: span_ns,
            parts,
            whole_run: to_ns as f64 / span_ns as f64,
            since_ns: last_change_ns(record).unwrap_or(0),
        }
    }

    /// The measured slots of a chain. A leader's turn is never divided.
    pub fn of_slots(record: &RunRecord, chain: usize) -> Self {
        let (measured, turn) = (record.measurement(chain), record.model.chains[chain].slots_per_turn());
        let turns = measured.slots().div_ceil(turn);
        Self {
            from: measured.first_slot.into(),
            group: turn.into(),
            groups: turns.into(),
            parts: PARTS.min(turns as usize),
            whole_run: f64::from(measured.last_slot) / f64::from(measured.slots().max(1)),
            since_ns: last_change_ns(record).unwrap_or(0),
        }
    }

    pub fn parts(self) -> usize {
        self.parts
    }

    /// The part that a position belongs to, if it is in the period.
    pub fn part(self, position: u64) -> Option<usize> {
        let group =
            Some(position.checked_sub(self.from)? / self.group).filter(|group| *group < self.groups)?;
        let part = u128::from(group) * self.parts as u128 / u128::from(self.groups);
        (self.parts > 0).then_some(part as usize)
    }

    /// The series with a time (ns) and a value in each part that has them.
    pub fn series(self, by_part: impl IntoIterator<Item = Option<(f64, f64)>>) -> Series {
        let point = |(part, known): (usize, Option<(f64, f64)>)| {
            let share_of_run = self.whole_run - 1.0 + (part as f64 + 0.5) / self.parts as f64;
            let known = known.filter(|(at_ns, _)| *at_ns >= self.since_ns as f64);
            known.map(|(at_ns, value)| Point { at_ns, log_time: math::ln(share_of_run), value })
        };
        Series(by_part.into_iter().enumerate().filter_map(point).collect())
    }
}

/// The first and the last time of some values, ns.
#[derive(Clone, Copy, Default)]
pub(crate) struct Span(Option<[u64; 2]>);

impl Span {
    pub fn include(&mut self, at_ns: u64) {
        let [first_ns, last_ns] = self.0.unwrap_or([at_ns; 2]);
        self.0 = Some([first_ns.min(at_ns), last_ns.max(at_ns)]);
    }

    /// The time at a share of the way through it, ns.
    pub fn at_ns(self, share: f64) -> Option<f64> {
        self.0.map(|[first_ns, last_ns]| first_ns as f64 + share * (last_ns - first_ns) as f64)
    }
}

/// Values by the part of a period in which they were measured.
pub(super) struct Samples {
    period: Period,
    parts: Vec<(Span, Vec<f64>)>,
}

impl Samples {
    pub fn new(period: Period) -> Self {
        Self { period, parts: vec![(Span::default(), Vec::new()); period.parts] }
    }

    /// Adds a value with its position and its time, unless it is unknown or outside of the period.
    pub fn add(&mut self, position: u64, at_ns: u64, value: Option<u64>) {
        if let Some((part, value)) = self.period.part(position).zip(value) {
            self.parts[part].0.include(at_ns);
            self.parts[part].1.push(value as f64);
        }
    }

    /// A quantile of each part. It has the time at which a steadily growing value would reach it.
    pub fn series(&self, share: f64) -> Series {
        self.period
            .series(self.parts.iter().map(|(span, values)| span.at_ns(share).zip(quantile(values, share))))
    }
}

#[derive(Clone, Copy)]
struct Point {
    at_ns: f64,
    /// The logarithm of the time since the run began, in units of the measured time.
    log_time: f64,
    value: f64,
}

/// What the size of a queue is compared with, in the unit of its series.
#[derive(Clone, Copy)]
pub(super) struct Scale {
    /// What arrives at once, or the time between two arrivals. Nothing queues below it.
    pub interval: f64,
    /// By how much it can rise in a steady state.
    pub variation: f64,
    /// The wait that one unit causes, ns.
    pub unit_ns: f64,
    /// Whether its server was never idle.
    pub is_saturated: bool,
}

impl Scale {
    /// That of the time that blocks take, which come at this interval.
    pub fn of_blocks(interval_ns: u64) -> Self {
        let interval = interval_ns as f64;
        Self { interval, variation: 0.1 * interval, unit_ns: 1.0, is_saturated: false }
    }

    /// That of a time which varies by this much in a steady state too, such as the wait for a batch.
    pub fn of_sawtooth(height_ns: u64) -> Self {
        Self { variation: height_ns as f64, ..Self::of_blocks(height_ns / 2) }
    }
}

/// The values of a quantity in the order of time.
pub(crate) struct Series(Vec<Point>);

/// The change per nanosecond between two points.
fn slope(from: &Point, to: &Point) -> f64 {
    (to.value - from.value) / (to.at_ns - from.at_ns).max(1.0)
}

impl Series {
    /// The first and the last value.
    pub(super) fn ends(&self) -> Option<[f64; 2]> {
        Some([self.0.first()?.value, self.0.last()?.value])
    }

    /// The first and the last value if it drifts: a line through the logarithms of the values, over the logarithm of the time,
    /// has a significant slope and changes by [`FACTOR`]. A growing queue and a transient are both nearly straight on these axes.
    pub(super) fn drift(&self) -> Option<[f64; 2]> {
        let points: Vec<&Point> = self.0.iter().filter(|point| point.value > 0.0).collect();
        let (times, logs): (Vec<f64>, Vec<f64>) =
            points.iter().map(|point| (point.log_time, math::ln(point.value))).unzip();
        let (mean_time, mean_log) = mean(&times).zip(mean(&logs)).filter(|_| times.len() >= PARTS_MIN)?;
        let centred = || times.iter().zip(&logs).map(|(time, log)| (time - mean_time, log - mean_log));
        let spread: f64 = centred().map(|(x, _)| x * x).sum();
        let slope = centred().map(|(x, y)| x * y).sum::<f64>() / spread;
        let freedom = (times.len() - 2) as f64;
        let variance =
            centred().map(|(x, y)| (y - slope * x) * (y - slope * x)).sum::<f64>() / freedom / spread;
        // After a long warm-up, a queue that keeps growing changes by a small factor, so the line is continued.
        let is_large = slope.abs() * (times[times.len() - 1] - times[0]).max(1.0) >= math::ln(FACTOR);
        (is_large && 2.0 * t_cdf(-slope.abs() / math::sqrt(variance), freedom) < SIGNIFICANCE)
            .then(|| [points[0].value, points[points.len() - 1].value])
    }

    /// Whether it rises by at least this factor, and more steadily than a random walk would.
    pub(super) fn rises_steadily(&self, factor: f64) -> bool {
        self.0.len() >= PARTS_MIN
            && self.ends().is_some_and(|[first, last]| last >= factor * first)
            && self.trend().is_some_and(|(_, chance)| chance < SIGNIFICANCE)
    }

    /// The mean change per nanosecond, and the probability that a random walk would keep its direction so steadily. The steps of
    /// a queue are nearly independent, whereas its values are not, so a line through them would often seem significant.
    fn trend(&self) -> Option<(f64, f64)> {
        let steps: Vec<f64> = self.0.windows(2).map(|pair| slope(&pair[0], &pair[1])).collect();
        let (count, overall) = (steps.len() as f64, slope(self.0.first()?, self.0.last()?));
        let error = (deviation(&steps)? / math::sqrt(count)).max(1e-6 * overall.abs());
        let step = mean(&steps).filter(|_| overall != 0.0)?;
        Some((overall, t_cdf(-overall.signum() * step / error, count - 1.0)))
    }

    /// The seconds by which the wait in this queue grows per second, if it grows steadily and does not level off.
    pub(super) fn growth(&self, scale: Scale) -> Option<f64> {
        let ([first, last], (overall, chance)) = (self.ends()?, self.trend()?);
        let (rise, count) = (last - first, self.0.len());
        let is_sustained = slope(&self.0[(count - 1) / 2], &self.0[count - 1]) >= SUSTAINED * overall;
        let is_steady = chance < SIGNIFICANCE && count > 3
            || chance < SIGNIFICANCE_IF_LARGE && rise > 2.0 * scale.interval
            || chance < SIGNIFICANCE_IF_SATURATED && rise > scale.interval && scale.is_saturated;
        let (growth, is_queue) = (overall * scale.unit_ns, last > scale.interval && rise > scale.variation);
        (is_queue && is_sustained && is_steady && growth >= GROWTH_MIN).then_some(growth)
    }

    /// The change per second of these times, if they move along with a queue that has this `growth`.
    pub(super) fn change_with(&self, growth: f64) -> Option<f64> {
        let (overall, chance) = self.trend()?;
        (chance < SIGNIFICANCE_IF_OVERLOADED && overall.abs() >= GROWTH_MIN.max(SHARE_OF_GROWTH * growth))
            .then_some(overall)
    }

    /// Its mean change if that is steady, for values whose unit is not known.
    pub(super) fn steady_change(&self) -> Option<f64> {
        self.trend().filter(|(_, chance)| *chance < SIGNIFICANCE_IF_LARGE).map(|(overall, _)| overall)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::kernel::random::{Purpose, draw, log_normal};

    const SLOT_NS: u64 = 12_000_000_000;

    /// The series of the times of consecutive blocks, which follow a warm-up.
    fn of_blocks(warm_up: usize, times_ns: impl Iterator<Item = f64>) -> Series {
        let times_ns: Vec<f64> = times_ns.skip(warm_up).collect();
        let (from, blocks) = (warm_up as u64, times_ns.len());
        let whole_run = (warm_up + blocks) as f64 / blocks as f64;
        let mut samples = Samples::new(Period {
            from,
            group: 1,
            groups: blocks as u64,
            parts: PARTS.min(blocks),
            whole_run,
            since_ns: 0,
        });
        for (slot, time_ns) in (from..).zip(times_ns) {
            samples.add(slot, slot * SLOT_NS, Some(time_ns as u64));
        }
        samples.series(0.5)
    }

    fn noisy(seed: u64, slot: usize, median: f64) -> f64 {
        log_normal(draw(seed, Purpose::FAULT, 0, slot as u64), median, 0.2)
    }

    /// The share of 2,000 seeds for which something holds.
    fn share(holds: impl Fn(u64) -> bool) -> f64 {
        (0..2_000).filter(|seed| holds(*seed)).count() as f64 / 2_000.0
    }

    /// The p90 of verification of consecutive blocks of 613 Mgas, in ms, while residential uplinks fill up.
    #[test]
    fn a_transient_that_levels_off_is_a_drift_until_the_warm_up_covers_it_and_never_unbounded() {
        let times_ms = [
            6_147, 6_982, 8_794, 10_810, 10_751, 11_947, 12_150, 12_243, 13_272, 12_626, 13_525, 12_626,
            12_046, 12_131, 12_394, 12_254, 12_837, 12_985, 13_421, 12_467, 13_084, 12_607, 12_895, 12_091,
            12_611,
        ];
        let series = |warm_up: usize, blocks: usize| {
            of_blocks(warm_up, times_ms[..warm_up + blocks].iter().map(|ms: &u32| f64::from(*ms) * 1e6))
        };
        let drifts = |(warm_up, blocks)| series(warm_up, blocks).drift().is_some();
        assert_eq!([(1, 6), (1, 24), (8, 6)].map(drifts), [true, true, false]);
        assert!((3..=24).all(|blocks| series(1, blocks).growth(Scale::of_blocks(SLOT_NS)).is_none()));
    }

    #[test]
    fn a_doubling_is_a_drift_and_noise_is_not() {
        let [steady, doubling, halving] = [1.0, 2.0, 0.5].map(|factor| {
            let median = |slot: usize| 1e9 * math::pow(factor, slot as f64 / 30.0);
            share(|seed| of_blocks(6, (0..36).map(|slot| noisy(seed, slot, median(slot)))).drift().is_some())
        });
        assert!(
            steady <= 2.0 * SIGNIFICANCE && doubling.min(halving) > 0.8,
            "{steady}, {doubling}, {halving}"
        );
    }

    /// One server takes a median of `load` slots for a block, with 20 % of noise (Lindley's recursion).
    #[test]
    fn a_queue_grows_above_its_capacity_and_hardly_ever_seems_to_below_it() {
        let flagged = |load: f64, blocks: usize| {
            share(|seed| {
                let times_ns = (0..=blocks).scan(0.0_f64, |time_ns, slot| {
                    *time_ns =
                        (*time_ns - SLOT_NS as f64).max(0.0) + noisy(seed, slot, load * SLOT_NS as f64);
                    Some(*time_ns)
                });
                of_blocks(1, times_ns).growth(Scale::of_blocks(SLOT_NS)).is_some()
            })
        };
        let steady = [(0.8, 4), (0.8, 12), (0.9, 6), (0.9, 30)].map(|(load, blocks)| flagged(load, blocks));
        let overloaded = [(1.2, 30), (1.5, 12), (2.0, 6)].map(|(load, blocks)| flagged(load, blocks));
        assert!(steady.iter().all(|share| *share <= 0.005), "{steady:?}");
        assert!(overloaded.iter().all(|share| *share >= 0.9), "{overloaded:?}");
    }
}
