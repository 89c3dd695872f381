//! How busy the machines of one role were.

use super::context::CpuWork;
use crate::kernel::ids::NodeId;
use std::collections::BTreeMap;

/// The executions of all nodes in one role, such as sequencer.
#[derive(Clone, Default)]
pub(super) struct BusyTime(Vec<(NodeId, [u64; 2])>);

impl BusyTime {
    pub fn note(&mut self, node: NodeId, work: CpuWork) {
        self.0.push((node, [work.start_ns, work.end_ns]));
    }

    /// The share of a span of time for which the busiest node executed, parts per million; `None` of an empty span.
    pub fn busiest_ppm(&self, [from_ns, to_ns]: [u64; 2]) -> Option<u64> {
        let mut by_node: BTreeMap<NodeId, u64> = BTreeMap::new();
        for (node, [start_ns, end_ns]) in &self.0 {
            *by_node.entry(*node).or_default() += to_ns.min(*end_ns).saturating_sub(from_ns.max(*start_ns));
        }
        let most_ns = by_node.into_values().max().unwrap_or(0);
        (u128::from(most_ns) * 1_000_000)
            .checked_div(to_ns.saturating_sub(from_ns).into())
            .map(|ppm| ppm as u64)
    }
}
