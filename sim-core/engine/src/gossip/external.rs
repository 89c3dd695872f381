//! Runs a dissemination extension at every node.

mod context;
mod protocol;

pub use context::ItemContext;
pub use protocol::DisseminationProtocol;

use crate::gossip::Dissemination;
use crate::gossip::gossipsub::mesh::Mesh;
use crate::kernel::event::{Event, Moment};
use crate::net::fabric::Fabric;
use crate::net::items::ItemHandle;
use context::{AtNode, Control, InvalidAction, Mail, set_member};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

/// An event about an item at a node.
#[derive(Clone, Copy)]
enum Input {
    Received { from: NodeId },
    Item { from: Option<NodeId> },
    Duplicate { from: NodeId },
    Chunk { from: NodeId, number: u32, may_relay: bool },
    Message { from: NodeId, wire_type: u8 },
    Timer,
}

/// The instances of a protocol at all nodes.
trait Peers: Send + Sync {
    fn mesh_degree(&self) -> u32;
    /// Returns whether the node has reassembled the item with this input.
    fn handle(
        &mut self,
        fabric: &mut Fabric,
        now: Moment,
        node: NodeId,
        slot: ItemHandle,
        mesh: &mut Vec<NodeId>,
        input: Input,
    ) -> bool;
    fn clone_box(&self) -> Box<dyn Peers>;
}

/// One item at all nodes.
#[derive(Clone)]
struct Propagation<P: DisseminationProtocol> {
    /// The generation of its reusable slot.
    generation: u32,
    by_node: SortedMap<NodeId, AtNode<P::State, P::Timer>>,
    mail: Mail<P::Message>,
}

#[derive(Clone)]
struct Typed<P: DisseminationProtocol> {
    nodes: Vec<P>,
    items: SortedMap<ItemHandle, Propagation<P>>,
}

impl<P: DisseminationProtocol + Clone> Peers for Typed<P> {
    fn mesh_degree(&self) -> u32 {
        self.nodes.first().map_or(0, P::mesh_degree)
    }

    fn handle(
        &mut self,
        fabric: &mut Fabric,
        now: Moment,
        node: NodeId,
        slot: ItemHandle,
        mesh: &mut Vec<NodeId>,
        input: Input,
    ) -> bool {
        let generation = fabric.item(slot).generation;
        if self.items.get(&slot).is_none_or(|known| known.generation != generation) {
            self.items.retain(|slot, known| fabric.items().is_current(*slot, known.generation));
        }
        let fresh = || Propagation { generation, by_node: SortedMap::new(), mail: Mail::default() };
        let Propagation { by_node, mail, .. } = self.items.entry(slot).or_insert_with(fresh);
        let at_node = by_node.entry(node).or_default();
        let (is_chunk, was_reassembled) = (matches!(input, Input::Chunk { .. }), at_node.is_reassembled);
        at_node.may_forward |= matches!(input, Input::Item { .. });
        let is_push = is_chunk || matches!(input, Input::Item { .. });
        let (peer, mut item) = (
            &mut self.nodes[node.index()],
            ItemContext { fabric, now, node, slot, at_node, mail, mesh, is_push, is_chunk },
        );
        match input {
            Input::Received { from } => peer.on_received(&mut item, from),
            Input::Item { from } => peer.on_item(&mut item, from),
            Input::Duplicate { from } => peer.on_duplicate(&mut item, from),
            Input::Chunk { from, number, may_relay } => {
                let message = item.mail.chunks.remove(&(number, node)).expect("a chunk arrives once");
                let earlier = std::mem::replace(&mut item.at_node.origin, may_relay.then_some(number));
                if !peer.on_chunk(&mut item, from, message) {
                    item.at_node.origin = earlier;
                    item.fabric.count_as_duplicate(node);
                }
            }
            Input::Message { from, wire_type } => {
                match item.mail.take(from, node, wire_type).expect("a message arrives once") {
                    Control::Own(message) => peer.on_message(&mut item, from, message),
                    Control::Meshed(is_member) => drop(set_member(item.mesh, from, is_member)),
                }
            }
            Input::Timer => {
                let (_, timer) = item.at_node.timers.pop_first().expect("a timer was set");
                peer.on_timer(&mut item, timer);
            }
        }
        item.at_node.is_reassembled && !was_reassembled
    }

    fn clone_box(&self) -> Box<dyn Peers> {
        Box::new(self.clone())
    }
}

/// The public types that hold the instances are unwind safe, and must stay so.
struct Instances(AssertUnwindSafe<Box<dyn Peers>>);

