//! libp2p gossipsub v1.1 with IDONTWANT (v1.2): eager push in a mesh, lazy announcements outside it.
//!
//! **Captures.** One mesh for everything that all nodes carry, and one for each subnet ([`crate::net::subnets`]). Every
//! node keeps between D_low and D_high mesh neighbours (GRAFT, PRUNE at heartbeats), pushes new items to its mesh, and at
//! each heartbeat announces (IHAVE) what came in during the last `history_gossip` heartbeats to `lazy` neighbours outside
//! the mesh, or to a quarter of them if that is more. These request (IWANT) what they lack after every announcement, so an item still
//! in flight is sent again, but at most three times by one peer. On the first copy of a large item, the receiver asks its mesh not to
//! send it (IDONTWANT). No copy starts towards a peer that did so or has sent the item itself (without IDONTWANT nothing is held back);
//! copies that have started are not withdrawn.
//!
//! With a [`ClientMix`](sim_model::net::params::ClientMix), nodes follow the rules of their libraries for meshes, requests, send queues and
//! batch publishing (`clients`). Real nodes fetch by request and response what gossip did not bring. In its place, answers to IWANT
//! are never dropped here, and neither are copies whose loss no announcement would repair.
//!
//! Where copies leave one after the other, which one goes next is decided when the uplink is free, so that a request
//! not to send still has effect; where they share the uplink, all start at once, as implementations write to all
//! peers at the same time. Control messages are tiny and do not wait for queued bodies, only for those on the wire.
//!
//! A heartbeat with nothing to announce or repair is not scheduled, so it costs nothing.
//!
//! **Leaves out.** Peer scores, backoff after PRUNE, peer exchange, churn; separate meshes for blocks, aggregates and
//! transactions, which all nodes carry (tried at 1,000 nodes of `ideal-ethereum`: blocks arrive as before, and the median
//! finality moves by 1 %, less than with another seed); announcements within subnets; partial
//! messages. The mesh is formed before the first event, as in a network that has been up
//! for a while.
//!
//! **Parameters.** [`GossipsubPlan`]; Ethereum's values are D 8, D_low 6, D_high 12, D_lazy 6, heartbeat 0.7 s,
//! mcache 6/3 (consensus specification, p2p interface). **Source.** libp2p specs, `pubsub/gossipsub`; go-libp2p-pubsub
//! (gossip factor 0.25, at most 5,000 ids an announcement).
//!
//! **Checked against.** Duplicates in `validation`: every copy is accounted for by the measured degree of the
//! mesh ([`MeshRecord`]), D - 2 + 2/N where nothing is cancelled; measured duplicates (family `reality`); the real
//! `libp2p-gossipsub` (`validation/report/gossipsub.md`).

mod clients;
pub(super) mod mesh;
mod node;
mod pull;

use super::Dissemination;
use crate::kernel::event::{Event, EventKind, Moment};
use crate::kernel::prefetch::{PrefetchPass, prefetch, prefetch_all, prefetch_wide};
use crate::kernel::wheel::sort_keys;
use crate::net::Topology;
use crate::net::fabric::{Fabric, Queueing, Redundancy, Sending};
use crate::net::items::{Item, ItemHandle};
use crate::net::message::{class, timer, wire};
use clients::Client;
use mesh::Mesh;
use node::{CachedMessage, DeferredSends, GossipNode, Queued, Unwanted};
use sim_model::gossip::params::{GossipsubPlan, MeshRecord, Pushing};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::SimDuration;
use sim_model::net::connections::PACKET_BYTES;
use sim_model::net::message::{MessageKind, Topic};
use std::sync::Arc;

