//! The cost model of one run: its events, transactions, memory and CPU time.
//!
//! What is large and simple is counted. What depends on the details of protocols comes from [`CostSource`].

use super::memory::Memory;
use super::trials::{BlockSample, CostSource, Guesses};
use super::{beacon, contents, degree, load_factor, messages_bytes, parts, people, rollups, streams, views};
use sim_model::gossip::params::GossipPlan;
use sim_model::kernel::math;
use sim_model::model::downtime::expected_outages;
use sim_model::model::{ChainModel, Model};
use sim_model::workload::params::{FillPlan, WorkloadPlan};

/// Time beyond that of an ordinary event, ns on the reference machine. An event of a large message under congestion control changes
/// the rates of other streams, and on a saturated uplink those of many. Fitted to short runs of `payload-in-parts` and
/// `blobs-on-home-lines`, and of `shorter-slots` and `timing-games`, which differ from it by a factor of two.
const STREAM_NS: f64 = 450.0;
const SATURATED_NS: f64 = 2_000.0;
/// An event of a column takes this much longer for each column that a node forwards at the same time, ns on the reference machine.
/// Fitted to `blobs-on-home-lines`.
const COLUMN_NS: f64 = 20.0;
/// Counting redundant messages saves less for columns than for blocks, by this factor. Fitted to `gas-and-blobs` with one blob.
const COUNTED_COLUMNS: f64 = 2.4;
/// The slowest uplinks collect streams as their load approaches 1, which makes each event slower by up to this factor. Fitted to
/// `post-quantum-votes` and `shorter-slots`.
const OVERLOAD_MAX: f64 = 3.0;
/// Events per node and second for which its uplink is saturated under congestion control: windows advance, and slow copies are
/// requested again. Fitted to the shipped scenarios with blocks of megabytes.
const SATURATED_EVENTS_PER_S: f64 = 40.0;
/// Time beyond that of an ordinary event for one of an attestation, of which many are in flight at once, and for a timeout message of `Voting`.
const ATTESTATION_NS: f64 = 150.0;
const TIMEOUT_NS: f64 = 600.0;
/// A unit of gas in a full block that was not sampled, ns on the reference machine.
pub(super) const GAS_NS: f64 = 1.0;

/// An outage of churn, per node of the network: its start and its end each pass over all pending events.
const OUTAGE_NS: f64 = 1_000.0;

/// The usual number of runs towards an equilibrium, and the solver's time for each per venue, ns on the reference machine.
const SOLVER_RUNS: f64 = 2.5;
const SOLVER_NS: f64 = 50e6;
/// The usual number of transactions with which a forecast measures the capacity of a fleet, and the time for each, ns.
const LOADED_TRANSACTIONS: f64 = 15_000.0;
const LOADED_NS: f64 = 50_000.0;

/// The totals of one run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Totals {
    /// The number of events.
    pub events: f64,
    /// The number of transactions.
    pub transactions: f64,
    /// Their gas.
    pub gas: f64,
    /// The memory that the run needs.
    pub memory: Memory,
    /// CPU time on the reference machine, ns.
    pub reference_ns: f64,
    /// Further CPU time that was measured on this machine, ns.
    pub sampled_ns: f64,
}

/// The cost of a run without trials.
pub fn guessed(model: &Model, shared: bool) -> Totals {
    let Ok(totals) = totals(model, shared, &mut Guesses);
    totals
}

/// The cost of a forecast that shares no calibration with another.
fn of_forecast<T: CostSource>(model: &Model, trials: &mut T) -> Result<Totals, T::Error> {
    let mut light = model.lightly_loaded(true);
    let blocks = light
        .economy
        .as_mut()
        .and_then(|economy| economy.equilibrium.take())
        .map_or(1, |solved| solved.blocks);
    light.run.blocks = blocks;
    let mut totals = totals(&light, false, trials)?;
    for fleet in light.rollups.iter().filter(|fleet| fleet.venue.is_some()) {
        let loaded = fleet.sustain_ppm.map_or(0.0, |_| LOADED_TRANSACTIONS);
        totals.reference_ns += loaded * LOADED_NS + f64::from(fleet.count) * SOLVER_NS;
    }
    // Its result has no events of its own.
    Ok(Totals { events: 0.0, ..totals })
}

