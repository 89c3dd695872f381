//! A chain before its first block: an application's initial state, its deployments and its set-up calls, in their order.

mod cheats;

use super::arguments::{Argument, ArgumentScope, Caller, Name};
use super::environment::NextBlock;
use super::function::{self, Function};
use super::reasons::reason;
use super::system;
use super::trials::{Generator, GeneratorMemory, TrialRules, TrialRunner, cause, transaction};
use super::users::deployer;
use crate::execution::forked::Forked;
use crate::execution::state::{Genesis, WorldState};
use alloy_dyn_abi::DynSolType;
use alloy_primitives::{KECCAK256_EMPTY, hex, keccak256};
use parallel_evm::{
    AccountChange, AccountDelta, AccountFields, Address, B256, Bytecode, Bytes, MemoryState, PreState,
    Receipt, StateDelta, StateError, TxEnv, TxKind, U256, wasm,
};
use sim_model::chain::account::{AccountKind, address};
use sim_model::kernel::random::{DrawRng, Purpose};
use sim_model::workload::application::cheats::VM;
use sim_model::workload::application::{
    AccountPlan, ApplicationError, ApplicationPlan, CallPlan, CodePlan, SentPlan, SetupBroadcastPlan,
    cheats as cheatcodes,
};
use sim_model::workload::economy::BALANCE_WEI;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The maximum number of set-up calls, including those for each user.
const SETUP_CALLS_MAX: u64 = 1_000_000;
/// The gas of a generator's deployment and of set-up calls to it, as in Foundry's tests.
const UNLIMITED_GAS: u64 = 1 << 30;
/// Foundry sends its `CREATE2` deployments to a factory at this address.
const FACTORY: Address = alloy_primitives::address!("0x4e59b44847b379578588920cA78FbF26c0B4956C");
/// Our code for it: the input is a salt and creation code, and the result is the new address in 20 bytes.
const FACTORY_CODE: [u8; 30] = hex!("60203603 8060205f37 5f35905f34f5 80601657 5f5ffd 5b5f526014600cf3");

/// The result of a set-up.
#[derive(Debug)]
pub(super) struct Setup {
    pub state: WorldState,
    /// All of `state` that is not in `forked`.
    pub changes: StateDelta,
    pub forked: Option<Arc<Forked>>,
    pub names: BTreeMap<String, Name>,
}

/// A set-up in progress.
struct Sandbox<'a> {
    plan: &'a ApplicationPlan,
    /// Steps can advance its clock.
    trials: &'a mut TrialRunner,
    users: u32,
    done: Setup,
    /// The contracts that have no step of their own and need a name that is not known yet.
    waiting: Vec<usize>,
    calls: u64,
    /// The transactions so far, which seed the cheatcodes.
    commits: u64,
}

fn delta_of(address: Address, account: &AccountPlan) -> Result<StateDelta, String> {
    let (mut delta, AccountPlan { balance, nonce, code, storage }) = (StateDelta::default(), account.clone());
    let code_hash = if code.is_empty() { KECCAK256_EMPTY } else { keccak256(&code) };
    if !code.is_empty() {
        let invalid = |error| format!("the code of {address} is invalid: {error}");
        delta.codes.insert(code_hash, Bytecode::new_raw_checked(code).map_err(invalid)?);
    }
    let info = AccountChange::Updated(AccountFields { nonce, balance, code_hash });
    delta.accounts.insert(address, AccountDelta { info, storage_cleared: true, storage });
    Ok(delta)
}

fn forked(plan: &ApplicationPlan, block_hash: B256) -> Result<Forked, String> {
    let (mut state, mut all) = (MemoryState::new(), StateDelta::default());
    for (address, account) in plan.state.iter().filter(|(_, account)| **account != AccountPlan::default()) {
        all.append(&delta_of(*address, account)?);
    }
    state.apply(&all);
    let slots =
        plan.state.iter().flat_map(|(address, account)| account.storage.keys().map(|slot| (*address, *slot)));
    let (file, accounts) =
        (plan.state_file.clone().unwrap_or_default(), plan.state.keys().copied().collect());
    Ok(Forked { file, block_hash, id: all.digest(), state, accounts, slots: slots.collect() })
}

