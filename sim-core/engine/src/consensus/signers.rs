//! The signers of aggregates, and which signers each node has counted.
//!
//! A signer is a number: a node, or a group of validators whose attestations travel as one message. Nodes keep no sets of
//! signers, which would take quadratic memory. Each aggregate instead has one bit per node that has counted it.

use crate::chain::tree::BlockIx;
use sim_model::kernel::ids::NodeId;
use std::collections::VecDeque;
use std::ops::Range;

/// No aggregate is published this many slots after its own.
const DELAY_SLOTS_MAX: u32 = 8;

/// A set of small numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Bits(Vec<u64>);

impl Bits {
    /// Returns whether the number is new.
    #[inline]
    pub fn insert(&mut self, number: u32) -> bool {
        let (at, bit) = (number as usize / 64, 1 << (number % 64));
        if at >= self.0.len() {
            self.0.resize(at + 1, 0);
        }
        let is_new = self.0[at] & bit == 0;
        self.0[at] |= bit;
        is_new
    }

    pub fn contains(&self, number: u32) -> bool {
        self.0.get(number as usize / 64).is_some_and(|word| word >> (number % 64) & 1 == 1)
    }
}

/// A set of signers, and the sum of their weights.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Signers {
    members: Bits,
    weight: u64,
}

impl Signers {
    /// Adds a signer, unless it is present. Returns whether it is new.
    pub fn insert(&mut self, signer: u32, weight: u64) -> bool {
        let is_new = self.members.insert(signer);
        self.weight += if is_new { weight } else { 0 };
        is_new
    }

    pub fn weight(&self) -> u64 {
        self.weight
    }

    /// The signers in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = u32> {
        (0..).zip(&self.members.0).flat_map(|(at, word): (u32, &u64)| {
            let rests = std::iter::successors(Some(*word), |rest| Some(rest & rest.wrapping_sub(1)));
            rests.take_while(|rest| *rest != 0).map(move |rest| at * 64 + rest.trailing_zeros())
        })
    }

    pub fn contains(&self, signer: u32) -> bool {
        self.members.contains(signer)
    }

    fn overlaps(&self, other: &Self) -> bool {
        self.members.0.iter().zip(&other.members.0).any(|(a, b)| a & b != 0)
    }
}

/// What the signers of an aggregate have voted for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Ballot {
    pub slot: u32,
    pub block: BlockIx,
    /// Whether they vote for the payload of an earlier block too.
    pub is_full: bool,
    /// The same number is the same signer only within a cohort.
    pub cohort: u32,
}

#[derive(Clone, Debug)]
pub(super) struct AggregateEntry {
    pub ballot: Ballot,
    pub signers: Signers,
    /// The other aggregates with this ballot that share a signer with it.
    overlapping: Vec<u32>,
    counted_by: Bits,
}

impl AggregateEntry {
    pub fn is_counted_by(&self, node: NodeId) -> bool {
        self.counted_by.contains(node.0)
    }
}

/// The recent aggregates of a chain, numbered in the order of insertion.
#[derive(Clone, Debug, Default)]
pub(super) struct AggregatePool {
    first: u32,
    entries: VecDeque<AggregateEntry>,
}

impl AggregatePool {
    /// Adds an aggregate, and returns its number.
    pub fn insert(&mut self, ballot: Ballot, signers: Signers) -> u32 {
        let (number, mut overlapping) = (self.first + self.entries.len() as u32, Vec::new());
        let all = (self.first..number).zip(&mut self.entries).rev();
        for (other, entry) in all.take_while(|(_, entry)| entry.ballot.slot + DELAY_SLOTS_MAX > ballot.slot) {
            if entry.ballot == ballot && entry.signers.overlaps(&signers) {
                entry.overlapping.push(number);
                overlapping.push(other);
            }
        }
        self.entries.push_back(AggregateEntry { ballot, signers, overlapping, counted_by: Bits::default() });
        number
    }

    /// An aggregate; `None` if it was forgotten.
    pub fn get(&self, number: u32) -> Option<&AggregateEntry> {
        self.entries.get(number.checked_sub(self.first)? as usize)
    }

    pub fn iter(&self) -> impl Iterator<Item = (u32, &AggregateEntry)> {
        (self.first..).zip(&self.entries)
    }

    /// The aggregates of some slots that a node has counted.
    pub fn counted_by(
        &self,
        node: NodeId,
        slots: Range<u32>,
    ) -> impl Iterator<Item = (u32, &AggregateEntry)> {
        let skipped = self.entries.partition_point(|entry| entry.ballot.slot + DELAY_SLOTS_MAX < slots.start);
        let rest = (self.first + skipped as u32..).zip(self.entries.range(skipped..));
        rest.filter(move |(_, entry)| slots.contains(&entry.ballot.slot) && entry.is_counted_by(node))
    }

