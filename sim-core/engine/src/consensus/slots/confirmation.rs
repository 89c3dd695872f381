//! The fast confirmation rule: a block that stays canonical if the network is synchronous and the adversary's share is bounded.
//!
//! **Captures.** Every node runs the rule at the start of each slot. A block is confirmed if its latest votes outweigh what any rival
//! could still get, if the same holds for its ancestors, and if Casper FFG will not filter it out. The chain is confirmed again at each
//! epoch's start, and the node falls back to its finalised checkpoint if that fails. Results give the time at which a block was
//! first confirmed or final.
//!
//! **Leaves out.** Equivocation, which would lower the adversary's weight. Clients that run the rule again later in the slot.
//!
//! **Parameters.** [`EpochsPlan::adversary_ppm`](sim_model::consensus::beacon::EpochsPlan::adversary_ppm). **Source.** Consensus
//! specification 1.7.0a13, phase 0: fast confirmation; arXiv 2405.00549. **Checked against** it in `validation/specification`.

use super::casper::EpochCheckpoint;
use super::epochs::Epochs;
use super::fork_choice::{ForkChoice, ForkChoiceStore, Knowledge};
use super::messages::{Latest, Weights};
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::{GENESIS, Ledger};
use crate::consensus::signers::Signers;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::math::nearest_rank;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::SimTime;
use std::ops::Range;

/// The margin on committees of two epochs, per mille (`COMMITTEE_WEIGHT_ESTIMATION_ADJUSTMENT_FACTOR`).
const MARGIN_PERMILLE: u64 = 5;

/// The state of one node (`FastConfirmationStore`).
#[derive(Clone, Debug)]
struct Memory {
    /// `None`: a block from before the run.
    confirmed: Option<BlockIx>,
    /// The justified checkpoints that all honest nodes had seen when the previous epoch began, and when this one did.
    observed: [EpochCheckpoint; 2],
    /// The one that they will have seen when the next begins.
    upcoming: EpochCheckpoint,
    /// The head at the start of the last slot in which the rule ran.
    last_head: BlockIx,
}

/// The nodes for which an open block is confirmed, and the times at which they became so.
#[derive(Clone, Debug, Default)]
struct Progress {
    nodes: Signers,
    counts: SortedMap<SimTime, u64>,
}

/// The confirmations of all nodes.
#[derive(Clone, Debug, Default)]
pub(in crate::consensus) struct Confirmations {
    memories: Vec<Memory>,
    progress: SortedMap<BlockIx, Progress>,
}

impl Confirmations {
    pub(super) fn new(nodes: usize, epochs: &Epochs) -> Self {
        let genesis = epochs.contents(GENESIS).unrealised.clone();
        let (upcoming, observed) = (genesis.justified.clone(), [genesis.finalised, genesis.justified]);
        let memory = Memory { confirmed: Some(GENESIS), observed, upcoming, last_head: GENESIS };
        Self { memories: vec![memory; nodes], progress: SortedMap::new() }
    }

    /// Runs the rule at a node with this head, and returns its latest confirmed block.
    pub(super) fn run(
        &mut self,
        fork_choice: &mut ForkChoice,
        known: &Knowledge<'_>,
        head: BlockIx,
    ) -> Option<BlockIx> {
        let (epochs, store) = (known.epochs?, fork_choice.store(known.node).clone());
        let (epoch, is_epoch_start) =
            (epochs.validators().epoch(store.slot), store.slot.is_multiple_of(epochs.plan.slots));
        let memory = &mut self.memories[known.node.index()];
        Rule { known, epochs, fork_choice, store, head, epoch, is_epoch_start }.run(memory);
        memory.confirmed
    }

