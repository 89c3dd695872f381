//! The longest chain: how many blocks become stale.

use crate::common::assert_partition_invariant;
use sim_core::{Changes, Library, RunRecord, Scenario, Simulation};
use std::path::Path;

fn run(slot: &str, rules: &str) -> RunRecord {
    let text = format!(
        "(version: 1, seed: 2, run: (blocks: 3000, warm_up: 0), nodes: (count: 30, regions: \"even\", stake: Equal, \
         hardware: {{ \"fast\": (up: \"1000 Gbit/s\", down: \"1000 Gbit/s\", cores: 8) }}), network: (latency: \
         \"uniform-100ms\", jitter: Off, links: Fifo, connections: (), topology: FullMesh, gossip: Flood, forward: \
         AfterHeaderCheck(check: \"0 ms\")), chain: (slot: \"{slot}\"), consensus: Nakamoto({rules}), workload: Empty)"
    );
    let scenario = Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default());
    let mut simulation =
        Simulation::of(scenario.unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

#[test]
fn as_many_blocks_are_lost_as_are_found_while_another_is_under_way() {
    for (slot, interval_s) in [("2 s", 2.0), ("10 s", 10.0)] {
        let record = run(slot, "confirmations: 6");
        let lost = record.blocks.iter().filter(|b| !b.canonical).count() as f64;
        let canonical = record.blocks.len() as f64 - lost;
        // While a block is in flight for 0.1 s, the 29 others find one with probability 0.1 / interval * 29/30: the chain
        // grows once in interval + delay.
        let share = 0.1 * 29.0 / 30.0 / interval_s;
        let expected = record.blocks.len() as f64 * share / (1.0 + share);
        let deviation = expected.sqrt();
        assert!((lost - expected).abs() < 3.5 * deviation, "{slot}: {lost} lost, {expected} expected");
        let settled = record.blocks.iter().filter(|b| b.canonical && b.final_quantiles_ns[3].is_some());
        assert!(settled.count() as f64 >= canonical - 7.0);
    }
}

#[test]
fn what_is_lost_is_named_once_by_the_next_block_that_may() {
    let record = run("4 s", "uncles: 2");
    let lost: Vec<_> = record.blocks.iter().filter(|b| !b.canonical).collect();
    let named = lost.iter().filter(|b| b.uncle).count();
    // No block names a stale block whose parent is stale too, or one that the run's last blocks leave behind.
    assert!(
        lost.len() > 40 && named + 4 >= lost.len() && named < record.blocks.len(),
        "{named} of {}",
        lost.len()
    );
    assert!(record.blocks.iter().all(|b| !(b.canonical && b.uncle)));
    let without = run("4 s", "");
    assert!(without.blocks.iter().all(|b| !b.uncle));
    assert!(
        without.node_blocks == record.node_blocks && without.nodes == record.nodes,
        "uncles change nothing else"
    );
}

#[test]
fn neither_partitions_nor_an_outage_are_a_problem() {
    for seed in 1..8 {
        let text = format!(
            "(version: 1, seed: {seed}, run: (blocks: 12, warm_up: 1), nodes: (count: 30), chain: (slot: \
             \"4 s\"), consensus: Nakamoto(confirmations: 3), workload: Users(rate: \"10 tx/s\", accounts: 100), interventions: \
             [(at: \"10 s\", change: Kill(Region(\"us-east-1\"))), (at: \"25 s\", change: Restore(All))])"
        );
        let scenario = Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default());
        assert_partition_invariant(scenario.unwrap_or_else(|e| panic!("{e}")).base);
    }
}
