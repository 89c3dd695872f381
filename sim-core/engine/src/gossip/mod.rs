//! Dissemination protocols: how an item published at one node reaches all the others. One file each.
//!
//! A protocol owns its per-node state, reads and writes only the node it is called for, and acts through
//! [`Fabric`]. The host calls it in this order: `publish` at the producer; at every other node `received`
//! when the first copy is complete, then `forward` when the item may be forwarded (at once, after a check, or
//! after execution, as the scenario specifies). The protocol's control messages arrive through `control`.
//!
//! | file | job |
//! |---|---|
//! | `flood.rs` | pushes every item to all neighbours |
//! | `gossipsub.rs` | libp2p's gossipsub; `gossipsub/clients.rs` has the rules of its implementations, whose shares are part of `TransportPlan` |
//! | `announce.rs` | announces an item, and sends it on request |
//! | `coded.rs` | sends erasure-coded chunks, each over its own tree |
//! | `direct.rs` | the producer sends an item to every node itself |
//! | `chunks.rs`, `columns.rs` | split items for another protocol to carry |
//! | `external.rs` | runs extensions, including the three built-in ones in `proposals.rs` |
//! | `protocols.rs` | the list of protocols, with the choice of one per topic |
//!
//! A new protocol is one file here and its registration in [`protocols`]; a protocol outside the crate implements
//! [`Dissemination`] and is given to `Simulation::with_dissemination`.
//!
//! Invariant: a protocol never reads another node's state, and never orders anything by a handle.

pub mod announce;
pub mod chunks;
pub mod coded;
pub mod columns;
pub mod direct;
pub mod external;
pub mod flood;
pub mod gossipsub;
pub mod proposals;
pub mod protocols;

use crate::kernel::event::{Event, Moment};
use crate::kernel::prefetch::PrefetchPass;
use crate::net::fabric::Fabric;
use crate::net::items::{Item, ItemHandle};
use sim_model::gossip::params::MeshRecord;
use sim_model::kernel::ids::NodeId;

/// A protocol that propagates items.
pub trait Dissemination: Clone + Send + 'static {
    /// Before the first event: lay out per-node state, set timers.
    fn start(&mut self, fabric: &mut Fabric);

    /// Prefetches for `node`, where the first copy of an item will soon be complete. Never base a result on it.
    #[inline]
    fn prefetch(&self, node: NodeId) {
        let _ = node;
    }

    /// An event at `node` is due soon, at which it `may_send`. A large run calls this once for each step, instead of
    /// [`Dissemination::prefetch`], and only for nodes of the overlay. Never base a result on it.
    #[inline]
    fn prefetch_step(&self, node: NodeId, may_send: bool, step: PrefetchPass) {
        if may_send && step == PrefetchPass::First {
            self.prefetch(node);
        }
    }

    /// `node` made `slot` and begins to propagate it.
    fn publish(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle);

    /// `node` has cut an item into `parts` and begins to propagate them.
    fn publish_parts(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, parts: &[ItemHandle]) {
        parts.iter().for_each(|part| self.publish(fabric, now, node, *part));
    }

    /// `node` knows which item it got from `from`, but its host still has to work on it. [`Dissemination::received`] follows, unless the
    /// node goes down first. Hosts that need no time for an item do not call this.
    #[inline]
    fn identified(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        let _ = (fabric, now, node, slot, from);
    }

    /// The first copy of `slot` is complete at `node`; it came from `from`. Nothing is forwarded yet.
    #[inline]
    fn received(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        let _ = (fabric, now, node, slot, from);
    }

    /// Another copy of `slot` arrived at `node` from `from`.
    #[inline]
    fn duplicate(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        let _ = (fabric, now, node, slot, from);
    }

    /// `node` may forward `slot`, which came from `from`.
    fn forward(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId);

    /// `node` has received a part of a chunked item ([`Fabric::cut`]); parts are received and forwarded like items. `is_enough`: this
    /// part suffices for reassembly. Returns whether the node has the whole.
    #[inline]
    fn part(
        &mut self,
        fabric: &mut Fabric,
        now: Moment,
        node: NodeId,
        part: ItemHandle,
        from: NodeId,
        is_enough: bool,
    ) -> bool {
        let _ = (fabric, now, node, part, from);
        is_enough
    }

    /// A timer set by [`Fabric::look_after`] has fired.
    fn look_after(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        let _ = (fabric, now, node, slot);
    }

    /// One of the protocol's own messages arrived.
    fn control(&mut self, fabric: &mut Fabric, event: &Event) {
        let _ = (fabric, event);
    }

    /// One of the protocol's own timers fired.
    fn timer(&mut self, fabric: &mut Fabric, event: &Event) {
        let _ = (fabric, event);
    }

    /// The node's uplink is free for the next message of its queue.
    fn uplink(&mut self, fabric: &mut Fabric, event: &Event) {
        let _ = (fabric, event);
    }

    /// The statistics of the protocol's mesh, if it has one.
    fn mesh(&self) -> Option<MeshRecord> {
        None
    }

    /// Visits the bodies that `node` wants to send and holds back until its uplink is free: receiver and item,
    /// in their order.
    fn waiting(&self, fabric: &Fabric, node: NodeId, f: &mut dyn FnMut(u32, ItemHandle)) {
        let _ = (fabric, node, f);
    }

    /// Visits the neighbours to which `node` pushes at once; none where the protocol does not choose among them.
    fn mesh_of(&self, node: NodeId, f: &mut dyn FnMut(u32)) {
        let _ = (node, f);
    }

    /// Why the run cannot go on, if the protocol has done something impossible.
    fn fault(&self) -> Option<&str> {
        None
    }

    /// Whether the protocol may still need to send `item`, which must then be kept.
    fn keeps(&self, now_ns: u64, slot: ItemHandle, item: &Item) -> bool {
        let _ = (now_ns, slot, item);
        false
    }
}