    /// A block and its ancestors are confirmed at a node. Returns those for which that is new, newest first.
    pub(super) fn note(
        &mut self,
        ledger: &Ledger,
        node: NodeId,
        block: BlockIx,
        now: SimTime,
    ) -> Vec<BlockIx> {
        let is_new = |ix: &BlockIx| {
            let progress = self.progress.entry(*ix).or_default();
            let is_new = progress.nodes.insert(node.0, 1);
            *progress.counts.entry(now).or_default() += u64::from(is_new);
            is_new
        };
        ledger.tree.ancestors(block).take_while(|ix| !ledger.get(*ix).closed).take_while(is_new).collect()
    }

    /// Forgets a block. Returns when it was confirmed at 50 % and at 95 % of the nodes, ns after `start`.
    pub fn close(&mut self, ix: BlockIx, start: SimTime) -> [Option<u64>; 2] {
        let counts = self.progress.remove(&ix).unwrap_or_default().counts;
        [500, 950].map(|permille| {
            let mut missing = nearest_rank(self.memories.len() as u64, permille);
            let (at, _) = counts.iter().find(|(_, count)| {
                missing = missing.saturating_sub(**count);
                missing == 0
            })?;
            Some((*at - start).0)
        })
    }
}

/// The block of a checkpoint, unless that is from before the run.
fn block_of(checkpoint: &EpochCheckpoint) -> Option<BlockIx> {
    (checkpoint.epoch >= 0).then_some(checkpoint.block)
}

/// The rule at one node in one slot.
struct Rule<'a> {
    known: &'a Knowledge<'a>,
    epochs: &'a Epochs,
    fork_choice: &'a mut ForkChoice,
    store: ForkChoiceStore,
    head: BlockIx,
    epoch: i64,
    is_epoch_start: bool,
}

