//! The state before each transaction of a block, derived from its access list and the pre-state.

use super::{
    fault::{ListEntry, ListFault, ListPart},
    list::{BlockAccessList, ListedCode, ListedSlot, before, in_range, until},
    system::is_system_contract,
};
use crate::{
    PreState, StateDelta, StateError,
    account::{AccountRead, AccountState},
    evm::{View, ViewAccount, unshared_copy},
};
use revm::{
    primitives::{Address, B256, KECCAK_EMPTY, U256},
    state::{AccountId, Bytecode},
};
use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    panic::{AssertUnwindSafe, catch_unwind},
};

/// The state that all threads share. It is read-only, so they do not contend.
#[derive(Clone, Copy)]
pub(super) struct BalState<'b> {
    pub(super) list: &'b BlockAccessList,
    pub(super) pre: &'b dyn PreState,
}

/// Which of a list's accounts and slots were accessed.
pub(super) struct Touched {
    accounts: Vec<Cell<bool>>,
    slots: Vec<Cell<bool>>,
}

impl Touched {
    /// The accesses of both.
    pub(super) fn union(self, other: Self) -> Self {
        for (flags, other) in [(&self.accounts, other.accounts), (&self.slots, other.slots)] {
            flags.iter().zip(other).for_each(|(flag, other)| flag.set(flag.get() | other.get()));
        }
        self
    }

    /// An entry that none of this many transactions accessed, and that no system call or withdrawal explains.
    pub(super) fn lacks(&self, list: &BlockAccessList, transactions: u32) -> Option<ListEntry> {
        for (account, is_touched) in list.accounts.iter().zip(&self.accounts) {
            let address = account.address;
            if is_system_contract(&address) {
                continue;
            }
            if !is_touched.get() && !list.may_be_unaccessed(account, transactions) {
                return Some(ListEntry { address, part: ListPart::Account });
            }
            let mut slots = account.slots.start as usize..account.slots.end as usize;
            if let Some(at) = slots.find(|at| !self.slots[*at].get() && list.slots[*at].values.is_empty()) {
                return Some(ListEntry { address, part: ListPart::Slot(list.slots[at].key) });
            }
        }
        None
    }
}

impl BalState<'_> {
    /// An account before the transaction with an index.
    pub(super) fn account(&self, number: u32, index: u32) -> Result<AccountRead, StateError> {
        let mut read =
            AccountRead::from_info(self.pre.account(self.list.accounts[number as usize].address)?).0;
        self.update(&mut read, number, index);
        Ok(read)
    }

    /// False if all listed slots of an account were zero before the block. A serial execution may never read them, so a failing
    /// read is not an error.
    pub(super) fn may_have_had_storage(&self, number: u32) -> bool {
        let account = &self.list.accounts[number as usize];
        let slots = &self.list.slots[account.slots.start as usize..account.slots.end as usize];
        let may_be_set = |slot: &ListedSlot| self.pre.storage(account.address, slot.key) != Ok(U256::ZERO);
        catch_unwind(AssertUnwindSafe(|| slots.iter().any(may_be_set))).unwrap_or(true)
    }

    /// Applies the changes of the transactions below an index to an account; returns its code if they change that.
    fn update(&self, read: &mut AccountRead, number: u32, index: u32) -> Option<&Bytecode> {
        let listed = &self.list.accounts[number as usize];
        let balance = before(in_range(&self.list.balances, &listed.balances), index);
        let nonce = before(in_range(&self.list.nonces, &listed.nonces), index);
        let code = before(in_range(&self.list.codes, &listed.codes), index).map(ListedCode::analysed);
        if balance.is_some() || nonce.is_some() || code.is_some() {
            read.balance = balance.copied().unwrap_or(read.balance);
            read.nonce = nonce.copied().unwrap_or(read.nonce);
            read.code_hash = code.map_or(read.code_hash, |(hash, _)| *hash);
            // A block in which this is not so is executed without its list.
            read.exists = !read.is_empty();
        }
        code.map(|(_, code)| code)
    }

    /// The changes of this many transactions, if the list is right. The list does not show whose storage was cleared.
    pub(super) fn delta(&self, transactions: u32) -> Result<StateDelta, StateError> {
        let list = self.list;
        let mut accounts = Vec::with_capacity(list.accounts.len());
        for (number, account) in (0..).zip(&list.accounts) {
            let balances = until(in_range(&list.balances, &account.balances), transactions);
            let has_fields = !(balances.is_empty() && account.nonces.is_empty() && account.codes.is_empty());
            let slots = list.slots_of(account);
            let last =
                |slot: &ListedSlot| until(in_range(&list.values, &slot.values), transactions).last().copied();
            // This also leaves out index 0.
            let lasting = |(by, _): &(u32, U256)| *by > account.destroyed;
            let storage = slots.iter().filter_map(|slot| Some((slot.key, last(slot).filter(lasting)?.1)));
            let storage: BTreeMap<U256, U256> = storage.collect();
            if !has_fields && storage.is_empty() {
                continue;
            }
            let read = if has_fields { self.account(number, transactions)? } else { AccountRead::ABSENT };
            let state = AccountState { info_written: has_fields, ..AccountState::new(read, None) };
            accounts.extend(state.delta(storage).map(|delta| (account.address, delta)));
        }
        let codes = list.codes.iter().map(|(_, code)| code.analysed()).filter(|(_, code)| !code.is_empty());
        Ok(StateDelta { accounts: accounts.into_iter().collect(), codes: codes.cloned().collect() })
    }
}

