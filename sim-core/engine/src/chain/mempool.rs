//! Pending transactions of a chain, shared by its nodes, and the choice a proposer makes among them.
//!
//! **Captures** a shared log of transaction bodies; a bounded pending set; fee-ordered selection that respects
//! each sender's nonces; replacement and eviction. A node's view is given by closures: which transactions it
//! has received, and the next nonce of a sender in the state it builds on. **Leaves out** per-node pool limits
//! and per-node replacement: the pending set is one for all nodes, only visibility differs.
//! **Parameters** capacity in transactions; price bump of a replacement ([`PRICE_BUMP_PERCENT`]).
//! **Source** EIP-1559 (effective tip); go-ethereum's `txpool` (10 % price bump on both fees).
//! **Checked against** a naive selection on random pools (`tests/it/chain_properties.rs`).

use super::log::Log;
use super::transaction::{Transaction, TxId};
use sim_model::chain::transaction::effective_tip;
use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};
use thiserror::Error;

/// A replacement must raise both the max fee and the max priority fee by this many percent.
pub const PRICE_BUMP_PERCENT: u64 = 10;

/// The minimum gas any transaction needs; selection stops when less is left.
pub const MIN_TRANSACTION_GAS: u64 = 21_000;

/// Selection stops after this many transactions that did not fit into the gas left.
pub const MAX_MISFITS: u32 = 1_000;

/// Position of a transaction in a [`TransactionLog`]: a handle, not an identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TxIx(pub u32);

impl TxIx {
    /// The handle as an index.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// Every transaction ever handed to a chain, in the order of submission. Bodies are stored once: clones share
/// all but the newest few thousand.
#[derive(Clone, Debug, Default)]
pub struct TransactionLog(Log<Transaction>);

impl TransactionLog {
    /// An empty log.
    pub fn new() -> Self {
        Self::default()
    }

    /// An empty log that is expected to get the transactions of another, and shares their bodies as long as it does.
    pub(crate) fn following(other: &Self) -> Self {
        Self(Log::following(&other.0))
    }

    /// Whether all its transactions are those of the log that it follows, and more are expected.
    pub(crate) fn is_following(&self) -> bool {
        self.0.is_following()
    }

    /// Appends the transaction that is expected next, if there is one and it `is_right`.
    pub(crate) fn follow(&mut self, is_right: impl FnOnce(&Transaction) -> bool) -> Option<TxIx> {
        self.0.follow(is_right).map(|index| TxIx(index as u32))
    }

    /// Appends a transaction.
    pub fn push(&mut self, transaction: Transaction) -> TxIx {
        let ix = TxIx(u32::try_from(self.len()).expect("fewer than 2^32 transactions"));
        self.0.push(transaction);
        ix
    }

    /// A transaction.
    pub fn get(&self, ix: TxIx) -> &Transaction {
        &self.0[ix.index()]
    }

    /// Frees a transaction that nobody will ask for again.
    pub(crate) fn forget(&mut self, ix: TxIx) {
        self.0.forget(ix.index());
    }

    /// Whether a transaction has not been freed.
    pub(crate) fn has(&self, ix: TxIx) -> bool {
        self.0.has(ix.index())
    }

    /// Number of transactions.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// All transactions with their handles, in order.
    pub fn iter(&self) -> impl Iterator<Item = (TxIx, &Transaction)> {
        self.0.iter().map(|(index, transaction)| (TxIx(index as u32), transaction))
    }
}

/// Why a transaction was not taken into the pending set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Rejection {
    /// The sender already has a transaction with this nonce, and the new one does not pay enough more.
    #[error("a replacement must raise both fees by {PRICE_BUMP_PERCENT} %")]
    ReplacementUnderpriced,
    /// The max priority fee exceeds the max fee.
    #[error("the priority fee exceeds the max fee")]
    TipAboveFee,
}

/// The transactions that an accepted one displaced.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inserted {
    /// The transaction with the same sender and nonce that it replaced.
    pub replaced: Option<TxIx>,
    /// Transactions dropped because the pool was over its capacity; may include the new one.
    pub evicted: Vec<TxIx>,
}

