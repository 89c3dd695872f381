//! The event loop: one network, its nodes and the chains they carry, for one dissemination protocol.
//!
//! Everything that happens to a node goes through [`World::dispatch`], in the total order of events. Between
//! events, at *barriers* of simulated time, state that is no longer needed is freed and the digest trail is
//! written; barriers are the same for any number of partitions.

macro_rules! host {
    ($world:expr) => {
        Host {
            fabric: &mut $world.fabric,
            gossip: &mut $world.gossip,
            cpus: &mut $world.cpus,
            tasks: &mut $world.tasks,
        }
    };
}

mod fleets;
mod horizon;
mod interventions;
mod levers;

pub(super) use fleets::FleetsOf;
pub use horizon::Horizon;
pub use levers::Levers;

use super::archive::Archive;
use super::event_counts::EventCounts;
use super::meter::Meter;
use super::past::Past;
use super::streaming::{RollupStreaming, Streaming};
use super::timeline::Timeline;
use crate::consensus::broadcast::BroadcastProtocol;
use crate::consensus::chain::Chain;
use crate::consensus::chain::payload::PAYLOAD;
use crate::consensus::{Host, PassOn, RunError, Tasks};
use crate::execution::host::Timer;
use crate::execution::pipeline::CpuState;
use crate::gossip::Dissemination;
use crate::kernel::event::{Event, Moment};
use crate::net::fabric::{Delivered, Fabric, Handling};
use crate::net::items::{Item, ItemHandle};
use crate::net::message::{class, timer};
use crate::rollup::economy::running::RunningEconomy;
use crate::rollup::fleet::RollupFleet;
use sim_model::consensus::measurement::Ending;
use sim_model::kernel::digest::{DigestTrail, NodeDigest};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedSet;
use sim_model::kernel::time::SimTime;
use sim_model::model::downtime::Downtime;
use sim_model::net::message::MessageKind;

/// Time between barriers, ns.
const BARRIER_NS: u64 = 500_000_000;
/// Items younger than this are never forgotten, ns.
const RETENTION_NS: u64 = 2_000_000_000;

/// A chain in a simulation.
#[derive(Clone)]
pub enum ChainState {
    /// Nodes agree on blocks.
    Blocks(Box<Chain>),
    /// Runs `Broadcast`.
    Broadcast(Box<BroadcastProtocol>),
    /// Rollups of one kind on one of the chains before it.
    Fleet(Box<RollupFleet>),
}

/// A running simulation.
#[derive(Clone)]
pub struct World<D> {
    pub(super) fabric: Fabric,
    pub(super) gossip: D,
    pub(super) cpus: Vec<CpuState>,
    tasks: Tasks,
    pub(super) chains: Vec<ChainState>,
    pub(super) economy: Option<Box<RunningEconomy>>,
    /// Stands for the L1, if that is a venue of the economy.
    l1_venue: Option<Box<RollupFleet>>,
    /// An error of an event that cannot return one.
    failure: Option<RunError>,
    /// Everything before this has happened.
    now: SimTime,
    next_barrier: SimTime,
    horizon: Horizon,
    pub(super) meter: Meter,
    pub(super) events: u64,
    pub(super) by_kind: EventCounts,
    pub(super) trail: DigestTrail,
    pub(super) archive: Archive,
    pub(super) streaming: Option<Streaming>,
    pub(super) rollup_streaming: Option<RollupStreaming>,
    pub(super) stakes: std::sync::Arc<[u64]>,
    pub(super) timeline: Timeline,
    levers: Levers,
    downtime: Downtime,
    /// Timers of nodes that are down.
    parked: Vec<Event>,
}

/// The fields of a [`World`] that are assembled from a model.
pub(super) struct WorldParts<D> {
    pub fabric: Fabric,
    pub gossip: D,
    pub chains: Vec<ChainState>,
    pub l1_venue: Option<Box<RollupFleet>>,
    pub economy: Option<Box<RunningEconomy>>,
    pub horizon: Horizon,
    pub meter: Meter,
    pub archive: Archive,
    pub stakes: std::sync::Arc<[u64]>,
    pub levers: Levers,
    pub timeline: Timeline,
}

