//! Files that hold an execution witness, usually with its block. `docs/extending.md` lists the forms.

use super::client::MAX_ANSWER_BYTES;
use super::secrets::Secrets;
use super::witness::Witness;
use alloy_primitives::U64;
use parallel_evm::text;
use serde::Deserialize;
use serde_json::{Map, Value};
use std::fs::File;
use std::path::Path;

pub struct WitnessFile {
    pub witness: Witness,
    /// The block, as `eth_getBlockByNumber` returns it.
    pub block: Option<Value>,
    pub number: u64,
    pub chain_id: Option<u64>,
    /// The block-level access list, in RLP or JSON.
    pub access_list: Option<Value>,
}

impl WitnessFile {
    /// # Errors
    /// A message that names the file and what is wrong with it.
    pub fn read(path: &Path) -> Result<Self, String> {
        let content = File::open(path).and_then(|file| text::read_bytes(path, file, MAX_ANSWER_BYTES));
        content
            .map_err(|error| format!("cannot read: {error}"))
            .and_then(|content| Self::parse(&content))
            .map_err(|what| format!("{}: {}", path.display(), Secrets::default().legible(&what)))
    }

    fn parse(content: &[u8]) -> Result<Self, String> {
        let text = text::decode(content).map_err(|error| error.to_string())?;
        let json = serde_json::from_str(&text).map_err(|error| format!("not JSON: {error}"))?;
        let mut parts = parts(json)?;
        let mut take = |names: &[&str]| {
            let part = names.iter().find_map(|name| parts.remove(*name));
            part.map(result).transpose().map(|part| part.filter(|part| !part.is_null()))
        };
        let witness = take(&["witness"])?.ok_or(
            "holds no witness; expected the result of debug_executionWitness, alone or under the key `witness`",
        )?;
        let witness = Witness::parse(&witness).map_err(|what| format!("witness: {what}"))?;
        let block = take(&["block", "blocks"])?.map(block).transpose()?;
        let quantity = |name: &str, value: &Value| {
            U64::deserialize(value)
                .map(|number| number.to::<u64>())
                .map_err(|_| format!("{name} is {value}; expected an integer or a 0x hexadecimal string"))
        };
        let number = match &block {
            Some(block) => quantity("the block's number", &block["number"])?,
            None => {
                let parent = witness.headers.values().map(|link| link.number).max();
                parent.ok_or("holds neither a block nor the header of its parent")?.saturating_add(1)
            }
        };
        let chain_id = take(&["chainId", "chain_id"])?.map(|id| quantity("chainId", &id)).transpose()?;
        let access_list = take(&["blockAccessList", "block_access_list"])?;
        Ok(Self { witness, block, number, chain_id, access_list })
    }
}

/// The parts of a file by name. The responses to a batch have no names, and are recognised by their content.
fn parts(json: Value) -> Result<Map<String, Value>, String> {
    let unnamed = match result(json)? {
        Value::Object(named) if !named.contains_key("state") => return Ok(named),
        Value::Array(responses) => responses,
        other => vec![other],
    };
    let mut parts = Map::new();
    for (index, response) in unnamed.into_iter().enumerate() {
        let part = result(response)?;
        let name = match &part {
            Value::Object(object) if object.contains_key("state") => "witness",
            Value::Object(object) if object.contains_key("transactions") => "block",
            Value::String(text) if text.parse::<U64>().is_ok() => "chainId",
            _ => return Err(format!("response {index} is neither a witness, a block nor a chain id")),
        };
        if parts.insert(name.to_owned(), part).is_some() {
            return Err(format!("holds more than one {name}; each block needs its own file"));
        }
    }
    Ok(parts)
}

/// The result of a JSON-RPC response; anything else is returned as it is.
fn result(mut json: Value) -> Result<Value, String> {
    if let Some(error) = json.get("error").filter(|error| !error.is_null()) {
        // Not the error's text: it may quote a key, and without the URL that cannot be hidden.
        let code = error["code"].as_i64().unwrap_or(0);
        return Err(format!("holds a node's error (code {code}) instead of a result"));
    }
    Ok(json.get_mut("result").map(Value::take).unwrap_or(json))
}

/// A block as nodes return it. ethrex-replay writes a list of blocks, each split into `header` and `body`.
fn block(json: Value) -> Result<Value, String> {
    let block = match json {
        Value::Array(mut blocks) if blocks.len() == 1 => blocks.remove(0),
        Value::Array(blocks) => {
            return Err(format!("holds {} blocks; each block needs its own file", blocks.len()));
        }
        block => block,
    };
    Ok(match (&block["header"], &block["body"]) {
        (Value::Object(header), Value::Object(body)) => {
            header.clone().into_iter().chain(body.clone()).collect()
        }
        _ => block,
    })
}
