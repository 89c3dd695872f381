//! A state that looks values up in a witness or asks a node, and remembers them.

use super::batch::{self, Call};
use super::block::RpcBlock;
use super::client::Client;
use super::forks::has_empty_accounts;
use super::headers::Headers;
use super::proof::{Account, Proofs, Prover};
use super::witness::Witness;
use super::{ImportError, inconsistent, system};
use alloy_primitives::{U64, keccak256};
use parallel_evm::{AccountInfo, Address, B256, Bytecode, Bytes, PreState, StateError, U256};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The state in which a block's transactions begin: that after the parent block, with the writes of the system calls
/// at the block's start.
pub struct RemoteState<'c> {
    client: &'c Client<'c>,
    prover: &'c Prover,
    headers: &'c Headers<'c>,
    /// The parent block, as parameter of requests.
    at: String,
    /// A witness, and the parent's state root.
    witness: Option<(&'c Witness, B256)>,
    /// Whether accounts may exist although they are empty.
    empty_accounts: bool,
    /// Slots that the system calls write.
    pub system: BTreeMap<(Address, U256), U256>,
    known: Mutex<Known>,
}

/// Accounts and slots.
#[derive(Default)]
pub struct Keys {
    pub accounts: BTreeSet<Address>,
    pub slots: BTreeSet<(Address, U256)>,
}

#[derive(Default)]
struct Known {
    accounts: BTreeMap<Address, Account>,
    slots: BTreeMap<(Address, U256), U256>,
    codes: BTreeMap<B256, Bytes>,
    /// The block hashes that the last execution read.
    hashes: BTreeMap<u64, B256>,
    /// What the last execution read; only this is proven and written.
    read: Keys,
    proven: Keys,
    failure: Option<ImportError>,
}

/// The outcome of proving what an execution read.
pub enum Proof {
    Complete,
    /// All is proven, but some values differ from those that the execution used.
    Corrected,
    /// The reason why there are no proofs.
    Unavailable(String),
}

