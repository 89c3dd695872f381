//! An indexed block-level access list.

use super::fault::{ListEntry, ListFault, ListPart};
use super::rlp::{index, items, one, word};
use revm::{
    primitives::{Address, B256, Bytes, HashMap, U256, keccak256},
    state::Bytecode,
};
use std::{ops::Range, sync::OnceLock};

/// No block has this many transactions.
const INDEX_LIMIT: u32 = 1 << 24;

/// A change: its block access index, which counts transactions from one, and the new value.
pub(super) type After<T> = (u32, T);

/// A decoded block-level access list (EIP-7928), ready to [execute the block] with.
///
/// [execute the block]: crate::Executor::execute_listed
#[derive(Clone, Debug)]
pub struct BlockAccessList {
    pub(super) encoded: Bytes,
    pub(super) accounts: Vec<ListedAccount>,
    by_address: HashMap<Address, u32>,
    /// Grouped by account.
    pub(super) slots: Vec<ListedSlot>,
    pub(super) balances: Vec<After<U256>>,
    pub(super) nonces: Vec<After<u64>>,
    pub(super) codes: Vec<After<ListedCode>>,
    pub(super) values: Vec<After<U256>>,
    /// How many changes each transaction makes, counted from one.
    made: Vec<u32>,
    /// Whether a contract is destroyed and re-created. The list merges the storage of its two lives.
    pub(super) has_rebirth: bool,
}

/// An account, and where its changes are.
#[derive(Clone, Debug)]
pub(super) struct ListedAccount {
    pub(super) address: Address,
    pub(super) slots: Range<u32>,
    pub(super) balances: Range<u32>,
    pub(super) nonces: Range<u32>,
    pub(super) codes: Range<u32>,
    /// The first transaction that destroyed it, counted from one. This cleared its storage, which is not listed. None does since
    /// Cancun.
    pub(super) destroyed: u32,
}

/// A slot, and where its values are; none if it is only read.
#[derive(Clone, Debug)]
pub(super) struct ListedSlot {
    pub(super) key: U256,
    pub(super) values: Range<u32>,
}

/// New code. It is hashed and analysed by the first thread that needs it, not while all threads wait for the list.
#[derive(Clone, Debug)]
pub(super) struct ListedCode {
    pub(super) bytes: Bytes,
    analysed: OnceLock<(B256, Bytecode)>,
}

impl ListedCode {
    pub(super) fn analysed(&self) -> &(B256, Bytecode) {
        self.analysed.get_or_init(|| {
            let code = Bytecode::new_raw_checked(self.bytes.clone());
            let code = code.unwrap_or_else(|_| Bytecode::new_legacy(self.bytes.clone()));
            (code.hash_slow(), code)
        })
    }
}

/// The changes up to and including a block access index.
pub(super) fn until<T>(changes: &[After<T>], last: u32) -> &[After<T>] {
    &changes[..changes.partition_point(|(by, _)| *by <= last)]
}

/// The changes in a range.
pub(super) fn in_range<'l, T>(all: &'l [After<T>], range: &Range<u32>) -> &'l [After<T>] {
    &all[range.start as usize..range.end as usize]
}

/// The last change before the transaction with an index, counted from zero.
pub(super) fn before<T>(changes: &[After<T>], index: u32) -> Option<&T> {
    match changes {
        [] => None,
        [(by, value)] => (*by <= index).then_some(value),
        _ => changes[..changes.partition_point(|(by, _)| *by <= index)].last().map(|(_, value)| value),
    }
}

/// The value that a transaction writes, if any.
pub(super) fn by<T>(changes: &[After<T>], index: u32) -> Option<&T> {
    let at = changes.partition_point(|(by, _)| *by <= index);
    changes.get(at).filter(|(by, _)| *by == index + 1).map(|(_, value)| value)
}

