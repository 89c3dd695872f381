//! The accounting of a fleet with reference prices: gas fees and the pools' profit and loss.
//!
//! **Captures.** The gas and gas price of every executed transaction. Independently, from the state alone: each block's change to the pools' storage
//! (for concentrated pools, to their token balances), at the reference values at execution; its credit to the account of the sequencer's node (the
//! tips); its gas times the base fee. A block moves tokens between traders and pools, and ether from senders to the rollup, so the gains of traders
//! and pools sum to zero up to rounding, and so do fees. **Leaves out.** The users' motives for trading. **Parameters.** None. **Source** the
//! definitions. **Checked against** each other in whole runs (`tests/it/rollup_searchers.rs`).

use super::Reserves;
use super::arbitrage::value;
use super::trades::reserves;
use crate::execution::state::WorldState;
use crate::rollup::venue::context::FleetContext;
use crate::rollup::venue::core::NewBlock;
use parallel_evm::U256;
use parallel_evm::contracts::erc20;
use sim_model::rollup::liquidity::price::Path;
use sim_model::rollup::liquidity::record::Books;
use sim_model::workload::params::PoolsPlan;

/// The difference in value of two amounts, units; saturates far beyond what pools hold.
pub(super) fn worth(more: U256, more_value: u128, less: U256, less_value: u128) -> i128 {
    let units = |amount: U256, at: u128| {
        value(amount, at).and_then(|units| i128::try_from(units).ok()).unwrap_or(i128::MAX)
    };
    units(more, more_value).saturating_sub(units(less, less_value))
}

/// A block's effect on the pools and the sequencer.
pub(super) fn of_block(cx: &FleetContext<'_>, path: &mut Path, block: &NewBlock) -> Books {
    let (economy, parent) = (&cx.config().economy, &block.parent);
    let (before, Some(after)) = (&parent.state, &block.executed.state) else { return Books::default() };
    let mut pools_units = 0;
    for (pool, address) in economy.pools().iter().enumerate() {
        let [value0, value1] = path.values(cx.now_ns, pool as u32);
        let holds = |state: &WorldState| -> Reserves {
            match economy.pools_plan() {
                PoolsPlan::Constant => reserves(state, *address),
                // Earned fees also belong to the pool.
                PoolsPlan::Concentrated { .. } => {
                    let held = |token| state.slot(token, erc20::balance_slot(*address));
                    let [token0, token1] = economy.pair(pool);
                    Reserves { token0: held(token0), token1: held(token1) }
                }
            }
        };
        let (then, held) = (holds(before), holds(after));
        pools_units +=
            worth(held.token0, value0, then.token0, value0) + worth(held.token1, value1, then.token1, value1);
    }
    let base_wei = block.receipts().map(|(_, receipt)| u128::from(receipt.gas_used)).sum::<u128>()
        * u128::from(parent.base_fee_wei);
    let beneficiary = parent.beneficiary;
    let tips_wei = (after.balance(beneficiary) - before.balance(beneficiary)).saturating_to();
    Books { pools_units, base_wei, tips_wei }
}
