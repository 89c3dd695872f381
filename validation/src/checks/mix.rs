//! The mainnet-like mix against recorded blocks.

use crate::check::{Check, Effort, Expected, Finding, Row};
use anyhow::{Context, Result};
use parallel_evm::{Block, BlockEnv, Executor, PreState, TxEnv, TxKind as To, evm_block};
use sim_core::{Changes, Library, Resources, Scenario, Simulation};
use sim_engine::chain::{transaction, wire};
use sim_engine::execution::block_time::BlockTimer;
use sim_engine::execution::builder::{BlockExecutor, ExecutionCache};
use sim_engine::execution::state::WorldState;
use sim_engine::workload::economy::WorkloadContracts;
use sim_model::execution::params::ExecutionPlan;
use sim_model::execution::profile;
use sim_model::kernel::random::{Purpose, draw, uniform_below};
use sim_model::model::ChainModel;
use sim_model::workload::economy::RULES;
use sim_model::workload::params::{BlocksPlan, FillPlan, TxKind, WorkloadPlan};
use std::path::Path;
use std::sync::Arc;

/// The mix against blocks that it was not fitted to.
pub const MAINNET: Check = Check {
    name: "workload-mainnet",
    family: "execution",
    question: "Does the mainnet-like mix have the gas, sizes, execution time and parallelism of recorded blocks?",
    expected: "as in the recorded blocks since 2024, in totals over blocks of the same gas. In the order of their numbers, the mix was \
               fitted to every other block, beginning with the first; the rows compare it with the others",
    source: "mainnet blocks of 2024 and 2026, see CONTRIBUTING.md",
    tolerance: "25 % of the recorded blocks' value in every row",
    understood_miss: Some(
        "with access lists on 16 cores, a small block takes as long as its longest transaction, and the two halves of the recorded \
         blocks differ twofold in that",
    ),
    run: compare,
};

/// The first block of 2024.
const FIRST_NUMBER: u64 = 18_908_895;
/// Generated blocks for each recorded one.
const REPLICATIONS: u64 = 6;
/// Cost profiles, and the parallel algorithms with their cores.
const PROFILES: [&str; 2] = ["revm43-memory-2026", "disk-2026"];
const PARALLEL: [(&str, u32); 4] = [("BlockStm", 4), ("BlockStm", 16), ("AccessList", 4), ("AccessList", 16)];

/// The first chain of `ideal-ethereum` with the mix and these `path=value` changes.
pub(super) fn chain(set: &[String]) -> Result<ChainModel> {
    let text =
        r#"(version: 2, base: "ideal-ethereum", workload: Users(mix: { "mainnet": 1 }, accounts: 20000))"#;
    let changes = Changes { set: set.to_vec(), ..Changes::default() };
    Ok(Scenario::parse(text, Path::new("mix.ron"), &Library::default(), &changes)?.base.chains.remove(0))
}

/// How that chain executes with an algorithm, at the costs of a profile's base.
pub(super) fn execution(base: &str, algorithm: &str) -> Result<ExecutionPlan> {
    let profile = profile::base(base).context("a built-in table of costs")?;
    Ok(ExecutionPlan { profile, ..chain(&[format!("execution.algorithm={algorithm}")])?.execution })
}

/// Blocks of the mix.
pub(super) struct Mix {
    kind: TxKind,
    economy: WorkloadContracts,
    pub genesis: WorldState,
}

impl Mix {
    pub fn new() -> Result<Self> {
        Self::of(TxKind::Mainnet, &[])
    }

    /// The same for another kind of transaction, with changes to the scenario.
    pub fn of(kind: TxKind, set: &[String]) -> Result<Self> {
        let (economy, genesis) =
            WorkloadContracts::new(chain(set)?.workload.users().context("it has users")?)?;
        Ok(Self { kind, economy, genesis })
    }

