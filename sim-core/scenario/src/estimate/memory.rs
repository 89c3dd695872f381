//! Memory estimates from the sizes of what the simulator stores, in heap bytes.

use super::people::Load;
use super::rollups::{of_users, used};
use super::{degree, entries};
use sim_model::gossip::params::GossipPlan;
use sim_model::model::{ChainModel, FleetModel, Model};
use sim_model::rollup::settled::STREAMED_FROM;
use sim_model::workload::params::{BlocksPlan, UsersPlan, WorkloadPlan};

/// A node, one with gossipsub's queues and state, and a neighbour.
const NODE: f64 = 700.0;
const GOSSIPSUB_NODE: f64 = 2_600.0;
const NEIGHBOUR: f64 = 10.0;
/// A block at an observed node, and roughly the maximum number of those.
const NODE_BLOCK: f64 = 420.0;
const NODE_BLOCKS: f64 = 200_000.0;
/// An entry of a genesis state, and twice that while it is built.
const ENTRY: f64 = 120.0;
/// A user's transaction: when submitted; and in a block, with its result and state changes.
const SUBMITTED: f64 = 460.0;
const INCLUDED: f64 = 1_500.0;
/// A transaction that was streamed: the state that it added, and its latencies in the analysis.
const STREAMED: f64 = 250.0;
/// The slots after finality for which a streaming run keeps transactions and states.
const RECENT_SLOTS: f64 = 72.0;
/// What a streaming run keeps of a slot.
const SLOT: f64 = 4_000.0;
/// The fraction of a transaction's memory that an arm cannot share with the baseline's blocks.
const UNSHARED: f64 = 0.4;
/// A recorded block with its state and its results.
const RECORDED: f64 = 3e6;
/// A transaction on a rollup: while it runs, and in the record.
const ROLLUP_TX: (f64, f64) = (300.0, 450.0);
/// A rollup in use; each of its pools if liquidity is spread; an unused rollup.
const ACTIVE_ROLLUP: f64 = 2_000.0;
const ACTIVE_POOL: f64 = 8_000.0;
const IDLE_ROLLUP: f64 = 12.0;
/// One party's view of a pool, and the number of views that travellers have.
const KNOWN_POOL: f64 = 1_200.0;
const TRAVELLERS_VIEWS: f64 = 8.0;
/// A traveller's balances and allowances for one pair of tokens.
const PURSE: f64 = 880.0;
/// Brotli's working memory, up to quality 9 and above it.
const BROTLI: (f64, f64) = (6e6, 12e6);
/// The program with its tables, and the pages that the allocator takes for the smallest run.
const PROGRAM: f64 = 60e6;
/// Ratio of process memory to live memory: the allocator cannot return fragmented pages.
const FRAGMENTATION: f64 = 1.25;

/// Memory of one run, bytes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Memory {
    /// Freed when the run ends.
    running: f64,
    /// Working memory for compressing one batch at a time.
    compressing: f64,
    /// Kept until the report is written.
    record: f64,
}

impl Memory {
    /// The memory of a model's nodes and their blocks.
    pub fn of_nodes(model: &Model) -> Self {
        let nodes = f64::from(model.nodes.count);
        let neighbours = nodes * degree(model);
        let blocks: f64 = model.chains.iter().map(|chain| f64::from(model.last_slot_of(chain))).sum();
        let seen = (nodes * blocks).min(NODE_BLOCKS.max(nodes));
        let node = if model.network.gossip == GossipPlan::Flood { NODE } else { GOSSIPSUB_NODE };
        Self {
            running: nodes * node + neighbours * NEIGHBOUR,
            compressing: 0.0,
            record: seen * NODE_BLOCK + nodes * 250.0,
        }
    }

    /// Adds memory that is freed when the run ends.
    pub fn add_running(&mut self, bytes: f64) {
        self.running += bytes;
    }

