//! Parameters of workloads: plain data, as a model carries them.

use crate::chain::limits::BlockLimits;
use crate::kernel::math;
use parallel_evm::Precompile;
use serde::{Deserialize, Serialize};

/// The source of the blocks' transactions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum WorkloadPlan {
    /// Users who send transactions to the built-in contracts.
    Users(UsersPlan),
    /// Recorded blocks (`evm-block/1`), proposed in turn, each on its own pre-state.
    Blocks(BlocksPlan),
    /// No transactions: empty blocks, or a `Broadcast` payload.
    Empty,
    /// Full blocks of one kind of transaction.
    Fill(FillPlan),
    /// Full blocks assembled from the transactions of recorded blocks.
    Fused(BlocksPlan),
    /// A workload from outside the crate.
    External(crate::kernel::ExtensionPlan),
    /// Transactions that are only bytes, in batches from every validator.
    Opaque(OpaquePlan),
}

/// Parameters of the `Opaque` workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OpaquePlan {
    /// Transactions per second over all validators, in thousandths.
    pub rate_milli_tps: u64,
    /// The size of a transaction, bytes.
    pub size_bytes: u64,
    /// The time between the batches of a validator, ns.
    pub bundle_ns: u64,
}

impl WorkloadPlan {
    /// Its users, if it has any.
    pub fn users(&self) -> Option<&UsersPlan> {
        if let Self::Users(users) = self { Some(users) } else { None }
    }

    /// Whether somebody sends its transactions and waits for them.
    pub fn has_users(&self) -> bool {
        self.users().is_some() || matches!(self, Self::Opaque(_))
    }

    /// The recorded blocks that it uses, if any.
    pub fn recorded(&self) -> Option<&BlocksPlan> {
        match self {
            Self::Blocks(blocks) | Self::Fused(blocks) => Some(blocks),
            _ => None,
        }
    }
}

/// The kind of transaction that fills the blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FillPlan {
    /// As many transfers as the fork allows: under Osaka as `Payments`, under Amsterdam to the senders themselves.
    Transfers,
    /// Incompressible calldata at the minimum gas cost.
    Calldata,
    /// Reads of scattered, previously unread storage slots.
    Storage,
    /// Hashes of single words.
    Hashes,
    /// `Calldata` with a different gas cost and size limit.
    CalldataAt {
        /// Minimum gas per non-zero byte.
        byte_gas: u64,
        /// Maximum block size, bytes.
        block_bytes: u64,
    },
    /// Writes to previously unwritten storage slots.
    Writes,
    /// Signatures recovered by the precompile `ecrecover`.
    Signatures,
    /// Exponentiations of 32-byte numbers by the precompile `modexp`.
    Modexp,
    /// Pairings of single points by the precompile of BN254.
    Pairings,
    /// The default mix of user transactions.
    Calls,
    /// Calls of one precompile.
    Precompile(Precompile),
    /// Transactions like mainnet's.
    Mainnet,
    /// Ether transfers with a value, each between a distinct pair of existing accounts.
    Payments,
    /// Overwrites of scattered storage slots.
    Overwrites,
    /// Incompressible calldata, in transactions that spend the gas of the calldata floor on this work.
    CalldataWith(FillWork),
    /// Whichever of the others is slowest on the model's network and machines.
    Worst,
}

/// Work that a transaction repeats until its gas is used up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub enum FillWork {
    /// Reads of scattered storage slots, whose keys enlarge the block-level access list.
    Storage,
    /// Overwrites of scattered storage slots.
    Overwrites,
    /// Hashes of single words.
    Hashes,
    /// Calls of the precompile `ecrecover`.
    Signatures,
    /// Calls of the precompile `modexp`.
    Modexp,
    /// Calls of one precompile, named as in `Fill(Precompile(..))`.
    Precompile(#[schemars(with = "String")] Precompile),
}

impl FillWork {
    /// Blocks of this work alone.
    pub fn alone(self) -> FillPlan {
        match self {
            Self::Storage => FillPlan::Storage,
            Self::Overwrites => FillPlan::Overwrites,
            Self::Hashes => FillPlan::Hashes,
            Self::Signatures => FillPlan::Signatures,
            Self::Modexp => FillPlan::Modexp,
            Self::Precompile(precompile) => FillPlan::Precompile(precompile),
        }
    }
}

