//! Messages that their receivers do not need, which are counted instead of delivered (`network.redundant: Counted`).
//!
//! **Captures.** Their bytes at both ends, and duplicates. A copy of an item also takes its time on the uplink, a stream on the downlink
//! too, and a stream's losses hold up its connection.
//!
//! **Leaves out.** The time of a control message on both links, that of a single packet on the downlink, and the loss of either.
//!
//! This looks at the receiver's state, which only a run in one partition may do.
//!
//! **Checked against** runs that deliver everything: `docs/benchmarks.md`.

use super::outgoing::Outgoing;
use super::{CONTROL_BYTES, Fabric, ID_BYTES, MessageKind, NodeId, Slot, transfer_ns, wire};
use crate::kernel::prefetch::prefetch;
use crate::net::connections::PACKET_BYTES;

impl Fabric {
    /// Whether redundant messages are only counted.
    #[inline(always)]
    pub(crate) fn counts_redundant(&self) -> bool {
        self.counts_redundant
    }

    /// The protocol has no use for duplicates of a new item, unless a node gets them while it validates the item.
    pub(crate) fn ignore_duplicates(&mut self, slot: Slot) {
        let item = self.items.get_mut(slot);
        let is_validated = !matches!(item.kind, MessageKind::Blob | MessageKind::Transactions);
        item.counts_duplicates = self.counts_redundant
            && item.part_of.is_none()
            && !item.is_datagram
            && (item.bytes <= PACKET_BYTES || !is_validated);
    }

    /// Whether a node is up and has an item.
    #[inline(always)]
    pub(crate) fn is_holding(&self, node: NodeId, slot: Slot) -> bool {
        self.has(node, slot) && !self.nodes[node.index()].down
    }

    /// [`Fabric::is_holding`] will soon be asked of these nodes.
    #[inline(always)]
    pub(crate) fn prefetch_holders(&self, nodes: &[u32]) {
        nodes.iter().for_each(|node| prefetch(&self.nodes, *node as usize));
    }

    /// Counts a control message that names `ids` items as sent and received.
    #[inline]
    pub(crate) fn count_control(&mut self, from: NodeId, to: NodeId, ids: usize) {
        let (bytes, class) =
            (CONTROL_BYTES + ID_BYTES * (ids as u64 - 1), self.nodes[from.index()].class as usize);
        let line_ns =
            if ids == 1 { self.control_ns[class][0] } else { transfer_ns(bytes, self.rates[class].up_bps) };
        self.books.sent(from.index(), MessageKind::Control, bytes, line_ns);
        self.books.received(to.index(), MessageKind::Control as u8, bytes);
    }

    /// Counts a message that has left its sender as a duplicate, if it is one. Returns whether it did.
    #[inline(always)]
    pub(super) fn count_duplicate(&mut self, message: &Outgoing) -> bool {
        let (slot, to) = (Slot(message.payload), message.to);
        if message.aux >= wire::DIRECT || !self.item(slot).counts_duplicates || !self.is_holding(to, slot) {
            return false;
        }
        let (item, hot) = (self.items.get_mut(slot), &mut self.nodes[to.index()]);
        item.in_flight -= 1;
        hot.receive(&mut self.books, to.index(), item.kind, item.bytes);
        hot.copies += 1;
        true
    }
}
