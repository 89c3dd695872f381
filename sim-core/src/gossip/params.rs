//! Parameters of dissemination, as a resolved plan carries them, and what it leaves in the record: plain data.

use crate::net::message::Topic;
use serde::{Deserialize, Serialize};

/// How items spread over the topology.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum GossipPlan {
    /// Push to every neighbour but the one it came from.
    Flood,
    /// libp2p gossipsub v1.1/v1.2.
    Gossipsub(GossipsubPlan),
    /// Coded parts, each over a tree of its own.
    Coded(CodedPlan),
    /// The publisher sends to everybody itself.
    Direct,
    /// Announced first, sent on request.
    Announce(AnnouncePlan),
    /// Cut into chunks, which spread one by one.
    Chunks(ChunksPlan),
    /// Cut into columns, of which nodes keep some.
    Columns(ColumnsPlan),
    /// A protocol from outside the crate.
    External(crate::kernel::ExtensionPlan),
    /// Chunks over gossipsub, each pushed to a few mesh peers and pulled by the others.
    Segments(ChunksPlan, Pushing),
}

impl GossipPlan {
    /// The protocol that carries the items, or their parts.
    pub fn carrier(&self) -> &Self {
        match self {
            Self::Chunks(own) | Self::Segments(own, _) => &own.over,
            Self::Columns(own) => &own.over,
            own => own,
        }
    }

    /// About how many messages a node with `degree` neighbours sends for an item, control messages included.
    pub(crate) fn messages_per_node(&self, degree: u128) -> u128 {
        match self.carrier() {
            Self::Flood => degree.saturating_sub(1).max(1),
            Self::Coded(_) | Self::Direct | Self::Chunks(_) | Self::Segments(..) | Self::Columns(_) => 1,
            // An announcement to each neighbour, a request, an answer and a timer.
            Self::Announce(_) | Self::External(_) => degree + 3,
            Self::Gossipsub(own) => u128::from(own.mesh).min(degree) * (1 + u128::from(own.idontwant)),
        }
    }

    /// Host time for one event, ns on the reference machine, and the share of it that grows when the network no longer
    /// fits into the processor's caches.
    pub(crate) fn event_cost(&self, degree: f64) -> (f64, f64) {
        match self.carrier() {
            Self::Flood | Self::Direct => (65.0, 0.3),
            Self::Coded(_) | Self::Announce(_) | Self::External(_) => (180.0, 1.0),
            // An event reads more of a node, and a heartbeat reads all its neighbours.
            Self::Gossipsub(_) | Self::Chunks(_) | Self::Segments(..) | Self::Columns(_) => {
                (115.0 + 1.1 * degree, 1.0)
            }
        }
    }

    /// The protocol of a topic, where this one is the default.
    pub(crate) fn or_of<'a>(&'a self, topic: Topic, others: &'a [(Topic, Self)]) -> &'a Self {
        others.iter().find(|(other, _)| *other == topic).map_or(self, |(_, plan)| plan)
    }

    /// The parameters of the first protocol that uses columns, beginning with this one.
    pub(crate) fn columns_among<'a>(&'a self, others: &'a [(Topic, Self)]) -> Option<&'a ColumnsPlan> {
        let mut all = std::iter::once(self).chain(others.iter().map(|(_, plan)| plan));
        all.find_map(|plan| if let Self::Columns(columns) = plan { Some(columns) } else { None })
    }

    /// Parameters of the mesh, if there is one.
    pub fn mesh(&self) -> Option<&GossipsubPlan> {
        if let Self::Gossipsub(own) = self.carrier() { Some(own) } else { None }
    }
}

/// Parameters of announcements.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AnnouncePlan {
    /// Who gets an item without being told of it first.
    pub push: Unasked,
    /// After so long without an answer another neighbour is asked, ns.
    pub timeout_ns: u64,
    /// Blocks go without the transactions that the receiver has.
    pub compact: Option<CompactPlan>,
}

/// Neighbours that get an item without being told of it first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Unasked {
    /// The square root of their number, drawn for each item.
    SquareRoot,
    /// So many, and always the same: each node chooses who does so for it.
    Chosen(u32),
}

