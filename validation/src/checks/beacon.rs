//! The preset `mainnet` against measurements of Ethereum's slots.
//!
//! Each row says whether it is an input, was fitted, or is predicted. Only predicted rows are evidence. A measurement to which any
//! version of the model was fitted stays fitted, so a new prediction needs new data.

use super::reality::within;
use crate::check::{Check, Effort, Evidence, Finding, Row};
use crate::nets;
use anyhow::{Context, Result};
use sim_core::{Changes, Library, RunRecord, Scenario};
use sim_model::kernel::stats;
use sim_model::net::message::MessageKind;
use sim_model::records::record::{BlockRecord, NodeRecord};
use sim_report::metrics;
use sim_report::metrics::Quantity;
use std::path::Path;

/// Arrival, votes, attestations and traffic.
pub const SLOTS: Check = Check {
    name: "mainnet-slots",
    family: "reality",
    question: "When do blocks and attestations arrive on mainnet, how many votes miss the head, and what does a node receive?",
    expected: "blocks reach the median observer before 2.0 s (65.1 %, median 1.55 s), before 2.8 s (22.9 %, 2.45 s) or later (12.0 %, \
               3.21 s), and 0.35, 0.54 and 5.04 % of their votes miss the head. The head event follows the arrival by 345 ms over the mix of clients. Attestations are first seen after 2.92 s, and 95 % after 4.97 s. In a missed \
               slot, two thirds of them take 640 ms from the deadline, and 95 % take 1,572 ms. A consensus client receives 5.2 MB in a \
               slot without blobs and 9.6 MB with 21",
    source: "aubury.org: three-waves-denominator-correction (50,202 blocks, February 2026), epoch-transition-tax, attestation-clocks and \
             peerdas-bandwidth-one-outlier; ethresear.ch 23016 (207 missed slots)",
    tolerance: "25 % for medians and means, and 40 % for tails",
    understood_miss: Some(
        "offline validators count as missing the head here, whereas the source counts only wrong votes, so timely blocks lose too many. The \
         publication times already include the way to the first observer, which moves some blocks into a later class. The quick \
         effort has only a few late blocks, so their mean is uncertain. An import as slow as that of the observers would lose over twice the measured \
         votes for late blocks",
    ),
    run: slots,
};

/// The outage of Prysm's nodes.
pub const INCIDENT: Check = Check {
    name: "mainnet-incident",
    family: "reality",
    question: "What happens to mainnet if 22.7 % of its stake fails, as on 4 December 2025?",
    expected: "18.5 % of 1,344 slots had no block, participation fell to 74.7 % at its lowest, and finality held",
    source: "Prysm's post-mortem and beaconcha.in, as reported in the news; the share of 22.7 % is an estimate",
    tolerance: "25 %, as for every mean",
    understood_miss: Some(
        "the simulated outage is complete and constant, so 22.7 % of the slots are expected to be missed, and the draw of the proposers \
         adds a standard error of 1.1 percentage points over 1,344 slots. On mainnet, participation was that low only at the worst time",
    ),
    run: incident,
};

/// Finality of the L1 and of a rollup.
pub const FINALITY: Check = Check {
    name: "mainnet-finality",
    family: "reality",
    question: "How long do a block of mainnet and a transaction of OP Mainnet take to become final?",
    expected: "64 to 95 slots for a block, which is 15.9 min at the median; 20 to 30 min for the transaction, whose rollup posts a \
               batch every 252 s",
    source: "the consensus specification (Casper FFG); the documentation of OP Mainnet; aubury.org, op-incident-l1-gap",
    tolerance: "one slot for the block, which follows from the rules; 25 % of the middle of the published range for the rollup",
    understood_miss: Some(
        "the simulated time is half a batch interval plus the L1's finality. The published range is guidance and not a measurement, \
         and allows for slower batches",
    ),
    run: finality,
};

/// The error of the scaled form.
pub const BUNDLES: Check = Check {
    name: "attestation-bundles",
    family: "consensus",
    question: "Do bundles of attestations behave like individual messages?",
    expected: "the same run with `chain.attestations.bundle: \"0 B\"`, in which every attestation and aggregate is a message",
    source: "the simulator itself, with the same seed",
    tolerance: "25 % for medians and means, and 40 % for tails, as against mainnet",
    understood_miss: Some(
        "a node needs only the first of a committee's 16 aggregates, but a bundle delivers all of them at once, which takes longer on \
         residential links",
    ),
    run: bundles,
};

