//! Whether a limit rests on runs that are long enough, and how to lengthen them if it does not.

use super::condition::Condition;
use super::question::{Question, SearchCell};
use super::{CellAnswer, Limit, Note, Open, Runset, Search};
use crate::sweep::key::run_key;
use crate::sweep::store::{RunLookup, RunOutcome};
use crate::sweep::tables::CONFIDENCE;
use sim_model::kernel::stats::quantile;
use sim_model::model::Model;
use sim_model::model::metrics::Unit;
use sim_report::bottleneck::depends_on_capacity;
use sim_report::inference::Intervals;
use sim_report::metrics::{GAS_UTILISATION, Metric, Values};
use sim_report::precision::{Bounds, Observation, is_of_blocks};
use sim_report::warnings::RunWarningKind;

/// The default factor by which a search may lengthen its runs.
pub(super) const LONGER_BY: u32 = 4;

/// Blocks with this share of their gas limit can hardly take more.
const FULL: f64 = 0.95;

/// The warm-up and the measured blocks of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Length {
    /// The blocks that are discarded.
    pub warm_up: u32,
    /// The blocks that are measured.
    pub blocks: u32,
}

/// Why runs are too short for a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// A run at the limit is not in a steady state.
    Drift,
    /// There seems to be no limit, but a run at an end of the range is not in a steady state, so a longer one may fail.
    DriftAtEnd,
    /// The condition fails beyond the limit only because of a block or two in one run.
    OneBlock,
}

/// The next length of runs, and why they need it.
pub(super) type Lengthening = (Length, Doubt);

impl Doubt {
    pub(super) fn clause(self) -> &'static str {
        match self {
            Self::Drift => "the runs at the limit were not in a steady state",
            Self::DriftAtEnd => "the runs at an end of the range were not in a steady state",
            Self::OneBlock => "a single block decided the limit",
        }
    }
}

impl CellAnswer {
    /// Whether its runs remained too short.
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.notes.iter().any(|note| matches!(note, Note::TooShort(..)))
    }
}

impl Length {
    pub(super) fn of(model: &Model) -> Self {
        Self { warm_up: model.run.warm_up, blocks: model.run.blocks }
    }

    fn slots(self) -> u64 {
        u64::from(self.warm_up) + u64::from(self.blocks)
    }

    /// The next length to try, if it has at most `longer_by` times the slots of the `first`.
    pub(super) fn lengthened(self, doubt: Doubt, first: Self, longer_by: u32) -> Option<Self> {
        let spare = (first.slots() * u64::from(longer_by)).saturating_sub(self.slots());
        let more = |wanted: u32| Some(spare.min(wanted.into()) as u32).filter(|more| 2 * more >= self.blocks);
        Some(match doubt {
            Doubt::Drift | Doubt::DriftAtEnd => {
                Self { warm_up: self.warm_up + more(self.warm_up + self.blocks)?, ..self }
            }
            Doubt::OneBlock => Self { blocks: self.blocks + more(2 * self.blocks)?, ..self },
        })
    }

    /// The length to which the runs of a search were lengthened, if they were.
    pub(super) fn in_notes(notes: &[Note]) -> Option<Self> {
        notes
            .iter()
            .find_map(|note| if let Note::Lengthened(length, _) = note { Some(*length) } else { None })
    }
}

/// Whether longer runs would still answer the same question. Interventions have their times, and counts grow with the run.
pub(super) fn can_be_lengthened(question: &Question, model: &Model, doubt: Doubt) -> bool {
    let is_count = |metric: &Metric| metric.unit == Unit::Number;
    !question.path.starts_with("run.")
        && !model.has_burst()
        && model.interventions.iter().all(|made| made.at_ns == 0)
        && (doubt != Doubt::OneBlock || !question.deciding().any(is_count))
}

/// Whether a condition that fails in these runs would hold without what one of them, of so many blocks, has beyond the others.
fn is_decided_by_one_block(condition: &Condition, runs: &Runset, blocks: u32) -> bool {
    let values: Option<Vec<f64>> = runs.iter().map(|run| run.number(&condition.metric)).collect();
    let Some(values) = values.filter(|_| is_of_blocks(&condition.metric)) else { return false };
    (0..values.len()).any(|seed| {
        let others = [&values[..seed], &values[seed + 1..]].concat();
        let Some(usual) = quantile(&others, 0.5) else { return false };
        let excess_blocks = (values[seed] - usual).abs() * f64::from(blocks);
        (0.5..2.5).contains(&excess_blocks)
            && condition.holds(Some((others.iter().sum::<f64>() + usual) / values.len() as f64))
    })
}

