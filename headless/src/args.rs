//! The arguments as typed.

mod compare;
mod cores;
mod find;
mod import;
mod plot;
mod sensitivity;
mod sweep;

use crate::shell::quoted;
use crate::task::{
    CalibrateTask, CheckTask, ExecTask, ExportTask, ListForm, RunTask, Task, VirtualCoresTask,
};
use crate::terminal;
use clap::error::{ContextKind, ContextValue};
use clap::{Args, CommandFactory, Parser, Subcommand, ValueEnum};
use compare::{CompareArgs, DiffArgs};
use cores::Cores;
use find::FindArgs;
use import::{ImportArgs, ImportStateArgs};
use plot::PlotArgs;
use sensitivity::SensitivityArgs;
use sim_core::sweep::replicated::Probing;
use sim_core::{Changes, link};
use sim_model::model::limits::REPLICATIONS_MAX;
use sim_scenario::describe::Notation;
use sim_scenario::shipped;
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use sweep::SweepCommand;

/// Lightcone: what limits a blockchain, its network or its execution?
#[derive(Debug, Parser)]
#[command(name = "lightcone", bin_name = "lightcone", version, arg_required_else_help = true)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run a scenario and its arms, print the results and write a report
    Run(RunArgs),
    /// Validate a scenario and print its summary, warnings and estimated run time and memory
    Check(CheckArgs),
    /// Create a scenario from a short commented template or from a built-in scenario
    New {
        /// File to create; an existing file is never overwritten [default: print to standard output]
        file: Option<PathBuf>,
        /// Copy this built-in scenario or sweep (see `lightcone list`), or the scenario of a link [default: the commented template]
        #[arg(long, value_name = "NAME")]
        from: Option<String>,
    },
    /// Rewrite a scenario file of version 1 as version 2, with its comments; the original is kept as FILE.v1
    Upgrade {
        /// Scenario file (RON or JSON)
        file: PathBuf,
    },
    /// Print a link that carries a scenario and runs it in a browser
    Link {
        /// Scenario: a file (RON or JSON), or the name of a built-in scenario such as quickstart
        scenario: PathBuf,
        /// Address of the web folder [default: the variable LIGHTCONE_SITE, or http://localhost:8000/]
        #[arg(long, value_name = "URL")]
        site: Option<String>,
    },
    /// Describe a scenario key (its format, default, range and source) or a metric, or search their descriptions
    Explain {
        /// A key such as `network.gossip` or `attest_by`, a metric, or a term such as `FOCIL` or `EIP-7732`; `metrics` lists all
        /// metrics, `keys` lists all keys, and `preset NAME` prints a preset's file [default: an overview of the sections]
        key: Vec<String>,
    },
    /// Print the JSON Schema of scenario files, for editors
    Schema,
    /// List the main built-in scenarios and sweeps, the presets and data sets, and the scenarios in a folder
    List {
        /// List every built-in scenario and sweep, and describe the presets and data sets
        #[arg(long)]
        all: bool,
        /// Folder with scenario files [default: ./scenarios]
        #[arg(long)]
        dir: Option<PathBuf>,
    },
    /// Find the maximum or minimum value of a parameter that meets given conditions, and the bottleneck at that limit
    Find(FindArgs),
    /// Report a metric's sensitivity to a 10 % change in each parameter, with confidence intervals
    Sensitivity(SensitivityArgs),
    /// Run a scenario over many parameter values: plan, run, resume, merge, or submit to a cluster
    #[command(subcommand)]
    Sweep(SweepCommand),
    /// Rerun two scenarios or results; show changed inputs, changed outputs, and the node
    /// and time of the first divergence
    Diff(DiffArgs),
    /// Compare two scenarios or results in paired runs with common random numbers; report differences with
    /// confidence intervals and overlaid plots
    Compare(CompareArgs),
    /// Draw a figure of a stored run, comparison or sweep, and write it with its data
    ///
    /// An axis is one of a sweep's, `arm`, or a key in which arms differ. Every dot is one point or arm. Further axes get a panel for each
    /// value, or are held at one value, and are never averaged.
    Plot(PlotArgs),
    /// Execute recorded blocks serially and in parallel, verify them against their headers and report the speed-up
    ///
    /// Gas used, logs bloom and receipts root are verified if the header has them. Its number, timestamp, miner and base fee
    /// must match the execution environment. The state root is verified if a file has `state_trie`. The transactions root and block hash are not.
    /// The `BAL` columns show execution with a block-level access list (EIP-7928): the file's, which must match the header's
    /// `blockAccessListHash`, or else one built from the transactions. Entries of system calls and withdrawals are not verified.
    /// Exit codes: 0 all agree, 1 a block differs or cannot be executed, 2 a file cannot be read.
    Exec {
        /// Block files (evm-block/1), .json or .json.gz
        #[arg(required = true)]
        files: Vec<PathBuf>,
        /// Threads of the parallel engine [default: all cores]
        #[arg(long, value_name = "N")]
        threads: Option<NonZeroUsize>,
        /// Execute code that begins with EF F0 as a Stylus program (WASM); access lists are then not used
        #[arg(long, conflicts_with = "virtual_cores")]
        stylus: bool,
        /// With --stylus: charge calls as for programs that are not in Arbitrum's cache
        #[arg(long, requires = "stylus")]
        uncached: bool,
        /// Also print each block's access list (EIP-7928), on one line after the table
        #[arg(long, value_name = "FORM", num_args = 0..=1, require_equals = true, default_missing_value = "json")]
        access_list: Option<ListForm>,
        /// Also predict execution times for these numbers of cores, and report the error against the measurements
        #[arg(long, value_name = "1,2,4,..,64")]
        virtual_cores: Vec<Cores>,
        /// Cost profile for the virtual cores, by name or file
        #[arg(long, value_name = "NAME", default_value = "revm43-memory-2026", requires = "virtual_cores")]
        profile: String,
        /// Plot speed-up against the number of virtual cores to this SVG file, which must not exist
        #[arg(long, value_name = "FILE", requires = "virtual_cores")]
        plot: Option<PathBuf>,
    },
    /// Measure execution costs on this machine and write a cost profile for `execution.profile`
    ///
    /// Microbenchmarks and any recorded blocks are executed on a single thread, and the cost model is fitted to their times.
    /// The error is estimated by 2-fold cross-validation: each half of the blocks is predicted by a model fitted without it.
    Calibrate {
        /// Block files (evm-block/1), .json or .json.gz: the more, the better
        files: Vec<PathBuf>,
        /// The file to write; must not exist
        #[arg(long, value_name = "FILE", default_value = "calibrated.ron")]
        out: PathBuf,
        /// Cost profile, by name or file, that supplies unmeasured costs: those of the state, and of operations that no input exercises
        #[arg(long, value_name = "NAME", default_value = sim_model::execution::profile::DEFAULT)]
        base: String,
        /// Maximum number of threads to measure [default: all cores]
        #[arg(long, value_name = "N")]
        threads: Option<NonZeroUsize>,
        /// Also measure trie nodes and a temporary MDBX database of 350 MB in this folder, for a profile that follows the trie;
        /// needs a build with `--features mdbx`
        #[arg(long, value_name = "FOLDER")]
        database: Option<PathBuf>,
    },
    /// Import blocks from a node or from witness files, verifying each against its header
    ImportBlock(ImportArgs),
    /// Fork a node's state: run a scenario on it and store what it reads, so that the scenario runs offline
    ImportState(ImportStateArgs),
    /// Run a scenario's baseline and print its transactions as JSON, with their status, gas and initial state, for a replay on a node
    Export(ScenarioArgs),
    /// Print completions for a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
}

