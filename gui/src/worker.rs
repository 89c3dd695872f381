//! The thread that owns the simulation. In a browser it is a Web Worker.
//!
//! The GUI sends [`Order`]s and reads the latest [`Frame`]; it never waits. The thread runs slices of a few
//! milliseconds, publishes a frame at most 30 times per second through one `Arc` that is swapped, keeps
//! checkpoints under a byte budget, and turns errors and panics into [`Report`]s.
//!
//! Must never be true: that the GUI blocks on this thread, or that a frame changes after it was published.

mod cause;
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
pub mod whole;

#[cfg(not(target_family = "wasm"))]
use thread as host;
#[cfg(target_family = "wasm")]
use web as host;

pub use host::Worker;
pub use idle::skips_idle_time;
pub use pace::Speed;
pub use run::words;
pub use sim_scenario::estimate::available_bytes;
pub use whole::Whole;

use crate::change::{Change, Intervention};
use serde::{Deserialize, Serialize};
use sim_core::{Model, Snapshot};
use sim_engine::simulation::Placement;
use sim_engine::simulation::snapshot::{BlockKey, Request};
use sim_model::net::message::MessageKind;
use sim_model::rollup::economy::record::Iteration;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};

/// The spool folder of long runs. A browser has none.
pub(crate) fn spool_folder() -> Option<PathBuf> {
    cfg!(not(target_family = "wasm")).then(std::env::temp_dir)
}

/// The cache of runs that the GUI shares with the command. Tests and browsers have none.
pub(crate) fn cache_folder() -> Option<PathBuf> {
    if cfg!(any(test, target_family = "wasm")) { None } else { sim_core::sweep::user_cache() }
}

/// What the GUI asks of the worker.
#[derive(Serialize, Deserialize)]
pub enum Order {
    /// Restart with this model; `generation` marks all frames and reports that belong to it.
    Open { plan: Box<Model>, metric: String, generation: u64, play: bool, first_ns: Option<u64> },
    /// Suspend the current simulation and run these side by side, the base first, up to a time, ns.
    Compare { plans: Vec<Model>, generation: u64, until_ns: u64 },
    /// Resume the suspended simulation.
    EndComparison { generation: u64 },
    /// Go to the first moment at which an arm (1 is the first) diverges from the base.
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
    /// Simulations are set up: where their nodes are, and which repeat the base's blocks.
    Opened { generation: u64, placements: Vec<Arc<Placement>>, paired: Vec<bool> },
    /// It cannot be set up.
    Refused { generation: u64, reason: String },
    /// It stopped for good.
    Failed { generation: u64, reason: String },
    /// An intervention was not possible.
    ChangeRefused { reason: String },
    /// An intervention came after the end, where it has no effect.
    TooLate {
        #[serde(with = "crate::wire::as_json")]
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
    /// Where an arm diverges from the base; `None` if it never does.
    Diverged { arm: usize, found: Option<Diverged> },
}

/// Where an arm diverges from the base.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diverged {
    /// First recorded second whose digests differ.
    pub second: u64,
    /// The exact time; the runs are equal before it.
    pub at_ns: u64,
    /// Nodes that differ first, ascending; not empty.
    pub nodes: Vec<u32>,
    /// The block whose state at the first of them differs, if it is a block's.
    pub block: Option<BlockKey>,
    /// What the first of them did at that moment in one of the runs and not in the other.
    pub cause: Option<Cause>,
}

/// An event that happened in one run and not, or not then, in the other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cause {
    /// What the node did.
    pub act: Act,
    /// Whether it did so in the arm rather than the base.
    pub in_arm: bool,
    /// When the other run did the same, ns; `None` if not within the slot, or unknown.
    pub other_ns: Option<u64>,
}

/// An observable action of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Act {
    /// It published the block of a slot.
    Published(BlockKey),
    /// It had received the block of a slot.
    Received(BlockKey),
    /// It had executed the block of a slot.
    Executed(BlockKey),
    /// It had received another message.
    Message(MessageKind),
    /// Something else.
    Other,
}

/// A long operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Busy {
    /// Its description.
    pub what: String,
    /// Its progress, 0 to 1; `None` if unknown.
    pub share: Option<f32>,
}

/// The state of the simulation and of the worker at one instant. Never changes once published.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Frame {
    /// Number of the opened simulation; 0: none yet.
    pub generation: u64,
    /// Counts frames.
    pub number: u64,
    /// Time that all simulations have reached, ns.
    pub now_ns: u64,
    /// The snapshot of the simulation, or of the base if there are several.
    pub snapshot: Snapshot,
    /// The arms it is compared with.
    pub arms: Vec<Snapshot>,
    /// Each one's iteration towards equilibrium; partial while the base is set up.
    pub iterations: Vec<Option<Arc<Iteration>>>,
    /// Whether it is playing.
    pub playing: bool,
    /// The requested speed.
    pub speed: Speed,
    /// The recent speed, simulated seconds per second.
    pub achieved: f64,
    /// The recent number of events per second.
    pub events_per_s: f64,
    /// Times of the checkpoints, ns.
    pub checkpoints: Arc<Vec<u64>>,
    /// Their size, bytes.
    pub checkpoint_bytes: u64,
    /// The operation in progress.
    pub busy: Option<Busy>,
    /// All interventions, in the order of their times.
    #[serde(with = "crate::wire::as_json")]
    pub interventions: Arc<Vec<Intervention>>,
    /// The numbers of edits of that list that can be undone and redone.
    pub edits: (usize, usize),
    /// The last check of a replay: its time, and whether the digests are equal.
    pub verified: Option<(u64, bool)>,
    /// Counts changes of the past, which invalidate what was seen under another number.
    pub epoch: u64,
    /// The run is over.
    pub finished: bool,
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
