//! Invariants of every dissemination protocol. The list comes from the scenario format, so that a protocol is
//! under test as soon as a scenario can name it.

use sim_core::explain::schema;
use sim_core::extension::conformance;
use sim_core::{Changes, Library, Scenario, Simulation};
use sim_model::net::message::MessageKind;
use std::path::Path;

/// Names of all protocols, as a scenario writes them with their defaults.
fn protocols() -> Vec<String> {
    let schema = schema();
    let all = schema["$defs"]["GossipSpec"]["oneOf"].as_array().expect("a choice").clone();
    let mut names = Vec::new();
    for one in all {
        // Choices without parameters are words, the others objects with one key.
        names.extend(one["const"].as_str().map(str::to_owned));
        names.extend(
            one["enum"].as_array().into_iter().flatten().filter_map(|n| n.as_str().map(str::to_owned)),
        );
        let objects = one["properties"].as_object().into_iter().flat_map(|properties| properties.keys());
        names.extend(objects.map(|name| format!("{name}()")));
    }
    names
}

#[test]
fn every_built_in_protocol_conforms() {
    let protocols = protocols();
    assert!(protocols.len() >= 7, "{protocols:?}");
    for gossip in &protocols {
        conformance::check_dissemination(gossip).unwrap_or_else(|violation| panic!("{violation}"));
    }
}

#[test]
fn nothing_gets_stuck_beside_a_block_and_who_was_down_catches_up() {
    for gossip in protocols() {
        // Nodes that execute need more than a few columns.
        let gossip = gossip.replace("Columns()", "Columns(custody: 64)");
        let run = |interventions: &str| {
            let text = format!(
                "(version: 2, base: \"ideal-ethereum\", seed: 3, run: (blocks: 6, warm_up: 0), nodes: (count: 40), network: (protocols: {{ \
                 \"Block\": {gossip} }}), chain: (gas_limit: \"20 Mgas\"), workload: Fill(Calldata), interventions: [{interventions}])"
            );
            let scenario =
                Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default());
            let model = scenario.unwrap_or_else(|e| panic!("{gossip}: {e}")).base;
            let mut simulation = Simulation::of(model).expect("a sound model");
            simulation.run().expect("it runs");
            simulation.finish()
        };
        let quiet = run("");
        for kind in [MessageKind::Vote, MessageKind::Aggregate, MessageKind::Block] {
            let [sent, received] = [0, 1].map(|end| {
                let traffic = quiet.nodes.iter().map(|node| [node.sent_bytes, node.received_bytes][end]);
                traffic.map(|bytes| bytes[kind as usize]).sum::<u64>()
            });
            assert_eq!(sent, received + quiet.lost_bytes[kind as usize], "{gossip}: {}", kind.name());
        }
        let outage = run(
            "(at: \"12.2 s\", change: Kill(Region(\"us-east-1\"))), (at: \"40 s\", change: Restore(All))",
        );
        for row in outage.node_blocks.iter().filter(|row| row.verified_ns.is_some()) {
            let is_own = outage.blocks[row.block as usize].proposer == row.node;
            assert!(is_own || row.arrived_ns.is_some(), "{gossip}: {row:?}");
        }
    }
}
