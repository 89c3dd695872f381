//! Snapshots of a running fleet and of one transaction's progress: plain data for the GUI.
//!
//! Taking a snapshot changes nothing. **Leaves out** which L1 blocks become canonical, which is known only at the end.
//! **Checked against** the record of the finished run in `tests/it/rollup_look.rs`.

pub use super::samples::FleetSample;
use super::venue::core::follower_machines;
use serde::{Deserialize, Serialize};
use sim_model::rollup::bridge::record::Outcome;
use sim_model::rollup::record::Fate;
use sim_model::workload::params::TxKind;

/// Maximum number of rollups listed individually: those that used the most gas.
pub const BUSIEST_MAX: usize = 48;
/// Maximum number of recent transactions listed.
pub const RECENT_MAX: usize = 40;

/// A fleet at one instant.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FleetView {
    /// Name.
    pub name: String,
    /// The number of rollups.
    pub rollups: u64,
    /// Rollups that have received a transaction.
    pub active: u64,
    /// Transactions submitted.
    pub submitted: u64,
    /// Transactions executed.
    pub executed: u64,
    /// Transactions dropped.
    pub dropped: u64,
    /// Waiting at sequencers, or under execution.
    pub waiting: u64,
    /// Gas used.
    pub gas_used: u64,
    /// Bytes executed and in no L1 block that the sequencer's node has executed.
    pub unposted_bytes: u64,
    /// Batches closed.
    pub batches: u64,
    /// Of these: in an L1 block that the sequencer's node has executed.
    pub batches_posted: u64,
    /// The rollups that used the most gas, in descending order.
    pub busiest: Vec<RollupView>,
    /// The fleet over time, oldest first.
    pub samples: Vec<FleetSample>,
    /// The latest transactions of users, newest first.
    pub recent: Vec<TxView>,
    /// The latest cross-rollup operations, newest first.
    pub trips: Vec<TripView>,
    /// The followed transaction.
    pub followed: Option<TxView>,
    /// The followed operation.
    pub followed_trip: Option<TripView>,
}

/// Where the sequencers and followers of a fleet are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FleetMachines {
    pub(super) hosts: Vec<u32>,
    pub(super) follower_regions: Vec<usize>,
    pub(super) followers_each: u32,
}

impl FleetMachines {
    /// The node of a rollup's sequencer.
    pub fn sequencer(&self, rollup: u32) -> u32 {
        self.hosts[rollup as usize % self.hosts.len()]
    }

    /// The regions of its followers, as positions in the latency table.
    pub fn follower_regions(&self, rollup: u32) -> impl Iterator<Item = usize> {
        let machines = follower_machines(rollup, self.followers_each, self.follower_regions.len() as u32);
        machines.map(|machine| self.follower_regions[machine as usize])
    }
}

/// The transaction or operation that is followed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Followed {
    /// A transaction.
    Tx(u32),
    /// A cross-rollup operation.
    Trip(u32),
}

/// The progress of a cross-rollup operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TripView {
    /// Its number in the fleet.
    pub number: u32,
    /// Rollup where it began.
    pub home: u32,
    /// Its destination; for a route, the rollup with the largest part.
    pub target: u32,
    /// The number of rollups it is split over.
    pub legs: u32,
    /// How it ended, if it has.
    pub outcome: Option<Outcome>,
    /// What happened, in order.
    pub steps: Vec<TxStep>,
}

/// One rollup at one instant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RollupView {
    /// Number.
    pub number: u32,
    /// Blocks (or parts of blocks that were confirmed).
    pub blocks: u64,
    /// Gas used.
    pub gas_used: u64,
    /// Base fee of its last block, wei per gas.
    pub base_fee_wei: u64,
    /// Transactions waiting, or under execution.
    pub waiting: u64,
    /// Bytes executed and in no L1 block that the sequencer's node has executed.
    pub unposted_bytes: u64,
    /// Batches closed.
    pub batches: u32,
    /// Price of the first pool, its second token for its first; `None` where swaps are not tracked.
    pub price: Option<f64>,
}

/// The progress of a transaction.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TxView {
    /// Its number in the fleet.
    pub number: u32,
    /// Rollup it is for.
    pub rollup: u32,
    /// Its kind.
    pub kind: TxKind,
    /// Region of its user.
    pub region: u32,
    /// Its status.
    pub fate: Fate,
    /// What happened to it, in order.
    pub steps: Vec<TxStep>,
}

/// Something that happened to a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TxStep {
    /// The event.
    pub what: TxEvent,
    /// Its time, ns. A proof's window may end in the future.
    pub at_ns: u64,
    /// The node where it happened.
    pub node: u32,
}

/// What can happen to a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TxEvent {
    /// Submitted to the user's RPC node.
    HandedIn,
    /// At the sequencer.
    Received,
    /// In a block, executed at the sequencer.
    Executed,
    /// The sequencer's confirmation is at the RPC node.
    Confirmed,
    /// Its batch was closed and compressed.
    Batched {
        /// The batch's number within its rollup.
        batch: u32,
        /// Transactions in it.
        transactions: u32,
        /// Compressed, bytes.
        bytes: u64,
    },
    /// The RPC node has executed the L1 block with the batch.
    Posted {
        /// Slot of that block.
        slot: u32,
    },
    /// That block is final at the RPC node.
    Settled,
    /// The proof (or assertion) is final there too, and its window has ended.
    Proven,
    /// An operation began at its RPC node.
    SetOut,
    /// Tokens were sent: executed at the source.
    Sent {
        /// The source rollup.
        from: u32,
        /// The destination rollup.
        to: u32,
    },
    /// The bridge's release condition was met.
    Ready {
        /// The destination rollup.
        to: u32,
    },
    /// They arrived, or were advanced.
    Landed {
        /// The destination rollup.
        to: u32,
    },
    /// They were refunded.
    Returned {
        /// The source rollup.
        from: u32,
    },
    /// A trade of the operation was executed (or reverted).
    Traded {
        /// The rollup of the trade.
        rollup: u32,
    },
    /// The user learnt that the operation has ended.
    Over,
}
