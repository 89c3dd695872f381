//! Blocks of a chain: what limits them ([`verdict`](sim_model::records::verdict)), and how much sooner nodes have them in an arm.

use super::facts::{Statement, percent};
use super::{Reported, Run, Subject, bounds};
use crate::measure::ArmSummary;
use crate::metrics::{Metric, Missing, VERIFIED_P50_MS, VERIFIED_P95_MS};
use sim_model::consensus::voting_rules::TWO_THIRDS_PPM;
use sim_model::kernel::stats::relative_change;
use sim_model::model::{ChainModel, Model};
use sim_model::records::format;
use sim_model::records::record::{BlockRecord, Resource};
use sim_model::records::rows::counts;
use sim_model::records::tally::at_nodes;
use sim_model::workload::params::WorkloadPlan;

/// Blocks on a chain's own network.
pub struct Blocks;

/// The minimum number of blocks for a verdict.
pub const LEAST: u64 = 5;
/// Blocks that use less of their gas limit say nothing about load.
const NEARLY_EMPTY: f64 = 0.01;

/// The sentence on the resource that is the largest part of the delay in most blocks.
pub fn bottleneck(resource: Resource, bound: u64, blocks: u64) -> String {
    let share = bound as f64 / blocks.max(1) as f64;
    format!("Largest part of the delay: {} in {} of blocks.", resource.name(), format::percent(share))
}

/// Why the verdict on blocks is meaningless: there are too few, or they are nearly empty. `gas_share` is gas used over gas limit;
/// `None` if nobody sends transactions.
pub fn no_verdict(blocks: u64, gas_share: Option<f64>) -> Option<String> {
    if blocks < LEAST {
        let were = if blocks == 1 { "1 was".to_owned() } else { format!("{blocks} were") };
        return Some(format!(
            "Too few blocks to split their delay by cause: {were} measured (`run.blocks`) and verified by most of the network."
        ));
    }
    let share = gas_share.filter(|share| *share < NEARLY_EMPTY)?;
    Some(format!(
        "Blocks are nearly empty, {} of their gas limit: their delays do not show behaviour under load.",
        percent(share)
    ))
}

/// Gas used over gas limit, if users send transactions.
fn gas_share(run: &Run<'_>) -> Option<f64> {
    let users = run.record.model.chains.iter().any(|chain| chain.workload.users().is_some());
    (users && run.summary.executes).then_some(run.summary.gas_utilisation)
}

fn no_verdict_of(run: &Run<'_>) -> Option<String> {
    no_verdict(run.summary.verdict.blocks, gas_share(run))
}

/// The next bottleneck of blocks, and their distance from the physical lower bound.
pub(super) fn beyond(run: &Run<'_>) -> Vec<String> {
    if no_verdict_of(run).is_some() {
        return Vec::new();
    }
    [bounds::next(&run.summary.verdict), bounds::distance(run.summary)].into_iter().flatten().collect()
}

/// `p95 -38 %`.
fn change_text(base: &ArmSummary, arm: &ArmSummary) -> String {
    if [base, arm].iter().any(|run| run.metrics.is_unbounded(VERIFIED_P95_MS)) {
        return format!("p95 {} (base: {})", VERIFIED_P95_MS.text(arm), VERIFIED_P95_MS.text(base));
    }
    let (before, after) = (base.to_verified.p95_ns, arm.to_verified.p95_ns);
    let change = before.zip(after).and_then(|(before, after)| relative_change(before as f64, after as f64));
    match (change, before, after) {
        (Some(change), _, _) => format!("p95 {}", format::change(change)),
        (None, Some(base), Some(arm)) => {
            format!("p95 {} -> {}", format::duration(base), format::duration(arm))
        }
        (None, None, Some(arm)) => format!("p95 {} (base: not reached)", format::duration(arm)),
        (None, _, None) if arm.to_verified.samples == 0 => "no measured blocks".to_owned(),
        (None, _, None) if arm.to_verified.censored == arm.to_verified.missing => "p95 censored".to_owned(),
        (None, _, None) => "p95 not reached".to_owned(),
    }
}

/// The change in late votes, if any: `, late votes 37 % -> 2 %`.
fn votes_text(base: &Run<'_>, arm: &Run<'_>) -> String {
    /// A smaller difference is not reported.
    const DIFFERENCE_MIN: f64 = 0.05;
    let late = [base, arm].map(|run| run.summary.missed_votes_share);
    if (late[0] - late[1]).abs() < DIFFERENCE_MIN || arm.summary.votes_due == 0 {
        return String::new();
    }
    format!(", late votes {} -> {}", percent(late[0]), percent(late[1]))
}

/// Where the largest part of the delay differs from the baseline's: `, delayed most by execution`.
fn moved_text(base: &Run<'_>, arm: &Run<'_>) -> String {
    let leader = |run: &Run<'_>| run.summary.verdict.leader().map(|(resource, _)| resource);
    match (leader(base), leader(arm)) {
        _ if no_verdict_of(base).or(no_verdict_of(arm)).is_some() => String::new(),
        (Some(before), Some(after)) if before != after => format!(", delayed most by {}", after.name()),
        _ => String::new(),
    }
}

