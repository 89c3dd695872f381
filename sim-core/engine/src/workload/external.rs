//! Workloads from outside this crate: their interface, and the source of blocks that runs one.

use super::recorded::ReplayedBlock;
use super::{BuildRequest, DraftBlock, Pricing};
use crate::chain::block::{BlockHeader, EPOCH_S};
use crate::execution::builder::BlockExecutor;
use crate::execution::host::RunError;
use parallel_evm::{BlockEnv, MemoryState, TxEnv, U256};
use sim_model::chain::fork::Fork;
use sim_model::chain::limits::{BlockLimits, Limiter};
use sim_model::kernel::random::{Purpose, draw};
use sim_model::workload::economy;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

/// What proposers put into blocks. Like `Fill`, it hands transactions straight to the proposer, and every block starts
/// from a state of its own. The blocks are executed, costed and compressed like any others.
pub trait Workload: Send + Sync + RefUnwindSafe + 'static {
    /// The transactions for a block, and the state that they start from. The block takes as many of the first ones as
    /// fit its limits on gas, size and transactions. An invalid transaction ends the run with an error.
    fn block(&self, block: &BlockContext) -> (MemoryState, Vec<TxEnv>);
}

/// The block that a workload is asked to fill.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct BlockContext {
    /// Its slot, or view.
    pub slot: u32,
    /// Its gas limit.
    pub gas_limit: u64,
    /// Its base fee, wei per gas: always `chain.base_fee`.
    pub base_fee_wei: u64,
    /// The chain id that transactions must have.
    pub chain_id: u64,
    /// The fork under which it is executed.
    pub fork: Fork,
    seed: u64,
    chain: u32,
}

impl BlockContext {
    /// 64 random bits that depend on the seed, the chain, the slot and `key` alone.
    pub fn random(&self, key: u64) -> u64 {
        draw(
            self.seed,
            Purpose(Purpose::FIRST_CUSTOM + 2),
            u64::from(self.chain) << 32 | u64::from(self.slot),
            key,
        )
    }
}

/// The source of one chain's blocks.
#[derive(Clone)]
pub struct ExternalWorkload {
    workload: Arc<dyn Workload>,
    seed: u64,
    pub(super) base_fee_wei: u64,
    executor: BlockExecutor,
    pub(super) pricing: Pricing,
    pub(super) limiter: Limiter,
}

impl ExternalWorkload {
    pub(crate) fn new(
        workload: Arc<dyn Workload>,
        seed: u64,
        base_fee_wei: u64,
        executor: BlockExecutor,
        pricing: Pricing,
    ) -> Self {
        Self { workload, seed, base_fee_wei, executor, pricing, limiter: Limiter::new(BlockLimits::ETHEREUM) }
    }

    pub(super) fn build(
        &mut self,
        request: &BuildRequest,
        parent: &BlockHeader,
    ) -> Result<DraftBlock, RunError> {
        let (&BuildRequest { chain, slot, gas_limit, .. }, base_fee_wei) = (request, self.base_fee_wei);
        let context = BlockContext {
            slot,
            gas_limit,
            base_fee_wei,
            chain_id: economy::RULES.chain_id,
            fork: self.executor.fork(),
            seed: self.seed,
            chain,
        };
        let (state, transactions) = self.workload.block(&context);
        let timestamp = U256::from(EPOCH_S + request.slot_start_ns / 1_000_000_000);
        let env = BlockEnv {
            number: U256::from(parent.height + 1),
            timestamp,
            gas_limit,
            basefee: base_fee_wei,
            ..BlockEnv::default()
        };
        let entry = ReplayedBlock::fitting("", env, self.limiter.room, transactions, &state, &self.executor)
            .map_err(|error| RunError::Execution { chain, slot, reason: error.to_string() })?;
        self.limiter.note(slot, request.proposer.0, entry.reached, entry.plain_bytes);
        Ok(DraftBlock { recorded: None, ..entry.draft(0, request, parent, &self.pricing) })
    }
}
