//! Initial states: a genesis file, Nethermind's chain specification, anvil's state dump, a fork, or the accounts alone, as forge's
//! `vm.dumpState` writes them.

use super::artifacts::json;
use super::columns::has;
use super::{Library, LoadError, TABLE_MAX_BYTES};
use alloy_primitives::{Address, B256, U256, hex};
use flate2::read::GzDecoder;
use serde_json::{Map, Value};
use sim_model::workload::application as forked;
use sim_model::workload::application::AccountPlan;
use std::collections::BTreeMap;
use std::io::Read;

/// The contents of a file.
#[derive(Clone)]
pub(crate) struct StateDump {
    pub accounts: BTreeMap<Address, AccountPlan>,
    pub chain_id: Option<u64>,
    /// The number and the UNIX time of its last block.
    pub block_number: Option<u64>,
    pub timestamp_s: Option<u64>,
    /// The hash of that block, if the accounts are only a part of its state.
    pub forked_from: Option<B256>,
}

impl StateDump {
    pub fn read(library: &Library, name: &str) -> Result<Self, LoadError> {
        library.once(name.to_owned(), || {
            Self::of(&json(library, name)?).map_err(|problem| LoadError::new(format!("`{name}` {problem}")))
        })
    }

    fn of(root: &Value) -> Result<Self, String> {
        // `anvil_dumpState` returns gzip in hexadecimal.
        let unpacked = root.get("result").unwrap_or(root).as_str().map(unpack).transpose()?;
        let root = unpacked.as_ref().unwrap_or(root);
        // Genesis files write 0 where they have no value.
        let number = |field: &str, value: Option<&Value>| {
            let parsed = |value: &Value| {
                value.as_u64().or_else(|| value.as_str()?.parse::<U256>().ok()?.try_into().ok())
            };
            let number = value
                .filter(|value| !value.is_null())
                .map(|value| parsed(value).ok_or_else(|| format!("has an invalid `{field}`")));
            number.transpose().map(|number| number.filter(|number| *number > 0))
        };
        let of_block = |field: &str| {
            number(field, root["block"].get(field).or(root["genesis"].get(field)).or(root.get(field)))
        };
        // Nethermind ignores case, and its chain id defaults to the network's.
        let param = |name: &str| {
            let mut params = root["params"].as_object()?.iter();
            params
                .find(|(key, value)| key.eq_ignore_ascii_case(name) && !value.is_null())
                .map(|(_, value)| value)
        };
        // anvil names its chain only in the transactions of its blocks.
        let chain_id = root["config"].get("chainId").or_else(|| nested(&root["blocks"], "chainId"));
        let chain_id = chain_id.or_else(|| param("chainId")).or_else(|| param("networkId"));
        let hash = || {
            root["block"]["hash"].as_str().and_then(|hash| hash.parse().ok()).ok_or("has an invalid `hash`")
        };
        let is_other_fork =
            |format: &&str| format.starts_with("lightcone-fork/") && *format != forked::FORMAT;
        if let Some(format) = root["format"].as_str().filter(is_other_fork) {
            return Err(format!("has the format `{format}`; this program reads `{}`", forked::FORMAT));
        }
        Ok(Self {
            accounts: accounts(root)?,
            chain_id: number("chainId", chain_id)?,
            block_number: of_block("number")?,
            timestamp_s: of_block("timestamp")?,
            forked_from: (root["format"] == forked::FORMAT).then(hash).transpose()?,
        })
    }
}

/// The first value of a key at any depth.
fn nested<'v>(value: &'v Value, key: &str) -> Option<&'v Value> {
    match value {
        Value::Array(items) => items.iter().find_map(|item| nested(item, key)),
        Value::Object(fields) => {
            fields.get(key).or_else(|| fields.values().find_map(|field| nested(field, key)))
        }
        _ => None,
    }
}