impl<D: Dissemination> World<D> {
    /// A world at time 0 with the first timers set.
    #[allow(clippy::too_many_arguments, reason = "the parts of a world, assembled in one place")]
    pub(super) fn new(parts: WorldParts<D>) -> Self {
        let WorldParts {
            fabric,
            gossip,
            chains,
            l1_venue,
            economy,
            horizon,
            meter,
            archive,
            stakes,
            levers,
            timeline,
        } = parts;
        let nodes = fabric.node_count();
        let mut world = Self {
            cpus: vec![CpuState::default(); nodes as usize],
            trail: DigestTrail::new(nodes, nodes.div_ceil(64).max(1)),
            fabric,
            gossip,
            tasks: Tasks::default(),
            chains,
            economy,
            l1_venue,
            failure: None,
            now: SimTime(0),
            next_barrier: SimTime(BARRIER_NS),
            horizon,
            meter,
            events: 0,
            by_kind: EventCounts::default(),
            archive,
            streaming: None,
            rollup_streaming: None,
            stakes,
            timeline,
            levers,
            downtime: Downtime::default(),
            parked: Vec::new(),
        };
        world.gossip.start(&mut world.fabric);
        for chain in &mut world.chains {
            let mut host = host!(world);
            match chain {
                ChainState::Blocks(slots) => slots.start(&mut host),
                ChainState::Broadcast(broadcast) => broadcast.start(&mut host),
                ChainState::Fleet(fleet) => fleet.start(&mut host),
            }
        }
        world.start_economy();
        world.plan_ahead();
        world.meter.advance(&world.chains, &mut world.fabric, &world.cpus, 0);
        world
    }

    /// Simulated time: everything before it has happened.
    pub fn now(&self) -> SimTime {
        self.now
    }

    /// The freed votes and transactions of a watched run.
    pub(super) fn past(&self) -> Option<&Past> {
        self.streaming.as_ref()?.past.as_ref()
    }

    /// When the run ends, unless it is extended.
    pub fn end(&self) -> SimTime {
        self.horizon.end
    }

    /// Handles events before `until` (at most `budget`, rounded up to a window); true when it got there.
    pub fn run_until(&mut self, until: SimTime, budget: u64) -> Result<bool, RunError> {
        let stop_at = self.events.saturating_add(budget);
        let goes_on = self.now < until.min(self.end());
        while self.now < until.min(self.end()) {
            self.intervene();
            let limit = until
                .min(self.next_barrier)
                .min(self.timeline.next())
                .min(SimTime(self.downtime.next_ns()))
                .min(self.horizon.next_review)
                .min(self.meter.next);
            let is_drained = self.drain(limit, stop_at)?;
            self.failure.take().map_or(Ok(()), Err)?;
            if let Some(reason) = self.gossip.fault() {
                return Err(RunError::Dissemination { reason: reason.to_owned() });
            }
            if !is_drained {
                return Ok(false);
            }
            self.now = limit;
            if limit == self.meter.next {
                self.meter.advance(&self.chains, &mut self.fabric, &self.cpus, limit.0);
            }
            if limit == self.next_barrier {
                self.barrier()?;
            }
            if limit == self.horizon.next_review {
                self.review();
            }
        }
        if goes_on && self.now == self.end() {
            self.audit_fleets()?;
        }
        Ok(true)
    }

    /// Handles all events before `limit`; false if the budget ran out first.
    fn drain(&mut self, limit: SimTime, stop_at: u64) -> Result<bool, RunError> {
        let wants_steps = self.fabric.wants_steps();
        while let Some(window) = self.fabric.scheduler.open_window(limit) {
            for partition in 0..self.fabric.scheduler.partitions() {
                self.fabric.scheduler.select(partition);
                while let Some(event) = self.fabric.next_event(window) {
                    if wants_steps {
                        self.fabric.step_ahead(|node, may_send, step| {
                            self.gossip.prefetch_step(node, may_send, step)
                        });
                    } else {
                        self.fabric.look_ahead(|node| self.gossip.prefetch(node));
                    }
                    self.by_kind.count(&event);
                    self.dispatch(event)?;
                    self.events += 1;
                    if self.events >= stop_at && self.fabric.scheduler.partitions() == 1 {
                        self.now = event.time;
                        return Ok(false);
                    }
                }
            }
            self.now = window;
            if self.events >= stop_at {
                return Ok(window >= limit);
            }
        }
        Ok(true)
    }

    // By value all the way down to what is not inlined: the event then lives in registers.
    #[inline(always)]
    fn dispatch(&mut self, event: Event) -> Result<(), RunError> {
        match event.class() {
            class::ARRIVE => {
                if let Some(done) = self.fabric.take_in(event) {
                    self.deliver(done);
                }
            }
            class::DELIVER => self.deliver(event),
            class::STREAM => self.fabric.stream(event),
            class::UPLINK => self.gossip.uplink(&mut self.fabric, &{ event }),
            class::TIMER => return self.timer(event),
            other => unreachable!("nobody schedules events of class {other}"),
        }
        Ok(())
    }

    #[inline(always)]
    fn deliver(&mut self, event: Event) {
        if let Some(handling) = self.fabric.hand_to_host(event) {
            self.follow(handling);
        }
    }

    #[inline(always)]
    fn follow(&mut self, handling: Handling) {
        match handling {
            Handling::Done(event) => self.complete(event),
            Handling::Identified(event) => self.identify(&{ event }),
        }
    }

