//! Items that travel in parts: how they are cut, what of them is where, and which way the part came that was missing.
//!
//! **Captures.** Parts are items of their own: a dissemination protocol sends them like any other. A node has the whole as
//! soon as it has enough parts ([`Rebuild`]) and has put them together, one item after the other on a core of its own.
//!
//! **Leaves out.** The time for checking a part; that decoding takes a core from execution.
//!
//! **Parameters.** [`Cut`].
//!
//! Must never be true: that an item is forgotten before its parts.

use super::{Arrival, Fabric, Item, NodeId, Slot};
use crate::kernel::event::{Event, Moment};
use crate::kernel::time::SimTime;
use std::collections::BTreeMap;
use std::sync::Arc;

/// How an item is cut.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cut {
    /// Number of parts.
    pub count: u32,
    /// Size of each, bytes.
    pub part_bytes: u64,
    /// What is enough for the whole.
    pub rebuild: Rebuild,
    /// Time for putting the parts together, ns.
    pub decode_ns: u64,
    /// Nodes pass a part on before they have the whole.
    pub relayed: bool,
    /// Parts need no connection: their copies leave a node one after the other, and wait for no receiver.
    pub as_datagrams: bool,
}

/// Which parts are enough for a node to have the whole.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rebuild {
    /// As many as `needed` in each of `sets` equal runs of parts.
    Sets {
        /// Number of sets.
        sets: u32,
        /// Parts needed of each.
        needed: u32,
    },
    /// So many, by node.
    ByNode(Arc<[u32]>),
    /// The protocol says so ([`Dissemination::part`](crate::gossip::Dissemination::part)).
    Protocol,
}

/// All items in parts that are known.
#[derive(Clone, Default)]
pub(super) struct Parts {
    /// By slot.
    wholes: Vec<Option<Box<Whole>>>,
    /// By node: parts made there.
    made: Vec<u32>,
    /// By node: parts in the queue of its downlink: slot, sender, and when the last bit came, ns.
    queued: Vec<Vec<(u32, u32, u64)>>,
    /// By node: when it will have decoded all of which it has enough parts, ns.
    decoded_at_ns: Vec<u64>,
    landed: Option<Landed>,
}

/// The part whose arrival is being dealt with.
#[derive(Clone, Copy)]
struct Landed {
    event: Event,
    arrive_ns: u64,
    is_noted: bool,
}

#[derive(Clone)]
struct Whole {
    rebuild: Rebuild,
    decode_ns: u64,
    parts: Vec<Slot>,
    /// `[node * sets + set]`: parts that are there.
    there: Vec<u32>,
    /// By node: sets that can be rebuilt.
    rebuilt: Vec<u32>,
    /// Where nodes pass parts on before they have the whole, and its arrivals are kept.
    ways: Option<Ways>,
}

/// The ways on which the parts of an item came.
#[derive(Clone, Debug, Default)]
pub struct Ways {
    /// By part: arrivals at nodes that passed it on, or that had the whole with it, in their order.
    by_part: Vec<Vec<(u32, Arrival)>>,
    /// By part: the part from which a relay made it; empty where only the producer makes parts.
    origins: Vec<Option<u32>>,
    /// By node: the part with which it had the whole.
    last: Vec<Option<u32>>,
}

impl Ways {
    /// The part with which a node had the whole.
    pub fn last(&self, node: NodeId) -> Option<u32> {
        self.last[node.index()]
    }

    /// The part from which a relay made this one.
    pub(crate) fn origin(&self, part: u32) -> Option<u32> {
        self.origins.get(part as usize).copied().flatten()
    }

    /// Number of parts.
    pub fn parts(&self) -> u32 {
        self.by_part.len() as u32
    }

    /// Arrivals of a part where that mattered, in their order.
    pub fn of_part(&self, part: u32) -> &[(u32, Arrival)] {
        &self.by_part[part as usize]
    }
}

/// Whether an entry of a downlink's queue is the part that leaves it with `event`. While one copy waits for the host, a later one
/// from the same sender may join that queue.
fn is_queued_as(event: &Event, (slot, from, arrive_ns): &(u32, u32, u64)) -> bool {
    (*slot, *from) == (event.payload, event.source.0) && *arrive_ns <= event.time.0
}

