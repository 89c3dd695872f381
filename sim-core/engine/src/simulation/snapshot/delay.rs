//! The largest part of the delay of the latest blocks, by the rule of the report, with block import apart from execution.

use super::{CauseKind, Snapshot, Spent, Standing};
use sim_model::records::verdict::leading_position;

/// The number of recent blocks.
const RECENT_BLOCKS: usize = 6;

/// The delay of the latest blocks until two thirds of the stake had executed them.
#[derive(Clone, Debug, PartialEq)]
pub struct RecentDelay {
    /// The largest cause of delay for most blocks.
    pub kind: CauseKind,
    /// The number of those blocks.
    pub bound: usize,
    /// The number of all blocks.
    pub blocks: usize,
    /// The mean time of the nodes that complete two thirds of the stake.
    pub spent: Spent,
}

impl Snapshot {
    /// The delay of the latest blocks whose slots began at or after `from_ns`; `None` until two thirds of the stake have
    /// executed one. Stale blocks do not count, as in the report.
    pub fn recent_delay(&self, from_ns: u64) -> Option<RecentDelay> {
        let blocks = self.blocks.iter().rev();
        let blocks =
            blocks.filter(|block| block.slot_start_ns >= from_ns && block.standing != Standing::Stale);
        let times: Vec<Spent> =
            blocks.filter_map(|block| self.imports.spent(block)).take(RECENT_BLOCKS).collect();
        let spent = Spent::mean(&times);
        let bound = |kind| times.iter().filter(|time| time.largest() == Some(kind)).count();
        let ranks = CauseKind::ALL.map(|kind| (bound(kind) as u64, spent.of(kind) as f64));
        let kind = CauseKind::ALL[leading_position(ranks)?];
        Some(RecentDelay { kind, bound: bound(kind), blocks: times.len(), spent })
    }
}

#[cfg(test)]
mod tests {
    use super::super::BlockSummary;
    use super::*;
    use sim_model::records::record::{Breakdown, Part, Resource};
    use std::sync::Arc;

    #[test]
    fn of_two_causes_that_lead_equally_often_the_longer_is_named() {
        let block = |slot_start_ns, part, ns, standing| {
            let mut spent = Breakdown::default();
            spent.add(part, ns);
            Arc::new(BlockSummary { slot_start_ns, spent: Some(spent), standing, ..BlockSummary::default() })
        };
        let blocks = vec![
            block(10, Part::Execution, 300, Standing::Canonical),
            block(20, Part::QueueUp, 100, Standing::Canonical),
            block(30, Part::QueueUp, 900, Standing::Stale),
        ];
        let snapshot = Snapshot { blocks, ..Snapshot::default() };
        let since =
            |from_ns| snapshot.recent_delay(from_ns).map(|delay| (delay.kind, delay.spent.total_ns()));
        assert_eq!(since(0), Some((CauseKind::Resource(Resource::Execution), 200)));
        assert_eq!(since(20), Some((CauseKind::Resource(Resource::Uplink), 100)));
        assert_eq!(since(21), None);
    }
}
