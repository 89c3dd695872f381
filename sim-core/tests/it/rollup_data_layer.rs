//! How data leaves a sequencer: steady batchers, an external data availability layer, state diffs and forwarding.

use crate::rollup_blocks::run;
use sim_core::{Changes, Library, RunRecord, Scenario, Simulation, summarise};

fn metric(record: &RunRecord, name: &str) -> f64 {
    summarise(record).metrics.metrics[name].unwrap_or_else(|| panic!("{name} has no value"))
}

fn parse(text: &str) -> Scenario {
    Scenario::parse(text, "a.ron".as_ref(), &Library::default(), &Changes::default())
        .unwrap_or_else(|error| panic!("{error}"))
}

fn run_text(text: &str) -> RunRecord {
    let mut simulation = Simulation::of(parse(text).base).unwrap();
    simulation.run().unwrap();
    simulation.finish()
}

const TRANSFERS: &str =
    r#"demand: (rate: "200 tx/s", mix: { "transfer": 1 }), block: "200 ms", followers: 0"#;

#[test]
fn steady_batchers_post_at_their_long_run_rate_from_the_start() {
    // A rollup needs about 140 s to fill its blob, and the users stop after 40 s.
    let blobs = |steady: bool| {
        let fleet = format!(
            r#"count: 100, demand: (rate: "1000 tx/s", accounts: 400, mix: {{ "transfer": 1 }}),
            batch: (target_blobs: 1, compression: 1, steady: {steady})"#
        );
        let record = run(10, &fleet);
        let early = record.rollups.batches.iter().filter(|batch| batch.due_ns <= 40_000_000_000);
        let bytes = |get: fn(&_) -> u64| record.rollups.batches.iter().map(get).sum::<u64>() as f64;
        let ratio = bytes(|batch| batch.compressed_bytes) / bytes(|batch| batch.raw_bytes);
        (
            early.map(|batch| f64::from(batch.blobs)).sum::<f64>(),
            record.rollups.fleets[0].raw_bytes as f64 * ratio / 130_044.0,
        )
    };
    let (posted, expected) = blobs(true);
    // A binomial count of about 28 in 100 has a deviation of 4.5.
    assert!(expected > 20.0 && (posted - expected).abs() < 13.5, "{posted} blobs, {expected} expected");
    assert_eq!(blobs(false).0, 0.0);
}

#[test]
fn a_steady_batch_is_completed_after_the_users_have_stopped_and_they_pay_only_for_their_part() {
    let record = run(
        2,
        r#"demand: (rate: "400 tx/s", mix: { "transfer": 1 }), batch: (target_blobs: 1, steady: true)"#,
    );
    let batched: u32 = record.rollups.batches.iter().map(|batch| batch.transactions).sum();
    assert_eq!(u64::from(batched), record.rollups.fleets[0].included);
    let first = &record.rollups.batches[0];
    assert!(first.compressed_bytes < 120_000 && first.blobs == 1, "{first:?}");
    let whole = run(2, r#"demand: (rate: "400 tx/s", mix: { "transfer": 1 }), batch: (target_blobs: 1)"#);
    assert!(first.cost_wei < whole.rollups.batches[0].cost_wei * 95 / 100);
}

#[test]
fn steady_batches_are_due_evenly_over_their_cycle_after_a_short_run() {
    // The users stop after 8 s. Each rollup needs about three minutes to fill its blob, and the run waits for finality.
    let record = run_text(
        r#"(version: 2, base: "ideal-ethereum", run: (blocks: 2, warm_up: 0), nodes: (count: 24), workload: Empty,
        chain: (slot: "4 s", attest_by: "1 s", epochs: (slots: 32, until_final: true), attestations: (validators: 4096)),
        rollups: [Fleet(count: 100, sequencers: 4, demand: (rate: "1000 tx/s", accounts: 400, mix: { "transfer": 1 }),
            batch: (target_blobs: 1, compression: 1, max_delay: "1 h"))])"#,
    );
    let first = record.rollups.batches.iter().filter(|batch| batch.number == 0);
    let mut due_ns: Vec<u64> = first.map(|batch| batch.due_ns).collect();
    due_ns.sort_unstable();
    assert_eq!(due_ns.len(), 100);
    // The quartiles of uniform times are in a ratio of a third, with a deviation of 0.05 in a sample of a hundred.
    let ratio = due_ns[25] as f64 / due_ns[75] as f64;
    assert!((0.18..0.48).contains(&ratio), "{ratio}");
}

