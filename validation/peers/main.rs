//! The same floods on Lightcone, SimGrid, `commonware-p2p` and the packet-level reference: the table of `validation/report/other-simulators.md`.
//! `.ci/peers` builds the programs and runs this one.
//!
//! Every run is a process of its own. The other simulators' programs read a file of integers:
//!
//! ```text
//! NODES MESSAGES WIRE_BYTES INTERVAL_NS
//! UP_BPS DOWN_BPS DEGREE NEIGHBOUR LATENCY_NS ...    one line per node
//! PUBLISHER ...                                      one per message
//! ```
//!
//! A run prints the CPU time that it took to build the network and simulate it, in microseconds. One line per message
//! follows, with the time from publication to arrival at each node, in nanoseconds.

mod floods;
mod simulators;

use anyhow::{Context, Result, ensure};
use clap::Parser;
use floods::{CLOSED_FORMS, FLOODS, Flood};
use sim_report::inference::t_quantile;
use simulators::{Programs, Run, Simulator};
use std::path::Path;
use validation::reference::percentiles_ms;
use validation::stats::independent;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Seeds count from here. The model of congestion control was fitted on lower ones.
const FIRST_SEED: u64 = 1_001;

/// Compares the accuracy and speed of simulators on the same floods
#[derive(Parser)]
struct Args {
    #[command(flatten)]
    programs: Programs,
    /// Number of seeds per flood
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(2..))]
    seeds: u64,
    /// Check the closed forms and stop
    #[arg(long)]
    check: bool,
    /// Perform one run in this process
    #[arg(long, hide = true, requires = "flood")]
    run: Option<Simulator>,
    /// The name of that run's flood
    #[arg(long, hide = true)]
    flood: Option<String>,
    /// That run's seed
    #[arg(long, hide = true, default_value_t = FIRST_SEED)]
    seed: u64,
}

/// Fails if a simulator misses a closed form, because its set-up is then wrong.
fn check(programs: &Programs, input: &Path) -> Result<()> {
    for (flood, bottleneck_bps) in &CLOSED_FORMS {
        flood.write(FIRST_SEED, input)?;
        let expected_ns = flood.transfer_ns(*bottleneck_bps);
        eprintln!("{}: {:.1} ms expected", flood.name, expected_ns / 1e6);
        for simulator in Simulator::ALL.into_iter().filter(|simulator| programs.has(*simulator)) {
            let run = programs.run(simulator, flood, FIRST_SEED, input)?;
            let run = run.with_context(|| format!("{simulator} was cut off"))?;
            let last_ns: Vec<_> = run.measured().iter().flat_map(|times| times.iter().max()).collect();
            let error =
                last_ns.iter().copied().sum::<u64>() as f64 / last_ns.len() as f64 / expected_ns - 1.0;
            eprintln!("  {:+6.2} %  {simulator}", error * 100.0);
            ensure!(
                error.abs() <= simulator.tolerance(),
                "{simulator} misses the closed form: {}",
                flood.name
            );
        }
    }
    Ok(())
}

/// One run per seed, or the reason why there are none.
type Runs = Result<Vec<Run>, String>;

fn measure(args: &Args, flood: &Flood, input: &Path) -> Result<[Runs; Simulator::ALL.len()]> {
    let mut all = Simulator::ALL.map(|simulator| {
        if args.programs.has(simulator) { Ok(Vec::new()) } else { Err("skipped: not installed".to_owned()) }
    });
    // The simulators take turns, so that a change in the machine's load affects all of them.
    for seed in FIRST_SEED..FIRST_SEED + args.seeds {
        flood.write(seed, input)?;
        for (simulator, result) in Simulator::ALL.into_iter().zip(&mut all) {
            let Ok(runs) = result else { continue };
            match args.programs.run(simulator, flood, seed, input)? {
                Some(run) => runs.push(run),
                None => *result = Err(format!("cut off at {} s", args.programs.limit_s)),
            }
        }
    }
    Ok(all)
}

/// The median and the p95 of a run's measured arrival times.
fn arrival_ms(run: &Run) -> [f64; 2] {
    percentiles_ms(run.measured().concat())
}

/// The mean relative errors of both percentiles, with their 95 % confidence intervals.
fn errors(runs: &[Run], reference: &[Run]) -> [String; 2] {
    [0, 1].map(|percentile| {
        let error = |(run, reference)| arrival_ms(run)[percentile] / arrival_ms(reference)[percentile] - 1.0;
        let estimate = independent(&runs.iter().zip(reference).map(error).collect::<Vec<_>>());
        let half_width = t_quantile(0.975, runs.len() as f64 - 1.0) * estimate.error;
        format!("{:+.0} ± {:.0} %", estimate.mean * 100.0, half_width * 100.0)
    })
}

fn mean_arrivals(runs: &[Run]) -> [String; 2] {
    [0, 1].map(|percentile| {
        let sum_ms: f64 = runs.iter().map(|run| arrival_ms(run)[percentile]).sum();
        format!("{:.0} ms", sum_ms / runs.len() as f64)
    })
}

fn median_cpu_ms(runs: &[Run]) -> f64 {
    let mut times_us: Vec<_> = runs.iter().map(|run| run.cpu_us).collect();
    times_us.sort_unstable();
    (times_us[(runs.len() - 1) / 2] + times_us[runs.len() / 2]) as f64 / 2e3
}

/// At least two significant digits.
fn rounded(value: f64) -> String {
    let decimals = usize::from(value < 10.0) + usize::from(value < 1.0);
    format!("{value:.decimals$}")
}

fn print_rows(flood: &Flood, all: &[Runs]) {
    let runs_of = |simulator: Simulator| all[simulator as usize].as_deref();
    for simulator in Simulator::ALL {
        let name = if simulator == Simulator::ALL[0] { flood.name } else { "" };
        let cells = match runs_of(simulator) {
            Ok(runs) => {
                let [p50, p95] = match runs_of(Simulator::Reference) {
                    Ok(reference) if simulator != Simulator::Reference => errors(runs, reference),
                    _ => mean_arrivals(runs),
                };
                let cpu_ms = median_cpu_ms(runs);
                let ratio = runs_of(Simulator::Lightcone)
                    .map(|baseline| rounded(cpu_ms / median_cpu_ms(baseline)) + "x");
                format!("{p50} | {p95} | {} ms | {}", rounded(cpu_ms), ratio.unwrap_or_default())
            }
            Err(reason) => format!(" |  | {reason} | "),
        };
        println!("| {name} | {simulator} | {cells} |");
    }
}

fn main() -> Result<()> {
    let args = Args::parse();
    if let (Some(simulator), Some(name)) = (args.run, &args.flood) {
        print!("{}", simulator.run_here(Flood::named(name)?, args.seed)?);
        return Ok(());
    }
    let folder = tempfile::tempdir()?;
    let input = &folder.path().join("flood");
    check(&args.programs, input)?;
    if args.check {
        return Ok(());
    }
    println!(
        "| flood | simulator | p50 | p95 | CPU time | relative to Lightcone |\n|---|---|--:|--:|--:|--:|"
    );
    for flood in &FLOODS {
        print_rows(flood, &measure(&args, flood, input)?);
    }
    Ok(())
}
