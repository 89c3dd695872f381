//! One trie, as the leaves that are known and the hashes of the subtries that are not.

use super::TrieError;
use crate::{B256, Bytes};
use alloy_primitives::keccak256;
use alloy_trie::nodes::{RlpNode, TrieNode};
use alloy_trie::{EMPTY_ROOT_HASH, HashBuilder, Nibbles};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};

/// The length of a hashed key.
const KEY_NIBBLES: usize = 64;

/// The nodes of a witness, by their hashes.
#[derive(Clone, Debug)]
pub(super) struct Nodes {
    all: BTreeMap<B256, Bytes>,
    /// For the child of an extension, which is always a branch: that extension.
    extensions: BTreeMap<B256, B256>,
    used: BTreeSet<B256>,
}

impl Nodes {
    pub(super) fn new(nodes: impl IntoIterator<Item = Bytes>) -> Self {
        let all: BTreeMap<B256, Bytes> = nodes.into_iter().map(|node| (keccak256(&node), node)).collect();
        let extension = |(hash, node): (&B256, &Bytes)| match alloy_rlp::decode_exact(node) {
            Ok(TrieNode::Extension(extension)) => Some((extension.child.as_hash()?, *hash)),
            _ => None,
        };
        Self { extensions: all.iter().filter_map(extension).collect(), all, used: BTreeSet::new() }
    }

    pub(super) fn used(&self) -> impl Iterator<Item = &Bytes> {
        self.used.iter().map(|hash| &self.all[hash])
    }

    fn get(&mut self, hash: B256) -> Result<Bytes, TrieError> {
        let node = self.all.get(&hash).ok_or(TrieError::MissingNode(hash))?;
        self.used.insert(hash);
        Ok(node.clone())
    }

    /// Whether it lacks a node, but has an extension that shows it to be a branch.
    fn shows_branch(&mut self, hash: B256) -> bool {
        let extension = self.extensions.get(&hash).filter(|_| !self.all.contains_key(&hash));
        extension.inspect(|extension| _ = self.used.insert(**extension)).is_some()
    }
}

#[derive(Clone, Debug)]
enum Item {
    Leaf(Vec<u8>),
    Subtrie(B256),
}

/// By path. None is a prefix of another.
#[derive(Clone, Debug)]
pub(super) struct Sparse(BTreeMap<Nibbles, Item>);

impl Sparse {
    pub(super) fn new(root: B256) -> Self {
        Self((root != EMPTY_ROOT_HASH).then_some((Nibbles::new(), Item::Subtrie(root))).into_iter().collect())
    }

    pub(super) fn get(&mut self, key: B256, nodes: &mut Nodes) -> Result<Option<&[u8]>, TrieError> {
        let key = self.open(key, nodes)?;
        Ok(if let Some(Item::Leaf(value)) = self.0.get(&key) { Some(value) } else { None })
    }

    pub(super) fn set(
        &mut self,
        key: B256,
        value: Option<Vec<u8>>,
        nodes: &mut Nodes,
    ) -> Result<(), TrieError> {
        let key = self.open(key, nodes)?;
        match value {
            Some(value) => self.0.insert(key, Item::Leaf(value)),
            None => self.0.remove(&key),
        };
        Ok(())
    }

    pub(super) fn root(&mut self, nodes: &mut Nodes) -> Result<B256, TrieError> {
        // The builder puts an extension above a subtrie that has lost its siblings. A leaf or an extension has to merge with it instead.
        loop {
            let unknown = |(path, item): (&Nibbles, &Item)| match item {
                Item::Subtrie(hash) if !self.has_sibling(path) && !nodes.shows_branch(*hash) => {
                    Some((*path, *hash))
                }
                _ => None,
            };
            let alone: Vec<_> =
                self.0.iter().filter(|(path, _)| !path.is_empty()).filter_map(unknown).collect();
            if alone.is_empty() {
                break;
            }
            alone.into_iter().try_for_each(|(path, hash)| self.expand(path, &nodes.get(hash)?))?;
        }
        let mut builder = HashBuilder::default();
        for (path, item) in &self.0 {
            match item {
                Item::Leaf(value) => builder.add_leaf(*path, value),
                Item::Subtrie(hash) if path.is_empty() => return Ok(*hash),
                Item::Subtrie(hash) => builder.add_branch(*path, *hash, false),
            }
        }
        Ok(builder.root())
    }

    fn has_sibling(&self, path: &Nibbles) -> bool {
        let neighbours =
            [self.0.range(..*path).next_back(), self.0.range((Excluded(*path), Unbounded)).next()];
        neighbours.into_iter().flatten().any(|(other, _)| other.common_prefix_length(path) + 1 == path.len())
    }

    /// Expands the subtries above a key, and returns its path.
    fn open(&mut self, key: B256, nodes: &mut Nodes) -> Result<Nibbles, TrieError> {
        let key = Nibbles::unpack(key);
        while let Some((&path, &Item::Subtrie(hash))) = self.0.range(..=key).next_back()
            && key.starts_with(&path)
        {
            self.expand(path, &nodes.get(hash)?)?;
        }
        Ok(key)
    }

