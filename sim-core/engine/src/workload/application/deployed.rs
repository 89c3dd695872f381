//! An application after its set-up: its state, and its calls with what their trials have shown.

use super::arguments::{Argument, ArgumentScope, Caller, Name};
use super::environment::{Environment, NextBlock};
use super::function::Function;
use super::names::{Callees, Preimages, hashed};
use super::reasons::{OUT_OF_GAS, reason};
use super::setup::Setup;
use super::trials::{
    GasEstimate, Generator, GeneratorMemory, TrialRules, TrialRunner, UNKNOWN_GAS, cause, transaction,
};
use super::users::UserAccounts;
use crate::execution::state::{Genesis, WorldState};
use crate::workload::economy::ContractCall;
use alloy_dyn_abi::DynSolType;
use alloy_primitives::keccak256;
use parallel_evm::{Address, Executor};
use sim_model::kernel::random::{DrawRng, Purpose, Weighted, Zipf, draw, uniform_below};
use sim_model::workload::application::{ApplicationError, ApplicationPlan, Site};
use sim_model::workload::params::UsersPlan;
use std::sync::{Arc, Mutex, PoisonError};

/// Trials of each call after the set-up.
const TRIALS: u64 = 32;
/// Users beyond this rank are never drawn as `user`, as among the built-in counterparties.
const POPULAR_USERS: u32 = 10_000;
/// The factor on the fee cap of a user who is the only sender of some call.
const KEEPER_BID: u64 = 100;
/// The number of deployed applications that are cached.
const CACHED_MAX: usize = 4;

/// A call that users send.
#[derive(Debug)]
pub(super) struct Offered {
    pub function: Function,
    /// The only user who sends it, if the plan names one.
    pub sender: Option<u32>,
    /// The first call of the same function, whose row in reports it shares.
    pub row: usize,
    /// The maximum gas that its trials need; 0 if none has succeeded.
    pub gas_limit: u64,
    /// The gas that each trial has used.
    gas_used: Vec<u64>,
    /// The calls that a generator returned in the trials.
    samples: Vec<ContractCall>,
}

/// What an application is made from.
type Inputs = (ApplicationPlan, u32, u64, Site);

/// An application that users can call.
#[derive(Debug)]
pub struct Deployed {
    inputs: Inputs,
    pub(super) trials: TrialRunner,
    pub(super) setup: Setup,
    pub(super) offered: Vec<Offered>,
    /// The hash inputs of the calls' trials.
    pub(super) preimages: Preimages,
    pub(super) callees: Callees,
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
    /// Deploys an application. The result is cached, because every arm is checked and then run with it.
    pub fn of(plan: &ApplicationPlan, users: &UsersPlan, site: Site) -> Result<Arc<Self>, ApplicationError> {
        static CACHE: Mutex<Vec<Arc<Deployed>>> = Mutex::new(Vec::new());
        // Each RPC node of a fleet keeps a part of its range for the burst, so an ordinary user can have any of these numbers.
        let accounts =
            users.accounts + users.burst.as_ref().filter(|_| site.is_fleet).map_or(0, |burst| burst.accounts);
        let inputs = (plan.clone(), accounts, users.zipf_ppm, site);
        let known = || CACHE.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(cached) = known().iter().find(|deployed| deployed.inputs == inputs) {
            return Ok(Arc::clone(cached));
        }
        let deployed = Arc::new(Self::new(inputs)?);
        let mut known = known();
        known.truncate(CACHED_MAX - 1);
        known.insert(0, Arc::clone(&deployed));
        Ok(deployed)
    }