impl<'c> RemoteState<'c> {
    pub fn new(
        client: &'c Client<'c>,
        prover: &'c Prover,
        headers: &'c Headers<'c>,
        block: &RpcBlock,
        spec: &str,
        witness: Option<(&'c Witness, B256)>,
    ) -> Self {
        let codes = witness.map(|(witness, _)| witness.codes.clone()).unwrap_or_default();
        Self {
            client,
            prover,
            headers,
            at: format!("{:#x}", block.header.number.saturating_sub(1)),
            witness,
            empty_accounts: has_empty_accounts(spec),
            system: system::writes(&block.header, spec),
            known: Mutex::new(Known { codes, ..Known::default() }),
        }
    }

    /// The first failure to fetch something during an execution.
    pub fn take_failure(&self) -> Option<ImportError> {
        self.known().failure.take()
    }

    /// Prepares for another execution.
    pub fn forget_reads(&self) {
        let mut known = self.known();
        (known.read, known.hashes) = Default::default();
    }

    /// Asks the prestate tracer for everything at once, and returns whether it answered. An account or slot has its
    /// value from before the block where it first appears, except for the beneficiary, whom every transaction pays.
    pub fn trace(&self, block: &RpcBlock) -> Result<bool, ImportError> {
        let options = json!([block.number_hex(), { "tracer": "prestateTracer" }]);
        let Some(Value::Array(traces)) = self.client.shortcut("debug_traceBlockByNumber", &options)? else {
            return Ok(false);
        };
        let mut known = self.known();
        for (address, state) in traces.iter().filter_map(|trace| trace["result"].as_object()).flatten() {
            let Ok(address) = address.parse::<Address>() else { continue };
            if address != block.header.beneficiary {
                known.learn(address, state, self.empty_accounts);
            }
        }
        Ok(true)
    }

    /// An account, if it needs no request.
    pub fn known_account(&self, address: Address) -> Option<Account> {
        let mut known = self.known();
        if let Some(account) = known.accounts.get(&address) {
            return Some(account.clone());
        }
        let account = self.witness.and_then(|(witness, root)| witness.account(root, address))?;
        known.accounts.insert(address, account.clone());
        known.proven.accounts.insert(address);
        Some(account)
    }

    /// The value of a slot, if it needs no request.
    pub fn known_slot(&self, address: Address, slot: U256) -> Option<U256> {
        let (mut known, key) = (self.known(), (address, slot));
        if let Some(value) = known.slots.get(&key) {
            return Some(*value);
        }
        let written = self.system.get(&key).copied();
        let value =
            written.or_else(|| self.witness.and_then(|(witness, root)| witness.slot(root, address, slot)))?;
        known.slots.insert(key, value);
        known.proven.slots.insert(key);
        Some(value)
    }

    /// Asks the node for accounts and slots, in batches.
    pub fn fetch(&self, keys: &Keys) -> Result<(), ImportError> {
        if self.client.host().is_none() {
            let account = keys.accounts.first().map(|address| format!("account {address}"));
            let slot = keys.slots.first().map(|(address, slot)| format!("slot {slot:#x} of {address}"));
            return account.or(slot).map_or(Ok(()), |what| Err(ImportError::Incomplete(what)));
        }
        let of_accounts = keys.accounts.iter().flat_map(|address| {
            ["eth_getBalance", "eth_getTransactionCount", "eth_getCode"]
                .map(|method| (method, json!([address, self.at])))
        });
        let of_slots = keys.slots.iter();
        let of_slots = of_slots.map(|(address, slot)| ("eth_getStorageAt", json!([address, slot, self.at])));
        let calls: Vec<Call> = of_accounts.chain(of_slots).collect();
        let mut results = batch::all(self.client, &calls)?;
        for (index, address) in keys.accounts.iter().enumerate() {
            let balance = self.take(&calls, &mut results, 3 * index)?;
            let nonce: U64 = self.take(&calls, &mut results, 3 * index + 1)?;
            let code = self.take(&calls, &mut results, 3 * index + 2)?;
            let code_hash = self.known().file_code(code);
            let mut account = Account::new(balance, nonce.to(), code_hash);
            account.exists = account.exists || self.empty_accounts && self.exists_although_empty(*address)?;
            self.known().accounts.insert(*address, account);
        }
        for (index, key) in keys.slots.iter().enumerate() {
            let value = self.take(&calls, &mut results, 3 * keys.accounts.len() + index)?;
            self.known().slots.insert(*key, value);
        }
        Ok(())
    }

    fn take<T: serde::de::DeserializeOwned>(
        &self,
        calls: &[Call],
        results: &mut [Value],
        index: usize,
    ) -> Result<T, ImportError> {
        Ok(self.client.typed(calls[index].0, &calls[index].1, results[index].take())?)
    }

    /// Only a proof can decide. Without a valid one the account counts as absent, as most are; `prove` reports why.
    fn exists_although_empty(&self, address: Address) -> Result<bool, ImportError> {
        let Some(root) = self.headers.parent_state_root()? else { return Ok(false) };
        match self.prover.prove(self.client, &self.at, root, [(address, Vec::new())].into()) {
            Ok(Ok(Proofs { accounts, .. })) => {
                Ok(accounts.get(&address).is_some_and(|account| account.exists))
            }
            Ok(Err(_)) | Err(ImportError::Proof(_)) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Has the node prove what the last execution read against the parent's state root. Proven values replace the
    /// others.
    ///
    /// # Errors
    /// A proof is invalid, or the node fails.
    pub fn prove(&self) -> Result<Proof, ImportError> {
        let mut wanted: BTreeMap<Address, Vec<U256>> = BTreeMap::new();
        {
            let Known { read, proven, .. } = &*self.known();
            wanted.extend(read.accounts.difference(&proven.accounts).map(|address| (*address, Vec::new())));
            // What the system calls write is in no state; it was computed.
            for (address, slot) in
                read.slots.difference(&proven.slots).filter(|key| !self.system.contains_key(key))
            {
                wanted.entry(*address).or_default().push(*slot);
            }
        }
        if wanted.is_empty() {
            return Ok(Proof::Complete);
        }
        let Some(root) = self.headers.parent_state_root()? else {
            return Ok(Proof::Unavailable("the node does not return the parent's header".to_owned()));
        };
        let Proofs { accounts, slots, .. } = match self.prover.prove(self.client, &self.at, root, wanted)? {
            Ok(proofs) => proofs,
            Err(refusal) => return Ok(Proof::Unavailable(refusal.to_string())),
        };
        let mut known = self.known();
        for (address, account) in &accounts {
            if known.accounts.get(address).is_some_and(|told| told.code_hash != account.code_hash) {
                return Err(ImportError::Proof(format!(
                    "the code of {address} does not have the proven hash"
                )));
            }
        }
        let mut is_corrected = false;
        for (address, account) in accounts {
            known.proven.accounts.insert(address);
            is_corrected |= known.accounts.insert(address, account.clone()) != Some(account);
        }
        for (key, value) in slots {
            known.proven.slots.insert(key);
            is_corrected |= known.slots.insert(key, value) != Some(value);
        }
        Ok(if is_corrected { Proof::Corrected } else { Proof::Complete })
    }

    /// A witness omits code that the block does not load, but a block file holds the code of all its accounts. Fetches
    /// that code; without a node, returns the accounts that will be written without it.
    pub fn complete_codes(&self) -> Result<Vec<Address>, ImportError> {
        let lacking: Vec<(Address, B256)> = {
            let known = self.known();
            let hashes =
                known.read_accounts().filter_map(|(address, account)| Some((address, account.code_hash?)));
            hashes.filter(|(_, hash)| !known.codes.contains_key(hash)).collect()
        };
        if self.client.host().is_none() {
            return Ok(lacking.into_iter().map(|(address, _)| address).collect());
        }
        self.fetch_codes(&lacking).map(|()| Vec::new())
    }

    fn fetch_codes(&self, wanted: &[(Address, B256)]) -> Result<(), ImportError> {
        let calls: Vec<Call> =
            wanted.iter().map(|(address, _)| ("eth_getCode", json!([address, self.at]))).collect();
        let mut results = batch::all(self.client, &calls)?;
        for (index, (address, hash)) in wanted.iter().enumerate() {
            let code = self.take(&calls, &mut results, index)?;
            if self.known().file_code(code) != Some(*hash) {
                return Err(inconsistent(format!("the code of {address} does not have the proven hash")));
            }
        }
        Ok(())
    }

    /// Adds what the last execution read to a block file. Returns how many accounts and slots it holds.
    pub fn write_to(&self, file: &mut Value) -> (usize, usize) {
        let known = self.known();
        let (mut accounts, mut codes) = (Map::new(), Map::new());
        for (address, account) in known.read_accounts().filter(|(_, account)| account.exists) {
            let mut entry = json!({ "balance": account.balance, "nonce": account.nonce, "storage": {} });
            if let Some((hash, code)) = account.code_hash.and_then(|hash| known.codes.get_key_value(&hash)) {
                entry["code_hash"] = json!(hash);
                codes.insert(hash.to_string(), json!(code));
            }
            accounts.insert(address.to_string(), entry);
        }
        let mut slots = 0;
        for key @ (address, slot) in &known.read.slots {
            if let Some(value) = known.slots.get(key).filter(|value| !value.is_zero())
                && let Some(account) = accounts.get_mut(&address.to_string())
            {
                account["storage"][format!("{slot:#x}")] = json!(value);
                slots += 1;
            }
        }
        let count = accounts.len();
        file["pre_state"] = Value::Object(accounts);
        file["codes"] = Value::Object(codes);
        file["block_hashes"] =
            known.hashes.iter().map(|(number, hash)| (number.to_string(), json!(hash))).collect();
        (count, slots)
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn failed(&self, error: ImportError) -> StateError {
        let message = error.to_string();
        self.known().failure.get_or_insert(error);
        StateError::Backend(message)
    }
}

impl Known {
    fn read_accounts(&self) -> impl Iterator<Item = (Address, &Account)> {
        self.read.accounts.iter().filter_map(|address| Some((*address, self.accounts.get(address)?)))
    }

    fn file_code(&mut self, code: Bytes) -> Option<B256> {
        if code.is_empty() {
            return None;
        }
        let hash = keccak256(&code);
        self.codes.insert(hash, code);
        Some(hash)
    }

    /// Takes over an account from a trace, unless it is known.
    fn learn(&mut self, address: Address, state: &Value, empty_accounts: bool) {
        let field = |name: &str| state.get(name).cloned().unwrap_or(Value::Null);
        if !self.accounts.contains_key(&address)
            && let Ok(balance) = serde_json::from_value(field("balance"))
        {
            let code = serde_json::from_value(field("code")).unwrap_or_default();
            let code_hash = self.file_code(code);
            let account = Account::new(balance, state["nonce"].as_u64().unwrap_or(0), code_hash);
            // A trace does not show whether an empty account exists.
            if account.exists || !empty_accounts {
                self.accounts.insert(address, account);
            }
        }
        for (slot, value) in state["storage"].as_object().into_iter().flatten() {
            if let (Ok(slot), Ok(value)) = (slot.parse(), serde_json::from_value(value.clone())) {
                self.slots.entry((address, slot)).or_insert(value);
            }
        }
    }
}

impl PreState for RemoteState<'_> {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        if self.known_account(address).is_none() {
            let keys = Keys { accounts: [address].into(), ..Keys::default() };
            self.fetch(&keys).map_err(|error| self.failed(error))?;
        }
        self.known().read.accounts.insert(address);
        Ok(self.known_account(address).and_then(|account| account.info()))
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        if self.known_slot(address, slot).is_none() {
            let keys = Keys { slots: [(address, slot)].into(), ..Keys::default() };
            self.fetch(&keys).map_err(|error| self.failed(error))?;
        }
        self.known().read.slots.insert((address, slot));
        Ok(self.known_slot(address, slot).unwrap_or_default())
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        let lacking = {
            let known = self.known();
            let owner = || known.accounts.iter().find(|(_, account)| account.code_hash == Some(hash));
            (!known.codes.contains_key(&hash)).then(owner).flatten().map(|(address, _)| *address)
        };
        if let Some(address) = lacking {
            let fetched = match self.client.host() {
                Some(_) => self.fetch_codes(&[(address, hash)]),
                None => Err(ImportError::Incomplete(format!("the code of {address}"))),
            };
            fetched.map_err(|error| self.failed(error))?;
        }
        let code = self.known().codes.get(&hash).cloned().ok_or(StateError::MissingCode(hash))?;
        Ok(Bytecode::new_raw_checked(code.clone()).unwrap_or_else(|_| Bytecode::new_legacy(code)))
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        let hash = self.headers.hash_of(number).map_err(|error| self.failed(error))?;
        self.known().hashes.insert(number, hash);
        Ok(hash)
    }
}
