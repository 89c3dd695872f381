//! The parsed arguments, as tasks.

use crate::wrap;
use sim_core::Changes;
use sim_core::plot::Choice;
use sim_core::sweep::find::{Asked, Extras};
use sim_core::sweep::replicated::Probing;
use sim_core::sweep::{Shard, SweepChanges, Whose, sensitivity};
use sim_scenario::describe::Notation;
use sim_scenario::shipped::FileKind;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// One thing to do.
#[derive(Debug)]
pub enum Task {
    /// Run a scenario.
    Run(RunTask),
    /// Check a scenario.
    Check(CheckTask),
    /// Write a scenario to start from, to a file or to the output.
    New {
        /// The file.
        file: Option<PathBuf>,
        /// The name of the built-in file to copy, if specified.
        from: Option<String>,
    },
    /// Rewrites a scenario file in today's version.
    Upgrade {
        /// The file.
        file: PathBuf,
    },
    /// Print a link to a scenario.
    Link {
        /// The scenario.
        file: PathBuf,
        /// The address of the web folder.
        site: String,
    },
    /// Explain a field, or list all fields.
    Explain {
        /// The field.
        key: Option<String>,
    },
    /// Print the JSON Schema.
    Schema,
    /// List the available files and names.
    List {
        /// Whether to list every built-in file, and to describe the names.
        all: bool,
        /// Folder with scenarios, if one was named.
        dir: Option<PathBuf>,
    },
    /// Find a limit.
    Find(FindTask),
    /// Report a metric's sensitivity.
    Sensitivity(SensitivityTask),
    /// Do something with a sweep.
    Sweep(SweepTask),
    /// Report how two runs differ.
    Diff([SideTask; 2]),
    /// Compare two scenarios over replications.
    Compare(CompareTask),
    /// Draw a figure of a stored result.
    Plot(PlotTask),
    /// Execute block files.
    Exec(ExecTask),
    /// Measure what work costs on this machine.
    Calibrate(CalibrateTask),
    /// Make block files.
    ImportBlock(ImportTask),
    /// Fork a node's state for a scenario.
    ImportState(ImportStateTask),
    /// Print the transactions of a run.
    Export(ExportTask),
    /// Print completions.
    Completions {
        /// For this shell.
        shell: clap_complete::Shell,
        /// The name by which the program was called.
        name: String,
    },
}

impl Task {
    /// Whether it writes files, and therefore finishes even if its output is no longer read.
    pub fn leaves_files(&self) -> bool {
        match self {
            Self::Run(_)
            | Self::Compare(_)
            | Self::Plot(_)
            | Self::Calibrate(_)
            | Self::ImportBlock(_)
            | Self::ImportState(_)
            | Self::New { file: Some(_), .. } => true,
            Self::Find(FindTask { runs, .. }) | Self::Sensitivity(SensitivityTask { runs, .. }) => {
                runs.emit.is_none()
            }
            Self::Sweep(task) => {
                matches!(task, SweepTask::Run(_) | SweepTask::Merge(_) | SweepTask::Report(_))
            }
            _ => false,
        }
    }

    /// The width at which its output wraps. Scripts, files and links never do.
    pub fn width(&self) -> Option<usize> {
        match self {
            Self::List { .. } => wrap::terminal_width().or(Some(wrap::LIST_WIDTH)),
            Self::Check(CheckTask { resolved: None, .. })
            | Self::Diff(_)
            | Self::Explain { .. }
            | Self::Sweep(SweepTask::Plan(_) | SweepTask::Status(_)) => wrap::terminal_width(),
            Self::New { .. } => None,
            _ => wrap::terminal_width().filter(|_| self.leaves_files()),
        }
    }

    /// The scenarios and sweeps it takes, as written.
    pub fn inputs(&self) -> Vec<(FileKind, &Path)> {
        match self {
            Self::Run(task) => vec![(FileKind::Scenario, &task.file)],
            Self::Check(task) => vec![(FileKind::Scenario, &task.file)],
            Self::Export(task) => vec![(FileKind::Scenario, &task.file)],
            Self::Link { file, .. } => vec![(FileKind::Scenario, file)],
            Self::Find(task) => vec![(FileKind::Scenario, &task.file)],
            Self::Sensitivity(task) => vec![(FileKind::Scenario, &task.file)],
            Self::Sweep(task) => vec![(FileKind::Sweep, &task.target().file)],
            Self::Diff([a, b]) => vec![(FileKind::Scenario, &a.path), (FileKind::Scenario, &b.path)],
            Self::Compare(CompareTask { sides: [a, b], .. }) => {
                vec![(FileKind::Scenario, &a.path), (FileKind::Scenario, &b.path)]
            }
            _ => Vec::new(),
        }
    }
}

/// Draw a figure of a stored result.
#[derive(Debug)]
pub struct PlotTask {
    /// The result.
    pub folder: PathBuf,
    /// What the figure shows.
    pub choice: Choice,
    /// The SVG file, if one was named.
    pub out: Option<PathBuf>,
    /// Whether existing files are replaced.
    pub overwrite: bool,
    /// Whether the figure is for a paper, and has no title.
    pub plain: bool,
}

