//! Solana's Rotor: one relay per chunk.

use super::reality::within;
use crate::check::{Check, Effort, Finding, Row};
use crate::nets::{Study, arrivals, latency_floor_ns, run};
use anyhow::{Context, Result};
use sim_model::gossip::params::{CodedPlan, GossipPlan};
use sim_model::net::params::TopologyPlan;
use sim_scenario::data;

/// The time until a share of the stake has a block, and the network latency alone.
pub const BY_STAKE: Check = Check {
    name: "rotor-by-stake",
    family: "solana",
    question: "How long after a random leader sends 32 + 32 parts does half, 80, 90 and 95 % of Solana's stake have its block?",
    expected: "70, 144, 196 and 201 ms; straight from the leader it would be 51, 113, 157 and 169 ms",
    source: "qkniep/alpenglow@7e54f03, latency_histogram.png, read to 1 ms (the authors' simulation, WonderProxy's round trips of 2020). It takes \
             round trips for times in one direction, which later versions halve: latencies are doubled here too",
    tolerance: "25 %, as for every median; the round trips are others",
    understood_miss: None,
    run: by_stake,
};

/// One node per validator. All have the same stake, and each region has nodes in proportion to its stake.
const NODES: u32 = 950;
/// A share of the stake, and the time to reach it directly from the leader and over relays, ms.
const PUBLISHED: [(usize, f64, f64); 4] =
    [(50, 51.4, 69.8), (80, 113.4, 143.7), (90, 157.2, 195.7), (95, 168.9, 201.3)];

fn by_stake(effort: Effort) -> Result<Finding> {
    let blocks = effort.pick(40, 200);
    let mut study = Study::new(NODES, TopologyPlan::RandomRegular { degree: 4 });
    (study.latency, study.latency_scale_ppm) = ("aws-2026", 2_000_000);
    (study.payloads, study.payload_bytes) = (blocks, 32 * 995);
    study.gossip = GossipPlan::Coded(CodedPlan {
        redundancy_ppm: 2_000_000,
        by_stake: true,
        set: 32,
        part_bytes: 995,
        fan_out: 0,
        repair_ns: 0,
        decode_ns_a_mb: 0,
    });
    let mut model = study.model()?;
    model.nodes.region_weights = data::region_mix("solana-2025", &model.network.latency)?;
    let record = run(model)?;

    let (mut straight_ns, mut relayed_ns) = ([0; PUBLISHED.len()], [0; PUBLISHED.len()]);
    for (block, arrived) in record.blocks.iter().zip(arrivals(&record)) {
        let leader = record.nodes[block.proposer as usize].region;
        let mut relayed: Vec<u64> =
            arrived.iter().map(|at| at.map_or(u64::MAX, |at| at - block.published_ns)).collect();
        let mut straight: Vec<u64> =
            record.nodes.iter().map(|node| latency_floor_ns(&record.model, leader, node.region)).collect();
        relayed.sort_unstable();
        straight.sort_unstable();
        for (index, (share, ..)) in PUBLISHED.iter().enumerate() {
            let reached = NODES as usize * share / 100;
            straight_ns[index] += straight[reached];
            relayed_ns[index] += *relayed.get(reached).filter(|at| **at < u64::MAX).context("all get it")?;
        }
    }
    let mut finding = Finding::default();
    let sample = format!("{blocks} blocks");
    for (index, (share, straight, relayed)) in PUBLISHED.into_iter().enumerate() {
        for (how, sum_ns, published) in
            [("straight", straight_ns[index], straight), ("over relays", relayed_ns[index], relayed)]
        {
            let mean_ms = sum_ns as f64 / f64::from(blocks) / 1e6;
            let case = format!("{share} % of the stake, {how}");
            finding.rows.push(Row::new(case, mean_ms, within(published, 0.25), "ms", &sample));
        }
    }
    Ok(finding)
}
