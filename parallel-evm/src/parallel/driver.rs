//! The scheduler: decides which thread executes, validates and commits which transaction. It knows transactions only by index.
//!
//! Every transaction has a phase; a thread owns a transaction once it has atomically moved it into a working phase. Transactions
//! are claimed in order. One at the commit frontier (all lower ones are committed) is executed non-speculatively: it reads final
//! values, so it is committed without validation. Any other is executed speculatively, on the state as far as it is known, and
//! its writes are recorded for higher ones to see. The frontier advances under a lock that no thread waits for, over executed
//! transactions whose reads are still valid; a stale one is re-executed non-speculatively by the thread that detected it.
//!
//! That alone is correct; the rest saves work. A write to a location that a higher transaction has read validates the higher ones
//! at once. One that fails is retracted (its writes become estimates) and re-executed. One that reads estimates runs to its end
//! and then waits for the highest of their writers. One that is expected to read what a lower one is about to write is deferred
//! until that is executed. Speculation is limited to a window. If nearly everything is executed twice, the next stretch is
//! executed in order, by one thread at a time. A few long transactions may be claimed ahead of their turn, even beyond the
//! window.

use super::sync::{
    AtomicBool, AtomicU8, AtomicUsize, Condvar, Mutex, SPINS, SeqCst, WINDOW, lock, spin, try_lock, wait,
};
use std::collections::BTreeSet;

/// The work that the driver schedules. Transactions are numbered from 0.
/// `Worker` is what a thread needs to execute.
pub(super) trait Work<Worker>: Sync {
    /// Executes a transaction. `non_speculative`: all lower ones are committed, and this also commits it. Otherwise it may commit
    /// it instead of recording it if `arrived` returns true at the end, meaning that they are committed by then.
    fn execute(
        &self,
        worker: &mut Worker,
        index: usize,
        non_speculative: bool,
        arrived: &dyn Fn() -> bool,
    ) -> Finished;
    /// Validates an executed transaction's reads against the current state.
    fn check(&self, index: usize) -> Check;
    /// Marks the writes of an executed transaction as estimates.
    fn retract(&self, index: usize);
    /// Commits an executed transaction if its reads hold. All lower ones are committed.
    fn commit(&self, worker: &mut Worker, index: usize) -> Verdict;
    /// A lower transaction that is likely to write what this one reads: better executed first.
    fn expects(&self, _index: usize) -> Option<usize> {
        None
    }
    /// Whether a transaction is so short that speculation costs more than it saves. It is then left to the thread that moves the
    /// frontier there.
    fn is_brief(&self, _worker: &Worker, _index: usize) -> bool {
        false
    }
    /// Whether an attempt at the frontier may be non-speculative; otherwise it is recorded and validated like any other.
    fn may_be_non_speculative(&self, _index: usize) -> bool {
        true
    }
    /// Called when a thread becomes idle or busy again.
    fn rests(&self, _worker: &mut Worker, _rests: bool) {}
}