/// Transactions that have waited this long for the uplink are dropped from the queue (rust-libp2p's forward
/// queue duration); blocks and aggregates are kept, since nobody could recover them otherwise.
const STALE_NS: u64 = 1_000_000_000;
/// Announcement of items held.
const IHAVE: u8 = wire::LIST;
/// Request for announced items.
const IWANT: u8 = wire::LIST + 1;
/// "Do not send me this item."
const IDONTWANT: u8 = wire::ITEM_CONTROL;
/// "I have this chunk."
const HAVE: u8 = wire::ITEM_CONTROL + 1;
/// "You are in my mesh now."
const GRAFT: u8 = wire::CONTROL;
/// "You are no longer in my mesh."
const PRUNE: u8 = wire::CONTROL + 1;
/// No node: excludes no receiver.
const NOBODY: NodeId = NodeId(u32::MAX);

/// The gossipsub protocol.
#[derive(Clone)]
pub struct Gossipsub {
    /// What all clients have in common. The size of a node's mesh and its heartbeat are its client's.
    plan: GossipsubPlan,
    clients: Vec<Client>,
    /// Whether every node has neighbours outside its mesh that announce what it has missed.
    repairs: bool,
    /// By topic: the rule for chunks that are pushed to few peers.
    pushing: [Option<Pushing>; Topic::COUNT],
    topology: Arc<Topology>,
    nodes: Vec<GossipNode>,
    waiting: Vec<DeferredSends>,
    mesh: Mesh,
    /// By node, peer and slot: the generation of the item that the peer requested, and how often it did.
    requests: SortedMap<(NodeId, NodeId, ItemHandle), (u32, u32)>,
    scratch: Vec<ItemHandle>,
    /// Scratch: receivers with their sort keys, and without.
    turns: Vec<u64>,
    targets: Vec<u32>,
    /// Sums over all nodes, for the record only: no node ever reads them.
    tally: MeshRecord,
}

impl Gossipsub {
    /// Gossipsub over the fabric's graph.
    pub fn new(plan: GossipsubPlan, fabric: &Fabric) -> Self {
        let topology = Arc::clone(fabric.topology());
        let (clients, by_node) = clients::of(&plan, fabric);
        let node = |(node, client): (u64, u32)| {
            let heartbeat_ns = clients[client as usize].plan.heartbeat_ns;
            GossipNode::new(
                1 + draw(fabric.seed(), Purpose::GOSSIP, node, u64::MAX) % heartbeat_ns,
                client as u8,
            )
        };
        let degree = (0..fabric.node_count()).map(|node| topology.degree(node)).min().unwrap_or(0);
        Self {
            nodes: (0..).zip(by_node).map(node).collect(),
            repairs: clients.iter().all(|client| client.plan.lazy > 0 && client.plan.mesh_high < degree),
            clients,
            pushing: [None; Topic::COUNT],
            waiting: vec![DeferredSends::default(); fabric.node_count() as usize],
            mesh: Mesh::new(&topology, fabric.seed()),
            plan,
            topology,
            requests: SortedMap::new(),
            scratch: Vec::new(),
            turns: Vec::new(),
            targets: Vec::new(),
            tally: MeshRecord::default(),
        }
    }

    /// Neighbours in the mesh of `node`.
    pub fn mesh_degree(&self, node: NodeId) -> u32 {
        self.mesh.degree(node.0)
    }

    /// Chunks of a topic are pushed to few peers from now on.
    pub(super) fn set_pushing(&mut self, topic: usize, pushing: Pushing) {
        self.pushing[topic] = Some(pushing);
    }

    #[inline]
    fn client(&self, node: NodeId) -> &Client {
        &self.clients[usize::from(self.nodes[node.index()].client)]
    }

    /// A node's waiting state, for adding to it.
    fn waiting(&mut self, node: NodeId) -> &mut DeferredSends {
        self.nodes[node.index()].waits = true;
        &mut self.waiting[node.index()]
    }

    /// The number of a node's next heartbeat.
    fn next_beat(&mut self, node: NodeId, now: Moment) -> u32 {
        let heartbeat_ns = self.client(node).plan.heartbeat_ns;
        self.nodes[node.index()].next(now.time.0, heartbeat_ns).0
    }

