//! The runs of `run` and `compare`: for each seed, a base and the runs that are paired with it.
//!
//! Each run comes from memory, from the cache, or is made. A base that was found is simulated again only if a new run needs contents
//! that the cache lacks.

use super::key::run_key;
use super::producer::Producer;
use super::run_file::StoredRun;
use super::store::RunOutcome;
use super::workers::lock;
use sim_engine::simulation::Resources;
use sim_engine::simulation::experiment::{
    Contents, ExperimentError, Hosting, Role, RunProgress, Watch, note_other_blocks, repeats_blocks,
};
use sim_model::kernel::threads::in_parallel;
use sim_model::model::Model;
use sim_model::records::record::RunRecord;
use sim_model::records::warnings::RunWarning;
use sim_report::metrics::Values;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

/// What is kept of one run.
#[derive(Clone, Debug, PartialEq)]
pub struct RunExcerpt {
    /// Digest of the run.
    pub digest: String,
    /// The values of its metrics.
    pub metrics: Values,
    /// Warnings to check before trusting them.
    pub warnings: Vec<RunWarning>,
    /// Evenly spaced quantiles of the time until verified, from the minimum to the maximum, ms; empty if no block was.
    pub verified_ms: Vec<f64>,
}

impl From<StoredRun> for RunExcerpt {
    fn from(stored: StoredRun) -> Self {
        let RunOutcome::Done { digest, metrics, warnings } = stored.run.outcome else {
            unreachable!("only the folders of sweeps keep failed runs")
        };
        Self { digest, metrics, warnings, verified_ms: stored.verified_ms }
    }
}

type SharedContents = Arc<Mutex<Option<Contents>>>;

/// The runs of one call, over all seeds.
pub(crate) struct Experiment<'a> {
    hosting: &'a Hosting,
    cancel: &'a AtomicBool,
    /// Whether other runs are paired with its bases.
    has_arms: bool,
    /// Its genesis states and recorded blocks serve all seeds.
    shared: Resources,
    known: Mutex<BTreeMap<String, RunExcerpt>>,
    /// The contents of its bases, for later probes. Those of long runs would take too much memory.
    contents: Mutex<BTreeMap<String, SharedContents>>,
    /// The number of runs that it has simulated.
    pub made: AtomicUsize,
    /// The number of runs that it has taken from the cache.
    pub found: AtomicUsize,
}

impl<'a> Experiment<'a> {
    pub fn new(hosting: &'a Hosting, cancel: &'a AtomicBool, has_arms: bool) -> Self {
        let (shared, known, contents, made, found) = Default::default();
        Self { hosting, cancel, has_arms, shared, known, contents, made, found }
    }

    /// The runs that are paired with `base`. They share executed blocks, which are freed with the result.
    pub fn paired(&self, base: Model) -> Paired<'_> {
        let resources = Resources {
            economies: Arc::clone(&self.shared.economies),
            recorded: Arc::clone(&self.shared.recorded),
            calibrations: Arc::clone(&self.shared.calibrations),
            ..Resources::default()
        };
        let (producer, base_key) = (Producer::new(self.hosting, resources), run_key(&base, None));
        let contents = if base.is_long() {
            SharedContents::default()
        } else {
            Arc::clone(lock(&self.contents).entry(base_key.clone()).or_default())
        };
        Paired { experiment: self, producer, base, base_key, contents }
    }

    /// The runs of a base and of one other model. No later run is paired with that base, so its contents are freed.
    pub fn pair(&self, base: Model, other: &Model) -> Result<[RunExcerpt; 2], ExperimentError> {
        let paired = self.paired(base);
        lock(&self.contents).remove(&paired.base_key);
        Ok([paired.run(&paired.base)?, paired.run(other)?])
    }

    fn remember(&self, key: &str, run: StoredRun, counter: &AtomicUsize) -> RunExcerpt {
        counter.fetch_add(1, Ordering::Relaxed);
        let run = RunExcerpt::from(run);
        lock(&self.known).insert(key.to_owned(), run.clone());
        run
    }
}

/// One seed's base, and the runs that are paired with it.
pub(crate) struct Paired<'a> {
    experiment: &'a Experiment<'a>,
    producer: Producer<'a>,
    base: Model,
    base_key: String,
    contents: SharedContents,
}

impl Paired<'_> {
    fn key(&self, model: &Model) -> String {
        run_key(model, repeats_blocks(&self.base, model).then_some(&self.base))
    }

    /// The run of the baseline, or of another model with its seed.
    pub fn run(&self, model: &Model) -> Result<RunExcerpt, ExperimentError> {
        let (experiment, key, progress) = (self.experiment, self.key(model), RunProgress::default());
        if let Some(known) = lock(&experiment.known).get(&key) {
            return Ok(known.clone());
        }
        let watch = Watch::new(&progress, experiment.cancel);
        watch.check()?;
        if let Some(found) = self.producer.find(&key) {
            return Ok(experiment.remember(&key, found, &experiment.found));
        }
        Ok(self.make(&key, model, watch)?.0)
    }

    /// The runs of several models, made side by side. Of several failures, that of the earliest model is returned.
    pub fn runs(&self, models: &[Model]) -> Result<Vec<RunExcerpt>, ExperimentError> {
        in_parallel(models.len(), self.producer.hosting.threads, |at| self.run(&models[at]))
            .into_iter()
            .collect()
    }

    /// The whole record of a run.
    pub fn record(&self, model: &Model, watch: Watch<'_>) -> Result<RunRecord, ExperimentError> {
        watch.check()?;
        let (experiment, key) = (self.experiment, self.key(model));
        let found =
            self.producer.find(&key).and_then(|run| Some((run, self.producer.find_record(&key, model)?)));
        let mut record = if let Some((run, record)) = found {
            experiment.remember(&key, run, &experiment.found);
            watch.progress.finish(&record);
            record
        } else {
            let (_, mut record) = self.make(&key, model, watch)?;
            record.gather_transactions();
            if watch.progress.done.load(Ordering::Relaxed) {
                self.producer.keep_record(&key, &record);
            }
            record
        };
        if key != self.base_key {
            note_other_blocks(&self.base, &mut record);
        }
        Ok(record)
    }

    fn make(
        &self,
        key: &str,
        model: &Model,
        watch: Watch<'_>,
    ) -> Result<(RunExcerpt, RunRecord), ExperimentError> {
        let experiment = self.experiment;
        let role = if key != self.base_key {
            Role::Arm(repeats_blocks(&self.base, model).then(|| self.contents()).transpose()?)
        } else if experiment.has_arms {
            Role::Base
        } else {
            // A later call may add an arm. The contents of a long run would take the memory that it saves by streaming.
            Role::Alone { keeps_contents: self.producer.has_cache() && !model.is_long() }
        };
        let made = self.producer.make(key, model, role, watch)?;
        if made.contents.is_some() {
            *lock(&self.contents) = made.contents;
        }
        Ok((experiment.remember(key, made.run, &experiment.made), made.record))
    }

    fn contents(&self) -> Result<Contents, ExperimentError> {
        let (experiment, key) = (self.experiment, &self.base_key);
        // Held throughout, so that the other threads wait here.
        let mut contents = lock(&self.contents);
        if contents.is_none() {
            *contents = self.producer.find_contents(key);
        }
        if contents.is_none() {
            let progress = RunProgress::default();
            let made =
                self.producer.make(key, &self.base, Role::Base, Watch::new(&progress, experiment.cancel))?;
            experiment.remember(key, made.run, &experiment.made);
            *contents = made.contents;
        }
        Ok(contents.clone().unwrap_or_default())
    }
}
