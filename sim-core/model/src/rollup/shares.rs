//! Each rollup's share of the demand or of the liquidity.
//!
//! **Captures.** Equal shares, Zipf's law, or given numbers. A whole amount is divided without remainder: rollup i gets what lies
//! between the rounded-down beginnings of its share and the next. **Leaves out.** Shares that change.
//! **Parameters.** [`SharesPlan`]. **Source** the inverse of the Herfindahl index is the usual effective number of equal shares.
//! **Checked against** its sums and closed forms here.

use super::params::SharesPlan;
use crate::kernel::random::{Weighted, WeightsError, Zipf, uniform_below};
use parallel_evm::U256;

/// A share for every rollup.
#[derive(Clone, Debug)]
pub enum Shares {
    /// This many equal shares.
    Equal(u64),
    /// By rank.
    Zipf(Zipf),
    /// Given numbers.
    Given(Weighted),
}

impl Shares {
    /// Shares of `count` rollups.
    ///
    /// # Errors
    /// When they make no distribution.
    pub fn new(plan: &SharesPlan, count: u32) -> Result<Self, WeightsError> {
        match plan {
            SharesPlan::Equal => Ok(Self::Equal(u64::from(count.max(1)))),
            SharesPlan::Zipf { exponent_ppm } => {
                Zipf::new(count as usize, *exponent_ppm as f64 / 1e6).map(Self::Zipf)
            }
            SharesPlan::Given(weights) => Weighted::new(weights.iter().copied()).map(Self::Given),
        }
    }

    /// A rollup drawn by share.
    pub fn sample(&self, bits: u64) -> u32 {
        match self {
            Self::Equal(count) => uniform_below(bits, *count) as u32,
            Self::Zipf(zipf) => zipf.sample(bits) as u32,
            Self::Given(weighted) => weighted.sample(bits) as u32,
        }
    }

    /// A rollup other than `except`, drawn by share; `except` itself if no other has a share.
    pub fn sample_other(&self, bits: u64, except: u32) -> u32 {
        let (from, to, total) = self.span(except);
        if to - from == total {
            return except;
        }
        let drawn = uniform_below(bits, total - (to - from));
        let drawn = if drawn < from { drawn } else { drawn + (to - from) };
        let (mut low, mut high) = (0, self.count() - 1);
        while low < high {
            let middle = low + (high - low) / 2;
            if self.span(middle).1 <= drawn { low = middle + 1 } else { high = middle }
        }
        low
    }

    /// A rollup other than `except`, drawn by share, or uniformly if no other has a share.
    pub fn sample_elsewhere(&self, bits: u64, except: u32) -> u32 {
        Some(self.sample_other(bits, except))
            .filter(|other| *other != except)
            .unwrap_or_else(|| Self::Equal(self.count().into()).sample_other(bits, except))
    }

    /// A rollup's share of the whole.
    pub fn of(&self, rollup: u32) -> f64 {
        let (from, to, total) = self.span(rollup);
        (to - from) as f64 / total as f64
    }

    /// Number of rollups.
    pub fn count(&self) -> u32 {
        match self {
            Self::Equal(count) => *count as u32,
            Self::Zipf(zipf) => zipf.weights().len() as u32,
            Self::Given(weighted) => weighted.len() as u32,
        }
    }

    /// The start and the end of a rollup's share, and the sum of all shares.
    fn span(&self, rollup: u32) -> (u64, u64, u64) {
        let span_in = |weights: &Weighted| {
            let end = weights.up_to(rollup as usize);
            (end - weights.weight(rollup as usize), end, weights.total())
        };
        match self {
            Self::Equal(count) => (u64::from(rollup), u64::from(rollup) + 1, *count),
            Self::Zipf(zipf) => span_in(zipf.weights()),
            Self::Given(weighted) => span_in(weighted),
        }
    }

    /// A rollup's part of `whole`, which must be below 2^192; the parts sum to it.
    pub fn part(&self, rollup: u32, whole: U256) -> U256 {
        let (from, to, total) = self.span(rollup);
        let at = |place: u64| whole * U256::from(place) / U256::from(total);
        at(to) - at(from)
    }

    /// The effective number of equal shares: one over the sum of their squares.
    pub fn effective_number(&self) -> f64 {
        1.0 / (0..self.count()).map(|rollup| self.of(rollup) * self.of(rollup)).sum::<f64>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn plans(given: Vec<u64>) -> [SharesPlan; 4] {
        [
            SharesPlan::Equal,
            SharesPlan::Zipf { exponent_ppm: 1_000_000 },
            SharesPlan::Zipf { exponent_ppm: 2_500_000 },
            SharesPlan::Given(given),
        ]
    }

    proptest! {
        #[test]
        fn the_parts_sum_to_the_whole_and_none_is_larger_than_its_share_by_a_unit(
            given in prop::collection::vec(1_u64..1_000_000, 1..60), whole in any::<u128>(),
        ) {
            let count = given.len() as u32;
            for plan in plans(given) {
                let shares = Shares::new(&plan, count).unwrap();
                prop_assert_eq!(shares.count(), count);
                let whole = U256::from(whole);
                let parts: Vec<U256> = (0..count).map(|rollup| shares.part(rollup, whole)).collect();
                prop_assert_eq!(parts.iter().sum::<U256>(), whole);
                for (rollup, part) in parts.into_iter().enumerate() {
                    let (from, to, total) = shares.span(rollup as u32);
                    let share = whole * U256::from(to - from) / U256::from(total);
                    prop_assert!(part.abs_diff(share) <= U256::ONE);
                }
            }
        }
    }

    #[test]
    fn other_rollups_are_drawn_in_proportion_to_their_shares() {
        let shares = Shares::new(&SharesPlan::Given(vec![1, 6, 0, 3]), 4).unwrap();
        let mut drawn = [0; 4];
        (0..400)
            .for_each(|step| drawn[shares.sample_other(u64::MAX / 400 * step + (1 << 40), 1) as usize] += 1);
        assert_eq!(drawn, [100, 0, 0, 300]);
        assert_eq!(Shares::Equal(1).sample_other(7, 0), 0);
    }

    #[test]
    fn effective_numbers_are_those_of_their_closed_forms() {
        let number = |plan: SharesPlan, count| Shares::new(&plan, count).unwrap().effective_number();
        assert!((number(SharesPlan::Equal, 64) - 64.0).abs() < 1e-9);
        assert!((number(SharesPlan::Given(vec![5, 0, 5, 0]), 4) - 2.0).abs() < 1e-9);
        // (sum 1/r)^2 / sum 1/r^2 for ten ranks.
        let zipf = 2.928_968_253_968_254_f64 * 2.928_968_253_968_254 / 1.549_767_731_166_540_7;
        // Weights are multiples of 2^-40.
        assert!((number(SharesPlan::Zipf { exponent_ppm: 1_000_000 }, 10) - zipf).abs() < 1e-9);
        // 46.6, 30.9, 6 and 16.5 % over 50 more: a Herfindahl index of 0.317.
        let shares = [46_600, 30_900, 6_000].into_iter().chain([330; 50]).collect();
        assert!((number(SharesPlan::Given(shares), 53) - 3.15).abs() < 0.02);
    }
}
