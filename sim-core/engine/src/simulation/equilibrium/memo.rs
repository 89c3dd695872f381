//! Results by their keys. Each is computed once, also if several threads ask for it.

use crate::simulation::SetupError;
use std::sync::{Arc, Mutex, PoisonError};

type Slot<T> = Arc<Mutex<Option<T>>>;

pub(super) struct Memo<Key, T>(Mutex<Vec<(Key, Slot<T>)>>);

impl<Key, T> Default for Memo<Key, T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<Key: PartialEq, T: Clone> Memo<Key, T> {
    pub fn get(&self, key: Key, compute: impl FnOnce() -> Result<T, SetupError>) -> Result<T, SetupError> {
        let slot = {
            let mut slots = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            let at = slots.iter().position(|(known, _)| *known == key).unwrap_or_else(|| {
                slots.push((key, Slot::default()));
                slots.len() - 1
            });
            Arc::clone(&slots[at].1)
        };
        let mut held = slot.lock().unwrap_or_else(PoisonError::into_inner);
        let value = held.take().map_or_else(compute, Ok)?;
        Ok(held.insert(value).clone())
    }

    pub fn len(&self) -> usize {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).len()
    }
}
