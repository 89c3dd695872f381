//! Finality by epochs, and what attestations cost.

use crate::beacon_support::{MS, SLOT_NS, assert_within, measured, metric, parse, run};
use sim_core::RunRecord;
use sim_model::net::message::MessageKind;
use sim_report::slots;

/// Epochs of four slots, with 400 attestations per slot.
fn with_epochs(set: &[&str]) -> RunRecord {
    let epochs = [
        "chain.epochs=(slots: 4)",
        r#"chain.attestations=(validators: 1600, import: "0 s", signing: "0 s", waiting: 0)"#,
    ];
    run(&[&epochs, set].concat())
}

fn sentence(record: &RunRecord) -> String {
    slots::finality(record, &sim_core::summarise(record)).expect("slots")
}

#[test]
fn a_checkpoint_is_final_after_two_epochs_and_the_blocks_behind_it_with_the_next() {
    let record = with_epochs(&[]);
    for (block, _) in measured(&record) {
        let final_ns = block.slot_start_ns + block.final_quantiles_ns[0].expect("final");
        assert_eq!(final_ns / SLOT_NS, u64::from(block.slot.div_ceil(4) * 4 + 8), "slot {}", block.slot);
    }
    assert_eq!(
        [metric(&record, "participation_share"), metric(&record, "epochs_since_finality")],
        [1.0, 2.0]
    );
}

#[test]
fn finality_stops_without_two_thirds_and_returns_with_them() {
    let lag = |percent: u32| {
        let outage = format!(
            r#"interventions=[(at: "50 s", change: Kill(Stake(share: "{percent} %"))), (at: "290 s", change: Restore(All))]"#
        );
        let record = with_epochs(&["run.blocks=40", &outage]);
        assert!(
            measured(&record)
                .iter()
                .all(|(block, _)| block.is_stale() || block.final_quantiles_ns[0].is_some())
        );
        (metric(&record, "epochs_since_finality"), sentence(&record))
    };
    // The outage lasts five epochs. Epochs this short can also miss a justification for lack of a block.
    let ((minor, _), (major, said)) = (lag(10), lag(45));
    assert_within(minor, 2.0, 4.0);
    assert_within(major, 7.0, 9.0);
    assert!(said.contains("Finality fell behind"), "{said}");
}

#[test]
fn outputs_say_which_finality_a_run_has() {
    assert!(sentence(&with_epochs(&["run.blocks=2"])).contains("beyond the end of the run"));
    assert!(sentence(&run(&["run.blocks=2"])).contains("single-slot"));
}

#[test]
fn a_run_that_waits_for_finality_measures_whole_epochs_unless_the_length_is_written() {
    let text = r#"(version: 2, answer: "rollup_final_p50_ms", rollups: [Fleet()])"#;
    let length = |set: &[&str]| {
        let scenario = parse(text, set).expect("a scenario");
        (scenario.base.run.blocks, scenario.warnings.iter().any(|warning| warning.path == "run.blocks"))
    };
    assert_eq!(length(&[]), (32, false));
    assert_eq!(length(&["chain.epochs.slots=4"]), (8, false));
    assert_eq!(length(&["chain.epochs.slots=48", r#"answer="final_p50_ms""#]), (48, false));
    assert_eq!(length(&["run.blocks=6"]), (6, true));
    let other_answer = r#"answer="soft_p50_ms""#;
    assert_eq!(length(&[other_answer]), (5, false));
    assert_eq!(length(&[other_answer, "chain.epochs.until_final=false"]), (5, false));
    for wait in [
        "chain.epochs.until_final=true",
        "execution.pipeline=AfterFinality",
        "execution.pipeline=AfterFinality()",
    ] {
        assert_eq!(length(&[other_answer, wait]), (32, false), "{wait}");
        assert_eq!(length(&[other_answer, wait, "run.blocks=6"]), (6, true), "{wait}");
    }
}

#[test]
fn a_node_of_a_small_network_verifies_as_long_as_one_of_a_large_network() {
    // A node's 2 of 64 subnets have 7,140 attestations, which take its four cores 1.8 s. With the 16 subnets that it has among
    // 16 nodes, they would take 14 s, and most would miss the aggregation at 8 s.
    let record = run(&["nodes.count=16", "consensus.committees=64", "chain.epochs=(slots: 4)"]);
    assert_within(metric(&record, "participation_share"), 0.99, 1.0);
}

#[test]
fn the_first_block_of_an_epoch_waits_for_the_transition() {
    let record = with_epochs(&["chain.epochs.transition=3 s"]);
    for (block, _) in measured(&record) {
        assert_eq!(
            block.verified_quantiles_ns[0] >= Some(1_000 * MS),
            block.slot % 4 == 0,
            "slot {}",
            block.slot
        );
    }
}

#[test]
fn aggregates_wait_for_the_clock_and_for_the_aggregation_of_their_committee() {
    let published = |aggregation: &str| {
        let record = with_epochs(&["run.blocks=2", aggregation]);
        measured(&record)[0].1.aggregated_ns.expect("aggregates") as f64 / 1e6 - 8_000.0
    };
    assert_eq!(published("chain.attestations.aggregation=0 s"), 0.0);
    // A committee has 200 members.
    assert_within(published("chain.attestations.aggregation=5 ms"), 999.0, 1_001.0);
}

#[test]
fn bundles_carry_the_bytes_of_individual_messages() {
    let received = |bundle: &str| {
        let record = with_epochs(&["run.blocks=2", "network.gossip=Flood", bundle]);
        let received_bytes = |kind: MessageKind| {
            record.nodes.iter().map(|node| node.received_bytes[kind as usize]).sum::<u64>()
        };
        received_bytes(MessageKind::Aggregate) as f64 / (40 * record.slots.len()) as f64
    };
    // Two committees with 16 aggregators, 500 B and a bitfield of 25 B. A flood delivers 5 to 9 copies with 10 peers.
    for bundle in ["chain.attestations.bundle=0 B", "chain.attestations.bundle=20 kB"] {
        assert_within(received(bundle) / (32.0 * 525.0), 5.0, 9.1);
    }
}

#[test]
fn a_rollup_is_final_when_its_batch_is_final_on_the_l1() {
    let record = with_epochs(&[
        "run.blocks=12",
        r#"rollups=[Fleet(preset: "op-like", demand: (rate: "1 tx/s", accounts: 40), batch: (max_delay: "10 s"))]"#,
    ]);
    // Two to three epochs of 48 s.
    assert_within(
        metric(&record, "rollup_final_p50_ms") - metric(&record, "posted_p50_ms"),
        90_000.0,
        144_000.0,
    );
}
