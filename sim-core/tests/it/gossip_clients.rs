//! Gossipsub as clients run it: meshes, requests, send queues, batch publishing, validation, and chunks that are pulled.

use crate::net_transport::resolved;
use sim_core::{RunRecord, Simulation};
use sim_model::net::message::MessageKind;
use sim_model::records::record::NodeRecord;

const GO: &str = r#"network.connections.clients={"go-libp2p": 1}"#;
const RUST: &str = r#"network.connections.clients={"rust-libp2p": 1}"#;

/// One message among 60 nodes with 30 peers each, on links of 20 Mbit/s.
fn run(set: &[&str]) -> RunRecord {
    let text = r#"(version: 2, base: "broadcast", run: (blocks: 1, warm_up: 0),
        nodes: (count: 60, regions: "ethereum-2026", hardware: { "own": (up: "20 Mbit/s", down: "100 Mbit/s", cores: 1) }),
        network: (links: MaxMin, connections: (transport: Quic), topology: RandomRegular(degree: 30), gossip: Gossipsub()),
        consensus: Broadcast(payload: "1 MB", interval: "5 min"))"#;
    let mut simulation = Simulation::of(resolved(text, set).unwrap().base).unwrap();
    simulation.run().unwrap();
    let record = simulation.finish();
    assert!(record.node_blocks.iter().all(|row| row.arrived_ns.is_some()), "{set:?}");
    record
}

/// Copies of the message that the mean node has received.
fn copies(record: &RunRecord) -> f64 {
    record.nodes.iter().map(|node| node.received_bytes[MessageKind::Block as usize]).sum::<u64>() as f64
        / 59e6
}

fn last_ms(record: &RunRecord) -> u64 {
    (record.node_blocks.iter().filter_map(|row| row.arrived_ns).max().unwrap()
        - record.blocks[0].published_ns)
        / 1_000_000
}

#[test]
fn lighthouse_has_a_smaller_mesh() {
    let degree = |set: &str| run(&[set, "consensus.payload=1 kB"]).mesh.unwrap().mean_degree().unwrap();
    let (go, lighthouse) = (degree(GO), degree(r#"network.connections.clients={"lighthouse": 1}"#));
    assert!((7.5..=8.0).contains(&go) && (4.5..=5.0).contains(&lighthouse), "{go}, {lighthouse}");
}

#[test]
fn go_requests_from_every_announcer_and_rust_from_one_in_three_seconds() {
    let [go, rust] = [GO, RUST].map(|clients| run(&[clients]));
    let requests = |record: &RunRecord| record.mesh.unwrap().to_beyond;
    let most = 59 * (last_ms(&rust) / 3_000 + 1);
    assert!(
        (1..=most).contains(&requests(&rust)) && requests(&go) > most,
        "{}, {}, {most}",
        requests(&rust),
        requests(&go)
    );
}

#[test]
fn rust_drops_the_copies_that_its_transport_has_not_accepted() {
    let sent = |clients: &str, transport: &str, gossip: &str| {
        let transport = format!("network.connections.transport={transport}");
        let record = run(&[clients, "network.protocols.Block=Chunks(chunks: 16)", &transport, gossip]);
        let total = |bytes: fn(&NodeRecord) -> u64| record.nodes.iter().map(bytes).sum::<u64>();
        let sent = total(|node| node.sent_bytes[MessageKind::Block as usize]);
        assert_eq!(sent, total(|node| node.received_bytes[MessageKind::Block as usize]));
        record.mesh.unwrap().cancelled
    };
    // Without IDONTWANT, only expiry cancels copies. yamux accepts a quarter of the message at once, and quinn all of it.
    let [go, yamux, quinn] = [(GO, "Tcp"), (RUST, "Tcp"), (RUST, "Quic")]
        .map(|(clients, transport)| sent(clients, transport, "network.gossip.idontwant=false"));
    assert!(go == 0 && yamux > 100 && quinn == 0, "{go}, {yamux}, {quinn}");
}

#[test]
fn batch_publishing_gets_every_chunk_out_with_the_first_copy() {
    // The publisher's eight copies take 3.2 s, and without a batch the last chunk leaves it last.
    let set = [
        "network.protocols.Block=Chunks(chunks: 32)",
        "network.gossip=Gossipsub(lazy: 0, idontwant: false)",
        "network.latency=uniform-100ms",
        "network.latency_scale=0.1",
        "nodes.regions=even",
    ];
    let fast = r#"nodes.hardware={"own": (up: "20 Mbit/s", down: "1 Gbit/s", cores: 1), "fast": (share: 59, up: "1 Gbit/s", down: "1 Gbit/s", cores: 1)}"#;
    let slow_publisher = [fast, r#"nodes.stake=ByHardware({"own": 1, "fast": 0})"#];
    let [go, rust] =
        [GO, RUST].map(|clients| last_ms(&run(&[&set[..], &slow_publisher, &[clients]].concat())));
    assert!(go < 2_400 && rust > 3_200, "{go}, {rust}");
}

#[test]
fn pulled_chunks_arrive_about_once_and_sooner() {
    let [pushed, pulled, patient] = [
        "Chunks(chunks: 32)",
        "Chunks(chunks: 32, push: 2)",
        r#"Chunks(chunks: 32, push: 0, timeout: "1 min")"#,
    ]
    .map(|chunks| run(&[GO, &format!("network.protocols.Block={chunks}")]));
    // Each chunk carries a proof of five hashes.
    assert_eq!(copies(&patient), 1.0 + 32.0 * 160.0 / 1e6);
    assert!(
        copies(&pulled) < 0.6 * copies(&pushed) && last_ms(&pulled) < last_ms(&pushed),
        "{}, {}",
        copies(&pulled),
        copies(&pushed)
    );
}

#[test]
fn a_node_fetches_the_block_whose_chunks_expired_while_it_paused() {
    let text = r#"(version: 2, base: "ideal-ethereum", seed: 1, run: (blocks: 6, warm_up: 0), nodes: (count: 40, stake: Equal),
        chain: (gas_limit: "1 Mgas"), workload: Fill(Calldata), host: (pause: "300 ms", pause_every: "2 s"),
        network: (protocols: { "Block": Chunks(push: 0) }))"#;
    let mut simulation = Simulation::of(resolved(text, &[]).unwrap().base).unwrap();
    simulation.run().unwrap();
    let record = simulation.finish();
    // No later block names a stale one, so a node that missed it never asks for it.
    let delays_ns: Vec<u64> = (record.node_blocks.iter())
        .map(|row| (row, &record.blocks[row.block as usize]))
        .filter(|(_, block)| block.measured && block.canonical)
        .filter_map(|(row, block)| Some(row.verified_ns? - block.slot_start_ns))
        .collect();
    let canonical = record.blocks.iter().filter(|block| block.measured && block.canonical).count();
    assert_eq!(delays_ns.len(), 40 * canonical);
    assert!(delays_ns.iter().any(|delay| *delay > 12_000_000_000), "no node had to wait for the next block");
}
