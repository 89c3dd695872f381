//! Measures plain revm, the serial engine and the parallel engine at several thread counts on block files, interleaved in one
//! process. Prints a Markdown table with the bounds that each block's dependencies set, and a table of these dependencies.
//!
//! `cargo run --release -p parallel-evm --example compare -- [--repeat R] [--threads 1,2] [--reports] FILE...`
//!
//! Times are medians of R repetitions (default 15); every variant runs once per repetition, so that background load affects all
//! equally. Reading files and building pre-states is not measured. "At once" is the machine's parallel capacity: how many serial
//! executions two threads complete in the time that one thread needs for one.
//! `--passes P` goes through all files P times: a shared host can be slow for longer than one block's repetitions take.
//! `--least` takes the minimum instead of the median: more robust under background load, but optimistic.
//! "Listed" is the speed-up over the serial engine on the most threads when the block's access list is known, decoding it
//! included.
//! `--forced` disables the serial shortcut, to show the parallel engine's cost on one thread and on small blocks.
//! `--gigagas` adds three synthetic blocks of 1 Ggas: transfers, ERC-20 transfers and swaps. Files are then optional.
//! `--details` prints what the threads did to standard error.

#[path = "../benches/support/gigagas.rs"]
mod gigagas;
#[path = "../tests/it/support/plain.rs"]
mod plain;

use gigagas::Case;
use parallel_evm::{BlockAccessList, Dependencies, Executor, MemoryState, access_list, evm_block, is_small};
use plain::Pre;
use revm::{Context, ExecuteCommitEvm, MainBuilder, MainContext, context::CfgEnv, database::CacheDB};
use std::{
    hint::black_box,
    num::NonZeroUsize,
    sync::Barrier,
    time::{Duration, Instant},
};

/// As in `lightcone`; plain revm is measured with it too.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() {
    let mut arguments = std::env::args().skip(1);
    let (mut files, mut repeat, mut threads, mut reports) = (Vec::new(), 15, vec![1, 2], false);
    let (mut least, mut details, mut forced) = (false, false, false);
    let (mut passes, mut with_gigagas) = (1, false);
    while let Some(argument) = arguments.next() {
        let mut number = || arguments.next().expect("a value after the option");
        match argument.as_str() {
            "--repeat" => repeat = number().parse().expect("a number of repetitions"),
            "--passes" => passes = number().parse().expect("a number of passes"),
            "--threads" => {
                threads = number().split(',').map(|n| n.parse().expect("numbers of threads")).collect();
            }
            "--reports" => reports = true,
            "--least" => least = true,
            "--details" => details = true,
            "--forced" => forced = true,
            "--gigagas" => with_gigagas = true,
            _ => files.push(argument),
        }
    }
    let kind = if least { "least" } else { "medians" };
    println!("{}; {passes} x {repeat} repetitions, {kind}\n", machine());
    let heads: Vec<_> =
        threads.iter().map(|n| format!(" {n} thr. | over revm | bound | of it | aborts |")).collect();
    println!(
        "| block | txs | Mgas | plain revm ms | serial ms | serial/plain | at once |{} listed |",
        heads.concat()
    );
    println!("|---|--:|--:|--:|--:|--:|--:|{}--:|", "--:|--:|--:|--:|--:|".repeat(threads.len()));
    let speed = vec![Vec::new(); threads.len()];
    let mut sums = Sums {
        overhead: Vec::new(),
        at_once: Vec::new(),
        speed,
        listed: Vec::new(),
        dependencies: Vec::new(),
    };
    let options = Options { repeat, threads: &threads, reports, least, details, forced };
    let read = files.iter().map(|file| evm_block::read(file).unwrap_or_else(|error| panic!("{error}")));
    let blocks = read.filter(|loaded| !loaded.block.transactions.is_empty());
    let recorded =
        blocks.map(|loaded| Case { name: loaded.name, block: loaded.block, state: loaded.pre_state });
    let cases = recorded.chain(with_gigagas.then(gigagas::cases).into_iter().flatten());
    let mut blocks: Vec<_> = cases.map(|case| Measured::new(case, threads.len())).collect();
    for _ in 0..passes {
        blocks.iter_mut().for_each(|measured| measure(measured, &options));
    }
    blocks.into_iter().for_each(|measured| report(measured, &options, &mut sums));
    summary(&threads, &sums);
}

type Pick = fn(&Speed) -> bool;

