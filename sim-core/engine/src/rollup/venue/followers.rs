//! Followers: machines that execute a rollup's blocks, or apply its state diffs, as they receive them.
//!
//! **Captures.** One message per block to each follower, over the connections and the transport of the network, and the time on
//! the follower's CPU. With a fanout, the followers form a tree and forward a block as soon as they have all of it. Applying a
//! diff costs what the cost profile charges for the state root and the commit. Followers execute flashblocks as their builder does, without
//! running transactions ahead or waiting for a root (base/base, `flashblocks/src/processor.rs`). Behind a verifying interop bridge, the sequencers and
//! followers of all connected rollups receive and execute the block too. **Leaves out.** Compression; catching up on missed blocks;
//! repairing the tree when a follower is down. **Source** of the size of diffs: megaeth.com/research, which gives 200 B for a token
//! transfer and 624 B for a swap. **Checked against** the closed forms in `tests/it/rollup_machines.rs` and `rollup_data_layer.rs`.

use super::busy::BusyTime;
use super::context::{FleetContext, Mailbox, Port};
use super::core::{Config, Feed, FleetCore, SealedBlock};
use super::stages::MachineRole;
use crate::consensus::step_times::Handling;
use crate::execution::block_time::ByRole;
use crate::execution::builder::ExecutedBlock;
use crate::execution::trace::BlockTrace;
use crate::net::message::CONTROL_BYTES;
use parallel_evm::{AccountChange, AccountDelta};
use sim_model::consensus::formula::Facts;
use sim_model::execution::stages::Stages;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedSet;
use sim_model::kernel::stats::percentile;
use std::ops::Range;
use std::sync::Arc;

/// Distinguishes blocks for followers from confirmations.
const FEED: u64 = 1 << 39;

/// In a state diff: an address, the fields of an account, and a slot with its value, bytes.
const ADDRESS_BYTES: u64 = 20;
const ACCOUNT_BYTES: u64 = 32;
const SLOT_BYTES: u64 = 64;

/// A block propagating to all receivers.
struct PropagatingBlock {
    feed: Feed,
    round: u64,
    /// Each with its position in `Followers::deliveries`, if it is one of the fleet's followers.
    receivers: Vec<(NodeId, Option<usize>)>,
    /// Its rollup and its number there.
    id: (u32, u64),
}

/// A block at a machine of another venue, which has to execute it.
#[derive(Clone)]
pub(crate) struct Unverified {
    pub node: NodeId,
    pub rollup: u32,
    pub number: u64,
    pub feed: Feed,
}

/// What followers get of a block with `raw_bytes` of transactions.
pub(crate) fn feed(
    core: &FleetCore,
    executed: &ExecutedBlock,
    trace: &BlockTrace,
    raw_bytes: u64,
    stages: &ByRole<Vec<Stages>>,
    facts: Facts,
) -> Feed {
    if !core.config.plan.applies_diffs {
        let stages = if core.config.has_flashblocks() { &stages.building } else { &stages.importing };
        return Feed { bytes: raw_bytes, stages: stages.as_slice().into(), facts };
    }
    let bytes = |account: &AccountDelta| {
        let fields = if account.info == AccountChange::Unchanged { 0 } else { ACCOUNT_BYTES };
        ADDRESS_BYTES + fields + SLOT_BYTES * account.storage.len() as u64
    };
    let diff = &executed.output.state;
    let code_bytes: usize = diff.codes.values().map(|code| code.len()).sum();
    Feed {
        bytes: diff.accounts.values().map(bytes).sum::<u64>() + code_bytes as u64,
        stages: core.pricing.stages(&trace.changes()).importing.into(),
        facts,
    }
}

/// The positions among `count` receivers to which one of them sends a block, or the sequencer if `sender` is `None`.
pub(crate) fn children(fanout: Option<u32>, sender: Option<usize>, count: usize) -> Range<usize> {
    let fanout = fanout.map_or(count, |fanout| fanout as usize);
    let first = sender.map_or(0, |at| (at + 1) * fanout);
    first.min(count)..(first + fanout).min(count)
}

