//! `network.gossip` and `network.protocols`: the keys, and how they are resolved, written back, described and warned about.

use crate::kernel::math;
use crate::scenario::error::ScenarioError;
use crate::scenario::estimate::contents::largest_block;
use crate::scenario::estimate::parts::parted;
use crate::scenario::library::duration;
use crate::scenario::limits;
use crate::scenario::model::{ChainModel, Model};
use crate::scenario::plan::StakePlan;
use crate::scenario::plan::{
    AnnouncePlan, BuildingPlan, ChunksPlan, CodedPlan, ColumnsPlan, CompactPlan, ConsensusPlan, Delivery,
    GossipPlan, GossipsubPlan, Pushing, Sampling, Topic, TopologyPlan, Unasked, WorkloadPlan,
};
use crate::scenario::resolve::{Context, thousands};
use crate::scenario::tree::Node;
use crate::scenario::units::{Duration, Real, Size};
use crate::scenario::warnings::{has_written, if_minor, if_written, outages};
use crate::scenario::written::group::{Group, choice, flag, names, quantity, real, whole, with};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Propagation protocols for individual topics. These and `network.gossip` share at most one set of `Gossipsub` parameters.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "PascalCase")]
pub struct ProtocolsSpec {
    /// Blocks, excluding payloads that are sent separately.
    pub block: Option<GossipSpec>,
    /// Payloads that follow their blocks.
    pub payload: Option<GossipSpec>,
    /// Block-level access lists that are sent separately from the payload.
    pub access_list: Option<GossipSpec>,
    /// Inclusion lists.
    pub inclusion_list: Option<GossipSpec>,
    /// Gossiped attestations and aggregates, and the reproposals of `consensus.recovers`. Votes addressed to one node are sent directly.
    pub votes: Option<GossipSpec>,
    /// Blobs, or columns of them.
    pub blobs: Option<GossipSpec>,
    /// Transactions of users, where `workload.delivery` is `Gossip`.
    pub transactions: Option<GossipSpec>,
    /// The proofs of `chain.proofs`, and most `chain.sidecars`.
    pub proof: Option<GossipSpec>,
}

impl ProtocolsSpec {
    /// The protocols that are set, each with its topic and key.
    pub fn given(&self) -> impl Iterator<Item = (Topic, &'static str, &GossipSpec)> {
        let all = [
            (Topic::Block, "Block", &self.block),
            (Topic::Payload, "Payload", &self.payload),
            (Topic::AccessList, "AccessList", &self.access_list),
            (Topic::InclusionList, "InclusionList", &self.inclusion_list),
            (Topic::Votes, "Votes", &self.votes),
            (Topic::Blobs, "Blobs", &self.blobs),
            (Topic::Transactions, "Transactions", &self.transactions),
            (Topic::Proof, "Proof", &self.proof),
        ];
        all.into_iter().filter_map(|(topic, key, spec)| Some((topic, key, spec.as_ref()?)))
    }
}

/// The protocol that propagates messages between peers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub enum GossipSpec {
    /// Push to every neighbour except the sender.
    Flood,
    /// libp2p gossipsub v1.1, with IDONTWANT of v1.2.
    Gossipsub(GossipsubSpec),
    /// Erasure coding: each chunk of a message propagates over its own tree, regardless of the topology. As in Monad's
    /// RaptorCast and Solana's Turbine and Rotor.
    Coded(CodedSpec),
    /// The publisher sends the message directly to every node, regardless of the topology.
    Direct,
    /// Nodes announce a message to their neighbours and send it on request. As in Bitcoin, Ethereum's devp2p and Cardano.
    Announce(AnnounceSpec),
    /// Each message is split into chunks that propagate independently.
    Chunks(ChunksSpec),
    /// Each block or payload is erasure-coded to twice its size and split into columns; a node needs only the columns in
    /// its custody. As with Ethereum's blobs.
    Columns(ColumnsSpec),
}

/// Parameters of `Announce`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AnnounceSpec {
    /// Which neighbours are sent the full message without an announcement. Default: nobody.
    pub push: Option<PushSpec>,
    /// A node asks another neighbour if the answer is not complete after this time. The first request stays open, so a
    /// timeout shorter than a transfer costs up to one duplicate per neighbour. Allowed: 10 ms to 1 h. Default: "1 min".
    pub timeout: Option<Duration>,
    /// Compact blocks: omit the transactions that receivers already have. Default: true if `sketch`, `lacking` or `missing`
    /// is set.
    pub compact: Option<bool>,
    /// Size of the initial compact block message, as a share of the full block. Allowed: 0.0001 to 1. Default: 0.034 (18 of
    /// 535 kB).
    pub sketch: Option<Real>,
    /// Probability that the receiver of a compact block has to request missing transactions. Allowed: 0 to 1. Default:
    /// 0.13.
    pub lacking: Option<Real>,
    /// Size of the requested transactions, as a share of the block. Allowed: 0.0001 to 1. Default: 0.05.
    pub missing: Option<Real>,
}

