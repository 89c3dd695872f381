//! Messages that their receivers do not need, which are counted instead of delivered (`network.redundant: Counted`).
//!
//! **Captures.** Their bytes at both ends, and duplicates. A copy of an item also takes its time on the uplink. A stream or a bundle
//! of packets does so on the downlink too, and a stream's losses hold up its connection.
//!
//! **Leaves out.** The time of a control message on both links, that of a single packet on the downlink, and the loss of
//! either or of a bundle.
//!
//! This reads the receiver's state, which only a run in one partition may do.
//!
//! **Checked against** runs that deliver everything. The table has the change on `mainnet`, with 95 % confidence intervals over the seeds
//! 1 to 12. The runs have 128 nodes, 8 blocks and 24 transfers per second among 2,000 accounts. At 0.1x, residential links are saturated.
//! Times of attestations and received bytes change by under 0.3 %.
//!
//! | `network.bandwidth` | 1x | 0.3x | 0.1x |
//! |---|---|---|---|
//! | `verified_p95_ms` | -0.02 ± 0.04 % | +0.1 ± 0.3 % | -3 ± 7 % |
//! | `columns_p95_ms` | +0.01 ± 0.03 % | -0.1 ± 0.5 % | -1.9 ± 2.4 % |
//! | `head_votes_share` | 0.00 ± 0.00 % | +0.05 ± 0.09 % | +1.1 ± 2.4 % |
//! | `uplink_utilisation` | -0.72 ± 0.01 % | -0.66 ± 0.07 % | -0.7 ± 0.4 % |
//! | bytes of control messages | -1.4 ± 0.2 % | -1.6 ± 0.1 % | -1.5 ± 0.3 % |
//! | `events` | -32 ± 1 % | -30 ± 1 % | -20 ± 1 % |

use super::outgoing::Outgoing;
use super::{Fabric, ItemHandle};
use crate::kernel::prefetch::prefetch;
use crate::net::message::{list_bytes, wire};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::time::SimDuration;
use sim_model::net::connections::PACKET_BYTES;
use sim_model::net::message::MessageKind;

/// A duplicate that waits longer for either link is delivered, so that an overloaded link carries no more than its rate.
pub(super) const BACKLOG_MAX: SimDuration = SimDuration::from_secs(1);

/// The view across nodes that a fabric gives where redundant messages are counted.
pub(crate) struct Redundancy<'a>(pub(super) &'a mut Fabric);

impl Redundancy<'_> {
    /// The protocol has no use for duplicates of a new item, unless a node gets them while it validates the item.
    pub fn ignore_duplicates(&mut self, slot: ItemHandle) {
        let item = self.0.items.get_mut(slot);
        item.counts_duplicates = item.part_of.is_none()
            && (item.is_datagram || item.bytes <= PACKET_BYTES || !is_validated(item.kind));
    }

    /// Whether a node is up and has an item.
    #[inline(always)]
    pub fn is_holding(&self, node: NodeId, slot: ItemHandle) -> bool {
        self.0.has(node, slot) && !self.0.nodes[node.index()].down
    }

    /// Whether nodes may keep an item for a while before they forward it.
    pub fn is_validated(&self, slot: ItemHandle) -> bool {
        is_validated(self.0.item(slot).kind)
    }

    /// Whether a connection has more to send than its buffer holds.
    pub fn has_queued(&self, from: NodeId, to: NodeId, buffer_bytes: u64) -> bool {
        self.0.queued_bytes(from, to.0) > buffer_bytes
    }

    /// Prefetches for [`Redundancy::is_holding`] at these nodes.
    #[inline(always)]
    pub fn prefetch(&self, nodes: &[u32]) {
        nodes.iter().for_each(|node| prefetch(&self.0.nodes, *node as usize));
    }

    /// Counts a control message that names `ids` items as sent and received.
    #[inline]
    pub fn count_control(&mut self, from: NodeId, to: NodeId, ids: usize) {
        let bytes = list_bytes(ids as u64);
        self.0.books.sent(from.index(), MessageKind::Control, bytes, 0);
        self.0.books.received(to.index(), MessageKind::Control as u8, bytes);
    }

    /// Counts an announcement of `slots` for those of `targets` that have them all, and leaves the others.
    pub fn count_announcements(&mut self, from: NodeId, targets: &mut Vec<u32>, slots: &[ItemHandle]) {
        let fabric = &mut *self.0;
        let is_rare = |slot: &&ItemHandle| fabric.item(**slot).holders < fabric.node_count;
        // The seen bits of the items that some node lacks, by word.
        let mut rare: Vec<(u32, u64)> = Vec::new();
        for slot in slots.iter().filter(is_rare) {
            let (word, bit) = (slot.0 / u64::BITS, 1 << (slot.0 % u64::BITS));
            match rare.iter_mut().find(|(other, _)| *other == word) {
                Some((_, bits)) => *bits |= bit,
                None => rare.push((word, bit)),
            }
        }
        let ids = slots.iter().map(|slot| fabric.item(*slot).messages()).sum();
        let (bytes, before) = (list_bytes(ids), targets.len());
        targets.retain(|to| {
            let (to, hot) = (*to as usize, &fabric.nodes[*to as usize]);
            let seen =
                |word: u32| word.checked_sub(1).map_or(hot.seen, |word| fabric.items.overflow_word(to, word));
            let is_needed = rare.iter().any(|(word, bits)| hot.down || bits & !seen(*word) != 0);
            if !is_needed {
                fabric.books.received(to, MessageKind::Control as u8, bytes);
            }
            is_needed
        });
        fabric.books.sent(from.index(), MessageKind::Control, (before - targets.len()) as u64 * bytes, 0);
    }

    /// Counts a message that has left its sender as a duplicate, if it is one. Returns whether it did.
    #[inline(always)]
    pub(super) fn count_duplicate(self, message: &Outgoing) -> bool {
        let (slot, to) = (ItemHandle(message.payload), message.to);
        if message.aux >= wire::DIRECT || !self.0.item(slot).counts_duplicates || !self.is_holding(to, slot) {
            return false;
        }
        self.0.count_copy(to, slot);
        true
    }
}

fn is_validated(kind: MessageKind) -> bool {
    !matches!(kind, MessageKind::Blob | MessageKind::Transactions)
}