    fn new(inputs: Inputs) -> Result<Self, ApplicationError> {
        let (plan, accounts, zipf_ppm, site) = (&inputs.0, inputs.1, inputs.2, inputs.3);
        let mut trials = TrialRunner {
            site,
            environment: Environment::of(plan, site),
            executor: Executor::serial()
                .with_gas_rules(site.fork.gas_rules())
                .with_reports(false)
                .with_programs(plan.has_programs()),
            accounts: if plan.has_generators() {
                UserAccounts::with_keys(accounts)
            } else {
                UserAccounts::default()
            },
            errors: plan.all_contracts().flat_map(|contract| contract.errors.iter().cloned()).collect(),
        };
        let setup = Setup::of(plan, &mut trials, accounts)?;
        let weights = Weighted::new(plan.calls.iter().map(|call| call.weight))
            .map_err(|_| ApplicationError::new("calls", "no call has a weight above 0"))?;
        let users = Zipf::new(accounts.min(POPULAR_USERS) as usize, zipf_ppm as f64 / 1e6)
            .map_err(|error| ApplicationError::new("calls", error.to_string()))?;
        let (offered, preimages, callees, warnings) = Default::default();
        let mut deployed =
            Self { inputs, trials, setup, offered, preimages, callees, weights, users, warnings };
        deployed.callees = Callees::new(&deployed);
        deployed.try_all()?;
        Ok(deployed)
    }

    /// Tries every call, and refuses an application most of whose calls revert.
    fn try_all(&mut self) -> Result<(), ApplicationError> {
        let (mut reverting, mut sent, mut preimages) = (Vec::new(), 0, Preimages::new());
        for (number, call) in self.inputs.0.calls.iter().enumerate() {
            let path = format!("calls.{number}");
            let (offered, reasons, note) = self.try_one(&path, number, &mut preimages)?;
            let (name, reverted, tried) = (&offered.function.name, reasons.len(), offered.gas_used.len());
            let mut warn = |problem: String| self.warnings.push(ApplicationError::new(&path, problem));
            note.into_iter().for_each(&mut warn);
            if reverted == tried && tried > 0 && call.gas_limit.is_none() && call.may_revert {
                warn(format!(
                    "no trial of `{name}` succeeds, so its gas limit is a guess of {UNKNOWN_GAS} until a call does; set `gas`"
                ));
            }
            sent += u128::from(call.weight) * tried as u128;
            if let Some(first) = reasons.first().filter(|_| !call.may_revert && call.weight > 0) {
                let remedy = match call.gas_limit {
                    Some(_) if first == OUT_OF_GAS => "raise its `gas`, or leave that out",
                    _ if self.inputs.0.setup.iter().any(|step| step.broadcast.is_some()) => {
                        "change its arguments, the set-up or `timestamp`, or write `may_revert: true`"
                    }
                    _ => "change its arguments or the set-up, or write `may_revert: true`",
                };
                let what = if call.is_generator { "the transaction of " } else { "" };
                let problem = format!(
                    "{what}`{name}` reverts in {reverted} of {tried} trials after the set-up: {first}; {remedy}"
                );
                reverting.push((
                    u128::from(call.weight) * reverted as u128,
                    ApplicationError::new(&path, problem),
                ));
            }
            self.offered.push(offered);
        }
        self.preimages = preimages;
        if sent == 0 {
            return Err(ApplicationError::new(
                "calls",
                "the generators reject all trials after the set-up with `vm.assume`",
            ));
        }
        if 2 * reverting.iter().map(|(weight, _)| weight).sum::<u128>() > sent
            && let Some((_, worst)) = reverting.iter().max_by_key(|(weight, _)| *weight)
        {
            return Err(ApplicationError::new(&worst.path, format!("most calls revert. {}", worst.problem)));
        }
        self.warnings.extend(reverting.into_iter().map(|(_, warning)| warning));
        Ok(())
    }

