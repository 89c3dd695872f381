//! The latest message of every validator as a node knows it, and the weight that these give to blocks.
//!
//! Nodes keep no table of validators, which would take quadratic memory. Latest messages are read from the shared aggregates when a
//! decision needs them, and nodes that have counted the same aggregates share the result.

use super::casper::EpochCheckpoint;
use super::fork_choice::Knowledge;
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::Ledger;
use crate::consensus::signers::{Ballot, Signers};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use std::ops::Range;
use std::sync::Arc;

/// The maximum number of cached results.
const KEPT: usize = 32;

/// Ballots with the weight of the signers whose latest message they are. A cohort is reduced to its turn.
pub(super) type Latest = Arc<[(Ballot, u64)]>;

/// The inputs that determine the latest messages: the checkpoint of the balances, and the aggregates that count.
type Key = (Option<(i64, BlockIx)>, Vec<u32>);

/// Recent results.
#[derive(Clone, Debug, Default)]
pub(super) struct LatestMessages(Vec<(Key, Latest)>);

impl LatestMessages {
    /// The latest messages among those of `slots`, weighed by the balances of a checkpoint, or else by stake. A message waits until
    /// the node `has` its block, and the payload that it votes for.
    pub fn latest(
        &mut self,
        known: &Knowledge<'_>,
        slots: Range<u32>,
        weights: Option<&EpochCheckpoint>,
        has: impl Fn(BlockIx) -> bool,
    ) -> Latest {
        let (pool, mut last) = (known.pool, None);
        let mut counts = |Ballot { block, is_full, .. }| {
            // Neighbours mostly vote alike.
            last.take_if(|(vote, _)| *vote != (block, is_full));
            let is_known = || has(block) && (!is_full || known.ledger.is_verified(block, known.node));
            last.get_or_insert_with(|| ((block, is_full), is_known())).1
        };
        let counted = pool.counted_by(known.node, slots).filter(|(_, aggregate)| counts(aggregate.ballot));
        let key = (weights.map(EpochCheckpoint::id), counted.map(|(number, _)| number).collect::<Vec<_>>());
        if let Some((_, latest)) = self.0.iter().rev().find(|(other, _)| *other == key) {
            return Arc::clone(latest);
        }
        let mut aggregates: Vec<_> = key.1.iter().filter_map(|number| pool.get(*number)).collect();
        aggregates.sort_by_key(|aggregate| std::cmp::Reverse(aggregate.ballot.slot));
        let beacon =
            known.epochs.zip(weights).map(|(epochs, checkpoint)| (epochs.validators(), &checkpoint.balances));
        let (mut seen, mut latest) = (SortedMap::<u32, Signers>::new(), SortedMap::<Ballot, u64>::new());
        for aggregate in aggregates {
            let (cohort, seen) = (aggregate.ballot.cohort, seen.entry(aggregate.ballot.cohort).or_default());
            let weight = |signer: u32| match beacon {
                Some((validators, balances)) => {
                    balances.of_gwei(validators, validators.group_of(cohort, signer))
                }
                None => known.schedule.stake(NodeId(signer)),
            };
            let gained: u64 =
                aggregate.signers.iter().filter(|signer| seen.insert(*signer, 0)).map(weight).sum();
            let turn = beacon.map_or(0, |(validators, _)| validators.message(cohort, 0).0);
            *latest.entry(Ballot { cohort: turn, ..aggregate.ballot }).or_default() += gained;
        }
        if self.0.len() == KEPT {
            self.0.remove(0);
        }
        let latest: Latest = latest.into_iter().collect();
        self.0.push((key, Arc::clone(&latest)));
        latest
    }
}

/// The weight behind a block.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Weight {
    pub total: u64,
    /// The parts of it that are for the block without its payload, and with it. Votes of its own slot are for neither.
    pub by_payload: [u64; 2],
}

/// The weights of a block and of all later ones.
pub(super) struct Weights {
    first: BlockIx,
    blocks: Vec<Weight>,
}

impl Weights {
    /// `boost` is a block with further weight.
    pub fn of(ledger: &Ledger, first: BlockIx, latest: &Latest, boost: Option<(BlockIx, u64)>) -> Self {
        let mut blocks = vec![Weight::default(); ledger.len() - first.index()];
        let place = |ix: BlockIx| ix.index().checked_sub(first.index());
        for (ballot, weight) in latest.iter() {
            let Some(at) = place(ballot.block) else { continue };
            blocks[at].total += weight;
            if ledger.id(ballot.block).slot < ballot.slot {
                blocks[at].by_payload[usize::from(ballot.is_full)] += weight;
            }
        }
        if let Some((at, weight)) = boost.and_then(|(ix, weight)| Some((place(ix)?, weight))) {
            blocks[at].total += weight;
        }
        // Children come after their parents.
        for at in (1..blocks.len()).rev() {
            let (ix, total) = (BlockIx(first.0 + at as u32), blocks[at].total);
            if let Some(parent) = place(ledger.parent(ix)) {
                blocks[parent].total += total;
                blocks[parent].by_payload[usize::from(ledger.extends_payload(ix))] += total;
            }
        }
        Self { first, blocks }
    }

    pub fn get(&self, ix: BlockIx) -> Weight {
        self.blocks[ix.index() - self.first.index()]
    }
}
