//! Golden runs: a reduced variant of every preset and shipped scenario, one test each; and what `check` estimates.
//! The scenarios in `tests/scenarios` add the features that no shipped one has.
//!
//! A digest changes when the behaviour of the simulator does, and the [`key_metrics`] show by how much. If that was
//! intended, say so in the changelog and write the new lines with
//! `LIGHTCONE_BLESS=1 cargo test --workspace --profile checked --test it golden::`.

mod key_metrics;

use crate::common::sample;
use crate::figure_layout;
use sim_core::{Changes, Library, Monitor, RunRecord, Scenario, cost, run_models, summarise};
use sim_model::consensus::params::ConsensusPlan;
use sim_report::figures;
use sim_report::outcome::{OutcomeTable, metric_of, values_of};
use sim_scenario::presets;
use std::collections::BTreeSet;
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// What every scenario is reduced to.
const SMALL: [&str; 3] = ["nodes.count=60", "run.blocks=3", "run.warm_up=1"];
const THREADS: NonZeroUsize = NonZeroUsize::new(2).expect("not zero");
/// Scenarios with expensive arms. Only their first arm runs, except with large samples.
const EXPENSIVE: [&str; 10] = [
    "bandwidth-wall",
    "bridges",
    "deferred-execution",
    "gas-limit-after-glamsterdam",
    "million-rollups",
    "monad",
    "one-parallel-chain-vs-n-rollups",
    "parallel-chain-at-its-limit",
    "searcher-spam",
    "smart-routing",
];
/// The scenario that needs recorded blocks.
const RECORDED: &str = "mainnet-blocks";

