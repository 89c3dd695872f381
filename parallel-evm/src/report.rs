//! A transaction's work, read set and write set. Aborted executions are never reported.

use crate::WorkVector;
use revm::primitives::{Address, U256};

/// A piece of state that transactions can conflict on.
///
/// Conflicts are fine-grained: two calls to the same contract share only `Code`, which neither writes, unless they access the
/// same slot or balance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Location {
    /// An account's nonce.
    Nonce(Address),
    /// An account's balance.
    Balance(Address),
    /// An account's code and whether the account exists at all. Any use of an account reads it; creation,
    /// deletion, a first credit and a delegation write it.
    Code(Address),
    /// One storage slot.
    Slot(Address, U256),
}

impl Location {
    /// The account the location belongs to.
    pub const fn address(&self) -> Address {
        match self {
            Self::Nonce(address) | Self::Balance(address) | Self::Code(address) | Self::Slot(address, _) => {
                *address
            }
        }
    }
}

/// A read, with the work the transaction had done before it first needed the value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Access {
    /// The location read.
    pub location: Location,
    /// Work done in this transaction before the first access to the location.
    pub prefix: WorkVector,
}

/// A transaction's dependence on an account's balance, and its change to that balance.
///
/// For every initial balance from `least` to `most`, the transaction has the same reads, writes, logs, gas usage and balance
/// delta. The bounds are equal if the balance was observed exactly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct BalanceUse {
    /// The account.
    pub address: Address,
    /// Minimum balance with the same outcome, wei, as required by all debits and checks.
    pub least: U256,
    /// Maximum balance with the same outcome, wei. Above it, a failed check would have passed.
    pub most: U256,
    /// Increase of the balance, wei.
    pub credit: U256,
    /// Decrease of the balance, wei. Either this or `credit` is zero.
    pub debit: U256,
    /// Whether the account is deleted, so that its balance is destroyed or was transferred.
    pub vanishes: bool,
}

impl BalanceUse {
    /// Whether the transaction observed the exact balance.
    pub fn is_exact(&self) -> bool {
        self.least == self.most
    }

    /// Whether the transaction changes the balance.
    pub fn changes(&self) -> bool {
        self.vanishes || self.credit != self.debit
    }

    pub(crate) fn matters(&self) -> bool {
        self.changes() || !self.least.is_zero() || self.most != U256::MAX
    }
}

/// A transaction's work and state accesses, which are identical for every engine.
///
/// The fee credited to the block's beneficiary commutes, so it is omitted unless the transaction otherwise touches that
/// account. The sender's nonce is known from the transaction, so it is written but not read. In `reads` and `writes`, a value
/// transfer is an exact read and write of both balances; `balances` gives the weaker actual dependence. A transaction that
/// creates contracts or carries authorisations reads the nonces of all accounts that it loads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxReport {
    /// Gas used, as in the receipt.
    pub gas_used: u64,
    /// All work of the transaction, including reverted calls.
    pub work: WorkVector,
    /// The read set, sorted by location, without duplicates.
    pub reads: Vec<Access>,
    /// The write set, sorted, without duplicates. Values that end unchanged are omitted.
    pub writes: Vec<Location>,
    /// Balance dependencies and deltas, sorted by address, one per account.
    pub balances: Vec<BalanceUse>,
}