impl BlockAccessList {
    /// Decodes a list in the EIP's encoding.
    ///
    /// # Errors
    /// The encoding is invalid, or the entries are not in the EIP's order.
    pub fn decode(encoded: &[u8]) -> Result<Self, ListFault> {
        let mut rest = encoded;
        let mut accounts = items(&mut rest)?;
        if !rest.is_empty() {
            return Err(ListFault::Encoding(format!("{} bytes follow it", rest.len())));
        }
        let mut list = Self {
            encoded: Bytes::copy_from_slice(encoded),
            by_address: HashMap::default(),
            // Typical sizes for mainnet blocks.
            accounts: Vec::with_capacity(encoded.len() / 64),
            slots: Vec::with_capacity(encoded.len() / 48),
            balances: Vec::with_capacity(encoded.len() / 64),
            nonces: Vec::with_capacity(encoded.len() / 128),
            codes: Vec::new(),
            values: Vec::with_capacity(encoded.len() / 96),
            made: Vec::new(),
            has_rebirth: false,
        };
        while !accounts.is_empty() {
            let account = items(&mut accounts)?;
            list.add(account)?;
        }
        let numbers = (0..).zip(&list.accounts).map(|(number, account)| (account.address, number));
        list.by_address = numbers.collect();
        Ok(list)
    }

    /// The list in the EIP's encoding.
    pub fn encoded(&self) -> &Bytes {
        &self.encoded
    }

    /// The hash that a header commits to as `blockAccessListHash`.
    pub fn hash(&self) -> B256 {
        keccak256(&self.encoded)
    }

    fn add(&mut self, mut account: &[u8]) -> Result<(), ListFault> {
        let address: Address = one(&mut account)?;
        let entry = |part| ListEntry { address, part };
        if self.accounts.last().is_some_and(|last| last.address >= address) {
            return Err(ListFault::Order(entry(ListPart::Account)));
        }
        let (first, first_value) = (self.slots.len(), self.values.len());
        let mut written = items(&mut account)?;
        while !written.is_empty() {
            let mut slot = items(&mut written)?;
            let key = word(&mut slot)?;
            let part = entry(ListPart::Slot(key));
            let is_next = self.slots[first..].last().is_none_or(|last| last.key < key);
            let values = note(&mut self.values, &mut self.made, items(&mut slot)?, part, word)?;
            if !is_next || values.is_empty() || !slot.is_empty() {
                return Err(ListFault::Order(part));
            }
            self.slots.push(ListedSlot { key, values });
        }
        let first_read = self.slots.len();
        let mut read = items(&mut account)?;
        while !read.is_empty() {
            let key = word(&mut read)?;
            if self.slots[first_read..].last().is_some_and(|last| last.key >= key) {
                return Err(ListFault::Order(entry(ListPart::Slot(key))));
            }
            self.slots.push(ListedSlot { key, values: 0..0 });
        }
        if (first + 1..self.slots.len()).contains(&first_read) {
            // The sort merges two sorted runs.
            self.slots[first..].sort_by_key(|slot| slot.key);
            if let Some(pair) = self.slots[first..].windows(2).find(|pair| pair[0].key == pair[1].key) {
                return Err(ListFault::Order(entry(ListPart::Slot(pair[0].key))));
            }
        }
        let made = &mut self.made;
        let balances = items(&mut account)?;
        let balances = note(&mut self.balances, made, balances, entry(ListPart::Balance), word)?;
        let nonces = note(&mut self.nonces, made, items(&mut account)?, entry(ListPart::Nonce), one)?;
        let codes = note(&mut self.codes, made, items(&mut account)?, entry(ListPart::Code), |item| {
            Ok(ListedCode { bytes: one(item)?, analysed: OnceLock::new() })
        })?;
        if !account.is_empty() {
            return Err(ListFault::Encoding(format!("account {address} has more than six parts")));
        }
        let nonce_changes = in_range(&self.nonces, &nonces);
        let is_end = |(at, code): &&After<ListedCode>| {
            let nonce = nonce_changes.iter().find(|(by, _)| by == at);
            code.bytes.is_empty() && nonce.is_none_or(|(_, nonce)| *nonce == 0)
        };
        let destroyed =
            in_range(&self.codes, &codes).iter().filter(is_end).map(|(by, _)| *by).next().unwrap_or(0);
        if destroyed > 0 {
            let nonces = nonce_changes.iter().map(|(by, _)| by);
            let codes = in_range(&self.codes, &codes).iter().map(|(by, _)| by);
            let values = self.values[first_value..].iter().map(|(by, _)| by);
            self.has_rebirth |= nonces.chain(codes).chain(values).any(|by| *by > destroyed);
        }
        let slots = first as u32..self.slots.len() as u32;
        self.accounts.push(ListedAccount { address, slots, balances, nonces, codes, destroyed });
        Ok(())
    }

