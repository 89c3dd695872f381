//! What a block holds besides its transactions, as far as its header proves it: withdrawals by their root, uncles by
//! the hash of their headers, and the size, which follows from all of it. What is not proven is left out.

use super::client::Client;
use super::transaction::Envelope;
use super::{ImportError, inconsistent};
use alloy_consensus::proofs::{calculate_ommers_root, calculate_withdrawals_root};
use alloy_consensus::{Block, BlockBody, Header};
use alloy_eips::eip4895::Withdrawal;
use parallel_evm::B256;
use serde::Deserialize;
use serde_json::{Value, json};

/// The maximum number of uncles in a block.
const UNCLES_MAX: usize = 2;

/// Each part is none if the node does not return enough to prove it.
pub struct Body {
    pub withdrawals: Option<Vec<Withdrawal>>,
    pub uncles: Option<Vec<Header>>,
    /// The block's encoding, bytes.
    pub size_bytes: Option<usize>,
}

impl Body {
    /// Checks the node's response `raw` against the header.
    ///
    /// # Errors
    /// It contradicts the header.
    pub fn prove(
        client: &Client<'_>,
        raw: &Value,
        header: &Header,
        transactions: Vec<Envelope>,
    ) -> Result<Self, ImportError> {
        let withdrawals = withdrawals(told(client, raw, "withdrawals")?, header)?;
        let uncles = uncles(client, told(client, raw, "uncles")?, header)?;
        let size_bytes = withdrawals.clone().zip(uncles.clone()).map(|(withdrawals, ommers)| {
            let withdrawals = header.withdrawals_root.map(|_| withdrawals.into());
            Block::rlp_length_for(header, &BlockBody { transactions, ommers, withdrawals })
        });
        Ok(Self { withdrawals, uncles, size_bytes })
    }
}

fn told<T: serde::de::DeserializeOwned>(
    client: &Client<'_>,
    raw: &Value,
    name: &str,
) -> Result<Option<Vec<T>>, ImportError> {
    Option::deserialize(&raw[name])
        .map_err(|error| ImportError::Malformed(format!("{name}: {}", client.legible(error))))
}

fn withdrawals(
    told: Option<Vec<Withdrawal>>,
    header: &Header,
) -> Result<Option<Vec<Withdrawal>>, ImportError> {
    let Some(root) = header.withdrawals_root else {
        return match told {
            Some(list) if !list.is_empty() => {
                Err(inconsistent("the block has withdrawals, but its header has no withdrawals root"))
            }
            _ => Ok(Some(Vec::new())),
        };
    };
    let Some(list) = told else { return Ok(None) };
    let computed = calculate_withdrawals_root(&list);
    if computed != root {
        return Err(inconsistent(format!(
            "the withdrawals' root is {computed}, not {root} as in the header"
        )));
    }
    Ok(Some(list))
}

fn uncles(
    client: &Client<'_>,
    told: Option<Vec<B256>>,
    header: &Header,
) -> Result<Option<Vec<Header>>, ImportError> {
    let has_none = header.ommers_hash_is_empty();
    let Some(hashes) = told else { return Ok(has_none.then(Default::default)) };
    if hashes.is_empty() != has_none || hashes.len() > UNCLES_MAX {
        return Err(inconsistent(format!(
            "it reports {} uncles, which cannot hash to {} as in the header",
            hashes.len(),
            header.ommers_hash
        )));
    }
    let mut headers = Vec::new();
    for (index, hash) in hashes.iter().enumerate() {
        let params = json!([format!("{:#x}", header.number), format!("{index:#x}")]);
        let uncle = client.offered::<super::header::Header>("eth_getUncleByBlockNumberAndIndex", &params)?;
        let Some(uncle) = uncle else { return Ok(None) };
        let uncle = uncle.checked().map_err(inconsistent)?;
        if uncle.hash != *hash {
            return Err(inconsistent(format!("uncle {index} has hash {}, not {hash}", uncle.hash)));
        }
        headers.push(uncle.fields);
    }
    let computed = calculate_ommers_root(&headers);
    if computed != header.ommers_hash {
        return Err(inconsistent(format!(
            "the uncles hash to {computed}, not to {} as in the header",
            header.ommers_hash
        )));
    }
    Ok(Some(headers))
}
