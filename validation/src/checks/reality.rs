//! Measurements of real networks, and of real programs in an emulated one.
//!
//! Bandwidths, latencies and stacks are those of the measurements' sources. All rows use the mechanisms of the preset `ideal-ethereum`
//! ([`Wires`]), whose `warm` and `validation` were fitted to the median of mainnet's large blocks. The other rows are predictions.
//! A miss stays in the page with its reason.

use crate::check::{Check, Effort, Evidence, Expected, Finding, Row};
use crate::nets::{Study, arrivals, gossipsub, machine, run};
use anyhow::{Context, Result};
use sim_core::{Changes, Library, Model, RunRecord, Scenario};
use sim_model::gossip::params::{GossipPlan, GossipsubPlan};
use sim_model::kernel::random::{Purpose, draw};
use sim_model::model::NetworkModel;
use sim_model::model::run::{PlacedPlan, StakePlan};
use sim_model::net::connections::ConnectionsPlan;
use sim_model::net::hosts::HostRule;
use sim_model::net::params::{
    HardwareClass, LatencyTable, LinkDiscipline, Region, TopologyPlan, TransportPlan,
};
use sim_report::metrics::Quantity;
use std::path::Path;

/// Gossipsub as measured in Shadow.
pub const SHADOW: Check = Check {
    name: "reality-gossipsub-shadow",
    family: "reality",
    question: "How long does a message take to reach the last node over gossipsub, and how many copies come in vain?",
    expected: "as measured with nim-libp2p in Shadow, an emulated network: 0.88, 5.76 and 12.56 s for 200, 1,000 and 1,800 kB among \
               1,500 nodes, 0.975 and 1.105 s for 150 kB among 3,000 and 12,000; duplicates a node beside them. Lines of 40 to 200 \
               Mbit/s, latencies of 40 to 112 ms, a heartbeat of 1 s, IDONTWANT on",
    source: "vac.dev, 12 August 2025, read off its figures (within 60 ms); lines and latencies: vacp2p/dst-gossipsub-test-node, \
             shadow/topogen.py",
    tolerance: "40 % for the last node, which is a tail; 25 % for duplicates, which are a mean: what a user needs to compare designs",
    understood_miss: Some(
        "nim-libp2p forgot at each heartbeat who had said IDONTWANT, so that messages under way for seconds came more often, and \
         took longer; nodes here follow go-libp2p. Small messages are too slow on cold connections",
    ),
    run: shadow,
};

/// Blocks on mainnet.
pub const MAINNET: Check = Check {
    name: "reality-mainnet-blocks",
    family: "reality",
    question: "How much later than the first of 170 observers does the median one see a block, by its size?",
    expected: "as measured on mainnet over 50,318 blocks: 104 ms for 9 kB, 348 ms for 238 kB, 0.93 ms more for each kB, and 2.5 ms at p95; a p99 of 427 and 1,248 ms; 2 to 6 \
               duplicates of a block. Lines as in EIP-7870's tests: 40 % of the nodes with 1 Gbit/s, 60 % with 15 Mbit/s up and 50 down",
    source: "ethpandaops/investigations, 2026-05, block size and propagation (25 April to 2 May 2026); duplicates: probelab.io and \
             vac.dev; regions and latencies: libp2p/test-plans, gossipsub-interop",
    tolerance: "25 % for medians and 40 % for tails; duplicates within the range that the studies give",
    understood_miss: None,
    run: mainnet,
};

/// Blocks on mainnet from the moment that a relay publishes them.
pub const RELAYS: Check = Check {
    name: "reality-mainnet-relays",
    family: "reality",
    question: "How long after a relay has published it does a block take to reach nodes on mainnet?",
    expected: "as measured on mainnet in a week of August 2025: 95 % of the blocks within about 800 ms. A block of usual size (107 kB), \
               published from a fast line",
    source: "ethresear.ch 23016, \"An analysis of attestation timings in a 6-s slot\" (Ultrasound, Flashbots, Titan); size: median of \
             builders' blocks, ethpandaops/investigations, 2026-05, after snappy",
    tolerance: "25 %, as for every median",
    understood_miss: None,
    run: relays,
};

