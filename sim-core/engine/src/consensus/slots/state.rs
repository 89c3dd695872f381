//! The state of the nodes of `Slots`, and the chain's calls to their fork choice.

use super::confirmation::Confirmations;
use super::epochs::Epochs;
use super::fork_choice::{ForkChoice, ForkChoiceHead, Knowledge};
use super::log::NodeLogs;
use super::{Aggregation, Slots};
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::Ledger;
use crate::consensus::signers::AggregatePool;
use crate::kernel::event::Moment;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::kernel::time::SimTime;

/// A proposer reorgs a late block only if it signs within this part of its slot (`PROPOSER_REORG_CUTOFF_BPS`). Delays by a timing game
/// (`chain.publication.margin`) or by `publishes_late` do not count.
const REORG_CUTOFF_BPS: u64 = 1_667;

/// The chain carries this for the protocol. It is empty under other protocols.
#[derive(Clone, Debug, Default)]
pub(in crate::consensus) struct SlotsState {
    pub aggregation: Aggregation,
    /// Takes the place of `aggregation`, if the chain has epochs.
    pub epochs: Option<Box<Epochs>>,
    pub(super) fork_choice: ForkChoice,
    pub confirmations: Confirmations,
    pub(super) log: NodeLogs,
    /// Open blocks, and the nodes whose inclusion lists they do not satisfy.
    pub unsatisfied: SortedSet<(BlockIx, NodeId)>,
    /// By node: the slot in which it proposes as soon as it has the parent's state.
    late_proposals: SortedMap<NodeId, u32>,
}

impl SlotsState {
    pub(super) fn start(&mut self, nodes: usize) {
        self.fork_choice = ForkChoice::new(nodes, self.epochs.as_deref());
        self.confirmations =
            self.epochs.as_ref().map(|epochs| Confirmations::new(nodes, epochs)).unwrap_or_default();
    }

    pub(super) fn set_late_proposal(&mut self, node: NodeId, slot: Option<u32>) {
        match slot {
            Some(slot) => self.late_proposals.insert(node, slot),
            None => self.late_proposals.remove(&node),
        };
    }

    /// Whether a node waits to propose in `slot`. This is true only once, because several blocks may be executed at one instant.
    pub(super) fn take_late_proposal(&mut self, node: NodeId, slot: u32) -> bool {
        self.late_proposals.get(&node) == Some(&slot) && self.late_proposals.remove(&node).is_some()
    }

    /// A node's head was set from outside the fork choice.
    pub fn on_follow(&mut self, node: NodeId, head: BlockIx) {
        self.fork_choice.follow(node, head);
    }

    /// A node goes down, and with it a proposal that it was waiting to make.
    pub fn on_failure(&mut self, node: NodeId) {
        self.set_late_proposal(node, None);
    }

    /// Forgets the aggregates that neither a block nor the fork choice needs in `slot`.
    pub fn forget_aggregates(&mut self, ledger: &Ledger, slot: u32) {
        let (pool, kept_slots): (&mut AggregatePool, u32) = match &mut self.epochs {
            Some(epochs) => (&mut epochs.attestations.pool, 3 * epochs.plan.slots + 2),
            None => (&mut self.aggregation.pool, 2),
        };
        pool.forget(|ballot| ballot.slot + kept_slots < slot && ledger.get(ballot.block).closed);
    }
}

impl Slots {
    /// The fork choice, and what it reads at a node. The node's clock moves to `now`.
    pub(super) fn fork_choice(
        &mut self,
        node: NodeId,
        now: Option<Moment>,
    ) -> (&mut ForkChoice, Knowledge<'_>) {
        let (slot, epochs) = (now.map_or(0, |now| self.slot_at(now)), self.slots.epochs.as_deref());
        let known = Knowledge {
            node,
            ledger: &self.ledger,
            schedule: &self.schedule,
            pool: epochs.map_or(&self.slots.aggregation.pool, |epochs| &epochs.attestations.pool),
            epochs,
            payloads: self.payloads.as_deref(),
            unsatisfied: &self.slots.unsatisfied,
            root: self.core.nodes.root(node),
            boost_ppm: self.plan.boost_ppm,
        };
        self.slots.fork_choice.tick(&known, slot);
        (&mut self.slots.fork_choice, known)
    }

