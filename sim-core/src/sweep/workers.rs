//! The worker threads of every command that makes many runs, and the one loop that waits for other calls.

use sim_model::kernel::sorted::SortedMap;
use std::collections::VecDeque;
use std::num::NonZeroUsize;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The time between two attempts at jobs that other calls have claimed.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Locks a mutex even if it is poisoned: the panic propagates when its thread is joined.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

struct Queue<J, R, E> {
    /// Position, job, and whether it has been postponed.
    pending: VecDeque<(usize, J, bool)>,
    results: SortedMap<usize, Result<R, E>>,
    failed: bool,
}

/// The results of `jobs` in their order, from up to `threads` threads, of which the caller's is one.
///
/// `attempt` returns `None` to postpone a job behind all others. Its second argument is true for a job that has been postponed.
///
/// # Errors
/// No job is started after an error. Of several errors, that of the earliest job is returned.
pub(crate) fn map<J: Send, R: Send, E: Send>(
    jobs: impl IntoIterator<Item = J>,
    threads: NonZeroUsize,
    attempt: impl Fn(&mut J, bool) -> Result<Option<R>, E> + Sync,
) -> Result<Vec<R>, E> {
    let pending: VecDeque<_> = jobs.into_iter().enumerate().map(|(at, job)| (at, job, false)).collect();
    let threads = threads.get().min(pending.len());
    let queue = Mutex::new(Queue { pending, results: SortedMap::new(), failed: false });
    let next = || Some(lock(&queue)).filter(|queue| !queue.failed)?.pending.pop_front();
    let work = || {
        while let Some((at, mut job, postponed)) = next() {
            if let Some(result) = attempt(&mut job, postponed).transpose() {
                let mut queue = lock(&queue);
                queue.failed |= result.is_err();
                queue.results.insert(at, result);
                continue;
            }
            // A postponed job comes up only when no new one is left.
            if postponed {
                std::thread::sleep(POLL_INTERVAL);
            }
            lock(&queue).pending.push_back((at, job, true));
        }
    };
    std::thread::scope(|scope| {
        for _ in 1..threads {
            scope.spawn(work);
        }
        work();
    });
    queue.into_inner().unwrap_or_else(PoisonError::into_inner).results.into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_postponed_job_comes_last_and_its_result_keeps_its_place() {
        let attempts = Mutex::new(Vec::new());
        let results = map(0..3, NonZeroUsize::MIN, |job, postponed| {
            lock(&attempts).push(*job);
            Ok::<_, ()>((*job > 0 || postponed).then_some(*job * 10))
        });
        assert_eq!(results, Ok(vec![0, 10, 20]));
        assert_eq!(*lock(&attempts), [0, 1, 2, 0]);
    }

    #[test]
    fn the_earliest_error_ends_the_work_even_while_a_job_is_postponed() {
        for threads in (1..5).filter_map(NonZeroUsize::new) {
            let results = map(0..100, threads, |job, _| match *job {
                0 => Ok(None),
                1..7 => Ok(Some(())),
                job => Err(job),
            });
            assert_eq!(results, Err(7));
        }
    }
}
