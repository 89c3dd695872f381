//! The protocol's caps that a run saturates. Only these are worth a probe.

use super::lever::Lever;
use crate::metrics::{self, Metric};
use crate::outcome::{Values, mean_of};
use sim_model::chain::limits::LimitKind;
use sim_model::keys::cost::Cost;
use sim_model::model::Model;
use sim_model::rollup::economy::forecast::CONGESTED;
use sim_model::workload::fill::layout::FillLayout;
use sim_model::workload::params::{FillPlan, WorkloadPlan};

/// Gas used over the limit from which a chain counts as saturated. EIP-1559 holds an overloaded chain at half of its limit.
pub(super) const GAS_SATURATED: f64 = 0.45;
/// The same for blobs, whose target is two thirds of the maximum.
const BLOBS_SATURATED: f64 = 0.6;
/// The share of full rollup blocks from which their gas limit counts as saturated.
const FULL_BLOCKS: f64 = 0.05;
/// Below this share of included transactions, a cap on a block's size or transactions may be leaving users out.
pub(super) const INCLUDED: f64 = 0.99;

/// The limit on size or transactions at which the first chain's full blocks end before their gas limit. Where the gas limit
/// changes during the run, or the kind of block is searched for, that is not known.
pub(super) fn ending_full_blocks(model: &Model) -> Option<Cost> {
    let chain = model.chains.first()?;
    let WorkloadPlan::Fill(plan) = chain.workload else { return None };
    let is_open =
        plan == FillPlan::Worst || chain.building.build_time_ns.is_some() || chain.frontier_sets_gas();
    if is_open || !chain.consensus.executes() {
        return None;
    }
    let room = chain.limits.room();
    let layout = FillLayout::new(plan, chain.limits.fork, chain.gas_limit, room, chain.initial_base_fee_wei);
    match layout.reached? {
        LimitKind::Size => Some(Cost::SizeLimit),
        LimitKind::Transactions => Some(Cost::TransactionLimit),
    }
}

/// The protocol's caps that these runs of a model saturate.
pub(super) fn saturated(model: &Model, runs: &[Values]) -> Vec<Lever> {
    let Some(chain) = model.chains.first() else { return Vec::new() };
    let reaches = |metric: &Metric, least: f64| mean_of(metric, runs).is_some_and(|mean| mean >= least);
    let has_users = chain.workload.has_users();
    let leaves_out = has_users && !reaches(metrics::USER_INCLUDED_SHARE, INCLUDED);
    let has_load = !matches!(chain.workload, WorkloadPlan::Empty) && chain.consensus.executes();
    let lacks_blobs = reaches(metrics::BLOB_UTILISATION, BLOBS_SATURATED)
        || reaches(metrics::BLOB_CONGESTION_SHARE, CONGESTED);
    let lacks_gas = reaches(metrics::ROLLUP_FULL_BLOCKS_SHARE, FULL_BLOCKS)
        || reaches(metrics::BLOCK_CONGESTION_SHARE, CONGESTED);
    // Under a build time, a block is full at what its builder can execute.
    let mean = |metric: &Metric| mean_of(metric, runs).unwrap_or(0.0);
    let reaches_limit = chain.building.build_time_ns.is_none()
        || mean(metrics::GAS_PER_SECOND) * mean(metrics::BLOCK_INTERVAL_MS) / 1e3
            >= 0.9 * mean(metrics::GAS_UTILISATION) * chain.gas_limit as f64;
    let ending = ending_full_blocks(model);
    let caps = [
        (
            Cost::GasLimit,
            has_load && reaches(metrics::GAS_UTILISATION, GAS_SATURATED) && reaches_limit && ending.is_none()
                || reaches(metrics::L1_CONGESTION_SHARE, CONGESTED),
        ),
        (Cost::SizeLimit, leaves_out),
        (Cost::TransactionLimit, leaves_out && chain.limits.transactions.is_some()),
        (Cost::Blobs, chain.blobs.is_some() && lacks_blobs),
    ];
    let fleets = (0..model.rollups.len()).filter(|_| lacks_gas);
    let caps = caps
        .into_iter()
        .filter_map(|(cost, is_saturated)| (is_saturated || Some(cost) == ending).then_some(cost));
    let caps = caps.filter(|cost| match cost {
        Cost::GasLimit => !chain.frontier_sets_gas(),
        Cost::Blobs => !chain.frontier_sets_blobs(),
        _ => true,
    });
    let is_limited = |fleet: &usize| model.rollups[*fleet].limits().size_bytes > 0;
    let sized = (0..model.rollups.len())
        .filter(is_limited)
        .filter(|_| reaches(metrics::ROLLUP_SIZE_LIMITED_SHARE, FULL_BLOCKS));
    caps.map(Lever::of)
        .chain(fleets.map(|fleet| Lever::of_fleet(Cost::GasLimit, fleet)))
        .chain(sized.map(|fleet| Lever::of_fleet(Cost::SizeLimit, fleet)))
        .collect()
}
