//! The context of a fleet's part while it handles an event: the core, the clock, timers, links and CPUs.
//!
//! The context hides the dissemination protocol, which rollups do not use, so the parts are compiled only once.

use super::core::{Config, FleetCore};
use super::stages::MachineRole;
use super::steps::{HostTime, StatedTime};
use crate::consensus::step_times::Handling;
use crate::execution::host::{FleetTimer, Host, Task};
use crate::execution::pipeline::CpuState;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::net::fabric::{DirectMessage, Fabric};
use crate::net::message::Channel;
use sim_model::consensus::formula::Facts;
use sim_model::execution::stages::{Stages, Stretch};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::time::SimDuration;
use sim_model::net::message::MessageKind;

/// A [`Host`] without its type parameter.
pub(crate) trait AnyHost {
    fn fabric(&mut self) -> &mut Fabric;
    fn cpu(&mut self, node: NodeId) -> &mut CpuState;
    fn set_timer(&mut self, now: Moment, delay: SimDuration, node: NodeId, timer: FleetTimer, task: Task);
}

impl<D: Dissemination> AnyHost for Host<'_, D> {
    fn fabric(&mut self) -> &mut Fabric {
        self.fabric
    }

    fn cpu(&mut self, node: NodeId) -> &mut CpuState {
        &mut self.cpus[node.index()]
    }

    fn set_timer(&mut self, now: Moment, delay: SimDuration, node: NodeId, timer: FleetTimer, task: Task) {
        Host::set_timer(self, now, delay, node, timer, task);
    }
}

/// How an RPC node submits transactions. Both methods return those that a sequencer on the RPC node's own node refused at
/// once, which the caller must handle; every other reply comes with a later event.
pub(crate) trait Submit {
    fn submit(&mut self, cx: &mut FleetContext<'_>, tx: u32) -> Vec<u32>;
    /// Submits transactions of one RPC node to the shared sequencer, which includes all or none by the deadline.
    fn submit_bundle(&mut self, cx: &mut FleetContext<'_>, txs: Vec<u32>, deadline_ns: u64) -> Vec<u32>;
}

/// Work on a node's CPU.
#[derive(Clone, Copy)]
pub(crate) struct CpuWork {
    pub duration_ns: u64,
    pub start_ns: u64,
    pub end_ns: u64,
}

/// The context of one event.
pub(crate) struct FleetContext<'a> {
    pub core: &'a mut FleetCore,
    pub now: Moment,
    pub now_ns: u64,
    machines: &'a mut dyn AnyHost,
}

impl<'a> FleetContext<'a> {
    pub fn new(core: &'a mut FleetCore, machines: &'a mut dyn AnyHost, now: Moment) -> Self {
        Self { core, now, now_ns: now.time.0, machines }
    }

    pub fn config(&self) -> &Config {
        &self.core.config
    }

    /// Sets a timer at a node; `number` comes back with it.
    pub fn timer(&mut self, delay_ns: u64, node: NodeId, timer: FleetTimer, number: u32) {
        self.machines.set_timer(
            self.now,
            SimDuration(delay_ns),
            node,
            timer,
            (self.core.config.chain, number),
        );
    }

    /// Sends a message to another node; `round` distinguishes it from others of its kind between the two.
    pub fn send(
        &mut self,
        from: NodeId,
        to: NodeId,
        kind: MessageKind,
        bytes: u64,
        content: u32,
        round: u64,
    ) {
        let chain = self.core.config.chain;
        let channel = if kind == MessageKind::Transactions { Channel::Users } else { Channel::PeerToPeer };
        let message = DirectMessage { from, to, kind, bytes, chain, content, round };
        self.machines.fabric().send_to(self.now, message, channel);
    }

