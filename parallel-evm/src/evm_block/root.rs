//! The data in a block file for computing the post-state root.

use super::LoadedBlock;
use super::number::Number;
use crate::trie::{StateTrie, TrieError};
use crate::{AccountDelta, Address, B256, BlockOutput, Bytes, MemoryState, PreState, StateDelta, U256};
use serde::Deserialize;
use std::collections::BTreeMap;

/// Values by contract and slot.
type Writes = BTreeMap<Address, BTreeMap<U256, Number<U256>>>;

/// The key `state_trie`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TrieInput {
    /// Without it, `pre_state` is the whole state.
    #[serde(alias = "parentRoot")]
    parent_root: Option<B256>,
    #[serde(default)]
    nodes: Vec<Bytes>,
    /// The writes of the system calls before and after the transactions.
    #[serde(default, alias = "writesBefore")]
    writes_before: Writes,
    #[serde(default, alias = "writesAfter")]
    writes_after: Writes,
    /// Withdrawals and rewards, wei.
    #[serde(default)]
    credits: BTreeMap<Address, Number<U256>>,
}

fn delta(writes: &Writes) -> StateDelta {
    let account = |slots: &BTreeMap<U256, Number<U256>>| AccountDelta {
        storage: slots.iter().map(|(slot, value)| (*slot, value.0)).collect(),
        ..AccountDelta::default()
    };
    StateDelta {
        accounts: writes.iter().map(|(at, slots)| (*at, account(slots))).collect(),
        ..StateDelta::default()
    }
}

impl TrieInput {
    /// Checks it, and lets the transactions see the writes before them. With a witness, the state need not have a contract that no
    /// transaction calls.
    pub(super) fn applied_to(mut self, pre_state: &mut MemoryState) -> Result<Self, String> {
        if self.parent_root.is_none() && !self.nodes.is_empty() {
            return Err("state_trie has nodes, but no parent_root".to_owned());
        }
        for writes in [&mut self.writes_before, &mut self.writes_after] {
            writes.retain(|_, slots| !slots.is_empty());
        }
        for (contract, slots) in &self.writes_before {
            if matches!(pre_state.account(*contract), Ok(Some(_))) {
                slots.iter().for_each(|(slot, value)| pre_state.insert_storage(*contract, *slot, value.0));
            } else if self.parent_root.is_none() {
                return Err(format!("state_trie.writes_before has {contract}, which is not in pre_state"));
            }
        }
        Ok(self)
    }
}

impl LoadedBlock {
    /// Whether its file has a witness or the whole state.
    pub fn has_state_trie(&self) -> bool {
        self.trie_input.is_some()
    }

    /// The state's trie after an execution of the block, with the system calls, withdrawals and rewards that its file lists. `None` if the
    /// file has neither a witness nor the whole state. Its root should be [`Expected::state_root`](super::Expected::state_root).
    ///
    /// # Errors
    /// The witness does not reach a key that the block changes.
    pub fn state_trie(&self, output: &BlockOutput) -> Result<Option<StateTrie>, TrieError> {
        let Some(input) = &self.trie_input else { return Ok(None) };
        let mut trie = match input.parent_root {
            Some(root) => StateTrie::of_witness(root, input.nodes.iter().cloned()),
            None => StateTrie::of_whole(&self.pre_state),
        };
        for changes in [&delta(&input.writes_before), &output.state, &delta(&input.writes_after)] {
            trie.apply(changes)?;
        }
        input.credits.iter().try_for_each(|(address, wei)| trie.credit(*address, wei.0))?;
        Ok(Some(trie))
    }
}