/// How an execution ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Finished {
    /// Executed speculatively and recorded.
    Recorded {
        /// The highest transaction of which an estimate was read.
        blocker: Option<usize>,
        /// The highest transaction that may have missed what was written.
        disturbed: Option<usize>,
    },
    /// Executed non-speculatively and committed.
    Committed {
        /// The highest transaction that may have missed what was written.
        disturbed: Option<usize>,
    },
    /// Executed speculatively; all lower ones are committed, and its reads are stale.
    Stale,
    /// Executed non-speculatively, and the block cannot continue.
    Failed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Check {
    Holds,
    Stale,
    /// The reads include an estimate of this transaction.
    Blocked(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Committed,
    Stale,
    Failed,
}

const READY: u8 = 0;
const EXECUTING: u8 = 1;
const EXECUTED: u8 = 2;
/// Executed, and waiting for a lower one before it is checked.
const WAITING: u8 = 3;
/// Being retracted, or being committed.
const CLAIMED: u8 = 4;
const COMMITTED: u8 = 5;
/// Not executed yet, and waiting for a lower one to be.
const DEFERRED: u8 = 6;
/// Not executed yet, and left to the thread that moves the frontier here.
const LEFT: u8 = 7;

/// The number of commits between decisions on whether speculation pays.
const STRETCH: usize = 16;
/// The number of aborts in a stretch from which it does not.
const STRETCH_ABORTS: usize = 10;
/// The initial and the maximum length of a stretch executed in order, in transactions.
const IN_ORDER_MIN: usize = 64;
const IN_ORDER_MAX: usize = 512;

pub(super) struct Driver {
    transactions: Box<[Transaction]>,
    window: usize,
    /// The next index to claim in block order. It skips transactions that were claimed in another way.
    next: CachePadded<AtomicUsize>,
    /// Transactions to claim ahead of their turn, once `early_from` are committed, and how many of them were tried.
    early: Vec<usize>,
    early_from: usize,
    early_tried: CachePadded<AtomicUsize>,
    committed: CachePadded<AtomicUsize>,
    committing: CachePadded<Mutex<()>>,
    /// Transactions to execute that were claimed before, and how many.
    redo: CachePadded<Mutex<BTreeSet<usize>>>,
    redo_len: CachePadded<AtomicUsize>,
    /// Seldom written.
    flags: CachePadded<Flags>,
    /// Incremented whenever there may be new work.
    wake_epoch: CachePadded<AtomicUsize>,
    sleepers: Mutex<()>,
    sleeping: AtomicUsize,
    wake: Condvar,
    aborts: AtomicUsize,
    /// The aborts in the current stretch.
    stretch_aborts: AtomicUsize,
    waits: AtomicUsize,
    checks: AtomicUsize,
    fallbacks: AtomicUsize,
}

/// Gives a value its own cache lines, to avoid false sharing.
#[repr(align(128))]
pub(super) struct CachePadded<T>(pub(super) T);

#[repr(align(64))]
struct Transaction {
    phase: AtomicU8,
    /// Whether any transaction waits for this one, or is about to.
    awaited: AtomicBool,
    waiters: Mutex<Vec<usize>>,
}

struct Flags {
    halted: AtomicBool,
    /// A thread would claim transactions if the window allowed it.
    held_back: AtomicBool,
    /// How often a transaction may have invalidated higher ones.
    disturbances: AtomicUsize,
    /// Below this index transactions are executed only at the frontier.
    in_order_until: AtomicUsize,
    /// Commits up to here belong to the current stretch.
    stretch_end: AtomicUsize,
    /// How long the next stretch in order will be.
    in_order_next: AtomicUsize,
}

/// Scheduling statistics, which differ between runs.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Tally {
    pub(super) aborts: usize,
    pub(super) waits: usize,
    pub(super) checks: usize,
    pub(super) fallbacks: usize,
}

impl Driver {
    pub(super) fn new(count: usize, threads: usize) -> Self {
        let transaction = |_| Transaction {
            phase: AtomicU8::new(READY),
            awaited: AtomicBool::new(false),
            waiters: Mutex::new(Vec::new()),
        };
        let flags = Flags {
            halted: AtomicBool::new(false),
            held_back: AtomicBool::new(false),
            disturbances: AtomicUsize::new(0),
            in_order_until: AtomicUsize::new(0),
            stretch_end: AtomicUsize::new(STRETCH),
            in_order_next: AtomicUsize::new(IN_ORDER_MIN),
        };
        Self {
            transactions: (0..count).map(transaction).collect(),
            window: WINDOW.saturating_mul(threads),
            next: CachePadded(AtomicUsize::new(0)),
            early: Vec::new(),
            early_from: 0,
            early_tried: CachePadded(AtomicUsize::new(0)),
            committed: CachePadded(AtomicUsize::new(0)),
            committing: CachePadded(Mutex::new(())),
            redo: CachePadded(Mutex::new(BTreeSet::new())),
            redo_len: CachePadded(AtomicUsize::new(0)),
            flags: CachePadded(flags),
            wake_epoch: CachePadded(AtomicUsize::new(0)),
            sleepers: Mutex::new(()),
            sleeping: AtomicUsize::new(0),
            wake: Condvar::new(),
            aborts: AtomicUsize::new(0),
            stretch_aborts: AtomicUsize::new(0),
            waits: AtomicUsize::new(0),
            checks: AtomicUsize::new(0),
            fallbacks: AtomicUsize::new(0),
        }
    }

    /// Starts these transactions ahead of their turn, in the given order, once `early_from` are committed.
    pub(super) fn with_early(self, early: Vec<usize>, early_from: usize) -> Self {
        Self { early, early_from, ..self }
    }

