//! Real bytes: transactions as they are signed and sent, batches as they are compressed.
//!
//! **Captures** a batch as its blocks in order: for each the time since the last block and the number of transactions, then the
//! transactions in their EIP-2718 encoding, compressed by Brotli. Signatures are drawn at random, which is what signatures look
//! like to a compressor. **Leaves out** the framing of a particular rollup (frames, span batches that take transactions apart,
//! Arbitrum's segments), which changes a block by a few bytes.
//! **Parameters** Brotli's quality; the window is 2^22 bytes. **Source** Brotli (RFC 7932) is what Arbitrum and, since Fjord, the
//! OP Stack use. **Checked against** published bytes per transaction by kind (`tests/it/rollup_compress.rs`).

use crate::chain::transaction::{Signature, Transaction};
use brotli::enc::BrotliEncoderParams;
use sim_model::chain::transaction::SignatureSize;
use sim_model::kernel::random::{Purpose, draw, draw_pair};
use std::ops::RangeInclusive;

/// Logarithm of Brotli's window. Below the lower end, its header and its blocks have other lengths.
const WINDOW_BITS: RangeInclusive<u32> = 18..=22;

/// Appends a transaction as it was signed; `seed` and `number` determine the signature.
pub fn encode(transaction: &Transaction, seed: u64, number: u64, out: &mut Vec<u8>) {
    let mut words = [[0_u8; 32]; 2];
    for (index, half) in words.as_flattened_mut().as_chunks_mut::<16>().0.iter_mut().enumerate() {
        let [high, low] = draw_pair(seed, Purpose::CONTENT, index as u64, number);
        half[..8].copy_from_slice(&high.to_be_bytes());
        half[8..].copy_from_slice(&low.to_be_bytes());
    }
    let [r, s] = words;
    // Since EIP-2, s is in the lower half of the curve's order.
    let s = {
        let mut s = s;
        s[0] &= 0x7f;
        s
    };
    transaction.encode_signed(&Signature { odd: r[31] & 1 == 1, r, s }, out);
}

/// Gives another size to the signature with which the transaction at the end of `out` ends. `seed` and `number` are as in [`encode`].
pub fn resize_signature(signature: SignatureSize, seed: u64, number: u64, out: &mut Vec<u8>) {
    let end = signature.applied_to(1, out.len() as u64) as usize;
    let words = (0..).flat_map(|word| draw(seed ^ number, Purpose::CONTENT, 1 << 44, word).to_be_bytes());
    out.extend(words.take(end.saturating_sub(out.len())));
    out.truncate(end);
}

/// Appends the head of a block in a batch: ms since the last block and number of transactions.
pub fn encode_block_head(since_ms: u64, transactions: u32, out: &mut Vec<u8>) {
    for mut value in [since_ms, u64::from(transactions)] {
        while value >= 0x80 {
            out.push(value as u8 | 0x80);
            value >>= 7;
        }
        out.push(value as u8);
    }
}

/// Compresses a batch.
pub fn compress(raw: &[u8], quality: u8) -> Vec<u8> {
    // The highest qualities clear 8 bytes for each byte of the window. A smaller one gives the same size while the batch stays below
    // a quarter of it, where the encoder ends a meta-block.
    let bits = (4 * raw.len() + 1).next_power_of_two().ilog2();
    with_window(raw, quality, bits.clamp(*WINDOW_BITS.start(), *WINDOW_BITS.end()))
}

fn with_window(raw: &[u8], quality: u8, bits: u32) -> Vec<u8> {
    let params = BrotliEncoderParams {
        quality: i32::from(quality),
        lgwin: bits as i32,
        size_hint: raw.len(),
        ..BrotliEncoderParams::default()
    };
    let mut out = Vec::with_capacity(raw.len() / 2 + 64);
    // Compressing from memory to memory cannot fail.
    brotli::BrotliCompress(&mut &raw[..], &mut out, &params).expect("a vector takes all bytes");
    out
}

/// Decompresses a batch.
pub fn decompress(compressed: &[u8]) -> Option<Vec<u8>> {
    let mut out = Vec::new();
    brotli::BrotliDecompress(&mut &compressed[..], &mut out).ok()?;
    Some(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_compressed_comes_back() {
        let raw: Vec<u8> = (0..5_000_u32).flat_map(|n| (n / 7).to_be_bytes()).collect();
        for quality in [0, 5, 9, 11] {
            let packed = compress(&raw, quality);
            assert!(packed.len() < raw.len() / 3, "quality {quality}: {}", packed.len());
            assert_eq!(decompress(&packed).as_deref(), Some(&raw[..]));
        }
        assert_eq!(decompress(&compress(&[], 9)).as_deref(), Some(&[][..]));
    }

    #[test]
    fn the_smaller_window_changes_only_the_first_byte() {
        // Like transactions: a random signature, and fields that repeat. The encoder counts literals only when a match follows.
        let random = |at: u64| draw_pair(1, Purpose::CONTENT, 0, at)[0] % 200;
        let byte = |at: u64| if at % 100 < 65 { random(at) } else { at % 100 } as u8;
        let bytes: Vec<u8> = (0..200_000).map(byte).collect();
        for length in [0, 300, 20_000, 65_535, 65_536, 131_071, 200_000] {
            for quality in 0..=if length < 100_000 { 11 } else { 9 } {
                let raw = &bytes[..length];
                let (fitted, full) = (compress(raw, quality), with_window(raw, quality, *WINDOW_BITS.end()));
                assert!(fitted[0] != 0 && fitted[1..] == full[1..], "{length} bytes at quality {quality}");
            }
        }
    }

    #[test]
    fn block_heads_are_short() {
        let mut out = Vec::new();
        encode_block_head(250, 3, &mut out);
        assert_eq!(out, [0xfa, 0x01, 3]);
    }
}
