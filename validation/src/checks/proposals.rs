//! The three proposals for dissemination against the gains that their authors published.

use super::libp2p::shadow_network;
use super::reality::{SHADOW_STACK, Wires, crawled, duplicates, mainnet_gossip, study, vac_network, within};
use crate::check::{Check, Effort, Evidence, Expected, Finding, Row};
use crate::nets::{ENDLESS_BPS, machine, run};
use crate::reference::simulated_ms;
use anyhow::Result;
use serde_json::{Value, json};
use sim_core::RunRecord;
use sim_core::extension::ExtensionPlan;
use sim_model::gossip::params::GossipPlan;
use sim_model::model::run::StakePlan;
use sim_model::net::connections::Stack;
use sim_model::net::params::{LinkDiscipline, TransportPlan};

/// Each proposal against gossipsub v1.2 on the same network.
pub const GAINS: Check = Check {
    name: "reality-proposals",
    family: "reality",
    question: "What do `MeshAnnounce`, `Preamble` and `Rlnc` gain over gossipsub, on the networks of their publications?",
    expected: "announcing to 7 of 8 peers saves 87 and 57 % of the duplicates of 128 and 1,024 KiB, and 80 % in a burst of 32 messages, \
               which then arrives within 4 s. PREAMBLE saves 39 and 85 % of the duplicates of 200 and 1,000 kB, and the last node \
               takes 1.13 and 0.72 times as long. Network coding takes 0.42 times as long in its author's model of 1 MB, and its \
               median took 1.37 times as long on a devnet with blocks of 2.5 MB",
    source: "ethresear.ch 21893; vac.dev, 12 August 2025 (read off its figures); ethresear.ch 21370, and ethpandaops/xatu-data at \
             320cc078, analysis/prysm-rlnc",
    tolerance: "25 % of each saving or ratio",
    understood_miss: Some(
        "the published prototype of PREAMBLE had neither that message nor its timeouts. The author's model of network coding sends \
         more chunks to each peer, and the devnet's bandwidth and CPU times were not published",
    ),
    run: gains,
};

fn proposal(name: &str, parameters: Value) -> GossipPlan {
    GossipPlan::External(ExtensionPlan::new(name, 1, parameters))
}

fn saving(case: &str, [base, proposed]: &[RunRecord; 2], expected: f64) -> Row {
    let saved = 100.0 * (1.0 - duplicates(proposed) / duplicates(base));
    Row::new(
        format!("{case}: duplicates saved"),
        saved,
        within(expected, 0.25),
        "%",
        format!("{} messages", proposed.blocks.len()),
    )
    .counts_as(Evidence::Other)
}

fn announcing(effort: Effort) -> Result<Vec<Row>> {
    let announce =
        proposal("MeshAnnounce", json!({ "announce": 7, "timeout": "1 s", "heartbeat": "1500 ms" }));
    let mut rows = Vec::new();
    for (count, kibibytes, expected) in
        [(1, 128, 87.0), (1, 1_024, 57.0), (32, 128, 80.0)].into_iter().take(effort.pick(1, 3))
    {
        let run = |gossip: &GossipPlan| {
            let mut model = shadow_network(kibibytes * 1_024, count, gossip.clone(), 1_000_000)?;
            // One node publishes the whole burst.
            model.nodes.stake =
                StakePlan::Given((0..model.nodes.count).map(|node| u64::from(node == 0)).collect());
            Wires::cold(SHADOW_STACK)?.run(model)
        };
        let (case, runs) =
            (format!("MeshAnnounce, {count} x {kibibytes} KiB"), [run(&mainnet_gossip())?, run(&announce)?]);
        rows.push(saving(&case, &runs, expected));
        if count > 1 {
            let p95_s = simulated_ms(&runs[1])?[1] / 1e3;
            rows.push(
                Row::new(format!("{case}: p95"), p95_s, Expected::AtMost(4.0), "s", "one burst")
                    .counts_as(Evidence::Other),
            );
        }
    }
    Ok(rows)
}

