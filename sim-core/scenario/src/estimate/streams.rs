//! The events that congestion control adds where a node sends one message to all of its peers.
//!
//! The trials cannot measure these, because their blocks are empty.

use super::{contents, degree, views};
use sim_model::gossip::params::GossipPlan;
use sim_model::kernel::math;
use sim_model::model::{ChainModel, Model};
use sim_model::net::connections::{PACKET, Stack};
use sim_model::workload::params::WorkloadPlan;

/// Events of a copy over TCP, and further ones for each doubling of its window. Fitted to `quorum-store`.
const TCP_EVENTS: f64 = 3.0;
const DOUBLING_EVENTS: f64 = 1.4;

/// The events of the streams of a block and of the batches in its time, per node.
pub(super) fn events(model: &Model, chain: &ChainModel) -> f64 {
    let Some(transport) = model.network.transport.filter(|_| chain.consensus.executes()) else { return 0.0 };
    let (others, neighbours) = (f64::from(model.nodes.count) - 1.0, degree(model) - 1.0);
    let of_copy = |bytes, peers| copy_events(transport.stack, bytes, peers);
    let block_bytes = contents::largest_block(model, chain).wire_bytes;
    let of_block = match model.network.gossip_of_contents(&chain.consensus) {
        GossipPlan::Direct => of_copy(block_bytes, others),
        GossipPlan::Flood => neighbours * of_copy(block_bytes, neighbours),
        _ => 0.0,
    };
    let WorkloadPlan::Opaque(opaque) = &chain.workload else { return of_block };
    let (batches, transactions_each) = views::batches(model, chain);
    of_block + others * batches * of_copy(transactions_each * opaque.size_bytes as f64, others)
}

/// The events of one of the copies that a node sends to `peers` at once.
fn copy_events(stack: Stack, bytes: f64, peers: f64) -> f64 {
    let windows = bytes / Stack::Tcp.initial_bytes();
    if bytes <= PACKET {
        0.0
    } else if windows <= 1.0 {
        // No window holds these back, so they share the uplink, and each that ends makes the others faster.
        1.0 + peers / 2.0
    } else if stack == Stack::Tcp {
        TCP_EVENTS + DOUBLING_EVENTS * math::ln(windows) / math::ln(2.0)
    } else {
        1.0
    }
}
