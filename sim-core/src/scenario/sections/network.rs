//! `network`, without its dissemination protocols: the keys, and how they are resolved, written back, described and warned about.

use super::connections::{self, ConnectionsSpec};
use super::gossip;
use super::gossip::{GossipSpec, ProtocolsSpec};
use crate::net::data;
use crate::scenario::error::ScenarioError;
use crate::scenario::library::{Latencies, duration};
use crate::scenario::limits;
use crate::scenario::model::{ChainModel, Model, NetworkModel, NodesModel};
use crate::scenario::plan::{
    Change, ForwardRule, GossipPlan, JitterPlan, LatencyTable, LinkDiscipline, Topic, TopologyPlan,
};
use crate::scenario::resolve::{Context, thousands};
use crate::scenario::tree::Node;
use crate::scenario::units::{Duration, Factor, Real, Share};
use crate::scenario::warnings::{broadcasts, if_minor, if_written};
use crate::scenario::written::group::{Group, choice, quantity, real, text, whole, with};
use schemars::JsonSchema;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, de};
use std::fmt;

/// The network model: latency, bandwidth, topology and gossip.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NetworkSpec {
    /// Base latencies: a built-in table (see `list`), a file in the same format such as "mine.ron", measurements exported
    /// from a spreadsheet as RoundTrip("pings.csv") or OneWay("delays.csv"), or a factor such as "0.5x", which keeps the
    /// table and sets `network.latency_scale`.
    #[serde(deserialize_with = "latency_text")]
    #[schemars(with = "Option<LatencySpec>")]
    pub latency: Option<String>,
    /// Multiplier for every base latency in the table. Allowed: 0.001 to 1000.
    pub latency_scale: Option<Factor>,
    /// Random variation in latency.
    pub jitter: Option<JitterSpec>,
    /// Multiplier for the upload and download bandwidth of every hardware class. Allowed: 0.001 to 1000.
    pub bandwidth: Option<Factor>,
    /// How messages share the access links.
    pub links: Option<LinksSpec>,
    /// Whether messages of gossipsub and the blobpool that their receiver does not need are delivered. Default: `Simulated`.
    pub redundant: Option<RedundantSpec>,
    /// An approximation that saves CPU time where many streams saturate links: their rates stay as they are while their sum is this
    /// close to the link's bandwidth, above or below. It needs `links: MaxMin`. Allowed: 0 to 0.2. Default: 0.
    pub sharing_tolerance: Option<Share>,
    /// Transport effects on top of bandwidth and latency: congestion control or a fixed window, packet loss, header
    /// overhead and the clients' networking libraries. Default: none.
    pub connections: Option<ConnectionsSpec>,
    /// The peer-to-peer topology.
    pub topology: Option<TopologySpec>,
    /// The protocol that propagates messages between peers.
    pub gossip: Option<GossipSpec>,
    /// Per-topic overrides of `gossip`. Default: none.
    pub protocols: Option<ProtocolsSpec>,
    /// How a node validates a block before forwarding it.
    pub forward: Option<ForwardSpec>,
}

/// Where base latencies come from.
#[derive(Clone, Debug, PartialEq, Eq, JsonSchema)]
pub enum LatencySpec {
    /// Measured round-trip times in milliseconds, in a file next to the scenario: a CSV matrix or list of region pairs, or
    /// JSON from cloudping.co. They are halved to give one-way delays.
    RoundTrip(String),
    /// Measured one-way delays, in the same file formats as `RoundTrip`.
    OneWay(String),
    /// A table by its name, or a file in the form of the built-in tables.
    #[serde(untagged)]
    Table(String),
}

impl LatencySpec {
    /// Parses the text of [`NetworkSpec::latency`].
    pub fn read(text: &str) -> Self {
        let within = |name: &str| {
            let written = text.strip_prefix(name)?.strip_prefix('(')?.strip_suffix(')')?;
            serde_json::from_str(written).ok()
        };
        let round_trip = within("RoundTrip").map(Self::RoundTrip);
        round_trip
            .or_else(|| within("OneWay").map(Self::OneWay))
            .unwrap_or_else(|| Self::Table(text.to_owned()))
    }
}

/// As it is written in a scenario.
impl fmt::Display for LatencySpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quoted = |file: &String| serde_json::Value::from(file.as_str());
        match self {
            Self::RoundTrip(file) => write!(f, "RoundTrip({})", quoted(file)),
            Self::OneWay(file) => write!(f, "OneWay({})", quoted(file)),
            Self::Table(name) => f.write_str(name),
        }
    }
}

