//! Definitions on the rows of blocks and nodes that all statistics share.

use super::record::{BlockRecord, NodeBlockRecord, RunRecord};
use crate::consensus::voting_rules::two_thirds;

/// Whether the chain has no consensus and no execution, so that a block counts as verified on arrival.
pub fn is_broadcast(record: &RunRecord, chain: u32) -> bool {
    record.model.chains.get(chain as usize).is_some_and(|c| !c.consensus.executes())
}

/// Whether the block enters the statistics, that is, is measured and canonical.
pub fn counts(block: &BlockRecord) -> bool {
    block.measured && block.canonical
}

/// Slot start until the node has verified the block (holds it, on a `Broadcast` chain), ns.
pub fn to_verified_ns(record: &RunRecord, nb: &NodeBlockRecord, block: &BlockRecord) -> Option<u64> {
    let at = if is_broadcast(record, block.chain) { nb.arrived_ns } else { nb.verified_ns };
    at.map(|ns| ns.saturating_sub(block.slot_start_ns))
}

/// When two thirds of the stake had accepted a block, given the time and the stake of each node, ns.
pub fn two_thirds_accepted_ns(nodes: impl Iterator<Item = (Option<u64>, u64)> + Clone) -> Option<u64> {
    let mut missing = two_thirds(nodes.clone().map(|(_, stake)| stake).sum());
    let mut times: Vec<(u64, u64)> = nodes.filter_map(|(ns, stake)| Some((ns?, stake))).collect();
    times.sort_unstable();
    times.into_iter().find_map(|(at_ns, stake)| {
        missing = missing.saturating_sub(stake);
        (missing == 0).then_some(at_ns)
    })
}
