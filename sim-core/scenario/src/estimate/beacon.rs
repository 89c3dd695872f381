//! What the mechanisms of a [`BeaconPlan`](sim_model::consensus::beacon::BeaconPlan) add to the cost of a chain.

use super::parts::{sidecars, slots_remembered};
use sim_model::model::chain::mean_other_blobs;
use sim_model::model::{ChainModel, Model};
use sim_model::net::connections::PACKET_BYTES;
use sim_model::net::params::HardwareClass;

/// Events for a copy of a small message, some of which queue at the downlink, and for one of a large message.
const SMALL: f64 = 1.5;
const LARGE: f64 = 2.5;
/// The share of the blobpool's announcements that are still delivered where redundant messages are counted.
const NOT_COUNTED: f64 = 0.2;
/// Peers in a subnet's mesh.
const MESH: f64 = 8.0;
/// Events of a node for fetching a blob transaction.
const FETCH: f64 = 8.0;
/// An open block at one node: its view and its arrival, bytes.
const OPEN_BYTES: f64 = 120.0;
/// A message with attestations or aggregates, with its copies on the first hop, bytes. Fitted to runs with 200,000 per slot.
const MESSAGE_BYTES: f64 = 600.0;
/// Whether one node has seen it: a bit, in a table that grows by doubling, bytes.
const SEEN_BYTES: f64 = 0.2;
/// The same message at a node that verifies it: its timer, its place in the message cache and its time, bytes.
const VERIFIED_BYTES: f64 = 80.0;
/// A blob transaction in one node's pool, in addition to a byte per neighbour, and its fetch while that lasts, bytes.
const POOLED_BYTES: f64 = 12.0;
const FETCH_BYTES: f64 = 300.0;
/// The slots whose transactions a blobpool holds at a time.
const POOL_SLOTS: f64 = 10.0;

/// The committees whose single aggregator collects votes directly; there are none under epochs.
pub fn direct_committees(chain: &ChainModel) -> u32 {
    if chain.epochs().is_some() { 0 } else { chain.consensus.committees() }
}

/// The same, rounded up.
pub(crate) fn other_blobs(chain: &ChainModel) -> u32 {
    mean_other_blobs(chain).ceil() as u32
}

/// The same for those that propagate in columns; cell messages leave out the public ones.
pub(crate) fn blobs_in_columns(chain: &ChainModel) -> u32 {
    let pool = chain.beacon.as_ref().and_then(|beacon| beacon.blob_pool.as_ref()).filter(|pool| pool.cells);
    (f64::from(other_blobs(chain)) * pool.map_or(1.0, |pool| pool.private_ppm as f64 / 1e6)).round() as u32
}

/// Events per node and slot.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Events {
    pub all: f64,
    /// Those of attestations, aggregates and sidecars that fit into a packet.
    pub small: f64,
    pub of_large_sidecars: f64,
}

/// A slot's attestations, or its aggregates.
struct Messages {
    count: f64,
    /// How many of them a node receives, and how many of those it verifies and forwards. It drops the others.
    received: f64,
    verified: f64,
    is_small: bool,
}

/// The attestations and the aggregates of a slot.
fn attestations(model: &Model, chain: &ChainModel) -> Option<[Messages; 2]> {
    let (layout, rules) = (chain.layout()?, &chain.epochs()?.attestations);
    let mean = |property: &dyn Fn(&HardwareClass) -> f64| {
        let classes = || model.nodes.hardware.iter().map(|(class, share)| (property(class), *share as f64));
        classes().map(|(value, share)| value * share).sum::<f64>()
            / classes().map(|(_, share)| share).sum::<f64>().max(1.0)
    };
    let cores = mean(&|class| f64::from((class.cores / 2).max(1)) * class.speed_ppm as f64 / 1e6);
    // A node accepts a backlog of one slot, and more while it processes that.
    let budget_ns = 1.5 * chain.consensus.interval_ns() as f64 * cores;
    let messages = |count: u32, share: f64, verifying_ns: f64, bytes: u64| {
        let received = f64::from(count) * share;
        let verified = received * (budget_ns / (verifying_ns * share).max(1.0)).min(1.0);
        Messages { count: count.into(), received, verified, is_small: bytes <= PACKET_BYTES }
    };
    let share = f64::from(layout.subnets_per_node(rules, model.nodes.count)) / f64::from(layout.subnets);
    let aggregates = f64::from(layout.subnets) * f64::from(layout.aggregators);
    Some([
        messages(
            layout.vote_messages,
            share,
            f64::from(layout.votes) * layout.verify_ns(rules, model.nodes.count) as f64,
            chain.consensus.clock().vote_bytes,
        ),
        messages(
            layout.subnets * layout.aggregate_messages,
            1.0,
            aggregates * rules.verify_aggregate_ns as f64,
            layout.aggregate_bytes,
        ),
    ])
}

