//! Parameters of workloads: plain data, as a model carries them.

use crate::chain::limits::Room;
use crate::kernel::{ExtensionPlan, math};
use crate::keys::tree::Node;
use crate::keys::{Refusal, Settings, group};
use parallel_evm::Precompile;
use serde::{Deserialize, Serialize};

pub use crate::chain::kind::TxKind;

/// A transaction in the units of a rate in thousandths times nanoseconds.
pub const ONE: u128 = 1_000_000_000_000;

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
    External(ExtensionPlan),
    /// Transactions that are only bytes, in batches from every validator.
    Opaque(OpaquePlan),
}

/// Parameters of the `Opaque` workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(OpaqueSpec)]
pub struct OpaquePlan {
    /// Opaque transactions per second, summed over all validators.
    #[key(rate: TxRate, default = "10 ktx/s", range = "0.001 tx/s..=10_000_000 tx/s")]
    #[cost(None)]
    pub rate_milli_tps: u64,
    /// Size of an opaque transaction.
    #[key(size: Size, default = "300 B", range = "1 B..=1 MB")]
    #[cost(None)]
    pub size_bytes: u64,
    /// Time between a validator's batches.
    #[key(bundle: Duration, default = "100 ms", range = "1 ms..=1 min")]
    #[cost(None)]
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(FillSpec)]
pub enum FillPlan {
    /// As many ether transfers as the fork allows; under Amsterdam, senders pay themselves. Stresses signature recovery and
    /// account access.
    Transfers,
    /// Incompressible calldata without zero bytes, at the floor price; stresses the network.
    Calldata,
    /// Reads of scattered storage slots; stresses state access and enlarges the block-level access list.
    Storage,
    /// Hashes of single words; stresses the CPU.
    Hashes,
    /// Like `Calldata`, with a custom gas cost, whatever the fork: `Fill(CalldataAt(gas: 64))`.
    CalldataAt {
        /// Minimum gas per non-zero byte of calldata. The default is that of EIP-7976.
        #[key(gas: u64, default = 64, range = "40..=1000")]
        byte_gas: u64,
    },
    /// Writes to storage slots that have never been written; stresses state access.
    Writes,
    /// Calls of the precompile `ecrecover`.
    Signatures,
    /// Calls of the precompile `modexp` with numbers of 32 bytes.
    Modexp,
    /// Calls of the BN254 pairing precompile.
    Pairings,
    /// The default mix of `Users`: transfers, token transfers, swaps and mints, on partly shared contracts.
    Calls,
    /// Calls of one precompile: `Fill(Precompile(bls12_g1add))`. Allowed: sha256, ripemd160, identity, blake2f, bn254_add,
    /// bn254_mul, bn254_pairing, point_evaluation, bls12_g1add, bls12_g1msm, bls12_g2add, bls12_g2msm, bls12_pairing,
    /// bls12_map_fp_to_g1, bls12_map_fp2_to_g2, p256verify.
    Precompile(Precompile),
    /// Transactions with the gas, sizes, work and conflicts of mainnet's.
    Mainnet,
    /// Ether transfers with a value between distinct existing accounts; stresses the state root.
    Payments,
    /// Overwrites of scattered storage slots; stresses the state root.
    Overwrites,
    /// Incompressible calldata whose floor price also pays for work: Storage, Overwrites, Hashes, Signatures, Modexp or
    /// Precompile(..). With access lists, `Fill(CalldataWith(Storage))` is the largest valid block.
    CalldataWith(FillWork),
    /// Searches these kinds and combinations for the block that nodes verify last on the scenario's network.
    Worst,
}

/// Work that a transaction repeats until its gas is used up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(FillWorkSpec)]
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
    Precompile(Precompile),
}

