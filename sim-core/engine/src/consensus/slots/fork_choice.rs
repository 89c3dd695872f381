//! Ethereum's fork choice: LMD-GHOST from the justified checkpoint.
//!
//! **Captures.** Each validator's latest vote counts, from the slot after its own. The first timely block of a slot has the proposer
//! boost. Under epochs, the search starts at the node's justified checkpoint and leaves out branches with an outdated one, and a
//! node rejects blocks that conflict with its finalised checkpoint. With single-slot finality it starts at the latest final block.
//! Under ePBS every block has an empty and a full variant. Votes decide between them; in the next slot, the payload committee does.
//! A proposer leaves out a late block with few votes. A node skips a block that lacks transactions of its inclusion lists until
//! others build on it, and such a payload in the next slot (EIP-7805).
//!
//! **Leaves out.** Equivocation. Of two branches with equal weight the earlier one wins, and not the higher hash. A node gives up a
//! branch whose last block has been closed, which takes 16 epochs without finality, as soon as it knows a newer branch.
//!
//! **Source.** Consensus specification 1.7.0a13: the fork choice of phase 0 and Gloas. **Checked against** it in
//! `validation/specification`.

use super::casper::{Checkpoints, EpochCheckpoint};
use super::epochs::Epochs;
use super::messages::{Latest, LatestMessages, Weights};
use crate::chain::schedule::Schedule;
use crate::chain::tree::BlockIx;
use crate::consensus::chain::payload::Payloads;
use crate::consensus::ledger::{GENESIS, Ledger};
use crate::consensus::signers::AggregatePool;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedSet;

/// A late block with less than this part of a slot's weight may be left out, ppm (`REORG_HEAD_WEIGHT_THRESHOLD`).
const REORG_HEAD_PPM: u64 = 200_000;
/// If its parent has more than this (`REORG_PARENT_WEIGHT_THRESHOLD`), which is 80 % of each of two slots.
const REORG_PARENT_PPM: u64 = 1_600_000;
/// `REORG_MAX_EPOCHS_SINCE_FINALIZATION`.
const REORG_EPOCHS_MAX: i64 = 2;

/// The inputs of a node's fork choice.
pub(super) struct Knowledge<'a> {
    pub node: NodeId,
    pub ledger: &'a Ledger,
    pub schedule: &'a Schedule,
    pub pool: &'a AggregatePool,
    pub epochs: Option<&'a Epochs>,
    pub payloads: Option<&'a Payloads>,
    pub unsatisfied: &'a SortedSet<(BlockIx, NodeId)>,
    /// The node's latest final block.
    pub root: BlockIx,
    pub boost_ppm: u64,
}

impl Knowledge<'_> {
    /// A leaf, or its parent if it does not satisfy the node's inclusion lists.
    fn satisfying(&self, leaf: BlockIx) -> BlockIx {
        let is_passed_over =
            self.unsatisfied.contains(&(leaf, self.node)) && self.payloads.is_none() && leaf != self.root;
        if is_passed_over { self.ledger.parent(leaf) } else { leaf }
    }

    /// A part of the weight of one slot's votes.
    pub fn of_a_slot(&self, weights: Option<&EpochCheckpoint>, ppm: u64) -> u64 {
        let beacon = self.epochs.zip(weights);
        let slot = beacon.map_or(self.schedule.total_stake(), |(epochs, checkpoint)| {
            checkpoint.balances.total_gwei / u64::from(epochs.plan.slots)
        });
        (u128::from(slot) * u128::from(ppm) / 1_000_000) as u64
    }
}

/// A block, and whether its payload counts. Without ePBS it always does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::consensus) struct ForkChoiceHead {
    pub block: BlockIx,
    pub is_full: bool,
}

/// The checkpoints that a node has seen.
#[derive(Clone, Debug)]
pub(super) struct Finality {
    pub realised: Checkpoints,
    /// They take effect with the next epoch.
    pub unrealised: Checkpoints,
}

/// The fork choice state of one node.
#[derive(Clone, Debug)]
pub(super) struct ForkChoiceStore {
    pub slot: u32,
    /// Only under epochs.
    pub finality: Option<Box<Finality>>,
    /// Its blocks without a child, apart from those that can no longer become the head.
    leaves: Vec<BlockIx>,
    /// Whether it has ever had several leaves.
    has_forked: bool,
    boosted: Option<BlockIx>,
}