/// Which neighbours are sent the full message without an announcement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum PushSpec {
    /// No neighbours.
    Nobody,
    /// A random sample for each message, whose size is the square root of the number of neighbours.
    SquareRoot,
    /// The neighbours that selected this node; each node selects this many. Allowed: 0 to 1000.
    Chosen(u64),
}

/// Parameters of `Chunks`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ChunksSpec {
    /// Number of chunks. Small messages have fewer, so that a chunk is no smaller than a packet. Allowed: 2 to 4096.
    /// Default: 64.
    pub chunks: Option<u64>,
    /// Number of chunks needed to reconstruct the message, with erasure coding. Allowed: 2 to chunks. Default: all.
    pub needed: Option<u64>,
    /// The protocol that propagates chunks. Default: that of `network.gossip`, or Gossipsub.
    pub over: Option<OverSpec>,
    /// Push each chunk to only this many mesh peers, less those known to have it. The others get an announcement and request
    /// it from one peer at a time. It needs Gossipsub. Allowed: 0 to 255. Default: push to the whole mesh.
    pub push: Option<u64>,
    /// With `push`, a node requests a chunk from another peer after this time. Allowed: 10 ms to 1 min. Default: "200 ms".
    pub timeout: Option<Duration>,
}

/// The protocol that propagates chunks or columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum OverSpec {
    /// The mesh of gossipsub, with the parameters that `network.gossip` gives it.
    Gossipsub,
    /// Push to every neighbour.
    Flood,
}

/// Parameters of `Columns`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ColumnsSpec {
    /// Number of columns; any half of them can reconstruct the message. Allowed: 2 to 1024, even. Default: 128.
    pub columns: Option<u64>,
    /// Number of columns in each node's custody. A node with half of them has the whole message; with fewer, it only knows
    /// that the data is available. Allowed: 1 to columns. Default: 8.
    pub custody: Option<u64>,
    /// The protocol that propagates columns among their custodians. Default: that of `network.gossip`, or Gossipsub.
    pub over: Option<OverSpec>,
}

/// Parameters of `Coded`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CodedSpec {
    /// Total size of the erasure-coded chunks, as a multiple of the message size. Allowed: 1 to 10. Default: 2.5.
    pub redundancy: Option<Real>,
    /// Whether nodes relay chunks in proportion to their stake instead of equally. Without `set`, each node's share of a
    /// small message is rounded up to whole chunks, which adds redundancy. Default: false.
    pub by_stake: Option<bool>,
    /// Number of data chunks per erasure set. Each set has its own parity chunks and is decoded independently. Allowed: 1
    /// to 1000. Default: the whole message is one set.
    pub set: Option<u64>,
    /// Chunk size. It is reduced so that chunks are equal and a small message has enough relays. A message that is one set
    /// has no more chunks than there are nodes, or 256; beyond that, chunks grow. Allowed: 100 B to 10 MB. Default:
    /// "1400 B".
    pub part: Option<Size>,
    /// Number of nodes to which a node forwards each chunk. Allowed: 1 to 10,000, less than `nodes.count`. Default: to all.
    pub fan_out: Option<u64>,
    /// Delay after which a node requests missing chunks from other nodes. Allowed: 10 ms to 1 min. Default: never.
    pub repair: Option<Duration>,
    /// Decoding time per megabyte. A node decodes one message at a time. Allowed: 0 to 10 s. Default: "4 ms", as in
    /// the published benchmarks of the `raptorq` crate.
    pub decode: Option<Duration>,
}

/// Parameters of gossipsub. Source of the defaults: the Ethereum consensus p2p specification.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct GossipsubSpec {
    /// Desired mesh degree, D. Allowed: 1 to 255. Default: 8.
    pub mesh: Option<u64>,
    /// Lower bound of the mesh degree, D_low. Allowed: 1 to mesh. Default: 3/4 of mesh (6 of 8).
    pub mesh_low: Option<u64>,
    /// Upper bound of the mesh degree, D_high. Allowed: mesh to 255. Default: 3/2 of mesh (12 of 8).
    pub mesh_high: Option<u64>,
    /// Minimum number of non-mesh peers to which recent messages are announced at each heartbeat, D_lazy. A quarter of
    /// these peers get them if that is more, and 0 turns announcements off. Allowed: 0 to 255. Default: 6.
    pub lazy: Option<u64>,
    /// Time between heartbeats. Allowed: 10 ms to 1 min. Default: "700 ms".
    pub heartbeat: Option<Duration>,
    /// Number of heartbeats for which a message is announced (mcache_gossip). Allowed: 1 to history_length. Default: 3.
    pub history_gossip: Option<u64>,
    /// Number of heartbeats for which a message can be requested (mcache_len). Allowed: 1 to 255. Default: 6.
    pub history_length: Option<u64>,
    /// Send IDONTWANT to mesh peers on receiving a message, to suppress duplicates (v1.2). Default: true.
    pub idontwant: Option<bool>,
    /// Minimum message size for sending IDONTWANT. Default: "1 KiB".
    pub idontwant_threshold: Option<Size>,
    /// The publisher pushes its own messages to all neighbours, not only to its mesh. For large messages this is slower,
    /// because the copies share one uplink. Default: false.
    pub flood_publish: Option<bool>,
}

