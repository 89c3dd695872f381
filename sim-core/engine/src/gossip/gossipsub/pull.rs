//! Announcements (IHAVE) and requests (IWANT): at heartbeats for all items, and at once for chunks that are pushed to few peers.

use super::node::{Announcer, CachedMessage, Queued};
use super::{Gossipsub, HAVE, IHAVE, IWANT, NOBODY};
use crate::kernel::event::Moment;
use crate::net::fabric::{Fabric, Queueing, Sending};
use crate::net::items::ItemHandle;
use sim_model::gossip::params::Pushing;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::time::SimDuration;

/// Most items in an announcement (go-libp2p-pubsub, `GossipSubMaxIHaveLength`).
const IDS_MAX: usize = 5_000;
/// A node announces to at least 1 in this many neighbours outside its mesh (gossip factor 0.25).
const GOSSIP_DIVISOR: usize = 4;
/// How often a peer's requests for one item are answered (go-libp2p-pubsub, `GossipSubGossipRetransmission`).
const ANSWERS_MAX: u32 = 3;

impl Gossipsub {
    /// IHAVE: announces recent items to some neighbours outside the mesh.
    pub(super) fn announce(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, beat: u32) {
        let (state, lazy) = (&self.nodes[node.index()], self.client(node).plan.lazy);
        let recent = state.history.iter().rev().take_while(|held| held.age(beat) < self.plan.history_gossip);
        self.scratch.clear();
        let is_current = |held: &&CachedMessage| {
            let item = fabric.items().live_item(held.slot);
            item.is_some_and(|item| held.is(held.slot, item.generation))
        };
        self.scratch.extend(recent.filter(is_current).map(|held| held.slot).take(IDS_MAX));
        if self.scratch.is_empty() || lazy == 0 {
            return;
        }
        let wanted = |outside: usize| (lazy as usize).max(outside / GOSSIP_DIVISOR);
        let mut targets = self.mesh.outside(node.0, u64::from(beat) << 1 | 1 << 31, wanted);
        if let Some(mut redundancy) = fabric.redundancy() {
            redundancy.count_announcements(node, &mut targets, &self.scratch);
        }
        fabric.send_list(now, node, &targets, IHAVE, &self.scratch, beat.into());
    }

    pub(super) fn on_iwant(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, peer: NodeId) {
        let beat = self.next_beat(node, now);
        let state = &mut self.nodes[node.index()];
        for &slot in &self.scratch {
            let generation = fabric.item(slot).generation;
            let mut cache = state.history.iter().rev();
            let cache = cache.by_ref().take_while(|held| held.age(beat) < self.plan.history_length);
            if fabric.has(node, slot) && cache.into_iter().any(|held| held.is(slot, generation)) {
                // A peer asks once per announcement, so with few of these there is nothing to count.
                if self.plan.history_gossip > ANSWERS_MAX {
                    let requests = self.requests.entry((node, peer, slot)).or_default();
                    *requests = (generation, if requests.0 == generation { requests.1 + 1 } else { 1 });
                    if requests.1 > ANSWERS_MAX {
                        continue;
                    }
                }
                self.tally.to_beyond += 1;
                if fabric.shares_uplinks() {
                    let is_meshed = self.mesh.peers(node.0).contains(&peer.0);
                    let queueing = if is_meshed { Queueing::InOrder } else { Queueing::Seldom };
                    fabric.queue_body(now, node, &[peer.0], slot, NOBODY, Sending { pulled: true, queueing });
                    continue;
                }
                let (to, since_ns) = (peer.0, now.time.0);
                state.waits = true;
                let queue = &mut self.waiting[node.index()].queue;
                queue.push_back(Queued { slot, generation, to, pulled: true, since_ns });
            }
        }
        self.pump(fabric, now, node);
    }

