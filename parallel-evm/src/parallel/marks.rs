//! A lock-free test for locations that have not been written yet.
//!
//! Most of what transactions read is never written in a block. A location is hashed to a mark, which is set before its first
//! write. While the mark is clear, the location holds its pre-state value, and readers share the mark's cache line. Locations
//! share marks, so a set one proves nothing.

use super::sync::{AtomicBool, SeqCst};

pub(super) struct Marks(Box<[AtomicBool]>);

impl Marks {
    /// `count`: a power of two.
    pub(super) fn new(count: usize) -> Self {
        Self((0..count).map(|_| AtomicBool::new(false)).collect())
    }

    /// Whether nothing with this hash was written.
    pub(super) fn is_clean(&self, hash: u64) -> bool {
        !self.mark(hash).load(SeqCst)
    }

    /// Something with this hash is about to be written.
    pub(super) fn set(&self, hash: u64) {
        let mark = self.mark(hash);
        // Setting it again would invalidate the readers' cache line.
        if !mark.load(SeqCst) {
            mark.store(true, SeqCst);
        }
    }

    fn mark(&self, hash: u64) -> &AtomicBool {
        &self.0[hash as usize & (self.0.len() - 1)]
    }
}
