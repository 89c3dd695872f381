//! Streams over shared links: times worked out by hand.

use sim_core::SimTime;
use sim_engine::kernel::event::Moment;
use sim_engine::net::LatencyModel;
use sim_engine::net::fabric::{Delivered, Direct, Fabric, LinkRates};
use sim_engine::net::message::class;
use sim_engine::net::topology::Topology;
use sim_model::kernel::ids::NodeId;
use sim_model::net::connections::{ConnectionsPlan, Stack};
use sim_model::net::geography::uniform_table;
use sim_model::net::message::MessageKind;
use sim_model::net::params::{JitterPlan, LinkDiscipline, Scope, TopologyPlan, TransportPlan};
use std::sync::Arc;

pub const MS: u64 = 1_000_000;
pub const ALL: [LinkDiscipline; 2] = [LinkDiscipline::Fifo, LinkDiscipline::MaxMin];

/// Nodes 10 ms apart with these links, Mbit/s: 1 kB takes 8 ms at 1 Mbit/s.
pub fn fabric(links: LinkDiscipline, connections: ConnectionsPlan, lines: &[[u64; 2]]) -> Fabric {
    fabric_with(links, None, connections, lines)
}

/// The same, with congestion control if a transport is given.
pub fn fabric_with(
    links: LinkDiscipline,
    transport: Option<TransportPlan>,
    connections: ConnectionsPlan,
    lines: &[[u64; 2]],
) -> Fabric {
    let none = JitterPlan { p90_ppm: 1_000_000, floor_ppm: 1_000_000, cap_ppm: 1_000_000 };
    let latency = LatencyModel::new(&uniform_table("u", 10 * MS), 1_000_000, &none).unwrap();
    let topology = Topology::build(&TopologyPlan::FullMesh, lines.len() as u32, |k| k).unwrap();
    let rates = lines.iter().map(|[up, down]| LinkRates { up_bps: up * MS, down_bps: down * MS }).collect();
    let placement: Vec<(u16, u16)> = (0..lines.len() as u16).map(|class| (0, class)).collect();
    Fabric::new(1, Arc::new(topology), Arc::new(latency), rates, &placement, 1).with_sharing(
        links,
        transport,
        connections,
    )
}

/// The same over QUIC, with a limited window.
pub fn with_window(window_bytes: u64, lines: &[[u64; 2]]) -> Fabric {
    let transport = TransportPlan { window_bytes, ..TransportPlan::new(Stack::Quic, 100 * MS) };
    fabric_with(LinkDiscipline::MaxMin, Some(transport), ConnectionsPlan::default(), lines)
}

pub fn plain(links: LinkDiscipline, lines: &[[u64; 2]]) -> Fabric {
    fabric(links, ConnectionsPlan::default(), lines)
}

pub fn send(fabric: &mut Fabric, at_ms: u64, from: u32, to: u32, bytes: u64) {
    let now = Moment::at(SimTime(at_ms * MS));
    fabric.send_direct(now, NodeId(from), NodeId(to), MessageKind::Block, bytes, 0, 0, at_ms);
}

pub fn run(fabric: &mut Fabric, until_ms: u64) -> Vec<Direct> {
    let mut delivered = Vec::new();
    while let Some(event) = fabric.next_event(SimTime(until_ms.saturating_mul(MS))) {
        match event.class() {
            class::ARRIVE => fabric.arrive(event),
            class::STREAM => fabric.stream(event),
            _ => match fabric.deliver(event) {
                Delivered::Direct(index) => delivered.push(*fabric.direct(index)),
                other => panic!("{other:?}"),
            },
        }
    }
    delivered
}

/// Receivers and when they had it, ms, in the order of completion.
fn ends(done: &[Direct]) -> Vec<(u32, f64)> {
    done.iter().map(|m| (m.to.0, (m.delivered_ns as f64 / MS as f64 * 1e3).round() / 1e3)).collect()
}

#[test]
fn equal_lines_count_once_and_the_slower_one_decides() {
    for links in ALL {
        for (lines, ms) in
            [([[8, 8], [8, 8]], 500.0), ([[8, 8], [8, 4]], 1_000.0), ([[8, 8], [1, 80]], 500.0)]
        {
            let mut fabric = plain(links, &lines);
            send(&mut fabric, 0, 0, 1, 500_000);
            let done = run(&mut fabric, u64::MAX);
            assert_eq!(ends(&done), [(1, ms + 10.0)], "{links:?} {lines:?}");
            assert_eq!(
                done[0].sending_ns()[1],
                if links == LinkDiscipline::MaxMin { done[0].sending_ns()[1] } else { 0 }
            );
        }
    }
}

#[test]
fn copies_take_turns_or_share() {
    let lines = [[8, 80]; 4];
    let times = |links| {
        let mut fabric = plain(links, &lines);
        (1..4).for_each(|to| send(&mut fabric, 0, 0, to, 100_000));
        let done = run(&mut fabric, u64::MAX);
        assert_eq!(fabric.traffic(NodeId(0)).up_busy_ns, 300 * MS);
        ends(&done)
    };
    assert_eq!(times(LinkDiscipline::Fifo), [(1, 110.0), (2, 210.0), (3, 310.0)]);
    assert_eq!(times(LinkDiscipline::MaxMin), [(1, 310.0), (2, 310.0), (3, 310.0)]);
}

