//! Builds `evm-block/1` files from a node's JSON-RPC methods, or from execution witnesses.
//!
//! The block is executed over a state that fetches what the execution reads, as of the parent block: from a witness,
//! else from the prestate tracer, else with ordinary calls in batches. The source is believed only as far as it proves
//! itself. The header must hash to the block's hash, the transactions, withdrawals, uncles and access list to the
//! hashes in the header, and each ancestor to the hash that its child names. Senders are recovered, codes are filed
//! under hashes computed here, and sizes are measured here. Gas, logs and receipts must match the header. Accounts and
//! slots must lead to the parent's state root; where there are no proofs, a wrong balance that makes no difference to
//! the header stays unnoticed.
//!
//! **Left out**: all other fields of a block or transaction, and parts of the body that cannot be proven. Rewards,
//! the effects of withdrawals, system calls at the end of a block and the state root are included only on request.

mod access_list;
mod batch;
mod block;
mod body;
mod client;
mod fork;
mod forks;
mod header;
mod headers;
mod json;
mod prefetch;
mod proof;
mod retry_after;
mod root;
mod rpc_error;
mod secrets;
mod state;
mod system;
mod transaction;
mod witness;
mod witness_file;

pub use client::{Activity, Patience};
pub use fork::Fork;
pub use forks::AMSTERDAM;
pub use witness_file::WitnessFile;

use block::RpcBlock;
use client::Client;
use flate2::{Compression, write::GzEncoder};
use forks::Rules;
use header::Header;
use headers::Headers;
use parallel_evm::evm_block::{self, BlockFileError, LoadedBlock, Mismatch};
use parallel_evm::{BlockOutput, ExecuteError, Executor};
use proof::Prover;
use rpc_error::{Cause, RpcError};
use serde_json::{Value, json};
use sim_model::kernel::{Durability, write_atomically};
use state::{Proof, RemoteState};
use std::io::Write;
use std::path::Path;
use witness::Witness;

/// How the `source` of a file ends.
const PROVEN: &str = "; pre-state proven against the state root before it";
const UNPROVEN: &str = "; pre-state as the node told it, not proven";

/// Where blocks come from, and what is known beforehand.
pub struct Source<'a> {
    /// Address of the node; witness files need none.
    pub rpc: Option<&'a str>,
    /// The rules of a chain other than Ethereum mainnet, as block files spell them.
    pub fork: Option<&'a str>,
    /// The update fraction of the blob base fee, if not the fork's own.
    pub blob_fee_fraction: Option<u64>,
    /// Whether a block is written even if its proofs fail.
    pub allow_unproven: bool,
    /// Whether a file gets what is needed to compute its state root.
    pub state_root: bool,
    /// The most calls in one request, at least 1.
    pub batch_size: usize,
    pub patience: Patience,
    /// Is notified of each request and pause.
    pub watch: &'a (dyn Fn(Activity) + Sync),
}

/// What was imported.
#[derive(Debug)]
pub struct Imported {
    pub transactions: usize,
    pub gas_used: u64,
    pub accounts: usize,
    pub slots: usize,
    /// HTTP requests; a batch counts once.
    pub requests: u64,
    /// Whether all of the state is proven against the parent's state root.
    pub proven: bool,
    /// What is unproven or left out, and why.
    pub warnings: Vec<String>,
}

