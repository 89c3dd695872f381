//! Errors in a block-level access list.

use revm::primitives::{Address, U256};
use std::fmt;
use thiserror::Error;

/// An entry of an access list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ListEntry {
    /// The account.
    pub address: Address,
    /// The part of the account.
    pub part: ListPart,
}

/// The part of an account that an entry refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ListPart {
    /// The account itself, as accessed.
    Account,
    /// Its balance.
    Balance,
    /// Its nonce.
    Nonce,
    /// Its code.
    Code,
    /// A slot of its storage.
    Slot(U256),
}

impl fmt::Display for ListEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.part {
            ListPart::Account => f.write_str("account")?,
            ListPart::Balance => f.write_str("balance of")?,
            ListPart::Nonce => f.write_str("nonce of")?,
            ListPart::Code => f.write_str("code of")?,
            ListPart::Slot(slot) => write!(f, "slot {slot:#x} of")?,
        }
        write!(f, " {}", self.address)
    }
}

/// An entry's listed and actual values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListValues {
    /// The listed value; for code, its hash.
    pub listed: U256,
    /// The actual value.
    pub found: U256,
}

/// An error in an access list.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ListFault {
    /// The entry was read or changed, but is not listed.
    #[error("{0} is missing")]
    Missing(ListEntry),
    /// The entry is listed, but was not read or changed.
    #[error("{0} is listed, and nothing happened to it")]
    Surplus(ListEntry),
    /// The entry's actual value differs from the listed one.
    #[error("{entry} is listed as {:#x}, and became {:#x}", .values.listed, .values.found)]
    Wrong {
        /// The entry.
        entry: ListEntry,
        /// Its listed and actual values.
        values: Box<ListValues>,
    },
    /// The entry violates the EIP's ordering.
    #[error("{0} is out of order, or listed twice")]
    Order(ListEntry),
    /// The entry changes before the first transaction or after the last, in a way that no system call or withdrawal can.
    #[error("{0} changes outside of the transactions, where no system call or withdrawal can change it")]
    Outside(ListEntry),
    /// The encoding is invalid.
    #[error("not an access list: {0}")]
    Encoding(String),
    /// The list has more items than the block's gas limit allows since `AMSTERDAM`.
    #[error("it has {items} addresses and storage keys, but the block's gas limit allows {limit}")]
    TooLarge {
        /// The number of addresses and storage keys.
        items: u64,
        /// The gas limit divided by 2,000.
        limit: u64,
    },
}