#[test]
fn an_external_layer_takes_its_upload_and_its_latency_and_charges_by_the_byte() {
    let layer = |keys: &str| {
        run(10, &format!(r#"{TRANSFERS}, batch: (compression: 1, external: (size: "20 kB", {keys}))"#))
    };
    let quick = layer(r#"throughput: "1 Gbit/s", latency: "0 s", price: "1 eth""#);
    assert!(quick.rollups.blob_blocks.iter().all(|block| block.blobs == 0));
    for batch in quick.rollups.batches.iter().filter(|batch| batch.slot.is_some()) {
        let ratio = batch.cost_wei as f64 / (batch.compressed_bytes as f64 * 1e12);
        assert!(batch.compressed_bytes <= 20_000 && (1.0..1.02).contains(&ratio), "{batch:?}");
    }
    // Half a second of upload and 3.5 s of latency are one slot.
    let slow = layer(r#"throughput: "320 kbit/s", latency: "3500 ms""#);
    let later_ms = metric(&slow, "posted_p50_ms") - metric(&quick, "posted_p50_ms");
    assert!((3_500.0..4_500.0).contains(&later_ms), "{later_ms}");
    let bits = 8.0 * slow.rollups.batches.iter().map(|batch| batch.compressed_bytes).sum::<u64>() as f64;
    assert!((metric(&slow, "data_layer_load") / (bits / 40.0 / 320e3) - 1.0).abs() < 0.04);
    let is_behind =
        |record: &RunRecord| record.warnings.iter().any(|warning| warning.message.contains("falls behind"));
    assert!(is_behind(&layer(r#"throughput: "100 kbit/s""#)) && !is_behind(&slow));
}

#[test]
fn a_state_diff_has_the_published_size_and_costs_no_execution() {
    let fleet = |kind: &str, replication: &str| {
        let keys = r#"block: "10 ms", followers: 1, follower: (down: "100 Mbit/s", speed: 0.01), batch: (compression: 1),
            execution: (profile: "tests/profiles/disk.ron")"#;
        run(
            6,
            &format!(
                r#"demand: (rate: "5 tx/s", mix: {{ "{kind}": 1 }}), {keys}, replication: {replication}"#
            ),
        )
    };
    let bytes = |record: &RunRecord| {
        metric(record, "follower_link_utilisation") * 1e8 / 8.0 / metric(record, "rollup_tx_per_second")
    };
    // A token's two balances come on top of what a transfer of ether changes, and its recipient's account does not.
    let more = bytes(&fleet("erc20", "StateDiffs")) - bytes(&fleet("transfer", "StateDiffs"));
    assert!((more / (200.0 - 2.0 * 52.0) - 1.0).abs() < 0.15, "{more}");
    let busy = |replication| metric(&fleet("compute", replication), "follower_utilisation");
    assert!(busy("StateDiffs") < 0.3 * busy("Blocks"));
}

#[test]
fn followers_that_forward_relieve_the_sequencer_and_add_their_hops() {
    let lag_ms = |fanout: &str| {
        let machines =
            r#"sequencer: (up: "10 Mbit/s"), follower: (up: "1 Gbit/s", down: "1 Gbit/s"), followers: 30"#;
        let record = run(
            4,
            &format!(
                r#"demand: (rate: "400 tx/s", mix: {{ "transfer": 1 }}), block: "1 s", {machines}, {fanout}"#
            ),
        );
        (
            metric(&record, "follower_link_utilisation"),
            summarise(&record).metrics.metrics["follower_lag_p95_ms"],
        )
    };
    let ((direct, _), (tree, tree_ms), (_, chain_ms)) =
        (lag_ms(""), lag_ms("fanout: 3"), lag_ms("fanout: 1"));
    assert!(direct > 0.99 && (0.1..0.15).contains(&tree), "{direct} and {tree}");
    assert!(chain_ms.unwrap() > 2.0 * tree_ms.unwrap(), "{chain_ms:?} and {tree_ms:?}");
}

#[test]
fn blocks_reach_followers_over_the_transport_of_the_network() {
    let lag_ms = |connections: &str| {
        let record = run_text(&format!(
            r#"(version: 1, seed: 1, run: (blocks: 3, warm_up: 0), nodes: (count: 8, hardware: "datacenter"), chain: (slot: "4 s"),
            network: (topology: FullMesh, connections: ({connections})), workload: Empty,
            rollups: [Fleet(demand: (rate: "400 tx/s", mix: {{ "transfer": 1 }}), proof: Off, sequencer: (regions: ["us-east-1"]),
                followers: 1, follower: (hardware: "datacenter", regions: ["ap-southeast-2"]))])"#
        ));
        metric(&record, "follower_lag_p95_ms")
    };
    // Under heavy loss, the congestion window stays at a few packets per round trip.
    assert!(lag_ms("transport: Quic, loss: 0.05") > 2.0 * lag_ms("transport: Quic, loss: 0.0"));
}

#[test]
fn rollups_on_mainnet_meet_its_measured_base_fee() {
    let text = |rest: &str| {
        format!(
            r#"(version: 2, base: "mainnet", run: (blocks: 4, warm_up: 0), nodes: (count: 24), rollups: [Fleet(proof: Off)], {rest})"#
        )
    };
    assert_eq!(parse(&text("")).warnings, []);
    assert!(parse(&text("")).models()[0].rollups[0].is_steady);
    let empty = r#"workload: Empty, chain: (fee_market: Eip1559(denominator: 1000000))"#;
    // The users' blocks move the fee around its level, on average by less than the eighth by which one full block raises it.
    for (rest, most_wei) in [("", 50_000_000 / 8), (empty, 1_000)] {
        let record = run_text(&text(rest));
        assert_eq!(record.blocks[0].base_fee_wei, 50_000_000);
        let moves_wei: Vec<u64> =
            record.blocks.iter().map(|block| block.base_fee_wei.abs_diff(50_000_000)).collect();
        assert!(moves_wei.iter().sum::<u64>() < most_wei * moves_wei.len() as u64, "{moves_wei:?}");
    }
}