    /// Schedules a node's next heartbeat if necessary.
    fn wake(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId) {
        let heartbeat_ns = self.client(node).plan.heartbeat_ns;
        let state = &mut self.nodes[node.index()];
        if !std::mem::replace(&mut state.beating, true) {
            let at_ns = state.next(now.time.0, heartbeat_ns).1;
            fabric.timer(now, SimDuration(at_ns - now.time.0), node, timer::GOSSIP, 0);
        }
    }

    fn remember(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        let &Item { generation, subnet: None, .. } = fabric.item(slot) else { return };
        let (beat, lazy) = (self.next_beat(node, now), self.client(node).plan.lazy);
        let state = &mut self.nodes[node.index()];
        if lazy == 0 {
            state.forget(beat, self.plan.history_length);
        }
        state.history.push_back(CachedMessage::new(slot, generation, beat));
        if lazy > 0 {
            self.wake(fabric, now, node);
        }
    }

    /// A peer has an item, or does not want it: no copy of it starts towards that peer any more.
    fn note_unwanted(&mut self, fabric: &Fabric, now: Moment, node: NodeId, peer: u32, slot: ItemHandle) {
        let generation = fabric.item(slot).generation;
        let waiting = &mut self.waiting[node.index()];
        if !fabric.has(node, slot) || waiting.held.contains(&(slot, generation)) {
            self.nodes[node.index()].waits = true;
            return waiting
                .note_unwanted(fabric.items(), Unwanted { slot, generation, peer, since_ns: now.time.0 });
        }
        let before = waiting.queue.len();
        waiting.queue.retain(|q| !(q.to == peer && q.slot == slot && q.generation == generation));
        self.tally.cancelled += (before - waiting.queue.len()) as u64;
    }

    /// Whether a node has declined further copies of an item, and has not forwarded it yet.
    fn is_held(&self, fabric: &Fabric, node: NodeId, slot: ItemHandle) -> bool {
        self.nodes[node.index()].waits
            && self.waiting[node.index()].held.contains(&(slot, fabric.item(slot).generation))
    }

    /// Forgets a node's offers of an item. Returns the peers that it has asked for it.
    fn take_offers(&mut self, node: NodeId, slot: ItemHandle, generation: u32) -> Vec<u32> {
        if !self.nodes[node.index()].has_offers {
            return Vec::new();
        }
        let offers = &mut self.waiting[node.index()].offers;
        let taken = offers.extract_if(.., |offer| (offer.slot, offer.generation) == (slot, generation));
        let asked = taken.filter(|offer| offer.asked_ns.is_some()).map(|offer| offer.peer).collect();
        self.nodes[node.index()].has_offers = !offers.is_empty();
        asked
    }

    /// A node that got an item `from` a peer asks for it no more, and sends IDONTWANT to the others.
    #[inline]
    fn decline_copies(
        &mut self,
        fabric: &mut Fabric,
        now: Moment,
        node: NodeId,
        slot: ItemHandle,
        from: NodeId,
    ) {
        let (generation, bytes) = (fabric.item(slot).generation, message_bytes(fabric.item(slot)));
        let is_library = self.client(node).is_library;
        if self.plan.idontwant && bytes > PACKET_BYTES {
            self.waiting(node).held.push((slot, generation));
        }
        let asked = self.take_offers(node, slot, generation);
        if self.plan.idontwant && bytes >= self.plan.idontwant_threshold_bytes {
            let mut peers = std::mem::take(&mut self.targets);
            peers.clear();
            peers.extend(
                fabric.subnet_peers(node, slot).as_deref().unwrap_or_else(|| self.mesh.peers(node.0)),
            );
            for peer in asked {
                if self.client(node).withdraws && !peers.contains(&peer) {
                    peers.push(peer);
                }
            }
            peers.retain(|peer| *peer != from.0);
            if let Some(redundancy) = fabric.redundancy() {
                self.count_idontwants(redundancy, node, &mut peers, slot, generation);
            }
            for peer in &peers {
                let is_urgent = is_library
                    && fabric.queued_bytes(node, *peer) >= self.client(node).buffer_bytes(node.0, *peer);
                fabric.queue_item_control(now, [node, NodeId(*peer)], IDONTWANT, slot, is_urgent);
            }
            self.targets = peers;
        }
    }

