//! Execution with a block-level access list (BAL) that is known in advance (EIP-7928).
//!
//! Every transaction reads its values from the list, so none waits for another and none aborts. The list is verified by
//! induction: each transaction, on the listed values of earlier ones, must write exactly its listed values, and nothing may be
//! listed that was not accessed. Entries of system calls and withdrawals are the exception: see `system`.
//!
//! Old forks allow what no list can express: an empty account that a touch creates or deletes, and a contract that is re-created
//! or created over existing storage. Such a block is executed without its list, which is then recomputed and compared.

mod confirm;
mod fault;
mod json;
mod list;
mod order;
mod rlp;
mod system;
mod state;

pub use fault::{ListEntry, ListFault, ListPart, ListValues};
pub use list::BlockAccessList;
pub(crate) use system::AfterSystemCalls;

use super::{driver::CachePadded, pool::POOL, sync::lock};
use crate::{
    Block, BlockOutput, Diagnostics, ExecuteError, PreState, Receipt, StateDelta, TxReport,
    commit::Ledger,
    evm::{Outcome, Runner},
    executor::Options,
};
use order::Order;
use revm::primitives::{Address, U256, hardfork::SpecId};
use state::{BalState, BalView, Touched};
use std::{
    collections::BTreeMap,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Mutex, OnceLock, PoisonError,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
    time::Instant,
};

/// Executes a block with its access list on this many threads. `None` if no list can express what it does.
pub(crate) fn execute(
    block: &Block,
    list: &BlockAccessList,
    pre: &dyn PreState,
    options: Options,
    threads: usize,
) -> Option<Result<BlockOutput, ExecuteError>> {
    let started = Instant::now();
    if let Err(fault) = list.check_bounds(block) {
        return Some(Err(ExecuteError::AccessList { index: None, fault: fault.into() }));
    }
    if list.has_rebirth {
        return None;
    }
    let helpers = super::wake_helpers(block, threads);
    let run = Run {
        block,
        options,
        state: BalState { list, pre },
        threads: helpers + 1,
        order: OnceLock::new(),
        clearing: block.spec.is_enabled_in(SpecId::SPURIOUS_DRAGON),
        next: CachePadded(AtomicUsize::new(0)),
        stop_at: AtomicUsize::new(usize::MAX),
        inexpressible_at: AtomicUsize::new(usize::MAX),
        failure: Mutex::new(None),
        done: Mutex::new(Vec::new()),
        delta: Mutex::new(None),
        cleared: Mutex::new(Vec::new()),
    };
    let ready = Instant::now();
    let crashed = POOL.run(helpers, &|| run.work());
    let done = Instant::now();
    // Block order decides, not the order in which threads got there.
    if run.inexpressible_at.load(SeqCst) < lock(&run.failure).as_ref().map_or(usize::MAX, |(index, _)| *index)
    {
        return None;
    }
    Some(run.finish(crashed).map(|mut output| {
        output.diagnostics.setting_up = ready - started;
        output.diagnostics.finishing = done.elapsed();
        output
    }))
}

/// A finished transaction.
struct Done {
    index: usize,
    receipt: Receipt,
    report: Option<Box<TxReport>>,
}

/// One block's execution, shared by its threads.
struct Run<'b> {
    block: &'b Block,
    options: Options,
    state: BalState<'b>,
    threads: usize,
    order: OnceLock<Order>,
    /// Whether touched empty accounts vanish (EIP-161).
    clearing: bool,
    next: CachePadded<AtomicUsize>,
    /// Transactions from here on need not be executed: a lower one failed.
    stop_at: AtomicUsize,
    /// The lowest transaction whose effects no list can express.
    inexpressible_at: AtomicUsize,
    /// The failure with the lowest index so far.
    failure: Mutex<Option<(usize, ExecuteError)>>,
    /// By thread.
    done: Mutex<Vec<(Vec<Done>, Touched)>>,
    delta: Mutex<Option<StateDelta>>,
    /// Accounts whose storage was cleared, which the list does not show.
    cleared: Mutex<Vec<Address>>,
}

