//! Arguments of `sweep`.

use crate::task::{Engine, MergeTask, SweepReportTask, SweepRunTask, SweepTarget, SweepTask, Task};
use clap::{Args, Subcommand, ValueEnum};
use sim_core::sweep::{Shard, SweepChanges, Whose};
use std::num::NonZeroUsize;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum SweepCommand {
    /// Print the points and their estimated cost and run time; runs nothing
    Plan {
        #[command(flatten)]
        target: TargetArgs,
    },
    /// Execute the missing runs and write the report; can be interrupted and resumed at any time
    Run {
        #[command(flatten)]
        target: TargetArgs,
        /// Number of parallel runs; never changes a result [default: all cores]
        #[arg(long, value_name = "N", visible_alias = "threads")]
        jobs: Option<NonZeroUsize>,
        /// Run only shard I of N: the points whose index modulo N is I - 1
        #[arg(long, value_name = "I/N", value_parser = Shard::parse)]
        shard: Option<Shard>,
        /// Retry failed runs
        #[arg(long)]
        retry_failed: bool,
        /// Write a result folder with a report for every run that lacks one, rerunning it if necessary
        #[arg(long)]
        reports: bool,
        /// Check the forecasts of these points with full runs, such as 3,7; `sweep plan` lists their numbers
        #[arg(long, value_name = "POINTS", value_delimiter = ',')]
        check: Vec<usize>,
        /// Do not show progress
        #[arg(long, short)]
        quiet: bool,
    },
    /// Show which runs are complete, missing or failed
    Status {
        #[command(flatten)]
        target: TargetArgs,
        #[command(flatten)]
        engine: EngineOfRuns,
    },
    /// Merge the runs from this folder and others into tables
    Merge {
        #[command(flatten)]
        target: TargetArgs,
        /// Additional folder with runs of this sweep (may be repeated)
        #[arg(long, value_name = "DIR")]
        from: Vec<PathBuf>,
        /// Merge even if runs are missing
        #[arg(long)]
        partial: bool,
        #[command(flatten)]
        engine: EngineOfRuns,
    },
    /// Write a self-contained HTML report of the completed runs, with each plot also as SVG and CSV
    Report {
        #[command(flatten)]
        target: TargetArgs,
        /// Format plots for a paper: no titles, and a paper's font and width
        #[arg(long)]
        plain_plots: bool,
        #[command(flatten)]
        engine: EngineOfRuns,
    },
    /// Print a job script that runs the shards in parallel on a scheduler
    Emit {
        /// The job scheduler
        engine: EngineArg,
        #[command(flatten)]
        target: TargetArgs,
        /// Number of shards
        #[arg(long, value_name = "N", default_value = "8")]
        shards: NonZeroUsize,
        /// Number of parallel runs per shard
        #[arg(long, value_name = "N", default_value = "1")]
        jobs: NonZeroUsize,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum EngineArg {
    Slurm,
    Hyperqueue,
    GnuParallel,
}

impl EngineArg {
    pub fn meant(self) -> Engine {
        match self {
            Self::Slurm => Engine::Slurm,
            Self::Hyperqueue => Engine::Hyperqueue,
            Self::GnuParallel => Engine::GnuParallel,
        }
    }
}

#[derive(Debug, Args)]
pub struct TargetArgs {
    /// Sweep: a file, the name of a built-in sweep (such as cores-x-bandwidth), or a sweep's output folder
    sweep: PathBuf,
    /// Folder of the sweep [default: results/sweeps/NAME, or the folder given]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Override a value at every point, such as nodes.count=100 (may be repeated)
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// Number of runs per point, overriding the sweep file
    #[arg(long, value_name = "N")]
    replications: Option<u32>,
}

/// A folder may hold runs of several versions of Lightcone; they are never mixed.
#[derive(Debug, Args)]
pub struct EngineOfRuns {
    /// Use the runs of this engine version, given by a prefix of its hash [default: the current engine if its runs are
    /// complete, otherwise the engine with the most runs]
    #[arg(long = "engine", value_name = "HASH")]
    engine: Option<String>,
}

impl TargetArgs {
    fn meant(self) -> SweepTarget {
        let out = self.out.unwrap_or_else(|| {
            if self.sweep.is_dir() {
                return self.sweep.clone();
            }
            PathBuf::from("results/sweeps").join(self.sweep.file_stem().unwrap_or_default())
        });
        let changes = SweepChanges { set: self.set, replications: self.replications };
        SweepTarget { file: self.sweep, out, changes, whose: Whose::default() }
    }

    fn looked_at(self, engine: EngineOfRuns) -> SweepTarget {
        SweepTarget { whose: engine.engine.map_or_else(Whose::default, Whose::Of), ..self.meant() }
    }
}

impl SweepCommand {
    /// What is to be done.
    pub fn meant(self) -> Task {
        Task::Sweep(match self {
            Self::Plan { target } => SweepTask::Plan(target.meant()),
            Self::Run { target, jobs, shard, retry_failed, reports, check, quiet } => {
                let (target, shard) = (target.meant(), shard.unwrap_or(Shard::ALL));
                SweepTask::Run(SweepRunTask { target, jobs, shard, retry_failed, reports, check, quiet })
            }
            Self::Status { target, engine } => SweepTask::Status(target.looked_at(engine)),
            Self::Merge { target, from, partial, engine } => {
                SweepTask::Merge(MergeTask { target: target.looked_at(engine), from, partial })
            }
            Self::Report { target, plain_plots, engine } => {
                SweepTask::Report(SweepReportTask { target: target.looked_at(engine), plain_plots })
            }
            Self::Emit { engine, target, shards, jobs } => {
                SweepTask::Emit { engine: engine.meant(), target: target.meant(), shards, jobs }
            }
        })
    }
}
