//! Send queues: messages that wait for an earlier one on the same connection, where streams share the links at both ends.
//!
//! A connection has a queue only while it has a stream, so the stream holds it. The messages of all queues are linked lists in one
//! vector.

use super::outgoing::{ConnectionLimits, Outgoing};
use crate::kernel::prefetch::prefetch;

/// The end of a list.
const NONE: u32 = u32::MAX;
const UNIT_BYTES: u64 = 128;

/// How a message waits in its connection's send queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Queueing {
    /// Behind all others, for as long as that takes.
    InOrder,
    /// Behind all others. It is dropped if its turn comes after this time, ns.
    Until(u64),
    /// Behind all others, on a connection that seldom carries large messages and is therefore not warm.
    Seldom,
    /// Ahead of all others.
    Urgent,
}

/// The queue of one connection.
#[derive(Clone, Copy)]
pub(super) struct Queue {
    first: u32,
    last: u32,
    pub len: u32,
    /// The size of its messages in [`UNIT_BYTES`], so that a stream keeps to two cache lines.
    units: u32,
}

impl Queue {
    pub const EMPTY: Self = Self { first: NONE, last: NONE, len: 0, units: 0 };

    /// The size of its messages, each rounded up.
    pub fn bytes(&self) -> u64 {
        u64::from(self.units) * UNIT_BYTES
    }
}

/// A waiting message with its [`ConnectionLimits`], in one cache line.
#[derive(Clone, Copy)]
#[repr(align(64))]
struct Entry {
    message: Outgoing,
    round_trip_ns: u64,
    loss_ppm: u32,
    next: u32,
    expires_ns: u64,
}

const _: () = assert!(size_of::<Entry>() == 64);

/// The messages of all queues.
#[derive(Clone, Default)]
pub(super) struct SendQueues {
    entries: Vec<Entry>,
    free: Vec<u32>,
    /// By sender, the time that its waiting messages take on its uplink, ns. Adding it up on demand would be quadratic in a backlog.
    backlog_ns: Vec<u64>,
    /// Messages that have expired and are not accounted for yet.
    pub expired: Vec<Outgoing>,
}

impl SendQueues {
    pub fn push(
        &mut self,
        queue: &mut Queue,
        message: Outgoing,
        route: ConnectionLimits,
        queueing: Queueing,
    ) {
        let ConnectionLimits { round_trip_ns, loss_ppm, .. } = route;
        let expires_ns = if let Queueing::Until(ns) = queueing { ns } else { u64::MAX };
        let next = if queueing == Queueing::Urgent { queue.first } else { NONE };
        let entry = Entry { message, round_trip_ns, loss_ppm, next, expires_ns };
        let index = self.free.pop().unwrap_or(self.entries.len() as u32);
        match self.entries.get_mut(index as usize) {
            Some(place) => *place = entry,
            None => self.entries.push(entry),
        }
        match (queue.len, queueing) {
            (0, _) => (queue.first, queue.last) = (index, index),
            (_, Queueing::Urgent) => queue.first = index,
            _ => (self.entries[queue.last as usize].next, queue.last) = (index, index),
        }
        queue.len += 1;
        queue.units = queue.units.wrapping_add(message.bytes.div_ceil(UNIT_BYTES) as u32);
        if self.backlog_ns.len() <= message.from.index() {
            self.backlog_ns.resize(message.from.index() + 1, 0);
        }
        self.backlog_ns[message.from.index()] += message.line_ns;
    }

    /// Takes out the entry `index`, which follows `before`.
    fn unlink(&mut self, queue: &mut Queue, before: u32, index: u32) -> Entry {
        let entry = self.entries[index as usize];
        match before {
            NONE => queue.first = entry.next,
            _ => self.entries[before as usize].next = entry.next,
        }
        if queue.last == index {
            queue.last = before;
        }
        queue.len -= 1;
        queue.units = queue.units.wrapping_sub(entry.message.bytes.div_ceil(UNIT_BYTES) as u32);
        self.backlog_ns[entry.message.from.index()] -= entry.message.line_ns;
        self.free.push(index);
        entry
    }

    fn indices(&self, queue: Queue) -> impl Iterator<Item = u32> {
        let known = |index: u32| (index != NONE).then_some(index);
        std::iter::successors(known(queue.first), move |index| known(self.entries[*index as usize].next))
    }

    /// Takes the next message that has not expired.
    pub fn pop(&mut self, queue: &mut Queue, now_ns: u64) -> Option<(Outgoing, ConnectionLimits)> {
        while queue.len > 0 {
            let Entry { message, round_trip_ns, loss_ppm, expires_ns, .. } =
                self.unlink(queue, NONE, queue.first);
            if expires_ns >= now_ns {
                return Some((message, ConnectionLimits { round_trip_ns, loss_ppm, is_cold: false }));
            }
            self.expired.push(message);
        }
        None
    }

    /// Takes the first such message out of a queue.
    pub fn withdraw(
        &mut self,
        queue: &mut Queue,
        mut is_match: impl FnMut(&Outgoing) -> bool,
    ) -> Option<Outgoing> {
        let befores = std::iter::once(NONE).chain(self.indices(*queue));
        let (before, index) = befores
            .zip(self.indices(*queue))
            .find(|(_, index)| is_match(&self.entries[*index as usize].message))?;
        Some(self.unlink(queue, before, index).message)
    }

    /// The messages of a queue.
    pub fn of(&self, queue: Queue) -> impl Iterator<Item = &Outgoing> {
        self.indices(queue).map(|index| &self.entries[index as usize].message)
    }

    /// The time that the messages in all of a node's queues take on its uplink, ns.
    pub fn backlog_ns(&self, node: usize) -> u64 {
        self.backlog_ns.get(node).copied().unwrap_or(0)
    }

    /// The uplink needs this many times as long for a queue's messages from now on.
    pub fn stretch(&mut self, queue: Queue, stretch: f64) {
        for index in self.indices(queue).collect::<Vec<_>>() {
            let message = &mut self.entries[index as usize].message;
            let backlog_ns = &mut self.backlog_ns[message.from.index()];
            *backlog_ns -= message.line_ns;
            message.line_ns = (message.line_ns as f64 * stretch).ceil() as u64;
            *backlog_ns += message.line_ns;
        }
    }

    /// Prefetches the first message of a queue.
    #[inline(always)]
    pub fn prefetch(&self, queue: Queue) {
        prefetch(&self.entries, queue.first as usize);
    }

    pub fn heap_bytes(&self) -> usize {
        self.entries.capacity() * size_of::<Entry>() + self.backlog_ns.capacity() * size_of::<u64>()
    }
}
