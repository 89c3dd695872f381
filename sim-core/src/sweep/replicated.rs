//! What `lightcone run` does: a scenario's arms over several seeds, and the probes that measure its bottleneck.
//!
//! Must never be true: that replications or probes change a record of the first seed, which is the scenario's own.

use super::budget::{self, shares_blocks};
use super::load::replication_seed;
use crate::Scenario;
use sim_engine::simulation::Resources;
use sim_engine::simulation::experiment::{Base, ExperimentError, Hosting, Monitor, RunProgress};
use sim_model::keys::units::Duration;
use sim_model::model::Model;
use sim_model::records::record::RunRecord;
use sim_model::records::warnings::RunWarning;
use sim_report::analysis::{Analysis, analyse};
use sim_report::bottleneck::{self, Bottleneck, Probe, screening};
use sim_report::measure::{ArmSummary, summarise};
use sim_report::outcome::{ArmRuns, OutcomeTable, Values, metric_of, values_of};
use sim_report::seeds::{BUDGET, Resolution, SEEDS_MIN};
use sim_report::warnings::RunWarningKind;
use sim_scenario::estimate::cpu_s;
use std::num::NonZeroUsize;
use std::sync::atomic::Ordering;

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

/// Whether the probes of a base are cheap over a fixed number of seeds, or else over the first. It depends on the model alone, not on the machine.
pub fn is_cheap(base: &Model, seeds: Option<u32>) -> bool {
    probes_cpu_s(base) * f64::from(seeds.unwrap_or(1)) <= CHEAP_S
}

fn probes_cpu_s(base: &Model) -> f64 {
    cpu_s(base, shares_blocks(base)) * bottleneck::first_probes(base).len() as f64
}

/// A rough estimate of the CPU time of a scenario's arms and seeds, with the probes that run unasked, s. It depends on the models alone.
pub fn estimated_cpu_s(scenario: &Scenario) -> f64 {
    let arms: f64 = scenario.arms.iter().map(|arm| cpu_s(arm, shares_blocks(arm))).sum();
    let probes =
        if is_cheap(&scenario.base, scenario.replications) { probes_cpu_s(&scenario.base) } else { 0.0 };
    (cpu_s(&scenario.base, false) + arms + probes) * f64::from(first_seeds(scenario))
}

/// The seeds that a scenario gets before its answer can count as resolved.
pub fn first_seeds(scenario: &Scenario) -> u32 {
    scenario.replications.unwrap_or_else(|| budget::seeds_max(&scenario.base, &scenario.arms).min(SEEDS_MIN))
}

/// The runs of a scenario.
#[non_exhaustive]
pub struct Replicated {
    /// The records of the first seed, the base first.
    pub records: Vec<RunRecord>,
    /// Their analysis, with the table and the bottleneck of all seeds.
    pub analysis: Analysis,
    /// The values of all metrics, by arm and seed.
    pub arms: Vec<ArmRuns>,
    /// The number of runs that were made, probes included.
    pub runs: usize,
    /// A sentence on what is missing, if the runs were cancelled.
    pub partial: Option<String>,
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
    run_hosted(scenario, probing, &threads.into(), monitor)
}

/// Like [`run`], with control over how the machine is used.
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

/// Like [`run_hosted`]. It calls `so_far` with the table of the finished runs: after the base, after the arms, and after each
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

