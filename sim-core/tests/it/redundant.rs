//! `network.redundant: Counted` saves events, and keeps the bytes and nearly the times.

use sim_core::observe::record::{MessageKind, RunRecord};
use sim_core::scenario::{Changes, Library, Scenario};
use sim_core::simulation::Simulation;
use sim_core::summarise;
use std::path::Path;

fn scenario(set: &[&str]) -> Scenario {
    let text = r#"(version: 1, run: (blocks: 6, warm_up: 0), nodes: (count: 120), chain: (blobs: (others: 2)),
        workload: Fill(Transfers))"#;
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    Scenario::parse(text, Path::new("a.ron"), &Library::default(), &changes).unwrap_or_else(|e| panic!("{e}"))
}

fn run(set: &[&str]) -> RunRecord {
    let mut simulation = Simulation::new(scenario(set).base).expect("a sound plan");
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

#[test]
fn it_warns_where_it_has_no_effect() {
    let warns = |other: &str| {
        let warnings = scenario(&["network.redundant=Counted", "network.connections=()", other]).warnings;
        warnings.iter().any(|warning| warning.to_string().contains("network.redundant"))
    };
    assert_eq!(["network.links=Fifo", "network.gossip=Flood", "seed=2"].map(warns), [true, true, false]);
}
