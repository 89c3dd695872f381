//! The answers of small runs: they address the scenario's question, use the run's numbers and name the bottleneck.

use sim_core::{Analysis, Changes, Library, Monitor, RunRecord, Scenario, analyse, run_models};
use sim_report::answer::health;
use sim_report::figures;
use std::num::NonZeroUsize;
use std::path::Path;

/// Runs a scenario that consists of the common first lines and the given text.
fn run(folder: &Path, body: &str) -> Vec<RunRecord> {
    let text = format!("(version: 2, base: \"ideal-ethereum\", seed: 5,\n{body})");
    let path = folder.join("mine.ron");
    let scenario = Scenario::parse(&text, &path, &Library::of(&path), &Changes::default());
    let models = scenario.unwrap_or_else(|error| panic!("{body}: {error}")).models();
    run_models(&models, NonZeroUsize::MIN, &Monitor::new(models.len())).expect("it runs")
}

fn answer(body: &str) -> (Vec<RunRecord>, Analysis) {
    let records = run(Path::new("."), body);
    let analysis = analyse(&records);
    (records, analysis)
}

/// A busy rollup of which one block in two seconds holds too little, beside four that hold enough.
const BUSY: &str = "run: (blocks: 3, warm_up: 1), nodes: (count: 24), workload: Empty,
    rollups: [Fleet(gas_limit: \"2 Mgas\", demand: (rate: \"60 tx/s\", mix: { \"erc20\": 1 }))],
    compare: [(\"4 rollups\", { \"rollups.0.count\": 4 })],";

#[test]
fn users_of_a_full_rollup_hear_how_long_they_wait_and_that_its_gas_limit_binds() {
    let (records, analysis) = answer(BUSY);
    let answer = &analysis.answer;
    assert!(
        answer.base[0].starts_with("Users wait ") && answer.headline.contains("sequencer's confirmation"),
        "{answer}"
    );
    assert!(answer.arms[0].text.starts_with("wait ") && answer.arms[0].text.contains(" (base: "), "{answer}");
    assert!(!answer.headline.contains("Largest part of the delay"), "{answer}");
    let [binding] = &analysis.found.limits[..] else { panic!("{answer}") };
    assert_eq!((binding.limit.key.as_str(), binding.limit.value.as_str()), ("rollups.0.gas_limit", "2 Mgas"));
    assert_eq!(binding.arms, ["base"], "four rollups have room");
    assert!(answer.headline.contains("`rollups.0.gas_limit`, 2 Mgas"), "{answer}");
    // The numbers are those of the records.
    let fleet = &records[0].rollups.fleets[0];
    assert!(fleet.full_blocks * 2 > fleet.blocks && fleet.queued > 0, "{fleet:?}");
    assert!(records[0].rollups.transactions.iter().any(|tx| tx.paid.is_some_and(|paid| paid.fee_wei() > 0)));
}

#[test]
fn users_of_a_based_rollup_wait_for_the_l1_and_pay_for_their_gas() {
    let (_, analysis) = answer(
        "run: (blocks: 6, warm_up: 1), nodes: (count: 24), chain: (slot: \"4 s\"), workload: Empty,
         rollups: [Fleet(proof: Off, demand: (rate: \"3 tx/s\"))],
         compare: [(\"based\", { \"rollups.0.preset\": \"based\" })],",
    );
    let based = &analysis.answer.arms[0].text;
    assert!(based.contains("for an L1 block with their transaction (base: "), "{}", analysis.answer);
    let paid = |run: usize| {
        let facts = analysis.found.findings[0].runs[run][0].facts.iter();
        facts.filter(|fact| fact.what == "fee").find_map(|fact| fact.number)
    };
    assert!(paid(0) > Some(0.0) && paid(1) > Some(0.0), "{:?}", analysis.found.findings);
}

#[test]
fn scenarios_with_travellers_and_with_markets_are_answered_by_their_own_numbers() {
    let rollups = |more: &str| {
        format!(
            "run: (blocks: 6, warm_up: 1), nodes: (count: 24), chain: (slot: \"6 s\"), workload: Empty,
             rollups: [Fleet(count: 2, sequencers: 1, liquidity: Equal, proof: Off, economy: (market: (arbitrageurs: 1), {more}),
               demand: (rate: \"6 tx/s\", mix: {{ \"swap\": 1 }}, instances: 2, trade: (median: 0.0001)))],"
        )
    };
    let crossing = rollups(
        "bridges: [Interop(name: \"bridge\")], classes: [(name: \"move\", rate: \"1 tx/s\", policy: Travel(strategy: Move()))]",
    );
    let (_, analysis) = answer(&crossing);
    assert!(analysis.answer.base[0].starts_with("Journeys take "), "{}", analysis.answer);
    let (_, analysis) = answer(&rollups(""));
    assert!(analysis.answer.base[0].starts_with("Swaps cost "), "{}", analysis.answer);
    assert!(
        analysis.answer.headline.contains("Prices are ")
            && analysis.answer.headline.contains("away from the reference price")
    );
}

#[test]
fn an_l1_with_users_is_told_beside_its_rollups() {
    let (_, analysis) = answer(
        "run: (blocks: 6, warm_up: 1), nodes: (count: 24), chain: (slot: \"2 s\", gas_limit: \"5 Mgas\"),
         workload: Users(rate: \"60 tx/s\"), rollups: [Fleet(demand: (rate: \"2 tx/s\"))],",
    );
    let base = &analysis.answer.base;
    assert!(
        base[0].starts_with("Users wait ") && base[1].starts_with("Largest part of the delay: "),
        "{}",
        analysis.answer
    );
}

#[test]
fn offers_below_the_base_fee_are_named_with_their_key() {
    let (_, analysis) = answer(
        "run: (blocks: 6, warm_up: 1), nodes: (count: 24), chain: (slot: \"2 s\", base_fee: \"90 gwei\"),
         workload: Users(rate: \"40 tx/s\"),",
    );
    let limit = &analysis.found.limits[0].limit;
    assert_eq!((limit.key.as_str(), limit.value.as_str()), ("workload.max_fee", "median 20 gwei"));
}

#[test]
fn a_chain_that_never_becomes_final_says_so_and_has_no_invented_numbers() {
    let (records, analysis) = answer(
        "run: (blocks: 6, warm_up: 0), nodes: (count: 24), network: (latency_scale: 30.0),
         chain: (slot: \"250 ms\", attest_by: \"30 ms\"),",
    );
    assert_eq!(health::of(&records[0]).finalised, 0);
    assert!(analysis.answer.base[0].starts_with("No block became final"), "{}", analysis.answer);
    let summary = &analysis.arms[0];
    assert_eq!((summary.to_final.p50_ns, summary.user_final.p50_ns), (None, None));
    assert!(
        summary.mean_breakdown_ns.is_empty() == (summary.to_verified.samples == summary.to_verified.missing)
    );
}

#[test]
fn a_block_without_a_header_matches_none() {
    let folder = tempfile::tempdir().unwrap();
    let [from, to] = ["c1", "d2"].map(|byte| format!("0x{}", byte.repeat(20)));
    let zero = format!("0x{}", "0".repeat(64));
    let block = format!(
        "{{\"schema\": \"evm-block/1\", \"chain_id\": 1, \"source\": \"made up\", \"spec\": \"OSAKA\", \"header\": null,
           \"env\": {{\"number\": 1, \"timestamp\": 1, \"coinbase\": \"{to}\", \"gas_limit\": 30000000,
             \"base_fee_per_gas\": 0, \"difficulty\": \"0x0\", \"prev_randao\": \"{zero}\", \"excess_blob_gas\": 0}},
           \"block_size_bytes\": null,
           \"transactions\": [{{\"type\": 0, \"from\": \"{from}\", \"to\": \"{to}\", \"nonce\": 0, \"gas_limit\": 21000,
             \"value\": \"0x1\", \"input\": \"0x\", \"chain_id\": 1, \"gas_price\": 1, \"encoded_len\": 110}}],
           \"pre_state\": {{\"{from}\": {{\"balance\": \"0xffffff\", \"nonce\": 0}}}}, \"codes\": {{}}, \"expected\": {{}}}}"
    );
    std::fs::write(folder.path().join("block.json"), block).unwrap();
    let body = "run: (blocks: 2, warm_up: 0), nodes: (count: 24), network: (topology: FullMesh), workload: Blocks(\"block.json\"),";
    let records = run(folder.path(), body);
    assert!(
        records[0].blocks.iter().all(|block| block.recorded.is_some() && block.verified_header.is_none())
    );
    // When combined, recorded transactions fill blocks of any size.
    let fused = "chain: (gas_limit: \"220 kgas\"), ".to_owned() + &body.replace("Blocks(", "Fused(");
    let records = run(folder.path(), &fused);
    assert!(records[0].blocks.iter().all(|block| (block.transactions, block.gas_used) == (10, 210_000)));
}

#[test]
fn every_figure_shows_every_run() {
    let (records, _) = answer(
        "run: (blocks: 6, warm_up: 1), nodes: (count: 24, stake: Equal), chain: (slot: \"6 s\"),
         workload: Users(rate: \"20 tx/s\"), rollups: [Fleet(count: 2, sequencers: 1, liquidity: Equal, economy: (market: (arbitrageurs: 1), \
         bridges: [Intents(name: \"bridge\", inventory: 0.1, repay: \"10 s\")], \
         classes: [(name: \"move\", rate: \"2 tx/s\", policy: Travel(strategy: Move()))]),
           demand: (rate: \"8 tx/s\", mix: { \"swap\": 1 }, instances: 2, trade: (median: 0.0001)),
           batch: (max_delay: \"10 s\"), proof: Off)],
         compare: [(\"an arm\", { \"network.latency\": \"0.5x\" }), (\"three\", { \"rollups.0.count\": 3 })],",
    );
    let figures = figures::all(&records);
    let names: Vec<&str> = figures.iter().map(|figure| figure.name).collect();
    for name in [
        "timeline",
        "gas",
        "confirmation",
        "rollup-labels",
        "blobs",
        "rollup-scale",
        "journeys",
        "inventories",
    ] {
        assert!(names.contains(&name), "{name}: {names:?}");
    }
    for figure in &figures {
        for record in &records {
            assert!(
                figure.svg.contains(&record.model.name),
                "{} does not show `{}`",
                figure.name,
                record.model.name
            );
        }
    }
    let votes = figures.iter().find(|figure| figure.name == "missed-votes").expect("there are votes");
    assert!(votes.table.rows.iter().all(|row| row[0].plain() == "hardware"), "all stakes are equal");
}
