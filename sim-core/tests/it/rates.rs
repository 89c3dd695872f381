//! Rates and utilisations cover the measured time. Every expected value is calculated from the scenario.

use crate::common::uniform::{number, parse, run_text, summary_of};
use sim_core::{
    Observer, ReportMeta, RunRecord, SimTime, Simulation, Snapshot, WriteOptions, analyse, read_results,
    summarise, write_results,
};
use sim_engine::simulation::snapshot::Request;
use sim_model::records::record::Ending;
use sim_report::derivation;
use sim_report::metrics::{self, Missing, Value};

/// One of two nodes sends 7.2 Mbit/s to the other, over a link of 8 Mbit/s.
const SENDER: &str = r#"(version: 2, base: "broadcast",
    nodes: (count: 2, regions: { "eu-central-1": 1 }, stake: Given([1, 0]), hardware: { "line": (up: "8 Mbit/s", down: "8 Mbit/s", cores: 1) }),
    network: (links: Fifo, topology: FullMesh), consensus: Broadcast(payload: "90 kB", interval: "100 ms"),
    metrics: [
        (name: "download", table: "nodes", statistic: Rate, value: "8 * received_block_bytes"),
        (name: "busy", table: "nodes", statistic: Rate, value: "uplink_busy_ns / 1e9", filter: "node == 0"),
        (name: "first_copies", table: "nodes", statistic: Rate, value: "measured_first_arrivals"),
        (name: "all_bytes", table: "nodes", statistic: Sum, value: "received_block_bytes"),
    ])"#;

/// Each of 20 nodes fetches the 19 of 20 full blocks that it did not make.
const FULL_BLOCKS: &str = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 5, warm_up: 1),
    nodes: (count: 20, hardware: "datacenter", stake: Equal), network: (connections: (), gossip: Direct), workload: Fill(Calldata))"#;

/// Each block takes 6 s of a slot of 12 s.
const BUSY_CORES: &str = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 5, warm_up: 1), host: None,
    nodes: (count: 24, hardware: "datacenter", stake: Equal), chain: (attest_by: "10 s"), execution: (profile: "trie-2026", speed: 0.0582),
    workload: Fill(Hashes))"#;

/// Equal blocks on ten nodes, whose views take longer than the planned 50 ms.
const VIEWS: &str = r#"(version: 1, host: None, seed: 2, run: (blocks: 8, warm_up: 4),
    nodes: (count: 10, regions: "even", stake: Equal, hardware: "datacenter"), chain: (slot: "50 ms", gas_limit: "10 Mgas"),
    network: (latency: "uniform-100ms", jitter: Off, links: Fifo, connections: (), topology: FullMesh, gossip: Direct),
    consensus: Voting(pipelined: true, votes_to: NextLeader, recovers: true), workload: Fill(Hashes))"#;

/// A rollup whose users send 50 transfers per second.
const ROLLUP: &str = r#"(version: 1, run: (blocks: 4, warm_up: 1), nodes: (count: 24, hardware: "datacenter"), workload: Empty,
    rollups: [Fleet(preset: "op-like", proof: Off, derivers: 1, batch: (max_delay: "2 s"),
        demand: (rate: "50 tx/s", accounts: 500, mix: { "transfer": 1 }))],
    metrics: [
        (name: "sent", table: "rollups", statistic: Rate, value: "submitted"),
        (name: "gas", table: "rollups", statistic: Rate, value: "gas_used"),
        (name: "batched", table: "batches", statistic: Rate, value: "transactions"),
    ])"#;

#[track_caller]
fn assert_near(value: f64, expected: f64, tolerance: f64) {
    assert!((value / expected - 1.0).abs() <= tolerance, "{value} instead of {expected}");
}

fn stopped_at(text: &str, set: &[&str], ns: u64) -> Simulation {
    let mut simulation = Simulation::of(parse(text, set).unwrap().base).unwrap();
    simulation.run_until(SimTime(ns), u64::MAX).unwrap();
    simulation
}

fn value(record: &RunRecord, name: &str) -> Value {
    metrics::find(name).unwrap().read(&summarise(record))
}

/// Allows for control messages and votes beside the blocks.
const OVERHEAD: f64 = 0.01;

