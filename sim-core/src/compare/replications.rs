//! Two scenarios run many times in pairs: both with the same seed, the second repeating the first's block contents where
//! it has the same workload. What they share cancels out of the differences.

use super::side::Side;
use crate::sweep::load::replication_seed;
use crate::sweep::paired::Experiment;
use crate::sweep::tables::CONFIDENCE;
use crate::sweep::{budget, workers};
use sim_engine::simulation::experiment::{ExperimentError, Hosting, repeats_blocks};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::stats::mean;
use sim_model::model::Model;
use sim_model::records::format::visible;
use sim_model::records::warnings::RunWarning;
use sim_report::inference::Intervals;
use sim_report::metrics::{self, Metric, Prominence};
use sim_report::outcome::{ArmRuns, Estimate};
use sim_report::precision::{Bounds, Difference, Observation, Pairs};
use sim_report::report::warnings::of_runs;
use sim_report::seeds::{BUDGET, Resolution};
use sim_report::sentence::{on_appeals, predicate};
use sim_report::warnings::RunWarningKind;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

pub use crate::sweep::paired::RunExcerpt;
pub use crate::sweep::producer::STEPS;

/// One pair of runs.
#[derive(Clone, Debug, PartialEq)]
pub struct RunPair {
    /// Seed of both.
    pub seed: u64,
    /// The first and the second.
    pub runs: [RunExcerpt; 2],
}

/// A metric over all pairs.
#[derive(Clone, Debug, PartialEq)]
pub struct MetricComparison {
    /// The metric.
    pub metric: Metric,
    /// Mean of the first and of the second, over pairs in which both have it.
    pub means: [Bounds; 2],
    /// Second minus first, by pair.
    pub difference: Difference,
    /// The difference over the first's mean, and the ends of its interval; `None` where that mean is zero. An end is `None` if the
    /// seeds do not bound it.
    pub relative: Option<[Option<f64>; 3]>,
    /// See [`Pairs::gain_of_pairing`].
    pub gain_of_pairing: Option<f64>,
}

/// All pairs of a comparison.
#[derive(Clone, Debug, PartialEq)]
pub struct ReplicatedComparison {
    /// The names of the two sides.
    pub labels: [String; 2],
    /// Root of the seeds.
    pub seed: u64,
    /// The second repeated the first's block contents.
    pub pinned: bool,
    /// Whether the second has the first's fitted appeals, if both have fitted ones.
    pub keeps_appeals: Option<bool>,
    /// Pairs, by replication.
    pub pairs: Vec<RunPair>,
    /// Every metric that some pair has on both sides.
    pub rows: Vec<MetricComparison>,
    /// What the seeds leave open, unless their number was fixed.
    pub resolution: Option<Resolution>,
}

impl ReplicatedComparison {
    /// The name of each side, and the values of its metrics by pair.
    pub(super) fn arms(&self) -> [ArmRuns; 2] {
        let runs = |side: usize| self.pairs.iter().map(|pair| pair.runs[side].metrics.clone()).collect();
        [0, 1].map(|side| (self.labels[side].clone(), runs(side)))
    }

    /// Judges how far the pairs resolve a metric. Returns the number of pairs to continue with, if there should be more.
    fn judge(&mut self, sides: [&Side; 2], metric: &Metric) -> Option<u32> {
        let arms = self.arms();
        let events =
            |side: usize| budget::events(sides[side].model(), self.pinned && side == 1, &arms[side].1);
        let resolution = Resolution::of(metric, &arms, events(0) + events(1));
        self.resolution.insert(resolution).next(BUDGET)
    }

    /// The estimates of a metric on both sides, over the pairs in which both have it. The second has the difference.
    fn estimates(&self, metric: &Metric) -> [Estimate; 2] {
        let (before, after) = observations(&self.pairs, metric);
        let estimate = |observed, base| Estimate::of_observations(metric, Some(observed), base);
        [estimate(&before, None), estimate(&after, Some(&before))]
    }

    /// The estimates of a metric over all pairs, if it is unbounded on a side. It then has no row.
    fn unbounded(&self, metric: &Metric) -> Option<[Estimate; 2]> {
        is_unbounded(&self.pairs, metric).then(|| {
            let [(_, before), (_, after)] = self.arms();
            [Estimate::of(metric, &before, None), Estimate::of(metric, &after, Some(&before))]
        })
    }

