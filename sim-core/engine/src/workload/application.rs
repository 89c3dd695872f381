//! The scenario's own contracts: their deployment, their set-up, and the calls that users make.
//!
//! **Captures** contracts in EVM bytecode or as Stylus programs, an initial state, a set-up before the first block, and weighted
//! calls whose arguments are drawn from distributions or which a generator contract returns. Users estimate gas limits on the state
//! that their node has. **Leaves out** signatures of transactions, deployments by users, and the hashes of real blocks.
//! **Parameters** [`ApplicationPlan`](sim_model::workload::application::ApplicationPlan). **Source** the Solidity ABI specification, through alloy. **Checked against** gas and
//! conflicts by hand (`tests/it/application.rs`), and the same transactions in anvil (`validation/applications`).

mod arguments;
mod cheatcodes;
mod deployed;
mod environment;
mod function;
mod names;
mod reasons;
mod schedule;
mod setup;
mod system;
mod trials;
mod usage;
mod users;
mod wallets;

pub use deployed::Deployed;
pub(crate) use environment::{Environment, NextBlock};
pub(crate) use usage::{Included, UsageSums};
pub(crate) use wallets::{Skipped, WalletOutlook, Wallets};
