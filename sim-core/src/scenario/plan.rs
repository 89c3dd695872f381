//! The stored form of a [`Model`](super::model::Model), and the parameters that both consist of.
//!
//! A plan is written into the run's manifest and names a sweep's run files. Its structs are frozen, so later settings are stored in
//! variants of its enums, and assigning such a field drops them. To change a run, edit its model instead. Units are the last
//! word of every field's name.

pub use super::churn::{Churn, Times};
pub use super::intervention::{Change, Intervention};
pub use crate::chain::blob::{BlobPlan, Sampling};
pub use crate::chain::fee_market::{FeeMarketPlan, KeyedBy};
pub use crate::chain::fork::Fork;
pub use crate::chain::limits::{BlockLimits, GasCounted};
pub use crate::consensus::beacon::{
    AttestationsPlan, BeaconPlan, BlobPoolPlan, ConsensusClient, DataColumnsPlan, EpochsPlan, ProofsPlan,
    PublicationPlan, PublicationTime, RelaysPlan,
};
pub use crate::consensus::building::{BatchOrder, BidsPlan, BuildingPlan};
pub use crate::consensus::measured_slots::{DrawnSlots, ReplayedSlots};
pub use crate::consensus::params::{
    BftPlan, BroadcastPlan, ConsensusPlan, ExternalPlan, InclusionPlan, NakamotoPlan, PayloadPlan, SlotsPlan,
};
pub use crate::consensus::voting_rules::{Optimistic, VotesTo, VotingRules};
pub use crate::execution::params::{Algorithm, ClientPlan, CostProfile, ExecutionPlan, Pipeline};
pub use crate::execution::state_model::{ConflictRule, Root, StateModel};
pub use crate::gossip::params::{
    AnnouncePlan, ChunksPlan, CodedPlan, ColumnsPlan, CompactPlan, ForwardRule, GossipPlan, GossipsubPlan,
    Pushing, Unasked,
};
pub use crate::kernel::random::Empirical;
pub use crate::net::connections::ConnectionsPlan;
pub use crate::net::message::Topic;
pub use crate::net::params::{
    CLASS_LOSSES_MAX, ClassLoss, ClientMix, HardwareClass, JitterPlan, LatencyTable, LinkDiscipline, Region,
    Role, Scope, Selector, ShareOf, TopologyPlan, TransportPlan,
};
pub use crate::net::transport::Stack;
pub use crate::rollup::bridge::params::{BridgeKind, BridgePlan, L1Stage, PolicyPlan, TravellersPlan};
pub use crate::rollup::options::{ChoicePlan, FleetOptions, MachinesPlan};
pub use crate::rollup::params::{
    Atomic, BatcherPlan, DataPlan, FeesPlan, FleetPlan, MarketPlan, OrderPlan, ProofPlan, ProvidersPlan,
    RulesPlan, SearchersPlan, SequencingPlan, SharesPlan, ThrottlePlan,
};
pub use crate::workload::application::ApplicationPlan;
pub use crate::workload::params::{
    BlocksPlan, BurstPlan, Delivery, FillPlan, FillWork, OpaquePlan, PoolsPlan, TradePlan, TxKind, UsersPlan,
    WorkloadPlan,
};
use serde::{Deserialize, Serialize};

/// One run, as it is stored. [`Model`](super::model::Model) supersedes it for reading and changing settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The arm's name: `base`, or the name given under `compare`.
    pub name: String,
    /// Root seed of every random draw.
    pub seed: u64,
    /// The run's length and warm-up.
    pub run: RunPlan,
    /// The machines.
    pub nodes: NodesPlan,
    /// The network between them.
    pub network: NetworkPlan,
    /// The chains, in the order of their ids. Never empty.
    pub chains: Vec<ChainPlan>,
    /// Rollups on them; fleet i has chain number `chains.len() + i`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rollups: Vec<FleetPlan>,
    /// Changes during the run, sorted by time; simultaneous ones apply in list order.
    #[serde(default)]
    pub interventions: Vec<Intervention>,
}

/// The length of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunPlan {
    /// Blocks (slots) measured after the warm-up.
    pub blocks: u32,
    /// Blocks (slots) before that, left out of the statistics.
    pub warm_up: u32,
    /// Number of partitions the event loop is split into (on one thread). Never changes a result.
    pub partitions: u32,
}

