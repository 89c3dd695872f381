//! State that was forked from a node: the accounts and slots that a file holds of a far larger state.
//!
//! Reading anything else is an error, because a zero in its place would change results unnoticed. While a node is
//! [connected](connect), it supplies what the file lacks.

use alloy_primitives::KECCAK256_EMPTY;
use parallel_evm::{AccountInfo, Address, B256, Bytecode, MemoryState, PreState, StateError, U256};
use sim_model::chain::account::{AccountKind, address};
use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock, PoisonError, RwLock};

/// The number of nodes whose fee recipients are known not to exist on any real chain.
const PROPOSERS: u64 = 1 << 16;

type Node = Arc<dyn PreState + Send>;

static CONNECTED: RwLock<Option<(B256, Node)>> = RwLock::new(None);

/// From now on, `node` supplies what the forks of the block with this hash lack, in all runs of the process. It should cache its answers, because
/// it is asked again for each read.
pub fn connect(block_hash: B256, node: Node) {
    *CONNECTED.write().unwrap_or_else(PoisonError::into_inner) = Some((block_hash, node));
}

/// Whether a node has been [connected](connect).
pub fn is_connected() -> bool {
    CONNECTED.read().unwrap_or_else(PoisonError::into_inner).is_some()
}

/// The part of a chain's state that a file holds.
#[derive(Debug)]
pub(crate) struct Forked {
    pub file: String,
    pub block_hash: B256,
    /// A hash over `state`, which users can edit.
    pub id: B256,
    pub state: MemoryState,
    /// The fetched keys. They include empty accounts and zeros, which are not in `state`.
    pub accounts: BTreeSet<Address>,
    pub slots: BTreeSet<(Address, U256)>,
}

impl Forked {
    fn node(&self, lacking: impl FnOnce() -> String) -> Result<Node, StateError> {
        match &*CONNECTED.read().unwrap_or_else(PoisonError::into_inner) {
            Some((hash, node)) if *hash == self.block_hash => Ok(Arc::clone(node)),
            _ => Err(StateError::Backend(format!(
                "the fork `{}` lacks {}; fetch it with `lightcone import-state`, with this command after `--`",
                self.file,
                lacking()
            ))),
        }
    }

    pub fn account(&self, account: Address) -> Result<Option<AccountInfo>, StateError> {
        static RECIPIENTS: LazyLock<BTreeSet<Address>> =
            LazyLock::new(|| (0..PROPOSERS).map(|node| address(AccountKind::Proposer, node)).collect());
        if self.accounts.contains(&account) || RECIPIENTS.contains(&account) {
            return self.state.account(account);
        }
        self.node(|| format!("the account {account}"))?.account(account)
    }

    pub fn storage(&self, account: Address, slot: U256) -> Result<U256, StateError> {
        if self.slots.contains(&(account, slot))
            || self.account(account)?.is_none_or(|info| info.code_hash == KECCAK256_EMPTY)
        {
            return self.state.storage(account, slot);
        }
        self.node(|| format!("slot {slot:#x} of {account}"))?.storage(account, slot)
    }

    pub fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        self.state.code(hash).or_else(|_| self.node(|| format!("the code with hash {hash}"))?.code(hash))
    }
}
