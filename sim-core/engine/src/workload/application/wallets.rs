//! The wallets of an application's users on one chain, which turn a draw into a transaction.
//!
//! **Captures** that a user sees the head of the chain and its own pending transactions on top of it, but nobody else's. Generators
//! run on that state, and gas limits are estimated on it. No simulated time passes. A user who has nothing to do is skipped. **Leaves out** the delay between a user and its
//! node, and users who hold back a transaction that would revert.

use super::Deployed;
use super::environment::NextBlock;
use super::trials::{Generator, GeneratorMemory, TrialRules, UNKNOWN_GAS, cause, transaction};
use crate::execution::state::WorldState;
use crate::workload::economy::ContractCall;
use parallel_evm::{Address, B256, ExecuteError, StateDelta};
use sim_model::kernel::random::{Purpose, draw};
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::workload::application::record::ApplicationRecord;
use std::collections::VecDeque;
use std::sync::Arc;

/// A user with more pending transactions keeps its former view when the head changes, so that a backlog costs no quadratic time.
const REPLAYED_MAX: usize = 4;
/// The maximum number of draws for one transaction that generators may reject before its user is skipped.
const REJECTED_MAX: u64 = 1_000;
/// A generator is reported if it rejects all draws, and there are at least this many.
const SILENT_MIN: u64 = 10;
/// A gas limit is kept for a function's later calls up to this fraction of a block, because larger ones leave blocks unfilled.
const KEPT_PER_BLOCK: u64 = 16;
/// Every Nth estimate checks whether the call has begun to do more with more gas.
const THOROUGH_EVERY: u64 = 16;

/// A chain as a user's node sees it.
#[derive(Clone, Copy)]
pub(crate) struct WalletOutlook<'a> {
    pub head: &'a WorldState,
    /// A state that no reorganisation undoes.
    pub settled: &'a WorldState,
    pub next: NextBlock,
    pub block_gas_limit: u64,
}

/// The user sends nothing this time.
pub(crate) struct Skipped;

#[derive(Clone, Default)]
struct Wallet {
    /// Its calls that are not settled, with their nonces.
    sent: VecDeque<(u64, ContractCall)>,
    view: Option<View>,
    /// The head and the pre-state of each of its last few calls, in case they are refused.
    before: VecDeque<(B256, WorldState)>,
}

/// A head with a user's pending calls on top.
#[derive(Clone)]
struct View {
    head: B256,
    state: WorldState,
    /// The changes of the last call, which are applied only if the user sends another one on this view.
    last: StateDelta,
}

#[derive(Clone)]
pub(crate) struct Wallets {
    application: Arc<Deployed>,
    wallets: SortedMap<u32, Wallet>,
    /// The number of wallets at which the idle ones are removed.
    prune_at: usize,
    /// Whether the transactions after a refused one stay valid, as they do on rollups.
    keeps_later: bool,
    memory: GeneratorMemory,
    /// The maximum gas that calls have needed, by their position in the plan and their selector.
    gas_limits: SortedMap<(usize, Option<[u8; 4]>), u64>,
    /// How often a user was asked for a call, and how often the generators had none.
    turns: u64,
    idle_turns: u64,
    /// By position in the plan: how often a generator was asked, and how often it returned a call.
    generator_counts: SortedMap<usize, [u64; 2]>,
    /// The users who could not pay for a transaction.
    pub out_of_ether: SortedSet<u32>,
    /// The error that stops the run.
    pub failure: Option<String>,
}

impl Wallets {
    pub fn new(application: Arc<Deployed>) -> Self {
        let (wallets, memory, gas_limits, generator_counts, out_of_ether) = Default::default();
        Self {
            application,
            wallets,
            prune_at: 0,
            keeps_later: false,
            memory,
            gas_limits,
            turns: 0,
            idle_turns: 0,
            generator_counts,
            out_of_ether,
            failure: None,
        }
    }

    pub fn on_rollup(application: Arc<Deployed>) -> Self {
        Self { keeps_later: true, ..Self::new(application) }
    }

