//! The thread's loop: handles orders, advances time, publishes frames.
//!
//! It is asynchronous only for the sake of a Web Worker, which has to yield to get its orders.

use super::checkpoints::Checkpoints;
use super::pace::Pace;
use super::publish::Meter;
use super::script::Script;
use super::whole::Analyst;
use super::{Limits, Order, Report, Shared};
use super::{host, idle};
use crate::job::{spool_folder, words};
use sim_core::live::change::Change;
use sim_core::live::frame::{Busy, Frame, Speed};
use sim_core::{Model, Observer, Resources, SetupError, SimTime, Simulation};
use sim_engine::simulation::is_long;
use sim_engine::simulation::lockstep::Lockstep;
use sim_engine::simulation::snapshot::Request;
use sim_model::kernel::digest::Digest;
use sim_model::rollup::economy::record::Iteration;
use sim_report::metrics::Metric;
use sim_report::outcome::metric_of;
use sim_scenario::estimate::estimate;
use std::collections::{BTreeMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, TryRecvError};
use std::task::Poll;
use std::time::Duration;
use web_time::Instant;

/// The slice of work between two polls for orders.
const SLICE: Duration = Duration::from_millis(8);
/// Events between two reads of the clock.
const EVENTS: u64 = 2_000;
/// Minimum simulated time between checkpoints, ns.
const SPACING_NS: u64 = 250_000_000;
/// The memory limit for the checkpoints of a long run, which would fill any budget.
const LONG_RUN_CHECKPOINT_BYTES: u64 = 256 << 20;

/// The number of earlier positions whose digests are remembered.
const MARKS_MAX: usize = 1_000;

/// A simulation, or several side by side, and what belongs to them.
pub(super) struct Live {
    pub generation: u64,
    pub runs: Lockstep,
    pub observers: Vec<Observer>,
    pub checkpoints: Checkpoints,
    checkpoint_cost: Duration,
    checkpointed: Instant,
    pub script: Script,
    pace: Pace,
    pub meter: Meter,
    pub verified: Option<(u64, bool)>,
    /// Whether all events before the current time are handled, and none at it.
    pub exact: bool,
    /// Digests of earlier positions, by time, ns.
    marks: BTreeMap<u64, Digest>,
    /// Counts changes of the past.
    pub epoch: u64,
}

/// The worker's side.
pub struct Runner {
    pub(super) inbox: Receiver<Order>,
    pub(super) outbox: Sender<Report>,
    pub(super) shared: Arc<Shared>,
    pub(super) limits: Limits,
    pub(super) queue: VecDeque<Order>,
    pub(super) gone: bool,
    pub(super) live: Option<Live>,
    /// Suspended during a comparison.
    pub(super) aside: Option<Live>,
    pub(super) generation: u64,
    pub(super) playing: bool,
    pub(super) speed: Speed,
    pub(super) request: Request,
    pub(super) spare: Vec<Arc<Frame>>,
    pub(super) number: u64,
    pub(super) published: Option<Instant>,
    pub(super) publish_cost: Duration,
    pub(super) analyst: Analyst,
    /// The metric of the scenario that was opened last.
    pub(super) metric: Option<Metric>,
    /// The iteration of the run that is being set up.
    pub(super) solving: Option<Arc<Iteration>>,
}

impl Runner {
    /// A worker without a simulation.
    pub fn new(inbox: Receiver<Order>, outbox: Sender<Report>, shared: Arc<Shared>, limits: Limits) -> Self {
        Self {
            inbox,
            outbox,
            shared,
            limits,
            queue: VecDeque::new(),
            gone: false,
            live: None,
            aside: None,
            generation: 0,
            playing: false,
            speed: Speed::default(),
            request: Request::default(),
            spare: Vec::new(),
            number: 0,
            published: None,
            publish_cost: Duration::ZERO,
            analyst: Analyst::default(),
            metric: None,
            solving: None,
        }
    }

