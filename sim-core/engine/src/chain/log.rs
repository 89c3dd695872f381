//! An append-only list whose entries can be freed one by one. Clones share all but the newest few thousand.

use sim_model::kernel::sorted::{SortedMap, SortedSet};
use std::ops::{Index, IndexMut};
use std::sync::Arc;

/// Entries in a piece that clones share.
const PIECE: usize = 2_048;
/// A piece is freed once this many of its entries are forgotten. The others are then kept singly.
const FREE_THRESHOLD: usize = PIECE / 4 * 3;

/// The list.
#[derive(Clone, Debug)]
pub(crate) struct Log<T> {
    /// Extends beyond `len` while the log follows another. A piece that was freed is empty.
    full: Vec<Arc<Vec<T>>>,
    newest: Vec<T>,
    len: usize,
    /// By piece that is not freed yet: the places of its forgotten entries.
    forgotten: SortedMap<usize, SortedSet<u16>>,
    /// The remaining entries of the freed pieces.
    strays: SortedMap<usize, T>,
}

impl<T> Default for Log<T> {
    fn default() -> Self {
        let (forgotten, strays) = (SortedMap::new(), SortedMap::new());
        Self { full: Vec::new(), newest: Vec::new(), len: 0, forgotten, strays }
    }
}

impl<T: Clone> Log<T> {
    /// An empty log that is expected to get the entries of another, which has forgotten none. It shares them as long as it does.
    pub fn following(other: &Self) -> Self {
        Self { full: other.full.clone(), ..Self::default() }
    }

    /// Whether all its entries are those of the log that it follows, and more are expected.
    pub fn is_following(&self) -> bool {
        self.len < self.full.len() * PIECE
    }

    /// Appends the entry that is expected next, if there is one and it `is_right`. Returns its index.
    pub fn follow(&mut self, is_right: impl FnOnce(&T) -> bool) -> Option<usize> {
        let index = self.len;
        let follows = self.is_following() && is_right(&self[index]);
        self.len += usize::from(follows);
        follows.then_some(index)
    }

    pub fn push(&mut self, entry: T) {
        if self.is_following() {
            self.newest = self.full[self.len / PIECE][..self.len % PIECE].to_vec();
            self.full.truncate(self.len / PIECE);
        }
        self.len += 1;
        self.newest.push(entry);
        if self.newest.len() == PIECE {
            self.full.push(Arc::new(std::mem::take(&mut self.newest)));
        }
    }

    /// The number of entries, forgotten ones included.
    pub fn len(&self) -> usize {
        self.len
    }

    fn is_freed(&self, piece: usize) -> bool {
        self.full.get(piece).is_some_and(|full| full.is_empty())
    }

    /// Whether an entry has not been forgotten.
    pub fn has(&self, index: usize) -> bool {
        match self.is_freed(index / PIECE) {
            true => self.strays.contains_key(&index),
            false => {
                self.forgotten.get(&(index / PIECE)).is_none_or(|places| !places.contains(&place(index)))
            }
        }
    }

    /// Marks an entry as no longer needed.
    pub fn forget(&mut self, index: usize) {
        let piece = index / PIECE;
        if self.is_freed(piece) {
            self.strays.remove(&index);
            return;
        }
        let forgotten = self.forgotten.entry(piece).or_default();
        forgotten.insert(place(index));
        if forgotten.len() >= FREE_THRESHOLD && (piece + 1) * PIECE <= self.len {
            let entries = std::mem::take(&mut self.full[piece]);
            let left = (piece * PIECE..)
                .zip(entries.iter())
                .filter(|(position, _)| !forgotten.contains(&place(*position)));
            self.strays.extend(left.map(|(position, entry)| (position, entry.clone())));
            self.forgotten.remove(&piece);
        }
    }

    /// The entries that are not forgotten, with their indices, in order.
    pub fn iter(&self) -> impl Iterator<Item = (usize, &T)> {
        (0..self.len).filter(|index| self.has(*index)).map(|index| (index, &self[index]))
    }
}

fn place(index: usize) -> u16 {
    (index % PIECE) as u16
}

impl<T> Index<usize> for Log<T> {
    type Output = T;

    #[inline]
    fn index(&self, index: usize) -> &T {
        match self.full.get(index / PIECE) {
            Some(full) => full.get(index % PIECE).unwrap_or_else(|| &self.strays[&index]),
            None => &self.newest[index % PIECE],
        }
    }
}

impl<T: Clone> IndexMut<usize> for Log<T> {
    /// Copies the entry's piece if a clone shares it.
    #[inline]
    fn index_mut(&mut self, index: usize) -> &mut T {
        match self.full.get_mut(index / PIECE) {
            Some(full) if full.is_empty() => self.strays.get_mut(&index).expect("it is not forgotten"),
            Some(full) => &mut Arc::make_mut(full)[index % PIECE],
            None => &mut self.newest[index % PIECE],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forgotten_entries_are_freed_and_the_others_stay() {
        let mut log = Log::default();
        (0..5 * PIECE + 7).for_each(|index| log.push(index));
        let before = log.clone();
        (0..log.len()).filter(|index| index % 10 != 0).for_each(|index| log.forget(index));
        log.forget(20);
        let left: Vec<usize> = (0..log.len()).step_by(10).filter(|index| *index != 20).collect();
        assert!(log.iter().eq(left.iter().map(|index| (*index, index))));
        assert!((0..5).all(|piece| log.is_freed(piece)));
        assert_eq!(before.iter().count(), before.len());
    }
}