/// Reads a [`LatencySpec`] and keeps it as the text that [`LatencySpec::read`] parses.
fn latency_text<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    struct Written;
    impl<'de> Visitor<'de> for Written {
        type Value = Option<String>;
        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str(
                "the name of a latency table in quotes, RoundTrip(\"pings.csv\") or OneWay(\"delays.csv\")",
            )
        }
        fn visit_unit<E: de::Error>(self) -> Result<Self::Value, E> {
            Ok(None)
        }
        fn visit_str<E: de::Error>(self, name: &str) -> Result<Self::Value, E> {
            Ok(Some(name.to_owned()))
        }
        fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
            let measured = match map.next_key::<String>()?.as_deref() {
                Some("RoundTrip") => LatencySpec::RoundTrip(map.next_value()?),
                Some("OneWay") => LatencySpec::OneWay(map.next_value()?),
                other => {
                    return Err(de::Error::unknown_variant(other.unwrap_or(""), &["RoundTrip", "OneWay"]));
                }
            };
            Ok(Some(measured.to_string()))
        }
    }
    deserializer.deserialize_any(Written)
}

/// Random variation in latency: each pair of nodes has a slowly drifting multiplier on its base latency.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub enum JitterSpec {
    /// No jitter: every pair of nodes has the base latency.
    Off,
    /// As measured between data centres: the percentiles that come with the latency tables.
    Measured,
    /// Log-normal with median 1.
    LogNormal {
        /// 90th percentile of the factor: 1.1 means that one pair in ten takes over 10 % longer than the
        /// base latency. Allowed: 1 to 100.
        p90: Factor,
        /// Lower bound of the factor. Allowed: 0.1 to 1. Default: 0.9.
        #[serde(default)]
        floor: Option<Factor>,
        /// Upper bound of the factor. Allowed: p90 to 1000. Default: 10, or p90 if that is larger.
        #[serde(default)]
        cap: Option<Factor>,
    },
}

/// How messages share the access links. A message occupies the sender's and the receiver's link at the same time, so with
/// equal bandwidths its transmission time counts once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum LinksSpec {
    /// One message after another, each at the full rate of its sender's uplink.
    Fifo,
    /// A node's active connections share its uplink equally, as when a client writes to all peers concurrently.
    FairShare,
    /// Max-min fair sharing of the links at both ends. The most accurate model, and the slowest to simulate.
    MaxMin,
}

/// What happens to duplicates and control messages of gossipsub that cannot change their receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum RedundantSpec {
    /// They are delivered like all others.
    Simulated,
    /// An approximation for large runs: their bytes are counted, but they are not delivered. It needs `network.links: MaxMin`.
    /// See docs/large-runs.md.
    Counted,
}

/// A preset's degree is not lowered below this.
const PRESET_DEGREE_MIN: u64 = 20;

/// The peer-to-peer topology.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub enum TopologySpec {
    /// Every node has exactly the same number of neighbours.
    RandomRegular {
        /// Neighbours of each node. Allowed: 2 to 1000, less than `nodes.count`; degree times count is even. A preset's
        /// degree is lowered, to no less than 20, where it exceeds half of the nodes or the limit on connections.
        degree: u64,
    },
    /// Every pair is connected with the same probability.
    ErdosRenyi {
        /// Expected number of neighbours. Allowed: 1 to 1000, less than `nodes.count`. Below about
        /// ln(count) + 4 the graph is likely to fall apart.
        mean_degree: Real,
    },
    /// Every node is connected to every other. At most 5,000 nodes.
    FullMesh,
    /// An edge list, GraphML or GML file next to the scenario, optionally gzipped. An edge list has two nodes per line:
    /// numbers from 0, or ids such as those in `nodes.from`. Directions and weights are ignored.
    File(String),
    /// Like `File`, for a file whose node numbers do not start at 0.
    EdgeList {
        /// Path of the file, relative to the scenario.
        file: String,
        /// Number of the first node. Allowed: 0 to 1,000,000. Default: 0.
        #[serde(default)]
        first_node: Option<u64>,
    },
}

/// How a node validates a block before forwarding it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub enum ForwardSpec {
    /// After checking the header and the proposer's signature.
    AfterHeaderCheck {
        /// How long the check takes. Allowed: 0 to 10 s. Default: "1 ms".
        #[serde(default)]
        check: Option<Duration>,
    },
    /// Only after the block was executed.
    AfterExecution,
}

