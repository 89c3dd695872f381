//! `network`, without its dissemination protocols: the keys, and how they are resolved, written back, described and warned about.

use super::connections::{self, ConnectionsSpec};
use super::gossip::{self, GossipSpec, ProtocolsSpec};
use crate::data;
use crate::error::ScenarioError;
use crate::library::LatencyData;
use crate::resolve::Context;
use crate::warnings::{broadcasts, if_minor, if_written};
use schemars::JsonSchema;
use serde::de;
use sim_model::gossip::params::{ForwardRule, GossipPlan};
use sim_model::kernel::shared_list::SharedList;
use sim_model::keys::group::{GroupBuilder, choice, quantity, real, text, whole, with};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Factor, Real, Share};
use sim_model::keys::{Keys, SpecOf, thousands};
use sim_model::model::intervention::Change;
use sim_model::model::{ChainModel, Model, NetworkModel, NodesModel, limits};
use sim_model::net::message::Topic;
use sim_model::net::params::{JitterPlan, LatencyTable, TopologyPlan};

/// The network model: latency, bandwidth, topology and gossip.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct NetworkSpec {
    /// Base latencies: a built-in table (see `list`), a file in the same format such as "mine.ron", measurements exported
    /// from a spreadsheet as RoundTrip("pings.csv") or OneWay("delays.csv"), or a factor such as "0.5x", which keeps the
    /// table and sets `network.latency_scale`.
    pub latency: Option<LatencySpec>,
    /// Random variation in latency.
    pub jitter: Option<JitterSpec>,
    #[key(flatten)]
    keys: SpecOf<NetworkModel>,
    /// Whether messages of gossipsub and the blobpool that their receiver does not need are delivered. `Counted` only counts their
    /// bytes, which saves about 30 % of the events. Against `Simulated`, over 12 paired seeds of `mainnet` on 128 nodes, it changes p95 times
    /// by about 0.1 % or less, or by -3 ± 7 % if residential links are saturated, and lowers the utilisation of uplinks by 0.7 %. Do not use it
    /// where control messages take a noticeable share of a link. Default: `Simulated`; `Counted` in the preset `mainnet`.
    pub redundant: Option<RedundantSpec>,
    /// Transport effects on top of bandwidth and latency: congestion control, packet loss, header overhead and the
    /// clients' networking libraries. `None` turns them all off. Default: the preset's.
    pub connections: Option<ConnectionsSpec>,
    /// The peer-to-peer topology.
    pub topology: Option<TopologySpec>,
    /// The protocol that propagates messages between peers.
    pub gossip: Option<GossipSpec>,
    /// Per-topic overrides of `gossip`. Default: none.
    pub protocols: Option<ProtocolsSpec>,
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

text_or! { LatencySpec, "the name of a latency table in quotes, RoundTrip(\"pings.csv\") or OneWay(\"delays.csv\")",
    fn visit_str<E: de::Error>(self, name: &str) -> Result<LatencySpec, E> {
        Ok(LatencySpec::Table(name.to_owned()))
    }
    fn visit_map<A: de::MapAccess<'de>>(self, mut map: A) -> Result<LatencySpec, A::Error> {
        match map.next_key::<String>()?.as_deref() {
            Some("RoundTrip") => map.next_value().map(LatencySpec::RoundTrip),
            Some("OneWay") => map.next_value().map(LatencySpec::OneWay),
            other => Err(de::Error::unknown_variant(other.unwrap_or(""), &["RoundTrip", "OneWay"])),
        }
    }
}

/// Random variation in latency: each pair of nodes has a slowly drifting multiplier on its base latency.
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum JitterSpec {
    /// No jitter: every pair of nodes has the base latency.
    Off,
    /// As measured between data centres: the percentiles that come with the latency tables.
    Measured,
    /// Log-normal with median 1.
    LogNormal {
        /// 90th percentile of the factor: 1.1 means that one pair in ten takes over 10 % longer than the
        /// base latency.
        #[key(required, range = "1..=100")]
        #[cost(Latency, Indirect)]
        p90: Factor,
        /// Lower bound of the factor.
        #[key(default = 0.9, range = "0.1..=1")]
        #[cost(Latency, Indirect)]
        floor: Factor,
        /// Upper bound of the factor. Allowed: p90 to 1000. Default: 10, or p90 if that is larger.
        #[cost(Latency, Indirect)]
        cap: Option<Factor>,
    },
}

/// What happens to duplicates and control messages of gossipsub that cannot change their receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Keys)]
pub enum RedundantSpec {
    /// They are delivered like all others.
    Simulated,
    /// An approximation for large runs: their bytes are counted, but they are not delivered. It needs `network.links: MaxMin`.
    Counted,
}

