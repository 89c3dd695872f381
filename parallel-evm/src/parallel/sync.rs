//! Threading primitives for the driver, memory and pool. The model check compiles them against a module of the same shape.

pub(super) use std::sync::{
    Arc, Condvar, Mutex,
    atomic::{AtomicBool, AtomicU8, AtomicUsize, Ordering::SeqCst},
};
use std::{
    sync::{MutexGuard, PoisonError, TryLockError},
    thread,
    time::{Duration, Instant},
};

/// How often a thread polls for work before it sleeps: some ten microseconds, less than a wake-up takes.
pub(super) const SPINS: u32 = 3_000;

/// How far beyond the frontier transactions are executed speculatively, per thread.
pub(super) const WINDOW: usize = 256;

/// How many marks there are for accounts, and for slots.
pub(super) const MARKS: (usize, usize) = (1 << 12, 1 << 14);

pub(super) fn spin() {
    std::hint::spin_loop();
}

/// Spins for a fraction of a microsecond, then yields in case the machine is busy.
pub(super) fn back_off() {
    for _ in 0..16 {
        spin();
    }
    thread::yield_now();
}

/// Measures the time since its start.
pub(super) struct Stopwatch(Instant);

impl Stopwatch {
    pub(super) fn start() -> Self {
        Self(Instant::now())
    }

    pub(super) fn is_below(&self, limit: Duration) -> bool {
        self.0.elapsed() < limit
    }
}

/// Spawns a detached thread, and returns whether that succeeded.
pub(super) fn start(name: String, run: impl FnOnce() + Send + 'static) -> bool {
    thread::Builder::new().name(name).spawn(run).is_ok()
}

/// Locks a mutex and ignores poisoning, since a panic aborts the run anyway.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn try_lock<T>(mutex: &Mutex<T>) -> Option<MutexGuard<'_, T>> {
    match mutex.try_lock() {
        Ok(guard) => Some(guard),
        Err(TryLockError::Poisoned(guard)) => Some(guard.into_inner()),
        Err(TryLockError::WouldBlock) => None,
    }
}

pub(super) fn wait<'g, T>(condvar: &Condvar, guard: MutexGuard<'g, T>) -> MutexGuard<'g, T> {
    condvar.wait(guard).unwrap_or_else(PoisonError::into_inner)
}
