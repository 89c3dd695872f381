//! What runs cost against the budget of [`sim_report::seeds`], and that rule for the points of a sweep.

use super::load::Sweep;
use super::merge::PointRuns;
use super::store::{RunFile, RunOutcome};
use sim_model::model::Model;
use sim_report::metrics::{self, Metric, Values};
use sim_report::seeds::{self, AnswerPart, BUDGET, EVENT_S, OpenPart, Resolution};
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

/// The values of some runs; `None` if one of them has failed.
fn values<'a>(runs: impl Iterator<Item = &'a RunFile>) -> Option<Vec<Values>> {
    let of_run = |run: &RunFile| match &run.outcome {
        RunOutcome::Done { metrics, .. } => Some(metrics.clone()),
        RunOutcome::Failed { .. } => None,
    };
    runs.map(of_run).collect()
}

/// The most important metric that a run has.
fn judged<'a>(sweep: &'a Sweep, run: &Values) -> Option<&'a Metric> {
    sweep.ranked().find(|metric| run.number(metric).is_some()).or(sweep.ranked().next())
}

/// How far the runs of a point resolve its value.
fn of_point(sweep: &Sweep, point: usize, runs: Vec<Values>) -> Option<Resolution> {
    let metric = judged(sweep, runs.first()?)?;
    let events = counted(&runs).max(sweep.estimated_events.get(point).copied().unwrap_or(0));
    Some(Resolution::of(metric, &[(String::new(), runs)], events))
}

/// The same with its change from the `first` point, which has only the seeds that both have.
pub(super) fn against(sweep: &Sweep, point: &PointRuns, first: &PointRuns) -> Option<Resolution> {
    let mut resolution = of_point(sweep, point.point, values(point.runs.iter())?)?;
    let seeds = point.runs.len().min(first.runs.len());
    let [before, after] = [first, point].map(|point| values(point.runs[..seeds].iter()));
    if let Some((before, after)) = before.zip(after).filter(|_| seeds > 0 && point.point != first.point) {
        let metric = judged(sweep, &after[0])?;
        let paired = Resolution::of(metric, &[before, after].map(|runs| (String::new(), runs)), 0);
        let is_change = |open: &OpenPart| matches!(open.part, AnswerPart::Change(_));
        resolution.open.extend(paired.open.into_iter().filter(is_change));
    }
    Some(resolution)
}

/// Whether these replications of a point, in their order, are all that the rule asks for.
pub(super) fn is_enough(sweep: &Sweep, point: usize, runs: &[&RunFile]) -> bool {
    let (mut wanted, max) = sweep.replications.bounds();
    while let Some(first) = runs.get(..wanted as usize) {
        let resolution = values(first.iter().copied()).and_then(|runs| of_point(sweep, point, runs));
        match resolution.and_then(|resolution| resolution.next(POINT_BUDGET)) {
            Some(seeds) if wanted < max => wanted = seeds.min(max),
            _ => return true,
        }
    }
    false
}
