//! What a chain achieves with and without faults.

use super::{Checked, Relation, Trial, measured};
use crate::features::{OUTAGES, SECOND_CHAINS};
use sim_core::{RunRecord, summarise};
use sim_model::consensus::params::ConsensusPlan;
use sim_model::records::record::{BlockRecord, Ending, NodeBlockRecord};
use sim_report::metrics::Missing;

const BLOB_BYTES: u64 = 131_072;

pub const RELATIONS: &[Relation] = &[
    ("all chains cover the measured time", all_chains_cover_the_measured_time),
    ("a healthy chain loses nothing", a_healthy_chain_loses_nothing),
    ("a minority that fails stalls nothing", a_minority_that_fails_stalls_nothing),
    ("the canonical chain holds what most nodes finalised", canonical_holds_what_most_finalised),
    ("half of the stake finalises nothing", half_of_the_stake_finalises_nothing),
    ("a halt lowers throughput", a_halt_lowers_throughput),
    ("a node that returns takes part again", a_node_that_returns_takes_part_again),
];

fn all_chains_cover_the_measured_time(trial: &Trial<'_>) -> Checked {
    let (record, case) = (&trial.record, trial.case);
    if !case.has_any(SECOND_CHAINS) || trial.is_mined() || trial.has_outage() || !trial.has_slack() {
        return Ok(false);
    }
    let starts = |chain: u32| record.blocks.iter().filter(move |block| block.chain == chain);
    for (chain, other) in [(0, 1), (1, 0)] {
        let last_measured_ns =
            starts(other).filter(|block| block.measured).map(|block| block.slot_start_ns).max();
        let last_ns = starts(chain).map(|block| block.slot_start_ns).max().unwrap_or(0);
        let has_stalled =
            record.measurements[chain as usize].ending == Ending::Stalled && case.has("long rounds");
        // The longest round takes three delays of 1.2 s for an announced block, and one for the votes.
        // Each leader that fails costs a timeout of eight slots, and up to three in a row are allowed for.
        let slots = 4 + if trial.has_faulty_nodes() { 3 * 8 } else { 0 };
        ensure!(
            has_stalled || Some(last_ns + slots * case.feature_slot_ms() * 1_000_000) >= last_measured_ns,
            "chain {chain} stopped at {last_ns} ns"
        );
    }
    Ok(true)
}

/// The time in which the slowest uplink sends one copy of the blobs of a slot to all other nodes, ns.
pub(super) fn blobs_ns(trial: &Trial<'_>, chain: u32, slot: u32) -> Option<u64> {
    let (record, nodes) = (&trial.record, &trial.model.nodes);
    let slowest_bps = record.nodes.iter().map(|node| nodes.hardware[node.class as usize].0.up_bps).min()?;
    let of_slot = record.rollups.blob_blocks.iter().find(|row| (row.chain, row.slot) == (chain, slot))?;
    let bits = u64::from(of_slot.blobs) * BLOB_BYTES * 8 * u64::from(nodes.count - 1);
    Some((bits as f64 * 1e9 / slowest_bps as f64) as u64)
}

pub(super) fn has_blob_pool(trial: &Trial<'_>, chain: u32) -> bool {
    trial.model.chains[chain as usize].beacon.as_ref().is_some_and(|beacon| beacon.blob_pool.is_some())
}

/// The round trips for which the erasure-coded blobs of a block wait for the window of the longest connection, ns.
fn window_waits_ns(trial: &Trial<'_>, block: &BlockRecord) -> u64 {
    let (network, mut blobs) = (&trial.model.network, trial.record.rollups.blob_blocks.iter());
    let of_block = blobs.find(|row| (row.chain, row.slot) == (block.chain, block.slot));
    let bytes = of_block.map_or(0, |row| 2 * u64::from(row.blobs) * BLOB_BYTES);
    let round_trip_ns = 2 * trial.longest_delay_ns() * network.latency_scale_ppm / 1_000_000;
    network.window_bytes().map_or(0, |window_bytes| bytes / window_bytes * round_trip_ns)
}

