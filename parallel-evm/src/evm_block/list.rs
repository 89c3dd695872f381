//! Block-level access lists (EIP-7928) in JSON: RLP in hexadecimal as in the Engine API, or objects as
//! `eth_getBlockAccessList` returns them and as the execution specs' fixtures have them.

use super::number::Number;
use crate::BlockAccessList;
use alloy_eip7928::{
    AccountChanges, BalanceChange, BlockAccessIndex, CodeChange, NonceChange, SlotChanges, StorageChange,
};
use revm::primitives::{Address, Bytes, U256};
use serde::Deserialize;
use serde_json::Value;

/// Lists of changes that are empty may be missing or `null`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Account {
    address: Address,
    #[serde(alias = "storageChanges")]
    storage_changes: Option<Vec<Slot>>,
    #[serde(alias = "storageReads")]
    storage_reads: Option<Vec<Number<U256>>>,
    #[serde(alias = "balanceChanges")]
    balance_changes: Option<Vec<Change<Number<U256>>>>,
    #[serde(alias = "nonceChanges")]
    nonce_changes: Option<Vec<Change<Number<u64>>>>,
    #[serde(alias = "codeChanges")]
    code_changes: Option<Vec<Change<Bytes>>>,
}

#[derive(Deserialize)]
struct Slot {
    #[serde(alias = "slot")]
    key: Number<U256>,
    #[serde(alias = "slotChanges")]
    changes: Vec<Change<Number<U256>>>,
}

#[derive(Deserialize)]
struct Change<T> {
    #[serde(alias = "blockAccessIndex", alias = "txIndex")]
    index: Number<u32>,
    #[serde(alias = "code", alias = "postValue", alias = "postBalance", alias = "postNonce")]
    #[serde(alias = "newValue", alias = "newNonce", alias = "newCode")]
    value: T,
}

fn converted<T, C>(changes: Option<Vec<Change<T>>>, new: impl Fn(BlockAccessIndex, T) -> C) -> Vec<C> {
    let changes = changes.into_iter().flatten();
    changes.map(|change| new(BlockAccessIndex::new(change.index.0.into()), change.value)).collect()
}

impl From<Account> for AccountChanges {
    fn from(account: Account) -> Self {
        let slots = account.storage_changes.into_iter().flatten().map(|slot| {
            let changes = converted(Some(slot.changes), |index, value| StorageChange::new(index, value.0));
            SlotChanges::new(slot.key.0, changes)
        });
        Self {
            address: account.address,
            storage_changes: slots.collect(),
            storage_reads: account.storage_reads.into_iter().flatten().map(|key| key.0).collect(),
            balance_changes: converted(account.balance_changes, |index, value| {
                BalanceChange::new(index, value.0)
            }),
            nonce_changes: converted(account.nonce_changes, |index, value| NonceChange::new(index, value.0)),
            code_changes: converted(account.code_changes, CodeChange::new),
        }
    }
}

/// Reads a list in either form. Entries are not sorted: their order is part of what the header's hash covers.
pub(super) fn read(list: &Value) -> Result<BlockAccessList, String> {
    let encoded = match list {
        Value::String(_) => Bytes::deserialize(list).map_err(|error| format!("not hexadecimal: {error}"))?,
        Value::Array(accounts) => {
            let accounts = accounts.iter().enumerate().map(|(at, account)| {
                Account::deserialize(account)
                    .map(Into::into)
                    .map_err(|error| format!("account {at}: {error}"))
            });
            alloy_rlp::encode(accounts.collect::<Result<Vec<AccountChanges>, _>>()?).into()
        }
        _ => return Err("expected RLP in hexadecimal, or a list of accounts".to_owned()),
    };
    BlockAccessList::decode(&encoded).map_err(|fault| fault.to_string())
}
