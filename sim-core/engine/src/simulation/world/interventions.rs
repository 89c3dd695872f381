//! Applies interventions between events, before all other events of their instant.
//!
//! Their effects on work in flight are documented where they happen: links in [`crate::net::fabric`]'s
//! `changes`, outages in its `outages`, blocks in [`crate::consensus::chain`]'s `executing` and `catch_up`, users
//! in [`crate::workload::load`]. This module dispatches changes, and handles the nodes' cores and the timers of nodes that
//! are down.
//!
//! **Cores.** A change of execution holds for every block whose execution begins after it. Running executions
//! are unchanged; queued ones get new costs and follow without a gap, in their order. Nodes
//! whose execution changes without that of the others get cost classes of their own, which inherit the times of earlier blocks.
//!
//! **Timers.** A node's own timers stop with it. After recovery, a protocol's timers continue with the time they had
//! left; slots, deadlines, bundles, mining and inclusion lists resume with their next turn; work in progress is restarted or lost.

use super::levers::{ChangedClasses, Settings};
use super::{ChainState, World};
use crate::chain::tree::BlockIx;
use crate::consensus::Host;
use crate::consensus::slots::Slots;
use crate::execution::host::{ChainTimer, Resumption, SlotTimer, Timer};
use crate::gossip::Dissemination;
use crate::kernel::event::{Event, Moment};
use crate::net::items::ItemHandle;
use crate::net::message::{class, timer};
use sim_model::consensus::behaviour::Behaviour;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::SimTime;
use sim_model::model::intervention::Change;
use sim_model::net::params::Scope;

/// An execution that is pending at a node.
struct Pending {
    node: NodeId,
    end_ns: u64,
    index: usize,
    chain: usize,
    ix: BlockIx,
    duration_ns: u64,
}

impl<D: Dissemination> World<D> {
    /// The earliest moment at which an intervention can still take effect: after the last event handled.
    pub fn next_free_moment(&self) -> SimTime {
        let last = self.fabric.scheduler.last_popped();
        let begun = self.events > 0 && last >= self.now;
        SimTime(self.now.0 + u64::from(begun))
    }

    /// Applies all changes that are due.
    pub(super) fn intervene(&mut self) {
        while let Some(intervention) = self.timeline.take_due(self.now) {
            self.change(&intervention.change, Scope::All);
        }
        while let Some((_, node)) = self.downtime.advance(self.now.0 + 1) {
            self.follow_downtime(std::iter::once(node));
        }
    }

    /// Recovers or fails each of `nodes`, as the causes of outages require.
    fn follow_downtime(&mut self, nodes: impl Iterator<Item = u32>) {
        let changed =
            nodes.map(NodeId).filter(|node| self.downtime.is_down(node.0) != self.fabric.is_down(*node));
        let (returning, failing): (Vec<NodeId>, Vec<NodeId>) =
            changed.partition(|node| self.fabric.is_down(*node));
        if !returning.is_empty() {
            self.recover(returning);
        }
        if !failing.is_empty() {
            self.fail(failing);
        }
    }