impl ForkChoiceStore {
    pub fn justified(&self) -> Option<&EpochCheckpoint> {
        self.finality.as_ref().map(|finality| &finality.realised.justified)
    }

    /// The justified checkpoint that a vote for a block would name (`get_voting_source`).
    pub fn source<'a>(&self, epochs: &'a Epochs, ix: BlockIx) -> &'a EpochCheckpoint {
        let contents = epochs.contents(ix);
        let is_earlier = contents.state.epoch < epochs.validators().epoch(self.slot);
        if is_earlier { &contents.unrealised.justified } else { &contents.state.checkpoints.justified }
    }

    /// Whether the chain up to a block has the node's finalised checkpoint, or else its latest final block.
    fn keeps_final(&self, known: &Knowledge<'_>, ix: BlockIx) -> bool {
        let tree = &known.ledger.tree;
        match known.epochs.zip(self.finality.as_ref()) {
            Some((epochs, finality)) => {
                let EpochCheckpoint { epoch, block, .. } = finality.realised.finalised;
                tree.ancestor_at_slot(ix, epochs.validators().first_slot(epoch)) == block
            }
            None => tree.is_ancestor(known.root, ix),
        }
    }

    /// The only leaf, unless it lacks the justified checkpoint, as after a leak has let two branches finalise.
    fn only_leaf(&self, known: &Knowledge<'_>) -> Option<BlockIx> {
        let [leaf] = self.leaves[..] else { return None };
        let is_justified =
            |checkpoint: &EpochCheckpoint| known.ledger.tree.is_ancestor(checkpoint.block, leaf);
        (!self.has_forked || self.justified().is_none_or(is_justified)).then_some(leaf)
    }

    /// The leaves that may become the head (`filter_block_tree`).
    fn viable_leaves(&mut self, known: &Knowledge<'_>) -> Vec<BlockIx> {
        if let Some(leaf) = self.only_leaf(known) {
            return vec![leaf];
        }
        self.leaves = self.leaves.iter().copied().filter(|ix| self.keeps_final(known, *ix)).collect();
        let is_viable = |ix: &BlockIx| {
            known.epochs.zip(self.justified()).is_none_or(|(epochs, justified)| {
                let source = self.source(epochs, *ix).epoch;
                (source == justified.epoch || source + 2 >= epochs.validators().epoch(self.slot))
                    && known.ledger.tree.is_ancestor(justified.block, *ix)
            })
        };
        let mut viable: Vec<BlockIx> = self.leaves.iter().copied().filter(is_viable).collect();
        let is_open = |ix: &BlockIx| !known.ledger.get(*ix).closed;
        if viable.iter().any(is_open) {
            viable.retain(is_open);
            self.leaves.retain(is_open);
        }
        viable
    }
}

/// The fork choice of all nodes.
#[derive(Clone, Debug, Default)]
pub(super) struct ForkChoice {
    stores: Vec<ForkChoiceStore>,
    /// Blocks that conflict with a node's finalised checkpoint.
    rejected: SortedSet<(NodeId, BlockIx)>,
    messages: LatestMessages,
}

impl ForkChoice {
    pub fn new(nodes: usize, epochs: Option<&Epochs>) -> Self {
        let finality = epochs.map(|epochs| {
            let genesis = &epochs.contents(GENESIS).unrealised;
            Box::new(Finality { realised: genesis.clone(), unrealised: genesis.clone() })
        });
        let store =
            ForkChoiceStore { slot: 0, finality, leaves: vec![GENESIS], has_forked: false, boosted: None };
        Self { stores: vec![store; nodes], ..Self::default() }
    }

    /// Whether the chain's protocol uses it.
    pub fn is_used(&self) -> bool {
        !self.stores.is_empty()
    }

    pub fn store(&self, node: NodeId) -> &ForkChoiceStore {
        &self.stores[node.index()]
    }

