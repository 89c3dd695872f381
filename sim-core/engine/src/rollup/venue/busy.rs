//! How busy the machines of one role were.

use super::context::CpuWork;
use crate::execution::pipeline::CpuState;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;

/// When one resource of each node in a role was busy, such as the CPUs of sequencers.
#[derive(Clone, Default)]
pub(crate) struct BusyTime {
    spans: Vec<(NodeId, [u64; 2])>,
    /// The queues behind `offer`.
    queues: SortedMap<NodeId, CpuState>,
}

impl BusyTime {
    pub fn note(&mut self, node: NodeId, work: CpuWork) {
        self.spans.push((node, [work.start_ns, work.end_ns]));
    }

    /// Notes work that begins when all earlier work is done.
    pub fn offer(&mut self, node: NodeId, now_ns: u64, duration_ns: u64) {
        self.spans.push((node, self.queues.entry(node).or_default().run(now_ns, duration_ns).into()));
    }

    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    /// The share of a span of time for which the busiest node was busy, parts per million; `None` for an empty span.
    pub fn busiest_ppm(&self, [from_ns, to_ns]: [u64; 2]) -> Option<u64> {
        let mut by_node: SortedMap<NodeId, u64> = SortedMap::new();
        for (node, [start_ns, end_ns]) in &self.spans {
            *by_node.entry(*node).or_default() += to_ns.min(*end_ns).saturating_sub(from_ns.max(*start_ns));
        }
        let most_ns = by_node.into_values().max().unwrap_or(0);
        (u128::from(most_ns) * 1_000_000)
            .checked_div(to_ns.saturating_sub(from_ns).into())
            .map(|ppm| ppm as u64)
    }
}