#[test]
fn the_same_load_gives_the_same_rates_at_any_interval_and_length() {
    let large = ["consensus.payload=900 kB", "consensus.interval=1 s"];
    for set in [&[][..], &large, &["run.blocks=3000"], &["run.blocks=2"], &["run.blocks=1"]] {
        let summary = summary_of(SENDER, set);
        assert_near(number(&summary, "uplink_utilisation"), 0.45, OVERHEAD);
        assert_near(number(&summary, "received_bps"), 3.6e6, OVERHEAD);
    }
    // This is the limit that a search for `received_bps <= 2 Mbit/s` has to find.
    assert_near(number(&summary_of(SENDER, &["consensus.payload=50 kB"]), "received_bps"), 2e6, OVERHEAD);
}

#[test]
fn a_node_downloads_the_blocks_that_it_did_not_make() {
    for blocks in ["run.blocks=2", "run.blocks=5", "run.blocks=100"] {
        let summary = summary_of(FULL_BLOCKS, &[blocks]);
        assert_near(number(&summary, "received_bps"), 0.95 * number(&summary, "goodput_bps"), OVERHEAD);
    }
}

#[test]
fn cores_that_need_half_a_slot_for_a_block_are_busy_half_of_the_time() {
    for (set, expected) in [("run.blocks=5", 0.5), ("run.blocks=2", 0.5), ("chain.gas_limit=30 Mgas", 0.25)] {
        // The speed is rounded, and a block has a fixed cost.
        assert_near(number(&summary_of(BUSY_CORES, &[set]), "execution_utilisation"), expected, 0.03);
    }
}

#[test]
fn an_overloaded_resource_is_busy_all_the_time_and_no_longer() {
    let overloaded = summary_of(SENDER, &["consensus.payload=300 kB"]);
    assert_near(number(&overloaded, "uplink_utilisation"), 0.5, 1e-6);
    assert_near(number(&overloaded, "busy"), 1.0, 1e-6);
    let record = run_text(BUSY_CORES, &["execution.speed=0.015", "execution.pipeline=Deferred(blocks: 5)"]);
    assert_near(number(&summarise(&record), "execution_utilisation"), 1.0, 1e-6);
}

#[test]
fn views_and_mining_count_the_work_of_whole_blocks() {
    let mined = ["consensus=Nakamoto()", "chain.slot=600 s"];
    for set in
        [&[][..], &["run.blocks=2"], &["consensus=Voting()"], &["consensus=Voting()", "run.blocks=2"], &mined]
    {
        let summary = summary_of(VIEWS, set);
        let expected = number(&summary, "block_execution_ms") / number(&summary, "block_interval_ms");
        // A leader builds a little after its view has begun, and views differ in their length.
        assert_near(number(&summary, "execution_utilisation"), expected, 0.02);
    }
}

