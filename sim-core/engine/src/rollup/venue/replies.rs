//! Replies of sequencers to RPC nodes: soft confirmations and refusals.
//!
//! **Captures.** One message per block to each RPC node with a transaction in it, of the size of the receipts.
//! **Leaves out.** Receipts of others that an RPC node might ask for. **Parameters** [`RECEIPT_BYTES`]. Must never be
//! true: that an RPC node knows the status of a transaction before the reply has reached it.

use super::context::{FleetContext, Mailbox, Port};
use super::core::FleetCore;
use crate::net::message::CONTROL_BYTES;
use sim_model::kernel::sorted::SortedMap;
use sim_model::rollup::record::{Fate, Party};

/// A transaction's receipt in a confirmation, bytes: hash, status, gas, position (our estimate).
pub(crate) const RECEIPT_BYTES: u64 = 64;

/// The status of transactions of one RPC node.
#[derive(Clone, Debug)]
pub(crate) struct SequencerReply {
    pub txs: Vec<u32>,
    pub refused: bool,
}

impl SequencerReply {
    /// One reply for each RPC node with a transaction among `txs`.
    pub fn by_rpc_node(core: &FleetCore, txs: &[u32], refused: bool) -> Vec<Self> {
        let mut by_rpc_node: SortedMap<u16, Vec<u32>> = SortedMap::new();
        // Arbitrageurs get their confirmations with the update of the pools.
        for tx in txs.iter().filter(|tx| refused || core.rpc_node_of(**tx).party != Party::Arbitrageur) {
            by_rpc_node.entry(core.txs[*tx as usize].rpc_node).or_default().push(*tx);
        }
        by_rpc_node.into_values().map(|txs| Self { txs, refused }).collect()
    }
}

/// Replies in flight.
#[derive(Clone)]
pub(crate) struct Replies(Mailbox<SequencerReply>);

impl Replies {
    pub fn new() -> Self {
        Self(Mailbox::new(Port::RpcNodes))
    }

    /// Sends a reply of the sequencer at `place`; `again` distinguishes a repeated one. Returns the transactions whose
    /// status the RPC node has learned already, because it is on the same node.
    pub fn send(
        &mut self,
        cx: &mut FleetContext<'_>,
        place: usize,
        reply: SequencerReply,
        again: u64,
    ) -> Vec<u32> {
        let (first, rpc_node) = (cx.core.txs[reply.txs[0] as usize], cx.core.rpc_node_of(reply.txs[0]));
        let bytes = CONTROL_BYTES + RECEIPT_BYTES * reply.txs.len() as u64;
        let party = u64::from(rpc_node.party == Party::Searcher) << 37
            | u64::from(rpc_node.party == Party::Provider) << 36;
        let round = u64::from(first.sequence) << 1 | u64::from(reply.refused) | party | again;
        let (from, to) = (cx.core.sequencer(place), rpc_node.node);
        let local = self.0.send(cx, from, to, bytes, round, reply);
        local.map_or_else(Vec::new, |reply| cx.core.accept(cx.now_ns, reply.txs, reply.refused))
    }

    /// A reply has reached its RPC node. Returns what is new in it.
    pub fn receive(&mut self, cx: &mut FleetContext<'_>, content: u32) -> SequencerReply {
        let SequencerReply { txs, refused } = self.0.take(content);
        SequencerReply { txs: cx.core.accept(cx.now_ns, txs, refused), refused }
    }

    /// Drops transactions, each with its reason, and notifies their RPC nodes. `local` gets those from the sequencer's own node.
    pub fn refuse(
        &mut self,
        cx: &mut FleetContext<'_>,
        local: &mut Vec<u32>,
        place: usize,
        refused: &[(u32, u8)],
    ) {
        cx.core.dropped += refused.len() as u64;
        for (tx, reason) in refused {
            cx.core.txs[*tx as usize].fate = Fate::Dropped(*reason);
        }
        let txs: Vec<u32> = refused.iter().map(|(tx, _)| *tx).collect();
        for reply in SequencerReply::by_rpc_node(cx.core, &txs, true) {
            local.extend(self.send(cx, place, reply, 0));
        }
    }
}
