//! Uplinks that all busy connections of a node share equally.
//!
//! **Captures.** Clients write to all their peers at the same time: as long as k connections have something to send,
//! each has a k-th of the link; messages on one connection go one after the other. Exact, in virtual time: every busy
//! connection has been served equally long, so that a message is fully sent when that service reaches a value known from the
//! start.
//!
//! **Leaves out.** The receivers' links, which then receive what arrives ([`crate::net::downlink`]); packets.
//!
//! **Checked against.** The fluid bound, and equal copies that end together (`tests/it/net_streams.rs`).

use super::outgoing::Outgoing;
use crate::kernel::prefetch::prefetch;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use std::cmp::Ordering;
use std::collections::BinaryHeap;

/// Service is counted in this fraction of a nanosecond of the whole link: 2^-8.
const POINT: u32 = 8;

/// The uplinks of all nodes. Few are busy at a time: these are stored together.
#[derive(Clone)]
pub(super) struct FairShare {
    /// Place of each node's uplink among the busy ones; [`IDLE`]: it has nothing to send.
    places: Vec<u32>,
    busy: Vec<Uplink>,
    free: Vec<u32>,
}

const IDLE: u32 = u32::MAX;

/// The state of a busy uplink.
#[derive(Clone, Default)]
#[repr(C, align(64))]
struct Uplink {
    /// What each busy connection has been served since the start.
    served: u64,
    /// The time of `served`. If it is in the future, the link is occupied until then.
    at_ns: u64,
    /// The pending event; 0: none.
    due_ns: u64,
    /// While there is a wave, there are no streams.
    wave: Wave,
    busy: Vec<Connection>,
    streams: BinaryHeap<Stream>,
    /// Messages so far.
    number: u64,
}

/// Copies of one message that an idle link began to send at the same time: all finish together. Most links
/// never send anything else at once, and this is cheaper than streams.
#[derive(Clone, Default)]
#[repr(C)]
struct Wave {
    /// Service at which all are sent.
    ends: u64,
    /// First bit, ns.
    since_ns: u64,
    /// The receivers; empty if there is no wave.
    targets: Vec<u32>,
    /// One of the copies.
    message: Option<Outgoing>,
}

#[derive(Clone, Copy)]
struct Connection {
    /// See [`Outgoing::connection`].
    to: u32,
    /// Service at which its last message is sent.
    ends: u64,
    /// First bit of the message it is sending, ns.
    since_ns: u64,
    /// Messages not fully sent.
    messages: u32,
}

#[derive(Clone, Copy)]
struct Stream {
    ends: u64,
    number: u64,
    message: Outgoing,
}

/// Earliest first in a [`BinaryHeap`].
impl Ord for Stream {
    fn cmp(&self, other: &Self) -> Ordering {
        (other.ends, other.number).cmp(&(self.ends, self.number))
    }
}
impl PartialOrd for Stream {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl PartialEq for Stream {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}
impl Eq for Stream {}

impl Uplink {
    /// Resets the state, keeping its allocations.
    fn clear(&mut self) {
        (self.served, self.at_ns, self.due_ns, self.number) = (0, 0, 0, 0);
        self.wave.targets.clear();
        self.busy.clear();
        self.streams.clear();
    }

    /// Connections that have something to send.
    #[inline]
    fn connections(&self) -> usize {
        self.wave.targets.len() + self.busy.len()
    }

    fn served_at(&self, now_ns: u64) -> u64 {
        let served = (now_ns.saturating_sub(self.at_ns) << POINT).checked_div(self.connections() as u64);
        self.served + served.unwrap_or(0)
    }

    fn advance(&mut self, now_ns: u64) {
        if now_ns > self.at_ns {
            (self.served, self.at_ns) = (self.served_at(now_ns), now_ns);
        }
    }

    /// The copies of a wave, in their order.
    fn copies(&self) -> impl Iterator<Item = Outgoing> + '_ {
        let message = self.wave.message.as_ref();
        message
            .into_iter()
            .flat_map(|m| self.wave.targets.iter().map(|to| Outgoing { to: NodeId(*to), ..*m }))
    }

    /// Converts a wave to streams, so that another message can join.
    fn unfold(&mut self) {
        let (ends, since_ns) = (self.wave.ends, self.wave.since_ns);
        let copies: Vec<Outgoing> = self.copies().collect();
        self.wave.targets.clear();
        for message in copies {
            self.busy.push(Connection { to: message.connection(), ends, since_ns, messages: 1 });
            self.number += 1;
            self.streams.push(Stream { ends, number: self.number, message });
        }
    }

    /// When service reaches `ends` if nothing else is added, ns.
    fn reaches(&self, ends: u64) -> u64 {
        let left = u128::from(ends.saturating_sub(self.served)) * self.connections() as u128;
        self.at_ns.saturating_add(u64::try_from(left.div_ceil(1 << POINT)).unwrap_or(u64::MAX))
    }

    /// The time to send the rest at the link's full rate, ns.
    fn left_ns(&self) -> u64 {
        let left: u64 = self.busy.iter().map(|c| c.ends.saturating_sub(self.served)).sum();
        let wave = self.wave.ends.saturating_sub(self.served) * self.wave.targets.len() as u64;
        (left + wave).div_ceil(1 << POINT)
    }

