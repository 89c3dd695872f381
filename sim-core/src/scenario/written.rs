//! A plan as a scenario file says it: the way back from [`super::plan`] to the keys and units of [`super::spec`].
//!
//! Whatever tells a person something of a plan (what differs between two, what an arm changes) reads this tree and not
//! the plan, whose names are the program's own. Resolved again, the tree gives the same plan: a test holds that for the
//! shipped scenarios, and another that every key of the format is found here.
//!
//! Tables that a file only names (latencies, costs of execution, connections) are named here too.

mod file;
pub(in crate::scenario) mod group;

pub use file::file;
pub(crate) use file::file_without;

use super::plan::{FillPlan, WorkloadPlan};
use super::sections::{chain, economy, host, interventions, metrics, network, nodes, rollups, workload};
use super::tree::Node;
use crate::scenario::model::{FleetModel, Model};
use group::{Group, text, whole};

/// A `Fill` workload as a file has it.
pub(crate) fn fill(kind: FillPlan) -> String {
    workload::written(&WorkloadPlan::Fill(kind), None).to_ron()
}

/// Every value of a plan by its key, in the order of [`super::spec`]. The name of an arm is not among them.
pub fn written(plan: &Model) -> Node {
    let run = Group::default()
        .with("blocks", whole(plan.run.blocks))
        .with("warm_up", whole(plan.run.warm_up))
        .with("partitions", whole(plan.run.partitions));
    let latency = &plan.network.latency;
    let mut root = Group::default()
        .with("seed", whole(plan.seed))
        .with("run", run.node())
        .with("nodes", nodes::written(&plan.nodes, latency))
        .with("network", network::written(&plan.network, &plan.nodes))
        .with("host", host::written(plan));
    let fleet = |fleet: &FleetModel| rollups::written(fleet, plan);
    let mut chains = plan.chains.iter();
    if let Some(main) = chains.next() {
        root = chain::written(root, main, plan);
    }
    let further =
        chains.map(|own| chain::written(Group::default().with("name", text(&own.name)), own, plan).node());
    root.listed("chains", further.collect())
        .listed("rollups", plan.rollups.iter().map(fleet).collect())
        .maybe("economy", economy::written(plan))
        .listed(
            "interventions",
            plan.interventions.iter().map(|made| interventions::written(made, plan)).collect(),
        )
        .listed("metrics", plan.metrics.iter().map(metrics::written).collect())
        .node()
}