    #[inline(never)]
    fn identify(&mut self, event: &Event) {
        let (now, node, item) = (event.moment(), event.destination(), ItemHandle(event.payload));
        // A node may have rebuilt the item meanwhile.
        if !self.fabric.has(node, item) {
            self.gossip.identified(&mut self.fabric, now, node, item, event.source);
        }
    }

    #[inline(never)]
    fn empty_inbox(&mut self, now: Moment, node: NodeId) {
        while let Some(handling) = self.fabric.take_from_host(now, node) {
            self.follow(handling);
        }
    }

    #[inline(always)]
    fn complete(&mut self, event: Event) {
        let (now, node, from) = (event.moment(), event.destination(), event.source);
        match self.fabric.deliver(event) {
            Delivered::First(item) if self.fabric.item(item).part_of.is_some() => self.part(event, item),
            Delivered::First(item) => self.first(now, node, item, from),
            Delivered::Duplicate(item) => self.gossip.duplicate(&mut self.fabric, now, node, item, from),
            Delivered::Direct(index) => self.on_direct(event, index),
            Delivered::Control => self.gossip.control(&mut self.fabric, &{ event }),
        }
    }

    /// The first copy of an item is complete at a node.
    #[inline]
    fn first(&mut self, now: Moment, node: NodeId, item: ItemHandle, from: NodeId) {
        self.gossip.received(&mut self.fabric, now, node, item, from);
        match self.on_item(now, node, item) {
            PassOn::Now => self.gossip.forward(&mut self.fabric, now, node, item, from),
            PassOn::After(ns) => {
                self.fabric.hold(item);
                let mut host = host!(self);
                host.task_timer(now, ns, node, timer::FORWARD, (item.0, from.0));
            }
            PassOn::Later => {}
        }
    }

    #[inline]
    fn on_item(&mut self, now: Moment, node: NodeId, item: ItemHandle) -> PassOn {
        let chain = self.fabric.item(item).chain as usize;
        match &mut self.chains[chain] {
            ChainState::Blocks(slots) => {
                let mut host = host!(self);
                let pass_on = slots.on_item(&mut host, now, node, item);
                self.notify_fleets(now, chain);
                pass_on
            }
            ChainState::Fleet(_) => PassOn::Now,
            ChainState::Broadcast(broadcast) => broadcast.forwarding(&self.fabric, node),
        }
    }

    /// The first copy of a chunk of an item is complete at a node, which forwards it at once.
    #[inline(never)]
    fn part(&mut self, event: Event, part: ItemHandle) {
        let (now, node, from) = (event.moment(), event.destination(), event.source);
        let is_enough = self.fabric.land(&event, part);
        self.gossip.received(&mut self.fabric, now, node, part, from);
        let forwards = match &self.chains[self.fabric.item(part).chain as usize] {
            ChainState::Blocks(chain) => chain.behaviour(node).forwards(),
            ChainState::Broadcast(_) => self.fabric.forwards(node),
            ChainState::Fleet(_) => true,
        };
        if forwards {
            self.gossip.forward(&mut self.fabric, now, node, part, from);
        }
        if self.gossip.part(&mut self.fabric, now, node, part, from, is_enough)
            && let Some((item, _)) = self.fabric.item(part).part_of
            && !self.fabric.has(node, item)
        {
            match self.fabric.note_last_part(node, part) {
                0 => self.whole(now, node, item, from),
                decode_ns => {
                    self.fabric.hold(item);
                    let delay_ns = self.fabric.decode(now, node, decode_ns);
                    let mut host = host!(self);
                    host.task_timer(now, delay_ns, node, timer::WHOLE, (item.0, from.0));
                }
            }
        }
        self.fabric.landed();
    }

    /// A node has reassembled an item, whose last chunk came from `from`.
    fn whole(&mut self, now: Moment, node: NodeId, item: ItemHandle, from: NodeId) {
        if self.fabric.put_together(now, node, item) {
            self.first(now, node, item, from);
        }
    }

    #[inline(never)]
    fn on_direct(&mut self, event: Event, index: u32) {
        let message = *self.fabric.direct(index);
        if matches!(self.chains[message.chain as usize], ChainState::Fleet(_)) {
            self.fleet_message(&event, message.chain, message.kind, message.content);
            return self.fabric.free_direct(index);
        }
        let ChainState::Blocks(slots) = &mut self.chains[message.chain as usize] else {
            unreachable!("only the slots protocol sends straight to nodes");
        };
        let mut host = host!(self);
        let (now, node, content) = (event.moment(), event.destination(), message.content);
        let vote = message.kind == MessageKind::Vote && content & PAYLOAD == 0;
        slots.on_message(&mut host, now, node, message.kind, content, index);
        if !(vote && slots.keeps_messages()) {
            self.fabric.free_direct(index);
        }
        if slots.offers.is_some() {
            self.notify_fleets(now, message.chain as usize);
        }
    }

