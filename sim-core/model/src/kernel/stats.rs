//! Means, quantiles and samples of times.
//!
//! **The percentile rule** is nearest rank: of n values in ascending order, the p-th percentile is the one
//! of rank ceil(p n / 100), at least 1. What never happened (a node that never received a block) counts as
//! later than everything that did: it is part of n, and a percentile that falls on it has no value. A
//! percentile therefore never looks better because slow nodes were lost.

use super::math::{self, nearest_rank};
use serde::Serialize;

/// Durations in nanoseconds, in ascending order, and how many awaited ones never happened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    sorted: Vec<u64>,
    missing: u64,
}

impl FromIterator<Option<u64>> for Sample {
    fn from_iter<I: IntoIterator<Item = Option<u64>>>(iter: I) -> Self {
        let mut sample = Self::default();
        for value in iter {
            match value {
                Some(value) => sample.sorted.push(value),
                None => sample.missing += 1,
            }
        }
        sample.sorted.sort_unstable();
        sample
    }
}

impl Sample {
    /// Number of values awaited: those that happened and those that did not.
    pub fn len(&self) -> u64 {
        self.sorted.len() as u64 + self.missing
    }

    /// Whether nothing was awaited.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Number of awaited values that never happened.
    pub fn missing(&self) -> u64 {
        self.missing
    }

    /// The values that happened, ascending.
    pub fn values(&self) -> &[u64] {
        &self.sorted
    }

    /// The percentile at `permille` (950 = p95) by nearest rank; `None` if nothing was awaited or the rank
    /// falls on something that never happened.
    pub fn percentile(&self, permille: u32) -> Option<u64> {
        percentile(&self.sorted, self.missing, permille)
    }

    /// Mean of the values that happened.
    pub fn mean(&self) -> Option<f64> {
        let n = self.sorted.len();
        let sum: u128 = self.sorted.iter().map(|&v| u128::from(v)).sum();
        (n > 0).then(|| sum as f64 / n as f64)
    }

    /// The usual percentiles in one value.
    pub fn distribution(&self) -> Distribution {
        Distribution {
            samples: self.len(),
            missing: self.missing,
            censored: 0,
            mean_ns: self.mean(),
            min_ns: self.sorted.first().copied(),
            p50_ns: self.percentile(500),
            p90_ns: self.percentile(900),
            p95_ns: self.percentile(950),
            p99_ns: self.percentile(990),
            max_ns: self.sorted.last().copied(),
        }
    }
}

/// Percentiles of a [`Sample`], with its size. All times in ns.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Distribution {
    /// Values awaited.
    pub samples: u64,
    /// Of these, how many never happened; they rank after all others.
    pub missing: u64,
    /// Of the missing ones, how many were censored: the run ended before they could happen.
    pub censored: u64,
    /// Mean of those that happened, ns.
    pub mean_ns: Option<f64>,
    /// Minimum, ns.
    pub min_ns: Option<u64>,
    /// 50th percentile, ns.
    pub p50_ns: Option<u64>,
    /// 90th percentile, ns.
    pub p90_ns: Option<u64>,
    /// 95th percentile, ns.
    pub p95_ns: Option<u64>,
    /// 99th percentile, ns.
    pub p99_ns: Option<u64>,
    /// Maximum of those that happened, ns.
    pub max_ns: Option<u64>,
}

/// The percentile at `permille` of ascending values and of `missing` further ones that rank after them, by nearest rank.
pub fn percentile<T: Copy>(sorted: &[T], missing: u64, permille: u32) -> Option<T> {
    sorted.get(nearest_rank(sorted.len() as u64 + missing, permille) as usize - 1).copied()
}

/// The middle value, or the greater of the two in the middle; `None` if there are none.
pub fn upper_median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied()
}

/// Mean of values; `None` if there are none.
pub fn mean(values: &[f64]) -> Option<f64> {
    (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64)
}

/// Standard deviation of a sample (n - 1); `None` below two values.
pub fn deviation(values: &[f64]) -> Option<f64> {
    let mean = mean(values).filter(|_| values.len() > 1)?;
    let squares: f64 = values.iter().map(|v| (v - mean) * (v - mean)).sum();
    Some(math::sqrt(squares / (values.len() - 1) as f64))
}

