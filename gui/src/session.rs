//! The GUI's end of the running simulation: it gives the worker its orders, and keeps the [`Scene`] that panels draw.

mod clock;
mod effects;
mod probes;

use crate::browser::{browser, instead};
use crate::notice::{About, Notices};
use crate::worker::{Limits, Order, Report, Worker};
use clock::DisplayClock;
use effects::Effects;
use probes::Probes;
use sim_core::live::comparison::{Comparison, slot_ns};
use sim_core::live::format;
use sim_core::live::frame::{Frame, Speed};
use sim_core::live::scene::{Opened, Scene};
use sim_core::live::selection::Pick;
use sim_core::{Change, Model, Scenario};
use sim_engine::simulation::snapshot::{FleetRequest, Request};
use sim_report::outcome::metric_of;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

/// The simulation as the GUI controls it.
pub struct Session {
    scene: Scene,
    worker: Worker,
    generations: u64,
    clock: DisplayClock,
    watched: Request,
    hovered_next: Vec<Pick>,
    /// The target of the current seek, ns.
    pub seek_target: Option<u64>,
    speed: Speed,
    /// The speed is unlimited only until this run has its digest.
    is_hurried: bool,
    /// Measures the effects of the changes.
    pub measuring: Effects,
    /// The times that the timeline shows, ns; `None`: the whole run.
    pub zoomed: Option<[u64; 2]>,
    /// The looped range of time, ns.
    pub looped: Option<[u64; 2]>,
    /// The latest frame beyond the loop for which a rewind has been ordered.
    returning_from: Option<Arc<Frame>>,
    /// Whether opening a scenario measures its bottleneck, and a change its effect. Tests that do not ask for it save the CPU time.
    pub is_probing: bool,
    probes: Option<Probes>,
    wake: Arc<dyn Fn() + Send + Sync>,
}

impl Deref for Session {
    type Target = Scene;

    fn deref(&self) -> &Scene {
        &self.scene
    }
}

impl DerefMut for Session {
    fn deref_mut(&mut self) -> &mut Scene {
        &mut self.scene
    }
}

impl Session {
    /// Starts the worker; `wake` is called from its thread when there is something new.
    pub fn new(limits: Limits, wake: impl Fn() + Send + Sync + 'static) -> Self {
        let wake: Arc<dyn Fn() + Send + Sync> = Arc::new(wake);
        let for_worker = Arc::clone(&wake);
        Self {
            worker: Worker::start(limits, move || for_worker()),
            is_probing: !cfg!(test),
            probes: None,
            wake,
            scene: Scene::default(),
            generations: 0,
            clock: DisplayClock::default(),
            watched: Request::default(),
            hovered_next: Vec::new(),
            seek_target: None,
            speed: Speed::default(),
            is_hurried: false,
            measuring: Effects::default(),
            zoomed: None,
            looped: None,
            returning_from: None,
        }
    }

    /// Runs the baseline of a scenario from its start, and returns the number of that run.
    pub fn start(&mut self, scenario: Scenario, play: bool) -> u64 {
        self.end_hurry();
        let mut model = scenario.base.clone();
        // The worker shows a full run in place of a forecast.
        model.run.is_forecast = false;
        let model = Arc::new(model);
        self.generation = self.next_generation();
        // The warm-up is run at once.
        let first_ns = play.then(|| slot_ns(&model) * u64::from(model.run.warm_up + 1));
        let (model_for_worker, generation) = (Box::new((*model).clone()), self.generation);
        self.worker.cancel();
        let metric = metric_of(scenario.answer.as_deref(), &model);
        self.worker.send(Order::Open {
            plan: model_for_worker,
            metric: metric.to_string(),
            generation,
            play,
            first_ns,
        });
        // The fleet whose setting was just changed stays chosen.
        let is_same = self.opened.as_ref().is_some_and(|opened| opened.scenario.path == scenario.path);
        let fleet =
            Some(self.selection.fleet).filter(|fleet| is_same && (*fleet as usize) < model.rollups.len());
        let mut scene = Scene::default();
        scene.opened = Some(Arc::new(Opened { scenario, model, metric, placement: None }));
        (scene.generation, scene.selection.fleet) = (generation, fleet.unwrap_or(0));
        (scene.frame, self.clock) = (Arc::clone(&self.frame), DisplayClock::default());
        (self.measuring, self.probes, self.zoomed, self.looped, self.seek_target) = Default::default();
        self.scene = scene;
        self.generation
    }