    /// Runs until the GUI is gone.
    pub async fn run(mut self) {
        while !self.gone {
            self.collect().await;
            if let Some(order) = self.queue.pop_front() {
                self.shared.cancel.store(false, Ordering::Relaxed);
                self.guarded(async |runner| runner.obey(order).await).await;
            } else if self.playing && self.live.is_some() {
                self.guarded(Self::slice).await;
            } else {
                let timeout = self.sum_up();
                self.wait(timeout).await;
            }
        }
    }

    /// Waits for an order, but no longer than `timeout`.
    async fn wait(&mut self, timeout: Option<Duration>) {
        match host::wait(&self.inbox, timeout).await {
            Ok(order) => self.queue.push_back(order),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => self.gone = true,
        }
    }

    /// Receives pending orders.
    async fn collect(&mut self) {
        host::listen().await;
        loop {
            match self.inbox.try_recv() {
                // Only the last seek and the last watch request count.
                Ok(order) => {
                    if matches!(order, Order::Seek(_)) {
                        self.queue.retain(|o| !matches!(o, Order::Seek(_)));
                    }
                    if matches!(order, Order::Watch(_)) {
                        self.queue.retain(|o| !matches!(o, Order::Watch(_)));
                    }
                    self.queue.push_back(order);
                }
                Err(TryRecvError::Empty) => return,
                Err(TryRecvError::Disconnected) => {
                    self.gone = true;
                    return;
                }
            }
        }
    }

    /// Does something that may fail or panic; either ends the simulation, not the thread.
    async fn guarded(&mut self, action: impl AsyncFnOnce(&mut Self) -> Result<(), String>) {
        let reason = match caught(action(self)).await {
            Ok(Ok(())) => return,
            Ok(Err(reason)) => reason,
            Err(panic) => format!("the simulator panicked: {}", words(panic.as_ref())),
        };
        self.playing = false;
        // The simulation is gone, but its last frame stays visible.
        self.live = None;
        let generation = self.generation;
        let _ = self.outbox.send(Report::Failed { generation, reason });
        let latest = self.shared.latest();
        self.number += 1;
        let number = self.number;
        let frame = Frame { number, playing: false, busy: None, ..(*latest).clone() };
        self.shared.publish(Arc::new(frame));
    }

    async fn obey(&mut self, order: Order) -> Result<(), String> {
        match order {
            Order::Open { plan: model, metric, generation, play, first_ns } => {
                self.metric = Some(metric_of(Some(&metric), &model));
                return self.open(*model, generation, play, first_ns).await;
            }
            Order::Compare { plans: models, generation, until_ns } => {
                return self.compare(models, generation, until_ns).await;
            }
            Order::EndComparison { generation } => self.end_comparison(generation),
            Order::FindDivergence(arm) => {
                let outcome = self.find_divergence(arm).await;
                let _ = self.outbox.send(Report::SearchOver);
                outcome?;
            }
            Order::Play(playing) => {
                self.playing = playing && self.live.as_ref().is_some_and(|l| !l.runs.is_finished());
                if !playing {
                    self.settle()?;
                }
                self.resume();
            }
            Order::Speed(speed) => {
                self.speed = speed;
                self.resume();
            }
            Order::Watch(request) => self.request = request,
            Order::StepEvent => {
                self.playing = false;
                if let Some(live) = &mut self.live {
                    live.runs.step().map_err(stopped)?;
                    live.exact = false;
                }
            }
            Order::StepBlock => {
                self.playing = false;
                self.step_block().await?;
            }
            Order::Seek(at_ns) => self.seek(at_ns, false).await?,
            Order::Apply(change) => self.apply(change)?,
            Order::ApplyAt(change, at_ns) => {
                self.seek(at_ns, false).await?;
                self.apply(change)?;
                self.playing = true;
                self.resume();
            }
            #[cfg(test)]
            Order::Panic => panic!("asked to by a test"),
            Order::Undo | Order::Redo => {
                let Some(live) = self.live.as_mut().filter(|l| l.runs.runs().len() == 1) else {
                    return Ok(());
                };
                let now_ns = live.runs.now().0;
                let undo = matches!(order, Order::Undo);
                if let Some(at_ns) = if undo { live.script.undo() } else { live.script.redo() } {
                    // As if it had been so from the start.
                    live.forget_from(at_ns);
                    self.seek(now_ns, true).await?;
                }
            }
        }
        self.publish(None);
        Ok(())
    }

