//! `execution`: the keys, and how they are resolved, written back, described and warned about.

use super::state::{self, DiskSpec, StateSpec};
use crate::execution::params::{CACHED_PPM, CLIENT_CACHED_PPM};
use crate::execution::profile::{
    always_waits, follows_trie, has_fixed_cost, is_client, latest, latest_per_key,
};
use crate::execution::state_model::KEY_BYTES;
use crate::net::hosts::HostRule;
use crate::scenario::error::ScenarioError;
use crate::scenario::limits;
use crate::scenario::model::{ChainModel, FleetModel, Model, NodesModel};
use crate::scenario::plan::{
    Algorithm, Change, ClientPlan, ConflictRule, CostProfile, ExecutionPlan, Pipeline, Root, RunPlan,
    SlotsPlan, StateModel, WorkloadPlan,
};
use crate::scenario::resolve::Context;
use crate::scenario::tree::Node;
use crate::scenario::units::{Factor, Real};
use crate::scenario::warnings::{Subject, if_minor, if_written};
use crate::scenario::written::group::{Group, choice, quantity, real, text, whole};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How blocks are executed, in simulated time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ExecutionSpec {
    /// Scheduling algorithm replayed on the virtual cores.
    pub algorithm: Option<AlgorithmSpec>,
    /// Cores used on every node; `Serial` executes on one of them, and a client profile recovers senders and reads trie
    /// nodes on the others. Allowed: 1 to 1024. Default: as many as the node's hardware
    /// class has.
    pub cores: Option<u64>,
    /// Multiplier for every node's execution speed. Allowed: 0.001 to 1000.
    pub speed: Option<Factor>,
    /// When execution happens relative to consensus.
    pub pipeline: Option<PipelineSpec>,
    /// The cost model, which gives the CPU time per unit of each class of work: the name of a cost profile (see `list`), or
    /// a file such as "my-profile.ron" next to the scenario.
    pub profile: Option<String>,
    /// Cache hit rate: the share of the keys accessed by blocks that is in memory; the upper trie still follows `state.cache`. Allowed: 0 to 1. Default: it follows from
    /// `state`. Under a client profile that charges per key, such as "geth-2026": 0.95 (fitted), or 0 for `Fill` of transfers, storage
    /// accesses or `Worst`; under other profiles with costs for cached state, 0.75.
    pub cached: Option<Real>,
    /// Multiplier for the speed of the EVM only, excluding disk reads and the state root computation. Allowed: 0.001
    /// to 1000. Default: 1.
    pub evm: Option<Factor>,
    /// Multiplier for the speed of WASM programs. Allowed: 0.001 to 1000. Default: 1, native speed.
    pub wasm: Option<Factor>,
    /// Number of concurrent prefetch reads, issued ahead of the transactions that need them. Applies to reads that wait for a
    /// disk. Allowed: 1 to 1024. Default: none; state is read on demand, or as a profile that follows the trie says.
    pub prefetch: Option<u64>,
    /// Number of touched keys whose trie paths are read concurrently during the state root computation. Applies to uncached
    /// state with client profiles and those that follow the trie. Allowed: 1 to 1024. Default: the number of a profile that
    /// follows the trie, which a smaller one lowers; otherwise each core of the root reads one at a time.
    pub root_batch: Option<u64>,
    /// The size of the state and of its cache, for a profile that follows the trie, as those of all presets do.
    pub state: StateSpec,
    /// The disk that holds the state, for such a profile.
    pub disk: DiskSpec,
    /// How the state root is computed, for such a profile. Default: as the profile says; `Parallel` in "trie-2026".
    pub root: Option<Root>,
    /// Which changes of a balance are conflicts under `BlockStm`. Default: Commuting.
    pub conflicts: Option<ConflictRule>,
}

/// Scheduling algorithm of a block's transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum AlgorithmSpec {
    /// Transactions are executed sequentially.
    Serial,
    /// Block-STM: optimistic parallel execution with multi-version memory, validation and re-execution.
    BlockStm,
    /// Parallel execution with a block-level access list (BAL, EIP-7928), which records all state accessed and all values
    /// written, so no transaction waits for another.
    AccessList,
}

/// When execution happens relative to consensus.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum PipelineSpec {
    /// The proposer executes before proposing, everyone else before voting (Ethereum).
    BeforeVoting,
    /// The proposer executes before proposing; other nodes execute after voting, and must finish before the next block.
    AfterVoting,
    /// Deferred execution: nodes vote without executing, and a block contains the state root of an earlier block (Monad).
    Deferred {
        /// Number of blocks by which the state root lags. Allowed: 1 to 16, and fewer than the run has. Default: 3.
        #[serde(default)]
        blocks: Option<u64>,
    },
}