/// The cost of a run. If it is `shared`, it repeats blocks that another run has executed.
pub fn totals<T: CostSource>(model: &Model, shared: bool, trials: &mut T) -> Result<Totals, T::Error> {
    if model.run.is_forecast {
        return of_forecast(model, trials);
    }
    let nodes = f64::from(model.nodes.count);
    let end_ns = end_ns(model);
    let (mut events, mut work_ns, mut transactions) = (0.0, 0.0, 0.0);
    let mut memory = Memory::of_nodes(model);
    let (mut idle, mut totals) = (0.0, Totals::default());
    for chain in &model.chains {
        let rhythm = trials.rhythm(model, chain)?;
        idle = rhythm.idle;
        let planned = f64::from(model.last_slot_of(chain)) + views::blocks_while_draining(model, chain);
        let slots = planned * prolongation(model, chain);
        let (sending, beacon) =
            (sending(model, chain, end_ns / 1e9 / planned), beacon::events(model, chain, degree(model)));
        let saturated = SATURATED_EVENTS_PER_S * sending.mean_s;
        // Events of large messages, per node and slot.
        let mut large = beacon.all - beacon.small;
        if beacon::blobs_in_columns(chain) > 0 {
            let uncounted = if model.network.counts_redundant { COUNTED_COLUMNS } else { 1.0 };
            let columns = uncounted * rhythm.item * blob_messages(model, chain);
            large += columns;
            if let Some(blobs) = chain.blobs.as_ref().filter(|_| model.network.transport.is_some()) {
                work_ns += nodes
                    * slots
                    * columns
                    * blobs.messages_a_node(beacon::blobs_in_columns(chain))
                    * COLUMN_NS;
            }
        }
        // The rhythm assumes that no message is chunked.
        for parted in parts::parted(model, chain) {
            large += parted.extra_parts() * part_events(model, &parted);
            work_ns += slots * parted.messages * scanning_ns(&parted, nodes);
        }
        let of_streams = streams::events(model, chain);
        events += nodes * slots * (rhythm.busy + saturated + large + beacon.small + of_streams);
        // Every node sends its batches to all others at once, so each of their events changes the rates of many streams.
        work_ns += chain.building.batches.map_or(0.0, |_| nodes * slots * of_streams * SATURATED_NS);
        let load = sending.longest_s * 1e9 / views::interval_ns(model, chain) as f64;
        let saturated_ns = SATURATED_NS * (OVERLOAD_MAX * load).clamp(1.0, OVERLOAD_MAX);
        let stream_ns =
            model.network.transport.map_or(0.0, |_| if load > 1.0 { saturated_ns } else { STREAM_NS });
        // Measured with committees of 64 whose sidecars overload the slowest uplinks: their events do not get slower with the load.
        let large_ns = (large - beacon.of_large_sidecars) * stream_ns
            + beacon.of_large_sidecars * stream_ns.min(SATURATED_NS);
        work_ns += nodes * slots * (saturated * saturated_ns + large_ns + beacon.small * ATTESTATION_NS);
        events += 2.0 * views::timeout_messages(model, chain);
        work_ns += views::timeout_messages(model, chain) * TIMEOUT_NS;
        events += slots * views::broadcast_messages(model, chain);
        work_ns += slots * views::broadcast_messages(model, chain) * TIMEOUT_NS / 2.0;
        memory.add_running(messages_bytes(model, chain, degree(model)));
        let made = contents::full_blocks_made(model, chain);
        if made > 0.0 {
            let sample = trials.full_block(model, chain)?;
            memory.add_running(sample.block.memory_bytes(made));
            add_full_blocks(&mut totals, model, chain, &sample, shared);
        }
        match &chain.workload {
            WorkloadPlan::Users(users) if chain.consensus.executes() => {
                let load = people::Load::new(model, chain, users, load_factor(model));
                events += load.events(nodes, &rhythm);
                transactions += load.submitted;
                totals.gas += load.included * people::mean(users).0;
                work_ns += load.work_ns(users, shared);
                memory.add_users(model, chain, &load, shared);
            }
            WorkloadPlan::Blocks(_) => totals.gas += slots * contents::largest_block(model, chain).gas,
            _ => {}
        }
    }
    events += nodes * idle * end_ns;
    work_ns += expected_outages(model, &model.interventions) * nodes * OUTAGE_NS;
    // What the actions that are priced out would cost as transactions, ns.
    let mut priced_out_ns = 0.0;
    if !model.rollups.is_empty() {
        let rhythm = trials.rhythm(model, &model.chains[0])?;
        let seen = trials.fleets(model, &rhythm)?;
        let scale = people::span_ns(model, &model.chains[0]) / seen.span_ns * load_factor(model);
        let considered: Vec<f64> = seen.transactions.iter().map(|seen| seen * scale).collect();
        let served_share = rollups::served_share(model, &considered);
        let mut fleet_events = seen.events * scale;
        let all: f64 = considered.iter().sum();
        let events_each = fleet_events / all.max(1.0);
        if beacon::blobs_in_columns(&model.chains[0]) == 0 {
            events += nodes * rhythm.item * rollups::posts(model) * blob_messages(model, &model.chains[0]);
        }
        for (fleet, considered) in model.rollups.iter().zip(considered) {
            let sent = if fleet.venue.is_some() { served_share * considered } else { considered };
            // An action that is only considered is one event.
            fleet_events -= (considered - sent) * (events_each - 1.0).max(0.0);
            transactions += sent;
            totals.gas += sent * people::mean(&fleet.demand).0;
            let sent_ns = rollups::work_ns(model, fleet, sent);
            work_ns += sent_ns;
            priced_out_ns += rollups::work_ns(model, fleet, considered) - sent_ns;
            memory.add_fleet(model, fleet, sent);
        }
        events += fleet_events;
    }
    totals.reference_ns += network_ns(model, events) + work_ns;
    if let Some(equilibrium) = model.economy.as_ref().and_then(|economy| economy.equilibrium) {
        let share = f64::from(equilibrium.blocks) / f64::from(model.last_slot_of(&model.chains[0]));
        let venues: u32 =
            model.rollups.iter().filter(|fleet| fleet.venue.is_some()).map(|fleet| fleet.count).sum();
        totals.reference_ns += SOLVER_RUNS * (share * totals.reference_ns + f64::from(venues) * SOLVER_NS);
        // Without a base to continue from, the solver's first run starts at the lowest fees.
        if model.origin.is_none() {
            totals.reference_ns += share * priced_out_ns;
        }
    }
    Ok(Totals { events, transactions, memory, ..totals })
}

