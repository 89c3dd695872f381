//! Which transactions are likely to conflict: learned from the block while it is executed.
//!
//! Whether two calls of the same contract conflict on a slot depends on the function (the first four bytes of the input; a call
//! without input is a separate function of its contract). For every function, this counts how often a speculative call turned out
//! stale or valid while an earlier call of the same contract was uncommitted: once for calls by the same sender, and once for
//! all. A function without counts uses those of its contract. Hints affect only the schedule, never a result.
//!
//! Nothing is set up, looked up or counted before the first aborts.

use super::sync::{AtomicUsize, SeqCst};
use crate::Block;
use revm::primitives::{Address, AddressMap, HashMap, TxKind};
use std::sync::OnceLock;

/// The number of aborts before learning starts.
const ABORTS_BEFORE_LEARNING: usize = 2;

/// The gas of a plain transfer.
const TRANSFER_GAS: u64 = 21_000;

/// A call is deferred if stale executions outnumber valid ones by more than this.
const STALE_MARGIN: usize = 1;

pub(super) struct Hints<'b> {
    block: &'b Block,
    aborts: AtomicUsize,
    learned: OnceLock<Learned>,
}

struct Learned {
    calls: Vec<Option<Call>>,
    functions: Vec<[Score; 2]>,
    contracts: Vec<[Score; 2]>,
}

/// A transaction that may call a contract.
#[derive(Clone, Copy)]
struct Call {
    function: usize,
    contract: usize,
    /// The last lower call of the same contract: by the same sender, and by any sender.
    before: [Option<usize>; 2],
}

#[derive(Default)]
struct Score {
    stale: AtomicUsize,
    held: AtomicUsize,
}

impl<'b> Hints<'b> {
    pub(super) fn new(block: &'b Block) -> Self {
        Self { block, aborts: AtomicUsize::new(0), learned: OnceLock::new() }
    }

    /// The lower transaction that this one is likely to conflict with.
    pub(super) fn expected(&self, index: usize) -> Option<usize> {
        let learned = self.learned.get()?;
        let call = learned.calls[index].as_ref()?;
        let scores = learned.functions[call.function].iter().zip(&learned.contracts[call.contract]);
        let scores = scores.map(|(function_score, contract_score)| match function_score.is_empty() {
            true => contract_score,
            false => function_score,
        });
        call.before
            .iter()
            .zip(scores)
            .filter(|(_, score)| score.is_bad())
            .filter_map(|(before, _)| *before)
            .max()
    }

    /// Records whether a speculative execution, begun after `committed_then` commits, read stale values.
    pub(super) fn learn(&self, index: usize, committed_then: usize, stale: bool) {
        if stale && self.aborts.fetch_add(1, SeqCst) + 1 == ABORTS_BEFORE_LEARNING {
            self.learned.get_or_init(|| Learned::new(self.block));
        }
        let Some(learned) = self.learned.get() else { return };
        let Some(call) = learned.calls[index].as_ref() else { return };
        for (at, before) in call.before.iter().enumerate() {
            if before.is_some_and(|before| before >= committed_then) {
                learned.functions[call.function][at].count(stale);
                learned.contracts[call.contract][at].count(stale);
            }
        }
    }
}

impl Score {
    fn count(&self, stale: bool) {
        // A deferred call does not show what would have happened otherwise.
        if stale {
            self.stale.fetch_add(1, SeqCst);
        } else if !self.is_bad() {
            self.held.fetch_add(1, SeqCst);
        }
    }

    fn is_empty(&self) -> bool {
        self.stale.load(SeqCst) + self.held.load(SeqCst) == 0
    }

    /// Whether it is stale more often than not. Nothing was counted before the first aborts, so a few of them are not
    /// significant.
    fn is_bad(&self) -> bool {
        self.stale.load(SeqCst) > self.held.load(SeqCst) + STALE_MARGIN
    }
}

impl Learned {
    fn new(block: &Block) -> Self {
        let mut functions: HashMap<(Option<Address>, [u8; 4]), usize> = HashMap::default();
        let mut contracts: AddressMap<usize> = AddressMap::default();
        let mut by_sender: HashMap<(Address, Address), usize> = HashMap::default();
        let mut by_anybody: AddressMap<usize> = AddressMap::default();
        let calls = block.transactions.iter().enumerate().map(|(index, tx)| {
            let TxKind::Call(callee) = tx.kind else { return None };
            let function = match tx.data.first_chunk::<4>() {
                Some(function) => (None, *function),
                // This much gas only pays for a transfer.
                None if tx.gas_limit <= TRANSFER_GAS => return None,
                None => (Some(callee), [0; 4]),
            };
            let number = functions.len();
            let function = *functions.entry(function).or_insert(number);
            let number = contracts.len();
            let contract = *contracts.entry(callee).or_insert(number);
            let before = [by_sender.insert((tx.caller, callee), index), by_anybody.insert(callee, index)];
            Some(Call { function, contract, before })
        });
        let calls = calls.collect();
        let scores = |count| (0..count).map(|_| Default::default()).collect();
        Self { calls, functions: scores(functions.len()), contracts: scores(contracts.len()) }
    }
}
