//! `chain`, and the entries of `chains`: the keys, and how they are resolved, written back, described and warned about.

use super::beacon::{self, AttestationsSpec, BlobPoolSpec, DataColumnsSpec, PublicationSpec};
use super::blobs::{self, BlobsSpec};
use super::builders::BuildersSpec;
use super::execution::{self, ExecutionSpec, Executor};
use super::sidecars::{self, SidecarSpec};
use super::steps::{self, StepSpec};
use super::validation::{self, ValidationSpec};
use super::workload::{self, WorkloadSpec};
use super::{building, fees, frontier, lanes, voting};
use crate::consensus::{self, ConsensusSpec};
use crate::error::ScenarioError;
use crate::merge;
use crate::resolve::Context;
use crate::warnings::{CheckedChain, broadcasts, fields, if_minor, if_unreached, if_written};
use sim_model::chain::fee_market::{Eip1559, FeeMarketPlan, FeeMarketSpec};
use sim_model::chain::fork::Fork;
use sim_model::chain::limits::{BlockLimits, GasCounted};
use sim_model::consensus::beacon::EpochsSpec;
use sim_model::consensus::building::BuildingPlan;
use sim_model::consensus::params::ConsensusPlan;
use sim_model::execution::params::{Algorithm, Pipeline};
use sim_model::execution::profile::follows_trie;
use sim_model::keys::group::{GroupBuilder, choice, quantity};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, GasAmount, Price, Share, Size};
use sim_model::keys::{Keys, Settings, SpecOf, plural};
use sim_model::model::frontier::FrontierSpec;
use sim_model::model::intervention::Change;
use sim_model::model::{ChainModel, FleetModel, Model, NodesModel};
use sim_model::net::params::LatencyTable;
use sim_model::records::format::price;
use sim_model::workload::params::{FillPlan, WorkloadPlan};
use std::collections::BTreeMap;

