//! Long runs in flat memory: at barriers, what no later event can touch is summed up, moved to disk or freed.
//!
//! Invariant: streaming changes neither an event nor a number in the record. Only the order of its transactions differs.

use super::past::Past;
use super::world::ChainState;
use crate::chain::block::Body;
use crate::chain::tree::BlockIx;
use crate::consensus::RunError;
use crate::consensus::chain::Chain;
use crate::net::fabric::Fabric;
use crate::rollup::fleet::RollupFleet;
use crate::workload::BlockSource;
use crate::workload::users::TxInclusion;
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::model::Model;
use sim_model::records::record::TransactionRecord;
use sim_model::records::spool::Spool;
use sim_model::records::spool::rollups::RollupSpool;
use std::path::Path;

/// Blocks that are closed between two sweeps through a chain.
const BATCH_BLOCKS: u32 = 8;

/// Whether a run is so long that memory matters more than sharing its executions with other runs.
pub fn is_long(model: &Model) -> bool {
    model.is_long()
}

/// The state of streaming.
#[derive(Clone)]
pub(super) struct Streaming {
    pub spool: Spool,
    /// Set if snapshots are taken.
    pub past: Option<Past>,
    /// By chain: its first open block at the last sweep, and the first block whose transactions were not settled then.
    swept: SortedMap<u32, (BlockIx, BlockIx)>,
}

impl Streaming {
    pub fn new(folder: &Path, past: Option<Past>) -> Self {
        Self { spool: Spool::new(folder), past, swept: SortedMap::new() }
    }

    /// Frees what a chain no longer needs.
    pub fn sweep(
        &mut self,
        chain: &mut ChainState,
        fabric: &mut Fabric,
        now_ns: u64,
    ) -> Result<(), RunError> {
        let ChainState::Blocks(chain) = chain else { return Ok(()) };
        let (open, unsettled) = self.swept.entry(chain.chain).or_insert((BlockIx::GENESIS, BlockIx::GENESIS));
        let due = BlockIx(open.0 + BATCH_BLOCKS);
        if due > chain.ledger.last() || !chain.ledger.get(due).closed {
            return Ok(());
        }
        let is_open = |ix: &BlockIx| !chain.ledger.get(*ix).closed;
        *open = chain.ledger.handles().skip(due.index()).find(is_open).unwrap_or(chain.ledger.last());
        let votes = chain.drop_votes_before(*open, fabric, now_ns);
        let rows = common_base(chain)
            .map_or_else(Vec::new, |base| settle(chain, std::mem::replace(unsettled, base), base, fabric));
        if let Some(past) = &mut self.past {
            past.keep_waits(chain, &rows);
            past.keep_votes(chain, &votes).map_err(|error| self.failure(&error))?;
        }
        self.spool.append(&rows).map_err(|error| self.failure(&error))
    }

    pub fn failure(&self, error: &std::io::Error) -> RunError {
        RunError::Storage { folder: self.spool.folder().display().to_string(), reason: error.to_string() }
    }
}

/// The state of streaming the transactions of rollups.
#[derive(Clone)]
pub(super) struct RollupStreaming {
    pub spool: RollupSpool,
    /// How many are taken out at a time, if that is not the usual number.
    lot: Option<usize>,
}

impl RollupStreaming {
    pub fn new(folder: &Path, lot: Option<usize>) -> Self {
        Self { spool: RollupSpool::new(folder), lot }
    }

    /// Moves the settled transactions of a fleet to disk.
    pub fn sweep(&mut self, fleet: &mut RollupFleet, now_ns: u64) -> Result<(), RunError> {
        let (chain, mut failure) = (fleet.chain, None);
        fleet.take_settled(now_ns, self.lot, |rpc_node, tx| {
            failure = failure.take().or_else(|| self.spool.append(chain, rpc_node, &tx).err());
        });
        let folder = || self.spool.folder().display().to_string();
        failure.map_or(Ok(()), |error| Err(RunError::Storage { folder: folder(), reason: error.to_string() }))
    }
}

/// The latest block whose state is part of every state that can still be built on; `None` for a chain without users.
fn common_base(chain: &Chain) -> Option<BlockIx> {
    let BlockSource::Users(users) = &chain.source else { return None };
    let mut tips: SortedSet<BlockIx> = users.live_states().chain([chain.latest_final()]).collect();
    loop {
        let latest = tips.pop_last()?;
        if tips.is_empty() {
            return Some(latest);
        }
        tips.insert(chain.ledger.get(latest).built_on);
    }
}

/// Takes out the transactions of the blocks from `first` on that lead to `base`.
fn settle(chain: &mut Chain, first: BlockIx, base: BlockIx, fabric: &Fabric) -> Vec<TransactionRecord> {
    let (ledger, mut rows) = (&mut chain.ledger, Vec::new());
    let Some(users) = chain.source.users_mut() else { return rows };
    let below = |ix: &BlockIx| (*ix > first).then(|| ledger.get(*ix).built_on);
    let blocks: Vec<BlockIx> = std::iter::successors(below(&base), below).collect();
    let awaited = if blocks.is_empty() { Default::default() } else { users.awaited() };
    for ix in blocks.into_iter().rev() {
        let body = &mut ledger.get_mut(ix).block.body;
        let Some(settled) = users.settle(ix, body.transactions(), &awaited) else { continue };
        *body = Body::Transactions(Vec::new());
        rows.extend(settled.into_iter().map(|TxInclusion { fate, seen_ns, paid }| TransactionRecord {
            chain: chain.chain,
            region: fate.region,
            kind: fate.kind,
            submitted_ns: fate.submitted_ns,
            block: Some(ix.0),
            included_ns: seen_ns[0],
            final_ns: seen_ns[1],
            measured: false,
            group: fate.group,
            paid: Some(paid),
        }));
    }
    users.forget_slots_before(ledger.id(base).slot, fabric);
    rows
}
