//! Cardano's blocks in a measured cluster: headers first, bodies on request.
//!
//! The topology follows the cluster's rule: a node has a partner in each of the other two regions, the next ones
//! in its own, and two farther ones there. Links are bidirectional here, but unidirectional in the cluster.

use super::reality::within;
use crate::check::{Check, Effort, Evidence, Finding, Row};
use crate::nets::{Study, arrivals, machine, run};
use anyhow::{Context, Result};
use sim_model::gossip::params::{ANNOUNCEMENT_BYTES, AnnouncePlan, ForwardRule, GossipPlan, Unasked};
use sim_model::model::run::PlacedPlan;
use sim_model::net::connections::Stack;
use sim_model::net::params::{LatencyTable, LinkDiscipline, Region, TopologyPlan, TransportPlan};
use sim_report::metrics::Quantity;
use std::collections::BTreeSet;

/// How long blocks take to reach the cluster's nodes.
pub const CLUSTER: Check = Check {
    name: "praos-cluster",
    family: "cardano",
    question: "How long after the start of its slot have half, 80, 90 and 96 % of 52 nodes in three regions adopted a block of 89 kB?",
    expected: "0.68, 1.05, 1.07 and 1.08 s, means over 2,277 blocks of a cluster of cardano-node; forging takes 130 ms of that, checking a \
               block 45 ms a node",
    source: "input-output-hk/ouroboros-leios, data/simulation/benchmark-cluster-52 (the authors' simulation with its distance from what was \
             measured; topology, latencies, times of processing)",
    tolerance: "25 %, as for every median",
    understood_miss: None,
    run: cluster,
};

const NODES: u32 = 52;
const REGIONS: u32 = 3;
/// One-way latencies between the regions' machines, us.
const LATENCY_US: [[u64; 3]; 3] = [[175, 45_200, 136_500], [45_200, 215, 100_200], [136_500, 100_200, 150]];
/// From the start of the slot until a block is announced.
const FORGING_NS: u64 = 129_750_000;
/// From a block's arrival until it is adopted and offered.
const CHECKING_NS: u64 = 45_940_000;

fn connections() -> Vec<(u32, u32)> {
    let mut edges = BTreeSet::new();
    let mut connect = |a: u32, b: u32| edges.insert((a.min(b), a.max(b)));
    for node in 0..NODES {
        let (region, place) = (node % REGIONS, node / REGIONS);
        let region_nodes = (NODES - region).div_ceil(REGIONS);
        let farther = if region == 0 { [1, 6, 12] } else { [1, 5, 11] };
        for step in farther {
            connect(node, (place + step) % region_nodes * REGIONS + region);
        }
        for partner in place * REGIONS..((place + 1) * REGIONS).min(NODES) {
            if partner != node {
                connect(node, partner);
            }
        }
    }
    edges.into_iter().collect()
}

fn cluster(effort: Effort) -> Result<Finding> {
    let blocks = effort.pick(30, 300);
    let topology = TopologyPlan::Given { name: "the cluster".to_owned(), edges: connections().into() };
    let mut study = Study::new(NODES, topology);
    (study.payload_bytes, study.payloads, study.interval_ns) = (88_908, blocks, 20_000_000_000);
    study.hardware = vec![(machine(1_000_000_000, 1_000_000_000), 1)];
    study.gossip = GossipPlan::Announce(AnnouncePlan {
        push: Unasked::Chosen(0),
        timeout_ns: 60_000_000_000,
        announcement_bytes: ANNOUNCEMENT_BYTES,
        compact: None,
    });
    let mut model = study.model()?;
    let region = |name: &str| Region { name: name.to_owned(), latitude_mdeg: 0, longitude_mdeg: 0 };
    model.network.latency = LatencyTable {
        name: "the cluster".to_owned(),
        source: CLUSTER.source.to_owned(),
        regions: ["a", "b", "c"].map(region).to_vec(),
        one_way_ns: LATENCY_US.iter().map(|row| row.iter().map(|us| us * 1_000).collect()).collect(),
    };
    model.nodes.region_weights = (0..REGIONS as usize).map(|region| (region, 1)).collect();
    model.nodes.placed = Some(PlacedPlan {
        file: "the cluster".to_owned(),
        regions: (0..NODES).map(|node| (node % REGIONS) as u16).collect(),
        classes: vec![0; NODES as usize].into(),
        others: Default::default(),
    });
    model.network.forward = ForwardRule::AfterHeaderCheck { check_ns: CHECKING_NS };
    // Between two blocks every connection is idle for longer than TCP keeps its window, and so it is before the first.
    model.network.links = LinkDiscipline::MaxMin;
    model.network.transport =
        Some(TransportPlan { is_cold: true, ..TransportPlan::new(Stack::Tcp, 100_000_000) });
    let record = run(model)?;
    let mut finding = Finding::default();
    for (share, seconds) in [(50, 0.684), (80, 1.048), (90, 1.067), (96, 1.084)] {
        let mut sum_ns = 0;
        for (block, arrived) in record.blocks.iter().zip(arrivals(&record)) {
            let mut at: Vec<u64> =
                arrived.iter().map(|at| at.map_or(0, |at| at - block.published_ns)).collect();
            at.sort_unstable();
            let reached = (NODES as usize * share).div_ceil(100) - 1;
            sum_ns += at.get(reached).context("there are so many nodes")? + FORGING_NS + CHECKING_NS;
        }
        let mean_s = sum_ns as f64 / f64::from(blocks) / 1e9;
        let sample = format!("{blocks} blocks");
        let evidence = if share < 90 {
            Evidence::Typical(Quantity::Propagation)
        } else {
            Evidence::Tail(Quantity::Propagation)
        };
        finding.rows.push(
            Row::new(format!("{share} % of the nodes"), mean_s, within(seconds, 0.25), "s", &sample)
                .counts_as(evidence),
        );
    }
    Ok(finding)
}
