//! The thread that owns the simulation. In a browser it is a Web Worker.
//!
//! The GUI sends [`Order`]s and reads the latest [`Frame`]; it never waits. The thread runs slices of a few
//! milliseconds, publishes a frame at most 30 times per second through one `Arc` that is swapped, keeps
//! checkpoints under a byte budget, and turns errors and panics into [`Report`]s.
//!
//! Must never be true: that the GUI blocks on this thread, or that a frame changes after it was published.

mod checkpoints;
mod compare;
mod idle;
mod pace;
mod publish;
mod run;
mod script;
#[cfg(not(target_family = "wasm"))]
mod thread;
#[cfg(target_family = "wasm")]
pub mod web;
mod whole;

#[cfg(not(target_family = "wasm"))]
use thread as host;
#[cfg(target_family = "wasm")]
use web as host;

pub use host::Worker;
pub use idle::skips_idle_time;

use serde::{Deserialize, Serialize};
use sim_core::live::divergence::Diverged;
use sim_core::live::frame::{Frame, Speed};
use sim_core::live::whole::Whole;
use sim_core::{Change, Model};
use sim_engine::simulation::Placement;
use sim_engine::simulation::snapshot::Request;
use sim_scenario::estimate::available_bytes;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};

/// What the GUI asks of the worker.
#[derive(Serialize, Deserialize)]
pub enum Order {
    /// Restart with this model; `generation` marks all frames and reports that belong to it.
    Open { plan: Box<Model>, metric: String, generation: u64, play: bool, first_ns: Option<u64> },
    /// Suspend the current simulation and run these side by side, the baseline first, up to a time, ns.
    Compare { plans: Vec<Model>, generation: u64, until_ns: u64 },
    /// Resume the suspended simulation.
    EndComparison { generation: u64 },
    /// Go to the first moment at which an arm (1 is the first) diverges from the baseline.
    FindDivergence(usize),
    /// Play or pause.
    Play(bool),
    /// Set the speed.
    Speed(Speed),
    /// Handle one event.
    StepEvent,
    /// Run until the next block is published.
    StepBlock,
    /// Go to a time, forward or back, ns.
    Seek(u64),
    /// What to report in detail.
    Watch(Request),
    /// An intervention, now.
    Apply(Change),
    /// An intervention at an earlier time, ns; the run continues from there.
    ApplyAt(Change, u64),
    /// Undo the last intervention, as if it had never been made.
    Undo,
    /// Redo it at its original time.
    Redo,
    /// Panic, to test how the GUI handles it.
    #[cfg(test)]
    Panic,
}

/// The worker's messages other than frames, in order.
#[derive(Debug, Serialize, Deserialize)]
pub enum Report {
    /// Simulations are set up: where their nodes are, and which repeat the baseline's blocks.
    Opened { generation: u64, placements: Vec<Arc<Placement>>, paired: Vec<bool> },
    /// It cannot be set up.
    Refused { generation: u64, reason: String },
    /// A set-up was cancelled by ending its Web Worker, which has lost all simulations.
    Stopped,
    /// It stopped for good.
    Failed { generation: u64, reason: String },
    /// An intervention was not possible.
    ChangeRefused { reason: String },
    /// An intervention came after the end, where it has no effect.
    TooLate {
        #[serde(with = "sim_core::live::as_json")]
        change: Change,
    },
    /// A replay reached a time visited before: the digest then and now.
    Replayed { at_ns: u64, equal: bool },
    /// The run is over: the digest of its record.
    Finished { generation: u64, digest: String },
    /// The whole run could not be analysed.
    NotAddedUp { reason: String },
    /// The search for a difference is over, whether it found one, was stopped or failed.
    SearchOver,
    /// Where an arm diverges from the baseline; `None` if it never does.
    Diverged { arm: usize, found: Option<Diverged> },
}

/// The state shared by both sides.
struct Shared {
    latest: Mutex<Arc<Frame>>,
    whole: Mutex<Arc<Whole>>,
    cancel: AtomicBool,
    wake: Box<dyn Fn() + Send + Sync>,
}

impl Shared {
    fn new(wake: impl Fn() + Send + Sync + 'static) -> Arc<Self> {
        let (latest, whole, cancel) = Default::default();
        Arc::new(Self { latest, whole, cancel, wake: Box::new(wake) })
    }

    fn latest(&self) -> Arc<Frame> {
        Arc::clone(&self.latest.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn whole(&self) -> Arc<Whole> {
        Arc::clone(&self.whole.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn publish(&self, frame: Arc<Frame>) -> Arc<Frame> {
        let mut latest = self.latest.lock().unwrap_or_else(PoisonError::into_inner);
        let old = std::mem::replace(&mut *latest, frame);
        drop(latest);
        (self.wake)();
        old
    }
}

/// Limits of the worker.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Limits {
    /// Memory for checkpoints, bytes.
    pub checkpoint_bytes: u64,
    /// Memory the machine has left, bytes, if known.
    pub available_bytes: Option<u64>,
}

impl Default for Limits {
    fn default() -> Self {
        let available_bytes = available_bytes();
        // An eighth of what is free, at most 1 GiB.
        let checkpoint_bytes = available_bytes.map_or(256 << 20, |b| (b / 8).clamp(64 << 20, 1 << 30));
        Self { checkpoint_bytes, available_bytes }
    }
}
