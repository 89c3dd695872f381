//! Builds and checks the peer graph of a run without running it.
//!
//! [`check`] reports the errors that an experiment's runs would report about their graphs. A graph that arms share is checked
//! once, and one that is certainly connected is not built. A million nodes of 20 neighbours from a file or at random
//! (`ErdosRenyi`) take a second on one core, and 400 MB for as long.

use super::SetupError;
use super::experiment::ExperimentError;
use crate::net::topology::{Topology, TopologyError};
use sim_model::kernel::random::{Purpose, draw};
use sim_model::model::Model;
use sim_model::net::params::TopologyPlan;

/// A random regular graph of at least this many nodes and three neighbours each is disconnected once in a million
/// (the likeliest separate component is four nodes that know only each other), and is then drawn again.
const SAFE_NODES: u32 = 1_000;

/// The graph of a model's nodes.
///
/// # Errors
/// [`TopologyError`]: no such graph exists, or it is disconnected.
pub fn build(model: &Model) -> Result<Topology, TopologyError> {
    Topology::build(&model.network.topology, model.nodes.count, |k| draw(model.seed, Purpose::TOPOLOGY, 0, k))
}

/// Refuses the models of an experiment whose graphs would be refused when it is run.
///
/// # Errors
/// That of [`run_models`](super::experiment::run_models), in the order of the models.
pub fn check<'a>(models: impl IntoIterator<Item = &'a Model>) -> Result<(), ExperimentError> {
    let mut connected: Vec<&Model> = Vec::new();
    for model in models {
        let same = |other: &&Model| {
            (model.nodes.count, model.seed) == (other.nodes.count, other.seed)
                && model.network.topology == other.network.topology
        };
        if is_surely_connected(model) || connected.iter().any(same) {
            continue;
        }
        let setup = |error: TopologyError| ExperimentError::Setup {
            arm: model.name.clone(),
            error: Box::new(SetupError::from(error)),
        };
        build(model).map_err(setup)?;
        connected.push(model);
    }
    Ok(())
}

/// Whether the graph need not be built to know that it is connected.
fn is_surely_connected(model: &Model) -> bool {
    match model.network.topology {
        TopologyPlan::FullMesh => true,
        TopologyPlan::RandomRegular { degree } => degree >= 3 && model.nodes.count >= SAFE_NODES,
        TopologyPlan::ErdosRenyi { .. } | TopologyPlan::Given { .. } => false,
    }
}
