//! A scenario as *written*: every field may be left out and is then filled from the base preset.
//!
//! The doc comments of these types are what `explain` prints and what editors show from the JSON Schema: they are the
//! only description of the format. `Default:` is given where the value is not in the preset.

use sim_model::keys::{Keys, SpecOf};
use sim_model::model::run::RunPlan;
use std::collections::BTreeMap;

pub use super::consensus::*;
pub use super::sections::{
    application::*, beacon::*, blobs::*, bridges::*, builders::*, chain::*, connections::*, economy::*,
    execution::*, gossip::*, host::*, interventions::*, markets::*, metrics::*, network::*, nodes::*,
    rollups::*, sidecars::*, steps::*, validation::*, voting::*, workload::*,
};

/// A Lightcone scenario: one base run and the arms it is compared with.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct Spec {
    /// Version of the scenario format. Allowed: 2. Files of version 1 still load, and `lightcone upgrade` rewrites them.
    pub version: Option<u64>,
    /// Preset that supplies every field omitted here, at every depth: `Gossipsub(mesh: 6)` keeps the preset's other parameters of
    /// `Gossipsub`. Default: "mainnet".
    pub base: Option<String>,
    /// Root seed of every random draw. The same seed and plan give the same run, bit for bit.
    pub seed: Option<u64>,
    /// Length of the run and of its warm-up.
    pub run: RunSpec,
    /// The nodes: their number, regions, hardware and stake.
    pub nodes: NodesSpec,
    /// The network model: latency, bandwidth, topology and gossip.
    pub network: NetworkSpec,
    /// Pauses, CPU time for messages, and varying execution times, as in `(pause: "10 ms", per_mb: "5 ms", execution_p90: 1.3)`.
    /// `None` gives ideal machines. Default: the preset's.
    pub host: Option<HostSpec>,
    /// Timing and limits of the chain `main`.
    pub chain: ChainRulesSpec,
    /// The consensus protocol: how blocks are proposed and finalised.
    pub consensus: Option<ConsensusSpec>,
    /// How blocks are executed, in simulated time.
    pub execution: ExecutionSpec,
    /// The workload: the transactions that fill the blocks.
    pub workload: Option<WorkloadSpec>,
    /// Additional chains on the same nodes; each inherits the values above. Default: none.
    pub chains: Option<Vec<ChainSpec>>,
    /// Rollups that post to the chain `main`, as in `[Fleet(count: 100, preset: "op-like")]`. Default: none.
    pub rollups: Option<Vec<RollupsSpec>>,
    /// Users, liquidity and bridges that all fleets without a `demand` share, as in `(demand: (rate: "400 tx/s"), equilibrium:
    /// Solve())`. Default: none; every fleet has users of its own.
    pub economy: Option<EconomySpec>,
    /// Timed changes during the run: bandwidth, latency, execution, gas limit, load and outages. Changes made in a live run
    /// are saved here and reproduce that run. Changes with the same time apply in list order. Default: none.
    pub interventions: Option<Vec<InterventionSpec>>,
    /// Metrics in addition to the built-in ones, each a statistic over the rows of a result table, as in `[(name:
    /// "fast_share", table: "blocks", statistic: Share, value: "votes_stake / total_stake >= 0.95")]`. Default: none.
    pub metrics: Option<Vec<MetricSpec>>,
    /// The scenario's main metric, built-in or one of `metrics`, named as in sweep tables, such as "final_p95_ms". `run` reports it for every arm, and
    /// `sensitivity` shows which parameters affect it. Default: none.
    pub answer: Option<String>,
    /// Arms to compare with the baseline, paired by using the same seed. Each has a name and overrides by key path, as in
    /// `("2x bandwidth", { "network.bandwidth": "2x" })`. Default: none.
    pub compare: Option<Vec<(String, BTreeMap<String, serde_json::Value>)>>,
}

/// Length of the run and of its warm-up.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct RunSpec {
    #[key(flatten)]
    pub(super) keys: SpecOf<RunPlan>,
    /// A fixed number of seeds with which `lightcone run` repeats every arm. The first is `seed`. Sweeps, `find`, `sensitivity`
    /// and `compare` have their own `--replications`. Default: seeds are added until the answer is resolved.
    #[key(range = "1..=10_000")]
    pub replications: Option<u64>,
}
