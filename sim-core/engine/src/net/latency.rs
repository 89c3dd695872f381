//! One-way latencies at run time: a dense table and an inverse-CDF jitter table, integers only.
//!
//! **Captures.** Base latency between two regions, scaled; a multiplicative log-normal factor with median 1,
//! clamped between a hard floor and a hard cap. The factor belongs to the pair of nodes and the direction
//! ([`LatencyModel::on_path`]): it drifts through the distribution, once up and down in [`DRIFT_NS`] or more,
//! so slowly that nothing overtakes what left before it on the same path.
//!
//! **Leaves out.** Places inside a region, sudden changes of a route, the tail beyond the kernel's cut at
//! 1 - 2^-14.
//!
//! **Parameters.** [`LatencyTable`], a scale in parts per million, [`JitterPlan`].
//!
//! **Source.** The 90th percentile p of the factor gives sigma = ln p / 1.28155; its quantiles fill the
//! kernel's integer table ([`InverseCdf`]). The time of a drift is an assumption: the spreads were measured
//! over days.
//!
//! **Checked against.** Percentiles of the plan over pairs and over time, floor and cap never crossed, order
//! on every path (`tests/it/net_links.rs`).

use sim_model::kernel::jitter::{Factor, InverseCdf};
use sim_model::kernel::math;
use sim_model::kernel::time::SimDuration;
use sim_model::net::geography::ONE_WAY_MAX_NS;
use sim_model::net::params::{JitterPlan, LatencyTable};
use thiserror::Error;

/// Units of a [`Factor`] in 1.
const FACTOR_UNITS: u64 = 1 << 20;
/// Minimum time in which the factor of a pair of nodes goes through its distribution and back, ns.
pub const DRIFT_NS: u64 = 600_000_000_000;
/// Largest cap of the factor, parts per million.
pub const CAP_MAX_PPM: u64 = 100_000_000;
/// Largest scale of all latencies, parts per million.
pub const SCALE_MAX_PPM: u64 = 1_000_000_000;

/// Why no latency model can be made of a plan.
#[derive(Clone, Debug, PartialEq, Error)]
pub enum LatencyError {
    /// The matrix is not one row and one column per region, or has no region.
    #[error("latency table `{table}` is not a square matrix over its regions")]
    Shape {
        /// Name of the table.
        table: String,
    },
    /// An entry above [`ONE_WAY_MAX_NS`].
    #[error("latency table `{table}` has an entry of {ns} ns, more than {ONE_WAY_MAX_NS}")]
    TooLong {
        /// Name of the table.
        table: String,
        /// The entry, ns.
        ns: u64,
    },
    /// The scale is above [`SCALE_MAX_PPM`].
    #[error("a latency scale of {ppm} parts per million is more than {SCALE_MAX_PPM}")]
    Scale {
        /// The scale, parts per million.
        ppm: u64,
    },
    /// The jitter's numbers contradict each other.
    #[error(
        "jitter with floor {}, 90th percentile {} and cap {} (parts per million): needs 0 < floor <= 1000000 \
         <= p90 <= cap <= {CAP_MAX_PPM}",
        .0.floor_ppm, .0.p90_ppm, .0.cap_ppm
    )]
    Jitter(JitterPlan),
}

/// One-way latencies between regions, sampled with integers only.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LatencyModel {
    regions: usize,
    /// Scaled base latencies, row by row, ns.
    base_ns: Vec<u64>,
    factor: InverseCdf,
    /// How far a path moves in 1 ns: 2^64 is once up and down.
    drift: u64,
}

impl LatencyModel {
    /// Prepares a table, scaled by `scale_ppm` (1_000_000 = as it is; 0 leaves the 1 ns that any message
    /// between two nodes takes).
    ///
    /// # Errors
    /// [`LatencyError`] for tables that are not square or have absurd entries, and contradictory jitter.
    pub fn new(table: &LatencyTable, scale_ppm: u64, jitter: &JitterPlan) -> Result<Self, LatencyError> {
        let regions = table.regions.len();
        let square = table.one_way_ns.len() == regions && table.one_way_ns.iter().all(|r| r.len() == regions);
        if regions == 0 || !square {
            return Err(LatencyError::Shape { table: table.name.clone() });
        }
        if let Some(&ns) = table.one_way_ns.iter().flatten().find(|&&ns| ns > ONE_WAY_MAX_NS) {
            return Err(LatencyError::TooLong { table: table.name.clone(), ns });
        }
        if scale_ppm > SCALE_MAX_PPM {
            return Err(LatencyError::Scale { ppm: scale_ppm });
        }
        let scaled = |ns: &u64| (ns * scale_ppm).div_ceil(1_000_000);
        let base_ns: Vec<u64> = table.one_way_ns.iter().flatten().map(scaled).collect();
        let factor = distribution(jitter)?;
        Ok(Self { regions, drift: drift(&base_ns, &factor), base_ns, factor })
    }

