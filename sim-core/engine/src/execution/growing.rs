//! A block that is executed piece by piece, because the gas that one piece leaves decides what the next one holds.
//!
//! The result is that of executing all its transactions at once. Nothing is shared with other runs.

use super::builder::{BlockExecutor, ExecutedBlock};
use super::draft::joined;
use super::state::WorldState;
use parallel_evm::{B256, Block, BlockEnv, BlockOutput, ExecuteError, Receipt, TxEnv, TxReport};
use sim_model::chain::fork::Rules;
use std::sync::Arc;

pub(crate) struct GrowingBlock<'a> {
    executor: &'a BlockExecutor,
    parent: &'a WorldState,
    /// All transactions so far.
    block: Block,
    /// Their output, and the state after them. The state after the first piece is computed on demand.
    output: Option<BlockOutput>,
    state: Option<WorldState>,
}

impl<'a> GrowingBlock<'a> {
    pub fn new(executor: &'a BlockExecutor, rules: Rules, env: BlockEnv, parent: &'a WorldState) -> Self {
        let block = Block { spec: rules.spec, chain_id: rules.chain_id, env, transactions: Vec::new() };
        Self { executor, parent, block, output: None, state: None }
    }

    /// What its transactions count towards the gas limit.
    pub fn gas_used(&self) -> u64 {
        self.output.as_ref().map_or(0, |output| output.gas_used)
    }

    /// The receipt and report of each transaction.
    pub fn results(&self) -> impl Iterator<Item = (&Receipt, &TxReport)> {
        self.output.iter().flat_map(|output| output.receipts.iter().zip(&output.transactions))
    }

    /// Executes further transactions. After an error, whose index counts within them, the block is as before.
    pub fn extend(&mut self, transactions: Vec<TxEnv>) -> Result<(), ExecuteError> {
        let Block { spec, chain_id, .. } = self.block;
        let mut piece = Block { spec, chain_id, env: self.block.env.clone(), transactions };
        if let Some(first) = &self.output {
            self.state.get_or_insert_with(|| self.parent.apply(&first.state, B256::ZERO));
        }
        let output = self.executor.run(&piece, self.state.as_ref().unwrap_or(self.parent))?;
        self.state = self.state.as_ref().map(|state| state.apply(&output.state, B256::ZERO));
        self.block.transactions.append(&mut piece.transactions);
        self.output = Some(match self.output.take() {
            Some(earlier) => joined(earlier, output),
            None => output,
        });
        Ok(())
    }

    /// The whole block; `None` if it is empty.
    pub fn finish(self) -> Result<Option<Arc<ExecutedBlock>>, ExecuteError> {
        let keep = |output| self.executor.keep(&self.block, &[], self.parent, output, self.state);
        self.output.map(keep).transpose()
    }
}
