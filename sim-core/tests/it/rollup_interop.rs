//! A rollup that executes messages is not posted or final before their sources.

use crate::common::assert_partition_invariant;
use crate::common::uniform::{parse, run_text};
use sim_core::RunRecord;

/// The busy rollup fills a batch every two seconds, and the quiet one posts after 20 s.
const TEXT: &str = r#"(version: 2, base: "ideal-ethereum", seed: 1, run: (blocks: 16, warm_up: 0), chain: (slot: "2 s", attest_by: "1 s"),
    nodes: (count: 12, hardware: "datacenter"), network: (topology: FullMesh), workload: Empty,
    rollups: [Fleet(count: 2, block: "500 ms", shares: Given([99, 1]), liquidity: Equal, proof: Off,
        demand: (rate: "50 tx/s", accounts: 300), batch: (max_delay: "20 s", data: Calldata("8 kB"), compression: 1),
        economy: (bridges: [Interop()], classes: [(home: 1, rate: "1 tx/s", policy: Travel(strategy: Move(), target: 0))]))])"#;

/// When the first of the transactions that a rollup executed from some time on was posted, and was final, ms.
fn first_ms(record: &RunRecord, rollup: u32, from_ns: u64) -> [u64; 2] {
    let txs =
        || record.rollup_transactions().filter(|tx| tx.rollup == rollup && tx.executed_ns >= Some(from_ns));
    [txs().filter_map(|tx| tx.posted_ns).min(), txs().filter_map(|tx| tx.final_ns).min()]
        .map(|ns| ns.unwrap() / 1_000_000)
}

#[test]
fn a_busy_rollup_waits_for_the_batch_of_a_quiet_source() {
    let record = assert_partition_invariant(parse(TEXT, &[]).unwrap().base);
    let arrived_ns =
        record.rollups.crossings.iter().filter_map(|transfer| transfer.arrived_ns).min().unwrap();
    let (busy, quiet) = (first_ms(&record, 0, arrived_ns), first_ms(&record, 1, 0));
    assert!(quiet[0] > 20_000);
    // RPC nodes see the same block at different times.
    assert!((0..2).all(|stage| busy[stage].abs_diff(quiet[stage]) < 500), "{busy:?} and {quiet:?}");
    // A relayer bears that risk itself.
    let advanced = run_text(TEXT, &["rollups.0.economy.bridges=[Intents()]"]);
    assert!(first_ms(&advanced, 0, arrived_ns)[1] < 15_000);
}
