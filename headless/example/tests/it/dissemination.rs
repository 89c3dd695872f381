//! The interface for dissemination: the three proposals that every program has, peers, chunks, and what an extension can do wrong.

#[path = "../../../../sim-core/engine/src/gossip/proposals/mesh.rs"]
mod mesh;
#[path = "../../../../sim-core/engine/src/gossip/proposals/rlnc.rs"]
mod rlnc;

mod api {
    pub use sim_core::extension::*;
    pub use sim_core::model::{MeshAnnounce, MeshRules, Preamble, Rlnc, RlncRules};
}

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sim_core::extension::{DisseminationProtocol, ItemContext, NodeId, conformance, register_dissemination};
use sim_core::observe::record::MessageKind;
use sim_core::scenario::{Changes, Library, Scenario};
use sim_core::{RunRecord, Simulation};
use std::path::Path;
use std::sync::Once;

/// What the publisher does with its item.
#[derive(Clone, Copy, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Script {
    case: u32,
}

const NO_SUCH_PEER: u32 = 0;
const EMPTY_CHUNK: u32 = 1;
const ENDLESS_CHUNKS: u32 = 2;
const ENDLESS_LOOP: u32 = 3;
const ENDLESS_ECHO: u32 = 4;
const ENDLESS_TIMERS: u32 = 5;
/// It grafts all nodes, prunes the odd ones, and later sends the item. Receivers check their own meshes.
const EVEN_MESH: u32 = 6;
/// It sends the item to each node one round trip later.
const AFTER_A_ROUND_TRIP: u32 = 7;

type Item<'a> = ItemContext<'a, (), Option<NodeId>, ()>;

impl DisseminationProtocol for Script {
    type State = ();
    type Timer = Option<NodeId>;
    type Message = ();

    fn on_item(&mut self, item: &mut Item<'_>, from: Option<NodeId>) {
        let node = item.node();
        let others: Vec<NodeId> = (0..item.node_count()).map(NodeId).filter(|peer| *peer != node).collect();
        match (self.case, from) {
            (EVEN_MESH, Some(from)) => assert_eq!(item.mesh(), [from]),
            (_, Some(_)) => {}
            (NO_SUCH_PEER, _) => item.send_item([NodeId(item.node_count())]),
            (EMPTY_CHUNK, _) => item.send_chunks(0, [(others[0], ())]),
            (ENDLESS_CHUNKS, _) => item.send_chunks(100, std::iter::repeat((others[0], ()))),
            (ENDLESS_LOOP, _) => loop {
                item.send(others[0], ());
            },
            (ENDLESS_ECHO, _) => item.send(others[0], ()),
            (ENDLESS_TIMERS, _) => item.set_timer(0, None),
            (EVEN_MESH, _) => {
                others.iter().for_each(|peer| item.graft(*peer));
                others.iter().filter(|peer| peer.0 % 2 == 1).for_each(|peer| item.prune(*peer));
                item.set_timer(1_000_000_000, None);
            }
            _ => others.iter().for_each(|peer| item.set_timer(item.round_trip_ns(*peer), Some(*peer))),
        }
    }

    fn on_message(&mut self, item: &mut Item<'_>, from: NodeId, (): ()) {
        item.send(from, ());
        item.send(from, ());
    }

    fn on_timer(&mut self, item: &mut Item<'_>, peer: Option<NodeId>) {
        match self.case {
            ENDLESS_TIMERS => item.set_timer(0, None),
            EVEN_MESH => item.send_item(item.mesh()),
            _ => item.send_item(peer),
        }
    }
}

/// One message among 40 nodes.
fn run(gossip: &str, set: &[&str]) -> Result<RunRecord, String> {
    static REGISTERED: Once = Once::new();
    REGISTERED.call_once(|| {
        register_dissemination("Script", 1, |script: &Script| Ok(*script)).unwrap();
        register_dissemination("OwnMeshAnnounce", 1, |keys: &api::MeshAnnounce| {
            keys.rules().map(mesh::MeshGossip::new)
        })
        .unwrap();
        register_dissemination("OwnPreamble", 1, |keys: &api::Preamble| {
            keys.rules().map(mesh::MeshGossip::new)
        })
        .unwrap();
        register_dissemination("OwnRlnc", 1, |keys: &api::Rlnc| keys.rules().map(rlnc::Coder::new)).unwrap();
    });
    let text = format!(
        r#"(version: 2, base: "broadcast", run: (blocks: 1, warm_up: 0),
        nodes: (count: 40, regions: "even", hardware: {{ "own": (up: "50 Mbit/s", down: "50 Mbit/s", cores: 1) }}),
        network: (links: MaxMin, latency: "uniform-100ms", jitter: Off, connections: (), topology: RandomRegular(degree: 20),
            forward: AfterHeaderCheck(check: "0 ms"), gossip: {gossip}),
        consensus: Broadcast(payload: "1 MB", interval: "5 min"))"#
    );
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    let scenario = Scenario::parse(&text, Path::new("own.ron"), &Library::default(), &changes)
        .map_err(|e| e.to_string())?;
    let mut simulation = Simulation::of(scenario.base).map_err(|error| error.to_string())?;
    simulation.run().map_err(|error| error.to_string())?;
    Ok(simulation.finish())
}

