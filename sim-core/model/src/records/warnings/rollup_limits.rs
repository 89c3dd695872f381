//! The limits of rollups that their gas limit does not show, and transactions that exceed a block or a batch.

use crate::execution::profile::follows_trie;
use crate::keys::thousands;
use crate::keys::units::Size;
use crate::model::Model;
use crate::records::format::{duration, percent};
use crate::records::record::{FleetRecord, RunRecord};

/// One message for each fleet and limit that was reached.
pub(super) fn reached(record: &RunRecord, model: &Model) -> impl Iterator<Item = String> {
    let fleets = record.rollups.fleets.iter().zip(&model.rollups).enumerate();
    fleets.flat_map(|(index, (fleet, fleet_model))| {
        let (name, limits, key) = (&fleet.name, fleet_model.limits(), format!("rollups.{index}"));
        let blocks = |count: u64| format!("On `{name}`, {} of {} blocks", thousands(count), thousands(fleet.blocks));
        let refused = |count: u64| {
            format!("On `{name}`, {} of {} transactions were refused", thousands(count), thousands(fleet.submitted))
        };
        let messages = [
            (fleet.footprint_limited_blocks > 0).then(|| {
                format!(
                    "{} were full by their DA footprint before their gas used (`{key}.da_footprint`, {} gas per byte)",
                    blocks(fleet.footprint_limited_blocks),
                    limits.da_footprint
                )
            }),
            (fleet.size_limited_blocks > 0).then(|| {
                let blocks = blocks(fleet.size_limited_blocks);
                format!("{blocks} reached their size limit (`{key}.size_limit`, {})", Size(limits.size_bytes))
            }),
            (fleet_model.is_based() && fleet.throttled_blocks > 0)
                .then(|| format!("{} filled a whole batch (`{key}.batch.max_blobs`)", blocks(fleet.throttled_blocks))),
            (fleet.too_large_for_block > 0).then(|| {
                format!(
                    "{}, because the gas limit, size or DA footprint of each exceeds a whole block (`{key}.gas_limit`, \
                     `size_limit`, `da_footprint`, `fees.cap`, `lanes`)",
                    refused(fleet.too_large_for_block)
                )
            }),
            (fleet.too_large_for_batch > 0).then(|| {
                let refused = refused(fleet.too_large_for_batch);
                format!("{refused}, because each exceeds a whole batch (`{key}.batch.max_blobs`, `data`, `sharing`)")
            }),
        ];
        messages.into_iter().flatten()
    })
}

/// The compressed bytes that a fleet produced while it had users, over what its external layer carries in that time. `None` without
/// such a layer, or before its first batch shows the compression.
pub fn data_layer_load(record: &RunRecord, fleet: &FleetRecord) -> Option<f64> {
    let batches = record.rollups.batches.iter().filter(|batch| batch.chain == fleet.chain);
    let [raw, packed] =
        batches.fold([0; 2], |[raw, packed], batch| [raw + batch.raw_bytes, packed + batch.compressed_bytes]);
    Some(raw_load(record, fleet)? * packed as f64 / raw as f64).filter(|load| load.is_finite())
}

/// The same before compression.
fn raw_load(record: &RunRecord, fleet: &FleetRecord) -> Option<f64> {
    let fleet_model = &record.model.rollups[fleet.chain as usize - record.model.chains.len()];
    let seconds =
        fleet.demand_until_ns.unwrap_or(record.planned_window_ns(fleet_model.l1 as usize)[1]) as f64 / 1e9;
    Some(8.0 * fleet.raw_bytes as f64 / seconds / fleet_model.data_layer?.throughput_bps as f64)
}

/// One message for each fleet whose external layer cannot keep up.
pub(super) fn behind(record: &RunRecord) -> impl Iterator<Item = String> {
    record.rollups.fleets.iter().enumerate().filter_map(|(index, fleet)| {
        let Some(load) = data_layer_load(record, fleet) else {
            let load = raw_load(record, fleet).filter(|load| *load > 1.0)?;
            return Some(format!(
                "`{}` closed no batch. Before compression it produced {} of what its data layer carries, so posting may fall behind; \
                 a lower `rollups.{index}.batch.external.size` shows whether it does.",
                fleet.name,
                percent(load)
            ));
        };
        if load <= 1.0 {
            return None;
        }
        Some(format!(
            "`{}` produced {} of what its data layer carries, so posting falls behind without bound \
             (`rollups.{index}.batch.external.throughput`).",
            fleet.name,
            percent(load)
        ))
    })
}

