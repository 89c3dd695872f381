//! What the protocols of a node act through: the network, the dissemination protocol, the cores, timers.

use super::pipeline::CpuState;
use crate::gossip::Dissemination;
use crate::kernel::event::{Kind, Moment};
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimDuration;
use crate::net::fabric::Fabric;
use crate::net::items::Slot;
use crate::net::message::class;
use thiserror::Error;

/// Timers of consensus and workload: `aux` of class `TIMER` from 16 on. The payload is a chain number, or
/// what the timer says.
pub mod timers {
    /// A slot begins at its proposer. Payload: chain.
    pub const SLOT: u8 = 16;
    /// A block is built and goes out. Payload: task.
    pub const PROPOSE: u8 = 17;
    /// The attestation deadline at a node. Payload: chain.
    pub const ATTEST: u8 = 18;
    /// An aggregator's deadline. Payload: task.
    pub const AGGREGATE: u8 = 19;
    /// A block is executed at a node. Payload: task.
    pub const VERIFIED: u8 = 20;
    /// RPC nodes close their bundles. Payload: chain.
    pub const BUNDLE: u8 = 21;
    /// A node has fetched a block's blobs from its own pool. Payload: task.
    pub const POOL: u8 = 30;
    /// A node gives up a view, if it is still on. Payload: task.
    pub const VIEW: u8 = 31;
    /// A leader whose turn it is may propose. Payload: task.
    pub const TURN: u8 = 32;
    /// A builder reveals a payload. Payload: task.
    pub const REVEAL: u8 = 33;
    /// Members of a committee say whether a payload is there. Payload: task.
    pub const PAYLOAD: u8 = 34;
    /// Members of a committee publish their inclusion lists. Payload: task.
    pub const INCLUSION: u8 = 35;
    /// A miner finds a block. Payload: task.
    pub const MINED: u8 = 36;
    /// A gateway of a fleet of rollups looks for arrivals. Payload: task; so are the following.
    pub const ARRIVAL: u8 = 22;
    /// Time for a rollup's next block.
    pub const SEQUENCE: u8 = 23;
    /// A rollup's block is executed.
    pub const SEALED: u8 = 24;
    /// A rollup's channel is old enough to post.
    pub const CHANNEL: u8 = 25;
    /// A batcher looks at its L1.
    pub const BATCHER: u8 = 26;
    /// A proof is ready.
    pub const PROVED: u8 = 27;
    /// An arbitrageur looks at the reference price.
    pub const AGENT: u8 = 28;
    /// A searcher sends its next probe.
    pub const SEARCHER: u8 = 29;
    /// Somebody starts on a journey.
    pub const TRIP: u8 = 40;
    /// A bridge does what it has waited for.
    pub const CROSSING: u8 = 41;
    /// A proposer of the L1 builds the batches of based rollups.
    pub const BASED: u8 = 42;
    /// A batch of a based rollup is executed at its proposer.
    pub const BUILT: u8 = 43;
    /// A gateway of based rollups looks whether something must be sent again.
    pub const RESEND: u8 = 44;
    /// A node that derives a rollup has waited long enough for blobs it asked for.
    pub const FETCH: u8 = 45;
    /// It has executed what a batch completes.
    pub const DERIVED: u8 = 46;
    /// A proposer signs its block. Payload: task; so are the following.
    pub const SIGN: u8 = 47;
    /// A builder submits a block to its relay, if it is ready.
    pub const SUBMIT: u8 = 48;
    /// A relay publishes a block, if it has the parent.
    pub const RELAY: u8 = 49;
    /// A node has processed the transition to a new epoch.
    pub const EPOCH: u8 = 50;
    /// An aggregator begins to aggregate the attestations that it has verified.
    pub const COLLECT: u8 = 51;
    /// Its aggregate is ready.
    pub const AGGREGATED: u8 = 52;
    /// A node has verified an aggregate after the end of its slot.
    pub const COUNT: u8 = 53;
    /// A blob transaction is submitted.
    pub const BLOB_TRANSACTION: u8 = 54;
    /// A request for a blob transaction times out.
    pub const BLOB_RETRY: u8 = 55;
    /// A node has fetched a block's cells from its own blobpool.
    pub const CELLS: u8 = 56;
    /// A prover has proved a block.
    pub const PROVE: u8 = 57;
    /// A node has verified a proof of a block.
    pub const PROOF: u8 = 58;
    /// A consensus client has imported a block.
    pub const IMPORT: u8 = 59;
}

/// What a task's timer is about: (chain, the chain's own number).
pub type Task = (u32, u32);

/// What a protocol acts through: the network, the dissemination protocol, the nodes' cores.
pub struct Host<'a, D> {
    /// Links and queues.
    pub fabric: &'a mut Fabric,
    /// How items spread.
    pub gossip: &'a mut D,
    /// Each node's execution cores, shared by all chains.
    pub cpus: &'a mut [CpuState],
    /// Tasks with a timer pending.
    pub tasks: &'a mut Tasks,
}

/// Tasks with a timer pending: handles in, handles out.
#[derive(Clone, Debug, Default)]
pub struct Tasks {
    tasks: Vec<Task>,
    free: Vec<u32>,
}

impl Tasks {
    fn insert(&mut self, task: Task) -> u32 {
        if let Some(index) = self.free.pop() {
            self.tasks[index as usize] = task;
            return index;
        }
        self.tasks.push(task);
        (self.tasks.len() - 1) as u32
    }

    /// The task of a timer that is pending.
    pub fn get(&self, index: u32) -> Task {
        self.tasks[index as usize]
    }

    /// The task of a timer that fired.
    pub fn take(&mut self, index: u32) -> Task {
        self.free.push(index);
        self.tasks[index as usize]
    }
}

impl<D: Dissemination> Host<'_, D> {
    /// Sets a timer of a task at a node.
    pub fn task_timer(&mut self, now: Moment, delay_ns: u64, node: NodeId, timer: u8, task: Task) {
        let payload = self.tasks.insert(task);
        self.timer(now, delay_ns, node, timer, payload);
    }

    /// Sets a timer at a node.
    pub fn timer(&mut self, now: Moment, delay_ns: u64, node: NodeId, timer: u8, payload: u32) {
        self.fabric.self_event(now, SimDuration(delay_ns), Kind::new(class::TIMER, timer), node, payload);
    }

    /// Begins to spread an item its producer has just created.
    pub fn publish(&mut self, now: Moment, node: NodeId, slot: Slot) {
        self.gossip.publish(self.fabric, now, node, slot);
    }
}

/// What to do with an item that has just become complete at a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PassOn {
    /// Pass it on at once.
    Now,
    /// Pass it on after a check of this many ns.
    After(u64),
    /// The protocol will say when.
    Later,
}

/// A run cannot go on.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RunError {
    /// A block could not be executed. Final: the input is at fault.
    #[error("chain {chain}, slot {slot}: {reason}")]
    Execution {
        /// Chain number.
        chain: u32,
        /// Slot of the block.
        slot: u32,
        /// What the executor said.
        reason: String,
    },
    /// Tokens or ether appeared or vanished. Final: the simulator is at fault.
    #[error("chain {chain}, rollup {rollup}: not everything is accounted for: {reason}")]
    Conservation {
        /// Chain number of the fleet.
        chain: u32,
        /// Rollup.
        rollup: u32,
        /// What does not add up.
        reason: String,
    },
    /// A long run could not move its records to disk.
    #[error("cannot write a temporary file in {folder}: {reason}")]
    Storage {
        /// The folder of the file.
        folder: String,
        /// What the system said.
        reason: String,
    },
}
