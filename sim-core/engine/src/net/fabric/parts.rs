//! Chunked items: how they are cut, which parts each node has, and the path of the last part needed.
//!
//! **Captures.** Parts are items of their own: a dissemination protocol sends them like any other. A node has the whole as
//! soon as it has enough parts ([`Rebuild`]) and has decoded them, one item after the other on a core of its own.
//!
//! **Leaves out.** The time for checking a part; that decoding takes a core from execution.
//!
//! **Parameters.** [`Cut`].
//!
//! Invariant: an item is never forgotten before its parts.

use super::{Arrival, Fabric, Item, ItemHandle};
use crate::kernel::event::{Event, Moment};
use crate::net::message::wire::PULL;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::time::SimTime;
use std::collections::BTreeMap;
use std::sync::Arc;

/// How an item is cut.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cut {
    /// Number of parts.
    pub count: u32,
    /// Size of each, bytes.
    pub part_bytes: u64,
    /// Which parts suffice for reassembly.
    pub rebuild: Rebuild,
    /// Time for decoding the parts, ns.
    pub decode_ns: u64,
    /// Whether nodes forward a part before they have the whole.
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
    /// A number of parts, by node.
    ByNode(Arc<[u32]>),
    /// The protocol decides ([`Dissemination::part`](crate::gossip::Dissemination::part)).
    Protocol,
}

/// The state of all chunked items.
#[derive(Clone, Default)]
pub(super) struct ChunkedItems {
    /// By slot.
    wholes: Vec<Option<Box<Whole>>>,
    /// By node: parts made there.
    made: Vec<u32>,
    /// By node: the parts in the queue of its downlink.
    queued: Vec<Vec<QueuedPart>>,
    /// By node: when it will have decoded all of which it has enough parts, ns.
    decoded_at_ns: Vec<u64>,
    landed: Option<Landed>,
}

/// The part whose arrival is being handled.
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
    parts: Vec<ItemHandle>,
    /// `[node * sets + set]`: parts received.
    there: Vec<u32>,
    /// By node: sets that can be rebuilt.
    rebuilt: Vec<u32>,
    /// Present if nodes forward parts before they have the whole, and its arrivals are tracked.
    ways: Option<Ways>,
}

/// The paths that the parts of an item took.
#[derive(Clone, Debug, Default)]
pub struct Ways {
    /// By part: arrivals at nodes that forwarded it or completed the item with it, in order.
    by_part: Vec<Vec<(u32, Arrival)>>,
    /// By part: the part from which a relay made it; empty where only the producer makes parts.
    origins: Vec<Option<u32>>,
    /// By node: the part that completed the item.
    last: Vec<Option<u32>>,
}

impl Ways {
    /// The part that completed the item at a node.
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

    /// The recorded arrivals of a part, in order.
    pub fn of_part(&self, part: u32) -> &[(u32, Arrival)] {
        &self.by_part[part as usize]
    }
}

/// A copy of a part that waits for a downlink.
#[derive(Clone, Copy, Debug)]
struct QueuedPart {
    /// The part's handle.
    item: u32,
    from: u32,
    /// When its last bit arrived.
    arrive_ns: u64,
}

/// Whether an entry of a downlink's queue is the part that leaves it with `event`. While one copy waits for the host, a later one
/// from the same sender may join that queue.
fn is_queued_as(event: &Event, part: &QueuedPart) -> bool {
    (part.item, part.from) == (event.payload, event.source.0) && part.arrive_ns <= event.time.0
}

impl ChunkedItems {
    /// A part is waiting for the downlink: its last bit came with `event`.
    #[inline(never)]
    pub fn queue(&mut self, event: &Event) {
        let node = event.destination().index();
        if self.queued.len() <= node {
            self.queued.resize(node + 1, Vec::new());
        }
        self.queued[node].push(QueuedPart {
            item: event.payload,
            from: event.source.0,
            arrive_ns: event.time.0,
        });
    }

    /// The arrival time of the part that a pending delivery completes, ns; `None` if it is not a part.
    pub fn queued_since_ns(&self, event: &Event) -> Option<u64> {
        let queued = self.queued.get(event.destination().index())?;
        queued.iter().find(|part| is_queued_as(event, part)).map(|part| part.arrive_ns)
    }

    /// What was waiting for a node's downlink is lost.
    pub fn forget_queue(&mut self, node: NodeId) {
        if let Some(queued) = self.queued.get_mut(node.index()) {
            queued.clear();
        }
    }

    /// When a completed part's last bit arrived, ns. Call it once per copy.
    #[inline(never)]
    pub fn arrived_ns(&mut self, event: &Event) -> u64 {
        let Some(queued) = self.queued.get_mut(event.destination().index()) else { return event.time.0 };
        // Those before it are complete by now, or nearly so.
        queued
            .iter()
            .position(|part| is_queued_as(event, part))
            .map_or(event.time.0, |place| queued.remove(place).arrive_ns)
    }

