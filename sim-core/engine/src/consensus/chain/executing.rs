//! When blocks are executed, and for how long: before the vote, after it, or after the votes of others.
//!
//! **Captures** [`Pipeline`]. A node *accepts* a block when it may vote for it and build on it, and has *executed* it when
//! it knows the state after it. With `BeforeVoting` the one follows from the other. Otherwise a block is accepted on arrival,
//! once the state that it depends on exists: that of its parent (`AfterVoting`), or of the block whose state root it
//! holds, if any. It is executed in the order of the chain: right after that, or at a later moment (`held`). A proposer that
//! does not wait for its own execution begins it when its slot does. A node that executes too slowly falls
//! behind: it accepts later, misses votes, and proposes late in its slot or not at all, so that the chain slows down with
//! it. When a user is notified of a transaction, it has been executed, whatever the pipeline.
//!
//! A block is costed for every hardware class when it is built, and again if an intervention changes execution while it is
//! open. An execution that has begun keeps its duration.
//!
//! **Leaves out.** That proposers that do not execute cannot know which transactions fail, and how much gas the others
//! leave unused (Monad charges the gas limit for that reason). Payloads that follow their blocks: [`super::payload`].
//!
//! **Parameters.** [`ExecutionPlan`](sim_model::execution::params::ExecutionPlan). **Source.** Deferred execution: Monad's
//! documentation ("Asynchronous execution", state root after three blocks). After the vote: EIP-7732, whose attesters vote
//! for the consensus block before the payload is executed.
//!
//! **Checked against.** Times worked out by hand, and the sum of the parts of each time, in `tests/it/pipeline.rs`.

use super::ChainContext;
use super::held::HeldBlocks;
use super::steps::{Gate, Steps, Turn};
use crate::chain::block::BlockId;
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::{GENESIS, Ledger};
use crate::execution::host::ChainTimer;
use crate::net::fabric::Fabric;
use sim_model::consensus::path::AwaitedBy;
use sim_model::execution::params::Pipeline;
use sim_model::gossip::params::ForwardRule;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::{SimDuration, SimTime};

/// The order of executing, voting and forwarding on a chain, and the executions that an intervention has affected.
#[derive(Clone, Debug)]
pub(in crate::consensus) struct Execution {
    pipeline: Pipeline,
    forward: ForwardRule,
    /// An intervention has changed the pipeline, so blocks that were taken under another may be in progress.
    has_changed: bool,
    /// The durations of executions that had begun when their costs changed, or that differ from those of their cost class.
    running: SortedMap<(BlockIx, NodeId), SimDuration>,
    /// The waits of open blocks that arrived before their ancestors were executed.
    waits: SortedMap<(BlockIx, NodeId), Wait>,
    pub held: HeldBlocks,
    /// By cost class: the cores that an execution keeps busy.
    pub threads: Vec<u32>,
}

/// For how long a node's cores were idle while a block waited for its ancestors.
#[derive(Clone, Copy, Debug, Default)]
struct Wait {
    /// Their idle time in the whole run when the present wait began, ns.
    began_at_idle_ns: Option<u64>,
    idle_ns: u64,
    /// When the first wait began, ns.
    since_ns: u64,
}

impl Execution {
    pub fn new(pipeline: Pipeline, forward: ForwardRule) -> Self {
        Self {
            pipeline,
            forward,
            has_changed: false,
            running: SortedMap::new(),
            waits: SortedMap::new(),
            held: HeldBlocks::default(),
            threads: Vec::new(),
        }
    }

    pub fn pipeline(&self) -> Pipeline {
        self.pipeline
    }

    pub fn forward_rule(&self) -> ForwardRule {
        self.forward
    }

    pub fn set_pipeline(&mut self, ledger: &mut Ledger, pipeline: Pipeline) {
        if pipeline != self.pipeline {
            (self.pipeline, self.has_changed) = (pipeline, true);
            ledger.accept_apart();
        }
    }

    /// Whether nodes may accept blocks, and finalise them, before they have executed them.
    pub fn may_lag(&self) -> bool {
        self.pipeline != Pipeline::BeforeVoting || self.has_changed
    }

    /// The latest block that a node must have executed to take a block on `parent`.
    fn needed(&self, ledger: &Ledger, parent: BlockIx) -> BlockIx {
        if !self.pipeline.is_deferred() {
            return parent;
        }
        let ancestor = |lag: u32| ledger.tree.ancestors(parent).nth(lag.max(1) as usize - 1);
        self.pipeline.lag().and_then(ancestor).unwrap_or(GENESIS)
    }

