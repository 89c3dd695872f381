//! The outcomes of the users' transactions, and how long they wait.

use super::health::{blobs_ns, has_blob_pool, window_backlogs};
use super::{Checked, Relation, Trial};
use sim_model::records::record::{BlockRecord, Fate, TransactionRecord};
use sim_model::workload::params::{Group, TxKind, WorkloadPlan};
use std::fs;

const SWAP_GAS: u64 = 73_000;
/// The gas limit of a swap that may cross a concentrated pool from end to end, rounded up.
const CROSSING_GAS: u64 = 500_000;

pub const RELATIONS: &[Relation] = &[
    ("every transaction has one fate", every_transaction_has_one_fate),
    ("a healthy chain finalises every transaction", a_healthy_chain_finalises_every_transaction),
    ("healthy rollups execute every transaction", healthy_rollups_execute_every_transaction),
    ("no transaction waits while leaders have room", no_transaction_waits_while_leaders_have_room),
    ("a time series equals its changes of the load", a_time_series_equals_its_changes_of_the_load),
    ("flashblocks keep the limits of their block", flashblocks_keep_the_limits_of_their_block),
];

fn every_transaction_has_one_fate(trial: &Trial<'_>) -> Checked {
    let record = &trial.record;
    let mut counts = vec![0; record.blocks.len()];
    for tx in &record.transactions {
        let block = tx.block.map(|at| &record.blocks[at as usize]);
        ensure!(block.is_none_or(|block| block.canonical && !block.empty), "{tx:?} is in {block:?}");
        let published_ns = block.map(|block| block.published_ns).filter(|ns| *ns > 0);
        let times = [Some(tx.submitted_ns), published_ns, tx.included_ns, tx.final_ns];
        let reached = times.iter().take_while(|ns| ns.is_some()).count();
        ensure!(
            times[..reached].is_sorted() && times[reached..].iter().all(Option::is_none),
            "{tx:?} in {block:?}"
        );
        tx.block.into_iter().for_each(|at| counts[at as usize] += 1);
    }
    let chain = &trial.model.chains[0];
    if chain.workload.users().is_some() && chain.blobs.is_none() {
        let blocks =
            record.blocks.iter().zip(counts).filter(|(block, _)| block.chain == 0 && block.canonical);
        let wrong = blocks.into_iter().find(|(block, rows)| block.transactions != *rows);
        ensure!(wrong.is_none(), "a block and its number of rows: {wrong:?}");
    }
    for fleet in &record.rollups.fleets {
        let ends = fleet.included + fleet.travelling + fleet.queued + fleet.dropped.iter().sum::<u64>();
        ensure!(
            fleet.submitted == ends,
            "{} were submitted to a fleet, and {ends} have a fate",
            fleet.submitted
        );
    }
    Ok(!record.transactions.is_empty())
}

impl Trial<'_> {
    /// The measured transactions that some builder has to include, if the first chain is healthy and idle.
    fn due_transactions(&self) -> Vec<&TransactionRecord> {
        let has_lists = self.consensus().slots().is_some_and(|slots| slots.inclusion_lists.is_some());
        let is_due =
            |tx: &&TransactionRecord| tx.measured && (tx.group != Some(Group::Censored) || has_lists);
        // With rollups, the demand of a fast preset meets the case's small gas target: Monad's 100 gwei become 3,333, which prices out
        // 42 % of the offers. Below a twentieth of the median offer, 0.02 % are.
        let offer_wei =
            self.model.chains[0].workload.users().map_or(u64::MAX, |users| users.max_fee_median_wei);
        let is_dear = self.model.chains[0].demand_curve.is_some()
            && self
                .record
                .blocks
                .iter()
                .find(|block| block.chain == 0)
                .is_some_and(|block| block.base_fee_wei > offer_wei / 20);
        let is_idle = self.is_healthy() && !self.case.has("congested") && !is_dear;
        self.record.transactions.iter().filter(|_| is_idle).filter(is_due).collect()
    }
}

fn a_healthy_chain_finalises_every_transaction(trial: &Trial<'_>) -> Checked {
    let due = trial.due_transactions();
    let lost =
        due.iter().find(|tx| if trial.awaits_finality() { tx.final_ns } else { tx.included_ns }.is_none());
    ensure!(lost.is_none(), "{lost:?}; {:?}", trial.record.measurements[0]);
    Ok(!due.is_empty())
}

