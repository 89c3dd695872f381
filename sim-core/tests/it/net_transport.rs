//! Congestion control: closed forms on two or three nodes with a round trip of 20 ms, and whole runs.

use crate::net_streams::{MS, fabric_with, run, send};
use sim_core::{Changes, Library, Model, Scenario, ScenarioError, SimTime, Simulation};
use sim_engine::net::fabric::Fabric;
use sim_model::model::NetworkModel;
use sim_model::net::connections::{ConnectionsPlan, Stack};
use sim_model::net::params::{LinkDiscipline, TopologyPlan, TransportPlan};
use sim_model::records::record::Part;
use std::path::Path;

fn controlled(stack: Stack, loss_ppm: u64, links: &[[u64; 2]]) -> Fabric {
    let connections = ConnectionsPlan { loss_ppm, ..ConnectionsPlan::default() };
    fabric_with(LinkDiscipline::MaxMin, Some(TransportPlan::new(stack, 100 * MS)), connections, links)
}

/// The time from first to last bit of messages that node 0 sends to node 1, one every 100 s, ms.
fn sending_ms(mut net: Fabric, sizes: &[u64]) -> Vec<f64> {
    let one = |(n, bytes): (u64, &u64)| {
        send(&mut net, n * 100_000, 0, 1, *bytes);
        let message = run(&mut net, (n + 1) * 100_000)[0];
        (message.up_finish_ns - message.up_start_ns) as f64 / MS as f64
    };
    (1..).zip(sizes).map(one).collect()
}

const FAST: [[u64; 2]; 2] = [[100_000; 2]; 2];

#[test]
fn a_warm_connection_paces_its_window_and_doubles_it_for_a_larger_message() {
    let times = sending_ms(controlled(Stack::Quic, 0, &FAST), &[100_000, 1_500_000, 100_000]);
    // Ten packets leave at once, and the rest at 1.25 windows per round trip.
    assert!((times[0] - (100_000.0 - 14_480.0) / 125_000.0 * 20.0).abs() < 0.01, "{times:?}");
    // 100, 200 and 400 kB take a round trip each. The last 800 kB are paced, after a burst of 80 kB.
    assert!((times[1] - 60.0 - 720.0 / 1_000.0 * 20.0).abs() < 0.01, "{times:?}");
    // The window stays open, and has grown by two more packets.
    let window = 800_000.0 + 2.0 * 1_448.0;
    assert!((times[2] - (100_000.0 - window / 10.0) / (1.25 * window) * 20.0).abs() < 0.01, "{times:?}");
}

/// Slow start with 10, 20, 40 and 80 packets, of which the last 70 are paced, ms.
const SLOW_START_MS: f64 = 60.0 + 70.0 / 100.0 * 20.0;

#[test]
fn a_cold_window_comes_to_hold_a_message_that_is_sent_again_and_again() {
    let mut transport = TransportPlan::new(Stack::Quic, 100 * MS);
    transport.is_cold = true;
    let times = sending_ms(
        fabric_with(LinkDiscipline::MaxMin, Some(transport), ConnectionsPlan::default(), &FAST),
        &[100_000; 8],
    );
    // On this path, quinn needs a whole round trip for the first six of these messages, and 14 ms for the later ones.
    assert!(times[..4].iter().all(|ms| *ms >= 20.0), "{times:?}");
    assert!(times[6..].iter().all(|ms| (13.0..15.0).contains(ms)), "{times:?}");
}

#[test]
fn short_messages_in_a_row_take_as_long_as_one_of_their_size() {
    let last_ms = |count: u64| {
        let mut transport = TransportPlan::new(Stack::Quic, 100 * MS);
        transport.is_cold = true;
        let mut net = fabric_with(LinkDiscipline::MaxMin, Some(transport), ConnectionsPlan::default(), &FAST);
        (0..count).for_each(|_| send(&mut net, 0, 0, 1, 2_000_000 / count));
        run(&mut net, 10_000).last().unwrap().up_finish_ns as f64 / MS as f64
    };
    assert!((last_ms(100) / last_ms(1) - 1.0).abs() < 0.01, "{} {}", last_ms(100), last_ms(1));
    // Messages that fit the initial window are paced in it, and the next does not wait for the rest of that round trip.
    let saved_ms = 20.0 * (1.0 - (14_480.0 - 2_000.0) / 14_480.0 / 1.25);
    assert!((last_ms(1) - last_ms(1_000) - saved_ms).abs() < 0.5, "{} {}", last_ms(1_000), last_ms(1));
}

#[test]
fn only_tcp_restarts_after_idle_time() {
    let second = |stack| sending_ms(controlled(stack, 0, &FAST), &[150 * 1_448; 2])[1];
    assert!((second(Stack::Tcp) - SLOW_START_MS).abs() < 0.01, "{}", second(Stack::Tcp));
    assert!(second(Stack::Quic) < 16.0 && second(Stack::QuicGo) < 16.0);
}