    /// `within` limits a change that has no scope of its own.
    fn change(&mut self, change: &Change, within: Scope) {
        let at_ns = self.now.0;
        match *change {
            Change::Bandwidth { of, factor_ppm } => self.fabric.change_rates(at_ns, of, factor_ppm),
            Change::Only { of, ref change } => self.change(change, of),
            Change::Latency { factor_ppm } => self.fabric.change_latency_of(at_ns, within, factor_ppm),
            Change::ExecutionSpeed { factor_ppm } => {
                self.change_execution(
                    within,
                    Settings { speed_factor_ppm: Some(factor_ppm), ..Settings::default() },
                );
            }
            Change::Cores { cores } => {
                self.change_execution(within, Settings { cores: Some(cores), ..Settings::default() })
            }
            Change::Algorithm(algorithm) => {
                self.change_execution(within, Settings { algorithm: Some(algorithm), ..Settings::default() });
            }
            Change::GasLimit { gas } => {
                let selected = self.fabric.select(within);
                self.slots().for_each(|slots| slots.set_gas_limit_of(&selected, gas));
            }
            Change::Pipeline(pipeline) => self.slots().for_each(|slots| slots.set_pipeline(pipeline)),
            Change::VotesBy { ns } => self.slots().for_each(|slots| slots.set_votes_by(at_ns, ns)),
            Change::PayloadDue { ns } => self.slots().for_each(|slots| slots.set_payload_due(at_ns, ns)),
            Change::Load { factor_ppm } => {
                let selected = self.fabric.select(within);
                let users = self.slots().filter_map(|slots| slots.source.users_mut());
                users.for_each(|users| users.set_load_at(at_ns, |node| selected[node.index()], factor_ppm));
                let opaque = self.slots().filter_map(|slots| slots.opaque.as_mut());
                opaque.for_each(|opaque| opaque.set_load(|node| selected[node.index()], factor_ppm));
                let fleets = self.chains.iter_mut().filter_map(ChainState::fleet_mut);
                fleets.for_each(|fleet| fleet.set_load_at(at_ns, |node| selected[node.index()], factor_ppm));
                self.economy.iter_mut().for_each(|economy| {
                    economy.demand.population.set_load(at_ns, |node| selected[node.index()], factor_ppm)
                });
            }
            Change::Kill { of } | Change::Restore { of } | Change::Churn { of, .. } => {
                let selected = self.fabric.select(of);
                self.downtime.change(self.fabric.seed(), at_ns, change, &selected);
                self.follow_downtime(
                    (0..).zip(selected).filter(|(_, is_selected)| *is_selected).map(|(node, _)| node),
                );
            }
            Change::Partition { of } => self.fabric.split(of),
            Change::Heal => self.heal(),
            Change::Behave { of, behaviour } => self.behave(of, behaviour),
        }
    }

    fn behave(&mut self, scope: Scope, behaviour: Behaviour) {
        let (selected, count) = (self.fabric.select(scope), self.fabric.node_count());
        let first_fleet =
            self.chains.iter().take_while(|chain| !matches!(chain, ChainState::Fleet(_))).count();
        self.fabric.drop_messages(&selected, behaviour.dropped_ppm, first_fleet as u32);
        for node in (0..count).map(NodeId).filter(|node| selected[node.index()]) {
            self.fabric.set_forwarding(node, behaviour.forwards());
            self.slots().for_each(|chain| chain.behave(node, behaviour));
            for fleet in self.chains.iter_mut().filter_map(ChainState::fleet_mut) {
                fleet.behave(node, behaviour, scope.names_sequencers());
            }
        }
    }

    fn slots(&mut self) -> impl Iterator<Item = &mut Slots> {
        self.chains.iter_mut().filter_map(|chain| match chain {
            ChainState::Blocks(slots) => Some(&mut **slots),
            ChainState::Broadcast(_) | ChainState::Fleet(_) => None,
        })
    }

    fn slots_of(&mut self, chain: usize) -> Option<&mut Slots> {
        match &mut self.chains[chain] {
            ChainState::Blocks(slots) => Some(slots),
            ChainState::Broadcast(_) | ChainState::Fleet(_) => None,
        }
    }

    // --- execution -------------------------------------------------------------------------------------

    fn change_execution(&mut self, scope: Scope, change: Settings) {
        let selected = self.fabric.select(scope);
        let ChangedClasses { classes, parents } = self.levers.change(&mut self.fabric, &selected, change);
        if !parents.is_empty() {
            self.slots().for_each(|slots| inherit_durations(slots, &parents));
        }
        let is_concerned = |event: &Event| is_work(event) && selected[event.destination().index()];
        let mut events = self.fabric.scheduler.extract(&is_concerned);
        let mut pending = self.pending_executions(&events);
        for chain in 0..self.chains.len() {
            let (at_ns, pricing) = (self.now.0, self.levers.pricing(chain));
            if let Some(slots) = self.slots_of(chain) {
                slots.reprice(at_ns, &pricing, &classes, change.algorithm.is_some());
            } else if let Some(fleet) = self.chains[chain].fleet_mut() {
                fleet.set_pricing(pricing);
            }
        }
        pending.cold_sort_by_key(|p| (p.node, p.end_ns, p.index));
        for queue in pending.chunk_by(|a, b| a.node == b.node) {
            self.requeue_executions(queue, &mut events);
        }
        self.fabric.scheduler.put_back(&events);
    }

