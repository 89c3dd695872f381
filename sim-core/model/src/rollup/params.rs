//! Parameters of rollups: plain data.

use super::liquidity::price::PricePlan;
use crate::chain::blob::BLOB_PAYLOAD_BYTES;
use crate::chain::fee_market::local::LocalPrice;
use crate::chain::fee_market::windows::Target;
use crate::chain::fee_market::{Eip1559, KeyedBy};
use crate::keys::Settings;
use crate::keys::cost::Costs;
use crate::workload::economy::RESERVE;
use parallel_evm::U256;
use serde::{Deserialize, Serialize};

/// Head of a batch in a shared blob, bytes: rollup and length.
pub const PART_BYTES: u64 = 8;
/// 90th percentile of the standard normal distribution.
pub const Z90: f64 = 1.281_551_565_544_600_4;

/// Reference prices and arbitrageurs, whose number the demand's [`TradePlan`](crate::workload::params::TradePlan) sets.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MarketPlan {
    /// The price process of each token; a pair's price has the variance of both.
    pub price: PricePlan,
    /// Time between price updates, ns.
    pub step_ns: u64,
    /// An arbitrageur's cost per trade excluding the fee, and hence its minimum profit, in parts per billion of the reserve of
    /// a pool that holds all liquidity.
    pub cost_ppb: u64,
    /// The value of one token's reserve in a pool that holds all liquidity, thousandths of an ether. If it is set, gas and
    /// gains are comparable, and an arbitrageur's cost per trade is its gas at the rollup's last published price instead of
    /// `cost_ppb`.
    #[serde(default)]
    pub worth_milli_eth: Option<u64>,
    /// Searchers, if there are any; the demand's trade plan sets their number.
    #[serde(default)]
    pub searchers: Option<SearchersPlan>,
    /// Liquidity providers who can withdraw, if there are any; the demand's trade plan sets their number.
    #[serde(default)]
    pub providers: Option<ProvidersPlan>,
}

/// The strategy of liquidity providers; see `providers`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProvidersPlan {
    /// Approximate period over which returns are summed, ns. A provider decides about a pool at most once per period.
    pub window_ns: u64,
    /// A provider withdraws part of its position when its loss versus rebalancing over the period exceeds this share of the
    /// position, parts per billion.
    pub leave_ppb: u64,
}

/// The strategy of searchers; see `searchers`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchersPlan {
    /// Their tip per gas, wei.
    pub tip_wei: u64,
    /// Approximate period over which gains are averaged, ns. Each rollup is probed at least once per period.
    pub window_ns: u64,
    /// The minimum expected profit of a probe, relative to its price, parts per million.
    pub margin_ppm: u64,
}

impl MarketPlan {
    /// Converts wei to units of reference value; `None` if the value of liquidity is not set.
    pub fn units(&self, wei: u128) -> Option<U256> {
        let worth_wei = U256::from(self.worth_milli_eth?) * U256::from(MILLI_ETH_WEI);
        U256::from(wei).checked_mul(U256::from(RESERVE))?.checked_div(worth_wei)
    }

    /// Converts units of reference value to wei.
    pub fn wei(&self, units: f64) -> Option<f64> {
        Some(units * (self.worth_milli_eth? as f64 * MILLI_ETH_WEI as f64 / RESERVE as f64))
    }
}

/// A thousandth of an ether, wei.
const MILLI_ETH_WEI: u64 = 1_000_000_000_000_000;

/// The distribution of demand or liquidity over the rollups of a fleet.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum SharesPlan {
    /// Equal shares.
    Equal,
    /// The share of rollup r is proportional to r^-exponent.
    Zipf {
        /// Exponent, parts per million.
        exponent_ppm: u64,
    },
    /// Relative shares, one per rollup.
    Given(Vec<u64>),
}

