//! Parameters of execution: plain data, as a model carries them.

use crate::keys::Settings;
use serde::{Deserialize, Serialize};

/// How blocks are executed, in simulated time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(ExecutionKeys)]
pub struct ExecutionPlan {
    /// Scheduling algorithm replayed on the virtual cores.
    #[key]
    pub algorithm: Algorithm,
    /// Cores used on every node; `Serial` executes on one of them, and a client profile recovers senders and reads trie
    /// nodes on the others. Default: as many as the node's hardware class has.
    #[key(range = "1..=1024")]
    pub cores: Option<u32>,
    /// Multiplier for every node's execution speed.
    #[key(speed: Factor, range = "0.001..=1000")]
    #[cost(Execution, Capacity)]
    pub speed_ppm: u64,
    /// The moment at which nodes start to execute a block, and which votes wait for it.
    #[key]
    pub pipeline: Pipeline,
    /// The cost per unit of each class of work.
    pub profile: CostProfile,
    /// Cache hit rate: the share of the keys accessed by blocks that is in memory; the upper trie still follows `state.cache`.
    /// Default: it follows from `state`. Under a profile file that charges per key: 0.95 for a client and 0.75 otherwise, or 0 for
    /// `Fill` of transfers, storage accesses or `Worst`.
    #[key(cached: Real, default = { CACHED_PPM }, range = "0..=1")]
    #[serde(default = "usual_cached_ppm", skip_serializing_if = "is_usual_cached_ppm")]
    pub cached_ppm: u64,
    /// Multiplier for the speed of the EVM only, excluding disk reads and the state root computation.
    #[key(evm: Factor, default = 1, range = "0.001..=1000")]
    #[serde(default = "one", skip_serializing_if = "is_one")]
    #[cost(Execution, Indirect)]
    pub evm_ppm: u64,
    /// Multiplier for the speed of WASM programs, where 1 is native speed.
    #[key(wasm: Factor, default = 1, range = "0.001..=1000")]
    #[serde(default = "one", skip_serializing_if = "is_one")]
    #[cost(Execution, Indirect)]
    pub wasm_ppm: u64,
    /// Number of concurrent prefetch reads, issued ahead of the transactions that need them. Applies to reads that wait for a
    /// disk, also while building. Default: none; builders read on demand, and importers as a profile that follows the trie says.
    #[key(range = "1..=1024")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prefetch: Option<u32>,
    /// Number of touched keys whose trie paths are read concurrently during the state root computation. Applies to uncached
    /// state with client profiles and those that follow the trie. Default: the number of a profile that
    /// follows the trie, which a smaller one lowers; otherwise each core of the root reads one at a time.
    #[key(range = "1..=1024")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub root_batch: Option<u32>,
    /// Time to verify a transaction's signature on one core of speed 1, under every client and on rollups too. It replaces the recovery
    /// of the sender, and runs on the same cores. Default: what the cost profile needs to recover a sender.
    #[key(signature_time: Duration, range = "0..=100 ms")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cost(Execution, Indirect)]
    pub signature_ns: Option<u64>,
}

/// The cache hit rate of plans that do not state one, and the default of profiles that are not a client's.
pub const CACHED_PPM: u64 = 750_000;
/// The default cache hit rate of clients. It is fitted to what reth gains from access lists.
pub const CLIENT_CACHED_PPM: u64 = 950_000;

