//! The health and the throughput that a snapshot shows, on chains that are written by hand.

use sim_core::{Changes, Library, Model, Scenario, Snapshot};
use sim_engine::simulation::snapshot::{
    BlockKey, BlockSummary, RecentHealth, SlotClock, SlotVotes, Standing, Throughput, slot_states,
};
use std::path::Path;
use std::sync::Arc;

const SLOT_NS: u64 = 2_000_000_000;

fn model() -> Model {
    let text = "(version: 2, base: \"ideal-ethereum\", nodes: (count: 40), run: (blocks: 30, warm_up: 0), \
                chain: (slot: \"2 s\", attest_by: \"1 s\"))";
    let read = Scenario::parse(text, Path::new("a.ron"), &Library::default(), &Changes::default());
    read.expect("a scenario").base
}

fn block(slot: u32, standing: Standing, final_ns: Option<u64>) -> Arc<BlockSummary> {
    Arc::new(BlockSummary {
        key: BlockKey { slot, proposer: 0 },
        slot_start_ns: SLOT_NS * u64::from(slot),
        published_ns: SLOT_NS * u64::from(slot) + 1,
        final_ns: [final_ns; 4],
        standing,
        missed_payload: false,
        gas_used: 10_000_000,
        transactions: 20,
        ..BlockSummary::default()
    })
}

#[test]
fn forks_missed_slots_late_votes_and_stalled_finality_are_counted() {
    use Standing::{Canonical, Stale};
    let mut blocks = vec![block(1, Canonical, Some(900_000_000)), block(2, Canonical, Some(900_000_000))];
    blocks.extend([block(3, Stale, None), block(4, Canonical, None), block(6, Canonical, None)]);
    let snapshot = Snapshot {
        now_ns: SLOT_NS * 9 + 5,
        blocks,
        votes: Arc::new(vec![SlotVotes { due: 40, timely: 30 }; 8]),
        ..Snapshot::default()
    };
    let slots = slot_states(&snapshot, &model());
    assert_eq!(slots.iter().map(|s| s.behind).collect::<Vec<_>>(), [0, 0, 1, 2, 3, 4, 5, 6]);
    assert_eq!(slots.iter().filter(|s| s.is_missed()).map(|s| s.slot).collect::<Vec<_>>(), [5, 7, 8]);
    let health = RecentHealth::now(&slots).expect("there are slots");
    assert_eq!(
        health,
        RecentHealth { slots: 8, missed: 3, stale: 1, late: 0.25, behind: 6, usually_behind: 0 }
    );
    assert!(health.is_stalled() && health.is_losing());
}

#[test]
fn under_epochs_finality_stalls_only_after_three_of_them() {
    let text = r#"(version: 2, base: "mainnet", run: (blocks: 30, warm_up: 0), chain: (slot: "2 s", epochs: (slots: 4)))"#;
    let read = Scenario::parse(text, Path::new("a.ron"), &Library::default(), &Changes::default());
    let model = read.expect("a scenario").base;
    let after = |over: u32| {
        let blocks = (1..=over).map(|slot| block(slot, Standing::Canonical, None)).collect();
        slot_states(
            &Snapshot { now_ns: SLOT_NS * u64::from(over + 1), blocks, ..Snapshot::default() },
            &model,
        )
    };
    let starts: Vec<u32> = after(9).iter().filter(|slot| slot.starts_epoch).map(|slot| slot.slot).collect();
    assert_eq!(starts, [4, 8]);
    assert_eq!(
        [12, 20].map(|over| RecentHealth::now(&after(over)).expect("slots").is_stalled()),
        [false, true]
    );
}

#[test]
fn what_is_on_abandoned_forks_carries_nothing_and_empty_slots_are_time() {
    let blocks = [1, 2, 3].map(|slot| block(slot, Standing::Canonical, None));
    let blocks = [&blocks[..], &[block(4, Standing::Stale, None), block(9, Standing::Open, None)]].concat();
    let rate = |now_ns: u64| {
        let snapshot = Snapshot { now_ns, blocks: blocks.clone(), ..Snapshot::default() };
        SlotClock::of(&snapshot, &model()).expect("a chain").measured_rate()
    };
    assert_eq!(rate(SLOT_NS * 6), Some(Throughput { gas: 3e6, transactions: 6.0 }));
    assert_eq!(rate(SLOT_NS * 6 - 1), Some(Throughput { gas: 3.75e6, transactions: 7.5 }));
    assert_eq!(rate(SLOT_NS), None);
    assert_eq!(rate(SLOT_NS * 100), Some(Throughput { gas: 0.5e6, transactions: 1.0 }));
}

#[test]
fn views_that_are_slower_than_their_pace_count_at_their_real_length() {
    let text = "(version: 2, base: \"hotstuff\", nodes: (count: 40), run: (blocks: 30, warm_up: 0), \
                chain: (slot: \"100 ms\"), consensus: Voting(pipelined: true, votes_to: NextLeader, recovers: true))";
    let read = Scenario::parse(text, Path::new("a.ron"), &Library::default(), &Changes::default());
    let model = read.expect("a scenario").base;
    // A view takes 2 s, and the fifth is in progress.
    let blocks = (1..=5).map(|slot| block(slot, Standing::Canonical, Some(1))).collect();
    let mut snapshot = Snapshot { now_ns: SLOT_NS * 5 + 1, blocks, ..Snapshot::default() };
    let gas = |snapshot: &Snapshot| Some(SlotClock::of(snapshot, &model)?.measured_rate()?.gas);
    assert_eq!(gas(&snapshot), Some(5e6));
    let health = RecentHealth::now(&slot_states(&snapshot, &model)).expect("there are views");
    assert_eq!((health.slots, health.missed, health.is_stalled(), health.is_losing()), (4, 0, false, false));
    // The chain halts for 8 s.
    snapshot.now_ns = SLOT_NS * 10;
    assert_eq!(gas(&snapshot), Some(2.5e6));
}
