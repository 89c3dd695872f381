//! `network.redundant: Counted` saves events, and keeps the bytes and nearly the times.

use crate::beacon_support::{self, metric};
use sim_core::{Changes, Library, RunRecord, Scenario, Simulation, summarise};
use sim_model::net::message::MessageKind;
use std::path::Path;

fn scenario(set: &[&str]) -> Scenario {
    let text = r#"(version: 1, run: (blocks: 6, warm_up: 0), nodes: (count: 120), chain: (blobs: (others: 2)),
        workload: Fill(Transfers))"#;
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    Scenario::parse(text, Path::new("a.ron"), &Library::default(), &changes).unwrap_or_else(|e| panic!("{e}"))
}

fn run(set: &[&str]) -> RunRecord {
    let mut simulation = Simulation::of(scenario(set).base).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

#[test]
fn counted_messages_keep_their_bytes_and_cost_no_events() {
    for transport in ["network.connections.transport=Quic", "network.connections=()"] {
        let [all, counted] =
            ["Simulated", "Counted"].map(|how| run(&[transport, &format!("network.redundant={how}")]));
        assert!(counted.events * 4 < all.events * 3, "{} of {}", counted.events, all.events);
        let is_close = |a: u64, b: u64| a.abs_diff(b) * 20 <= a;
        for kind in 0..MessageKind::COUNT {
            let received =
                |record: &RunRecord| record.nodes.iter().map(|n| n.received_bytes[kind]).sum::<u64>();
            assert_eq!(received(&counted), counted.nodes.iter().map(|n| n.sent_bytes[kind]).sum::<u64>());
            assert!(is_close(received(&all), received(&counted)), "{kind}");
        }
        let duplicates = |record: &RunRecord| record.nodes.iter().map(|n| n.duplicates).sum::<u64>();
        assert!(is_close(duplicates(&all), duplicates(&counted)));
        let median_ns = |record: &RunRecord| summarise(record).to_verified.p50_ns.expect("a median");
        assert!(
            is_close(median_ns(&all), median_ns(&counted)),
            "{} {}",
            median_ns(&all),
            median_ns(&counted)
        );
    }
}

/// The same small chain under both settings.
fn small(set: &[&str]) -> [RunRecord; 2] {
    ["network.redundant=Simulated", "network.redundant=Counted"]
        .map(|how| beacon_support::run(&[&["network.links=MaxMin", "run.blocks=3", how], set].concat()))
}

fn received(record: &RunRecord, kind: MessageKind) -> f64 {
    record.nodes.iter().map(|node| node.received_bytes[kind as usize]).sum::<u64>() as f64
}

#[test]
fn counted_bundles_still_wait_for_slow_downlinks() {
    let [all, counted] = small(&[
        "chain.epochs=(slots: 32)",
        "chain.attestations.validators=100000",
        "consensus.committees=16",
        r#"nodes.hardware={ "datacenter": 1, "home-staker": 3 }"#,
    ]);
    assert!(counted.events * 10 < all.events * 9, "{} of {}", counted.events, all.events);
    for kind in [MessageKind::Vote, MessageKind::Aggregate] {
        beacon_support::assert_within(received(&counted, kind) / received(&all, kind), 0.99, 1.01);
    }
    // Only the time of control messages is missing, and they are less than 1 % of the bytes.
    let [all_ms, counted_ms] = [&all, &counted].map(|record| metric(record, "quorum_p50_ms") - 8_000.0);
    beacon_support::assert_within(counted_ms / all_ms, 0.98, 1.02);
}

#[test]
fn counted_announcements_of_the_blobpool_leave_one_fetch_per_node() {
    let pool = ["chain.blobs=(others: 6, supernodes: 0)", "chain.blob_pool=(private: 0, cells: true)"];
    // Without gossipsub, only the blobpool can save events.
    let [all, counted] = small(&[&pool[..], &["network.gossip=Flood"]].concat());
    assert!(counted.events < all.events, "{} of {}", counted.events, all.events);
    let ratio = |kind: MessageKind| received(&counted, kind) / received(&all, kind);
    beacon_support::assert_within(ratio(MessageKind::Blob), 0.99, 1.01);
    // Only announcements that would have crossed each other are missing, so at most one of two.
    beacon_support::assert_within(ratio(MessageKind::Control), 0.5, 1.01);
    assert_eq!(metric(&counted, "pool_miss_share"), metric(&all, "pool_miss_share"));
}

#[test]
fn it_warns_where_it_has_no_effect() {
    let warns = |other: &str| {
        let warnings = scenario(&["network.redundant=Counted", "network.connections=()", other]).warnings;
        warnings.iter().any(|warning| warning.to_string().contains("network.redundant"))
    };
    assert_eq!(["network.links=Fifo", "network.gossip=Flood", "seed=2"].map(warns), [true, true, false]);
}
