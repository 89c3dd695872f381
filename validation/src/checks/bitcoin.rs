//! Bitcoin's block propagation and stale rate, compared with a published simulator and measurements.
//!
//! Links, regions, connections and hash power are those of the simulator's authors. How a node serves its neighbours is
//! Lightcone's own: each neighbour that asks gets the block over the one uplink, in turn.

use super::beacon::median;
use super::reality::within;
use crate::check::{Check, Effort, Evidence, Expected, Finding, Row};
use crate::nets::{Study, arrivals, machine, run};
use anyhow::{Context, Result, ensure};
use sim_core::{Model, RunRecord, Simulation};
use sim_model::consensus::params::{ConsensusPlan, NakamotoPlan};
use sim_model::gossip::params::{ANNOUNCEMENT_BYTES, AnnouncePlan, CompactPlan, GossipPlan, Unasked};
use sim_model::kernel::random::{Purpose, draw};
use sim_model::kernel::shared_list::SharedList;
use sim_model::model::run::{PlacedPlan, StakePlan};
use sim_model::net::params::{HardwareClass, TopologyPlan};
use sim_model::records::record::BlockRecord;
use sim_model::workload::params::{FillPlan, WorkloadPlan};
use sim_report::metrics::Quantity;

/// The grid of Gervais et al.
pub const GERVAIS: Check = Check {
    name: "bitcoin-gervais-grid",
    family: "bitcoin",
    question: "With a block every 10 minutes, how long does it take to reach the median node, and how many blocks are lost, by size?",
    expected: "as in the authors' table for blocks that are announced first: 3.18, 13.62, 27.67, 57.79 and 133.3 s for 0.1, 0.5, 1, 2 \
               and 4 MB; 0.32, 1.63, 3.17, 6.24 and 11.85 % stale blocks. 6,000 nodes in 6 regions, 16 pools with 700 to 800 connections",
    source: "Gervais et al., \"On the Security and Performance of Proof of Work Blockchains\", CCS 2016; arthurgervais/Bitcoin-Simulator \
             (results, topology, lines, hash power)",
    tolerance: "25 % for medians; 30 % for stale blocks pooled over all rows: what a user needs to compare sizes and intervals. \
                A single row has few stale blocks and gets two standard errors more",
    understood_miss: Some(
        "stale blocks depend on where the other pools stand in a pool's queue of 700 to 800 requests. The authors' pools announce a block \
         to each other first, and each link has a latency of its own; here the order is random, and latency depends only on the regions. \
         The size of this effect has not been measured",
    ),
    run: gervais,
};

/// The same grid along its other axis.
pub const INTERVALS: Check = Check {
    name: "bitcoin-gervais-intervals",
    question: "How long does a block take to reach the median node, and how many are lost, if blocks come more often?",
    expected: "as in the authors' table for blocks that are announced first, at intervals that their network keeps up with: 0.1 MB every 60 and \
               20 s, 0.5 MB every 150 and 60 s, 1 MB every 150 s",
    understood_miss: None,
    run: intervals,
    ..GERVAIS
};

/// The savings of compact blocks.
pub const COMPACT: Check = Check {
    name: "bitcoin-compact-blocks",
    family: "bitcoin",
    question: "What share of the time until half and nine tenths of the nodes have a block is left with compact blocks?",
    expected: "9.9 % for half of the nodes and 12.4 % for nine tenths: 535 kB, of which 18 kB go first; 27 % of the receivers lack transactions",
    source: "Nagayama, Banno and Shudo, arXiv 1912.05208 (abstract); dsg-titech/simblock (lines, latencies and sizes of 2019)",
    tolerance: "25 %, as for every median",
    understood_miss: Some(
        "in the authors' simulator a sender waits until a block has arrived before it serves the next neighbour, so that whole blocks \
         take longer and there is more to save",
    ),
    run: compact,
};

