//! The nodes' queues of executed blocks that are not yet written, under a profile that follows the trie.
//!
//! **Leaves out** the blocks of builders and relays, which do not queue for their cores either. After an intervention that changes
//! execution, blocks that were already queued no longer wait for the disk, and queued writes keep their times.

use crate::chain::tree::BlockIx;
use crate::execution::backlog::Backlog;
use crate::execution::pipeline::CpuState;
use crate::execution::trace::BlockTrace;
use crate::workload::{ClassCost, Pricing};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::{SortedMap, SortedSet};

#[derive(Clone, Debug, Default)]
pub(crate) struct Writing {
    limit: usize,
    blocks: SortedMap<BlockIx, BlockWrite>,
    nodes: SortedMap<NodeId, Backlog>,
    /// The cost classes that have executed a block.
    classes: SortedSet<usize>,
}

#[derive(Clone, Debug, Default)]
struct BlockWrite {
    /// By cost class, ns.
    durations_ns: Vec<u64>,
    /// The nodes that have begun to execute it, and for how long they waited in total, ns.
    executions: u64,
    held_ns: u64,
}

impl BlockWrite {
    /// A block that was closed before an intervention has no time for the classes that this added.
    fn duration_ns(&self, class: usize) -> u64 {
        *self.durations_ns.get(class).unwrap_or(&self.durations_ns[0])
    }
}

/// A block's turn on a node's cores.
#[derive(Clone, Copy)]
pub(super) struct CoreTurn {
    pub ix: BlockIx,
    pub node: NodeId,
    pub class: usize,
    pub ready_ns: u64,
    /// Until then, a wait delays nothing: a proposer may be ready long before its slot.
    pub due_ns: u64,
    pub duration_ns: u64,
}

/// When a block was executed.
pub(super) struct ExecutionSpan {
    pub start_ns: u64,
    pub end_ns: u64,
    /// Whether it began late because of earlier writes.
    pub was_held: bool,
}

impl Writing {
    /// Records the cost of writing a block.
    pub(super) fn price(&mut self, ix: BlockIx, trace: &BlockTrace, pricing: &Pricing) {
        if let Some(limit) = pricing.backlog() {
            self.limit = limit;
            self.blocks.entry(ix).or_default().durations_ns = pricing.background_ns(trace);
        }
    }

    /// Follows a change of one cost class, which may be new.
    pub(super) fn reprice(&mut self, ix: BlockIx, class: usize, cost: &ClassCost) {
        if let Some(BlockWrite { durations_ns, .. }) = self.blocks.get_mut(&ix) {
            durations_ns.resize(durations_ns.len().max(class + 1), 0);
            durations_ns[class] = cost.background_ns;
        }
    }

    /// Queues a block on the cores and then for writing.
    pub(super) fn run(&mut self, cpu: &mut CpuState, turn: CoreTurn) -> ExecutionSpan {
        let Some(block) = self.blocks.get_mut(&turn.ix) else {
            let (start_ns, end_ns) = cpu.run(turn.ready_ns, turn.duration_ns);
            return ExecutionSpan { start_ns, end_ns, was_held: false };
        };
        let backlog = self.nodes.entry(turn.node).or_default();
        self.classes.insert(turn.class);
        block.executions += 1;
        let held_ns = backlog.hold(cpu, turn.ready_ns, self.limit);
        let (start_ns, end_ns) = cpu.run(turn.ready_ns, turn.duration_ns);
        let held_ns = held_ns.min(start_ns.saturating_sub(turn.due_ns));
        block.held_ns = block.held_ns.saturating_add(held_ns);
        backlog.write(end_ns, block.duration_ns(turn.class));
        ExecutionSpan { start_ns, end_ns, was_held: held_ns > 0 }
    }

    /// A node that goes down comes back with an empty queue.
    pub(super) fn fail(&mut self, node: NodeId) {
        self.nodes.remove(&node);
    }

    /// The time that the slowest class of nodes needs to write some blocks, ns.
    pub fn busiest_ns(&self, is_chosen: &dyn Fn(BlockIx) -> bool) -> u64 {
        let blocks = || self.blocks.iter().filter(|(ix, _)| is_chosen(**ix));
        let sum = |class: &usize| {
            blocks().fold(0, |sum: u64, (_, block)| sum.saturating_add(block.duration_ns(*class)))
        };
        self.classes.iter().map(sum).max().unwrap_or(0)
    }

    /// For each block that can wait for writes: the mean time that it did, over the nodes that executed it, ns.
    pub fn held_ns(&self) -> impl Iterator<Item = (BlockIx, u64)> {
        self.blocks.iter().map(|(ix, block)| (*ix, block.held_ns / block.executions.max(1)))
    }
}