/// The latencies, to whose regions those of the nodes refer.
pub(in crate::scenario) fn latency(
    context: &Context<'_>,
    spec: &NetworkSpec,
) -> Result<Latencies, ScenarioError> {
    let path = "network.latency";
    let name = context.given(path, spec.latency.as_ref())?;
    let latencies = context.library.latencies(name).map_err(|m| context.missing(path, name, m))?;
    for note in &latencies.notes {
        context.warn(path, note);
    }
    Ok(latencies)
}

pub(in crate::scenario) fn resolve(
    context: &Context<'_>,
    spec: &NetworkSpec,
    latency: Latencies,
    nodes: &NodesModel,
) -> Result<NetworkModel, ScenarioError> {
    let scale = |path: &str, value: Option<Factor>| {
        let value = context.given(path, value)?;
        context.between(path, value.0, limits::SCALE_PPM, Factor)
    };
    let count = u64::from(nodes.count);
    let main = gossip::main(context, spec.gossip.as_ref(), count)?;
    let (links, transport, connections) = connections::resolve(context, spec, nodes)?;
    let is_asked = spec.redundant == Some(RedundantSpec::Counted);
    if is_asked && !links.shares_both_ends() {
        if_written(context, "network.redundant", "it needs `network.links: MaxMin`");
    }
    let (path, tolerance_ppm) =
        ("network.sharing_tolerance", spec.sharing_tolerance.map_or(0, |share| share.0));
    let tolerance_ppm =
        context.between(path, tolerance_ppm, (0, limits::SHARING_TOLERANCE_MAX_PPM), Share)?;
    if tolerance_ppm > 0 && !links.shares_both_ends() {
        if_written(context, path, "it needs `network.links: MaxMin`");
    }
    Ok(NetworkModel {
        latency: latency.table,
        latency_scale_ppm: scale("network.latency_scale", spec.latency_scale)?,
        jitter: jitter(context, spec.jitter.as_ref())?,
        bandwidth_scale_ppm: bandwidth(context, spec.bandwidth, nodes)?,
        links,
        transport,
        counts_redundant: is_asked && links.shares_both_ends(),
        sharing_tolerance_ppm: if links.shares_both_ends() { tolerance_ppm } else { 0 },
        connections,
        topology: topology(context, spec.topology.as_ref(), nodes, &main)?,
        protocols: gossip::protocols(context, &main, spec.protocols.as_ref(), count)?,
        gossip: main,
        forward: forward(context, spec.forward.as_ref())?,
    })
}

/// The factor, checked against the slowest and fastest resulting link.
fn bandwidth(context: &Context<'_>, value: Option<Factor>, nodes: &NodesModel) -> Result<u64, ScenarioError> {
    let path = "network.bandwidth";
    let value = context.given(path, value)?;
    let factor = context.between(path, value.0, limits::SCALE_PPM, Factor)?;
    for (class, _) in &nodes.hardware {
        for rate in [class.up_bps, class.down_bps] {
            let scaled = u128::from(rate) * u128::from(factor) / 1_000_000;
            if scaled < u128::from(limits::RATE_MIN_BPS) {
                let problem = format!(
                    "{} leaves class `{}` {scaled} bit/s; at least {} bit/s",
                    Factor(factor),
                    class.name,
                    thousands(limits::RATE_MIN_BPS)
                );
                return Err(context.error(path, problem));
            }
        }
    }
    Ok(factor)
}

fn jitter(context: &Context<'_>, spec: Option<&JitterSpec>) -> Result<JitterPlan, ScenarioError> {
    const ONE: u64 = 1_000_000;
    let path = "network.jitter";
    match context.given(path, spec)? {
        JitterSpec::Off => Ok(JitterPlan { p90_ppm: ONE, floor_ppm: ONE, cap_ppm: ONE }),
        JitterSpec::Measured => Ok(context.library.measured_jitter()),
        JitterSpec::LogNormal { p90, floor, cap } => {
            let factor = |field: &str, value: u64, bounds: (u64, u64)| {
                context.between(&format!("{path}.{field}"), value, bounds, Factor)
            };
            let p90_ppm = factor("p90", p90.0, (ONE, 100 * ONE))?;
            let floor_ppm = factor("floor", floor.map_or(900_000, |f| f.0), (ONE / 10, ONE))?;
            let cap = cap.map_or(p90_ppm.max(10 * ONE), |f| f.0);
            Ok(JitterPlan { p90_ppm, floor_ppm, cap_ppm: factor("cap", cap, (p90_ppm, 1_000 * ONE))? })
        }
    }
}

