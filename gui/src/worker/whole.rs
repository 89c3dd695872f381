//! Analyses copies of the running simulations on a thread of its own.
//!
//! Must never be true: that the GUI or the simulation waits for it.

use super::run::Runner;
use super::{Report, Shared};
use crate::job::{self, words};
use sim_core::live::whole::{Whole, added_up};
use sim_scenario::estimate::available_bytes;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, PoisonError};
use std::time::Duration;
use web_time::Instant;

/// The interval between analyses while playing.
const PAUSE: Duration = Duration::from_millis(700);
/// The same while paused, since dragging along the timeline makes many stops.
const REST: Duration = Duration::from_millis(150);

/// The worker's handle to the analysis thread.
#[derive(Default)]
pub struct Analyst {
    busy: Arc<AtomicBool>,
    /// The cost of the last update, ms: analysing on the thread, and copying here.
    cost_ms: Arc<AtomicU64>,
    copying: Duration,
    started: Option<Instant>,
    /// The generation, epoch and time of the last summary.
    done: (u64, u64, u64),
}

impl Analyst {
    /// The delay until the next update, while playing or paused.
    fn pause(&self, playing: bool) -> Duration {
        let Some(started) = self.started else { return Duration::ZERO };
        let cost = Duration::from_millis(self.cost_ms.load(Ordering::Relaxed));
        // At most 5 % of the worker's time, and 25 % of another core's.
        let least =
            if playing { PAUSE.max(self.copying * 20).max(cost * 4) } else { REST.max(self.copying * 2) };
        least.saturating_sub(started.elapsed())
    }
}

impl Runner {
    /// Recomputes a stale summary of the run; returns how long to wait if it is too early.
    pub(super) fn sum_up(&mut self) -> Option<Duration> {
        let live = self.live.as_ref()?;
        let (generation, epoch, at_ns, finished) =
            (live.generation, live.epoch, live.runs.now().0, live.runs.is_finished());
        if self.analyst.done == (generation, epoch, at_ns) {
            return None;
        }
        if self.analyst.busy.load(Ordering::Relaxed) {
            return Some(REST);
        }
        let wait = self.analyst.pause(self.playing);
        if !finished && !wait.is_zero() {
            return Some(wait);
        }
        // Without memory for a copy, it is reported only at the end.
        let room = available_bytes().is_none_or(|free| free / 4 > live.runs.checkpoint_bytes() as u64);
        if at_ns == 0 || !room && !finished {
            // The last summary must not outlive a return to an earlier time.
            if self.analyst.done.2 > at_ns {
                self.analyst.done = Default::default();
                self.shared.tell(Whole::default());
                (self.shared.wake)();
            }
            return None;
        }
        let started = Instant::now();
        let runs = live.runs.copies();
        self.analyst.copying = started.elapsed();
        self.analyst.started = Some(started);
        self.analyst.done = (generation, epoch, at_ns);
        let whole = Whole { generation, epoch, at_ns, finished, ..Whole::default() };
        let metric = self.metric.clone();
        let (shared, outbox) = (Arc::clone(&self.shared), self.outbox.clone());
        let (busy, cost_ms) = (Arc::clone(&self.analyst.busy), Arc::clone(&self.analyst.cost_ms));
        busy.store(true, Ordering::Relaxed);
        let job = move || {
            let started = Instant::now();
            let report = match catch_unwind(AssertUnwindSafe(|| added_up(whole, runs, metric))) {
                Ok(whole) => {
                    let digest = whole.digests.first().cloned();
                    shared.tell(whole);
                    digest.map(|digest| Report::Finished { generation, digest })
                }
                Err(panic) => Some(Report::NotAddedUp { reason: words(panic.as_ref()).to_owned() }),
            };
            report.into_iter().for_each(|report| _ = outbox.send(report));
            cost_ms.store(started.elapsed().as_millis() as u64, Ordering::Relaxed);
            busy.store(false, Ordering::Relaxed);
            (shared.wake)();
        };
        if !job::spawn("analysis", job) {
            self.analyst.busy.store(false, Ordering::Relaxed);
        }
        None
    }
}

impl Shared {
    fn tell(&self, whole: Whole) {
        *self.whole.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(whole);
    }
}