impl FillPlan {
    /// The variants without parameters of release `283972c`.
    pub const ALL: [Self; 9] = [
        Self::Transfers,
        Self::Calldata,
        Self::Storage,
        Self::Hashes,
        Self::Writes,
        Self::Signatures,
        Self::Modexp,
        Self::Pairings,
        Self::Calls,
    ];

    /// Its block limits, given the chain's. `CalldataAt` has its own size limit.
    pub(crate) fn limits(self, chain: BlockLimits) -> BlockLimits {
        match self {
            Self::CalldataAt { block_bytes, .. } => BlockLimits { size_bytes: block_bytes, ..chain },
            _ => chain,
        }
    }

    /// The same without the calldata of `CalldataWith`.
    pub(crate) fn work(self) -> Self {
        if let Self::CalldataWith(work) = self { work.alone() } else { self }
    }

    /// Whether it is a mix of users' transactions.
    pub(crate) fn is_mix(self) -> bool {
        matches!(self, Self::Calls | Self::Mainnet)
    }

    /// Whether it is made to access state that no cache holds.
    pub(crate) fn is_cold(self) -> bool {
        matches!(
            self.work(),
            Self::Storage | Self::Writes | Self::Overwrites | Self::Transfers | Self::Payments | Self::Worst
        )
    }

    /// What the blocks are full of, for messages.
    pub(crate) fn contents(self) -> String {
        match self {
            Self::CalldataWith(work) => format!("calldata with {}", work.alone().name()),
            Self::Mainnet => "mainnet-like transactions".to_owned(),
            Self::Worst => "the slowest transactions".to_owned(),
            _ => self.name().to_owned(),
        }
    }

    /// Its name in tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::Transfers => "transfers",
            Self::Calldata | Self::CalldataAt { .. } => "calldata",
            Self::Storage => "storage",
            Self::Hashes => "hashes",
            Self::Writes => "writes",
            Self::Signatures => "signatures",
            Self::Modexp => "modexp",
            Self::Pairings => "pairings",
            Self::Calls => "calls",
            Self::Precompile(precompile) => precompile.name(),
            Self::Mainnet => "mainnet",
            Self::Payments => "payments",
            Self::Overwrites => "overwrites",
            Self::CalldataWith(_) => "calldata with work",
            Self::Worst => "worst",
        }
    }
}

/// Parameters of the `Users` workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct UsersPlan {
    /// Transactions per second over all regions, in thousandths.
    pub rate_milli_tps: u64,
    /// Number of accounts.
    pub accounts: u32,
    /// Zipf exponent for choosing a contract instance, counterparty or pool, parts per million; 0 is uniform.
    pub zipf_ppm: u64,
    /// Number of instances of each contract kind (tokens, pools, collections, compute contracts).
    pub instances: u32,
    /// Relative weights of the kinds.
    pub mix: Vec<(TxKind, u64)>,
    /// Loop iterations of a `Compute` call.
    pub compute_iterations: u64,
    /// Median of what a sender is willing to pay per gas, wei (log-normal).
    pub max_fee_median_wei: u64,
    /// Ratio of that fee's p90 to its median, parts per million.
    pub max_fee_p90_ppm: u64,
    /// How transactions get from RPC nodes to proposers.
    pub delivery: Delivery,
    /// RPC nodes collect transactions for this long before they send them as one bundle, ns.
    pub bundle_ns: u64,
    /// RPC nodes per region; users submit to one in their own region.
    pub rpc_nodes_per_region: u32,
    /// A temporary demand burst for one application.
    #[serde(default)]
    pub burst: Option<BurstPlan>,
    /// Swap sizes; with `None`, each is about a millionth of a pool.
    #[serde(default)]
    pub trade: Option<TradePlan>,
    /// Kinds whose contracts are WASM programs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub wasm: Vec<TxKind>,
}