fn topology(
    context: &Context<'_>,
    spec: Option<&TopologySpec>,
    nodes_model: &NodesModel,
    gossip: &GossipPlan,
) -> Result<TopologyPlan, ScenarioError> {
    let nodes = u64::from(nodes_model.count);
    let path = "network.topology";
    let edges_fit = |edges: u64| {
        if edges <= limits::EDGES_MAX {
            return Ok(());
        }
        let problem = format!(
            "{} connections are too many; at most {}",
            thousands(edges),
            thousands(limits::EDGES_MAX)
        );
        Err(context.error(path, problem))
    };
    match context.given(path, spec)? {
        TopologySpec::RandomRegular { degree } => {
            let here = "network.topology.degree";
            let most = limits::DEGREE_MAX.min(nodes - 1);
            let least = 2.min(most);
            // A preset's degree is not at fault: the number of nodes that was written is.
            let theirs = context.written(here) || !context.written("nodes.count");
            let fitting = 2 * (nodes / 4).min(limits::EDGES_MAX / nodes).max(PRESET_DEGREE_MIN / 2);
            let degree = &if context.written(here) { *degree } else { fitting.min(*degree) };
            if *degree > nodes - 1 && !theirs {
                // Asking for a topology would lead to the warning that it has no effect.
                if matches!(gossip, GossipPlan::Direct | GossipPlan::Coded(_)) {
                    return Ok(TopologyPlan::FullMesh);
                }
                let problem = format!("{nodes} nodes are too few for the preset's degree of {degree}");
                let help = "ask for more nodes, or give `network: (topology: ...)` a smaller degree";
                return Err(context.error("nodes.count", problem).help(help));
            }
            let degree = context.between(here, *degree, (least, most), thousands)?;
            if (degree * nodes) % 2 == 1 {
                let problem = format!("{nodes} nodes of degree {degree} is impossible: their product is odd");
                let at = if theirs { here } else { "nodes.count" };
                return Err(context.error(at, problem).help("make the degree or `nodes.count` even"));
            }
            edges_fit(degree * nodes / 2)?;
            Ok(TopologyPlan::RandomRegular { degree: u32::try_from(degree).unwrap_or(u32::MAX) })
        }
        TopologySpec::ErdosRenyi { mean_degree } => {
            let here = "network.topology.mean_degree";
            let most = limits::DEGREE_MAX.min(nodes - 1) * 1_000_000;
            let mean = context.between(here, mean_degree.0, (1_000_000, most), Real)?;
            if mean % 1_000 != 0 {
                return Err(context.error(here, format!("{} has more than three decimals", Real(mean))));
            }
            edges_fit(mean / 1_000_000 * nodes / 2)?;
            Ok(TopologyPlan::ErdosRenyi { mean_degree_milli: mean / 1_000 })
        }
        TopologySpec::FullMesh => {
            if nodes > limits::FULL_MESH_NODES_MAX {
                let problem = format!(
                    "a full mesh of {} nodes has {} connections; at most {} nodes",
                    thousands(nodes),
                    thousands(nodes * (nodes - 1) / 2),
                    thousands(limits::FULL_MESH_NODES_MAX)
                );
                return Err(context.error(path, problem));
            }
            Ok(TopologyPlan::FullMesh)
        }
        TopologySpec::File(name) => edge_list(context, name, nodes_model, 0),
        TopologySpec::EdgeList { file, first_node } => {
            let here = "network.topology.first_node";
            let first =
                context.between(here, first_node.unwrap_or(0), (0, limits::FIRST_NODE_MAX), thousands)?;
            edge_list(context, file, nodes_model, first)
        }
    }
}

fn edge_list(
    context: &Context<'_>,
    file: &str,
    nodes: &NodesModel,
    first: u64,
) -> Result<TopologyPlan, ScenarioError> {
    let table = nodes.placed.as_ref().map(|placed| placed.file.as_str());
    let read = context.library.connections(file, nodes.count.into(), first, table);
    let edges = read.map_err(|m| context.missing("network.topology", file, m))?.edges;
    Ok(TopologyPlan::Given { name: file.to_owned(), edges })
}

fn forward(context: &Context<'_>, spec: Option<&ForwardSpec>) -> Result<ForwardRule, ScenarioError> {
    match context.given("network.forward", spec)? {
        ForwardSpec::AfterExecution => Ok(ForwardRule::AfterExecution),
        ForwardSpec::AfterHeaderCheck { check } => {
            let check_ns = check.map_or(1_000_000, |d| d.0);
            let here = "network.forward.check";
            let check_ns = context.between(here, check_ns, (0, 10_000_000_000), duration)?;
            Ok(ForwardRule::AfterHeaderCheck { check_ns })
        }
    }
}

