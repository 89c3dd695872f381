//! Random churn: nodes go offline and return independently, after times that are drawn from distributions.

use crate::kernel::math;
use crate::kernel::random::{Purpose, draw, exponential, log_normal, unit_f64};
use crate::keys::Settings;
use serde::{Deserialize, Serialize};

/// The p90 of the standard normal distribution.
const Z90: f64 = 1.281_551_565_544_600_4;
/// The shortest time online or offline, ns.
const SHORTEST_NS: u64 = 1_000_000;

/// A distribution of durations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(TimesSpec)]
pub enum Times {
    /// Always this long.
    #[key(time: Duration, range = "10 ms..=365 days")]
    #[cost(None)]
    Fixed {
        /// The duration, ns.
        ns: u64,
    },
    /// Exponential with this mean.
    #[key(mean: Duration, range = "10 ms..=365 days")]
    #[cost(None)]
    Exponential {
        /// The mean, ns.
        mean_ns: u64,
    },
    /// Log-normal.
    LogNormal {
        /// The median.
        #[key(median: Duration, required, range = "10 ms..=365 days")]
        #[cost(None)]
        median_ns: u64,
        /// The p90. Allowed: the median to 1000 times that.
        #[key(p90: Duration, required)]
        #[cost(None)]
        p90_ns: u64,
    },
    /// Without end, for nodes without churn.
    Forever,
}

fn sigma(median_ns: u64, p90_ns: u64) -> f64 {
    math::ln(p90_ns as f64 / median_ns as f64) / Z90
}

impl Times {
    /// The mean, ns.
    pub fn mean_ns(self) -> f64 {
        match self {
            Self::Fixed { ns } | Self::Exponential { mean_ns: ns } => ns as f64,
            Self::Forever => f64::INFINITY,
            Self::LogNormal { median_ns, p90_ns } => {
                median_ns as f64 * math::exp(sigma(median_ns, p90_ns) * sigma(median_ns, p90_ns) / 2.0)
            }
        }
    }

    fn sample_ns(self, bits: u64) -> f64 {
        match self {
            Self::Fixed { ns } => ns as f64,
            Self::Forever => f64::INFINITY,
            Self::Exponential { mean_ns } => exponential(bits, mean_ns as f64),
            Self::LogNormal { median_ns, p90_ns } => {
                log_normal(bits, median_ns as f64, sigma(median_ns, p90_ns))
            }
        }
    }

    /// The residual time of the period in which a random moment falls: a uniform fraction of a length-biased sample.
    fn residual_ns(self, [length, part]: [u64; 2]) -> f64 {
        match self {
            Self::Fixed { ns } => ns as f64 * unit_f64(part),
            Self::Exponential { .. } | Self::Forever => self.sample_ns(length),
            Self::LogNormal { median_ns, p90_ns } => {
                self.sample_ns(length)
                    * math::exp(sigma(median_ns, p90_ns) * sigma(median_ns, p90_ns))
                    * unit_f64(part)
            }
        }
    }
}

/// How long nodes stay online and offline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Churn {
    /// The time online.
    pub online: Times,
    /// The time offline.
    pub offline: Times,
}

impl Churn {
    /// Churn with these times.
    pub fn new(online: Times, offline: Times) -> Self {
        Self { online, offline }
    }

    /// Whether nodes never go offline.
    pub fn is_none(&self) -> bool {
        self.online == Times::Forever
    }

    /// The share of the time for which a node is offline.
    pub fn offline_share(&self) -> f64 {
        match self.offline {
            _ if self.is_none() => 0.0,
            Times::Forever => 1.0,
            offline => offline.mean_ns() / (self.online.mean_ns() + offline.mean_ns()),
        }
    }

    /// The outages of a node from `from_ns` on. The process starts in its steady state.
    pub(crate) fn outages(self, seed: u64, node: u32, from_ns: u64) -> OutageSchedule {
        OutageSchedule { churn: self, seed: seed ^ from_ns, node, since_ns: from_ns, count: 0 }
    }
}

/// The start and the end of each outage of one node, ns.
#[derive(Clone)]
pub(crate) struct OutageSchedule {
    churn: Churn,
    seed: u64,
    node: u32,
    /// The end of the last outage, or the start of the churn.
    since_ns: u64,
    count: u64,
}

impl Iterator for OutageSchedule {
    type Item = [u64; 2];

    fn next(&mut self) -> Option<[u64; 2]> {
        let Self { churn: churn @ Churn { online, offline }, seed, node, since_ns, count } = *self;
        let bits = |nth: u64| draw(seed, Purpose::FAULT, 1 << 48 | u64::from(node), nth);
        let after = |ns: u64, duration_ns: f64| ns.saturating_add((duration_ns as u64).max(SHORTEST_NS));
        let from = |start_ns: u64| [start_ns, after(start_ns, offline.sample_ns(bits(2 * count + 3)))];
        let outage = match count {
            _ if churn.is_none() => return None,
            0 if unit_f64(bits(0)) < churn.offline_share() => {
                [since_ns, after(since_ns, offline.residual_ns([bits(1), bits(2)]))]
            }
            0 => from(after(since_ns, online.residual_ns([bits(1), bits(2)]))),
            _ => from(after(since_ns, online.sample_ns(bits(2 * count + 2)))),
        };
        (self.since_ns, self.count) = (outage[1], count + 1);
        Some(outage)
    }
}
