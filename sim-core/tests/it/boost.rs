//! Proposer boost: late blocks that few have voted for are left out.

use sim_core::{Changes, Library, RunRecord, Scenario, Simulation};
use std::path::Path;

fn run(boost: &str) -> RunRecord {
    // A block of 1.5 MB takes the slow ones about 5 s to send to the first neighbour: after the votes, before the next slot.
    let text = format!(
        "(version: 1, seed: 5, run: (blocks: 25, warm_up: 1), nodes: (count: 40, stake: Equal, hardware: {{ \"fast\": (share: \
         80, up: \"1 Gbit/s\", down: \"1 Gbit/s\", cores: 8), \"slow\": (share: 20, up: \"2.5 Mbit/s\", down: \"1 Gbit/s\", \
         cores: 8) }}), network: (links: Fifo, connections: ()), chain: (slot: \"12 s\", attest_by: \"4 s\", \
         gas_limit: \"60 Mgas\"), consensus: Slots(boost: {boost}), workload: Fill(Calldata))"
    );
    let scenario = Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default());
    let mut simulation =
        Simulation::of(scenario.unwrap_or_else(|e| panic!("{e}")).base).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

#[test]
fn the_next_proposer_builds_beside_a_late_block_if_his_own_will_outweigh_it() {
    let late = |record: &RunRecord, canonical: bool| {
        let late_blocks =
            record.blocks.iter().filter(|b| b.timely_stake * 5 < b.total_stake && b.canonical == canonical);
        late_blocks.count()
    };
    let (without, with) = (run("0"), run("0.4"));
    assert!(late(&without, true) > 2 && late(&without, false) == 0, "{}", late(&without, false));
    assert!(late(&with, false) > 2, "{} of {}", late(&with, false), late(&with, true));
    // Timely blocks stay.
    assert!(with.blocks.iter().all(|b| b.canonical || b.timely_stake * 5 < b.total_stake));
}
