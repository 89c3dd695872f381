//! A metric covers the nodes, the time and the blocks that its name says.

use crate::beacon_support::{SLOT_NS, assert_within};
use sim_core::{
    Changes, Library, Observer, ReportMeta, RunRecord, Scenario, SimTime, Simulation, Snapshot, WriteOptions,
    analyse, read_results, summarise, write_results,
};
use sim_engine::simulation::snapshot::Request;
use sim_model::records::histogram::RELATIVE_ERROR;
use sim_model::records::record::Ending;
use sim_report::metrics::{self, Missing, Value};
use sim_report::slots;
use std::collections::BTreeSet;
use std::path::Path;

/// 10 % of the nodes need 160 ms for a payload.
const SLOW_TENTH: &str = r#"base: "broadcast", run: (blocks: 200, warm_up: 0),
    nodes: (count: 50, regions: { "eu-central-1": 1 }, hardware: {
        "fast": (up: "1 Gbit/s", down: "1 Gbit/s", cores: 4, share: 90),
        "slow": (up: "1 Gbit/s", down: "5 Mbit/s", cores: 4, share: 10) }),
    network: (links: Fifo, gossip: Direct), consensus: Broadcast(payload: "100 kB")"#;

/// Twelve equal nodes with short epochs.
const EPOCHS: &str = r#"base: "mainnet", run: (blocks: 16, warm_up: 2),
    nodes: (count: 12, stake: Equal, hardware: { "datacenter": 1 }), network: (topology: FullMesh),
    chain: (blob_pool: None, builders: None, publication: None, demand: None, epochs: (slots: 8, until_final: false),
        attestations: (validators: 192)), consensus: Slots(committees: 1), workload: Empty"#;

/// One rollup on a small L1.
const ROLLUP: &str = r#"base: "ideal-ethereum", run: (blocks: 6, warm_up: 1), nodes: (count: 8, hardware: "datacenter"),
    network: (topology: FullMesh), workload: Empty, rollups: [Fleet(preset: "op-like", proof: Off, batch: (max_delay: "12 s"),
        demand: (rate: "2 tx/s", accounts: 50, mix: { "transfer": 1 }))]"#;

/// Twenty nodes under MonadBFT.
const VIEWS: &str = r#"base: "monad", run: (blocks: 40, warm_up: 3), nodes: (count: 20, stake: Equal, regions: "even"),
    network: (latency: "uniform-10ms", jitter: Off, topology: FullMesh, gossip: Direct), workload: Empty"#;

fn simulation(keys: &str, set: &[&str]) -> Simulation {
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    let text = format!("(version: 1, seed: 1, {keys})");
    let scenario = Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &changes);
    Simulation::of(scenario.unwrap_or_else(|error| panic!("{error}")).base).expect("a sound model")
}

fn stopped_at(mut simulation: Simulation, ns: u64) -> RunRecord {
    simulation.run_until(SimTime(ns), u64::MAX).expect("it runs");
    simulation.finish_early()
}

fn run(keys: &str, set: &[&str]) -> RunRecord {
    stopped_at(simulation(keys, set), u64::MAX)
}