/// By the blocks' times of publication: when a window that carries the blobs of all of them is free again, ns.
pub(super) fn window_backlogs(trial: &Trial<'_>) -> Vec<(u64, u64)> {
    let mut published: Vec<_> = trial.record.blocks.iter().filter(|block| block.published_ns > 0).collect();
    published.sort_by_key(|block| block.published_ns);
    let backlog = |free_ns: &mut u64, block: &&BlockRecord| {
        *free_ns = block.published_ns.max(*free_ns) + window_waits_ns(trial, block);
        Some((block.published_ns, *free_ns))
    };
    published.iter().scan(0, backlog).collect()
}

/// Whether a block's blobs cannot be on time if the slowest uplink has to send them to all other nodes, or one connection has to
/// carry them. Erasure coding doubles them, and a blobpool sends those of the next slot meanwhile.
fn has_too_many_blobs(trial: &Trial<'_>, block: &BlockRecord) -> bool {
    let of_slot = |slot: u32| blobs_ns(trial, block.chain, slot).unwrap_or(0);
    let busy_ns =
        2 * of_slot(block.slot) + if has_blob_pool(trial, block.chain) { of_slot(block.slot + 1) } else { 0 };
    let due_ns =
        block.slot_start_ns + trial.model.chains[block.chain as usize].consensus.votes_by_ns().unwrap_or(0);
    busy_ns > 0 && block.published_ns + busy_ns.max(window_waits_ns(trial, block)) > due_ns
}

/// Whether a measured block missed votes, and did so only because of its blobs.
fn only_blobs_cost_votes(trial: &Trial<'_>) -> bool {
    let late = || {
        trial.record.blocks.iter().filter(|block| block.measured && block.timely_stake < block.total_stake)
    };
    late().count() > 0 && late().all(|block| has_too_many_blobs(trial, block))
}

/// Whether another miner found a block at nearly the same time.
pub(super) fn is_in_a_race(record: &RunRecord, block: &BlockRecord) -> bool {
    let is_near = |other: &&BlockRecord| {
        other.chain == 0
            && other.slot_start_ns.abs_diff(block.slot_start_ns)
                < record.model.chains[0].consensus.interval_ns() / 10
    };
    record.blocks.iter().filter(is_near).count() > 1
}

/// A tail loss probe adds two round trips to a delay, and blobs add one for each window, also those of earlier
/// blocks. Where that outlasts the deadline, the case
/// must pass without its windows and its packet loss.
fn a_healthy_chain_loses_nothing(trial: &Trial<'_>) -> Checked {
    let waits_ns = window_backlogs(trial).into_iter().map(|(published_ns, free_ns)| free_ns - published_ns);
    let longest_ns = waits_ns.fold(5 * trial.longest_delay_ns(), u64::max);
    let is_too_slow = trial.consensus().votes_by_ns().is_some_and(|ns| longest_ns >= ns);
    match loses_nothing(trial) {
        Err(_) if is_too_slow && trial.case.has("windows and loss") => loses_nothing(&Trial::of(
            &trial.case.without(&["windows and loss"]),
            trial.folder,
            trial.resources,
        )?),
        checked => checked,
    }
}

/// Without a sequencer, a deposit and its payout each wait for one view to begin, and are seen at its end.
fn views_outlast_journeys(trial: &Trial<'_>) -> bool {
    let measured = &trial.record.measurements[0];
    let view_ns = (measured.to_ns - measured.from_ns) / u64::from(measured.slots());
    let mut travellers = trial.model.economy.iter().flat_map(|economy| &economy.travellers);
    trial.case.has_any(&["based rollups", "l1 as a venue"])
        && travellers.any(|group| 4 * view_ns > group.deadline_ns)
}

