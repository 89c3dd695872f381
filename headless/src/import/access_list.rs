//! A block's block-level access list (EIP-7928), proven by the hash in its header.

use super::client::Client;
use super::encode::listed;
use super::rpc_error::RpcError;
use alloy_primitives::keccak256;
use alloy_rlp::encode;
use parallel_evm::{Address, B256, Bytes, U256};
use serde::Deserialize;
use serde_json::{Value, json};

/// The first returns RLP, the second JSON.
const METHODS: [&str; 2] = ["debug_getRawBlockAccessList", "eth_getBlockAccessList"];

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct AccountChanges {
    address: Address,
    #[serde(default)]
    storage_changes: Vec<SlotChanges>,
    #[serde(default)]
    storage_reads: Vec<U256>,
    #[serde(default)]
    balance_changes: Vec<Change>,
    #[serde(default)]
    nonce_changes: Vec<Change>,
    #[serde(default)]
    code_changes: Vec<CodeChange>,
}

#[derive(Deserialize)]
struct SlotChanges {
    key: U256,
    changes: Vec<Change>,
}

#[derive(Deserialize)]
struct Change {
    index: U256,
    value: U256,
}

#[derive(Deserialize)]
struct CodeChange {
    index: U256,
    code: Bytes,
}

/// The list in RLP, from `given` or else from the node; or the reason why there is none.
pub fn find(
    client: &Client<'_>,
    given: Option<&Value>,
    number: u64,
    hash: B256,
) -> Result<Result<Bytes, String>, RpcError> {
    let mut found = match given {
        Some(list) => proven(client, list, hash).map_err(|what| format!("the list in the file {what}")),
        None if client.host().is_none() => Err("the file has none".to_owned()),
        None => Err(format!("the node offers none through {}", METHODS.join(" or "))),
    };
    for method in METHODS {
        if found.is_err()
            && let Some(list) = client.shortcut(method, &json!([format!("{number:#x}")]))?
        {
            found = proven(client, &list, hash).map_err(|what| format!("the result of {method} {what}"));
        }
    }
    Ok(found)
}

fn proven(client: &Client<'_>, json: &Value, hash: B256) -> Result<Bytes, String> {
    let encoded = match json {
        Value::String(_) => Bytes::deserialize(json),
        _ => Vec::deserialize(json).map(|accounts| list(&accounts, account).into()),
    };
    let encoded = encoded.map_err(|error| format!("cannot be read: {}", client.legible(error)))?;
    match keccak256(&encoded) {
        found if found == hash => Ok(encoded),
        found => Err(format!("hashes to {found}, not to {hash} as in the header")),
    }
}

fn account(account: &AccountChanges) -> Vec<u8> {
    let pair = |first: U256, second: Vec<u8>| listed(&[encode(first), second].concat());
    let change = |change: &Change| pair(change.index, encode(change.value));
    let fields = [
        encode(account.address),
        list(&account.storage_changes, |slot| pair(slot.key, list(&slot.changes, change))),
        list(&account.storage_reads, |slot| encode(slot)),
        list(&account.balance_changes, change),
        list(&account.nonce_changes, change),
        list(&account.code_changes, |change| pair(change.index, encode(&change.code))),
    ];
    listed(&fields.concat())
}

fn list<T>(items: &[T], encode: impl Fn(&T) -> Vec<u8>) -> Vec<u8> {
    listed(&items.iter().flat_map(encode).collect::<Vec<_>>())
}
