//! A wrapper of a dissemination protocol that records when each node first had each item.

use sim_engine::gossip::Dissemination;
use sim_engine::kernel::event::{Event, Moment};
use sim_engine::net::fabric::Fabric;
use sim_engine::net::items::{Item, ItemHandle};
use sim_model::gossip::params::MeshRecord;
use sim_model::kernel::ids::NodeId;
use sim_model::net::message::MessageKind;
use std::sync::{Arc, Mutex};

/// A node had an item for the first time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sighting {
    /// The index of the item's block.
    pub content: u32,
    /// The subnet that carries it.
    pub subnet: Option<u32>,
    /// Its kind.
    pub kind: MessageKind,
    /// The node.
    pub node: NodeId,
    /// Whether the node created or reconstructed the item itself.
    pub is_own: bool,
    /// The time of the sighting, ns.
    pub at_ns: u64,
}

/// Wraps another protocol, and records its sightings of items of some kinds.
#[derive(Clone)]
pub struct Watched<D> {
    inner: D,
    kinds: &'static [MessageKind],
    seen: Arc<Mutex<Vec<Sighting>>>,
}

impl<D> Watched<D> {
    /// Watches `inner`, and appends the sightings to `seen`.
    pub fn new(inner: D, kinds: &'static [MessageKind], seen: Arc<Mutex<Vec<Sighting>>>) -> Self {
        Self { inner, kinds, seen }
    }

    fn note(&self, fabric: &Fabric, now: Moment, node: NodeId, slot: ItemHandle, is_own: bool) {
        let Item { content, subnet, kind, .. } = *fabric.item(slot);
        if self.kinds.contains(&kind) {
            let sighting = Sighting { content, subnet, kind, node, is_own, at_ns: now.time.0 };
            self.seen.lock().expect("nobody panics while it holds the list").push(sighting);
        }
    }
}

impl<D: Dissemination> Dissemination for Watched<D> {
    fn start(&mut self, fabric: &mut Fabric) {
        self.inner.start(fabric);
    }

    fn publish(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        self.note(fabric, now, node, slot, true);
        self.inner.publish(fabric, now, node, slot);
    }

    fn identified(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        self.inner.identified(fabric, now, node, slot, from);
    }

    fn received(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        self.note(fabric, now, node, slot, false);
        self.inner.received(fabric, now, node, slot, from);
    }

    fn duplicate(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        self.inner.duplicate(fabric, now, node, slot, from);
    }

    fn forward(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        self.inner.forward(fabric, now, node, slot, from);
    }

    fn control(&mut self, fabric: &mut Fabric, event: &Event) {
        self.inner.control(fabric, event);
    }

    fn timer(&mut self, fabric: &mut Fabric, event: &Event) {
        self.inner.timer(fabric, event);
    }

    fn uplink(&mut self, fabric: &mut Fabric, event: &Event) {
        self.inner.uplink(fabric, event);
    }

    fn mesh(&self) -> Option<MeshRecord> {
        self.inner.mesh()
    }

    fn waiting(&self, fabric: &Fabric, node: NodeId, f: &mut dyn FnMut(u32, ItemHandle)) {
        self.inner.waiting(fabric, node, f);
    }

    fn mesh_of(&self, node: NodeId, f: &mut dyn FnMut(u32)) {
        self.inner.mesh_of(node, f);
    }

    fn keeps(&self, now_ns: u64, slot: ItemHandle, item: &Item) -> bool {
        self.inner.keeps(now_ns, slot, item)
    }
}