impl Rule<'_> {
    fn slot_of(&self, ix: BlockIx) -> u32 {
        self.known.ledger.id(ix).slot
    }

    fn epoch_of(&self, ix: BlockIx) -> i64 {
        self.epochs.validators().epoch(self.slot_of(ix))
    }

    fn unrealised(&self, ix: BlockIx) -> &EpochCheckpoint {
        &self.epochs.contents(ix).unrealised.justified
    }

    /// The blocks after `first` up to `last`, oldest first; none if `first` is not an ancestor.
    fn path(&self, first: BlockIx, last: BlockIx) -> Vec<BlockIx> {
        let tree = &self.known.ledger.tree;
        let mut path: Vec<BlockIx> = tree.ancestors(last).take_while(|ix| *ix > first).collect();
        path.reverse();
        path.truncate(if tree.is_ancestor(first, last) { path.len() } else { 0 });
        path
    }

    /// `estimate_committee_weight_between_slots`.
    fn committees_gwei(&self, total_gwei: u64, Range { start, end }: Range<u32>) -> u64 {
        let slots = self.epochs.plan.slots;
        let weight_gwei = |count: u32| total_gwei / u64::from(slots) * u64::from(count);
        if start >= end {
            0
        } else if start.div_ceil(slots) < end / slots {
            total_gwei
        } else if start / slots == (end - 1) / slots {
            weight_gwei(end - start)
        } else {
            // Validators of the first epoch that attest again in the second count once.
            let (first, second) = (slots - start % slots, (end - 1) % slots + 1);
            let estimate =
                weight_gwei(first) / u64::from(slots) * u64::from(slots - second) + weight_gwei(second);
            estimate.div_ceil(1_000) * (1_000 + MARGIN_PERMILLE)
        }
    }

    /// A share of a weight, rounded as the specification does with per cent.
    fn share(gwei: u64, ppm: u64) -> u64 {
        (u128::from(gwei / 100) * u128::from(ppm) / 10_000) as u64
    }

    fn adversary_gwei(&self, total_gwei: u64, slots: Range<u32>) -> u64 {
        Self::share(self.committees_gwei(total_gwei, slots), self.epochs.plan.adversary_ppm)
    }

    /// `compute_safety_threshold`.
    fn threshold_gwei(&self, ix: BlockIx, weights: &EpochCheckpoint, latest: &Latest) -> u64 {
        let (validators, parent) = (self.epochs.validators(), self.known.ledger.parent(ix));
        let (total_gwei, now, empty) =
            (weights.balances.total_gwei, self.store.slot, self.slot_of(parent) + 1..self.slot_of(ix));
        let is_first = self.epoch_of(ix) > self.epoch_of(parent);
        let since = if is_first { validators.first_slot(self.epoch_of(ix)) } else { empty.end };
        let turns: Vec<u32> = empty.clone().map(|slot| validators.turn(slot)).collect();
        let for_parent =
            latest.iter().filter(|(ballot, _)| ballot.block == parent && turns.contains(&ballot.cohort));
        let discount_gwei = for_parent
            .map(|(_, gwei)| gwei)
            .sum::<u64>()
            .saturating_sub(self.adversary_gwei(total_gwei, empty.clone()));
        let rivals_gwei = self.committees_gwei(total_gwei, empty.start..now)
            + self.known.of_a_slot(Some(weights), self.known.boost_ppm)
            + 2 * self.adversary_gwei(total_gwei, since..now);
        rivals_gwei.saturating_sub(discount_gwei) / 2
    }

    /// The beginning of a path in which every block is safe (`is_one_confirmed`).
    fn safe_part<'p>(&mut self, path: &'p [BlockIx], weights: &EpochCheckpoint) -> &'p [BlockIx] {
        let Some(parent) = path.first().map(|first| self.known.ledger.parent(*first)) else { return path };
        let latest = self.fork_choice.latest(self.known, self.slot_of(parent), Some(weights));
        let support = Weights::of(self.known.ledger, parent, &latest, None);
        let is_safe = |ix: &&BlockIx| support.get(**ix).total > self.threshold_gwei(**ix, weights, &latest);
        &path[..path.iter().take_while(is_safe).count()]
    }

    /// `is_confirmed_chain_safe`.
    fn is_still_safe(&mut self, confirmed: BlockIx, [previous, current]: &[EpochCheckpoint; 2]) -> bool {
        let (tree, validators) = (&self.known.ledger.tree, self.epochs.validators());
        if tree.ancestor_at_slot(confirmed, validators.first_slot(current.epoch)) != current.block {
            return false;
        }
        let first = match tree.ancestor_at_slot(confirmed, validators.first_slot(self.epoch - 1)) {
            _ if current.epoch + 1 >= self.epoch => current.block,
            ancestor if self.epoch_of(ancestor) + 1 == self.epoch => tree.parent(ancestor).unwrap_or(GENESIS),
            ancestor => ancestor,
        };
        let path = self.path(first, confirmed);
        self.safe_part(&path, previous).len() == path.len()
    }

    fn target(&self) -> BlockIx {
        self.epochs.target(&self.known.ledger.tree, self.head, self.store.slot)
    }

    /// The honest weight that this epoch's target will have, and the total (`compute_honest_ffg_support_for_current_target`).
    fn honest_support_gwei(&mut self) -> [u64; 2] {
        let (tree, first_slot) = (&self.known.ledger.tree, self.epochs.validators().first_slot(self.epoch));
        let balances = self.epochs.state_in(tree, self.head, self.epoch).balances;
        let (total_gwei, target) =
            (balances.total_gwei, EpochCheckpoint { epoch: self.epoch, block: self.target(), balances });
        let latest = self.fork_choice.latest(self.known, first_slot, Some(&target));
        let for_target = latest
            .iter()
            .filter(|(ballot, _)| self.epochs.target(tree, ballot.block, ballot.slot) == target.block);
        let (seen_gwei, past) = (for_target.map(|(_, gwei)| gwei).sum::<u64>(), first_slot..self.store.slot);
        let rest_gwei = total_gwei - self.committees_gwei(total_gwei, past.clone());
        let honest_rest_gwei = Self::share(rest_gwei, 1_000_000 - self.epochs.plan.adversary_ppm);
        [seen_gwei.saturating_sub(self.adversary_gwei(total_gwei, past)) + honest_rest_gwei, total_gwei]
    }

    /// `will_no_conflicting_checkpoint_be_justified`.
    fn has_no_rival_target(&mut self) -> bool {
        let is_justified = |store: &ForkChoiceStore| {
            store
                .finality
                .iter()
                .any(|finality| finality.unrealised.justified.id() == (self.epoch, self.target()))
        };
        is_justified(&self.store) || {
            let [honest_gwei, total_gwei] = self.honest_support_gwei();
            3 * honest_gwei > total_gwei
        }
    }

    /// `find_latest_confirmed_descendant`.
    fn advance(&mut self, mut confirmed: BlockIx, last_head: BlockIx, weights: &EpochCheckpoint) -> BlockIx {
        let (epoch, tree) = (self.epoch, &self.known.ledger.tree);
        let [is_head_recent, was_recent] =
            [self.head, last_head].map(|ix| self.unrealised(ix).epoch + 1 >= epoch);
        if self.epoch_of(confirmed) + 1 == epoch
            && self.store.source(self.epochs, last_head).epoch + 2 >= epoch
            && (self.is_epoch_start || (is_head_recent || was_recent) && self.has_no_rival_target())
        {
            let mut path = self.path(confirmed, self.head);
            path.retain(|ix| self.epoch_of(*ix) < epoch && tree.is_ancestor(*ix, last_head));
            confirmed = self.safe_part(&path, weights).last().copied().unwrap_or(confirmed);
        }
        if !self.is_epoch_start && !is_head_recent {
            return confirmed;
        }
        let (path, mut tentative) = (self.path(confirmed, self.head), confirmed);
        for ix in self.safe_part(&path, weights) {
            if self.epoch_of(*ix) > self.epoch_of(tentative) {
                let [honest_gwei, total_gwei] = self.honest_support_gwei();
                if 3 * honest_gwei < 2 * total_gwei {
                    break;
                }
            }
            tentative = *ix;
        }
        let stays = self.epoch_of(tentative) == epoch
            || self.store.source(self.epochs, tentative).epoch + 2 >= epoch
                && (self.is_epoch_start || self.has_no_rival_target());
        if stays { tentative } else { confirmed }
    }

    /// `on_fast_confirmation`.
    fn run(&mut self, memory: &mut Memory) {
        let Some(finality) = self.store.finality.clone() else { return };
        let last_head = std::mem::replace(&mut memory.last_head, self.head);
        if (self.store.slot + 1).is_multiple_of(self.epochs.plan.slots) {
            memory.upcoming = finality.unrealised.justified;
        }
        if self.is_epoch_start {
            memory.observed = [memory.observed[1].clone(), memory.upcoming.clone()];
        }
        let kept = memory.confirmed.filter(|ix| {
            self.epoch_of(*ix) + 1 >= self.epoch
                && self.known.ledger.tree.is_ancestor(*ix, self.head)
                && (!self.is_epoch_start || self.is_still_safe(*ix, &memory.observed))
        });
        let (mut confirmed, observed) =
            (kept.or(block_of(&finality.realised.finalised)), &memory.observed[1]);
        let is_restart = |ix: &BlockIx| {
            self.is_epoch_start
                && self.epoch_of(*ix) + 1 == self.epoch
                && observed.id() == self.unrealised(self.head).id()
                && confirmed.is_none_or(|block| self.slot_of(block) < self.slot_of(*ix))
        };
        confirmed = block_of(observed).filter(is_restart).or(confirmed);
        memory.confirmed = confirmed.map(|ix| {
            if self.epoch_of(ix) + 1 >= self.epoch { self.advance(ix, last_head, observed) } else { ix }
        });
    }
}