    fn pending_executions(&mut self, events: &[Event]) -> Vec<Pending> {
        let mut pending = Vec::new();
        for (index, event) in events.iter().enumerate() {
            let (chain, number) = self.tasks.get(event.payload);
            let (node, end_ns, ix) = (event.destination(), event.time.0, BlockIx(number));
            let class = self.fabric.cost_class(node);
            // A proposer that does not execute its block waits at most for steps, which keep their time.
            let is_build = Timer::of(event) == Some(Timer::Chain(ChainTimer::Propose));
            if let Some(slots) =
                self.slots_of(chain as usize).filter(|slots| !(is_build && slots.pipeline().is_deferred()))
            {
                let duration_ns = slots.executed_in(ix, node, class, end_ns);
                pending.push(Pending { node, end_ns, index, chain: chain as usize, ix, duration_ns });
            }
        }
        pending
    }

    /// One node's pending executions, in order: only the first has begun.
    fn requeue_executions(&mut self, queue: &[Pending], events: &mut [Event]) {
        let (at_ns, node) = (self.now.0, queue[0].node);
        let mut free_ns = queue[0].end_ns - queue[0].duration_ns;
        for (place, execution) in queue.iter().enumerate() {
            let Pending { ix, duration_ns, .. } = *execution;
            let event = &mut events[execution.index];
            let Some(slots) = self.chains[execution.chain].slots_mut() else { continue };
            if place == 0 && free_ns < at_ns {
                slots.note_running(ix, node, duration_ns);
                free_ns = execution.end_ns;
                continue;
            }
            let is_build = Timer::of(event) == Some(Timer::Chain(ChainTimer::Propose));
            if is_build {
                slots.ledger.get_mut(ix).build_start_ns = free_ns;
            }
            free_ns += slots.retime(&mut self.fabric, node, self.now, ix, is_build);
            event.time = SimTime(free_ns);
        }
        // Steps may have reserved the cores beyond the last execution.
        let (cpu, before_ns) = (&mut self.cpus[node.index()], queue[queue.len() - 1].end_ns);
        cpu.busy_ns = (cpu.busy_ns + free_ns).saturating_sub(before_ns);
        cpu.free_at_ns = (cpu.free_at_ns + free_ns).saturating_sub(before_ns);
    }

    // --- outages ---------------------------------------------------------------------------------------

    fn fail(&mut self, nodes: Vec<NodeId>) {
        let at_ns = self.now.0;
        let (nodes, timers) = self.fabric.fail_nodes(at_ns, nodes);
        for node in nodes {
            self.slots().for_each(|slots| slots.fail(node));
            let cpu = &mut self.cpus[node.index()];
            cpu.busy_ns -= cpu.free_at_ns.saturating_sub(at_ns);
            cpu.free_at_ns = cpu.free_at_ns.min(at_ns);
        }
        for event in timers {
            if event.class() == class::TIMER && event.aux() == timer::FORWARD {
                let (item, _) = self.tasks.take(event.payload);
                self.fabric.release(ItemHandle(item));
            } else if is_work(&event) || Timer::of(&event) == Some(Timer::Slot(SlotTimer::Aggregate)) {
                let (chain, number) = self.tasks.get(event.payload);
                match self.slots_of(chain as usize) {
                    Some(slots) => {
                        slots.abandon(event.destination(), event.aux(), number);
                        self.tasks.take(event.payload);
                    }
                    // The payloads of a broadcast have their times from the start.
                    None => self.parked.push(event),
                }
            } else if is_blob_transaction(&event) {
                self.tasks.take(event.payload);
            } else {
                self.parked.push(event);
            }
        }
        self.resubmit_blobs();
    }

    /// Gives the blob transactions that are still to come to the nodes that are up now.
    fn resubmit_blobs(&mut self) {
        for event in self.fabric.scheduler.extract(&is_blob_transaction) {
            self.tasks.take(event.payload);
        }
        for slots in self.chains.iter_mut().filter_map(ChainState::slots_mut) {
            slots.resubmit(&mut host!(self), Moment::at(self.now));
        }
        self.fabric.scheduler.flush();
    }

