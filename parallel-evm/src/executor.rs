//! The façade: choose an engine, execute blocks.

use crate::{
    Block, BlockAccessList, BlockOutput, ExecuteError, GasRules, PreState, StateError, Stress, Trial,
    TrialOptions, parallel, serial,
};
use revm::{
    context::TxEnv,
    primitives::{Address, B256, U256},
    state::{AccountInfo, Bytecode},
};
use std::num::NonZeroUsize;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// How a block is executed. The choice never affects the results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Engine {
    /// Serially, on the calling thread.
    Serial,
    /// Optimistically on several threads, or serially with one thread or a [small block](is_small).
    Parallel {
        /// How many threads execute transactions.
        threads: NonZeroUsize,
    },
}

/// Executes blocks with a chosen engine.
#[derive(Clone, Copy, Debug)]
pub struct Executor {
    engine: Engine,
    options: Options,
}

/// Optional features of an execution.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Options {
    pub(crate) gas_rules: GasRules,
    pub(crate) reports: bool,
    pub(crate) timing: bool,
    pub(crate) small_serially: bool,
    pub(crate) stress: Option<Stress>,
    pub(crate) unlimited: bool,
    pub(crate) keeps_hashed: bool,
    pub(crate) revm_only: bool,
    #[cfg(feature = "wasm")]
    pub(crate) programs: bool,
    #[cfg(feature = "wasm")]
    pub(crate) compiled: bool,
    #[cfg(feature = "wasm")]
    pub(crate) cached: bool,
}

impl Executor {
    /// Creates an executor with the given engine and with reports enabled.
    pub const fn new(engine: Engine) -> Self {
        let options = Options {
            gas_rules: GasRules::Ethereum,
            reports: true,
            timing: false,
            small_serially: true,
            stress: None,
            unlimited: false,
            keeps_hashed: false,
            revm_only: false,
            #[cfg(feature = "wasm")]
            programs: false,
            #[cfg(feature = "wasm")]
            compiled: true,
            #[cfg(feature = "wasm")]
            cached: true,
        };
        Self { engine, options }
    }

    /// Creates a serial executor.
    pub const fn serial() -> Self {
        Self::new(Engine::Serial)
    }

    /// Creates a parallel executor with this many threads.
    pub const fn parallel(threads: NonZeroUsize) -> Self {
        Self::new(Engine::Parallel { threads })
    }

    /// Sets the chain whose gas prices and limits apply (default: Ethereum).
    #[must_use]
    pub const fn with_gas_rules(mut self, gas_rules: GasRules) -> Self {
        self.options.gas_rules = gas_rules;
        self
    }

    /// Sets whether each transaction gets a [`TxReport`](crate::TxReport) (default: true). Without reports, no work is counted.
    #[must_use]
    pub const fn with_reports(mut self, reports: bool) -> Self {
        self.options.reports = reports;
        self
    }

    /// Sets whether the serial engine times each transaction for [`Diagnostics::durations`](crate::Diagnostics) (default: false).
    #[must_use]
    pub const fn with_timing(mut self, timing: bool) -> Self {
        self.options.timing = timing;
        self
    }

    /// Sets whether the parallel engine executes serially if a block is [small](is_small) or there is only one thread (default:
    /// true). With an access list, this applies to blocks below 0.1 ms.
    #[must_use]
    pub const fn with_small_blocks_serial(mut self, serially: bool) -> Self {
        self.options.small_serially = serially;
        self
    }

    /// Sets whether revm's interpreter takes every step (default: false). The results are identical, but common opcodes are slower.
    /// Use it to measure what revm costs.
    #[must_use]
    pub const fn with_revm_only(mut self, revm_only: bool) -> Self {
        self.options.revm_only = revm_only;
        self
    }

    /// Sets whether contracts may be [WASM programs](crate::wasm) (default: false).
    #[cfg(feature = "wasm")]
    #[must_use]
    pub const fn with_programs(mut self, programs: bool) -> Self {
        self.options.programs = programs;
        self
    }

    /// Sets whether WASM programs count as cached by the chain (default: true). If not, a call costs at least 8,832 gas more,
    /// unless the program is among the last 32 that the same transaction called.
    #[cfg(feature = "wasm")]
    #[must_use]
    pub const fn with_cached_programs(mut self, cached: bool) -> Self {
        self.options.cached = cached;
        self
    }

