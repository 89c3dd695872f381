//! Transactions outside simulated time: those of the set-up, estimates of gas, and the calls of generators.

use super::cheatcodes::Cheatcodes;
use super::environment::{Environment, NextBlock};
use super::reasons::{OUT_OF_GAS, reason};
use super::users::UserAccounts;
use crate::execution::state::WorldState;
use crate::workload::application::cheatcodes::REJECTED;
use crate::workload::economy::{ContractCall, GAS_MARGIN_PERCENT};
use alloy_dyn_abi::{DynSolType, DynSolValue};
use alloy_primitives::{KECCAK256_EMPTY, keccak256};
use parallel_evm::{
    AccountChange, AccountInfo, Address, B256, Block, Bytecode, Bytes, ExecuteError, Executor, PreState,
    Receipt, StateDelta, StateError, TrialOptions, TxEnv, TxKind, U256,
};
use sim_model::kernel::sorted::SortedMap;
use sim_model::workload::application::{Site, cheats as cheatcodes};

/// The gas that a generator may use for one transaction.
const GENERATOR_GAS: u64 = 100_000_000;
/// The gas limit of a call that has never succeeded.
pub(super) const UNKNOWN_GAS: u64 = 500_000;

/// What generators have stored since the set-up.
pub(super) type GeneratorMemory = SortedMap<(Address, U256), U256>;

/// The rules under which a transaction is tried.
#[derive(Clone, Copy)]
pub(super) enum TrialRules<'a> {
    /// The chain's rules.
    Chain,
    /// The chain's rules, recording the inputs of hashes.
    Hashing,
    /// With cheatcodes and this seed of their random numbers.
    Setup(u64),
    /// With cheatcodes, this memory and this seed, and without limits on gas and the size of code.
    Generator(&'a GeneratorMemory, u64),
}

/// A transaction that was tried.
pub(super) struct TriedTx {
    pub receipt: Receipt,
    pub changes: StateDelta,
    pub failed_calls: u32,
    pub hashed: Vec<Bytes>,
    /// The authorisations that its cheatcodes have attached: each account, and the contract that it is delegated to.
    pub delegations: Vec<(Address, Address)>,
}

/// A call with the gas limit that it needs, and its trial.
pub(super) struct GasEstimate {
    /// `None` if it reverts with any limit.
    pub gas_limit: Option<u64>,
    pub tried: TriedTx,
}

/// A generator that is asked for a transaction.
pub(super) struct Generator<'a> {
    pub name: &'a str,
    /// What it stored in earlier calls.
    pub memory: &'a GeneratorMemory,
    /// The seed of its random values.
    pub seed: u64,
}

/// What a generator has returned.
pub(super) struct Generated {
    /// Its gas limit is 0 unless the generator has set one.
    pub call: ContractCall,
    /// The generator's own slots that it has written.
    pub stored: GeneratorMemory,
    /// Another contract whose storage it has changed. Such changes are discarded.
    pub also_changed: Option<Address>,
    /// The authorisations that it has attached.
    pub delegations: Vec<(Address, Address)>,
}

impl Generated {
    /// Refuses delegations, which only a step of the set-up can attach. The error is a message for the user.
    pub fn in_run(self, name: &str) -> Result<Self, String> {
        match self.delegations.is_empty() {
            true => Ok(self),
            false => Err(format!(
                "the generator `{name}` attaches a delegation, but the transactions of a run carry none; attach it in a step of `setup` \
                 with `generator: true` and `from: \"user\"`"
            )),
        }
    }
}

/// Tries transactions for one application.
#[derive(Debug)]
pub(super) struct TrialRunner {
    pub site: Site,
    pub environment: Environment,
    pub executor: Executor,
    pub accounts: UserAccounts,
    /// The signatures of known custom errors.
    pub errors: Vec<String>,
}

pub(super) fn transaction(caller: Address, call: &ContractCall) -> TxEnv {
    let (kind, data) = (TxKind::Call(call.to), call.input.clone());
    TxEnv { caller, kind, value: call.value, data, gas_limit: call.gas_limit, ..TxEnv::default() }
}

