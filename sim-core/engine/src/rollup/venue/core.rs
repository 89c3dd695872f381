//! What all parts of a fleet share: its configuration, the transactions, and the head of each active rollup.
//!
//! State that only one part needs belongs to that part. The core sets no timer and sends no message.

use super::carrier::Carrier;
use super::conservation::Auditor;
use super::context::{DelayedMessage, Slab};
use super::filling::Filled;
use super::pressure::Pressure;
use super::queue::{Budget, NoRoom};
use super::rpc::{BRIDGE_ACCOUNTS, RpcNode, Tx, TxSamplers, WalletCall};
use super::stages::Dedicated;
use crate::chain::log::Log;
use crate::chain::transaction::Transaction;
use crate::chain::tree::BlockIx;
use crate::consensus::l1::L1View;
use crate::consensus::step_times::StepTimes;
use crate::execution::block_time::ByRole;
use crate::execution::builder::{BlockExecutor, ExecutedBlock};
use crate::execution::host::RunError;
use crate::execution::state::WorldState;
use crate::workload::Pricing;
use crate::workload::application::{Included, UsageSums, Wallets};
use crate::workload::economy::WorkloadContracts;
use parallel_evm::{Address, Receipt, U256};
use sim_model::chain::account::{AccountKind, address};
use sim_model::chain::fee_market::{FeeMarketPlan, KeyedBy, MarketState, local};
use sim_model::chain::fork::Fork;
use sim_model::chain::transaction::SignatureSize;
use sim_model::consensus::behaviour::Behaviour;
use sim_model::consensus::formula::Facts;
use sim_model::execution::growth::StateGrowth;
use sim_model::execution::stages::Stages;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::kernel::sorted::SortedMap;
use sim_model::rollup::model::FleetModel;
use sim_model::rollup::presets::Limits;
use sim_model::rollup::settled::NONE;
use sim_model::rollup::shares::Shares;
use sim_model::workload::economy::RESERVE;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// Chain ids of rollups start here.
const FIRST_CHAIN_ID: u64 = 10_000_000;
/// The number of chain ids per fleet.
const CHAIN_IDS: u64 = 20_000_000;

/// The positions of a rollup's `each` followers among those `machines` of its fleet.
pub(crate) fn follower_machines(rollup: u32, each: u32, machines: u32) -> impl Iterator<Item = u32> {
    (0..each.min(machines)).map(move |turn| (rollup * each + turn) % machines)
}

/// How a venue of the economy starts.
pub(crate) struct VenueStart {
    pub is_open: bool,
    /// The reserve of each token in each pool, and what an arbitrageur holds of it.
    pub reserve: U256,
    pub inventory: U256,
    pub prices: MarketState,
    /// How long its backlog takes.
    pub queue_s: f64,
    /// By the number of a lane: how far tips have risen, wei per gas.
    pub tip_rises_wei: Vec<f64>,
    /// It merges flashblocks to at least this length, while it reports the interval and the gas limit of its own rules.
    pub least_interval_ns: u64,
    /// For each other venue that executes its blocks: the nodes of the sequencer and the followers.
    pub verifiers: Vec<Vec<NodeId>>,
}

/// The configuration of a fleet, which is constant during a run.
pub(crate) struct Config {
    pub chain: u32,
    pub plan: FleetModel,
    pub limits: Limits,
    pub fee_market: FeeMarketPlan,
    pub seed: u64,
    pub economy: Arc<WorkloadContracts>,
    pub genesis: WorldState,
    pub shares: Shares,
    /// How the liquidity of every pool is spread, if it is.
    pub liquidity: Option<Shares>,
    /// By rollup; empty if the fleet has a demand of its own.
    pub starts: Vec<VenueStart>,
    pub samplers: TxSamplers,
    /// The nodes that run sequencers and batchers.
    pub hosts: Vec<NodeId>,
    /// The nodes of all followers, outside the overlay.
    pub followers: Range<u32>,
    pub slot_ns: u64,
    /// The gas rules under which batches are posted.
    pub l1_fork: Fork,
    /// The size of all signatures, which is the L1's.
    pub signature: SignatureSize,
}