    fn next_generation(&mut self) -> u64 {
        self.generations += 1;
        self.generations
    }

    /// Runs the scenario's baseline and `arms` side by side, up to the present; the current run is suspended.
    pub fn compare(&mut self, arms: Vec<Model>) {
        let Some(base) = self.models().into_iter().next() else { return };
        let models: Vec<Model> = std::iter::once(base).chain(arms).collect();
        let (until_ns, before) = (self.frame.now_ns, self.generation);
        let alone = self.comparison.as_ref().map_or(before, |c| c.alone);
        self.generation = self.next_generation();
        self.comparison = Some(Comparison::new(&models, alone));
        self.worker.cancel();
        self.worker.send(Order::Compare { plans: models, generation: self.generation, until_ns });
        self.changed();
    }

    /// Goes back to what ran before the comparison.
    pub fn end_comparison(&mut self) {
        let Some(comparison) = self.comparison.take() else { return };
        self.generation = comparison.alone;
        self.worker.cancel();
        self.worker.send(Order::EndComparison { generation: self.generation });
        self.changed();
    }

    /// Other runs are shown.
    fn changed(&mut self) {
        (self.seek_target, self.looped, self.too_late) = (None, None, None);
        self.clock = DisplayClock::default();
        self.look_at(0);
    }

    /// Goes to the first moment at which an arm diverges from the baseline.
    pub fn find_divergence(&mut self, arm: usize) {
        if let Some(comparison) = &mut self.scene.comparison {
            comparison.searching = true;
            self.worker.send(Order::FindDivergence(arm));
        }
    }

    /// Processes the worker's reports since the last frame. `dt` is the time since then, s.
    pub fn update(&mut self, dt: f32, notices: &mut Notices) {
        // The worker describes the whole selection, in each run as far as that has it.
        self.scene.selection.fit(u32::MAX, u32::MAX);
        self.scene.selection.hover(self.hovered_next.drain(..));
        let latest = self.worker.latest();
        if (latest.generation, latest.epoch) != (self.frame.generation, self.frame.epoch) {
            notices.clear_errors(About::Change);
        }
        self.frame = latest;
        while let Some(report) = self.worker.report() {
            self.hear(report, notices);
        }
        let Scene { analysed, seen, frame, .. } = &mut self.scene;
        *analysed = self.worker.whole();
        seen.see(frame);
        seen.see_whole(analysed);
        self.probes.iter_mut().for_each(Probes::update);
        self.measuring.poll();
        if !self.frame.finished {
            self.too_late = None;
        }
        let frame = Arc::clone(&self.frame);
        if frame.busy.is_none()
            && self.seek_target.is_some_and(|at| frame.now_ns >= at || frame.playing || frame.finished)
        {
            self.seek_target = None;
        }
        self.clock.update(dt, &frame);
        if let Some(opened) = self
            .scene
            .opened
            .as_ref()
            .filter(|_| self.is_probing && self.comparison.is_none() && self.is_ready())
        {
            self.measuring.update(&opened.model, &opened.metric, &frame.interventions, &self.wake);
            self.probes.take_if(|probes| !probes.are_of(&frame.interventions));
            if self.probes.is_none() && !self.measuring.is_busy() {
                self.probes = Some(Probes::start(opened, &frame.interventions, Arc::clone(&self.wake)));
            }
        }
        (self.shown_ns, self.effects) = (self.clock.shown_ns(), self.measuring.states());
        let probes = self.probes.as_ref().filter(|probes| probes.are_of(self.interventions()));
        self.probed = probes.and_then(|probes| probes.bottleneck.clone());
        self.repeat();
        let request = Request {
            block: self.selection.block,
            node: self.selection.node.or(self.selection.hovered),
            link: self.selection.link.or(self.selection.hovered_link),
            group: Some(self.selection.nodes.iter().copied().collect())
                .filter(|g: &Arc<[u32]>| !g.is_empty()),
            fleet: self
                .has_rollups()
                .then_some(FleetRequest { index: self.selection.fleet, follow: self.selection.followed }),
            ..Request::default()
        };
        if request != self.watched {
            self.watched = request.clone();
            self.worker.send(Order::Watch(request));
        }
        self.fit_selection();
    }

