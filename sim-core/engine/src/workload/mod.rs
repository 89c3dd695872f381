//! Who sends what, when, from where; and what proposers put into blocks.
//!
//! * [`users`]: users in regions send transactions to RPC nodes, which gossip them in bundles; proposers pick
//!   by fee from what has reached them.
//! * [`recorded`]: real blocks are proposed in turn, each on its own pre-state.
//! * [`fused`]: full blocks, put together from the transactions of real ones.
//! * [`fill`]: full blocks of one kind of transaction.
//! * [`application`]: the scenario's own contracts, which users call.
//! * Empty blocks.
//!
//! | file | job |
//! |---|---|
//! | `mainnet.rs` | the mainnet-like mix of transactions |
//! | `application/setup.rs` | deploys the scenario's contracts; `application/system.rs` adds those of the chain itself |
//! | `application/trials.rs` | estimates gas, outside simulated time |
//! | `application/wallets.rs` | runs generator contracts on the state that each user sees |
//! | `application/names.rs` | names accounts and storage slots |
//! | `users/guests.rs` | the transactions that an economy of rollups sends to the L1 |
//! | `external.rs` | the trait for extensions |
//!
//! May import kernel, net, gossip, chain and execution. A proposer must never include a transaction that its node has not received (except where
//! the plan pins the contents).

pub mod application;
pub mod delivery;
pub mod economy;
pub mod external;
pub mod fill;
pub mod fused;
pub mod load;
pub mod mainnet;
pub(crate) mod opaque;
pub mod recorded;
pub mod users;

use crate::chain::block::{BlockHeader, BlockId, Body, ProposedBlock, wire_size_bytes};
use crate::chain::tree::BlockIx;
use crate::execution::block_time::{BlockTimer, ByRole, Role};
use crate::execution::block_time::{StagedBlockTime, at_speed_ns};
use crate::execution::host::{Host, RunError};
use crate::execution::state::WorldState;
use crate::execution::trace::BlockTrace;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::net::fabric::Fabric;
use recorded::Recorded;
use sim_model::chain::account;
use sim_model::chain::fee_market::{self, BlockUse, FeeRecord, MarketState};
use sim_model::chain::limits::{Limiter, Room};
use sim_model::execution::machine::Machine;
use sim_model::execution::params::{ClientPlan, CostProfile, ExecutionPlan};
use sim_model::execution::profile::ProfileError;
use sim_model::execution::record::{ExecutionRecord, Paid};
use sim_model::execution::stages::{StageSum, Stages};
use sim_model::execution::state_model::StateModel;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::net::params::HardwareClass;
use std::sync::Arc;
use users::UsersWorkload;

/// A request to a source for a slot's block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BuildRequest {
    /// Chain number.
    pub chain: u32,
    /// Slot.
    pub slot: u32,
    /// Proposing node.
    pub proposer: NodeId,
    /// Block to build on.
    pub parent: BlockIx,
    /// Start of the slot, ns.
    pub slot_start_ns: u64,
    /// The block's gas limit.
    pub gas_limit: u64,
}

/// A node's view of its chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Standpoint {
    /// The block it would build on.
    pub head: BlockIx,
    /// The latest block that is final for it.
    pub root: BlockIx,
    /// Base fee of the head, wei per gas.
    pub base_fee_wei: u64,
}

/// A built block.
pub struct DraftBlock {
    /// The block.
    pub block: ProposedBlock,
    /// Number of transactions.
    pub transactions: u32,
    /// Name and verdict of a recorded block.
    pub recorded: Option<(String, bool)>,
    /// Execution by hardware class, ns.
    pub durations_ns: Vec<u64>,
    /// Building by hardware class, ns.
    pub building_ns: Vec<u64>,
    /// Execution on the reference machine.
    pub execution: ExecutionRecord,
    /// Size of its access list on the wire, bytes; 0 where blocks have none.
    pub access_list_bytes: u64,
    /// What its transactions did, to compute its cost again.
    pub trace: Arc<BlockTrace>,
    /// Who paid what to whom.
    pub fees: FeeRecord,
    /// Its post-state, if it belongs to a chain of states.
    pub after: Option<After>,
}

