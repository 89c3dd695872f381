//! Votes and aggregates of one chain: shared logs of immutable entries, written by their creators.

use crate::chain::tree::BlockIx;
use crate::net::items::ItemHandle;
use sim_model::kernel::ids::NodeId;

/// One node's vote in one slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Vote {
    /// The voter.
    pub voter: NodeId,
    /// The slot of the vote.
    pub slot: u32,
    /// The block that it is for.
    pub block: BlockIx,
    /// Whether it is also for the payload of that block, which is of an earlier slot.
    pub is_full: bool,
    /// When it was cast, ns.
    pub cast_ns: u64,
    /// Record of the message to the aggregator; `None` when the voter aggregates itself.
    pub message: Option<u32>,
}

/// The reason why an aggregator published.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AggregateTrigger {
    /// This vote completed two thirds of the committee.
    Quorum(u32),
    /// The deadline.
    Deadline,
}

/// Votes of one committee for one block, published as one item. [`Chain::signers`](super::chain::Chain::signers) names the voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Aggregate {
    /// Slot of the votes.
    pub slot: u32,
    /// Block voted for.
    pub block: BlockIx,
    /// Stake behind it.
    pub stake: u64,
    /// The node that published it.
    pub aggregator: NodeId,
    /// When it was published, ns.
    pub published_ns: u64,
    /// The reason why it was published then.
    pub trigger: AggregateTrigger,
    /// Its item, while it is live and its arrivals are kept.
    pub item: Option<ItemHandle>,
}
