//! When the nodes of a run were down, which follows from its interventions.

use super::record::RunRecord;
use crate::kernel::cold_sort::ColdSort;
use crate::kernel::sorted::SortedMap;
use crate::scenario::plan::Change;

/// By node that was down: the start and the end of each outage, ns.
pub(crate) struct Outages(SortedMap<u32, Vec<[u64; 2]>>);

/// The end of an outage that lasts beyond the run.
const OPEN: u64 = u64::MAX;

impl Outages {
    pub fn of(record: &RunRecord) -> Self {
        let mut by_node: SortedMap<u32, Vec<[u64; 2]>> = SortedMap::new();
        for (at_ns, node, is_kill) in switches(record) {
            let spans = by_node.entry(node).or_default();
            match spans.last_mut().filter(|[_, until_ns]| *until_ns == OPEN) {
                Some([_, until_ns]) if !is_kill => *until_ns = at_ns,
                None if is_kill => spans.push([at_ns, OPEN]),
                _ => {}
            }
        }
        by_node.values_mut().for_each(|spans| spans.retain(|[from_ns, until_ns]| from_ns < until_ns));
        by_node.retain(|_, spans| !spans.is_empty());
        Self(by_node)
    }

    /// Whether no node was down.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The first moment from `ns` on at which a node was down.
    pub fn next_down_ns(&self, node: u32, ns: u64) -> Option<u64> {
        let [from_ns, _] = self.0.get(&node)?.iter().find(|[_, until_ns]| *until_ns > ns)?;
        Some(ns.max(*from_ns))
    }

    /// Whether a node was down at some moment of a span, including its ends.
    pub fn was_down(&self, node: u32, [from_ns, until_ns]: [u64; 2]) -> bool {
        self.next_down_ns(node, from_ns).is_some_and(|ns| ns <= until_ns)
    }

    /// The nodes that were down at a moment.
    pub fn down_at(&self, ns: u64) -> impl Iterator<Item = u32> {
        self.0.keys().copied().filter(move |node| self.was_down(*node, [ns, ns]))
    }
}

/// Every time that a node is told to fail or to return, in the order in which that takes effect: when in ns, which, and whether it fails.
fn switches(record: &RunRecord) -> Vec<(u64, u32, bool)> {
    let (mut listed, mut drawn) = (Vec::new(), Vec::new());
    for made in record.plan.interventions.iter().filter(|made| made.at_ns < record.end_ns) {
        let (Change::Kill { of } | Change::Restore { of } | Change::Churn { of, .. }) = made.change else {
            continue;
        };
        let nodes = record.nodes.iter().map(|node| (node.region as usize, node.class as usize, node.stake));
        for (node, _) in (0..).zip(record.plan.select(of, nodes)).filter(|(_, is_selected)| *is_selected) {
            if let Change::Churn { churn, .. } = made.change {
                let all = churn
                    .outages(record.plan.seed, node, made.at_ns)
                    .flat_map(|[from_ns, until_ns]| [(from_ns, node, true), (until_ns, node, false)]);
                drawn.extend(all.take_while(|(at_ns, ..)| *at_ns < record.end_ns));
            } else {
                listed.push((made.at_ns, node, matches!(made.change, Change::Kill { .. })));
            }
        }
    }
    listed.append(&mut drawn);
    listed.cold_sort_by_key(|(at_ns, ..)| *at_ns);
    listed
}
