//! The physical lower bound: closed forms, runs that come close, and no run that beats it.

use sim_core::{Changes, Library, RunRecord, Scenario, Simulation};
use sim_model::net::geography::{FIBRE_NS_PER_M, great_circle_m};
use sim_model::records::physics::{Physics, physics};
use sim_model::records::record::Resource;
use std::path::Path;

fn run(text: &str) -> RunRecord {
    let text = format!("(version: 1, seed: 3, {text})");
    let scenario = Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default());
    let model = scenario.unwrap_or_else(|error| panic!("{text}: {error}")).base;
    let mut simulation = Simulation::of(model).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

fn bound(text: &str) -> Physics {
    physics(&run(text)).expect("there are blocks and a bound")
}

/// Two machines: whoever gets a payload gets it straight from the sender.
fn two(regions: &str, payload: &str) -> String {
    format!(
        "base: \"broadcast\", run: (blocks: 6, warm_up: 0), nodes: (count: 2, regions: {{ {regions} }}, hardware: {{ \"one\": \
         (up: \"8 Mbit/s\", down: \"80 Mbit/s\", cores: 1) }}), network: (links: Fifo, topology: FullMesh, forward: AfterHeaderCheck(check: \
         \"0 ms\")), consensus: Broadcast(interval: \"10 s\", payload: \"{payload}\")"
    )
}

#[test]
fn a_copy_over_one_line_takes_as_long_as_physics_allows() {
    let limit = bound(&two("\"eu-central-1\": 1", "1 MB"));
    assert_eq!(limit.least_by_ns[Resource::Uplink as usize], 1e9, "8 Mbit at 8 Mbit/s");
    assert_eq!(limit.least_ns, 1e9);
    let ratio = limit.ratio().expect("a second is something");
    assert!((1.0..1.01).contains(&ratio), "{ratio}");
}

#[test]
fn a_byte_over_an_ocean_takes_longer_than_light() {
    let record = run(&two("\"eu-central-1\": 1, \"us-east-1\": 1", "1 B"));
    let limit = physics(&record).expect("a bound");
    let regions = &record.model.network.latency.regions;
    let at = |node: usize| &regions[record.nodes[node].region as usize];
    let light_ns = great_circle_m(at(0), at(1)) * FIBRE_NS_PER_M;
    assert!(light_ns > 25_000_000, "{light_ns}");
    assert_eq!(limit.least_by_ns[Resource::Latency as usize], light_ns as f64);
    let ratio = limit.ratio().expect("light takes time");
    assert!((1.0..3.0).contains(&ratio), "{ratio}");
}

#[test]
fn who_uses_one_core_of_eight_is_eight_times_above_the_bound() {
    let times = |execution: &str| {
        let limit = bound(&format!(
            r#"host: None, run: (blocks: 5, warm_up: 1), chain: (slot: "12 s", gas_limit: "30 Mgas"), workload: Fill(Transfers),
            nodes: (count: 24, stake: Equal, hardware: {{ "one": (up: "10 Gbit/s", down: "10 Gbit/s", cores: 8, speed: 0.1) }}),
            execution: (algorithm: Serial, {execution})"#
        ));
        limit.took_by_ns[Resource::Execution as usize] / limit.least_by_ns[Resource::Execution as usize]
    };
    let serial = times(r#"profile: "tests/profiles/disk.ron""#);
    assert!((7.95..8.05).contains(&serial), "{serial}");
    // The root is 90 % of the work, and takes 0.093 + 0.907 / 6.8 of its serial time on eight cores.
    let shared = times(r#"profile: "trie-2026", cached: 1"#);
    assert!((1.6..1.9).contains(&shared), "{shared}");
}

#[test]
fn no_run_beats_physics() {
    let runs = [
        "base: \"ideal-ethereum\", run: (blocks: 6, warm_up: 1), nodes: (count: 60), workload: Fill(Transfers)",
        "base: \"ideal-ethereum\", run: (blocks: 6, warm_up: 1), nodes: (count: 60), network: (latency: \"0.1x\", bandwidth: \
         \"100x\"), execution: (algorithm: BlockStm, cores: 8), workload: Fill(Transfers)",
        "base: \"monad\", run: (blocks: 20, warm_up: 1), nodes: (count: 60), workload: Users(rate: \"50 tx/s\")",
        "run: (blocks: 6, warm_up: 1), nodes: (count: 40, stake: Zipf(1.5)), network: (gossip: Flood, bandwidth: \"0.1x\")",
        "base: \"broadcast\", run: (blocks: 6, warm_up: 1), nodes: (count: 60)",
    ];
    for text in runs {
        let limit = bound(text);
        assert!(limit.blocks > 3 && limit.least_ns > 0.0, "{text}: {limit:?}");
        assert!(limit.took_ns >= limit.least_ns, "{text}: {limit:?}");
        if let (Some(took), Some(least)) = (limit.final_ns, limit.least_final_ns) {
            assert!(took >= least && least > 0.0, "{text}: {limit:?}");
        }
    }
    assert_eq!(
        physics(&run("base: \"ideal-glamsterdam\", run: (blocks: 2, warm_up: 0), nodes: (count: 30)")),
        None
    );
}

#[test]
fn two_thirds_of_the_stake_may_be_few_nodes() {
    let dir = tempfile::tempdir().expect("a folder");
    // Three nodes with all the stake are peers; the 57 others are slow to forward anything.
    let line = |node: u32| match node {
        0..3 => format!("{node},eu-central-1,100 Mbit/s,95 Mbit/s,1\n"),
        _ => format!("{node},eu-central-1,1 Mbit/s,1 Gbit/s,0\n"),
    };
    let nodes: String = (0..60).map(line).collect();
    let edges: String = (3..60).map(|node| format!("{} {node}\n", node - 3)).collect();
    std::fs::write(dir.path().join("nodes.csv"), format!("node,region,up,down,stake\n{nodes}"))
        .expect("written");
    std::fs::write(dir.path().join("edges.txt"), format!("0 1\n0 2\n1 2\n{edges}")).expect("written");
    let file = dir.path().join("few.ron");
    let text = "(version: 1, seed: 3, run: (blocks: 8, warm_up: 0), nodes: (from: \"nodes.csv\"), network: (topology: \
                File(\"edges.txt\"), gossip: Flood, links: Fifo, jitter: Off, connections: ()), workload: Fill(Calldata))";
    std::fs::write(&file, text).expect("written");
    let model = Scenario::load(&file).unwrap_or_else(|error| panic!("{error}")).base;
    let mut simulation = Simulation::of(model).expect("a sound model");
    simulation.run().expect("it runs");
    let limit = physics(&simulation.finish()).expect("a bound");
    let ratio = limit.ratio().expect("lines take time");
    assert!((1.0..2.0).contains(&ratio), "{ratio}: {limit:?}");
}
