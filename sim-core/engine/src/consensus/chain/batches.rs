//! Batches: every validator disseminates transactions, and blocks order references to them.
//!
//! **Captures.** An author sends its batch to every node, collects signatures of two thirds of the stake, and broadcasts that
//! availability certificate. It repeats a batch that stays uncertified. A leader refers to certified batches, or optimistically to
//! any that it has. A node takes a block when it has the data of the uncertified batches, and of all if they are to be executed. It
//! asks the leader for what it lacks, and then other nodes. Without a [`BatchOrder`] nothing is certified, and a block carries its
//! batches in full. The transactions of rollups go to the leaders and are carried by blocks, like their blobs.
//!
//! **Leaves out.** DAGs, backpressure on authors, the expiry of batches, the time for signatures, and votes on a prefix of a block.
//!
//! **Source.** Aptos' Quorum Store (AIP-26 and AIP-106). **Checked against** message delays in closed form in `tests/it/batches.rs`.

use super::ChainContext;
use crate::chain::tree::BlockIx;
use crate::consensus::signers::{Bits, Signers};
use crate::execution::host::ChainTimer;
use crate::net::message::CONTROL_BYTES;
use sim_model::consensus::building::BatchOrder;
use sim_model::consensus::voting_rules::two_thirds;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::uniform_below;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::{SimDuration, SimTime};
use sim_model::net::message::MessageKind;

/// Marks a request for a batch among the chain's control messages.
pub(super) const TAG: u32 = 1 << 27;
/// A reference names author, epoch, id, expiry, digest, count, size and gas price. A signature is one of BLS12-381.
const REFERENCE_BYTES: u64 = 120;
const SIGNATURE_BYTES: u64 = 96;
/// A request is repeated after this time, as in Aptos, and an uncertified batch after twice that, with exponential backoff.
const RETRY: SimDuration = SimDuration::from_millis(500);
const PAUSE_MAX: SimDuration = SimDuration::from_millis(8_000);
/// An author repeats only this many of the batches that have reached the longest pause, so that a halted chain's traffic stays bounded.
const OLD_REPEATED: usize = 4;
/// The kind of [`Schedule::choice`](crate::chain::schedule::Schedule::choice) that draws whom to ask.
const PEER: u64 = 40;

#[derive(Clone)]
struct Batch {
    author: NodeId,
    created: SimTime,
    /// When its author sent it last.
    sent: SimTime,
    bytes: u64,
    holders: Bits,
    signers: Signers,
    /// The nodes that have its certificate.
    certificate_holders: Bits,
}

/// The batches of a chain.
#[derive(Clone)]
pub(crate) struct Batches {
    order: Option<BatchOrder>,
    /// Whether their transactions are executed, so that every node needs the data.
    are_executed: bool,
    /// By number. One that is forgotten counts as known everywhere.
    live: SortedMap<u32, Batch>,
    /// By author: those that may still lack their certificate, the oldest first.
    uncertified: SortedMap<NodeId, Vec<u32>>,
    /// By open block: the batches without which it cannot be taken.
    needed: SortedMap<BlockIx, Vec<u32>>,
    /// When nodes that waited for those batches received them.
    awaited: SortedMap<(BlockIx, NodeId), SimTime>,
}

impl Batches {
    pub fn new(order: Option<BatchOrder>, are_executed: bool) -> Self {
        Self {
            order,
            are_executed,
            live: SortedMap::new(),
            uncertified: SortedMap::new(),
            needed: SortedMap::new(),
            awaited: SortedMap::new(),
        }
    }

