//! Steps, against times worked out by hand. A message takes 100 ms, and a block holds 200 transfers.

use crate::common::assert_partition_invariant;
use crate::common::uniform::{self, from_the_start, measured, number, run_text, scenario};
use sim_core::sweep::replicated::{self, Probing};
use sim_core::{Monitor, RunRecord, summarise};
use sim_model::records::record::{NodeBlockRecord, Part};
use sim_report::bottleneck::Bottleneck;
use std::num::NonZeroUsize;

const MS: u64 = 1_000_000;
const FULL: [&str; 5] = [
    "workload=Fill(Transfers)",
    "chain.gas_limit=4200 kgas",
    "chain.slot=12 s",
    "run.blocks=4",
    "run.warm_up=1",
];
const SLOTS: &str = "consensus=Slots()";
const EPBS: [&str; 3] = [
    r#"consensus=Slots(payload: Later(reveal: "4 s", committee: 16))"#,
    "chain.builders=(count: 1, share: 1)",
    "execution.pipeline=AfterVoting",
];
const MINERS: [&str; 2] = ["consensus=Nakamoto(confirmations: 2)", "chain.slot=10 min"];
const PROTOCOLS: [&[&str]; 4] = [&[SLOTS], &EPBS, &["consensus=Voting()"], &MINERS];
const FLOOD: [&str; 3] = ["network.topology=RandomRegular(degree: 3)", "network.gossip=Flood", SLOTS];
const STATED: &str = r#"(at: InsteadOfExecution, time: "432 ms")"#;

fn keys(steps: &str, set: &[&str]) -> Vec<String> {
    let set = FULL.iter().chain(set).map(ToString::to_string);
    set.chain([format!("chain.steps=[{steps}]")]).collect()
}

fn parse(steps: &str, set: &[&str]) -> Result<sim_core::Scenario, String> {
    scenario(&keys(steps, set).iter().map(String::as_str).collect::<Vec<_>>())
}

/// A run whose causes sum to the whole.
fn run(steps: &str, set: &[&str]) -> RunRecord {
    let record = uniform::run(&keys(steps, set).iter().map(String::as_str).collect::<Vec<_>>());
    for row in &record.node_blocks {
        let start_ns = record.blocks[row.block as usize].slot_start_ns;
        assert!(row.verified_ns.is_none_or(|ns| row.to_verified.total_ns() == ns - start_ns), "{row:?}");
    }
    record
}

fn received(record: &RunRecord) -> impl Iterator<Item = &NodeBlockRecord> {
    record.node_blocks.iter().filter(|row| row.sender.is_some() && record.blocks[row.block as usize].measured)
}

/// The median over the nodes that received a measured block, in whole ms.
fn median_ms(record: &RunRecord, time_ns: impl Fn(&NodeBlockRecord) -> u64) -> u64 {
    uniform::median_ms(received(record).map(|row| time_ns(row) + MS / 2))
}

/// From the arrival of the transactions until the block is verified.
fn validation_ns(row: &NodeBlockRecord) -> u64 {
    row.verified_ns.expect("it is verified") - row.arrived_ns.expect("it has arrived")
}

fn part_ms(record: &RunRecord, part: Part) -> u64 {
    median_ms(record, |row| row.to_verified.get(part))
}

