//! Which transactions to start ahead of their turn, so that a block does not end with one thread executing a long transaction
//! while the others idle. No result depends on the choice.
//!
//! A transaction that starts early misses the writes of most earlier ones, and its time is wasted if it depends on them. Only the
//! first call of each contract therefore qualifies. The constants were chosen on the recorded blocks (`docs/benchmarks.md`).

use crate::{Block, executor::picos};
use revm::primitives::HashSet;
use std::cmp::Reverse;

/// Nothing starts early until this many transactions are committed. Builders put trades on the most contended pools first.
pub(super) const AFTER_COMMITS: usize = 8;

/// Long input often holds proofs or batches, which take more time than their gas limit suggests.
const INPUT_BYTE_PICOS: u64 = 50_000;

/// A transaction with a lower estimate cannot delay the end of a block by much.
const HEAVY_PICOS: u64 = 30_000_000;

/// The factor by which a transaction is assumed to exceed its estimate.
const MARGIN: u64 = 8;

/// Bounds the speculation outside the driver's window.
const PER_THREAD_MAX: usize = 32;

/// The transactions that could outlast all work after them if they started in block order, heaviest first.
pub(super) fn transactions(block: &Block, threads: usize) -> Vec<usize> {
    let mut callees: HashSet<_> =
        HashSet::with_capacity_and_hasher(block.transactions.len(), Default::default());
    let is_first_call: Vec<bool> =
        block.transactions.iter().map(|tx| !tx.data.is_empty() && callees.insert(tx.kind)).collect();
    let other_threads = threads.saturating_sub(1) as u64;
    let (mut heavy, mut later_picos) = (Vec::new(), 0_u64);
    for (index, tx) in block.transactions.iter().enumerate().rev() {
        let own_picos =
            picos(block, tx).saturating_add(INPUT_BYTE_PICOS.saturating_mul(tx.data.len() as u64));
        let outlasts = own_picos.saturating_mul(MARGIN).saturating_mul(other_threads) > later_picos;
        if is_first_call[index] && own_picos > HEAVY_PICOS && outlasts {
            heavy.push((Reverse(own_picos), index));
        } else {
            later_picos = later_picos.saturating_add(own_picos);
        }
    }
    heavy.sort_unstable();
    heavy.into_iter().map(|(_, index)| index).take(PER_THREAD_MAX.saturating_mul(threads)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Address, BlockEnv, SpecId, TxEnv, TxKind};

    fn call(callee: u8, gas_limit: u64, input_bytes: usize) -> TxEnv {
        let kind = TxKind::Call(Address::repeat_byte(callee));
        TxEnv { kind, gas_limit, data: vec![1; input_bytes].into(), ..TxEnv::default() }
    }

    fn heavy(calls: impl IntoIterator<Item = TxEnv>, threads: usize) -> Vec<usize> {
        let env = BlockEnv::default();
        transactions(
            &Block { spec: SpecId::OSAKA, chain_id: 1, env, transactions: Vec::from_iter(calls) },
            threads,
        )
    }

    #[test]
    fn first_calls_with_much_gas_or_input_start_early_heaviest_first() {
        let calls = [
            call(1, 1_000_000, 4),
            call(2, 60_000, 68),
            call(3, 200_000, 10_000),
            call(1, 2_000_000, 4),
            call(4, 5_000_000, 0),
        ];
        assert_eq!(heavy(calls.clone(), 2), [2, 0], "not a light call, a second call or a transfer");
        assert!(heavy(calls, 1).is_empty());
    }

    #[test]
    fn a_transaction_keeps_its_turn_if_later_ones_keep_the_other_threads_busy() {
        let calls = || std::iter::once(call(1, 1_000_000, 4)).chain(vec![call(2, 60_000, 68); 200]);
        assert!(heavy(calls(), 2).is_empty());
        assert_eq!(heavy(calls(), 16), [0]);
    }

    #[test]
    fn the_number_is_bounded_and_estimates_do_not_overflow() {
        let calls = || (0..=255).map(|callee| call(callee, u64::MAX, 4));
        assert_eq!(heavy(calls(), 2), Vec::from_iter(0..2 * PER_THREAD_MAX));
        assert_eq!(heavy(calls(), usize::MAX).len(), 256);
    }
}