    /// The node has closed a batch, if it has got any transactions. It also repeats its uncertified ones.
    pub(super) fn disseminate(
        &mut self,
        cx: &mut ChainContext<'_>,
        new: impl IntoIterator<Item = (u32, u64)>,
    ) {
        let (author, now) = (cx.node, cx.now.time);
        let pause = |batch: &Batch| (batch.sent - batch.created).clamp(RETRY + RETRY, PAUSE_MAX);
        let (live, uncertified) = (&self.live, self.uncertified.entry(author).or_default());
        uncertified.retain(|number| {
            live.get(number).is_some_and(|batch| !batch.certificate_holders.contains(author.0))
        });
        let old = uncertified.partition_point(|number| live[number].created + PAUSE_MAX + PAUSE_MAX <= now);
        let repeated = uncertified[..old.min(OLD_REPEATED)].iter().chain(&uncertified[old..]).copied();
        let mut numbers: Vec<u32> =
            repeated.filter(|number| live[number].sent + pause(&live[number]) <= now).collect();
        for (number, bytes) in new {
            let (holders, signers, certificate_holders) = Default::default();
            self.live.insert(
                number,
                Batch { author, created: now, sent: now, bytes, holders, signers, certificate_holders },
            );
            numbers.push(number);
            uncertified.extend(self.order.map(|_| number));
        }
        for number in numbers {
            let batch = self.live.get_mut(&number).expect("it is live");
            batch.sent = now;
            batch.holders.insert(author.0);
            for to in others(cx).filter(|to| !batch.signers.contains(to.0)) {
                cx.send(to, MessageKind::Transactions, batch.bytes, number, batch.created.0 >> 10);
            }
            self.on_signature(cx, author, number);
        }
    }

    /// A batch has arrived `from` its author, or from a node that was asked for it.
    pub(super) fn on_data(&mut self, cx: &mut ChainContext<'_>, from: NodeId, number: u32) {
        let Some(batch) = self.live.get_mut(&number) else { return };
        batch.holders.insert(cx.node.0);
        let signs = cx.schedule.stake(cx.node) > 0 && cx.core.nodes.behaviour(cx.node).votes();
        if self.order.is_some() && from == batch.author && signs {
            cx.send(
                from,
                MessageKind::Aggregate,
                REFERENCE_BYTES + SIGNATURE_BYTES,
                number,
                batch.created.0 >> 10,
            );
        }
    }

    /// A signature has reached the author, or the certificate another node.
    pub(super) fn on_signature(&mut self, cx: &mut ChainContext<'_>, from: NodeId, number: u32) {
        let bytes = self.certificate_bytes(cx.core.nodes.count());
        let Some(batch) = self.live.get_mut(&number).filter(|_| self.order.is_some()) else { return };
        if batch.author != cx.node {
            batch.certificate_holders.insert(cx.node.0);
            return;
        }
        batch.signers.insert(from.0, cx.schedule.stake(from));
        if batch.signers.weight() >= two_thirds(cx.schedule.total_stake())
            && batch.certificate_holders.insert(cx.node.0)
        {
            others(cx)
                .for_each(|to| _ = cx.send(to, MessageKind::Aggregate, bytes, number, batch.created.0 >> 10));
        }
    }

    fn certificate_bytes(&self, nodes: usize) -> u64 {
        REFERENCE_BYTES + SIGNATURE_BYTES + nodes.div_ceil(8) as u64
    }

    /// The live batches that a leader may not order yet.
    pub(super) fn out_of_reach(&self, leader: NodeId) -> Vec<u32> {
        let may_order = |batch: &Batch| {
            let (has_data, is_certified) =
                (batch.holders.contains(leader.0), batch.certificate_holders.contains(leader.0));
            has_data && (is_certified || self.order != Some(BatchOrder::Certified))
                || is_certified && !self.are_executed
        };
        self.live.iter().filter(|(_, batch)| !may_order(batch)).map(|(number, _)| *number).collect()
    }

