//! Collects the warnings of stored runs for the answers that rest on them.

use super::key::run_key;
use super::load::Sweep;
use super::merge::Merged;
use super::store::{RunFile, RunLookup, RunOutcome, Store, StoreError, write_whole};
use sim_model::kernel::encode;
use sim_model::model::Model;
use sim_model::records::warnings::RunWarning;
use sim_report::report::warnings::{Warned, of_runs};
use std::path::Path;

/// The file that lists the warnings of a sweep, a search, a sensitivity analysis or a comparison, each with `kind` and `message`.
pub const FILE: &str = "warnings.json";

impl RunFile {
    /// The warnings of the run; none if it failed.
    pub fn warnings(&self) -> Vec<RunWarning> {
        match &self.outcome {
            RunOutcome::Done { warnings, .. } => warnings.clone(),
            RunOutcome::Failed { .. } => Vec::new(),
        }
    }
}

/// The warnings of a sweep's runs, each once with the points that have it, the most serious first.
pub fn of_sweep(sweep: &Sweep, merged: &Merged) -> Vec<RunWarning> {
    let runs = merged.points.iter().flat_map(|point| {
        let place = sweep.points[point.point].describe(&sweep.axes);
        point.runs.iter().map(move |run| (place.clone(), run.warnings()))
    });
    of_runs(&runs.collect::<Vec<_>>())
}

/// The warnings of a model's stored run, under a name; `None` if the folder lacks the run.
pub(super) fn stored(store: &Store, name: &str, model: &Model, source: Option<&Model>) -> Option<Warned> {
    let Ok(RunLookup::Run(run)) = store.find(&run_key(model, source)) else { return None };
    Some((name.to_owned(), run.warnings()))
}

/// Writes [`FILE`] into a folder.
pub(crate) fn write(dir: &Path, warnings: &[RunWarning]) -> Result<(), StoreError> {
    let text = encode::pretty_json(&warnings).expect("texts can be written");
    write_whole(&dir.join(FILE), (text + "\n").as_bytes())
}
