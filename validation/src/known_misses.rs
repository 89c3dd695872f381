//! The rows that are known to miss their reference. The reason is in their check's `understood_miss`.
//!
//! Each is excused only near the value that it had when the miss was explained. A row that leaves its band needs a new
//! explanation, not just a new value here.

use crate::check::{Check, Expected, Row};

/// Half the width of a band, as a share of the recorded value. It covers the smaller samples of the quick effort.
const BAND_SHARE: f64 = 0.2;

/// Check, case, and the value at full effort in the row's unit.
const KNOWN_MISSES: &[(&str, &str, f64)] = &[
    ("reality-single-stream", "Quic: rust-libp2p", 1_270.0),
    ("reality-single-stream", "QuicGo: go-libp2p", 1_332.0),
    ("reality-single-stream", "Tcp: rust-libp2p", 2_130.0),
    ("reality-single-stream", "Tcp: go-libp2p", 2_130.0),
    ("reality-gossipsub-shadow", "1500 nodes, 1800 kB: duplicates", 5.1),
    ("reality-gossipsub-shadow", "1500 nodes, 1800 kB: last node", 6.8),
    ("reality-gossipsub-tcp", "64 x 128 KiB: duplicates", 6.6),
    ("reality-mainnet-relays", "107 kB: 95 %", 519.0),
    ("reality-mainnet-columns", "3 blobs: first to last column", 21.6),
    ("reality-mainnet-columns", "20 blobs against one: all columns", 133.0),
    ("mainnet-slots", "mostly input: arrival 2.0 to 2.8 s, blocks", 29.0),
    ("mainnet-slots", "predicted: arrival before 2.0 s, wrong head", 0.1),
    ("mainnet-slots", "predicted: missed slot, two thirds of the attestations", 225.0),
    ("mainnet-slots", "predicted: missed slot, 95 % of the attestations", 886.0),
    ("mainnet-finality", "predicted: a rollup's transaction, median", 17.2),
    ("attestation-bundles", "two thirds in aggregates after 8 s, median", 609.0),
    ("workload-mainnet", "revm43-memory-2026: AccessList, 16 cores", 3.55),
    ("workload-mainnet", "disk-2026: AccessList, 16 cores", 6.3),
    ("clients-new-payload", "ethrex: gain from access lists", 2.73),
    ("clients-new-payload", "besu: p95", 267.0),
    ("bitcoin-gervais-grid", "all rows: stale blocks over published", 1.34),
    ("bitcoin-compact-blocks", "half of the nodes", 22.0),
    ("bitcoin-compact-blocks", "nine tenths", 27.0),
    ("bitcoin-measured", "2012, 87 kB: half", 2.5),
    ("bitcoin-measured", "2012, 87 kB: nine tenths", 5.0),
    ("bitcoin-measured", "2014 to 2015, 540 kB: half", 11.2),
    ("bitcoin-measured", "2014 to 2015, 540 kB: nine tenths", 28.3),
    ("bitcoin-measured", "the same, pools have blocks at once: nine tenths", 16.3),
];

/// The values for which a row's miss is excused; `None` for a row that has to hold.
pub(crate) fn band(check: &Check, row: &Row) -> Option<Expected> {
    check.understood_miss?;
    let (.., value) = KNOWN_MISSES.iter().find(|(name, case, _)| *name == check.name && *case == row.case)?;
    Some(Expected::Within { low: value * (1.0 - BAND_SHARE), high: value * (1.0 + BAND_SHARE) })
}

/// Whether a row is a known miss and lies within its band.
pub(crate) fn excuses(check: &Check, row: &Row) -> bool {
    band(check, row).is_some_and(|band| band.accepts(row.measured))
}
