//! The commit stage, which takes outcomes in block order and produces the block's output.
//!
//! All engines end here, so errors, cumulative gas and receipts cannot differ between them.

use crate::{
    Block, BlockGas, BlockOutput, Diagnostics, ExecuteError, InvalidReason, Receipt, StateDelta, TxReport,
    evm::{Executed, Outcome},
};
use revm::{context::TxEnv, primitives::hardfork::SpecId};

/// The committed transactions of a block.
pub(crate) struct Ledger {
    spec: SpecId,
    gas_limit: u64,
    block_gas: BlockGas,
    cumulative_gas_used: u64,
    receipts: Vec<Receipt>,
    reports: Vec<TxReport>,
}

impl Ledger {
    pub(crate) fn new(block: &Block) -> Self {
        Self {
            spec: block.spec,
            gas_limit: block.env.gas_limit,
            block_gas: BlockGas::default(),
            cumulative_gas_used: 0,
            receipts: Vec::with_capacity(block.transactions.len()),
            reports: Vec::new(),
        }
    }

    /// Whether the next transaction's gas limit fits into what is left of the block's.
    pub(crate) fn check_gas_limit(&self, tx: &TxEnv) -> Result<(), ExecuteError> {
        let Some(remaining) = self.block_gas.exceeded(self.spec, self.gas_limit, tx) else {
            return Ok(());
        };
        let reason = InvalidReason::BlockGasLimit { gas_limit: tx.gas_limit, remaining };
        Err(ExecuteError::InvalidTransaction { index: self.receipts.len(), reason })
    }

    /// The next transaction's execution, or the error that rejects it.
    pub(crate) fn accept(&self, outcome: Outcome) -> Result<Box<Executed>, ExecuteError> {
        let index = self.receipts.len();
        match outcome {
            Outcome::Executed(executed) => Ok(executed),
            Outcome::Invalid(reason) => Err(ExecuteError::InvalidTransaction { index, reason }),
            Outcome::State(error) => Err(ExecuteError::State { index, error }),
            Outcome::Panicked => Err(ExecuteError::WorkerPanicked { index }),
        }
    }

    /// Appends the next transaction, and returns its allocation for reuse.
    pub(crate) fn push(&mut self, mut executed: Box<Executed>) -> Box<Executed> {
        let receipt = std::mem::take(&mut executed.receipt);
        let report = executed.report.take().map(|report| report.0);
        self.push_receipt(receipt, report);
        executed
    }

    /// Appends the receipt of the next transaction, and its report if there is one.
    #[inline(always)]
    pub(crate) fn push_receipt(&mut self, mut receipt: Receipt, report: Option<TxReport>) {
        self.block_gas += receipt.block_gas;
        self.cumulative_gas_used = self.cumulative_gas_used.saturating_add(receipt.gas_used);
        receipt.cumulative_gas_used = self.cumulative_gas_used;
        self.receipts.push(receipt);
        self.reports.extend(report);
    }

    pub(crate) fn finish(self, state: StateDelta, diagnostics: Diagnostics) -> BlockOutput {
        BlockOutput {
            spec: self.spec,
            receipts: self.receipts,
            gas_used: self.block_gas.used(),
            state,
            transactions: self.reports,
            diagnostics,
        }
    }
}