    /// What the comparison says about a metric, in one sentence.
    pub fn sentence(&self, metric: &Metric) -> String {
        let ([a, b], label) = (self.labels.each_ref().map(|label| visible(label)), metric.label());
        if let Some([before, after]) = self.unbounded(metric) {
            let growth =
                Some(after.change_text(metric)).filter(|text| after.is_unbounded() && !text.is_empty());
            let growth = growth.map_or_else(String::new, |text| format!(": {text}"));
            let [before, after] = [before, after].map(|estimate| predicate(metric, &estimate));
            return format!("The {label} {before} with \"{a}\", and {after} with \"{b}\"{growth}.");
        }
        let Some(row) = self.rows.iter().find(|row| row.metric == *metric) else {
            let has = |side: usize| {
                self.pairs.iter().any(|pair| Observation::of(metric, &pair.runs[side].metrics).is_some())
            };
            return match [0, 1].map(has) {
                [true, false] => format!("The {label} has a value with \"{a}\", but none with \"{b}\"."),
                [false, true] => format!("The {label} has a value with \"{b}\", but none with \"{a}\"."),
                [false, false] => format!("The {label} has no value with \"{a}\", nor with \"{b}\"."),
                [true, true] => format!("No seed gives the {label} a value with both \"{a}\" and \"{b}\"."),
            };
        };
        let [before, after] = self.estimates(metric);
        let change = match (after.significant, after.change_text(metric)) {
            (_, text) if text == "none" => format!("the same with \"{b}\""),
            (Some(false), _) => format!("\"{b}\" does not change it significantly"),
            (significance, text) => {
                let doubt = if significance.is_none() { " (one seed, so it may be noise)" } else { "" };
                format!("the change is {text}, to {} with \"{b}\"{doubt}", metric.format(row.means[1].mean))
            }
        };
        let appeals = on_appeals(self.keeps_appeals);
        let open = self.resolution.as_ref().and_then(Resolution::sentence);
        let open = open.map_or_else(String::new, |open| format!(" {open}"));
        format!(
            "The {label} is {} with \"{a}\", and {change}{}.{open}{appeals}",
            before.text(metric),
            self.among(row)
        )
    }

    /// In how many pairs a metric has values, unless it has them in all.
    fn among(&self, row: &MetricComparison) -> String {
        match row.difference.interval.n {
            known if known < self.pairs.len() => format!(", in {known} of {} pairs", self.pairs.len()),
            _ => String::new(),
        }
    }

    /// A table in words, headings first: the `main` metric, then the key figures and the other metrics that differ.
    pub(crate) fn cells(&self, main: &Metric) -> Vec<[String; 4]> {
        let differs =
            |row: &MetricComparison| row.difference.interval.mean != 0.0 || row.difference.effect.is_some();
        let mut rows: Vec<&MetricComparison> =
            self.rows.iter().filter(|row| row.metric == *main || differs(row)).collect();
        let is_detail = |row: &MetricComparison| row.metric.prominence != Prominence::Key;
        rows.cold_sort_by_key(|row| (row.metric != *main, is_detail(row)));
        let cells = rows.into_iter().map(|row| {
            let metric = &row.metric;
            let [before, after] = self.estimates(metric);
            let change = after.change_text(metric) + &self.among(row);
            [metric.label(), before.text(metric), after.text(metric), change]
        });
        let unbounded = self.unbounded(main).map(|[before, after]| {
            [main.label(), before.text(main), after.text(main), after.change_text(main)]
        });
        let [a, b] = self.labels.clone();
        [["metric".to_owned(), a, b, "change".to_owned()]].into_iter().chain(unbounded).chain(cells).collect()
    }

    /// The warnings of its runs, the most serious first.
    pub fn warnings(&self) -> Vec<RunWarning> {
        let of_side = |side: usize| {
            self.pairs.iter().map(move |pair| (self.labels[side].clone(), pair.runs[side].warnings.clone()))
        };
        let mut all = of_runs(&(0..2).flat_map(of_side).collect::<Vec<_>>());
        all.extend((0..2).filter_map(|side| self.missing_values(side)));
        all.cold_sort_by_key(|warning| warning.kind);
        all
    }

    /// A warning about the metrics that this side lacks in pairs in which the other has them.
    fn missing_values(&self, side: usize) -> Option<RunWarning> {
        let lacks = |pair: &RunPair, metric: &Metric| {
            let number = |side: usize| pair.runs[side].metrics.number(metric);
            // A run that does not keep up has its own warning.
            pair.runs[side].metrics.growth(metric).is_none() && number(1 - side).is_some()
        };
        let mut lacking = metrics_of(&self.pairs);
        // Two scenarios may well have different venues and classes.
        lacking.retain(|metric| metric.definition().is_none_or(|definition| !definition.is_built_in));
        lacking.retain(|metric| self.pairs.iter().any(|pair| lacks(pair, metric)));
        let names: Vec<&str> = lacking.iter().map(|metric| metric.name()).collect();
        let both = "A metric of a scenario is compared only if both define it in the same way.";
        let rule = lacking
            .iter()
            .find_map(|metric| metric.definition())
            .map_or(String::new(), |_| format!(" {both}"));
        let message = format!(
            "Only {} has these metrics in some or all pairs, so those pairs are not compared: {}. `lightcone run` shows why {} lacks them.{rule}",
            self.labels[1 - side],
            names.join(", "),
            self.labels[side],
        );
        (!names.is_empty()).then(|| RunWarning::new(RunWarningKind::MissingValues, message))
    }
}

/// A side's model under its label, which errors name.
fn model_of(side: &Side, seed: u64) -> Model {
    Model { name: side.label.clone(), seed, ..side.model().clone() }
}

