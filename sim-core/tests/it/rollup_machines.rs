//! Sequencers and followers as machines of their own, the gas limit that they sustain, and the costs of interop.

use crate::common::assert_partition_invariant;
use crate::rollup_metrics::{
    TWICE, assert_near, limit, parse, run, seconds_per_transaction, speed_for, value,
};
use sim_core::{ArmSummary, ReportMeta, RunRecord, WriteOptions, analyse, read_results, write_results};
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_report::metrics::{Missing, Value};

const TRANSFER_GAS: f64 = 21_000.0;

fn number(summary: &ArmSummary, name: &str) -> f64 {
    value(summary, name).number().unwrap_or_else(|| panic!("{name} has no value"))
}

fn bits_per_transaction(record: &RunRecord) -> f64 {
    let fleet = &record.rollups.fleets[0];
    8.0 * fleet.raw_bytes as f64 / fleet.included as f64
}

#[test]
fn overloaded_sequencers_have_no_stake_and_do_not_delay_the_l1() {
    let unstaked = |record: &RunRecord| record.nodes.iter().filter(|node| node.stake == 0).count();
    let (record, busy) = run(&format!("count: 3, {}", speed_for(0.085)), &[TWICE]);
    assert!(number(&busy, "sequencer_utilisation") > 0.9);
    assert_eq!((unstaked(&record), busy.stale_share, busy.missed_votes_share), (3, 0.0, 0.0));
    assert!(number(&busy, "verified_p95_ms") < 100.0);
    assert_eq!(unstaked(&run("count: 3, staked: true", &[]).0), 0);
    let crowded = parse("count: 10, sequencers: 10", &[]).expect("a scenario");
    assert!(crowded.warnings.iter().any(|warning| warning.message.contains("keep their stake")));
}

#[test]
fn a_sequencer_gains_nothing_from_the_access_lists_of_the_l1() {
    let busy_ns = |fleet: &str, set: &[&str]| run(fleet, set).0.rollups.fleets[0].execution_ns;
    let listed = "execution.algorithm=AccessList";
    let serial_ns = busy_ns("execution: (algorithm: Serial)", &[listed]);
    assert_eq!(busy_ns("", &[listed]), serial_ns);
    let again = r#"interventions=[(at: "20 s", change: Algorithm(AccessList))]"#;
    assert_eq!(busy_ns("", &[listed, again]), serial_ns);
}

