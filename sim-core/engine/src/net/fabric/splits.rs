//! Network partitions. The code calls them splits, because the scheduler's partitions are unrelated.
//!
//! **Captures.** A message between the sides is lost if any of its bits arrives during the partition. Its sender's uplink still
//! carries it. Partitions that overlap in time all apply, so two of them make up to four sides.
//!
//! **Leaves out.** Nodes that notice, and find new peers on their own side. Retransmissions that outlast a short partition.

use sim_model::kernel::ids::NodeId;
use std::sync::Arc;

/// One partition.
#[derive(Clone)]
struct Split {
    /// By node.
    sides: Arc<[bool]>,
    /// `u64::MAX` while it lasts.
    healed_ns: u64,
}

/// The partitions of a run, in the order in which they began.
#[derive(Clone, Default)]
pub(super) struct Splits(Vec<Split>);

impl Splits {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Nothing happens if one side would be empty.
    pub fn begin(&mut self, sides: Vec<bool>) {
        if sides.contains(&true) && sides.contains(&false) {
            self.0.push(Split { sides: sides.into(), healed_ns: u64::MAX });
        }
    }

    pub fn heal(&mut self, at_ns: u64) {
        self.0.iter_mut().for_each(|split| split.healed_ns = split.healed_ns.min(at_ns));
    }

    /// Whether one has lasted beyond `ns`. Later ones end no sooner.
    pub fn any_since(&self, ns: u64) -> bool {
        self.0.last().is_some_and(|split| split.healed_ns > ns)
    }

    /// Whether such a partition has separated two nodes.
    pub fn separate(&self, [a, b]: [NodeId; 2], ns: u64) -> bool {
        let mut recent = self.0.iter().rev().take_while(|split| split.healed_ns > ns);
        recent.any(|split| split.sides[a.index()] != split.sides[b.index()])
    }
}
