//! The arguments as typed.

mod compare;
mod cores;
mod find;
mod sensitivity;
mod sweep;

use crate::shell::quoted;
use crate::task::{CalibrateTask, CheckTask, ExecTask, ImportTask, RunTask, Task, VirtualCoresTask};
use crate::terminal;
use clap::builder::PossibleValuesParser;
use clap::error::{ContextKind, ContextValue};
use clap::{Args, CommandFactory, Parser, Subcommand, ValueEnum};
use compare::{CompareArgs, DiffArgs};
use cores::Cores;
use find::FindArgs;
use sensitivity::SensitivityArgs;
use sim_core::scenario::describe::Notation;
use sim_core::scenario::limits::REPLICATIONS_MAX;
use sim_core::scenario::{Changes, shipped};
use sim_core::sweep::replicated::Probing;
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;
use sweep::SweepCommand;

/// Lightcone: what limits a blockchain, its wires or its virtual machine?
#[derive(Debug, Parser)]
#[command(name = "lightcone", bin_name = "lightcone", version, arg_required_else_help = true)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run a scenario and its arms; ends with the answer and a report
    Run(RunArgs),
    /// Check a scenario file: what was understood, warnings, and what it will cost
    Check(CheckArgs),
    /// Write a scenario to start from: a short commented one, or a copy of one that comes with lightcone
    New {
        /// File to write; printed if absent. Never overwritten.
        file: Option<PathBuf>,
        /// Copy this scenario or sweep; `lightcone list` has the names [default: the commented one]
        #[arg(long, value_name = "NAME")]
        from: Option<String>,
    },
    /// Explain a field of a scenario (its form, default, bounds and source) or a metric
    Explain {
        /// Path or name of a field, such as `network.gossip` or `attest_by`, or of a metric; `metrics` lists the metrics;
        /// `keys` lists all fields; an overview if absent
        key: Option<String>,
    },
    /// Print the JSON Schema of scenario files, for editors
    Schema,
    /// List the scenarios and sweeps that come with lightcone, those of a folder, and what a scenario can name
    List {
        /// Folder with scenario files [default: ./scenarios]
        #[arg(long)]
        dir: Option<PathBuf>,
    },
    /// Find how far a value can go: the greatest or least with which some conditions hold, and what stops it there
    Find(FindArgs),
    /// Tell what a tenth more of everything does to a number, and how sure the number is
    Sensitivity(SensitivityArgs),
    /// Many runs of one scenario with some of its values varied: plan, run, resume, merge, hand to a cluster
    #[command(subcommand)]
    Sweep(SweepCommand),
    /// Run two things again beside each other: what changed going in, what came out differently, and the first node
    /// and moment at which they part
    Diff(DiffArgs),
    /// Run two things in pairs with shared random numbers: differences with intervals, and a page with both over
    /// each other
    Compare(CompareArgs),
    /// Execute recorded blocks serially and in parallel, compare with their headers, tell what was gained
    ///
    /// Compared are gas used, logs bloom and receipts root, as far as the header has them, and that number, time, miner
    /// and base fee are those of the execution environment; state and transactions root and the block's own hash are not.
    /// Exit codes: 0 all agree, 1 a block differs or cannot be executed, 2 a file cannot be read.
    Exec {
        /// Block files (evm-block/1), .json or .json.gz
        #[arg(required = true)]
        files: Vec<PathBuf>,
        /// Threads of the parallel engine [default: all cores]
        #[arg(long, value_name = "N")]
        threads: Option<NonZeroUsize>,
        /// Also say what the simulator expects on so many cores, and how far it is from what was measured
        #[arg(long, value_name = "1,2,4,..,64")]
        virtual_cores: Vec<Cores>,
        /// What work costs on virtual cores: a cost profile, by name or file
        #[arg(long, value_name = "NAME", default_value = "revm43-memory-2026", requires = "virtual_cores")]
        profile: String,
        /// Plot the speed-up over the number of virtual cores into this SVG file; must not exist
        #[arg(long, value_name = "FILE", requires = "virtual_cores")]
        plot: Option<PathBuf>,
    },
    /// Measure what work costs on this machine, and write a cost profile for `execution.profile`
    ///
    /// Loops that do one kind of work, and recorded blocks if there are some, are executed on a single thread; prices are
    /// fitted to their times. Each half of the blocks is predicted by prices in which it has no part, which tells the error.
    Calibrate {
        /// Block files (evm-block/1), .json or .json.gz: the more, the better
        files: Vec<PathBuf>,
        /// The file to write; must not exist
        #[arg(long, value_name = "FILE", default_value = "calibrated.ron")]
        out: PathBuf,
        /// Cost profile, by name or file, that says what is not measured: the state root, and what nothing here does
        #[arg(long, value_name = "NAME", default_value = "revm43-memory-2026")]
        base: String,
        /// Most threads to measure [default: all cores]
        #[arg(long, value_name = "N")]
        threads: Option<NonZeroUsize>,
    },
    /// Make block files from a node's ordinary JSON-RPC methods, each checked against its header
    ImportBlock {
        /// Address of a node that knows the state before the blocks
        #[arg(long, value_name = "URL")]
        rpc: String,
        /// Numbers of the blocks
        #[arg(required = true)]
        numbers: Vec<u64>,
        /// Rules in force; needed for chains other than the Ethereum main net
        #[arg(long, value_parser = PossibleValuesParser::new(parallel_evm::evm_block::FORKS))]
        fork: Option<String>,
        /// Update fraction of the blob base fee, where it is not the fork's own (EIP-7892)
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
        blob_fee_fraction: Option<u64>,
        /// Folder for the files
        #[arg(long, default_value = ".")]
        dir: PathBuf,
        /// Seconds to wait for each answer of the node
        #[arg(long, value_name = "SECONDS", default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=3600))]
        timeout: u64,
        /// Seconds for all blocks together; what is not done by then is given up
        #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=604_800))]
        total_timeout: Option<u64>,
        /// How often to repeat a request that is not answered
        #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(0..=10))]
        retries: u32,
        /// No progress line
        #[arg(long)]
        quiet: bool,
    },
    /// Print completions for a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
}

