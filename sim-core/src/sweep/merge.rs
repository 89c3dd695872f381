//! Collects a sweep's runs from one or more folders, in design order.
//!
//! The stop rule, applied to the replications in order, decides which of them count. Other runs in a folder, and which process
//! wrote them, do not matter.

use super::budget;
use super::contents::Recipe;
use super::engines::{Maker, Others, Whose};
use super::load::{Replications, Sweep};
use super::outputs::back_up;
use super::run::run_key;
use super::store::{ENGINE, RunFile, RunLookup, RunOutcome, Store, StoreError};
use sim_report::inference::Intervals;
use sim_report::metrics::{self, Metric, Missing};
use sim_report::precision::{Bounds, Observation};
use sim_scenario::ScenarioError;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// A point with the replications that count, in their order.
#[derive(Clone, Debug, PartialEq)]
pub struct PointRuns {
    /// Position of the point.
    pub point: usize,
    /// Its runs.
    pub runs: Vec<RunFile>,
}

impl PointRuns {
    /// A metric over the replications that have it.
    pub fn values(&self, metric: &Metric) -> Vec<f64> {
        self.paired(metric).into_iter().flatten().collect()
    }

    /// A metric by replication; `None` if the run has no value.
    pub fn paired(&self, metric: &Metric) -> Vec<Option<f64>> {
        self.observations(metric).into_iter().map(|observation| Some(observation?.value)).collect()
    }

    /// A metric with its sample size by replication; `None` if the run has no value.
    pub fn observations(&self, metric: &Metric) -> Vec<Option<Observation>> {
        self.runs.iter().map(|run| RunMetric::of(run, metric).value()).collect()
    }

    /// The number of successful runs without a value, such as an unreached percentile or the mean of no samples.
    pub fn without(&self, metric: &Metric) -> usize {
        self.runs.iter().filter(|run| RunMetric::of(run, metric) == RunMetric::Absent).count()
    }

    /// Why some successful run has no value of a metric. A failure outweighs the other reasons.
    pub fn missing(&self, metric: &Metric) -> Option<Missing> {
        let of_run = |run: &RunFile| match &run.outcome {
            RunOutcome::Done { metrics, .. } => metrics.get(metric).missing(),
            RunOutcome::Failed { .. } => None,
        };
        self.runs.iter().filter_map(of_run).max()
    }

    /// The estimated bottleneck that at least half of its runs have, if they are congested.
    pub fn bottleneck(&self) -> Option<&str> {
        let named = self.runs.iter().filter_map(|run| match &run.outcome {
            RunOutcome::Done { metrics, .. } => metrics.congestion(),
            RunOutcome::Failed { .. } => None,
        });
        named.clone().find(|name| 2 * named.clone().filter(|other| other == name).count() >= self.runs.len())
    }

    /// Whether a metric grows without bound at this point.
    pub fn is_unbounded(&self, metric: &Metric) -> bool {
        self.missing(metric) == Some(Missing::Unbounded)
    }

    /// Whether there is a successful run and all such runs have the metric. Otherwise no mean is reported, because omitting
    /// unreached values would bias it favourably.
    pub fn has(&self, metric: &Metric) -> bool {
        self.without(metric) == 0 && self.runs.iter().any(|run| RunMetric::of(run, metric).value().is_some())
    }

    /// The mean of a metric with its confidence interval; `None` if the point lacks the metric.
    pub fn bounds(&self, metric: &Metric, intervals: &mut Intervals) -> Option<Bounds> {
        let runs: Vec<Observation> = self.observations(metric).into_iter().flatten().collect();
        self.has(metric).then(|| Bounds::of(metric, &runs, intervals)).flatten()
    }

    /// Whether the runs have the sample sizes that the intervals of shares and tails need.
    pub(super) fn has_sample_sizes(&self) -> bool {
        self.without(metrics::BLOCKS_MEASURED) == 0
    }
}

/// A metric of a run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum RunMetric {
    Is(Observation),
    /// The run succeeded but has no value.
    Absent,
    /// The run failed.
    Failed,
}

impl RunMetric {
    fn of(run: &RunFile, metric: &Metric) -> Self {
        match &run.outcome {
            RunOutcome::Done { metrics, .. } => {
                Observation::of(metric, metrics).map_or(Self::Absent, Self::Is)
            }
            RunOutcome::Failed { .. } => Self::Failed,
        }
    }

