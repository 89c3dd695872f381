//! Nodes that were down fetch what they missed.
//!
//! **Captures.** A node that receives a block whose parent it does not have asks the sender for the missing ancestors.
//! The request lists the blocks that it has since its last final one. The answer is the blocks themselves, oldest first
//! and at most [`BLOCKS_PER_ANSWER`], each a message over both nodes' links. A later payload comes with its block if the
//! chain builds on it. A sender that only relayed the block may lack ancestors too: it says so, and the node asks the
//! block's proposer. A node starts at most one such exchange per slot. It executes what it gets in order and then votes
//! again. A node that returns listens for a slot before it proposes or votes, and does neither while it is behind; its
//! missed votes count as due. In a run without outages nothing is lost, so none of this happens.
//!
//! **Leaves out.** Snapshots, several sources at once, votes of the past (a later block's quorum makes them
//! final), peers that answer wrongly. What was being executed or built when a node failed is begun anew or
//! lost; what an aggregator had collected is lost.
//!
//! **Parameters.** [`BLOCKS_PER_ANSWER`], [`ROOT_BYTES`]. **Source.** Ethereum consensus specification, p2p
//! interface: `BeaconBlocksByRoot`, `MAX_REQUEST_BLOCKS_DENEB` = 128; 32-byte roots. The list of known blocks is
//! Bitcoin's block locator, written out.

use super::Chain;
use super::payload::{PAYLOAD, block_of};
use crate::chain::tree::BlockIx;
use crate::consensus::{Consensus, Host, timers};
use crate::gossip::Dissemination;
use crate::kernel::event::{Event, Moment};
use crate::kernel::ids::NodeId;
use crate::net::fabric::Fabric;
use crate::net::message::{CONTROL_BYTES, MessageKind};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// Most blocks in one answer.
pub const BLOCKS_PER_ANSWER: usize = 128;
/// A block named in a request, bytes.
pub const ROOT_BYTES: u64 = 32;
/// A node counts as behind while a block of so many slots back still waits for its parent.
const BEHIND_SLOTS: u32 = 8;

/// Requests and repairs under way.
#[derive(Clone, Debug, Default)]
pub(super) struct Repair {
    requests: Vec<Request>,
    /// When each node last asked, ns.
    asked_ns: BTreeMap<NodeId, u64>,
    /// Blocks that nodes have fetched and not yet executed, and whether a later payload came with them.
    fetched: BTreeMap<(BlockIx, NodeId), bool>,
    /// Closed blocks that nodes executed all the same, and when, ns.
    supplied: Vec<(BlockIx, NodeId, u64)>,
    /// Executions that an outage cut off.
    interrupted: BTreeSet<(NodeId, BlockIx)>,
}

/// A request for ancestors.
#[derive(Clone, Debug)]
struct Request {
    node: NodeId,
    /// The block whose ancestors are wanted.
    of: BlockIx,
    /// The ancestors that it lacks, newest first, and whether a later payload must come with each. The peer works them
    /// out from the listed blocks.
    wanted: Vec<(BlockIx, bool)>,
}

impl Chain {
    /// A node came back and still listens, or has blocks it cannot place.
    pub(in crate::consensus) fn is_behind(&self, node: NodeId, now: Moment) -> bool {
        let state = &self.nodes[node.index()];
        if state.quiet_until_ns == 0 {
            return false;
        }
        let slot = self.slot_at(now);
        // A block that finality has passed lies on a dead fork.
        let oldest = slot.saturating_sub(BEHIND_SLOTS).max(self.ledger.id(state.root).slot + 1);
        let recent = |ix: &BlockIx| self.ledger.id(*ix).slot >= oldest;
        now.time.0 < state.quiet_until_ns || state.waiting.iter().any(recent)
    }

    /// Counts votes that were due in some slots and were not cast.
    pub(in crate::consensus) fn miss_votes(&mut self, node: NodeId, slots: RangeInclusive<u32>) {
        let first = self.first_measured_slot.max(self.nodes[node.index()].voted_slot + 1);
        let (from, to) = (first.max(*slots.start()), self.last_measured_slot.min(*slots.end()));
        if self.schedule.stake(node) > 0 && from <= to {
            self.duty[node.index()].due += u64::from(to - from + 1);
            self.nodes[node.index()].voted_slot = to;
        }
    }

