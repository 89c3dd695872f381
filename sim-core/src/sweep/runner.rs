//! Fills the folder of a sweep or a search. Sweeps, `find` and `sensitivity` choose the models; the runner looks for each in the
//! folder, claims it, gets it from the producer and stores it.
//!
//! A run that fails or panics is stored with its error. A folder that cannot be written ends the call. A run that another
//! call has claimed is postponed and waited for.
//!
//! Must never be true: that the number of threads or calls, or the order of runs, changes what is stored.

use super::claims::Claims;
use super::contents::{ContentsCache, is_made};
use super::key::run_key;
use super::outputs::back_up;
use super::producer::{Made, Producer};
use super::run::RunOptions;
use super::run_file::StoredRun;
use super::store::{ENGINE, RunFile, RunLookup, RunOutcome, Store, StoreError};
use super::workers::{self, lock};
use crate::{WriteOptions, write_results};
use sim_engine::simulation::Resources;
use sim_engine::simulation::experiment::{ExperimentError, Hosting, Role, RunProgress, Watch};
use sim_model::model::Model;
use sim_model::records::record::RunRecord;
use sim_report::analyse;
use sim_report::report::ReportMeta;
use std::cell::Cell;
use std::num::NonZeroUsize;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Condvar, Mutex, PoisonError};

/// The flag of a call that cannot be cancelled.
pub(super) static NEVER: AtomicBool = AtomicBool::new(false);

/// What a command gives the runner.
pub(crate) struct RunnerInputs<'a> {
    pub store: &'a Store,
    pub options: &'a RunOptions<'a>,
    /// Counts the runs that this call makes.
    pub made: &'a AtomicUsize,
    /// Counts the runs that it finds in the folder or in the cache.
    pub found: &'a AtomicUsize,
    /// Stops the runs in progress, which are not stored, and starts no further ones.
    pub cancel: &'a AtomicBool,
    /// The title of the runs' own reports.
    pub name: &'a str,
    /// The question in these reports, by line.
    pub comment: &'a [String],
}

/// A run that is wanted.
pub(crate) struct RunRequest {
    pub model: Model,
    /// The run whose block contents it repeats.
    pub source: Option<Model>,
    /// See [`StoredRun::asked`].
    pub asked: Option<String>,
}

impl From<Model> for RunRequest {
    fn from(model: Model) -> Self {
        Self { model, source: None, asked: None }
    }
}

/// Where a run came from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RunOrigin {
    /// It was in the folder or in the cache.
    Found,
    /// Another call made it while this one waited.
    Shared,
    /// This call made it.
    Made,
    /// This call put it in place of a damaged file.
    Repaired,
}

pub(crate) struct Runner<'a> {
    call: &'a RunnerInputs<'a>,
    claims: &'a Claims,
    contents: ContentsCache<'a>,
    producer: &'a Producer<'a>,
    slots: Slots,
}

impl RunnerInputs<'_> {
    /// Joins the active calls on the folder, does `work`, and leaves.
    pub(crate) fn run<T, E: From<StoreError>>(
        &self,
        work: impl FnOnce(&Runner<'_>) -> Result<T, E>,
    ) -> Result<T, E> {
        let store = self.store;
        let (mut claims, mut hosting) = (Claims::alone(), Hosting::from(NonZeroUsize::MIN));
        let mut resources = Resources::default();
        if store.memory.is_none() {
            store.create_runs()?;
            (claims, resources.executions) = (Claims::join(store.claims())?, store.executions());
            (hosting.spool, hosting.streams_rollups) = (Some(store.dir.clone()), true);
        }
        hosting.cache.clone_from(&store.cache);
        let producer = &Producer::new(&hosting, resources);
        let contents = ContentsCache::new(store, producer, &claims, self.cancel);
        let slots = Slots { free: Mutex::new(self.options.jobs.get()), freed: Condvar::new() };
        let result =
            claims.while_alive(|| work(&Runner { call: self, claims: &claims, contents, producer, slots }));
        claims.leave(|claim| is_made(store, claim));
        result
    }
}