impl TrialRunner {
    /// Executes a transaction with its sender's next nonce. Contracts see a gas price that nobody pays: the base fee, and after the
    /// set-up the median tip too.
    pub fn run(
        &self,
        state: &WorldState,
        block: NextBlock,
        transaction: TxEnv,
        rules: TrialRules<'_>,
    ) -> Result<TriedTx, ExecuteError> {
        let tip_wei = if block.height == 0 { 0 } else { self.site.tip_wei };
        let gas_price = u128::from(block.base_fee_wei) + u128::from(tip_wei);
        let (caller, chain_id, price) =
            (transaction.caller, self.environment.chain_id, U256::from(gas_price));
        let (memory, seed) = match rules {
            TrialRules::Chain | TrialRules::Hashing => (None, None),
            TrialRules::Setup(seed) => (None, Some(seed)),
            TrialRules::Generator(memory, seed) => (Some(memory), Some(seed)),
        };
        let has_cheatcodes = seed.is_some();
        let credit_wei = price * U256::from(transaction.gas_limit);
        let view = View { state, caller, credit_wei, memory, has_cheatcodes };
        let nonce = state.nonce(caller);
        let transactions = vec![TxEnv { nonce, gas_price, chain_id: Some(chain_id), ..transaction }];
        let block = Block {
            spec: self.site.fork.spec(),
            chain_id,
            env: self.environment.expected(block),
            transactions,
        };
        let (cheatcodes, mut options) =
            (Cheatcodes::new(&self.accounts, &view, chain_id, seed.unwrap_or(0)), TrialOptions::default());
        (options.is_unlimited, options.keeps_hashed) =
            (memory.is_some(), matches!(rules, TrialRules::Hashing));
        if has_cheatcodes {
            options.host = Some(&cheatcodes);
        }
        let mut trial = self.executor.trial(&block, &view, options)?;
        let (receipt, mut changes) = (trial.output.receipts.pop().unwrap_or_default(), trial.output.state);
        if let Some(AccountChange::Updated(fields)) =
            changes.accounts.get_mut(&caller).map(|change| &mut change.info)
        {
            fields.balance = fields.balance.saturating_sub(credit_wei - price * U256::from(receipt.gas_used));
        }
        changes.accounts.remove(&cheatcodes::ADDRESS);
        Ok(TriedTx {
            receipt,
            changes,
            failed_calls: trial.failed_calls,
            hashed: trial.hashed,
            delegations: cheatcodes.attached.take(),
        })
    }

    /// The gas limit of a user's call: `known` if that leaves the wallet's margin, and otherwise what it needs with that margin.
    /// A limit suffices if no more inner calls fail than with the highest one, and the call does not do less. That takes a further
    /// execution, so a known limit is checked for it only if `is_thorough`.
    pub fn estimate(
        &self,
        state: &WorldState,
        block: NextBlock,
        sender: Address,
        call: &ContractCall,
        known: Option<u64>,
        is_thorough: bool,
    ) -> Result<GasEstimate, ExecuteError> {
        let max_gas = self.site.gas_max();
        let raised = |gas: u64| (gas + gas * GAS_MARGIN_PERCENT / 100).min(max_gas);
        // Refunded gas and the gas that callers withhold are needed without being used.
        let needed =
            |tried: &TriedTx| raised(tried.receipt.block_gas.execution + tried.receipt.block_gas.state);
        let run = |gas_limit| {
            self.run(state, block, TxEnv { gas_limit, ..transaction(sender, call) }, TrialRules::Chain)
        };
        let enough = |gas_limit, failed_calls| {
            run(gas_limit).ok().filter(|tried| tried.receipt.success && tried.failed_calls <= failed_calls)
        };
        if let Some(tried) = known.filter(|_| !is_thorough).and_then(|limit| enough(limit, 0)) {
            return Ok(GasEstimate { gas_limit: known.max(Some(needed(&tried))), tried });
        }
        let tried = run(max_gas)?;
        let mut limit = needed(&tried).max(known.unwrap_or(0));
        // A contract that reads `gasleft()` can skip work, or merely take a slightly cheaper branch.
        let min_gas = tried.receipt.gas_used - tried.receipt.gas_used / 100;
        let suffices =
            |limit| enough(limit, tried.failed_calls).is_some_and(|retry| retry.receipt.gas_used >= min_gas);
        while tried.receipt.success && limit < max_gas && !suffices(limit) {
            limit = raised(limit);
        }
        Ok(GasEstimate { gas_limit: tried.receipt.success.then_some(limit), tried })
    }