    /// Sets whether WASM programs are compiled (the default) or interpreted. The results are identical.
    #[cfg(feature = "wasm-compiled")]
    #[must_use]
    pub const fn with_compiled_programs(mut self, compiled: bool) -> Self {
        self.options.compiled = compiled;
        self
    }

    /// Injects faults into the parallel engine, for tests.
    #[must_use]
    pub const fn with_stress(mut self, stress: Stress) -> Self {
        self.options.stress = Some(stress);
        self
    }

    /// The engine in use.
    pub const fn engine(&self) -> Engine {
        self.engine
    }

    /// Wakes sleeping threads for a block that is about to be [executed with its access list](Self::execute_listed), so that
    /// they start while the caller decodes the list. They stay awake for 0.5 ms. Results are not affected.
    pub fn announce(&self, block: &Block) {
        parallel::wake_helpers(block, self.threads_for(block));
    }

    /// The number of threads worth using for a block whose transactions never wait for each other.
    fn threads_for(&self, block: &Block) -> usize {
        let is_tiny = || self.options.small_serially && block_picos(block) < TINY_PICOS;
        match self.engine {
            Engine::Parallel { threads } if self.options.stress.is_some() || !is_tiny() => threads.get(),
            _ => 1,
        }
    }

    /// Executes a block on the given state, which is not changed.
    ///
    /// # Errors
    /// If a transaction is invalid, the pre-state fails or execution panics, every engine returns the error with the lowest index.
    pub fn execute<P: PreState + ?Sized>(&self, block: &Block, pre: &P) -> Result<BlockOutput, ExecuteError> {
        // One level of indirection instead of one copy of the EVM for every state type.
        let pre = &Borrowed(pre);
        let options = self.options;
        match self.engine {
            Engine::Parallel { threads }
                if options.stress.is_some()
                    || !options.small_serially
                    || threads.get() > 1 && !is_small_on(block, pre) =>
            {
                parallel::execute(block, pre, options, threads.get())
            }
            _ => serial::execute(block, pre, options, None).map(|trial| trial.output),
        }
    }

    /// Executes a block serially, under rules that `trial` can relax.
    ///
    /// # Errors
    /// As [`Executor::execute`].
    pub fn trial(
        &self,
        block: &Block,
        pre: &dyn PreState,
        trial: TrialOptions<'_>,
    ) -> Result<Trial, ExecuteError> {
        let options =
            Options { unlimited: trial.is_unlimited, keeps_hashed: trial.keeps_hashed, ..self.options };
        serial::execute(block, pre, options, trial.host)
    }

    /// Computes a block's [access list](crate::access_list()) under this executor's gas rules.
    ///
    /// # Errors
    /// As [`Executor::execute`].
    pub fn access_list(&self, block: &Block, pre: &dyn PreState) -> Result<Vec<u8>, ExecuteError> {
        crate::access_list::under(self.options.gas_rules, block, pre)
    }

    /// Executes a block with its [access list](crate::access_list()) on the engine's threads, and verifies the list. No
    /// transaction waits for another.
    ///
    /// The list may cover the whole block, as a node's does. Transactions see its
    /// [pre-execution writes](BlockAccessList::pre_execution_writes). The entries of system calls and withdrawals are not
    /// verified, and their changes are not part of the output.
    ///
    /// # Errors
    /// As [`Executor::execute`], or the first wrong entry of the list.
    pub fn execute_listed<P: PreState + ?Sized>(
        &self,
        block: &Block,
        pre: &P,
        list: &BlockAccessList,
    ) -> Result<BlockOutput, ExecuteError> {
        #[cfg(feature = "wasm")]
        if self.options.programs {
            return Err(ExecuteError::ListWithPrograms);
        }
        let borrowed = &Borrowed(pre);
        let threads = self.threads_for(block);
        if let Some(output) = parallel::listed::execute(block, list, borrowed, self.options, threads) {
            return output;
        }
        let pre = &parallel::listed::AfterSystemCalls { list, pre: borrowed };
        let output = self.execute(block, pre)?;
        let transactions = block.transactions.len() as u32;
        match parallel::listed::difference(list, &self.access_list(block, pre)?, transactions) {
            Some(fault) => Err(ExecuteError::AccessList { index: None, fault: fault.into() }),
            None => Ok(output),
        }
    }
}

