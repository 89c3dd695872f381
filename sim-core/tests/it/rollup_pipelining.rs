//! Several batches of a rollup in flight: the blob limit in closed form, and nonce order across reorganisations.

use crate::common::assert_partition_invariant;
use sim_core::observe::record::RunRecord;
use sim_core::scenario::plan::Plan;
use sim_core::scenario::{Changes, Library, Scenario};
use sim_core::{Simulation, summarise};
use std::path::Path;

fn parse(rate: u32, batch: &str, set: &[&str]) -> Result<Plan, String> {
    let text = format!(
        r#"(version: 1, seed: 3, run: (blocks: 8, warm_up: 2), nodes: (count: 12, hardware: "attester"), workload: Empty,
        network: (topology: RandomRegular(degree: 4)),
        rollups: [Fleet(preset: "op-like", proof: Off, followers: 0, gas_limit: "200 Mgas",
          demand: (rate: "{rate} tx/s", mix: {{ "transfer": 1 }}, accounts: 5000),
          batch: (compression: 0, throttle_at: "0 B", max_blobs: 1, {batch}))])"#
    );
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    let scenario = Scenario::parse(&text, Path::new("mine.ron"), &Library::default(), &changes);
    scenario.map(|scenario| scenario.base).map_err(|error| error.to_string())
}

fn run(plan: Result<Plan, String>) -> RunRecord {
    let mut simulation = Simulation::new(plan.unwrap_or_else(|e| panic!("{e}"))).expect("a sound plan");
    simulation.run().expect("it runs");
    simulation.finish()
}

/// The demand is more than four blobs per slot, and a block holds three.
#[test]
fn an_overloaded_rollup_posts_the_lesser_of_its_window_and_the_blob_limit() {
    let blobs = ["chain.blobs.target=2", "chain.blobs.max=3", "chain.blobs.max_per_transaction=3"];
    for (batch, expected) in [("in_flight: 2", 2.0 / 3.0), ("in_flight: 8", 1.0), ("", 1.0 / 3.0)] {
        let summary = summarise(&run(parse(450, batch, &blobs)));
        let used = summary.metrics.metrics["blob_utilisation"].expect("a value");
        assert!((used - expected).abs() < 1e-9, "{batch}: {used}");
    }
}

#[test]
fn batches_of_orphaned_blocks_are_included_again_in_nonce_order() {
    let slow = ["network.bandwidth=0.15x", "chain.slot=1 s", "chain.attest_by=400 ms", "run.blocks=80"];
    let plan = parse(20, r#"max_delay: "1 s", in_flight: 6"#, &slow).unwrap_or_else(|e| panic!("{e}"));
    let record = assert_partition_invariant(plan);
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

#[test]
fn pipelining_is_refused_with_calldata_and_shared_blobs() {
    for batch in [r#"in_flight: 2, data: Calldata("100 kB")"#, "in_flight: 2, sharing: true"] {
        let message = parse(1, batch, &[]).expect_err("refused");
        assert!(message.contains("`in_flight` needs batches in blobs of their own"), "{message}");
    }
    assert!(parse(1, "in_flight: 0", &[]).expect_err("refused").contains("batch.in_flight"));
}