impl Parts {
    /// A part is waiting for the downlink: its last bit came with `event`.
    #[inline(never)]
    pub fn queue(&mut self, event: &Event) {
        let node = event.destination().index();
        if self.queued.len() <= node {
            self.queued.resize(node + 1, Vec::new());
        }
        self.queued[node].push((event.payload, event.source.0, event.time.0));
    }

    /// When the last bit came of the part that a pending delivery completes, ns; `None` if it is no part.
    pub fn queued_since_ns(&self, event: &Event) -> Option<u64> {
        let queued = self.queued.get(event.destination().index())?;
        queued.iter().find(|own| is_queued_as(event, own)).map(|(.., arrive_ns)| *arrive_ns)
    }

    /// What was waiting for a node's downlink is lost.
    pub fn forget_queue(&mut self, node: NodeId) {
        if let Some(queued) = self.queued.get_mut(node.index()) {
            queued.clear();
        }
    }

    /// A part is complete: when its last bit had come, ns. Once for every copy.
    #[inline(never)]
    pub fn arrived_ns(&mut self, event: &Event) -> u64 {
        let Some(queued) = self.queued.get_mut(event.destination().index()) else { return event.time.0 };
        // Those before it are complete by now, or nearly so.
        queued
            .iter()
            .position(|own| is_queued_as(event, own))
            .map_or(event.time.0, |place| queued.remove(place).2)
    }

    #[inline(always)]
    pub fn has_landed(&self) -> bool {
        self.landed.is_some()
    }

    fn whole(&self, slot: Slot) -> Option<&Whole> {
        self.wholes.get(slot.index())?.as_deref()
    }

    fn whole_mut(&mut self, slot: Slot) -> Option<&mut Whole> {
        self.wholes.get_mut(slot.index())?.as_deref_mut()
    }

    pub fn heap_bytes(&self) -> usize {
        let whole = |whole: &Whole| {
            let ways = whole.ways.iter().flat_map(|ways| &ways.by_part);
            let ways: usize = ways.map(|way| way.capacity() * size_of::<(u32, Arrival)>()).sum();
            ways + (whole.parts.capacity() + whole.there.capacity() + whole.rebuilt.capacity()) * 4
        };
        let queued: usize = self.queued.iter().map(|queued| queued.capacity() * 16).sum();
        queued
            + self.decoded_at_ns.capacity() * 8
            + self.made.capacity() * 4
            + self.wholes.iter().flatten().map(|own| whole(own)).sum::<usize>()
    }
}

impl Fabric {
    /// Cuts an item that `node` has just made into parts, which exist there from now on. They are what is sent from now on.
    pub fn cut(&mut self, now: Moment, node: NodeId, slot: Slot, cut: Cut) -> Vec<Slot> {
        let nodes = self.node_count as usize;
        self.parts.made.resize(nodes, 0);
        let part = |number| self.create_part(now, node, (slot, number), cut.part_bytes, cut.as_datagrams);
        let parts: Vec<Slot> = (0..cut.count).map(part).collect();
        self.items.get_mut(slot).parts = cut.count;
        let sets = match cut.rebuild {
            Rebuild::Sets { sets, .. } => sets as usize,
            Rebuild::ByNode(_) | Rebuild::Protocol => 1,
        };
        let ways = (cut.relayed && self.items.is_tracked(slot)).then(|| Ways {
            by_part: vec![Vec::new(); cut.count as usize],
            origins: Vec::new(),
            last: vec![None; nodes],
        });
        let Cut { rebuild, decode_ns, .. } = cut;
        let (there, rebuilt) = (vec![0; nodes * sets], vec![0; nodes]);
        let whole = Whole { rebuild, decode_ns, parts: parts.clone(), there, rebuilt, ways };
        if self.parts.wholes.len() <= slot.index() {
            self.parts.wholes.resize(slot.index() + 1, None);
        }
        self.parts.wholes[slot.index()] = Some(Box::new(whole));
        self.note_forwarded(node, slot, now);
        parts
    }