    /// Asks a generator for a user's transaction. Returns `None` if it rejects its arguments with `vm.assume`. The error is a message for
    /// the user.
    pub fn generate(
        &self,
        state: &WorldState,
        block: NextBlock,
        sender: Address,
        call: &ContractCall,
        generator: Generator<'_>,
    ) -> Result<Option<Generated>, String> {
        let Generator { name, memory, seed } = generator;
        let failed = |what: String| format!("the generator `{name}` {what}");
        let asking = TxEnv { gas_limit: GENERATOR_GAS, ..transaction(sender, call) };
        let tried = self.run(state, block, asking, TrialRules::Generator(memory, seed));
        let TriedTx { receipt, mut changes, delegations, .. } =
            tried.map_err(|error| failed(format!("cannot run: {}", cause(&error))))?;
        if !receipt.success {
            let reason = reason(&receipt, GENERATOR_GAS, &self.errors);
            return match reason.as_str() {
                _ if receipt.output[..] == *REJECTED => Ok(None),
                OUT_OF_GAS => Err(failed(
                    "has used all of its 100 Mgas: it loops, or has an invalid operation".to_owned(),
                )),
                _ => Err(failed(format!("reverts: {reason}"))),
            };
        }
        let wrong = || {
            failed(
                "must return (address to, uint256 value, bytes data), and optionally a gas limit".to_owned(),
            )
        };
        let generated = returned(&receipt.output).ok_or_else(wrong)?;
        let generator_storage = changes.accounts.remove(&call.to).unwrap_or_default().storage;
        Ok(Some(Generated {
            call: generated,
            delegations,
            stored: generator_storage.into_iter().map(|(slot, value)| ((call.to, slot), value)).collect(),
            also_changed: changes
                .accounts
                .iter()
                .find(|(_, change)| !change.storage.is_empty())
                .map(|(at, _)| *at),
        }))
    }
}

/// Why a transaction cannot be executed, without its position in a block.
pub(super) fn cause(error: &ExecuteError) -> String {
    match error {
        ExecuteError::State { error: StateError::Backend(message), .. } => message.clone(),
        ExecuteError::InvalidTransaction { reason, .. } => reason.to_string(),
        other => other.to_string(),
    }
}

/// Decodes a generator's results. The offset of `data` shows whether a gas limit follows it.
fn returned(output: &[u8]) -> Option<ContractCall> {
    use DynSolValue as Value;
    let mut kinds = vec![DynSolType::Uint(256), DynSolType::Uint(256), DynSolType::Bytes];
    match U256::from_be_slice(output.get(64..96)?).saturating_to::<u64>() {
        96 => {}
        128 => kinds.push(DynSolType::Uint(256)),
        _ => return None,
    }
    let Value::Tuple(values) = DynSolType::Tuple(kinds).abi_decode_params(output).ok()? else { return None };
    let [Value::Uint(to, _), Value::Uint(value, _), Value::Bytes(input), gas @ ..] = &values[..] else {
        return None;
    };
    let to = (to.bit_len() <= 160).then(|| Address::from_word((*to).into()))?;
    let gas_limit = gas.first().and_then(Value::as_uint).map_or(0, |(gas, _)| gas.saturating_to());
    Some(ContractCall {
        to,
        value: *value,
        input: Bytes::copy_from_slice(input),
        gas_limit,
        touches: vec![to],
    })
}

/// A state as one trial sees it.
struct View<'a> {
    state: &'a WorldState,
    /// Its balance is raised by `credit_wei`, which the EVM takes in advance for the gas.
    caller: Address,
    credit_wei: U256,
    memory: Option<&'a GeneratorMemory>,
    has_cheatcodes: bool,
}

impl PreState for View<'_> {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        let absent = || AccountInfo {
            nonce: 0,
            balance: U256::ZERO,
            code_hash: KECCAK256_EMPTY,
            code: None,
            account_id: None,
        };
        if self.has_cheatcodes && address == cheatcodes::ADDRESS {
            // Solidity calls a function without results only if the account has code.
            let code = Bytecode::new_legacy(Bytes::from_static(&[0]));
            return Ok(Some(AccountInfo { code_hash: keccak256([0]), code: Some(code), ..absent() }));
        }
        let account = self.state.account(address)?;
        if address != self.caller {
            return Ok(account);
        }
        let account = account.unwrap_or_else(absent);
        Ok(Some(AccountInfo { balance: account.balance.saturating_add(self.credit_wei), ..account }))
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        let stored = self.memory.and_then(|memory| memory.get(&(address, slot)));
        stored.map_or_else(|| self.state.storage(address, slot), |value| Ok(*value))
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        self.state.code(hash)
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        self.state.block_hash(number)
    }
}
