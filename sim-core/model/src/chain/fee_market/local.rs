//! A price for every key: transactions that touch contended keys pay more, and others do not.
//!
//! **Captures** a base fee for each key in addition to the common one: it follows the gas that touched the key by the rule
//! of EIP-1559 with a target of its own, and is never below the common base fee. A transaction pays the common base
//! fee and, for every key it touches, what the key costs beyond that. **Leaves out** prices for single slots;
//! averages over many blocks (SIMD-0110 follows a mean over 150 slots, in steps of 1 %). **Parameters** the target
//! as a share of the block's gas limit, the change denominator, how keys are determined. **Source** the shape of
//! SIMD-0110 (a rate for each write-locked account, summed over them, burnt) with the step of EIP-1559.
//! **Checked against** EIP-1559 on a chain with one key.
//!
//! Rounding: the target is rounded down; a step is EIP-1559's, rounded down, upward by at least 1 wei. Use beyond
//! twice the target counts as twice: a price rises by at most one part in `change_denominator` per block.

use super::{BlockUse, Eip1559, FeeMarket, KeyedBy, MarketState, Quote, share};
use crate::keys::Settings;
use parallel_evm::Address;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Parameters of `Local`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(LocalSpec)]
pub struct LocalPrice {
    /// How the fee market determines which accounts a transaction touches.
    #[key(key: KeyedBy, default = To)]
    pub keyed_by: KeyedBy,
    /// Per-account gas target per block, at which the account's fee is stable, as a share of the gas limit. It must be less than a `cap`.
    /// Default: 0.1, or half of a `cap`.
    #[key(target: Real, default = 0.1, range = "0.000001..=1")]
    pub target_ppm: u64,
    /// The fee of an account used at twice its target or more rises by 1/denominator per block.
    #[key(denominator: u64, default = 8, range = "1..=1_000_000")]
    pub change_denominator: u64,
    /// The base fee.
    #[key(default = ())]
    pub base: Eip1559,
}

impl LocalPrice {
    /// The state's prices of keys: those above the common base fee.
    fn prices(&self, state: &MarketState, used: &BlockUse, base_fee_wei: u64) -> BTreeMap<Address, u64> {
        let target = share(used.gas_limit, self.target_ppm).max(1);
        let step = Eip1559 { elasticity: 2, change_denominator: self.change_denominator };
        let keys = state.by_key.keys().chain(used.by_key.keys().filter(|k| !state.by_key.contains_key(*k)));
        let prices = keys.map(|key| {
            let price = state.by_key.get(key).copied().unwrap_or(0).max(state.base_fee_wei);
            let most = target.saturating_mul(2);
            (*key, step.next_base_fee(price, used.of(key).min(most), most))
        });
        prices.filter(|(_, price)| *price > base_fee_wei).collect()
    }
}

/// The total surcharge of some keys above the base fee, wei per gas.
pub fn surcharge_wei(base_fee_wei: u64, prices_wei: &BTreeMap<Address, u64>, keys: &[Address]) -> u64 {
    keys.iter().filter_map(|key| prices_wei.get(key)?.checked_sub(base_fee_wei)).fold(0, u64::saturating_add)
}

impl FeeMarket for LocalPrice {
    fn keyed_by(&self) -> Option<KeyedBy> {
        Some(self.keyed_by)
    }

    fn quote(&self, state: &MarketState, keys: &[Address]) -> Quote {
        let (base_fee_wei, surcharge_wei) =
            (state.base_fee_wei, surcharge_wei(state.base_fee_wei, &state.by_key, keys));
        Quote { base_fee_wei, surcharge_wei, ..Quote::default() }
    }

    fn update(&self, state: &MarketState, used: &BlockUse) -> MarketState {
        let base_fee_wei = self.base.update(state, used).base_fee_wei;
        MarketState { base_fee_wei, by_key: self.prices(state, used, base_fee_wei), gauges: Vec::new() }
    }
}