    /// Counts an IDONTWANT for those `peers` that have forwarded the item and cannot withdraw a copy; the others stay in `peers`.
    fn count_idontwants(
        &self,
        mut redundancy: Redundancy<'_>,
        node: NodeId,
        peers: &mut Vec<u32>,
        slot: ItemHandle,
        generation: u32,
    ) {
        redundancy.prefetch(peers);
        peers.iter().for_each(|peer| prefetch(&self.nodes, *peer as usize));
        let is_validated = redundancy.is_validated(slot);
        peers.retain(|peer| {
            let peer = NodeId(*peer);
            let is_needed = !redundancy.is_holding(peer, slot)
                || is_validated && self.waiting[peer.index()].held.contains(&(slot, generation))
                || self.client(peer).withdraws
                    && redundancy.has_queued(peer, node, self.client(peer).buffer_bytes(peer.0, node.0));
            if !is_needed {
                redundancy.count_control(node, peer, 1);
            }
            is_needed
        });
    }

    /// Sets `targets` to the receivers of an item that came `from` a peer, in sending order.
    fn choose(&mut self, fabric: &Fabric, node: NodeId, slot: ItemHandle, from: NodeId, all: bool) {
        let content = fabric.item(slot).id.to_bits();
        let seed = fabric.seed();
        // The mesh is shuffled for each item.
        let turn = |to: u32| {
            let turn = draw(seed, Purpose::GOSSIP, u64::from(to) ^ content, u64::from(node.0));
            turn >> 32 << 32 | u64::from(to)
        };
        self.turns.clear();
        let confined = fabric.subnet_peers(node, slot);
        let mesh = confined.as_deref().unwrap_or_else(|| self.mesh.peers(node.0));
        self.tally.passed_on += 1;
        self.tally.degree_sum += mesh.len() as u64;
        self.tally.from_beyond += u64::from(from != NOBODY && !mesh.contains(&from.0));
        if all && confined.is_none() {
            let neighbours = self.topology.neighbours(node.0);
            self.tally.to_beyond += (neighbours.len() - mesh.len()) as u64;
            self.turns.extend(neighbours.iter().map(|to| turn(*to)));
        } else {
            for to in mesh.iter().filter(|to| **to != from.0) {
                self.turns.push(turn(*to));
            }
        }
        sort_keys(&mut self.turns);
        self.targets.resize(self.turns.len(), 0);
        for (target, turn) in self.targets.iter_mut().zip(&self.turns) {
            *target = *turn as u32;
        }
    }

    /// Leaves in `targets` the peers to which a node pushes an item that came `from` a peer.
    fn select(
        &mut self,
        fabric: &mut Fabric,
        now: Moment,
        node: NodeId,
        slot: ItemHandle,
        from: NodeId,
        is_own: bool,
    ) {
        self.choose(fabric, node, slot, from, is_own && self.plan.flood_publish);
        fabric.redundancy().iter().for_each(|redundancy| redundancy.prefetch(&self.targets));
        let (generation, remembers_ns) = (fabric.item(slot).generation, self.client(node).remembers_ns);
        let (state, before) = (&mut self.nodes[node.index()], self.targets.len());
        if state.waits {
            let waiting = &mut self.waiting[node.index()];
            waiting.held.retain(|held| *held != (slot, generation));
            waiting.unwanted.retain(|unwanted| {
                let is_same_item = (unwanted.slot, unwanted.generation) == (slot, generation);
                if is_same_item && now.time.0 - unwanted.since_ns <= remembers_ns {
                    self.targets.retain(|to| *to != unwanted.peer);
                }
                !is_same_item
            });
            state.waits = !waiting.is_empty();
        }
        let holders = before - self.targets.len();
        self.tally.cancelled += holders as u64;
        // A publisher sends no IDONTWANT, so it does not count as a holder.
        let is_relayed = from != NOBODY && from.0 != fabric.item(slot).id.producer;
        self.push_to_few(fabric, now, node, slot, holders + usize::from(is_relayed));
        fabric.note_forwarded(node, slot, now);
    }

