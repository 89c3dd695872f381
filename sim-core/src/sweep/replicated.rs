//! What `lightcone run` does: a scenario's arms over several seeds, and the probes that measure its bottleneck.
//!
//! Must never be true: that replications or probes change a record of the first seed, which is the scenario's own.

use super::budget::{self, shares_blocks};
use super::load::replication_seed;
use super::paired::{Experiment, RunExcerpt};
use crate::Scenario;
use sim_engine::simulation::experiment::{ExperimentError, Hosting, Monitor, Watch};
use sim_model::kernel::threads::in_parallel;
use sim_model::keys::units::Duration;
use sim_model::model::Model;
use sim_model::records::record::RunRecord;
use sim_model::records::warnings::RunWarning;
use sim_report::analysis::{Analysis, analyse};
use sim_report::bottleneck::{self, Bottleneck, Probe, screening, values_with_congestion};
use sim_report::measure::{ArmSummary, summarise};
use sim_report::metrics::Metric;
use sim_report::outcome::{ArmRuns, OutcomeTable, metric_of, values_of};
use sim_report::seeds::{BUDGET, Resolution, SEEDS_MIN};
use sim_report::warnings::RunWarningKind;
use sim_scenario::estimate::cpu_s;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::atomic::Ordering;

/// The estimated CPU time per seed up to which probes run unasked, s.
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

/// Whether the probes of a base are cheap. It depends on the model alone, and neither on the machine nor on the number of seeds.
pub fn is_cheap(base: &Model) -> bool {
    // Each probe of a forecast needs a calibration, and its solver already knows what is congested.
    !base.run.is_forecast && probes_cpu_s(base) <= CHEAP_S
}

fn probes_cpu_s(base: &Model) -> f64 {
    cpu_s(base, shares_blocks(base)) * bottleneck::first_probes(base).len() as f64
}

/// A rough estimate of the CPU time of a scenario's arms and seeds, with the probes that run unasked, s. It depends on the models alone.
pub fn estimated_cpu_s(scenario: &Scenario) -> f64 {
    let arms: f64 = scenario.arms.iter().map(|arm| cpu_s(arm, shares_blocks(arm))).sum();
    let probes = if is_cheap(&scenario.base) { probes_cpu_s(&scenario.base) } else { 0.0 };
    (cpu_s(&scenario.base, false) + arms + probes) * f64::from(first_seeds(scenario))
}

/// The seeds that a scenario gets before its answer can count as resolved.
pub fn first_seeds(scenario: &Scenario) -> u32 {
    scenario.replications.unwrap_or_else(|| budget::seeds_max(&scenario.base, &scenario.arms).min(SEEDS_MIN))
}

/// The runs of a scenario.
#[non_exhaustive]
pub struct Replicated {
    /// The records of the first seed, the baseline first.
    pub records: Vec<RunRecord>,
    /// Their analysis, with the table and the bottleneck of all seeds.
    pub analysis: Analysis,
    /// The values of all metrics, by arm and seed.
    pub arms: Vec<ArmRuns>,
    /// The number of runs, probes included.
    pub runs: usize,
    /// How many of them came from the cache.
    pub found: usize,
    /// A sentence on what is missing, if the runs were cancelled.
    pub partial: Option<String>,
}

/// Runs a scenario with its `replications`. `monitor` has an entry for the baseline and each arm, and follows the first seed.
///
/// # Errors
/// The first run of an arm that fails, or [`ExperimentError::Cancelled`].
pub fn run(
    scenario: &Scenario,
    probing: Probing,
    threads: NonZeroUsize,
    monitor: &Monitor,
) -> Result<Replicated, ExperimentError> {
    run_hosted(scenario, probing, &threads.into(), monitor)
}

/// Like [`run`], with control over how the machine is used, and with a [cache](Hosting::cache) of runs.
///
/// # Errors
/// As [`run`]. Where partial results are wanted, it is cancelled only if no block has been measured yet.
pub fn run_hosted(
    scenario: &Scenario,
    probing: Probing,
    hosting: &Hosting,
    monitor: &Monitor,
) -> Result<Replicated, ExperimentError> {
    run_reporting(scenario, probing, hosting, monitor, None)
}

