//! The keys of `chain` on how blocks are built: slices, the build time, the proposers and batches.

use super::beacon::is_inherited;
use super::builders;
use super::chain::{ChainRulesSpec, Surroundings};
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::warnings::if_written;
use sim_model::consensus::building::BuildingPlan;
use sim_model::gossip::params::ForwardRule;
use sim_model::keys::Settings;
use sim_model::keys::group::{GroupBuilder, choice};
use sim_model::keys::units::Duration;
use sim_model::model::contradictions::building_contradiction;
use sim_model::model::run::StakePlan;
use sim_model::model::{ChainModel, Model};
use sim_model::workload::params::{Delivery, WorkloadPlan};

pub(super) fn resolve(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    chain: &mut ChainModel,
    around: &mut Surroundings<'_>,
) -> Result<(), ScenarioError> {
    chain.building = context.settings("chain", &rules.building)?;
    chain.building.slices.take_if(|count| *count == 1);
    chain.building.builders = builders::resolve(context, rules, chain, around)?;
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
    if building.builders.is_some() {
        building.batches.take_if(|_| yields("chain.batches", "`chain.builders` says who builds"));
    }
    // A preset's class stands for mainnet's relays, and holds nearly all of the preset's stake.
    let is_like_mainnet = (chain.consensus.slots().is_some() || !has_blocks)
        && matches!(around.nodes.stake, StakePlan::ByHardware(_));
    if !is_like_mainnet && is_inherited(context, around, "proposer_hardware") {
        building.proposer_hardware = None;
    }
    if building
        .proposer_hardware
        .take_if(|name| around.nodes.drawn_classes().all(|class| class.name != *name))
        .is_some()
    {
        if_written(context, "chain.proposer_hardware", "`nodes.hardware` has no such class");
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
        && model.network.forward == ForwardRule::AfterExecution
    {
        return Err(context.error(
            "chain.slices",
            "slices are forwarded as they arrive, which contradicts `network.forward: AfterExecution`",
        ));
    }
    model
        .chains
        .first()
        .and_then(building_contradiction)
        .map_or(Ok(()), |(key, why)| Err(context.error(key, why)))
}

/// Every key is written if some chain has it, because a further chain would inherit the first one's.
pub(super) fn written(group: GroupBuilder, model: &Model, chain: &ChainModel) -> GroupBuilder {
    let is_used = |has: fn(&BuildingPlan) -> bool| model.chains.iter().any(|chain| has(&chain.building));
    let plan = chain.building.builders.as_ref().map(|plan| builders::written(plan, chain, model));
    group
        .and(Some(chain.building.written()))
        .only_if("slices", is_used(|building| building.slices.is_some()))
        .only_if("build_time", is_used(|building| building.build_time_ns.is_some()))
        .only_if("batches", is_used(|building| building.batches.is_some()))
        .maybe(
            "builders",
            plan.or_else(|| is_used(|building| building.builders.is_some()).then(|| choice("None"))),
        )
}

pub(super) fn described(chain: &ChainModel) -> String {
    let building = &chain.building;
    let details = [
        building.slices.map(|count| format!("; streamed in {count} slices")),
        building.build_time_ns.map(|ns| format!("; built for at most {}", Duration(ns))),
        building.proposer_hardware.as_ref().map(|class| format!("; proposed by \"{class}\" nodes")),
        building.builders.as_ref().map(|plan| builders::described(plan, chain)),
        building.batches.map(|order| format!("; {} batches", format!("{order:?}").to_lowercase())),
    ];
    details.into_iter().flatten().collect()
}
