//! What a run records of trades, of moved liquidity and of a fleet's books.

use serde::{Deserialize, Serialize};

/// What a fleet's blocks changed, from their states.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Books {
    /// The pools' gain at reference values, units, relative to a portfolio that made the same trades at those values.
    pub pools_units: i128,
    /// Gas used times the base fee, wei.
    pub base_wei: u128,
    /// What beneficiaries received, wei.
    pub tips_wei: u128,
}

impl std::ops::AddAssign for Books {
    fn add_assign(&mut self, other: Self) {
        self.pools_units += other.pools_units;
        self.base_wei += other.base_wei;
        self.tips_wei += other.tips_wei;
    }
}

/// Liquidity that was added or removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moved {
    /// Which pool.
    pub pool: u32,
    /// Whether it was added rather than removed.
    pub added: bool,
    /// Shares, over those of a pool that holds all liquidity, parts per billion.
    pub part_ppb: u64,
    /// Withdrawn less deposited tokens, at reference values, units.
    pub surplus_units: i128,
}

/// One executed swap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trade {
    /// The input, relative to the reserve of a pool that holds the liquidity of all chains; parts per billion.
    pub size_ppb: u64,
    /// The loss against the pool's price before it, parts per billion; `None`: it was reverted.
    pub cost_ppb: Option<u64>,
    /// Which pool.
    pub pool: u32,
    /// Its sequence number among the rollup's swaps.
    pub order: u32,
    /// Gas used.
    pub gas: u64,
    /// Where there is a reference price: output less input at that price at execution, relative to the reserve of a pool with all
    /// liquidity; parts per 10^18.
    pub gain_atto: i64,
    /// The input's value at that price, in the same unit.
    pub sold_atto: i64,
    /// Logarithm of the pool's price after it, parts per billion.
    pub log_ppb: i64,
    /// Where there are reference prices: output less input at the tokens' reference values at execution, units (a pool with all
    /// liquidity holds [`RESERVE`](crate::workload::economy::RESERVE) of each token).
    pub surplus_units: i128,
    /// The input at these values, units.
    pub sold_units: i128,
    /// The input, units; for a reverted swap, the intended input.
    pub sold: u128,
    /// The output, units; 0 for a reverted swap.
    pub bought: u128,
    /// It was reverted for lack of liquidity: the pool's range of prices ends before the amount is sold.
    pub out_of_range: bool,
}