/// Whether a block is unlikely to benefit from threads, because one of these holds:
/// * It has fewer than 2 transactions.
/// * Its estimated serial time is below 0.5 ms, or below 2 µs per transaction (4 µs if fewer than 8 transactions, and under 5 %
///   of them, have input).
/// * Over 80 % of that time is one sender's calls to one contract, which usually depend on each other.
///
/// The estimate is 0.5 µs for a transaction without input, which is usually a plain transfer whatever its gas limit. Others
/// take 1.5 µs plus 0.12 ns per unit of gas limit above 21,000, since the gas used is not yet known. For a transfer,
/// speculative execution with recording, validation and commit costs more than serial execution. An executor knows the state, so it
/// also counts a transaction without input as a call if its recipient has code.
pub fn is_small(block: &Block) -> bool {
    is_small_with(block, &has_input)
}

fn may_call(tx: &TxEnv) -> bool {
    has_input(tx) || tx.gas_limit > 21_000
}

fn has_input(tx: &TxEnv) -> bool {
    !tx.data.is_empty()
}

/// As [`is_small`], with the calls that have no input. The state is read only if they could change the answer.
fn is_small_on(block: &Block, pre: &dyn PreState) -> bool {
    // The engine reports a state that fails or panics, with the transaction that needs it.
    let has_code = |to: &Address| {
        let account = catch_unwind(AssertUnwindSafe(|| pre.account(*to)));
        matches!(account, Ok(Ok(Some(info))) if !info.is_empty_code_hash())
    };
    let calls = |tx: &TxEnv| has_input(tx) || may_call(tx) && tx.kind.to().is_some_and(has_code);
    is_small(block) && (is_small_with(block, &may_call) || is_small_with(block, &calls))
}

fn is_small_with(block: &Block, is_call: &dyn Fn(&TxEnv) -> bool) -> bool {
    const SMALL_PICOS: u64 = 500_000_000;
    const SMALL_EACH_PICOS: u64 = 2_000_000;
    let called: Vec<&TxEnv> = block.transactions.iter().filter(|tx| is_call(tx)).collect();
    let (count, calls) = (block.transactions.len() as u64, called.len() as u64);
    let total = called
        .iter()
        .map(|tx| call_picos(block, tx))
        .fold((count - calls) * TRANSFER_PICOS, u64::saturating_add);
    // A few calls among many transfers, with too little gas to outweigh them, cannot keep a second thread busy.
    let each = if calls < 8 && calls * 20 < count { 2 * SMALL_EACH_PICOS } else { SMALL_EACH_PICOS };
    if count < 2 || total < SMALL_PICOS || total / count < each {
        return true;
    }
    // Only a chain with most of the time matters, and a weighted majority vote (Boyer and Moore) finds the one candidate.
    let (mut leader, mut lead) = (None, 0_u64);
    for tx in &called {
        let (chain, picos) = (Some((&tx.caller, &tx.kind)), call_picos(block, tx));
        if chain == leader {
            lead = lead.saturating_add(picos);
        } else {
            leader = if picos > lead { chain } else { leader };
            lead = lead.abs_diff(picos);
        }
    }
    let chain = called.iter().filter(|tx| Some((&tx.caller, &tx.kind)) == leader);
    chain.map(|tx| call_picos(block, tx)).fold(0, u64::saturating_add) > total / 5 * 4
}

/// A block that takes less than this finishes before a thread can wake up, ps.
const TINY_PICOS: u64 = 100_000_000;

const TRANSFER_PICOS: u64 = 500_000;

/// Serial time of a transaction as [`is_small`] estimates it, ps.
pub(crate) fn picos(block: &Block, tx: &TxEnv) -> u64 {
    if has_input(tx) { call_picos(block, tx) } else { TRANSFER_PICOS }
}

fn call_picos(block: &Block, tx: &TxEnv) -> u64 {
    const CALL_PICOS: u64 = 1_500_000;
    const GAS_PICOS: u64 = 120;
    let gas = tx.gas_limit.min(block.env.gas_limit).saturating_sub(21_000);
    gas.saturating_mul(GAS_PICOS).saturating_add(CALL_PICOS)
}