impl Runner<'_> {
    pub(super) fn store(&self) -> &Store {
        self.call.store
    }

    /// What its runs share.
    pub(super) fn resources(&self) -> &Resources {
        &self.producer.resources
    }

    /// The runs of `models`, in their order; `None` if the call was cancelled before all were there.
    pub(super) fn run_plans(&self, models: Vec<Model>) -> Result<Option<Vec<StoredRun>>, StoreError> {
        self.run_all(models.into_iter().map(RunRequest::from).collect())
    }

    /// The same for runs that may repeat the blocks of others.
    pub(super) fn run_all(&self, requests: Vec<RunRequest>) -> Result<Option<Vec<StoredRun>>, StoreError> {
        let runs = workers::map(requests, self.call.options.jobs, |request, postponed| {
            self.attempt(request, postponed, &|| false)
        })?;
        Ok(runs.into_iter().map(|run| Some(run?.0)).collect())
    }

    /// Runs `jobs` without keeping their runs in memory. `finished` gets each run and may choose a job that follows it. Once
    /// `should_stop`, it gets `None` for every run that is not in the folder.
    pub(crate) fn run_jobs<J: Send, E: From<StoreError> + Send>(
        &self,
        jobs: Vec<J>,
        should_stop: &(dyn Fn() -> bool + Sync),
        request: impl Fn(&J) -> Result<RunRequest, E> + Sync,
        finished: impl Fn(&J, Option<(StoredRun, RunOrigin)>) -> Option<J> + Sync,
    ) -> Result<(), E> {
        let attempt = |job: &mut J, mut postponed| {
            while let Some(run) = self.attempt(&request(job)?, postponed, should_stop)? {
                let Some(next) = finished(job, run) else { return Ok(Some(())) };
                (*job, postponed) = (next, false);
            }
            Ok(None)
        };
        workers::map(jobs, self.call.options.jobs, attempt).map(drop)
    }

    /// The results of numbered, concurrent searches that choose their own models. A search that another call has begun comes
    /// last, when most of its runs are there.
    pub(super) fn run_searches<R: Send>(
        &self,
        numbers: Vec<usize>,
        search: impl Fn(usize) -> R + Sync,
    ) -> Result<Vec<R>, StoreError> {
        workers::map(numbers, self.call.options.jobs, |number, postponed| {
            let name = format!("search-{number}");
            let claim = self.claims.claim(&name)?;
            Ok((claim.is_some() || postponed).then(|| search(*number)))
        })
    }

    /// `None` if another call is making the run; `Some(None)` if it is missing and the call should stop.
    fn attempt(
        &self,
        request: &RunRequest,
        postponed: bool,
        should_stop: &dyn Fn() -> bool,
    ) -> Result<Option<Option<(StoredRun, RunOrigin)>>, StoreError> {
        let RunnerInputs { store, options, made, found, cancel, .. } = self.call;
        let is_cancelled = || cancel.load(Ordering::Relaxed);
        let key = run_key(&request.model, request.source.as_ref());
        let is_wanted_again = |run: &RunFile| match run.outcome {
            RunOutcome::Failed { .. } => options.retry_failed,
            RunOutcome::Done { .. } => options.reports && !store.has_report(&key),
        };
        let damaged = Cell::new(false);
        let find = || match store.find_stored(&key)? {
            Ok(stored) if !is_wanted_again(&stored.run) => {
                found.fetch_add(1, Ordering::Relaxed);
                Ok(Some(Some((stored, if postponed { RunOrigin::Shared } else { RunOrigin::Found }))))
            }
            other => {
                damaged.set(matches!(other, Err(RunLookup::Damaged)));
                Ok((is_cancelled() || should_stop()).then_some(None))
            }
        };
        let make = || {
            let (mut stored, origin) = self.obtain(request, &key)?;
            if is_cancelled() && matches!(stored.run.outcome, RunOutcome::Failed { .. }) {
                return Ok(None);
            }
            stored.asked.clone_from(&request.asked);
            if damaged.get() {
                back_up(&store.dir, "run", &store.run_path(&key))?;
            }
            store.keep_stored(&stored)?;
            let origin = if damaged.get() { RunOrigin::Repaired } else { origin };
            (if origin == RunOrigin::Found { found } else { made }).fetch_add(1, Ordering::Relaxed);
            Ok(Some((stored, origin)))
        };
        // The slot comes first, so that a claimed run never waits here while another call is idle.
        let _slot = self.slots.take();
        self.claims.find_or_make(&key, find, make)
    }

    /// A run that the folder lacks.
    fn obtain(&self, request: &RunRequest, key: &str) -> Result<(StoredRun, RunOrigin), StoreError> {
        let RunOptions { reports, clock_s, .. } = *self.call.options;
        let (model, started_s) = (&request.model, clock_s());
        let timed = |mut stored: StoredRun| {
            stored.run.wall_seconds = clock_s() - started_s;
            (stored, RunOrigin::Made)
        };
        let is_source = request.source.as_ref().is_some_and(|source| run_key(source, None) == key);
        // A report needs the whole record.
        if !reports {
            if self.contents.made_run(key).is_none()
                && let Some(found) = self.producer.find(key)
            {
                return Ok((found, RunOrigin::Found));
            }
            if is_source {
                // If that fails, so does the run below, with its own message.
                drop(self.contents.get(model)?);
            }
            if let Some(made) = self.contents.made_run(key) {
                return Ok(timed(made));
            }
        }
        let source = request.source.as_ref().filter(|_| !is_source);
        let made = (source.map(|source| self.contents.get(source)).transpose()?.transpose())
            .map_err(|error| format!("the run whose blocks it repeats: {error}"))
            .and_then(|pinned| guarded(|| self.make(key, model, Role::Arm(pinned))));
        Ok(timed(made.unwrap_or_else(|error| {
            let run = failed(key, model, source.is_some(), error);
            StoredRun { run, asked: None, verified_ms: Vec::new() }
        })))
    }

    fn make(&self, key: &str, model: &Model, role: Role) -> Result<StoredRun, String> {
        let Made { run, record, .. } = simulate(self.producer, key, model, role, self.call.cancel)?;
        if self.call.options.reports {
            self.write_report(key, &[record]);
        }
        Ok(run)
    }

    fn write_report(&self, key: &str, records: &[RunRecord]) {
        let meta = ReportMeta {
            scenario_name: self.call.name.to_owned(),
            question: self.call.comment.join("\n"),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            ..ReportMeta::default()
        };
        let options = WriteOptions { overwrite: true, ..WriteOptions::default() };
        // The run counts even if its report cannot be written.
        let _ = write_results(&self.call.store.report_path(key), records, &analyse(records), &meta, &options);
    }
}

