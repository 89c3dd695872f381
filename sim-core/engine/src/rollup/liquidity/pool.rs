//! A pool as a trader sees it, of either kind.
//!
//! **Captures.** A constant-product pool by its reserves; a concentrated one by the root of its price, the edge below it, the
//! liquidity there and where ranges end: everything the contract uses
//! ([`ranges::Market`](parallel_evm::contracts::ranges::Market)). Both are read from a rollup's state, quoted exactly, and
//! updated by a swap. A concentrated pool whose liquidity ends before a swap is filled refuses all of it: the contract takes an
//! amount whole or reverts. Then its price stays where it is, at most at the end of the range, until somebody trades the other
//! way. **Leaves out.** Ranges that are moved. **Parameters.** [`PoolsPlan`]. **Source** the contracts.
//! **Checked against** every swap of whole runs, to the unit (`tests/it/rollup_ranges.rs`).

use super::arbitrage::{self, Arbitrage};
use super::trades::reserves;
use super::{Reserves, float};
use crate::execution::state::WorldState;
use crate::rollup::venue::core::{Config, FleetCore};
use parallel_evm::contracts::amm::{Fee, TOTAL_SHARES_SLOT};
use parallel_evm::contracts::openamm::Change;
use parallel_evm::contracts::ranges::{Around, FEES_SLOTS, Market};
use parallel_evm::{Address, U256};
use sim_model::kernel::math;
use sim_model::workload::params::PoolsPlan;

/// Size of a constant-product pool in a message, bytes: number and two words.
const CONSTANT_BYTES: u64 = 68;
/// Size of a concentrated pool: number, edge and two words; where ranges end is known from the genesis.
const CONCENTRATED_BYTES: u64 = 72;
/// 2^80, in which roots of prices are expressed.
const ROOT_ONE: U256 = U256::from_limbs([0, 1 << 16, 0, 0]);

/// A pool as a trader sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Pool {
    /// Liquidity at all prices.
    Constant(Reserves),
    /// Liquidity in a range of prices.
    Concentrated(Market),
}

impl Pool {
    /// An unused pool with this reserve of both tokens.
    ///
    /// # Panics
    /// Where a range cannot hold it: plans do not name such ranges.
    pub fn at_genesis(kind: PoolsPlan, reserve: U256) -> Self {
        match kind {
            PoolsPlan::Constant => Self::Constant(Reserves { token0: reserve, token1: reserve }),
            PoolsPlan::Concentrated { edges } => {
                let around = Around::new(edges as i32, reserve).expect("the plan's ranges hold the reserves");
                Self::Concentrated(around.market())
            }
        }
    }

    /// Reads a pool from a state.
    ///
    /// # Panics
    /// Where the state has no such pool.
    pub fn read(kind: PoolsPlan, state: &WorldState, pool: Address) -> Self {
        match kind {
            PoolsPlan::Constant => Self::Constant(reserves(state, pool)),
            PoolsPlan::Concentrated { edges } => {
                let ends = [-(edges as i32), edges as i32];
                let market = Market::read(|slot| state.slot(pool, slot), ends);
                Self::Concentrated(market.expect("the contract stores what is small enough"))
            }
        }
    }

    /// Logarithm of its price: token 1 for token 0.
    pub fn log_price(&self) -> f64 {
        match self {
            Self::Constant(reserves) => reserves.log_price(),
            Self::Concentrated(market) => 2.0 * math::ln(float(market.root) / float(ROOT_ONE)),
        }
    }

    /// Amounts of a sale's input and output tokens that have equal value at the pool's price.
    pub fn sides(&self, zero_for_one: bool) -> (U256, U256) {
        match self {
            Self::Constant(reserves) => reserves.sides(zero_for_one),
            Self::Concentrated(market) => {
                let price = market.root * market.root / ROOT_ONE;
                if zero_for_one { (ROOT_ONE, price) } else { (price, ROOT_ONE) }
            }
        }
    }

    /// The reserves of the constant-product pool that it behaves like until its range ends.
    pub(crate) fn virtual_reserves(&self) -> Reserves {
        match self {
            Self::Constant(reserves) => *reserves,
            Self::Concentrated(Market { liquidity, root, .. }) => {
                Reserves { token0: *liquidity * ROOT_ONE / *root, token1: *liquidity * *root / ROOT_ONE }
            }
        }
    }

    /// A swap's exact output; `None` where the contract refuses it.
    pub fn quote(&self, zero_for_one: bool, amount_in: U256) -> Option<U256> {
        self.quote_at(Fee::default(), zero_for_one, amount_in)
    }

    /// Like [`Self::quote`], with the given fee.
    pub(crate) fn quote_at(&self, fee: Fee, zero_for_one: bool, amount_in: U256) -> Option<U256> {
        match self {
            Self::Constant(reserves) => reserves.quote_at(fee, zero_for_one, amount_in),
            Self::Concentrated(market) => market.clone().swap_at(fee, zero_for_one, amount_in),
        }
    }

    /// The pool after a swap that paid out `amount_out`; `None` if that is impossible.
    pub fn after(&self, zero_for_one: bool, amount_in: U256, amount_out: U256) -> Option<Self> {
        self.after_at(Fee::default(), zero_for_one, amount_in, amount_out)
    }