const ONE: u64 = 1_000_000;
/// Decoding a megabyte, ns. raptorq's README (`027dd4f`) has 2.1 to 2.3 Gbit/s for 100 to 2,000 symbols, on a Core i5-6600K.
const DECODE_NS: u64 = 4_000_000;

/// The protocol for all topics that have none of their own.
pub(in crate::scenario) fn main(
    context: &Context<'_>,
    spec: Option<&GossipSpec>,
    nodes: u64,
) -> Result<GossipPlan, ScenarioError> {
    let path = "network.gossip";
    ProtocolResolver { context, nodes, main: None }.gossip(path, context.given(path, spec)?)
}

/// The topics whose protocol differs from the main one.
pub(in crate::scenario) fn protocols(
    context: &Context<'_>,
    main: &GossipPlan,
    spec: Option<&ProtocolsSpec>,
    nodes: u64,
) -> Result<Vec<(Topic, GossipPlan)>, ScenarioError> {
    let resolver = ProtocolResolver { context, nodes, main: Some(main) };
    let mut by_topic: Vec<(Topic, GossipPlan)> = Vec::new();
    let mut mesh = main.mesh().cloned();
    for (topic, key, topic_spec) in spec.into_iter().flat_map(ProtocolsSpec::given) {
        let path = format!("network.protocols.{key}");
        let protocol = resolver.gossip(&path, topic_spec)?;
        if let Some(topic_mesh) = protocol.mesh()
            && mesh.get_or_insert_with(|| topic_mesh.clone()) != topic_mesh
        {
            let problem = "all topics share one mesh, but their gossipsub parameters differ";
            let help = "write the same `Gossipsub(...)` everywhere";
            return Err(context.error(&path, problem).help(help));
        }
        if matches!(protocol, GossipPlan::Columns(_)) && !matches!(topic, Topic::Block | Topic::Payload) {
            let problem =
                "columns are for blocks and payloads; other messages cannot be read from a few columns";
            return Err(context.error(&path, problem).help("use `Chunks(...)`, or leave it out"));
        }
        if protocol != *main {
            by_topic.push((topic, protocol));
        }
    }
    let columns = |protocol: &GossipPlan| {
        if let GossipPlan::Columns(columns) = protocol { Some(columns.clone()) } else { None }
    };
    let mut all =
        std::iter::once(main).chain(by_topic.iter().map(|(_, protocol)| protocol)).filter_map(columns);
    if let Some(first) = all.next()
        && let Some(other) = all.find(|layout| *layout != first)
    {
        let problem = format!(
            "a node keeps the same columns for all topics: {} of {} and {} of {} do not go together",
            first.custody, first.columns, other.custody, other.columns
        );
        return Err(context.error("network.protocols", problem));
    }
    Ok(by_topic)
}

/// Checks that the model as a whole suits its protocols.
pub(in crate::scenario) fn check(context: &Context<'_>, model: &Model) -> Result<(), ScenarioError> {
    let network = &model.network;
    let by_topic =
        network.protocols.iter().map(|(topic, protocol)| (format!("network.protocols.{topic:?}"), protocol));
    // With classes of validation, those that execute keep all columns.
    let executes =
        model.chains.iter().any(|chain| chain.consensus.executes() && chain.path.validation.is_empty());
    for (path, protocol) in std::iter::once(("network.gossip".to_owned(), &network.gossip)).chain(by_topic) {
        let GossipPlan::Columns(layout) = protocol else { continue };
        if executes && layout.custody < layout.columns.div_ceil(2) {
            let problem = format!(
                "nodes execute blocks, and {} of {} columns are too few to reconstruct one",
                layout.custody, layout.columns
            );
            let help = format!(
                "let them keep `custody: {}`, let some sample with `chain.validation`, or use `consensus: Broadcast(...)`",
                layout.columns.div_ceil(2)
            );
            return Err(context.error(&path, problem).help(help));
        }
    }
    let mut messages = model.chains.iter().flat_map(|chain| parted(model, chain));
    let Some(message) = messages.find(|message| message.parts > limits::CODED_PARTS_MAX as f64) else {
        return Ok(());
    };
    let path = match *message.gossip == network.gossip {
        true => "network.gossip".to_owned(),
        false => format!("network.protocols.{:?}", message.topic),
    };
    let problem = format!(
        "a message of {} would be cut into {} erasure-coded chunks; at most {} are allowed",
        Size(message.bytes as u64),
        thousands(message.parts as u64),
        thousands(limits::CODED_PARTS_MAX)
    );
    Err(context.error(&path, problem).help("raise `part`, lower `redundancy`, or send less"))
}

