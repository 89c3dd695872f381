//! Work in the background, whose result the GUI polls.

use crate::browser;
use serde::Serialize;
use serde::de::DeserializeOwned;
use sim_core::Monitor;
use sim_engine::simulation::experiment::Hosting;
use std::any::Any;
use std::num::NonZeroUsize;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::OnceLock;
use std::sync::mpsc::{Receiver, TryRecvError, channel};

#[cfg(not(target_family = "wasm"))]
mod thread;
#[cfg(target_family = "wasm")]
mod web;

#[cfg(not(target_family = "wasm"))]
pub use thread::Running;
#[cfg(target_family = "wasm")]
pub use web::Running;

/// The spool folder of long runs. A browser has none.
pub fn spool_folder() -> Option<PathBuf> {
    cfg!(not(target_family = "wasm")).then(std::env::temp_dir)
}

/// The cache of runs that the GUI shares with the command. Tests and browsers have none.
pub fn cache_folder() -> Option<PathBuf> {
    if cfg!(any(test, target_family = "wasm")) { None } else { sim_core::sweep::user_cache() }
}

/// One thread, with that spool and that cache.
pub fn hosting() -> Hosting {
    Hosting {
        spool: spool_folder(),
        streams_rollups: true,
        cache: cache_folder(),
        ..NonZeroUsize::MIN.into()
    }
}

/// The number of runs that are made at once.
pub fn all_cores() -> NonZeroUsize {
    std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN)
}

/// The message of a panic.
pub fn words(panic: &(dyn Any + Send)) -> &str {
    panic
        .downcast_ref::<&str>()
        .copied()
        .or_else(|| panic.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("no message")
}

/// Does `work` on a new thread, or at once in a browser. False if no thread can be spawned.
pub fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> bool {
    if browser::browser().is_some() {
        work();
        return true;
    }
    std::thread::Builder::new().name(name.to_owned()).spawn(work).is_ok()
}

/// Work whose outcome is awaited. In a browser it blocks the page, so simulations are [`Runs`].
pub struct Job<T>(Receiver<Result<T, String>>);

impl<T: Send + 'static> Job<T> {
    /// Starts it; `wake` is called from its thread when it ends. A panic is an error.
    pub fn start(
        name: &str,
        wake: impl Fn() + Send + 'static,
        work: impl FnOnce() -> Result<T, String> + Send + 'static,
    ) -> Self {
        let (sender, outcome) = channel();
        let panicked =
            |panic: Box<dyn Any + Send>| Err(format!("the simulator panicked: {}", words(panic.as_ref())));
        // Without a thread the sender is dropped, which `poll` notices.
        spawn(name, move || {
            // The job may have been dropped.
            let _ = sender.send(catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(panicked));
            wake();
        });
        Self(outcome)
    }

    /// Its outcome, once.
    pub fn poll(&self) -> Option<Result<T, String>> {
        match self.0.try_recv() {
            Ok(outcome) => Some(outcome),
            Err(TryRecvError::Empty) => None,
            Err(TryRecvError::Disconnected) => Some(Err("its thread ended unexpectedly".to_owned())),
        }
    }
}

/// Simulations as data, so that a thread or a Web Worker can run them. `web::worker::receive` lists all kinds.
pub trait Runs: Serialize + DeserializeOwned + Send + 'static {
    /// Names the thread, or the message to the Web Worker.
    const NAME: &'static str;
    /// What the GUI shows of them.
    type Outcome: Serialize + DeserializeOwned + Send + 'static;
    /// What it shows before they end.
    type Interim: Serialize + DeserializeOwned + Send + 'static;

    /// Runs them.
    ///
    /// # Errors
    /// Why they have no outcome, in words.
    fn run(self, watch: &Watch<Self::Interim>) -> Result<Self::Outcome, String>;
}

/// The monitor of [`Runs`], which exists once their number is known, and the way to the GUI for their interim results.
pub struct Watch<Interim = ()>(OnceLock<Monitor>, Box<dyn Fn(Interim) + Send + Sync>);

impl<Interim> Watch<Interim> {
    /// Creates a watch that passes interim results to the callback `tell`.
    pub fn new(tell: impl Fn(Interim) + Send + Sync + 'static) -> Self {
        Self(OnceLock::new(), Box::new(tell))
    }

    /// Publishes what is known so far.
    pub fn tell(&self, interim: Interim) {
        self.1(interim);
    }

    /// Creates the monitor for a number of runs.
    ///
    /// # Errors
    /// They have been cancelled already.
    pub fn monitor(&self, runs: usize) -> Result<&Monitor, String> {
        let monitor = self.0.get_or_init(|| Monitor::new(runs));
        if monitor.runs.is_empty() { Err("cancelled".to_owned()) } else { Ok(monitor) }
    }
}