pub(super) fn resolve(
    context: &Context<'_>,
    spec: &ExecutionSpec,
    workload: &WorkloadPlan,
    nodes: &NodesModel,
) -> Result<ExecutionPlan, ScenarioError> {
    let name = context.given("execution.profile", spec.profile.as_ref())?;
    let profile =
        context.library.cost_profile(name).map_err(|m| context.missing("execution.profile", name, m))?;
    let usual_ppm = match workload {
        WorkloadPlan::Fill(kind) if kind.is_cold() => 0,
        _ if nodes.run_clients(&profile) => CLIENT_CACHED_PPM,
        _ => CACHED_PPM,
    };
    let cached_ppm = spec.cached.map_or(usual_ppm, |share| share.0);
    let speed = context.given("execution.speed", spec.speed)?;
    let cores = match spec.cores {
        Some(n) => Some(context.count_u32("execution.cores", Some(n), limits::CORES.0, limits::CORES.1)?),
        None => None,
    };
    Ok(ExecutionPlan {
        algorithm: match context.given("execution.algorithm", spec.algorithm)? {
            AlgorithmSpec::Serial => Algorithm::Serial,
            AlgorithmSpec::BlockStm => Algorithm::BlockStm,
            AlgorithmSpec::AccessList => Algorithm::AccessList,
        },
        cores,
        speed_ppm: context.between("execution.speed", speed.0, limits::SCALE_PPM, Factor)?,
        pipeline: pipeline(
            context,
            "execution.pipeline.blocks",
            context.given("execution.pipeline", spec.pipeline)?,
        )?,
        profile,
        cached_ppm: context.between("execution.cached", cached_ppm, (0, 1_000_000), Real)?,
        evm_ppm: context.between(
            "execution.evm",
            spec.evm.map_or(1_000_000, |factor| factor.0),
            limits::SCALE_PPM,
            Factor,
        )?,
        wasm_ppm: context.between(
            "execution.wasm",
            spec.wasm.map_or(1_000_000, |factor| factor.0),
            limits::SCALE_PPM,
            Factor,
        )?,
        prefetch: match spec.prefetch {
            Some(reads) => Some(context.count_u32("execution.prefetch", Some(reads), 1, 1_024)?),
            None => None,
        },
        root_batch: match spec.root_batch {
            Some(keys) => Some(context.count_u32("execution.root_batch", Some(keys), 1, 1_024)?),
            None => None,
        },
    })
}

/// Whether blocks can be executed when the scenario wants them to be.
pub(in crate::scenario) fn check(
    context: &Context<'_>,
    run: &RunPlan,
    chains: &[ChainModel],
) -> Result<(), ScenarioError> {
    let slots = run.warm_up.saturating_add(run.blocks);
    for (index, chain) in chains.iter().enumerate() {
        let path = match index.checked_sub(1) {
            Some(further) => format!("chains.{further}.execution.pipeline"),
            None => "execution.pipeline".to_owned(),
        };
        let pipeline = chain.execution.pipeline;
        if let Some(SlotsPlan { payload: Some(payload), .. }) = chain.consensus.slots()
            && chain.execution.algorithm == Algorithm::AccessList
            && !payload.access_lists
        {
            let problem = "`AccessList` executes with the lists that blocks bring, and `consensus.payload.access_lists` is off";
            return Err(context.error(&path.replace("pipeline", "algorithm"), problem));
        }
        if chain.has_programs() && chain.has_access_lists() {
            let (setting, help) = match chain.execution.algorithm {
                Algorithm::AccessList => ("execution.algorithm: AccessList", "choose another algorithm"),
                _ => ("consensus.payload", "set `access_lists: false` there"),
            };
            let (key, programs) =
                match chain.application.as_ref().filter(|application| application.has_programs()) {
                    Some(_) => ("workload.application", "the programs"),
                    None => ("workload.wasm", "`wasm`"),
                };
            let problem = format!(
                "blocks carry access lists by `{setting}`, and none can be worked out for programs in WASM: {help}, or leave \
                 out {programs}"
            );
            return Err(context.error(&path.replace("execution.pipeline", key), problem));
        }
        if let Pipeline::Deferred { blocks } = pipeline
            && blocks >= slots
        {
            let problem = format!(
                "a block holds the state root of the one {blocks} before it, and the run has {slots} blocks \
                 (`run.warm_up` + `run.blocks`): run longer, or defer by less"
            );
            return Err(context.error(&path, problem));
        }
        if let Some(SlotsPlan { payload: Some(_), .. }) = chain.consensus.slots()
            && pipeline != Pipeline::AfterVoting
        {
            let problem = "where payloads follow their blocks (`consensus.payload`), nodes vote before they execute: this has to \
                           be `AfterVoting`";
            return Err(context.error(&path, problem));
        }
    }
    Ok(())
}

