//! The steps of rollups, against times worked out by hand.

use crate::common::uniform::{self, run_text};
use crate::rollup_metrics::{assert_near, parse, run, value};
use sim_engine::simulation::Forecaster;
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_report::bottleneck::first_probes;

const MS: u64 = 1_000_000;

/// Machines whose own speed would show in any time that followed it.
const FAST: &str = "sequencer: (speed: 2), follower: (speed: 4)";

#[test]
fn a_sequencer_takes_the_stated_time_per_block_and_followers_theirs_per_transaction() {
    let steps = r#"steps: [(at: InsteadOfBuilding, time: "80 ms"), (time: "10 ms * transactions")]"#;
    let (record, summary) = run(&format!("{FAST}, {steps}"), &[]);
    let fleet = &record.rollups.fleets[0];
    assert_eq!(fleet.execution_ns, fleet.blocks * 80 * MS);
    assert_near(&summary, "sequencer_utilisation", 0.08, 0.03);
    // The cost profile adds less than 1 ms to the 200 ms of a follower's block.
    let tx_per_second = value(&summary, "rollup_tx_per_second").number().expect("transactions");
    assert_near(&summary, "follower_utilisation", tx_per_second * 0.01, 0.05);
    // A transaction waits for half of a block time of 1 s, and then for the block.
    assert_near(&summary, "soft_p50_ms", 580.0, 0.08);
}

#[test]
fn a_time_per_transaction_is_part_of_the_execution_of_a_block() {
    let (_, summary) = run(r#"steps: [(at: InsteadOfExecution, time: "10 ms * transactions")]"#, &[]);
    // A block comes every second.
    let tx_per_second = value(&summary, "rollup_tx_per_second").number().expect("transactions");
    assert_near(&summary, "rollup_block_execution_ms", 10.0 * tx_per_second, 0.1);
}

#[test]
fn a_step_follows_the_speed_that_its_resource_names() {
    let faster = r#"interventions=[(at: "1 ms", change: ExecutionSpeed(2))]"#;
    for (on, set, expected_ms) in [
        ("Cores", &["execution.speed=2"][..], 40),
        ("Cores", &[faster][..], 40),
        ("ReferenceCores", &[][..], 40),
        ("ReferenceCores", &["execution.speed=2"][..], 20),
    ] {
        let steps = format!(r#"steps: [(at: InsteadOfExecution, time: "80 ms", on: {on})]"#);
        let (record, _) = run(&format!("{FAST}, {steps}"), &[&["run.blocks=2"], set].concat());
        let fleet = &record.rollups.fleets[0];
        assert_eq!(fleet.execution_ns, fleet.blocks * expected_ms * MS, "{on} {set:?}");
    }
}

#[test]
fn sustain_tells_the_time_per_block_from_that_per_gas() {
    // Half of a block time of 1 s leaves 400 ms for gas, at 100 ms per Mgas.
    let steps = r#"steps: [(at: InsteadOfExecution, time: "100 ms + 100 ms * gas_used / 1 Mgas")]"#;
    let (record, _) = run(&format!("sustain: 0.5, da_footprint: 0, {steps}"), &["run.blocks=2"]);
    let gas_limit = record.rollups.fleets[0].gas_limit.expect("blocks");
    assert!(gas_limit.abs_diff(4_000_000) < 4_000, "{gas_limit}");
}

#[test]
fn derivers_and_the_proposers_of_based_rollups_take_steps() {
    let text = r#"(version: 2, base: "ideal-ethereum", host: None, run: (blocks: 4, warm_up: 1), nodes: (count: 12), workload: Empty,
        network: (topology: FullMesh), rollups: [Fleet(preset: "PRESET", derivers: 1, proof: Off, demand: (rate: "2 tx/s", accounts: 100),
          steps: [(at: InsteadOfExecution, time: "50 ms"), (at: Building, time: "20 ms"), (time: "1 ms * transactions")])])"#;
    for (preset, set) in [("based", &[][..]), ("op-like", &["rollups.0.batch.max_delay=12 s"][..])] {
        let record = run_text(&text.replace("PRESET", preset), set);
        let fleet = &record.rollups.fleets[0];
        assert_eq!(fleet.execution_ns, fleet.blocks * 70 * MS, "{preset}");
        let derived = record.rollups.derivations.iter().filter(|batch| batch.derived_ns.is_some());
        assert!(derived.clone().any(|batch| batch.blocks > 0), "{preset}");
        for batch in derived {
            assert_eq!(
                batch.execution_ns,
                u64::from(50 * batch.blocks + batch.transactions) * MS,
                "{preset}"
            );
        }
    }
}

#[test]
fn a_forecast_has_the_capacity_that_the_steps_leave() {
    let text = r#"(version: 2, base: "ideal-ethereum", host: None, run: (blocks: 3, warm_up: 1), network: (topology: FullMesh), workload: Empty,
        nodes: (count: 8, regions: { "us-east-1": 1 }, hardware: "datacenter", stake: Equal), chain: (slot: "4 s", base_fee: "0.001 gwei"),
        economy: (demand: (rate: "2000 tx/s", accounts: 400, mix: { "transfer": 1 }), waiting: (median: "0 wei"),
          value: (median: "100000 gwei", p90: 10), bridges: [Relayed(flat: "1 eth")], equilibrium: Solve(two_starts: false), fit_appeal: false),
        rollups: [Fleet(count: 2, block: "1 s", sustain: 0.5, da_footprint: 0, base_fee: "0.002 gwei", proof: Off, followers: 0,
          steps: [(at: InsteadOfBuilding, time: "100 ms + 2 ms * transactions")])])"#;
    let model = uniform::parse(text, &[]).expect("a scenario").base;
    let forecast = Forecaster::default().forecast(&model).expect("a steady state");
    // The sequencer has 400 ms per second for 200 transfers, and the base fee steers towards half of them.
    for venue in &forecast.venues {
        assert!((venue.txs_per_s / 100.0 - 1.0).abs() < 0.03, "{venue:?}");
    }
    assert_eq!(forecast.bottlenecks()[0], RollupBottleneck::Sequencer);
}