/// One thread's view of the state.
pub(super) struct BalView<'b> {
    state: BalState<'b>,
    index: Cell<u32>,
    /// An entry that the running transaction accessed and the list lacks.
    fault: Cell<Option<ListFault>>,
    /// By account: the contracts that were used, as before the block.
    contracts: RefCell<Vec<Option<Box<Contract>>>>,
    pub(super) touched: Touched,
}

struct Contract {
    read: AccountRead,
    code: Bytecode,
    /// Whether the copy of the code is this thread's own.
    is_unshared: bool,
}

impl<'b> BalView<'b> {
    pub(super) fn new(state: BalState<'b>) -> Self {
        let (accounts, slots) = (state.list.accounts.len(), state.list.slots.len());
        Self {
            state,
            index: Cell::new(0),
            fault: Cell::new(None),
            contracts: RefCell::new(std::iter::repeat_with(|| None).take(accounts).collect()),
            touched: Touched {
                accounts: vec![Cell::new(false); accounts],
                slots: vec![Cell::new(false); slots],
            },
        }
    }

    /// Marks an account as accessed.
    pub(super) fn touch_account(&self, number: u32) {
        self.touched.accounts[number as usize].set(true);
    }

    /// Marks a slot as accessed.
    pub(super) fn touch(&self, slot: u32) {
        self.touched.slots[slot as usize].set(true);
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

    /// An account as before the block, with its code.
    fn first(&self, number: u32, address: Address) -> Result<(AccountRead, Option<Bytecode>), StateError> {
        let known = &mut self.contracts.borrow_mut()[number as usize];
        if let Some(contract) = known {
            if !contract.is_unshared {
                (contract.is_unshared, contract.code) = (true, unshared_copy(&contract.code));
            }
            return Ok((contract.read, Some(contract.code.clone())));
        }
        let (read, code) = AccountRead::from_info(self.state.pre.account(address)?);
        if read.code_hash == KECCAK_EMPTY {
            return Ok((read, None));
        }
        // A witness lacks unneeded code. A transaction that does need it asks again, and fails then.
        let Some(code) = code.or_else(|| self.state.pre.code(read.code_hash).ok()) else {
            return Ok((read, None));
        };
        *known = Some(Box::new(Contract { read, code: code.clone(), is_unshared: false }));
        Ok((read, Some(code)))
    }
}

impl View for BalView<'_> {
    fn account(&self, address: Address) -> Result<ViewAccount, StateError> {
        let Some(number) = self.state.list.account(&address) else {
            return Err(self.lacks(address, ListPart::Account));
        };
        self.touch_account(number);
        let (mut read, code) = self.first(number, address)?;
        let code = self.state.update(&mut read, number, self.index.get()).cloned().or(code);
        Ok(ViewAccount { read, code, place: AccountId::new(number as usize) })
    }

    fn slot(&self, address: Address, place: Option<AccountId>, slot: U256) -> Result<U256, StateError> {
        let (state, index) = (self.state, self.index.get());
        let number = place.map(|place| place.get() as u32).or_else(|| state.list.account(&address));
        let number = number.ok_or_else(|| self.lacks(address, ListPart::Account))?;
        let at = state.list.slot(number, slot).ok_or_else(|| self.lacks(address, ListPart::Slot(slot)))?;
        self.touch(at);
        let changes = in_range(&state.list.values, &state.list.slots[at as usize].values);
        if let Some(value) = before(changes, index) {
            return Ok(*value);
        }
        if (1..=index).contains(&state.list.accounts[number as usize].destroyed) {
            return Ok(U256::ZERO);
        }
        state.pre.storage(address, slot)
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        let listed = self
            .state
            .list
            .codes
            .iter()
            .map(|(_, code)| code.analysed())
            .find(|(code_hash, _)| *code_hash == hash);
        listed.map_or_else(|| self.state.pre.code(hash), |(_, code)| Ok(code.clone()))
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        self.state.pre.block_hash(number)
    }
}
