//! `Direct`: the producer of an item sends it to every node itself.
//!
//! **Captures.** One hop, whatever the topology, and an uplink that carries as many copies as there are other nodes. Copies
//! leave in node order, starting at a random node per item. Items of a subnet are forwarded among its members.
//!
//! **Leaves out.** Nodes that the publisher cannot reach.
//!
//! **Parameters.** None. **Source.** Small committees of validators do so: HotStuff, Tendermint's first versions.
//!
//! **Checked against.** Time and bytes by hand, in `tests/it/topics.rs`.

use super::Dissemination;
use crate::kernel::event::Moment;
use crate::net::fabric::Fabric;
use crate::net::items::ItemHandle;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw, uniform_below};

/// The protocol. It has no state beyond who has what.
#[derive(Clone, Debug, Default)]
pub struct DirectSend;

impl DirectSend {
    fn push(fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, except: NodeId) -> bool {
        let Some(peers) = fabric.confined_peers(node, slot) else { return false };
        fabric.send_body(now, node, &peers, slot, except, false);
        true
    }
}

impl Dissemination for DirectSend {
    fn start(&mut self, _: &mut Fabric) {}

    fn publish(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        if Self::push(fabric, now, node, slot, node) {
            return;
        }
        let (nodes, item) = (fabric.node_count(), fabric.item(slot).id.to_bits());
        let first = draw(fabric.seed(), Purpose::GOSSIP, u64::from(node.0), item);
        let first = uniform_below(first, nodes.into()) as u32;
        let everybody: Vec<u32> = (first..nodes).chain(0..first).collect();
        fabric.send_body(now, node, &everybody, slot, node, false);
    }

    fn forward(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        Self::push(fabric, now, node, slot, from);
    }
}