fn summary(threads: &[usize], sums: &Sums) {
    println!("\nserial / plain revm, geometric mean: {:.3}", mean(sums.overhead.iter().copied()));
    println!(
        "serial executions at once on two threads, of blocks that run in parallel: {:.3}",
        mean(sums.at_once.iter().copied())
    );
    for (n, speed) in threads.iter().zip(&sums.speed) {
        println!("{n} threads, geometric means and the worst:");
        let picks: [(&str, Pick); 3] = [
            ("all blocks", |_| true),
            ("above 2 Mgas", |speed| speed.large),
            ("of these executed in parallel", |speed| speed.large && speed.parallel),
        ];
        for (name, pick) in picks {
            let picked = || speed.iter().filter(|speed| pick(speed));
            println!(
                "  {name} ({}): {:.3} over serial, {:.3} over plain revm, bound {:.3}, of the bound {:.3}, worst {:.3}",
                picked().count(),
                mean(picked().map(|speed| speed.speed_up)),
                mean(picked().map(|speed| speed.over_plain)),
                mean(picked().map(|speed| speed.bound)),
                mean(picked().map(|speed| speed.speed_up / speed.bound)),
                picked().map(|speed| speed.speed_up).fold(f64::INFINITY, f64::min),
            );
        }
    }
    let large = || sums.listed.iter().filter(|gain| gain.large);
    println!(
        "with an access list, decoding included, over serial: all {:.3}, above 2 Mgas {:.3}, of these executed in parallel \
         without one {:.3}, worst {:.3}",
        mean(sums.listed.iter().map(|gain| gain.speed_up)),
        mean(large().map(|gain| gain.speed_up)),
        mean(large().filter(|gain| gain.parallel).map(|gain| gain.speed_up)),
        large().map(|gain| gain.speed_up).fold(f64::INFINITY, f64::min),
    );
    println!(
        "\nDependencies by whole accounts, then by fine conflicts: transactions with one (%), longest chain,"
    );
    println!("and what the critical path would allow on any number of cores, by time and by gas.\n");
    println!(
        "| block | % | chain | by time | by gas | % | chain | by time | by gas |\n|---|{}",
        "--:|".repeat(8)
    );
    sums.dependencies.iter().for_each(|row| println!("{row}"));
}

/// Describes the host machine.
fn machine() -> String {
    let cores = std::thread::available_parallelism().map_or(0, NonZeroUsize::get);
    let info = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = info.lines().find(|line| line.starts_with("model name"));
    let model = model.and_then(|line| line.split(": ").nth(1)).unwrap_or("unknown processor");
    let load = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    let load = load.split(' ').next().unwrap_or_default().to_owned();
    format!("{cores} cores of {model}, load average {load} when it began")
}

struct Options<'o> {
    repeat: usize,
    threads: &'o [usize],
    reports: bool,
    least: bool,
    details: bool,
    forced: bool,
}

struct Sums {
    overhead: Vec<f64>,
    at_once: Vec<f64>,
    speed: Vec<Vec<Speed>>,
    listed: Vec<ListedGain>,
    /// Rows of the table of dependencies.
    dependencies: Vec<String>,
}

#[derive(Clone)]
struct Speed {
    speed_up: f64,
    over_plain: f64,
    bound: f64,
    parallel: bool,
    large: bool,
}

fn mean(values: impl Iterator<Item = f64>) -> f64 {
    let logs: Vec<f64> = values.map(f64::ln).collect();
    (logs.iter().sum::<f64>() / logs.len() as f64).exp()
}

impl Options<'_> {
    /// The median or minimum of the times, in milliseconds.
    fn middle(&self, mut times: Vec<Duration>) -> f64 {
        times.sort_unstable();
        times[if self.least { 0 } else { times.len() / 2 }].as_secs_f64() * 1e3
    }
}

/// A block's speed-up over the serial engine with an access list.
struct ListedGain {
    speed_up: f64,
    large: bool,
    /// Whether it is executed in parallel without a list too.
    parallel: bool,
}

/// A block and its measured times.
struct Measured {
    case: Case,
    /// Its access list.
    encoded: Vec<u8>,
    /// By variant: plain revm, serial, each number of threads, at once, listed.
    times: Vec<Vec<Duration>>,
    /// By transaction.
    durations: Vec<Vec<Duration>>,
    /// By number of threads.
    aborts: Vec<u64>,
}

impl Measured {
    fn new(case: Case, thread_counts: usize) -> Self {
        Self {
            encoded: access_list(&case.block, &case.state).expect("a valid block"),
            times: vec![Vec::new(); 4 + thread_counts],
            durations: vec![Vec::new(); case.block.transactions.len()],
            aborts: vec![0; thread_counts],
            case,
        }
    }
}

fn measure(measured: &mut Measured, options: &Options<'_>) {
    let Options { repeat, threads, reports, .. } = *options;
    let Measured { case, encoded, times, durations, aborts } = measured;
    let (block, state) = (&case.block, &case.state);
    let serial = Executor::serial().with_reports(reports);
    let parallel: Vec<_> = threads
        .iter()
        .map(|n| Executor::parallel(NonZeroUsize::new(*n).expect("not zero")).with_reports(reports))
        .map(|executor| executor.with_small_blocks_serial(!options.forced))
        .collect();
    let most = NonZeroUsize::new(threads.iter().copied().max().unwrap_or(1)).expect("not zero");
    let listed = Executor::parallel(most).with_reports(reports);
    for round in 0..=repeat {
        let mut took = Vec::new();
        let started = Instant::now();
        black_box(plain_revm(block, state));
        took.push(started.elapsed());
        for (at, executor) in std::iter::once(&serial).chain(&parallel).enumerate() {
            let started = Instant::now();
            let output = black_box(executor.execute(block, state).expect("a valid block"));
            took.push(started.elapsed());
            if at > 0 && options.details && round == repeat {
                eprintln!("{}: {:?}", case.name, output.diagnostics);
            }
            if at > 0 && round > 0 {
                aborts[at - 1] += output.diagnostics.aborts;
            }
        }
        took.push(at_once(&serial, block, state));
        let started = Instant::now();
        listed.announce(block);
        let list = BlockAccessList::decode(encoded).expect("a list");
        let decoded = started.elapsed();
        let output = listed.execute_listed(block, state, &list).expect("a right list");
        took.push(started.elapsed());
        if options.details && round == repeat {
            eprintln!("{} listed, decoded in {decoded:?}: {:?}", case.name, output.diagnostics);
        }
        black_box(output);
        let timed = serial.with_timing(true).execute(block, state).expect("a valid block");
        // The first round warms up.
        if round > 0 {
            times.iter_mut().zip(took).for_each(|(times, took)| times.push(took));
            durations.iter_mut().zip(timed.diagnostics.durations).for_each(|(all, took)| all.push(took));
        }
    }
}