/// The pool's summary of a pending transaction, which avoids reading its body.
#[derive(Clone, Copy, Debug)]
pub struct PendingTx {
    /// Its handle.
    pub ix: TxIx,
    /// Its max fee per gas, wei.
    pub max_fee: u64,
    /// Its max priority fee per gas, wei.
    pub max_priority_fee: u64,
    /// Its gas limit.
    pub gas_limit: u64,
    nonce: u64,
    id: TxId,
}

impl PendingTx {
    /// Its effective tip at a base fee, wei per gas; `None` if it cannot pay that.
    pub(crate) fn tip(&self, base_fee: u64) -> Option<u64> {
        effective_tip(self.max_fee, self.max_priority_fee, base_fee)
    }

    fn fee_key(&self, sender: u32) -> FeeKey {
        (self.max_fee, Reverse(self.nonce), Reverse(self.id), sender)
    }
}

/// Lowest max fee first; then the latest nonce, then the latest identity.
type FeeKey = (u64, Reverse<u64>, Reverse<TxId>, u32);

/// Pending transactions in the order of eviction. Most pools never fill, so until one does they are only counted.
#[derive(Clone, Debug, Default)]
struct ByFee {
    len: usize,
    ordered: Option<BTreeSet<FeeKey>>,
}

impl ByFee {
    fn len(&self) -> usize {
        self.len
    }

    fn insert(&mut self, key: FeeKey) {
        self.len += 1;
        if let Some(ordered) = &mut self.ordered {
            ordered.insert(key);
        }
    }

    fn remove(&mut self, key: &FeeKey) {
        self.len -= 1;
        if let Some(ordered) = &mut self.ordered {
            ordered.remove(key);
        }
    }

    fn first(&mut self, queues: &[Vec<PendingTx>]) -> Option<&FeeKey> {
        let all =
            (0..).zip(queues).flat_map(|(sender, queue)| queue.iter().map(move |one| one.fee_key(sender)));
        self.ordered.get_or_insert_with(|| all.collect()).first()
    }
}

/// The pending set of a chain.
#[derive(Clone, Debug)]
pub struct Mempool {
    /// By sender number; each queue in the order of nonces.
    queues: Vec<Vec<PendingTx>>,
    by_fee: ByFee,
    capacity: usize,
    dropped: u64,
}

impl Mempool {
    /// An empty pool that holds at most `capacity` transactions (at least 1).
    pub fn new(capacity: usize) -> Self {
        Self { queues: Vec::new(), by_fee: ByFee::default(), capacity: capacity.max(1), dropped: 0 }
    }

    /// Number of pending transactions.
    pub fn len(&self) -> usize {
        self.by_fee.len()
    }

    /// Whether nothing is pending.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Transactions evicted so far because the pool was full.
    pub fn dropped(&self) -> u64 {
        self.dropped
    }

    /// Adds a transaction of the log.
    ///
    /// One with the same sender and nonce is replaced if both fees rise by [`PRICE_BUMP_PERCENT`]. Over
    /// capacity, the transaction with the lowest max fee is evicted (ties: latest nonce, latest identity), together
    /// with its sender's later nonces, which could no longer be included.
    pub fn insert(&mut self, log: &TransactionLog, ix: TxIx) -> Result<Inserted, Rejection> {
        let transaction = log.get(ix);
        if transaction.max_priority_fee_per_gas > transaction.max_fee_per_gas {
            return Err(Rejection::TipAboveFee);
        }
        let sender = transaction.sender;
        let new = PendingTx {
            nonce: transaction.nonce,
            max_fee: transaction.max_fee_per_gas,
            max_priority_fee: transaction.max_priority_fee_per_gas,
            gas_limit: transaction.gas_limit,
            id: transaction.id,
            ix,
        };
        if self.queues.len() <= sender as usize {
            self.queues.resize(sender as usize + 1, Vec::new());
        }
        let queue = &mut self.queues[sender as usize];
        let mut inserted = Inserted::default();
        match queue.binary_search_by_key(&new.nonce, |pending| pending.nonce) {
            Ok(place) => {
                let old = queue[place];
                if !bumps(old.max_fee, new.max_fee) || !bumps(old.max_priority_fee, new.max_priority_fee) {
                    return Err(Rejection::ReplacementUnderpriced);
                }
                queue[place] = new;
                self.by_fee.remove(&old.fee_key(sender));
                inserted.replaced = Some(old.ix);
            }
            Err(place) => queue.insert(place, new),
        }
        self.by_fee.insert(new.fee_key(sender));
        while self.by_fee.len() > self.capacity {
            let &(_, Reverse(nonce), _, victim) =
                self.by_fee.first(&self.queues).expect("over capacity, so not empty");
            let queue = &mut self.queues[victim as usize];
            let place = queue.partition_point(|pending| pending.nonce < nonce);
            for pending in queue.drain(place..) {
                self.by_fee.remove(&pending.fee_key(victim));
                inserted.evicted.push(pending.ix);
            }
        }
        self.dropped += inserted.evicted.len() as u64;
        Ok(inserted)
    }