    /// A block of this many transactions, each from another sender.
    pub fn block(&self, seed: u64, transactions: u64) -> Block {
        let users = u64::from(self.economy.people());
        let first = uniform_below(draw(seed, Purpose::STATISTICS, 0, 0), users);
        let transaction = |n: u64| {
            let other = uniform_below(draw(seed, Purpose::STATISTICS, 3, n), users) as u32;
            let other = if self.kind == TxKind::Mainnet { 0 } else { other };
            let call = self.economy.call(self.kind, 0, other, draw(seed, Purpose::STATISTICS, 1, n));
            TxEnv {
                tx_type: 2,
                caller: self.economy.person(((first + n) % users) as u32),
                gas_limit: call.gas_limit,
                gas_price: 2_000_000_000 + u128::from(draw(seed, Purpose::STATISTICS, 2, n) >> 32),
                gas_priority_fee: Some(1_000_000_000),
                kind: To::Call(call.to),
                value: call.value,
                data: call.input,
                chain_id: Some(RULES.chain_id),
                ..TxEnv::default()
            }
        };
        let env = BlockEnv { gas_limit: 1 << 40, ..BlockEnv::default() };
        Block {
            spec: RULES.spec,
            chain_id: RULES.chain_id,
            env,
            transactions: (0..transactions).map(transaction).collect(),
        }
    }

    /// The shortest block whose gas limits add up to `gas`, which is a little more than it uses.
    fn block_of_gas(&self, seed: u64, gas: u64) -> Block {
        let (mut block, mut sum) = (self.block(seed, gas / 21_000 + 1), 0);
        block.transactions.retain(|tx| {
            let has_room = sum < gas;
            sum += tx.gas_limit;
            has_room
        });
        block
    }
}

/// Name, value and unit.
type Figure = (String, f64, &'static str);

/// Sums over blocks.
#[derive(Default)]
struct Totals {
    transactions: f64,
    gas: f64,
    wire_bytes: f64,
    list_bytes: f64,
    /// By profile: the serial time, and then that of each of [`PARALLEL`], ps.
    times_ps: [[f64; 5]; 2],
}

impl Totals {
    fn add(
        &mut self,
        block: &Block,
        state: &dyn PreState,
        lengths: &[u32],
        timers: &[Vec<(BlockTimer, u32)>],
    ) -> Result<()> {
        let executor =
            BlockExecutor::new(Executor::serial(), Arc::new(ExecutionCache::new(0))).with_access_lists(true);
        let executed = executor.execute_apart(block, state)?;
        let mut bytes = Vec::new();
        block.transactions.iter().zip(lengths).for_each(|(tx, len)| wire::recorded(tx, *len, &mut bytes));
        self.transactions += block.transactions.len() as f64;
        self.gas += executed.output.gas_used as f64;
        self.wire_bytes += wire::compressed_len(&bytes) as f64;
        self.list_bytes += executor.access_list_bytes(&executed) as f64;
        for (sum, (timer, cores)) in self.times_ps.as_flattened_mut().iter_mut().zip(timers.iter().flatten())
        {
            *sum += timer.time(&executed.trace, *cores).total_ps() as f64;
        }
        Ok(())
    }

    fn figures(&self) -> Vec<Figure> {
        let mut figures = vec![
            ("gas per transaction".to_owned(), self.gas / self.transactions, "gas"),
            ("compressed size".to_owned(), 1e6 * self.wire_bytes / self.gas, "B/Mgas"),
            ("block-level access list".to_owned(), 1e6 * self.list_bytes / self.gas, "B/Mgas"),
        ];
        for (profile, [serial_ps, parallel_ps @ ..]) in PROFILES.iter().zip(self.times_ps) {
            figures.push((format!("{profile}: serial"), 1e6 * self.gas / serial_ps, "Mgas/s"));
            let speed_up = |((algorithm, cores), ps)| {
                (format!("{profile}: {algorithm}, {cores} cores"), serial_ps / ps, "x")
            };
            figures.extend(PARALLEL.into_iter().zip(parallel_ps).map(speed_up));
        }
        figures
    }
}

/// Block-STM's speed-ups in memory on a block of 200 Mgas.
fn large_speed_ups(workload: WorkloadPlan) -> Result<Vec<Figure>> {
    let text = r#"(version: 2, base: "hotstuff", host: None, run: (blocks: 1, warm_up: 0), nodes: (count: 20), chain: (gas_limit: "200 Mgas"),
        network: (topology: FullMesh), execution: (algorithm: BlockStm))"#;
    let mut model =
        Scenario::parse(text, Path::new("large.ron"), &Library::default(), &Changes::default())?.base;
    model.chains[0].workload = workload;
    model.chains[0].execution.profile =
        profile::base(profile::IN_MEMORY).context("a built-in table of costs")?;
    let resources = Resources::default();
    let speed_up = |cores: u32| {
        model.chains[0].execution.cores = Some(cores);
        let mut simulation = Simulation::with_resources(model.clone(), &resources)?;
        simulation.run()?;
        let record = simulation.finish();
        let times = &record.blocks.first().context("there is a block")?.execution;
        Ok((
            format!("200 Mgas: BlockStm, {cores} cores"),
            times.serial_ns as f64 / times.scheduled_ns as f64,
            "x",
        ))
    };
    [4, 16].into_iter().map(speed_up).collect()
}