/// Timing and limits of a chain.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct ChainRulesSpec {
    /// Time between blocks. Allowed: 1 ms to 1 h; up to 24 h under `Broadcast`.
    #[cost(None)]
    pub slot: Option<Duration>,
    /// Attestation deadline after the slot's start: a block executed later gets no vote. Allowed: more than
    /// 0, less than `chain.slot`. Default: a third of the slot.
    #[cost(None)]
    pub attest_by: Option<Duration>,
    /// How long before their slot proposers begin to build, if they have executed the parent by then. `Slots` only.
    /// Default: 0; 4 s in the presets `mainnet` and `ideal-ethereum`.
    #[key(range = "0..=24 h")]
    #[cost(None)]
    pub build_ahead: Option<Duration>,
    /// Block gas limit.
    #[key(range = "21000 gas..=1000 Ggas")]
    #[cost(GasLimit, Capacity)]
    pub gas_limit: Option<GasAmount>,
    #[key(flatten)]
    pub(crate) limits: SpecOf<BlockLimits>,
    /// Base fee of the first block; the fee market moves it from there. With a `gas_demand`, it is the fee at which users demand that
    /// much gas.
    #[key(range = "0..=1 eth")]
    pub base_fee: Option<Price>,
    /// Blob parameters (EIP-4844): the name of a fork, such as a BPO fork (EIP-7892), or values given inline.
    /// Default: "bpo2" in the preset `mainnet` and wherever there are rollups, else none.
    pub blobs: Option<BlobsSpec>,
    /// The fee market, which decides which transactions are included and what they pay. Default: Eip1559().
    pub fee_market: Option<FeeMarketSpec>,
    /// Shares of each block that are reserved for a kind of transaction in `mix` or a class of the `economy`, as Tempo's payment lane is:
    /// `{ "erc20": "94 %" }`. One lane can have several names, as in "transfer + erc20". What a lane does not use stays empty. Default: none.
    pub lanes: Option<BTreeMap<String, Share>>,
    /// The gas per second that users, simulated or not, demand at `base_fee`. They demand twice as much at half the fee (assumed), so the
    /// base fee starts and stays where they fill the gas target. 0 means no such demand. Default:
    /// "2.5 Mgas" in the preset `mainnet`, the preset's gas target with rollups, and 0 without them.
    #[key(range = "0..=1000 Ggas")]
    #[cost(None)]
    pub gas_demand: Option<GasAmount>,
    /// When proposers publish (timing games). Default: at the slot's start; as measured in the preset `mainnet`.
    pub publication: Option<PublicationSpec>,
    /// Builders, who build in place of the proposers (proposer-builder separation, PBS). A relay publishes their blocks, as in MEV-Boost;
    /// without relays the proposer does, and under ePBS the builder. Default: none; 92.5 % of the blocks in the preset `mainnet`.
    pub builders: Option<BuildersSpec>,
    /// Epochs with Casper FFG (Gasper), in place of single-slot finality (SSF). `Slots` only.
    /// Default: none; 32 slots in the preset `mainnet`.
    pub epochs: Option<EpochsSpec>,
    /// The validators' attestations, where there are `epochs`.
    pub attestations: Option<AttestationsSpec>,
    /// The blobpool: blob transactions as messages, in place of background traffic. `Slots` only.
    /// Default: none, except in the preset `mainnet`.
    pub blob_pool: Option<BlobPoolSpec>,
    /// Custody by stake, and the work on the columns of blobs (PeerDAS, EIP-7594). `Slots` only.
    /// Default: none, except in the preset `mainnet`.
    pub data_columns: Option<DataColumnsSpec>,
    /// How the rate of `Users` varies from slot to slot around its mean: "mainnet", or a table of percentiles, counts or samples in any
    /// unit. `Slots` only. Default: constant; "mainnet" in the preset `mainnet`.
    pub demand: Option<String>,
    #[key(flatten)]
    pub(crate) building: SpecOf<BuildingPlan>,
    /// Scales `gas_limit` and `blobs` to what validators sustain at this `execution.speed` and `network.bandwidth`, as in
    /// `(table: "limits.csv")`. Default: none.
    pub frontier: Option<FrontierSpec>,
    /// Messages that each block causes, such as its access list (EIP-8146), a witness or proofs. Allowed: up to 16. Default: none.
    pub sidecars: Option<Vec<SidecarSpec>>,
    /// Classes of nodes that do not execute on their own state (EIP-8025, EIP-8142). A later entry overrides an earlier one. Default: none.
    pub validation: Option<Vec<ValidationSpec>>,
    /// Costs of a block that you have measured. `[(at: InsteadOfExecution, time: "432 ms")]` sets its execution time or verification
    /// time. `[(time: "40 ms * size_bytes / 1 MB")]` adds work before execution, such as a call of the Engine API. The blocks of rollups
    /// take `rollups.steps`. Allowed: up to 16. Default: none.
    pub steps: Option<Vec<StepSpec>>,
}

/// A chain's inputs from the rest of a scenario.
pub(crate) struct Surroundings<'a> {
    /// The hardware classes of the chain's relays, builders and provers are added to them.
    pub nodes: &'a mut NodesModel,
    pub latency: &'a LatencyTable,
    /// The whole scenario, in which a further chain has only its own keys.
    pub scenario: &'a Node,
    /// `network.bandwidth`.
    pub bandwidth_ppm: u64,
    /// `run.blocks`.
    pub blocks: u32,
    /// Whether `answer` is a metric of finality.
    pub asks_for_finality: bool,
}

/// An additional chain on the same nodes. Omitted fields are inherited from the chain `main`.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct ChainSpec {
    /// Name shown in reports; unique.
    pub name: Option<String>,
    /// Timing and limits.
    pub chain: ChainRulesSpec,
    /// The consensus protocol: how blocks are proposed and finalised.
    pub consensus: Option<ConsensusSpec>,
    /// How blocks are executed.
    pub execution: ExecutionSpec,
    /// The workload: the transactions that fill the blocks.
    pub workload: Option<WorkloadSpec>,
}