/// Published measurements.
pub const MEASURED: Check = Check {
    name: "bitcoin-measured",
    family: "bitcoin",
    question: "How long did Bitcoin's blocks take to reach half and nine tenths of its nodes in 2012 and in 2014 to 2015?",
    expected: "6.5 and 26 s for blocks of 87 kB in 2012, 8.7 and 79 s for blocks of 540 kB in 2014 to 2015",
    source: "Decker and Wattenhofer, \"Information Propagation in the Bitcoin Network\", P2P 2013; Croman et al., \"On Scaling Decentralized \
             Blockchains\", 2016; the network is that of the grid above",
    tolerance: "25 %, as for every median",
    understood_miss: Some(
        "the network is the one measured in 2015. Clients of 2012 checked every transaction of a block before they offered it, which takes \
         no time here; slow and unreachable nodes of 2014, which make the last tenth, are not among those whose lines were measured. \
         Pools had a relay network of their own in 2014 to 2015; where they have each other's blocks at once, half of the nodes get 540 kB \
         as fast as measured",
    ),
    run: measured,
};

const SEED: u64 = 7;
/// Blocks per run. Every node's arrivals are kept.
const BLOCKS: u32 = 33;
const POOLS: u32 = 16;
/// Shares of the hash power of 2015's pools, thousandths.
const HASH_POWER: [u64; POOLS as usize] = [289, 196, 159, 133, 66, 54, 29, 16, 12, 12, 12, 9, 5, 5, 2, 2];
/// North America, Europe, South America, Asia and Pacific, Japan, Australia; in basis points.
const REGIONS: [u64; 6] = [3_869, 5_159, 113, 574, 119, 166];
const POOL_REGIONS: [u16; POOLS as usize] = [3, 3, 3, 0, 3, 0, 1, 1, 0, 0, 0, 1, 0, 0, 0, 0];
/// Percentiles of uplinks and downlinks by region, kbit/s: 5, 10, 25, 50, 75, 90 and 95.
const UP: [[u64; 7]; 6] = [
    [183, 306, 774, 2_379, 5_622, 9_767, 14_200],
    [202, 403, 1_108, 3_747, 9_480, 21_700, 32_150],
    [138, 177, 331, 760, 2_419, 4_017, 5_471],
    [150, 200, 609, 2_206, 6_836, 14_440, 23_600],
    [174, 273, 811, 2_155, 4_989, 7_175, 10_467],
    [195, 309, 663, 1_015, 4_136, 22_640, 25_367],
];
const DOWN: [[u64; 7]; 6] = [
    [394, 740, 2_876, 12_300, 29_700, 56_975, 84_933],
    [473, 1_029, 3_969, 10_933, 28_322, 59_100, 93_600],
    [231, 361, 879, 2_900, 7_471, 15_433, 24_850],
    [301, 498, 1_510, 4_071, 10_687, 24_600, 40_100],
    [245, 391, 1_097, 4_052, 21_788, 65_850, 81_267],
    [314, 527, 1_573, 5_677, 14_908, 34_433, 74_100],
];
/// The percentage of nodes that each percentile represents.
const STANDS_FOR: [u64; 7] = [8, 10, 20, 25, 20, 10, 7];

/// The index that a random number selects, in proportion to the weights.
fn pick(weights: &[u64], random: u64) -> usize {
    let mut left = random % weights.iter().sum::<u64>();
    let index = weights.iter().position(|weight| {
        let here = left < *weight;
        left = left.saturating_sub(if here { 0 } else { *weight });
        here
    });
    index.unwrap_or(0)
}

/// The topology: pools connect to 700 to 800 nodes, others as counted in 2015.
fn connections(nodes: u32) -> Vec<(u32, u32)> {
    const BINS: [(u32, u32); 6] = [(1, 4), (5, 9), (10, 14), (15, 19), (20, 29), (30, 124)];
    const WEIGHTS: [u64; 6] = [10, 40, 30, 13, 6, 1];
    let random = |entity: u64, k: u64| draw(SEED, Purpose::TOPOLOGY, entity, k);
    let mut edges = std::collections::BTreeSet::new();
    let mut degree = vec![0_u32; nodes as usize];
    for pool in 0..POOLS {
        edges.extend((0..pool).map(|other| (other, pool)));
        let wanted = (700 + random(pool.into(), 0) % 101) * u64::from(nodes) / 6_000;
        for k in 1..=wanted {
            edges.insert((pool, POOLS + (random(pool.into(), k) % u64::from(nodes - POOLS)) as u32));
        }
    }
    let wanted: Vec<u32> = (0..nodes)
        .map(|node| {
            let (low, high) = BINS[pick(&WEIGHTS, random(1 << 32 | u64::from(node), 0))];
            low + (random(1 << 32 | u64::from(node), 1) % u64::from(high - low + 1)) as u32
        })
        .collect();
    for node in POOLS..nodes {
        for k in 2..400 {
            if degree[node as usize] >= wanted[node as usize] {
                break;
            }
            let other = POOLS + (random(1 << 32 | u64::from(node), k) % u64::from(nodes - POOLS)) as u32;
            let has_room = degree[other as usize] < wanted[other as usize] || degree[node as usize] == 0;
            if other != node && has_room && edges.insert((node.min(other), node.max(other))) {
                degree[node as usize] += 1;
                degree[other as usize] += 1;
            }
        }
    }
    edges.into_iter().collect()
}

