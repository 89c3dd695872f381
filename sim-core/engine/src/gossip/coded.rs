//! `Coded`: an item is cut into erasure-coded chunks, and each propagates over its own tree.
//!
//! **Captures.** The publisher makes more parts than are needed and sends each to a different node, its relay, which forwards it to all
//! the others at once, or to the first layer of a tree with a given fan-out. A node with enough parts of every set decodes the item. So
//! each uplink carries about `redundancy` times the item, however many nodes there are. Relays and tree positions are drawn uniformly
//! or by stake, separately for every part. A node that lacks parts some time after the first has arrived requests them from peers drawn
//! in the same way. A peer with the whole item answers, unless it has sent that node the part before and neither has been down since.
//!
//! Parts are datagrams: one that the network loses is not sent again, except on request.
//!
//! A small item must not depend on a few relays. Where it is one set with relays by stake, every relay's share is rounded up
//! to whole parts, as in RaptorCast, up to 256 parts in all. Otherwise it is cut into smaller parts: one per relay, up
//! to 64, or a full set of up to 32 data parts.
//!
//! **Leaves out.** The few per cent that some codes need beyond the item's size; parts that leave while the item is still being
//! made; signatures of parts, whose bytes `network.connections.headers` can count. In a tree with a fan-out, a node does not remember to
//! whom it forwarded a part. Where the item is one set and no packet is lost, there are no more parts than nodes, or 256: a relay's
//! packets travel together. Under loss, each is a part of its own, up to 4,096.
//!
//! **Parameters.** [`CodedPlan`]. **Source.** RaptorCast (Monad's documentation: two levels, parts by stake, redundancy 2.5, codes by
//! RFC 5053; monad-bft, `monad-raptorcast/src/packet/assigner.rs`: rounding up);
//! Turbine and Rotor (Solana: sets of 32 data and 32 code shreds, fan-out 200 or everybody; SIMD-0317, Alpenglow's
//! white paper).
//!
//! **Checked against.** Time and bytes by hand, in `tests/it/coded.rs`.

mod relays;

use super::Dissemination;
use crate::kernel::event::{Event, Moment};
use crate::net::fabric::{Cut, Fabric, Rebuild};
use crate::net::items::{Item, ItemHandle};
use crate::net::message::wire;
use relays::{Relays, Tree};
use sim_model::gossip::params::CodedPlan;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::SimDuration;

/// How long after publication parts can be requested, ns.
const KEPT_NS: u64 = 10_000_000_000;
/// The maximum parts of a single-set item, unless there are more other nodes.
const PARTS: u64 = 256;
/// The same limit when packets are lost individually.
const LOSSY_PARTS: u64 = 4_096;
/// A small item is cut for this many relays, if there are as many. With redundancy 2.5 and a random third of the nodes
/// down, fewer than one item in 100,000 is then lost; more parts would only cost events.
const RELAYS_MIN: u64 = 64;
/// A small item has this many data parts, if a set may have as many.
const SET_MIN: u64 = 32;
/// "Send me this part."
const REPAIR: u8 = wire::ITEM_CONTROL + 1;
/// No node: excludes no receiver.
const NOBODY: NodeId = NodeId(u32::MAX);

/// The protocol.
#[derive(Clone)]
pub struct Coded {
    plan: CodedPlan,
    relays: Relays,
    /// By slot of a part: its tree, until all its inner nodes have forwarded it.
    trees: Vec<Option<Box<Tree>>>,
    /// By slot of a part.
    sent: Vec<Sent>,
}

/// The receivers of a part so far.
#[derive(Clone, Default)]
struct Sent {
    relay: u32,
    /// Answers to repair requests, by sender and receiver: when they were queued, ns.
    repairs: SortedMap<[NodeId; 2], u64>,
}

impl Coded {
    /// The protocol with no items in flight.
    pub fn new(plan: CodedPlan, fabric: &Fabric) -> Self {
        let relays = Relays::new(fabric, plan.by_stake);
        Self { plan, relays, trees: Vec::new(), sent: Vec::new() }
    }

    /// Sends an item of a subnet to the node's peers there, uncoded.
    fn push(fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, except: NodeId) {
        if let Some(peers) = fabric.confined_peers(node, slot) {
            fabric.send_body(now, node, &peers, slot, except, false);
        }
    }

    /// The fan-out, unless a relay sends to all nodes.
    fn fan_out(&self, fabric: &Fabric) -> Option<u32> {
        Some(self.plan.fan_out).filter(|fan_out| (1..fabric.node_count() - 2).contains(fan_out))
    }

    /// Whether `peer` has a part from `node`, or will have it.
    fn has_sent(&self, fabric: &Fabric, [node, peer]: [NodeId; 2], part: ItemHandle) -> bool {
        let (sent, item) = (&self.sent[part.index()], fabric.item(part));
        let as_publisher = node.0 == item.id.producer && peer.0 == sent.relay;
        let as_relay = node.0 == sent.relay && self.fan_out(fabric).is_none() && fabric.has(node, part);
        let pushed_ns = (as_publisher || as_relay).then_some(item.published_ns);
        let since_ns = sent.repairs.get(&[node, peer]).copied().or(pushed_ns);
        since_ns.is_some_and(|ns| fabric.stayed_connected([node, peer], ns))
    }

