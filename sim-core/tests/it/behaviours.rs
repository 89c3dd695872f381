//! Nodes that depart from the protocol while they are online, and churn.

use crate::common::assert_partition_invariant;
use crate::common::uniform::{finals_ns, from_the_start, intervals_ns, measured, median_ms, run, scenario};
use sim_core::{RunRecord, summarise};

const SLOTS: [&str; 2] = [
    r#"chain=(slot: "2 s", attest_by: "600 ms", gas_limit: "60 Mgas", base_fee: "1 gwei")"#,
    "consensus=Slots(committees: 1)",
];

fn behave(keys: &str) -> String {
    from_the_start([format!("Behave({keys})")])
}

#[test]
fn late_blocks_and_late_votes_add_their_delay() {
    let times = |keys: &str| {
        let record = run(&["consensus=Voting(rotation: true)", &behave(keys)]);
        [median_ms(intervals_ns(&record)), median_ms(finals_ns(&record))]
    };
    assert_eq!(times(r#"publishes_late: "70 ms""#), [270, 370]);
    assert_eq!(times(r#"votes_late: "70 ms""#), [270, 440]);
    // A quorum can do without these.
    assert_eq!(times(r#"of: Nodes(share: 0.3), votes_late: "70 ms""#), [200, 300]);
}

#[test]
fn under_slots_the_votes_of_late_and_silent_nodes_are_missing() {
    let missed = |keys: &str| summarise(&run(&[SLOTS[0], SLOTS[1], &behave(keys)])).missed_votes_share;
    assert!((missed("of: Nodes(share: 0.2), votes: false") - 0.2).abs() < 1e-9);
    assert_eq!(missed(r#"publishes_late: "400 ms""#), 0.0);
    assert!(missed(r#"publishes_late: "550 ms""#) > 0.8);
}

#[test]
fn a_node_that_does_not_forward_is_nobodys_sender() {
    let relayed = |keys: &str| {
        let record = run(&[
            "nodes.count=20",
            "network.topology=RandomRegular(degree: 4)",
            "network.gossip=Flood",
            &behave(keys),
        ]);
        let is_relayed = |block: u32| record.blocks[block as usize].proposer != 0;
        record.node_blocks.iter().filter(|row| row.sender == Some(0) && is_relayed(row.block)).count()
    };
    assert!(relayed(r#"of: Node(0), votes_late: "1 ms""#) > 10);
    assert_eq!(relayed("of: Node(0), forwards: false"), 0);
}

#[test]
fn a_share_of_the_messages_is_dropped() {
    let record = run(&["nodes.count=40", "run.blocks=100", &behave("drops: 0.1")]);
    let copies = record.node_blocks.iter().filter(|row| {
        record.blocks[row.block as usize].measured && row.node != record.blocks[row.block as usize].proposer
    });
    let is_direct = Vec::from_iter(copies.map(|copy| {
        copy.arrived_ns.is_some_and(|ns| ns < record.blocks[copy.block as usize].published_ns + 110_000_000)
    }));
    let share = is_direct.iter().filter(|direct| **direct).count() as f64 / is_direct.len() as f64;
    // Three standard deviations.
    assert!((share - 0.9).abs() < 0.015, "{share}");
}

/// The mean waits of the censored and of the other transactions for a block, in slots.
fn waits(record: &RunRecord) -> [f64; 2] {
    [true, false].map(|is_censored| {
        let transactions =
            record.transactions.iter().filter(|tx| tx.measured && tx.group.is_some() == is_censored);
        let waits = Vec::from_iter(
            transactions.filter_map(|tx| Some((tx.included_ns? - tx.submitted_ns) as f64 / 2e9)),
        );
        waits.iter().sum::<f64>() / waits.len() as f64
    })
}

#[test]
fn inclusion_lists_end_the_wait_for_an_honest_proposer() {
    let censors = behave("of: Nodes(share: 0.8), censors: 0.3");
    let users = r#"workload=Users(rate: "3 tx/s", accounts: 2000, delivery: Gossip)"#;
    let with = |consensus: &str| waits(&run(&[SLOTS[0], consensus, users, "run.blocks=200", &censors]));
    // One proposer in five is honest, so four slots pass on average before one comes.
    let [censored, others] = with(SLOTS[1]);
    assert!((2.5..5.5).contains(&(censored - others)), "{censored} {others}");
    let [censored, others] = with("consensus=Slots(committees: 1, inclusion_lists: 10)");
    assert!(censored - others < 1.0, "{censored} {others}");
}

#[test]
fn churn_keeps_nodes_offline_for_their_share_of_the_time() {
    let churn = from_the_start([r#"Churn(online: Exponential("18 s"), offline: Fixed("2 s"))"#]);
    let set = [SLOTS[0], SLOTS[1], "nodes.count=40", "run.blocks=200", &churn];
    let record = assert_partition_invariant(scenario(&set).expect("it is sound").base);
    // A proposer is online 90 % of the time, and has listened for a slot in exp(-2 / 18) of those: in 161 of 200 slots.
    // Three standard deviations are 17.
    let proposed = record.blocks.iter().filter(|block| block.measured).count();
    assert!((144..=178).contains(&proposed), "{proposed}");
    assert!(measured(&record).count() > 140);
}

#[test]
fn behaviours_that_a_protocol_cannot_have_are_refused_with_their_key() {
    let cases = [
        ("consensus=Nakamoto()", "votes: false"),
        (SLOTS[1], "withholds: 0.5"),
        (SLOTS[1], "censors: 0.5"),
        (SLOTS[1], r#"votes_late: "2 s""#),
    ];
    for (consensus, keys) in cases {
        let error = scenario(&[r#"chain.slot="2 s""#, consensus, &behave(keys)]).map(|_| ()).expect_err(keys);
        assert!(error.contains(&format!(".{}", keys.split(':').next().expect("a key"))), "{error}");
    }
}
