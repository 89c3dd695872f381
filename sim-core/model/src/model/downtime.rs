//! Which nodes are down, and why. The engine, the results and the warnings all follow these rules.
//!
//! A node is down while a `Kill` holds it, or while it is in an outage of its churn.
//!
//! | change | effect |
//! |---|---|
//! | `Restore` with the selector of a `Kill` | ends that `Kill` alone |
//! | another `Restore`, or `Restore(All)` | takes its nodes out of every `Kill` |
//! | `Churn` | replaces the churn of its nodes, including an outage in progress |

use super::churn::OutageSchedule;
use super::population::Population;
use crate::kernel::sorted::{SortedMap, SortedSet};
use crate::model::Model;
use crate::model::intervention::{Change, Intervention};
use crate::net::params::{Scope, Selector};
use std::cell::LazyCell;

/// The churn of one node.
#[derive(Clone)]
struct Churning {
    /// The start and the end of the outage that is in progress or comes next, ns.
    outage: [u64; 2],
    is_down: bool,
    later: OutageSchedule,
}

impl Churning {
    fn next_ns(&self) -> u64 {
        self.outage[usize::from(self.is_down)]
    }
}

/// The causes of all outages at one moment.
#[derive(Clone, Default)]
pub struct Downtime {
    /// By the selector of a `Kill`: the nodes that it still holds.
    kills: SortedMap<Selector, Vec<u32>>,
    /// By node: the number of `Kill`s that hold it.
    holds: Vec<u32>,
    churning: SortedMap<u32, Churning>,
    /// When each churning node next fails or returns, ns.
    due: SortedSet<(u64, u32)>,
}

impl Downtime {
    /// Whether [`Downtime::change`] handles a change.
    pub fn concerns(change: &Change) -> bool {
        matches!(change, Change::Kill { .. } | Change::Restore { .. } | Change::Churn { .. })
    }

    /// Applies a change; `selected` is indexed by node. Only selected nodes can fail or return because of it.
    pub fn change(&mut self, seed: u64, at_ns: u64, change: &Change, selected: &[bool]) {
        let nodes = || (0..).zip(selected).filter(|(_, is_selected)| **is_selected).map(|(node, _)| node);
        let is_selected = |node: &u32| selected.get(*node as usize) == Some(&true);
        self.holds.resize(self.holds.len().max(selected.len()), 0);
        let holds = &mut self.holds;
        match *change {
            Change::Kill { of } => {
                let earlier = self.kills.insert(of.into(), nodes().collect()).unwrap_or_default();
                nodes().for_each(|node| holds[node as usize] += 1);
                earlier.into_iter().for_each(|node| holds[node as usize] -= 1);
            }
            Change::Restore { of } => {
                let killed_nodes = self.kills.remove(&of.into());
                killed_nodes.iter().flatten().for_each(|node| holds[*node as usize] -= 1);
                for held in self.kills.values_mut().filter(|_| killed_nodes.is_none() || of == Scope::All) {
                    held.extract_if(.., |node| is_selected(node)).for_each(|node| holds[node as usize] -= 1);
                }
                self.kills.retain(|_, held| !held.is_empty());
            }
            Change::Churn { churn, .. } => {
                for node in nodes() {
                    if let Some(earlier) = self.churning.remove(&node) {
                        self.due.remove(&(earlier.next_ns(), node));
                    }
                    let mut later = churn.outages(seed, node, at_ns);
                    if let Some(outage) = later.next() {
                        let churning = Churning { outage, is_down: outage[0] == at_ns, later };
                        self.due.insert((churning.next_ns(), node));
                        self.churning.insert(node, churning);
                    }
                }
            }
            _ => {}
        }
    }

    /// When churn next changes something, ns; `u64::MAX` if it never does.
    pub fn next_ns(&self) -> u64 {
        self.due.first().map_or(u64::MAX, |(at_ns, _)| *at_ns)
    }