#[test]
fn who_joins_slows_the_others_and_who_leaves_lets_them_go_faster() {
    let mut fabric = plain(LinkDiscipline::MaxMin, &[[8, 80]; 4]);
    send(&mut fabric, 0, 0, 1, 100_000);
    run(&mut fabric, 40);
    // 60 ms of the first are left: at half the rate 120. Then 40 of the second are: alone again.
    send(&mut fabric, 40, 0, 2, 100_000);
    let done = run(&mut fabric, u64::MAX);
    assert_eq!(ends(&done), [(1, 170.0), (2, 210.0)]);
    assert_eq!(done.iter().map(|m| m.sending_ns()[1] / MS).collect::<Vec<_>>(), [60, 60]);
}

#[test]
fn messages_on_a_connection_stay_in_order() {
    let mut fabric = plain(LinkDiscipline::MaxMin, &[[8, 80]; 4]);
    // To the same node: a large one, a small one, a vote. To another: the same at once.
    for (to, bytes) in [(1, 100_000), (1, 10_000), (1, 100), (2, 50_000)] {
        send(&mut fabric, 0, 0, to, bytes);
    }
    let done = run(&mut fabric, u64::MAX);
    let order: Vec<(u32, u64)> = done.iter().map(|m| (m.to.0, m.bytes)).collect();
    assert_eq!(order, [(2, 50_000), (1, 100_000), (1, 10_000), (1, 100)]);
    // All that there was to send, without a gap.
    assert_eq!(ends(&done)[3], (1, 170.1));
}

#[test]
fn only_streams_over_both_ends_feel_a_full_downlink_from_the_start() {
    // Three senders, one receiver whose link is as fast as one of theirs.
    let lines = [[8, 8], [8, 8], [8, 8], [8, 8]];
    let times = |links| {
        let mut fabric = plain(links, &lines);
        (1..4).for_each(|from| send(&mut fabric, 0, from, 0, 100_000));
        run(&mut fabric, u64::MAX).iter().map(|m| m.delivered_ns / MS).collect::<Vec<_>>()
    };
    assert_eq!(times(LinkDiscipline::Fifo), [110, 210, 310]);
    assert_eq!(times(LinkDiscipline::MaxMin), [310, 310, 310]);
}

#[test]
fn rates_change_and_nodes_fail_under_streams() {
    let mut fabric = plain(LinkDiscipline::MaxMin, &[[8, 80]; 4]);
    (1..3).for_each(|to| send(&mut fabric, 0, 0, to, 100_000));
    run(&mut fabric, 100);
    // Half is out; the rest takes four times as long.
    fabric.change_rates(100 * MS, Scope::Node(0), 250_000);
    let done = run(&mut fabric, u64::MAX);
    assert_eq!(ends(&done), [(1, 510.0), (2, 510.0)]);
    assert_eq!(fabric.traffic(NodeId(0)).up_busy_ns / MS, 500);

    let mut fabric = plain(LinkDiscipline::MaxMin, &[[8, 80]; 4]);
    send(&mut fabric, 0, 0, 1, 100_000);
    send(&mut fabric, 0, 3, 1, 200_000);
    run(&mut fabric, 50);
    fabric.fail(50 * MS, Scope::Node(0));
    assert_eq!(fabric.lost_bytes()[MessageKind::Block as usize], 50_000);
    assert_eq!(fabric.traffic(NodeId(0)).up_busy_ns / MS, 50);
    fabric.recover(60 * MS, Scope::Node(0));
    send(&mut fabric, 60, 0, 2, 100_000);
    assert_eq!(ends(&run(&mut fabric, u64::MAX)), [(2, 170.0), (1, 210.0)]);
}

#[test]
fn what_waits_on_its_connection_keeps_its_size_when_rates_change() {
    for links in ALL {
        let mut fabric = plain(links, &[[8, 80]; 2]);
        (0..2).for_each(|_| send(&mut fabric, 0, 0, 1, 100_000));
        run(&mut fabric, 50);
        fabric.change_rates(50 * MS, Scope::All, 250_000);
        assert_eq!(ends(&run(&mut fabric, u64::MAX)), [(1, 260.0), (1, 660.0)], "{links:?}");
    }
}

#[test]
fn messages_on_a_connection_go_through_the_same_windows() {
    let mut fabric = with_window(25_000, &[[800, 800]; 2]);
    (0..2).for_each(|_| send(&mut fabric, 0, 0, 1, 100_000));
    send(&mut fabric, 0, 0, 1, 100);
    let done = ends(&run(&mut fabric, u64::MAX));
    let times: Vec<u64> = done.iter().map(|(_, ms)| ms.round() as u64).collect();
    // A window takes a round trip of 20 ms, but the pacer has sent a message's last one after 7 ms. The small message needs a ninth.
    assert_eq!(times, [77, 157, 170]);
}

#[test]
fn a_lost_packet_costs_a_round_trip() {
    for links in ALL {
        let delivered_ms = |loss_ppm| {
            let mut fabric =
                fabric(links, ConnectionsPlan { loss_ppm, ..ConnectionsPlan::default() }, &[[800, 800]; 2]);
            send(&mut fabric, 0, 0, 1, 100_000);
            run(&mut fabric, u64::MAX)[0].delivered_ns / MS
        };
        // 100 kB take 1 ms on the link and 10 ms of latency.
        assert_eq!([0, 200_000].map(delivered_ms), [11, 31], "{links:?}");
    }
}
