//! Summary statistics of one run.
//!
//! *Measured* blocks, node-blocks and transactions are those outside the warm-up, by the record's flags.
//! Times run from the start of the block's slot. All percentiles follow the rule in [`super::stats`](sim_model::kernel::stats).

use super::burst::BurstSummary;
use super::drift::Drift;
use super::economy::EconomySummary;
use super::metrics::{Metric, MetricScope, MetricValues, REGISTRY, rows, with_built_in};
use super::precision::tail_excess_ms;
use super::rollup_summary::Fleet;
use super::slots::SlotSummary;
use super::warnings;
use serde::Serialize;
use sim_model::kernel::stats::{Distribution, Sample, ratio};
use sim_model::net::message::MessageKind;
use sim_model::records::latency::{Latencies, Milestone, is_timed, timed_node_blocks};
use sim_model::records::physics::Physics;
use sim_model::records::record::{
    BlockRecord, Breakdown, FleetRecord, NodeBlockRecord, NodeRecord, Part, RunRecord, Usage,
};
use sim_model::records::rows::{counts, is_broadcast, to_verified_ns};
use sim_model::records::tally::{AtNodes, at_nodes};
use sim_model::records::verdict::Verdict;
use sim_model::records::warnings::RunWarning;
use sim_model::records::{physics, stages, usage, verdict};
use sim_model::workload::application::record::ApplicationRecord;
use std::collections::BTreeMap;

pub use super::chain_summary::ChainSummary;
pub use super::chain_summary::overrun_ns;
pub use super::rollup_summary::RollupSummary;