fn loses_nothing(trial: &Trial<'_>) -> Checked {
    let Trial { case, record, summary, .. } = trial;
    if !trial.is_healthy() {
        return Ok(false);
    }
    let endings: Vec<Ending> = record.measurements.iter().map(|measured| measured.ending).collect();
    ensure!(endings.iter().all(|ending| *ending == Ending::Complete), "{endings:?}");
    for times in [&summary.to_arrived, &summary.to_accepted, &summary.to_verified] {
        ensure!(times.missing == 0, "{times:?}");
    }
    let censored = if trial.awaits_finality() { 0 } else { summary.to_final.censored };
    ensure!(summary.to_final.missing == censored, "{:?}", summary.to_final);
    ensure!(
        summary.votes_timely == summary.votes_due || only_blobs_cost_votes(trial),
        "{} of {} votes",
        summary.votes_timely,
        summary.votes_due
    );
    ensure!(summary.empty_share == 0.0, "payloads were missed");
    let has_rival = |block: &BlockRecord| trial.is_mined() && is_in_a_race(record, block);
    let may_lose = |block: &BlockRecord| has_rival(block) || has_too_many_blobs(trial, block);
    ensure!(measured(record).all(|block| block.canonical || may_lose(block)), "a block is not canonical");
    let (made, slots) = (measured(record).count() as u32, record.measurements[0].slots());
    // The blobs of one slot can still fill an uplink that is one queue when the next proposer's signature is due at its relay.
    let is_crowded_out =
        |slot: u32| measured(record).any(|block| block.slot + 1 == slot && has_too_many_blobs(trial, block));
    let refused = record.slots.iter().filter(|slot| {
        trial.case.has("fifo")
            && slot.chain == 0
            && slot.relay.is_some()
            && is_crowded_out(slot.slot)
            && measured(record).all(|block| block.slot != slot.slot)
    });
    ensure!(
        (made..=made + refused.count() as u32).contains(&slots)
            || trial.is_mined() && measured(record).any(has_rival),
        "{made} blocks in {slots} slots"
    );
    let served = summary.metrics.metrics["rollup_served_share"];
    ensure!(
        served.is_some() != trial.model.rollups.is_empty(),
        "{served:?} of the rollups' users are served"
    );
    ensure!(
        served == Some(1.0) || !case.has("sequenced rollups") || trial.has_congested_rollups(),
        "{served:?} of the rollups' users are served"
    );
    // If most blocks miss the deadline, no time of publication is early enough.
    let is_explained = |name: &str| {
        name == "latest_publication_ms" && only_blobs_cost_votes(trial)
            || name.starts_with("journey_p") && views_outlast_journeys(trial)
    };
    let failed = summary
        .metrics
        .missing_metrics
        .iter()
        .find(|(name, reason)| **reason == Missing::Failed && !is_explained(name));
    ensure!(failed.is_none(), "{failed:?}");
    Ok(true)
}

fn a_minority_that_fails_stalls_nothing(trial: &Trial<'_>) -> Checked {
    if !trial.case.has("one stays down") && !trial.case.has("one returns")
        || !trial.is_unstressed()
        || trial.has_faulty_nodes()
    {
        return Ok(false);
    }
    // In epochs of two slots, a few missed blocks in a row are enough to prevent justification.
    if trial.has_epochs() {
        return Ok(false);
    }
    let ending = trial.record.measurements[0].ending;
    ensure!(ending != Ending::Stalled, "it stalled");
    Ok(true)
}

fn canonical_holds_what_most_finalised(trial: &Trial<'_>) -> Checked {
    // Miners who cannot hear each other in time bury different blocks, and either side may be ahead.
    if trial.is_mined() && trial.has_outage() {
        return Ok(false);
    }
    let is_miner_slow = trial.is_mined() && trial.case.has("long rounds");
    let left =
        trial.record.blocks.iter().find(|block| block.final_quantiles_ns[0].is_some() && !block.canonical);
    // One round of votes is not safe if they take longer than a slot, and the run must then say so.
    let is_unsafe = !trial.has_epochs() && !trial.has_views() && !trial.has_slack();
    ensure!(left.is_none() || is_miner_slow || is_unsafe && trial.has_split(), "{left:?}");
    Ok(true)
}

