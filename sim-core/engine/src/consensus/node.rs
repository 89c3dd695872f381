//! The interface of consensus protocols from outside this crate: one state machine for each node.

use super::chain::Chain;
use crate::chain::tree::BlockIx;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw};

/// A consensus protocol as one node runs it. Every node has its own instance, so a handler cannot read another node's
/// state. Lightcone builds, disseminates and executes the blocks, and fetches those that a node missed while it was down.
///
/// Handlers must be deterministic: no clock, no hash map iteration, and randomness only from [`NodeContext::random`].
pub trait ConsensusProtocol: Send + Sync + 'static {
    /// The data that its timers carry.
    type Timer: Clone + Send + Sync;
    /// The messages that nodes send each other.
    type Message: Clone + Send + Sync;

    /// The longest that a node waits in a view, ns. Votes after that are late, and it bounds the length of a run.
    fn timeout_ns(&self) -> u64;

    /// The view that the node is in. The first is 1. Users send their transactions to the leaders of the next views.
    fn view(&self) -> u32;

    /// The run begins.
    fn start(&mut self, node: &mut NodeContext<'_, Self::Timer, Self::Message>);

    /// The node has a block and its ancestors, and may vote for it: it has executed it, unless `execution.pipeline` says
    /// otherwise. A proposer gets its own blocks in this way too.
    fn on_block(&mut self, node: &mut NodeContext<'_, Self::Timer, Self::Message>, block: Block);

    /// A message has arrived. Messages to and from a node that is down are lost.
    fn on_message(
        &mut self,
        node: &mut NodeContext<'_, Self::Timer, Self::Message>,
        from: NodeId,
        message: Self::Message,
    );

    /// A timer fires. Timers pause while their node is down.
    fn on_timer(&mut self, node: &mut NodeContext<'_, Self::Timer, Self::Message>, timer: Self::Timer);
}

/// The identity of a block, which stands for its hash. Blocks are ordered by view and proposer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Block {
    view: u32,
    proposer: NodeId,
    pub(super) ix: BlockIx,
}

impl Block {
    /// The block of view 0, which is final everywhere.
    pub const GENESIS: Self = Self { view: 0, proposer: NodeId(0), ix: BlockIx::GENESIS };

    pub(super) fn of(chain: &Chain, ix: BlockIx) -> Self {
        let id = chain.ledger.id(ix);
        if ix == BlockIx::GENESIS {
            Self::GENESIS
        } else {
            Self { view: id.slot, proposer: NodeId(id.proposer), ix }
        }
    }

    /// The view in which it was proposed.
    pub fn view(self) -> u32 {
        self.view
    }

    /// Its proposer.
    pub fn proposer(self) -> NodeId {
        self.proposer
    }
}

/// An action that a handler requests. It takes effect when the handler returns.
pub(super) enum NodeEffect<T, M> {
    Timer {
        delay_ns: u64,
        timer: T,
    },
    /// To one node, or to all.
    Send {
        to: Option<NodeId>,
        bytes: u64,
        message: M,
    },
    Chain(Decision),
}

/// A node's decision about blocks.
pub(super) enum Decision {
    Propose { view: u32, parent: Block },
    Vote(Block),
    Finalise(Block),
}

/// What a node knows and can do while it handles an event.
pub struct NodeContext<'a, T, M> {
    pub(super) chain: &'a Chain,
    pub(super) id: NodeId,
    pub(super) now_ns: u64,
    pub(super) seed: u64,
    pub(super) effects: Vec<NodeEffect<T, M>>,
}

impl<T, M> NodeContext<'_, T, M> {
    /// This node.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Simulated time, ns.
    pub fn now_ns(&self) -> u64 {
        self.now_ns
    }

    /// The stake of a node.
    pub fn stake(&self, node: NodeId) -> u64 {
        self.chain.schedule.stake(node)
    }

    /// The stake of all nodes.
    pub fn total_stake(&self) -> u64 {
        self.chain.schedule.total_stake()
    }

    /// The leader of a view, drawn by stake.
    pub fn leader(&self, view: u32) -> NodeId {
        self.chain.schedule.proposer(view)
    }

    /// 64 random bits that depend on the seed, the chain and `key` alone, so all nodes draw the same for one key.
    pub fn random(&self, key: u64) -> u64 {
        draw(self.seed, Purpose(Purpose::FIRST_CUSTOM), self.chain.chain.into(), key)
    }

    /// Whether [`ConsensusProtocol::on_block`] has brought this block to the node.
    pub fn has(&self, block: Block) -> bool {
        self.chain.ledger.is_accepted(block.ix, self.id)
    }

    /// The parent of a block that the node has.
    pub fn parent(&self, block: Block) -> Option<Block> {
        let parent = self.chain.ledger.tree.parent(block.ix).filter(|_| self.has(block))?;
        Some(Block::of(self.chain, parent))
    }

    /// Calls [`ConsensusProtocol::on_timer`] after a delay. A timer cannot be cancelled: ignore it when it fires.
    pub fn set_timer(&mut self, delay_ns: u64, timer: T) {
        self.effects.push(NodeEffect::Timer { delay_ns, timer });
    }

    /// Sends a message of this size directly to a node, over both nodes' links. A message to the node itself is free.
    pub fn send(&mut self, to: NodeId, bytes: u64, message: M) {
        self.effects.push(NodeEffect::Send { to: Some(to), bytes, message });
    }

    /// Sends a message directly to every node, this one included.
    pub fn broadcast(&mut self, bytes: u64, message: M) {
        self.effects.push(NodeEffect::Send { to: None, bytes, message });
    }

    /// Builds and publishes a block as soon as the node has the parent's state and `chain.slot` has passed since the
    /// parent's proposal. Nothing is proposed if the node has left the view by then, or has proposed in it before.
    ///
    /// # Panics
    /// If the parent is not of an earlier view.
    pub fn propose(&mut self, view: u32, parent: Block) {
        assert!(parent.view < view, "a block of view {view} cannot follow one of view {}", parent.view);
        self.effects.push(NodeEffect::Chain(Decision::Propose { view, parent }));
    }

    /// Records that the node votes for a block, for `missed_votes_share`. It sends nothing.
    pub fn record_vote(&mut self, block: Block) {
        self.effects.push(NodeEffect::Chain(Decision::Vote(block)));
    }

    /// Makes a block and its ancestors final at this node, as soon as it has them.
    pub fn finalise(&mut self, block: Block) {
        self.effects.push(NodeEffect::Chain(Decision::Finalise(block)));
    }
}