    /// Works until everything is committed or a thread halts.
    pub(super) fn work<X, W: Work<X>>(&self, work: &W, worker: &mut X) {
        loop {
            let wake_epoch = self.wake_epoch.0.load(SeqCst);
            if self.is_over() {
                return;
            }
            match self.claim(work, worker) {
                Some(index) => self.run(work, worker, index),
                None if self.has_room_after_all() => {}
                None => {
                    work.rests(worker, true);
                    self.rest(wake_epoch);
                    work.rests(worker, false);
                }
            }
        }
    }

    /// Stops all threads.
    pub(super) fn halt(&self) {
        self.flags.0.halted.store(true, SeqCst);
        self.announce();
    }

    /// How many transactions are committed.
    pub(super) fn committed(&self) -> usize {
        self.committed.0.load(SeqCst)
    }

    pub(super) fn tally(&self) -> Tally {
        Tally {
            aborts: self.aborts.load(SeqCst),
            waits: self.waits.load(SeqCst),
            checks: self.checks.load(SeqCst),
            fallbacks: self.fallbacks.load(SeqCst),
        }
    }

    fn len(&self) -> usize {
        self.transactions.len()
    }

    fn is_over(&self) -> bool {
        self.is_halted() || self.committed() == self.len()
    }

    fn is_halted(&self) -> bool {
        self.flags.0.halted.load(SeqCst)
    }

    fn phase(&self, index: usize) -> u8 {
        self.transactions[index].phase.load(SeqCst)
    }

    fn enter(&self, index: usize, phase: u8) {
        self.transactions[index].phase.store(phase, SeqCst);
    }

    fn moves(&self, index: usize, from: u8, to: u8) -> bool {
        self.transactions[index].phase.compare_exchange(from, to, SeqCst, SeqCst).is_ok()
    }

    fn is_in_order(&self, frontier: usize) -> bool {
        frontier < self.flags.0.in_order_until.load(SeqCst)
    }

    /// Claims a transaction that became ready again, or else an early one, or else the next in block order.
    fn claim<X, W: Work<X>>(&self, work: &W, worker: &X) -> Option<usize> {
        let frontier = self.committed();
        if self.is_in_order(frontier) {
            let at_frontier = frontier < self.len()
                && (self.moves(frontier, READY, EXECUTING) || self.moves(frontier, LEFT, EXECUTING));
            return at_frontier.then_some(frontier);
        }
        while self.redo_len.0.load(SeqCst) > 0 {
            let mut redo = lock(&self.redo.0);
            let lowest = redo.pop_first();
            self.redo_len.0.store(redo.len(), SeqCst);
            drop(redo);
            match lowest {
                Some(index) if self.moves(index, READY, EXECUTING) => return Some(index),
                Some(_) => {}
                None => break,
            }
        }
        if let Some(index) = self.claim_early(frontier) {
            return Some(index);
        }
        while self.next.0.load(SeqCst) < self.len().min(frontier + self.window) {
            let index = self.next.0.fetch_add(1, SeqCst);
            if index >= self.len() {
                break;
            }
            let leaves = self.committed() != index && work.is_brief(worker, index);
            if leaves && self.moves(index, READY, LEFT) {
                // The thread that moves the frontier here will claim it, unless the frontier is already here.
                if self.committed() == index && self.moves(index, LEFT, EXECUTING) {
                    return Some(index);
                }
            } else if self.moves(index, READY, EXECUTING) {
                return Some(index);
            }
        }
        None
    }

    /// An unclaimed transaction at the frontier goes first: it needs no validation, and its writes keep early ones from aborting.
    fn claim_early(&self, frontier: usize) -> Option<usize> {
        while frontier >= self.early_from
            && self.early_tried.0.load(SeqCst) < self.early.len()
            && self.next.0.load(SeqCst) > frontier
        {
            let index = *self.early.get(self.early_tried.0.fetch_add(1, SeqCst))?;
            if self.moves(index, READY, EXECUTING) {
                return Some(index);
            }
        }
        None
    }

    /// Whether the window has room after all. If not, the thread that makes room will announce it.
    fn has_room_after_all(&self) -> bool {
        if self.next.0.load(SeqCst) >= self.len() || self.is_in_order(self.committed()) {
            return false;
        }
        self.flags.0.held_back.store(true, SeqCst);
        self.has_room()
    }

