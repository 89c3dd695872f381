//! Comparisons and searches for a limit, each in the background.
//!
//! Must never be true: that a partial result is shown as complete.

use crate::browser::browser;
use crate::check;
use crate::files::source::Source;
use crate::job::{Running, Runs, Watch, all_cores, cache_folder};
use crate::results::outcome::Outcome;
use crate::task::Task;
use crate::task::setup::Setup;
use serde::{Deserialize, Serialize};
use sim_core::live::format;
use sim_core::request::{Host, Request, Status};
use sim_core::sweep::RunOptions;
use sim_core::sweep::find::Trial;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use web_time::Instant;

/// A search without a range asks before runs that cost more than this many times its first, because they can fill the memory.
const LEAP: u64 = 8;
/// The cost of a run that counts as agreed to from the start, ms of CPU time.
const AGREED_MS: u64 = 1_000;

/// The state of an experiment.
pub enum State {
    /// Its runs are in progress.
    Running(Running<Working>),
    /// It was cancelled.
    Cancelled,
    /// It has stopped before much costlier runs.
    Asks,
    /// It failed, for this reason.
    Failed(String),
    /// It is finished: its folder, and its answer in one sentence.
    Done(PathBuf, String),
}

/// An experiment that has been started.
pub struct Experiment {
    /// What it asks, in a few words.
    pub title: String,
    /// How it was set up, unless that was in an earlier session.
    pub setup: Option<Setup>,
    /// The scenario as it was then.
    pub source: Source,
    /// Its command.
    pub task: Task,
    /// Its state.
    pub state: State,
    /// Its progress.
    pub status: Status,
    /// Whether the history has been given it.
    pub is_listed: bool,
    /// The cost of the costliest run that the user has agreed to, ms of CPU time.
    pub agreed_ms: u64,
}

impl Experiment {
    /// Starts it; `wake` is called from another thread when it has news.
    pub fn start(title: String, source: Source, task: Task, wake: impl Fn() + Send + 'static) -> Self {
        let (state, status) = (State::Cancelled, Status::default());
        let mut experiment =
            Self { title, setup: None, source, task, state, status, is_listed: false, agreed_ms: AGREED_MS };
        experiment.resume(wake);
        experiment
    }

    /// Starts it again, also with the value that it has asked about. Runs that are stored are not repeated.
    pub fn resume(&mut self, wake: impl Fn() + Send + 'static) {
        if let (State::Asks, Some(trial)) = (&self.state, costliest(&self.status)) {
            self.agreed_ms = trial.cpu_ms;
        }
        self.state = State::Running(Running::start(
            Working { task: self.task.clone(), agreed_ms: self.agreed_ms },
            wake,
        ));
    }

    /// Its result, once.
    pub fn update(&mut self) -> Option<Outcome> {
        let State::Running(running) = &self.state else { return None };
        let ended = running.poll();
        running.interim().into_iter().for_each(|status| self.status = status);
        self.state = match ended.as_ref()? {
            Ok(Some(outcome)) => State::Done(outcome.path.clone(), outcome.sentence.clone()),
            Ok(None) => State::Asks,
            Err(why) => State::Failed(why.clone()),
        };
        ended?.ok()?
    }

    /// Whether its runs are in progress.
    pub fn is_running(&self) -> bool {
        matches!(self.state, State::Running(_))
    }

    /// Its progress, or how it has ended.
    pub fn in_words(&self) -> String {
        let counts = Some(&*self.status.counts).filter(|counts| !counts.is_empty()).unwrap_or("no runs yet");
        match &self.state {
            State::Running(_) => format!("Running: {counts}"),
            State::Cancelled if browser().is_some() => {
                format!("Cancelled: {counts}. A browser keeps no runs.")
            }
            State::Cancelled => format!("Cancelled: {counts}. Finished runs are kept."),
            State::Asks => {
                let (next, cpu_ms) =
                    costliest(&self.status).map_or(("", 0), |trial| (&trial.value, trial.cpu_ms));
                let cost = format::cost(cpu_ms as f64 / 1e3);
                format!(
                    "Its next value is {next}. Each run with it takes {cost}, and may need much more memory."
                )
            }
            State::Failed(text) | State::Done(_, text) => text.clone(),
        }
    }
}

fn costliest(status: &Status) -> Option<&Trial> {
    status.trials.iter().max_by_key(|trial| trial.cpu_ms)
}

/// The runs of a task, up to [`LEAP`] times the cost of its first or of the agreed one.
#[derive(Serialize, Deserialize)]
pub struct Working {
    task: Task,
    agreed_ms: u64,
}

impl Runs for Working {
    const NAME: &'static str = "experiment";
    /// `None` if it has stopped before costlier runs.
    type Outcome = Option<Outcome>;
    type Interim = Status;

    fn run(self, watch: &Watch<Status>) -> Result<Option<Outcome>, String> {
        let (Self { task, agreed_ms }, has_files) = (self, browser().is_none());
        if has_files {
            task.write_inputs()?;
        }
        let (started, cancel) = (Instant::now(), &watch.monitor(1)?.cancel);
        let has_range = matches!(&task.request, Request::Find { search, .. } if search.field.contains('='));
        let first = std::sync::OnceLock::new();
        let tell = &|status: Status| {
            let leaps = costliest(&status).is_some_and(|trial| {
                trial.cpu_ms
                    > LEAP.saturating_mul(agreed_ms.max(*first.get_or_init(|| status.trials[0].cpu_ms)))
                    && !has_range
            });
            // Nothing is told after the value that it asks about.
            if !cancel.fetch_or(leaps, Ordering::Relaxed) {
                watch.tell(status);
            }
        };
        let clock_s = &|| started.elapsed().as_secs_f64();
        let (options, cache) = (RunOptions::new(all_cores(), clock_s), cache_folder());
        let answer =
            task.request.answer(&Host { options, has_files, cache, scenarios: &task.inputs, cancel, tell });
        // The user has not written the files that an error would quote.
        let answer = answer
            .map_err(|error| error.downcast_ref().map_or_else(|| error.to_string(), check::in_words))?;
        Ok(answer.map(Outcome::from))
    }
}
