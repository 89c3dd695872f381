//! An application after its deployment and set-up: its state, and its calls with their gas limits.

use super::arguments::{Argument, Caller, Scope, deployer, user};
use super::reasons::{OUT_OF_GAS, reason};
use super::{ApplicationError, ApplicationPlan, CallPlan, CodePlan};
use crate::chain::account::{AccountKind, address};
use crate::chain::block::EPOCH_S;
use crate::chain::fork::Fork;
use crate::kernel::random::{DrawRng, Purpose, Weighted, Zipf, draw, uniform_below};
use crate::workload::economy::{BALANCE_WEI, Call, GAS_MARGIN_PERCENT, RULES};
use crate::workload::params::UsersPlan;
use alloy_dyn_abi::{DynSolType, DynSolValue};
use alloy_primitives::{KECCAK256_EMPTY, keccak256};
use parallel_evm::{
    AccountChange, AccountDelta, AccountFields, Address, B256, Block, BlockEnv, BlockOutput, Bytecode, Bytes,
    Executor, MemoryState, PreState, Receipt, StateDelta, TxEnv, TxKind, U256, wasm,
};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// The most set-up calls, those for each user included.
const SETUP_CALLS_MAX: u64 = 1_000_000;
/// Trials of each call, from which its gas limit is estimated.
const TRIALS: u64 = 32;
/// The gas limit of a call that reverts in every trial.
const UNKNOWN_GAS: u64 = 500_000;
/// Users beyond this rank are never drawn as `user`, as among the built-in counterparties.
const POPULAR_USERS: u32 = 10_000;
/// Deployed applications that are remembered.
const REMEMBERED: usize = 4;

/// A call that can be drawn.
#[derive(Clone, Debug)]
pub(super) struct Function {
    /// `contract.function`.
    pub name: String,
    pub to: Address,
    pub selector: [u8; 4],
    arguments: Vec<Argument>,
    value: Argument,
    pub gas_limit: u64,
}

impl Function {
    /// The encoded arguments and the value.
    fn draw(&self, caller: &mut Caller<'_>) -> (Vec<u8>, U256) {
        let values = self.arguments.iter().map(|argument| argument.draw(caller)).collect();
        (DynSolValue::Tuple(values).abi_encode_params(), word(&self.value, caller))
    }

    fn call(&self, caller: &mut Caller<'_>) -> Call {
        let (arguments, value) = self.draw(caller);
        let input = [&self.selector[..], &arguments].concat().into();
        Call { to: self.to, value, input, gas_limit: self.gas_limit, touches: vec![self.to] }
    }
}

fn word(argument: &Argument, caller: &mut Caller<'_>) -> U256 {
    argument.draw(caller).as_word().map_or(U256::ZERO, Into::into)
}

/// What an application is made from.
type Inputs = (ApplicationPlan, u32, u64, Fork);

/// An application that users can call.
#[derive(Debug)]
pub(crate) struct Deployed {
    inputs: Inputs,
    state: StateDelta,
    pub(super) contracts: BTreeMap<String, Address>,
    pub(super) errors: Vec<String>,
    pub(super) functions: Vec<Function>,
    weights: Weighted,
    users: Zipf,
    /// Problems that do not prevent a run.
    pub warnings: Vec<ApplicationError>,
}

impl PartialEq for Deployed {
    fn eq(&self, other: &Self) -> bool {
        self.inputs == other.inputs
    }
}

impl Deployed {
    /// Deploys an application. The result is remembered, because every arm is checked and then run with it.
    pub fn of(plan: &ApplicationPlan, users: &UsersPlan, fork: Fork) -> Result<Arc<Self>, ApplicationError> {
        static KNOWN: Mutex<Vec<Arc<Deployed>>> = Mutex::new(Vec::new());
        let inputs = (plan.clone(), users.accounts, users.zipf_ppm, fork);
        let known = || KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(found) = known().iter().find(|deployed| deployed.inputs == inputs) {
            return Ok(Arc::clone(found));
        }
        let deployed = Arc::new(Self::new(inputs)?);
        let mut known = known();
        known.truncate(REMEMBERED - 1);
        known.insert(0, Arc::clone(&deployed));
        Ok(deployed)
    }

