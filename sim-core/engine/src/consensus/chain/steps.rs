//! Steps: times that a scenario states for a block, at a place in its path.
//!
//! **Captures.** A step on the execution cores lengthens or replaces a block's turn on them if it belongs to building or to execution,
//! so it overlaps with the arrival of slices as these do. Any other step holds the block until a timer fires. A step before
//! forwarding is taken for each message of the block, with that message's share of the contents.
//!
//! **Leaves out** measured writes: a replaced execution still has the background writes of its cost profile.
//!
//! **Parameters.** [`Step`](sim_model::consensus::steps::Step). **Checked against** times worked out by hand in `tests/it/steps.rs`.

use super::ChainContext;
use super::executing::Start;
use crate::chain::tree::BlockIx;
use crate::consensus::PassOn;
use crate::consensus::ledger::{GENESIS, LedgerBlock};
use crate::consensus::step_times::{Handling, StepTimes, StepWork, scaled};
use crate::execution::host::ChainTimer;
use crate::net::fabric::Fabric;
use sim_model::consensus::formula::{Facts, share_of, without_contents};
use sim_model::consensus::steps::StepPlace;
use sim_model::gossip::params::ForwardRule;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::{SimDuration, SimTime};

/// In the number of a timer, the gate is above the bits of the block.
const BLOCK_BITS: u32 = 30;
/// A block whose parent's step was stretched by an outage looks again after this long.
const RETRY: SimDuration = SimDuration::from_millis(1);

/// What waits at a node while steps hold a block.
#[derive(Clone, Copy, Debug)]
pub(super) enum Gate {
    /// Its turn on the cores.
    Execution(Start),
    /// Its acceptance, at a node that executes it afterwards.
    Acceptance,
    /// Its verification, at a node that has executed it and votes then.
    Verification,
}

/// The numbers of the gates, in keys and timers.
const EXECUTION: u32 = 0;
const ACCEPTANCE: u32 = 1;
const VERIFICATION: u32 = 2;

impl Gate {
    fn number(self) -> u32 {
        match self {
            Self::Execution(_) => EXECUTION,
            Self::Acceptance => ACCEPTANCE,
            Self::Verification => VERIFICATION,
        }
    }
}

/// A block's turn on a node's cores.
#[derive(Clone, Copy, Debug)]
pub(in crate::consensus) struct Turn {
    pub ns: u64,
    /// The part of it that steps add to the execution, ns.
    pub added_ns: u64,
}

/// The time for which steps hold a block at a node.
#[derive(Clone, Copy, Debug)]
struct Hold {
    gate: Gate,
    began: SimTime,
    until: SimTime,
    /// Without the wait for the execution cores, ns.
    own_ns: u64,
    is_over: bool,
}

/// The steps of a chain, and the blocks that are in them.
#[derive(Clone, Debug, Default)]
pub(in crate::consensus) struct Steps {
    pub times: StepTimes,
    /// Whether any step concerns more than forwarding. If none does, the others cost a run nothing.
    is_used: bool,
    holds: SortedMap<(BlockIx, NodeId, u32), Hold>,
    /// By node: its holds that are not over.
    pending: SortedMap<NodeId, u32>,
    /// The turns of open blocks to which steps add.
    turns: SortedMap<(BlockIx, NodeId), Turn>,
}

impl Steps {
    pub fn new(times: StepTimes) -> Self {
        let is_used = times.all().iter().any(|step| step.at != StepPlace::BeforeForwarding);
        Self { times, is_used, ..Self::default() }
    }

    /// The time in which an idle node on an ideal host executes a block that takes `modelled_ns` without steps, ns.
    pub fn execution_ns(&self, fabric: &Fabric, node: NodeId, facts: &Facts, modelled_ns: u64) -> u64 {
        if !self.is_used {
            return modelled_ns;
        }
        let (stated, added) = self.times.of_handling(fabric, node, Handling::Importing, facts);
        stated.map_or(modelled_ns, StepWork::total_ns) + added.total_ns()
    }

    /// The time in which a node builds a block: on its cores, and as a delay after that, ns. `modelled_ns` is the time without steps;
    /// `None` if the node does not execute what it builds.
    pub fn building_ns(
        &self,
        fabric: &Fabric,
        node: NodeId,
        facts: &Facts,
        modelled_ns: Option<u64>,
    ) -> [u64; 2] {
        if !self.is_used {
            return [modelled_ns.unwrap_or(0), 0];
        }
        let at_own_speed = |work: StepWork| StepWork {
            varying_ns: scaled(work.varying_ns, 1_000_000, fabric.host_speed_ppm(node)),
            ..work
        };
        let handling = if modelled_ns.is_some() { Handling::Building } else { Handling::Ordering };
        let (stated, added) = self.times.of_handling(fabric, node, handling, facts);
        let (stated, added) = (stated.map(at_own_speed), at_own_speed(added));
        [stated.map(StepWork::total_ns).or(modelled_ns).unwrap_or(0) + added.on_cores_ns(), added.delay_ns]
    }