pub(crate) fn resolve(
    context: &Context<'_>,
    name: String,
    spec: &ChainSpec,
    around: &mut Surroundings<'_>,
) -> Result<ChainModel, ScenarioError> {
    let (rules, nodes) = (&spec.chain, &*around.nodes);
    let mut gas_limit = context.given("chain.gas_limit", rules.gas_limit)?.0;
    let base_fee_wei = context.given("chain.base_fee", rules.base_fee)?.0;
    let consensus = consensus::resolve(context, rules, spec.consensus.as_ref(), nodes)?;
    let fee_market = fees::market(context, rules.fee_market.as_ref(), base_fee_wei)?;
    let frontier = rules.frontier.as_ref().filter(|_| consensus.executes());
    let mut blobs = blobs::resolve(context, rules.blobs.as_ref(), base_fee_wei, frontier.is_some())?;
    let position = [context.given("execution.speed", spec.execution.keys.speed)?.0, around.bandwidth_ppm];
    let moved = |spec| frontier::resolve(context, spec, position, &mut gas_limit, blobs.as_mut());
    let frontier = frontier.map(moved).transpose()?;
    let block_limits = context.settings("chain", &rules.limits)?;
    let (mut workload, mut application) =
        workload::resolve(context, spec.workload.as_ref(), gas_limit, block_limits, base_fee_wei)?;
    // The model must not keep an idle workload, because measurements and reports would expect its transactions.
    if !consensus.executes() && workload != WorkloadPlan::Empty {
        if_written(context, "workload", "with Broadcast nothing but its payload is sent");
        (workload, application) = (WorkloadPlan::Empty, None);
    }
    if blobs.is_some() && !matches!(fee_market.eip1559(), Some(Eip1559 { elasticity: 2, .. })) {
        let problem = "a chain with blobs prices gas as Ethereum does, by EIP-1559 with elasticity 2";
        return Err(context.error("chain.fee_market", problem));
    }
    let voting = match (&spec.consensus, &consensus) {
        (Some(ConsensusSpec::Voting(voting_spec)), ConsensusPlan::Bft(bft)) => {
            Some(voting::resolve(context, voting_spec, bft)?)
        }
        _ => None,
    };
    let execution_spec = &spec.execution;
    let mut chain = ChainModel {
        voting,
        building: BuildingPlan::default(),
        name,
        consensus,
        gas_limit,
        frontier,
        path: Default::default(),
        initial_base_fee_wei: base_fee_wei,
        fee_market,
        demand_curve: None,
        lanes: Default::default(),
        limits: block_limits,
        beacon: None,
        application,
        blobs,
        execution: execution::resolve(context, execution_spec, &workload, nodes)?,
        state: context.settings("execution", &execution_spec.state)?,
        workload,
    };
    if nodes.runs(&chain.execution.profile, follows_trie) {
        chain.state.cached_ppm = execution_spec.keys.cached.map(|_| chain.execution.cached_ppm);
    }
    if chain.consensus.clock().payload.is_some() && !context.written("execution.pipeline") {
        chain.execution.pipeline = Pipeline::AfterVoting;
    }
    // A preset executes with the access lists of its payloads, which the scenario may have turned off.
    let has_lists = chain
        .consensus
        .slots()
        .and_then(|slots| slots.payload.as_ref())
        .is_some_and(|payload| payload.access_lists);
    if chain.execution.algorithm == Algorithm::AccessList
        && !has_lists
        && !context.written("execution.algorithm")
    {
        chain.execution.algorithm = Algorithm::Serial;
    }
    building::resolve(context, rules, &mut chain, around)?;
    beacon::resolve(context, rules, &mut chain, around)?;
    frontier::check(context, &chain)?;
    Ok(chain)
}

