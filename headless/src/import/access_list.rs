//! A block's block-level access list (EIP-7928), proven by the hash in its header.

use super::client::Client;
use super::json::lenient;
use super::rpc_error::RpcError;
use alloy_eips::eip7928::AccountChanges;
use alloy_primitives::keccak256;
use parallel_evm::{B256, Bytes};
use serde::Deserialize;
use serde_json::{Value, json};

/// The first returns RLP, the second JSON.
const METHODS: [&str; 2] = ["debug_getRawBlockAccessList", "eth_getBlockAccessList"];

/// The lists of an account, which a node may omit if they are empty.
const LISTS: [&str; 5] = ["storageChanges", "storageReads", "balanceChanges", "nonceChanges", "codeChanges"];

/// The list in RLP, from `given` or else from the node; or the reason why there is none.
pub fn find(
    client: &Client<'_>,
    given: Option<&Value>,
    number: u64,
    hash: B256,
) -> Result<Result<Bytes, String>, RpcError> {
    let mut verified = match given {
        Some(list) => proven(client, list, hash).map_err(|what| format!("the list in the file {what}")),
        None if client.host().is_none() => Err("the file has none".to_owned()),
        None => Err(format!("the node offers none through {}", METHODS.join(" or "))),
    };
    for method in METHODS {
        if verified.is_err()
            && let Some(list) = client.shortcut(method, &json!([format!("{number:#x}")]))?
        {
            verified = proven(client, &list, hash).map_err(|what| format!("the result of {method} {what}"));
        }
    }
    Ok(verified)
}

fn proven(client: &Client<'_>, json: &Value, hash: B256) -> Result<Bytes, String> {
    let encoded = match json {
        Value::Array(accounts) => {
            let accounts = accounts.iter().map(|account| lenient::<AccountChanges>(account, &[], &LISTS));
            accounts.collect::<Result<Vec<_>, _>>().map(|accounts| alloy_rlp::encode(accounts).into())
        }
        _ => Bytes::deserialize(json),
    };
    let encoded = encoded.map_err(|error| format!("cannot be read: {}", client.legible(error)))?;
    match keccak256(&encoded) {
        computed if computed == hash => Ok(encoded),
        computed => Err(format!("hashes to {computed}, not to {hash} as in the header")),
    }
}
