//! The interface of dissemination protocols from outside this crate.

use super::ItemContext;
use sim_model::kernel::ids::NodeId;

/// A dissemination protocol as one node runs it. Every node has its own instance. All events are about one item: a
/// block, an aggregate of votes, or a bundle of transactions.
///
/// Handlers must be deterministic: no clock, no hash map iteration, and randomness only from [`ItemContext::random`].
pub trait DisseminationProtocol: Send + Sync + 'static {
    /// What a node remembers about one item. It is freed with the item.
    type State: Clone + Default + Send + Sync;
    /// What its timers carry.
    type Timer: Clone + Send + Sync;
    /// Its control messages. Each takes 64 bytes on the wire.
    type Message: Clone + Send + Sync;

    /// The node may forward the item: it has made it, or has received it `from` a peer and checked it.
    fn on_item(
        &mut self,
        item: &mut ItemContext<'_, Self::State, Self::Timer, Self::Message>,
        from: Option<NodeId>,
    );

    /// A control message about the item has arrived.
    fn on_message(
        &mut self,
        item: &mut ItemContext<'_, Self::State, Self::Timer, Self::Message>,
        from: NodeId,
        message: Self::Message,
    ) {
        let _ = (item, from, message);
    }

    /// A timer fires. Timers pause while their node is down.
    fn on_timer(
        &mut self,
        item: &mut ItemContext<'_, Self::State, Self::Timer, Self::Message>,
        timer: Self::Timer,
    ) {
        let _ = (item, timer);
    }

    /// The size of the mesh with which every node starts, among its neighbours and in both directions. See [`ItemContext::mesh`].
    fn mesh_degree(&self) -> u32 {
        0
    }

    /// The node has its first copy of the item, and has not checked it yet.
    fn on_received(
        &mut self,
        item: &mut ItemContext<'_, Self::State, Self::Timer, Self::Message>,
        from: NodeId,
    ) {
        let _ = (item, from);
    }

    /// A further copy of the item has arrived.
    fn on_duplicate(
        &mut self,
        item: &mut ItemContext<'_, Self::State, Self::Timer, Self::Message>,
        from: NodeId,
    ) {
        let _ = (item, from);
    }

    /// A chunk of [`ItemContext::send_chunks`] has arrived with its message. Returns whether it was of use; otherwise it counts as
    /// a duplicate.
    fn on_chunk(
        &mut self,
        item: &mut ItemContext<'_, Self::State, Self::Timer, Self::Message>,
        from: NodeId,
        message: Self::Message,
    ) -> bool {
        let _ = (item, from, message);
        false
    }
}