    /// Pushes an item to `targets`.
    fn push(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, is_own: bool) {
        let generation = fabric.item(slot).generation;
        let state = &self.nodes[node.index()];
        let client @ &Client { is_library, queue_max, expiry_ns, .. } =
            &self.clients[usize::from(state.client)];
        if is_library && self.repairs && fabric.item(slot).subnet.is_none() {
            let before = self.targets.len();
            self.targets.retain(|to| fabric.queued(node, *to) < queue_max);
            self.tally.cancelled += (before - self.targets.len()) as u64;
            let is_blocked =
                |fabric: &Fabric, to: u32| fabric.queued_bytes(node, to) >= client.buffer_bytes(node.0, to);
            if let Some(ns) = expiry_ns
                && self.targets.iter().any(|to| is_blocked(fabric, *to))
            {
                let blocked: Vec<u32> = self.targets.extract_if(.., |to| is_blocked(fabric, *to)).collect();
                let queueing = Queueing::Until(now.time.0 + ns[usize::from(is_own)]);
                fabric.queue_body(now, node, &blocked, slot, NOBODY, Sending { pulled: false, queueing });
            }
        }
        // A single packet is sent before a peer could cancel it.
        let is_packet = message_bytes(fabric.item(slot)) <= PACKET_BYTES;
        let at_once = is_packet && (!state.waits || self.waiting[node.index()].queue.is_empty());
        if at_once || fabric.shares_uplinks() {
            return fabric.send_body(now, node, &self.targets, slot, NOBODY, false);
        }
        let since_ns = now.time.0;
        let targets = std::mem::take(&mut self.targets);
        let queued = targets.iter().map(|&to| Queued { slot, generation, to, pulled: false, since_ns });
        self.waiting(node).queue.extend(queued);
        self.targets = targets;
        self.pump(fabric, now, node);
    }

    /// Sends the next wanted body if the uplink is free, and resumes when it is free again.
    fn pump(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId) {
        if self.nodes[node.index()].pumping {
            return;
        }
        let queue = &mut self.waiting[node.index()].queue;
        while fabric.uplink_free(node) <= now.time {
            let Some(next) = queue.pop_front() else { return };
            let stale = now.time.0 - next.since_ns > STALE_NS;
            let dropped = !fabric.items().is_current(next.slot, next.generation)
                || (stale && fabric.item(next.slot).kind == MessageKind::Transactions);
            if dropped {
                self.tally.cancelled += 1;
            } else {
                fabric.send_body(now, node, &[next.to], next.slot, NOBODY, next.pulled);
            }
        }
        if !queue.is_empty() {
            self.nodes[node.index()].pumping = true;
            let wait = fabric.uplink_free(node).since(now.time);
            fabric.self_event(now, wait, EventKind::new(class::UPLINK, 0), node, 0);
        }
    }

    fn heartbeat(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId) {
        let next = self.next_beat(node, now);
        let state = &mut self.nodes[node.index()];
        state.beating = false;
        state.forget(next, self.plan.history_length);
        self.tally.cancelled += fabric.take_expired();
        let repaired = self.repair_mesh(fabric, now, node, next - 1);
        self.announce(fabric, now, node, next - 1);
        let newest = self.nodes[node.index()].history.back();
        let more = self.client(node).plan.lazy > 0
            && newest.is_some_and(|held| held.age(next) < self.plan.history_gossip);
        if repaired || more {
            self.wake(fabric, now, node);
        }
    }

