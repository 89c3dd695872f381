//! What to check before trusting the numbers of a run.
//!
//! Code that reacts to a warning uses its [kind](RunWarningKind), never its text.

use super::chain_summary::{ChainSummary, overrun_ns};
use super::drift::Drift;
use super::measure::ArmSummary;
use RunWarningKind as Kind;
use sim_model::gossip::params::GossipPlan;
use sim_model::model::intervention::{Change, Intervention};
use sim_model::records::format::{count, duration};
use sim_model::records::latency::timed_node_blocks;
use sim_model::records::record::{Ending, RunRecord};
use sim_model::records::rows::to_verified_ns;
use sim_model::records::warnings::RunWarning;
pub use sim_model::records::warnings::RunWarningKind;
use sim_model::workload::params::WorkloadPlan;

/// All warnings of a run: those in its record, then those about its summary.
pub(super) fn all(record: &RunRecord, summary: &ArmSummary, drift: &Drift<'_>) -> Vec<RunWarning> {
    if summary.is_forecast() {
        return record.warnings.clone();
    }
    [record.warnings.clone(), of_summary(record, summary, drift)].concat()
}

/// Warnings in addition to the run's own: empty runs, inconsistent sums, unverified blocks.
fn of_summary(record: &RunRecord, summary: &ArmSummary, drift: &Drift<'_>) -> Vec<RunWarning> {
    let mut warnings = Vec::new();
    if record.blocks.is_empty() {
        warnings.push(RunWarning::new(Kind::NothingMeasured, "The run produced no block."));
    } else if summary.blocks_measured == 0 {
        warnings.push(RunWarning::new(
            Kind::NothingMeasured,
            "No block came after the warm-up, so nothing was measured.",
        ));
    } else if summary.blocks_canonical == 0 {
        warnings.push(RunWarning::new(Kind::NothingMeasured, "No measured block is on the canonical chain."));
    }
    warnings.extend(of_chains(record, &summary.chains));
    warnings.extend(drift.warning(summary));
    warnings.extend(of_large_messages(record));
    warnings.extend(never_verified(summary));
    let broken = timed_node_blocks(record)
        .filter(|(nb, b)| {
            to_verified_ns(record, nb, b).is_some_and(|total| total != nb.to_verified.total_ns())
        })
        .count();
    if broken > 0 {
        warnings.push(RunWarning::new(
            Kind::Inconsistent,
            format!("The parts of {broken} node-blocks do not add up to their total."),
        ));
    }
    let has_users = record.model.chains.iter().any(|c| c.workload.has_users() && c.consensus.executes());
    // The users of an economy may well avoid the L1.
    let is_venue = record.model.economy.as_ref().is_some_and(|economy| economy.l1.is_some());
    if has_users && !is_venue && summary.user_included.samples == 0 {
        warnings.push(RunWarning::new(
            Kind::NothingMeasured,
            "The plan has users, but no user transaction was measured.",
        ));
    }
    if record.model.chains.len() > 1 {
        warnings.push(RunWarning::new(Kind::Scope, format!(
            "Metrics pool the blocks of {} chains, and figures over slots show the first chain. `chains` in summary.json \
             reports each chain separately.",
            record.model.chains.len()
        )));
    }
    // The figures of an economy rest on its actions, not on the L1's blocks.
    if (1..20).contains(&summary.blocks_canonical) && record.rollups.venues.is_empty() {
        warnings.push(few_blocks(summary));
    }
    warnings
}

/// The warning that says what undelivered blocks do to the metrics, if there are any.
pub(super) fn never_verified(summary: &ArmSummary) -> Option<RunWarning> {
    let never_verified =
        Some(summary.to_verified.missing - summary.to_verified.censored).filter(|count| *count > 0)?;
    let message = format!(
        "{} of {} measured node-blocks were never verified, or too late to be recorded, as after an outage; \
         percentiles count them as later than all others.",
        count(never_verified),
        count(summary.to_verified.samples)
    );
    Some(RunWarning::new(Kind::Undelivered, message))
}

/// The warning of a run that has too few blocks for tail percentiles.
pub(super) fn few_blocks(summary: &ArmSummary) -> RunWarning {
    let blocks = match summary.blocks_canonical {
        1 => "1 canonical block was".to_owned(),
        n => format!("{n} canonical blocks were"),
    };
    RunWarning::new(Kind::SmallSample, format!("Only {blocks} measured: tail percentiles are rough."))
}

/// The mean size of the largest blocks whose propagation on mainnet the model was compared with, rounded up.
const VALIDATED_BYTES: u64 = 250_000;

