//! Hosts that pause, spend CPU time on messages and vary in speed, against closed forms.

use crate::beacon_support::{MS, assert_within, metric};
use crate::common::assert_partition_invariant;
use crate::common::uniform::{parse, run_text, summary_of, warnings_of};
use sim_core::sweep::network_models;
use sim_core::sweep::replicated::{self, Probing};
use sim_core::{Monitor, RunRecord};
use sim_model::net::hosts::HostModel;
use sim_model::records::record::{NodeBlockRecord, Part};
use sim_report::bottleneck::{Bottleneck, first_probes};
use sim_report::metrics;
use sim_scenario::{presets, written};
use std::num::NonZeroUsize;

/// Every node is one hop from every other.
const MESH: &str = r#"(version: 1, host: None, seed: 3, run: (blocks: 4, warm_up: 0),
    nodes: (count: 8, stake: Equal, hardware: "datacenter", regions: { "eu-central-1": 1 }),
    network: (links: Fifo, connections: (), topology: FullMesh, gossip: Direct, jitter: Off),
    consensus: Broadcast(interval: "1 s", payload: "1 MB"), workload: Empty)"#;

/// Blocks whose execution takes some milliseconds.
const EXECUTING: [&str; 5] = [
    "consensus=Slots(committees: 1)",
    "chain.slot=2 s",
    "chain.attest_by=1 s",
    "workload=Fill(Transfers)",
    "chain.gas_limit=1 Mgas",
];

/// A profile without a fixed cost per block, which would dominate such small blocks.
const NO_FIXED_COST: &str = "execution.profile=trie-2026";

fn run(set: &[&str]) -> RunRecord {
    run_text(MESH, set)
}

fn machines(cores: u32, speed: f64) -> String {
    format!(
        r#"nodes.hardware={{"own": (up: "10 Gbit/s", down: "10 Gbit/s", cores: {cores}, speed: {speed})}}"#
    )
}

/// The rows of the first chain's blocks at their receivers.
fn received(record: &RunRecord) -> Vec<&NodeBlockRecord> {
    let is_wanted =
        |row: &&NodeBlockRecord| row.sender.is_some() && record.blocks[row.block as usize].chain == 0;
    record.node_blocks.iter().filter(is_wanted).collect()
}

/// By how much `host` delays each arrival, ns.
fn delays_ns(set: &[&str], host: &str) -> Vec<u64> {
    let (ideal, real) = (run(set), run(&[set, &[host]].concat()));
    let delay = |(ideal, real): (&NodeBlockRecord, &NodeBlockRecord)| {
        let start_ns = ideal.arrived_ns.unwrap() - ideal.to_verified.total_ns();
        assert_eq!(real.to_verified.total_ns(), real.arrived_ns.unwrap() - start_ns);
        real.arrived_ns.unwrap() - ideal.arrived_ns.unwrap()
    };
    let delays: Vec<u64> = received(&ideal).into_iter().zip(received(&real)).map(delay).collect();
    assert!(!delays.is_empty());
    delays
}

/// By how much `host` multiplies each execution.
fn factors(set: &[&str], host: &str) -> Vec<(u32, f64)> {
    let set = [&EXECUTING[..], set].concat();
    let (ideal, real) = (run(&set), run(&[&set[..], &[host]].concat()));
    let rows = received(&ideal).into_iter().zip(received(&real));
    rows.map(|(ideal, real)| (real.node, real.executing_ns as f64 / ideal.executing_ns as f64)).collect()
}

#[test]
fn a_message_costs_its_cpu_time_on_a_core_of_its_receiver() {
    let host = r#"host=(per_message: "3 ms", per_mb: "10 ms")"#;
    for (speed, expected_ms) in [(1.0, 13), (0.5, 26)] {
        let machines = machines(8, speed);
        assert!(delays_ns(&[&machines], host).iter().all(|ns| *ns == expected_ms * MS));
        assert_eq!(metric(&run(&[&machines, host]), "mean_host_ms"), expected_ms as f64 * 7.0 / 8.0);
    }
}

