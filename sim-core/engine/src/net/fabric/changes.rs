//! Link rates and latencies that change while messages are in flight.
//!
//! **Captures.** A change of a node's rates applies to its links at once. A message being sent keeps the bits already sent and sends
//! the rest at the new rate; queued messages follow without a gap, in order. A change of latencies applies to every message whose last
//! bit leaves its sender afterwards, at the same quantile of the distribution; those already sent arrive unchanged. Nodes with a
//! latency factor of their own get
//! further rows in the latency table, so that messages cost no more than before.
//!
//! **Leaves out.** Senders that notice and adapt.
//!
//! **Parameters.** Factors on the scenario's own rates and latencies, parts per million.
//!
//! Exactness: all that is left of a link's work is stretched by the ratio of the rates and rounded up, at most
//! 1 ns per change and message. Interventions are rare, so each scans every pending event; messages cost more
//! than before only until the transfers that span a change have arrived ([`super::history`]).

use super::history::Period;
use super::outgoing::{NEXT, Outgoing, spread, spread_of};
use super::splits::Splits;
use super::{Fabric, LinkRates};
use crate::kernel::event::{Event, Moment};
use crate::net::LatencyModel;
use crate::net::bodies::Paths;
use crate::net::items::{Arrival, ItemHandle};
use crate::net::message::{CONTROL_BYTES, Direct, class, wire};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::SimTime;
use sim_model::net::connections::ConnectionsPlan;
use sim_model::net::message::MessageKind;
use sim_model::net::params::Scope;
use std::sync::Arc;

/// When a first copy occupied the links on its path, ns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Legs {
    /// First bit off the sender.
    pub up_start_ns: u64,
    /// Last bit off the sender.
    pub up_finish_ns: u64,
    /// From then on only the receiver's link delayed it; its last bit may have arrived long before.
    pub down_start_ns: u64,
    /// The part of the time on the sender's link that it would have taken alone.
    pub line_ns: u64,
    /// The part of that time due to other messages.
    pub shared_ns: u64,
}

/// Rates by hardware class, before background traffic and headers are deducted.
pub(super) struct GrossRates {
    rates: Vec<LinkRates>,
    connections: ConnectionsPlan,
}

/// What interventions have done to the network.
#[derive(Clone)]
pub(super) struct NetworkChanges {
    /// Hardware class by node.
    hardware: Vec<u16>,
    /// Region by node.
    pub(super) regions: Vec<u16>,
    /// Rates by hardware class, as the scenario has them.
    base_rates: Vec<LinkRates>,
    gross: Option<Arc<GrossRates>>,
    base_latency: Arc<LatencyModel>,
    /// Factor on the rates by node, parts per million.
    factors: Vec<u64>,
    /// The factor on latencies that was last set for all nodes, and each node's, parts per million.
    latency_ppm: u64,
    latency_factors: Vec<u64>,
    /// Departure times of messages in flight that the current latencies do not explain, by sender and sequence number.
    left: SortedMap<(u32, u64), u64>,
    /// Outages by node: from, until (`u64::MAX`: not over), ns.
    pub(super) outages: SortedMap<u32, Vec<(u64, u64)>>,
    pub(super) splits: Splits,
    /// Bytes lost by kind.
    pub(super) lost: [u64; MessageKind::COUNT],
}

fn key(event: &Event) -> (u32, u64) {
    (event.source.0, event.sequence / NEXT)
}

impl NetworkChanges {
    pub(super) fn hardware(&self, node: NodeId) -> usize {
        self.hardware[node.index()] as usize
    }

    /// When a message left, where that was noted.
    pub(super) fn left_ns(&self, event: &Event) -> Option<u64> {
        self.left.get(&key(event)).copied()
    }

    fn scaled(&self, node: usize, factor_ppm: u64) -> LinkRates {
        let class = self.hardware[node] as usize;
        match &self.gross {
            // Background traffic is the same on a faster or slower link.
            Some(gross) => gross.rates[class].scaled(factor_ppm).left_by(&gross.connections),
            None => self.base_rates[class].scaled(factor_ppm),
        }
    }

    /// The latencies under the present factors, and each node's row in them.
    fn latencies(&self) -> (LatencyModel, Vec<u16>) {
        let mut zones: Vec<_> =
            (0..self.base_latency.regions() as u16).map(|region| (region, None)).collect();
        let mut further = SortedMap::new();
        let rows = self.regions.iter().zip(&self.latency_factors).map(|(&region, &factor_ppm)| {
            if factor_ppm == self.latency_ppm {
                return region;
            }
            *further.entry((region, factor_ppm)).or_insert_with(|| {
                zones.push((region, Some(factor_ppm)));
                u16::try_from(zones.len() - 1).expect("fewer than 65,536 pairs of a region and a factor")
            })
        });
        let rows = rows.collect();
        (self.base_latency.over_zones(&zones, self.latency_ppm), rows)
    }
}

