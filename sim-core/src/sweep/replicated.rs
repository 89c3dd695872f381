//! What `lightcone run` does: a scenario's arms over several seeds, and the probes that measure its bottleneck.
//!
//! Must never be true: that replications or probes change a record of the first seed, which is the scenario's own.

use super::load::replication_seed;
use crate::observe::analysis::{Analysis, analyse};
use crate::observe::bottleneck::{self, Bottleneck, Probe};
use crate::observe::measure::summarise;
use crate::observe::outcome::{Arm, Outcome, Values, metric_of, values_of};
use crate::observe::record::RunRecord;
use crate::scenario::Scenario;
use crate::scenario::estimate::estimate;
use crate::scenario::plan::Plan;
use crate::simulation::experiment::{Base, ExperimentError, Monitor};
use std::num::NonZeroUsize;

/// The estimated CPU time up to which probes run unasked, s.
const CHEAP_S: f64 = 60.0;

/// Whether the bottleneck is measured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Probing {
    /// If [`is_cheap`] says so.
    #[default]
    IfCheap,
    /// Whatever it costs.
    Always,
    /// The bottleneck is estimated instead.
    Never,
}

/// Whether the probes of a base are cheap over this many seeds. It depends on the plan alone, not on the machine.
pub fn is_cheap(base: &Plan, seeds: u32) -> bool {
    let shares_blocks =
        base.rollups.is_empty() && base.chains.iter().all(|chain| chain.workload.users().is_some());
    let run_s = if shares_blocks { estimate(base).repeated_s() } else { estimate(base).run_s() };
    run_s * bottleneck::first_probes(base).len() as f64 * f64::from(seeds) <= CHEAP_S
}

/// The runs of a scenario.
#[non_exhaustive]
pub struct Replicated {
    /// The records of the first seed, the base first.
    pub records: Vec<RunRecord>,
    /// Their analysis, with the table and the bottleneck of all seeds.
    pub analysis: Analysis,
    /// The values of all metrics, by arm and seed.
    pub arms: Vec<Arm>,
    /// The number of runs that were made, probes included.
    pub runs: usize,
}

/// Runs a scenario with its `replications`. `monitor` has an entry for the base and each arm, and follows the first seed.
///
/// # Errors
/// The first run of an arm that fails, or [`ExperimentError::Cancelled`].
pub fn run(
    scenario: &Scenario,
    probing: Probing,
    threads: NonZeroUsize,
    monitor: &Monitor,
) -> Result<Replicated, ExperimentError> {
    let (record, base) = Base::run(&scenario.base, threads, monitor)?;
    let mut records = vec![record];
    records.extend(base.arms(&scenario.arms, threads, monitor)?);
    let mut analysis = analyse(&records);
    let mut arms: Vec<Arm> =
        analysis.arms.iter().map(|arm| (arm.name.clone(), vec![values_of(arm)])).collect();
    let metric = metric_of(scenario.answer, &scenario.base);
    let mut runs = records.len();

    // An arm that is the same run as a probe is not made twice.
    let mut values = |base: &Base, plans: &[Plan], known: &[(&Plan, &Values)]| {
        let made =
            |plan: &Plan| known.iter().find(|(arm, _)| is_same_run(arm, plan)).map(|(_, own)| (*own).clone());
        let new: Vec<Plan> = plans.iter().filter(|plan| made(plan).is_none()).cloned().collect();
        runs += new.len();
        let mut new =
            base.map(&new, threads, &monitor.cancel, |record| values_of(&summarise(&record)))?.into_iter();
        Ok::<Vec<Values>, ExperimentError>(
            plans.iter().filter_map(|plan| made(plan).or_else(|| new.next())).collect(),
        )
    };
    let is_probed = probing == Probing::Always
        || probing == Probing::IfCheap && is_cheap(&scenario.base, scenario.replications);
    // A probe that fails must not cost the user the runs that were asked for.
    let mut probes: Result<Vec<Probe>, ExperimentError> = Ok(Vec::new());
    if is_probed {
        let known: Vec<_> = scenario.plans().zip(arms.iter().map(|(_, runs)| &runs[0])).collect();
        probes = bottleneck::probe(&scenario.base, metric, &arms[0].1, |plans| {
            Ok::<_, ExperimentError>(values(&base, plans, &known)?.into_iter().map(|own| vec![own]).collect())
        });
    }
    drop(base);
    for replication in 1..scenario.replications {
        let seeded = |plan: &Plan| Plan { seed: seed_of(plan, replication), ..plan.clone() };
        let plans: Vec<Plan> = scenario.plans().map(seeded).collect();
        let (record, base) = Base::run_unwatched(&plans[0], threads, &monitor.cancel)?;
        let mut own = vec![values_of(&summarise(&record))];
        drop(record);
        own.extend(values(&base, &plans[1..], &[])?);
        probes = probes.and_then(|mut probes| {
            let probed: Vec<Plan> = probes.iter().map(|probe| seeded(&probe.plan)).collect();
            let probed = values(&base, &probed, &plans.iter().zip(&own).collect::<Vec<_>>())?;
            probes.iter_mut().zip(probed).for_each(|(probe, values)| probe.runs.push(values));
            Ok(probes)
        });
        arms.iter_mut().zip(own).for_each(|((_, runs), values)| runs.push(values));
    }
    let found = match probes {
        Err(ExperimentError::Cancelled) => return Err(ExperimentError::Cancelled),
        Ok(probes) if is_probed => Bottleneck::measured(metric, &arms[0].1, &probes),
        unmeasured => {
            let warning =
                |error| format!("The bottleneck is only an estimate, because a probe failed: {error}");
            analysis.arms[0].warnings.extend(unmeasured.err().map(warning));
            Bottleneck::estimated(metric, &scenario.base, &analysis.arms[0])
        }
    };
    let seeds: Vec<u64> = (0..scenario.replications).map(|n| seed_of(&scenario.base, n)).collect();
    analysis.conclude(Outcome::about(metric, &seeds, &arms), found);
    Ok(Replicated { records, analysis, arms, runs: runs + seeds.len().saturating_sub(1) })
}

fn seed_of(plan: &Plan, replication: u32) -> u64 {
    if replication == 0 { plan.seed } else { replication_seed(plan.seed, 0, replication) }
}

fn is_same_run(a: &Plan, b: &Plan) -> bool {
    Plan { name: b.name.clone(), ..a.clone() } == *b
}
