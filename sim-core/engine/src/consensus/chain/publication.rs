//! When blocks are published, and by whom: timing games, builders and relays.
//!
//! **Captures.** A proposer signs its block at a fixed time, at a [measured](sim_model::consensus::measured_slots) time, or as late as it
//! expects to be safe. For a share of the slots it asks a builder at the slot's start. The builder has been building since it
//! executed the parent, and sends the block and its blobs to a relay. The relay publishes when it also has the proposer's signature,
//! and the proposer receives the block like every other node. Under ePBS there is no relay: the builder reveals the payload. A
//! proposer builds locally if the builders or the relays are all down at the slot's start, returned less than a slot ago, or are
//! beyond a partition or its fork. Its block then lacks the private order flow. A relay refuses a signature that arrives after its
//! cutoff, and the block never appears. All these messages are API calls, whose connections share the links with peer-to-peer
//! traffic, but not its windows or send queues. Under `Fifo`, an uplink is one queue for all of them.
//!
//! Without relays, the proposer takes the relay's place. It executes the builder's block before it signs, or after it has published
//! it, as in BNB Smart Chain's BEP-675. Builders push their bids, and the proposer appends its own transactions (bsc,
//! `miner/bid_simulator.go`). So if the builder had the parent in time, the bid has arrived when the proposer chooses the block's
//! transactions, and its bytes are sent afterwards; other traffic does not delay it. If it has not, the proposer seals a block of its own
//! (`commitWork` in `miner/worker.go`). It asks the builder and waits for the answer only if it signs without executing, if the workload
//! prescribes the block, or if the block is so much larger than its parent that the bid is late after all.
//!
//! **Leaves out.** Bids and their value; transactions that arrive while the proposer waits; the delivery of transactions to builders (they
//! choose from what has reached the proposer); the cutoff for requests, which are all made at the slot's start; several relays that publish
//! one block; the relay's own execution of it.
//!
//! **Parameters.** [`PublicationPlan`], [`Builders`]. **Source.** The builder specification (MEV-Boost: `getHeader`,
//! `submitBlindedBlock`). **Checked against** times worked out by hand in `tests/it/publication.rs`.

use super::blob_pool::OtherBlobs;
use super::builders::{Builders, Publisher};
use super::context::ChainCore;
use super::offers::Offers;
use super::steps::Steps;
use super::{ChainContext, Next, ROUTED};
use crate::chain::schedule::{Schedule, Varying};
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::Ledger;
use crate::consensus::slots::attestations::Attestations;
use crate::execution::host::ChainTimer;
use crate::net::fabric::Fabric;
use crate::net::message::{CONTROL_BYTES, Channel};
use sim_model::consensus::beacon::{PublicationPlan, PublicationTime};
use sim_model::consensus::voting_rules::two_thirds;
use sim_model::execution::params::Pipeline;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::{SimDuration, SimTime};

/// Marks the messages between proposer, builder and relay.
pub(super) const TAG: u32 = 1 << 29;
/// A signed blinded block, bytes.
const SIGNED_BYTES: u64 = 8_000;
/// A builder or relay that lacks the parent tries again after this long.
const RETRY: SimDuration = SimDuration::from_millis(50);
/// The same for the builder of a bid and without a clock, where slots are much shorter.
const BID_RETRY: SimDuration = SimDuration::from_millis(2);

/// A message on a block's route.
#[derive(Clone, Copy)]
enum Step {
    Request,
    Submission,
    Signature,
}

/// The builder and the relay of a block.
#[derive(Clone, Copy, Debug)]
struct Route {
    builder: NodeId,
    relay: NodeId,
    /// Whether the proposer executes the block before it signs.
    is_executed: bool,
    /// How many of its two inputs, the block and the signature, the relay has received.
    received: u8,
    /// Whether the builder or the relay did not get the parent in time, or the relay refused the signature.
    is_given_up: bool,
    /// Whether the bid had arrived when the proposer chose the block's transactions.
    is_pushed: bool,
}

/// The publication rule of a chain, and the routes of its open blocks.
#[derive(Clone, Debug, Default)]
pub(crate) struct Publication {
    pub plan: Option<PublicationPlan>,
    pub builders: Builders,
    /// A leader takes transactions and sends slices for this long; zero if it publishes as soon as it can.
    pub stream: SimDuration,
    /// `None` if blocks have no blobs, as under ePBS.
    pub other_blobs: Option<OtherBlobs>,
    /// The slots of an epoch, if it has several.
    pub epoch_slots: Option<u32>,
    routes: SortedMap<BlockIx, Route>,
}

