//! Rotating-leader BFT: its times in closed form. `bft/replica/tests.rs` tests its rules under silence, partitions and random delays.

use crate::common::uniform::run_text;
use sim_core::RunRecord;
use sim_core::extension::conformance::check_consensus;

fn uniform(slot: &str, more: &str) -> RunRecord {
    run_text(
        &format!(
            "(version: 1, host: None, seed: 2, run: (blocks: 20, warm_up: 2), nodes: (count: 13, regions: \"even\", stake: Equal, hardware: \
         {{ \"fast\": (up: \"1000 Gbit/s\", down: \"1000 Gbit/s\", cores: 8) }}), network: (latency: \"uniform-100ms\", \
         jitter: Off, links: Fifo, connections: (), topology: FullMesh, gossip: Flood, forward: AfterHeaderCheck(check: \
         \"0 ms\")), chain: (slot: \"{slot}\"), consensus: Voting(pipelined: true, votes_to: NextLeader, recovers: true), \
         execution: (profile: \"trie-2026\"), workload: Empty{more})"
        ),
        &[],
    )
}

#[test]
fn a_block_takes_two_message_delays_and_is_final_after_five() {
    for (slot, between) in [("50 ms", 200), ("300 ms", 300)] {
        let record = uniform(slot, "");
        let starts: Vec<u64> = record.blocks.iter().map(|b| b.slot_start_ns / 1_000_000).collect();
        let measured: Vec<u64> = starts.windows(2).map(|pair| pair[1] - pair[0]).collect();
        let usual = measured.iter().filter(|ms| **ms == between).count();
        assert!(usual * 10 >= measured.len() * 9, "{slot}: {measured:?}");
        let finals: Vec<u64> =
            record.blocks.iter().filter_map(|b| Some(b.final_quantiles_ns[0]? / 1_000_000)).collect();
        let usual = finals.iter().filter(|ms| **ms == 2 * between + 100).count();
        assert!(finals.len() > 10 && usual * 10 >= finals.len() * 8, "{slot}: {finals:?}");
        // Half of the nodes know one block earlier that it was agreed on.
        let certified = record.blocks.iter().filter_map(|b| Some(b.certified_quantiles_ns[0]? / 1_000_000));
        let usual = certified.filter(|ms| *ms == between + 100).count();
        assert!(usual * 10 >= finals.len() * 8, "{slot}: {usual} of {}", finals.len());
        assert!(record.blocks.iter().all(|b| b.canonical || b.undecided && !b.measured));
    }
}

#[test]
fn a_failed_leader_costs_two_timeouts_and_no_block() {
    let record = uniform("300 ms", ", interventions: [(at: \"1 s\", change: Kill(Node(3)))]");
    let gaps: Vec<u64> =
        record.blocks.windows(2).map(|b| (b[1].slot_start_ns - b[0].slot_start_ns) / 1_000_000).collect();
    let long: Vec<u64> = gaps.iter().copied().filter(|ms| *ms > 700).collect();
    assert!(!long.is_empty(), "its turn never came: {gaps:?}");
    // Twice 1.2 s and the delay of the skip votes: for the votes that it should have collected, and for its own view.
    assert!(long.iter().all(|ms| (2_600..3_300).contains(ms)), "{gaps:?}");
    let lost: Vec<u32> = record
        .blocks
        .iter()
        .filter(|b| !b.canonical && (b.measured || !b.undecided))
        .map(|b| b.slot)
        .collect();
    assert!(lost.is_empty(), "lost: {lost:?}");
}

#[test]
fn the_parts_of_the_time_to_finality_add_up() {
    let record = run_text(
        "(version: 1, seed: 3, run: (blocks: 12, warm_up: 2), nodes: (count: 40), chain: (slot: \"1 s\"), consensus: Voting(pipelined: true, votes_to: NextLeader, recovers: true), \
         execution: (pipeline: Deferred(blocks: 3)), workload: Users(rate: \"50 tx/s\", accounts: 200))",
        &[],
    );
    let mut finals = 0;
    for row in &record.node_blocks {
        if let (Some(parts), Some(last)) = (row.to_final, row.final_ns) {
            assert_eq!(parts.total_ns(), last - record.blocks[row.block as usize].slot_start_ns, "{row:?}");
            finals += 1;
        }
    }
    assert!(finals > 200, "{finals}");
    assert!(record.transactions.iter().filter(|t| t.final_ns.is_some()).count() > 200);
}

#[test]
fn it_passes_the_conformance_suite_of_extensions() {
    for choice in [
        r#"Voting(pipelined: true, votes_to: NextLeader, timeout: "1 s", recovers: true)"#,
        r#"Voting(pipelined: true, votes_to: NextLeader, timeout: "1 s", recovers: false)"#,
    ] {
        check_consensus(choice).unwrap_or_else(|violation| panic!("{violation}"));
    }
}
