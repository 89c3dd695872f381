//! The bottleneck of rollups, judged by which of their resources are saturated. `find`, the answer and the GUI share this rule.

use super::measure::ArmSummary;
use super::metrics::{self, Metric};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::rollup::economy::forecast::{CONGESTED, CONGESTIBLE, RollupBottleneck, congested};

/// Each bottleneck that a metric shows, with the value from which the metric counts as saturated. Hardware comes first: an
/// overloaded sequencer also fills its blocks, but a higher gas limit does not help it.
const THRESHOLDS: [(RollupBottleneck, &Metric, f64); 7] = [
    (RollupBottleneck::Sequencer, metrics::SEQUENCER_UTILISATION, 0.85),
    (RollupBottleneck::FollowerExecution, metrics::FOLLOWER_UTILISATION, 0.85),
    (RollupBottleneck::FollowerLinks, metrics::FOLLOWER_LINK_UTILISATION, 0.85),
    (RollupBottleneck::GasLimit, metrics::ROLLUP_FULL_BLOCKS_SHARE, 0.5),
    (RollupBottleneck::SizeLimit, metrics::ROLLUP_SIZE_LIMITED_SHARE, 0.5),
    // Blob prices rise without bound above the target, which is two thirds of the maximum.
    (RollupBottleneck::Blobs, metrics::BLOB_UTILISATION, 0.65),
    (RollupBottleneck::Posting, metrics::ROLLUP_THROTTLED_SHARE, 0.25),
];

/// The metric that shows the cost of each of [`CONGESTIBLE`].
const CONGESTION: [&Metric; 6] = [
    metrics::SEQUENCER_CONGESTION_SHARE,
    metrics::FOLLOWER_CONGESTION_SHARE,
    metrics::LINK_CONGESTION_SHARE,
    metrics::BLOCK_CONGESTION_SHARE,
    metrics::BLOB_CONGESTION_SHARE,
    metrics::L1_CONGESTION_SHARE,
];

/// The share of the execution time on the critical path from which further cores gain less than a factor of two.
const CONTENDED: f64 = 0.5;

/// What it means that the sequencers' execution is the bottleneck, given the values of metrics.
pub fn of_sequencers(read: &impl Fn(&Metric) -> Option<f64>) -> RollupBottleneck {
    let is_contended = read(metrics::SEQUENCER_CONTENTION_SHARE).is_some_and(|share| share >= CONTENDED);
    if is_contended { RollupBottleneck::Contention } else { RollupBottleneck::Sequencer }
}

/// Everything that is saturated, each with the metric that shows it, given the values of metrics. The congestion that costs an
/// economy's users most comes first.
pub fn saturated(read: &impl Fn(&Metric) -> Option<f64>) -> Vec<(RollupBottleneck, &'static Metric)> {
    let share =
        |(bottleneck, metric)| Some((bottleneck, metric, read(metric).filter(|share| *share >= CONGESTED)?));
    let mut reached: Vec<_> = CONGESTIBLE.into_iter().zip(CONGESTION).filter_map(share).collect();
    reached.cold_sort_by(|a, b| b.2.total_cmp(&a.2));
    for (bottleneck, metric, least) in THRESHOLDS {
        if read(metric).is_some_and(|value| value >= least)
            && reached.iter().all(|other| other.0 != bottleneck)
        {
            reached.push((bottleneck, metric, least));
        }
    }
    let named =
        |bottleneck| if bottleneck == RollupBottleneck::Sequencer { of_sequencers(read) } else { bottleneck };
    reached.into_iter().map(|(bottleneck, metric, _)| (named(bottleneck), metric)).collect()
}

/// The same as [`Forecast::bottlenecks`](sim_model::rollup::economy::forecast::Forecast::bottlenecks), of a run.
pub fn congestion_of(run: &ArmSummary) -> Vec<RollupBottleneck> {
    congested(|at| CONGESTION[at].read(run).number())
}

/// The first saturated resource of a run's rollups and the metric that shows it, as in `busiest sequencer executing: 98 %`.
pub fn of(run: &ArmSummary) -> Option<(RollupBottleneck, String)> {
    let (first, metric) = *saturated(&|metric| metric.read(run).number()).first()?;

    Some((first, format!("{}: {}", metric.label(), metric.text(run))))
}
