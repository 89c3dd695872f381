//! An endless series of transactions whose prefixes are blocks. Each transaction is executed once for all of these blocks.
//!
//! The result is that of executing a block's transactions at once. The pieces end at fixed positions, so it does not depend on which
//! blocks were asked for before.

use super::builder::{BlockExecutor, ExecutedBlock};
use super::draft::joined;
use super::state::WorldState;
use parallel_evm::{B256, Block, BlockGas, BlockOutput, ExecuteError, TxEnv};

/// A piece has an eighth of the transactions before it, within these bounds. So few are executed beyond the longest block.
const PIECE: (usize, usize) = (8, 512);

/// Transactions that were executed together.
#[derive(Debug)]
struct Piece {
    /// The position of the first one.
    first: usize,
    output: BlockOutput,
    after: WorldState,
}

#[derive(Debug)]
pub(crate) struct TxSeries {
    /// The rules, the environment and the transactions that have been executed.
    executed: Block,
    genesis: WorldState,
    pieces: Vec<Piece>,
}

impl TxSeries {
    /// `empty` gives the rules and the environment. Its gas limit must have room for all transactions.
    pub fn new(empty: Block, genesis: WorldState) -> Self {
        Self { executed: empty, genesis, pieces: Vec::new() }
    }

    /// The number of transactions that have been executed.
    pub fn len(&self) -> usize {
        self.executed.transactions.len()
    }

    /// The longest block of which `fits` accepts every transaction, given its gas. `transaction` gives the one at a position.
    pub fn beginning(
        &mut self,
        executor: &BlockExecutor,
        transaction: &dyn Fn(u64) -> TxEnv,
        fits: &mut dyn FnMut(&TxEnv, BlockGas) -> bool,
    ) -> Result<(Block, ExecutedBlock), ExecuteError> {
        let mut whole = 0;
        let [first, count] = loop {
            if whole == self.pieces.len() {
                self.extend(executor, transaction)?;
            }
            let Piece { first, output, .. } = &self.pieces[whole];
            let mut results = self.executed.transactions[*first..].iter().zip(&output.receipts);
            match results.position(|(tx, receipt)| !fits(tx, receipt.block_gas)) {
                Some(count) => break [*first, count],
                None => whole += 1,
            }
        };
        let (block, earlier) =
            (self.block(&self.executed.transactions[..first + count]), &self.pieces[..whole]);
        let state = earlier.last().map_or(&self.genesis, |piece| &piece.after);
        // A piece holds only the combined changes of its transactions, so its prefix is executed again.
        let last = executor.run(&self.block(&block.transactions[first..]), state)?;
        let outputs = earlier.iter().map(|piece| piece.output.clone()).chain([last]);
        let output = outputs.reduce(joined).expect("there is a last piece");
        let executed = ExecutedBlock::new(output, &block, &self.genesis);
        Ok((block, executed))
    }

    fn block(&self, transactions: &[TxEnv]) -> Block {
        let Block { spec, chain_id, .. } = self.executed;
        Block { spec, chain_id, env: self.executed.env.clone(), transactions: transactions.to_vec() }
    }

    fn extend(
        &mut self,
        executor: &BlockExecutor,
        transaction: &dyn Fn(u64) -> TxEnv,
    ) -> Result<(), ExecuteError> {
        let (first, mut piece) = (self.len(), self.block(&[]));
        let count = (first / 8).clamp(PIECE.0, PIECE.1);
        piece.transactions.extend((first as u64..).take(count).map(transaction));
        let state = self.pieces.last().map_or(&self.genesis, |piece| &piece.after);
        let mut output = executor.run(&piece, state)?;
        // Nothing reads them, and they would be copied for every block.
        output.receipts.iter_mut().for_each(|receipt| receipt.logs = Vec::new());
        let after = state.apply(&output.state, B256::ZERO);
        self.executed.transactions.append(&mut piece.transactions);
        self.pieces.push(Piece { first, output, after });
        Ok(())
    }
}