/// When blocks are executed; `path` is that of the number of blocks.
pub(in crate::scenario) fn pipeline(
    context: &Context<'_>,
    path: &str,
    spec: PipelineSpec,
) -> Result<Pipeline, ScenarioError> {
    Ok(match spec {
        PipelineSpec::BeforeVoting => Pipeline::BeforeVoting,
        PipelineSpec::AfterVoting => Pipeline::AfterVoting,
        PipelineSpec::Deferred { blocks } => {
            Pipeline::Deferred { blocks: context.count_u32(path, Some(blocks.unwrap_or(3)), 1, 16)? }
        }
    })
}

pub(super) fn written_pipeline(pipeline: Pipeline) -> Node {
    match pipeline {
        Pipeline::BeforeVoting => choice("BeforeVoting"),
        Pipeline::AfterVoting => choice("AfterVoting"),
        Pipeline::Deferred { blocks } => Group::default().with("blocks", whole(blocks)).choice("Deferred"),
    }
}

pub(in crate::scenario) fn written(execution: &ExecutionPlan, state: &StateModel) -> Node {
    let group = Group::default()
        .with("algorithm", algorithm_choice(execution.algorithm))
        .maybe("cores", execution.cores.map(whole))
        .with("speed", quantity(Factor(execution.speed_ppm)))
        .with("pipeline", written_pipeline(execution.pipeline))
        .with("profile", text(&execution.profile.name))
        .with("cached", real(execution.cached_ppm))
        .with("evm", quantity(Factor(execution.evm_ppm)))
        .with("wasm", quantity(Factor(execution.wasm_ppm)))
        .maybe("prefetch", execution.prefetch.map(whole))
        .maybe("root_batch", execution.root_batch.map(whole));
    state::written(group, state, &StateModel::default()).node()
}

pub(super) fn algorithm_choice(algorithm: Algorithm) -> Node {
    choice(match algorithm {
        Algorithm::Serial => "Serial",
        Algorithm::BlockStm => "BlockStm",
        Algorithm::AccessList => "AccessList",
    })
}

pub(in crate::scenario) fn described(model: &Model, chain: &ChainModel) -> String {
    let execution = &chain.execution;
    let on = match (execution.algorithm, execution.cores) {
        (Algorithm::Serial, _) => "serial".to_owned(),
        (Algorithm::BlockStm, Some(cores)) => format!("Block-STM on {cores} cores"),
        (Algorithm::BlockStm, None) => "Block-STM on the cores of the hardware".to_owned(),
        (Algorithm::AccessList, Some(cores)) => format!("with access lists on {cores} cores"),
        (Algorithm::AccessList, None) => "with access lists on the cores of the hardware".to_owned(),
    };
    let clients = &model.nodes.clients;
    let total: u128 = clients.iter().map(|(_, share)| u128::from(*share)).sum();
    let client = |(client, share): &(ClientPlan, u64)| {
        format!("{} % {}", u128::from(*share) * 100 / total.max(1), client.name)
    };
    let prices = if clients.is_empty() {
        execution.profile.name.clone()
    } else {
        clients.iter().map(client).collect::<Vec<_>>().join(", ")
    };
    let (measured, of_hardware) =
        (execution.profile.measured_cores, model.nodes.drawn_classes().map(|class| class.cores).max());
    let beyond =
        match execution.algorithm != Algorithm::Serial && execution.cores.or(of_hardware) > Some(measured) {
            true => format!(" (measured on {measured} cores, and extrapolated beyond)"),
            false => String::new(),
        };
    let has_trie = Executor::new(model, chain).has(follows_trie);
    let state = if has_trie { state::described(&chain.state) } else { String::new() };
    format!("{on}, speed {}, costs by {prices}{beyond}{state}", Factor(execution.speed_ppm))
}