    /// A node has `ix` but not its parent: unless it is on the way, ask the one `ix` came from.
    pub(super) fn miss<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        let Some(item) = self.ledger.get(ix).item else { return };
        let asked_ns = self.repair.asked_ns.get(&node).copied();
        let lately = asked_ns.is_some_and(|ns| now.time.0 < ns + self.plan.slot_ns);
        if let Some(from) = host.fabric.sender(node, item).filter(|_| !lately)
            && self.ask_for_ancestors(host, now, (node, from), ix)
        {
            self.repair.asked_ns.insert(node, now.time.0);
        }
    }

    /// Asks `peer` for the ancestors of `of` that `node` lacks; false if it lacks none.
    fn ask_for_ancestors<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        (node, peer): (NodeId, NodeId),
        of: BlockIx,
    ) -> bool {
        // A block may be final before its payload is there.
        let root = self.nodes[node.index()].root;
        let mut below = self.ledger.tree.ancestors(root);
        let root =
            below.find(|b| self.payloads.is_none() || self.ledger.is_verified(*b, node)).unwrap_or(root);
        // By slot and not by handle: handles follow the order of creation, which depends on the partitions.
        let is_newer = |b: &BlockIx| self.ledger.id(*b).slot > self.ledger.id(root).slot;
        let (mut wanted, mut built_on) = (Vec::new(), self.ledger.get(of).built_on);
        for ix in self.ledger.tree.ancestors(of).skip(1).take_while(is_newer) {
            let with_payload = ix == built_on && self.payloads.is_some();
            if ix == built_on {
                built_on = self.ledger.get(ix).built_on;
            }
            if !self.holds(host.fabric, node, (ix, with_payload)) {
                wanted.push((ix, with_payload));
            }
        }
        if wanted.is_empty() {
            return false;
        }
        let known = self.ledger.handles().filter(|b| is_newer(b) && self.has_block(host.fabric, node, *b));
        let bytes = CONTROL_BYTES + ROOT_BYTES * known.count() as u64;
        let number = self.repair.requests.len() as u32;
        self.repair.requests.push(Request { node, of, wanted });
        let round = u64::from(self.ledger.id(of).slot);
        host.fabric.send_direct(now, node, peer, MessageKind::Control, bytes, self.chain, number, round);
        true
    }

    /// The node holds the block, executed or not.
    fn has_block(&self, fabric: &Fabric, node: NodeId, ix: BlockIx) -> bool {
        self.ledger.is_accepted(ix, node)
            || self.ledger.get(ix).item.is_some_and(|item| fabric.has(node, item))
            || self.is_fetched(ix, node)
            || self.nodes[node.index()].waiting.contains(&ix)
    }

    /// The node holds the block's later payload, executed or not.
    fn has_payload(&self, fabric: &Fabric, node: NodeId, ix: BlockIx) -> bool {
        let item = self.ledger.get(ix).payload.and_then(|payload| payload.item);
        self.ledger.is_verified(ix, node)
            || item.is_some_and(|item| fabric.has(node, item))
            || self.repair.fetched.get(&(ix, node)) == Some(&true)
            || self.payloads.as_ref().is_some_and(|payloads| payloads.is_waiting(node, ix))
    }

    fn holds(&self, fabric: &Fabric, node: NodeId, (ix, with_payload): (BlockIx, bool)) -> bool {
        self.has_block(fabric, node, ix) && (!with_payload || self.has_payload(fabric, node, ix))
    }

    /// A request for ancestors reached a peer, which sends those it has. If it lacks some, it returns the request, and
    /// the node that asked turns to the proposer.
    pub fn on_request<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        let Request { node: to, of, wanted } = self.repair.requests[number as usize].clone();
        let proposer = NodeId(self.ledger.id(of).proposer);
        if node == to {
            self.ask_for_ancestors(host, now, (node, proposer), of);
            return;
        }
        let (held, lacking): (Vec<_>, Vec<_>) =
            wanted.into_iter().rev().partition(|wanted| self.holds(host.fabric, node, *wanted));
        for (ix, with_payload) in held.into_iter().take(BLOCKS_PER_ANSWER) {
            let bare = self.payloads.as_ref().filter(|_| !with_payload);
            let bytes = bare.map_or(self.ledger.get(ix).block.size_bytes, |own| own.plan.block_bytes);
            let content = if with_payload { ix.0 | PAYLOAD } else { ix.0 };
            let round = u64::from(self.ledger.id(ix).slot);
            host.fabric.send_direct(now, node, to, MessageKind::Block, bytes, self.chain, content, round);
        }
        if !lacking.is_empty() && node != proposer {
            let (kind, round) = (MessageKind::Control, u64::from(self.ledger.id(of).slot));
            host.fabric.send_direct(now, node, to, kind, CONTROL_BYTES, self.chain, number, round);
        }
    }

    /// A block that was asked for is complete at a node, with its payload if that was revealed, in the direct message
    /// `message`.
    pub fn on_fetched<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
        message: u32,
    ) {
        let is_revealed = self.ledger.get(ix).payload.is_some_and(|payload| payload.published_ns > 0);
        self.on_answer(host, now, node, if is_revealed { ix.0 | PAYLOAD } else { ix.0 }, message);
    }

    /// The same; `content` is the block, marked with [`PAYLOAD`] if its payload comes with it.
    pub(super) fn on_answer<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        content: u32,
        message: u32,
    ) {
        let ix = block_of(content);
        let is_new_block = !self.has_block(host.fabric, node, ix);
        let is_new_payload = content & PAYLOAD != 0 && !self.has_payload(host.fabric, node, ix);
        if is_new_block || is_new_payload {
            *self.repair.fetched.entry((ix, node)).or_default() |= is_new_payload;
        }
        if is_new_block {
            if let Some(item) = self.ledger.get(ix).item {
                host.fabric.obtain(node, item, message);
            }
            self.on_block(host, now, node, ix);
        }
        if is_new_payload {
            if let Some(item) = self.ledger.get(ix).payload.and_then(|payload| payload.item) {
                host.fabric.obtain(node, item, message);
            }
            self.on_payload(host, now, node, ix);
        }
    }

    /// A node has executed a closed block.
    pub(super) fn supplied(&mut self, ix: BlockIx, node: NodeId, now_ns: u64) {
        if self.ledger.lacks(ix, node) {
            self.repair.supplied.push((ix, node, now_ns));
        }
        self.ledger.supply(ix, node);
    }

    /// Closed blocks that nodes executed all the same, and when, ns.
    pub fn executed_late(&self) -> &[(BlockIx, NodeId, u64)] {
        &self.repair.supplied
    }

    /// The node has executed a block it had fetched: others have it, so it is not passed on.
    pub(super) fn was_fetched(&mut self, ix: BlockIx, node: NodeId) -> bool {
        self.repair.fetched.remove(&(ix, node)).is_some()
    }

    /// The node has fetched the block and not yet executed it.
    pub(super) fn is_fetched(&self, ix: BlockIx, node: NodeId) -> bool {
        self.repair.fetched.contains_key(&(ix, node))
    }

    /// A block is closed although some nodes have not executed it.
    pub fn note_lacking(&mut self, ix: BlockIx, nodes: impl Iterator<Item = NodeId>) {
        for node in nodes {
            self.ledger.note_lacking(ix, node);
        }
    }

    /// A node goes down.
    pub fn fail(&mut self, node: NodeId) {
        self.nodes[node.index()].down = true;
        self.slots.on_failure(node);
    }

    /// A task of a node that went down will not be done.
    pub fn abandon(&mut self, node: NodeId, timer: u8, number: u32) {
        match timer {
            timers::VERIFIED => drop(self.repair.interrupted.insert((node, BlockIx(number)))),
            // A block that was being built is lost with its slot.
            _ => self.slots.on_abandoned(timer, number),
        }
    }

    /// A node is back: it executes what it has and listens.
    pub fn recover<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment, node: NodeId) {
        let state = &mut self.nodes[node.index()];
        state.down = false;
        state.quiet_until_ns = now.time.0 + self.plan.slot_ns;
        self.repair.asked_ns.remove(&node);
        let blocks = (node, BlockIx(0))..=(node, BlockIx(u32::MAX));
        let again: Vec<_> = self.repair.interrupted.range(blocks).copied().collect();
        for (node, ix) in again {
            self.repair.interrupted.remove(&(node, ix));
            self.execute(host, now, node, ix);
        }
        // Blobs that came while it was down are taken as given.
        for ix in self.nodes[node.index()].waiting.clone() {
            self.on_blobs(host, now, node, ix);
        }
        if let Some(users) = self.source.users_mut() {
            users.resume(node, now.time.0);
        }
    }

    /// Moves a periodic timer of a node that was down to its next turn at `now_ns` or later; `None` if there
    /// is none. `event` is what was pending when it failed.
    pub fn next_turn(&mut self, mut event: Event, now_ns: u64) -> Option<Event> {
        let attest = event.aux() == timers::ATTEST;
        let period_ns = if attest { self.plan.slot_ns } else { self.source.users_mut()?.bundle_ns() };
        let turns = now_ns.saturating_sub(event.time.0).div_ceil(period_ns);
        if attest && turns > 0 {
            let first = (event.time.0 / period_ns) as u32;
            self.miss_votes(event.destination(), first..=first + turns as u32 - 1);
        }
        event.time.0 += turns * period_ns;
        // Where slots follow no clock, the node's own slot tells when its users stop.
        let own_slot = self.protocol.as_ref().and_then(|protocol| protocol.slot(event.destination()));
        (own_slot.map_or(event.time.0 / self.plan.slot_ns, u64::from) <= u64::from(self.last_slot))
            .then_some(event)
    }
}
