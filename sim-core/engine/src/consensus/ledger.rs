//! The blocks of one chain and what every node knows of each.
//!
//! A block is immutable and shared; what differs between nodes is one [`View`] per (block, node). A node's
//! handlers touch only the node's own views.

use super::chain::payload::Payload;
use crate::chain::block::{BlockId, ProposedBlock};
use crate::chain::tree::{BlockIx, BlockTree};
use crate::execution::host::RunError;
use crate::execution::trace::BlockTrace;
use crate::net::items::ItemHandle;
use crate::workload::Schedules;
use sim_model::chain::fee_market::FeeRecord;
use sim_model::consensus::formula::{Facts, Formula};
use sim_model::execution::record::ExecutionRecord;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::SimTime;
use std::sync::Arc;

/// What one node knows of one block. All times ns; 0: not yet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C, align(32))]
pub struct View {
    /// When the node finished executing the block.
    pub verified_ns: u64,
    /// Stake of the votes for the block that the node has seen.
    pub votes: u64,
    /// When the block became final for the node.
    pub final_ns: u64,
    /// Aggregate that made it final: its number plus one; 0: the votes had arrived before the node accepted it.
    pub closing_aggregate: u32,
    /// The block whose quorum made it final: itself or a descendant.
    pub closing_block: u32,
}

/// What a block costs to execute on each hardware class, ns.
pub type Durations = Vec<u64>;

/// A block and its state at all nodes.
#[derive(Clone, Debug)]
pub struct LedgerBlock {
    /// The block.
    pub block: ProposedBlock,
    /// Number of transactions.
    pub transactions: u32,
    /// Size of its access list, part of the block's size, bytes.
    pub access_list_bytes: u64,
    /// What expressions see of it.
    pub facts: Facts,
    /// Name and verdict of a recorded block.
    pub recorded: Option<(String, bool)>,
    /// Execution by hardware class, ns.
    pub durations_ns: Durations,
    /// Building by hardware class, ns.
    pub building_ns: Durations,
    /// By cost class: the time of each change of that class, and the duration before it, ns. Empty until the first change.
    pub earlier_ns: Vec<Vec<(u64, u64)>>,
    /// The schedules that changes have needed; a change of speed needs no new one.
    pub schedules: Schedules,
    /// The execution trace, for recomputing its costs; kept while it is open.
    pub trace: Option<Arc<BlockTrace>>,
    /// Execution on the reference machine.
    pub execution: ExecutionRecord,
    /// The fees that were paid and received.
    pub fees: FeeRecord,
    /// When the proposer began to build, ns.
    pub build_start_ns: u64,
    /// When it was published, ns; 0: not yet.
    pub published_ns: u64,
    /// The node that publishes it: its proposer, or a relay.
    pub publisher: NodeId,
    /// Its item on the network, while it is open.
    pub item: Option<ItemHandle>,
    /// The block from whose state it starts: its parent, unless that one's payload was missing.
    pub built_on: BlockIx,
    /// Its payload, if that follows the consensus block.
    pub payload: Option<Payload>,
    /// By node, while it is open.
    pub views: Vec<View>,
    /// By node, while it is open: when it may vote for the block, ns; 0: not yet. Empty if that is the end of its execution.
    pub accepted_ns: Vec<u64>,
    /// Nodes for which it is final.
    pub final_nodes: u32,
    /// Stake of the published votes.
    pub votes_stake: u64,
    /// Whether its measurements have been archived and its views freed.
    pub closed: bool,
}

impl LedgerBlock {
    /// The item that carries its transactions: the block, or its payload.
    pub fn contents(&self) -> Option<ItemHandle> {
        self.payload.and_then(|payload| payload.item).or(self.item)
    }

    /// The node that published its transactions, in the block or in its payload.
    pub fn source(&self) -> NodeId {
        let revealed = self.payload.filter(|payload| payload.published_ns > 0);
        revealed.map_or(self.publisher, |payload| payload.builder)
    }
}