impl LinkRates {
    /// Both rates times a factor, parts per million; at least 1 bit/s.
    pub fn scaled(&self, factor_ppm: u64) -> Self {
        let scaled = |bps: u64| {
            let bps = u128::from(bps) * u128::from(factor_ppm) / 1_000_000;
            u64::try_from(bps).unwrap_or(u64::MAX).max(1)
        };
        Self { up_bps: scaled(self.up_bps), down_bps: scaled(self.down_bps) }
    }

    /// What background traffic and headers leave of both rates.
    pub(crate) fn left_by(&self, connections: &ConnectionsPlan) -> Self {
        Self { up_bps: connections.left_of(self.up_bps), down_bps: connections.left_of(self.down_bps) }
    }
}

/// The time at `new_bps` for work that takes `left_ns` at `old_bps`, rounded up.
fn stretched(left_ns: u64, old_bps: u64, new_bps: u64) -> u64 {
    let ns = (u128::from(left_ns) * u128::from(old_bps)).div_ceil(u128::from(new_bps.max(1)));
    u64::try_from(ns).unwrap_or(u64::MAX)
}

/// A link whose rate changes, which shifts later times.
struct RateChange {
    at_ns: u64,
    old_bps: u64,
    new_bps: u64,
}

impl RateChange {
    fn takes(&self, left_ns: u64) -> u64 {
        stretched(left_ns, self.old_bps, self.new_bps)
    }

    fn moved(&self, ns: u64) -> u64 {
        if ns > self.at_ns { self.at_ns.saturating_add(self.takes(ns - self.at_ns)) } else { ns }
    }
}

impl Fabric {
    /// Records the rates before the overheads of `connections`, so that an intervention can scale the whole link.
    pub(crate) fn with_gross_rates(mut self, rates: Vec<LinkRates>, connections: ConnectionsPlan) -> Self {
        self.gross = (connections.background_bps > 0).then(|| Arc::new(GrossRates { rates, connections }));
        self
    }

    pub(super) fn take_changes(&mut self) -> Box<NetworkChanges> {
        self.changes.take().unwrap_or_else(|| {
            Box::new(NetworkChanges {
                hardware: self.nodes.iter().map(|n| n.class).collect(),
                regions: self.regions.clone(),
                latency_ppm: 1_000_000,
                latency_factors: vec![1_000_000; self.nodes.len()],
                base_rates: self.rates.clone(),
                gross: self.gross.clone(),
                base_latency: Arc::clone(&self.latency),
                factors: vec![1_000_000; self.nodes.len()],
                left: SortedMap::new(),
                outages: SortedMap::new(),
                splits: Splits::default(),
                lost: [0; MessageKind::COUNT],
            })
        })
    }

    /// Sets the rates of some nodes to the scenario's own times `factor_ppm`, from `at_ns` on. Everything
    /// before `at_ns` must have happened and nothing at it.
    pub fn change_rates(&mut self, at_ns: u64, scope: Scope, factor_ppm: u64) {
        let selected = self.select(scope);
        let mut changes = self.take_changes();
        let rate_changes = |node: usize| -> Option<[RateChange; 2]> {
            let (old, new) = (changes.scaled(node, changes.factors[node]), changes.scaled(node, factor_ppm));
            let change = |old_bps, new_bps| RateChange { at_ns, old_bps, new_bps };
            let both = [change(old.up_bps, new.up_bps), change(old.down_bps, new.down_bps)];
            (selected[node] && changes.factors[node] != factor_ppm).then_some(both)
        };
        let rate_changes: Vec<Option<[RateChange; 2]>> = (0..self.nodes.len()).map(rate_changes).collect();
        for (node, links) in rate_changes.iter().enumerate() {
            if let Some(links) = links {
                self.change_links(node, links);
                changes.factors[node] = factor_ppm;
            }
        }
        self.regroup(&changes);
        self.changes = Some(changes);
        let is_concerned = |event: &Event| match event.class() {
            class::ARRIVE => rate_changes[event.source.index()].is_some(),
            class::UPLINK | class::DELIVER => rate_changes[event.destination().index()].is_some(),
            _ => false,
        };
        let mut events = self.scheduler.extract(&is_concerned);
        // Each sender's messages in the order in which they left its queue.
        events.cold_sort_by_key(key);
        for event in &mut events {
            let (from, to) = (event.source.index(), event.destination().index());
            match event.class() {
                class::ARRIVE => {
                    if let Some([up, _]) = &rate_changes[from] {
                        self.reschedule(event, up);
                    }
                }
                // An event that waits for the uplink moves to when it will now be free.
                class::UPLINK => {
                    if let Some([up, _]) = &rate_changes[to] {
                        event.time = SimTime(up.moved(event.time.0));
                    }
                }
                class::DELIVER => {
                    if let Some([_, down]) = &rate_changes[to] {
                        event.time = SimTime(down.moved(event.time.0));
                    }
                }
                _ => {}
            }
        }
        self.scheduler.put_back(&events);
        self.expect(at_ns);
    }

