//! The floods of the table, and those with a closed form.

use anyhow::{Context, Result};
use sim_core::Model;
use std::fmt::Write;
use std::path::Path;
use validation::reference::packets::{Load, Network};
use validation::reference::{Case, HEADERS, Links, simulate};

/// The one-way latency between all nodes of a closed form.
const UNIFORM_LATENCY_NS: u64 = 20_000_000;

/// A network and its messages, apart from the seed.
pub struct Flood {
    pub name: &'static str,
    case: Case,
    /// The uplink and downlink of every node of a closed form.
    uniform_bps: Option<[u64; 2]>,
}

/// There is no random loss, because neither of the other simulators models the loss of packets.
pub const FLOODS: [Flood; 7] = [
    Flood::new("10 kB, 40 nodes, even links", 10, 40, 6, Links::Even),
    Flood::new("100 kB, 40 nodes, even links", 100, 40, 6, Links::Even),
    Flood::new("500 kB, 40 nodes, fast links", 500, 40, 6, Links::Fast),
    Flood::new("2 MB, 30 nodes, even links", 2_000, 30, 4, Links::Even),
    Flood::new("2 MB, 30 nodes, mixed links", 2_000, 30, 4, Links::Mixed),
    Flood::new("100 kB, 300 nodes, mixed links", 100, 300, 6, Links::Mixed),
    Flood::new("10 kB, 1,000 nodes, mixed links", 10, 1_000, 6, Links::Mixed),
];

/// Each with the bandwidth that a transfer gets at its bottleneck.
pub const CLOSED_FORMS: [(Flood, u64); 3] = [
    (Flood::uniform("one transfer, limited by the uplink", 2, [20_000_000, 50_000_000]), 20_000_000),
    (Flood::uniform("one transfer, limited by the downlink", 2, [50_000_000, 20_000_000]), 20_000_000),
    (Flood::uniform("two transfers that share an uplink", 3, [20_000_000, 50_000_000]), 10_000_000),
];

impl Flood {
    const fn new(name: &'static str, kilobytes: usize, nodes: u32, degree: u32, links: Links) -> Self {
        let case = Case { graph: (nodes, degree), messages: 4, ..Case::flood(links, kilobytes, 0.0, 0) };
        Self { name, case, uniform_bps: None }
    }

    /// Messages of 2 MB in a full mesh of equal nodes.
    const fn uniform(name: &'static str, nodes: u32, links_bps: [u64; 2]) -> Self {
        Self { uniform_bps: Some(links_bps), ..Self::new(name, 2_000, nodes, nodes - 1, Links::Even) }
    }

    pub fn named(name: &str) -> Result<Self> {
        let mut all = FLOODS.into_iter().chain(CLOSED_FORMS.map(|(flood, _)| flood));
        all.find(|flood| flood.name == name).with_context(|| format!("there is no flood `{name}`"))
    }

    /// The number of messages, including those that warm up, and of nodes.
    pub fn shape(&self) -> (usize, usize) {
        (2 * self.case.messages as usize, self.case.graph.0 as usize)
    }

    /// The size of a message with the headers of its packets.
    fn wire_bytes(&self) -> u64 {
        (self.case.kilobytes as f64 * 1e3 * (1.0 + HEADERS)).round() as u64
    }

    /// The time that a message of a closed form takes at this bandwidth.
    pub fn transfer_ns(&self, bps: u64) -> f64 {
        UNIFORM_LATENCY_NS as f64 + self.wire_bytes() as f64 * 8e9 / bps as f64
    }

    /// Lightcone's input, with `network.connections` changed by `set`.
    pub fn model(&self, seed: u64, set: &[&str]) -> Result<Model> {
        let mut model = Case { seed, ..self.case }.model(set)?;
        if let Some([up_bps, down_bps]) = self.uniform_bps {
            model.network.latency.one_way_ns.iter_mut().for_each(|row| row.fill(UNIFORM_LATENCY_NS));
            for (class, _) in &mut model.nodes.hardware {
                (class.up_bps, class.down_bps) = (up_bps, down_bps);
            }
        }
        Ok(model)
    }

    /// The reference's input: the network and the publishers of Lightcone's run.
    pub fn packets(&self, seed: u64) -> Result<(Network, Load)> {
        self.case.packets(&simulate(&self.model(seed, &[])?)?)
    }

    /// Writes the same to a file for the other simulators.
    pub fn write(&self, seed: u64, path: &Path) -> Result<()> {
        let (network, load) = self.packets(seed)?;
        let (messages, nodes) = self.shape();
        let mut neighbours = vec![Vec::new(); nodes];
        for ([a, b], [from_a_ns, from_b_ns]) in network.edges {
            neighbours[a].push(format!("{b} {from_a_ns}"));
            neighbours[b].push(format!("{a} {from_b_ns}"));
        }
        let mut text = format!("{nodes} {messages} {} {}\n", self.wire_bytes(), load.interval_ns);
        for ([up_bps, down_bps], own) in network.links_bps.iter().zip(neighbours) {
            writeln!(text, "{up_bps} {down_bps} {} {}", own.len(), own.join(" "))?;
        }
        let publishers: Vec<_> = load.publishers.iter().map(usize::to_string).collect();
        writeln!(text, "{}", publishers.join(" "))?;
        std::fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
    }
}
