//! The network as the simulation reads it.

use crate::consensus::params::ConsensusPlan;
use crate::gossip::params::{ColumnsPlan, ForwardRule, GossipPlan};
use crate::keys::units::Share;
use crate::keys::{Declared, Settings};
use crate::net::connections::ConnectionsPlan;
use crate::net::hosts::{HostModel, HostRule};
use crate::net::message::Topic;
use crate::net::params::{JitterPlan, LatencyTable, LinkDiscipline, TopologyPlan, TransportPlan};
use serde::{Deserialize, Serialize};

/// The links, the peer graph and the dissemination protocols.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[serde(deny_unknown_fields)]
#[settings(NetworkKeys)]
pub struct NetworkModel {
    /// One-way base latencies between regions.
    pub latency: LatencyTable,
    /// Multiplier for every base latency in the table.
    #[key(latency_scale: Factor, range = "0.001..=1000")]
    #[cost(Latency)]
    pub latency_scale_ppm: u64,
    /// Random part of the latency.
    pub jitter: JitterPlan,
    /// Multiplier for the upload and download bandwidth of every hardware class.
    #[key(bandwidth: Factor, range = "0.001..=1000")]
    #[cost(Bandwidth, Capacity)]
    pub bandwidth_scale_ppm: u64,
    /// How messages share the access links.
    #[key]
    pub links: LinkDiscipline,
    /// Connection overheads on top of bandwidth and latency.
    #[serde(default)]
    pub connections: ConnectionsPlan,
    /// The peer graph.
    pub topology: TopologyPlan,
    /// The default dissemination protocol.
    pub gossip: GossipPlan,
    /// Topics with a different dissemination protocol.
    #[serde(default)]
    pub protocols: Vec<(Topic, GossipPlan)>,
    /// How a node validates a block before forwarding it.
    #[key]
    pub forward: ForwardRule,
    /// Congestion control, and the clients that run on top of it. It needs the link model `MaxMin`.
    #[serde(default)]
    pub transport: Option<TransportPlan>,
    /// Whether messages that their receivers do not need are counted instead of delivered. This needs `MaxMin` too.
    #[serde(default)]
    pub counts_redundant: bool,
    /// An approximation that saves CPU time where many streams saturate links: their rates stay as they are while their sum is this
    /// close to the link's bandwidth, above or below. With 0.1, a run with 21 blobs on 200 nodes has 42 % fewer events, and at p95 its blocks
    /// arrive 2 % sooner and are verified 0.5 % sooner (12 paired seeds against a tolerance of 0). A few long streams that begin
    /// together can be off by the whole tolerance, however many seeds there are, so do not use it to measure smaller effects.
    /// It needs `links: MaxMin`.
    #[key(sharing_tolerance: Share, default = 0, omit_default, range = "0..=0.2")]
    #[serde(default)]
    pub sharing_tolerance_ppm: u64,
}

impl NetworkModel {
    /// Refuses settings that contradict each other.
    pub fn check(&self) -> Result<(), String> {
        if (self.transport.is_some() || self.counts_redundant) && !self.links.shares_both_ends() {
            return Err("`transport` and `counts_redundant` need the link model `MaxMin`".to_owned());
        }
        let tolerance = NetworkKeys::table().key("sharing_tolerance");
        tolerance
            .check(Share(self.sharing_tolerance_ppm))
            .map_err(|problem| format!("`sharing_tolerance_ppm`: {problem}"))?;
        Ok(())
    }

    /// The limit that the scenario has set on the window of every connection, bytes.
    pub fn window_bytes(&self) -> Option<u64> {
        self.transport.map(|transport| transport.window_bytes).filter(|bytes| *bytes > 0)
    }

    /// The dissemination protocol of a topic.
    pub fn gossip_of(&self, topic: Topic) -> &GossipPlan {
        self.gossip.or_of(topic, &self.protocols)
    }

    /// The dissemination protocol of block contents, whether in blocks or in separate payloads.
    pub fn gossip_of_contents(&self, consensus: &ConsensusPlan) -> &GossipPlan {
        self.gossip_of(consensus.contents_topic())
    }

    /// Whether a block may never reach a node although no node fails: its packets can be lost, an extension carries it, or a
    /// host that pauses requests its chunks after the peers' caches have dropped them.
    pub fn loses_blocks(&self, contents: Topic, host: &HostModel) -> bool {
        let has_class_loss =
            self.transport.is_some_and(|transport| transport.class_loss.iter().any(Option::is_some));
        let is_lossy = self.connections.loss_ppm > 0 || has_class_loss;
        [Topic::Block, contents].into_iter().any(|topic| match self.gossip_of(topic) {
            GossipPlan::Coded(_) => is_lossy,
            GossipPlan::Segments(..) => host.any(HostRule::pauses),
            other => matches!(other, GossipPlan::External(_)),
        })
    }

    /// Whether the protocols of all topics meet a condition.
    pub fn all_protocols(&self, are: fn(&GossipPlan) -> bool) -> bool {
        self.protocols.iter().map(|(_, protocol)| protocol).chain([&self.gossip]).all(are)
    }

    /// Whether every protocol sends to any node instead of to neighbours, so that no node forwards a whole block.
    pub fn skips_neighbours(&self) -> bool {
        self.all_protocols(|protocol| matches!(protocol, GossipPlan::Direct | GossipPlan::Coded(_)))
    }

    /// The column parameters, if blocks or payloads propagate as columns.
    pub fn columns(&self) -> Option<&ColumnsPlan> {
        self.gossip.columns_among(&self.protocols)
    }
}
