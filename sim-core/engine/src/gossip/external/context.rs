//! The interface through which a dissemination extension handles an item at a node.

use crate::kernel::event::Moment;
use crate::net::fabric::Fabric;
use crate::net::items::ItemHandle;
use crate::net::message::wire;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::SimDuration;
use sim_model::net::message::Topic;
use std::collections::VecDeque;

/// Wire types that distinguish the control messages on one link.
const WIRE_TYPES: u8 = wire::LIST - wire::ITEM_CONTROL;
/// The most messages and timers about one item: this many, and as many again for every 200 nodes.
const ACTIONS_MAX: u64 = 1_000_000;
/// The most chunks of one item: this many per node. Each has a bit at every node.
const CHUNKS_PER_NODE_MAX: u64 = 256;
/// The most events in a row without a delay, which is less than the kernel can order.
const MICROSTEPS_MAX: u16 = 60_000;
/// The longest timer, which is a year.
const DELAY_MAX_NS: u64 = 365 * 86_400 * 1_000_000_000;

/// An invalid action of an extension. It unwinds the handler, which may be in an endless loop.
pub(super) struct InvalidAction(pub String);

fn fail(problem: String) -> ! {
    std::panic::resume_unwind(Box::new(InvalidAction(problem)))
}

/// A control message.
#[derive(Clone)]
pub(super) enum Control<M> {
    Own(M),
    /// Whether the sender has the receiver in its mesh from now on.
    Meshed(bool),
}

/// One item at one node.
#[derive(Clone)]
pub(super) struct AtNode<S, T> {
    pub state: S,
    pub may_forward: bool,
    /// The number of the latest chunk that it may relay.
    pub origin: Option<u32>,
    pub is_reassembled: bool,
    /// By deadline in ns, and by the order in which they were set.
    pub timers: SortedMap<(u64, u64), T>,
}

impl<S: Default, T> Default for AtNode<S, T> {
    fn default() -> Self {
        Self {
            state: S::default(),
            may_forward: false,
            origin: None,
            is_reassembled: false,
            timers: SortedMap::new(),
        }
    }
}

/// The messages about one item that are in flight.
#[derive(Clone)]
pub(super) struct Mail<M> {
    /// By sender and receiver: the next wire type, and the control messages with theirs.
    controls: SortedMap<(NodeId, NodeId), Controls<M>>,
    /// By the number of a chunk, and receiver.
    pub chunks: SortedMap<(u32, NodeId), M>,
    actions: u64,
}

type Controls<M> = (u8, VecDeque<(u8, Control<M>)>);

impl<M> Default for Mail<M> {
    fn default() -> Self {
        Self { controls: SortedMap::new(), chunks: SortedMap::new(), actions: 0 }
    }
}

impl<M> Mail<M> {
    /// The control message that arrives with this wire type.
    pub fn take(&mut self, from: NodeId, to: NodeId, wire_type: u8) -> Option<Control<M>> {
        let (_, in_flight) = self.controls.get_mut(&(from, to))?;
        let place = in_flight.iter().position(|(sent_type, _)| *sent_type == wire_type)?;
        in_flight.remove(place).map(|(_, control)| control)
    }
}

/// What a node knows of an item, and can do about it, while it handles an event.
///
/// A peer that does not exist, a chunk of an impossible size or endless sending ends the run with an error.
pub struct ItemContext<'a, S, T, M> {
    pub(super) fabric: &'a mut Fabric,
    pub(super) now: Moment,
    pub(super) node: NodeId,
    pub(super) slot: ItemHandle,
    pub(super) at_node: &'a mut AtNode<S, T>,
    pub(super) mail: &'a mut Mail<M>,
    pub(super) mesh: &'a mut Vec<NodeId>,
    pub(super) is_push: bool,
    /// Whether the event is the arrival of a chunk.
    pub(super) is_chunk: bool,
}

