//! The state of a chain, cheap to fork.
//!
//! **Captures** a genesis in memory, shared by all states, and what changed since as `Layers`, which forks share.
//! **Leaves out** the Merkle trie: states have an identity, but no root; hashes of earlier blocks are
//! stand-ins. **Parameters** none. **Checked against** a plain map
//! under random changes (`tests/it/execution_state.rs`).
//!
//! The maps hash with a fixed function without a seed, and are iterated only to sum modulo 2^256. All other access is by key, so no result depends
//! on their order.

use super::forked::Forked;
use super::identity::genesis_key;
use super::layers::Layers;
use parallel_evm::{
    AccountChange, AccountDelta, AccountFields, AccountInfo, Address, B256, Bytecode, MemoryState, PreState,
    StateDelta, StateError, U256,
};
use std::sync::Arc;

/// An account that changed since the base.
#[derive(Clone, Copy, Debug)]
struct Account {
    /// `None`: it does not exist.
    fields: Option<AccountFields>,
    /// The number under which its changed slots are kept, if it has any. Clearing its storage drops that number.
    storage: Option<u32>,
    /// The base's storage of this account has been cleared.
    cleared: bool,
}

/// The state of a chain after a block: changes over a shared base. Cloning is cheap and shares everything.
#[derive(Clone, Debug)]
pub struct WorldState {
    base: Arc<MemoryState>,
    /// The fallback for accounts that the base lacks.
    forked: Option<Arc<Forked>>,
    accounts: Layers<Address, Account>,
    /// The slots that changed, by [`Account::storage`], and how many of these numbers are in use.
    slots: Layers<(u32, U256), U256>,
    storages: u32,
    codes: Layers<B256, Bytecode>,
    id: B256,
}

impl WorldState {
    /// The state before the first block; see [`Genesis`] to put one together. `id` must differ between bases that differ, for example a hash over
    /// all parameters they are made from: it is where the identities of all later states start.
    pub fn genesis(base: Arc<MemoryState>, id: B256) -> Self {
        let (accounts, slots, codes) = Default::default();
        Self { base, forked: None, accounts, slots, storages: 0, codes, id }
    }

    /// Places this state above a forked one.
    pub(crate) fn over(self, forked: Option<Arc<Forked>>) -> Self {
        Self { forked, ..self }
    }

    /// What identifies the state: equal for states reached from the same genesis by the same blocks. Not a
    /// state root.
    pub fn id(&self) -> B256 {
        self.id
    }

    /// Transactions sent by an account, or contracts created by it.
    pub fn nonce(&self, address: Address) -> u64 {
        self.fields(address).map_or(0, |fields| fields.nonce)
    }

    /// Balance of an account, wei.
    pub fn balance(&self, address: Address) -> U256 {
        self.fields(address).map_or(U256::ZERO, |fields| fields.balance)
    }

    /// Value of a storage slot; zero if never written.
    pub fn slot(&self, address: Address, slot: U256) -> U256 {
        self.storage(address, slot).unwrap_or_default()
    }

    /// Balances of all accounts that changed since the base, summed in `origin` and here, wei modulo 2^256. `origin` is an ancestor of this state.
    pub fn ether_against(&self, origin: &Self) -> [U256; 2] {
        let add = |[then, now]: [U256; 2], (address, _): &(Address, Account)| {
            [then.wrapping_add(origin.balance(*address)), now.wrapping_add(self.balance(*address))]
        };
        self.accounts.iter().fold([U256::ZERO; 2], add)
    }

    /// For each of these accounts, all slots that changed since the base, summed in `origin` and here, modulo 2^256. `origin` is an
    /// ancestor of this state. `None` if the account's storage was cleared in between.
    pub fn slots_against(&self, origin: &Self, addresses: &[Address]) -> Vec<Option<[U256; 2]>> {
        let mut sums = vec![Some([U256::ZERO; 2]); addresses.len()];
        let mut positions = vec![None; self.storages as usize + 1];
        for (position, address) in addresses.iter().enumerate() {
            match self.accounts.get(address) {
                Some(Account { cleared: true, .. }) => sums[position] = None,
                Some(Account { storage: Some(storage), .. }) => positions[*storage as usize] = Some(position),
                _ => {}
            }
        }
        for ((storage, slot), value) in self.slots.iter() {
            if let Some(position) = positions[*storage as usize]
                && let Some([then, now]) = &mut sums[position]
            {
                (*then, *now) =
                    (then.wrapping_add(origin.slot(addresses[position], *slot)), now.wrapping_add(*value));
            }
        }
        sums
    }

    fn fields(&self, address: Address) -> Option<AccountFields> {
        self.try_fields(address).ok().flatten()
    }

    fn try_fields(&self, address: Address) -> Result<Option<AccountFields>, StateError> {
        if let Some(account) = self.accounts.get(&address) {
            return Ok(account.fields);
        }
        let info = match (self.base.account(address)?, &self.forked) {
            (None, Some(forked)) => forked.account(address)?,
            (info, _) => info,
        };
        Ok(info.map(|info| AccountFields {
            nonce: info.nonce,
            balance: info.balance,
            code_hash: info.code_hash,
        }))
    }

    /// The same state under another identity.
    pub(super) fn with_id(self, id: B256) -> Self {
        Self { id, ..self }
    }