/// Everything reported about one arm of a comparison.
#[derive(Clone, Debug, Serialize)]
pub struct ArmSummary {
    /// The arm's name.
    pub name: String,
    /// Digest of the run.
    pub digest: String,
    /// Root seed.
    pub seed: u64,
    /// Nodes.
    pub nodes: u64,
    /// Nodes that the latencies cover: all, unless the record has only a sample of them and no tallies.
    pub observed_nodes: u64,
    /// Simulated end, ns.
    pub end_ns: u64,
    /// Events processed.
    pub events: u64,
    /// Whether receivers execute any measured block; false on `Broadcast` chains.
    pub executes: bool,
    /// Blocks after the warm-up.
    pub blocks_measured: u64,
    /// Of these, blocks on the canonical chain.
    pub blocks_canonical: u64,
    /// Share of the measured blocks that are stale; undecided ones are left out.
    pub stale_share: f64,
    /// Share of the measured blocks that are uncles: not canonical, but referenced by a canonical block.
    pub uncle_share: f64,
    /// Share of the canonical blocks whose payload was missed.
    pub empty_share: f64,
    /// **Headline.** Slot start until a node has received and executed the block (received, on a
    /// `Broadcast` chain), over measured blocks, stale ones included, and observed nodes.
    pub to_verified: Distribution,
    /// Slot start until a node can vote for the block, same population; empty on `Broadcast` chains.
    pub to_accepted: Distribution,
    /// Slot start until a node holds the whole block, same population.
    pub to_arrived: Distribution,
    /// Slot start until the block is final at a node, same population; empty on `Broadcast` chains.
    pub to_final: Distribution,
    /// Slot start until the block is certified (agreed on but not yet final) at 50 % of the nodes, ns: median over measured
    /// canonical blocks; `None` if the protocol has no such step.
    pub to_certified_p50_ns: Option<u64>,
    /// Gas in measured canonical blocks over the measured time, gas/s, summed over chains.
    pub gas_per_second: f64,
    /// Transactions in measured canonical blocks over the measured time, 1/s, summed over chains.
    pub transactions_per_second: f64,
    /// Gas used over gas limit of measured canonical blocks.
    pub gas_utilisation: f64,
    /// Measured user transactions: submission until the user's node has verified the including block.
    pub user_included: Distribution,
    /// Measured user transactions: submission until that block is final at the user's node.
    pub user_final: Distribution,
    /// Votes that should have been cast after the warm-up.
    pub votes_due: u64,
    /// Votes cast in time for the slot's own block.
    pub votes_timely: u64,
    /// Share of due votes that were missed or late.
    pub missed_votes_share: f64,
    /// Mean rate at which an observed node received first copies of measured canonical blocks, bit/s.
    pub goodput_bps: f64,
    /// Mean receive rate per node in the measured time, including all message kinds and duplicates, bit/s. This and the two
    /// utilisations are `None` if no whole slot was measured under load.
    pub received_bps: Option<f64>,
    /// The same by kind of message.
    #[serde(skip)]
    pub(crate) received_bps_by_kind: Option<[f64; MessageKind::COUNT]>,
    /// Duplicates per delivered item.
    pub duplicates_per_item: f64,
    /// Mean size of a node's mesh when it forwards an item, over the whole run; `None` without a mesh.
    pub mesh_degree: Option<f64>,
    /// Share of the measured time for which a node's uplink was busy, mean over nodes.
    pub uplink_utilisation: Option<f64>,
    /// Share of the measured time for which a node's cores were executing, mean over nodes.
    pub execution_utilisation: Option<f64>,
    /// Bytes sent over the whole run by kind of message.
    pub sent_bytes: BTreeMap<&'static str, u64>,
    /// Mean time from slot start to verified by part, ns; empty where no node verified a block.
    pub mean_breakdown_ns: BTreeMap<&'static str, f64>,
    /// Outcomes for each user group during a demand burst; `None` without a burst.
    pub burst: Option<BurstSummary>,
    /// The calls of the scenario's own contracts, by chain or fleet that has any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub applications: Vec<ApplicationRecord>,
    /// The largest part of the blocks' delay.
    pub verdict: Verdict,
    /// Block latency relative to its physical lower bound; `None` if there is no bound.
    pub physics: Option<Physics>,
    /// The summary of each chain, in the model's order.
    pub chains: Vec<ChainSummary>,
    /// The metrics of each fleet of rollups, in the model's order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fleets: Vec<FleetMetrics>,
    /// The mean base fee of the first chain's measured canonical blocks, gwei.
    #[serde(skip)]
    pub(super) base_fee_gwei: Option<f64>,
    /// What the slow blocks say about the uncertainty of the tails; see [`tail_excess_ms`].
    #[serde(skip)]
    pub(super) tail_excess_ms: BTreeMap<String, f64>,
    /// See [`Values::only_demand_drifts`](crate::metrics::Values::only_demand_drifts).
    #[serde(skip)]
    pub(super) only_demand_drifts: bool,
    /// The source of the metrics over all rollups.
    #[serde(skip)]
    pub rollups: Option<RollupSummary>,
    /// The source of the metrics of a forecast.
    #[serde(skip)]
    pub(super) forecast: Option<EconomySummary>,
    /// The source of the metrics of slots, if the first chain has them.
    #[serde(skip)]
    pub slots: Option<SlotSummary>,
    /// Every metric of the registry by name, and why some have no value.
    #[serde(flatten)]
    pub metrics: MetricValues,
    /// Warnings to check before trusting the results.
    #[serde(flatten, serialize_with = "RunWarning::serialize_lists")]
    pub warnings: Vec<RunWarning>,
}

impl ArmSummary {
    /// Whether it describes a forecast, which has only the metrics of the economy.
    pub fn is_forecast(&self) -> bool {
        self.forecast.is_some()
    }

    /// Whether some node was down during the run, so that the metrics over online nodes can differ from those over all.
    pub fn has_outages(&self) -> bool {
        self.metrics.online.is_some()
    }

    /// Whether a metric grows without bound in one fleet.
    pub(crate) fn is_unbounded_in(&self, fleet: &FleetRecord, metric: &Metric) -> bool {
        self.fleets.iter().any(|other| other.name == fleet.name && other.metrics.is_unbounded(metric))
    }
}