/// A message if the measured blocks of an L1 without a clock are far from the time in which its rollups' users were measured.
pub(super) fn off_pace(record: &RunRecord) -> Option<String> {
    let l1 = record.model.rollups.first()?.l1 as usize;
    let ([_, planned_ns], [_, actual_ns]) = (record.planned_window_ns(l1), record.submission_window_ns(l1));
    (actual_ns > planned_ns + planned_ns / 10).then(|| {
        format!(
            "The rollups' users were measured until {}, at the L1's planned pace, but its measured blocks took until {}. The capacity \
             for blobs assumes that pace and is too high, also in an equilibrium.",
            duration(planned_ns),
            duration(actual_ns)
        )
    })
}

/// One message for each fleet whose machines do not sustain the fixed cost of its blocks or flashblocks.
pub(super) fn fixed_costs(record: &RunRecord, model: &Model) -> impl Iterator<Item = String> {
    record.rollups.fleets.iter().zip(&model.rollups).filter_map(|(fleet, fleet_model)| {
        let allowed_ns = fleet.sustained_interval_ns.unwrap_or(fleet_model.rules.soft_ns) * fleet_model.sustain_ppm? / 1_000_000;
        let hosted = u64::from(fleet_model.count.div_ceil(fleet_model.sequencers.max(1)));
        let fixed_ns = fleet.sequencer_stages.map(|stages| stages.fixed_ns * hosted).max(fleet.follower_stages.map(|stages| stages.fixed_ns));
        let (name, [fixed, allowed]) = (&fleet.name, [fixed_ns.filter(|ns| *ns >= allowed_ns)?, allowed_ns].map(duration));
        Some(format!(
            "On `{name}`, the fixed cost of a block alone takes {fixed}, and `sustain` allows {allowed}, so blocks hold almost nothing."
        ))
    })
}

/// A message if `sustain` has estimated gas limits from blocks that were less than a twentieth as large.
pub(super) fn idle_estimates(record: &RunRecord, model: &Model) -> Option<String> {
    let idle = record.rollups.fleets.iter().zip(&model.rollups).filter_map(|(fleet, fleet_model)| {
        fleet_model.sustain_ppm.filter(|_| follows_trie(&fleet_model.execution.profile))?;
        let limit = fleet.gas_limit.filter(|gas| *gas < fleet_model.rules.gas_limit)?;
        let parts =
            fleet_model.rules.block_ns / fleet.sustained_interval_ns.unwrap_or(fleet_model.rules.soft_ns);
        (fleet.gas_used.checked_div(fleet.blocks)? * parts < limit / 20).then(|| format!("`{}`", fleet.name))
    });
    let idle: Vec<String> = idle.collect();
    (!idle.is_empty()).then(|| {
        format!(
            "On {}, `sustain` estimated the gas limit from nearly empty blocks. Full ones share more of the trie, so the limit under load \
             can be several times as high.",
            idle.join(", ")
        )
    })
}

/// One message for each fleet whose sequencers censored.
pub(super) fn censored(record: &RunRecord) -> impl Iterator<Item = String> {
    record.rollups.fleets.iter().filter(|fleet| fleet.censored > 0).map(|fleet| {
        let [censored, submitted] = [fleet.censored, fleet.submitted].map(thousands);
        format!(
            "On `{}`, sequencers censored {censored} of {submitted} transactions. These count as dropped, because forced inclusion is \
             not modelled.",
            fleet.name
        )
    })
}

/// One message for each based fleet that loses many of its batches.
pub(super) fn lost_batches(record: &RunRecord) -> impl Iterator<Item = String> {
    let fleets = record.rollups.fleets.iter().zip(&record.model.rollups).enumerate();
    fleets.filter(|(_, (_, fleet_model))| fleet_model.is_based()).filter_map(|(index, (fleet, fleet_model))| {
        let built = record.rollups.batches.iter().filter(|batch| batch.chain == fleet.chain).count() as u64;
        let lost = built.saturating_sub(fleet.blocks);
        // The run may end before the last batch of each rollup lands.
        (lost > built / 4 + u64::from(fleet_model.count)).then(|| {
            format!(
                "On `{}`, {lost} of {built} batches had no effect: they were not in a canonical block, or were built before the proposer \
                 had executed the previous batch. Check `rollups.{index}.sequencing.lead` and `batch.max_blob_fee`.",
                fleet.name
            )
        })
    })
}
