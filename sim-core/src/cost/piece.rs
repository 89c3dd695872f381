//! Short runs of a model with few nodes, to learn how much a network of its kind has to do.
//!
//! A piece has the model's own protocols, links, chains and rollups. The first kind of piece has no transactions,
//! and measures how blocks and votes propagate; the second has the rollups as they are, for some seconds.

use super::RunCost;
use crate::Scenario;
use parallel_evm::{Engine, Executor};
use sim_engine::execution::builder::{BlockExecutor, ExecutionCache};
use sim_engine::simulation::{Resources, SetupError, Simulation, assemble};
use sim_engine::workload::fill::Fill;
use sim_engine::workload::fused;
use sim_model::chain::fee_market::FeeMarketPlan;
use sim_model::chain::limits::BlockLimits;
use sim_model::execution::params::ExecutionPlan;
use sim_model::gossip::params::GossipPlan;
use sim_model::kernel::time::SimTime;
use sim_model::model::changes::Changes;
use sim_model::model::run::{RunPlan, StakePlan};
use sim_model::model::{ChainModel, FleetModel, Model};
use sim_model::net::params::TopologyPlan;
use sim_model::rollup::params::{SequencingPlan, SharesPlan};
use sim_model::workload::fill::CALL_GAS;
use sim_model::workload::params::{FillPlan, UsersPlan, WorkloadPlan};
use sim_scenario::Library;
use sim_scenario::estimate::beacon::direct_committees;
use sim_scenario::estimate::contents::{largest_block, peak_gas_limit};
use sim_scenario::estimate::trials::{BlockSample, CostSource, Fleets, Rhythm, VOTER};
use sim_scenario::estimate::{degree, views};
use std::path::Path;
use std::sync::Arc;

/// Nodes of a piece, if the model has more.
const NODES: u32 = 100;
/// Neighbours of a node of a piece, at most.
const DEGREE: u32 = 70;
/// Committees of a piece, at most; more cost in proportion.
const COMMITTEES: u32 = 8;
/// Slots that are counted.
const SLOTS: u64 = 2;
/// They are long enough for everything to arrive, and payloads do not come hours apart, ns.
const SLOT_NS: u64 = 2_000_000_000;
const INTERVAL_NS: u64 = 60_000_000_000;
/// Maximum length of a piece with rollups, slots.
const ROLLUP_SLOTS_MAX: f64 = 6.0;
/// The approximate number of rollup transactions sampled in all runs together, and its bounds for one run.
const TRANSACTIONS: f64 = 1_600.0;
const TRANSACTIONS_PER_RUN: (f64, f64) = (80.0, 320.0);
/// Rollups of a piece, unless each is watched: more than are used in it.
const ROLLUPS: u32 = 10_000;
/// Entries of users' accounts in a piece, at most.
const ENTRIES: u32 = 10_000;

/// The run that measures a machine's speed, and what one of its events takes on the reference machine, ns. Counting
/// events keeps the estimates when a change of the models lengthens this run.
const YARDSTICK: &str = "(version: 2, base: \"ideal-ethereum\", seed: 1, nodes: (count: 100), run: (blocks: 2, \
    warm_up: 0), chain: (slot: \"1 s\", attest_by: \"500 ms\"), network: (topology: RandomRegular(degree: 20), \
    connections: (transport: None, loss: 0.001, headers: 0.04, background: \"1.4 Mbit/s\")), \
    workload: Users(rate: \"150 tx/s\", accounts: 100, instances: 2))";
const YARDSTICK_EVENT_NS: f64 = 506.0;

/// Pieces run so far, and the speed of this machine.
pub(super) struct Pieces<'a> {
    clock: &'a dyn Fn() -> u64,
    resources: Resources,
    speed: f64,
    /// Rollup transactions to sample per run.
    transactions: f64,
    rhythms: Vec<(Model, Rhythm)>,
}

impl<'a> Pieces<'a> {
    /// Creates the pieces for an experiment of `runs` runs.
    pub fn new(runs: usize, clock: &'a dyn Fn() -> u64) -> Self {
        let (least, most) = TRANSACTIONS_PER_RUN;
        let transactions = (TRANSACTIONS / runs.max(1) as f64).clamp(least, most);
        let resources = Resources::default();
        let mut pieces = Self { clock, resources, speed: 1.0, transactions, rhythms: Vec::new() };
        // The first run warms caches up.
        let best_ns = (0..3).filter_map(|_| pieces.yardstick_event_ns()).reduce(f64::min);
        pieces.speed = best_ns.map_or(1.0, |ns| ns / YARDSTICK_EVENT_NS);
        pieces
    }