impl Run<'_> {
    fn work(&self) {
        let view = BalView::new(self.state);
        let mut runner = Runner::new(self.block, &view, self.options, false);
        let count = self.block.transactions.len();
        let (mut finished, mut cleared) = (Vec::with_capacity(count), Vec::new());
        for index in std::iter::from_fn(|| self.claim()).flatten() {
            let index = *index as usize;
            if index >= self.stop_at.load(SeqCst) {
                continue;
            }
            view.start(index as u32);
            let outcome = runner.run(&self.block.transactions[index], true);
            let mut executed = match outcome {
                Outcome::Executed(executed) => executed,
                Outcome::Invalid(reason) => {
                    self.fail(index, ExecuteError::InvalidTransaction { index, reason });
                    continue;
                }
                Outcome::Panicked => {
                    self.fail(index, ExecuteError::WorkerPanicked { index });
                    continue;
                }
                Outcome::State(error) => {
                    let fault = view.take_fault();
                    self.fail(
                        index,
                        match fault {
                            Some(fault) => {
                                ExecuteError::AccessList { index: Some(index), fault: fault.into() }
                            }
                            None => ExecuteError::State { index, error },
                        },
                    );
                    continue;
                }
            };
            // This reads the beneficiary from the state.
            let confirm = AssertUnwindSafe(|| self.confirm(&view, index as u32, &executed, &mut cleared));
            match catch_unwind(confirm).unwrap_or(Err(ExecuteError::WorkerPanicked { index })) {
                Ok(true) => {}
                Ok(false) => {
                    self.inexpressible_at.fetch_min(index, SeqCst);
                    self.stop_at.fetch_min(index, SeqCst);
                }
                Err(error) => self.fail(index, error),
            }
            let report = executed.report.take().map(|report| Box::new(report.0));
            finished.push(Done { index, receipt: std::mem::take(&mut executed.receipt), report });
            runner.recycle(executed);
        }
        lock(&self.cleared).extend(cleared);
        drop(runner);
        lock(&self.done).push((finished, view.touched));
    }

    /// Claims the next batch of transactions. The first claim computes the order, and the second the block's changes: these
    /// follow from the list alone, and at the end all threads would wait for them.
    fn claim(&self) -> Option<&[u32]> {
        loop {
            let order = || self.order.get_or_init(|| Order::new(self.block, self.threads));
            match self.next.0.fetch_add(1, SeqCst) {
                0 => _ = order(),
                1 => self.make_delta(),
                task => return order().batch(task - 2),
            }
        }
    }

    /// A failure here ranks behind those of all transactions, which read the same accounts and report the right index.
    fn make_delta(&self) {
        let count = self.block.transactions.len();
        let index = count.saturating_sub(1);
        match catch_unwind(AssertUnwindSafe(|| self.state.delta(count as u32))) {
            Ok(Ok(delta)) => *lock(&self.delta) = Some(delta),
            Ok(Err(error)) => self.fail(count, ExecuteError::State { index, error }),
            Err(_) => self.fail(count, ExecuteError::WorkerPanicked { index }),
        }
    }

    fn fail(&self, index: usize, error: ExecuteError) {
        let mut failure = lock(&self.failure);
        if failure.as_ref().is_none_or(|(lowest, _)| index < *lowest) {
            *failure = Some((index, error));
            self.stop_at.fetch_min(index, SeqCst);
        }
    }

    fn finish(self, crashed: bool) -> Result<BlockOutput, ExecuteError> {
        fn inner<T>(mutex: Mutex<T>) -> T {
            mutex.into_inner().unwrap_or_else(PoisonError::into_inner)
        }
        let count = self.block.transactions.len();
        let mut failure = inner(self.failure);
        if crashed {
            return Err(ExecuteError::WorkerPanicked { index: 0 });
        }
        let (mut done, touched): (Vec<_>, Vec<_>) = inner(self.done).into_iter().unzip();
        let mut all: Vec<Option<&mut Done>> = std::iter::repeat_with(|| None).take(count).collect();
        for done in done.iter_mut().flatten() {
            let index = done.index;
            all[index] = Some(done);
        }
        let mut ledger = Ledger::new(self.block);
        for (index, (tx, done)) in self.block.transactions.iter().zip(all).enumerate() {
            ledger.check_gas_limit(tx)?;
            if let Some((_, error)) = failure.take_if(|(failed, _)| *failed == index) {
                return Err(error);
            }
            let done = done.expect("everything below the first failure was executed");
            ledger.push_receipt(std::mem::take(&mut done.receipt), done.report.take().map(|report| *report));
        }
        if let Some((_, error)) = failure {
            return Err(error);
        }
        let touched = touched.into_iter().reduce(Touched::union).expect("the caller has worked");
        if let Some(entry) = touched.lacks(self.state.list, count as u32) {
            return Err(ExecuteError::AccessList { index: None, fault: ListFault::Surplus(entry).into() });
        }
        let diagnostics = Diagnostics {
            parallel: true,
            executions: count as u64,
            incarnations_max: u32::from(count > 0),
            ..Diagnostics::serial()
        };
        let mut delta = inner(self.delta).unwrap_or_default();
        for address in inner(self.cleared) {
            delta.accounts.entry(address).or_default().storage_cleared = true;
        }
        Ok(ledger.finish(delta, diagnostics))
    }
}

/// The first difference between a list and the right one for a block of this many transactions, which lacks system calls and
/// withdrawals.
pub(crate) fn difference(list: &BlockAccessList, right: &[u8], transactions: u32) -> Option<ListFault> {
    if list.encoded[..] == *right {
        return None;
    }
    let right = match BlockAccessList::decode(right) {
        Ok(right) => right,
        Err(fault) => return Some(fault),
    };
    let all = |list: &BlockAccessList| -> BTreeMap<(ListEntry, u32), U256> { list.everything().collect() };
    let (listed, actual) = (all(list), all(&right));
    let is_of_system = |(entry, by): &(ListEntry, u32)| match (entry.part, *by) {
        (ListPart::Account, _) => list
            .account(&entry.address)
            .is_some_and(|number| list.may_be_unaccessed(&list.accounts[number as usize], transactions)),
        (_, 0) => system::is_system_contract(&entry.address),
        (_, by) => by > transactions,
    };
    let surplus = listed.keys().find(|key| !actual.contains_key(key) && !is_of_system(key));
    // A slot that transactions only read is listed as written if a system call after them writes it.
    let is_listed = |key: &(ListEntry, u32)| {
        listed.contains_key(key) || key.1 == 0 && listed.contains_key(&(key.0, transactions + 1))
    };
    let missing = || actual.keys().find(|key| !is_listed(key)).map(|(entry, _)| ListFault::Missing(*entry));
    let wrong = || {
        let changes = actual.iter().filter(|((_, by), _)| *by > 0);
        let mut pairs = changes.map(|(key, value)| (key.0, listed[key], *value));
        pairs.find(|(_, listed, executed)| listed != executed).map(|(entry, listed, executed)| {
            ListFault::Wrong { entry, values: ListValues { listed, found: executed }.into() }
        })
    };
    surplus.map(|(entry, _)| ListFault::Surplus(*entry)).or_else(missing).or_else(wrong)
}
