//! `sensitivity`: a metric's sensitivity and uncertainty.

use super::find::runs::{Finished, Unit, failure};
use super::sweep::emit::{Work, repeated};
use crate::failure::Failure;
use crate::task::SensitivityTask;
use sim_core::sweep::sensitivity::{SensitivityQuestion, answer_with, page};
use std::io::Write;

pub fn sensitivity(task: &SensitivityTask, out: &mut dyn Write) -> Result<(), Failure> {
    let SensitivityTask { file, asked, runs } = task;
    let question = SensitivityQuestion::read(file, asked)?;
    if let Some(emit) = runs.emit {
        let mut arguments = vec!["sensitivity".to_owned()];
        arguments.extend(repeated("--metric", &asked.metric));
        arguments.extend(repeated("--replications", asked.replications));
        let size = format!("The runs of {} variations", question.variations.len());
        let mut work = Work::default();
        for variation in &question.variations {
            work.add_runs(std::slice::from_ref(&variation.plan), question.replications.into());
        }
        return runs.emit(emit, arguments, file, &asked.changes, (size, work), out);
    }
    let finished = runs
        .make(Unit::Runs, out, |store, options, progress| answer_with(&question, store, options, progress))?;
    let Some(Finished { store, answer: Some(sensitivity), counts }) = finished else { return Ok(()) };
    super::warn(&question.warnings(&store), out)?;
    for line in page::lines(&question, &sensitivity) {
        writeln!(out, "{line}")?;
    }
    writeln!(out, "{counts}")?;
    let page = page::write(&store, &question, asked, &sensitivity, &runs.command_line, runs.plain_plots);
    writeln!(out, "report {}", page.map_err(failure)?.display())?;
    Ok(())
}