    fn create_part(
        &mut self,
        now: Moment,
        node: NodeId,
        of: (Slot, u32),
        bytes: u64,
        is_datagram: bool,
    ) -> Slot {
        let &Item { kind, chain, content, topic, .. } = self.items.get(of.0);
        let made = &mut self.parts.made[node.index()];
        *made += 1;
        // Chains count their own items from below.
        let sequence = 1 << 31 | *made;
        let part = self.create_item(now, node, sequence, kind, chain, content, bytes, false);
        let item = self.items.get_mut(part);
        (item.topic, item.part_of, item.is_datagram) = (topic, Some(of), is_datagram);
        part
    }

    /// A node makes a further part of an item for some `receivers`: from the whole, or from the part with the number `origin`.
    /// The protocol says when a node has enough of them.
    pub(crate) fn add_part(
        &mut self,
        now: Moment,
        node: NodeId,
        slot: Slot,
        bytes: u64,
        (origin, receivers): (Option<u32>, u32),
    ) -> Slot {
        if self.parts.whole(slot).is_none() {
            let needed = self.item(slot).bytes.div_ceil(bytes).clamp(1, u32::MAX.into()) as u32;
            let rebuild = Rebuild::Sets { sets: 1, needed };
            self.cut(
                now,
                node,
                slot,
                Cut {
                    count: 0,
                    part_bytes: bytes,
                    rebuild,
                    decode_ns: 0,
                    relayed: true,
                    as_datagrams: false,
                },
            );
        }
        let number = self.parts.whole(slot).map_or(0, |whole| whole.parts.len() as u32);
        let part = self.create_part(now, node, (slot, number), bytes, false);
        self.items.get_mut(part).audience = receivers + 1;
        self.items.get_mut(slot).parts += 1;
        let whole = self.parts.whole_mut(slot).expect("the item is cut");
        whole.parts.push(part);
        if let Some(ways) = &mut whole.ways {
            ways.by_part.push(Vec::new());
            ways.origins.push(origin);
        }
        part
    }

    /// The next node that has enough parts of an item takes this long to put them together.
    pub(crate) fn set_decode_ns(&mut self, slot: Slot, decode_ns: u64) {
        self.parts.whole_mut(slot).into_iter().for_each(|whole| whole.decode_ns = decode_ns);
    }

    /// The part that has just landed at a node brought it nothing new.
    pub(crate) fn count_as_duplicate(&mut self, node: NodeId) {
        self.books.total_mut(node.index()).first_arrivals -= 1;
    }

    /// A new part has another size than the others.
    pub fn resize(&mut self, part: Slot, bytes: u64) {
        let rates = &self.rates;
        self.items.resize(part, bytes, |class| rates[class].transfer_ns(bytes));
    }

    /// The parts of an item, in their order; some may be forgotten. None where it travels as a whole.
    pub fn parts_of(&self, slot: Slot) -> &[Slot] {
        self.parts.whole(slot).filter(|_| self.item(slot).parts > 0).map_or(&[], |whole| &whole.parts)
    }

    /// Whether a part has to stay although it `is_old`. A node that completes a compact block sends its first part, even if all others
    /// have that already, so such parts are forgotten together.
    pub(super) fn is_still_sent(&self, part: Slot, is_old: &dyn Fn(Slot) -> bool) -> bool {
        let Some((slot, _)) = self.item(part).part_of else { return false };
        let whole = self.parts.whole(slot).filter(|whole| matches!(whole.rebuild, Rebuild::Protocol));
        whole
            .is_some_and(|whole| self.item(slot).in_flight > 0 || !whole.parts.iter().all(|own| is_old(*own)))
    }

    /// Ways on which the parts of an item came, where they matter for its own.
    pub fn ways(&self, slot: Slot) -> Option<&Ways> {
        self.parts.whole(slot)?.ways.as_ref()
    }

    /// Parts of an item that a node has received; the maker of the item has none.
    pub fn parts_there(&self, node: NodeId, slot: Slot) -> u32 {
        self.parts.whole(slot).map_or(0, |whole| {
            let sets = whole.there.len() / whole.rebuilt.len();
            whole.there[node.index() * sets..][..sets].iter().sum()
        })
    }