    fn value(self) -> Option<Observation> {
        if let Self::Is(value) = self { Some(value) } else { None }
    }
}

/// A sweep's runs.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Merged {
    /// Every point, in the order of the design.
    pub points: Vec<PointRuns>,
    /// Required runs that are missing: point, replication.
    pub missing: Vec<(usize, u32)>,
    /// Damaged run files.
    pub damaged: Vec<PathBuf>,
    /// Runs found in more than one folder, with the same result.
    pub repeated: usize,
    /// The engine that produced them, if it is not this one.
    pub maker: Option<Maker>,
}

impl Merged {
    /// Whether no run is missing.
    pub fn is_complete(&self) -> bool {
        self.missing.is_empty()
    }

    /// The engine that made the runs.
    pub fn made_by(&self) -> Maker {
        self.maker.clone().unwrap_or_else(Maker::this)
    }

    /// Whether any point has more than one run, which confidence intervals require.
    pub fn is_replicated(&self) -> bool {
        self.points.iter().any(|point| point.runs.len() > 1)
    }

    /// The number of runs present.
    pub fn runs(&self) -> usize {
        self.points.iter().map(|point| point.runs.len()).sum()
    }

    /// The names of its runs, each with its engine.
    pub(super) fn run_names(&self) -> BTreeSet<String> {
        let runs = self.points.iter().flat_map(|point| &point.runs);
        runs.map(|run| format!("{}/{}", run.engine, run.key)).collect()
    }

    /// Runs that failed: point, replication, error.
    pub fn failed(&self) -> Vec<(usize, u32, &str)> {
        let mut failed = Vec::new();
        for point in &self.points {
            for (replication, run) in point.runs.iter().enumerate() {
                if let RunOutcome::Failed { error } = &run.outcome {
                    failed.push((point.point, replication as u32, error.as_str()));
                }
            }
        }
        failed
    }
}

/// Runs cannot be merged.
#[derive(Debug, thiserror::Error)]
pub enum MergeError {
    /// A point's model cannot be resolved.
    #[error(transparent)]
    Scenario(#[from] ScenarioError),
    /// A folder cannot be read.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// Two folders hold different results for one run.
    #[error(
        "{} and {} are the same run of the same engine with different results: one of them was changed, or the \
         engine is not deterministic on one of the machines; nothing was merged", .first.display(), .second.display()
    )]
    Conflict {
        /// The first file.
        first: PathBuf,
        /// The second file.
        second: PathBuf,
    },
    /// There are no runs of the requested engine.
    #[error("there are no runs of an engine {wanted}{}", known(.makers))]
    NoMaker {
        /// The requested engine.
        wanted: String,
        /// The engines that have runs.
        makers: Vec<Maker>,
    },
}

fn known(makers: &[Maker]) -> String {
    let names: Vec<String> = makers.iter().map(ToString::to_string).collect();
    if names.is_empty() { String::new() } else { format!("; there are runs of {}", names.join(", ")) }
}

/// Looks up the runs of a point.
pub(super) trait Finder {
    /// Whether this program can make the runs that it does not find.
    fn can_be_continued(&self) -> bool {
        false
    }

    /// Returns the run if it exists, and records other findings in `merged`.
    fn find(
        &mut self,
        point: usize,
        replication: u32,
        merged: &mut Merged,
    ) -> Result<Option<RunFile>, MergeError>;
}

/// Merges this engine's runs of a sweep from `stores`.
///
/// # Errors
/// [`MergeError`]. Missing and damaged runs are reported in the result, not as errors.
pub fn merge(sweep: &Sweep, stores: &[Store]) -> Result<Merged, MergeError> {
    let begun = stores.first().map_or(Cow::Borrowed(sweep), |store| store.begun(sweep));
    if begun.check_resolved().is_err() {
        // Without models the runs have no names, and are found like those of another engine.
        return gather(&begun, &mut Others::new(&begun, stores, ENGINE)?);
    }
    gather(&begun, &mut ThisEngine { sweep: &begun, stores, recipe: None })
}

