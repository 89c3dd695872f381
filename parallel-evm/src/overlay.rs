//! The state as of the last committed transaction: the accounts that a block has read, with their changes, over a pre-state.
//!
//! Transactions are applied strictly in block order. Deferred fees are credited here, one transaction at a time, because
//! crediting can create or clear the beneficiary's account.

use crate::{
    PreState, StateDelta, StateError,
    account::{AccountRead, AccountState, by_address},
    evm::{Effects, ViewAccount},
};
use revm::{
    primitives::{Address, AddressMap, B256, U256, U256Map, hash_map},
    state::{AccountId, Bytecode},
};
use std::collections::BTreeMap;

/// Committed changes over a pre-state.
pub(crate) struct Overlay<'p> {
    pre: &'p dyn PreState,
    /// The beneficiary, and its place once it has been paid.
    beneficiary: (Address, Option<AccountId>),
    clearing: bool,
    /// Every account that was read. revm carries its place to its slots and its effect, so its address is hashed only when it is loaded.
    accounts: Vec<Entry>,
    places: AddressMap<u32>,
    codes: BTreeMap<B256, Bytecode>,
}

struct Entry {
    address: Address,
    state: AccountState,
    /// The slots that were written.
    storage: U256Map<U256>,
}

impl<'p> Overlay<'p> {
    /// No changes yet. `clearing`: whether touched empty accounts vanish (EIP-161); `capacity`: about how many
    /// accounts will be read.
    pub(crate) fn new(pre: &'p dyn PreState, beneficiary: Address, clearing: bool, capacity: usize) -> Self {
        let places = AddressMap::with_capacity_and_hasher(capacity, Default::default());
        let accounts = Vec::with_capacity(capacity);
        Self { pre, beneficiary: (beneficiary, None), clearing, accounts, places, codes: BTreeMap::new() }
    }

    /// An account's index. It is loaded from the pre-state at its first use.
    #[inline]
    fn find(&mut self, address: Address, place: Option<AccountId>) -> Result<usize, StateError> {
        place.map_or_else(|| self.load(address), |place| Ok(place.get()))
    }

    fn load(&mut self, address: Address) -> Result<usize, StateError> {
        match self.places.entry(address) {
            hash_map::Entry::Occupied(known) => Ok(*known.get() as usize),
            hash_map::Entry::Vacant(gap) => {
                let (read, code) = AccountRead::from_info(self.pre.account(address)?);
                let at = *gap.insert(self.accounts.len() as u32);
                let (state, storage) = (AccountState::new(read, code), U256Map::default());
                self.accounts.push(Entry { address, state, storage });
                Ok(at as usize)
            }
        }
    }

    #[inline]
    pub(crate) fn account(&mut self, address: Address) -> Result<ViewAccount, StateError> {
        let at = self.load(address)?;
        let AccountState { read, code, .. } = &self.accounts[at].state;
        Ok(ViewAccount { read: *read, code: code.clone(), place: AccountId::new(at) })
    }

    pub(crate) fn slot(
        &mut self,
        address: Address,
        place: Option<AccountId>,
        slot: U256,
    ) -> Result<U256, StateError> {
        let at = self.find(address, place)?;
        let Entry { state, storage, .. } = &self.accounts[at];
        match storage.get(&slot) {
            Some(value) => Ok(*value),
            None if state.storage_cleared => Ok(U256::ZERO),
            None => self.pre.storage(address, slot),
        }
    }

    pub(crate) fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        if !self.codes.is_empty()
            && let Some(code) = self.codes.get(&hash)
        {
            return Ok(code.clone());
        }
        self.pre.code(hash)
    }

    pub(crate) fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        self.pre.block_hash(number)
    }

    /// Commits the next transaction.
    pub(crate) fn apply(&mut self, effects: &Effects) -> Result<(), StateError> {
        let clearing = self.clearing;
        for (effect, slots) in effects.iter() {
            if let Some((hash, code)) = effect.change.code.as_ref().filter(|(_, code)| !code.is_empty()) {
                self.codes.insert(*hash, code.clone());
            }
            let at = self.find(effect.address, effect.place)?;
            let entry = &mut self.accounts[at];
            let facts = entry.state.apply(&effect.change, clearing);
            debug_assert_eq!(facts, effect.expected, "the transaction ran on exactly this state");
            if facts.voids_storage(&effect.change) {
                entry.storage.clear();
            }
            entry.storage.extend(slots.iter().copied());
        }
        if let Some(fee) = effects.fee {
            let at = self.find(self.beneficiary.0, self.beneficiary.1)?;
            self.beneficiary.1 = AccountId::new(at);
            self.accounts[at].state.credit_fee(fee, clearing);
        }
        Ok(())
    }

    /// All changes, in order.
    pub(crate) fn into_delta(self) -> StateDelta {
        let delta = |entry: &Entry| {
            entry.state.delta(entry.storage.iter().map(|(slot, value)| (*slot, *value)).collect())
        };
        StateDelta {
            accounts: by_address(self.accounts.iter(), |entry| entry.address, delta),
            codes: self.codes,
        }
    }
}