#[test]
fn a_distant_sequencer_adds_the_round_trip() {
    let set = [r#"nodes.regions={ "eu-central-1": 1 }"#, "network.latency_scale=1", "network.jitter=Off"];
    let (record, far) = run(r#"sequencer: (regions: ["us-east-1"], hardware: "datacenter")"#, &set);
    let table = &record.model.network.latency;
    let [here, there] = ["eu-central-1", "us-east-1"]
        .map(|name| table.regions.iter().position(|region| region.name == name).unwrap());
    let round_trip_ms = (table.one_way_ns[here][there] + table.one_way_ns[there][here]) as f64 / 1e6;
    let soft_ms = |record: &RunRecord| {
        let times = record.rollups.transactions.iter().filter_map(|tx| Some(tx.soft_ns? - tx.submitted_ns));
        times.min().unwrap() as f64 / 1e6
    };
    assert!(
        (0.0..10.0).contains(&(soft_ms(&record) - round_trip_ms)),
        "{} against {round_trip_ms}",
        soft_ms(&record)
    );
    assert_near(&far, "soft_p50_ms", 500.0 + round_trip_ms, 0.08);
    let sequencer = record.nodes.iter().find(|node| node.stake == 0).expect("a sequencer");
    assert_eq!(record.model.nodes.hardware[sequencer.class as usize].0.name, "datacenter");
}

#[test]
fn unknown_regions_and_classes_get_a_suggestion() {
    for (fleet, suggestion) in [
        (r#"sequencer: (regions: ["us-est-1"])"#, "did you mean `us-east-1`"),
        (r#"sequencer: (hardware: "datacentre")"#, "did you mean `datacenter`"),
        (r#"follower: (hardware: "fullnode")"#, "did you mean `full-node`"),
    ] {
        let problem = parse(fleet, &[]).expect_err(fleet);
        assert!(problem.contains(suggestion), "{problem}");
    }
}

#[test]
fn the_fewest_rollups_are_the_offered_bits_over_the_followers_downlink_rounded_up() {
    // The demand fills 2.4 such links.
    let down = 40.0 * bits_per_transaction(&run("", &[]).0) / 2.4;
    let fleet = format!(r#"followers: 2, follower: (down: "{down:.0} bit/s")"#);
    let by_links =
        limit(&fleet, "rollups.0.count=1..6", "follower_lag_p95 <= 5 s", &[TWICE]).limit.expect("a limit");
    assert_eq!((by_links.ends().0, by_links.of_rollups), (3.0, Some(RollupBottleneck::FollowerLinks)));
    let (_, summary) = run(&format!("count: 6, {fleet}"), &[TWICE]);
    assert_near(&summary, "follower_link_utilisation", 2.4 / 6.0, 0.2);
}

#[test]
fn one_rollup_is_an_answer_if_it_is_enough() {
    let smallest = limit("", "rollups.0.count=1..2", "soft_p95 <= 4 s", &[]).limit.expect("a limit");
    assert_eq!((smallest.ends().0, smallest.of_rollups), (1.0, Some(RollupBottleneck::Nothing)));
}

#[test]
fn a_bottleneck_below_saturation_is_found_by_doubling_it() {
    // One sequencer is busy for half of each block time, which adds 500 ms to the 950 ms of an idle one.
    let answer = limit(
        &format!("followers: 0, {}", speed_for(0.025)),
        "rollups.0.count=1..4",
        "soft_p95 <= 1350 ms",
        &[],
    );
    let by_sequencer = answer.limit.expect("a limit");
    assert_eq!((by_sequencer.ends().0, by_sequencer.of_rollups), (2.0, Some(RollupBottleneck::Sequencer)));
    assert!(
        answer.notes.iter().any(|note| note.to_string().contains("hold with twice the execution speed")),
        "{:?}",
        answer.notes
    );
}

#[test]
fn the_gas_limit_follows_the_slowest_required_machine() {
    let (speed, steady) = (speed_for(0.02), "sustain: 0.5, da_footprint: 0, fees: Eip1559(elasticity: 1)");
    let (record, alone) = run(&format!("{steady}, followers: 0, {speed}"), &[TWICE]);
    let capacity = 0.5 / seconds_per_transaction(&record);
    assert_near(&alone, "rollup_tx_per_second", capacity, 0.08);
    assert_near(&alone, "sequencer_utilisation", 0.5, 0.08);
    // A log-normal factor with a p90 of 2 has a mean of 1.157.
    let (_, varying) = run(&format!("{steady}, followers: 0, {speed}"), &[TWICE, "host.execution_p90=2"]);
    assert_near(&varying, "rollup_tx_per_second", number(&alone, "rollup_tx_per_second") / 1.157, 0.08);
    let (_, followed) = run(&format!("{steady}, follower: (speed: 0.5), {speed}"), &[TWICE]);
    assert_near(&followed, "follower_utilisation", 0.5, 0.1);
    assert_near(&followed, "sequencer_utilisation", 0.25, 0.1);
    let (record, linked) = run(&format!(r#"{steady}, follower: (down: "20 kbit/s")"#), &[TWICE]);
    assert_near(
        &linked,
        "rollup_gas_limit_per_second",
        0.5 * 20_000.0 / bits_per_transaction(&record) * TRANSFER_GAS,
        0.03,
    );
    let (_, capped) = run(&format!(r#"{steady}, gas_limit: "1 Mgas""#), &[]);
    assert_near(&capped, "rollup_gas_limit_per_second", 1e6, 0.0);
}

/// A sequencer that may be busy for half of the time. Its client takes 10 ms per block at a speed of 1.
fn with_fixed_cost(speed: f64, more: &str, rate: u32) -> (RunRecord, ArmSummary) {
    let fleet = format!(
        r#"sustain: 0.5, gas_limit: "100 Ggas", da_footprint: 0, fees: Eip1559(elasticity: 1), followers: 0,
        execution: (profile: "tests/profiles/reth.ron", speed: {speed}), {more}"#
    );
    run(&fleet, &[&format!(r#"rollups.0.demand.rate="{rate} tx/s""#), "run.blocks=3"])
}

#[test]
fn a_fixed_cost_takes_its_part_of_the_capacity_at_any_load() {
    let capacity = |more, rate| number(&with_fixed_cost(0.1, more, rate).1, "rollup_gas_limit_per_second");
    // Of 500 ms in every second, one block leaves 400 ms, and two flashblocks leave 300 ms.
    let whole = capacity("", 50);
    for (actual, expected) in
        [(capacity("", 10), whole), (capacity(r#"flashblock: "500 ms""#, 100), 0.75 * whole)]
    {
        assert!((actual / expected - 1.0).abs() < 0.1, "{actual}, not {expected}");
    }
}

#[test]
fn the_confirmation_interval_follows_the_fixed_cost() {
    // Four times the fixed cost is 400, 40 and 4 ms, and 400 ms do not divide a block.
    for (speed, interval_ms) in [(0.1, Some(500)), (1.0, Some(40)), (10.0, None)] {
        let (record, summary) = with_fixed_cost(speed, r#"flashblock: "10 ms""#, 20);
        assert_eq!(record.rollups.fleets[0].sustained_interval_ns, interval_ms.map(|ms| ms * 1_000_000));
        let slower = sim_model::records::warnings::RunWarningKind::SlowerThanPlanned;
        assert!(summary.warnings.iter().all(|warning| warning.kind != slower), "{:?}", summary.warnings);
        let waits_ns: Vec<u64> =
            record.rollup_transactions().filter_map(|tx| Some(tx.executed_ns? - tx.received_ns?)).collect();
        let mean_ms = waits_ns.iter().sum::<u64>() as f64 / waits_ns.len() as f64 / 1e6;
        let expected_ms = interval_ms.unwrap_or(10) as f64 / 2.0 + 10.0 / speed;
        assert!((mean_ms / expected_ms - 1.0).abs() < 0.08, "{mean_ms} ms, not {expected_ms}");
    }
}

#[test]
fn check_gives_the_merged_interval_and_compares_the_timeout_with_it() {
    let warnings = |more: &str| {
        let fleet = format!(
            r#"sustain: 0.5, flashblock: "10 ms", execution: (profile: "tests/profiles/reth.ron"), {more}"#
        );
        let all = parse(&fleet, &[]).expect("a scenario").warnings;
        all.iter().map(ToString::to_string).collect::<String>()
    };
    // Four times the fixed cost of 10 ms, on the slower role and for each rollup of a machine.
    for (machines, interval) in [
        ("followers: 0", "40 ms"),
        ("sequencer: (speed: 10), follower: (speed: 0.5)", "100 ms"),
        ("followers: 0, count: 5, sequencers: 1", "200 ms"),
    ] {
        let all = warnings(machines);
        assert!(
            all.contains(&format!("merges flashblocks of 10 ms to at least {interval}")),
            "{machines}: {all}"
        );
    }
    assert!(!warnings("followers: 0, sequencer: (speed: 10)").contains("merges"));
    let all = warnings(r#"followers: 0, timeout: "20 ms""#);
    assert!(all.contains("blocks begin every 40 ms: of 100 only 50"), "{all}");
}

#[test]
fn full_merged_flashblocks_give_half_of_the_allowed_time_to_transactions() {
    let (record, summary) = with_fixed_cost(0.1, r#"flashblock: "10 ms""#, 500);
    assert!(record.rollups.fleets[0].full_blocks > 50);
    // Transactions get half of the allowed time, and the fixed cost takes 100 of 500 ms.
    assert_near(&summary, "sequencer_utilisation", 0.25 + 0.2, 0.03);
}

#[test]
fn a_fixed_cost_that_exceeds_the_allowed_time_is_named() {
    for (speed, is_named) in [(0.015, true), (0.025, false)] {
        assert_eq!(
            with_fixed_cost(speed, "", 5)
                .1
                .warnings
                .iter()
                .any(|warning| warning.message.contains("fixed cost of a block alone")),
            is_named
        );
    }
}

#[test]
fn interventions_reach_followers() {
    let fleet = r#"follower: (hardware: "laggy"), execution: (profile: "tests/profiles/disk.ron")"#;
    let at_20_s =
        |change: &str| run(fleet, &[&format!(r#"interventions=[(at: "20 s", change: {change})]"#)]).1;
    let usual = number(&run(fleet, &[]).1, "follower_lag_p95_ms");
    let slowed = at_20_s(r#"Bandwidth(factor: 0.01, of: Hardware("laggy"))"#);
    // The slowed link need not keep up.
    let lag_ms = sim_report::metrics::FOLLOWER_LAG_P95_MS.in_measured_time(&slowed).number();
    assert!(lag_ms > Some(30.0 * usual), "{lag_ms:?}");
    let killed = at_20_s(r#"Kill(Hardware("laggy"))"#);
    assert!(value(&killed, "follower_lag_p95_ms").number().is_none());
    assert_eq!(killed.missed_votes_share, 0.0);
    // A node fails while blocks are in flight to the slowed followers.
    let changes = r#"interventions=[(at: "20 s", change: Bandwidth(factor: 0.001, of: Hardware("laggy"))), (at: "30 s", change: Kill(Node(0)))]"#;
    assert!(run(fleet, &[changes]).1.missed_votes_share < 0.1);
}

const SWAPS: &str = r#"rollups.0.demand.mix={ "transfer": 999, "swap": 1 }"#;

fn interop(count: u32, verify: bool, more: &str) -> String {
    format!(
        "count: {count}, followers: 1, economy: (bridges: [Interop(verify: {verify})], classes: [(share: 0.1,
        policy: Travel(strategy: Remote()))]), {more}"
    )
}

#[test]
fn a_share_of_the_actions_crosses_to_another_rollup_unless_there_is_only_one() {
    for (count, hops) in [(1, 0), (3, 2)] {
        let (record, _) = run(&interop(count, false, ""), &[SWAPS]);
        let plain =
            record.rollups.transactions.iter().filter(|tx| tx.of_people() && !tx.of_journey).count() as f64;
        let journeys = &record.rollups.trips;
        assert!((journeys.len() as f64 / (journeys.len() as f64 + plain) - 0.1).abs() < 0.025);
        assert!(
            ((plain + journeys.len() as f64) / (20.0 * 84.0) - 1.0).abs() < 0.06,
            "the demand stays the same"
        );
        assert!(journeys.iter().all(|journey| journey.hops == hops), "{count}");
    }
}

#[test]
fn verifying_interop_makes_every_machine_execute_the_whole_demand() {
    let speed = speed_for(0.01);
    let (record, trusting) = run(&interop(4, false, &speed), &[SWAPS]);
    let (_, verifying) = run(&interop(4, true, &speed), &[SWAPS]);
    // Users send for 84 s.
    let offered = record.rollups.fleets[0].execution_ns as f64 / 84e9;
    for name in ["sequencer_utilisation", "follower_utilisation"] {
        assert_near(&trusting, name, offered / 4.0, 0.2);
        assert_near(&verifying, name, offered, 0.06);
    }
    let wait_ns = |record: &RunRecord| {
        let ready = record
            .rollups
            .crossings
            .iter()
            .filter_map(|transfer| Some(transfer.ready_ns? - transfer.sent_ns?));
        ready.min().expect("transfers")
    };
    // The destination executes at least the transaction that sent the tokens.
    assert!(
        wait_ns(&record) < 5_000_000 && wait_ns(&run(&interop(4, true, &speed), &[SWAPS]).0) > 10_000_000
    );
}

#[test]
fn contention_is_the_share_of_the_critical_path() {
    let parallel = r#"execution: (algorithm: BlockStm, cores: 64, profile: "tests/profiles/memory.ron")"#;
    let share = |mix: &str| {
        value(
            &run(parallel, &[mix, r#"rollups.0.demand.rate="60 tx/s""#, "run.blocks=2"]).1,
            "sequencer_contention_share",
        )
    };
    let hot = share(r#"rollups.0.demand.mix={ "swap": 1 }"#).number().expect("a value");
    let cold = share(r#"rollups.0.demand.mix={ "transfer": 1 }"#).number().expect("a value");
    assert!(hot > 0.5 && cold < 0.1, "{hot}, {cold}");
    assert_eq!(value(&run("", &[]).1, "sequencer_contention_share"), Value::Missing(Missing::NotApplicable));
}

#[test]
fn a_fleet_with_every_option_is_the_same_in_partitions_and_from_its_folder() {
    let more = r#"sequencer: (cores: 2, regions: ["us-east-1"]), follower: (down: "1 Mbit/s"), sustain: 0.5,
        fees: Local(target: 0.001), execution: (algorithm: BlockStm)"#;
    let choosers = r#"rollups.0.economy.classes.1=(policy: Choice(scale: "1 gwei"))"#;
    let set = [
        SWAPS,
        choosers,
        r#"nodes.clients={ "geth": 1, "reth": 1 }"#,
        "run.blocks=3",
        "network.latency_scale=1",
    ];
    let records =
        [assert_partition_invariant(parse(&interop(3, true, more), &set).expect("a scenario").base)];
    let (home, analysis) = (tempfile::tempdir().unwrap(), analyse(&records));
    let folder = home.path().join("results");
    write_results(&folder, &records, &analysis, &ReportMeta::default(), &WriteOptions::default()).unwrap();
    let read = read_results(&folder).unwrap().records;
    assert_eq!((&read[0].model, &read[0].nodes), (&records[0].model, &records[0].nodes));
    for name in ["follower_link_utilisation", "sequencer_contention_share", "rollup_gas_limit_per_second"] {
        assert_near(&analyse(&read).arms[0], name, number(&analysis.arms[0], name), 1e-6);
    }
}

#[test]
fn a_limit_from_nearly_empty_blocks_is_named() {
    let fleet = r#"sustain: 0.5, gas_limit: "100 Ggas", followers: 0, execution: (profile: "reth-trie-2026", speed: 0.05)"#;
    for (rate, is_named) in [(1, true), (100, false)] {
        let (_, summary) = run(fleet, &[&format!(r#"rollups.0.demand.rate="{rate} tx/s""#), "run.blocks=3"]);
        assert_eq!(
            summary.warnings.iter().any(|warning| warning.message.contains("from nearly empty blocks")),
            is_named,
            "{rate}"
        );
    }
}