/// Run a scenario.
#[derive(Debug)]
pub struct RunTask {
    /// The file.
    pub file: PathBuf,
    /// Overrides of the scenario.
    pub changes: Changes,
    /// Where the results go, if specified.
    pub out: Option<PathBuf>,
    /// Replace earlier results.
    pub overwrite: bool,
    /// Leave earlier results in place.
    pub keep: bool,
    /// Plots without titles.
    pub plain_plots: bool,
    /// The number of seeds, if it overrides the scenario's.
    pub replications: Option<u32>,
    /// Whether the bottleneck is measured.
    pub probing: Probing,
    /// Whether the answer is repeated under the plausible network models.
    pub network_models: bool,
    /// Print the long form of the answer too.
    pub details: bool,
    /// Host threads, if specified.
    pub threads: Option<NonZeroUsize>,
    /// No progress lines.
    pub quiet: bool,
    /// The command as typed.
    pub command_line: String,
}

/// Find a limit.
#[derive(Debug)]
pub struct FindTask {
    /// The scenario.
    pub file: PathBuf,
    /// The question.
    pub asked: Asked,
    /// Further metrics to report, or one to optimise.
    pub extras: Extras,
    /// Whether the limits are searched again under the plausible network models.
    pub network_models: bool,
    /// How its runs are made.
    pub runs: QuestionRuns,
}

/// Report a metric's sensitivity and uncertainty.
#[derive(Debug)]
pub struct SensitivityTask {
    /// The scenario.
    pub file: PathBuf,
    /// The question.
    pub asked: sensitivity::Asked,
    /// How its runs are made.
    pub runs: QuestionRuns,
}

/// The job file that `--emit` prints.
#[derive(Clone, Copy, Debug)]
pub struct JobArray {
    /// The cluster's scheduler.
    pub engine: Engine,
    /// The number of jobs.
    pub shards: NonZeroUsize,
}

/// How the runs of `find` or `sensitivity` are made, and where the answer goes.
#[derive(Debug)]
pub struct QuestionRuns {
    /// The part to run.
    pub shard: Shard,
    /// Rerun failed runs.
    pub retry_failed: bool,
    /// Further folders whose runs are copied.
    pub from: Vec<PathBuf>,
    /// Print a job file for this engine and this many parts, instead of running.
    pub emit: Option<JobArray>,
    /// Runs at a time, if specified.
    pub jobs: Option<NonZeroUsize>,
    /// The folder of runs and answers.
    pub out: PathBuf,
    /// Plots without titles.
    pub plain_plots: bool,
    /// No progress line.
    pub quiet: bool,
    /// The command as typed.
    pub command_line: String,
}

/// Check a scenario.
#[derive(Debug)]
pub struct CheckTask {
    /// The file.
    pub file: PathBuf,
    /// Overrides of the scenario.
    pub changes: Changes,
    /// Print the model of this arm in this notation, instead of a report.
    pub resolved: Option<(Notation, String)>,
}

/// Execute block files.
#[derive(Debug)]
pub struct ExecTask {
    /// The files.
    pub files: Vec<PathBuf>,
    /// Threads of the parallel engine, if specified.
    pub threads: Option<NonZeroUsize>,
    /// Their simulation on virtual cores, if requested.
    pub virtual_cores: Option<VirtualCoresTask>,
    /// Whether contracts may be Stylus programs.
    pub stylus: bool,
    /// Whether their calls are charged as uncached.
    pub uncached: bool,
    /// The form in which to print each block's access list, if requested.
    pub access_list: Option<ListForm>,
}

/// A way to write a block-level access list.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum ListForm {
    /// As `eth_getBlockAccessList` returns it
    Json,
    /// In hexadecimal, as in the Engine API
    Rlp,
}

/// Put blocks on virtual cores.
#[derive(Debug)]
pub struct VirtualCoresTask {
    /// Numbers of cores, rising.
    pub cores: Vec<u32>,
    /// The cost profile, by name or file.
    pub profile: String,
    /// Where a plot goes, if specified.
    pub plot: Option<PathBuf>,
}

/// Measure what work costs on this machine.
#[derive(Debug)]
pub struct CalibrateTask {
    /// Recorded blocks.
    pub files: Vec<PathBuf>,
    /// Where the cost profile goes.
    pub out: PathBuf,
    /// The profile that supplies what is not measured.
    pub base: String,
    /// The maximum number of threads, if specified.
    pub threads: Option<NonZeroUsize>,
    /// The folder in which a database is measured.
    pub database: Option<PathBuf>,
}