    /// Moves a node's clock (`on_tick`).
    pub fn tick(&mut self, known: &Knowledge<'_>, slot: u32) {
        let store = &mut self.stores[known.node.index()];
        if slot <= store.slot {
            return;
        }
        if let Some((epochs, finality)) = known.epochs.zip(store.finality.as_deref_mut())
            && epochs.validators().epoch(slot) > epochs.validators().epoch(store.slot)
        {
            finality.realised.raise_to(&finality.unrealised);
        }
        (store.slot, store.boosted) = (slot, None);
    }

    /// A node's head is set from outside.
    pub fn follow(&mut self, node: NodeId, head: BlockIx) {
        if let Some(store) = self.stores.get_mut(node.index()) {
            store.leaves = vec![head];
        }
    }

    /// A node has a valid block, `is_timely` if in its slot and before the deadline (`on_block`). Returns whether it takes it.
    pub fn on_block(&mut self, known: &Knowledge<'_>, ix: BlockIx, is_timely: bool) -> bool {
        let (node, tree, parent) = (known.node, &known.ledger.tree, known.ledger.parent(ix));
        let store = &self.stores[node.index()];
        let (is_linear, mut is_boosted) = (store.leaves == [parent], is_timely && store.boosted.is_none());
        if let Some((epochs, finality)) = known.epochs.zip(store.finality.as_ref()) {
            let validators = epochs.validators();
            let is_after_final = tree.id(ix).slot > validators.first_slot(finality.realised.finalised.epoch);
            let keeps_final = is_linear || is_after_final && store.keeps_final(known, parent);
            if !keeps_final || self.rejected.contains(&(node, parent)) {
                self.rejected.insert((node, ix));
                return false;
            }
            // Only a proposer of the head's own shuffling gets the boost.
            if is_boosted && (!is_linear || known.payloads.is_some()) {
                let decisive = validators.first_slot(validators.epoch(store.slot) - 1).saturating_sub(1);
                is_boosted = tree.ancestor_at_slot(self.head(known).block, decisive)
                    == tree.ancestor_at_slot(ix, decisive);
            }
        }
        let store = &mut self.stores[node.index()];
        store.leaves.retain(|leaf| *leaf != parent && *leaf != ix);
        store.leaves.push(ix);
        store.has_forked |= store.leaves.len() > 1;
        store.boosted = store.boosted.or(is_boosted.then_some(ix));
        if let Some((epochs, finality)) = known.epochs.zip(store.finality.as_deref_mut()) {
            let contents = epochs.contents(ix);
            finality.realised.raise_to(&contents.state.checkpoints);
            finality.unrealised.raise_to(&contents.unrealised);
            if contents.state.epoch < epochs.validators().epoch(store.slot) {
                finality.realised.raise_to(&contents.unrealised);
            }
        }
        true
    }

    /// A node's latest messages from a slot on, weighed by the balances of a checkpoint.
    pub fn latest(
        &mut self,
        known: &Knowledge<'_>,
        first_slot: u32,
        weights: Option<&EpochCheckpoint>,
    ) -> Latest {
        let node = known.node;
        let has = |ix: BlockIx| known.ledger.is_accepted(ix, node) && !self.rejected.contains(&(node, ix));
        self.messages.latest(known, first_slot..self.stores[node.index()].slot, weights, has)
    }

    /// The weights of a block and of all later ones at a node. Earlier votes cannot be for any of them.
    fn weights(&mut self, known: &Knowledge<'_>, first: BlockIx) -> Weights {
        let store = self.store(known.node);
        let justified = store.justified().cloned();
        let boost = store.boosted.map(|ix| (ix, known.of_a_slot(justified.as_ref(), known.boost_ppm)));
        let latest = self.latest(known, known.ledger.id(first).slot, justified.as_ref());
        Weights::of(known.ledger, first, &latest, boost)
    }