    fn cut(&self, bytes: u64, others: u64, is_lossy: bool) -> Cut {
        let times = |value: u64| {
            (u128::from(value) * u128::from(self.plan.redundancy_ppm)).div_ceil(1_000_000) as u64
        };
        let decode_ns = (u128::from(bytes) * u128::from(self.plan.decode_ns_a_mb) / 1_000_000) as u64;
        let (sets, needed, count, part_bytes) = if self.plan.set == 0 {
            let coded = times(bytes);
            let (least, most) =
                if self.plan.by_stake { (1, others.max(PARTS)) } else { (others.min(RELAYS_MIN), others) };
            let count = coded
                .div_ceil(self.plan.part_bytes)
                .clamp(least, if is_lossy { most.max(LOSSY_PARTS) } else { most });
            // A single part is the item itself.
            let part_bytes = coded.div_ceil(count).clamp(1, bytes.max(1));
            (1, bytes.div_ceil(part_bytes).clamp(1, count), count, part_bytes)
        } else {
            let data = bytes.div_ceil(self.plan.part_bytes).max(SET_MIN.min(self.plan.set.into()));
            let sets = data.div_ceil(self.plan.set.into());
            let needed = data.div_ceil(sets);
            (sets, needed, sets * times(needed), bytes.div_ceil(sets * needed).max(1))
        };
        let rebuild = Rebuild::Sets { sets: sets as u32, needed: needed as u32 };
        Cut { count: count as u32, part_bytes, rebuild, decode_ns, relayed: true, as_datagrams: true }
    }
}

impl Dissemination for Coded {
    fn start(&mut self, _: &mut Fabric) {}

    fn publish(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        if fabric.item(slot).subnet.is_some() {
            return Self::push(fabric, now, node, slot, node);
        }
        // A node that derived the item locally need not send it: all nodes get its parts.
        if fabric.item(slot).parts > 0 || fabric.node_count() < 2 {
            return;
        }
        let mut cut =
            self.cut(fabric.item(slot).bytes, u64::from(fabric.node_count()) - 1, fabric.loses_packets());
        let sets = if let Rebuild::Sets { sets, .. } = cut.rebuild { sets } else { 1 };
        let id = fabric.item(slot).id.to_bits();
        let turn = draw(fabric.seed(), Purpose::GOSSIP, u64::from(node.0), id);
        let count = cut.count;
        // The relays of each set are spread over all nodes.
        let place = |number: u32| number % (count / sets) * sets + number / (count / sets);
        let mut relays: Vec<NodeId> =
            (0..count).map(|number| self.relays.at(node, turn, place(number), count)).collect();
        if self.plan.by_stake && self.plan.set == 0 {
            self.relays.round_up(node, &mut relays, PARTS as usize);
            cut.count = relays.len() as u32;
        }
        for (part, relay) in fabric.cut(now, node, slot, cut).into_iter().zip(relays) {
            let tree = Tree::new(fabric, &self.relays, node, relay, part, self.fan_out(fabric));
            if self.trees.len() <= part.index() {
                self.trees.resize(part.index() + 1, None);
                self.sent.resize(part.index() + 1, Sent::default());
            }
            self.sent[part.index()] = Sent { relay: relay.0, repairs: SortedMap::new() };
            self.trees[part.index()] = Some(Box::new(tree));
            fabric.send_body(now, node, &[relay.0], part, NOBODY, false);
        }
    }

    fn received(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, _: NodeId) {
        let Some((whole, _)) = fabric.item(slot).part_of.filter(|_| self.plan.repair_ns > 0) else { return };
        if fabric.parts_there(node, whole) == 1 {
            fabric.look_after(now, SimDuration(self.plan.repair_ns), node, whole);
        }
    }

    fn forward(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle, from: NodeId) {
        if fabric.item(slot).part_of.is_none() {
            return Self::push(fabric, now, node, slot, from);
        }
        let Some(tree) = &mut self.trees[slot.index()] else { return };
        if let Some(targets) = tree.children(node, fabric.node_count()) {
            let is_done = tree.is_done();
            fabric.send_body(now, node, &targets, slot, NOBODY, false);
            if is_done {
                self.trees[slot.index()] = None;
            }
        }
    }

    fn look_after(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) {
        let item = fabric.item(slot);
        let lacking = fabric.parts_lacking(node, slot);
        if fabric.has(node, slot) || lacking.is_empty() || now.time.0 > item.published_ns + KEPT_NS {
            return;
        }
        let random = draw(fabric.seed(), Purpose::GOSSIP, u64::from(node.0), item.id.to_bits() ^ now.time.0);
        let peer = self.relays.at(node, random, 0, 1);
        let parts = fabric.parts_of(slot).to_vec();
        for (set, lacks) in lacking {
            let is_wanted = |part: &&ItemHandle| {
                let known = fabric.items().live_item(**part).and_then(|item| item.part_of);
                known.is_some_and(|(whole, _)| whole == slot) && !fabric.has(node, **part)
            };
            let set = parts.get(set.start as usize..set.end as usize).unwrap_or_default();
            let wanted: Vec<ItemHandle> =
                set.iter().filter(is_wanted).take(lacks as usize).copied().collect();
            for part in wanted {
                fabric.send_item_control(now, node, peer, REPAIR, part);
            }
        }
        fabric.look_after(now, SimDuration(self.plan.repair_ns), node, slot);
    }

    fn control(&mut self, fabric: &mut Fabric, event: &Event) {
        let (node, part) = (event.destination(), ItemHandle(event.payload));
        let whole = fabric.item(part).part_of.map(|(whole, _)| whole);
        let ends = [node, event.source];
        if whole.is_some_and(|whole| fabric.has(node, whole)) && !self.has_sent(fabric, ends, part) {
            self.sent[part.index()].repairs.insert(ends, event.time.0);
            fabric.send_body(event.moment(), node, &[event.source.0], part, NOBODY, true);
        }
    }

    fn keeps(&self, now_ns: u64, _: ItemHandle, item: &Item) -> bool {
        item.part_of.is_some() && self.plan.repair_ns > 0 && now_ns < item.published_ns + KEPT_NS
    }
}
