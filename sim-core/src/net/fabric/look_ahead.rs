//! Prefetches the memory that the next events will touch. It never changes a result.
//!
//! With thousands of nodes, most of an event's time goes to cache misses that depend on each other: a stream names its links, a link
//! its other streams, and so on. The misses of different events are independent, so each [`Step`] follows one more pointer for a
//! whole batch of events, and their misses overlap.

use super::{Fabric, INLINE_SLOTS, Sharing, Slot, class, wire};
use crate::kernel::event::Event;
use crate::kernel::ids::NodeId;
use crate::kernel::prefetch::{Step, prefetch, prefetch_all};
use crate::kernel::time::SimTime;
use crate::kernel::wheel::BATCH;

/// How many events ahead of time the memory for a new item is prefetched.
const AHEAD: usize = 8;
/// A smaller network stays in the cache, and the steps would only cost time.
const STEPPED_NODES_MIN: u32 = 400;

/// Some events of a batch.
#[derive(Default)]
struct Few<'a> {
    events: [Option<&'a Event>; BATCH],
    len: usize,
}

impl<'a> Few<'a> {
    #[inline(always)]
    fn push(&mut self, event: &'a Event) {
        self.events[self.len] = Some(event);
        self.len += 1;
    }

    #[inline(always)]
    fn iter(&self) -> impl Iterator<Item = &'a Event> {
        self.events[..self.len].iter().flatten().copied()
    }
}

impl Fabric {
    /// The next event before `limit`. The hot cache lines that events will touch are prefetched.
    #[inline(always)]
    pub fn next_event(&mut self, limit: SimTime) -> Option<Event> {
        let nodes = &self.nodes;
        let uplinks = match &self.sharing {
            Some(Sharing::Uplinks(uplinks)) => Some(uplinks),
            _ => None,
        };
        let items = &self.items;
        self.scheduler.pop_hinting(limit, |event| {
            let node = event.destination().index();
            prefetch(nodes, node);
            if event.payload >= INLINE_SLOTS && event.aux() < wire::DIRECT {
                items.prefetch_seen(node);
            }
            if let Some(uplinks) = uplinks.filter(|_| event.class() == class::STREAM) {
                uplinks.prefetch(node);
            }
        })
    }

    /// Prefetches what the next events will touch beside their nodes' hot cache lines, and tells `expect` of nodes that will get
    /// something new. Call it after each event.
    #[inline(always)]
    pub fn look_ahead(&self, expect: impl Fn(NodeId)) {
        for event in self.scheduler.upcoming(AHEAD) {
            if self.brings_news(event) {
                self.items.prefetch_arrival(Slot(event.payload), event.destination().index());
                expect(event.destination());
            }
        }
    }

    #[inline(always)]
    fn brings_news(&self, event: &Event) -> bool {
        matches!(event.class(), class::ARRIVE | class::DELIVER)
            && event.aux() < wire::DIRECT
            && !self.has(event.destination(), Slot(event.payload))
    }

    /// Whether [`Fabric::step_ahead`] pays, in place of [`Fabric::look_ahead`].
    pub(crate) fn wants_steps(&self) -> bool {
        matches!(self.sharing, Some(Sharing::Ends(_))) && self.node_count >= STEPPED_NODES_MIN
    }

    /// Takes all steps for the next batch of events, if one is due. `expect` does so for the dissemination protocol, and is told
    /// whether the event's node may send. Call it after each event.
    #[inline(always)]
    pub(crate) fn step_ahead(&mut self, expect: impl Fn(NodeId, bool, Step)) {
        if self.scheduler.starts_batch() {
            self.step_through_batch(expect);
        }
    }

    #[inline(never)]
    fn step_through_batch(&self, expect: impl Fn(NodeId, bool, Step)) {
        let Some(Sharing::Ends(links)) = &self.sharing else { return };
        // Sorted by kind once, so that the steps have few branches to mispredict.
        let (mut streams, mut senders, mut others) = (Few::default(), Few::default(), Few::default());
        for event in self.scheduler.batch() {
            match event.class() {
                class::STREAM => streams.push(event),
                _ if event.destination().0 >= self.node_count => {}
                _ if event.class() == class::TIMER || self.brings_news(event) => senders.push(event),
                _ => others.push(event),
            }
        }
        macro_rules! take {
            ($($step:expr),*) => {$(
                for event in streams.iter() {
                    let node = event.destination().index();
                    let receiver = links.prefetch_end(event.payload, node, event.time.0, $step);
                    receiver.into_iter().for_each(|to| prefetch(&self.nodes, to));
                    self.connections.iter().for_each(|own| own.prefetch(node, $step));
                }
                for event in senders.iter() {
                    let node = event.destination();
                    self.prefetch_message(event, true, $step);
                    expect(node, true, $step);
                    links.prefetch_sender(node.index(), $step);
                    self.connections.iter().for_each(|own| own.prefetch(node.index(), $step));
                }
                for event in others.iter() {
                    self.prefetch_message(event, false, $step);
                    expect(event.destination(), false, $step);
                }
            )*};
        }
        take!(Step::First, Step::Second, Step::Third, Step::Fourth);
    }

    #[inline(always)]
    fn prefetch_message(&self, event: &Event, is_news: bool, step: Step) {
        let (node, payload) = (event.destination(), event.payload as usize);
        if !matches!(event.class(), class::ARRIVE | class::DELIVER) {
            return;
        }
        match (event.aux(), step) {
            (..wire::DIRECT, Step::First) if is_news => {
                self.items.prefetch_arrival(Slot(event.payload), node.index());
                prefetch(&self.idle, node.index());
            }
            (wire::DIRECT, Step::First) => prefetch(&self.direct, payload),
            (wire::LIST..wire::CONTROL, Step::First) => {
                prefetch(&self.lists, payload);
                prefetch(&self.idle, node.index());
                self.items.prefetch_seen(node.index());
            }
            (wire::LIST..wire::CONTROL, Step::Second) => prefetch_all(&self.lists[payload].items),
            (_, Step::First) => prefetch(&self.idle, node.index()),
            _ => {}
        }
        if is_news
            && let Some((subnets, subnet)) = self.subnets.as_ref().zip(self.item(Slot(event.payload)).subnet)
        {
            subnets.prefetch(node.0, subnet, step);
        }
    }
}
