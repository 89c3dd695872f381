//! The first sightings of data columns against Xatu's raw data of 16 days.
//!
//! The references are medians over the slots in which all 128 columns were seen, the first within 6 s. The two days have 217 and 549 such
//! slots with 1 blob, 1,686 and 606 with 3, 1,093 and 623 with 6, 374 and 296 with 9, and 257 and 213 with 13 to 15. The other 14 days
//! are pooled, and have at least 2,909 in each class.

use super::beacon::{median, run};
use super::reality::within;
use crate::check::{Check, Effort, Evidence, Finding, Row};
use anyhow::Result;
use sim_model::records::record::SlotRecord;

/// Columns at observers.
pub const COLUMNS: Check = Check {
    name: "mainnet-sightings",
    family: "reality",
    question: "How long after the first of a block's columns do observers first see the median one and the one at p95?",
    expected: "on 11 December 2025, the 64th and the 122nd column came 29 and 51 ms after the first with one blob, and 89 and 168 ms \
               with 13 to 15. On 16 December they took 31 and 61 ms, and 103 and 181 ms",
    source: "ethPandaOps' Xatu data (CC BY 4.0), as extracted in ethp2p/notebooks at 219a653",
    tolerance: "25 % for the median column and 40 % for the one at p95",
    understood_miss: Some(
        "the median column is too early and the late ones are too late at nearly every number of blobs, and with one and nine blobs that leaves \
         the band. The number and the places of the real observers are not known",
    ),
    run: columns,
};

/// Fitted to the first day. Neither is published.
const FITTED: [&str; 2] = [
    r#"chain.data_columns.observers=Where(hardware: "datacenter", node_share: "15 %")"#,
    "chain.builders.relay.up=2 Gbit/s",
];

/// Every column has its own subnet, and nothing else loads the network.
const QUIET: [&str; 6] = [
    "chain.blobs.subnets=128",
    "chain.epochs=None",
    r#"chain.publication=(at: "1.5 s", missed: 0)"#,
    "chain.demand=None",
    "consensus.committees=2",
    "workload=Empty",
];

/// The days, with their roles.
const DAYS: [(&str, &str); 3] =
    [("fitted", "11 December"), ("predicted", "16 December"), ("predicted", "other days")];

/// Blobs, and for each day the time from the first column to the 64th and the 122nd, ms.
const MEASURED: [(u32, [[f64; 2]; 3]); 5] = [
    (3, [[49.0, 81.0], [53.0, 94.0], [53.0, 91.0]]),
    (1, [[29.0, 51.0], [31.0, 61.0], [27.0, 50.0]]),
    (6, [[63.0, 108.0], [68.0, 118.0], [65.0, 112.0]]),
    (9, [[70.0, 128.0], [81.0, 145.5], [74.0, 132.0]]),
    (14, [[89.0, 168.0], [103.0, 181.0], [94.0, 169.0]]),
];

/// The time from the first column to the 64th and the 122nd, if all were seen, ms. An observer reports a column once it has verified it.
fn after_first_ms(slot: &SlotRecord) -> Option<[f64; 2]> {
    let mut times_ns =
        slot.sightings.iter().map(|sighting| sighting.verified_ns).collect::<Option<Vec<u64>>>()?;
    times_ns.sort_unstable();
    (times_ns.len() == 128).then(|| [63, 121].map(|at| (times_ns[at] - times_ns[0]) as f64 / 1e6))
}

fn columns(effort: Effort) -> Result<Finding> {
    let (nodes, slots, seeds) = effort.pick((200, 3, 1), (200, 8, 4));
    let mut measured = MEASURED[..effort.pick(1, MEASURED.len())].to_vec();
    measured.sort_by_key(|measurement| measurement.0);
    let mut rows = DAYS.map(|_| Vec::new());
    for (blobs, days) in measured {
        let others = format!("chain.blobs.others={blobs}");
        let mut slot_delays_ms = Vec::new();
        for seed in 1..=seeds {
            let record = run(nodes, slots, seed, &[&QUIET[..], &FITTED, &[&others]].concat())?;
            let blocks = record.blocks.iter().filter(|block| block.measured);
            slot_delays_ms
                .extend(blocks.filter_map(|block| after_first_ms(&record.slots[block.slot as usize - 1])));
        }
        let sample = format!("{} slots on {nodes} nodes", slot_delays_ms.len());
        for (((role, day), expected_ms), rows) in DAYS.into_iter().zip(days).zip(&mut rows) {
            for (at, (name, share)) in [("median", 0.25), ("p95", 0.4)].into_iter().enumerate() {
                let ms = median(slot_delays_ms.iter().map(|delays_ms| delays_ms[at]).collect());
                let case = format!("{role}: {day}, blobs {blobs}: {name}");
                rows.push(
                    Row::new(case, ms, within(expected_ms[at], share), "ms", &sample)
                        .counts_as(Evidence::BesideFit),
                );
            }
        }
    }
    Ok(Finding { rows: rows.concat(), ..Finding::default() })
}
