//! `execution`: the keys, and how they are resolved, written back, described and warned about.

use super::state;
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::warnings::{CheckedChain, if_minor, if_written};
use sim_model::consensus::params::SlotsPlan;
use sim_model::execution::params::{
    Algorithm, CLIENT_CACHED_PPM, ClientPlan, CostProfile, ExecutionKeys, ExecutionPlan, Pipeline,
};
use sim_model::execution::profile::{DEFAULT, always_waits, follows_trie, has_fixed_cost, is_client};
use sim_model::execution::state_model::{KEY_BYTES, StateKeys, StateModel};
use sim_model::keys::group::{GroupBuilder, text};
use sim_model::keys::plural;
use sim_model::keys::tree::Node;
use sim_model::keys::units::Factor;
use sim_model::keys::{Declared, Keys, Settings, below};
use sim_model::model::contradictions::{least_lag, pipeline_contradiction};
use sim_model::model::intervention::Change;
use sim_model::model::{ChainModel, FleetModel, Model, NodesModel};
use sim_model::net::hosts::HostRule;
use sim_model::workload::params::WorkloadPlan;

/// How blocks are executed, in simulated time.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct ExecutionSpec {
    #[key(flatten)]
    pub(crate) keys: ExecutionKeys,
    /// The cost model, which gives the CPU time per unit of each class of work: the name of a cost profile (see `list`), or
    /// a file such as "my-profile.ron" next to the scenario. It replaces inherited `nodes.clients`. In a file that has both,
    /// only the machines of rollups use it. Default: "reth-trie-2026" for machines without a client.
    pub profile: Option<String>,
    #[key(flatten)]
    pub(crate) state: StateKeys,
}

pub(super) fn resolve(
    context: &Context<'_>,
    spec: &ExecutionSpec,
    workload: &WorkloadPlan,
    nodes: &NodesModel,
) -> Result<ExecutionPlan, ScenarioError> {
    let name = spec.profile.as_deref().unwrap_or(DEFAULT);
    let profile =
        context.library.cost_profile(name).map_err(|m| context.missing("execution.profile", name, m))?;
    let mut execution: ExecutionPlan = context.settings("execution", &spec.keys)?;
    match workload {
        _ if spec.keys.cached.is_some() => {}
        WorkloadPlan::Fill(kind) if kind.is_cold() => execution.cached_ppm = 0,
        _ if nodes.run_clients(&profile) => execution.cached_ppm = CLIENT_CACHED_PPM,
        _ => {}
    }
    Ok(ExecutionPlan { profile, ..execution })
}

/// Whether blocks can be executed when the scenario wants them to be.
pub(crate) fn check(context: &Context<'_>, model: &Model) -> Result<(), ScenarioError> {
    let slots = model.run.warm_up.saturating_add(model.run.blocks);
    for (index, chain) in model.chains.iter().enumerate() {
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
        if let Some(blocks) = pipeline.lag()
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
            let problem = "where payloads follow their blocks (`consensus.payload`), nodes vote before they execute: leave this \
                           out, or write `AfterVoting`";
            return Err(context.error(&path, problem));
        }
        if let Some(problem) = pipeline_contradiction(model, chain, pipeline) {
            let error = context.error(&path, problem);
            return Err(
                match pipeline.lag().zip(least_lag(chain, pipeline)).filter(|(lag, least)| lag < least) {
                    Some((_, least @ ..=Pipeline::LAG_MAX)) => {
                        error.help(format!("raise `blocks` to {least}, or leave it out"))
                    }
                    Some(_) => error.help("leave `blocks` out"),
                    None => error,
                },
            );
        }
    }
    Ok(())
}

pub(crate) fn written(execution: &ExecutionPlan, state: &StateModel) -> Node {
    GroupBuilder::of(execution)
        .with("profile", text(&execution.profile.name))
        .and(Some(state.written()))
        .node()
}

pub(crate) fn described(model: &Model, chain: &ChainModel) -> String {
    let execution = &chain.execution;
    let on = match (execution.algorithm, execution.cores) {
        (Algorithm::Serial, _) => "serial".to_owned(),
        (Algorithm::BlockStm, Some(cores)) => format!("Block-STM on {}", plural(cores, "core")),
        (Algorithm::BlockStm, None) => "Block-STM on the cores of the hardware".to_owned(),
        (Algorithm::AccessList, Some(cores)) => format!("with access lists on {}", plural(cores, "core")),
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
            true => format!(" (measured on {}, and extrapolated beyond)", plural(measured, "core")),
            false => String::new(),
        };
    let has_trie = Executor::new(model, chain).has(follows_trie);
    let state = if has_trie { state::described(&chain.state) } else { String::new() };
    format!("{on}, speed {}, costs by {prices}{beyond}{state}", Factor(execution.speed_ppm))
}

/// The keys that decide how long transactions take.
pub(super) fn cost_keys() -> impl Iterator<Item = String> {
    let names = ExecutionSpec::table().names.iter();
    names.filter(|name| **name != "pipeline").map(|name| below("execution", name))
}

/// Warns about the keys of a chain whose blocks have no transaction to execute. Clients still have a fixed cost for every block.
pub(super) fn without_transactions(context: &Context<'_>, subject: CheckedChain<'_>, why: &str) {
    let (model, executor) = (subject.model, Executor::of_chain(subject));
    let shares_cores = executor.has(has_fixed_cost) && model.host.any(HostRule::charges);
    let is_needed = |key: &str| match key {
        "execution.speed" if subject.chain.frontier.is_some() => true,
        "execution.speed" if subject.chain.path.steps.iter().any(|step| step.on.is_of_execution()) => true,
        "execution.speed" | "execution.cores" => executor.has(has_fixed_cost),
        "execution.profile" => executor.clients.is_empty(),
        _ => false,
    };
    for key in cost_keys().filter(|key| !is_needed(key)) {
        let key = key.as_str();
        if key == "execution.algorithm" && shares_cores && context.written(key) {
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

pub(super) fn warnings(context: &Context<'_>, subject: CheckedChain<'_>) {
    let CheckedChain { model, chain, fleets } = subject;
    let executor = Executor::of_chain(subject);
    if subject.is_empty() {
        without_transactions(context, subject, "blocks are empty");
        // A block with proofs counts as executed only once they have arrived.
        let is_immediate =
            !executor.has(has_fixed_cost) && chain.path.proofs().is_none() && chain.path.steps.is_empty();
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
    needs("execution.profile", "every client of `nodes.clients` has its own", &|executor| {
        executor.clients.is_empty()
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
    pub fn of_chain(CheckedChain { model, chain, .. }: CheckedChain<'a>) -> Self {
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