    /// The state after the changes of a block, identified by `id`. `self` stays as it is.
    #[must_use]
    pub fn apply(&self, delta: &StateDelta, id: B256) -> Self {
        let (mut accounts, mut slots, mut storages) =
            (Vec::with_capacity(delta.accounts.len()), Vec::new(), self.storages);
        for (address, change) in &delta.accounts {
            let mut account = self.accounts.get(address).copied().unwrap_or_else(|| Account {
                fields: (change.info == AccountChange::Unchanged).then(|| self.fields(*address)).flatten(),
                storage: None,
                cleared: false,
            });
            if change.storage_cleared || matches!(change.info, AccountChange::Deleted) {
                (account.storage, account.cleared) = (None, true);
            }
            account.fields = match change.info {
                AccountChange::Unchanged => Some(account.fields.unwrap_or(NO_FIELDS)),
                AccountChange::Updated(fields) => Some(fields),
                AccountChange::Deleted => None,
            };
            if account.fields.is_some() && !change.storage.is_empty() {
                let storage = *account.storage.get_or_insert_with(|| {
                    storages += 1;
                    storages
                });
                slots.extend(change.storage.iter().map(|(slot, value)| ((storage, *slot), *value)));
            }
            accounts.push((*address, account));
        }
        Self {
            base: Arc::clone(&self.base),
            forked: self.forked.clone(),
            accounts: self.accounts.with(accounts),
            slots: self.slots.with(slots),
            storages,
            codes: self.codes.with(delta.codes.iter().map(|(hash, code)| (*hash, code.clone())).collect()),
            id,
        }
    }
}

const NO_FIELDS: AccountFields =
    AccountFields { nonce: 0, balance: U256::ZERO, code_hash: alloy_primitives::KECCAK256_EMPTY };

impl PreState for WorldState {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        Ok(self.try_fields(address)?.map(|fields| AccountInfo {
            nonce: fields.nonce,
            balance: fields.balance,
            code_hash: fields.code_hash,
            code: None,
            account_id: None,
        }))
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        if let Some(account) = self.accounts.get(&address) {
            if let Some(value) = account.storage.and_then(|storage| self.slots.get(&(storage, slot))) {
                return Ok(*value);
            }
            if account.cleared {
                return Ok(U256::ZERO);
            }
        }
        match &self.forked {
            Some(forked) if self.base.account(address)?.is_none() => forked.storage(address, slot),
            _ => self.base.storage(address, slot),
        }
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        match self.codes.get(&hash) {
            Some(code) => Ok(code.clone()),
            None => self.base.code(hash).or_else(|error| self.forked.as_ref().ok_or(error)?.code(hash)),
        }
    }

    /// A stand-in that depends on the number only: simulated blocks have no hash.
    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        Ok(alloy_primitives::keccak256(number.to_be_bytes()))
    }
}

/// Collects what exists before the first block.
#[derive(Clone, Debug, Default)]
pub struct Genesis {
    delta: StateDelta,
}

impl Genesis {
    /// An empty genesis.
    pub fn new() -> Self {
        Self::default()
    }

    fn fields(&mut self, address: Address) -> (&mut AccountDelta, AccountFields) {
        let account = self.delta.accounts.entry(address).or_default();
        let fields = match account.info {
            AccountChange::Updated(fields) => fields,
            AccountChange::Unchanged | AccountChange::Deleted => NO_FIELDS,
        };
        (account, fields)
    }

    /// Sets an account's balance, wei.
    pub fn balance(&mut self, address: Address, balance: U256) -> &mut Self {
        let (account, fields) = self.fields(address);
        account.info = AccountChange::Updated(AccountFields { balance, ..fields });
        self
    }

    /// Places a contract with nonce 1, keeping balance and storage set before.
    pub fn contract(&mut self, address: Address, code: Bytecode) -> &mut Self {
        let code_hash = code.hash_slow();
        if code_hash != alloy_primitives::KECCAK256_EMPTY {
            self.delta.codes.insert(code_hash, code);
        }
        let (account, fields) = self.fields(address);
        account.info = AccountChange::Updated(AccountFields { nonce: 1, code_hash, ..fields });
        self
    }

    /// Sets a storage slot. The account comes into existence if it is not there yet.
    pub fn storage(&mut self, address: Address, slot: U256, value: U256) -> &mut Self {
        let (account, fields) = self.fields(address);
        account.info = AccountChange::Updated(fields);
        account.storage.insert(slot, value);
        self
    }

    /// Sets many storage slots at once, which is faster.
    pub fn storages(&mut self, address: Address, slots: impl Iterator<Item = (U256, U256)>) -> &mut Self {
        let (account, fields) = self.fields(address);
        account.info = AccountChange::Updated(fields);
        account.storage.append(&mut slots.collect());
        self
    }

    /// Adds changes found by executing set-up transactions on the genesis so far.
    pub fn append(&mut self, delta: &StateDelta) -> &mut Self {
        self.delta.append(delta);
        self
    }

    /// The state; its identity is a hash over all that was put in.
    pub fn build(&self) -> WorldState {
        let mut base = MemoryState::new();
        base.apply(&self.delta);
        WorldState::genesis(Arc::new(base), genesis_key(&self.delta))
    }
}
