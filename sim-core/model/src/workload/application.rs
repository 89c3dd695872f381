//! The scenario's own contracts, their set-up and the calls that users make.

pub mod cheats;
pub mod record;

use crate::chain::fork::Fork;
use crate::keys::Settings;
use crate::workload::economy::TIP_MEDIAN_WEI;
use parallel_evm::{Address, B256, Bytes, U256};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use thiserror::Error;

/// The `format` of a file with forked state.
pub const FORMAT: &str = "lightcone-fork/1";
/// The signature of a payment without calldata.
pub const RECEIVE: &str = "receive";
/// The highest block number and timestamp, as for the keys that set them.
pub const NUMBER_MAX: u64 = (1 << 53) - 1;
/// Words that denote an address, and so cannot name a contract.
pub const KEYWORDS: [&str; 4] = ["sender", "user", "new", "deployer"];

/// Contracts and calls, with the contents of all their files.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[serde(default)]
#[settings(EnvironmentSpec)]
pub struct ApplicationPlan {
    /// A genesis file, an anvil state dump, or a fork from `lightcone import-state`, with accounts that exist from the start. Default: none.
    #[key(state: String)]
    pub state_file: Option<String>,
    /// Accounts that exist before anything is deployed.
    pub state: BTreeMap<Address, AccountPlan>,
    /// In the order of deployment.
    pub contracts: Vec<ContractPlan>,
    /// The steps before the first block, in order.
    pub setup: Vec<CallPlan>,
    /// What users send.
    pub calls: Vec<CallPlan>,
    /// The hash of the block whose state `state` is a part of; `None` if `state` is complete.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub forked_from: Option<B256>,
    /// The chain id that contracts see, on all rollups of a fleet alike. Default: that of `state` or of a broadcast, or else 1 on a chain and
    /// 30000000 on rollups.
    #[key(range = "1..=9_007_199_254_740_991")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chain_id: Option<u64>,
    /// The number of the set-up's block, from which the simulated ones continue. Default: the latest of `state` and the broadcasts, or else 1000.
    #[key(range = "1..=9_007_199_254_740_991")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub block_number: Option<u64>,
    /// The UNIX time of the set-up, in seconds, from which the clock continues. Default: the latest of `state` and the broadcasts, or else
    /// 1767225600 (1 January 2026).
    #[key(timestamp: u64, range = "1..=9_007_199_254_740_991")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timestamp_s: Option<u64>,
}

impl ApplicationPlan {
    /// Whether some of its contracts are WASM programs.
    pub fn has_programs(&self) -> bool {
        self.contracts.iter().any(|contract| matches!(contract.code, CodePlan::Program(_)))
            || self.state.values().any(|account| parallel_evm::wasm::is_program(&account.code))
    }

    /// Whether a generator contract returns some of its transactions.
    pub fn has_generators(&self) -> bool {
        self.calls.iter().chain(&self.setup).any(|call| call.is_generator)
    }

    /// Whether a call or a step of the set-up uses this contract as a generator.
    pub fn is_generator(&self, contract: &str) -> bool {
        self.calls.iter().chain(&self.setup).any(|call| call.is_generator && call.to == contract)
    }

    /// Whether users' transactions depend on the state that they see.
    pub fn reads_state(&self) -> bool {
        self.calls.iter().any(|call| call.is_generator || call.gas_limit.is_none())
    }

    /// The broadcasts of its set-up.
    pub fn broadcasts(&self) -> impl Iterator<Item = &SetupBroadcastPlan> {
        self.setup.iter().filter_map(|step| step.broadcast.as_ref())
    }

    /// Its own contracts, and those of its broadcasts.
    pub fn all_contracts(&self) -> impl Iterator<Item = &ContractPlan> {
        self.contracts.iter().chain(self.broadcasts().flat_map(|broadcast| &broadcast.contracts))
    }

    /// All names of addresses.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        let returned = self.setup.iter().filter_map(|step| step.returns.as_deref());
        self.all_contracts().map(|contract| contract.name.as_str()).chain(returned)
    }
}

/// An account of the initial state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AccountPlan {
    /// Its balance, wei.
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
    /// The library that the scenario declares it to be, as `file:name`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub library: Option<String>,
    /// Signatures of its functions, which name the calls of generators.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub functions: Vec<String>,
}

/// How a contract gets into the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CodePlan {
    /// The initial state has it at this address.
    At(Address),
    /// It is deployed.
    Init {
        /// Creation code, with zeros in place of libraries.
        code: Bytes,
        /// Offsets in it at which other contracts' addresses belong, with their names.
        libraries: Vec<(usize, String)>,
        /// The constructor's signature and arguments.
        constructor: Box<CallPlan>,
    },
    /// A WASM module is placed as an activated Stylus program.
    Program(Bytes),
    /// It is at the address that the set-up gives this name.
    Named(String),
}