/// The address of the contract that a script's transaction deploys.
fn created_by(sent: &SentPlan) -> Option<Address> {
    match sent.to {
        None => Some(sent.from.create(sent.nonce)),
        Some(FACTORY) => {
            sent.input.split_first_chunk::<32>().map(|(salt, code)| FACTORY.create2_from_code(salt, code))
        }
        Some(_) => None,
    }
}

impl Setup {
    pub fn of(
        plan: &ApplicationPlan,
        trials: &mut TrialRunner,
        users: u32,
    ) -> Result<Self, ApplicationError> {
        let in_state = |problem: String| ApplicationError::new("state", problem);
        let forked =
            plan.forked_from.map(|hash| forked(plan, hash).map(Arc::new)).transpose().map_err(in_state)?;
        let state = Genesis::new().build().over(forked.clone());
        let done = Self { state, changes: StateDelta::default(), forked, names: BTreeMap::new() };
        let has_step =
            |n: &usize| plan.setup.iter().any(|step| step.deploy.as_ref() == Some(&plan.contracts[*n].name));
        let waiting = (0..plan.contracts.len()).filter(|number| !has_step(number)).collect();
        let mut chain = Sandbox { plan, trials, users, done, waiting, calls: 0, commits: 0 };
        for (address, account) in plan.state.iter().filter(|_| plan.forked_from.is_none()) {
            chain.apply(&delta_of(*address, account).map_err(in_state)?);
        }
        for (address, account) in system::accounts(plan, chain.trials.site.stack) {
            chain.apply(&delta_of(address, &account).map_err(in_state)?);
        }
        for user in (0..users).map(Some).chain([None]) {
            let (address, wei) = user
                .map_or((deployer(), u128::MAX), |index| (chain.trials.accounts.user(index), BALANCE_WEI));
            // On a real chain, others have delegated the accounts of these known keys to themselves.
            let given = plan.state.get(&address).filter(|_| plan.forked_from.is_none());
            let account =
                AccountPlan { balance: U256::from(wei), nonce: 0, ..given.cloned().unwrap_or_default() };
            chain.apply(&delta_of(address, &account).map_err(in_state)?);
        }
        chain.deploy_ready()?;
        for (number, step) in plan.setup.iter().enumerate() {
            let path = format!("setup.{number}");
            match (&step.deploy, &step.broadcast) {
                (Some(name), _) => {
                    let unknown = || ApplicationError::new(&path, format!("there is no contract `{name}`"));
                    chain.deploy(
                        plan.contracts
                            .iter()
                            .position(|contract| contract.name == *name)
                            .ok_or_else(unknown)?,
                    )?;
                }
                (_, Some(broadcast)) => chain.replay(&format!("{path}.broadcast"), broadcast)?,
                _ => chain.call(number, step)?,
            }
            chain.deploy_ready()?;
        }
        // The remaining contracts depend on each other, which their errors explain.
        std::mem::take(&mut chain.waiting).into_iter().try_for_each(|number| chain.deploy(number))?;
        for (number, contract) in plan.contracts.iter().enumerate() {
            let path = format!("contracts.{number}.at");
            if let CodePlan::At(address) = contract.code
                && !chain.done.has_code(&path, address)?
            {
                let problem = format!(
                    "there is no code at {address}; it must come from the file `state` or the set-up"
                );
                return Err(ApplicationError::new(path, problem));
            }
        }
        Ok(chain.done)
    }

    /// The code of an account, if it has any.
    fn code(&self, address: Address) -> Result<Option<Bytecode>, StateError> {
        let hash =
            self.state.account(address)?.map(|info| info.code_hash).filter(|hash| *hash != KECCAK256_EMPTY);
        hash.map(|hash| self.state.code(hash)).transpose()
    }