/// The post-state of a block of users' transactions.
#[derive(Clone, Debug)]
pub struct After {
    /// The state.
    pub world: WorldState,
    /// The prices it had.
    pub prices: MarketState,
    /// The resources used at those prices.
    pub used: BlockUse,
    /// What its transactions paid, in their order.
    pub paid: Arc<[Paid]>,
}

/// The cost model of blocks for every hardware class of a run.
#[derive(Clone, Debug)]
pub struct Pricing {
    /// Turns executed blocks into time.
    pub timer: BlockTimer,
    /// One machine per hardware class, and then one for each group of nodes whose execution an intervention has changed.
    pub machines: Vec<Machine>,
    /// A timer for each execution client, where nodes run several.
    pub clients: Vec<BlockTimer>,
    /// By hardware class: its client.
    pub client_of: Vec<u16>,
}

/// The schedules of one block at speed 1, each with its time behind execution in ps, by timer and number of cores.
#[derive(Clone, Debug, Default)]
pub struct Schedules(SortedMap<(Option<u16>, u32), (ByRole<StagedBlockTime>, u64)>);

/// What a block costs in one class.
pub(crate) struct ClassCost {
    pub importing: Stages,
    pub building_ns: u64,
    /// The time that it occupies the queue behind execution, ns.
    pub background_ns: u64,
}

