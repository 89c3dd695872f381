//! The digest of a finished run: everything that happened at every machine, and the results.

use super::world::World;
use crate::gossip::Dissemination;
use sim_model::execution::stages::Stages;
use sim_model::kernel::digest::{Digest, DigestFold};
use sim_model::kernel::ids::NodeId;
use sim_model::records::latency::stops_early;
use sim_model::records::record::{BlockRecord, Ending, Fate, RollupsRecord, RunRecord};

fn absorb<const N: usize>(fold: &mut DigestFold, words: [u64; N]) {
    words.into_iter().for_each(|word| fold.absorb(word));
}

fn absorb_times(fold: &mut DigestFold, times: impl IntoIterator<Item = Option<u64>>) {
    times.into_iter().for_each(|ns| fold.absorb(ns.unwrap_or(0)));
}

pub(super) fn of_outcome<D: Dissemination>(world: &World<D>, record: &RunRecord) -> Digest {
    let mut fold = DigestFold::new();
    fold.absorb_bytes(&world.trail.digest().0.to_le_bytes());
    world
        .fabric
        .machine_digests()
        .skip(record.nodes.len())
        .for_each(|follower| fold.absorb(follower.value()));
    fold.absorb(record.end_ns);
    // A node of a halted chain has no event that would show its outage.
    for node in 0..record.nodes.len() as u32 {
        let down_ns = world.fabric.down_ns(NodeId(node), 0, record.end_ns);
        if down_ns > 0 {
            absorb(&mut fold, [node.into(), down_ns]);
        }
    }
    chains(&mut fold, record);
    rollup_transactions(&mut fold, record);
    rollups(&mut fold, &record.rollups);
    economy(&mut fold, &record.rollups);
    fold.finish()
}

fn chains(fold: &mut DigestFold, record: &RunRecord) {
    // A run that ends early has no events that would show what it was to measure.
    let model = &record.model;
    for chain in 0..record.model.chains.len() {
        let (measured, stops_early) = (record.measurement(chain), stops_early(model, chain as u32));
        let is_open =
            |block: &BlockRecord| block.chain as usize == chain && block.final_quantiles_ns[3].is_none();
        if measured.ending != Ending::Complete || stops_early && record.blocks.iter().any(is_open) {
            absorb(fold, [measured.last_slot.into(), stops_early.into()]);
        }
    }
    for node in &record.nodes {
        absorb(fold, node.sent_bytes);
        absorb(
            fold,
            [node.stake, node.uplink_busy_ns, node.execution_busy_ns, node.votes_due, node.votes_timely],
        );
    }
    for block in &record.blocks {
        let (fees, execution) = (&block.fees, &block.execution);
        absorb(
            fold,
            [block.chain, block.slot, block.proposer, block.height, block.transactions].map(u64::from),
        );
        absorb(fold, [block.canonical, block.measured, block.empty, block.uncle].map(u64::from));
        absorb(
            fold,
            [block.gas_used, block.gas_limit, block.size_bytes, block.base_fee_wei, block.published_ns],
        );
        absorb(fold, [block.votes_stake, block.timely_stake, execution.serial_ns, execution.scheduled_ns]);
        stages(fold, execution.stages);
        absorb(
            fold,
            [fees.metered_gas, fees.tips_wei as u64, fees.surcharge_wei as u64, fees.hot_surcharge_wei],
        );
        absorb_times(fold, [block.certified_quantiles_ns, block.final_quantiles_ns].into_iter().flatten());
    }
    for slot in &record.slots {
        absorb_times(
            fold,
            [slot.builder, slot.signed_ns, slot.attestations, slot.included, slot.aggregated_ns],
        );
        absorb_times(fold, [slot.epochs_since_finality, slot.pool_misses, slot.effective_balance_gwei]);
        absorb_times(
            fold,
            [slot.quorum_ns, slot.columns_ns, slot.proofs_ns, slot.confirmed_ns].into_iter().flatten(),
        );
        absorb_times(fold, slot.attested_ns);
        absorb_times(
            fold,
            slot.sightings
                .iter()
                .flat_map(|sighting| [sighting.seen_ns, sighting.verified_ns, sighting.computed_ns]),
        );
    }
}