    /// Time this machine takes for what takes 1 ns on the reference machine, ns.
    pub fn speed(&self) -> f64 {
        self.speed
    }

    fn yardstick_event_ns(&self) -> Option<f64> {
        let scenario =
            Scenario::parse(YARDSTICK, Path::new(""), &Library::default(), &Changes::default()).ok()?;
        let start_ns = (self.clock)();
        let mut simulation = Simulation::of(scenario.base).ok()?;
        simulation.run().ok()?;
        Some(((self.clock)() - start_ns) as f64 / simulation.events() as f64)
    }

    /// Time for the report, on one thread, ns.
    pub fn report_ns(&self, runs: &[RunCost]) -> u64 {
        let records: f64 = runs.iter().map(|run| run.record_bytes as f64).sum();
        (self.speed * (REPORT_NS + records * REPORT_BYTE_NS)) as u64
    }
}

impl CostSource for Pieces<'_> {
    type Error = SetupError;

    fn full_block(&mut self, model: &Model, chain: &ChainModel) -> Result<BlockSample, SetupError> {
        /// Up to this gas limit, fused blocks are small whatever their files hold, and the files are not read.
        const SMALL_GAS: u64 = 1_000_000_000;
        /// Block files that are read as a sample.
        const SAMPLE_FILES: usize = 3;
        let executor = BlockExecutor::new(Executor::new(Engine::Serial), Arc::new(ExecutionCache::new(0)));
        let (mut block, mut executing_ns) = (largest_block(model, chain), None);
        let gas_limit = peak_gas_limit(model, chain);
        match &chain.workload {
            WorkloadPlan::Fill(FillPlan::Calls | FillPlan::Mainnet) => {}
            WorkloadPlan::Fill(kind) => {
                let executor =
                    executor.with_fork(chain.limits.fork).with_access_lists(chain.has_access_lists());
                let pricing = assemble::pricing(&model.nodes, &chain.execution, &chain.used_state())?;
                let fill = Fill::new(*kind, chain.initial_base_fee_wei, executor, pricing);
                // Some precompiles set up tables at their first call.
                fill.sample(CALL_GAS / 8)?;
                let start_ns = (self.clock)();
                fill.sample(CALL_GAS)?;
                executing_ns = Some(((self.clock)() - start_ns) as f64 * block.gas / CALL_GAS as f64);
            }
            WorkloadPlan::Fused(blocks) if gas_limit > SMALL_GAS => {
                let step = blocks.files.len().div_ceil(SAMPLE_FILES).max(1);
                let files: Vec<String> = blocks.files.iter().step_by(step).cloned().collect();
                block = fused::volume(&files, &executor)?.filling(gas_limit, chain.block_limits().room());
            }
            _ => {}
        }
        Ok(BlockSample { block, executing_ns })
    }

    fn rhythm(&mut self, model: &Model, chain: &ChainModel) -> Result<Rhythm, SetupError> {
        let mut small = fewer_nodes(model);
        small.name = String::new();
        small.run = RunPlan { blocks: 1, warm_up: 0, partitions: 1, is_forecast: false };
        (small.rollups, small.economy) = (Vec::new(), None);
        small.chains = vec![quiet(chain, small.nodes.count)];
        if let Some((_, rhythm)) = self.rhythms.iter().find(|(known, _)| *known == small) {
            return Ok(scaled_up(*rhythm, model, &small, chain));
        }
        let interval_ns = small.chains[0].consensus.interval_ns();
        let mut run = small.clone();
        run.run.blocks = SLOTS as u32;
        let mut simulation = Simulation::with_resources(run, &self.resources)?;
        let mut until = |slots: u64| {
            // Errors are reported by the real run.
            let _ = simulation.run_until(SimTime(slots * interval_ns), u64::MAX);
            simulation.events() as f64 / f64::from(small.nodes.count)
        };
        let quiet = until(1);
        let idle = quiet / interval_ns as f64;
        let busy = (until(1 + SLOTS) - quiet) / SLOTS as f64;
        let items = f64::from(1 + 2 * small.chains[0].consensus.committees());
        let busy = busy - idle * interval_ns as f64;
        let item = (busy - VOTER) / items;
        // Every node gets at least one copy, also where its vote costs less than assumed.
        let rhythm = Rhythm { idle, busy, item: item.max(1.0) };
        let scaled = scaled_up(rhythm, model, &small, chain);
        self.rhythms.push((small, rhythm));
        Ok(scaled)
    }

    fn fleets(&mut self, model: &Model, rhythm: &Rhythm) -> Result<Fleets, SetupError> {
        let mut small = fewer_nodes(model);
        let slot_ns = views::interval_ns(model, &model.chains[0]) as f64;
        let rate = |users: &UsersPlan| users.rate_milli_tps as f64 / 1e12;
        let all: f64 = model.rollups.iter().map(|fleet| rate(&fleet.demand)).sum();
        let least = |fleet: &FleetModel| match fleet.rules.sequencing {
            SequencingPlan::Based { .. } => 3.0 * slot_ns,
            _ => 2.0 * fleet.rules.soft_ns as f64,
        };
        // Searchers send more once they have seen what others left to gain.
        let searched = |fleet: &FleetModel| {
            let searchers = fleet.market.as_ref().and_then(|market| market.searchers);
            searchers.map_or(0.0, |searchers| 2.0 * searchers.window_ns as f64)
        };
        let least_ns =
            model.rollups.iter().map(|fleet| least(fleet).max(searched(fleet))).fold(0.0, f64::max);
        let wanted_ns =
            (self.transactions / all).min(3.0 * slot_ns).max(least_ns).min(ROLLUP_SLOTS_MAX * slot_ns);
        // Whole slots, where it takes any: a slot has all its traffic at the beginning.
        let span_ns = if wanted_ns < slot_ns { wanted_ns } else { (wanted_ns / slot_ns).floor() * slot_ns };
        let share = (2.0 * self.transactions / (all * span_ns)).min(1.0);
        for chain in &mut small.chains {
            let (blobs, consensus) = (chain.blobs.clone(), chain.consensus.clone());
            *chain = ChainModel { blobs, consensus, ..quiet(chain, small.nodes.count) };
        }
        if let Some(economy) = &mut small.economy {
            (economy.rate_milli_tps, economy.equilibrium) =
                (((economy.rate_milli_tps as f64 * share) as u64).max(1), None);
            // The L1 and the regions of the trial are not those of the scenario.
            economy.l1 = None;
            for class in &mut economy.classes {
                (class.rate_milli_tps, class.regions) =
                    ((class.rate_milli_tps as f64 * share) as u64, Vec::new());
            }
            economy
                .travellers
                .iter_mut()
                .for_each(|travellers| (travellers.home, travellers.target) = (None, None));
        }
        for fleet in &mut small.rollups {
            fleet.arbitrageur_regions.clear();
            fleet.venue.iter_mut().for_each(|venue| {
                (venue.users_ppm, venue.liquidity_ppm) = (venue.users_ppm.max(1), venue.liquidity_ppm.max(1))
            });
            let demand = &mut fleet.demand;
            demand.rate_milli_tps = ((demand.rate_milli_tps as f64 * share) as u64).max(1);
            demand.accounts = demand.accounts.min((ENTRIES / (1 + 3 * demand.instances)).max(100));
            let spread = matches!(fleet.shares, SharesPlan::Given(_)) || fleet.liquidity.is_some();
            if !spread && fleet.travellers.is_empty() && fleet.market.is_none() {
                fleet.count = fleet.count.min(ROLLUPS);
            }
            // Fewer transactions on slower machines are as much work for them.
            let speed = &mut fleet.execution.speed_ppm;
            *speed = ((*speed as f64 * share) as u64).max(1);
            fleet.sequencers = fleet.sequencers.min(small.nodes.count).min(fleet.count);
            fleet.derivers = fleet.derivers.min(small.nodes.count - 1);
        }
        let slots = (span_ns / slot_ns).ceil() as u32 + 2;
        small.run = RunPlan { blocks: slots, warm_up: 0, partitions: 1, is_forecast: false };
        let nodes = f64::from(small.nodes.count);
        let mut simulation = Simulation::with_resources(small, &self.resources)?;
        let _ = simulation.run_until(SimTime(span_ns as u64), u64::MAX);
        let events = simulation.events() as f64;
        let proposals = (span_ns / slot_ns - 1.0).max(0.0);
        let l1_events = nodes * (rhythm.idle * span_ns + proposals * rhythm.busy);
        let mut transactions = vec![0.0; model.rollups.len()];
        // Arbitrage begins when prices have diverged, so the second half is more typical of the rest of the run.
        let later = |ns: u64| ns as f64 > span_ns / 2.0;
        for tx in simulation.finish().rollups.transactions.iter().filter(|tx| later(tx.submitted_ns)) {
            if let Some(count) = transactions.get_mut(tx.chain as usize - model.chains.len()) {
                *count += 2.0 / share;
            }
        }
        Ok(Fleets { span_ns, events: (events - l1_events).max(0.0) / share, transactions })
    }
}