    /// The event that is to be scheduled, if it comes before the one that is pending.
    fn expect(&mut self) -> Option<u64> {
        let ends = if self.wave.targets.is_empty() { self.streams.peek()?.ends } else { self.wave.ends };
        let next_ns = self.reaches(ends);
        if self.due_ns != 0 && self.due_ns <= next_ns {
            return None;
        }
        self.due_ns = next_ns;
        Some(next_ns)
    }
}

impl FairShare {
    pub fn new(nodes: usize) -> Self {
        Self { places: vec![IDLE; nodes], busy: Vec::new(), free: Vec::new() }
    }

    /// Prefetches the node's uplink.
    #[inline]
    pub fn prefetch(&self, node: usize) {
        prefetch(&self.busy, self.places[node] as usize);
    }

    #[inline]
    fn get(&self, node: usize) -> Option<&Uplink> {
        self.busy.get(self.places[node] as usize)
    }

    #[inline]
    fn get_mut(&mut self, node: usize) -> Option<&mut Uplink> {
        self.busy.get_mut(self.places[node] as usize)
    }

    /// A node's uplink, which is busy from now on.
    fn begin(&mut self, node: usize) -> &mut Uplink {
        if self.places[node] == IDLE {
            self.places[node] = self.free.pop().unwrap_or_else(|| {
                self.busy.push(Uplink::default());
                self.busy.len() as u32 - 1
            });
        }
        &mut self.busy[self.places[node] as usize]
    }

    /// Frees the uplink of a node with nothing more to send, for reuse.
    fn rest(&mut self, node: usize) {
        let place = std::mem::replace(&mut self.places[node], IDLE);
        self.busy[place as usize].clear();
        self.free.push(place);
    }

    /// Whether the node is sending to `to`.
    pub fn is_busy(&self, node: usize, to: u32) -> bool {
        self.get(node)
            .is_some_and(|uplink| uplink.wave.targets.contains(&to) || uplink.busy.iter().any(|c| c.to == to))
    }

    /// Starts copies of a message to different nodes together. Returns false if the link is already busy.
    pub fn start(
        &mut self,
        now_ns: u64,
        free_ns: u64,
        message: Outgoing,
        to: impl Iterator<Item = u32>,
    ) -> bool {
        let uplink = self.begin(message.from.index());
        if uplink.connections() > 0 {
            return false;
        }
        uplink.at_ns = now_ns.max(free_ns);
        let wave = &mut uplink.wave;
        wave.targets.extend(to);
        wave.ends = uplink.served + (message.line_ns.max(1) << POINT);
        (wave.since_ns, wave.message) = (uplink.at_ns, Some(message));
        true
    }

    /// Handles a node's event. If its wave ends, returns the message and its start time, and fills `targets`.
    pub fn end_wave(&mut self, node: usize, now_ns: u64, targets: &mut Vec<u32>) -> Option<(Outgoing, u64)> {
        let uplink = self.get_mut(node).filter(|uplink| uplink.due_ns == now_ns)?;
        if uplink.wave.targets.is_empty() {
            return None;
        }
        uplink.advance(now_ns);
        if uplink.served < uplink.wave.ends {
            return None;
        }
        targets.clear();
        targets.extend_from_slice(&uplink.wave.targets);
        let ended = (uplink.wave.message?, uplink.wave.since_ns);
        self.rest(node);
        Some(ended)
    }

    /// A message joins; the link has other work until `free_ns`.
    pub fn add(&mut self, now_ns: u64, free_ns: u64, message: Outgoing) {
        let uplink = self.begin(message.from.index());
        uplink.advance(now_ns);
        uplink.unfold();
        if uplink.busy.is_empty() {
            uplink.at_ns = now_ns.max(free_ns);
        }
        let work = message.line_ns.max(1) << POINT;
        let to = message.connection();
        let ends = match uplink.busy.iter_mut().find(|c| c.to == to) {
            Some(connection) => {
                connection.ends += work;
                connection.messages += 1;
                connection.ends
            }
            None => {
                let ends = uplink.served + work;
                uplink.busy.push(Connection { to, ends, since_ns: uplink.at_ns, messages: 1 });
                ends
            }
        };
        uplink.number += 1;
        uplink.streams.push(Stream { ends, number: uplink.number, message });
    }

    /// A small message briefly pauses all streams on the link.
    pub fn interrupt(&mut self, node: usize, now_ns: u64, line_ns: u64) {
        if let Some(uplink) = self.get_mut(node) {
            uplink.advance(now_ns);
            uplink.at_ns += line_ns;
        }
    }

    /// The time of the event to schedule for a node, ns.
    pub fn expect(&mut self, node: usize) -> Option<u64> {
        self.get_mut(node)?.expect()
    }

