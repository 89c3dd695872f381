//! Which probes are run. Each stage depends on the effects of those before it, so that probes stay few.

use super::effects::{ProbeEffect, effects};
use super::lever::{Lever, Rank};
use super::{COMPARABLE, FAR, NEAR, caps, depends_on_capacity, screening};
use crate::metrics::{self, Metric, Missing, Needs};
use crate::outcome::{Estimate, Values, mean_of};
use sim_model::keys::cost::Cost;
use sim_model::model::Model;
use sim_model::model::metrics::Better;
use std::ops::Range;

/// A run of the baseline with some resources improved.
#[derive(Clone, Debug)]
pub struct Probe {
    pub(super) levers: Vec<Lever>,
    pub(super) factor: u64,
    /// Its model, with the baseline's seed.
    pub model: Model,
    /// Its runs, with the seeds of the baseline's, or only with the first if that has ruled it out.
    pub runs: Vec<Values>,
}

impl Probe {
    fn new(base: &Model, levers: Vec<Lever>, factor: u64) -> Self {
        let mut model = base.clone();
        levers.iter().for_each(|lever| lever.improve(&mut model, factor));
        model.continue_from(base);
        model.name = levers.iter().map(|lever| lever.change(factor)).collect::<Vec<_>>().join(" and ");
        Self { levers, factor, model, runs: Vec::new() }
    }

    /// Whether it raises the limit with this path.
    pub fn raises(&self, path: &str) -> bool {
        self.levers.iter().any(|lever| lever.rank() == Rank::Cap && lever.name() == path)
    }
}

/// The models that every [`probe`] of a base runs, whatever its results are.
pub fn first_probes(base: &Model) -> Vec<Model> {
    Lever::used(base, Rank::Major)
        .into_iter()
        .map(|lever| Probe::new(base, vec![lever], NEAR.0).model)
        .collect()
}

/// Makes the probe runs from which [`measured`](super::Bottleneck::measured) decides. `runs` are the baseline's, and `run` returns those of each model
/// that it is given, with the same seeds.
///
/// # Errors
/// The first error of `run`.
pub fn probe<E>(
    base: &Model,
    metric: &Metric,
    runs: &[Values],
    mut run: impl FnMut(&[Model]) -> Result<Vec<Vec<Values>>, E>,
) -> Result<Vec<Probe>, E> {
    in_stages(base, metric, runs, |probes, first| {
        let probes = &mut probes[first..];
        let results = run(&probes.iter().map(|probe| probe.model.clone()).collect::<Vec<_>>())?;
        probes.iter_mut().zip(results).for_each(|(probe, runs)| probe.runs = runs);
        Ok(())
    })
}

/// Like [`probe`], without further seeds for the probes that the first seed [rules out](ProbeEffect::is_ruled_out). `run` is given the
/// positions of the seeds to use.
///
/// # Errors
/// The first error of `run`.
pub fn probe_screened<E>(
    base: &Model,
    metric: &Metric,
    runs: &[Values],
    mut run: impl FnMut(&[Model], Range<usize>) -> Result<Vec<Vec<Values>>, E>,
) -> Result<Vec<Probe>, E> {
    let mut extend = |probes: &mut [Probe], chosen: Vec<usize>, seeds: Range<usize>| {
        if chosen.is_empty() || seeds.is_empty() {
            return Ok(());
        }
        let results = run(&chosen.iter().map(|at| probes[*at].model.clone()).collect::<Vec<_>>(), seeds)?;
        chosen.into_iter().zip(results).for_each(|(at, runs)| probes[at].runs.extend(runs));
        Ok(())
    };
    in_stages(base, metric, runs, |probes, first| {
        extend(probes, (first..probes.len()).collect(), 0..1)?;
        let mut contenders = screening::contenders(metric, runs, probes);
        contenders.retain(|position| *position >= first);
        extend(probes, contenders, 1..runs.len())?;
        extend(probes, screening::reopened(metric, runs, probes), 1..runs.len())
    })
}

