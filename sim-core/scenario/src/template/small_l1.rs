//! The defaults of mainnet where the question is about its rollups, for which it only carries batches.

use crate::hooks::Hooks;
use crate::tree::Sources;
use crate::{answer, merge, presets};
use sim_model::keys::tree::{Node, TreeValue};

const NODES_MIN: u64 = 30;
/// Two fifths of the nodes are in data centres. Sequencers take half of those at most, and the others keep the stake.
const NODES_PER_SEQUENCER: u64 = 5;
/// A minute has dozens of blocks of any rollup, and batchers and equilibria start in their steady state.
const BLOCKS: u64 = 5;

/// Whether a scenario starts from mainnet and asks about its rollups.
pub(super) fn applies(tree: &Node, preset: &str, sources: &Sources, hooks: Hooks) -> bool {
    preset.starts_with(presets::DEFAULT)
        && tree.find("rollups.0").is_some()
        && answer::of(tree, sources, hooks)
            .is_ok_and(|answer| answer.is_none_or(|answer| answer.is_of_rollups))
}

/// Lowers the preset's number of nodes and of slots. Written values stay.
pub(super) fn apply(tree: &mut Node, sources: &Sources) {
    let fleets = merge::expand(tree, "rollups.*").unwrap_or_default();
    let nodes_of = |fleet: &String| {
        let count = |key: &str| number(tree.find(&format!("{fleet}.{key}"))?);
        let sequencers = count("sequencers").or(count("count")).unwrap_or(1);
        sequencers.saturating_mul(NODES_PER_SEQUENCER).saturating_add(count("derivers").unwrap_or(0))
    };
    let mut limits =
        vec![("nodes.count", fleets.iter().map(nodes_of).fold(0, u64::saturating_add).max(NODES_MIN))];
    // The times of interventions refer to the preset's run.
    if tree.find("interventions.0").is_none() {
        limits.extend([("run.blocks", BLOCKS), ("run.warm_up", 1)]);
    }
    for (path, limit) in limits {
        let default = tree.find(path).filter(|node| sources.is_default(node.span));
        if let Some(span) = default.filter(|node| number(node) > Some(limit)).map(|node| node.span) {
            let lowered = Node::new(TreeValue::Number(limit.to_string()), span);
            merge::set(tree, path, span, lowered).expect("the path has a value");
        }
    }
}

pub(super) fn number(node: &Node) -> Option<u64> {
    match &node.value {
        TreeValue::Number(digits) => sim_model::keys::whole_number(digits),
        _ => None,
    }
}
