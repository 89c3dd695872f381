//! Who is connected to whom in a run, known without running it.
//!
//! [`check`] says of an experiment what its runs would say of their graphs. Arms that share a graph have it looked at
//! once, and what cannot fall apart is not built. A million nodes of 20 neighbours by a file or at random
//! (`ErdosRenyi`) take a second on one core, and 400 MB for as long.

use super::SetupError;
use super::experiment::ExperimentError;
use crate::kernel::random::{Purpose, draw};
use crate::net::topology::{Topology, TopologyError};
use crate::scenario::model::Model;
use crate::scenario::plan::TopologyPlan;

/// A random regular graph of at least so many nodes and three neighbours each is connected but for one in a million
/// (the likeliest separate part is four nodes that know only each other), and is then drawn again.
const SAFE_NODES: u32 = 1_000;

/// The graph of a plan's nodes.
///
/// # Errors
/// [`TopologyError`]: there is none, or not everybody can reach everybody.
pub fn build(plan: &Model) -> Result<Topology, TopologyError> {
    Topology::build(&plan.network.topology, plan.nodes.count, |k| draw(plan.seed, Purpose::TOPOLOGY, 0, k))
}

/// Refuses the plans of an experiment whose graphs would be refused when it is run.
///
/// # Errors
/// That of [`run_models`](super::experiment::run_models), in the order of the plans.
pub fn check<'a>(plans: impl IntoIterator<Item = &'a Model>) -> Result<(), ExperimentError> {
    let mut sound: Vec<&Model> = Vec::new();
    for plan in plans {
        let same = |other: &&Model| {
            (plan.nodes.count, plan.seed) == (other.nodes.count, other.seed)
                && plan.network.topology == other.network.topology
        };
        if holds_together(plan) || sound.iter().any(same) {
            continue;
        }
        let setup = |error: TopologyError| ExperimentError::Setup {
            arm: plan.name.clone(),
            error: Box::new(SetupError::from(error)),
        };
        build(plan).map_err(setup)?;
        sound.push(plan);
    }
    Ok(())
}

/// Whether the graph need not be built to know that it is connected.
fn holds_together(plan: &Model) -> bool {
    match plan.network.topology {
        TopologyPlan::FullMesh => true,
        TopologyPlan::RandomRegular { degree } => degree >= 3 && plan.nodes.count >= SAFE_NODES,
        TopologyPlan::ErdosRenyi { .. } | TopologyPlan::Given { .. } => false,
    }
}