    /// Restarts the pacing from here, at the current speed.
    pub(super) fn resume(&mut self) {
        if let Some(live) = &mut self.live {
            live.pace = Pace::new(Instant::now(), live.runs.now().0);
        }
    }

    async fn open(
        &mut self,
        model: Model,
        generation: u64,
        play: bool,
        first_ns: Option<u64>,
    ) -> Result<(), String> {
        (self.live, self.aside) = (None, None);
        if self.set_up(vec![model], generation) {
            if let Some(first_ns) = first_ns {
                self.run_to(first_ns, "Warming up").await?;
            }
            self.playing = play;
            self.resume();
        }
        self.publish(None);
        Ok(())
    }

    /// Sets simulations up, in place of the present ones; false if they are refused, and nothing runs then.
    pub(super) fn set_up(&mut self, models: Vec<Model>, generation: u64) -> bool {
        (self.live, self.solving) = (None, None);
        (self.generation, self.playing) = (generation, false);
        self.publish(Some(Busy { what: "Setting up the run".to_owned(), share: None }));
        match self.made(models) {
            Ok(live) => {
                let placements = live.runs.runs().iter().map(|run| Arc::new(run.placement())).collect();
                let paired = (0..live.runs.runs().len()).map(|run| live.runs.is_paired(run)).collect();
                self.live = Some(live);
                let _ = self.outbox.send(Report::Opened { generation, placements, paired });
                self.checkpoint(true);
                true
            }
            Err(reason) => {
                let _ = self.outbox.send(Report::Refused { generation, reason });
                false
            }
        }
    }

    fn made(&mut self, mut models: Vec<Model>) -> Result<Live, String> {
        // A forecast has nothing to watch.
        models.iter_mut().for_each(|model| model.run.is_forecast = false);
        let mut left = self.limits.available_bytes;
        for model in &models {
            let cost = estimate(model);
            cost.check(&model.name, left).map_err(|e| e.to_string())?;
            // The runs share the available memory.
            left = left.map(|bytes| bytes.saturating_sub(cost.memory_bytes));
        }
        let execution_threads = std::thread::available_parallelism().unwrap_or(std::num::NonZeroUsize::MIN);
        let resources = Resources { execution_threads, ..Resources::default() };
        let names: Vec<String> = models.iter().map(|p| p.name.clone()).collect();
        let refused = |(at, error): (usize, SetupError)| match names.len() {
            1 => error.to_string(),
            _ => format!("arm `{}`: {error}", names[at]),
        };
        let spool = spool_folder().filter(|_| matches!(&models[..], [model] if is_long(model)));
        let checkpoint_bytes = self.limits.checkpoint_bytes.min(if spool.is_some() {
            LONG_RUN_CHECKPOINT_BYTES
        } else {
            u64::MAX
        });
        // A panic here is due to a model, not a run.
        let made = catch_unwind(AssertUnwindSafe(|| match <[Model; 1]>::try_from(models) {
            Ok([model]) => {
                let run = Simulation::watched(model, &resources, &mut |iteration| self.solves(iteration));
                let run = streamed(run.map_err(|error| refused((0, error)))?, spool.as_deref())?;
                Ok(Lockstep::apart(vec![run]))
            }
            Err(models) => Lockstep::new(models, &resources).map_err(refused),
        }));
        let runs = made.map_err(|panic| format!("the simulator panicked: {}", words(panic.as_ref())))??;
        let script = Script::new(runs.runs()[0].interventions().to_vec());
        let now = Instant::now();
        Ok(Live {
            generation: self.generation,
            observers: runs.runs().iter().map(|_| Observer::default()).collect(),
            runs,
            checkpoints: Checkpoints::new(checkpoint_bytes),
            checkpoint_cost: Duration::ZERO,
            checkpointed: now,
            script,
            pace: Pace::new(now, 0),
            meter: Meter::new(now),
            verified: None,
            exact: true,
            marks: BTreeMap::new(),
            epoch: 0,
        })
    }

