//! A fleet on a small quiet network, as text and as a run.

use sim_core::{Changes, Library, Model, RunRecord, Scenario, Simulation};
use std::path::Path;

/// The model of a fleet, given as text, for the given number of L1 blocks; or its error.
pub fn parse(blocks: u32, fleet: &str) -> Result<Model, String> {
    let text = format!(
        "(version: 1, seed: 5, run: (blocks: {blocks}, warm_up: 1), nodes: (count: 24, hardware: \"attester\"), \
         network: (topology: RandomRegular(degree: 8)), chain: (slot: \"12 s\"), workload: Empty,\n\
         rollups: [Fleet({fleet})])"
    );
    let scenario = Scenario::parse(&text, Path::new("mine.ron"), &Library::default(), &Changes::default());
    scenario.map(|scenario| scenario.base).map_err(|error| error.to_string())
}

/// The record of a run to its end.
pub fn run(model: Model) -> RunRecord {
    let mut simulation = Simulation::of(model).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}