#[test]
fn a_halt_lowers_the_utilisation_as_it_lowers_the_throughput() {
    let halt = ["run.blocks=40", r#"interventions=[(at: "5 s", change: Kill(Nodes(share: "50 %")))]"#];
    let (healthy, halted) = (summary_of(VIEWS, &halt[..1]), summary_of(VIEWS, &halt));
    assert_eq!(halted.chains[0].measurement.ending, Ending::Stalled);
    let share = |name: &str| number(&halted, name) / number(&healthy, name);
    // Of about 20 blocks, the last may be executed by only half of the nodes.
    assert_near(share("execution_utilisation"), share("gas_per_second"), 0.06);
}

#[test]
fn the_traffic_of_users_counts_in_full_although_they_stop_in_the_last_slot() {
    let users = r#"workload=Users(rate: "100 tx/s", accounts: 2000, mix: { "transfer": 1 })"#;
    let received_bps = |blocks: &str| number(&summary_of(FULL_BLOCKS, &[users, blocks]), "received_bps");
    // Three standard deviations of the 1,200 transactions in a slot.
    assert_near(received_bps("run.blocks=2"), received_bps("run.blocks=6"), 0.09);
    let record = run_text(FULL_BLOCKS, &[users, "run.blocks=1"]);
    assert_eq!(value(&record, "received_bps"), Value::Missing(Missing::NotApplicable));
}

#[test]
fn a_run_that_is_stopped_early_has_the_rates_of_the_whole_run_or_none() {
    let stopped = |seconds: u64| stopped_at(BUSY_CORES, &["run.blocks=40"], seconds * 1_000_000_000);
    for seconds in [79, 131] {
        let simulation = stopped(seconds);
        let mut snapshot = Snapshot::default();
        simulation.snapshot(
            &mut Observer::default(),
            &Request { node: Some(3), ..Request::default() },
            &mut snapshot,
        );
        let node = snapshot.node.unwrap();
        assert_near(node.cpu_busy_ns as f64 / node.measured_ns as f64, 0.5, 0.03);
        assert_near(number(&summarise(&simulation.finish_early()), "execution_utilisation"), 0.5, 0.03);
    }
    assert_eq!(
        value(&stopped(30).finish_early(), "execution_utilisation"),
        Value::Missing(Missing::Censored)
    );
}

#[test]
fn a_defined_rate_over_nodes_covers_the_measured_time_also_in_a_stored_result() {
    let records = [run_text(SENDER, &[])];
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("result");
    write_results(&path, &records, &analyse(&records), &ReportMeta::default(), &WriteOptions::default())
        .unwrap();
    let stored = read_results(&path).unwrap().records;
    assert_eq!(stored[0].nodes, records[0].nodes);
    let summary = summarise(&stored[0]);
    for (name, expected) in
        [("download", 7.2e6), ("busy", 0.9), ("first_copies", 10.0), ("all_bytes", 32.0 * 90e3)]
    {
        assert_near(number(&summary, name), expected, OVERHEAD);
    }
}

#[test]
fn a_result_of_an_earlier_release_keeps_its_rates() {
    let mut record = run_text(SENDER, &[]);
    record.nodes.iter_mut().for_each(|node| node.measured = None);
    let (summary, seconds) = (summarise(&record), record.end_ns as f64 / 1e9);
    assert_near(number(&summary, "download"), 32.0 * 720e3 / seconds, OVERHEAD);
    assert_near(number(&summary, "uplink_utilisation"), 32.0 * 0.045 / seconds, OVERHEAD);
}

#[test]
fn defined_rates_over_rollups_leave_out_the_time_without_users() {
    // Three standard deviations of the 2,400 transactions in the measured time.
    const CHANCE: f64 = 0.06;
    let record = run_text(ROLLUP, &[]);
    let summary = summarise(&record);
    for (name, expected) in [("sent", 50.0), ("gas", 50.0 * 21_000.0), ("batched", 50.0)] {
        assert_near(number(&summary, name), expected, CHANCE);
    }
    // A node that derives the rollup does the sequencer's work again.
    let derived = derivation::summarise(&record, &record.rollups.fleets[0]).unwrap();
    assert_near(derived.busy, derived.execution_ns as f64 / 60e9, 0.01);
    // Blocks of 2 s hold 50 transfers, so half of the demand waits until the users have stopped.
    let full = summary_of(
        ROLLUP,
        &["rollups.0.gas_limit=1050 kgas", "rollups.0.fees=Eip1559(denominator: 1000000)"],
    );
    assert_near(number(&full, "sent"), 50.0, CHANCE);
    assert_near(number(&full, "gas"), number(&full, "rollup_tx_per_second") * 21_000.0, CHANCE);
}

#[test]
fn a_defined_rate_over_the_demand_counts_the_actions_of_the_measured_time() {
    let text = r#"(version: 1, run: (blocks: 3, warm_up: 1), nodes: (count: 24, hardware: "datacenter"), workload: Empty,
        economy: (demand: (rate: "40 tx/s", accounts: 200), equilibrium: Off), rollups: [Fleet(name: "a", proof: Off), Fleet(name: "b", proof: Off)],
        metrics: [(name: "considered", table: "demand", statistic: Rate, value: "begun + abstained")])"#;
    let summary = summary_of(text, &[]);
    assert_near(number(&summary, "considered"), number(&summary, "actions_considered") / 24.0, 1e-9);
}

#[test]
fn votes_on_every_fourth_block_count_in_whole_periods() {
    let text = r#"(version: 2, base: "bsc", run: (blocks: 32), consensus: Voting(vote: "2420 B", every: 4),
        metrics: [(name: "votes_bps", table: "nodes", statistic: Rate, value: "received_vote_bytes * 8 / 21")])"#;
    // A node gets the votes of 20 others every 1.8 s.
    assert_near(number(&summary_of(text, &[]), "votes_bps"), 20.0 * 2420.0 * 8.0 / 1.8, 0.01);
}