    /// `get_head`.
    pub fn head(&mut self, known: &Knowledge<'_>) -> ForkChoiceHead {
        let (ledger, tree, store) = (known.ledger, &known.ledger.tree, &mut self.stores[known.node.index()]);
        if let (None, Some(block)) = (known.payloads, store.only_leaf(known)) {
            return ForkChoiceHead { block: known.satisfying(block), is_full: true };
        }
        let root = store.justified().map_or(known.root, |checkpoint| checkpoint.block);
        let leaves: Vec<BlockIx> =
            store.viable_leaves(known).into_iter().map(|leaf| known.satisfying(leaf)).collect();
        // The choices begin where the branches diverge. Under ePBS, every open block has one of its own.
        let mut block = leaves.iter().copied().reduce(|a, b| tree.common_ancestor(a, b)).unwrap_or(root);
        while known.payloads.is_some() && block > root && !ledger.get(ledger.parent(block)).closed {
            block = ledger.parent(block);
        }
        let (first, weights) = (block, self.weights(known, block));
        let mut is_viable = vec![false; ledger.len() - first.index()];
        for ix in leaves.iter().flat_map(|leaf| tree.ancestors(*leaf).take_while(|ix| *ix > first)) {
            is_viable[ix.index() - first.index()] = true;
        }
        loop {
            let is_full =
                known.payloads.is_none_or(|payloads| self.is_full(known, payloads, block, &weights));
            let children = tree.children(block).filter(|child| {
                is_viable[child.index() - first.index()] && ledger.extends_payload(*child) == is_full
            });
            // Children are in content order, and the first of equals wins.
            let total = |ix: BlockIx| weights.get(ix).total;
            match children.reduce(|best, next| if total(next) > total(best) { next } else { best }) {
                Some(child) => block = child,
                None => return ForkChoiceHead { block, is_full },
            }
        }
    }

    /// Whether the full variant of a block wins (`get_payload_status_tiebreaker`, `should_extend_payload`).
    fn is_full(&self, known: &Knowledge<'_>, payloads: &Payloads, ix: BlockIx, weights: &Weights) -> bool {
        let (ledger, store) = (known.ledger, self.store(known.node));
        if !ledger.is_verified(ix, known.node) {
            return false;
        }
        if ledger.id(ix).slot + 1 != store.slot {
            let [empty, full] = weights.get(ix).by_payload;
            return full >= empty;
        }
        let rival = store.boosted.filter(|next| ledger.parent(*next) == ix && !ledger.extends_payload(*next));
        !known.unsatisfied.contains(&(ix, known.node))
            && rival.is_none_or(|next| payloads.is_confirmed(ledger, known.node, next))
    }

    /// The block that a proposer builds on if its head came late and it proposes on time: the head's parent, if few have voted for
    /// the head and the new block will outweigh it (`get_proposer_head`).
    pub fn after_late_head(&mut self, known: &Knowledge<'_>, head: ForkChoiceHead) -> ForkChoiceHead {
        let (ledger, store) = (known.ledger, self.store(known.node));
        let Some(parent) = ledger.tree.parent(head.block) else { return head };
        let (head_slot, justified) = (ledger.id(head.block).slot, store.justified().cloned());
        let is_allowed = known.epochs.zip(store.finality.as_ref()).is_none_or(|(epochs, finality)| {
            let unrealised = |ix: BlockIx| epochs.contents(ix).unrealised.justified.id();
            !store.slot.is_multiple_of(epochs.plan.slots)
                && unrealised(head.block) == unrealised(parent)
                && epochs.validators().epoch(store.slot) - finality.realised.finalised.epoch
                    <= REORG_EPOCHS_MAX
        });
        if !is_allowed || head_slot + 1 != store.slot || ledger.id(parent).slot + 1 != head_slot {
            return head;
        }
        // With single-slot finality, the votes of the second slot replace those of the first.
        let parent_ppm = if known.epochs.is_some() { REORG_PARENT_PPM } else { REORG_PARENT_PPM / 2 };
        let weights = self.weights(known, parent);
        let is_weak = weights.get(head.block).total < known.of_a_slot(justified.as_ref(), REORG_HEAD_PPM);
        let is_parent_strong = weights.get(parent).total > known.of_a_slot(justified.as_ref(), parent_ppm);
        // The run has no votes for its genesis, which a real chain would have had.
        if is_weak && (is_parent_strong || parent == GENESIS && known.epochs.is_none()) {
            ForkChoiceHead { block: parent, is_full: ledger.extends_payload(head.block) }
        } else {
            head
        }
    }
}