    /// Moves the state of a node's links to their new rates; its pending events must follow.
    fn change_links(&mut self, node: usize, [up, down]: &[RateChange; 2]) {
        let at_ns = up.at_ns;
        let before_ns = self.backlog_ns(node, at_ns);
        let hot = &mut self.nodes[node];
        hot.up_free_ns = up.moved(hot.up_free_ns);
        let idle = hot.downlink.change(&mut self.idle[node], at_ns, |left_ns| down.takes(left_ns));
        let rates = LinkRates { up_bps: up.old_bps, down_bps: down.old_bps };
        self.history.entry(node as u32).or_default().push(Period { until_ns: at_ns, rates, idle });
        if let Some(links) = &mut self.sharing {
            links.change(node, at_ns, [up.new_bps, down.new_bps]);
        }
        if let Some(connections) = &mut self.connections {
            connections.release(node);
        }
        let after_ns = self.backlog_ns(node, at_ns);
        let busy_ns = &mut self.books.total_mut(node).up_busy_ns;
        *busy_ns = (*busy_ns + after_ns).saturating_sub(before_ns);
    }

    /// Passes a message through its connection again after a change of the uplink, and returns when its last bit now
    /// leaves, ns.
    fn leave_again(
        &mut self,
        message: &Outgoing,
        [start_ns, old_finish_ns]: [u64; 2],
        up: &RateChange,
    ) -> u64 {
        let [_, lost_ns] = self.connection_ns(message);
        let ready_ns = old_finish_ns.saturating_sub(lost_ns);
        let out_ns = (start_ns + self.alone_ns(message, start_ns)).max(ready_ns.min(up.at_ns));
        let (from, to) = (message.from.0, message.connection());
        self.connections.as_mut().map_or(out_ns, |all| all.leave(from, to, [start_ns, out_ns], lost_ns))
    }

    /// A message that has not wholly left its sender goes at the uplink's new rate.
    fn reschedule(&mut self, event: &mut Event, up: &RateChange) {
        let finish_ns = self.left_ns(event);
        if finish_ns <= up.at_ns {
            return;
        }
        let spread_ns = spread_of(event.sequence);
        let (message, start_ns) = (self.outgoing(event), up.moved(finish_ns - spread_ns));
        let finish_ns = if self.connections.is_none() || message.is_datagram {
            up.moved(finish_ns)
        } else {
            self.leave_again(&message, [start_ns, finish_ns], up)
        };
        event.time = SimTime(finish_ns.saturating_add(self.latency_at(
            event,
            &self.latency,
            &self.regions,
            finish_ns,
        )));
        event.sequence = (event.sequence / NEXT * NEXT) | spread(finish_ns - start_ns);
        if event.aux() == wire::DIRECT {
            let line_ns = self.alone_ns(&message, start_ns).min(finish_ns - start_ns);
            let record = &mut self.direct[event.payload as usize];
            (record.up_start_ns, record.up_finish_ns, record.arrive_ns) = (start_ns, finish_ns, event.time.0);
            (record.line_ns, record.shared_ns) =
                (line_ns, record.shared_ns.min(finish_ns - start_ns - line_ns));
        }
    }

    /// Gives nodes that differ in hardware or factor link classes of their own.
    fn regroup(&mut self, changes: &NetworkChanges) {
        self.rates.clone_from(&changes.base_rates);
        let unchanged = (0..changes.base_rates.len()).map(|class| ((class as u16, 1_000_000), class as u16));
        let mut classes: SortedMap<(u16, u64), u16> = unchanged.collect();
        for (node, hot) in self.nodes.iter_mut().enumerate() {
            let wanted = (changes.hardware[node], changes.factors[node]);
            hot.class = *classes.entry(wanted).or_insert_with(|| {
                self.rates.push(changes.scaled(node, wanted.1));
                u16::try_from(self.rates.len() - 1).expect("fewer than 65,536 different links")
            });
        }
        let rates = &self.rates;
        self.control_ns = rates.iter().map(|class_rates| class_rates.transfer_ns(CONTROL_BYTES)).collect();
        self.items.set_classes(rates.len(), |bytes, class| rates[class].transfer_ns(bytes));
    }

