//! A hash map that is cheap to fork: flat tables on top of each other, which forks share.
//!
//! Each batch of changes is a new layer, and is merged into those below that are not much larger. So there are logarithmically many
//! layers, and an entry is copied logarithmically often. A tree of nodes would copy a path for every entry, and follow one for every read.
//! **Source** the logarithmic method of Bentley and Saxe (1980).
//!
//! Must never be true: that a result depends on the order of [`Layers::iter`].

use hashbrown::HashTable;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// A layer has more than this many times the entries of the one above it.
const GROWTH: usize = 2;

/// A seedless 64-bit hash for addresses, slots and hashes: multiply and rotate a word at a time, then the
/// finaliser of MurmurHash3. Not secure against chosen keys, which cost time here, never correctness.
#[derive(Default)]
struct FixedHasher(u64);

impl FixedHasher {
    #[inline]
    fn mix(&mut self, word: u64) {
        self.0 = (self.0.rotate_left(5) ^ word).wrapping_mul(0x517c_c1b7_2722_0a95);
    }
}

impl Hasher for FixedHasher {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.mix(u64::from_le_bytes(*word));
        }
        if !rest.is_empty() {
            self.mix(rest.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)));
        }
    }

    #[inline]
    fn finish(&self) -> u64 {
        let mut hash = self.0;
        hash = (hash ^ (hash >> 33)).wrapping_mul(0xff51_afd7_ed55_8ccd);
        hash = (hash ^ (hash >> 33)).wrapping_mul(0xc4ce_b9fe_1a85_ec53);
        hash ^ (hash >> 33)
    }
}

fn hash_of(key: &impl Hash) -> u64 {
    let mut hasher = FixedHasher::default();
    key.hash(&mut hasher);
    hasher.finish()
}

/// The layers, the newest last.
#[derive(Clone, Debug)]
pub(super) struct Layers<K, V>(Vec<Arc<HashTable<(K, V)>>>);

impl<K, V> Default for Layers<K, V> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<K: Clone + Eq + Hash, V: Clone> Layers<K, V> {
    pub fn get(&self, key: &K) -> Option<&V> {
        find(&self.0, key)
    }

    /// Every key once, with its newest value.
    pub fn iter(&self) -> impl Iterator<Item = &(K, V)> {
        self.0.iter().enumerate().flat_map(move |(at, layer)| {
            layer.iter().filter(move |(key, _)| find(&self.0[at + 1..], key).is_none())
        })
    }

    /// The same map with these entries, whose keys differ from each other.
    pub fn with(&self, entries: Vec<(K, V)>) -> Self {
        let (mut kept, mut most) = (self.0.len(), entries.len());
        while let Some(below) = self.0[..kept].last().filter(|below| below.len() <= GROWTH * most) {
            (kept, most) = (kept - 1, most + below.len());
        }
        let (mut layers, merged) = (self.0[..kept].to_vec(), &self.0[kept..]);
        let mut top = merged
            .first()
            .map_or_else(|| HashTable::with_capacity(most), |largest| HashTable::clone(largest));
        for entry in merged.iter().skip(1).flat_map(|layer| layer.iter().cloned()).chain(entries) {
            top.entry(hash_of(&entry.0), |(key, _)| *key == entry.0, |(key, _)| hash_of(key)).insert(entry);
        }
        layers.extend((!top.is_empty()).then(|| Arc::new(top)));
        Self(layers)
    }
}

#[inline]
fn find<'a, K: Eq + Hash, V>(layers: &'a [Arc<HashTable<(K, V)>>], key: &K) -> Option<&'a V> {
    let hash = hash_of(key);
    layers.iter().rev().find_map(|layer| layer.find(hash, |(other, _)| other == key)).map(|(_, value)| value)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn every_version_keeps_its_entries_in_few_layers() {
        let mut versions = vec![(Layers::default(), BTreeMap::new())];
        for version in 1..400_u64 {
            // Every seventh version is a fork, and the keys of successive ones overlap.
            let (layers, plain) = &versions[(version - 1 - u64::from(version % 7 == 0)) as usize];
            let entries = Vec::from_iter((0..version % 23).map(|at| (version * 5 + at * 3, version)));
            let plain: BTreeMap<u64, u64> = plain.clone().into_iter().chain(entries.clone()).collect();
            versions.push((layers.with(entries), plain));
        }
        for (layers, plain) in &versions {
            assert!((0..2_100).all(|key| layers.get(&key) == plain.get(&key)));
            assert_eq!((layers.iter().count(), &layers.iter().copied().collect()), (plain.len(), plain));
            assert!(layers.0.len() <= 1 + plain.len().max(1).ilog(GROWTH) as usize);
        }
    }
}