    /// A peer has announced the items in `scratch`.
    pub(super) fn on_ihave(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, peer: NodeId) {
        // Nearly every announcement is of items that the node has.
        if self.scratch.iter().all(|slot| fabric.has(node, *slot)) {
            return;
        }
        let mut slots = std::mem::take(&mut self.scratch);
        slots.retain(|&slot| self.lacks(fabric, node, slot) && self.offered(fabric, now, [node, peer], slot));
        if let Some(&first) = slots.first() {
            let content = fabric.item(first).id.to_bits();
            fabric.send_list(now, node, &[peer.0], IWANT, &slots, content);
        }
        self.scratch = slots;
    }

    /// Notes that a peer offers an item which the node lacks. Returns whether the node requests it now.
    fn offered(
        &mut self,
        fabric: &mut Fabric,
        now: Moment,
        [node, peer]: [NodeId; 2],
        slot: ItemHandle,
    ) -> bool {
        let timeout_ns = self.pushing(fabric, slot).map(|pushing| pushing.timeout_ns);
        let Some(patience_ns) = timeout_ns.or(self.client(node).patience_ns) else { return true };
        let (generation, waiting) = (fabric.item(slot).generation, &mut self.waiting[node.index()]);
        let mut offers =
            waiting.offers.iter().filter(|offer| (offer.slot, offer.generation) == (slot, generation));
        let is_due =
            offers.all(|offer| offer.asked_ns.is_none_or(|asked_ns| asked_ns + patience_ns <= now.time.0));
        // Only for chunks does a node remember other peers to ask.
        if is_due || timeout_ns.is_some() {
            let asked_ns = is_due.then_some(now.time.0);
            waiting.note_offer(fabric.items(), Announcer { slot, generation, peer: peer.0, asked_ns });
            self.nodes[node.index()].has_offers = true;
        }
        if is_due && timeout_ns.is_some() {
            fabric.look_after(now, SimDuration(patience_ns), node, slot);
        }
        is_due
    }

    /// A request for a chunk has timed out, so the node turns to the next peer that has announced it.
    pub(super) fn ask_another(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        let (generation, offers) = (fabric.item(slot).generation, &mut self.waiting[node.index()].offers);
        let is_untried =
            |offer: &Announcer| (offer.slot, offer.generation, offer.asked_ns) == (slot, generation, None);
        if let Some(place) = offers.iter().position(is_untried) {
            let peer = NodeId(offers.remove(place).peer);
            self.on_have(fabric, now, [node, peer], slot);
        }
    }

    pub(super) fn on_have(
        &mut self,
        fabric: &mut Fabric,
        now: Moment,
        [node, peer]: [NodeId; 2],
        slot: ItemHandle,
    ) {
        self.scratch.clear();
        self.scratch.push(slot);
        self.on_ihave(fabric, now, node, peer);
    }

    /// The rule for a chunk that is pushed to few peers; `None` for all other items.
    #[inline]
    pub(super) fn pushing(&self, fabric: &Fabric, slot: ItemHandle) -> Option<Pushing> {
        let item = fabric.item(slot);
        self.pushing[item.topic as usize].filter(|_| item.part_of.is_some())
    }

    /// Keeps as many `targets` as a chunk is pushed to when `holders` peers are known to have it, and announces it to the others.
    pub(super) fn push_to_few(
        &mut self,
        fabric: &mut Fabric,
        now: Moment,
        node: NodeId,
        slot: ItemHandle,
        holders: usize,
    ) {
        let Some(pushing) = self.pushing(fabric, slot) else { return };
        let pushed = (pushing.peers as usize).saturating_sub(holders).min(self.targets.len());
        for to in self.targets.drain(pushed..) {
            self.tally.cancelled += 1;
            fabric.send_item_control(now, node, NodeId(to), HAVE, slot);
        }
    }

    /// Whether a node still needs an item. It pulls no further chunks of a message that it has decoded.
    #[inline]
    fn lacks(&self, fabric: &Fabric, node: NodeId, slot: ItemHandle) -> bool {
        let has_whole = || fabric.item(slot).part_of.is_some_and(|(whole, _)| fabric.has(node, whole));
        !(fabric.has(node, slot) || self.pushing(fabric, slot).is_some() && has_whole())
    }
}
