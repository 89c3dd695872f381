//! Two scenarios run many times in pairs: both with the same seed, the second repeating the first's block contents where
//! it has the same workload. What they share cancels out of the differences.

use super::side::Side;
use crate::sweep::load::replication_seed;
use crate::sweep::runner::{RunRequest, RunnerInputs};
use crate::sweep::store::{RunOutcome, StoreError};
use crate::sweep::tables::CONFIDENCE;
use crate::sweep::workers::lock;
use crate::sweep::{RunOptions, Store, budget, warnings};
use sim_engine::simulation::SetupError;
use sim_engine::simulation::experiment::{ExperimentError, Monitor, run_models, same_contents};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::math::sqrt;
use sim_model::kernel::stats::mean;
use sim_model::model::Model;
use sim_model::records::format::visible;
use sim_model::records::warnings::RunWarning;
use sim_report::inference::{Difference, Interval, Intervals};
use sim_report::metrics::{self, Metric, Prominence, Values};
use sim_report::outcome::Estimate;
use sim_report::precision::{Bounds, Observation, Pairs, has_t_interval, least_relative, range};
use sim_report::report::warnings::of_runs;
use sim_report::seeds::{BUDGET, Resolution};
use sim_report::sentence::on_appeals;
use sim_report::warnings::RunWarningKind;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Steps of a plotted distribution, from the minimum to the maximum.
pub const STEPS: usize = 100;

/// What is kept of one run.
#[derive(Clone, Debug, PartialEq)]
pub struct RunExcerpt {
    /// Digest of the run.
    pub digest: String,
    /// The values of its metrics.
    pub metrics: Values,
    /// Quantiles of the time until verified at 0, 1/[`STEPS`], ... 1, ms; empty if no block was.
    pub verified_ms: Vec<f64>,
}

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
    pub means: [Interval; 2],
    /// Second minus first, by pair.
    pub difference: Difference,
}

impl MetricComparison {
    /// The difference over the first's mean, with the ends of an interval that allows for any correlation between the two; `None`
    /// where the mean is zero. An end is `None` if the seeds do not bound it. [`ReplicatedComparison::relative`] is narrower.
    pub fn relative(&self) -> Option<[Option<f64>; 3]> {
        let (base, difference) = (self.means[0].mean.abs(), &self.difference.interval);
        let bases = self.means[0].half.map(|half| [(base - half).max(0.0), base + half]);
        let end = |end: Option<f64>, pick: fn(f64, f64) -> f64| {
            let (end, [least, most]) = end.zip(bases)?;
            Some(pick(end / least, end / most))
        };
        let least = least_relative(&self.metric, difference.mean / base);
        let ends =
            [end(difference.low(), f64::min).map(|low| low.max(least)), end(difference.high(), f64::max)];
        let [low, high] = ends.map(|end| end.filter(|end| end.is_finite()));
        (base > 0.0).then_some([Some(difference.mean / base), low, high])
    }

    /// The means with their intervals, cut to the range of the metric.
    pub fn bounds(&self) -> [Bounds; 2] {
        self.means.map(|mean| Bounds::from(mean).within(range(&self.metric)))
    }

    /// The difference with its interval, cut to what is possible.
    pub fn difference_bounds(&self) -> Bounds {
        Bounds::of_difference(&self.metric, &self.difference.interval)
    }

    /// Whether the confidence interval of the difference excludes zero.
    pub fn is_clear(&self) -> bool {
        let i = &self.difference.interval;
        matches!((i.low(), i.high()), (Some(low), Some(high)) if low > 0.0 || high < 0.0)
    }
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
    /// Judges how far the pairs resolve a metric. Returns the number of pairs to continue with, if there should be more.
    pub fn judge(&mut self, sides: [&Side; 2], metric: &Metric) -> Option<u32> {
        let runs = |side: usize| -> Vec<Values> {
            self.pairs.iter().map(|pair| pair.runs[side].metrics.clone()).collect()
        };
        let arms = [0, 1].map(|side| (self.labels[side].clone(), runs(side)));
        let events =
            |side: usize| budget::events(sides[side].model(), self.pinned && side == 1, &arms[side].1);
        let resolution = Resolution::of(metric, &arms, events(0) + events(1));
        self.resolution.insert(resolution).next(BUDGET)
    }

    /// As [`MetricComparison::relative`], with Fieller's interval from the pairs.
    pub fn relative(&self, row: &MetricComparison) -> Option<[Option<f64>; 3]> {
        let (metric, mut relative) = (&row.metric, row.relative()?);
        let (before, after) = observations(&self.pairs, metric);
        let mut intervals = Intervals::new(CONFIDENCE);
        if let Some(ends) = (Pairs { metric, before: &before, after: &after }).relative_ends(&mut intervals) {
            [relative[1], relative[2]] = ends.map(|end| end.is_finite().then_some(end));
        }
        Some(relative)
    }

    /// The estimates of a metric on both sides, over the pairs in which both have it. The second has the difference.
    fn estimates(&self, metric: &Metric) -> [Estimate; 2] {
        let (before, after) = observations(&self.pairs, metric);
        let estimate = |observed, base| Estimate::of_observations(metric, Some(observed), base);
        [estimate(&before, None), estimate(&after, Some(&before))]
    }

