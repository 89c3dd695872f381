//! Each topic by a protocol of its own, and what an item's publisher sends directly to all nodes.

use crate::common::assert_partition_invariant;
use sim_core::{Changes, Library, RunRecord, Scenario, Simulation};
use sim_model::net::message::MessageKind;
use sim_model::records::record::BlockRecord;
use std::path::Path;

const NODES: usize = 11;

fn parse(text: &str) -> Result<Scenario, String> {
    let scenario = Scenario::parse(text, Path::new("a.ron"), &Library::default(), &Changes::default());
    scenario.map_err(|error| error.to_string())
}

fn run(text: &str) -> RunRecord {
    let mut simulation =
        Simulation::of(parse(text).unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

#[test]
fn who_sends_to_everybody_itself_needs_a_copy_for_each() {
    let record = run(&format!(
        "(version: 2, base: \"broadcast\", seed: 2, run: (blocks: 6, warm_up: 0), nodes: (count: {NODES}, regions: \"even\", \
         hardware: {{ \"same\": (up: \"100 Mbit/s\", down: \"100 Mbit/s\", cores: 4) }}), network: (latency: \
         \"uniform-100ms\", jitter: Off, links: Fifo, connections: (), topology: RandomRegular(degree: 4), gossip: Direct), \
         consensus: Broadcast(payload: \"1 MB\"))"
    ));
    let sent: u64 = record.nodes.iter().map(|n| n.sent_bytes[MessageKind::Block as usize]).sum();
    assert_eq!(sent, 6 * 10 * 1_000_000);
    for block in &record.blocks {
        // A copy takes 80 ms on the link: the fifth of ten reaches half of the nodes, the publisher included.
        let [half, _, _, last] = block.arrival_quantiles_ns.map(|ns| ns.expect("it came") / 1_000_000);
        assert_eq!((half, last), (100 + 5 * 80, 100 + 10 * 80));
    }
}

fn slots(network: &str) -> String {
    format!(
        "(version: 2, base: \"ideal-glamsterdam\", seed: 4, run: (blocks: 8, warm_up: 1), nodes: (count: 60), chain: \
         (gas_limit: \"60 Mgas\", sidecars: [(holds: AccessList)]), network: ({network}), consensus: \
         Slots(aggregate_by: \"6 s\", inclusion_lists: 16), workload: Fill(Calldata))"
    )
}

fn arrival(record: &RunRecord) -> u64 {
    let last = |block: &BlockRecord| block.arrival_quantiles_ns[2].expect("it came");
    record.blocks.iter().map(last).sum::<u64>() / record.blocks.len() as u64
}

#[test]
fn a_topic_can_spread_in_another_way_than_the_rest() {
    let plain = run(&slots(""));
    let coded = run(&slots("protocols: { \"Payload\": Coded(redundancy: 2) }"));
    // Payloads go faster, and votes as before.
    assert!(arrival(&coded) < arrival(&plain), "{} {}", arrival(&coded), arrival(&plain));
    let votes = |record: &RunRecord| record.blocks.iter().map(|b| b.votes_stake).collect::<Vec<_>>();
    assert_eq!(votes(&plain), votes(&coded));
    assert!(coded.mesh.is_some() && coded.digest != plain.digest);
    assert_partition_invariant(coded.model);
}

#[test]
fn a_topic_that_spreads_like_the_rest_changes_nothing() {
    let plain = run(&slots("gossip: Gossipsub()"));
    let same = run(&slots("gossip: Gossipsub(), protocols: { \"Votes\": Gossipsub(history_length: 6) }"));
    assert_eq!(plain.digest, same.digest);
    let spread =
        run(&slots("gossip: Flood, protocols: { \"Payload\": Gossipsub(), \"Votes\": Gossipsub() }"));
    assert!(spread.mesh.is_some_and(|mesh| mesh.passed_on > 0));
}

#[test]
fn two_meshes_are_refused() {
    let error = parse(&slots("protocols: { \"Votes\": Gossipsub(mesh: 5) }")).map(|_| ()).expect_err("two");
    assert!(error.contains("network.protocols.Votes") && error.contains("one mesh"), "{error}");
    let error = parse(&slots("protocols: { \"Vote\": Flood }")).map(|_| ()).expect_err("no topic");
    assert!(error.contains("did you mean `Votes`"), "{error}");
}

#[test]
fn a_protocol_for_a_topic_without_messages_changes_nothing() {
    let digest = |protocols: &str| {
        run(&format!(
            r#"(version: 2, base: "ideal-ethereum", seed: 1, run: (blocks: 6, warm_up: 1), nodes: (count: 22),
            network: (topology: FullMesh, {protocols}), chain: (blobs: (others: 2, columns: 64, subnets: 4)), workload: Empty)"#
        ))
        .digest
    };
    assert_eq!(digest("protocols: (Proof: Flood)"), digest(""));
}
