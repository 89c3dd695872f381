//! The cost of propagating a block: by flooding, by announcements, and in erasure-coded chunks.
//!
//! The yardstick is a loop written by hand (`support/flood_yardstick.rs`). The full model is measured beside
//! it, in turn, through the public facade, on the same graph, sizes, rates and latencies. The ratio is that of the times
//! for the same blocks: `full`, one copy after another, is to stay within 1.3, and `shared`, whose copies share the
//! uplink, within 2.5. `causes` is the full model that also keeps every node's first arrival with its cause, which is
//! what reports are made of. The other two families have loops of their own (`support/families_yardstick.rs`).
//!
//! `cargo bench --profile dist -p sim-core --bench flood [-- --large]`

#![allow(clippy::disallowed_types, reason = "a benchmark reads the clock")]
#![allow(missing_docs, reason = "a benchmark has no readers of its documentation")]

#[path = "support/clock.rs"]
mod clock;
#[path = "support/families_yardstick.rs"]
mod families_yardstick;
#[path = "support/flood_yardstick.rs"]
mod flood_yardstick;

use flood_yardstick::{DEGREE, Flood, YardstickResult};
use sim_core::{Model, Resources, Simulation};
use sim_engine::net::topology::Topology;
use sim_model::consensus::params::{BroadcastPlan, ConsensusPlan};
use sim_model::execution::params::{Algorithm, ExecutionPlan, Pipeline};
use sim_model::execution::profile;
use sim_model::gossip::params::{
    ANNOUNCEMENT_BYTES, AnnouncePlan, CodedPlan, ForwardRule, GossipPlan, Unasked,
};
use sim_model::kernel::{InverseCdf, Purpose, draw};
use sim_model::model::run::{RunPlan, StakePlan};
use sim_model::model::{ChainModel, NetworkModel, NodesModel};
use sim_model::net::params::{HardwareClass, JitterPlan, LatencyTable, LinkDiscipline, Region, TopologyPlan};
use sim_model::workload::params::WorkloadPlan;

const SEED: u64 = 7;
const REGIONS: u64 = 8;

/// A network every model is measured on: random neighbours, eight regions, 5 to 140 ms between them.
struct Network {
    n_nodes: u32,
    /// The same graph for both: regular, so that every row has [`DEGREE`] entries.
    adjacency: Vec<u32>,
    region: Vec<u8>,
    base_latency_ns: Vec<u64>,
    jitter: InverseCdf,
}

impl Network {
    fn new(n_nodes: u32) -> Self {
        let n = u64::from(n_nodes);
        let graph = TopologyPlan::RandomRegular { degree: DEGREE as u32 };
        let draws = |k| draw(SEED, Purpose::TOPOLOGY, 0, k);
        let graph = Topology::build(&graph, n_nodes, draws).expect("a regular graph");
        let distance_ns = |i: u64| 5_000_000 + (i / REGIONS).abs_diff(i % REGIONS) * 19_000_000;
        Self {
            n_nodes,
            adjacency: graph.neighbours,
            region: (0..n).map(|i| (draw(SEED, Purpose::PLACEMENT, i, 0) % REGIONS) as u8).collect(),
            base_latency_ns: (0..REGIONS * REGIONS).map(distance_ns).collect(),
            jitter: InverseCdf::log_normal(1.05, 1.8, 1.0).expect("valid percentiles"),
        }
    }

    fn flood(&self, blocks: u32) -> Flood<'_> {
        Flood {
            n_nodes: self.n_nodes,
            adjacency: &self.adjacency,
            region: &self.region,
            base_latency_ns: &self.base_latency_ns,
            jitter: &self.jitter,
            bytes: 20_000,
            up_bps: 100_000_000,
            down_bps: 500_000_000,
            blocks,
            gap_ns: 3_000_000_000,
            seed: SEED,
        }
    }
}

fn yardstick(network: &Network, blocks: u32) -> (f64, YardstickResult) {
    let flood = network.flood(blocks);
    let start = clock::Clock::start();
    let result = flood_yardstick::run(&flood);
    (start.elapsed().as_secs_f64(), result)
}

fn median(values: &mut [f64]) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