/// A preset's degree is not lowered below this.
const PRESET_DEGREE_MIN: u64 = 20;

/// The peer-to-peer topology.
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum TopologySpec {
    /// Every node has exactly the same number of neighbours.
    RandomRegular {
        /// Neighbours of each node. Allowed: 2 to 1000, less than `nodes.count`; degree times count is even. A preset's
        /// degree is lowered, to no less than 20, where it exceeds half of the nodes or the limit on connections.
        /// A network of 20 nodes or fewer that is too small for it is a full mesh.
        #[key(required)]
        degree: u64,
    },
    /// Every pair is connected with the same probability.
    ErdosRenyi {
        /// Expected number of neighbours. Allowed: 1 to 1000, less than `nodes.count`. Below about
        /// ln(count) + 4 the graph is likely to fall apart.
        #[key(required)]
        mean_degree: Real,
    },
    /// Every node is connected to every other. At most 5,000 nodes.
    FullMesh,
    /// An edge list, GraphML or GML file next to the scenario, optionally gzipped. An edge list has two nodes per line:
    /// consecutive numbers, or ids such as those in `nodes.from`. Directions and weights are ignored.
    File(String),
}

/// The latencies, to whose regions those of the nodes refer.
pub(crate) fn latency(context: &Context<'_>, spec: &NetworkSpec) -> Result<LatencyData, ScenarioError> {
    let path = "network.latency";
    let latency = context.given(path, spec.latency.as_ref())?;
    let (LatencySpec::Table(name) | LatencySpec::RoundTrip(name) | LatencySpec::OneWay(name)) = latency;
    let latencies = context.library.latencies_for(latency, Some(context.tree));
    let latencies = latencies.map_err(|m| context.missing(path, name, m))?;
    for note in &latencies.notes {
        context.warn(path, note);
    }
    Ok(latencies)
}

pub(crate) fn resolve(
    context: &Context<'_>,
    spec: &NetworkSpec,
    latency: LatencyData,
    nodes: &NodesModel,
) -> Result<NetworkModel, ScenarioError> {
    let mut network: NetworkModel = context.settings("network", &spec.keys)?;
    let count = u64::from(nodes.count);
    network.gossip = gossip::main(context, spec.gossip.as_ref(), count)?;
    connections::resolve(context, spec.connections.clone().unwrap_or_default(), nodes, &mut network)?;
    network.counts_redundant = spec.redundant == Some(RedundantSpec::Counted);
    if !network.links.shares_both_ends() {
        let why = "it needs `network.links: MaxMin`";
        if std::mem::take(&mut network.counts_redundant) {
            if_written(context, "network.redundant", why);
        }
        if std::mem::take(&mut network.sharing_tolerance_ppm) > 0 {
            if_written(context, "network.sharing_tolerance", why);
        }
    }
    check_bandwidth(context, network.bandwidth_scale_ppm, nodes)?;
    Ok(NetworkModel {
        latency: latency.table,
        jitter: jitter(context, spec.jitter.as_ref())?,
        topology: topology(context, spec.topology.as_ref(), nodes)?,
        protocols: gossip::protocols(context, &network.gossip, spec.protocols.as_ref(), count)?,
        ..network
    })
}

/// Refuses a factor that leaves a link too slow.
fn check_bandwidth(context: &Context<'_>, factor: u64, nodes: &NodesModel) -> Result<(), ScenarioError> {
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
                return Err(context.error("network.bandwidth", problem));
            }
        }
    }
    Ok(())
}

fn jitter(context: &Context<'_>, spec: Option<&JitterSpec>) -> Result<JitterPlan, ScenarioError> {
    const ONE: u64 = 1_000_000;
    let path = "network.jitter";
    match context.given(path, spec)? {
        JitterSpec::Off => Ok(JitterPlan { p90_ppm: ONE, floor_ppm: ONE, cap_ppm: ONE }),
        JitterSpec::Measured => Ok(context.library.measured_jitter()),
        JitterSpec::LogNormal { p90, floor, cap } => {
            let cap = cap.map_or(p90.0.max(10 * ONE), |cap| cap.0);
            let cap_ppm = context.between("network.jitter.cap", cap, (p90.0, 1_000 * ONE), Factor)?;
            Ok(JitterPlan { p90_ppm: p90.0, floor_ppm: floor.0, cap_ppm })
        }
    }
}

