//! Sensitivity and uncertainty analysis of a scenario's metric.
//!
//! ```text
//! scenario --variations--> models --runs, seeds shared--> differences from the baseline --figures--> page
//! ```
//!
//! **Captures** the effect on a metric of a 10 % change in each controllable parameter, alone and, for physical ones, in pairs;
//! the effect of varying each uncertain parameter within the range of its sources; and whether the bottleneck then changes.
//! Differences are means over runs with shared seeds, with [confidence intervals](sim_report::precision). **Leaves out** interactions of
//! more than two parameters, and uncertainty in the scenario's own assumptions. **Parameters** [`Asked`], and the ranges in
//! [`variations`]. **Checked against** closed forms (`tests/it/sensitivity.rs`).

pub mod page;
pub mod variations;

use super::find::question::check_replications;
use super::find::{FindError, Progress, measure, missing};
use super::load::replication_seed;
use super::run::{RunOptions, Shard};
use super::store::Store;
use super::tables::CONFIDENCE;
use super::{budget, inputs, warnings};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::math;
use sim_model::kernel::stats::mean;
use sim_model::model::Model;
use sim_model::model::changes::Changes;
use sim_model::records::record::Resource;
use sim_model::records::warnings::RunWarning;
use sim_report::bottleneck::{self, Bottleneck};
use sim_report::inference::Intervals;
use sim_report::metrics::{self, Metric, Missing, Values};
use sim_report::outcome::metric_of;
use sim_report::precision::{Bounds, Observation, Pairs, range};
use sim_report::report::warnings::{Warned, of_runs};
use sim_report::seeds::{BUDGET, Resolution, SEEDS_MIN};
use sim_scenario::ScenarioError;
use sim_scenario::error::SourceLocation;
use sim_scenario::library::InputFiles;
use sim_scenario::tree::Sources;
use sim_scenario::warnings::is_note;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::Ordering;
use variations::{LEVERS, Variation, VariationKind, Variations};

/// An unparsed question, as given on the command line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Asked {
    /// The metric, such as `p95_final`; `None` selects the scenario's main metric.
    pub metric: Option<String>,
    /// Overrides of the scenario.
    pub changes: Changes,
    /// Runs per variation, each with a different seed; `None` adds seeds until the answer is resolved.
    pub replications: Option<u32>,
}

/// A parsed and validated question.
#[derive(Clone, Debug)]
pub struct SensitivityQuestion {
    /// The metric.
    pub metric: Metric,
    /// Runs per variation.
    pub replications: u32,
    /// Whether further seeds follow while the answer is unresolved.
    adds_seeds: bool,
    /// The scenario's header comment.
    pub comment: Vec<String>,
    /// Root of all seeds.
    pub seed: u64,
    /// The variations to run.
    pub variations: Vec<Variation>,
    /// Variations that the scenario does not allow, with the reasons.
    pub untried: Vec<(String, String)>,
    base: Model,
    /// Those of the scenario.
    warnings: Vec<RunWarning>,
    input_files: InputFiles,
}

impl SensitivityQuestion {
    /// Parses a question about the baseline of a scenario file or a built-in scenario.
    ///
    /// # Errors
    /// Any problem in the question or the scenario, with its location.
    pub fn read(scenario: &Path, asked: &Asked) -> Result<Self, ScenarioError> {
        let refuse = |option: String, problem: String| {
            Err(ScenarioError::new(SourceLocation::whole(option), "", problem))
        };
        check_replications(asked.replications)?;
        if let Some(arm) = asked.changes.vs.first() {
            let problem = "this command analyses one scenario: change it with `--set`".to_owned();
            return refuse(format!("--vs {arm}"), problem);
        }
        let mut template = inputs::load_template(scenario, Sources::default())?;
        template.change_from_outside(&asked.changes)?;
        let (base, warnings) = template.resolve("base", &[])?;
        let warnings = warnings.iter().filter(|warning| !is_note(warning)).map(RunWarning::from).collect();
        let default_metric = template.answer()?;
        let metric = match asked.metric.as_deref().or(default_metric.as_deref()) {
            Some(name) => match metrics::named(name, &template.metrics()?) {
                Ok(metric) => metric,
                Err(problem) => return refuse(format!("--metric {name}"), problem),
            },
            None => metric_of(None, &base),
        };
        if let Err(problem) = metric.check_applies([&base]) {
            return refuse(format!("--metric {metric}"), problem);
        }
        let metric = metric.given_by([&base]);
        let Variations { all: variations, untried } = Variations::of(&template, &base);
        let adds_seeds = asked.replications.is_none();
        let (replications, comment, seed) =
            (asked.replications.unwrap_or(SEEDS_MIN), template.comment.clone(), base.seed);
        let input_files = template.library.input_files();
        Ok(Self {
            metric,
            replications,
            adds_seeds,
            comment,
            seed,
            variations,
            untried,
            base,
            warnings,
            input_files,
        })
    }