impl Publication {
    /// Whether a block's proposer publishes it without having executed it.
    pub(super) fn is_unexecuted(&self, ix: BlockIx) -> bool {
        self.builders.are_bidding() && self.routes.get(&ix).is_some_and(|route| !route.is_executed)
    }

    /// Whether the slot's proposer publishes nothing.
    pub(in crate::consensus) fn is_missed(&self, schedule: &Schedule, slot: u32) -> bool {
        self.plan.as_ref().is_some_and(|plan| schedule.varying_ppm(Varying::Missed, slot) < plan.missed_ppm)
            || schedule.replayed(slot).is_some_and(|row| row.published_ns.is_none())
    }

    /// A new block goes from a builder to its publisher. The proposer can execute it if it `has_state`.
    pub(super) fn send_by(&mut self, ix: BlockIx, [builder, relay]: [NodeId; 2], has_state: bool) {
        let is_executed = has_state && self.builders.are_executed();
        self.routes.insert(
            ix,
            Route { builder, relay, is_executed, received: 0, is_given_up: false, is_pushed: false },
        );
    }

    /// Whether the proposer of a slot holds its block back until a time of its choice.
    pub(super) fn waits(&self, schedule: &Schedule, slot: u32) -> bool {
        self.rule(schedule, slot)
            .is_some_and(|rule| *rule != PublicationTime::At { ns: 0 } || self.per_blob_ns() > 0)
    }

    fn per_blob_ns(&self) -> u64 {
        self.plan.as_ref().filter(|_| self.other_blobs.is_some()).map_or(0, |plan| plan.per_blob_ns)
    }

    /// The builder of a block that goes through a relay.
    pub(super) fn builder(&self, ix: BlockIx) -> Option<NodeId> {
        self.routes.get(&ix).map(|route| route.builder)
    }

    /// Whether something on the route of an unpublished block has failed.
    pub(super) fn has_failed(&self, fabric: &Fabric, ledger: &Ledger, ix: BlockIx) -> bool {
        let (proposer, start) = (NodeId(ledger.id(ix).proposer), ledger.slot_start(ix));
        let is_lost =
            |node: NodeId| fabric.was_down(node) || fabric.were_apart_since([proposer, node], start.0);
        self.routes
            .get(&ix)
            .is_some_and(|route| route.is_given_up || is_lost(route.builder) || is_lost(route.relay))
    }

    pub(super) fn forget(&mut self, ix: BlockIx) {
        self.routes.remove(&ix);
    }

    fn rule(&self, schedule: &Schedule, slot: u32) -> Option<&PublicationTime> {
        let waits = |plan: &&PublicationPlan| schedule.varying_ppm(Varying::Waiting, slot) < plan.share_ppm;
        self.plan.as_ref().filter(waits).map(|plan| &plan.time)
    }

    /// When a slot's block is due after the slot's start, as far as that does not depend on the block.
    pub(in crate::consensus) fn planned(&self, schedule: &Schedule, slot: u32) -> SimDuration {
        let others = self.other_blobs.as_ref().filter(|_| self.per_blob_ns() > 0);
        self.due(schedule, slot, others.map_or(0, |others| others.in_slot(schedule, slot)))
    }

    /// The same for a block with this many blobs.
    fn due(&self, schedule: &Schedule, slot: u32, blobs: u32) -> SimDuration {
        let is_relayed = || self.builders.are_wanted(schedule, slot, schedule.proposer(slot));
        let ppm = |what| schedule.varying_ppm(what, slot);
        let (ns, measured_blobs) = match self.rule(schedule, slot) {
            Some(PublicationTime::At { ns }) => (*ns, 0),
            Some(PublicationTime::Measured { relayed, local }) => {
                (if is_relayed() { relayed } else { local }.quantile(ppm(Varying::Publication)), 0)
            }
            Some(PublicationTime::Drawn(drawn)) => {
                let is_first = self.epoch_slots.is_some_and(|slots| slot.is_multiple_of(slots));
                drawn.draw([Varying::Publication, Varying::Blobs].map(ppm), is_relayed(), is_first)
            }
            Some(PublicationTime::Replayed(_)) => schedule
                .replayed(slot)
                .map_or((0, 0), |row| (row.published_ns.unwrap_or(0), row.blobs.unwrap_or(0))),
            Some(PublicationTime::Latest { .. }) | None => return SimDuration::ZERO,
        };
        let [blobs_ns, measured_ns] =
            [blobs, measured_blobs].map(|count| u64::from(count) * self.per_blob_ns());
        SimDuration((ns + blobs_ns).saturating_sub(measured_ns))
    }

