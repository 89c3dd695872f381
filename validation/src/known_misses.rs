//! The rows that are known to miss their reference. The reason is in their check's `understood_miss`.
//!
//! Runs are deterministic, so each is pinned to one value per effort. A pin adds a row to its check, which fails if the value
//! moves by more than 2 % or if the check no longer measures it. A known miss that starts to hold fails too, until its pin is
//! removed. A value that has moved needs an explanation, and not only a new number here.

use crate::check::{Check, Effort, Expected, Finding, Row};

/// How far a value may move, as a share of the pinned one.
const BAND_SHARE: f64 = 0.02;

/// Check, case, and the value in the row's unit.
pub type Pin = (&'static str, &'static str, f64);

const FULL: &[Pin] = &[
    ("host-execution", "predicted: nethermind: p99", 204.3),
    ("host-execution", "predicted: erigon: p99", 1_105.0),
    ("mainnet-sightings", "fitted: 11 December, blobs 1: p95", 78.89),
    ("reality-single-stream", "Quic: rust-libp2p", 1_270.0),
    ("reality-single-stream", "QuicGo: go-libp2p", 1_332.0),
    ("reality-single-stream", "Tcp: rust-libp2p", 2_130.0),
    ("reality-single-stream", "Tcp: go-libp2p", 2_130.0),
    ("reality-gossipsub-shadow", "1500 nodes, 1800 kB: duplicates", 4.993),
    ("reality-gossipsub-shadow", "1500 nodes, 1800 kB: last node", 6.561),
    ("reality-gossipsub-tcp", "64 x 128 KiB: duplicates", 6.41),
    ("fast-chains", "solana-alpenglow: finality of an empty block", 81.58),
    ("fast-chains", "aptos: cost of certified batches", 123.2),
    ("reality-gossipsub-quic", "1024 KiB, whole: median", 3.459),
    ("reality-gossipsub-quic", "2048 KiB, whole: median", 8.411),
    ("reality-gossipsub-tcp", "1 x 8192 KiB: duplicates", 9.381),
    ("reality-gossipsub-shadow", "1500 nodes, 200 kB: last node", 1.3),
    ("reality-proposals", "Preamble, 1000 kB: last node", 1.041),
    ("reality-proposals", "Preamble, 200 kB: duplicates saved", 66.75),
    ("reality-proposals", "Rlnc, 1 MB without CPU time: p95", 0.94),
    ("reality-proposals", "Rlnc, 2.5 MB on the devnet: median", 3.277),
    ("reality-mainnet-columns", "3 blobs: first to last column", 23.81),
    ("reality-mainnet-columns", "20 blobs against one: all columns", 133.0),
    ("mainnet-slots", "predicted: arrival before 2.0 s, wrong head", 0.5644),
    ("mainnet-late-blocks", "predicted: published at 3.8 to 4.0 s, orphaned", 16.33),
    ("mainnet-blobs", "predicted: blobs 15, wrong head, p75", 0.6357),
    ("mainnet-blobs", "predicted: blobs 15, wrong head, p95", 3.421),
    ("mainnet-blobs", "predicted: columns that a supernode receives, 21 blobs", 30.86),
    ("mainnet-blobs", "predicted: traffic of a supernode, 14 blobs", 19.82),
    ("mainnet-incident", "mostly input: slots without a block", 24.0),
    ("mainnet-finality", "predicted: a rollup's transaction, median", 18.68),
    ("attestation-bundles", "two thirds in aggregates after 8 s, median", 624.4),
    ("workload-mainnet", "revm43-memory-2026: AccessList, 16 cores", 3.184),
    ("workload-mainnet", "disk-2026: AccessList, 16 cores", 5.832),
    ("parallel-gains", "predicted: grevm, swaps", 18.93),
    ("parallel-gains", "fitted: pevm, block 14396881", 2.539),
    ("clients-stages", "predicted: trie-2026, parallel root, 10k accounts", 15.19),
    ("clients-stages", "predicted: nethermind, transfer to self", 68.01),
    ("clients-stages", "predicted: ethrex, gain from access lists", 2.771),
    ("clients-stages", "predicted: besu, block 24545545", 297.7),
    ("clients-stages", "predicted: besu, block 24545545, reads", 11.07),
    ("clients-stages", "predicted: trie-2026, Monad's block 19000099", 20.7),
    ("clients-stages", "predicted: trie-2026, Monad's block 19000099, senders", 0.6041),
    ("clients-stages", "predicted: trie-2026, Monad's block 19000099, execution", 2.946),
    ("clients-stages", "predicted: geth, held out: 30.1 Mgas in #35404", 75.44),
    ("clients-stages", "predicted: erigon, held out: 30 Mgas in #19589", 209.8),
    ("clients-stages", "predicted: erigon, held out: 30 Mgas in #21454, root", 145.8),
    ("clients-stages", "predicted: besu, held out: large blocks in its manual", 208.4),
    ("clients-stages", "predicted: reth, held out: 1 Ggas in #23373", 861.7),
    ("clients-stages", "predicted: erigon, held out: payment with lists in #21386", 224.0),
    ("clients-stages", "predicted: erigon, held out: slot overwritten without lists in #20920", 238.0),
    ("clients-stages", "predicted: geth, held out: slot overwritten without lists, the same source", 197.0),
    ("clients-stages", "predicted: besu, held out: slot overwritten without lists, the same source", 276.0),
    (
        "clients-stages",
        "predicted: nethermind, held out: slot overwritten without lists, the same source",
        251.0,
    ),
    ("clients-stages", "predicted: nethermind, held out: slot read with lists in #11954", 8.147),
    ("bitcoin-gervais-grid", "all rows: stale blocks over published", 1.34),
    ("bitcoin-compact-blocks", "half of the nodes", 22.0),
    ("bitcoin-compact-blocks", "nine tenths", 27.0),
    ("bitcoin-measured", "2012, 87 kB: half", 2.496),
    ("bitcoin-measured", "2012, 87 kB: nine tenths", 4.958),
    ("bitcoin-measured", "2014 to 2015, 540 kB: half", 11.2),
    ("bitcoin-measured", "2014 to 2015, 540 kB: nine tenths", 28.3),
    ("bitcoin-measured", "the same, pools have blocks at once: nine tenths", 16.3),
    ("mainnet-slots", "mostly input: arrival 2.0 to 2.8 s, blocks", 32.03),
    ("mainnet-slots", "predicted: arrival 2.0 to 2.8 s, wrong head", 0.7598),
    ("mainnet-slots", "predicted: from arrival to head, median", 180.5),
    ("mainnet-sightings", "predicted: other days, blobs 1: median", 34.94),
    ("mainnet-sightings", "predicted: other days, blobs 1: p95", 78.89),
    ("mainnet-sightings", "fitted: 11 December, blobs 14: p95", 237.0),
    ("mainnet-sightings", "predicted: other days, blobs 14: p95", 237.0),
    ("mainnet-slots", "mostly input: arrival later, blocks", 8.203),
];

