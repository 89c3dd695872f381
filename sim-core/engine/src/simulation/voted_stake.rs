//! The stake that has voted for each block, kept up to date from snapshot to snapshot.

use super::past::{Past, votes_from};
use crate::chain::tree::BlockIx;
use crate::consensus::chain::Chain;
use sim_model::kernel::ids::NodeId;

/// Counts a chain's votes as its record does: a node counts once for a block, in however many slots it votes for it.
#[derive(Default)]
pub(super) struct VotedStake {
    /// How many entries of the chain's log are counted.
    seen_votes: usize,
    /// By position in the ledger: the stake, and a bit for each node that has voted.
    blocks: Vec<(u64, Vec<u64>)>,
}

impl VotedStake {
    /// Adds the votes that were cast since the last call.
    pub fn count(&mut self, chain: &Chain, past: Option<&Past>) {
        self.blocks.resize_with(chain.ledger.len(), || (0, vec![0; chain.duty.len().div_ceil(64)]));
        for vote in votes_from(past, chain, self.seen_votes) {
            let (stake, voters) = &mut self.blocks[vote.block as usize];
            let (word, bit) = (&mut voters[vote.voter as usize / 64], 1 << (vote.voter % 64));
            if *word & bit == 0 {
                *word |= bit;
                *stake += chain.schedule.stake(NodeId(vote.voter));
            }
        }
        self.seen_votes = chain.dropped_votes() + chain.votes.len();
    }

    /// The stake that has voted for a block.
    pub fn stake(&self, block: BlockIx) -> u64 {
        self.blocks[block.index()].0
    }
}
