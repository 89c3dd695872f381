//! The scenario's own contracts: their deployment, their set-up, and the calls that users make.
//!
//! **Captures** contracts in EVM bytecode or as Stylus programs, an initial state, set-up calls before the first block, and weighted
//! calls whose arguments are drawn from distributions. Gas limits are estimated once, as a wallet would on the initial state.
//! **Leaves out** users who react to the state, signatures as arguments, and the time and block number of a state dump.
//! **Parameters** [`ApplicationPlan`]. **Source** the Solidity ABI specification, through alloy. **Checked against** gas and
//! conflicts by hand (`tests/it/application.rs`), and contracts of OpenZeppelin and Uniswap (`.ci/contracts`).

mod arguments;
mod deployed;
mod reasons;
mod usage;

pub(crate) use arguments::KEYWORDS;
pub(crate) use deployed::Deployed;
pub(crate) use usage::Usage;
pub use usage::{ApplicationRecord, CallRecord, ConflictRecord};

use parallel_evm::{Address, Bytes, U256};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use thiserror::Error;

/// Contracts and calls, with the contents of all their files.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ApplicationPlan {
    /// The file that `state` was read from.
    pub state_file: Option<String>,
    /// Accounts that exist before anything is deployed.
    pub state: BTreeMap<Address, AccountPlan>,
    /// In the order of deployment.
    pub contracts: Vec<ContractPlan>,
    /// Calls before the first block, in order.
    pub setup: Vec<CallPlan>,
    /// What users send.
    pub calls: Vec<CallPlan>,
}

impl ApplicationPlan {
    /// Whether some of its contracts are WASM programs.
    pub fn has_programs(&self) -> bool {
        self.contracts.iter().any(|contract| matches!(contract.code, CodePlan::Program(_)))
            || self.state.values().any(|account| parallel_evm::wasm::is_program(&account.code))
    }
}

/// An account of the initial state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct AccountPlan {
    /// Wei.
    pub balance: U256,
    /// Its nonce.
    pub nonce: u64,
    /// Its runtime code, if any.
    pub code: Bytes,
    /// Its slots.
    pub storage: BTreeMap<U256, U256>,
}

/// A contract that calls can name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ContractPlan {
    /// Its name in calls and reports.
    pub name: String,
    /// The file that it was read from.
    pub artifact: Option<String>,
    /// How it gets into the state.
    pub code: CodePlan,
    /// Signatures of its custom errors.
    pub errors: Vec<String>,
    /// Its state variables with their slots, if the artifact lists them.
    pub variables: Vec<(U256, String)>,
}

/// How a contract gets into the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum CodePlan {
    /// The initial state has it at this address.
    At(Address),
    /// It is deployed.
    Init {
        /// Creation code, with zeros in place of libraries.
        code: Bytes,
        /// Offsets in it at which earlier contracts' addresses belong, with their names.
        libraries: Vec<(usize, String)>,
        /// The constructor's signature and arguments.
        constructor: Box<CallPlan>,
    },
    /// A WASM module is placed as an activated Stylus program.
    Program(Bytes),
}

/// A call. Values are written as in scenario files.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CallPlan {
    /// The name or address of the callee.
    pub to: String,
    /// The function with its parameter types, such as `transfer(address,uint256)`.
    pub signature: String,
    /// One per parameter.
    pub arguments: Vec<String>,
    /// Wei sent with it; none by default.
    pub value: Option<String>,
    /// The sender of a set-up call; the deployer by default.
    pub from: Option<String>,
    /// A name for the address that a set-up call returns.
    pub returns: Option<String>,
    /// Relative frequency among users' calls.
    pub weight: u64,
    /// Its gas limit; estimated by default.
    pub gas_limit: Option<u64>,
    /// Whether it is expected to revert.
    pub may_revert: bool,
}

/// Something is wrong with an application.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("application.{path}: {problem}")]
pub(crate) struct ApplicationError {
    /// The key below `application`, such as `setup.1.args.0`.
    pub path: String,
    pub problem: String,
}

impl ApplicationError {
    fn new(path: impl Into<String>, problem: impl Into<String>) -> Self {
        Self { path: path.into(), problem: problem.into() }
    }
}