/// The metrics of one fleet of rollups.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct FleetMetrics {
    /// The fleet's name.
    pub name: String,
    /// Every metric of rollups by name, and why some have no value.
    #[serde(flatten)]
    pub metrics: MetricValues,
}

/// The most nodes that have a row in `node_blocks` for one block.
pub fn observed_nodes(record: &RunRecord) -> u64 {
    (record.nodes.len() as u64).div_ceil(u64::from(record.observed_every.max(1)))
}

/// The measured node-blocks of canonical blocks, with their blocks, in record order.
pub fn measured_node_blocks(record: &RunRecord) -> impl Iterator<Item = (&NodeBlockRecord, &BlockRecord)> {
    record.node_blocks.iter().filter_map(|nb| {
        let block = record.blocks.get(nb.block as usize)?;
        counts(block).then_some((nb, block))
    })
}

/// The duration of a chain's measured period, including halts, ns.
pub fn measured_time_ns(record: &RunRecord, chain: usize) -> u64 {
    record.measurement(chain).duration_ns()
}

/// Mean of breakdowns, ns by part in the order of [`Part::ALL`]; zeros if there are none.
pub fn mean_breakdown<'a>(breakdowns: impl Iterator<Item = &'a Breakdown>) -> [f64; Part::COUNT] {
    let mut n = 0_u64;
    let sums = sum_breakdowns(breakdowns.inspect(|_| n += 1));
    sums.map(|sum| sum as f64 / n.max(1) as f64)
}

fn sum_breakdowns<'a>(breakdowns: impl Iterator<Item = &'a Breakdown>) -> [u128; Part::COUNT] {
    let mut sums = [0; Part::COUNT];
    for breakdown in breakdowns {
        sums.iter_mut().zip(&breakdown.0).for_each(|(sum, ns)| *sum += u128::from(*ns));
    }
    sums
}

