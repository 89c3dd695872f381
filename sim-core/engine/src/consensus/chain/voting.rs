//! The accounting of votes under any protocol: which are due, which are timely, and the sums that remain of dropped ones.

use crate::chain::schedule::Schedule;
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::Ledger;
use crate::consensus::votes::Vote;
use sim_model::consensus::params::SlotsPlan;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedSet;
use sim_model::kernel::time::{SimDuration, SimTime};
use std::ops::RangeInclusive;

/// A node's record of votes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Duty {
    /// Votes the node should have cast for the slot's block.
    pub due: u64,
    /// Votes it cast for it before the deadline.
    pub timely: u64,
}

/// The changes of a deadline, each with the first slot in which it holds.
#[derive(Clone, Debug, Default)]
pub(super) struct DeadlineChanges(Vec<(u32, SimDuration)>);

impl DeadlineChanges {
    /// Changes the deadline from the slot after the next on, whose timers are not set yet.
    pub fn push(&mut self, plan: &SlotsPlan, now: SimTime, due: SimDuration) {
        self.0.push(((now.0 / plan.slot_ns) as u32 + 2, due));
    }

    /// The deadline in a slot; `None` if it has not been changed.
    pub fn at(&self, slot: u32) -> Option<SimDuration> {
        self.0.iter().rev().find(|(from, _)| *from <= slot).map(|(_, due)| *due)
    }
}

/// The accounting of a chain's votes.
#[derive(Clone, Debug)]
pub(in crate::consensus) struct Voting {
    measured: RangeInclusive<u32>,
    deadline: DeadlineChanges,
    /// By node: the last slot in which it has voted or missed its vote.
    last_slot: Vec<u32>,
    /// The number of votes that a long run has dropped, which is the number of the first one in the list.
    dropped: u32,
    /// By node: its dropped votes that were due and timely, under a protocol with views.
    dropped_timely: Vec<u64>,
    /// By block: the stake of its dropped voters, apart from those in `repeatable`.
    dropped_stake: Vec<u64>,
    /// Dropped votes for blocks for which their voters may vote again.
    repeatable: Vec<(BlockIx, NodeId)>,
}

impl Voting {
    pub fn new(nodes: u32, measured: RangeInclusive<u32>) -> Self {
        Self {
            measured,
            deadline: DeadlineChanges::default(),
            last_slot: vec![0; nodes as usize],
            dropped: 0,
            dropped_timely: Vec::new(),
            dropped_stake: Vec::new(),
            repeatable: Vec::new(),
        }
    }

    /// The slots that count in the statistics.
    pub fn measured(&self) -> &RangeInclusive<u32> {
        &self.measured
    }

    /// When the votes of a slot are due after its start.
    pub fn due(&self, plan: &SlotsPlan, slot: u32) -> SimDuration {
        self.deadline.at(slot).unwrap_or(SimDuration(plan.attest_by_ns))
    }

    pub fn set_due(&mut self, plan: &SlotsPlan, now: SimTime, due: SimDuration) {
        self.deadline.push(plan, now, due);
    }

    fn deadline_of(&self, plan: &SlotsPlan, ledger: &Ledger, ix: BlockIx) -> SimTime {
        ledger.slot_start(ix) + self.due(plan, ledger.id(ix).slot)
    }

    /// Whether a vote is for its slot's own block, and was cast before the deadline.
    pub fn is_timely(&self, plan: &SlotsPlan, ledger: &Ledger, vote: &Vote) -> bool {
        ledger.id(vote.block).slot == vote.slot
            && SimTime(vote.cast_ns) <= self.deadline_of(plan, ledger, vote.block)
    }

    /// Whether votes for a block count in a run that ends at `end`.
    fn counts(&self, plan: &SlotsPlan, ledger: &Ledger, ix: BlockIx, end: SimTime) -> bool {
        self.measured.contains(&ledger.id(ix).slot)
            && (ledger.get(ix).final_nodes > 0 || self.deadline_of(plan, ledger, ix) < end)
    }

    /// Whether a node is done with a slot.
    pub fn has_voted(&self, node: NodeId, slot: u32) -> bool {
        self.last_slot[node.index()] >= slot
    }

    /// A node is done with a slot, although nothing was due.
    pub fn skip(&mut self, node: NodeId, slot: u32) {
        self.last_slot[node.index()] = slot;
    }

