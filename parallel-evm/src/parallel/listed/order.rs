//! The order and the batches in which threads claim the transactions of a block with a known list. No result depends on them.
//!
//! Calls of one contract follow each other, so that a core finds its code and storage in its caches. Contracts whose calls may use
//! the most gas come first and transfers last, and batches shrink, so that threads end together.

use crate::{Block, executor::picos};
use revm::primitives::{HashMap, TxKind};
use std::cmp::Reverse;

/// A batch is at most this part of a thread's share of what is left: gas limits are a rough guide to time.
const PARTS: u64 = 6;
/// The minimum cost of a batch that is worth a claim, ps.
const LEAST_PICOS: u64 = 4_000_000;

pub(super) struct Order {
    transactions: Vec<u32>,
    /// Where each batch begins, and the last one ends.
    bounds: Vec<usize>,
}

impl Order {
    pub(super) fn new(block: &Block, threads: usize) -> Self {
        let tx = |index: u32| &block.transactions[index as usize];
        let all = 0..block.transactions.len() as u32;
        let (transfers, mut calls): (Vec<u32>, Vec<u32>) = all.partition(|index| tx(*index).data.is_empty());
        // By callee: the highest gas limit, and the first call.
        let mut callees: HashMap<TxKind, (Reverse<u64>, u32)> =
            HashMap::with_capacity_and_hasher(calls.len(), Default::default());
        for index in &calls {
            let (most, _) = callees.entry(tx(*index).kind).or_insert((Reverse(0), *index));
            most.0 = most.0.max(tx(*index).gas_limit);
        }
        calls.sort_by_cached_key(|index| callees[&tx(*index).kind]);
        let transactions = [calls, transfers].concat();
        let costs = || transactions.iter().map(|index| picos(block, tx(*index)));
        let mut left = costs().fold(0, u64::saturating_add);
        let (mut bounds, mut room) = (Vec::new(), 0_u64);
        for (at, cost) in costs().enumerate() {
            if cost > room {
                bounds.push(at);
                room = (left / (PARTS * threads as u64)).max(LEAST_PICOS);
            }
            (room, left) = (room.saturating_sub(cost), left.saturating_sub(cost));
        }
        bounds.push(transactions.len());
        Self { transactions, bounds }
    }

    pub(super) fn batch(&self, number: usize) -> Option<&[u32]> {
        Some(&self.transactions[*self.bounds.get(number)?..*self.bounds.get(number + 1)?])
    }
}
