//! `Slots`: a proposer per slot, attestation before a deadline, aggregation, finality by two thirds.
//!
//! **Captures.** Time is divided into slots. The slot's proposer, drawn by stake, executes the block it builds on its head
//! and publishes it. Every node executes a block once it has the parent executed ([`Slots::pipeline`]: other orders), and
//! votes as soon as the slot's own block is its head, or at the attestation deadline for whatever is. A vote travels to
//! its committee's aggregator; the aggregator publishes an aggregate when two thirds of its committee's stake voted for
//! one block, and at the aggregation deadline what else came in. A block is final for a node that has accepted it and
//! seen votes of two thirds of all stake for it from one slot (its ancestors with it). The head follows LMD-GHOST over the votes a node
//! has seen, counting each slot's votes (a later vote does not cancel an earlier one, which lies on the same branch unless
//! the voter changed sides). A late block loses votes, and a proposer that has not executed its predecessor in time builds
//! on an older one: a fork.
//!
//! With [`boost_ppm`](super::params::SlotsPlan::boost_ppm), a block in time weighs more for the rest of its slot, and
//! proposers leave out late blocks that few have voted for.
//!
//! That is single-slot finality. With an [`EpochsPlan`](super::beacon::EpochsPlan), `attestations` and `epochs` take the place of
//! this aggregation and finality.
//!
//! **Leaves out.** Slashing and equivocation. Votes that reach the aggregator after its
//! deadline are lost. Nodes that were down fetch the blocks they missed.
//!
//! **Parameters.** [`SlotsPlan`](super::params::SlotsPlan). **Source.** The shape is Ethereum's (consensus specification,
//! phase 0: honest validator), with a sub-slot aggregate so that finality follows the network and not the slot's timer.
//!
//! **Checked against.** Conservation of votes and the additive decomposition of time to finality, in tests.

mod aggregation;
pub(crate) mod attestations;
pub(crate) mod epochs;
mod inclusion;
mod state;

pub use super::chain::{Chain as Slots, Duty, TRACKED_NODES_MAX, offers};
pub use aggregation::Aggregation;
pub(super) use state::SlotsState;

use super::chain::blob_pool;
use super::chain::payload::{DUE, PAYLOAD};
use super::ledger::GENESIS;
use super::votes::Vote;
use super::{Consensus, Host, RunError, timers};
use crate::chain::tree::BlockIx;
use crate::execution::params::Pipeline;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::kernel::ids::NodeId;
use crate::net::message::MessageKind;
use std::ops::RangeInclusive;

/// A late block with less of a slot's stake behind it may be left out, per cent (`REORG_HEAD_WEIGHT_THRESHOLD`).
const REORG_HEAD_PERCENT: u128 = 20;
/// If its parent has more than this (`REORG_PARENT_WEIGHT_THRESHOLD`).
const REORG_PARENT_PERCENT: u128 = 160;

/// The protocol. The chain carries what its nodes remember.
#[derive(Clone, Copy, Debug, Default)]
pub struct Slotted;

impl Consensus for Slotted {
    fn start<D: Dissemination>(&mut self, chain: &mut Slots, host: &mut Host<'_, D>) {
        let boost = u128::from(chain.slot_weight()) * u128::from(chain.plan.boost_ppm) / 1_000_000;
        chain.slots.boost_stake = boost as u64;
        chain.slots.nodes = vec![state::Voter::FRESH; chain.nodes.len()];
        chain.schedule_slots(host, Moment::default(), 1..=chain.last_slot, true);
        for node in (0..chain.nodes.len() as u32).map(NodeId) {
            epochs::schedule(chain, host, Moment::default(), node);
        }
    }

    fn slot_start_ns(&self, chain: &Slots, slot: u32) -> Option<u64> {
        Some(u64::from(slot) * chain.plan.slot_ns)
    }

    fn timer<D: Dissemination>(
        &mut self,
        chain: &mut Slots,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        (timer, number): (u8, u32),
    ) -> Result<(), RunError> {
        match timer {
            timers::SLOT => chain.on_slot(host, now, node)?,
            timers::ATTEST => chain.on_attest(host, now, node),
            timers::PAYLOAD => chain.on_payload_deadline(host, now, node, number),
            timers::AGGREGATE => chain.on_aggregate_deadline(host, now, node, number),
            timers::INCLUSION => chain.publish_inclusion_list(host, now, node, number),
            timers::EPOCH => epochs::on_transition(chain, host, now, node),
            timers::COLLECT => attestations::aggregate(chain, host, now, node, number),
            timers::AGGREGATED => attestations::publish(chain, host, now, node, number),
            timers::COUNT => attestations::count(chain, now, node, number, now.time.0),
            other => unreachable!("nobody sets timer {other}"),
        }
        Ok(())
    }