impl Config {
    /// Whether blocks are confirmed in parts.
    pub(crate) fn has_flashblocks(&self) -> bool {
        self.plan.rules.soft_ns < self.plan.rules.block_ns
    }

    /// The size of a transaction with its signature, bytes.
    pub fn size_bytes(&self, body: &Transaction) -> u64 {
        self.signature.applied_to(1, body.wire_size_bytes())
    }

    pub fn keyed_by(&self) -> Option<KeyedBy> {
        self.fee_market.market().keyed_by()
    }

    /// The position in `hosts` of the node that serves a rollup.
    pub fn host_of(&self, rollup: u32) -> usize {
        rollup as usize % self.hosts.len()
    }

    /// The node of a rollup's sequencer.
    pub fn sequencer(&self, rollup: u32) -> NodeId {
        self.hosts[self.host_of(rollup)]
    }

    /// The nodes that follow a rollup.
    pub fn followers_of(&self, rollup: u32) -> impl Iterator<Item = NodeId> + use<> {
        let first = self.followers.start;
        follower_machines(rollup, self.plan.followers, self.followers.len() as u32)
            .map(move |at| NodeId(first + at))
    }

    /// `count` of the `nodes` nodes, other than the rollup's sequencer. Nodes are placed at random, so consecutive
    /// numbers are spread over the world.
    pub fn replicas(&self, role: u64, rollup: u32, count: u32, nodes: u32) -> Vec<NodeId> {
        let (entity, nodes) = (role | u64::from(self.chain) << 8 | u64::from(rollup) << 16, u64::from(nodes));
        let first = draw(self.seed, Purpose::PLACEMENT, entity, 0) % nodes;
        let all = (0..nodes).map(|step| NodeId(((first + step) % nodes) as u32));
        all.filter(|node| *node != self.sequencer(rollup)).take(count as usize).collect()
    }

    /// EIP-155 id of a rollup. With an application, all have the one that it was deployed under.
    pub fn chain_id(&self, rollup: u32) -> u64 {
        let distinct_id = FIRST_CHAIN_ID + u64::from(self.chain) * CHAIN_IDS + u64::from(rollup);
        if self.economy.application().is_some() || self.plan.is_l1() {
            self.economy.environment().chain_id
        } else {
            distinct_id
        }
    }

    /// The address of an account of the economy or of the bridges.
    pub fn address(&self, account: u32) -> Address {
        if account < BRIDGE_ACCOUNTS {
            self.economy.person(account)
        } else {
            address(AccountKind::Person, account.into())
        }
    }

    /// The reserve of each token in each pool of a rollup at genesis.
    pub fn reserve(&self, rollup: u32) -> U256 {
        let whole = U256::from(RESERVE);
        let by_share = || self.liquidity.as_ref().map_or(whole, |shares| shares.part(rollup, whole));
        self.start_of(rollup).map_or_else(by_share, |start| start.reserve)
    }

    pub fn start_of(&self, rollup: u32) -> Option<&VenueStart> {
        self.starts.get(rollup as usize)
    }

    /// The prices of a rollup's first block.
    pub fn first_prices(&self, rollup: u32) -> MarketState {
        let rules = &self.plan.rules;
        let Some(VenueStart { prices, .. }) = self.start_of(rollup) else { return rules.first_prices() };
        let base_fee_wei = prices.base_fee_wei.max(rules.base_fee_min_wei);
        MarketState { base_fee_wei, by_key: prices.by_key.clone(), gauges: rules.steady_gauges(base_fee_wei) }
    }

    /// For each other venue that executes a rollup's blocks: the nodes of the sequencer and the followers.
    pub fn verifiers(&self, rollup: u32) -> Vec<Vec<NodeId>> {
        let machines = |other| self.followers_of(other).chain([self.sequencer(other)]).collect();
        let in_fleet = || self.plan.dependencies(rollup).into_iter().map(machines).collect();
        self.start_of(rollup).map_or_else(in_fleet, |start| start.verifiers.clone())
    }

