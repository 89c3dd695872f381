//! The `evm-block/1` file as written, and its conversion to what the executor takes.

use super::number::Number;
use super::other::recognise;
use super::root::TrieInput;
use super::{BlockFileError, BlockHeader, Expected, LoadedBlock, block_name, list};
use crate::{Block, BlockAccessList, MemoryState, PreState, text};
use alloy_primitives::Bloom;
use revm::{
    context::{BlockEnv, TxEnv},
    context_interface::{
        block::BlobExcessGasAndPrice,
        either::Either,
        transaction::{AccessList, AccessListItem, Authorization, SignedAuthorization},
    },
    primitives::{
        Address, B256, Bytes, KECCAK_EMPTY, TxKind, U256,
        eip4844::{BLOB_BASE_FEE_UPDATE_FRACTION_CANCUN, BLOB_BASE_FEE_UPDATE_FRACTION_PRAGUE},
        hardfork::SpecId,
    },
    state::{AccountInfo, Bytecode},
};
use serde::Deserialize;
use std::{collections::BTreeMap, path::Path};

const SCHEMA: &str = "evm-block/1";

// Keys may be in either style, `gas_limit` or `gasLimit` as nodes write them. Unknown keys are ignored.

#[derive(Deserialize)]
struct SchemaOnly {
    schema: Option<String>,
}

#[derive(Deserialize)]
struct File {
    #[serde(alias = "chainId")]
    chain_id: Number<u64>,
    source: String,
    spec: String,
    header: Option<Header>,
    env: Env,
    #[serde(alias = "blockSizeBytes")]
    block_size_bytes: Option<Number<u64>>,
    #[serde(default, alias = "blockHashes")]
    block_hashes: BTreeMap<String, B256>,
    transactions: Vec<Transaction>,
    #[serde(alias = "preState")]
    pre_state: BTreeMap<Address, Account>,
    codes: BTreeMap<B256, Bytes>,
    expected: ExpectedFields,
    #[serde(alias = "blockAccessList")]
    block_access_list: Option<serde_json::Value>,
    #[serde(alias = "stateTrie")]
    state_trie: Option<TrieInput>,
}

#[derive(Deserialize)]
struct Header {
    hash: B256,
    #[serde(alias = "parentHash")]
    parent_hash: B256,
    #[serde(alias = "stateRoot")]
    state_root: B256,
    #[serde(alias = "transactionsRoot")]
    transactions_root: B256,
    #[serde(alias = "receiptsRoot")]
    receipts_root: B256,
    // Fields to compare an execution with, and fields that the environment repeats.
    #[serde(alias = "gasUsed")]
    gas_used: Option<Number<U256>>,
    #[serde(alias = "logsBloom")]
    logs_bloom: Option<Bloom>,
    number: Option<Number<U256>>,
    timestamp: Option<Number<U256>>,
    miner: Option<Address>,
    #[serde(alias = "gasLimit")]
    gas_limit: Option<Number<U256>>,
    #[serde(alias = "baseFeePerGas")]
    base_fee_per_gas: Option<Number<U256>>,
    #[serde(alias = "excessBlobGas")]
    excess_blob_gas: Option<Number<U256>>,
    #[serde(alias = "slotNumber")]
    slot_number: Option<Number<U256>>,
    #[serde(alias = "blockAccessListHash")]
    block_access_list_hash: Option<B256>,
}

#[derive(Deserialize)]
struct Env {
    number: Number<u64>,
    timestamp: Number<u64>,
    coinbase: Address,
    #[serde(alias = "gasLimit")]
    gas_limit: Number<u64>,
    #[serde(alias = "baseFeePerGas")]
    base_fee_per_gas: Number<u64>,
    difficulty: Number<U256>,
    #[serde(alias = "prevRandao")]
    prev_randao: Option<B256>,
    #[serde(alias = "excessBlobGas")]
    excess_blob_gas: Option<Number<u64>>,
    /// Since Amsterdam (EIP-7843).
    #[serde(alias = "slotNumber")]
    slot_number: Option<Number<u64>>,
    /// The update fraction of the blob base fee, where it is not the fork's own (EIP-7892).
    #[serde(alias = "blobFeeFraction")]
    blob_fee_fraction: Option<Number<u64>>,
}

