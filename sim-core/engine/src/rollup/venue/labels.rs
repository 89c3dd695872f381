//! Labels of a transaction as its user sees them: soft, posted, L1-final, proven.
//!
//! **Captures.** *Soft*: the sequencer's confirmation is at the user's RPC node. *Posted*: the RPC node has executed the L1 block
//! with the batch (the one that became final, if any). *L1-final*: that block is final there. *Proven*: the L1 block with the
//! proof or assertion is final there, and the window after it has ended; the window is added by rule and may end after the run.
//! So the labels come in this order by construction of the events, which a test checks.
//!
//! *Derived*: a node that reads only the L1 has executed the transaction's block (`derive`).
//!
//! **Leaves out.** RPC nodes that derive and execute batches themselves: they check that data is there.

use crate::chain::tree::BlockIx;
use crate::consensus::chain::offers::Notice;
use crate::consensus::l1::L1View;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::rollup::record::{BlobBlockRecord, RollupsRecord};

/// When an RPC node saw a post.
#[derive(Clone, Debug, Default)]
pub(crate) struct PostSighting {
    /// L1 blocks with it, and when they were executed, ns.
    executed: Vec<(BlockIx, u64)>,
    /// The final one, and since when, ns.
    settled: Option<(BlockIx, u64)>,
}

impl PostSighting {
    /// The L1 block with it that became final, or the first that was executed.
    pub fn block(&self) -> Option<BlockIx> {
        let settled = self.settled.map(|(block, _)| block);
        settled.or_else(|| self.executed.first().map(|(block, _)| *block))
    }

    /// The times at which it was posted and final, ns.
    pub fn times(&self) -> [Option<u64>; 2] {
        let settled = self.settled.map(|(block, _)| block);
        let posted = self.executed.iter().find(|(block, _)| settled.is_none_or(|s| s == *block));
        [posted.map(|(_, ns)| *ns), self.settled.map(|(_, ns)| ns)]
    }
}

/// What the users' RPC nodes have seen of the fleet's posts on the L1.
#[derive(Clone)]
pub(crate) struct Labels {
    rpc_node_of: SortedMap<NodeId, u32>,
    /// By post and RPC node.
    seen: SortedMap<(u32, u32), PostSighting>,
}

impl Labels {
    /// The labels at the RPC nodes on these nodes.
    pub fn new(rpc_nodes: impl Iterator<Item = NodeId>) -> Self {
        Self { rpc_node_of: rpc_nodes.zip(0..).collect(), seen: SortedMap::new() }
    }

    /// The number of the users' RPC nodes, which are the first of the fleet.
    pub fn rpc_nodes(&self) -> usize {
        self.rpc_node_of.len()
    }

    /// The users' RPC node on a node.
    pub fn rpc_node_at(&self, node: NodeId) -> Option<u32> {
        self.rpc_node_of.get(&node).copied()
    }

    /// What an RPC node has seen of a post.
    pub fn get(&self, post: u32, rpc_node: u32) -> Option<&PostSighting> {
        self.seen.get(&(post, rpc_node))
    }

    /// An RPC node has executed an L1 block with a post, or has finalised it.
    pub fn on_notice(&mut self, l1: &impl L1View, now_ns: u64, post: u32, rpc_node: u32, notice: Notice) {
        let seen = self.seen.entry((post, rpc_node)).or_default();
        if !notice.is_final {
            return seen.executed.push((notice.block, now_ns));
        }
        seen.settled.get_or_insert((notice.block, now_ns));
        if !seen.executed.iter().any(|(block, _)| *block == notice.block) {
            seen.executed.push((notice.block, l1.ledger().view(notice.block, notice.node).verified_ns));
        }
    }
}

/// The blobs of a chain's blocks; `canonical` are those of its canonical chain.
pub fn blob_blocks(l1: &impl L1View, canonical: &[BlockIx], into: &mut RollupsRecord) {
    let Some(market) = l1.market() else { return };
    let canonical: SortedSet<BlockIx> = canonical.iter().copied().collect();
    let mut blocks: Vec<BlobBlockRecord> = l1
        .ledger()
        .handles()
        .skip(1)
        .map(|ix| {
            let (id, contents) = (l1.ledger().id(ix), market.contents(ix));
            BlobBlockRecord {
                chain: id.chain,
                slot: id.slot,
                proposer: id.proposer,
                canonical: canonical.contains(&ix),
                blobs: contents.blobs,
                max: market.plan.max_blobs(),
                target: market.plan.market.target_blobs as u32,
                excess: contents.excess,
                blob_fee_wei: contents.blob_fee_wei,
                offers: contents.offers.len() as u32,
                eligible: contents.eligible,
            }
        })
        .collect();
    blocks.cold_sort_by_key(|b| (b.slot, b.proposer));
    into.blob_blocks.extend(blocks);
}