/// Like [`run_hosted`]. It calls `so_far` with the table of the finished runs: after the baseline, after the arms, and after each
/// further seed.
///
/// # Errors
/// As [`run_hosted`].
pub fn run_reporting(
    scenario: &Scenario,
    probing: Probing,
    hosting: &Hosting,
    monitor: &Monitor,
    so_far: Option<&dyn Fn(&OutcomeTable)>,
) -> Result<Replicated, ExperimentError> {
    run_watched(scenario, probing, hosting, monitor, so_far, None)
}

/// Like [`run_reporting`], but `so_far` is also called while the baseline runs. It gets a description of each table's basis, such as
/// "2 of 20 slots of the baseline".
///
/// # Errors
/// As [`run_hosted`].
pub fn run_previewing(
    scenario: &Scenario,
    probing: Probing,
    hosting: &Hosting,
    monitor: &Monitor,
    so_far: &dyn Fn(&OutcomeTable, &str),
) -> Result<Replicated, ExperimentError> {
    let of_seeds = |table: &OutcomeTable| {
        let basis = match (table.seeds.len(), scenario.replications) {
            (done, Some(all)) => format!("{done} of {all} seeds"),
            (1, None) => "the first seed".to_owned(),
            (done, None) => format!("{done} seeds"),
        };
        so_far(table, &basis);
    };
    run_watched(scenario, probing, hosting, monitor, Some(&of_seeds), Some(so_far))
}

type Preview<'a> = &'a dyn Fn(&OutcomeTable, &str);

