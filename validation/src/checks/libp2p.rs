//! Measurements of libp2p with large messages: one stream between two machines, and gossipsub in two emulated networks.

use super::reality::{
    SHADOW_STACK, Wires, World, duplicates, mainnet_gossip, published_from_fast_links, study, there, within,
};
use crate::check::{Check, Effort, Evidence, Expected, Finding, Row};
use crate::nets::machine;
use crate::reference::packets::{self, Load, Network};
use crate::reference::simulated_ms;
use anyhow::Result;
use sim_core::Model;
use sim_model::gossip::params::{ChunksPlan, GossipPlan, Pushing};
use sim_model::net::params::TopologyPlan;
use sim_report::metrics::Quantity;

/// One stream over a long, fast path.
pub const STREAM: Check = Check {
    name: "reality-single-stream",
    family: "reality",
    question: "What throughput does one libp2p stream reach over a path of 4.78 Gbit/s with a round trip of 63 ms?",
    expected: "as measured between two m5.xlarge machines: 570 and 1,398 Mbit/s with rust-libp2p over QUIC and TCP, and 843 and 872 \
               Mbit/s with go-libp2p; and as quinn reaches on the same path when its CPU time is free",
    source: "libp2p/test-plans at f4942573, perf/runner/benchmark-results.json (medians); the packet-level reference",
    tolerance: "25 %, as for every median; the preset's stack within the range of the four measured ones",
    understood_miss: Some(
        "only flow control limits the model here. The real quinn agrees with it when it takes no CPU time, so the measured rates are \
         limited by the hosts, which the model leaves out",
    ),
    run: stream,
};

/// Large messages over QUIC.
pub const SEGMENTS: Check = Check {
    name: "reality-gossipsub-quic",
    family: "reality",
    question: "When does the median node have a large message, sent whole or in segments that are pushed to two peers?",
    expected: "as measured with Prysm's gossipsub over quic-go, among 500 nodes with 70 peers and 50 Mbit/s up: 0.84, 1.72, 4.85 and \
               15.0 s for 256, 512, 1,024 and 2,048 KiB before compression, and 0.46, 0.56, 0.74 and 1.11 s in segments of 32 KiB",
    source: "C. Kiraly, ethresear.ch 25913; cskiraly/prysm, testing/segstudy and testing/gossipsim/geo.go",
    tolerance: "25 %, as for every median",
    understood_miss: Some(
        "answers to IWANT start with a cold window here, as in the real gossipsub over quinn, so they take less of a saturated link \
         than over the quic-go of this emulation. The row with equal shares shows the effect",
    ),
    run: segments,
};

/// Large messages and bursts over TCP.
pub const BURSTS: Check = Check {
    name: "reality-gossipsub-tcp",
    family: "reality",
    question: "How many duplicates of a large message, or of each message in a burst, does a node receive?",
    expected: "as measured with go-libp2p in Shadow, among 1,000 nodes with 35 peers, 20 % of them with 1,024 Mbit/s and the others with \
               50: 4.52, 5.83, 8.91 and 12.99 for 128, 1,024, 2,048 and 8,192 KiB; 5.66, 6.16 and 9.23 in bursts of 4, 16 and 64 messages \
               of 128 KiB, of which 16 arrive within 4 s",
    source: "ethresear.ch 21893; ppopth/pubsub-shadow at 790f709",
    tolerance: "25 % for duplicates, which are a mean; the burst's p95 within the published bound",
    understood_miss: Some(
        "8 MiB spread for many heartbeats, and each one adds requests. Overflowing buffers slow a real stack more than the model, so \
         the measured transfers last longer",
    ),
    run: bursts,
};

const PATH_BPS: u64 = 4_780_000_000;
const PATH: World = World { name: "two regions", one_way_ms: &[&[63]], nodes: &[1] };

/// The rate of the second half of a stream of twice `bytes`, from the time that each of the two lengths takes, Mbit/s.
fn rate_mbps(bytes: u64, took_ms: impl Fn(u64) -> Result<f64>) -> Result<f64> {
    Ok(bytes as f64 * 8e-3 / (took_ms(2 * bytes)? - took_ms(bytes)?))
}

fn stream(effort: Effort) -> Result<Finding> {
    let model = |stack: &str| {
        rate_mbps(200_000_000, |bytes| {
            let mut study = study(2, 1, bytes, 1, vec![(machine(PATH_BPS, PATH_BPS), 1)]);
            // The table holds the round trip.
            (study.topology, study.latency_scale_ppm) = (TopologyPlan::FullMesh, 500_000);
            Ok(simulated_ms(&Wires::emulated(stack)?.run(there(&PATH, &study)?)?)?[1])
        })
    };
    let (links_bps, edges) = (vec![[PATH_BPS; 2]; 2], vec![([0, 1], [31_500_000; 2])]);
    let network = Network { links_bps, edges, buffer_ns: 100_000_000, loss: 0.0, reno: false };
    let reference = rate_mbps(effort.pick(50_000_000, 200_000_000), |bytes| {
        let chunk_bytes = bytes as usize;
        let load = Load {
            publishers: vec![0],
            primers: 0,
            interval_ns: 0,
            chunks: 1,
            chunk_bytes,
            idontwant: false,
        };
        Ok(packets::run(&network, &load, 1)?[0][1] as f64 / 1e6)
    })?;
    let (quic, tcp) = (model("Quic")?, model("Tcp")?);
    let rows = [
        (
            "Quic: the range of the measured stacks",
            quic,
            Expected::Within { low: 570.0, high: 1_398.0 },
            Evidence::Other,
        ),
        ("Quic: quinn without CPU time", quic, within(reference, 0.25), Evidence::CrossCheck),
        ("Quic: rust-libp2p", quic, within(570.0, 0.25), Evidence::Other),
        ("QuicGo: go-libp2p", model("QuicGo")?, within(843.0, 0.25), Evidence::Other),
        ("Tcp: rust-libp2p", tcp, within(1_398.0, 0.25), Evidence::Other),
        ("Tcp: go-libp2p", tcp, within(872.0, 0.25), Evidence::Other),
    ];
    let rows = rows.map(|(case, rate_mbps, expected, evidence)| {
        Row::new(case, rate_mbps, expected, "Mbit/s", "one stream").counts_as(evidence)
    });
    Ok(Finding { rows: rows.into(), ..Finding::default() })
}