    /// Whether the node's mesh is too small or too large.
    fn is_uneven(&self, node: NodeId) -> bool {
        let plan = &self.client(node).plan;
        !(plan.mesh_low..=plan.mesh_high).contains(&self.mesh.degree(node.0))
    }

    /// True if it changed anything.
    fn repair_mesh(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, beat: u32) -> bool {
        if !self.is_uneven(node) {
            return false;
        }
        let graft = self.mesh.degree(node.0) < self.client(node).plan.mesh_low;
        let mut changed = false;
        for edge in self.mesh.shuffled_edges(node.0, u64::from(beat) + 1) {
            if self.mesh.degree(node.0) == self.client(node).plan.mesh {
                break;
            }
            if self.mesh.has(edge) != graft {
                self.mesh.set(node.0, edge, graft);
                let peer = NodeId(self.topology.neighbours[edge]);
                let wire_type = if graft { GRAFT } else { PRUNE };
                fabric.send_control(now, node, peer, wire_type, beat + 1);
                changed = true;
            }
        }
        changed
    }
}

/// The size by which an item is announced or held back, bytes. A run of small messages never is.
fn message_bytes(item: &Item) -> u64 {
    if item.is_datagram { 0 } else { item.message_bytes() }
}

impl Dissemination for Gossipsub {
    fn start(&mut self, fabric: &mut Fabric) {
        self.mesh.form(|node| self.clients[usize::from(self.nodes[node as usize].client)].plan.mesh);
        for node in (0..fabric.node_count()).map(NodeId) {
            if self.is_uneven(node) {
                self.wake(fabric, Moment::default(), node);
            }
        }
    }

    #[inline]
    fn prefetch(&self, node: NodeId) {
        prefetch(&self.nodes, node.index());
        self.mesh.prefetch(node.0);
    }

    #[inline(always)]
    fn prefetch_step(&self, node: NodeId, may_send: bool, step: PrefetchPass) {
        match step {
            PrefetchPass::First => {
                prefetch(&self.nodes, node.index());
                prefetch_wide(&self.waiting, node.index());
                if may_send {
                    self.mesh.prefetch(node.0);
                }
            }
            PrefetchPass::Second => {
                let DeferredSends { held, unwanted, .. } = &self.waiting[node.index()];
                prefetch_all(held);
                prefetch_all(unwanted);
                if may_send {
                    let (older, newer) = self.nodes[node.index()].history.as_slices();
                    prefetch_all(if newer.is_empty() { older } else { newer });
                }
            }
            PrefetchPass::Third | PrefetchPass::Fourth => {}
        }
    }

    fn publish(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        fabric.redundancy().iter_mut().for_each(|redundancy| redundancy.ignore_duplicates(slot));
        self.remember(fabric, now, node, slot);
        self.select(fabric, now, node, slot, NOBODY, true);
        self.push(fabric, now, node, slot, true);
    }

    fn publish_parts(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, parts: &[ItemHandle]) {
        let is_pulled = parts.first().is_some_and(|part| self.pushing(fabric, *part).is_some());
        if !is_pulled && (parts.len() == 1 || !self.client(node).batches) {
            return parts.iter().for_each(|part| self.publish(fabric, now, node, *part));
        }
        let mut copies = Vec::new();
        for &part in parts {
            self.remember(fabric, now, node, part);
            self.select(fabric, now, node, part, NOBODY, true);
            copies.extend(self.targets.iter().enumerate().map(|(round, to)| (round, part, *to)));
        }
        copies.sort_by_key(|(round, ..)| *round);
        for (_, part, to) in copies {
            self.targets.clear();
            self.targets.push(to);
            self.push(fabric, now, node, part, true);
        }
    }

