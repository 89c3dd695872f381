//! From votes to finality: aggregators collect their committee's votes and publish, nodes add up what they see.

use super::Slots;
use crate::chain::tree::BlockIx;
use crate::consensus::chain::two_thirds;
use crate::consensus::ledger::View;
use crate::consensus::votes::{Aggregate, Collection, Trigger};
use crate::consensus::{Host, timers};
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::kernel::ids::NodeId;
use crate::net::message::MessageKind;
use std::collections::BTreeMap;

/// What aggregators hold.
#[derive(Clone, Debug, Default)]
pub struct Aggregation {
    /// By slot and committee.
    collections: BTreeMap<(u32, u32), Collection>,
    /// By slot: the stake of every committee.
    committee_stake: BTreeMap<u32, Vec<u64>>,
    /// By open block, node and a slot after the block's own: the stake of that slot's votes that the node has seen.
    later_votes: BTreeMap<(BlockIx, NodeId, u32), u64>,
}

impl Aggregation {
    /// The most stake that a node has seen vote for a block in one slot, given the sum over all slots. Validators vote
    /// for the same block again if no other follows, so that sum may count each of them several times.
    fn most_in_one_slot(&self, block: BlockIx, node: NodeId, sum: u64) -> u64 {
        let later =
            self.later_votes.range((block, node, 0)..=(block, node, u32::MAX)).map(|(_, stake)| *stake);
        later.clone().fold(sum - later.sum::<u64>(), u64::max)
    }

    /// Forgets the collection that a timer of an aggregator names.
    pub(super) fn abandon(&mut self, number: u32) {
        self.collections.remove(&(number >> 10, number & 0x3ff));
    }

    /// Forgets the votes for a block that was closed.
    pub(super) fn forget(&mut self, block: BlockIx) {
        self.later_votes.retain(|(own, ..), _| *own != block);
    }
}

impl Slots {
    /// A vote reached its aggregator.
    pub fn on_vote<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        self.collect(host, now, node, number);
    }

    pub(super) fn collect<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        let Some(vote) = self.vote_of(number) else { return };
        let committee = self.schedule.committee(vote.voter, vote.slot);
        let key = (vote.slot, committee);
        let close_ns = u64::from(vote.slot) * self.plan.slot_ns + self.plan.aggregate_by_ns;
        if now.time.0 > close_ns {
            return;
        }
        if !self.slots.aggregation.collections.contains_key(&key) {
            let task = (self.chain, vote.slot << 10 | committee);
            host.task_timer(now, close_ns - now.time.0, node, timers::AGGREGATE, task);
        }
        let collection = self.slots.aggregation.collections.entry(key).or_default();
        if collection.closed {
            return;
        }
        let tally = collection.tallies.entry(vote.block).or_default();
        tally.stake += self.schedule.stake(vote.voter);
        let tally = *tally;
        let quorum = two_thirds(self.committee_stake(vote.slot, committee));
        if tally.published == 0 && tally.stake >= quorum {
            self.publish_aggregate(host, now, node, key, vote.block, Trigger::Quorum(number));
        }
    }

    fn committee_stake(&mut self, slot: u32, committee: u32) -> u64 {
        let schedule = &self.schedule;
        let nodes = self.nodes.len() as u32;
        let stakes = self.slots.aggregation.committee_stake.entry(slot).or_insert_with(|| {
            let mut stakes = vec![0; schedule.committees() as usize];
            for node in (0..nodes).map(NodeId) {
                stakes[schedule.committee(node, slot) as usize] += schedule.stake(node);
            }
            stakes
        });
        stakes[committee as usize]
    }

    /// An aggregator's deadline: publish what has not been published.
    pub fn on_aggregate_deadline<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        let key = (number >> 10, number & 0x3ff);
        let Some(collection) = self.slots.aggregation.collections.get_mut(&key) else { return };
        collection.closed = true;
        let blocks: Vec<BlockIx> = collection.tallies.keys().copied().collect();
        for block in blocks {
            self.publish_aggregate(host, now, node, key, block, Trigger::Deadline);
        }
        self.slots.aggregation.collections.remove(&key);
        self.slots.aggregation.committee_stake.retain(|slot, _| *slot >= key.0);
    }

    fn publish_aggregate<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        key: (u32, u32),
        block: BlockIx,
        trigger: Trigger,
    ) {
        let collection = self.slots.aggregation.collections.get_mut(&key).expect("an open collection");
        let tally = collection.tallies.get_mut(&block).expect("a tally of the collection");
        let stake = tally.stake - tally.published;
        if stake == 0 {
            return;
        }
        tally.published = tally.stake;
        self.ledger.get_mut(block).votes_stake += stake;
        let number = self.aggregates.len() as u32;
        let members = (self.nodes.len() as u64).div_ceil(u64::from(self.plan.committees.max(1)));
        let bytes = self.plan.aggregate_bytes + members.div_ceil(8);
        let sequence = self.next_item(node);
        let kind = MessageKind::Aggregate;
        let item =
            host.fabric.create_item(now, node, sequence, kind, self.chain, number, bytes, self.tracked);
        self.aggregates.push(Aggregate {
            slot: key.0,
            block,
            stake,
            aggregator: node,
            published_ns: now.time.0,
            trigger,
            item: self.tracked.then_some(item),
        });
        host.publish(now, node, item);
        self.on_aggregate(host, now, node, number);
    }

    pub(super) fn on_aggregate<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        let Aggregate { block, stake, slot, .. } = self.aggregates[number as usize];
        host.fabric.witness(node, now.time.0 ^ stake.rotate_left(40));
        if let Some(view) = self.ledger.view_mut(block, node) {
            view.votes += stake;
            if slot > self.ledger.id(block).slot && block != BlockIx::GENESIS {
                *self.slots.aggregation.later_votes.entry((block, node, slot)).or_default() += stake;
            }
        }
        self.close_quorum(node, block, now, number + 1);
    }

    /// Makes a block final for a node if it has accepted it and seen two thirds of the stake vote for it in one slot, and
    /// with it its ancestors.
    pub(super) fn close_quorum(&mut self, node: NodeId, block: BlockIx, now: Moment, closing_aggregate: u32) {
        let quorum = two_thirds(self.schedule.total_stake());
        let View { votes, final_ns, .. } = self.ledger.view(block, node);
        if votes < quorum || final_ns > 0 || !self.ledger.is_accepted(block, node) {
            return;
        }
        if self.slots.aggregation.most_in_one_slot(block, node, votes) >= quorum {
            self.finalise(node, block, now, closing_aggregate, block);
        }
    }
}