    /// Adds the counts of all wallets of a chain or fleet to its record.
    pub fn count_into<'a>(all: impl Iterator<Item = &'a Self>, record: &mut ApplicationRecord) {
        let mut generator_counts: SortedMap<&str, [u64; 2]> = SortedMap::new();
        for wallets in all {
            record.turns += wallets.turns;
            record.idle_turns += wallets.idle_turns;
            record.users_out_of_ether += wallets.out_of_ether.len() as u64;
            for (number, [asked, returned]) in &wallets.generator_counts {
                let sums = generator_counts
                    .entry(wallets.application.offered[*number].function.name.as_str())
                    .or_default();
                *sums = [sums[0] + asked, sums[1] + returned];
            }
        }
        let silent =
            generator_counts.iter().filter(|(_, [asked, returned])| *asked >= SILENT_MIN && *returned == 0);
        record.silent_generators = silent.map(|(name, _)| (*name).to_owned()).collect();
    }

    /// A user's transaction with this nonce, and the position in the plan of its call. After a failure, it is a mere sample.
    pub fn next(
        &mut self,
        index: u32,
        nonce: u64,
        random: u64,
        outlook: WalletOutlook<'_>,
    ) -> Result<(u16, ContractCall), Skipped> {
        self.turns += 1;
        if !self.application.plan().reads_state() {
            return Ok((
                self.application.draw(index, random).0 as u16,
                self.application.sample(index, random),
            ));
        }
        if self.failure.is_none() {
            match self.make(index, nonce, random, outlook) {
                Ok(made) => return made.map(|(number, call)| (number as u16, call)).ok_or(Skipped),
                Err(problem) => self.failure = Some(format!("for user {index}, {problem}")),
            }
        }
        Ok((0, self.application.sample(index, random)))
    }

    fn make(
        &mut self,
        index: u32,
        nonce: u64,
        random: u64,
        outlook: WalletOutlook<'_>,
    ) -> Result<Option<(usize, ContractCall)>, String> {
        let application = Arc::clone(&self.application);
        let (sender, trials) = (application.user(index), &application.trials);
        let state = self.view(index, sender, nonce, outlook)?;
        let Some((number, mut call)) = self.choose(index, random, &state, outlook.next, outlook.head)? else {
            self.idle_turns += 1;
            return Ok(None);
        };
        let planned = &application.plan().calls[number];
        if call.value > state.balance(sender) {
            self.out_of_ether.insert(index);
            // A generator may have a cheaper call next time. A literal one is sent, and counts as not included.
            if planned.is_generator {
                return Ok(None);
            }
        }
        let tried = match Some(call.gas_limit).filter(|gas| *gas > 0).or(planned.gas_limit) {
            Some(given) => {
                call.gas_limit = given;
                trials.run(&state, outlook.next, transaction(sender, &call), TrialRules::Chain)
            }
            None => {
                let trial_gas = if planned.is_generator { 0 } else { application.offered[number].gas_limit };
                let kept =
                    self.gas_limits.entry((number, call.input.first_chunk().copied())).or_insert(trial_gas);
                let known = Some(*kept).filter(|gas| *gas > 0);
                let estimate = trials.estimate(
                    &state,
                    outlook.next,
                    sender,
                    &call,
                    known,
                    self.turns.is_multiple_of(THOROUGH_EVERY),
                );
                let needed = estimate.as_ref().ok().and_then(|estimate| estimate.gas_limit);
                *kept =
                    needed.filter(|gas| *gas <= outlook.block_gas_limit / KEPT_PER_BLOCK).unwrap_or(*kept);
                call.gas_limit = needed.or(known).unwrap_or(UNKNOWN_GAS);
                estimate.map(|estimate| estimate.tried)
            }
        };
        let last = changes(tried.map(|tried| tried.changes))?;
        let wallet = self.wallets.entry(index).or_default();
        let head = wallet.view.take().map_or(outlook.head.id(), |view| view.head);
        let position = wallet.sent.partition_point(|(earlier, _)| *earlier < nonce);
        wallet.sent.insert(position, (nonce, call.clone()));
        if position + 1 < wallet.sent.len() {
            return Ok(Some((number, call)));
        }
        if wallet.before.len() == REPLAYED_MAX {
            wallet.before.pop_front();
        }
        wallet.before.push_back((head, state.clone()));
        wallet.view = Some(View { head, state, last });
        Ok(Some((number, call)))
    }

    /// The expected pre-state of a user's transaction with this nonce.
    fn view(
        &mut self,
        index: u32,
        sender: Address,
        nonce: u64,
        outlook: WalletOutlook<'_>,
    ) -> Result<WorldState, String> {
        let (application, WalletOutlook { head, settled, next, .. }) = (&self.application, outlook);
        if self.wallets.len() >= self.prune_at {
            let is_open = |index: u32, last: u64| last >= settled.nonce(application.user(index));
            self.wallets
                .retain(|index, wallet| wallet.sent.back().is_some_and(|(last, _)| is_open(*index, *last)));
            self.prune_at = 2 * self.wallets.len() + 64;
        }
        let wallet = self.wallets.entry(index).or_default();
        // A nonce is used again after its transaction was refused.
        let fills_gap = self.keeps_later && wallet.sent.back().is_some_and(|(last, _)| *last > nonce);
        if fills_gap {
            wallet.sent.retain(|(sent, _)| *sent != nonce);
            (wallet.view, wallet.before) = Default::default();
        }
        while !fills_gap && wallet.sent.pop_back_if(|(sent_nonce, _)| *sent_nonce >= nonce).is_some() {
            wallet.view = wallet.before.pop_back().map(|(head, state)| View {
                head,
                state,
                last: StateDelta::default(),
            });
        }
        let [included, settled] = [head, settled].map(|state| state.nonce(sender));
        while wallet.sent.pop_front_if(|(sent_nonce, _)| *sent_nonce < settled).is_some() {}
        let pending =
            wallet.sent.range(wallet.sent.partition_point(|(sent_nonce, _)| *sent_nonce < included)..);
        if let Some(view) =
            wallet.view.as_ref().filter(|view| view.head == head.id() || pending.len() > REPLAYED_MAX)
        {
            return Ok(view.state.apply(&view.last, B256::ZERO));
        }
        let mut state = head.clone();
        for (_, call) in pending.take_while(|(earlier, _)| *earlier < nonce) {
            let tried = application.trials.run(&state, next, transaction(sender, call), TrialRules::Chain);
            state = state.apply(&changes(tried.map(|tried| tried.changes))?, B256::ZERO);
        }
        wallet.view = None;
        Ok(state)
    }

    /// Draws calls until one is not rejected by its generator; `None` if all are.
    fn choose(
        &mut self,
        index: u32,
        first: u64,
        view: &WorldState,
        next: NextBlock,
        head: &WorldState,
    ) -> Result<Option<(usize, ContractCall)>, String> {
        let application = &self.application;
        // An idle keeper does not send the other users' calls, and they do not send the keeper's.
        let only = application.sender(|| first);
        for attempt in 0..REJECTED_MAX {
            let random = if attempt == 0 { first } else { draw(first, Purpose::CONTENT, 11 << 32, attempt) };
            let (number, call) = application.draw(index, random);
            if application.offered[number].sender != only {
                continue;
            } else if !application.plan().calls[number].is_generator {
                return Ok(Some((number, call)));
            }
            let state = if application.plan().calls[number].ignores_pending { head } else { view };
            let name = application.offered[number].function.name.as_str();
            let generated = application.trials.generate(
                state,
                next,
                application.user(index),
                &call,
                Generator { name, memory: &self.memory, seed: random },
            )?;
            let [asked, returned] = self.generator_counts.entry(number).or_default();
            (*asked, *returned) = (*asked + 1, *returned + u64::from(generated.is_some()));
            if let Some(generated) = generated {
                let generated = generated.in_run(name)?;
                self.memory.extend(generated.stored);
                return Ok(Some((number, generated.call)));
            }
        }
        Ok(None)
    }
}

/// What a transaction changes. An invalid one changes nothing, and the chain will drop it.
fn changes(tried: Result<StateDelta, ExecuteError>) -> Result<StateDelta, String> {
    match tried {
        Err(ExecuteError::InvalidTransaction { .. }) => Ok(StateDelta::default()),
        other => other.map_err(|error| cause(&error)),
    }
}