#[derive(Deserialize)]
struct Transaction {
    #[serde(rename = "type")]
    tx_type: Number<u8>,
    from: Address,
    to: Option<Address>,
    nonce: Number<u64>,
    #[serde(alias = "gasLimit")]
    gas_limit: Number<u64>,
    value: Number<U256>,
    input: Bytes,
    #[serde(alias = "chainId")]
    chain_id: Option<Number<u64>>,
    #[serde(alias = "gasPrice")]
    gas_price: Option<Number<u128>>,
    #[serde(alias = "maxFeePerGas")]
    max_fee_per_gas: Option<Number<u128>>,
    #[serde(alias = "maxPriorityFeePerGas")]
    max_priority_fee_per_gas: Option<Number<u128>>,
    #[serde(alias = "accessList")]
    access_list: Option<Vec<AccessEntry>>,
    #[serde(alias = "maxFeePerBlobGas")]
    max_fee_per_blob_gas: Option<Number<u128>>,
    #[serde(alias = "blobVersionedHashes")]
    blob_versioned_hashes: Option<Vec<B256>>,
    #[serde(alias = "authorizationList")]
    authorization_list: Option<Vec<AuthorizationEntry>>,
    #[serde(alias = "encodedLen")]
    encoded_len: Option<Number<u32>>,
}

#[derive(Deserialize)]
struct AccessEntry {
    address: Address,
    #[serde(alias = "storageKeys")]
    storage_keys: Vec<Number<U256>>,
}

#[derive(Deserialize)]
struct AuthorizationEntry {
    #[serde(alias = "chainId")]
    chain_id: Number<U256>,
    address: Address,
    nonce: Number<u64>,
    #[serde(alias = "yParity")]
    y_parity: Number<u8>,
    r: Number<U256>,
    s: Number<U256>,
}

/// An account, also in the form of tracers: zero fields may be omitted, and its code may be inline.
#[derive(Deserialize)]
struct Account {
    #[serde(default)]
    balance: Option<Number<U256>>,
    #[serde(default)]
    nonce: Option<Number<u64>>,
    #[serde(alias = "codeHash")]
    code_hash: Option<B256>,
    code: Option<Bytes>,
    #[serde(default)]
    storage: BTreeMap<U256, Number<U256>>,
}

impl Account {
    /// Whether all its fields and its storage are empty.
    fn is_empty(&self) -> bool {
        let zero = |value: &Option<Number<U256>>| value.is_none_or(|value| value.0.is_zero());
        zero(&self.balance)
            && self.nonce.is_none_or(|nonce| nonce.0 == 0)
            && self.code_hash.is_none_or(|hash| hash.is_zero() || hash == KECCAK_EMPTY)
            && self.code.as_ref().is_none_or(|code| code.is_empty())
            && self.storage.values().all(|value| value.0.is_zero())
    }
}

#[derive(Deserialize)]
struct ExpectedFields {
    #[serde(alias = "gasUsed")]
    gas_used: Option<Number<u64>>,
    #[serde(alias = "receiptsRoot")]
    receipts_root: Option<B256>,
    #[serde(alias = "logsBloom")]
    logs_bloom: Option<Bloom>,
    #[serde(alias = "txCount")]
    tx_count: Option<Number<usize>>,
    #[serde(alias = "stateRoot")]
    state_root: Option<B256>,
}

/// The value of a field that may be left out.
fn given<T>(number: Option<Number<T>>) -> Option<T> {
    number.map(|number| number.0)
}

/// Parses and checks a file's content.
pub(super) fn parse(path: &Path, content: &[u8]) -> Result<LoadedBlock, BlockFileError> {
    let text =
        &text::decode(content).map_err(|error| BlockFileError::NotText { path: path.to_owned(), error })?;
    let malformed = |error| BlockFileError::Malformed { path: path.to_owned(), error };
    // Check the schema first, since a newer one may differ in every other field.
    let schema = serde_json::from_str::<SchemaOnly>(text).map(|file| file.schema);
    if !matches!(&schema, Ok(Some(schema)) if schema == SCHEMA) {
        if let Some(what) = recognise(text).filter(|_| !matches!(schema, Ok(Some(_)))) {
            return Err(BlockFileError::Other { path: path.to_owned(), what });
        }
        return Err(BlockFileError::Schema { path: path.to_owned(), found: schema.map_err(malformed)? });
    }
    let file: File = serde_json::from_str(text).map_err(malformed)?;
    convert(block_name(path), file)
        .map_err(|what| BlockFileError::Inconsistent { path: path.to_owned(), what })
}