    /// The warnings of the scenario and of its runs in a folder, the most serious first. Variations add only serious ones.
    pub fn warnings(&self, store: &Store) -> Vec<RunWarning> {
        let stored_warnings = |name: &str, model: &Model| -> Vec<Warned> {
            self.seeded(model).iter().filter_map(|model| warnings::stored(store, name, model, None)).collect()
        };
        let mut all = [self.warnings.clone(), of_runs(&stored_warnings("base", &self.base))].concat();
        let varied: Vec<Warned> = self
            .variations
            .iter()
            .flat_map(|variation| stored_warnings(&variation.name, &variation.plan))
            .collect();
        let mut further = of_runs(&varied);
        further.retain(|warning| {
            warning.kind.is_serious() && all.iter().all(|known| known.kind != warning.kind)
        });
        all.extend(further);
        all.cold_sort_by_key(|warning| warning.kind);
        all
    }

    fn seeded(&self, model: &Model) -> Vec<Model> {
        let seeds = (0..self.replications).map(|n| replication_seed(self.seed, 0, n));
        seeds.map(|seed| Model { name: "base".to_owned(), seed, ..model.clone() }).collect()
    }
}

/// The effect of a variation.
#[derive(Clone, Debug, PartialEq)]
pub struct Effect {
    /// Position of the variation.
    pub variation: usize,
    /// The metric's difference from the baseline; `None` if a run had no value.
    pub change: Option<Bounds>,
    /// Why it had none.
    pub missing: Option<Missing>,
    /// The resource that dominates the delay of most blocks. It differs from the baseline's only if its lead is significant.
    pub binds: Option<Resource>,
}

/// The joint effect of two controllable parameters.
#[derive(Clone, Debug, PartialEq)]
pub struct Pair {
    /// Positions among [`LEVERS`].
    pub levers: [usize; 2],
    /// Their combined effect.
    pub change: Bounds,
    /// Their interaction: the combined effect minus the separate effects.
    pub beyond: Bounds,
}

impl Pair {
    /// The names of the two parameters.
    pub fn names(&self) -> [&'static str; 2] {
        self.levers.map(|lever| LEVERS[lever].0)
    }

    /// Whether their interaction is significant and not negligible.
    pub fn matters(&self) -> bool {
        /// An interaction below this share of the combined effect is negligible.
        const LITTLE: f64 = 0.1;
        self.beyond.excludes_zero() && self.beyond.mean.abs() > LITTLE * self.change.mean.abs()
    }
}

/// The result of a sensitivity analysis.
#[derive(Clone, Debug, PartialEq)]
pub struct Sensitivity {
    /// The metric in the unchanged scenario, with its confidence interval.
    pub base: Bounds,
    /// The bottleneck of the metric, by the probes of `lightcone run`.
    pub bottleneck: Bottleneck,
    /// The resource that is the largest part of the delay in most of its blocks.
    pub binds: Option<Resource>,
    /// The runner-up to `binds`, if the difference between them is not significant.
    pub close: Option<Resource>,
    /// The effect of each variation, in order.
    pub effects: Vec<Effect>,
    /// The joint effects of pairs of controllable parameters.
    pub pairs: Vec<Pair>,
    /// What the seeds leave open, unless their number was fixed.
    pub resolution: Option<Resolution>,
}

impl Sensitivity {
    /// The metric's plausible range, assuming independent uncertainties. It combines the seed noise with each uncertain
    /// parameter's largest effect in each direction.
    pub fn range(&self, question: &SensitivityQuestion) -> (f64, f64) {
        let of_seeds = self.base.ends.map_or([0.0; 2], |ends| ends.map(|end| end - self.base.mean));
        let mut squares = of_seeds.map(|distance| distance * distance);
        let moved: Vec<(&str, f64)> = self
            .doubts(question)
            .filter_map(|(variation, effect)| Some((variation.subject, effect.change?.mean)))
            .collect();
        for of_subject in moved.chunk_by(|a, b| a.0 == b.0) {
            let ends = of_subject
                .iter()
                .fold([0.0_f64; 2], |[low, high], (_, mean)| [low.min(*mean), high.max(*mean)]);
            for (sum, end) in squares.iter_mut().zip(ends) {
                *sum += end * end;
            }
        }
        let [least, most] = range(&question.metric);
        (
            (self.base.mean - math::sqrt(squares[0])).max(least),
            (self.base.mean + math::sqrt(squares[1])).min(most),
        )
    }

