//! All that is known of the live run at one moment.

use super::comparison::{Candidate, Comparison, Lane, slot_ns};
use super::format;
use super::frame::Frame;
use super::measured::{Bottleneck, State};
use super::seen::Seen;
use super::selection::Selection;
use super::terms::Terms;
use super::venues::{Venue, Venues};
use super::whole::Whole;
use crate::{Change, Intervention, Model, Scenario, Snapshot};
use sim_engine::simulation::Placement;
use sim_engine::simulation::snapshot::{
    BlockSummary, NodeState, RecentDelay, RecentHealth, Spent, slot_states,
};
use sim_model::rollup::economy::record::Iteration;
use sim_report::metrics::Metric;
use std::sync::Arc;

/// The name of the run with the interventions made so far.
const CURRENT: &str = "current settings";

/// A scenario that is open.
#[derive(Clone)]
pub struct Opened {
    /// The scenario, arms included.
    pub scenario: Scenario,
    /// The model that runs.
    pub model: Arc<Model>,
    /// The metric that the scenario is about.
    pub metric: Metric,
    /// The placement of the nodes, once the simulation is set up.
    pub placement: Option<Arc<Placement>>,
}

/// A live run, or several side by side. It is cheap to clone.
#[derive(Clone, Default)]
pub struct Scene {
    /// The number of the run that was started last; never reused.
    pub generation: u64,
    /// Which of the compared runs is shown; 0: the baseline, or the only one.
    lane: usize,
    /// Runs side by side, if any.
    pub comparison: Option<Comparison>,
    /// The scenario, if one is open.
    pub opened: Option<Arc<Opened>>,
    /// The latest frame.
    pub frame: Arc<Frame>,
    /// The latest analysis, which may be that of an earlier run.
    pub analysed: Arc<Whole>,
    pub seen: Seen,
    pub selection: Selection,
    /// The time that is drawn, ns: a little behind the frame while time passes, so that copies can be drawn in flight.
    pub shown_ns: u64,
    /// Why the simulation stopped for good, if it did.
    pub failed: Option<String>,
    /// A change that came after the end of the run, where it has no effect.
    pub too_late: Option<Change>,
    /// The changes whose effects are measured.
    pub effects: Vec<(Intervention, State)>,
    /// The bottleneck that probes have measured for the baseline with its present interventions.
    pub probed: Option<Arc<Bottleneck>>,
}

impl Scene {
    /// The measured bottleneck of the shown run with its interventions. Arms have none.
    pub fn bottleneck(&self) -> Option<&Bottleneck> {
        self.probed.as_deref().filter(|_| self.lane == 0)
    }

    /// The measurement of an intervention, if it has one.
    pub fn effect(&self, made: &Intervention) -> Option<&State> {
        self.effects.iter().find(|(measured, _)| measured == made).map(|(_, state)| state)
    }

    /// The arms of the open scenario, and the interventions made so far where there are any.
    pub fn candidates(&self) -> Vec<Candidate> {
        let mut models = self.models();
        let Some(base) = &(!models.is_empty()).then(|| models.remove(0)) else { return Vec::new() };
        let made = &self.frame.interventions;
        if self.comparison.is_none() && **made != base.interventions {
            let name = CURRENT.to_owned();
            models.push(Model { name, interventions: made.to_vec(), ..base.clone() });
        }
        models.into_iter().map(|model| Candidate::new(base, model)).collect()
    }

    /// The interventions of the shown run, including future ones.
    pub fn interventions(&self) -> &[Intervention] {
        self.shown_lane().map_or(&self.frame.interventions, |lane| &lane.model.interventions)
    }

    /// The scenario's baseline and then its arms, without those of its interventions that have been undone.
    pub fn models(&self) -> Vec<Model> {
        let Some(Opened { scenario, .. }) = self.opened.as_deref() else { return Vec::new() };
        let mut models: Vec<Model> = scenario.plans().cloned().collect();
        let inherits =
            |model: &&mut Model| self.is_ready() && model.interventions == scenario.base.interventions;
        for model in models.iter_mut().filter(inherits) {
            model.interventions.retain(|made| self.frame.interventions.contains(made));
        }
        models
    }

    /// Which of the compared runs the panels show; 0: the baseline, or the only one.
    pub fn lane(&self) -> usize {
        self.lane
    }

    /// Shows another of the compared runs.
    pub fn look_at(&mut self, lane: usize) {
        self.lane = lane.min(self.comparison.as_ref().map_or(0, |c| c.lanes.len() - 1));
        self.fit_selection();
    }

    /// Limits the selection to what the shown run has, so that panels may index that run by it.
    pub fn fit_selection(&mut self) {
        let nodes = self.placement().map_or(0, |placement| placement.regions.len());
        let fleets = self.model().map_or(0, |model| model.rollups.len());
        self.selection.fit(nodes as u32, fleets as u32);
    }

    /// The scene of one of the compared runs.
    #[must_use]
    pub fn of_lane(&self, lane: usize) -> Self {
        let mut scene = self.clone();
        scene.look_at(lane);
        scene
    }

    fn shown_lane(&self) -> Option<&Lane> {
        self.comparison.as_ref()?.lanes.get(self.lane)
    }

    /// The latest snapshot.
    pub fn snapshot(&self) -> &Snapshot {
        self.snapshot_of(self.lane)
    }

    /// The delay of the latest blocks since anything was changed, or before that while there is none since.
    pub fn delay(&self) -> Option<RecentDelay> {
        let snapshot = self.snapshot();
        let made = self.interventions().iter().map(|i| i.at_ns).filter(|at_ns| *at_ns <= snapshot.now_ns);
        snapshot.recent_delay(made.max().unwrap_or(0)).or_else(|| snapshot.recent_delay(0))
    }