/// A warning if gossipsub carries blocks that are larger than those validated against mainnet.
fn of_large_messages(record: &RunRecord) -> Option<RunWarning> {
    let model = &record.model;
    let is_gossiped = |chain: u32| {
        model.chains.get(chain as usize).is_some_and(|chain_model| {
            !matches!(
                model.network.gossip_of_contents(&chain_model.consensus),
                GossipPlan::Coded(_) | GossipPlan::Direct
            )
        })
    };
    let sizes = || {
        record
            .blocks
            .iter()
            .filter(|block| block.measured && is_gossiped(block.chain))
            .map(|block| block.size_bytes)
    };
    let mean_bytes = sizes().sum::<u64>().checked_div(sizes().count() as u64)?;
    let message = "Blocks are larger than 250 kB, and the network model was validated against mainnet only up to 238 kB, so the result depends \
                   on its assumptions. `--network-models` gives the range.";
    (mean_bytes > VALIDATED_BYTES).then(|| RunWarning::new(Kind::LargeMessages, message))
}

/// Warnings about stalls, censored values, and chains that are slower than planned.
fn of_chains(record: &RunRecord, chains: &[ChainSummary]) -> Vec<RunWarning> {
    let mut warnings = Vec::new();
    for (chain, chain_model) in chains.iter().zip(&record.model.chains) {
        let name =
            if chains.len() > 1 { format!("The chain `{}`", chain.name) } else { "The chain".to_owned() };
        match chain.measurement.ending {
            Ending::Complete => {}
            Ending::Stalled => warnings.push(RunWarning::new(Kind::Stalled, format!(
                "{name} stalled: it had stopped producing or finalising blocks when the run ended. Throughput is averaged over \
                 the whole measured time."
            ))),
            Ending::CutOff => warnings.push(RunWarning::new(Kind::Censored, format!(
                "{name} had not finished its measured blocks when the run ended at {}. {} of {} samples are censored (not \
                 measured because the run ended first), and percentiles rank them last.",
                duration(record.end_ns),
                count(chain.to_verified.censored.max(chain.to_final.censored)),
                count(chain.to_verified.samples),
            ))),
        }
        if let Some(achieved_ns) =
            chain.block_interval_ns.and_then(|ns| overrun_ns(&chain_model.consensus, ns))
        {
            warnings.push(RunWarning::new(
                Kind::SlowerThanPlanned,
                format!(
                    "{name} achieved a block every {}, although `chain.slot` is {}.",
                    duration(achieved_ns),
                    duration(chain_model.consensus.interval_ns())
                ),
            ));
        }
        if let WorkloadPlan::Opaque(opaque) = &chain_model.workload
            && !changes_load(&record.model.interventions, chain.measurement.from_ns)
            && chain.transactions_per_second * 1e3 < 0.9 * opaque.rate_milli_tps as f64
        {
            let message = format!(
                "Blocks took only {} of the {} opaque transactions per second, so a backlog grows. Check `chain.transaction_limit`, \
                 `chain.size_limit` and the bandwidth.",
                count(chain.transactions_per_second.round() as u64),
                count((opaque.rate_milli_tps + 500) / 1_000)
            );
            warnings.push(RunWarning::new(Kind::LostDemand, message));
        }
        let has_users = chain_model.workload.has_users();
        let spare_ns = chain.measurement.duration_ns() / 2;
        let later = chains.iter().find(|other| other.measurement.to_ns > chain.measurement.to_ns + spare_ns);
        if let Some(other) = later.filter(|_| has_users) {
            warnings.push(RunWarning::new(Kind::LostDemand, format!(
                "{name} had users until {}, but `{}` was measured until {}. Choose intervals that the chains achieve.",
                duration(chain.measurement.to_ns),
                other.name,
                duration(other.measurement.to_ns)
            )));
        }
    }
    warnings
}

/// Whether the rate at which transactions reach the leaders changes in a time that is measured from `from_ns` on.
fn changes_load(interventions: &[Intervention], from_ns: u64) -> bool {
    let is_healed = |since_ns: u64| {
        interventions
            .iter()
            .any(|made| matches!(made.change, Change::Heal) && (since_ns + 1..=from_ns).contains(&made.at_ns))
    };
    interventions.iter().any(|made| match made.change.unscoped() {
        Change::Load { factor_ppm } => *factor_ppm != 1_000_000,
        Change::Partition { .. } => !is_healed(made.at_ns),
        other => matches!(other, Change::Kill { .. } | Change::Churn { .. }),
    })
}
