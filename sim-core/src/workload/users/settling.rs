//! Frees the transactions of blocks that no fork can reach any more.

use super::{Fate, Users};
use crate::chain::mempool::TxIx;
use crate::chain::tree::BlockIx;
use crate::execution::builder::ExecutionCache;
use crate::execution::draft::Paid;
use crate::net::fabric::Fabric;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Executed blocks that a streaming run keeps.
const CACHED_BLOCKS: usize = 2;

/// What became of a transaction in a block.
pub(crate) struct Inclusion {
    pub fate: Fate,
    /// When its user saw the block executed and final, ns.
    pub seen_ns: [Option<u64>; 2],
    pub paid: Paid,
}

impl Users {
    /// Keeps no executions and transactions for other runs, and the contents of blocks only `with_contents`.
    pub(crate) fn keep_little(&mut self, with_contents: bool) {
        self.executor = self.executor.clone().with_cache(Arc::new(ExecutionCache::new(CACHED_BLOCKS)));
        (self.is_streaming, self.keeps_contents) = (true, with_contents);
    }

    /// The blocks on whose states somebody may still build.
    pub(crate) fn live_states(&self) -> impl Iterator<Item = BlockIx> {
        self.states.keys().copied()
    }

    /// Transactions that an RPC node may still send again.
    pub(crate) fn awaited(&self) -> BTreeSet<TxIx> {
        self.rpcs.iter().flat_map(|rpc| &rpc.pending).map(|waiting| waiting.ix).collect()
    }

    /// Takes out the transactions of a block from which all live states descend. `None`: they have not left the pool, and stay.
    pub(crate) fn settle(
        &mut self,
        ix: BlockIx,
        transactions: &[TxIx],
        awaited: &BTreeSet<TxIx>,
    ) -> Option<Vec<Inclusion>> {
        self.confirmed.take(&ix)?;
        let paid = self.paid.remove(&ix)?;
        let mut settled = Vec::with_capacity(transactions.len());
        for (tx, paid) in transactions.iter().zip(paid.iter()) {
            let fate = self.fates[tx.index()];
            settled.push(Inclusion { fate, seen_ns: self.user_saw(ix, &fate), paid: *paid });
            self.fates.forget(tx.index());
            if !awaited.contains(tx) {
                self.log.forget(*tx);
            }
        }
        self.seen.remove(&ix);
        Some(settled)
    }

    /// Nobody proposes in a slot before this one any more.
    pub(crate) fn forget_slots_before(&mut self, slot: u32, fabric: &Fabric) {
        self.deliveries.forget_before(slot, fabric);
    }
}
