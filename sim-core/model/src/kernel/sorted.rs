//! Ordered maps and sets on sorted vectors, for the engine's private state.
//!
//! They behave like `BTreeMap` and `BTreeSet`, which take about 10 kB of machine code for each type of key and value; the engine has
//! two hundred such types. Entries lie in chunks, so an insertion moves at most one chunk's entries, and on a split the list of
//! chunks. Beyond a million entries that list makes a B-tree faster. Public and serialised types keep the standard collections.

mod set;
#[cfg(test)]
mod tests;

pub use set::SortedSet;

use std::borrow::Borrow;
use std::fmt;
use std::ops::{Bound, Index, RangeBounds, RangeInclusive};

/// The most entries in a chunk.
const CHUNK_MAX: usize = 32;

/// A chunk and an index in it.
type Position = (usize, usize);

/// A map that iterates in the order of its keys, with the methods of `BTreeMap`.
#[derive(Clone)]
pub struct SortedMap<K, V> {
    /// None is empty.
    chunks: Vec<Vec<(K, V)>>,
    len: usize,
}

impl<K, V> SortedMap<K, V> {
    /// An empty map.
    pub const fn new() -> Self {
        Self { chunks: Vec::new(), len: 0 }
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether it has no entry.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Removes all entries.
    pub fn clear(&mut self) {
        *self = Self::new();
    }

    /// The entries, in order.
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter { front: [].iter(), middle: self.chunks.iter(), back: [].iter() }
    }

    /// The keys, in order.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + Clone {
        self.iter().map(|(key, _)| key)
    }

    /// The values, in the order of their keys.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + Clone {
        self.iter().map(|(_, value)| value)
    }

    /// The entries in order, with mutable values.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.chunks.iter_mut().flatten().map(|(key, value)| (&*key, value))
    }

    /// The mutable values, in the order of their keys.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.iter_mut().map(|(_, value)| value)
    }

    /// Turns it into its keys, in order.
    pub fn into_keys(self) -> impl DoubleEndedIterator<Item = K> {
        self.into_iter().map(|(key, _)| key)
    }

    /// Turns it into its values, in the order of their keys.
    pub fn into_values(self) -> impl DoubleEndedIterator<Item = V> {
        self.into_iter().map(|(_, value)| value)
    }

    /// The entry with the smallest key.
    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    /// The entry with the largest key.
    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next_back()
    }

    /// Removes and returns the entry with the smallest key.
    pub fn pop_first(&mut self) -> Option<(K, V)> {
        (self.len > 0).then(|| self.remove_at((0, 0)))
    }

    /// Removes and returns the entry with the largest key.
    pub fn pop_last(&mut self) -> Option<(K, V)> {
        let (chunk, len) = self.end();
        Some(self.remove_at((chunk, len.checked_sub(1)?)))
    }

    /// Removes the entries that `keep` rejects.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.len = 0;
        self.chunks.retain_mut(|chunk| {
            chunk.retain_mut(|(key, value)| keep(key, value));
            self.len += chunk.len();
            !chunk.is_empty()
        });
    }

    fn end(&self) -> Position {
        self.chunks.last().map_or((0, 0), |last| (self.chunks.len() - 1, last.len()))
    }

    fn insert_at(&mut self, (mut chunk, mut index): Position, entry: (K, V)) -> &mut V {
        if self.chunks.is_empty() {
            self.chunks.push(Vec::new());
        } else if self.chunks[chunk].len() == CHUNK_MAX {
            // Ascending keys leave full chunks behind.
            let cut = if index == CHUNK_MAX { CHUNK_MAX } else { CHUNK_MAX / 2 };
            let upper = self.chunks[chunk].split_off(cut);
            self.chunks.insert(chunk + 1, upper);
            if index >= cut {
                (chunk, index) = (chunk + 1, index - cut);
            }
        }
        self.len += 1;
        let chunk = &mut self.chunks[chunk];
        chunk.insert(index, entry);
        &mut chunk[index].1
    }

    fn remove_at(&mut self, (chunk, index): Position) -> (K, V) {
        self.len -= 1;
        let entry = self.chunks[chunk].remove(index);
        if self.chunks[chunk].is_empty() {
            self.chunks.remove(chunk);
        }
        entry
    }
}

