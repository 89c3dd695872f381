//! The packet-level reference: against arithmetic, and a small grid of congestion control against it.

use validation::reference::packets::{self, Load, Network};
use validation::reference::{Case, Links, reference_ms, simulate, simulated_ms};

const MS: u64 = 1_000_000;

fn chain(nodes: usize, mbps: u64) -> Network {
    let edges = (1..nodes).map(|node| ([node - 1, node], [10 * MS; 2])).collect();
    Network {
        links_bps: vec![[mbps * 1_000_000; 2]; nodes],
        edges,
        buffer_ns: 100 * MS,
        loss: 0.0,
        reno: false,
    }
}

fn load(chunks: usize, chunk_bytes: usize) -> Load {
    Load {
        publishers: vec![0; 2],
        primers: 0,
        interval_ns: 10_000 * MS,
        chunks,
        chunk_bytes,
        idontwant: false,
    }
}

#[test]
fn in_the_reference_a_packet_takes_the_latency_and_a_long_stream_fills_its_link() {
    let small = packets::run(&chain(3, 1_000), &load(1, 100), 1).unwrap();
    assert_eq!(small[1].iter().map(|ns| ns / MS).collect::<Vec<_>>(), [0, 10, 20]);
    // 1 MB take 800 ms at 10 Mbit/s. Headers add 5.6 %, and a second hop as much again unless chunks are forwarded.
    let took_ms =
        |chunks| packets::run(&chain(3, 10), &load(chunks, 1_000_000 / chunks), 1).unwrap()[1][2] / MS;
    let (whole, chunked) = (took_ms(1), took_ms(50));
    // Buffers overflow, and each hop then waits for up to a full buffer and a round trip.
    assert!((1_700..1_710 + 2 * 120).contains(&whole), "{whole}");
    assert!((870..880 + 2 * 120).contains(&chunked), "{chunked}");
}

#[test]
fn the_reference_repeats_exactly() {
    let times =
        |seed| packets::run(&Network { loss: 0.02, ..chain(3, 10) }, &load(1, 200_000), seed).unwrap();
    assert_eq!(times(1), times(1));
    assert_ne!(times(1), times(2));
}

#[test]
fn congestion_control_agrees_with_the_reference_where_a_fixed_window_does_not() {
    let small = |links, kilobytes, loss| Case {
        graph: (16, 4),
        messages: 3,
        ..Case::flood(links, kilobytes, loss, 7)
    };
    let cases =
        [small(Links::Even, 30, 0.0), small(Links::Mixed, 200, 0.001), small(Links::Fast, 1_000, 0.0)];
    for case in cases {
        let record = simulate(&case.model(&[]).unwrap()).unwrap();
        let (network, load) = case.packets(&record).unwrap();
        let (real, ours) = (reference_ms(&network, &load, 1).unwrap(), simulated_ms(&record).unwrap());
        assert!((ours[0] / real[0] - 1.0).abs() <= 0.2, "{case:?}: {ours:?}, reference {real:?}");
        assert!((ours[1] / real[1] - 1.0).abs() <= 0.35, "{case:?}: {ours:?}, reference {real:?}");
    }
}
