//! The state of a chain or rollup, and the disk that holds it: plain data, with the defaults and their sources.

use crate::keys::Settings;
use serde::{Deserialize, Serialize};

/// With so few storage tries, each is as large as mainnet's largest, which had 128 million slots in January 2026 (go-ethereum, pull request 33721).
const LARGEST_CONTRACTS: u64 = 12;
/// A key with its share of the trie: geth's state took 390 GiB in January 2026 (EIP-8037).
pub const KEY_BYTES: u64 = 220;

/// How a state root is computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum Root {
    /// One core reads and hashes the trie's nodes.
    Serial,
    /// All cores do, each in its part of the trie.
    Parallel,
    /// The same behind later blocks, so that a block counts as executed without it. It delays blocks only once `disk.backlog` of
    /// them wait for their roots.
    Pipelined,
    /// There is no trie. All cores hash each changed key before and after the block, and update a sum of these hashes, as on
    /// Solana (SIMD-0215).
    Sum,
}

/// Which changes of a balance are conflicts under Block-STM.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum ConflictRule {
    /// Payments commute, as in Monad and in Lightcone's own executor. A transaction waits only if it reads the exact balance, or
    /// needs money that an earlier one brings.
    #[default]
    Commuting,
    /// Only plain transfers commute, as in pevm. Calls conflict whenever they pay from or to the same account.
    Pevm,
}

/// The settings of a state, its disk and its conflicts. A field that is `None` is inherited, or has its default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[serde(default, deny_unknown_fields)]
#[settings(
    StateKeys,
    /// The size of the state and of its cache, for a profile that follows the trie, as those of all presets do.
    state: StateSpec,
    /// The disk that holds the state, for such a profile. `execution.speed` scales it with the rest of the machine.
    disk: DiskSpec,
)]
pub struct StateModel {
    /// Number of accounts and storage slots, at 220 bytes each with the trie. It does not grow during the run. The default is
    /// mainnet's in April 2026.
    // It had 380 million accounts and 1,553 million slots at block 24,870,000 (weiihann/xatu-analysis).
    #[key(state.keys: u64, default = 1_900_000_000, range = "1_000..=1_000_000_000_000")]
    pub keys: Option<u64>,
    /// Share of the keys that are accounts.
    #[key(state.accounts: Share, default = 0.2, range = "0..=1")]
    pub account_ppm: Option<u64>,
    /// Number of storage tries of equal size that hold the slots. The default is fitted to the depth of the tries that mainnet's blocks
    /// change. `Fill` of storage accesses or `Worst` has 12 instead, as deep as mainnet's largest.
    // In the witnesses of four mainnet blocks of 2026, a changed slot lies in a trie of about 100,000 (geometric mean).
    #[key(state.contracts: u64, default = 15_000, range = "1..=1_000_000_000")]
    pub contracts: Option<u64>,
    /// Memory for cached keys and trie nodes, with the operating system's. The default is that of geth and of reth.
    #[key(state.cache: Size, default = "4 GiB", range = "0..=1_000_000 GiB")]
    #[cost(Execution, Indirect)]
    pub cache_bytes: Option<u64>,
    /// Zipf exponent of the keys' popularity, from which the cache's hit rate follows; with 0, all keys are equally likely. The default
    /// is fitted. `Fill` of transfers, storage accesses or `Worst` has 0 instead.
    // Fitted to the share of mainnet's writes whose key was written in the last day or month (weiihann/xatu-analysis).
    #[key(state.locality: Real, default = 1, range = "0..=2")]
    pub locality_ppm: Option<u64>,
    /// The hit rate, if it is given and does not follow from the cache, parts per million.
    pub cached_ppm: Option<u64>,
    /// Latency of one read. The default is an NVMe drive's.
    // Data sheets give 45 to 59 us with one read at a time.
    #[key(disk.latency: Duration, default = "60 us", range = "0..=100 ms")]
    #[cost(Execution, Indirect)]
    pub latency_ns: Option<u64>,
    /// The most reads per second, however many are in flight.
    // Measured on a consumer NVMe drive (rob.tech/blog/introducing-nomt). EIP-7870 asks for 50,000.
    #[key(disk.iops: u64, default = 600_000, range = "100..=1_000_000_000")]
    #[cost(Execution, Indirect)]
    pub iops: Option<u64>,
    /// Write bandwidth. The default is that of EIP-7870.
    #[key(disk.write: BitRate, default = "500 MB/s", range = "100 kbit/s..=1000 Gbit/s")]
    #[cost(Execution, Indirect)]
    pub write_bps: Option<u64>,
    /// Number of executed but unwritten blocks at which the next one waits; with 1, executing and writing take turns. The default is
    /// reth's backpressure threshold.
    #[key(disk.backlog: u64, default = 16, range = "1..=1024")]
    pub backlog: Option<u64>,
    /// How the state root is computed, for a profile that follows the trie. Default: as the profile says.
    #[key]
    pub root: Option<Root>,
    /// Which changes of a balance are conflicts under `BlockStm`. Default: Commuting.
    #[key]
    pub conflicts: Option<ConflictRule>,
    /// Whether the slots of a call depend on the call before it. That follows from the workload, so plans do not store it.
    #[serde(skip)]
    pub hides_slots: bool,
}

/// A [`StateModel`] with the defaults filled in.
#[derive(Clone, Copy, Debug)]
pub struct ResolvedStateModel {
    /// The number of accounts and storage slots.
    pub keys: u64,
    /// The share of the keys that are accounts, parts per million.
    pub account_ppm: u64,
    /// The number of contracts.
    pub contracts: u64,
    /// The size of the cache.
    pub cache_bytes: u64,
    /// The Zipf exponent of the keys' popularity, parts per million.
    pub locality_ppm: u64,
    /// The latency of one read from the disk.
    pub latency_ns: u64,
    /// The most reads per second.
    pub iops: u64,
    /// The rate at which the disk writes.
    pub write_bps: u64,
    /// The number of blocks that may wait to be written.
    pub backlog: u64,
}

impl StateModel {
    /// The values in effect.
    pub fn store(&self) -> ResolvedStateModel {
        ResolvedStateModel {
            keys: self.keys().max(1),
            account_ppm: self.account_ppm().min(1_000_000),
            contracts: self.contracts().max(1),
            cache_bytes: self.cache_bytes(),
            locality_ppm: self.locality_ppm().min(2_000_000),
            latency_ns: self.latency_ns(),
            iops: self.iops().max(1),
            write_bps: self.write_bps().max(1),
            backlog: self.backlog(),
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
    pub fn or(mut self, other: &Self) -> Self {
        self.inherit(other);
        Self {
            cached_ppm: self.cached_ppm.or(other.cached_ppm),
            hides_slots: self.hides_slots || other.hides_slots,
            ..self
        }
    }
}