/// A table of measurements is named together with what its numbers are.
fn written_latency(table: &LatencyTable) -> Node {
    match crate::scenario::library::measured_round_trips(table) {
        Some(true) => with("RoundTrip", text(&table.name)),
        Some(false) => with("OneWay", text(&table.name)),
        None => text(&table.name),
    }
}

pub(in crate::scenario) fn written(network: &NetworkModel, nodes: &NodesModel) -> Node {
    let links = match network.links {
        LinkDiscipline::Fifo => "Fifo",
        LinkDiscipline::FairShare => "FairShare",
        LinkDiscipline::MaxMin => "MaxMin",
    };
    let topology = match &network.topology {
        TopologyPlan::RandomRegular { degree } => {
            Group::default().with("degree", whole(*degree)).choice("RandomRegular")
        }
        TopologyPlan::ErdosRenyi { mean_degree_milli } => {
            Group::default().with("mean_degree", real(mean_degree_milli * 1_000)).choice("ErdosRenyi")
        }
        TopologyPlan::FullMesh => choice("FullMesh"),
        TopologyPlan::Given { name, .. } => with("File", text(name)),
    };
    let forward = match network.forward {
        ForwardRule::AfterHeaderCheck { check_ns } => {
            Group::default().with("check", quantity(Duration(check_ns))).choice("AfterHeaderCheck")
        }
        ForwardRule::AfterExecution => choice("AfterExecution"),
    };
    Group::default()
        .with("latency", written_latency(&network.latency))
        .with("latency_scale", quantity(Factor(network.latency_scale_ppm)))
        .with("jitter", written_jitter(&network.jitter))
        .with("bandwidth", quantity(Factor(network.bandwidth_scale_ppm)))
        .with("links", choice(links))
        .with("redundant", choice(if network.counts_redundant { "Counted" } else { "Simulated" }))
        .maybe(
            "sharing_tolerance",
            (network.sharing_tolerance_ppm > 0).then(|| quantity(Share(network.sharing_tolerance_ppm))),
        )
        .with("connections", connections::written(network, nodes))
        .with("topology", topology)
        .with("gossip", gossip::written(&network.gossip))
        .maybe(
            "protocols",
            (!network.protocols.is_empty()).then(|| gossip::written_protocols(&network.protocols)),
        )
        .with("forward", forward)
        .node()
}

fn written_jitter(jitter: &JitterPlan) -> Node {
    const ONE: u64 = 1_000_000;
    if *jitter == (JitterPlan { p90_ppm: ONE, floor_ppm: ONE, cap_ppm: ONE }) {
        return choice("Off");
    }
    if *jitter == data::default_jitter() {
        return choice("Measured");
    }
    Group::default()
        .with("p90", quantity(Factor(jitter.p90_ppm)))
        .with("floor", quantity(Factor(jitter.floor_ppm)))
        .with("cap", quantity(Factor(jitter.cap_ppm)))
        .choice("LogNormal")
}

pub(in crate::scenario) fn described(model: &Model) -> String {
    let network = &model.network;
    let topology = match &network.topology {
        TopologyPlan::RandomRegular { degree } => format!("random regular graph of degree {degree}"),
        TopologyPlan::ErdosRenyi { mean_degree_milli } => {
            format!("random graph of mean degree {}", Real(mean_degree_milli * 1_000))
        }
        TopologyPlan::FullMesh => "full mesh".to_owned(),
        TopologyPlan::Given { name, edges } => {
            format!("{} connections of {name}", thousands(edges.len() as u64))
        }
    };
    let by_topic = network
        .protocols
        .iter()
        .map(|(topic, protocol)| format!("; {topic:?}: {}", gossip::described(protocol)));
    let gossip = gossip::described(&network.gossip) + &by_topic.collect::<String>();
    let forward = match network.forward {
        ForwardRule::AfterHeaderCheck { check_ns } => {
            format!("forwarded after a check of {}", Duration(check_ns))
        }
        ForwardRule::AfterExecution => "forwarded after execution".to_owned(),
    };
    let transport = connections::described(network);
    let counted = if network.counts_redundant { "; redundant messages only counted" } else { "" };
    let tolerance = match network.sharing_tolerance_ppm {
        0 => String::new(),
        ppm => format!("; links shared within {}", Share(ppm)),
    };
    format!(
        "latencies {} at {}, jitter p90 {}; bandwidth {}{transport}; {topology}; {gossip}; {forward}{counted}{tolerance}",
        network.latency.name,
        Factor(network.latency_scale_ppm),
        Factor((network.jitter.p90_ppm + 500) / 1_000 * 1_000),
        Factor(network.bandwidth_scale_ppm)
    )
}