impl Pricing {
    /// The cost model of a plan.
    ///
    /// # Errors
    /// Returns an error if a profile is invalid.
    pub fn new<'h>(
        execution: &ExecutionPlan,
        hardware: impl Iterator<Item = &'h HardwareClass>,
        clients: &[(ClientPlan, u64)],
        client_of: &[u16],
    ) -> Result<Self, ProfileError> {
        Self::with_state(execution, &StateModel::default(), hardware, clients, client_of)
    }

    /// Like [`Self::new`], with the state of a chain or fleet.
    pub(crate) fn with_state<'h>(
        execution: &ExecutionPlan,
        state: &StateModel,
        hardware: impl Iterator<Item = &'h HardwareClass>,
        clients: &[(ClientPlan, u64)],
        client_of: &[u16],
    ) -> Result<Self, ProfileError> {
        let timer = |profile: &CostProfile| {
            BlockTimer::with_state(&ExecutionPlan { profile: profile.clone(), ..execution.clone() }, state)
        };
        let all: u128 = clients.iter().map(|(_, share)| u128::from(*share)).sum();
        let of_client = |(client, share): &(ClientPlan, u64)| {
            timer(&client.profile).map(|client_timer| {
                client_timer.with_share((u128::from(*share) * 1_000_000 / all.max(1)) as u64)
            })
        };
        Ok(Self {
            timer: timer(&execution.profile)?,
            machines: hardware.map(|class| Machine::of(execution, class)).collect(),
            clients: clients.iter().map(of_client).collect::<Result<_, _>>()?,
            client_of: client_of.to_vec(),
        })
    }

    /// Adds cost classes. Each has its own machine, and the client of a hardware class. Those with another algorithm take their
    /// timer from `other`, the cost model of that algorithm.
    pub(crate) fn add_classes<'o>(
        &mut self,
        classes: impl Iterator<Item = (usize, Machine, Option<&'o Self>)>,
    ) {
        if self.clients.is_empty() {
            self.client_of.clear();
        }
        // A client that is not listed uses `timer`.
        self.client_of.resize(self.machines.len(), u16::MAX);
        // Classes with the same timer share the schedule of a block.
        let mut added = Vec::new();
        let first = self.clients.len();
        for (class, machine, other) in classes {
            let mut client = self.client_of[class];
            if let Some(timer) = other.map(|other| other.timer_of(class)) {
                let kind = (client, timer.algorithm());
                if !added.contains(&kind) {
                    added.push(kind);
                    self.clients.push(timer.clone().with_share(0));
                }
                let place = first + added.iter().take_while(|known| **known != kind).count();
                client = u16::try_from(place).expect("fewer than 65,536 clients and algorithms");
            }
            self.client_of.push(client);
            self.machines.push(machine);
        }
    }

    /// What the schedule of a block in a class depends on.
    fn schedule_key(&self, class: usize) -> (Option<u16>, u32) {
        (self.client_of.get(class).copied(), self.machines[class].cores)
    }

    /// What a block costs in one class. The `schedules` must be of this block, and of the same algorithms.
    pub(crate) fn cost_in(&self, class: usize, trace: &BlockTrace, schedules: &mut Schedules) -> ClassCost {
        let (timer, Machine { cores, speed_ppm }) = (self.timer_of(class), self.machines[class]);
        let schedule =
            || (timer.timed_by_role(trace, cores, Role::Building), timer.background_ps(trace, cores));
        let (timed, background_ps) = schedules.0.entry(self.schedule_key(class)).or_insert_with(schedule);
        ClassCost {
            importing: timed.importing.stages(speed_ppm),
            building_ns: timed.building.stages(speed_ppm).total_ns(),
            background_ns: at_speed_ns(*background_ps, speed_ppm),
        }
    }

    fn timer_of(&self, class: usize) -> &BlockTimer {
        let client = self.client_of.get(class).and_then(|client| self.clients.get(usize::from(*client)));
        client.unwrap_or(&self.timer)
    }

    /// The cost model and the cores of a class.
    pub(crate) fn machine(&self, class: usize) -> (&BlockTimer, u32) {
        (self.timer_of(class), self.machines[class].cores)
    }

    /// The cores that a block keeps busy in a class.
    pub(crate) fn threads(&self, class: usize) -> u32 {
        self.machines.get(class).map_or(1, |machine| self.timer_of(class).threads(machine.cores))
    }

    /// Importing and sequencing on each of `machines`, by stage.
    pub(crate) fn stages(&self, trace: &BlockTrace) -> ByRole<Vec<Stages>> {
        self.stages_with(trace, Role::Sequencing)
    }

    fn stages_with(&self, trace: &BlockTrace, builder: Role) -> ByRole<Vec<Stages>> {
        let (mut known, mut stages) = (SortedMap::new(), ByRole::<Vec<Stages>>::default());
        for (class, machine) in self.machines.iter().enumerate() {
            let timed = known
                .entry(self.schedule_key(class))
                .or_insert_with(|| self.timer_of(class).timed_by_role(trace, machine.cores, builder));
            stages.importing.push(timed.importing.stages(machine.speed_ppm));
            stages.building.push(timed.building.stages(machine.speed_ppm));
        }
        stages
    }

    /// The time of an empty block in a class, ns.
    pub(crate) fn empty_ns(&self, class: usize) -> u64 {
        self.machines.get(class).map_or(0, |machine| self.timer_of(class).empty_ns(machine.speed_ppm))
    }

    /// The number of unwritten blocks at which execution waits; `None` if no machine has costs of writing.
    pub(crate) fn backlog(&self) -> Option<usize> {
        (0..self.machines.len()).find_map(|class| self.timer_of(class).backlog())
    }

    /// The time that a block occupies the queue behind execution on each of `machines`, ns.
    pub(crate) fn background_ns(&self, trace: &BlockTrace) -> Vec<u64> {
        let mut known = SortedMap::new();
        let time_ns = |(class, machine): (usize, &Machine)| {
            let time_ps = || self.timer_of(class).background_ps(trace, machine.cores);
            at_speed_ns(*known.entry(self.schedule_key(class)).or_insert_with(time_ps), machine.speed_ppm)
        };
        self.machines.iter().enumerate().map(time_ns).collect()
    }

    /// Returns the times by class, ns, and the record of the import on the reference machine.
    pub(crate) fn price(&self, trace: &BlockTrace) -> (ByRole<Vec<u64>>, ExecutionRecord) {
        let reference = Machine { cores: self.machines[0].cores, speed_ppm: self.machines[0].speed_ppm };
        let (stages, mut record) =
            (self.stages_with(trace, Role::Building), self.timer_of(0).record(trace, reference));
        // The classes of the first hardware come first, one for each client.
        let shares_ppm = self.clients.iter().map(BlockTimer::share_ppm).zip(&stages.importing);
        let sum = shares_ppm.fold(StageSum::default(), |sum, (ppm, client_stages)| {
            sum.and(StageSum::weighted(client_stages, ppm))
        });
        record.stages = sum.mean().or(record.stages);
        let totals_ns = |stages: &[Stages]| stages.iter().map(Stages::total_ns).collect();
        (ByRole { importing: totals_ns(&stages.importing), building: totals_ns(&stages.building) }, record)
    }
}

