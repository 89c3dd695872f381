//! The life of a block at a node: proposed, published, received, accepted, executed and final.
//!
//! Each step calls the parts that it concerns. This file has no state of its own.

use super::executing::{Start, begin_wait, end_wait, execute, execute_released};
use super::offers::IncludedOffers;
use super::payload::{PAYLOAD, block_of};
use super::publication::has_bid_arrived;
use super::sidecars::Sidecars;
use super::slices::Slices;
use super::steps::{Gate, Steps};
use super::writing::CoreTurn;
use super::{Chain, Next, cx};
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::LedgerBlock;
use crate::consensus::{Consensus, Host, RunError};
use crate::execution::host::ChainTimer;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::net::fabric::Fabric;
use crate::workload::{BlockSource, BuildRequest};
use sim_model::consensus::path::{AwaitedBy, Trigger};
use sim_model::execution::params::Pipeline;
use sim_model::gossip::params::ForwardRule;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::time::{SimDuration, SimTime};
use sim_model::net::message::MessageKind;

impl Chain {
    /// Performs the step that a part has requested.
    pub(super) fn advance<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        next: Option<Next>,
    ) {
        match next {
            None => {}
            Some(Next::Publish(ix)) => self.publish(host, now, node, ix),
            Some(Next::Revealed(ix)) => {
                self.on_contents_published(host, now, node, ix);
                self.verified(host, now, node, ix);
            }
            Some(Next::Blobs(ix)) => self.on_blobs(host, now, node, ix),
            Some(Next::Sidecars(blocks)) => {
                for ix in blocks {
                    match self.core.sidecars.release(ix, self.core.validator(node)) {
                        true => self.verified(host, now, node, ix),
                        false => self.take_if_complete(host, now, node, ix),
                    }
                }
            }
            Some(Next::Offers { slot }) => {
                let (head, room) = (self.head_at(node, now), self.room(slot, node));
                self.offers
                    .iter_mut()
                    .for_each(|market| market.request(cx!(self, host, now, node), slot, head, room));
            }
        }
    }

    // --- proposing -------------------------------------------------------------------------------------

    /// The block whose state a block on `parent` starts from, as far as its proposer knows.
    pub(super) fn execution_parent(&self, node: NodeId, parent: BlockIx) -> BlockIx {
        self.payloads
            .as_ref()
            .map_or(parent, |payloads| payloads.execution_parent(&self.ledger, node, parent))
    }

    /// Whether a node is willing to propose on `parent`. It is not if it is so far behind that the state after `parent` has been
    /// freed, because nobody would take the block.
    pub(in crate::consensus) fn will_propose(&self, parent: BlockIx, node: NodeId) -> bool {
        self.will_build_on(self.execution_parent(node, parent), node)
    }

    /// The same for the state after `built_on`.
    pub(in crate::consensus) fn will_build_on(&self, built_on: BlockIx, node: NodeId) -> bool {
        let is_obsolete = matches!(&self.source, BlockSource::Users(users) if !users.has_state(built_on));
        self.behaviour(node).proposes() && !is_obsolete
    }

    /// A node that has the state of `parent` ([`Chain::is_ready`]) builds a block on it, which it publishes when it is built.
    /// Users and rollups send what they want included to the [proposers](crate::chain::schedule::Schedule::proposer) of the coming slots.
    ///
    /// # Errors
    /// [`RunError`]: what the block should hold cannot be executed.
    pub fn propose<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        slot: u32,
        slot_start_ns: u64,
        parent: BlockIx,
    ) -> Result<BlockIx, RunError> {
        self.build(host, now, node, slot, slot_start_ns, [parent, self.execution_parent(node, parent)])
    }

    /// A leader that streams begins its slot. Returns for how long it takes transactions before it proposes, if any can still come.
    pub(in crate::consensus) fn begin_stream<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        slot: u32,
        parent: BlockIx,
    ) -> Option<SimDuration> {
        let has_senders =
            matches!(self.source, BlockSource::Users(_)) || self.opaque.is_some() || self.offers.is_some();
        let span = Some(self.publication.stream).filter(|span| has_senders && !span.is_zero())?;
        // A builder's block does not grow any more.
        if self.publication.builders.are_wanted(&self.schedule, slot, node)
            || !self.core.validators.has_state(node)
        {
            return None;
        }
        if !self.publication.waits(&self.schedule, slot) {
            Slices::open(cx!(self, host, now, node), slot, parent, Some([now.time.0, (now.time + span).0]));
        }
        Some(span)
    }

    /// Whether blocks hold what has been sent to their proposers by then, instead of what the workload prescribes.
    pub(super) fn takes_transactions(&self) -> bool {
        self.offers.as_ref().is_some_and(|offers| offers.has_based)
            || self.opaque.is_some()
            || matches!(self.source, BlockSource::Users(_))
    }

    /// The builder and the publisher of a block that a node proposes in a slot, unless it builds that itself.
    fn route(
        &self,
        fabric: &Fabric,
        now: Moment,
        node: NodeId,
        slot: u32,
        parent: BlockIx,
    ) -> Option<[NodeId; 2]> {
        let is_available = |other: NodeId| {
            !fabric.is_down(other)
                && now.time >= self.core.nodes.active_since(other)
                && !fabric.were_apart_since([node, other], now.time.0)
                // After a partition, it may follow the other branch, and then has no bid.
                && (!fabric.were_apart_since([node, other], 0) || self.ledger.is_accepted(parent, other))
        };
        let builders = &self.publication.builders;
        // No bids come from a builder that lacks a block whose votes were due long ago.
        let is_old = |ix: &BlockIx| self.ledger.slot_start(*ix).0 + self.plan.attest_by_ns < now.time.0;
        let old =
            builders.are_bidding().then(|| self.ledger.tree.ancestors(parent).skip(2).find(is_old)).flatten();
        let known_ns = |other: NodeId| now.time.0.saturating_sub(fabric.base_latency_ns(other, node));
        let is_available = |other| {
            is_available(other)
                && old.is_none_or(|ix| {
                    (1..=known_ns(other).max(1)).contains(&self.ledger.accepted_ns(ix, other))
                })
        };
        let among = |is_available: &dyn Fn(NodeId) -> bool| {
            builders.choose(fabric, &self.schedule, slot, node, is_available)
        };
        // The bid is taken to be like its parent, because its contents depend on who builds it.
        let is_in_time = |[builder, _]: &[NodeId; 2]| {
            !(builders.are_executed() && self.takes_transactions())
                || has_bid_arrived(&self.core, &self.ledger, fabric, [*builder, node], [parent; 2], now.time)
        };
        match self.core.validators.has_state(node) {
            true => builders
                .are_wanted(&self.schedule, slot, node)
                .then(|| among(&is_available))?
                .filter(is_in_time),
            // If no builder answers, the block or its payload is never published.
            false => among(&is_available).or_else(|| among(&|_| true)),
        }
    }

    /// Like [`Chain::propose`], from the state after `built_on`.
    pub(in crate::consensus) fn build<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        slot: u32,
        slot_start_ns: u64,
        [parent, built_on]: [BlockIx; 2],
    ) -> Result<BlockIx, RunError> {
        let route = self.route(host.fabric, now, node, slot, parent);
        let builder = route.map_or(node, |[builder, _]| builder);
        let out_of_reach = self.restrict(builder);
        let is_backup = self.has_backups && node != self.schedule.proposer(slot);
        self.source.users_mut().into_iter().for_each(|users| users.set_builder(route.is_none(), is_backup));
        let mut room = self.room(slot, node);
        room.gas_limit = room.gas_limit.min(self.affordable_gas(built_on, host.fabric, builder));
        // No offer has reached a backup.
        let inbox = if is_backup { 0 } else { slot };
        let contents = self.offers.as_mut().map(|market| market.choose(&self.ledger, inbox, built_on, room));
        let gas_limit = room.gas_limit - contents.as_ref().map_or(0, IncludedOffers::gas);
        let request = BuildRequest {
            chain: self.chain,
            slot,
            proposer: node,
            parent: built_on,
            slot_start_ns,
            gas_limit,
        };
        let mut draft = self.source.build(&request, &self.ledger.get(built_on).block.header, host.fabric)?;
        let ordered = self.order(&mut draft, node, parent, &out_of_reach);
        if let Some(contents) = &contents {
            contents.add_to(&mut draft, room.gas_limit);
        }
        if let (BlockSource::Empty(_), Some(market)) = (&self.source, &self.offers) {
            let header = &mut draft.block.header;
            header.base_fee_wei =
                market.custom_base_fee_wei(&self.ledger, built_on).unwrap_or(header.base_fee_wei);
        }
        draft.block.size_bytes += draft.access_list_bytes;
        let payload = self.payloads.as_ref().map(|payloads| {
            let bytes = self.source.limiter().and_then(|limiter| limiter.oversized(slot, node.0));
            payloads.commission(&self.schedule, &self.core, slot, builder, bytes)
        });
        if let Some((record, [builder, relay])) = self.core.record(slot).zip(route) {
            record.builder = Some(builder.0.into());
            record.relay =
                (payload.is_none() && !self.publication.builders.are_bidding()).then_some(relay.0.into());
        }
        let route = route.filter(|_| payload.is_none());
        if payload.is_some() {
            let above = &self.ledger.get(parent).block.header;
            (draft.block.header.parent, draft.block.header.height) = (Some(above.id), above.height + 1);
        } else if let Some(epochs) = self.epochs() {
            draft.block.size_bytes += epochs.plan.attestations.block_bytes;
        }
        let ix = BlockIx(self.ledger.tree.len() as u32);
        self.core.price(ix, &draft.trace, self.source.pricing());
        let facts = super::contents::facts(&draft, contents.as_ref().map_or(0, |contents| contents.blobs));
        let class = host.fabric.cost_class(node);
        let modelled_ns =
            (!self.pipeline().is_deferred()).then(|| host.fabric.building_ns(node, &draft.building_ns));
        let [building_ns, delay_ns] = self.core.steps.building_ns(host.fabric, node, &facts, modelled_ns);
        let (start_ns, end_ns, was_held) = if payload.is_some() || route.is_some() {
            (now.time.0, now.time.0, false)
        } else if modelled_ns.is_none() {
            let since = match building_ns + delay_ns {
                0 => now.time,
                _ => self.building_since(now, node, built_on, SimTime(slot_start_ns)),
            };
            let cpu = &mut host.cpus[node.index()];
            let start_ns = if building_ns > 0 { cpu.run(since.0, building_ns).0 } else { since.0 };
            (start_ns, (start_ns + building_ns + delay_ns).max(now.time.0), false)
        } else {
            let since = self.building_since(now, node, built_on, SimTime(slot_start_ns));
            let turn =
                CoreTurn { ix, node, class, ready_ns: since.0, due_ns: now.time.0, duration_ns: building_ns };
            self.core.execution.note_running(ix, node, SimDuration(building_ns + delay_ns));
            let cpu = &mut host.cpus[node.index()];
            if self.is_mined {
                // A proof of work commits to a finished block, so only its writes are left.
                cpu.busy_ns += turn.duration_ns;
                self.core.writing.run(cpu, CoreTurn { duration_ns: 0, ..turn });
                (now.time.0, now.time.0, false)
            } else {
                let span = self.core.writing.run(cpu, turn);
                (span.start_ns, (span.end_ns + delay_ns).max(now.time.0), span.was_held)
            }
        };
        // A block that waits for its time of publication leaves no other trace of its building.
        host.fabric.witness(node, end_ns);
        let after = draft.after;
        let block = LedgerBlock {
            transactions: draft.transactions,
            block: draft.block,
            access_list_bytes: draft.access_list_bytes,
            facts,
            recorded: draft.recorded,
            durations_ns: draft.durations_ns,
            building_ns: draft.building_ns,
            earlier_ns: Vec::new(),
            schedules: Default::default(),
            trace: Some(draft.trace),
            execution: draft.execution,
            fees: draft.fees,
            // A wait for writes is a stage of building, and not the protocol's.
            build_start_ns: if was_held { now.time.0 } else { start_ns.max(now.time.0) },
            published_ns: 0,
            publisher: route.map_or(node, |[_, publisher]| publisher),
            item: None,
            built_on,
            payload,
            views: Vec::new(),
            accepted_ns: Vec::new(),
            final_nodes: 0,
            votes_stake: 0,
            closed: false,
        };
        self.core.steps.times.check(&facts).map_err(|reason| RunError::Execution {
            chain: self.chain,
            slot,
            reason,
        })?;
        let inserted = self.ledger.insert(block, parent);
        debug_assert_eq!(inserted, ix, "blocks are numbered in turn");
        self.source.built(ix, after);
        self.offers.iter_mut().zip(contents).for_each(|(market, contents)| market.keep(ix, contents));
        ordered.into_iter().for_each(|ordered| self.keep_order(ix, ordered));
        let is_held = payload.is_some()
            || route.is_some()
            || slot_start_ns > now.time.0
            || self.publication.waits(&self.schedule, slot);
        let span_ns = [start_ns, end_ns.max(slot_start_ns + self.publication.stream.0)];
        Slices::begin(cx!(self, host, now, node), ix, (!is_held).then_some(span_ns));
        Sidecars::open(cx!(self, host, now, node), ix)?;
        route
            .into_iter()
            .for_each(|route| self.publication.send_by(ix, route, self.core.validators.has_state(node)));
        if let BlockSource::Users(users) = &self.source {
            self.slots.unsatisfied.extend(
                users.unsatisfied(ix, &self.ledger.get(ix).block.header, host.fabric).map(|node| (ix, node)),
            );
        }
        self.slots.epochs.iter_mut().for_each(|epochs| epochs.on_built(&self.ledger.tree, ix, node));
        self.payloads.iter_mut().try_for_each(|payloads| payloads.on_built(&self.ledger, ix))?;
        host.set_timer(now, SimTime(end_ns) - now.time, node, ChainTimer::Propose, (self.chain, ix.0));
        Ok(ix)
    }

    /// When a proposer began building the block that it proposes now.
    fn building_since(&self, now: Moment, node: NodeId, parent: BlockIx, slot_start: SimTime) -> SimTime {
        if self.plan.build_ahead_ns == 0 && self.publication.stream.is_zero() {
            return now.time;
        }
        let turn = SimTime(slot_start.0.saturating_sub(self.plan.build_ahead_ns));
        let has_parent_ns = match self.pipeline().is_deferred() {
            true => self.ledger.accepted_ns(parent, node),
            false => self.ledger.view(parent, node).verified_ns,
        };
        turn.max(SimTime(has_parent_ns)).max(self.core.nodes.active_since(node)).min(now.time)
    }

    /// A block is built: publish it when its time has come, and vote for it.
    pub fn on_propose<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        let clients = self.slots.epochs.as_ref().map(|epochs| &epochs.attestations);
        let next = self.publication.on_built(cx!(self, host, now, node), self.offers.as_deref(), clients, ix);
        self.advance(host, now, node, next);
    }

    fn publish<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment, node: NodeId, ix: BlockIx) {
        let bare_bytes = self.payloads.as_ref().map(|payloads| payloads.plan.block_bytes);
        if let Some((pool, market)) = self.blob_pool.as_mut().zip(self.offers.as_mut()) {
            let builder =
                self.ledger.get(ix).payload.map(|payload| payload.builder).or(self.publication.builder(ix));
            market.leave_out(
                ix,
                pool.leave_out(&self.schedule, self.ledger.id(ix).slot, builder.unwrap_or(node)),
            );
        }
        let cx = cx!(self, host, now, node);
        let bytes = bare_bytes.unwrap_or_else(|| {
            Sidecars::trigger(cx, ix, Trigger::Payload);
            Slices::finish(cx, ix)
        });
        let item = cx.create_item(MessageKind::Block, ix.0, bytes, true);
        let block = cx.ledger.get_mut(ix);
        (block.published_ns, block.item) = (now.time.0, Some(item));
        cx.publish(item);
        if self.payloads.is_some() {
            return self.take(host, now, node, ix);
        }
        self.on_contents_published(host, now, node, ix);
        match self.pipeline() {
            _ if self.publication.is_unexecuted(ix) => self.take(host, now, node, ix),
            Pipeline::BeforeVoting => self.verified(host, now, node, ix),
            Pipeline::AfterVoting => {
                self.accept(host, now, node, ix);
                self.verified(host, now, node, ix);
            }
            _ => self.take(host, now, node, ix),
        }
    }

    /// A node has published a block's transactions, with the block or as its payload.
    fn on_contents_published<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        let cx = cx!(self, host, now, node);
        if let Some(market) = &mut self.offers {
            let omitted = self.blob_pool.as_mut().map_or(0, |pool| pool.open(cx, ix));
            market.publish_blobs(cx, ix, omitted);
        }
    }

    // --- receiving -------------------------------------------------------------------------------------

    /// A node has received a block's transactions, with the block or as its payload.
    fn on_contents<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        let cx = cx!(self, host, now, node);
        if let Some(market) = &self.offers
            && self.blob_pool.as_mut().is_none_or(|pool| pool.look_up(cx, market, ix))
        {
            let omitted =
                self.blob_pool.as_ref().map(|pool| pool.omitted(cx.schedule, cx.ledger.id(ix).slot));
            market.look_into_pool(cx, ix, omitted);
        }
        Sidecars::trigger(cx, ix, Trigger::Payload);
    }

    /// A block has propagated to a node, whose consensus client imports it.
    pub(super) fn import<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        if self.payloads.is_none() {
            self.on_contents(host, now, node, ix);
        }
        let slot = self.ledger.id(ix).slot;
        match self.epochs().map(|epochs| epochs.attestations.import(&self.schedule, host.fabric, node, slot))
        {
            None | Some(SimDuration::ZERO) => self.on_block(host, now, node, ix),
            Some(delay) => host.set_timer(now, delay, node, ChainTimer::Import, (self.chain, ix.0)),
        }
    }

    pub(super) fn on_block<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        if self.may_take(host.fabric, node, ix) {
            return self.take(host, now, node, ix);
        }
        self.core.nodes.wait(node, ix);
        if !self.is_ready(self.ledger.parent(ix), node) {
            begin_wait(cx!(self, host, now, node), ix);
            self.core.execution.demand(&self.ledger, self.ledger.parent(ix), node);
            self.execute_released(host, now, node);
        }
        self.batches.iter().for_each(|batches| batches.request(cx!(self, host, now, node), ix, true));
        if !self.has_ancestors(node, ix) && (self.loses_blocks || host.fabric.had_outage()) {
            self.catch_up.on_gap(cx!(self, host, now, node), self.payloads.as_deref(), ix);
            self.ask_for_columns(host, now, node, ix);
        }
    }

    /// After an outage of its own or of its subnets' peers, a node may lack columns of blocks before `ix`. It asks the sender of `ix`.
    fn ask_for_columns<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        let Some(peer) = self.ledger.get(ix).item.and_then(|item| host.fabric.sender(node, item)) else {
            return;
        };
        let slot = self.ledger.id(ix).slot;
        let lacks = |block: &BlockIx| {
            self.ledger.id(*block).slot < slot && !self.has_blobs(host.fabric, node, *block)
        };
        let payloads = self.payloads.iter().flat_map(|payloads| payloads.waiting(node));
        let lacking: Vec<BlockIx> =
            self.core.nodes.waiting(node).iter().chain(payloads).copied().filter(lacks).collect();
        for block in lacking {
            let next = self
                .offers
                .as_mut()
                .and_then(|market| market.ask_for_columns(cx!(self, host, now, node), peer, block));
            self.advance(host, now, node, next);
        }
    }

    /// A node has received a requested block, with its payload if that was revealed, in the direct message
    /// `message`.
    pub fn on_fetched<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
        message: u32,
    ) {
        let is_revealed = self.ledger.get(ix).payload.is_some_and(|payload| payload.published_ns > 0);
        self.on_answer(host, now, node, if is_revealed { ix.0 | PAYLOAD } else { ix.0 }, message);
    }

    /// Like [`Chain::on_fetched`]; `content` is the block, marked with [`PAYLOAD`] if its payload comes with it.
    pub(super) fn on_answer<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        content: u32,
        message: u32,
    ) {
        let ix = block_of(content);
        let cx = cx!(self, host, now, node);
        let fetched = self.catch_up.on_answer(cx, self.payloads.as_deref(), content);
        if fetched.payload || fetched.block && self.payloads.is_none() {
            self.core.slices.on_fetched(host.fabric, ix, node, now.time, message);
            Sidecars::trigger(cx!(self, host, now, node), ix, Trigger::Payload);
        }
        if fetched.block {
            if let Some(item) = self.ledger.get(ix).item {
                host.fabric.obtain(node, item, message);
            }
            self.on_block(host, now, node, ix);
        }
        if fetched.payload {
            if let Some(item) = self.ledger.get(ix).payload.and_then(|payload| payload.item) {
                host.fabric.obtain(node, item, message);
            }
            self.on_payload(host, now, node, ix);
        }
    }

    pub(super) fn on_payload<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        self.payloads.iter_mut().for_each(|payloads| payloads.wait(node, ix));
        // A payload can overtake its block, or the ancestors of that.
        if !self.ledger.is_accepted(ix, node) || !self.ledger.is_verified(self.ledger.get(ix).built_on, node)
        {
            begin_wait(cx!(self, host, now, node), ix);
        }
        self.on_contents(host, now, node, ix);
        self.execute_payloads(host, now, node);
    }

    /// A node has fetched a block's blobs from its own pool.
    pub fn on_pool<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        let Some(market) = &mut self.offers else { return };
        market.on_pool(cx!(self, host, now, node), ix);
        self.on_blobs(host, now, node, ix);
    }

    /// A block's blobs may be complete at a node, which may have waited for them.
    pub(super) fn on_blobs<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        let has_waited = self.payloads.is_none() && self.core.nodes.waiting(node).contains(&ix);
        let is_awaited =
            has_waited || self.payloads.as_ref().is_some_and(|payloads| payloads.waiting(node).contains(&ix));
        let is_of_interest =
            is_awaited || self.offers.as_ref().is_some_and(|market| market.is_incomplete(ix, node));
        if is_of_interest && self.has_blobs(host.fabric, node, ix) {
            self.offers.iter_mut().for_each(|market| market.on_complete(ix, node, now.time, is_awaited));
        }
        self.take_if_complete(host, now, node, ix);
    }

    /// A part of a block has reached a node, which takes the block if nothing else is missing.
    fn take_if_complete<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        if self.payloads.is_none()
            && self.core.nodes.waiting(node).contains(&ix)
            && self.may_take(host.fabric, node, ix)
        {
            self.batches.iter_mut().for_each(|batches| batches.on_complete(ix, node, now.time));
            self.core.nodes.stop_waiting(node, ix);
            self.take(host, now, node, ix);
        }
        self.execute_payloads(host, now, node);
    }

    // --- prerequisites ---------------------------------------------------------------------------------

    /// Whether a node has the states that it needs to take a block on `parent`.
    pub fn is_ready(&self, parent: BlockIx, node: NodeId) -> bool {
        self.core.execution.is_ready(&self.ledger, parent, node)
    }

    /// A node is to propose on `parent` in a slot, as soon as it [is ready](Chain::is_ready).
    pub(in crate::consensus) fn prepare(&mut self, parent: BlockIx, node: NodeId, slot: u32) {
        self.core.execution.prepare(&self.ledger, parent, node, slot);
    }

    /// Whether a node has accepted a block's parent and, where payloads come later, executed the one that it builds on.
    fn has_ancestors(&self, node: NodeId, ix: BlockIx) -> bool {
        self.ledger.is_accepted(self.ledger.parent(ix), node)
            && (self.payloads.is_none() || self.ledger.is_verified(self.ledger.get(ix).built_on, node))
    }

    /// Whether a node has processed the transition to a block's epoch, if there are epochs.
    fn has_epoch_of(&self, ix: BlockIx, node: NodeId) -> bool {
        self.epochs().is_none_or(|epochs| epochs.has_reached(node, self.ledger.id(ix).slot))
    }

    /// Whether a node has what it needs of a block's blobs or batches, if there are any.
    pub(in crate::consensus) fn has_blobs(&self, fabric: &Fabric, node: NodeId, ix: BlockIx) -> bool {
        self.batches.as_ref().is_none_or(|batches| batches.has_all(ix, node))
            && self.offers.as_ref().is_none_or(|market| {
                market.has_columns(fabric, node, ix)
                    && self.blob_pool.as_ref().is_none_or(|pool| pool.has_cells(ix, node))
                    || self.catch_up.is_fetched(ix, node)
                    || fabric.was_down(node)
                    || market.was_given(ix, node)
            })
    }

    /// Whether a node has the sidecars that execution waits for. One that was down or cut off fetches all parts together.
    pub(super) fn has_sidecars(&self, fabric: &Fabric, node: NodeId, ix: BlockIx) -> bool {
        let start_ns = self.ledger.slot_start(ix).0;
        self.core.sidecars.complete_since(ix, self.core.validator(node), AwaitedBy::Execution).is_some()
            || self.catch_up.is_fetched(ix, node)
            || fabric.down_ns(node, start_ns, u64::MAX) > 0
            || fabric.were_apart_since([node, self.ledger.get(ix).source()], start_ns)
    }

    fn has_parts(&self, fabric: &Fabric, node: NodeId, ix: BlockIx) -> bool {
        self.has_blobs(fabric, node, ix) && self.has_sidecars(fabric, node, ix)
    }

    /// Whether a node has a block's prerequisites and all its parts.
    fn may_take(&self, fabric: &Fabric, node: NodeId, ix: BlockIx) -> bool {
        self.has_epoch_of(ix, node)
            && match self.payloads {
                Some(_) => self.has_ancestors(node, ix),
                None => self.is_ready(self.ledger.parent(ix), node) && self.has_parts(fabric, node, ix),
            }
    }

    /// Removes and returns the waiting blocks that a node may take, in the order of arrival. `changed` is the block that it has
    /// just accepted or executed.
    fn release(&mut self, fabric: &Fabric, node: NodeId, changed: Option<BlockIx>) -> Vec<BlockIx> {
        let may_go = |ix: &BlockIx| match changed.filter(|_| !self.may_lag()) {
            Some(parent) => {
                self.ledger.parent(*ix) == parent
                    && self.has_parts(fabric, node, *ix)
                    && self.has_epoch_of(*ix, node)
            }
            None => self.may_take(fabric, node, *ix),
        };
        let ready: Vec<BlockIx> = self.core.nodes.waiting(node).iter().copied().filter(may_go).collect();
        ready.iter().for_each(|ix| self.core.nodes.stop_waiting(node, *ix));
        ready
    }

    // --- accepting and executing -----------------------------------------------------------------------

    /// A node takes the waiting blocks that it can.
    pub(super) fn take_waiting<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
    ) {
        for ix in self.release(host.fabric, node, None) {
            self.take(host, now, node, ix);
        }
    }

    /// A node has a whole block and its prerequisites.
    fn take<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment, node: NodeId, ix: BlockIx) {
        if self.pipeline() == Pipeline::BeforeVoting {
            return execute(cx!(self, host, now, node), ix, Start::Arrival);
        }
        let mut ready = vec![ix];
        while let Some(ix) = ready.pop() {
            if Steps::hold(cx!(self, host, now, node), ix, Gate::Acceptance) {
                continue;
            }
            self.accept(host, now, node, ix);
            if self.pipeline().follows_consensus() {
                let root = self.root(node);
                self.core.execution.held.hold(&self.ledger, node, ix, root);
                self.execute_released(host, now, node);
            } else if self.payloads.is_none() {
                let start = self.start_of(node, ix);
                execute(cx!(self, host, now, node), ix, start);
            }
            ready.extend(self.release(host.fabric, node, Some(ix)));
        }
    }

    /// From when a node can execute a block that it has accepted. The node that built it need not wait for its publication.
    fn start_of(&self, node: NodeId, ix: BlockIx) -> Start {
        if self.ledger.id(ix).proposer != node.0 || self.publication.builder(ix).is_some() {
            Start::Arrival
        } else if self.is_mined {
            Start::Building(SimTime::ZERO)
        } else if self.publication.stream.is_zero() {
            Start::At(self.ledger.slot_start(ix))
        } else {
            Start::Building(self.ledger.slot_start(ix))
        }
    }

    /// A node executes the blocks whose moment has come. This follows every call of the protocol.
    #[inline]
    pub(super) fn execute_released<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
    ) {
        if !self.core.execution.held.is_unused() {
            execute_released(cx!(self, host, now, node));
        }
    }

    /// A node may vote for a block that it has not executed.
    fn accept<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment, node: NodeId, ix: BlockIx) {
        host.fabric.witness(node, now.time.0 ^ u64::from(self.ledger.id(ix).slot) << 32 ^ 1 << 63);
        end_wait(cx!(self, host, now, node), ix);
        self.ledger.accept(ix, node, now.time.0);
        self.call_protocol(|protocol, chain| protocol.accepted(chain, host, now, node, ix));
        self.execute_released(host, now, node);
        self.payloads.iter().for_each(|payloads| payloads.on_accepted(cx!(self, host, now, node), ix));
        self.execute_payloads(host, now, node);
    }

    /// A node executes the waiting payloads that it can.
    fn execute_payloads<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment, node: NodeId) {
        let Some(payloads) = &self.payloads else { return };
        let ready: Vec<BlockIx> = payloads
            .executable(&self.ledger, node)
            .filter(|ix| self.has_parts(host.fabric, node, *ix))
            .collect();
        for ix in ready {
            self.payloads.iter_mut().for_each(|payloads| payloads.stop_waiting(node, ix));
            execute(cx!(self, host, now, node), ix, Start::Arrival);
        }
    }

    /// The steps that held a block at a node may be over.
    pub(super) fn on_step<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        match Steps::on_timer(cx!(self, host, now, node), number) {
            Some((ix, Gate::Execution(start))) => execute(cx!(self, host, now, node), ix, start),
            Some((ix, Gate::Acceptance)) => self.take(host, now, node, ix),
            Some((ix, Gate::Verification)) => self.verified(host, now, node, ix),
            None => {}
        }
    }

    /// A node has executed a block it received.
    pub fn on_verified<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        // Others have a fetched block, so it is not forwarded.
        let (was_fetched, block) = (self.catch_up.on_executed(ix, node), self.ledger.get(ix));
        if !was_fetched
            && self.forward_rule() == ForwardRule::AfterExecution
            && block.publisher != node
            && self.behaviour(node).forwards()
            && let Some(item) = block.item
        {
            let from = host.fabric.sender(node, item).unwrap_or(node);
            host.gossip.forward(host.fabric, now, node, item, from);
        }
        let is_exempt =
            was_fetched || host.fabric.down_ns(node, block.block.header.slot_start_ns, now.time.0) > 0;
        Sidecars::trigger(cx!(self, host, now, node), ix, Trigger::Execution);
        if is_exempt || !self.core.sidecars.hold(ix, self.core.validator(node)) {
            return self.verified(host, now, node, ix);
        }
        // Costs may change before the sidecars arrive.
        self.note_running(ix, node, self.executed_in(ix, node, host.fabric.cost_class(node), now.time.0));
    }

    /// A node has the state after a block, and the sidecars that it needs.
    fn verified<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment, node: NodeId, ix: BlockIx) {
        host.fabric.witness(node, now.time.0 ^ u64::from(self.ledger.id(ix).slot) << 32);
        Sidecars::trigger(cx!(self, host, now, node), ix, Trigger::Execution);
        let (accepts, may_lag) =
            (self.core.execution.accepts_after_execution(&self.ledger, ix, node), self.may_lag());
        if accepts && Steps::hold(cx!(self, host, now, node), ix, Gate::Verification) {
            return;
        }
        match self.ledger.view_mut(ix, node) {
            Some(view) => view.verified_ns = now.time.0,
            None => self.catch_up.supply(&mut self.ledger, ix, node, now.time),
        }
        self.offers.iter_mut().for_each(|market| market.on_executed(&self.ledger, node, ix, may_lag));
        if accepts {
            self.ledger.accept(ix, node, now.time.0);
            self.call_protocol(|protocol, chain| protocol.accepted(chain, host, now, node, ix));
        }
        self.call_protocol(|protocol, chain| protocol.executed(chain, host, now, node, ix));
        self.execute_released(host, now, node);
        for next in self.release(host.fabric, node, Some(ix)) {
            self.take(host, now, node, next);
        }
        self.execute_payloads(host, now, node);
    }

    /// A block is final for a node that has accepted it, and with it its ancestors. `closing_aggregate`: number of the
    /// aggregate that made it so, plus one; 0: the block itself did, or the votes that it carried.
    pub fn finalise(
        &mut self,
        node: NodeId,
        block: BlockIx,
        now: Moment,
        closing_aggregate: u32,
        by: BlockIx,
    ) {
        let (mut at, may_lag) = (Some(block), self.may_lag());
        while let Some(ix) = at {
            let Some(view) = self.ledger.view_mut(ix, node) else { break };
            if view.final_ns > 0 {
                break;
            }
            view.final_ns = now.time.0;
            view.closing_aggregate = closing_aggregate;
            view.closing_block = by.0;
            self.ledger.get_mut(ix).final_nodes += 1;
            self.offers.iter_mut().for_each(|market| market.on_final(&self.ledger, node, ix, may_lag));
            at = self.ledger.tree.parent(ix);
        }
        self.core.nodes.on_final(&self.ledger, node, block);
        self.core.execution.on_final(&self.ledger, self.core.nodes.root(node), node);
    }
}
