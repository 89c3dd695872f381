//! The record of a finished run: plain data from which every table, plot and verdict is computed.
//!
//! Invariant: a record holds only simulated quantities; host time and host information are in the manifest. All times are
//! simulated nanoseconds, and vectors are ordered by content.

use super::spool::Spool;
pub use super::usage::Usage;
use super::warnings::RunWarning;
pub use crate::chain::fee_market::FeeRecord;
pub use crate::consensus::measurement::{Ending, LimitedBlocks, Measurement, OversizedBlocks};
pub use crate::consensus::slot_record::{Sighting, SlotRecord};
pub use crate::execution::growth::{GrowthRates, StateGrowth};
pub use crate::execution::record::ExecutionRecord;
use crate::execution::record::Paid;
pub use crate::execution::stages::{Stages, StateWork};
pub use crate::gossip::params::MeshRecord;
use crate::model::Model;
use crate::net::message::MessageKind;
pub use crate::net::params::TopologyStats;
pub use crate::rollup::bridge::record::{
    BridgeRecord, CrossingRecord, InventoryRecord, OUTCOMES, Outcome, Stage, TripRecord,
};
use crate::rollup::economy::forecast::RollupBottleneck;
pub use crate::rollup::economy::record::{
    ActionTotals, DemandRecord, EquilibriumRecord, SecondStart, VenueRecord,
};
pub use crate::rollup::record::{
    BatchRecord, BlobBlockRecord, ConservationRecord, DROP_REASONS, DerivationRecord, Fate, FleetRecord,
    Party, RollupTxRecord, RollupsRecord,
};
use crate::workload::application::record::ApplicationRecord;
use crate::workload::params::Group;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// The complete output of one run.
#[derive(Clone, Debug)]
pub struct RunRecord {
    /// The run's model.
    pub model: Model,
    /// Hex digest of all node histories and outputs.
    pub digest: String,
    /// Simulated end, ns.
    pub end_ns: u64,
    /// The measured period of each chain.
    pub measurements: Vec<Measurement>,
    /// Events processed.
    pub events: u64,
    /// Statistics of the graph.
    pub topology: TopologyStats,
    /// Statistics of the dissemination protocol's mesh, if it has one.
    pub mesh: Option<MeshRecord>,
    /// One entry per node, by node number.
    pub nodes: Vec<NodeRecord>,
    /// One entry per block, by (chain, slot).
    pub blocks: Vec<BlockRecord>,
    /// One entry per (block, observed node): indices into `blocks` and `nodes`. By (block, node).
    pub node_blocks: Vec<NodeBlockRecord>,
    /// One entry per user transaction, by (chain, submission order), apart from those in `streamed`.
    pub transactions: Vec<TransactionRecord>,
    /// What a large run holds in place of rows: the transactions that are on disk if it was asked to stream, and the times of
    /// all nodes if `observed_every` is above 1.
    pub streamed: Spool,
    /// One entry per slot of each chain with a [`BeaconPlan`](crate::consensus::beacon::BeaconPlan), by (chain, slot).
    pub slots: Vec<SlotRecord>,
    /// The records of rollups, if there are any.
    pub rollups: RollupsRecord,
    /// The calls of the scenario's own contracts, by chain or fleet that has any.
    pub applications: Vec<ApplicationRecord>,
    /// Bytes lost in transit to or from nodes that were down, by kind of message.
    pub lost_bytes: [u64; MessageKind::COUNT],
    /// Nodes observed in `node_blocks`: every k-th, from a first one that changes with the slot; 1 means all.
    pub observed_every: u32,
    /// Warnings to check before trusting the result.
    pub warnings: Vec<RunWarning>,
}

impl RunRecord {
    /// The run's model.
    pub fn model(&self) -> &Model {
        &self.model
    }

    /// All user transactions: those that were streamed, in the order of their blocks, and then the others.
    pub fn all_transactions(&self) -> impl Iterator<Item = TransactionRecord> {
        let chains = if self.streamed.is_empty() { 0 } else { self.model.chains.len() };
        let windows_ns: Vec<[u64; 2]> = (0..chains).map(|chain| self.submission_window_ns(chain)).collect();
        let streamed = self.streamed.rows().map(move |row| {
            let [from_ns, until_ns] = windows_ns[row.chain as usize];
            TransactionRecord { measured: (from_ns..until_ns).contains(&row.submitted_ns), ..row }
        });
        streamed.chain(self.transactions.iter().cloned())
    }

