//! The length of a run, and the nodes' places and stakes.

use crate::consensus::params::ConsensusPlan;
use crate::kernel::shared_list::SharedList;
use crate::keys::Settings;
use crate::net::params::HardwareClass;
use serde::{Deserialize, Serialize};

/// The length of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(RunKeys)]
pub struct RunPlan {
    /// Blocks (slots) measured after the warm-up. A question about the rollups of `mainnet` lowers the default to 5, and one about
    /// finality rounds it up to whole epochs.
    #[key(range = "1..=1_000_000")]
    pub blocks: u32,
    /// Blocks (slots) simulated before measurement starts and excluded from the statistics, so that links, mempools and the
    /// base fee can reach a steady state. A question about the rollups of `mainnet` lowers the default to 1.
    #[key(range = "0..=1_000_000")]
    pub warm_up: u32,
    /// The number of event queues among which the nodes are divided. It has no key: tests raise it to check that no result changes.
    pub partitions: u32,
    /// Forecasts the steady state of the `economy` from a short calibration, instead of simulating it at its demand. That takes seconds at
    /// any demand, but gives only the metrics of the economy.
    #[key(forecast: bool, default = false)]
    #[serde(default, skip_serializing_if = "crate::kernel::encode::is_default")]
    pub is_forecast: bool,
}

/// Node regions and hardware classes read from a table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PlacedPlan {
    /// Name of the file it was read from.
    pub file: String,
    /// Region by node; empty where they are drawn.
    pub regions: SharedList<u16>,
    /// Hardware class by node, an index into [`NodesModel::hardware`](crate::model::nodes::NodesModel::hardware); empty where they are drawn.
    pub classes: SharedList<u16>,
    /// The scenario's hardware classes, which supply the columns that the table lacks.
    pub others: SharedList<(HardwareClass, u64)>,
}

/// Distribution of stake over nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum StakePlan {
    /// Every node has the same stake.
    Equal,
    /// Stake of the node of rank r is proportional to r^-exponent; ranks are assigned at random.
    Zipf {
        /// Exponent, parts per million.
        exponent_ppm: u64,
    },
    /// Relative stake by node; repeated cyclically if shorter than the node count.
    Given(SharedList<u64>),
    /// Share of the stake by hardware class; see `crate::scenario::spec::StakeSpec::ByHardware`.
    ByHardware(Vec<(String, u64)>),
}

impl RunPlan {
    /// The warm-up slots and the measured slots of one of several chains.
    pub fn slots<'a>(
        &self,
        chain: &ConsensusPlan,
        all: impl Iterator<Item = &'a ConsensusPlan>,
    ) -> (u32, u32) {
        let interval_ns = chain.interval_ns().max(1);
        let longest_ns = all.map(ConsensusPlan::interval_ns).fold(interval_ns, u64::max);
        let before = |slot: u64| {
            let scaled = (u128::from(slot) * u128::from(longest_ns)).div_ceil(interval_ns.into());
            (scaled - 1).min(u128::from(u32::MAX / 2)) as u32
        };
        let first = u64::from(self.warm_up) + 1;
        (before(first), before(first + u64::from(self.blocks)) - before(first))
    }
}