    /// Whether a run had no value when an uncertain parameter was varied.
    pub fn is_open(&self, question: &SensitivityQuestion) -> bool {
        self.doubts(question).any(|(_, effect)| effect.change.is_none())
    }

    fn doubts<'a>(
        &'a self,
        question: &'a SensitivityQuestion,
    ) -> impl Iterator<Item = (&'a Variation, &'a Effect)> {
        let all = self.effects.iter().map(|effect| (&question.variations[effect.variation], effect));
        all.filter(|(variation, _)| variation.kind == VariationKind::Doubt)
    }

    /// The variations of uncertain parameters under which another resource dominates the delay.
    pub fn flips<'a>(
        &'a self,
        question: &'a SensitivityQuestion,
    ) -> impl Iterator<Item = (&'a Variation, Resource)> {
        let others = self.doubts(question).filter(|(_, effect)| effect.binds != self.binds);
        others.filter_map(|(variation, effect)| Some((variation, effect.binds?)))
    }
}

/// Answers a question with up to `jobs` concurrent runs. Runs stored in the folder are reused.
///
/// # Errors
/// A run failed, the folder cannot be used, or no run has the metric.
pub fn answer(
    question: &SensitivityQuestion,
    store: &Store,
    jobs: NonZeroUsize,
    progress: &Progress,
    clock_s: &(dyn Fn() -> f64 + Sync),
) -> Result<Sensitivity, FindError> {
    let sensitivity = answer_with(question, store, &RunOptions::new(jobs, clock_s), progress)?;
    Ok(sensitivity.expect("all runs were asked for"))
}

/// As [`answer`]. A shard other than [`Shard::ALL`] only performs its share of the runs of the first seeds, and returns `None`.
///
/// # Errors
/// As [`answer`].
pub fn answer_with(
    question: &SensitivityQuestion,
    store: &Store,
    options: &RunOptions<'_>,
    progress: &Progress,
) -> Result<Option<Sensitivity>, FindError> {
    let mut question = question.clone();
    loop {
        let answer = with_its_seeds(&question, store, options, progress)?;
        match answer.as_ref().and_then(|answer| answer.resolution.as_ref()?.next(BUDGET)) {
            Some(seeds) => question.replications = seeds,
            None => return Ok(answer),
        }
    }
}

fn with_its_seeds(
    question: &SensitivityQuestion,
    store: &Store,
    options: &RunOptions<'_>,
    progress: &Progress,
) -> Result<Option<Sensitivity>, FindError> {
    let pairs = variations::pairs(&question.base);
    let varied = question.variations.iter().map(|variation| &variation.plan);
    let probes = bottleneck::first_probes(&question.base);
    let models =
        [&question.base].into_iter().chain(varied).chain(pairs.iter().map(|(_, model)| model)).chain(&probes);
    let seeded = |model: &Model| question.seeded(model);
    let all = models.clone().flat_map(seeded);
    let chosen: Vec<Model> =
        all.enumerate().filter(|(at, _)| options.shard.holds(*at)).map(|(_, model)| model).collect();
    progress.wanted.fetch_add(chosen.len(), Ordering::Relaxed);
    progress.call(store, options, None, "sensitivity", &question.comment).run(|runner| {
        let numbers = measure(runner, chosen, &[&question.metric])?;
        if options.shard != Shard::ALL {
            return Ok(None);
        }
        let mut sensitivity = evaluate(question, &pairs, &numbers)?;
        let (metric, seeds) = (&question.metric, question.replications as usize);
        let first_probes = numbers[numbers.len() - probes.len() * seeds..].chunks(seeds);
        let made: Vec<_> = probes.iter().zip(first_probes).collect();
        let run = |model: &Model| match made.iter().find(|(probe, _)| *probe == model) {
            Some((_, runs)) => Ok(runs.to_vec()),
            None => {
                progress.wanted.fetch_add(seeds, Ordering::Relaxed);
                measure(runner, seeded(model), &[&question.metric])
            }
        };
        let resolution = question.adds_seeds.then(|| {
            let events = models
                .clone()
                .zip(numbers.chunks(seeds))
                .map(|(model, runs)| budget::events(model, false, runs));
            let names = std::iter::once("base".to_owned())
                .chain(question.variations.iter().map(|variation| variation.name.clone()));
            let arms: Vec<_> = names.zip(numbers.chunks(seeds).map(<[_]>::to_vec)).collect();
            Resolution::of(metric, &arms, events.sum())
        });
        let base = &numbers[..seeds];
        let probes =
            bottleneck::probe(&question.base, metric, base, |models| models.iter().map(run).collect())?;
        sensitivity.bottleneck = Bottleneck::measured(metric, base, &probes);
        sensitivity.resolution =
            resolution.map(|resolution| resolution.with_bottleneck(&sensitivity.bottleneck));
        Ok(Some(sensitivity))
    })
}

