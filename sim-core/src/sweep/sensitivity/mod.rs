//! What moves a number of a scenario, and how sure it is.
//!
//! ```text
//! scenario --variations--> plans --runs, seeds shared--> differences from the base --figures--> page
//! ```
//!
//! **Captures** what a tenth more of everything that people could change does to a metric, alone and for the physical ones in pairs;
//! how far the metric moves when what the model does not know for certain is varied within the range of its sources; and whether the
//! bottleneck is another one then. Differences are means over runs with shared seeds, with Student's intervals. **Leaves out** more than
//! two things at once, and doubts about what the scenario itself assumes. **Parameters** [`Asked`], and the ranges in [`variations`].
//! **Checked against** closed forms (`tests/it/sensitivity.rs`).

pub mod page;
pub mod variations;

use super::find::question::check_replications;
use super::find::{FindError, Progress, measure, missing};
use super::load::replication_seed;
use super::metrics;
use super::run::{RunOptions, Shard};
use super::stats::{Interval, Intervals, mean};
use super::store::Store;
use super::tables::CONFIDENCE;
use crate::kernel::math;
use crate::observe::bottleneck::{self, Bottleneck};
use crate::observe::metrics::REGISTRY;
use crate::observe::metrics::{Missing, Value};
use crate::observe::outcome::metric_of;
use crate::observe::record::Resource;
use crate::scenario::answer::check_applies;
use crate::scenario::error::Place;
use crate::scenario::plan::Plan;
use crate::scenario::tree::Sources;
use crate::scenario::{Changes, ScenarioError, Template};
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::Ordering;
use variations::{Kind, LEVERS, Variation, Variations};

/// What is asked, as it is typed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Asked {
    /// The metric, such as `p95_final`; `None`: the scenario's own.
    pub metric: Option<String>,
    /// What is changed in the scenario.
    pub changes: Changes,
    /// Runs of everything, with seeds of their own.
    pub replications: u32,
}

/// A question that can be answered.
#[derive(Clone, Debug)]
pub struct Question {
    /// Position of the metric.
    pub metric: usize,
    /// Runs of everything.
    pub replications: u32,
    /// The question in the comment of the scenario.
    pub comment: Vec<String>,
    /// Root of all seeds.
    pub seed: u64,
    /// What is varied.
    pub variations: Vec<Variation>,
    /// What the scenario does not allow to be varied, and why.
    pub untried: Vec<(String, String)>,
    base: Plan,
}

impl Question {
    /// Reads a question about the base of a scenario file, or of a scenario that comes with the program.
    ///
    /// # Errors
    /// Anything wrong with either, with its place.
    pub fn read(scenario: &Path, asked: &Asked) -> Result<Self, ScenarioError> {
        let refuse =
            |option: String, problem: String| Err(ScenarioError::new(Place::whole(option), "", problem));
        check_replications(asked.replications)?;
        if let Some(arm) = asked.changes.vs.first() {
            let problem = "this command analyses one scenario: change it with `--set`".to_owned();
            return refuse(format!("--vs {arm}"), problem);
        }
        let mut template = Template::load(scenario, Sources::default())?;
        template.change_from_outside(&asked.changes)?;
        let (base, _) = template.resolve("base", &[])?;
        let own = template.answer()?;
        let metric = match asked.metric.as_deref().or(own) {
            Some(name) => match metrics::named(name) {
                Ok(metric) => metric,
                Err(problem) => return refuse(format!("--metric {name}"), problem),
            },
            None => metrics::named(metric_of(None, &base).name).unwrap_or_default(),
        };
        let name = &metrics::metric(metric).name;
        if let Err(problem) = check_applies(name, [&base]) {
            return refuse(format!("--metric {name}"), problem);
        }
        let Variations { all: variations, untried } = Variations::of(&template, &base);
        let (replications, comment, seed) = (asked.replications, template.comment.clone(), base.seed);
        Ok(Self { metric, replications, comment, seed, variations, untried, base })
    }
}

/// What a variation does.
#[derive(Clone, Debug, PartialEq)]
pub struct Effect {
    /// Position of the variation.
    pub variation: usize,
    /// By how much the metric differs from the base's; `None` where a run never had a value.
    pub change: Option<Interval>,
    /// Why it had none.
    pub missing: Option<Missing>,
    /// What binds most blocks then: another resource than the base's only where it clearly binds more than that.
    pub binds: Option<Resource>,
}

/// Two levers at once.
#[derive(Clone, Debug, PartialEq)]
pub struct Pair {
    /// Positions among [`LEVERS`].
    pub levers: [usize; 2],
    /// What both do.
    pub change: Interval,
    /// What they do beyond what each does alone.
    pub beyond: Interval,
}

impl Pair {
    /// Names of the two.
    pub fn names(&self) -> [&'static str; 2] {
        self.levers.map(|lever| LEVERS[lever].0)
    }