    /// Queues a block on the CPU of a sequencer or a follower. `stages` holds its time by cost class.
    pub fn run_dedicated(
        &mut self,
        node: NodeId,
        role: MachineRole,
        handling: Handling,
        stages: &[Stages],
        facts: &Facts,
    ) -> (CpuWork, HostTime) {
        let (usual, number) = (self.stages_at(node, stages), self.core.dedicated.blocks_of(node));
        let stated = self.stated(node, handling, std::slice::from_ref(facts));
        let time = stated.on_host(usual.total_ns(), |ns| self.on_host_ns(node, 2 * number, ns));
        let (mut stretched, core) = (usual.stretched(time.stretch), &mut *self.core);
        stretched.fixed_ns += time.fixed_steps_ns;
        let backlog = core.pricing.backlog();
        let work = core.dedicated.run(node, self.now_ns, &mut stretched, time.variable_steps_ns(), backlog);
        stretched.evm_ns += time.variable_steps_ns();
        core.dedicated.note(role, self.now_ns / core.config.slot_ns, &stretched);
        self.machines.fabric().witness(node, work.end_ns);
        (work, time)
    }

    /// The time of a node's steps for these blocks.
    fn stated(&mut self, node: NodeId, handling: Handling, blocks: &[Facts]) -> StatedTime {
        StatedTime::of(&self.core.steps, self.machines.fabric(), node, handling, blocks)
    }

    /// When a machine has executed the block that [`Self::run_dedicated`] has queued, ns. A flashblock does not wait for its part of
    /// the state root.
    pub fn executed_ns(&mut self, node: NodeId, stages: &[Stages], work: CpuWork, stretch: Stretch) -> u64 {
        let root_ns = if self.config().has_flashblocks() { self.stages_at(node, stages).root_ns } else { 0 };
        work.end_ns - stretch.of(root_ns)
    }

    /// The part of a block's usual time at a node that an empty block takes too, ns.
    pub fn empty_ns(&mut self, node: NodeId, stages: &[Stages]) -> u64 {
        let class = self.class(node);
        self.stages_at(node, stages).fixed_ns.min(self.core.pricing.empty_ns(class))
    }

    /// The time that a node's host takes for an execution of `ns`, whose factor is drawn by `number`.
    fn on_host_ns(&mut self, node: NodeId, number: u64, ns: u64) -> u64 {
        let (class, chain) = (self.class(node), self.core.config.chain);
        self.machines.fabric().execution_ns(
            node,
            self.now_ns,
            chain,
            number,
            ns,
            self.core.pricing.threads(class),
        )
    }

    /// A node's entry in the stages of a block.
    pub fn stages_at(&mut self, node: NodeId, stages: &[Stages]) -> Stages {
        self.machines.fabric().entry_at(node, stages).unwrap_or_default()
    }

    /// The time of a block at the mean speed of a node's host.
    pub fn mean_time(
        &mut self,
        node: NodeId,
        handling: Handling,
        stages: &[Stages],
        facts: &Facts,
    ) -> HostTime {
        let modelled_ns = self.stages_at(node, stages).total_ns();
        let stated = self.stated(node, handling, std::slice::from_ref(facts));
        stated.on_host(modelled_ns, |ns| self.machines.fabric().mean_execution_ns(node, ns))
    }

    /// The cost class of a node.
    pub fn class(&mut self, node: NodeId) -> usize {
        self.machines.fabric().cost_class(node)
    }

    /// How long bytes occupy a node's uplink, and its downlink, ns.
    pub fn link_ns(&mut self, node: NodeId, bytes: u64) -> [u64; 2] {
        self.machines.fabric().rates_of(node).transfer_ns(bytes)
    }

    /// Queues blocks on the CPU with which a node executes the L1. `durations` holds their time by hardware class, ns, and is empty for none.
    pub fn run(
        &mut self,
        node: NodeId,
        handling: Handling,
        durations: &[u64],
        blocks: &[Facts],
    ) -> (CpuWork, HostTime) {
        let modelled_ns = self.machines.fabric().entry_at(node, durations).unwrap_or(0);
        let (stated, number) =
            (self.stated(node, handling, blocks), 2 * (self.now_ns / self.core.config.slot_ns) + 1);
        let time = stated.on_host(modelled_ns, |ns| self.on_host_ns(node, number, ns));
        let duration_ns = time.stretch.of(modelled_ns) + time.steps_ns;
        let (start_ns, end_ns) = self.machines.cpu(node).run(self.now_ns, duration_ns);
        (CpuWork { duration_ns, start_ns, end_ns }, time)
    }