/// Adds the cost of building and proposing the blocks of `Fill` and `Fused`. Runs with the same blocks build them once.
fn add_full_blocks(
    totals: &mut Totals,
    model: &Model,
    chain: &ChainModel,
    sample: &BlockSample,
    shared: bool,
) {
    /// A state access while building a large block, beyond its time in a sample, ns on the reference machine.
    const ACCESS_NS: f64 = 600.0;
    /// A transaction of `Fill(Calls)` and of `Fill(Mainnet)`. A sample would mostly measure account creation.
    const CALL_NS: f64 = 25_000.0;
    const MAINNET_NS: f64 = 90_000.0;
    /// A transaction of a proposed block on the virtual cores.
    const SCHEDULED_NS: f64 = 500.0;
    let (block, made) = (sample.block, contents::full_blocks_made(model, chain));
    let executing_ns = match chain.workload {
        WorkloadPlan::Fill(FillPlan::Calls) => block.transactions * CALL_NS,
        WorkloadPlan::Fill(FillPlan::Mainnet) => block.transactions * MAINNET_NS,
        WorkloadPlan::Fill(_) if sample.executing_ns.is_none() => block.gas * GAS_NS,
        _ => 0.0,
    };
    totals.gas += made * block.gas;
    totals.reference_ns += f64::from(model.last_slot_of(chain)) * block.transactions * SCHEDULED_NS;
    if !shared {
        totals.reference_ns += made * (executing_ns + block.accesses * ACCESS_NS);
        totals.sampled_ns += made * sample.executing_ns.unwrap_or(0.0);
    }
}