/// The transactions of a Foundry script.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetupBroadcastPlan {
    /// The file that they were read from.
    pub file: String,
    /// In order.
    pub transactions: Vec<SentPlan>,
    /// The contracts that they create, each at its address.
    pub contracts: Vec<ContractPlan>,
}

/// A transaction of a script.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentPlan {
    /// Its function or contract, for messages.
    pub name: String,
    /// The sender.
    pub from: Address,
    /// The callee; `None` for a deployment.
    pub to: Option<Address>,
    /// The sender's nonce, on which the addresses of deployments depend.
    pub nonce: u64,
    /// Wei sent with it.
    pub value: U256,
    /// Calldata or creation code.
    pub input: Bytes,
    /// Its authorisations (EIP-7702): each account, and the contract that it is delegated to.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub delegations: Vec<(Address, Address)>,
}

/// A call, or another step of the set-up. Values are written as in scenario files.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[serde(default)]
#[settings(SendingSpec)]
pub struct CallPlan {
    /// The name or address of the callee.
    pub to: String,
    /// The function with its parameter types, such as `transfer(address,uint256)`.
    pub signature: String,
    /// One per parameter.
    pub arguments: Vec<String>,
    /// Wei sent with it; none by default.
    pub value: Option<String>,
    /// The sender; by default the deployer in the set-up, and any user in the run.
    pub from: Option<String>,
    /// A name for the address that a set-up call returns.
    pub returns: Option<String>,
    /// Its relative frequency.
    #[key(default = 1, range = "0..=1_000_000_000_000")]
    pub weight: u64,
    /// Its gas limit. Allowed: 21000 to 16777216 gas, or to 1073741824 under Amsterdam. Default: estimated for each call, plus 15 %.
    #[key(gas: GasAmount)]
    #[cost(None)]
    pub gas_limit: Option<u64>,
    /// Whether reverts are intended. Otherwise they give a warning, or an error if most calls revert.
    #[key(default = false)]
    pub may_revert: bool,
    /// Whether the function is a generator: it runs outside simulated time and returns `(address to, uint256 value, bytes data)`, the
    /// transaction that the user sends. Without `args`, it gets the sender for addresses and random values otherwise.
    #[key(generator: bool, default = false, omit_default)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_generator: bool,
    /// Whether the generator sees the effects of its user's pending transactions, as it must for nonces. Write false if it reads ids
    /// that depend on the order of other users' transactions. Default: true.
    #[key(pending: bool, negated)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub ignores_pending: bool,
    /// The contract that a step deploys in place of a call.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deploy: Option<String>,
    /// The transactions that a step replays in place of a call.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broadcast: Option<SetupBroadcastPlan>,
}

/// An error in an application.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("application.{path}: {problem}")]
pub struct ApplicationError {
    /// The key below `application`, such as `setup.1.args.0`.
    pub path: String,
    /// What is wrong there.
    pub problem: String,
}

impl ApplicationError {
    /// An error at a key below `application`.
    pub fn new(path: impl Into<String>, problem: impl Into<String>) -> Self {
        Self { path: path.into(), problem: problem.into() }
    }
}

/// The software that a chain runs, as far as contracts can observe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChainSoftware {
    /// Ethereum.
    Ethereum,
    /// The OP Stack.
    Op,
    /// Arbitrum's, where `block.number` is that of the L1.
    Nitro,
}

/// What an application needs to know of the chain or fleet that it is deployed on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Site {
    /// The fork whose rules apply.
    pub fork: Fork,
    /// Whether it is a fleet of rollups.
    pub is_fleet: bool,
    /// The base fee of the first block, wei per gas.
    pub base_fee_wei: u64,
    /// The users' median tip, wei per gas.
    pub tip_wei: u64,
    /// Whose system contracts it has.
    pub stack: ChainSoftware,
}

impl Site {
    /// The site of an L1.
    pub fn of_chain(fork: Fork, base_fee_wei: u64) -> Self {
        Self { fork, is_fleet: false, base_fee_wei, tip_wei: TIP_MEDIAN_WEI, stack: ChainSoftware::Ethereum }
    }

    /// The maximum gas of a transaction in the EVM. Under Amsterdam, only its execution gas is capped (EIP-7825, EIP-8037).
    pub fn gas_max(self) -> u64 {
        self.fork.pick(self.fork.gas_rules().transaction_gas_cap(), 1 << 30)
    }
}