/// How pools learn of each other's blocks.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pools {
    /// Like all other nodes.
    Connected,
    /// Instantly, which is a lower bound for any relay network. One node represents all pools, with their bandwidth,
    /// connections and hash power.
    AtOnce,
}

/// Bitcoin as the authors modelled it.
fn network(nodes: u32, bytes: u64, interval_s: u64, seed: u64, pools: Pools) -> Result<Model> {
    let mut edges = connections(nodes);
    if pools == Pools::AtOnce {
        let one = |node: u32| if node < POOLS { 0 } else { node };
        edges = edges.into_iter().map(|(a, b)| if b < POOLS { (0, b) } else { (one(a), b) }).collect();
        edges.sort_unstable();
        edges.dedup();
    }
    let mut study =
        Study::new(nodes, TopologyPlan::Given { name: "Bitcoin in 2015".to_owned(), edges: edges.into() });
    study.latency = "gervais";
    study.gossip = GossipPlan::Announce(AnnouncePlan {
        push: Unasked::Chosen(0),
        timeout_ns: 1_200_000_000_000,
        announcement_bytes: ANNOUNCEMENT_BYTES,
        compact: None,
    });
    (study.payload_bytes, study.payloads, study.poisson) = (bytes, BLOCKS, true);
    (study.interval_ns, study.seed) = (interval_s * 1_000_000_000, seed);
    let mut stake: Vec<u64> = (0..nodes as usize).map(|n| HASH_POWER.get(n).copied().unwrap_or(0)).collect();
    let mut pool_bps = 100_000_000;
    if pools == Pools::AtOnce {
        stake[..POOLS as usize].fill(0);
        stake[0] = 1;
        pool_bps *= u64::from(POOLS);
    }
    study.stake = StakePlan::Given(stake.into());
    let line = |region: usize, up: usize, down: usize| {
        (machine(UP[region][up] * 1_000, DOWN[region][down] * 1_000), 1)
    };
    let lines = (0..6).flat_map(|region| (0..49).map(move |both| line(region, both / 7, both % 7)));
    let pools = std::iter::once((machine(pool_bps, pool_bps), 1));
    let hardware: Vec<(HardwareClass, u64)> = pools.chain(lines).collect();
    study.hardware = hardware;
    let mut model = study.model()?;
    let random = |node: u32, k: u64| draw(SEED, Purpose::PLACEMENT, 1 << 40 | u64::from(node), k);
    let regions: SharedList<u16> = (0..nodes)
        .map(|node| match POOL_REGIONS.get(node as usize) {
            Some(region) => *region,
            None => pick(&REGIONS, random(node, 0)) as u16,
        })
        .collect();
    let classes = (0..nodes).map(|node| {
        let [up, down] = [1, 2].map(|k| pick(&STANDS_FOR, random(node, k)));
        if node < POOLS { 0 } else { (1 + usize::from(regions[node as usize]) * 49 + up * 7 + down) as u16 }
    });
    let classes = classes.collect();
    model.nodes.placed =
        Some(PlacedPlan { file: "Bitcoin in 2015".to_owned(), regions, classes, others: Default::default() });
    Ok(model)
}

/// Seconds until a share of the nodes has each block.
fn reached(record: &RunRecord, share: f64) -> Result<Vec<f64>> {
    let mut times = Vec::new();
    for (block, arrived) in record.blocks.iter().zip(arrivals(record)) {
        let mut after: Vec<u64> = arrived.into_iter().flatten().map(|at| at - block.published_ns).collect();
        after.sort_unstable();
        times
            .push(*after.get((share * after.len() as f64) as usize).context("somebody has it")? as f64 / 1e9);
    }
    Ok(times)
}

