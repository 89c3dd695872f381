//! The size of transactions' signatures and the time to verify them. Every expected value is calculated from the scenario.

use crate::common::uniform::{measured, number, parse, run_text, summary_of, warnings_of};
use sim_core::RunRecord;

/// Blocks of 100 transfers on links that take no time.
const TRANSFERS: &str = r#"(version: 2, base: "ideal-ethereum", host: None, run: (blocks: 2, warm_up: 1),
    nodes: (count: 10, stake: Equal, hardware: { "fast": (up: "1000 Gbit/s", down: "1000 Gbit/s", cores: 8) }),
    network: (links: Fifo, connections: (), topology: FullMesh, gossip: Direct), chain: (gas_limit: "2100 kgas"),
    execution: (algorithm: Serial, profile: "trie-2026"), workload: Fill(Transfers))"#;

/// The question of BNB Chain's report on post-quantum signatures. Local blocks leave the uplinks as the only limit.
const BSC: &str = r#"(
  version: 2, base: "bsc", answer: "tx_per_second",
  run: (blocks: 32, warm_up: 16),
  chain: (signature_size: "2420 B", builders: None),
  execution: (signature_time: "60 us"),
  workload: Users(rate: "2000 tx/s", mix: { "transfer": 1 }),
)"#;

const ML_DSA: &str = "chain.signature_size=2420 B";
const USERS: &str = r#"workload=Users(rate: "3 tx/s", accounts: 200, mix: { "transfer": 1 })"#;

#[test]
fn a_signature_adds_its_bytes_to_a_block_and_no_gas() {
    for workload in ["workload=Fill(Transfers)", "workload=Fill(Calls)", USERS] {
        // The transactions and the gas of each block, and its size without their signatures.
        let blocks = |signature_bytes: u64| -> Vec<(u32, u64, u64)> {
            let record =
                run_text(TRANSFERS, &[workload, &format!("chain.signature_size={signature_bytes} B")]);
            let unsigned = measured(&record).map(|block| {
                (
                    block.transactions,
                    block.gas_used,
                    block.size_bytes - signature_bytes * u64::from(block.transactions),
                )
            });
            unsigned.collect()
        };
        let ecdsa = blocks(65);
        assert!(ecdsa.len() == 2 && ecdsa[0].0 > 10, "{workload}: {ecdsa:?}");
        assert_eq!(blocks(2_420), ecdsa, "{workload}");
        assert_eq!(blocks(0), ecdsa, "{workload}");
    }
}

#[test]
fn signatures_count_towards_the_size_limit() {
    for workload in ["workload=Fill(Transfers)", USERS] {
        let record = run_text(TRANSFERS, &[workload, ML_DSA, "chain.size_limit=26 kB"]);
        // The header leaves 25,300 B, and a transfer takes about 2,470 B.
        assert_eq!(
            measured(&record).map(|block| block.transactions).collect::<Vec<_>>(),
            [10, 10],
            "{workload}"
        );
    }
}

#[test]
fn signatures_do_not_compress_in_a_batch() {
    let rollup = r#"rollups=[Fleet(proof: Off, count: 1, demand: (rate: "5 tx/s", mix: { "transfer": 1 }), batch: (max_delay: "4 s"))]"#;
    let bytes_per_transaction = |record: RunRecord| {
        let batches = || record.rollups.batches.iter();
        let transactions: u32 = batches().map(|batch| batch.transactions).sum();
        batches().map(|batch| batch.compressed_bytes).sum::<u64>() as f64 / f64::from(transactions)
    };
    let [ecdsa, large] = ["chain.signature_size=65 B", ML_DSA]
        .map(|size| bytes_per_transaction(run_text(TRANSFERS, &["workload=Empty", rollup, size])));
    // The other fields, of about 50 B, compress less well between long signatures.
    assert!((2_345.0..2_385.0).contains(&(large - ecdsa)), "{ecdsa}, {large}");
}

#[test]
fn verifying_replaces_the_recovery_of_senders_on_the_cores_that_are_spare() {
    let recovery_ms = |set: &[&str]| number(&summary_of(TRANSFERS, set), "stage_recovery_ms");
    assert!((recovery_ms(&["execution.cores=1", "execution.signature_time=10 ms"]) - 1_000.0).abs() < 0.01);
    assert!(recovery_ms(&["execution.cores=1", "execution.signature_time=0 ms"]) < 1e-6);
    // One core executes for a few ms, while four verify 25 signatures each. Busy cores slow each other a little.
    let shared_ms = recovery_ms(&["execution.cores=5", "execution.signature_time=10 ms"]);
    assert!((240.0..330.0).contains(&shared_ms), "{shared_ms}");
}

#[test]
fn the_uplinks_of_bsc_carry_about_2500_large_transactions_per_second() {
    // A leader sends 20 copies of 2,450 B per transaction over 1 Gbit/s, which allows 2,550 per second.
    let below = summary_of(BSC, &[]);
    let tx_per_second = number(&below, "tx_per_second");
    assert!((tx_per_second / 2_000.0 - 1.0).abs() < 0.05, "{tx_per_second}");
    let copies = number(&below, "received_block_bps") * 21.0 / (tx_per_second * 2_450.0 * 8.0);
    assert!((copies - 20.0).abs() < 0.5, "{copies}");
    // Blocks of 1,440 transfers every 450 ms would be 3,200 per second.
    let [limited, doubled] = ["network.bandwidth=1x", "network.bandwidth=2x"].map(|bandwidth| {
        let set = ["workload=Fill(Transfers)", "chain.gas_limit=30240 kgas", bandwidth];
        number(&summary_of(BSC, &set), "tx_per_second")
    });
    assert!((2_000.0..2_550.0).contains(&limited), "{limited}");
    assert!((doubled / 3_200.0 - 1.0).abs() < 0.05, "{doubled}");
}

/// Blocks have 2.2 MB and take as long as those of `BSC`. A leader that waited for its bids needed 949 ms, and lost 45 % of its blocks.
#[test]
fn a_leader_of_bsc_builds_its_own_block_when_a_bid_is_late() {
    let text = r#"(version: 2, base: "bsc", run: (blocks: 32, warm_up: 16), chain: (signature_size: "49 kB"),
        execution: (signature_time: "1200 us", speed: 0.1), workload: Users(rate: "100 tx/s", mix: { "transfer": 1 }))"#;
    let [with_bids, local] = [&[][..], &["chain.builders=None"][..]].map(|set| summary_of(text, set));
    assert_eq!(number(&with_bids, "stale_share"), 0.0);
    let [with_bids_ms, local_ms] = [&with_bids, &local].map(|summary| number(summary, "block_interval_ms"));
    assert!(with_bids_ms < 1.1 * local_ms, "{with_bids_ms} and {local_ms} ms");
}

#[test]
fn signatures_that_are_absurd_or_unused_are_reported() {
    for set in ["chain.signature_size=1 GB", "execution.signature_time=-1 ms", "execution.signature_time=1 h"]
    {
        assert!(parse(TRANSFERS, &[set]).is_err(), "{set}");
    }
    let time = "execution.signature_time=60 us";
    assert!(!warnings_of(TRANSFERS, &[ML_DSA, time]).contains("signature_"));
    for workload in ["workload=Empty", "workload=Opaque()"] {
        let warnings = warnings_of(TRANSFERS, &[workload, ML_DSA, time]);
        assert!(
            warnings.contains("chain.signature_size: ") && warnings.contains("execution.signature_time: "),
            "{warnings}"
        );
    }
}
