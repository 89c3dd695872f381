//! One base fee from several targets, each with its own adjustment window.
//!
//! **Captures** the rule of Arbitrum since ArbOS 51: every target `i` allows `T_i` gas per second and keeps a
//! backlog of what was used beyond it, `B_i = max(0, B_i + gas - T_i dt)`; the base fee is
//! `floor * P(sum_i B_i / (T_i A_i))` with the target's adjustment window `A_i`. `P` is the Taylor polynomial of degree four of
//! `exp`, which is 5 % below it at 2 and a quarter of it at 6. A short window responds to bursts, a long one to sustained load.
//! **Leaves out** weights by kind of resource. **Parameters** the lowest base fee and the targets ([`Windows`]). **Source** nitro,
//! `arbos/l2pricing/model.go`; the chain parameters of Arbitrum One.
//! **Checked against** the formula in floating point.
//!
//! Rounding: gas allowed in a time is rounded down; each `B_i / (T_i A_i)` is rounded down to a billionth; so is
//! each step of the polynomial. Nitro rounds to ten-thousandths.

use super::{BlockUse, FeeMarket, MarketState};
use crate::keys::Settings;
use serde::{Deserialize, Serialize};

/// Targets of Arbitrum One since ArbOS 51: gas per second, seconds. Source: its chain parameters.
const ARBITRUM_ONE: [(u64, u64); 6] = [
    (60_000_000, 9),
    (41_000_000, 52),
    (29_000_000, 329),
    (20_000_000, 2_105),
    (14_000_000, 13_485),
    (10_000_000, 86_400),
];

/// Parameters of `Windows`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(WindowsSpec)]
pub struct Windows {
    /// Lowest base fee. Default: `chain.base_fee`.
    #[key(floor: Price, range = "1 wei..=1 eth")]
    pub floor_wei: u64,
    /// The gas targets. Default: those of Arbitrum One since ArbOS 51: 60 Mgas per second over 9 s, 41 over 52 s, 29 over
    /// 329 s, 20 over 2105 s, 14 over 13485 s, 10 over 86400 s.
    // The state's gauges are their backlogs of gas.
    #[key(default = { ARBITRUM_ONE.map(|(gas_per_s, window_s)| Target { gas_per_s, window_s }) })]
    pub targets: Vec<Target>,
}

/// A rate of use, and how long a backlog of it takes to multiply the base fee by about e.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(TargetSpec)]
pub struct Target {
    /// Target gas per second.
    #[key(per_second: GasAmount, required, range = "1 gas..=1000 Ggas")]
    #[cost(GasLimit, Capacity)]
    pub gas_per_s: u64,
    /// Time in which usage at twice the target multiplies the base fee by e. Allowed: 1 s to 30 days, whole seconds.
    #[key(window: Duration, required, range = "1 s..=30 days", step = 1_000_000_000)]
    #[cost(None)]
    pub window_s: u64,
}

/// Unit of the exponent.
const BILLION: u64 = 1_000_000_000;

impl Target {
    /// The backlog's part of the exponent, billionths.
    fn exponent(&self, backlog: u64) -> u128 {
        let e_fold = u128::from(self.gas_per_s) * u128::from(self.window_s);
        u128::from(backlog) * u128::from(BILLION) / e_fold.max(1)
    }
}

/// The polynomial; its argument and result are in billionths.
fn growth(exponent: u128) -> u128 {
    let one = u128::from(BILLION);
    (1..=4).rev().fold(one, |sum, degree| one + sum.saturating_mul(exponent) / (degree * one))
}

/// The exponent at which the base fee is this multiple of the floor.
pub(crate) fn exponent_at(multiple: f64) -> f64 {
    let (mut low, mut high) = (0_u128, 1 << 50);
    while high - low > 1 {
        let middle = low.midpoint(high);
        if growth(middle) as f64 <= multiple * BILLION as f64 { low = middle } else { high = middle }
    }
    low as f64 / BILLION as f64
}

impl Windows {
    fn base_fee_wei(&self, backlogs: &[u64]) -> u64 {
        let exponent: u128 = self.targets.iter().zip(backlogs).map(|(t, b)| t.exponent(*b)).sum();
        let fee = u128::from(self.floor_wei).saturating_mul(growth(exponent)) / u128::from(BILLION);
        u64::try_from(fee).unwrap_or(u64::MAX)
    }

