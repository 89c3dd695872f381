//! Blocks that execute messages from other rollups, and are therefore not posted or final before the sources of those.
//!
//! **Captures** the OP Stack's cross-safety: it is transitive, and holds up all later blocks of the destination. **Leaves out**
//! sources that are never posted as they were sequenced, and the reorgs that follow. **Source** docs.optimism.io/interop/reorg.
//! **Checked against** the posting times of the sources (`tests/it/rollup_interop.rs`).

use crate::kernel::cold_sort::ColdSort;
use crate::kernel::sorted::SortedMap;

/// When something was posted and when it was final, ns; `None` if it was not.
pub(crate) type SettlementTimes = [Option<u64>; 2];

/// A venue, and a position among its transactions.
type Position = (u32, u32);

/// A block that executes a message.
#[derive(Clone, Copy)]
pub struct Dependency {
    /// When the block was sealed, ns.
    pub sealed_ns: u64,
    /// The first transaction of the block.
    pub block: Position,
    /// The transaction that sent the message.
    pub source: Position,
    /// The handle of that transaction.
    pub source_tx: u32,
}

/// By block with a dependency: when one node saw all its dependencies posted, and final.
#[derive(Clone, Debug, Default)]
pub struct Awaited(SortedMap<Position, SettlementTimes>);

impl Awaited {
    /// `of_batch` gives the times of the batch with a transaction, by venue and handle.
    pub fn new(dependencies: &[Dependency], of_batch: impl Fn(u32, u32) -> SettlementTimes) -> Self {
        let (mut awaited, mut dependencies) = (Self::default(), dependencies.to_vec());
        // A source is sealed before its destination, so its own dependencies are known by then.
        dependencies.cold_sort_by_key(|dependency| (dependency.sealed_ns, dependency.block));
        for Dependency { block, source, source_tx, .. } in dependencies {
            let times = awaited.delay(block, awaited.delay(source, of_batch(source.0, source_tx)));
            awaited.0.insert(block, times);
        }
        awaited
    }

    /// Renumbers the venues so that `first` becomes 0.
    pub fn counted_from(self, first: u32) -> Self {
        Self(
            self.0
                .into_iter()
                .filter_map(|((venue, at), times)| Some(((venue.checked_sub(first)?, at), times)))
                .collect(),
        )
    }

    /// The times of the transaction at a position, given those of its batch.
    pub fn delay(&self, position: Position, times: SettlementTimes) -> SettlementTimes {
        match self.0.range((position.0, 0)..=position).next_back() {
            Some((_, awaited)) => [0, 1].map(|stage| Some(times[stage]?.max(awaited[stage]?))),
            None => times,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_waits_for_the_sources_of_its_sources_and_holds_up_later_ones() {
        let dependencies = [
            Dependency { sealed_ns: 2, block: (2, 10), source: (1, 7), source_tx: 1 },
            Dependency { sealed_ns: 1, block: (1, 5), source: (0, 0), source_tx: 0 },
            Dependency { sealed_ns: 3, block: (2, 20), source: (3, 0), source_tx: 2 },
        ];
        let (early, late) = ([Some(10), Some(20)], [Some(90), None]);
        let awaited = Awaited::new(&dependencies, |_, tx| if tx == 0 { late } else { early });
        let times = [(1, 4), (1, 5), (2, 9), (2, 10), (2, 25), (3, 0)].map(|at| awaited.delay(at, early));
        assert_eq!(times, [early, late, early, late, late, early]);
    }
}