/// The network as a model.
fn model_of(network: &Network, blocks: u32) -> Model {
    let regions = REGIONS as usize;
    let region =
        |i: usize| Region { name: format!("r{i}"), latitude_mdeg: 0, longitude_mdeg: i as i32 * 1_000 };
    let row = |i: usize| network.base_latency_ns[i * regions..(i + 1) * regions].to_vec();
    let bench = "a benchmark";
    let hardware = HardwareClass {
        name: "plain".into(),
        up_bps: 100_000_000,
        down_bps: 500_000_000,
        cores: 1,
        speed_ppm: 1_000_000,
        source: bench.into(),
    };
    let profile = profile::base(profile::IN_MEMORY).expect("a built-in profile");
    Model {
        name: "base".into(),
        seed: SEED,
        run: RunPlan { blocks, warm_up: 0, partitions: 1, is_forecast: false },
        nodes: NodesModel {
            count: network.n_nodes,
            region_weights: (0..regions).map(|r| (r, 1)).collect(),
            hardware: vec![(hardware, 1)].into(),
            stake: StakePlan::Equal,
            hardware_by_region: Vec::new(),
            placed: None,
            clients: Vec::new(),
            client_of: Default::default(),
        },
        network: NetworkModel {
            latency: LatencyTable {
                name: bench.into(),
                source: bench.into(),
                regions: (0..regions).map(region).collect(),
                one_way_ns: (0..regions).map(row).collect(),
            },
            latency_scale_ppm: 1_000_000,
            jitter: JitterPlan { p90_ppm: 1_400_000, floor_ppm: 1_000_000, cap_ppm: 4_000_000 },
            bandwidth_scale_ppm: 1_000_000,
            links: LinkDiscipline::Fifo,
            connections: Default::default(),
            topology: TopologyPlan::RandomRegular { degree: DEGREE as u32 },
            gossip: GossipPlan::Flood,
            protocols: Vec::new(),
            forward: ForwardRule::AfterHeaderCheck { check_ns: 0 },
            transport: None,
            counts_redundant: false,
            sharing_tolerance_ppm: 0,
        },
        interventions: Vec::new(),
        rollups: Vec::new(),
        chains: vec![ChainModel {
            name: "main".into(),
            consensus: ConsensusPlan::Broadcast(BroadcastPlan {
                interval_ns: 3_000_000_000,
                poisson: false,
                payload_bytes: 20_000,
            }),
            gas_limit: 0,
            initial_base_fee_wei: 0,
            blobs: None,
            fee_market: Default::default(),
            lanes: Default::default(),
            execution: ExecutionPlan {
                algorithm: Algorithm::Serial,
                cores: Some(1),
                speed_ppm: 1_000_000,
                pipeline: Pipeline::BeforeVoting,
                profile,
                cached_ppm: 750_000,
                evm_ppm: 1_000_000,
                wasm_ppm: 1_000_000,
                prefetch: None,
                root_batch: None,
                signature_ns: None,
            },
            workload: WorkloadPlan::Empty,
            limits: Default::default(),
            beacon: None,
            application: None,
            voting: None,
            building: Default::default(),
            state: Default::default(),
            frontier: None,
            demand_curve: None,
            path: Default::default(),
        }],
        metrics: Vec::new(),
        economy: None,
        origin: None,
        host: Default::default(),
    }
}

/// Seconds and events of a run through the facade, setting up not counted.
fn full(model: &Model, causes: bool) -> (f64, u64) {
    let resources = Resources { causes, ..Resources::default() };
    let mut simulation = Simulation::with_resources(model.clone(), &resources).expect("a sound model");
    let start = clock::Clock::start();
    simulation.run().expect("the run ends");
    (start.elapsed().as_secs_f64(), simulation.events())
}

/// The families that do not push: the full model over the loop written by hand, in turn.
fn families(n_nodes: u32, blocks: u32, rounds: usize) {
    const PART_BYTES: u64 = 1_000;
    const PARTS: u32 = 50;
    const PARTS_NEEDED: u32 = 20;
    let network = Network::new(n_nodes);
    let flood = network.flood(blocks);
    let announced = AnnouncePlan {
        push: Unasked::Chosen(0),
        timeout_ns: 60_000_000_000,
        announcement_bytes: ANNOUNCEMENT_BYTES,
        compact: None,
    };
    let coded = CodedPlan {
        redundancy_ppm: 2_500_000,
        by_stake: false,
        set: 0,
        part_bytes: PART_BYTES,
        fan_out: 0,
        repair_ns: 0,
        decode_ns_a_mb: 0,
    };
    for (family, gossip) in
        [("announced", GossipPlan::Announce(announced)), ("coded", GossipPlan::Coded(coded))]
    {
        let mut model = model_of(&network, blocks);
        model.network.gossip = gossip;
        let (mut ratios, mut least, mut events) = (Vec::new(), [f64::INFINITY; 2], [0; 2]);
        for _ in 0..rounds {
            let start = clock::Clock::start();
            let (handled, deliveries) = match family {
                "coded" => families_yardstick::coded(&flood, PART_BYTES, PARTS, PARTS_NEEDED),
                _ => families_yardstick::ask_first(&flood),
            };
            let seconds = start.elapsed().as_secs_f64();
            assert_eq!(deliveries, u64::from(n_nodes) * u64::from(blocks), "everybody gets everything");
            let (taken, by_full) = full(&model, false);
            least = [least[0].min(seconds), least[1].min(taken)];
            events = [handled, by_full];
            ratios.push(taken / seconds);
        }
        for (k, who) in ["by hand", "full"].into_iter().enumerate() {
            let ratio = if k == 0 { 1.0 } else { median(&mut ratios) };
            let (ns, ms) = (least[k] * 1e9 / events[k] as f64, least[k] * 1e3 / f64::from(blocks));
            println!(
                "{:<18} {n_nodes:>9} {:>12} {ns:>10.1} {ms:>12.2} {ratio:>8.2}",
                format!("{family}, {who}"),
                events[k]
            );
        }
    }
}

