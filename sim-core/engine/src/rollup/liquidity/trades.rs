//! The results of swaps.
//!
//! **Captures.** Every executed swap of a tracked fleet: its size, and its cost against the price that its pool had the moment
//! before, `1 - out x / (in y)` with reserves x of what is sold and y of what is bought: the effective half spread, fee and
//! slippage together, after the earlier transactions of the block.
//! **Leaves out.** The price change between quote and execution. **Parameters** none.
//! **Source** the definition. **Checked against** the pools' own storage after every block (debug assertion) and the closed form
//! (`tests/it/rollup_liquidity.rs`). Swaps of a probe around a ring are read from the pools' events.

use super::books::worth;
use super::pool::Pool;
use super::{Reserves, arbitrage};
use crate::execution::state::WorldState;
use crate::rollup::venue::context::FleetContext;
use crate::rollup::venue::core::{Config, NewBlock};
use parallel_evm::contracts::{amm, openamm, ranges};
use parallel_evm::{Address, Log, U256};
use sim_model::kernel::sorted::SortedMap;
use sim_model::rollup::liquidity::price::{PRICE_ONE, Path, of_log};
use sim_model::rollup::liquidity::record::{Moved, Trade};
use sim_model::rollup::record::Party;
use sim_model::workload::economy::RESERVE;
use sim_model::workload::params::TxKind;

/// The denominator of sizes and costs.
const WHOLE: u64 = 1_000_000_000;
/// The denominator of gains, relative to a unit of liquidity.
const ATTO: u128 = 1_000_000_000_000_000_000;

/// The direction and amount that a call of `swap` names.
fn read_swap(input: &[u8]) -> Option<(bool, U256)> {
    let words = input.strip_prefix(&amm::SWAP)?;
    let word = |n: usize| words.get(n * 32..n * 32 + 32).map(U256::from_be_slice);
    Some((!word(0)?.is_zero(), word(1)?))
}

/// A pool's reserves in a state.
pub(in crate::rollup) fn reserves(state: &WorldState, pool: Address) -> Reserves {
    let slot = |slot| state.slot(pool, slot);
    Reserves { token0: slot(amm::RESERVE0_SLOT), token1: slot(amm::RESERVE1_SLOT) }
}

/// `part` of `whole` in parts per billion, rounded down and at most 2^64 - 1.
fn ppb(part: U256, whole: U256) -> u64 {
    part.saturating_mul(U256::from(WHOLE)).checked_div(whole).map_or(0, |ratio| ratio.saturating_to())
}

/// A swap's gain and its input's value at the reference price, in parts of 10^-18 of all liquidity.
fn gain(price: u128, zero_for_one: bool, amount: U256, out: U256) -> Option<[i64; 2]> {
    let (got, gave) = if zero_for_one {
        (out, arbitrage::value(amount, price)?)
    } else {
        (arbitrage::value(out, price)?, amount)
    };
    let difference = i128::try_from(got).ok()? - i128::try_from(gave).ok()?;
    let atto = |units: i128| i64::try_from(units / (RESERVE / ATTO) as i128).ok();
    Some([atto(difference)?, atto(i128::try_from(gave).ok()?)?])
}

/// What executed transactions did to pools, by transaction.
#[derive(Clone, Debug, Default)]
pub(crate) struct Trades {
    swaps: SortedMap<u32, Trade>,
    legs: SortedMap<u32, Vec<Trade>>,
    moved: SortedMap<u32, Moved>,
    /// By place: the number of swaps so far.
    counts: SortedMap<usize, u32>,
}

impl Trades {
    /// The swap that a transaction called.
    pub fn swap(&self, tx: u32) -> Option<Trade> {
        self.swaps.get(&tx).copied()
    }

    pub(super) fn forget(&mut self, tx: u32) {
        self.swaps.remove(&tx);
    }

    /// The swaps of a searcher's probe around its ring.
    pub fn legs(&self, tx: u32) -> &[Trade] {
        self.legs.get(&tx).map_or(&[], Vec::as_slice)
    }

    /// The liquidity that a provider's transaction added or removed.
    pub fn moved(&self, tx: u32) -> Option<Moved> {
        self.moved.get(&tx).copied()
    }