/// The time for which the uplinks send a block's whole messages under congestion control.
#[derive(Default)]
struct Sending {
    mean_s: f64,
    longest_s: f64,
}

/// The run has `available_s` for each block. The mean leaves out what a slow uplink could only send later.
fn sending(model: &Model, chain: &ChainModel, available_s: f64) -> Sending {
    if model.network.transport.is_none() {
        return Sending::default();
    }
    let bytes: f64 =
        parts::whole(model, chain).into_iter().map(|(gossip, bytes)| copies(model, gossip) * bytes).sum();
    let classes = || model.nodes.hardware.iter().map(|(class, share)| (class.up_bps as f64, *share as f64));
    let slowest_bps = model.nodes.drawn_classes().map(|class| class.up_bps).min().unwrap_or(u64::MAX);
    let bits = 8.0 * bytes * 1e6 / model.network.bandwidth_scale_ppm as f64;
    let mean_s = classes().map(|(bps, share)| share * (bits / bps).min(available_s)).sum::<f64>()
        / classes().map(|(_, share)| share).sum::<f64>().max(1.0);
    Sending { mean_s, longest_s: bits / slowest_bps as f64 }
}

/// The copies of a message that a node forwards.
fn copies(model: &Model, gossip: &GossipPlan) -> f64 {
    match gossip.carrier() {
        GossipPlan::Gossipsub(gossipsub) => degree(model).min(gossipsub.mesh.into()) - 1.0,
        GossipPlan::Flood => degree(model) - 1.0,
        // Most requests go to fast neighbours, which announce first.
        GossipPlan::Announce(announce) if announce.compact.is_none() => 0.25,
        _ => 0.0,
    }
}

/// How many times its planned slots a chain has. If it follows the clock and overloads even the fastest uplink, the views of other
/// chains last until their timeouts, and it goes on until those have ended.
fn prolongation(model: &Model, chain: &ChainModel) -> f64 {
    let copies = copies(model, model.network.gossip_of_contents(&chain.consensus));
    let sending_ns =
        8e9 * copies * contents::largest_block(model, chain).wire_bytes / views::fastest_up_bps(model);
    if !chain.consensus.keeps_time() || sending_ns <= chain.consensus.interval_ns() as f64 {
        return 1.0;
    }
    let slowdown = |other: &ChainModel| {
        Some(other.consensus.votes_by_ns()? as f64 / views::interval_ns(model, other) as f64)
    };
    model.chains.iter().filter(|other| !other.consensus.keeps_time()).filter_map(slowdown).fold(1.0, f64::max)
}

/// Events of a part at a node.
fn part_events(model: &Model, parted: &parts::Parted<'_>) -> f64 {
    /// Events of a copy: some wait for the downlink.
    const COPY: f64 = 1.5;
    /// Erasure-coded chunks come from many relays at different times, so few wait. Fitted to `monad`, `solana-rotor` and
    /// `payload-in-parts`, which need between 1.0 and 1.3.
    const CHUNK: f64 = 1.2;
    /// Events per mesh link: the copy, IDONTWANT, and turns on the uplink.
    const MESH_LINK: f64 = 4.0;
    /// A chunk that takes its host this long is delivered by an event of its own, ns.
    const HOST_NS: f64 = 50_000.0;
    let (degree, host) = (degree(model), model.host.all);
    match parted.gossip.carrier() {
        GossipPlan::Gossipsub(gossipsub) => MESH_LINK * (degree.min(gossipsub.mesh.into()) - 1.0).max(1.0),
        GossipPlan::Flood => COPY * (degree - 1.0).max(1.0),
        GossipPlan::Coded(coded) => {
            let megabytes = parted.bytes / 1e6 * (coded.redundancy_ppm as f64 / 1e6) / parted.parts;
            CHUNK + f64::from(host.per_message_ns as f64 + host.per_mb_ns as f64 * megabytes >= HOST_NS)
        }
        _ => COPY,
    }
}