/// Like [`run_reporting`], but `so_far` is also called while the base runs. It gets a description of each table's basis, such as
/// "2 of 20 slots of the base".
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
    let metric = &metric_of(scenario.answer.as_deref(), &scenario.base);
    let table = |arms: &[ArmRuns]| {
        let seeds: Vec<u64> = (0..arms[0].1.len() as u32).map(|n| seed_of(&scenario.base, n)).collect();
        OutcomeTable::about(metric, &seeds, arms)
    };
    let is_probed = probing == Probing::Always
        || probing == Probing::IfCheap && is_cheap(&scenario.base, scenario.replications);
    let (threads, is_repeated) = (hosting.threads, is_probed || !scenario.arms.is_empty());
    let shared = Resources::default();
    let of_base = |record: &RunRecord| table(&[(record.model.name.clone(), vec![measured(record).0])]);
    let show = |record: &RunRecord| {
        // A chain that has made no block for a while counts all its slots, although the run may still change them.
        let part = measured_slots(record).filter(|[slots, planned]| slots < planned);
        if let Some((preview, [slots, planned])) = preview.zip(part) {
            preview(&of_base(record), &format!("{slots} of {planned} slots of the base"));
        }
    };
    let (progress, cancel) = (&monitor.runs[0], &monitor.cancel);
    let show = preview.map(|_| &show as &dyn Fn(&RunRecord));
    let (record, base) =
        Base::previewed(&scenario.base, hosting, &shared, is_repeated, progress, cancel, show)?;
    let mut missing = Vec::new();
    if !monitor.runs[0].done.load(Ordering::Relaxed) {
        missing.push(measured_part(&record).ok_or(ExperimentError::Cancelled)?);
    }
    if let Some(so_far) = so_far.filter(|_| !scenario.arms.is_empty()) {
        so_far(&of_base(&record));
    }
    let mut records = vec![record];
    for (model, outcome) in scenario.arms.iter().zip(base.each_arm(&scenario.arms, threads, monitor)) {
        match outcome {
            Err(ExperimentError::Cancelled) if hosting.keeps_partial => {
                missing.push(format!("the arm `{}` is missing", model.name));
            }
            outcome => records.push(outcome?),
        }
    }
    let mut analysis = analyse(&records);
    let mut arms: Vec<ArmRuns> =
        analysis.arms.iter().map(|arm| (arm.name.clone(), vec![values_of(arm)])).collect();
    so_far.inspect(|so_far| so_far(&table(&arms)));
    let mut runs = records.len();

    // An arm that is the same run as a probe is not made twice.
    let mut values = |base: &Base, models: &[Model], known: &[(&Model, &Values)]| {
        let made = |model: &Model| {
            known.iter().find(|(arm, _)| is_same_run(arm, model)).map(|(_, values)| (*values).clone())
        };
        let new: Vec<Model> = models.iter().filter(|model| made(model).is_none()).cloned().collect();
        runs += new.len();
        let mut new = base.map(&new, threads, &monitor.cancel, |record| measured(&record))?.into_iter();
        Ok::<Vec<Measured>, ExperimentError>(
            models
                .iter()
                .filter_map(|model| made(model).map(|values| (values, Vec::new())).or_else(|| new.next()))
                .collect(),
        )
    };
    // A probe that fails must not cost the user the runs that were asked for.
    let mut probes: Result<Vec<Probe>, ExperimentError> = Ok(Vec::new());
    if is_probed && !missing.is_empty() {
        probes = Err(ExperimentError::Cancelled);
    } else if is_probed {
        let known: Vec<_> = scenario.plans().zip(arms.iter().map(|(_, runs)| &runs[0])).collect();
        probes = bottleneck::probe(&scenario.base, metric, &arms[0].1, |models| {
            Ok::<_, ExperimentError>(
                values(&base, models, &known)?.into_iter().map(|(values, _)| vec![values]).collect(),
            )
        });
    }
    drop(base);
    let whole = Hosting { keeps_partial: false, ..hosting.clone() };
    let base_of = |replication| {
        let model = seeded(&scenario.base, replication);
        Base::hosted(&model, &whole, &shared, is_repeated, &RunProgress::default(), &monitor.cancel)
    };
    // A probe that equals an arm costs nothing, so it gets all seeds.
    let chosen = probes.as_deref().map_or_else(
        |_| Vec::new(),
        |probes| {
            let contenders = screening::contenders(metric, &arms[0].1, probes);
            let is_arm = |at: usize| scenario.plans().any(|arm| is_same_run(arm, &probes[at].model));
            (0..probes.len()).filter(|at| contenders.contains(at) || is_arm(*at)).collect()
        },
    );
    let mut wanted = scenario.replications.unwrap_or(1);
    for replication in if missing.is_empty() { 1..u32::MAX } else { 0..0 } {
        if replication == wanted {
            if scenario.replications.is_some() {
                break;
            }
            let probes = probes.as_deref().unwrap_or_default();
            let further = chosen.iter().filter_map(|at| probes.get(*at));
            let further = further.filter(|probe| !scenario.plans().any(|arm| is_same_run(arm, &probe.model)));
            let of_arms = scenario.arms.iter().zip(&arms[1..]).map(|(model, (_, runs))| (model, runs));
            let repeating = of_arms.chain(further.map(|probe| (&probe.model, &probe.runs)));
            let events: u64 =
                repeating.map(|(model, runs)| budget::events(model, shares_blocks(model), runs)).sum();
            let mut resolution =
                Resolution::of(metric, &arms, events + budget::events(&scenario.base, false, &arms[0].1));
            if !probes.is_empty() {
                resolution = resolution.with_bottleneck(&Bottleneck::measured(metric, &arms[0].1, probes));
            }
            let Some(seeds) = resolution.next(BUDGET) else {
                analysis.resolution = Some(resolution);
                break;
            };
            wanted = seeds;
        }
        let models: Vec<Model> = scenario.plans().map(|model| seeded(model, replication)).collect();
        let made = base_of(replication).and_then(|(record, base)| {
            let mut arm_runs = vec![measured(&record)];
            drop(record);
            arm_runs.extend(values(&base, &models[1..], &[])?);
            Ok((base, arm_runs))
        });
        let (base, arm_runs) = match made {
            Err(ExperimentError::Cancelled) if hosting.keeps_partial => break,
            made => made?,
        };
        let (arm_values, warnings): (Vec<Values>, Vec<_>) = arm_runs.into_iter().unzip();
        for ((arm, model), warnings) in analysis.arms.iter_mut().zip(&models).zip(warnings) {
            let known = arm.warnings.iter().map(|warning| warning.kind).collect::<Vec<_>>();
            for RunWarning { kind, message } in warnings {
                if kind.is_serious() && !known.contains(&kind) {
                    warn(arm, kind, format!("With seed {}: {message}", model.seed));
                }
            }
        }
        let known: Vec<_> = models.iter().zip(&arm_values).collect();
        probes = probes.and_then(|probes| {
            add_seed(probes, &chosen, replication, |models| values(&base, models, &known))
        });
        arms.iter_mut().zip(arm_values).for_each(|((_, runs), values)| runs.push(values));
        so_far.inspect(|so_far| so_far(&table(&arms)));
    }
    let reopened = probes
        .as_deref()
        .map_or_else(|_| Vec::new(), |probes| screening::reopened(metric, &arms[0].1, probes));
    // Keeping the bases of all seeds for this rare case would take too much memory, so they run again.
    let again = if reopened.is_empty() { 0..0 } else { 1..arms[0].1.len() as u32 };
    for replication in again.clone() {
        probes = probes.and_then(|probes| {
            add_seed(probes, &reopened, replication, |models| values(&base_of(replication)?.1, models, &[]))
        });
    }
    runs += again.len();
    let seeds = arms[0].1.len();
    if seeds < wanted as usize {
        missing.push(format!("the results have {seeds} of {wanted} seeds"));
    }
    let bottleneck = match probes {
        Ok(probes) if is_probed => Bottleneck::measured(metric, &arms[0].1, &probes),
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
    let partial = (!missing.is_empty()).then(|| format!("This result is partial: {}.", missing.join("; ")));
    Ok(Replicated { records, analysis, arms, runs: runs + seeds.saturating_sub(1), partial })
}

