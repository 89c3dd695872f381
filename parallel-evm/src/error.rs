//! Execution errors. Both engines report the same error for a block: that of the lowest transaction index.

use crate::ListFault;
use revm::{
    context::result::{InvalidHeader, InvalidTransaction},
    primitives::B256,
};
use thiserror::Error;

/// A read from a [`PreState`](crate::PreState) failed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum StateError {
    /// The state lacks an account's code.
    #[error("no code with hash {0} in the pre-state")]
    MissingCode(B256),
    /// The state lacks a requested block hash.
    #[error("no hash of block {0} in the pre-state")]
    MissingBlockHash(u64),
    /// Any other failure of the state's storage.
    #[error("pre-state failed: {0}")]
    Backend(String),
}

/// Why a transaction cannot be part of the block.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum InvalidReason {
    /// The transaction breaks a rule of the protocol: nonce, funds, chain id, fees, gas, ...
    #[error(transparent)]
    Transaction(#[from] InvalidTransaction),
    /// The block's environment lacks what the fork requires.
    #[error(transparent)]
    Block(#[from] InvalidHeader),
    /// The transaction's gas limit exceeds the gas remaining in the block.
    #[error("gas limit {gas_limit} exceeds the {remaining} gas left in the block")]
    BlockGasLimit {
        /// The transaction's gas limit.
        gas_limit: u64,
        /// The block's gas limit less the gas used by earlier transactions, in the dimension that is exceeded.
        remaining: u64,
    },
    /// No fork up to Osaka defines this transaction type.
    #[error("transaction type {0} is not known; known are 0 to 4")]
    UnknownType(u8),
    /// The EVM rejected it for another reason.
    #[error("{0}")]
    Other(String),
}

/// Why a block could not be executed. The block has no output then; the pre-state is untouched.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ExecuteError {
    /// A transaction cannot be part of the block; drop it or reorder, then try again.
    #[error("transaction {index} is invalid: {reason}")]
    InvalidTransaction {
        /// The transaction's index in the block.
        index: usize,
        /// The reason.
        reason: InvalidReason,
    },
    /// A transaction's read from the pre-state failed.
    #[error("transaction {index}: {error}")]
    State {
        /// The transaction's index in the block.
        index: usize,
        /// The state's error.
        error: StateError,
    },
    /// Executing a transaction panicked, because of a bug in the pre-state, this crate or a dependency.
    #[error("executing transaction {index} panicked")]
    WorkerPanicked {
        /// The transaction's index in the block.
        index: usize,
    },
    /// The block's access list is wrong.
    #[error("access list{}: {fault}", .index.map(|index| format!(", transaction {index}")).unwrap_or_default())]
    AccessList {
        /// The transaction's index in the block; `None` if no single transaction is at fault.
        index: Option<usize>,
        /// The fault in the list.
        fault: Box<ListFault>,
    },
    /// An access list was given for a block that may call WASM programs.
    #[error("access lists cannot be checked for blocks that may call programs in WASM")]
    ListWithPrograms,
}