/// The keys that decide how long transactions take.
pub(super) const COST_KEYS: [&str; 13] = [
    "execution.algorithm",
    "execution.cores",
    "execution.speed",
    "execution.profile",
    "execution.cached",
    "execution.evm",
    "execution.wasm",
    "execution.prefetch",
    "execution.root_batch",
    "execution.state",
    "execution.disk",
    "execution.root",
    "execution.conflicts",
];

/// Warns about the keys of a chain whose blocks have no transaction to execute. Clients still have a fixed cost for every block.
pub(super) fn without_transactions(context: &Context<'_>, subject: Subject<'_>, why: &str) {
    let (model, executor) = (subject.plan, Executor::of_chain(subject));
    let is_costly = model.chains.iter().any(|chain| has_fixed_cost(&chain.execution.profile));
    let shares_cores = executor.has(has_fixed_cost) && model.host.any(HostRule::charges);
    let is_needed = |key: &str| match key {
        "execution.speed" if subject.chain.frontier.is_some() => true,
        "execution.speed" | "execution.cores" => executor.has(has_fixed_cost),
        "execution.profile" => is_costly && executor.clients.is_empty(),
        _ => false,
    };
    for key in COST_KEYS.into_iter().filter(|key| !is_needed(key)) {
        if key == "execution.profile" && context.written(key) {
            if_minor(
                context,
                key,
                &format!("{why}, so it decides only whether the counts of state work are 0 or null"),
            );
        } else if key == "execution.algorithm" && shares_cores && context.written(key) {
            if_minor(
                context,
                key,
                &format!(
                    "{why}, so it decides only on how many cores messages can slow a block's fixed work"
                ),
            );
        } else {
            if_written(context, key, why);
        }
    }
    if_minor(
        context,
        "execution.cores",
        &format!("{why}, so only the lower bound behind `times_physics` changes"),
    );
}

pub(super) fn warnings(context: &Context<'_>, subject: Subject<'_>) {
    let Subject { plan: model, chain, fleets } = subject;
    let executor = Executor::of_chain(subject);
    if subject.is_empty() {
        without_transactions(context, subject, "blocks are empty");
        // A block with proofs counts as executed only once they have arrived.
        let is_immediate = !executor.has(has_fixed_cost)
            && chain.beacon.as_ref().is_none_or(|beacon| beacon.proofs.is_none());
        // It still orders the events of blocks that arrive together.
        if is_immediate && context.written("execution.pipeline.blocks") {
            context.warn("execution.pipeline.blocks", "blocks are empty, so execution cannot fall behind");
        }
        return;
    }
    let has_one_core = model.nodes.hardware.iter().all(|(class, _)| class.cores == 1);
    if chain.execution.algorithm == Algorithm::BlockStm && has_one_core && chain.execution.cores.is_none() {
        context.warn("execution.algorithm", "BlockStm on one core is Serial with overhead");
    }
    // Fleets inherit the keys that they do not set, but not the clients.
    let needs = |key: &str, why: &str, is_used: &dyn Fn(Executor<'_>) -> bool| {
        let heirs =
            (0..).zip(fleets).filter(|(index, _)| !context.written(&format!("rollups.{index}.{key}")));
        // Of empty blocks, only the clients' fixed cost remains.
        let of_chain =
            (chain.workload != WorkloadPlan::Empty || key == "execution.profile").then_some(executor);
        let executors: Vec<Executor<'_>> =
            heirs.map(|(_, fleet)| Executor::of(fleet)).chain(of_chain).collect();
        if executors.is_empty() {
            if_written(context, key, "blocks hold only the rollups' batches, and every fleet sets its own");
        } else if !executors.into_iter().any(is_used) {
            if_written(context, key, why);
        }
    };
    // A profile that charges per key selects such profiles for the clients named without one.
    let selects = |executor: Executor<'_>| {
        let is_selected =
            |(client, _): &(ClientPlan, u64)| latest(&client.name) != latest_per_key(&client.name);
        !follows_trie(&executor.execution.profile) && executor.clients.iter().any(is_selected)
    };
    needs("execution.profile", "every client of `nodes.clients` has its own", &|executor| {
        executor.clients.is_empty() || selects(executor)
    });
    let reads = |executor: Executor<'_>| executor.has(|profile| !profile.cached_ps.is_empty());
    let roots = |executor: Executor<'_>| executor.has(|profile| profile.cached_root_key_ps > 0);
    let why = "the cost profile has no costs for cached state";
    needs("execution.cached", why, &|executor| {
        reads(executor) || roots(executor) || executor.has(follows_trie)
    });
    let why = "no read of state has to be waited for: see `execution.profile` and `execution.cached`";
    needs("execution.prefetch", why, &|executor| {
        reads(executor) && executor.execution.cached_ppm < 1_000_000
            || executor.has(always_waits)
            || executor.has(follows_trie)
    });
    needs("execution.root_batch", why, &|executor| {
        roots(executor) && executor.execution.cached_ppm < 1_000_000 || executor.misses()
    });
    state::needs(model, &needs);
    let per_key =
        executor.clients.iter().map(|(client, _)| client).find(|client| !follows_trie(&client.profile));
    let is_expected = executor.has(follows_trie)
        && ["execution.state", "execution.disk"].iter().any(|key| context.written(key));
    if let Some(client) = per_key.filter(|_| is_expected && context.prefix.is_empty()) {
        let message = format!(
            "`{}` charges per key, so `execution.state` and `execution.disk` do not apply to its nodes",
            client.name
        );
        context.warn("nodes.clients", message);
    }
    let heirs =
        (0..).zip(fleets).filter(|(index, _)| !context.written(&format!("rollups.{index}.{}", state::CACHE)));
    let of_chain = (chain.workload != WorkloadPlan::Empty).then_some(executor);
    state::oversized_cache(
        context,
        state::CACHE,
        heirs.map(|(_, fleet)| Executor::of(fleet)).chain(of_chain),
    );
    if !chain.has_programs() && !fleets.iter().any(|fleet| fleet.has_programs()) {
        if_written(context, "execution.wasm", "no contract is a program in WASM: see `workload.wasm`");
    }
    // The lower bound spreads a block over these cores, whatever the algorithm.
    let why = match model.has_lower_bound(chain) {
        true => {
            "Serial uses one core, so the run is the same; only the lower bound behind `times_physics` changes"
        }
        false => "Serial uses one core",
    };
    needs("execution.cores", why, &|executor| executor.uses_cores(model));
}