fn compare(_: Effort) -> Result<Finding> {
    let mut finding = Finding::default();
    let folders = std::env::var_os("LIGHTCONE_DATA")
        .map(|data| ["blocks", "blocks-2026"].map(|name| Path::new(&data).join(name)));
    let Some(folders) = folders.filter(|folders| folders.iter().all(|folder| folder.is_dir())) else {
        finding.skipped = true;
        finding
            .notes
            .push("LIGHTCONE_DATA does not name a folder with `blocks/` and `blocks-2026/`.".to_owned());
        return Ok(finding);
    };
    let number = |file: &Path| file.file_name()?.to_str()?.split('.').next()?.parse::<u64>().ok();
    let mut blocks = Vec::new();
    for file in folders.into_iter().map(evm_block::list).collect::<Result<Vec<_>, _>>()?.into_iter().flatten()
    {
        if number(&file).is_some_and(|number| number >= FIRST_NUMBER) {
            blocks.extend(
                Some((evm_block::read(&file)?, file))
                    .filter(|(loaded, _)| !loaded.block.transactions.is_empty()),
            );
        }
    }
    blocks.sort_by_key(|(loaded, _)| loaded.block.env.number);
    let timer = |profile: &str, (algorithm, cores): (&str, u32)| {
        Ok((BlockTimer::new(&execution(profile, algorithm)?)?, cores))
    };
    let of_profile =
        |profile: &&str| [("Serial", 1)].into_iter().chain(PARALLEL).map(|on| timer(profile, on)).collect();
    let timers = PROFILES.iter().map(of_profile).collect::<Result<Vec<_>>>()?;
    let (mix, mut recorded, mut generated) = (Mix::new()?, Totals::default(), Totals::default());
    let held_out: Vec<_> = blocks.iter().skip(1).step_by(2).collect();
    for ((loaded, _), seed) in held_out.iter().zip((0..).step_by(REPLICATIONS as usize)) {
        let before = recorded.gas;
        recorded.add(&loaded.block, &loaded.pre_state, &loaded.transaction_sizes_bytes, &timers)?;
        for seed in seed..seed + REPLICATIONS {
            let block = mix.block_of_gas(seed, (recorded.gas - before) as u64);
            let length = |tx| transaction::encoded_len(tx).map(|len| len as u32);
            let lengths = block
                .transactions
                .iter()
                .map(length)
                .collect::<Option<Vec<_>>>()
                .context("they can be encoded")?;
            generated.add(&block, &mix.genesis, &lengths, &timers)?;
        }
    }
    let files = held_out.iter().map(|(_, file)| file.to_string_lossy().into_owned()).collect();
    let [fused, filled] = [WorkloadPlan::Fused(BlocksPlan { files }), WorkloadPlan::Fill(FillPlan::Mainnet)]
        .map(large_speed_ups);
    let sample = format!("{} recorded blocks", held_out.len());
    let (measured, expected) =
        ([generated.figures(), filled?].concat(), [recorded.figures(), fused?].concat());
    for ((case, measured, unit), (_, value, _)) in measured.into_iter().zip(expected) {
        finding.rows.push(Row::new(
            case,
            measured,
            Expected::Near { value, tolerance: value / 4.0 },
            unit,
            &sample,
        ));
    }
    Ok(finding)
}
