//! Congestion control: closed forms on two or three nodes with a round trip of 20 ms, and whole runs.

use crate::net_streams::{MS, fabric, run, send};
use sim_core::net::connections::ConnectionsPlan;
use sim_core::net::fabric::Fabric;
use sim_core::scenario::plan::{LinkDiscipline, Plan, Stack, TransportPlan};
use sim_core::scenario::{Changes, Library, Scenario, ScenarioError};
use sim_core::{SimTime, Simulation};
use std::path::Path;

fn controlled(stack: Stack, loss_ppm: u64, links: &[[u64; 2]]) -> Fabric {
    let connections = ConnectionsPlan { loss_ppm, ..ConnectionsPlan::default() };
    fabric(LinkDiscipline::Controlled(TransportPlan::new(stack, 100 * MS)), connections, links)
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
    // 100, 200, 400 and 800 kB.
    assert!((times[1] - 80.0).abs() < 0.01, "{times:?}");
    // The window stays open, so that the burst is 80 kB.
    assert!((times[2] - 20_000.0 / 1e6 * 20.0).abs() < 0.01, "{times:?}");
}

#[test]
fn only_tcp_restarts_after_idle_time() {
    // 10, 20, 40 and 80 packets.
    let second = |stack| sending_ms(controlled(stack, 0, &FAST), &[150 * 1_448; 2])[1];
    assert!((second(Stack::Tcp) - 80.0).abs() < 0.01, "{}", second(Stack::Tcp));
    assert!(second(Stack::Quic) < 16.0 && second(Stack::QuicGo) < 16.0);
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
        run(&mut net, at_ms + 500).iter().find(|own| own.to.0 == 2).unwrap().delivered_ns / MS - at_ms
    };
    // Between 0.7 of the pipe and a full buffer, on top of the latency of 10 ms.
    let (busy, idle) = (delay_ms(5_000), delay_ms(20_000));
    assert!((70..=110).contains(&busy) && idle == 10, "{busy}, {idle}");
}

fn plan(set: &[&str]) -> Result<Plan, ScenarioError> {
    let text = r#"(version: 1, base: "ethereum-2026", run: (blocks: 3, warm_up: 1), nodes: (count: 40),
        network: (connections: (transport: Quic, loss: 0.001)), chain: (gas_limit: "20 Mgas"), workload: Fill(Calldata))"#;
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    Ok(Scenario::parse(text, Path::new("own.ron"), &Library::default(), &changes)?.base)
}

#[test]
fn a_transport_replaces_the_window_of_a_preset_but_not_that_of_a_file() {
    let window = |set: &[&str]| plan(set).unwrap().network.connections.window_bytes;
    assert_eq!((window(&[]), window(&[r#"network.connections.window="64 kB""#])), (0, 64_000));
    let changes = Changes { set: vec!["network.connections.transport=Tcp".to_owned()], ..Changes::default() };
    let text = r#"(version: 1, base: "ethereum-2026")"#;
    let network =
        Scenario::parse(text, Path::new("own.ron"), &Library::default(), &changes).unwrap().base.network;
    assert_eq!((network.connections.window_bytes, network.connections.loss_ppm), (0, 1_000));
}

#[test]
fn what_a_transport_cannot_work_with_is_refused() {
    for (set, cause) in [
        (&[r#"network.connections.buffer="0 ms""#][..], "1 ms"),
        (&["network.connections.loss=0.99"], "0.2"),
        (&["network.links=Fifo"], "MaxMin"),
        (&[r#"network.connections.slow_start="1 s""#], "its own slow start"),
        (&["network.connections.transport=None", r#"network.connections.buffer="1 s""#], "no effect"),
    ] {
        let error = plan(set).unwrap_err().to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn runs_end_with_exact_parts_and_repeat_from_a_checkpoint() {
    let interventions = r#"interventions=[(at: "24100 ms", change: Bandwidth(factor: 0.3)), (at: "24300 ms", change: Kill(Node(3))),
        (at: "24400 ms", change: Latency(2)), (at: "26 s", change: Restore(Node(3)))]"#;
    for set in [interventions, "network.connections.loss=0.2"] {
        let mut simulation = Simulation::new(plan(&[set]).unwrap()).unwrap();
        simulation.run_until(SimTime(24_200 * MS), u64::MAX).unwrap();
        let checkpoint = simulation.checkpoint();
        let mut again = Simulation::new(plan(&[set]).unwrap()).unwrap();
        again.restore(&checkpoint);
        let [record, again] = [simulation, again].map(|mut own| {
            own.run().unwrap();
            own.finish()
        });
        assert_eq!(record.digest, again.digest);
        let verified = record.node_blocks.iter().filter_map(|own| Some((own, own.verified_ns?)));
        assert!(verified.clone().count() > 40);
        for (own, verified_ns) in verified {
            assert_eq!(
                own.to_verified.total_ns(),
                verified_ns - record.blocks[own.block as usize].slot_start_ns
            );
        }
    }
}
