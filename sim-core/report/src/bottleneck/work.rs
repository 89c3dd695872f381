//! Where the time goes if execution is the bottleneck.

use super::depends_on_capacity;
use super::estimate::is_of_execution;
use crate::metrics::{self, Metric};
use crate::outcome::{Values, mean_of};
use sim_model::execution::stages::ExecutionStage;
use sim_model::model::Model;
use sim_model::records::format::duration;
use sim_model::records::stages;

/// The stages of an import do not describe a building that takes this many times as long.
const SLOWER_BUILDING: f64 = 1.25;

/// The work on the baseline's mean block that limits the metric. Times are in ns.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Work {
    /// Executing it, on the machines that the metric is about.
    Execution { stages_ns: [f64; ExecutionStage::COUNT], disk_ns: f64 },
    /// Building it, which delays it more than its import does.
    Building { build_ns: f64, import_ns: f64 },
    /// Building it, for as long as `chain.build_time` allows.
    BuildTime { allowed_ns: u64 },
}

impl Work {
    pub fn of(metric: &Metric, model: &Model, runs: &[Values]) -> Option<Self> {
        let mean_ns = |metric: &Metric| mean_of(metric, runs).map(|ms| ms * 1e6);
        let or_zero = |metric: &Metric| mean_ns(metric).unwrap_or(0.0);
        if !metric.describes_rollups() && !is_of_execution(metric) {
            let allowed_ns = model.chains.first()?.building.build_time_ns;
            if let Some(allowed_ns) = allowed_ns.filter(|_| depends_on_capacity(metric)) {
                return Some(Self::BuildTime { allowed_ns });
            }
            let (build_ns, import_ns) =
                (or_zero(metrics::MEAN_BUILD_MS), or_zero(metrics::MEAN_EXECUTION_MS));
            if metric == metrics::MEAN_BUILD_MS
                || build_ns > SLOWER_BUILDING * or_zero(metrics::BLOCK_EXECUTION_MS)
                    && build_ns > import_ns + or_zero(metrics::MEAN_CPU_WAIT_MS)
            {
                return Some(Self::Building { build_ns, import_ns });
            }
        }
        let means_ns = ExecutionStage::ALL.map(|stage| mean_ns(metrics::stage(stage, metric.scope)));
        let disk_wait =
            if metric.describes_rollups() { metrics::ROLLUP_DISK_WAIT_MS } else { metrics::DISK_WAIT_MS };
        let stages_ns = means_ns.map(|ns| ns.unwrap_or(0.0));
        (!means_ns.contains(&None)).then(|| Self::Execution { stages_ns, disk_ns: or_zero(disk_wait) })
    }

    /// The time of an execution and its largest stages, in words.
    pub fn stages(self) -> Option<(String, Vec<String>)> {
        if let Self::Execution { stages_ns, .. } = self { stages::in_words(stages_ns) } else { None }
    }

    pub fn sentence(self) -> Option<String> {
        Some(match self {
            Self::Execution { stages_ns, disk_ns } => {
                let (time, largest) = self.stages()?;
                let disk = stages::disk_in_words(stages_ns, disk_ns).unwrap_or_default();
                format!("A block takes {time} to execute: {}.{disk}", largest.join(", "))
            }
            Self::Building { build_ns, import_ns } => format!(
                "Building delays a block by {}, and its import by {}.",
                duration(build_ns as u64),
                duration(import_ns as u64)
            ),
            Self::BuildTime { allowed_ns } => {
                format!(
                    "A block holds what its builder executes in {} (`chain.build_time`).",
                    duration(allowed_ns)
                )
            }
        })
    }
}
