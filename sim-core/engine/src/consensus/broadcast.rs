//! `Broadcast`: a payload of fixed size is published at intervals and propagates. There is no consensus.
//!
//! **Captures.** Dissemination alone: propagation times, duplicates, hops, queueing of payloads behind each
//! other, and (with exponential gaps) how often a payload is published by a node that does not yet have the
//! previous one, which is what a fork is under Poisson proposers.
//!
//! **Leaves out.** Contents, execution, votes. **Parameters.** [`BroadcastPlan`].
//! **Checked against** flood duplicates, rumour hops and fork probability in `validation`.

use super::step_times::{StepTimes, StepWork};
use super::{Host, PassOn};
use crate::chain::schedule::Schedule;
use crate::execution::host::ChainTimer;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::net::fabric::Fabric;
use crate::net::items::ItemHandle;
use sim_model::consensus::formula::Facts;
use sim_model::consensus::measurement::{Ending, Measurement};
use sim_model::consensus::params::BroadcastPlan;
use sim_model::consensus::steps::StepPlace;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw, exponential_duration};
use sim_model::kernel::time::SimDuration;
use sim_model::net::message::MessageKind;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// One published payload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BroadcastPayload {
    /// The node that published it.
    pub producer: NodeId,
    /// The time of publication, ns.
    pub published_ns: u64,
    /// Its item, while it is open.
    pub item: Option<ItemHandle>,
    /// The producer did not have the previous payload yet.
    pub uninformed: bool,
}

/// One chain's instance of the protocol.
#[derive(Clone)]
pub struct BroadcastProtocol {
    /// Number of the chain.
    pub chain: u32,
    /// Parameters.
    pub plan: BroadcastPlan,
    /// The times and producers of the publications, in order.
    times: Vec<(u64, NodeId)>,
    /// The published payloads, in order.
    pub payloads: Vec<BroadcastPayload>,
    /// Payloads at the start that are not measured.
    pub warm_up: u32,
    /// The check before forwarding, which is the only step that a payload takes.
    pub(crate) steps: StepTimes,
    last_measured: u32,
    schedule: Arc<Schedule>,
    seed: u64,
    tracked: bool,
    items: Vec<u32>,
}

impl BroadcastProtocol {
    /// An instance that has not started. Slots count from 1. If it is `tracked`, it keeps first arrivals with their causes.
    pub fn new(
        chain: u32,
        plan: BroadcastPlan,
        schedule: &Schedule,
        seed: u64,
        nodes: u32,
        measured: RangeInclusive<u32>,
        tracked: bool,
    ) -> Self {
        let mut broadcast = Self {
            chain,
            plan,
            times: Vec::new(),
            payloads: Vec::new(),
            warm_up: measured.start() - 1,
            steps: StepTimes::default(),
            last_measured: *measured.end(),
            schedule: Arc::new(schedule.clone()),
            seed,
            tracked,
            items: vec![0; nodes as usize],
        };
        (0..*measured.end()).for_each(|_| broadcast.plan_next(0));
        broadcast
    }

    /// Draws the time and the producer of the next payload, which is published at `earliest_ns` or later.
    fn plan_next(&mut self, earliest_ns: u64) {
        let number = self.times.len() as u32;
        let random = draw(self.seed, Purpose::PROPOSER, u64::from(self.chain) << 40 | 1 << 39, number.into());
        let mean = SimDuration(self.plan.interval_ns);
        let gap = if self.plan.poisson { exponential_duration(random, mean) } else { mean };
        self.times.push(((self.last_ns() + gap.0).max(earliest_ns), self.schedule.proposer(number)));
    }

    /// When a node forwards a payload that it has received.
    pub(crate) fn forwarding(&self, fabric: &Fabric, node: NodeId) -> PassOn {
        if !fabric.forwards(node) {
            return PassOn::Later;
        }
        let work = self.steps.work(fabric, node, StepPlace::BeforeForwarding, &Facts::default());
        work.map(StepWork::total_ns).map_or(PassOn::Now, PassOn::After)
    }

    /// Adds an unmeasured payload.
    pub(crate) fn add_payload<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment) {
        let number = self.times.len();
        self.plan_next(now.time.0);
        let (at_ns, node) = self.times[number];
        host.set_timer(
            now,
            SimDuration(at_ns - now.time.0),
            node,
            ChainTimer::Propose,
            (self.chain, number as u32),
        );
    }

    /// Whether the payload of a slot counts in the statistics. The first payload has slot 1.
    pub(crate) fn is_measured(&self, slot: u32) -> bool {
        (self.warm_up + 1..=self.last_measured).contains(&slot)
    }

    /// Whether a measured payload is still to be published, or has not reached every node while payloads are in flight.
    pub(crate) fn is_unfinished(&self, fabric: &Fabric, now_ns: u64) -> bool {
        let open = || self.payloads.iter().zip(1..).filter_map(|(payload, slot)| Some((payload.item?, slot)));
        let is_awaited = |item| {
            (0..fabric.node_count()).map(NodeId).any(|node| !fabric.has(node, item) && !fabric.is_down(node))
        };
        self.times[..self.last_measured as usize].last().is_some_and(|(at_ns, _)| *at_ns >= now_ns)
            || open().any(|(item, _)| fabric.copies_under_way(item) > 0)
                && open().any(|(item, slot)| self.is_measured(slot) && is_awaited(item))
    }

    /// The measured part of a run that ended at `end_ns`. Exponential gaps count with their mean.
    pub(crate) fn measurement(&self, end_ns: u64, ending: Ending) -> Measurement {
        let end_ns = if ending == Ending::Complete { u64::MAX } else { end_ns };
        Measurement::on_clock(self.warm_up + 1, self.last_measured, self.plan.interval_ns, end_ns, ending)
    }

    /// When the payload of a slot is published, ns. The one after the last would follow it after the mean interval.
    pub(crate) fn slot_start_ns(&self, slot: u32) -> u64 {
        self.times.get(slot as usize - 1).map_or(self.last_ns() + self.plan.interval_ns, |(at_ns, _)| *at_ns)
    }

    /// Sets the timers.
    pub fn start<D: Dissemination>(&mut self, host: &mut Host<'_, D>) {
        for (k, (at, node)) in self.times.iter().enumerate() {
            host.set_timer(
                Moment::default(),
                SimDuration(*at),
                *node,
                ChainTimer::Propose,
                (self.chain, k as u32),
            );
        }
    }

    /// The time of the last publication, ns.
    pub fn last_ns(&self) -> u64 {
        self.times.last().map_or(0, |(at, _)| *at)
    }

    /// Publishes a payload.
    pub fn on_propose<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        if host.fabric.is_down(node) {
            return;
        }
        self.items[node.index()] += 1;
        let sequence = self.items[node.index()] << 8 | (self.chain & 0xff);
        let previous = self.payloads.last().and_then(|p| p.item);
        let uninformed = previous.is_some_and(|item| !host.fabric.has(node, item));
        let bytes = self.plan.payload_bytes;
        let kind = MessageKind::Block;
        let item =
            host.fabric.create_item(now, node, sequence, kind, self.chain, number, bytes, self.tracked);
        // Payloads of producers that were down leave a gap.
        let nothing = BroadcastPayload { producer: node, published_ns: 0, item: None, uninformed: false };
        self.payloads.resize(self.payloads.len().max(number as usize + 1), nothing);
        self.payloads[number as usize] =
            BroadcastPayload { producer: node, published_ns: now.time.0, item: Some(item), uninformed };
        host.publish(now, node, item);
    }
}
