//! A chain of blocks at its nodes: the logic that all consensus protocols share.
//!
//! [`Chain`] owns the parts and routes timers, messages and items to them. A part has private state, acts through a `ChainContext`,
//! and returns what concerns the others. The order of these calls is part of the result, because it is the order of a node's
//! timers and messages. `blocks` leads a block through the parts, and `progress` reads the state of all nodes for results.
//!
//! **Captures.** Proposers take transactions, build and publish; nodes receive blocks, wait for what must come before
//! them, execute them, and remember what they know of each. Which block to build on, when to vote and what is final is
//! up to the protocol ([`Consensus`]), which is notified of every block that a node accepts.
//!
//! **Leaves out** what its parts leave out: `executing`, `catch_up`, [`payload`], [`offers`].

pub(crate) mod batches;
pub(crate) mod blob_pool;
mod blocks;
pub(crate) mod builders;
mod catch_up;
mod contents;
mod context;
mod executing;
mod held;
mod nodes;
pub mod offers;
pub mod payload;
mod progress;
pub(crate) mod publication;
mod rpc_nodes;
pub(crate) mod sidecars;
mod slices;
mod steps;
mod validators;
mod voting;
mod writing;

pub(super) use context::{ChainContext, Next, cx};
pub(crate) use progress::Activity;
pub(super) use rpc_nodes::ChainOutlook;
pub use voting::Duty;

use super::ledger::{GENESIS, Ledger};
use super::protocols::Protocol;
use super::slots::epochs::Epochs;
use super::slots::{SlotsState, inclusion};
use super::step_times::StepTimes;
use super::votes::{Aggregate, Vote};
use super::{Consensus, Host, PassOn, RunError, l1};
use crate::chain::offer::Offer;
use crate::chain::schedule::Schedule;
use crate::chain::tree::BlockIx;
use crate::execution::host::{ChainTimer, SlotTimer, Timer};
use crate::gossip::Dissemination;
use crate::kernel::event::{Event, Moment};
use crate::net::fabric::Fabric;
use crate::net::items::{Item, ItemHandle};
use crate::workload::opaque::Opaque;
use crate::workload::{BlockSource, Pricing, Standpoint};
use batches::Batches;
use blob_pool::BlobPool;
use builders::Builders;
use catch_up::CatchUp;
use context::ChainCore;
use executing::{Execution, Start};
use nodes::Nodes;
use offers::{L1Fees, Notice, OfferRoom, Offers};
use payload::{PAYLOAD, Payloads};
use publication::Publication;
use sidecars::{SIDECAR, Sidecar, Sidecars};
use sim_model::consensus::behaviour::Behaviour;
use sim_model::consensus::building::{BuildersPlan, BuildingPlan};
use sim_model::consensus::formula::Formula;
use sim_model::consensus::params::SlotsPlan;
use sim_model::consensus::path::Validation;
use sim_model::execution::params::Pipeline;
use sim_model::gossip::params::ForwardRule;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::{SimDuration, SimTime};
use sim_model::net::message::{MessageKind, Topic};
use slices::{SLICE, Slices};
use std::ops::RangeInclusive;
use steps::Steps;
use voting::Voting;

/// Up to this many nodes, first arrivals of aggregates are kept for the decomposition of time to finality.
pub const TRACKED_NODES_MAX: u32 = 5_000;

/// In a direct message of [`publication`] or [`blob_pool`], the bits that identify its subject. Its type and its tag are above them.
const ROUTED: u32 = (1 << 25) - 1;

/// One chain and what its nodes know of it.
#[derive(Clone)]
pub struct Chain {
    /// Number of the chain.
    pub chain: u32,
    /// Its clock, and the sizes of votes. Without a slot clock, it gives the minimum block interval.
    pub plan: SlotsPlan,
    /// Last slot with a proposal: the last measured one, unless the run is extended.
    pub last_slot: u32,
    /// Duties.
    pub schedule: Schedule,
    /// Blocks and what nodes know of them.
    pub ledger: Ledger,
    /// The source of the blocks' contents.
    pub source: BlockSource,
    /// All votes; in a streaming run, the recent ones.
    pub votes: Vec<Vote>,
    /// All aggregates.
    pub aggregates: Vec<Aggregate>,
    /// Votes due and cast in time, by node, after the warm-up.
    pub duty: Vec<Duty>,
    /// Blobs and other parties' transactions, where the chain takes them.
    pub offers: Option<Box<Offers>>,
    pub(super) core: ChainCore,
    catch_up: CatchUp,
    pub(super) payloads: Option<Box<Payloads>>,
    pub(crate) publication: Publication,
    pub(crate) blob_pool: Option<Box<BlobPool>>,
    batches: Option<Box<Batches>>,
    pub(crate) opaque: Option<Box<Opaque>>,
    build_time_ns: Option<u64>,
    /// Whether backups step in for a leader. Users send only to the leader.
    has_backups: bool,
    /// Whether blocks are found by a proof of work.
    is_mined: bool,
    /// Whether a block may never reach a node although none is down, so that nodes fetch what they lack.
    pub(crate) loses_blocks: bool,
    /// By open block and node: when it had the block's certificate, ns; 0: not yet.
    certified: SortedMap<BlockIx, Vec<u64>>,
    pub(super) slots: SlotsState,
    /// The consensus protocol; `None` during one of its callbacks.
    protocol: Option<Protocol>,
}

