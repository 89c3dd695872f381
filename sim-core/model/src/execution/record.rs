//! How a block executed, in simulated time.

use super::growth::StateGrowth;
use super::stages::Stages;
use serde::{Deserialize, Serialize};

/// Execution of one block in simulated time, on a node of speed 1 with the plan's cores (or the first
/// hardware class's).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ExecutionRecord {
    /// All transactions one after the other, with commit and state root, ns.
    pub serial_ns: u64,
    /// With the chosen algorithm and cores, commit and state root, ns.
    pub scheduled_ns: u64,
    /// Longest chain of dependent transactions, ns.
    pub critical_path_ns: u64,
    /// Longest single transaction, ns.
    pub longest_transaction_ns: u64,
    /// Virtual cores.
    pub cores: u32,
    /// Aborted executions in the replay.
    pub aborts: u32,
    /// Busy share of the cores, parts per million.
    pub utilisation_ppm: u64,
    /// The core count is beyond what was measured.
    pub extrapolated: bool,
    /// Work units by class, in the order of the cost profile's class names.
    pub work: Vec<u64>,
    /// What the block adds to the state; `None` if its transactions did not run on one state, as under `Fused`.
    pub growth: Option<StateGrowth>,
    /// `scheduled_ns` by stage, and the mean time that nodes waited for their writes; `None` if they were not recorded.
    pub stages: Option<Stages>,
}

/// What a transaction paid, wei per gas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Paid {
    /// Gas paid for: the gas used, or the gas limit on a chain that counts those.
    pub gas_used: u64,
    /// Beyond the base fee, for what it touched; burnt.
    pub surcharge_wei: u64,
    /// To the proposer.
    pub tip_wei: u64,
}
