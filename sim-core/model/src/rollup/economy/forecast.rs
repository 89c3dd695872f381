//! What the solver expects of an economy in its steady state: plain data.

use crate::kernel::cold_sort::ColdSort;
use serde::{Deserialize, Serialize};

/// In an economy, prices keep demand below capacity, so a bottleneck shows in what it costs the users.
pub const CONGESTIBLE: [RollupBottleneck; 6] = [
    RollupBottleneck::Sequencer,
    RollupBottleneck::FollowerExecution,
    RollupBottleneck::FollowerLinks,
    RollupBottleneck::GasLimit,
    RollupBottleneck::Blobs,
    RollupBottleneck::L1Blocks,
];
/// The share of the users' costs from which congestion counts.
pub const CONGESTED: f64 = 0.05;

/// The counts and sums in the tables of a forecast cover this time, s.
pub const FORECAST_S: f64 = 86_400.0;

/// The steady state of an economy under the measurements of a calibration. No run has confirmed it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Forecast {
    /// In the order of the table `venues`.
    pub venues: Vec<VenueForecast>,
    /// The users of `economy.demand`, and then those of `economy.classes`.
    pub classes: Vec<ClassForecast>,
    /// The price of blob gas, wei.
    pub blob_fee_wei: f64,
    /// Whether reversing the plan's change does not lead back to the equilibrium of its base.
    pub has_jumped: bool,
    /// The shares of the users' costs that congestion makes up, by [`Congested`].
    pub congestion_shares: [f64; 6],
}

/// In the order of the metrics of congestion.
#[derive(Clone, Copy)]
pub enum Congested {
    /// The sequencer's execution.
    Sequencer,
    /// The followers' execution.
    Follower,
    /// An access link.
    Link,
    /// The room in a rollup's blocks.
    Block,
    /// The L1's blobs.
    Blobs,
    /// The room in the L1's blocks.
    L1,
}

/// One venue of a [`Forecast`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct VenueForecast {
    /// Its name.
    pub name: String,
    /// Its share of the served actions.
    pub share: f64,
    /// Its share of the liquidity.
    pub liquidity_share: f64,
    /// Its base fee per gas, wei.
    pub base_fee_wei: f64,
    /// The time between its confirmations, s.
    pub interval_s: f64,
    /// Its transactions per second, with deposits and payouts.
    pub txs_per_s: f64,
    /// Their gas per second.
    pub gas_per_s: f64,
    /// Their compressed bytes per second.
    pub bytes_per_s: f64,
    /// The gas per second above which its base fee or its queue grows.
    pub capacity_gas_per_s: f64,
}

/// One class of users of a [`Forecast`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ClassForecast {
    /// Its name.
    pub name: String,
    /// The actions that it considers per second.
    pub considered_per_s: f64,
    /// Of these, those that are worth their cost.
    pub served_per_s: f64,
    /// Their mean cost without the pools' fee, wei; `None` if none is served. It is the inclusive cost of the users' choice,
    /// which is up to 10 % below what they pay if many options tie.
    pub cost_wei: Option<f64>,
}

/// What keeps rollups from serving more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RollupBottleneck {
    /// Nothing does.
    Nothing,
    /// The sequencers' CPUs.
    Sequencer,
    /// The sequencers' CPUs, which mostly wait for chains of dependent transactions.
    Contention,
    /// The followers' CPUs.
    FollowerExecution,
    /// The links between sequencers and followers.
    FollowerLinks,
    /// The rollups' gas limit.
    GasLimit,
    /// The L1's blob capacity.
    Blobs,
    /// Batchers that are behind although blobs are free.
    Posting,
    /// The bandwidth of other links.
    Bandwidth,
    /// Network latency.
    Latency,
    /// A delay of the protocol, such as the block time.
    Delay,
    /// The size limit of the rollups' blocks.
    SizeLimit,
    /// The L1's blocks, where it is a venue.
    L1Blocks,
}

impl RollupBottleneck {
    /// Its name in sentences and tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::Nothing => "none",
            Self::Sequencer => "execution at the sequencers",
            Self::Contention => "contention on hot state",
            Self::FollowerExecution => "execution at the followers",
            Self::FollowerLinks => "the followers' links",
            Self::GasLimit => "the rollups' gas limit",
            Self::SizeLimit => "the rollups' size limit",
            Self::L1Blocks => "the L1's block space",
            Self::Blobs => "the L1's blob capacity",
            Self::Posting => "posting to the L1",
            Self::Bandwidth => "bandwidth",
            Self::Latency => "latency",
            Self::Delay => "a delay of the protocol",
        }
    }
}

impl Forecast {
    /// Every congestion that makes up at least 5 % of the users' costs, the largest first.
    pub fn bottlenecks(&self) -> Vec<RollupBottleneck> {
        congested(|at| Some(self.congestion_shares[at]))
    }
}

/// The congestions that count, the largest first, given the share of each of [`CONGESTIBLE`] by its position.
pub fn congested(share: impl Fn(usize) -> Option<f64>) -> Vec<RollupBottleneck> {
    let counting = |(at, bottleneck)| Some((bottleneck, share(at).filter(|share| *share >= CONGESTED)?));
    let mut reached: Vec<_> = CONGESTIBLE.into_iter().enumerate().filter_map(counting).collect();
    reached.cold_sort_by(|a, b| b.1.total_cmp(&a.1));
    reached.into_iter().map(|(bottleneck, _)| bottleneck).collect()
}
