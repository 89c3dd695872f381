//! A running chain's health and throughput: missed slots, stale blocks, late votes and stalled finality.

use super::{Snapshot, Standing};
use sim_model::model::Model;
use sim_model::records::verdict::STALLED_SLOTS;
use std::ops::RangeInclusive;

/// The number of recent slots.
pub const RECENT_SLOTS: usize = 10;

/// The outcome of a slot.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct SlotState {
    /// Its number.
    pub slot: u32,
    /// Whether it has a canonical block.
    pub canonical: bool,
    /// Its block may still join the chain.
    pub open: bool,
    /// Its stale blocks.
    pub stale: u32,
    /// Votes that were late or missing, of those that were due; `None`: no votes are due.
    pub late: Option<f64>,
    /// Slots from the newest final block to the end of this one.
    pub behind: u32,
    /// The maximum lag in a healthy chain: three epochs, or none with single-slot finality.
    pub usually_behind: u32,
    /// It is the first slot of an epoch.
    pub starts_epoch: bool,
}

impl SlotState {
    /// Nobody published a block.
    pub fn is_missed(&self) -> bool {
        !self.canonical && !self.open && self.stale == 0
    }
}

/// The start times of the shown chain's slots. Views and mined blocks follow no clock, so their proposals are used.
pub struct SlotClock<'a> {
    snapshot: &'a Snapshot,
    interval_ns: u64,
    /// From slot 0 on, ns; `None` on a clock.
    starts_ns: Option<Vec<u64>>,
    /// The measured slots.
    measured: RangeInclusive<u32>,
}

impl<'a> SlotClock<'a> {
    /// `None` if the model has no such chain.
    pub fn of(snapshot: &'a Snapshot, model: &Model) -> Option<Self> {
        let chain = model.chains.get(snapshot.chain as usize).or(model.chains.first())?;
        let (warm_up, blocks) = model.slots_of(chain);
        let starts_ns = (!chain.consensus.keeps_time()).then(|| {
            let latest = snapshot.blocks.iter().map(|block| block.key.slot).max().unwrap_or(0);
            let mut starts_ns = vec![u64::MAX; latest as usize + 1];
            for block in &snapshot.blocks {
                let start_ns = &mut starts_ns[block.key.slot as usize];
                *start_ns = block.slot_start_ns.min(*start_ns);
            }
            // A slot without a proposal starts with the next one.
            (0..latest as usize)
                .rev()
                .for_each(|slot| starts_ns[slot] = starts_ns[slot].min(starts_ns[slot + 1]));
            starts_ns
        });
        let interval_ns = chain.consensus.interval_ns().max(1);
        Some(Self {
            snapshot,
            interval_ns,
            starts_ns,
            measured: warm_up + 1..=warm_up.saturating_add(blocks),
        })
    }

    /// The start of a slot, ns; the present for one that is still to come.
    fn start_ns(&self, slot: u32) -> u64 {
        let start_ns = match &self.starts_ns {
            Some(starts_ns) => starts_ns.get(slot as usize).copied().unwrap_or(u64::MAX),
            None => self.interval_ns * u64::from(slot),
        };
        start_ns.min(self.snapshot.now_ns)
    }

    /// The last slot that is over, up to the last measured one; 0 if none is.
    fn last_over(&self) -> u32 {
        self.last_over_until(*self.measured.end())
    }

    fn last_over_until(&self, last: u32) -> u32 {
        let current = match &self.starts_ns {
            Some(starts_ns) => starts_ns.len() as u64 - 1,
            None => self.snapshot.now_ns / self.interval_ns,
        };
        current.saturating_sub(1).min(last.into()) as u32
    }

    /// The throughput of the measured slots that are over, as the report has it.
    pub fn measured_rate(&self) -> Option<Throughput> {
        self.rate_from(*self.measured.start())
    }

    /// The throughput of the latest [`RECENT_SLOTS`] slots that are over.
    pub fn recent_rate(&self) -> Option<Throughput> {
        self.rate_from((self.last_over() + 1).saturating_sub(RECENT_SLOTS as u32).max(1))
    }

