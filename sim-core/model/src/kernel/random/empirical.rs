//! Distributions given by measured quantiles.

use serde::{Deserialize, Serialize};

const MILLION: u64 = 1_000_000;

/// A distribution of whole numbers, as a quantile function that is linear between points and constant beyond them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Empirical {
    /// The built-in name or the file that it was read from.
    pub name: String,
    /// Cumulative probability in parts per million, and value. Neither decreases; two points at one probability make a step.
    pub points: Vec<(u64, u64)>,
}

impl Empirical {
    /// A distribution through these points.
    pub fn new(name: impl Into<String>, points: Vec<(u64, u64)>) -> Self {
        Self { name: name.into(), points }
    }

    /// The value at a cumulative probability; 0 without points.
    pub fn quantile(&self, ppm: u64) -> u64 {
        let after = self.points.partition_point(|(point_ppm, _)| *point_ppm <= ppm);
        match (after.checked_sub(1).map(|at| self.points[at]), self.points.get(after)) {
            (Some((from, low)), Some(&(to, high))) => {
                let rise = u128::from(high.saturating_sub(low)) * u128::from(ppm - from);
                low + (rise / u128::from(to - from)) as u64
            }
            (Some((_, value)), None) | (None, Some(&(_, value))) => value,
            (None, None) => 0,
        }
    }

    /// The largest value.
    pub fn max(&self) -> u64 {
        self.quantile(MILLION)
    }

    /// The mean.
    pub fn mean(&self) -> f64 {
        let (mut sum, mut before) = (0.0, (0, self.points.first().map_or(0, |(_, value)| *value)));
        for point in self.points.iter().copied().chain([(MILLION, self.max())]) {
            sum += point.0.saturating_sub(before.0) as f64 * (point.1 as f64 + before.1 as f64) / 2.0;
            before = point;
        }
        sum / MILLION as f64
    }

    /// The distribution of `change(value)`, for a function that never decreases.
    #[must_use]
    pub fn map(&self, change: impl Fn(u64) -> u64) -> Self {
        Self::new(&self.name, self.points.iter().map(|(ppm, value)| (*ppm, change(*value))).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_interpolated_and_steps_are_kept() {
        let distribution =
            Empirical::new("", vec![(100_000, 10), (500_000, 50), (500_000, 90), (900_000, 90)]);
        assert_eq!(
            [0, 300_000, 499_999, 500_000, 999_999].map(|ppm| distribution.quantile(ppm)),
            [10, 30, 49, 90, 90]
        );
        // 10 % at 10, 40 % at a mean of 30, and 50 % at 90.
        assert_eq!((distribution.mean(), distribution.max()), (58.0, 90));
    }
}
