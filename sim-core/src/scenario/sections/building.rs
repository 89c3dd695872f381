//! The keys of `chain` on how blocks are built: slices, the build time, bids and batches.

use super::chain::ChainRulesSpec;
use crate::scenario::error::ScenarioError;
use crate::scenario::model::{ChainModel, Model};
use crate::scenario::plan::{
    BidsPlan, BuildingPlan, ConsensusPlan, Delivery, ForwardRule, Pipeline, SlotsPlan, WorkloadPlan,
};
use crate::scenario::resolve::Context;
use crate::scenario::units::Duration;
use crate::scenario::warnings::{if_minor, if_written};
use crate::scenario::written::group::{Group, choice, flag, quantity, whole};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Builders that send their blocks directly to the proposer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct BidsSpec {
    /// Number of builders, which are nodes with the fastest uplinks. Allowed: 1 to `nodes.count`. Default: 2.
    pub builders: Option<u64>,
    /// Whether the proposer executes a builder's block before it signs it. Otherwise it does so after publishing, and cannot
    /// append the latest transactions to a bid. Default: true.
    pub executed: Option<bool>,
}

pub(super) fn resolve(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    chain: &mut ChainModel,
    nodes: u32,
) -> Result<(), ScenarioError> {
    super::beacon::refuse_empty(context, "bids", "builders: 2")?;
    let bids = |own: &BidsSpec| {
        let builders = context.count_u32("chain.bids.builders", own.builders.or(Some(2)), 1, nodes.into())?;
        Ok(BidsPlan { builders, is_executed: own.executed != Some(false) })
    };
    let time =
        |own: Duration| context.between("chain.build_time", own.0, (1_000_000, 3_600_000_000_000), Duration);
    chain.building = BuildingPlan {
        slices: Some(context.count_u32("chain.slices", rules.slices.or(Some(1)), 1, 64)?)
            .filter(|count| *count > 1),
        build_time_ns: rules.build_time.map(time).transpose()?,
        bids: rules.bids.as_ref().map(bids).transpose()?,
        batches: rules.batches,
    };
    // A preset's settings yield to a workload or a protocol that has no use for them.
    let (own, is_empty) =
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
        own.batches = None;
    }
    let is_opaque = matches!(chain.workload, WorkloadPlan::Opaque(_));
    if (is_opaque || !has_blocks) && yields("chain.bids", "nobody executes this chain's blocks") {
        own.bids = None;
    }
    if chain.beacon.as_ref().is_some_and(|own| own.relays.is_some()) {
        own.bids.take_if(|_| yields("chain.bids", "`chain.relays` says who builds"));
        own.batches.take_if(|_| yields("chain.batches", "`chain.relays` says who builds"));
    } else if let ConsensusPlan::Slots(SlotsPlan { payload: Some(payload), .. }) = &mut chain.consensus {
        if !context.written("consensus.payload.builders") {
            if_written(context, "chain.bids.executed", "under ePBS, a proposer does not see the payload");
            payload.builders = own.bids.take().map_or(payload.builders, |bids| bids.builders);
        }
        own.bids.take_if(|_| yields("chain.bids", "`consensus.payload.builders` says who builds"));
    }
    if matches!(chain.execution.pipeline, Pipeline::Deferred { .. })
        && !context.written("chain.bids.executed")
    {
        own.bids.iter_mut().for_each(|bids| bids.is_executed = false);
    }
    if !has_blocks && yields("chain.slices", "`Broadcast` has no blocks") {
        own.slices = None;
    }
    if is_empty || matches!(chain.workload, WorkloadPlan::Blocks(_)) {
        if_written(context, "chain.build_time", "these blocks are not filled up to a gas limit");
        own.build_time_ns = None;
    }
    if !has_blocks {
        if_written(context, "chain.build_time", "`Broadcast` has no blocks");
        own.build_time_ns = None;
    }
    if chain.workload == WorkloadPlan::Empty {
        if_minor(context, "chain.bids.executed", "blocks are empty, so executing them takes hardly any time");
    }
    if let (Some(_), WorkloadPlan::Users(users)) = (own.batches, &mut chain.workload) {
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
    contradiction(chain).map_or(Ok(()), |(key, why)| Err(context.error(key, why)))
}

