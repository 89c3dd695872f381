//! What snapshots show of old blocks, for a run that is watched while it streams.
//!
//! Streaming frees votes and transactions. Their copies wait here, in a temporary file, until an observer asks for them.

use super::snapshot::Confirmation;
use crate::chain::tree::BlockIx;
use crate::consensus::chain::Chain;
use crate::consensus::votes::Vote;
use serde::{Deserialize, Serialize};
use sim_model::kernel::sorted::SortedMap;
use sim_model::records::record::TransactionRecord;
use sim_model::records::spool::file::{Segment, SpoolFile};
use std::io;
use std::ops::RangeInclusive;

/// A vote as snapshots need it.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Cast {
    pub voter: u32,
    pub slot: u32,
    pub block: u32,
    pub at_ns: u64,
    pub is_timely: bool,
}

impl Cast {
    fn of(chain: &Chain, vote: &Vote) -> Self {
        let &Vote { voter, slot, block, cast_ns, .. } = vote;
        Self { voter: voter.0, slot, block: block.0, at_ns: cast_ns, is_timely: chain.is_timely(vote) }
    }
}

/// The votes that one sweep freed.
#[derive(Clone)]
struct Votes {
    segment: Segment,
    /// The number of the first among all votes of the chain.
    first: usize,
    /// Votes are in the order in which they were cast, so these overlap with those of other sweeps.
    slots: RangeInclusive<u32>,
}

#[derive(Clone, Default)]
struct OfChain {
    votes: Vec<Votes>,
    /// The waits of the users whose transactions were freed.
    waits: Confirmation,
    /// The number of updates of `waits`.
    version: u32,
}

/// The past of all chains.
#[derive(Clone)]
pub(super) struct Past {
    file: SpoolFile,
    chains: SortedMap<u32, OfChain>,
}

impl Past {
    pub fn new(file: SpoolFile) -> Self {
        Self { file, chains: SortedMap::new() }
    }

    /// Takes the votes that a chain has just dropped.
    pub fn keep_votes(&mut self, chain: &Chain, votes: &[Vote]) -> io::Result<()> {
        let slots = || votes.iter().map(|vote| vote.slot);
        let Some((oldest, newest)) = slots().min().zip(slots().max()) else { return Ok(()) };
        let casts: Vec<Cast> = votes.iter().map(|vote| Cast::of(chain, vote)).collect();
        let (segment, first) = (self.file.append_values(&casts)?, chain.dropped_votes() - votes.len());
        let past = self.chains.entry(chain.chain).or_default();
        past.votes.push(Votes { segment, first, slots: oldest..=newest });
        Ok(())
    }

    /// Takes the transactions that a chain has just freed.
    pub fn keep_waits(&mut self, chain: &Chain, rows: &[TransactionRecord]) {
        let past = self.chains.entry(chain.chain).or_default();
        past.version += 1;
        let is_final = |block: u32| chain.ledger.get(BlockIx(block)).final_nodes > 0;
        for row in rows.iter().filter(|row| row.block.is_some_and(is_final)) {
            past.waits.add(row.region, row.submitted_ns, [row.included_ns, row.final_ns]);
        }
    }

    /// The waits of a chain's freed transactions, and a number that changes when they do.
    pub fn waits(&self, chain: u32) -> Option<(u32, &Confirmation)> {
        self.chains.get(&chain).map(|past| (past.version, &past.waits))
    }

    fn votes(&self, chain: &Chain) -> &[Votes] {
        self.chains.get(&chain.chain).map_or(&[], |past| &past.votes)
    }
}

/// A chain's votes from the one of this number on, whether they were freed or not.
pub(super) fn votes_from<'a>(
    past: Option<&'a Past>,
    chain: &'a Chain,
    number: usize,
) -> impl Iterator<Item = Cast> + 'a {
    let dropped = chain.dropped_votes();
    let freed = past.filter(|_| number < dropped).into_iter().flat_map(move |past| {
        let all = past.votes(chain);
        let from = all.partition_point(|sweep| sweep.first <= number).saturating_sub(1);
        all[from..].iter().flat_map(move |sweep| {
            past.file.read_values(sweep.segment).into_iter().skip(number.saturating_sub(sweep.first))
        })
    });
    freed.chain(chain.votes[number.saturating_sub(dropped)..].iter().map(|vote| Cast::of(chain, vote)))
}

/// A chain's votes in one slot.
pub(super) fn votes_in<'a>(
    past: Option<&'a Past>,
    chain: &'a Chain,
    slot: u32,
) -> impl Iterator<Item = Cast> + 'a {
    let freed = past.into_iter().flat_map(move |past| {
        let sweeps = past.votes(chain).iter().filter(move |sweep| sweep.slots.contains(&slot));
        sweeps.flat_map(|sweep| past.file.read_values::<Cast>(sweep.segment))
    });
    let held = chain.votes.iter().filter(move |vote| vote.slot == slot).map(|vote| Cast::of(chain, vote));
    freed.filter(move |vote| vote.slot == slot).chain(held)
}