pub(in crate::scenario) fn warnings(context: &Context<'_>, model: &Model) {
    connections::warnings(context, model);
    let mut protocols =
        model.network.protocols.iter().map(|(_, protocol)| protocol).chain([&model.network.gossip]);
    if !protocols.any(|protocol| matches!(protocol.carrier(), GossipPlan::Gossipsub(_))) {
        if model
            .chains
            .iter()
            .all(|chain| chain.beacon.as_ref().is_none_or(|beacon| beacon.blob_pool.is_none()))
        {
            if_written(context, "network.redundant", "nothing is sent by gossipsub");
        }
        if_minor(
            context,
            "network.redundant",
            "nothing is sent by gossipsub, so this applies only to announcements of blobs",
        );
    }
    bypassed(context, model);
    let broadcasts = model.chains.iter().any(broadcasts);
    if broadcasts && model.network.forward == ForwardRule::AfterExecution {
        let message = "a Broadcast payload is not executed: it is forwarded immediately, without validation";
        context.warn("network.forward", message);
    }
}

/// Warns about the keys that the dissemination protocols bypass.
fn bypassed(context: &Context<'_>, model: &Model) {
    let network = &model.network;
    let skips_neighbours = network.skips_neighbours();
    // Subnets and blobpools use the neighbours whatever the protocol.
    let is_plain = |chain: &ChainModel| chain.blobs.is_none() && chain.epochs().is_none();
    if skips_neighbours && model.chains.iter().all(is_plain) {
        if_written(context, "network.topology", "`Direct` and `Coded` send to any node, not to neighbours");
    }
    let is_split = |chain: &ChainModel| {
        let contents = network.gossip_of_contents(&chain.consensus);
        matches!(contents, GossipPlan::Chunks(_) | GossipPlan::Segments(..) | GossipPlan::Columns(_))
    };
    for key in ["network.forward", "network.connections.validation"] {
        if skips_neighbours {
            if_written(context, key, "with `Direct` and `Coded`, no node forwards a whole block");
        } else if model.chains.iter().all(is_split) {
            let inner = format!("{key}.check");
            let key = if context.written(&inner) { &inner } else { key };
            if_minor(
                context,
                key,
                "chunks and columns are forwarded at once, so this delays only blocks that are not split",
            );
        }
    }
    let gossips_only_blocks =
        |chain: &ChainModel| chain.consensus.slots().is_none() && !gossip::gossips(chain);
    if model.chains.iter().all(gossips_only_blocks)
        && network.protocols.iter().any(|(topic, _)| *topic == Topic::Block)
    {
        if_minor(
            context,
            "network.gossip",
            "blocks have a protocol of their own, so this applies only to whatever else is gossiped",
        );
    }
    let sends_only_blocks = |chain: &ChainModel| {
        let is_mined = chain.consensus.confirmations().is_some();
        is_plain(chain) && (broadcasts(chain) || is_mined && chain.workload.users().is_none())
    };
    // Nodes that return fetch whole blocks, except under `Broadcast`.
    let is_return =
        |change: &Change| matches!(change, Change::Restore { .. } | Change::Heal | Change::Churn { .. });
    let fetches = model.interventions.iter().any(|made| is_return(&made.change))
        && !model.chains.iter().all(broadcasts);
    if network.all_protocols(|protocol| matches!(protocol, GossipPlan::Coded(_)))
        && model.chains.iter().all(sends_only_blocks)
        && !fetches
    {
        let of_streams = [
            "links",
            "sharing_tolerance",
            "connections.buffer",
            "connections.cold",
            "connections.tcp",
            "connections.transport",
            "connections.warm",
        ];
        for key in of_streams.map(|key| format!("network.{key}")).iter().filter(|key| context.written(key)) {
            context.warn(
                key,
                "erasure-coded chunks are datagrams, so this affects only requests for missing ones",
            );
        }
        for key in ["network.connections.window", "network.connections.slow_start"] {
            if_written(context, key, "erasure-coded chunks are datagrams, which no window holds back");
        }
    }
}
