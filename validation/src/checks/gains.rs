//! The gains of parallel execution against those that real engines have published for many cores.

use super::mix::{Mix, execution};
use super::reality::within;
use crate::check::{Check, Effort, Evidence, Finding, Row};
use anyhow::Result;
use parallel_evm::{
    Address, Block, BlockEnv, Executor, MemoryState, PreState, TxEnv, TxKind, U256, evm_block,
};
use sim_engine::execution::block_time::BlockTimer;
use sim_engine::execution::trace::{BlockTrace, TxTrace};
use sim_model::execution::profile::IN_MEMORY;
use sim_model::execution::state_model::{ConflictRule, StateModel};
use sim_model::kernel::math;
use sim_model::workload::economy::RULES;
use std::path::Path;

/// Speed-ups over serial execution, with state in memory and without sender recovery.
pub const PUBLISHED: Check = Check {
    name: "parallel-gains",
    family: "execution",
    question: "Do Block-STM and access lists gain as much on 4 to 32 cores as in real engines?",
    expected: "the published speed-ups. The three serial costs of `revm43-memory-2026` were fitted to pevm's plain and token transfers, and \
               to every other of its mainnet blocks, beginning with the first. The other rows are predictions",
    source: "risechain/pevm 9cbd856, crates/pevm/benches/README.md, and Galxe/grevm 25b71ed, docs/v2/grevm2.1.md (both on a Graviton3 with \
             32 cores; mainnet blocks on 12); ethresear.ch/t/23632 (access lists, revm on a Ryzen 9 5950X)",
    tolerance: "30 % of the published speed-up in every row",
    understood_miss: Some(
        "on swaps, grevm gains less than half as much as pevm on the same machine, so no model matches both. Block 14396881 consists of \
         plain transfers, whose one serial cost is a compromise between mainnet blocks and those of 1 Ggas",
    ),
    run: compare,
};

const TOLERANCE: f64 = 0.3;

/// pevm's speed-ups on 12 threads, for the blocks of our test data that it executes in parallel. It executes the others
/// serially, because they have less than 4 Mgas or 12 transactions, or touch a destroyed account.
const MAINNET: [(u64, f64); 27] = [
    (4_330_482, 2.01),
    (4_369_999, 1.63),
    (4_864_590, 3.55),
    (5_526_571, 2.24),
    (5_891_667, 1.41),
    (6_137_495, 1.8),
    (7_279_999, 4.32),
    (7_280_000, 1.94),
    (8_889_776, 2.52),
    (10_760_440, 2.51),
    (11_814_555, 1.53),
    (12_243_999, 2.77),
    (12_300_570, 1.68),
    (12_520_364, 1.66),
    (13_217_637, 3.01),
    (14_029_313, 3.74),
    (14_396_881, 1.79),
    (15_274_915, 2.3),
    (15_538_827, 3.07),
    (15_752_489, 2.18),
    (16_146_267, 2.86),
    (17_666_333, 2.01),
    (18_085_863, 1.84),
    (18_988_207, 1.59),
    (19_932_148, 2.08),
    (19_932_703, 1.39),
    (19_933_612, 3.63),
];

/// Cores, and the speed-ups with access lists on blocks of 21 Mgas and on 50 of them joined.
const LISTED: [(u32, [f64; 2]); 3] = [(4, [3.50, 3.55]), (8, [4.34, 6.31]), (16, [4.49, 9.85])];
/// The transactions of the mainnet-like mix in 21 Mgas.
const SMALL_BLOCK: usize = 260;

fn traced(block: &Block, state: &dyn PreState) -> Result<BlockTrace> {
    let reports = Executor::serial().execute(block, state)?.transactions;
    let senders: Vec<_> = block.transactions.iter().map(|tx| tx.caller).collect();
    Ok(BlockTrace::new(&reports, &senders, 0))
}

/// A transfer to its own sender, as in pevm's benchmark.
fn plain_transfer() -> Result<BlockTrace> {
    let (caller, mut state) = (Address::repeat_byte(1), MemoryState::new());
    state.insert_balance(caller, U256::from(u64::MAX));
    let transfer = TxEnv {
        caller,
        kind: TxKind::Call(caller),
        value: U256::ONE,
        gas_limit: 21_000,
        gas_price: 1,
        ..TxEnv::default()
    };
    let block = Block {
        spec: RULES.spec,
        chain_id: RULES.chain_id,
        env: BlockEnv::default(),
        transactions: vec![transfer],
    };
    traced(&block, &state)
}

/// A block of `count` transactions like those of the sample, each with accounts and slots of its own.
fn independent(sample: &BlockTrace, count: usize) -> BlockTrace {
    let apart = |tx: &TxTrace| TxTrace {
        reads: Vec::new(),
        writes: Vec::new(),
        private_reads: tx.private_reads + tx.reads.len() as u32,
        private_writes: tx.private_writes + tx.writes.len() as u32,
        ..*tx
    };
    BlockTrace {
        transactions: sample.transactions.iter().cycle().take(count).map(apart).collect(),
        ..BlockTrace::default()
    }
}

