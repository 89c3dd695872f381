//! A block as nodes return it, and as block files hold it.

use super::body::Body;
use super::client::Client;
use super::forks::{Rules, has_state_roots_in_receipts};
use super::header::Header;
use super::transaction::{Transaction, type_of};
use super::{ImportError, inconsistent};
use alloy_consensus::Transaction as _;
use alloy_consensus::proofs::calculate_transaction_root;
use parallel_evm::B256;
use serde_json::{Value, json};

/// A block with its transactions and exactly those other parts that its header's hash proves.
pub struct RpcBlock {
    pub hash: B256,
    pub header: alloy_consensus::Header,
    transactions: Vec<Transaction>,
    pub body: Body,
}

impl RpcBlock {
    /// Fetches a block and checks all that does not need its state.
    pub fn fetch(client: &Client<'_>, number: u64) -> Result<Self, ImportError> {
        refuse_genesis(number)?;
        let raw = client.get("eth_getBlockByNumber", &json!([format!("{number:#x}"), true]))?;
        Self::parse(client, &raw, number)
    }

    /// Reads a result of `eth_getBlockByNumber` and checks all that does not need its state.
    pub fn parse(client: &Client<'_>, raw: &Value, number: u64) -> Result<Self, ImportError> {
        refuse_genesis(number)?;
        refuse_rollups(raw, number)?;
        let malformed = |part: &str, error: serde_json::Error| {
            ImportError::Malformed(format!("{part}: {}", client.legible(error)))
        };
        let header = Header::parse(raw).map_err(|error| malformed("header", error))?;
        let Some(listed) = raw["transactions"].as_array().filter(|list| !list.iter().any(Value::is_string))
        else {
            let what =
                "it lacks the full transactions, for which eth_getBlockByNumber needs the parameter `true`";
            return Err(ImportError::Malformed(what.to_owned()));
        };
        let transaction = |(index, tx): (usize, &Value)| {
            Transaction::parse(tx).map_err(|error| malformed(&format!("transaction {index}"), error))
        };
        let mut transactions = listed.iter().enumerate().map(transaction).collect::<Result<Vec<_>, _>>()?;
        if header.fields.number != number {
            return Err(inconsistent(format!(
                "asked for block {number}, but received block {}",
                header.fields.number
            )));
        }
        let Header { hash, fields: header } = header.checked().map_err(inconsistent)?;
        for (index, tx) in transactions.iter_mut().enumerate() {
            tx.check().map_err(|what| inconsistent(format!("transaction {index} {what}")))?;
        }
        let envelopes: Vec<_> = transactions.iter().map(|tx| tx.envelope.clone()).collect();
        let root = calculate_transaction_root(&envelopes);
        if root != header.transactions_root {
            return Err(inconsistent(format!(
                "the transactions' root is {root}, not {} as in the header",
                header.transactions_root
            )));
        }
        let body = Body::prove(client, raw, &header, envelopes)?;
        Ok(Self { hash, header, transactions, body })
    }

    /// The hash of the first transaction that carries blobs.
    pub fn first_with_blobs(&self) -> Option<B256> {
        self.transactions.iter().find(|tx| tx.envelope.is_eip4844()).map(|tx| *tx.envelope.tx_hash())
    }

    /// The chain for which the transactions are signed, if one of them names it.
    pub fn signed_chain_id(&self) -> Option<u64> {
        self.transactions.iter().find_map(|tx| tx.envelope.chain_id())
    }

    pub fn number_hex(&self) -> String {
        format!("{:#x}", self.header.number)
    }

    /// The block file, still without state.
    pub fn to_file(&self, chain_id: u64, rules: &Rules, origin: &str) -> Result<Value, ImportError> {
        let head = &self.header;
        let transactions =
            self.transactions.iter().map(Transaction::to_file).collect::<Result<Vec<_>, _>>()?;
        let mut file = json!({
            "schema": "evm-block/1",
            "chain_id": chain_id,
            "source": format!("block {} of chain {chain_id}, from {origin}", head.number),
            "spec": rules.spec,
            "header": Header { hash: self.hash, fields: head.clone() },
            "env": {
                "number": head.number,
                "timestamp": head.timestamp,
                "coinbase": head.beneficiary,
                "gas_limit": head.gas_limit,
                "base_fee_per_gas": head.base_fee_per_gas.unwrap_or_default(),
                "difficulty": head.difficulty,
                "prev_randao": head.mix_hash,
                "excess_blob_gas": head.excess_blob_gas,
                "blob_fee_fraction": rules.blob_fee_fraction,
            },
            "block_size_bytes": self.body.size_bytes,
            "block_hashes": {},
            "transactions": transactions,
            "pre_state": {},
            "codes": {},
            "expected": {
                "gas_used": head.gas_used,
                "receipts_root": (!has_state_roots_in_receipts(&rules.spec)).then_some(head.receipts_root),
                "logs_bloom": head.logs_bloom,
                "tx_count": self.transactions.len(),
            },
        });
        if let Some(slot) = head.slot_number {
            file["env"]["slot_number"] = json!(slot);
        }
        if let Some(uncles) = &self.body.uncles {
            file["uncles"] = uncles.iter().map(|uncle| json!(uncle.hash_slow())).collect();
        }
        if let Some(withdrawals) = &self.body.withdrawals {
            file["withdrawals"] = json!(withdrawals);
        }
        Ok(file)
    }
}

fn refuse_genesis(number: u64) -> Result<(), ImportError> {
    match number {
        0 => Err(ImportError::Usage("block 0 has no parent: there is nothing to execute".to_owned())),
        _ => Ok(()),
    }
}

/// Refuses the unsigned transaction types of rollups by name, before their missing fields cause a vaguer message.
fn refuse_rollups(raw: &Value, number: u64) -> Result<(), ImportError> {
    for (index, tx) in raw["transactions"].as_array().into_iter().flatten().enumerate() {
        let tx_type = type_of(tx).unwrap_or_default();
        let (name, chains) = match tx_type {
            0x7e => ("an OP-stack deposit", "OP-stack"),
            0x64 => ("an Arbitrum deposit", "Arbitrum"),
            0x65 => ("an Arbitrum unsigned transaction", "Arbitrum"),
            0x66 => ("an Arbitrum contract transaction", "Arbitrum"),
            0x68 => ("an Arbitrum retry", "Arbitrum"),
            0x69 => ("an Arbitrum retryable submission", "Arbitrum"),
            0x6a => ("an Arbitrum internal transaction", "Arbitrum"),
            0x78 => ("an Arbitrum legacy transaction", "Arbitrum"),
            _ => continue,
        };
        return Err(ImportError::Usage(format!(
            "block {number}: transaction {index} is {name} (type {tx_type:#x}); {chains} chains are not supported, \
             because their execution rules differ from Ethereum's"
        )));
    }
    Ok(())
}