fn rollup_transactions(fold: &mut DigestFold, record: &RunRecord) {
    for tx in record.rollup_transactions() {
        fold.absorb(u64::from(tx.rollup) << 32 | tx.submitted_ns >> 32);
        absorb_times(fold, [tx.executed_ns, tx.soft_ns, tx.posted_ns, tx.final_ns, tx.proven_ns]);
        // A transaction that is refused at once has no event.
        if let Fate::Dropped(reason) = tx.fate {
            fold.absorb(reason.into());
        }
        // Their sum would hide a change of the base fee wherever the maximum fee caps the tip.
        absorb(fold, tx.paid.map_or([0; 3], |paid| [paid.gas, paid.base_fee_wei, paid.tip_wei]));
        if let Some(trade) = tx.trade {
            absorb(fold, [trade.size_ppb, trade.cost_ppb.unwrap_or(u64::MAX), trade.log_ppb as u64]);
        }
        tx.legs.iter().for_each(|leg| fold.absorb(leg.log_ppb as u64));
    }
}

/// Under a profile that follows the trie, work can change although another stage hides it.
fn stages(fold: &mut DigestFold, stages: Option<Stages>) {
    if let Some((stages, counts)) = stages.and_then(|stages| Some((stages, stages.counts()?))) {
        absorb(fold, stages.times_ns());
        absorb(fold, counts);
    }
}

fn rollups(fold: &mut DigestFold, rollups: &RollupsRecord) {
    for fleet in &rollups.fleets {
        absorb(
            fold,
            [
                fleet.blocks,
                fleet.full_blocks,
                fleet.throttled_blocks,
                fleet.size_limited_blocks,
                fleet.execution_ns,
            ],
        );
        // A user at the sequencer's own node sends no message, so no history has the time of that transaction.
        absorb(fold, [fleet.queue_area as u64]);
        stages(fold, fleet.sequencer_stages);
        stages(fold, fleet.follower_stages);
        absorb_times(
            fold,
            [
                fleet.sequencer_busy_ppm,
                fleet.follower_busy_ppm,
                fleet.follower_link_ppm,
                fleet.contention_ppm,
            ],
        );
        absorb_times(
            fold,
            [fleet.follower_lag_p95_ns, fleet.gas_limit, fleet.liquidity_parts_milli, fleet.provided_ppm],
        );
    }
    for batch in &rollups.batches {
        absorb(fold, [batch.rollup, batch.number, batch.slot.unwrap_or(0)].map(u64::from));
        absorb(fold, [batch.compressed_bytes, batch.cost_wei as u64]);
    }
    for derivation in &rollups.derivations {
        absorb(fold, [derivation.rollup, derivation.number, derivation.node, derivation.slot].map(u64::from));
        absorb_times(fold, [derivation.derived_ns]);
    }
    for trip in &rollups.trips {
        let outcome = trip.outcome.map_or(u64::MAX, |outcome| outcome as u64);
        absorb(
            fold,
            [trip.started_ns, trip.ended_ns.unwrap_or(0), outcome, trip.loss.unwrap_or(0.0).to_bits()],
        );
    }
    for block in &rollups.blob_blocks {
        absorb(fold, [block.excess, block.blobs.into(), block.max.into(), block.target.into()]);
        // Where nobody pays it, no other number shows the fee.
        absorb(fold, [block.blob_fee_wei as u64]);
    }
}

fn economy(fold: &mut DigestFold, rollups: &RollupsRecord) {
    for equilibrium in &rollups.equilibria {
        absorb(
            fold,
            [
                equilibrium.residual.to_bits(),
                equilibrium.blob_fee_wei.to_bits(),
                equilibrium.second_start as u64,
            ],
        );
    }
    for venue in &rollups.venues {
        absorb(fold, [venue.queue_s, venue.revenue_wei_per_s, venue.cost_wei_per_s].map(f64::to_bits));
    }
    for actions in rollups.demand.iter().map(|demand| &demand.actions) {
        absorb(fold, [actions.begun, actions.served, actions.failed]);
        let costs = [
            actions.gas_wei,
            actions.data_wei,
            actions.pool_fees_wei,
            actions.impact_wei,
            actions.bridge_wei,
            actions.waiting_wei,
        ];
        absorb(fold, costs.map(f64::to_bits));
    }
}
