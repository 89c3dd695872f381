//! The limits of rollups: gas and execution at their sequencers, users' fee caps, delayed posting.

use super::super::Run;
use super::super::facts::percent;
use super::LimitingParameter;
use sim_model::execution::params::Algorithm;
use sim_model::kernel::stats::ratio;
use sim_model::keys::plural;
use sim_model::keys::units::{Duration, Factor, GasAmount, Price, Real, Size};
use sim_model::model::FleetModel;
use sim_model::records::format::{count, prefixed};
use sim_model::records::record::{DROP_REASONS, FleetRecord};
use sim_model::rollup::params::DataPlan;
use sim_model::rollup::presets;

/// The share of full blocks, or of affected transactions, from which a limit counts as reached.
const MOST: f64 = 0.5;
/// The utilisation at which cores count as saturated.
const BUSY: f64 = 0.85;
/// The share of dropped transactions from which they are reported.
const MANY: f64 = 0.05;

/// Fleets with their models and indices.
fn fleets<'a>(run: &Run<'a>) -> Vec<(usize, &'a FleetRecord, &'a FleetModel)> {
    let chains = run.record.model.chains.len();
    let with_model = |fleet: &'a FleetRecord| {
        let index = (fleet.chain as usize).checked_sub(chains)?;
        Some((index, fleet, run.record.model.rollups.get(index)?))
    };
    run.record.rollups.fleets.iter().filter_map(with_model).collect()
}

/// The gas limit of a rollup's blocks, given the share of them that left out somebody who could pay.
pub fn full_blocks(index: usize, fleet_model: &FleetModel, share: f64) -> LimitingParameter {
    let shows = format!(
        "{} of the blocks of {} were too full for a transaction that offered the base fee",
        percent(share),
        fleet_model.name
    );
    let preset = presets::named(&fleet_model.preset)
        .filter(|preset| preset.rules.gas_limit == fleet_model.rules.gas_limit);
    let whose = preset.map_or(String::new(), |preset| format!(", as in the preset {}", preset.name));
    LimitingParameter {
        key: format!("rollups.{index}.gas_limit"),
        value: format!("{}{whose}", GasAmount(fleet_model.rules.gas_limit)),
        shows,
    }
}

pub(super) fn gas_limit(run: &Run<'_>) -> Vec<LimitingParameter> {
    let full = |(index, fleet, fleet_model): (usize, &FleetRecord, &FleetModel)| {
        let share = ratio(fleet.full_blocks, fleet.blocks);
        let mut limit = (share >= MOST).then(|| full_blocks(index, fleet_model, share))?;
        if let Some(ppm) = run.record.model.rollups[index].key_cap_ppm() {
            limit.shows += &format!(
                ", or an account that it touches had used the {} of their gas that `fees.cap` allows",
                percent(ppm as f64 / 1e6)
            );
        }
        let (lanes, rules) = (&fleet_model.lanes, &fleet_model.rules);
        // A flashblock counts as a block, and has its part of the gas.
        let part_gas =
            fleet.gas_limit.unwrap_or(rules.gas_limit) as f64 * rules.soft_ns as f64 / rules.block_ns as f64;
        let used = fleet.gas_used as f64 / (fleet.blocks as f64 * part_gas);
        if !lanes.is_empty() && !lanes.are_lent && used < super::chain::FULL {
            let shows = format!("{}, although they use only {} of their gas", limit.shows, percent(used));
            return Some(super::chain::unreserved(format!("rollups.{index}.lanes"), lanes, shows));
        }
        let lowered = run.record.model.rollups[index]
            .sustain_ppm
            .zip(fleet.gas_limit)
            .filter(|(_, gas)| *gas < fleet_model.rules.gas_limit);
        let Some((sustain_ppm, gas)) = lowered else { return Some(limit) };
        Some(LimitingParameter {
            key: format!("rollups.{index}.sustain"),
            value: Real(sustain_ppm).to_string(),
            shows: format!(
                "{}, at the {}gas that the slowest machine sustains",
                limit.shows,
                prefixed(gas as f64)
            ),
        })
    };
    fleets(run).into_iter().filter_map(full).collect()
}

/// Sequencers that execute all the time.
pub(super) fn execution(run: &Run<'_>) -> Vec<LimitingParameter> {
    let busy = |(index, fleet, fleet_model): (usize, &FleetRecord, &FleetModel)| {
        let nodes = u64::from(fleet_model.sequencers).min(fleet.active);
        let mean = || ratio(fleet.execution_ns, run.record.end_ns.saturating_mul(nodes));
        let share = fleet.sequencer_busy_ppm.map_or_else(mean, |ppm| ppm as f64 / 1e6);
        let execution = &fleet_model.execution;
        let is_own = execution.speed_ppm != run.record.model.chains[0].execution.speed_ppm;
        let key =
            if is_own { format!("rollups.{index}.execution.speed") } else { "execution.speed".to_owned() };
        let cores = match execution.algorithm {
            Algorithm::Serial => "one core".to_owned(),
            Algorithm::BlockStm | Algorithm::AccessList => {
                execution.cores.map_or("all cores".to_owned(), |n| plural(n, "core"))
            }
        };
        // A share above 1 includes work that was still queued at the end.
        let verb = if share > 1.0 { "were offered work" } else { "executed" };
        let hosted = fleet.active.div_ceil(nodes.max(1));
        let shared = format!(", each for up to {hosted} rollups (see `sequencers`)");
        let shared = if hosted > 1 { shared.as_str() } else { "" };
        (share >= BUSY).then(|| LimitingParameter {
            key,
            value: Factor(execution.speed_ppm).to_string(),
            shows: format!(
                "sequencers of {} {verb} for {} of the time, on {cores}{shared}",
                fleet_model.name,
                percent(share)
            ),
        })
    };
    fleets(run).into_iter().filter_map(busy).collect()
}