    /// How much of an item that it does not have is at a node, of what it needs, per cent; 0 where it travels as a whole.
    pub fn percent_there(&self, node: NodeId, slot: Slot) -> u8 {
        let needed = match self.parts.whole(slot).map(|whole| &whole.rebuild) {
            Some(Rebuild::Sets { sets, needed }) => sets * needed,
            Some(Rebuild::ByNode(needed)) => needed[node.index()],
            Some(Rebuild::Protocol) => 2,
            None => return 0,
        };
        (u64::from(self.parts_there(node, slot)) * 100 / u64::from(needed.max(1))).min(99) as u8
    }

    /// Who sent a node an item of which arrivals are kept; of one in parts, the last that it needed.
    pub fn sender(&self, node: NodeId, slot: Slot) -> Option<NodeId> {
        let last = self.ways(slot).and_then(|ways| {
            let arrivals = ways.of_part(ways.last(node)?);
            arrivals.iter().find(|(own, _)| *own == node.0).map(|(_, arrival)| arrival.from())
        });
        last.or_else(|| self.items.arrivals(slot).get(node.index()).map(Arrival::from))
    }

    /// Parts of an item by the neighbours from which a node had them first, and to which it was first to bring them, as far
    /// as that is kept: those that came, and those that went.
    pub fn parts_with(&self, node: NodeId, slot: Slot) -> BTreeMap<u32, [u32; 2]> {
        let mut with: BTreeMap<u32, [u32; 2]> = BTreeMap::new();
        for (to, arrival) in self.ways(slot).iter().flat_map(|ways| ways.by_part.iter().flatten()) {
            if *to == node.0 {
                with.entry(arrival.from().0).or_default()[0] += 1;
            } else if arrival.from() == node {
                with.entry(*to).or_default()[1] += 1;
            }
        }
        with
    }

    /// Copies of an item under way, or of its parts.
    pub fn copies_under_way(&self, slot: Slot) -> u32 {
        let parts = self.parts_of(slot).iter();
        let is_part = |part: &&Item, number: u32| part.part_of == Some((slot, number));
        let parts = parts
            .zip(0..)
            .filter_map(|(part, number)| self.items.live_item(*part).filter(|own| is_part(own, number)));
        self.item(slot).in_flight + parts.map(|part| part.in_flight).sum::<u32>()
    }

    /// How many parts of an item a node still needs, by set: the numbers of the set's parts, and how many.
    pub fn parts_lacking(&self, node: NodeId, slot: Slot) -> Vec<(std::ops::Range<u32>, u32)> {
        let Some(whole) = self.parts.whole(slot) else { return Vec::new() };
        let Rebuild::Sets { sets, needed } = whole.rebuild else { return Vec::new() };
        let count = whole.parts.len() as u32 / sets;
        let there = &whole.there[(node.0 * sets) as usize..][..sets as usize];
        let lacking = there.iter().zip(0..).filter(|(there, _)| **there < needed);
        lacking.map(|(there, set)| (set * count..(set + 1) * count, needed - there)).collect()
    }

    /// The first copy of a part is complete at a node. True: it can be put together with this one.
    pub(crate) fn land(&mut self, event: &Event, part: Slot) -> bool {
        let past_downlink = event.moved(event.class(), Moment::at(SimTime(event.time.0 - self.host_ns)));
        let arrive_ns = self.parts.arrived_ns(&past_downlink);
        let Some((slot, number)) = self.items.get(part).part_of else { return false };
        if self.items.is_tracked(slot) {
            self.parts.landed = Some(Landed { event: *event, arrive_ns, is_noted: false });
        }
        let node = event.destination().index();
        let Some(whole) = self.parts.whole_mut(slot) else { return false };
        let (sets, set, needed) = match &whole.rebuild {
            Rebuild::Sets { sets, needed } => {
                (*sets as usize, (number / (whole.parts.len() as u32 / sets)) as usize, *needed)
            }
            Rebuild::ByNode(needed) => (1, 0, needed[node]),
            Rebuild::Protocol => (1, 0, u32::MAX),
        };
        let there = &mut whole.there[node * sets + set];
        *there += 1;
        if *there != needed {
            return false;
        }
        whole.rebuilt[node] += 1;
        whole.rebuilt[node] == sets as u32
    }

