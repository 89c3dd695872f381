//! Rollups on an L1 whose blocks follow no clock.

use crate::common::assert_partition_invariant;
use crate::common::uniform::{
    from_the_start, median_ms, number, parse, run, run_text, scenario, warnings_of,
};
use sim_core::{RunRecord, summarise};

const FLEET: &str = r#"rollups=[Fleet(block: "250 ms", followers: 0, derivers: 1, proof: On(latency: "1 s", window: "0 s"),
    batch: (max_delay: "1 s", compression: 1), demand: (rate: "20 tx/s", accounts: 200, mix: { "transfer": 1 }))]"#;

/// From the moment at which each posted batch was due until the start of its slot, ns.
fn waits_ns(record: &RunRecord) -> Vec<u64> {
    let start_ns = |slot: u32| record.blocks.iter().find(|block| block.slot == slot).unwrap().slot_start_ns;
    record.rollups.batches.iter().filter_map(|batch| Some(start_ns(batch.slot?) - batch.due_ns)).collect()
}

#[track_caller]
fn assert_posted_once_and_in_order(record: &RunRecord) {
    let slots: Vec<u32> = record.rollups.batches.iter().map_while(|batch| batch.slot).collect();
    assert!(slots.is_sorted() && slots.len() >= 4, "{:?}", record.rollups.batches);
    let blobs = record.rollups.blob_blocks.iter().filter(|block| block.canonical).map(|block| block.blobs);
    assert_eq!(blobs.sum::<u32>() as usize, slots.len());
    let first = record.rollup_transactions().min_by_key(|tx| tx.submitted_ns).unwrap();
    let stages = [first.soft_ns, first.posted_ns, first.final_ns, first.proven_ns];
    assert!(stages[0].is_some() && stages.is_sorted() && !first.derived_ns.is_empty(), "{first:?}");
}

/// Three messages with their margin take 375 ms. A batch waits up to 100 ms for a poll, and up to 400 ms for the next slot.
#[test]
fn a_batch_reaches_the_first_leader_that_can_fetch_it() {
    let record = run(&[FLEET, "chain.slot=400 ms"]);
    assert_posted_once_and_in_order(&record);
    let waits_ns = waits_ns(&record);
    assert!(waits_ns.iter().all(|ns| (375_000_000..=875_000_000).contains(ns)), "{waits_ns:?}");
    assert!(
        !summarise(&record).warnings.iter().any(|warning| warning.message.contains("were measured until"))
    );
}

/// At 1 Mbit/s, a blob takes longer than two turns of a leader.
#[test]
fn a_slow_uplink_aims_further_ahead() {
    let slow = ["rollups.0.sequencer.up=1 Mbit/s", "rollups.0.batch.max_delay=3 s", "rollups.0.derivers=0"];
    let record = run(&[&[FLEET, "chain.slot=400 ms", "run.blocks=40"], &slow[..]].concat());
    assert!((1_400..2_400).contains(&median_ms(waits_ns(&record))), "{:?}", waits_ns(&record));
}