fn timer(algorithm: &str) -> Result<BlockTimer> {
    // The published speed-ups, to which the costs are fitted, are pevm's.
    let state = StateModel { conflicts: Some(ConflictRule::Pevm), ..StateModel::default() };
    Ok(BlockTimer::with_state(&execution(IN_MEMORY, algorithm)?, &state)?)
}

/// The serial time of the blocks' transactions over their time on some cores.
fn speed_up(timer: &BlockTimer, blocks: &[BlockTrace], cores: u32) -> f64 {
    let serial_ps: u64 = blocks.iter().map(|block| block.work(timer.rates()).total_ps()).sum();
    serial_ps as f64
        / blocks.iter().map(|block| timer.time(block, cores).schedule.total_ps).sum::<u64>() as f64
}

fn geometric_mean(values: impl ExactSizeIterator<Item = f64>) -> f64 {
    let count = values.len() as f64;
    math::exp(values.map(math::ln).sum::<f64>() / count)
}

fn compare(_: Effort) -> Result<Finding> {
    let mut finding = Finding::default();
    let folder = std::env::var_os("LIGHTCONE_DATA").map(|data| Path::new(&data).join("blocks"));
    let Some(folder) = folder.filter(|folder| folder.is_dir()) else {
        finding.skipped = true;
        finding.notes.push("LIGHTCONE_DATA does not name a folder with `blocks/`.".to_owned());
        return Ok(finding);
    };
    let recorded = |name: &str| {
        let loaded = evm_block::read(folder.join(format!("{name}.json.gz")))?;
        traced(&loaded.block, &loaded.pre_state)
    };
    let mut row = |case: String, measured, published, sample: &str, evidence| {
        finding
            .rows
            .push(Row::new(case, measured, within(published, TOLERANCE), "x", sample).counts_as(evidence));
    };
    let block_stm = timer("BlockStm")?;
    for (kind, sample, count, role, [pevm, grevm]) in [
        ("plain transfers", plain_transfer()?, 47_620, "fitted", [2.82, 2.81]),
        ("token transfers", recorded("synth_erc20_indep")?, 37_123, "fitted", [4.05, 5.06]),
        ("swaps", recorded("synth_univ3_indep")?, 6_413, "predicted", [22.1, 8.68]),
    ] {
        let (gain, sample) =
            (speed_up(&block_stm, &[independent(&sample, count)], 32), "1 Ggas without conflicts, 32 cores");
        row(format!("{role}: pevm, {kind}"), gain, pevm, sample, Evidence::Other);
        row(format!("predicted: grevm, {kind}"), gain, grevm, sample, Evidence::Other);
    }
    let gain = speed_up(&block_stm, &[recorded("synth_univ3_onepool")?], 32);
    row("predicted: pevm, swaps in one pool".to_owned(), gain, 0.71, "400 swaps, 32 cores", Evidence::Other);
    for (first, role) in ["fitted", "predicted"].into_iter().enumerate() {
        let (blocks, mut gains) = (MAINNET[first..].iter().step_by(2), Vec::new());
        for (number, published) in blocks.clone() {
            let gain = speed_up(&block_stm, &[recorded(&number.to_string())?], 12);
            row(format!("{role}: pevm, block {number}"), gain, *published, "12 cores", Evidence::BesideFit);
            gains.push(gain);
        }
        let sample = format!("{} blocks, 12 cores", gains.len());
        let published = geometric_mean(blocks.map(|(_, published)| *published));
        row(
            format!("{role}: pevm, geometric mean of the {}", ["blocks", "other blocks"][first]),
            geometric_mean(gains.into_iter()),
            published,
            &sample,
            Evidence::BesideFit,
        );
    }
    // With access lists, conflicts do not matter.
    let (mix, listed) = (Mix::new()?, timer("AccessList")?);
    let large = traced(&mix.block(1, 50 * SMALL_BLOCK as u64), &mix.genesis)?;
    let part = |transactions: &[TxTrace]| BlockTrace {
        transactions: transactions.to_vec(),
        ..BlockTrace::default()
    };
    let small = large.transactions.chunks(SMALL_BLOCK).map(part).collect();
    for (at, (gas, blocks)) in [("21 Mgas", small), ("1,053 Mgas", vec![large])].into_iter().enumerate() {
        for (cores, published) in LISTED {
            let case = format!("predicted: access lists, {gas}, {cores} cores");
            row(
                case,
                speed_up(&listed, &blocks, cores),
                published[at],
                "13,000 transactions of the mainnet-like mix",
                Evidence::Other,
            );
        }
    }
    Ok(finding)
}