    /// What the comparison says about a metric, in one sentence.
    pub fn sentence(&self, metric: &Metric) -> String {
        let ([a, b], label) = (self.labels.each_ref().map(|label| visible(label)), metric.label());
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
    pub(super) fn cells(&self, main: &Metric) -> Vec<[String; 4]> {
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
        let [a, b] = self.labels.clone();
        [["metric".to_owned(), a, b, "change".to_owned()]].into_iter().chain(cells).collect()
    }

    /// The warnings of its runs, which [`replicate_in`] has stored in `store`, the most serious first.
    pub fn warnings(&self, store: &Store, sides: [&Side; 2]) -> Vec<RunWarning> {
        let runs = (0..2).flat_map(|side| self.pairs.iter().map(move |pair| (side, pair.seed)));
        let stored = runs.filter_map(|(side, seed)| {
            let source = (self.pinned && side == 1).then(|| model_of(sides[0], seed));
            warnings::stored(store, &self.labels[side], &model_of(sides[side], seed), source.as_ref())
        });
        let mut all = of_runs(&stored.collect::<Vec<_>>());
        all.extend((0..2).filter_map(|side| self.missing_values(side)));
        all.cold_sort_by_key(|warning| warning.kind);
        all
    }

    /// A warning about the metrics that this side lacks in pairs in which the other has them.
    fn missing_values(&self, side: usize) -> Option<RunWarning> {
        let lacks = |pair: &RunPair, metric: &Metric| {
            let number = |side: usize| pair.runs[side].metrics.number(metric);
            number(side).is_none() && number(1 - side).is_some()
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

/// Runs `count` pairs; `done` counts the finished ones. The runs are kept in `store`, where earlier calls may have left some.
///
/// # Errors
/// The outer one: the folder cannot be written. The inner one: the first failure of a run, by replication.
pub fn replicate_in(
    store: &Store,
    sides: [&Side; 2],
    count: u32,
    options: &RunOptions<'_>,
    done: &AtomicUsize,
) -> Result<Result<ReplicatedComparison, ExperimentError>, StoreError> {
    let root = sides[0].model().seed;
    let seed = |replication: u32| replication_seed(root, 0, replication);
    let model_for = |side: usize, seed| model_of(sides[side], seed);
    let has_users = sides[0].model().chains.iter().any(|c| c.workload.users().is_some());
    let pinned = has_users && same_contents(&model_for(0, root), &model_for(1, root));
    let request = |&(replication, side): &(u32, usize)| {
        let source = (pinned && side == 1).then(|| model_for(0, seed(replication)));
        Ok::<_, StoreError>(RunRequest { model: model_for(side, seed(replication)), source, asked: None })
    };
    let (runs, counter) = (Mutex::new(BTreeMap::new()), AtomicUsize::new(0));
    let call = RunnerInputs {
        store,
        options,
        made: &counter,
        found: &counter,
        name: "",
        comment: &[],
        pair_steps: Some(STEPS),
    };
    call.run(|runner| {
        let firsts = (0..count).map(|replication| (replication, 0)).collect();
        runner.run_jobs(firsts, &|| false, request, |&(replication, side), run| {
            let (stored, _) = run?;
            let RunOutcome::Done { digest, metrics, .. } = stored.run.outcome else { return None };
            lock(&runs)
                .insert((replication, side), RunExcerpt { digest, metrics, verified_ms: stored.verified_ms });
            done.fetch_add(side, Ordering::Relaxed);
            (side == 0).then_some((replication, 1))
        })
    })?;
    let pair = |replication: u32| {
        let seed = seed(replication);
        if let [Some(a), Some(b)] = [0, 1].map(|side| lock(&runs).remove(&(replication, side))) {
            return Ok(RunPair { seed, runs: [a, b] });
        }
        // A stored failure is only text. Repeating the pair recovers its kind.
        let repeated =
            run_models(&[model_for(0, seed), model_for(1, seed)], NonZeroUsize::MIN, &Monitor::new(2));
        let problem = "an earlier call failed where this one does not; choose another folder".to_owned();
        Err(repeated.err().unwrap_or(ExperimentError::Setup {
            arm: sides[0].label.clone(),
            error: Box::new(SetupError::Invalid(problem)),
        }))
    };
    let labels = sides.map(|side| side.label.clone());
    let pairs: Result<Vec<RunPair>, _> = (0..count).map(pair).collect();
    let keeps_appeals = sides[1].model().has_appeals_of(sides[0].model());
    Ok(pairs.map(|pairs| ReplicatedComparison {
        labels,
        seed: root,
        pinned,
        keeps_appeals,
        rows: rows(&pairs),
        resolution: None,
        pairs,
    }))
}

fn metrics_of(pairs: &[RunPair]) -> Vec<Metric> {
    metrics::of_runs(pairs.iter().flat_map(|pair| &pair.runs).map(|run| &run.metrics))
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
    for metric in &metrics_of(pairs) {
        let (before, after) = observations(pairs, metric);
        let means = [&before, &after].map(|runs| Bounds::of(metric, runs, &mut intervals));
        let difference = Pairs { metric, before: &before, after: &after }.difference(&mut intervals);
        if let ([Some(first), Some(second)], Some(difference)) = (means, difference) {
            rows.push(MetricComparison {
                metric: metric.clone(),
                means: [first.into(), second.into()],
                difference,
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

/// How many times fewer pairs this needs than as many independent runs for an interval of the same width: the variance
/// of a difference of independent runs over that of the paired ones. `None` where either is unknown or zero, as for counts and tails.
pub fn gain_of_pairing(row: &MetricComparison) -> Option<f64> {
    // The intervals of other metrics are wider than their variance makes them.
    let [a, b] = row.means.map(|i| i.half.filter(|_| has_t_interval(&row.metric)));
    let (a, b, paired) = (a?, b?, row.difference.interval.half?);
    (paired > 0.0).then(|| {
        let apart = sqrt(a * a + b * b) / paired;
        apart * apart
    })
}
