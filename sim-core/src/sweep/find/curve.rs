//! The values of a search's conditions at the steps that were run, and the border and confidence interval that follow from them.

use super::border::{Border, SearchOutcome};
use super::condition::Condition;
use super::question::{Ground, Question};
use super::{
    FindError, Limit, Open, Reading, Runset, Tried, exceeds_if_censored, mean, missing, missing_in_words,
};
use crate::sweep::tables::CONFIDENCE;
use sim_model::kernel::math;
use sim_model::kernel::sorted::SortedMap;
use sim_model::model::Model;
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_report::inference::{Interval, Intervals};
use sim_report::metrics::Missing;
use sim_report::precision::{Observation, allowance};

/// A metric is flat if it has gone less than this share of the way to its bound, and jumps if it passes the bound by this factor.
const FLAT: f64 = 0.25;
const JUMP: f64 = 2.0;

/// The allowance for rare events widens the interval of a limit by at most this factor. A metric that is almost flat would leave it
/// without bounds.
const ALLOWANCE_MAX: f64 = 4.0;

/// Two steps of the default precision, with room for their rounding.
const CLOSE: f64 = 1.11;

/// A metric that has no value at this many steps is assumed never to have one.
const WITHOUT: usize = 3;

/// The conditions' metrics at all evaluated steps.
pub(super) struct MetricCurve<'a> {
    pub question: &'a Question,
    pub ground: &'a Ground,
    /// All metrics, by step and seed.
    pub steps: SortedMap<i32, Runset>,
    /// The same for the single runs that guided the search; see [`super::locate`].
    pub previews: SortedMap<i32, Runset>,
}

impl<'a> MetricCurve<'a> {
    pub fn new(question: &'a Question, ground: &'a Ground) -> Self {
        Self { question, ground, steps: SortedMap::new(), previews: SortedMap::new() }
    }

    /// The conditions' metrics by value.
    pub fn readings(&self) -> Vec<(u64, Vec<Reading>)> {
        let of_step = |(step, runs): (&i32, &Runset)| {
            let reading = |condition: &Condition| Reading::of(runs, &condition.metric);
            (self.question.value(self.ground, *step), self.question.until.iter().map(reading).collect())
        };
        self.steps.iter().map(of_step).collect()
    }

    /// Rejects a condition on a metric that no run has.
    pub fn check_numbers(&self) -> Result<(), FindError> {
        let never = |condition: &&Condition| {
            let mut runs = self.steps.values().flatten();
            self.steps.len() >= WITHOUT
                && runs.all(|values| values.get(&condition.metric).missing() == Some(Missing::NotApplicable))
        };
        let idle = self.question.until.iter().find(never);
        idle.map_or(Ok(()), |condition| Err(FindError::NoNumber(condition.text.clone())))
    }

    /// Notes on the values at which a condition counted as failed because its metric had no number.
    pub fn missing_values(&self, plan_at: impl Fn(u64) -> Option<Model>) -> Vec<String> {
        let mut notes = Vec::new();
        for condition in &self.question.until {
            for reason in [Missing::Censored, Missing::Unbounded, Missing::Failed, Missing::NotApplicable] {
                let steps =
                    self.steps.iter().filter(|(_, runs)| missing(runs, &condition.metric) == Some(reason));
                let written =
                    |step: &i32| self.question.written(self.question.value(self.ground, *step) as f64);
                let values: Vec<String> = steps.map(|(step, _)| written(step)).collect();
                if !values.is_empty() {
                    let is_unknown = reason == Missing::Censored
                        && !self.steps.keys().all(|step| {
                            plan_at(self.question.value(self.ground, *step))
                                .is_some_and(|model| exceeds_if_censored(condition, &model))
                        });
                    let unknown = if is_unknown { ", although it may hold there" } else { "" };
                    notes.push(format!(
                        "With {}, {} {} in some runs. The condition counts as failed{unknown}.",
                        values.join(", "),
                        condition.subject(),
                        missing_in_words(reason)
                    ));
                }
            }
        }
        notes
    }

    pub fn mean(&self, step: i32, condition: &Condition, without: Option<usize>) -> Option<f64> {
        mean(&self.steps[&step], &condition.metric, without)
    }

    pub fn holds(&self, step: i32, without: Option<usize>) -> bool {
        let holds = |condition: &Condition| condition.holds(self.mean(step, condition, without));
        self.question.until.iter().all(holds)
    }