    fn message<D: Dissemination>(
        &mut self,
        chain: &mut Slots,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        match number & PAYLOAD {
            0 => chain.on_vote(host, now, node, number),
            _ => chain.on_payload_vote(number & !PAYLOAD),
        }
    }

    fn item<D: Dissemination>(
        &mut self,
        chain: &mut Slots,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        chain.on_aggregate(host, now, node, number);
    }

    fn accepted<D: Dissemination>(
        &mut self,
        chain: &mut Slots,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        chain.adopt(host, now, node, ix);
        match chain.epochs {
            Some(_) => epochs::on_accepted(chain, now, node, ix),
            None => chain.close_quorum(node, ix, now, 0),
        }
    }

    fn executed<D: Dissemination>(
        &mut self,
        chain: &mut Slots,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        _: BlockIx,
    ) {
        let slot = chain.slot_at(now);
        let state = &mut chain.slots.nodes[node.index()];
        // Others may be executed at the same instant: it proposes once.
        if slot > 0 && state.late_slot == slot {
            state.late_slot = 0;
            host.timer(now, 0, node, timers::SLOT, chain.chain);
        }
    }

    fn keeps_messages(&self, chain: &Slots) -> bool {
        chain.keeps_vote_messages()
    }
}

impl Slots {
    /// Messages that carry votes are kept for the decomposition of time to finality.
    pub fn keeps_vote_messages(&self) -> bool {
        self.tracked
    }

    /// The weight of all votes of one slot in the fork choice.
    fn slot_weight(&self) -> u64 {
        self.epochs.as_ref().map_or(self.schedule.total_stake(), |own| own.attestations.per_slot())
    }

    /// Sets the timers of proposers and committees. A voter's timers set their successors up to the last slot, so they
    /// are only needed where there are none: `with_voters`.
    fn schedule_slots<D: Dissemination>(
        &self,
        host: &mut Host<'_, D>,
        now: Moment,
        slots: RangeInclusive<u32>,
        with_voters: bool,
    ) {
        let delay_ns =
            |slot: u32, offset_ns: u64| u64::from(slot) * self.plan.slot_ns + offset_ns - now.time.0;
        for slot in slots.clone() {
            let proposer = self.schedule.proposer(slot);
            if !host.fabric.is_down(proposer) && !self.publication.is_missed(&self.schedule, slot) {
                host.timer(now, delay_ns(slot, 0), proposer, timers::SLOT, self.chain);
            }
            blob_pool::schedule(self, host, now, slot);
        }
        let first = *slots.start();
        for node in self.voters().filter(|node| with_voters && !self.nodes[node.index()].down) {
            host.timer(now, delay_ns(first, self.votes_by_ns(first)), node, timers::ATTEST, self.chain);
            if let Some(due_ns) = self.payload_due_ns(first) {
                host.task_timer(now, delay_ns(first, due_ns), node, timers::PAYLOAD, (self.chain, DUE));
            }
        }
        self.schedule_inclusion_lists(host, now, slots);
    }

