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

/// How many events ahead of time the memory for a new item is prefetched.
const AHEAD: usize = 8;
/// A smaller network stays in the cache, and the steps would only cost time.
const STEPPED_NODES_MIN: u32 = 400;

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
        // By place in the batch: its node may send.
        let mut senders = 0_u64;
        for (place, event) in self.scheduler.batch().enumerate() {
            senders |= u64::from(event.class() == class::TIMER || self.brings_news(event)) << place;
        }
        let take = |step: Step| {
            for (place, event) in self.scheduler.batch().enumerate() {
                let (node, may_send) = (event.destination(), senders >> place & 1 == 1);
                if event.class() == class::STREAM {
                    links.prefetch_end(event.payload, node.index(), event.time.0, step);
                } else {
                    self.prefetch_message(event, may_send, step);
                    if node.0 < self.node_count {
                        expect(node, may_send, step);
                    }
                }
                if may_send {
                    links.prefetch_sender(node.index(), step);
                }
                if let Some(connections) =
                    self.connections.as_ref().filter(|_| may_send || event.class() == class::STREAM)
                {
                    connections.prefetch(node.index(), step);
                }
            }
        };
        Step::ALL.into_iter().for_each(take);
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