    /// Whether a node has the states that it needs to take a block on `parent`.
    pub fn is_ready(&self, ledger: &Ledger, parent: BlockIx, node: NodeId) -> bool {
        ledger.is_accepted(parent, node) && ledger.is_verified(self.needed(ledger, parent), node)
    }

    /// A node no longer waits for the moment of the state that a block on `parent` needs.
    pub fn demand(&mut self, ledger: &Ledger, parent: BlockIx, node: NodeId) {
        if self.pipeline.follows_consensus() {
            let needed = self.needed(ledger, parent);
            self.held.reach(ledger, node, needed);
        }
    }

    /// A node is to propose on `parent` in a slot. It demands the state that it needs if a slot has failed since that.
    pub fn prepare(&mut self, ledger: &Ledger, parent: BlockIx, node: NodeId, slot: u32) {
        let follows_failure = |lag: u32| ledger.id(self.needed(ledger, parent)).slot + lag < slot;
        if self.pipeline.follows_consensus() && self.pipeline.lag().is_some_and(follows_failure) {
            self.demand(ledger, parent, node);
        }
    }

    /// A node has the certificate of a block.
    pub fn on_certificate(&mut self, ledger: &Ledger, ix: BlockIx, node: NodeId) {
        if matches!(self.pipeline, Pipeline::AfterCertificate { .. }) {
            self.held.reach(ledger, node, ix);
        }
    }

    /// A node has a new latest final block.
    pub fn on_final(&mut self, ledger: &Ledger, root: BlockIx, node: NodeId) {
        if self.pipeline.follows_consensus() {
            self.held.on_final(ledger, node, root);
        }
    }

    /// Whether a node accepts a block now that it has executed it. Ask before the execution is entered in the ledger.
    pub fn accepts_after_execution(&self, ledger: &Ledger, ix: BlockIx, node: NodeId) -> bool {
        let is_before_voting = self.pipeline == Pipeline::BeforeVoting;
        if self.has_changed {
            !ledger.is_accepted(ix, node) && (is_before_voting || !ledger.get(ix).closed)
        } else {
            is_before_voting
        }
    }

    pub fn note_running(&mut self, ix: BlockIx, node: NodeId, duration: SimDuration) {
        self.running.insert((ix, node), duration);
    }

    /// The time that a node's host takes for `ns` of a block's execution.
    pub fn on_host_ns(&self, fabric: &mut Fabric, node: NodeId, now: SimTime, id: BlockId, ns: u64) -> u64 {
        let threads = self.threads.get(fabric.cost_class(node)).copied().unwrap_or(1);
        fabric.execution_ns(node, now.0, id.chain, id.slot.into(), ns, threads)
    }

    /// An execution that has not begun gets another duration, which may be that of its cost class.
    pub fn retime(&mut self, ix: BlockIx, node: NodeId, duration: SimDuration, is_usual: bool) {
        if !is_usual || self.running.contains_key(&(ix, node)) {
            self.note_running(ix, node, duration);
        }
    }

    /// The duration of an execution that ends at `end`, at a node of a hardware class.
    pub fn duration(
        &self,
        ledger: &Ledger,
        ix: BlockIx,
        node: NodeId,
        class: usize,
        end: SimTime,
    ) -> SimDuration {
        self.running.get(&(ix, node)).copied().unwrap_or_else(|| {
            // No change interrupted it, so all of it lies between two changes.
            let block = ledger.get(ix);
            let changes = block.earlier_ns.get(class).map_or(&[][..], Vec::as_slice);
            let next = changes.get(changes.partition_point(|(at_ns, _)| *at_ns < end.0));
            SimDuration(next.map_or(block.durations_ns[class], |(_, before_ns)| *before_ns))
        })
    }

    pub fn forget(&mut self, ix: BlockIx) {
        self.running.retain(|(block, _), _| *block != ix);
        self.waits.retain(|(block, _), _| *block != ix);
        self.held.forget(ix);
    }

    /// Since when a block waited for its ancestors at a node, and for how long the cores were idle meanwhile, ns.
    pub fn idle_wait_ns(&self, ix: BlockIx, node: NodeId) -> [u64; 2] {
        self.waits.get(&(ix, node)).map_or([0; 2], |wait| [wait.since_ns, wait.idle_ns])
    }
}

/// The time for which the node's cores have been idle so far, ns.
fn idle_ns(cx: &mut ChainContext<'_>) -> u64 {
    let (now_ns, cpu) = (cx.now.time.0, *cx.cpu());
    (now_ns + cpu.backlog_ns(now_ns)).saturating_sub(cpu.busy_ns)
}

