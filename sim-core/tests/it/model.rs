//! Programs edit a model, and run it.

use sim_core::{Changes, Library, Monitor, Scenario, Simulation, run_models};
use sim_model::chain::fork::Fork;
use sim_model::consensus::params::{ConsensusPlan, NakamotoPlan};
use sim_model::net::params::LinkDiscipline;
use std::num::NonZeroUsize;
use std::path::Path;

fn scenario(preset: &str, keys: &str) -> Scenario {
    let text =
        format!("(version: 2, base: {preset:?}, nodes: (count: 30), run: (blocks: 2, warm_up: 0), {keys})");
    Scenario::parse(&text, Path::new("test"), &Library::default(), &Changes::default()).unwrap()
}

#[test]
fn fields_that_exclude_each_other_are_refused_by_name() {
    let base = scenario("mainnet", "workload: Empty").model();
    let mined = NakamotoPlan { interval_ns: 1_000_000_000, confirmations: 1, uncles: 0 };
    let (mut without_slots, mut without_max_min) = (base.clone(), base.clone());
    without_slots.chains[0].consensus = ConsensusPlan::Nakamoto(mined);
    without_max_min.network.links = LinkDiscipline::Fifo;
    for (model, field) in [(without_slots, "`beacon`"), (without_max_min, "`transport`")] {
        let error = Simulation::of(model).err().expect("refused").to_string();
        assert!(error.contains(field), "{error}");
    }
}

#[test]
fn models_run_with_the_fields_that_a_program_has_assigned() {
    let keys = r#"workload: Users(rate: "2 tx/s", accounts: 50)"#;
    let base = scenario("ideal-ethereum", keys).model();
    let (mut far, mut forked) = (base.clone(), base.clone());
    far.network.latency_scale_ppm = 2_000_000;
    forked.chains[0].limits.fork = Fork::Amsterdam;
    let records = run_models(&[base, far, forked], NonZeroUsize::MIN, &Monitor::new(3)).unwrap();
    // The same three, each written as a scenario and run alone.
    let alone = ["", ", network: (latency_scale: 2)", ", chain: (fork: Amsterdam)"].map(|change| {
        let mut simulation =
            Simulation::of(scenario("ideal-ethereum", &format!("{keys}{change}")).base).unwrap();
        simulation.run().unwrap();
        simulation.finish().digest
    });
    assert!(alone[0] != alone[1] && alone[0] != alone[2], "{alone:?}");
    assert_eq!(records.into_iter().map(|record| record.digest).collect::<Vec<_>>(), alone);
}
