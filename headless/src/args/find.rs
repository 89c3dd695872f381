//! Arguments of `find`, and those that it shares with `sensitivity`.

use super::sweep::EngineArg;
use super::{ScenarioArgs, command_line};
use crate::task::{FindTask, QuestionRuns, Task};
use clap::Args;
use sim_core::scenario::units::Factor;
use sim_core::sweep::Shard;
use sim_core::sweep::find::{Asked, Extras};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

#[derive(Debug, Args)]
pub struct FindArgs {
    /// The field, such as chain.gas_limit; with a range to look in: 'chain.gas_limit=30 Mgas..600 Mgas'
    field: String,
    #[command(flatten)]
    scenario: ScenarioArgs,
    /// What has to hold, such as 'missed_votes <= 1 %' (may be repeated: all of them); any metric of a sweep's tables
    #[arg(long, value_name = "CONDITION", required_unless_present_any = ["minimize", "maximize"])]
    until: Vec<String>,
    /// Find the value in the range with the least of this metric, among those with which the conditions hold
    #[arg(long, value_name = "METRIC", alias = "minimise")]
    minimize: Option<String>,
    /// The same for the greatest
    #[arg(long, value_name = "METRIC", alias = "maximise", conflicts_with = "minimize")]
    maximize: Option<String>,
    /// Also report this metric at the value that is found (may be repeated)
    #[arg(long, value_name = "METRIC", value_delimiter = ',')]
    show: Vec<String>,
    /// Find the limit for several values of another field, such as network.bandwidth=0.5x..8x or
    /// execution.cores=1,4,16 (twice for a map)
    #[arg(long, value_name = "PATH=VALUES")]
    along: Vec<String>,
    /// Runs of every value, each with a seed of its own
    #[arg(long, value_name = "N", default_value = "3")]
    replications: u32,
    /// How far the two values may differ that the limit lies between
    #[arg(long, value_name = "SHARE", default_value = "5 %", value_parser = Factor::parse)]
    precision: Factor,
    #[command(flatten)]
    runs: RunsArgs,
}

impl FindArgs {
    /// What is to be done.
    pub fn meant(self) -> Task {
        let Self { field, scenario, until, minimize, maximize, show, along, replications, precision, runs } =
            self;
        let mut extras = Extras::default();
        (extras.show, extras.minimize, extras.maximize) = (show, minimize, maximize);
        let (file, changes) = scenario.meant();
        let asked = Asked { field, until, along, changes, replications, precision_ppm: precision.0 };
        Task::Find(FindTask { runs: runs.meant(&file), file, asked, extras })
    }
}

#[derive(Debug, Args)]
pub struct RunsArgs {
    /// Runs at a time; never changes a result [default: all cores; 1 in each part with --emit]
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
    /// Folder for the runs and answers of `find` and `sensitivity`; what is there is not run again [default: results/find/NAME]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Make only the runs of part I of N, and write no answer
    #[arg(long, value_name = "I/N", value_parser = Shard::parse)]
    shard: Option<Shard>,
    /// Run failed runs again
    #[arg(long)]
    retry_failed: bool,
    /// First copy the runs of another folder, such as that of a part (may be repeated)
    #[arg(long, value_name = "DIR")]
    from: Vec<PathBuf>,
    /// Print a job file for an engine that runs the parts side by side; runs nothing
    #[arg(long, value_name = "ENGINE", conflicts_with_all = ["shard", "from"])]
    emit: Option<EngineArg>,
    /// Parts in the job file
    #[arg(long, value_name = "N", default_value = "8", requires = "emit", conflicts_with_all = ["shard", "from"])]
    shards: NonZeroUsize,
    /// Plots for a paper: without titles, in its font and width
    #[arg(long)]
    plain_plots: bool,
    /// No progress line
    #[arg(long, short)]
    quiet: bool,
}

impl RunsArgs {
    pub fn meant(self, scenario: &Path) -> QuestionRuns {
        let Self { jobs, out, shard, retry_failed, from, emit, shards, plain_plots, quiet } = self;
        QuestionRuns {
            shard: shard.unwrap_or(Shard::ALL),
            retry_failed,
            from,
            emit: emit.map(|engine| (engine.meant(), shards)),
            jobs,
            out: out
                .unwrap_or_else(|| Path::new("results/find").join(scenario.file_stem().unwrap_or_default())),
            plain_plots,
            quiet,
            command_line: command_line(),
        }
    }
}
