//! The interventions of a run, with their history for undo and redo.

use sim_core::live::change::Intervention;
use std::sync::Arc;

/// Lists of interventions, each an edit of the one before; the simulation follows the current one.
pub struct Script {
    lists: Vec<Arc<Vec<Intervention>>>,
    current: usize,
}

/// Edits that can be undone.
const EDITS_MAX: usize = 500;

impl Script {
    /// Starts with a scenario's interventions.
    pub fn new(list: Vec<Intervention>) -> Self {
        Self { lists: vec![Arc::new(list)], current: 0 }
    }

    /// The current list.
    pub fn list(&self) -> &Arc<Vec<Intervention>> {
        &self.lists[self.current]
    }

    /// The numbers of edits that can be undone and redone. Each of the scenario's initial
    /// interventions can be undone too.
    pub fn depth(&self) -> (usize, usize) {
        (self.current + self.lists[0].len(), self.lists.len() - 1 - self.current)
    }

    /// Records an edit.
    pub fn edited(&mut self, list: Vec<Intervention>) {
        self.lists.truncate(self.current + 1);
        self.lists.push(Arc::new(list));
        if self.lists.len() > EDITS_MAX {
            self.lists.remove(0);
        }
        self.current = self.lists.len() - 1;
    }

    /// Undoes one edit, and returns the time of the first difference, ns.
    pub fn undo(&mut self) -> Option<u64> {
        if self.current == 0 {
            // The initial interventions are undone one by one, the latest first.
            let (last, rest) = self.lists[0].split_last()?;
            let (at_ns, rest) = (last.at_ns, Arc::new(rest.to_vec()));
            self.lists.insert(0, rest);
            self.lists.truncate(EDITS_MAX);
            return Some(at_ns);
        }
        self.current -= 1;
        first_difference(&self.lists[self.current], &self.lists[self.current + 1])
    }

    /// Redoes one edit, and returns the time of the first difference, ns.
    pub fn redo(&mut self) -> Option<u64> {
        let next = self.current + 1;
        if next == self.lists.len() {
            return None;
        }
        self.current = next;
        first_difference(&self.lists[next - 1], &self.lists[next])
    }
}

/// The earliest time at which two lists differ.
pub fn first_difference(a: &[Intervention], b: &[Intervention]) -> Option<u64> {
    let same = a.iter().zip(b).take_while(|(a, b)| a == b).count();
    [a.get(same), b.get(same)].into_iter().flatten().map(|i| i.at_ns).min()
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_core::live::change::Change;

    fn load(at_ns: u64, factor_ppm: u64) -> Intervention {
        Intervention { at_ns, change: Change::Load { factor_ppm } }
    }

    #[test]
    fn undo_and_redo_say_from_when_on_things_are_different() {
        let (a, b, c) = (load(10, 1), load(20, 2), load(15, 3));
        let mut script = Script::new(vec![]);
        script.edited(vec![a.clone()]);
        script.edited(vec![a.clone(), b.clone()]);
        script.edited(vec![a.clone(), c.clone(), b.clone()]);
        assert_eq!(script.undo(), Some(15));
        assert_eq!(script.undo(), Some(20));
        assert_eq!(script.redo(), Some(20));
        assert_eq!(script.depth(), (2, 1));
        // A new edit clears the redo history.
        script.edited(vec![a.clone()]);
        assert_eq!((script.redo(), script.depth()), (None, (3, 0)));
        (0..3).for_each(|_| _ = script.undo());
        assert_eq!((script.undo(), script.list().len()), (None, 0));
    }

    #[test]
    fn what_a_scenario_brought_along_can_be_taken_back_one_by_one_and_made_again() {
        let (a, b, c) = (load(10, 1), load(20, 2), load(15, 3));
        let mut script = Script::new(vec![a.clone(), b.clone()]);
        assert_eq!(script.depth(), (2, 0));
        script.edited(vec![a.clone(), c.clone(), b.clone()]);
        assert_eq!((script.undo(), script.depth()), (Some(15), (2, 1)));
        assert_eq!((script.undo(), script.list().to_vec()), (Some(20), vec![a.clone()]));
        assert_eq!((script.undo(), script.undo(), script.depth()), (Some(10), None, (0, 3)));
        assert_eq!([script.redo(), script.redo(), script.redo()], [Some(10), Some(20), Some(15)]);
        assert_eq!((script.list().to_vec(), script.redo()), (vec![a, c, b], None));
    }
}