    /// Removes the given transactions where they are still pending, for example because they are in a final
    /// block. Costs nothing for the others.
    pub fn remove(&mut self, log: &TransactionLog, gone: impl IntoIterator<Item = TxIx>) {
        for ix in gone {
            let transaction = log.get(ix);
            let Some(queue) = self.queues.get_mut(transaction.sender as usize) else { continue };
            if let Ok(place) = queue.binary_search_by_key(&transaction.nonce, |pending| pending.nonce)
                && queue[place].ix == ix
            {
                let pending = queue.remove(place);
                self.by_fee.remove(&pending.fee_key(transaction.sender));
            }
        }
    }

    /// A proposer's choice under one base fee: [`Mempool::select_with`] by the effective tip at `base_fee` wei per
    /// gas, constrained only by the gas limit.
    pub fn select(
        &self,
        base_fee: u64,
        gas_limit: u64,
        visible: impl Fn(TxIx) -> bool,
        next_nonce: impl Fn(u32) -> u64,
    ) -> Vec<TxIx> {
        self.select_with(gas_limit, |pending| pending.tip(base_fee), |_| true, visible, next_nonce)
    }

    /// A proposer's choice: transactions by tip, best first, as many as fit.
    ///
    /// - `gas_limit`: the sum of the chosen transactions' gas limits stays within it.
    /// - `tip`: a transaction's effective tip, wei per gas; one that cannot pay its charges has none and
    ///   is left out.
    /// - `admit`: whether a transaction may be chosen now; if not, it is skipped.
    /// - `visible`: whether the proposer has the transaction.
    /// - `next_nonce`: the next nonce of a sender in the state built on; called at most once per sender, and only
    ///   for senders that may be chosen.
    ///
    /// A sender's transactions come in the order of nonces without gaps; where the next one is missing,
    /// invisible, underpriced, not admitted or too large, its sender is skipped. Equal tips are decided by [`TxId`].
    /// The choice ends when less than [`MIN_TRANSACTION_GAS`] is left, or after [`MAX_MISFITS`] transactions that
    /// did not fit.
    pub fn select_with(
        &self,
        gas_limit: u64,
        tip: impl Fn(&PendingTx) -> Option<u64>,
        admit: impl FnMut(&PendingTx) -> bool,
        visible: impl Fn(TxIx) -> bool,
        next_nonce: impl Fn(u32) -> u64,
    ) -> Vec<TxIx> {
        self.select_among(0..self.queues.len() as u32, gas_limit, tip, admit, visible, next_nonce)
    }

    /// All its transactions, by sender and nonce.
    pub(crate) fn pending(&self) -> impl Iterator<Item = TxIx> {
        self.queues.iter().flatten().map(|pending| pending.ix)
    }

    /// The senders with a visible transaction that offers at least `least_wei` per gas.
    pub(crate) fn senders(&self, least_wei: u64, visible: impl Fn(TxIx) -> bool) -> Vec<u32> {
        let counts = |pending: &PendingTx| pending.max_fee >= least_wei && visible(pending.ix);
        // Search backwards: the latest transaction is most likely to be visible.
        (0..)
            .zip(&self.queues)
            .filter(|(_, queue)| queue.iter().rev().any(counts))
            .map(|(sender, _)| sender)
            .collect()
    }

