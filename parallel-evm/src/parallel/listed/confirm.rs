//! Checks one executed transaction against the access list.

use super::{
    ListEntry, ListFault, ListPart, ListValues, Run,
    list::{by, in_range},
    state::BalView,
};
use crate::{
    ExecuteError,
    account::{AccountRead, Reset},
    evm::{AccountEffect, Executed},
};
use revm::primitives::{Address, B256, KECCAK_EMPTY, U256};

/// The result of comparing a transaction's changes with the list.
#[derive(Default)]
struct Tally {
    confirmed: u32,
    /// The lowest entry, not the first, because effects come in hash map order.
    fault: Option<(ListEntry, ListFault)>,
}

impl Tally {
    fn compare(&mut self, entry: ListEntry, listed: Option<U256>, actual: U256) {
        match listed {
            Some(listed) if listed == actual => self.confirmed += 1,
            Some(listed) => self
                .note(entry, ListFault::Wrong { entry, values: ListValues { listed, found: actual }.into() }),
            None => self.missing(entry),
        }
    }

    fn missing(&mut self, entry: ListEntry) {
        self.note(entry, ListFault::Missing(entry));
    }

    #[cold]
    fn note(&mut self, entry: ListEntry, fault: ListFault) {
        if self.fault.as_ref().is_none_or(|(least, _)| entry < *least) {
            self.fault = Some((entry, fault));
        }
    }
}

