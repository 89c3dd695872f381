//! What a node's links and cores did in a span of time. Every rate and utilisation of nodes is a quotient of two of its fields.

use super::record::{NodeRecord, RunRecord};
use crate::net::message::MessageKind;
use serde::{Deserialize, Serialize};

/// What a node's links and cores did in a span of time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Usage {
    /// The length of the span, ns; 0 if nothing was measured.
    pub duration_ns: u64,
    /// Bytes sent by kind of message.
    pub sent_bytes: [u64; MessageKind::COUNT],
    /// Bytes received by kind of message.
    pub received_bytes: [u64; MessageKind::COUNT],
    /// Duplicate copies received.
    pub duplicates: u64,
    /// Items received for the first time.
    pub first_arrivals: u64,
    /// Time the uplink was busy, ns.
    pub uplink_busy_ns: u64,
    /// Time the execution cores were busy with a block, ns.
    pub execution_busy_ns: u64,
}

impl Usage {
    /// What was added to the totals `earlier`, which begin at the same moment as these.
    pub fn since(&self, earlier: &Self) -> Self {
        let duration_ns = self.duration_ns - earlier.duration_ns;
        let added_bytes = |later: [u64; MessageKind::COUNT], earlier: [u64; MessageKind::COUNT]| {
            std::array::from_fn(|kind| later[kind].saturating_sub(earlier[kind]))
        };
        // Building ahead of a slot is counted when the block is due, so a span can get work from just before it.
        let added_ns = |later_ns: u64, earlier_ns: u64| later_ns.saturating_sub(earlier_ns).min(duration_ns);
        Self {
            duration_ns,
            sent_bytes: added_bytes(self.sent_bytes, earlier.sent_bytes),
            received_bytes: added_bytes(self.received_bytes, earlier.received_bytes),
            duplicates: self.duplicates.saturating_sub(earlier.duplicates),
            first_arrivals: self.first_arrivals.saturating_sub(earlier.first_arrivals),
            uplink_busy_ns: added_ns(self.uplink_busy_ns, earlier.uplink_busy_ns),
            execution_busy_ns: added_ns(self.execution_busy_ns, earlier.execution_busy_ns),
        }
    }
}

/// Whether a run has its nodes' usage in the measured time. Otherwise its rates are per second of the whole run.
pub fn is_recorded(record: &RunRecord) -> bool {
    record.nodes.iter().any(|node| node.measured.is_some())
}

/// The usage from which a run's rates are computed, by node.
pub fn by_node(record: &RunRecord) -> impl Iterator<Item = Usage> {
    let whole_run = |node: &NodeRecord| Usage {
        duration_ns: record.end_ns,
        sent_bytes: node.sent_bytes,
        received_bytes: node.received_bytes,
        duplicates: node.duplicates,
        first_arrivals: node.first_arrivals,
        uplink_busy_ns: node.uplink_busy_ns,
        execution_busy_ns: node.execution_busy_ns,
    };
    record.nodes.iter().map(move |node| node.measured.unwrap_or_else(|| whole_run(node)))
}

/// The time that this usage covers at every node, ns.
pub fn duration_ns(record: &RunRecord) -> u64 {
    by_node(record).next().map_or(0, |usage| usage.duration_ns)
}
