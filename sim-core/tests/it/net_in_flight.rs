//! Rate changes and outages during transfers, under every link model, against closed forms.

use crate::common::draw;
use crate::net_streams::{ALL, MS, fabric, plain, run, send, with_window};
use sim_engine::net::fabric::Fabric;
use sim_model::kernel::ids::NodeId;
use sim_model::net::connections::ConnectionsPlan;
use sim_model::net::message::MessageKind;
use sim_model::net::params::{LinkDiscipline, Scope};

const SENDER: Scope = Scope::Node(0);
const RECEIVER: Scope = Scope::Node(1);
const MB: u64 = 1_000_000;
const BLOCK: usize = MessageKind::Block as usize;

/// When (ms), whose links, and the factor (per cent).
type Step = (u64, Scope, u64);

/// Node 0 queues messages for node 1 at time 0; when each is complete, ms.
fn complete_ms(mut fabric: Fabric, sizes: &[u64], steps: &[Step]) -> Vec<u64> {
    sizes.iter().for_each(|bytes| send(&mut fabric, 0, 0, 1, *bytes));
    let mut done = Vec::new();
    for &(at_ms, scope, percent) in steps {
        done.extend(run(&mut fabric, at_ms));
        fabric.change_rates(at_ms * MS, scope, percent * 10_000);
        fabric.retire(at_ms * MS, |_, _| true);
    }
    done.extend(run(&mut fabric, u64::MAX));
    assert_eq!(done.iter().map(|message| message.bytes).collect::<Vec<_>>(), sizes, "the order stays");
    done.iter().map(|message| (message.delivered_ns + MS / 2) / MS).collect()
}

#[test]
fn the_rest_of_a_transfer_goes_at_the_rate_of_the_new_bottleneck() {
    // 8 Mbit over links of [sender, receiver] Mbit/s. Under MaxMin a stream takes both links at once; otherwise the bits
    // of the last 10 ms are still in flight when the receiver's rate changes. Hence two results.
    let cases: [([u64; 2], &[Step], [u64; 2]); 9] = [
        ([1, 1], &[(4_000, Scope::All, 50)], [12_010, 12_020]),
        ([1, 1], &[(4_000, Scope::All, 200)], [6_010, 6_010]),
        ([1, 1], &[(4_000, SENDER, 50)], [12_010, 12_010]),
        ([1, 1], &[(4_000, RECEIVER, 50)], [12_010, 12_020]),
        // Capacity that went unused before the change is of no use after it.
        ([1, 10], &[(4_000, RECEIVER, 5)], [12_010, 12_020]),
        ([1, 2], &[(4_000, SENDER, 1_000)], [6_010, 6_010]),
        ([2, 1], &[(2_000, RECEIVER, 200)], [5_010, 5_005]),
        // 2 Mbit, 1 Mbit, 2 Mbit, and the other three in 3 s.
        ([1, 8], &[(2_000, SENDER, 25), (6_000, SENDER, 200), (7_000, SENDER, 100)], [10_010, 10_010]),
        ([1, 1], &[(2_000, RECEIVER, 25), (6_000, RECEIVER, 100)], [11_010, 11_010]),
    ];
    // Headers too small to matter take the path of connections to the same result.
    let slight = ConnectionsPlan { headers_ppm: 1, ..Default::default() };
    for (rates, steps, expected) in cases {
        for (links, connections) in
            ALL.into_iter().flat_map(|links| [(links, Default::default()), (links, slight)])
        {
            let actual_ms =
                complete_ms(fabric(links, connections, &rates.map(|mbps| [mbps; 2])), &[MB], steps);
            let expected = expected[usize::from(links != LinkDiscipline::MaxMin)];
            assert_eq!(actual_ms, [expected], "{links:?} {connections:?} {rates:?} {steps:?}");
        }
    }
}

