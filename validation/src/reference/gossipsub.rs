//! The same messages in Lightcone and in the real `libp2p-gossipsub`, which the program in `validation/gossipsub` runs.

use super::job::{Job, Message, Outcome};
use super::{HEADERS, Links, network, percentiles_ms};
use anyhow::{Context, Result, ensure};
use sim_core::{Changes, Library, Model, Resources, RunRecord, Scenario, Simulation};
use sim_engine::gossip::Dissemination;
use sim_engine::gossip::gossipsub::Gossipsub;
use sim_model::gossip::params::GossipsubPlan;
use sim_model::kernel::NodeId;
use std::fs::{self, File};
use std::path::Path;
use std::process::Command;

/// The send buffer of a connection in quinn, which rust-libp2p does not change.
pub const SEND_BUFFER_BYTES: u64 = 10_000_000;
const BUFFER_MS: u64 = 100;
const VALIDATION_MS: u64 = 1;
/// The peers of a node.
const PEERS: u32 = 20;
/// The variable that names the program.
const PROGRAM: &str = "LIGHTCONE_GOSSIPSUB";
/// Everything that the program's results depend on, apart from its job.
const SOURCES: [&str; 4] = [
    include_str!("quic.rs"),
    include_str!("../../gossipsub/src/node.rs"),
    include_str!("../../gossipsub/src/muxer.rs"),
    include_str!("../../gossipsub/Cargo.lock"),
];

/// A network with Ethereum's parameters of gossipsub, and its load.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    /// The access links.
    pub links: Links,
    /// The number of nodes.
    pub nodes: u32,
    /// The size of a message.
    pub kilobytes: usize,
    /// A node publishes this many messages at once, and a node's time is that of its last.
    pub burst: usize,
    /// The size of the messages of a second topic, which are published at the same times by other nodes.
    pub beside_kilobytes: Option<usize>,
    /// The share of packets that is lost.
    pub loss: f64,
    /// The time between publications.
    pub interval_ms: u64,
    /// This many publications warm the connections up, and as many are measured.
    pub messages: u32,
    /// It determines the graph, the regions and the publishers.
    pub seed: u64,
}

/// The median and the p95 of the measured arrival times in ms, and the duplicates per node and message.
pub type Figures = [f64; 3];

impl Case {
    /// Single messages that do not overlap. Larger ones get fewer nodes, so that the reference stays affordable.
    pub fn new(links: Links, kilobytes: usize) -> Self {
        let (nodes, messages, interval_ms) = match kilobytes {
            ..100 => (300, 8, 6_000),
            100..500 => (200, 6, 12_000),
            500..2_000 => (100, 4, 24_000),
            2_000..8_000 => (60, 3, 48_000),
            _ => (50, 2, 96_000),
        };
        let loss = if links == Links::Mixed { 0.001 } else { 0.0 };
        Self {
            links,
            nodes,
            kilobytes,
            burst: 1,
            beside_kilobytes: None,
            loss,
            interval_ms,
            messages,
            seed: 0,
        }
    }

