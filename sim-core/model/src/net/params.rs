//! Parameters of the network: plain data, as a model carries them.

pub use super::selection::{Role, Selector, ShareOf};
use crate::kernel::shared_list::SharedList;
use crate::keys::Settings;
use crate::keys::cost::Costs;
use crate::net::connections::Stack;
use serde::{Deserialize, Serialize};

/// Which nodes something is about: a [`Selector`], or the short form of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Scope {
    /// Every node.
    All,
    /// The nodes of a region, by its index in [`LatencyTable::regions`].
    Region(usize),
    /// One node, by its number.
    Node(u32),
    /// A share of the nodes, drawn from the seed and rounded to the nearest node. A larger share contains a smaller one.
    Nodes {
        /// Parts per million.
        share_ppm: u64,
    },
    /// Nodes with stake, in an order drawn from the seed, as many as come nearest to a share of all stake. A larger
    /// share contains a smaller one. It takes services too, unlike [`ShareOf::Stake`] and a scenario's `Stake(..)`.
    Stake {
        /// Parts per million.
        share_ppm: u64,
    },
    /// The nodes that run an execution client, by its index in the model's `nodes.clients`.
    Client(usize),
    /// The nodes of a hardware class, whatever their client, by an index in the model's `nodes.hardware`.
    Hardware(usize),
    /// Any selector.
    Where(Selector),
}

impl Scope {
    /// Whether its number and region alone make a node a member. They never do for shares, clients, hardware classes and
    /// roles: [`Population`](crate::model::population::Population) resolves every scope.
    pub fn contains(&self, node: u32, region: usize) -> bool {
        let selector = Selector::from(*self);
        let alone = Selector {
            region: selector.region.and(Some(region)),
            node: selector.node.and(Some(node)),
            ..Selector::default()
        };
        selector == alone
    }
}

/// One-way base latencies between regions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LatencyTable {
    /// Name of the table.
    pub name: String,
    /// Where the numbers come from and what was done to them.
    pub source: String,
    /// The regions, in the order of the matrix.
    pub regions: Vec<Region>,
    /// `one_way_ns[from][to]`, nanoseconds.
    pub one_way_ns: SharedList<Vec<u64>>,
}

/// A place on the map.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Region {
    /// Name, for example `eu-central`.
    pub name: String,
    /// Degrees north, times 1000.
    pub latitude_mdeg: i32,
    /// Degrees east, times 1000.
    pub longitude_mdeg: i32,
}

/// Multiplicative jitter on the base latency: log-normal with median 1, given by two percentiles' spread.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct JitterPlan {
    /// 90th percentile of the factor, parts per million (1_000_000 = no jitter).
    pub p90_ppm: u64,
    /// Hard lower floor of the factor, parts per million.
    pub floor_ppm: u64,
    /// Hard upper cap of the factor, parts per million.
    pub cap_ppm: u64,
}

/// How messages share the access links. A message occupies the sender's and the receiver's link at the same time, so with
/// equal bandwidths its transmission time counts once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum LinkDiscipline {
    /// One message after another, each at the full rate of its sender's uplink, without congestion control. It suits erasure-coded
    /// datagrams, and is an approximation for very large networks.
    Fifo,
    /// Max-min fair sharing of the links at both ends.
    MaxMin,
}

impl LinkDiscipline {
    /// Whether streams share the links at both ends, which needs a single partition.
    pub fn shares_both_ends(self) -> bool {
        self == Self::MaxMin
    }
}

/// The networking stack of all nodes: congestion control, and the clients that run on top of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(TransportKeys)]
pub struct TransportPlan {
    /// Congestion control: every connection has a congestion window that follows this stack's rules. `network.links: Fifo` turns it
    /// off. Default: the preset's. Where that has none, `Quic` if a scenario sets `window` or replaces the preset's erasure coding.
    #[key(transport: Stack)]
    pub stack: Stack,
    /// The time for which an access link's buffer holds packets before it drops them. It needs `transport`.
    #[key(buffer: Duration, default = "100 ms", range = "1 ms..=10 s")]
    #[cost(None)]
    pub buffer_ns: u64,
    /// Connections start as if they had carried messages of this size before, which has opened their windows. It needs
    /// `transport`. Default: the preset's, or else the size of their first large message.
    #[key(warm: Size, or_zero, range = "0 B..=1 GB")]
    #[serde(default)]
    #[cost(None)]
    pub warm_bytes: u64,
    /// Packet loss on the access links of some hardware classes.
    #[serde(default)]
    pub class_loss: [Option<ClassLoss>; CLASS_LOSSES_MAX],
    /// The gossipsub implementations.
    #[serde(default)]
    pub clients: ClientMix,
    /// A limit on the bytes that a connection has in flight, which takes the place of the stack's flow-control window.
    /// Default: the stack's.
    #[key(window: Size, or_zero, range = "1 kB..=1 GB")]
    #[serde(default, skip_serializing_if = "crate::kernel::encode::is_default")]
    #[cost(Window, Capacity)]
    pub window_bytes: u64,
    /// The share of the connections that use `Tcp` instead of `transport`. Their windows shrink between blocks.
    #[key(tcp: Share, default = 0, omit_default, range = "0..=1")]
    #[serde(default, skip_serializing_if = "crate::kernel::encode::is_default")]
    pub tcp_ppm: u64,
    /// Whether connections start with their initial window, as in a short emulation, instead of warm. It replaces `warm`, and needs
    /// `transport`.
    #[key(cold: bool, default = false)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cold: bool,
}