    /// Adds that of a chain's users.
    pub fn add_users(&mut self, model: &Model, chain: &ChainModel, load: &Load, shared: bool) {
        if model.is_long() {
            let slots = f64::from(model.last_slot_of(chain));
            let recent = (RECENT_SLOTS + f64::from(chain.slots_until_final())).min(slots) / slots;
            self.running += load.included * (STREAMED + recent * (SUBMITTED + INCLUDED));
            self.record += (load.submitted - load.included).max(0.0) * SUBMITTED + slots * SLOT;
        } else {
            let unshared_fraction = if shared { UNSHARED } else { 1.0 };
            self.record +=
                load.submitted * SUBMITTED * unshared_fraction + load.included * INCLUDED * unshared_fraction;
        }
    }

    /// Adds that of a fleet with this many transactions.
    pub fn add_fleet(&mut self, model: &Model, fleet: &FleetModel, transactions: f64) {
        let pools = if fleet.liquidity.is_some() { f64::from(fleet.demand.instances) } else { 0.0 };
        self.running += used(fleet, transactions) * (ACTIVE_ROLLUP + pools * ACTIVE_POOL)
            + f64::from(fleet.count) * IDLE_ROLLUP
            + transactions * ROLLUP_TX.0;
        // Arbitrageurs and travellers each know every pool of every rollup.
        let watchers =
            fleet.demand.trade.filter(|_| fleet.market.is_some()).map_or(0, |trade| trade.arbitrageurs);
        let views =
            f64::from(watchers) + if model.travellers_on(fleet).is_empty() { 0.0 } else { TRAVELLERS_VIEWS };
        let purses: f64 =
            model.travellers_on(fleet).iter().map(|travellers| f64::from(travellers.accounts)).sum();
        self.running += f64::from(fleet.demand.instances)
            * (views * f64::from(fleet.count) * KNOWN_POOL + purses * PURSE);
        let compressing = if fleet.batcher.brotli_quality > 9 { BROTLI.1 } else { BROTLI.0 };
        self.compressing = self.compressing.max(compressing);
        let users = of_users(model, fleet, transactions);
        let streamed = if fleet.can_stream() && users > STREAMED_FROM as f64 { users } else { 0.0 };
        self.record += (transactions - streamed) * ROLLUP_TX.1;
    }

    /// The peak during the run.
    pub fn running(&self) -> f64 {
        self.running + self.compressing + self.record
    }

    /// The bytes that the finished run's record takes.
    pub fn record(&self) -> f64 {
        self.record
    }
}

/// Memory that all runs share: the users' accounts, built once for each kind of user, and recorded blocks.
pub fn shared<'a>(models: impl Iterator<Item = &'a Model>) -> f64 {
    let (mut kinds, mut files): (Vec<&UsersPlan>, Vec<&BlocksPlan>) = (Vec::new(), Vec::new());
    for model in models {
        for users in people_of(model) {
            if !kinds.contains(&users) {
                kinds.push(users);
            }
        }
        for chain in &model.chains {
            if let Some(blocks) = chain.workload.recorded()
                && !files.contains(&blocks)
            {
                files.push(blocks);
            }
        }
    }
    let states = kinds.iter().map(|users| entries(users) * ENTRY);
    let building = states.clone().fold(0.0, f64::max);
    states.sum::<f64>() + building + files.iter().map(|b| b.files.len() as f64 * RECORDED).sum::<f64>()
}

/// All groups of users that have accounts in a model.
pub fn people_of(model: &Model) -> impl Iterator<Item = &UsersPlan> {
    let chains = model.chains.iter().filter_map(|chain| match &chain.workload {
        WorkloadPlan::Users(users) => Some(users),
        _ => None,
    });
    chains.chain(model.rollups.iter().map(|fleet| &fleet.demand))
}

/// Memory of a process with `used` bytes in use.
pub fn of_process(used: f64) -> f64 {
    PROGRAM + FRAGMENTATION * used
}