/// Time for one message that grows with the square of its parts, ns on the reference machine: every part that arrives
/// scans its downlink's queue and, with repair, all sets.
fn scanning_ns(parted: &parts::Parted<'_>, nodes: f64) -> f64 {
    const QUEUED_NS: f64 = 0.06;
    const SET_NS: f64 = 0.5;
    let sets = match parted.gossip {
        GossipPlan::Coded(coded) if coded.repair_ns > 0 && coded.set > 0 => {
            parted.bytes / coded.part_bytes as f64 / f64::from(coded.set)
        }
        _ => 0.0,
    };
    parted.parts * (parted.parts * QUEUED_NS + nodes * sets * SET_NS)
}

/// The number of small messages that cost as many events as the blobs of a block.
fn blob_messages(model: &Model, chain: &ChainModel) -> f64 {
    let Some(blobs) = &chain.blobs else { return 1.0 };
    // A node that finds them in its pool sends them to all peers, even those that have them.
    let spared = 1.0 + 0.5 * blobs.custody.pooled_ppm as f64 / 1e6;
    // Under congestion control, streams have unequal weights, and are scheduled again as others end.
    // Columns are smaller where rollups post the blobs.
    let others = beacon::blobs_in_columns(chain);
    let streamed = model.network.transport.map_or(1.0, |_| if others > 0 { 2.0 } else { 1.4 });
    blobs.messages_a_node(others.max(1)) * spared * streamed
}

/// Setting up a node and writing its record, ns on the reference machine.
const NODE_NS: f64 = 3_500.0;
/// A step of the searches that measure distances between nodes, which start from every node in small networks.
const STEP_NS: f64 = 0.8;
const SEARCHED_NODES: f64 = 2_000.0;

/// CPU time for a network and its events, ns on the reference machine.
fn network_ns(model: &Model, events: f64) -> f64 {
    /// Slowdown relative to a network that fits into the CPU's caches, by node count.
    const SLOWDOWN: [(f64, f64); 4] = [(1_000.0, 1.0), (10_000.0, 2.0), (100_000.0, 4.0), (1_000_000.0, 5.0)];
    let nodes = f64::from(model.nodes.count);
    let degree = degree(model);
    let (event_ns, far) = model.network.gossip.event_cost(degree);
    let next = SLOWDOWN.iter().position(|(many, _)| *many >= nodes).unwrap_or(SLOWDOWN.len() - 1);
    let (n1, t1) = SLOWDOWN[next];
    let (n0, t0) = SLOWDOWN[next.saturating_sub(1)];
    let part = if nodes <= n0 || n0 == n1 { 0.0 } else { math::ln(nodes / n0) / math::ln(n1 / n0) };
    let spread = 1.0 + (t0 + (t1 - t0) * part.min(1.0) - 1.0) * far;
    let searches = if nodes <= SEARCHED_NODES { nodes * nodes * degree.min(nodes / degree) } else { 0.0 };
    events * event_ns * spread + nodes * NODE_NS + searches * STEP_NS
}

/// Rounds an estimate down to a whole number, and to no less than 0.
pub fn whole(value: f64) -> u64 {
    value.max(0.0) as u64
}

/// When a run ends, ns; the mean if that is random.
fn end_ns(model: &Model) -> f64 {
    let ends = model.chains.iter().map(|chain| {
        let consensus = &chain.consensus;
        let slots = f64::from(model.last_slot_of(chain) + chain.slots_until_final());
        let planned_ns = consensus.interval_ns() as f64 * slots + consensus.drain_ns() as f64;
        planned_ns.max(views::interval_ns(model, chain) as f64 * slots)
    });
    ends.fold(0.0, f64::max)
}
