//! The interventions of a run in the order of their times, both applied and pending.

use super::ApplyError;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::time::SimTime;
use sim_model::model::intervention::{Change, Intervention};

/// The applied and pending interventions.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Timeline {
    list: Vec<Intervention>,
    /// Number of applied interventions.
    done: usize,
}

impl Timeline {
    /// A timeline with nothing applied yet; the order of equal times is kept.
    pub fn new(mut list: Vec<Intervention>) -> Self {
        list.cold_sort_by_key(|i| i.at_ns);
        Self { list, done: 0 }
    }

    /// All interventions.
    pub fn list(&self) -> &[Intervention] {
        &self.list
    }

    /// When the next takes effect; the end of time if there is none.
    pub fn next(&self) -> SimTime {
        self.list.get(self.done).map_or(SimTime::MAX, |i| SimTime(i.at_ns))
    }

    /// Whether nodes are going to be restored or reconnected, or to behave otherwise, before `end`.
    pub fn restores_before(&self, end: SimTime) -> bool {
        self.list[self.done..].iter().any(|i| {
            i.at_ns < end.0
                && matches!(i.change, Change::Restore { .. } | Change::Heal | Change::Behave { .. })
        })
    }

    /// When a behaviour changed last, ns; 0 if none has.
    pub fn behaved_ns(&self) -> u64 {
        self.list[..self.done]
            .iter()
            .rfind(|i| matches!(i.change, Change::Behave { .. }))
            .map_or(0, |i| i.at_ns)
    }

    /// Takes the next if it is due at `now`.
    pub fn take_due(&mut self, now: SimTime) -> Option<Intervention> {
        let next = self.list.get(self.done).filter(|i| i.at_ns <= now.0)?;
        self.done += 1;
        Some(next.clone())
    }

    /// Adds a pending intervention, after others with the same time.
    pub fn insert(&mut self, intervention: Intervention) {
        let place = self.list.partition_point(|i| i.at_ns <= intervention.at_ns);
        self.list.insert(place.max(self.done), intervention);
    }

    /// Replaces the pending interventions by those in `list` after the applied ones. Nothing new may come before `now_ns`.
    pub fn replace(&mut self, list: Vec<Intervention>, now_ns: u64) -> Result<(), ApplyError> {
        let new = Self::new(list);
        if let Some(i) = (0..self.done).find(|&i| new.list.get(i) != Some(&self.list[i])) {
            return Err(ApplyError::Past { at_ns: self.list[i].at_ns });
        }
        if let Some(late) = new.list[self.done..].first().filter(|i| i.at_ns < now_ns) {
            return Err(ApplyError::Late { at_ns: late.at_ns, now_ns });
        }
        self.list = new.list;
        Ok(())
    }
}