fn run_watched(
    scenario: &Scenario,
    probing: Probing,
    hosting: &Hosting,
    monitor: &Monitor,
    so_far: Option<&dyn Fn(&OutcomeTable)>,
    preview: Option<Preview<'_>>,
) -> Result<Replicated, ExperimentError> {
    let metric = &metric_of(scenario.answer.as_deref(), &scenario.base).given_by(scenario.plans());
    let table = |arms: &[ArmRuns]| {
        let seeds: Vec<u64> =
            (0..arms[0].1.len() as u32).map(|n| replication_seed(scenario.base.seed, 0, n)).collect();
        OutcomeTable::about(metric, &seeds, arms)
    };
    let is_probed = probing == Probing::Always || probing == Probing::IfCheap && is_cheap(&scenario.base);
    let experiment = Experiment::new(hosting, &monitor.cancel, is_probed || !scenario.arms.is_empty());
    let paired = |replication: u32| experiment.paired(seeded(&scenario.base, replication));
    let of_base =
        |record: &RunRecord| table(&[(record.model.name.clone(), vec![values_of(&summarise(record))])]);
    let show = |record: &RunRecord| {
        // A chain that has made no block for a while counts all its slots, although the run may still change them.
        let part = measured_slots(record).filter(|[slots, planned]| slots < planned);
        if let Some((preview, [slots, planned])) = preview.zip(part) {
            preview(&of_base(record), &format!("{slots} of {planned} slots of the baseline"));
        }
    };
    let watch = |run: usize| Watch::new(&monitor.runs[run], &monitor.cancel);
    let (first, preview) = (paired(0), preview.map(|_| &show as &dyn Fn(&RunRecord)));
    let record =
        first.record(&scenario.base, Watch { keeps_partial: hosting.keeps_partial, preview, ..watch(0) })?;
    let mut missing = Vec::new();
    if !monitor.runs[0].done.load(Ordering::Relaxed) {
        missing.push(measured_part(&record).ok_or(ExperimentError::Cancelled)?);
    }
    if let Some(so_far) = so_far.filter(|_| !scenario.arms.is_empty()) {
        so_far(&of_base(&record));
    }
    let mut records = vec![record];
    let outcomes = in_parallel(scenario.arms.len(), hosting.threads, |at| {
        first.record(&scenario.arms[at], watch(at + 1))
    });
    for (model, outcome) in scenario.arms.iter().zip(outcomes) {
        match outcome {
            Err(ExperimentError::Cancelled) if hosting.keeps_partial => {
                missing.push(format!("the arm `{}` is missing", model.name));
            }
            outcome => records.push(outcome?),
        }
    }
    let mut analysis = analyse(&records);
    let mut arms: Vec<ArmRuns> = (records.iter().zip(&analysis.arms))
        .map(|(record, arm)| (arm.name.clone(), vec![values_with_congestion(&record.model, arm)]))
        .collect();
    so_far.inspect(|so_far| so_far(&table(&arms)));

    // A probe that fails must not cost the user the runs that were asked for.
    let mut probes = match is_probed {
        true if missing.is_empty() => probed(scenario, metric, &arms, |_, models| first.runs(models)),
        true => Err(ExperimentError::Cancelled),
        false => Ok(Vec::new()),
    };
    drop(first);
    let mut wanted = scenario.replications.unwrap_or(1);
    let mut is_stopped = !missing.is_empty();
    // Costly probes keep their one seed, so that they do not leave the table without intervals.
    let seeds_with = |probes: &[Probe]| resolution(scenario, metric, &arms, probes).next(BUDGET);
    let repeats_probes = scenario.replications.is_some()
        || seeds_with(probes.as_deref().unwrap_or_default()) >= seeds_with(&[]);
    while !is_stopped {
        let done = arms[0].1.len() as u32;
        let known = probes.as_deref().ok().filter(|_| repeats_probes).unwrap_or_default();
        if done >= wanted {
            if scenario.replications.is_some() {
                break;
            }
            let resolution = resolution(scenario, metric, &arms, known);
            let Some(seeds) = resolution.next(BUDGET) else {
                analysis.resolution = Some(resolution);
                break;
            };
            wanted = seeds;
        }
        let continuing = continuing(scenario, metric, &arms, known);
        for replication in done..wanted {
            let paired = paired(replication);
            let models: Vec<Model> = scenario.plans().map(|model| seeded(model, replication)).collect();
            let runs = match paired.run(&models[0]).and_then(|_| paired.runs(&models)) {
                Err(ExperimentError::Cancelled) if hosting.keeps_partial => {
                    is_stopped = true;
                    break;
                }
                runs => runs?,
            };
            for ((arm, (_, values)), run) in analysis.arms.iter_mut().zip(&mut arms).zip(runs) {
                add_serious_warnings(arm, run.warnings, models[0].seed);
                values.push(run.metrics);
            }
            so_far.inspect(|so_far| so_far(&table(&arms)));
            // They run now, while this seed's executed blocks are in memory. A failure recurs below.
            let models: Vec<Model> =
                continuing.iter().map(|probe| seeded(&probe.model, replication)).collect();
            let _ = paired.runs(&models);
        }
        if is_probed && repeats_probes && probes.is_ok() {
            probes = probed(scenario, metric, &arms, |replication, models| paired(replication).runs(models));
        }
    }
    let seeds = arms[0].1.len();
    if seeds < wanted as usize {
        missing.push(format!("the results have {seeds} of {wanted} seeds"));
    }
    let bottleneck = match probes {
        Ok(probes) if is_probed => {
            Bottleneck::measured(metric, &arms[0].1[..if repeats_probes { seeds } else { 1 }], &probes)
        }
        unmeasured => {
            match unmeasured {
                Ok(_) => {}
                Err(ExperimentError::Cancelled) if !hosting.keeps_partial => {
                    return Err(ExperimentError::Cancelled);
                }
                Err(ExperimentError::Cancelled) => {
                    missing.push("the bottleneck is only an estimate".to_owned())
                }
                Err(error) => {
                    let message =
                        format!("The bottleneck is only an estimate, because a probe failed: {error}");
                    warn(&mut analysis.arms[0], RunWarningKind::Other, message);
                }
            }
            Bottleneck::estimated(metric, &scenario.base, &analysis.arms[0])
        }
    };
    analysis.conclude(table(&arms), bottleneck);
    analysis.runs.clone_from(&arms);
    let partial = (!missing.is_empty()).then(|| format!("This result is partial: {}.", missing.join("; ")));
    let [made, found] = [&experiment.made, &experiment.found].map(|count| count.load(Ordering::Relaxed));
    Ok(Replicated { records, analysis, arms, runs: made + found, found, partial })
}

