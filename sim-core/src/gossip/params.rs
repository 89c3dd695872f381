//! Parameters of dissemination, as a model carries them, and its statistics in the record: plain data.

use crate::net::message::Topic;
use serde::{Deserialize, Serialize};

/// How items propagate over the topology.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum GossipPlan {
    /// Push to every neighbour but the one it came from.
    Flood,
    /// libp2p gossipsub v1.1/v1.2.
    Gossipsub(GossipsubPlan),
    /// Erasure-coded chunks, each over a tree of its own.
    Coded(CodedPlan),
    /// The publisher sends to everybody itself.
    Direct,
    /// Announced first, sent on request.
    Announce(AnnouncePlan),
    /// Cut into chunks, which propagate one by one.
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
            Self::Chunks(chunks) | Self::Segments(chunks, _) => &chunks.over,
            Self::Columns(columns) => &columns.over,
            protocol => protocol,
        }
    }

    /// About how many messages a node with `degree` neighbours sends for an item, control messages included.
    pub(crate) fn messages_per_node(&self, degree: u128) -> u128 {
        match self.carrier() {
            Self::Flood => degree.saturating_sub(1).max(1),
            Self::Coded(_) | Self::Direct | Self::Chunks(_) | Self::Segments(..) | Self::Columns(_) => 1,
            // An announcement to each neighbour, a request, an answer and a timer.
            Self::Announce(_) | Self::External(_) => degree + 3,
            Self::Gossipsub(gossipsub) => {
                u128::from(gossipsub.mesh).min(degree) * (1 + u128::from(gossipsub.idontwant))
            }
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
        others.iter().find(|(other, _)| *other == topic).map_or(self, |(_, protocol)| protocol)
    }

    /// The parameters of the first protocol that uses columns, beginning with this one.
    pub(crate) fn columns_among<'a>(&'a self, others: &'a [(Topic, Self)]) -> Option<&'a ColumnsPlan> {
        let mut all = std::iter::once(self).chain(others.iter().map(|(_, protocol)| protocol));
        all.find_map(|protocol| if let Self::Columns(columns) = protocol { Some(columns) } else { None })
    }

    /// Parameters of the mesh, if there is one.
    pub fn mesh(&self) -> Option<&GossipsubPlan> {
        if let Self::Gossipsub(gossipsub) = self.carrier() { Some(gossipsub) } else { None }
    }
}

/// Parameters of announcements.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AnnouncePlan {
    /// The neighbours to which an item is pushed unannounced.
    pub push: Unasked,
    /// After this long without an answer, another neighbour is asked, ns.
    pub timeout_ns: u64,
    /// Blocks go without the transactions that the receiver has.
    pub compact: Option<CompactPlan>,
}

/// Neighbours that get an item without an announcement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Unasked {
    /// The square root of their number, drawn for each item.
    SquareRoot,
    /// A fixed set of this size: each node chooses the neighbours that push to it.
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
    /// How they propagate.
    pub over: Box<GossipPlan>,
}

/// How few peers a chunk is pushed to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pushing {
    /// The number of mesh peers, less those that are known to have the chunk.
    pub peers: u32,
    /// After this long without an answer, a node requests the chunk from another peer, ns.
    pub timeout_ns: u64,
}

/// Parameters of columns.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ColumnsPlan {
    /// Number of columns, of which half hold everything.
    pub columns: u32,
    /// Columns that a node keeps.
    pub custody: u32,
    /// How they propagate within their subnets.
    pub over: Box<GossipPlan>,
}

/// Parameters of erasure-coded chunks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CodedPlan {
    /// All chunks together, as a multiple of the item, parts per million.
    pub redundancy_ppm: u64,
    /// Whether nodes forward chunks in proportion to their stake instead of equally.
    pub by_stake: bool,
    /// This many data chunks, with their redundancy, form a set that is decoded separately; 0: the whole item is one.
    pub set: u32,
    /// Size of a chunk where that does not make too many, bytes.
    pub part_bytes: u64,
    /// To how many nodes a node sends a chunk; 0: to all.
    pub fan_out: u32,
    /// After this long a node requests the chunks it lacks, ns; 0: never.
    pub repair_ns: u64,
    /// Time to decode a megabyte, ns.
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
    /// Peers to which recent items are announced at each heartbeat, D_lazy.
    pub lazy: u32,
    /// Heartbeat interval, ns.
    pub heartbeat_ns: u64,
    /// Heartbeats for which an item is announced (mcache_gossip).
    pub history_gossip: u32,
    /// Heartbeats for which an item can be asked for (mcache_len).
    pub history_length: u32,
    /// Tell the mesh not to send an item just received (v1.2).
    pub idontwant: bool,
    /// Minimum size of an item for IDONTWANT to be sent, bytes.
    pub idontwant_threshold_bytes: u64,
    /// The publisher pushes its own items to all neighbours, not only to its mesh.
    pub flood_publish: bool,
}

/// What happens between the arrival of a block and forwarding it.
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
/// Each node that forwards an item sends it to its mesh, except where it came from, so that of F first
/// arrivals (each forwarded) `degree_sum - F + from_beyond + to_beyond - cancelled` copies are sent, and what
/// of them is not one of the F is a duplicate. With nothing beyond the mesh and nothing cancelled, that is
/// D - 2 + 2/N per node and item, D the mean degree and N the nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MeshRecord {
    /// Times a node forwarded an item: its own, or one it had received.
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
    /// Neighbours in a node's mesh when it forwards an item, mean; `None` if nothing was forwarded.
    pub fn mean_degree(&self) -> Option<f64> {
        (self.passed_on > 0).then(|| self.degree_sum as f64 / self.passed_on as f64)
    }
}
