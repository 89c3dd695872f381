//! From votes to finality: aggregators collect their committee's votes and publish, and nodes count the signers that they see.

use crate::chain::schedule::Schedule;
use crate::chain::tree::BlockIx;
use crate::consensus::chain::{ChainContext, TRACKED_NODES_MAX};
use crate::consensus::ledger::{GENESIS, Ledger, View};
use crate::consensus::signers::{AggregatePool, Ballot, Signers};
use crate::consensus::votes::{Aggregate, AggregateTrigger, Vote};
use crate::execution::host::SlotTimer;
use sim_model::consensus::voting_rules::two_thirds;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::SimDuration;
use sim_model::net::message::MessageKind;

/// The number of an aggregator's timer. It has room for 4,096 committees, and repeats only after 2^20 slots.
fn timer_number(slot: u32, committee: u32) -> u32 {
    slot << 12 | committee
}

/// Whether the first arrivals of aggregates are kept in a network of this size.
pub(super) fn is_tracked(nodes: usize) -> bool {
    nodes <= TRACKED_NODES_MAX as usize
}

/// The votes of one committee for one block at its aggregator.
#[derive(Clone, Debug, Default)]
struct Collected {
    all: Signers,
    unpublished: Signers,
}

/// An aggregate that is to be published.
pub(super) struct PendingAggregate {
    ballot: Ballot,
    signers: Signers,
    trigger: AggregateTrigger,
}

/// The state of the aggregators.
#[derive(Clone, Debug, Default)]
pub struct Aggregation {
    /// By aggregator and the number of its timer: the slot, and the votes.
    collections: SortedMap<(NodeId, u32), (u32, SortedMap<Ballot, Collected>)>,
    /// By slot: the stake of every committee.
    committee_stake: SortedMap<u32, Vec<u64>>,
    pub(super) pool: AggregatePool,
    /// By open block, node and a slot after the block's own: the stake of that slot's votes that the node has seen.
    later_votes: SortedMap<(BlockIx, NodeId, u32), u64>,
}

impl Aggregation {
    /// A vote reached its aggregator. Returns the aggregate if the vote completes two thirds of the committee.
    pub(super) fn collect(
        &mut self,
        cx: &mut ChainContext<'_>,
        number: u32,
        vote: Vote,
    ) -> Option<PendingAggregate> {
        let (Vote { voter, slot, block, is_full, .. }, schedule) = (vote, cx.schedule);
        let deadline = cx.slot_start(slot) + SimDuration(cx.plan.aggregate_by_ns);
        if cx.now.time > deadline {
            return None;
        }
        let committee = schedule.committee(voter, slot);
        let timer = timer_number(slot, committee);
        let (_, collection) = self.collections.entry((cx.node, timer)).or_insert_with(|| {
            cx.timer_at(cx.node, deadline, SlotTimer::Aggregate, timer);
            (slot, SortedMap::new())
        });
        let ballot = Ballot { slot, block, is_full, cohort: 0 };
        let Collected { all, unpublished } = collection.entry(ballot).or_default();
        let before = all.weight();
        if all.insert(voter.0, schedule.stake(voter)) {
            unpublished.insert(voter.0, schedule.stake(voter));
        }
        let stakes = self.committee_stake.entry(slot).or_insert_with(|| {
            let mut stakes = vec![0; schedule.committees() as usize];
            for node in cx.core.nodes.ids() {
                stakes[schedule.committee(node, slot) as usize] += schedule.stake(node);
            }
            stakes
        });
        let quorum = two_thirds(stakes[committee as usize]);
        (before < quorum && all.weight() >= quorum).then(|| PendingAggregate {
            ballot,
            signers: std::mem::take(unpublished),
            trigger: AggregateTrigger::Quorum(number),
        })
    }

