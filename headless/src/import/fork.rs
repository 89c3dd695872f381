//! Forks a node's state at a block: fetches the accounts and slots that runs read, and stores them in a file.
//!
//! The node's values are accepted without proofs. The file holds nothing of the node's URL.

use super::client::Client;
use super::{Activity, ImportError, Patience, batch};
use alloy_primitives::{KECCAK256_EMPTY, U64, keccak256};
use parallel_evm::{AccountInfo, Address, B256, Bytecode, Bytes, PreState, StateError, U256};
use serde::{Deserialize, Serialize};
use serde_json::json;
use sim_model::kernel::{Durability, write_atomically};
use sim_model::workload::application::FORMAT;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The calls that fetch one account.
const OF_ACCOUNT: [&str; 3] = ["eth_getBalance", "eth_getTransactionCount", "eth_getCode"];

/// A fork's file, which is a state dump that also lists empty accounts and zeros.
#[derive(Deserialize, Serialize)]
struct File {
    format: String,
    config: Config,
    block: Block,
    accounts: BTreeMap<Address, Account>,
}

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
struct Config {
    chain_id: u64,
}

#[derive(Clone, Copy, Deserialize, Serialize)]
struct Block {
    number: U64,
    timestamp: U64,
    hash: B256,
}

#[derive(Deserialize, Serialize)]
struct Account {
    balance: U256,
    nonce: U64,
    code: Bytes,
    storage: BTreeMap<U256, U256>,
}

struct Known {
    file: File,
    /// Of the accounts that were asked for.
    infos: BTreeMap<Address, Option<AccountInfo>>,
    codes: BTreeMap<B256, Bytecode>,
    /// The node's first failure, after which it is not asked again.
    failure: Option<String>,
}

/// A node's state at a block.
pub struct Fork {
    client: Client<'static>,
    path: PathBuf,
    block: Block,
    known: Mutex<Known>,
}

impl Fork {
    /// Continues the fork in a file, or begins one at a block, by default the newest.
    ///
    /// # Errors
    /// The node fails, or the file holds something else.
    pub fn open(
        rpc: &str,
        patience: Patience,
        number: Option<u64>,
        path: &Path,
    ) -> Result<Self, ImportError> {
        let client = Client::new(Some(rpc), patience, OF_ACCOUNT.len(), &|_: Activity| {})?;
        let refused = |why: String| {
            ImportError::Usage(format!("{}: exists already, not replaced: {why}", path.display()))
        };
        let stored = path.exists().then(|| {
            let file = std::fs::read(path).ok().and_then(|bytes| serde_json::from_slice::<File>(&bytes).ok());
            file.filter(|file| file.format == FORMAT).ok_or_else(|| refused("it is not a fork".to_owned()))
        });
        let stored = stored.transpose()?;
        let number = number.map(U64::from).or(stored.as_ref().map(|file| file.block.number));
        let wanted = number.map_or(json!("latest"), |number| json!(number));
        let block: Option<Block> = client.get("eth_getBlockByNumber", &json!([wanted, false]))?;
        let block = block.ok_or_else(|| {
            ImportError::Usage(format!("the node has no block {}", number.unwrap_or_default()))
        })?;
        let config = Config { chain_id: client.quantity("eth_chainId")? };
        let file = stored.unwrap_or_else(|| File {
            format: FORMAT.to_owned(),
            config,
            block,
            accounts: BTreeMap::new(),
        });
        if file.block.hash != block.hash {
            let (forked_number, chain) = (file.block.number, file.config.chain_id);
            return Err(refused(format!(
                "it forks block {forked_number} of chain {chain}, and the node's block {} is another; delete the file to fork that one",
                block.number
            )));
        }
        let known = Known { file, infos: BTreeMap::new(), codes: BTreeMap::new(), failure: None };
        Ok(Self { client, path: path.to_owned(), block, known: Mutex::new(known) })
    }