/// Writing a report, ns on the reference machine, and for a byte of the records.
const REPORT_NS: f64 = 50e6;
const REPORT_BYTE_NS: f64 = 2.0;

/// A chain that nobody uses.
fn quiet(chain: &ChainModel, nodes: u32) -> ChainModel {
    let mut quiet = chain.clone();
    quiet.name = String::new();
    quiet.workload = WorkloadPlan::Empty;
    (quiet.fee_market, quiet.demand_curve) = (FeeMarketPlan::default(), None);
    (quiet.limits, quiet.lanes) = (BlockLimits::default(), Default::default());
    quiet.application = None;
    // Broadcasts of votes and batches are counted, not tried out.
    (quiet.voting, quiet.building, quiet.path) = Default::default();
    // The events of the beacon chain's mechanisms are counted, not tried out.
    quiet.beacon = None;
    quiet.blobs = None;
    // Nothing is executed: arms that differ in this share a piece.
    quiet.execution = ExecutionPlan { speed_ppm: 1_000_000, cores: Some(1), ..quiet.execution };
    quiet.state = Default::default();
    let interval_ns = quiet.consensus.interval_ns();
    let interval_ns = match quiet.consensus.slot_ns() {
        Some(slot_ns) => slot_ns.max(SLOT_NS),
        None => interval_ns.clamp(SLOT_NS, INTERVAL_NS),
    };
    quiet.consensus = quiet.consensus.paced(interval_ns, COMMITTEES.min(nodes));
    quiet
}

