//! Checks that tokens and ether are conserved.
//!
//! **Captures.** Three exact invariants, in every fleet, whoever sequences it. After every executed block of a rollup, the balances of
//! each token have the same sum as before, and so does ether, less the burnt base fees (tips stay with their collector). After a rollup's
//! first block, its second, fourth, eighth and so on, and at the end of the run, all accounts whose state differs from the rollup's
//! genesis together hold their genesis total, less all base fees burnt since; this also catches a balance that changed outside a block. A
//! violation ends the run with an error. The block check costs as much as the block wrote. The state check runs whenever the state may
//! have doubled, so in total it costs a few times what all blocks wrote. For tokens on bridges between rollups, see
//! [`crate::rollup::bridge::ledger`].
//!
//! **Leaves out.** What batches pay on the L1. **Parameters** none. **Source** the definition of a
//! transfer; EIP-1559 for what is burnt. **Checked against** random fleets (`tests/it/rollup_conservation.rs`), and by breaking
//! each.

use super::core::{Config, ParentBlock, Rollup};
use crate::execution::builder::ExecutedBlock;
use crate::execution::host::RunError;
use crate::execution::state::WorldState;
use parallel_evm::{AccountChange, Address, StateDelta, U256};
use sim_model::rollup::record::ConservationRecord;

/// Tokens, to be looked up by address.
#[derive(Clone, Debug)]
struct Tokens(Vec<(Address, usize)>);

impl Tokens {
    /// Numbers the tokens in the order given.
    fn new(addresses: &[Address]) -> Self {
        let mut sorted: Vec<_> = addresses.iter().copied().zip(0..).collect();
        sorted.sort_unstable();
        Self(sorted)
    }

    fn number(&self, address: &Address) -> Option<usize> {
        let at = self.0.binary_search_by_key(address, |(token, _)| *token).ok()?;
        Some(self.0[at].1)
    }
}

/// Checks that a block conserves tokens and ether, or describes the violation. No call changes a token's other storage (unlimited
/// allowances, the supply).
fn audit_block(
    before: &WorldState,
    delta: &StateDelta,
    tokens: &Tokens,
    burnt_wei: u128,
) -> Result<(), String> {
    let mut wei = [U256::ZERO; 2];
    for (address, account) in &delta.accounts {
        if let Some(number) = tokens.number(address) {
            let add = |[old, new]: [U256; 2], (slot, value): (&U256, &U256)| {
                [old.wrapping_add(before.slot(*address, *slot)), new.wrapping_add(*value)]
            };
            let [old, new] = account.storage.iter().fold([U256::ZERO; 2], add);
            if old != new || account.storage_cleared {
                return Err(format!(
                    "balances of token {number} summed to {old} and sum to {new} after a block"
                ));
            }
        }
        let after = match account.info {
            AccountChange::Unchanged => continue,
            AccountChange::Updated(fields) => fields.balance,
            AccountChange::Deleted => U256::ZERO,
        };
        wei = [wei[0].wrapping_add(before.balance(*address)), wei[1].wrapping_add(after)];
    }
    let [old, new] = wei;
    if old != new.wrapping_add(U256::from(burnt_wei)) {
        return Err(format!(
            "{old} wei were there before a block, {new} after it, and {burnt_wei} were burnt"
        ));
    }
    Ok(())
}

/// Checks conservation since the genesis, from the two states alone.
fn audit_state(
    genesis: &WorldState,
    state: &WorldState,
    tokens: &Tokens,
    burnt_wei: u128,
) -> Result<(), String> {
    let addresses: Vec<Address> = tokens.0.iter().map(|(token, _)| *token).collect();
    for ((_, number), sums) in tokens.0.iter().zip(state.slots_against(genesis, &addresses)) {
        if sums.is_none_or(|[then, now]| then != now) {
            return Err(format!("balances of token {number} do not sum to their total at genesis: {sums:?}"));
        }
    }
    let [then, now] = state.ether_against(genesis);
    if then != now.wrapping_add(U256::from(burnt_wei)) {
        return Err(format!("{then} wei were there at genesis, {now} are, and {burnt_wei} were burnt"));
    }
    Ok(())
}

/// Checks the blocks and states of a fleet, and counts what it has checked.
#[derive(Clone)]
pub(crate) struct Auditor {
    tokens: Tokens,
    record: ConservationRecord,
}

impl Auditor {
    pub fn new(config: &Config) -> Self {
        let record = ConservationRecord { chain: config.chain, ..ConservationRecord::default() };
        Self { tokens: Tokens::new(config.economy.tokens()), record }
    }

    /// Accounts for a block that burns its base fee and `surcharges_wei`. Returns the total burnt up to and including it, wei.
    ///
    /// # Errors
    /// When a token or ether appeared or vanished.
    pub fn check_block(
        &mut self,
        config: &Config,
        on: &ParentBlock,
        executed: &ExecutedBlock,
        surcharges_wei: u128,
    ) -> Result<u128, RunError> {
        let output = &executed.output;
        // Under Amsterdam, the header's gas is not what senders pay for.
        let paid_gas: u64 = output.receipts.iter().map(|receipt| receipt.gas_used).sum();
        let burnt_wei = u128::from(on.base_fee_wei) * u128::from(paid_gas) + surcharges_wei;
        audit_block(&on.state, &output.state, &self.tokens, burnt_wei)
            .map_err(|reason| config.violation(on.rollup, reason))?;
        let all_burnt_wei = on.burnt_wei + burnt_wei;
        if let Some(state) = executed.state.as_ref().filter(|_| (on.blocks + 1).is_power_of_two()) {
            self.check_state(config, on.rollup, state, all_burnt_wei)?;
        }
        let tips = match output.state.accounts.get(&on.beneficiary).map(|account| account.info) {
            Some(AccountChange::Updated(fields)) => fields.balance - on.state.balance(on.beneficiary),
            _ => U256::ZERO,
        };
        let record = &mut self.record;
        record.blocks += 1;
        record.burnt_wei += burnt_wei;
        record.tips_wei += tips.saturating_to::<u128>();
        Ok(all_burnt_wei)
    }