/// A semaphore: concurrent searches must not make more than [`RunOptions::jobs`] runs at a time between them.
struct Slots {
    free: Mutex<usize>,
    freed: Condvar,
}

struct Slot<'a>(&'a Slots);

impl Slots {
    fn take(&self) -> Slot<'_> {
        *self
            .freed
            .wait_while(lock(&self.free), |free| *free == 0)
            .unwrap_or_else(PoisonError::into_inner) -= 1;
        Slot(self)
    }
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        *lock(&self.0.free) += 1;
        self.0.freed.notify_one();
    }
}

/// A run that has ended with an error.
pub(super) fn failed(key: &str, model: &Model, pinned: bool, error: String) -> RunFile {
    let (key, engine, outcome) = (key.to_owned(), ENGINE.to_owned(), RunOutcome::Failed { error });
    RunFile { key, engine, seed: model.seed, pinned, outcome, wall_seconds: 0.0 }
}

/// Makes a run. Its error is a text that a folder can keep, unless `cancel` has caused it.
pub(super) fn simulate(
    producer: &Producer<'_>,
    key: &str,
    model: &Model,
    role: Role,
    cancel: &AtomicBool,
) -> Result<Made, String> {
    producer.make(key, model, role, Watch::new(&RunProgress::default(), cancel)).map_err(
        |error| match error {
            ExperimentError::Setup { error, .. } => error.to_string(),
            ExperimentError::Run { error, .. } => error.to_string(),
            ExperimentError::Cancelled => ExperimentError::Cancelled.to_string(),
        },
    )
}

/// Calls `f`; a panic inside becomes an error that says where.
pub(super) fn guarded<T>(f: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(f)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
        Err(format!("the simulator panicked, which is a bug: {text}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_in_a_run_is_an_error_with_its_words() {
        let index = std::hint::black_box(7);
        let broken = guarded(|| Ok([1, 2, 3][index]));
        assert!(broken.is_err_and(|e| e.contains("which is a bug: index out of bounds")));
        assert_eq!(guarded(|| Err::<(), _>("no such graph".to_owned())), Err("no such graph".to_owned()));
        assert_eq!(guarded(|| Ok(3)), Ok(3));
    }
}
