//! One payload of 1 MB between two nodes, against closed forms.

use crate::beacon_support::assert_within;
use crate::common::uniform::{number, summary_of, warnings_of};

/// The sender is in A, with an uplink of 8 Mbit/s.
fn with_delays<T>([there_ms, back_ms]: [u32; 2], with: impl FnOnce(&str) -> T) -> T {
    let folder = tempfile::tempdir().unwrap();
    let (delays, nodes) = (folder.path().join("delays.csv"), folder.path().join("nodes.csv"));
    std::fs::write(&delays, format!(",A,B\nA,1,{there_ms}\nB,{back_ms},1\n")).unwrap();
    std::fs::write(&nodes, "node,region,up_mbps,down_mbps,stake\n0,A,8,1000,1\n1,B,1000,1000,0\n").unwrap();
    let [delays, nodes] = [delays, nodes].map(|path| path.display().to_string());
    with(&format!(
        r#"(version: 2, base: "broadcast", run: (blocks: 2, warm_up: 1), nodes: (from: {nodes:?}),
        network: (links: Fifo, latency: OneWay({delays:?}), jitter: Off, topology: FullMesh, gossip: Flood),
        consensus: Broadcast(payload: "1 MB", interval: "30 s"))"#
    ))
}

fn arrived_ms(delays_ms: [u32; 2], set: &[&str]) -> f64 {
    with_delays(delays_ms, |text| number(&summary_of(text, set), "arrived_p95_ms"))
}

#[test]
fn a_window_waits_for_the_way_there_and_the_way_back() {
    let set = ["network.links=MaxMin", "network.bandwidth=100x", "network.connections.window=100 kB"];
    // Nine windows take 200 ms each. Of the tenth, ten packets leave at once and the rest at 125 kB per round trip, in 137 ms.
    for there_ms in [20, 100, 180] {
        assert_within(arrived_ms([there_ms, 200 - there_ms], &set) - f64::from(there_ms), 1_932.0, 1_952.0);
    }
}

#[test]
fn background_traffic_stays_the_same_when_an_intervention_changes_the_link() {
    // 2 of 4 Mbit/s are left, and 14 of 16.
    for (factor, sending_ms) in [(0.5, 4_000.0), (2.0, 8_000.0 / 14.0)] {
        let change = format!(r#"interventions=[(at: "1 s", change: Bandwidth(factor: {factor}))]"#);
        let found_ms = arrived_ms([100; 2], &["network.connections.background=2 Mbit/s", &change]);
        assert_within(found_ms - 100.0, sending_ms, sending_ms + 10.0);
    }
}

#[test]
fn background_traffic_beyond_half_of_a_link_draws_a_warning() {
    let warns = |mbps: u32| {
        let set = format!("network.connections.background={mbps} Mbit/s");
        with_delays([100; 2], |text| warnings_of(text, &[&set]).contains("at most half of a link"))
    };
    assert_eq!([4, 5].map(warns), [false, true]);
}