    /// Gives a node work of decoding. Returns how long from now it is done, ns.
    pub(crate) fn decode(&mut self, now: Moment, node: NodeId, decode_ns: u64) -> u64 {
        self.parts.decoded_at_ns.resize(self.node_count as usize, 0);
        let done_ns = &mut self.parts.decoded_at_ns[node.index()];
        *done_ns = now.time.0.max(*done_ns) + decode_ns;
        *done_ns - now.time.0
    }

    /// The part that has landed has been dealt with.
    pub(crate) fn landed(&mut self) {
        self.parts.landed = None;
    }

    /// A node passes on the part that has just landed there, or has the whole with it: its way matters.
    #[inline(never)]
    pub(super) fn note_way(&mut self, node: NodeId, part: Slot) {
        let Some(landed) = self.parts.landed.filter(|landed| !landed.is_noted) else { return };
        if landed.event.destination() != node || landed.event.payload != part.0 {
            return;
        }
        let Some((slot, number)) = self.items.get(part).part_of else { return };
        if self.parts.whole(slot).is_none_or(|whole| whole.ways.is_none()) {
            return;
        }
        let mut arrival = self.arrival_of(&landed);
        arrival.forwarded_ns = landed.event.time.0;
        self.note_host_wait((slot, node), landed.arrive_ns, self.host_ns);
        if let Some(ways) = self.parts.whole_mut(slot).and_then(|whole| whole.ways.as_mut()) {
            ways.by_part[number as usize].push((node.0, arrival));
        }
        if let Some(landed) = &mut self.parts.landed {
            landed.is_noted = true;
        }
    }

    fn arrival_of(&self, landed: &Landed) -> Arrival {
        let Landed { event, arrive_ns, .. } = *landed;
        let arrived = event.moved(event.class(), Moment::at(SimTime(arrive_ns)));
        let departure = self.departure(&arrived);
        let pulled = event.aux() == crate::net::message::wire::PULL;
        let mut arrival = Arrival::at(arrive_ns, event.source, pulled);
        arrival.up_start_ns = departure.start_ns;
        arrival.line_ns = departure.line_ns;
        arrival.shared_ns = departure.shared_ns;
        arrival.latency_ns = u32::try_from(arrive_ns - departure.finish_ns).unwrap_or(u32::MAX);
        arrival.delivered_ns = event.time.0;
        arrival.down_start_ns = self.down_start_ns(&arrived, arrive_ns, event.time.0 - self.host_ns);
        arrival
    }

    /// With the part that has just landed a node has enough: how long putting them together takes, ns.
    pub(crate) fn note_last_part(&mut self, node: NodeId, part: Slot) -> u64 {
        self.note_way(node, part);
        let Some((slot, number)) = self.items.get(part).part_of else { return 0 };
        if let Some(landed) = self.parts.landed {
            let mut arrival = self.arrival_of(&landed);
            arrival.delivered_ns = 0;
            self.note_host_wait((slot, node), landed.arrive_ns, self.host_ns);
            if self.ways(slot).is_some() {
                // Nodes that complete each other's items are nobody's senders: the ways tell more.
                arrival = arrival.sent_by(NodeId(self.item(slot).id.producer));
            }
            self.items.note_arrival(slot, node.index(), arrival);
        }
        let Some(whole) = self.parts.whole_mut(slot) else { return 0 };
        if let Some(ways) = &mut whole.ways {
            ways.last[node.index()] = Some(number);
        }
        whole.decode_ns
    }

    /// A node has put an item together: it has it from now on, like any other. False if it had it.
    pub(crate) fn put_together(&mut self, now: Moment, node: NodeId, slot: Slot) -> bool {
        if !self.mark_seen(node, slot) {
            return false;
        }
        let item = self.items.get_mut(slot);
        item.holders += 1;
        let id = item.id.to_bits();
        self.books.first_arrival(node.index());
        self.nodes[node.index()].copies += 1;
        self.witness(node, now.time.0 ^ id.rotate_left(32));
        self.items.note_whole(slot, node.index(), now.time.0);
        true
    }

    /// A part is forgotten, or an item that travelled in parts.
    pub(super) fn forget_part(&mut self, slot: Slot) {
        if let Some((whole, _)) = self.items.get(slot).part_of {
            self.items.get_mut(whole).parts -= 1;
        } else if let Some(whole) = self.parts.wholes.get_mut(slot.index()) {
            *whole = None;
        }
    }
}