/// A rollup's block production and fee rules.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(RulesKeys)]
pub struct RulesPlan {
    /// Time between blocks. Default: the preset's.
    #[key(block: Duration, range = "10 ms..=1 h")]
    #[cost(None)]
    pub block_ns: u64,
    /// Time between soft confirmations (flashblocks); a part of the block time. Default: the preset's, or `block` where that is given.
    #[key(flashblock: Duration, range = "1 ms..=block")]
    #[cost(None)]
    pub soft_ns: u64,
    /// Start a block when a transaction is waiting, instead of at fixed intervals. Default: the preset's.
    // It still begins at least `block_ns` after the previous one.
    #[key]
    pub on_demand: bool,
    /// Gas limit of a block. Default: the preset's.
    #[key(gas_limit: GasAmount, range = "21000 gas..=1000 Ggas")]
    #[cost(GasLimit, Capacity)]
    pub gas_limit: u64,
    /// The transaction ordering policy. Default: the preset's.
    #[key]
    pub order: OrderPlan,
    /// Who sequences transactions: a dedicated sequencer, a shared sequencer, or the L1 proposers. Default: the preset's.
    #[key]
    #[serde(default)]
    pub sequencing: SequencingPlan,
    /// Capacity of a sequencer's transaction queue; 0 means unlimited. Default: the preset's.
    #[key(queue: u64)]
    pub queue_max: u32,
    /// Time after which a queued transaction is dropped; 0 means never. Default: the preset's.
    #[key(timeout: Duration, range = "0..=24 h")]
    #[cost(None)]
    pub timeout_ns: u64,
    /// The base fee mechanism.
    pub fees: FeesPlan,
    /// Minimum and initial base fee. Allowed: 0 to 1 eth; above 0 with `fees: Windows`. Default: the preset's.
    #[key(base_fee: Price, range = "0..=1 eth")]
    pub base_fee_min_wei: u64,
}

/// The base fee mechanism of a rollup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Costs)]
pub enum FeesPlan {
    /// The base fee follows the previous block's gas usage.
    Eip1559(Eip1559),
    /// The base fee follows the gas used above each of several targets ([`Windows`](crate::chain::fee_market::windows::Windows)).
    Windows(Vec<Target>),
    /// A global base fee, plus a surcharge for each callee in high demand. The sequencer keeps the surcharge.
    Local(LocalPrice),
}

impl Default for FeesPlan {
    fn default() -> Self {
        Self::Eip1559(Eip1559::MAINNET)
    }
}

/// The transaction ordering policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(OrderSpec)]
pub enum OrderPlan {
    /// First come, first served.
    FirstCome,
    /// Highest priority fee first.
    PriorityFee,
    /// First come, first served, with a delay for transactions outside the express lane.
    Timeboost {
        /// Delay for transactions outside the express lane.
        #[key(delay: Duration, default = "200 ms", range = "0..=10 s")]
        #[cost(None)]
        delay_ns: u64,
        /// Share of the users' transactions in the express lane. One arbitrageur or searcher has it for all of its own.
        #[key(express: Real, default = 0.05, range = "0..=1")]
        express_ppm: u64,
    },
}

/// Who sequences transactions: a dedicated sequencer, a shared sequencer, or the L1 proposers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(SequencingSpec)]
pub enum SequencingPlan {
    /// A dedicated sequencer node.
    // It may also serve other rollups of the fleet.
    #[default]
    Own,
    /// Based sequencing: the next L1 proposer orders, executes and posts one batch per slot, and the L1 block is the users'
    /// first confirmation.
    Based {
        /// How long before its slot a proposer builds. Allowed: 10 ms to less than a slot. Default: "1 s", but less than half a slot, or
        /// than a quarter on an L1 without `Slots`.
        #[key(lead: Duration)]
        #[cost(None)]
        lead_ns: u64,
    },
    /// One sequencer node for the whole fleet. All rollups produce blocks on the same clock, and a cross-rollup bundle is
    /// included entirely or not at all (travellers with the policy `Together`).
    Shared {
        /// The shared sequencer's atomicity guarantee for cross-rollup bundles.
        #[key(default = Inclusion)]
        atomic: Atomic,
    },
}

/// A shared sequencer's atomicity guarantee for bundles of transactions on several rollups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum Atomic {
    /// Atomic inclusion: all transactions are included in blocks of the same tick, or none is. Each may still revert.
    Inclusion,
    /// Atomic execution: in addition, none is included if one would revert. The sequencer executes them, then re-executes
    /// without them.
    Execution,
}