    /// When the proposer signs a block with this many blobs, after its slot's start.
    fn signing(
        &self,
        cx: &ChainContext<'_>,
        clients: Option<&Attestations>,
        ix: BlockIx,
        blobs: u32,
    ) -> SimDuration {
        let (id, block, fabric) = (cx.ledger.id(ix), cx.ledger.get(ix), &*cx.fabric);
        let (proposer, publisher) = (NodeId(id.proposer), block.publisher);
        let planned = self.due(cx.schedule, id.slot, blobs);
        let published = match self.rule(cx.schedule, id.slot) {
            Some(
                PublicationTime::Measured { .. } | PublicationTime::Drawn(_) | PublicationTime::Replayed(_),
            ) => planned,
            Some(&PublicationTime::Latest { margin_ns, per_mb_ns }) => {
                let bytes = cx.plan.payload.as_ref().map_or(block.block.size_bytes, |plan| plan.block_bytes);
                let executes = cx.core.execution.pipeline() == Pipeline::BeforeVoting;
                let delay = |node: NodeId| {
                    let execution_ns = if executes { cx.core.execution_ns(fabric, node, block) } else { 0 };
                    let import = clients.map_or(SimDuration::ZERO, |clients| {
                        clients.typical_import(cx.schedule, fabric, node, id.slot)
                    });
                    let steps_ns = Steps::before_vote_ns(cx, ix, node);
                    SimDuration(fabric.base_latency_ns(publisher, node) + execution_ns + steps_ns) + import
                };
                let sending_ns = (u128::from(bytes) * u128::from(per_mb_ns) / 1_000_000) as u64;
                cx.votes_by(id.slot)
                    .saturating_sub(SimDuration(margin_ns + sending_ns) + for_two_thirds(cx, delay))
            }
            Some(PublicationTime::At { .. }) | None => return planned,
        };
        let latency_ns = if publisher == proposer { 0 } else { fabric.base_latency_ns(proposer, publisher) };
        published.saturating_sub(SimDuration(latency_ns))
    }

    /// The proposer has built a block, or has chosen a builder for it.
    pub(super) fn on_built(
        &mut self,
        cx: &mut ChainContext<'_>,
        market: Option<&Offers>,
        clients: Option<&Attestations>,
        ix: BlockIx,
    ) -> Option<Next> {
        if let Some(route) = self.routes.get_mut(&ix) {
            let (ends, blocks) = ([route.builder, cx.node], [cx.ledger.get(ix).built_on, ix]);
            route.is_pushed = route.is_executed
                && has_bid_arrived(cx.core, cx.ledger, cx.fabric, ends, blocks, cx.now.time);
            let Route { builder, is_pushed, .. } = *route;
            // Nothing is published before the signature.
            self.send(cx, market, builder, Step::Request, ix, CONTROL_BYTES);
            if is_pushed {
                self.on_submission(cx, ix);
            }
        }
        let (start, late) =
            (cx.ledger.slot_start(ix), SimDuration(cx.core.nodes.behaviour(cx.node).publication_delay_ns));
        let blobs = market.map_or(0, |market| market.contents(ix).blobs);
        let due = start + self.signing(cx, clients, ix, blobs).max(self.stream);
        let delay = due.saturating_since(cx.now.time) + late;
        // The decomposition of time counts the wait as the leader's, not as building, and likewise all work that fits into a stream.
        let start_ns = &mut cx.ledger.get_mut(ix).build_start_ns;
        *start_ns = if self.stream.is_zero() { (*start_ns + delay.0).max(start.0) } else { (due + late).0 };
        if delay.is_zero() {
            return self.sign(cx, market, ix);
        }
        cx.timer(delay, ChainTimer::Sign, ix.0);
        None
    }