    /// Goes back to the start of the loop once time has left it.
    fn repeat(&mut self) {
        let (frame, Some([from_ns, to_ns])) = (&self.frame, self.looped) else { return };
        let has_left = frame.playing && frame.now_ns >= to_ns || frame.finished;
        // At full speed, no frame may fall inside the loop, so every new one beyond it returns.
        let is_new = self.returning_from.as_ref().is_none_or(|previous| !Arc::ptr_eq(previous, frame));
        if has_left && frame.busy.is_none() && is_new {
            self.returning_from = Some(Arc::clone(frame));
            self.worker.send(Order::Seek(from_ns));
            self.play(true);
        }
    }

    /// Loops a range of time, or ends the loop.
    pub fn set_loop(&mut self, range: Option<[u64; 2]>) {
        self.looped = range;
        if let Some([from_ns, _]) = range {
            self.seek(from_ns);
            self.play(true);
        }
    }

    /// Zooms to the shown block, and loops it so slowly that its propagation can be followed.
    pub fn replay_block(&mut self) {
        /// The time that one pass takes, s.
        const PASS_S: f64 = 8.0;
        let Some(block) = self.block().cloned() else { return };
        let known =
            block.executed_ns.iter().chain(&block.accepted_ns).flatten().map(|ns| block.slot_start_ns + ns);
        let arrived = block.network_ns.iter().flatten().map(|ns| block.published_ns + ns);
        let end_ns = if block.network_ns[3].is_some() { known.chain(arrived).max() } else { None };
        let from_ns = block.published_ns.max(block.slot_start_ns);
        let length_ns =
            end_ns.map_or(self.slot_ns() / 3, |ns| ns.saturating_sub(from_ns) * 11 / 10).max(1_000_000);
        self.selection.block = Some(block.key);
        self.zoomed = Some([block.slot_start_ns, from_ns + length_ns * 11 / 10]);
        self.set_speed(Speed::Times((length_ns as f64 / 1e9 / PASS_S).clamp(Speed::MIN, 1.0)));
        self.set_loop(Some([from_ns, from_ns + length_ns]));
    }

    fn hear(&mut self, report: Report, notices: &mut Notices) {
        match report {
            Report::Opened { generation, placements, paired } if generation == self.generation => {
                if let Some(comparison) = &mut self.comparison {
                    comparison.set_up(placements, &paired);
                    notices.clear_errors(About::Comparison);
                } else if let Some(opened) = &mut self.opened {
                    Arc::make_mut(opened).placement = placements.into_iter().next();
                    notices.clear_errors(About::Run);
                }
            }
            Report::Refused { generation, reason }
                if generation == self.generation && self.comparison.is_some() =>
            {
                // The worker has resumed the previous run.
                self.generation = self.comparison.take().map_or(generation, |c| c.alone);
                self.changed();
                notices.error(About::Comparison, format!("These runs cannot be compared: {reason}"));
            }
            Report::Failed { generation, reason }
                if generation == self.generation && self.comparison.is_some() =>
            {
                self.end_comparison();
                notices.error(About::Comparison, format!("The comparison stopped: {reason}"));
            }
            Report::Refused { generation, reason } if generation == self.generation => {
                self.failed = Some(reason.clone());
                notices.error(About::Run, format!("This scenario cannot be run: {reason}"));
            }
            Report::Failed { generation, reason } if generation == self.generation => {
                self.failed = Some(reason.clone());
                let name = self.opened.as_ref().and_then(|opened| opened.scenario.path.file_stem());
                let instead =
                    name.filter(|_| browser().is_some()).map(|name| instead(&name.to_string_lossy()));
                let lines = [format!("The run stopped: {reason}")].into_iter().chain(instead);
                notices.error(About::Run, lines.collect::<Vec<_>>().join(". "));
            }
            Report::Stopped => {
                self.generation =
                    self.comparison.take().map_or(self.generation, |comparison| comparison.alone);
                self.failed = Some("It was cancelled. Restart runs it again.".to_owned());
                self.changed();
            }
            Report::ChangeRefused { reason } => notices.error(About::Change, reason),
            Report::TooLate { change } => self.too_late = Some(change),
            Report::NotAddedUp { reason } => {
                notices.warning(format!("Metrics for the whole run are unavailable: {reason}"));
            }
            Report::Replayed { at_ns, equal: false } => {
                let at = format::clock(at_ns);
                notices.error(
                    About::Run,
                    format!("This replay diverges from the original run: the digests at {at} differ"),
                );
            }
            Report::Finished { generation, digest } => {
                if generation == self.generation {
                    self.end_hurry();
                    notices.info(format!("The run is over; digest {}", &digest[..digest.len().min(12)]));
                }
            }
            Report::SearchOver => {
                if let Some(comparison) = &mut self.comparison {
                    comparison.searching = false;
                }
            }
            Report::Diverged { arm, found } => {
                let Scene { comparison: Some(comparison), selection, .. } = &mut self.scene else { return };
                let Some(diverged) = found else {
                    let name = &comparison.lanes[arm].name;
                    notices.info(format!("{name} does not diverge from the baseline"));
                    return;
                };
                (selection.node, selection.block) = (diverged.nodes.first().copied(), diverged.block);
                selection.nodes.clear();
                notices.info(comparison.diverged(arm, diverged));
            }
            Report::Replayed { .. }
            | Report::Opened { .. }
            | Report::Refused { .. }
            | Report::Failed { .. } => {}
        }
    }

