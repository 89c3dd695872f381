//! The long lists of a model, which come from tables.

use super::encode;
use alloy_primitives::{B256, keccak256};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, OnceLock};

/// A `Vec` that its clones share until one of them is changed. The thousands of models of a sweep therefore hold a table once,
/// and hash it once. Make one with `.into()` or `.collect()`.
#[derive(Clone)]
pub struct SharedList<T>(Arc<Hashed<T>>);

#[derive(Clone)]
struct Hashed<T> {
    items: Vec<T>,
    hash: OnceLock<B256>,
}

impl<T> SharedList<T> {
    /// Whether both are clones of one list.
    pub fn is_shared_with(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl<T: Serialize> SharedList<T> {
    /// A hash of the items, which is computed once for all clones.
    #[doc(hidden)]
    pub fn hash(&self) -> B256 {
        *self.0.hash.get_or_init(|| keccak256(encode::json(&self.0.items).expect("a list can be written")))
    }
}

impl<T> From<Vec<T>> for SharedList<T> {
    fn from(items: Vec<T>) -> Self {
        Self(Arc::new(Hashed { items, hash: OnceLock::new() }))
    }
}

impl<T> FromIterator<T> for SharedList<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        Vec::from_iter(items).into()
    }
}

impl<T> Default for SharedList<T> {
    fn default() -> Self {
        Vec::new().into()
    }
}

impl<T> Deref for SharedList<T> {
    type Target = Vec<T>;

    #[inline]
    fn deref(&self) -> &Vec<T> {
        &self.0.items
    }
}

impl<T: Clone> DerefMut for SharedList<T> {
    fn deref_mut(&mut self) -> &mut Vec<T> {
        let own = Arc::make_mut(&mut self.0);
        own.hash.take();
        &mut own.items
    }
}

impl<'a, T> IntoIterator for &'a SharedList<T> {
    type Item = &'a T;
    type IntoIter = std::slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<'a, T: Clone> IntoIterator for &'a mut SharedList<T> {
    type Item = &'a mut T;
    type IntoIter = std::slice::IterMut<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}

impl<T: Eq> PartialEq for SharedList<T> {
    fn eq(&self, other: &Self) -> bool {
        self.is_shared_with(other) || **self == **other
    }
}

impl<T: Eq> Eq for SharedList<T> {}

impl<T: fmt::Debug> fmt::Debug for SharedList<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.items.fmt(f)
    }
}

impl<T: Serialize> Serialize for SharedList<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.items.serialize(serializer)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for SharedList<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Vec::deserialize(deserializer).map(Self::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_reaches_neither_the_clones_nor_their_hash() {
        let list = SharedList::from(vec![1, 2]);
        let (hash, mut clone) = (list.hash(), list.clone());
        assert!(clone.is_shared_with(&list));
        clone.push(3);
        assert_eq!((&list[..], list.hash()), (&[1, 2][..], hash));
        assert_ne!(clone.hash(), hash);
        clone.pop();
        assert_eq!((clone.hash(), clone), (hash, list));
    }
}