    /// Lets the next outage of the churn begin or end, if that is before `until_ns`. Returns when, in ns, and at which node.
    pub fn advance(&mut self, until_ns: u64) -> Option<(u64, u32)> {
        let (at_ns, node) = (self.next_ns() < until_ns).then(|| self.due.pop_first())??;
        let churning = self.churning.get_mut(&node).expect("only churning nodes are due");
        if churning.is_down {
            churning.outage = churning.later.next().expect("churn that has begun goes on");
        }
        churning.is_down = !churning.is_down;
        self.due.insert((churning.next_ns(), node));
        Some((at_ns, node))
    }

    /// Whether an outage holds the node down.
    pub fn is_killed(&self, node: u32) -> bool {
        self.holds.get(node as usize).is_some_and(|holds| *holds > 0)
    }

    /// Whether churn takes it down from time to time.
    pub fn is_churning(&self, node: u32) -> bool {
        self.churning.contains_key(&node)
    }

    /// Whether it is down for either reason.
    pub fn is_down(&self, node: u32) -> bool {
        self.is_killed(node) || self.churning.get(&node).is_some_and(|churning| churning.is_down)
    }
}

/// The number of outages that the churn of a model is expected to cause until its planned end.
pub fn expected_outages(model: &Model, changes: &[Intervention]) -> f64 {
    let (population, end_ns) =
        (LazyCell::new(|| Population::of(model)), model.end_ns().unwrap_or_else(|| model.latest_end_ns()));
    // By node: when a later churn takes over, ns.
    let (mut until_ns, mut outages) = (Vec::new(), 0.0);
    for made in changes.iter().rev().filter(|made| made.at_ns < end_ns) {
        let Change::Churn { of: scope, churn } = made.change else { continue };
        let selected = population.select(scope);
        until_ns.resize(selected.len(), end_ns);
        for (until_ns, _) in until_ns.iter_mut().zip(selected).filter(|(_, is_selected)| *is_selected) {
            let span_ns = std::mem::replace(until_ns, made.at_ns).saturating_sub(made.at_ns);
            outages +=
                churn.offline_share() + span_ns as f64 / (churn.online.mean_ns() + churn.offline.mean_ns());
        }
    }
    outages
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::churn::{Churn, Times};

    /// Of four nodes, region 0 has the first two, and client 0 the middle ones.
    fn down_after(changes: &[Change]) -> [bool; 4] {
        let mut downtime = Downtime::default();
        for change in changes {
            let selected = [0, 1, 2, 3].map(|node| match change.scope() {
                Some(Scope::Region(_)) => node < 2,
                Some(Scope::Client(_)) => node == 1 || node == 2,
                Some(Scope::Node(selected)) => selected == node,
                _ => true,
            });
            downtime.change(1, 0, change, &selected);
        }
        [0, 1, 2, 3].map(|node| downtime.is_down(node))
    }

    #[test]
    fn a_node_is_up_when_all_causes_have_ended() {
        let (kill, restore) = (|scope| Change::Kill { of: scope }, |scope| Change::Restore { of: scope });
        let (region, client) = (Scope::Region(0), Scope::Client(0));
        assert_eq!(down_after(&[kill(region), kill(client), restore(region)]), [false, true, true, false]);
        assert_eq!(down_after(&[kill(region), kill(client), restore(region), restore(client)]), [false; 4]);
        assert_eq!(
            down_after(&[kill(region), kill(client), restore(Scope::Node(1))]),
            [true, false, true, false]
        );
        assert_eq!(
            down_after(&[kill(Scope::Node(0)), kill(region), kill(region), restore(region)]),
            [true, false, false, false]
        );
        assert_eq!(down_after(&[kill(region), kill(Scope::All), restore(Scope::All)]), [false; 4]);
        let churn = |scope, online, offline| Change::Churn { of: scope, churn: Churn::new(online, offline) };
        let away = churn(client, Times::Fixed { ns: 1 }, Times::Fixed { ns: 1 << 60 });
        let stop = churn(Scope::All, Times::Forever, Times::Forever);
        assert_eq!(
            down_after(&[away.clone(), kill(region), restore(Scope::All)]),
            [false, true, true, false]
        );
        assert_eq!(down_after(&[away, kill(region), stop]), [true, true, false, false]);
    }
}
