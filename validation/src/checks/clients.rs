//! Blocks and published times with which the clients' cost profiles are compared.

use super::mix::Mix;
use anyhow::Result;
use parallel_evm::{Address, Executor, Location, TxReport};
use sim_engine::execution::trace::BlockTrace;
use std::collections::BTreeSet;

/// Clients and their medians of `engine_newPayload`, ms (aubury.org, el-validation-race; ethPandaOps' nodes, February 2026).
pub(super) const MEDIANS_MS: [(&str, f64); 6] = [
    ("reth", 40.0),
    ("ethrex", 41.0),
    ("nethermind", 45.0),
    ("geth", 75.0),
    ("besu", 156.0),
    ("erigon", 210.0),
];
/// The cores of an attester (EIP-7870).
pub(super) const CORES: u32 = 8;
/// Transactions that are executed: over 300 Mgas.
const TRANSACTIONS: u64 = 4_500;
/// Blocks of each size. They are overlapping windows of those transactions.
const BLOCKS: usize = 20;

/// Executed transactions, of which blocks of any size are cut.
pub(super) struct Stream {
    reports: Vec<TxReport>,
    senders: Vec<Address>,
}

impl Stream {
    pub fn new() -> Result<Self> {
        let mix = Mix::new()?;
        let block = mix.block(1, TRANSACTIONS);
        let reports = Executor::serial().execute(&block, &mix.genesis)?.transactions;
        Ok(Self { reports, senders: block.transactions.iter().map(|tx| tx.caller).collect() })
    }

    pub fn blocks(&self, mgas: f64) -> Vec<BlockTrace> {
        (0..BLOCKS).map(|number| self.block(number, mgas)).collect()
    }

    pub fn block(&self, number: usize, mgas: f64) -> BlockTrace {
        let (first, mut gas) = (number * self.reports.len() * 3 / 4 / BLOCKS, 0);
        let fits = |report: &&TxReport| {
            gas += report.gas_used;
            gas as f64 <= mgas * 1e6
        };
        let range = first..first + self.reports[first..].iter().take_while(fits).count();
        let keys = |location: &Location| {
            [
                Location::Code(location.address()),
                if let Location::Slot(..) = location {
                    *location
                } else {
                    Location::Code(location.address())
                },
            ]
        };
        let touched: BTreeSet<Location> =
            self.reports[range.clone()].iter().flat_map(|report| &report.writes).flat_map(keys).collect();
        BlockTrace::new(&self.reports[range.clone()], &self.senders[range], touched.len() as u64)
    }
}