    /// A block's turn on a node's cores. It takes `modelled_ns` without steps, and `on_host` applies the host's variation.
    pub fn turn(
        &self,
        fabric: &mut Fabric,
        node: NodeId,
        facts: &Facts,
        modelled_ns: u64,
        on_host: impl FnOnce(&mut Fabric, u64) -> u64,
    ) -> Turn {
        if !self.is_used {
            return Turn { ns: on_host(fabric, modelled_ns), added_ns: 0 };
        }
        let (stated, added) = self.times.of_handling(fabric, node, Handling::Importing, facts);
        let execution = stated.unwrap_or(StepWork { varying_ns: modelled_ns, ..StepWork::default() });
        let usual_ns = execution.varying_ns + added.varying_ns;
        let varied_ns = on_host(fabric, usual_ns);
        Turn {
            ns: varied_ns + execution.cores_ns + added.cores_ns,
            added_ns: added.cores_ns + scaled(added.varying_ns, varied_ns, usual_ns),
        }
    }

    /// Keeps a turn for the breakdown of the block's delay.
    pub fn note_turn(&mut self, ix: BlockIx, node: NodeId, turn: Turn) {
        if turn.added_ns > 0 {
            self.turns.insert((ix, node), turn);
        }
    }

    /// Queues work on the node's resources. Returns when it is done, and how long it takes without the wait for the execution cores, ns.
    fn run(cx: &mut ChainContext<'_>, ix: BlockIx, work: StepWork) -> (SimTime, u64) {
        let (now, node) = (cx.now.time, cx.node);
        let mut end_ns = now.0;
        if work.other_core_ns > 0 {
            end_ns = cx.fabric.on_host_core(node, end_ns, work.other_core_ns);
        }
        let mut own_ns = end_ns - now.0 + work.delay_ns;
        if work.on_cores_ns() > 0 {
            let varied_ns =
                cx.core.execution.on_host_ns(cx.fabric, node, now, cx.ledger.id(ix), work.varying_ns);
            end_ns = cx.cpu().run(end_ns, work.cores_ns + varied_ns).1;
            own_ns += work.cores_ns + varied_ns;
        }
        (SimTime(end_ns + work.delay_ns), own_ns)
    }

    /// When the node forwards a block, a payload or a slice that it has received; `unchecked` where blocks are forwarded only after
    /// execution. Under ePBS, only a payload `has_contents`.
    pub fn forwarding(
        cx: &mut ChainContext<'_>,
        content: u32,
        has_contents: bool,
        unchecked: PassOn,
    ) -> PassOn {
        if cx.core.execution.forward_rule() == ForwardRule::AfterExecution {
            return unchecked;
        }
        if cx.core.steps.times.all().is_empty() {
            return PassOn::Now;
        }
        let (ix, count) = cx.core.slices.part_of(content).unwrap_or((GENESIS, 1));
        let facts = match has_contents {
            true => share_of(&cx.ledger.get(ix).facts, count),
            false => Self::voted_on(cx, ix),
        };
        let work = cx.core.steps.times.work(cx.fabric, cx.node, StepPlace::BeforeForwarding, &facts);
        match work.filter(|work| work.total_ns() > 0) {
            Some(work) => PassOn::After((Self::run(cx, ix, work).0 - cx.now.time).0),
            None => PassOn::Now,
        }
    }

    /// What a node has of a block when it votes: under ePBS, the consensus block alone.
    fn voted_on(cx: &ChainContext<'_>, ix: BlockIx) -> Facts {
        let facts = &cx.ledger.get(ix).facts;
        cx.plan.payload.as_ref().map_or(*facts, |payload| without_contents(facts, payload.block_bytes))
    }

    /// The time of an idle node's steps before its vote for a block, ns.
    pub fn before_vote_ns(cx: &ChainContext<'_>, ix: BlockIx, node: NodeId) -> u64 {
        let work =
            cx.core.steps.times.work(&*cx.fabric, node, StepPlace::BeforeVote, &Self::voted_on(cx, ix));
        work.map_or(0, StepWork::total_ns)
    }

    /// A block has reached a gate at the node. Returns whether steps hold it; if so, a timer brings it to the gate again.
    #[inline]
    pub(super) fn hold(cx: &mut ChainContext<'_>, ix: BlockIx, gate: Gate) -> bool {
        cx.core.steps.is_used && Self::begin(cx, ix, gate)
    }

