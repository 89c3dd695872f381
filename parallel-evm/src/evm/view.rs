//! A running transaction's view of the state, and the log of its reads.
//!
//! The EVM's journal starts empty for every transaction, so each account and slot is loaded here exactly once, at its first use.
//! Read sets and work prefixes are derived from the log of loads.

use super::{codes::unshared_empty, observation::Loaded};
use crate::{HostContract, StateError, WorkClass, WorkVector, account::AccountRead};
use revm::{
    Database,
    database_interface::DBErrorMarker,
    primitives::{Address, AddressMap, B256, Bytes, KECCAK_EMPTY, U256},
    state::{AccountId, AccountInfo, Bytecode},
};
use std::fmt;

/// The state before one transaction, as far as it is known.
pub(crate) trait View {
    fn account(&self, address: Address) -> Result<ViewAccount, StateError>;
    /// `place`: the handle that the view returned for the account.
    fn slot(&self, address: Address, place: Option<AccountId>, slot: U256) -> Result<U256, StateError>;
    fn code(&self, hash: B256) -> Result<Bytecode, StateError>;
    fn block_hash(&self, number: u64) -> Result<B256, StateError>;
    /// Discards the reads so far, because the running transaction restarts.
    fn reset_reads(&self) {}
    /// The host contract of a trial.
    fn host(&self) -> Option<&dyn HostContract> {
        None
    }
}

/// An account as a view returns it.
pub(crate) struct ViewAccount {
    pub(crate) read: AccountRead,
    /// The code, if it is cached.
    pub(crate) code: Option<Bytecode>,
    /// The view's handle of the account, which saves a second lookup.
    pub(crate) place: Option<AccountId>,
}

impl DBErrorMarker for StateError {}

/// What is recorded about a running transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Tracing {
    /// Work, accesses and their prefixes, for a report.
    pub(crate) counts: bool,
    /// The values of the state that the outcome depends on, for validation and reports.
    pub(crate) observations: bool,
    /// Takes the sender's nonce from the transaction; it is checked at commit.
    pub(crate) static_nonce: bool,
}

/// The accesses of one attempt at a transaction so far.
#[derive(Default)]
pub(crate) struct AccessLog {
    /// Accounts fetched, in order.
    pub(crate) accounts: Vec<Loaded>,
    /// The work done before each of `accounts` was fetched.
    pub(crate) account_prefixes: Vec<WorkVector>,
    /// Slots fetched, in order, each with the work done before.
    pub(crate) slots: Vec<((Address, U256), WorkVector)>,
    /// Balances that the program has read, with the work done before the first read.
    pub(crate) balances: AddressMap<WorkVector>,
    /// Creators, whose nonces determine addresses, with the work done before the first creation.
    pub(crate) nonces: AddressMap<WorkVector>,
    /// Whether nonces of all fetched accounts may have mattered: contracts were created (collisions) or
    /// authorisations applied.
    pub(crate) nonces_matter: bool,
    /// An amount was so large that a balance could overflow, so every balance counts as read exactly.
    pub(crate) huge: bool,
}

impl AccessLog {
    fn clear(&mut self) {
        self.accounts.clear();
        self.account_prefixes.clear();
        self.slots.clear();
        self.balances.clear();
        self.nonces.clear();
        self.nonces_matter = false;
        self.huge = false;
    }

    /// The account, if it was fetched. Transactions fetch few accounts, and the first ones are used most.
    pub(crate) fn loaded(&mut self, address: Address) -> Option<&mut Loaded> {
        self.accounts.iter_mut().find(|loaded| loaded.address == address)
    }
}

/// The EVM's database: a view, the log and the work counters of the running transaction.
pub(crate) struct TxDb<'v> {
    view: &'v dyn View,
    pub(crate) tracing: Tracing,
    pub(crate) log: AccessLog,
    pub(crate) work: WorkVector,
    /// Inner calls that have reverted or halted.
    pub(crate) failed_calls: u32,
    /// The hash inputs of all transactions so far, if the hashing table is used.
    pub(crate) hashed: Vec<Bytes>,
    /// The fee owed to the beneficiary, unless the transaction touched the beneficiary and paid it itself.
    pub(crate) fee: Option<U256>,
    sender: (Address, u64),
    empty_code: Bytecode,
}

