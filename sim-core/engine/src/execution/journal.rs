//! The blocks that a run has executed, kept for an export. A journal changes nothing in the run.

use super::builder::ExecutedBlock;
use super::state::WorldState;
use parallel_evm::{B256, Block, Executor};
use sim_model::kernel::sorted::SortedMap;
use std::sync::{Arc, Mutex, PoisonError};

/// An executed block with its parent state and executor.
#[derive(Debug)]
pub(crate) struct JournalEntry {
    pub block: Block,
    pub parent: WorldState,
    pub executor: Executor,
    pub executed: Arc<ExecutedBlock>,
}

/// Executed blocks by the identity of the state that they lead to.
#[derive(Debug, Default)]
pub(crate) struct Journal(Mutex<SortedMap<B256, Arc<JournalEntry>>>);

impl Journal {
    pub(super) fn add(&self, state: B256, entry: JournalEntry) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(state, Arc::new(entry));
    }

    /// The blocks from the genesis to a state.
    pub fn leading_to(&self, state: &WorldState) -> Vec<Arc<JournalEntry>> {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let ancestors = std::iter::successors(all.get(&state.id()), |entry| all.get(&entry.parent.id()));
        let mut entries: Vec<_> = ancestors.cloned().collect();
        entries.reverse();
        entries
    }
}
