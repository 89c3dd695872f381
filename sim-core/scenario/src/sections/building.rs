//! The keys of `chain` on how blocks are built: slices, the build time, bids and batches.

use super::chain::ChainRulesSpec;
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::warnings::{if_minor, if_written};
use sim_model::consensus::building::{BidsPlan, BuildingPlan};
use sim_model::consensus::params::{ConsensusPlan, SlotsPlan};
use sim_model::execution::params::Pipeline;
use sim_model::gossip::params::ForwardRule;
use sim_model::keys::Settings;
use sim_model::keys::group::GroupBuilder;
use sim_model::keys::units::Duration;
use sim_model::model::contradictions::building_contradiction;
use sim_model::model::{ChainModel, Model};
use sim_model::workload::params::{Delivery, WorkloadPlan};

pub(super) fn resolve(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    chain: &mut ChainModel,
    nodes: u32,
) -> Result<(), ScenarioError> {
    super::beacon::refuse_empty(context, "bids", "builders: 2")?;
    chain.building = context.settings("chain", &rules.building)?;
    chain.building.slices.take_if(|count| *count == 1);
    if let Some(bids) = chain.building.bids {
        context.count_within("chain.bids.builders", bids.builders, 1..=nodes)?;
    }
    // A preset's settings yield to a workload or a protocol that has no use for them.
    let (building, is_empty) =
        (&mut chain.building, matches!(chain.workload, WorkloadPlan::Empty | WorkloadPlan::Opaque(_)));
    // So do those that a further chain may have inherited.
    let yields = |key: &str, why: &str| {
        let is_inherited = !context.written(key) || !context.prefix.is_empty();
        if is_inherited {
            if_written(context, key, why);
        }
        is_inherited
    };
    let has_blocks = chain.consensus.executes();
    if !(chain.workload.has_users() && has_blocks) && yields("chain.batches", "this chain has no users") {
        building.batches = None;
    }
    let is_opaque = matches!(chain.workload, WorkloadPlan::Opaque(_));
    if (is_opaque || !has_blocks) && yields("chain.bids", "nobody executes this chain's blocks") {
        building.bids = None;
    }
    if chain.beacon.as_ref().is_some_and(|beacon| beacon.relays.is_some()) {
        building.bids.take_if(|_| yields("chain.bids", "`chain.relays` says who builds"));
        building.batches.take_if(|_| yields("chain.batches", "`chain.relays` says who builds"));
    } else if let ConsensusPlan::Slots(SlotsPlan { payload: Some(payload), .. }) = &mut chain.consensus {
        if !context.written("consensus.payload.builders") {
            if_written(context, "chain.bids.executed", "under ePBS, a proposer does not see the payload");
            payload.builders = building.bids.take().map_or(payload.builders, |bids| bids.builders);
        }
        building.bids.take_if(|_| yields("chain.bids", "`consensus.payload.builders` says who builds"));
    }
    if matches!(chain.execution.pipeline, Pipeline::Deferred { .. })
        && !context.written("chain.bids.executed")
    {
        building.bids.iter_mut().for_each(|bids| bids.is_executed = false);
    }
    if !has_blocks && yields("chain.slices", "`Broadcast` has no blocks") {
        building.slices = None;
    }
    if is_empty || matches!(chain.workload, WorkloadPlan::Blocks(_)) {
        if_written(context, "chain.build_time", "these blocks are not filled up to a gas limit");
        building.build_time_ns = None;
    }
    if !has_blocks {
        if_written(context, "chain.build_time", "`Broadcast` has no blocks");
        building.build_time_ns = None;
    }
    if chain.workload == WorkloadPlan::Empty {
        if_minor(context, "chain.bids.executed", "blocks are empty, so executing them takes hardly any time");
    }
    if let (Some(_), WorkloadPlan::Users(users)) = (building.batches, &mut chain.workload) {
        if users.delivery != Delivery::Gossip && context.written("workload.delivery") {
            return Err(context.error(
                "workload.delivery",
                "with `chain.batches`, every bundle goes to all nodes; leave this out",
            ));
        }
        users.delivery = Delivery::Gossip;
        if !context.written("workload.rpc_nodes_per_region") {
            users.rpc_nodes_per_region = 1_000;
        }
    }
    building_contradiction(chain).map_or(Ok(()), |(key, why)| Err(context.error(key, why)))
}

/// Refuses what contradicts the network or the rollups.
pub(crate) fn check(context: &Context<'_>, model: &Model) -> Result<(), ScenarioError> {
    if model.chains.iter().any(|chain| chain.building.slices.is_some())
        && model.network.forward_rule() == ForwardRule::AfterExecution
    {
        return Err(context.error(
            "chain.slices",
            "slices are forwarded as they arrive, which contradicts `network.forward: AfterExecution`",
        ));
    }
    let appends = |chain: &ChainModel| {
        chain.workload.has_users() && chain.building.bids.is_some_and(|bids| bids.is_executed)
    };
    if model.network.transport.is_some() && model.chains.iter().any(appends) {
        let message = "with congestion control, proposers ask for bids instead of having them pushed, which adds a round trip to the \
                       users' waits; compare these only with runs that have it too";
        context.warn("network.connections.transport", message);
    }
    model
        .chains
        .first()
        .and_then(building_contradiction)
        .map_or(Ok(()), |(key, why)| Err(context.error(key, why)))
}

/// Every key is written, because a further chain would inherit the first one's.
pub(super) fn written(group: GroupBuilder, model: &Model, building: &BuildingPlan) -> GroupBuilder {
    let is_used = model.chains.iter().any(|chain| chain.building != BuildingPlan::default());
    group.and(is_used.then(|| building.written()))
}

pub(super) fn described(building: &BuildingPlan) -> String {
    let bids = |bids: BidsPlan| {
        format!(
            "; bids of {} builders, executed {} signing",
            bids.builders,
            if bids.is_executed { "before" } else { "after" }
        )
    };
    let details = [
        building.slices.map(|count| format!("; streamed in {count} slices")),
        building.build_time_ns.map(|ns| format!("; built for at most {}", Duration(ns))),
        building.bids.map(bids),
        building.batches.map(|order| format!("; {} batches", format!("{order:?}").to_lowercase())),
    ];
    details.into_iter().flatten().collect()
}
