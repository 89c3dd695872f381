//! Repeats the search of a cell with more seeds until its result is resolved. The cells of a question share one budget evenly, so
//! that none depends on which others were searched.

use super::{FindError, Note, Search};
use crate::sweep::budget;
use sim_model::model::Model;
use sim_report::metrics::Values;
use sim_report::seeds::{BUDGET, Resolution};
use std::sync::atomic::{AtomicU64, Ordering};

impl Search<'_> {
    /// The result of the last `attempt`, with a note if it is still unresolved. An attempt need not know what its seeds cost.
    pub(super) fn until_resolved<T>(
        &self,
        mut attempt: impl FnMut(&Search<'_>) -> Result<(T, Option<Resolution>), FindError>,
    ) -> Result<(T, Option<Note>), FindError> {
        if !self.question.adds_seeds {
            return Ok((attempt(self)?.0, None));
        }
        let (mut seeds, budget) = (self.question.replications, BUDGET / self.question.cells().len() as u64);
        loop {
            let (question, spent) = (self.question.with_seeds(seeds), AtomicU64::new(0));
            let (result, resolution) =
                attempt(&Search { question: &question, spent: Some(&spent), ..*self })?;
            let Some(mut resolution) = resolution else { return Ok((result, None)) };
            resolution.events_per_seed = spent.into_inner() / u64::from(seeds);
            match resolution.next(budget) {
                Some(more) => seeds = more,
                None if resolution.open.is_empty() => return Ok((result, None)),
                None => return Ok((result, Some(Note::Unresolved(resolution)))),
            }
        }
    }

    /// Adds the `runs` of these models to what the search has spent.
    pub(super) fn count(&self, models: &[Model], runs: &[Values]) {
        let Some(spent) = self.spent else { return };
        for (model, run) in models.iter().zip(runs) {
            spent.fetch_add(budget::events(model, false, std::slice::from_ref(run)), Ordering::Relaxed);
        }
    }
}
