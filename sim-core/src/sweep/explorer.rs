//! Makes a sweep's runs without a folder, from coarse to fine, and shows them as they finish.
//!
//! Must never be true: that a finished sweep differs from the one that `sweep run` makes.

use super::cache::Cache;
use super::calibrations::Calibrations;
use super::key::run_key;
use super::load::Sweep;
use super::merge::{Merged, PointRuns, has_enough};
use super::producer::{Made, Producer};
use super::runner::{failed, guarded, simulate};
use super::store::RunFile;
use super::workers::{self, lock};
use sim_engine::simulation::Resources;
use sim_engine::simulation::experiment::{Hosting, Role};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::model::Model;
use sim_report::economy::VenueView;
use sim_scenario::ScenarioError;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

/// Each venue's name, and its share of the served actions.
pub type Shares = Vec<(String, f64)>;

/// A finished run, with its shares if it is a forecast.
#[derive(Clone)]
struct Known {
    run: RunFile,
    shares: Shares,
}

/// Keeps its runs and calibrations from one sweep to the next. Several threads may use it at once, and then make each run once.
pub struct Explorer {
    hosting: Hosting,
    shared: Resources,
    calibrations: Calibrations,
    known: Mutex<BTreeMap<String, Arc<Mutex<Option<Known>>>>>,
}

impl Explorer {
    /// An explorer that has made no run yet.
    pub fn new(hosting: Hosting) -> Self {
        Self::calibrated(hosting, "")
    }

    /// The same, with calibrations that an explorer of this engine has [measured](Self::measured).
    pub fn calibrated(hosting: Hosting, measured: &str) -> Self {
        let calibrations = Calibrations::new(measured, Cache::open(hosting.cache.as_deref()));
        let shared = Resources::default();
        shared.calibrations.keep_in(calibrations.clone());
        Self { hosting, shared, calibrations, known: Mutex::default() }
    }

    /// The calibrations that it has measured itself, one on each line.
    pub fn measured(&self) -> String {
        self.calibrations.measured()
    }

    /// The runs of a sweep that pins no contents, made `jobs` at a time; `None` if it was cancelled. Every point gets a seed before any gets
    /// the next. `show` is given the runs so far after each one.
    ///
    /// # Errors
    /// A point does not resolve.
    pub fn fill(
        &self,
        sweep: &Sweep,
        jobs: NonZeroUsize,
        cancel: &AtomicBool,
        show: &(dyn Fn(&Merged) + Sync),
    ) -> Result<Option<Merged>, ScenarioError> {
        assert!(!sweep.pin_contents, "only the folder of a sweep keeps contents");
        // Executed blocks take much memory, so they are freed at the end.
        let resources = Resources { executions: Resources::default().executions, ..self.shared.clone() };
        // Resources know recorded blocks by their paths, and the files may change between two sweeps.
        let producers =
            [resources, Resources::default()].map(|resources| Producer::new(&self.hosting, resources));
        let producer_for = |model: &Model| {
            &producers[usize::from(model.chains.iter().any(|chain| chain.workload.recorded().is_some()))]
        };
        let points = (0..sweep.points.len()).map(|point| PointRuns { point, runs: Vec::new() }).collect();
        let missing = coarse_to_fine(sweep).into_iter().map(|point| (point, 0)).collect();
        let merged = Mutex::new(Merged { points, missing, ..Merged::default() });
        while !cancel.load(Ordering::Relaxed) {
            let wanted = lock(&merged).missing.clone();
            if wanted.is_empty() {
                return Ok(Some(lock(&merged).clone()));
            }
            workers::map(wanted, jobs, |&mut (point, replication), _| {
                if !cancel.load(Ordering::Relaxed)
                    && let model = sweep.model(point, replication)?
                    && let Some(run) = self.run(producer_for(&model), &model, cancel)
                {
                    let mut merged = lock(&merged);
                    merged.points[point].runs.push(run);
                    let at = merged.missing.iter().position(|job| job.0 == point).expect("it was wanted");
                    if has_enough(sweep, point, merged.points[point].runs.iter()) {
                        merged.missing.remove(at);
                    } else {
                        merged.missing[at].1 += 1;
                    }
                    show(&merged);
                }
                Ok::<_, ScenarioError>(Some(()))
            })?;
        }
        Ok(None)
    }

    /// The mean shares in forecasts that it has made; empty for other runs.
    pub fn shares(&self, runs: &[RunFile]) -> Shares {
        let of_run = |run: &RunFile| {
            let slot = Arc::clone(lock(&self.known).get(&run.key)?);
            lock(&slot).as_ref().map(|known| known.shares.clone()).filter(|shares| !shares.is_empty())
        };
        let by_run: Vec<Shares> = runs.iter().filter_map(of_run).collect();
        let mean =
            |venue: usize| by_run.iter().map(|shares| shares[venue].1).sum::<f64>() / by_run.len() as f64;
        by_run
            .first()
            .into_iter()
            .flatten()
            .enumerate()
            .map(|(at, (name, _))| (name.clone(), mean(at)))
            .collect()
    }

    fn run(&self, producer: &Producer<'_>, model: &Model, cancel: &AtomicBool) -> Option<RunFile> {
        let key = run_key(model, None);
        let slot = Arc::clone(lock(&self.known).entry(key.clone()).or_default());
        let mut known = lock(&slot);
        // The cache lacks the shares of a forecast, but has its calibration.
        if known.is_none() && !model.run.is_forecast {
            *known = producer.find(&key).map(|found| Known { run: found.run, shares: Shares::new() });
        }
        if known.is_none() {
            *known = Some(match guarded(|| simulate(producer, &key, model, Role::Arm(None), cancel)) {
                Ok(Made { run, record, .. }) => {
                    let venues = VenueView::all(&record).filter(|_| model.run.is_forecast);
                    let shares = venues.map(|venue| (venue.name(), venue.share().unwrap_or(0.0))).collect();
                    Known { run: run.run, shares }
                }
                Err(_) if cancel.load(Ordering::Relaxed) => return None,
                Err(error) => Known { run: failed(&key, model, false, error), shares: Shares::new() },
            });
        }
        known.as_ref().map(|known| known.run.clone())
    }
}

/// The points of a sweep, beginning with its corners. Each later group halves the gaps on every axis.
fn coarse_to_fine(sweep: &Sweep) -> Vec<usize> {
    let depth_of = |point: &usize| {
        let values = sweep.axes.iter().zip(&sweep.points[*point].values);
        let depths = values.filter_map(|(axis, value)| {
            let at = axis.values.iter().position(|listed| Some(listed) == value.as_ref())?;
            Some(depth(at, axis.values.len()))
        });
        depths.max()
    };
    let mut points: Vec<usize> = (0..sweep.points.len()).collect();
    points.cold_sort_by(|a, b| (depth_of(a), a).cmp(&(depth_of(b), b)));
    points
}

/// How often `0..count` is bisected until `at` is an end of a part.
fn depth(at: usize, count: usize) -> u32 {
    let (mut low, mut high, mut bisections) = (0, count - 1, 0);
    while at != low && at != high {
        *(if at < low.midpoint(high) { &mut high } else { &mut low }) = low.midpoint(high);
        bisections += 1;
    }
    bisections
}
