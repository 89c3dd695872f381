//! The compressed sizes of batches, estimated from a sample of real compressions.
//!
//! **Captures** that a batch's size is nearly proportional to its non-zero bytes, by a factor that depends on its contents and
//! falls with its length. Each node measures that factor on its own batches, for each octave of lengths: on the first 256 KiB, and
//! then on one byte in [`INTERVAL`]. Brotli's highest qualities are too slow for that, so samples are compressed at
//! [`FAST_QUALITY`] and corrected by what the planned quality gains on the first ones. **Leaves out** how single batches
//! deviate from the mean. **Parameters** the constants below, and `batch.exact`. **Checked against** exact compression, within
//! 2 % over a run (`tests/it/rollup_compress.rs`).

use super::compress::compress;
use sha2::{Digest, Sha256};
use sim_model::kernel::sorted::SortedMap;
use sim_model::rollup::model::FleetModel;
use std::sync::{Mutex, PoisonError};

/// All batches are samples up to this many bytes before compression, and then one byte in `INTERVAL`.
const FIRST_BYTES: u64 = 256 << 10;
const INTERVAL: u64 = 16;
/// The gain of the planned quality is measured on this many bytes.
const CALIBRATED_BYTES: usize = 32 << 10;
/// Beyond this many non-zero bytes, earlier samples lose half their weight, so that the factor follows a changing mix.
const REMEMBERED_BYTES: u64 = 4 << 20;
pub(crate) const FAST_QUALITY: u8 = 6;
/// A process keeps the sizes of this many samples, in about 1 MB, and then starts again.
const SHARED_MAX: usize = 1 << 14;

/// The bytes of a batch before compression.
#[derive(Clone, Copy)]
pub(crate) struct RawBatch<'a> {
    /// As many of them as were kept, from the beginning.
    pub kept: &'a [u8],
    pub bytes: u64,
    pub non_zero: u64,
}

impl<'a> RawBatch<'a> {
    pub fn whole(raw: &'a [u8]) -> Self {
        Self { kept: raw, bytes: raw.len() as u64, non_zero: non_zero(raw) }
    }
}

pub(crate) fn non_zero(raw: &[u8]) -> u64 {
    raw.iter().filter(|byte| **byte != 0).count() as u64
}

/// A batch after compression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Packed {
    pub bytes: u64,
    /// How many of them are zeros, which can cost less as calldata.
    pub zeros: u64,
}

impl Packed {
    fn exact(raw: &[u8], quality: u8) -> Self {
        let packed = compress(raw, quality);
        Self { bytes: packed.len() as u64, zeros: packed.len() as u64 - non_zero(&packed) }
    }

    /// The exact size of a sample that arms and probes with the same seed repeat. It is compressed once for all runs of the process.
    pub fn shared(raw: &[u8], quality: u8) -> Self {
        static KNOWN: Mutex<SortedMap<([u8; 32], u8), Packed>> = Mutex::new(SortedMap::new());
        let known = || KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        let key = (Sha256::digest(raw).into(), quality);
        if let Some(packed) = known().get(&key) {
            return *packed;
        }
        let packed = Self::exact(raw, quality);
        let mut known = known();
        if known.len() >= SHARED_MAX {
            known.clear();
        }
        known.insert(key, packed);
        packed
    }

    /// Compressed bytes look random.
    pub fn estimated(bytes: u64) -> Self {
        Self { bytes, zeros: bytes / 256 }
    }
}

/// What is known of the batches of one octave of lengths.
#[derive(Clone, Copy, Debug, Default)]
struct Octave {
    /// Before compression: all batches so far, the samples among them, and what was compressed at both qualities.
    seen_bytes: u64,
    sampled_bytes: u64,
    calibrated_bytes: usize,
    /// The size of the latter at the planned and at the fast quality.
    planned_bytes: u64,
    fast_bytes: u64,
    /// Weighted sums over the samples.
    non_zero: u64,
    packed_bytes: u64,
}

/// The samples of one node. Nodes share none, so that the order of their events does not matter.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sizes(SortedMap<u32, Octave>);

impl Sizes {
    /// The size of a batch. The bytes of a node's first one must have been kept, at least in part.
    pub fn of(&mut self, plan: &FleetModel, batch: RawBatch<'_>) -> Packed {
        let (quality, key) = (plan.batcher.brotli_quality, batch.bytes.ilog2());
        if plan.compresses_all {
            return Packed::exact(batch.kept, quality);
        }
        let is_whole = batch.kept.len() as u64 == batch.bytes;
        let nearest = self.0.keys().copied().min_by_key(|known_key| known_key.abs_diff(key));
        let octave = self.0.entry(nearest.filter(|_| !is_whole).unwrap_or(key)).or_default();
        let is_due = octave.sampled_bytes < FIRST_BYTES + octave.seen_bytes / INTERVAL;
        octave.seen_bytes += batch.bytes;
        if is_due && (is_whole || nearest.is_none()) {
            let sample = octave.sample(batch.kept, quality);
            if is_whole {
                return sample;
            }
        }
        Packed::estimated(
            (batch.non_zero * octave.packed_bytes + octave.non_zero / 2) / octave.non_zero.max(1),
        )
    }
}

impl Octave {
    /// Adds a sample, and returns its size at the planned `quality`.
    fn sample(&mut self, raw: &[u8], quality: u8) -> Packed {
        let packed = self.pack(raw, quality);
        let divisor = if self.non_zero > REMEMBERED_BYTES { 2 } else { 1 };
        self.non_zero = self.non_zero / divisor + non_zero(raw);
        self.packed_bytes = self.packed_bytes / divisor + packed.bytes;
        self.sampled_bytes += raw.len() as u64;
        packed
    }

    fn pack(&mut self, raw: &[u8], quality: u8) -> Packed {
        if quality <= FAST_QUALITY {
            return Packed::exact(raw, quality);
        }
        let fast_bytes = |raw| compress(raw, FAST_QUALITY).len() as u64;
        if self.calibrated_bytes < CALIBRATED_BYTES {
            let beginning = &raw[..raw.len().min(CALIBRATED_BYTES)];
            let planned = Packed::shared(beginning, quality);
            self.calibrated_bytes += beginning.len();
            self.planned_bytes += planned.bytes;
            self.fast_bytes += fast_bytes(beginning);
            if beginning.len() == raw.len() {
                return planned;
            }
        }
        Packed::estimated((fast_bytes(raw) * self.planned_bytes + self.fast_bytes / 2) / self.fast_bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shared_size_is_that_of_its_own_bytes_and_quality() {
        let squares: Vec<u8> = (0..500_u32).flat_map(|n| (n * n).to_be_bytes()).collect();
        let samples = [(&squares, 1), (&squares, 10), (&vec![7; squares.len()], 10)];
        let exact = samples.map(|(raw, quality)| Packed::exact(raw, quality));
        assert!(exact[0] != exact[1] && exact[1] != exact[2]);
        for _ in 0..2 {
            assert_eq!(samples.map(|(raw, quality)| Packed::shared(raw, quality)), exact);
        }
    }
}