/// Adds a chain's sections.
pub(crate) fn written(group: GroupBuilder, chain: &ChainModel, whole: &Model) -> GroupBuilder {
    let mut execution = execution::written(&chain.execution, &chain.state);
    // A hit rate that is written applies to the rollups too. If theirs differs or is derived, all are defaults.
    let is_l1 = whole.chains.first().is_some_and(|first| first.name == chain.name);
    let is_venue = is_l1 && whole.l1_venue().is_some();
    let is_own = |fleet: &FleetModel| {
        fleet.execution.cached_ppm != chain.execution.cached_ppm || Executor::of(fleet).derives_hit_rate()
    };
    let derives = |chain| Executor::new(whole, chain).derives_hit_rate();
    if derives(chain) || is_l1 && (whole.rollups.iter().any(is_own) || whole.chains.iter().any(derives)) {
        merge::take(&mut execution, "cached");
    }
    let given = chain.before_frontier(whole.network.bandwidth_scale_ppm);
    // A further chain would inherit the first one's.
    let unset = (!is_l1 && whole.chains[0].frontier.is_some()).then(|| choice("None"));
    let frontier = given.as_ref().and(chain.frontier.as_ref()).map(Settings::written).or(unset);
    let rules = written_rules(given.as_ref().unwrap_or(chain)).maybe("frontier", frontier);
    let inherited = (!is_l1 && whole.chains[0].demand_curve.is_some()).then(|| choice("None"));
    let has_default = is_l1 && !whole.rollups.is_empty() && fees::may_have_curve(whole, 0);
    let gas_per_s = chain.demand_curve.map(|curve| curve.gas_per_s).or(has_default.then_some(0));
    let gas_demand = gas_per_s.map(|gas| quantity(GasAmount(gas)));
    let rules = rules.maybe("gas_demand", gas_demand.or(inherited));
    let lacks_blobs = chain.blobs.is_none() && whole.chains[0].blobs.is_some();
    let rules = rules.maybe("blobs", lacks_blobs.then(|| choice("None")));
    let unset = (!whole.chains[0].lanes.is_empty()).then(|| choice("None"));
    let rules = rules.maybe("lanes", lanes::written(&chain.lanes).or(unset));
    let paths = [&chain.path, &whole.chains[0].path].into_iter().filter(|_| chain.consensus.executes());
    let rules = rules
        .maybe(
            "sidecars",
            paths.clone().any(|path| !path.sidecars.is_empty()).then(|| sidecars::written(chain, whole)),
        )
        .maybe(
            "steps",
            paths
                .clone()
                .any(|path| !path.steps.is_empty())
                .then(|| steps::written(&chain.path.steps, whole)),
        )
        .maybe(
            "validation",
            paths
                .clone()
                .any(|path| !path.validation.is_empty())
                .then(|| validation::written(&chain.path.validation, whole)),
        );
    group
        .with("chain", beacon::written(building::written(rules, whole, chain), chain, whole).node())
        .with("consensus", consensus::written(chain))
        .with("execution", execution)
        .with(
            "workload",
            workload::written(
                if is_venue { &WorkloadPlan::Empty } else { &chain.workload },
                chain.application.as_ref(),
            ),
        )
}

fn written_rules(chain: &ChainModel) -> GroupBuilder {
    // A blobpool takes its blobs from a distribution unless their number is written, even if that is 0.
    let is_fixed = chain
        .beacon
        .as_ref()
        .and_then(|beacon| beacon.blob_pool.as_ref())
        .is_some_and(|pool| pool.blobs.is_none());
    consensus::written_rules(&chain.consensus)
        .with("gas_limit", quantity(GasAmount(chain.gas_limit)))
        .and(Some(chain.limits.written()))
        .with("base_fee", quantity(Price(chain.initial_base_fee_wei)))
        .maybe(
            "blobs",
            chain
                .blobs
                .as_ref()
                .map(|blob_rules| blobs::written(blob_rules, chain.initial_base_fee_wei, is_fixed)),
        )
        .with("fee_market", chain.fee_market.written())
}

pub(crate) fn described(chain: &ChainModel) -> String {
    let protocol = consensus::described(&chain.consensus)
        + &chain.voting.as_ref().map_or_else(String::new, voting::described)
        + &building::described(chain)
        + &sidecars::described(&chain.path)
        + &steps::described(&chain.path.steps)
        + &chain.beacon.as_ref().map_or_else(String::new, beacon::described);
    if !chain.consensus.executes() {
        return protocol;
    }
    let limit = frontier::shown_gas_limit(chain);
    let base_fee = price(chain.first_base_fee_wei() as f64);
    let limits = chain.block_limits();
    let size = Size(limits.size_bytes);
    let count = limits.transactions.map(|most| format!(", {}", plural(most, "transaction")));
    let count = count.unwrap_or_default();
    let fork = limits.fork.name();
    let counted = limits.gas_counted.pick("", " of gas limits");
    format!("{protocol}; {limit}{counted} under {fork}, {size}{count}, base fee from {base_fee}")
        + &lanes::described(&chain.lanes)
        + &frontier::described(chain).unwrap_or_default()
}

