//! Items that one subnet carries, and items that nodes derive locally.

use super::{Fabric, ItemHandle};
use crate::kernel::event::Moment;
use crate::net::subnets::Subnets;
use sim_model::kernel::ids::NodeId;
use sim_model::net::message::Topic;
use std::borrow::Cow;
use std::sync::Arc;

impl Fabric {
    /// The same network with subnets. Call it before sending.
    pub fn with_subnets(mut self, subnets: Option<Subnets>) -> Self {
        self.subnets = subnets.map(Arc::new);
        self
    }

    /// The subnets, if there are any.
    pub fn subnets(&self) -> Option<&Subnets> {
        self.subnets.as_deref()
    }

    /// Only the members of a subnet carry a new item from now on.
    pub fn confine(&mut self, slot: ItemHandle, subnet: u32) {
        let Some(subnets) = &self.subnets else { return };
        let item = self.items.get_mut(slot);
        let is_outsider = !subnets.has(item.id.producer, subnet);
        item.subnet = Some(subnet);
        item.audience = subnets.members(subnet) + u32::from(is_outsider);
    }

    /// Overrides the topic that an item's kind implies.
    pub fn file_under(&mut self, slot: ItemHandle, topic: Topic) {
        self.items.get_mut(slot).topic = topic;
    }

    /// A new item stands for a run of messages of at most a packet each. Its copies pass between the packets of streams, as
    /// those would.
    pub(crate) fn send_as_packets(&mut self, slot: ItemHandle) {
        self.items.get_mut(slot).is_datagram = true;
    }

    /// The peers to which a node sends a subnet's item; `None` if all nodes carry it.
    #[inline]
    pub fn confined_peers(&self, node: NodeId, slot: ItemHandle) -> Option<Vec<u32>> {
        self.subnet_peers(node, slot).map(Cow::into_owned)
    }

    /// The same without a copy for members.
    #[inline]
    pub(crate) fn subnet_peers(&self, node: NodeId, slot: ItemHandle) -> Option<Cow<'_, [u32]>> {
        let (subnet, subnets) = (self.items.get(slot).subnet?, self.subnets.as_ref()?);
        let mut peers = subnets.peers_of(&self.topology, node.0, subnet);
        let is_down = |peer: u32| self.is_down(NodeId(peer));
        // No announcement repairs what a subnet's mesh loses.
        if self.had_outage() && peers.iter().any(|peer| is_down(*peer)) {
            subnets.replace_offline(node.0, subnet, peers.to_mut(), is_down);
        }
        Some(peers)
    }

    /// Gives a node an item that it has derived locally. False if it already had it.
    pub fn work_out(&mut self, now: Moment, node: NodeId, slot: ItemHandle) -> bool {
        if !self.mark_seen(node, slot) {
            return false;
        }
        let item = self.items.get_mut(slot);
        item.holders += 1;
        let id = item.id.to_bits();
        self.witness(node, now.time.0 ^ id.rotate_left(32));
        true
    }
}