/// Where blocks' contents come from.
#[derive(Clone)]
pub enum BlockSource {
    /// Users' transactions.
    Users(Box<UsersWorkload>),
    /// Recorded blocks.
    Recorded(Box<Recorded>),
    /// Empty blocks.
    Empty(Box<Pricing>),
    /// Full blocks.
    Fill(Box<fill::Fill>),
    /// Full blocks of recorded transactions.
    Fused(Box<fused::Fused>),
    /// A workload from outside the crate.
    External(Box<external::ExternalWorkload>),
}

impl BlockSource {
    /// Sets the first timers.
    pub fn start<D: Dissemination>(&mut self, host: &mut Host<'_, D>, chain: u32) {
        if let Self::Users(users) = self {
            users.start(host, chain);
        }
    }

    /// An RPC node closes a bundle.
    pub fn on_bundle<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        chain: u32,
        sequence: u32,
        at: Standpoint,
    ) {
        if let Self::Users(users) = self {
            users.on_bundle(host, now, node, chain, sequence, at);
        }
    }

    /// The base fees that its blocks have in turn, wei; none if a fee market sets them.
    pub(crate) fn given_base_fees_wei(&self) -> Vec<u64> {
        match self {
            Self::Users(_) | Self::Empty(_) => Vec::new(),
            Self::Recorded(recorded) => recorded.base_fees_wei(),
            Self::Fill(fill) => vec![fill.base_fee_wei],
            Self::Fused(fused) => vec![fused.base_fee_wei()],
            Self::External(external) => vec![external.base_fee_wei],
        }
    }

    /// Handles the arrival of transactions that were sent straight to a proposer.
    pub fn on_transactions(&mut self, number: u32) {
        if let Self::Users(users) = self {
            users.on_transactions(number);
        }
    }

    /// Builds a block.
    ///
    /// # Errors
    /// When the contents cannot be executed at all.
    pub fn build(
        &mut self,
        request: &BuildRequest,
        parent: &BlockHeader,
        fabric: &Fabric,
    ) -> Result<DraftBlock, RunError> {
        match self {
            Self::Users(users) => users.build(request, parent, fabric),
            Self::Recorded(recorded) => recorded.build(request, parent),
            Self::Fill(fill) => fill.build(request, parent),
            Self::Fused(fused) => fused.build(request, parent),
            Self::External(external) => external.build(request, parent),
            Self::Empty(pricing) => {
                let header = next_header(request, parent, base_fee_after(parent));
                let size_bytes = wire_size_bytes(&header, []);
                let block = ProposedBlock { header, body: Body::Transactions(Vec::new()), size_bytes };
                let trace = Arc::new(BlockTrace::default());
                let (durations_ns, execution) = pricing.price(&trace);
                Ok(DraftBlock {
                    block,
                    transactions: 0,
                    recorded: None,
                    durations_ns: durations_ns.importing,
                    building_ns: durations_ns.building,
                    execution,
                    access_list_bytes: 0,
                    trace,
                    fees: FeeRecord::default(),
                    after: None,
                })
            }
        }
    }

    /// Sets the room for transactions in future blocks. Recorded blocks stay as they are.
    pub(crate) fn set_room(&mut self, room: Room) {
        match self {
            Self::Users(users) => users.limiter.room = room,
            Self::Fill(fill) => fill.limiter.room = room,
            Self::Fused(fused) => fused.limiter.room = room,
            Self::External(external) => external.limiter.room = room,
            Self::Recorded(_) | Self::Empty(_) => {}
        }
    }

    /// Which of its blocks reached a limit, if it chooses their transactions.
    pub(crate) fn limiter(&self) -> Option<&Limiter> {
        match self {
            Self::Users(users) => Some(&users.limiter),
            Self::Fill(fill) => Some(&fill.limiter),
            Self::Fused(fused) => Some(&fused.limiter),
            Self::External(external) => Some(&external.limiter),
            Self::Recorded(_) | Self::Empty(_) => None,
        }
    }

    /// Its cost model.
    pub(crate) fn pricing(&self) -> &Pricing {
        match self {
            Self::Users(users) => &users.pricing,
            Self::Recorded(recorded) => &recorded.pricing,
            Self::Empty(pricing) => pricing,
            Self::Fill(fill) => &fill.pricing,
            Self::Fused(fused) => &fused.pricing,
            Self::External(external) => &external.pricing,
        }
    }

    /// Sets the cost model for blocks built from now on.
    pub fn set_pricing(&mut self, new: &Pricing) {
        match self {
            Self::Users(users) => users.set_pricing(new.clone()),
            Self::Recorded(recorded) => recorded.set_pricing(new.clone()),
            Self::Empty(pricing) => **pricing = new.clone(),
            Self::Fill(fill) => fill.set_pricing(new.clone()),
            Self::Fused(fused) => fused.set_pricing(new.clone()),
            Self::External(external) => external.pricing = new.clone(),
        }
    }

    /// The users, if there are any.
    pub fn users_mut(&mut self) -> Option<&mut UsersWorkload> {
        match self {
            Self::Users(users) => Some(users),
            _ => None,
        }
    }

    /// The block of the last draft was given a handle.
    pub fn built(&mut self, ix: BlockIx, after: Option<After>) {
        if let (Self::Users(users), Some(after)) = (self, after) {
            users.built(ix, after);
        }
    }

    /// Records what users saw of a closed block. `times(node)` gives when the node had executed it and when it was final there, ns (0: never);
    /// `absent` nodes are not waited for.
    pub fn confirm(
        &mut self,
        ix: BlockIx,
        body: &Body,
        times: impl Fn(NodeId) -> [u64; 2],
        absent: impl Fn(NodeId) -> bool,
    ) {
        if let Self::Users(users) = self {
            users.confirm(ix, body, times, absent);
        }
    }
}

/// Base fee of the block after `parent` by EIP-1559, for sources whose transactions do not pay it.
fn base_fee_after(parent: &BlockHeader) -> u64 {
    fee_market::next_base_fee(parent.base_fee_wei, parent.gas_used, parent.gas_limit)
}

/// The header of an empty block on `parent`.
fn next_header(request: &BuildRequest, parent: &BlockHeader, base_fee_wei: u64) -> BlockHeader {
    BlockHeader {
        id: BlockId { chain: request.chain, slot: request.slot, proposer: request.proposer.0 },
        parent: Some(parent.id),
        height: parent.height + 1,
        slot_start_ns: request.slot_start_ns,
        beneficiary: account::address(account::AccountKind::Proposer, u64::from(request.proposer.0)),
        gas_limit: request.gas_limit,
        gas_used: 0,
        base_fee_wei,
    }
}