fn one() -> u64 {
    1_000_000
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
fn is_one(ppm: &u64) -> bool {
    *ppm == one()
}

fn usual_cached_ppm() -> u64 {
    CACHED_PPM
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
fn is_zero(ps: &u64) -> bool {
    *ps == 0
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
fn is_usual_cached_ppm(ppm: &u64) -> bool {
    *ppm == CACHED_PPM
}

/// An execution client that some nodes run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ClientPlan {
    /// Name shown in reports.
    pub name: String,
    /// Its execution costs.
    pub profile: CostProfile,
}

/// Scheduling algorithm of a block's transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum Algorithm {
    /// Transactions are executed sequentially.
    Serial,
    /// Block-STM: optimistic parallel execution with multi-version memory, validation and re-execution.
    BlockStm,
    /// Parallel execution with a block-level access list (BAL, EIP-7928), which records all state accessed and all values
    /// written, so no transaction waits for another. The list is a result of building, so builders execute serially.
    AccessList,
}

impl Algorithm {
    /// What takes its place for a builder, who has no access list yet, and on rollups, whose blocks have none.
    pub fn without_list(self) -> Self {
        if self == Self::AccessList { Self::Serial } else { self }
    }
}

/// When execution happens relative to consensus.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(PipelineSpec)]
pub enum Pipeline {
    /// The proposer executes before proposing, everyone else before voting (Ethereum).
    BeforeVoting,
    /// The proposer executes before proposing; other nodes execute after voting, and must finish before the next block.
    AfterVoting,
    /// Deferred execution: nodes vote without executing, and a block contains the state root of an earlier block (Monad).
    Deferred {
        /// Number of blocks by which the state root lags. The run needs more blocks than this. Default: 3 in `Deferred`; none in
        /// `AfterCertificate` and `AfterFinality`, so that no vote waits for execution.
        #[key(default = 3, range = "1..=16")]
        blocks: u32,
    },
    /// Every node executes a block once it has the block's certificate. It needs the consensus `Voting`.
    AfterCertificate {
        /// Number of blocks by which the state root lags. Default: none, so that no vote waits for execution.
        #[key(range = "1..=16", write_none)]
        blocks: Option<u32>,
    },
    /// Every node executes a block once that is final for it, as in Tendermint with `blocks: 1`.
    AfterFinality {
        /// Number of blocks by which the state root lags. Default: none, so that no vote waits for execution.
        #[key(range = "1..=16", write_none)]
        blocks: Option<u32>,
    },
}

impl Pipeline {
    /// The most blocks by which a state root can lag.
    pub const LAG_MAX: u32 = 16;

    /// Whether a proposer publishes its block without having executed it.
    pub fn is_deferred(self) -> bool {
        !matches!(self, Self::BeforeVoting | Self::AfterVoting)
    }

    /// Whether the execution of a block waits for the votes of other nodes, or for further blocks.
    pub fn follows_consensus(self) -> bool {
        matches!(self, Self::AfterCertificate { .. } | Self::AfterFinality { .. })
    }

    /// The number of blocks by which the state root lags; `None` if a block has its own, or none.
    pub fn lag(self) -> Option<u32> {
        match self {
            Self::BeforeVoting | Self::AfterVoting => None,
            Self::Deferred { blocks } => Some(blocks),
            Self::AfterCertificate { blocks } | Self::AfterFinality { blocks } => blocks,
        }
    }
}

/// The cost per unit of work on the reference core, in picoseconds unless stated otherwise.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CostProfile {
    /// Name of the profile.
    pub name: String,
    /// Where the numbers come from.
    pub source: String,
    /// Picoseconds per unit of each class of work, by the class's name, sorted.
    pub unit_ps: std::collections::BTreeMap<String, u64>,
    /// Recovering one sender's key, ps.
    pub sender_recovery_ps: u64,
    /// Block-STM: validating one read, ps.
    pub validate_read_ps: u64,
    /// Block-STM: overhead of multi-version memory per access, ps.
    pub versioned_access_ps: u64,
    /// Dispatching one task to a core, ps.
    pub dispatch_ps: u64,
    /// Committing one write in order, ps.
    pub commit_write_ps: u64,
    /// State root and database commit per touched key, ps.
    pub state_root_key_ps: u64,
    /// Picoseconds per unit of each class of work when its state is cached.
    #[serde(default, skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub cached_ps: std::collections::BTreeMap<String, u64>,
    /// Picoseconds per unit of work of individual precompiles, by [name](parallel_evm::Precompile::name). Others use their
    /// class's cost.
    #[serde(default, skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub precompile_ps: std::collections::BTreeMap<String, u64>,
    /// State root per touched key when the trie is cached, ps; 0 (unknown) uses the uncached cost.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub cached_root_key_ps: u64,
    /// WASM execution per unit of gas (10,000 ink), ps; 0 (unknown) uses the cost measured for compiled code.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub wasm_gas_ps: u64,
    /// Starting one WASM program, ps; 0 (unknown) uses the cost measured for compiled code.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub wasm_call_ps: u64,
    /// Speed of each core when n cores are busy, parts per million, for n = 1, 2, ...; the last repeats.
    pub core_efficiency_ppm: Vec<u64>,
    /// Core counts above this were not measured; results there are marked extrapolated.
    pub measured_cores: u32,
}