    /// All transactions on rollups, also those that were streamed: by fleet, RPC node and order of submission.
    pub fn rollup_transactions(&self) -> impl Iterator<Item = Cow<'_, RollupTxRecord>> {
        self.rollups.fleets.iter().flat_map(|fleet| self.fleet_transactions(fleet.chain))
    }

    /// Those of the fleet with this chain number.
    pub fn fleet_transactions(&self, chain: u32) -> impl Iterator<Item = Cow<'_, RollupTxRecord>> {
        let held = self.rollups.transactions.iter().filter(move |tx| tx.chain == chain);
        self.streamed.rollups.records(chain).map(Cow::Owned).chain(held.map(Cow::Borrowed))
    }

    /// The measured period of a chain.
    pub fn measurement(&self, chain: usize) -> Measurement {
        self.measurements[chain]
    }

    /// The interval in which submitted transactions are measured on a chain, ns. Users stop in the last measured slot.
    pub fn submission_window_ns(&self, chain: usize) -> [u64; 2] {
        let measured = self.measurement(chain);
        if self.model.chains[chain].consensus.keeps_time() {
            return self.planned_window_ns(chain);
        }
        let last = self.blocks.iter().find(|b| b.chain as usize == chain && b.slot == measured.last_slot);
        [measured.from_ns, last.map_or(measured.to_ns, |block| block.slot_start_ns)]
    }

    /// The same at the planned pace. The users of the chain's rollups are measured in it.
    pub fn planned_window_ns(&self, chain: usize) -> [u64; 2] {
        let (measured, interval_ns) =
            (self.measurement(chain), self.model.chains[chain].consensus.interval_ns());
        [measured.first_slot, measured.last_slot].map(|slot| (interval_ns * u64::from(slot)).min(self.end_ns))
    }
}

/// One node. Its counters of traffic and work cover the whole run; rates are computed from `measured`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeRecord {
    /// Region index.
    pub region: u32,
    /// Hardware class index.
    pub class: u32,
    /// Stake.
    pub stake: u64,
    /// The lasting speed at which it executes, relative to its hardware class, parts per million.
    pub host_speed_ppm: u64,
    /// Bytes sent by kind of message.
    pub sent_bytes: [u64; MessageKind::COUNT],
    /// Bytes received by kind of message.
    pub received_bytes: [u64; MessageKind::COUNT],
    /// Duplicate copies received.
    pub duplicates: u64,
    /// Items received for the first time.
    pub first_arrivals: u64,
    /// Time the uplink was busy, ns.
    pub uplink_busy_ns: u64,
    /// Time the execution cores were busy with a block, ns.
    pub execution_busy_ns: u64,
    /// Votes this node should have cast (after warm-up).
    pub votes_due: u64,
    /// Votes for the slot's own block cast in time.
    pub votes_timely: u64,
    /// Its traffic and work in the measured time; `None` if only the totals of the whole run are known.
    pub measured: Option<Usage>,
}

/// A cause of delay. The parts of a causal chain sum exactly to its duration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum Part {
    /// The proposer (or its CPU) was not ready at the slot's start.
    LeaderWait = 0,
    /// Building: the proposer executes the block before proposing.
    Build = 1,
    /// Transmission time at the sender's full uplink rate.
    SerialisationUp = 2,
    /// Extra transmission time because the receiver's downlink is slower than the sender's uplink.
    SerialisationDown = 3,
    /// Queueing at an uplink, including behind copies to other peers.
    QueueUp = 4,
    /// Queueing at a downlink.
    QueueDown = 5,
    /// Base latency and jitter. Without congestion control, also the round trips caused by a fixed window and losses.
    Propagation = 6,
    /// Validation before forwarding.
    ForwardCheck = 7,
    /// Protocol waits: announce and request, heartbeat.
    Protocol = 8,
    /// The node's cores were busy with another block, or its client was importing this one.
    CpuWait = 9,
    /// Executing the block.
    Execution = 10,
    /// Waiting to vote.
    VoteWait = 11,
    /// Waiting in an aggregator for more votes.
    Aggregation = 12,
    /// The node, or the one it waited for, was down.
    Offline = 13,
    /// Sharing the uplink with concurrent copies to other peers.
    Sharing = 14,
    /// With congestion control: waiting for the window, the pacer and retransmissions.
    Congestion = 15,
    /// The node had the block and idle cores, and waited for an ancestor to arrive or to be fetched, or a payload for its block.
    MissingParent = 16,
    /// A received message waited for the end of a pause, for a core or for its own CPU time (`host`).
    Host = 17,
    /// The steps before execution and before the vote (`chain.steps`).
    Steps = 18,
}

