//! When the nodes of a run were down, which follows from its interventions.

use super::record::RunRecord;
use crate::kernel::cold_sort::ColdSort;
use crate::kernel::sorted::SortedMap;
use crate::model::downtime::Downtime;
use crate::model::intervention::Change;
use crate::net::params::Scope;
use std::cell::LazyCell;

/// By node that was down: the start and the end of each outage, ns.
pub struct Outages(SortedMap<u32, Vec<[u64; 2]>>);

/// The end of an outage that lasts beyond the run.
const OPEN: u64 = u64::MAX;

impl Outages {
    /// The outages of a run.
    pub fn of(record: &RunRecord) -> Self {
        let mut by_node: SortedMap<u32, Vec<[u64; 2]>> = SortedMap::new();
        let mut note = |downtime: &Downtime, (at_ns, node): (u64, u32)| {
            let spans = by_node.entry(node).or_default();
            match spans.last_mut().filter(|[_, until_ns]| *until_ns == OPEN) {
                Some([_, until_ns]) if !downtime.is_down(node) => *until_ns = at_ns,
                None if downtime.is_down(node) => spans.push([at_ns, OPEN]),
                _ => {}
            }
        };
        let (model, mut downtime) = (&record.model, Downtime::default());
        let changes = model.interventions.iter().filter(|made| Downtime::concerns(&made.change));
        let mut changes: Vec<_> = changes.filter(|made| made.at_ns < record.end_ns).collect();
        changes.cold_sort_by_key(|made| made.at_ns);
        let selected = selection(record);
        for made in changes.into_iter().map(Some).chain([None]) {
            while let Some(switch) = downtime.advance(made.map_or(record.end_ns, |made| made.at_ns)) {
                note(&downtime, switch);
            }
            let Some(made) = made else { break };
            let selected = selected(&made.change);
            downtime.change(model.seed, made.at_ns, &made.change, &selected);
            let nodes = (0..).zip(selected).filter(|(_, is_selected)| *is_selected);
            nodes.for_each(|(node, _)| note(&downtime, (made.at_ns, node)));
        }
        by_node.values_mut().for_each(|spans| spans.retain(|[from_ns, until_ns]| from_ns < until_ns));
        by_node.retain(|_, spans| !spans.is_empty());
        Self(by_node)
    }

    /// Whether no node was down.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Every outage: its node, its start and its end, which is `u64::MAX` if it lasts.
    pub fn all(&self) -> impl Iterator<Item = (u32, [u64; 2])> {
        self.0.iter().flat_map(|(node, spans)| spans.iter().map(|span| (*node, *span)))
    }

    /// The first moment from `ns` on at which a node was down.
    pub fn next_down_ns(&self, node: u32, ns: u64) -> Option<u64> {
        let spans = self.0.get(&node)?;
        let [from_ns, _] = spans.get(spans.partition_point(|[_, until_ns]| *until_ns <= ns))?;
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

/// A function that says for each node of a run whether one of its interventions selects it.
pub fn selection(record: &RunRecord) -> impl Fn(&Change) -> Vec<bool> {
    let population = LazyCell::new(|| {
        let nodes = record.nodes.iter().map(|node| (node.region as usize, node.class as usize, node.stake));
        record.model.population_with(&nodes.collect::<Vec<_>>())
    });
    move |change| {
        let mut selected = population.select(change.scope().unwrap_or(Scope::All));
        selected.truncate(record.nodes.len());
        selected
    }
}

/// The stake that still votes at the end of a run, apart from churn, and since when it does, ns. `None` without interventions on it.
pub(crate) fn voting_stake(record: &RunRecord) -> Option<(u64, u64)> {
    let (mut downtime, mut is_silent, mut latest) =
        (Downtime::default(), vec![false; record.nodes.len()], None);
    let selected = selection(record);
    for made in record.model.interventions.iter().filter(|made| made.at_ns < record.end_ns) {
        match made.change {
            Change::Kill { .. } | Change::Restore { .. } => {
                downtime.change(record.model.seed, made.at_ns, &made.change, &selected(&made.change));
            }
            Change::Behave { behaviour, .. } => {
                let nodes = is_silent.iter_mut().zip(selected(&made.change));
                nodes
                    .filter(|(_, is_selected)| *is_selected)
                    .for_each(|(silent, _)| *silent = !behaviour.votes());
            }
            _ => continue,
        }
        let voters = (0..)
            .zip(&record.nodes)
            .filter(|(node, _)| !downtime.is_killed(*node) && !is_silent[*node as usize]);
        let stake = voters.map(|(_, voter)| voter.stake).sum();
        latest = latest.filter(|(before, _)| *before == stake).or(Some((stake, made.at_ns)));
    }
    latest
}