    /// The same model with every base latency times `factor_ppm`, rounded up. The jitter stays.
    pub fn scaled(&self, factor_ppm: u64) -> Self {
        let zones: Vec<_> = (0..self.regions as u16).map(|region| (region, None)).collect();
        self.over_zones(&zones, factor_ppm)
    }

    /// A model whose rows are `zones`: regions of this model, some with a factor of their own. A pair of zones has the larger of
    /// their factors, and `common_ppm` if neither has one.
    pub(super) fn over_zones(&self, zones: &[(u16, Option<u64>)], common_ppm: u64) -> Self {
        let pairs = zones.iter().flat_map(|from| zones.iter().map(move |to| (from, to)));
        let base_ns = pairs.map(|(&(from, from_ppm), &(to, to_ppm))| {
            let factor_ppm = from_ppm.max(to_ppm).unwrap_or(common_ppm);
            let ns = u128::from(self.base_ns(from.into(), to.into())) * u128::from(factor_ppm);
            u64::try_from(ns.div_ceil(1_000_000)).unwrap_or(u64::MAX)
        });
        let base_ns: Vec<u64> = base_ns.collect();
        Self {
            regions: zones.len(),
            drift: drift(&base_ns, &self.factor),
            base_ns,
            factor: self.factor.clone(),
        }
    }

    /// Number of regions.
    pub fn regions(&self) -> usize {
        self.regions
    }

    /// Scaled latency without jitter, ns.
    #[inline]
    pub fn base_ns(&self, from_region: u32, to_region: u32) -> u64 {
        self.base_ns[from_region as usize * self.regions + to_region as usize]
    }

    /// The round-trip time without jitter, ns. The directions can differ.
    #[inline]
    pub(crate) fn round_trip_ns(&self, here: u16, there: u16) -> u64 {
        self.base_ns(here.into(), there.into()) + self.base_ns(there.into(), here.into())
    }

    /// A latency, ns: base times the factor at the quantile that the upper bits of `random` (uniform over
    /// 64 bits) name, rounded down; at least 1 ns.
    #[inline]
    pub fn sample(&self, from_region: u32, to_region: u32, random: u64) -> u64 {
        times(self.base_ns(from_region, to_region), self.factor.sample(random))
    }

    /// The latencies from one region, for many messages at once.
    #[inline(always)]
    pub fn from_region(&self, region: u16) -> LatenciesFrom<'_> {
        let start = usize::from(region) * self.regions;
        let base_ns = &self.base_ns[start..start + self.regions];
        LatenciesFrom { base_ns, factor: &self.factor, drift: self.drift }
    }

    /// Latency of a message sent at `at_ns`, ns. `path`: 64 uniform bits that belong to the two nodes.
    #[inline]
    pub fn on_path(&self, from_region: u16, to_region: u16, path: u64, at_ns: u64) -> u64 {
        self.from_region(from_region).on_path(to_region, path, at_ns)
    }

    /// The latest departure time that arrives by `arrive_ns`, ns.
    pub fn left_ns(&self, from_region: u16, to_region: u16, path: u64, arrive_ns: u64) -> u64 {
        let latencies = self.from_region(from_region);
        let arrival = |left_ns: u64| left_ns.saturating_add(latencies.on_path(to_region, path, left_ns));
        let mut left_ns = arrive_ns;
        // A path moves so slowly that each round is at least four times closer.
        for _ in 0..32 {
            let next = arrive_ns.saturating_sub(latencies.on_path(to_region, path, left_ns));
            if next == left_ns {
                break;
            }
            left_ns = next;
        }
        while arrival(left_ns + 1) <= arrive_ns {
            left_ns += 1;
        }
        while left_ns > 0 && arrival(left_ns) > arrive_ns {
            left_ns -= 1;
        }
        left_ns
    }

    /// The minimum latency [`Self::sample`] can give for a pair of regions, ns.
    #[inline]
    pub fn floor_ns(&self, from_region: u32, to_region: u32) -> u64 {
        times(self.base_ns(from_region, to_region), self.factor.least())
    }

    /// The minimum latency [`Self::sample`] can give for any pair of regions, ns.
    pub fn least_ns(&self) -> u64 {
        (0..self.regions as u32)
            .flat_map(|a| (0..self.regions as u32).map(move |b| (a, b)))
            .map(|(a, b)| self.floor_ns(a, b))
            .min()
            .unwrap_or(1)
    }

    /// The minimum latency between any two partitions, ns: how far one may run ahead of the others.
    /// `partitions[p]` lists the regions in which partition `p` has nodes. `None` if fewer than two
    /// partitions have nodes.
    pub fn lookahead_ns(&self, partitions: &[Vec<u32>]) -> Option<u64> {
        let mut least: Option<u64> = None;
        for (i, first) in partitions.iter().enumerate() {
            for second in &partitions[i + 1..] {
                for &a in first {
                    for &b in second {
                        let ns = self.floor_ns(a, b).min(self.floor_ns(b, a));
                        least = Some(least.map_or(ns, |l| l.min(ns)));
                    }
                }
            }
        }
        least
    }
}

