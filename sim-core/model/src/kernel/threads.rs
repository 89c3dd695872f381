//! Independent jobs on host threads. Their results are in job order, so they do not depend on the threads.

use crate::kernel::cold_sort::ColdSort;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread::ScopedJoinHandle;

/// The results of two jobs, which run concurrently if `is_parallel`.
pub fn both<A, B: Send>(
    is_parallel: bool,
    first: impl FnOnce() -> A,
    second: impl FnOnce() -> B + Send,
) -> (A, B) {
    if !is_parallel {
        return (first(), second());
    }
    // If the system refuses a thread, the caller runs this job itself.
    let second = Mutex::new(Some(second));
    let take = || second.lock().unwrap_or_else(PoisonError::into_inner).take().expect("it runs once");
    std::thread::scope(|scope| {
        let other = std::thread::Builder::new().spawn_scoped(scope, || take()());
        let joined = |other: ScopedJoinHandle<'_, B>| {
            other.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        };
        (first(), other.map_or_else(|_| take()(), joined))
    })
}

/// The results of `count` jobs, which run on up to `threads` threads, the caller's included.
pub fn in_parallel<T: Send>(count: usize, threads: NonZeroUsize, job: impl Fn(usize) -> T + Sync) -> Vec<T> {
    let next = AtomicUsize::new(0);
    let worker = || {
        let indices = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        indices.take_while(|index| *index < count).map(|index| (index, job(index))).collect::<Vec<_>>()
    };
    let mut results = std::thread::scope(|scope| {
        let others: Vec<_> = (1..threads.get().min(count)).map(|_| scope.spawn(worker)).collect();
        let mut results = worker();
        for other in others {
            results.extend(other.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        }
        results
    });
    results.cold_sort_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, result)| result).collect()
}
