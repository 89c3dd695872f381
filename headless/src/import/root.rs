//! What a block file needs to compute the state root: the trie's nodes, and the changes that no transaction makes.

use super::block::RpcBlock;
use super::client::Client;
use super::proof::Prover;
use super::state::RemoteState;
use super::witness::Witness;
use super::{ImportError, parse, serial, system};
use alloy_rlp::Encodable;
use alloy_trie::nodes::{ExtensionNode, LeafNode, TrieNode};
use parallel_evm::evm_block::LoadedBlock;
use parallel_evm::trie::TrieError;
use parallel_evm::{AccountChange, Address, B256, BlockOutput, Bytes, SpecId, U256};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;

/// Accounts with some of their slots.
type Keys = BTreeMap<Address, Vec<U256>>;

/// Where the nodes come from.
pub struct Sources<'a> {
    pub client: &'a Client<'a>,
    pub prover: &'a Prover,
    pub witness: Option<&'a Witness>,
    pub parent_root: Option<B256>,
}

fn failed(why: impl std::fmt::Display) -> ImportError {
    ImportError::Root(why.to_string())
}

/// Adds `state_trie` to a block file, with the nodes that it needs.
///
/// # Errors
/// Some nodes are unavailable, or they do not lead to the header's root.
pub fn add(
    file: &mut Value,
    path: &Path,
    block: &RpcBlock,
    loaded: &LoadedBlock,
    state: &RemoteState<'_>,
    sources: &Sources<'_>,
) -> Result<(), ImportError> {
    let parent_root = sources.parent_root.ok_or_else(|| failed("the parent's header is missing"))?;
    let output = serial().execute(&loaded.block, &loaded.pre_state)?;
    let writes = system::writes_around(&loaded.block, state, &output.state);
    let [before, after] = state.take_failure().map_or(writes, Err)?;
    let credits = credits(block, loaded.block.spec)?;
    let mut keys: Keys = credits.keys().map(|address| (*address, Vec::new())).collect();
    let changed = output.state.accounts.iter().map(|(address, change)| (address, &change.storage));
    for (address, slots) in changed.chain(&before).chain(&after) {
        keys.entry(*address).or_default().extend(slots.keys());
    }
    file["state_trie"] = json!({ "parent_root": parent_root, "writes_before": before, "writes_after": after, "credits": credits });

    let mut attempt = |nodes: &[Bytes]| -> Result<Result<(B256, Vec<Bytes>), TrieError>, ImportError> {
        file["state_trie"]["nodes"] = json!(nodes);
        Ok(parse(path, file)?.state_trie(&output).and_then(|trie| {
            let mut trie = trie.expect("the file has a trie now");
            Ok((trie.root()?, trie.used_nodes().cloned().collect()))
        }))
    };
    let mut nodes: Vec<Bytes> = sources.witness.into_iter().flat_map(Witness::nodes).cloned().collect();
    let mut outcome = attempt(&nodes)?;
    if outcome.is_err() && sources.client.host().is_some() {
        nodes.extend(sources.proofs(block.header.number - 1, parent_root, keys)?);
        outcome = attempt(&nodes)?;
    }
    if outcome.is_err() && sources.client.host().is_some() {
        // A proof does not include the neighbour of a deleted key, but the key's proof after the block ends at that neighbour.
        let later = sources.proofs(block.header.number, block.header.state_root, deleted(&output, &after))?;
        nodes.extend(later.iter().flat_map(before_merging).chain(later.iter().cloned()));
        outcome = attempt(&nodes)?;
    }
    let (root, used) = outcome.map_err(failed)?;
    if root != block.header.state_root {
        return Err(failed(format!(
            "it comes out as {root}, and the header has {}; the chain may have other rewards or system calls than Ethereum, or keep empty accounts and slots in its trie as anvil does",
            block.header.state_root
        )));
    }
    file["state_trie"]["nodes"] = json!(used);
    Ok(())
}

impl Sources<'_> {
    fn proofs(&self, number: u64, root: B256, keys: Keys) -> Result<Vec<Bytes>, ImportError> {
        match self.prover.prove(self.client, &format!("{number:#x}"), root, keys) {
            Ok(proofs) => Ok(proofs.map_err(failed)?.nodes),
            Err(ImportError::Proof(why)) => Err(failed(why)),
            Err(error) => Err(error),
        }
    }
}

fn deleted(output: &BlockOutput, after: &system::Writes) -> Keys {
    let accounts = output.state.accounts.iter();
    let gone = accounts.clone().filter(|(_, change)| change.info == AccountChange::Deleted);
    let mut keys: Keys = gone.map(|(address, _)| (*address, Vec::new())).collect();
    for (address, slots) in accounts.map(|(address, change)| (address, &change.storage)).chain(after) {
        let cleared = slots.iter().filter(|(_, value)| value.is_zero());
        cleared.for_each(|(slot, _)| keys.entry(*address).or_default().push(*slot));
    }
    keys
}

/// What a leaf or an extension may have been before the path above it became a part of its key.
fn before_merging(node: &Bytes) -> Vec<Bytes> {
    let encoded = |node: &dyn Encodable| {
        let mut bytes = Vec::new();
        node.encode(&mut bytes);
        Bytes::from(bytes)
    };
    match alloy_rlp::decode_exact(node) {
        Ok(TrieNode::Leaf(leaf)) => (1..=leaf.key.len())
            .map(|cut| encoded(&LeafNode::new(leaf.key.slice(cut..), leaf.value.clone())))
            .collect(),
        Ok(TrieNode::Extension(extension)) => (1..extension.key.len())
            .map(|cut| encoded(&ExtensionNode::new(extension.key.slice(cut..), extension.child.clone())))
            .collect(),
        _ => Vec::new(),
    }
}

/// Withdrawals (EIP-4895), and before the Merge the rewards of miners (Yellow Paper, section 11.3; EIP-649, EIP-1234), wei.
fn credits(block: &RpcBlock, spec: SpecId) -> Result<BTreeMap<Address, U256>, ImportError> {
    let mut credits: BTreeMap<Address, U256> = BTreeMap::new();
    let withdrawals =
        block.body.withdrawals.as_ref().ok_or_else(|| failed("the block does not list its withdrawals"))?;
    for withdrawal in withdrawals {
        *credits.entry(withdrawal.address).or_default() += withdrawal.amount_wei();
    }
    if !spec.is_enabled_in(SpecId::MERGE) {
        let ether: u64 = match spec {
            _ if spec.is_enabled_in(SpecId::PETERSBURG) => 2,
            _ if spec.is_enabled_in(SpecId::BYZANTIUM) => 3,
            _ => 5,
        };
        let (header, reward) = (&block.header, U256::from(ether * 10_u64.pow(18)));
        let uncles =
            block.body.uncles.as_ref().ok_or_else(|| failed("the headers of the uncles are missing"))?;
        *credits.entry(header.beneficiary).or_default() +=
            reward + reward / U256::from(32) * U256::from(uncles.len());
        for uncle in uncles {
            let eighths = 8_u64.saturating_sub(header.number.saturating_sub(uncle.number));
            *credits.entry(uncle.beneficiary).or_default() += reward / U256::from(8) * U256::from(eighths);
        }
    }
    credits.retain(|_, wei| !wei.is_zero());
    Ok(credits)
}
