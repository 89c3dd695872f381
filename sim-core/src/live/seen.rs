//! What was computed before rewinding. It lies ahead, and repeats unless something is changed.

use super::frame::Frame;
use super::whole::Whole;
use sim_engine::simulation::snapshot::BlockSummary;
use std::sync::Arc;

/// The furthest frame of the current run.
#[derive(Clone, Default)]
pub struct Seen {
    furthest: Arc<Frame>,
    /// It is valid until this time, ns; later interventions have changed.
    holds_ns: u64,
    /// The furthest summary of the whole run.
    whole: Arc<Whole>,
}

impl Seen {
    /// Records a frame.
    pub fn see(&mut self, frame: &Arc<Frame>) {
        let (a, b) = (&self.furthest.interventions, &frame.interventions);
        self.holds_ns = u64::MAX;
        if !Arc::ptr_eq(a, b) {
            let same = a.iter().zip(b.iter()).take_while(|(a, b)| a == b).count();
            let differ = [a.get(same), b.get(same)].into_iter().flatten();
            self.holds_ns = differ.map(|made| made.at_ns).min().unwrap_or(u64::MAX);
        }
        let other = frame.generation != self.furthest.generation;
        if other || frame.now_ns >= self.furthest.now_ns.min(self.holds_ns) {
            (self.furthest, self.holds_ns) = (Arc::clone(frame), u64::MAX);
        }
    }

    /// Records a summary.
    pub fn see_whole(&mut self, whole: &Arc<Whole>) {
        let order = |whole: &Whole| (whole.epoch, whole.at_ns);
        if ![0, self.whole.generation].contains(&whole.generation) || order(whole) > order(&self.whole) {
            self.whole = Arc::clone(whole);
        }
    }

    /// The furthest summary, if it is of the run that `frame` shows.
    pub fn whole(&self, frame: &Frame) -> Option<&Whole> {
        Some(&*self.whole).filter(|whole| (whole.generation, whole.epoch) == (frame.generation, frame.epoch))
    }

    /// Blocks that lie ahead of `frame` in one of the runs and will repeat unchanged.
    pub fn ahead(&self, frame: &Frame, lane: usize) -> impl Iterator<Item = &Arc<BlockSummary>> {
        let arm_snapshot = lane.checked_sub(1).and_then(|arm| self.furthest.arms.get(arm));
        let snapshot = arm_snapshot.unwrap_or(&self.furthest.snapshot);
        let (now_ns, holds_ns) = (frame.now_ns, self.holds_ns);
        // Blocks that were in flight at a change turn out differently.
        let holds = move |b: &&Arc<BlockSummary>| {
            let done_ns = b.final_ns[2].or(b.executed_ns[2]).map(|ns| b.slot_start_ns + ns);
            b.slot_start_ns > now_ns && (holds_ns == u64::MAX || done_ns.is_some_and(|ns| ns < holds_ns))
        };
        snapshot.blocks.iter().filter(holds)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Change, Intervention, Snapshot};
    use sim_engine::simulation::snapshot::BlockKey;

    fn frame(now_ns: u64, made: &[u64]) -> Arc<Frame> {
        let block = |slot: u32| {
            let slot_start_ns = u64::from(slot) * 10;
            let key = BlockKey { slot, proposer: 0 };
            Arc::new(BlockSummary { key, slot_start_ns, final_ns: [Some(5); 4], ..BlockSummary::default() })
        };
        let blocks = (1..=now_ns as u32 / 10).map(block).collect();
        let made =
            made.iter().map(|at_ns| Intervention { at_ns: *at_ns, change: Change::Cores { cores: 2 } });
        Arc::new(Frame {
            generation: 1,
            now_ns,
            snapshot: Snapshot { now_ns, blocks, ..Snapshot::default() },
            interventions: Arc::new(made.collect()),
            ..Frame::default()
        })
    }

    #[test]
    fn blocks_stay_after_going_back_until_a_change_makes_others_of_them() {
        let mut seen = Seen::default();
        let ahead = |seen: &Seen, frame: &Frame| seen.ahead(frame, 0).map(|b| b.key.slot).collect::<Vec<_>>();
        let far = frame(62, &[]);
        seen.see(&far);
        assert!(ahead(&seen, &far).is_empty());
        let back = frame(25, &[]);
        seen.see(&back);
        assert_eq!(ahead(&seen, &back), [3, 4, 5, 6]);
        // A change at 47: what is done by then stays.
        let changed = frame(25, &[47]);
        seen.see(&changed);
        assert_eq!(ahead(&seen, &changed), [3, 4]);
        seen.see(&back);
        assert_eq!(ahead(&seen, &back), [3, 4, 5, 6], "it was taken back");
        seen.see(&changed);
        let past = frame(48, &[47]);
        seen.see(&past);
        assert!(ahead(&seen, &past).is_empty());
        // After an undo, what was seen since is invalid.
        let undone = frame(30, &[]);
        seen.see(&undone);
        assert_eq!(ahead(&seen, &undone), [4]);
    }
}
