//! The preset `mainnet` against measurements of late blocks, epoch boundaries, blobs and local blocks.
//!
//! Each row says whether a parameter was fitted to it. Only predicted rows are evidence.

use super::beacon::{mean, median, metric, received_per_slot_mb, run};
use super::reality::within;
use crate::check::{Check, Effort, Evidence, Expected, Finding, Row};
use anyhow::Result;
use sim_core::RunRecord;
use sim_model::net::message::MessageKind;
use sim_model::records::record::BlockRecord;
use sim_report::metrics::Quantity;

/// Votes and orphans by publication time.
pub const LATE_BLOCKS: Check = Check {
    name: "mainnet-late-blocks",
    family: "reality",
    question: "How many votes does a late block lose, and from when on is it orphaned?",
    expected: "canonical blocks that are first seen in the 200 ms from 3.0, 3.2, 3.4 and 3.6 s lose 2.9, 7.7, 21.9 and 53.2 % of the head \
               votes. Until 3.7 s, fewer blocks are orphaned than the 5 % of the next 100 ms; from 3.8 s, 44 % are",
    source: "aubury.org: timing-game-attestation-cliff (50,110 slots) and orphan-cliff (30 days), February 2026",
    tolerance: "40 %, as for every tail",
    understood_miss: Some(
        "half of the blocks of these runs are late, whereas mainnet's late blocks stand alone. A reorg needs a strong parent and a prompt \
         next proposer, so at most about a quarter are orphaned here. The quick effort has few blocks and a small network, which loses fewer votes",
    ),
    run: late_blocks,
};

/// The first slot of an epoch, and blocks without a builder.
pub const SLOT_KINDS: Check = Check {
    name: "mainnet-slot-kinds",
    family: "reality",
    question: "How do an epoch's first slot and a locally built block differ from the others?",
    expected: "5.41 % of the votes are for a wrong head in an epoch's first slot, and 0.90 % in the others. The median local block has \
               11 Mgas and the median relayed one 30 Mgas, which is 2.4 times as large in bytes",
    source: "aubury.org, epoch-transition-tax (February 2026); ethpandaops/investigations, block-size-vs-propagation (50,318 blocks)",
    tolerance: "25 % for medians, and 40 % for shares of late votes, which are tails",
    understood_miss: None,
    run: slot_kinds,
};

/// The cost of blobs.
pub const BLOBS: Check = Check {
    name: "mainnet-blobs",
    family: "reality",
    question: "How many votes do blobs cost, how often does a blobpool lack one, and what does a supernode receive?",
    expected: "the share of validators without a vote for the block has a p75 of 0.9 % and a p95 of 2.4 % with one blob, and 1.8 and 7 % \
               with 15. Between 1.7 and 14 % of the lookups in the blobpool fail. With 21 blobs, the 128 columns have 5.58 MB, and a node \
               receives each 8.2 times; a supernode of a devnet received about 100 Mbit/s with 14 blobs",
    source: "ethresear.ch 23801; aubury.org: blob-pool-first-column and peerdas-bandwidth-one-outlier; ethpandaops/investigations, \
             private-blobs-da-impact; the duplicates of `reality-mainnet-columns`; ethpandaops.io, fusaka-bandwidth-estimation",
    tolerance: "25 % for means and 40 % for tails; the range of the two sources for lookups",
    understood_miss: Some(
        "mainnet's nodes probably need longer for each blob, and the share of offline validators does not grow with the blobs \
         here. Columns have fewer duplicates here, and a supernode's 4 slots give 25 to 35 MB each, depending on the seed. The devnet's 100 Mbit/s would be 40 copies of every column, and a mesh delivers at \
         most 12, so most of that traffic cannot be the gossip of columns",
    ),
    run: blobs,
};

/// Few attestations: they follow the block, and do not change who votes for it.
const FEW_VOTES: [&str; 3] =
    ["chain.attestations.validators=8192", "consensus.committees=2", "workload.accounts=2000"];

fn runs(nodes: u32, slots: u32, seeds: u64, set: &[&str]) -> Result<Vec<RunRecord>> {
    (1..=seeds).map(|seed| run(nodes, slots, seed, &[&FEW_VOTES, set].concat())).collect()
}

fn measured(records: &[RunRecord]) -> impl Iterator<Item = &BlockRecord> + Clone {
    records.iter().flat_map(|record| &record.blocks).filter(|block| block.measured)
}

