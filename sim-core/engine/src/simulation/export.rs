//! The transactions of a run with their results, in a form that a node can replay.

use super::{SetupError, Simulation};
use crate::execution::host::RunError;
use crate::execution::journal::JournalEntry;
use crate::execution::state::WorldState;
use alloy_primitives::{KECCAK256_EMPTY, U64};
use parallel_evm::{AccountInfo, Address, B256, Bytecode, PreState, Receipt, StateError, TxEnv, U256};
use serde_json::{Map, Value, json};
use sim_model::model::Model;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The `format` of an export.
pub const FORMAT: &str = "lightcone-transactions/1";

/// The canonical blocks of a chain, or those of each rollup of a fleet with its number.
pub(super) type Journals = Vec<(Option<u32>, Vec<Arc<JournalEntry>>)>;

/// A run cannot be exported.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ExportError {
    /// It cannot be set up.
    #[error(transparent)]
    Setup(#[from] SetupError),
    /// It has failed.
    #[error(transparent)]
    Run(#[from] RunError),
    /// No user's transaction is in a block.
    #[error("no block has a user's transaction; an export needs the workload `Users` or rollups")]
    Empty,
}

/// Runs a model, and returns its digest with the canonical blocks of each chain with users and of each rollup.
///
/// # Errors
/// The run fails, or has no such blocks.
pub fn transactions(model: Model) -> Result<Value, ExportError> {
    let mut simulation = Simulation::of(model.clone())?;
    simulation.world.keep_journals();
    simulation.run()?;
    let names =
        model.chains.iter().map(|chain| &chain.name).chain(model.rollups.iter().map(|fleet| &fleet.name));
    let mut chains = Vec::new();
    for (name, journals) in names.zip(simulation.world.journals()) {
        for (rollup, entries) in journals {
            if entries.iter().any(|entry| !entry.block.transactions.is_empty()) {
                chains.push(chain(name, rollup, &entries));
            }
        }
    }
    if chains.is_empty() {
        return Err(ExportError::Empty);
    }
    Ok(json!({ "format": FORMAT, "digest": simulation.finish().digest, "chains": chains }))
}

fn chain(name: &str, rollup: Option<u32>, entries: &[Arc<JournalEntry>]) -> Value {
    let first = &entries[0].block;
    json!({
        "name": name,
        "rollup": rollup,
        "fork": format!("{:?}", first.spec),
        "genesis": {
            "config": { "chainId": first.chain_id },
            "number": first.env.number.saturating_sub(U256::ONE),
            "timestamp": first.env.timestamp.saturating_sub(U256::ONE),
            "gasLimit": U64::from(first.env.gas_limit),
            "difficulty": "0x0",
            "alloc": alloc(entries),
        },
        "blocks": entries.iter().map(|entry| block(entry)).collect::<Value>(),
    })
}

fn block(entry: &JournalEntry) -> Value {
    let (env, receipts) = (&entry.block.env, &entry.executed.output.receipts);
    json!({
        "number": env.number,
        "timestamp": env.timestamp,
        "miner": env.beneficiary,
        "mixHash": env.prevrandao,
        "gasLimit": U64::from(env.gas_limit),
        "baseFeePerGas": U64::from(env.basefee),
        "transactions": entry.block.transactions.iter().map(transaction).collect::<Value>(),
        "receipts": receipts.iter().map(receipt).collect::<Value>(),
    })
}

/// As `eth_sendTransaction` takes it.
fn transaction(tx: &TxEnv) -> Value {
    let listed = tx.access_list.iter().map(|item| json!({ "address": item.address, "storageKeys": [] }));
    json!({
        "from": tx.caller,
        "to": tx.kind.to(),
        "nonce": U64::from(tx.nonce),
        "value": tx.value,
        "input": tx.data,
        "gas": U64::from(tx.gas_limit),
        "maxFeePerGas": U256::from(tx.gas_price),
        "maxPriorityFeePerGas": tx.gas_priority_fee.map(U256::from),
        "accessList": listed.collect::<Value>(),
    })
}

fn receipt(receipt: &Receipt) -> Value {
    json!({ "status": U64::from(receipt.success), "gasUsed": U64::from(receipt.gas_used) })
}

/// The genesis, as far as the blocks read it.
fn alloc(entries: &[Arc<JournalEntry>]) -> Map<String, Value> {
    let (genesis, read) = (&entries[0].parent, Mutex::default());
    for entry in entries {
        let state = ReadRecorder { state: &entry.parent, read: &read };
        entry.executor.with_reports(false).execute(&entry.block, &state).expect("it was executed before");
    }
    let account = |(address, slots): (Address, BTreeSet<U256>)| {
        let AccountInfo { nonce, balance, code_hash, .. } = genesis.account(address).ok()??;
        let code = (code_hash != KECCAK256_EMPTY).then(|| genesis.code(code_hash).ok()).flatten();
        let values = slots.into_iter().map(|slot| (slot, genesis.slot(address, slot)));
        let storage: BTreeMap<B256, B256> = values
            .filter(|(_, value)| !value.is_zero())
            .map(|(slot, value)| (slot.into(), value.into()))
            .collect();
        let code = code.map(|code| code.original_bytes()).unwrap_or_default();
        let fields =
            json!({ "nonce": U64::from(nonce), "balance": balance, "code": code, "storage": storage });
        Some((address.to_string(), fields))
    };
    read.into_inner().unwrap_or_else(PoisonError::into_inner).into_iter().filter_map(account).collect()
}

/// Accounts with some of their slots.
type Keys = BTreeMap<Address, BTreeSet<U256>>;

/// A state that records its read set.
struct ReadRecorder<'a> {
    state: &'a WorldState,
    read: &'a Mutex<Keys>,
}

impl ReadRecorder<'_> {
    fn read(&self) -> MutexGuard<'_, Keys> {
        self.read.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl PreState for ReadRecorder<'_> {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        self.read().entry(address).or_default();
        self.state.account(address)
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        self.read().entry(address).or_default().insert(slot);
        self.state.storage(address, slot)
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        self.state.code(hash)
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        self.state.block_hash(number)
    }
}