/// What a scenario is loaded with, the same for every command that takes one.
#[derive(Debug, Args)]
pub struct ScenarioArgs {
    /// Scenario: a file (RON or JSON), or the name of a built-in scenario such as quickstart
    pub scenario: PathBuf,
    /// Override a value in the baseline scenario, such as network.gossip=Flood (may be repeated); compare=[] removes the arms
    #[arg(long, value_name = "PATH=VALUE")]
    pub set: Vec<String>,
    /// Add a comparison arm that changes one value (may be repeated)
    #[arg(long, value_name = "PATH=VALUE")]
    pub vs: Vec<String>,
    /// Override the seed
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
    /// Folder for the results; an existing one needs --overwrite or --keep [default: results/NAME; an earlier run there moves to results/NAME-2]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Replace existing results in the output folder; a folder with added or edited files moves to DIR-2
    #[arg(long)]
    overwrite: bool,
    /// Keep existing results in place and write to a new folder next to them
    #[arg(long, conflicts_with = "overwrite")]
    keep: bool,
    /// Plots without titles, for a paper (the report keeps them)
    #[arg(long)]
    plain_plots: bool,
    /// Repeat every arm with this many seeds [default: run.replications, or until the answer is resolved]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=REPLICATIONS_MAX.cast_signed()))]
    replications: Option<u32>,
    /// Measure the bottleneck with probe runs, regardless of their cost [default: only if they are cheap]
    #[arg(long)]
    probes: bool,
    /// Skip the probe runs and only estimate the bottleneck
    #[arg(long, conflicts_with = "probes")]
    no_probes: bool,
    /// Repeat the runs under other plausible models of the network and the hosts, and give the range of the main metric
    #[arg(long)]
    network_models: bool,
    /// Also print further metrics, the findings in words, every fleet of rollups and every warning
    #[arg(long)]
    details: bool,
    /// Host threads to use; never changes a result [default: all cores]
    #[arg(long, value_name = "N", visible_alias = "jobs")]
    threads: Option<NonZeroUsize>,
    /// Do not show progress
    #[arg(long, short)]
    quiet: bool,
}