/// What [`LatencyModel`] has for messages from one region.
#[derive(Clone, Copy, Debug)]
pub struct LatenciesFrom<'a> {
    base_ns: &'a [u64],
    factor: &'a InverseCdf,
    drift: u64,
}

impl LatenciesFrom<'_> {
    /// As [`LatencyModel::sample`].
    #[inline(always)]
    pub fn sample(&self, to_region: u16, random: u64) -> u64 {
        times(self.base_ns[usize::from(to_region)], self.factor.sample(random))
    }

    /// As [`LatencyModel::on_path`].
    #[inline(always)]
    pub fn on_path(&self, to_region: u16, path: u64, at_ns: u64) -> u64 {
        // Up through the distribution and down again: at any moment all quantiles are equally likely.
        let turn = path.wrapping_add(at_ns.wrapping_mul(self.drift));
        let place = (turn ^ ((turn as i64) >> 63) as u64) << 1;
        self.factor.times(place, self.base_ns[usize::from(to_region)]).max(1)
    }
}

/// As fast as [`DRIFT_NS`] allows, and so that the longest latency never changes by more than a quarter of the time
/// that passes.
fn drift(base_ns: &[u64], factor: &InverseCdf) -> u64 {
    let longest_ns = base_ns.iter().max().copied().unwrap_or(0);
    // A cell of the distribution is 1/2048 of the cycle.
    let change_ns = factor.steepest().apply(SimDuration(longest_ns)).0;
    let way_ns = u128::from(change_ns) * 4 * 2048;
    u64::try_from((1_u128 << 64) / way_ns.max(DRIFT_NS.into())).unwrap_or(0)
}

/// Latency times a factor, rounded down, at least 1 ns.
#[inline(always)]
fn times(base_ns: u64, factor: Factor) -> u64 {
    factor.apply(SimDuration(base_ns)).0.max(1)
}

/// The distribution of the clamped factor.
fn distribution(jitter: &JitterPlan) -> Result<InverseCdf, LatencyError> {
    let refused = || LatencyError::Jitter(jitter.clone());
    let JitterPlan { p90_ppm, floor_ppm, cap_ppm } = *jitter;
    let ordered = 0 < floor_ppm && floor_ppm <= 1_000_000 && 1_000_000 <= p90_ppm && p90_ppm <= cap_ppm;
    if !ordered || cap_ppm > CAP_MAX_PPM {
        return Err(refused());
    }
    let sigma = math::ln(p90_ppm as f64 / 1e6) / math::normal_quantile(0.9);
    // Both are exact multiples of the factor's unit, the floor rounded up and the cap down, so that neither
    // is crossed.
    let floor = (floor_ppm * FACTOR_UNITS).div_ceil(1_000_000) as f64 / FACTOR_UNITS as f64;
    let cap = (cap_ppm * FACTOR_UNITS / 1_000_000) as f64 / FACTOR_UNITS as f64;
    let quantile = |p: f64| math::exp(sigma * math::normal_quantile(p)).min(cap);
    InverseCdf::from_quantiles(quantile, floor).map_err(|_| refused())
}
