//! The sums that remain of votes which a long run has dropped from a chain's list.

use super::votes::Vote;
use crate::chain::schedule::Schedule;
use crate::chain::tree::BlockIx;
use crate::kernel::ids::NodeId;

/// What remains of the first votes of a chain.
#[derive(Clone, Debug, Default)]
pub(crate) struct OldVotes {
    /// Their number, which is that of the first vote in the list.
    pub count: u32,
    /// By node: its timely votes for blocks that were due, where views say when to vote.
    pub timely: Vec<u64>,
    /// By block: the stake of its voters, apart from those in `repeatable`.
    stake: Vec<u64>,
    /// Votes for blocks for which their voters may vote again.
    repeatable: Vec<(BlockIx, NodeId)>,
}

impl OldVotes {
    /// Adds `votes`. No later vote of a node is for a block before its entry in `oldest`.
    pub fn add(&mut self, votes: &[Vote], oldest: &[BlockIx], schedule: &Schedule) {
        self.count += votes.len() as u32;
        self.repeatable = self.distinct_with(votes);
        for (block, voter) in self.repeatable.extract_if(.., |(block, voter)| *block < oldest[voter.index()])
        {
            self.stake.resize(self.stake.len().max(block.index() + 1), 0);
            self.stake[block.index()] += schedule.stake(voter);
        }
    }

    /// For each of `blocks`: the stake of all who voted for it, here or in `later`. Each voter counts once.
    pub fn stake_with(&self, later: &[Vote], blocks: usize, schedule: &Schedule) -> Vec<u64> {
        let mut stake = self.stake.clone();
        stake.resize(blocks, 0);
        for (block, voter) in self.distinct_with(later) {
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