struct ProtocolResolver<'a> {
    context: &'a Context<'a>,
    nodes: u64,
    /// The main protocol, once it is resolved.
    main: Option<&'a GossipPlan>,
}

impl ProtocolResolver<'_> {
    fn gossip(&self, path: &str, spec: &GossipSpec) -> Result<GossipPlan, ScenarioError> {
        if let Some(extension) = crate::scenario::extensions::resolve(self.context, path)? {
            return Ok(GossipPlan::External(extension));
        }
        match spec {
            GossipSpec::Flood => Ok(GossipPlan::Flood),
            GossipSpec::Direct => Ok(GossipPlan::Direct),
            GossipSpec::Coded(coded) => self.coded(path, coded).map(GossipPlan::Coded),
            GossipSpec::Gossipsub(gossipsub) => self.gossipsub(path, gossipsub).map(GossipPlan::Gossipsub),
            GossipSpec::Announce(announce) => self.announce(path, announce).map(GossipPlan::Announce),
            GossipSpec::Chunks(chunks_spec) => {
                let chunks = self.count(path, "chunks", chunks_spec.chunks.unwrap_or(64), (2, 4_096))?;
                let needed = chunks_spec.needed.unwrap_or(chunks.into());
                let needed = self.count(path, "needed", needed, (2, chunks.into()))?;
                let over = self.carrier(path, chunks_spec.over)?;
                self.pushed(path, chunks_spec, ChunksPlan { chunks, needed, over })
            }
            GossipSpec::Columns(columns_spec) => {
                let columns = self.count(path, "columns", columns_spec.columns.unwrap_or(128), (2, 1_024))?;
                if columns % 2 == 1 {
                    let problem = format!("{columns} columns cannot be halved; use an even number");
                    return Err(self.context.error(&format!("{path}.columns"), problem));
                }
                let custody = columns_spec.custody.unwrap_or(8.min(columns.into()));
                let custody = self.count(path, "custody", custody, (1, columns.into()))?;
                let over = self.carrier(path, columns_spec.over)?;
                Ok(GossipPlan::Columns(ColumnsPlan { columns, custody, over }))
            }
        }
    }

    /// Chunks that are pushed to all peers, or to few.
    fn pushed(&self, path: &str, spec: &ChunksSpec, chunks: ChunksPlan) -> Result<GossipPlan, ScenarioError> {
        let here = format!("{path}.timeout");
        let Some(peers) = spec.push else {
            if_written(self.context, &here, "without `push`, no chunk is requested from one peer at a time");
            return Ok(GossipPlan::Chunks(chunks));
        };
        if chunks.over.mesh().is_none() {
            let error = self.context.error(&format!("{path}.push"), "`push` needs the mesh of gossipsub");
            return Err(error.help("set `over: Gossipsub`"));
        }
        let timeout_ns = spec.timeout.map_or(200_000_000, |time| time.0);
        let timeout_ns = self.context.between(&here, timeout_ns, (10_000_000, 60_000_000_000), duration)?;
        let peers = self.count(path, "push", peers, (0, limits::MESH_MAX))?;
        Ok(GossipPlan::Segments(chunks, Pushing { peers, timeout_ns }))
    }

    fn count(
        &self,
        path: &str,
        field: &str,
        value: u64,
        (low, high): (u64, u64),
    ) -> Result<u32, ScenarioError> {
        self.context.count_u32(&format!("{path}.{field}"), Some(value), low, high)
    }

    fn share(
        &self,
        path: &str,
        field: &str,
        value: Option<Real>,
        default_ppm: u64,
        low: u64,
    ) -> Result<u64, ScenarioError> {
        let value = value.map_or(default_ppm, |value| value.0);
        self.context.between(&format!("{path}.{field}"), value, (low, ONE), Real)
    }

    /// The protocol that carries the parts of an item.
    fn carrier(&self, path: &str, spec: Option<OverSpec>) -> Result<Box<GossipPlan>, ScenarioError> {
        let main = self.main.map(GossipPlan::carrier);
        let carrier = match (spec, main) {
            (Some(OverSpec::Flood), _) | (None, Some(GossipPlan::Flood)) => GossipPlan::Flood,
            (_, Some(main @ GossipPlan::Gossipsub(_))) => main.clone(),
            _ => GossipPlan::Gossipsub(self.gossipsub(path, &GossipsubSpec::default())?),
        };
        Ok(Box::new(carrier))
    }

    fn announce(&self, path: &str, spec: &AnnounceSpec) -> Result<AnnouncePlan, ScenarioError> {
        let push = match spec.push.unwrap_or(PushSpec::Nobody) {
            PushSpec::Nobody => Unasked::Chosen(0),
            PushSpec::SquareRoot => Unasked::SquareRoot,
            PushSpec::Chosen(many) => {
                Unasked::Chosen(self.count(path, "push", many, (0, limits::DEGREE_MAX))?)
            }
        };
        let timeout_ns = spec.timeout.map_or(60_000_000_000, |time| time.0);
        let bounds = (10_000_000, 3_600_000_000_000);
        let timeout_ns = self.context.between(&format!("{path}.timeout"), timeout_ns, bounds, duration)?;
        let detail = [spec.sketch, spec.lacking, spec.missing];
        if spec.compact == Some(false) {
            for field in ["sketch", "lacking", "missing"] {
                if_written(
                    self.context,
                    &format!("{path}.{field}"),
                    "blocks are not compact; set `compact: true`",
                );
            }
        }
        let compact = if spec.compact.unwrap_or(detail.iter().any(Option::is_some)) {
            Some(CompactPlan {
                sketch_ppm: self.share(path, "sketch", spec.sketch, 34_000, 100)?,
                lacking_ppm: self.share(path, "lacking", spec.lacking, 130_000, 0)?,
                missing_ppm: self.share(path, "missing", spec.missing, 50_000, 100)?,
            })
        } else {
            None
        };
        Ok(AnnouncePlan { push, timeout_ns, compact })
    }

    fn coded(&self, path: &str, spec: &CodedSpec) -> Result<CodedPlan, ScenarioError> {
        let time = |field: &str, value: Option<Duration>, low: u64, high: u64| match value {
            None => Ok(0),
            Some(value) => self.context.between(&format!("{path}.{field}"), value.0, (low, high), duration),
        };
        let redundancy = spec.redundancy.map_or(2_500_000, |r| r.0);
        if redundancy < ONE {
            let problem = format!(
                "{} times the size is less than is needed to reconstruct a message",
                Real(redundancy)
            );
            return Err(self.context.error(&format!("{path}.redundancy"), problem).help("1 to 10"));
        }
        let here = format!("{path}.redundancy");
        let redundancy_ppm = self.context.between(&here, redundancy, (ONE, 10 * ONE), Real)?;
        let fan_out = match spec.fan_out {
            Some(wide) if wide >= self.nodes => {
                let problem = format!(
                    "a node cannot send to {} others in a network of {}",
                    thousands(wide),
                    thousands(self.nodes)
                );
                let help = "use a smaller fan-out, as in Turbine, or omit it so that each relay sends to all nodes, as in Rotor";
                return Err(self.context.error(&format!("{path}.fan_out"), problem).help(help));
            }
            wide => wide.map_or(Ok(0), |wide| self.count(path, "fan_out", wide, (1, 10_000)))?,
        };
        let part = spec.part.map_or(1_400, |size| size.0);
        let set = spec.set.map_or(Ok(0), |set| self.count(path, "set", set, (1, 1_000)))?;
        Ok(CodedPlan {
            redundancy_ppm,
            by_stake: spec.by_stake.unwrap_or(false),
            set,
            part_bytes: self.context.between(&format!("{path}.part"), part, (100, 10_000_000), Size)?,
            fan_out,
            repair_ns: time("repair", spec.repair, 10_000_000, 60_000_000_000)?,
            decode_ns_a_mb: time("decode", spec.decode.or(Some(Duration(DECODE_NS))), 0, 10_000_000_000)?,
        })
    }

    fn gossipsub(&self, path: &str, spec: &GossipsubSpec) -> Result<GossipsubPlan, ScenarioError> {
        let context = self.context;
        let field = |name: &str| format!("{path}.{name}");
        let count = |name: &str, value: Option<u64>, default: u64, low: u64, high: u64| {
            context.count_u32(&field(name), Some(value.unwrap_or(default)), low, high)
        };
        let max = limits::MESH_MAX;
        let mesh = u64::from(count("mesh", spec.mesh, 8, 1, max)?);
        let history = u64::from(count("history_length", spec.history_length, 6, 1, max)?);
        let heartbeat = spec.heartbeat.map_or(700_000_000, |d| d.0);
        let threshold = spec.idontwant_threshold.map_or(1 << 10, |s| s.0);
        Ok(GossipsubPlan {
            mesh: u32::try_from(mesh).unwrap_or(u32::MAX),
            mesh_low: count("mesh_low", spec.mesh_low, (mesh * 3 / 4).max(1), 1, mesh)?,
            mesh_high: count("mesh_high", spec.mesh_high, (mesh * 3).div_ceil(2).min(max), mesh, max)?,
            lazy: count("lazy", spec.lazy, 6, 0, max)?,
            heartbeat_ns: context.between(
                &field("heartbeat"),
                heartbeat,
                (10_000_000, 60_000_000_000),
                duration,
            )?,
            history_gossip: count("history_gossip", spec.history_gossip, 3.min(history), 1, history)?,
            history_length: u32::try_from(history).unwrap_or(u32::MAX),
            idontwant: spec.idontwant.unwrap_or(true),
            idontwant_threshold_bytes: context.between(
                &field("idontwant_threshold"),
                threshold,
                (0, limits::PAYLOAD_MAX_BYTES),
                Size,
            )?,
            flood_publish: spec.flood_publish.unwrap_or(false),
        })
    }
}