/// How a chain or a fleet executes its blocks.
#[derive(Clone, Copy)]
pub(super) struct Executor<'a> {
    execution: &'a ExecutionPlan,
    pub state: &'a StateModel,
    /// Their profiles replace that of `execution`.
    clients: &'a [(ClientPlan, u64)],
}

impl<'a> Executor<'a> {
    pub fn of_chain(Subject { plan: model, chain, .. }: Subject<'a>) -> Self {
        Self::new(model, chain)
    }

    pub fn new(model: &'a Model, chain: &'a ChainModel) -> Self {
        Self { execution: &chain.execution, state: &chain.state, clients: &model.nodes.clients }
    }

    pub fn of(fleet: &'a FleetModel) -> Self {
        Self { execution: &fleet.execution, state: &fleet.state, clients: &[] }
    }

    /// Whether one of its cost profiles has a property.
    pub fn has(self, property: fn(&CostProfile) -> bool) -> bool {
        match self.clients {
            [] => property(&self.execution.profile),
            clients => clients.iter().any(|(client, _)| property(&client.profile)),
        }
    }

    /// Whether its hit rate follows from its state and its cache.
    pub fn derives_hit_rate(self) -> bool {
        self.has(follows_trie) && self.state.cached_ppm.is_none()
    }

    /// Whether it follows the trie, and reads some of it from the disk.
    pub fn misses(self) -> bool {
        let store = self.state.store();
        let is_full = || store.cache_bytes / KEY_BYTES >= store.keys;
        self.has(follows_trie) && !self.state.cached_ppm.map_or_else(is_full, |ppm| ppm == 1_000_000)
    }

    /// Whether it executes with Block-STM at any time of the run.
    pub fn speculates(self, model: &Model) -> bool {
        self.execution.algorithm == Algorithm::BlockStm
            || model
                .interventions
                .iter()
                .any(|made| *made.change.unscoped() == Change::Algorithm(Algorithm::BlockStm))
    }

    /// Whether the number of cores matters at any time of the run.
    pub fn uses_cores(self, model: &Model) -> bool {
        self.execution.algorithm != Algorithm::Serial
            || self.has(is_client)
            || model.interventions.iter().any(|made| is_parallel(&made.change))
    }
}

/// Whether a change switches to execution on several cores.
pub(super) fn is_parallel(change: &Change) -> bool {
    matches!(change.unscoped(), Change::Algorithm(algorithm) if *algorithm != Algorithm::Serial)
}
