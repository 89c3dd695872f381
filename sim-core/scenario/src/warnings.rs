//! Parameters that have no effect, arms that change nothing: what to check before trusting a result.
//!
//! Each section has its own rules, which look at one model or one chain. `chains` and `arms` combine their warnings.

pub mod arms;
pub(super) mod chains;
mod kind;
pub(super) mod outages;

pub use kind::{Message, WarningKind};

use super::contradictions;
use super::error::{ScenarioError, Warning};
use super::resolve::Context;
use super::sections::{economy, gossip, host, network, nodes, rollups};
use sim_model::keys::tree::{MapEntry, Node, TreeValue};
use sim_model::model::{ChainModel, FleetModel, Model};
use sim_model::workload::params::WorkloadPlan;

/// Adds the warnings about one resolved model, apart from those about the keys of its chains, and refuses values that make no sense together.
pub(super) fn look_over(context: &Context<'_>, model: &Model) -> Result<(), ScenarioError> {
    nodes::warnings(context, model);
    gossip::warnings(context, model);
    network::warnings(context, model);
    host::warnings(context, model);
    rollups::warnings(context, model);
    economy::warnings(context, model);
    contradictions::look_over(context, model)
}

/// Warns that a value has no effect, if the scenario sets it. The first reason for a key is enough.
pub(super) fn if_written(context: &Context<'_>, path: &str, why: &str) {
    let is_known = denies(&context.warnings.borrow(), &context.full(path));
    let is_audited = context.audits_preset
        && context.tree.find(path).is_some_and(|node| !matches!(node.value, TreeValue::Null));
    if (context.written(path) || is_audited) && !is_known {
        context.warn(path, WarningKind::NoEffect.message(why));
    } else if !is_known && let Some(group) = context.tree.find(path) {
        // `--set` writes single keys into a group of the preset.
        fields(group).iter().for_each(|field| if_written(context, &format!("{path}.{}", field.key), why));
    }
}

/// Warns that no run uses these values, if the scenario sets one of them. They may still show in a table.
pub(super) fn if_unreached(context: &Context<'_>, path: &str, why: &str) {
    if has_written(context, path) && !denies(&context.warnings.borrow(), &context.full(path)) {
        context.warn(path, WarningKind::Unreachable.message(why));
    }
}

/// Warns that a value hardly matters, if the scenario sets it.
pub(super) fn if_minor(context: &Context<'_>, path: &str, why: &str) {
    if context.written(path) && !denies(&context.warnings.borrow(), &context.full(path)) {
        context.warn(path, why);
    }
}

/// The fields of a group, also of one that belongs to a choice.
pub(super) fn fields(group: &Node) -> &[MapEntry] {
    match &group.value {
        TreeValue::Variant(_, Some(inner)) => inner.entries(),
        _ => group.entries(),
    }
}

/// Whether the scenario sets this key, or one inside it.
pub(super) fn has_written(context: &Context<'_>, path: &str) -> bool {
    let inner = context.tree.find(path).map_or(&[][..], fields);
    context.written(path) || inner.iter().any(|entry| has_written(context, &format!("{path}.{}", entry.key)))
}

/// Whether a warning says that this key, or a group around it, has no effect.
fn denies(warnings: &[Warning], path: &str) -> bool {
    let is_within =
        |outer: &str| path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
    warnings.iter().any(|warning| warning.kind == WarningKind::NoEffect && is_within(&warning.path))
}

/// One chain of a model, for the rules about its keys.
#[derive(Clone, Copy)]
pub(super) struct CheckedChain<'a> {
    pub model: &'a Model,
    pub chain: &'a ChainModel,
    /// The fleets that post to it and inherit its `execution`.
    pub fleets: &'a [FleetModel],
}

impl CheckedChain<'_> {
    /// Whether no block holds a transaction.
    pub fn is_empty(&self) -> bool {
        matches!(self.chain.workload, WorkloadPlan::Empty) && self.fleets.is_empty()
    }
}

pub(super) fn broadcasts(chain: &ChainModel) -> bool {
    !chain.consensus.executes()
}

/// Whether a warning is of the kind [`WarningKind::Note`].
pub fn is_note(warning: &Warning) -> bool {
    warning.kind == WarningKind::Note
}