/// Some measured block was verified by two thirds of the stake.
fn reaches_most(run: &Run<'_>) -> bool {
    at_nodes(run.record).any(|(block, nodes)| counts(block) && nodes.closing_ns(run.record).is_some())
}

/// Why the delay is not split by cause, if no block reached the two thirds of the stake that this needs.
fn below_two_thirds(run: &Run<'_>) -> String {
    let rules = run.record.model.chains.first().and_then(|chain| chain.voting.clone());
    let quorum_ppm =
        rules.map(|voting| voting.finality_ppm.max(voting.quorum_ppm)).filter(|ppm| *ppm < TWO_THIRDS_PPM);
    let Some(quorum) = quorum_ppm.map(|ppm| format::percent(ppm as f64 / 1e6)) else {
        return "No measured block reached 2/3 of the stake.".to_owned();
    };
    let has_quorum = |block: &BlockRecord| {
        Some(block.votes_stake as f64 / block.total_stake as f64 * 1e6) >= quorum_ppm.map(|ppm| ppm as f64)
    };
    match run.record.blocks.iter().any(|block| counts(block) && has_quorum(block)) {
        true => format!(
            "Blocks reached the quorum of {quorum} of the stake, but not the 2/3 at which their delay is split by cause."
        ),
        false => format!("No measured block reached the quorum of {quorum} of the stake."),
    }
}

impl Subject for Blocks {
    fn name(&self) -> &'static str {
        "blocks"
    }

    /// With rollups, the blocks of an L1 without users of its own are not of interest.
    fn asked(&self, model: &Model) -> bool {
        let carries = |chain: &ChainModel| {
            !matches!(chain.workload, WorkloadPlan::Empty) || !chain.consensus.executes()
        };
        model.rollups.is_empty() || model.chains.iter().any(carries)
    }

    fn tell(&self, _: &Run<'_>) -> Vec<Statement> {
        Vec::new()
    }

    fn sentences(&self, run: &Run<'_>, _: &[Statement]) -> Vec<String> {
        let verdict = &run.summary.verdict;
        vec![match verdict.leader() {
            Some((resource, _)) => no_verdict_of(run).unwrap_or_else(|| {
                let is_check = resource == Resource::Execution && !run.summary.executes;
                bottleneck(resource, verdict.bound_blocks[resource as usize], verdict.blocks)
                    + if resource == Resource::Execution && crate::bottleneck::is_led_by_hosts(run.summary) {
                        " Most of that is the hosts' pauses and their CPU time for messages."
                    } else if is_check {
                        " It is the check before forwarding, because no block is executed."
                    } else {
                        ""
                    }
            }),
            None if run.summary.blocks_canonical == 0 => "No canonical block was measured.".to_owned(),
            None if !reaches_most(run) => below_two_thirds(run),
            None => "No measured block took time to reach 2/3 of the stake.".to_owned(),
        }]
    }

    fn changes(&self, base: Reported<'_>, arm: Reported<'_>) -> Vec<String> {
        let (base, arm) = (base.run, arm.run);
        let (change, votes) = (change_text(base.summary, arm.summary), votes_text(base, arm));
        let change = if base.summary.chains.len() > 1 { format!("all chains {change}") } else { change };
        vec![format!("{change}{votes}{}", moved_text(base, arm))]
    }

    fn how(&self, run: &Run<'_>) -> Option<String> {
        let (base, d) = (run.summary, &run.summary.to_verified);
        if d.samples == 0 {
            return Some(
                "p95 has no value because no block was measured or no node was observed.".to_owned(),
            );
        }
        let missing = if d.censored == d.missing { "censored" } else { "not reached" };
        let reached = |metric: &Metric, ns: Option<u64>| match base.metrics.is_unbounded(metric) {
            true => Missing::Unbounded.word().to_owned(),
            false => ns.map_or_else(|| missing.to_owned(), format::duration),
        };
        Some(format!(
            "p95 = time from slot start until a node has {} the block; base: {} (median {}; {} samples from {} blocks \
             at {} of {} nodes).",
            if base.executes { "received and executed" } else { "received" },
            reached(VERIFIED_P95_MS, d.p95_ns),
            reached(VERIFIED_P50_MS, d.p50_ns),
            format::count(d.samples),
            format::count(d.samples / base.observed_nodes.max(1)),
            format::count(base.observed_nodes),
            format::count(base.nodes),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_or_nearly_empty_blocks_make_no_verdict() {
        assert_eq!(
            bottleneck(Resource::Uplink, 5, 7),
            "Largest part of the delay: uplink in 71 % of blocks."
        );
        assert!(no_verdict(4, Some(0.5)).is_some_and(|text| text.contains("4 were measured")));
        assert!(no_verdict(40, Some(0.003)).is_some_and(|text| text.contains("0.30 % of their gas limit")));
        assert_eq!((no_verdict(40, Some(0.3)), no_verdict(40, None)), (None, None));
    }
}