    fn new(inputs: Inputs) -> Result<Self, ApplicationError> {
        let (plan, accounts, zipf_ppm, fork) = (&inputs.0, inputs.1, inputs.2, inputs.3);
        let mut chain = Sandbox::new(plan, accounts, fork)?;
        for (number, contract) in plan.contracts.iter().enumerate() {
            let address = chain.deploy(number, &contract.code)?;
            chain.contracts.insert(contract.name.clone(), address);
        }
        for (number, call) in plan.setup.iter().enumerate() {
            chain.set_up(number, call)?;
        }
        chain.number = 1;
        let weights = Weighted::new(plan.calls.iter().map(|call| call.weight))
            .map_err(|_| ApplicationError::new("calls", "no call has a weight above 0"))?;
        let users = Zipf::new(accounts.min(POPULAR_USERS) as usize, zipf_ppm as f64 / 1e6)
            .map_err(|error| ApplicationError::new("calls", error.to_string()))?;
        let (mut functions, mut warnings, mut reverting) = (Vec::new(), Vec::new(), Vec::new());
        for (number, call) in plan.calls.iter().enumerate() {
            let path = format!("calls.{number}");
            let mut function = chain.function(&path, call)?;
            let reasons = chain.estimate(&path, call, &mut function, &users)?;
            let reverted = reasons.len() as u64;
            if let Some(first) = reasons.first().filter(|_| !call.may_revert && call.weight > 0) {
                let remedy = match call.gas_limit {
                    Some(_) if first == OUT_OF_GAS => "raise its `gas`, or leave that out",
                    _ => "change its arguments or the set-up, or write `may_revert: true`",
                };
                let problem = format!(
                    "`{}` reverts in {reverted} of {TRIALS} trials after the set-up: {first}; {remedy}",
                    function.name
                );
                reverting.push((
                    u128::from(call.weight) * u128::from(reverted),
                    ApplicationError::new(&path, problem),
                ));
            }
            if reverted == TRIALS && call.gas_limit.is_none() && call.may_revert {
                let problem = format!(
                    "no trial of `{}` succeeds, so its gas limit is a guess of {UNKNOWN_GAS}; set `gas`",
                    function.name
                );
                warnings.push(ApplicationError::new(&path, problem));
            }
            functions.push(function);
        }
        if 2 * reverting.iter().map(|(weight, _)| weight).sum::<u128>()
            > u128::from(weights.total()) * u128::from(TRIALS)
            && let Some((_, worst)) = reverting.iter().max_by_key(|(weight, _)| *weight)
        {
            return Err(ApplicationError::new(&worst.path, format!("most calls revert. {}", worst.problem)));
        }
        warnings.extend(reverting.into_iter().map(|(_, warning)| warning));
        let Sandbox { changes: state, contracts, errors, .. } = chain;
        Ok(Self { inputs, state, contracts, errors, functions, weights, users, warnings })
    }

    pub(super) fn plan(&self) -> &ApplicationPlan {
        &self.inputs.0
    }

    pub(super) fn accounts(&self) -> u32 {
        self.inputs.1
    }

    /// What it adds to a genesis state.
    pub fn state(&self) -> &StateDelta {
        &self.state
    }

    /// The gas limit of each call of the plan.
    pub fn gas_limits(&self) -> impl Iterator<Item = u64> {
        self.functions.iter().map(|function| function.gas_limit)
    }

    /// Their mean by weight.
    pub fn mean_gas_limit(&self) -> u64 {
        let weighted = self
            .gas_limits()
            .enumerate()
            .map(|(n, gas)| u128::from(gas) * u128::from(self.weights.weight(n)));
        (weighted.sum::<u128>() / u128::from(self.weights.total())) as u64
    }

    /// The call of a user that `random` determines.
    pub fn call(&self, index: u32, random: u64) -> Call {
        let mut rng = DrawRng::new(random, Purpose::CONTENT, 6 << 32);
        let function = &self.functions[self.weights.sample(rng.next_draw())];
        function.call(&mut Caller { sender: user(index), index, users: Some(&self.users), rng })
    }
}