/// [`complete_ms`] for a fluid, in steps of 0.1 ms. `is_coupled`: the sender keeps to the receiver's rate.
fn fluid_ms(mbps: [u64; 2], sizes: &[u64], steps: &[Step], is_coupled: bool) -> Vec<u64> {
    let (mut sent_bits, mut received_bits, mut done) = (vec![0; 100], 0, Vec::new());
    let mut tick = 0;
    while done.len() < sizes.len() {
        let [up, down] = [0, 1].map(|node| {
            let latest =
                steps.iter().rfind(|(at_ms, scope, _)| at_ms * 10 <= tick && scope.contains(node, 0));
            mbps[node as usize] * latest.map_or(100, |step| step.2)
        });
        sent_bits.push(sent_bits[sent_bits.len() - 1] + if is_coupled { up.min(down) } else { up });
        let arrived_bits: u64 = sent_bits[tick as usize];
        received_bits = if is_coupled { arrived_bits } else { arrived_bits.min(received_bits + down) };
        tick += 1;
        if received_bits >= 8 * sizes[..=done.len()].iter().sum::<u64>() {
            done.push((tick + 5) / 10);
        }
    }
    done
}

#[test]
fn queued_messages_follow_a_fluid_through_random_changes() {
    for seed in 0..100 {
        let random = draw(seed);
        let mbps = [0, 1].map(|k| 1 + random(k) % 4);
        let sizes = [2, 3, 4].map(|k| 10_000 + random(k) % MB);
        let mut steps = [10, 20, 30, 40, 50].map(|k| {
            let scope = [SENDER, RECEIVER, Scope::All][random(k) as usize % 3];
            (random(k + 1) % 8_000, scope, [20, 50, 100, 300][random(k + 2) as usize % 4])
        });
        steps.sort_by_key(|step| step.0);
        for links in ALL {
            let actual_ms = complete_ms(plain(links, &mbps.map(|mbps| [mbps; 2])), &sizes, &steps);
            let expected = fluid_ms(mbps, &sizes, &steps, links == LinkDiscipline::MaxMin);
            // Both are rounded to milliseconds.
            let agree = actual_ms.iter().zip(&expected).all(|(a, b)| a.abs_diff(*b) <= 1);
            assert!(agree, "{links:?} {mbps:?} {sizes:?} {steps:?}: {actual_ms:?}, not {expected:?}");
        }
    }
}

#[test]
fn the_bottleneck_moves_between_window_and_link() {
    // 5 kB per round trip of 20 ms are 2 Mbit/s.
    let cases: [(u64, &[Step], [u64; 2]); 4] = [
        (1, &[(4_000, SENDER, 1_000)], [6_010, 10_010]),
        (10, &[(2_000, SENDER, 10)], [6_010, 14_010]),
        (10, &[(2_000, SENDER, 10), (4_000, SENDER, 100)], [5_010, 9_010]),
        (10, &[(400, SENDER, 50)], [4_010, 8_010]),
    ];
    for (mbps, steps, fluid_ms) in cases {
        let actual_ms = complete_ms(with_window(5_000, &[[mbps; 2], [100; 2]]), &[MB, MB], steps);
        // A message's last window does not wait for its acknowledgement, which saves up to a round trip.
        let agree =
            actual_ms.iter().zip(fluid_ms).all(|(actual, fluid)| (fluid - 20..=fluid).contains(actual));
        assert!(agree, "{mbps} {steps:?}: {actual_ms:?}");
    }
}

#[test]
fn a_stream_behind_packets_starts_when_they_are_out_at_the_new_rate() {
    // 4 Mbit of packets and 8 Mbit of the stream, of which 2 Mbit are out at the change.
    let sizes = [vec![1_000; 500], vec![MB]].concat();
    for links in ALL {
        for (percent, expected_ms) in [(50, 22_010), (1_000, 3_010)] {
            let actual_ms =
                complete_ms(plain(links, &[[1, 100]; 2]), &sizes, &[(2_000, Scope::All, percent)]);
            assert_eq!(actual_ms[500], expected_ms, "{links:?}");
        }
    }
}

