//! Items that are announced first: times and bytes by hand, and what happens when nobody answers.

use crate::net_transport;
use sim_core::{Changes, Library, RunRecord, Scenario, Simulation};
use sim_model::net::message::MessageKind;
use sim_model::records::record::NodeBlockRecord;
use std::path::Path;

const NODES: u64 = 11;

fn run(gossip: &str, more: &str) -> RunRecord {
    let text = format!(
        "(version: 2, base: \"broadcast\", seed: 2, run: (blocks: 3, warm_up: 0), nodes: (count: {NODES}, regions: \"even\", \
         hardware: {{ \"same\": (up: \"100 Mbit/s\", down: \"100 Mbit/s\", cores: 4) }}), network: (latency: \
         \"uniform-100ms\", jitter: Off, links: Fifo, connections: (), topology: FullMesh, gossip: {gossip}), consensus: \
         Broadcast(payload: \"1 MB\", interval: \"20 s\"){more})"
    );
    let scenario = Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default());
    let mut simulation =
        Simulation::of(scenario.unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

fn sent(record: &RunRecord) -> u64 {
    record.nodes.iter().map(|node| node.sent_bytes[MessageKind::Block as usize]).sum()
}

/// The first and the last arrival at the other nodes, ms.
fn first_and_last(record: &RunRecord, block: usize) -> (u64, u64) {
    let rows = record.node_blocks.iter().filter(|row| row.block as usize == block && row.hops > 0);
    let start = record.blocks[block].slot_start_ns;
    let ms = |row: &NodeBlockRecord| (row.arrived_ns.unwrap_or(0) - start) / 1_000_000;
    let all: Vec<u64> = rows.map(ms).collect();
    (all.iter().copied().min().unwrap_or(0), all.iter().copied().max().unwrap_or(0))
}

#[test]
fn everybody_asks_and_gets_one_copy() {
    let record = run("Announce()", "");
    assert_eq!(sent(&record), 3 * (NODES - 1) * 1_000_000);
    for block in 0..3 {
        // Announcement, request and item: three delays of 100 ms; copies leave the publisher one by one, 80 ms each.
        assert_eq!(first_and_last(&record, block), (380, 300 + 800));
    }
}

#[test]
fn some_get_it_at_once() {
    let record = run("Announce(push: SquareRoot)", "");
    // Each receiver also sends it to three, which may have it by then.
    let copies = sent(&record) / 3_000_000;
    assert!(copies > NODES - 1 && copies < 4 * NODES, "{copies}");
    // Three of ten, the square root rounded down, one hop away.
    assert_eq!(first_and_last(&record, 0).0, 180);
}

#[test]
fn compact_blocks_save_bytes_and_cost_who_lacks_transactions_a_round_trip() {
    let compact =
        |lacking: u32| run(&format!("Announce(sketch: 0.05, lacking: {lacking}, missing: 0.1)"), "");
    let (none, all) = (compact(0), compact(1));
    assert_eq!(sent(&none), 3 * (NODES - 1) * 50_000);
    assert_eq!(first_and_last(&none, 1), (304, 340));
    assert_eq!(sent(&all), 3 * (NODES - 1) * 150_000);
    // The first of them has 50 kB after 304 ms, asks, and gets 100 kB in 8 ms.
    assert_eq!(first_and_last(&all, 1).0, 304 + 200 + 8);
    for record in [none, all] {
        for row in &record.node_blocks {
            let start = record.blocks[row.block as usize].slot_start_ns;
            assert_eq!(row.to_verified.total_ns(), row.arrived_ns.expect("it came") - start, "{row:?}");
        }
    }
}

#[test]
fn with_compact_blocks_nodes_choose_the_neighbour_that_brought_the_last_block() {
    let text = r#"(version: 2, base: "broadcast", run: (blocks: 3, warm_up: 0), nodes: (count: 11, regions: "even", stake: Given([1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0])),
        network: (links: Fifo, latency: "uniform-100ms", jitter: Off, topology: FullMesh, gossip: Announce(push: Chosen(2), lacking: 0)),
        consensus: Broadcast(payload: "10 kB", interval: "20 s"))"#;
    let mut simulation = Simulation::of(net_transport::resolved(text, &[]).unwrap().base).unwrap();
    simulation.run().unwrap();
    let record = simulation.finish();
    // A node that had to ask the only publisher, which takes three delays of 100 ms, is sent its next block at once.
    let asked = |block: u32| {
        let late = record.node_blocks.iter().filter(|row| row.block == block && row.hops == 1);
        late.filter(|row| row.arrived_ns.unwrap() - record.blocks[block as usize].slot_start_ns > 250_000_000)
            .count()
    };
    assert!(asked(0) > 0 && asked(1) == 0, "{}, {}", asked(0), asked(1));
}

#[test]
fn who_gets_no_answer_asks_another_and_the_run_ends_if_nobody_has_it() {
    let publisher = run("Announce()", "").blocks[1].proposer;
    let fails = |at: &str| {
        let kill = format!(", interventions: [(at: \"{at}\", change: Kill(Node({publisher})))]");
        let record = run("Announce(timeout: \"1 s\")", &kill);
        let start = record.blocks[1].slot_start_ns;
        let rows = record.node_blocks.iter().filter(|row| row.block == 1 && row.node != publisher);
        rows.map(|row| row.arrived_ns.map(|at| (at - start) / 1_000_000)).collect::<Vec<_>>()
    };
    let start = run("Announce()", "").blocks[1].slot_start_ns / 1_000_000;
    // Three have it by then; the others ask them when the second is over.
    let some = fails(&format!("{} ms", start + 450));
    assert!(some.iter().all(Option::is_some), "{some:?}");
    assert!(some.iter().flatten().any(|ms| *ms > 1_100), "{some:?}");
    let none = fails(&format!("{} ms", start + 150));
    assert!(none.iter().all(Option::is_none), "{none:?}");
}

#[test]
fn a_node_that_completes_a_compact_block_long_after_the_others_passes_on_that_block() {
    // On these links the missing transactions take seconds, in which the next blocks appear.
    let text = r#"(version: 1, seed: 1, run: (blocks: 40, warm_up: 0), nodes: (count: 30, stake: Equal),
        network: (topology: RandomRegular(degree: 8), gossip: Announce(push: Chosen(3), compact: true), bandwidth: 0.03),
        chain: (slot: "10 s", gas_limit: "60 Mgas"), consensus: Nakamoto(confirmations: 6), workload: Fill(Calldata))"#;
    let scenario = Scenario::parse(text, Path::new("a.ron"), &Library::default(), &Changes::default());
    let mut simulation = Simulation::of(scenario.unwrap().base).unwrap();
    simulation.run().unwrap();
    let rows = simulation.finish().node_blocks;
    let received: Vec<_> = rows.iter().filter_map(|row| Some((row, row.sender?))).collect();
    assert!(received.len() > 1_000);
    for (row, sender) in received {
        let sender = rows.iter().find(|other| (other.block, other.node) == (row.block, sender)).unwrap();
        assert!(sender.arrived_ns.is_some() && sender.arrived_ns < row.arrived_ns, "{row:?}");
    }
}