/// The blob transactions of a slot.
fn blob_transactions(chain: &ChainModel) -> f64 {
    let pool = chain.beacon.as_ref().and_then(|beacon| beacon.blob_pool.as_ref());
    pool.map_or(0.0, |pool| f64::from(other_blobs(chain)) / f64::from(pool.per_transaction.max(1)))
}

/// The events for attestations, blob transactions and sidecars, in a graph of this mean degree.
pub(crate) fn events(model: &Model, chain: &ChainModel, degree: f64) -> Events {
    let (nodes, copies) = (
        f64::from(model.nodes.count),
        model.network.gossip.carrier().messages_per_node(degree as u128) as f64,
    );
    // Small messages cause no IDONTWANT.
    let small_copies = model.network.gossip.mesh().map_or(copies, |mesh| f64::from(mesh.mesh).min(degree));
    let announcements = degree / 2.0 * SMALL * if model.network.counts_redundant { NOT_COUNTED } else { 1.0 };
    let mut events = Events { all: blob_transactions(chain) * (announcements + FETCH), ..Events::default() };
    for (_, messages, bytes) in sidecars(model, chain) {
        let (kind, each) = match bytes <= PACKET_BYTES as f64 {
            true => (&mut events.small, small_copies * SMALL),
            false => (&mut events.of_large_sidecars, copies * LARGE),
        };
        *kind += messages * each;
        events.all += messages * each;
    }
    if let Some([votes, aggregates]) = attestations(model, chain) {
        let peers = (votes.received / votes.count * nodes).min(MESH);
        let copies = if aggregates.is_small { small_copies } else { copies };
        for (messages, copies) in [(votes, peers), (aggregates, copies)] {
            let sent = (messages.verified + messages.count / nodes).min(messages.received) * copies;
            events.all += sent * if messages.is_small { SMALL } else { LARGE };
            events.small += if messages.is_small { sent * SMALL } else { 0.0 };
        }
    }
    events
}

/// Memory of the blocks that stay open until their epoch is final, of attestations in flight and of the blobpools, in a graph
/// of this mean degree, bytes.
pub(crate) fn memory_bytes(model: &Model, chain: &ChainModel, degree: f64) -> f64 {
    let (nodes, slots) =
        (f64::from(model.nodes.count), f64::from(model.last_slot_of(chain) + chain.slots_until_final()));
    let open = chain.epochs().map_or(0.0, |epochs| slots.min(epochs.finality_slots().into()));
    let in_flight = |messages: Messages| {
        messages.count * (MESSAGE_BYTES + nodes * SEEN_BYTES) + nodes * messages.verified * VERIFIED_BYTES
    };
    let attestations: f64 = attestations(model, chain).into_iter().flatten().map(in_flight).sum();
    // Transactions are submitted during the slot before theirs, and an unmeasured slot follows the last.
    let pooled = (slots + 1.0).min(POOL_SLOTS) * (POOLED_BYTES + degree) + FETCH_BYTES;
    nodes * (open * OPEN_BYTES + blob_transactions(chain) * pooled)
        + attestations * slots_remembered(model, chain)
}
