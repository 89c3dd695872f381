//! Prefetches the memory that the next events will touch. It never changes a result.
//!
//! With thousands of nodes, most of an event's time goes to cache misses that depend on each other: a stream names its links, a link
//! its other streams, and so on. The misses of different events are independent, so each [`PrefetchPass`] follows one more pointer for a
//! whole batch of events, and their misses overlap.

use super::{Fabric, ItemHandle};
use crate::kernel::event::Event;
use crate::kernel::prefetch::{PrefetchPass, prefetch, prefetch_all};
use crate::kernel::wheel::BATCH;
use crate::net::message::{class, timer, wire};
use sim_model::kernel::ids::NodeId;

/// Some events of a batch.
#[derive(Default)]
struct BatchEvents<'a> {
    events: [Option<&'a Event>; BATCH],
    len: usize,
}

impl<'a> BatchEvents<'a> {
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

/// Takes all steps for the current batch. See [`Fabric::step_ahead`].
#[inline(never)]
pub(super) fn step_through_batch(fabric: &Fabric, expect: impl Fn(NodeId, bool, PrefetchPass)) {
    let Some(links) = &fabric.sharing else { return };
    // Sorted by kind once, so that the steps have few branches to mispredict.
    let (mut streams, mut senders, mut others) =
        (BatchEvents::default(), BatchEvents::default(), BatchEvents::default());
    for event in fabric.scheduler.batch() {
        match event.class() {
            class::STREAM => streams.push(event),
            _ if event.destination().0 >= fabric.node_count => {}
            class::ARRIVE | class::DELIVER if fabric.is_datagram(event) => {
                let node = event.destination();
                links.prefetch_downlink(node.index());
                // A duplicate of this kind touches nothing but the downlink.
                if fabric.has(node, ItemHandle(event.payload)) {
                    prefetch(&fabric.idle, node.index());
                } else {
                    senders.push(event);
                }
            }
            _ if event.class() == class::TIMER || fabric.brings_news(event) => senders.push(event),
            _ => others.push(event),
        }
    }
    macro_rules! take {
        ($($step:expr),*) => {$(
            for event in streams.iter() {
                let node = event.destination().index();
                let receiver = links.prefetch_end(event.payload, node, event.time.0, $step);
                receiver.into_iter().for_each(|to| prefetch(&fabric.nodes, to));
                fabric.connections.iter().for_each(|connections| connections.prefetch(node, $step));
            }
            for event in senders.iter() {
                let node = event.destination();
                prefetch_message(fabric, event, true, $step);
                expect(node, true, $step);
                links.prefetch_sender(node.index(), $step);
                fabric.connections.iter().for_each(|connections| connections.prefetch(node.index(), $step));
            }
            for event in others.iter() {
                prefetch_message(fabric, event, false, $step);
                expect(event.destination(), false, $step);
            }
        )*};
    }
    take!(PrefetchPass::First, PrefetchPass::Second, PrefetchPass::Third, PrefetchPass::Fourth);
}

#[inline(always)]
fn prefetch_message(fabric: &Fabric, event: &Event, is_news: bool, step: PrefetchPass) {
    let (node, payload) = (event.destination(), event.payload as usize);
    let prefetch_direct = |index: usize| prefetch_all(&fabric.direct[index..=index]);
    if let Some(inboxes) = &fabric.inboxes {
        inboxes.prefetch(node, step);
        if step == PrefetchPass::Third && (event.class(), event.aux()) == (class::TIMER, timer::HOST) {
            let first = inboxes.first(node).filter(|first| first.aux() == wire::DIRECT);
            first.inspect(|first| prefetch_direct(first.payload as usize));
        }
    }
    if !matches!(event.class(), class::ARRIVE | class::DELIVER) {
        return;
    }
    match (event.aux(), step) {
        (..wire::DIRECT, PrefetchPass::First) if is_news => {
            fabric.items.prefetch_arrival(ItemHandle(event.payload), node.index());
            prefetch(&fabric.idle, node.index());
        }
        (wire::DIRECT, PrefetchPass::First) => {
            prefetch_direct(payload);
            prefetch(&fabric.idle, node.index());
        }
        (wire::LIST..wire::CONTROL, PrefetchPass::First) => {
            prefetch(&fabric.lists, payload);
            prefetch(&fabric.idle, node.index());
            fabric.items.prefetch_seen(node.index());
        }
        (wire::LIST..wire::CONTROL, PrefetchPass::Second) => prefetch_all(&fabric.lists[payload].items),
        (_, PrefetchPass::First) => prefetch(&fabric.idle, node.index()),
        _ => {}
    }
    if is_news
        && let Some((subnets, subnet)) =
            fabric.subnets.as_ref().zip(fabric.item(ItemHandle(event.payload)).subnet)
    {
        subnets.prefetch(node.0, subnet, step);
    }
}
