//! The state of a chain or rollup, and the disk that holds it: plain data, with the defaults and their sources.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Mainnet had 380 million accounts and 1,553 million slots at block 24,870,000, in April 2026 (weiihann/xatu-analysis).
const KEYS: u64 = 1_900_000_000;
const ACCOUNT_PPM: u64 = 200_000;
/// Fitted: in the witnesses of four mainnet blocks of 2026, a changed slot lies in a trie of about 100,000 (geometric mean).
const CONTRACTS: u64 = 15_000;
/// With so few, each is as large as mainnet's largest, which had 128 million slots in January 2026 (go-ethereum, pull request 33721).
const LARGEST_CONTRACTS: u64 = 12;
/// The default of geth and of reth.
const CACHE_BYTES: u64 = 4 << 30;
/// Fitted to the share of mainnet's writes whose key was written in the last day or month (weiihann/xatu-analysis).
const LOCALITY_PPM: u64 = 1_000_000;
/// Data sheets of NVMe drives give 45 to 59 us with one read at a time.
const LATENCY_NS: u64 = 60_000;
/// Measured of a consumer NVMe drive (rob.tech/blog/introducing-nomt). EIP-7870 asks for 50,000.
const IOPS: u64 = 600_000;
/// The 500 MB/s of EIP-7870.
const WRITE_BPS: u64 = 4_000_000_000;
/// The backpressure threshold of reth.
const BACKLOG: u64 = 16;

/// A key with its share of the trie: geth's state took 390 GiB in January 2026 (EIP-8037).
pub(crate) const KEY_BYTES: u64 = 220;

/// How a state root is computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub enum Root {
    /// One core reads and hashes the trie's nodes.
    Serial,
    /// All cores do, each in its part of the trie.
    Parallel,
    /// The same behind later blocks, so that a block counts as executed without it. It delays blocks only once `disk.backlog` of
    /// them wait for their roots.
    Pipelined,
}

/// Which changes of a balance are conflicts under Block-STM.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub enum ConflictRule {
    /// Payments commute, as in Monad and in Lightcone's own executor. A transaction waits only if it reads the exact balance, or
    /// needs money that an earlier one brings.
    #[default]
    Commuting,
    /// Only plain transfers commute, as in pevm. Calls conflict whenever they pay from or to the same account.
    Pevm,
}

/// The settings of a state, its disk and its conflicts. `None` is the default, which `lightcone explain execution` gives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct StateModel {
    /// Accounts and storage slots.
    pub keys: Option<u64>,
    /// The share of them that are accounts, parts per million.
    pub account_ppm: Option<u64>,
    /// The storage tries of equal size that hold the slots.
    pub contracts: Option<u64>,
    /// Memory for cached keys and trie nodes, bytes.
    pub cache_bytes: Option<u64>,
    /// The Zipf exponent of the keys' popularity, parts per million.
    pub locality_ppm: Option<u64>,
    /// The hit rate, if it is given and does not follow from the cache, parts per million.
    pub cached_ppm: Option<u64>,
    /// The latency of a read from the disk, ns.
    pub latency_ns: Option<u64>,
    /// The most reads from the disk per second.
    pub iops: Option<u64>,
    /// The disk's write bandwidth, bit/s.
    pub write_bps: Option<u64>,
    /// The number of unwritten blocks at which execution waits.
    pub backlog: Option<u64>,
    /// How the state root is computed; overrides the profile.
    pub root: Option<Root>,
    /// Which changes of a balance are conflicts.
    pub conflicts: Option<ConflictRule>,
    /// Whether the slots of a call depend on the call before it. That follows from the workload, so plans do not store it.
    #[serde(skip)]
    pub(crate) hides_slots: bool,
}

/// A [`StateModel`] with the defaults filled in.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Store {
    pub keys: u64,
    pub account_ppm: u64,
    pub contracts: u64,
    pub cache_bytes: u64,
    pub locality_ppm: u64,
    pub latency_ns: u64,
    pub iops: u64,
    pub write_bps: u64,
    pub backlog: u64,
}

impl StateModel {
    pub(crate) fn store(&self) -> Store {
        Store {
            keys: self.keys.unwrap_or(KEYS).max(1),
            account_ppm: self.account_ppm.unwrap_or(ACCOUNT_PPM).min(1_000_000),
            contracts: self.contracts.unwrap_or(CONTRACTS).max(1),
            cache_bytes: self.cache_bytes.unwrap_or(CACHE_BYTES),
            locality_ppm: self.locality_ppm.unwrap_or(LOCALITY_PPM).min(2_000_000),
            latency_ns: self.latency_ns.unwrap_or(LATENCY_NS),
            iops: self.iops.unwrap_or(IOPS).max(1),
            write_bps: self.write_bps.unwrap_or(WRITE_BPS).max(1),
            backlog: self.backlog.unwrap_or(BACKLOG),
        }
    }

    /// The model for worst-case blocks, as `Fill` assumes them. They avoid the popular keys and use the deepest tries. Speculative calls read the
    /// wrong slots, as in `test_sload_bloated_prefetch_miss` of ethereum/execution-specs.
    #[must_use]
    pub fn worst_case(self) -> Self {
        self.or(&Self {
            locality_ppm: Some(0),
            contracts: Some(LARGEST_CONTRACTS),
            hides_slots: true,
            ..Self::default()
        })
    }

    /// These settings, and those of `other` where it has none.
    pub(crate) fn or(self, other: &Self) -> Self {
        Self {
            keys: self.keys.or(other.keys),
            account_ppm: self.account_ppm.or(other.account_ppm),
            contracts: self.contracts.or(other.contracts),
            cache_bytes: self.cache_bytes.or(other.cache_bytes),
            locality_ppm: self.locality_ppm.or(other.locality_ppm),
            cached_ppm: self.cached_ppm.or(other.cached_ppm),
            latency_ns: self.latency_ns.or(other.latency_ns),
            iops: self.iops.or(other.iops),
            write_bps: self.write_bps.or(other.write_bps),
            backlog: self.backlog.or(other.backlog),
            root: self.root.or(other.root),
            conflicts: self.conflicts.or(other.conflicts),
            hides_slots: self.hides_slots || other.hides_slots,
        }
    }
}
