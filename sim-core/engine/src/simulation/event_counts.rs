//! The events of a run by kind, to see where its work comes from.

use crate::kernel::event::Event;
use crate::net::message::{class, timer, wire};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::sorted::SortedMap;

/// Events by class, and by the type of message or the owner of the timer.
#[derive(Clone, Debug)]
pub(super) struct EventCounts(Box<[[u64; 64]; 8]>);

impl Default for EventCounts {
    fn default() -> Self {
        Self(Box::new([[0; 64]; 8]))
    }
}

impl EventCounts {
    #[inline(always)]
    pub fn count(&mut self, event: &Event) {
        self.0[usize::from(event.class() % 8)][usize::from(event.aux().min(63))] += 1;
    }

    /// The kinds that occurred, the most frequent first.
    pub fn named(&self) -> Vec<(&'static str, u64)> {
        let mut named = SortedMap::new();
        for (class, counts) in (0..).zip(self.0.iter()) {
            for (aux, count) in (0..).zip(counts).filter(|(_, count)| **count > 0) {
                *named.entry(name(class, aux)).or_default() += count;
            }
        }
        let mut named: Vec<_> = named.into_iter().collect();
        named.cold_sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        named
    }
}

fn name(class: u8, aux: u8) -> &'static str {
    match (class, aux) {
        (class::ARRIVE, ..wire::DIRECT) => "a copy of an item arrives",
        (class::ARRIVE, wire::DIRECT) => "a direct message arrives",
        (class::ARRIVE, wire::LIST..wire::CONTROL) => "an announcement or request arrives",
        (class::ARRIVE, _) => "another control message arrives",
        (class::DELIVER, _) => "a busy downlink delivers",
        (class::STREAM | class::UPLINK, _) => "a stream ends or is rescheduled",
        (class::TIMER, timer::GOSSIP | timer::ITEM) => "a timer of the dissemination protocol",
        (class::TIMER, timer::FORWARD | timer::WHOLE) => "an item is validated",
        (class::TIMER, timer::HOST) => "a host is done with a message",
        _ => "another timer",
    }
}