impl Chain {
    /// A chain that has not started, with slot-based consensus. The slots before the `measured` ones are its warm-up.
    #[allow(clippy::too_many_arguments, reason = "the parts of a chain, assembled in one place")]
    pub fn new(
        chain: u32,
        plan: SlotsPlan,
        forward: ForwardRule,
        schedule: Schedule,
        ledger: Ledger,
        source: BlockSource,
        nodes: u32,
        measured: RangeInclusive<u32>,
    ) -> Self {
        let last_slot = *measured.end();
        let core = ChainCore {
            nodes: Nodes::new(nodes),
            execution: Execution::new(Pipeline::BeforeVoting, forward),
            voting: Voting::new(nodes, measured),
            slices: Slices::default(),
            sidecars: Sidecars::default(),
            steps: Steps::default(),
            validators: Default::default(),
            writing: Default::default(),
            gas_limit: ledger.get(GENESIS).block.header.gas_limit,
            gas_limits: Default::default(),
            records: None,
        };
        Self {
            chain,
            plan,
            last_slot,
            schedule,
            ledger,
            source,
            votes: Vec::new(),
            aggregates: Vec::new(),
            duty: vec![Duty::default(); nodes as usize],
            offers: None,
            core,
            catch_up: CatchUp::default(),
            payloads: None,
            publication: Publication::default(),
            blob_pool: None,
            batches: None,
            opaque: None,
            build_time_ns: None,
            has_backups: false,
            is_mined: false,
            loses_blocks: false,
            certified: SortedMap::new(),
            slots: SlotsState::default(),
            protocol: Some(Protocol::default()),
        }
    }

    /// The same chain under another protocol. Before the first event.
    pub fn with_protocol(self, protocol: Protocol) -> Self {
        let is_mined = matches!(protocol, Protocol::Nakamoto(_));
        Self {
            has_backups: matches!(protocol, Protocol::Backups(_)),
            is_mined,
            protocol: Some(protocol),
            ..self
        }
    }

    /// The same chain with another order of voting and executing. Before the first block.
    pub fn with_pipeline(mut self, pipeline: Pipeline) -> Self {
        self.core.execution = Execution::new(pipeline, self.forward_rule());
        self.ledger = self.ledger.accepting_apart(pipeline != Pipeline::BeforeVoting);
        self
    }

    /// The same chain, whose blocks come in two parts. Before the first block.
    pub fn with_payloads(mut self, payloads: Option<Payloads>) -> Self {
        let withheld_ppm = payloads.as_ref().map_or(0, |payloads| payloads.plan.withheld_ppm);
        self.core.nodes.set_usual_behaviour(Behaviour::default().withholding(withheld_ppm));
        Self { payloads: payloads.map(Box::new), ..self }
    }

    /// The same chain with builders, on these nodes of builders and of relays. After [`Chain::with_payloads`].
    pub fn with_builders(mut self, plan: Option<&BuildersPlan>, nodes: [Vec<NodeId>; 2]) -> Self {
        if let Some(plan) = plan {
            self.publication.builders = Builders::new(plan, nodes, self.payloads.is_some());
        }
        self
    }

    /// Payloads that do not fit into a message of gossipsub are dropped. Before the first block.
    pub(crate) fn cap_payloads(&mut self) {
        self.payloads.iter_mut().for_each(|payloads| payloads.is_capped = true);
    }

    /// Gives the chain mainnet's mechanisms, and a record of each slot. Before the first event.
    pub(crate) fn add_beacon(&mut self, epochs: Option<Epochs>, blob_pool: Option<BlobPool>) {
        self.core.records = Some(SortedMap::new());
        self.slots.epochs = epochs.map(Box::new);
        self.blob_pool = blob_pool.map(Box::new);
    }