/// Blocks without the transactions that most nodes have.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CompactPlan {
    /// What is sent first, as a share of the block, parts per million.
    pub sketch_ppm: u64,
    /// How often a receiver lacks transactions, parts per million.
    pub lacking_ppm: u64,
    /// What it then asks for, as a share of the block, parts per million.
    pub missing_ppm: u64,
}

/// Parameters of chunks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ChunksPlan {
    /// Number of chunks.
    pub chunks: u32,
    /// Chunks that are enough for the whole.
    pub needed: u32,
    /// How they spread.
    pub over: Box<GossipPlan>,
}

/// How few peers a chunk is pushed to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pushing {
    /// The number of mesh peers, less those that are known to have the chunk.
    pub peers: u32,
    /// After so long without an answer, a node requests the chunk from another peer, ns.
    pub timeout_ns: u64,
}

/// Parameters of columns.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ColumnsPlan {
    /// Number of columns, of which half hold everything.
    pub columns: u32,
    /// Columns that a node keeps.
    pub custody: u32,
    /// How they spread within their subnets.
    pub over: Box<GossipPlan>,
}

/// Parameters of coded parts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CodedPlan {
    /// All parts together, as a multiple of the item, parts per million.
    pub redundancy_ppm: u64,
    /// Nodes pass on parts in proportion to their stake, not all as many.
    pub by_stake: bool,
    /// So many parts of data, with their redundancy, are a set that is put together by itself; 0: the whole item is one.
    pub set: u32,
    /// Size of a part where that does not make too many, bytes.
    pub part_bytes: u64,
    /// To how many nodes a node sends a part; 0: to all.
    pub fan_out: u32,
    /// After so long a node asks for the parts it lacks, ns; 0: never.
    pub repair_ns: u64,
    /// Putting together a megabyte, ns.
    pub decode_ns_a_mb: u64,
}

/// Parameters of gossipsub.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GossipsubPlan {
    /// Desired mesh degree, D.
    pub mesh: u32,
    /// Lower bound, D_low.
    pub mesh_low: u32,
    /// Upper bound, D_high.
    pub mesh_high: u32,
    /// Peers told of recent items at each heartbeat, D_lazy.
    pub lazy: u32,
    /// Heartbeat interval, ns.
    pub heartbeat_ns: u64,
    /// Heartbeats for which an item is announced (mcache_gossip).
    pub history_gossip: u32,
    /// Heartbeats for which an item can be asked for (mcache_len).
    pub history_length: u32,
    /// Tell the mesh not to send an item just received (v1.2).
    pub idontwant: bool,
    /// Least size of an item for IDONTWANT to be sent, bytes.
    pub idontwant_threshold_bytes: u64,
    /// The publisher pushes its own items to all neighbours, not only to its mesh.
    pub flood_publish: bool,
}

/// What happens between the arrival of a block and passing it on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ForwardRule {
    /// After a check of the header and the proposer's signature that takes this long.
    AfterHeaderCheck {
        /// Duration of the check, ns.
        check_ns: u64,
    },
    /// Only after the block was executed.
    AfterExecution,
}

/// What a mesh did with copies of items: sums over all nodes and the whole run.
///
/// Each node that passes an item on sends it to its mesh, except where it came from, so that of F first
/// arrivals (each passed on) `degree_sum - F + from_beyond + to_beyond - cancelled` copies are sent, and what
/// of them is not one of the F is a duplicate. With nothing beyond the mesh and nothing cancelled, that is
/// D - 2 + 2/N a node and item, D the mean degree and N the nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MeshRecord {
    /// Times a node passed an item on: its own, or one it had received.
    pub passed_on: u64,
    /// Sum of the node's mesh degree at these times.
    pub degree_sum: u64,
    /// Of these times, those when the first copy had come from outside the node's mesh.
    pub from_beyond: u64,
    /// Copies meant for neighbours outside the mesh: of a node's own items, and on request.
    pub to_beyond: u64,
    /// Copies not sent in the end: the receiver had the item meanwhile, or it was too late for it.
    pub cancelled: u64,
}

impl MeshRecord {
    /// Neighbours in a node's mesh when it passes an item on, mean; `None` if nothing was passed on.
    pub fn mean_degree(&self) -> Option<f64> {
        (self.passed_on > 0).then(|| self.degree_sum as f64 / self.passed_on as f64)
    }
}
