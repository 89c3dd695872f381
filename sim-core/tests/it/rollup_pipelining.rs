//! Several batches of a rollup in flight: the blob limit in closed form, and nonce order across reorganisations.

use crate::common::assert_partition_invariant;
use crate::fleet_support;
use sim_core::{Changes, Library, Model, RunRecord, Scenario, Simulation, summarise};
use sim_model::chain::blob::BLOB_PAYLOAD_BYTES;
use std::path::Path;

fn parse(rate: u32, batch: &str, set: &[&str]) -> Result<Model, String> {
    let text = format!(
        r#"(version: 1, seed: 3, run: (blocks: 8, warm_up: 2), nodes: (count: 12, hardware: "attester"), workload: Empty,
        network: (topology: RandomRegular(degree: 4)),
        rollups: [Fleet(preset: "op-like", proof: Off, followers: 0, staked: true, gas_limit: "200 Mgas",
          demand: (rate: "{rate} tx/s", mix: {{ "transfer": 1 }}, accounts: 5000),
          batch: (compression: 0, throttle_at: "0 B", max_blobs: 1, {batch}))])"#
    );
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    let scenario = Scenario::parse(&text, Path::new("mine.ron"), &Library::default(), &changes);
    scenario.map(|scenario| scenario.base).map_err(|error| error.to_string())
}

fn run(model: Result<Model, String>) -> RunRecord {
    let mut simulation = Simulation::of(model.unwrap_or_else(|e| panic!("{e}"))).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

/// The demand is more than four blobs per slot, and a block holds three.
#[test]
fn an_overloaded_rollup_posts_the_lesser_of_its_window_and_the_blob_limit() {
    let blobs = ["chain.blobs.target=2", "chain.blobs.max=3", "chain.blobs.max_per_transaction=3"];
    for (batch, expected) in [("in_flight: 2", 2.0 / 3.0), ("in_flight: 8", 1.0), ("in_flight: 1", 1.0 / 3.0)]
    {
        let summary = summarise(&run(parse(450, batch, &blobs)));
        let used = summary.metrics.metrics["blob_utilisation"].expect("a value");
        assert!((used - expected).abs() < 1e-9, "{batch}: {used}");
    }
}

#[test]
fn batches_of_orphaned_blocks_are_included_again_in_nonce_order() {
    let slow = ["network.bandwidth=0.15x", "chain.slot=1 s", "chain.attest_by=400 ms", "run.blocks=80"];
    // On these links, a proposer alone could not publish a block's blobs within a slot.
    let slow = [&slow[..], &["chain.blobs.pooled=1"]].concat();
    let model = parse(20, r#"max_delay: "1 s", in_flight: 6"#, &slow).unwrap_or_else(|e| panic!("{e}"));
    let record = assert_partition_invariant(model);
    let orphaned = record.rollups.blob_blocks.iter().filter(|block| !block.canonical && block.blobs > 0);
    assert!(orphaned.count() > 0, "no batch was orphaned");
    let slots: Vec<u32> = record.rollups.batches.iter().map(|batch| batch.slot.unwrap_or(u32::MAX)).collect();
    assert!(slots.is_sorted(), "{slots:?}");
    let posted = slots.iter().filter(|slot| **slot < u32::MAX).count();
    let blobs: u32 =
        record.rollups.blob_blocks.iter().filter(|block| block.canonical).map(|block| block.blobs).sum();
    assert!(posted > 10, "{slots:?}");
    assert_eq!(blobs as usize, posted, "no batch is included twice");
}

/// Batches of two blobs leave a third, and further rollups add nothing.
#[test]
fn one_rollup_fills_all_blobs_and_more_rollups_post_no_more() {
    let blobs = ["chain.blobs.target=2", "chain.blobs.max=3", "rollups.0.batch.max_blobs=2", "run.blocks=4"];
    for count in ["rollups.0.count=1", "rollups.0.count=3"] {
        let set = [&blobs[..], &[count, "rollups.0.sequencers=1"]].concat();
        let record = run(parse(450, "", &set));
        let measured = record
            .rollups
            .batches
            .iter()
            .filter(|batch| batch.slot.is_some_and(|slot| (3..=6).contains(&slot)));
        let share = measured.map(|batch| batch.compressed_bytes).sum::<u64>() as f64
            / (4 * 3 * BLOB_PAYLOAD_BYTES) as f64;
        assert!((0.95..=1.0).contains(&share), "{count}: {share}");
    }
}

#[test]
fn calldata_and_shared_blobs_do_not_wait_for_the_batch_before() {
    for batch in [r#"data: Calldata("2 kB")"#, r#"sharing: true, max_delay: "2 s""#] {
        let record = run(parse(5, batch, &[]));
        let slots: Vec<u32> = record.rollups.batches.iter().filter_map(|batch| batch.slot).collect();
        assert!(slots.is_sorted() && slots.len() > 20, "{batch}: {slots:?}");
    }
    assert!(parse(1, "in_flight: 0", &[]).expect_err("refused").contains("batch.in_flight"));
}

#[test]
fn blob_gas_starts_at_a_sixteenth_of_the_base_fee() {
    let first_wei = |set: &[&str]| {
        let blobs = parse(1, "", set).expect("a model").chains.remove(0).blobs.expect("blobs");
        blobs.market.fee_wei(blobs.initial_excess)
    };
    assert!((62_500_000..62_500_100).contains(&first_wei(&[])));
    assert!(
        (500_000_000..500_000_100)
            .contains(&first_wei(&[r#"chain.base_fee="8 gwei""#, r#"chain.blobs="osaka""#]))
    );
    assert_eq!([first_wei(&["chain.blobs.excess=0"]), first_wei(&[r#"chain.blobs="prague""#])], [1, 1]);
}

/// Base in summer 2026: a transaction every 72 s in the median, with six blobs filled to 96 % (aubury.org), at about 113 tx/s.
#[test]
fn the_base_preset_posts_at_the_measured_cadence() {
    let fleet = r#"preset: "base-like", proof: Off, followers: 0, demand: (rate: "113 tx/s")"#;
    let record = run(fleet_support::parse(21, fleet));
    let batches = &record.rollups.batches;
    assert!(batches.len() >= 3, "{batches:?}");
    let interval_s = (batches[2].closed_ns - batches[0].closed_ns) as f64 / 2e9;
    assert!((interval_s / 72.0 - 1.0).abs() <= 0.25, "{interval_s}");
    for batch in &batches[1..] {
        assert!(batch.blobs == 6 && batch.compressed_bytes * 100 >= 96 * 6 * BLOB_PAYLOAD_BYTES, "{batch:?}");
    }
}