    /// Adds sidecars, each node's class of validation, and the formulas of a payload's times. Before the first event.
    pub(crate) fn set_path(
        &mut self,
        sidecars: Vec<Sidecar>,
        classes: Vec<Validation>,
        times: [Option<Formula>; 2],
    ) {
        self.core.sidecars.kinds = sidecars;
        self.core.validators.classes = classes;
        if let Some(payloads) = &mut self.payloads {
            payloads.formulas = times;
        }
    }

    /// Sets the steps, the check before forwarding among them. Before the first event.
    pub(crate) fn set_steps(&mut self, times: StepTimes) {
        self.core.steps = Steps::new(times);
    }

    /// Sets how blocks are built, with the workload if that is opaque. Before the first event.
    pub(crate) fn set_building(&mut self, plan: &BuildingPlan, opaque: Option<Opaque>) {
        (self.core.slices.most, self.build_time_ns) = (plan.slices.unwrap_or(0), plan.build_time_ns);
        let has_batches = plan.batches.is_some() || opaque.is_some();
        self.batches = has_batches.then(|| Box::new(Batches::new(plan.batches, opaque.is_none())));
        self.source.users_mut().into_iter().for_each(|users| {
            (users.is_batched, users.private_ppm) = (has_batches, self.publication.builders.private_ppm)
        });
        self.opaque = opaque.map(Box::new);
    }

    // --- settings --------------------------------------------------------------------------------------

    /// Whether blocks of a slot count in the statistics.
    pub fn is_measured(&self, slot: u32) -> bool {
        self.core.voting.measured().contains(&slot)
    }

    /// Whether the records of vote messages are still needed after delivery.
    pub fn keeps_messages(&self) -> bool {
        self.protocol.as_ref().is_some_and(|protocol| protocol.keeps_messages(self))
    }

    /// Whether the protocol advances by views instead of a slot clock.
    pub(crate) fn has_views(&self) -> bool {
        self.protocol.as_ref().is_some_and(|protocol| protocol.slot(NodeId(0)).is_some())
    }

    /// Whether a block certifies its parent before that is final.
    pub fn certifies(&self) -> bool {
        self.protocol.as_ref().is_some_and(Consensus::certifies)
    }

    /// When a block is forwarded.
    pub fn forward_rule(&self) -> ForwardRule {
        self.core.execution.forward_rule()
    }

    /// When this chain's blocks are executed.
    pub fn pipeline(&self) -> Pipeline {
        self.core.execution.pipeline()
    }

    /// Whether nodes may finalise blocks that they have not executed yet.
    pub fn may_lag(&self) -> bool {
        self.core.execution.may_lag()
    }

    pub(crate) fn epochs(&self) -> Option<&Epochs> {
        self.slots.epochs.as_deref()
    }

    /// Nodes with stake, in order.
    pub fn voters(&self) -> impl Iterator<Item = NodeId> + use<> {
        let schedule = self.schedule.clone();
        self.core.nodes.ids().filter(move |node| schedule.stake(*node) > 0)
    }

    /// The slot a moment lies in.
    pub fn slot_at(&self, now: Moment) -> u32 {
        (now.time.0 / self.plan.slot_ns) as u32
    }

    /// When the votes of a slot are due after its start, ns.
    pub fn votes_by_ns(&self, slot: u32) -> u64 {
        self.core.voting.due(&self.plan, slot).0
    }

    /// How a node behaves. Without a behaviour of its own it is honest, but withholds the plan's share of payloads.
    #[inline]
    pub fn behaviour(&self, node: NodeId) -> Behaviour {
        self.core.nodes.behaviour(node)
    }

    /// Replaces a node's behaviour for its decisions from now on.
    pub fn set_behaviour(&mut self, node: NodeId, behaviour: Behaviour) {
        self.core.nodes.set_behaviour(node, behaviour);
        self.loses_blocks |= behaviour.dropped_ppm > 0 || !behaviour.forwards();
        self.source.users_mut().into_iter().for_each(|users| users.note_censor(behaviour.censored_ppm));
    }

    /// The same, but a node that is given no share to withhold keeps the plan's.
    pub(crate) fn behave(&mut self, node: NodeId, behaviour: Behaviour) {
        let usual_ppm = self
            .payloads
            .as_ref()
            .filter(|_| behaviour.withheld_ppm == 0)
            .map(|payloads| payloads.plan.withheld_ppm);
        self.set_behaviour(node, behaviour.withholding(usual_ppm.unwrap_or(behaviour.withheld_ppm)));
    }

    /// Sets the vote deadline within a slot, ns. It applies from the slot after the next, whose timers are not set yet.
    pub fn set_votes_by(&mut self, now_ns: u64, ns: u64) {
        self.core.voting.set_due(&self.plan, SimTime(now_ns), SimDuration(ns));
    }

