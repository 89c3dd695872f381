//! Followers: machines that execute a rollup's blocks as they receive them from its sequencer.
//!
//! **Captures.** One message per block to each follower over the sequencer's uplink and the follower's downlink, and the execution
//! time on the follower's CPU. Behind a verifying interop bridge, the sequencers and followers of all connected rollups
//! receive and execute the block too. **Leaves out.** Followers that forward blocks to each other; compression; catching
//! up on missed blocks. **Parameters** the plan's number of followers. **Checked against** the closed forms in
//! `tests/it/rollup_machines.rs`.

use super::busy::BusyTime;
use super::context::{Context, CpuWork, Mailbox, Port};
use super::core::{Config, SealedBlock};
use crate::kernel::ids::NodeId;
use crate::kernel::math::nearest_rank;
use crate::net::message::CONTROL_BYTES;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Distinguishes blocks for followers from confirmations.
const FEED: u64 = 1 << 39;

/// A block in flight.
#[derive(Clone)]
struct Delivery {
    /// Its position in `Followers::deliveries`; `None` if it goes to the sequencer of another rollup.
    position: Option<usize>,
    /// Execution time by hardware class, ns.
    durations: Arc<[u64]>,
    /// Bridge transfers that wait until the receiver has executed it.
    transfers: Vec<u32>,
}

/// The followers of all rollups of a fleet.
#[derive(Clone)]
pub(super) struct Followers {
    blocks: Mailbox<Delivery>,
    /// By block and follower: when the sequencer sent it, and when the follower has executed it, ns.
    deliveries: Vec<(u64, Option<u64>)>,
    cpus: BusyTime,
    /// The load that blocks offer to the downlinks of their receivers, and to the uplinks of their senders.
    downlinks: BusyTime,
    uplinks: BusyTime,
}

/// The nodes other than its sequencer that must execute a rollup's blocks.
pub(super) fn receivers(config: &Config, rollup: u32) -> BTreeSet<NodeId> {
    let others = config.plan.dependencies(rollup);
    let sequencers = others.iter().map(|other| config.sequencer(*other));
    let followers = others.iter().chain([&rollup]).flat_map(|own| config.followers_of(*own));
    sequencers.chain(followers).filter(|node| *node != config.sequencer(rollup)).collect()
}

impl Followers {
    pub fn new() -> Self {
        let [cpus, downlinks, uplinks] = Default::default();
        Self { blocks: Mailbox::new(Port::Followers), deliveries: Vec::new(), cpus, downlinks, uplinks }
    }

    /// The sequencer sends a block to all that must execute it. `transfers` wait for that at their nodes.
    pub fn on_sealed(
        &mut self,
        cx: &mut Context<'_>,
        place: usize,
        block: &SealedBlock,
        transfers: &[(NodeId, u32)],
    ) {
        let (from, rollup) = (cx.core.sequencer(place), &cx.core.active[place]);
        let round = FEED ^ rollup.totals.blocks << 24 ^ u64::from(rollup.number);
        let bytes = CONTROL_BYTES + block.raw.len() as u64;
        for to in receivers(cx.config(), rollup.number) {
            let position = cx.config().followers.contains(&to.0).then_some(self.deliveries.len());
            self.deliveries.extend(position.map(|_| (cx.now_ns, None)));
            self.uplinks.offer(from, cx.now_ns, cx.link_ns(from, bytes)[0]);
            self.downlinks.offer(to, cx.now_ns, cx.link_ns(to, bytes)[1]);
            let transfers =
                transfers.iter().filter(|(node, _)| *node == to).map(|(_, number)| *number).collect();
            let delivery = Delivery { position, durations: Arc::clone(&block.durations), transfers };
            self.blocks.send(cx, from, to, bytes, round, delivery);
        }
    }

    /// A block has reached a node. If that is a sequencer, returns its work and the transfers that wait for it.
    pub fn on_block(
        &mut self,
        cx: &mut Context<'_>,
        node: NodeId,
        content: u32,
    ) -> Option<(CpuWork, Vec<u32>)> {
        let Delivery { position, durations, transfers } = self.blocks.take(content);
        let work = cx.run_dedicated(node, &durations);
        let Some(position) = position else { return Some((work, transfers)) };
        self.deliveries[position].1 = Some(work.end_ns);
        self.cpus.note(node, work);
        None
    }

    /// The utilisation of the busiest follower over a span, parts per million.
    pub fn busiest_ppm(&self, span_ns: [u64; 2]) -> Option<u64> {
        self.cpus.busiest_ppm(span_ns)
    }

    /// The utilisation by blocks of the busiest link over a span, parts per million; `None` if no block was sent.
    pub fn busiest_link_ppm(&self, span_ns: [u64; 2]) -> Option<u64> {
        let busiest = self.downlinks.busiest_ppm(span_ns).max(self.uplinks.busiest_ppm(span_ns));
        busiest.filter(|_| !self.uplinks.is_empty())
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
