//! The draws of an earlier run with the same users and seed. Arms of a comparison send the same transactions in the same bundles: they share the
//! bodies, and do not compress the bundles again. A precedent never affects a result.

use crate::chain::mempool::TransactionLog;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

/// Filled by the first run that ends.
pub(crate) type SharedPrecedent = Arc<OnceLock<Precedent>>;

/// Sizes of bundles after snappy, bytes, by their first transaction and the one after their last.
pub(super) type BundleSizes = BTreeMap<(usize, usize), u64>;

/// The transactions of a finished run.
#[derive(Debug)]
pub(crate) struct Precedent {
    pub(super) log: TransactionLog,
    pub(super) sizes: BundleSizes,
    pub(super) declares: bool,
}

/// Smaller bundles are not worth the memory.
pub(super) const CACHED_BUNDLE_MIN: usize = 4;