/// Chooses the probes of each stage. `run` is given all probes so far and the position of the first new one, and adds their runs.
fn in_stages<E>(
    base: &Model,
    metric: &Metric,
    runs: &[Values],
    mut run: impl FnMut(&mut [Probe], usize) -> Result<(), E>,
) -> Result<Vec<Probe>, E> {
    if !can_improve(metric, runs) {
        return Ok(Vec::new());
    }
    let mut base = base.clone();
    let mut levers = Lever::used(&base, Rank::Major);
    if depends_on_capacity(metric) {
        levers.extend(caps::saturated(&base, runs));
    } else {
        // Larger blocks would use up the time that a probe gains.
        base.chains.iter_mut().for_each(|chain| chain.frontier = None);
    }
    let mut minor = Lever::used(&base, Rank::Minor);
    minor.retain(|lever| bears_on(lever.cost, metric));
    let mut probes: Vec<Probe> = Vec::new();
    let mut stage = |combinations: Vec<Vec<Lever>>, factor: u64| -> Result<Vec<ProbeEffect>, E> {
        let first = probes.len();
        probes.extend(combinations.into_iter().map(|levers| Probe::new(&base, levers, factor)));
        if probes.len() > first {
            run(&mut probes, first)?;
        }
        Ok(effects(metric, runs, &probes).split_off(first))
    };
    let alone = |levers: &[Lever]| -> Vec<Vec<Lever>> { levers.iter().map(|lever| vec![*lever]).collect() };
    let helps = |effects: &[ProbeEffect]| effects.iter().any(ProbeEffect::helps);

    let of_major = stage(alone(&levers), NEAR.0)?;
    if helps(&of_major) {
        minor.retain(|lever| leave_room(&of_major) && !is_negligible(lever.cost, runs));
        stage(alone(&minor), NEAR.0)?;
        return Ok(probes);
    }
    levers.extend_from_slice(&minor);
    let pairs = (0..levers.len()).flat_map(|b| (0..b).map(move |a| (a, b)));
    let pairs: Vec<Vec<Lever>> = pairs.map(|(a, b)| vec![levers[a], levers[b]]).collect();
    let of_all = stage(vec![levers.clone()], FAR.0)?;
    // An improvement can do harm, as when it lets a slow node's blocks count. It then hides the gains of the others.
    let is_hidden = of_major.iter().chain(&of_all).any(|effect| effect.gain <= -NEAR.1);
    if (helps(&of_all) || is_hidden)
        && !helps(&stage(alone(&minor), NEAR.0)?)
        && helps(&of_all)
        && !helps(&stage(alone(&levers), FAR.0)?)
        && levers.len() > 2
    {
        stage(pairs, FAR.0)?;
    }
    Ok(probes)
}

fn can_improve(metric: &Metric, runs: &[Values]) -> bool {
    let estimate = Estimate::of(metric, runs, None);
    match estimate.mean {
        Some(mean) => {
            metric.better != Better::Less || mean > 0.0 || mean < 0.0 && metric.definition().is_some()
        }
        None => {
            matches!(estimate.missing, None | Some(Missing::Censored | Missing::Unbounded | Missing::Failed))
        }
    }
}

/// Whether a metric can depend on a cost. Proofs come after a rollup's blocks, and the L1 waits for no part of a rollup.
fn bears_on(cost: Cost, metric: &Metric) -> bool {
    let is_of_blocks =
        metric.definition().is_none() && matches!(metric.needs, Needs::Rollups | Needs::Followers);
    match cost {
        Cost::Proving | Cost::Bridges => metric.describes_rollups() && !is_of_blocks,
        Cost::DataLayer => metric.describes_rollups(),
        _ => true,
    }
}

/// Whether a further cost could gain about as much as the best of these. Halving every cost gains half of a metric, so the others
/// can gain only what these leave of that half.
fn leave_room(effects: &[ProbeEffect]) -> bool {
    let gains = || effects.iter().map(|effect| effect.gain.max(0.0));
    1.0 / NEAR.0 as f64 - gains().sum::<f64>() >= COMPARABLE * gains().fold(0.0, f64::max)
}

/// Whether the runs show that a cost takes too little of the blocks' delay for its probe to help.
fn is_negligible(cost: Cost, runs: &[Values]) -> bool {
    let causes = metrics::REGISTRY.iter().filter(|metric| metric.cause().is_some());
    let delay_ms: f64 = causes.filter_map(|metric| mean_of(metric, runs)).sum();
    cost == Cost::Forwarding
        && mean_of(metrics::MEAN_FORWARD_CHECK_MS, runs).is_none_or(|ms| ms <= NEAR.1 * delay_ms)
}