/// Few attestations and no transactions, for questions that need many slots but no realistic traffic.
const LIGHT: [&str; 7] = [
    "workload=Empty",
    "chain.demand=None",
    "chain.blob_pool=None",
    "chain.attestations.validators=8192",
    "consensus.committees=2",
    "network.topology.degree=10",
    "nodes.stake=Equal",
];

pub(super) fn run(nodes: u32, blocks: u32, seed: u64, set: &[&str]) -> Result<RunRecord> {
    let text = format!(
        r#"(version: 2, base: "mainnet", seed: {seed}, run: (blocks: {blocks}, warm_up: 1), nodes: (count: {nodes}),
            chain: (epochs: (until_final: false)))"#
    );
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    nets::run(Scenario::parse(&text, Path::new("mainnet.ron"), &Library::default(), &changes)?.base)
}

pub(super) fn metric(record: &RunRecord, name: &str) -> Result<f64> {
    let value = metrics::find(name).and_then(|metric| metric.read(&sim_core::summarise(record)).number());
    value.with_context(|| format!("the run has no value of {name}"))
}

pub(super) fn mean(values: impl IntoIterator<Item = f64>) -> f64 {
    stats::mean(&Vec::from_iter(values)).unwrap_or(f64::NAN)
}

pub(super) fn median(values: Vec<f64>) -> f64 {
    stats::upper_median(values).unwrap_or(f64::NAN)
}

/// The mean over the slots without a block of a percentile of the attestations' delay after the deadline, ms.
fn after_deadline_ms(record: &RunRecord, percentile: usize) -> f64 {
    let missed = record.slots.iter().filter(|slot| record.blocks.iter().all(|block| block.slot != slot.slot));
    mean(missed.filter_map(|slot| slot.attested_ns[percentile]).map(|ns| ns as f64 / 1e6 - 4_000.0))
}

/// The bytes of some kinds of message that a node receives per measured slot, MB.
pub(super) fn received_per_slot_mb(record: &RunRecord, node: &NodeRecord, kinds: &[MessageKind]) -> f64 {
    let usage = node.measured.unwrap_or_default();
    let slots = usage.duration_ns as f64 / record.model.chains[0].consensus.interval_ns() as f64;
    kinds.iter().map(|kind| usage.received_bytes[*kind as usize] as f64).sum::<f64>() / 1e6 / slots
}

/// The traffic that the median node's consensus client receives per slot, MB.
fn received_mb(record: &RunRecord) -> f64 {
    let kinds: Vec<_> =
        MessageKind::ALL.into_iter().filter(|kind| *kind != MessageKind::Transactions).collect();
    median(record.nodes.iter().map(|node| received_per_slot_mb(record, node, &kinds)).collect())
}

/// Classes of blocks by their median arrival: name, bounds in s, and mainnet's share in %, median in s and wrong votes in %.
const CLASSES: [(&str, [f64; 2], [f64; 3]); 3] = [
    ("before 2.0 s", [0.0, 2.0], [65.1, 1.55, 0.35]),
    ("2.0 to 2.8 s", [2.0, 2.8], [22.9, 2.45, 0.54]),
    ("later", [2.8, f64::INFINITY], [12.0, 3.21, 5.04]),
];

fn by_arrival(blocks: &[&BlockRecord], effort: Effort, sample: &str) -> Vec<Row> {
    let arrival_s =
        |block: &BlockRecord| block.arrival_quantiles_ns[0].map_or(f64::MAX, |ns| ns as f64 / 1e9);
    let mut rows = Vec::new();
    for (name, [from, to], [share, median_s, wrong]) in CLASSES {
        let in_class = || blocks.iter().filter(|block| (from..to).contains(&arrival_s(block)));
        let arrival = median(in_class().map(|block| arrival_s(block)).collect());
        rows.push(Row::new(
            format!("mostly input: arrival {name}, median"),
            arrival,
            within(median_s, 0.25),
            "s",
            sample,
        ));
        // The quick sample has too few late blocks for a share of them.
        if effort == Effort::Full {
            let part = 100.0 * in_class().count() as f64 / blocks.len() as f64;
            rows.push(Row::new(
                format!("mostly input: arrival {name}, blocks"),
                part,
                within(share, 0.25),
                "%",
                sample,
            ));
        }
        let missed = mean(
            in_class().map(|block| 100.0 * (1.0 - block.timely_stake as f64 / block.total_stake as f64)),
        );
        let role = if to.is_finite() { "predicted" } else { "fitted" };
        rows.push(
            Row::new(format!("{role}: arrival {name}, wrong head"), missed, within(wrong, 0.4), "%", sample)
                .counts_as(Evidence::Typical(Quantity::MissedVotes)),
        );
    }
    rows
}