/// Computes everything reported about one run.
pub fn summarise(record: &RunRecord) -> ArmSummary {
    let measured = record.blocks.iter().filter(|b| b.measured).count() as u64;
    let stale = record.blocks.iter().filter(|b| b.measured && b.is_stale()).count() as u64;
    let canonical: Vec<&BlockRecord> = record.blocks.iter().filter(|b| counts(b)).collect();

    let latencies = Latencies { record, chain: None };
    let to_verified = latencies.until(Milestone::Verified);
    let chains: Vec<ChainSummary> =
        (0..record.model.chains.len()).map(|chain| ChainSummary::of(record, chain)).collect();

    let is_tallied = !record.streamed.tallies.is_empty();
    let observed = if is_tallied { record.nodes.len() as u64 } else { observed_nodes(record) };
    let goodput_bps = {
        let holders = |nodes: AtNodes<'_>| match nodes {
            AtNodes::Rows(rows) => rows.iter().filter(|row| row.arrived_ns.is_some()).count() as u64,
            AtNodes::Tally(tally) => tally.reached(Milestone::Arrived),
        };
        let canonical = at_nodes(record).filter(|(block, _)| counts(block));
        let bytes: u64 = canonical.map(|(block, nodes)| block.size_bytes * holders(nodes)).sum();
        let time_ns = (0..record.model.chains.len()).map(|c| measured_time_ns(record, c)).max().unwrap_or(0);
        per_second_bits(bytes, time_ns, observed)
    };
    let sum = |f: fn(&NodeRecord) -> u64| record.nodes.iter().map(f).sum::<u64>();
    let (usage_ns, nodes) = (usage::duration_ns(record), record.nodes.len() as u64);
    let used =
        |amount: fn(Usage) -> u64| (usage_ns > 0).then(|| usage::by_node(record).map(amount).sum::<u64>());
    let utilisation = |busy_ns: u64| ratio(busy_ns, usage_ns.saturating_mul(nodes));
    let (votes_due, votes_timely) = (sum(|n| n.votes_due), sum(|n| n.votes_timely));

    // There is no mean if no node verified a block.
    let parts = if to_verified.samples > to_verified.missing { &Part::ALL[..] } else { &[] };
    let mean = if is_tallied {
        let tallies = record.blocks.iter().zip(&record.streamed.tallies).filter(|(b, _)| is_timed(record, b));
        let sums = sum_breakdowns(tallies.map(|(_, tally)| &tally.verified_parts));
        sums.map(|sum| sum as f64 / (to_verified.samples - to_verified.missing).max(1) as f64)
    } else {
        mean_breakdown(reached_breakdowns(record))
    };
    let has_fees = record.model.chains.first().is_some_and(|chain| chain.consensus.executes());
    let of_first_chain = canonical.iter().filter(|block| has_fees && block.chain == 0);
    let base_fees_gwei: Vec<f64> = of_first_chain.map(|block| block.base_fee_wei as f64 / 1e9).collect();
    let mut summary = ArmSummary {
        base_fee_gwei: sim_model::kernel::stats::mean(&base_fees_gwei),
        name: record.model.name.clone(),
        digest: record.digest.clone(),
        seed: record.model.seed,
        nodes,
        observed_nodes: observed,
        end_ns: record.end_ns,
        events: record.events,
        executes: canonical.iter().any(|b| !is_broadcast(record, b.chain)),
        blocks_measured: measured,
        blocks_canonical: canonical.len() as u64,
        stale_share: ratio(stale, stale + canonical.len() as u64),
        uncle_share: ratio(record.blocks.iter().filter(|b| b.measured && b.uncle).count() as u64, measured),
        empty_share: ratio(canonical.iter().filter(|b| b.empty).count() as u64, canonical.len() as u64),
        to_verified,
        to_accepted: latencies.until(Milestone::Accepted),
        to_arrived: latencies.until(Milestone::Arrived),
        to_final: latencies.until(Milestone::Final),
        to_certified_p50_ns: canonical
            .iter()
            .map(|b| b.certified_quantiles_ns[0])
            .collect::<Sample>()
            .distribution()
            .p50_ns,
        gas_per_second: chains.iter().map(|chain| chain.gas_per_second).sum(),
        transactions_per_second: chains.iter().map(|chain| chain.transactions_per_second).sum(),
        gas_utilisation: ratio(
            canonical.iter().map(|b| b.gas_used).sum(),
            // A block file may state any limit.
            canonical.iter().map(|b| b.gas_limit).fold(0, u64::saturating_add),
        ),
        user_included: latencies.users(|t| t.included_ns),
        user_final: latencies.users_final(),
        votes_due,
        votes_timely,
        missed_votes_share: ratio(votes_due.saturating_sub(votes_timely), votes_due),
        goodput_bps,
        received_bps: used(|usage| usage.received_bytes.iter().sum())
            .map(|bytes| per_second_bits(bytes, usage_ns, nodes)),
        received_bps_by_kind: (usage_ns > 0).then(|| {
            let bytes = |kind: usize| usage::by_node(record).map(|usage| usage.received_bytes[kind]).sum();
            std::array::from_fn(|kind| per_second_bits(bytes(kind), usage_ns, nodes))
        }),
        duplicates_per_item: ratio(sum(|n| n.duplicates), sum(|n| n.first_arrivals)),
        mesh_degree: record.mesh.and_then(|mesh| mesh.mean_degree()),
        uplink_utilisation: used(|usage| usage.uplink_busy_ns).map(utilisation),
        execution_utilisation: used(|usage| usage.execution_busy_ns).map(utilisation),
        sent_bytes: MessageKind::ALL
            .iter()
            .map(|&kind| (kind.name(), record.nodes.iter().map(|n| n.sent_bytes[kind as usize]).sum()))
            .collect(),
        mean_breakdown_ns: parts.iter().map(|&part| (part.name(), mean[part as usize])).collect(),
        burst: super::burst::summarise(record),
        applications: record.applications.clone(),
        verdict: verdict::verdict(record),
        physics: physics::physics(record),
        chains,
        fleets: Vec::new(),
        tail_excess_ms: BTreeMap::new(),
        only_demand_drifts: false,
        rollups: None,
        forecast: record.model.run.is_forecast.then(|| EconomySummary::of(record)).flatten(),
        slots: SlotSummary::of(record),
        metrics: MetricValues::default(),
        warnings: Vec::new(),
    };
    let (fleets, mut drift) = (Fleet::all(record), Drift::of(record));
    for (index, chain) in summary.chains.iter_mut().enumerate() {
        chain.is_unbounded =
            [Milestone::Verified, Milestone::Final].map(|milestone| drift.delays(index, milestone));
    }
    for fleet in &fleets {
        summary.rollups = RollupSummary::of(std::slice::from_ref(fleet));
        let of_fleets = REGISTRY.iter().filter(|metric| metric.scope == MetricScope::Fleet);
        summary.metrics.metric_growth =
            drift.unbounded(of_fleets.clone(), &summary, std::slice::from_ref(fleet));
        let metrics = MetricValues::among(&summary, of_fleets);
        summary.fleets.push(FleetMetrics { name: fleet.record.name.clone(), metrics });
    }
    if fleets.len() > 1 {
        summary.rollups = RollupSummary::of(&fleets);
    }
    summary.metrics.online = latencies.online();
    summary.metrics.stages = [stages::of_chains(record, &|_| true), stages::of_slowest_role(record)];
    let median_ns = summary.to_verified.p50_ns.filter(|_| summary.verdict.is_led_by_fast_blocks());
    summary.metrics.at_median = median_ns.and_then(|ns| verdict::bottleneck_near(record, ns));
    summary.metrics.waits_for_parts = waits_for_parts(record);
    let of_defined;
    (summary.metrics.defined, of_defined) = rows::measure(record, &mut drift);
    let all = with_built_in(summary.metrics.defined.iter().map(|measured| &measured.metric));
    summary.metrics.metric_growth = drift.unbounded(all, &summary, &fleets);
    summary.metrics = MetricValues::of(&summary);
    summary.tail_excess_ms = tail_excess_ms(record, &summary);
    summary.only_demand_drifts = drift.is_of_demand_alone();
    summary.warnings = warnings::all(record, &summary, &drift).into_iter().chain(of_defined).collect();
    summary
}

/// The `to_verified` breakdowns of the measured node-blocks that were verified.
pub fn reached_breakdowns(record: &RunRecord) -> impl Iterator<Item = &Breakdown> {
    timed_node_blocks(record)
        .filter(|(nb, b)| to_verified_ns(record, nb, b).is_some())
        .map(|(nb, _)| &nb.to_verified)
}

/// Whether nodes that have a block wait longer for its other parts than for all else that counts as the protocol's.
fn waits_for_parts(record: &RunRecord) -> bool {
    let rows = timed_node_blocks(record).filter(|(row, block)| to_verified_ns(record, row, block).is_some());
    let surplus_ns = |row: &NodeBlockRecord| {
        2 * i128::from(row.blobs_ns) - i128::from(row.to_verified.get(Part::Protocol))
    };
    rows.map(|(row, _)| surplus_ns(row)).sum::<i128>() > 0
}

/// Mean rate per node, bit/s; 0 if the time or the node count is zero.
fn per_second_bits(bytes: u64, time_ns: u64, nodes: u64) -> f64 {
    let node_seconds = time_ns as f64 / 1e9 * nodes as f64;
    if node_seconds > 0.0 { bytes as f64 * 8.0 / node_seconds } else { 0.0 }
}