    /// The state a rollup starts from.
    pub fn genesis_of(&self, rollup: u32) -> WorldState {
        match self.liquidity.is_some() || self.plan.venue.is_some() && self.plan.market.is_some() {
            true => self.economy.with_reserves(&self.genesis, self.reserve(rollup)),
            false => self.genesis.clone(),
        }
    }

    /// The budget of a block with this gas limit.
    pub fn budget(&self, gas_limit: u64) -> Budget {
        let bytes = if self.limits.size_bytes == 0 { u64::MAX } else { self.limits.size_bytes };
        Budget { gas: gas_limit, footprint: gas_limit, bytes, estimated_bytes: u64::MAX }
    }

    /// The handles of the fleet's posts in an L1 block.
    pub fn posts_in(&self, l1: &impl L1View, block: BlockIx) -> Vec<u32> {
        let offers = l1.market().into_iter().flat_map(|market| &market.contents(block).offers);
        offers.filter(|offer| offer.id.0 == self.chain).map(|offer| offer.number).collect()
    }

    /// The error for tokens or ether that are not conserved.
    pub fn violation(&self, rollup: u32, reason: String) -> RunError {
        RunError::Conservation { chain: self.chain, rollup, reason }
    }
}

/// The account in which a node collects the tips of its blocks.
pub(crate) fn beneficiary(node: NodeId) -> Address {
    address(AccountKind::Proposer, u64::from(node.0))
}

/// The head of an active rollup.
#[derive(Clone)]
pub(crate) struct Rollup {
    pub number: u32,
    pub state: WorldState,
    /// The number of its latest block.
    pub height: u32,
    /// Base fee of its latest block, wei per gas.
    pub base_fee_wei: u64,
    /// In a local fee market, the keys that cost more than the base fee in its latest block, wei per gas.
    pub local_fees_wei: BTreeMap<Address, u64>,
    /// Gas limit of its latest block.
    pub gas_limit: u64,
    /// What its latest included batch paid the L1 per transaction, wei.
    pub data_fee_wei: u128,
    /// Base fees burnt by the blocks that led to `state`, wei.
    pub burnt_wei: u128,
    /// Bytes executed and in no L1 block that the batcher's node has executed. The sequencer throttles on them.
    pub unposted_bytes: u64,
    /// Under Timeboost, the RPC node that has won the express lane.
    pub lane_holder: Option<u16>,
    pub pressure: Pressure,
    pub totals: RollupTotals,
}

impl Rollup {
    /// What a transaction pays per gas beyond the base fee for its keys, wei.
    pub fn surcharge_wei(&self, keys: &[Address]) -> u64 {
        local::surcharge_wei(self.base_fee_wei, &self.local_fees_wei, keys)
    }
}

/// The running totals of a rollup.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RollupTotals {
    pub blocks: u64,
    /// Of these: left a transaction out at the gas limit, by gas used or by DA footprint.
    pub full: u64,
    /// Of these: by DA footprint only.
    pub footprint_limited: u64,
    /// Of all: left a transaction out at the size limit.
    pub size_limited: u64,
    /// Of these: left a transaction out at the throttle's byte limit.
    pub throttled: u64,
    pub gas_used: u64,
    /// The gas that the base fee follows.
    pub metered_gas: u64,
    pub execution_ns: u64,
    /// Of that, under parallel execution: the longest chains of dependent transactions.
    pub critical_path_ns: u64,
    /// Of the execution time, for a venue of an economy: what its blocks would take if they were empty. Of based ones, only steps count.
    pub fixed_ns: u64,
    pub raw_bytes: u64,
    /// Transactions in sealed blocks.
    pub transactions: u32,
    /// Of these, for a sequenced venue of an economy: those of users.
    pub user_transactions: u32,
}

impl RollupTotals {
    /// Counts the limits that a block has reached.
    pub fn note_limits(&mut self, no_room: NoRoom) {
        self.full += u64::from(no_room.gas || no_room.footprint || no_room.cap);
        self.footprint_limited += u64::from(no_room.footprint && !no_room.gas);
        self.size_limited += u64::from(no_room.size);
        self.throttled += u64::from(no_room.throttle);
    }
}

