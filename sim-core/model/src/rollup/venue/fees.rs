//! The price of a rollup's gas: its fee market, and a minimum base fee.
//!
//! **Captures** the prices of the chains' markets ([`FeesPlan`]): EIP-1559 with a rollup's own parameters, several targets over several times, as
//! Arbitrum has it, or a price for every key. Blocks that a rollup does not make, for lack of transactions, count as empty ones, and time passes.
//! **Leaves out** a fee for data on the L1 in the balances of users (metrics count its cost). **Parameters** [`RulesPlan`]. **Source** the markets'.
//! **Checked against** the formula in integers, block by block of a saturated rollup (`tests/it/rollup_fees.rs`).

use crate::chain::fee_market::windows::Windows;
use crate::chain::fee_market::windows::exponent_at;
use crate::chain::fee_market::{BlockUse, FeeMarket, MarketState};
use crate::rollup::params::{FeesPlan, RulesPlan};

/// Maximum number of empty blocks that are simulated; by then the base fee is at its minimum.
const EMPTY_BLOCKS_MAX: u64 = 4_096;

impl RulesPlan {
    /// The prices before the first block.
    pub fn first_prices(&self) -> MarketState {
        MarketState::flat(self.base_fee_min_wei)
    }

    /// The state of the market, apart from the base fee, after a long time at this base fee.
    pub fn steady_gauges(&self, base_fee_wei: u64) -> Vec<u64> {
        let FeesPlan::Windows(targets) = &self.fees else { return Vec::new() };
        // Only the lowest target keeps a backlog.
        let lowest = (0..targets.len()).min_by_key(|at| targets[*at].gas_per_s);
        let exponent = exponent_at(base_fee_wei as f64 / self.base_fee_min_wei as f64);
        let backlog = |at: usize| exponent * targets[at].gas_per_s as f64 * targets[at].window_s as f64;
        let gauges = (0..targets.len()).map(|at| if Some(at) == lowest { backlog(at) as u64 } else { 0 });
        if exponent > 0.0 { gauges.collect() } else { Vec::new() }
    }

    /// The prices of a block that comes `blocks` after one with the prices `state`, which used `gas`, and `elapsed_ns`
    /// later; those between are empty.
    pub fn next_prices(&self, state: MarketState, gas: u64, blocks: u64, elapsed_ns: u64) -> MarketState {
        self.prices_after(state, BlockUse { gas, ..BlockUse::new(self.gas_limit) }, blocks, elapsed_ns)
    }

    /// Like [`Self::next_prices`], after a block with a gas limit of its own, or with gas by key.
    pub fn prices_after(
        &self,
        mut state: MarketState,
        mut used: BlockUse,
        mut blocks: u64,
        elapsed_ns: u64,
    ) -> MarketState {
        let windows;
        let market: &dyn FeeMarket = match &self.fees {
            FeesPlan::Eip1559(market) => market,
            FeesPlan::Windows(targets) => {
                windows = Windows { floor_wei: self.base_fee_min_wei, targets: targets.clone() };
                &windows
            }
            FeesPlan::Local(market) => market,
        };
        while blocks > 0 {
            let mut next = market.update(&state, &used);
            next.base_fee_wei = next.base_fee_wei.max(self.base_fee_min_wei);
            if used.gas == 0 && next == state {
                break;
            }
            (state, used) = (next, BlockUse::new(used.gas_limit));
            blocks = (blocks - 1).min(EMPTY_BLOCKS_MAX);
        }
        market.open(&state, elapsed_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::fee_market::Eip1559;
    use crate::chain::fee_market::windows::Target;
    use crate::rollup::presets;

    fn rules(fees: FeesPlan) -> RulesPlan {
        RulesPlan { fees, ..presets::named("arbitrum-like").expect("it is there").rules }
    }

    #[test]
    fn time_pays_back_and_empty_blocks_do_not() {
        let target = Target { gas_per_s: 1_000_000, window_s: 10 };
        let rules = rules(FeesPlan::Windows(vec![target]));
        let first = rules.first_prices();
        // A backlog that raises the price by a factor of e, none of which has drained.
        let dear = rules.next_prices(first.clone(), 10_000_000, 1, 0);
        assert_eq!(
            dear.base_fee_wei,
            20_000_000 * 65 / 24,
            "the series of e up to the fourth power, as in Nitro"
        );
        assert_eq!(rules.next_prices(dear.clone(), 0, 40, 0), dear);
        // After 10 s it has drained, whatever the number of blocks.
        for blocks in [1, 40] {
            let later = rules.next_prices(dear.clone(), 0, blocks, 10_000_000_000);
            assert_eq!((later.base_fee_wei, later.gauges), (20_000_000, vec![0]));
        }
    }

    #[test]
    fn under_eip_1559_empty_blocks_lower_the_fee_to_its_least_and_time_does_nothing() {
        let rules = rules(FeesPlan::Eip1559(Eip1559::MAINNET));
        let full = rules.next_prices(rules.first_prices(), rules.gas_limit, 1, 0);
        assert_eq!(full.base_fee_wei, 22_500_000);
        assert_eq!(rules.next_prices(full.clone(), rules.gas_limit / 2, 1, 1 << 40), full);
        assert_eq!(rules.next_prices(full, 0, 2, 0), rules.first_prices());
    }
}
