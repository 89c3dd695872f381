//! The rule by which every command adds seeds until its answer is resolved.
//!
//! The seeds double until the confidence intervals are narrow, or until the budget ends. The rule looks at their widths and never at
//! whether an arm's change is significant, because stopping at the first significant result would report noise.
//!
//! **Source.** The fixed-width intervals of Chow and Robbins (1965). Such a rule favours samples that happen to vary little, which a
//! larger first sample and fewer looks limit. **Checked against** the coverage of known means (`sim-core/tests/it/seeds.rs`).
//!
//! Must never be true: that anything but the runs' values and their cost in events decides the number of seeds.

use super::bottleneck::Bottleneck;
use super::inference::t_quantile;
use super::metrics::{Metric, ROLLUP_BACKLOG_GROWTH, ROLLUP_TX_PER_SECOND};
use super::outcome::{ArmRuns, CONFIDENCE, Estimate, mean_of};
use serde::{Deserialize, Serialize};
use sim_model::kernel::math;
use sim_model::model::metrics::Unit;
use sim_model::records::format::visible;

/// The events that the seeds of one answer may cost.
pub const BUDGET: u64 = 100_000_000;
/// The CPU time of a typical event on the reference machine, s.
pub const EVENT_S: f64 = 300e-9;
/// The fewest seeds, if the budget allows them. With three, the coverage of a skewed metric falls to 90 %.
pub const SEEDS_MIN: u32 = 4;
/// The most seeds, however cheap they are.
pub const SEEDS_MAX: u32 = 128;
/// The most seeds whose cost is stated.
const ADVISED_MAX: u32 = 1_000;
/// A value is resolved if its interval reaches this share of it to either side. A change is measured against the larger of its two values.
const TOLERANCE: f64 = 0.1;
/// A share or its change is also resolved if its interval reaches this far, which matters near zero.
const SHARE_TOLERANCE: f64 = 0.02;

/// A part of an answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AnswerPart {
    /// The metric's value in an arm, which has no name if it is the only one.
    Value(Option<String>),
    /// Its change from the baseline in this arm.
    Change(String),
    /// The bottleneck.
    Bottleneck,
    /// The limit that a search has found.
    Limit,
}

/// A part of an answer that further seeds would settle.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenPart {
    /// The part.
    pub part: AnswerPart,
    /// About how many seeds would settle it, with those that were run; `None` if there are more than a thousand.
    pub seeds_needed: Option<u32>,
}

/// How far some seeds have resolved an answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resolution {
    /// The number of seeds.
    pub seeds: u32,
    /// What one more would cost, in events.
    pub events_per_seed: u64,
    /// What they leave open.
    pub open: Vec<OpenPart>,
}

impl Resolution {
    /// Judges a metric's value in each arm, and its change from the first. An arm that lacks a value with some seed is resolved,
    /// because further seeds cannot give it a mean.
    pub fn of(metric: &Metric, arms: &[ArmRuns], events_per_seed: u64) -> Self {
        let base = arms.first().map_or(&[][..], |(_, runs)| runs.as_slice());
        let mut resolution = Self { seeds: base.len() as u32, events_per_seed, open: Vec::new() };
        let floor = match metric.unit {
            Unit::Share => SHARE_TOLERANCE,
            // It is zero in a steady state, so it is measured against the throughput.
            _ if metric == ROLLUP_BACKLOG_GROWTH => {
                SHARE_TOLERANCE * mean_of(ROLLUP_TX_PER_SECOND, base).unwrap_or(0.0)
            }
            _ => 0.0,
        };
        for (position, (name, runs)) in arms.iter().enumerate() {
            let estimate = Estimate::of(metric, runs, (position > 0).then_some(base));
            let Some(mean) = estimate.mean else { continue };
            let value = AnswerPart::Value((arms.len() > 1).then(|| name.clone()));
            let tolerance = (TOLERANCE * mean.abs()).max(floor);
            resolution.judge(value, reach(mean, [estimate.low, estimate.high]), tolerance);
            let Some((change, difference)) = estimate.change(metric).zip(estimate.difference) else {
                continue;
            };
            let larger = match change.is_relative {
                true => (1.0 + change.size).abs().max(1.0),
                false => mean.abs().max((mean - difference).abs()),
            };
            // The seeds may not bound a relative change yet, and one without any variance has no interval.
            let of_difference =
                || estimate.difference_half_width.map(|half| half / (mean - difference).abs());
            let distance = match change.ends {
                Some(ends) => reach(change.size, ends).or_else(of_difference),
                None => estimate.difference_half_width,
            };
            resolution.judge(AnswerPart::Change(name.clone()), distance, (TOLERANCE * larger).max(floor));
        }
        resolution
    }

    /// Judges a limit by half the width of the interval of its logarithm.
    pub fn of_limit(seeds: u32, log_half: f64, events_per_seed: u64) -> Self {
        let mut resolution = Self { seeds, events_per_seed, open: Vec::new() };
        resolution.judge(AnswerPart::Limit, Some(log_half), math::ln_1p(TOLERANCE));
        resolution
    }

