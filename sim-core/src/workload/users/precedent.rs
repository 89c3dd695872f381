//! What an earlier run with the same people and seed drew. Arms of a comparison send the same transactions in the same bundles:
//! they share the bodies, and do not compress the bundles again. Whether there is a precedent never shows in a result.

use super::Users;
use crate::chain::mempool::{TransactionLog, TxIx};
use crate::chain::transaction::TxId;
use crate::chain::wire;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

/// Filled by the first run that ends.
pub(crate) type SharedPrecedent = Arc<OnceLock<Precedent>>;

/// Sizes of bundles after snappy, bytes, by their first transaction and the one after their last.
pub(super) type BundleSizes = BTreeMap<(usize, usize), u64>;

/// The transactions of a finished run.
#[derive(Debug)]
pub(crate) struct Precedent {
    log: TransactionLog,
    sizes: BundleSizes,
    declares: bool,
}

impl Users {
    /// Shares transactions with other runs of the same plan of people and the same seed. Call it before the start.
    pub(crate) fn with_precedent(mut self, shared: SharedPrecedent) -> Self {
        // With two streams at a node, an identity does not tell which draws made the transaction.
        if self.hot.is_none() {
            if let Some(precedent) = shared.get().filter(|precedent| precedent.declares == self.declares) {
                self.log = TransactionLog::following(&precedent.log);
            }
            self.precedent = shared;
        }
        self
    }

    /// The run is over: later ones may follow it.
    pub(crate) fn set_precedent(&self) {
        if self.is_streaming {
            return;
        }
        self.precedent.get_or_init(|| Precedent {
            log: self.log.clone(),
            sizes: self.bundle_sizes.clone(),
            declares: self.declares,
        });
    }

    /// Logs the precedent's next transaction if it is this one. All its other fields are drawn by seed and identity.
    pub(super) fn follow(&mut self, id: TxId, sender: u32, nonce: u64) -> Option<TxIx> {
        self.log.follow(|next| (next.id, next.sender, next.nonce) == (id, sender, nonce))
    }

    /// Size after snappy of the transactions logged from `first` on, bytes.
    pub(super) fn packed_from(&mut self, first: usize) -> u64 {
        let ends = (first, self.log.len());
        let precedent = self.precedent.get().filter(|_| self.log.is_following());
        if let Some(bytes) = precedent.and_then(|precedent| precedent.sizes.get(&ends)) {
            return *bytes;
        }
        let bytes = wire::message_len((ends.0..ends.1).map(|ix| self.log.get(TxIx(ix as u32))));
        if ends.1 - ends.0 >= LEAST_NOTED && !self.is_streaming {
            self.bundle_sizes.insert(ends, bytes);
        }
        bytes
    }
}

/// Smaller bundles are not worth the memory.
const LEAST_NOTED: usize = 4;
