//! The state a block starts from.
//!
//! Executors read it through [`PreState`] and never write it. A block's changes are returned as a [`StateDelta`], which a
//! [`MemoryState`] can apply.

use crate::{AccountChange, AccountDelta, AccountFields, StateDelta, StateError};
use revm::{
    primitives::{Address, AddressMap, B256, B256Map, HashMap, KECCAK_EMPTY, U256, U256Map},
    state::{AccountInfo, Bytecode},
};

/// Read access to the state before a block.
///
/// Values must not change while a block executes. Several threads read concurrently.
pub trait PreState: Sync {
    /// The account, or `None` if it does not exist. If its `code` is `None`, [`PreState::code`] is called.
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError>;
    /// The value of a slot; zero if it was never written.
    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError>;
    /// The code with the given hash. Never called for empty code.
    fn code(&self, hash: B256) -> Result<Bytecode, StateError>;
    /// The hash of an earlier block.
    fn block_hash(&self, number: u64) -> Result<B256, StateError>;
}

/// A state held in memory: accounts, storage, codes, block hashes.
#[derive(Clone, Debug, Default)]
pub struct MemoryState {
    accounts: AddressMap<MemoryAccount>,
    codes: B256Map<Bytecode>,
    block_hashes: HashMap<u64, B256>,
}

#[derive(Clone, Debug)]
struct MemoryAccount {
    nonce: u64,
    balance: U256,
    code_hash: B256,
    storage: U256Map<U256>,
}

impl Default for MemoryAccount {
    fn default() -> Self {
        Self { nonce: 0, balance: U256::ZERO, code_hash: KECCAK_EMPTY, storage: U256Map::default() }
    }
}

impl MemoryState {
    /// An empty state.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets an account's nonce, balance and code, keeping its storage. Code in `info` is stored too.
    pub fn insert_account(&mut self, address: Address, info: AccountInfo) {
        let mut code_hash = info.code_hash;
        if let Some(code) = info.code.filter(|code| !code.is_empty()) {
            code_hash = self.insert_code(code);
        } else if code_hash.is_zero() {
            code_hash = KECCAK_EMPTY;
        }
        let account = self.accounts.entry(address).or_default();
        (account.nonce, account.balance, account.code_hash) = (info.nonce, info.balance, code_hash);
    }

    /// Sets an account's balance, creating the account if needed.
    pub fn insert_balance(&mut self, address: Address, balance: U256) {
        self.accounts.entry(address).or_default().balance = balance;
    }

    /// Inserts a contract with nonce 1 and the given code, keeping any existing balance.
    pub fn insert_contract(&mut self, address: Address, code: Bytecode) {
        let code_hash = self.insert_code(code);
        let account = self.accounts.entry(address).or_default();
        (account.nonce, account.code_hash) = (1, code_hash);
    }

    /// Sets a storage slot, creating the account if needed.
    pub fn insert_storage(&mut self, address: Address, slot: U256, value: U256) {
        let storage = &mut self.accounts.entry(address).or_default().storage;
        if value.is_zero() {
            storage.remove(&slot);
        } else {
            storage.insert(slot, value);
        }
    }

    /// The value of a storage slot; zero if it was never written.
    pub fn slot(&self, address: Address, slot: U256) -> U256 {
        let value = self.accounts.get(&address).and_then(|account| account.storage.get(&slot));
        value.copied().unwrap_or_default()
    }

    /// Stores a code under its hash, which is returned.
    pub fn insert_code(&mut self, code: Bytecode) -> B256 {
        let hash = code.hash_slow();
        if hash != KECCAK_EMPTY {
            self.codes.insert(hash, code);
        }
        hash
    }

    /// Sets the hash of an earlier block.
    pub fn insert_block_hash(&mut self, number: u64, hash: B256) {
        self.block_hashes.insert(number, hash);
    }

    /// How many accounts exist.
    pub fn account_count(&self) -> usize {
        self.accounts.len()
    }

    /// Whether any stored code begins with these bytes.
    pub fn has_code_with_prefix(&self, prefix: &[u8]) -> bool {
        self.codes.values().any(|code| code.original_byte_slice().starts_with(prefix))
    }

    /// The changes that create its accounts in an empty state, without their code.
    pub(crate) fn as_delta(&self) -> StateDelta {
        let account = |stored: &MemoryAccount| AccountDelta {
            info: AccountChange::Updated(AccountFields {
                nonce: stored.nonce,
                balance: stored.balance,
                code_hash: stored.code_hash,
            }),
            storage_cleared: true,
            storage: stored.storage.iter().map(|(slot, value)| (*slot, *value)).collect(),
        };
        StateDelta {
            accounts: self.accounts.iter().map(|(at, stored)| (*at, account(stored))).collect(),
            ..StateDelta::default()
        }
    }

    /// Applies a block's state changes.
    pub fn apply(&mut self, delta: &StateDelta) {
        for (hash, code) in &delta.codes {
            self.codes.insert(*hash, code.clone());
        }
        for (address, change) in &delta.accounts {
            if matches!(change.info, AccountChange::Deleted) {
                self.accounts.remove(address);
                continue;
            }
            let account = self.accounts.entry(*address).or_default();
            if let AccountChange::Updated(fields) = change.info {
                (account.nonce, account.balance, account.code_hash) =
                    (fields.nonce, fields.balance, fields.code_hash);
            }
            if change.storage_cleared {
                account.storage.clear();
            }
            account.storage.reserve(change.storage.len().saturating_sub(account.storage.len()));
            for (slot, value) in &change.storage {
                if value.is_zero() {
                    account.storage.remove(slot);
                } else {
                    account.storage.insert(*slot, *value);
                }
            }
        }
    }
}

impl PreState for MemoryState {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        Ok(self.accounts.get(&address).map(|account| AccountInfo {
            nonce: account.nonce,
            balance: account.balance,
            code_hash: account.code_hash,
            code: None,
            // `..default()` would increment the reference count of one empty code, for which all threads would contend.
            account_id: None,
        }))
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        Ok(self.slot(address, slot))
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        self.codes.get(&hash).cloned().ok_or(StateError::MissingCode(hash))
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        self.block_hashes.get(&number).copied().ok_or(StateError::MissingBlockHash(number))
    }
}