    /// The time to sign a block has come. A proposer that was down until after its slot publishes nothing.
    pub(super) fn on_sign(
        &mut self,
        cx: &mut ChainContext<'_>,
        market: Option<&Offers>,
        ix: BlockIx,
    ) -> Option<Next> {
        if !cx.has_clock() || cx.slot() == cx.ledger.id(ix).slot { self.sign(cx, market, ix) } else { None }
    }

    fn sign(&mut self, cx: &mut ChainContext<'_>, market: Option<&Offers>, ix: BlockIx) -> Option<Next> {
        if let Some(record) = cx.core.record(cx.ledger.id(ix).slot) {
            record.signed_ns = Some((cx.now.time - cx.ledger.slot_start(ix)).0);
        }
        let Some(&Route { relay, .. }) = self.routes.get(&ix) else { return Some(Next::Publish(ix)) };
        self.send(cx, market, relay, Step::Signature, ix, SIGNED_BYTES)
    }

    fn send(
        &mut self,
        cx: &mut ChainContext<'_>,
        market: Option<&Offers>,
        to: NodeId,
        step: Step,
        ix: BlockIx,
        bytes: u64,
    ) -> Option<Next> {
        let content = TAG | (step as u32) << ROUTED.trailing_ones() | ix.0;
        if to == cx.node {
            return self.on_message(cx, market, content);
        }
        let round = u64::from(cx.ledger.id(ix).slot) | (step as u64 + 1) << 32;
        let channel = if matches!(step, Step::Submission) { Channel::Builder } else { Channel::Proposer };
        cx.call(to, channel, bytes, content, round);
        None
    }

    /// Handles a message on a block's route that its builder or relay has fully received.
    pub(super) fn on_message(
        &mut self,
        cx: &mut ChainContext<'_>,
        market: Option<&Offers>,
        content: u32,
    ) -> Option<Next> {
        let ix = BlockIx(content & ROUTED);
        let step = (content & !TAG) >> ROUTED.trailing_ones();
        if step == Step::Request as u32 {
            return self.submit(cx, market, ix);
        }
        let route = self.routes.get_mut(&ix)?;
        let deadline = cx.ledger.slot_start(ix) + cx.core.voting.due(cx.plan, cx.ledger.id(ix).slot);
        // The cutoff moves with a deadline that an intervention changes.
        let is_late = |cutoff| cx.now.time + SimDuration(cx.plan.attest_by_ns) > deadline + cutoff;
        if step == Step::Signature as u32
            && matches!(self.builders.publisher, Publisher::Relays(_, Some(cutoff)) if is_late(cutoff))
        {
            route.is_given_up = true;
            return None;
        }
        match step == Step::Submission as u32 {
            true if route.is_pushed => None,
            true => self.on_submission(cx, ix),
            false => self.count(cx, ix),
        }
    }

    fn on_submission(&mut self, cx: &mut ChainContext<'_>, ix: BlockIx) -> Option<Next> {
        if self.routes.get(&ix)?.is_executed {
            let (now_ns, duration) = (cx.now.time.0, cx.execution_time(ix));
            let (_, end_ns) = cx.cpu().run(now_ns, duration.0);
            cx.timer_at(cx.node, SimTime(end_ns), ChainTimer::Validated, ix.0);
            return None;
        }
        self.count(cx, ix)
    }

    /// The relay has the signature, or the block.
    pub(super) fn count(&mut self, cx: &mut ChainContext<'_>, ix: BlockIx) -> Option<Next> {
        let route = self.routes.get_mut(&ix)?;
        route.received += 1;
        if route.received == 2 { self.relay(cx, ix) } else { None }
    }

    /// Whether the node can take a block's parent into account. If not, it tries again until the end of the next slot.
    fn has_parent(&mut self, cx: &mut ChainContext<'_>, retry: ChainTimer, ix: BlockIx) -> bool {
        if cx.core.execution.is_ready(cx.ledger, cx.ledger.get(ix).built_on, cx.node) {
            return true;
        }
        let patience = SimDuration(2 * cx.plan.slot_ns.max(cx.plan.attest_by_ns));
        if cx.now.time < cx.ledger.slot_start(ix) + patience {
            // A bid that is already very late is tried less often.
            let late = SimDuration(cx.now.time.saturating_since(cx.ledger.slot_start(ix)).0 / 20);
            cx.timer(
                if self.builders.are_bidding() || !cx.has_clock() { BID_RETRY.max(late) } else { RETRY },
                retry,
                ix.0,
            );
        } else if let Some(route) = self.routes.get_mut(&ix) {
            route.is_given_up = true;
        }
        false
    }