    /// Replaces the item at a path by the contents of a node. Each step down makes the path longer, so this ends.
    fn expand(&mut self, path: Nibbles, node: &[u8]) -> Result<(), TrieError> {
        self.0.remove(&path);
        let left = KEY_NIBBLES - path.len();
        match alloy_rlp::decode_exact(node).map_err(|_| TrieError::Malformed)? {
            TrieNode::Leaf(leaf) if leaf.key.len() == left => {
                self.0.insert(path.join(&leaf.key), Item::Leaf(leaf.value));
                Ok(())
            }
            TrieNode::Extension(extension) if (1..left).contains(&extension.key.len()) => {
                self.add(path.join(&extension.key), &extension.child)
            }
            TrieNode::Branch(branch) if left > 0 => {
                let digits = (0..16).filter(|digit| branch.state_mask.is_bit_set(*digit));
                digits.zip(&branch.stack).try_for_each(|(digit, child)| {
                    self.add(path.join(&Nibbles::from_nibbles([digit])), child)
                })
            }
            _ => Err(TrieError::Malformed),
        }
    }

    /// A node of fewer than 32 bytes is embedded in its parent in place of its hash.
    fn add(&mut self, path: Nibbles, child: &RlpNode) -> Result<(), TrieError> {
        let Some(hash) = child.as_hash() else { return self.expand(path, child) };
        self.0.insert(path, Item::Subtrie(hash));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloy_trie::proof::ProofRetainer;
    use proptest::prelude::*;

    type Leaves = BTreeMap<B256, Vec<u8>>;

    /// The root of all leaves, and the nodes on the paths to some keys.
    fn whole<'k>(leaves: &Leaves, keys: impl Iterator<Item = &'k B256>) -> (B256, Vec<Bytes>) {
        let retainer = ProofRetainer::new(keys.map(Nibbles::unpack).collect());
        let mut builder = HashBuilder::default().with_proof_retainer(retainer);
        leaves.iter().for_each(|(key, value)| builder.add_leaf(Nibbles::unpack(key), value));
        (
            builder.root(),
            builder.take_proof_nodes().into_nodes_sorted().into_iter().map(|(_, node)| node).collect(),
        )
    }

    /// Few keys, which share long prefixes. That gives extensions, and nodes that are short enough to be embedded in their parents.
    fn key() -> impl Strategy<Value = B256> {
        [0..3_u8, 0..2, 0..3].prop_map(|[first, middle, last]| {
            let mut key = B256::with_last_byte(last);
            (key.0[0], key.0[9]) = (first * 9, middle);
            key
        })
    }

    fn value() -> impl Strategy<Value = Vec<u8>> {
        prop_oneof![Just(vec![1]), Just(vec![2; 40])]
    }

    proptest! {
        #[test]
        fn a_witness_gives_the_root_of_the_whole_trie_or_names_a_node_that_it_lacks(
            before in prop::collection::btree_map(key(), value(), 0..12),
            changes in prop::collection::btree_map(key(), prop::option::of(value()), 0..8),
        ) {
            let mut after = before.clone();
            for (key, value) in &changes {
                after.remove(key);
                after.extend(value.clone().map(|value| (*key, value)));
            }
            let (expected, (root, all)) = (whole(&after, [].iter()).0, whole(&before, before.keys()));
            let changed = |witness: Vec<Bytes>| {
                let (mut nodes, mut trie) = (Nodes::new(witness), Sparse::new(root));
                changes.iter().try_for_each(|(key, value)| trie.set(*key, value.clone(), &mut nodes))?;
                Ok((trie.root(&mut nodes)?, nodes.used().cloned().collect::<Vec<_>>()))
            };
            let (actual_root, used) = changed(all).unwrap();
            prop_assert_eq!(actual_root, expected);
            prop_assert_eq!(changed(used.clone()).unwrap().0, expected);
            for left_out in 0..used.len() {
                let result = changed([&used[..left_out], &used[left_out + 1..]].concat());
                prop_assert!(matches!(result, Err(TrieError::MissingNode(_))) || result.unwrap().0 == expected);
            }
            if changes.values().all(Option::is_some) {
                prop_assert_eq!(changed(whole(&before, changes.keys()).1).unwrap().0, expected);
            }
        }

        #[test]
        fn no_damaged_node_causes_a_panic(
            leaves in prop::collection::btree_map(key(), value(), 1..12), place: prop::sample::Index, byte: u8, wanted in key(),
        ) {
            let all = whole(&leaves, leaves.keys()).1;
            for node in &all {
                let mut damaged = node.to_vec();
                damaged[place.index(node.len())] = byte;
                let mut trie = Sparse::new(keccak256(&damaged));
                let mut nodes = Nodes::new(all.iter().cloned().chain([damaged.into()]));
                if trie.set(wanted, Some(vec![3]), &mut nodes).is_ok() && trie.root(&mut nodes).is_ok() {
                    prop_assert_eq!(trie.get(wanted, &mut nodes), Ok(Some(&[3][..])));
                }
            }
        }
    }
}
