//! Followers: nodes that execute a rollup's blocks as they receive them from its sequencer.
//!
//! **Captures.** One message per block to each follower, and the execution time on the follower's CPU. **Leaves out.**
//! Catching up on missed blocks. **Parameters** the plan's number of followers.

use super::busy::BusyTime;
use super::context::{Context, Mailbox, Port};
use super::core::SealedBlock;
use crate::kernel::ids::NodeId;
use crate::kernel::math::nearest_rank;
use crate::net::message::CONTROL_BYTES;
use std::sync::Arc;

/// Entity of the draws that place followers.
const FOLLOWERS: u64 = 6;
/// Distinguishes blocks for followers from confirmations.
const FEED: u64 = 1 << 39;

/// The followers of all rollups of a fleet.
#[derive(Clone)]
pub(super) struct Followers {
    /// Of each block in flight, its position in `deliveries` and the execution time by hardware class, ns.
    blocks: Mailbox<(usize, Arc<[u64]>)>,
    /// By block and follower: when the sequencer sent it, and when the follower has executed it, ns.
    deliveries: Vec<(u64, Option<u64>)>,
    busy: BusyTime,
}

impl Followers {
    pub fn new() -> Self {
        Self { blocks: Mailbox::new(Port::Followers), deliveries: Vec::new(), busy: BusyTime::default() }
    }

    /// The sequencer sends a block to the rollup's followers.
    pub fn on_sealed(&mut self, cx: &mut Context<'_>, place: usize, block: &SealedBlock) {
        let (nodes, from, rollup) = (cx.node_count(), cx.core.sequencer(place), &cx.core.active[place]);
        let round = FEED ^ rollup.totals.blocks << 24 ^ u64::from(rollup.number);
        let bytes = CONTROL_BYTES + block.raw.len() as u64;
        for to in cx.config().replicas(FOLLOWERS, rollup.number, cx.config().plan.followers, nodes) {
            self.blocks.send(
                cx,
                from,
                to,
                bytes,
                round,
                (self.deliveries.len(), Arc::clone(&block.durations)),
            );
            self.deliveries.push((cx.now_ns, None));
        }
    }

    /// A block has reached a follower.
    pub fn on_block(&mut self, cx: &mut Context<'_>, node: NodeId, content: u32) {
        let (delivery, durations) = self.blocks.take(content);
        let work = cx.run(node, &durations);
        self.deliveries[delivery].1 = Some(work.end_ns);
        self.busy.note(node, work);
    }

    /// The utilisation of the busiest follower over a span, parts per million.
    pub fn busiest_ppm(&self, span_ns: [u64; 2]) -> Option<u64> {
        self.busy.busiest_ppm(span_ns)
    }

    /// The p95 of the time from sending until execution, over the blocks sent in a span, ns. Blocks that did not arrive
    /// rank last; `None` if it falls on one.
    pub fn lag_p95_ns(&self, [from_ns, to_ns]: [u64; 2]) -> Option<u64> {
        let sent = self.deliveries.iter().filter(|(sent_ns, _)| (from_ns..to_ns).contains(sent_ns));
        let mut lags: Vec<u64> =
            sent.clone().filter_map(|(sent_ns, done_ns)| Some((*done_ns)? - sent_ns)).collect();
        lags.sort_unstable();
        lags.get(nearest_rank(sent.count() as u64, 950) as usize - 1).copied()
    }
}