/// Without the state, any transaction with enough gas for a call counts as one.
fn block_picos(block: &Block) -> u64 {
    let tx_picos = |tx: &TxEnv| if may_call(tx) { call_picos(block, tx) } else { TRANSFER_PICOS };
    block.transactions.iter().map(tx_picos).fold(0, u64::saturating_add)
}

struct Borrowed<'p, P: ?Sized>(&'p P);

impl<P: PreState + ?Sized> PreState for Borrowed<'_, P> {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        self.0.account(address)
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        self.0.storage(address, slot)
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        self.0.code(hash)
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        self.0.block_hash(number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BlockEnv, Bytes, SpecId, TxKind};

    /// A block of `count` transactions between the accounts given by `parties`, with input unless they are plain transfers.
    fn block(count: usize, input: &'static [u8], gas_limit: u64, parties: fn(u8) -> (u8, u8)) -> Block {
        let transactions = (0..count).map(|index| {
            let (from, to) = parties((index % 256) as u8);
            let (caller, callee) = (Address::repeat_byte(from), Address::repeat_byte(to));
            let (kind, data) = (TxKind::Call(callee), Bytes::from_static(input));
            TxEnv { caller, kind, data, gas_limit, ..TxEnv::default() }
        });
        let env = BlockEnv { gas_limit: 30_000_000, ..BlockEnv::default() };
        Block { spec: SpecId::OSAKA, chain_id: 1, env, transactions: transactions.collect() }
    }

    #[test]
    fn transactions_without_input_are_calls_if_their_recipient_has_code() {
        let two = Executor::parallel(NonZeroUsize::new(2).unwrap());
        let threads = |gas_limit| two.threads_for(&block(39, &[], gas_limit, |index| (index, 200)));
        assert_eq!((threads(21_000), threads(1_000_000)), (1, 2));
        let (block, mut state) = (block(100, &[], 300_000, |index| (index, 200)), crate::MemoryState::new());
        state.insert_balance(Address::repeat_byte(200), U256::ONE);
        assert!(is_small_on(&block, &state));
        state
            .insert_contract(Address::repeat_byte(200), Bytecode::new_legacy(Bytes::from_static(&[0x5f, 0])));
        assert!(is_small(&block) && !is_small_on(&block, &state));
    }

    #[test]
    fn small_blocks_plain_transfers_and_the_calls_of_one_sender_are_left_to_the_serial_engine() {
        let strangers = |index| (index, 255 - index);
        assert!(!is_small(&block(100, &[1; 4], 300_000, strangers)));
        assert!(is_small(&block(1, &[1; 4], 30_000_000, strangers)), "one transaction");
        assert!(is_small(&block(10, &[1; 4], 300_000, strangers)), "below half a millisecond");
        assert!(
            is_small(&block(1_000, &[], 300_000, strangers)),
            "plain transfers, whatever their gas limit"
        );
        let mut few = block(600, &[], 21_000, strangers);
        few.transactions[..6].clone_from_slice(&block(6, &[1; 4], 2_500_000, strangers).transactions);
        assert!(is_small(&few), "six calls among transfers");
        few.transactions[..20].clone_from_slice(&block(20, &[1; 4], 800_000, strangers).transactions);
        assert!(!is_small(&few), "twenty are calls");
        assert!(is_small(&block(100, &[1; 4], 300_000, |_| (1, 2))), "one sender, one contract");
        assert!(!is_small(&block(100, &[1; 4], 300_000, |index| (index, 2))), "many senders, one contract");
    }

    #[test]
    fn a_chain_with_over_four_fifths_of_the_time_is_found_wherever_its_calls_are() {
        for (others, first) in (18..22).flat_map(|others| [0, 40, 100 - others].map(|first| (others, first)))
        {
            let mut block = block(100, &[1; 4], 300_000, |_| (1, 2));
            for (tx, sender) in
                block.transactions[first..first + others].iter_mut().zip([3, 3, 4].iter().cycle())
            {
                tx.caller = Address::repeat_byte(*sender);
            }
            assert_eq!(is_small(&block), others < 20, "{others} other calls from index {first}");
        }
    }
}
