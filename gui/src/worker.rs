//! The thread that owns the simulation. In a browser it is a Web Worker.
//!
//! The window sends [`Order`]s and reads the latest [`Frame`]; it never waits. The thread runs slices of a few
//! milliseconds, publishes a frame at most 30 times a second through one `Arc` that is swapped, keeps
//! checkpoints under a byte budget, and turns errors and panics into [`Report`]s.
//!
//! Must never be true: that the window blocks on this thread, or that a frame changes after it was published.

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
pub use sim_core::scenario::estimate::available_bytes;
pub use whole::Whole;

use crate::change::{Change, Intervention};
use crate::session::causes::Imports;
use serde::{Deserialize, Serialize};
use sim_core::net::message::MessageKind;
use sim_core::scenario::model::Model;
use sim_core::simulation::snapshot::{BlockKey, Request, Snapshot};
use sim_core::simulation::{Iteration, Placement};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};

/// Where long runs keep their past. A browser has no such place.
pub(crate) fn spool_folder() -> Option<PathBuf> {
    cfg!(not(target_family = "wasm")).then(std::env::temp_dir)
}

/// What the window asks of the worker.
#[derive(Serialize, Deserialize)]
pub enum Order {
    /// Begin anew with this plan; `generation` marks all frames and reports that belong to it.
    Open { plan: Box<Model>, metric: String, generation: u64, play: bool, first_ns: Option<u64> },
    /// Put the present simulation aside and run these side by side, the base first, up to a time, ns.
    Compare { plans: Vec<Model>, generation: u64, until_ns: u64 },
    /// Take the simulation again that was put aside.
    EndComparison { generation: u64 },
    /// Go to the first moment at which an arm (1 is the first) parts from the base.
    FindDivergence(usize),
    /// Let time pass, or stop it.
    Play(bool),
    /// How fast it passes.
    Speed(Speed),
    /// Handle one event.
    StepEvent,
    /// Run until the next block is published.
    StepBlock,
    /// Go to a time, forward or back, ns.
    Seek(u64),
    /// What to look at closely.
    Watch(Request),
    /// An intervention, now.
    Apply(Change),
    /// An intervention at an earlier time, ns, and on from there.
    ApplyAt(Change, u64),
    /// Take the last intervention back: as if it had never been made.
    Undo,
    /// Make it again, at the time at which it was made.
    Redo,
    /// Panic, to see what becomes of the window.
    #[cfg(test)]
    Panic,
}

/// What the worker says beside frames, in order.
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
    /// An intervention came after the end, where nothing can follow from it.
    TooLate {
        #[serde(with = "crate::wire::as_json")]
        change: Change,
    },
    /// A replay came by a known time: the digest then and now.
    Replayed { at_ns: u64, equal: bool },
    /// The run is over: the digest of its record.
    Finished { generation: u64, digest: String },
    /// The whole run could not be added up.
    NotAddedUp { reason: String },
    /// The search for a difference is over, whether it found one, was stopped or failed.
    SearchOver,
    /// Where an arm parts from the base; `None`: nowhere, up to the end.
    Diverged { arm: usize, found: Option<Diverged> },
}

/// Where an arm parts from the base.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diverged {
    /// First recorded second whose digests differ.
    pub second: u64,
    /// The nanosecond: equal before.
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
    /// It did so in the arm; else in the base.
    pub in_arm: bool,
    /// When the other run came to the same, ns; `None`: not within the slot, or it cannot be told.
    pub other_ns: Option<u64>,
}

/// What a node can be seen to do.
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

/// Something that takes long.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Busy {
    /// What.
    pub what: String,
    /// How much of it is done, 0 to 1; `None`: nobody knows.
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
    /// What the simulation looks like; of several, the base.
    pub snapshot: Snapshot,
    /// The arms it is compared with.
    pub arms: Vec<Snapshot>,
    /// The import times of each of these runs.
    pub imports: Vec<Imports>,
    /// The way of each to its equilibrium; while the base is set up, as far as it is known.
    pub iterations: Vec<Option<Arc<Iteration>>>,
    /// Time passes.
    pub playing: bool,
    /// How fast it should.
    pub speed: Speed,
    /// How fast it did of late: simulated seconds a second.
    pub achieved: f64,
    /// Events handled a second of late.
    pub events_per_s: f64,
    /// Times of the checkpoints, ns.
    pub checkpoints: Arc<Vec<u64>>,
    /// What they hold, bytes.
    pub checkpoint_bytes: u64,
    /// Under way.
    pub busy: Option<Busy>,
    /// All interventions, in the order of their times.
    #[serde(with = "crate::wire::as_json")]
    pub interventions: Arc<Vec<Intervention>>,
    /// Edits of that list that can be taken back, and made again.
    pub edits: (usize, usize),
    /// A replay was compared with what was there before: time and whether the digests are equal.
    pub verified: Option<(u64, bool)>,
    /// Counts changes of the past: what was seen under another number did not happen so.
    pub epoch: u64,
    /// The run is over.
    pub finished: bool,
}

/// What both sides see.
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