pub(super) fn written_protocols(protocols: &[(Topic, GossipPlan)]) -> Node {
    let named = |(topic, protocol): &(Topic, GossipPlan)| (format!("{topic:?}"), written(protocol));
    names(protocols.iter().map(named))
}

/// Only the name: all topics of the mesh share its parameters.
fn written_over(carrier: &GossipPlan) -> Node {
    choice(if *carrier == GossipPlan::Flood { "Flood" } else { "Gossipsub" })
}

fn written_chunks(chunks: &ChunksPlan) -> Group {
    Group::default()
        .with("chunks", whole(chunks.chunks))
        .with("needed", whole(chunks.needed))
        .with("over", written_over(&chunks.over))
}

pub(in crate::scenario) fn written(protocol: &GossipPlan) -> Node {
    match protocol {
        GossipPlan::Flood => choice("Flood"),
        GossipPlan::Direct => choice("Direct"),
        GossipPlan::Coded(coded) => {
            let given = |value: u64, node: Node| (value > 0).then_some(node);
            Group::default()
                .with("redundancy", real(coded.redundancy_ppm))
                .with("by_stake", flag(coded.by_stake))
                .maybe("set", given(coded.set.into(), whole(coded.set)))
                .with("part", quantity(Size(coded.part_bytes)))
                .maybe("fan_out", given(coded.fan_out.into(), whole(coded.fan_out)))
                .maybe("repair", given(coded.repair_ns, quantity(Duration(coded.repair_ns))))
                .with("decode", quantity(Duration(coded.decode_ns_a_mb)))
                .choice("Coded")
        }
        GossipPlan::External(extension) => crate::scenario::extensions::written(extension),
        GossipPlan::Announce(announce) => {
            let push = match announce.push {
                Unasked::SquareRoot => choice("SquareRoot"),
                Unasked::Chosen(0) => choice("Nobody"),
                Unasked::Chosen(many) => with("Chosen", whole(many)),
            };
            let group =
                Group::default().with("push", push).with("timeout", quantity(Duration(announce.timeout_ns)));
            match &announce.compact {
                None => group.with("compact", flag(false)),
                Some(compact) => group
                    .with("compact", flag(true))
                    .with("sketch", real(compact.sketch_ppm))
                    .with("lacking", real(compact.lacking_ppm))
                    .with("missing", real(compact.missing_ppm)),
            }
            .choice("Announce")
        }
        GossipPlan::Chunks(chunks) => written_chunks(chunks).choice("Chunks"),
        GossipPlan::Segments(chunks, pushing) => written_chunks(chunks)
            .with("push", whole(pushing.peers))
            .with("timeout", quantity(Duration(pushing.timeout_ns)))
            .choice("Chunks"),
        GossipPlan::Columns(layout) => Group::default()
            .with("columns", whole(layout.columns))
            .with("custody", whole(layout.custody))
            .with("over", written_over(&layout.over))
            .choice("Columns"),
        GossipPlan::Gossipsub(gossipsub) => Group::default()
            .with("mesh", whole(gossipsub.mesh))
            .with("mesh_low", whole(gossipsub.mesh_low))
            .with("mesh_high", whole(gossipsub.mesh_high))
            .with("lazy", whole(gossipsub.lazy))
            .with("heartbeat", quantity(Duration(gossipsub.heartbeat_ns)))
            .with("history_gossip", whole(gossipsub.history_gossip))
            .with("history_length", whole(gossipsub.history_length))
            .with("idontwant", flag(gossipsub.idontwant))
            .with("idontwant_threshold", quantity(Size(gossipsub.idontwant_threshold_bytes)))
            .with("flood_publish", flag(gossipsub.flood_publish))
            .choice("Gossipsub"),
    }
}