fn healthy_rollups_execute_every_transaction(trial: &Trial<'_>) -> Checked {
    if trial.model.rollups.is_empty() || !trial.is_healthy() || trial.has_congested_rollups() {
        return Ok(false);
    }
    let is_pending = |fate: Fate| matches!(fate, Fate::Travelling | Fate::Queued);
    let lost =
        trial.record.rollup_transactions().find(|tx| tx.measured && tx.of_people() && is_pending(tx.fate));
    ensure!(lost.is_none(), "{lost:?}");
    Ok(true)
}

/// A transaction is in the first block that is built after its bundle could have reached the leader.
fn no_transaction_waits_while_leaders_have_room(trial: &Trial<'_>) -> Checked {
    let (record, chain) = (&trial.record, &trial.model.chains[0]);
    let bundle_ns = match &chain.workload {
        WorkloadPlan::Users(users) => users.bundle_ns,
        WorkloadPlan::Opaque(opaque) => opaque.bundle_ns,
        _ => return Ok(false),
    };
    let blocks =
        || record.blocks.iter().filter(|block| block.chain == 0 && block.canonical && block.published_ns > 0);
    // A bundle is smaller than a block, and propagates at least as fast. A batch is also signed and certified.
    let spread_ns =
        |block: &BlockRecord| Some(block.slot_start_ns + block.arrival_quantiles_ns[3]? - block.published_ns);
    let way_ns = blocks().filter_map(spread_ns).max().unwrap_or(0).max(trial.case.latency_ms() * 1_000_000);
    // Builders of bids stop early enough to execute their block, send it, and have it executed again.
    let ways = 2 + 2 * u64::from(chain.building.batches.is_some()) + 2 * u64::from(chain.bids().is_some());
    // A cold connection first needs the round trip of its handshake.
    let ways = ways + 2 * u64::from(trial.model.network.transport.is_some_and(|transport| transport.is_cold));
    let executions = record.node_blocks.iter().map(|row| row.executing_ns).filter(|_| chain.bids().is_some());
    // A proposer takes no bids in the last 35 ms before its slot.
    let bidding_ns = executions.max().map_or(0, |ns| 2 * ns + 35_000_000);
    // A proposer who builds its own block lacks the private transactions.
    let sees_all = |block: &&BlockRecord| {
        let is_relayed = record
            .slots
            .iter()
            .any(|slot| slot.chain == 0 && slot.slot == block.slot && slot.builder.is_some());
        is_relayed || chain.beacon.is_none() || !chain.has_builders()
    };
    // A bundle waits at its uplink behind the blobs that the blobpool is sending for the same slot.
    let pooled_ns =
        |block: &BlockRecord| blobs_ns(trial, 0, block.slot).filter(|_| has_blob_pool(trial, 0)).unwrap_or(0);
    let candidates: Vec<_> = blocks().filter(sees_all).map(|block| (block, pooled_ns(block))).collect();
    // A block takes the fastest path, but a batch only the direct connection. Its fixed window may still be busy with the blobs of
    // earlier blocks.
    let windows = if chain.building.batches.is_some() { window_backlogs(trial) } else { Vec::new() };
    let sent_ns = |ns: u64| {
        windows[..windows.partition_point(|window| window.0 <= ns)]
            .last()
            .map_or(ns, |window| window.1.max(ns))
    };
    // A searcher's probe reserves the gas of four swaps, and a swap that of the ranges it may cross. A small block can lack that room.
    let reserved_gas =
        [("searchers and providers", 4 * SWAP_GAS), ("ranged pools", CROSSING_GAS)].into_iter().find_map(
            |(feature, gas)| (trial.case.has("l1 as a venue") && trial.case.has(feature)).then_some(gas),
        );
    let mut due = trial.due_transactions();
    due.retain(|tx| tx.group != Some(Group::Censored));
    for tx in &due {
        let is_swap =
            || chain.workload.users().is_some_and(|users| users.mix[tx.kind as usize].0 == TxKind::Swap);
        let reserved_gas = reserved_gas.filter(|_| is_swap());
        let has_room =
            |block: &BlockRecord| reserved_gas.is_none_or(|gas| block.gas_used + gas <= block.gas_limit);
        let ready_ns = sent_ns(tx.submitted_ns + bundle_ns) + ways * way_ns + bidding_ns;
        let first = candidates
            .iter()
            .find(|(block, pooled_ns)| block.slot_start_ns >= ready_ns + pooled_ns && has_room(block))
            .map(|(block, _)| *block);
        let included = tx.block.map(|at| &record.blocks[at as usize]);
        // A transaction in a block that loses a race is sent again only after its RPC node has left that branch.
        let may_have_lost = |first: &BlockRecord| {
            let is_between = |ns: u64| (tx.submitted_ns..first.slot_start_ns).contains(&ns);
            trial.is_mined()
                && record
                    .blocks
                    .iter()
                    .any(|block| block.chain == 0 && !block.canonical && is_between(block.published_ns))
        };
        ensure!(
            first.is_none_or(
                |first| may_have_lost(first) || included.is_some_and(|block| block.slot <= first.slot)
            ),
            "one of {} ns is in slot {:?}, although slot and start were {:?}, and a way takes {way_ns} ns",
            tx.submitted_ns,
            included.map(|block| block.slot),
            first.map(|first| (first.slot, first.slot_start_ns))
        );
    }
    Ok(!due.is_empty())
}

