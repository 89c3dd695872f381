//! The propagation of a block's blobs.
//!
//! **Captures.** The proposer publishes them alongside its block: whole blobs to everybody, or columns, each to its subnet
//! ([`Custody`](sim_model::chain::blob::Custody)). A node executes a block only when it has the columns it keeps; one that keeps all needs only
//! half of them, from which the rest can be reconstructed. Blobs of public transactions are in every node's own transaction pool before the
//! block comes: a node that receives the block fetches them there and publishes the columns it keeps, as if it were the proposer.
//!
//! Where nodes are down, a subnet may leave a member without its columns: it asks a peer for them when the next block
//! comes.
//!
//! **Leaves out.** Reconstructed columns are not forwarded; a pool that has some
//! of a block's blobs but not all counts as one that has none, as with `engine_getBlobsV2`. A node that was down counts the blobs
//! it missed as available. In the decomposition of time, waiting for blobs is a protocol wait: it is not attributed to links.
//!
//! **Parameters.** [`BlobPlan`](sim_model::chain::blob::BlobPlan). **Source.** EIP-7594; Ethereum's consensus specification (Fulu, p2p
//! interface: "Distributed blob publishing").
//!
//! **Checked against.** Gaps between columns and duplicates on mainnet: `validation --only reality`.

use super::verification::Received;
use super::{Message, Offers};
use crate::chain::tree::BlockIx;
use crate::consensus::PassOn;
use crate::consensus::chain::{ChainContext, Next};
use crate::execution::host::ChainTimer;
use crate::net::fabric::Fabric;
use crate::net::items::ItemHandle;
use crate::net::message::CONTROL_BYTES;
use sim_model::chain::blob::{COLUMNS, Sampling};
use sim_model::consensus::slot_record::{Sighting, percentiles};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw, uniform_below};
use sim_model::kernel::time::{SimDuration, SimTime};
use sim_model::net::message::MessageKind;

impl Offers {
    /// The node publishes the blobs of a block alongside it, apart from `omitted` ones.
    pub(in super::super) fn publish_blobs(&mut self, cx: &mut ChainContext<'_>, ix: BlockIx, omitted: u32) {
        let blobs = self.contents(ix).blobs;
        if cx.core.records.is_some() && blobs > 0 {
            self.complete.entry(ix).or_insert_with(|| vec![None; cx.core.nodes.count()])[cx.node.index()] =
                Some(cx.now.time);
        }
        if blobs == omitted {
            return;
        }
        self.verification.iter_mut().for_each(|verification| verification.open(cx, ix, blobs - omitted));
        let (count, bytes) = self.plan.messages(blobs - omitted);
        if let Some(record) = cx.core.record(cx.ledger.id(ix).slot).filter(|_| !self.observers.is_empty()) {
            record.sightings = vec![Sighting::default(); count as usize];
        }
        let mut items = Vec::new();
        for part in 0..count {
            let item = cx.create_item(MessageKind::Blob, ix.0, bytes, false);
            if self.is_sampled() {
                cx.fabric.confine(item, self.first_subnet + part);
            }
            items.push((item, cx.fabric.item(item).generation));
        }
        publish_in_turn(cx, items.iter().map(|(item, _)| *item).collect());
        self.contents.get_mut(&ix).expect("kept when it was built").items = items;
    }

    /// The node has received a block, whose blobs may be in its own pool. `omitted` is given if the blobpool is simulated.
    pub(in super::super) fn look_into_pool(
        &self,
        cx: &mut ChainContext<'_>,
        ix: BlockIx,
        omitted: Option<u32>,
    ) {
        let (id, contents) = (cx.ledger.id(ix), self.contents(ix));
        let blobs = contents.blobs - omitted.unwrap_or(0);
        // The availability of blobs that the blobpool simulates is not drawn at random.
        let is_certain = omitted.is_some() && contents.offers.iter().all(|offer| offer.blobs == 0);
        let chance = draw(cx.fabric.seed(), Purpose::CONTENT, u64::from(id.slot), u64::from(id.proposer));
        if blobs > 0 && (is_certain || uniform_below(chance, 1_000_000) < self.plan.custody.pooled_ppm) {
            cx.timer(self.fetching(cx, blobs), ChainTimer::Pool, ix.0);
        }
    }

    /// The time that the node needs to get the cells of this many blobs from its own pool.
    pub(in super::super) fn fetching(&self, cx: &ChainContext<'_>, blobs: u32) -> SimDuration {
        let extending = self
            .verification
            .as_ref()
            .map_or(SimDuration::ZERO, |verification| verification.extending(cx, blobs));
        SimDuration(self.plan.custody.fetch_ns) * u64::from(blobs) + extending
    }