    /// Handles a node's event: adds the messages that finish now to `ended`, with their start times.
    pub fn end(&mut self, node: usize, now_ns: u64, ended: &mut Vec<(Outgoing, u64)>) {
        let Some(uplink) = self.get_mut(node).filter(|uplink| uplink.due_ns == now_ns) else { return };
        uplink.due_ns = 0;
        uplink.advance(now_ns);
        while let Some(stream) = uplink.streams.peek().filter(|s| s.ends <= uplink.served).copied() {
            uplink.streams.pop();
            let place = uplink.busy.iter().position(|c| c.to == stream.message.connection());
            let place = place.expect("a connection is busy until its last message is out");
            ended.push((stream.message, uplink.busy[place].since_ns));
            uplink.busy[place].messages -= 1;
            uplink.busy[place].since_ns = now_ns;
            if uplink.busy[place].messages == 0 {
                uplink.busy.swap_remove(place);
            }
        }
        // A wave that a small message has interrupted takes longer than planned.
        if uplink.connections() == 0 {
            self.rest(node);
        }
    }

    /// When a node's uplink has sent all that it has, ns; 0: it has nothing.
    pub fn free_ns(&self, node: usize) -> u64 {
        self.get(node).map_or(0, |uplink| uplink.at_ns + uplink.left_ns())
    }

    /// The link's rate changes: what is left takes as long as `stretched` says.
    pub fn change(&mut self, node: usize, at_ns: u64, stretched: impl Fn(u64) -> u64) {
        let Some(uplink) = self.get_mut(node) else { return };
        uplink.advance(at_ns);
        uplink.unfold();
        let served = uplink.served;
        let later = |ends: u64| served + stretched(ends.saturating_sub(served)).max(1);
        // The packets and datagrams that the streams wait for go at the new rate too.
        let moved = |ns: u64| ns.min(at_ns) + stretched(ns.saturating_sub(at_ns));
        uplink.at_ns = moved(uplink.at_ns);
        for connection in &mut uplink.busy {
            (connection.ends, connection.since_ns) = (later(connection.ends), moved(connection.since_ns));
        }
        let streams = std::mem::take(&mut uplink.streams).into_iter().map(|mut stream| {
            (stream.ends, stream.message.line_ns) = (later(stream.ends), stretched(stream.message.line_ns));
            stream
        });
        uplink.streams = streams.collect();
    }

    /// Returns the unsent messages of a node that fails.
    pub fn fail(&mut self, node: usize) -> Vec<Outgoing> {
        let Some(uplink) = self.get_mut(node) else { return Vec::new() };
        uplink.unfold();
        let lost = std::mem::take(&mut uplink.streams).into_sorted_vec();
        self.rest(node);
        lost.into_iter().rev().map(|s| s.message).collect()
    }

    /// Visits a node's messages, each with the time that its rest takes at the link's full rate, ns.
    pub fn unsent(&self, node: usize, now_ns: u64, mut f: impl FnMut(&Outgoing, u64)) {
        let Some(uplink) = self.get(node) else { return };
        let served = uplink.served_at(now_ns);
        let left_ns = |ends: u64| ends.saturating_sub(served).div_ceil(1 << POINT);
        uplink.copies().for_each(|message| f(&message, left_ns(uplink.wave.ends)));
        let mut ahead_ns = SortedMap::new();
        for stream in uplink.streams.clone().into_sorted_vec().iter().rev() {
            let until_ns = left_ns(stream.ends);
            f(
                &stream.message,
                until_ns - ahead_ns.insert(stream.message.connection(), until_ns).unwrap_or(0),
            );
        }
    }

    /// The earliest first bit of the messages being sent, ns.
    pub fn oldest_start_ns(&self) -> Option<u64> {
        let waves = self.busy.iter().map(|uplink| &uplink.wave).filter(|wave| !wave.targets.is_empty());
        let connections = self.busy.iter().flat_map(|uplink| &uplink.busy);
        waves.map(|wave| wave.since_ns).chain(connections.map(|connection| connection.since_ns)).min()
    }

    /// Visits the messages being sent, with the times of the first bit (0 while queued on the connection) and of the last if nothing
    /// else is added, ns.
    pub fn visit(&self, mut f: impl FnMut(&Outgoing, u64, u64)) {
        for uplink in (0..self.places.len()).filter_map(|node| self.get(node)) {
            for message in uplink.copies() {
                f(&message, uplink.wave.since_ns, uplink.reaches(uplink.wave.ends));
            }
            for stream in &uplink.streams {
                let to = stream.message.connection();
                let first =
                    !uplink.streams.iter().any(|s| s.message.connection() == to && s.number < stream.number);
                let connection = uplink.busy.iter().find(|c| c.to == to).filter(|_| first);
                f(&stream.message, connection.map_or(0, |c| c.since_ns), uplink.reaches(stream.ends));
            }
        }
    }

    pub fn heap_bytes(&self) -> usize {
        let uplink_bytes = |uplink: &Uplink| {
            size_of::<Uplink>()
                + uplink.wave.targets.capacity() * 4
                + uplink.busy.capacity() * size_of::<Connection>()
                + uplink.streams.capacity() * size_of::<Stream>()
        };
        (self.places.capacity() + self.free.capacity()) * 4
            + self.busy.iter().map(uplink_bytes).sum::<usize>()
    }
}