    /// Shows an iteration in progress, and returns whether to continue.
    fn solves(&mut self, iteration: &Iteration) -> bool {
        if self.solving.as_deref() != Some(iteration) {
            self.solving = Some(Arc::new(iteration.clone()));
            self.publish(Some(Busy { what: "Solving for the equilibrium".to_owned(), share: None }));
        }
        !self.shared.cancel.load(Ordering::Relaxed)
    }

    /// Advances time by one slice.
    async fn slice(&mut self) -> Result<(), String> {
        if self.speed != Speed::Unlimited {
            self.skip_idle_time(Instant::now() + SLICE)?;
        }
        let (started, speed) = (Instant::now(), self.speed);
        let Some(live) = &mut self.live else { return Ok(()) };
        let (now_ns, end_ns) = (live.runs.now().0, live.runs.end().0);
        let limit_ns = live.pace.limit_ns(started, now_ns, speed).unwrap_or(end_ns).min(end_ns);
        let deadline = started + SLICE;
        self.advance(limit_ns, deadline)?;
        self.checkpoint(false);
        self.publish_if_due(None);
        self.sum_up();
        let Some(live) = &self.live else { return Ok(()) };
        if live.runs.is_finished() {
            self.finish();
        } else if live.runs.now().0 >= limit_ns {
            // Ahead of the clock: wait, but not for orders.
            self.wait(Some(Duration::from_millis(3))).await;
        }
        Ok(())
    }

    /// Runs at full speed for as long as all runs are idle, or until the deadline.
    fn skip_idle_time(&mut self, deadline: Instant) -> Result<(), String> {
        let mut events = None;
        while let Some(live) = self.live.as_mut().filter(|live| !live.runs.is_finished()) {
            let before = events.replace(live.runs.events());
            // Only an event can end the idle time.
            if before != events && !idle::is_idle(live) || Instant::now() >= deadline {
                break;
            }
            let until_ns = live.runs.end().0.min(live.runs.now().0 + idle::STEP_NS);
            self.advance(until_ns, deadline)?;
            self.resume();
        }
        Ok(())
    }

    fn finish(&mut self) {
        self.playing = false;
        self.publish(None);
    }

    /// Runs until `until_ns` or the end, and returns whether it got there before the deadline. Compares digests with those of
    /// earlier visits.
    pub(super) fn advance(&mut self, until_ns: u64, deadline: Instant) -> Result<bool, String> {
        let Some(live) = &mut self.live else { return Ok(true) };
        loop {
            let now_ns = live.runs.now().0;
            if now_ns >= until_ns || live.runs.is_finished() {
                return Ok(true);
            }
            let known = live.checkpoints.next_after(now_ns);
            let target_ns = known.map_or(until_ns, |(at_ns, _)| at_ns.min(until_ns));
            let reached = live.runs.run_until(SimTime(target_ns), EVENTS).map_err(stopped)?;
            live.exact = reached;
            if let Some((at_ns, digest)) = known.filter(|(at_ns, _)| reached && *at_ns == target_ns) {
                let equal = live.runs.digest() == digest;
                live.verified = Some((at_ns, equal));
                let _ = self.outbox.send(Report::Replayed { at_ns, equal });
            }
            if Instant::now() >= deadline {
                return Ok(live.runs.now().0 >= until_ns);
            }
        }
    }