pub(in crate::scenario) fn described(protocol: &GossipPlan) -> String {
    match protocol {
        GossipPlan::Flood => "flood".to_owned(),
        GossipPlan::External(extension) => extension.to_string(),
        GossipPlan::Direct => "sent directly to all nodes by the publisher".to_owned(),
        GossipPlan::Coded(coded) => {
            format!("erasure-coded chunks, {} times the size", Real(coded.redundancy_ppm))
        }
        GossipPlan::Announce(announce) => {
            let compact = if announce.compact.is_some() { ", compact blocks" } else { "" };
            format!("announced first, sent on request{compact}")
        }
        GossipPlan::Chunks(chunks) => format!("{} independently propagated chunks", chunks.chunks),
        GossipPlan::Segments(chunks, pushing) => {
            format!(
                "{} chunks, each pushed to {} peers and pulled by the others",
                chunks.chunks, pushing.peers
            )
        }
        GossipPlan::Columns(layout) => {
            format!("{} columns, of which a node keeps {}", layout.columns, layout.custody)
        }
        GossipPlan::Gossipsub(g) => format!(
            "gossipsub with mesh {} ({} to {}){}",
            g.mesh,
            g.mesh_low,
            g.mesh_high,
            if g.idontwant { ", IDONTWANT" } else { "" }
        ),
    }
}