/// The quick effort has smaller samples and fewer rows.
const QUICK: &[Pin] = &[
    ("host-execution", "predicted: nethermind: p99", 185.5),
    ("host-execution", "predicted: erigon: p99", 1105.0),
    ("reality-single-stream", "Quic: rust-libp2p", 1270.0),
    ("reality-single-stream", "QuicGo: go-libp2p", 1332.0),
    ("reality-single-stream", "Tcp: rust-libp2p", 2130.0),
    ("reality-single-stream", "Tcp: go-libp2p", 2130.0),
    ("reality-gossipsub-shadow", "1500 nodes, 1800 kB: last node", 6.171),
    ("reality-gossipsub-shadow", "1500 nodes, 1800 kB: duplicates", 5.091),
    ("reality-gossipsub-tcp", "64 x 128 KiB: duplicates", 6.511),
    ("reality-gossipsub-shadow", "1500 nodes, 200 kB: last node", 1.73),
    ("reality-gossipsub-quic", "1024 KiB, whole: median", 3.31),
    ("reality-proposals", "Preamble, 1000 kB: last node", 1.101),
    ("reality-proposals", "Rlnc, 1 MB without CPU time: p95", 0.7833),
    ("reality-proposals", "Rlnc, 2.5 MB on the devnet: median", 2.977),
    ("fast-chains", "solana-alpenglow: finality of an empty block", 102.0),
    ("reality-mainnet-columns", "3 blobs: first to last column", 27.84),
    ("reality-mainnet-columns", "20 blobs against one: all columns", 133.2),
    ("mainnet-slots", "predicted: arrival before 2.0 s, wrong head", 0.5291),
    // It holds at the full effort; the quick one has only a few such blocks.
    ("mainnet-slots", "fitted: arrival later, wrong head", 9.051),
    ("mainnet-blobs", "predicted: columns that a supernode receives, 21 blobs", 32.42),
    ("mainnet-blobs", "predicted: traffic of a supernode, 14 blobs", 20.8),
    ("mainnet-finality", "predicted: a rollup's transaction, median", 18.69),
    ("attestation-bundles", "two thirds in aggregates after 8 s, median", 563.5),
    ("workload-mainnet", "revm43-memory-2026: AccessList, 16 cores", 3.184),
    ("workload-mainnet", "disk-2026: AccessList, 16 cores", 5.832),
    ("parallel-gains", "predicted: grevm, swaps", 18.93),
    ("parallel-gains", "fitted: pevm, block 14396881", 2.539),
    ("clients-stages", "predicted: trie-2026, parallel root, 10k accounts", 15.19),
    ("clients-stages", "predicted: nethermind, transfer to self", 68.01),
    ("clients-stages", "predicted: ethrex, gain from access lists", 2.771),
    ("clients-stages", "predicted: besu, block 24545545", 297.7),
    ("clients-stages", "predicted: besu, block 24545545, reads", 11.07),
    ("clients-stages", "predicted: trie-2026, Monad's block 19000099", 20.7),
    ("clients-stages", "predicted: trie-2026, Monad's block 19000099, senders", 0.6041),
    ("clients-stages", "predicted: trie-2026, Monad's block 19000099, execution", 2.946),
    ("clients-stages", "predicted: geth, held out: 30.1 Mgas in #35404", 75.44),
    ("clients-stages", "predicted: erigon, held out: 30 Mgas in #19589", 209.8),
    ("clients-stages", "predicted: erigon, held out: 30 Mgas in #21454, root", 145.8),
    ("clients-stages", "predicted: besu, held out: large blocks in its manual", 208.4),
    ("clients-stages", "predicted: reth, held out: 1 Ggas in #23373", 861.7),
    ("clients-stages", "predicted: erigon, held out: payment with lists in #21386", 224.0),
    ("clients-stages", "predicted: erigon, held out: slot overwritten without lists in #20920", 238.0),
    ("clients-stages", "predicted: geth, held out: slot overwritten without lists, the same source", 197.0),
    ("clients-stages", "predicted: besu, held out: slot overwritten without lists, the same source", 276.0),
    (
        "clients-stages",
        "predicted: nethermind, held out: slot overwritten without lists, the same source",
        251.0,
    ),
    ("clients-stages", "predicted: nethermind, held out: slot read with lists in #11954", 8.147),
    ("bitcoin-compact-blocks", "half of the nodes", 20.62),
    ("bitcoin-compact-blocks", "nine tenths", 27.23),
    ("bitcoin-measured", "2012, 87 kB: half", 2.496),
    ("bitcoin-measured", "2012, 87 kB: nine tenths", 4.958),
    ("mainnet-slots", "predicted: from arrival to head, median", 176.6),
    ("mainnet-late-blocks", "fitted: published from 3.4 s, wrong head", 9.373),
];

