//! Whole runs with slow links, timeouts and outages.

use sim_core::{Changes, Library, RunRecord, Scenario, Simulation};
use sim_model::net::message::MessageKind;
use std::path::Path;

const LINKS: [&str; 2] = ["Fifo", "MaxMin"];
const MB: u64 = 1_000_000;

pub fn run(text: &str) -> RunRecord {
    let scenario = Scenario::parse(text, Path::new("a.ron"), &Library::default(), &Changes::default());
    let mut simulation =
        Simulation::of(scenario.unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

/// Node 0 publishes 1 MB at 30, 60 and 90 s. Links carry it in 8 s, and nodes are 50 ms apart.
fn slow(links: &str, gossip: &str, interventions: &str) -> RunRecord {
    run(&format!(
        r#"(version: 2, base: "broadcast", run: (blocks: 3, warm_up: 0),
        nodes: (count: 2, regions: "even", stake: Given([1, 0]),
          hardware: {{ "slow": (up: "1 Mbit/s", down: "1 Mbit/s", cores: 1) }}),
        network: (latency: "uniform-100ms", latency_scale: 0.5, jitter: Off, topology: FullMesh,
          gossip: {gossip}, links: {links}, connections: ()),
        consensus: Broadcast(payload: "1 MB", interval: "30 s"), interventions: [{interventions}])"#
    ))
}

/// When node 1 has a payload, ms.
fn arrived_ms(record: &RunRecord, block: u32) -> Option<u64> {
    let row = record.node_blocks.iter().find(|row| (row.node, row.block) == (1, block));
    row?.arrived_ns.map(|ns| ns / 1_000_000)
}

fn sent_bytes(record: &RunRecord) -> u64 {
    record.nodes.iter().map(|node| node.sent_bytes[MessageKind::Block as usize]).sum()
}

#[test]
fn rates_that_halve_during_a_transfer_slow_down_only_its_rest() {
    // Whole, as one datagram, as many, and as chunks whose proofs add 256 B (4 ms).
    for (gossip, proofs_ms) in [
        ("Direct", 0),
        ("Coded(redundancy: 1, decode: \"0 ms\")", 0),
        ("Coded(redundancy: 1, set: 50, part: \"1 kB\", decode: \"0 ms\")", 0),
        ("Chunks(chunks: 4, needed: 4, over: Flood)", 4),
    ] {
        for links in LINKS {
            let record = slow(links, gossip, r#"(at: "34 s", change: Bandwidth(factor: 0.5))"#);
            let ms = arrived_ms(&record, 0).expect("it arrives") - proofs_ms;
            // The 50 ms of bits in flight may meet the slower downlink.
            assert!((42_050..=42_100).contains(&ms), "{gossip} {links}: {ms}");
        }
    }
}

#[test]
fn a_part_queued_at_a_downlink_keeps_its_latency() {
    // Its last bit arrives at 38.05 s, and the downlink needs until 46.05 s.
    let slower = r#"(at: "1 s", change: Bandwidth(factor: 0.5, of: Node(1)))"#;
    let [unchanged, changed] = [1, 5].map(|factor| {
        let list = format!(r#"{slower}, (at: "40 s", change: Latency({factor}))"#);
        let rows = slow("Fifo", "Coded(redundancy: 1)", &list).node_blocks;
        rows.into_iter().find(|row| (row.node, row.block) == (1, 0)).expect("a row").to_verified
    });
    assert_eq!(unchanged, changed);
}

const OUTAGE: &str = r#"(at: "30500 ms", change: Kill(Node(1))), (at: "37500 ms", change: Restore(Node(1)))"#;

#[test]
fn a_payload_is_lost_if_its_receiver_is_down_for_a_part_of_it() {
    for gossip in ["Direct", "Coded(redundancy: 1)", "Chunks(chunks: 4, needed: 4, over: Flood)"] {
        for links in LINKS {
            let record = slow(links, gossip, OUTAGE);
            assert_eq!(arrived_ms(&record, 0), None, "{gossip} {links}");
            assert!(arrived_ms(&record, 1).is_some(), "{gossip} {links}");
        }
    }
}

#[test]
fn a_peer_that_is_sending_is_asked_again_only_after_an_outage() {
    for links in LINKS {
        let record = slow(links, r#"Announce(timeout: "1 s")"#, "");
        assert_eq!(sent_bytes(&record), 3 * MB, "{links}");
        // Three latencies, 8 s, and 1 ms for the announcement and the request.
        assert_eq!([0, 1, 2].map(|block| arrived_ms(&record, block)), [38_151, 68_151, 98_151].map(Some));
        let record = slow(links, r#"Announce(timeout: "1 s")"#, OUTAGE);
        assert_eq!((sent_bytes(&record), arrived_ms(&record, 0)), (4 * MB, Some(46_151)), "{links}");
        let compact = r#"Announce(timeout: "100 ms", sketch: 0.2, lacking: 1, missing: 0.3)"#;
        assert_eq!(sent_bytes(&slow(links, compact, "")), 3 * MB / 2, "{links}");
    }
}

#[test]
fn repair_does_not_repeat_parts_in_flight_but_replaces_lost_ones() {
    let gossip = r#"Coded(redundancy: 1, set: 50, part: "20 kB", repair: "100 ms")"#;
    let outage = r#"(at: "37900 ms", change: Kill(Node(1))), (at: "38 s", change: Restore(Node(1)))"#;
    for links in LINKS {
        assert_eq!(sent_bytes(&slow(links, gossip, "")), 3 * MB, "{links}");
        // The outage hits the last part.
        let record = slow(links, gossip, outage);
        assert!(arrived_ms(&record, 0).is_some(), "{links}");
        assert_eq!(sent_bytes(&record), 3 * MB + 20_000, "{links}");
    }
}

#[test]
fn gossipsub_answers_a_peer_at_most_three_times() {
    // A payload is announced 20 times within one round trip.
    let record = run(
        r#"(version: 2, base: "broadcast", run: (blocks: 1, warm_up: 0), nodes: (count: 6, regions: "even"),
        network: (links: Fifo, latency: "uniform-100ms", latency_scale: 10, topology: FullMesh, gossip: Gossipsub(mesh: 2,
          flood_publish: false, heartbeat: "100 ms", history_gossip: 20, history_length: 60)),
        consensus: Broadcast(payload: "10 kB", interval: "30 s"))"#,
    );
    let answers = record.mesh.expect("a mesh").to_beyond;
    // Within each of the 15 pairs, only the node that has it later can ask.
    assert!((3..=3 * 15).contains(&answers), "{answers}");
}

#[test]
fn small_erasure_coded_items_survive_relays_that_are_down() {
    const DOWN: [u32; 3] = [2, 5, 8];
    let kills = DOWN.map(|node| format!(r#"(at: "1 ms", change: Kill(Node({node})))"#)).join(", ");
    for (options, stake) in [
        ("by_stake: true", "Equal"),
        ("by_stake: true", "Given([1, 2, 25, 3, 9, 4, 20, 15, 1, 20])"),
        ("by_stake: false", "Equal"),
        ("by_stake: true, set: 32", "Equal"),
    ] {
        for bytes in [100, 500, 1_000, 2_000, 5_000] {
            let record = run(&format!(
                r#"(version: 2, base: "broadcast", run: (blocks: 100, warm_up: 0), nodes: (count: 10, stake: {stake}),
                network: (links: Fifo, topology: FullMesh, gossip: Coded(redundancy: 2.5, {options})),
                consensus: Broadcast(payload: "{bytes} B", interval: "1 s"), interventions: [{kills}])"#
            ));
            let live: Vec<_> = record.node_blocks.iter().filter(|row| !DOWN.contains(&row.node)).collect();
            let missing = live.iter().filter(|row| row.arrived_ns.is_none()).count();
            assert!(
                live.len() > 300 && missing == 0,
                "{options}, {stake}, {bytes} B: {missing} of {}",
                live.len()
            );
        }
    }
}

#[test]
fn overloaded_uplinks_are_never_busy_for_longer_than_the_run() {
    for links in LINKS {
        for change in ["Bandwidth(factor: 1)", "Bandwidth(factor: 0.01)", "Kill(Node(3))"] {
            let record = run(&format!(
                r#"(version: 2, base: "ideal-ethereum", run: (blocks: 4, warm_up: 0), workload: Empty,
                nodes: (count: 30, stake: Equal, hardware: {{ "slow": (up: "1 Mbit/s", down: "2 Mbit/s", cores: 4) }}),
                network: (links: {links}, gossip: Flood), chain: (slot: "4 s", attest_by: "1 s", build_ahead: "1 s"),
                consensus: Slots(vote: "3072 B", aggregate: "512 KiB", committees: 8, aggregate_by: "2 s"),
                interventions: [(at: "15 s", change: {change})])"#
            ));
            let busiest_ns = record.nodes.iter().map(|node| node.uplink_busy_ns).max().expect("nodes");
            assert!(
                (record.end_ns / 2..=record.end_ns).contains(&busiest_ns),
                "{links} {change}: {busiest_ns}"
            );
            for node in &record.nodes {
                // A byte takes at least 8 microseconds.
                assert!(
                    node.sent_bytes.iter().sum::<u64>() * 8_000 <= node.uplink_busy_ns,
                    "{links} {change}: {node:?}"
                );
            }
        }
    }
}