/// Adds a run with the seed of a replication to the `chosen` probes.
fn add_seed(
    mut probes: Vec<Probe>,
    chosen: &[usize],
    replication: u32,
    run: impl FnOnce(&[Model]) -> Result<Vec<Measured>, ExperimentError>,
) -> Result<Vec<Probe>, ExperimentError> {
    let models: Vec<Model> = chosen.iter().map(|at| seeded(&probes[*at].model, replication)).collect();
    chosen.iter().zip(run(&models)?).for_each(|(at, (values, _))| probes[*at].runs.push(values));
    Ok(probes)
}

/// What is kept of a run whose record is not.
type Measured = (Values, Vec<RunWarning>);

fn measured(record: &RunRecord) -> Measured {
    let summary = summarise(record);
    (values_of(&summary), summary.warnings)
}

fn warn(arm: &mut ArmSummary, kind: RunWarningKind, message: String) {
    arm.warnings.push(RunWarning::new(kind, message));
}

/// How much of a run that was cut short is measured, in words; `None` if nothing is.
fn measured_part(record: &RunRecord) -> Option<String> {
    let [slots, planned] = measured_slots(record)?;
    Some(format!(
        "the base was stopped after {}, and {slots} of its {planned} slots are measured",
        Duration(record.end_ns)
    ))
}

/// The measured and the planned slots of such a run; `None` if it has no measured block.
fn measured_slots(record: &RunRecord) -> Option<[u32; 2]> {
    record.blocks.iter().find(|block| block.measured)?;
    let measured = record.measurement(0);
    Some([measured.last_slot + 1 - measured.first_slot, record.model.slots_of(&record.model.chains[0]).1])
}

fn seed_of(model: &Model, replication: u32) -> u64 {
    if replication == 0 { model.seed } else { replication_seed(model.seed, 0, replication) }
}

fn seeded(model: &Model, replication: u32) -> Model {
    Model { seed: seed_of(model, replication), ..model.clone() }
}

fn is_same_run(a: &Model, b: &Model) -> bool {
    Model { name: b.name.clone(), ..a.clone() } == *b
}