    /// Slots without a canonical block count as time, and so does a halt.
    fn rate_from(&self, first: u32) -> Option<Throughput> {
        let last = Some(self.last_over()).filter(|last| *last >= first)?;
        let mut to_ns = self.start_ns(last + 1);
        if self.starts_ns.is_some() && last < *self.measured.end() {
            // The current slot is expected to take as long as the others; any further time is a halt.
            let pace_ns = (to_ns - self.start_ns(first)) / u64::from(last + 1 - first);
            to_ns = to_ns.max(self.snapshot.now_ns.saturating_sub(pace_ns));
        }
        let seconds = (to_ns - self.start_ns(first)) as f64 / 1e9;
        let carried = || {
            let inside = self.snapshot.blocks.iter().filter(|b| (first..=last).contains(&b.key.slot));
            inside.filter(|b| b.standing == Standing::Canonical && !b.missed_payload)
        };
        (seconds > 0.0).then(|| Throughput {
            gas: carried().map(|b| b.gas_used).sum::<u64>() as f64 / seconds,
            transactions: carried().map(|b| u64::from(b.transactions)).sum::<u64>() as f64 / seconds,
        })
    }
}

/// Every slot that is over, oldest first; none on a chain without slots.
pub fn slot_states(snapshot: &Snapshot, model: &Model) -> Vec<SlotState> {
    let has_slots =
        model.chains.get(snapshot.chain as usize).is_some_and(|c| c.consensus.slot_ns().is_some());
    let Some(clock) = SlotClock::of(snapshot, model).filter(|_| has_slots) else { return Vec::new() };
    let epochs = model.chains[snapshot.chain as usize].epochs();
    // Finality by epochs comes in the slots after the measured ones.
    let latest = snapshot.blocks.last().filter(|_| epochs.is_some()).map_or(0, |block| block.key.slot);
    let over = clock.last_over_until(latest).max(clock.last_over()) as usize;
    let mut slots = vec![SlotState::default(); over];
    // When half of the nodes had a block final, and its slot.
    let mut final_at: Vec<(u64, u32)> = Vec::new();
    for block in snapshot.blocks.iter().filter(|b| b.published_ns > 0) {
        if let (Some(ns), Standing::Canonical) = (block.final_ns[0], block.standing) {
            final_at.push((block.slot_start_ns + ns, block.key.slot));
        }
        let Some(slot) = (block.key.slot as usize).checked_sub(1).and_then(|at| slots.get_mut(at)) else {
            continue;
        };
        match block.standing {
            Standing::Canonical => slot.canonical = true,
            Standing::Open => slot.open = true,
            Standing::Stale => slot.stale += 1,
        }
    }
    final_at.sort_unstable();
    let (mut known, mut newest) = (final_at.into_iter().peekable(), 0);
    for (at, slot) in slots.iter_mut().enumerate() {
        slot.slot = at as u32 + 1;
        let end_ns = clock.start_ns(slot.slot + 1);
        while let Some((_, finalised)) = known.next_if(|(ns, _)| *ns <= end_ns) {
            newest = newest.max(finalised);
        }
        slot.behind = slot.slot.saturating_sub(newest);
        slot.usually_behind = epochs.map_or(0, |epochs| epochs.finality_slots());
        slot.starts_epoch =
            epochs.is_some_and(|epochs| epochs.slots > 1 && slot.slot.is_multiple_of(epochs.slots));
        let votes = snapshot.votes.get(at).filter(|votes| votes.due > 0);
        slot.late = votes.map(|votes| 1.0 - f64::from(votes.timely) / f64::from(votes.due));
    }
    slots
}

/// The latest slots together.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct RecentHealth {
    /// The number of slots.
    pub slots: u32,
    /// Those without a block.
    pub missed: u32,
    /// Their stale blocks.
    pub stale: u32,
    /// Votes that were late or missing.
    pub late: f64,
    /// Slots since the newest final block.
    pub behind: u32,
    /// The maximum lag in a healthy chain.
    pub usually_behind: u32,
}

impl RecentHealth {
    /// Over the latest of some slots; `None` without any.
    pub fn now(slots: &[SlotState]) -> Option<Self> {
        let recent = &slots[slots.len().saturating_sub(RECENT_SLOTS)..];
        let last = recent.last()?;
        let late: Vec<f64> = recent.iter().filter_map(|slot| slot.late).collect();
        Some(Self {
            slots: recent.len() as u32,
            missed: recent.iter().filter(|slot| slot.is_missed()).count() as u32,
            stale: recent.iter().map(|slot| slot.stale).sum(),
            late: late.iter().sum::<f64>() / late.len().max(1) as f64,
            behind: last.behind,
            usually_behind: last.usually_behind,
        })
    }

    /// Whether finality has stalled.
    pub fn is_stalled(&self) -> bool {
        self.behind > self.usually_behind + STALLED_SLOTS
    }

    /// Whether a large share of the slots adds no block to the chain.
    pub fn is_losing(&self) -> bool {
        (self.missed + self.stale) * 4 >= self.slots.max(1)
    }
}

/// Gas and transactions per second, over completed slots.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Throughput {
    /// Gas.
    pub gas: f64,
    /// Transactions.
    pub transactions: f64,
}