#[test]
fn cold_connections_begin_with_slow_start_and_those_over_tcp_repeat_it() {
    let times = |change: fn(&mut TransportPlan)| {
        let mut transport = TransportPlan::new(Stack::Quic, 100 * MS);
        change(&mut transport);
        let net = fabric_with(LinkDiscipline::MaxMin, Some(transport), ConnectionsPlan::default(), &FAST);
        sending_ms(net, &[150 * 1_448; 2])
            .iter()
            .map(|ms| (ms - SLOW_START_MS).abs() < 0.01)
            .collect::<Vec<_>>()
    };
    assert_eq!(times(|_| {}), [false, false]);
    assert_eq!(times(|transport| transport.is_cold = true), [true, false]);
    assert!(times(|transport| transport.tcp_ppm = 1_000_000)[1]);
}

#[test]
fn a_long_stream_fills_its_link_unless_loss_limits_its_window() {
    for stack in [Stack::Quic, Stack::QuicGo, Stack::Tcp] {
        let took_ms = sending_ms(controlled(stack, 0, &[[500; 2]; 2]), &[500_000_000])[0];
        assert!((8_000.0..8_400.0).contains(&took_ms), "{stack:?}: {took_ms}");
    }
    // With an increase of one packet and a decrease to b, the mean window is sqrt((1 + b) / (2 (1 - b) p)) packets if losses are
    // periodic. Random ones give a little more.
    let took_ms = sending_ms(controlled(Stack::QuicGo, 1_000, &FAST), &[200_000_000])[0];
    let packets = 200e6 / 1_448.0 / (took_ms / 20.0);
    assert!((0.9..1.25).contains(&(packets / (1.7_f64 / 0.6 / 0.001).sqrt())), "{packets}");
}

#[test]
fn a_small_message_waits_in_the_buffer_that_a_stream_fills() {
    let mut net = controlled(Stack::Quic, 0, &[[10; 2], [1_000; 2], [1_000; 2]]);
    send(&mut net, 1, 0, 1, 10_000_000);
    let mut delay_ms = |at_ms: u64| {
        run(&mut net, at_ms);
        send(&mut net, at_ms, 0, 2, 100);
        run(&mut net, at_ms + 500).iter().find(|message| message.to.0 == 2).unwrap().delivered_ns / MS - at_ms
    };
    // Between 0.7 of the pipe and a full buffer, on top of the latency of 10 ms.
    let (busy, idle) = (delay_ms(5_000), delay_ms(20_000));
    assert!((70..=110).contains(&busy) && idle == 10, "{busy}, {idle}");
}

fn model_of(set: &[&str]) -> Result<Model, ScenarioError> {
    let text = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 3, warm_up: 1), nodes: (count: 40),
        network: (connections: (transport: Quic, loss: 0.001)), chain: (gas_limit: "20 Mgas"), workload: Fill(Calldata))"#;
    Ok(resolved(text, set)?.base)
}

pub fn resolved(text: &str, set: &[&str]) -> Result<Scenario, ScenarioError> {
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    Scenario::parse(text, Path::new("own.ron"), &Library::default(), &changes)
}

fn preset(set: &[&str]) -> NetworkModel {
    resolved(r#"(version: 2, base: "ideal-ethereum")"#, set).unwrap().model().network
}

#[test]
fn a_scenario_changes_only_what_it_sets_of_a_presets_transport() {
    let model = |set: &[&str]| {
        let network = preset(set);
        (network.transport.is_some(), network.window_bytes(), network.connections.loss_ppm)
    };
    assert_eq!(model(&[]), (true, None, 0));
    for set in ["links=Fifo", "connections.transport=None", "connections=None"] {
        assert_eq!(model(&[&format!("network.{set}")]), (false, None, 0), "{set}");
    }
    assert_eq!(model(&["network.connections=None", "network.connections.headers=0.1"]), (false, None, 0));
    assert_eq!(model(&["network.connections.window=64 kB"]), (true, Some(64_000), 0));

    let transport = |set: &[&str]| preset(set).transport.unwrap();
    let losses =
        |set: &[&str]| (preset(set).connections.loss_ppm, transport(set).class_loss.iter().flatten().count());
    assert_eq!((losses(&[]), losses(&["network.connections.loss=0.002"])), ((0, 1), (2_000, 0)));
    assert_eq!(transport(&["network.gossip.mesh=4"]).clients, transport(&[]).clients);
    for (count, degree) in [(1_000, 70), (100, 50), (30, 20)] {
        assert_eq!(
            preset(&[&format!("nodes.count={count}")]).topology,
            TopologyPlan::RandomRegular { degree }
        );
    }
}

#[test]
fn an_arm_that_leaves_the_validated_model_is_warned_about() {
    let text =
        r#"(version: 2, base: "ideal-ethereum", compare: [("lossy", { "network.connections.loss": 0.01 })])"#;
    let warnings = resolved(text, &[]).unwrap().warnings;
    assert!(warnings.iter().any(|given| given.message.contains("up to 0.5 % loss")), "{warnings:?}");
}

#[test]
fn the_loss_of_a_class_slows_only_its_own_connections_and_counts_as_congestion_control() {
    let text = r#"(version: 2, base: "broadcast", run: (blocks: 1, warm_up: 0),
        nodes: (count: 10, regions: "ethereum-2026", stake: ByHardware({ "clean": 1, "lossy": 0 }), hardware: {
            "clean": (up: "100 Gbit/s", down: "100 Gbit/s", cores: 1), "lossy": (up: "100 Gbit/s", down: "100 Gbit/s", cores: 1) }),
        network: (links: MaxMin, latency: "aws-2026", jitter: Off, topology: FullMesh, gossip: Direct,
            connections: (transport: Quic, class_loss: { "lossy": 0.005 })),
        consensus: Broadcast(payload: "5 MB", interval: "5 min"))"#;
    let mut simulation = Simulation::of(resolved(text, &[]).unwrap().base).unwrap();
    simulation.run().unwrap();
    let record = simulation.finish();
    for row in record.node_blocks.iter().filter(|row| row.hops > 0) {
        let round_trips = row.to_verified.get(Part::Congestion) as f64
            / (2 * row.to_verified.get(Part::Propagation)) as f64;
        // A warm window is paced out within 0.8 round trips. With this loss, a window holds 20 to 200 of the 3,453 packets.
        let expected = if record.nodes[row.node as usize].class == 0 { 0.0..1.0 } else { 17.0..173.0 };
        assert!(expected.contains(&round_trips), "{round_trips} at node {}", row.node);
    }
}

