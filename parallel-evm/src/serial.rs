//! The baseline: transactions one after the other on the caller's thread.

use crate::{
    Block, Diagnostics, ExecuteError, HostContract, PreState, StateError, Trial,
    commit::Ledger,
    evm::{Runner, View, ViewAccount},
    executor::Options,
    overlay::Overlay,
};
use revm::{
    primitives::{Address, B256, U256, hardfork::SpecId},
    state::{AccountId, Bytecode},
};
use std::{
    cell::RefCell,
    panic::{AssertUnwindSafe, catch_unwind},
    time::Instant,
};

/// Executes a block in order.
pub(crate) fn execute(
    block: &Block,
    pre: &dyn PreState,
    options: Options,
    host: Option<&dyn HostContract>,
) -> Result<Trial, ExecuteError> {
    let clearing = block.spec.is_enabled_in(SpecId::SPURIOUS_DRAGON);
    let capacity = block.transactions.len() * 2;
    let state = Committed(RefCell::new(Overlay::new(pre, block.env.beneficiary, clearing, capacity)), host);
    let mut ledger = Ledger::new(block);
    let mut runner = Runner::new(block, &state, options, false);
    let (mut durations, mut failed_calls) = (Vec::new(), 0_u32);
    for (index, tx) in block.transactions.iter().enumerate() {
        ledger.check_gas_limit(tx)?;
        let started = options.timing.then(Instant::now);
        let executed = ledger.accept(runner.run(tx, true))?;
        failed_calls = failed_calls.saturating_add(runner.failed_calls());
        // This loads the beneficiary, and the state may panic here as it may during a transaction.
        let applied = catch_unwind(AssertUnwindSafe(|| state.0.borrow_mut().apply(&executed.effects)));
        let applied = applied.map_err(|_| ExecuteError::WorkerPanicked { index })?;
        applied.map_err(|error| ExecuteError::State { index, error })?;
        durations.extend(started.map(|started| started.elapsed()));
        runner.recycle(ledger.push(executed));
    }
    let hashed = runner.take_hashed();
    drop(runner);
    let executions = block.transactions.len() as u64;
    let incarnations_max = u32::from(executions > 0);
    let diagnostics = Diagnostics { executions, incarnations_max, durations, ..Diagnostics::serial() };
    Ok(Trial { output: ledger.finish(state.0.into_inner().into_delta(), diagnostics), failed_calls, hashed })
}

/// The view of a transaction whose predecessors are all committed.
struct Committed<'p>(RefCell<Overlay<'p>>, Option<&'p dyn HostContract>);

impl View for Committed<'_> {
    fn host(&self) -> Option<&dyn HostContract> {
        self.1
    }

    fn account(&self, address: Address) -> Result<ViewAccount, StateError> {
        self.0.borrow_mut().account(address)
    }

    fn slot(&self, address: Address, place: Option<AccountId>, slot: U256) -> Result<U256, StateError> {
        self.0.borrow_mut().slot(address, place, slot)
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        self.0.borrow().code(hash)
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        self.0.borrow().block_hash(number)
    }
}
