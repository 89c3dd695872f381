//! What views cost: their duration, of which `chain.slot` is only a minimum, and the messages that end them.

use super::contents::{block_after, facts};
use sim_model::consensus::params::{ConsensusPlan, DRAIN_INTERVALS};
use sim_model::consensus::steps::{Step, StepPlace};
use sim_model::gossip::params::GossipPlan;
use sim_model::model::formula::Measure;
use sim_model::model::{ChainModel, Model};
use sim_model::net::message::Topic;
use sim_model::net::params::Scope;
use sim_model::workload::params::WorkloadPlan;
use sim_model::workload::volume::Volume;

/// Gas per ns that a node executes at speed 1. It is optimistic, like the rest of this bound.
const GAS_PER_NS: f64 = 1.0;
/// A longer view has a larger block, which takes longer again. This feedback is iterated this many times.
const ROUNDS: usize = 8;
/// A vote or timeout message of `Voting`, which is kept until the run ends, bytes.
const MESSAGE_BYTES: f64 = 100.0;

/// The mean time between blocks, ns. A view lasts until its block has reached the voters and their votes have reached the next
/// leader, or until the timeout.
pub fn interval_ns(model: &Model, chain: &ChainModel) -> u64 {
    let consensus = &chain.consensus;
    let pace_ns = consensus.interval_ns();
    let Some(timeout_ns) = consensus.votes_by_ns().filter(|_| !consensus.keeps_time()) else {
        return pace_ns;
    };
    let (delays_ns, copies) = route(model);
    let up_bps = fastest_up_bps(model);
    let gas_per_ns = GAS_PER_NS * chain.execution.speed_ppm as f64 / 1e6;
    let longer = |view_ns: u64, _| {
        let block = block_after(model, chain, view_ns as f64);
        let network_ns = delays_ns + block.wire_bytes * copies * 8e9 / up_bps;
        let is_replaced = chain.path.steps.iter().any(|step| step.at == StepPlace::InsteadOfExecution);
        let usual_ns = network_ns + if is_replaced { 0.0 } else { block.gas / gas_per_ns };
        let steps_ns = steps_ns(chain, block);
        let needed_ns =
            if chain.execution.pipeline.is_deferred() { usual_ns.max(steps_ns) } else { usual_ns + steps_ns };
        ((needed_ns / 1e6).round() as u64).saturating_mul(1_000_000).min(timeout_ns).max(pace_ns)
    };
    (0..ROUNDS).fold(pace_ns, longer)
}

pub(super) fn fastest_up_bps(model: &Model) -> f64 {
    model.nodes.drawn_classes().map(|class| class.up_bps).max().unwrap_or(1) as f64
        * (model.network.bandwidth_scale_ppm as f64 / 1e6)
}

/// The time of the steps that all nodes take for a block, ns. With deferred execution, only those on the cores set the pace.
fn steps_ns(chain: &ChainModel, block: Volume) -> f64 {
    let is_deferred = chain.execution.pipeline.is_deferred();
    let counts = |step: &&Step| step.of == Scope::All && (step.on.is_of_execution() || !is_deferred);
    let time_ns = |step: &Step| {
        let ns = Measure::Time.parse(&step.time).ok()?.value(&facts(chain, block)).ok()? as f64;
        Some(if step.on.is_of_execution() { ns * 1e6 / chain.execution.speed_ppm as f64 } else { ns })
    };
    chain.path.steps.iter().filter(counts).filter_map(time_ns).sum()
}

/// About how many blocks follow the last measured one.
pub(crate) fn blocks_while_draining(model: &Model, chain: &ChainModel) -> f64 {
    let (planned, interval_ns) = (chain.blocks_while_draining(), interval_ns(model, chain));
    if interval_ns == chain.consensus.interval_ns() {
        return planned;
    }
    // Slow views use up the time that was planned for draining.
    let (blocks, share) =
        (f64::from(model.last_slot_of(chain)), chain.consensus.interval_ns() as f64 / interval_ns as f64);
    ((blocks + planned) * share - blocks).max(DRAIN_INTERVALS as f64)
}

/// The timeout messages of a run whose views are too short for the network: in each, every node sends one to all others.
pub(crate) fn timeout_messages(model: &Model, chain: &ChainModel) -> f64 {
    let ConsensusPlan::Bft(bft) = &chain.consensus else { return 0.0 };
    if bft.timeout_ns as f64 >= route(model).0 {
        return 0.0;
    }
    let planned_ns = chain.consensus.end_ns(model.last_slot_of(chain)).unwrap_or(0);
    let nodes = f64::from(model.nodes.count);
    nodes * (nodes - 1.0) * (planned_ns as f64 + chain.consensus.stall_ns() as f64) / bft.timeout_ns as f64
}

