//! The work on data columns at a node.
//!
//! **Captures.** A node verifies the cell proofs of each column before it forwards or counts it, in order of arrival, on half of its
//! cores. One that has verified half of all columns starts to reconstruct the others, and is done when that ends or the rest is
//! verified. One that finds the blobs in its blobpool computes their cells.
//!
//! **Leaves out.** Competition with execution and attestations for the cores; verification of columns in batches, and of the cells
//! that answer a request. Cells that a node computes do not wait behind the columns that it verifies.
//!
//! **Parameters.** [`DataColumnsPlan`]. **Source.** Consensus specification 1.7.0a13, Fulu: `verify_data_column_sidecar_kzg_proofs`
//! and "Reconstruction and cross-seeding". **Checked against** times by hand in `tests/it/data_columns.rs`.

use crate::chain::tree::BlockIx;
use crate::consensus::chain::ChainContext;
use crate::consensus::verifiers::Verifiers;
use crate::execution::host::ChainTimer;
use sim_model::consensus::beacon::DataColumnsPlan;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::{SimDuration, SimTime};

/// How many of the columns that it keeps a node has received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Received {
    TooFew,
    /// Enough to reconstruct the others.
    Half,
    All,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    Waiting,
    DoneAt(SimTime),
    Done,
}

/// The columns of an open block.
#[derive(Clone, Debug)]
struct Open {
    /// The blobs that they carry.
    blobs: u64,
    /// By node.
    progress: Vec<Progress>,
}

/// The work of all nodes.
#[derive(Clone, Debug)]
pub(crate) struct Verification {
    plan: DataColumnsPlan,
    verifiers: Verifiers,
    open: SortedMap<BlockIx, Open>,
}

impl Verification {
    pub fn new(plan: DataColumnsPlan, verifiers: Verifiers) -> Self {
        Self { plan, verifiers, open: SortedMap::new() }
    }

    /// The node publishes columns with this many blobs.
    pub(super) fn open(&mut self, cx: &ChainContext<'_>, ix: BlockIx, blobs: u32) {
        let progress = vec![Progress::Waiting; cx.core.nodes.count()];
        self.open.insert(ix, Open { blobs: blobs.into(), progress });
        self.finish(ix, cx.node);
    }

    pub(super) fn close(&mut self, ix: BlockIx) {
        self.open.remove(&ix);
    }

    /// Whether a node still has work to do on a block's columns.
    pub(super) fn is_pending(&self, ix: BlockIx, node: NodeId) -> bool {
        self.open.get(&ix).is_some_and(|columns| columns.progress[node.index()] != Progress::Done)
    }

    pub(super) fn finish(&mut self, ix: BlockIx, node: NodeId) {
        if let Some(columns) = self.open.get_mut(&ix) {
            columns.progress[node.index()] = Progress::Done;
        }
    }

    /// The time that the node needs to compute the cells of this many blobs.
    pub(super) fn extending(&self, cx: &ChainContext<'_>, blobs: u32) -> SimDuration {
        self.verifiers.on_all_cores(cx.fabric, cx.node, blobs.into(), self.plan.extend_ns)
    }

    /// A message with this many columns has reached the node. Returns the time until it is verified.
    pub(super) fn verify(
        &mut self,
        cx: &mut ChainContext<'_>,
        ix: BlockIx,
        columns: u64,
        received: Received,
    ) -> SimDuration {
        let Some(Open { blobs, progress }) = self.open.get_mut(&ix) else { return SimDuration::ZERO };
        let each_ns = self.plan.verify_ns + *blobs * self.plan.verify_cell_ns;
        let verified = self.verifiers.run(cx.fabric, cx.node, cx.now.time, columns, each_ns);
        let done = match received {
            Received::TooFew => return verified - cx.now.time,
            Received::Half => {
                verified + self.verifiers.on_all_cores(cx.fabric, cx.node, *blobs, self.plan.reconstruct_ns)
            }
            Received::All => verified,
        };
        let node_progress = &mut progress[cx.node.index()];
        if *node_progress == Progress::Waiting || matches!(*node_progress, Progress::DoneAt(at) if done < at)
        {
            *node_progress = Progress::DoneAt(done);
            cx.timer_at(cx.node, done, ChainTimer::Columns, ix.0);
        }
        verified - cx.now.time
    }
}
