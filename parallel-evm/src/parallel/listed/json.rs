//! An access list in the JSON form of `eth_getBlockAccessList`.

use super::list::{After, BlockAccessList, in_range};
use revm::primitives::B256;
use serde_json::{Value, json};

fn changes<T>(changes: &[After<T>], key: &str, value: impl Fn(&T) -> String) -> Value {
    changes
        .iter()
        .map(|(index, after)| json!({ "index": format!("{index:#x}"), key: value(after) }))
        .collect()
}

impl BlockAccessList {
    /// The list as `eth_getBlockAccessList` returns it: JSON, on one line.
    pub fn to_json(&self) -> String {
        let accounts = self.accounts.iter().map(|account| {
            let (read, written): (Vec<_>, Vec<_>) =
                self.slots_of(account).iter().partition(|slot| slot.values.is_empty());
            let written = written.iter().map(|slot| {
                let values = changes(in_range(&self.values, &slot.values), "value", |value| B256::from(*value).to_string());
                json!({ "key": B256::from(slot.key), "changes": values })
            });
            json!({
                "address": account.address,
                "storageChanges": written.collect::<Value>(),
                "storageReads": read.iter().map(|slot| B256::from(slot.key)).collect::<Vec<_>>(),
                "balanceChanges": changes(in_range(&self.balances, &account.balances), "value", |wei| format!("{wei:#x}")),
                "nonceChanges": changes(in_range(&self.nonces, &account.nonces), "value", |nonce| format!("{nonce:#x}")),
                "codeChanges": changes(in_range(&self.codes, &account.codes), "code", |code| code.bytes.to_string()),
            })
        });
        accounts.collect::<Value>().to_string()
    }
}