/// Merges one engine's runs from `stores`. Runs of different engines are never mixed.
///
/// # Errors
/// As [`merge`], or if the requested engine has no runs.
pub fn merge_of(sweep: &Sweep, stores: &[Store], whose: &Whose) -> Result<Merged, MergeError> {
    let begun = stores.first().map_or(Cow::Borrowed(sweep), |store| store.begun(sweep));
    let mut makers: Vec<Maker> = Vec::new();
    for (maker, _) in stores.iter().flat_map(Store::makers) {
        if !makers.contains(&maker) {
            makers.push(maker);
        }
    }
    let merged_of = |maker: &Maker| -> Result<Merged, MergeError> {
        if maker.is_this() {
            return merge(&begun, stores);
        }
        let mut merged = gather(&begun, &mut Others::new(&begun, stores, &maker.engine)?)?;
        merged.maker = Some(maker.clone());
        Ok(merged)
    };
    if let Whose::Of(wanted) = whose {
        let matching =
            makers.iter().find(|maker| !wanted.is_empty() && maker.engine.starts_with(wanted.as_str()));
        return match matching {
            Some(maker) => merged_of(maker),
            None => Err(MergeError::NoMaker { wanted: wanted.clone(), makers }),
        };
    }
    let mut best = merge(&begun, stores)?;
    for maker in makers.iter().filter(|maker| !maker.is_this()) {
        if best.is_complete() {
            break;
        }
        let merged = merged_of(maker)?;
        if merged.runs() > best.runs() {
            best = merged;
        }
    }
    Ok(best)
}

fn gather(sweep: &Sweep, finder: &mut dyn Finder) -> Result<Merged, MergeError> {
    let mut merged = Merged::default();
    let (min, max) = sweep.replications.bounds();
    // Another version may have had another default, so all the runs that it made count.
    let takes_all =
        matches!(sweep.replications, Replications::UntilResolved { .. }) && !finder.can_be_continued();
    for point in 0..sweep.points.len() {
        let mut runs: Vec<RunFile> = Vec::new();
        let mut whole = true;
        for replication in 0..max {
            if replication >= min && (!whole || !takes_all && has_enough(sweep, point, runs.iter())) {
                break;
            }
            match finder.find(point, replication, &mut merged)? {
                Some(run) => runs.push(run),
                None if takes_all && replication >= min => break,
                None => {
                    whole = false;
                    merged.missing.push((point, replication));
                }
            }
        }
        merged.points.push(PointRuns { point, runs });
    }
    Ok(merged)
}

/// This engine's runs, by their names.
struct ThisEngine<'s> {
    sweep: &'s Sweep,
    stores: &'s [Store],
    recipe: Option<Recipe>,
}

impl Finder for ThisEngine<'_> {
    fn can_be_continued(&self) -> bool {
        true
    }

    fn find(
        &mut self,
        point: usize,
        replication: u32,
        merged: &mut Merged,
    ) -> Result<Option<RunFile>, MergeError> {
        let recipe = match self.recipe.take().filter(|recipe| recipe.is_of(point)) {
            Some(recipe) => recipe,
            None => Recipe::new(self.sweep, point)?,
        };
        let (model, source) = recipe.at(self.sweep, replication);
        self.recipe = Some(recipe);
        find(self.stores, &run_key(&model, source.as_ref()), merged)
    }
}

/// The run of this name from any folder.
fn find(stores: &[Store], key: &str, merged: &mut Merged) -> Result<Option<RunFile>, MergeError> {
    let mut first: Option<(RunFile, &Store)> = None;
    for store in stores {
        match store.find(key)? {
            RunLookup::Absent => {}
            RunLookup::Damaged => merged.damaged.push(store.run_path(key)),
            RunLookup::Run(run) => match &first {
                None => first = Some((*run, store)),
                Some((known, _)) if known.same_result(&run) => merged.repeated += 1,
                Some((_, other)) => {
                    let (first, second) = (other.run_path(key), store.run_path(key));
                    return Err(MergeError::Conflict { first, second });
                }
            },
        }
    }
    Ok(first.map(|(run, _)| run))
}

