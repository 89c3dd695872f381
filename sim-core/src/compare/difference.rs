//! Reruns two sides in lockstep, and reports their first divergence and the differences in their results.

use super::side::{Side, SideError};
use sim_engine::simulation::lockstep::{Lockstep, Parting};
use sim_engine::simulation::{Resources, Simulation};
use sim_model::kernel::time::SimTime;
use sim_model::model::population::Population;
use sim_report::measure::summarise;
use sim_report::metrics::{Values, values_of};
use sim_scenario::inputs::{self, Changed};

const SECOND_NS: u64 = 1_000_000_000;
/// A copy of the runs grows with their past, so the next one is made when that is longer by one part in this many.
const COPY_EVERY: u64 = 8;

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
    /// Events that both had handled identically before that second.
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
        let now = pair.now();
        if pair.differs(1) {
            // Different numbers of nodes.
            break Some(Parting { at_ns: now.0, nodes: pair.different_nodes(1) });
        }
        if pair.is_finished() {
            break None;
        }
        let (before, to) = (pair.checkpoint(), next_comparison(now));
        pair.advance_pair(1, to).map_err(stopped)?;
        if pair.differs(1) {
            pair.restore(&before);
            let second = pair.approach(1, to, SECOND_NS, |_| true).map_err(stopped)?.unwrap_or(now);
            events_before = pair.runs()[0].events();
            break pair.parting(1, SimTime(second.0 + SECOND_NS), |_| true).map_err(stopped)?;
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

/// The whole second at which runs that are equal `now` are compared and copied again.
fn next_comparison(now: SimTime) -> SimTime {
    SimTime((now.0 + now.0 / COPY_EVERY + 1).next_multiple_of(SECOND_NS))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_copies_of_a_run_of_any_length_add_up_to_a_few_of_its_last_state() {
        for end_s in [60, 3_600, 360_000, 10_000_000] {
            let times = std::iter::successors(Some(SimTime(0)), |now| Some(next_comparison(*now)));
            let copied_s: u64 = times.map(|now| now.0 / SECOND_NS).take_while(|s| *s < end_s).sum();
            // The sum of a geometric series.
            assert!(copied_s <= (COPY_EVERY + 1) * end_s, "{copied_s} s are copied of {end_s} s");
        }
    }
}