    /// Sets the payload deadline within a slot, ns. It applies from the slot after the next.
    pub fn set_payload_due(&mut self, now_ns: u64, ns: u64) {
        if let Some(payloads) = &mut self.payloads {
            payloads.set_due(&self.plan, SimTime(now_ns), SimDuration(ns));
        }
    }

    /// Sets the pipeline for blocks that nodes take from now on. Waiting blocks keep waiting until the node's next execution ends.
    pub fn set_pipeline(&mut self, pipeline: Pipeline) {
        if self.payloads.is_none() {
            self.core.execution.set_pipeline(&mut self.ledger, pipeline);
        }
    }

    /// Blocks built from now on hold at most this much gas.
    pub fn set_gas_limit(&mut self, gas_limit: u64) {
        self.set_gas_limit_of(&[], gas_limit);
    }

    /// As [`Chain::set_gas_limit`], for the blocks of the `selected` proposers; for all, if none is left out.
    pub(crate) fn set_gas_limit_of(&mut self, selected: &[bool], gas_limit: u64) {
        let ChainCore { gas_limit: common, gas_limits, .. } = &mut self.core;
        if selected.contains(&false) {
            let nodes = (0..).map(NodeId).zip(selected).filter(|(_, is_selected)| **is_selected);
            gas_limits.extend(nodes.map(|(node, _)| (node, gas_limit)));
        } else {
            (*common, *gas_limits) = (gas_limit, Default::default());
        }
        if let Some(users) = self.source.users_mut() {
            // RPC nodes send enough for the largest block.
            users.set_gas_limit(gas_limits.values().copied().fold(*common, u64::max));
        }
    }

    /// In these cost `classes`, executions that begin at `at_ns` or later follow another cost model. A closed block keeps its last costs.
    pub(crate) fn reprice(&mut self, at_ns: u64, pricing: &Pricing, classes: &[usize], has_new_timers: bool) {
        self.source.set_pricing(pricing);
        let mut has_open_blocks = false;
        for ix in self.ledger.handles() {
            let block = self.ledger.get_mut(ix);
            let Some(trace) = &block.trace else { continue };
            has_open_blocks = true;
            if has_new_timers {
                block.schedules = Default::default();
            }
            block.earlier_ns.resize(block.durations_ns.len(), Vec::new());
            for &class in classes {
                let cost = pricing.cost_in(class, trace, &mut block.schedules);
                let before_ns = std::mem::replace(&mut block.durations_ns[class], cost.importing.total_ns());
                block.earlier_ns[class].push((at_ns, before_ns));
                block.building_ns[class] = cost.building_ns;
                self.core.writing.reprice(ix, class, &cost);
                self.core.validators.reprice(ix, class, &cost);
            }
        }
        if has_open_blocks {
            self.core.set_machines(pricing);
        }
    }

    /// The nodes' queues of writes.
    pub(crate) fn writing(&self) -> &writing::Writing {
        &self.core.writing
    }

    /// Fixes the duration of an execution that had begun before execution changed.
    pub fn note_running(&mut self, ix: BlockIx, node: NodeId, duration_ns: u64) {
        self.core.execution.note_running(ix, node, SimDuration(duration_ns));
    }

    /// Costs have changed before an execution has begun at a node. Returns its duration, ns. Building does not depend on the host.
    pub(crate) fn retime(
        &mut self,
        fabric: &mut Fabric,
        node: NodeId,
        now: SimTime,
        ix: BlockIx,
        is_build: bool,
    ) -> u64 {
        let class = fabric.cost_class(node);
        let usual_ns =
            self.core.validators.duration_ns(ix, node, class, self.ledger.get(ix).durations_ns[class], 0);
        let ns = if is_build {
            self.core.own_building_ns(fabric, node, self.ledger.get(ix))
        } else {
            let turn = self.core.turn(fabric, node, self.ledger.get(ix), usual_ns, Some(now));
            self.core.steps.note_turn(ix, node, turn);
            turn.ns
        };
        self.core.execution.retime(ix, node, SimDuration(ns), ns == usual_ns);
        ns
    }

    // --- events ----------------------------------------------------------------------------------------

    /// Sets the first timers.
    pub fn start<D: Dissemination>(&mut self, host: &mut Host<'_, D>) {
        self.call_protocol(|protocol, chain| protocol.start(chain, host));
        self.source.start(host, self.chain);
        for (node, at_ns) in self.opaque.iter().flat_map(|opaque| opaque.phases()) {
            host.set_timer(Moment::default(), SimDuration(at_ns), node, ChainTimer::Batch, (self.chain, 0));
        }
    }