/// Why a block cannot be imported.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// The request is invalid or unsupported.
    #[error("{0}")]
    Usage(String),
    /// The node does not answer, or answers incorrectly.
    #[error(transparent)]
    Rpc(#[from] RpcError),
    /// The block lacks or mistypes a field.
    #[error("the block is malformed: {0}")]
    Malformed(String),
    /// The node's answers contradict each other.
    #[error("the node contradicts itself: {0}")]
    Inconsistent(String),
    /// A proof contradicts the header.
    #[error("{0}; --allow-unproven imports the block without proofs")]
    Proof(String),
    /// The witness lacks something, and there is no node.
    #[error("the witness lacks {0}; with --rpc, a node supplies what is missing")]
    Incomplete(String),
    /// The state root was requested, but is unavailable.
    #[error("the state root cannot be verified: {0}; without --state-root, the block is imported without it")]
    Root(String),
    /// The block cannot be executed over the state the node gives.
    #[error("the block cannot be executed over its pre-state: {0}")]
    Execution(#[from] ExecuteError),
    /// The execution does not match the header.
    #[error("the execution does not yield the header: {0}")]
    Header(#[from] Mismatch),
    /// The result is not a valid block file.
    #[error(transparent)]
    File(#[from] BlockFileError),
    /// The file cannot be written.
    #[error("cannot write: {0}")]
    Write(#[from] std::io::Error),
}

impl ImportError {
    /// Whether there is no point in asking the node for other blocks.
    pub const fn ends_import(&self) -> bool {
        matches!(self, Self::Rpc(error) if error.cause.ends_import())
    }
}

fn inconsistent(what: impl Into<String>) -> ImportError {
    ImportError::Inconsistent(what.into())
}

/// Imports blocks one after the other, and remembers what the node offers.
pub struct Importer<'a> {
    source: Source<'a>,
    client: Client<'a>,
    prover: Prover,
    chain_id: Option<u64>,
}

impl<'a> Importer<'a> {
    /// Sends no request yet.
    ///
    /// # Errors
    /// The address is not a URL.
    pub fn new(source: Source<'a>) -> Result<Self, ImportError> {
        let client = Client::new(source.rpc, source.patience, source.batch_size, source.watch)?;
        Ok(Self { source, client, prover: Prover::new(), chain_id: None })
    }

    /// The number of the node's newest block.
    ///
    /// # Errors
    /// The node does not answer.
    pub fn latest(&self) -> Result<u64, ImportError> {
        Ok(self.client.quantity("eth_blockNumber")?)
    }

    /// Checks that an existing file is a finished import of this block, and returns whether its state is proven.
    ///
    /// # Errors
    /// [`ImportError::Usage`] if it is not; or the node fails.
    pub fn check_existing(
        &self,
        number: u64,
        given: Option<&WitnessFile>,
        path: &Path,
    ) -> Result<bool, ImportError> {
        let refused = |why: &str| {
            ImportError::Usage(format!("{}: exists already, not replaced: {why}", path.display()))
        };
        let loaded = evm_block::read(path).map_err(|_| refused("it is not a valid block file"))?;
        let output = serial().execute(&loaded.block, &loaded.pre_state);
        verify(&loaded, output.clone()).map_err(|_| refused("its execution does not match its header"))?;
        if self.source.state_root {
            let root = output.ok().and_then(|output| loaded.state_trie(&output).ok()??.root().ok());
            if root.is_none() || root != loaded.expected.state_root {
                return Err(refused(
                    "it lacks what is needed for its state root; delete it to import the block again",
                ));
            }
        }
        // After a reorganisation, or on a restarted development chain, a number names another block.
        let hash = match given.and_then(|file| file.block.as_ref()) {
            Some(raw) => RpcBlock::parse(&self.client, raw, number)?.hash,
            None => {
                let header: Header =
                    self.client.get("eth_getBlockByNumber", &json!([format!("{number:#x}"), false]))?;
                header.checked().map_err(inconsistent)?.hash
            }
        };
        if loaded.header.map(|header| header.hash) != Some(hash) {
            return Err(refused("it holds a different block"));
        }
        let spec = format!("{:?}", loaded.block.spec);
        if self.source.fork.is_some_and(|fork| fork != spec) {
            return Err(refused(&format!("it has the rules of {spec}")));
        }
        Ok(loaded.source.ends_with(PROVEN))
    }

    /// Imports one block into a new file. What `given` holds is not fetched.
    ///
    /// # Errors
    /// See [`ImportError`]; nothing is written then.
    pub fn import(
        &mut self,
        number: u64,
        given: Option<&WitnessFile>,
        path: &Path,
    ) -> Result<Imported, ImportError> {
        let requests_before = self.client.requests();
        let (block, chain_id) = self.block(number, given)?;
        let client = &self.client;
        let rules = rules(&self.source, chain_id, &block)?;
        let origin = match (given, client.host()) {
            (None, Some(host)) => format!("the node at {host}"),
            _ => "a witness file".to_owned(),
        };
        let mut file = block.to_file(chain_id, &rules, &origin)?;
        let empty = parse(path, &file)?;
        check_blob_fee(client, &block, &empty)?;
        let mut warnings = Vec::new();
        let fetched = if given.is_none() { self.fetch_witness(&block, &mut warnings)? } else { None };
        let witness = given.map(|file| &file.witness).or(fetched.as_ref());
        let headers =
            Headers::below(client, number, block.header.parent_hash, witness.map(|witness| &witness.headers));
        let state = self.execute(&block, &rules, &empty, &headers, witness)?;
        let mut unproven = self.prove(&empty, &state)?;
        let without_code = state.complete_codes()?;
        if let [first, others @ ..] = &without_code[..] {
            let others =
                if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
            unproven = Some(format!(
                "the witness lacks code that the block does not run, so {first}{others} will have none; --rpc fetches it"
            ));
        }
        let proven = unproven.is_none();
        warnings.extend(unproven.map(|reason| format!("the state is not proven: {reason}")));
        if let Some(Value::String(source)) = file.get_mut("source") {
            source.push_str(if proven { PROVEN } else { UNPROVEN });
        }
        if let Some(hash) = block.header.block_access_list_hash {
            match access_list::find(client, given.and_then(|file| file.access_list.as_ref()), number, hash)? {
                Ok(list) => file["block_access_list"] = json!(list),
                Err(reason) => warnings.push(format!("the block-level access list is left out: {reason}")),
            }
        }
        let (accounts, slots) = state.write_to(&mut file);
        // Verifies again, from the file's future contents.
        let loaded = parse(path, &file)?;
        verify(&loaded, serial().execute(&loaded.block, &loaded.pre_state)).map_err(|error| {
            // The hash of omitted code can matter, although the code does not.
            without_code
                .first()
                .map_or(error, |address| ImportError::Incomplete(format!("the code of {address}")))
        })?;
        if self.source.state_root {
            let sources = root::Sources {
                client,
                prover: &self.prover,
                witness,
                parent_root: headers.parent_state_root()?,
            };
            root::add(&mut file, path, &block, &loaded, &state, &sources).map_err(|error| {
                // An account's leaf holds the hash of its code.
                without_code
                    .first()
                    .map_or(error, |address| ImportError::Incomplete(format!("the code of {address}")))
            })?;
        }
        write(path, &file)?;
        let transactions = loaded.block.transactions.len();
        let requests = client.requests() - requests_before;
        Ok(Imported {
            transactions,
            gas_used: block.header.gas_used,
            accounts,
            slots,
            requests,
            proven,
            warnings,
        })
    }

    /// The block and the id of its chain.
    fn block(&mut self, number: u64, given: Option<&WitnessFile>) -> Result<(RpcBlock, u64), ImportError> {
        if self.chain_id.is_none() && self.client.host().is_some() {
            self.chain_id = Some(self.client.quantity("eth_chainId")?);
        }
        let usage = |what: &str| ImportError::Usage(format!("block {number}: {what}"));
        let block = match given.and_then(|file| file.block.as_ref()) {
            Some(raw) => RpcBlock::parse(&self.client, raw, number)?,
            None if self.chain_id.is_none() => {
                return Err(usage(
                    "the witness file lacks the block; add it under the key `block`, or specify --rpc",
                ));
            }
            None => RpcBlock::fetch(&self.client, number)?,
        };
        let of_file = given.and_then(|file| file.chain_id.or_else(|| block.signed_chain_id()));
        match (of_file, self.chain_id) {
            (Some(of_file), Some(of_node)) if of_file != of_node => Err(usage(&format!(
                "the witness file is for chain {of_file}, but the node serves chain {of_node}"
            ))),
            (Some(chain_id), _) | (_, Some(chain_id)) => Ok((block, chain_id)),
            (None, None) => {
                Err(usage("no transaction names the chain; add the key `chainId` to the witness file"))
            }
        }
    }

    fn fetch_witness(
        &self,
        block: &RpcBlock,
        warnings: &mut Vec<String>,
    ) -> Result<Option<Witness>, ImportError> {
        let method = "debug_executionWitness";
        let Some(json) = self.client.shortcut(method, &json!([block.number_hex()]))? else { return Ok(None) };
        let unreadable = |what: &String| {
            warnings.push(format!("the result of {method} is not used: {}", self.client.legible(what)));
        };
        Ok(Witness::parse(&json).inspect_err(unreadable).ok())
    }

    /// Returns a state over which the block yields its header.
    fn execute<'s>(
        &'s self,
        block: &RpcBlock,
        rules: &Rules,
        empty: &LoadedBlock,
        headers: &'s Headers<'s>,
        witness: Option<&'s Witness>,
    ) -> Result<RemoteState<'s>, ImportError> {
        let witness = match witness {
            Some(witness) => headers.parent_state_root()?.map(|root| (witness, root)),
            None => None,
        };
        let has_node = self.client.host().is_some();
        if witness.is_none() && !has_node {
            return Err(ImportError::Incomplete("the header of the block's parent".to_owned()));
        }
        let new_state = || RemoteState::new(&self.client, &self.prover, headers, block, &rules.spec, witness);
        let complete = |state: RemoteState<'s>| {
            if has_node {
                prefetch::prefetch(&self.client, &state, &empty.block)?;
            }
            over(empty, &state).map(|()| state)
        };
        let state = new_state();
        let is_traced = witness.is_none() && state.trace(block)?;
        match complete(state) {
            // Tracers differ in what they list, so retry without the trace.
            Err(ImportError::Execution(_) | ImportError::Header(_)) if is_traced => complete(new_state()),
            outcome => outcome,
        }
    }

    /// Proves what the block reads. Returns the reason if it stays unproven.
    fn prove(&self, empty: &LoadedBlock, state: &RemoteState<'_>) -> Result<Option<String>, ImportError> {
        loop {
            match state.prove() {
                Ok(Proof::Complete) => return Ok(None),
                // With other values, the block may read other keys.
                Ok(Proof::Corrected) => over(empty, state)?,
                Ok(Proof::Unavailable(reason)) => return Ok(Some(reason)),
                Err(ImportError::Proof(reason)) if self.source.allow_unproven => return Ok(Some(reason)),
                Err(ImportError::Rpc(error))
                    if self.source.allow_unproven
                        && !matches!(error.cause, Cause::OutOfTime | Cause::LongWait { .. }) =>
                {
                    return Ok(Some(error.to_string()));
                }
                Err(error) => return Err(error),
            }
        }
    }
}

