//! Counts the events of a scenario's baseline by kind, per node and slot.
//!
//! ```text
//! cargo run --release -p sim-core --example events headless/benches/large.ron
//! ```

use sim_core::{Changes, Scenario, Simulation};
use std::error::Error;

fn main() -> Result<(), Box<dyn Error>> {
    let file = std::env::args_os().nth(1).ok_or("name a scenario file")?;
    let model = Scenario::load_with(file, &Changes::default())?.model();
    let node_slots = f64::from(model.nodes.count) * f64::from(model.run.warm_up + model.run.blocks);
    let mut simulation = Simulation::of(model)?;
    simulation.run()?;
    for (kind, count) in simulation.events_by_kind().into_iter().chain([("in all", simulation.events())]) {
        println!("{:8.1}  {kind}", count as f64 / node_slots);
    }
    Ok(())
}
