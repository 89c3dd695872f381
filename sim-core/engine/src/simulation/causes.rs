//! The breakdown of a delay: the chain of causes from a slot's start to an event at a node, in parts that add up to the nanosecond.
//!
//! The first copy of an item at a node was sent by a node whose own first copy was sent by another, back to
//! the producer. Each hop is cut at known instants: complete at the sender, forwarded, on the wire, off the
//! wire, at the downlink, at the host, complete. Nothing is estimated and nothing is left over.
//!
//! Definitions: serialisation is bytes over the uplink's own rate, or the rates it had during the transfer, and on the downlink the
//! extra time because it is slower; copies that wait for others queue, and copies that share the link with others lose time to
//! sharing; the round trips that a connection's windows and losses cost are congestion control, or propagation where connections have
//! none; a requested item waited for the protocol until its copy began, minus the node's downtime. If nodes forward an item chunk by
//! chunk, its path to a node is that of the chunk that completed it; reassembly counts as a check.

use crate::net::fabric::{Direct, Fabric, Ways};
use crate::net::items::{Arrival, ItemHandle};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::records::record::{Breakdown, Part};

/// How an item reached the nodes.
#[derive(Clone, Debug)]
pub struct Spread {
    /// By node: from the base instant to the complete first copy; `None` where it never came.
    pub arrived: Vec<Option<Breakdown>>,
    /// By node: hops from the producer.
    pub hops: Vec<u32>,
}

/// What happened at a node between receiving an item and forwarding it.
pub trait Holding {
    /// Adds the parts of the time for which `node` held the item.
    fn explain(&self, node: NodeId, from_ns: u64, until_ns: u64, breakdown: &mut Breakdown);
}

/// Holding an item is a check.
pub struct Checked;

impl Holding for Checked {
    fn explain(&self, _: NodeId, from_ns: u64, until_ns: u64, breakdown: &mut Breakdown) {
        breakdown.add(Part::ForwardCheck, until_ns - from_ns);
    }
}

/// Follows an item, whose first arrivals are `arrivals`, from its producer to every node.
/// `at_producer` is what came before publication.
pub fn follow(
    fabric: &Fabric,
    item: ItemHandle,
    arrivals: &[Arrival],
    producer: NodeId,
    at_producer: Breakdown,
    holding: &impl Holding,
) -> Spread {
    if let Some(ways) = fabric.ways(item) {
        return InParts { fabric, item, ways, arrivals }.follow(producer, at_producer);
    }
    let mut spread = Spread { arrived: vec![None; arrivals.len()], hops: vec![0; arrivals.len()] };
    spread.arrived[producer.index()] = Some(at_producer);
    let mut order: Vec<u32> = (0..arrivals.len() as u32).filter(|n| *n != producer.0).collect();
    order.retain(|n| arrivals[*n as usize].delivered_ns > 0);
    // A copy is complete after its sender's own: senders come before receivers.
    order.sort_unstable_by_key(|n| arrivals[*n as usize].delivered_ns);
    for node in order.into_iter().map(NodeId) {
        let arrival = &arrivals[node.index()];
        let from = arrival.from();
        let sender = &arrivals[from.index()];
        let mut breakdown = spread.arrived[from.index()].expect("the sender had the item first");
        // A node may answer a request before it forwards the item, or without ever doing so.
        let relayed_ns = match sender.forwarded_ns {
            0 => sender.delivered_ns,
            ns => ns.min(arrival.up_start_ns),
        };
        holding.explain(from, sender.delivered_ns, relayed_ns, &mut breakdown);
        add_hop(fabric, item, node, arrival, relayed_ns, &mut breakdown);
        spread.arrived[node.index()] = Some(breakdown);
        spread.hops[node.index()] = spread.hops[from.index()] + 1;
    }
    spread
}

/// Adds the hop of a copy to a node, from the moment its sender forwarded it.
fn add_hop(
    fabric: &Fabric,
    item: ItemHandle,
    node: NodeId,
    arrival: &Arrival,
    relayed_ns: u64,
    breakdown: &mut Breakdown,
) {
    let legs = fabric.legs(item, node, arrival);
    let mut down_ns = fabric.down_ns(arrival.from(), relayed_ns, legs.up_start_ns);
    let mut waited = Part::QueueUp;
    if arrival.pulled() {
        waited = Part::Protocol;
        down_ns = down_ns.max(fabric.down_ns(node, relayed_ns, legs.up_start_ns));
    }
    breakdown.add(Part::Offline, down_ns);
    breakdown.add(waited, legs.up_start_ns - relayed_ns - down_ns);
    breakdown.add(Part::SerialisationUp, legs.line_ns);
    breakdown.add(Part::Sharing, legs.shared_ns);
    let sent_ns = legs.up_start_ns + legs.line_ns + legs.shared_ns;
    // A latency that was too long to store hides when the last bit left.
    let is_controlled = fabric.transport().is_some() && arrival.latency_ns < u32::MAX;
    let congestion_ns = if is_controlled { legs.up_finish_ns.saturating_sub(sent_ns) } else { 0 };
    breakdown.add(Part::Congestion, congestion_ns);
    breakdown.add(Part::Propagation, arrival.arrive_ns - sent_ns - congestion_ns);
    breakdown.add(Part::QueueDown, legs.down_start_ns - arrival.arrive_ns);
    let host_ns = fabric.host_wait_ns(item, node, arrival);
    breakdown.add(Part::SerialisationDown, arrival.delivered_ns - legs.down_start_ns - host_ns);
    breakdown.add(Part::Host, host_ns);
}