#[test]
fn erasure_coded_chunks_are_lost_at_the_rate_of_packets() {
    let text = r#"(version: 2, base: "broadcast", run: (blocks: 4, warm_up: 0), nodes: (count: 100),
        network: (links: Fifo, connections: (loss: 0.1), gossip: Coded(redundancy: 2)), consensus: Broadcast(payload: "200 kB", interval: "20 s"))"#;
    let run = |set: &[&str]| {
        let scenario = resolved(text, set).unwrap();
        let mut simulation = Simulation::of(scenario.base).unwrap();
        simulation.run().unwrap();
        let record = simulation.finish();
        let arrived = record.node_blocks.iter().filter(|row| row.arrived_ns.is_some()).count();
        (
            record,
            arrived,
            scenario.warnings.iter().any(|warning| warning.message.contains("cannot compensate")),
        )
    };
    let (record, arrived, is_warned) = run(&[]);
    let sent: u64 = record.nodes.iter().flat_map(|node| node.sent_bytes).sum();
    let share = record.lost_bytes.iter().sum::<u64>() as f64 / sent as f64;
    assert!((0.095..0.105).contains(&share) && (arrived, is_warned) == (400, false), "{share}, {arrived}");
    let (_, arrived, is_warned) = run(&["network.gossip.redundancy=1"]);
    assert_eq!((arrived, is_warned), (4, true));
    // Enough on average, but not for every node.
    let (_, arrived, is_warned) = run(&["network.gossip.redundancy=1.3"]);
    assert!(arrived < 400 && is_warned, "{arrived}");
}

#[test]
fn what_a_transport_cannot_work_with_is_refused() {
    for (set, cause) in [
        (&[r#"network.connections.buffer="0 ms""#][..], "1 ms"),
        (&["network.connections.loss=0.99"], "0.2"),
        (&["network.links=Fifo"], "MaxMin"),
        (&["network.connections.tcp=1.5"], "connections.tcp"),
        (&[r#"network.connections.clients={"lighthose": 1}"#], "lighthouse"),
        (&[r#"network.connections.class_loss={"home-staker": 0.9}"#], "0.2"),
        (&[r#"network.connections.class_loss={"home-stakr": 0.1}"#], "home-staker"),
        (&["network.gossip=Chunks(push: 2, over: Flood)"], "over: Gossipsub"),
        (&["network.connections.transport=None", r#"network.connections.buffer="1 s""#], "no effect"),
    ] {
        let error = model_of(set).unwrap_err().to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn runs_end_with_exact_parts_and_repeat_from_a_checkpoint() {
    let interventions = r#"interventions=[(at: "24100 ms", change: Bandwidth(factor: 0.3)), (at: "24300 ms", change: Kill(Node(3))),
        (at: "24400 ms", change: Latency(2)), (at: "26 s", change: Restore(Node(3)))]"#;
    for set in [interventions, "network.connections.loss=0.2"] {
        let mut simulation = Simulation::of(model_of(&[set]).unwrap()).unwrap();
        simulation.run_until(SimTime(24_200 * MS), u64::MAX).unwrap();
        let checkpoint = simulation.checkpoint();
        let mut again = Simulation::of(model_of(&[set]).unwrap()).unwrap();
        again.restore(&checkpoint);
        let [record, again] = [simulation, again].map(|mut simulation| {
            simulation.run().unwrap();
            simulation.finish()
        });
        assert_eq!(record.digest, again.digest);
        let verified = record.node_blocks.iter().filter_map(|row| Some((row, row.verified_ns?)));
        assert!(verified.clone().count() > 40);
        for (row, verified_ns) in verified {
            assert_eq!(
                row.to_verified.total_ns(),
                verified_ns - record.blocks[row.block as usize].slot_start_ns
            );
        }
    }
}