#[test]
fn a_defined_rate_of_state_growth_covers_the_time_of_that_growth() {
    let metric = r#"metrics=[(name: "slots_per_s", table: "rollups", statistic: Rate, value: "new_slots")]"#;
    let record = run_text(ROLLUP, &[metric, r#"rollups.0.demand.mix={ "mint": 1 }"#, "run.warm_up=4"]);
    let fleet = &record.rollups.fleets[0];
    let expected = fleet.growth.unwrap().new_slots as f64 * 1e9 / fleet.growth_ns as f64;
    assert_near(number(&summarise(&record), "slots_per_s"), expected, 1e-9);
}

/// Users send at five times their rate during the first slot, which belongs to the warm-up.
const BUSY_WARM_UP: &str = r#"interventions=[(at: "0 s", change: Load(5)), (at: "12 s", change: Load(1))]"#;

#[test]
fn defined_rates_over_the_totals_of_rollups_leave_out_the_warm_up() {
    let summary = summary_of(ROLLUP, &[BUSY_WARM_UP]);
    // Three standard deviations of the 1,800 transactions in the measured time. With the warm-up, 90 are sent per second.
    assert_near(number(&summary, "sent"), 50.0, 0.07);
    assert_near(number(&summary, "sent"), number(&summary, "rollup_transactions_measured") / 36.0, 1e-9);
    assert_near(number(&summary, "gas"), number(&summary, "rollup_tx_per_second") * 21_000.0, 1e-9);
}

#[test]
fn defined_rates_over_welfare_leave_out_the_warm_up_and_still_balance() {
    let text = r#"(version: 1, run: (blocks: 4, warm_up: 1), nodes: (count: 24, hardware: "datacenter"), workload: Empty,
        rollups: [Fleet(proof: Off, liquidity: Equal, economy: (worth_eth: 60, market: (arbitrageurs: 1)), batch: (max_delay: "2 s"),
            demand: (rate: "6 tx/s", mix: { "swap": 1 }, instances: 2, trade: (median: 0.0001)))],
        metrics: [
            (name: "sent", table: "welfare", statistic: Rate, value: "sent", filter: "party == 'people'"),
            (name: "executed", table: "welfare", statistic: Rate, value: "included", filter: "party == 'people'"),
            (name: "turnover", table: "welfare", statistic: Rate, value: "abs(net_eth)"),
            (name: "balance", table: "welfare", statistic: Rate, value: "net_eth"),
            (name: "l1_income", table: "welfare", statistic: Rate, value: "net_eth * 1e9", filter: "party == 'L1'"),
            (name: "posting", table: "batches", statistic: Rate, value: "cost_gwei / shared_by"),
        ])"#;
    let summary = summary_of(text, &[BUSY_WARM_UP]);
    assert_near(number(&summary, "sent"), number(&summary, "rollup_transactions_measured") / 36.0, 1e-9);
    assert_near(number(&summary, "executed"), number(&summary, "rollup_tx_per_second"), 1e-9);
    assert_near(number(&summary, "l1_income"), number(&summary, "posting"), 1e-9);
    assert!(number(&summary, "balance").abs() < 1e-9 * number(&summary, "turnover"));
}

#[test]
fn a_defined_rate_of_a_total_that_cannot_be_divided_by_time_is_undefined() {
    let metrics = r#"metrics=[(name: "built", table: "rollups", statistic: Rate, value: "blocks"),
        (name: "built_in_all", table: "rollups", statistic: Rate, value: "blocks", whole_run: true)]"#;
    let record = run_text(ROLLUP, &[metrics, "run.blocks=2"]);
    let summary = summarise(&record);
    assert_eq!(summary.metrics.missing_metrics.get("built"), Some(&Missing::Undefined));
    let expected = record.rollups.fleets[0].blocks as f64 * 1e9 / record.end_ns as f64;
    assert_near(number(&summary, "built_in_all"), expected, 1e-9);
}

#[test]
fn a_defined_rate_of_votes_and_traffic_is_the_sum_of_both_rates() {
    let metrics = r#"metrics=[(name: "votes", table: "nodes", statistic: Rate, value: "votes_due"),
        (name: "copies", table: "nodes", statistic: Rate, value: "first_arrivals"),
        (name: "both", table: "nodes", statistic: Rate, value: "votes_due + first_arrivals")]"#;
    // With users, the traffic covers one slot less than the votes.
    let users = r#"workload=Users(rate: "1 tx/s", accounts: 100, mix: { "transfer": 1 })"#;
    let summary = summary_of(FULL_BLOCKS, &[metrics, users, "run.blocks=3"]);
    assert_near(number(&summary, "votes"), 20.0 / 12.0, 1e-9);
    assert_near(number(&summary, "both"), number(&summary, "votes") + number(&summary, "copies"), 1e-9);
}
