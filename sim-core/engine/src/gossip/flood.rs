//! Flood: push every new item to every neighbour but the one it came from.
//!
//! **Captures.** The fastest simple push. Copies leave in the order of the neighbours' numbers, from a random start per node and item,
//! so that no number is favoured. On a graph where every node has D neighbours each node sends D-1 copies (its producer D) and, once
//! the item is everywhere, has received D copies less the ones it sent first: on average slightly over D - 2 duplicates, exactly D - 2
//! + 2/N (N nodes).
//!
//! **Leaves out.** Announcements; any reaction to copies already in flight.
//!
//! **Parameters.** None. **Checked against** the duplicate count above, hop counts and broadcast bounds in
//! `validation`.

use super::Dissemination;
use crate::kernel::event::Moment;
use crate::net::Topology;
use crate::net::fabric::Fabric;
use crate::net::items::ItemHandle;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw, uniform_below};
use std::sync::Arc;

/// The flood protocol. It has no state beyond who has what.
#[derive(Clone)]
pub struct Flood {
    topology: Arc<Topology>,
}

impl Flood {
    /// Flood over the fabric's graph.
    pub fn new(fabric: &Fabric) -> Self {
        Self { topology: Arc::clone(fabric.topology()) }
    }

    #[inline]
    fn send(&self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, except: NodeId) {
        let confined = fabric.confined_peers(node, slot);
        let neighbours = confined.as_deref().unwrap_or_else(|| self.topology.neighbours(node.0));
        let item = fabric.item(slot).id.to_bits();
        let first = draw(fabric.seed(), Purpose::GOSSIP, u64::from(node.0), item);
        let (last, first) =
            neighbours.split_at(uniform_below(first, neighbours.len().max(1) as u64) as usize);
        if fabric.shares_uplinks() {
            return fabric.send_body(now, node, &[first, last].concat(), slot, except, false);
        }
        fabric.send_body(now, node, first, slot, except, false);
        fabric.send_body(now, node, last, slot, except, false);
    }
}

/// No node: excludes no receiver.
const NOBODY: NodeId = NodeId(u32::MAX);

impl Dissemination for Flood {
    fn start(&mut self, _: &mut Fabric) {}

    fn publish(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        self.send(fabric, now, node, slot, NOBODY);
    }

    #[inline]
    fn forward(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        self.send(fabric, now, node, slot, from);
    }
}