impl Part {
    /// Number of parts.
    pub const COUNT: usize = 19;
    /// All parts in order.
    pub const ALL: [Self; Self::COUNT] = [
        Self::LeaderWait,
        Self::Build,
        Self::SerialisationUp,
        Self::SerialisationDown,
        Self::QueueUp,
        Self::QueueDown,
        Self::Propagation,
        Self::ForwardCheck,
        Self::Protocol,
        Self::CpuWait,
        Self::Execution,
        Self::VoteWait,
        Self::Aggregation,
        Self::Offline,
        Self::Sharing,
        Self::Congestion,
        Self::MissingParent,
        Self::Host,
        Self::Steps,
    ];
    /// Name used in tables and plots.
    pub fn name(self) -> &'static str {
        match self {
            Self::LeaderWait => "leader wait",
            Self::Build => "build",
            Self::SerialisationUp => "uplink serialisation",
            Self::SerialisationDown => "downlink serialisation",
            Self::QueueUp => "uplink queue",
            Self::QueueDown => "downlink queue",
            Self::Propagation => "propagation",
            Self::ForwardCheck => "forward check",
            Self::Protocol => "protocol wait",
            Self::CpuWait => "cpu wait",
            Self::Execution => "execution",
            Self::VoteWait => "vote wait",
            Self::Aggregation => "vote aggregation",
            Self::Offline => "offline",
            Self::Sharing => "uplink sharing",
            Self::Congestion => "congestion control",
            Self::MissingParent => "missing parent",
            Self::Host => "host",
            Self::Steps => "steps",
        }
    }
    /// The physical resource behind the part, for the verdict.
    pub fn resource(self) -> Resource {
        match self {
            Self::SerialisationUp | Self::QueueUp | Self::Sharing => Resource::Uplink,
            Self::SerialisationDown | Self::QueueDown => Resource::Downlink,
            Self::Propagation | Self::Congestion => Resource::Latency,
            Self::Build | Self::CpuWait | Self::Execution | Self::ForwardCheck | Self::Host | Self::Steps => {
                Resource::Execution
            }
            Self::LeaderWait
            | Self::Protocol
            | Self::VoteWait
            | Self::Aggregation
            | Self::Offline
            | Self::MissingParent => Resource::Protocol,
        }
    }
}

/// A resource that can limit a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Resource {
    /// Senders' access links.
    Uplink,
    /// Receivers' access links.
    Downlink,
    /// Propagation delay and jitter.
    Latency,
    /// Cores executing blocks.
    Execution,
    /// Rules of the protocol: timers, quorums, announcements.
    Protocol,
}

impl Resource {
    /// All resources in order.
    pub const ALL: [Self; 5] = [Self::Uplink, Self::Downlink, Self::Latency, Self::Execution, Self::Protocol];
    /// Name used in the answer.
    pub fn name(self) -> &'static str {
        match self {
            Self::Uplink => "uplink",
            Self::Downlink => "downlink",
            Self::Latency => "latency",
            Self::Execution => "execution",
            Self::Protocol => "protocol",
        }
    }
}

/// Time by part, ns. The sum is the duration of the causal chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Breakdown(pub [u64; Part::COUNT]);

impl Breakdown {
    /// Adds `ns` to a part.
    pub fn add(&mut self, part: Part, ns: u64) {
        self.0[part as usize] += ns;
    }
    /// Sum over all parts, ns.
    pub fn total_ns(&self) -> u64 {
        self.0.iter().sum()
    }
    /// Time of one part, ns.
    pub fn get(&self, part: Part) -> u64 {
        self.0[part as usize]
    }
}