impl Clone for Instances {
    fn clone(&self) -> Self {
        Self(AssertUnwindSafe(self.0.clone_box()))
    }
}

/// A protocol from outside the crate at all nodes.
#[derive(Clone)]
pub(crate) struct ExternalGossip {
    name: &'static str,
    instances: Instances,
    /// By node, in the order of the peers' numbers.
    meshes: Vec<Vec<NodeId>>,
    /// Whether the node may relay the chunk being received.
    may_relay: bool,
    fault: Option<String>,
}

impl ExternalGossip {
    /// Every node starts as a copy of `peer`.
    pub fn new<P: DisseminationProtocol + Clone>(name: &'static str, peer: P, nodes: u32) -> Self {
        let typed = Typed { nodes: vec![peer; nodes as usize], items: SortedMap::new() };
        let instances = Instances(AssertUnwindSafe(Box::new(typed)));
        Self { name, instances, meshes: vec![Vec::new(); nodes as usize], may_relay: false, fault: None }
    }

    fn handle(
        &mut self,
        fabric: &mut Fabric,
        now: Moment,
        node: NodeId,
        slot: ItemHandle,
        input: Input,
    ) -> bool {
        if self.fault.is_some() {
            return false;
        }
        let handler =
            || self.instances.0.handle(fabric, now, node, slot, &mut self.meshes[node.index()], input);
        catch_unwind(AssertUnwindSafe(handler)).unwrap_or_else(|payload| {
            let InvalidAction(problem) = *payload.downcast().unwrap_or_else(|other| resume_unwind(other));
            self.fault = Some(format!("the extension {}: node {} {problem}", self.name, node.0));
            false
        })
    }
}

/// Whether the extension handles an item. Columns are flooded within their subnet, as under the built-in protocols without a mesh.
fn is_for_extension(fabric: &Fabric, slot: ItemHandle) -> bool {
    fabric.item(slot).subnet.is_none() && fabric.item(slot).part_of.is_none()
}

impl Dissemination for ExternalGossip {
    fn start(&mut self, fabric: &mut Fabric) {
        let (mut mesh, degree) =
            (Mesh::new(fabric.topology(), fabric.seed()), self.instances.0.mesh_degree());
        mesh.form(|_| degree);
        mesh.complete(degree);
        for (node, peers) in (0..).zip(&mut self.meshes) {
            peers.extend(mesh.peers(node).iter().copied().map(NodeId));
            peers.sort_unstable();
        }
    }

    fn publish(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        self.forward(fabric, now, node, slot, node);
    }

    fn received(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if is_for_extension(fabric, slot) {
            self.handle(fabric, now, node, slot, Input::Received { from });
        }
    }

    fn duplicate(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if is_for_extension(fabric, slot) {
            self.handle(fabric, now, node, slot, Input::Duplicate { from });
        }
    }

    fn forward(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if let Some(peers) = fabric.confined_peers(node, slot) {
            return fabric.send_body(now, node, &peers, slot, from, false);
        }
        if fabric.item(slot).part_of.is_some() {
            return self.may_relay = true;
        }
        fabric.note_forwarded(node, slot, now);
        self.handle(fabric, now, node, slot, Input::Item { from: Some(from).filter(|from| *from != node) });
    }

    fn part(
        &mut self,
        fabric: &mut Fabric,
        now: Moment,
        node: NodeId,
        part: ItemHandle,
        from: NodeId,
        is_enough: bool,
    ) -> bool {
        let Some((slot, number)) = fabric.item(part).part_of.filter(|_| fabric.item(part).subnet.is_none())
        else {
            return is_enough;
        };
        let may_relay = std::mem::take(&mut self.may_relay);
        // Any chunk may lead to others, so its path is kept.
        fabric.note_forwarded(node, part, now);
        self.handle(fabric, now, node, slot, Input::Chunk { from, number, may_relay })
    }

    fn control(&mut self, fabric: &mut Fabric, event: &Event) {
        let input = Input::Message { from: event.source, wire_type: event.aux() };
        self.handle(fabric, event.moment(), event.destination(), ItemHandle(event.payload), input);
    }

    fn look_after(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        self.handle(fabric, now, node, slot, Input::Timer);
    }

    fn mesh_of(&self, node: NodeId, f: &mut dyn FnMut(u32)) {
        self.meshes[node.index()].iter().for_each(|peer| f(peer.0));
    }

    fn fault(&self) -> Option<&str> {
        self.fault.as_deref()
    }
}