    #[inline(never)]
    fn timer(&mut self, event: Event) -> Result<(), RunError> {
        let (now, node) = (event.moment(), event.destination());
        match event.aux() {
            timer::GOSSIP => self.gossip.timer(&mut self.fabric, &event),
            timer::FORWARD => {
                let (item, from) = self.tasks.take(event.payload);
                self.fabric.release(ItemHandle(item));
                self.gossip.forward(&mut self.fabric, now, node, ItemHandle(item), NodeId(from));
            }
            timer::ITEM => {
                let item = ItemHandle(event.payload);
                self.fabric.release(item);
                self.gossip.look_after(&mut self.fabric, now, node, item);
            }
            timer::WHOLE => {
                let (item, from) = self.tasks.take(event.payload);
                self.fabric.release(ItemHandle(item));
                self.whole(now, node, ItemHandle(item), NodeId(from));
            }
            timer::HOST => self.empty_inbox(now, node),
            code => return self.chain_timer(&event, Timer::decode(code)),
        }
        Ok(())
    }

    fn chain_timer(&mut self, event: &Event, timer: Timer) -> Result<(), RunError> {
        let (now, node) = (event.moment(), event.destination());
        let (chain, number) = self.tasks.on_fired(timer, event.payload);
        if let Timer::Fleet(timer) = timer {
            return self.fleet_timer(now, timer, chain, number);
        }
        let mut host = host!(self);
        match &mut self.chains[chain as usize] {
            ChainState::Blocks(slots) => slots.fire(&mut host, now, node, timer, number)?,
            ChainState::Broadcast(broadcast) => broadcast.on_propose(&mut host, now, node, number),
            ChainState::Fleet(_) => unreachable!("a fleet does not set {timer:?}"),
        }
        self.notify_fleets(now, chain as usize);
        Ok(())
    }

    /// Writes the trail and frees state that is no longer needed.
    fn barrier(&mut self) -> Result<(), RunError> {
        let now_ns = self.now.0;
        if now_ns.is_multiple_of(1_000_000_000) {
            let digests: Vec<NodeDigest> = self.fabric.digests().collect();
            self.trail.record(now_ns / 1_000_000_000, &digests);
        }
        for chain in &mut self.chains {
            self.archive.close_finished(chain, &mut self.fabric);
            if let Some(fleet) = chain.fleet_mut() {
                fleet.sample(now_ns);
                self.rollup_streaming.iter_mut().try_for_each(|streaming| streaming.sweep(fleet, now_ns))?;
            }
            if let ChainState::Blocks(chain) = chain {
                chain.tidy(now_ns);
            }
            if let Some(streaming) = &mut self.streaming {
                streaming.sweep(chain, &mut self.fabric, now_ns)?;
                self.trail.forget();
                let packed = self.archive.pack(streaming.spool.folder(), streaming.past.is_some());
                packed.map_err(|error| streaming.failure(&error))?;
            }
        }
        let (gossip, chains) = (&self.gossip, &self.chains);
        let items = self.fabric.items();
        let in_parts = items.live().filter(|handle| items.get(*handle).parts > 0);
        let wanted: SortedSet<ItemHandle> =
            in_parts.filter(|handle| needed(chains, items.get(*handle))).collect();
        let keep = |handle: ItemHandle, item: &Item| {
            let is_needed = match item.part_of {
                Some((whole, _)) => item.holders < item.audience && wanted.contains(&whole),
                None => needed(chains, item),
            };
            is_needed || gossip.keeps(now_ns, handle, item)
        };
        self.fabric.retire(now_ns.saturating_sub(RETENTION_NS), keep);
        self.next_barrier = SimTime(self.next_barrier.0 + BARRIER_NS);
        Ok(())
    }

    /// Archives the blocks that are still open at the end of the run.
    pub(super) fn close_all(&mut self, endings: &[Ending]) {
        self.fabric.post_books();
        self.count_missed_votes();
        for (chain, ending) in self.chains.iter_mut().zip(endings) {
            self.archive.close_all(chain, &mut self.fabric, &self.cpus, self.now.0, *ending);
        }
        let digests: Vec<NodeDigest> = self.fabric.digests().collect();
        self.trail.record(self.now.0 / 1_000_000_000 + 1, &digests);
    }
}

/// Whether a chain still needs an item's record.
fn needed(chains: &[ChainState], item: &Item) -> bool {
    match (&chains[item.chain as usize], item.kind) {
        (ChainState::Blocks(slots), _) => slots.needs(item),
        (ChainState::Broadcast(broadcast), _) => broadcast.payloads[item.content as usize].item.is_some(),
        // A fleet makes no items.
        (ChainState::Fleet(_), _) => item.holders < item.audience,
    }
}