/// The progress of a comparison, readable from another thread.
#[derive(Debug, Default)]
pub struct PairProgress {
    /// The pairs that are required so far.
    pub wanted: AtomicUsize,
    /// The pairs that are finished.
    pub done: AtomicUsize,
}

/// Runs `count` pairs, or else as many as resolve `metric`. Each thread of `hosting` runs one pair at a time.
///
/// # Errors
/// The first failure of a run, by replication, or `cancel` was set. The finished runs are in the cache, if there is one.
pub fn replicate(
    sides: [&Side; 2],
    count: Option<u32>,
    metric: &Metric,
    hosting: &Hosting,
    progress: &PairProgress,
    cancel: &AtomicBool,
) -> Result<ReplicatedComparison, ExperimentError> {
    replicate_telling(sides, count, metric, hosting, progress, cancel, &|| ())
}

/// The same, and calls `tell` before each pair.
pub(crate) fn replicate_telling(
    sides: [&Side; 2],
    count: Option<u32>,
    metric: &Metric,
    hosting: &Hosting,
    progress: &PairProgress,
    cancel: &AtomicBool,
    tell: &(dyn Fn() + Sync),
) -> Result<ReplicatedComparison, ExperimentError> {
    let root = sides[0].model().seed;
    let one_thread = Hosting { threads: NonZeroUsize::MIN, ..hosting.clone() };
    let experiment = Experiment::new(&one_thread, cancel, true);
    let pair = |replication: &mut u32, _| {
        tell();
        let seed = replication_seed(root, 0, *replication);
        let [first, second] = sides.map(|side| model_of(side, seed));
        let runs = experiment.pair(first, &second)?;
        progress.done.fetch_add(1, Ordering::Relaxed);
        Ok::<_, ExperimentError>(Some(RunPair { seed, runs }))
    };
    let mut comparison = ReplicatedComparison {
        labels: sides.map(|side| side.label.clone()),
        seed: root,
        pinned: repeats_blocks(sides[0].model(), &model_of(sides[1], root)),
        keeps_appeals: sides[1].model().has_appeals_of(sides[0].model()),
        pairs: Vec::new(),
        rows: Vec::new(),
        resolution: None,
    };
    let mut wanted = count.or(Some(1));
    while let Some(pairs) = wanted {
        progress.wanted.store(pairs as usize, Ordering::Relaxed);
        let further = workers::map(comparison.pairs.len() as u32..pairs, hosting.threads, pair)?;
        comparison.pairs.extend(further);
        wanted = if count.is_none() { comparison.judge(sides, metric) } else { None };
    }
    comparison.rows = rows(&comparison.pairs);
    Ok(comparison)
}

fn metrics_of(pairs: &[RunPair]) -> Vec<Metric> {
    metrics::of_runs(pairs.iter().flat_map(|pair| &pair.runs).map(|run| &run.metrics))
}

/// Whether a metric grows without bound in some run. A mean over the other runs would hide that.
fn is_unbounded(pairs: &[RunPair], metric: &Metric) -> bool {
    pairs.iter().flat_map(|pair| &pair.runs).any(|run| run.metrics.growth(metric) > Some(0.0))
}

/// A metric on both sides of the pairs that have it on both.
fn observations(pairs: &[RunPair], metric: &Metric) -> (Vec<Observation>, Vec<Observation>) {
    let read = |run: &RunExcerpt| Observation::of(metric, &run.metrics);
    pairs.iter().filter_map(|pair| read(&pair.runs[0]).zip(read(&pair.runs[1]))).unzip()
}

/// Statistics of every metric that some pair has on both sides.
fn rows(pairs: &[RunPair]) -> Vec<MetricComparison> {
    let mut intervals = Intervals::new(CONFIDENCE);
    let mut rows = Vec::new();
    for metric in metrics_of(pairs).iter().filter(|metric| !is_unbounded(pairs, metric)) {
        let (before, after) = observations(pairs, metric);
        let means = [&before, &after].map(|runs| Bounds::of(metric, runs, &mut intervals));
        let paired = Pairs { metric, before: &before, after: &after };
        if let ([Some(first), Some(second)], Some(difference)) = (means, paired.difference(&mut intervals)) {
            let ends = paired.relative_ends(&mut intervals);
            let [low, high] = ends.map_or([None; 2], |ends| ends.map(|end| end.is_finite().then_some(end)));
            let share = Some(difference.interval.mean / first.mean.abs());
            rows.push(MetricComparison {
                metric: metric.clone(),
                means: [first, second],
                difference,
                relative: (first.mean != 0.0).then_some([share, low, high]),
                gain_of_pairing: paired.gain_of_pairing(),
            });
        }
    }
    rows
}

/// By step, the mean over pairs of one side's distribution of the time until verified, ms.
pub fn mean_distribution(pairs: &[RunPair], side: usize) -> Vec<f64> {
    let lists: Vec<&Vec<f64>> =
        pairs.iter().map(|p| &p.runs[side].verified_ms).filter(|list| !list.is_empty()).collect();
    let step = |n: usize| mean(&lists.iter().map(|list| list[n]).collect::<Vec<_>>());
    (0..=STEPS).map_while(step).collect()
}