/// `numbers` holds the runs of the baseline, then of each variation, then of each pair.
fn evaluate(
    question: &SensitivityQuestion,
    pairs: &[([usize; 2], Model)],
    numbers: &[Values],
) -> Result<Sensitivity, FindError> {
    let numbers: Vec<&[Values]> = numbers.chunks(question.replications as usize).collect();

    let values = |at: usize| -> Option<Vec<f64>> {
        numbers[at].iter().map(|run| run.number(&question.metric)).collect()
    };
    let Some(base_values) = values(0) else {
        let name = question.metric.to_string();
        return Err(match missing(numbers[0], &question.metric) {
            Some(reason @ (Missing::Censored | Missing::Unbounded | Missing::Failed)) => {
                FindError::Missing(name, reason)
            }
            _ => FindError::NoNumber(name),
        });
    };
    let mut intervals = Intervals::new(CONFIDENCE);
    let metric = &question.metric;
    let before = Observation::of_runs(metric, numbers[0]).expect("every run has the metric");
    let base = Bounds::of(metric, &before, &mut intervals).expect("there are runs");
    // The bottleneck of the L1's blocks says nothing about rollups.
    let binds = |runs| binds(runs).filter(|_| !question.metric.describes_rollups());
    let first = binds(numbers[0]);
    let mut difference = |at: usize| {
        let after = Observation::of_runs(metric, numbers[at])?;
        Some(Pairs { metric, before: &before, after: &after }.difference(&mut intervals)?.interval)
    };
    let effects: Vec<Effect> = (0..question.variations.len())
        .map(|n| {
            let binds = binds(numbers[n + 1]).map(|then| match first {
                Some(first) if !leads(numbers[n + 1], then, first) => first,
                _ => then,
            });
            Effect {
                variation: n,
                change: difference(n + 1),
                missing: missing(numbers[n + 1], &question.metric),
                binds,
            }
        })
        .collect();
    let lever = |lever: usize| {
        let is_it = |v: &Variation| v.kind == VariationKind::Lever && v.subject == LEVERS[lever].0;
        question.variations.iter().position(is_it).and_then(|n| values(n + 1))
    };
    let mut together = Vec::new();
    for (n, (levers, _)) in pairs.iter().enumerate() {
        let at = 1 + question.variations.len() + n;
        let (Some(both), Some(a), Some(b)) = (values(at), lever(levers[0]), lever(levers[1])) else {
            continue;
        };
        // (both - base) - (a - base) - (b - base).
        let beyond: Vec<f64> = both
            .iter()
            .zip(&base_values)
            .zip(a.iter().zip(&b))
            .map(|((both, base), (a, b))| both + base - a - b)
            .collect();
        if let (Some(change), Some(beyond)) = (difference(at), Intervals::new(CONFIDENCE).of(&beyond)) {
            together.push(Pair { levers: *levers, change, beyond: beyond.into() });
        }
    }
    let second = binds_but(numbers[0], first);
    let close = second.filter(|second| first.is_some_and(|first| !leads(numbers[0], first, *second)));
    Ok(Sensitivity {
        base,
        bottleneck: Bottleneck::default(),
        binds: first,
        close,
        effects,
        pairs: together,
        resolution: None,
    })
}

/// For each run, the share of blocks whose delay a resource dominates.
fn shares(runs: &[Values], resource: Resource) -> Option<Vec<f64>> {
    let metric = metrics::bound_by(resource);
    runs.iter().map(|run| run.number(metric)).collect()
}

/// Whether one resource dominates significantly more blocks than another.
fn leads(runs: &[Values], one: Resource, other: Resource) -> bool {
    let Some((one, other)) = shares(runs, one).zip(shares(runs, other)) else { return false };
    let leads: Vec<f64> = one.iter().zip(other).map(|(one, other)| one - other).collect();
    Intervals::new(CONFIDENCE).of(&leads).is_some_and(|lead| lead.low() > Some(0.0))
}

/// The resource that dominates the most blocks of these runs.
fn binds(runs: &[Values]) -> Option<Resource> {
    binds_but(runs, None)
}

/// The resource that dominates the most blocks of these runs, excluding `but`.
fn binds_but(runs: &[Values], but: Option<Resource>) -> Option<Resource> {
    let share = |resource: Resource| mean(&shares(runs, resource)?).filter(|share| *share > 0.0);
    let others = Resource::ALL.into_iter().rev().filter(|resource| Some(*resource) != but);
    let known = others.filter_map(|resource| Some((resource, share(resource)?)));
    known.max_by(|a, b| a.1.total_cmp(&b.1)).map(|(resource, _)| resource)
}