impl<'v> TxDb<'v> {
    pub(crate) fn new(view: &'v dyn View) -> Self {
        let tracing = Tracing { counts: false, observations: false, static_nonce: false };
        let (sender, empty_code) = ((Address::ZERO, 0), unshared_empty());
        Self {
            view,
            tracing,
            log: AccessLog::default(),
            work: WorkVector::ZERO,
            failed_calls: 0,
            hashed: Vec::new(),
            fee: None,
            sender,
            empty_code,
        }
    }

    pub(crate) fn start(&mut self, tracing: Tracing, sender: Address, nonce: u64) {
        self.tracing = tracing;
        self.sender = (sender, nonce);
        self.log.clear();
        self.work = WorkVector::ZERO;
        self.failed_calls = 0;
        self.fee = None;
    }

    /// Discards the running transaction's reads.
    pub(crate) fn reset_reads(&mut self) {
        self.log.clear();
        self.view.reset_reads();
    }

    /// An account as revm would get it, without its code. It counts no work.
    #[inline(always)]
    pub(super) fn given_without_code(
        &mut self,
        address: Address,
    ) -> Result<(AccountRead, Option<AccountId>), StateError> {
        let ViewAccount { read, place, .. } = self.given(address)?;
        match !read.exists && read.nonce == 0 {
            true => Ok((AccountRead::ABSENT, None)),
            false => Ok((AccountRead { exists: true, ..read }, place)),
        }
    }

    /// Records that the next opcode reads a balance.
    pub(crate) fn note_balance(&mut self, address: Address) {
        if self.tracing.counts {
            self.log.balances.entry(address).or_insert(self.work);
        }
    }

    /// Records that the next opcode creates a contract.
    pub(crate) fn note_creator(&mut self, address: Address) {
        self.log.nonces_matter = true;
        if self.tracing.counts {
            self.log.nonces.entry(address).or_insert(self.work);
        }
    }
}

impl TxDb<'_> {
    #[inline(always)]
    fn given(&mut self, address: Address) -> Result<ViewAccount, StateError> {
        let mut given = self.view.account(address)?;
        let static_nonce = self.tracing.static_nonce && address == self.sender.0;
        if static_nonce {
            given.read.nonce = self.sender.1;
        }
        if self.tracing.observations {
            self.log.accounts.push(Loaded { static_nonce, ..Loaded::new(address, given.read) });
        }
        Ok(given)
    }

    fn fetch(&mut self, address: Address, place: Option<AccountId>, slot: U256) -> Result<U256, StateError> {
        if self.tracing.counts {
            self.log.slots.push(((address, slot), self.work));
            self.work.add(WorkClass::StorageReadCold, 1);
        }
        self.view.slot(address, place, slot)
    }
}

impl fmt::Debug for TxDb<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TxDb").field("work", &self.work).finish_non_exhaustive()
    }
}

impl Database for TxDb<'_> {
    type Error = StateError;

    #[inline]
    fn basic(&mut self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        if self.tracing.counts {
            self.log.account_prefixes.push(self.work);
            self.work.add(WorkClass::AccountCold, 1);
        }
        let ViewAccount { read, code, place } = self.given(address)?;
        if !read.exists && read.nonce == 0 {
            return Ok(None);
        }
        let code = if read.code_hash == KECCAK_EMPTY { Some(self.empty_code.clone()) } else { code };
        let AccountRead { nonce, balance, code_hash, .. } = read;
        Ok(Some(AccountInfo { nonce, balance, code_hash, code, account_id: place }))
    }

    fn code_by_hash(&mut self, hash: B256) -> Result<Bytecode, StateError> {
        self.view.code(hash)
    }

    fn storage(&mut self, address: Address, slot: U256) -> Result<U256, StateError> {
        self.fetch(address, None, slot)
    }

    fn storage_by_account_id(
        &mut self,
        address: Address,
        place: AccountId,
        slot: U256,
    ) -> Result<U256, StateError> {
        self.fetch(address, Some(place), slot)
    }

    fn block_hash(&mut self, number: u64) -> Result<B256, StateError> {
        self.view.block_hash(number)
    }
}