fn preambles(effort: Effort) -> Result<Vec<Row>> {
    let (mut rows, messages) = (Vec::new(), effort.pick(2, 10));
    for (kilobytes, saved, ratio) in
        [(1_000, 85.0, 0.72), (200, 39.0, 1.13)].into_iter().take(effort.pick(1, 2))
    {
        let base = vac_network(1_500, kilobytes, messages)?;
        let mut proposed = base.clone();
        proposed.network.gossip = proposal("Preamble", json!({ "heartbeat": "1 s" }));
        let wires = Wires::cold(SHADOW_STACK)?;
        let (case, runs) = (format!("Preamble, {kilobytes} kB"), [wires.run(base)?, wires.run(proposed)?]);
        let time_ratio = super::reality::last_node_s(&runs[1])? / super::reality::last_node_s(&runs[0])?;
        rows.push(saving(&case, &runs, saved));
        rows.push(
            Row::new(
                format!("{case}: last node"),
                time_ratio,
                within(ratio, 0.25),
                "x",
                format!("{messages} messages"),
            )
            .counts_as(Evidence::Other),
        );
    }
    Ok(rows)
}

fn coding(effort: Effort) -> Result<Vec<Row>> {
    let (nodes, messages) = effort.pick((300, 1), (1_000, 4));
    let ideal = |gossip: GossipPlan| {
        let mut study = study(nodes, 70, 1_000_000, messages, vec![(machine(ENDLESS_BPS, ENDLESS_BPS), 1)]);
        (study.gossip, study.latency_scale_ppm) = (gossip, 700_000);
        let mut model = study.model()?;
        // Every connection has 20 MB/s of its own: it paces 1.25 of these windows in a round trip of 140 ms.
        let (window_bytes, quic) = (2_240_000, TransportPlan::new(Stack::Quic, 100_000_000));
        model.network.links = LinkDiscipline::MaxMin;
        model.network.transport = Some(TransportPlan { window_bytes, warm_bytes: window_bytes, ..quic });
        Ok::<_, anyhow::Error>(simulated_ms(&run(model)?)?[1])
    };
    let gossipsub_ms = ideal(mainnet_gossip())?;
    let [once, always] = [1, 10].map(|per_peer| {
        let free = json!({ "per_peer": per_peer, "commit": "0 s", "verify": "0 s", "encode": "0 s", "decode": "0 s" });
        ideal(proposal("Rlnc", free)).map(|ms| ms / gossipsub_ms)
    });
    // The devnet's bandwidth was not published.
    let devnet = |gossip: GossipPlan| {
        let mut study =
            study(nodes, 70, 2_500_000, messages, vec![(machine(1_000_000_000, 1_000_000_000), 1)]);
        study.gossip = gossip;
        Ok::<_, anyhow::Error>(simulated_ms(&Wires::emulated("QuicGo")?.run(crawled(&study)?)?)?[0])
    };
    let gossipsub_ms = devnet(mainnet_gossip())?;
    let four_cores = json!({ "commit": "54 ms", "verify": "5675 us", "encode": "525 us" });
    let [one, four] =
        [json!({}), four_cores].map(|times| devnet(proposal("Rlnc", times)).map(|ms| ms / gossipsub_ms));
    let sample = format!("{messages} messages, {nodes} nodes");
    Ok(vec![
        Row::new("Rlnc, 1 MB without CPU time: p95", once?, within(0.42, 0.25), "x", &sample),
        Row::new("the same with ten chunks per peer", always?, within(0.42, 0.25), "x", &sample),
        Row::new("Rlnc, 2.5 MB on the devnet: median", one?, within(1.37, 0.25), "x", &sample)
            .counts_as(Evidence::Other),
        Row::new("the same with a quarter of the CPU time", four?, within(1.37, 0.25), "x", &sample),
    ])
}

fn gains(effort: Effort) -> Result<Finding> {
    Ok(Finding {
        rows: [announcing(effort)?, preambles(effort)?, coding(effort)?].concat(),
        ..Finding::default()
    })
}