    fn identified(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        // Gossipsub v1.2 sends IDONTWANT before a message is validated.
        if self.plan.idontwant
            && message_bytes(fabric.item(slot)) > PACKET_BYTES
            && !self.is_held(fabric, node, slot)
        {
            self.decline_copies(fabric, now, node, slot, from);
        }
    }

    fn received(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if !self.client(node).is_library && fabric.forwards(node) {
            self.remember(fabric, now, node, slot);
        }
        if !self.is_held(fabric, node, slot) {
            self.decline_copies(fabric, now, node, slot, from);
        } else if self.nodes[node.index()].has_offers {
            self.take_offers(node, slot, fabric.item(slot).generation);
        }
    }

    fn duplicate(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if self.plan.idontwant && message_bytes(fabric.item(slot)) > PACKET_BYTES {
            self.note_unwanted(fabric, now, node, from.0, slot);
        }
    }

    fn forward(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if self.client(node).is_library {
            self.remember(fabric, now, node, slot);
        }
        self.select(fabric, now, node, slot, from, false);
        self.push(fabric, now, node, slot, false);
    }

    fn control(&mut self, fabric: &mut Fabric, event: &Event) {
        let (now, node, peer) = (event.moment(), event.destination(), event.source);
        match event.aux() {
            IDONTWANT => {
                let slot = ItemHandle(event.payload);
                self.note_unwanted(fabric, now, node, peer.0, slot);
                let client = self.client(node);
                let (withdraws, buffer_bytes) = (client.withdraws, client.buffer_bytes(node.0, peer.0));
                while withdraws && fabric.withdraw([node, peer], slot, buffer_bytes) {
                    self.tally.cancelled += 1;
                }
            }
            HAVE => self.on_have(fabric, now, [node, peer], ItemHandle(event.payload)),
            IHAVE | IWANT => {
                fabric.take_list(event.payload, &mut self.scratch);
                if event.aux() == IHAVE {
                    self.on_ihave(fabric, now, node, peer);
                } else {
                    self.on_iwant(fabric, now, node, peer);
                }
            }
            GRAFT | PRUNE => {
                if let Some(edge) = self.topology.edge(node.0, peer.0) {
                    self.mesh.set(node.0, edge as usize, event.aux() == GRAFT);
                }
                if self.is_uneven(node) {
                    self.wake(fabric, now, node);
                }
            }
            other => unreachable!("gossipsub never sends wire type {other}"),
        }
    }

    fn look_after(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        self.ask_another(fabric, now, node, slot);
    }

    fn timer(&mut self, fabric: &mut Fabric, event: &Event) {
        self.heartbeat(fabric, event.moment(), event.destination());
    }

    fn uplink(&mut self, fabric: &mut Fabric, event: &Event) {
        self.nodes[event.destination().index()].pumping = false;
        self.pump(fabric, event.moment(), event.destination());
    }

    fn mesh(&self) -> Option<MeshRecord> {
        Some(self.tally)
    }

    fn waiting(&self, fabric: &Fabric, node: NodeId, f: &mut dyn FnMut(u32, ItemHandle)) {
        let queue = self.waiting[node.index()].queue.iter();
        queue.filter(|q| fabric.items().is_current(q.slot, q.generation)).for_each(|q| f(q.to, q.slot));
    }

    fn mesh_of(&self, node: NodeId, f: &mut dyn FnMut(u32)) {
        self.mesh.peers(node.0).iter().for_each(|peer| f(*peer));
    }

    fn keeps(&self, now_ns: u64, _: ItemHandle, item: &Item) -> bool {
        let heartbeat_ns = self.clients.iter().map(|client| client.plan.heartbeat_ns).max().unwrap_or(0);
        let window = heartbeat_ns * u64::from(self.plan.history_length + 1);
        item.published_ns + window > now_ns
    }
}
