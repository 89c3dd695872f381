//! The bottleneck of rollups, judged by which of their resources are saturated. `find`, the answer and the GUI share this rule.

use super::measure::ArmSummary;
use super::metrics::{self, Metric};
use super::record::Resource;
use crate::kernel::cold_sort::ColdSort;
use crate::rollup::economy::forecast::Forecast;

/// What keeps rollups from serving more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum RollupBottleneck {
    /// Nothing does.
    Nothing,
    /// The sequencers' CPUs.
    Sequencer,
    /// The sequencers' CPUs, which mostly wait for chains of dependent transactions.
    Contention,
    /// The followers' CPUs.
    FollowerExecution,
    /// The links between sequencers and followers.
    FollowerLinks,
    /// The rollups' gas limit.
    GasLimit,
    /// The L1's blob capacity.
    Blobs,
    /// Batchers that are behind although blobs are free.
    Posting,
    /// The bandwidth of other links.
    Bandwidth,
    /// Network latency.
    Latency,
    /// A delay of the protocol, such as the block time.
    Delay,
    /// The size limit of the rollups' blocks.
    SizeLimit,
    /// The L1's blocks, where it is a venue.
    L1Blocks,
}

impl RollupBottleneck {
    /// Its name in sentences and tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::Nothing => "none",
            Self::Sequencer => "execution at the sequencers",
            Self::Contention => "contention on hot state",
            Self::FollowerExecution => "execution at the followers",
            Self::FollowerLinks => "the followers' links",
            Self::GasLimit => "the rollups' gas limit",
            Self::SizeLimit => "the rollups' size limit",
            Self::L1Blocks => "the L1's block space",
            Self::Blobs => "the L1's blob capacity",
            Self::Posting => "posting to the L1",
            Self::Bandwidth => "bandwidth",
            Self::Latency => "latency",
            Self::Delay => "a delay of the protocol",
        }
    }

    /// The kind of resource that it is.
    pub fn resource(self) -> Resource {
        match self {
            Self::Sequencer | Self::Contention | Self::FollowerExecution => Resource::Execution,
            Self::FollowerLinks | Self::Bandwidth => Resource::Uplink,
            Self::Latency => Resource::Latency,
            Self::Nothing
            | Self::L1Blocks
            | Self::GasLimit
            | Self::SizeLimit
            | Self::Blobs
            | Self::Posting
            | Self::Delay => Resource::Protocol,
        }
    }
}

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

/// In an economy, prices keep demand below capacity, so a bottleneck shows in what it costs the users.
const CONGESTION: [(RollupBottleneck, &Metric); 6] = [
    (RollupBottleneck::Sequencer, metrics::SEQUENCER_CONGESTION_SHARE),
    (RollupBottleneck::FollowerExecution, metrics::FOLLOWER_CONGESTION_SHARE),
    (RollupBottleneck::FollowerLinks, metrics::LINK_CONGESTION_SHARE),
    (RollupBottleneck::GasLimit, metrics::BLOCK_CONGESTION_SHARE),
    (RollupBottleneck::Blobs, metrics::BLOB_CONGESTION_SHARE),
    (RollupBottleneck::L1Blocks, metrics::L1_CONGESTION_SHARE),
];
/// The share of the users' costs from which congestion counts.
pub(super) const CONGESTED: f64 = 0.05;

/// The share of the execution time on the critical path from which further cores gain less than a factor of two.
const CONTENDED: f64 = 0.5;

/// What it means that the sequencers' execution is the bottleneck, given the values of metrics .
pub(crate) fn of_sequencers(read: &impl Fn(&Metric) -> Option<f64>) -> RollupBottleneck {
    let is_contended = read(metrics::SEQUENCER_CONTENTION_SHARE).is_some_and(|share| share >= CONTENDED);
    if is_contended { RollupBottleneck::Contention } else { RollupBottleneck::Sequencer }
}

/// Everything that is saturated, each with the metric that shows it, given the values of metrics . The congestion that costs an
/// economy's users most comes first.
pub(crate) fn saturated(read: &impl Fn(&Metric) -> Option<f64>) -> Vec<(RollupBottleneck, &'static Metric)> {
    let share =
        |(bottleneck, metric)| Some((bottleneck, metric, read(metric).filter(|share| *share >= CONGESTED)?));
    let mut reached: Vec<_> = CONGESTION.into_iter().filter_map(share).collect();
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

impl Forecast {
    /// Every congestion that makes up at least 5 % of the users' costs, the largest first.
    pub fn bottlenecks(&self) -> Vec<RollupBottleneck> {
        congested(|at| Some(self.congestion_shares[at]))
    }
}

/// The same as [`Forecast::bottlenecks`], of a run.
pub fn congestion_of(run: &ArmSummary) -> Vec<RollupBottleneck> {
    congested(|at| CONGESTION[at].1.read(run).number())
}

fn congested(share: impl Fn(usize) -> Option<f64>) -> Vec<RollupBottleneck> {
    let read = |metric: &Metric| share(CONGESTION.iter().position(|known| known.1 == metric)?);
    saturated(&read).into_iter().map(|(bottleneck, _)| bottleneck).collect()
}

/// The first saturated resource of a run's rollups and the metric that shows it, as in `busiest sequencer executing: 98 %`.
pub fn of(run: &ArmSummary) -> Option<(RollupBottleneck, String)> {
    let (first, metric) = *saturated(&|metric| metric.read(run).number()).first()?;

    Some((first, format!("{}: {}", metric.label(), metric.text(run))))
}