/// The number of hardware classes that can have a loss rate of their own.
pub const CLASS_LOSSES_MAX: usize = 8;

impl TransportPlan {
    /// A stack over links with this buffer, and nothing else.
    pub fn new(stack: Stack, buffer_ns: u64) -> Self {
        let (class_loss, clients) = Default::default();
        Self {
            stack,
            buffer_ns,
            warm_bytes: 0,
            class_loss,
            clients,
            window_bytes: 0,
            tcp_ppm: 0,
            is_cold: false,
        }
    }

    /// The first and the largest flow-control window of a connection over `stack`, bytes.
    #[inline]
    pub fn receive_bytes(&self, stack: Stack) -> [f64; 2] {
        if self.window_bytes > 0 { [self.window_bytes as f64; 2] } else { stack.receive_bytes() }
    }
}

/// Packet loss on the access link of a hardware class, in each direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Costs)]
pub struct ClassLoss {
    /// The class, as in [`Scope::Hardware`].
    pub class: u16,
    /// Lost packets, parts per million.
    #[cost(Loss)]
    pub loss_ppm: u32,
}

/// Relative shares of the nodes by gossipsub implementation. If all are zero, nodes follow the specification alone.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientMix {
    /// go-libp2p as Prysm configures it.
    pub go: u32,
    /// rust-libp2p.
    pub rust: u32,
    /// rust-libp2p with Lighthouse's smaller mesh.
    pub lighthouse: u32,
}

/// Who is connected to whom.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub enum TopologyPlan {
    /// Every node has exactly `degree` neighbours.
    RandomRegular {
        /// Neighbours of each node.
        degree: u32,
    },
    /// Every pair is connected with the probability that gives `mean_degree`.
    ErdosRenyi {
        /// Expected neighbours, thousandths.
        mean_degree_milli: u64,
    },
    /// Everyone with everyone.
    #[default]
    FullMesh,
    /// An undirected edge list (already read and checked against the node count).
    Given {
        /// Name of the file it was read from.
        name: String,
        /// Pairs of node numbers.
        edges: SharedList<(u32, u32)>,
    },
}

/// A kind of machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(HardwareKeys)]
pub struct HardwareClass {
    /// Name shown in reports.
    pub name: String,
    /// Upload bandwidth of the access link, shared by all connections.
    #[key(up: BitRate, required, range = "1 kbit/s..=1000 Gbit/s")]
    #[cost(Bandwidth, Indirect)]
    pub up_bps: u64,
    /// Download bandwidth of the access link, shared by all connections.
    #[key(down: BitRate, required, range = "1 kbit/s..=1000 Gbit/s")]
    #[cost(Bandwidth, Indirect)]
    pub down_bps: u64,
    /// Cores for the messages that `host` charges, and for execution when `execution.cores` is not given.
    #[key(required, range = "1..=1024")]
    pub cores: u32,
    /// Speed of one core relative to the reference core of the cost profile.
    #[key(speed: Factor, default = 1, range = "0.001..=1000")]
    #[cost(Execution, Indirect)]
    pub speed_ppm: u64,
    /// Where the numbers come from.
    pub source: String,
}

/// Statistics of the overlay graph.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TopologyStats {
    /// Undirected edges.
    pub edges: u64,
    /// Minimum degree.
    pub degree_min: u32,
    /// Mean degree.
    pub degree_mean: f64,
    /// Maximum degree.
    pub degree_max: u32,
    /// Longest shortest path found, in hops (exact up to 2,000 nodes, a lower bound above).
    pub diameter_hops: u32,
    /// Global clustering coefficient (sampled above 2,000 nodes).
    pub clustering: f64,
}

/// The hardware and regions of the machines of one role.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MachinesPlan {
    /// Their class, which the model's `nodes.hardware` must list under the same name; `None`: as nodes of the L1.
    pub hardware: Option<HardwareClass>,
    /// Their regions in turn, as positions in the latency table; empty: as nodes of the L1.
    pub regions: Vec<u16>,
}
