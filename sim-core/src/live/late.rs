//! The nodes that were too late to vote for the shown block, and why.

use super::change::{Change, Levels, at_node};
use super::format::{duration, plural};
use super::scene::Scene;
use crate::Intervention;
use sim_engine::simulation::snapshot::{BlockSummary, CauseKind, NodeState};
use sim_model::model::population::Population;
use sim_model::records::record::Resource;
use std::cell::LazyCell;

/// The time from publication to arrival. In the parts of the delay, "propagation" is only the flight time in it.
const DELIVERY: &str = "delivering the block";

/// The shown block, once its votes were due.
pub struct Deadline<'a> {
    scene: &'a Scene,
    block: &'a BlockSummary,
    due_ns: u64,
}

impl<'a> Deadline<'a> {
    /// `None` without a deadline, before it, and if all votes of the slot were in time.
    pub fn of(scene: &'a Scene) -> Option<Self> {
        let (block, model) = (scene.block()?, scene.model()?);
        let after_ns = Levels::at(model, scene.interventions(), block.slot_start_ns).votes_by_ns;
        let (votes, due_ns) = (
            scene.snapshot().votes.get(block.key.slot.checked_sub(1)? as usize)?,
            block.slot_start_ns + after_ns,
        );
        (after_ns > 0 && scene.shown_ns >= due_ns && votes.timely < votes.due).then_some(Self {
            scene,
            block,
            due_ns,
        })
    }

    /// Whether a node with this state has stake and could not vote for the block in time.
    pub fn is_missed(&self, node: u32, state: &NodeState) -> bool {
        let has_stake = self
            .scene
            .placement()
            .and_then(|placement| placement.stakes.get(node as usize))
            .is_some_and(|stake| *stake > 0);
        has_stake && ![state.voted_ns, state.executed_ns].iter().any(|ns| (1..=self.due_ns).contains(ns))
    }

    /// The listed nodes that missed it.
    pub fn late(&self) -> impl Iterator<Item = (u32, &NodeState)> {
        let snapshot = self.scene.snapshot();
        let nodes = (0..).step_by(snapshot.states_every.max(1) as usize).zip(&snapshot.states);
        nodes.filter(|(node, state)| self.is_missed(*node, state))
    }

    /// What kept the block from a node until `done_ns`, if an intervention did.
    fn fault(&self, node: u32, done_ns: u64) -> Option<&'static str> {
        let (list, start_ns) = (self.scene.interventions(), self.block.slot_start_ns);
        let population = LazyCell::new(|| self.scene.model().map(|model| Population::of(model)));
        let was_down =
            |ns: u64| population.as_ref().is_some_and(|population| at_node(population, list, ns, node).1);
        let mut meanwhile = list.iter().filter(|made| (start_ns..=done_ns).contains(&made.at_ns));
        if meanwhile.any(|made| {
            matches!(made.change, Change::Restore { .. }) && was_down(made.at_ns.saturating_sub(1))
        }) {
            return Some("it was offline");
        }
        let is_split = |made: &Intervention| match made.change {
            Change::Partition { .. } if made.at_ns <= self.due_ns => Some(true),
            Change::Heal if made.at_ns <= start_ns => Some(false),
            _ => None,
        };
        list.iter().rev().find_map(is_split)?.then_some("the network was partitioned")
    }

    /// The main cause of a node's missed vote, and the time that it took unless it is a fault, ns.
    fn cause(&self, node: u32, state: &NodeState) -> (&'static str, Option<u64>) {
        let (start_ns, now_ns) = (self.block.slot_start_ns, self.scene.snapshot().now_ns);
        // What has not ended yet has taken until now.
        let until = |ns: u64| if ns == 0 { now_ns } else { ns };
        let (published_ns, arrived_ns) = (until(self.block.published_ns), until(state.arrived_ns));
        let here_ns = until(state.executed_ns).saturating_sub(arrived_ns);
        let import_ns = self.scene.snapshot().imports.at(node).min(here_ns);
        let causes = [
            ("publishing the block", published_ns.saturating_sub(start_ns)),
            (DELIVERY, arrived_ns.saturating_sub(published_ns)),
            ("block import", import_ns),
            ("execution and waiting for it", here_ns - import_ns),
        ];
        let (cause, took_ns) = causes.into_iter().max_by_key(|(_, ns)| *ns).unwrap_or_default();
        let fault = (state.down && state.executed_ns == 0).then_some("it is offline");
        fault
            .or_else(|| self.fault(node, until(state.executed_ns)))
            .map_or((cause, Some(took_ns)), |fault| (fault, None))
    }

    /// The missed deadline and its main cause, as a sentence.
    pub fn sentence(&self, node: u32, state: &NodeState) -> String {
        let (cause, took_ns) = self.cause(node, state);
        let took = took_ns.map(|ns| format!(" took {}", duration(ns))).unwrap_or_default();
        format!("Node {node} missed the vote due {} into the slot, mainly because {cause}{took}.", self.due())
    }

    fn due(&self) -> String {
        duration(self.due_ns - self.block.slot_start_ns)
    }

    /// The late nodes by their main cause, the largest group first: a sentence, and the nodes.
    pub fn groups(&self) -> Vec<(String, Vec<u32>)> {
        let mut causes: Vec<_> = self.late().map(|(node, state)| (self.cause(node, state), node)).collect();
        causes.sort_unstable();
        let group = |members: &[((&str, Option<u64>), u32)]| {
            let why = match (members[0].0, members[members.len() - 1].0.1) {
                ((cause, Some(least)), Some(most)) => {
                    let mut times = [least, most].map(duration).to_vec();
                    times.dedup();
                    let part = if cause == DELIVERY { self.slowest_link() } else { None };
                    format!("{cause} took {}.{}", times.join(" to "), part.unwrap_or_default())
                }
                ((fault, _), _) if members.len() > 1 => {
                    format!("{}.", fault.replace("it is", "they are").replace("it was", "they were"))
                }
                ((fault, _), _) => format!("{fault}."),
            };
            let count = plural(members.len() as u64, "node");
            let sentence =
                format!("{count} missed the vote due {} into the slot, mainly because {why}", self.due());
            (sentence, members.iter().map(|(_, node)| *node).collect::<Vec<_>>())
        };
        let mut groups: Vec<_> = causes.chunk_by(|a, b| a.0.0 == b.0.0).map(group).collect();
        groups.sort_by_key(|(_, nodes)| std::cmp::Reverse(nodes.len()));
        groups
    }

    /// Which part of the network delayed the block most, as a sentence; `None` until two thirds of the stake have executed it.
    fn slowest_link(&self) -> Option<String> {
        let spent = self.scene.snapshot().imports.spent(self.block)?;
        let parts =
            [Resource::Uplink, Resource::Downlink, Resource::Latency].into_iter().map(CauseKind::Resource);
        let largest = parts.max_by_key(|kind| spent.of(*kind))?;
        Some(format!(
            " Until two thirds of the stake had it, the largest part of that was {}.",
            largest.name()
        ))
    }
}
