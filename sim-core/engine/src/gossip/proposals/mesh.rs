//! Two proposals against duplicates in gossipsub's mesh, on top of v1.2 as go-libp2p runs it.
//!
//! **Sources.** `MeshAnnounce`: libp2p/specs, pull request 653 (gossipsub v2.0), and ppopth/go-libp2p-pubsub at `cfecb8a5`, where the
//! publisher announces too. `Preamble`: pull request 654 (v1.4) with its pull fallback; the deadline and the threshold are those of
//! nim-libp2p at `12f25f0a`.
//!
//! **Leaves out.** Peer scores and penalties, changes of the mesh, the limits of send queues, and that one IHAVE names many items.
//! nim-libp2p also sends IMRECEIVING only for the faster half of its mesh, and checks deadlines only at heartbeats.

use super::api::{DisseminationProtocol, ItemContext, MeshRules, NodeId};
use std::collections::{BTreeMap, VecDeque};

/// Ethereum's parameters: the heartbeats at which an item is announced, D_lazy, and the minimum size for IDONTWANT.
const ANNOUNCEMENTS: u32 = 3;
const LAZY: usize = 6;
const IDONTWANT_BYTES: u64 = 1_024;
/// nim-libp2p's first estimate of a peer's rate in bytes per ns, and the weight of a new measurement.
const FIRST_RATE: f64 = 0.0025;
const RATE_WEIGHT: f64 = 0.3;
/// A transfer may take this multiple of its estimate, and this much more.
const SLACK: f64 = 1.05;
const SLACK_NS: u64 = 250_000_000;

/// A node of either proposal.
#[derive(Clone)]
pub struct MeshGossip {
    rules: MeshRules,
    /// The estimated rates of transfers from peers, bytes per ns.
    rates: BTreeMap<NodeId, f64>,
}

#[derive(Clone, Copy)]
pub enum MeshMessage {
    IHave,
    IAnnounce,
    /// IWANT or INEED.
    Request,
    IDontWant,
    Preamble,
    ImReceiving,
}

#[derive(Clone, Copy)]
pub enum MeshTimer {
    /// With the number of earlier ones for this item.
    Heartbeat(u32),
    /// The transfer with this number has taken too long.
    Overdue(u32),
}

#[derive(Clone, Default)]
pub struct MeshState {
    /// Peers that have the item.
    holders: Vec<NodeId>,
    /// Peers that are receiving it.
    receivers: Vec<NodeId>,
    /// Peers that can be asked for it.
    offers: VecDeque<NodeId>,
    /// Whether a transfer is awaited, and the number of the latest.
    is_waiting: bool,
    transfers: u32,
    /// The preambles so far, with their times in ns.
    preambles: Vec<(NodeId, u64)>,
    /// Whether the node has checked the item, and the peers that requested it before that.
    is_checked: bool,
    requests: Vec<NodeId>,
}

type Item<'a> = ItemContext<'a, MeshState, MeshTimer, MeshMessage>;

impl MeshGossip {
    pub fn new(rules: MeshRules) -> Self {
        Self { rules, rates: BTreeMap::new() }
    }

    fn has_preamble(&self, item: &Item<'_>) -> bool {
        item.bytes() >= self.rules.preamble_bytes
    }

    fn transfer(&self, item: &mut Item<'_>, peers: Vec<NodeId>) {
        for peer in peers.iter().filter(|_| self.has_preamble(item)).collect::<Vec<_>>() {
            item.send(*peer, MeshMessage::Preamble);
        }
        item.send_item(peers);
    }

    /// Awaits a transfer from a peer before asking any other.
    fn await_transfer(&self, item: &mut Item<'_>, peer: NodeId) {
        let rate = self.rates.get(&peer).copied().unwrap_or(FIRST_RATE);
        let estimate_ns = (SLACK * item.bytes() as f64 / rate) as u64 + SLACK_NS;
        let (patience_ns, state) =
            (if self.has_preamble(item) { estimate_ns } else { self.rules.timeout_ns }, item.state());
        (state.is_waiting, state.transfers) = (true, state.transfers + 1);
        let overdue = MeshTimer::Overdue(state.transfers);
        item.set_timer(patience_ns, overdue);
    }

    /// Requests the item from the next peer that has offered it, unless a transfer is awaited.
    fn request(&self, item: &mut Item<'_>) {
        if !item.has()
            && !item.state().is_waiting
            && let Some(peer) = item.state().offers.pop_front()
        {
            item.send(peer, MeshMessage::Request);
            self.await_transfer(item, peer);
        }
    }

    fn offer(&self, item: &mut Item<'_>, peer: NodeId) {
        let state = item.state();
        if !state.offers.contains(&peer) && state.preambles.iter().all(|(sender, _)| *sender != peer) {
            state.offers.push_back(peer);
        }
        self.request(item);
    }

