//! A block's header, proven by its hash.

use super::json::lenient;
use parallel_evm::B256;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A header's hash and all fields that are hashed, nothing else.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(try_from = "Value")]
pub struct Header {
    /// Files may leave it out; `checked` then computes it.
    pub hash: B256,
    #[serde(flatten)]
    pub fields: alloy_consensus::Header,
}

impl TryFrom<Value> for Header {
    type Error = serde_json::Error;

    fn try_from(json: Value) -> serde_json::Result<Self> {
        Self::parse(&json)
    }
}

impl Header {
    pub fn parse(json: &Value) -> serde_json::Result<Self> {
        // alloy takes the first two as other names of `miner` and `sha3Uncles`, and refuses a header with both names.
        let fields = lenient(json, &["beneficiary", "ommersHash", "transactions"], &[])?;
        Ok(Self { hash: Option::deserialize(&json["hash"])?.unwrap_or_default(), fields })
    }

    /// The header, if it has the hash that it states.
    ///
    /// # Errors
    /// A message with its actual hash.
    pub fn checked(self) -> Result<Self, String> {
        let computed = self.fields.hash_slow();
        if computed == self.hash || self.hash.is_zero() {
            return Ok(Self { hash: computed, ..self });
        }
        Err(format!(
            "the header of block {} hashes to {computed}, not to {} (or has unknown fields)",
            self.fields.number, self.hash
        ))
    }
}