    /// An aggregator's deadline has come. Returns aggregates of the votes that it has not published.
    pub(super) fn close(&mut self, node: NodeId, number: u32) -> Vec<PendingAggregate> {
        let Some((slot, collection)) = self.collections.remove(&(node, number)) else { return Vec::new() };
        self.committee_stake.retain(|other, _| *other >= slot);
        let draft = |(ballot, votes): (Ballot, Collected)| PendingAggregate {
            ballot,
            signers: votes.unpublished,
            trigger: AggregateTrigger::Deadline,
        };
        collection.into_iter().map(draft).filter(|draft| draft.signers.weight() > 0).collect()
    }

    /// An aggregator went down and loses what it had collected.
    pub(in crate::consensus) fn abandon(&mut self, node: NodeId, number: u32) {
        self.collections.remove(&(node, number));
    }

    /// The node publishes an aggregate under the chain's next number.
    pub(super) fn publish(
        &mut self,
        cx: &mut ChainContext<'_>,
        number: u32,
        draft: PendingAggregate,
    ) -> Aggregate {
        let PendingAggregate { ballot: ballot @ Ballot { slot, block, .. }, signers, trigger } = draft;
        let (stake, nodes) = (signers.weight(), cx.core.nodes.count());
        let inserted = self.pool.insert(ballot, signers);
        debug_assert_eq!(inserted, number);
        cx.ledger.get_mut(block).votes_stake += stake;
        let members = (nodes as u64).div_ceil(u64::from(cx.plan.committees.max(1)));
        let item = cx.create_item(
            MessageKind::Aggregate,
            number,
            cx.plan.aggregate_bytes + members.div_ceil(8),
            is_tracked(nodes),
        );
        cx.publish(item);
        let item = is_tracked(nodes).then_some(item);
        Aggregate { slot, block, stake, aggregator: cx.node, published_ns: cx.now.time.0, trigger, item }
    }

    /// A node adds the stake of an aggregate's signers to the block, apart from those that it has counted for that slot.
    pub(super) fn count(
        &mut self,
        ledger: &mut Ledger,
        schedule: &Schedule,
        node: NodeId,
        number: u32,
        aggregate: &Aggregate,
    ) {
        let &Aggregate { slot, block, .. } = aggregate;
        let gained = self.pool.count(number, node, |signer| schedule.stake(NodeId(signer)));
        if let Some(view) = ledger.view_mut(block, node) {
            view.votes += gained;
            if slot > ledger.id(block).slot && block != GENESIS {
                *self.later_votes.entry((block, node, slot)).or_default() += gained;
            }
        }
    }

    /// Whether a node has accepted a block that is not final for it, and seen two thirds of the stake vote for it in one slot.
    pub(super) fn has_new_quorum(
        &self,
        ledger: &Ledger,
        schedule: &Schedule,
        node: NodeId,
        block: BlockIx,
    ) -> bool {
        let quorum = two_thirds(schedule.total_stake());
        let View { votes, final_ns, .. } = ledger.view(block, node);
        if votes < quorum || final_ns > 0 || !ledger.is_accepted(block, node) {
            return false;
        }
        // Validators vote for the same block again if no other follows, so `votes` may count each in several slots.
        let later =
            self.later_votes.range((block, node, 0)..=(block, node, u32::MAX)).map(|(_, stake)| *stake);
        later.clone().fold(votes - later.sum::<u64>(), u64::max) >= quorum
    }

    /// Forgets the quorums of a block that is being closed.
    pub(in crate::consensus) fn forget(&mut self, block: BlockIx) {
        self.later_votes.retain(|(other, ..), _| *other != block);
    }
}

#[cfg(test)]
mod tests {
    use super::timer_number;
    use sim_model::kernel::sorted::SortedSet;

    #[test]
    fn the_committees_of_neighbouring_slots_have_timers_of_their_own() {
        let slots = [0, 1, 2, 3, (1 << 20) + 4];
        let all = slots.iter().flat_map(|slot| (0..4_096).map(|committee| timer_number(*slot, committee)));
        assert_eq!(all.collect::<SortedSet<_>>().len(), slots.len() * 4_096);
    }
}