    /// The whole run so far, in the report's words and numbers; `None` until it is analysed.
    pub fn whole(&self) -> Option<&Whole> {
        let whole = &self.analysed;
        let same = (whole.generation, whole.epoch) == (self.frame.generation, self.frame.epoch);
        (same && self.is_ready()).then_some(&**whole)
    }

    /// The same as far as the run has ever been computed.
    pub fn furthest_whole(&self) -> Option<&Whole> {
        self.seen.whole(&self.frame).filter(|_| self.is_ready())
    }

    /// From each time on until now, ns: the numbers of the shown run's nodes that are down, and that are back but behind.
    pub fn absences(&self) -> &[(u64, [u32; 2])] {
        let steps =
            self.whole().and_then(|whole| whole.absences.get(self.lane)).map_or(&[][..], Vec::as_slice);
        &steps[..steps.partition_point(|(at_ns, _)| *at_ns <= self.frame.now_ns)]
    }

    /// The scenario's metric in the shown run, once it has a value. It says until when, unless the run is over.
    pub fn main_value(&self) -> Option<String> {
        let (whole, name) =
            (self.whole().filter(|whole| whole.summary.has_answer())?, self.opened.as_ref()?.metric.name());
        let run = whole.summary.runs.get(self.lane).filter(|run| run.value(name).is_some())?;
        let until =
            if whole.finished { String::new() } else { format!(" (until {})", format::clock(whole.at_ns)) };
        Some(format!("{}{until}", run.text(name)))
    }

    /// The rollups of the shown run, once it has some.
    pub fn venues(&self) -> Option<&Venues> {
        self.whole()?.venues.get(self.lane).filter(|venues| !venues.list.is_empty())
    }

    /// Its iteration towards equilibrium, as far as that is known.
    pub fn iteration(&self) -> Option<&Iteration> {
        self.frame.iterations.get(self.lane).filter(|_| self.frame.generation == self.generation)?.as_deref()
    }

    /// The mean times of the shown block at the selected nodes and at the others, where they are known.
    pub fn groups(&self) -> Vec<(&'static str, Spent)> {
        let groups = self.snapshot().groups.as_deref().into_iter().flatten();
        let named = [("selected", true), ("others", false)].into_iter().zip(groups);
        let spent = named.map(|((name, inside), group)| {
            (
                name,
                self.snapshot()
                    .imports
                    .of_group(group, |node| self.selection.nodes.contains(&node) == inside),
            )
        });
        spent.filter(|(_, spent)| spent.total_ns() > 0).collect()
    }

    /// Digests of the runs' records, the baseline's first, once all are over: what the command line prints.
    pub fn digests(&self) -> &[String] {
        self.whole().filter(|_| self.frame.finished).map_or(&[], |whole| &whole.digests)
    }

    /// The recent health of the shown chain; `None` without slots.
    pub fn health(&self) -> Option<RecentHealth> {
        RecentHealth::now(&slot_states(self.snapshot(), self.model()?))
    }

    /// Blocks of the shown run which were computed before going back, and lie ahead of the present.
    pub fn ahead(&self) -> impl Iterator<Item = &Arc<BlockSummary>> {
        self.seen.ahead(&self.frame, self.lane)
    }

    /// The latest snapshot of one of the compared runs.
    pub fn snapshot_of(&self, lane: usize) -> &Snapshot {
        lane.checked_sub(1).and_then(|arm| self.frame.arms.get(arm)).unwrap_or(&self.frame.snapshot)
    }

    /// Whether frames belong to the open scenario, and there is something to see.
    pub fn is_ready(&self) -> bool {
        self.frame.generation == self.generation && self.frame.snapshot.nodes > 0 && self.opened.is_some()
    }

    /// The placement of the nodes.
    pub fn placement(&self) -> Option<&Arc<Placement>> {
        match self.shown_lane() {
            Some(lane) => lane.placement.as_ref(),
            None => self.opened.as_ref()?.placement.as_ref(),
        }
    }

    /// The model that runs.
    pub fn model(&self) -> Option<&Arc<Model>> {
        match self.shown_lane() {
            Some(lane) => Some(&lane.model),
            None => self.opened.as_ref().map(|o| &o.model),
        }
    }

    /// Time between the shown run's blocks, ns.
    pub fn slot_ns(&self) -> u64 {
        self.model().map_or(1, |model| slot_ns(model))
    }

    /// The terms that fit the running model.
    pub fn terms(&self) -> Terms {
        Terms::of(self.model().map(|model| &**model))
    }

    /// Whether the running model has rollups.
    pub fn has_rollups(&self) -> bool {
        self.model().is_some_and(|model| !model.rollups.is_empty())
    }

    /// The block that is shown.
    pub fn block(&self) -> Option<&Arc<BlockSummary>> {
        let snapshot = self.snapshot();
        snapshot.focus.and_then(|at| snapshot.blocks.get(at))
    }

    /// The state of a node for that block, if the node is listed.
    pub fn state(&self, node: u32) -> Option<&NodeState> {
        let snapshot = self.snapshot();
        let every = snapshot.states_every.max(1);
        node.is_multiple_of(every).then(|| snapshot.states.get((node / every) as usize)).flatten()
    }

    /// Whether the sequencer of a rollup is known to be down.
    pub fn is_down(&self, venue: &Venue) -> bool {
        venue.sequencer.and_then(|node| self.state(node)).is_some_and(|state| state.down)
    }
}
