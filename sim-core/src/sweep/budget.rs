//! What runs cost against the budget of [`sim_report::seeds`], and that rule for the points of a sweep.

use super::load::Sweep;
use super::store::{RunFile, RunOutcome};
use sim_model::model::Model;
use sim_report::metrics::{self, Values};
use sim_report::seeds::{self, BUDGET, EVENT_S, Resolution};
use sim_scenario::estimate::cpu_s;

/// The events that the seeds of one point may cost. A point has neither arms nor probes.
pub const POINT_BUDGET: u64 = BUDGET / 4;

/// What one run of a model counts for: the mean events of its `runs`, or the events that take as long as its estimated CPU time if
/// those are more. Executing transactions takes time without events.
pub fn events(model: &Model, repeats_blocks: bool, runs: &[Values]) -> u64 {
    counted(runs).max((cpu_s(model, repeats_blocks) / EVENT_S) as u64)
}

fn counted(runs: &[Values]) -> u64 {
    let events: f64 = runs.iter().filter_map(|run| run.number(metrics::EVENTS)).sum();
    (events / runs.len().max(1) as f64) as u64
}

/// Whether the arms of a model can repeat its blocks without executing them again.
pub fn shares_blocks(model: &Model) -> bool {
    model.rollups.is_empty() && model.chains.iter().all(|chain| chain.workload.users().is_some())
}

/// The most seeds that the budget pays for, if each of them runs a base and these arms. Runs with more events than estimated get fewer.
pub fn seeds_max(base: &Model, arms: &[Model]) -> u32 {
    let of_arms: u64 = arms.iter().map(|arm| events(arm, shares_blocks(arm), &[])).sum();
    seeds::affordable(BUDGET, events(base, false, &[]) + of_arms)
}

/// How far the runs of a point resolve the most important metric that it has; `None` if one of them has failed.
pub(super) fn of_point<'a>(
    sweep: &Sweep,
    point: usize,
    runs: impl Iterator<Item = &'a RunFile>,
) -> Option<Resolution> {
    let values = |run: &RunFile| match &run.outcome {
        RunOutcome::Done { metrics, .. } => Some(metrics.clone()),
        RunOutcome::Failed { .. } => None,
    };
    let runs: Vec<Values> = runs.map(values).collect::<Option<_>>()?;
    let first = runs.first()?;
    let metric = sweep.ranked().find(|metric| first.number(metric).is_some()).or(sweep.ranked().next())?;
    let events = counted(&runs).max(sweep.estimated_events.get(point).copied().unwrap_or(0));
    Some(Resolution::of(metric, &[(String::new(), runs)], events))
}

/// Whether these replications of a point, in their order, are all that the rule asks for.
pub(super) fn is_enough(sweep: &Sweep, point: usize, runs: &[&RunFile]) -> bool {
    let (mut wanted, max) = sweep.replications.bounds();
    while let Some(judged) = runs.get(..wanted as usize) {
        let resolution = of_point(sweep, point, judged.iter().copied());
        match resolution.and_then(|resolution| resolution.next(POINT_BUDGET)) {
            Some(seeds) if wanted < max => wanted = seeds.min(max),
            _ => return true,
        }
    }
    false
}