    /// Runs to a time as fast as possible, showing progress; can be cancelled, and gives way to new orders
    /// to seek elsewhere.
    pub(super) async fn run_to(&mut self, at_ns: u64, what: &str) -> Result<(), String> {
        let from_ns = self.live.as_ref().map_or(0, |l| l.runs.now().0);
        loop {
            if self.advance(at_ns, Instant::now() + SLICE)? {
                break;
            }
            self.checkpoint(false);
            // The end moves while measured blocks need more time.
            let (now_ns, end_ns) = self.live.as_ref().map_or((0, 0), |l| (l.runs.now().0, l.runs.end().0));
            let share = (now_ns - from_ns) as f32 / (at_ns.min(end_ns) - from_ns).max(1) as f32;
            self.publish_if_due(Some(Busy { what: what.to_owned(), share: Some(share) }));
            self.collect().await;
            let elsewhere =
                |o: &Order| matches!(o, Order::Seek(_) | Order::Open { .. } | Order::EndComparison { .. });
            let cancelled = self.shared.cancel.swap(false, Ordering::Relaxed);
            if cancelled || self.gone || self.queue.iter().any(elsewhere) {
                break;
            }
        }
        if self.live.as_ref().is_some_and(|l| l.runs.is_finished()) {
            self.finish();
        }
        self.resume();
        Ok(())
    }

    /// Goes to a time: from the nearest checkpoint before it, or from here.
    pub(super) async fn seek(&mut self, at_ns: u64, anew: bool) -> Result<(), String> {
        let Some(live) = &mut self.live else { return Ok(()) };
        let now_ns = live.runs.now().0;
        if live.exact && !anew {
            live.marks.insert(now_ns, live.runs.digest());
            if live.marks.len() > MARKS_MAX {
                live.marks.pop_first();
            }
        }
        if let Some((saved_ns, state)) = live.checkpoints.before(at_ns)
            && (anew || at_ns < now_ns || saved_ns > now_ns)
        {
            live.runs.restore(state);
            if let Some(alone) = live.runs.alone_mut() {
                alone.set_interventions(live.script.list().to_vec()).map_err(|error| error.to_string())?;
            }
            live.observers.iter_mut().for_each(Observer::forget);
            live.verified = None;
            live.exact = true;
        }
        self.run_to(at_ns, "Replaying").await?;
        let Some(live) = &mut self.live else { return Ok(()) };
        let now_ns = live.runs.now().0;
        if let Some(before) = live.marks.get(&now_ns).filter(|_| live.exact) {
            let equal = live.runs.digest() == *before;
            live.verified = Some((now_ns, equal));
            let _ = self.outbox.send(Report::Replayed { at_ns: now_ns, equal });
        }
        Ok(())
    }

    /// Runs until another block is published.
    async fn step_block(&mut self) -> Result<(), String> {
        let count = |runner: &mut Self| {
            let Some(live) = &mut runner.live else { return 0 };
            let mut snapshot = Default::default();
            let request = Request { states_max: 1, ..runner.request.clone() };
            live.runs.runs()[0].snapshot(&mut live.observers[0], &request, &mut snapshot);
            snapshot.blocks.iter().filter(|b| b.published_ns > 0).count()
        };
        let before = count(self);
        let mut events = None;
        while let Some(live) = &self.live {
            // Only an event can publish a block, and a mined chain has none for minutes.
            if events.replace(live.runs.events()) != events && count(self) != before {
                break;
            }
            let Some(live) = &self.live else { return Ok(()) };
            let now_ns = live.runs.now().0;
            if live.runs.is_finished() || self.shared.cancel.swap(false, Ordering::Relaxed) {
                break;
            }
            self.advance(now_ns + 5_000_000, Instant::now() + Duration::from_secs(1))?;
            self.checkpoint(false);
            self.publish_if_due(Some(Busy { what: "Running to the next block".to_owned(), share: None }));
            host::listen().await;
        }
        self.settle()
    }