/// All blocks of a chain.
#[derive(Clone, Debug)]
pub struct Ledger {
    /// Parents and children.
    pub tree: BlockTree,
    blocks: Vec<LedgerBlock>,
    /// For each block, the highest slot of it and of those created before it.
    highest_slots: Vec<u32>,
    nodes: usize,
    /// Closed blocks that a node has not executed (it was down, it executes after voting, or the payload never came), and
    /// when it accepted them, ns; 0: not yet.
    lacking: SortedMap<(BlockIx, NodeId), u64>,
    /// Whether nodes may accept a block before they have executed it.
    accepts_apart: bool,
}

/// The genesis block's handle.
pub const GENESIS: BlockIx = BlockIx(0);

impl Ledger {
    /// A chain that consists of its genesis block, which every node has and has finalised.
    pub fn new(genesis: ProposedBlock, nodes: u32) -> Self {
        let tree = BlockTree::new(genesis.header.id);
        let known = View { verified_ns: 1, final_ns: 1, ..View::default() };
        let blocks = vec![LedgerBlock {
            block: genesis,
            transactions: 0,
            access_list_bytes: 0,
            facts: Facts::default(),
            recorded: None,
            durations_ns: Vec::new(),
            building_ns: Vec::new(),
            earlier_ns: Vec::new(),
            schedules: Schedules::default(),
            trace: None,
            execution: ExecutionRecord::default(),
            fees: FeeRecord::default(),
            build_start_ns: 0,
            published_ns: 1,
            publisher: NodeId(0),
            item: None,
            built_on: GENESIS,
            payload: None,
            views: vec![known; nodes as usize],
            accepted_ns: Vec::new(),
            final_nodes: nodes,
            votes_stake: 0,
            closed: true,
        }];
        let highest_slots = vec![blocks[0].block.header.id.slot];
        Self {
            tree,
            blocks,
            highest_slots,
            nodes: nodes as usize,
            lacking: SortedMap::new(),
            accepts_apart: false,
        }
    }

    /// The same ledger, whose nodes may accept a block before they have executed it.
    pub fn accepting_apart(self, accepts_apart: bool) -> Self {
        Self { accepts_apart, ..self }
    }

    /// From now on nodes may accept a block before they have executed it. Executed blocks count as accepted.
    pub fn accept_apart(&mut self) {
        if !std::mem::replace(&mut self.accepts_apart, true) {
            for block in self.blocks.iter_mut().filter(|block| !block.views.is_empty()) {
                block.accepted_ns = block.views.iter().map(|view| view.verified_ns).collect();
            }
        }
    }

    /// Adds a block on `parent`; no node knows it yet.
    pub fn insert(&mut self, block: LedgerBlock, parent: BlockIx) -> BlockIx {
        let ix = self.tree.insert(block.block.header.id, parent).expect("one block a slot and proposer");
        debug_assert_eq!(ix.index(), self.blocks.len());
        self.highest_slots.push(self.highest_slots[ix.index() - 1].max(block.block.header.id.slot));
        let accepted_ns = vec![0; if self.accepts_apart { self.nodes } else { 0 }];
        self.blocks.push(LedgerBlock { views: vec![View::default(); self.nodes], accepted_ns, ..block });
        ix
    }

    /// A block.
    #[inline]
    pub fn get(&self, ix: BlockIx) -> &LedgerBlock {
        &self.blocks[ix.index()]
    }

    /// A block, to change its shared counters.
    #[inline]
    pub fn get_mut(&mut self, ix: BlockIx) -> &mut LedgerBlock {
        &mut self.blocks[ix.index()]
    }

    /// Identity of a block.
    pub fn id(&self, ix: BlockIx) -> BlockId {
        self.blocks[ix.index()].block.header.id
    }

    /// The start of a block's slot.
    pub(crate) fn slot_start(&self, ix: BlockIx) -> SimTime {
        SimTime(self.get(ix).block.header.slot_start_ns)
    }

    /// The parent of a block other than the genesis.
    pub(crate) fn parent(&self, ix: BlockIx) -> BlockIx {
        self.tree.parent(ix).expect("a proposed block has a parent")
    }

    /// Whether a block other than the genesis starts from the state after its parent's payload, as all do without ePBS.
    pub(crate) fn extends_payload(&self, ix: BlockIx) -> bool {
        self.get(ix).built_on == self.parent(ix)
    }

