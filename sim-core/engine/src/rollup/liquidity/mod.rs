//! Liquidity that is spread over chains, and the agents who trade on it.
//!
//! * [`route`]: the best split of a trade over pools on several chains, and the best number of chains.
//! * [`arbitrage`]: the arbitrage profit on a mispriced pool, and the no-trade band.
//! * [`pool`]: a pool of either kind, constant-product or with its liquidity in a range of prices.
//! * [`price`](sim_model::rollup::liquidity::price): an exogenous reference price, a geometric Brownian motion with jumps.
//! * [`agents`]: arbitrageurs who act on the updates they have received, with transactions that travel, queue and may revert.
//! * [`searchers`]: searchers whose probes look for cyclic arbitrage on chain and use block space even if there is none.
//! * [`providers`]: liquidity providers, who withdraw from losing pools and return to profitable ones.
//! * [`books`]: gas fees, and the profit and loss of pools and the rollup.
//! * [`trades`]: what the executed swaps of a fleet cost.
//! * `markets`: the part of a fleet that holds these agents and accounts.
//!
//! All of it is arithmetic on what a trader sees: the reserves of constant-product pools with a fee of 0.30 % by default
//! ([`parallel_evm::contracts::amm`]), or the price and depth of concentrated ones. Routes, searchers' rings and providers are
//! for the former. Amounts are integers in a token's smallest unit; what a trade yields is the contract's own rounding. How a
//! fleet's liquidity is divided is in [`super::shares`](sim_model::rollup::shares).
//!
//! May import what `rollup` may. Must never be true: that a quote differs from what the bytecode pays out for
//! the same reserves.

pub mod agents;
pub mod arbitrage;
mod bids;
pub mod books;
pub(crate) mod markets;
pub mod pool;
pub mod providers;
pub mod route;
pub mod searchers;
pub mod trades;

use parallel_evm::U256;
use parallel_evm::contracts::amm::Fee;
use sim_model::kernel::math;

/// A pool's reserves, in a token's smallest unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reserves {
    /// The reserve of token 0.
    pub token0: U256,
    /// The reserve of token 1, in which prices are expressed.
    pub token1: U256,
}

impl Reserves {
    /// The reserve that a sale of token 0 (or of token 1) adds to, and the one that it is paid from.
    pub fn sides(&self, zero_for_one: bool) -> (U256, U256) {
        if zero_for_one { (self.token0, self.token1) } else { (self.token1, self.token0) }
    }

    /// A swap's exact output; `None` beyond the contract's arithmetic and for an empty pool.
    pub fn quote(&self, zero_for_one: bool, amount_in: U256) -> Option<U256> {
        self.quote_at(Fee::default(), zero_for_one, amount_in)
    }

    /// Like [`Self::quote`], with the given fee.
    pub(crate) fn quote_at(&self, fee: Fee, zero_for_one: bool, amount_in: U256) -> Option<U256> {
        let (reserve_in, reserve_out) = self.sides(zero_for_one);
        fee.amount_out(amount_in, reserve_in, reserve_out)
    }

    /// Logarithm of the pool's price: token 1 for token 0.
    pub fn log_price(&self) -> f64 {
        math::ln(float(self.token1) / float(self.token0))
    }

    /// The pool after a swap of `amount_in` that paid out `amount_out`; `None` if that is impossible.
    pub fn after(&self, zero_for_one: bool, amount_in: U256, amount_out: U256) -> Option<Self> {
        let (reserve_in, reserve_out) = self.sides(zero_for_one);
        let (more, less) = (reserve_in.checked_add(amount_in)?, reserve_out.checked_sub(amount_out)?);
        let (token0, token1) = if zero_for_one { (more, less) } else { (less, more) };
        Some(Self { token0, token1 })
    }
}

/// Converts to a float, with a precision of 2^-52.
pub(in crate::rollup) fn float(value: U256) -> f64 {
    value.as_limbs().iter().rev().fold(0.0, |sum, limb| sum * 18_446_744_073_709_551_616.0 + *limb as f64)
}
