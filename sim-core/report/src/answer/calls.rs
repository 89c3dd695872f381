//! The scenario's own contracts: what their calls cost, how many revert, and what limits their parallel execution.

use super::facts::Statement;
use super::{Run, Subject};
use sim_model::execution::stages::ExecutionStage;
use sim_model::model::Model;
use sim_model::records::format::{count, percent, three_digits};
use sim_model::records::record::RunRecord;
use sim_model::records::stages::{of_chains, of_fleets};
use sim_model::workload::application::record::ApplicationRecord;

/// The calls of an application.
pub(super) struct Calls;

/// The stage that takes longer than the transactions, if there is one, as the end of a sentence.
fn larger_stage(record: &RunRecord, name: &str) -> Option<String> {
    let has_name = |chain: u32| {
        record.model.chains.get(chain as usize).is_some_and(|chain_model| chain_model.name == name)
    };
    let of_fleet = || of_fleets(record).find(|role| role.fleet == name).map(|role| role.stages);
    let stages = of_chains(record, &has_name).or_else(of_fleet)?;
    let (stage, time_ns) =
        ExecutionStage::ALL.into_iter().zip(stages.times_ns()).max_by_key(|(_, ns)| *ns)?;
    let share = percent(time_ns as f64 / stages.total_ns() as f64);
    (time_ns > stages.evm_ns)
        .then(|| format!(". The largest stage of a block is \"{}\", with {share} of its time", stage.label()))
}

fn sentence(record: &RunRecord, application: &ApplicationRecord) -> Option<String> {
    let is_alone = record.model.chains.len() + record.model.rollups.len() == 1;
    let place = if is_alone { String::new() } else { format!(" on `{}`", application.name) };
    let (gas, reverted) =
        (count(application.gas_per_call()?.round() as u64), percent(application.revert_share()?));
    let speed_up = three_digits(application.parallelism()?);
    // With no conflict that accounts for half of the path, single transactions or many small conflicts do.
    let worst =
        application.conflicts.first().filter(|worst| 2 * worst.chain_ns >= application.critical_path_ns);
    let cause = worst.map_or_else(
        || "no single slot dominates".to_owned(),
        |worst| {
            let rest_ns = application.execution_ns.saturating_sub(worst.saving_ns).max(1);
            let gain = match (application.execution_ns, worst.saving_ns) {
                // The gain is unknown without an execution time.
                (0, _) => String::new(),
                (_, 0) => ", but blocks would be no faster without it".to_owned(),
                (all_ns, _) => format!(
                    ", and blocks would be {}x as fast without it",
                    three_digits(all_ns as f64 / rest_ns as f64)
                ),
            };
            format!(
                "the longest dependency chain is on `{}`, written by `{}`{gain}{}",
                worst.name,
                worst.written_by.join("`, `"),
                larger_stage(record, &application.name).unwrap_or_default()
            )
        },
    );
    let idle = match application.idle_turns {
        0 => String::new(),
        idle => {
            format!(" In {} of {} turns, the user had nothing to do.", count(idle), count(application.turns))
        }
    };
    Some(format!(
        "Calls{place} use {gas} gas on average, and {reverted} revert. Their conflicts leave a parallelism of \
         {speed_up}x without access lists; {cause}.{idle}"
    ))
}

/// A sentence on each application of a run.
pub fn sentences(record: &RunRecord) -> Vec<String> {
    record.applications.iter().filter_map(|application| sentence(record, application)).collect()
}

impl Subject for Calls {
    fn name(&self) -> &'static str {
        "calls"
    }

    fn asked(&self, _: &Model) -> bool {
        true
    }

    fn tell(&self, _: &Run<'_>) -> Vec<Statement> {
        Vec::new()
    }

    fn sentences(&self, run: &Run<'_>, _: &[Statement]) -> Vec<String> {
        sentences(run.record)
    }

    fn how(&self, _: &Run<'_>) -> Option<String> {
        None
    }
}
