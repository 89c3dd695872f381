//! The record of a run that was stopped before its end.

use super::record::{Ending, Measurement, RunRecord};
use super::tally::{AtNodes, at_nodes};
use crate::kernel::sorted::SortedSet;

impl RunRecord {
    /// The record of a run that was stopped at `end_ns`, measured only as far as its blocks have had time to finish.
    #[must_use]
    pub fn cut_short(mut self) -> Self {
        self.cut_measurements();
        let last_slots: Vec<u32> = self.measurements.iter().map(|measured| measured.last_slot).collect();
        // The time until which users' transactions count, by chain and then by fleet.
        let of_chains = (0..last_slots.len()).map(|chain| self.submission_window_ns(chain));
        let of_fleets = self.model.rollups.iter().map(|fleet| self.planned_window_ns(fleet.l1 as usize));
        let until_ns: Vec<u64> = of_chains.chain(of_fleets).map(|[_, until_ns]| until_ns).collect();
        let counts = |chain: u32, ns: u64| ns < until_ns[chain as usize];
        self.blocks.iter_mut().for_each(|b| b.measured &= b.slot <= last_slots[b.chain as usize]);
        self.transactions.iter_mut().for_each(|t| t.measured &= counts(t.chain, t.submitted_ns));
        for fleet in &mut self.streamed.rollups.outcomes {
            fleet.measured_ns[1] = fleet.measured_ns[1].min(until_ns[fleet.chain as usize]);
        }
        let rollups = &mut self.rollups;
        rollups.transactions.iter_mut().for_each(|t| t.measured &= counts(t.chain, t.submitted_ns));
        rollups.trips.iter_mut().for_each(|t| t.measured &= counts(t.chain, t.started_ns));
        rollups.crossings.iter_mut().for_each(|c| c.measured &= counts(c.chain, c.asked_ns));
        rollups.blob_blocks.retain(|b| b.slot <= last_slots[b.chain as usize]);
        self
    }

    /// Ends the measured time as [`RunRecord::cut_short`] does, and changes nothing else.
    pub fn cut_measurements(&mut self) {
        for chain in 0..self.measurements.len() {
            self.measurements[chain] = self.finished_part(chain);
        }
    }

    /// After [`RunRecord::cut_short`], marks the chains as complete whose measured blocks have all finished.
    pub fn settle_endings(&mut self) {
        let is_awaited = |nodes: AtNodes<'_>| match nodes {
            AtNodes::Rows(rows) => rows.iter().any(|row| row.censored),
            AtNodes::Tally(tally) => tally.is_awaited,
        };
        let awaited = at_nodes(self).filter(|(block, nodes)| block.measured && is_awaited(*nodes));
        let unfinished: SortedSet<u32> = awaited.map(|(block, _)| block.chain).collect();
        for (chain, measured) in (0..).zip(&mut self.measurements) {
            if measured.ending == Ending::CutOff && !unfinished.contains(&chain) {
                measured.ending = Ending::Complete;
            }
        }
    }

    /// A chain's measured slots that started at least as long before the end as a run goes on after its last block.
    fn finished_part(&self, chain: usize) -> Measurement {
        let (mut part, consensus) = (self.measurements[chain], &self.model.chains[chain].consensus);
        if part.ending == Ending::Complete || part.ending == Ending::Stalled && !consensus.keeps_time() {
            return part;
        }
        let old_ns = self.end_ns.saturating_sub(consensus.drain_ns());
        let mut blocks =
            self.blocks.iter().filter(|b| b.chain as usize == chain && b.slot >= part.first_slot);
        let (young, young_ns) = if consensus.keeps_time() && consensus.end_ns(0).is_some() {
            let slot = old_ns / consensus.interval_ns() + 1;
            (slot as u32, slot * consensus.interval_ns())
        } else {
            let first = blocks.find(|b| b.slot_start_ns > old_ns);
            first.map_or((part.last_slot + 1, part.to_ns), |b| (b.slot, b.slot_start_ns))
        };
        part.last_slot = young.clamp(part.first_slot, part.last_slot + 1) - 1;
        part.to_ns = young_ns.clamp(part.from_ns, part.to_ns);
        part
    }
}
