//! The bins of the histograms of times. They are the same in every run, so histograms merge by adding their counts.
//!
//! Each power of two is cut into 128 equal bins, and a time is replaced by the middle of its bin.

use crate::kernel::math::nearest_rank;
use crate::kernel::stats::Distribution;
use std::collections::BTreeMap;

const MANTISSA_BITS: u32 = 7;

/// The largest relative error of a time that is read from a histogram: 0.4 %.
pub const RELATIVE_ERROR: f64 = 1.0 / (2 << MANTISSA_BITS) as f64;

/// The bin of a time.
pub(crate) fn bin_of(ns: u64) -> u16 {
    let shift = (ns | 1).ilog2().saturating_sub(MANTISSA_BITS);
    ((u64::from(shift) << MANTISSA_BITS) + (ns >> shift)) as u16
}

/// The time that represents a bin, ns.
pub(crate) fn middle_ns(bin: u16) -> u64 {
    let shift = (u32::from(bin) >> MANTISSA_BITS).saturating_sub(1);
    let mantissa = u64::from(bin) - (u64::from(shift) << MANTISSA_BITS);
    (mantissa << shift) + (1 << shift) / 2
}

/// Merged histograms.
#[derive(Default)]
pub(crate) struct Histogram {
    /// The number of samples by time, ns.
    pub reached: BTreeMap<u64, u64>,
    /// Samples without a time.
    pub missing: u64,
    /// Those of them that are censored.
    pub censored: u64,
}

impl Histogram {
    /// Its percentiles, by the rule of [`crate::kernel::stats`].
    pub fn distribution(&self) -> Distribution {
        let reached: u64 = self.reached.values().sum();
        let percentile = |permille: u32| {
            let mut left = nearest_rank(reached + self.missing, permille);
            self.reached.iter().find_map(|(ns, count)| {
                left = left.saturating_sub(*count);
                (left == 0).then_some(*ns)
            })
        };
        let sum: u128 = self.reached.iter().map(|(ns, count)| u128::from(*ns) * u128::from(*count)).sum();
        Distribution {
            samples: reached + self.missing,
            missing: self.missing,
            censored: self.censored,
            mean_ns: (reached > 0).then(|| sum as f64 / reached as f64),
            min_ns: self.reached.keys().next().copied(),
            p50_ns: percentile(500),
            p90_ns: percentile(900),
            p95_ns: percentile(950),
            p99_ns: percentile(990),
            max_ns: self.reached.keys().next_back().copied(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_middle_of_a_bin_lies_in_it_and_within_the_stated_error_of_its_times() {
        let around_powers = (0..64).flat_map(|bit| [(1 << bit) - 1, 1 << bit, (1_u64 << bit) / 3 * 5]);
        for ns in (0..2_000).chain(around_powers).chain([u64::MAX]) {
            let middle = middle_ns(bin_of(ns));
            assert!(middle.abs_diff(ns) as f64 <= ns as f64 * RELATIVE_ERROR, "{ns} became {middle}");
            assert_eq!(bin_of(middle), bin_of(ns));
        }
    }
}