/// A block's parent state, with the block's base fee and beneficiary.
#[derive(Clone)]
pub(crate) struct ParentBlock {
    pub rollup: u32,
    pub state: WorldState,
    /// The number of earlier blocks, and the total that they burnt, wei.
    pub blocks: u64,
    pub burnt_wei: u128,
    /// The base fee and the beneficiary are those of the new block.
    pub base_fee_wei: u64,
    pub beneficiary: Address,
}

/// A sequencer's block whose result is known and whose execution time has yet to pass.
#[derive(Clone)]
pub(crate) struct NewBlock {
    pub parent: ParentBlock,
    pub place: usize,
    pub txs: Vec<u32>,
    pub executed: Arc<ExecutedBlock>,
}

impl NewBlock {
    /// Its transactions with their receipts.
    pub fn receipts(&self) -> impl Iterator<Item = (u32, &Receipt)> {
        self.txs.iter().copied().zip(&self.executed.output.receipts)
    }
}

/// The contents of a block that is part of its rollup.
#[derive(Clone)]
pub(crate) struct SealedBlock {
    pub txs: Vec<u32>,
    /// The signed transactions, and the offset at which each ends.
    pub raw: Vec<u8>,
    pub ends: Vec<u32>,
    pub start_ns: u64,
    /// The times to build it and to import it, by hardware class.
    pub stages: ByRole<Vec<Stages>>,
    /// What followers get of it.
    pub feed: Feed,
}

/// A block or its state diff as it is sent to followers.
#[derive(Clone)]
pub(crate) struct Feed {
    pub bytes: u64,
    /// The time to execute or apply it, by hardware class.
    pub stages: Arc<[Stages]>,
    /// What steps see of the block.
    pub facts: Facts,
}

/// The state that the parts of a fleet share.
#[derive(Clone)]
pub(crate) struct FleetCore {
    pub config: Arc<Config>,
    /// When users and traders stop; `u64::MAX` until an L1 without a clock has reached its last measured slot.
    pub last_ns: u64,
    pub rpc_nodes: Vec<RpcNode>,
    /// By handle. A streaming run forgets those that nothing refers to any more.
    pub txs: Log<Tx>,
    /// Transactions executed and dropped so far.
    pub executed: u64,
    pub dropped: u64,
    /// Of the dropped ones: those that no block could hold, and those that no batch could.
    pub too_large_for_block: u64,
    pub too_large_for_batch: u64,
    /// Likewise those that offered less than the base fee, and those that were censored.
    pub underpriced: u64,
    pub censored: u64,
    /// The nodes that depart from the protocol when they sequence, and the messages that late ones hold back.
    pub behaviours: SortedMap<NodeId, Behaviour>,
    pub held: Slab<DelayedMessage>,
    /// In the order of activation. A position here is a rollup's *place*, by which the parts index their own state.
    pub active: Vec<Rollup>,
    /// By rollup: its place.
    places: Vec<u32>,
    /// The CPUs of sequencers and followers. A sequencer's node executes the L1's blocks on another one.
    pub dedicated: Dedicated,
    pub executor: BlockExecutor,
    pub pricing: Pricing,
    pub steps: StepTimes,
    pub auditor: Auditor,
    /// What the application's calls used in all executed blocks.
    pub usage: UsageSums,
    /// By rollup: the wallets of the application's users.
    pub wallets: SortedMap<u32, Wallets>,
    /// By handle: the calls that they have made.
    pub calls: SortedMap<u32, WalletCall>,
    /// By handle, where the fee market needs them.
    pub write_sets: SortedMap<u32, Vec<Address>>,
    /// By slot of the L1: what blocks have added to the states of all rollups.
    pub growth: SortedMap<u64, StateGrowth>,
    /// Present if blocks come with those of the L1, and users or bridges react to them.
    pub carrier: Option<Carrier>,
}