/// The followers of all rollups of a fleet.
#[derive(Clone)]
pub(crate) struct Followers {
    /// Each with the position of its receiver.
    blocks: Mailbox<(Arc<PropagatingBlock>, usize)>,
    /// By block and follower: when the sequencer sent it, and when the follower has executed it, ns.
    deliveries: Vec<(u64, Option<u64>)>,
    cpus: BusyTime,
    /// The load that blocks offer to the downlinks of their receivers, and to the uplinks of their senders.
    downlinks: BusyTime,
    uplinks: BusyTime,
}

/// The nodes other than its sequencer that must execute a rollup's blocks.
pub(crate) fn receivers(config: &Config, rollup: u32) -> SortedSet<NodeId> {
    let nodes = config.verifiers(rollup).into_iter().flatten().chain(config.followers_of(rollup));
    nodes.filter(|node| *node != config.sequencer(rollup)).collect()
}

impl Followers {
    pub fn new() -> Self {
        let [cpus, downlinks, uplinks] = Default::default();
        Self { blocks: Mailbox::new(Port::Followers), deliveries: Vec::new(), cpus, downlinks, uplinks }
    }

    /// The sequencer sends a block to all that must execute it.
    pub fn on_sealed(&mut self, cx: &mut FleetContext<'_>, place: usize, block: &SealedBlock) {
        let (from, rollup) = (cx.core.sequencer(place), &cx.core.active[place]);
        let round = FEED ^ rollup.totals.blocks << 24 ^ u64::from(rollup.number);
        let receiver = |to: NodeId| {
            let position = cx.config().followers.contains(&to.0).then_some(self.deliveries.len());
            self.deliveries.extend(position.map(|_| (cx.now_ns, None)));
            (to, position)
        };
        let receivers: Vec<_> = receivers(cx.config(), rollup.number).into_iter().map(receiver).collect();
        if !receivers.is_empty() {
            let block = PropagatingBlock {
                feed: block.feed.clone(),
                round,
                receivers,
                id: (rollup.number, rollup.totals.blocks),
            };
            self.send(cx, from, None, &Arc::new(block));
        }
    }

    /// The sequencer or the receiver at position `sender` sends a block to its children.
    fn send(
        &mut self,
        cx: &mut FleetContext<'_>,
        from: NodeId,
        sender: Option<usize>,
        block: &Arc<PropagatingBlock>,
    ) {
        let bytes = CONTROL_BYTES + block.feed.bytes;
        for at in children(cx.config().plan.fanout, sender, block.receivers.len()) {
            let to = block.receivers[at].0;
            self.uplinks.offer(from, cx.now_ns, cx.link_ns(from, bytes)[0]);
            self.downlinks.offer(to, cx.now_ns, cx.link_ns(to, bytes)[1]);
            self.blocks.send(cx, from, to, bytes, block.round, (Arc::clone(block), at));
        }
    }

    /// A block has reached a node. It is returned unless that is one of the fleet's followers.
    pub fn on_block(&mut self, cx: &mut FleetContext<'_>, node: NodeId, content: u32) -> Option<Unverified> {
        let (block, at) = self.blocks.take(content);
        self.send(cx, node, Some(at), &block);
        let (rollup, number) = block.id;
        let Some(position) = block.receivers[at].1 else {
            return Some(Unverified { node, rollup, number, feed: block.feed.clone() });
        };
        self.deliveries[position].1 = Some(self.execute(cx, node, &block.feed));
        None
    }

    /// Queues a block on a follower's CPU. Returns when it is executed, ns.
    pub fn execute(&mut self, cx: &mut FleetContext<'_>, node: NodeId, feed: &Feed) -> u64 {
        let (work, time) =
            cx.run_dedicated(node, MachineRole::Follower, Handling::Importing, &feed.stages, &feed.facts);
        self.cpus.note(node, work);
        cx.executed_ns(node, &feed.stages, work, time.stretch)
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
        percentile(&lags, (sent.count() - lags.len()) as u64, 950)
    }
}