#[test]
fn a_stated_execution_takes_its_time_on_any_machine_under_every_protocol() {
    let machines = [
        r#"nodes.hardware={ "a": (up: "1 Gbit/s", down: "1 Gbit/s", cores: 8, speed: 2) }"#,
        "host=(execution_p90: 2)",
    ];
    for protocol in PROTOCOLS {
        let record = run(STATED, &[protocol, &machines].concat());
        assert_eq!(median_ms(&record, validation_ns), 432, "{protocol:?}");
        assert!(received(&record).all(|row| row.executing_ns == 432 * MS), "{protocol:?}");
        assert!(measured(&record).all(|block| block.execution.scheduled_ns == 432 * MS));
    }
    let faster = run(STATED, &[SLOTS, "execution.speed=4"]);
    assert_eq!(median_ms(&faster, validation_ns), 108);
    let on_reference =
        run(r#"(at: InsteadOfExecution, time: "432 ms", on: ReferenceCores)"#, &[SLOTS, machines[0]]);
    assert_eq!(median_ms(&on_reference, validation_ns), 216);
}

#[test]
fn a_step_before_execution_adds_its_time_on_every_resource_under_every_protocol() {
    for (protocol, on) in
        PROTOCOLS.into_iter().flat_map(|protocol| ["Cores", "OtherCore", "Delay"].map(|on| (protocol, on)))
    {
        // 10 ms + 200 * 0.1 ms + 4.2 * 10 ms
        let step =
            format!(r#"(time: "10 ms + 100 us * transactions + 10 ms * gas_used / 1 Mgas", on: {on})"#);
        let record = run(&format!("{STATED}, {step}"), protocol);
        let found = [
            median_ms(&record, validation_ns),
            part_ms(&record, Part::Steps),
            part_ms(&record, Part::Execution),
        ];
        assert_eq!(found, [504, 72, 432], "{protocol:?} on {on}");
    }
}

#[test]
fn a_step_before_the_vote_delays_it_whenever_the_block_is_executed() {
    let until_vote = |row: &NodeBlockRecord| {
        row.accepted_ns.expect("it is accepted") - row.arrived_ns.expect("it has arrived")
    };
    for (pipeline, expected_ms) in [("BeforeVoting", 512), ("AfterVoting", 50), ("Deferred(blocks: 2)", 50)] {
        let steps = format!(r#"{STATED}, (time: "30 ms"), (at: BeforeVote, time: "50 ms", on: Delay)"#);
        let record = run(&steps, &[SLOTS, &format!("execution.pipeline={pipeline}")]);
        assert_eq!(
            [median_ms(&record, until_vote), part_ms(&record, Part::Steps)],
            [expected_ms, 80],
            "{pipeline}"
        );
    }
}

#[test]
fn building_takes_the_stated_execution_and_its_own_steps() {
    for (steps, pipeline, expected_ms) in [
        (r#"(at: Building, time: "68 ms")"#, "BeforeVoting", 500),
        (r#"(at: Building, time: "68 ms", on: Delay)"#, "BeforeVoting", 500),
        (r#"(at: InsteadOfBuilding, time: "900 ms")"#, "BeforeVoting", 900),
        (r#"(at: Building, time: "68 ms")"#, "Deferred(blocks: 2)", 68),
    ] {
        let set = [SLOTS, "chain.build_ahead=0 s", &format!("execution.pipeline={pipeline}")];
        assert_eq!(part_ms(&run(&format!("{STATED}, {steps}"), &set), Part::Build), expected_ms, "{steps}");
    }
}

#[test]
fn a_streaming_leader_takes_its_steps_of_building_within_its_slot() {
    let users = r#"workload=Users(rate: "20 tx/s", accounts: 100, instances: 1, mix: { "transfer": 1 })"#;
    for pipeline in ["execution.pipeline=BeforeVoting", "execution.pipeline=Deferred(blocks: 1)"] {
        let set = [users, "chain.slot=1 s", r#"consensus=Voting(streams: true, timeout: "10 s")"#, pipeline];
        let interval_ms = |steps: &str| uniform::median_ms(uniform::intervals_ns(&run(steps, &set)));
        let (with, without) = (interval_ms(r#"(at: Building, time: "300 ms")"#), interval_ms(""));
        assert!(with.abs_diff(without) <= 5, "{pipeline}: {with} ms, not {without}");
    }
}

#[test]
fn every_hop_pays_a_step_before_forwarding_as_it_pays_the_check() {
    let stated = run(r#"(at: BeforeForwarding, time: "200 us * transactions", on: Delay)"#, &FLOOD);
    assert!(received(&stated).any(|row| row.hops > 1));
    assert!(
        received(&stated)
            .all(|row| row.to_verified.get(Part::ForwardCheck) == u64::from(row.hops - 1) * 40 * MS)
    );
    let checked = run("", &[&FLOOD[..], &["network.forward.check=40 ms"]].concat());
    assert_eq!(stated.node_blocks, checked.node_blocks);
}

#[test]
fn only_the_selected_nodes_take_a_step_and_the_last_replacement_counts() {
    let record =
        run(&format!(r#"{STATED}, (at: InsteadOfExecution, time: "900 ms", of: Node(3))"#), &[SLOTS]);
    assert!(received(&record).all(|row| row.executing_ns == if row.node == 3 { 900 * MS } else { 432 * MS }));
}

#[test]
fn a_step_on_the_cores_limits_the_pace_and_a_delay_does_not() {
    let interval_ms = |on: &str| {
        let steps = format!(r#"(at: InsteadOfExecution, time: "0 s"), (time: "1 s", on: {on})"#);
        let set = [
            "chain.slot=500 ms",
            "execution.pipeline=Deferred(blocks: 4)",
            r#"consensus=Voting(timeout: "10 s")"#,
            "run.blocks=20",
            "run.warm_up=12",
        ];
        uniform::median_ms(uniform::intervals_ns(&run(&steps, &set)))
    };
    assert_eq!(interval_ms("Delay"), 500);
    assert!(interval_ms("Cores").abs_diff(1_000) <= 100);
}

#[test]
fn a_block_with_a_shorter_step_is_not_executed_before_its_parent() {
    let steps = r#"(time: "1500 ms * (slot % 2)", on: Delay)"#;
    let set = [
        "chain.slot=500 ms",
        "execution.pipeline=Deferred(blocks: 8)",
        "run.blocks=12",
        r#"consensus=Voting(timeout: "10 s")"#,
    ];
    let record = run(steps, &set);
    for node in 0..10 {
        let times_ns: Vec<u64> = record
            .node_blocks
            .iter()
            .filter(|row| row.node == node)
            .filter_map(|row| row.verified_ns)
            .collect();
        assert!(times_ns.len() >= 5 && times_ns.is_sorted(), "{times_ns:?}");
    }
    assert_partition_invariant(parse(steps, &set).expect("a scenario").base);
}

#[test]
fn steps_overlap_with_the_arrival_of_slices() {
    // The leader builds for 1 s and sends a slice every 250 ms. Only the last slice's quarter of 400 + 200 ms is left.
    let steps = r#"(at: InsteadOfBuilding, time: "1 s"), (at: InsteadOfExecution, time: "400 ms"), (time: "1 ms * transactions")"#;
    let record = run(steps, &[SLOTS, "chain.build_ahead=0 s", "chain.slices=4"]);
    assert_eq!([part_ms(&record, Part::Execution), part_ms(&record, Part::Steps)], [100, 50]);
}

#[test]
fn a_step_can_cost_by_blob_and_belong_to_a_further_chain() {
    let record = run(
        r#"(time: "3 ms * blobs")"#,
        &[SLOTS, "chain.blobs=(target: 6, max: 9, others: 5, pooled: 0, subnets: 16)"],
    );
    assert_eq!(part_ms(&record, Part::Steps), 15);
    let record =
        run("", &[SLOTS, r#"chains=[(name: "second", chain: (steps: [(time: "70 ms", on: Delay)]))]"#]);
    let expected_ns = |row: &NodeBlockRecord| u64::from(record.blocks[row.block as usize].chain) * 70 * MS;
    assert!(received(&record).all(|row| row.to_verified.get(Part::Steps) == expected_ns(row)));
}

#[test]
fn a_node_that_fails_within_a_step_finishes_it_later() {
    let outage =
        r#"interventions=[(at: "24.5 s", change: Kill(Node(3))), (at: "26.5 s", change: Restore(Node(3)))]"#;
    let record = run(r#"(time: "1 s", on: Delay), (at: BeforeVote, time: "1 s")"#, &[SLOTS, outage]);
    assert!(received(&record).all(|row| row.verified_ns.is_some()));
    let slower = from_the_start(["ExecutionSpeed(0.5)"]);
    assert_eq!(median_ms(&run(STATED, &[SLOTS, &slower]), validation_ns), 864);
}

#[test]
fn a_step_that_takes_most_of_a_metric_is_the_bottleneck() {
    for on in ["Cores", "OtherCore", "Delay"] {
        let steps = format!(r#"(time: "1 ms", at: Building), (time: "2 s", on: {on})"#);
        let scenario = parse(&steps, &[SLOTS, "run.blocks=12", "run.replications=1"]).expect("a scenario");
        let runs = replicated::run(&scenario, Probing::Always, NonZeroUsize::MIN, &Monitor::new(1))
            .expect("it runs");
        let measured = runs.analysis.bottleneck;
        assert_eq!(measured.name(), "chain.steps.1", "{on}");
        let summary = summarise(&run(&steps, &[SLOTS, "run.blocks=12"]));
        assert_eq!(
            Bottleneck::estimated(&measured.metric, &scenario.base, &summary).name(),
            "chain.steps.1",
            "{on}"
        );
    }
}

#[test]
fn a_stated_execution_is_not_the_bottleneck_of_blocks_that_wait_for_the_disk() {
    let named = |write: &str| {
        let set = [SLOTS, "run.blocks=8", "execution.disk.backlog=1", write];
        let (model, summary) = (parse(STATED, &set).expect("a scenario").base, summarise(&run(STATED, &set)));
        Bottleneck::estimated(sim_report::metrics::VERIFIED_P50_MS, &model, &summary).name()
    };
    assert_eq!(named("execution.disk.write=1 Gbit/s"), "chain.steps.0");
    assert_eq!(named("execution.disk.write=400 kbit/s"), "execution");
}

#[test]
fn a_step_that_makes_no_sense_is_refused_at_its_key() {
    let rollups: &[&str] = &[SLOTS, "rollups=[Fleet(count: 1)]"];
    let cases: [(&str, &[&str], &str); 14] = [
        (r#"(time: "-5 ms")"#, &[], "time"),
        (r#"(time: "2 h")"#, &[], "time"),
        (r#"(time: "432")"#, &[], "time"),
        ("(at: BeforeVote)", &[], "time"),
        (r#"(time: "1 ms * transactions - 5 ms")"#, &[], "time"),
        (r#"(time: "1 s / transactions")"#, &[], "time"),
        // The workload's blocks have 20 kB, but the gas limit allows 1 MB.
        (r#"(time: "10 ms - 1 ms * size_bytes / 10 kB")"#, &[], "time"),
        (r#"(time: "1 ms + 100 us * size_bytes / 1 Mgas")"#, &[], "time"),
        (r#"(time: "verified_p50_ns")"#, &[], "time"),
        (r#"(time: "1 ms * blobs")"#, &[], "time"),
        (r#"(time: "1 ms", at: InsteadOfExecution, on: Delay)"#, &[], "on"),
        (r#"(time: "1 ms", at: Building)"#, &MINERS, "at"),
        (r#"(time: "1 ms", at: BeforeForwarding)"#, &["network.forward=AfterExecution"], "at"),
        (r#"(time: "1 ms", of: Where(role: Sequencer))"#, rollups, "of"),
    ];
    for (steps, set, key) in cases {
        let error = parse(steps, set).err().unwrap_or_else(|| panic!("{steps} is accepted"));
        assert!(error.contains(&format!("chain.steps.0.{key}")), "{steps}: {error}");
    }
}

#[test]
fn a_machine_whose_execution_is_stated_draws_a_warning_unless_its_speed_counts() {
    const BUILDERS: [&str; 3] =
        [SLOTS, "execution.algorithm=BlockStm", "chain.builders=(count: 1, builder: (cores: 2, speed: 2))"];
    const HOSTS: [&str; 3] = [SLOTS, "host=(machine_p90: 2)", "rollups=[Fleet(count: 1)]"];
    let on_reference = r#"(at: InsteadOfExecution, time: "432 ms", on: ReferenceCores)"#;
    type Keys<'a> = &'a [&'a str];
    let cases: [(&str, Keys<'_>, Keys<'_>, Keys<'_>); 13] = [
        (STATED, &BUILDERS, &[], &["chain.builders.builder.cores", "chain.builders.builder.speed"]),
        (on_reference, &BUILDERS, &[], &["chain.builders.builder.cores"]),
        (r#"(time: "432 ms")"#, &BUILDERS, &[], &[]),
        (STATED, &[SLOTS, "execution.disk.iops=100"], &[], &["execution.disk.iops"]),
        (STATED, &[SLOTS, "execution.disk.iops=100"], &["execution.root=Pipelined"], &[]),
        (STATED, &BUILDERS, &["execution.root=Pipelined"], &["chain.builders.builder.speed"]),
        (STATED, &BUILDERS[..2], &["execution.cores=2", "execution.root=Pipelined"], &[]),
        (STATED, &BUILDERS[..2], &["execution.cores=2"], &["execution.cores"]),
        (STATED, &[SLOTS, r#"execution.state.cache="64 GiB""#], &[], &["execution.state.cache"]),
        (STATED, &HOSTS, &[], &["host.machine_p90"]),
        (STATED, &HOSTS, &["rollups.0.derivers=1"], &[]),
        (STATED, &HOSTS, &["rollups.0.sequencing=Based()"], &[]),
        (
            on_reference,
            &HOSTS,
            &["rollups.0.follower.speed=2", r#"rollups.0.steps=[(at: InsteadOfExecution, time: "1 ms")]"#],
            &["rollups.0.follower.speed"],
        ),
    ];
    for (steps, set, further, expected) in cases {
        let warnings = parse(steps, &[set, further].concat()).expect("a scenario").warnings;
        let is_of_machine = |path: &&str| {
            ["cores", "speed", "machine_p90", "iops", "cache"].iter().any(|end| path.ends_with(end))
        };
        let warned: Vec<&str> =
            warnings.iter().map(|warning| warning.path.as_str()).filter(is_of_machine).collect();
        assert_eq!(warned, expected, "{steps} {further:?}");
    }
}

/// Do blocks of 2 MB every 25 s, verified in 432 ms, keep Zcash's stale rate below 5 % (ZIP 218)?
const ZCASH: &str = r#"(
  version: 2, base: "ideal-ethereum", answer: "stale_share", run: (blocks: 2000, warm_up: 6), host: None,
  nodes: (count: 100, regions: "bitcoin-2019", hardware: "datacenter", stake: Equal),
  network: (connections: (transport: TcpNoRestart), topology: RandomRegular(degree: 20), gossip: Announce(), forward: AfterExecution),
  consensus: Nakamoto(confirmations: 10), workload: Fill(Calldata),
  chain: (slot: "25 s", gas_limit: "80 Mgas", steps: [(at: InsteadOfExecution, time: "432 ms")]),
)"#;

#[test]
fn zcash_loses_the_blocks_that_are_found_while_another_is_verified() {
    const BLOCKS: f64 = 800.0;
    let record = run_text(ZCASH, &["nodes.count=20", "network.topology.degree=6", "run.blocks=800"]);
    assert!(measured(&record).all(|block| block.size_bytes.abs_diff(2_000_000) < 100_000));
    // Every hop verifies the block before it announces it.
    let execution_ns = |row: &NodeBlockRecord| row.to_verified.get(Part::Execution);
    let verified = || received(&record).filter(|row| row.verified_ns.is_some());
    assert!(verified().all(|row| execution_ns(row) == u64::from(row.hops) * 432 * MS));
    // A block has a rival if the next miner finds one before it has verified it. The miner itself is one in twenty.
    let delays_s: Vec<f64> = verified().map(|row| row.to_verified.total_ns() as f64 / 1e9).collect();
    let delay_s = 0.95 * delays_s.iter().sum::<f64>() / delays_s.len() as f64;
    let expected = delay_s / (25.0 + delay_s);
    let stale = number(&summarise(&record), "stale_share");
    assert!((stale - expected).abs() < 3.0 * (expected / BLOCKS).sqrt(), "{stale}, not {expected}");
}

/// How much sooner are payloads verified if the Engine API uses SSZ instead of JSON (EIP-8178)?
const ENGINE_API: &str = r#"(
  version: 2, base: "ideal-glamsterdam", answer: "verified_p50_ms", run: (blocks: 6, warm_up: 2), nodes: (count: 200),
  workload: Fill(Mainnet),
  chain: (steps: [(time: "40 ms * size_bytes / 1 MB")]),
  compare: [("SSZ", { "chain.steps.0.time": "0 s" })],
)"#;

#[test]
fn json_in_the_engine_api_costs_each_node_its_time_once() {
    let small = ["nodes.count=30", "run.blocks=2", "run.warm_up=1"];
    let json = run_text(ENGINE_API, &small);
    let ssz = run_text(ENGINE_API, &[&small[..], &["chain.steps.0.time=0 s"]].concat());
    assert!(received(&json).any(|row| row.hops > 1));
    for (with, without) in received(&json).zip(received(&ssz)) {
        // 40 ms per MB are 40 ns per byte.
        let expected_ns = 40 * json.blocks[with.block as usize].size_bytes;
        assert!(with.to_verified.get(Part::Steps).abs_diff(expected_ns) <= 1);
        assert!((validation_ns(with) - validation_ns(without)).abs_diff(expected_ns) < MS);
    }
    assert!(part_ms(&json, Part::Steps) > 20);
}