impl FleetCore {
    pub fn new(
        config: Config,
        last_ns: u64,
        rpc_nodes: Vec<RpcNode>,
        executor: BlockExecutor,
        pricing: Pricing,
        mut steps: StepTimes,
    ) -> Self {
        steps.price(&pricing);
        Self {
            places: vec![NONE; config.plan.count as usize],
            auditor: Auditor::new(&config),
            carrier: config.plan.is_carried().then(Carrier::new),
            config: Arc::new(config),
            last_ns,
            rpc_nodes,
            txs: Log::default(),
            executed: 0,
            dropped: 0,
            too_large_for_block: 0,
            too_large_for_batch: 0,
            underpriced: 0,
            censored: 0,
            behaviours: SortedMap::new(),
            held: Slab::new(),
            active: Vec::new(),
            dedicated: Dedicated::default(),
            executor,
            pricing,
            steps,
            usage: UsageSums::default(),
            wallets: SortedMap::new(),
            calls: SortedMap::new(),
            write_sets: SortedMap::new(),
            growth: SortedMap::new(),
        }
    }

    /// The place of a rollup; beyond `active` if it is idle.
    pub fn place(&self, rollup: u32) -> usize {
        self.places[rollup as usize] as usize
    }

    /// The place of a transaction's rollup.
    pub fn place_of(&self, tx: u32) -> usize {
        self.place(self.txs[tx as usize].rollup)
    }

    /// The node of the sequencer of an active rollup.
    pub fn sequencer(&self, place: usize) -> NodeId {
        self.config.sequencer(self.active[place].number)
    }

    /// How a node behaves when it sequences.
    pub fn behaviour(&self, node: NodeId) -> Behaviour {
        self.behaviours.get(&node).copied().unwrap_or_default()
    }

    /// The place of a rollup, which becomes active if it was idle.
    pub fn activate(&mut self, number: u32) -> usize {
        if self.places[number as usize] == NONE {
            self.places[number as usize] = self.active.len() as u32;
            let prices = self.config.first_prices(number);
            self.active.push(Rollup {
                number,
                state: self.config.genesis_of(number),
                height: 0,
                base_fee_wei: prices.base_fee_wei,
                local_fees_wei: prices.by_key,
                gas_limit: self.config.plan.rules.gas_limit,
                data_fee_wei: 0,
                burnt_wei: 0,
                unposted_bytes: 0,
                lane_holder: None,
                pressure: Pressure::new(&self.config, number),
                totals: RollupTotals::default(),
            });
        }
        self.place(number)
    }

    /// Counts the state growth and the application's calls of a block that a machine of this class has executed.
    pub fn note_usage(&mut self, block: &Filled, parent: &ParentBlock, time_ns: u64, class: usize) {
        let growth = self.growth.entry(time_ns / self.config.slot_ns).or_default();
        *growth = *growth + block.executed.trace.growth.unwrap_or_default();
        if let Some(application) = self.config.economy.application() {
            let bodies = block.txs.iter().zip(&block.bodies);
            let transactions =
                bodies.map(|(tx, body)| Included { call: self.calls.get(tx).map(|call| call.number), body });
            let (timer, cores) = self.pricing.machine(class);
            let usage =
                UsageSums::of(application, transactions, &block.executed, parent.beneficiary, timer, cores);
            self.usage.add(&usage);
        }
    }

    /// Fails if the time of a step has no value for a block.
    pub fn check_steps(&self, slot: u32, facts: &Facts) -> Result<(), RunError> {
        self.steps.check(facts).map_err(|reason| RunError::Execution {
            chain: self.config.chain,
            slot,
            reason,
        })
    }

    /// Fails if a wallet on a rollup could not make a transaction.
    pub fn check_wallets(&self, rollup: u32, slot: u32) -> Result<(), RunError> {
        let failure = self.wallets.get(&rollup).and_then(|wallets| wallets.failure.clone());
        failure.map_or(Ok(()), |reason| Err(RunError::Execution { chain: self.config.chain, slot, reason }))
    }

    /// Bytes it holds, not counting states.
    pub fn heap_bytes(&self) -> usize {
        self.places.capacity() * 4
            + self.active.capacity() * size_of::<Rollup>()
            + self.txs.len() * size_of::<Tx>()
            + self.calls.values().map(WalletCall::heap_bytes).sum::<usize>()
    }
}