/// One-way latencies between regions, ms, and the number of nodes in each.
pub(crate) struct World {
    pub name: &'static str,
    pub one_way_ms: &'static [&'static [u64]],
    pub nodes: &'static [u64],
}

pub(crate) const EMULATED: World = World {
    name: "shadow-topogen",
    one_way_ms: &[
        &[90, 112, 94, 76, 58],
        &[112, 72, 94, 76, 58],
        &[94, 94, 54, 76, 58],
        &[76, 76, 76, 40, 58],
        &[58, 58, 58, 58, 40],
    ],
    nodes: &[1, 1, 1, 1, 1],
};

/// Australia, Europe, east and west Asia, east and west of North America, South Africa, South America.
pub(crate) const CRAWLED: World = World {
    name: "libp2p-test-plans",
    one_way_ms: &[
        &[2, 165, 110, 180, 150, 110, 220, 190],
        &[165, 2, 125, 60, 70, 110, 95, 140],
        &[110, 125, 4, 110, 140, 100, 175, 175],
        &[180, 60, 110, 5, 110, 150, 110, 145],
        &[150, 70, 140, 110, 2, 60, 130, 100],
        &[110, 110, 100, 150, 60, 2, 160, 100],
        &[220, 95, 175, 110, 130, 160, 7, 190],
        &[190, 140, 175, 145, 100, 100, 195, 7],
    ],
    nodes: &[290, 5_599, 1_059, 161, 2_894, 1_240, 47, 36],
};

/// The model of a study whose nodes are in these regions.
pub(super) fn there(world: &World, study: &Study) -> Result<Model> {
    Ok(moved(world, study.model()?))
}

/// A model with the regions and latencies of a world.
pub(crate) fn moved(world: &World, mut model: Model) -> Model {
    let place = |n: usize| Region { name: format!("place {n}"), latitude_mdeg: 0, longitude_mdeg: 0 };
    model.network.latency = LatencyTable {
        name: world.name.to_owned(),
        source: world.name.to_owned(),
        regions: (0..world.nodes.len()).map(place).collect(),
        one_way_ns: world
            .one_way_ms
            .iter()
            .map(|row| row.iter().map(|ms| ms * 1_000_000).collect())
            .collect(),
    };
    model.nodes.region_weights = world.nodes.iter().copied().enumerate().collect();
    model
}

/// A study whose nodes are where crawlers of mainnet found them.
pub(super) fn crawled(study: &Study) -> Result<Model> {
    there(&CRAWLED, study)
}

/// Links as in EIP-7870's tests.
pub(super) fn mainnet_lines() -> Vec<(HardwareClass, u64)> {
    vec![(machine(1_000_000_000, 1_000_000_000), 40), (machine(15_000_000, 50_000_000), 60)]
}

/// A study on mainnet's links and regions in which only nodes with fast links publish, as relays do.
pub(super) fn published_by_relays(study: &mut Study) -> Result<Model> {
    study.hardware = mainnet_lines();
    published_from_fast_links(study, 2)
}

/// A study on mainnet's regions in which this many fifths of the nodes have the first class of hardware, and only these publish.
pub(super) fn published_from_fast_links(study: &mut Study, fifths: u32) -> Result<Model> {
    let is_fast = |node: u32| node % 5 < fifths;
    study.stake = StakePlan::Given((0..study.nodes).map(|node| u64::from(is_fast(node))).collect());
    let mut model = crawled(study)?;
    model.nodes.placed = Some(PlacedPlan {
        file: "fast and slow lines".to_owned(),
        regions: Default::default(),
        classes: (0..study.nodes).map(|node| u16::from(!is_fast(node))).collect(),
        others: Default::default(),
    });
    Ok(model)
}

