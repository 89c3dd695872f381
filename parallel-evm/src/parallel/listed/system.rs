//! The entries of an access list that no transaction causes: system calls and withdrawals.
//!
//! EIP-7928 gives index 0 to the system calls before the transactions, and index n + 1 to the withdrawals and the system calls
//! after them. Neither is executed here, so their values are taken on trust. What they can change is limited to what the
//! protocol lets them change.

use super::{
    fault::{ListEntry, ListFault, ListPart},
    list::{After, BlockAccessList, ListedAccount, ListedSlot, in_range},
};
use crate::{Block, PreState, StateError};
use revm::{
    primitives::{Address, B256, U256, address, hardfork::SpecId},
    state::{AccountInfo, Bytecode},
};

/// The contracts called before the transactions: beacon roots (EIP-4788) and block hashes (EIP-2935).
const CALLED_BEFORE: [Address; 2] = [
    address!("0x000F3df6D732807Ef1319fB7B8bB8522d0Beac02"),
    address!("0x0000F90827F1C53a10cb7A02335B175320002935"),
];

/// The contracts called after them: the queues of withdrawal requests (EIP-7002), consolidations (EIP-7251), and builder
/// deposits and exits (EIP-8282).
const CALLED_AFTER: [Address; 4] = [
    address!("0x00000961Ef480Eb55e80D19ad83579A64c007002"),
    address!("0x0000BBdDc7CE488642fb579F8B00f3a590007251"),
    address!("0x0000bFF46984e3725691FA540a8C7589300D8282"),
    address!("0x000064D678505ad48F8cCb093BC65613800E8282"),
];

/// Whether a system call may access any slot of this account.
pub(super) fn is_system_contract(address: &Address) -> bool {
    CALLED_BEFORE.contains(address) || CALLED_AFTER.contains(address)
}

impl BlockAccessList {
    /// The storage that system calls write before the first transaction (index 0): contract, slot and value.
    ///
    /// [`execute_listed`](crate::Executor::execute_listed) shows these values to transactions. For the same results from
    /// [`execute`](crate::Executor::execute), its pre-state must contain them.
    pub fn pre_execution_writes(&self) -> impl Iterator<Item = (Address, U256, U256)> + '_ {
        let contracts = CALLED_BEFORE.iter().filter_map(|address| self.account(address));
        contracts.map(|number| &self.accounts[number as usize]).flat_map(move |account| {
            let written = move |slot| Some((account.address, self.written_before(slot)?));
            self.slots_of(account)
                .iter()
                .filter_map(written)
                .map(|(address, (key, value))| (address, key, value))
        })
    }

    fn written_before(&self, slot: &ListedSlot) -> Option<(U256, U256)> {
        in_range(&self.values, &slot.values)
            .first()
            .filter(|(by, _)| *by == 0)
            .map(|(_, value)| (slot.key, *value))
    }

    /// Checks what needs no execution: the list's size and the indices of its changes.
    pub(super) fn check_bounds(&self, block: &Block) -> Result<(), ListFault> {
        let items = (self.accounts.len() + self.slots.len()) as u64;
        let limit = block.env.gas_limit / alloy_eip7928::ITEM_COST as u64;
        if block.spec.is_enabled_in(SpecId::AMSTERDAM) && items > limit {
            return Err(ListFault::TooLarge { items, limit });
        }
        self.outside(block.transactions.len() as u32).map_or(Ok(()), |entry| Err(ListFault::Outside(entry)))
    }

    /// The first change that neither one of this many transactions, nor a system call, nor a withdrawal can make.
    fn outside(&self, transactions: u32) -> Option<ListEntry> {
        fn exceeds<T>(changes: &[After<T>], first: u32, last: u32) -> bool {
            changes.first().is_some_and(|(by, _)| *by < first)
                || changes.last().is_some_and(|(by, _)| *by > last)
        }
        if self.is_within(transactions) {
            return None;
        }
        self.accounts.iter().find_map(|account| {
            let address = account.address;
            let part = if exceeds(in_range(&self.balances, &account.balances), 1, transactions + 1) {
                ListPart::Balance
            } else if exceeds(in_range(&self.nonces, &account.nonces), 1, transactions) {
                ListPart::Nonce
            } else if exceeds(in_range(&self.codes, &account.codes), 1, transactions) {
                ListPart::Code
            } else {
                let first = u32::from(!CALLED_BEFORE.contains(&address));
                let last = transactions + u32::from(CALLED_AFTER.contains(&address));
                let mut slots = self.slots_of(account).iter();
                ListPart::Slot(
                    slots.find(|slot| exceeds(in_range(&self.values, &slot.values), first, last))?.key,
                )
            };
            Some(ListEntry { address, part })
        })
    }

    /// Whether an account may be listed although none of this many transactions accesses it.
    ///
    /// A withdrawal of zero lists its recipient without a change. So any account may be in a list that covers the whole
    /// block, which is one that has the contracts of the pre-execution system calls.
    pub(super) fn may_be_unaccessed(&self, account: &ListedAccount, transactions: u32) -> bool {
        in_range(&self.balances, &account.balances).last().is_some_and(|(by, _)| *by > transactions)
            || is_system_contract(&account.address)
            || CALLED_BEFORE.iter().all(|address| self.account(address).is_some())
    }
}

/// A pre-state with a list's [pre-execution writes](BlockAccessList::pre_execution_writes).
pub(crate) struct AfterSystemCalls<'b> {
    pub(crate) list: &'b BlockAccessList,
    pub(crate) pre: &'b dyn PreState,
}

impl PreState for AfterSystemCalls<'_> {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        self.pre.account(address)
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        let at = self.list.account(&address).and_then(|account| self.list.slot(account, slot));
        match at.and_then(|at| self.list.written_before(&self.list.slots[at as usize])) {
            Some((_, value)) => Ok(value),
            None => self.pre.storage(address, slot),
        }
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        self.pre.code(hash)
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        self.pre.block_hash(number)
    }
}