    /// A builder sends a block and its blobs to its relay as soon as it has built it.
    pub(super) fn submit(
        &mut self,
        cx: &mut ChainContext<'_>,
        market: Option<&Offers>,
        ix: BlockIx,
    ) -> Option<Next> {
        let relay = self.routes.get(&ix)?.relay;
        if !self.has_parent(cx, ChainTimer::Submit, ix) {
            return None;
        }
        if !cx.core.execution.pipeline().is_deferred() {
            if cx.built_at(ix) > cx.now.time {
                cx.timer_at(cx.node, cx.built_at(ix), ChainTimer::Submit, ix.0);
                return None;
            }
            cx.cpu().busy_ns += cx.building_time(ix).0;
        }
        let blob_bytes = market.map_or(0, |market| market.plan.sidecar_bytes(market.contents(ix).blobs));
        let bytes = cx.ledger.get(ix).block.size_bytes + blob_bytes;
        self.send(cx, market, relay, Step::Submission, ix, bytes)
    }

    /// A relay has a block and its signature.
    pub(super) fn relay(&mut self, cx: &mut ChainContext<'_>, ix: BlockIx) -> Option<Next> {
        (self.routes.contains_key(&ix) && self.has_parent(cx, ChainTimer::Relay, ix)).then(|| {
            // Behind a relay, building is part of the wait for the leader.
            let building_ns = if self.builders.are_bidding() { cx.building_time(ix).0 } else { 0 };
            let checking_ns = if self.routes[&ix].is_executed { cx.execution_time(ix).0 } else { 0 };
            let start_ns = cx.now.time.0.saturating_sub(building_ns + checking_ns);
            cx.ledger.get_mut(ix).build_start_ns = start_ns.max(cx.ledger.slot_start(ix).0);
            Next::Publish(ix)
        })
    }
}

/// The time that a bid of this size takes from its builder to the proposer on idle links, with the mean delay of packet loss, ns.
pub(super) fn bid_latency_ns(fabric: &Fabric, [builder, proposer]: [NodeId; 2], bytes: u64) -> u64 {
    let [up_ns, _] = fabric.rates_of(builder).transfer_ns(bytes);
    let [_, dblobs_ns] = fabric.rates_of(proposer).transfer_ns(bytes);
    let round_trip_ns = fabric.round_trip_ns(builder, proposer);
    let lost_ns = fabric.mean_lost_ns([builder, proposer], bytes, round_trip_ns);
    let sending_ns = up_ns.max(dblobs_ns).max(fabric.window_ns([builder, proposer], bytes, round_trip_ns));
    fabric.base_latency_ns(builder, proposer) + sending_ns + lost_ns
}

/// Whether the builder had the parent's state so long ago that it could build a block like `bid` and send it to the proposer.
pub(super) fn has_bid_arrived(
    core: &ChainCore,
    ledger: &Ledger,
    fabric: &Fabric,
    [builder, proposer]: [NodeId; 2],
    [parent, bid]: [BlockIx; 2],
    now: SimTime,
) -> bool {
    let bid = ledger.get(bid);
    let needed_ns = core.building_ns(fabric, builder, bid)
        + bid_latency_ns(fabric, [builder, proposer], bid.block.size_bytes);
    ledger.is_verified(parent, builder) && ledger.view(parent, builder).verified_ns + needed_ns < now.0
}

/// The delay that two thirds of the stake do not exceed.
fn for_two_thirds(cx: &ChainContext<'_>, delay: impl Fn(NodeId) -> SimDuration) -> SimDuration {
    let voters = cx.core.nodes.ids().filter(|node| cx.schedule.stake(*node) > 0);
    let mut delays: Vec<_> = voters.map(|node| (delay(node), cx.schedule.stake(node))).collect();
    delays.sort_unstable();
    let mut missing = two_thirds(cx.schedule.total_stake());
    let last = delays.into_iter().find(|(_, stake)| {
        missing = missing.saturating_sub(*stake);
        missing == 0
    });
    last.map_or(SimDuration::ZERO, |(delay, _)| delay)
}