/// Chunks are counted, not simulated, because there may be millions.
fn uncut(gossip: &mut GossipPlan) {
    *gossip = match gossip.carrier() {
        // Like an erasure-coded chunk, a direct message reaches every node once.
        GossipPlan::Coded(_) => GossipPlan::Direct,
        carrier => carrier.clone(),
    };
}

/// The model on at most [`NODES`] nodes, without what names single nodes, and with every message in one part.
fn fewer_nodes(model: &Model) -> Model {
    let mut small = Model { interventions: Vec::new(), ..model.clone() };
    uncut(&mut small.network.gossip);
    small.network.protocols.iter_mut().for_each(|(_, gossip)| uncut(gossip));
    if model.nodes.count <= NODES {
        return small;
    }
    small.nodes.count = NODES;
    small.nodes.stake = StakePlan::Equal;
    small.nodes.placed = None;
    let neighbours = degree(model).round().clamp(3.0, f64::from(DEGREE)) as u32;
    small.network.topology = TopologyPlan::RandomRegular { degree: neighbours };
    small
}

/// Scales a piece's rhythm up to the full model.
fn scaled_up(rhythm: Rhythm, model: &Model, small: &Model, chain: &ChainModel) -> Rhythm {
    let mut item = rhythm.item;
    if small.network.gossip == GossipPlan::Flood {
        let copies = |model: &Model| (degree(model) - 1.0).max(1.0);
        item *= copies(model) / copies(small);
    }
    let items = |chain: &ChainModel| f64::from(1 + 2 * direct_committees(chain));
    let busy = rhythm.busy - rhythm.item * items(&small.chains[0]) + item * items(chain);
    Rhythm { busy, item, ..rhythm }
}
