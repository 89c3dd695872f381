//! Builds a world from a model: places nodes, and builds the graph, the links and the chains.

mod beacon;
mod custody;
mod economy;
mod fleets;
mod path;

use super::archive::Archive;
use super::meter::Meter;
use super::timeline::Timeline;
use super::world::{ChainState, Horizon, Levers, World, WorldParts};
use super::{Resources, SetupError, block_limits, graph, registry, worst};
use crate::chain::block::{BlockHeader, BlockId, Body, ProposedBlock};
use crate::chain::schedule::Schedule;
use crate::consensus::broadcast::BroadcastProtocol;
use crate::consensus::chain::Chain;
use crate::consensus::chain::offers::Offers;
use crate::consensus::chain::payload::Payloads;
use crate::consensus::ledger::Ledger;
use crate::consensus::protocols::Protocol;
use crate::execution::builder::BlockExecutor;
use crate::gossip::Dissemination;
use crate::net::fabric::{Fabric, LinkRates};
use crate::net::links::LatencyModel;
use crate::workload::application::Deployed;
use crate::workload::economy::EconomyPlan;
use crate::workload::external::ExternalWorkload;
use crate::workload::fill::Fill;
use crate::workload::opaque::Opaque;
use crate::workload::recorded::Recorded;
use crate::workload::users::{UsersSetup, UsersWorkload};
use crate::workload::{BlockSource, Pricing};
use parallel_evm::{Engine, Executor};
use sim_model::chain::account::{AccountKind, address};
use sim_model::chain::limits::LimitKind;
use sim_model::consensus::params::ConsensusPlan;
use sim_model::execution::params::ExecutionPlan;
use sim_model::execution::profile::ProfileError;
use sim_model::execution::state_model::StateModel;
use sim_model::kernel::time::{SimDuration, SimTime};
use sim_model::keys::thousands;
use sim_model::model::placement::{Machines, place};
use sim_model::model::population::class_labels;
use sim_model::model::{ChainModel, Model, NetworkModel, NodesModel};
use sim_model::net::params::HardwareClass;
use sim_model::rollup::economy::state::Start;
use sim_model::rollup::economy::venue::Venue;
use sim_model::workload::application::{ApplicationPlan, Site};
use sim_model::workload::params::{FillPlan, TxKind, UsersPlan, WorkloadPlan};
use std::sync::Arc;

/// Builds the world of a model.
pub fn assemble<D: Dissemination>(
    model: &Model,
    resources: &Resources,
    protocol: impl FnOnce(&Fabric) -> D,
) -> Result<World<D>, SetupError> {
    model.check().map_err(SetupError::Invalid)?;
    let count = model.nodes.count;
    let machines = Machines::place(model, place(model)?).map_err(SetupError::Invalid)?;
    let placement = &machines.placement[..count as usize];
    let topology = graph::build(model)?;
    let latency =
        LatencyModel::new(&model.network.latency, model.network.latency_scale_ppm, &model.network.jitter)?;
    let mut network = model.network.clone();
    if !network.connections.is_plain() {
        network.connections.background_bps += model.chains.iter().map(pool_bps).sum::<u64>();
    }
    let gross: Vec<_> = model.nodes.hardware.iter().map(|(class, _)| gross_rates(class, &network)).collect();
    let stakes = machines.stakes(model);
    let committees: Vec<_> = (0..)
        .zip(&model.chains)
        .map(|(index, chain)| beacon::Committees::of(model, index, chain, &stakes, placement))
        .collect();
    let (first_subnets, subnets) = custody::subnets(model, &topology, &stakes, placement, &committees);
    let fabric = Fabric::new(
        model.seed,
        Arc::new(topology),
        Arc::new(latency),
        gross.iter().map(|rates| rates.left_by(&network.connections)).collect(),
        &machines.placement,
        if model.needs_one_partition().is_some() { 1 } else { model.run.partitions },
    );
    let fabric = fabric.with_outsiders(machines.placement.len() as u32 - count);
    let stakes: Arc<[u64]> = stakes.into();
    let fabric = fabric
        .with_stakes(Arc::clone(&stakes))
        .with_labels(class_labels(&model.nodes), machines.roles(model));
    let fabric = fabric.with_sharing(model.network.links, network.transport, model.network.connections);
    let fabric = fabric.with_gross_rates(gross, network.connections);
    let fabric = fabric.with_sharing_tolerance(model.network.sharing_tolerance_ppm);
    let fabric = fabric.counting_redundant(model.network.counts_redundant).with_subnets(subnets);
    let hardware: Vec<_> = model.nodes.hardware.iter().map(|(class, _)| class).collect();
    let fabric = fabric.with_hosts(&model.host, &hardware, model.has_steps_on_hosts());
    let start = economy::start(model);
    let builder = Builder {
        economy: start.as_ref(),
        model,
        resources,
        placement,
        machines: &machines,
        stakes: &stakes,
        first_subnets: &first_subnets,
        committees: &committees,
    };
    let mut chains = Vec::new();
    let mut end = 0;
    for (index, chain) in model.chains.iter().enumerate() {
        let (state, chain_end) = builder.chain(index as u32, chain)?;
        chains.push(state);
        end = end.max(chain_end);
    }
    for (index, fleet) in model.rollups.iter().enumerate() {
        let state = builder.fleet((model.chains.len() + index) as u32, fleet, &mut chains)?;
        chains.push(ChainState::Fleet(state));
        let l1 = &model.chains[fleet.l1 as usize];
        if !l1.consensus.keeps_time() {
            // The drain time of a fast L1 is too short for the last users to be confirmed.
            let last_ns = l1.consensus.interval_ns() * u64::from(model.last_slot_of(l1));
            let bridges = model.economy.iter().flat_map(|economy| &economy.bridges);
            let bridged_ns = bridges
                .map(|bridge| bridge.delay_ns.min(last_ns) + 2 * fleet.rules.block_ns)
                .max()
                .unwrap_or(0);
            end = end.max(last_ns + bridged_ns + 2 * fleet.rules.block_ns + l1.consensus.drain_ns());
        }
    }
    let l1_venue =
        model.l1_venue().map(|venue| builder.fleet(chains.len() as u32, &venue, &mut chains)).transpose()?;
    let economy = builder.economy(&chains, l1_venue.as_deref())?;
    let archive = Archive::new(model, &fabric);
    let gossip = protocol(&fabric);
    for intervention in &model.interventions {
        intervention.change.check(model)?;
    }
    Ok(World::new(WorldParts {
        fabric,
        gossip,
        chains,
        l1_venue,
        economy,
        horizon: Horizon::new(model, SimTime(end)),
        meter: Meter::new(model),
        archive,
        stakes,
        levers: Levers::new(model),
        timeline: Timeline::new(model.interventions.clone()),
    }))
}