    /// Mixes the time, a rollup and a value into a node's digest.
    pub fn witness(&mut self, node: NodeId, rollup: u32, value: u64) {
        self.machines.fabric().witness(node, self.now_ns ^ u64::from(rollup) << 40 ^ value);
    }

    pub fn fabric(&mut self) -> &Fabric {
        self.machines.fabric()
    }

    pub fn node_count(&mut self) -> u32 {
        self.machines.fabric().node_count()
    }
}

/// Values that wait for a timer or a message, under handles that are reused.
#[derive(Clone)]
pub(crate) struct Slab<T> {
    values: Vec<Option<T>>,
    free: Vec<u32>,
}

impl<T> Slab<T> {
    pub fn new() -> Self {
        Self { values: Vec::new(), free: Vec::new() }
    }

    pub fn insert(&mut self, value: T) -> u32 {
        let handle = self.free.pop().unwrap_or_else(|| {
            self.values.push(None);
            self.values.len() as u32 - 1
        });
        self.values[handle as usize] = Some(value);
        handle
    }

    pub fn take(&mut self, handle: u32) -> T {
        self.free.push(handle);
        self.values[handle as usize].take().expect("an event is handled once")
    }
}

/// The part that receives a message of the kind `Block`. It is encoded in the low bits of the message's content.
#[derive(Clone, Copy)]
pub(crate) enum Port {
    RpcNodes,
    Followers,
    Markets,
    Bridges,
    Quotes,
    Travellers,
}

impl Port {
    const ALL: [Self; 6] =
        [Self::RpcNodes, Self::Followers, Self::Markets, Self::Bridges, Self::Quotes, Self::Travellers];

    pub fn of(content: u32) -> Self {
        Self::ALL[content as usize % Self::ALL.len()]
    }
}

/// A message that a late sequencer has yet to send.
#[derive(Clone, Copy)]
pub(crate) struct DelayedMessage {
    pub from: NodeId,
    pub to: NodeId,
    pub bytes: u64,
    pub content: u32,
    pub round: u64,
}

/// A part's messages in flight.
#[derive(Clone)]
pub(crate) struct Mailbox<T> {
    port: Port,
    in_flight: Slab<T>,
}

impl<T> Mailbox<T> {
    pub fn new(port: Port) -> Self {
        Self { port, in_flight: Slab::new() }
    }

    fn content(&mut self, message: T) -> u32 {
        self.in_flight.insert(message) * Port::ALL.len() as u32 + self.port as u32
    }

    /// Sends what a venue's latest block means for a node. A message that arrives at once, within a node, is returned.
    pub fn send(
        &mut self,
        cx: &mut FleetContext<'_>,
        from: NodeId,
        to: NodeId,
        bytes: u64,
        round: u64,
        message: T,
    ) -> Option<T> {
        let Some(carrier) = &mut cx.core.carrier else {
            return self.send_direct(cx, from, to, bytes, round, message);
        };
        carrier.carry(to, self.content(message));
        None
    }

    /// Like [`Self::send`], but always over a link, and after its sender's publication delay.
    pub fn send_direct(
        &mut self,
        cx: &mut FleetContext<'_>,
        from: NodeId,
        to: NodeId,
        bytes: u64,
        round: u64,
        message: T,
    ) -> Option<T> {
        let late_ns = match self.port {
            Port::Quotes => 0,
            _ => cx.core.behaviour(from).publication_delay_ns,
        };
        if from == to && late_ns == 0 {
            return Some(message);
        }
        let content = self.content(message);
        if late_ns == 0 {
            cx.send(from, to, MessageKind::Block, bytes, content, round);
        } else {
            let number = cx.core.held.insert(DelayedMessage { from, to, bytes, content, round });
            cx.timer(late_ns, from, FleetTimer::Late, number);
        }
        None
    }

    /// The message that has arrived with this content.
    pub fn take(&mut self, content: u32) -> T {
        self.in_flight.take(content / Port::ALL.len() as u32)
    }
}
