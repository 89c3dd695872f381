//! Items in chunks and columns: times by hand, and who downloads how much.

use sim_core::{Changes, Library, RunRecord, Scenario, Simulation};
use sim_model::net::message::MessageKind;
use std::path::Path;

fn parse(network: &str, nodes: u32, consensus: &str) -> Result<Scenario, String> {
    let text = format!(
        "(version: 2, base: \"broadcast\", seed: 2, run: (blocks: 3, warm_up: 0), nodes: (count: {nodes}, regions: \"even\", \
         hardware: {{ \"same\": (up: \"100 Mbit/s\", down: \"100 Mbit/s\", cores: 4) }}), network: (latency: \
         \"uniform-100ms\", jitter: Off, links: Fifo, connections: (), {network}), consensus: {consensus})"
    );
    let scenario = Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default());
    scenario.map_err(|error| error.to_string())
}

const MEGABYTE: &str = "Broadcast(payload: \"1 MB\", interval: \"20 s\")";

fn run(network: &str, nodes: u32) -> RunRecord {
    let scenario = parse(network, nodes, MEGABYTE).unwrap_or_else(|e| panic!("{e}"));
    let mut simulation = Simulation::of(scenario.base).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

fn last_ms(record: &RunRecord) -> Vec<u64> {
    record.blocks.iter().map(|block| block.arrival_quantiles_ns[3].expect("it came") / 1_000_000).collect()
}

#[test]
fn chunks_cost_an_item_once_on_a_line_and_not_once_a_hop() {
    // A ring of eight: the last node is four hops away.
    let ring = "topology: RandomRegular(degree: 2)";
    // 80 ms and 100 ms each hop, from the neighbour that is sent it first.
    assert_eq!(last_ms(&run(&format!("{ring}, gossip: Flood"), 8)), [720; 3]);
    // Ten chunks to both neighbours: the last leaves after 19 times 8 ms, and takes 8 ms and 100 ms each further hop.
    let chunks = format!("{ring}, gossip: Chunks(chunks: 10, over: Flood)");
    assert_eq!(last_ms(&run(&chunks, 8)), [152 + 3 * 8 + 400; 3]);
}

#[test]
fn a_chunk_carries_its_branch_of_the_merkle_tree() {
    for (chunks, hashes) in [(10, 4), (64, 6)] {
        let record = run(&format!("topology: FullMesh, gossip: Chunks(chunks: {chunks}, over: Flood)"), 2);
        let sent: u64 = record.nodes.iter().map(|node| node.sent_bytes[MessageKind::Block as usize]).sum();
        assert_eq!(sent, 3 * (1_000_000 + chunks * hashes * 32));
    }
}

#[test]
fn a_node_decodes_one_item_after_the_other() {
    let last_ms = |decode: &str| {
        let network = format!("topology: FullMesh, bandwidth: \"100x\", gossip: Coded(decode: \"{decode}\")");
        let scenario = parse(&network, 10, "Broadcast(payload: \"1 MB\", interval: \"2 s\")").unwrap();
        let mut simulation = Simulation::of(scenario.base).expect("a sound model");
        simulation.run().expect("it runs");
        last_ms(&simulation.finish())
    };
    // Each item takes 100 ms longer than there is until the next.
    for ((slow, free), more) in last_ms("2.1 s").into_iter().zip(last_ms("0 s")).zip([2_100, 2_200, 2_300]) {
        // The first relay differs from item to item: 2.5 MB take 2 ms on a link.
        assert!((slow - free).abs_diff(more) <= 3, "{slow} {free}");
    }
}

#[test]
fn chunks_that_wait_long_for_a_slow_line_are_not_forgotten() {
    // Chunks are queued for longer than the mesh remembers items.
    let gossip = "topology: RandomRegular(degree: 10), gossip: Chunks(), bandwidth: \"0.1x\"";
    let consensus = "Broadcast(payload: \"2 MB\", interval: \"60 s\")";
    let scenario = parse(gossip, 60, consensus).unwrap_or_else(|e| panic!("{e}"));
    let mut simulation = Simulation::of(scenario.base).expect("a sound model");
    simulation.run().expect("it runs");
    for ms in last_ms(&simulation.finish()) {
        assert!(ms > 10_000, "{ms}");
    }
}

#[test]
fn with_code_among_the_chunks_the_first_ones_are_enough() {
    let full = "topology: FullMesh, gossip: Chunks(chunks: 16, needed: ";
    let [all, half] = [16, 8].map(|needed| run(&format!("{full}{needed}, over: Gossipsub)"), 40));
    // Twice as much to send, and yet nobody waits for the last chunk.
    let sent = |record: &RunRecord| -> u64 {
        record.nodes.iter().map(|node| node.sent_bytes[MessageKind::Block as usize]).sum()
    };
    assert!(sent(&half) > sent(&all) * 3 / 2, "{} {}", sent(&half), sent(&all));
    for row in &half.node_blocks {
        let start = half.blocks[row.block as usize].slot_start_ns;
        assert_eq!(row.to_verified.total_ns(), row.arrived_ns.expect("it came") - start);
    }
}

#[test]
fn who_samples_columns_downloads_a_part() {
    let columns = |custody: u32| {
        let gossip = format!("gossip: Columns(columns: 64, custody: {custody}, over: Flood)");
        let record = run(&format!("topology: RandomRegular(degree: 20), {gossip}"), 100);
        let received = record.nodes.iter().map(|node| node.received_bytes[MessageKind::Block as usize]);
        let in_vain: u64 = record.nodes.iter().map(|node| node.duplicates).sum();
        // First copies only: columns of 31,250 bytes.
        (received.sum::<u64>() - in_vain * 31_250) / 31_250
    };
    // 99 nodes each time, and the publisher keeps what it made.
    assert_eq!(columns(4), 3 * 99 * 4);
    assert_eq!(columns(16), 3 * 99 * 16);
}

#[test]
fn what_cannot_work_is_refused_with_its_reason() {
    let refused =
        |network: &str, consensus: &str| parse(network, 100, consensus).map(|_| ()).expect_err(network);
    let few = refused("gossip: Coded(redundancy: 0.9)", MEGABYTE);
    assert!(few.contains("0.9 times the size is less than is needed"), "{few}");
    let wide = refused("gossip: Coded(fan_out: 200)", MEGABYTE);
    assert!(wide.contains("200 others in a network of 100"), "{wide}");
    let blind = refused("gossip: Columns(custody: 8)", "Slots(committees: 1)");
    assert!(blind.contains("are too few to reconstruct one") && blind.contains("custody: 64"), "{blind}");
    let votes = refused("protocols: { \"Votes\": Columns() }", MEGABYTE);
    assert!(votes.contains("columns are for blocks and payloads"), "{votes}");
    let over = refused("gossip: Chunks(over: Coded())", MEGABYTE);
    assert!(over.contains("network.gossip.over") && over.contains("Gossipsub"), "{over}");
    let more = refused("gossip: Chunks(chunks: 10, needed: 11)", MEGABYTE);
    assert!(more.contains("network.gossip.needed"), "{more}");
}

#[test]
fn a_large_payload_is_faster_in_parts() {
    let p95 = |gossip: &str| {
        let text = format!(
            "(version: 2, base: \"ideal-ethereum\", seed: 3, run: (blocks: 4, warm_up: 0), nodes: (count: 150, stake: ByHardware({{ \
             \"datacenter\": 1, \"home-staker\": 0 }})), network: (gossip: {gossip}), consensus: Broadcast(payload: \"2 MB\", interval: \
             \"2 min\"), workload: Empty)"
        );
        let scenario = Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default());
        let mut simulation =
            Simulation::of(scenario.unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
        simulation.run().expect("it runs");
        let record = simulation.finish();
        let last = record.blocks.iter().map(|block| block.arrival_quantiles_ns[2].expect("it came"));
        last.sum::<u64>() / 4_000_000
    };
    // Chunks are forwarded before the whole has arrived, and a node's columns are an eighth of the payload. These still cross a
    // mesh, to which the publisher sends several copies, whereas an erasure-coded chunk is sent once and takes two hops.
    let ways = ["Gossipsub()", "Chunks()", "Columns()", "Coded(redundancy: 2)"].map(p95);
    assert!(ways.is_sorted_by(|a, b| a > b), "{ways:?}");
}