/// Repeats one variant for a profiler: `-- --only full`.
fn profile(variant: &str) {
    let network = Network::new(100_000);
    let model = model_of(&network, 8);
    let mut shared = model.clone();
    shared.network.links = LinkDiscipline::MaxMin;
    for _ in 0..5 {
        let seconds = match variant {
            "yardstick" => yardstick(&network, 8).0,
            "full" => full(&model, false).0,
            "causes" => full(&model, true).0,
            "shared" => full(&shared, false).0,
            other => panic!("no model `{other}`: yardstick, full, causes, shared"),
        };
        println!("{variant:<10} {seconds:.3} s");
    }
}

/// The peak memory of this process, MiB, if the system reports it.
fn peak_mib() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find(|line| line.starts_with("VmHWM:"))?;
    line.split_whitespace().nth(1)?.parse::<u64>().ok().map(|kib| kib / 1024)
}

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let has = |flag: &str| arguments.iter().any(|a| a == flag);
    if has("--list") {
        return;
    }
    if let Some(at) = arguments.iter().position(|a| a == "--only") {
        return profile(arguments.get(at + 1).map_or("", String::as_str));
    }
    let sizes: &[(u32, u32, usize)] = match () {
        () if has("--test") => &[(1_000, 2, 2)],
        () if has("--large") => &[(10_000, 16, 5), (100_000, 8, 5), (1_000_000, 2, 2)],
        () => &[(10_000, 16, 5), (100_000, 8, 5)],
    };
    println!(
        "{:<18} {:>9} {:>12} {:>10} {:>12} {:>8}",
        "model", "nodes", "events", "ns/event", "ms/block", "ratio"
    );
    for &(n_nodes, blocks, rounds) in sizes {
        let network = Network::new(n_nodes);
        let model = model_of(&network, blocks);
        let mut shared = model.clone();
        shared.network.links = LinkDiscipline::MaxMin;
        let mut least = [f64::INFINITY; 4];
        let mut events = [0; 4];
        let mut ratios = [Vec::new(), Vec::new(), Vec::new()];
        for _ in 0..rounds {
            let (seconds, result) = yardstick(&network, blocks);
            // A regular graph is connected: every node gets every block.
            assert_eq!(result.deliveries, u64::from(n_nodes) * u64::from(blocks));
            let runs =
                [(seconds, result.events), full(&model, false), full(&model, true), full(&shared, false)];
            for (k, (taken, handled)) in runs.into_iter().enumerate() {
                least[k] = least[k].min(taken * 1e9 / handled as f64);
                events[k] = handled;
                if k > 0 {
                    ratios[k - 1].push(taken / seconds);
                }
            }
        }
        for (k, model) in ["yardstick", "full", "causes", "shared"].into_iter().enumerate() {
            let ratio = k.checked_sub(1).map_or(1.0, |r| median(&mut ratios[r]));
            let ms = least[k] * events[k] as f64 / 1e6 / f64::from(blocks);
            println!("{model:<18} {n_nodes:>9} {:>12} {:>10.1} {ms:>12.2} {ratio:>8.2}", events[k], least[k]);
        }
    }
    let (n_nodes, blocks, rounds) = if has("--test") { (1_000, 2, 2) } else { (10_000, 8, 5) };
    families(n_nodes, blocks, rounds);
    if let Some(mib) = peak_mib() {
        println!("peak memory of all the above: {mib} MiB");
    }
}
