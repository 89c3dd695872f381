//! A small chain of slots for the tests of publication, epochs, proofs and the blobpool.

use sim_core::{Changes, Library, RunRecord, Scenario, Simulation, analyse};
use sim_model::records::record::{BlockRecord, SlotRecord};
use sim_report::metrics;
use std::path::Path;

pub const MS: u64 = 1_000_000;
pub const SLOT_NS: u64 = 12_000 * MS;

/// Forty equal nodes with ideal hosts in one region, so that propagation takes a few milliseconds.
const SMALL: &str = r#"(version: 2, base: "ideal-ethereum", host: None, seed: 5, run: (blocks: 8, warm_up: 1),
    nodes: (count: 40, stake: Equal, hardware: "datacenter", regions: { "eu-central-1": 1 }),
    network: (links: Fifo, connections: (), topology: RandomRegular(degree: 10)),
    chain: (slot: "12 s", attest_by: "4 s"), consensus: Slots(committees: 2, boost: 0.4), workload: Empty)"#;

pub fn parse(text: &str, set: &[&str]) -> Result<Scenario, String> {
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    Scenario::parse(text, Path::new("a.ron"), &Library::default(), &changes).map_err(|e| e.to_string())
}

pub fn mainnet(set: &[&str]) -> Result<Scenario, String> {
    parse(r#"(version: 2, base: "mainnet")"#, set)
}

pub fn run(set: &[&str]) -> RunRecord {
    let scenario = parse(SMALL, set).unwrap_or_else(|e| panic!("{e}"));
    let mut simulation = Simulation::of(scenario.base).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

/// The measured blocks with their slots; there is at least one.
pub fn measured(record: &RunRecord) -> Vec<(&BlockRecord, &SlotRecord)> {
    let blocks = record.blocks.iter().filter(|block| block.chain == 0 && block.measured);
    let all: Vec<_> = blocks.map(|block| (block, &record.slots[block.slot as usize - 1])).collect();
    assert!(!all.is_empty() && all.iter().all(|(block, slot)| block.slot == slot.slot));
    all
}

pub fn metric(record: &RunRecord, name: &str) -> f64 {
    let value = metrics::find(name).expect("a metric").read(&analyse(std::slice::from_ref(record)).arms[0]);
    value.number().unwrap_or_else(|| panic!("{name}: {value:?}"))
}

/// The mean over the measured blocks of the time at which the median node has its columns, ms.
pub fn columns_ms(record: &RunRecord) -> f64 {
    let slots = measured(record);
    let sum_ns: u64 = slots.iter().map(|(_, slot)| slot.columns_ns[0].expect("columns")).sum();
    sum_ns as f64 / 1e6 / slots.len() as f64
}

#[track_caller]
pub fn assert_within(value: f64, low: f64, high: f64) {
    assert!((low..=high).contains(&value), "{value} is not within {low} to {high}");
}