impl Store {
    /// Copies this engine's runs that only `other` has, or that failed only here. Returns their number.
    ///
    /// # Errors
    /// A folder cannot be used, or the two hold different results for one run.
    pub fn copy_runs_from(&self, other: &Self) -> Result<usize, MergeError> {
        self.create_runs()?;
        let is_done = |run: &RunFile| matches!(run.outcome, RunOutcome::Done { .. });
        let mut copied = 0;
        for path in other.files_of(ENGINE) {
            let key = path.file_stem().unwrap_or_default().to_string_lossy();
            let Ok(theirs) = other.find_stored(&key)? else { continue };
            match self.find(&key)? {
                RunLookup::Run(ours) if !is_done(&theirs.run) || ours.same_result(&theirs.run) => {}
                RunLookup::Run(ours) if is_done(&ours) => {
                    return Err(MergeError::Conflict { first: self.run_path(&key), second: path });
                }
                replaced => {
                    if replaced == RunLookup::Damaged {
                        back_up(&self.dir, "run", &self.run_path(&key))?;
                    }
                    self.keep_stored(&theirs)?;
                    copied += 1;
                }
            }
        }
        Ok(copied)
    }
}

/// Whether these replications of a point, in their order, are all that it needs.
pub(super) fn has_enough<'r>(sweep: &Sweep, point: usize, runs: impl Iterator<Item = &'r RunFile>) -> bool {
    match &sweep.replications {
        Replications::UntilResolved { .. } => budget::is_enough(sweep, point, &runs.collect::<Vec<_>>()),
        rule => enough(rule, &numbers_of(rule, runs)),
    }
}

/// The stop rule's metric over runs.
pub(super) fn numbers_of<'r>(rule: &Replications, runs: impl Iterator<Item = &'r RunFile>) -> Vec<RunMetric> {
    match rule {
        Replications::UntilWidth { metric, .. } => runs.map(|run| RunMetric::of(run, metric)).collect(),
        _ => runs.map(|_| RunMetric::Absent).collect(),
    }
}

/// Whether these replications, in their order, are enough for a written rule.
fn enough(rule: &Replications, so_far: &[RunMetric]) -> bool {
    let (n, (min, max)) = (so_far.len() as u32, rule.bounds());
    n >= max || (n >= min && is_settled(rule, so_far))
}

/// Whether further replications are useless: the confidence interval is narrow enough, or every run failed. If a run lacks the
/// metric, its value is unbounded, so no interval is narrow enough.
pub(super) fn is_settled(rule: &Replications, so_far: &[RunMetric]) -> bool {
    let Replications::UntilWidth { ref metric, relative, confidence, .. } = *rule else { return true };
    if so_far.contains(&RunMetric::Absent) {
        return false;
    }
    let runs: Vec<Observation> = so_far.iter().filter_map(|number| number.value()).collect();
    Bounds::of(metric, &runs, &mut Intervals::new(confidence)).is_none_or(|bounds| {
        bounds.ends.is_some_and(|[low, high]| (high - low) / 2.0 <= relative * bounds.mean.abs())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_report::metrics::STALE_SHARE;

    fn until_narrow(metric: &Metric, min: u32) -> Replications {
        Replications::UntilWidth { metric: metric.clone(), relative: 0.1, confidence: 0.95, min, max: 5 }
    }

    fn is(value: f64) -> RunMetric {
        RunMetric::Is(Observation::sized(value, 10.0))
    }

    #[test]
    fn no_event_is_not_a_narrow_interval() {
        let rule = until_narrow(STALE_SHARE, 3);
        assert!(!enough(&rule, &[is(0.0); 3]));
    }

    #[test]
    fn the_stop_rule_looks_at_the_width_from_the_least_number_on() {
        let rule = until_narrow(metrics::VERIFIED_P50_MS, 3);
        let values = |list: &[f64]| list.iter().map(|v| is(*v)).collect::<Vec<_>>();
        assert!(!enough(&rule, &values(&[1.0, 1.0])));
        assert!(enough(&rule, &values(&[1.0, 1.0, 1.0])));
        assert!(!enough(&rule, &values(&[1.0, 2.0, 3.0])));
        assert!(enough(&rule, &values(&[1.0, 2.0, 3.0, 1.0, 2.0])));
        assert!(enough(&Replications::Fixed(2), &[RunMetric::Absent; 2]));
    }

    #[test]
    fn what_was_never_reached_asks_for_more_replications_and_what_failed_does_not() {
        let rule = until_narrow(metrics::VERIFIED_P50_MS, 2);
        let (is, absent, failed) = (is(1.0), RunMetric::Absent, RunMetric::Failed);
        assert!(!enough(&rule, &[absent; 4]) && enough(&rule, &[absent; 5]));
        assert!(!enough(&rule, &[is, is, absent]), "two equal values and one beyond all");
        assert!(enough(&rule, &[failed; 2]) && enough(&rule, &[is, failed, is]));
    }
}
