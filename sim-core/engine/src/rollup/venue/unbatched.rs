//! The transactions of a rollup that are executed and in no batch, in order.
//!
//! Their bytes are only needed for samples of compression, so a long backlog keeps just the lengths.

use super::compress;
use super::core::SealedBlock;
use super::sizes::{RawBatch, non_zero};
use std::collections::VecDeque;

/// The bytes that are kept. It is more than the backlog at which op-batcher throttles.
const KEPT_BYTES: usize = 16 << 20;

#[derive(Clone, Copy, Debug)]
struct Entry {
    tx: u32,
    /// With the head of its block, if it is the first there.
    bytes: u32,
    non_zero: u32,
    executed_ns: u64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Unbatched {
    entries: VecDeque<Entry>,
    /// A prefix of the `bytes` bytes.
    kept: Vec<u8>,
    bytes: u64,
    last_block_ns: u64,
}

impl Unbatched {
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    pub fn heap_bytes(&self) -> usize {
        self.kept.capacity() + self.entries.capacity() * size_of::<Entry>()
    }

    /// When the first transaction was executed, ns.
    pub fn first_ns(&self) -> Option<u64> {
        self.entries.front().map(|entry| entry.executed_ns)
    }

    /// Appends a block that was sealed at `now_ns`, and returns its size, bytes.
    pub fn push(&mut self, block: &SealedBlock, now_ns: u64, keeps_all: bool) -> u64 {
        let since_ms =
            (block.start_ns - std::mem::replace(&mut self.last_block_ns, block.start_ns)) / 1_000_000;
        let mut head = Vec::with_capacity(8);
        compress::encode_block_head(since_ms, block.txs.len() as u32, &mut head);
        let (mut from, mut before) = (0, &head[..]);
        self.entries.extend(block.txs.iter().zip(&block.ends).map(|(tx, end)| {
            let signed = &block.raw[std::mem::replace(&mut from, *end) as usize..*end as usize];
            let before = std::mem::take(&mut before);
            let (bytes, non_zero) = (before.len() + signed.len(), non_zero(before) + non_zero(signed));
            Entry { tx: *tx, bytes: bytes as u32, non_zero: non_zero as u32, executed_ns: now_ns }
        }));
        if keeps_all || self.kept.len() as u64 == self.bytes && self.kept.len() < KEPT_BYTES {
            let wanted = if keeps_all { usize::MAX } else { KEPT_BYTES };
            self.kept.extend_from_slice(&head);
            self.kept.extend_from_slice(&block.raw[..block.raw.len().min(wanted)]);
        }
        let bytes = (head.len() + block.raw.len()) as u64;
        self.bytes += bytes;
        bytes
    }

    /// The length and the contents of the longest prefix within `most_bytes`, with at least one transaction.
    pub fn prefix(&self, most_bytes: u64) -> (usize, RawBatch<'_>) {
        let (mut count, mut bytes, mut non_zero) = (0, 0, 0);
        for entry in &self.entries {
            if count > 0 && bytes + u64::from(entry.bytes) > most_bytes {
                break;
            }
            (count, bytes, non_zero) =
                (count + 1, bytes + u64::from(entry.bytes), non_zero + u64::from(entry.non_zero));
        }
        (count, RawBatch { kept: &self.kept[..self.kept.len().min(bytes as usize)], bytes, non_zero })
    }

    /// Takes out the first transactions, and passes the handle of each to `take`.
    pub fn drain(&mut self, count: usize, mut take: impl FnMut(u32)) {
        let mut bytes = 0;
        for entry in self.entries.drain(..count) {
            bytes += entry.bytes as usize;
            take(entry.tx);
        }
        self.kept.drain(..bytes.min(self.kept.len()));
        self.bytes -= bytes as u64;
        if self.is_empty() {
            (self.kept, self.entries) = Default::default();
        }
    }
}