    /// Whether a call to an account executes code: its own, or that of the contract which it is delegated to.
    pub fn has_code(&self, path: &str, address: Address) -> Result<bool, ApplicationError> {
        let code =
            |address| self.code(address).map_err(|error| ApplicationError::new(path, error.to_string()));
        let Some(bytecode) = code(address)? else { return Ok(false) };
        bytecode.eip7702_address().map_or(Ok(true), |target| Ok(code(target)?.is_some()))
    }

    /// Refuses a call with data to an account without code, which would succeed and do nothing.
    pub fn check_callee(
        &self,
        path: &str,
        name: &str,
        to: Address,
        input: &[u8],
    ) -> Result<(), ApplicationError> {
        let path = format!("{path}.to");
        match input.is_empty() || self.has_code(&path, to)? {
            true => Ok(()),
            false => Err(ApplicationError::new(path, format!("there is no contract at `{name}`"))),
        }
    }
}

impl Sandbox<'_> {
    fn apply(&mut self, delta: &StateDelta) {
        self.done.state = self.done.state.apply(delta, B256::ZERO);
        self.done.changes.append(delta);
    }

    fn scope(&self) -> ArgumentScope<'_> {
        ArgumentScope { names: &self.done.names, users: self.users }
    }

    fn on(&self) -> (&WorldState, NextBlock) {
        (
            &self.done.state,
            NextBlock { height: 0, time_ns: 0, slot_ns: 1, base_fee_wei: self.trials.site.base_fee_wei },
        )
    }

    /// Executes a transaction that has to succeed, and keeps its changes.
    fn commit(
        &mut self,
        path: &str,
        what: &str,
        tx: TxEnv,
        is_unlimited: bool,
    ) -> Result<Receipt, ApplicationError> {
        let (caller, memory, fork) = (tx.caller, GeneratorMemory::new(), self.trials.site.fork);
        self.commits += 1;
        let (balance, seed) = (self.done.state.balance(caller), self.commits);
        if balance < tx.value {
            let problem = format!("its sender has {balance} wei, which is less than the value");
            return Err(ApplicationError::new(format!("{path}.value"), problem));
        }
        let (gas_limit, rules) = match (is_unlimited, self.plan.has_generators()) {
            (true, _) => (UNLIMITED_GAS, TrialRules::Generator(&memory, seed)),
            (_, true) => (self.trials.site.gas_max(), TrialRules::Setup(seed)),
            _ => (self.trials.site.gas_max(), TrialRules::Chain),
        };
        let (state, block) = self.on();
        let run = |rules| self.trials.run(state, block, TxEnv { gas_limit, ..tx.clone() }, rules);
        let invalid =
            |error| ApplicationError::new(path, format!("{what} cannot be executed: {}", cause(&error)));
        let mut tried = run(rules).map_err(invalid)?;
        if !tried.receipt.success {
            let (most, eip) = fork.pick((24_576, 170), (65_536, 7954));
            let unlimited =
                tx.kind.is_create().then(|| run(TrialRules::Generator(&memory, seed)).ok()).flatten();
            let problem = match unlimited
                .filter(|retry| retry.receipt.success)
                .map(|retry| retry.receipt.output.len())
            {
                Some(bytes) if bytes > most => {
                    format!("{what} fails: its code has {bytes} bytes, and the limit is {most} (EIP-{eip})")
                }
                _ => format!("{what} reverts: {}", reason(&tried.receipt, gas_limit, &self.trials.errors)),
            };
            return Err(ApplicationError::new(path, problem));
        }
        self.apply(&std::mem::take(&mut tried.changes));
        self.delegate_all(path, &tried.delegations)?;
        Ok(tried.receipt)
    }

    fn delegate_all(
        &mut self,
        path: &str,
        delegations: &[(Address, Address)],
    ) -> Result<(), ApplicationError> {
        let all = delegations.iter().try_for_each(|(account, to)| self.delegate(*account, *to));
        all.map_err(|problem| ApplicationError::new(path, problem))
    }

    /// Like [`Self::commit`], but the sender may be a contract. Its code is removed meanwhile, or the EVM would refuse it (EIP-3607).
    fn commit_as_anyone(
        &mut self,
        path: &str,
        what: &str,
        tx: TxEnv,
        is_unlimited: bool,
    ) -> Result<Receipt, ApplicationError> {
        let (sender, nonce) = (tx.caller, self.done.state.nonce(tx.caller));
        let Some(code_hash) = self.contract_code(sender).map_err(|why| ApplicationError::new(path, why))?
        else {
            return self.commit(path, what, tx, is_unlimited);
        };
        if tx.kind == TxKind::Call(sender) {
            return Err(ApplicationError::new(
                format!("{path}.from"),
                "a contract cannot call itself in the set-up",
            ));
        }
        self.adjust(sender, |fields| fields.code_hash = KECCAK256_EMPTY);
        let receipt = self.commit(path, what, tx, is_unlimited)?;
        self.adjust(sender, |fields| (fields.code_hash, fields.nonce) = (code_hash, nonce));
        Ok(receipt)
    }

    /// Changes the fields of an account.
    fn adjust(&mut self, address: Address, change: impl FnOnce(&mut AccountFields)) {
        let old = self.done.state.account(address).ok().flatten().unwrap_or_default();
        let mut fields = AccountFields { nonce: old.nonce, balance: old.balance, code_hash: old.code_hash };
        change(&mut fields);
        let mut delta = StateDelta::default();
        delta.accounts.entry(address).or_default().info = AccountChange::Updated(fields);
        self.apply(&delta);
    }

    /// Whether a contract needs a name that a later step or deployment defines.
    fn must_wait(&self, code: &CodePlan) -> bool {
        let is_unknown = |name: &String| !self.done.names.contains_key(name);
        match code {
            CodePlan::Named(name) => is_unknown(name),
            CodePlan::Init { libraries, constructor, .. } => {
                let is_valid = |names| {
                    Function::new("", constructor, ArgumentScope { names, users: self.users }).is_ok()
                };
                let all = self.plan.names().map(|name| (name.to_owned(), Name::One(Address::ZERO))).collect();
                libraries.iter().any(|(_, name)| is_unknown(name))
                    || !is_valid(&self.done.names) && is_valid(&all)
            }
            CodePlan::At(_) | CodePlan::Program(_) => false,
        }
    }

    /// Deploys, in order, the contracts whose dependencies are known.
    fn deploy_ready(&mut self) -> Result<(), ApplicationError> {
        while let Some(at) = self.waiting.iter().position(|n| !self.must_wait(&self.plan.contracts[*n].code))
        {
            let number = self.waiting.remove(at);
            self.deploy(number)?;
        }
        Ok(())
    }

    fn deploy(&mut self, number: usize) -> Result<(), ApplicationError> {
        let (contract, path) = (&self.plan.contracts[number], format!("contracts.{number}"));
        let error = |key: &str, problem: String| ApplicationError::new(format!("{path}.{key}"), problem);
        let name = match &contract.code {
            CodePlan::At(address) => Name::One(*address),
            CodePlan::Named(name) => {
                let unknown = || {
                    error("at", format!("`{name}` is neither an address nor a name that the set-up defines"))
                };
                self.done.names.get(name).ok_or_else(unknown)?.clone()
            }
            CodePlan::Program(module) => {
                let at = |part: usize| {
                    address(AccountKind::Contract, 6 << 32 | (number as u64) << 8 | part as u64)
                };
                let (root, fragments) = wasm::deployment(module, |n| at(n + 1))
                    .map_err(|why| error("artifact", format!("it is not a valid Stylus program: {why}")))?;
                for (address, code) in fragments.into_iter().chain([(at(0), root)]) {
                    let account = AccountPlan { nonce: 1, code, ..AccountPlan::default() };
                    self.apply(&delta_of(address, &account).map_err(|why| error("artifact", why))?);
                }
                Name::One(at(0))
            }
            CodePlan::Init { code, libraries, constructor } => {
                let mut code = code.to_vec();
                for (offset, name) in libraries {
                    let place = code.get_mut(*offset..offset.saturating_add(20));
                    let (Some(place), Some(Name::One(library))) = (place, self.done.names.get(name)) else {
                        return Err(error(
                            "artifact",
                            format!("the library `{name}` is not deployed before it"),
                        ));
                    };
                    place.copy_from_slice(library.as_slice());
                }
                let rng = DrawRng::new(0, Purpose::CONTENT, 7 << 32 | number as u64);
                let mut caller = Caller {
                    sender: deployer(),
                    index: 0,
                    accounts: &self.trials.accounts,
                    users: None,
                    rng,
                };
                let call = Function::new(&path, constructor, self.scope())?.call(&mut caller);
                let data = [&code[..], &call.input].concat().into();
                let creation = TxEnv { kind: TxKind::Create, data, ..transaction(deployer(), &call) };
                let receipt =
                    self.commit(&path, "its deployment", creation, self.plan.is_generator(&contract.name))?;
                Name::One(receipt.contract_address.unwrap_or_default())
            }
        };
        self.done.names.insert(contract.name.clone(), name);
        Ok(())
    }

    /// Replays the transactions of a script. Their senders get the nonces that they had, and the ether that they lack.
    fn replay(&mut self, path: &str, broadcast: &SetupBroadcastPlan) -> Result<(), ApplicationError> {
        for (number, sent) in broadcast.transactions.iter().enumerate() {
            let what = format!("transaction {number} of the broadcast ({})", sent.name);
            if sent.to == Some(FACTORY) && !self.done.has_code(path, FACTORY)? {
                let factory = AccountPlan { nonce: 1, code: FACTORY_CODE.into(), ..AccountPlan::default() };
                self.apply(&delta_of(FACTORY, &factory).expect("the code is valid"));
            }
            for (account, to) in &sent.delegations {
                self.delegate(*account, *to)
                    .map_err(|why| ApplicationError::new(path, format!("{what}: {why}")))?;
            }
            if let Some(taken) = created_by(sent)
                && self.done.has_code(path, taken)?
            {
                let problem = format!(
                    "{what} creates a contract at {taken}, which the state has already; leave out the broadcast and name the contract \
                     with `at`, or fork an earlier block"
                );
                return Err(ApplicationError::new(path, problem));
            }
            if let Some(to) = sent.to.filter(|_| !sent.input.is_empty())
                && !self.done.has_code(path, to)?
            {
                let problem = format!(
                    "{what} calls {to}, which has no code; add the state or the broadcast that has it"
                );
                return Err(ApplicationError::new(path, problem));
            }
            // A fork has to hold the sender before its fields are replaced.
            self.done.has_code(path, sent.from)?;
            self.adjust(sent.from, |fields| {
                (fields.nonce, fields.balance) = (sent.nonce, fields.balance.max(sent.value))
            });
            for (account, _) in &sent.delegations {
                // Users count their transactions from the nonce 0.
                let step = u64::from(self.trials.accounts.key(*account).is_none());
                self.adjust(*account, |fields| fields.nonce = fields.nonce.saturating_add(step));
            }
            let (kind, data) = (sent.to.map_or(TxKind::Create, TxKind::Call), sent.input.clone());
            self.commit(
                path,
                &what,
                TxEnv { caller: sent.from, kind, value: sent.value, data, ..TxEnv::default() },
                false,
            )?;
        }
        for contract in &broadcast.contracts {
            let CodePlan::At(address) = contract.code else { continue };
            if !self.done.has_code(path, address)? {
                let problem = format!(
                    "`{}` is not created at {address}: the script ran on another state",
                    contract.name
                );
                return Err(ApplicationError::new(path, problem));
            }
            self.done.names.insert(contract.name.clone(), Name::One(address));
        }
        Ok(())
    }

    fn call(&mut self, number: usize, step: &CallPlan) -> Result<(), ApplicationError> {
        let path = format!("setup.{number}");
        let function = Function::new(&path, step, self.scope())?;
        let from =
            Argument::parse(step.from.as_deref().unwrap_or("deployer"), &DynSolType::Address, self.scope())
                .map_err(|problem| ApplicationError::new(format!("{path}.from"), problem))?;
        let is_for_each = function.names_user() || from.names_user();
        let times = if is_for_each { self.users } else { 1 };
        self.calls += u64::from(times);
        if self.calls > SETUP_CALLS_MAX {
            let problem = format!(
                "the set-up has more than {SETUP_CALLS_MAX} calls, counting one per user; lower `accounts`"
            );
            return Err(ApplicationError::new(path, problem));
        }
        let mut returned = Vec::new();
        for index in 0..times {
            let rng = DrawRng::new(index.into(), Purpose::CONTENT, 8 << 32 | number as u64);
            let mut caller =
                Caller { sender: deployer(), index, accounts: &self.trials.accounts, users: None, rng };
            caller.sender = function::address(&from, &mut caller);
            let (sender, mut call) = (caller.sender, function.call(&mut caller));
            if call.to == cheatcodes::ADDRESS {
                let failed =
                    |why| ApplicationError::new(&path, format!("`{VM}.{}` fails: {why}", step.signature));
                self.cheat(&step.signature, &call.input).map_err(failed)?;
                continue;
            }
            self.done.check_callee(&path, &step.to, call.to, &call.input)?;
            if step.is_generator {
                let (state, block) = self.on();
                let generated = self.trials.generate(
                    state,
                    block,
                    sender,
                    &call,
                    Generator {
                        name: &function.name,
                        memory: &GeneratorMemory::new(),
                        seed: (number as u64) << 32 | u64::from(index),
                    },
                );
                let rejects =
                    || format!("the generator `{}` rejects its arguments in the set-up", function.name);
                let generated = generated.and_then(|returned| returned.ok_or_else(rejects));
                let generated = generated.map_err(|problem| ApplicationError::new(&path, problem))?;
                let mut stored = StateDelta::default();
                for ((address, slot), value) in generated.stored {
                    stored.accounts.entry(address).or_default().storage.insert(slot, value);
                }
                self.apply(&stored);
                self.delegate_all(&path, &generated.delegations)?;
                call = generated.call;
            }
            let whose = if is_for_each { format!(" for user {index}") } else { String::new() };
            let what = format!("the set-up call `{}`{whose}", function.name);
            let is_unlimited = !step.is_generator && self.plan.is_generator(&step.to);
            let output: Bytes =
                self.commit_as_anyone(&path, &what, transaction(sender, &call), is_unlimited)?.output;
            // Users count their transactions from the nonce 0.
            if sender == self.trials.accounts.user(from.numbered().unwrap_or(index)) {
                self.adjust(sender, |fields| fields.nonce = 0);
            }
            if step.returns.is_some() {
                let problem = || format!("`{}` does not return an address", function.name);
                let word = output.first_chunk::<32>().filter(|word| word[..12] == [0; 12]);
                let word = word.ok_or_else(|| ApplicationError::new(format!("{path}.returns"), problem()))?;
                returned.push(Address::from_word(word.into()));
            }
        }
        if let Some(name) = step.returns.as_ref().filter(|_| !returned.is_empty()) {
            self.done.names.insert(
                name.clone(),
                if is_for_each { Name::PerUser(returned.into()) } else { Name::One(returned[0]) },
            );
        }
        Ok(())
    }
}
