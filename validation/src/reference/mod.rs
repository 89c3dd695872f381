//! The packet-level references: the same messages on the same network, in Lightcone and over a real QUIC stack.

pub mod gossipsub;
pub mod job;
pub mod packets;
pub mod quic;

use anyhow::{Context, Result};
use packets::{Load, Network};
use sim_core::{Changes, Library, Model, Monitor, RunRecord, Scenario, run_models};
use std::num::NonZeroUsize;
use std::path::Path;

/// The bytes on a link per byte of a stream, less 1: a frame of 1,494 bytes carries about 1,415.
pub const HEADERS: f64 = 0.056;

/// The access links of a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Links {
    /// 1 Gbit/s.
    Fast,
    /// 50 Mbit/s.
    Even,
    /// 15 Mbit/s up and 50 down.
    Slow,
    /// 40 % fast and 60 % slow, with publishers on fast links.
    Mixed,
}

impl Links {
    /// The value of `nodes.hardware`, and the stake that selects the publishers.
    fn hardware(self) -> String {
        let only = |up: u32, down: u32| {
            format!(r#"{{ "own": (up: "{up} Mbit/s", down: "{down} Mbit/s", cores: 4) }}"#)
        };
        match self {
            Self::Fast => only(1_000, 1_000),
            Self::Even => only(50, 50),
            Self::Slow => only(15, 50),
            Self::Mixed => r#"{ "datacenter": 40, "home-staker": 60 }, stake: ByHardware({ "datacenter": 1, "home-staker": 0 })"#.to_owned(),
        }
    }
}

/// A network and its load.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    /// The access links.
    pub links: Links,
    /// The number of nodes, and of each node's neighbours.
    pub graph: (u32, u32),
    /// The size of a message.
    pub kilobytes: usize,
    /// The share of packets that is lost.
    pub loss: f64,
    /// The links' buffers.
    pub buffer_ms: u64,
    /// A message consists of this many chunks.
    pub chunks: usize,
    /// Mesh gossip with IDONTWANT instead of a flood.
    pub idontwant: bool,
    /// The time between messages.
    pub interval_ms: u64,
    /// This many messages warm the connections up, and as many are measured.
    pub messages: u32,
    /// It determines the graph, the regions, the publishers and the losses.
    pub seed: u64,
}

impl Case {
    /// A flood of messages that do not overlap.
    pub const fn flood(links: Links, kilobytes: usize, loss: f64, seed: u64) -> Self {
        let (graph, messages) = if kilobytes < 1_000 { ((40, 6), 8) } else { ((30, 4), 4) };
        let (buffer_ms, interval_ms) = (100, if kilobytes < 4_000 { 24_000 } else { 96_000 });
        Self {
            links,
            graph,
            kilobytes,
            loss,
            buffer_ms,
            chunks: 1,
            idontwant: false,
            interval_ms,
            messages,
            seed,
        }
    }

    /// Whether its messages overlap.
    pub fn is_burst(&self) -> bool {
        self.interval_ms < 1_000
    }

