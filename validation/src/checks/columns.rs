//! Data columns as mainnet sees them.
//!
//! The work of builders and relays before publication is not simulated, so only differences are compared.

use super::beacon::median;
use super::reality::{PEERS, Wires, mainnet_gossip, published_by_relays, within};
use crate::check::{Check, Effort, Evidence, Finding, Row};
use crate::nets::{Study, gossipsub};
use crate::watch::{Sighting, Watched};
use anyhow::{Context, Result};
use sim_core::{Model, Resources, Simulation};
use sim_engine::gossip::gossipsub::Gossipsub;
use sim_model::chain::blob::BlobPlan;
use sim_model::consensus::params::{ConsensusPlan, SlotsPlan};
use sim_model::kernel::random::{Purpose, draw};
use sim_model::net::message::MessageKind;
use sim_model::net::params::TopologyPlan;
use sim_report::metrics::Quantity;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// Columns on mainnet.
pub const COLUMNS: Check = Check {
    name: "reality-mainnet-columns",
    family: "reality",
    question: "How far apart do a block's data columns reach the network, by the number of its blobs?",
    expected: "as measured on mainnet: the first and the last of the 128 columns are first seen 50 ms apart with one to six blobs, \
               114 ms with 19 to 21; with 21 blobs all are there 323 ms later than with one; 7.2 duplicates for each column \
               that a node receives. A quarter of the nodes keep all columns, the others eight; blocks come from fast lines",
    source: "aubury.org, \"PeerDAS made 21-blob blocks boring\" (798 slots with 19 to 21 blobs) and \"PeerDAS has a custody count \
             trap\"; copies: reldo-site.pages.dev, 2 February 2026 (35 nodes)",
    tolerance: "25 %, as for every median",
    understood_miss: Some(
        "mainnet counts from the slot's start, so that what builders and relays need longer for a block with more blobs is in its \
         323 ms; nodes there also check each column, which takes no time here",
    ),
    run: columns,
};

const NODES: u32 = 1_000;
/// The nodes that are observers.
const OBSERVERS: u64 = 170;

/// Statistics of the sightings of columns.
#[derive(Clone, Copy, Debug)]
pub struct Columns {
    /// From the first sighting of the first column to that of the last, ms; median over blocks.
    pub gap_ms: f64,
    /// From publication to the first sighting of the last column, ms; median over blocks.
    pub all_ms: f64,
    /// Duplicates per column that a node needed.
    pub duplicates: f64,
}

/// Propagates blocks with this many blobs, published over fast links.
///
/// # Errors
/// The run failed.
pub fn spread(blobs: u32, blocks: u32, change: impl Fn(&mut BlobPlan)) -> Result<Columns> {
    let model = columns_model(blobs, blocks, change)?;
    let seen = Arc::new(Mutex::new(Vec::new()));
    let protocol = |fabric: &_| {
        Watched::new(Gossipsub::new(gossipsub(), fabric), &[MessageKind::Blob], Arc::clone(&seen))
    };
    let mut simulation = Simulation::with_dissemination(model.clone(), &Resources::default(), protocol)?;
    simulation.run()?;
    let record = simulation.finish();
    let seen = std::mem::take(&mut *seen.lock().expect("the run is over"));
    let (mut gaps, mut all) = (Vec::new(), Vec::new());
    let mut by_block: BTreeMap<u32, Vec<Sighting>> = BTreeMap::new();
    seen.iter().for_each(|sighting| by_block.entry(sighting.content).or_default().push(*sighting));
    for (block, sightings) in &by_block {
        let observer = |n| draw(model.seed, Purpose::STATISTICS, u64::from(*block), n) % u64::from(NODES);
        let observers: Vec<u64> = (0..OBSERVERS).map(observer).collect();
        let mut first = BTreeMap::new();
        for sighting in sightings.iter().filter(|sighting| observers.contains(&sighting.node.0.into())) {
            let at = first.entry(sighting.subnet).or_insert(sighting.at_ns);
            *at = sighting.at_ns.min(*at);
        }
        let published =
            sightings.iter().map(|sighting| sighting.at_ns).min().context("somebody published it")?;
        let (earliest, latest) =
            (first.values().min().context("seen")?, first.values().max().context("seen")?);
        gaps.push((latest - earliest) as f64 / 1e6);
        all.push((latest - published) as f64 / 1e6);
    }
    let (_, bytes) = model.chains[0].blobs.as_ref().context("the chain has blobs")?.messages(blobs);
    let kind = MessageKind::Blob as usize;
    let copies = record.nodes.iter().map(|node| node.received_bytes[kind]).sum::<u64>() / bytes;
    // The proposer had all columns from the start.
    let needed = seen.len() as f64 - (128 * by_block.len()) as f64;
    let delivered = seen.iter().filter(|sighting| !sighting.is_own).count() as f64;
    Ok(Columns {
        gap_ms: median(gaps),
        all_ms: median(all),
        duplicates: (copies as f64 - delivered) / needed,
    })
}

fn columns_model(blobs: u32, blocks: u32, change: impl Fn(&mut BlobPlan)) -> Result<Model> {
    let mut study = Study::new(NODES, TopologyPlan::RandomRegular { degree: PEERS });
    study.payloads = blocks;
    study.gossip = mainnet_gossip();
    let mut model = Wires::mainnet(&[])?.applied(published_by_relays(&mut study)?);
    let mut rules = BlobPlan::named("bpo2").context("the schedule of 2026")?;
    rules.others = blobs;
    rules.custody.subnets = 128;
    // Blocks of builders hold private transactions (ProbeLab, March 2025: all blobs public in 75 % of the blocks).
    rules.custody.pooled_ppm = 750_000;
    change(&mut rules);
    model.chains[0].blobs = Some(rules);
    model.chains[0].consensus = ConsensusPlan::Slots(SlotsPlan {
        slot_ns: 12_000_000_000,
        attest_by_ns: 4_000_000_000,
        aggregate_by_ns: 8_000_000_000,
        committees: 4,
        vote_bytes: 240,
        aggregate_bytes: 320,
        boost_ppm: 0,
        payload: None,
        inclusion_lists: None,
        build_ahead_ns: 0,
    });
    Ok(model)
}

fn columns(effort: Effort) -> Result<Finding> {
    let mut finding = Finding::default();
    let blocks = effort.pick(3, 12);
    let sample = format!("{blocks} blocks, {NODES} nodes");
    let [one, few, many] = [1, 3, 20].map(|blobs| spread(blobs, blocks, |_| {}));
    let (one, few, many) = (one?, few?, many?);
    for (blobs, columns, gap_ms) in [(3, few, 50.0), (20, many, 114.0)] {
        let case = format!("{blobs} blobs: first to last column");
        finding.rows.push(
            Row::new(case, columns.gap_ms, within(gap_ms, 0.25), "ms", &sample)
                .counts_as(Evidence::Tail(Quantity::Columns)),
        );
    }
    let later = many.all_ms - one.all_ms;
    finding.rows.push(
        Row::new("20 blobs against one: all columns", later, within(323.0, 0.25), "ms", &sample)
            .counts_as(Evidence::Tail(Quantity::Columns)),
    );
    let case = "20 blobs: duplicates";
    finding.rows.push(
        Row::new(case, many.duplicates, within(7.2, 0.25), "a column", &sample)
            .counts_as(Evidence::Typical(Quantity::Duplicates)),
    );
    Ok(finding)
}