    /// Not until half of the window is free: waking up costs more than a few transactions.
    fn has_room(&self) -> bool {
        self.next.0.load(SeqCst) <= self.committed() + self.window / 2
    }

    /// Executes a claimed transaction, and whatever that leaves to this thread.
    fn run<X, W: Work<X>>(&self, work: &W, worker: &mut X, claimed: usize) {
        let mut next = Some((claimed, false));
        while let Some((index, was_aborted)) = next.take() {
            if self.is_halted() {
                return;
            }
            let at_frontier = self.committed() == index;
            if !at_frontier
                && work.expects(index).is_some_and(|by| self.waits_for(index, by, EXECUTING, DEFERRED))
            {
                return;
            }
            let non_speculative = was_aborted || at_frontier && work.may_be_non_speculative(index);
            let disturbances = self.flags.0.disturbances.load(SeqCst);
            let disturbed = match work.execute(worker, index, non_speculative, &|| self.committed() == index)
            {
                Finished::Failed => return self.halt(),
                Finished::Stale => {
                    self.count_abort();
                    next = Some((index, true));
                    continue;
                }
                Finished::Committed { disturbed } => {
                    self.enter(index, COMMITTED);
                    self.advance(index + 1);
                    disturbed
                }
                Finished::Recorded { blocker, disturbed } => {
                    if !blocker.is_some_and(|by| self.waits_for(index, by, EXECUTING, WAITING)) {
                        self.enter(index, EXECUTED);
                        // A validation pass may have skipped this one while it was executing.
                        if blocker.is_some() || self.flags.0.disturbances.load(SeqCst) != disturbances {
                            self.check(work, index);
                        }
                    }
                    disturbed
                }
            };
            if let Some(disturbed) = disturbed {
                self.flags.0.disturbances.fetch_add(1, SeqCst);
                (index + 1..=disturbed).for_each(|higher| self.check(work, higher));
            }
            let mut ready = self.release(work, index);
            next = self.commit(work, worker, &mut ready);
            if next.is_none() && self.is_in_order(self.committed()) {
                next = self.claim(work, worker).map(|index| (index, false));
            }
            // One that became ready is what this thread claims next, if it has nothing else to do.
            if ready > usize::from(next.is_none()) {
                self.announce();
            }
        }
    }

    /// Commits what can be committed, and adds the number of transactions that became ready to `ready`. Returns a claimed
    /// transaction at the frontier, and whether it was aborted before.
    fn commit<X, W: Work<X>>(&self, work: &W, worker: &mut X, ready: &mut usize) -> Option<(usize, bool)> {
        loop {
            let index = self.committed();
            if index == self.len() {
                return None;
            }
            match self.phase(index) {
                EXECUTED => {}
                LEFT if self.moves(index, LEFT, EXECUTING) => return Some((index, false)),
                _ => return None,
            }
            // The holder of the lock checks again after releasing it.
            let guard = try_lock(&self.committing.0)?;
            loop {
                let index = self.committed();
                if index == self.len() || self.is_halted() || !self.moves(index, EXECUTED, CLAIMED) {
                    break;
                }
                match work.commit(worker, index) {
                    Verdict::Committed => {
                        self.enter(index, COMMITTED);
                        self.advance(index + 1);
                        // Some may have begun to wait since it was claimed.
                        *ready += self.release(work, index);
                    }
                    Verdict::Stale => {
                        self.count_abort();
                        work.retract(index);
                        self.enter(index, EXECUTING);
                        return Some((index, true));
                    }
                    Verdict::Failed => {
                        self.halt();
                        return None;
                    }
                }
            }
            drop(guard);
            if self.is_halted() {
                return None;
            }
        }
    }

