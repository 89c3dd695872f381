//! Consensus: block production, voting and finality.
//!
//! What all protocols share is the [`Chain`](chain::Chain): blocks, what each node knows of them, who proposes, what is in
//! them, and how they are executed. A protocol implements [`Consensus`]: it is notified of the node's own timers, items and
//! messages, acts through the chain and [`Host`], and may read a block for a node only if that node has received it.
//! [`protocols`] is the list of them.
//!
//! A simulation may have several chains. Each has its own instance, over the same nodes, links and CPUs.
//!
//! May import the kernel, net, gossip, chain, execution and workload. A handler must never read another node's views, votes or queues.
//!
//! # Protocols
//!
//! | file | job |
//! |---|---|
//! | `slots.rs` | `Slots`: slots, votes and finality, with the nodes' state in `slots/state.rs` |
//! | `slots/fork_choice.rs` | the fork choice, over the latest messages of `slots/messages.rs` and the checkpoints of `slots/casper.rs` |
//! | `slots/confirmation.rs` | the fast confirmation rule |
//! | `slots/log.rs` | a log of the fork choice, which `validation/specification` replays in Ethereum's specification |
//! | `slots/epochs.rs`, `slots/attestations.rs`, `slots/clients.rs` | mainnet's mechanisms |
//! | `protocols/bft/replica.rs` | a node of `Voting`, which decides by the data of `VotingRules` without a network or a clock |
//! | `protocols/bft.rs` | gives replicas their network and clock |
//! | `protocols/backups.rs` | `Voting` with the heaviest chain in place of views |
//! | `protocols/nakamoto.rs` | `Nakamoto`: mining and the longest chain |
//! | `broadcast.rs` | `Broadcast`, for networks without a chain |
//! | `node.rs`, `protocols/external.rs` | the trait for extensions, and its adapter |
//!
//! A protocol's `accepted` is called when a node may build on a block. The protocol acts through these methods of `Chain`:
//! `prepare`, `propose` (if `is_ready`), `follow` (which sets the head), `finalise` and `spread`. It asks `will_propose` and `will_vote`
//! before a node proposes or votes. `voters` returns the nodes with stake. A protocol's timers are an enum in
//! `execution/host/timer.rs`, and are set with `Host::set_timer`.
//!
//! The proposer of a slot is `chain.schedule.proposer(slot)`. Users and rollups send their transactions to that node, so a
//! different leader schedule belongs in `schedule.rs` of the top-level module `chain`.
//!
//! # What protocols share
//!
//! | file | job |
//! |---|---|
//! | `chain.rs` | routes events between parts with private state, which act through `chain/context.rs` |
//! | `chain/blocks.rs` | leads a block through these parts |
//! | `chain/builders.rs`, `chain/publication.rs` | who builds a block, and when and by whom it is published |
//! | `chain/payload.rs`, `chain/slices.rs` | payloads that follow their block; blocks that are sent in slices |
//! | `chain/sidecars.rs` | messages that accompany a block, such as proofs and separate access lists |
//! | `chain/executing.rs`, `chain/validators.rs` | when a node executes a block; how long its class of validation takes |
//! | `chain/held.rs` | blocks whose execution waits for their certificate or their finality |
//! | `step_times.rs`, `chain/steps.rs` | the times that a scenario states for a block; how they hold it on its path |
//! | `chain/batches.rs` | batches of transactions, to which blocks refer |
//! | `chain/catch_up.rs` | the synchronisation of nodes that have missed blocks |
//! | `chain/offers.rs` | the inclusion of rollups' batches, and blob fees |
//! | `chain/offers/blobs.rs`, `chain/blob_pool.rs` | the propagation of a block's blobs over subnets; the blobpool |
//! | `chain/progress.rs` | the canonical chain and the unfinished blocks, as an observer of all nodes sees them |
//! | `ledger.rs`, `l1.rs` | each node's view of the blocks; the interface through which rollups see the chain |
//! | `signers.rs`, `verifiers.rs` | the signers of votes; the cores for which attestations and data columns queue |
//!
//! # Life of a block
//!
//! These are the steps under `Slots` with single-slot finality, as in the preset `ideal-ethereum`.
//!
//! 1. A slot starts at its proposer, which is drawn by stake. The proposer selects by tip from the transactions that it has
//!    received, executes them once through `parallel-evm`, and spends the build time that its hardware would need.
//! 2. The block is published and propagates. Each copy shares uplinks and downlinks with votes and transactions.
//! 3. A node that has the block and has executed its parent queues it at its CPU. The duration is computed from the counted
//!    work, scheduled on the node's virtual cores.
//! 4. Once verified, the block can become the node's head. The node votes when the slot's block is its head, or at the deadline
//!    for its current head. Votes go to the committee's aggregator, and aggregates to all nodes.
//! 5. The block is final at a node that has votes for it from two thirds of the stake. When it is final everywhere, it is
//!    closed: its measurements are archived and its other state is freed.
//!
//! Mainnet's mechanisms (`docs/consensus.md`) change three steps. In step 2, the proposer may sign late, and a relay then publishes
//! the block that a builder has sent it. In step 4, each validator attests once per epoch, in its committee's subnet. In step 5,
//! Casper FFG finalises checkpoints, so a block is final after 64 to 95 slots.

pub mod broadcast;
pub mod chain;
pub mod l1;
pub mod ledger;
pub mod node;
pub mod protocols;
mod signers;
pub mod slots;
pub(crate) mod step_times;
pub(crate) mod verifiers;
pub mod votes;

pub use crate::execution::host::{Host, PassOn, RunError, Task, Tasks};

use crate::chain::tree::BlockIx;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use chain::Chain;
use sim_model::kernel::ids::NodeId;

/// How the nodes of a chain agree on its blocks.
///
/// Every method is about one node, `node`, and may use what that node has received, no more.
pub trait Consensus: Clone + Send + 'static {
    /// Before the first event: sets the protocol's first timers.
    fn start<D: Dissemination>(&mut self, chain: &mut Chain, host: &mut Host<'_, D>);

    /// A timer of the protocol fires, with the `number` that it was set with.
    ///
    /// # Errors
    /// [`RunError`]: a block cannot be built.
    fn timer<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        code: u8,
        number: u32,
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

    /// The node knows the state after a block. Where blocks are executed before the vote, it accepts them at this point.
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

    /// The node has received a direct message of the protocol ([`MessageKind::Vote`]).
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

    /// The node has received an item that the protocol broadcasts ([`MessageKind::Aggregate`]).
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

    /// A node's current slot, if the clock does not determine it.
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

    /// Whether a block certifies its parent before that is final.
    fn certifies(&self) -> bool {
        false
    }

    /// The number of descendants that a block needs before it can be final. It stays open until then.
    fn blocks_to_final(&self) -> u32 {
        0
    }

    /// The stale blocks that blocks of the canonical chain name.
    fn uncles(&self, canonical: &[BlockIx]) -> Vec<BlockIx> {
        let _ = canonical;
        Vec::new()
    }

    /// Whether the records of messages are still needed after delivery.
    fn keeps_messages(&self, chain: &Chain) -> bool {
        let _ = chain;
        false
    }
}