    /// Adds a vote to its voter's record.
    pub fn note(&mut self, plan: &SlotsPlan, ledger: &Ledger, vote: &Vote, duty: &mut Duty) {
        self.last_slot[vote.voter.index()] = vote.slot;
        if self.measured.contains(&vote.slot) {
            duty.due += 1;
            duty.timely += u64::from(self.is_timely(plan, ledger, vote));
        }
    }

    /// Adds the votes that a node with stake has not cast in some slots to its record.
    pub fn miss(&mut self, node: NodeId, slots: RangeInclusive<u32>, duty: &mut Duty) {
        let last = &mut self.last_slot[node.index()];
        let from = (*last + 1).max(*self.measured.start()).max(*slots.start());
        let to = *self.measured.end().min(slots.end());
        if from <= to {
            duty.due += u64::from(to - from + 1);
            *last = to;
        }
    }

    /// The records at the end of a run in which a vote was due in every measured slot with a block. Votes for a block that is
    /// neither final nor past its deadline are censored: they count neither as due nor as timely.
    pub fn duty_by_views(
        &self,
        plan: &SlotsPlan,
        ledger: &Ledger,
        schedule: &Schedule,
        votes: &[Vote],
        end: SimTime,
    ) -> Vec<Duty> {
        let counts = |ix: BlockIx| self.counts(plan, ledger, ix, end);
        let due = ledger
            .handles()
            .filter(|ix| counts(*ix))
            .map(|ix| ledger.id(ix).slot)
            .collect::<SortedSet<_>>()
            .len() as u64;
        let duty_of = |node: usize| Duty {
            due: if schedule.stake(NodeId(node as u32)) > 0 { due } else { 0 },
            timely: self.dropped_timely.get(node).copied().unwrap_or(0),
        };
        let mut duty: Vec<Duty> = (0..self.last_slot.len()).map(duty_of).collect();
        for vote in votes.iter().filter(|vote| counts(vote.block) && self.is_timely(plan, ledger, vote)) {
            duty[vote.voter.index()].timely += 1;
        }
        duty
    }

    pub fn dropped(&self) -> u32 {
        self.dropped
    }

    /// How many of the first `votes` are from slots that ended before the block `open`.
    pub fn count_old(
        &self,
        plan: &SlotsPlan,
        ledger: &Ledger,
        votes: &[Vote],
        open: BlockIx,
        now: SimTime,
    ) -> usize {
        let first_slot = ledger.handles().skip(open.index()).map(|ix| ledger.id(ix).slot).min().unwrap_or(0);
        let is_old =
            |vote: &&Vote| vote.slot + 1 < first_slot && self.deadline_of(plan, ledger, vote.block) < now;
        votes.iter().take_while(is_old).count()
    }

    /// Sums up votes that are to be dropped. No later vote of a node is for a block before its entry in `oldest`.
    pub fn summarise(
        &mut self,
        plan: &SlotsPlan,
        ledger: &Ledger,
        schedule: &Schedule,
        votes: &[Vote],
        oldest: &[BlockIx],
        now: SimTime,
    ) {
        self.dropped += votes.len() as u32;
        self.dropped_timely.resize(oldest.len(), 0);
        for vote in votes {
            let is_timely = self.counts(plan, ledger, vote.block, now) && self.is_timely(plan, ledger, vote);
            self.dropped_timely[vote.voter.index()] += u64::from(is_timely);
        }
        self.repeatable = self.distinct_with(votes);
        self.dropped_stake.resize(ledger.len(), 0);
        for (block, voter) in self.repeatable.extract_if(.., |(block, voter)| *block < oldest[voter.index()])
        {
            self.dropped_stake[block.index()] += schedule.stake(voter);
        }
    }

    /// By block: the stake of all its voters, in dropped votes or in `votes`. Each voter counts once.
    pub fn stake_by_block(&self, ledger: &Ledger, schedule: &Schedule, votes: &[Vote]) -> Vec<u64> {
        let mut stake = self.dropped_stake.clone();
        stake.resize(ledger.len(), 0);
        for (block, voter) in self.distinct_with(votes) {
            stake[block.index()] += schedule.stake(voter);
        }
        stake
    }

    fn distinct_with(&self, votes: &[Vote]) -> Vec<(BlockIx, NodeId)> {
        let mut all = self.repeatable.clone();
        all.extend(votes.iter().map(|vote| (vote.block, vote.voter)));
        all.sort_unstable();
        all.dedup();
        all
    }
}
