//! Checks that bridges hold exactly the tokens in flight.
//!
//! **Captures.** Two exact invariants, in addition to those of every fleet ([`crate::rollup::venue::conservation`]). After every sealed block
//! with a bridge transaction, the contract's balance of each token, read from the rollup's state, equals its initial balance plus deposits,
//! less arrivals, repayments and refunds. At the same time and at the end of the run, the contracts' surplus over all rollups equals the sum
//! of all transfers that were sent and not settled. A violation ends the run with an error.
//!
//! **Leaves out.** What batches pay on the L1; venues after a fork of the L1, whose blocks are still audited one by one. **Parameters** none. **Source** the definition of a
//! transfer. **Checked against** random fleets and bridges (`tests/it/rollup_bridges.rs`), and by breaking each.

use super::accounts::{STOCK, contract};
use super::transfers::{Transfer, TransferAction, Transfers};
use crate::execution::host::RunError;
use crate::rollup::directory::VenuesView;
use crate::rollup::venue::core::{FleetCore, Rollup};
use parallel_evm::U256;
use parallel_evm::contracts::erc20;
use sim_model::kernel::sorted::SortedMap;
use sim_model::rollup::bridge::params::BridgeKind;
use sim_model::rollup::bridge::record::Stage;

/// The amounts sent and released, by rollup and token.
#[derive(Clone, Debug, Default)]
pub(super) struct TokenLedger {
    entries: SortedMap<(u32, u32), [U256; 2]>,
}

impl TokenLedger {
    /// An action on a transfer has succeeded on a rollup.
    pub fn note(&mut self, rollup: u32, action: TransferAction, transfer: &Transfer) {
        let [sent, released] = self.entries.entry((rollup, transfer.token)).or_default();
        match action {
            TransferAction::Send => *sent += transfer.amount,
            TransferAction::Arrive | TransferAction::Repay | TransferAction::Refund => {
                *released += transfer.amount
            }
            // A relayer pays out of its own inventory.
            TransferAction::Fill => {}
        }
    }

    /// Compares the bridge's balances on a rollup with the expected ones.
    ///
    /// # Errors
    /// When they differ.
    pub fn audit_rollup(&self, venues: &VenuesView<'_>, venue: u32) -> Result<(), RunError> {
        let core = venues.core(venue);
        if has_forked(core) {
            return Ok(());
        }
        let rollup = &core.active[core.place(venues.rollup(venue))];
        for (token, address) in (0..).zip(core.config.economy.tokens()) {
            let holds = rollup.state.slot(*address, erc20::balance_slot(contract()));
            let [sent, released] = self.entries.get(&(venue, token)).copied().unwrap_or_default();
            let must = U256::from(STOCK) + sent - released;
            if holds != must {
                let reason = format!("the bridge holds {holds} of token {token} and must hold {must}");
                return Err(core.config.violation(rollup.number, reason));
            }
        }
        Ok(())
    }
}

fn has_forked(core: &FleetCore) -> bool {
    core.carrier.as_ref().is_some_and(|carrier| carrier.has_forked)
}

/// Accounts for all tokens over all rollups and bridges.
///
/// When the bridges' balances differ from the tokens in flight.
pub(super) fn audit(venues: &VenuesView<'_>, transfers: &Transfers) -> Result<(), RunError> {
    let (core, cores) = (venues.core(0), || venues.fleets().map(|first| venues.core(first)));
    if transfers.bridges.is_empty() || cores().any(has_forked) {
        return Ok(());
    }
    let tokens = core.config.economy.tokens();
    let mut in_flight = vec![U256::ZERO; tokens.len()];
    for transfer in transfers.all() {
        let open = match transfer.stage {
            Stage::Travelling | Stage::Arriving | Stage::Returning => true,
            // An advance leaves the tokens on the bridge until it is repaid.
            Stage::Arrived => {
                matches!(transfers.bridges[transfer.bridge as usize].kind, BridgeKind::Intents { .. })
            }
            Stage::Asked | Stage::Settled | Stage::Returned | Stage::Failed => false,
        };
        if open {
            in_flight[transfer.token as usize] += transfer.amount;
        }
    }
    for (number, (token, open)) in tokens.iter().zip(in_flight).enumerate() {
        let slot = erc20::balance_slot(contract());
        // On unused rollups it holds its initial balance.
        let holds = |sum: U256, rollup: &Rollup| sum + rollup.state.slot(*token, slot);
        let held = cores().flat_map(|core| &core.active).fold(U256::ZERO, holds);
        let at_first = U256::from(STOCK) * U256::from(cores().map(|core| core.active.len()).sum::<usize>());
        if held != at_first + open {
            let reason = format!(
                "bridges hold {held} of token {number}; {at_first} were held initially and {open} are in flight"
            );
            return Err(core.config.violation(0, reason));
        }
    }
    Ok(())
}
