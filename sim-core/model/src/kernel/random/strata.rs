//! Stratified draws, with which a short series represents its distribution.
//!
//! A series is cut into independent groups of [`STRATA`] draws. A group has one draw in each of as many equally likely ranges, in random
//! order (Latin hypercube sampling). One quantity *leads*, and others may follow it. The two indices at which the leader is in neighbouring
//! ranges form an antithetic pair: the leader lies high in one range if it lies low in the other, and each follower is `u` at one index
//! and `1 - u` at the other. So if one of the two latest blocks is large, the other is small.
//!
//! Every draw is uniform, and the quantities of one index are independent of each other. Within a group, two draws of a quantity have a
//! correlation of -1/31 however far apart they are, and no draw depends on the length of the series.

use super::{Purpose, draw, draw_pair};

/// The number of consecutive draws of [`stratified`], from index 0 on, that cover the unit interval evenly.
pub const STRATA: u64 = 32;

/// 64 random bits for the `index`-th draw of `entity`, which follows the entity `leader` unless it is that itself.
///
/// Only the high bits are stratified, which are those that [`uniform_below`](super::uniform_below) and the other samplers use.
pub fn stratified(seed: u64, purpose: Purpose, leader: u64, entity: u64, index: u64) -> u64 {
    // Even counters order the ranges, and odd ones give the position within a range.
    let first = index - index % STRATA;
    let order = |entity: u64, index: u64| (draw(seed, purpose, entity, 2 * index), index);
    let in_stratum = |stratum: u64, bits: u64| stratum << (64 - STRATA.ilog2()) | bits >> STRATA.ilog2();

    let (stratum, below) = rank(first..first + STRATA, index, |index| order(leader, index));
    let is_upper = stratum % 2 == 1;
    if entity == leader {
        let position = |index: u64| draw(seed, purpose, entity, 2 * index + 1);
        return in_stratum(stratum, if is_upper { !position(below) } else { position(index) });
    }
    let pair = first + stratum / 2;
    let (low_stratum, _) = rank(first..first + STRATA / 2, pair, |pair| order(entity, pair));
    let [position, side] = draw_pair(seed, purpose, entity, 2 * pair + 1);
    let low = in_stratum(low_stratum, position);
    if is_upper == (side >> 63 == 1) { low } else { !low }
}

/// How many of `all` come before `index` in an order, and the last of those; `index` itself if there is none.
#[inline]
fn rank(all: std::ops::Range<u64>, index: u64, order: impl Fn(u64) -> (u64, u64)) -> (u64, u64) {
    let key = order(index);
    let before = all.map(&order).filter(|other| *other < key);
    let (count, last) = before.fold((0, None), |(count, last), other| (count + 1, Some(other).max(last)));
    (count, last.unwrap_or(key).1)
}

#[cfg(test)]
mod tests {
    use super::super::{uniform_below, unit_f64};
    use super::*;

    const LEADER: u64 = 3;

    fn bits(seed: u64, entity: u64, index: u64) -> u64 {
        stratified(seed, Purpose::SLOT, LEADER, entity, index)
    }

    #[test]
    fn each_group_has_one_draw_in_every_stratum_in_another_order() {
        for entity in [LEADER, 4] {
            let strata = |first: u64| -> Vec<u64> {
                (first..first + STRATA).map(|index| uniform_below(bits(7, entity, index), STRATA)).collect()
            };
            assert_ne!(strata(0), strata(STRATA));
            for mut group in [strata(0), strata(STRATA)] {
                group.sort_unstable();
                assert_eq!(group, (0..STRATA).collect::<Vec<_>>());
            }
        }
    }

    #[test]
    fn neighbouring_draws_of_the_leader_are_antithetic_in_every_quantity() {
        let mut group: Vec<[u64; 2]> =
            (STRATA..2 * STRATA).map(|index| [LEADER, 4].map(|entity| bits(7, entity, index))).collect();
        group.sort_unstable();
        for lower in (0..group.len()).step_by(2) {
            let (lower, upper) = (group[lower], group[lower + 1]);
            assert_eq!([lower[0] ^ upper[0], lower[1] ^ upper[1]], [u64::MAX >> 4, u64::MAX]);
        }
    }

    #[test]
    fn the_quantities_of_one_index_are_uniform_and_independent() {
        // The leader has 64 classes, so that its position within a stratum counts too.
        let mut counts = [0_u32; 64 * 3 * 3];
        for seed in 0..23_040 {
            let class = |entity: u64, classes: u64| uniform_below(bits(seed, entity, 5), classes) as usize;
            counts[class(LEADER, 64) * 9 + class(4, 3) * 3 + class(5, 3)] += 1;
        }
        // Chi-square with 575 degrees of freedom has a standard deviation of 34.
        let chi_square: f64 =
            counts.iter().map(|count| f64::from(*count) - 40.0).map(|excess| excess * excess / 40.0).sum();
        assert!((439.0..711.0).contains(&chi_square), "{chi_square}");
    }

    #[test]
    fn consecutive_draws_are_nearly_independent() {
        for entity in [LEADER, 4] {
            let centred: Vec<f64> =
                (0..=20_000).map(|index| unit_f64(bits(1, entity, index)) - 0.5).collect();
            let products = centred.iter().zip(&centred[1..]).map(|(before, after)| before * after);
            // 31 of 32 neighbours are in one group, and the standard error is 0.007.
            let correlation = 12.0 * products.sum::<f64>() / 20_000.0;
            assert!((correlation + 1.0 / 32.0).abs() < 0.028, "{correlation}");
        }
    }
}