impl<S, T, M> ItemContext<'_, S, T, M> {
    /// This node.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// Simulated time, ns.
    pub fn now_ns(&self) -> u64 {
        self.now.time.0
    }

    /// The node's neighbours in `network.topology`.
    pub fn neighbours(&self) -> Vec<NodeId> {
        self.fabric.topology().neighbours(self.node.0).iter().copied().map(NodeId).collect()
    }

    /// The item's size, bytes.
    pub fn bytes(&self) -> u64 {
        self.fabric.item(self.slot).bytes
    }

    /// The item's topic.
    pub fn topic(&self) -> Topic {
        self.fabric.item(self.slot).topic
    }

    /// Whether the node has received or made the item.
    pub fn has(&self) -> bool {
        self.fabric.has(self.node, self.slot)
    }

    /// What the node remembers about the item.
    pub fn state(&mut self) -> &mut S {
        &mut self.at_node.state
    }

    /// 64 random bits that depend on the seed, the item, this node and `key` alone.
    pub fn random(&self, key: u32) -> u64 {
        let item = self.fabric.item(self.slot).id.to_bits();
        draw(
            self.fabric.seed(),
            Purpose(Purpose::FIRST_CUSTOM + 1),
            item,
            u64::from(self.node.0) << 32 | u64::from(key),
        )
    }

    /// The number of nodes. Any of them can be a peer, whether it is a neighbour or not.
    pub fn node_count(&self) -> u32 {
        self.fabric.node_count()
    }

    /// The round-trip time to a peer without jitter and queueing, ns.
    pub fn round_trip_ns(&self, peer: NodeId) -> u64 {
        self.fabric.round_trip_ns(self.node, self.existing(peer))
    }

    /// The node's mesh, which all items share. It starts with about [`mesh_degree`](crate::gossip::external::protocol::DisseminationProtocol::mesh_degree) peers.
    pub fn mesh(&self) -> Vec<NodeId> {
        self.mesh.clone()
    }

    /// Adds a peer to the node's mesh. A control message then adds the node to the peer's.
    pub fn graft(&mut self, peer: NodeId) {
        if set_member(self.mesh, peer, true) {
            self.send_control(peer, Control::Meshed(true), false);
        }
    }

    /// Removes a peer from the node's mesh. A control message then removes the node from the peer's.
    pub fn prune(&mut self, peer: NodeId) {
        let peer = self.existing(peer);
        if set_member(self.mesh, peer, false) {
            self.send_control(peer, Control::Meshed(false), false);
        }
    }

    /// Sends the item to these nodes, in this order. Nothing is sent before [`on_item`](crate::gossip::external::protocol::DisseminationProtocol::on_item).
    pub fn send_item(&mut self, to: impl IntoIterator<Item = NodeId>) {
        let targets: Vec<u32> = to.into_iter().map(|peer| self.receiver(peer).0).collect();
        if self.at_node.may_forward && !targets.is_empty() {
            self.fabric.send_body(self.now, self.node, &targets, self.slot, self.node, !self.is_push);
        }
    }

    /// Sends each of these nodes a chunk of `bytes`, with a message that says which one it is and takes no further space. A node can
    /// send chunks once it may forward the item or has received a useful chunk; before that, nothing is sent.
    pub fn send_chunks(&mut self, bytes: u64, to: impl IntoIterator<Item = (NodeId, M)>) {
        if bytes == 0 || bytes > 2 * self.bytes() + 1_000_000 {
            fail(format!("sent a chunk of {bytes} bytes of an item of {}", self.bytes()));
        }
        let mut batch: Vec<(NodeId, M)> = Vec::new();
        for (peer, message) in to {
            let peer = self.receiver(peer);
            // The network tells chunks apart by their number, so a second one for a peer needs another.
            if batch.iter().any(|(other, _)| *other == peer) {
                self.send_chunk(bytes, std::mem::take(&mut batch));
            }
            batch.extend((peer != self.node).then_some((peer, message)));
        }
        self.send_chunk(bytes, batch);
    }

    fn send_chunk(&mut self, bytes: u64, batch: Vec<(NodeId, M)>) {
        if batch.is_empty() || !self.at_node.may_forward && self.at_node.origin.is_none() {
            return;
        }
        let origin = self.at_node.origin.filter(|_| !self.at_node.may_forward);
        let part = self.fabric.add_part(self.now, self.node, self.slot, bytes, origin, batch.len() as u32);
        let (_, number) = self.fabric.item(part).part_of.expect("it is a part");
        let most = CHUNKS_PER_NODE_MAX * u64::from(self.node_count().max(100));
        if u64::from(number) >= most {
            fail(format!("and the others made more than {most} chunks of one item"));
        }
        let targets: Vec<u32> = batch.iter().map(|(peer, _)| peer.0).collect();
        self.mail.chunks.extend(batch.into_iter().map(|(peer, message)| ((number, peer), message)));
        self.fabric.send_body(self.now, self.node, &targets, part, self.node, !self.is_push);
    }

    /// In [`on_chunk`](crate::gossip::external::protocol::DisseminationProtocol::on_chunk): the node has enough chunks, and has the item after `decode_ns`. It
    /// decodes one item at a time.
    pub fn reassemble(&mut self, decode_ns: u64) {
        if !self.is_chunk {
            fail("called `reassemble` outside `on_chunk`".to_owned());
        }
        self.at_node.is_reassembled = true;
        self.fabric.set_decode_ns(self.slot, decode_ns.min(DELAY_MAX_NS));
    }

    /// Sends a control message about the item to another node.
    pub fn send(&mut self, to: NodeId, message: M) {
        self.send_control(to, Control::Own(message), false);
    }

    /// As [`Self::send`], but ahead of the messages queued on this connection, under `network.links: MaxMin`.
    pub fn send_urgent(&mut self, to: NodeId, message: M) {
        self.send_control(to, Control::Own(message), true);
    }

    fn send_control(&mut self, to: NodeId, control: Control<M>, is_urgent: bool) {
        let to = self.receiver(to);
        let (next, in_flight) = self.mail.controls.entry((self.node, to)).or_default();
        let wire_type = wire::ITEM_CONTROL + std::mem::replace(next, (*next + 1) % WIRE_TYPES);
        in_flight.push_back((wire_type, control));
        self.fabric.queue_item_control(self.now, [self.node, to], wire_type, self.slot, is_urgent);
    }

    /// Calls [`on_timer`](crate::gossip::external::protocol::DisseminationProtocol::on_timer) after a delay. The item stays in memory until then.
    pub fn set_timer(&mut self, delay_ns: u64, timer: T) {
        let delay_ns = delay_ns.min(DELAY_MAX_NS);
        self.count_action();
        self.at_node.timers.insert((self.now.time.0 + delay_ns, self.mail.actions), timer);
        self.fabric.look_after(self.now, SimDuration(delay_ns), self.node, self.slot);
    }

    fn existing(&self, peer: NodeId) -> NodeId {
        if peer.0 >= self.node_count() {
            fail(format!("named node {}, but the nodes are 0 to {}", peer.0, self.node_count() - 1));
        }
        peer
    }

    fn receiver(&mut self, peer: NodeId) -> NodeId {
        self.count_action();
        self.existing(peer)
    }

    fn count_action(&mut self) {
        self.mail.actions += 1;
        let most = ACTIONS_MAX + ACTIONS_MAX * u64::from(self.node_count()) / 200;
        if self.now.microstep > MICROSTEPS_MAX {
            fail("never stops: its timers keep firing at one instant".to_owned());
        }
        if self.mail.actions > most {
            fail(format!("never stops: there were more than {most} messages and timers about one item"));
        }
    }
}

/// Adds a peer to a mesh or removes it. Returns whether that changed the mesh.
pub(super) fn set_member(mesh: &mut Vec<NodeId>, peer: NodeId, is_member: bool) -> bool {
    match (mesh.binary_search(&peer), is_member) {
        (Err(place), true) => mesh.insert(place, peer),
        (Ok(place), false) => drop(mesh.remove(place)),
        _ => return false,
    }
    true
}