/// The "median" of the authors' program: the median over the nodes of the mean delay of blocks to a node, s.
/// Every node sometimes waits for a slow neighbour, so it exceeds the median delay of most blocks.
fn typical_mean(record: &RunRecord) -> f64 {
    let mut sums: Vec<(f64, f64)> = Vec::new();
    for (block, arrived) in record.blocks.iter().zip(arrivals(record)).filter(|(block, _)| block.measured) {
        sums.resize(arrived.len(), (0.0, 0.0));
        for (sum, at) in sums.iter_mut().zip(arrived) {
            let Some(at) = at else { continue };
            *sum = (sum.0 + (at - block.published_ns) as f64 / 1e9, sum.1 + 1.0);
        }
    }
    median(sums.into_iter().filter(|sum| sum.1 > 0.0).map(|(time, count)| time / count).collect())
}

/// Runs `Nakamoto` on the authors' network, with blocks of incompressible data that take no time to verify.
fn mine(nodes: u32, bytes: u64, interval_s: u64, seed: u64) -> Result<RunRecord> {
    const BYTE_GAS: u64 = 40;
    let mut model = network(nodes, bytes, interval_s, seed, Pools::Connected)?;
    let chain = &mut model.chains[0];
    let interval_ns = interval_s * 1_000_000_000;
    chain.consensus = ConsensusPlan::Nakamoto(NakamotoPlan { interval_ns, confirmations: 6, uncles: 0 });
    chain.workload = WorkloadPlan::Fill(FillPlan::Calldata);
    chain.gas_limit = bytes * BYTE_GAS;
    chain.execution.speed_ppm = 1_000_000_000;
    let mut simulation = Simulation::of(model)?;
    simulation.run()?;
    let record = simulation.finish();
    let is_sized = |block: &BlockRecord| block.size_bytes.abs_diff(bytes) <= bytes / 100;
    ensure!(record.blocks.iter().all(is_sized), "blocks are not within 1 % of {bytes} bytes");
    Ok(record)
}

fn gervais(effort: Effort) -> Result<Finding> {
    let cases = [
        (1_000, 600, 27.67, 0.0317),
        (100, 600, 3.18, 0.0032),
        (500, 600, 13.62, 0.0163),
        (2_000, 600, 57.79, 0.0624),
        (4_000, 600, 133.3, 0.1185),
    ];
    grid(effort, &cases)
}

fn intervals(effort: Effort) -> Result<Finding> {
    // The quick effort runs only the first, which has the highest stale rate.
    let cases = [
        (500, 60, 19.41, 0.15189),
        (100, 60, 3.313, 0.03305),
        (100, 20, 3.675, 0.10683),
        (500, 150, 14.668, 0.06057),
        (1_000, 150, 32.463, 0.12142),
    ];
    grid(effort, &cases)
}

/// Rows of the authors' table: size in kB, interval and median in s, share of stale blocks.
fn grid(effort: Effort, cases: &[(u64, u64, f64, f64)]) -> Result<Finding> {
    let mut finding = Finding::default();
    let (mut pooled_stale, mut pooled_expected) = (0, 0.0);
    for &(kilobytes, interval_s, median_s, stale) in cases.iter().take(effort.pick(1, cases.len())) {
        // A smaller network is faster: a pool has fewer neighbours to send its block to.
        let (nodes, runs) = (6_000, effort.pick(2, 20));
        let (mut times, mut stale_blocks, mut blocks) = (Vec::new(), 0, 0);
        for seed in 1..=runs {
            let record = mine(nodes, kilobytes * 1_000, interval_s, seed)?;
            times.push(typical_mean(&record));
            for block in record.blocks.iter().filter(|block| block.measured) {
                stale_blocks += u32::from(!block.canonical);
                blocks += 1;
            }
        }
        pooled_stale += stale_blocks;
        pooled_expected += stale * f64::from(blocks);
        let error = (stale * (1.0 - stale) / f64::from(blocks)).sqrt();
        let sample = format!("{blocks} blocks, {nodes} nodes");
        let case = |what: &str| format!("{kilobytes} kB every {interval_s} s: {what}");
        finding.rows.push(Row::new(case("median"), median(times), within(median_s, 0.25), "s", &sample));
        // Lower rates give about ten stale blocks or fewer, and count only in the pooled row.
        if stale > effort.pick(0.15, 0.03) {
            finding.rows.push(Row::new(
                case("lost"),
                f64::from(stale_blocks * 100) / f64::from(blocks),
                Expected::Near { value: stale * 100.0, tolerance: 30.0 * stale + 200.0 * error },
                "%",
                &sample,
            ));
        }
    }
    if effort == Effort::Full {
        let (ratio, sample) =
            (f64::from(pooled_stale) / pooled_expected, format!("{pooled_stale} stale blocks"));
        finding.rows.push(Row::new(
            "all rows: stale blocks over published",
            ratio,
            within(1.0, 0.3),
            "",
            sample,
        ));
    }
    Ok(finding)
}