#[derive(Debug, Args)]
struct CheckArgs {
    #[command(flatten)]
    scenario: ScenarioArgs,
    /// Print the model instead: every value in effect, under its internal name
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
    let command = Cli::try_parse()?.command;
    let then = match &command {
        Command::ImportState(args) if !args.then.is_empty() => {
            Some(Cli::try_parse_from(std::iter::once(name).chain(args.then.iter().map(String::as_str)))?)
        }
        _ => None,
    };
    let mut task = command.meant(name);
    if let Task::ImportState(task) = &mut task {
        task.then = then.map(|cli| Box::new(cli.command.meant(name)));
    }
    Ok(task)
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
    // A misplaced URL may hold a provider's key.
    let hidden = |word: &str| {
        if word.contains("://") {
            format!("<URL>{}", &word[word.trim_end().len()..])
        } else {
            word.to_owned()
        }
    };
    let mut text: String =
        error.render().to_string().split_inclusive(char::is_whitespace).map(hidden).collect();
    if let Some(ContextValue::String(word)) = error.get(ContextKind::InvalidSubcommand)
        && shipped::find(shipped::FileKind::Scenario, Path::new(word)).is_ok()
    {
        text += &format!("  help: to run this scenario, use `lightcone run {}`\n", quoted(word));
    }
    if error.kind() == MissingRequiredArgument && ["<SCENARIO>", "<SWEEP>"].iter().any(|a| text.contains(a)) {
        text += "  help: `lightcone list` shows the built-in scenarios and sweeps\n";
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
                    network_models,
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
                    network_models,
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
            Self::Upgrade { file } => Task::Upgrade { file },
            Self::Link { scenario, site } => {
                Task::Link { file: scenario, site: site.unwrap_or_else(link::site) }
            }
            Self::Explain { key } => Task::Explain { key: (!key.is_empty()).then(|| key.join(" ")) },
            Self::Schema => Task::Schema,
            Self::List { all, dir } => Task::List { all, dir },
            Self::Find(args) => args.meant(),
            Self::Sensitivity(args) => args.meant(),
            Self::Sweep(command) => command.meant(),
            Self::Diff(args) => args.meant(),
            Self::Compare(args) => args.meant(),
            Self::Plot(args) => args.meant(),
            Self::Exec { files, threads, stylus, uncached, access_list, virtual_cores, profile, plot } => {
                let mut cores: Vec<u32> = virtual_cores.into_iter().flat_map(|cores| cores.0).collect();
                cores.sort_unstable();
                cores.dedup();
                let virtual_cores = (!cores.is_empty()).then_some(VirtualCoresTask { cores, profile, plot });
                Task::Exec(ExecTask { files, threads, virtual_cores, stylus, uncached, access_list })
            }
            Self::Calibrate { files, out, base, threads, database } => {
                Task::Calibrate(CalibrateTask { files, out, base, threads, database })
            }
            Self::ImportBlock(args) => Task::ImportBlock(args.into_task()),
            Self::ImportState(args) => Task::ImportState(args.into_task()),
            Self::Export(args) => {
                let (file, changes) = args.meant();
                Task::Export(ExportTask { file, changes })
            }
            Self::Completions { shell } => Task::Completions { shell, name: name.to_owned() },
        }
    }
}

/// The command as typed, for the report.
fn command_line() -> String {
    let mut arguments = std::env::args_os().skip(1).peekable();
    // What precedes the command that `import-state` runs may hold a provider's key.
    if arguments.peek().is_some_and(|first| first == "import-state") {
        arguments.find(|argument| argument == "--");
    }
    let arguments = arguments.map(|a| quoted(&a.to_string_lossy()));
    std::iter::once("lightcone".to_owned()).chain(arguments).collect::<Vec<_>>().join(" ")
}