fn convert(name: String, file: File) -> Result<LoadedBlock, String> {
    let spec = spec(&file.spec).ok_or_else(|| {
        format!("spec is {:?}; known are {}, and AMSTERDAM (not final)", file.spec, FORKS.join(", "))
    })?;
    let tx_count = given(file.expected.tx_count).unwrap_or(file.transactions.len());
    if tx_count != file.transactions.len() {
        return Err(format!("expects {tx_count} transactions but holds {}", file.transactions.len()));
    }
    let known = expected(&file, spec, tx_count)?;
    let env = env(&file.env, spec)?;
    let block_access_list = file.block_access_list.map(|list| access_list(&list, &known)).transpose()?;
    let mut pre_state = pre_state(spec, file.pre_state, file.codes, file.block_hashes)?;
    for (address, slot, value) in block_access_list.iter().flat_map(BlockAccessList::pre_execution_writes) {
        // A file need not have a system contract that no transaction calls.
        if matches!(pre_state.account(address), Ok(Some(_))) {
            pre_state.insert_storage(address, slot, value);
        }
    }
    let trie_input = file.state_trie.map(|input| input.applied_to(&mut pre_state)).transpose()?;
    let transaction_sizes_bytes =
        file.transactions.iter().map(|tx| given(tx.encoded_len).unwrap_or(0)).collect();
    let transactions = file.transactions.into_iter().enumerate();
    let transactions: Vec<TxEnv> = transactions
        .map(|(index, tx)| transaction(tx).map_err(|what| format!("transaction {index}: {what}")))
        .collect::<Result<_, _>>()?;
    Ok(LoadedBlock {
        name,
        source: file.source,
        block: Block { spec, chain_id: file.chain_id.0, env, transactions },
        pre_state,
        transaction_sizes_bytes,
        block_size_bytes: given(file.block_size_bytes),
        header: file.header.map(|header| BlockHeader {
            hash: header.hash,
            parent_hash: header.parent_hash,
            state_root: header.state_root,
            transactions_root: header.transactions_root,
            receipts_root: header.receipts_root,
        }),
        expected: known,
        block_access_list,
        trie_input,
    })
}

/// The file's block-level access list, which must be the one that the header commits to.
fn access_list(given: &serde_json::Value, expected: &Expected) -> Result<BlockAccessList, String> {
    let list = list::read(given).map_err(|what| format!("block_access_list: {what}"))?;
    let hash = expected.block_access_list_hash;
    same("the hash of block_access_list", "header.blockAccessListHash", Some(list.hash()), hash)?;
    Ok(list)
}

/// The expected results, taken from the header. The rest of the file must not contradict them.
fn expected(file: &File, spec: SpecId, tx_count: usize) -> Result<Expected, String> {
    let recorded = &file.expected;
    let gas_used = given(recorded.gas_used);
    let Some(header) = &file.header else {
        let (receipts_root, logs_bloom) = (recorded.receipts_root, recorded.logs_bloom);
        return Ok(Expected {
            gas_used,
            receipts_root,
            logs_bloom,
            tx_count,
            block_access_list_hash: None,
            state_root: recorded.state_root,
        });
    };
    let quantity = |name: &str, value: Option<Number<U256>>| {
        let number = |v: U256| u64::try_from(v).map_err(|_| format!("header.{name} is no 64-bit number"));
        given(value).map(number).transpose()
    };
    let env = &file.env;
    same("env.number", "header.number", Some(env.number.0), quantity("number", header.number)?)?;
    same(
        "env.timestamp",
        "header.timestamp",
        Some(env.timestamp.0),
        quantity("timestamp", header.timestamp)?,
    )?;
    same("env.coinbase", "header.miner", Some(env.coinbase), header.miner)?;
    same("env.gas_limit", "header.gasLimit", Some(env.gas_limit.0), quantity("gasLimit", header.gas_limit)?)?;
    let base_fee = quantity("baseFeePerGas", header.base_fee_per_gas)?;
    same("env.base_fee_per_gas", "header.baseFeePerGas", Some(env.base_fee_per_gas.0), base_fee)?;
    let excess = quantity("excessBlobGas", header.excess_blob_gas)?;
    same("env.excess_blob_gas", "header.excessBlobGas", given(env.excess_blob_gas), excess)?;
    let slot = quantity("slotNumber", header.slot_number)?;
    same("env.slot_number", "header.slotNumber", given(env.slot_number), slot)?;
    let gas = quantity("gasUsed", header.gas_used)?;
    // Before Byzantium receipts hold state roots, which no file has.
    let root = spec.is_enabled_in(SpecId::BYZANTIUM).then_some(header.receipts_root);
    Ok(Expected {
        gas_used: same("expected.gas_used", "header.gasUsed", gas_used, gas)?,
        receipts_root: same("expected.receipts_root", "header.receiptsRoot", recorded.receipts_root, root)?,
        logs_bloom: same("expected.logs_bloom", "header.logsBloom", recorded.logs_bloom, header.logs_bloom)?,
        tx_count,
        block_access_list_hash: header.block_access_list_hash,
        state_root: same(
            "expected.state_root",
            "header.stateRoot",
            recorded.state_root,
            Some(header.state_root),
        )?,
    })
}

