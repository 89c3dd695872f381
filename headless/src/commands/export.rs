//! `export`: the transactions of a run with their status and gas, for a replay on a node.

use crate::failure::Failure;
use crate::task::ExportTask;
use sim_core::Scenario;
use sim_engine::simulation::export::{self, ExportError};
use std::io::Write;

pub fn export(task: &ExportTask, out: &mut dyn Write) -> Result<(), Failure> {
    if !task.changes.vs.is_empty() {
        return Err(Failure::BadInput(
            "only the baseline is exported, so write `--set` instead of `--vs`".to_owned(),
        ));
    }
    let scenario = Scenario::load_with(&task.file, &task.changes)?;
    super::check::affordable(&scenario, None)?;
    let transactions = export::transactions(scenario.model()).map_err(|error| match error {
        ExportError::Run(_) => Failure::Failed(error.to_string()),
        _ => Failure::BadInput(format!("{}: {error}", task.file.display())),
    })?;
    Ok(writeln!(out, "{transactions}")?)
}
