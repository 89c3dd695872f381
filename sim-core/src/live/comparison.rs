//! Runs side by side, and the candidates for them.

use super::divergence::{Act, Cause, Diverged};
use super::format;
use crate::Model;
use sim_engine::simulation::Placement;
use sim_scenario::describe::differences;
use std::sync::Arc;

/// The maximum number of runs, including the baseline: more colours cannot be told apart.
pub const LANES_MAX: usize = 7;

/// One of the runs.
#[derive(Clone)]
pub struct Lane {
    /// Its name: `base`, or the arm's.
    pub name: String,
    /// Its model.
    pub model: Arc<Model>,
    /// The placement of its nodes, once it is set up.
    pub placement: Option<Arc<Placement>>,
    /// Whether it repeats the baseline's blocks; false for the baseline.
    pub paired: bool,
    /// Time between its blocks, ns.
    pub slot_ns: u64,
    /// Where it diverges from the baseline, once that was searched for.
    pub diverged: Option<Diverged>,
}

/// Runs side by side.
#[derive(Clone)]
pub struct Comparison {
    /// The baseline first.
    pub lanes: Vec<Lane>,
    /// The number of the suspended simulation.
    pub alone: u64,
    /// Whether a first difference is being searched for.
    pub searching: bool,
}

impl Comparison {
    /// A comparison of models, the baseline first; nothing is set up yet.
    pub fn new(models: &[Model], alone: u64) -> Self {
        let lane = |model: &Model| Lane {
            name: format::name(&model.name),
            model: Arc::new(model.clone()),
            placement: None,
            paired: false,
            slot_ns: slot_ns(model),
            diverged: None,
        };
        Self { lanes: models.iter().map(lane).collect(), alone, searching: false }
    }

    /// Records that the runs are set up.
    pub fn set_up(&mut self, placements: Vec<Arc<Placement>>, paired: &[bool]) {
        for ((lane, placement), paired) in self.lanes.iter_mut().zip(placements).zip(paired) {
            (lane.placement, lane.paired) = (Some(placement), *paired);
        }
    }

    /// Records where an arm diverges from the baseline, and describes it.
    pub fn diverged(&mut self, arm: usize, diverged: Diverged) -> String {
        self.lanes[arm].diverged = Some(diverged);
        self.difference(arm).unwrap_or_default()
    }

    /// Where an arm diverges from the baseline: when, by which event, and which settings differ; `None` before the
    /// search.
    pub fn difference(&self, arm: usize) -> Option<String> {
        let lane = self.lanes.get(arm)?;
        let diverged = lane.diverged.as_ref()?;
        let node = diverged.nodes.first().copied().unwrap_or(0);
        let at = format::clock_ns(diverged.at_ns);
        let event = match &diverged.cause {
            Some(cause) => happened(cause, node, &lane.name, diverged.at_ns),
            None => format!("Node {node} diverges from then on"),
        };
        let others = match diverged.nodes.len() {
            0 | 1 => String::new(),
            n => format!(" ({} differ at that moment)", format::plural(n as u64, "node")),
        };
        let settings = Candidate::new(&self.lanes[0].model, (*lane.model).clone()).differences;
        let settings = match settings.len() {
            0 => String::new(),
            n if n <= 3 => format!(" Different settings: {}.", settings.join("; ")),
            n => format!(" Different settings: {}; and {} more.", settings[..3].join("; "), n - 3),
        };
        Some(format!("{} and the baseline first differ at {at}. {event}{others}.{settings}", lane.name))
    }
}

/// An event that only one of two runs had at a moment, in words.
fn happened(cause: &Cause, node: u32, arm: &str, at_ns: u64) -> String {
    let act = match cause.act {
        Act::Published(block) => format!("publishes the block of slot {}", block.slot),
        Act::Received(block) => format!("receives the block of slot {}", block.slot),
        Act::Executed(block) => format!("has executed the block of slot {}", block.slot),
        Act::Message(kind) => format!("receives a message ({})", kind.name()),
        Act::Other => "behaves differently".to_owned(),
    };
    let (one, other) = if cause.in_arm { (arm, "the baseline") } else { ("the baseline", arm) };
    let later = match cause.other_ns {
        Some(ns) => format!("; in {other} {} later", format::duration(ns.saturating_sub(at_ns))),
        None => format!("; not in {other}"),
    };
    format!("Node {node} {act} in {one}{later}")
}

/// Time between a model's blocks, ns.
pub fn slot_ns(model: &Model) -> u64 {
    model.chains.first().map_or(1_000_000_000, |c| c.consensus.interval_ns())
}

/// A run that could be compared with the baseline.
#[derive(Clone)]
pub struct Candidate {
    /// The run.
    pub model: Model,
    /// Its differences from the baseline.
    pub differences: Vec<String>,
}

impl Candidate {
    /// A model, with its differences from the baseline.
    pub fn new(base: &Model, model: Model) -> Self {
        let unnamed = Model { name: base.name.clone(), ..model.clone() };
        Self { differences: differences(base, &unnamed), model }
    }
}
