//! The interface that a part of a chain uses while it handles an event at one node.
//!
//! The context hides the dissemination protocol, so the parts are compiled only once.

use super::executing::Execution;
use super::nodes::Nodes;
use super::sidecars::Sidecars;
use super::slices::Slices;
use super::steps::{Steps, Turn};
use super::validators::ValidationClasses;
use super::voting::Voting;
use super::writing::{CoreTurn, Writing};
use crate::chain::schedule::Schedule;
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::{Ledger, LedgerBlock};
use crate::consensus::{Host, Tasks};
use crate::execution::host::Timer;
use crate::execution::pipeline::CpuState;
use crate::execution::trace::BlockTrace;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::net::fabric::{DirectMessage, Fabric};
use crate::net::items::ItemHandle;
use crate::net::message::Channel;
use crate::workload::Pricing;
use sim_model::consensus::params::SlotsPlan;
use sim_model::consensus::path::{SidecarContents, Validation};
use sim_model::consensus::slot_record::SlotRecord;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::{SimDuration, SimTime};
use sim_model::net::message::MessageKind;

/// The [`ChainContext`] of a chain. A macro borrows only the shared fields, so that a part can be borrowed at the same time.
macro_rules! cx {
    ($chain:expr, $host:expr, $now:expr, $node:expr) => {
        &mut $crate::consensus::chain::ChainContext::new(
            $chain.chain,
            &$chain.plan,
            &$chain.schedule,
            &mut $chain.ledger,
            &mut $chain.core,
            $host,
            $now,
            $node,
        )
    };
}
pub(in crate::consensus) use cx;

/// The state that every chain has, and that all its parts may use.
#[derive(Clone)]
pub(in crate::consensus) struct ChainCore {
    pub nodes: Nodes,
    pub execution: Execution,
    pub voting: Voting,
    pub slices: Slices,
    pub sidecars: Sidecars,
    pub steps: Steps,
    pub validators: ValidationClasses,
    pub writing: Writing,
    /// The gas limit of future blocks.
    pub gas_limit: u64,
    /// The gas limits of the proposers that have their own.
    pub gas_limits: SortedMap<NodeId, u64>,
    /// By slot, if the chain has a [`BeaconPlan`](sim_model::consensus::beacon::BeaconPlan).
    pub records: Option<SortedMap<u32, SlotRecord>>,
}

/// A node with its class of validation.
#[derive(Clone, Copy, Debug)]
pub struct Validator {
    pub node: NodeId,
    pub validation: Validation,
}

impl ChainCore {
    /// Looks up a node's class of validation.
    pub fn validator(&self, node: NodeId) -> Validator {
        Validator { node, validation: self.validators.of(node) }
    }

    /// Notes the costs of a block that its ledger entry lacks.
    pub fn price(&mut self, ix: BlockIx, trace: &BlockTrace, pricing: &Pricing) {
        self.writing.price(ix, trace, pricing);
        self.set_machines(pricing);
        if self.sidecars.has(SidecarContents::AccessList) || self.sidecars.has(SidecarContents::Witness) {
            self.validators.price(ix, trace, pricing);
        }
    }

    /// Notes the speed and the threads of each cost class.
    pub fn set_machines(&mut self, pricing: &Pricing) {
        self.steps.times.price(pricing);
        self.execution.threads = (0..pricing.machines.len()).map(|class| pricing.threads(class)).collect();
    }

    /// The time in which an idle node on an ideal host executes a block, with its steps, ns.
    pub fn execution_ns(&self, fabric: &Fabric, node: NodeId, block: &LedgerBlock) -> u64 {
        let modelled_ns = block.durations_ns.get(fabric.cost_class(node)).copied().unwrap_or(0);
        self.steps.execution_ns(fabric, node, &block.facts, modelled_ns)
    }

    /// The same for building it.
    pub fn building_ns(&self, fabric: &Fabric, node: NodeId, block: &LedgerBlock) -> u64 {
        let modelled_ns = block.building_ns.get(fabric.cost_class(node)).copied();
        self.steps.building_ns(fabric, node, &block.facts, modelled_ns).iter().sum()
    }

