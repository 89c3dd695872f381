//! What a rollup's block holds: gas used, the DA footprint, the size limit; tips, forks, and the rollup-like mix.

use sim_core::{Changes, Library, Resources, RunRecord, Scenario, Simulation, summarise};
use sim_model::records::record::{Fate, RollupTxRecord};
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_report::saturation;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;

/// A contract that accepts every call.
const CONTRACT: &str = "0x00000000000000000000000000000000000000c0";

pub fn scenario(slots: u32, fleet: &str) -> Scenario {
    let folder = tempfile::tempdir().unwrap();
    let state = format!(r#"{{ "alloc": {{ "{CONTRACT}": {{ "balance": "0x0", "code": "0x00" }} }} }}"#);
    let file = folder.path().join("state.json");
    std::fs::write(&file, state).unwrap();
    let fleet = fleet.replace("\"state.json\"", &format!("{file:?}"));
    let text = format!(
        r#"(version: 1, seed: 3, run: (blocks: {slots}, warm_up: 0), nodes: (count: 8, hardware: "datacenter", stake: Equal),
        network: (topology: FullMesh), chain: (slot: "4 s"), workload: Empty, rollups: [Fleet(proof: Off, {fleet})])"#
    );
    Scenario::parse(&text, &folder.path().join("a.ron"), &Library::default(), &Changes::default())
        .unwrap_or_else(|error| panic!("{error}"))
}

fn finish(mut simulation: Simulation) -> RunRecord {
    simulation.run().unwrap();
    simulation.finish()
}

pub fn run(slots: u32, fleet: &str) -> RunRecord {
    finish(Simulation::of(scenario(slots, fleet).base).unwrap())
}

