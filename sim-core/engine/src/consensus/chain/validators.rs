//! How long each node's cores work on a block, by its class of [`Validation`].
//!
//! **Captures.** A node with a witness does not wait for its disk. Nor does one that has prefetched the state of an access list, as far
//! as its head start lasted. Nodes that verify proofs or sample execute nothing.
//!
//! **Leaves out.** Computing the state root from an access list before the transactions arrive, which EIP-8146 allows.
//!
//! **Checked against** times worked out by hand in `tests/it/sidecars.rs`.

use crate::chain::tree::BlockIx;
use crate::execution::trace::BlockTrace;
use crate::workload::{ClassCost, Pricing};
use sim_model::consensus::path::Validation;
use sim_model::execution::stages::Stages;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;

#[derive(Clone, Debug, Default)]
pub(in crate::consensus) struct ValidationClasses {
    /// By node; empty if all execute.
    pub classes: Vec<Validation>,
    /// By open block and cost class: the part of execution that waits for state, ns.
    reading_ns: SortedMap<BlockIx, Vec<u64>>,
}

fn reading_ns(stages: &Stages) -> u64 {
    stages.state.map_or(stages.reads_ns, |state| state.disk_ns)
}

impl ValidationClasses {
    pub fn of(&self, node: NodeId) -> Validation {
        self.classes.get(node.index()).copied().unwrap_or_default()
    }

    /// Whether a node holds the state, without which it can neither build a block nor has to write one.
    pub fn has_state(&self, node: NodeId) -> bool {
        self.of(node) == Validation::Execution
    }

    pub fn price(&mut self, ix: BlockIx, trace: &BlockTrace, pricing: &Pricing) {
        self.reading_ns.insert(ix, pricing.stages(trace).importing.iter().map(reading_ns).collect());
    }

    /// Follows a change of one cost class, which may be new.
    pub fn reprice(&mut self, ix: BlockIx, class: usize, cost: &ClassCost) {
        if let Some(by_class) = self.reading_ns.get_mut(&ix) {
            by_class.resize(by_class.len().max(class + 1), 0);
            by_class[class] = reading_ns(&cost.importing);
        }
    }

    /// The remainder of a block's `whole_ns` at a node of a cost class that has had the access list for `head_start_ns`.
    pub fn duration_ns(
        &self,
        ix: BlockIx,
        node: NodeId,
        class: usize,
        whole_ns: u64,
        head_start_ns: u64,
    ) -> u64 {
        let reading_ns = self.reading_ns.get(&ix).and_then(|all| all.get(class)).copied().unwrap_or(0);
        match self.of(node) {
            Validation::Execution => whole_ns.saturating_sub(reading_ns.min(head_start_ns)),
            Validation::Witness => whole_ns.saturating_sub(reading_ns),
            Validation::Proof | Validation::Sampling => 0,
        }
    }

    pub fn forget(&mut self, ix: BlockIx) {
        self.reading_ns.remove(&ix);
    }
}
