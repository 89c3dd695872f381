//! Arguments of `sensitivity`.

use super::ScenarioArgs;
use super::find::RunsArgs;
use crate::task::{SensitivityTask, Task};
use clap::Args;
use sim_core::sweep::sensitivity::Asked;

#[derive(Debug, Args)]
// It is refused, with a hint.
#[command(mut_arg("vs", |vs| vs.hide(true)))]
pub struct SensitivityArgs {
    #[command(flatten)]
    scenario: ScenarioArgs,
    /// Metric to analyze, such as p95_final; any sweep metric is allowed [default: the scenario's `answer`, or
    /// the main metric that `run` chooses]
    #[arg(long, value_name = "METRIC")]
    metric: Option<String>,
    /// Number of runs per variation, each with a different seed [default: 4, and more until the answer is resolved]
    #[arg(long, value_name = "N")]
    replications: Option<u32>,
    #[command(flatten)]
    runs: RunsArgs,
}

impl SensitivityArgs {
    /// What is to be done.
    pub fn meant(self) -> Task {
        let Self { scenario, metric, replications, runs } = self;
        let (file, changes) = scenario.meant();
        let asked = Asked { metric, changes, replications };
        Task::Sensitivity(SensitivityTask { runs: runs.meant(&file), file, asked })
    }
}