    /// A call after its trials, the reasons of those that revert, and a warning. Each trial starts from the same state.
    fn try_one(
        &self,
        path: &str,
        number: usize,
        preimages: &mut Preimages,
    ) -> Result<(Offered, Vec<String>, Option<String>), ApplicationError> {
        let (planned, trials) = (&self.plan().calls[number], &self.trials);
        let scope = ArgumentScope { names: &self.setup.names, users: self.accounts() };
        let function = Function::new(path, planned, scope)?;
        let numbered = |from: &str| {
            // The parser's own advice would name senders that only the set-up allows.
            let user = from
                .trim_start()
                .starts_with("user")
                .then(|| Argument::parse(from, &DynSolType::Address, scope));
            user.transpose()?.and_then(|user| user.numbered()).ok_or_else(|| {
                format!("`{from}` is not one user; write \"user(0)\" and give it its role in `setup`, or leave `from` out for any user")
            })
        };
        let sender = planned.from.as_deref().map(numbered).transpose();
        let sender = sender.map_err(|problem| ApplicationError::new(format!("{path}.from"), problem))?;
        let is_same = |earlier: &Offered| {
            (&earlier.function.name, &earlier.function.selector) == (&function.name, &function.selector)
        };
        let row = self.offered.iter().position(is_same).unwrap_or(number);
        let mut offered =
            Offered { function, sender, row, gas_limit: 0, gas_used: Vec::new(), samples: Vec::new() };
        let (mut reasons, mut note) = (Vec::new(), None);
        // In the next block, because some contracts do more in a block's first call.
        let second_ns = 1_000_000_000;
        let state = &self.setup.state;
        let block = NextBlock {
            height: 1,
            time_ns: second_ns,
            slot_ns: second_ns,
            base_fee_wei: trials.site.base_fee_wei,
        };
        for trial in 0..TRIALS {
            let index =
                uniform_below(draw(trial, Purpose::CONTENT, 9 << 32, 0), self.accounts().into()) as u32;
            let index = sender.unwrap_or(index);
            let (sender, name) = (self.user(index), &offered.function.name);
            let mut call = offered
                .function
                .call(&mut self.caller(index, DrawRng::new(trial, Purpose::CONTENT, 10 << 32)));
            self.setup.check_callee(path, &planned.to, call.to, &call.input)?;
            if planned.is_generator {
                let generated = trials.generate(
                    state,
                    block,
                    sender,
                    &call,
                    Generator { name, memory: &GeneratorMemory::new(), seed: trial },
                );
                let generated = generated
                    .and_then(|returned| returned.map(|generated| generated.in_run(name)).transpose());
                let Some(generated) = generated.map_err(|problem| ApplicationError::new(path, problem))?
                else {
                    continue;
                };
                call = generated.call;
                if let Some(other) = generated.also_changed {
                    note = Some(format!(
                        "`{name}` changes the storage of {other}, which is discarded: a generator keeps only its own, and returns the user's transaction"
                    ));
                } else if !call.input.is_empty() && !self.setup.has_code(path, call.to)? {
                    note =
                        Some(format!("`{name}` returns a call with data to {}, which has no code", call.to));
                }
            }
            let balance = state.balance(sender);
            if balance < call.value {
                let problem = format!("its sender has {balance} wei, which is less than the value");
                let key = if planned.is_generator { "call" } else { "value" };
                return Err(ApplicationError::new(format!("{path}.{key}"), problem));
            }
            let given = Some(call.gas_limit).filter(|gas| *gas > 0).or(planned.gas_limit);
            call.gas_limit = given.unwrap_or(trials.site.gas_max());
            let estimate = match given {
                Some(_) => trials
                    .run(state, block, transaction(sender, &call), TrialRules::Chain)
                    .map(|tried| GasEstimate { gas_limit: given, tried }),
                None => trials.estimate(state, block, sender, &call, None, true),
            };
            let GasEstimate { gas_limit, tried } = estimate.map_err(|error| {
                ApplicationError::new(path, format!("it cannot be executed: {}", cause(&error)))
            })?;
            let hashing = trials.run(state, block, transaction(sender, &call), TrialRules::Hashing);
            preimages.extend(hashing.into_iter().flat_map(|tried| tried.hashed).map(hashed));
            if !tried.receipt.success {
                reasons.push(reason(&tried.receipt, call.gas_limit, &trials.errors));
            }
            offered.gas_limit = offered.gas_limit.max(gas_limit.unwrap_or(0));
            offered.gas_used.push(tried.receipt.gas_used);
            offered.samples.extend(
                planned
                    .is_generator
                    .then(|| ContractCall { gas_limit: gas_limit.unwrap_or(UNKNOWN_GAS), ..call }),
            );
        }
        Ok((offered, reasons, note))
    }

    /// The application as the model describes it.
    pub fn plan(&self) -> &ApplicationPlan {
        &self.inputs.0
    }

    pub(super) fn accounts(&self) -> u32 {
        self.inputs.1
    }

    /// The address of a user.
    pub fn user(&self, index: u32) -> Address {
        self.trials.accounts.user(index)
    }

    /// What its contracts see of their chain.
    pub fn environment(&self) -> Environment {
        self.trials.environment
    }