/// Prints a block's row and adds it to the sums.
fn report(measured: Measured, options: &Options<'_>, sums: &mut Sums) {
    let Measured { case, times, durations, aborts, .. } = measured;
    let (block, state) = (&case.block, &case.state);
    let (threads, rounds) = (options.threads, times[0].len());
    let output = Executor::serial().execute(block, state).expect("a valid block");
    let conflicts = output.conflicts(block, state).expect("a state that answers");
    let costs: Vec<u64> = durations.into_iter().map(|all| (options.middle(all) * 1e6) as u64).collect();
    let times: Vec<f64> = times.into_iter().map(|all| options.middle(all)).collect();
    let at_once = 2.0 * times[1] / times[2 + threads.len()];
    let mut row = format!(
        "| {} | {} | {:.2} | {:.3} | {:.3} | {:.3} | {at_once:.2} |",
        case.name,
        block.transactions.len(),
        output.gas_used as f64 / 1e6,
        times[0],
        times[1],
        times[1] / times[0]
    );
    sums.overhead.push(times[1] / times[0]);
    if !is_small(block) {
        sums.at_once.push(at_once);
    }
    for (at, n) in threads.iter().enumerate() {
        let total: u64 = costs.iter().sum();
        let bound = total as f64 / conflicts.fine.optimistic_replay(&costs, *n).max(1) as f64;
        let speed_up = times[1] / times[2 + at];
        let over_plain = times[0] / times[2 + at];
        let by_rule = !options.forced && (*n == 1 || is_small(block));
        let mark = if by_rule { "*" } else { "" };
        row += &format!(
            " {speed_up:.2}{mark} | {over_plain:.2} | {bound:.2} | {:.2} | {:.1} |",
            speed_up / bound,
            aborts[at] as f64 / rounds as f64
        );
        let large = output.gas_used > 2_000_000;
        sums.speed[at].push(Speed { speed_up, over_plain, bound, parallel: !by_rule, large });
    }
    let speed_up = times[1] / times[3 + threads.len()];
    row += &format!(" {speed_up:.2} |");
    sums.listed.push(ListedGain { speed_up, large: output.gas_used > 2_000_000, parallel: !is_small(block) });
    println!("{row}");
    let gas: Vec<u64> = output.receipts.iter().map(|receipt| receipt.gas_used).collect();
    let cells = |dependencies: &Dependencies| {
        let share = |costs: &[u64]| {
            costs.iter().sum::<u64>() as f64 / dependencies.critical_path(costs).max(1) as f64
        };
        let dependent = 100 * dependencies.dependent() / gas.len();
        format!(
            " {dependent} | {} | {:.2} | {:.2} |",
            dependencies.longest_chain(),
            share(&costs),
            share(&gas)
        )
    };
    let (coarse, fine) = (cells(&conflicts.coarse), cells(&conflicts.fine));
    sums.dependencies.push(format!("| {} |{coarse}{fine}", case.name));
}

/// The time in which two threads execute the block serially, each by itself.
fn at_once(serial: &Executor, block: &parallel_evm::Block, state: &MemoryState) -> Duration {
    let together = Barrier::new(2);
    let alone = || {
        together.wait();
        let started = Instant::now();
        black_box(serial.execute(block, state).expect("a valid block"));
        started.elapsed()
    };
    std::thread::scope(|scope| {
        let other = scope.spawn(alone);
        let elapsed = alone();
        elapsed.max(other.join().expect("no panic"))
    })
}

/// Unmodified revm, with its own handler and database over the same state. Every transaction is committed.
fn plain_revm(block: &parallel_evm::Block, state: &MemoryState) -> u64 {
    let mut cfg = CfgEnv::new_with_spec(block.spec);
    cfg.chain_id = block.chain_id;
    let mut evm = Context::mainnet()
        .with_db(CacheDB::new(Pre(state)))
        .with_cfg(cfg)
        .with_block(block.env.clone())
        .build_mainnet();
    let transactions = block.transactions.iter();
    transactions.map(|tx| evm.transact_commit(tx.clone()).expect("a valid block").tx_gas_used()).sum()
}