/// A test for each scenario, with its further reductions.
macro_rules! golden {
    ($($name:ident: [$($set:literal),* $(,)?],)*) => {
        const NAMES: &[&str] = &[$(stringify!($name)),*];
        $(#[test] fn $name() { check(&stringify!($name).replace('_', "-"), &[$($set),*]); })*
    };
}

golden! {
    access_lists: ["workload.rate=\"20 tx/s\"", "workload.accounts=300"],
    bandwidth_wall: ["chain.gas_limit=\"20 Mgas\""],
    based_rollup: ["run.blocks=8", "interventions=[]"],
    bridges: [
        "nodes.count=40",
        "run.blocks=12",
        "rollups.0.demand.accounts=60",
        "rollups.0.batch.max_delay=\"15 s\"",
        "rollups.0.proof=On(latency: \"5 s\", window: \"10 s\")",
    ],
    bitcoin: ["chain.gas_limit=\"4 Mgas\""],
    blobs_on_home_lines: ["workload.rate=100 tx/s"],
    builder_blocks: ["nodes.count=21", "chain.gas_limit=\"5 Mgas\""],
    churn: ["run.blocks=6"],
    concentrated_liquidity: ["rollups.0.demand.accounts=60"],
    early_access_lists: ["chain.gas_limit=10 Mgas"],
    enforced_lists: [],
    leader_handover: ["nodes.count=24", "run.blocks=8", "workload=Fill(Transfers)", "chain.gas_limit=2 Mgas"],
    payload_chunks: ["chain.gas_limit=10 Mgas"],
    stateless_attesters: ["chain.gas_limit=10 Mgas"],
    variable_deadline: ["chain.gas_limit=10 Mgas"],
    deferred_execution: ["workload.rate=\"100 tx/s\""],
    external_da: [r#"rollups.0.demand.rate="300 tx/s""#, "rollups.0.demand.accounts=300"],
    fee_windows: ["run.blocks=2", r#"interventions=[(at: "15 s", change: Load(4)), (at: "18 s", change: Load(1))]"#],
    fragmentation: [r#"economy.demand.rate="30 tx/s""#, "nodes.count=24", "rollups.0.count=3", "execution.speed=0.1"],
    gas_limit_after_glamsterdam: ["run.blocks=2"],
    how_fast: ["chain.gas_limit=\"5 Mgas\""],
    // On its own sparse graph, the estimate counts too few events for the columns of blobs.
    how_many_rollups: [r#"rollups.0.demand.rate="50 tx/s""#, "rollups.0.demand.accounts=500", "network.topology.degree=20"],
    io_bound: ["workload.rate=\"20 tx/s\"", "workload.accounts=300"],
    late_proposer: ["workload.accounts=300", r#"compare=[("Virginia", { "chain.publication.region": "us-east-1" })]"#],
    local_fee_markets: [
        // The burst's metrics leave out the last ten slots.
        "run.blocks=15",
        "workload.accounts=300",
        "workload.instances=4",
        "workload.burst.accounts=200",
        "workload.burst.from=\"6 s\"",
        "workload.burst.until=\"12 s\"",
    ],
    mainnet_blocks: [],
    million_nodes: ["compare=[]"],
    million_rollups: [
        "run.blocks=6",
        "nodes.count=40",
        "rollups.0.demand.rate=\"40 tx/s\"",
        "rollups.0.batch.max_delay=\"20 s\"",
    ],
    monad: ["run.blocks=12"],
    faster_l1: [r#"economy.demand.rate="5 tx/s""#, r#"economy.demand.mix={"erc20": 1}"#, "nodes.count=24"],
    // At a lower rate, its last arm would not be congested.
    based_venue: ["nodes.count=24"],
    interop_survival: [r#"economy.demand.rate="10 tx/s""#, "nodes.count=24"],
    hot_neighbours: [r#"economy.demand.rate="10 tx/s""#, "nodes.count=24"],
    newcomer: [r#"economy.demand.rate="20 tx/s""#, "nodes.count=24"],
    one_parallel_chain_vs_n_rollups: ["rollups.0.demand.accounts=60", "rollups.0.economy.market.volatility=0.3"],
    parallel_chain_at_its_limit: [
        "run.blocks=2",
        "run.warm_up=0",
        "nodes.count=40",
        "rollups.0.demand.accounts=2000",
        // The other arms repeat these at a higher rate.
        r#"compare=[("16 cores", { "execution.algorithm": BlockStm, "execution.cores": 16 }),
            ("16 rollups", { "rollups.0.count": 16, "rollups.0.sequencers": 16 })]"#,
    ],
    parallel_root: ["chain.gas_limit=\"10 Mgas\""],
    partition: ["run.blocks=11", "nodes.count=30"],
    payload_in_parts: ["consensus.payload=\"200 kB\""],
    payload_withheld: ["run.blocks=10", "workload.accounts=300"],
    post_quantum_votes: ["workload.accounts=300", r#"compare=[("BLS", { "consensus.vote": "240 B", "consensus.aggregate": "500 B" })]"#],
    proofs_in_the_slot: ["workload.accounts=300"],
    quickstart: ["chain.gas_limit=\"20 Mgas\"", "workload.rate=\"200 tx/s\""],
    // TCP needs the warm-up to open its windows for the batches.
    quorum_store: ["nodes.count=20", "run.blocks=12", "run.warm_up=10"],
    raptorcast_faults: ["nodes.count=30", "run.blocks=12", "compare=[]", "interventions=[]", "network.connections.loss=0.02"],
    region_outage: ["run.blocks=14", "run.warm_up=2", "workload.rate=\"100 tx/s\""],
    rollup_finality: [
        "run.blocks=12",
        "nodes.count=20",
        "rollups.0.batch.max_delay=\"20 s\"",
        "rollups.1.batch.max_delay=\"20 s\"",
        "rollups.3.batch.max_delay=\"20 s\"",
        "rollups.4.batch.max_delay=\"20 s\"",
        "interventions=[]",
    ],
    rollup_growth: [r#"economy.demand.rate="30 tx/s""#, "economy.demand.accounts=200", "nodes.count=24", "workload=Empty", "compare=[]"],
    searcher_spam: ["rollups.0.demand.accounts=60"],
    serial_vs_parallel: ["chain.gas_limit=\"20 Mgas\""],
    shared_counter: ["workload.rate=10 tx/s", "workload.accounts=300"],
    shared_sequencing: ["run.blocks=4", "nodes.count=40", "rollups.0.demand.accounts=60"],
    shorter_slots: ["run.blocks=2"],
    shorter_slots_on_mainnet: ["workload.accounts=300"],
    slowest_client: [],
    smaller_state: ["run.blocks=2", r#"rollups.0.demand.rate="20 tx/s""#, "rollups.0.demand.accounts=500"],
    smart_routing: ["run.blocks=6", "nodes.count=40", "rollups.0.demand.accounts=60"],
    solana_rotor: ["consensus.payload=\"200 kB\"", "network.gossip.fan_out=10"],
    sparse_blobpool: ["workload.accounts=300"],
    split_liquidity: ["rollups.0.demand.accounts=60"],
    stylus_vs_evm: ["workload.rate=\"10 tx/s\"", "workload.accounts=300", "workload.compute_iterations=50"],
    timing_games: ["chain.gas_limit=\"5 Mgas\""],
    gas_and_blobs: ["run.blocks=2", "run.warm_up=0", r#"chain.gas_limit="5 Mgas""#, "compare=[]"],
    speed_and_bandwidth: [
        r#"economy.demand.rate="30 tx/s""#,
        "run.forecast=false",
        r#"compare=[("3x speed", { "execution.speed": 3 }), ("forecast", { "run.forecast": true })]"#,
    ],
    todays_rollups: [r#"economy.demand.rate="30 tx/s""#, r#"economy.classes.0.rate="30 tx/s""#, r#"economy.classes.1.rate="10 tx/s""#, "nodes.count=24"],
    uncapped_blocks: ["nodes.count=20", "run.blocks=8", "chain.gas_limit=\"100 Mgas\"", "chain.build_time=\"100 ms\"", "compare=[]"],
    where_small_trades_go: ["run.blocks=8", "rollups.0.demand.accounts=60"],
    worst_blocks: [],
    worst_precompiles: ["chain.gas_limit=\"20 Mgas\""],
}

/// A test for each preset, with its further reductions.
macro_rules! presets {
    ($($name:ident: [$($set:literal),* $(,)?],)*) => {
        mod preset {
            pub const NAMES: &[&str] = &[$(stringify!($name)),*];
            $(#[test] fn $name() { super::check_preset(&stringify!($name).replace('_', "-"), &[$($set),*]); })*
        }
    };
}

presets! {
    aptos: ["nodes.count=30", "run.blocks=24"],
    broadcast: [],
    bsc: ["nodes.count=21", "run.blocks=16"],
    ideal_ethereum: [],
    ideal_glamsterdam: [],
    hotstuff: ["run.blocks=12"],
    mainnet: ["workload.accounts=300"],
    mainnet_glamsterdam: ["workload.accounts=300"],
    monad: ["run.blocks=12"],
    rollups_2026: ["workload.accounts=300", r#"economy.demand.rate="40 tx/s""#, "economy.demand.accounts=200"],
    solana_alpenglow: ["nodes.count=30", "run.blocks=16"],
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("a workspace").to_path_buf()
}

/// The shipped scenarios and those of the tests.
pub fn scenario_files() -> Vec<PathBuf> {
    let entries = |folder| std::fs::read_dir(root().join(folder)).expect(folder);
    let entries = ["scenarios", "sim-core/tests/scenarios"].into_iter().flat_map(entries);
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    files.retain(|path| path.extension().is_some_and(|ending| ending == "ron"));
    files.sort();
    files
}

/// Whether the golden files are being written again. The checks of whole files then wait for the next run.
fn is_blessing() -> bool {
    std::env::var_os("LIGHTCONE_BLESS").is_some()
}

fn reduced(further: &[&str]) -> Changes {
    Changes { set: SMALL.iter().chain(further).map(ToString::to_string).collect(), ..Changes::default() }
}

/// The records of a scenario's arms, and a line for each key metric that differs from the table. Their figures must be
/// legible.
fn run_and_compare(run: &str, scenario: &Scenario, is_whole: bool) -> (Vec<RunRecord>, Vec<String>) {
    let monitor = Monitor::new(1 + scenario.arms.len());
    let records = run_models(&scenario.models(), THREADS, &monitor).expect("it runs");
    let arms: Vec<_> = records.iter().map(summarise).collect();
    let metric = &metric_of(scenario.answer.as_deref(), &scenario.base);
    let moves = key_metrics::differences(run, metric, &arms, is_whole);
    let values: Vec<_> = arms.iter().map(|arm| (arm.name.clone(), vec![values_of(arm)])).collect();
    let figures = figures::about(&records, &OutcomeTable::about(metric, &[scenario.base.seed], &values));
    let faults: Vec<String> =
        figures.iter().flat_map(|figure| figure_layout::faults(figure.name, &figure.svg)).collect();
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    (records, moves)
}

fn check_preset(name: &str, further: &[&str]) {
    let text = format!(r#"(version: 2, base: "{name}")"#);
    let scenario = Scenario::parse(&text, Path::new("preset.ron"), &Library::default(), &reduced(further));
    let (_, moves) = run_and_compare(&format!("preset {name}"), &scenario.expect("a sound preset"), true);
    assert!(moves.is_empty(), "key metrics have moved:\n{}", moves.join("\n"));
}

fn check(name: &str, further: &[&str]) {
    let data = std::env::var_os("LIGHTCONE_DATA").map(PathBuf::from);
    if name == RECORDED && !data.is_some_and(|data| data.join("blocks").is_dir()) {
        let notice = format!("skipped: {name}: LIGHTCONE_DATA not set, or without blocks\n");
        return std::io::stderr().write_all(notice.as_bytes()).expect("a notice");
    }
    let path =
        scenario_files().into_iter().find(|path| path.ends_with(format!("{name}.ron"))).expect("a file");
    let mut scenario = Scenario::load_with(&path, &reduced(further)).expect("a sound scenario");
    let is_whole = !EXPENSIVE.contains(&name) || sample(false, true) || is_blessing();
    if !is_whole {
        scenario.arms.truncate(1);
    }
    let (records, moves) = run_and_compare(name, &scenario, is_whole);
    if name == RECORDED {
        let mut blocks = records.iter().flat_map(|record| &record.blocks);
        assert!(blocks.all(|block| block.verified_header == Some(true)), "a header does not match");
    }
    let line = |record: &RunRecord| format!("{name} | {} | {}", record.model.name, record.digest);
    let lines: Vec<String> = records.iter().map(line).collect();
    let stored = stored_lines("golden.txt", name, &lines);
    assert!(moves.is_empty(), "key metrics have moved:\n{}", moves.join("\n"));
    let compared = if is_whole { stored.len() } else { lines.len() };
    assert_eq!(lines, stored[..compared], "behaviour has changed, but no key metric has moved");
    if !is_whole {
        return;
    }

    let estimate = cost::estimate(&scenario.base, &scenario.arms, THREADS, &|| 0).expect("a sound scenario");
    let events: u64 = records.iter().map(events_as_planned).sum();
    let within_a_half = events * 2 / 3..=events * 3 / 2;
    assert!(within_a_half.contains(&estimate.events), "{} estimated, {events} events", estimate.events);
}

/// The events of a run, scaled to its planned time if it was extended: no estimate knows whether a chain will stall, or how
/// long mining will take. Views are estimated by their number, whatever time they take.
fn events_as_planned(record: &RunRecord) -> u64 {
    let has_views = matches!(record.model.chains[0].consensus, ConsensusPlan::Bft(_));
    // The estimate includes the slots that epochs add.
    let has_epochs = record.model().chains[0].epochs().is_some();
    // A based venue always adds slots without users, so its estimate is compared with all events.
    let has_based_venue =
        record.model().economy.is_some() && record.model.rollups.iter().any(|fleet| fleet.is_based());
    let planned_ns = record
        .model
        .end_ns()
        .filter(|_| !has_views && !has_epochs && !has_based_venue)
        .unwrap_or(record.end_ns);
    (record.events as f64 * planned_ns as f64 / record.end_ns as f64) as u64
}

/// The lines of a run in a file of `sim-core/tests`, after replacing them with `now` if that is asked for.
fn stored_lines(file: &str, name: &str, now: &[String]) -> Vec<String> {
    static FILE: Mutex<()> = Mutex::new(());
    let _held = FILE.lock().unwrap_or_else(PoisonError::into_inner);
    let file = root().join("sim-core/tests").join(file);
    let stored = std::fs::read_to_string(&file).expect("a golden file");
    let scenario_of = |line: &str| line.split(" | ").next().unwrap_or_default().to_owned();
    let (scenario_lines, mut others): (Vec<_>, Vec<_>) =
        stored.lines().map(str::to_owned).partition(|line| scenario_of(line) == name);
    if !is_blessing() {
        return scenario_lines;
    }
    others.extend_from_slice(now);
    others.sort_by_key(|line| scenario_of(line));
    std::fs::write(&file, others.join("\n") + "\n").expect("the golden file can be written");
    now.to_vec()
}

#[test]
fn every_preset_and_shipped_scenario_has_a_golden_run() {
    let name = |path: &PathBuf| Some(path.file_stem()?.to_str()?.replace('-', "_"));
    let shipped: BTreeSet<String> = scenario_files().iter().filter_map(name).collect();
    assert_eq!(shipped, NAMES.iter().map(ToString::to_string).collect());
    let presets: BTreeSet<String> = presets::all().map(|preset| preset.name.replace('-', "_")).collect();
    assert_eq!(presets, preset::NAMES.iter().map(ToString::to_string).collect());
    let runs = shipped.into_iter().chain(presets.iter().map(|name| format!("preset {name}")));
    if !is_blessing() {
        assert_eq!(key_metrics::runs(), runs.map(|name| name.replace('_', "-")).collect());
    }
}