#[test]
fn duplicates_cost_nothing() {
    // Each node gets seven copies, all while it works on the first.
    let set =
        [&machines(1, 1.0), "network.gossip=Flood", "consensus.payload=1 kB", "consensus.interval=150 ms"];
    assert!(delays_ns(&set, "host.per_message=100 ms").iter().all(|ns| *ns == 100 * MS));
    let slow_one = r#"host.classes=[(of: Node(0), per_message: "100 ms")]"#;
    assert!(delays_ns(&set, slow_one).iter().all(|ns| [0, 100 * MS].contains(ns)));
}

#[test]
fn idontwant_is_sent_before_the_cpu_time() {
    let duplicates = |set: &[&str]| {
        let text = r#"(version: 1, run: (blocks: 4, warm_up: 0), nodes: (count: 80, hardware: "datacenter"),
            consensus: Broadcast(payload: "4 MB", interval: "12 s"), workload: Empty)"#;
        metric(&run_text(text, set), "duplicates_per_item")
    };
    // A check of 141 ms holds a block for as long, after IDONTWANT.
    for pause in ["host.pause=0 s", "host.pause=10 ms"] {
        let at_host = duplicates(&[pause, "host.per_mb=35 ms"]);
        let after = duplicates(&[pause, "host.per_mb=0 s", "network.forward.check=141 ms"]);
        assert_within(at_host / after, 0.85, 1.15);
    }
}

#[test]
fn long_pauses_are_the_estimated_bottleneck_of_a_tail() {
    let text = r#"(version: 1, run: (blocks: 12, warm_up: 1), nodes: (count: 30), workload: Empty)"#;
    let resource = |pause: &str| {
        let (metric, model) =
            (metrics::find("verified_p95_ms").unwrap(), parse(text, &[pause]).unwrap().base);
        Bottleneck::estimated(metric, &model, &summary_of(text, &[pause])).resource
    };
    // As the probes find.
    assert_eq!(["host.pause=5 ms", "host.pause=50 ms"].map(resource), ["latency", "host"]);
}

#[test]
fn a_leader_fills_its_build_time_with_what_its_host_executes_on_average() {
    let gas = |host: &str| {
        let set =
            [&EXECUTING[..], &["chain.gas_limit=20 Mgas", "chain.build_time=10 ms", NO_FIXED_COST, host]]
                .concat();
        run(&set).blocks.last().unwrap().gas_used as f64
    };
    // A p90 of 3 raises the mean by 44 %.
    assert_within(gas("host.execution_p90=1") / gas("host.execution_p90=3"), 1.35, 1.65);
}

#[test]
fn a_handover_of_leaders_costs_what_it_does_on_mainnet() {
    let text = r#"(version: 2, base: "solana-alpenglow", seed: 1, run: (blocks: 64, warm_up: 8), nodes: (count: 40))"#;
    let record = run_text(text, &["chain.slot=200 ms"]);
    assert_within(metric(&record, "block_interval_ms"), 206.0, 220.0);
}

#[test]
fn messages_that_come_together_queue_for_the_cores() {
    for (cores, expected_ms) in [(1, 80.0), (3, 30.0), (8, 10.0)] {
        let chunks = "network.gossip=Chunks(chunks: 8, over: Flood)";
        let set = [&machines(cores, 1.0), "nodes.count=2", chunks, "consensus.payload=16 kB"];
        // The chunks leave within 0.02 ms.
        for ns in delays_ns(&set, "host.per_message=10 ms") {
            assert_within(ns as f64 / 1e6, expected_ms - 0.02, expected_ms);
        }
    }
}