fn slots(effort: Effort) -> Result<Finding> {
    let (nodes, blocks, seeds) = effort.pick((100, 32, 1), (300, 64, 4));
    let accounts = effort.pick("workload.accounts=2000", "workload.accounts=20000");
    let records =
        (1..=seeds).map(|seed| run(nodes, blocks, seed, &[accounts])).collect::<Result<Vec<_>>>()?;
    let blocks: Vec<&BlockRecord> =
        records.iter().flat_map(|record| &record.blocks).filter(|block| block.measured).collect();
    let sample = format!("{} blocks on {nodes} nodes", blocks.len());
    let mut rows = Vec::new();
    let (other, attestations) = (Evidence::Other, Quantity::Attestations);
    for (case, name, measured, share, unit, evidence) in [
        ("input: publication, median", "published_p50_ms", 1_540.0, 0.25, "ms", other),
        ("input: publication, p90", "published_p90_ms", 2_510.0, 0.4, "ms", other),
        ("input: blobs per block", "blobs_per_block", 4.9, 0.25, "", other),
        ("fitted: gas per second", "gas_per_second", 2.5e6, 0.25, "gas/s", other),
        (
            "fitted: attestations, median",
            "attested_p50_ms",
            2_916.0,
            0.25,
            "ms",
            Evidence::Typical(attestations),
        ),
        ("predicted: attestations, p95", "attested_p95_ms", 4_971.0, 0.4, "ms", Evidence::Tail(attestations)),
    ] {
        let values = records.iter().map(|record| metric(record, name)).collect::<Result<Vec<_>>>()?;
        rows.push(Row::new(case, mean(values), within(measured, share), unit, &sample).counts_as(evidence));
    }
    let canonical: Vec<&BlockRecord> = blocks.iter().copied().filter(|block| !block.is_stale()).collect();
    rows.extend(by_arrival(&canonical, effort, &sample));
    let to_head_ms = |block: &&BlockRecord| {
        Some(block.verified_quantiles_ns[0]?.saturating_sub(block.arrival_quantiles_ns[0]?) as f64 / 1e6)
    };
    let median_to_head_ms = median(canonical.iter().filter_map(to_head_ms).collect());
    // The clients' factors on `import` come from these times, but their level does not.
    rows.push(
        Row::new(
            "predicted: from arrival to head, median",
            median_to_head_ms,
            within(345.0, 0.25),
            "ms",
            &sample,
        )
        .counts_as(Evidence::Typical(Quantity::Execution)),
    );

    let (nodes, slots) = effort.pick((300, 2), (1_000, 6));
    let sample = format!("{slots} slots on {nodes} nodes");
    let missed =
        run(nodes, slots, 1, &["chain.publication.missed=1", "workload=Empty", "chain.demand=None"])?;
    for (name, percentile, measured, share) in [("two thirds", 1, 640.0, 0.25), ("95 %", 2, 1_572.0, 0.4)] {
        let case = format!("fitted after a miss: missed slot, {name} of the attestations");
        rows.push(Row::new(
            case,
            after_deadline_ms(&missed, percentile),
            within(measured, share),
            "ms",
            &sample,
        ));
    }
    for (blobs, measured) in [(0, 5.2), (21, 9.6)] {
        // The blobpool belongs to the execution client.
        let record = run(
            nodes,
            slots,
            1,
            &[accounts, "chain.blob_pool=None", &format!("chain.blobs.others={blobs}")],
        )?;
        let case = format!("predicted: received with {blobs} blobs");
        rows.push(
            Row::new(case, received_mb(&record), within(measured, 0.25), "MB", &sample)
                .counts_as(Evidence::Typical(Quantity::Traffic)),
        );
    }
    let stale = blocks.len() - canonical.len();
    let note = format!(
        "{stale} of {} blocks were orphaned. Mainnet's 0.13 % would be {:.1}, so this sample cannot test that rate.",
        blocks.len(),
        blocks.len() as f64 * 0.0013
    );
    Ok(Finding { rows, notes: vec![note], ..Finding::default() })
}

