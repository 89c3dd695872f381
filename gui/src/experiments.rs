//! Comparisons, sweeps and searches for a limit, each on a thread of its own.
//!
//! - `setup`: what the user asks. `task`: the same as files and a command line.
//! - `run`: makes the runs with the library code of that command.
//! - `study_map`: the stored map of the main study.
//!
//! Must never be true: that an experiment's command gives a different result from the GUI, or that a partial result is shown as
//! complete.

mod run;
pub mod setup;
pub mod study_map;
pub mod task;

pub use run::{Progress, run};

use crate::browser;
use crate::job::Job;
use crate::results::outcome::Outcome;
use setup::Setup;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use task::{Inputs, Source, Task};

/// The state of an experiment.
pub enum State {
    /// Its runs are in progress.
    Running(Job<Option<Outcome>>),
    /// It was cancelled. Its finished runs are stored.
    Cancelled,
    /// It failed, for this reason.
    Failed(String),
    /// A browser cannot store its runs, so it is left to its command, which reads these files.
    NeedsCommand(Inputs),
    /// It is finished: its folder, and its answer in one sentence.
    Done(PathBuf, String),
}

/// An experiment that has been started.
pub struct Experiment {
    /// What it asks.
    pub setup: Setup,
    /// The scenario as it was then.
    pub source: Source,
    /// Its state.
    pub state: State,
    /// Its progress.
    pub progress: Arc<Progress>,
    task: Arc<OnceLock<Task>>,
}

impl Experiment {
    /// Starts it; `wake` is called from another thread when it ends.
    pub fn start(setup: Setup, source: Source, wake: impl Fn() + Send + 'static) -> Self {
        let mut experiment =
            Self { setup, source, state: State::Cancelled, progress: Arc::default(), task: Arc::default() };
        experiment.resume(wake);
        experiment
    }

    /// Starts it again. Runs that are stored are not repeated.
    pub fn resume(&mut self, wake: impl Fn() + Send + 'static) {
        if browser::browser().is_some() {
            let mut inputs = Inputs::new();
            let planned =
                Task::planned(&self.setup, &self.source, &mut inputs).map(|task| self.task.set(task).is_ok());
            self.state = planned.map_or_else(State::Failed, |_| State::NeedsCommand(inputs));
            return;
        }
        self.progress = Arc::default();
        let (setup, source) = (self.setup.clone(), self.source.clone());
        let (task, progress) = (Arc::clone(&self.task), Arc::clone(&self.progress));
        let work = move || {
            let prepared = Task::prepare(&setup, &source)?;
            run(task.get_or_init(|| prepared), &progress)
        };
        self.state = State::Running(Job::start("experiment", wake, work));
    }

    /// Its result, once.
    pub fn update(&mut self) -> Option<Outcome> {
        let State::Running(job) = &self.state else { return None };
        let ended = job.poll()?;
        self.state = match &ended {
            Ok(Some(outcome)) => State::Done(outcome.path.clone(), outcome.sentence.clone()),
            Ok(None) => State::Cancelled,
            Err(why) => State::Failed(why.clone()),
        };
        ended.ok()?
    }

    /// Whether its runs are in progress.
    pub fn is_running(&self) -> bool {
        matches!(self.state, State::Running(_))
    }

    /// The command that gives the same result, once its files are written.
    pub fn command(&self) -> Option<String> {
        self.task.get().map(Task::command)
    }
}

impl Drop for Experiment {
    fn drop(&mut self) {
        self.progress.cancel();
    }
}