/// What a scenario is loaded with, the same for every command that takes one.
#[derive(Debug, Args)]
pub struct ScenarioArgs {
    /// Scenario: a file (RON or JSON), or the name of one that comes with lightcone, such as quickstart
    pub scenario: PathBuf,
    /// Change a value of the base, such as network.gossip=Flood (may be repeated); compare=[] runs it without arms
    #[arg(long, value_name = "PATH=VALUE")]
    pub set: Vec<String>,
    /// Compare with a further arm that changes a value (may be repeated)
    #[arg(long, value_name = "PATH=VALUE")]
    pub vs: Vec<String>,
    /// Replace the seed
    #[arg(long)]
    pub seed: Option<u64>,
}

impl ScenarioArgs {
    /// The file and what is changed in it.
    pub fn meant(self) -> (PathBuf, Changes) {
        (self.scenario, Changes { set: self.set, vs: self.vs, seed: self.seed })
    }
}

#[derive(Debug, Args)]
struct RunArgs {
    #[command(flatten)]
    scenario: ScenarioArgs,
    /// Folder for the results; must not exist [default: results/NAME; an earlier run there moves to results/NAME-2]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Delete the results that are already there, instead
    #[arg(long)]
    overwrite: bool,
    /// Leave results that are already there, and write to a free name beside them
    #[arg(long, conflicts_with = "overwrite")]
    keep: bool,
    /// Plots without titles, for a paper (the report keeps them)
    #[arg(long)]
    plain_plots: bool,
    /// Repeat every arm with this many seeds, for confidence intervals [default: run.replications, or 1]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=REPLICATIONS_MAX.cast_signed()))]
    replications: Option<u32>,
    /// Measure the bottleneck with probe runs, whatever they cost [default: only if they are cheap]
    #[arg(long)]
    probes: bool,
    /// Make no probe runs, and only estimate the bottleneck
    #[arg(long, conflicts_with = "probes")]
    no_probes: bool,
    /// Also print every arm, every fleet of rollups and every warning in full
    #[arg(long)]
    details: bool,
    /// Host threads to use; never changes a result [default: all cores]
    #[arg(long, value_name = "N", visible_alias = "jobs")]
    threads: Option<NonZeroUsize>,
    /// No progress lines
    #[arg(long, short)]
    quiet: bool,
}