fn accounts(root: &Value) -> Result<BTreeMap<Address, AccountPlan>, String> {
    let listed = root.get("alloc").or(root.get("accounts")).unwrap_or(root).as_object();
    let not_a_state = || "is not a genesis file or state dump: it has no `alloc` or `accounts`".to_owned();
    let entry = |(key, value): (&String, &Value)| {
        let address: Address = key.parse().map_err(|_| match listed == root.as_object() {
            true => not_a_state(),
            false => format!("has `{key}` in place of an address"),
        })?;
        // A chain specification can also give an account by its `constructor`.
        let is_unread = |field: &&String| !has("balance nonce code storage builtin", field);
        let mut fields =
            value.as_object().filter(|_| root.get("params").is_some()).into_iter().flat_map(Map::keys);
        if let Some(field) = fields.find(is_unread) {
            return Err(format!(
                "has `{field}` in the account {address}, which is not supported; give its `code` and `storage`"
            ));
        }
        Ok((
            address,
            account(value).map_err(|field| format!("has an invalid `{field}` in the account {address}"))?,
        ))
    };
    // A precompile without a balance is no account.
    let is_account =
        |(_, value): &(&String, &Value)| value["builtin"].is_null() || !value["balance"].is_null();
    listed.ok_or_else(not_a_state)?.iter().filter(is_account).map(entry).collect()
}

fn unpack(text: &str) -> Result<Value, String> {
    let damaged = || "holds a text that is not a compressed state dump of at most 64 MiB".to_owned();
    let packed = hex::decode(text).map_err(|_| damaged())?;
    serde_json::from_reader(GzDecoder::new(packed.as_slice()).take(TABLE_MAX_BYTES)).map_err(|_| damaged())
}

/// The error is the name of the invalid field.
fn account(value: &Value) -> Result<AccountPlan, &'static str> {
    let fields = value.as_object().ok_or("entry")?;
    let given = |field: &str| fields.get(field).filter(|value| !value.is_null());
    let number = |field: &'static str| match given(field) {
        None => Ok(U256::ZERO),
        Some(Value::String(text)) => text.parse().map_err(|_| field),
        Some(other) => other.as_u64().map(U256::from).ok_or(field),
    };
    let word = |text: &str| U256::from_str_radix(text.strip_prefix("0x").unwrap_or(text), 16).ok();
    let slot =
        |(key, value): (&String, &Value)| word(key).zip(value.as_str().and_then(word)).ok_or("storage");
    let storage = given("storage").map(|slots| slots.as_object().ok_or("storage")).transpose()?;
    let code = given("code").map(|code| code.as_str().and_then(|text| hex::decode(text).ok()).ok_or("code"));
    Ok(AccountPlan {
        balance: number("balance")?,
        nonce: number("nonce")?.try_into().map_err(|_| "nonce")?,
        code: code.transpose()?.unwrap_or_default().into(),
        storage: storage.into_iter().flatten().map(slot).collect::<Result<_, _>>()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_chain_specification_gives_its_chain_id_time_and_accounts() {
        let [precompile, funded, contract] = [1, 2, 9].map(Address::with_last_byte);
        let mut file = json!({ "params": { "networkID": "0x88bb0" }, "genesis": { "timestamp": "0x67d80ec0" }, "accounts": {
            precompile.to_string(): { "builtin": { "name": "ecrecover" } },
            funded.to_string(): { "builtin": { "name": "sha256" }, "balance": "1" },
            contract.to_string(): { "code": "0x00" },
        } });
        let dump = StateDump::of(&file).expect("a state");
        assert_eq!((dump.chain_id, dump.timestamp_s), (Some(560_048), Some(1_742_212_800)));
        assert_eq!(Vec::from_iter(dump.accounts.into_keys()), [funded, contract]);
        file["params"]["chainID"] = json!(5);
        assert_eq!(StateDump::of(&file).map(|dump| dump.chain_id), Ok(Some(5)));
        file["accounts"][contract.to_string()]["constructor"] = json!("0x00");
        assert!(StateDump::of(&file).is_err_and(|problem| problem.contains("`constructor`")));
    }
}
