//! The outages of random churn that are still to come.

use crate::kernel::sorted::SortedSet;
use crate::kernel::time::SimTime;
use crate::net::params::Scope;
use crate::scenario::churn::Churn;
use crate::scenario::plan::Change;

/// By time in ns: a node, and whether it returns.
#[derive(Clone, Default)]
pub(super) struct Churning(SortedSet<(u64, u32, bool)>);

impl Churning {
    /// Draws the outages of the `selected` nodes that begin within a span.
    pub fn add(&mut self, churn: Churn, seed: u64, selected: &[bool], [from, until]: [SimTime; 2]) {
        for (node, _) in (0..).zip(selected).filter(|(_, is_selected)| **is_selected) {
            let outages = churn.outages(seed, node, from.0).take_while(|[start_ns, _]| *start_ns < until.0);
            self.0.extend(
                outages.flat_map(|[start_ns, end_ns]| [(start_ns, node, false), (end_ns, node, true)]),
            );
        }
    }

    /// When the next node fails or returns; the end of time if none does.
    pub fn next(&self) -> SimTime {
        self.0.first().map_or(SimTime::MAX, |(at_ns, ..)| SimTime(*at_ns))
    }

    /// Takes the next change if it is due.
    pub fn take_due(&mut self, now: SimTime) -> Option<Change> {
        let (_, node, returns) = (self.next() <= now).then(|| self.0.pop_first())??;
        let of = Scope::Node(node);
        Some(if returns { Change::Restore { of } } else { Change::Kill { of } })
    }
}