pub(crate) const FIVE_REGIONS: World = World {
    name: "gossipsim",
    one_way_ms: &[
        &[8, 40, 70, 90, 110],
        &[40, 8, 30, 80, 60],
        &[70, 30, 8, 60, 70],
        &[90, 80, 60, 10, 70],
        &[110, 60, 70, 70, 15],
    ],
    nodes: &[35, 20, 10, 25, 10],
};

/// A message that is this many separate ones over gossipsub.
fn chunks(count: u64) -> ChunksPlan {
    ChunksPlan { chunks: count as u32, needed: count as u32, over: Box::new(mainnet_gossip()) }
}

fn segments(effort: Effort) -> Result<Finding> {
    let (mut finding, messages) = (Finding::default(), effort.pick(2, 6));
    let cases = [(256, 0.84, 0.46), (1_024, 4.85, 0.74), (512, 1.72, 0.56), (2_048, 15.0, 1.11)];
    for (kibibytes, whole_s, segments_s) in cases.into_iter().take(effort.pick(2, 4)) {
        let pulled =
            GossipPlan::Segments(chunks(kibibytes / 32), Pushing { peers: 2, timeout_ns: 200_000_000 });
        for (name, gossip, expected_s) in
            [("whole", mainnet_gossip(), whole_s), ("segments", pulled, segments_s)]
        {
            // 1 MiB is 746 kB after compression.
            let mut study = study(
                500,
                70,
                kibibytes * 746_000 / 1_024,
                messages,
                vec![(machine(50_000_000, 100_000_000), 1)],
            );
            study.gossip = gossip;
            let mut models = vec![("", Wires::emulated("QuicGo")?)];
            if name == "whole" && kibibytes == 2_048 {
                let plain = ["transport=None", "background=None", "host=None"];
                models.push((", links shared equally", Wires::mainnet(&plain)?));
            }
            for (model, wires) in models {
                let median_s = simulated_ms(&wires.run(there(&FIVE_REGIONS, &study)?)?)?[0] / 1e3;
                let (case, sample) =
                    (format!("{kibibytes} KiB, {name}{model}: median"), format!("{messages} messages"));
                finding.rows.push(
                    Row::new(case, median_s, within(expected_s, 0.25), "s", sample)
                        .counts_as(Evidence::Typical(Quantity::Propagation)),
                );
            }
        }
    }
    Ok(finding)
}

/// The network of go-libp2p in Shadow.
pub(super) fn shadow_network(
    bytes: u64,
    messages: u32,
    gossip: GossipPlan,
    interval_ns: u64,
) -> Result<Model> {
    let links = [(1_024_000_000, 20), (50_000_000, 80)].map(|(bps, share)| (machine(bps, bps), share));
    let mut study = study(1_000, 35, bytes, messages, links.into());
    (study.gossip, study.interval_ns) = (gossip, interval_ns);
    published_from_fast_links(&mut study, 1)
}

fn bursts(effort: Effort) -> Result<Finding> {
    let mut finding = Finding::default();
    let cases = [
        (1, 128, 4.52),
        (1, 1_024, 5.83),
        (64, 128, 9.23),
        (4, 128, 5.66),
        (1, 2_048, 8.91),
        (1, 8_192, 12.99),
        (16, 128, 6.16),
    ];
    for (count, kibibytes, expected) in cases.into_iter().take(effort.pick(3, 7)) {
        let gossip = if count == 1 { mainnet_gossip() } else { GossipPlan::Chunks(chunks(count)) };
        let model = shadow_network(count * kibibytes * 1_024, 1, gossip, 300_000_000_000)?;
        let record = Wires::cold(SHADOW_STACK)?.run(model)?;
        let [_, p95_ms] = simulated_ms(&record)?;
        let (case, sample) = (
            |what: &str| format!("{count} x {kibibytes} KiB: {what}"),
            "one publication, as in the source".to_owned(),
        );
        let duplicates_per_node = duplicates(&record) / count as f64;
        finding.rows.push(
            Row::new(case("duplicates"), duplicates_per_node, within(expected, 0.25), "per node", &sample)
                .counts_as(Evidence::Typical(Quantity::Duplicates)),
        );
        if count == 16 {
            finding.rows.push(
                Row::new(case("p95"), p95_ms / 1e3, Expected::AtMost(4.0), "s", &sample)
                    .counts_as(Evidence::Tail(Quantity::Propagation)),
            );
        }
    }
    Ok(finding)
}