#[test]
fn each_step_has_a_probe_of_its_own() {
    let base = parse(r#"steps: [(at: Building, time: "80 ms"), (time: "1 ms * transactions")]"#, &[])
        .expect("a scenario")
        .base;
    let changed =
        |probe: &sim_core::Model| [0, 1].map(|at| probe.rollups[0].steps[at] != base.rollups[0].steps[at]);
    let probes: Vec<[bool; 2]> = first_probes(&base).iter().map(changed).collect();
    assert!(probes.contains(&[true, false]) && probes.contains(&[false, true]), "{probes:?}");
}

#[test]
fn a_step_that_no_machine_of_a_rollup_can_take_is_refused_or_draws_a_warning() {
    for (step, key) in [
        (r#"(time: "-5 ms")"#, "time"),
        (r#"(time: "2 h")"#, "time"),
        (r#"(time: "5 ms - 1 ms * transactions")"#, "time"),
        (r#"(time: "1 ms * blobs")"#, "time"),
        (r#"(time: "1 ms", at: BeforeVote)"#, "at"),
        (r#"(time: "1 ms", at: BeforeForwarding)"#, "at"),
        (r#"(time: "1 ms", on: Delay)"#, "on"),
    ] {
        let error =
            parse(&format!("steps: [{step}]"), &[]).err().unwrap_or_else(|| panic!("{step} is accepted"));
        assert!(error.contains(&format!("rollups.0.steps.0.{key}")), "{step}: {error}");
    }
    for (step, set, key) in [
        (r#"(time: "1 ms", of: Where(role: Sequencer))"#, &[][..], Some("at")),
        (r#"(time: "1 ms", at: Building, of: Where(role: Follower))"#, &[][..], Some("at")),
        (r#"(time: "1 ms")"#, &["rollups.0.followers=0"][..], Some("at")),
        (r#"(time: "2 s")"#, &[][..], Some("time")),
        (r#"(time: "80 ms")"#, &["rollups.0.flashblock=200 ms"][..], Some("time")),
        (r#"(time: "1 ms * transactions")"#, &["rollups.0.flashblock=200 ms"][..], None),
        (r#"(time: "80 ms", at: Building, of: Where(role: Sequencer))"#, &[][..], None),
    ] {
        let warnings = parse(&format!("steps: [{step}]"), set).expect("a scenario").warnings;
        let warned = warnings.iter().find_map(|warning| warning.path.strip_prefix("rollups.0.steps.0."));
        assert_eq!(warned, key, "{step}");
    }
}