fn half_of_the_stake_finalises_nothing(trial: &Trial<'_>) -> Checked {
    let Trial { case, record, summary, .. } = trial;
    // Sequencers have no stake, so half of the nodes may hold less than half of it.
    let down: u64 = case.failing_nodes().iter().map(|node| record.nodes[*node as usize].stake).sum();
    let is_minority = 2 * down < record.nodes.iter().map(|node| node.stake).sum();
    if !case.has("halt") || is_minority || trial.is_mined() || trial.is_broadcast() {
        return Ok(false);
    }
    let later = |block: &&BlockRecord| block.slot_start_ns > case.outage_ms[0] * 1_000_000;
    let settled = record.node_blocks.iter().filter(|row| row.final_ns.is_some());
    let wrong = settled.map(|row| &record.blocks[row.block as usize]).find(later);
    ensure!(wrong.is_none(), "{wrong:?}");
    let says_why = |warning: &String| warning.contains("below the quorum");
    let has_own_quorum = matches!(trial.consensus(), ConsensusPlan::External(_));
    ensure!(
        has_own_quorum || summary.warnings.iter().map(|warning| &warning.message).any(says_why),
        "{:?}",
        summary.warnings
    );
    // Blocks go on without finality, which a run that does not wait for it cannot miss.
    if !trial.awaits_finality() {
        return Ok(true);
    }
    ensure!(record.measurements[0].ending == Ending::Stalled, "{:?}", record.measurements[0]);
    ensure!(summary.chains[0].to_final.censored == 0, "a stall was taken for the end of the run");
    Ok(true)
}

fn a_halt_lowers_throughput(trial: &Trial<'_>) -> Checked {
    if !trial.case.has("halt") || !trial.case.has("full blocks") || !trial.has_views() || !trial.has_slack() {
        return Ok(false);
    }
    // The chain halts within the first 5 of at least 24 views.
    let healthy = summarise(&trial.run(&trial.case.without(OUTAGES))?).gas_per_second;
    ensure!(
        trial.summary.gas_per_second < healthy / 3.0,
        "{} of {healthy} gas/s",
        trial.summary.gas_per_second
    );
    Ok(true)
}

fn a_node_that_returns_takes_part_again(trial: &Trial<'_>) -> Checked {
    let Trial { case, record, .. } = trial;
    if !case.has("one returns") && !case.has("halt and restart")
        || !trial.is_unstressed()
        || trial.has_faulty_nodes()
    {
        return Ok(false);
    }
    // A miner that buried a block of its own while it was cut off never gives it up, and the run must then say so.
    let is_buried =
        |row: &NodeBlockRecord| row.final_ns.is_some() && !record.blocks[row.block as usize].canonical;
    if trial.is_mined() && record.node_blocks.iter().any(is_buried) {
        ensure!(trial.has_split(), "{:?}", record.warnings);
        return Ok(true);
    }
    let back_ns = case.outage_ms[1] * 1_000_000;
    // It has listened for a slot, and then heard of a block from which to catch up.
    let others = measured(record).filter(|block| block.slot_start_ns > back_ns + trial.slot_ns());
    let others = others.filter(|block| block.canonical && !case.failing_nodes().contains(&block.proposer));
    let Some(caught_up) = others.map(|block| block.slot).nth(2) else { return Ok(false) };
    for slot in caught_up + 1..=record.measurements[0].last_slot {
        let at = record.blocks.iter().position(|block| block.chain == 0 && block.slot == slot);
        let Some(at) = at else {
            // If an announced block takes longer than the timeout, views fail without any outage too.
            ensure!(trial.has_views() && !trial.has_slack(), "slot {slot} has no block");
            continue;
        };
        let rows = record.node_blocks.iter().filter(|row| row.block as usize == at);
        let is_done = |final_ns: Option<u64>| {
            final_ns.is_some()
                || trial.is_broadcast()
                || !trial.awaits_finality()
                || !record.blocks[at].canonical
        };
        let behind = rows.into_iter().find(|row| row.arrived_ns.is_none() || !is_done(row.final_ns));
        ensure!(behind.is_none(), "slot {slot}: {behind:?}");
    }
    Ok(true)
}