    /// Also judges a measured bottleneck.
    #[must_use]
    pub fn with_bottleneck(mut self, bottleneck: &Bottleneck) -> Self {
        let needed = bottleneck.is_open().then(|| bottleneck.replications_needed());
        self.open.extend(needed.map(|seeds_needed| OpenPart { part: AnswerPart::Bottleneck, seeds_needed }));
        self
    }

    /// Records a part as open if its interval has too wide a `reach`, or if it has none.
    fn judge(&mut self, part: AnswerPart, reach: Option<f64>, tolerance: f64) {
        let seeds_needed = match reach {
            Some(reach) if reach <= tolerance => return,
            Some(reach) if self.seeds > 1 => seeds_to_narrow(self.seeds, tolerance / reach),
            _ => Some(SEEDS_MIN).filter(|least| *least > self.seeds),
        };
        self.open.push(OpenPart { part, seeds_needed });
    }

    /// The number of seeds to have before the answer is judged again; `None` if it is resolved, or if the `budget` pays for no more.
    pub fn next(&self, budget: u64) -> Option<u32> {
        let wanted = match self.seeds {
            0 | 1 => SEEDS_MIN,
            _ if self.open.is_empty() => return None,
            seeds => seeds.saturating_mul(2),
        };
        Some(wanted.min(affordable(budget, self.events_per_seed))).filter(|seeds| *seeds > self.seeds)
    }

    /// About how many seeds would settle all that is open; `None` if there are more than a thousand.
    pub fn seeds_needed(&self) -> Option<u32> {
        self.open.iter().try_fold(self.seeds + 1, |most, open| Some(most.max(open.seeds_needed?)))
    }

    /// What is still open and what settling it would cost; `None` if the answer is resolved.
    pub fn sentence(&self) -> Option<String> {
        let hardest = self.open.iter().rev().max_by_key(|open| open.seeds_needed.unwrap_or(u32::MAX))?;
        if self.seeds == 1 {
            return Some(format!(
                "The budget pays for only one seed, so there are no confidence intervals; `--replications {SEEDS_MIN}` adds them in {}.",
                cpu_time(f64::from(SEEDS_MIN - 1) * self.events_per_seed as f64)
            ));
        }
        let part = match &hardest.part {
            AnswerPart::Value(None) => "the value".to_owned(),
            AnswerPart::Value(Some(arm)) => format!("the value with \"{}\"", visible(arm)),
            AnswerPart::Change(arm) => format!("the change with \"{}\"", visible(arm)),
            AnswerPart::Bottleneck => "the bottleneck".to_owned(),
            AnswerPart::Limit => "the limit".to_owned(),
        };
        let parts = match self.open.len() - 1 {
            0 => format!("{part} is"),
            1 => format!("{part} and one other result are"),
            others => format!("{part} and {others} other results are"),
        };
        let needed = self.seeds_needed();
        let more = needed.map(|seeds| f64::from(seeds - self.seeds) * self.events_per_seed as f64);
        let cause = if self.seeds < SEEDS_MAX { "The budget ends" } else { "The default stops" };
        Some(format!(
            "{cause} after {} seeds, and {parts} still unresolved; {}.",
            self.seeds,
            remedy(needed.zip(more))
        ))
    }
}

/// The most seeds that a budget pays for. The first one is always run.
pub fn affordable(budget: u64, events_per_seed: u64) -> u32 {
    (budget / events_per_seed.max(1)).clamp(1, SEEDS_MAX.into()) as u32
}

/// A clause on the seeds that would settle an answer, given with the events that the further ones cost.
pub fn remedy(seeds_and_events: Option<(u32, f64)>) -> String {
    match seeds_and_events {
        Some((seeds, events)) => {
            format!("`--replications {seeds}` would probably settle that in {}", cpu_time(events))
        }
        None => format!("that would take more than {ADVISED_MAX} seeds, or longer runs"),
    }
}

/// The distance from an estimate to the farther end of its interval.
fn reach(estimate: f64, [low, high]: [Option<f64>; 2]) -> Option<f64> {
    Some((estimate - low?).max(high? - estimate))
}

/// The seeds with which a t interval over `seeds` shrinks to a `share` of its width.
fn seeds_to_narrow(seeds: u32, share: f64) -> Option<u32> {
    let level = 0.5 + CONFIDENCE / 2.0;
    let width = |seeds: u32| t_quantile(level, f64::from(seeds - 1)) / math::sqrt(f64::from(seeds));
    let wanted = share * width(seeds);
    // The normal quantile gives a number that is only a little too low.
    let root = math::normal_quantile(level) / wanted;
    (((root * root) as u32).max(seeds + 1)..=ADVISED_MAX).find(|seeds| width(*seeds) <= wanted)
}

/// The rough CPU time of some events.
fn cpu_time(events: f64) -> String {
    let time = match events * EVENT_S {
        seconds if seconds < 100.0 => format!("{:.0} s", seconds.max(1.0)),
        seconds if seconds < 6_000.0 => format!("{:.0} min", seconds / 60.0),
        seconds => format!("{:.0} h", seconds / 3_600.0),
    };
    format!("about {time} of CPU time")
}