    /// As [`Mempool::select_with`], where only these senders can be chosen.
    pub(crate) fn select_among(
        &self,
        senders: impl Iterator<Item = u32>,
        gas_limit: u64,
        tip: impl Fn(&PendingTx) -> Option<u64>,
        mut admit: impl FnMut(&PendingTx) -> bool,
        visible: impl Fn(TxIx) -> bool,
        next_nonce: impl Fn(u32) -> u64,
    ) -> Vec<TxIx> {
        let offer = |sender: u32, place: usize, nonce: u64| {
            let pending = self.queues[sender as usize].get(place)?;
            let tip = tip(pending)?;
            (pending.nonce == nonce && visible(pending.ix)).then_some(Offer {
                tip,
                bound: false,
                id: Reverse(pending.id),
                sender,
                place: place as u32,
            })
        };
        // A sender enters with the best tip of anything it has: an upper bound, so that its state is only
        // looked up when its turn may have come.
        let bounds = senders.filter_map(|sender| {
            // Visibility costs more to check than a tip, and matters only for the best one.
            let better = |best: Option<u64>, pending: &PendingTx| {
                let tip = tip(pending).filter(|tip| best.is_none_or(|best| *tip > best));
                tip.filter(|_| visible(pending.ix)).or(best)
            };
            let tip = self.queues[sender as usize].iter().fold(None, better)?;
            let id = Reverse(TxId { producer: 0, sequence: 0 });
            Some(Offer { tip, bound: true, id, sender, place: 0 })
        });
        let mut offers: BinaryHeap<Offer> = bounds.collect::<Vec<_>>().into();
        let mut chosen = Vec::new();
        let mut gas_left = gas_limit;
        let mut misfits = 0;
        while gas_left >= MIN_TRANSACTION_GAS && misfits < MAX_MISFITS {
            let Some(best) = offers.pop() else { break };
            let queue = &self.queues[best.sender as usize];
            if best.bound {
                let nonce = next_nonce(best.sender);
                let place = queue.partition_point(|pending| pending.nonce < nonce);
                offers.extend(offer(best.sender, place, nonce));
                continue;
            }
            let pending = &queue[best.place as usize];
            if pending.gas_limit > gas_left {
                misfits += 1;
                continue;
            }
            if !admit(pending) {
                continue;
            }
            gas_left -= pending.gas_limit;
            chosen.push(pending.ix);
            offers.extend(offer(best.sender, best.place as usize + 1, pending.nonce + 1));
        }
        chosen
    }
}

/// Ordered so that the greatest is the next to look at: highest tip, bounds before offers, lowest identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Offer {
    tip: u64,
    bound: bool,
    id: Reverse<TxId>,
    sender: u32,
    place: u32,
}

/// Whether `new` is at least [`PRICE_BUMP_PERCENT`] above `old`.
fn bumps(old: u64, new: u64) -> bool {
    u128::from(new) * 100 >= u128::from(old) * u128::from(100 + PRICE_BUMP_PERCENT)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn transaction(nonce: u64) -> Transaction {
        Transaction {
            id: TxId { producer: 0, sequence: nonce },
            sender: 0,
            from: Default::default(),
            nonce,
            to: Default::default(),
            value: Default::default(),
            input: Default::default(),
            gas_limit: 0,
            max_fee_per_gas: 0,
            max_priority_fee_per_gas: 0,
            chain_id: 1,
            access_list: Vec::new(),
        }
    }

    #[test]
    fn a_log_shares_bodies_until_it_parts_from_the_one_it_follows() {
        let mut first = TransactionLog::new();
        (0..5_000).for_each(|nonce| _ = first.push(transaction(nonce)));
        for parting in [0, 1, 2_047, 2_048, 3_000, 4_096, 6_000] {
            let nonces = (0..6_000).map(|nonce| if nonce == parting { 9_999 } else { nonce });
            let mut log = TransactionLog::following(&first);
            assert_eq!(log.iter().count(), 0);
            for nonce in nonces.clone() {
                let ix =
                    log.follow(|next| next.nonce == nonce).unwrap_or_else(|| log.push(transaction(nonce)));
                assert_eq!(ix.index() + 1, log.len());
            }
            assert!(log.iter().map(|(_, one)| one.nonce).eq(nonces), "{parting}");
            assert_eq!(std::ptr::eq(log.get(TxIx(0)), first.get(TxIx(0))), parting >= 2_048);
        }
    }
}