/// Demand for calls of the contract, each of which is given by its keys.
fn calls(rate: u32, calls: &[&str]) -> String {
    let calls: String = calls.iter().map(|keys| format!(r#"(to: "{CONTRACT}", {keys}), "#)).collect();
    format!(
        r#"demand: (rate: "{rate} tx/s", accounts: 200, application: (state: "state.json", calls: [{calls}]))"#
    )
}

fn transfers(rate: u32) -> String {
    format!(r#"demand: (rate: "{rate} tx/s", max_fee: "1000 gwei", mix: {{ "transfer": 1 }})"#)
}

/// The transactions of each block of the only rollup, in order.
fn blocks(record: &RunRecord) -> Vec<Vec<&RollupTxRecord>> {
    let mut blocks: BTreeMap<u64, Vec<_>> = BTreeMap::new();
    for tx in record.rollups.transactions.iter().filter(|tx| tx.fate == Fate::Included) {
        blocks.entry(tx.executed_ns.unwrap()).or_default().push(tx);
    }
    blocks.into_values().collect()
}

fn most_in_a_block(record: &RunRecord) -> usize {
    blocks(record).iter().map(Vec::len).max().unwrap()
}

fn warns(record: &RunRecord, text: &str) -> bool {
    record.warnings.iter().any(|warning| warning.message.contains(text))
}

#[test]
fn blocks_are_filled_by_gas_used_however_they_are_sequenced() {
    let demand = calls(100, &[r#"call: "bump()", gas: "1 Mgas""#]);
    for preset in ["op-like", "base-like", "shared", "based"] {
        let record = run(2, &format!(r#"preset: "{preset}", gas_limit: "40 Mgas", {demand}"#));
        assert!(most_in_a_block(&record) > 40 || preset == "base-like", "{preset}");
        assert_eq!(record.rollups.fleets[0].full_blocks, 0, "{preset}");
    }
    // A call fits while the block has its whole gas limit left.
    let record = run(2, &format!(r#"gas_limit: "2 Mgas", da_footprint: 0, {demand}"#));
    let gas = blocks(&record)[0][0].paid.unwrap().gas;
    assert_eq!(most_in_a_block(&record) as u64, 1_000_000 / gas + 1);
}

#[test]
fn a_transfer_takes_100_bytes_of_the_da_footprint_and_the_base_fee_follows_that() {
    let record = run(3, &format!(r#"gas_limit: "4 Mgas", {}"#, transfers(80)));
    assert_eq!(most_in_a_block(&record), 4_000_000 / (100 * 400));
    let mut full = 0;
    for pair in blocks(&record).windows(2).filter(|pair| pair[0].len() == 100) {
        let [before, after] = [0, 1].map(|at| pair[at][0].paid.unwrap().base_fee_wei);
        assert_eq!(after, before + before / 250, "a full block, although it used half of its gas");
        full += 1;
    }
    assert!(full >= 3 && warns(&record, "`rollups.0.da_footprint`, 400 gas per byte"));
    let without = run(3, &format!(r#"gas_limit: "4 Mgas", da_footprint: 0, {}"#, transfers(80)));
    assert!(most_in_a_block(&without) > 150 && !warns(&without, "footprint"));
}

#[test]
fn a_block_of_40_mgas_holds_100_kb_of_incompressible_data() {
    let record = run(2, &calls(35, &[r#"call: "data(bytes)", args: ["random(5000)"]"#]));
    // FastLZ adds a byte to every 32, and the estimate is 0.8365 of the result less 43 B: about 4,400 B.
    assert_eq!(most_in_a_block(&record), 22);
}

#[test]
fn nitro_ends_a_block_at_95_kb() {
    let demand = calls(200, &[r#"call: "data(bytes)", args: ["random(5000)"]"#]);
    let record = run(2, &format!(r#"preset: "arbitrum-like", batch: (compression: 1), {demand}"#));
    // A signed call has about 5,200 B.
    assert_eq!(most_in_a_block(&record), 18);
    assert!(warns(&record, "`rollups.0.size_limit`, 95 kB"));
    assert_eq!(saturation::of(&summarise(&record)).unwrap().0, RollupBottleneck::SizeLimit);
}

#[test]
fn a_transaction_larger_than_a_block_or_a_batch_is_refused_and_blocks_nobody() {
    let large = r#"call: "data(bytes)", args: ["random(131072)"]"#;
    for (keys, large, cause) in [
        (r#"preset: "arbitrum-like", gas_limit: "900 kgas""#, r#"call: "heavy()", gas: "900 kgas""#, ""),
        (r#"gas_limit: "40 Mgas""#, large, "exceeds a whole block"),
        (r#"preset: "arbitrum-like""#, large, "exceeds a whole block"),
        (r#"da_footprint: 0, batch: (max_delay: "2 s", max_blobs: 1)"#, large, "exceeds a whole batch"),
        (r#"preset: "based", batch: (max_blobs: 1)"#, large, "exceeds a whole batch"),
    ] {
        let record = run(3, &format!("{keys}, {}", calls(4, &[large, r#"call: "bump()""#])));
        let fleet = &record.rollups.fleets[0];
        let refused = fleet.too_large_for_block + fleet.too_large_for_batch;
        assert_eq!(
            (refused > 0, warns(&record, "were refused")),
            (!cause.is_empty(), !cause.is_empty()),
            "{keys}"
        );
        assert!(cause.is_empty() || warns(&record, cause), "{keys}: {:?}", record.warnings);
        assert_eq!(fleet.dropped.iter().sum::<u64>(), refused, "{keys}");
        let is_early = |tx: &&RollupTxRecord| tx.submitted_ns < 6_000_000_000;
        assert!(
            record.rollups.transactions.iter().filter(is_early).all(|tx| tx.fate != Fate::Queued),
            "{keys}"
        );
        assert!(fleet.included > 5 && record.rollups.batches.iter().all(|batch| batch.blobs <= 1), "{keys}");
    }
}

#[test]
fn tips_follow_their_key_and_not_the_maximum_fee_and_nobody_offers_one_that_buys_nothing() {
    let median_wei = |keys: &str| {
        let record = run(2, &format!("{keys}, {}", transfers(100)));
        let mut tips: Vec<u64> = blocks(&record).concat().iter().map(|tx| tx.paid.unwrap().tip_wei).collect();
        tips.sort_unstable();
        tips[tips.len() / 2] as f64
    };
    assert!((median_wei(r#"base_fee: "0.01 gwei""#) / 1e7 - 1.0).abs() < 0.1);
    assert!((median_wei(r#"tip: "2 gwei""#) / 2e9 - 1.0).abs() < 0.1);
    assert_eq!(median_wei(r#"preset: "arbitrum-like""#), 0.0);
    let demand = &scenario(2, r#"tip: "2 gwei""#).base.rollups[0].demand;
    assert_eq!(demand.max_fee_median_wei, 40_000_000_000, "the default leaves room for the tip");
    let capped = scenario(2, r#"tip: "2 gwei", demand: (max_fee: "1 gwei")"#).warnings;
    assert!(capped.iter().any(|warning| warning.path == "rollups.0.tip"));
    let idle = scenario(2, r#"preset: "arbitrum-like", tip: "2 gwei""#).warnings;
    assert!(idle.iter().any(|warning| warning.path == "rollups.0.tip"));
}

#[test]
fn under_amsterdam_new_state_costs_more_and_bridges_still_work() {
    let mint_gas = |fork: &str| {
        let record = run(2, &format!(r#"fork: {fork}, demand: (rate: "5 tx/s", mix: {{ "mint": 1 }})"#));
        let paid = blocks(&record).concat().last().unwrap().paid.unwrap();
        assert!(paid.success, "{fork}");
        paid.gas
    };
    assert!(mint_gas("Amsterdam") > 2 * mint_gas("Osaka"));
    for bridge in ["Fast()", "Intents()"] {
        let travellers = "classes: [(share: 0.5, policy: Travel(strategy: Remote(), slippage: 0.5))]";
        let record =
            run(5, &format!("fork: Amsterdam, count: 2, economy: (bridges: [{bridge}], {travellers})"));
        let paid = || record.rollups.transactions.iter().filter_map(|tx| tx.paid);
        assert!(paid().all(|paid| paid.success), "{bridge}");
        assert!(record.rollups.trips.iter().any(|trip| trip.loss.is_some()), "{bridge}");
    }
}

#[test]
fn under_amsterdam_the_rollup_like_mix_has_enough_gas() {
    let record =
        run(2, r#"fork: Amsterdam, gas_limit: "400 Mgas", demand: (rate: "100 tx/s", mix: { "rollup": 1 })"#);
    let paid: Vec<_> = record.rollups.transactions.iter().filter_map(|tx| tx.paid).collect();
    assert!(paid.len() > 500 && paid.iter().all(|paid| paid.success));
}

#[test]
fn a_based_rollup_whose_batch_is_full_says_so() {
    let keys = r#"preset: "based", gas_limit: "1000 Mgas", batch: (max_blobs: 1, compression: 1)"#;
    let record =
        run(3, &format!("{keys}, {}", calls(20, &[r#"call: "data(bytes)", args: ["random(5000)"]"#])));
    assert!(warns(&record, "filled a whole batch (`rollups.0.batch.max_blobs`)"), "{:?}", record.warnings);
}

#[test]
fn the_rollup_like_mix_has_200_kgas_and_100_compressed_bytes_per_transaction() {
    let demand = r#"demand: (rate: "200 tx/s", mix: { "rollup": 1 })"#;
    let record = run(3, &format!(r#"gas_limit: "400 Mgas", batch: (max_delay: "12 s"), {demand}"#));
    let (fleet, batch) = (&record.rollups.fleets[0], &record.rollups.batches[0]);
    let gas = fleet.gas_used as f64 / fleet.included as f64;
    let bytes = batch.compressed_bytes as f64 / f64::from(batch.transactions);
    assert!((gas / 200e3 - 1.0).abs() < 0.1 && (bytes / 100.0 - 1.0).abs() < 0.1, "{gas}, {bytes}");
    assert!(blocks(&record).concat().iter().all(|tx| tx.paid.unwrap().success));
}

#[test]
fn threads_and_streaming_change_no_record() {
    let demand = r#"demand: (rate: "60 tx/s", mix: { "swap": 1, "mainnet": 1 }, trade: (median: 0.0001))"#;
    let fleet = format!(
        r#"count: 3, liquidity: Equal, economy: (market: (arbitrageurs: 1)), batch: (max_delay: "9 s"), {demand}"#
    );
    // The second is overloaded, so that transactions are sent again, dropped, or still waiting at the end.
    for more in ["", r#"gas_limit: "2 Mgas", timeout: "12 s""#] {
        let model = scenario(6, &format!("{fleet}, {more}")).base;
        let kept = finish(Simulation::of(model.clone()).unwrap());
        let resources =
            Resources { execution_threads: NonZeroUsize::new(2).unwrap(), ..Resources::default() };
        let (mut simulation, folder) =
            (Simulation::with_resources(model, &resources).unwrap(), tempfile::tempdir().unwrap());
        simulation.stream_rollups_in_lots(folder.path(), 100);
        let streamed = finish(simulation);
        assert!(streamed.rollups.transactions.iter().all(|tx| !tx.of_people()));
        assert!(
            streamed
                .rollup_transactions()
                .map(std::borrow::Cow::into_owned)
                .eq(kept.rollups.transactions.clone())
        );
        assert_eq!((&streamed.digest, &streamed.rollups.fleets), (&kept.digest, &kept.rollups.fleets));
        assert_eq!(summarise(&streamed).metrics, summarise(&kept).metrics);
        assert_eq!(kept.rollups.fleets[0].sent_again > 0, !more.is_empty());
    }
}

#[test]
fn the_throughput_of_full_blocks_does_not_exceed_their_capacity() {
    // A block of 2 s holds 100 transfers by their DA footprint. High tips overtake the backlog, so its transactions are young.
    let mut model = scenario(6, &format!(r#"gas_limit: "4 Mgas", {}"#, transfers(400))).base;
    model.run.warm_up = 1;
    let summary = summarise(&finish(Simulation::of(model).unwrap()));
    let rate = summary.metrics.metrics["rollup_tx_per_second"].unwrap();
    assert!((49.0..=50.05).contains(&rate), "{rate}");
}