/// Whether the seeds of some runs differ, and leave open on which side of a condition's bound its metric is.
pub(super) fn may_fail(condition: &Condition, runs: &Runset) -> bool {
    let metric = &condition.metric;
    let seeds = Observation::of_runs(metric, runs)
        .filter(|all| all.iter().any(|observation| observation.value != all[0].value));
    let ends = seeds.and_then(|seeds| Bounds::of(metric, &seeds, &mut Intervals::new(CONFIDENCE))?.ends);
    ends.is_some_and(|ends| !ends.iter().all(|end| condition.holds(Some(*end))))
}

impl Search<'_> {
    /// Why the runs are too short for an outcome, and at which value, given the runs just `beyond` a limit.
    pub(super) fn doubt(
        &self,
        cell: &SearchCell,
        outcome: &Result<Limit, Open>,
        beyond: &Runset,
    ) -> Option<(Doubt, u64)> {
        match outcome {
            Ok(limit) => {
                let value = limit.ends().0 as u64;
                Some((self.doubt_at_limit(cell, value, limit.condition, beyond)?, value))
            }
            Err(Open::Everywhere(tried)) => {
                let end = [tried.least, tried.greatest]
                    .into_iter()
                    .find(|end| self.drifts(cell, *end, self.question.replications))?;
                Some((Doubt::DriftAtEnd, end))
            }
            Err(_) => None,
        }
    }

    /// The same for a limit at which the condition with this position fails.
    pub(super) fn doubt_at_limit(
        &self,
        cell: &SearchCell,
        value: u64,
        condition: usize,
        beyond: &Runset,
    ) -> Option<Doubt> {
        if self.drifts(cell, value, self.question.replications) {
            return Some(Doubt::Drift);
        }
        let blocks = self.question.model(cell, value, None, 0).ok()?.run.blocks;
        is_decided_by_one_block(&self.question.until[condition], beyond, blocks).then_some(Doubt::OneBlock)
    }

    /// Whether a stored run with this value and one of the first `seeds` is not in a steady state, as far as the conditions can feel that.
    pub(super) fn drifts(&self, cell: &SearchCell, value: u64, seeds: u32) -> bool {
        // A backlog of users cannot make full blocks any heavier. A longer warm-up would only wait until the base fee has emptied them.
        let is_of_blocks = !self.question.deciding().any(depends_on_capacity);
        let is_harmless = |values: &Values| {
            is_of_blocks && values.only_demand_drifts() && values.number(GAS_UTILISATION) >= Some(FULL)
        };
        let stored = |replication| {
            let model = self.question.model(cell, value, None, replication).ok()?;
            let Ok(RunLookup::Run(run)) = self.runner.store().find(&run_key(&model, None)) else {
                return None;
            };
            Some(run.outcome)
        };
        (0..seeds).filter_map(stored).any(|outcome| match outcome {
            RunOutcome::Done { metrics, warnings, .. } => {
                warnings.iter().any(|warning| warning.kind == RunWarningKind::Drift) && !is_harmless(&metrics)
            }
            RunOutcome::Failed { .. } => false,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_grow_within_their_budget_and_their_note_gives_their_length() {
        let first = Length { warm_up: 1, blocks: 6 };
        let lengths =
            |doubt| std::iter::successors(Some(first), move |length| length.lengthened(doubt, first, 4));
        assert_eq!(lengths(Doubt::Drift).map(|length| length.warm_up).collect::<Vec<_>>(), [1, 8, 22]);
        assert_eq!(lengths(Doubt::OneBlock).map(|length| length.blocks).collect::<Vec<_>>(), [6, 18, 27]);
        assert_eq!(first.lengthened(Doubt::Drift, first, 1), None);
        let notes = [
            Note::TooShort(Length { warm_up: 2, ..first }, Doubt::Drift),
            Note::Lengthened(first, Doubt::Drift),
        ];
        assert_eq!(Length::in_notes(&notes), Some(first));
    }

    #[test]
    fn one_lost_block_of_six_decides_a_bound_of_five_percent_and_evenly_late_votes_do_not() {
        let condition = Condition::parse("missed_votes <= 5 %").expect("a condition");
        let is_decided = |values: [f64; 3]| {
            let runs = values.map(|value| Values::default().with(&condition.metric, value.into()));
            is_decided_by_one_block(&condition, &runs.to_vec(), 6)
        };
        assert_eq!(
            [[0.2, 0.04, 0.035], [0.06, 0.05, 0.055], [0.23, 0.06, 0.07]].map(is_decided),
            [true, false, false]
        );
    }
}
