//! Where two runs diverge: what a node did in one of them, and when it does that in the other.

use crate::{Observer, SimTime, Simulation, Snapshot};
use serde::{Deserialize, Serialize};
use sim_engine::simulation::lockstep::Lockstep;
use sim_engine::simulation::snapshot::{BlockKey, NodeState, Request};
use sim_model::kernel::digest::NodeDigest;
use sim_model::net::message::MessageKind;

/// The number of blocks examined, newest first.
const BLOCKS: usize = 4;
/// The number of blocks searched for the one that differs, newest first.
const COMPARED: usize = 8;
/// The polling interval for the run that is behind, simulated ns.
const STRIDE_NS: u64 = 20_000_000;

/// Where an arm diverges from the baseline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diverged {
    /// First recorded second whose digests differ.
    pub second: u64,
    /// The exact time; the runs are equal before it.
    pub at_ns: u64,
    /// Nodes that differ first, ascending; not empty.
    pub nodes: Vec<u32>,
    /// The block whose state at the first of them differs, if it is a block's.
    pub block: Option<BlockKey>,
    /// What the first of them did at that moment in one of the runs and not in the other.
    pub cause: Option<Cause>,
}

/// An event that happened in one run and not, or not then, in the other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cause {
    /// What the node did.
    pub act: Act,
    /// Whether it did so in the arm rather than the baseline.
    pub in_arm: bool,
    /// When the other run did the same, ns; `None` if not within the slot, or unknown.
    pub other_ns: Option<u64>,
}

/// An observable action of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Act {
    /// It published the block of a slot.
    Published(BlockKey),
    /// It had received the block of a slot.
    Received(BlockKey),
    /// It had executed the block of a slot.
    Executed(BlockKey),
    /// It had received another message.
    Message(MessageKind),
    /// Something else.
    Other,
}

/// One node's state in the baseline and in an arm, just before they diverge.
pub struct Before {
    node: u32,
    /// Positions of the two runs: the baseline and the arm.
    sides: [usize; 2],
    received: [[u64; MessageKind::COUNT]; 2],
    digests: [Option<NodeDigest>; 2],
}

impl Before {
    /// Captures the node in both runs.
    pub fn new(runs: &Lockstep, arm: usize, node: u32) -> Self {
        let sides = [0, arm];
        let run = |at: usize| &runs.runs()[at];
        Self {
            node,
            sides,
            received: sides.map(|at| received(&look(run(at), node, None))),
            digests: sides.map(|at| run(at).node_digests().get(node as usize).copied()),
        }
    }

    /// What has happened at `at_ns` in only one of them; `None` if that is unknown.
    pub fn cause(&self, runs: &Lockstep, at_ns: u64) -> Option<Cause> {
        let acts = [0, 1].map(|side| {
            let run = &runs.runs()[self.sides[side]];
            let moved = run.node_digests().get(self.node as usize).copied() != self.digests[side];
            moved.then(|| act(run, self.node, at_ns, &self.received[side]))
        });
        let (act, in_arm) = match acts {
            [_, Some(act)] => (act, true),
            [Some(act), None] => (act, false),
            [None, None] => return None,
        };
        let behind = self.sides[usize::from(!in_arm)];
        let other_ns = runs.copies().into_iter().nth(behind).and_then(|run| awaited(run, self.node, act));
        Some(Cause { act, in_arm, other_ns })
    }
}

/// A run at a node, and the block that is shown.
fn look(run: &Simulation, node: u32, block: Option<BlockKey>) -> Snapshot {
    let mut snapshot = Snapshot::default();
    let request = Request { node: Some(node), block, states_max: u32::MAX, ..Request::default() };
    run.snapshot(&mut Observer::default(), &request, &mut snapshot);
    snapshot
}

fn received(snapshot: &Snapshot) -> [u64; MessageKind::COUNT] {
    snapshot.node.as_ref().map(|detail| detail.received_bytes).unwrap_or_default()
}

fn state(snapshot: &Snapshot, node: u32) -> NodeState {
    let at = node / snapshot.states_every.max(1);
    snapshot.states.get(at as usize).copied().unwrap_or_default()
}

/// What a node did at a time that has just passed.
fn act(run: &Simulation, node: u32, at_ns: u64, before: &[u64; MessageKind::COUNT]) -> Act {
    let newest = look(run, node, None);
    for block in newest.blocks.iter().rev().take(BLOCKS) {
        if block.published_ns == at_ns && block.relay.unwrap_or(block.key.proposer) == node {
            return Act::Published(block.key);
        }
        let state = state(&look(run, node, Some(block.key)), node);
        if state.executed_ns == at_ns {
            return Act::Executed(block.key);
        }
        if state.arrived_ns == at_ns {
            return Act::Received(block.key);
        }
    }
    let kinds = MessageKind::ALL.into_iter().zip(before.iter().zip(received(&newest)));
    let more = kinds.into_iter().find(|(_, (before, now))| now > *before);
    more.map_or(Act::Other, |(kind, _)| Act::Message(kind))
}

/// When the run that is behind reaches the same stage with a block, ns, within the block's slot: later blocks are
/// not decided yet.
fn awaited(mut run: Simulation, node: u32, act: Act) -> Option<u64> {
    let (Act::Published(key) | Act::Received(key) | Act::Executed(key)) = act else { return None };
    let slot_ns = run.model().chains.first().map(|chain| chain.consensus.interval_ns())?;
    let until_ns = slot_ns * (u64::from(key.slot) + 1);
    while run.now().0 < until_ns && !run.is_finished() {
        let next = SimTime((run.now().0 + STRIDE_NS).min(until_ns));
        run.run_until(next, u64::MAX).ok()?;
        let snapshot = look(&run, node, Some(key));
        let Some(block) = snapshot.focus.map(|at| &snapshot.blocks[at]).filter(|b| b.key == key) else {
            continue;
        };
        let state = state(&snapshot, node);
        let ns = match act {
            Act::Published(_) => block.published_ns,
            Act::Received(_) => state.arrived_ns,
            _ => state.executed_ns,
        };
        if ns > 0 {
            return Some(ns);
        }
    }
    None
}

/// The newest block whose state at a node differs between an arm and the baseline, or that only one of them has.
pub fn different_block(runs: &Lockstep, arm: usize, node: u32) -> Option<BlockKey> {
    let at = |run: usize, block: Option<BlockKey>| look(&runs.runs()[run], node, block);
    let keys = |s: &Snapshot| s.blocks.iter().rev().take(COMPARED).map(|b| b.key).collect::<Vec<_>>();
    let (base, other) = (at(0, None), at(arm, None));
    let mut all = keys(&base);
    all.extend(keys(&other));
    all.sort_unstable();
    all.dedup();
    let state = |s: &Snapshot, key: BlockKey| -> Option<(NodeState, u64)> {
        let block = &s.blocks[s.focus?];
        let state = s.states.get((node / s.states_every.max(1)) as usize)?;
        (block.key == key).then_some((*state, block.published_ns))
    };
    all.into_iter().rev().find(|key| state(&at(0, Some(*key)), *key) != state(&at(arm, Some(*key)), *key))
}