#[test]
fn batches_are_offered_again_after_absent_leaders_and_stale_blocks() {
    let absent = from_the_start([r#"Behave(of: Stake(share: "25 %"), proposes: false)"#]);
    for set in [&absent, "consensus=Nakamoto(confirmations: 3)"] {
        let model = scenario(&[FLEET, "chain.slot=400 ms", "run.blocks=40", set]).unwrap().base;
        let record = assert_partition_invariant(model);
        assert_posted_once_and_in_order(&record);
        assert!(
            record.rollup_transactions().all(|tx| tx.submitted_ns > 8_000_000_000 || tx.final_ns.is_some()),
            "{set}"
        );
    }
}

/// A view takes 200 ms instead of the planned 50 ms.
#[test]
fn users_keep_their_rate_beside_an_l1_that_is_slower_than_planned() {
    let record = run(&[FLEET, "run.blocks=60", "rollups.0.demand.rate=200 tx/s"]);
    // They load the L1 until its last measured slot, and stop within a planned slot of it.
    let last_ns = record.rollup_transactions().map(|tx| tx.submitted_ns).max().unwrap();
    assert!(
        last_ns > 10_000_000_000 && last_ns.abs_diff(record.submission_window_ns(0)[1]) < 60_000_000,
        "{last_ns}"
    );
    assert!(record.rollups.fleets[0].demand_until_ns.unwrap() - last_ns < 50_000_000);
    let summary = summarise(&record);
    assert!((170.0..230.0).contains(&number(&summary, "rollup_tx_per_second")));
    assert!(
        summary.warnings.iter().any(|warning| warning.message.contains("were measured until 3.20 s")),
        "{:?}",
        summary.warnings
    );
}

#[test]
fn the_fast_presets_carry_rollups() {
    for preset in ["monad", "bsc", "solana-alpenglow", "hotstuff"] {
        let text = format!(
            r#"(version: 2, base: "{preset}", run: (blocks: 24, warm_up: 0), nodes: (count: 21), network: (topology: FullMesh), workload: Empty)"#
        );
        assert!(warnings_of(&text, &[FLEET]).contains("no blobs of its own"));
        let record = assert_partition_invariant(parse(&text, &[FLEET]).unwrap().base);
        assert_posted_once_and_in_order(&record);
        assert_eq!(number(&summarise(&record), "rollup_served_share"), 1.0, "{preset}");
        let based = assert_partition_invariant(
            parse(&text, &[r#"rollups=[Fleet(preset: "based", demand: (rate: "20 tx/s"))]"#]).unwrap().base,
        );
        let early: Vec<_> =
            based.rollup_transactions().filter(|tx| tx.submitted_ns < 1_000_000_000).collect();
        assert!(!early.is_empty() && early.iter().all(|tx| tx.posted_ns.is_some()), "{preset}");
    }
}

/// A transaction travels for 100 ms, waits half a slot and the lead, and its block travels back. One node in ten is the leader itself.
#[test]
fn a_based_rollup_has_a_batch_in_every_block_of_a_leader_that_predicts_its_turn() {
    let fleet = r#"rollups=[Fleet(sequencing: Based(lead: "50 ms"), proof: Off, demand: (rate: "50 tx/s", accounts: 500, mix: { "transfer": 1 }))]"#;
    let waits_ns = |record: &RunRecord| -> Vec<u64> {
        record.rollup_transactions().filter_map(|tx| Some(tx.posted_ns? - tx.submitted_ns)).collect()
    };
    let record = run(&[fleet, "chain.slot=400 ms"]);
    assert!((400..470).contains(&median_ms(waits_ns(&record))), "{}", median_ms(waits_ns(&record)));
    assert!(record.rollups.batches.iter().filter(|batch| batch.slot.is_some()).count() >= 27);
    // With a longer lead, the parent arrives after the batch was built, so every other one is void.
    let early = run(&[fleet, "chain.slot=400 ms", "rollups.0.sequencing.lead=350 ms"]);
    assert_eq!(
        [&record, &early].map(|run| summarise(run)
            .warnings
            .iter()
            .any(|warning| warning.message.contains("had no effect"))),
        [false, true]
    );
    // The median wait for a block is ln 2 intervals, or 1.39 s. The two messages and the lead add 0.23 s.
    let mined = run(&[
        fleet,
        "consensus=Nakamoto(confirmations: 3)",
        "chain.slot=2 s",
        "run.blocks=300",
        "rollups.0.demand.rate=2 tx/s",
    ]);
    assert!((1_350..2_100).contains(&median_ms(waits_ns(&mined))), "{}", median_ms(waits_ns(&mined)));
}

#[test]
fn a_based_rollup_has_batches_after_timeouts_and_while_miners_are_ahead_of_the_plan() {
    let text = r#"(version: 1, seed: 5, run: (blocks: 40, warm_up: 0), network: (topology: FullMesh), workload: Empty,
        nodes: (count: 10, hardware: "datacenter", stake: Equal), chain: (slot: "1 s"), consensus: Voting(),
        rollups: [Fleet(sequencing: Based(lead: "100 ms"), proof: Off, demand: (rate: "20 tx/s", accounts: 400, mix: { "transfer": 1 }))])"#;
    let run = |set: &[&str]| run_text(text, set);
    let record = run(&[&from_the_start(["Behave(of: Nodes(share: 0.2), proposes: false)"])]);
    let posted: Vec<u32> = record.rollups.batches.iter().filter_map(|batch| batch.slot).collect();
    // These follow the views of absent leaders.
    assert!([4, 6, 10].iter().all(|slot| posted.contains(slot)), "{posted:?}");
    for seed in ["seed=1", "seed=2", "seed=3"] {
        let mined = run(&[
            seed,
            "consensus=Nakamoto(confirmations: 6)",
            "chain.slot=12 s",
            "run.blocks=25",
            "rollups.0.demand.rate=1 tx/s",
        ]);
        assert_eq!(mined.rollup_transactions().filter(|tx| tx.posted_ns.is_none()).count(), 0, "{seed}");
    }
}

#[test]
fn dropped_messages_of_the_l1_delay_batches_and_no_soft_confirmation() {
    let drops = from_the_start([r#"Behave(of: All, drops: "10 %")"#]);
    let [sound, lossy] =
        ["interventions=[]", &drops].map(|set| run(&[FLEET, "chain.slot=400 ms", "run.blocks=40", set]));
    let confirmed = |record: &RunRecord| {
        record.rollup_transactions().filter(|tx| tx.measured && tx.soft_ns.is_some()).count()
    };
    assert_eq!(confirmed(&lossy), confirmed(&sound));
    assert!(waits_ns(&lossy).iter().max() > waits_ns(&sound).iter().max());
}