    /// The logarithm of the value at a border, and the first condition that fails there.
    pub fn crossing(&self, border: Border, without: Option<usize>) -> (f64, usize) {
        let share = |(n, condition): (usize, &Condition)| {
            let [from, to] = [border.holds, border.fails].map(|step| self.mean(step, condition, without));
            if condition.holds(to) {
                return None;
            }
            // An unreached value exceeds every limit by an unknown amount.
            let share = match (from, to) {
                (Some(from), Some(to)) if from != to => (condition.limit - from) / (to - from),
                _ => 0.5,
            };
            Some((n, share.clamp(0.0, 1.0)))
        };
        let crossings = self.question.until.iter().enumerate().filter_map(share);
        let (condition, share) = crossings.min_by(|a, b| a.1.total_cmp(&b.1)).unwrap_or((0, 0.5));
        let [holds, fails] = [border.holds, border.fails].map(|step| self.log_at(step));
        (holds + (fails - holds) * share, condition)
    }

    /// The runs of the furthest step that fails within [`CLOSE`] of a border. If they fail beyond doubt, one unlucky block at the border
    /// itself moves the limit by little, and the jackknife shows that.
    pub fn clearly_beyond(&self, border: Border) -> &Runset {
        let outwards = f64::from((border.fails - border.holds).signum());
        let distance = |step: i32| outwards * (self.log_at(step) - self.log_at(border.fails));
        let close = self
            .steps
            .keys()
            .filter(|step| (0.0..math::ln(CLOSE)).contains(&distance(**step)) && !self.holds(**step, None));
        &self.steps[close.max_by(|a, b| distance(**a).total_cmp(&distance(**b))).unwrap_or(&border.fails)]
    }

    /// The logarithm of a step's value. Zero counts as half of the next value.
    fn log_at(&self, step: i32) -> f64 {
        match self.question.value(self.ground, step) {
            0 => math::ln(self.ground.from as f64 / 2.0),
            value => math::ln(value as f64),
        }
    }

    /// The jackknife confidence interval of a border at `log`, over the seeds, widened by the allowance for rare events and by `slack`.
    pub fn interval(&self, border: Border, log: f64, slack: f64) -> Interval {
        let n = self.question.replications as usize;
        let others: Vec<f64> = (0..n).map(|seed| self.without(seed, border)).collect();
        let mut intervals = Intervals::new(CONFIDENCE);
        let of_rare_events = self.allowance(border, &mut intervals).unwrap_or(0.0);
        Interval {
            n,
            mean: log,
            half: intervals.jackknife(&others).map(|half| half + of_rare_events + slack),
        }
    }

    /// How far the logarithm of a border moves if its metric is off by its [`allowance`].
    fn allowance(&self, border: Border, intervals: &mut Intervals) -> Option<f64> {
        let condition = &self.question.until[self.crossing(border, None).1];
        let runs = Observation::of_runs(&condition.metric, &self.steps[&border.holds])?;
        let rise = self.mean(border.fails, condition, None)? - self.mean(border.holds, condition, None)?;
        let slope = (rise / (self.log_at(border.fails) - self.log_at(border.holds))).abs();
        let shift = allowance(&condition.metric, &runs, intervals) / slope;
        (slope > 0.0).then(|| shift.min(math::ln(ALLOWANCE_MAX)))
    }

    /// Whether a metric is still flat in the `runs` at a limit, and far beyond its bound at the neighbour that fails. It then
    /// jumps somewhere between the two, and interpolation cannot locate the jump.
    pub fn jumps_beyond(&self, border: Border, runs: &Runset, condition: &Condition) -> bool {
        let [from, to] = [border.holds, border.fails].map(|step| self.mean(step, condition, None));
        let bound = condition.limit;
        let is_flat = from
            .zip(mean(runs, &condition.metric, None))
            .is_some_and(|(from, at_limit)| (at_limit - from).abs() < FLAT * (bound - from).abs());
        // A count that rests on its bound leaves it in one step.
        from == Some(bound) || is_flat && to.is_none_or(|to| to > bound * JUMP || to < bound / JUMP)
    }

    /// The seeds to advise if the interval of a limit is wider than the range that was searched.
    pub fn advised_seeds(&self, log: &Interval) -> Option<usize> {
        let tried = || {
            self.steps.keys().chain(self.previews.keys()).map(|step| self.question.value(self.ground, *step))
        };
        // A good first guess keeps the values close together, which says nothing about the interval.
        let span =
            tried().min().zip(tried().max()).map(|(least, most)| (least, most.max(least.saturating_mul(2))));
        let (least, greatest) = self.ground.ends.or(span)?;
        let is_wider = match least {
            0 => math::exp(log.high()?) - math::exp(log.low()?) > greatest as f64,
            _ => 2.0 * log.half? > math::ln(greatest as f64 / least as f64).abs(),
        };
        is_wider.then_some((3 * log.n).max(8))
    }