    fn begin(cx: &mut ChainContext<'_>, ix: BlockIx, gate: Gate) -> bool {
        let (node, block, steps) = (cx.node, cx.ledger.get(ix), &cx.core.steps);
        if let Some(hold) = steps.holds.get(&(ix, node, gate.number())) {
            return !hold.is_over;
        }
        let work = match gate {
            Gate::Execution(Start::Building(_)) => None,
            Gate::Execution(_) if cx.core.validators.of(node).executes() => steps
                .times
                .work(cx.fabric, node, StepPlace::BeforeExecution, &block.facts)
                .map(|work| StepWork { cores_ns: 0, varying_ns: 0, ..work }),
            Gate::Acceptance | Gate::Verification if block.publisher != node && !block.closed => {
                steps.times.work(cx.fabric, node, StepPlace::BeforeVote, &Self::voted_on(cx, ix))
            }
            _ => None,
        };
        let work = work.unwrap_or_default();
        if work.total_ns() == 0 && steps.parent_held_until(block, node, gate.number()).is_none() {
            return false;
        }
        let (until, own_ns) = Self::run(cx, ix, work);
        cx.core.steps.holds.insert(
            (ix, node, gate.number()),
            Hold { gate, began: cx.now.time, until, own_ns, is_over: false },
        );
        *cx.core.steps.pending.entry(node).or_default() += 1;
        cx.timer_at(node, until, ChainTimer::Step, gate.number() << BLOCK_BITS | ix.0);
        true
    }

    /// Under deferred execution, a block with shorter steps must not reach the cores before its parent.
    fn parent_held_until(&self, block: &LedgerBlock, node: NodeId, gate: u32) -> Option<SimTime> {
        let hold = self.holds.get(&(block.built_on, node, gate)).filter(|_| gate == EXECUTION)?;
        (!hold.is_over).then_some(hold.until)
    }

    /// The timer of a hold has fired. Returns the block and its gate if it may pass now.
    pub(super) fn on_timer(cx: &mut ChainContext<'_>, number: u32) -> Option<(BlockIx, Gate)> {
        let (ix, gate) = (BlockIx(number % (1 << BLOCK_BITS)), number >> BLOCK_BITS);
        let (node, now) = (cx.node, cx.now.time);
        let again = cx.core.steps.parent_held_until(cx.ledger.get(ix), node, gate);
        let again = again.map(|until| if until < now { now + RETRY } else { until + SimDuration(1) });
        let hold = cx.core.steps.holds.get_mut(&(ix, node, gate))?;
        (hold.until, hold.is_over) = (again.unwrap_or(now), again.is_none());
        let gate = hold.gate;
        if let Some(at) = again {
            cx.timer_at(node, at, ChainTimer::Step, number);
            return None;
        }
        *cx.core.steps.pending.entry(node).or_default() -= 1;
        Some((ix, gate))
    }

    /// Whether steps hold any block at a node.
    pub fn is_busy(&self, node: NodeId) -> bool {
        self.pending.get(&node).is_some_and(|count| *count > 0)
    }

    /// For how long steps held a block before its turn on a node's cores.
    pub fn held_before_execution(&self, ix: BlockIx, node: NodeId) -> SimDuration {
        self.holds.get(&(ix, node, EXECUTION)).map_or(SimDuration::ZERO, |hold| hold.until - hold.began)
    }

    /// When a node had executed an open block whose verification then waited for steps, ns.
    pub fn executed_ns(&self, ix: BlockIx, node: NodeId) -> Option<u64> {
        Some(self.holds.get(&(ix, node, VERIFICATION))?.began.0)
    }

    /// The time of an open block's steps at a node: as a part of `executing_ns` on its cores, and beside that within a span, ns.
    pub fn spent_ns(
        &self,
        ix: BlockIx,
        node: NodeId,
        executing_ns: u64,
        [from_ns, until_ns]: [u64; 2],
    ) -> [u64; 2] {
        if !self.is_used {
            return [0; 2];
        }
        let holds = (EXECUTION..=VERIFICATION).filter_map(|gate| self.holds.get(&(ix, node, gate)));
        let within = |hold: &Hold| {
            hold.until.0.min(until_ns).saturating_sub(hold.until.0.saturating_sub(hold.own_ns).max(from_ns))
        };
        let turn = self.turns.get(&(ix, node));
        [turn.map_or(0, |turn| scaled(executing_ns, turn.added_ns, turn.ns)), holds.map(within).sum()]
    }

    pub fn forget(&mut self, ix: BlockIx) {
        self.holds.retain(|(block, ..), hold| *block > ix || !hold.is_over);
        self.turns.retain(|(block, _), _| *block > ix);
    }
}
