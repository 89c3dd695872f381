//! Turns models into stored runs. Sweeps, `find`, `sensitivity` and `compare` choose the models; the runner looks for each in
//! the folder, claims it, simulates it and stores it.
//!
//! A run that fails or panics is stored with its error. A folder that cannot be written ends the call. A run that another
//! call has claimed is postponed and waited for.
//!
//! Must never be true: that the number of threads or calls, or the order of runs, changes what is stored.

use super::claims::Claims;
use super::contents::{ContentsCache, is_made};
use super::outputs::back_up;
use super::run::RunOptions;
use super::run_file::StoredRun;
use super::store::{ENGINE, RunFile, RunLookup, RunOutcome, Store, StoreError, hash};
use super::workers::{self, lock};
use crate::{WriteOptions, write_results};
use sim_engine::simulation::{Resources, Simulation, is_long};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::encode;
use sim_model::model::Model;
use sim_model::records::record::RunRecord;
use sim_model::records::rows::to_verified_ns;
use sim_model::workload::params::WorkloadPlan;
use sim_report::analyse;
use sim_report::measure::{measured_node_blocks, summarise};
use sim_report::metrics::values_of;
use sim_report::report::ReportMeta;
use std::borrow::Cow;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Condvar, Mutex, PoisonError};

/// What a command gives the runner.
pub(crate) struct RunnerInputs<'a> {
    pub store: &'a Store,
    pub options: &'a RunOptions<'a>,
    /// Counts the runs that this call makes.
    pub made: &'a AtomicUsize,
    /// Counts the runs that it finds in the folder.
    pub found: &'a AtomicUsize,
    /// The title of the runs' own reports.
    pub name: &'a str,
    /// The question in these reports, by line.
    pub comment: &'a [String],
    /// The runs come in pairs that follow each other on a thread. They share contents and executions in memory, and each
    /// stores the distribution of the time until verified in this many steps.
    pub pair_steps: Option<usize>,
}

/// A run that is wanted.
pub(crate) struct RunRequest {
    pub model: Model,
    /// The run whose block contents it repeats.
    pub source: Option<Model>,
    /// See [`StoredRun::asked`].
    pub asked: Option<String>,
}

/// Where a run came from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RunOrigin {
    /// It was in the folder.
    Found,
    /// Another call made it while this one waited.
    Shared,
    /// This call made it.
    Made,
    /// This call made it in place of a damaged file.
    Repaired,
}

pub(crate) struct Runner<'a> {
    call: &'a RunnerInputs<'a>,
    claims: &'a Claims,
    contents: ContentsCache<'a>,
    pub resources: Resources,
    slots: Slots,
}

impl RunnerInputs<'_> {
    /// Joins the active calls on the folder, does `work`, and leaves.
    pub(crate) fn run<T, E: From<StoreError>>(
        &self,
        work: impl FnOnce(&Runner<'_>) -> Result<T, E>,
    ) -> Result<T, E> {
        let store = self.store;
        store.create_runs()?;
        let claims = Claims::join(store.claims())?;
        let mut resources = Resources::default();
        if self.pair_steps.is_none() {
            resources.executions = store.executions();
        }
        let contents = ContentsCache::new(store, &resources, &claims);
        let slots = Slots { free: Mutex::new(self.options.jobs.get()), freed: Condvar::new() };
        let result =
            claims.while_alive(|| work(&Runner { call: self, claims: &claims, contents, resources, slots }));
        claims.leave(|claim| is_made(store, claim));
        result
    }
}

