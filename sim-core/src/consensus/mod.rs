//! Agreement: who makes blocks, when nodes vote, when a block is final. One file each.
//!
//! What all protocols share is the [`Chain`](chain::Chain): blocks, what each node knows of them, who proposes, what is in
//! them, and how they are executed. A protocol implements [`Consensus`]: it is told about the node's own timers, items and
//! messages, acts through the chain and [`Host`], and may look at a block for a node only if that node has received it.
//! [`protocols`] is the list of them.
//!
//! Chains are plural: each chain of a simulation has its own instance, over the same nodes, links and CPUs.
//!
//! May import the kernel, net, gossip, chain, execution and workload. Must never be true: that a handler
//! reads another node's views, votes or queues.

pub mod beacon;
mod behaviour;
pub mod broadcast;
pub mod building;
pub mod chain;
pub(crate) mod formula;
pub mod l1;
pub mod ledger;
pub(crate) mod measured_slots;
mod measurement;
pub(crate) mod node;
pub mod params;
pub(crate) mod path;
pub mod protocols;
mod signers;
mod slot_record;
pub mod slots;
pub(crate) mod verifiers;
pub mod votes;
pub mod voting_rules;

pub use behaviour::Behaviour;
pub use measurement::{Ending, LimitedBlocks, Measurement, OversizedBlocks};
pub use slot_record::{Sighting, SlotRecord};

pub use crate::execution::host::{Host, PassOn, RunError, Task, Tasks, timers};

use crate::chain::tree::BlockIx;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::kernel::ids::NodeId;
use chain::Chain;

/// How the nodes of a chain agree on its blocks.
///
/// Every method is about one node, `node`, and may use what that node has received, no more.
pub trait Consensus: Clone + Send + 'static {
    /// Before the first event: sets the protocol's first timers.
    fn start<D: Dissemination>(&mut self, chain: &mut Chain, host: &mut Host<'_, D>);

    /// A timer of the protocol fires: its code ([`timers`]), and the number that it was set with.
    ///
    /// # Errors
    /// [`RunError`]: a block cannot be built.
    fn timer<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        timer: (u8, u32),
    ) -> Result<(), RunError>;

    /// The node has a block and everything that must come before it: it may vote for it and build on it.
    fn accepted<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        block: BlockIx,
    );

    /// The node knows the state after a block. Where blocks are executed before the vote, it accepts them then.
    fn executed<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        block: BlockIx,
    ) {
        let _ = (chain, host, now, node, block);
    }

    /// A message of the protocol is complete at the node it was sent to ([`MessageKind::Vote`]).
    ///
    /// [`MessageKind::Vote`]: crate::net::message::MessageKind::Vote
    fn message<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        let _ = (chain, host, now, node, number);
    }

    /// Something that the protocol spreads to everybody is complete at the node ([`MessageKind::Aggregate`]).
    ///
    /// [`MessageKind::Aggregate`]: crate::net::message::MessageKind::Aggregate
    fn item<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        let _ = (chain, host, now, node, number);
    }

    /// The slot it is for a node, where the clock does not say so.
    fn slot(&self, node: NodeId) -> Option<u32> {
        let _ = node;
        None
    }

    /// The start of a slot, ns, if it does not depend on what happens in the run.
    fn slot_start_ns(&self, chain: &Chain, slot: u32) -> Option<u64> {
        let _ = (chain, slot);
        None
    }

    /// The run was extended until `end_ns`. A protocol that sets its timers in advance sets the further ones.
    fn extend<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        end_ns: u64,
    ) {
        let _ = (chain, host, now, end_ns);
    }

    /// The head of the canonical chain, for results. Unlike the other methods, it may read the state of all nodes.
    fn canonical_head(&self, chain: &Chain) -> BlockIx {
        chain.core.nodes.majority_head(&chain.ledger, &chain.schedule)
    }

    /// A block proves that its parent was agreed on, before that one is final.
    fn certifies(&self) -> bool {
        false
    }

    /// Blocks that must come on top of one before it can be final: its numbers are kept until then.
    fn blocks_to_final(&self) -> u32 {
        0
    }

    /// Lost blocks that blocks of the winning chain name.
    fn uncles(&self, winning: &[BlockIx]) -> Vec<BlockIx> {
        let _ = winning;
        Vec::new()
    }

    /// What became of messages is still asked when they are complete.
    fn keeps_messages(&self, chain: &Chain) -> bool {
        let _ = chain;
        false
    }
}