/// The rules of a block: as specified, else those of mainnet.
fn rules(source: &Source<'_>, chain_id: u64, block: &RpcBlock) -> Result<Rules, ImportError> {
    let usage = |what: &str| Err(ImportError::Usage(format!("block {}: {what}", block.header.number)));
    if block.header.number == forks::DAO_BLOCK && chain_id == 1 {
        return usage("the DAO fork moved ether without a transaction, which a block file cannot represent");
    }
    let mut rules = match source.fork {
        Some(name) => Rules { spec: name.to_owned(), blob_fee_fraction: None },
        None => forks::mainnet(chain_id, block.header.number, block.header.timestamp)
            .map_err(ImportError::Usage)?,
    };
    match (block.header.slot_number.is_some(), source.fork) {
        (true, None) => AMSTERDAM.clone_into(&mut rules.spec),
        (true, Some(fork)) if fork != AMSTERDAM => {
            return usage(&format!(
                "its header has a slotNumber, so it needs --fork {AMSTERDAM}, not {fork}"
            ));
        }
        (false, Some(AMSTERDAM)) => return usage("its header has no slotNumber, so it precedes AMSTERDAM"),
        _ => {}
    }
    if source.blob_fee_fraction.is_some() {
        rules.blob_fee_fraction = source.blob_fee_fraction;
    }
    Ok(rules)
}