impl Run<'_> {
    /// Checks a transaction against the list; false if no list can express what it does. Adds cleared accounts to `cleared`.
    pub(super) fn confirm(
        &self,
        view: &BalView<'_>,
        index: u32,
        executed: &Executed,
        cleared: &mut Vec<Address>,
    ) -> Result<bool, ExecuteError> {
        let list = self.state.list;
        let wrong =
            |fault: ListFault| ExecuteError::AccessList { index: Some(index as usize), fault: fault.into() };
        let mut tally = Tally::default();
        for (effect, slots) in executed.effects.iter() {
            let address = effect.address;
            let is_destroyed = effect.change.reset == Some(Reset::Destroyed);
            // An empty account from before EIP-161 vanishes.
            if effect.expected.gone && effect.expected.existed && !is_destroyed {
                return Ok(false);
            }
            // Before EIP-3541 a contract's code could look like a delegation, and the list would mistake it for one.
            let code = effect.change.code.as_ref().map(|(_, code)| code).filter(|code| !code.is_eip7702());
            if code.is_some_and(|code| code.original_byte_slice().starts_with(&[0xef, 0x01])) {
                return Ok(false);
            }
            let number = effect.place.map(|place| place.get() as u32).or_else(|| list.account(&address));
            let Some(number) = number else {
                tally.missing(ListEntry { address, part: ListPart::Account });
                continue;
            };
            if effect.expected.voids_storage(&effect.change) {
                // The list shows a contract's destruction, but not that an address without code loses its storage.
                if effect.given.code_hash == KECCAK_EMPTY && self.state.may_have_had_storage(number) {
                    return Ok(false);
                }
                cleared.push(address);
            }
            let mut after = effect.given;
            after.apply(&effect.change, self.clearing);
            if !is_expressible(&effect.given, &after) {
                return Ok(false);
            }
            self.fields(&mut tally, index, number, &effect.given, &after);
            for (_, key) in executed.effects.wiped.iter().filter(|(owner, _)| *owner == address) {
                self.slot(&mut tally, index, number, *key, U256::ZERO);
            }
            for (key, value) in slots {
                self.slot(&mut tally, index, number, *key, *value);
            }
        }
        for (address, key) in &executed.effects.newborn {
            let number = list.account(address);
            // The contract was re-created, which a wrong list may not show.
            if number.is_some_and(|number| (1..=index).contains(&list.accounts[number as usize].destroyed)) {
                return Ok(false);
            }
            match number.and_then(|number| list.slot(number, *key)) {
                Some(at) => view.touch(at),
                None => tally.missing(ListEntry { address: *address, part: ListPart::Slot(*key) }),
            }
        }
        let mut pays = false;
        if let Some(fee) = executed.effects.fee {
            let address = self.block.env.beneficiary;
            if let Some(number) = list.account(&address) {
                view.touch_account(number);
                let given = self.state.account(number, index);
                let given = given.map_err(|error| ExecuteError::State { index: index as usize, error })?;
                let mut after = given;
                after.credit_fee(fee, self.clearing);
                // A fee that would overflow is lost.
                pays = after.balance != given.balance;
                if !is_expressible(&given, &after) {
                    return Ok(false);
                }
                self.fields(&mut tally, index, number, &given, &after);
            } else {
                let part = if fee.is_zero() { ListPart::Account } else { ListPart::Balance };
                tally.missing(ListEntry { address, part });
            }
        }
        if let Some((_, fault)) = tally.fault {
            return Err(wrong(fault));
        }
        if tally.confirmed == list.made_by(index) {
            return Ok(true);
        }
        let is_done = |entry: &ListEntry| self.is_done(entry, executed, pays);
        let listed_changes = list.changes().filter(|(_, by)| *by == index + 1).map(|(entry, _)| entry);
        let surplus =
            listed_changes.into_iter().find(|entry| !is_done(entry)).expect("more is listed than was done");
        Err(wrong(ListFault::Surplus(surplus)))
    }

    /// Compares one change of a slot.
    fn slot(&self, tally: &mut Tally, index: u32, number: u32, key: U256, value: U256) {
        let list = self.state.list;
        let entry = ListEntry { address: list.accounts[number as usize].address, part: ListPart::Slot(key) };
        let changes =
            list.slot(number, key).map(|at| in_range(&list.values, &list.slots[at as usize].values));
        tally.compare(entry, changes.and_then(|changes| by(changes, index)).copied(), value);
    }

    /// Compares those of an account's own fields that a transaction changes.
    fn fields(&self, tally: &mut Tally, index: u32, number: u32, given: &AccountRead, after: &AccountRead) {
        let (list, account) = (self.state.list, &self.state.list.accounts[number as usize]);
        let entry = |part| ListEntry { address: account.address, part };
        if given.balance != after.balance {
            let listed = by(in_range(&list.balances, &account.balances), index).copied();
            tally.compare(entry(ListPart::Balance), listed, after.balance);
        }
        if given.nonce != after.nonce {
            let listed = by(in_range(&list.nonces, &account.nonces), index).map(|nonce| U256::from(*nonce));
            tally.compare(entry(ListPart::Nonce), listed, U256::from(after.nonce));
        }
        if given.code_hash != after.code_hash {
            let number = |hash: B256| U256::from_be_bytes(hash.0);
            let listed =
                by(in_range(&list.codes, &account.codes), index).map(|code| number(code.analysed().0));
            tally.compare(entry(ListPart::Code), listed, number(after.code_hash));
        }
    }

    /// Whether a transaction changed something; `pays`: its fee changed the beneficiary's balance.
    fn is_done(&self, entry: &ListEntry, executed: &Executed, pays: bool) -> bool {
        let is_fee = entry.address == self.block.env.beneficiary && entry.part == ListPart::Balance && pays;
        let done = |(effect, slots): (&AccountEffect, &[(U256, U256)])| {
            let mut after = effect.given;
            after.apply(&effect.change, true);
            effect.address == entry.address
                && match entry.part {
                    ListPart::Account => true,
                    ListPart::Balance => after.balance != effect.given.balance,
                    ListPart::Nonce => after.nonce != effect.given.nonce,
                    ListPart::Code => after.code_hash != effect.given.code_hash,
                    ListPart::Slot(key) => {
                        slots.iter().any(|(slot, _)| *slot == key)
                            || executed.effects.wiped.contains(&(entry.address, key))
                    }
                }
        };
        is_fee || executed.effects.iter().any(done)
    }
}

/// Whether a list can express if an account exists after a change: it assumes that a changed account exists unless it is empty.
fn is_expressible(given: &AccountRead, after: &AccountRead) -> bool {
    given == after || !after.is_empty() || !after.exists && !given.is_empty()
}