/// Make block files from a node's data.
#[derive(Debug)]
pub struct ImportTask {
    /// Address of the node, if there is one.
    pub rpc: Option<String>,
    /// The first and last block of each range; none stands for the newest block.
    pub ranges: Vec<[Option<u64>; 2]>,
    /// Files with a witness each.
    pub witnesses: Vec<PathBuf>,
    /// Write a block even if its proofs fail.
    pub allow_unproven: bool,
    /// Store what is needed for the state root.
    pub state_root: bool,
    /// The most calls in one request.
    pub batch_size: usize,
    /// The rules, if specified.
    pub fork: Option<String>,
    /// The update fraction of the blob base fee, if specified.
    pub blob_fee_fraction: Option<u64>,
    /// Where the files go.
    pub dir: PathBuf,
    /// The timeout of each request.
    pub timeout: Duration,
    /// The timeout of the whole import, if specified.
    pub total_timeout: Option<Duration>,
    /// Repetitions of a request that is not answered.
    pub retries: u32,
    /// No progress line.
    pub quiet: bool,
}

/// Fork a node's state for a scenario.
#[derive(Debug)]
pub struct ImportStateTask {
    /// The scenario.
    pub file: PathBuf,
    /// Overrides of the scenario.
    pub changes: Changes,
    /// The number of seeds, if it overrides the scenario's.
    pub replications: Option<u32>,
    /// The URL of the node.
    pub rpc: String,
    /// The number of the block, if it was given.
    pub block: Option<u64>,
    /// The fork's file.
    pub state: PathBuf,
    /// What else is done while the node is connected.
    pub then: Option<Box<Task>>,
    /// The timeout of each request.
    pub timeout: Duration,
    /// Repetitions of a request that is not answered.
    pub retries: u32,
}

/// Print the transactions of a run.
#[derive(Debug)]
pub struct ExportTask {
    /// The scenario.
    pub file: PathBuf,
    /// Overrides of the scenario.
    pub changes: Changes,
}

/// Do something with a sweep.
#[derive(Debug)]
pub enum SweepTask {
    /// Print its points and cost.
    Plan(SweepTarget),
    /// Perform the missing runs.
    Run(SweepRunTask),
    /// Report its progress.
    Status(SweepTarget),
    /// Make tables.
    Merge(MergeTask),
    /// Make the page.
    Report(SweepReportTask),
    /// Print a job file.
    Emit {
        /// For this engine.
        engine: Engine,
        /// The sweep.
        target: SweepTarget,
        /// Parts.
        shards: NonZeroUsize,
        /// Runs at a time in a part.
        jobs: NonZeroUsize,
    },
}

impl SweepTask {
    /// The sweep and its folder.
    pub fn target(&self) -> &SweepTarget {
        match self {
            Self::Plan(target) | Self::Status(target) | Self::Emit { target, .. } => target,
            Self::Report(task) => &task.target,
            Self::Run(task) => &task.target,
            Self::Merge(task) => &task.target,
        }
    }
}

/// Make a sweep's page.
#[derive(Debug)]
pub struct SweepReportTask {
    /// The sweep.
    pub target: SweepTarget,
    /// Plots without titles.
    pub plain_plots: bool,
}

/// A sweep and its folder.
#[derive(Debug)]
pub struct SweepTarget {
    /// The sweep file.
    pub file: PathBuf,
    /// Its folder.
    pub out: PathBuf,
    /// Overrides of the sweep.
    pub changes: SweepChanges,
    /// The engine whose runs are used.
    pub whose: Whose,
}

/// Run what is missing of a sweep.
#[derive(Debug)]
pub struct SweepRunTask {
    /// The sweep.
    pub target: SweepTarget,
    /// Runs at a time, if specified.
    pub jobs: Option<NonZeroUsize>,
    /// The part to run.
    pub shard: Shard,
    /// Rerun failed runs.
    pub retry_failed: bool,
    /// A result folder for every run.
    pub reports: bool,
    /// The points whose forecasts are checked with full runs.
    pub check: Vec<usize>,
    /// No progress line.
    pub quiet: bool,
}

/// Make tables of a sweep's runs.
#[derive(Debug)]
pub struct MergeTask {
    /// The sweep.
    pub target: SweepTarget,
    /// Further folders.
    pub from: Vec<PathBuf>,
    /// Merge even if runs are missing.
    pub partial: bool,
}

/// What runs shards side by side.
#[derive(Clone, Copy, Debug)]
pub enum Engine {
    /// A Slurm job array.
    Slurm,
    /// A HyperQueue task array.
    Hyperqueue,
    /// GNU parallel.
    GnuParallel,
}

/// One of two things to compare.
#[derive(Debug)]
pub struct SideTask {
    /// A scenario file or a result folder.
    pub path: PathBuf,
    /// Which run, if specified.
    pub arm: Option<String>,
    /// Overrides of a scenario file.
    pub set: Vec<String>,
}

/// Compare two scenarios over replications.
#[derive(Debug)]
pub struct CompareTask {
    /// What is compared.
    pub sides: [SideTask; 2],
    /// Their names; empty for their paths.
    pub names: Vec<String>,
    /// Pairs of runs, if their number is fixed.
    pub replications: Option<u32>,
    /// Pairs at a time, if specified.
    pub jobs: Option<NonZeroUsize>,
    /// Where the page goes.
    pub out: PathBuf,
    /// Plots without titles.
    pub plain_plots: bool,
    /// Whether every metric is printed.
    pub details: bool,
    /// No progress line.
    pub quiet: bool,
    /// The command as typed.
    pub command_line: String,
}
