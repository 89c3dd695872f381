//! Sizes on the wire: signed transactions after snappy compression.
//!
//! **Captures** the size of transactions and blocks as gossip and devp2p send them: really compressed, with the format's
//! own algorithm. Signatures, which do not compress, are drawn from the transaction's fields. **Leaves out** framing; the encoding
//! of recorded transactions, whose unknown bytes count as random. **Source** consensus specification (gossip: `ssz_snappy`, one
//! block of snappy's raw format per message), devp2p 5. **Checked against** the recorded blocks' range, 0.38 to 0.93 of the plain
//! size (`tests/it/execution_blocks.rs`).

use super::transaction::{Signature, Transaction};
use parallel_evm::{TxEnv, TxKind};
use sim_model::kernel::random::{Purpose, draw, draw_pair};

/// The approximate size of a signed call, bytes.
const USUAL_BYTES: usize = 224;

/// Size of some bytes after snappy, bytes.
pub fn compressed_len(bytes: &[u8]) -> u64 {
    // Only input longer than 4 GB is refused, and none occurs.
    snap::raw::Encoder::new().compress_vec(bytes).map_or(bytes.len() as u64, |packed| packed.len() as u64)
}

/// Size of some transactions in one message, after snappy, bytes.
pub fn message_len<'a>(transactions: impl Iterator<Item = &'a Transaction>) -> u64 {
    let mut bytes = Vec::with_capacity(transactions.size_hint().0 * USUAL_BYTES);
    transactions.for_each(|transaction| sign(transaction, &mut bytes));
    compressed_len(&bytes)
}

/// Size of some transactions in a message each, after snappy, bytes.
pub fn separate_len<'a>(transactions: impl Iterator<Item = &'a Transaction>) -> u64 {
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    let alone = |transaction: &Transaction| {
        bytes.clear();
        sign(transaction, &mut bytes);
        compressed_len(&bytes)
    };
    transactions.map(alone).sum()
}

/// Appends a transaction with a signature that belongs to it.
pub fn sign(transaction: &Transaction, out: &mut Vec<u8>) {
    let from: [u8; 8] = transaction.from[12..].try_into().unwrap_or_default();
    let sender = u64::from_be_bytes(from);
    let mut words = [[0_u8; 32]; 2];
    for (index, half) in words.as_flattened_mut().as_chunks_mut::<16>().0.iter_mut().enumerate() {
        let [high, low] = draw_pair(sender, Purpose::CONTENT, index as u64, transaction.nonce);
        half[..8].copy_from_slice(&high.to_be_bytes());
        half[8..].copy_from_slice(&low.to_be_bytes());
    }
    let [r, mut s] = words;
    // Since EIP-2, s is in the lower half of the curve's order.
    s[0] &= 0x7f;
    transaction.encode_signed(&Signature { odd: r[31] & 1 == 1, r, s }, out);
}

/// Appends a recorded transaction of `len` bytes: its known fields, and random bytes for the rest.
pub fn recorded(transaction: &TxEnv, len: u32, out: &mut Vec<u8>) {
    let end = out.len() + len as usize;
    let mut push = |bytes: &[u8]| out.extend_from_slice(&bytes[..bytes.len().min(end - out.len())]);
    push(&transaction.nonce.to_be_bytes()[6..]);
    push(&transaction.gas_price.to_be_bytes()[10..]);
    push(&transaction.gas_limit.to_be_bytes()[5..]);
    if let TxKind::Call(to) = transaction.kind {
        push(to.as_slice());
    }
    push(&transaction.value.to_be_bytes_trimmed_vec());
    push(&transaction.data);
    for item in transaction.access_list.iter() {
        push(item.address.as_slice());
        item.storage_keys.iter().for_each(|key| push(key.as_slice()));
    }
    let mut word = 0;
    while out.len() < end {
        let bytes = draw(transaction.nonce, Purpose::CONTENT, end as u64, word).to_be_bytes();
        out.extend_from_slice(&bytes[..8.min(end - out.len())]);
        word += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zeros_go_and_noise_stays() {
        assert!(compressed_len(&[0; 10_000]) < 600);
        let noise: Vec<u8> = (0..1_250).flat_map(|n| draw(1, Purpose::CONTENT, 0, n).to_be_bytes()).collect();
        assert!((10_000..10_020).contains(&compressed_len(&noise)));
        assert!(compressed_len(&[]) <= 1);
    }

    #[test]
    fn a_recorded_transaction_has_its_length() {
        let transaction = TxEnv { nonce: 7, data: vec![0; 100].into(), ..TxEnv::default() };
        for len in [0, 1, 50, 111, 250] {
            let mut out = vec![1, 2, 3];
            recorded(&transaction, len, &mut out);
            assert_eq!(out.len(), 3 + len as usize);
        }
    }
}
