//! The demand curve of an L1's users, which gives its base fee a level to return to.
//!
//! **Captures.** Users demand gas in inverse proportion to the base fee, so the fee is steady where they demand the gas target. That
//! elasticity of 1 is assumed. The simulated users send at their own rate. The fee market counts the difference between the curve and
//! their mean gas in addition to each block's, so batches, bursts and interventions move the fee as under EIP-1559 alone.
//! **Leaves out.** That difference takes no room in blocks, and no time to send or execute. **Checked against** closed forms, here and
//! in `tests/it/l1_fee.rs`.

use serde::{Deserialize, Serialize};

/// The demand for a chain's gas at its stated base fee.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DemandCurve {
    /// The demand of all users.
    pub gas_per_s: u64,
    /// An estimate of what the simulated ones send.
    pub simulated_gas_per_s: u64,
}

impl DemandCurve {
    /// The curve for blocks with this interval and gas target.
    pub fn per_block(self, stated_fee_wei: u64, interval_ns: u64, target_gas: u64) -> BlockDemand {
        let per_block =
            |gas_per_s: u64| saturated(u128::from(gas_per_s) * u128::from(interval_ns) / 1_000_000_000);
        // Simulated users beyond the target raise the fee during the run.
        let simulated_gas = per_block(self.simulated_gas_per_s).min(target_gas);
        let spent_wei = u128::from(stated_fee_wei) * u128::from(per_block(self.gas_per_s).max(simulated_gas));
        let steady_fee_wei = saturated(spent_wei / u128::from(target_gas.max(1)));
        BlockDemand { spent_wei, simulated_gas, steady_fee_wei }
    }
}

/// A [`DemandCurve`] for one block.
#[derive(Clone, Copy, Debug)]
pub struct BlockDemand {
    /// The base fee times the gas that is demanded at it.
    spent_wei: u128,
    simulated_gas: u64,
    /// The base fee at which the gas target is demanded.
    pub steady_fee_wei: u64,
}

impl BlockDemand {
    /// The gas by which a block moves the base fee. One without simulated users follows their last slot, so none are deducted.
    pub fn counted_gas(self, base_fee_wei: u64, gas: u64, gas_limit: u64, has_users: bool) -> u64 {
        let demanded_gas = saturated(self.spent_wei / u128::from(base_fee_wei.max(1)));
        let simulated_gas = if has_users { self.simulated_gas } else { 0 };
        let free_gas = gas_limit.saturating_sub(gas);
        match demanded_gas.checked_sub(simulated_gas) {
            Some(others_gas) => gas + others_gas.min(free_gas),
            // A few of the simulated users would be priced out. The bound lets a full block count as full.
            None => gas.saturating_sub((simulated_gas - demanded_gas).min(free_gas / 4)),
        }
    }
}

fn saturated(value: u128) -> u64 {
    u64::try_from(value).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::fee_market::next_base_fee;

    const GWEI: u64 = 1_000_000_000;

    /// The base fee in gwei after 200 blocks with a target of 30 Mgas, of which users are expected to fill `simulated_gas`.
    fn settled(simulated_gas: u64, gas: u64, gas_limit: u64) -> f64 {
        let curve = DemandCurve { gas_per_s: 30_000_000, simulated_gas_per_s: simulated_gas };
        let demand = curve.per_block(GWEI, 1_000_000_000, 30_000_000);
        let next = |fee, _| next_base_fee(fee, demand.counted_gas(fee, gas, gas_limit, true), gas_limit);
        (0..200).fold(demand.steady_fee_wei, next) as f64 / 1e9
    }

    #[test]
    fn the_fee_settles_where_the_curve_leaves_room_for_the_rest() {
        let cases = [
            (0, 0, 60_000_000, 1.0),
            (10_000_000, 10_000_000, 60_000_000, 1.0),
            // Batches take half of the target.
            (0, 15_000_000, 60_000_000, 2.0),
            // An intervention doubles the gas limit.
            (0, 0, 120_000_000, 0.5),
            (33_000_000, 33_000_000, 60_000_000, 30.0 / 27.0),
        ];
        for (simulated_gas, gas, gas_limit, expected) in cases {
            let fee = settled(simulated_gas, gas, gas_limit);
            assert!((fee / expected - 1.0).abs() < 1e-4, "{fee} instead of {expected}");
        }
        assert!(settled(60_000_000, 60_000_000, 60_000_000) > 1e9);
    }
}