    /// A part of a block's blobs has propagated to the node.
    pub(in super::super) fn on_part(
        &mut self,
        cx: &mut ChainContext<'_>,
        ix: BlockIx,
        item: ItemHandle,
    ) -> PassOn {
        let received = self.verification.is_some().then(|| self.received(cx.fabric, cx.node, ix));
        let columns = COLUMNS.div_ceil(self.plan.custody.subnets.max(1).into());
        let verification = self.verification.as_mut().zip(received);
        let delay = verification.map_or(SimDuration::ZERO, |(verification, received)| {
            verification.verify(cx, ix, columns, received)
        });
        self.note_sighting(cx, ix, item, |sighting, ns| {
            keep_earlier(&mut sighting.seen_ns, ns);
            keep_earlier(&mut sighting.verified_ns, ns + delay.0);
        });
        if delay == SimDuration::ZERO { PassOn::Now } else { PassOn::After(delay.0) }
    }

    /// The node has got the columns of a subnet. If it is an observer, `note` gets their sighting and the time in the slot, ns.
    fn note_sighting(
        &self,
        cx: &mut ChainContext<'_>,
        ix: BlockIx,
        item: ItemHandle,
        note: impl FnOnce(&mut Sighting, u64),
    ) {
        let is_observer = self.observers.get(cx.node.index()) == Some(&true);
        let Some(subnet) = cx.fabric.item(item).subnet.filter(|_| is_observer) else { return };
        let ns = (cx.now.time - cx.ledger.slot_start(ix)).0;
        let record = cx.core.record(cx.ledger.id(ix).slot);
        if let Some(sighting) =
            record.and_then(|record| record.sightings.get_mut((subnet - self.first_subnet) as usize))
        {
            note(sighting, ns);
        }
    }

    /// A node has verified, reconstructed or computed the columns that it keeps.
    pub(in super::super) fn on_verified(&mut self, ix: BlockIx, node: NodeId) {
        self.verification.iter_mut().for_each(|verification| verification.finish(ix, node));
    }

    /// The node has fetched a block's blobs from its own pool, and publishes the columns that it keeps and did not have.
    pub(in super::super) fn on_pool(&mut self, cx: &mut ChainContext<'_>, ix: BlockIx) {
        self.on_verified(ix, cx.node);
        let mut kept = Vec::new();
        for (part, (item, generation)) in self.contents(ix).items.iter().enumerate() {
            if cx.fabric.items().is_current(*item, *generation) && self.keeps(cx.fabric, cx.node, part) {
                kept.push(*item);
            }
        }
        kept.retain(|item| cx.fabric.work_out(cx.now, cx.node, *item));
        for item in &kept {
            self.note_sighting(cx, ix, *item, |sighting, ns| keep_earlier(&mut sighting.computed_ns, ns));
        }
        publish_in_turn(cx, kept);
    }

    /// The node asks a peer for the columns of a block.
    pub(in super::super) fn ask_for_columns(
        &mut self,
        cx: &mut ChainContext<'_>,
        peer: NodeId,
        block: BlockIx,
    ) -> Option<Next> {
        self.send(cx, peer, Message::ColumnRequest { node: cx.node, block }, CONTROL_BYTES)
    }

    /// A peer lacks columns of a block. If the node is past the wait for them, it sends as many as a node keeps.
    pub(super) fn send_columns(
        &mut self,
        cx: &mut ChainContext<'_>,
        to: NodeId,
        block: BlockIx,
    ) -> Option<Next> {
        if !cx.ledger.is_accepted(block, cx.node) || awaits_payload(cx, block) {
            return None;
        }
        let (parts, bytes) = self.plan.messages(self.contents(block).blobs);
        let kept = (0..parts as usize).filter(|part| self.keeps(cx.fabric, to, *part)).count() as u64;
        // Half of the columns are enough to reconstruct the others.
        let needed = if self.is_sampled() { kept.min(parts.div_ceil(2).into()) } else { kept };
        self.send(cx, to, Message::Columns { block }, needed * bytes)
    }

    /// The columns that the node asked for have arrived.
    pub(super) fn on_columns(&mut self, cx: &ChainContext<'_>, block: BlockIx) -> Option<Next> {
        (cx.core.nodes.waiting(cx.node).contains(&block) || awaits_payload(cx, block)).then(|| {
            self.given.insert((block, cx.node));
            Next::Blobs(block)
        })
    }