    /// The logarithm of the value at the border with one seed left out.
    fn without(&self, seed: usize, border: Border) -> f64 {
        match self.border_without(seed, border) {
            Ok(near) => self.crossing(near, Some(seed)).0,
            Err(end) => self.log_at(end),
        }
    }

    /// The evaluated steps that enclose the border with one seed left out, or else the outermost step, beyond which it lies. Of
    /// several borders, the one nearest to `border` is taken.
    pub fn border_without(&self, seed: usize, border: Border) -> Result<Border, i32> {
        let steps: Vec<i32> = self.steps.keys().copied().collect();
        let up = border.holds < border.fails;
        let borders = steps.windows(2).filter_map(|pair| {
            let [low, high] = [pair[0], pair[1]].map(|step| self.holds(step, Some(seed)));
            (low == up && high != up).then(|| match up {
                true => Border { holds: pair[0], fails: pair[1] },
                false => Border { holds: pair[1], fails: pair[0] },
            })
        });
        if let Some(near) = borders.min_by_key(|other| (other.holds - border.holds).abs()) {
            return Ok(near);
        }
        let beyond = self.holds(border.holds, Some(seed)) == up;
        let end = if beyond { steps.last() } else { steps.first() };
        Err(end.copied().unwrap_or(border.holds))
    }

    /// The limit of a rollup count if the conditions hold for every count tried: one rollup is enough.
    pub fn one_rollup(&self) -> Limit {
        let (question, first) = (self.question, self.ground.first);
        let runs = &self.steps[&first];
        let is_certain = (0..runs.len()).all(|seed| self.holds(first, Some(seed)));
        Limit {
            is_greatest: false,
            log: Interval {
                n: runs.len(),
                mean: 0.0,
                half: Some(if is_certain { 0.0 } else { math::ln(2.0) }),
            },
            condition: 0,
            gains: [None; 3],
            missing_beyond: None,
            shown: question.shown.iter().map(|metric| Reading::of(runs, metric)).collect(),
            of_rollups: Some(RollupBottleneck::Nothing),
            bottleneck: None,
        }
    }

    pub fn open(&self, located: SearchOutcome, beyond: Vec<String>) -> Open {
        let value = |step: &i32| self.question.value(self.ground, *step);
        let ends = self.steps.keys().next().zip(self.steps.keys().next_back());
        let (least, greatest) = ends.map_or((0, 0), |(first, last)| (value(first), value(last)));
        let tried = Tried { least, greatest, count: self.steps.len(), beyond };
        match located {
            SearchOutcome::Everywhere => Open::Everywhere(tried),
            SearchOutcome::Several(answers) => {
                Open::Several(answers.iter().map(|(step, holds)| (value(step), *holds)).collect())
            }
            SearchOutcome::Nowhere | SearchOutcome::Border(_) => Open::Nowhere(tried),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sweep::find::question::Asked;
    use sim_report::metrics::Values;

    /// Steps are 5 % apart, so two of them lie within 11 % and three do not.
    #[test]
    fn the_runs_that_judge_a_doubt_are_the_furthest_that_fail_within_two_steps_of_the_border() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("chain.ron");
        std::fs::write(&file, r#"(version: 2, base: "ideal-ethereum")"#).expect("written");
        let asked = Asked {
            field: "chain.gas_limit".to_owned(),
            until: vec!["missed_votes <= 5 %".to_owned()],
            precision_ppm: 50_000,
            ..Asked::default()
        };
        let question = Question::read(&file, &asked).expect("a question");
        let ground = Ground { from: 100_000_000, first: -20, last: 20, ends: None };
        let metric = &question.until[0].metric;
        let judged = |outwards: i32, missed_shares: [f64; 5]| {
            let mut curve = MetricCurve::new(&question, &ground);
            for (step, share) in (0..).zip(missed_shares) {
                curve.steps.insert(outwards * step, vec![Values::default().with(metric, share.into())]);
            }
            curve.clearly_beyond(Border { holds: 0, fails: outwards })[0].number(metric)
        };
        for outwards in [1, -1] {
            assert_eq!(judged(outwards, [0.01, 0.1, 0.2, 0.3, 0.4]), Some(0.3));
            assert_eq!(judged(outwards, [0.01, 0.1, 0.02, 0.03, 0.4]), Some(0.1));
        }
    }
}
