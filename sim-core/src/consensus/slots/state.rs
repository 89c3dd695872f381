//! What the nodes of `Slots` remember, and the fork choice that rests on it.

use super::Aggregation;
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::{GENESIS, Ledger};
use crate::consensus::timers;
use crate::kernel::ids::NodeId;

/// The chain carries this for the protocol and cannot look into it. It is empty under other protocols.
#[derive(Clone, Debug, Default)]
pub(in crate::consensus) struct SlotsState {
    pub(super) aggregation: Aggregation,
    pub(super) nodes: Vec<Voter>,
    /// The stake that a timely block counts for until its slot ends.
    pub(super) boost_stake: u64,
}

/// What one node remembers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Voter {
    /// It knows blocks beside its head's branch, so the head must be computed from votes.
    pub is_forked: bool,
    /// The timely block of the current slot; the genesis if there is none.
    pub boosted: BlockIx,
    /// The slot in which it proposes as soon as it has the parent's state; 0: none.
    pub late_slot: u32,
}

impl Voter {
    pub const FRESH: Self = Self { is_forked: false, boosted: GENESIS, late_slot: 0 };
}

impl SlotsState {
    /// The head by LMD-GHOST with proposer boost, from the node's latest final block; `None` if it knows of no fork.
    pub fn choose_head(&mut self, ledger: &Ledger, node: NodeId, root: BlockIx) -> Option<BlockIx> {
        let voter = self.nodes.get_mut(node.index()).filter(|voter| voter.is_forked)?;
        let is_known = |ix: BlockIx| ledger.is_accepted(ix, node);
        let boost = |ix: BlockIx| if ix == voter.boosted && ix != GENESIS { self.boost_stake } else { 0 };
        let head = ledger.tree.ghost_head(root, is_known, |ix| ledger.view(ix, node).votes + boost(ix));
        let mut known = ledger.handles().skip(root.index()).filter(|ix| is_known(*ix));
        voter.is_forked =
            known.any(|ix| ledger.tree.is_ancestor(root, ix) && !ledger.tree.is_ancestor(ix, head));
        Some(head)
    }

    /// A node's head was set from outside the fork choice.
    pub fn on_follow(&mut self, node: NodeId) {
        if let Some(voter) = self.nodes.get_mut(node.index()) {
            voter.is_forked = false;
        }
    }

    /// A node goes down, and with it a proposal that it was waiting to make.
    pub fn on_failure(&mut self, node: NodeId) {
        if let Some(voter) = self.nodes.get_mut(node.index()) {
            voter.late_slot = 0;
        }
    }

    /// A timer of a node that went down is dropped. An aggregator loses what it had collected.
    pub fn on_abandoned(&mut self, timer: u8, number: u32) {
        if timer == timers::AGGREGATE {
            self.aggregation.abandon(number);
        }
    }

    /// A block is closed, so its votes are no longer counted.
    pub fn on_closed(&mut self, block: BlockIx) {
        self.aggregation.forget(block);
    }
}
