//! A scenario as *written*: every field may be left out and is then filled from the base preset.
//!
//! The doc comments of these types are what `explain` prints and what editors show from the JSON Schema: they are the
//! only description of the format. `Default:` is given where the value is not in the preset.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub use super::consensus::*;
pub use super::sections::{
    blobs::*, bridges::*, chain::*, execution::*, fees::*, gossip::*, interventions::*, markets::*,
    network::*, nodes::*, rollups::*, workload::*,
};

/// The keys of fee markets and of bursts in demand.
pub mod fees {
    pub use crate::scenario::sections::{fees::*, workload::BurstSpec};
}

/// A Lightcone scenario: one base run and the arms it is compared with.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Spec {
    /// Version of the scenario format. Allowed: 1.
    pub version: Option<u64>,
    /// Preset whose values fill every field left out here. Fields given in the file replace the preset's;
    /// lists and choices such as `Gossipsub(..)` are replaced as a whole. Default: "ethereum-2026".
    pub base: Option<String>,
    /// Root seed of every random draw. The same seed and plan give the same run, bit for bit.
    pub seed: Option<u64>,
    /// How long to run and what to leave out of the statistics.
    pub run: RunSpec,
    /// The machines: how many, where, how strong, with how much stake.
    pub nodes: NodesSpec,
    /// How bits move between the machines.
    pub network: NetworkSpec,
    /// Timing and limits of the chain `main`.
    pub chain: ChainRulesSpec,
    /// How blocks are made and agreed on.
    pub consensus: Option<ConsensusSpec>,
    /// How blocks are executed, in simulated time.
    pub execution: ExecutionSpec,
    /// What goes into the blocks.
    pub workload: Option<WorkloadSpec>,
    /// Further chains on the same machines; each starts from the values above. Default: none.
    pub chains: Option<Vec<ChainSpec>>,
    /// Rollups that post to the chain `main`, as in `[Fleet(count: 100, preset: "op-like")]`. Default: none.
    pub rollups: Option<Vec<RollupsSpec>>,
    /// Changes while it runs, each at a time: links, latencies, execution, gas limit, load, outages. A live run's
    /// changes are saved here, and give the same run. At equal times they follow the order of the list. Default:
    /// none.
    pub interventions: Option<Vec<InterventionSpec>>,
    /// The number that the scenario is about, by its name in the tables of sweeps, such as "final_p95_ms": `run` tells it for
    /// every arm, `sensitivity` what moves it. Default: none.
    pub answer: Option<String>,
    /// Arms that run paired with the base (same seed): a name, and what is changed by path, as in
    /// `("2x bandwidth", { "network.bandwidth": "2x" })`. Default: none.
    pub compare: Option<Vec<(String, BTreeMap<String, serde_json::Value>)>>,
}

/// How long to run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RunSpec {
    /// Blocks (slots) measured after the warm-up. Allowed: 1 to 1,000,000.
    pub blocks: Option<u64>,
    /// Blocks (slots) run before measuring starts, left out of the statistics: links, mempools and the base
    /// fee need a while to settle. Allowed: 0 to 1,000,000.
    pub warm_up: Option<u64>,
    /// Parts the event loop is split into, on one thread. It is meant for testing that this does not change a
    /// result. Allowed: 1 to 64.
    pub partitions: Option<u64>,
    /// Seeds with which `lightcone run` repeats every arm, for confidence intervals. The first is `seed`. Sweeps, `find`,
    /// `sensitivity` and `compare` have their own `--replications`. Allowed: 1 to 10,000. Default: 1.
    pub replications: Option<u64>,
}