fn incident(effort: Effort) -> Result<Finding> {
    let (nodes, slots) = effort.pick((22, 448), (88, 1_344));
    let outage = r#"interventions=[(at: "1 s", change: Kill(Stake(share: "22.7 %")))]"#;
    let record = run(nodes, slots, 1, &[&LIGHT[..], &[outage]].concat())?;
    let sample = format!("{slots} slots on {nodes} nodes");
    let percent = |name| metric(&record, name).map(|share| 100.0 * share);
    let rows = vec![
        Row::new(
            "mostly input: slots without a block",
            percent("missed_slots_share")?,
            within(18.5, 0.25),
            "%",
            &sample,
        ),
        Row::new(
            "mostly input: not participating",
            100.0 - percent("participation_share")?,
            within(25.3, 0.25),
            "%",
            &sample,
        ),
        Row::new(
            "predicted: epochs since finality",
            metric(&record, "epochs_since_finality")?,
            within(2.0, 0.0),
            "",
            &sample,
        )
        .counts_as(Evidence::Other),
    ];
    Ok(Finding { rows, ..Finding::default() })
}

fn finality(effort: Effort) -> Result<Finding> {
    let (nodes, slots) = effort.pick((20, 64), (100, 256));
    let rollup = r#"rollups=[Fleet(preset: "op-like", demand: (rate: "1 tx/s", accounts: 200), batch: (max_delay: "252 s"))]"#;
    let record = run(nodes, slots, 1, &[&LIGHT[..], &[rollup, "chain.epochs.until_final=true"]].concat())?;
    let sample = format!("{slots} slots on {nodes} nodes");
    let minutes = |name| metric(&record, name).map(|ms| ms / 60e3);
    let rows = vec![
        Row::new(
            "predicted: a block, median",
            minutes("final_p50_ms")?,
            within(15.9, 0.2 / 15.9),
            "min",
            &sample,
        ),
        Row::new(
            "predicted: a rollup's transaction, median",
            minutes("rollup_final_p50_ms")?,
            within(25.0, 0.25),
            "min",
            &sample,
        ),
    ];
    Ok(Finding { rows, ..Finding::default() })
}

fn bundles(effort: Effort) -> Result<Finding> {
    let (nodes, slots, validators) = effort.pick((64, 2, 131_072), (300, 4, 914_000));
    let sample = format!("{slots} slots on {nodes} nodes, {validators} validators");
    let figures = |bundle: &str| -> Result<([f64; 4], u64)> {
        let (bundle, validators) = (
            format!("chain.attestations.bundle={bundle}"),
            format!("chain.attestations.validators={validators}"),
        );
        let set = [
            r#"chain.publication=(at: "1.5 s", missed: 0)"#,
            "workload=Empty",
            "chain.demand=None",
            &bundle,
            &validators,
        ];
        let record = run(nodes, slots, 1, &set)?;
        let after = |name, from_ms| metric(&record, name).map(|ms| ms - from_ms);
        let times = [
            after("attested_p50_ms", 1_500.0)?,
            after("attested_p95_ms", 4_000.0)?,
            after("quorum_p50_ms", 8_000.0)?,
        ];
        Ok(([times[0], times[1], times[2], received_mb(&record)], record.events))
    };
    let ((bundled, few), (individual, many)) = (figures("20 kB")?, figures("0 B")?);
    let cases = [
        ("attestations after the block, median", 0.25, "ms"),
        ("attestations after the deadline, p95", 0.4, "ms"),
        ("two thirds in aggregates after 8 s, median", 0.25, "ms"),
        ("received per slot", 0.25, "MB"),
    ];
    let row = |(at, (case, share, unit)): (usize, (&str, f64, &'static str))| {
        Row::new(case, bundled[at], within(individual[at], share), unit, &sample)
    };
    let note = format!("Individual messages take {:.0} times as many events.", many as f64 / few as f64);
    Ok(Finding {
        rows: cases.into_iter().enumerate().map(row).collect(),
        notes: vec![note],
        ..Finding::default()
    })
}