    /// Whether they do clearly more, or less, together.
    pub fn matters(&self) -> bool {
        /// A smaller part of what they do says little.
        const LITTLE: f64 = 0.1;
        is_clear(&self.beyond) && self.beyond.mean.abs() > LITTLE * self.change.mean.abs()
    }
}

/// The interval leaves zero out.
pub fn is_clear(interval: &Interval) -> bool {
    matches!((interval.low(), interval.high()), (Some(low), Some(high)) if low > 0.0 || high < 0.0)
}

/// What was found.
#[derive(Clone, Debug, PartialEq)]
pub struct Sensitivity {
    /// The metric of the scenario as it is.
    pub base: Interval,
    /// The bottleneck of the metric, by the probes of `lightcone run`.
    pub bottleneck: Bottleneck,
    /// The resource that is the largest part of the delay in most of its blocks.
    pub binds: Option<Resource>,
    /// What could bind as many of them with other seeds.
    pub close: Option<Resource>,
    /// What each variation does, in their order.
    pub effects: Vec<Effect>,
    /// Pairs of levers.
    pub pairs: Vec<Pair>,
}

impl Sensitivity {
    /// How far the metric may lie below and above, if all doubts are independent: the chance of the seeds, and of every subject what moves
    /// it most either way.
    pub fn range(&self, question: &Question) -> (f64, f64) {
        let seeds = self.base.half.unwrap_or(0.0);
        let mut squares = [seeds * seeds; 2];
        let moved: Vec<(&str, f64)> = self
            .doubts(question)
            .filter_map(|(variation, effect)| Some((variation.subject, effect.change?.mean)))
            .collect();
        for own in moved.chunk_by(|a, b| a.0 == b.0) {
            let ends =
                own.iter().fold([0.0_f64; 2], |[low, high], (_, mean)| [low.min(*mean), high.max(*mean)]);
            for (sum, end) in squares.iter_mut().zip(ends) {
                *sum += end * end;
            }
        }
        (self.base.mean - math::sqrt(squares[0]), self.base.mean + math::sqrt(squares[1]))
    }

    /// A run never had a value with one of the doubts.
    pub fn is_open(&self, question: &Question) -> bool {
        self.doubts(question).any(|(_, effect)| effect.change.is_none())
    }

    fn doubts<'a>(&'a self, question: &'a Question) -> impl Iterator<Item = (&'a Variation, &'a Effect)> {
        let all = self.effects.iter().map(|effect| (&question.variations[effect.variation], effect));
        all.filter(|(variation, _)| variation.kind == Kind::Doubt)
    }

    /// Doubts under which another resource binds.
    pub fn flips<'a>(&'a self, question: &'a Question) -> impl Iterator<Item = (&'a Variation, Resource)> {
        let others = self.doubts(question).filter(|(_, effect)| effect.binds != self.binds);
        others.filter_map(|(variation, effect)| Some((variation, effect.binds?)))
    }
}

/// Answers a question with up to `jobs` runs at a time. What is in the folder is not run again.
///
/// # Errors
/// A run broke, the folder cannot be used, or no run has such a number.
pub fn answer(
    question: &Question,
    store: &Store,
    jobs: NonZeroUsize,
    progress: &Progress,
    clock_s: &(dyn Fn() -> f64 + Sync),
) -> Result<Sensitivity, FindError> {
    let found = answer_with(question, store, &RunOptions::new(jobs, clock_s), progress)?;
    Ok(found.expect("all runs were asked for"))
}

/// As [`answer`]. A shard other than [`Shard::ALL`] only makes its share of the runs, and returns `None`.
///
/// # Errors
/// As [`answer`].
pub fn answer_with(
    question: &Question,
    store: &Store,
    options: &RunOptions<'_>,
    progress: &Progress,
) -> Result<Option<Sensitivity>, FindError> {
    let pairs = variations::pairs(&question.base);
    let varied = question.variations.iter().map(|variation| &variation.plan);
    let probes = bottleneck::first_probes(&question.base);
    let plans =
        [&question.base].into_iter().chain(varied).chain(pairs.iter().map(|(_, plan)| plan)).chain(&probes);
    let seeded = |plan: &Plan| -> Vec<Plan> {
        let seeds = (0..question.replications).map(|n| replication_seed(question.seed, 0, n));
        seeds.map(|seed| Plan { name: "base".to_owned(), seed, ..plan.clone() }).collect()
    };
    let all = plans.flat_map(seeded);
    let chosen: Vec<Plan> =
        all.enumerate().filter(|(at, _)| options.shard.holds(*at)).map(|(_, plan)| plan).collect();
    progress.wanted.store(chosen.len(), Ordering::Relaxed);
    progress.call(store, options, "sensitivity", &question.comment).run(|runner| {
        let numbers = measure(runner, chosen)?;
        if options.shard != Shard::ALL {
            return Ok(None);
        }
        let mut found = evaluate(question, &pairs, &numbers)?;
        let (metric, seeds) = (&REGISTRY[question.metric], question.replications as usize);
        let first_probes = numbers[numbers.len() - probes.len() * seeds..].chunks(seeds);
        let made: Vec<_> = probes.iter().zip(first_probes).collect();
        let run = |plan: &Plan| match made.iter().find(|(probe, _)| *probe == plan) {
            Some((_, runs)) => Ok(runs.to_vec()),
            None => {
                progress.wanted.fetch_add(seeds, Ordering::Relaxed);
                measure(runner, seeded(plan))
            }
        };
        let base = &numbers[..seeds];
        let probes =
            bottleneck::probe(&question.base, metric, base, |plans| plans.iter().map(run).collect())?;
        found.bottleneck = Bottleneck::measured(metric, base, &probes);
        Ok(Some(found))
    })
}