/// A chain before its first block, on which transactions are free.
struct Sandbox {
    state: MemoryState,
    /// All of `state`, as changes of an empty one.
    changes: StateDelta,
    contracts: BTreeMap<String, Address>,
    errors: Vec<String>,
    executor: Executor,
    fork: Fork,
    users: u32,
    setup_calls: u64,
    /// 0 during the set-up. Trials are in the next block, because some contracts do more in a block's first call.
    number: u64,
}

impl Sandbox {
    fn new(plan: &ApplicationPlan, users: u32, fork: Fork) -> Result<Self, ApplicationError> {
        let mut chain = Self {
            state: MemoryState::new(),
            changes: StateDelta::default(),
            contracts: BTreeMap::new(),
            errors: plan.contracts.iter().flat_map(|contract| contract.errors.iter().cloned()).collect(),
            executor: Executor::serial().with_reports(false).with_programs(plan.has_programs()),
            fork,
            users,
            setup_calls: 0,
            number: 0,
        };
        for (address, account) in &plan.state {
            chain.place(*address, (account.nonce, account.balance), &account.code, account.storage.clone())
                .map_err(|problem| ApplicationError::new("state", format!("the code of {address} {problem}")))?;
        }
        let balances = (0..users).map(|index| (user(index), U256::from(BALANCE_WEI)));
        for (address, balance) in balances.chain([(deployer(), U256::from(u128::MAX))]) {
            let _ = chain.place(address, (0, balance), &Bytes::new(), BTreeMap::new());
        }
        Ok(chain)
    }

    fn place(
        &mut self,
        address: Address,
        (nonce, balance): (u64, U256),
        code: &Bytes,
        storage: BTreeMap<U256, U256>,
    ) -> Result<(), String> {
        let mut delta = StateDelta::default();
        let code_hash = if code.is_empty() { KECCAK256_EMPTY } else { keccak256(code) };
        if !code.is_empty() {
            let code =
                Bytecode::new_raw_checked(code.clone()).map_err(|error| format!("is invalid: {error}"))?;
            delta.codes.insert(code_hash, code);
        }
        let info = AccountChange::Updated(AccountFields { nonce, balance, code_hash });
        delta.accounts.insert(address, AccountDelta { info, storage_cleared: false, storage });
        self.apply(&delta);
        Ok(())
    }

    fn apply(&mut self, delta: &StateDelta) {
        self.state.apply(delta);
        self.changes.append(delta);
    }

    fn has_code(&self, address: Address) -> bool {
        self.state.account(address).ok().flatten().is_some_and(|account| account.code_hash != KECCAK256_EMPTY)
    }

    /// The most gas that a transaction may have. Under Amsterdam, only its execution gas is capped (EIP-7825, EIP-8037).
    fn gas_max(&self) -> u64 {
        self.fork.pick(1 << 24, 1 << 30)
    }

    fn execute(&self, path: &str, transaction: TxEnv) -> Result<(Receipt, StateDelta), ApplicationError> {
        let account = self.state.account(transaction.caller).ok().flatten().unwrap_or_default();
        if account.balance < transaction.value {
            let problem = format!("its sender has {} wei, which is less than the value", account.balance);
            return Err(ApplicationError::new(format!("{path}.value"), problem));
        }
        let nonce = account.nonce;
        let transactions = vec![TxEnv { nonce, chain_id: Some(RULES.chain_id), ..transaction }];
        let env = BlockEnv {
            number: U256::from(self.number),
            timestamp: U256::from(EPOCH_S + self.number),
            gas_limit: 1 << 40,
            prevrandao: Some(B256::ZERO),
            ..BlockEnv::default()
        };
        let block = Block { spec: self.fork.spec(), chain_id: RULES.chain_id, env, transactions };
        let invalid = |error| ApplicationError::new(path, format!("it cannot be executed: {error}"));
        let BlockOutput { mut receipts, state, .. } =
            self.executor.execute(&block, &self.state).map_err(invalid)?;
        Ok((receipts.pop().unwrap_or_default(), state))
    }

