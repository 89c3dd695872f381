//! Batches and opaque transactions: message delays in closed form, throughput, and missing data.

use crate::common::assert_partition_invariant;
use crate::common::uniform::{from_the_start, measured, run, scenario};
use sim_core::{RunRecord, summarise};

const OPAQUE: [&str; 3] = [
    r#"workload=Opaque(rate: "10 ktx/s", size: "300 B", bundle: "20 ms")"#,
    "consensus=Voting(rotation: true)",
    "run.blocks=60",
];

fn opaque(more: &[&str]) -> RunRecord {
    run(&[&OPAQUE, more].concat())
}

fn mean_final_ms(record: &RunRecord) -> f64 {
    let waits = record
        .transactions
        .iter()
        .filter(|tx| tx.measured)
        .filter_map(|tx| Some(tx.final_ns? - tx.submitted_ns));
    let (sum, count) = waits.fold((0, 0), |(sum, count), ns| (sum + ns, count + 1));
    sum as f64 / f64::from(count) / 1e6
}

#[test]
fn a_certificate_costs_two_more_message_delays() {
    // Half a batch, the delay to the leader, half a view, and three delays to finality. A leader has its own batches a delay earlier.
    for (order, delays) in [("Optimistic", 1.0), ("Certified", 3.0)] {
        let record = opaque(&[&format!("chain.batches={order}")]);
        let expected_ms = 10.0 + 100.0 * delays + 100.0 + 300.0 - 10.0;
        assert!((mean_final_ms(&record) - expected_ms).abs() < 10.0, "{order}: {}", mean_final_ms(&record));
        assert!((summarise(&record).chains[0].transactions_per_second - 10_000.0).abs() < 100.0);
    }
}

#[test]
fn blocks_hold_references_and_not_the_transactions() {
    let bytes = |order: &str| {
        measured(&opaque(&[&format!("chain.batches={order}")])).map(|block| block.size_bytes).sum::<u64>()
            / 60
    };
    // A view has 2,000 transactions in 100 batches.
    assert!((600_000..605_000).contains(&bytes("None")), "{}", bytes("None"));
    assert!((21_800..23_000).contains(&bytes("Certified")), "{}", bytes("Certified"));
}

#[test]
fn a_vote_waits_for_missing_data_unless_it_is_certified() {
    let drops = from_the_start(["Behave(of: Node(0), drops: 0.2)"]);
    for (order, waits) in [("Optimistic", true), ("Certified", false)] {
        let record = opaque(&[&format!("chain.batches={order}"), &drops]);
        // A request to the leader and its answer take two delays.
        let waited = record.node_blocks.iter().filter_map(|row| Some(row.accepted_ns? - row.arrived_ns?));
        assert_eq!(waited.filter(|ns| ns / 1_000_000 == 200).count() > 20, waits, "{order}");
        assert!(summarise(&record).chains[0].transactions_per_second > 9_500.0, "{order}");
    }
}

#[test]
fn executed_batches_serve_every_user_once() {
    let record = run(&[r#"workload=Users(rate: "100 tx/s", accounts: 500)"#, "chain.batches=Certified"]);
    assert!(
        record
            .transactions
            .iter()
            .filter(|tx| tx.measured)
            .all(|tx| tx.final_ns.is_some() || tx.submitted_ns > 4_000_000_000)
    );
    let in_blocks: u32 =
        record.blocks.iter().filter(|block| block.canonical).map(|block| block.transactions).sum();
    assert!(in_blocks > 400 && in_blocks as usize <= record.transactions.len(), "{in_blocks}");
    assert!(mean_final_ms(&record) > 600.0, "{}", mean_final_ms(&record));
}

#[test]
fn partitions_of_the_event_queue_change_nothing() {
    let drops = from_the_start(["Behave(drops: 0.05)"]);
    for workload in [OPAQUE[0], r#"workload=Users(rate: "50 tx/s", accounts: 100)"#] {
        assert_partition_invariant(
            scenario(&[workload, "chain.batches=Optimistic", &drops]).expect("it is sound").base,
        );
    }
}

#[test]
fn blocks_keep_their_limits_and_a_backlog_is_named() {
    let record = opaque(&["chain.transaction_limit=7", "run.blocks=10"]);
    assert!(measured(&record).all(|block| (6..=7).contains(&block.transactions)));
    assert!(format!("{:?}", summarise(&record).warnings).contains("a backlog grows"));
}