    /// The same at the lasting speed of the node's own machine.
    pub fn own_building_ns(&self, fabric: &Fabric, node: NodeId, block: &LedgerBlock) -> u64 {
        let modelled_ns = fabric.building_ns(node, &block.building_ns);
        self.steps.building_ns(fabric, node, &block.facts, Some(modelled_ns)).iter().sum()
    }

    /// A block's turn on a node's cores, which takes `modelled_ns` without steps. It depends on the host if it is `queued` at a time.
    pub fn turn(
        &self,
        fabric: &mut Fabric,
        node: NodeId,
        block: &LedgerBlock,
        modelled_ns: u64,
        queued: Option<SimTime>,
    ) -> Turn {
        let id = block.block.header.id;
        let on_host = |fabric: &mut Fabric, ns: u64| {
            queued.map_or(ns, |now| self.execution.on_host_ns(fabric, node, now, id, ns))
        };
        match self.validators.of(node).executes() {
            true => self.steps.turn(fabric, node, &block.facts, modelled_ns, on_host),
            false => Turn { ns: on_host(fabric, modelled_ns), added_ns: 0 },
        }
    }

    /// The record of a slot, if the chain keeps such records.
    pub fn record(&mut self, slot: u32) -> Option<&mut SlotRecord> {
        Some(self.records.as_mut()?.entry(slot).or_default())
    }
}

/// The step that a part requests from the chain at the node, because it concerns other parts.
pub(in crate::consensus) enum Next {
    /// Publish this block.
    Publish(BlockIx),
    /// The node has revealed this block's payload.
    Revealed(BlockIx),
    /// The node may now have all blobs of this block.
    Blobs(BlockIx),
    /// The node has got a sidecar of each of these blocks, oldest first.
    Sidecars(Vec<BlockIx>),
    /// The node proposes in this slot and has heard of offers, whose bodies it may want.
    Offers { slot: u32 },
}

/// A type-erased [`Dissemination`].
trait Publisher {
    fn publish_item(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, item: ItemHandle);
}

impl<D: Dissemination> Publisher for D {
    fn publish_item(&mut self, fabric: &mut Fabric, now: Moment, node: NodeId, item: ItemHandle) {
        self.publish(fabric, now, node, item);
    }
}

/// The context of one event.
pub(in crate::consensus) struct ChainContext<'a> {
    pub plan: &'a SlotsPlan,
    pub schedule: &'a Schedule,
    pub ledger: &'a mut Ledger,
    pub core: &'a mut ChainCore,
    pub fabric: &'a mut Fabric,
    pub now: Moment,
    pub node: NodeId,
    chain: u32,
    gossip: &'a mut dyn Publisher,
    cpus: &'a mut [CpuState],
    tasks: &'a mut Tasks,
}

