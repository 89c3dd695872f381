//! The value of a field that minimises or maximises a metric, among those with which the conditions hold.
//!
//! **Method.** [`COARSE`] values are spread evenly over the logarithm of the range, or over the range if it starts at zero. Then the gaps beside the best one are
//! halved until its neighbours differ from it by the precision. All values share their seeds, so they are compared in pairs.
//! **Leaves out** a second optimum that lies between two of the first values.

use super::question::{Goal, Question, SearchCell};
use super::reading::{Reading, cause, exhausted};
use super::{FindError, Note, Progress, Runset, Search, mean, search_rows};
use crate::sweep::tables::CONFIDENCE;
use crate::sweep::{RunOptions, Store};
use sim_model::kernel::sorted::SortedMap;
use sim_report::inference::Intervals;
use sim_report::metrics::Metric;
use sim_report::precision::{Observation, Pairs};
use sim_report::seeds::Resolution;
use std::sync::atomic::Ordering;

/// Values that are tried first.
const COARSE: usize = 7;

/// A value that was tried.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct TriedValue {
    /// The field's value, in smallest units.
    pub value: u64,
    /// The metric to optimise.
    pub goal: Reading,
    /// The question's other metrics.
    pub shown: Vec<Reading>,
    /// All conditions hold, and the metric has a value in every run.
    pub is_feasible: bool,
    /// It is feasible, and the seeds do not show that it is worse than the best (paired t-test at 95 %).
    pub may_be_best: bool,
}

/// The result for one cell.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Optimum {
    /// The cell.
    pub cell: SearchCell,
    /// All values that were tried, ascending.
    pub candidates: Vec<TriedValue>,
    /// The position of the best among them, or why there is none.
    pub best: Result<usize, String>,
    /// What to read before quoting it, including the warnings of its runs.
    pub notes: Vec<Note>,
}

impl Optimum {
    /// The best value that was tried.
    pub fn winner(&self) -> Option<&TriedValue> {
        self.candidates.get(*self.best.as_ref().ok()?)
    }

    /// The minimum and maximum of the values that may be the best.
    pub fn plausible(&self) -> Option<[u64; 2]> {
        let mut values =
            self.candidates.iter().filter(|candidate| candidate.may_be_best).map(|candidate| candidate.value);
        let least = values.next()?;
        Some([least, values.next_back().unwrap_or(least)])
    }

    /// The answer in one clause.
    pub fn in_words(&self, question: &Question) -> String {
        match self.winner().zip(self.best_value(question)) {
            Some((best, value)) => {
                format!("{}{value}, with {}", super::figures::caveat(&self.notes), best.goal)
            }
            None => self.best.clone().err().unwrap_or_default(),
        }
    }

    /// The best value, with the range of those that may be as good.
    pub(super) fn best_value(&self, question: &Question) -> Option<String> {
        let written = |value: u64| question.written(value as f64);
        let (best, [least, greatest]) = (written(self.winner()?.value), self.plausible()?);
        if least == greatest {
            return Some(best);
        }
        let [least, greatest] = [least, greatest].map(written);
        Some(format!("{best} (not significantly better than some values from {least} to {greatest})"))
    }
}

/// Finds the optimum in each cell of a shard, as [`super::answer_with`] finds limits.
///
/// # Errors
/// A run failed, or the folder cannot be used.
///
/// # Panics
/// If the question has no goal.
pub fn optimise(
    question: &Question,
    store: &Store,
    options: &RunOptions<'_>,
    progress: &Progress,
) -> Result<Vec<Optimum>, FindError> {
    let goal = question.goal.as_ref().expect("a question with a goal");
    search_rows(question, store, options, progress, None, |search, cells| {
        let of_cell = |cell: &SearchCell| {
            let resolved = search.until_resolved(|search| optimum(search, cell, goal));
            let resolved = resolved.map(|(mut optimum, open)| {
                optimum.notes.extend(open);
                optimum
            });
            let result = match resolved {
                Err(FindError::Scenario(error)) => Ok(Optimum {
                    cell: cell.clone(),
                    candidates: Vec::new(),
                    best: Err(error.to_string()),
                    notes: Vec::new(),
                }),
                result => result,
            };
            progress.done.fetch_add(1, Ordering::Relaxed);
            result
        };
        cells.iter().map(of_cell).collect()
    })
}