#[derive(Debug, Args)]
struct CheckArgs {
    #[command(flatten)]
    scenario: ScenarioArgs,
    /// Print the resolved plan instead, every default filled in
    #[arg(long, value_name = "NOTATION", num_args = 0..=1, require_equals = true, default_missing_value = "ron")]
    resolved: Option<NotationArg>,
    /// Which arm to print with --resolved [default: base]
    #[arg(long, requires = "resolved", value_name = "NAME")]
    arm: Option<String>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum NotationArg {
    Ron,
    Json,
}

/// Reads the arguments of the process, which was called by `name`, and says what they mean.
pub fn parse(name: &str) -> Result<Task, clap::Error> {
    Cli::try_parse().map(|cli| cli.command.meant(name))
}

/// Says what is wrong with the arguments, or what was asked for instead of a task: help, the version.
pub fn refuse(error: &clap::Error) -> ExitCode {
    use clap::error::ErrorKind::{
        DisplayHelp, DisplayHelpOnMissingArgumentOrSubcommand, DisplayVersion, MissingRequiredArgument,
    };
    if let DisplayHelp | DisplayVersion | DisplayHelpOnMissingArgumentOrSubcommand = error.kind() {
        // In colour, where there is some; it holds nothing that a user wrote.
        error.exit();
    }
    let mut text = error.render().to_string();
    if let Some(ContextValue::String(word)) = error.get(ContextKind::InvalidSubcommand)
        && shipped::find(shipped::Kind::Scenario, Path::new(word)).is_ok()
    {
        text += &format!("  help: a scenario is run by `lightcone run {}`\n", quoted(word));
    }
    if error.kind() == MissingRequiredArgument && ["<SCENARIO>", "<SWEEP>"].iter().any(|a| text.contains(a)) {
        text += "  help: `lightcone list` shows those that come with it\n";
    }
    let _ = terminal::stderr().write_all(text.as_bytes());
    ExitCode::from(2)
}

/// The parser itself, for completions.
pub fn parser() -> clap::Command {
    Cli::command()
}

impl Command {
    fn meant(self, name: &str) -> Task {
        match self {
            Self::Run(args) => {
                let RunArgs {
                    scenario,
                    out,
                    overwrite,
                    keep,
                    plain_plots,
                    replications,
                    probes,
                    no_probes,
                    details,
                    threads,
                    quiet,
                } = args;
                let probing = match (probes, no_probes) {
                    (true, _) => Probing::Always,
                    (_, true) => Probing::Never,
                    _ => Probing::IfCheap,
                };
                let (file, changes) = scenario.meant();
                let command_line = command_line();
                Task::Run(RunTask {
                    file,
                    changes,
                    out,
                    overwrite,
                    keep,
                    plain_plots,
                    replications,
                    probing,
                    details,
                    threads,
                    quiet,
                    command_line,
                })
            }
            Self::Check(args) => {
                let (file, changes) = args.scenario.meant();
                let notation = args.resolved.map(|n| match n {
                    NotationArg::Ron => Notation::Ron,
                    NotationArg::Json => Notation::Json,
                });
                let arm = args.arm.unwrap_or_else(|| "base".to_owned());
                Task::Check(CheckTask { file, changes, resolved: notation.map(|n| (n, arm)) })
            }
            Self::New { file, from } => Task::New { file, from },
            Self::Explain { key } => Task::Explain { key },
            Self::Schema => Task::Schema,
            Self::List { dir } => Task::List { dir },
            Self::Find(args) => args.meant(),
            Self::Sensitivity(args) => args.meant(),
            Self::Sweep(command) => command.meant(),
            Self::Diff(args) => args.meant(),
            Self::Compare(args) => args.meant(),
            Self::Exec { files, threads, virtual_cores, profile, plot } => {
                let mut cores: Vec<u32> = virtual_cores.into_iter().flat_map(|cores| cores.0).collect();
                cores.sort_unstable();
                cores.dedup();
                let virtual_cores = (!cores.is_empty()).then_some(VirtualCoresTask { cores, profile, plot });
                Task::Exec(ExecTask { files, threads, virtual_cores })
            }
            Self::Calibrate { files, out, base, threads } => {
                Task::Calibrate(CalibrateTask { files, out, base, threads })
            }
            Self::ImportBlock {
                rpc,
                numbers,
                fork,
                blob_fee_fraction,
                dir,
                timeout,
                total_timeout,
                retries,
                quiet,
            } => Task::ImportBlock(ImportTask {
                rpc,
                numbers,
                fork,
                blob_fee_fraction,
                dir,
                timeout: Duration::from_secs(timeout),
                total_timeout: total_timeout.map(Duration::from_secs),
                retries,
                quiet,
            }),
            Self::Completions { shell } => Task::Completions { shell, name: name.to_owned() },
        }
    }
}

/// The command as typed, for the report.
fn command_line() -> String {
    let arguments = std::env::args_os().skip(1).map(|a| quoted(&a.to_string_lossy()));
    std::iter::once("lightcone".to_owned()).chain(arguments).collect::<Vec<_>>().join(" ")
}