pub(in crate::scenario) fn warnings(context: &Context<'_>, model: &Model) {
    warn_of_mesh(context, model);
    let network = &model.network;
    let used = network.protocols.iter().filter(|(topic, _)| without_items(model, *topic).is_none());
    let needs_mesh =
        used.map(|(_, protocol)| protocol).chain([&network.gossip]).any(|protocol| protocol.mesh().is_some());
    for (topic, protocol) in &network.protocols {
        let Some(why) = without_items(model, *topic) else { continue };
        let path = format!("network.protocols.{topic:?}");
        if protocol.mesh().is_some() && !needs_mesh || matches!(protocol, GossipPlan::External(_)) {
            context.warn(&path, format!("{why}: only this protocol's own control messages are sent"));
        } else if matches!(network.gossip, GossipPlan::Direct | GossipPlan::Coded(_))
            && !network.skips_neighbours()
        {
            // Whether nodes set timers for forwarding depends on which protocols there are.
            context.warn(&path, why);
        } else if *topic == Topic::Votes && model.chains.iter().any(proposes_again) {
            if_minor(
                context,
                &path,
                &format!("{why}: only the rare reproposals of `consensus.recovers` use this protocol"),
            );
        } else {
            if_written(context, &path, why);
        }
    }
    let columns = |chain: &ChainModel| {
        chain.blobs.as_ref().is_some_and(|blobs| matches!(blobs.sampling, Sampling::Columns(_)))
    };
    if *model.network.gossip_of(Topic::Blobs) != model.network.gossip && model.chains.iter().any(columns) {
        let message = "blobs travel as columns here, which the members of a subnet forward to each other regardless of this setting; \
                       `chain.blobs.columns: 0` sends them whole";
        context.warn("network.protocols.Blobs", message);
    }
    // Without sets, it also rounds each node's share up to whole chunks.
    let is_equal = match &model.nodes.stake {
        StakePlan::Given(stakes) => stakes.iter().all(|stake| *stake == stakes[0]),
        other => *other == StakePlan::Equal,
    };
    if is_equal && matches!(&network.gossip, GossipPlan::Coded(coded) if coded.set > 0) {
        if_minor(
            context,
            "network.gossip.by_stake",
            "all validators have the same stake, so they relay equally anyway",
        );
    }
    compact(context, model);
    losses(context, model);
}

/// Erasure-coded chunks that are lost, or whose relay is offline, are recovered only by repair.
fn losses(context: &Context<'_>, model: &Model) {
    let network = &model.network;
    let loss = super::connections::worst_loss_ppm(network) as f64 / 1e6;
    // Only chains of views send nothing but blocks this way.
    let block_bytes = |chain: &ChainModel| match (&chain.consensus, &chain.workload) {
        (ConsensusPlan::Bft(_), WorkloadPlan::Fill(_)) if chain.building == BuildingPlan::default() => {
            largest_block(model, chain).wire_bytes
        }
        _ => 0.0,
    };
    let bytes = model.chains.iter().map(block_bytes).reduce(f64::min).unwrap_or(0.0);
    let by_topic =
        network.protocols.iter().map(|(topic, protocol)| (format!("network.protocols.{topic:?}"), protocol));
    for (path, protocol) in std::iter::once(("network.gossip".to_owned(), &network.gossip)).chain(by_topic) {
        let GossipPlan::Coded(coded) = protocol else { continue };
        let offline = outages::largest_share(model, coded.by_stake);
        let others = f64::from(model.nodes.count - 1);
        if coded.repair_ns > 0 || decodes(coded, others, bytes, loss, offline) {
            continue;
        }
        let relays = format!("the {:.0} % of its relays that are offline", offline * 100.0);
        let cause = match (loss > 0.0, offline > 0.0) {
            (true, true) => format!("the packet loss and {relays}"),
            (false, true) => relays,
            (_, false) => "the packet loss".to_owned(),
        };
        let message = format!(
            "the erasure coding cannot compensate for {cause}, so some nodes fail to decode a message; raise `redundancy`, or set \
             `repair`"
        );
        context.warn(&super::connections::loss_key(context).filter(|_| loss > 0.0).unwrap_or(path), message);
    }
}