#[test]
fn a_message_waits_for_the_rest_of_a_pause() {
    let set = ["nodes.count=41", "run.blocks=200", "consensus.payload=1 kB"];
    let delays = delays_ns(&set, r#"host=(pause: "20 ms", pause_p90: 1, pause_every: "200 ms")"#);
    let count = delays.len() as f64;
    // A tenth of 8,000 messages meet a pause, and wait for half of it. The bounds are three standard errors.
    assert_within(delays.iter().filter(|ns| **ns > 0).count() as f64 / count, 0.09, 0.11);
    assert_within(delays.iter().sum::<u64>() as f64 / count / 1e6, 0.88, 1.12);
    assert_within(*delays.iter().max().unwrap() as f64 / 1e6, 19.5, 20.0);
}

#[test]
fn long_pauses_make_the_tail() {
    let set = ["nodes.count=101", "run.blocks=400", "consensus.payload=1 kB"];
    let delays = delays_ns(&set, r#"host=(pause: "10 ms", pause_p90: 6, pause_every: "200 ms")"#);
    // With sigma = 1.398, a pause exceeds 100 ms by a mean of 26.57 * 0.4018 - 100 * 0.0498 = 5.70 ms, which is 2.85 % of a period.
    let share = delays.iter().filter(|ns| **ns > 100 * MS).count() as f64 / delays.len() as f64;
    assert_within(share, 0.025, 0.032);
}

#[test]
fn execution_has_a_log_normal_factor_that_arms_share() {
    let set = ["nodes.count=101", "run.blocks=20"];
    let drawn = factors(&set, "host.execution_p90=2");
    assert_eq!(drawn, factors(&[&set[..], &["network.latency_scale=3"]].concat(), "host.execution_p90=2"));
    let mut all: Vec<f64> = drawn.into_iter().map(|(_, factor)| factor).collect();
    all.sort_by(f64::total_cmp);
    // Three standard errors of these percentiles of 2,000 draws.
    assert_within(all[all.len() / 2], 0.955, 1.045);
    assert_within(all[all.len() * 9 / 10], 1.87, 2.13);
}

#[test]
fn classes_change_only_their_own_nodes_and_keys() {
    let host = r#"host=(per_message: "1 ms", classes: [(of: Node(3), execution_p90: 3), (of: Node(3), per_message: "7 ms")])"#;
    assert!(factors(&[], host).iter().all(|(node, factor)| (*node == 3) != (*factor == 1.0)));
    let record = run(&[host]);
    assert!(
        received(&record)
            .iter()
            .all(|row| row.to_verified.get(Part::Host) == if row.node == 3 { 7 * MS } else { MS })
    );
}

#[test]
fn messages_take_cores_from_execution() {
    let noise = r#"chains=[(name: "noise", consensus: Broadcast(interval: "10 ms", payload: "10 kB"), workload: Empty)]"#;
    let mean = |cores: u32, algorithm: &str| {
        let set = [&machines(cores, 1.0), noise, "nodes.count=20", "chain.gas_limit=100 kgas", algorithm];
        let all = factors(&set, "host.per_mb=500 ms");
        all.iter().map(|(_, factor)| factor).sum::<f64>() / all.len() as f64
    };
    // A node receives 19 of 20 messages, which keep 0.475 cores busy. Blocks and votes add less than 0.01.
    assert_within(mean(1, "execution.algorithm=Serial"), 1.85, 1.98);
    assert_within(mean(2, "execution.algorithm=BlockStm"), 1.29, 1.34);
    assert_eq!(mean(2, "execution.algorithm=Serial"), 1.0);
}

#[test]
fn a_rollup_executes_with_the_mean_of_the_factor() {
    let fleet = r#"rollups=[Fleet(preset: "op-like", proof: Off, block: "50 ms", flashblock: None, demand: (rate: "100 tx/s", accounts: 50))]"#;
    let set = ["consensus=Slots(committees: 1)", fleet];
    let ms = |more: &[&str]| metric(&run(&[&set, more].concat()), "rollup_block_execution_ms");
    // exp(0.857^2 / 2) = 1.44, with a standard error of 0.06 over 720 blocks.
    assert_within(ms(&["host.execution_p90=3"]) / ms(&[]), 1.26, 1.62);
}

#[test]
fn a_node_that_goes_down_loses_what_waits_at_its_host() {
    let outage = r#"interventions=[(at: "2.2 s", change: Kill(All)), (at: "2.3 s", change: Restore(All))]"#;
    let record = run(&["host.per_message=500 ms", outage]);
    let reached = |slot: u32| {
        received(&record).iter().filter(|row| record.blocks[row.block as usize].slot == slot).count()
    };
    assert_eq!(([1, 2, 3].map(reached), record.lost_bytes[0]), ([7, 0, 7], 7_000_000));
}

#[test]
fn overloaded_hosts_draw_a_warning_and_are_the_bottleneck() {
    let (machines, metric) = (machines(1, 1.0), metrics::find("arrived_p95_ms").unwrap());
    let is_warned = |host: &str| {
        run(&[&machines, "run.blocks=12", host])
            .warnings
            .iter()
            .any(|text| text.message.contains("waited for a core"))
    };
    assert!(is_warned("host.per_mb=2 s") && !is_warned("host.per_mb=900 ms"));
    let set = [&machines, "host.per_mb=100 ms"];
    let model = parse(MESH, &set).unwrap().base;
    assert_eq!(Bottleneck::estimated(metric, &model, &summary_of(MESH, &set)).resource, "host");
    let probe = first_probes(&model).into_iter().find(|probe| probe.name.contains("host")).unwrap();
    assert_eq!(probe.host.all.per_mb_ns, 50 * MS);
}

#[test]
fn partitions_and_interventions_keep_the_parts_of_every_time() {
    let host = r#"host=(pause: "30 ms", pause_every: "50 ms", execution_p90: 3, per_message: "2 ms")"#;
    let changes = r#"interventions=[(at: "2.01 s", change: Latency(5)), (at: "4.02 s", change: ExecutionSpeed(0.1)),
        (at: "4.03 s", change: Kill(Node(2))), (at: "5 s", change: Restore(All))]"#;
    for gossip in ["network.gossip=Gossipsub(mesh: 4)", "network.gossip=Coded()"] {
        let record = assert_partition_invariant(
            parse(MESH, &[&EXECUTING[..], &[host, changes, gossip]].concat()).unwrap().base,
        );
        for row in received(&record) {
            let since_ns = row.verified_ns.map(|ns| ns - record.blocks[row.block as usize].slot_start_ns);
            assert!(since_ns.is_none_or(|ns| ns == row.to_verified.total_ns()), "{row:?}");
        }
        assert!(metric(&record, "mean_host_ms") > 2.0);
    }
}

#[test]
fn coded_parts_that_wait_at_a_host_are_not_counted_twice_when_they_are_repaired() {
    let gossip = r#"network.gossip=Coded(fan_out: 2, repair: "10 ms")"#;
    let host = r#"host=(pause: "50 ms", per_message: "2 ms")"#;
    let machines = r#"nodes.hardware={"own": (up: "1 Gbit/s", down: "1 Gbit/s", cores: 4, speed: 1.0)}"#;
    let record = run(&[gossip, host, machines, "run.blocks=150", "consensus.payload=100 kB"]);
    let rows = received(&record);
    assert!(rows.len() > 1_000);
    for row in rows {
        let since_ns = row.arrived_ns.unwrap() - record.blocks[row.block as usize].slot_start_ns;
        assert_eq!(row.to_verified.total_ns(), since_ns);
    }
}

#[test]
fn impossible_hosts_are_refused_and_idle_keys_named() {
    let refusal = |host: &str| parse(MESH, &[host]).err().unwrap_or_default();
    assert!(refusal("host.pause=1 s").contains("pauses for 1 s every 200 ms"));
    assert!(refusal("host.execution_p90=0.5").contains("too little"));
    assert!(refusal(r#"host.classes=[(of: Client("besu"), pause: "1 ms")]"#).contains("no node runs `besu`"));
    assert!(warnings_of(MESH, &["host.pause_every=1 s"]).contains("no node pauses"));
    assert!(warnings_of(MESH, &["host.execution_p90=2"]).contains("`Broadcast` has no blocks"));
    let overridden = |selector: &str| {
        let host = format!(r#"host=(per_mb: "10 ms", classes: [(of: {selector}, per_mb: "1 ms")])"#);
        warnings_of(MESH, &[&host]).contains("`host.classes.0` overrides it")
    };
    assert!(overridden("All") && !overridden("Node(1)"));
    assert!(
        warnings_of(MESH, &["host.per_message=1 ms", "execution.cores=1"]).contains("not `execution.cores`")
    );
}

fn hosts_of(preset: &str, set: &[&str]) -> HostModel {
    parse(&format!("(version: 2, base: {preset:?})"), set).unwrap().model().host
}

#[test]
fn every_preset_with_a_chain_has_hosts() {
    for preset in presets::all() {
        let all = hosts_of(preset.name, &[]).all;
        let has = [all.pause_ns > 0, all.execution_p90_ppm > 1_000_000, all.per_mb_ns > 0];
        assert_eq!(has, [preset.name != "broadcast"; 3], "{}", preset.name);
    }
}

#[test]
fn the_hosts_of_a_preset_yield_to_what_a_scenario_sets() {
    let costs = |set: &[&str]| {
        let host = hosts_of("mainnet", set);
        (host.all.per_mb_ns / MS, host.classes.len())
    };
    assert_eq!(costs(&[]), (35, 3));
    assert_eq!(costs(&["host.machine_p90=1"]), (35, 0));
    assert_eq!(costs(&[r#"nodes.clients={"geth": 1, "reth": 1}"#]), (35, 1));
    assert_eq!(costs(&["host.classes.1.machine_p90=4", "host.machine_p90=1"]), (35, 3));
    assert_eq!(hosts_of("mainnet", &["host=None"]), HostModel::default());
    assert!(!warnings_of(r#"(version: 2, base: "mainnet", nodes: (count: 22))"#, &[]).contains("host"));
    let class = r#"(of: Node(0), pause: "20 ms")"#;
    let mut appended = hosts_of("mainnet", &[&format!("host.classes.3={class}")]);
    assert_eq!(appended.classes.len(), 4);
    appended.classes.rotate_right(1);
    assert_eq!(hosts_of("mainnet", &[&format!("host.classes=[{class}]")]), appended);
    let varying = hosts_of("mainnet", &["host.classes=[(of: Nodes(share: 0.5), machine_p90: 5)]"]).classes;
    assert_eq!((varying.len(), varying[4].1.machine_p90_ppm), (5, Some(5_000_000)));
    assert_eq!(costs(&["host.classes=[]"]), (35, 0));
    assert_eq!(costs(&["host.machine_p90=1.9"]), (35, 3));
}

#[test]
fn a_saved_scenario_does_not_get_the_hosts_of_the_default_preset() {
    for set in [&[][..], &["host.per_message=1 ms"]] {
        let model = parse(MESH, set).unwrap().base;
        assert_eq!(
            parse(&written::file(&model), &[]).unwrap().model().host,
            parse(MESH, set).unwrap().model().host
        );
    }
}

#[test]
fn work_of_a_few_microseconds_delays_nothing_until_it_queues() {
    let one_core = machines(1, 1.0);
    assert!(delays_ns(&[&one_core], r#"host=(per_message: "40 us")"#).iter().all(|ns| *ns == 0));
    assert!(delays_ns(&[&one_core], r#"host=(per_message: "60 us")"#).iter().all(|ns| *ns == 60_000));
    // 250 chunks take the core for 10 ms, and the link for 0.8 ms.
    let chunks = [&*one_core, "nodes.count=2", "network.gossip=Chunks(chunks: 250, over: Flood)"];
    let delays = delays_ns(&chunks, r#"host=(per_message: "40 us")"#);
    delays.iter().for_each(|ns| assert_within(*ns as f64 / 1e6, 9.0, 10.0));
}

#[test]
fn the_lower_bound_holds_where_execution_varies() {
    let slow = [&EXECUTING[..], &[NO_FIXED_COST, "execution.speed=0.05", "host.execution_p90=5"]].concat();
    assert_within(metric(&run(&slow), "times_physics"), 1.0, 3.0);
}

#[test]
fn a_network_model_is_left_out_if_it_changes_nothing_or_erases_what_is_compared() {
    let models = |arms: &str| -> Vec<&'static str> {
        let set = [
            "run.replications=1",
            "network.links=MaxMin",
            "network.connections=(transport: Quic)",
            "consensus.payload=10 kB",
            r#"host=(pause: "5 ms", execution_p90: 1.5)"#,
            &format!("compare=[{arms}]"),
        ];
        let scenario = parse(MESH, &set).unwrap();
        let (hosting, monitor) = (NonZeroUsize::MIN.into(), Monitor::new(1 + scenario.arms.len()));
        let runs = replicated::run_hosted(&scenario, Probing::Never, &hosting, &monitor).unwrap();
        let alternatives = network_models::of_runs(&scenario, &runs, &hosting, &monitor).unwrap();
        alternatives[0].iter().map(|alternative| alternative.model).collect()
    };
    let all = models("");
    assert_eq!(all.len(), 10);
    let left_out = |change: &str| {
        let kept = models(&format!(r#"("other", {{ {change} }})"#));
        all.iter().copied().filter(|model| !kept.contains(model)).collect::<Vec<_>>()
    };
    assert_eq!(left_out(r#""network.connections.loss": 0.02"#), [""; 0]);
    assert_eq!(left_out(r#""network.connections.transport": QuicGo"#), ["quic-go"]);
    assert_eq!(left_out(r#""host.pause": "50 ms""#), ["mainnet's pauses", "ideal hosts"]);
    assert_eq!(left_out(r#""host.per_mb": "50 ms""#), ["validation of 100 ms per MB", "ideal hosts"]);
}

#[test]
fn the_algorithm_of_empty_blocks_is_idle_only_where_messages_take_no_cores() {
    let is_denied = |host: &str| {
        let empty =
            ["workload=Empty", "execution.profile=geth-trie-2026", "execution.algorithm=BlockStm", host];
        let warnings = parse(MESH, &[&EXECUTING[..], &empty].concat()).unwrap().warnings;
        let warning =
            warnings.iter().find(|warning| warning.path == "execution.algorithm").expect("a warning");
        warning.message.contains("has no effect")
    };
    assert!(is_denied(r#"host=(pause: "1 ms")"#));
    assert!(!is_denied(r#"host=(per_mb: "10 ms")"#));
}

#[test]
fn a_common_value_that_no_pausing_node_has_draws_a_warning() {
    let idle = |class: &str| {
        let host = format!(
            r#"host=(pause_p90: 2, pause_every: "1 s", classes: [(of: Node(1), pause: "2 ms", {class})])"#
        );
        let warnings = parse(MESH, &[&host]).unwrap().warnings;
        Vec::from_iter(
            warnings.into_iter().map(|warning| warning.path).filter(|path| path.starts_with("host.")),
        )
    };
    assert_eq!(idle(""), [""; 0]);
    assert_eq!(idle("pause_p90: 1"), ["host.pause_p90"]);
    assert_eq!(idle(r#"pause_every: "10 ms""#), ["host.pause_every"]);
}
