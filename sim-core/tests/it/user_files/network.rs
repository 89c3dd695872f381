//! A network from a node table and a topology file, in a form that tests can compare.

use super::Desk;
use sim_model::model::run::StakePlan;
use sim_model::net::params::TopologyPlan;

#[derive(Debug, PartialEq)]
pub struct Network {
    pub regions: Vec<String>,
    pub stakes: Vec<u64>,
    /// Uplink and downlink in Mbit/s, and CPU speed in percent.
    pub machines: Vec<(u64, u64, u64)>,
    pub edges: Vec<(u32, u32)>,
    pub columns: String,
    pub warnings: String,
}

impl Desk {
    pub fn network(&self, lines: &str) -> Result<Network, String> {
        let (scenario, columns) = self.load_with_columns(lines, &[])?;
        let (nodes, network) = (&scenario.base.nodes, &scenario.base.network);
        let regions = nodes.placed.iter().flat_map(|placed| &placed.regions);
        let classes = nodes.placed.iter().flat_map(|placed| &placed.classes);
        let machines = classes.map(|class| &nodes.hardware[usize::from(*class)].0);
        let of_files =
            scenario.warnings.iter().filter(|w| w.path.starts_with("nodes.") || w.path == "network.latency");
        Ok(Network {
            regions: regions
                .map(|region| network.latency.regions[usize::from(*region)].name.clone())
                .collect(),
            stakes: if let StakePlan::Given(stakes) = &nodes.stake { stakes.to_vec() } else { Vec::new() },
            machines: machines
                .map(|m| (m.up_bps / 1_000_000, m.down_bps / 1_000_000, m.speed_ppm / 10_000))
                .collect(),
            edges: if let TopologyPlan::Given { edges, .. } = &network.topology {
                edges.to_vec()
            } else {
                Vec::new()
            },
            columns,
            warnings: of_files.map(|warning| warning.message.as_str()).collect(),
        })
    }
}

/// A full mesh if `edges` is empty. Machines default to 7 Mbit/s up, 8 Mbit/s down and speed 1.
pub fn try_network(nodes: impl AsRef<[u8]>, edges: impl AsRef<[u8]>) -> Result<Network, String> {
    let topology = if edges.as_ref().is_empty() { "FullMesh" } else { "File(\"edges\")" };
    let hardware = r#"{ "own": (up: "7 Mbit/s", down: "8 Mbit/s", cores: 1) }"#;
    let lines = format!("nodes: (from: \"table\", hardware: {hardware}), network: (topology: {topology})");
    Desk::new().put("table", nodes).put("edges", edges).network(&lines)
}

#[track_caller]
pub fn network(nodes: &str, edges: &str) -> Network {
    try_network(nodes, edges).unwrap_or_else(|error| panic!("{nodes}\n{edges}\n{error}"))
}

#[track_caller]
pub fn assert_refused(nodes: &str, edges: &str, says: &str) {
    assert_says(&try_network(nodes, edges).expect_err(says), says);
}

#[track_caller]
pub fn assert_says(message: &str, part: &str) {
    assert!(message.contains(part), "expected `{part}` in: {message}");
}

pub const LONDON: &str = "eu-west-2";
pub const FRANKFURT: &str = "eu-central-1";
pub const TOKYO: &str = "ap-northeast-1";
pub const SYDNEY: &str = "ap-southeast-2";
