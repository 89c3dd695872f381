//! `import-state`: runs a scenario on a node's state, and stores what it reads, so that it repeats offline.

use super::run::failure;
use crate::failure::Failure;
use crate::import::{Fork, ImportError, Patience};
use crate::task::ImportStateTask;
use sim_core::sweep::replicated::{self, Probing};
use sim_core::{Monitor, Scenario};
use sim_engine::execution::forked;
use sim_engine::simulation::experiment::Hosting;
use std::io::Write;
use std::num::NonZeroUsize;
use std::sync::Arc;

pub fn import_state(mut task: ImportStateTask, out: &mut dyn Write) -> Result<(), Failure> {
    let failed = |error: ImportError| match error {
        ImportError::Usage(what) => Failure::BadInput(what),
        other => Failure::Failed(other.to_string()),
    };
    let patience = Patience { timeout: task.timeout, retries: task.retries, until: None };
    let is_new = !task.state.exists();
    let fork = Arc::new(Fork::open(&task.rpc, patience, task.block, &task.state).map_err(failed)?);
    // The scenario names the file, so it has to exist.
    fork.write().map_err(failed)?;
    forked::connect(fork.block_hash(), fork.clone());
    let done = run(&task, &fork);
    // With the wrong block or file name, a new file would only be in the way of the next attempt.
    if is_new && fork.failure().is_none() && matches!(done, Err(Failure::BadInput(_))) {
        std::fs::remove_file(&task.state)?;
        return done;
    }
    let done = done.and_then(|()| task.then.take().map_or(Ok(()), |then| super::execute(*then, out)));
    match fork.check_block() {
        // A node that has failed before cannot confirm the block either.
        Err(ImportError::Rpc(_)) if fork.failure().is_some() => {}
        checked => checked.map_err(failed)?,
    }
    // What was fetched is kept after a failure too, so that another attempt goes on from there.
    writeln!(out, "{}: {}", task.state.display(), fork.write().map_err(failed)?)?;
    fork.failure().map_or(done, |why| Err(Failure::Failed(why)))
}

fn run(task: &ImportStateTask, fork: &Fork) -> Result<(), Failure> {
    let mut scenario = Scenario::load_with(&task.file, &task.changes)?;
    scenario.replications = task.replications.or(scenario.replications);
    let models = scenario.models();
    if !models
        .iter()
        .flat_map(|model| model.applications())
        .any(|application| application.forked_from == Some(fork.block_hash()))
    {
        let (file, state) = (task.file.display(), task.state.display());
        return Err(Failure::BadInput(format!("{file}: no application has {state} as its `state`")));
    }
    let (hosting, monitor) = (Hosting::from(NonZeroUsize::MIN), Monitor::new(models.len()));
    replicated::run_hosted(&scenario, Probing::IfCheap, &hosting, &monitor).map(drop).map_err(failure)
}