    /// A node's head at `now`, or as of the last time that its clock was read. Other protocols set heads themselves.
    pub(in crate::consensus) fn choose_head(&mut self, node: NodeId, now: Option<Moment>) -> ForkChoiceHead {
        if !self.slots.fork_choice.is_used() {
            return ForkChoiceHead { block: self.core.nodes.head(node), is_full: true };
        }
        let (fork_choice, known) = self.fork_choice(node, now);
        let head = fork_choice.head(&known);
        self.core.nodes.set_head(node, head.block);
        now.into_iter().for_each(|now| self.log_head(node, now, head));
        head
    }

    /// Whether a node accepted a block before the votes of its slot were due.
    pub(in crate::consensus) fn was_timely(&self, ix: BlockIx, node: NodeId) -> bool {
        SimTime(self.ledger.accepted_ns(ix, node)) <= self.deadline(self.ledger.id(ix).slot)
    }

    /// The block that a proposer builds on, and the block whose state it starts from (`should_build_on_full`).
    pub(super) fn choose_parents(&mut self, node: NodeId, now: Moment) -> [BlockIx; 2] {
        let (slot, mut head) = (self.slot_at(now), self.choose_head(node, Some(now)));
        let planned_ns = self.publication.planned(&self.schedule, slot).0;
        let signing_ns = planned_ns.max(now.time.0 % self.plan.slot_ns);
        let is_on_time =
            u128::from(signing_ns) * 10_000 <= u128::from(self.plan.slot_ns) * u128::from(REORG_CUTOFF_BPS);
        if self.plan.boost_ppm > 0 && is_on_time && !self.was_timely(head.block, node) {
            let (fork_choice, known) = self.fork_choice(node, Some(now));
            head = fork_choice.after_late_head(&known, head);
        }
        head.is_full &= self.ledger.id(head.block).slot + 1 != slot
            || self.payloads.as_ref().is_none_or(|payloads| !payloads.is_denied(head.block));
        self.log_proposal(node, now, signing_ns, head);
        [head.block, if head.is_full { head.block } else { self.ledger.get(head.block).built_on }]
    }

    /// A slot begins at a node, which runs the fast confirmation rule.
    pub(super) fn confirm(&mut self, node: NodeId, now: Moment) {
        let (head, mut confirmations) =
            (self.head_at(node, now), std::mem::take(&mut self.slots.confirmations));
        let (fork_choice, known) = self.fork_choice(node, Some(now));
        let confirmed = confirmations.run(fork_choice, &known, head);
        self.slots.confirmations = confirmations;
        self.log_confirmation(node, now, confirmed);
        confirmed.into_iter().for_each(|block| self.note_confirmed(node, now, block));
    }

    /// A block and its ancestors are confirmed or final at a node.
    fn note_confirmed(&mut self, node: NodeId, now: Moment, block: BlockIx) {
        for ix in self.slots.confirmations.note(&self.ledger, node, block, now.time) {
            self.offers.iter_mut().for_each(|market| market.on_confirmed(&self.ledger, node, ix));
        }
    }

    /// Makes a node's finalised checkpoint final there, under epochs. `by` is the block that did it.
    pub(super) fn finalise_checkpoint(&mut self, node: NodeId, now: Moment, by: BlockIx) {
        if let Some(finality) = &self.slots.fork_choice.store(node).finality {
            let block = finality.realised.finalised.block;
            self.note_confirmed(node, now, block);
            self.finalise(node, block, now, 0, by);
        }
    }
}