/// Quantile by linear interpolation between order statistics (type 7 of Hyndman and Fan 1996).
pub fn quantile(values: &[f64], share: f64) -> Option<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    let at = share.clamp(0.0, 1.0) * (sorted.len().checked_sub(1)? as f64);
    let low = at.floor() as usize;
    let high = (low + 1).min(sorted.len() - 1);
    Some(sorted[low] + (sorted[high] - sorted[low]) * (at - low as f64))
}

/// As [`quantile`], with `beyond` further values that are greater than any number: `None` where it depends on one of them.
pub fn quantile_of(values: &[f64], beyond: usize, share: f64) -> Option<f64> {
    if beyond == 0 {
        return quantile(values, share);
    }
    let at = share.clamp(0.0, 1.0) * ((values.len() + beyond).checked_sub(1)? as f64);
    let last = values.len().checked_sub(1)?;
    // Interpolation asks for the next value, too, unless it is met exactly.
    if at.ceil() > last as f64 {
        return None;
    }
    quantile(values, if last == 0 { 0.0 } else { at / last as f64 })
}

/// `part / whole`, or 0 if `whole` is zero.
pub fn ratio(part: u64, whole: u64) -> f64 {
    if whole == 0 { 0.0 } else { part as f64 / whole as f64 }
}

/// `(value - base) / base`; `None` if the base is zero.
pub fn relative_change(base: f64, value: f64) -> Option<f64> {
    (base > 0.0).then(|| (value - base) / base)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nearest_rank_matches_hand_values() {
        let sample: Sample = (1..=20).rev().map(Some).collect();
        assert_eq!(sample.percentile(500), Some(10));
        assert_eq!(sample.percentile(950), Some(19));
        assert_eq!(sample.percentile(951), Some(20));
        assert_eq!(sample.percentile(1000), Some(20));
        assert_eq!(sample.percentile(0), Some(1));
        let one: Sample = [Some(7)].into_iter().collect();
        assert_eq!(one.percentile(1), Some(7));
        assert_eq!(one.percentile(950), Some(7));
    }

    #[test]
    fn what_never_happened_ranks_last() {
        let sample: Sample = [Some(3), None, Some(1), Some(2)].into_iter().collect();
        assert_eq!((sample.len(), sample.missing()), (4, 1));
        assert_eq!(sample.percentile(750), Some(3));
        assert_eq!(sample.percentile(760), None);
        assert_eq!(sample.distribution().p95_ns, None);
        assert_eq!(sample.distribution().max_ns, Some(3));
        assert_eq!(sample.mean(), Some(2.0));
    }

    #[test]
    fn nothing_has_no_percentile() {
        let nothing = Sample::default();
        assert!(nothing.is_empty());
        assert_eq!(nothing.distribution(), Distribution::default());
        assert_eq!(percentile::<i64>(&[], 0, 500), None);
        assert_eq!(relative_change(0.0, 3.0), None);
        assert_eq!(ratio(1, 0), 0.0);
    }

    #[test]
    fn signed_median_is_nearest_rank() {
        assert_eq!(percentile(&[-3, 1, 5], 0, 500), Some(1));
        assert_eq!(percentile(&[-3, 5], 0, 500), Some(-3));
        assert_eq!(upper_median(vec![5.0, -3.0]), Some(5.0));
    }

    #[test]
    fn quantiles_interpolate() {
        let values = [4.0, 1.0, 3.0, 2.0];
        assert_eq!(quantile(&values, 0.5), Some(2.5));
        assert_eq!((quantile(&values, 0.0), quantile(&values, 1.0)), (Some(1.0), Some(4.0)));
        assert_eq!(quantile(&[], 0.5), None);
        // One of five was never reached.
        assert_eq!(quantile_of(&values, 1, 0.5), Some(3.0));
        assert_eq!((quantile_of(&values, 1, 0.0), quantile_of(&values, 1, 0.9)), (Some(1.0), None));
        assert_eq!((quantile_of(&values, 0, 0.5), quantile_of(&[], 3, 0.0)), (Some(2.5), None));
    }
}