/// The probes of the baseline over the seeds of `arms`. `run` gives the runs of some models in a replication.
fn probed(
    scenario: &Scenario,
    metric: &Metric,
    arms: &[ArmRuns],
    run: impl Fn(u32, &[Model]) -> Result<Vec<RunExcerpt>, ExperimentError>,
) -> Result<Vec<Probe>, ExperimentError> {
    let over_seeds = |models: &[Model], replications: Range<usize>| {
        let mut by_model = vec![Vec::new(); models.len()];
        for replication in replications.map(|position| position as u32) {
            let models: Vec<Model> = models.iter().map(|model| seeded(model, replication)).collect();
            let runs = run(replication, &models)?;
            by_model.iter_mut().zip(runs).for_each(|(values, run)| values.push(run.metrics));
        }
        Ok::<_, ExperimentError>(by_model)
    };
    let mut probes = bottleneck::probe_screened(&scenario.base, metric, &arms[0].1, over_seeds)?;
    // A probe that equals an arm costs nothing, so it gets all seeds.
    for probe in &mut probes {
        if let Some(arm) = equal_arm(scenario, probe) {
            probe.runs.clone_from(&arms[arm].1);
        }
    }
    Ok(probes)
}

/// The position of the baseline or arm that is the same run as a probe.
fn equal_arm(scenario: &Scenario, probe: &Probe) -> Option<usize> {
    scenario.plans().position(|arm| Model { name: arm.name.clone(), ..probe.model.clone() } == *arm)
}

/// The probes for which a further seed costs a run.
fn continuing<'p>(
    scenario: &Scenario,
    metric: &Metric,
    arms: &[ArmRuns],
    probes: &'p [Probe],
) -> Vec<&'p Probe> {
    let contenders = screening::contenders(metric, &arms[0].1, probes);
    let has_all_seeds = |at: &usize| probes[*at].runs.len() > 1 || contenders.contains(at);
    let continuing = (0..probes.len()).filter(has_all_seeds).map(|at| &probes[at]);
    continuing.filter(|probe| equal_arm(scenario, probe).is_none()).collect()
}

/// How far the seeds so far resolve the answer, and what a further one costs.
fn resolution(scenario: &Scenario, metric: &Metric, arms: &[ArmRuns], probes: &[Probe]) -> Resolution {
    let of_arms = scenario.arms.iter().zip(&arms[1..]).map(|(model, (_, runs))| (model, runs));
    let of_probes =
        continuing(scenario, metric, arms, probes).into_iter().map(|probe| (&probe.model, &probe.runs));
    let repeating =
        of_arms.chain(of_probes).map(|(model, runs)| budget::events(model, shares_blocks(model), runs));
    let events = budget::events(&scenario.base, false, &arms[0].1) + repeating.sum::<u64>();
    let resolution = Resolution::of(metric, arms, events);
    if probes.is_empty() {
        return resolution;
    }
    resolution.with_bottleneck(&Bottleneck::measured(metric, &arms[0].1, probes))
}

/// Adds the serious warnings of a further seed whose kinds an arm does not have yet.
fn add_serious_warnings(arm: &mut ArmSummary, warnings: Vec<RunWarning>, seed: u64) {
    let known: Vec<RunWarningKind> = arm.warnings.iter().map(|warning| warning.kind).collect();
    for RunWarning { kind, message } in warnings {
        if kind.is_serious() && !known.contains(&kind) {
            warn(arm, kind, format!("With seed {seed}: {message}"));
        }
    }
}

fn warn(arm: &mut ArmSummary, kind: RunWarningKind, message: String) {
    arm.warnings.push(RunWarning::new(kind, message));
}

/// How much of a run that was cut short is measured, in words; `None` if nothing is.
fn measured_part(record: &RunRecord) -> Option<String> {
    let [slots, planned] = measured_slots(record)?;
    Some(format!(
        "the baseline was stopped after {}, and {slots} of its {planned} slots are measured",
        Duration(record.end_ns)
    ))
}

/// The measured and the planned slots of such a run; `None` if it has no measured block.
fn measured_slots(record: &RunRecord) -> Option<[u32; 2]> {
    record.blocks.iter().find(|block| block.measured)?;
    let measured = record.measurement(0);
    Some([measured.last_slot + 1 - measured.first_slot, record.model.slots_of(&record.model.chains[0]).1])
}

fn seeded(model: &Model, replication: u32) -> Model {
    Model { seed: replication_seed(model.seed, 0, replication), ..model.clone() }
}