    fn heal(&mut self) {
        let now = self.now;
        if self.fabric.was_split_since(now.0) {
            self.fabric.heal(now.0);
            self.slots().for_each(|slots| slots.heal(now));
        }
    }

    fn recover(&mut self, nodes: Vec<NodeId>) {
        let at_ns = self.now.0;
        let downs = |node: &NodeId| Some((*node, self.fabric.down_since(*node)?));
        let since: SortedMap<NodeId, u64> = nodes.iter().filter_map(downs).collect();
        let back = self.fabric.recover_nodes(at_ns, nodes);
        let is_back = |event: &Event| back.binary_search(&event.destination()).is_ok();
        let (mine, parked): (Vec<Event>, Vec<Event>) =
            std::mem::take(&mut self.parked).into_iter().partition(is_back);
        self.parked = parked;
        for event in mine {
            let failed_ns = since[&event.destination()];
            if let Some(event) = self.resumed(event, failed_ns) {
                self.fabric.scheduler.push(event);
            }
        }
        let now = Moment::at(self.now);
        for node in back {
            for chain in &mut self.chains {
                let mut host = host!(self);
                if let ChainState::Blocks(slots) = chain {
                    slots.recover(&mut host, now, node);
                }
            }
        }
        self.resubmit_blobs();
    }

    /// Reschedules or drops a timer of a node that has recovered.
    fn resumed(&mut self, mut event: Event, failed_ns: u64) -> Option<Event> {
        let now = self.now;
        if event.class() != class::TIMER {
            event.time = now;
            return Some(event);
        }
        match Timer::of(&event).map(|timer| (timer, timer.resumption())) {
            Some((timer, Resumption::IfDue)) if event.time < now => {
                self.tasks.on_fired(timer, event.payload);
                return None;
            }
            Some((_, Resumption::IfDue | Resumption::Overdue)) => event.time = event.time.max(now),
            Some((_, Resumption::NextTurn)) => {
                return self.slots_of(event.payload as usize)?.next_turn(event, now.0);
            }
            Some((_, Resumption::Paused)) | None => event.time = SimTime(now.0 + (event.time.0 - failed_ns)),
        }
        Some(event)
    }

    /// Counts the votes missed by nodes that are still down at the end.
    pub(super) fn count_missed_votes(&mut self) {
        let end_ns = self.now.0;
        self.slots().for_each(|slots| slots.settle_duty_at(end_ns));
        for event in std::mem::take(&mut self.parked) {
            if Timer::of(&event) == Some(Timer::Slot(SlotTimer::Attest))
                && let Some(slots) = self.slots_of(event.payload as usize)
            {
                let _ = slots.next_turn(event, end_ns);
            }
        }
    }
}

/// Gives new cost classes the times that every block had in the classes from which they were split.
fn inherit_durations(slots: &mut Slots, parents: &[usize]) {
    for ix in slots.ledger.handles() {
        let block = slots.ledger.get_mut(ix);
        inherit(&mut block.durations_ns, parents);
        inherit(&mut block.building_ns, parents);
        inherit(&mut block.earlier_ns, parents);
    }
}

/// A list stays empty, as those of the genesis do.
fn inherit<T: Clone>(by_class: &mut Vec<T>, parents: &[usize]) {
    if !by_class.is_empty() {
        parents.iter().for_each(|parent| by_class.push(by_class[*parent].clone()));
    }
}

fn is_blob_transaction(event: &Event) -> bool {
    Timer::of(event) == Some(Timer::Chain(ChainTimer::BlobTransaction))
}

/// Whether the timer ends an execution or a build.
fn is_work(event: &Event) -> bool {
    matches!(Timer::of(event), Some(Timer::Chain(ChainTimer::Verified | ChainTimer::Propose)))
}

impl ChainState {
    fn slots_mut(&mut self) -> Option<&mut Slots> {
        match self {
            Self::Blocks(slots) => Some(slots),
            Self::Broadcast(_) | Self::Fleet(_) => None,
        }
    }
}