    /// Moves the frontier. Only the owner of the transaction at the frontier does.
    fn advance(&self, committed: usize) {
        let flags = &self.flags.0;
        self.committed.0.store(committed, SeqCst);
        let in_order_until = flags.in_order_until.load(SeqCst);
        if committed >= flags.stretch_end.load(SeqCst) {
            let aborts = self.stretch_aborts.swap(0, SeqCst);
            if committed >= in_order_until && aborts >= STRETCH_ABORTS {
                self.fallbacks.fetch_add(1, SeqCst);
                let in_order = flags.in_order_next.load(SeqCst);
                flags.in_order_next.store((in_order * 2).min(IN_ORDER_MAX), SeqCst);
                flags.stretch_end.store(committed + in_order + STRETCH, SeqCst);
                flags.in_order_until.store(committed + in_order, SeqCst);
            } else {
                if committed >= in_order_until + STRETCH {
                    flags.in_order_next.store(IN_ORDER_MIN, SeqCst);
                }
                flags.stretch_end.store(committed + STRETCH, SeqCst);
            }
        }
        let makes_room =
            flags.held_back.load(SeqCst) && self.has_room() && flags.held_back.swap(false, SeqCst);
        if committed == self.len() || committed == in_order_until || makes_room {
            self.announce();
        }
    }

    /// Validates an executed transaction, and retracts it for re-execution if its reads are stale.
    fn check<X, W: Work<X>>(&self, work: &W, index: usize) {
        if self.phase(index) != EXECUTED {
            return;
        }
        self.checks.fetch_add(1, SeqCst);
        match work.check(index) {
            Check::Holds => {}
            Check::Blocked(by) => {
                if self.waits_for(index, by, EXECUTED, WAITING) {
                    return;
                }
                // The blocker has finished, so validate once more. Anything still stale is detected at the frontier.
                if work.check(index) == Check::Stale {
                    self.retract(work, index);
                }
            }
            Check::Stale => self.retract(work, index),
        }
    }

    fn retract<X, W: Work<X>>(&self, work: &W, index: usize) {
        if !self.moves(index, EXECUTED, CLAIMED) {
            return;
        }
        self.count_abort();
        work.retract(index);
        self.make_ready(index);
        self.announce();
    }

    fn make_ready(&self, index: usize) {
        self.enter(index, READY);
        let mut redo = lock(&self.redo.0);
        redo.insert(index);
        self.redo_len.0.store(redo.len(), SeqCst);
    }

    fn count_abort(&self) {
        self.aborts.fetch_add(1, SeqCst);
        self.stretch_aborts.fetch_add(1, SeqCst);
    }

    /// Makes a transaction wait for a lower one, unless that is executed.
    fn waits_for(&self, index: usize, by: usize, from: u8, to: u8) -> bool {
        let lower = &self.transactions[by];
        let mut waiters = lock(&lower.waiters);
        // The thread that executes it changes its phase first and then checks for waiters.
        lower.awaited.store(true, SeqCst);
        if matches!(self.phase(by), EXECUTED | COMMITTED) || !self.moves(index, from, to) {
            return false;
        }
        waiters.push(index);
        drop(waiters);
        self.waits.fetch_add(1, SeqCst);
        true
    }

    /// Releases the waiters of an executed transaction. Returns how many of them need executing.
    fn release<X, W: Work<X>>(&self, work: &W, index: usize) -> usize {
        let transaction = &self.transactions[index];
        if !transaction.awaited.load(SeqCst) {
            return 0;
        }
        // Not in the loop's head: the lock would be held through the loop, and checks take such locks.
        let waiters = std::mem::take(&mut *lock(&transaction.waiters));
        let mut ready = 0;
        for waiter in waiters {
            if self.moves(waiter, WAITING, EXECUTED) {
                self.check(work, waiter);
            } else if self.moves(waiter, DEFERRED, CLAIMED) {
                self.make_ready(waiter);
                ready += 1;
            }
        }
        ready
    }

    fn announce(&self) {
        self.wake_epoch.0.fetch_add(1, SeqCst);
        if self.sleeping.load(SeqCst) > 0 {
            let guard = lock(&self.sleepers);
            self.wake.notify_all();
            drop(guard);
        }
    }

    /// Waits until the wake epoch changes.
    fn rest(&self, wake_epoch: usize) {
        for _ in 0..SPINS {
            if self.wake_epoch.0.load(SeqCst) != wake_epoch {
                return;
            }
            spin();
        }
        let mut guard = lock(&self.sleepers);
        self.sleeping.fetch_add(1, SeqCst);
        while self.wake_epoch.0.load(SeqCst) == wake_epoch {
            guard = wait(&self.wake, guard);
        }
        self.sleeping.fetch_sub(1, SeqCst);
    }
}
