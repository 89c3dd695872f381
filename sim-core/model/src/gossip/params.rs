//! Parameters of dissemination, as a model carries them, and its statistics in the record: plain data.

use crate::kernel::ExtensionPlan;
use crate::keys::Settings;
use crate::keys::cost::Costs;
use crate::net::message::Topic;
use serde::{Deserialize, Serialize};

/// How items propagate over the topology.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, Costs)]
pub enum GossipPlan {
    /// Push to every neighbour but the one it came from.
    #[default]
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
    External(ExtensionPlan),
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
    pub fn messages_per_node(&self, degree: u128) -> u128 {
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
    pub fn event_cost(&self, degree: f64) -> (f64, f64) {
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
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(AnnounceKeys)]
pub struct AnnouncePlan {
    /// The neighbours to which an item is pushed unannounced.
    pub push: Unasked,
    /// A node asks another neighbour if the answer is not complete after this time. The first request stays open, so a
    /// timeout shorter than a transfer costs up to one duplicate per neighbour.
    #[key(timeout: Duration, default = "1 min", range = "10 ms..=1 h")]
    #[cost(None)]
    pub timeout_ns: u64,
    /// Size of the announcement of one gossiped transaction. The default is that of eth/68: a hash, a type and a size.
    #[key(announcement: Size, default = "38 B", range = "1 B..=10 kB", omit_default)]
    #[serde(default = "usual_announcement_bytes")]
    #[cost(Bandwidth, Indirect)]
    pub announcement_bytes: u64,
    /// Blocks go without the transactions that the receiver has.
    #[key(flatten)]
    pub compact: Option<CompactPlan>,
}

/// A transaction in `NewPooledTransactionHashes` of eth/68: 33 bytes for its hash in RLP, one for its type and up to four for its size.
pub const ANNOUNCEMENT_BYTES: u64 = 38;

fn usual_announcement_bytes() -> u64 {
    ANNOUNCEMENT_BYTES
}

/// Neighbours that get an item without an announcement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Unasked {
    /// The square root of their number, drawn for each item.
    SquareRoot,
    /// A fixed set of this size: each node chooses the neighbours that push to it.
    Chosen(u32),
}

impl Default for Unasked {
    fn default() -> Self {
        Self::Chosen(0)
    }
}

/// Blocks without the transactions that most nodes have.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(CompactKeys)]
pub struct CompactPlan {
    /// Size of the initial compact block message, as a share of the full block. The default is 18 of 535 kB.
    #[key(sketch: Real, default = 0.034, range = "0.0001..=1")]
    pub sketch_ppm: u64,
    /// Probability that the receiver of a compact block has to request missing transactions.
    #[key(lacking: Real, default = 0.13, range = "0..=1")]
    pub lacking_ppm: u64,
    /// Size of the requested transactions, as a share of the block.
    #[key(missing: Real, default = 0.05, range = "0.0001..=1")]
    pub missing_ppm: u64,
}

/// Parameters of chunks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(ChunksKeys)]
pub struct ChunksPlan {
    /// Number of chunks. Small messages have fewer, so that a chunk is no smaller than a packet.
    #[key(default = 64, range = "2..=4096")]
    pub chunks: u32,
    /// Number of chunks needed to reconstruct the message, with erasure coding. Default: all.
    #[key(default = { chunks }, range = "2..=chunks")]
    pub needed: u32,
    /// How they propagate.
    pub over: Box<GossipPlan>,
}

/// How few peers a chunk is pushed to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(PushingKeys)]
pub struct Pushing {
    /// Push each chunk to only this many mesh peers, less those known to have it. The others get an announcement and request
    /// it from one peer at a time. It needs Gossipsub. Default: push to the whole mesh.
    #[key(push: u64, range = "0..=255")]
    pub peers: u32,
    /// With `push`, a node requests a chunk from another peer after this time.
    #[key(timeout: Duration, default = "200 ms", range = "10 ms..=1 min")]
    #[cost(None)]
    pub timeout_ns: u64,
}

/// Parameters of columns.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(ColumnsKeys)]
pub struct ColumnsPlan {
    /// Number of columns, which is even; any half of them can reconstruct the message.
    #[key(default = 128, range = "2..=1024")]
    pub columns: u32,
    /// Number of columns in each node's custody. A node with half of them has the whole message; with fewer, it only knows
    /// that the data is available. Default: 8.
    #[key(default = { columns.min(8) }, range = "1..=columns")]
    pub custody: u32,
    /// How they propagate within their subnets.
    pub over: Box<GossipPlan>,
}

/// Parameters of erasure-coded chunks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(CodedSpec)]
pub struct CodedPlan {
    /// Total size of the erasure-coded chunks, as a multiple of the message size.
    #[key(redundancy: Real, default = 2.5, range = "1..=10")]
    pub redundancy_ppm: u64,
    /// Whether nodes relay chunks in proportion to their stake instead of equally. Without `set`, each node's share of a
    /// small message is rounded up to whole chunks, which adds redundancy.
    #[key(default = false)]
    pub by_stake: bool,
    /// Number of data chunks per erasure set. Each set has its own parity chunks and is decoded independently. Default: the whole
    /// message is one set.
    #[key(or_zero, range = "1..=1000")]
    pub set: u32,
    /// Chunk size. It is reduced so that chunks are equal and a small message has enough relays. A message that is one set
    /// has no more chunks than there are nodes, or 256; beyond that, chunks grow.
    #[key(part: Size, default = "1400 B", range = "100 B..=10 MB")]
    #[cost(None)]
    pub part_bytes: u64,
    /// Number of nodes to which a node forwards each chunk, less than `nodes.count`. Default: to all.
    #[key(or_zero, range = "1..=10_000")]
    pub fan_out: u32,
    /// Delay after which a node requests missing chunks from other nodes. Default: never.
    #[key(repair: Duration, or_zero, range = "10 ms..=1 min")]
    #[cost(None)]
    pub repair_ns: u64,
    /// Decoding time per megabyte. A node decodes one message at a time. The default follows the published benchmarks of the `raptorq` crate.
    // Its README (`027dd4f`) has 2.1 to 2.3 Gbit/s for 100 to 2,000 symbols, on a Core i5-6600K.
    #[key(decode: Duration, default = "4 ms", range = "0..=10 s")]
    #[cost(Coding)]
    pub decode_ns_a_mb: u64,
}

/// Parameters of gossipsub. Source of the defaults: the Ethereum consensus p2p specification.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(GossipsubSpec)]
pub struct GossipsubPlan {
    /// Desired mesh degree, D.
    #[key(default = 8, range = "1..=255")]
    pub mesh: u32,
    /// Lower bound of the mesh degree, D_low. Default: 3/4 of mesh (6 of 8).
    #[key(default = { (mesh * 3 / 4).max(1) }, range = "1..=mesh")]
    pub mesh_low: u32,
    /// Upper bound of the mesh degree, D_high. Default: 3/2 of mesh (12 of 8).
    #[key(default = { (mesh * 3).div_ceil(2).min(255) }, range = "mesh..=255")]
    pub mesh_high: u32,
    /// Minimum number of non-mesh peers to which recent messages are announced at each heartbeat, D_lazy. A quarter of
    /// these peers get them if that is more, and 0 turns announcements off.
    #[key(default = 6, range = "0..=255")]
    pub lazy: u32,
    /// Time between heartbeats.
    #[key(heartbeat: Duration, default = "700 ms", range = "10 ms..=1 min")]
    #[cost(None)]
    pub heartbeat_ns: u64,
    /// Number of heartbeats for which a message is announced (mcache_gossip). Default: 3.
    #[key(default = { history_length.min(3) }, range = "1..=history_length")]
    pub history_gossip: u32,
    /// Number of heartbeats for which a message can be requested (mcache_len).
    #[key(default = 6, range = "1..=255")]
    pub history_length: u32,
    /// Send IDONTWANT to mesh peers on receiving a message, to suppress duplicates (v1.2).
    #[key(default = true)]
    pub idontwant: bool,
    /// Minimum message size for sending IDONTWANT.
    #[key(idontwant_threshold: Size, default = "1 KiB", range = "0..=1 GB")]
    #[cost(None)]
    pub idontwant_threshold_bytes: u64,
    /// The publisher pushes its own messages to all neighbours, not only to its mesh. For large messages this is slower,
    /// because the copies share one uplink.
    #[key(default = false)]
    pub flood_publish: bool,
}

/// How a node validates a block before forwarding it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(ForwardSpec)]
pub enum ForwardRule {
    /// After checking the header and the proposer's signature.
    AfterHeaderCheck {
        /// How long the check takes. It is short for a step of `chain.steps` with `at: BeforeForwarding, on: Delay`.
        #[key(check: Duration, default = "1 ms", range = "0..=10 s")]
        #[cost(Forwarding)]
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