fn kill(at: &str, nodes: &str) -> String {
    format!(r#"interventions=[(at: "{at}", change: Kill({nodes}))]"#)
}

fn value(record: &RunRecord, name: &str) -> Value {
    metrics::find(name).expect("a metric").read(&summarise(record))
}

fn number(record: &RunRecord, name: &str) -> f64 {
    value(record, name).number().unwrap_or_else(|| panic!("{name} has no value"))
}

fn answer(record: &RunRecord) -> String {
    analyse(std::slice::from_ref(record)).answer.to_string()
}

#[test]
fn a_long_run_has_the_percentiles_of_all_its_nodes() {
    let (short, long) = (run(SLOW_TENTH, &[]), run(SLOW_TENTH, &["run.blocks=20000"]));
    assert_eq!((short.observed_every, long.observed_every, long.node_blocks.len()), (1, 5, 200_000));
    // The slow nodes need 160 ms and the latency, and all others less than 50 ms.
    for (record, blocks) in [(&short, 200), (&long, 20_000)] {
        let summary = summarise(record);
        assert_within(summary.metrics.metrics["arrived_p95_ms"].expect("a value"), 160.0, 200.0);
        assert_eq!(summary.to_arrived.samples, 50 * blocks);
    }
    for node in 0..5 {
        let rows = long.node_blocks.iter().filter(|row| row.node == node).count();
        assert_within(rows as f64, 3_990.0, 4_010.0);
    }
}

#[test]
fn a_folder_keeps_the_times_of_all_nodes_and_does_not_open_without_them() {
    let mut sampled = simulation(SLOW_TENTH, &["run.blocks=20"]);
    sampled.observe_every(5);
    let (records, home) = ([stopped_at(sampled, u64::MAX)], tempfile::tempdir().expect("a folder"));
    let exact = number(&run(SLOW_TENTH, &["run.blocks=20"]), "arrived_p95_ms");
    assert_within(number(&records[0], "arrived_p95_ms") / exact, 1.0 - RELATIVE_ERROR, 1.0 + RELATIVE_ERROR);
    let (folder, analysis) = (home.path().join("out"), analyse(&records));
    write_results(&folder, &records, &analysis, &ReportMeta::default(), &WriteOptions::default())
        .expect("written");
    assert_eq!(summarise(&read_results(&folder).expect("read").records[0]).metrics, analysis.arms[0].metrics);
    std::fs::remove_file(folder.join("block_totals.parquet")).expect("removed");
    assert!(read_results(&folder).is_err_and(|error| error.to_string().contains("block_totals.parquet")));
}

#[test]
fn a_snapshot_of_a_large_run_lists_every_kth_node_from_node_0() {
    let states = |every: u32| {
        let (mut simulation, mut snapshot) =
            (simulation(VIEWS, &["consensus=Broadcast()", "run.blocks=2"]), Snapshot::default());
        simulation.observe_every(every);
        simulation.run().expect("it runs");
        simulation.snapshot(&mut Observer::default(), &Request::default(), &mut snapshot);
        assert_eq!(snapshot.states_every, every);
        snapshot.states
    };
    assert_eq!(states(7), states(1).into_iter().step_by(7).collect::<Vec<_>>());
}

#[test]
fn a_stopped_run_has_the_rates_and_utilisations_of_its_measured_time() {
    let slow = "rollups.0.execution=(speed: 0.002)";
    let stopped = stopped_at(simulation(ROLLUP, &[slow, "run.blocks=5000"]), 12 * SLOT_NS);
    let whole = run(ROLLUP, &[slow, &format!("run.blocks={}", stopped.measurements[0].slots())]);
    for name in
        ["sequencer_utilisation", "follower_utilisation", "follower_link_utilisation", "follower_lag_p95_ms"]
    {
        assert!(number(&whole, name) > 0.0, "{name}");
        assert_eq!(number(&stopped, name), number(&whole, name), "{name}");
    }
}

#[test]
fn the_slots_of_a_halted_chain_lower_its_participation() {
    // The slots 3 to 7 have aggregates, and no block includes those of slot 8.
    for (blocks, expected) in [(48, 5.0 / 48.0), (10, 5.0 / 10.0)] {
        let record = run(EPOCHS, &[&format!("run.blocks={blocks}"), &kill("100 s", "All")]);
        assert_eq!(number(&record, "participation_share"), expected);
    }
}

#[test]
fn a_missed_slot_after_the_measured_ones_leaves_participation_whole() {
    // The measured slots are 3 to 8. Slot 9 starts at 108 s, and its block would include the last attestations.
    let record = run(EPOCHS, &["run.blocks=6", &kill("107.9 s", "All")]);
    assert_eq!(number(&record, "participation_share"), 1.0);
}

#[test]
fn the_views_of_a_halted_chain_count_as_missed_votes() {
    let record = run(VIEWS, &[&kill("4 s", "All")]);
    let voted = number(&record, "blocks_measured") / number(&record, "slots_measured");
    assert!(voted > 0.0 && voted < 0.5, "{voted}");
    assert!(number(&record, "missed_votes_share") >= 1.0 - voted);
}

#[test]
fn withheld_and_late_payloads_carry_no_blobs() {
    let with = |payload: &str| {
        let payload = format!("consensus.payload=Later({payload})");
        run(EPOCHS, &["run.blocks=6", "chain.blobs.others=6", "execution.pipeline=AfterVoting", &payload])
    };
    assert_eq!(number(&with("withheld: 0"), "blobs_per_block"), 6.0);
    let withheld = with("withheld: 1.0");
    assert_eq!(number(&withheld, "blobs_per_block"), 0.0);
    assert_eq!(value(&withheld, "columns_p95_ms"), Value::Missing(Missing::NotApplicable));
    let late = with(r#"due: "4001 ms""#);
    assert_eq!([number(&late, "empty_share"), number(&late, "blobs_per_block")], [1.0, 0.0]);
    assert!(number(&late, "columns_p95_ms") > 0.0);
}

/// Only 31/32 of an epoch's attestations are included within it, so with 68 % of the stake it is justified one epoch late.
fn slow_finality(down: &str) -> Simulation {
    let set = [
        "nodes.count=25",
        "run.blocks=32",
        "chain.epochs=(slots: 32, until_final: true)",
        "chain.blobs.others=0",
    ];
    let outage = kill("1 s", &format!(r#"Nodes(share: "{down}")"#));
    simulation(
        EPOCHS,
        &[&set[..], &["chain.attestations.validators=800", "network.gossip=Direct", &outage]].concat(),
    )
}

#[test]
fn slow_finality_is_measured_and_is_no_stall() {
    let record = stopped_at(slow_finality("32 %"), u64::MAX);
    assert_eq!(record.measurements[0].ending, Ending::Complete);
    for name in ["final_p50_ms", "online_final_p95_ms"] {
        assert_within(number(&record, name) / 12_000.0, 128.0, 160.0);
    }
    let said = answer(&record);
    assert!(
        said.contains("Blocks were final at the online nodes after") && !said.contains("No block became"),
        "{said}"
    );
}

#[test]
fn slow_finality_beyond_the_end_is_censored_but_lost_finality_is_a_stall() {
    let slow = stopped_at(slow_finality("32 %"), 150 * SLOT_NS);
    assert_eq!(value(&slow, "final_p50_ms"), Value::Missing(Missing::Censored));
    assert!(answer(&slow).contains("the chain had not stalled"), "{}", answer(&slow));
    let lost = stopped_at(slow_finality("40 %"), 150 * SLOT_NS);
    assert_eq!(lost.measurements[0].ending, Ending::Stalled);
    assert_eq!(value(&lost, "final_p50_ms"), Value::Missing(Missing::Failed));
}

#[test]
fn a_run_with_outages_has_percentiles_over_its_online_nodes() {
    let (healthy, outage) = (run(VIEWS, &[]), run(VIEWS, &[&kill("0 s", r#"Stake(share: "10 %")"#)]));
    let is_shown = |record: &RunRecord| {
        let among_key_figures =
            metrics::key_figures(&[summarise(record)]).any(|metric| metric.name().starts_with("online_"));
        [among_key_figures, answer(record).contains("online node")]
    };
    assert_eq!((is_shown(&healthy), is_shown(&outage)), ([false; 2], [true; 2]));
    for name in ["verified_p95_ms", "arrived_p95_ms", "final_p95_ms"] {
        assert_eq!(number(&healthy, &format!("online_{name}")), number(&healthy, name));
        assert_eq!(value(&outage, name), Value::Missing(Missing::Failed));
        assert!(number(&outage, &format!("online_{name}")) > 0.0);
    }
    let rows = outage.node_blocks.iter().map(|row| (row, &outage.blocks[row.block as usize]));
    let measured = rows.filter(|(_, block)| block.measured);
    let mut times: Vec<u64> =
        measured.filter_map(|(row, block)| Some(row.arrived_ns? - block.slot_start_ns)).collect();
    times.sort_unstable();
    assert_eq!(number(&outage, "online_arrived_p50_ms"), times[times.len().div_ceil(2) - 1] as f64 / 1e6);
}

#[test]
fn a_stall_by_undecoded_blocks_is_not_blamed_on_a_tolerable_outage() {
    const CODED: &str = r#"base: "monad", run: (blocks: 20, warm_up: 3), nodes: (count: 30, stake: Equal),
        chain: (gas_limit: "10 Mgas"), workload: Fill(Calldata), interventions: [(at: "0 s", change: Kill(Stake(share: "30 %")))]"#;
    let plain = answer(&run(CODED, &["network.gossip.redundancy=1.8"]));
    let lossy = run(CODED, &["network.gossip.redundancy=1.8", "network.connections.loss=0.2"]);
    assert!(plain.contains("an outage keeps 30 %") && !plain.contains("decoded"), "{plain}");
    assert_eq!(lossy.measurements[0].ending, Ending::Stalled);
    let lossy = answer(&lossy);
    assert!(lossy.contains("could not be decoded") && !lossy.contains("an outage keeps"), "{lossy}");
}

#[test]
fn a_user_who_only_bridges_goes_to_another_rollup() {
    for (shares, end) in [("[9, 1]", ""), ("[9, 1]", "target: 0"), ("[1, 0]", "")] {
        let record = run(
            ROLLUP,
            &[
                "rollups.0.count=2",
                &format!("rollups.0.shares=Given({shares})"),
                "rollups.0.economy.bridges=[Fast()]",
                &format!(
                    r#"rollups.0.economy.classes=[(rate: "1 tx/s", policy: Travel(strategy: Move(), {end}))]"#
                ),
            ],
        );
        let routes: BTreeSet<_> = record.rollups.trips.iter().map(|trip| [trip.home, trip.target]).collect();
        assert!(!routes.is_empty() && routes.iter().all(|[home, target]| home != target), "{routes:?}");
        assert!(number(&record, "journey_p50_ms") > 1_000.0);
    }
}

#[test]
fn a_trader_who_stays_at_home_has_no_journey_time() {
    let traders =
        r#"rollups.0.economy.classes=[(rate: "2 tx/s", policy: Travel(strategy: Bridge(), target: 0))]"#;
    let market = [r#"rollups.0.demand.mix={"swap": 1}"#, "rollups.0.liquidity=Equal"];
    let set = [
        "rollups.0.count=2",
        "rollups.0.shares=Given([3, 1])",
        "rollups.0.economy.bridges=[Fast()]",
        traders,
    ];
    let record = run(ROLLUP, &[&set[..], &market].concat());
    let trips = || record.rollups.trips.iter().filter(|trip| trip.measured);
    assert!(2 * trips().filter(|trip| trip.home == trip.target).count() > trips().count());
    let crossed = trips().filter(|trip| trip.home != trip.target);
    let least_ns =
        crossed.filter_map(|trip| Some(trip.ended_ns? - trip.started_ns)).min().expect("one crosses");
    assert!(number(&record, "journey_p50_ms") >= least_ns as f64 / 1e6);
}

#[test]
fn the_blobs_of_simulated_batchers_are_a_result() {
    let is_input = |set: &[&str]| {
        let record = run(EPOCHS, &[&["run.blocks=2"], set].concat());
        let figures = slots::figures(&record, &summarise(&record));
        figures
            .iter()
            .filter(|figure| figure.label == "blobs per block")
            .map(|figure| figure.is_input)
            .collect::<Vec<_>>()
    };
    let fleet = r#"rollups=[Fleet(preset: "op-like", demand: (rate: "1 tx/s", accounts: 20))]"#;
    assert_eq!([is_input(&[]), is_input(&[fleet])], [[true], [false]]);
}

#[test]
fn a_cost_without_a_value_comes_with_the_share_that_was_not_served() {
    let overload = [r#"rollups.0.gas_limit="30 kgas""#, r#"rollups.0.timeout="4 s""#];
    let summary = summarise(&run(ROLLUP, &overload));
    assert_eq!(metrics::find("action_gas_cost_gwei").expect("a metric").text(&summary), "not all served");
    let [unserved, served] = ["action_unserved_share", "rollup_served_share"]
        .map(|name| summary.metrics.metrics[name].expect(name));
    assert!(unserved > 0.1 && (unserved + served - 1.0).abs() < 1e-12, "{unserved} and {served}");
}

#[test]
fn a_stall_by_the_verification_of_attestations_names_its_cause() {
    let with = |verify: &str| {
        let attestations = format!(r#"chain.attestations=(validators: 100, verify: "{verify}")"#);
        run(EPOCHS, &["run.blocks=4", "chain.epochs.slots=1", "nodes.count=4", &attestations])
    };
    let (fast, slow) = (with("1 ms"), with("1 s"));
    assert!(
        number(&fast, "participation_share") == 1.0 && !answer(&fast).contains("Limit reached"),
        "{}",
        answer(&fast)
    );
    assert!(
        answer(&slow).contains("to verify its 100 attestations of a slot (`chain.attestations.verify`, 1 s)"),
        "{}",
        answer(&slow)
    );
}