    /// The named contracts with their addresses. A contract that each user has is listed with the first user's, and marked.
    pub fn addresses(&self) -> impl Iterator<Item = (&str, Address, bool)> {
        self.plan().names().filter_map(|name| match self.setup.names.get(name)? {
            Name::One(address) => Some((name, *address, false)),
            Name::PerUser(all) => Some((name, all[0], true)),
        })
    }

    /// The genesis state of a chain that has these other accounts.
    pub fn genesis(&self, mut others: Genesis) -> WorldState {
        let Some(forked) = &self.setup.forked else { return others.append(&self.setup.changes).build() };
        // The changes stay above the fork, where a slot that they have cleared is not mistaken for one that was never read.
        let (others, changes) = (others.build(), &self.setup.changes);
        let id = keccak256([others.id(), changes.digest(), forked.block_hash, forked.id].concat());
        others.over(Some(Arc::clone(forked))).apply(changes, id)
    }

    /// The highest gas limit of each call of the plan in its trials.
    pub fn gas_limits(&self) -> impl Iterator<Item = u64> {
        self.offered
            .iter()
            .map(|offered| if offered.gas_limit == 0 { UNKNOWN_GAS } else { offered.gas_limit })
    }

    /// The mean over the trials of all calls, by weight.
    fn mean(&self, sum: impl Fn(&Offered, u64) -> u64) -> u64 {
        let (mut total, mut trials) = (0, 0);
        for (n, (offered, gas_limit)) in self.offered.iter().zip(self.gas_limits()).enumerate() {
            total += u128::from(self.weights.weight(n)) * u128::from(sum(offered, gas_limit));
            trials += u128::from(self.weights.weight(n)) * offered.gas_used.len() as u128;
        }
        (total / trials) as u64
    }

    /// The mean gas limit of its calls.
    pub fn mean_gas_limit(&self) -> u64 {
        self.mean(|offered, gas_limit| gas_limit * offered.gas_used.len() as u64)
    }

    /// The mean gas that they use.
    pub fn mean_gas_used(&self) -> u64 {
        self.mean(|offered, _| offered.gas_used.iter().sum())
    }

    fn caller(&self, index: u32, rng: DrawRng) -> Caller<'_> {
        Caller {
            sender: self.user(index),
            index,
            accounts: &self.trials.accounts,
            users: Some(&self.users),
            rng,
        }
    }

    fn number(&self, random: u64) -> (usize, DrawRng) {
        let mut rng = DrawRng::new(random, Purpose::CONTENT, 6 << 32);
        (self.weights.sample(rng.next_draw()), rng)
    }

    /// A user's fee cap. A user with reserved calls outbids the others, because an underpriced call would block all its later ones.
    pub fn max_fee_wei(&self, index: u32, drawn_wei: u64) -> u64 {
        let has_role = self.offered.iter().any(|offered| offered.sender == Some(index));
        drawn_wei.saturating_mul(if has_role { KEEPER_BID } else { 1 })
    }

    /// The user who has to send the call that `random` determines; `None` if anyone can.
    pub fn sender(&self, random: impl FnOnce() -> u64) -> Option<u32> {
        self.offered.iter().find_map(|offered| offered.sender)?;
        self.offered[self.number(random()).0].sender
    }

    /// The call that `random` determines for a user, with its position in the plan. For a generator, it is the call to the generator.
    pub(super) fn draw(&self, index: u32, random: u64) -> (usize, ContractCall) {
        let (number, rng) = self.number(random);
        (number, self.offered[number].function.call(&mut self.caller(index, rng)))
    }

    /// A typical user call, for callers without a state. Generators repeat what their trials returned.
    pub fn sample(&self, index: u32, random: u64) -> ContractCall {
        let (number, call) = self.draw(index, random);
        if !self.plan().calls[number].is_generator {
            return ContractCall { gas_limit: self.gas_limits().nth(number).unwrap_or(UNKNOWN_GAS), ..call };
        }
        let samples = &self.offered[number].samples;
        let any = || self.offered.iter().flat_map(|other| &other.samples).next();
        let sample = samples.get(uniform_below(random, samples.len().max(1) as u64) as usize).or_else(any);
        sample.cloned().unwrap_or(ContractCall { gas_limit: UNKNOWN_GAS, ..call })
    }
}