    /// Sets all base latencies to the scenario's own times `factor_ppm`, for messages whose last bit leaves
    /// after `at_ns`. Everything before `at_ns` must have happened and nothing at it.
    pub fn change_latency(&mut self, at_ns: u64, factor_ppm: u64) {
        self.change_latency_of(at_ns, Scope::All, factor_ppm);
    }

    /// As [`Fabric::change_latency`], for messages from or to some nodes. If both ends have a factor other than the last one for
    /// all nodes, the larger applies.
    pub(crate) fn change_latency_of(&mut self, at_ns: u64, scope: Scope, factor_ppm: u64) {
        let selected = self.select(scope);
        let mut changes = self.take_changes();
        if !selected.contains(&false) {
            changes.latency_ppm = factor_ppm;
        }
        for (node_ppm, _) in
            changes.latency_factors.iter_mut().zip(selected).filter(|(_, is_selected)| *is_selected)
        {
            *node_ppm = factor_ppm;
        }
        let (latency, rows) = changes.latencies();
        let mut events = self.scheduler.take_all();
        let mut departures_ns = SortedMap::new();
        for event in events.iter_mut().filter(|e| e.class() == class::ARRIVE) {
            let left_ns = changes.left_ns(event).unwrap_or_else(|| self.left_ns(event));
            if left_ns <= at_ns {
                departures_ns.insert(key(event), left_ns);
                continue;
            }
            event.time = SimTime(left_ns.saturating_add(self.latency_at(event, &latency, &rows, left_ns)));
            if event.aux() == wire::DIRECT {
                self.direct[event.payload as usize].arrive_ns = event.time.0;
            }
        }
        // A part's departure is computed only when it is complete, so those queued at a downlink or a host need it too.
        let left_ns = |event: &Event, arrive_ns: u64| {
            let arrived = event.moved(class::ARRIVE, Moment::at(SimTime(arrive_ns)));
            changes.left_ns(event).unwrap_or_else(|| self.left_ns(&arrived))
        };
        for event in events.iter().filter(|e| e.class() == class::DELIVER && e.aux() < wire::DIRECT) {
            if let Some(arrive_ns) = self.parts.queued_since_ns(event) {
                departures_ns.insert(key(event), left_ns(event, arrive_ns));
            }
        }
        let at_hosts = self.inboxes.iter().flat_map(|inboxes| inboxes.iter()).map(|(event, _)| event);
        for event in
            at_hosts.filter(|e| e.aux() < wire::DIRECT && self.item(ItemHandle(e.payload)).part_of.is_some())
        {
            departures_ns.insert(
                key(event),
                left_ns(event, self.parts.queued_since_ns(event).unwrap_or(event.time.0)),
            );
        }
        changes.left = departures_ns;
        self.scheduler.put_back(&events);
        self.scheduler.set_lookahead_ns(latency.least_ns());
        (self.latency, self.regions) = (Arc::new(latency), rows);
        self.changes = Some(changes);
    }

    fn latency_at(&self, event: &Event, latency: &LatencyModel, rows: &[u16], left_ns: u64) -> u64 {
        let (from, to) = (event.source, event.destination());
        let path = Paths { seed: self.seed, from: from.0 }.to(to.0);
        let [from_region, to_region] = [from, to].map(|node| rows[node.index()]);
        latency.on_path(from_region, to_region, path, left_ns)
    }

    /// When the first copy of a live item occupied the links on its way to a node that has it.
    pub fn legs(&self, _: ItemHandle, _: NodeId, arrival: &Arrival) -> Legs {
        Legs {
            up_start_ns: arrival.up_start_ns,
            up_finish_ns: arrival.arrive_ns - u64::from(arrival.latency_ns),
            down_start_ns: arrival.down_start_ns,
            line_ns: arrival.line_ns,
            shared_ns: arrival.shared_ns,
        }
    }

    /// From when only the receiver's link delayed a delivered direct message, ns.
    pub fn direct_down_start(&self, message: &Direct) -> u64 {
        message.down_start_ns.max(message.arrive_ns)
    }
}