    /// Whether anything on the screen moves.
    pub fn is_moving(&self) -> bool {
        self.frame.playing || self.frame.busy.is_some() || self.clock.is_moving()
    }

    /// Notes a part under the pointer, which all panels see in the next frame.
    pub fn hover(&mut self, pick: Pick) {
        self.hovered_next.push(pick);
    }

    /// Plays or pauses.
    pub fn play(&self, playing: bool) {
        self.worker.send(Order::Play(playing));
    }

    /// The requested speed.
    pub fn speed(&self) -> Speed {
        self.speed
    }

    /// Sets the speed.
    pub fn set_speed(&mut self, speed: Speed) {
        (self.speed, self.is_hurried) = (speed, false);
        self.worker.send(Order::Speed(speed));
    }

    /// Runs to the end at full speed. Replays and later runs are in real time again.
    pub fn hurry(&mut self) {
        self.set_speed(Speed::Unlimited);
        self.is_hurried = true;
    }

    fn end_hurry(&mut self) {
        if self.is_hurried {
            self.set_speed(Speed::default());
        }
    }

    /// Handles one event.
    pub fn step_event(&self) {
        self.worker.send(Order::StepEvent);
    }

    /// Runs to the next block.
    pub fn step_block(&self) {
        self.worker.send(Order::StepBlock);
    }

    /// Goes to a time, ns.
    pub fn seek(&mut self, at_ns: u64) {
        if self.seek_target != Some(at_ns) {
            self.seek_target = Some(at_ns);
            self.worker.send(Order::Seek(at_ns));
        }
    }

    /// Goes to the publication of the previous block.
    pub fn step_back(&mut self) {
        let now_ns = self.snapshot().now_ns;
        // A block that has only just been published is the present one.
        let published = self.snapshot().blocks.iter().map(|b| b.published_ns).filter(|t| *t > 0);
        let before = published.filter(|t| t + 20_000_000 < now_ns).max();
        self.worker.send(Order::Play(false));
        self.seek(before.map_or(0, |t| t + 1));
    }

    /// Makes a change.
    pub fn apply(&self, change: Change) {
        self.worker.send(Order::Apply(change));
    }

    /// Rewinds, makes a change there, and plays.
    pub fn apply_at(&mut self, change: Change, at_ns: u64) {
        self.too_late = None;
        self.worker.send(Order::ApplyAt(change, at_ns));
    }

    /// Undoes the last change.
    pub fn undo(&self) {
        self.worker.send(Order::Undo);
    }

    /// Redoes it.
    pub fn redo(&self) {
        self.worker.send(Order::Redo);
    }

    /// Makes the simulation panic.
    #[cfg(test)]
    pub fn panic(&self) {
        self.worker.send(Order::Panic);
    }

    /// Cancels the work in progress.
    pub fn cancel(&mut self) {
        self.seek_target = None;
        self.worker.cancel();
    }
}