fn measured(effort: Effort) -> Result<Finding> {
    let mut finding = Finding::default();
    // A smaller network is faster, so the quick effort runs fewer cases instead.
    let nodes = 6_000;
    let [early, late] = [("2012, 87 kB", 87, [6.5, 26.0]), ("2014 to 2015, 540 kB", 540, [8.7, 79.0])];
    let relayed = ("the same, pools have blocks at once", late.1, late.2);
    let cases = [(early, Pools::Connected), (late, Pools::Connected), (relayed, Pools::AtOnce)];
    for ((case, kilobytes, seconds), pools) in cases.into_iter().take(effort.pick(1, cases.len())) {
        let record = run(network(nodes, kilobytes * 1_000, 600, SEED, pools)?)?;
        let shares = [
            ("half", 0.5, Evidence::Typical(Quantity::Propagation)),
            ("nine tenths", 0.9, Evidence::Tail(Quantity::Propagation)),
        ];
        for ((who, share, evidence), seconds) in shares.into_iter().zip(seconds) {
            let name = format!("{case}: {who}");
            let sample = format!("{BLOCKS} blocks, {nodes} nodes");
            finding.rows.push(
                Row::new(name, median(reached(&record, share)?), within(seconds, 0.25), "s", &sample)
                    .counts_as(evidence),
            );
        }
    }
    Ok(finding)
}

fn compact(effort: Effort) -> Result<Finding> {
    const UP_2019: [u64; 6] = [19_200, 20_700, 5_800, 15_700, 10_200, 11_300];
    const DOWN_2019: [u64; 6] = [52_000, 40_000, 18_000, 22_800, 22_800, 29_900];
    const REGIONS_2019: [u64; 6] = [3_316, 4_998, 90, 1_177, 224, 195];
    let blocks = effort.pick(10, 100);
    let mut study = Study::new(600, TopologyPlan::RandomRegular { degree: 16 });
    (study.payload_bytes, study.payloads, study.latency) = (535_000, blocks, "simblock-2019");
    study.interval_ns = 600_000_000_000;
    study.hardware =
        (0..6).map(|region| (machine(UP_2019[region] * 1_000, DOWN_2019[region] * 1_000), 1)).collect();
    let mut times = Vec::new();
    for compact in [None, Some(CompactPlan { sketch_ppm: 33_600, lacking_ppm: 267_000, missing_ppm: 50_000 })]
    {
        study.gossip = GossipPlan::Announce(AnnouncePlan {
            push: Unasked::Chosen(0),
            timeout_ns: 600_000_000_000,
            announcement_bytes: ANNOUNCEMENT_BYTES,
            compact,
        });
        let mut model = study.model()?;
        let region = |node: u32| pick(&REGIONS_2019, draw(SEED, Purpose::PLACEMENT, node.into(), 0)) as u16;
        let regions: Vec<u16> = (0..study.nodes).map(region).collect();
        model.nodes.placed = Some(PlacedPlan {
            file: "Bitcoin in 2019".to_owned(),
            classes: regions.clone().into(),
            regions: regions.into(),
            others: Default::default(),
        });
        let record = run(model)?;
        times.push([median(reached(&record, 0.5)?), median(reached(&record, 0.9)?)]);
    }
    let mut finding = Finding::default();
    for (at, (who, left)) in [("half of the nodes", 9.9), ("nine tenths", 12.4)].into_iter().enumerate() {
        let share = 100.0 * times[1][at] / times[0][at];
        let sample = format!("{blocks} blocks, 600 nodes; {:.2} s with whole blocks", times[0][at]);
        finding.rows.push(Row::new(who.to_owned(), share, within(left, 0.25), "%", &sample));
    }
    Ok(finding)
}