fn a_time_series_equals_its_changes_of_the_load(trial: &Trial<'_>) -> Checked {
    if !trial.is_one_of(11) || trial.record.transactions.is_empty() {
        return Ok(false);
    }
    // The last row is near the end of the run as it was, which may be later than planned.
    let times_ms = [0, 3, 9].map(|tenths| trial.record.measurements[0].to_ns / 10_000_000 * tenths);
    let rows = [(times_ms[0], 1), (times_ms[1], 2), (times_ms[2], 3)];
    let file = format!("series-{}.csv", trial.case.number);
    let table: String = rows.iter().map(|(ms, factor)| format!("{ms},{factor}\n")).collect();
    fs::write(trial.folder.join(&file), format!("time_ms,factor\n{table}")).expect("written");
    let one_by_one =
        rows.iter().fold(trial.case.clone(), |case, (ms, factor)| case.and(*ms, &format!("Load({factor})")));
    let series = trial.case.and(0, &format!(r#"LoadSeries("{file}")"#));
    ensure!(trial.run(&series)?.digest == trial.run(&one_by_one)?.digest, "another digest");
    Ok(true)
}

/// Blocks that are always throttled hold as many bytes, in however many flashblocks.
fn flashblocks_keep_the_limits_of_their_block(trial: &Trial<'_>) -> Checked {
    const BLOCK_BYTES: u64 = 2_000;
    if !trial.case.has("flashblocks") || !trial.case.has("congested") {
        return Ok(false);
    }
    let set = [
        "rollups.0.batch.controller=Step".to_owned(),
        r#"rollups.0.batch.throttle_at="1 B""#.to_owned(),
        format!(r#"rollups.0.batch.throttle_block="{BLOCK_BYTES} B""#),
    ];
    let path = trial.folder.join("case.ron");
    let changes = sim_core::Changes { set: set.to_vec(), ..Default::default() };
    let scenario =
        sim_core::Scenario::parse(&trial.case.text(), &path, &sim_core::Library::of(&path), &changes);
    let record =
        super::simulate(scenario.map_err(|error| error.to_string())?.base, trial.resources)?.finish();
    // A transaction counts as at least 100 B, and the first block of a backlog is not throttled.
    let (most, block_ns) = (BLOCK_BYTES / 100, trial.model.rollups[0].rules.block_ns);
    let mut by_block = std::collections::BTreeMap::<(u32, u64), u64>::new();
    for tx in record.rollup_transactions() {
        tx.executed_ns
            .into_iter()
            .for_each(|ns| *by_block.entry((tx.rollup, ns / block_ns)).or_default() += 1);
    }
    let above = by_block.values().filter(|count| **count > most).count();
    ensure!(
        2 * above <= by_block.len(),
        "blocks hold {:?} transactions; at most {most} fit",
        by_block.values()
    );
    Ok(true)
}