/// Followers whose CPUs or links are saturated.
pub(super) fn followers(run: &Run<'_>) -> Vec<LimitingParameter> {
    let mut limits = Vec::new();
    let model = &run.record.model;
    for (index, fleet, fleet_model) in fleets(run) {
        let class = model.rollups[index]
            .follower
            .hardware
            .as_ref()
            .map_or("same as the L1 nodes", |class| &class.name);
        for (ppm, what) in
            [(fleet.follower_busy_ppm, "follower's CPU"), (fleet.follower_link_ppm, "link to a follower")]
        {
            let Some(share) = ppm.map(|ppm| ppm as f64 / 1e6).filter(|share| *share >= BUSY) else {
                continue;
            };
            let shows = format!(
                "the busiest {what} of {} was in use for {} of the time",
                fleet_model.name,
                percent(share)
            );
            limits.push(LimitingParameter {
                key: format!("rollups.{index}.follower"),
                value: class.to_owned(),
                shows,
            });
        }
    }
    limits
}

/// Users who offer less than the base fee.
pub(super) fn fees(run: &Run<'_>) -> Vec<LimitingParameter> {
    let fee_limit = |(index, fleet, fleet_model): (usize, &FleetRecord, &FleetModel)| {
        let share = ratio(fleet.priced_out + fleet.underpriced, fleet.submitted);
        (share >= MANY).then(|| LimitingParameter {
            key: format!("rollups.{index}.demand.max_fee"),
            value: format!("median {}", Price(fleet_model.demand.max_fee_median_wei)),
            shows: format!(
                "{} of the transactions to {} {} because they offer less than the base fee",
                percent(share),
                fleet_model.name,
                if fleet.underpriced > 0 { "are refused" } else { "wait" }
            ),
        })
    };
    fleets(run).into_iter().filter_map(fee_limit).collect()
}

/// Batchers that offer less than the blob fee.
pub(super) fn blob_fee(run: &Run<'_>) -> Vec<LimitingParameter> {
    let fee_limit = |(index, fleet, fleet_model): (usize, &FleetRecord, &FleetModel)| {
        let (measured, offer_wei) =
            (run.record.measurement(fleet_model.l1 as usize), fleet_model.batcher.max_blob_fee_median_wei);
        let blocks = run.record.rollups.blob_blocks.iter();
        let blocks = blocks.filter(|block| {
            block.chain == fleet_model.l1 && block.canonical && measured.contains(block.slot)
        });
        let unaffordable = blocks.clone().filter(|block| block.blob_fee_wei > offer_wei.into());
        let share = ratio(unaffordable.count() as u64, blocks.count() as u64);
        (share >= MOST && fleet.waiting_to_post > 0 && fleet_model.batcher.data == DataPlan::Blobs).then(
            || LimitingParameter {
                key: format!("rollups.{index}.batch.max_blob_fee"),
                value: format!("median {}", Price(offer_wei)),
                shows: format!(
                    "the blob fee exceeded what the batchers of {} offer in {} of the L1's blocks",
                    fleet_model.name,
                    percent(share)
                ),
            },
        )
    };
    let model = &run.record.model;
    fleets(run)
        .into_iter()
        .filter(|(index, ..)| model.rollups[*index].data_layer.is_none())
        .filter_map(fee_limit)
        .collect()
}

/// Blocks that are kept small while posting is behind.
pub(super) fn throttle(run: &Run<'_>) -> Vec<LimitingParameter> {
    let behind = |(index, fleet, fleet_model): (usize, &FleetRecord, &FleetModel)| {
        let (share, throttle) = (ratio(fleet.throttled_blocks, fleet.blocks), fleet_model.batcher.throttle?);
        (share >= MOST).then(|| LimitingParameter {
            key: format!("rollups.{index}.batch.throttle_at"),
            value: Size(throttle.backlog_bytes).to_string(),
            shows: format!(
                "{} of the blocks of {} were throttled because batch posting is behind",
                percent(share),
                fleet_model.name
            ),
        })
    };
    fleets(run).into_iter().filter_map(behind).collect()
}

/// Queues that are full, or in which users wait too long.
pub(super) fn drops(run: &Run<'_>) -> Vec<LimitingParameter> {
    let mut reached = Vec::new();
    for (index, fleet, fleet_model) in fleets(run) {
        let rules = &fleet_model.rules;
        let limits =
            [("queue", count(rules.queue_max.into())), ("timeout", Duration(rules.timeout_ns).to_string())];
        for ((key, value), (reason, dropped)) in
            limits.into_iter().zip(DROP_REASONS.iter().zip(fleet.dropped))
        {
            let share = ratio(dropped, fleet.submitted);
            if share >= MANY {
                let shows = format!(
                    "{} of the transactions to {} were dropped: {reason}",
                    percent(share),
                    fleet_model.name
                );
                reached.push(LimitingParameter { key: format!("rollups.{index}.{key}"), value, shows });
            }
        }
    }
    reached
}