/// `numbers` holds the runs of the base, then of each variation, then of each pair.
fn evaluate(
    question: &Question,
    pairs: &[([usize; 2], Plan)],
    numbers: &[Vec<Value>],
) -> Result<Sensitivity, FindError> {
    let numbers: Vec<&[Vec<Value>]> = numbers.chunks(question.replications as usize).collect();

    let values = |at: usize| -> Option<Vec<f64>> {
        numbers[at].iter().map(|run| run[question.metric].number()).collect()
    };
    let Some(own) = values(0) else {
        let name = metrics::metric(question.metric).name.clone();
        return Err(match missing(numbers[0], question.metric) {
            Some(reason @ (Missing::Censored | Missing::Failed)) => FindError::Missing(name, reason),
            _ => FindError::NoNumber(name),
        });
    };
    let mut intervals = Intervals::new(CONFIDENCE);
    let base = intervals.of(&own).expect("there are runs");
    // The bottleneck of the L1's blocks says nothing about rollups.
    let binds = |runs| binds(runs).filter(|_| !metrics::describes_rollups(question.metric));
    let first = binds(numbers[0]);
    let mut difference = |at: usize| Some(intervals.paired(&own, &values(at)?)?.interval);
    let effects: Vec<Effect> = (0..question.variations.len())
        .map(|n| {
            let binds = binds(numbers[n + 1]).map(|then| match first {
                Some(first) if !leads(numbers[n + 1], then, first) => first,
                _ => then,
            });
            Effect {
                variation: n,
                change: difference(n + 1),
                missing: missing(numbers[n + 1], question.metric),
                binds,
            }
        })
        .collect();
    let lever = |lever: usize| {
        let is_it = |v: &Variation| v.kind == Kind::Lever && v.subject == LEVERS[lever].0;
        question.variations.iter().position(is_it).and_then(|n| values(n + 1))
    };
    let mut together = Vec::new();
    for (n, (levers, _)) in pairs.iter().enumerate() {
        let at = 1 + question.variations.len() + n;
        let (Some(both), Some(a), Some(b)) = (values(at), lever(levers[0]), lever(levers[1])) else {
            continue;
        };
        // (both - own) - (a - own) - (b - own).
        let beyond: Vec<f64> = both
            .iter()
            .zip(&own)
            .zip(a.iter().zip(&b))
            .map(|((both, own), (a, b))| both + own - a - b)
            .collect();
        let mut intervals = Intervals::new(CONFIDENCE);
        if let (Some(change), Some(beyond)) = (intervals.paired(&own, &both), intervals.of(&beyond)) {
            together.push(Pair { levers: *levers, change: change.interval, beyond });
        }
    }
    let second = binds_but(numbers[0], first);
    let close = second.filter(|second| first.is_some_and(|first| !leads(numbers[0], first, *second)));
    Ok(Sensitivity { base, bottleneck: Bottleneck::default(), binds: first, close, effects, pairs: together })
}

/// The share of blocks that a resource binds, run by run.
fn shares(runs: &[Vec<Value>], resource: Resource) -> Option<Vec<f64>> {
    let metric = metrics::position(&format!("bound_by_{}_share", resource.name()))?;
    runs.iter().map(|run| run[metric].number()).collect()
}

/// Whether one resource clearly binds more blocks than another.
fn leads(runs: &[Vec<Value>], one: Resource, other: Resource) -> bool {
    let difference = shares(runs, other)
        .zip(shares(runs, one))
        .and_then(|(other, one)| Intervals::new(CONFIDENCE).paired(&other, &one));
    difference.is_some_and(|difference| difference.interval.low().is_some_and(|low| low > 0.0))
}

/// What binds most blocks of some runs.
fn binds(runs: &[Vec<Value>]) -> Option<Resource> {
    binds_but(runs, None)
}

/// What binds most blocks of some runs, but for one resource.
fn binds_but(runs: &[Vec<Value>], but: Option<Resource>) -> Option<Resource> {
    let share = |resource: Resource| mean(&shares(runs, resource)?).filter(|share| *share > 0.0);
    let others = Resource::ALL.into_iter().rev().filter(|resource| Some(*resource) != but);
    let known = others.filter_map(|resource| Some((resource, share(resource)?)));
    known.max_by(|a, b| a.1.total_cmp(&b.1)).map(|(resource, _)| resource)
}
