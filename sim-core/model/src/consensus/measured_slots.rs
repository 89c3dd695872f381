//! Publication from measured slots: drawn together with the blobs, or replayed from a table.
//!
//! **Captures.** Operators that publish late also include more blobs, and a blob delays the block of any one operator. A draw takes the
//! blobs of a measured slot, and then a time from the blocks with as many. Only the difference between these blobs and the block's own
//! costs [`PublicationPlan::per_blob_ns`](super::beacon::PublicationPlan), so a scenario with other blobs keeps the measured operators.
//! An epoch's first block moves by the difference between first and other slots at its own percentile.
//!
//! **Leaves out.** The identity of operators: a node's slots are drawn independently of each other and of its place.
//!
//! **Source.** `data/mainnet/slots.csv`. **Checked against** medians of the raw slots in `scenario/src/library/slots.rs`, and
//! `tests/it/measured_slots.rs`.

use crate::chain::schedule::ReplayedSlot;
use crate::kernel::random::Empirical;
use crate::kernel::shared_list::SharedList;
use serde::{Deserialize, Serialize};

/// The publication times on one route, ns after the slot's start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteTimes {
    /// Classes by their minimum number of blobs, in ascending order, each with the times of its blocks.
    pub by_blobs: Vec<(u32, Empirical)>,
    /// Those of an epoch's first slot, and of the others.
    pub first_and_others: [Empirical; 2],
}

/// The joint distribution of the blobs and the publication time of measured slots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrawnSlots {
    /// Blobs per block, in millionths.
    pub blobs: Empirical,
    /// The times of blocks that a relay publishes.
    pub relayed: RouteTimes,
    /// The times of locally built blocks.
    pub local: RouteTimes,
    /// The measured delay per blob within one operator, ns.
    pub per_blob_ns: u64,
}

impl DrawnSlots {
    /// The time in ns and the blobs of the measured slot at these two percentiles, in parts per million.
    pub fn draw(&self, [time_ppm, blobs_ppm]: [u64; 2], is_relayed: bool, is_first: bool) -> (u64, u32) {
        let route = if is_relayed { &self.relayed } else { &self.local };
        let blobs = (self.blobs.quantile(blobs_ppm) + 500_000) / 1_000_000;
        // Blocks without blobs have no measured time, so they take that of the first class.
        let class =
            route.by_blobs.iter().rfind(|(from, _)| u64::from(*from) <= blobs).or(route.by_blobs.first());
        let (from, ns) = class.map_or((0, 0), |(from, times)| (u64::from(*from), times.quantile(time_ppm)));
        let [first_ns, others_ns] = route
            .first_and_others
            .each_ref()
            .map(|times| if is_first { times.quantile(time_ppm) } else { 0 });
        let ns =
            (ns + first_ns + blobs * self.per_blob_ns).saturating_sub(others_ns + from * self.per_blob_ns);
        (ns, blobs as u32)
    }

    /// Converts every time with `scale`.
    pub fn scale(&mut self, scale: impl Fn(u64) -> u64) {
        for route in [&mut self.relayed, &mut self.local] {
            let classes = route.by_blobs.iter_mut().map(|(_, times)| times);
            classes.chain(&mut route.first_and_others).for_each(|times| *times = times.map(&scale));
        }
    }
}

/// A table of slots, whose rows the measured slots of a run take in order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplayedSlots {
    /// The file that it was read from.
    pub name: String,
    /// The slots, in order.
    pub rows: SharedList<ReplayedSlot>,
    /// Whether blocks get the blobs of their rows.
    pub sets_blobs: bool,
}
