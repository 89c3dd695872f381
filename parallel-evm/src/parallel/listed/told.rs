//! The state before every transaction of a block, as its access list tells it over the state before the block.

use super::{
    fault::{ListEntry, ListFault, ListPart},
    list::{BlockAccessList, ListedSlot, before, of},
};
use crate::{
    PreState, StateDelta, StateError,
    account::{AccountRead, AccountState},
    evm::{Given, View, own_copy},
};
use revm::{
    primitives::{Address, B256, KECCAK_EMPTY, U256},
    state::{AccountId, Bytecode},
};
use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    sync::{
        OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

/// What all threads know of a block's state.
pub(super) struct Told<'b> {
    pub(super) list: &'b BlockAccessList,
    pre: &'b dyn PreState,
    /// As before the block; there once somebody has looked.
    accounts: Vec<OnceLock<(AccountRead, Option<Bytecode>)>>,
    slots: Vec<KnownSlot>,
}

#[derive(Default)]
struct KnownSlot {
    /// As before the block; there once somebody has looked.
    value: OnceLock<U256>,
    /// Looked at after its account's storage began anew, which says nothing of `value`.
    is_touched: AtomicBool,
}

impl<'b> Told<'b> {
    pub(super) fn new(list: &'b BlockAccessList, pre: &'b dyn PreState) -> Self {
        let accounts = std::iter::repeat_with(OnceLock::new).take(list.accounts.len()).collect();
        let slots = std::iter::repeat_with(KnownSlot::default).take(list.slots.len()).collect();
        Self { list, pre, accounts, slots }
    }

    fn first(&self, number: u32) -> Result<&(AccountRead, Option<Bytecode>), StateError> {
        let known = &self.accounts[number as usize];
        if let Some(known) = known.get() {
            return Ok(known);
        }
        let (read, mut code) =
            AccountRead::from_info(self.pre.account(self.list.accounts[number as usize].address)?);
        if read.code_hash == KECCAK_EMPTY {
            code = None;
        } else if code.is_none() {
            code = Some(self.pre.code(read.code_hash)?);
        }
        Ok(known.get_or_init(|| (read, code)))
    }

    /// An account before the transaction with an index, and its code if that is another than before the block.
    pub(super) fn account(
        &self,
        number: u32,
        index: u32,
    ) -> Result<(AccountRead, Option<&Bytecode>), StateError> {
        let mut read = self.first(number)?.0;
        let listed = &self.list.accounts[number as usize];
        let balance = before(of(&self.list.balances, &listed.balances), index);
        let nonce = before(of(&self.list.nonces, &listed.nonces), index);
        let code = before(of(&self.list.codes, &listed.codes), index);
        if balance.is_some() || nonce.is_some() || code.is_some() {
            read.balance = balance.copied().unwrap_or(read.balance);
            read.nonce = nonce.copied().unwrap_or(read.nonce);
            read.code_hash = code.map_or(read.code_hash, |(hash, _)| *hash);
            // Since EIP-161.
            read.exists = !read.is_empty();
        }
        Ok((read, code.map(|(_, code)| code)))
    }

    /// A new contract looked at a slot.
    pub(super) fn touch(&self, slot: u32) {
        self.slots[slot as usize].is_touched.store(true, Relaxed);
    }

    /// Something that the list has and that nobody touched. A beneficiary is listed whether it gets anything or not.
    pub(super) fn untouched(&self, beneficiary: Address) -> Option<ListEntry> {
        for (account, known) in self.list.accounts.iter().zip(&self.accounts) {
            let address = account.address;
            if known.get().is_none() && address != beneficiary {
                return Some(ListEntry { address, part: ListPart::Account });
            }
            let slots = account.slots.start as usize..account.slots.end as usize;
            let own = self.list.slots[slots.clone()].iter().zip(&self.slots[slots]);
            let mut own = own.filter(|(slot, _)| slot.values.is_empty());
            if let Some((slot, _)) =
                own.find(|(_, known)| known.value.get().is_none() && !known.is_touched.load(Relaxed))
            {
                return Some(ListEntry { address, part: ListPart::Slot(slot.key) });
            }
        }
        None
    }

    /// What the block changes, if the list is right. Whose storage was cleared the list does not tell.
    pub(super) fn delta(&self) -> Result<StateDelta, StateError> {
        let list = self.list;
        let mut accounts = Vec::with_capacity(list.accounts.len());
        for (number, account) in (0..).zip(&list.accounts) {
            let has_fields =
                !(account.balances.is_empty() && account.nonces.is_empty() && account.codes.is_empty());
            let slots = &list.slots[account.slots.start as usize..account.slots.end as usize];
            let last = |slot: &ListedSlot| of(&list.values, &slot.values).last().copied();
            let lasting = |(by, _): &(u32, U256)| *by > account.destroyed;
            let storage = slots.iter().filter_map(|slot| Some((slot.key, last(slot).filter(lasting)?.1)));
            let storage: BTreeMap<U256, U256> = storage.collect();
            if !has_fields && storage.is_empty() {
                continue;
            }
            let read = if has_fields { self.account(number, u32::MAX)?.0 } else { AccountRead::ABSENT };
            let state = AccountState { info_written: has_fields, ..AccountState::new(read, None) };
            accounts.extend(state.delta(storage).map(|delta| (account.address, delta)));
        }
        let codes = list.codes.iter().map(|(_, code)| code).filter(|(_, code)| !code.is_empty());
        Ok(StateDelta { accounts: accounts.into_iter().collect(), codes: codes.cloned().collect() })
    }
}