/// Compares the price of blob gas with that of a receipt, if there is one: nothing in the header would show a wrong
/// one, which senders pay and nobody gets.
fn check_blob_fee(client: &Client<'_>, block: &RpcBlock, loaded: &LoadedBlock) -> Result<(), ImportError> {
    let Some(hash) = block.first_with_blobs() else { return Ok(()) };
    let receipt = client.offered::<Value>("eth_getTransactionReceipt", &json!([hash]))?;
    let told = receipt.and_then(|receipt| receipt["blobGasPrice"].as_str().map(str::to_owned));
    let computed = loaded.block.env.blob_excess_gas_and_price.map_or(0, |price| price.blob_gasprice);
    match told.and_then(|told| told.parse::<parallel_evm::U256>().ok()) {
        Some(told) if told != parallel_evm::U256::from(computed) => Err(ImportError::Usage(format!(
            "a unit of blob gas costs {told} wei in block {}, but {computed} under the known rules: specify the update \
             fraction of the blob base fee with --blob-fee-fraction",
            block.header.number
        ))),
        _ => Ok(()),
    }
}

const fn serial() -> Executor {
    Executor::serial().with_reports(false)
}

/// Executes a block over the node's state and compares the outcome with the header.
fn over(loaded: &LoadedBlock, state: &RemoteState<'_>) -> Result<(), ImportError> {
    state.forget_reads();
    let verified = verify(loaded, serial().execute(&loaded.block, state));
    // A failure to fetch takes precedence over its consequences.
    state.take_failure().map_or(verified, Err)
}

fn verify(loaded: &LoadedBlock, output: Result<BlockOutput, ExecuteError>) -> Result<(), ImportError> {
    Ok(evm_block::verify(loaded, &output?)?)
}

/// Writes the file atomically, under a temporary name first.
fn write(path: &Path, file: &Value) -> Result<(), ImportError> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(file.to_string().as_bytes())?;
    Ok(write_atomically(path, &encoder.finish()?, Durability::Synced)?)
}

fn parse(path: &Path, file: &Value) -> Result<LoadedBlock, BlockFileError> {
    evm_block::parse(path, file.to_string().as_bytes())
}
