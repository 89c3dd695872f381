//! The assertion that partitioning changes no result. It exposes handlers that read another node's state.

use sim_core::{Model, Resources, RunRecord, Simulation};
use sim_engine::gossip::flood::Flood;
use sim_model::net::params::LinkDiscipline;

/// Asserts that `model` gives the same record in one, two and three partitions, and returns that record.
///
/// `MaxMin` always runs in one partition, so it is replaced by `Fifo`.
#[track_caller]
pub fn assert_partition_invariant(mut model: Model) -> RunRecord {
    if model.network.links.shares_both_ends() {
        let network = &mut model.network;
        (network.links, network.transport) = (LinkDiscipline::Fifo, None);
        (network.counts_redundant, network.sharing_tolerance_ppm) = (false, 0);
    }
    // Shared, so that equal blocks are executed once.
    let resources = Resources::default();
    let [one, others @ ..] = [1, 2, 3].map(|partitions| {
        model.run.partitions = partitions;
        assert_eq!(partitions_in_effect(&model, &resources), partitions as usize);
        let mut simulation = Simulation::with_resources(model.clone(), &resources).expect("a valid model");
        simulation.run().expect("the run succeeds");
        simulation.finish()
    });
    for other in others {
        let equal = [
            ("digest", one.digest == other.digest),
            ("nodes", one.nodes == other.nodes),
            ("blocks", one.blocks == other.blocks),
            ("node_blocks", one.node_blocks == other.node_blocks),
            ("transactions", one.transactions == other.transactions),
            ("rollups", one.rollups == other.rollups),
        ];
        let differing: Vec<&str> = equal.iter().filter(|(_, equal)| !equal).map(|(name, _)| *name).collect();
        assert!(differing.is_empty(), "{differing:?} differ in {} partitions", other.model.run.partitions);
    }
    one
}

fn partitions_in_effect(model: &Model, resources: &Resources) -> usize {
    let mut partitions = 0;
    Simulation::with_dissemination(model.clone(), resources, |fabric| {
        partitions = fabric.scheduler.partitions();
        Flood::new(fabric)
    })
    .expect("a valid model");
    partitions
}
