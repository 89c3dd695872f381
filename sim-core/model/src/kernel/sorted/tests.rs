//! The standard B-tree is the oracle.

use super::*;
use proptest::prelude::*;
use std::collections::BTreeMap;

fn bound(kind: u16, key: u16) -> Bound<u16> {
    [Bound::Included(key), Bound::Excluded(key), Bound::Unbounded][usize::from(kind % 3)]
}

proptest! {
    #[test]
    fn a_map_does_what_a_b_tree_does(steps in prop::collection::vec((0..200_u8, 0..400_u16, 0..400_u16), 0..600)) {
        let (mut map, mut oracle) = (SortedMap::new(), BTreeMap::new());
        for (step, key, other) in steps {
            match step {
                0..80 => prop_assert_eq!(map.insert(key, other), oracle.insert(key, other)),
                80..100 => prop_assert_eq!(
                    map.entry(key).and_modify(|value| *value /= 2).or_insert(other),
                    oracle.entry(key).and_modify(|value| *value /= 2).or_insert(other)
                ),
                100..130 => prop_assert_eq!(map.remove(&key), oracle.remove(&key)),
                130..134 => prop_assert_eq!(map.pop_first(), oracle.pop_first()),
                134..138 => prop_assert_eq!(map.pop_last(), oracle.pop_last()),
                138..140 => {
                    let expected: Vec<_> = oracle.extract_if(key..=key + other / 8, |_, _| true).collect();
                    prop_assert_eq!(map.remove_range(key..=key + other / 8), expected);
                }
                140..143 => {
                    // A run of ascending keys.
                    map.extend((key..key + other / 4).map(|key| (key, other)));
                    oracle.extend((key..key + other / 4).map(|key| (key, other)));
                }
                143 => {
                    map.retain(|stored, _| !(key..other).contains(stored));
                    oracle.retain(|stored, _| !(key..other).contains(stored));
                }
                144..146 => {
                    let (mut upper, mut expected) = (map.split_off(&key), oracle.split_off(&key));
                    prop_assert!(upper.len() == expected.len() && upper.iter().eq(&expected));
                    if step == 145 {
                        std::mem::swap(&mut map, &mut upper);
                        std::mem::swap(&mut oracle, &mut expected);
                    }
                }
                _ => {
                    let range = (bound(key / 7, key.min(other)), bound(other / 7, key.max(other) + 1));
                    let (mut actual, mut expected) = (map.range(range), oracle.range(range));
                    // From both ends, to the point where they meet.
                    for turn in 0..=map.len() {
                        if (turn + usize::from(step)) % 3 == 0 {
                            prop_assert_eq!(actual.next_back(), expected.next_back());
                        } else {
                            prop_assert_eq!(actual.next(), expected.next());
                        }
                    }
                }
            }
            prop_assert_eq!((map.len(), map.get(&other)), (oracle.len(), oracle.get(&other)));
            prop_assert!(map.chunks.iter().all(|chunk| (1..=CHUNK_MAX).contains(&chunk.len())));
        }
        prop_assert!(map.iter().rev().eq(oracle.iter().rev()));
        prop_assert!(map.into_iter().eq(oracle));
    }
}