/// A precompile as a scenario names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(transparent)]
pub struct PrecompileName(#[schemars(with = "String")] Precompile);

impl Settings for Precompile {
    type Spec = PrecompileName;

    fn resolve(name: &PrecompileName, _: &str, _: Option<&Self>) -> Result<Self, Refusal> {
        Ok(name.0)
    }

    fn written(&self) -> Node {
        group::choice(self.name())
    }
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
    /// The same without the calldata of `CalldataWith`.
    pub fn work(self) -> Self {
        if let Self::CalldataWith(work) = self { work.alone() } else { self }
    }

    /// Whether it is a mix of users' transactions.
    pub fn is_mix(self) -> bool {
        matches!(self, Self::Calls | Self::Mainnet)
    }

    /// Whether it is made to access state that no cache holds.
    pub fn is_cold(self) -> bool {
        matches!(
            self.work(),
            Self::Storage | Self::Writes | Self::Overwrites | Self::Transfers | Self::Payments | Self::Worst
        )
    }

    /// What the blocks are full of, for messages.
    pub fn contents(self) -> String {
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
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(UsersKeys)]
pub struct UsersPlan {
    /// Transactions sent per second, summed over all regions (Poisson arrivals). On `mainnet`, `chain.demand` varies them around this mean.
    /// Default: "20 tx/s". Most presets have their own, such as "24 tx/s" in `mainnet`.
    #[key(rate: TxRate, default = "20 tx/s", range = "0.001 tx/s..=10_000_000 tx/s")]
    #[cost(None)]
    pub rate_milli_tps: u64,
    /// Number of accounts.
    // The largest number takes about 20 GB.
    #[key(default = 20000, range = "2..=100_000_000")]
    pub accounts: u32,
    /// Zipf exponent for choosing a contract instance, counterparty or pool, parts per million; 0 is uniform.
    pub zipf_ppm: u64,
    /// Instances of each contract kind (tokens, pools, collections, compute contracts).
    #[key(default = 8, range = "1..=100_000")]
    pub instances: u32,
    /// Relative weights of the kinds.
    pub mix: Vec<(TxKind, u64)>,
    /// Loop iterations of one `compute` call. Default: 1000. The preset `mainnet` sets 12,000.
    // The maximum takes more gas than any block has.
    #[key(default = 1000, range = "1..=1_000_000")]
    pub compute_iterations: u64,
    /// Median of what a sender is willing to pay per gas (log-normal).
    #[key(max_fee: Price, default = "20 gwei", range = "1 wei..=1 eth")]
    pub max_fee_median_wei: u64,
    /// Ratio of the p90 of the willingness to pay to its median.
    #[key(max_fee_p90: Factor, default = 3, range = "1..=1000")]
    #[cost(None)]
    pub max_fee_p90_ppm: u64,
    /// How transactions get from RPC nodes to proposers. Default: Gossip if blocks are compact, or else Leaders(2).
    #[key(default = { Delivery::Leaders { ahead: 2 } })]
    pub delivery: Delivery,
    /// RPC nodes collect transactions for this long before they send them as one bundle; shorter is closer to
    /// reality and, with Gossip, costs proportionally more events. Default: "100 ms" with Leaders; with Gossip, half the block
    /// interval, from 100 ms to 1 s.
    #[key(bundle: Duration, default = "100 ms", range = "1 ms..=1 min")]
    #[cost(None)]
    pub bundle_ns: u64,
    /// Number of RPC nodes per region; users connect to one in their own region.
    #[key(default = 1, range = "1..=1000")]
    pub rpc_nodes_per_region: u32,
    /// A temporary demand burst for one application.
    #[serde(default)]
    pub burst: Option<BurstPlan>,
    /// Swap sizes (log-normal); set at least one field. The rollup tables and the report then show the cost of each swap.
    /// Default: about one millionth of a pool per swap.
    #[key]
    #[serde(default)]
    pub trade: Option<TradePlan>,
    /// Kinds whose contracts are WASM programs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub wasm: Vec<TxKind>,
}

/// Swap sizes (log-normal), relative to the reserve of a pool that holds all liquidity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(TradeSpec)]
pub struct TradePlan {
    /// Median swap size, as a share of the reserve of a pool that holds all liquidity. Default: where `trade` is given, 0.0001.
    #[key(median: Real, default = 0.0001, range = "0.000001..=1")]
    pub median_ppm: u64,
    /// Ratio of the p90 to the median. Default: where `trade` is given, 10.
    #[key(p90: Factor, default = 10, range = "1..=1000")]
    #[cost(None)]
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
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(BurstKeys)]
pub struct BurstPlan {
    /// Kind of the application's contract: one of the mix.
    pub kind: TxKind,
    /// Index of the contract instance.
    pub instance: u32,
    /// When it begins, from the start of the run.
    #[key(from: Duration, required)]
    #[cost(None)]
    pub from_ns: u64,
    /// When it ends. Allowed: after `from`.
    #[key(until: Duration, required)]
    #[cost(None)]
    pub until_ns: u64,
    /// Demand during the burst, as a multiple of normal demand. Allowed: more than 1, at most 1000.
    #[key(factor: Factor, required, range = "1.000001..=1000")]
    #[cost(None)]
    pub factor_ppm: u64,
    /// Number of accounts that send the burst's transactions; they send nothing else. Default: as many as `accounts`.
    #[key(range = "1..=100_000_000")]
    pub accounts: u32,
}

/// How transactions get from RPC nodes to proposers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(DeliverySpec)]
pub enum Delivery {
    /// Every bundle is gossiped to every node, as in Ethereum's mempool. At thousands of transactions per second, this
    /// alone saturates residential uplinks.
    Gossip,
    /// Every bundle is sent directly to the proposers of this many upcoming slots; transactions that they do not include
    /// are resent.
    #[key(range = "1..=64")]
    Leaders {
        /// Number of slots ahead.
        ahead: u32,
    },
}

/// Parameters of the `Blocks` and `Fused` workloads.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BlocksPlan {
    /// The files, in the order in which they are proposed (absolute paths or as given, already expanded).
    pub files: Vec<String>,
}

impl OpaquePlan {
    /// What each of `validators` receives between two batches at the usual rate, in units of [`ONE`].
    pub fn usual_batch(&self, validators: usize) -> u128 {
        u128::from(self.rate_milli_tps) * u128::from(self.bundle_ns) / validators.max(1) as u128
    }

    /// The maximum number of transactions in a block with this room, and so in a batch.
    pub fn most_per_block(&self, room: Room) -> u64 {
        room.transactions.min(room.bytes / self.size_bytes).max(1)
    }

    /// The number of transactions of which one is recorded.
    pub fn transactions_per_sample(&self, validators: usize) -> u64 {
        (self.usual_batch(validators) / ONE).max(1) as u64
    }
}

/// A transaction's relation to the bursting application.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Group {
    /// It calls that application.
    Hot,
    /// It calls another that touches one of the same contracts.
    Related,
    /// Neither.
    Unrelated,
    /// Without such an application: some nodes censor its sender.
    Censored,
}

impl Group {
    /// The groups of a burst, in order.
    pub const ALL: [Self; 3] = [Self::Hot, Self::Related, Self::Unrelated];
    /// All that a record can have, in order.
    pub const RECORDED: [Self; 4] = [Self::Hot, Self::Related, Self::Unrelated, Self::Censored];

    /// Name used in tables and plots.
    pub fn name(self) -> &'static str {
        match self {
            Self::Hot => "bursting",
            Self::Related => "related",
            Self::Unrelated => "unrelated",
            Self::Censored => "censored",
        }
    }
}