    /// Its scenario.
    pub fn text(&self) -> String {
        let Self { nodes, loss, interval_ms, messages, seed, burst, .. } = *self;
        let gossip = if burst == 1 { "Gossipsub()".to_owned() } else { format!("Chunks(chunks: {burst})") };
        let broadcast =
            |kilobytes| format!(r#"Broadcast(payload: "{kilobytes} kB", interval: "{interval_ms} ms")"#);
        let beside = self
            .beside_kilobytes
            .map(|kilobytes| format!(r#"(name: "beside", consensus: {})"#, broadcast(kilobytes)));
        format!(
            r#"(version: 2, base: "broadcast", seed: {seed}, run: (blocks: {messages}, warm_up: {messages}),
              nodes: (count: {nodes}, regions: "ethereum-2026", hardware: {}),
              network: (links: MaxMin, topology: RandomRegular(degree: {PEERS}), gossip: {gossip}, forward: AfterHeaderCheck(check: "{VALIDATION_MS} ms"),
                connections: (transport: Quic, cold: true, clients: {{ "rust-libp2p": 1 }}, buffer: "{BUFFER_MS} ms", loss: {loss}, headers: {HEADERS})),
              consensus: {}, chains: [{}])"#,
            self.links.hardware(),
            broadcast(self.kilobytes * burst),
            beside.unwrap_or_default(),
        )
    }

    /// Its model, with `path=value` changes.
    ///
    /// # Errors
    /// The case is not a valid scenario.
    pub fn model(&self, set: &[&str]) -> Result<Model> {
        let changes =
            Changes { set: set.iter().map(|change| (*change).to_owned()).collect(), ..Changes::default() };
        Ok(Scenario::parse(&self.text(), Path::new("case.ron"), &Library::default(), &changes)?.base)
    }

    /// The network and the messages of one of its runs, for the reference.
    ///
    /// # Errors
    /// The graph cannot be built.
    pub fn job(&self, record: &RunRecord) -> Result<Job> {
        let gossip = record.model.network.gossip.mesh().context("a case has a mesh")?;
        let mut messages = Vec::new();
        for block in &record.blocks {
            let kilobytes = self.beside_kilobytes.filter(|_| block.chain == 1).unwrap_or(self.kilobytes);
            let (publisher, topic) = (block.proposer as usize, block.chain as usize);
            let message = Message { at_ns: block.published_ns, publisher, topic, bytes: kilobytes * 1_000 };
            messages.extend(std::iter::repeat_n(message, self.burst));
        }
        messages.sort_by_key(|message| message.at_ns);
        let (network, meshes) = (network(record, BUFFER_MS, self.loss)?, meshes(&record.model, gossip)?);
        let is_meshed = |([a, b], _): &([usize; 2], _)| meshes[*a].contains(&(*b as u32));
        Ok(Job {
            first_mesh: Some(network.edges.iter().map(is_meshed).collect()),
            network,
            // Lightcone forwards chunks without a check.
            validation_ns: if self.burst == 1 { VALIDATION_MS * 1_000_000 } else { 0 },
            mesh: [gossip.mesh_low, gossip.mesh, gossip.mesh_high].map(|degree| degree as usize),
            lazy: gossip.lazy as usize,
            heartbeat_ns: gossip.heartbeat_ns,
            history: [gossip.history_gossip, gossip.history_length].map(|beats| beats as usize),
            send_buffer_bytes: SEND_BUFFER_BYTES,
            end_ns: messages.last().map_or(0, |message| message.at_ns)
                + self.interval_ms.max(12_000) * 1_000_000,
            messages,
            seed: self.seed,
        })
    }

    /// The figures of a run. Times are those of the first topic.
    ///
    /// # Errors
    /// A message did not arrive.
    pub fn simulated(&self, record: &RunRecord) -> Result<Figures> {
        let rows = record.node_blocks.iter().map(|row| (row, &record.blocks[row.block as usize]));
        let measured = rows.filter(|(_, block)| block.measured && block.chain == 0);
        let times = measured.map(|(row, block)| Some(row.arrived_ns? - block.published_ns));
        let duplicates = record.nodes.iter().map(|node| node.duplicates).sum();
        self.figures(times.collect(), duplicates, record.blocks.len() * self.burst)
    }

    /// The same in the reference.
    ///
    /// # Errors
    /// A message did not arrive.
    pub fn real(&self, job: &Job, outcome: &Outcome) -> Result<Figures> {
        let first = job.messages.iter().zip(&outcome.delays_ns).filter(|(message, _)| message.topic == 0);
        let first: Vec<&Vec<Option<u64>>> = first.map(|(_, delays)| delays).collect();
        let measured = first.chunks(self.burst).skip(self.messages as usize).take(self.messages as usize);
        let last = |burst: &[&Vec<Option<u64>>], node: usize| {
            burst.iter().try_fold(0, |last, delays| Some(delays[node]?.max(last)))
        };
        let times = measured.flat_map(|burst| (0..self.nodes as usize).map(move |node| last(burst, node)));
        self.figures(times.collect(), outcome.duplicates.iter().sum(), job.messages.len())
    }

    fn figures(&self, times_ns: Option<Vec<u64>>, duplicates: u64, messages: usize) -> Result<Figures> {
        let [median, p95] =
            percentiles_ms(times_ns.with_context(|| format!("a message did not arrive: {self:?}"))?);
        Ok([median, p95, duplicates as f64 / (messages as f64 * f64::from(self.nodes))])
    }
}

/// By node: the mesh with which a run of a model starts.
fn meshes(model: &Model, gossip: &GossipsubPlan) -> Result<Vec<Vec<u32>>> {
    let mut meshes = vec![Vec::new(); model.nodes.count as usize];
    Simulation::with_dissemination(model.clone(), &Resources::default(), |fabric| {
        let mut started = Gossipsub::new(gossip.clone(), fabric);
        started.start(&mut fabric.clone());
        for (node, mesh) in (0..).map(NodeId).zip(&mut meshes) {
            started.mesh_of(node, &mut |peer| mesh.push(peer));
        }
        started
    })?;
    Ok(meshes)
}

/// Runs a job in the reference. Outcomes are kept in `folder`, because they take most of the time and do not depend on the model.
///
/// # Errors
/// The program is not named, or it failed.
pub fn run(job: &Job, folder: &Path) -> Result<Outcome> {
    let text = serde_json::to_string(job)?;
    let key =
        alloy_primitives::hex::encode(&alloy_primitives::keccak256(text.clone() + &SOURCES.concat())[..16]);
    let [input, output] = ["job", "outcome"].map(|what| folder.join(format!("gossipsub-{key}-{what}.json")));
    if let Some(outcome) = fs::read(&output).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok()) {
        return Ok(outcome);
    }
    let program =
        std::env::var_os(PROGRAM).with_context(|| format!("{PROGRAM} is not set: run `.ci/gossipsub`"))?;
    fs::create_dir_all(folder)?;
    fs::write(&input, text)?;
    let result = Command::new(program).stdin(File::open(&input)?).output()?;
    ensure!(result.status.success(), "{}: {}", input.display(), String::from_utf8_lossy(&result.stderr));
    fs::write(output, &result.stdout)?;
    Ok(serde_json::from_slice(&result.stdout)?)
}
