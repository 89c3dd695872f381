//! The events that shared links and congestion control add where a node sends one message to all of its peers.
//!
//! The trials cannot measure these, because their blocks are empty.

use super::{contents, degree, views};
use sim_model::gossip::params::GossipPlan;
use sim_model::kernel::math;
use sim_model::model::{ChainModel, Model};
use sim_model::net::connections::{BRIEF_NS, PACKET, Stack};
use sim_model::net::params::LinkDiscipline;
use sim_model::workload::params::WorkloadPlan;

/// Events of a copy over TCP, and further ones for each doubling of its window. Fitted to `quorum-store`.
const TCP_EVENTS: f64 = 3.0;
const DOUBLING_EVENTS: f64 = 1.4;

/// The events of the streams of a block and of the batches in its time, per node.
pub(super) fn events(model: &Model, chain: &ChainModel) -> f64 {
    let (others, neighbours) = (f64::from(model.nodes.count) - 1.0, degree(model) - 1.0);
    let ahead_bytes = ahead_bytes(model);
    let of_copy = |bytes, peers| {
        let transport = model.network.transport.filter(|_| bytes > ahead_bytes);
        transport.map_or(0.0, |transport| copy_events(transport.stack, bytes, peers))
    };
    let block_bytes = contents::largest_block(model, chain).wire_bytes;
    let of_block = match model.network.gossip_of_contents(&chain.consensus) {
        // The copies of a large block share one uplink, and each that ends makes the others faster. Fitted to `builder-blocks`
        // for a chain over TCP, and otherwise to broadcasts of 128 KiB and 1 MB at 50 Mbit/s to 10 Gbit/s.
        GossipPlan::Direct if is_shared(model, block_bytes) => {
            let is_tcp = model.network.transport.is_some_and(|transport| transport.stack.is_tcp());
            let changes = if is_tcp && chain.consensus.executes() { others / 2.0 } else { others };
            let contended = mean_by_load(model, block_bytes, others, |load| (load * load).min(1.0));
            of_copy(block_bytes, others) + contended * changes
        }
        _ if !chain.consensus.executes() => 0.0,
        GossipPlan::Direct => of_copy(block_bytes, others),
        GossipPlan::Flood => neighbours * of_copy(block_bytes, neighbours),
        _ => 0.0,
    };
    let (WorkloadPlan::Opaque(opaque), true) = (&chain.workload, chain.consensus.executes()) else {
        return of_block;
    };
    let (batches, transactions_each) = views::batches(model, chain);
    let bytes = transactions_each * opaque.size_bytes as f64;
    let is_shared = chain.building.batches.is_none() && is_shared(model, bytes);
    let shared = if is_shared { others * sharings(model, bytes, others) } else { 0.0 };
    of_block + others * batches * (of_copy(bytes, others) + shared)
}

/// Whether the copies of a message of this size compete for their sender's uplink over several round trips.
fn is_shared(model: &Model, bytes: f64) -> bool {
    model.network.links == LinkDiscipline::MaxMin && bytes > Stack::Tcp.initial_bytes()
}

/// How often one of the copies that a node sends to `peers` at once changes the rates of the others, mean over the nodes. It does
/// so when it ends, and whenever its window grows while the windows together exceed the uplink. Fitted to opaque transactions of
/// 30 kB to 1 MB.
fn sharings(model: &Model, bytes: f64, peers: f64) -> f64 {
    const PER_DOUBLING_MAX: f64 = 3.0;
    if model.network.transport.is_none() {
        return 1.0;
    }
    let most = 1.0 + PER_DOUBLING_MAX * math::ln(bytes / Stack::Tcp.initial_bytes()) / math::ln(2.0);
    mean_by_load(model, bytes, peers, |load| load.clamp(1.0, most))
}

/// The mean over the nodes of a function of their load: the rate that the copies for `peers` could use, relative to the uplink.
fn mean_by_load(model: &Model, bytes: f64, peers: f64, of_load: impl Fn(f64) -> f64) -> f64 {
    // The last window holds half of the message, and takes a round trip.
    let wanted_bps = peers * 8e9 * (bytes / 2.0) / (2.0 * views::mean_latency_ns(model)).max(1.0);
    let scale = model.network.bandwidth_scale_ppm as f64 / 1e6;
    let classes =
        || model.nodes.hardware.iter().map(|(class, share)| (class.up_bps as f64 * scale, *share as f64));
    classes().map(|(up_bps, share)| share * of_load(wanted_bps / up_bps)).sum::<f64>()
        / classes().map(|(_, share)| share).sum::<f64>().max(1.0)
}

/// The size up to which a message is no stream, bytes.
fn ahead_bytes(model: &Model) -> f64 {
    let network = &model.network;
    if network.connections.loss_ppm > 0 {
        return PACKET;
    }
    let slowest_bps = model.nodes.drawn_classes().map(|class| class.up_bps.min(class.down_bps)).min();
    let bits_per_ns = slowest_bps.unwrap_or(0) as f64 / 1e9 * network.bandwidth_scale_ppm as f64 / 1e6;
    (bits_per_ns * BRIEF_NS as f64 / 8.0).clamp(PACKET, Stack::Tcp.initial_bytes())
}

/// The events of one of the copies that a node sends to `peers` at once.
fn copy_events(stack: Stack, bytes: f64, peers: f64) -> f64 {
    let windows = bytes / Stack::Tcp.initial_bytes();
    if windows <= 1.0 {
        // No window holds these back, so they share the uplink, and each that ends makes the others faster.
        1.0 + peers / 2.0
    } else if stack == Stack::Tcp {
        TCP_EVENTS + DOUBLING_EVENTS * math::ln(windows) / math::ln(2.0)
    } else if stack.is_tcp() {
        TCP_EVENTS
    } else {
        1.0
    }
}
