//! The clients' cost models against published times of `engine_newPayload`.

use super::beacon::mean;
use super::mix::{Mix, chain};
use super::reality::within;
use crate::check::{Check, Effort, Expected, Finding, Row};
use anyhow::Result;
use parallel_evm::{Address, Executor, Location, TxReport};
use sim_engine::execution::block_time::BlockTimer;
use sim_engine::execution::trace::BlockTrace;
use std::collections::BTreeSet;

/// Whole blocks by client.
pub const NEW_PAYLOAD: Check = Check {
    name: "clients-new-payload",
    family: "execution",
    question: "How long do clients take for a block, how does that grow with its gas, and what do access lists gain?",
    expected: "medians of 40, 41, 45, 75, 156 and 210 ms for reth, ethrex, nethermind, geth, besu and erigon; over all clients, means of \
               93, 123 and 188 ms at 21, 30 and 57 Mgas, and a p95 of 483 ms at 57 Mgas; a p95 of 280 to 700 ms for besu. Access lists \
               gain 1.8x on reth and ethrex, and 2.65x on reth in large blocks",
    source: "aubury.org, el-validation-race and gas-execution-attestation (ethPandaOps' nodes, February 2026); paradigmxyz/reth 23230, \
             24270, 24679 and 26344; lambdaclass/ethrex 6543",
    tolerance: "25 % for medians, means and gains, and 40 % for tails",
    understood_miss: Some(
        "a client's time depends on the block alone here; real tails also come from garbage collection, database compaction and slow \
         machines. Ethrex's gain was measured on a faster machine than its median, and its fixed share is assumed to be reth's",
    ),
    run: new_payload,
};

/// Clients and their measured medians, ms.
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

/// A client's times for some blocks, sorted, ms.
fn times_ms(client: &str, algorithm: &str, blocks: &[BlockTrace]) -> Result<Vec<f64>> {
    let set = [format!("execution.profile=\"{client}-2026\""), format!("execution.algorithm={algorithm}")];
    let timer = BlockTimer::new(&chain(&set)?.execution)?;
    let mut times: Vec<f64> =
        blocks.iter().map(|block| timer.time(block, CORES).total_ps() as f64 / 1e9).collect();
    times.sort_by(f64::total_cmp);
    Ok(times)
}

fn percentile(sorted: &[f64], percent: usize) -> f64 {
    sorted[(sorted.len() * percent).div_ceil(100) - 1]
}

fn new_payload(_: Effort) -> Result<Finding> {
    let stream = Stream::new()?;
    let ([light, usual, full], large) =
        ([21.0, 30.0, 57.0].map(|mgas| stream.blocks(mgas)), [stream.block(0, 300.0)]);
    let (mut finding, sample) = (Finding::default(), format!("{BLOCKS} blocks of the mainnet-like mix"));
    let mut row = |case: &str, measured, expected, unit| {
        finding.rows.push(Row::new(case, measured, expected, unit, &sample))
    };
    for (client, measured_ms) in MEDIANS_MS {
        let median_ms = percentile(&times_ms(client, "Serial", &usual)?, 50);
        row(&format!("{client}: median, fitted"), median_ms, within(measured_ms, 0.25), "ms");
    }
    for (case, client, blocks, gain) in [
        ("reth: gain from access lists, fitted", "reth", &usual[..], 1.8),
        ("reth: gain at 300 Mgas, fitted", "reth", &large[..], 2.65),
        ("ethrex: gain from access lists", "ethrex", &usual[..], 1.8),
    ] {
        let [without, with] = [times_ms(client, "Serial", blocks)?, times_ms(client, "AccessList", blocks)?];
        row(case, mean(without) / mean(with), within(gain, 0.25), "x");
    }
    let of_all = |blocks: &[BlockTrace]| -> Result<Vec<f64>> {
        let mut times = MEDIANS_MS
            .iter()
            .map(|(client, _)| times_ms(client, "Serial", blocks))
            .collect::<Result<Vec<_>>>()?
            .concat();
        times.sort_by(f64::total_cmp);
        Ok(times)
    };
    for (case, blocks, measured_ms) in [
        ("all: mean at 21 Mgas", &light, 93.0),
        ("all: mean at 30 Mgas", &usual, 123.0),
        ("all: mean at 57 Mgas", &full, 188.0),
    ] {
        row(case, mean(of_all(blocks)?), within(measured_ms, 0.25), "ms");
    }
    row("all: p95 at 57 Mgas", percentile(&of_all(&full)?, 95), within(483.0, 0.4), "ms");
    let spread: Vec<BlockTrace> =
        (0..BLOCKS).map(|n| stream.block(n, 60.0 * (n as f64 + 0.5) / BLOCKS as f64)).collect();
    row(
        "besu: p95",
        percentile(&times_ms("besu", "Serial", &spread)?, 95),
        Expected::Within { low: 280.0, high: 700.0 },
        "ms",
    );
    finding.notes.push("\"All\" gives the six clients equal shares. For besu's p95, blocks' gas is spread evenly up to 60 Mgas.".to_owned());
    Ok(finding)
}