    /// Compares a rollup's whole state with its genesis.
    pub fn check_state(
        &mut self,
        config: &Config,
        rollup: u32,
        state: &WorldState,
        burnt_wei: u128,
    ) -> Result<(), RunError> {
        audit_state(&config.genesis_of(rollup), state, &self.tokens, burnt_wei)
            .map_err(|reason| config.violation(rollup, reason))?;
        self.record.states += 1;
        Ok(())
    }

    /// What was checked.
    pub fn record(&self) -> ConservationRecord {
        self.record
    }
}

/// Gives an account one wei out of nothing, so that tests can see the audit fail.
pub(crate) fn forge_a_wei(rollup: &mut Rollup, address: Address) {
    let balance = rollup.state.balance(address) + U256::ONE;
    let code_hash = alloy_primitives::KECCAK256_EMPTY;
    let nonce = rollup.state.nonce(address);
    let fields = parallel_evm::AccountFields { nonce, balance, code_hash };
    let mut delta = StateDelta::default();
    delta.accounts.entry(address).or_default().info = AccountChange::Updated(fields);
    rollup.state = rollup.state.apply(&delta, rollup.state.id());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::execution::state::Genesis;
    use parallel_evm::contracts::erc20;
    use parallel_evm::{AccountFields, B256};

    fn addresses() -> [Address; 3] {
        [1, 2, 3].map(Address::with_last_byte)
    }

    fn changed(balances: [u64; 2], slots: [u64; 2]) -> StateDelta {
        let [token, one, other] = addresses();
        let mut delta = StateDelta::default();
        for (address, wei) in [one, other].into_iter().zip(balances) {
            let fields = AccountFields { nonce: 1, balance: U256::from(wei), code_hash: B256::ZERO };
            delta.accounts.entry(address).or_default().info = AccountChange::Updated(fields);
        }
        for (holder, units) in [one, other].into_iter().zip(slots) {
            let storage = &mut delta.accounts.entry(token).or_default().storage;
            storage.insert(erc20::balance_slot(holder), U256::from(units));
        }
        delta
    }

    fn genesis() -> WorldState {
        let [token, one, _] = addresses();
        let mut genesis = Genesis::new();
        genesis.balance(one, U256::from(100));
        genesis.storage(token, erc20::balance_slot(one), U256::from(50));
        genesis.build()
    }

    #[test]
    fn a_unit_or_a_wei_more_or_less_after_a_block_is_found() {
        let (before, tokens) = (genesis(), Tokens::new(&addresses()[..1]));
        let audit = |balances, slots, burnt| audit_block(&before, &changed(balances, slots), &tokens, burnt);
        assert_eq!(audit([70, 20], [30, 20], 10), Ok(()));
        assert!(audit([70, 20], [30, 21], 10).unwrap_err().contains("token 0"));
        assert!(audit([70, 20], [30, 19], 10).unwrap_err().contains("token 0"));
        assert!(audit([70, 20], [30, 20], 9).unwrap_err().contains("wei"));
        assert!(audit([70, 21], [30, 20], 10).unwrap_err().contains("wei"));
        assert_eq!(audit_block(&before, &StateDelta::default(), &tokens, 0), Ok(()));
    }

    #[test]
    fn a_unit_or_a_wei_more_or_less_since_the_genesis_is_found_whichever_block_it_came_with() {
        let (before, tokens) = (genesis(), Tokens::new(&addresses()[..1]));
        let audit = |balances, slots, burnt| {
            let middle = before.apply(&changed([90, 0], [10, 40]), B256::ZERO);
            let state = middle.apply(&changed(balances, slots), B256::ZERO);
            audit_state(&before, &state, &tokens, burnt)
        };
        assert_eq!(audit([70, 20], [30, 20], 10), Ok(()));
        assert!(audit([70, 20], [30, 21], 10).unwrap_err().contains("token 0"));
        assert!(audit([70, 20], [30, 20], 9).unwrap_err().contains("wei"));
        assert!(audit([70, 21], [30, 20], 10).unwrap_err().contains("wei"));
        assert_eq!(audit_state(&before, &before, &tokens, 0), Ok(()));
    }

    #[test]
    fn a_token_that_is_deleted_is_found() {
        let (before, [token, ..]) = (genesis(), addresses());
        let tokens = Tokens::new(&[token]);
        let mut delta = StateDelta::default();
        let account = delta.accounts.entry(token).or_default();
        (account.info, account.storage_cleared) = (AccountChange::Deleted, true);
        assert!(audit_block(&before, &delta, &tokens, 0).is_err());
        assert!(audit_state(&before, &before.apply(&delta, B256::ZERO), &tokens, 0).is_err());
    }
}