    /// Its model, with `network.connections` changed by `set`.
    ///
    /// # Errors
    /// The case is not a valid scenario.
    pub fn model(&self, set: &[&str]) -> Result<Model> {
        let Self {
            graph: (nodes, degree),
            kilobytes,
            loss,
            buffer_ms,
            chunks,
            interval_ms,
            messages,
            seed,
            ..
        } = *self;
        let hardware = self.links.hardware();
        let gossip = match (self.idontwant, chunks) {
            (true, _) => format!("Gossipsub(mesh: {degree}, mesh_low: {degree}, lazy: 0)"),
            (false, 1) => "Flood".to_owned(),
            (false, _) => format!("Chunks(chunks: {chunks}, over: Flood)"),
        };
        let text = format!(
            r#"(version: 2, base: "broadcast", seed: {seed}, run: (blocks: {messages}, warm_up: {messages}),
              nodes: (count: {nodes}, regions: "ethereum-2026", hardware: {hardware}),
              network: (links: MaxMin, topology: RandomRegular(degree: {degree}), gossip: {gossip},
                connections: (transport: Quic, buffer: "{buffer_ms} ms", loss: {loss}, headers: {HEADERS})),
              consensus: Broadcast(payload: "{kilobytes} kB", interval: "{interval_ms} ms"))"#
        );
        let set = set.iter().map(|change| format!("network.connections.{change}")).collect();
        let changes = Changes { set, ..Changes::default() };
        Ok(Scenario::parse(&text, Path::new("case.ron"), &Library::default(), &changes)?.base)
    }

    /// The network and the messages of one of its runs, for the reference.
    ///
    /// # Errors
    /// The graph cannot be built.
    pub fn packets(&self, record: &RunRecord) -> Result<(Network, Load)> {
        let network = network(record, self.buffer_ms, self.loss)?;
        let publishers =
            record.blocks.iter().take(2 * self.messages as usize).map(|block| block.proposer as usize);
        // Lightcone's connections start warm. Overlapping messages on cold ones leave a backlog that outlasts the warm-up.
        let primers = if self.is_burst() { 8 } else { 0 };
        let load = Load {
            publishers: publishers.clone().take(primers).chain(publishers).collect(),
            primers,
            interval_ns: self.interval_ms * 1_000_000,
            chunks: self.chunks,
            chunk_bytes: self.kilobytes * 1_000 / self.chunks,
            idontwant: self.idontwant,
        };
        Ok((network, load))
    }
}

/// The graph and the links of a run.
fn network(record: &RunRecord, buffer_ms: u64, loss: f64) -> Result<Network> {
    let (model, nodes) = (&record.model, &record.nodes);
    let graph = sim_engine::simulation::graph::build(model)?;
    let latency = |from: usize, to: usize| {
        model.network.latency.one_way_ns[nodes[from].region as usize][nodes[to].region as usize]
    };
    let edges = (0..nodes.len())
        .flat_map(|a| graph.neighbours(a as u32).iter().map(move |b| (a, *b as usize)))
        .filter(|(a, b)| a < b)
        .map(|(a, b)| ([a, b], [latency(a, b), latency(b, a)]));
    let classes = nodes.iter().map(|node| &model.nodes.hardware[node.class as usize].0);
    Ok(Network {
        links_bps: classes.map(|class| [class.up_bps, class.down_bps]).collect(),
        edges: edges.collect(),
        buffer_ns: buffer_ms * 1_000_000,
        loss,
        reno: false,
    })
}

/// Runs a model.
///
/// # Errors
/// The run failed.
pub fn simulate(model: &Model) -> Result<RunRecord> {
    Ok(run_models(std::slice::from_ref(model), NonZeroUsize::MIN, &Monitor::new(1))?.remove(0))
}

/// The median and the p95 of the arrival times of a run's measured messages, ms.
///
/// # Errors
/// A message did not arrive.
pub fn simulated_ms(record: &RunRecord) -> Result<[f64; 2]> {
    let measured = record.node_blocks.iter().map(|row| (row, &record.blocks[row.block as usize]));
    let times = measured
        .filter(|(_, block)| block.measured)
        .map(|(row, block)| Some(row.arrived_ns? - block.published_ns));
    Ok(percentiles_ms(times.collect::<Option<_>>().context("a message did not arrive")?))
}

/// The same in the reference, for the later half of the messages that follow the primers.
///
/// # Errors
/// See [`packets::run`].
pub fn reference_ms(network: &Network, load: &Load, seed: u64) -> Result<[f64; 2]> {
    Ok(percentiles_ms(
        packets::run(network, load, seed)?[(load.publishers.len() + load.primers) / 2..].concat(),
    ))
}

/// The median and the p95 of at least one time, ms.
pub fn percentiles_ms(mut times_ns: Vec<u64>) -> [f64; 2] {
    times_ns.sort_unstable();
    [50, 95].map(|percent| times_ns[times_ns.len() * percent / 100] as f64 / 1e6)
}