fn gross_rates(class: &HardwareClass, network: &NetworkModel) -> LinkRates {
    LinkRates { up_bps: class.up_bps, down_bps: class.down_bps }.scaled(network.bandwidth_scale_ppm)
}

/// The bandwidth that others' blobs take on every link before they are in a block, because all nodes get their transactions.
fn pool_bps(chain: &ChainModel) -> u64 {
    let is_simulated = chain.beacon.as_ref().is_some_and(|beacon| beacon.blob_pool.is_some());
    chain
        .blobs
        .as_ref()
        .filter(|_| !is_simulated)
        .map_or(0, |blobs| blobs.pool_bps(blobs.others, chain.consensus.interval_ns()))
}

struct Builder<'a> {
    economy: Option<&'a (Vec<Venue>, Start)>,
    model: &'a Model,
    resources: &'a Resources,
    placement: &'a [(u16, u16)],
    machines: &'a Machines,
    stakes: &'a [u64],
    /// By chain: the first subnet of its columns, and that of its attestations.
    first_subnets: &'a [[u32; 2]],
    committees: &'a [Option<beacon::Committees>],
}

impl Builder<'_> {
    /// A chain and when it ends, ns.
    fn chain(&self, index: u32, chain: &ChainModel) -> Result<(ChainState, u64), SetupError> {
        let model = self.model;
        let count = model.nodes.count;
        let (warm_up, blocks) = model.slots_of(chain);
        let last_slot = warm_up + blocks;
        let measured = warm_up + 1..=last_slot;
        match &chain.consensus {
            ConsensusPlan::Broadcast(broadcast) => {
                let schedule =
                    self.with_proposers(chain, Schedule::new(model.seed, index, self.stakes, 1))?;
                let causes = self.resources.causes;
                let mut state = BroadcastProtocol::new(
                    index,
                    broadcast.clone(),
                    &schedule,
                    model.seed,
                    count,
                    measured,
                    causes,
                );
                state.steps = path::step_times(model, &model.steps_of(chain)).map_err(SetupError::Invalid)?;
                let end = state.last_ns() + broadcast.drain_ns();
                Ok((ChainState::Broadcast(Box::new(state)), end))
            }
            consensus => {
                let clock = consensus.clock();
                let schedule = Schedule::new(model.seed, index, self.stakes, clock.committees);
                let schedule = self.with_proposers(chain, schedule.measured_from(warm_up + 1))?;
                let replayed = chain.beacon.as_ref().and_then(|beacon| beacon.replayed());
                let schedule = schedule.replaying(replayed.map_or(&[], |replay| &replay.rows));
                let rules = chain.voting.clone().unwrap_or_default();
                let schedule = schedule.with_windows(rules.window, rules.rotates);
                let schedule = schedule.with_offline(chain.epochs().map_or(0, |epochs| epochs.offline_ppm));
                let end = consensus.interval_ns() * u64::from(last_slot) + consensus.drain_ns();
                let mut source = self.source(index, chain, clock.slot_ns, last_slot, &schedule)?;
                source.set_room(chain.block_limits().room());
                let given_fees_wei = source.given_base_fees_wei();
                let ledger = Ledger::new(genesis_block(index, chain), count);
                let forward = model.network.forward;
                let payloads = clock.payload.clone().map(Payloads::new);
                let [builders, relays, ..] = self.machines.services[index as usize].clone();
                let protocol = match consensus {
                    ConsensusPlan::External(external) => Protocol::External(
                        registry::consensus(&external.extension, count).map_err(SetupError::Invalid)?,
                    ),
                    ConsensusPlan::Bft(bft) => Protocol::voting(bft.clone(), rules),
                    built_in => Protocol::new(built_in).unwrap_or_default(),
                };
                let mut state = Chain::new(index, clock, forward, schedule, ledger, source, count, measured)
                    .with_pipeline(chain.execution.pipeline)
                    .with_payloads(payloads)
                    .with_builders(chain.building.builders.as_ref(), [builders, relays])
                    .with_protocol(protocol);
                let [first_subnet, _] = self.first_subnets[index as usize];
                let gas_market = chain.fee_market.eip1559().unwrap_or_default();
                let offers = |blobs| {
                    Offers::new(blobs).with_subnets_from(first_subnet).with_gas_market(
                        gas_market,
                        chain.block_demand(),
                        given_fees_wei,
                    )
                };
                state.offers = chain.first_blobs().map(offers).map(Box::new);
                self.add_beacon(chain, &mut state);
                self.add_building(chain, &mut state);
                let [.., provers] = &self.machines.services[index as usize];
                path::add(model, chain, provers, &mut state).map_err(SetupError::Invalid)?;
                if block_limits::has_message_limit(model, chain) {
                    state.cap_payloads();
                }
                Ok((ChainState::Blocks(Box::new(state)), end))
            }
        }
    }

    fn add_building(&self, chain: &ChainModel, state: &mut Chain) {
        let (model, index) = (self.model, state.chain);
        let opaque = match chain.workload {
            WorkloadPlan::Opaque(workload) => Some(Opaque::new(
                workload,
                model.seed ^ u64::from(index) << 32,
                chain.block_limits().room(),
                state.voters(),
            )),
            _ => None,
        };
        state.set_building(&chain.building, opaque);
        if chain.voting.as_ref().is_some_and(|rules| rules.streams) {
            state.publication.stream = SimDuration(chain.consensus.interval_ns());
        }
        state.loses_blocks = model.network.loses_blocks(chain.consensus.contents_topic(), &model.host);
    }

    /// How the host executes blocks, which changes no result.
    fn engine(&self) -> Engine {
        let threads = self.resources.execution_threads;
        if threads.get() > 1 { Engine::Parallel { threads } } else { Engine::Serial }
    }

    fn source(
        &self,
        index: u32,
        chain: &ChainModel,
        slot_ns: u64,
        last_slot: u32,
        schedule: &Schedule,
    ) -> Result<BlockSource, SetupError> {
        let pricing = pricing(&self.model.nodes, &chain.execution, &chain.used_state())?;
        let engine = Executor::new(self.engine()).with_programs(chain.has_programs());
        let executor = BlockExecutor::new(engine, Arc::clone(&self.resources.executions));
        // Recorded blocks keep their own gas rules.
        let fork = chain.workload.recorded().map_or(chain.limits.fork, |_| Default::default());
        let executor = executor.with_access_lists(chain.has_access_lists()).with_fork(fork);
        match &chain.workload {
            WorkloadPlan::Empty | WorkloadPlan::Opaque(_) => Ok(BlockSource::Empty(Box::new(pricing))),
            WorkloadPlan::External(extension) => {
                let workload = registry::workload(extension).map_err(SetupError::Invalid)?;
                let source = ExternalWorkload::new(
                    workload,
                    self.model.seed,
                    chain.initial_base_fee_wei,
                    executor,
                    pricing,
                );
                Ok(BlockSource::External(Box::new(source)))
            }
            WorkloadPlan::Fill(fill) => {
                let kind = match fill {
                    FillPlan::Worst => worst::search(self.model, chain, self.resources, &executor, &pricing)?,
                    kind => *kind,
                };
                let fill = Fill::new(kind, chain.initial_base_fee_wei, executor, pricing);
                let fill = fill.with_seed(self.model.seed ^ u64::from(index) << 32);
                Ok(BlockSource::Fill(Box::new(fill.sharing(&self.resources.recorded))))
            }
            WorkloadPlan::Blocks(blocks) | WorkloadPlan::Fused(blocks) if blocks.files.is_empty() => {
                Err(SetupError::Invalid(format!("chain `{}`: no recorded blocks to propose", chain.name)))
            }
            WorkloadPlan::Fused(blocks) => {
                let fused = self.resources.recorded.fused(&blocks.files, &executor, pricing)?;
                if fused.is_empty() {
                    let problem = format!("chain `{}`: the recorded blocks hold no transactions", chain.name);
                    return Err(SetupError::Invalid(problem));
                }
                Ok(BlockSource::Fused(Box::new(fused)))
            }
            WorkloadPlan::Blocks(blocks) => {
                let shared = &self.resources.recorded;
                let recorded = Recorded::load(&blocks.files, shared, &executor, pricing)?;
                let recorded = recorded.with_signatures(chain.limits.signature());
                if let Some((name, kind, amount)) = recorded.first_beyond(chain.block_limits()) {
                    let (key, value) = chain.limit_setting(kind);
                    let unit = if kind == LimitKind::Size { "bytes" } else { "transactions" };
                    return Err(SetupError::Invalid(format!(
                        "chain `{}`: the recorded block {name} has {} {unit}, and `{key}` is {value}; raise that \
                         limit, or use `Fused` to pack the transactions into valid blocks",
                        chain.name,
                        thousands(amount)
                    )));
                }
                Ok(BlockSource::Recorded(Box::new(recorded)))
            }
            WorkloadPlan::Users(users) => {
                let whole = economy_plan(users, chain.site(), chain.application.as_ref())?;
                let (economy, genesis) = self.resources.economies.get_for(&whole)?;
                let executor =
                    executor.with_loose_limits(!users.mix.iter().all(|(kind, _)| TxKind::ALL.contains(kind)));
                let pinned = self.resources.pinned.as_ref().and_then(|p| p.get(index as usize)).cloned();
                let setup = UsersSetup {
                    plan: users.clone(),
                    seed: self.model.seed ^ u64::from(index) << 32,
                    economy,
                    genesis,
                    executor,
                    pricing,
                    rpcs: self.machines.rpc_nodes(self.model, users),
                    schedule: schedule.clone(),
                    slot_ns,
                    last_slot,
                    gas_limit: chain.gas_limit,
                    market: chain.fee_market.clone(),
                    block_demand: chain.block_demand(),
                    base_fee_wei: chain.first_base_fee_wei(),
                    pinned,
                };
                let precedent = self.resources.economies.precedent(&whole, setup.seed);
                let demand = chain.beacon.as_ref().and_then(|beacon| beacon.demand.as_ref());
                Ok(BlockSource::Users(Box::new(
                    UsersWorkload::new(setup)
                        .with_precedent(precedent)
                        .with_demand(demand)
                        .with_lanes(chain.lanes.clone()),
                )))
            }
        }
    }
}