fn canonical(records: &[RunRecord]) -> impl Iterator<Item = &BlockRecord> + Clone {
    measured(records).filter(|block| !block.is_stale())
}

fn wrong_head_percent(block: &BlockRecord) -> f64 {
    100.0 * (1.0 - block.timely_stake as f64 / block.total_stake as f64)
}

fn late_blocks(effort: Effort) -> Result<Finding> {
    let (nodes, slots, seeds) = effort.pick((64, 16, 1), (200, 32, 3));
    let mut records = Vec::new();
    // Every other proposer is prompt, and can reorg its predecessor. A signature takes about 50 ms to its relay.
    for signed_ms in effort.pick(&[3_450, 3_800][..], &[3_050, 3_250, 3_450, 3_650, 3_800]) {
        let late = format!(r#"chain.publication=(at: "{signed_ms} ms", share: 0.5, missed: 0)"#);
        records.extend(runs(nodes, slots, seeds, &[&late])?);
    }
    let between = |from_ms: u64, to_ms: u64| {
        move |block: &&BlockRecord| {
            (from_ms..to_ms).contains(&((block.published_ns - block.slot_start_ns) / 1_000_000))
        }
    };
    let sample = |blocks: usize| format!("{blocks} blocks on {nodes} nodes");
    let mut rows = Vec::new();
    let classes = [
        ("fitted", 3_000, 2.9),
        ("predicted", 3_200, 7.7),
        ("fitted", 3_400, 21.9),
        ("predicted", 3_600, 53.2),
    ];
    for (role, from_ms, wrong) in
        classes.into_iter().filter(|class| effort == Effort::Full || class.1 == 3_400)
    {
        let blocks = canonical(&records).filter(between(from_ms, from_ms + 200));
        let case = format!("{role}: published from {:.1} s, wrong head", from_ms as f64 / 1e3);
        rows.push(
            Row::new(
                case,
                mean(blocks.clone().map(wrong_head_percent)),
                within(wrong, 0.4),
                "%",
                sample(blocks.count()),
            )
            .counts_as(Evidence::Typical(Quantity::MissedVotes)),
        );
    }
    let orphans = [(3_500, 3_700, Expected::AtMost(5.0)), (3_800, 4_000, within(44.0, 0.4))];
    // The quick sample has too few blocks for a share near one half.
    for (from_ms, to_ms, expected) in orphans.into_iter().take(effort.pick(1, 2)) {
        let blocks = measured(&records).filter(between(from_ms, to_ms)).filter(|block| !block.undecided);
        let case = format!(
            "predicted: published at {:.1} to {:.1} s, orphaned",
            from_ms as f64 / 1e3,
            to_ms as f64 / 1e3
        );
        let share = mean(blocks.clone().map(|block| if block.is_stale() { 100.0 } else { 0.0 }));
        rows.push(
            Row::new(case, share, expected, "%", sample(blocks.count()))
                .counts_as(Evidence::Typical(Quantity::StaleBlocks)),
        );
    }
    Ok(Finding { rows, ..Finding::default() })
}

fn slot_kinds(effort: Effort) -> Result<Finding> {
    const EPOCH: u32 = 4;
    // Only about five of 64 blocks are local.
    let (nodes, slots, seeds) = effort.pick((48, 64, 4), (200, 128, 6));
    let records = runs(nodes, slots, seeds, &[&format!("chain.epochs.slots={EPOCH}")])?;
    let sample = |blocks: usize| format!("{blocks} blocks on {nodes} nodes, in epochs of {EPOCH} slots");
    let mut rows = Vec::new();
    for (case, is_first, wrong) in [
        ("fitted: first slot of an epoch, wrong head", true, 5.41),
        ("predicted: other slots, wrong head", false, 0.9),
    ] {
        // Both figures are made by a few late blocks, which the quick sample lacks.
        if effort == Effort::Full {
            let blocks = canonical(&records).filter(|block| (block.slot % EPOCH == 0) == is_first);
            rows.push(
                Row::new(
                    case,
                    mean(blocks.clone().map(wrong_head_percent)),
                    within(wrong, 0.4),
                    "%",
                    sample(blocks.count()),
                )
                .counts_as(Evidence::Typical(Quantity::MissedVotes)),
            );
        }
    }
    let built = |is_local: bool, measure: fn(&BlockRecord) -> u64| {
        let values = records.iter().flat_map(|record| {
            let is_wanted = move |block: &&BlockRecord| {
                record.slots[block.slot as usize - 1].builder.is_none() == is_local
            };
            canonical(std::slice::from_ref(record)).filter(is_wanted).map(move |block| measure(block) as f64)
        });
        median(values.collect())
    };
    let all = sample(canonical(&records).count());
    for (case, is_local, gas) in
        [("fitted: local block, median", true, 11.0), ("fitted: relayed block, median", false, 30.0)]
    {
        rows.push(Row::new(
            case,
            built(is_local, |block| block.gas_used) / 1e6,
            within(gas, 0.25),
            "Mgas",
            &all,
        ));
    }
    let ratio = built(false, |block| block.size_bytes) / built(true, |block| block.size_bytes);
    rows.push(
        Row::new("predicted: relayed over local block, bytes", ratio, within(165.0 / 70.0, 0.25), "", &all)
            .counts_as(Evidence::Other),
    );
    Ok(Finding { rows, ..Finding::default() })
}

fn blobs(effort: Effort) -> Result<Finding> {
    let mut rows = Vec::new();
    // Percentiles over blocks need the full effort.
    for (blobs, [p75, p95]) in effort.pick(&[][..], &[(1, [0.9, 2.4]), (15, [1.8, 7.0])]) {
        let records = runs(200, 64, 2, &[&format!("chain.blobs.others={blobs}")])?;
        let mut wrong: Vec<f64> = canonical(&records).map(wrong_head_percent).collect();
        wrong.sort_by(f64::total_cmp);
        for (percent, expected) in [(75, p75), (95, p95)] {
            let role = if *blobs == 1 { "fitted" } else { "predicted" };
            let case = format!("{role}: blobs {blobs}, wrong head, p{percent}");
            let sample = format!("{} blocks on 200 nodes", wrong.len());
            rows.push(
                Row::new(case, wrong[wrong.len() * percent / 100], within(*expected, 0.4), "%", sample)
                    .counts_as(Evidence::Typical(Quantity::MissedVotes)),
            );
        }
    }
    let (nodes, slots, seeds) = effort.pick((64, 16, 1), (200, 64, 2));
    let misses = runs(nodes, slots, seeds, &[])?
        .iter()
        .map(|record| metric(record, "pool_miss_share"))
        .collect::<Result<Vec<_>>>()?;
    let sample = format!("{} slots on {nodes} nodes", u64::from(slots) * seeds);
    let range = Expected::Within { low: 1.7, high: 14.0 };
    rows.push(Row::new(
        "mostly input: failed lookups in the blobpool",
        100.0 * mean(misses),
        range,
        "%",
        sample,
    ));

    let (nodes, slots) = effort.pick((64, 2), (300, 4));
    let sample = format!("{slots} slots on {nodes} nodes");
    // The traffic that the node with most stake receives per slot, MB.
    let received_mb = |set: &[&str], kinds: &[MessageKind]| -> Result<f64> {
        let record = run(nodes, slots, 1, &[&["workload.accounts=2000"], set].concat())?;
        let most = record.nodes.iter().map(|node| node.stake).max().unwrap_or(0);
        let supernodes = record.nodes.iter().filter(|node| 2 * node.stake > most);
        Ok(median(supernodes.map(|node| received_per_slot_mb(&record, node, kinds)).collect()))
    };
    let columns = received_mb(&["chain.blobs.others=21", "chain.blob_pool=None"], &[MessageKind::Blob])?;
    rows.push(
        Row::new(
            "predicted: columns that a supernode receives, 21 blobs",
            columns,
            within(8.2 * 5.577, 0.25),
            "MB",
            &sample,
        )
        .counts_as(Evidence::Typical(Quantity::Traffic)),
    );
    let all = received_mb(&["chain.blobs.others=14"], &MessageKind::ALL)?;
    rows.push(
        Row::new(
            "predicted: traffic of a supernode, 14 blobs",
            all * 8.0 / 12.0,
            within(100.0, 0.25),
            "Mbit/s",
            &sample,
        )
        .counts_as(Evidence::Typical(Quantity::Traffic)),
    );
    Ok(Finding { rows, ..Finding::default() })
}