    /// Backlogs after `gas` was used and `elapsed_ns` passed.
    fn backlogs(&self, before: &[u64], gas: u64, elapsed_ns: u64) -> Vec<u64> {
        let owed = before.iter().copied().chain(std::iter::repeat(0));
        let after = self.targets.iter().zip(owed).map(|(target, backlog)| {
            let allowed = u128::from(target.gas_per_s) * u128::from(elapsed_ns) / u128::from(BILLION);
            let backlog = backlog.saturating_add(gas);
            backlog.saturating_sub(u64::try_from(allowed).unwrap_or(u64::MAX))
        });
        after.collect()
    }
}

impl FeeMarket for Windows {
    fn open(&self, state: &MarketState, elapsed_ns: u64) -> MarketState {
        let gauges = self.backlogs(&state.gauges, 0, elapsed_ns);
        MarketState { base_fee_wei: self.base_fee_wei(&gauges), gauges, ..MarketState::default() }
    }

    fn update(&self, state: &MarketState, used: &BlockUse) -> MarketState {
        let gauges = self.backlogs(&state.gauges, used.gas, 0);
        MarketState { base_fee_wei: self.base_fee_wei(&gauges), gauges, ..MarketState::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn one(gas_per_s: u64, window_s: u64) -> Windows {
        Windows { floor_wei: 20_000_000, targets: vec![Target { gas_per_s, window_s }] }
    }

    fn used(gas: u64) -> BlockUse {
        BlockUse { gas, ..BlockUse::new(32_000_000) }
    }

    #[test]
    fn an_e_fold_of_backlog_multiplies_the_floor_by_about_e_and_time_pays_it_back() {
        let windows = one(7_000_000, 100);
        let after = windows.update(&MarketState::default(), &used(700_000_000));
        assert_eq!(after.base_fee_wei, 54_166_666, "20,000,000 times 65/24, rounded down");
        assert!((exponent_at(115.0) - 6.0).abs() < 1e-8 && exponent_at(0.5) == 0.0);
        let later = windows.open(&after, 100_000_000_000);
        assert_eq!((later.base_fee_wei, later.gauges), (20_000_000, vec![0]));
        assert_eq!(windows.open(&after, 50_000_000_000).gauges, [350_000_000]);
    }

    #[test]
    fn extremes_saturate() {
        let windows = one(1, 1);
        let after = windows.update(&MarketState::default(), &used(u64::MAX));
        assert_eq!(after.base_fee_wei, u64::MAX);
        assert_eq!(windows.open(&after, u64::MAX).gauges, [u64::MAX - u64::MAX / BILLION]);
    }

    proptest! {
        #[test]
        fn the_base_fee_is_that_of_the_formula(
            targets in prop::collection::vec((1_000_000_u64..60_000_000, 9_u64..90_000), 1..6),
            blocks in prop::collection::vec((0_u64..32_000_000, 1_u64..2_000), 1..60),
        ) {
            let target = |(gas_per_s, window_s): (u64, u64)| Target { gas_per_s, window_s };
            let windows = Windows {
                floor_wei: 1_000_000_000,
                targets: targets.iter().copied().map(target).collect(),
            };
            let mut state = MarketState::default();
            let mut backlogs = vec![0.0_f64; targets.len()];
            for (number, (gas, elapsed_ms)) in (1_u32..).zip(blocks) {
                state = windows.open(&windows.update(&state, &used(gas)), elapsed_ms * 1_000_000);
                let (mut exponent, mut blur) = (0.0, 0.0);
                for (backlog, (rate, window)) in backlogs.iter_mut().zip(&targets) {
                    *backlog = (*backlog + gas as f64 - *rate as f64 * elapsed_ms as f64 / 1e3).max(0.0);
                    exponent += *backlog / (*rate as f64 * *window as f64);
                    // A billionth of rounding, and less than 1 gas of backlog per block.
                    blur += 1e-9 + f64::from(number) / (*rate as f64 * *window as f64);
                }
                let x = exponent;
                let expected = (1e9 * (1.0 + x + x * x / 2.0 + x * x * x / 6.0 + x * x * x * x / 24.0)).min(u64::MAX as f64);
                // The exponent's error (if small, the price's is as large, plus its square), and 1 wei at the end.
                // Each step of the polynomial rounds by a further billionth.
                let tolerance = expected * (blur * 1.01 + 4e-9) + 2.0;
                prop_assert!((state.base_fee_wei as f64 - expected).abs() < tolerance,
                    "{} {expected}", state.base_fee_wei);
            }
        }

        #[test]
        fn more_gas_never_makes_the_next_block_cheaper(a in 0_u64..1 << 40, b in 0_u64..1 << 40) {
            let windows = one(7_000_000, 102);
            let price = |gas| windows.update(&MarketState::default(), &used(gas)).base_fee_wei;
            prop_assert!(price(a.max(b)) >= price(a.min(b)) && price(a) >= windows.floor_wei);
        }
    }
}