    #[inline(always)]
    pub fn has_landed(&self) -> bool {
        self.landed.is_some()
    }

    fn whole(&self, slot: ItemHandle) -> Option<&Whole> {
        self.wholes.get(slot.index())?.as_deref()
    }

    fn whole_mut(&mut self, slot: ItemHandle) -> Option<&mut Whole> {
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
            + self.wholes.iter().flatten().map(|boxed| whole(boxed)).sum::<usize>()
    }
}

impl Fabric {
    /// Cuts an item that `node` has just made into parts, which the node then has and sends in place of the item.
    pub fn cut(&mut self, now: Moment, node: NodeId, slot: ItemHandle, cut: Cut) -> Vec<ItemHandle> {
        let nodes = self.node_count as usize;
        self.parts.made.resize(nodes, 0);
        let part = |number| self.create_part(now, node, slot, number, cut.part_bytes, cut.as_datagrams);
        let parts: Vec<ItemHandle> = (0..cut.count).map(part).collect();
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
        whole: ItemHandle,
        number: u32,
        bytes: u64,
        is_datagram: bool,
    ) -> ItemHandle {
        let &Item { kind, chain, content, topic, .. } = self.items.get(whole);
        let made = &mut self.parts.made[node.index()];
        *made += 1;
        // Chains number their own items in the lower half.
        let sequence = 1 << 31 | *made;
        let part = self.create_item(now, node, sequence, kind, chain, content, bytes, false);
        let item = self.items.get_mut(part);
        (item.topic, item.part_of, item.is_datagram) = (topic, Some((whole, number)), is_datagram);
        part
    }