    fn on_preamble(&self, item: &mut Item<'_>, from: NodeId) {
        let (now_ns, mesh) = (item.now_ns(), item.mesh());
        let is_told = item.state().preambles.iter().any(|(sender, _)| mesh.contains(sender));
        item.state().preambles.push((from, now_ns));
        if item.has() || is_told {
            return;
        }
        if item.state().preambles.len() == 1 {
            self.await_transfer(item, from);
        }
        // An answer from outside the mesh only holds further requests back.
        for peer in mesh.iter().filter(|peer| **peer != from && mesh.contains(&from)) {
            item.send_urgent(*peer, MeshMessage::ImReceiving);
        }
    }

    /// IHAVE goes to a quarter of the neighbours outside the mesh.
    fn heartbeat(&self, item: &mut Item<'_>, earlier: u32) {
        let (mut outside, mesh) = (item.neighbours(), item.mesh());
        outside.retain(|peer| !mesh.contains(peer));
        outside.sort_by_cached_key(|peer| item.random((earlier + 1) << 28 | peer.0));
        outside.truncate(LAZY.max(outside.len() / 4));
        outside.into_iter().for_each(|peer| item.send(peer, MeshMessage::IHave));
        if earlier + 1 < ANNOUNCEMENTS {
            item.set_timer(self.rules.heartbeat_ns, MeshTimer::Heartbeat(earlier + 1));
        }
    }

    fn measure(&mut self, item: &mut Item<'_>, from: NodeId) {
        if let Some(&(_, since_ns)) = item.state().preambles.iter().find(|(sender, _)| *sender == from) {
            let measured = item.bytes() as f64 / (item.now_ns() - since_ns).max(1) as f64;
            let rate = self.rates.entry(from).or_insert(FIRST_RATE);
            *rate += RATE_WEIGHT * (measured - *rate);
        }
    }
}

impl DisseminationProtocol for MeshGossip {
    type State = MeshState;
    type Timer = MeshTimer;
    type Message = MeshMessage;

    fn mesh_degree(&self) -> u32 {
        self.rules.mesh
    }

    fn on_received(&mut self, item: &mut Item<'_>, from: NodeId) {
        self.on_duplicate(item, from);
        for peer in item.mesh() {
            if peer != from && item.bytes() >= IDONTWANT_BYTES {
                item.send_urgent(peer, MeshMessage::IDontWant);
            }
        }
    }

    fn on_duplicate(&mut self, item: &mut Item<'_>, from: NodeId) {
        self.measure(item, from);
        item.state().holders.push(from);
    }

    fn on_item(&mut self, item: &mut Item<'_>, _: Option<NodeId>) {
        let (mut peers, state) = (item.mesh(), item.state());
        state.is_checked = true;
        let mut sent = std::mem::take(&mut state.requests);
        sent.retain(|peer| !state.holders.contains(peer));
        peers.retain(|peer| {
            ![&state.holders, &state.receivers, &sent].iter().any(|known| known.contains(peer))
        });
        for peer in peers {
            if item.random(peer.0) % u64::from(self.rules.mesh) < u64::from(self.rules.announce) {
                item.send(peer, MeshMessage::IAnnounce);
            } else {
                sent.push(peer);
            }
        }
        self.transfer(item, sent);
        item.set_timer(1 + item.random(u32::MAX) % self.rules.heartbeat_ns, MeshTimer::Heartbeat(0));
    }

    fn on_message(&mut self, item: &mut Item<'_>, from: NodeId, message: MeshMessage) {
        match message {
            MeshMessage::IHave if item.has() => {}
            MeshMessage::IHave if self.has_preamble(item) => self.offer(item, from),
            MeshMessage::IHave => item.send(from, MeshMessage::Request),
            MeshMessage::IAnnounce => self.offer(item, from),
            MeshMessage::Request if item.state().holders.contains(&from) => {}
            MeshMessage::Request if item.state().is_checked => self.transfer(item, vec![from]),
            MeshMessage::Request => item.state().requests.push(from),
            MeshMessage::IDontWant => {
                item.state().holders.push(from);
                // A peer that received IMRECEIVING sends nothing unrequested.
                if !item.state().preambles.is_empty() {
                    self.offer(item, from);
                }
            }
            MeshMessage::Preamble => self.on_preamble(item, from),
            MeshMessage::ImReceiving => item.state().receivers.push(from),
        }
    }

    fn on_timer(&mut self, item: &mut Item<'_>, timer: MeshTimer) {
        match timer {
            MeshTimer::Heartbeat(earlier) => self.heartbeat(item, earlier),
            MeshTimer::Overdue(transfer) if transfer == item.state().transfers => {
                item.state().is_waiting = false;
                self.request(item);
            }
            MeshTimer::Overdue(_) => {}
        }
    }
}