impl<K: Ord, V> SortedMap<K, V> {
    /// The position of a key, or where it would be inserted.
    #[inline]
    fn search<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        let Some((_, earlier)) = self.chunks.split_last() else { return Err((0, 0)) };
        let (Ok(chunk) | Err(chunk)) =
            earlier.binary_search_by(|chunk| chunk[chunk.len() - 1].0.borrow().cmp(key));
        match self.chunks[chunk].binary_search_by(|(other, _)| other.borrow().cmp(key)) {
            Ok(index) => Ok((chunk, index)),
            Err(index) => Err((chunk, index)),
        }
    }

    /// The value of a key.
    #[inline]
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let (chunk, index) = self.search(key).ok()?;
        Some(&self.chunks[chunk][index].1)
    }

    /// The mutable value of a key.
    #[inline]
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let (chunk, index) = self.search(key).ok()?;
        Some(&mut self.chunks[chunk][index].1)
    }

    /// Whether a key has a value.
    #[inline]
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.search(key).is_ok()
    }

    /// Sets the value of a key, and returns its earlier one.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.search(&key) {
            Ok((chunk, index)) => Some(std::mem::replace(&mut self.chunks[chunk][index].1, value)),
            Err(position) => {
                self.insert_at(position, (key, value));
                None
            }
        }
    }

    /// Removes a key, and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        Some(self.remove_at(self.search(key).ok()?).1)
    }

    /// Removes and returns the entries with keys in a range.
    pub fn remove_range(&mut self, range: RangeInclusive<K>) -> Vec<(K, V)>
    where
        K: Copy,
    {
        let keys: Vec<K> = self.range(range).map(|(key, _)| *key).collect();
        keys.into_iter().filter_map(|key| Some((key, self.remove(&key)?))).collect()
    }

    /// The place of a key, whether or not it has a value.
    #[inline]
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        Entry { position: self.search(&key), key, map: self }
    }

    /// The entries whose keys are in a range, in order.
    pub fn range(&self, range: impl RangeBounds<K>) -> Iter<'_, K, V> {
        let at = |key: &K, is_after: bool| match self.search(key) {
            Ok((chunk, index)) => (chunk, index + usize::from(is_after)),
            Err(position) => position,
        };
        let start = match range.start_bound() {
            Bound::Included(key) => at(key, false),
            Bound::Excluded(key) => at(key, true),
            Bound::Unbounded => (0, 0),
        };
        let end = match range.end_bound() {
            Bound::Included(key) => at(key, true),
            Bound::Excluded(key) => at(key, false),
            Bound::Unbounded => self.end(),
        };
        let mut iter = Iter { front: [].iter(), middle: [].iter(), back: [].iter() };
        if start.0 < end.0 {
            iter.front = self.chunks[start.0][start.1..].iter();
            iter.middle = self.chunks[start.0 + 1..end.0].iter();
            iter.back = self.chunks[end.0][..end.1].iter();
        } else if start < end {
            iter.front = self.chunks[start.0][start.1..end.1].iter();
        }
        iter
    }

    /// Removes and returns the entries from `key` on.
    pub fn split_off(&mut self, key: &K) -> Self {
        let (Ok((chunk, index)) | Err((chunk, index))) = self.search(key);
        if (chunk, index) == self.end() {
            return Self::new();
        }
        let mut chunks = self.chunks.split_off(chunk);
        if index > 0 {
            let upper = chunks[0].split_off(index);
            self.chunks.push(std::mem::replace(&mut chunks[0], upper));
        }
        let len = chunks.iter().map(Vec::len).sum();
        self.len -= len;
        Self { chunks, len }
    }
}

/// The place of a key in a map, whether or not it has a value.
pub struct Entry<'a, K, V> {
    map: &'a mut SortedMap<K, V>,
    key: K,
    position: Result<Position, Position>,
}

impl<'a, K, V> Entry<'a, K, V> {
    /// The value, which is made first if there is none.
    #[inline]
    pub fn or_insert_with(self, value: impl FnOnce() -> V) -> &'a mut V {
        match self.position {
            Ok((chunk, index)) => &mut self.map.chunks[chunk][index].1,
            Err(position) => self.map.insert_at(position, (self.key, value())),
        }
    }

    /// The value, which is set first if there is none.
    pub fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with(|| value)
    }

    /// The value, which is set to the default first if there is none.
    #[inline]
    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }

    /// Changes the value if there is one.
    pub fn and_modify(self, change: impl FnOnce(&mut V)) -> Self {
        if let Ok((chunk, index)) = self.position {
            change(&mut self.map.chunks[chunk][index].1);
        }
        self
    }
}

/// Entries in the order of their keys.
pub struct Iter<'a, K, V> {
    front: std::slice::Iter<'a, (K, V)>,
    middle: std::slice::Iter<'a, Vec<(K, V)>>,
    back: std::slice::Iter<'a, (K, V)>,
}

impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Self { front: self.front.clone(), middle: self.middle.clone(), back: self.back.clone() }
    }
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        if self.front.len() == 0 {
            self.front =
                self.middle.next().map_or_else(|| std::mem::take(&mut self.back), |chunk| chunk.iter());
        }
        self.front.next().map(|(key, value)| (key, value))
    }
}

impl<K, V> DoubleEndedIterator for Iter<'_, K, V> {
    #[inline]
    fn next_back(&mut self) -> Option<Self::Item> {
        if self.back.len() == 0 {
            self.back =
                self.middle.next_back().map_or_else(|| std::mem::take(&mut self.front), |chunk| chunk.iter());
        }
        self.back.next_back().map(|(key, value)| (key, value))
    }
}

impl<'a, K, V> IntoIterator for &'a SortedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<K, V> IntoIterator for SortedMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::iter::Flatten<std::vec::IntoIter<Vec<(K, V)>>>;

    fn into_iter(self) -> Self::IntoIter {
        self.chunks.into_iter().flatten()
    }
}

impl<K: Ord, V> Extend<(K, V)> for SortedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SortedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for SortedMap<K, V> {
    fn from(entries: [(K, V); N]) -> Self {
        entries.into_iter().collect()
    }
}

impl<K: Ord, V> Index<&K> for SortedMap<K, V> {
    type Output = V;

    #[inline]
    fn index(&self, key: &K) -> &V {
        self.get(key).expect("no entry found for key")
    }
}

impl<K, V> Default for SortedMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for SortedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other)
    }
}

impl<K: Eq, V: Eq> Eq for SortedMap<K, V> {}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SortedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}