    /// A node makes a further part of an item for some `receivers`: from the whole, or from the part with the number `origin`.
    /// The protocol decides when a node has enough of them.
    pub(crate) fn add_part(
        &mut self,
        now: Moment,
        node: NodeId,
        slot: ItemHandle,
        bytes: u64,
        origin: Option<u32>,
        receivers: u32,
    ) -> ItemHandle {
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
        let part = self.create_part(now, node, slot, number, bytes, false);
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

    /// The next node that has enough parts of an item takes this long to decode them.
    pub(crate) fn set_decode_ns(&mut self, slot: ItemHandle, decode_ns: u64) {
        self.parts.whole_mut(slot).into_iter().for_each(|whole| whole.decode_ns = decode_ns);
    }

    /// The part that has just landed at a node brought it nothing new.
    pub(crate) fn count_as_duplicate(&mut self, node: NodeId) {
        self.books.total_mut(node.index()).first_arrivals -= 1;
    }

    /// Sets the size of a new part.
    pub fn resize(&mut self, part: ItemHandle, bytes: u64) {
        let rates = &self.rates;
        self.items.resize(part, bytes, |class| rates[class].transfer_ns(bytes));
    }

    /// The parts of an item, in their order; some may be forgotten. None where it travels as a whole.
    pub fn parts_of(&self, slot: ItemHandle) -> &[ItemHandle] {
        self.parts.whole(slot).filter(|_| self.item(slot).parts > 0).map_or(&[], |whole| &whole.parts)
    }

    /// Whether a part has to stay although it `is_old`. A node that completes a compact block sends its first part, even if all others
    /// have that already, so such parts are forgotten together.
    pub(super) fn is_still_sent(&self, part: ItemHandle, is_old: &dyn Fn(ItemHandle) -> bool) -> bool {
        let Some((slot, _)) = self.item(part).part_of else { return false };
        let whole = self.parts.whole(slot).filter(|whole| matches!(whole.rebuild, Rebuild::Protocol));
        whole.is_some_and(|whole| {
            self.item(slot).in_flight > 0 || !whole.parts.iter().all(|sibling| is_old(*sibling))
        })
    }

    /// The paths of an item's parts, as far as they explain its arrivals.
    pub fn ways(&self, slot: ItemHandle) -> Option<&Ways> {
        self.parts.whole(slot)?.ways.as_ref()
    }

    /// Parts of an item that a node has received; the maker of the item has none.
    pub fn parts_there(&self, node: NodeId, slot: ItemHandle) -> u32 {
        self.parts.whole(slot).map_or(0, |whole| {
            let sets = whole.there.len() / whole.rebuilt.len();
            whole.there[node.index() * sets..][..sets].iter().sum()
        })
    }

    /// The percentage of the needed parts that a node has of an item it lacks; 0 if the item is not chunked.
    pub fn percent_there(&self, node: NodeId, slot: ItemHandle) -> u8 {
        let needed = match self.parts.whole(slot).map(|whole| &whole.rebuild) {
            Some(Rebuild::Sets { sets, needed }) => sets * needed,
            Some(Rebuild::ByNode(needed)) => needed[node.index()],
            Some(Rebuild::Protocol) => 2,
            None => return 0,
        };
        (u64::from(self.parts_there(node, slot)) * 100 / u64::from(needed.max(1))).min(99) as u8
    }

    /// The node's sender of a tracked item, or of the last part that it needed.
    pub fn sender(&self, node: NodeId, slot: ItemHandle) -> Option<NodeId> {
        let last = self.ways(slot).and_then(|ways| {
            let arrivals = ways.of_part(ways.last(node)?);
            arrivals.iter().find(|(receiver, _)| *receiver == node.0).map(|(_, arrival)| arrival.from())
        });
        last.or_else(|| self.items.arrivals(slot).get(node.index()).map(Arrival::from))
    }

    /// By neighbour, the number of an item's parts that a node first received from it, and first delivered to it, as far as recorded.
    pub fn parts_with(&self, node: NodeId, slot: ItemHandle) -> BTreeMap<u32, [u32; 2]> {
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

    /// Copies of an item in flight, or of its parts.
    pub fn copies_under_way(&self, slot: ItemHandle) -> u32 {
        let parts = self.parts_of(slot).iter();
        let is_part = |part: &&Item, number: u32| part.part_of == Some((slot, number));
        let parts = parts
            .zip(0..)
            .filter_map(|(part, number)| self.items.live_item(*part).filter(|item| is_part(item, number)));
        self.item(slot).in_flight + parts.map(|part| part.in_flight).sum::<u32>()
    }

    /// How many parts of an item a node still needs, by set: the numbers of the set's parts, and how many.
    pub fn parts_lacking(&self, node: NodeId, slot: ItemHandle) -> Vec<(std::ops::Range<u32>, u32)> {
        let Some(whole) = self.parts.whole(slot) else { return Vec::new() };
        let Rebuild::Sets { sets, needed } = whole.rebuild else { return Vec::new() };
        let count = whole.parts.len() as u32 / sets;
        let there = &whole.there[(node.0 * sets) as usize..][..sets as usize];
        let lacking = there.iter().zip(0..).filter(|(there, _)| **there < needed);
        lacking.map(|(there, set)| (set * count..(set + 1) * count, needed - there)).collect()
    }

    /// The first copy of a part is complete at a node. Returns whether the item can now be reassembled.
    pub(crate) fn land(&mut self, event: &Event, part: ItemHandle) -> bool {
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

    /// Queues decoding work at a node. Returns the time until it is done, ns.
    pub(crate) fn decode(&mut self, now: Moment, node: NodeId, decode_ns: u64) -> u64 {
        self.parts.decoded_at_ns.resize(self.node_count as usize, 0);
        let done_ns = &mut self.parts.decoded_at_ns[node.index()];
        *done_ns = now.time.0.max(*done_ns) + decode_ns;
        *done_ns - now.time.0
    }

    /// Ends the handling of the part just received.
    pub(crate) fn landed(&mut self) {
        self.parts.landed = None;
    }

    /// Records the path of the part just received, which the node forwards or which completes the item.
    #[inline(never)]
    pub(super) fn note_way(&mut self, node: NodeId, part: ItemHandle) {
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
        self.note_host_wait(slot, node, landed.arrive_ns, self.host_ns);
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
        let pulled = event.aux() == PULL;
        let mut arrival = Arrival::at(arrive_ns, event.source, pulled);
        arrival.up_start_ns = departure.start_ns;
        arrival.line_ns = departure.line_ns;
        arrival.shared_ns = departure.shared_ns;
        arrival.latency_ns = u32::try_from(arrive_ns - departure.finish_ns).unwrap_or(u32::MAX);
        arrival.delivered_ns = event.time.0;
        arrival.down_start_ns = self.down_start_ns(&arrived, arrive_ns, event.time.0 - self.host_ns);
        arrival
    }

    /// Notes that the part just received completes the item. Returns the decoding time, ns.
    pub(crate) fn note_last_part(&mut self, node: NodeId, part: ItemHandle) -> u64 {
        self.note_way(node, part);
        let Some((slot, number)) = self.items.get(part).part_of else { return 0 };
        if let Some(landed) = self.parts.landed {
            let mut arrival = self.arrival_of(&landed);
            arrival.delivered_ns = 0;
            self.note_host_wait(slot, node, landed.arrive_ns, self.host_ns);
            if self.ways(slot).is_some() {
                // Nodes may complete each other's items, so the producer counts as the sender; `ways` has the details.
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

    /// Gives a node an item that it has reassembled. False if it already had it.
    pub(crate) fn put_together(&mut self, now: Moment, node: NodeId, slot: ItemHandle) -> bool {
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

    /// Forgets a part or a chunked item.
    pub(super) fn forget_part(&mut self, slot: ItemHandle) {
        if let Some((whole, _)) = self.items.get(slot).part_of {
            self.items.get_mut(whole).parts -= 1;
        } else if let Some(whole) = self.parts.wholes.get_mut(slot.index()) {
            *whole = None;
        }
    }
}