/// One block.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BlockRecord {
    /// Chain index.
    pub chain: u32,
    /// Slot.
    pub slot: u32,
    /// Height.
    pub height: u32,
    /// Proposing node.
    pub proposer: u32,
    /// Index (in `RunRecord::blocks`) of the parent, unless it is the genesis.
    pub parent: Option<u32>,
    /// On the canonical chain.
    pub canonical: bool,
    /// Not canonical, but not stale either: the run ended, or the chain stalled, before that was decided.
    pub undecided: bool,
    /// Inside the measured part of the run: neither in the warm-up nor after the last measured slot.
    pub measured: bool,
    /// Start of the slot, ns.
    pub slot_start_ns: u64,
    /// When the proposer published the block, ns; 0 if the run ended first.
    pub published_ns: u64,
    /// Size on the wire, bytes.
    pub size_bytes: u64,
    /// Bytes of that size taken by the block-level access list; 0 if there is none.
    pub access_list_bytes: u64,
    /// Its payload was missed, so its transactions had no effect.
    pub empty: bool,
    /// Not canonical, but referenced as an uncle by a canonical block.
    pub uncle: bool,
    /// Transactions.
    pub transactions: u32,
    /// Gas used.
    pub gas_used: u64,
    /// Gas limit.
    pub gas_limit: u64,
    /// Base fee, wei per gas.
    pub base_fee_wei: u64,
    /// Name of the recorded block it replays, if any.
    pub recorded: Option<String>,
    /// For a recorded block, whether gas, bloom and receipts root matched the header.
    pub verified_header: Option<bool>,
    /// Execution on the reference core and its schedule.
    pub execution: ExecutionRecord,
    /// The fees paid and their recipients.
    pub fees: FeeRecord,
    /// Stake that voted for this block.
    pub votes_stake: u64,
    /// Total stake.
    pub total_stake: u64,
    /// Stake that is online and had verified this block before the attestation deadline.
    pub timely_stake: u64,
    /// First arrival at 50 %, 90 %, 95 % and 100 % of the nodes, ns after `slot_start_ns`; `None` where it
    /// did not reach that share.
    pub arrival_quantiles_ns: [Option<u64>; 4],
    /// Verified (executed) by 50 %, 90 %, 95 % and 100 % of the nodes, ns after `slot_start_ns`.
    pub verified_quantiles_ns: [Option<u64>; 4],
    /// Certified (agreed on but not yet final) at 50 %, 90 %, 95 % and 100 % of the nodes, ns after `slot_start_ns`; `None` if
    /// the protocol has no such step.
    pub certified_quantiles_ns: [Option<u64>; 4],
    /// Final at 50 %, 90 %, 95 % and 100 % of the nodes, ns after `slot_start_ns`.
    pub final_quantiles_ns: [Option<u64>; 4],
}

impl BlockRecord {
    /// Whether the block is stale: neither canonical nor undecided.
    pub fn is_stale(&self) -> bool {
        !self.canonical && !self.undecided
    }
}

/// One block at one node. Times are absolute; 0 in `*_ns` never occurs after the genesis.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeBlockRecord {
    /// Index into `RunRecord::blocks`.
    pub block: u32,
    /// Node number.
    pub node: u32,
    /// When the first copy was complete, ns.
    pub arrived_ns: Option<u64>,
    /// When the node could vote for the block and build on it, ns. This is after execution, unless `execution.pipeline`
    /// specifies otherwise.
    pub accepted_ns: Option<u64>,
    /// When execution finished, ns.
    pub verified_ns: Option<u64>,
    /// When the block became final at the node, ns.
    pub final_ns: Option<u64>,
    /// Sender of the first copy, or of the slice that completed it; `None` at the proposer or if none arrived.
    pub sender: Option<u32>,
    /// Overlay hops from the proposer; 0 if it never arrived.
    pub hops: u32,
    /// Execution at the node itself, ns: part of `to_verified`.
    pub executing_ns: u64,
    /// The node's own downtime between `arrived_ns` and `verified_ns`, ns.
    pub offline_ns: u64,
    /// Time spent waiting for the block's blobs or access list after `arrived_ns`, ns: part of `to_verified`.
    pub blobs_ns: u64,
    /// When execution finished, ns, if that was too late to appear in `verified_ns` and the breakdown because the node had been
    /// down or was far behind.
    pub late_ns: Option<u64>,
    /// The run ended while the node was still waiting for the block, its execution or its finality.
    pub censored: bool,
    /// From the slot's start to `verified_ns` (to `arrived_ns` where there is no execution).
    pub to_verified: Breakdown,
    /// From the slot's start to `final_ns`.
    pub to_final: Option<Breakdown>,
}

/// One user transaction.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TransactionRecord {
    /// Chain index.
    pub chain: u32,
    /// Region of the user.
    pub region: u32,
    /// Index into the model's mix.
    pub kind: u32,
    /// When it was submitted to the RPC node, ns.
    pub submitted_ns: u64,
    /// Index of the canonical block that includes it.
    pub block: Option<u32>,
    /// When the user's RPC node verified that block, ns.
    pub included_ns: Option<u64>,
    /// When that block became final at the user's RPC node, ns.
    pub final_ns: Option<u64>,
    /// Inside the measured part of the run.
    pub measured: bool,
    /// Its relation to the application with a demand burst; `None` without a burst.
    pub group: Option<Group>,
    /// The fees that it paid in that block.
    pub paid: Option<Paid>,
}

impl RollupBottleneck {
    /// The kind of resource that it is.
    pub fn resource(self) -> Resource {
        match self {
            Self::Sequencer | Self::Contention | Self::FollowerExecution => Resource::Execution,
            Self::FollowerLinks | Self::Bandwidth => Resource::Uplink,
            Self::Latency => Resource::Latency,
            Self::Nothing
            | Self::L1Blocks
            | Self::GasLimit
            | Self::SizeLimit
            | Self::Blobs
            | Self::Posting
            | Self::Delay => Resource::Protocol,
        }
    }
}