    /// A node has an aggregate. Returns whether that is new.
    pub fn mark(&mut self, number: u32, node: NodeId) -> bool {
        let entry = number.checked_sub(self.first).and_then(|at| self.entries.get_mut(at as usize));
        entry.is_some_and(|entry| entry.counted_by.insert(node.0))
    }

    /// A node counts an aggregate. Returns the weight of the signers that it had not counted for that ballot.
    pub fn count(&mut self, number: u32, node: NodeId, weight_of: impl Fn(u32) -> u64) -> u64 {
        if !self.mark(number, node) {
            return 0;
        }
        let entry = self.get(number).expect("just marked");
        if entry.overlapping.is_empty() {
            return entry.signers.weight;
        }
        let others = entry.overlapping.iter().filter_map(|other| self.get(*other));
        let counted: Vec<&AggregateEntry> = others.filter(|other| other.is_counted_by(node)).collect();
        let is_new = |signer: &u32| !counted.iter().any(|other| other.signers.contains(*signer));
        entry.signers.iter().filter(is_new).map(weight_of).sum()
    }

    /// The ballots of a signer among the aggregates that a node has counted.
    pub fn ballots(&self, node: NodeId, signer: u32) -> impl Iterator<Item = Ballot> {
        let counted = self.counted_by(node, 0..u32::MAX);
        counted.filter(move |(_, entry)| entry.signers.contains(signer)).map(|(_, entry)| entry.ballot)
    }

    /// Forgets the oldest aggregates as long as they are obsolete. A gap would revive the votes that it had replaced.
    pub fn forget(&mut self, is_obsolete: impl Fn(Ballot) -> bool) {
        while self.entries.front().is_some_and(|entry| is_obsolete(entry.ballot)) {
            self.entries.pop_front();
            self.first += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Signer n has the weight n.
    fn pool(aggregates: &[(u32, u32, std::ops::RangeInclusive<u32>)]) -> AggregatePool {
        let mut pool = AggregatePool::default();
        for (slot, block, members) in aggregates {
            let mut signers = Signers::default();
            for signer in members.clone().chain(members.clone()) {
                signers.insert(signer, signer.into());
            }
            pool.insert(Ballot { slot: *slot, block: BlockIx(*block), is_full: false, cohort: 0 }, signers);
        }
        pool
    }

    #[test]
    fn overlapping_aggregates_count_each_signer_once_in_any_order() {
        let sum = |from: u64, to: u64| (from + to) * (to - from + 1) / 2;
        let mut pool = pool(&[(1, 1, 1..=100), (1, 1, 61..=150), (1, 1, 90..=200)]);
        let mut count =
            |node, order: [u32; 3]| order.map(|number| pool.count(number, NodeId(node), u64::from));
        assert_eq!(count(0, [0, 1, 2]), [sum(1, 100), sum(101, 150), sum(151, 200)]);
        assert_eq!(count(70, [2, 0, 1]), [sum(90, 200), sum(1, 89), 0]);
        assert_eq!(count(1, [1, 1, 0]), [sum(61, 150), 0, sum(1, 60)]);
    }

    #[test]
    fn the_latest_message_is_that_of_the_highest_slot_that_a_node_has_counted() {
        let mut pool = pool(&[(1, 1, 1..=4), (3, 2, 3..=4), (2, 1, 2..=4)]);
        // A signer counts again in another slot.
        assert_eq!([0, 1, 2].map(|number| pool.count(number, NodeId(0), u64::from)), [10, 7, 9]);
        pool.count(0, NodeId(1), u64::from);
        let latest = |pool: &AggregatePool, node| {
            [1, 2, 3, 5].map(|signer| {
                pool.ballots(NodeId(node), signer).max().map(|ballot| (ballot.slot, ballot.block.0))
            })
        };
        assert_eq!(latest(&pool, 0), [Some((1, 1)), Some((2, 1)), Some((3, 2)), None]);
        assert_eq!(latest(&pool, 1), [Some((1, 1)), Some((1, 1)), Some((1, 1)), None]);
        pool.forget(|ballot| ballot.block == BlockIx(1));
        assert_eq!(latest(&pool, 0), [None, Some((2, 1)), Some((3, 2)), None]);
        assert_eq!(pool.get(1).map(|entry| entry.signers.weight()), Some(7));
    }
}