/// By node, when it had the message, ms.
fn arrivals(record: &RunRecord) -> Vec<Option<u64>> {
    let since_ns = record.blocks[0].published_ns;
    record.node_blocks.iter().map(|own| own.arrived_ns.map(|ns| (ns - since_ns) / 1_000_000)).collect()
}

/// Copies of the message that the mean node has received.
fn copies(gossip: &str) -> f64 {
    let record = run(gossip, &[]).unwrap();
    assert!(arrivals(&record).iter().all(Option::is_some), "{gossip}");
    record.nodes.iter().map(|node| node.received_bytes[MessageKind::Block as usize]).sum::<u64>() as f64
        / 39e6
}

#[test]
fn the_proposals_need_only_the_public_api() {
    for name in ["MeshAnnounce", "Preamble", "Rlnc"] {
        let [built_in, own] = ["", "Own"].map(|prefix| run(&format!("{prefix}{name}()"), &[]).unwrap());
        assert_eq!(built_in.node_blocks, own.node_blocks, "{name}");
    }
}

#[test]
fn the_proposals_conform() {
    for proposal in ["MeshAnnounce()", "Preamble(threshold: \"1 kB\")", "Rlnc(chunks: 4)"] {
        conformance::check_dissemination(proposal).unwrap();
    }
}

#[test]
fn announcements_and_preambles_save_duplicates() {
    let pushed = copies("MeshAnnounce(announce: 0)");
    assert_eq!(copies(r#"MeshAnnounce(announce: 8, timeout: "1 min", heartbeat: "1 min")"#), 1.0);
    assert!(
        copies("Preamble()") < 0.7 * pushed && copies(r#"Preamble(threshold: "2 MB")"#) == pushed,
        "{pushed}"
    );
}

#[test]
fn network_coding_spends_its_times_in_sequence() {
    let arrival = |times: &str| {
        let fast = r#"nodes.hardware={"own": (up: "100 Gbit/s", down: "100 Gbit/s", cores: 1)}"#;
        let record = run(
            &format!(r#"Rlnc(encode: "0 s", {times})"#),
            &["nodes.count=2", "network.topology=FullMesh", fast],
        );
        arrivals(&record.unwrap()).into_iter().max().flatten().unwrap()
    };
    assert_eq!(arrival(r#"commit: "0 s", verify: "0 s", decode: "0 s""#), 100);
    assert_eq!(arrival(r#"commit: "200 ms", verify: "3 ms", decode: "50 ms""#), 200 + 100 + 10 * 3 + 50);
}

#[test]
fn an_extension_changes_its_peers_and_reads_round_trip_times() {
    let script = |case: u32| run(&format!("Script(case: {case})"), &["consensus.payload=100 B"]).unwrap();
    for (case, reaches_odd_nodes, after_ms) in [(EVEN_MESH, false, 1_100), (AFTER_A_ROUND_TRIP, true, 300)] {
        let record = script(case);
        for (node, arrival) in
            (0..).zip(arrivals(&record)).filter(|(node, _)| *node != record.blocks[0].proposer)
        {
            assert_eq!(
                arrival,
                (node % 2 == 0 || reaches_odd_nodes).then_some(after_ms),
                "case {case}, node {node}"
            );
        }
    }
}

#[test]
fn what_an_extension_cannot_do_ends_the_run_with_its_cause() {
    for (case, cause) in [
        (NO_SUCH_PEER, "named node 40, but the nodes are 0 to 39"),
        (EMPTY_CHUNK, "a chunk of 0 bytes"),
        (ENDLESS_CHUNKS, "chunks of one item"),
        (ENDLESS_LOOP, "never stops"),
        (ENDLESS_ECHO, "never stops"),
        (ENDLESS_TIMERS, "never stops"),
    ] {
        let error = run(&format!("Script(case: {case})"), &[]).map(drop).unwrap_err();
        assert!(error.contains("the extension Script") && error.contains(cause), "{error}");
    }
    for (gossip, cause) in [
        ("Rlnc(chunks: 0)", "allowed: 2 to 64"),
        ("Rlnc(chunks: 1000000)", "allowed: 2 to 64"),
        ("Rlnc(per_peer: 11)", "`per_peer` is 11"),
        ("MeshAnnounce(announce: 9)", "allowed: 0 to `mesh`"),
        (r#"Preamble(heartbeat: "0 s")"#, "allowed: 10 ms to 1 min"),
    ] {
        let error = run(gossip, &[]).map(drop).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}