/// Deploys the users' application, if they have one.
fn economy_plan(
    users: &UsersPlan,
    site: Site,
    application: Option<&ApplicationPlan>,
) -> Result<EconomyPlan, SetupError> {
    if application.is_none() && users.mix.iter().any(|(kind, _)| *kind == TxKind::Application) {
        return Err(SetupError::Invalid(
            "the mix has calls of an application, and the plan has none".to_owned(),
        ));
    }
    let application = application.map(|application| Deployed::of(application, users, site)).transpose();
    let application = application.map_err(|error| SetupError::Invalid(error.to_string()))?;
    Ok(EconomyPlan { users: users.clone(), fork: site.fork, fee: Default::default(), application })
}

fn genesis_block(index: u32, chain: &ChainModel) -> ProposedBlock {
    let header = BlockHeader {
        id: BlockId::genesis(index),
        parent: None,
        height: 0,
        slot_start_ns: 0,
        beneficiary: address(AccountKind::Proposer, 0),
        gas_limit: chain.gas_limit,
        // Exactly the target, so that the first block has the initial base fee.
        gas_used: chain.gas_limit / 2,
        base_fee_wei: chain.first_base_fee_wei(),
    };
    ProposedBlock { header, body: Body::Transactions(Vec::new()), size_bytes: 0 }
}

/// The base fee that users see before the first block.
/// The cost model of execution on these machines.
pub fn pricing(
    nodes: &NodesModel,
    execution: &ExecutionPlan,
    state: &StateModel,
) -> Result<Pricing, ProfileError> {
    let hardware = nodes.hardware.iter().map(|(class, _)| class);
    Pricing::with_state(execution, state, hardware, &nodes.clients, &nodes.client_of)
}