/// Messages of a size over gossipsub; each has propagated before the next.
pub(super) fn study(
    nodes: u32,
    degree: u32,
    bytes: u64,
    messages: u32,
    lines: Vec<(HardwareClass, u64)>,
) -> Study {
    let mut study = Study::new(nodes, TopologyPlan::RandomRegular { degree });
    (study.payload_bytes, study.payloads, study.hardware) = (bytes, messages, lines);
    study.interval_ns = 60_000_000_000;
    study
}

/// Duplicates per node and message.
pub(crate) fn duplicates(record: &RunRecord) -> f64 {
    let all: u64 = record.nodes.iter().map(|node| node.duplicates).sum();
    all as f64 / (record.nodes.len() * record.blocks.len()) as f64
}

/// Near a measured value, with a relative tolerance.
pub(super) fn within(value: f64, share: f64) -> Expected {
    Expected::Near { value, tolerance: value * share }
}

/// How links, connections and hosts work in a study.
#[derive(Clone, Copy, Debug)]
pub struct Wires {
    /// How messages share the access links.
    pub links: LinkDiscipline,
    /// Congestion control, if there is any.
    pub transport: Option<TransportPlan>,
    /// The settings of connections.
    pub connections: ConnectionsPlan,
    /// The host of every node.
    pub host: HostRule,
}