    /// Adds an unmeasured slot. Call it at the start of the last slot or of a later one, before that slot's events.
    pub(crate) fn add_slot<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment) {
        let has_paused = self.slot_at(now) > self.last_slot;
        self.last_slot = self.slot_at(now).max(self.last_slot + 1);
        self.schedule_slots(host, now, self.last_slot..=self.last_slot, has_paused);
        if let Some(users) = self.source.users_mut().filter(|_| !has_paused) {
            users.continue_until(self.last_slot);
        }
    }

    fn deadline_ns(&self, slot: u32) -> u64 {
        u64::from(slot) * self.plan.slot_ns + self.votes_by_ns(slot)
    }

    /// A slot begins at its proposer: build on the head.
    ///
    /// # Errors
    /// [`RunError`]: what the block should hold cannot be executed.
    pub fn on_slot<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
    ) -> Result<(), RunError> {
        let slot = self.slot_at(now);
        if self.is_behind(node, now) {
            return Ok(());
        }
        self.age(node, slot);
        let head = self.head(node);
        let parent = self.ground_for(node, slot, head);
        if self.is_obsolete(parent, node) {
            return Ok(());
        }
        let waits = self.pipeline != Pipeline::BeforeVoting && self.plan.payload.is_none();
        if waits && !self.is_ready(parent, node) {
            self.slots.nodes[node.index()].late_slot = slot;
            return Ok(());
        }
        self.slots.nodes[node.index()].late_slot = 0;
        let start_ns = u64::from(slot) * self.plan.slot_ns;
        self.propose(host, now, node, (slot, start_ns), parent).map(|_| ())
    }

    /// What weighed more in an earlier slot does so no longer.
    fn age(&mut self, node: NodeId, slot: u32) {
        let boosted = &mut self.slots.nodes[node.index()].boosted;
        if *boosted != GENESIS && self.ledger.id(*boosted).slot < slot {
            *boosted = GENESIS;
        }
    }

    /// What a proposer builds on: its head, unless that came late, few have voted for it, and its own block will outweigh
    /// it (`get_proposer_head`).
    fn ground_for(&self, node: NodeId, slot: u32, head: BlockIx) -> BlockIx {
        let (id, total) = (self.ledger.id(head), u128::from(self.slot_weight()));
        let Some(parent) = self.ledger.tree.parent(head).filter(|_| self.plan.boost_ppm > 0) else {
            return head;
        };
        let votes = |ix: BlockIx| u128::from(self.ledger.view(ix, node).votes) * 100;
        let is_late = self.ledger.accepted_ns(head, node) > self.deadline_ns(id.slot);
        let in_a_row = id.slot + 1 == slot && self.ledger.id(parent).slot + 1 == id.slot;
        let is_weak = votes(head) < total * REORG_HEAD_PERCENT;
        // What everybody holds final is strong, and its votes are no longer counted.
        let is_parent_strong = self.ledger.get(parent).closed || votes(parent) > total * REORG_PARENT_PERCENT;
        let is_allowed =
            || self.epochs.as_ref().is_none_or(|own| own.allows_reorg(&self.ledger.tree, head, slot));
        if is_late && in_a_row && is_weak && is_parent_strong && is_allowed() { parent } else { head }
    }

    /// A node makes a block its head, if it follows it, and votes for it if it is not too late.
    fn adopt<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment, node: NodeId, ix: BlockIx) {
        let current = self.slot_at(now);
        self.age(node, current);
        let is_timely = now.time.0 <= self.deadline_ns(current) && self.ledger.id(ix).slot == current;
        if self.plan.boost_ppm > 0 && is_timely && self.slots.nodes[node.index()].boosted == GENESIS {
            self.slots.nodes[node.index()].boosted = ix;
        }
        let parent = self.ledger.tree.parent(ix);
        let state = &mut self.nodes[node.index()];
        if parent == Some(state.head) {
            state.head = ix;
        } else {
            self.slots.nodes[node.index()].is_forked = true;
        }
        let slot = self.ledger.id(ix).slot;
        let in_time = now.time.0 <= self.deadline_ns(slot);
        let waits = self.epochs.as_ref().is_some_and(|own| own.attestations.waits(&self.schedule, node));
        if in_time && !waits && self.nodes[node.index()].voted_slot < slot && self.head(node) == ix {
            self.vote(host, now, node, ix, slot);
        }
    }

    /// The attestation deadline of the current slot at a node.
    pub fn on_attest<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment, node: NodeId) {
        let slot = self.slot_at(now);
        self.age(node, slot);
        if self.is_behind(node, now) {
            self.miss_votes(node, slot..=slot);
        } else if self.nodes[node.index()].voted_slot < slot {
            let head = self.head(node);
            self.vote(host, now, node, head, slot);
        }
        attestations::schedule_aggregates(self, host, now, node, slot);
        if slot < self.last_slot {
            let delay_ns = self.deadline_ns(slot + 1) - now.time.0;
            host.timer(now, delay_ns, node, timers::ATTEST, self.chain);
        }
    }

    fn vote<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        block: BlockIx,
        slot: u32,
    ) {
        if self.schedule.stake(node) == 0 {
            self.nodes[node.index()].voted_slot = slot;
            return;
        }
        let (number, index) = (self.next_vote(), self.votes.len());
        self.note_vote(Vote { voter: node, slot, block, cast_ns: now.time.0, message: None });
        if self.epochs.is_some() {
            if self.ledger.id(block).slot == slot {
                self.ledger.get_mut(block).votes_stake += self.schedule.stake(node);
            }
            return attestations::attest(self, host, now, node, (block, slot));
        }
        let aggregator = self.schedule.aggregator(slot, self.schedule.committee(node, slot));
        if aggregator == node {
            self.collect(host, now, node, number);
        } else {
            let bytes = self.plan.vote_bytes;
            let kind = MessageKind::Vote;
            let round = u64::from(slot);
            let message =
                host.fabric.send_direct(now, node, aggregator, kind, bytes, self.chain, number, round);
            self.votes[index].message = Some(message);
        }
    }
}