    /// The size of a leader's references to some batches in bytes, and those of them that voters need; `None` if blocks carry the data.
    pub(super) fn references(
        &self,
        leader: NodeId,
        nodes: usize,
        numbers: &[u32],
    ) -> Option<(u64, Vec<u32>)> {
        self.order?;
        let is_certified = |number: &u32| {
            self.live.get(number).is_none_or(|batch| batch.certificate_holders.contains(leader.0))
        };
        let bytes = numbers
            .iter()
            .map(|number| if is_certified(number) { self.certificate_bytes(nodes) } else { REFERENCE_BYTES });
        Some((
            bytes.sum(),
            numbers.iter().copied().filter(|number| self.are_executed || !is_certified(number)).collect(),
        ))
    }

    pub(super) fn open(&mut self, ix: BlockIx, mut needed: Vec<u32>) {
        // Numbers depend on the partitions, but the order of requests must not.
        needed.cold_sort_by_key(|number| self.live.get(number).map(|batch| (batch.created, batch.author)));
        self.needed.insert(ix, needed);
    }

    fn missing(&self, ix: BlockIx, node: NodeId) -> impl Iterator<Item = (u32, &Batch)> {
        let needed = self.needed.get(&ix).into_iter().flatten();
        needed
            .filter_map(|number| Some((*number, self.live.get(number)?)))
            .filter(move |(_, batch)| !batch.holders.contains(node.0))
    }

    pub(super) fn has_all(&self, ix: BlockIx, node: NodeId) -> bool {
        self.missing(ix, node).next().is_none()
    }

    /// The node requests a block's missing batches: first from the leader, and later from a node drawn by stake.
    pub(super) fn request(&self, cx: &mut ChainContext<'_>, ix: BlockIx, is_first: bool) {
        let lot = cx.schedule.choice(PEER, (cx.now.time.0 / RETRY.0) as u32, cx.node.0);
        let drawn = cx.schedule.holder(uniform_below(lot, cx.schedule.total_stake()));
        let peer = if is_first || drawn == cx.node { NodeId(cx.ledger.id(ix).proposer) } else { drawn };
        for (number, batch) in self.missing(ix, cx.node) {
            cx.send(peer, MessageKind::Control, CONTROL_BYTES, TAG | number, batch.created.0 >> 10);
        }
        if !self.has_all(ix, cx.node) {
            cx.timer(RETRY, ChainTimer::Batches, ix.0);
        }
    }

    pub(super) fn on_request(&self, cx: &mut ChainContext<'_>, from: NodeId, content: u32) {
        let number = content & !TAG;
        if let Some(batch) = self.live.get(&number).filter(|batch| batch.holders.contains(cx.node.0)) {
            cx.send(from, MessageKind::Transactions, batch.bytes, number, batch.created.0 >> 10);
        }
    }

    pub(super) fn on_complete(&mut self, ix: BlockIx, node: NodeId, now: SimTime) {
        self.awaited.entry((ix, node)).or_insert(now);
    }

    pub(super) fn awaited_until(&self, ix: BlockIx, node: NodeId) -> Option<SimTime> {
        self.awaited.get(&(ix, node)).copied()
    }

    /// A block is closed. If it is final, its batches are forgotten.
    pub(super) fn close(&mut self, ix: BlockIx, finalised: impl IntoIterator<Item = u32>) {
        self.needed.remove(&ix);
        self.awaited.retain(|(block, _), _| *block != ix);
        finalised.into_iter().for_each(|number| _ = self.live.remove(&number));
    }

    /// Forgets the certified batches from before a time, such as those whose transactions pay too little.
    pub(super) fn forget_before(&mut self, time: SimTime) {
        if self.are_executed {
            self.live.retain(|_, batch| {
                batch.created >= time || !batch.certificate_holders.contains(batch.author.0)
            });
        }
    }
}

/// All other nodes, starting after this one, so that none is always served first.
fn others(cx: &ChainContext<'_>) -> impl Iterator<Item = NodeId> + use<> {
    let (node, count) = (cx.node.0, cx.core.nodes.count() as u32);
    (1..count).map(move |offset| NodeId((node + offset) % count))
}
