//! Reruns two sides in lockstep, and reports their first divergence and the differences in their results.

use super::side::{Side, SideError};
use sim_engine::simulation::lockstep::{Lockstep, Parting};
use sim_engine::simulation::{Resources, Simulation};
use sim_model::kernel::time::SimTime;
use sim_model::model::population::Population;
use sim_report::measure::summarise;
use sim_report::metrics::{Values, values_of};
use sim_scenario::inputs::{self, Changed};

/// Simulated time between comparisons of digests, before the divergence is narrowed down, ns.
const STRIDE_NS: u64 = 1_000_000_000;

/// The result of one side.
#[derive(Clone, Debug, PartialEq)]
pub struct SideResult {
    /// What it is called.
    pub label: String,
    /// Its digest now.
    pub digest: String,
    /// Its digest when it was run before.
    pub recorded: Option<String>,
    /// The values of its metrics.
    pub metrics: Values,
}

/// A node at which two runs diverge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FirstNode {
    /// Its number.
    pub node: u32,
    /// Its region.
    pub region: String,
    /// Its hardware class.
    pub class: String,
}

/// How two runs differ.
#[derive(Clone, Debug, PartialEq)]
pub struct RunDifference {
    /// Values of the models that differ.
    pub inputs: Vec<Changed>,
    /// When they diverge and which nodes differ then; `None` if they never do.
    pub parting: Option<Parting>,
    /// The lowest of those nodes; `None` if the runs have different numbers of nodes, or never diverge.
    pub first: Option<FirstNode>,
    /// Events that both had handled identically before.
    pub events_before: u64,
    /// Both sides.
    pub outcomes: [SideResult; 2],
}

/// Runs both sides in lockstep and reports how they differ.
///
/// # Errors
/// [`SideError`]: one of them cannot be run.
pub fn difference(a: &Side, b: &Side) -> Result<RunDifference, SideError> {
    let resources = Resources::default();
    let mut pair = Lockstep::apart(vec![a.simulation(&resources)?, b.simulation(&resources)?]);
    let stopped = |(run, error)| if run == 0 { a.stopped(error) } else { b.stopped(error) };
    let same_size = a.model().nodes.count == b.model().nodes.count;
    let mut events_before = 0;
    let parting = loop {
        let (now, end) = (pair.now(), pair.end());
        if pair.differs(1) {
            // Different numbers of nodes.
            break Some(Parting { at_ns: now.0, nodes: pair.different_nodes(1) });
        }
        if pair.is_finished() {
            break None;
        }
        let before = pair.checkpoint();
        let to = SimTime(end.0.min(now.0.saturating_add(STRIDE_NS)));
        pair.run_until(to, u64::MAX).map_err(stopped)?;
        if pair.differs(1) {
            pair.restore(&before);
            events_before = pair.runs()[0].events();
            break pair.parting(1, to, |_| true).map_err(stopped)?;
        }
    };
    let first = parting.as_ref().filter(|_| same_size).and_then(|p| {
        let node = *p.nodes.first()?;
        let simulation = &pair.runs()[0];
        // Followers come after the nodes.
        let model = simulation.model();
        let (region, class) = Population::of(model).site(node)?;
        let (region, class) = (model.network.latency.regions.get(region)?, model.nodes.hardware.get(class)?);
        Some(FirstNode { node, region: region.name.clone(), class: class.0.name.clone() })
    });
    let mut runs = pair.into_runs();
    let mut finish = |side: &Side| {
        let run: Option<Simulation> = runs.next();
        run.map(|run| outcome(side, run)).transpose()
    };
    let (Some(first_outcome), Some(second_outcome)) = (finish(a)?, finish(b)?) else {
        unreachable!("a pair has two runs");
    };
    Ok(RunDifference {
        inputs: inputs::changed(a.model(), b.model()),
        parting,
        first,
        events_before,
        outcomes: [first_outcome, second_outcome],
    })
}

fn outcome(side: &Side, mut run: Simulation) -> Result<SideResult, SideError> {
    run.run().map_err(|source| side.stopped(source))?;
    let record = run.finish();
    Ok(SideResult {
        label: side.label.clone(),
        metrics: values_of(&summarise(&record)),
        digest: record.digest,
        recorded: side.recorded.clone(),
    })
}

impl RunDifference {
    /// Whether the runs were identical at every node, at all times.
    pub fn is_none(&self) -> bool {
        self.parting.is_none() && self.outcomes[0].digest == self.outcomes[1].digest
    }
}
