//! Parameters that have no effect, arms that change nothing: what to check before trusting a result.
//!
//! Each section has its own rules, which look at one plan or one chain. `chains` and `arms` combine their warnings.

pub(super) mod arms;
pub(super) mod chains;
mod kind;
pub(super) mod outages;

pub use kind::WarningKind;

use super::contradictions;
use super::error::Warning;
use super::plan::WorkloadPlan;
use super::resolve::Context;
use super::sections::{economy, gossip, host, network, nodes, rollups};
use super::tree::{Entry, Node, Value};
use crate::scenario::model::{ChainModel, FleetModel, Model};

/// Adds the warnings about one resolved plan, apart from those about the keys of its chains.
pub(super) fn look_over(context: &Context<'_>, plan: &Model) {
    run(context, plan);
    nodes::warnings(context, plan);
    gossip::warnings(context, plan);
    network::warnings(context, plan);
    host::warnings(context, plan);
    rollups::warnings(context, plan);
    economy::warnings(context, plan);
    contradictions::look_over(context, plan);
}

/// Says that a value has no effect, if somebody wrote it for this scenario. The first reason for a key is enough.
pub(super) fn if_written(context: &Context<'_>, path: &str, why: &str) {
    let is_known = denies(&context.warnings.borrow(), &context.full(path));
    let is_audited = context.audits_preset
        && context.tree.find(path).is_some_and(|node| !matches!(node.value, Value::Null));
    if (context.written(path) || is_audited) && !is_known {
        context.warn(path, WarningKind::NoEffect.message(why));
    } else if !is_known && let Some(group) = context.tree.find(path) {
        // `--set` writes single keys into a group of the preset.
        fields(group).iter().for_each(|own| if_written(context, &format!("{path}.{}", own.key), why));
    }
}

/// Says that no run comes to use these values, if somebody wrote one of them for this scenario. They may still show in a table.
pub(super) fn if_unreached(context: &Context<'_>, path: &str, why: &str) {
    if has_written(context, path) && !denies(&context.warnings.borrow(), &context.full(path)) {
        context.warn(path, WarningKind::Unreachable.message(why));
    }
}

/// Says why a value hardly matters, if somebody wrote it for this scenario.
pub(super) fn if_minor(context: &Context<'_>, path: &str, why: &str) {
    if context.written(path) && !denies(&context.warnings.borrow(), &context.full(path)) {
        context.warn(path, why);
    }
}

/// The fields of a group, also of one that belongs to a choice.
fn fields(group: &Node) -> &[Entry] {
    match &group.value {
        Value::Variant(_, Some(inner)) => inner.entries(),
        _ => group.entries(),
    }
}

/// Whether somebody wrote this key, or one inside it.
pub(super) fn has_written(context: &Context<'_>, path: &str) -> bool {
    let inner = context.tree.find(path).map_or(&[][..], fields);
    context.written(path) || inner.iter().any(|entry| has_written(context, &format!("{path}.{}", entry.key)))
}

/// Whether a warning says that this key, or a group around it, has no effect.
fn denies(warnings: &[Warning], path: &str) -> bool {
    let is_within =
        |outer: &str| path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
    warnings.iter().any(|own| own.kind() == WarningKind::NoEffect && is_within(&own.path))
}

fn run(context: &Context<'_>, plan: &Model) {
    if plan.run.warm_up > plan.run.blocks {
        let message =
            format!("{} warm-up blocks are discarded to measure only {}", plan.run.warm_up, plan.run.blocks);
        context.warn("run.warm_up", message);
    }
    if plan.run.partitions > plan.nodes.count {
        context.warn("run.partitions", "there are more partitions than nodes");
    }
    if plan.run.partitions > 1 && plan.network.links.shares_both_ends() {
        let why = "`network.links: MaxMin` always runs in one partition; use `FairShare` or `Fifo`";
        if_written(context, "run.partitions", why);
    }
    if let Some(why) = plan.needs_one_partition().filter(|_| plan.run.partitions > 1) {
        if_written(context, "run.partitions", &format!("{why} at once, which needs one partition"));
    }
}

/// One chain of a plan, for the rules about its keys.
#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    pub plan: &'a Model,
    pub chain: &'a ChainModel,
    /// The fleets that post to it and inherit its `execution`.
    pub fleets: &'a [FleetModel],
}

impl Subject<'_> {
    /// No block holds a transaction.
    pub fn is_empty(&self) -> bool {
        matches!(self.chain.workload, WorkloadPlan::Empty) && self.fleets.is_empty()
    }
}

pub(super) fn broadcasts(chain: &ChainModel) -> bool {
    !chain.consensus.executes()
}

/// Whether a warning is of the kind [`WarningKind::Note`].
pub fn is_note(warning: &Warning) -> bool {
    warning.kind() == WarningKind::Note
}