/// Adds the warnings about the keys of one chain, including those that it inherits.
pub(crate) fn warnings(context: &Context<'_>, subject: CheckedChain<'_>) {
    let chain = subject.chain;
    let idle = |keys: &[&str], why: &str| keys.iter().for_each(|key| if_written(context, key, why));
    if broadcasts(chain) {
        let why = "with Broadcast there are no blocks to execute or vote on";
        idle(
            &["chain.attest_by", "chain.build_ahead", "chain.fork", "chain.base_fee", "chain.fee_market"],
            why,
        );
        idle(&["chain.gas_limit", "chain.gas_counted", "chain.size_limit", "chain.transaction_limit"], why);
        idle(&["chain.signature_size", "execution.pipeline", "chain.frontier"], why);
        execution::cost_keys().for_each(|key| if_written(context, &key, why));
        if chain.blobs.is_some() {
            if_unreached(context, "chain.blobs", "with Broadcast no blobs or columns are sent");
        }
        if context.written("consensus.interval") {
            idle(&["chain.slot"], "Broadcast has its own interval");
        }
        return;
    }
    consensus::warnings(context, &chain.consensus);
    frontier::warnings(context, chain);
    // Steps take time whatever a block holds.
    let without_steps = |key: &str, why: &str| {
        if chain.path.steps.is_empty() {
            if_minor(context, key, why);
        }
    };
    if matches!(chain.workload, WorkloadPlan::Empty | WorkloadPlan::Opaque(_)) {
        without_steps(
            "chain.build_ahead",
            "no transaction is executed, so building a block takes hardly any time",
        );
        if_minor(
            context,
            "consensus.payload.access_lists",
            "no transaction is executed, so access lists are empty",
        );
    } else if chain.execution.pipeline.is_deferred()
        && !subject
            .model
            .interventions
            .iter()
            .any(|made| matches!(made.change.unscoped(), Change::Pipeline(_)))
    {
        without_steps("chain.build_ahead", "with deferred execution, a proposer builds without executing");
    }
    if matches!(chain.workload, WorkloadPlan::Opaque(_)) {
        if subject.fleets.is_empty() {
            idle(&["chain.signature_size"], "`workload.size` is the whole size of an opaque transaction");
        }
        let why = "opaque transactions are not executed, and pay no fees";
        idle(&["chain.gas_counted", "chain.fee_market", "chain.fork"], why);
        execution::without_transactions(context, subject, why);
        for key in
            (!chain.frontier_sets_blobs()).then_some("chain.gas_limit").into_iter().chain(["chain.base_fee"])
        {
            if_minor(context, key, &format!("{why}, so only a number in the blocks' headers changes"));
        }
        without_steps("execution.pipeline.blocks", "opaque transactions take no time to execute");
        blobs::warnings(context, subject);
        return super::beacon_warnings::warnings(context, subject);
    }
    if subject.is_empty() {
        // The price of blobs follows the base fee.
        if chain.blobs.is_none() {
            idle(&["chain.fee_market"], "blocks are empty, so no fees are paid");
        }
        idle(
            &["chain.gas_counted", "chain.size_limit", "chain.transaction_limit", "chain.slices"],
            "blocks are empty",
        );
        idle(&["chain.signature_size"], "blocks are empty");
        if context.written("chain.gas_limit") && !chain.frontier_sets_blobs() {
            context.warn("chain.gas_limit", "blocks are empty, so only a number in their headers changes");
        }
    } else if chain.workload == WorkloadPlan::Empty {
        let why = "blocks hold only the rollups' batches";
        ["chain.gas_counted", "chain.slices"].into_iter().for_each(|key| if_minor(context, key, why));
        without_steps("execution.pipeline.blocks", why);
    } else if matches!(chain.workload, WorkloadPlan::Blocks(_)) {
        let why = "recorded blocks bring their own gas limit and base fee";
        match subject.fleets.is_empty() {
            _ if chain.frontier_sets_blobs() => {}
            true => idle(&["chain.gas_limit"], why),
            false => {
                if_minor(context, "chain.gas_limit", &format!("limits only the rollups' batches: {why}"))
            }
        }
        idle(&["chain.gas_counted", "chain.fee_market"], why);
    }
    if chain.workload.recorded().is_some() {
        let why = "recorded blocks bring their own base fee";
        match chain.blobs {
            Some(_) => {
                if_minor(context, "chain.base_fee", &format!("sets at most the first price of blobs: {why}"))
            }
            None => idle(&["chain.base_fee"], why),
        }
    }
    if !subject.fleets.is_empty() {
        for key in ["chain.size_limit", "chain.transaction_limit"] {
            if_minor(
                context,
                key,
                "the rollups' batches do not count towards it; only their gas and their blobs are limited",
            );
        }
    }
    if matches!(chain.workload, WorkloadPlan::Fill(_) | WorkloadPlan::Fused(_)) {
        idle(&["chain.fee_market"], "blocks are filled regardless of fees");
    }
    if chain.workload == WorkloadPlan::Fill(FillPlan::Transfers) {
        if_minor(context, "chain.gas_counted", "a transfer uses its whole gas limit, so both are the same");
    }
    if matches!(chain.workload, WorkloadPlan::External(_)) {
        if_written(
            context,
            "chain.fee_market",
            "an extension's blocks all have the base fee `chain.base_fee`",
        );
        if_minor(context, "chain.gas_counted", "an extension chooses the transactions of its blocks itself");
    }
    if chain.workload.users().is_none() && !matches!(chain.fee_market, FeeMarketPlan::Eip1559(_)) {
        let why = "this market needs `Users`; without them, the base fee follows EIP-1559";
        if_minor(context, "chain.fee_market", why);
        // `--set` writes single keys into the market of the preset.
        if !context.written("chain.fee_market")
            && let Some(market) = context.tree.find("chain.fee_market")
        {
            for field in fields(market).iter().filter(|field| field.key != "base") {
                if_minor(context, &format!("chain.fee_market.{}", field.key), why);
            }
        }
    } else if chain.workload.users().is_none()
        && context.tree.find("chain.fee_market").is_some_and(|market| fields(market).is_empty())
    {
        if_minor(
            context,
            "chain.fee_market",
            "without `Users`, the base fee follows EIP-1559 under every market",
        );
    }
    if chain.initial_base_fee_wei == 0 {
        if_minor(
            context,
            "chain.fee_market.denominator",
            "`chain.base_fee` is 0, from where the base fee at first rises by 1 wei per block",
        );
    }
    fork_warnings(context, chain, !subject.model.rollups.is_empty());
    blobs::warnings(context, subject);
    execution::warnings(context, subject);
    workload::warnings(context, subject);
    super::beacon_warnings::warnings(context, subject);
}

fn fork_warnings(context: &Context<'_>, chain: &ChainModel, has_rollups: bool) {
    if chain.workload.recorded().is_some()
        || matches!(chain.workload, WorkloadPlan::Empty | WorkloadPlan::Fill(FillPlan::CalldataAt { .. }))
    {
        let why = "recorded blocks and `CalldataAt` have gas rules of their own, and empty blocks need none";
        match has_rollups {
            true => if_minor(context, "chain.fork", &format!("sets only the gas of rollups' batches: {why}")),
            false => if_written(context, "chain.fork", why),
        }
    }
    if chain.limits.fork.prices() != Fork::Osaka && matches!(chain.fee_market, FeeMarketPlan::Resources(_)) {
        let message = format!(
            "`Resources` splits gas by Osaka's schedule, so it counts what {} adds to any cost as writes; set `chain.fork: Osaka`",
            chain.limits.fork.name()
        );
        context.warn("chain.fee_market", message);
    }
    if chain.limits.gas_counted == GasCounted::Limit
        && matches!(chain.fee_market, FeeMarketPlan::Resources(_))
    {
        let message =
            "`Resources` fills blocks by the resources that are used, although `chain.gas_counted` is Limit";
        context.warn("chain.fee_market", message);
    }
}
