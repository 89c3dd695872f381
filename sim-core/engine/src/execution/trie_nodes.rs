//! How many nodes of a Merkle-Patricia trie lie on the paths of some keys, and how many children those have.
//!
//! **Captures** that keys are hashed, so that each of the `16^d` prefixes of `d` nibbles is equally likely. A prefix is a branch
//! node if keys continue it in at least two ways, and it is touched if a changed key has it. **Leaves out** extension nodes, which
//! are under 1 % of the touched nodes unless most keys change, and the neighbours of created and deleted keys. **Source** Yellow
//! Paper, appendix D. **Checked against** tries that `alloy-trie` builds, below.

use sim_model::kernel::math::{exp, exp_m1, ln_1p, pow};

/// Levels with this many prefixes per key have almost no branch nodes.
const SPARSE: f64 = 256.0;

/// Expected counts on the paths of some keys.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Touched {
    /// Leaves and branch nodes.
    pub nodes: f64,
    /// The children of those branch nodes, changed or not. A branch's hash covers them all.
    pub children: f64,
}

/// The prefixes of one length.
#[derive(Clone, Debug)]
struct Level {
    prefixes: f64,
    /// The logarithm of the probability that a key avoids a prefix.
    avoids: f64,
    /// For one child of a prefix, and for the 15 others: the probability that no key is there, and the log probability that a key which is not
    /// there avoids the prefix.
    empty: [(f64, f64); 2],
}

/// The shape of a trie with some number of keys.
#[derive(Clone, Debug)]
pub(super) struct Trie {
    keys: f64,
    root: Touched,
    levels: Vec<Level>,
}

impl Trie {
    pub fn new(keys: f64) -> Self {
        // The root is a branch unless all keys share their first nibble.
        let has_one_child = pow(16.0, -(keys - 1.0).max(0.0));
        let children = 16.0 * (1.0 - pow(15.0 / 16.0, keys.max(1.0))) - has_one_child;
        let level = |prefixes: f64| {
            let avoids = ln_1p(-1.0 / prefixes);
            let empty = [1.0, 15.0].map(|count| ln_1p(-count / 16.0 / prefixes));
            Level {
                prefixes,
                avoids,
                empty: empty.map(|log_avoids| (exp(keys * log_avoids), avoids - log_avoids)),
            }
        };
        let prefixes = std::iter::successors(Some(16.0), |prefixes| Some(16.0 * prefixes));
        let levels = prefixes.take_while(|prefixes| *prefixes < SPARSE * keys).map(level).collect();
        Self { keys, root: Touched { nodes: 1.0 - has_one_child, children }, levels }
    }

