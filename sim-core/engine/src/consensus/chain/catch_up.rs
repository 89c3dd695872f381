//! Block synchronisation: nodes fetch what they have missed.
//!
//! **Captures.** A node that receives a block whose parent it does not have asks the sender for the missing ancestors.
//! The request lists the blocks that it has since its last final one. The answer is the blocks themselves, oldest first
//! and at most [`BLOCKS_PER_ANSWER`], each a message over both nodes' links. A later payload comes with its block if the
//! chain builds on it. A sender that only relayed the block may lack ancestors too: it reports that, and the node asks the
//! block's proposer. A node starts at most one such exchange per slot. It executes what it gets in order and then votes
//! again. A node that returns listens for a slot before it proposes or votes at a deadline, and does neither while it is
//! behind; its missed votes count as due. It does vote for the slot's own block if it accepts that in time.
//! A leader of a view also fetches the block on which it must build. Where no outage, packet loss, pause or behaviour
//! can lose a block, a missing one is still in flight, and none of this happens.
//!
//! **Leaves out.** Snapshots, several sources at once, past votes (a later block's quorum makes them
//! final), peers that answer wrongly. When a node fails, an execution or a build in progress is restarted or lost; an aggregator's
//! collected votes are lost.
//!
//! **Parameters.** [`BLOCKS_PER_ANSWER`], [`ROOT_BYTES`]. **Source.** Ethereum consensus specification, p2p
//! interface: `BeaconBlocksByRoot`, `MAX_REQUEST_BLOCKS_DENEB` = 128; 32-byte roots. The list of known blocks is
//! Bitcoin's block locator, written out.

use super::ChainContext;
use super::payload::{PAYLOAD, Payloads, block_of};
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::Ledger;
use crate::net::message::CONTROL_BYTES;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::kernel::time::{SimDuration, SimTime};
use sim_model::net::message::MessageKind;

/// Maximum number of blocks in one answer.
pub const BLOCKS_PER_ANSWER: usize = 128;
/// A block named in a request, bytes.
pub const ROOT_BYTES: u64 = 32;

/// Without a clock, a node asks again after this long at the earliest: Monad's timeout of seven message delays.
const RETRY: SimDuration = SimDuration::from_millis(700);

/// The requests of nodes, and what they have fetched.
#[derive(Clone, Debug, Default)]
pub(super) struct CatchUp {
    requests: Vec<Request>,
    /// When each node last asked.
    asked: SortedMap<NodeId, SimTime>,
    /// Blocks that nodes have fetched and not yet executed, and whether a later payload came with them.
    fetched: SortedMap<(BlockIx, NodeId), bool>,
    /// Closed blocks that nodes executed nevertheless, and when, ns.
    executed_late: Vec<(BlockIx, NodeId, u64)>,
    /// Executions that an outage cut off.
    interrupted: SortedSet<(NodeId, BlockIx)>,
}

/// A request for ancestors.
#[derive(Clone, Debug)]
struct Request {
    node: NodeId,
    /// The block whose ancestors are wanted.
    descendant: BlockIx,
    /// The ancestors that it lacks, newest first, and whether a later payload must come with each. The peer derives them from the
    /// listed blocks.
    wanted: Vec<(BlockIx, bool)>,
}

/// The parts of an answer that were new to the node.
pub(super) struct Fetched {
    pub block: bool,
    pub payload: bool,
}

impl CatchUp {
    /// The node has `ix` but not its parent. Unless it has asked recently, it asks the sender of `ix`.
    pub fn on_gap(&mut self, cx: &mut ChainContext<'_>, payloads: Option<&Payloads>, ix: BlockIx) {
        let Some(item) = cx.ledger.get(ix).item else { return };
        let pause = if cx.has_clock() { SimDuration(cx.plan.slot_ns) } else { RETRY };
        let lately = self.asked.get(&cx.node).is_some_and(|at| cx.now.time < *at + pause);
        if let Some(from) = cx.fabric.sender(cx.node, item).filter(|_| !lately)
            && self.ask(cx, payloads, from, ix, false)
        {
            self.asked.insert(cx.node, cx.now.time);
        }
    }

    /// Asks `peer` for a block and its ancestors, as far as the node lacks them.
    pub fn fetch(&mut self, cx: &mut ChainContext<'_>, peer: NodeId, ix: BlockIx) {
        if !cx.ledger.is_accepted(ix, cx.node) {
            self.ask(cx, None, peer, ix, true);
        }
    }

    /// Asks `peer` for the ancestors of `descendant` that the node lacks, and for that block if it `is_wanted`; false if it lacks none.
    fn ask(
        &mut self,
        cx: &mut ChainContext<'_>,
        payloads: Option<&Payloads>,
        peer: NodeId,
        descendant: BlockIx,
        is_wanted: bool,
    ) -> bool {
        let (ledger, node) = (&*cx.ledger, cx.node);
        // A block may be final before its payload is there.
        let root = cx.core.nodes.root(node);
        let root = ledger
            .tree
            .ancestors(root)
            .find(|ix| payloads.is_none() || ledger.is_verified(*ix, node))
            .unwrap_or(root);
        // By slot and not by handle: handles follow the order of creation, which depends on the partitions.
        let is_newer = |ix: &BlockIx| ledger.id(*ix).slot > ledger.id(root).slot;
        let (mut wanted, mut built_on) = (Vec::new(), ledger.get(descendant).built_on);
        for ix in ledger.tree.ancestors(descendant).skip(usize::from(!is_wanted)).take_while(is_newer) {
            let with_payload = ix == built_on && payloads.is_some();
            if ix == built_on {
                built_on = ledger.get(ix).built_on;
            }
            if !self.holds(cx, payloads, ix, with_payload) {
                wanted.push((ix, with_payload));
            }
        }
        if wanted.is_empty() {
            return false;
        }
        let known = ledger.after(ledger.id(root).slot).filter(|ix| self.has_block(cx, *ix)).count() as u64;
        let (number, round) = (self.requests.len() as u32, ledger.id(descendant).slot.into());
        self.requests.push(Request { node, descendant, wanted });
        cx.send(peer, MessageKind::Control, CONTROL_BYTES + ROOT_BYTES * known, number, round);
        true
    }