    /// Whether a node has asked for a block's columns and received them.
    pub(in super::super) fn was_given(&self, ix: BlockIx, node: NodeId) -> bool {
        self.given.contains(&(ix, node))
    }

    /// Whether a node has the columns of a block that it keeps. Before they are published, the block is not published either.
    pub(in super::super) fn has_columns(&self, fabric: &Fabric, node: NodeId, ix: BlockIx) -> bool {
        !self.verification.as_ref().is_some_and(|verification| verification.is_pending(ix, node))
            && self.received(fabric, node, ix) != Received::TooFew
    }

    fn received(&self, fabric: &Fabric, node: NodeId, ix: BlockIx) -> Received {
        let parts = &self.contents(ix).items;
        let (mut kept, mut present) = (0, 0);
        for (part, (item, generation)) in parts.iter().enumerate() {
            if self.keeps(fabric, node, part) {
                kept += 1;
                // An item is forgotten when all its subscribers have it.
                present +=
                    usize::from(!fabric.items().is_current(*item, *generation) || fabric.has(node, *item));
            }
        }
        if present == kept {
            Received::All
        } else if self.is_sampled() && present * 2 >= parts.len() {
            Received::Half
        } else {
            Received::TooFew
        }
    }

    /// Whether the slot's record still needs the time at which a node has a block's blobs.
    pub(in super::super) fn is_incomplete(&self, ix: BlockIx, node: NodeId) -> bool {
        self.complete.get(&ix).is_some_and(|all| all[node.index()].is_none())
    }

    /// A node has a block's blobs. `has_waited`: the block arrived first.
    pub(in super::super) fn on_complete(
        &mut self,
        ix: BlockIx,
        node: NodeId,
        now: SimTime,
        has_waited: bool,
    ) {
        if let Some(all) = self.complete.get_mut(&ix) {
            all[node.index()].get_or_insert(now);
        }
        if has_waited {
            self.awaited.entry((ix, node)).or_insert(now);
        }
    }

    pub(in super::super) fn awaited_until(&self, ix: BlockIx, node: NodeId) -> Option<SimTime> {
        self.awaited.get(&(ix, node)).copied()
    }

    /// Forgets the arrivals of a closed block's blobs. Returns their p50 and p95, as ns after `start`.
    pub(in super::super) fn close(&mut self, ix: BlockIx, start: SimTime) -> [Option<u64>; 2] {
        self.awaited.remove_range((ix, NodeId(0))..=(ix, NodeId(u32::MAX)));
        self.given.retain(|(block, _)| *block != ix);
        self.verification.iter_mut().for_each(|verification| verification.close(ix));
        percentiles(self.complete.remove(&ix).unwrap_or_default().into_iter(), start, [500, 950])
    }

    /// Whether nodes keep columns and not whole blobs.
    fn is_sampled(&self) -> bool {
        matches!(self.plan.sampling, Sampling::Columns(_))
    }

    /// The number of columns in a node's custody.
    pub(in super::super) fn columns_of(&self, fabric: &Fabric, node: NodeId) -> u64 {
        let subnets = self.plan.custody.subnets.max(1) as usize;
        COLUMNS * (0..subnets).filter(|part| self.keeps(fabric, node, *part)).count() as u64 / subnets as u64
    }

    /// Whether a node has custody of a part of each block's blobs.
    fn keeps(&self, fabric: &Fabric, node: NodeId, part: usize) -> bool {
        let subnets = fabric.subnets().filter(|_| self.is_sampled());
        subnets.is_none_or(|subnets| subnets.has(node.0, self.first_subnet + part as u32))
    }
}

/// Partitions handle events out of time order, so the first to be recorded need not be the earliest.
fn keep_earlier(first_ns: &mut Option<u64>, ns: u64) {
    *first_ns = Some(first_ns.map_or(ns, |other_ns| other_ns.min(ns)));
}

/// Publishes items starting at a random one, so that no subnet always comes first.
fn publish_in_turn(cx: &mut ChainContext<'_>, mut items: Vec<ItemHandle>) {
    let random = draw(cx.fabric.seed(), Purpose::SUBNET, u64::from(cx.node.0), cx.now.time.0);
    let first = uniform_below(random, items.len().max(1) as u64);
    items.rotate_left(first as usize);
    items.into_iter().for_each(|item| cx.publish(item));
}

/// Whether the node has yet to execute a block's later payload, which needs the columns in its block's place.
fn awaits_payload(cx: &ChainContext<'_>, block: BlockIx) -> bool {
    cx.ledger.get(block).payload.is_some() && !cx.ledger.is_verified(block, cx.node)
}