    /// What lies on the paths of `changed` distinct keys. If there are more than the trie has, it grows.
    pub fn touched(&self, changed: f64) -> Touched {
        if changed <= 0.0 {
            return Touched::default();
        } else if changed > self.keys {
            return Self::new(changed).touched(changed);
        }
        let mut sum = Touched { nodes: changed + self.root.nodes, ..self.root };
        for level in &self.levels {
            let is_touched = -exp_m1(changed * level.avoids);
            // The probabilities that it is touched although one child is empty, or 15 are.
            let [lacks_one, lacks_others] =
                level.empty.map(
                    |(is_empty, avoids)| {
                        if is_empty < 1e-12 { 0.0 } else { -is_empty * exp_m1(changed * avoids) }
                    },
                );
            sum.nodes += level.prefixes * (is_touched - 16.0 * lacks_others).max(0.0);
            sum.children += level.prefixes * 16.0 * (is_touched - lacks_one - lacks_others).max(0.0);
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloy_primitives::keccak256;
    use alloy_rlp::Decodable;
    use alloy_trie::nodes::TrieNode;
    use alloy_trie::proof::ProofRetainer;
    use alloy_trie::{HashBuilder, Nibbles};

    fn touched(changed: f64, keys: f64) -> f64 {
        Trie::new(keys).touched(changed).nodes
    }

    /// The nodes that a real trie has on the paths of its first keys, and their children, for each number of keys.
    fn real(keys: u64, changed: &[u64]) -> Vec<[usize; 2]> {
        let key = |number: u64| keccak256(number.to_be_bytes());
        let targets: Vec<Nibbles> =
            (0..*changed.iter().max().unwrap()).map(|number| Nibbles::unpack(key(number))).collect();
        let mut all: Vec<_> = (0..keys).map(key).collect();
        all.sort_unstable();
        // A retainer compares every node with all its targets, so it gets only those of the present subtrie.
        let mut paths = std::collections::BTreeMap::new();
        for subtrie in all.chunk_by(|a, b| a[0] == b[0]) {
            let subtrie_targets =
                targets.iter().filter(|target| target.starts_with(&Nibbles::unpack(&subtrie[0][..1])));
            let retainer = ProofRetainer::new(subtrie_targets.copied().collect());
            let mut builder = HashBuilder::default().with_proof_retainer(retainer);
            subtrie.iter().for_each(|key| builder.add_leaf(Nibbles::unpack(key), &[1]));
            builder.root();
            let children = |bytes: &[u8]| match TrieNode::decode(&mut &*bytes).unwrap() {
                TrieNode::Branch(branch) => branch.stack.len(),
                _ => 0,
            };
            paths.extend(builder.take_proof_nodes().iter().map(|(path, bytes)| (*path, children(bytes))));
            // A subtrie's own root is an extension, in place of the two full levels at the top.
            paths.extend([0, 1].map(|end| (Nibbles::unpack(&subtrie[0][..1]).slice(..end), 16)));
        }
        let count = |changed: &u64| {
            let prefixes =
                targets[..*changed as usize].iter().flat_map(|key| (0..16).map(|end| key.slice(..end)));
            let children_by_path: std::collections::BTreeMap<_, _> =
                prefixes.filter_map(|path| Some((path, *paths.get(&path)?))).collect();
            [children_by_path.len(), children_by_path.values().sum()]
        };
        changed.iter().map(count).collect()
    }

    fn assert_near_a_real_trie(keys: u64) {
        let changed = [30, 300, 3_000, 10_000];
        for (changed, real) in changed.into_iter().zip(real(keys, &changed)) {
            let estimate = Trie::new(keys as f64).touched(changed as f64);
            let ratios = [estimate.nodes / real[0] as f64, estimate.children / real[1] as f64];
            println!(
                "{changed} of {keys} keys: {real:?} nodes and children, and the counts are {ratios:.3?} of that"
            );
            assert!(
                ratios.iter().all(|ratio| (0.95..1.05).contains(ratio)),
                "{changed} of {keys} keys: {ratios:?}"
            );
        }
    }

    #[test]
    fn the_count_is_that_of_a_real_trie() {
        let is_large = std::env::var_os("LIGHTCONE_SAMPLES").is_some_and(|size| size == "large");
        let sizes = [10_000, 50_000, 300_000, 1_000_000, 10_000_000];
        sizes.into_iter().take(if is_large { 5 } else { 3 }).for_each(assert_near_a_real_trie);
    }

    #[test]
    fn the_smallest_tries_are_counted_by_hand() {
        assert_eq!(touched(0.0, 1e9), 0.0);
        assert!((touched(1.0, 1.0) - 1.0).abs() < 1e-9);
        // Two keys diverge at exactly one branch.
        assert!((touched(1.0, 2.0) - 2.0).abs() < 0.01);
        assert!((Trie::new(2.0).touched(1.0).children - 2.0).abs() < 0.01);
        assert!((touched(2.0, 0.0) - 3.0).abs() < 0.01);
    }

    /// Counted in the execution witnesses of mainnet's blocks 24628607, 24628608, 24647140 and 25229957.
    #[test]
    fn the_count_is_that_of_mainnets_account_trie() {
        for (changed, nodes) in [(146.0, 989.0), (250.0, 1_628.0), (164.0, 1_102.0), (192.0, 1_276.0)] {
            assert!((touched(changed, 380e6) / nodes - 1.0).abs() < 0.03, "{changed}");
        }
    }
}