/// How a rollup posts its batches.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(BatcherKeys)]
pub struct BatcherPlan {
    /// A batch is due this long after its first transaction. Default: that of the rollup's `preset`.
    #[key(max_delay: Duration, range = "1 s..=30 days")]
    #[cost(None)]
    pub max_delay_ns: u64,
    /// A batch is due earlier once it is expected to fill this many blobs. Default: that of the rollup's `preset`.
    #[key(range = "1..=max_blobs")]
    pub target_blobs: u32,
    /// Maximum number of blobs per batch. Allowed: 1 to the maximum per transaction.
    #[key]
    pub max_blobs: u32,
    /// Brotli quality.
    #[key(compression: u64, range = "0..=11")]
    pub brotli_quality: u8,
    /// Where batches go: Blobs, Calldata, or Cheaper of the two.
    #[key]
    pub data: DataPlan,
    /// Maximum fee that a rollup pays per blob gas: the median over rollups (log-normal).
    #[key(max_blob_fee: Price, range = "1 wei..=1 eth")]
    pub max_blob_fee_median_wei: u64,
    /// Ratio of the p90 of `max_blob_fee` to its median.
    #[key(max_blob_fee_p90: Factor, range = "1..=1000")]
    #[cost(None)]
    pub max_blob_fee_p90_ppm: u64,
    /// A batch's first tip per gas on the L1. It is the median over rollups and seeds, and the p90 is twice as high. Default: "1 gwei", the
    /// least tip for blobs that the batchers of the OP Stack and of Arbitrum pay by default.
    #[key(tip: Price, range = "1 wei..=1 eth")]
    pub tip_wei: u64,
    /// Interval at which the tip doubles until the batch is included.
    #[key(tip_doubles: Duration, range = "1 s..=30 days")]
    #[cost(None)]
    pub tip_doubles_ns: u64,
    /// Limits the size of the sequencers' blocks when posting falls behind.
    pub throttle: Option<ThrottlePlan>,
    /// Batches of several rollups of a sequencer node share blobs.
    #[key]
    pub sharing: bool,
}

/// The data availability mode of batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(DataSpec)]
pub enum DataPlan {
    /// Batches are posted in blobs.
    Blobs,
    /// Batches are posted as calldata, up to this size each.
    // Nodes do not forward a larger transaction (geth: 128 KiB per slot, 4 slots).
    #[key(size: Size, range = "1 kB..=500 kB")]
    #[cost(None)]
    Calldata {
        /// Maximum bytes per batch.
        max_bytes: u32,
    },
    /// Batches are posted in blobs, or as calldata (up to this size each) if that is cheaper at the observed fees.
    #[key(size: Size, range = "1 kB..=500 kB")]
    #[cost(None)]
    Cheaper {
        /// Maximum bytes of calldata per batch.
        max_bytes: u32,
    },
}

/// Throttling based on the backlog of unposted data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThrottlePlan {
    /// Executed but unposted bytes above which throttling starts.
    pub backlog_bytes: u64,
    /// Maximum estimated compressed bytes of transactions per block while throttled.
    pub block_bytes: u64,
}

/// How a batch is proven.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(ProofKeys)]
pub struct ProofPlan {
    /// Time until the proof is ready. Default: the preset's.
    // It counts from when the prover has executed the batch's L1 block.
    #[key(latency: Duration, range = "0..=30 days")]
    #[cost(Proving)]
    pub latency_ns: u64,
    /// Gas of its transaction. Default: the preset's.
    #[key(gas: GasAmount, range = "21000 gas..=16 Mgas")]
    #[cost(None)]
    pub gas: u64,
    /// Size of that transaction, bytes.
    pub bytes: u64,
    /// From its finality until it takes effect (dispute window, execution delay); added by rule. Default: the preset's.
    #[key(window: Duration, range = "0..=60 days")]
    #[cost(None)]
    pub window_ns: u64,
}

impl BatcherPlan {
    /// The maximum compressed size of a batch, bytes.
    pub fn capacity_bytes(&self) -> u64 {
        match self.data {
            _ if self.sharing => BLOB_PAYLOAD_BYTES - PART_BYTES,
            DataPlan::Calldata { max_bytes } => max_bytes.into(),
            DataPlan::Blobs | DataPlan::Cheaper { .. } => u64::from(self.max_blobs) * BLOB_PAYLOAD_BYTES,
        }
    }
}

/// How a rollup's fee market limits gas, other than in total.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Metering {
    /// The transactions that touch one key may use only a share of a block.
    Cap {
        /// How keys are known, unless local prices specify it.
        keyed_by: KeyedBy,
        /// That share, parts per million.
        cap_ppm: u64,
    },
    /// The gas limit holds for each resource, and the base fee follows the fullest.
    Resources,
}