#[test]
fn a_long_transfer_counts_once_on_equal_links() {
    for links in ALL {
        for seconds in [8, 8_000] {
            let mut fabric = plain(links, &[[1, 1]; 3]);
            send(&mut fabric, 0, 0, 1, seconds * MB / 8);
            // A packet of 1 ms overtakes it near its end.
            run(&mut fabric, seconds * 1_000 - 100);
            send(&mut fabric, seconds * 1_000 - 100, 2, 1, 125);
            let late_ms = run(&mut fabric, u64::MAX)[1].delivered_ns / MS - seconds * 1_000;
            assert!((10..=12).contains(&late_ms), "{links:?}, {seconds} s: {late_ms} ms");
        }
    }
}

#[test]
fn an_outage_loses_the_transfers_that_it_interrupts() {
    for links in ALL {
        // Three messages arrive from 10 ms on, 8 s each. What is left, s, and the bytes lost.
        for (scope, [from_ms, until_ms], expected, lost) in [
            (RECEIVER, [500, 7_500], vec![16, 24], MB),
            (RECEIVER, [8_005, 8_015], vec![24], 2 * MB),
            (RECEIVER, [2, 8], vec![8, 16, 24], 0),
            (SENDER, [10_000, 10_001], vec![8], MB / 4),
        ] {
            let mut fabric = plain(links, &[[1, 1]; 2]);
            (0..3).for_each(|_| send(&mut fabric, 0, 0, 1, MB));
            let mut done = run(&mut fabric, from_ms);
            fabric.fail(from_ms * MS, scope);
            done.extend(run(&mut fabric, until_ms));
            fabric.recover(until_ms * MS, scope);
            done.extend(run(&mut fabric, u64::MAX));
            let delivered_s: Vec<u64> =
                done.iter().map(|message| message.delivered_ns / MS / 1_000).collect();
            assert_eq!(
                (&delivered_s, fabric.lost_bytes()[BLOCK]),
                (&expected, lost),
                "{links:?} {scope:?} {from_ms}"
            );
            assert_eq!(fabric.traffic(NodeId(0)).sent[BLOCK], delivered_s.len() as u64 * MB + lost);
        }
    }
}

#[test]
fn messages_lost_in_an_outage_do_not_block_their_connection() {
    // The large message is almost sure to lose a packet, for which later ones would wait.
    let lossy = ConnectionsPlan { loss_ppm: 5_000, ..Default::default() };
    let fabrics = ALL.map(|links| fabric(links, lossy, &[[1, 100]; 2]));
    for (case, mut fabric) in fabrics.into_iter().chain([with_window(5_000, &[[100; 2]; 2])]).enumerate() {
        send(&mut fabric, 0, 0, 1, MB);
        run(&mut fabric, 1_000);
        fabric.fail(1_000 * MS, SENDER);
        fabric.recover(1_100 * MS, SENDER);
        send(&mut fabric, 1_100, 0, 1, 100);
        assert_eq!(run(&mut fabric, u64::MAX)[0].delivered_ns / MS, 1_110, "{case}");
    }
}

#[test]
fn a_saturated_uplink_has_sent_what_its_rate_allows() {
    for links in ALL {
        let mut fabric = plain(links, &[[8, 800]; 4]);
        let mut expected_bytes = 0;
        for (second, percent) in (0..).zip([100, 10, 300, 50]) {
            fabric.change_rates(second * 1_000 * MS, Scope::All, percent * 10_000);
            [1, 2, 1].into_iter().for_each(|to| send(&mut fabric, second * 1_000, 0, to, MB));
            (0..300).for_each(|_| send(&mut fabric, second * 1_000, 0, 3, 1_000));
            let now_ms = (second + 1) * 1_000;
            run(&mut fabric, now_ms);
            expected_bytes += percent * MB / 100;
            let traffic = fabric.traffic_until(now_ms * MS, 0..1).next().unwrap();
            // Every message's time is rounded up to a nanosecond, and its rest to a byte.
            assert!(traffic.up_busy_ns.abs_diff(now_ms * MS) < 20, "{links:?} {second}: {traffic:?}");
            assert!(traffic.sent[BLOCK].abs_diff(expected_bytes) < 20, "{links:?} {second}: {traffic:?}");
        }
    }
}
