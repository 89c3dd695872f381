//! Foundry's broadcast files, `broadcast/SCRIPT/CHAIN/run-latest.json`: the transactions that a script has sent.

use super::artifacts::json;
use super::{Library, LoadError};
use alloy_eips::eip7702;
use alloy_primitives::{Address, Bytes, U64, U256};
use k256::ecdsa::{RecoveryId, Signature, VerifyingKey};
use serde::Deserialize;
use sim_model::workload::application::SentPlan;
use std::path::Path;

/// Timestamps above this are in milliseconds, as newer versions of Foundry write them.
const SECONDS_MAX: u64 = 100_000_000_000;

/// The contents of a broadcast file.
pub(crate) struct Broadcast {
    pub chain_id: u64,
    /// When the script ran, UNIX time, s.
    pub timestamp_s: Option<u64>,
    /// The last block with one of its transactions.
    pub block_number: Option<u64>,
    pub transactions: Vec<SentPlan>,
    /// The contracts that it has created, by the stems of their artifacts, such as `Token` or `Token.0.8.26`.
    pub contracts: Vec<(String, Address)>,
}

#[derive(Deserialize)]
struct File {
    transactions: Vec<Entry>,
    chain: u64,
    timestamp: Option<u64>,
    #[serde(default)]
    receipts: Vec<Receipt>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Receipt {
    block_number: Option<U64>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Entry {
    transaction_type: String,
    contract_name: Option<String>,
    contract_address: Option<Address>,
    function: Option<String>,
    transaction: Sent,
    #[serde(default)]
    additional_contracts: Vec<Additional>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Additional {
    contract_name: Option<String>,
    address: Address,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Sent {
    from: Address,
    to: Option<Address>,
    value: Option<U256>,
    input: Option<Bytes>,
    /// The name of `input` in older versions.
    data: Option<Bytes>,
    nonce: U64,
    authorization_list: Option<Vec<Authorization>>,
}

/// An account's consent to be delegated to `address` (EIP-7702).
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Authorization {
    chain_id: U256,
    address: Address,
    nonce: U64,
    #[serde(alias = "v")]
    y_parity: U64,
    r: U256,
    s: U256,
}

impl Authorization {
    /// The account that signed it, if it is valid on this chain.
    fn authority(&self, chain: u64) -> Option<Address> {
        let Self { chain_id, address, nonce, y_parity, r, s } = *self;
        let hash = eip7702::Authorization { chain_id, address, nonce: nonce.to() }.signature_hash();
        let signature = Signature::from_scalars(r.to_be_bytes::<32>(), s.to_be_bytes::<32>()).ok()?;
        let parity = RecoveryId::new(Some(y_parity.to::<u64>()).filter(|parity| *parity <= 1)? == 1, false);
        let key = VerifyingKey::recover_from_prehash(hash.as_slice(), &signature, parity).ok()?;
        let account = Address::from_raw_public_key(&key.to_encoded_point(false).as_bytes()[1..]);
        (chain_id.is_zero() || chain_id == U256::from(chain)).then_some(account)
    }
}

impl Broadcast {
    pub fn read(library: &Library, name: &str) -> Result<Self, LoadError> {
        let root = json(library, name)?;
        if root.get("deployments").is_some() {
            return Err(LoadError::new(format!("`{name}` is a broadcast to several chains"))
                .help("name the file of one chain"));
        }
        let file = File::deserialize(root).map_err(|error| {
            LoadError::new(format!("`{name}` is not a broadcast file of Foundry: {error}"))
                .help("name `broadcast/SCRIPT/CHAIN/run-latest.json`")
        })?;
        let (mut transactions, mut contracts) = (Vec::new(), Vec::new());
        for (number, entry) in file.transactions.into_iter().enumerate() {
            let Sent { from, to, value, input, data, nonce, authorization_list } = entry.transaction;
            // A sender's nonce has risen by the time that its own authorisation is checked.
            let delegated = |authorization: &Authorization| {
                let account = authorization
                    .authority(file.chain)
                    .filter(|account| *account != from || authorization.nonce > nonce)?;
                Some((account, authorization.address))
            };
            let delegations = authorization_list.iter().flatten().map(delegated).collect::<Option<_>>().ok_or_else(|| {
                LoadError::new(format!(
                    "`{name}`: an authorisation (EIP-7702) of transaction {number} has an invalid signature or nonce, or is for another chain"
                ))
            })?;
            let name = entry
                .function
                .or(entry.contract_name.clone())
                .unwrap_or_else(|| entry.transaction_type.to_lowercase());
            let (value, input) = (value.unwrap_or_default(), input.or(data).unwrap_or_default());
            transactions.push(SentPlan { name, from, to, nonce: nonce.to(), value, input, delegations });
            let created =
                entry.contract_name.zip(entry.contract_address).filter(|_| entry.transaction_type != "CALL");
            let further = entry
                .additional_contracts
                .into_iter()
                .filter_map(|contract| Some((contract.contract_name?, contract.address)));
            contracts.extend(created.into_iter().chain(further).filter(|(name, _)| !name.is_empty()));
        }
        let timestamp_s = file.timestamp.map(|time| if time > SECONDS_MAX { time / 1_000 } else { time });
        let block_number = file.receipts.iter().filter_map(|receipt| Some(receipt.block_number?.to())).max();
        Ok(Self { chain_id: file.chain, timestamp_s, block_number, transactions, contracts })
    }
}

/// The artifact of a contract in the folder `out` of the project that a broadcast file belongs to, if exactly one has its name.
pub(crate) fn artifact_beside(library: &Library, broadcast: &str, contract: &str) -> Option<String> {
    let project = Path::new(broadcast).ancestors().find(|folder| folder.ends_with("broadcast"))?.parent()?;
    let (out, file) = (project.join("out"), format!("{contract}.json"));
    let folders = std::fs::read_dir(library.expand(out.to_str()?).ok()?).ok()?.flatten();
    let mut candidates = folders.filter(|folder| folder.path().join(&file).is_file());
    let only = candidates.next().filter(|_| candidates.next().is_none())?;
    out.join(only.file_name()).join(&file).to_str().map(str::to_owned)
}
