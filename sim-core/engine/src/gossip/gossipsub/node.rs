//! The per-node state of gossipsub.

use crate::net::items::{ItemHandle, Items};
use std::collections::VecDeque;

/// The hot state: one cache line per node.
#[derive(Clone, Default)]
#[repr(align(64))]
pub(super) struct GossipNode {
    /// Items received, oldest first.
    pub history: VecDeque<CachedMessage>,
    /// Its first heartbeat, ns: those of different nodes are out of phase.
    phase_ns: u64,
    /// The cached time of the next heartbeat, ns, and its number.
    next_ns: u64,
    next_beat: u32,
    /// A heartbeat is scheduled.
    pub beating: bool,
    /// An `UPLINK` event is pending.
    pub pumping: bool,
    /// Something is [`DeferredSends`].
    pub waits: bool,
    /// It has [`DeferredSends::offers`].
    pub has_offers: bool,
    /// The index of its client.
    pub client: u8,
}

const _: () = assert!(size_of::<GossipNode>() == 64);

/// State that delays or cancels sending. It is stored separately, since small items leave at once.
#[derive(Clone, Default)]
#[repr(align(64))]
pub(super) struct DeferredSends {
    /// Bodies waiting for the uplink, in order.
    pub queue: VecDeque<Queued>,
    /// Items received and not forwarded yet.
    pub held: Vec<(ItemHandle, u32)>,
    /// Peers that have an item which is not forwarded here yet, or do not want it.
    pub unwanted: Vec<Unwanted>,
    /// Announcements of items that the node lacks, where it keeps one request open at a time.
    pub offers: Vec<Announcer>,
}

/// A body waiting for the uplink.
#[derive(Clone, Copy)]
pub(super) struct Queued {
    pub slot: ItemHandle,
    pub generation: u32,
    pub to: u32,
    pub pulled: bool,
    pub since_ns: u64,
}

/// A peer that need not be sent an item.
#[derive(Clone, Copy)]
pub(super) struct Unwanted {
    pub slot: ItemHandle,
    pub generation: u32,
    pub peer: u32,
    pub since_ns: u64,
}

/// A peer that has announced an item.
#[derive(Clone, Copy)]
pub(super) struct Announcer {
    pub slot: ItemHandle,
    pub generation: u32,
    pub peer: u32,
    /// When the node requested the item from it, ns.
    pub asked_ns: Option<u64>,
}

/// A message cache entry: the first heartbeat after its arrival in the upper 12 bits, its generation below.
#[derive(Clone, Copy)]
pub(super) struct CachedMessage {
    pub slot: ItemHandle,
    beat_and_generation: u32,
}

const GENERATION: u32 = 0xf_ffff;

impl CachedMessage {
    pub fn new(slot: ItemHandle, generation: u32, beat: u32) -> Self {
        Self { slot, beat_and_generation: beat << 20 | generation & GENERATION }
    }

    /// Its age in heartbeats at `beat`; always below 4,096.
    pub fn age(&self, beat: u32) -> u32 {
        beat.wrapping_sub(self.beat_and_generation >> 20) & 0xfff
    }

    pub fn is(&self, slot: ItemHandle, generation: u32) -> bool {
        self.slot == slot && self.beat_and_generation & GENERATION == generation & GENERATION
    }
}

impl GossipNode {
    pub fn new(phase_ns: u64, client: u8) -> Self {
        Self { client, phase_ns, next_ns: phase_ns, ..Self::default() }
    }

    /// The number of its next heartbeat after `now_ns`, and when that is, ns.
    #[inline]
    pub fn next(&mut self, now_ns: u64, heartbeat_ns: u64) -> (u32, u64) {
        if now_ns >= self.next_ns {
            self.next_beat = ((now_ns - self.phase_ns) / heartbeat_ns) as u32 + 1;
            self.next_ns = self.phase_ns + u64::from(self.next_beat) * heartbeat_ns;
        }
        (self.next_beat, self.next_ns)
    }

    /// Drops items that can no longer be requested.
    pub fn forget(&mut self, beat: u32, history_length: u32) {
        while self.history.front().is_some_and(|held| held.age(beat) >= history_length) {
            self.history.pop_front();
        }
    }
}

impl DeferredSends {
    pub fn is_empty(&self) -> bool {
        self.queue.is_empty() && self.held.is_empty() && self.unwanted.is_empty()
    }

    /// Notes a peer that need not be sent an item, and forgets items that are gone.
    pub fn note_unwanted(&mut self, items: &Items, unwanted: Unwanted) {
        if self.unwanted.len() >= 64 && self.unwanted.len().is_power_of_two() {
            self.unwanted.retain(|u| items.is_current(u.slot, u.generation));
        }
        self.unwanted.push(unwanted);
    }

    /// The same for an offer.
    pub fn note_offer(&mut self, items: &Items, offer: Announcer) {
        if self.offers.len() >= 64 && self.offers.len().is_power_of_two() {
            self.offers.retain(|known| items.is_current(known.slot, known.generation));
        }
        self.offers.push(offer);
    }
}