/// The votes and certificates per view that nodes broadcast, and the messages about batches in that time.
pub(super) fn broadcast_messages(model: &Model, chain: &ChainModel) -> f64 {
    let nodes = f64::from(model.nodes.count);
    let votes =
        chain.voting.as_ref().map_or(0.0, |rules| f64::from(rules.broadcasts()) / f64::from(rules.every));
    nodes * (nodes - 1.0) * (votes + batch_messages(model, chain))
}

/// The messages about batches that a node sends to each other one per view.
fn batch_messages(model: &Model, chain: &ChainModel) -> f64 {
    // The data, a signature and the certificate.
    batches(model, chain).0 * if chain.building.batches.is_some() { 3.0 } else { 1.0 }
}

/// The batches that a node closes per view, and the transactions in each.
pub(super) fn batches(model: &Model, chain: &ChainModel) -> (f64, f64) {
    let (rate_milli_tps, bundle_ns, most) = match &chain.workload {
        WorkloadPlan::Opaque(opaque) => {
            (opaque.rate_milli_tps, opaque.bundle_ns, opaque.most_per_block(chain.block_limits().room()))
        }
        WorkloadPlan::Users(users) if chain.building.batches.is_some() => {
            (users.rate_milli_tps, users.bundle_ns, u64::MAX)
        }
        _ => return (0.0, 0.0),
    };
    let transactions_per_ns =
        rate_milli_tps as f64 / 1e12 * super::load_factor(model) / f64::from(model.nodes.count);
    // A batch is closed early if no block could hold more.
    let per_ns = (1.0 / bundle_ns as f64).max(transactions_per_ns / most as f64).min(transactions_per_ns);
    (per_ns * interval_ns(model, chain) as f64, if per_ns > 0.0 { transactions_per_ns / per_ns } else { 0.0 })
}

/// Memory of the copies of opaque batches that pile up because the uplinks cannot carry them, bytes.
pub(crate) fn backlog_bytes(model: &Model, chain: &ChainModel) -> f64 {
    /// A message in a queue.
    const QUEUED_BYTES: f64 = 250.0;
    let WorkloadPlan::Opaque(opaque) = &chain.workload else { return 0.0 };
    let nodes = f64::from(model.nodes.count);
    let up_bps = model.nodes.drawn_classes().map(|class| class.up_bps).min().unwrap_or(1) as f64
        * (model.network.bandwidth_scale_ppm as f64 / 1e6);
    let offered_bps = opaque.rate_milli_tps as f64 / 1e3
        * super::load_factor(model)
        * opaque.size_bytes as f64
        * 8.0
        * (nodes - 1.0)
        / nodes;
    let messages =
        f64::from(model.last_slot_of(chain)) * nodes * (nodes - 1.0) * batch_messages(model, chain);
    messages * (1.0 - up_bps / offered_bps).max(0.0) * QUEUED_BYTES
}

/// Memory of the votes and timeout messages of `Voting`, bytes.
pub(crate) fn memory_bytes(model: &Model, chain: &ChainModel) -> f64 {
    let ConsensusPlan::Bft(_) = &chain.consensus else { return 0.0 };
    let votes = f64::from(model.nodes.count) * f64::from(model.last_slot_of(chain));
    let rounds = chain.voting.as_ref().map_or(1, |rules| rules.broadcasts().max(rules.rounds));
    (votes * f64::from(rounds) + timeout_messages(model, chain) + 2.0 * broadcast_messages(model, chain))
        * MESSAGE_BYTES
}

/// The latency of a block and a vote together in ns, and the copies of the block that leave one uplink on its way.
fn route(model: &Model) -> (f64, f64) {
    let others = f64::from(model.nodes.count) - 1.0;
    let (hops, copies) = match model.network.gossip_of(Topic::Block) {
        GossipPlan::Direct => (1.0, others),
        GossipPlan::Announce(announce) if announce.compact.is_some() => (1.0, 0.0),
        GossipPlan::Coded(coded) => (2.0, coded.redundancy_ppm as f64 / 1e6),
        _ => (2.0, 2.0),
    };
    ((hops + 1.0) * mean_latency_ns(model), copies)
}

/// The mean one-way latency between two nodes, ns.
pub(super) fn mean_latency_ns(model: &Model) -> f64 {
    let (weights, table) = (&model.nodes.region_weights, &model.network.latency.one_way_ns);
    let from = |(from, weight): &(usize, u64)| {
        let row = table.get(*from).map_or(&[][..], Vec::as_slice);
        let to = |(to, weight): &(usize, u64)| row.get(*to).map_or(0.0, |ns| *ns as f64 * *weight as f64);
        *weight as f64 * weights.iter().map(to).sum::<f64>()
    };
    let total = weights.iter().map(|(_, weight)| *weight as f64).sum::<f64>().max(1.0);
    weights.iter().map(from).sum::<f64>() / (total * total) * model.network.latency_scale_ppm as f64 / 1e6
}