    /// Executes a transaction that has to succeed, and keeps its changes. Users keep the nonce 0, from which they count.
    fn commit(
        &mut self,
        (path, what): (&str, &str),
        transaction: TxEnv,
        is_by_user: bool,
    ) -> Result<Receipt, ApplicationError> {
        let (caller, gas_limit) = (transaction.caller, self.gas_max());
        let (receipt, mut delta) = self.execute(path, TxEnv { gas_limit, ..transaction })?;
        if !receipt.success {
            return Err(ApplicationError::new(
                path,
                format!("{what} reverts: {}", reason(&receipt, gas_limit, &self.errors)),
            ));
        }
        if let Some(AccountDelta { info: AccountChange::Updated(fields), .. }) =
            delta.accounts.get_mut(&caller).filter(|_| is_by_user)
        {
            fields.nonce = 0;
        }
        self.apply(&delta);
        Ok(receipt)
    }

    fn argument(&self, path: &str, text: &str, kind: &DynSolType) -> Result<Argument, ApplicationError> {
        let scope = Scope { contracts: &self.contracts, users: self.users };
        Argument::parse(text, kind, scope).map_err(|problem| ApplicationError::new(path, problem))
    }

    /// A call with its arguments read, and without its callee.
    fn compiled(&self, path: &str, call: &CallPlan) -> Result<Function, ApplicationError> {
        let (name, types) = call.signature.split_at(call.signature.find('(').unwrap_or(0));
        let Ok(DynSolType::Tuple(kinds)) = types.parse() else {
            return Err(ApplicationError::new(
                format!("{path}.call"),
                format!("`{}` is not a signature", call.signature),
            ));
        };
        if kinds.len() != call.arguments.len() {
            let problem = format!(
                "`{}` needs `args` of length {}, not {}",
                call.signature,
                kinds.len(),
                call.arguments.len()
            );
            return Err(ApplicationError::new(format!("{path}.args"), problem));
        }
        let argument =
            |(n, (text, kind)): (usize, (&String, _))| self.argument(&format!("{path}.args.{n}"), text, kind);
        Ok(Function {
            name: format!("{}.{name}", call.to),
            to: Address::ZERO,
            selector: *keccak256(&call.signature).first_chunk().expect("a hash is longer"),
            arguments: call
                .arguments
                .iter()
                .zip(&kinds)
                .enumerate()
                .map(argument)
                .collect::<Result<_, _>>()?,
            value: self.argument(
                &format!("{path}.value"),
                call.value.as_deref().unwrap_or("0"),
                &DynSolType::Uint(256),
            )?,
            gas_limit: self.gas_max(),
        })
    }

    fn function(&self, path: &str, call: &CallPlan) -> Result<Function, ApplicationError> {
        let to = self.contracts.get(&call.to).copied().or_else(|| call.to.parse().ok());
        let Some(to) = to.filter(|to| self.has_code(*to)) else {
            return Err(ApplicationError::new(
                format!("{path}.to"),
                format!("there is no contract at `{}`", call.to),
            ));
        };
        Ok(Function { to, ..self.compiled(path, call)? })
    }

    fn deploy(&mut self, number: usize, code: &CodePlan) -> Result<Address, ApplicationError> {
        let path = format!("contracts.{number}");
        match code {
            CodePlan::At(address) if self.has_code(*address) => Ok(*address),
            CodePlan::At(address) => Err(ApplicationError::new(
                format!("{path}.at"),
                format!("there is no code at {address}; it must come from the file `state`"),
            )),
            CodePlan::Program(module) => {
                let at = |part: usize| {
                    address(AccountKind::Contract, 6 << 32 | (number as u64) << 8 | part as u64)
                };
                let invalid = |problem: String| ApplicationError::new(format!("{path}.artifact"), problem);
                let (root, fragments) = wasm::deployment(module, |n| at(n + 1))
                    .map_err(|error| invalid(format!("it is not a valid Stylus program: {error}")))?;
                for (address, code) in fragments.into_iter().chain([(at(0), root)]) {
                    self.place(address, (1, U256::ZERO), &code, BTreeMap::new()).map_err(invalid)?;
                }
                Ok(at(0))
            }
            CodePlan::Init { code, libraries, constructor } => {
                let mut code = code.to_vec();
                for (offset, name) in libraries {
                    let unlinked = || {
                        ApplicationError::new(
                            format!("{path}.artifact"),
                            format!("the library `{name}` cannot be linked"),
                        )
                    };
                    let place = code.get_mut(*offset..offset.saturating_add(20)).ok_or_else(unlinked)?;
                    place.copy_from_slice(self.contracts.get(name).ok_or_else(unlinked)?.as_slice());
                }
                let rng = DrawRng::new(0, Purpose::CONTENT, 7 << 32 | number as u64);
                let mut caller = Caller { sender: deployer(), index: 0, users: None, rng };
                let (arguments, value) = self.compiled(&path, constructor)?.draw(&mut caller);
                let data = [code, arguments].concat().into();
                let transaction =
                    TxEnv { caller: deployer(), kind: TxKind::Create, value, data, ..TxEnv::default() };
                let receipt = self.commit((&path, "its deployment"), transaction, false)?;
                Ok(receipt.contract_address.unwrap_or_default())
            }
        }
    }