/// The known misses at an effort.
pub fn pins(effort: Effort) -> &'static [Pin] {
    effort.pick(QUICK, FULL)
}

/// Whether a row compares a known miss with its pin.
pub(crate) fn is_pin(row: &Row) -> bool {
    row.case.ends_with(&pin_case(""))
}

/// The case of the row that compares a known miss with its pin.
fn pin_case(case: &str) -> String {
    format!("{case} (known miss)")
}

/// Adds the row of each pin after its known miss, and a note for each line of this file that is out of date.
pub fn pinned(check: &Check, effort: Effort, mut finding: Finding) -> Finding {
    if check.understood_miss.is_none() || finding.skipped {
        return finding;
    }
    let place = format!("`{}` in validation/src/known_misses.rs", effort.pick("QUICK", "FULL"));
    let line = |case: &str, value: f64| format!("({:?}, {case:?}, {:?}),", check.name, four_digits(value));
    let mut left: Vec<&Pin> = pins(effort).iter().filter(|pin| pin.0 == check.name).collect();
    for row in std::mem::take(&mut finding.rows) {
        let pin = left.iter().position(|pin| pin.1 == row.case).map(|at| left.remove(at));
        let pin_row = pin.map(|pin| compared(pin, row.measured, row.unit, &row.sample));
        if let Some((_, case, value)) = pin.filter(|_| row.holds()) {
            finding
                .notes
                .push(format!("This row now holds, so remove it from {place}: {}", line(case, *value)));
        } else if !row.holds() && !pin_row.as_ref().is_some_and(Row::holds) {
            let line = line(&row.case, row.measured);
            finding.notes.push(format!("Once this value is explained, pin it in {place}: {line}"));
        }
        finding.rows.extend([row].into_iter().chain(pin_row));
    }
    for pin in left {
        finding.notes.push(format!("The check has no row for this pin of {place}: {}", line(pin.1, pin.2)));
        finding.rows.push(compared(pin, f64::NAN, "", "not measured"));
    }
    finding
}

fn compared(&(_, case, value): &Pin, measured: f64, unit: &'static str, sample: &str) -> Row {
    let width = BAND_SHARE * value.abs();
    Row::new(
        pin_case(case),
        measured,
        Expected::Within { low: value - width, high: value + width },
        unit,
        sample,
    )
}

fn four_digits(value: f64) -> f64 {
    format!("{value:.3e}").parse().unwrap_or(value)
}

/// The values for which a row's miss is excused; `None` for a row that has to hold.
pub(crate) fn band(finding: &Finding, row: &Row) -> Option<Expected> {
    let case = pin_case(&row.case);
    finding.rows.iter().find(|other| other.case == case).map(|pin| pin.expected)
}

/// Whether a row is a known miss and lies within its band.
pub(crate) fn excuses(finding: &Finding, row: &Row) -> bool {
    band(finding, row).is_some_and(|band| band.accepts(row.measured))
}
