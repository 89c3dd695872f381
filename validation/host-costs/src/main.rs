//! Measures on one core what the libraries of real clients take per message and per megabyte, and prints a Markdown table.

use ring::signature::KeyPair;
use ring::{aead, digest, signature};
use std::hint::black_box;
use std::io::Write;
use std::time::Instant;

const MB: usize = 1_000_000;
/// The payload of a QUIC packet, and of a shred, bytes.
const PACKET: usize = 1_200;
const SHRED: usize = 1_024;
/// Data shreds in a set of Solana, which has as many coding shreds.
const SET: usize = 32;
const REPEATS: usize = 101;

/// The quartiles of the time of `work`, s.
fn quartiles_s(mut work: impl FnMut()) -> [f64; 3] {
    let time_s = |_| {
        let start = Instant::now();
        work();
        start.elapsed().as_secs_f64()
    };
    let mut times: Vec<f64> = (0..REPEATS).map(time_s).collect();
    times.sort_by(f64::total_cmp);
    [1, 2, 3].map(|quarter| times[REPEATS * quarter / 4])
}

fn row(what: &str, (unit, per_s): (&str, f64), work: impl FnMut()) {
    let [low, median, high] = quartiles_s(work).map(|s| s * per_s);
    println!("| {what} | {median:.2} {unit} | {low:.2} to {high:.2} |");
}

/// A megabyte of ABI words, of which half are random and half are small numbers. Snappy halves it, as it does mainnet's blocks.
fn block() -> Vec<u8> {
    let mut bytes = vec![0; MB];
    blake3::Hasher::new().finalize_xof().fill(&mut bytes);
    bytes.chunks_mut(32).filter(|word| word[0] < 140).for_each(|word| word[..31].fill(0));
    bytes
}

/// The root of a binary tree over words of 32 bytes, as in SSZ.
fn merkle_root(bytes: &[u8]) -> Vec<u8> {
    if bytes.len() <= 32 {
        return bytes.to_vec();
    }
    let mut level = Vec::with_capacity(bytes.len() / 2 + 32);
    bytes.chunks(64).for_each(|pair| level.extend(digest::digest(&digest::SHA256, pair).as_ref()));
    merkle_root(&level)
}

fn per_byte(block: &[u8]) {
    let unit = ("ms per MB", 1e3);
    let key = aead::LessSafeKey::new(aead::UnboundKey::new(&aead::AES_128_GCM, &[7; 16]).expect("a key"));
    let nonce = || aead::Nonce::assume_unique_for_key([0; 12]);
    let mut packet = block[..PACKET].to_vec();
    key.seal_in_place_append_tag(nonce(), aead::Aad::empty(), &mut packet).expect("it is short");
    row("decrypting QUIC packets (ring, AES-128-GCM)", unit, || {
        for _ in 0..MB / PACKET {
            black_box(
                key.open_in_place(nonce(), aead::Aad::empty(), &mut packet.clone()).expect("it is authentic"),
            );
        }
    });
    let compressed = snap::raw::Encoder::new().compress_vec(block).expect("it is short");
    row("decompressing (snap), per MB of output", unit, || {
        black_box(snap::raw::Decoder::new().decompress_vec(&compressed).expect("it is valid"));
    });
    row("SHA-256 of the message (ring)", unit, || _ = black_box(digest::digest(&digest::SHA256, block)));
    row("SHA-256 tree over words of 32 bytes (ring)", unit, || _ = black_box(merkle_root(block)));
    row("BLAKE3 of the message", unit, || _ = black_box(blake3::hash(block)));
    let shreds: Vec<&[u8]> = block.chunks(SHRED).take(SET).collect();
    let encode = || reed_solomon_simd::encode(SET, SET, &shreds).expect("a set");
    let (coding, sets) = (encode(), MB as f64 / (SET * SHRED) as f64);
    row("Reed-Solomon coding, 32 and 32 shreds (reed-solomon-simd)", (unit.0, 1e3 * sets), || {
        _ = black_box(encode())
    });
    row("recovering half of these shreds", (unit.0, 1e3 * sets), || {
        let (data, coding) = (shreds.iter().enumerate().step_by(2), coding.iter().enumerate().step_by(2));
        black_box(reed_solomon_simd::decode(SET, SET, data, coding).expect("enough shreds"));
    });
    let path = std::env::temp_dir().join(format!("host-costs-{}", std::process::id()));
    let mut file = std::fs::File::create(&path).expect("a temporary file");
    row("appending to a file, without a sync", unit, || file.write_all(block).expect("room on the disk"));
    std::fs::remove_file(path).expect("it was created");
}

fn per_message(message: &[u8]) {
    let unit = ("ms", 1e3);
    let pair = signature::Ed25519KeyPair::from_seed_unchecked(&[7; 32]).expect("a seed");
    let (public, signed) =
        (signature::UnparsedPublicKey::new(&signature::ED25519, pair.public_key()), pair.sign(message));
    row("verifying an Ed25519 signature (ring)", unit, || {
        public.verify(message, signed.as_ref()).expect("it is valid")
    });
    let (secret, domain) = (
        blst::min_pk::SecretKey::key_gen(&[7; 32], &[]).expect("a seed"),
        b"BLS_SIG_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_",
    );
    let (public, signed) = (secret.sk_to_pk(), secret.sign(message, domain, &[]));
    row("verifying a BLS signature (blst)", unit, || {
        assert_eq!(signed.verify(true, message, domain, &[], &public, false), blst::BLST_ERROR::BLST_SUCCESS);
    });
}

fn main() {
    println!("| work | median | quartiles |\n|---|---|---|");
    let block = block();
    per_byte(&block);
    per_message(&block[..32]);
}
