//! The transports of the presets, the degree of a small network, and the keys that version 1 had for links and connections.

use crate::beacon_support::assert_within;
use crate::common::uniform::{number, parse, summary_of};
use sim_core::Scenario;
use sim_model::net::connections::Stack;
use sim_model::net::params::{LinkDiscipline, TopologyPlan};
use sim_scenario::{WarningKind, presets};

fn scenario(version: u32, base: &str, sections: &str) -> Scenario {
    parse(&format!(r#"(version: {version}, base: "{base}", {sections})"#), &[])
        .unwrap_or_else(|error| panic!("{error}"))
}

fn stack(base: &str, sections: &str) -> Option<Stack> {
    let network = scenario(2, base, sections).base.network;
    assert!(network.transport.is_none() || network.links == LinkDiscipline::MaxMin);
    network.transport.map(|transport| transport.stack)
}

#[test]
fn the_blobs_of_a_preset_do_not_hide_that_a_broadcast_has_only_datagrams() {
    let warned = |consensus: &str| {
        let network = "network: (gossip: Coded(), sharing_tolerance: 0.1, topology: FullMesh)";
        let warnings = scenario(2, "mainnet", &format!("nodes: (count: 7), {network}, {consensus}")).warnings;
        ["network.sharing_tolerance", "network.topology"]
            .map(|key| warnings.iter().any(|warning| warning.path == key))
    };
    assert_eq!([warned("consensus: Broadcast()"), warned("")], [[true; 2], [false; 2]]);
}

#[test]
fn only_datagrams_go_without_congestion_control() {
    for preset in presets::all() {
        let expected = match preset.name {
            "monad" | "solana-alpenglow" => None,
            "aptos" | "bsc" => Some(Stack::TcpNoRestart),
            _ => Some(Stack::Quic),
        };
        assert_eq!(stack(preset.name, ""), expected, "{}", preset.name);
    }
    assert_eq!(stack("monad", "network: (gossip: Gossipsub())"), Some(Stack::Quic));
    assert_eq!(stack("monad", "network: (gossip: Gossipsub(), links: MaxMin)"), Some(Stack::Quic));
    assert_eq!(stack("monad", "network: (connections: (transport: Tcp))"), Some(Stack::Tcp));
    for off in ["links: Fifo", "connections: None", "connections: (transport: None)"] {
        assert_eq!(stack("monad", &format!("network: (gossip: Gossipsub(), {off})")), None, "{off}");
    }
}

#[test]
fn large_blocks_wait_for_their_windows_on_every_preset_with_connections() {
    let measured = |sections: &str, set: &[&str], metric: &str| {
        number(&summary_of(&format!("(version: 2, {sections})"), set), metric)
    };
    // Without congestion control, these are 472 and 335 ms.
    let broadcast = r#"base: "broadcast", nodes: (count: 200), run: (blocks: 10)"#;
    assert_within(measured(broadcast, &[], "arrived_p95_ms"), 660.0, 740.0);
    let hotstuff =
        r#"base: "hotstuff", run: (blocks: 20, warm_up: 10), nodes: (count: 50), workload: Fill(Calldata)"#;
    assert_within(measured(hotstuff, &[], "verified_p95_ms"), 450.0, 550.0);
}

#[test]
fn the_degree_of_a_preset_follows_the_number_of_nodes() {
    let regular = |degree| TopologyPlan::RandomRegular { degree };
    for (count, topology) in [
        (100, regular(50)),
        (30, regular(20)),
        (21, regular(20)),
        (20, TopologyPlan::FullMesh),
        (2, TopologyPlan::FullMesh),
    ] {
        let small = scenario(2, "ideal-ethereum", &format!("nodes: (count: {count})"));
        assert_eq!(small.base.network.topology, topology);
        assert!(
            small.warnings.iter().all(|warning| !warning.path.starts_with("network")),
            "{:?}",
            small.warnings
        );
    }
    let written = "(version: 2, nodes: (count: 30), network: (topology: RandomRegular(degree: 70)))";
    assert!(parse(written, &[]).is_err());
}

#[test]
fn the_keys_of_version_1_give_the_model_of_their_successors() {
    for (old, new, has_effect) in [
        ("run: (blocks: 7, partitions: 3)", "run: (blocks: 7)", false),
        ("network: (links: FairShare)", "network: (links: MaxMin)", true),
        (
            r#"network: (connections: (window: "64 kB"))"#,
            r#"network: (connections: (window: "64 kB"))"#,
            false,
        ),
        (
            r#"network: (links: Fifo, connections: (window: "64 kB"))"#,
            r#"network: (connections: (window: "64 kB"))"#,
            true,
        ),
        (
            r#"network: (connections: (transport: None, window: "64 kB"))"#,
            r#"network: (connections: (window: "64 kB"))"#,
            true,
        ),
        (
            r#"network: (links: FairShare, connections: (window: "256 kB", slow_start: "1 s"))"#,
            r#"network: (connections: (window: "256 kB", transport: Tcp))"#,
            true,
        ),
        ("network: (connections: (slow_start: None, validation: None))", "", false),
        (r#"network: (connections: (validation: "50 ms"))"#, r#"host: (per_mb: "50 ms")"#, true),
        (
            r#"network: (connections: (validation: "50 ms")), host: (per_mb: "5 ms")"#,
            r#"host: (per_mb: "55 ms")"#,
            true,
        ),
        (
            r#"network: (connections: (validation: "50 ms")), host: None"#,
            r#"host: (per_mb: "50 ms", pause: "0 s", execution_p90: 1, machine_p90: 1)"#,
            true,
        ),
    ] {
        let migrated = scenario(1, "ideal-ethereum", old);
        assert!(migrated.base == scenario(2, "ideal-ethereum", new).base, "{old}");
        let says_so = migrated.warnings.iter().any(|warning| warning.kind == WarningKind::Upgraded);
        assert_eq!(says_so, has_effect, "{old}");
    }
}

#[test]
fn arms_of_version_1_are_migrated_and_options_are_refused() {
    let arm = |version, changes: &str| {
        scenario(version, "broadcast", &format!(r#"compare: [("other", {{ {changes} }})]"#))
            .models()
            .swap_remove(1)
    };
    let old = r#""network.links": FairShare, "network.connections.validation": "50 ms", "run.partitions": 2"#;
    assert!(arm(1, old) == arm(2, r#""host.per_mb": "50 ms""#));
    for change in ["network.links=FairShare", "network.connections.slow_start=1 s", "run.partitions=2"] {
        assert!(parse("(version: 2)", &[change]).is_err(), "{change}");
    }
}