    /// Makes a change now. Interventions at later times stay.
    fn apply(&mut self, change: Change) -> Result<(), String> {
        let Some(live) = &mut self.live else { return Ok(()) };
        let Some(alone) = live.runs.alone_mut() else {
            let reason =
                "Settings cannot be changed while runs are compared: end the comparison first".to_owned();
            let _ = self.outbox.send(Report::ChangeRefused { reason });
            return Ok(());
        };
        if alone.is_finished() {
            let _ = self.outbox.send(Report::TooLate { change });
            return Ok(());
        }
        match alone.apply(change).map_err(|error| error.to_string()) {
            Ok(made) => {
                let list = alone.interventions().to_vec();
                live.forget_from(made.at_ns);
                live.script.edited(list);
            }
            Err(reason) => {
                let _ = self.outbox.send(Report::ChangeRefused { reason });
            }
        }
        Ok(())
    }

    /// Handles what is left of the present nanosecond, so that a run to the same time arrives at the same state.
    pub(super) fn settle(&mut self) -> Result<(), String> {
        let Some(live) = &mut self.live else { return Ok(()) };
        if !live.exact {
            // The baseline is the furthest.
            let next = SimTime(live.runs.runs()[0].now().0.max(live.runs.now().0) + 1);
            live.runs.run_until(next, u64::MAX).map_err(stopped)?;
            live.exact = true;
        }
        Ok(())
    }

    /// Saves a checkpoint if one is due, spending at most 5 % of the time on it.
    pub(super) fn checkpoint(&mut self, first: bool) {
        let Some(live) = &mut self.live else { return };
        let now_ns = live.runs.now().0;
        let spaced = live.checkpoints.last_ns().is_none_or(|last| now_ns >= last + SPACING_NS);
        let affordable = live.checkpointed.elapsed() >= live.checkpoint_cost * 20;
        if !(first || spaced && affordable) {
            return;
        }
        if !first && self.settle().is_err() {
            return;
        }
        let Some(live) = &mut self.live else { return };
        let started = Instant::now();
        let now_ns = live.runs.now().0;
        let state = live.runs.checkpoint();
        let (bytes, digest) = (live.runs.checkpoint_bytes() as u64, live.runs.digest());
        live.checkpoints.add(now_ns, bytes, digest, state);
        live.checkpoint_cost = started.elapsed();
        live.checkpointed = Instant::now();
    }
}

impl Live {
    /// Discards what is known from this time on.
    fn forget_from(&mut self, at_ns: u64) {
        self.checkpoints.forget_after(at_ns.saturating_sub(1));
        self.marks.retain(|t, _| *t < at_ns);
        self.verified = None;
        self.epoch += 1;
    }
}

/// The same run, spooled to `folder` if one is given. The estimate of its memory relies on that, so a failure refuses it.
fn streamed(mut run: Simulation, folder: Option<&Path>) -> Result<Simulation, String> {
    if let Some(folder) = folder {
        run.stream_watched_to(folder).map_err(|error| {
            format!(
                "a long run keeps its past in {}, but no file can be created there: {error}",
                folder.display()
            )
        })?;
    }
    Ok(run)
}

/// The outcome of a future, or its panic.
async fn caught<T>(work: impl Future<Output = T>) -> std::thread::Result<T> {
    let mut work = pin!(work);
    let poll = std::future::poll_fn(|context| {
        match catch_unwind(AssertUnwindSafe(|| work.as_mut().poll(context))) {
            Ok(polled) => polled.map(Ok),
            Err(panic) => Poll::Ready(Err(panic)),
        }
    });
    poll.await
}

/// Why a run stopped, in words.
pub(super) fn stopped((_, error): (usize, impl std::fmt::Display)) -> String {
    error.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_core::{Changes, Library, Scenario};

    #[test]
    fn a_run_that_cannot_keep_its_past_on_disk_is_refused() {
        let text = r#"(version: 2, base: "broadcast", nodes: (count: 20))"#;
        let scenario = Scenario::parse(text, "test.ron".as_ref(), &Library::default(), &Changes::default());
        let run = Simulation::of(scenario.expect("a scenario").base).expect("a run");
        let refusal = streamed(run, Some(Path::new("no such folder"))).err().expect("a refusal");
        assert!(refusal.contains("in no such folder, but no file can be created"), "{refusal}");
    }
}