/// Either of two values, which must be equal if both are present.
fn same<T: PartialEq + std::fmt::Display>(
    name: &str,
    of_header: &str,
    given: Option<T>,
    header: Option<T>,
) -> Result<Option<T>, String> {
    match (given, header) {
        (Some(given), Some(header)) if given != header => {
            Err(format!("{name} is {given} but {of_header} is {header}"))
        }
        (given, header) => Ok(header.or(given)),
    }
}

/// The forks by their names in files, earliest first.
const SPECS: [(&str, SpecId); 14] = [
    ("FRONTIER", SpecId::FRONTIER),
    ("HOMESTEAD", SpecId::HOMESTEAD),
    ("TANGERINE", SpecId::TANGERINE),
    ("SPURIOUS_DRAGON", SpecId::SPURIOUS_DRAGON),
    ("BYZANTIUM", SpecId::BYZANTIUM),
    ("PETERSBURG", SpecId::PETERSBURG),
    ("ISTANBUL", SpecId::ISTANBUL),
    ("BERLIN", SpecId::BERLIN),
    ("LONDON", SpecId::LONDON),
    ("MERGE", SpecId::MERGE),
    ("SHANGHAI", SpecId::SHANGHAI),
    ("CANCUN", SpecId::CANCUN),
    ("PRAGUE", SpecId::PRAGUE),
    ("OSAKA", SpecId::OSAKA),
];

/// Their names.
pub(super) const FORKS: [&str; SPECS.len()] = {
    let (mut names, mut at) = ([""; SPECS.len()], 0);
    while at < names.len() {
        names[at] = SPECS[at].0;
        at += 1;
    }
    names
};

/// Rules that are not final.
const DRAFTS: [(&str, SpecId); 1] = [("AMSTERDAM", SpecId::AMSTERDAM)];

/// `SPURIOUS_DRAGON`, `SpuriousDragon` and `spurious dragon` are the same.
fn spec(name: &str) -> Option<SpecId> {
    let letters = |name: &str| -> String {
        name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_uppercase).collect()
    };
    let wanted = letters(name);
    SPECS.iter().chain(&DRAFTS).find(|(known, _)| letters(known) == wanted).map(|(_, spec)| *spec)
}

/// The maximum excess blob gas in a file, in update fractions. The price per blob gas grows e-fold with each: here it is 30
/// ether, and far beyond, computing it would not end.
const EXCESS_BLOB_GAS_MAX_FRACTIONS: u64 = 45;

fn env(env: &Env, spec: SpecId) -> Result<BlockEnv, String> {
    if spec.is_enabled_in(SpecId::AMSTERDAM) && given(env.slot_number).is_none() {
        return Err("env.slot_number is missing; contracts can ask for it since AMSTERDAM".to_owned());
    }
    let update_fraction = match given(env.blob_fee_fraction) {
        Some(fraction) => fraction,
        None if spec.is_enabled_in(SpecId::PRAGUE) => BLOB_BASE_FEE_UPDATE_FRACTION_PRAGUE,
        None => BLOB_BASE_FEE_UPDATE_FRACTION_CANCUN,
    };
    if update_fraction == 0 {
        return Err("blob_fee_fraction is 0, at least 1 is needed".to_owned());
    }
    let most = update_fraction.saturating_mul(EXCESS_BLOB_GAS_MAX_FRACTIONS);
    if let Some(excess) = given(env.excess_blob_gas).filter(|excess| *excess > most) {
        return Err(format!("excess_blob_gas is {excess}, more than {most}"));
    }
    Ok(BlockEnv {
        number: U256::from(env.number.0),
        beneficiary: env.coinbase,
        timestamp: U256::from(env.timestamp.0),
        gas_limit: env.gas_limit.0,
        basefee: env.base_fee_per_gas.0,
        difficulty: env.difficulty.0,
        prevrandao: env.prev_randao.filter(|_| spec.is_enabled_in(SpecId::MERGE)),
        blob_excess_gas_and_price: given(env.excess_blob_gas)
            .map(|excess| BlobExcessGasAndPrice::new(excess, update_fraction)),
        slot_num: given(env.slot_number).unwrap_or(0),
    })
}