fn topology(
    context: &Context<'_>,
    spec: Option<&TopologySpec>,
    nodes_model: &NodesModel,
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
            let fitting = 2 * (nodes / 4).min(limits::EDGES_MAX / nodes).max(PRESET_DEGREE_MIN / 2);
            let degree = if context.written(here) { *degree } else { fitting.min(*degree) };
            if degree >= nodes && !context.written(here) {
                return Ok(TopologyPlan::FullMesh);
            }
            let degree = context.between(here, degree, (least, most), thousands)?;
            if (degree * nodes) % 2 == 1 {
                let problem = format!("{nodes} nodes of degree {degree} is impossible: their product is odd");
                return Err(context.error(here, problem).help("make the degree or `nodes.count` even"));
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
        TopologySpec::File(name) => edge_list(context, name, nodes_model),
    }
}

fn edge_list(context: &Context<'_>, file: &str, nodes: &NodesModel) -> Result<TopologyPlan, ScenarioError> {
    let table = nodes.placed.as_ref().map(|placed| placed.file.as_str());
    let connections = || context.library.connections(file, nodes.count.into(), table).map(SharedList::from);
    let read = context.library.once((file.to_owned(), nodes.count, table.map(str::to_owned)), connections);
    let edges = read.map_err(|m| context.missing("network.topology", file, m))?;
    Ok(TopologyPlan::Given { name: file.to_owned(), edges })
}

/// A table of measurements is named together with what its numbers are.
fn written_latency(table: &LatencyTable) -> Node {
    match crate::library::measured_round_trips(table) {
        Some(true) => with("RoundTrip", text(&table.name)),
        Some(false) => with("OneWay", text(&table.name)),
        None => text(&table.name),
    }
}

pub(crate) fn written(model: &Model) -> Node {
    let (network, nodes) = (&model.network, &model.nodes);
    let topology = match &network.topology {
        TopologyPlan::RandomRegular { degree } => {
            GroupBuilder::default().with("degree", whole(*degree)).choice("RandomRegular")
        }
        TopologyPlan::ErdosRenyi { mean_degree_milli } => {
            GroupBuilder::default().with("mean_degree", real(mean_degree_milli * 1_000)).choice("ErdosRenyi")
        }
        TopologyPlan::FullMesh => choice("FullMesh"),
        TopologyPlan::Given { name, .. } => with("File", text(name)),
    };
    GroupBuilder::of(network)
        .with("latency", written_latency(&network.latency))
        .with("jitter", written_jitter(&network.jitter))
        .with("redundant", choice(if network.counts_redundant { "Counted" } else { "Simulated" }))
        .with("connections", connections::written(network, nodes))
        .with("topology", topology)
        .with("gossip", gossip::written(&network.gossip))
        .maybe("protocols", gossip::written_protocols(model))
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
    GroupBuilder::default()
        .with("p90", quantity(Factor(jitter.p90_ppm)))
        .with("floor", quantity(Factor(jitter.floor_ppm)))
        .with("cap", quantity(Factor(jitter.cap_ppm)))
        .choice("LogNormal")
}

pub(crate) fn described(model: &Model) -> String {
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

pub(crate) fn warnings(context: &Context<'_>, model: &Model) {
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
    // Subnets and blobpools use the neighbours whatever the protocol. `Broadcast` sends none of the blobs that its preset may have.
    let is_plain =
        |chain: &ChainModel| broadcasts(chain) || chain.blobs.is_none() && chain.epochs().is_none();
    if skips_neighbours && model.chains.iter().all(is_plain) {
        if_written(context, "network.topology", "`Direct` and `Coded` send to any node, not to neighbours");
    }
    let is_split = |chain: &ChainModel| {
        let contents = network.gossip_of_contents(&chain.consensus);
        matches!(contents, GossipPlan::Chunks(_) | GossipPlan::Segments(..) | GossipPlan::Columns(_))
    };
    if skips_neighbours {
        if_written(context, "network.forward", "with `Direct` and `Coded`, no node forwards a whole block");
    } else if model.chains.iter().all(is_split) {
        let key = if context.written("network.forward.check") {
            "network.forward.check"
        } else {
            "network.forward"
        };
        if_minor(
            context,
            key,
            "chunks and columns are forwarded at once, so this delays only blocks that are not split",
        );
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
            "sharing_tolerance",
            "connections.buffer",
            "connections.cold",
            "connections.tcp",
            "connections.transport",
            "connections.warm",
            "connections.window",
        ];
        for key in of_streams.map(|key| format!("network.{key}")).iter().filter(|key| context.written(key)) {
            context.warn(
                key,
                "erasure-coded chunks are datagrams, so this affects only requests for missing ones",
            );
        }
    }
}