impl Wires {
    /// Mainnet as the preset `ideal-ethereum` has it, with `path=value` changes to `host` or within `network.connections`. Its hardware classes are in
    /// the order of [`mainnet_lines`].
    ///
    /// # Errors
    /// A change is not valid.
    pub fn mainnet(set: &[&str]) -> Result<Self> {
        let section = |change: &str| if change.starts_with("host") { "" } else { "network.connections." };
        let set = set.iter().map(|change| format!("{}{change}", section(change))).collect();
        let (text, changes) =
            (r#"(version: 2, base: "ideal-ethereum")"#, Changes { set, ..Changes::default() });
        let model = Scenario::parse(text, Path::new("mainnet.ron"), &Library::default(), &changes)?.base;
        let NetworkModel { links, transport, connections, .. } = model.network;
        Ok(Self { links, transport, connections, host: model.host.all })
    }

    /// The same mechanisms in an emulator: one stack and one library, and no loss, CPU time, other traffic or history.
    ///
    /// # Errors
    /// The stack is unknown.
    pub fn emulated(stack: &str) -> Result<Self> {
        Self::emulated_with(stack, "cold=false")
    }

    fn emulated_with(stack: &str, start: &str) -> Result<Self> {
        let (stack, go) = (format!("transport={stack}"), r#"clients={"go-libp2p": 1}"#);
        Self::mainnet(&[&stack, go, "class_loss=None", "background=None", "host=None", "warm=None", start])
    }

    /// The same for an emulation whose connections have carried nothing before.
    ///
    /// # Errors
    /// The stack is unknown.
    pub fn cold(stack: &str) -> Result<Self> {
        Self::emulated_with(stack, "cold=true")
    }

    pub(super) fn applied(&self, mut model: Model) -> Model {
        let network = &mut model.network;
        (network.links, network.transport, network.connections) =
            (self.links, self.transport, self.connections);
        model.host.all = self.host;
        model
    }

    pub(crate) fn run(&self, model: Model) -> Result<RunRecord> {
        run(self.applied(model))
    }
}

/// The stack that is closest to Shadow's own TCP, which is Reno without a restart after idle time (`tcp_cong_reno.c` at `05e5aa4`).
pub(crate) const SHADOW_STACK: &str = "QuicGo";

/// The peers of a mainnet node.
pub(super) const PEERS: u32 = 70;

/// Gossipsub as mainnet's clients run it: they publish to their mesh only.
pub(super) fn mainnet_gossip() -> GossipPlan {
    GossipPlan::Gossipsub(GossipsubPlan { flood_publish: false, ..gossipsub() })
}

/// The network of nim-libp2p in Shadow, where messages are 10 s apart.
pub(crate) fn vac_network(nodes: u32, kilobytes: u64, messages: u32) -> Result<Model> {
    let lines = (1..=5).map(|n| (machine(n * 40_000_000, n * 40_000_000), 1)).collect();
    let mut study = study(nodes, 16, kilobytes * 1_000, messages, lines);
    let mut gossip = gossipsub();
    (gossip.heartbeat_ns, gossip.flood_publish) = (1_000_000_000, false);
    (study.gossip, study.interval_ns) = (GossipPlan::Gossipsub(gossip), 10_000_000_000);
    there(&EMULATED, &study)
}

/// The mean time until the last node has a message, s.
pub(crate) fn last_node_s(record: &RunRecord) -> Result<f64> {
    let mut latest = 0.0;
    for (block, arrived) in record.blocks.iter().zip(arrivals(record)) {
        let last = arrived.into_iter().collect::<Option<Vec<u64>>>().context("a node was never reached")?;
        let last = last.into_iter().max().context("there are nodes")?;
        latest += (last - block.published_ns) as f64 / 1e9 / record.blocks.len() as f64;
    }
    Ok(latest)
}

fn shadow(effort: Effort) -> Result<Finding> {
    let mut finding = Finding::default();
    let messages = effort.pick(2, 10);
    let cases = [
        (1_500, 200, 0.88, 4.52),
        (1_500, 1_000, 5.76, 5.64),
        (1_500, 1_800, 12.56, 7.2),
        (3_000, 150, 0.975, 4.66),
        (12_000, 150, 1.105, 4.74),
    ];
    for (nodes, kilobytes, last_s, in_vain) in cases.into_iter().take(effort.pick(3, 5)) {
        let record = Wires::cold(SHADOW_STACK)?.run(vac_network(nodes, kilobytes, messages)?)?;
        let (latest, copies) = (last_node_s(&record)?, duplicates(&record));
        let sample = format!("{messages} messages");
        let case = |what: &str| format!("{nodes} nodes, {kilobytes} kB: {what}");
        finding.rows.push(
            Row::new(case("last node"), latest, within(last_s, 0.4), "s", &sample)
                .counts_as(Evidence::Tail(Quantity::Propagation)),
        );
        finding.rows.push(
            Row::new(case("duplicates"), copies, within(in_vain, 0.25), "a node", &sample)
                .counts_as(Evidence::Typical(Quantity::Duplicates)),
        );
    }
    finding.notes.push(
        "Lines and places are drawn apart from each other; in the emulated network they go together."
            .to_owned(),
    );
    Ok(finding)
}

/// Observers on mainnet.
const OBSERVERS: u64 = 170;

/// How much later than the first observer the others see a block, ms, and duplicates per node.
#[derive(Clone, Copy, Debug)]
pub struct Dispersion {
    /// The median observer.
    pub median: f64,
    /// The p95 over observers.
    pub p95: f64,
    /// The p99 over observers.
    pub p99: f64,
    /// Duplicates per node.
    pub duplicates: f64,
}

/// Blocks as on mainnet.
///
/// # Errors
/// The run failed.
pub fn dispersion(wires: &Wires, kilobytes: u64, messages: u32) -> Result<Dispersion> {
    let nodes = 1_500;
    let mut study = study(nodes, PEERS, kilobytes * 1_000, messages, Vec::new());
    study.gossip = mainnet_gossip();
    let record = wires.run(published_by_relays(&mut study)?)?;
    let mut behind = Vec::new();
    for (block, arrived) in arrivals(&record).into_iter().enumerate() {
        let observer = |n| draw(study.seed, Purpose::STATISTICS, block as u64, n) % u64::from(nodes);
        let seen: Vec<u64> = (0..OBSERVERS).filter_map(|n| arrived[observer(n) as usize]).collect();
        let first = seen.iter().copied().min().context("somebody has it")?;
        behind.extend(seen.into_iter().map(|at| (at - first) as f64 / 1e6));
    }
    behind.sort_by(f64::total_cmp);
    let at = |share: f64| behind[(share * (behind.len() - 1) as f64) as usize];
    Ok(Dispersion { median: at(0.5), p95: at(0.95), p99: at(0.99), duplicates: duplicates(&record) })
}

/// Time from a relay's publication of a block until 95 % of the nodes have it, ms.
///
/// # Errors
/// The run failed.
pub fn publish_to_seen(wires: &Wires, kilobytes: u64, messages: u32) -> Result<f64> {
    let mut study = study(1_500, PEERS, kilobytes * 1_000, messages, Vec::new());
    study.gossip = mainnet_gossip();
    let record = wires.run(published_by_relays(&mut study)?)?;
    let mut after = Vec::new();
    for (block, arrived) in record.blocks.iter().zip(arrivals(&record)) {
        after.extend(arrived.into_iter().flatten().map(|at| (at - block.published_ns) as f64 / 1e6));
    }
    after.sort_by(f64::total_cmp);
    after.get((0.95 * after.len() as f64) as usize).copied().context("somebody has it")
}

fn relays(effort: Effort) -> Result<Finding> {
    let mut finding = Finding::default();
    let messages = effort.pick(10, 60);
    let p95_ms = publish_to_seen(&Wires::mainnet(&[])?, 107, messages)?;
    let sample = format!("{messages} blocks, 1500 nodes");
    finding.rows.push(
        Row::new("107 kB: 95 %", p95_ms, within(800.0, 0.25), "ms", &sample)
            .counts_as(Evidence::Tail(Quantity::Propagation)),
    );
    Ok(finding)
}

fn mainnet(_: Effort) -> Result<Finding> {
    let mut finding = Finding::default();
    // Ten blocks are too few for the difference of two medians.
    let messages = 60;
    let mut percentiles = Vec::new();
    for (kilobytes, median_ms, p99_ms) in [(9, 104.0, 427.0), (238, 348.0, 1_248.0)] {
        let delays = dispersion(&Wires::mainnet(&[])?, kilobytes, messages)?;
        percentiles.push([delays.median, delays.p95]);
        let sample = format!("{messages} blocks, 1500 nodes");
        let case = |what: &str| format!("{kilobytes} kB: {what}");
        let name = case(if kilobytes == 238 { "median, fitted" } else { "median" });
        finding.rows.push(
            Row::new(name, delays.median, within(median_ms, 0.25), "ms", &sample)
                .counts_as(Evidence::Typical(Quantity::Propagation)),
        );
        let name = case(if kilobytes == 9 { "p99, fitted" } else { "p99" });
        finding.rows.push(
            Row::new(name, delays.p99, within(p99_ms, 0.4), "ms", &sample)
                .counts_as(Evidence::Tail(Quantity::Propagation)),
        );
        let expected = Expected::Within { low: 2.0, high: 6.0 };
        finding.rows.push(
            Row::new(case("duplicates"), delays.duplicates, expected, "a node", &sample)
                .counts_as(Evidence::Typical(Quantity::Duplicates)),
        );
    }
    let [median, p95] = [0, 1].map(|n| (percentiles[1][n] - percentiles[0][n]) / (238.0 - 9.0));
    finding.rows.push(Row::new(
        "growth of the median, fitted",
        median,
        within(0.93, 0.25),
        "ms/kB",
        "both sizes",
    ));
    finding.rows.push(
        Row::new("growth of the p95", p95, within(2.5, 0.4), "ms/kB", "both sizes")
            .counts_as(Evidence::Tail(Quantity::Propagation)),
    );
    finding.notes.push(
        "The preset's `warm` and `host.per_mb` were fitted to the median at 238 kB and its growth, and `host.pause` to the p99 at 9 kB.".to_owned(),
    );
    finding.notes.push(
        "The real distribution of bandwidth is not known. Blocks come from fast links, as the 95 % that relays publish do."
            .to_owned(),
    );
    Ok(finding)
}
