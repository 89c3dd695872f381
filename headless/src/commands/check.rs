//! `check`: the scenario as parsed, its warnings, and its cost on this machine.

use super::run::failure;
use crate::failure::Failure;
use crate::memory;
use crate::task::CheckTask;
use sim_core::cost::{self, ExperimentCost};
use sim_core::sweep::budget::seeds_max;
use sim_core::sweep::replicated::is_cheap;
use sim_core::{Model, Scenario};
use sim_engine::simulation::graph;
use sim_model::keys as error;
use sim_model::keys::plural;
use sim_model::keys::units::Duration;
use sim_model::model::notes::Notes;
use sim_model::workload::params::WorkloadPlan;
use sim_report::bottleneck::first_probes;
use sim_scenario::Warning;
use sim_scenario::describe::{describe, differences, write_plan};
use sim_scenario::estimate::{CostEstimate, estimate};
use sim_scenario::tree::Sources;
use std::io::Write;
use std::num::NonZeroUsize;
use std::thread;
use std::time::Instant;

pub fn check(task: &CheckTask, out: &mut dyn Write) -> Result<(), Failure> {
    let (scenario, columns) = super::run::load(&task.file, &task.changes)?;
    let Some((notation, arm)) = &task.resolved else {
        let mut template = sim_core::load_template(&task.file, Sources::default())?;
        template.change_from_outside(&task.changes)?;
        return report(&scenario, &columns, &template.dormant_keys()?, out);
    };
    let Some(model) = scenario.plans().find(|p| p.name == *arm) else {
        let names: Vec<String> = scenario.plans().map(|p| p.name.clone()).collect();
        let meant =
            error::closest(arm, &names).map_or_else(String::new, |n| format!("; did you mean `{n}`?"));
        let message =
            format!("{}: there is no arm `{arm}`{meant} allowed: {}", task.file.display(), names.join(", "));
        return Err(Failure::BadInput(message));
    };
    let text = write_plan(model, *notation).map_err(Failure::Failed)?;
    Ok(writeln!(out, "{text}")?)
}

fn report(
    scenario: &Scenario,
    columns: &[String],
    dormant: &[Warning],
    out: &mut dyn Write,
) -> Result<(), Failure> {
    writeln!(out, "{}", scenario.path.display())?;
    let mut line = |label: &str, text: &str| writeln!(out, "  {label:<12} {text}");
    let question = Notes::of(&scenario.comment.join("\n")).question;
    if !question.is_empty() {
        line("question", &question)?;
    }
    line("preset", &scenario.preset)?;
    for (label, text) in describe(&scenario.base) {
        line(&label, &text)?;
    }
    for Warning { path, message, .. } in dormant {
        line("unused", &format!("the preset's `{path}` {message}"))?;
    }
    columns.iter().try_for_each(|text| line("columns", text))?;
    for (number, text) in sim_core::contracts::described(&scenario.model()).iter().enumerate() {
        line(if number == 0 { "contracts" } else { "" }, text)?;
    }
    for arm in &scenario.arms {
        line("arm", &arm.name)?;
        for difference in differences(&scenario.base, arm) {
            line("", &difference)?;
        }
    }
    line("size", &size(&scenario.base))?;
    // A refusal comes last, so that the parsed scenario can be read above it.
    let cost = cost_of(scenario, None);
    if let Ok(cost) = &cost {
        line("cost", &in_words(cost))?;
        let probes = match is_cheap(&scenario.base) {
            true => format!("at least {} probes of the bottleneck", first_probes(&scenario.base).len()),
            false => "no probes of the bottleneck, unless `--probes` is given".to_owned(),
        };
        let seeds = match scenario.replications {
            Some(1) => String::new(),
            Some(seeds) => format!("; all of it for each of {seeds} seeds"),
            None => match seeds_max(&scenario.base, &scenario.arms) {
                1 => "; the budget pays for one seed".to_owned(),
                seeds => format!("; all of it for each of up to {seeds} seeds, until the answer is resolved"),
            },
        };
        line("in addition", &format!("{probes}{seeds}"))?;
    }
    for warning in &scenario.warnings {
        writeln!(out, "warning: {warning}")?;
    }
    let tight = cost?.fits(memory::available_bytes()).map_err(|e| refused(scenario, &e))?;
    if let Some(tight) = &tight {
        writeln!(out, "warning: {tight}")?;
    }
    let verdict = match scenario.warnings.len() + usize::from(tight.is_some()) {
        0 => "fine".to_owned(),
        1 => "fine, with a warning".to_owned(),
        n => format!("fine, with {n} warnings"),
    };
    Ok(writeln!(out, "{verdict}")?)
}

/// The size of the baseline, in words.
fn size(model: &Model) -> String {
    let CostEstimate { nodes, edges, transactions, simulated_ns, .. } = estimate(model);
    format!(
        "{}, {}, {}, {} simulated",
        plural(nodes, "node"),
        plural(edges, "connection"),
        plural(transactions, "transaction"),
        Duration(simulated_ns)
    )
}

/// The cost of `run` on this machine, all arms included, on the given or the default number of threads.
fn cost_of(scenario: &Scenario, threads: Option<NonZeroUsize>) -> Result<ExperimentCost, Failure> {
    // An excessive scenario is refused before any trial run.
    within_limits(scenario)?;
    // A disconnected graph is refused, as in `run`.
    graph::check(scenario.plans()).map_err(failure)?;
    let threads = threads.or_else(|| thread::available_parallelism().ok()).unwrap_or(NonZeroUsize::MIN);
    let start = Instant::now();
    let clock = || u64::try_from(start.elapsed().as_nanos()).unwrap_or(u64::MAX);
    cost::estimate(&scenario.base, &scenario.arms, threads, &clock).map_err(failure)
}

fn in_words(cost: &ExperimentCost) -> String {
    let runs = match cost.runs.len() {
        1 => "1 run".to_owned(),
        n => format!("{n} runs"),
    };
    let threads = if cost.threads == 1 { "1 thread".to_owned() } else { format!("{} threads", cost.threads) };
    format!("{runs} on {threads} of this machine: {cost}")
}

fn refused(scenario: &Scenario, why: &impl std::fmt::Display) -> Failure {
    Failure::BadInput(format!("{}: {why}", scenario.path.display()))
}

/// Refuses a scenario of which an arm is beyond any machine.
fn within_limits(scenario: &Scenario) -> Result<(), Failure> {
    scenario
        .plans()
        .try_for_each(|model| estimate(model).check(&model.name, None))
        .map_err(|e| refused(scenario, &e))
}

/// Refuses a scenario that cannot be run on this machine, with `threads` if specified.
pub fn affordable(scenario: &Scenario, threads: Option<NonZeroUsize>) -> Result<(), Failure> {
    within_limits(scenario)?;
    let Some(available) = memory::available_bytes() else { return Ok(()) };
    // A trial takes longer than a small run, so it is made only if memory may be short.
    let roughly = scenario.plans().map(|model| estimate(model).memory_bytes).fold(0, u64::saturating_add);
    // What fused blocks need depends on their files, which only the full estimate reads.
    let mut chains = scenario.plans().flat_map(|model| &model.chains);
    let is_fused = chains.any(|chain| matches!(chain.workload, WorkloadPlan::Fused(_)));
    if !is_fused && roughly.saturating_mul(ROUGH) < available {
        return Ok(());
    }
    cost_of(scenario, threads)?.fits(Some(available)).map_err(|e| refused(scenario, &e))?;
    Ok(())
}

/// The estimate from the model alone may be too low by this factor.
const ROUGH: u64 = 6;