/// The nodes' number, location, hardware and stake.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodesPlan {
    /// Number of nodes.
    pub count: u32,
    /// Shares of the nodes by region; indices into [`LatencyTable::regions`]. Weights are relative.
    pub region_weights: Vec<(usize, u64)>,
    /// Hardware classes and their relative weights.
    pub hardware: Vec<(HardwareClass, u64)>,
    /// Distribution of stake over the nodes.
    pub stake: StakePlan,
    /// Relative weights of the hardware classes in some regions (index into [`LatencyTable::regions`]). Other regions use those
    /// of `hardware`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hardware_by_region: Vec<(usize, Vec<u64>)>,
    /// Node placement read from a table.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placed: Option<PlacedPlan>,
    /// Execution clients with their relative weights; empty if all nodes run the same one. With clients, `hardware` has one
    /// entry per machine and client, ordered by machine and then by client.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<(ClientPlan, u64)>,
    /// The client of each entry of `hardware`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub client_of: Vec<u16>,
}

/// Node regions and hardware classes read from a table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PlacedPlan {
    /// Name of the file it was read from.
    pub file: String,
    /// Region by node; empty where they are drawn.
    pub regions: Vec<u16>,
    /// Hardware class by node, an index into [`NodesPlan::hardware`]; empty where they are drawn.
    pub classes: Vec<u16>,
    /// The scenario's hardware classes, which supply the columns that the table lacks.
    pub others: Vec<(HardwareClass, u64)>,
}

/// Distribution of stake over nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum StakePlan {
    /// Every node has the same stake.
    Equal,
    /// Stake of the node of rank r is proportional to r^-exponent; ranks are assigned at random.
    Zipf {
        /// Exponent, parts per million.
        exponent_ppm: u64,
    },
    /// Relative stake by node; repeated cyclically if shorter than the node count.
    Given(Vec<u64>),
    /// Share of the stake by hardware class; see [`crate::scenario::spec::StakeSpec::ByHardware`].
    ByHardware(Vec<(String, u64)>),
    /// Another variant, with the settings that a plan has no other place for. A model never has this variant.
    #[non_exhaustive]
    WithAdditions {
        /// The distribution of stake.
        stake: Box<StakePlan>,
        /// The settings, which are read through the plan's model.
        additions: Box<super::model::Additions>,
    },
}

/// The network model.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NetworkPlan {
    /// One-way base latencies between regions.
    pub latency: LatencyTable,
    /// Factor on every base latency, parts per million.
    pub latency_scale_ppm: u64,
    /// Random part of the latency.
    pub jitter: JitterPlan,
    /// Factor on every access-link rate, parts per million.
    pub bandwidth_scale_ppm: u64,
    /// How messages share the access links.
    pub links: LinkDiscipline,
    /// Connection overheads on top of bandwidth and latency.
    #[serde(default, skip_serializing_if = "ConnectionsPlan::is_plain")]
    pub connections: ConnectionsPlan,
    /// The peer graph.
    pub topology: TopologyPlan,
    /// The default dissemination protocol.
    pub gossip: GossipPlan,
    /// Topics with a different dissemination protocol.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub protocols: Vec<(Topic, GossipPlan)>,
    /// The processing that precedes forwarding an item.
    pub forward: ForwardRule,
}

/// One chain: a value with its own rules, state, fee market and workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ChainPlan {
    /// Name shown in reports.
    pub name: String,
    /// The consensus protocol.
    pub consensus: ConsensusPlan,
    /// Gas limit of a block.
    pub gas_limit: u64,
    /// Base fee of the first block, wei per gas.
    pub initial_base_fee_wei: u64,
    /// The fee market, and the block limits other than gas.
    #[serde(default)]
    pub fee_market: FeeMarketPlan,
    /// Blobs and third-party transactions, if the chain accepts them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blobs: Option<BlobPlan>,
    /// How blocks are executed.
    pub execution: ExecutionPlan,
    /// The source of the blocks' transactions.
    pub workload: WorkloadPlan,
}

impl RunPlan {
    /// The warm-up slots and the measured slots of one of several chains.
    pub(super) fn slots<'a>(
        &self,
        chain: &ConsensusPlan,
        all: impl Iterator<Item = &'a ConsensusPlan>,
    ) -> (u32, u32) {
        let interval_ns = chain.interval_ns().max(1);
        let longest_ns = all.map(ConsensusPlan::interval_ns).fold(interval_ns, u64::max);
        let before = |slot: u64| {
            let scaled = (u128::from(slot) * u128::from(longest_ns)).div_ceil(interval_ns.into());
            (scaled - 1).min(u128::from(u32::MAX / 2)) as u32
        };
        let first = u64::from(self.warm_up) + 1;
        (before(first), before(first + u64::from(self.blocks)) - before(first))
    }
}