/// The optimum of a cell, and how far the seeds resolve it from the values that may be as good.
fn optimum(
    search: &Search<'_>,
    cell: &SearchCell,
    goal: &Goal,
) -> Result<(Optimum, Option<Resolution>), FindError> {
    let question = search.question;
    let (ground, _) = question.ground(cell)?;
    let mut values: Vec<u64> =
        (ground.first..=ground.last).map(|step| question.value(&ground, step)).collect();
    let mut wanted: Vec<u64> = match question.even_steps::<COARSE>(&ground) {
        Some(steps) => steps.iter().map(|step| question.value(&ground, *step)).collect(),
        None => (0..COARSE).map(|n| values[n * (values.len() - 1) / (COARSE - 1)]).collect(),
    };
    values.dedup();
    // Lower is better.
    let score = |runs: &Runset| {
        let holds =
            question.until.iter().all(|condition| condition.holds(mean(runs, &condition.metric, None)));
        mean(runs, &goal.metric, None)
            .filter(|_| holds)
            .map(|mean| if goal.is_minimum { mean } else { -mean })
    };
    let (mut tried, mut best) = (SortedMap::<u64, Runset>::new(), None);
    while let Some(value) = wanted.pop() {
        tried.insert(value, search.runs_at(cell, value)?);
        wanted.retain(|other| *other != value);
        let scores = tried.iter().filter_map(|(value, runs)| Some((*value, score(runs)?)));
        best = scores.min_by(|a, b| a.1.total_cmp(&b.1)).map(|(value, _)| value);
        if let Some(best) = best.filter(|_| wanted.is_empty()) {
            let neighbours = [tried.range(..best).next_back(), tried.range(best + 1..).next()];
            wanted.extend(
                neighbours.into_iter().flatten().filter_map(|(other, _)| middle(&values, best, *other)),
            );
        }
    }
    let metric = &goal.metric;
    let candidate = |(value, runs): (&u64, &Runset)| {
        let difference = best.filter(|_| score(runs).is_some()).and_then(|best| {
            let (before, after) =
                (Observation::of_runs(metric, &tried[&best])?, Observation::of_runs(metric, runs)?);
            Pairs { metric, before: &before, after: &after }.difference(&mut Intervals::new(CONFIDENCE))
        });
        TriedValue {
            value: *value,
            goal: Reading::of(runs, &goal.metric),
            shown: question.shown.iter().map(|metric| Reading::of(runs, metric)).collect(),
            is_feasible: score(runs).is_some(),
            may_be_best: difference.is_some_and(|difference| {
                let [low, high] = difference.interval.ends.unwrap_or([difference.interval.mean; 2]);
                (low..=high).contains(&0.0)
            }),
        }
    };
    let candidates: Vec<TriedValue> = tried.iter().map(candidate).collect();
    let mut notes = search.l1_notes(cell, values[0])?;
    notes.extend(excluded(question, &candidates));
    if best.is_some_and(|best| [values.first(), values.last()].contains(&Some(&best))) {
        notes.push("The best value is an end of the range, so a better one may lie beyond it.".to_owned());
    }
    let is_missing_beside = |pair: &[TriedValue]| {
        pair.iter().any(|candidate| Some(candidate.value) == best)
            && pair.iter().any(|candidate| candidate.goal.value.is_err())
    };
    if candidates.windows(2).any(is_missing_beside) {
        notes.push(
            "The metric is missing next to the best value, so a longer run may find a better one.".to_owned(),
        );
    }
    if let Some(runs) = best.map(|best| &tried[&best]).filter(|runs| exhausted(runs).is_some()) {
        notes.push(format!(
            "The best value may not be sustainable: {}. A condition on `soft_p95` excludes overloaded values.",
            cause(runs)
        ));
    }
    if let Some((value, runs)) = tried
        .last_key_value()
        .filter(|_| best.is_none() && question.deciding().any(Metric::describes_rollups))
    {
        notes.push(format!("With {}, {}.", question.written(*value as f64), cause(runs)));
    }
    let decisive = tried.keys().copied().filter(|value| best.is_none_or(|best| best == *value));
    let mut notes = notes.into_iter().map(Note::Remark).collect();
    search.add_warnings(cell, decisive, &mut notes);
    let resolution = best.map(|best| {
        let rivals = candidates.iter().filter(|rival| rival.may_be_best && rival.value != best);
        let values = std::iter::once(best).chain(rivals.map(|rival| rival.value));
        let arms: Vec<_> =
            values.map(|value| (question.written(value as f64), tried[&value].clone())).collect();
        Resolution::of(metric, &arms, 0)
    });
    let none = || format!("none of the {} values that were tried is feasible", candidates.len());
    let best = candidates.iter().position(|candidate| Some(candidate.value) == best).ok_or_else(none);
    Ok((Optimum { cell: cell.clone(), candidates, best, notes }, resolution))
}

/// The middle one of the values strictly between two others.
fn middle(values: &[u64], a: u64, b: u64) -> Option<u64> {
    let between: Vec<u64> =
        values.iter().copied().filter(|value| a.min(b) < *value && *value < a.max(b)).collect();
    between.get(between.len() / 2).copied()
}

/// Notes on the values that were left out, by reason.
fn excluded(question: &Question, candidates: &[TriedValue]) -> Vec<String> {
    let mut by_reason: SortedMap<String, Vec<String>> = SortedMap::new();
    for candidate in candidates.iter().filter(|candidate| !candidate.is_feasible) {
        let reason = match candidate.goal.value {
            Ok(_) => "a condition fails".to_owned(),
            Err(reason) => {
                format!("`{}` {}", candidate.goal.metric.name(), super::missing_in_words(reason))
            }
        };
        by_reason.entry(reason).or_default().push(question.written(candidate.value as f64));
    }
    by_reason
        .into_iter()
        .map(|(reason, values)| format!("Left out, because {reason}: {}.", values.join(", ")))
        .collect()
}