/// A block has to wait for its ancestors.
pub(super) fn begin_wait(cx: &mut ChainContext<'_>, ix: BlockIx) {
    if !cx.ledger.get(ix).closed {
        let idle_ns = idle_ns(cx);
        let first = Wait { since_ns: cx.now.time.0, ..Wait::default() };
        cx.core.execution.waits.entry((ix, cx.node)).or_insert(first).began_at_idle_ns.get_or_insert(idle_ns);
    }
}

/// Ends a block's wait, if it had one.
pub(super) fn end_wait(cx: &mut ChainContext<'_>, ix: BlockIx) {
    let idle_ns = idle_ns(cx);
    if let Some(wait) = cx.core.execution.waits.get_mut(&(ix, cx.node)) {
        wait.idle_ns += wait.began_at_idle_ns.take().map_or(0, |before_ns| idle_ns.saturating_sub(before_ns));
    }
}

/// From when a node can execute a block, once it has the state before it.
#[derive(Clone, Copy, Debug)]
pub(super) enum Start {
    /// From the arrival of the block, or of each of its slices.
    Arrival,
    /// From a time at which it had all transactions.
    At(SimTime),
    /// From the time at which it began to stream or mine the block. This takes as long as building does.
    Building(SimTime),
}

/// Queues the blocks whose moment has come at the node's CPU.
pub(super) fn execute_released(cx: &mut ChainContext<'_>) {
    if !cx.core.nodes.is_down(cx.node) {
        let (now, execution) = (cx.now.time, &mut cx.core.execution);
        let waits = execution.pipeline.follows_consensus();
        for ix in execution.held.release(cx.ledger, cx.node, now, waits) {
            execute(cx, ix, Start::At(now));
        }
    }
}

/// Queues a block at the node's CPU.
pub(super) fn execute(cx: &mut ChainContext<'_>, ix: BlockIx, start: Start) {
    end_wait(cx, ix);
    if Steps::hold(cx, ix, Gate::Execution(start)) {
        return;
    }
    let (now, node, block, core) = (cx.now.time, cx.node, cx.ledger.get(ix), &*cx.core);
    let whole_ns = block.durations_ns[cx.fabric.cost_class(node)];
    let has_state =
        || SimTime(cx.ledger.view(block.built_on, node).verified_ns).max(core.nodes.active_since(node));
    // The cores have been replaying the slices on arrival, from the time when all other prerequisites were met.
    let (slices_ns, whole_since) = match start {
        Start::Arrival => (core.slices.arrived_ns(ix, node), now),
        Start::At(time) | Start::Building(time) => (&[][..], time.max(has_state()).min(now)),
    };
    let first = slices_ns.first().map_or(whole_since, |first_ns| {
        let has_sidecars =
            core.sidecars.complete_since(ix, core.validator(node), AwaitedBy::Execution).unwrap_or(now);
        let has_block_ns = block.payload.map_or(0, |_| cx.ledger.accepted_ns(ix, node));
        SimTime(has_block_ns.max(*first_ns)).max(has_state()).max(has_sidecars)
    });
    let listed = core.sidecars.listed_since(ix, node).filter(|_| cx.ledger.is_verified(block.built_on, node));
    let head_start_ns = listed.map_or(0, |at| first.saturating_since(at.max(has_state())).0);
    let duration_ns =
        core.validators.duration_ns(ix, node, cx.fabric.cost_class(node), whole_ns, head_start_ns);
    let turn = if matches!(start, Start::Building(_)) {
        let building_ns = cx.fabric.building_ns(node, &block.building_ns);
        let Turn { ns, added_ns } = core.turn(cx.fabric, node, block, building_ns, None);
        // The steps before execution are those of an import.
        Turn { ns: ns - added_ns, added_ns: 0 }
    } else {
        core.turn(cx.fabric, node, block, duration_ns, Some(now))
    };
    let duration_ns = turn.ns;
    let start_for =
        |(before, ns): (u64, &u64)| SimTime(ns.saturating_sub(duration_ns * before / slices_ns.len() as u64));
    let since = (0..).zip(slices_ns).map(start_for).fold(first, SimTime::max);
    let since = (since + core.steps.held_before_execution(ix, node)).min(now);
    cx.core.steps.note_turn(ix, node, turn);
    let end = cx.execute(ix, since, duration_ns);
    if since < now || duration_ns != whole_ns {
        cx.core.execution.note_running(ix, node, SimDuration(duration_ns).min(end - now));
    }
    cx.timer_at(node, end, ChainTimer::Verified, ix.0);
}