    /// Whether the node holds a block, executed or not.
    fn has_block(&self, cx: &ChainContext<'_>, ix: BlockIx) -> bool {
        cx.ledger.is_accepted(ix, cx.node)
            || cx.ledger.get(ix).item.is_some_and(|item| cx.fabric.has(cx.node, item))
                && (cx.plan.payload.is_some() || !cx.core.slices.lacks(ix, cx.node))
            || self.is_fetched(ix, cx.node)
            || cx.core.nodes.waiting(cx.node).contains(&ix)
    }

    /// Whether the node holds a block's later payload, executed or not.
    fn has_payload(&self, cx: &ChainContext<'_>, payloads: Option<&Payloads>, ix: BlockIx) -> bool {
        let item = cx.ledger.get(ix).payload.and_then(|payload| payload.item);
        cx.ledger.is_verified(ix, cx.node)
            || item.is_some_and(|item| cx.fabric.has(cx.node, item)) && !cx.core.slices.lacks(ix, cx.node)
            || self.fetched.get(&(ix, cx.node)) == Some(&true)
            || payloads.is_some_and(|payloads| payloads.waiting(cx.node).contains(&ix))
    }

    fn holds(
        &self,
        cx: &ChainContext<'_>,
        payloads: Option<&Payloads>,
        ix: BlockIx,
        with_payload: bool,
    ) -> bool {
        self.has_block(cx, ix) && (!with_payload || self.has_payload(cx, payloads, ix))
    }

    /// A request reached a peer, which sends the blocks that it has. If it lacks some, it returns the request, and the node
    /// that asked turns to the proposer.
    pub fn on_request(&mut self, cx: &mut ChainContext<'_>, payloads: Option<&Payloads>, number: u32) {
        let Request { node: to, descendant, wanted } = self.requests[number as usize].clone();
        let proposer = NodeId(cx.ledger.id(descendant).proposer);
        if cx.node == to {
            if proposer != cx.node {
                self.ask(cx, payloads, proposer, descendant, wanted[0].0 == descendant);
            }
            return;
        }
        let (held, lacking): (Vec<_>, Vec<_>) = wanted
            .into_iter()
            .rev()
            .partition(|&(ix, with_payload)| self.holds(cx, payloads, ix, with_payload));
        for (ix, with_payload) in held.into_iter().take(BLOCKS_PER_ANSWER) {
            let bare = payloads.filter(|_| !with_payload);
            let bytes = bare.map_or(cx.ledger.get(ix).block.size_bytes, |payloads| payloads.plan.block_bytes);
            let content = if with_payload { ix.0 | PAYLOAD } else { ix.0 };
            cx.send(to, MessageKind::Block, bytes, content, cx.ledger.id(ix).slot.into());
        }
        if !lacking.is_empty() && cx.node != proposer {
            cx.send(to, MessageKind::Control, CONTROL_BYTES, number, cx.ledger.id(descendant).slot.into());
        }
    }

    /// The node has received an answer. `content` is the block, marked with [`PAYLOAD`] if its payload comes with it.
    pub fn on_answer(&mut self, cx: &ChainContext<'_>, payloads: Option<&Payloads>, content: u32) -> Fetched {
        let ix = block_of(content);
        let block = !self.has_block(cx, ix);
        let payload = content & PAYLOAD != 0 && !self.has_payload(cx, payloads, ix);
        if block || payload {
            *self.fetched.entry((ix, cx.node)).or_default() |= payload;
        }
        Fetched { block, payload }
    }

    /// Whether a node has fetched a block and not yet executed it.
    pub fn is_fetched(&self, ix: BlockIx, node: NodeId) -> bool {
        self.fetched.contains_key(&(ix, node))
    }

    /// A node has executed a block. Returns whether it had fetched it.
    pub fn on_executed(&mut self, ix: BlockIx, node: NodeId) -> bool {
        self.fetched.remove(&(ix, node)).is_some()
    }

    /// A node has the state after a closed block.
    pub fn supply(&mut self, ledger: &mut Ledger, ix: BlockIx, node: NodeId, now: SimTime) {
        if ledger.lacks(ix, node) {
            self.executed_late.push((ix, node, now.0));
        }
        ledger.supply(ix, node);
    }

    pub fn executed_late(&self) -> &[(BlockIx, NodeId, u64)] {
        &self.executed_late
    }

    /// A node went down while it had a block to execute.
    pub fn interrupt(&mut self, node: NodeId, ix: BlockIx) {
        self.interrupted.insert((node, ix));
    }

    /// A node recovers. Returns the blocks that it must execute again.
    pub fn recover(&mut self, node: NodeId) -> Vec<BlockIx> {
        self.asked.remove(&node);
        let blocks = (node, BlockIx(0))..=(node, BlockIx(u32::MAX));
        self.interrupted.remove_range(blocks).map(|(_, ix)| ix).collect()
    }
}
