//! Arguments of `find`, and those that it shares with `sensitivity`.

use super::sweep::EngineArg;
use super::{ScenarioArgs, command_line};
use crate::task::{FindTask, JobArray, QuestionRuns, Task};
use clap::Args;
use sim_core::sweep::Shard;
use sim_core::sweep::find::{Asked, Extras};
use sim_model::keys::units::Factor;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

#[derive(Debug, Args)]
pub struct FindArgs {
    /// Parameter to search, such as chain.gas_limit, optionally with a range: 'chain.gas_limit=30 Mgas..600 Mgas'
    field: String,
    #[command(flatten)]
    scenario: ScenarioArgs,
    /// Condition on any sweep metric, such as 'missed_votes <= 1 %' (may be repeated; all must hold)
    #[arg(long, value_name = "CONDITION", required_unless_present_any = ["minimize", "maximize"])]
    until: Vec<String>,
    /// Find the value in the range that minimizes this metric, subject to the conditions
    #[arg(long, value_name = "METRIC", alias = "minimise")]
    minimize: Option<String>,
    /// Find the value in the range that maximizes this metric, subject to the conditions
    #[arg(long, value_name = "METRIC", alias = "maximise", conflicts_with = "minimize")]
    maximize: Option<String>,
    /// Also report this metric at the value that is found (may be repeated)
    #[arg(long, value_name = "METRIC", value_delimiter = ',')]
    show: Vec<String>,
    /// Find the limit for several values of another parameter, such as network.bandwidth=0.5x..8x or
    /// execution.cores=1,4,16 (give it twice for a two-dimensional map)
    #[arg(long, value_name = "PATH=VALUES")]
    along: Vec<String>,
    /// Number of runs per value, each with a different seed [default: 3, and more until the limit is resolved]
    #[arg(long, value_name = "N")]
    replications: Option<u32>,
    /// Maximum relative gap between the two values that bracket the limit
    #[arg(long, value_name = "SHARE", default_value = "5 %", value_parser = Factor::parse)]
    precision: Factor,
    /// Skip the runs that measure how far a 10 % improvement of each resource moves the limit
    #[arg(long, conflicts_with_all = ["minimize", "maximize"])]
    no_gains: bool,
    /// Most by which runs are lengthened if they are not in a steady state, or if a single block decides the limit [default: 4]
    #[arg(long, value_name = "FACTOR", value_parser = clap::value_parser!(u32).range(1..=1_000), conflicts_with_all = ["minimize", "maximize"])]
    longer_by: Option<u32>,
    /// Search again under other plausible models of the network and the hosts, and give the range of each limit
    #[arg(long, conflicts_with_all = ["minimize", "maximize"])]
    network_models: bool,
    /// Undo an earlier --network-models
    #[arg(long, overrides_with = "network_models")]
    no_network_models: bool,
    #[command(flatten)]
    runs: RunsArgs,
}

impl FindArgs {
    /// What is to be done.
    pub fn meant(self) -> Task {
        let Self {
            field,
            scenario,
            until,
            minimize,
            maximize,
            show,
            along,
            replications,
            precision,
            no_gains,
            longer_by,
            network_models,
            no_network_models: _,
            runs,
        } = self;
        let mut extras = Extras::default();
        (extras.show, extras.minimize, extras.maximize) = (show, minimize, maximize);
        (extras.skips_gains, extras.longer_by) = (no_gains, longer_by);
        let (file, changes) = scenario.meant();
        let asked = Asked { field, until, along, changes, replications, precision_ppm: precision.0 };
        Task::Find(FindTask { runs: runs.meant(&file), file, asked, extras, network_models })
    }
}

#[derive(Debug, Args)]
pub struct RunsArgs {
    /// Number of parallel runs; never changes a result [default: all cores; 1 per shard with --emit]
    #[arg(long, value_name = "N", visible_alias = "threads")]
    jobs: Option<NonZeroUsize>,
    /// Folder for runs and results of `find` and `sensitivity`; stored runs are reused [default: results/find/NAME]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Run only shard I of N, without writing the final result
    #[arg(long, value_name = "I/N", value_parser = Shard::parse)]
    shard: Option<Shard>,
    /// Retry failed runs
    #[arg(long)]
    retry_failed: bool,
    /// First copy the runs from another folder, such as a shard's (may be repeated)
    #[arg(long, value_name = "DIR")]
    from: Vec<PathBuf>,
    /// Print a job script that runs the shards in parallel on this scheduler; runs nothing
    #[arg(long, value_name = "ENGINE", conflicts_with_all = ["shard", "from"])]
    emit: Option<EngineArg>,
    /// Number of shards in the job script
    #[arg(long, value_name = "N", default_value = "8", requires = "emit", conflicts_with_all = ["shard", "from"])]
    shards: NonZeroUsize,
    /// Format plots for a paper: no titles, and a paper's font and width
    #[arg(long)]
    plain_plots: bool,
    /// Do not show progress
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
            emit: emit.map(|engine| JobArray { engine: engine.meant(), shards }),
            jobs,
            out: out
                .unwrap_or_else(|| Path::new("results/find").join(scenario.file_stem().unwrap_or_default())),
            plain_plots,
            quiet,
            command_line: command_line(),
        }
    }
}