    /// What a node knows of a block. A closed block is known and final everywhere, except where it is lacking.
    #[inline]
    pub fn view(&self, ix: BlockIx, node: NodeId) -> View {
        let views = &self.blocks[ix.index()].views;
        match views.get(node.index()) {
            Some(view) => *view,
            None if self.lacks(ix, node) => View::default(),
            None => CLOSED,
        }
    }

    /// A block is closed although `node` has not executed it.
    pub fn note_lacking(&mut self, ix: BlockIx, node: NodeId) {
        let accepted_ns = self.get(ix).accepted_ns.get(node.index()).copied().unwrap_or(0);
        self.lacking.insert((ix, node), accepted_ns);
    }

    /// Whether the block is closed and the node has not executed it.
    pub fn lacks(&self, ix: BlockIx, node: NodeId) -> bool {
        self.lacking.contains_key(&(ix, node))
    }

    /// A node has executed a closed block it lacked.
    pub fn supply(&mut self, ix: BlockIx, node: NodeId) {
        self.lacking.remove(&(ix, node));
    }

    /// What a node knows of a block, to change it; `None` once the block is closed.
    #[inline]
    pub fn view_mut(&mut self, ix: BlockIx, node: NodeId) -> Option<&mut View> {
        self.blocks[ix.index()].views.get_mut(node.index())
    }

    /// Whether the node has executed the block.
    #[inline]
    pub fn is_verified(&self, ix: BlockIx, node: NodeId) -> bool {
        self.view(ix, node).verified_ns > 0
    }

    /// When the node may first vote for the block and build on it, ns; 0: not yet.
    #[inline]
    pub fn accepted_ns(&self, ix: BlockIx, node: NodeId) -> u64 {
        let apart = self.blocks[ix.index()].accepted_ns.get(node.index());
        let apart = apart.or_else(|| self.lacking.get(&(ix, node)));
        apart.copied().unwrap_or_else(|| self.view(ix, node).verified_ns)
    }

    /// Whether the node may vote for the block and build on it.
    #[inline]
    pub fn is_accepted(&self, ix: BlockIx, node: NodeId) -> bool {
        self.accepted_ns(ix, node) > 0
    }

    /// The node accepts a block that it has not executed yet.
    pub fn accept(&mut self, ix: BlockIx, node: NodeId, now_ns: u64) {
        let open = self.blocks[ix.index()].accepted_ns.get_mut(node.index());
        if let Some(accepted_ns) = open.or_else(|| self.lacking.get_mut(&(ix, node))) {
            *accepted_ns = now_ns;
        }
    }

    /// Whether the state after `head`, including its payload, contains the transactions of `block`.
    pub fn leads_to(&self, block: BlockIx, head: BlockIx) -> bool {
        if self.get(head).payload.is_none() {
            return self.tree.is_ancestor(block, head);
        }
        let mut at = head;
        while at > block {
            at = self.get(at).built_on;
        }
        at == block
    }

    /// Number of blocks, genesis included.
    pub fn len(&self) -> usize {
        self.blocks.len()
    }

    /// The block inserted last.
    pub fn last(&self) -> BlockIx {
        BlockIx(self.blocks.len() as u32 - 1)
    }

    /// Always false: the genesis is always present.
    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// All handles in the order of insertion.
    pub fn handles(&self) -> impl Iterator<Item = BlockIx> + use<> {
        (0..self.blocks.len() as u32).map(BlockIx)
    }

    /// The blocks of later slots than `slot`.
    pub(crate) fn after(&self, slot: u32) -> impl Iterator<Item = BlockIx> {
        let first = self.highest_slots.partition_point(|highest| *highest <= slot);
        self.handles().skip(first).filter(move |ix| self.id(*ix).slot > slot)
    }
}

/// A closed block was final at every node, or is so old that nobody builds on it.
const CLOSED: View = View { verified_ns: 1, votes: 0, final_ns: 1, closing_aggregate: 0, closing_block: 0 };

impl LedgerBlock {
    /// The value of a formula for this block.
    pub(super) fn evaluate(&self, formula: &Formula) -> Result<u64, RunError> {
        let BlockId { chain, slot, .. } = self.block.header.id;
        formula.value(&self.facts).map_err(|reason| RunError::Execution { chain, slot, reason })
    }
}