/// What one thread sees of it.
pub(super) struct ToldView<'t, 'b> {
    pub(super) told: &'t Told<'b>,
    index: Cell<u32>,
    /// What the running transaction wanted and the list does not have.
    fault: Cell<Option<ListFault>>,
    /// By account: its code before the block, and whether the copy is this thread's own.
    codes: RefCell<Vec<Option<(bool, Bytecode)>>>,
}

impl<'t, 'b> ToldView<'t, 'b> {
    pub(super) fn new(told: &'t Told<'b>) -> Self {
        let codes = RefCell::new(vec![None; told.list.accounts.len()]);
        Self { told, index: Cell::new(0), fault: Cell::new(None), codes }
    }

    /// From now on shows the state before the transaction with this index.
    pub(super) fn start(&self, index: u32) {
        self.index.set(index);
        self.fault.set(None);
    }

    pub(super) fn take_fault(&self) -> Option<ListFault> {
        self.fault.take()
    }

    fn lacks(&self, address: Address, part: ListPart) -> StateError {
        self.fault.set(Some(ListFault::Missing(ListEntry { address, part })));
        StateError::Backend("the access list does not have it".to_owned())
    }

    fn code_of(&self, number: u32) -> Option<Bytecode> {
        let mut codes = self.codes.borrow_mut();
        let known = &mut codes[number as usize];
        match known {
            Some((true, code)) => return Some(code.clone()),
            Some((own, code)) => (*own, *code) = (true, own_copy(code)),
            None => *known = Some((false, self.told.first(number).ok()?.1.clone()?)),
        }
        known.as_ref().map(|(_, code)| code.clone())
    }
}

impl View for ToldView<'_, '_> {
    fn account(&self, address: Address) -> Result<Given, StateError> {
        let Some(number) = self.told.list.account(&address) else {
            return Err(self.lacks(address, ListPart::Account));
        };
        let (read, code) = self.told.account(number, self.index.get())?;
        let code = match code {
            Some(code) => Some(code.clone()),
            None if read.code_hash == KECCAK_EMPTY => None,
            None => self.code_of(number),
        };
        Ok(Given { read, code, place: AccountId::new(number as usize) })
    }

    fn slot(&self, address: Address, place: Option<AccountId>, slot: U256) -> Result<U256, StateError> {
        let (told, index) = (self.told, self.index.get());
        let number = place.map(|place| place.get() as u32).or_else(|| told.list.account(&address));
        let number = number.ok_or_else(|| self.lacks(address, ListPart::Account))?;
        let at = told.list.slot(number, slot).ok_or_else(|| self.lacks(address, ListPart::Slot(slot)))?;
        let changes = of(&told.list.values, &told.list.slots[at as usize].values);
        if let Some(value) = before(changes, index) {
            return Ok(*value);
        }
        if (1..=index).contains(&told.list.accounts[number as usize].destroyed) {
            told.touch(at);
            return Ok(U256::ZERO);
        }
        let known = &told.slots[at as usize].value;
        if let Some(value) = known.get() {
            return Ok(*value);
        }
        let value = told.pre.storage(address, slot)?;
        Ok(*known.get_or_init(|| value))
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        let listed = self.told.list.codes.iter().find(|(_, (own, _))| *own == hash);
        listed.map_or_else(|| self.told.pre.code(hash), |(_, (_, code))| Ok(code.clone()))
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        self.told.pre.block_hash(number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemoryState;
    use alloy_eip7928::AccountChanges;

    #[test]
    fn a_contract_that_is_created_again_does_not_hide_its_old_storage_from_lower_transactions() {
        let (address, slot, value) = (Address::repeat_byte(1), U256::from(5), U256::from(7));
        let mut state = MemoryState::new();
        state.insert_storage(address, slot, value);
        let mut account = AccountChanges::new(address);
        account.storage_reads.push(slot);
        let list = BlockAccessList::decode(&alloy_rlp::encode(vec![account])).unwrap();
        let told = Told::new(&list, &state);
        // The higher transaction happens to be executed first.
        told.touch(0);
        assert_eq!(ToldView::new(&told).slot(address, None, slot), Ok(value));
    }
}
