//! Users who trade on several rollups at once, with their funds on each.
//!
//! **Captures.** Market makers and users with balances everywhere need no bridge: they split a trade over the rollups where it
//! yields most, as [`crate::rollup::liquidity::route`] computes, and send all parts at the same time. Where one sequencer serves
//! all rollups they send them as one bundle (`rollup/shared.rs`), else each to its own sequencer. Every part has its own slippage
//! limit. The trade is *done* if all parts are, *partial* if some are; otherwise it ends for the reason of the first. A bundle's
//! parts that are refused are not sent again.
//!
//! **Leaves out.** Balances that run out, or are rebalanced between rollups afterwards; the cost of selling a partial trade's
//! remainder. **Parameters** [`crate::rollup::bridge::params::PolicyPlan::Together`](sim_model::rollup::bridge::params::PolicyPlan::Together). **Checked against** all-or-none of every bundle
//! (`tests/it/rollup_shared.rs`). May import what `rollup` may.

use crate::rollup::liquidity::{Reserves, route};
use parallel_evm::U256;
use parallel_evm::contracts::amm::Fee;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::workload::economy::RESERVE;
use std::cmp::Reverse;

/// Splits a trade over at most `chains` rollups, at a cost for each further one. `pools` holds the pair's pool on every
/// rollup. Returns the rollups with their parts.
pub(super) fn split(
    pools: &[Reserves],
    fee: Fee,
    zero_for_one: bool,
    amount: U256,
    chains: u32,
    hop_cost_ppb: u64,
) -> Vec<(u32, U256)> {
    let quote = |rollup: u32| pools[rollup as usize].quote_at(fee, zero_for_one, amount).unwrap_or_default();
    let mut rollups: Vec<u32> = (0..pools.len() as u32).collect();
    rollups.cold_sort_by_key(|rollup| (Reverse(quote(*rollup)), *rollup));
    rollups.truncate(chains as usize);
    best_parts(pools, fee, rollups, zero_for_one, amount, hop_cost_ppb, 0)
}

/// The best split over the first of `rollups` and some of the others, without the parts that are empty.
pub(super) fn best_parts(
    pools: &[Reserves],
    fee: Fee,
    rollups: Vec<u32>,
    zero_for_one: bool,
    amount: U256,
    hop_cost_ppb: u64,
    bridge_ppb: u64,
) -> Vec<(u32, U256)> {
    let pools: Vec<Reserves> = rollups.iter().map(|rollup| pools[*rollup as usize]).collect();
    let chain_out = U256::from(RESERVE / 1_000_000_000) * U256::from(hop_cost_ppb);
    let best = route::best_at(fee, amount, zero_for_one, &pools, route::RouteCosts { chain_out, bridge_ppb });
    let parts = best.map_or_else(|| vec![amount], |split| split.parts);
    rollups.into_iter().zip(parts).filter(|(_, part)| !part.is_zero()).collect()
}