    fn set_up(&mut self, number: usize, call: &CallPlan) -> Result<(), ApplicationError> {
        let path = format!("setup.{number}");
        let function = self.function(&path, call)?;
        let from = self.argument(
            &format!("{path}.from"),
            call.from.as_deref().unwrap_or("deployer"),
            &DynSolType::Address,
        )?;
        let is_for_each = function.arguments.iter().chain([&from, &function.value]).any(Argument::names_user);
        let times = if is_for_each { self.users } else { 1 };
        self.setup_calls += u64::from(times);
        if self.setup_calls > SETUP_CALLS_MAX {
            let problem = format!(
                "the set-up has more than {SETUP_CALLS_MAX} calls, counting one per user; lower `accounts`"
            );
            return Err(ApplicationError::new(path, problem));
        }
        let mut output = Bytes::new();
        for index in 0..times {
            let rng = DrawRng::new(index.into(), Purpose::CONTENT, 8 << 32 | number as u64);
            let mut caller = Caller { sender: deployer(), index, users: None, rng };
            caller.sender = Address::from_word(word(&from, &mut caller).into());
            let whose = if is_for_each { format!(" for user {index}") } else { String::new() };
            let transaction = transaction(caller.sender, function.call(&mut caller));
            let what = format!("the set-up call `{}`{whose}", function.name);
            output = self.commit((&path, &what), transaction, caller.sender == user(index))?.output;
        }
        if let Some(name) = &call.returns {
            let returned = output.first_chunk::<32>().filter(|word| word[..12] == [0; 12] && !is_for_each);
            let problem = format!("`{}` does not return one address", function.name);
            let word = returned.ok_or_else(|| ApplicationError::new(format!("{path}.returns"), problem))?;
            self.contracts.insert(name.clone(), Address::from_word(word.into()));
        }
        Ok(())
    }

    /// Sets a function's gas limit, and returns the reasons of the trials that revert. Each trial starts from the same state.
    fn estimate(
        &self,
        path: &str,
        call: &CallPlan,
        function: &mut Function,
        users: &Zipf,
    ) -> Result<Vec<String>, ApplicationError> {
        let most = call.gas_limit.unwrap_or(self.gas_max());
        let raised = |gas: u64| (gas + gas * GAS_MARGIN_PERCENT / 100).min(most);
        let (mut reasons, mut limit) = (Vec::new(), call.gas_limit.unwrap_or(0));
        for trial in 0..TRIALS {
            let index = uniform_below(draw(trial, Purpose::CONTENT, 9 << 32, 0), self.users.into()) as u32;
            let rng = DrawRng::new(trial, Purpose::CONTENT, 10 << 32);
            let drawn = function.call(&mut Caller { sender: user(index), index, users: Some(users), rng });
            let run = |gas_limit| {
                self.execute(path, TxEnv { gas_limit, ..transaction(user(index), drawn.clone()) })
            };
            let (receipt, _) = run(most)?;
            if !receipt.success {
                reasons.push(reason(&receipt, most, &self.errors));
                continue;
            }
            // Refunds and the gas that callers keep back are needed without being used.
            limit = limit.max(raised(receipt.block_gas.execution + receipt.block_gas.state));
            while limit < most && !run(limit).is_ok_and(|(receipt, _)| receipt.success) {
                limit = raised(limit);
            }
        }
        function.gas_limit = if limit == 0 { UNKNOWN_GAS } else { limit };
        Ok(reasons)
    }
}

fn transaction(caller: Address, call: Call) -> TxEnv {
    TxEnv { caller, kind: TxKind::Call(call.to), value: call.value, data: call.input, ..TxEnv::default() }
}