    /// Calls the protocol with the chain. Calls do not nest: whatever follows from a decision takes a timer or a message.
    fn call_protocol<T>(&mut self, decide: impl FnOnce(&mut Protocol, &mut Self) -> T) -> T {
        let mut protocol = self.protocol.take().expect("the protocol decides one thing after another");
        let answer = decide(&mut protocol, self);
        self.protocol = Some(protocol);
        answer
    }

    /// RPC nodes close their bundles.
    pub fn on_bundle<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment, node: NodeId) {
        let sequence = self.core.nodes.next_item(node, self.chain);
        let (mut head, mut root) = (self.head_at(node, now), self.root(node));
        let turn = ChainOutlook(self).turn(host.fabric, now.time.0, node, head);
        if self.payloads.is_some() {
            [head, root] = payload::known_states(&self.ledger, node, head, root);
        }
        let at = Standpoint { head, root, base_fee_wei: self.ledger.get(head).block.header.base_fee_wei };
        if let Some((turn, users)) = turn.zip(self.source.users_mut()) {
            users.set_turn(turn);
        }
        self.source.on_bundle(host, now, node, self.chain, sequence, at);
        if let Some((batches, users)) = self.batches.as_mut().zip(self.source.users_mut()) {
            batches.disseminate(cx!(self, host, now, node), users.closed_batch.take());
        }
    }

    /// One of the chain's timers fires at a node. `event` is the timer's, of the class `TIMER`.
    ///
    /// # Errors
    /// [`RunError`]: a block cannot be executed.
    pub fn on_timer<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        event: &Event,
    ) -> Result<(), RunError> {
        let timer = Timer::decode(event.aux());
        let (_, number) = host.tasks.on_fired(timer, event.payload);
        self.fire(host, event.moment(), event.destination(), timer, number)
    }

    pub(crate) fn fire<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        timer: Timer,
        number: u32,
    ) -> Result<(), RunError> {
        match timer {
            Timer::Chain(timer) => self.on_chain_timer(host, now, node, timer, number),
            Timer::Slot(_) | Timer::View(_) | Timer::Mining(_) => {
                self.call_protocol(|protocol, chain| {
                    protocol.timer(chain, host, now, node, timer.code(), number)
                })?;
                self.execute_released(host, now, node);
                if timer == Timer::Slot(SlotTimer::Epoch) {
                    self.take_waiting(host, now, node);
                }
            }
            Timer::Fleet(_) => unreachable!("a chain does not set {timer:?}"),
        }
        Ok(())
    }

    fn on_chain_timer<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        timer: ChainTimer,
        number: u32,
    ) {
        const SET: &str = "only that part sets the timer";
        let (cx, market, ix) = (cx!(self, host, now, node), self.offers.as_deref(), BlockIx(number));
        let pool = self.blob_pool.as_mut();
        let next = match timer {
            ChainTimer::Propose => return self.on_propose(host, now, node, ix),
            ChainTimer::Import => return self.on_block(host, now, node, ix),
            ChainTimer::Verified => return self.on_verified(host, now, node, ix),
            ChainTimer::Step => return self.on_step(host, now, node, number),
            ChainTimer::Bundle => return self.on_bundle(host, now, node),
            ChainTimer::Pool => return self.on_pool(host, now, node, ix),
            ChainTimer::BlobTransaction => return pool.expect(SET).submit(cx, number),
            ChainTimer::BlobRetry => return pool.expect(SET).request(cx, number),
            ChainTimer::Cells => pool.expect(SET).on_cells(cx, ix),
            ChainTimer::Columns => {
                self.offers.iter_mut().for_each(|market| market.on_verified(ix, node));
                Some(Next::Blobs(ix))
            }
            ChainTimer::Slice => {
                Slices::publish_next(cx, number);
                None
            }
            ChainTimer::Batch => return self.on_opaque_batch(host, now, node),
            ChainTimer::Batches => {
                self.batches.as_ref().expect(SET).request(cx, ix, false);
                Some(Next::Blobs(ix))
            }
            ChainTimer::Validated => self.publication.count(cx, ix),
            ChainTimer::Sign => self.publication.on_sign(cx, market, ix),
            ChainTimer::Submit => self.publication.submit(cx, market, ix),
            ChainTimer::Relay => self.publication.relay(cx, ix),
            ChainTimer::Reveal => {
                let has_lost = self.head_at(node, now) != ix && !self.was_timely(ix, node);
                self.payloads.as_ref().expect(SET).reveal(cx!(self, host, now, node), ix, has_lost)
            }
            ChainTimer::Prove => {
                Sidecars::send(cx, number);
                Sidecars::count(cx, number)
            }
            ChainTimer::Proof => Sidecars::count(cx, number),
        };
        self.advance(host, now, node, next);
    }

    /// Handles a direct message that a node has fully received: `content` is the chain's own number of it, `message` the
    /// network's.
    pub fn on_message<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        kind: MessageKind,
        content: u32,
        message: u32,
    ) {
        match kind {
            MessageKind::Vote => {
                self.call_protocol(|protocol, chain| protocol.message(chain, host, now, node, content));
                self.execute_released(host, now, node);
            }
            MessageKind::Block if content & publication::TAG != 0 => {
                let next =
                    self.publication.on_message(cx!(self, host, now, node), self.offers.as_deref(), content);
                self.advance(host, now, node, next);
            }
            MessageKind::Control | MessageKind::Blob if content & blob_pool::TAG != 0 => {
                let (Some(pool), Some(market)) = (&mut self.blob_pool, &self.offers) else { return };
                let from = host.fabric.direct(message).from;
                let next = pool.on_message(cx!(self, host, now, node), market, from, content);
                self.advance(host, now, node, next);
            }
            MessageKind::Control | MessageKind::Transactions | MessageKind::Aggregate
                if self.batches.is_some()
                    && (kind != MessageKind::Control || content & batches::TAG != 0) =>
            {
                let from = host.fabric.direct(message).from;
                self.on_batch_message(host, now, node, from, kind, content);
            }
            MessageKind::Control => self.on_request(host, now, node, content),
            MessageKind::Block => self.on_answer(host, now, node, content, message),
            MessageKind::Blob => self.on_letter(host, now, node, content),
            MessageKind::Transactions | MessageKind::Aggregate => self.on_transactions(content),
        }
    }

    /// Handles an item of this chain that a node has fully received.
    pub fn on_item<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        item: ItemHandle,
    ) -> PassOn {
        let &Item { kind, content, topic, .. } = host.fabric.item(item);
        let ix = payload::block_of(content);
        let pass_on = match (kind, &mut self.slots.epochs) {
            (MessageKind::Vote | MessageKind::Aggregate, Some(epochs)) => {
                let pass_on = epochs.attestations.on_item(cx!(self, host, now, node), kind, content);
                if kind == MessageKind::Aggregate {
                    self.log_aggregates(node, now, content);
                }
                pass_on
            }
            (MessageKind::Aggregate, None) => {
                self.call_protocol(|protocol, chain| protocol.item(chain, host, now, node, content));
                self.execute_released(host, now, node);
                PassOn::Now
            }
            (MessageKind::Block, _) if content & SIDECAR != 0 => {
                let (pass_on, next) = Sidecars::on_item(cx!(self, host, now, node), content);
                self.advance(host, now, node, next);
                pass_on
            }
            (MessageKind::Block, _) if topic == Topic::Payload => {
                let pass_on =
                    Steps::forwarding(cx!(self, host, now, node), content & !PAYLOAD, true, PassOn::Now);
                if let Some(ix) = self.core.slices.on_item(node, now.time, content & !PAYLOAD) {
                    self.on_payload(host, now, node, ix);
                }
                pass_on
            }
            (MessageKind::Block, _) => {
                let has_contents = self.payloads.is_none();
                let pass_on =
                    Steps::forwarding(cx!(self, host, now, node), content, has_contents, PassOn::Later);
                let whole = if self.payloads.is_some() {
                    Some(ix)
                } else {
                    self.core.slices.on_item(node, now.time, content)
                };
                whole.into_iter().for_each(|ix| self.import(host, now, node, ix));
                pass_on
            }
            (MessageKind::Transactions, _) if topic == Topic::InclusionList => {
                let is_stored = inclusion::is_timely(&self.plan, content, now.time);
                self.source
                    .users_mut()
                    .filter(|_| is_stored)
                    .into_iter()
                    .for_each(|users| users.store_list(content, item, node));
                PassOn::Now
            }
            (MessageKind::Blob, _) => {
                let cx = cx!(self, host, now, node);
                let pass_on = self.offers.as_mut().map_or(PassOn::Now, |market| market.on_part(cx, ix, item));
                self.on_blobs(host, now, node, ix);
                pass_on
            }
            _ => PassOn::Now,
        };
        if self.behaviour(node).forwards() { pass_on } else { PassOn::Later }
    }

    /// Whether the record of one of this chain's items is still needed.
    pub fn needs(&self, item: &Item) -> bool {
        match item.kind {
            MessageKind::Block if item.content & SLICE != 0 => self.core.slices.is_open(item.content),
            MessageKind::Block if item.content & SIDECAR == 0 => {
                !self.ledger.get(payload::block_of(item.content)).closed
            }
            MessageKind::Vote | MessageKind::Aggregate if self.epochs().is_some() => false,
            MessageKind::Aggregate if (item.content as usize) < self.aggregates.len() => {
                self.aggregates[item.content as usize].item.is_some()
            }
            // A bundle, a sidecar or a part of a block's blobs is forgotten when all its subscribers have it.
            _ => item.holders < item.audience,
        }
    }

    // --- users and rollups -----------------------------------------------------------------------------

    /// Transactions reached a proposer.
    pub fn on_transactions(&mut self, number: u32) {
        self.source.on_transactions(number);
    }

    /// The fees of a block on `parent`; `None` if the chain takes no offers.
    pub fn next_prices(&self, parent: BlockIx) -> Option<L1Fees> {
        Some(self.offers.as_ref()?.next_prices(&self.ledger, parent))
    }

    /// A node offers transactions to the proposer of a slot. None of them is in a block up to the node's head.
    pub fn announce<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        slot: u32,
        offers: Vec<Offer>,
    ) {
        let has_clock = self.plan.committees > 0;
        if offers.is_empty() || slot == 0 || has_clock && slot > self.last_slot {
            return;
        }
        let head = if has_clock { self.head_at(node, now) } else { l1::executed_head(self, node) };
        // The next miner may be offline, and the one after it may find a block before the node offers again.
        let proposers = if self.is_mined { 3 } else { 1 };
        for (slot, offers) in (slot..).zip(std::iter::repeat_n(offers, proposers)) {
            let Some(market) = &mut self.offers else { return };
            let next = market.announce(cx!(self, host, now, node), slot, head, offers);
            self.advance(host, now, node, next);
        }
    }

    /// Handles a message about offers that a node has fully received.
    pub fn on_letter<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        let Some(market) = &mut self.offers else { return };
        let next = market.on_message(cx!(self, host, now, node), number);
        self.advance(host, now, node, next);
    }

    fn room(&self, slot: u32, proposer: NodeId) -> OfferRoom {
        let other_blobs = match (&self.blob_pool, &self.offers) {
            (Some(pool), _) => pool.blobs_in(&self.schedule, slot),
            (None, market) => {
                market.as_ref().map_or(0, |market| market.plan.others.min(market.plan.max_blobs()))
            }
        };
        let gas_limit = self.core.gas_limits.get(&proposer).copied().unwrap_or(self.core.gas_limit);
        OfferRoom { gas_limit, other_blobs }
    }

    /// Takes the notices of the last event.
    pub fn take_notices(&mut self) -> Vec<Notice> {
        self.offers.as_mut().map(|market| market.take_notices()).unwrap_or_default()
    }

    // --- interface for protocols --- --------------------------------------------------------------------

    /// The block a node would build on.
    pub fn head(&mut self, node: NodeId) -> BlockIx {
        self.choose_head(node, None).block
    }

    /// The same, for a caller that knows the time.
    pub(super) fn head_at(&mut self, node: NodeId, now: Moment) -> BlockIx {
        self.choose_head(node, Some(now)).block
    }

    /// A node builds on `head` from now on.
    pub fn follow(&mut self, node: NodeId, head: BlockIx) {
        self.core.nodes.set_head(node, head);
        self.slots.on_follow(node, head);
    }

    /// The latest block that is final for a node.
    pub fn root(&self, node: NodeId) -> BlockIx {
        self.core.nodes.root(node)
    }

    /// Broadcasts one of the protocol's own items to all nodes.
    pub fn spread<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
        bytes: u64,
    ) {
        let cx = cx!(self, host, now, node);
        let item = cx.create_item(MessageKind::Aggregate, number, bytes, false);
        cx.publish(item);
    }

    /// A node knows that a block is certified.
    pub(super) fn certify(&mut self, node: NodeId, ix: BlockIx, now: Moment) {
        self.core.execution.on_certificate(&self.ledger, ix, node);
        if !self.ledger.get(ix).closed {
            let at_ns = &mut self.certified.entry(ix).or_insert_with(|| vec![0; self.core.nodes.count()])
                [node.index()];
            *at_ns = if *at_ns == 0 { now.time.0 } else { *at_ns };
        }
    }

    /// A node that needs a block asks a peer for it, if it may have been lost.
    pub(super) fn fetch<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        peer: NodeId,
        ix: BlockIx,
    ) {
        if peer != node && (self.loses_blocks || host.fabric.had_outage()) {
            self.catch_up.fetch(cx!(self, host, now, node), peer, ix);
        }
    }

    /// Whether the leader of a slot publishes nothing.
    pub(super) fn misses(&self, slot: u32) -> bool {
        self.publication.is_missed(&self.schedule, slot)
    }

    /// Whether a node has stake and is willing to vote.
    pub(super) fn will_vote(&self, node: NodeId) -> bool {
        self.schedule.stake(node) > 0 && self.behaviour(node).votes()
    }

    /// Notes a vote for the records.
    pub fn note_vote(&mut self, vote: Vote) {
        self.core.voting.note(&self.plan, &self.ledger, &vote, &mut self.duty[vote.voter.index()]);
        self.votes.push(vote);
    }

    /// Counts votes that were due in some slots and were not cast.
    pub(super) fn miss_votes(&mut self, node: NodeId, slots: RangeInclusive<u32>) {
        if self.schedule.stake(node) > 0 {
            self.core.voting.miss(node, slots, &mut self.duty[node.index()]);
        }
    }

    /// A vote by its number; `None` if it was dropped.
    pub(crate) fn vote_of(&self, number: u32) -> Option<Vote> {
        Some(self.votes[number.checked_sub(self.core.voting.dropped())? as usize])
    }

    // --- outages ---------------------------------------------------------------------------------------

    /// A node goes down.
    pub fn fail(&mut self, node: NodeId) {
        self.core.nodes.fail(node);
        self.core.writing.fail(node);
        self.slots.on_failure(node);
    }

    /// Abandons a task of a node that went down. `timer` is the code of the task's timer.
    pub fn abandon(&mut self, node: NodeId, timer: u8, number: u32) {
        // Nothing else needs recording: a block that was being built is lost with its slot.
        if timer == Timer::Chain(ChainTimer::Verified).code() {
            self.catch_up.interrupt(node, BlockIx(number));
        } else if timer == Timer::Slot(SlotTimer::Aggregate).code() {
            self.slots.aggregation.abandon(node, number);
        }
    }

    /// Sets the timers of the blob transactions still to come, after nodes have failed or returned and all were cancelled.
    pub(crate) fn resubmit<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment) {
        let (Some(pool), slots) = (&self.blob_pool, self.slot_at(now).max(1)..=self.last_slot) else {
            return;
        };
        let cx = cx!(self, host, now, NodeId(0));
        slots.for_each(|slot| pool.schedule(cx, slot, self.publication.planned(cx.schedule, slot), false));
    }

    /// A partition has ended.
    pub(crate) fn heal(&mut self, now: SimTime) {
        self.core.nodes.heal(now + SimDuration(self.plan.slot_ns));
    }

    /// A node recovers: it executes the blocks that it has, and listens.
    pub fn recover<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment, node: NodeId) {
        self.core.nodes.recover(node, now.time + SimDuration(self.plan.slot_ns));
        for ix in self.catch_up.recover(node) {
            executing::execute(cx!(self, host, now, node), ix, Start::Arrival);
        }
        // Blobs that arrived while it was down count as available.
        for ix in self.core.nodes.waiting(node).to_vec() {
            self.on_blobs(host, now, node, ix);
        }
        if let Some(users) = self.source.users_mut() {
            users.resume(node, now.time.0);
        }
    }

    /// Whether a node is still listening after an outage, or has blocks whose ancestors it lacks.
    pub(super) fn is_behind(&self, node: NodeId, now: Moment) -> bool {
        self.core.nodes.is_behind(&self.ledger, node, now.time, self.slot_at(now))
    }

    /// Moves a periodic timer of a node that was down to its next turn at `now_ns` or later; `None` if there
    /// is none. `event` is what was pending when it failed.
    pub fn next_turn(&mut self, mut event: Event, now_ns: u64) -> Option<Event> {
        let attest = event.aux() == Timer::Slot(SlotTimer::Attest).code();
        let period_ns = if attest { self.plan.slot_ns } else { self.source.users_mut()?.bundle_ns() };
        let turns = now_ns.saturating_sub(event.time.0).div_ceil(period_ns);
        if attest && turns > 0 {
            let first = (event.time.0 / period_ns) as u32;
            self.miss_votes(event.destination(), first..=first + turns as u32 - 1);
        }
        event.time.0 += turns * period_ns;
        // Where slots follow no clock, the node's own slot determines when its users stop.
        let own_slot = self.protocol.as_ref().and_then(|protocol| protocol.slot(event.destination()));
        (own_slot.map_or(event.time.0 / self.plan.slot_ns, u64::from) <= u64::from(self.last_slot))
            .then_some(event)
    }

    /// A request for ancestors reached a peer, which sends those it has. If it lacks some, it returns the request, and
    /// the node that asked turns to the proposer.
    pub fn on_request<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        self.catch_up.on_request(cx!(self, host, now, node), self.payloads.as_deref(), number);
    }
}