impl<'a> ChainContext<'a> {
    #[allow(
        clippy::too_many_arguments,
        reason = "only `cx!` calls it, with fields that it borrows separately"
    )]
    pub fn new<D: Dissemination>(
        chain: u32,
        plan: &'a SlotsPlan,
        schedule: &'a Schedule,
        ledger: &'a mut Ledger,
        core: &'a mut ChainCore,
        host: &'a mut Host<'_, D>,
        now: Moment,
        node: NodeId,
    ) -> Self {
        let (fabric, gossip, cpus, tasks) =
            (&mut *host.fabric, &mut *host.gossip, &mut *host.cpus, &mut *host.tasks);
        Self { plan, schedule, ledger, core, fabric, now, node, chain, gossip, cpus, tasks }
    }

    /// The current slot, by the clock.
    pub fn slot(&self) -> u32 {
        (self.now.time.0 / self.plan.slot_ns) as u32
    }

    /// Whether slots follow the clock. Protocols without one have no committees.
    pub fn has_clock(&self) -> bool {
        self.plan.committees > 0
    }

    pub fn slot_start(&self, slot: u32) -> SimTime {
        SimTime(u64::from(slot) * self.plan.slot_ns)
    }

    /// When the votes of a slot are due after its start.
    pub fn votes_by(&self, slot: u32) -> SimDuration {
        self.core.voting.due(self.plan, slot)
    }

    /// The time that the node needs to execute a block.
    pub fn execution_time(&self, ix: BlockIx) -> SimDuration {
        SimDuration(self.core.execution_ns(self.fabric, self.node, self.ledger.get(ix)))
    }

    /// The time that the node needs to build a block.
    pub fn building_time(&self, ix: BlockIx) -> SimDuration {
        SimDuration(self.core.own_building_ns(self.fabric, self.node, self.ledger.get(ix)))
    }

    /// When the node has built a block, if it began as soon as it had the state to build on.
    pub fn built_at(&self, ix: BlockIx) -> SimTime {
        SimTime(self.ledger.view(self.ledger.get(ix).built_on, self.node).verified_ns)
            + self.building_time(ix)
    }

    /// Whether another node is up, and on this one's side of any partition.
    pub fn reaches(&self, other: NodeId) -> bool {
        !self.fabric.is_down(other) && !self.fabric.were_apart_since([self.node, other], self.now.time.0)
    }

    pub fn cpu(&mut self) -> &mut CpuState {
        &mut self.cpus[self.node.index()]
    }

    /// Queues a block that has been ready since a time on the node's cores. Returns when it is executed, but not before now.
    pub fn execute(&mut self, ix: BlockIx, ready: SimTime, duration_ns: u64) -> SimTime {
        let node = self.node;
        if !self.core.validators.has_state(node) {
            return SimTime(self.cpu().run(ready.0, duration_ns).1).max(self.now.time);
        }
        let turn = CoreTurn {
            ix,
            node,
            class: self.fabric.cost_class(node),
            ready_ns: ready.0,
            due_ns: ready.0,
            duration_ns,
        };
        SimTime(self.core.writing.run(&mut self.cpus[node.index()], turn).end_ns).max(self.now.time)
    }

    /// Sets a timer at the node; `number` comes back with it.
    pub fn timer(&mut self, delay: SimDuration, timer: impl Into<Timer>, number: u32) {
        self.timer_at(self.node, self.now.time + delay, timer, number);
    }

    /// Sets a timer at any node. If `at` has passed, it fires at once.
    pub fn timer_at(&mut self, node: NodeId, at: SimTime, timer: impl Into<Timer>, number: u32) {
        let delay = at.saturating_since(self.now.time);
        self.tasks.set_timer(self.fabric, self.now, delay, node, timer.into(), (self.chain, number));
    }

    /// Sends a message to another node, and returns its handle. `round` distinguishes it from others of its kind between the two.
    pub fn send(&mut self, to: NodeId, kind: MessageKind, bytes: u64, content: u32, round: u64) -> u32 {
        self.fabric.send_direct(self.now, self.node, to, kind, bytes, self.chain, content, round)
    }

    /// Sends a block, or a message about one, to another node's API.
    pub(super) fn call(&mut self, to: NodeId, channel: Channel, bytes: u64, content: u32, round: u64) {
        let (from, chain, kind) = (self.node, self.chain, MessageKind::Block);
        self.fabric.send_to(
            self.now,
            DirectMessage { from, to, kind, bytes, chain, content, round },
            channel,
        );
    }

    /// Creates an item at the node. The first arrivals of a tracked item are recorded.
    pub fn create_item(
        &mut self,
        kind: MessageKind,
        content: u32,
        bytes: u64,
        is_tracked: bool,
    ) -> ItemHandle {
        let sequence = self.core.nodes.next_item(self.node, self.chain);
        self.fabric.create_item(self.now, self.node, sequence, kind, self.chain, content, bytes, is_tracked)
    }

    pub fn publish(&mut self, item: ItemHandle) {
        self.gossip.publish_item(self.fabric, self.now, self.node, item);
    }
}
