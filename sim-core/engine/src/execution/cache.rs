//! The share of a block's keys that a cache misses.
//!
//! **Captures** a least-recently-used cache in its steady state, under accesses whose popularity follows Zipf's law over all keys of
//! the state. A key counts once per block, so a larger block reaches further into the unpopular keys. **Leaves out** which keys the
//! run's transactions use, that popularity changes, and keys that do not exist yet. **Source** Che, Tung and Wang, "Hierarchical web
//! caching systems" (2002): a cache holds what was accessed within some time. **Checked against** a real cache, below.

use sim_model::kernel::math::{exp, exp_m1, pow};

/// The factor between the lengths of neighbouring blocks in the table.
const STEP: f64 = 1.5;
/// The maximum number of distinct keys in a block.
const BLOCK_KEYS_MAX: f64 = 1e8;
const BISECTIONS: usize = 40;

/// Keys of about the same popularity.
struct Band {
    keys: f64,
    /// How often each is accessed, relative to the most popular key.
    rate: f64,
}

fn bands(keys: u64, exponent: f64) -> Vec<Band> {
    let (mut bands, mut first) = (Vec::new(), 1);
    while first <= keys {
        let count = (first / 8).clamp(1, keys - first + 1);
        let middle = first as f64 + (count - 1) as f64 / 2.0;
        bands.push(Band { keys: count as f64, rate: pow(middle, -exponent) });
        first += count;
    }
    bands
}

impl Band {
    /// The expected number of keys that are accessed within `time`.
    fn accessed(&self, time: f64) -> f64 {
        -self.keys * exp_m1(-self.rate * time)
    }
}

/// The share of misses by the number of distinct keys in a block, ascending. It is empty if the cache holds the whole state.
#[derive(Clone, Debug)]
pub(super) struct Misses(Vec<(f64, f64)>);

impl Misses {
    pub fn new(keys: u64, cached_keys: u64, exponent: f64) -> Self {
        if cached_keys >= keys {
            return Self(Vec::new());
        }
        let bands = bands(keys, exponent);
        let distinct = |time: f64| bands.iter().map(|band| band.accessed(time)).sum::<f64>();
        // The logarithm of the time for which the cache keeps a key.
        let (mut low, mut high) = (-60.0, 100.0);
        for _ in 0..BISECTIONS {
            let middle = f64::midpoint(low, high);
            *(if distinct(exp(middle)) < cached_keys as f64 { &mut low } else { &mut high }) = middle;
        }
        let is_absent: Vec<f64> = bands.iter().map(|band| exp(-band.rate * exp(low))).collect();
        let mut time = 1.0 / bands.iter().map(|band| band.keys * band.rate).sum::<f64>();
        let mut table = Vec::new();
        loop {
            let (mut accessed, mut missed) = (0.0, 0.0);
            for (band, is_absent) in bands.iter().zip(&is_absent) {
                let band_keys = band.accessed(time);
                (accessed, missed) = (accessed + band_keys, missed + band_keys * is_absent);
            }
            table.push((accessed, missed / accessed));
            if accessed >= BLOCK_KEYS_MAX.min(0.99 * keys as f64) {
                return Self(table);
            }
            time *= STEP;
        }
    }

    /// The same share in every block.
    pub fn constant(share: f64) -> Self {
        Self(vec![(0.0, share)])
    }

    /// The share of a block's distinct keys that are not in the cache when it begins.
    pub fn share(&self, block_keys: u64) -> f64 {
        let keys = block_keys as f64;
        let above = self.0.partition_point(|(accessed_keys, _)| *accessed_keys < keys);
        match (self.0[..above].last(), self.0.get(above)) {
            (Some(low), Some(high)) => low.1 + (high.1 - low.1) * (keys - low.0) / (high.0 - low.0),
            (Some(only), None) | (None, Some(only)) => only.1,
            (None, None) => 0.0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::kernel::random::{Purpose, draw};
    use std::collections::{BTreeMap, BTreeSet};

    /// The miss rate of a real cache, over blocks of `block_keys` distinct keys.
    fn real(keys: usize, cached_keys: usize, exponent: f64, block_keys: usize) -> f64 {
        let mut sum = 0.0;
        let weight = |rank: usize| {
            sum += pow(rank as f64, -exponent);
            sum
        };
        let sums: Vec<f64> = (1..=keys).map(weight).collect();
        let (mut used_at, mut by_use) = (BTreeMap::new(), BTreeMap::new());
        let (mut now, mut misses, mut blocks) = (0, 0, 0);
        while blocks * block_keys < 30_000 {
            let (is_warm, mut block) = (by_use.len() == cached_keys, BTreeSet::new());
            while block.len() < block_keys {
                now += 1;
                let lot = draw(1, Purpose::CONTENT, 0, now) as f64 / u64::MAX as f64 * sum;
                let key = sums.partition_point(|cumulative| *cumulative < lot);
                let before = used_at.insert(key, now);
                misses += usize::from(block.insert(key) && before.is_none() && is_warm);
                if let Some(before) = before {
                    by_use.remove(&before);
                }
                by_use.insert(now, key);
                if by_use.len() > cached_keys {
                    used_at.remove(&by_use.pop_first().unwrap().1);
                }
            }
            blocks += usize::from(is_warm);
        }
        misses as f64 / (blocks * block_keys) as f64
    }

    #[test]
    fn the_share_of_misses_is_that_of_a_real_cache() {
        for (cached, exponent, block) in
            [(5_000, 1.0, 50), (5_000, 1.0, 1_000), (20_000, 0.7, 300), (2_000, 1.2, 100)]
        {
            let expected = real(100_000, cached, exponent, block);
            let share = Misses::new(100_000, cached as u64, exponent).share(block as u64);
            assert!((share - expected).abs() < 0.015, "{cached} {exponent} {block}: {share} and {expected}");
        }
    }

    #[test]
    fn uniform_accesses_miss_what_the_cache_does_not_hold() {
        for (cached, expected) in [(0, 1.0), (250_000, 0.75), (1_000_000, 0.0), (2_000_000, 0.0)] {
            for block in [0, 1, 1_000, 5_000_000] {
                let share = Misses::new(1_000_000, cached, 0.0).share(block);
                assert!((share - expected).abs() < 1e-6, "{cached} {block}: {share}");
            }
        }
    }
}