    pub fn block_hash(&self) -> B256 {
        self.block.hash
    }

    /// Why the node could not supply something.
    pub fn failure(&self) -> Option<String> {
        self.known().failure.clone()
    }

    /// Checks that the node still has the forked block, because values are asked for by its number.
    ///
    /// # Errors
    /// The block was reorganised, or the node fails.
    pub fn check_block(&self) -> Result<(), ImportError> {
        let now: Option<Block> =
            self.client.get("eth_getBlockByNumber", &json!([self.block.number, false]))?;
        let reorganised = || {
            format!(
                "block {} was replaced during the import; delete the file, and fork an older block",
                self.block.number
            )
        };
        now.filter(|now| now.hash == self.block.hash)
            .map(drop)
            .ok_or_else(|| ImportError::Inconsistent(reorganised()))
    }

    /// Writes all that is known, and describes it.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write(&self) -> Result<String, ImportError> {
        let file = &self.known().file;
        write_atomically(
            &self.path,
            &serde_json::to_vec(file).map_err(std::io::Error::from)?,
            Durability::Synced,
        )?;
        let slots: usize = file.accounts.values().map(|account| account.storage.len()).sum();
        let (block, chain, accounts) = (file.block.number, file.config.chain_id, file.accounts.len());
        Ok(format!(
            "block {block} of chain {chain}, {accounts} accounts, {slots} slots, {} requests",
            self.client.requests()
        ))
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn fetch_account(&self, address: Address) -> Result<Account, ImportError> {
        let params = json!([address, self.block.number]);
        let mut results = batch::all(&self.client, &OF_ACCOUNT.map(|method| (method, params.clone())))?;
        Ok(Account {
            balance: self.client.typed(OF_ACCOUNT[0], &params, results[0].take())?,
            nonce: self.client.typed(OF_ACCOUNT[1], &params, results[1].take())?,
            code: self.client.typed(OF_ACCOUNT[2], &params, results[2].take())?,
            storage: BTreeMap::new(),
        })
    }
}

impl Known {
    fn ask<T>(&mut self, request: impl FnOnce() -> Result<T, ImportError>) -> Result<T, StateError> {
        let answer = self.failure.clone().map_or_else(|| request().map_err(|error| error.to_string()), Err);
        answer.map_err(|failure| StateError::Backend(self.failure.insert(failure).clone()))
    }
}

impl PreState for Fork {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        let known = &mut *self.known();
        if let Some(info) = known.infos.get(&address) {
            return Ok(info.clone());
        }
        if !known.file.accounts.contains_key(&address) {
            let account = known.ask(|| self.fetch_account(address))?;
            known.file.accounts.insert(address, account);
        }
        let Account { balance, nonce, code, .. } = &known.file.accounts[&address];
        let code_hash = keccak256(code);
        known.codes.insert(
            code_hash,
            Bytecode::new_raw_checked(code.clone()).unwrap_or_else(|_| Bytecode::new_legacy(code.clone())),
        );
        let exists = !balance.is_zero() || !nonce.is_zero() || code_hash != KECCAK256_EMPTY;
        let info = exists.then(|| AccountInfo {
            balance: *balance,
            nonce: nonce.to(),
            code_hash,
            code: None,
            account_id: None,
        });
        known.infos.insert(address, info.clone());
        Ok(info)
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        self.account(address)?;
        let mut known = self.known();
        if let Some(value) = known.file.accounts[&address].storage.get(&slot) {
            return Ok(*value);
        }
        let value = known
            .ask(|| Ok(self.client.get("eth_getStorageAt", &json!([address, slot, self.block.number]))?))?;
        if let Some(account) = known.file.accounts.get_mut(&address) {
            account.storage.insert(slot, value);
        }
        Ok(value)
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        self.known().codes.get(&hash).cloned().ok_or(StateError::MissingCode(hash))
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        Err(StateError::MissingBlockHash(number))
    }
}