    /// The number of an account.
    pub(super) fn account(&self, address: &Address) -> Option<u32> {
        self.by_address.get(address).copied()
    }

    /// The number of a slot.
    pub(super) fn slot(&self, account: u32, key: U256) -> Option<u32> {
        let range = &self.accounts[account as usize].slots;
        let account_slots = &self.slots[range.start as usize..range.end as usize];
        let at = account_slots.binary_search_by(|slot| slot.key.cmp(&key)).ok()?;
        Some(range.start + at as u32)
    }

    /// How many changes the list has for the transaction with an index.
    pub(super) fn made_by(&self, index: u32) -> u32 {
        self.made.get(index as usize + 1).copied().unwrap_or(0)
    }

    /// Whether all changes are made by one of this many transactions.
    pub(super) fn is_within(&self, transactions: u32) -> bool {
        self.made.first().is_none_or(|made| *made == 0) && self.made.len() <= transactions as usize + 1
    }

    /// The slots of an account, written or read, in the order of their keys.
    pub(super) fn slots_of(&self, account: &ListedAccount) -> &[ListedSlot] {
        &self.slots[account.slots.start as usize..account.slots.end as usize]
    }

    /// All entries: changes with their transaction and new value, and mere accesses with 0.
    pub(super) fn everything(&self) -> impl Iterator<Item = ((ListEntry, u32), U256)> + '_ {
        self.accounts.iter().flat_map(move |account| {
            let address = account.address;
            let slots = self.slots_of(account);
            let balances = in_range(&self.balances, &account.balances).iter();
            let balances = balances.map(|(by, value)| (ListPart::Balance, *by, *value));
            let nonces = in_range(&self.nonces, &account.nonces).iter();
            let nonces = nonces.map(|(by, value)| (ListPart::Nonce, *by, U256::from(*value)));
            let codes = in_range(&self.codes, &account.codes).iter();
            let codes = codes.map(|(by, code)| (ListPart::Code, *by, code.analysed().0.into()));
            let values = slots.iter().flat_map(|slot| {
                in_range(&self.values, &slot.values)
                    .iter()
                    .map(|(by, value)| (ListPart::Slot(slot.key), *by, *value))
            });
            let read = slots.iter().filter(|slot| slot.values.is_empty());
            let read = read.map(|slot| (ListPart::Slot(slot.key), 0, U256::ZERO));
            std::iter::once((ListPart::Account, 0, U256::ZERO))
                .chain(balances)
                .chain(nonces)
                .chain(codes)
                .chain(values)
                .chain(read)
                .map(move |(part, by, value)| ((ListEntry { address, part }, by), value))
        })
    }

    /// Every change: its entry and its transaction, counted from one.
    pub(super) fn changes(&self) -> impl Iterator<Item = (ListEntry, u32)> + '_ {
        self.everything().map(|(entry, _)| entry).filter(|(_, by)| *by > 0)
    }
}

/// Adds changes in their order, and counts them.
#[inline(always)]
fn note<T>(
    all: &mut Vec<After<T>>,
    made: &mut Vec<u32>,
    mut changes: &[u8],
    entry: ListEntry,
    value: impl Fn(&mut &[u8]) -> Result<T, ListFault>,
) -> Result<Range<u32>, ListFault> {
    let first = all.len();
    while !changes.is_empty() {
        let mut change = items(&mut changes)?;
        let by = index(&mut change)?;
        let by = Some(by).filter(|by| *by < INDEX_LIMIT).ok_or(ListFault::Outside(entry))?;
        if all.len() > first && all[all.len() - 1].0 >= by {
            return Err(ListFault::Order(entry));
        }
        if made.len() <= by as usize {
            made.resize(by as usize + 1, 0);
        }
        made[by as usize] += 1;
        all.push((by, value(&mut change)?));
        if !change.is_empty() {
            return Err(ListFault::Encoding(format!("a change of the {entry} has more than two parts")));
        }
    }
    Ok(first as u32..all.len() as u32)
}