/// An item whose parts nodes forward before they have the whole.
struct InParts<'a> {
    fabric: &'a Fabric,
    item: ItemHandle,
    ways: &'a Ways,
    arrivals: &'a [Arrival],
}

/// A part, or the whole, at a node.
type Place = (Option<u32>, u32);

impl InParts<'_> {
    fn follow(&self, producer: NodeId, at_producer: Breakdown) -> Spread {
        let nodes = self.arrivals.len();
        let mut spread = Spread { arrived: vec![None; nodes], hops: vec![0; nodes] };
        let by_part = self.by_part();
        // From the base instant until a node had a part or the whole, and the hops until then.
        let mut known: SortedMap<Place, (Breakdown, u32)> = SortedMap::new();
        let mut climb: Vec<(Place, &Arrival, u64)> = Vec::new();
        for node in (0..nodes as u32).filter(|node| self.arrivals[*node as usize].delivered_ns > 0) {
            if node == producer.0 {
                spread.arrived[producer.index()] = Some(at_producer);
                continue;
            }
            let mut place = (None, node);
            let (mut breakdown, mut hops) = loop {
                if let Some(cached) = known.get(&place) {
                    break *cached;
                }
                if place.1 == producer.0 {
                    break (at_producer, 0);
                }
                let part = place.0.or_else(|| self.ways.last(NodeId(place.1)));
                let arrival = part.and_then(|part| find(&by_part, self.ways, part, place.1));
                // Without a last part, it got the whole item at once from a node that had it.
                let part = part.filter(|_| arrival.is_some());
                let arrival = arrival.unwrap_or(&self.arrivals[place.1 as usize]);
                let from = arrival.from();
                let part = part.map(|part| self.ways.origin(part).unwrap_or(part));
                // A node that sent a part without having received it had reassembled the whole.
                let had = part.and_then(|part| find(&by_part, self.ways, part, from.0));
                let had = had.filter(|had| had.delivered_ns <= arrival.up_start_ns);
                // If it had neither, it answered a request with a part that it never forwarded, whose path is not stored.
                let has_whole = (1..=arrival.up_start_ns).contains(&self.arrivals[from.index()].delivered_ns);
                let from = if had.is_some() || has_whole { from } else { producer };
                let had_ns = had.unwrap_or(&self.arrivals[from.index()]).delivered_ns;
                climb.push((place, arrival, had_ns));
                place = (part.filter(|_| had.is_some()), from.0);
            };
            while let Some((place, arrival, had_ns)) = climb.pop() {
                add_hop(self.fabric, self.item, NodeId(place.1), arrival, had_ns, &mut breakdown);
                hops += 1;
                if place.0.is_none() {
                    let whole_ns = self.arrivals[place.1 as usize].delivered_ns;
                    breakdown.add(Part::ForwardCheck, whole_ns - arrival.delivered_ns);
                }
                known.insert(place, (breakdown, hops));
            }
            spread.arrived[node as usize] = Some(breakdown);
            spread.hops[node as usize] = hops;
        }
        spread
    }

    /// By part: the index of each node's arrival among the stored ones, if there are many.
    fn by_part(&self) -> Vec<Vec<u32>> {
        let index = |part: u32| {
            let arrivals = self.ways.of_part(part);
            if arrivals.len() < INDEXED_MIN {
                return Vec::new();
            }
            let mut index = vec![u32::MAX; self.arrivals.len()];
            (0..).zip(arrivals).for_each(|(place, (node, _))| index[*node as usize] = place);
            index
        };
        (0..self.ways.parts()).map(index).collect()
    }
}

/// Fewer arrivals than this are searched linearly.
const INDEXED_MIN: usize = 64;

fn find<'a>(by_part: &[Vec<u32>], ways: &'a Ways, part: u32, node: u32) -> Option<&'a Arrival> {
    let arrivals = ways.of_part(part);
    let place = match &by_part[part as usize][..] {
        [] => arrivals.iter().position(|(receiver, _)| *receiver == node)?,
        index => index[node as usize] as usize,
    };
    arrivals.get(place).map(|(_, arrival)| arrival)
}

/// Adds the parts of a direct message, from the moment it was handed to the uplink until it was complete.
/// From `down_start_ns` on, only the receiver's downlink delayed it.
pub fn add_direct(breakdown: &mut Breakdown, message: &Direct, down_start_ns: u64) {
    breakdown.add(Part::QueueUp, message.up_start_ns - message.enqueued_ns);
    let [line_ns, shared_ns] = message.sending_ns();
    breakdown.add(Part::SerialisationUp, line_ns);
    breakdown.add(Part::Sharing, shared_ns);
    breakdown.add(Part::Propagation, message.arrive_ns - message.up_start_ns - line_ns - shared_ns);
    breakdown.add(Part::QueueDown, down_start_ns - message.arrive_ns);
    breakdown.add(Part::SerialisationDown, message.delivered_ns - down_start_ns - message.host_ns);
    breakdown.add(Part::Host, message.host_ns);
}