    /// Notes the trades of a block. Returns the pools they went to.
    pub(super) fn note(
        &mut self,
        cx: &FleetContext<'_>,
        path: Option<&mut Path>,
        block: &NewBlock,
    ) -> Vec<u32> {
        let (config, state) = (cx.config(), &block.parent.state);
        let count = self.counts.entry(block.place).or_default();
        let mut replay = Replay { config, state, now_ns: cx.now_ns, path, count, pools: SortedMap::new() };
        let number =
            |address: &Address| Some(config.economy.pools().iter().position(|p| p == address)? as u32);
        for (tx, receipt) in block.receipts() {
            let events = receipt.logs.iter().filter_map(|log| Some((number(&log.address)?, log)));
            match cx.core.rpc_node_of(tx).party {
                // A probe's gas is recorded with its fee.
                Party::Searcher => {
                    // A block on another branch may have included it.
                    self.legs.remove(&tx);
                    for (pool, log) in events {
                        let Some((zero_for_one, amount, out)) = amm::read_swap_event(log) else { continue };
                        self.legs.entry(tx).or_default().push(replay.swap(
                            pool,
                            zero_for_one,
                            amount,
                            Some(out),
                        ));
                    }
                }
                Party::Provider => {
                    let moved = events.filter_map(|(pool, log)| {
                        replay.provide(
                            pool,
                            openamm::read_event(log).or_else(|| ranges::read_event(log))?,
                            &receipt.logs,
                        )
                    });
                    self.moved.extend(moved.map(|moved| (tx, moved)));
                }
                _ if config.plan.demand.mix[usize::from(cx.core.txs[tx as usize].kind)].0 == TxKind::Swap => {
                    let body = cx.core.transaction(tx);
                    let call = body.to.to().and_then(number).zip(read_swap(&body.input));
                    let Some((pool, (zero_for_one, amount))) = call else { continue };
                    let out = receipt.success.then(|| U256::from_be_slice(&receipt.output));
                    let trade = replay.swap(pool, zero_for_one, amount, out);
                    self.swaps.insert(tx, Trade { gas: receipt.gas_used, ..trade });
                }
                _ => {}
            }
        }
        debug_assert!(
            block.executed.state.as_ref().is_none_or(|state| {
                replay.pools.iter().all(|(number, held)| config.pool(state, *number) == *held)
            }),
            "what was noted is what the pools hold"
        );
        replay.pools.into_keys().collect()
    }
}

/// Follows the pools of a rollup through a block, trade by trade.
struct Replay<'a> {
    config: &'a Config,
    /// The state before the block.
    state: &'a WorldState,
    now_ns: u64,
    path: Option<&'a mut Path>,
    /// The rollup's swaps so far.
    count: &'a mut u32,
    /// The pools that the block has touched so far.
    pools: SortedMap<u32, Pool>,
}

impl Replay<'_> {
    /// A swap that paid `out`, or was reverted; without its gas.
    fn swap(&mut self, pool: u32, zero_for_one: bool, amount: U256, out: Option<U256>) -> Trade {
        let held = self.pools.entry(pool).or_insert_with(|| self.config.pool(self.state, pool));
        *self.count += 1;
        let mut trade = Trade {
            size_ppb: ppb(amount, U256::from(RESERVE)),
            cost_ppb: None,
            pool,
            order: *self.count,
            gas: 0,
            gain_atto: 0,
            sold_atto: 0,
            log_ppb: 0,
            surplus_units: 0,
            sold_units: 0,
            sold: amount.saturating_to(),
            bought: out.unwrap_or_default().saturating_to(),
            out_of_range: out.is_none()
                && matches!(held, Pool::Concentrated(_))
                && held.quote_at(self.config.plan.pool_fee(), zero_for_one, amount).is_none(),
        };
        if let Some(out) = out {
            let (reserve_in, reserve_out) = held.sides(zero_for_one);
            trade.cost_ppb = Some(WHOLE.saturating_sub(ppb(out * reserve_in, amount * reserve_out)));
            if let Some(path) = &mut self.path {
                let (price, [value0, value1]) =
                    (of_log(path.log(self.now_ns, pool)), path.values(self.now_ns, pool));
                [trade.gain_atto, trade.sold_atto] =
                    gain(price, zero_for_one, amount, out).unwrap_or_default();
                let [sold, bought] = if zero_for_one { [value0, value1] } else { [value1, value0] };
                trade.surplus_units = worth(out, bought, amount, sold);
                trade.sold_units = worth(amount, sold, U256::ZERO, sold);
            }
            *held = held
                .after_at(self.config.plan.pool_fee(), zero_for_one, amount, out)
                .expect("what was paid out was there");
        }
        trade.log_ppb = (held.log_price() * WHOLE as f64) as i64;
        trade
    }

    /// Liquidity that a transaction with these logs has added or removed.
    fn provide(&mut self, pool: u32, change: openamm::Change, logs: &[Log]) -> Option<Moved> {
        self.pools.entry(pool).or_insert_with(|| self.config.pool(self.state, pool)).provide(change)?;
        let values = self.path.as_mut().map_or([PRICE_ONE; 2], |path| path.values(self.now_ns, pool));
        let (economy, mut surplus_units) = (&self.config.economy, 0);
        // Only the tokens' own events include the fees that a concentrated pool pays out.
        for (token, value) in economy.pair(pool as usize).into_iter().zip(values) {
            let mut amounts = [U256::ZERO; 2];
            for transfer in logs.iter().filter(|log| log.address == token) {
                let is_paid_out =
                    transfer.data.topics().get(1) == Some(&economy.pools()[pool as usize].into_word());
                amounts[usize::from(is_paid_out)] += U256::from_be_slice(&transfer.data.data);
            }
            surplus_units += worth(amounts[1], value, amounts[0], value);
        }
        let part_ppb = ppb(change.shares, economy.total_shares(U256::from(RESERVE)));
        Some(Moved { pool, added: change.added, part_ppb, surplus_units })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_of_swap_is_read_as_it_was_written() {
        let amount = U256::from(77_u64);
        assert_eq!(read_swap(&amm::swap(true, amount, U256::ONE)), Some((true, amount)));
        assert_eq!(read_swap(&amm::swap(false, amount, U256::ONE)), Some((false, amount)));
        assert_eq!(read_swap(&amm::add_liquidity(amount, amount)), None);
        assert_eq!(read_swap(&amm::SWAP), None);
        assert_eq!((ppb(U256::from(1), U256::from(4)), ppb(U256::MAX, U256::ONE)), (250_000_000, u64::MAX));
    }
}
