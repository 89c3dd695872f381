//! The default length of a run that waits for finality. That time depends on a block's place in its epoch, and all
//! seeds begin at the same slot, so a part of an epoch would give a biased answer with a narrow interval.

use super::small_l1::number;
use crate::hooks::Hooks;
use crate::tree::Sources;
use crate::{answer, merge};
use sim_model::consensus::beacon::EPOCH_SLOTS;
use sim_model::keys::tree::{Node, TreeValue};

/// Whether a scenario waits for finality, because it says so, executes its blocks that late, or asks about finality.
pub(super) fn applies(tree: &Node, sources: &Sources, hooks: Hooks) -> bool {
    let is_late = |pipeline: &Node| {
        pipeline.as_text() == Some("AfterFinality") || pipeline.get("AfterFinality").is_some()
    };
    tree.find("chain.epochs.until_final").is_some_and(|node| node.value == TreeValue::Bool(true))
        || tree.find("execution.pipeline").is_some_and(is_late)
        || answer::of(tree, sources, hooks)
            .is_ok_and(|answer| answer.is_some_and(|answer| answer.needs_finality))
}

/// Rounds the default number of measured slots up to whole epochs. A written number stays.
pub(super) fn apply(tree: &mut Node, sources: &Sources) -> Option<()> {
    let epochs = tree.find("chain.epochs").filter(|node| !matches!(node.value, TreeValue::Null))?;
    let slots = epochs.get("slots").and_then(number).unwrap_or(EPOCH_SLOTS.into());
    let default = tree.find("run.blocks").filter(|node| sources.is_default(node.span))?;
    let (blocks, span) = (number(default)?.checked_next_multiple_of(slots)?, default.span);
    merge::set(tree, "run.blocks", span, Node::new(TreeValue::Number(blocks.to_string()), span)).ok()
}
