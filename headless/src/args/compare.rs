//! Arguments of `diff` and `compare`.

use super::command_line;
use crate::task::{CompareTask, SideTask, Task};
use clap::Args;
use std::num::{NonZeroU32, NonZeroUsize};
use std::path::PathBuf;

/// Two things to compare.
#[derive(Debug, Args)]
pub struct Sides {
    /// First input: a scenario (a file or a name) or a result folder
    a: PathBuf,
    /// Second input
    b: PathBuf,
    /// Arm of the first input [default: its base]
    #[arg(long, value_name = "NAME")]
    arm_a: Option<String>,
    /// Arm of the second input
    #[arg(long, value_name = "NAME")]
    arm_b: Option<String>,
    /// Override a value in each input that is a scenario, such as nodes.count=100 (may be repeated)
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
}

impl Sides {
    fn meant(self) -> [SideTask; 2] {
        let side = |path, arm| SideTask { path, arm, set: self.set.clone() };
        [side(self.a, self.arm_a), side(self.b, self.arm_b)]
    }
}

#[derive(Debug, Args)]
pub struct DiffArgs {
    #[command(flatten)]
    sides: Sides,
}

impl DiffArgs {
    /// What is to be done.
    pub fn meant(self) -> Task {
        Task::Diff(self.sides.meant())
    }
}

#[derive(Debug, Args)]
pub struct CompareArgs {
    #[command(flatten)]
    sides: Sides,
    /// Names of the two inputs in the output [default: their paths]
    #[arg(long, num_args = 2, value_names = ["A", "B"], action = clap::ArgAction::Set)]
    names: Vec<String>,
    /// Number of paired runs [default: until the answer is resolved]
    #[arg(long, value_name = "N")]
    replications: Option<NonZeroU32>,
    /// Number of pairs to run in parallel; never changes a result [default: all cores]
    #[arg(long, value_name = "N", visible_alias = "threads")]
    jobs: Option<NonZeroUsize>,
    /// Folder for the report; must be empty or contain an earlier comparison [default: results/compare]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Format plots for a paper: no titles, and a paper's font and width
    #[arg(long)]
    plain_plots: bool,
    /// Print every metric
    #[arg(long)]
    details: bool,
    /// Do not show progress
    #[arg(long, short)]
    quiet: bool,
}

impl CompareArgs {
    /// What is to be done.
    pub fn meant(self) -> Task {
        let Self { sides, names, replications, jobs, out, plain_plots, details, quiet } = self;
        let out = out.unwrap_or_else(|| PathBuf::from("results/compare"));
        let (sides, replications) = (sides.meant(), replications.map(NonZeroU32::get));
        let command_line = command_line();
        Task::Compare(CompareTask {
            sides,
            names,
            replications,
            jobs,
            out,
            plain_plots,
            details,
            quiet,
            command_line,
        })
    }
}
