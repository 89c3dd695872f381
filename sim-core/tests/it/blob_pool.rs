//! Blob transactions in the blobpools, the sparse blobpool and cell messages.

use crate::beacon_support::{assert_within, metric, run};
use sim_core::RunRecord;
use sim_model::net::message::MessageKind;
use sim_model::records::warnings::RunWarningKind;

const BLOB_BYTES: f64 = 131_072.0;

/// Six blobs per block. No node is a supernode.
fn pooled(pool: &str) -> RunRecord {
    run(&["chain.blobs=(others: 6, supernodes: 0)", &format!("chain.blob_pool={pool}")])
}

/// Bytes of blobs and columns that the mean node received per blob, in blobs.
fn copies(record: &RunRecord) -> f64 {
    let bytes: u64 = record.nodes.iter().map(|node| node.received_bytes[MessageKind::Blob as usize]).sum();
    bytes as f64 / (40.0 * 6.0 * record.blocks.len() as f64 * BLOB_BYTES)
}

#[test]
fn with_cell_messages_a_node_receives_a_public_blob_once() {
    let (cells, columns) = (pooled("(private: 0, cells: true)"), pooled("(private: 0)"));
    assert_within(copies(&cells), 0.95, 1.25);
    assert!(copies(&columns) > copies(&cells) + 0.2, "{}", copies(&columns));
}

#[test]
fn a_sparse_pool_fetches_whole_blobs_with_its_probability_and_else_a_few_columns() {
    // Half of the nodes fetch 64 cells' worth, and the others nine cells.
    let expected = 0.5 + 0.5 * 9.0 / 64.0;
    let ratio = copies(&pooled("(private: 0, cells: true, providers: 0.5)"))
        / copies(&pooled("(private: 0, cells: true)"));
    assert_within(ratio, expected - 0.08, expected + 0.08);
}

#[test]
fn private_transactions_are_in_no_pool() {
    assert_eq!(metric(&pooled("(private: 1)"), "pool_miss_share"), 1.0);
    assert_within(metric(&pooled("(private: 0)"), "pool_miss_share"), 0.0, 0.05);
}

#[test]
fn blob_counts_follow_mainnet() {
    let record =
        run(&[r#"chain.blobs="bpo2""#, "chain.blob_pool.blobs=mainnet", "run.blocks=32", "nodes.count=16"]);
    assert_within(metric(&record, "blobs_per_block"), 4.6, 5.2);
}

#[test]
fn a_block_has_only_the_blobs_that_its_builder_holds() {
    let blobs = |pool: &str| metric(&pooled(pool), "blobs_per_block");
    assert_eq!(blobs("(private: 0)"), 6.0);
    // Transactions that are submitted as the block goes out have reached nobody else.
    assert_within(blobs(r#"(private: 0, max_age: "1 us")"#), 0.0, 1.0);
    assert_eq!(blobs(r#"(private: 1, max_age: "1 us")"#), 6.0);
}

#[test]
fn a_warning_counts_the_blobs_that_are_dropped() {
    let dropped = |pool: &str| {
        let record = pooled(pool);
        let lacking = 48 - (8.0 * metric(&record, "blobs_per_block")).round() as u64;
        let warning =
            record.warnings.iter().find(|warning| warning.message.contains("`chain.blob_pool.min_age`"));
        assert!(warning.is_none_or(|warning| warning.message.contains(&format!(" {lacking} of the 48 "))));
        (lacking, warning.map(|warning| warning.kind))
    };
    assert_eq!(dropped("(private: 0)"), (0, None));
    // Up to 2 of the 48 blobs are less than 5 %.
    let ages = ["1 us", "100 ms", "200 ms", "400 ms", "800 ms", "1600 ms"];
    let kinds = ages.map(|age| {
        let (lacking, kind) =
            dropped(&format!(r#"(private: 0, per_transaction: 1, min_age: "0 s", max_age: "{age}")"#));
        let expected = if lacking > 2 { RunWarningKind::LostDemand } else { RunWarningKind::Undelivered };
        assert_eq!(kind, (lacking > 0).then_some(expected), "{age}: {lacking}");
        kind
    });
    assert!(
        kinds.contains(&Some(RunWarningKind::LostDemand))
            && kinds.contains(&Some(RunWarningKind::Undelivered)),
        "{kinds:?}"
    );
}

#[test]
fn misses_do_not_depend_on_the_length_of_the_slot() {
    let misses = |slot: &str| {
        let pool = r#"chain.blob_pool=(private: 0, min_age: "0 s", max_age: "300 ms")"#;
        let slow = r#"nodes.hardware={"datacenter": 1, "home-staker": 1}"#;
        metric(&run(&["chain.blobs=(others: 21)", pool, slow, "run.blocks=4", slot]), "pool_miss_share")
    };
    let short = misses("chain.slot=12 s");
    assert!(short > 0.05, "{short}");
    assert_within(misses("chain.slot=48 s"), 0.9 * short, 1.1 * short);
}