impl Runner<'_> {
    pub(super) fn store(&self) -> &Store {
        self.call.store
    }

    /// The runs of `models`, in their order.
    pub(super) fn run_plans(&self, models: Vec<Model>) -> Result<Vec<StoredRun>, StoreError> {
        let requests = models.into_iter().map(|model| RunRequest { model, source: None, asked: None });
        workers::map(requests, self.call.options.jobs, |request, postponed| {
            Ok(self.attempt(request, postponed, &|| false)?.flatten().map(|(stored, _)| stored))
        })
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
        let RunnerInputs { store, options, made, found: reused, .. } = self.call;
        let key = run_key(&request.model, request.source.as_ref());
        let is_wanted_again = |run: &RunFile| match run.outcome {
            RunOutcome::Failed { .. } => options.retry_failed,
            RunOutcome::Done { .. } => options.reports && !store.has_report(&key),
        };
        let damaged = Cell::new(false);
        let find = || match store.find_stored(&key)? {
            Ok(stored) if !is_wanted_again(&stored.run) => {
                reused.fetch_add(1, Ordering::Relaxed);
                Ok(Some(Some((stored, if postponed { RunOrigin::Shared } else { RunOrigin::Found }))))
            }
            other => {
                damaged.set(matches!(other, Err(RunLookup::Damaged)));
                Ok(should_stop().then_some(None))
            }
        };
        let make = || {
            let stored = self.make(request, &key)?;
            if damaged.get() {
                back_up(&store.dir, "run", &store.run_path(&key))?;
            }
            store.keep_stored(&stored)?;
            made.fetch_add(1, Ordering::Relaxed);
            Ok(Some((stored, if damaged.get() { RunOrigin::Repaired } else { RunOrigin::Made })))
        };
        // The slot comes first, so that a claimed run never waits here while another call is idle.
        let _slot = self.slots.take();
        self.claims.find_or_make(&key, find, make)
    }

    fn make(&self, request: &RunRequest, key: &str) -> Result<StoredRun, StoreError> {
        let RunRequest { model, source, asked } = request;
        let clock_s = self.call.options.clock_s;
        let started_s = clock_s();
        let contents = source.as_ref().map(|source| self.contents.get(source)).transpose()?.transpose();
        let (outcome, verified_ms) = contents
            .map_err(|error| format!("the run whose blocks it repeats: {error}"))
            .and_then(|pinned| self.measure(model, &Resources { pinned, ..self.resources.clone() }, key))
            .unwrap_or_else(|error| (RunOutcome::Failed { error }, Vec::new()));
        let run = RunFile {
            key: key.to_owned(),
            engine: ENGINE.to_owned(),
            seed: model.seed,
            pinned: source.is_some(),
            outcome,
            wall_seconds: clock_s() - started_s,
        };
        Ok(StoredRun { run, asked: asked.clone(), verified_ms })
    }

    /// The outcome of a model, and its [`StoredRun::verified_ms`].
    fn measure(
        &self,
        model: &Model,
        resources: &Resources,
        key: &str,
    ) -> Result<(RunOutcome, Vec<f64>), String> {
        let record = simulate(model, resources, Some(&self.call.store.dir), |simulation| {
            if self.call.pair_steps.is_some() && resources.pinned.is_none() {
                self.contents.offer(key, simulation.contents());
            }
            simulation.finish()
        })?;
        let verified_ms = self.call.pair_steps.map(|steps| verified_quantiles_ms(&record, steps));
        if self.call.options.reports {
            let records = std::slice::from_ref(&record);
            let meta = ReportMeta {
                scenario_name: self.call.name.to_owned(),
                question: self.call.comment.join("\n"),
                version: env!("CARGO_PKG_VERSION").to_owned(),
                ..ReportMeta::default()
            };
            let options = WriteOptions { overwrite: true, ..WriteOptions::default() };
            // The run counts even if its report cannot be written.
            let _ =
                write_results(&self.call.store.report_path(key), records, &analyse(records), &meta, &options);
        }
        let summary = summarise(&record);
        let metrics = values_of(&summary);
        let warnings = summary.warnings.clone();
        let outcome = RunOutcome::Done { digest: record.digest, metrics, warnings };
        Ok((outcome, verified_ms.unwrap_or_default()))
    }
}

/// Quantiles at 0, 1/`steps`, ... 1; none if no block was verified.
fn verified_quantiles_ms(record: &RunRecord, steps: usize) -> Vec<f64> {
    let times = measured_node_blocks(record).filter_map(|(nb, block)| to_verified_ns(record, nb, block));
    let mut times: Vec<u64> = times.collect();
    times.cold_sort();
    let Some(last) = times.len().checked_sub(1) else { return Vec::new() };
    (0..=steps).map(|step| times[step * last / steps] as f64 / 1e6).collect()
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

/// Runs a model to its end and `read`s the simulation. A long run streams to the folder `spool`.
pub(super) fn simulate<T>(
    model: &Model,
    resources: &Resources,
    spool: Option<&Path>,
    read: impl FnOnce(Simulation) -> T,
) -> Result<T, String> {
    guarded(|| {
        let mut simulation =
            Simulation::with_resources(model.clone(), resources).map_err(|e| e.to_string())?;
        if let Some(folder) = spool.filter(|_| is_long(model)) {
            simulation.stream_to(folder, resources.pinned.is_none());
        }
        spool.into_iter().for_each(|folder| simulation.stream_rollups_to(folder));
        simulation.run().map_err(|e| e.to_string())?;
        Ok(read(simulation))
    })
}

/// Calls `f`; a panic inside becomes an error that says where.
fn guarded<T>(f: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(f)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
        Err(format!("the simulator panicked, which is a bug: {text}"))
    })
}

/// Name of a run: a hash of what determines its result, except for the engine.
pub fn run_key(model: &Model, source: Option<&Model>) -> String {
    let mut model = Cow::Borrowed(model);
    // Recorded blocks count by their contents, so that a folder finds its runs wherever the files are.
    if model.chains.iter().any(|chain| chain.workload.recorded().is_some()) {
        for chain in &mut model.to_mut().chains {
            if let WorkloadPlan::Blocks(recorded) | WorkloadPlan::Fused(recorded) = &mut chain.workload {
                recorded.files.iter_mut().for_each(|file| *file = file_hash(Path::new(file)));
            }
        }
    }
    let mut text = encode::json(&*model).unwrap_or_default();
    if let Some(source) = source {
        text.push_str("\npinned ");
        text.push_str(&run_key(source, None));
    }
    hash(text.as_bytes())
}

/// The cached hash of a file's bytes, or of its absence if it cannot be read.
fn file_hash(path: &Path) -> String {
    static KNOWN: Mutex<BTreeMap<PathBuf, String>> = Mutex::new(BTreeMap::new());
    let mut known = lock(&KNOWN);
    let read = || std::fs::read(path).map_or_else(|_| "absent".to_owned(), |bytes| hash(&bytes));
    known.entry(path.to_owned()).or_insert_with(read).clone()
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
