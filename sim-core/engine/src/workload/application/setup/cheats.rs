//! The steps of a set-up that change the state or the clock without a transaction. They are written as calls to `vm`.
//!
//! **Source** the cheatcodes of Foundry with the same names, and `deal` and `skip` of forge-std. `delegate` has the effect of an
//! authorisation (EIP-7702).

use super::super::names::hashed;
use super::super::trials::{TrialRules, cause, transaction};
use super::super::users::deployer;
use super::Sandbox;
use crate::workload::economy::ContractCall;
use alloy_primitives::{KECCAK256_EMPTY, keccak256};
use parallel_evm::{Address, B256, Bytecode, Bytes, PreState, StateDelta, TxEnv, U256};
use sim_model::workload::application::NUMBER_MAX;
use sim_model::workload::application::cheats::CHEATS;

/// Checks that a clock only moves forward, and returns its new value.
fn advanced(now: u64, to: U256) -> Result<u64, String> {
    let later = u64::try_from(to).ok().filter(|to| (now..=NUMBER_MAX).contains(to));
    later.ok_or_else(|| {
        format!("it leads from {now} to {to}, but can only go forward, and up to {NUMBER_MAX}")
    })
}

fn stored(address: Address, slot: U256, value: U256) -> StateDelta {
    let mut delta = StateDelta::default();
    delta.accounts.entry(address).or_default().storage.insert(slot, value);
    delta
}

impl Sandbox<'_> {
    /// Applies the step with this signature and calldata. The error is a message for the user.
    pub(super) fn cheat(&mut self, signature: &str, input: &[u8]) -> Result<(), String> {
        let word = |n: usize| input.get(4 + 32 * n..36 + 32 * n).map_or(B256::ZERO, B256::from_slice);
        let (account, number) = (|n| Address::from_word(word(n)), |n| U256::from_be_bytes(word(n).0));
        if signature.contains("(address") {
            // A fork has to hold the account before its fields are replaced.
            self.done.state.account(account(0)).map_err(|error| error.to_string())?;
        }
        let clock = &mut self.trials.environment;
        match signature {
            "deal(address,uint256)" => self.adjust(account(0), |fields| fields.balance = number(1)),
            "deal(address,address,uint256)" => self.deal(account(0), account(1), number(2))?,
            "store(address,uint256,uint256)" => self.apply(&stored(account(0), number(1), number(2))),
            "etch(address,bytes)" if matches!(number(0).saturating_to(), 1..=0x11 | 0x100_u64) => {
                return Err("the address is that of a precompile, whose code is never read".to_owned());
            }
            "etch(address,bytes)" => {
                let code = input
                    .get(100..)
                    .and_then(|rest| rest.get(..number(2).saturating_to()))
                    .unwrap_or_default();
                let code = Bytecode::new_raw_checked(Bytes::copy_from_slice(code));
                self.set_code(account(0), code.map_err(|error| format!("the code is invalid: {error}"))?);
            }
            "delegate(address,address)" => self.delegate(account(0), account(1))?,
            "skip(uint256)" => {
                clock.timestamp_s =
                    advanced(clock.timestamp_s, number(0).saturating_add(U256::from(clock.timestamp_s)))?;
            }
            "warp(uint256)" => clock.timestamp_s = advanced(clock.timestamp_s, number(0))?,
            "roll(uint256)" => clock.block_number = advanced(clock.block_number, number(0))?,
            _ => return Err(format!("a step can only call {}", CHEATS.join(", "))),
        }
        Ok(())
    }

    fn set_code(&mut self, address: Address, code: Bytecode) {
        let code_hash = if code.is_empty() { KECCAK256_EMPTY } else { code.hash_slow() };
        let codes = (!code.is_empty()).then_some((code_hash, code)).into_iter().collect();
        self.apply(&StateDelta { codes, ..StateDelta::default() });
        self.adjust(address, |fields| fields.code_hash = code_hash);
    }

    /// The hash of an account's code, unless it has none or is only delegated.
    pub(super) fn contract_code(&self, address: Address) -> Result<Option<B256>, String> {
        let code = self.done.code(address).map_err(|error| error.to_string())?;
        Ok(code.filter(|code| !code.is_eip7702()).map(|code| code.hash_slow()))
    }

    /// Delegates an account to a contract, or with the address 0 to none.
    pub(super) fn delegate(&mut self, account: Address, to: Address) -> Result<(), String> {
        if self.contract_code(account)?.is_some() {
            return Err(format!("{account} is a contract, so it cannot be delegated (EIP-7702)"));
        }
        self.set_code(account, if to.is_zero() { Bytecode::new() } else { Bytecode::new_eip7702(to) });
        Ok(())
    }

    /// Sets a balance of an ERC-20 token. Its slot is found by probing the hashes that `balanceOf` computes.
    fn deal(&mut self, token: Address, holder: Address, amount: U256) -> Result<(), String> {
        let input = [&keccak256("balanceOf(address)")[..4], &holder.into_word()[..]].concat().into();
        let call = ContractCall { to: token, value: U256::ZERO, input, gas_limit: 0, touches: Vec::new() };
        let asking = TxEnv { gas_limit: self.trials.site.gas_max(), ..transaction(deployer(), &call) };
        let (state, block) = self.on();
        let ask = |delta: &StateDelta| {
            self.trials.run(&state.apply(delta, B256::ZERO), block, asking.clone(), TrialRules::Hashing)
        };
        let hashes = ask(&StateDelta::default()).map_err(|error| cause(&error))?.hashed;
        let balance = |slot: U256, value: U256| {
            let tried = ask(&stored(token, slot, value)).ok().filter(|tried| tried.receipt.success)?;
            U256::try_from_be_slice(tried.receipt.output.get(..32)?)
        };
        let written = |slot: U256| {
            // The bits that `balanceOf` ignores belong to other variables.
            let others = state.slot(token, slot) & !balance(slot, U256::MAX)?;
            // Two values, because the holder may have one of them already.
            let holds = [amount, amount ^ U256::ONE]
                .into_iter()
                .all(|probe| balance(slot, others | probe) == Some(probe));
            holds.then_some((slot, others | amount))
        };
        let (slot, value) = hashes.into_iter().find_map(|input| written(hashed(input).0)).ok_or_else(|| {
            format!(
                "no slot of {token} holds what `balanceOf` returns, or the amount is too large; use `store`, or a transfer `from` a holder"
            )
        })?;
        self.apply(&stored(token, slot, value));
        Ok(())
    }
}