/// The key of a setting that contradicts the rest of a chain, and the reason.
pub(in crate::scenario) fn contradiction(chain: &ChainModel) -> Option<(&'static str, &'static str)> {
    let BuildingPlan { slices, bids, batches, .. } = chain.building;
    let is_opaque = matches!(chain.workload, WorkloadPlan::Opaque(_));
    let has_payloads = chain.consensus.clock().payload.is_some();
    let has_others = has_payloads || chain.beacon.as_ref().is_some_and(|own| own.relays.is_some());
    let used = [
        ("chain.slices", slices.is_some()),
        ("chain.bids", bids.is_some()),
        ("chain.batches", batches.is_some()),
    ];
    let general = used
        .into_iter()
        .map(|(key, is_used)| (key, is_used && !chain.consensus.executes(), "`Broadcast` has no blocks"));
    let room = chain.block_limits().room();
    let (is_too_large, is_flooded) = match chain.workload {
        WorkloadPlan::Opaque(own) => {
            let most = room.transactions.min(room.bytes / own.size_bytes);
            (most == 0, own.rate_milli_tps as f64 * own.bundle_ns as f64 / 1e12 > 1e4 * most as f64)
        }
        _ => (false, false),
    };
    let specific = [
        ("workload.size", is_too_large, "no block can hold such a transaction; raise `chain.size_limit`"),
        (
            "workload.rate",
            is_flooded,
            "the batches of one `bundle` would fill more than 10,000 blocks; raise the chain's limits",
        ),
        (
            "chain.bids",
            bids.is_some() && has_others,
            "`chain.relays` or `consensus.payload.builders` says who builds too; keep one of them",
        ),
        (
            if is_opaque { "workload" } else { "chain.batches" },
            has_others && (batches.is_some() || is_opaque),
            "a leader orders batches that all nodes have, so there is nothing that ePBS or `chain.relays` could hold back",
        ),
        (
            "chain.bids",
            bids.is_some() && (batches.is_some() || is_opaque),
            "a leader orders batches itself, so there is nothing to bid for",
        ),
        (
            "chain.bids.executed",
            bids.is_some_and(|own| own.is_executed)
                && matches!(chain.execution.pipeline, Pipeline::Deferred { .. }),
            "under deferred execution, nobody executes a block before it is signed",
        ),
        (
            "chain.batches",
            batches.is_some() && !chain.workload.has_users(),
            "batches need the workload `Users` or `Opaque`",
        ),
        (
            "chain.blobs",
            chain.blobs.is_some() && is_opaque,
            "blobs and rollups pay for gas, and a chain of opaque transactions executes nothing",
        ),
    ];
    general.chain(specific).find(|(_, applies, _)| *applies).map(|(key, _, why)| (key, why))
}

/// Refuses what contradicts the network or the rollups.
pub(in crate::scenario) fn check(context: &Context<'_>, plan: &Model) -> Result<(), ScenarioError> {
    if plan.chains.iter().any(|chain| chain.building.slices.is_some())
        && plan.network.forward_rule() == ForwardRule::AfterExecution
    {
        return Err(context.error(
            "chain.slices",
            "slices are forwarded as they arrive, which contradicts `network.forward: AfterExecution`",
        ));
    }
    let appends = |chain: &ChainModel| {
        chain.workload.has_users() && chain.building.bids.is_some_and(|bids| bids.is_executed)
    };
    if plan.network.transport.is_some() && plan.chains.iter().any(appends) {
        let message = "with congestion control, proposers ask for bids instead of having them pushed, which adds a round trip to the \
                       users' waits; compare these only with runs that have it too";
        context.warn("network.connections.transport", message);
    }
    plan.chains.first().and_then(contradiction).map_or(Ok(()), |(key, why)| Err(context.error(key, why)))
}

/// Every key is written, because a further chain would inherit the first one's.
pub(super) fn written(group: Group, plan: &Model, own: &BuildingPlan) -> Group {
    if plan.chains.iter().all(|chain| chain.building == BuildingPlan::default()) {
        return group;
    }
    let none = || choice("None");
    let bids = |own: BidsPlan| {
        Group::default().with("builders", whole(own.builders)).with("executed", flag(own.is_executed)).node()
    };
    group
        .with("slices", own.slices.map_or_else(none, whole))
        .with("build_time", own.build_time_ns.map_or_else(none, |ns| quantity(Duration(ns))))
        .with("bids", own.bids.map_or_else(none, bids))
        .with("batches", own.batches.map_or_else(none, |order| choice(&format!("{order:?}"))))
}

pub(super) fn described(own: &BuildingPlan) -> String {
    let bids = |own: BidsPlan| {
        format!(
            "; bids of {} builders, executed {} signing",
            own.builders,
            if own.is_executed { "before" } else { "after" }
        )
    };
    let details = [
        own.slices.map(|count| format!("; streamed in {count} slices")),
        own.build_time_ns.map(|ns| format!("; built for at most {}", Duration(ns))),
        own.bids.map(bids),
        own.batches.map(|order| format!("; {} batches", format!("{order:?}").to_lowercase())),
    ];
    details.into_iter().flatten().collect()
}