fn transaction(tx: Transaction) -> Result<TxEnv, String> {
    let tx_type = tx.tx_type.0;
    if tx_type > 4 {
        return Err(format!("type {tx_type} is not known; known are 0 to 4"));
    }
    let gas_price = match tx_type {
        0 | 1 => given(tx.gas_price).ok_or("gas_price is missing".to_owned())?,
        _ => given(tx.max_fee_per_gas).ok_or("max_fee_per_gas is missing".to_owned())?,
    };
    let access_list = tx.access_list.unwrap_or_default().into_iter();
    let access_list = access_list.map(|entry| AccessListItem {
        address: entry.address,
        storage_keys: entry.storage_keys.into_iter().map(|key| B256::from(key.0)).collect(),
    });
    let authorization_list = tx.authorization_list.unwrap_or_default().into_iter().map(|entry| {
        let (chain_id, address, nonce) = (entry.chain_id.0, entry.address, entry.nonce.0);
        let inner = Authorization { chain_id, address, nonce };
        Either::Left(SignedAuthorization::new_unchecked(inner, entry.y_parity.0, entry.r.0, entry.s.0))
    });
    Ok(TxEnv {
        tx_type,
        caller: tx.from,
        gas_limit: tx.gas_limit.0,
        gas_price,
        kind: tx.to.map_or(TxKind::Create, TxKind::Call),
        value: tx.value.0,
        data: tx.input,
        nonce: tx.nonce.0,
        chain_id: given(tx.chain_id),
        access_list: AccessList(access_list.collect()),
        gas_priority_fee: given(tx.max_priority_fee_per_gas),
        blob_hashes: tx.blob_versioned_hashes.unwrap_or_default(),
        max_fee_per_blob_gas: given(tx.max_fee_per_blob_gas).unwrap_or_default(),
        authorization_list: authorization_list.collect(),
    })
}

fn pre_state(
    spec: SpecId,
    accounts: BTreeMap<Address, Account>,
    codes: BTreeMap<B256, Bytes>,
    block_hashes: BTreeMap<String, B256>,
) -> Result<MemoryState, String> {
    let mut state = MemoryState::new();
    for (hash, code) in &codes {
        let code = bytecode(code);
        let actual_hash = code.hash_slow();
        if actual_hash != *hash {
            return Err(format!("the code listed under {hash} hashes to {actual_hash}"));
        }
        state.insert_code(code);
    }
    for (address, account) in accounts {
        // Tracers list every accessed account. Since the merge there are no empty accounts (EIP-7523).
        if spec.is_enabled_in(SpecId::MERGE) && account.is_empty() {
            continue;
        }
        let mut code_hash = account.code_hash;
        if let Some(code) = &account.code {
            let actual_hash = state.insert_code(bytecode(code));
            if code_hash.is_some_and(|hash| hash != actual_hash) {
                return Err(format!("the code of account {address} hashes to {actual_hash}"));
            }
            code_hash = Some(actual_hash);
        } else if let Some(hash) = code_hash.filter(|hash| *hash != KECCAK_EMPTY && !codes.contains_key(hash))
        {
            return Err(format!("account {address} has code {hash}, which is not listed"));
        }
        let info = AccountInfo {
            balance: given(account.balance).unwrap_or_default(),
            nonce: given(account.nonce).unwrap_or_default(),
            code_hash: code_hash.unwrap_or_default(),
            code: None,
            ..AccountInfo::default()
        };
        state.insert_account(address, info);
        for (slot, value) in account.storage {
            state.insert_storage(address, slot, value.0);
        }
    }
    for (number, hash) in block_hashes {
        let parsed = number.parse().map_err(|_| format!("block number {number:?} is not an integer"))?;
        state.insert_block_hash(parsed, hash);
    }
    Ok(state)
}

/// Code that only looks like a delegation (deployed before EIP-3541) is legacy code.
fn bytecode(code: &Bytes) -> Bytecode {
    Bytecode::new_raw_checked(code.clone()).unwrap_or_else(|_| Bytecode::new_legacy(code.clone()))
}