    /// Like [`Self::after`], with the given fee.
    pub(crate) fn after_at(
        &self,
        fee: Fee,
        zero_for_one: bool,
        amount_in: U256,
        amount_out: U256,
    ) -> Option<Self> {
        match self {
            Self::Constant(reserves) => {
                reserves.after(zero_for_one, amount_in, amount_out).map(Self::Constant)
            }
            Self::Concentrated(market) => {
                let mut after = market.clone();
                let paid = after.swap_at(fee, zero_for_one, amount_in)?;
                (paid == amount_out).then_some(Self::Concentrated(after))
            }
        }
    }

    /// Applies a change of liquidity; `None` if the contract would have refused it.
    pub(super) fn provide(&mut self, Change { added, amount0, amount1, shares }: Change) -> Option<()> {
        match self {
            Self::Constant(held) if added => {
                (held.token0, held.token1) = (held.token0 + amount0, held.token1 + amount1)
            }
            Self::Constant(held) => {
                (held.token0, held.token1) = (held.token0 - amount0, held.token1 - amount1)
            }
            Self::Concentrated(market) => {
                let (lower, change) =
                    (*market.edges.keys().next()?, if added { Market::add } else { Market::remove });
                change(market, lower, -lower, shares.saturating_to())?;
            }
        }
        Some(())
    }

    /// The most profitable trade at a reference price; see [`arbitrage`].
    pub fn arbitrage(&self, price: u128) -> Option<Arbitrage> {
        self.arbitrage_at(Fee::default(), price)
    }

    /// Like [`Self::arbitrage`], with the given fee.
    pub(crate) fn arbitrage_at(&self, fee: Fee, price: u128) -> Option<Arbitrage> {
        match self {
            Self::Constant(reserves) => arbitrage::best_at(fee, *reserves, price),
            Self::Concentrated(market) => arbitrage::best_in_ranges_at(fee, market, price),
        }
    }

    /// Its size in a message.
    pub fn bytes(&self) -> u64 {
        match self {
            Self::Constant(_) => CONSTANT_BYTES,
            Self::Concentrated(_) => CONCENTRATED_BYTES,
        }
    }
}

/// How many times deeper a pool is within its range than a constant-product one with the same capital.
pub(crate) fn concentration(kind: PoolsPlan) -> f64 {
    kind.log_end().map_or(1.0, |end| -1.0 / math::exp_m1(-end / 2.0))
}

impl Config {
    /// A pool in a state of a rollup.
    pub(crate) fn pool(&self, state: &WorldState, number: u32) -> Pool {
        Pool::read(self.economy.pools_plan(), state, self.economy.pools()[number as usize])
    }

    /// What a pool's shares would hold if nobody had collected fees, and their number.
    pub(super) fn pool_shares(&self, state: &WorldState, number: u32) -> (Reserves, U256) {
        let slot = |slot| state.slot(self.economy.pools()[number as usize], slot);
        match self.pool(state, number) {
            Pool::Constant(reserves) => (reserves, slot(TOTAL_SHARES_SLOT)),
            Pool::Concentrated(market) => {
                let (lower, liquidity) = market.edges.first_key_value().expect("a pool has a range");
                let held =
                    market.holdings(*lower, -lower, liquidity.unsigned_abs(), false).unwrap_or_default();
                let shares = U256::from(liquidity.unsigned_abs());
                let [token0, token1] =
                    [0, 1].map(|token| held[token] + ((slot(FEES_SLOTS[token]) * shares) >> 128));
                (Reserves { token0, token1 }, shares)
            }
        }
    }
}

impl FleetCore {
    /// The logarithm of the price of a rollup's first pool; `None` where swaps are not tracked.
    pub(crate) fn log_price(&self, place: usize) -> Option<f64> {
        let followed = self.config.plan.demand.trade.is_some() && !self.config.economy.pools().is_empty();
        followed.then(|| self.config.pool(&self.active[place].state, 0).log_price())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_kinds_begin_at_the_price_of_one_and_a_narrow_range_slips_less() {
        let reserve = U256::from(10_u128.pow(24));
        let kinds = [
            PoolsPlan::Constant,
            PoolsPlan::Concentrated { edges: 68 },
            PoolsPlan::Concentrated { edges: 3 },
        ];
        let mut before = U256::ZERO;
        for kind in kinds {
            let pool = Pool::at_genesis(kind, reserve);
            assert_eq!(pool.log_price(), 0.0);
            let (a, b) = pool.sides(true);
            assert_eq!(a, b);
            let amount = reserve / U256::from(1_000);
            let out = pool.quote(true, amount).unwrap();
            assert!(out > before, "{kind:?}");
            assert!(pool.after(true, amount, out).unwrap().log_price() < 0.0);
            assert_eq!(
                pool.after(true, amount, out + U256::from(1_u64)).is_some(),
                kind == PoolsPlan::Constant
            );
            before = out;
        }
        // A narrow range sells all of one token for a little more than all of the other, and no more.
        let narrow = Pool::at_genesis(kinds[2], reserve);
        assert_eq!(narrow.quote(true, reserve * U256::from(2)), None);
        let (_, price) = narrow.sides(true);
        assert_eq!(price, U256::ONE << 80);
    }
}
