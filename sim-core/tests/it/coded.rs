//! Erasure-coded chunks over two hops: who sends how much, and how long it takes.

use sim_core::{Changes, Library, RunRecord, Scenario, Simulation};
use sim_model::net::message::MessageKind;
use std::path::Path;

const NODES: usize = 11;

fn run(payload: &str, more: &str) -> RunRecord {
    let text = format!(
        "(version: 2, base: \"broadcast\", seed: 2, run: (blocks: 6, warm_up: 0), nodes: (count: {NODES}, regions: \"even\", \
         hardware: {{ \"same\": (up: \"100 Mbit/s\", down: \"100 Mbit/s\", cores: 4) }}), network: (links: Fifo, latency: \
         \"uniform-100ms\", jitter: Off, topology: RandomRegular(degree: 4), gossip: Coded(redundancy: 2)), consensus: \
         Broadcast(payload: \"{payload}\"){more})"
    );
    finished(&text)
}

fn finished(text: &str) -> RunRecord {
    let scenario = Scenario::parse(text, Path::new("a.ron"), &Library::default(), &Changes::default());
    let mut simulation =
        Simulation::of(scenario.unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

#[test]
fn everybody_sends_about_as_much_as_the_publisher_and_two_hops_are_enough() {
    let record = run("1 MB", "");
    // Ten chunks of 200 kB: the publisher sends each once, and each is forwarded to the nine others.
    let sent: u64 = record.nodes.iter().map(|n| n.sent_bytes[MessageKind::Block as usize]).sum();
    assert_eq!(sent, 6 * (10 * 200_000 + 10 * 9 * 200_000));
    for block in &record.blocks {
        // A chunk takes 16 ms on a link. Five are needed: the fifth leaves after 80 ms at the earliest.
        let [half, _, _, last] = block.arrival_quantiles_ns.map(|ns| ns.expect("it came") as f64 / 1e6);
        assert!(half > 200.0 + 5.0 * 16.0 && last < 200.0 + 19.0 * 16.0 + 1.0, "{half} {last}");
    }
    for row in &record.node_blocks {
        let start = record.blocks[row.block as usize].slot_start_ns;
        assert_eq!(row.to_verified.total_ns(), row.arrived_ns.expect("it came") - start, "{row:?}");
    }
}

#[test]
fn nobody_waits_for_datagrams_of_a_time_when_lines_were_slow() {
    const SECOND: u64 = 1_000_000_000;
    // The payload of slot 2 is revealed at 28 s. The links recover before the next block, or only after its payload.
    for (seed, repair_s) in [1, 2, 3].into_iter().flat_map(|seed| [(seed, 35), (seed, 47)]) {
        let text = format!(
            "(version: 2, host: None, base: \"ideal-ethereum\", seed: {seed}, run: (blocks: 8, warm_up: 1), nodes: (count: 60, stake: \
             ByHardware({{\"datacenter\": 0, \"home-staker\": 1}})), network: (protocols: (Payload: Coded(redundancy: 2))), \
             consensus: Slots(payload: Later(block: \"100 kB\", reveal: \"4 s\")), execution: (pipeline: AfterVoting), \
             workload: Users(rate: \"20 tx/s\"), interventions: [(at: \"27 s\", change: Bandwidth(factor: 0.003, of: \
             All)), (at: \"{repair_s} s\", change: Bandwidth(factor: 1, of: All))])"
        );
        let blocks = finished(&text).blocks;
        // On working links, a payload reaches all nodes in a quarter of a second.
        for block in &blocks {
            let free_ns = (block.slot_start_ns + 4 * SECOND).max(repair_s * SECOND);
            let last_ns = block.slot_start_ns + block.arrival_quantiles_ns[3].expect("it came");
            assert!(last_ns < free_ns + SECOND / 2, "seed {seed}, slot {}: {last_ns}", block.slot);
        }
        assert!(repair_s > 36 || blocks.iter().all(|block| block.canonical), "seed {seed}");
    }
}

#[test]
fn a_small_item_takes_two_latencies() {
    let record = run("500 B", "");
    for block in &record.blocks {
        let last = block.arrival_quantiles_ns[3].expect("it came") as f64 / 1e6;
        assert!((200.0..202.0).contains(&last), "{last}");
    }
}

#[test]
fn half_of_the_nodes_can_be_missing() {
    let kill = |node: usize| format!("(at: \"1 s\", change: Kill(Node({node})))");
    let some: Vec<String> = (0..4).map(kill).collect();
    let record = run("1 MB", &format!(", interventions: [{}]", some.join(", ")));
    let up = record.blocks.iter().filter(|b| b.slot_start_ns > 1_000_000_000);
    let (mut all, mut reached) = (0, 0);
    for block in up {
        all += 1;
        reached += u32::from(block.arrival_quantiles_ns[0].is_some());
    }
    assert!(all > 1 && reached == all, "{reached} of {all}");
}

#[test]
fn who_lacks_parts_asks_for_them_and_the_way_still_adds_up() {
    let run = |repair: &str| {
        let text = format!(
            "(version: 2, base: \"broadcast\", seed: 5, run: (blocks: 12, warm_up: 0), nodes: (count: 120, stake: Zipf(1)), network: \
             (links: Fifo, gossip: Coded(redundancy: 1.2, by_stake: true, set: 8, part: \"1 kB\", fan_out: 10{repair})), consensus: \
             Broadcast(payload: \"64 kB\", interval: \"2 s\"), interventions: [(at: \"1 s\", change: Kill(Region(\"us-east-1\")))])"
        );
        finished(&text)
    };
    let [lost, repaired] = ["", ", repair: \"100 ms\""].map(run);
    let there = |record: &RunRecord| record.node_blocks.iter().filter(|row| row.arrived_ns.is_some()).count();
    assert!(there(&repaired) > there(&lost), "{} {}", there(&repaired), there(&lost));
    for row in repaired.node_blocks.iter().filter(|row| row.arrived_ns.is_some()) {
        let start = repaired.blocks[row.block as usize].slot_start_ns;
        assert_eq!(row.to_verified.total_ns(), row.arrived_ns.expect("filtered") - start, "{row:?}");
    }
}
