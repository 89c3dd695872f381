//! The output of an execution.

use crate::{Receipt, StateDelta, TxReport, receipt};
use alloy_primitives::Bloom;
use revm::primitives::{B256, hardfork::SpecId};
use std::time::Duration;

/// The result of executing a block. All fields but `diagnostics` are a pure function of the block and pre-state.
#[derive(Clone, Debug)]
pub struct BlockOutput {
    /// The rules the block was executed under.
    pub spec: SpecId,
    /// One receipt per transaction.
    pub receipts: Vec<Receipt>,
    /// The header's `gas_used`: [`BlockGas::used`](crate::BlockGas::used) of the sum of the receipts' `block_gas`. Before
    /// `AMSTERDAM` it equals the last receipt's `cumulative_gas_used`.
    pub gas_used: u64,
    /// The block's state changes.
    pub state: StateDelta,
    /// One report per transaction; empty if reports are disabled.
    pub transactions: Vec<TxReport>,
    /// Scheduling statistics. They vary between runs and must never enter a result.
    pub diagnostics: Diagnostics,
}

impl BlockOutput {
    /// The bloom filter over all logs.
    pub fn logs_bloom(&self) -> Bloom {
        let mut bloom = Bloom::ZERO;
        for receipt in &self.receipts {
            bloom |= receipt.logs_bloom();
        }
        bloom
    }

    /// The root of the receipts' trie; `None` before Byzantium, when receipts held intermediate state roots.
    pub fn receipts_root(&self) -> Option<B256> {
        self.spec.is_enabled_in(SpecId::BYZANTIUM).then(|| receipt::receipts_root(&self.receipts))
    }

    /// Whether two outputs hold the same results, diagnostics aside.
    pub fn same_results(&self, other: &Self) -> bool {
        self.spec == other.spec
            && self.receipts == other.receipts
            && self.gas_used == other.gas_used
            && self.state == other.state
            && self.transactions == other.transactions
    }
}

/// Non-deterministic statistics of an engine's threads.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Diagnostics {
    /// Whether the parallel engine executed the block; it leaves small blocks to the serial one.
    pub parallel: bool,
    /// Number of transaction executions; without aborts, it equals the number of transactions.
    pub executions: u64,
    /// Executions whose reads turned out to be stale.
    pub aborts: u64,
    /// Transactions that read an estimate of an earlier transaction's write and had to wait for it.
    pub waits: u64,
    /// Validations of a transaction's reads before its turn to commit.
    pub validations: u64,
    /// The maximum number of executions of any transaction.
    pub incarnations_max: u32,
    /// Number of fallbacks to in-order execution because of too many aborts.
    pub fallbacks: u64,
    /// Share of all requested threads' time, between set-up and the last commit, spent working rather than waiting or waking
    /// up. A thread that has work but is descheduled counts as working.
    pub utilisation: f64,
    /// Time until the parallel engine's threads could begin.
    pub setting_up: Duration,
    /// Time from then until the first helper thread began; zero if none did.
    pub waking_up: Duration,
    /// Time from the last commit to the finished output.
    pub finishing: Duration,
    /// Duration of each transaction in order, if the serial engine's timing is enabled.
    pub durations: Vec<Duration>,
}

impl Diagnostics {
    pub(crate) fn serial() -> Self {
        Self { utilisation: 1.0, ..Self::default() }
    }
}
