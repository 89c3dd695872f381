//! Messages that have passed their downlink and wait for the receiver's [host](crate::net::hosts).
//!
//! Such a message is not complete yet: the node does not have its item, and loses it in an outage. A node with waiting messages has one
//! timer, for the first of them.

use super::ItemHandle;
use crate::kernel::event::Event;
use crate::kernel::prefetch::{PrefetchPass, prefetch};
use crate::net::hosts::Hosts;
use crate::net::message::wire;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use std::collections::VecDeque;

/// After less work than this, IDONTWANT is sent when the work is done, which saves an event after a pause, ns.
const IDENTIFIED_NS: u64 = 1_000_000;
/// A shorter wait only keeps a core busy. Waiting for it would double the events of a run whose messages are mostly votes, ns.
const NEGLIGIBLE_NS: u64 = 50_000;

#[derive(Clone, Copy)]
struct Waiting {
    /// The event with which the message left the downlink.
    event: Event,
    /// When the host delivers it, ns.
    done_ns: u64,
    /// When the host wakes up and identifies its item, if that is still to come, ns.
    awake_ns: Option<u64>,
}

/// A host's progress with a message.
pub(crate) enum Handling {
    /// It is complete.
    Done(Event),
    /// The host knows its item, and works on it.
    Identified(Event),
}

#[derive(Clone)]
pub(super) struct Inboxes {
    pub hosts: Hosts,
    /// By machine.
    waiting: Vec<VecDeque<Waiting>>,
    /// By slot: a bit for each node at which a copy waits.
    copies: Vec<Vec<u64>>,
    /// By slot of a tracked item, and by node and time of arrival: for how long its first copy or a part of it waited, ns.
    waits_ns: SortedMap<u32, SortedMap<(u32, u64), u64>>,
}

/// What a host does with a message.
pub(super) enum Admission {
    /// It delivers it at once.
    Now,
    /// It queues it.
    Kept {
        /// If it has no other message, the time of its next step, ns.
        timer_ns: Option<u64>,
        /// Whether it identifies the item at once.
        is_identified: bool,
    },
}

impl Inboxes {
    pub fn new(hosts: Hosts, machines: usize) -> Self {
        Self {
            hosts,
            waiting: vec![VecDeque::new(); machines],
            copies: Vec::new(),
            waits_ns: SortedMap::new(),
        }
    }

    /// A message is about to reach a node, or its host is about to deliver one.
    #[inline(always)]
    pub fn prefetch(&self, node: NodeId, step: PrefetchPass) {
        match step {
            PrefetchPass::First => {
                self.hosts.prefetch(node);
                prefetch(&self.waiting, node.index());
            }
            PrefetchPass::Second => prefetch(self.waiting[node.index()].as_slices().0, 0),
            PrefetchPass::Third | PrefetchPass::Fourth => {}
        }
    }

    /// The message that a node's host delivers next.
    #[inline(always)]
    pub fn first(&self, node: NodeId) -> Option<&Event> {
        self.waiting[node.index()].front().map(|waiting| &waiting.event)
    }

    /// Whether a copy of an item waits at a node.
    pub fn holds(&self, node: NodeId, slot: ItemHandle) -> bool {
        let word = self.copies.get(slot.index()).and_then(|bits| bits.get(node.index() / 64));
        word.is_some_and(|word| word >> (node.0 % 64) & 1 == 1)
    }

    fn note_copy(&mut self, event: &Event, waits: bool) {
        if event.aux() >= wire::DIRECT {
            return;
        }
        let (slot, node) = (event.payload as usize, event.destination().index());
        if self.copies.len() <= slot {
            self.copies.resize(slot + 1, Vec::new());
        }
        self.copies[slot].resize(self.waiting.len().div_ceil(64), 0);
        let word = &mut self.copies[slot][node / 64];
        *word = *word & !(1 << (node % 64)) | u64::from(waits) << (node % 64);
    }

    /// A message has passed the downlink. `work` is the number of messages that it stands for and its bytes, unless it is free.
    pub fn admit(&mut self, event: &Event, work: Option<(u64, u64)>) -> Admission {
        let (to, now_ns) = (event.destination(), event.time.0);
        let done_ns = match work {
            Some((messages, bytes)) => self.hosts.work(to, now_ns, messages, bytes),
            None => self.hosts.awake_ns(to, now_ns),
        };
        let before_ns = self.waiting[to.index()].back().map(|waiting| waiting.done_ns);
        if before_ns.is_none() && done_ns - now_ns < NEGLIGIBLE_NS {
            return Admission::Now;
        }
        self.note_copy(event, true);
        let done_ns = done_ns.max(before_ns.unwrap_or(0));
        let is_new_item = work.is_some() && event.aux() < wire::DIRECT;
        let awake_ns = is_new_item.then(|| self.hosts.awake_ns(to, now_ns));
        let mut awake_ns = awake_ns.filter(|ns| done_ns - ns >= IDENTIFIED_NS);
        let is_identified = awake_ns.take_if(|ns| *ns == now_ns).is_some();
        self.waiting[to.index()].push_back(Waiting { event: *event, done_ns, awake_ns });
        Admission::Kept { timer_ns: before_ns.is_none().then(|| awake_ns.unwrap_or(done_ns)), is_identified }
    }

    /// When a node's host takes its next step, ns.
    pub fn next_ns(&self, node: NodeId) -> Option<u64> {
        self.waiting[node.index()].front().map(|waiting| waiting.awake_ns.unwrap_or(waiting.done_ns))
    }

    /// Takes that step, and returns it with the message's downlink event.
    pub fn step(&mut self, node: NodeId) -> Option<Handling> {
        let first = self.waiting[node.index()].front_mut()?;
        match first.awake_ns.take() {
            Some(_) => Some(Handling::Identified(first.event)),
            None => self.pop(node).map(Handling::Done),
        }
    }

    fn pop(&mut self, node: NodeId) -> Option<Event> {
        let Waiting { event, .. } = self.waiting[node.index()].pop_front()?;
        self.note_copy(&event, false);
        Some(event)
    }

    /// Returns the messages that a node loses as it goes down.
    pub fn fail(&mut self, node: NodeId) -> Vec<Event> {
        self.hosts.fail(node);
        std::iter::from_fn(|| self.pop(node)).collect()
    }

    /// All waiting messages, with the times at which they will be complete, ns.
    pub fn iter(&self) -> impl Iterator<Item = (&Event, &u64)> {
        self.waiting.iter().flatten().map(|waiting| (&waiting.event, &waiting.done_ns))
    }

    /// Keeps for the decomposition of time how long a copy or a part of a tracked item has waited.
    pub fn note_wait(&mut self, slot: ItemHandle, node: NodeId, arrive_ns: u64, host_ns: u64) {
        self.waits_ns.entry(slot.0).or_default().insert((node.0, arrive_ns), host_ns);
    }

    pub fn wait_ns(&self, slot: ItemHandle, node: NodeId, arrive_ns: u64) -> u64 {
        self.waits_ns.get(&slot.0).and_then(|all| all.get(&(node.0, arrive_ns))).copied().unwrap_or(0)
    }

    pub fn forget(&mut self, slot: ItemHandle) {
        self.waits_ns.remove(&slot.0);
    }

    pub fn heap_bytes(&self) -> usize {
        let of_queue =
            |queue: &VecDeque<Waiting>| size_of_val(queue) + queue.capacity() * size_of::<Waiting>();
        self.hosts.heap_bytes()
            + self.waiting.iter().map(of_queue).sum::<usize>()
            + self.copies.iter().map(|bits| 8 * bits.capacity()).sum::<usize>()
    }
}
