//! Streamed blocks: building, sending and replay overlap, slice by slice.
//!
//! **Captures.** A proposer publishes each slice as soon as it has built it, and each propagates like a block. A node replays the
//! slices in order as they arrive, once it has the parent's state, so that only the last is left when the block is complete. The
//! block's own item is its last slice: its publication and arrival are those of the block.
//!
//! **Leaves out.** Slices have equal sizes and equal shares of the block's execution time, so a parallel schedule spans them all.
//! The transactions are chosen when the first slice begins.
//!
//! **Source.** Solana's entries and Alpenglow's slices (its white paper, section 2.1). **Checked against** times worked out by
//! hand in `tests/it/building.rs`.

use super::Context;
use crate::chain::tree::BlockIx;
use crate::execution::host::ChainTimer;
use crate::kernel::ids::NodeId;
use crate::kernel::sorted::SortedMap;
use crate::kernel::time::SimTime;
use crate::net::message::MessageKind;

/// Marks the item of a slice before the last. Its number is above the bits of its block.
const SLICE: u32 = 1 << 29;
const BLOCK_BITS: u32 = 22;

/// The block and the number of a slice before the last, if an item's content names one.
pub(super) fn of_content(content: u32) -> Option<(BlockIx, u32)> {
    (content & SLICE != 0).then_some((BlockIx(content % (1 << BLOCK_BITS)), (content & !SLICE) >> BLOCK_BITS))
}

/// A block at one node.
#[derive(Clone, Copy, Default)]
struct Progress {
    received: u32,
    /// The earliest start from which the replay never waits for a slice, ns.
    since_ns: u64,
    /// When the last of all slices came, ns.
    complete_ns: u64,
}

#[derive(Clone)]
struct Stream {
    count: u32,
    sent: u32,
    by_node: Vec<Progress>,
}

/// The open blocks of a chain that are streamed.
#[derive(Clone, Default)]
pub(in crate::consensus) struct Slices {
    /// The most slices of a block; 0 if blocks come whole.
    pub most: u32,
    streams: SortedMap<BlockIx, Stream>,
}

impl Slices {
    /// The node builds a block during a span of time.
    pub fn begin(cx: &mut Context<'_>, ix: BlockIx, [start_ns, end_ns]: [u64; 2]) {
        let count = cx.core.slices.most.min(cx.ledger.get(ix).transactions);
        if count < 2 {
            return;
        }
        let by_node = vec![Progress::default(); cx.core.nodes.count()];
        cx.core.slices.streams.insert(ix, Stream { count, sent: 0, by_node });
        let late_ns = cx.core.nodes.behaviour(cx.node).publication_delay_ns;
        for built in 1..u64::from(count) {
            let at_ns = start_ns + (end_ns - start_ns) * built / u64::from(count);
            cx.timer_at(cx.node, SimTime(at_ns.max(cx.now.time.0) + late_ns), ChainTimer::Slice, ix.0);
        }
    }

    /// Publishes the next slice before the last. Returns whether there was one.
    pub fn publish_next(cx: &mut Context<'_>, ix: BlockIx) -> bool {
        let Some(own) = cx.core.slices.streams.get_mut(&ix).filter(|own| own.sent + 1 < own.count) else {
            return false;
        };
        let (number, bytes) = (own.sent, cx.ledger.get(ix).block.size_bytes / u64::from(own.count));
        own.sent += 1;
        let item =
            cx.create_item(MessageKind::Block, SLICE | number << BLOCK_BITS | ix.0, bytes.max(1), false);
        cx.publish(item);
        true
    }

    /// Publishes all slices but the last, and returns the size of that one, bytes.
    pub fn finish(cx: &mut Context<'_>, ix: BlockIx) -> u64 {
        while Self::publish_next(cx, ix) {}
        let (bytes, count) =
            (cx.ledger.get(ix).block.size_bytes, cx.core.slices.streams.get(&ix).map_or(1, |own| own.count));
        bytes - bytes / u64::from(count) * u64::from(count - 1)
    }

    /// A slice has arrived; `None` is the last one. Returns whether that has completed the block.
    pub fn on_slice(cx: &mut Context<'_>, ix: BlockIx, number: Option<u32>) -> bool {
        if !cx.core.slices.streams.contains_key(&ix) {
            return number.is_none();
        }
        let (now_ns, execution_ns) = (cx.now.time.0, cx.execution_time(ix).0);
        let Stream { count, by_node, .. } = cx.core.slices.streams.get_mut(&ix).expect("it is streamed");
        let own = &mut by_node[cx.node.index()];
        if own.received == *count {
            return false;
        }
        let before_ns = execution_ns * u64::from(number.unwrap_or(*count - 1)) / u64::from(*count);
        *own = Progress {
            received: own.received + 1,
            since_ns: own.since_ns.max(now_ns.saturating_sub(before_ns)),
            complete_ns: now_ns,
        };
        own.received == *count
    }

    /// A node has fetched a whole block.
    pub fn on_fetched(&mut self, ix: BlockIx, node: NodeId, now: SimTime) {
        if let Some(Stream { count, by_node, .. }) = self.streams.get_mut(&ix) {
            by_node[node.index()] = Progress { received: *count, since_ns: now.0, complete_ns: now.0 };
        }
    }

    fn completed(&self, ix: BlockIx, node: NodeId) -> Option<&Progress> {
        let stream = self.streams.get(&ix)?;
        Some(&stream.by_node[node.index()]).filter(|own| own.received == stream.count)
    }

    /// Whether a node lacks some slice of an open block.
    pub fn lacks(&self, ix: BlockIx, node: NodeId) -> bool {
        self.streams.contains_key(&ix) && self.completed(ix, node).is_none()
    }

    /// From when a node could replay a block that it has received in slices.
    pub fn replayable_since(&self, ix: BlockIx, node: NodeId) -> Option<SimTime> {
        self.completed(ix, node).map(|own| SimTime(own.since_ns))
    }

    pub fn completed_at(&self, ix: BlockIx, node: NodeId) -> Option<SimTime> {
        self.completed(ix, node).map(|own| SimTime(own.complete_ns))
    }

    pub fn forget(&mut self, ix: BlockIx) {
        self.streams.remove(&ix);
    }
}
