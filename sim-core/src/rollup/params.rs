//! Parameters of rollups: plain data.

pub use super::venue::throttle::Controller;

use super::liquidity::price::PricePlan;
use crate::chain::fee_market::Eip1559;
use crate::chain::fee_market::local::LocalPrice;
use crate::chain::fee_market::windows::Target;
use crate::workload::economy::RESERVE;
use parallel_evm::U256;
use serde::{Deserialize, Serialize};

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

/// The strategy of liquidity providers; see [`providers`](super::liquidity::providers).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProvidersPlan {
    /// Approximate period over which returns are summed, ns. A provider decides about a pool at most once per period.
    pub window_ns: u64,
    /// A provider withdraws part of its position when its loss versus rebalancing over the period exceeds this share of the
    /// position, parts per billion.
    pub leave_ppb: u64,
}

/// The strategy of searchers; see [`searchers`](super::liquidity::searchers).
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
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RulesPlan {
    /// Time between blocks, ns.
    pub block_ns: u64,
    /// Time between soft confirmations, ns: a part of the block time (flashblocks), or all of it.
    pub soft_ns: u64,
    /// Whether a block begins as soon as a transaction is waiting, at least `block_ns` after the previous one. Otherwise blocks
    /// follow a clock.
    pub on_demand: bool,
    /// Gas limit of a block.
    pub gas_limit: u64,
    /// The transaction ordering policy.
    pub order: OrderPlan,
    /// The sequencing model.
    #[serde(default)]
    pub sequencing: SequencingPlan,
    /// Capacity of a sequencer's queue, in transactions; 0 means unlimited.
    pub queue_max: u32,
    /// Time after which a queued transaction is dropped, ns; 0 means never.
    pub timeout_ns: u64,
    /// The base fee mechanism.
    pub fees: FeesPlan,
    /// Minimum and initial base fee, wei per gas.
    pub base_fee_min_wei: u64,
}

/// The base fee mechanism of a rollup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FeesPlan {
    /// The base fee follows the previous block's gas usage.
    Eip1559(Eip1559),
    /// The base fee follows the gas used above each of several targets ([`Windows`](crate::chain::fee_market::windows::Windows)).
    Windows(Vec<Target>),
    /// A global base fee, plus a surcharge for each callee in high demand. The sequencer keeps the surcharge.
    Local(LocalPrice),
}

/// The transaction ordering policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OrderPlan {
    /// In order of arrival at the sequencer.
    FirstCome,
    /// By tip per gas.
    PriorityFee,
    /// In order of arrival, with transactions outside the express lane delayed by `delay_ns`.
    Timeboost {
        /// Delay outside the express lane, ns.
        delay_ns: u64,
        /// Share of the transactions that are in the express lane, apart from those of its bidders, parts per million.
        express_ppm: u64,
    },
}

/// The sequencing model of a rollup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum SequencingPlan {
    /// A sequencer node, either dedicated or also serving other rollups of the fleet.
    #[default]
    Own,
    /// The proposer of the L1's next block.
    Based {
        /// How long before its slot a proposer builds, ns.
        lead_ns: u64,
    },
    /// One node for all rollups of the fleet, on one clock.
    Shared {
        /// Its atomicity guarantee for cross-rollup bundles.
        atomic: Atomic,
    },
}

/// A shared sequencer's atomicity guarantee for bundles of transactions on several rollups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Atomic {
    /// Either all transactions are included in blocks of the same tick, or none is.
    Inclusion,
    /// As `Inclusion`, and none is included if one would revert.
    Execution,
}

/// How a rollup posts its batches.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BatcherPlan {
    /// A channel is due this long after its first transaction, ns.
    pub max_delay_ns: u64,
    /// A channel is due earlier once it is expected to fill this many blobs.
    pub target_blobs: u32,
    /// Maximum number of blobs per batch.
    pub max_blobs: u32,
    /// Brotli quality, 0 to 11.
    pub brotli_quality: u8,
    /// The data availability mode.
    pub data: DataPlan,
    /// A rollup's maximum fee per blob gas: median over rollups (log-normal), wei.
    pub max_blob_fee_median_wei: u64,
    /// Ratio of that fee's p90 to its median, parts per million.
    pub max_blob_fee_p90_ppm: u64,
    /// Initial tip per gas: median over rollups (log-normal, with p90 twice the median), wei.
    pub tip_wei: u64,
    /// Interval at which the tip doubles until the batch is posted, ns.
    pub tip_doubles_ns: u64,
    /// Limits the size of the sequencers' blocks when posting falls behind.
    pub throttle: Option<ThrottlePlan>,
    /// Batches of several rollups of one sequencer node share blobs.
    pub sharing: bool,
}

/// The data availability mode of batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DataPlan {
    /// Batches are posted in blobs.
    Blobs,
    /// Batches are posted as calldata.
    Calldata {
        /// Maximum bytes per batch.
        max_bytes: u32,
    },
    /// Batches are posted in blobs, or as calldata if that is cheaper at the prices that the batcher sees.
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProofPlan {
    /// Time from the prover's execution of the batch's L1 block until the proof or assertion is ready, ns.
    pub latency_ns: u64,
    /// Gas of the transaction that posts the proof or assertion.
    pub gas: u64,
    /// Size of that transaction, bytes.
    pub bytes: u64,
    /// Time from that transaction's finality until it takes effect (dispute window, execution delay), ns. It is added as a
    /// constant, not simulated.
    pub window_ns: u64,
}