/// Swap sizes (log-normal), relative to the reserve of a pool that holds all liquidity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TradePlan {
    /// Median, parts per million.
    pub median_ppm: u64,
    /// Ratio of p90 to the median, parts per million.
    pub p90_ppm: u64,
    /// Number of arbitrageurs, each with an inventory of every token, in addition to the users' accounts.
    pub arbitrageurs: u32,
    /// Number of searchers, each with a contract that probes the ring of pools. Their accounts follow the arbitrageurs'.
    #[serde(default)]
    pub searchers: u32,
    /// Number of liquidity providers, who hold equal shares and can withdraw; with 0, liquidity is fixed. Their accounts follow
    /// the searchers'.
    #[serde(default)]
    pub providers: u32,
    /// The pools' market design.
    #[serde(default, skip_serializing_if = "PoolsPlan::is_constant")]
    pub pools: PoolsPlan,
}

/// The market design of pools.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum PoolsPlan {
    /// Constant product: liquidity at all prices.
    #[default]
    Constant,
    /// All liquidity lies in one range around the initial price; one edge is a factor of 1.006 in price.
    Concentrated {
        /// Edges to either side, 1 to 1,000.
        edges: u32,
    },
}

/// Price ratio of adjacent edges.
const EDGE: f64 = 1.006;

impl PoolsPlan {
    /// Whether it is the constant-product market.
    pub fn is_constant(&self) -> bool {
        *self == Self::Constant
    }

    /// The range whose upper end is nearest to a price of `1 + part`, with at least one edge.
    pub fn concentrated(part: f64) -> Self {
        let edges = math::ln(1.0 + part) / math::ln(EDGE);
        Self::Concentrated { edges: (edges.round() as u32).max(1) }
    }

    /// Logarithm of the price at the upper end of the range; `None` for the constant-product market.
    pub fn log_end(&self) -> Option<f64> {
        match self {
            Self::Constant => None,
            Self::Concentrated { edges } => Some(f64::from(*edges) * math::ln(EDGE)),
        }
    }

    /// A pool's depth at the initial price, relative to a constant-product pool with the same capital: `1 / (1 - 1 / sqrt(P))`,
    /// where P is the price at the upper end of the range.
    pub fn depth(&self) -> f64 {
        self.log_end().map_or(1.0, |end| 1.0 / (1.0 - math::exp(-end / 2.0)))
    }
}

/// A temporary multiplication of one application's demand. The additional users have separate accounts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BurstPlan {
    /// Kind of the application's contract: one of the mix.
    pub kind: TxKind,
    /// Index of the contract instance.
    pub instance: u32,
    /// Start time, ns.
    pub from_ns: u64,
    /// End time, ns.
    pub until_ns: u64,
    /// Demand relative to its usual level, parts per million, above 1,000,000.
    pub factor_ppm: u64,
    /// Number of accounts of the additional users.
    pub accounts: u32,
}

/// How transactions get from RPC nodes to proposers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Delivery {
    /// Every bundle is gossiped to every node.
    Gossip,
    /// Every bundle goes directly to the proposers of the next slots. Transactions that they do not include are resent to later
    /// proposers.
    Leaders {
        /// Number of slots ahead, at least 1.
        ahead: u32,
    },
}

/// A kind of user transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum TxKind {
    /// Plain value transfer.
    Transfer,
    /// ERC-20 transfer.
    Erc20,
    /// Swap on a constant-product pool.
    Swap,
    /// NFT mint.
    Mint,
    /// A loop of keccak and mulmod.
    Compute,
    /// A transaction drawn from the mainnet-like mix.
    Mainnet,
    /// A call of the scenario's own contracts.
    Application,
    /// A transaction drawn from the rollup-like mix.
    Rollup,
}

/// Parameters of the `Blocks` and `Fused` workloads.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BlocksPlan {
    /// The files, in the order in which they are proposed (absolute paths or as given, already expanded).
    pub files: Vec<String>,
}

impl TxKind {
    /// The kinds that are one transaction each and not a mix, in the order of their discriminants.
    pub const ALL: [Self; 5] = [Self::Transfer, Self::Erc20, Self::Swap, Self::Mint, Self::Compute];

    /// Whether it is one of the mixes that are fitted to real chains.
    pub(crate) fn is_fitted_mix(self) -> bool {
        matches!(self, Self::Mainnet | Self::Rollup)
    }
}