/// Whether a node gets enough chunks, even if it gets three standard deviations fewer than expected.
fn decodes(coded: &CodedPlan, others: f64, bytes: f64, loss: f64, offline: f64) -> bool {
    let redundancy = coded.redundancy_ppm as f64 / 1e6;
    // A chunk passes one relay, or one in each layer of its tree above the last.
    let relays = match f64::from(coded.fan_out) {
        0.0 => 1.0,
        1.0 => others,
        wide => (math::ln(others * (wide - 1.0) + 1.0) / math::ln(wide) - 1.0).ceil().max(1.0),
    };
    let (online, arriving) = (math::pow(1.0 - offline, relays), math::pow(1.0 - loss, relays + 1.0));
    // Chunks that are lost independently: those of a set, or one per relay.
    let chunks = if coded.set > 0 { f64::from(coded.set) * redundancy } else { others.min(256.0) };
    // Relays are drawn without replacement, so the share that is offline is certain once every node is one.
    let undrawn = if relays > 1.0 { 1.0 } else { (1.0 - chunks / others).max(0.0) };
    // A relay's packets are lost one by one.
    let packets = if coded.set > 0 {
        chunks
    } else {
        (bytes * redundancy / coded.part_bytes as f64).clamp(chunks, 4_096.0)
    };
    let variance =
        online * arriving * ((1.0 - arriving) / packets + arriving * (1.0 - online) * undrawn / chunks);
    redundancy * (online * arriving - 3.0 * variance.sqrt()) >= 1.0
}

/// Why nothing is sent under a topic, if so.
fn without_items(model: &Model, topic: Topic) -> Option<&'static str> {
    let slots = || model.chains.iter().filter_map(|chain| chain.consensus.slots());
    let payloads = || slots().filter_map(|slots| slots.payload.as_ref());
    let (is_sent, why) = match topic {
        Topic::Block => return None,
        _ if model
            .chains
            .iter()
            .flat_map(ChainModel::sidecars)
            .any(|sidecar| sidecar.rule.topic.on_the_wire() == topic) =>
        {
            return None;
        }
        Topic::Payload => {
            (payloads().count() > 0, "payloads are part of their blocks, so they propagate as `Block`")
        }
        Topic::AccessList => (
            payloads().any(|payload| payload.access_list_apart),
            "no access list is sent separately from its block or payload",
        ),
        Topic::InclusionList => {
            (slots().any(|slots| slots.inclusion_lists.is_some()), "there are no inclusion lists")
        }
        Topic::Votes => (slots().count() > 0, "no votes are broadcast"),
        Topic::Transactions if model.chains.iter().any(|chain| chain.building.batches.is_some()) => (
            model.chains.iter().any(|chain| gossips(chain) && chain.building.batches.is_none()),
            "`chain.batches` go directly to every node",
        ),
        Topic::Transactions => {
            (model.chains.iter().any(gossips), "no transactions are gossiped; see `workload.delivery`")
        }
        Topic::Proof => (false, "no chain has proofs"),
        Topic::Blobs => (model.chains.iter().any(|chain| chain.blobs.is_some()), "no chain takes blobs"),
    };
    (!is_sent).then_some(why)
}

fn proposes_again(chain: &ChainModel) -> bool {
    matches!(&chain.consensus, ConsensusPlan::Bft(bft) if bft.recovers)
}

pub(super) fn gossips(chain: &ChainModel) -> bool {
    chain.workload.users().is_some_and(|users| users.delivery == Delivery::Gossip)
}

/// Compact blocks rely on transactions that every node has.
fn compact(context: &Context<'_>, model: &Model) {
    for chain in &model.chains {
        let contents = model.network.gossip_of_contents(&chain.consensus);
        let is_compact = matches!(contents, GossipPlan::Announce(announce) if announce.compact.is_some());
        if is_compact && chain.workload.users().is_some() && !gossips(chain) {
            let message = "compact blocks are reconstructed from every node's mempool, but here only upcoming \
                           proposers receive transactions: blocks arrive too early; set `workload.delivery: Gossip`";
            return context.warn("network.gossip", message);
        }
    }
}

fn warn_of_mesh(context: &Context<'_>, model: &Model) {
    let Some(gossip) = model.network.gossip.mesh() else { return };
    if !gossip.idontwant {
        if_written(context, "network.gossip.idontwant_threshold", "idontwant is off");
    }
    if context.written("network.gossip.mesh_high") {
        let message =
            "meshes start with about `mesh` peers, and no node leaves them, so this bound is seldom reached";
        context.warn("network.gossip.mesh_high", crate::scenario::WarningKind::Note.message(message));
    }
    let degree = match &model.network.topology {
        TopologyPlan::RandomRegular { degree } => u64::from(*degree),
        TopologyPlan::ErdosRenyi { mean_degree_milli } => mean_degree_milli / 1_000,
        TopologyPlan::FullMesh => u64::from(model.nodes.count) - 1,
        TopologyPlan::Given { edges, .. } => 2 * edges.len() as u64 / u64::from(model.nodes.count),
    };
    if degree < u64::from(gossip.mesh) {
        let message =
            format!("a mesh of {} cannot be filled: nodes have about {degree} neighbours", gossip.mesh);
        let topology = has_written(context, "network.topology") && !has_written(context, "network.gossip");
        context.warn(if topology { "network.topology" } else { "network.gossip" }, message);
    }
}
