//! A chain as an observer of all nodes sees it: the canonical chain, which blocks have finished, and what can be freed.
//!
//! Handlers never call this. It serves results, the closing of blocks and the end of a run, which all happen between events.

use super::Chain;
use super::slices::Slices;
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::{GENESIS, View};
use crate::consensus::slots::epochs::Epochs;
use crate::consensus::votes::Vote;
use crate::consensus::{Consensus, Host};
use crate::execution::pipeline::CpuState;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::net::fabric::Fabric;
use crate::net::items::Arrival;
use sim_model::consensus::measurement::{Ending, Measurement};
use sim_model::consensus::params::{DRAIN_INTERVALS, EXTRA_SLOTS};
use sim_model::consensus::slot_record::SlotRecord;
use sim_model::execution::params::Pipeline;
use sim_model::execution::record::ExecutionRecord;
use sim_model::execution::stages::{Stages, StateWork};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::time::{SimDuration, SimTime};
use sim_model::net::message::MessageKind;
use std::borrow::Cow;

/// Slots for which a block stays open at most.
pub(super) const OPEN_SLOTS_MAX: u32 = 24;
/// Further slots per block by which execution is deferred: a chain whose blocks take longer to execute falls that far behind.
const OPEN_SLOTS_A_BLOCK: u32 = 4;
/// Further epochs, so that blocks are still open when finality returns.
const OPEN_EPOCHS: u32 = 16;
/// Backups extend a chain without finality, as for over 5,000 blocks in bnb-chain/bsc#2590.
const OPEN_SLOTS_WITH_BACKUPS: u32 = 8_192;

/// A certified batch of users' transactions counts as known everywhere after this long, ns.
const BATCHES_KEPT_NS: u64 = 60_000_000_000;

/// The links and cores of all nodes at one moment.
#[derive(Clone, Copy)]
pub(crate) struct Activity<'a> {
    pub fabric: &'a Fabric,
    pub cpus: &'a [CpuState],
    pub now_ns: u64,
}

impl Chain {
    /// Stale blocks that the canonical chain names.
    pub fn uncles(&self, canonical: &[BlockIx]) -> Vec<BlockIx> {
        self.protocol.as_ref().map(|protocol| protocol.uncles(canonical)).unwrap_or_default()
    }

    /// The canonical chain by the protocol's rule, genesis first.
    pub fn canonical(&mut self) -> Vec<BlockIx> {
        self.canonical_now()
    }

    /// The same, without changing anything.
    pub fn canonical_now(&self) -> Vec<BlockIx> {
        self.ledger.tree.canonical_chain(self.canonical_head())
    }

    pub(super) fn canonical_head(&self) -> BlockIx {
        self.protocol.as_ref().map_or(GENESIS, |protocol| protocol.canonical_head(self))
    }

    /// The block of the highest slot that is final at some node.
    pub(crate) fn latest_final(&self) -> BlockIx {
        self.core.nodes.latest_final(&self.ledger)
    }

    /// Whether two nodes have finalised conflicting blocks.
    pub(crate) fn has_conflicting_finality(&self) -> bool {
        self.core.nodes.have_conflicting_finality(&self.ledger)
    }

    /// Whether a node that is up still expects something of an open block: it has not executed the block, which is in flight or
    /// waits for busy cores; or, `with_finality`, finality has not passed the block's slot at the node.
    pub(crate) fn awaits(
        &self,
        activity: Activity<'_>,
        ix: BlockIx,
        node: NodeId,
        with_finality: bool,
    ) -> bool {
        let block = self.ledger.get(ix);
        if self.core.nodes.is_down(node) || block.closed || self.was_abandoned(activity.fabric, ix) {
            return false;
        }
        let is_busy =
            activity.cpus[node.index()].free_at_ns > activity.now_ns || self.core.steps.is_busy(node);
        let items = || block.contents().into_iter().chain(self.core.slices.items(ix).iter().copied());
        let is_in_flight = || items().any(|item| activity.fabric.copies_under_way(item) > 0);
        let has_come = block.payload.map_or(block.published_ns, |payload| payload.published_ns) > 0;
        let lacks_sidecars = || {
            self.core.sidecars.holds(ix, node) || has_come && !self.has_sidecars(activity.fabric, node, ix)
        };
        let with_finality = with_finality && self.epochs().is_none_or(|epochs| epochs.awaited_slot.is_some());
        let is_undecided = self.ledger.id(self.root(node)).slot < self.ledger.id(ix).slot;
        // A message to its relay may have been dropped, so that the block is never published.
        let is_coming = block.published_ns == 0 && (is_undecided || self.publication.builder(ix).is_none());
        with_finality && is_undecided
            || !self.ledger.is_verified(ix, node)
                && (is_coming || is_busy || is_in_flight() || lacks_sidecars())
    }

    /// Whether an open block was not published, and its proposer, builder or relay has failed.
    pub(crate) fn was_abandoned(&self, fabric: &Fabric, ix: BlockIx) -> bool {
        self.ledger.get(ix).published_ns == 0
            && (fabric.was_down(NodeId(self.ledger.id(ix).proposer))
                || self.publication.has_failed(fabric, &self.ledger, ix))
    }

    /// Whether the chain has built on a block's payload, or could still do so.
    pub fn may_count(&self, ix: BlockIx) -> bool {
        let tree = &self.ledger.tree;
        let canonical = || {
            let head = self.canonical_head();
            tree.children(ix).find(|child| tree.is_ancestor(*child, head))
        };
        self.payloads.is_none()
            || self.final_child(ix).or_else(canonical).is_none_or(|child| self.ledger.extends_payload(child))
    }

    fn final_child(&self, ix: BlockIx) -> Option<BlockIx> {
        self.ledger.tree.children(ix).find(|child| self.ledger.get(*child).final_nodes > 0)
    }

    /// For each block of a chain, whether its payload is canonical. True for all where blocks contain their payloads.
    pub fn with_contents(&self, canonical: &[BlockIx]) -> Vec<bool> {
        let mut count = vec![self.payloads.is_none(); canonical.len()];
        let Some(mut at) = canonical.last().copied().filter(|_| self.payloads.is_some()) else {
            return count;
        };
        // The last one counts if it was revealed and not denied: nobody has built on it yet.
        if self.payloads.as_ref().is_some_and(|payloads| payloads.was_denied(at))
            || self.ledger.get(at).payload.is_some_and(|payload| payload.published_ns == 0)
        {
            at = self.ledger.get(at).built_on;
        }
        for (place, ix) in canonical.iter().enumerate().rev() {
            if *ix == at {
                count[place] = true;
                at = self.ledger.get(at).built_on;
            }
        }
        count
    }

    /// Whether a block is finished: every node has finalised and executed it.
    pub fn is_finished(&self, ix: BlockIx) -> bool {
        let (block, nodes) = (self.ledger.get(ix), self.core.nodes.count());
        let is_executed = |views: &[View]| views.iter().all(|view| view.verified_ns > 0);
        let never_is = block.payload.is_some_and(|payload| payload.withheld);
        // Whether its payload is canonical is decided only by the next block.
        let is_decided = self.payloads.is_none() || self.final_child(ix).is_some();
        // With epochs, a stale block would otherwise keep all later ones open for long.
        let slot = self.ledger.id(ix).slot;
        let is_passed = || self.core.nodes.ids().all(|node| self.ledger.id(self.root(node)).slot >= slot);
        if self.epochs().is_some() && block.final_nodes == 0 {
            return is_passed();
        }
        block.final_nodes as usize == nodes
            && is_decided
            && (!self.may_lag() || never_is || is_executed(&block.views))
    }

    /// Slots after which a block is closed although not all nodes are done with it. Deferred execution needs more.
    pub fn open_slots(&self) -> u32 {
        let buried = self.protocol.as_ref().map_or(0, Consensus::blocks_to_final);
        let pipeline = self.pipeline();
        let deferred = if pipeline.is_deferred() { pipeline.lag().unwrap_or(Pipeline::LAG_MAX) } else { 0 };
        let epoch = self.epochs().map_or(0, |epochs| epochs.plan.slots);
        OPEN_SLOTS_MAX + OPEN_SLOTS_A_BLOCK * deferred + 2 * buried + OPEN_EPOCHS * epoch
    }

    /// Whether a block is closed although not all nodes are done with it, now that there is one in the `newest` slot.
    pub(crate) fn has_expired(&self, ix: BlockIx, newest: u32) -> bool {
        let (slot, nodes) = (self.ledger.id(ix).slot, &self.core.nodes);
        let is_undecided =
            || nodes.ids().any(|node| !nodes.is_down(node) && self.ledger.id(self.root(node)).slot < slot);
        slot + self.open_slots() <= newest
            && !(self.has_backups && slot + OPEN_SLOTS_WITH_BACKUPS > newest && is_undecided())
    }

    /// Frees the state that only an open block needs.
    pub fn settle(&mut self, ix: BlockIx) {
        let block = self.ledger.get_mut(ix);
        (block.trace, block.earlier_ns, block.schedules) = Default::default();
        self.core.execution.forget(ix);
        self.core.validators.forget(ix);
        self.core.steps.forget(ix);
        self.slots.unsatisfied.retain(|(block, _)| *block != ix);
        self.certified.remove(&ix);
        self.publication.forget(ix);
        self.slots.aggregation.forget(ix);
        self.payloads.iter_mut().for_each(|payloads| payloads.forget(ix));
        self.blob_pool.iter_mut().for_each(|pool| pool.close(ix));
        let columns_ns = self.offers.as_mut().map(|market| market.close(ix, self.ledger.slot_start(ix)));
        let confirmed_ns = self.slots.confirmations.close(ix, self.ledger.slot_start(ix));
        if let Some(record) = self.core.record(self.ledger.id(ix).slot) {
            record.confirmed_ns = confirmed_ns;
            record.columns_ns = columns_ns.unwrap_or_default();
        }
    }

    pub(crate) fn slices(&self) -> &Slices {
        &self.core.slices
    }

    /// Frees the slices of a block that is closed.
    pub(crate) fn close_slices(&mut self, fabric: &mut Fabric, ix: BlockIx) {
        self.core.slices.close(fabric, ix, self.ledger.id(ix).slot);
    }

    /// By node: the arrival with which it had all transactions of an open block, or the block alone if its payload never came.
    pub(crate) fn arrivals<'a>(&self, fabric: &'a Fabric, ix: BlockIx) -> Cow<'a, [Arrival]> {
        let (slices, last) = (
            self.slices(),
            self.ledger.get(ix).contents().map_or(&[][..], |item| fabric.items().arrivals(item)),
        );
        if slices.items(ix).is_empty() {
            return last.into();
        }
        let at = |(node, last): (NodeId, &Arrival)| match slices.straggler(ix, node) {
            Some(item) => fabric.items().arrivals(item)[node.index()],
            None if slices.lacks(ix, node) => Arrival::default(),
            None => *last,
        };
        self.core.nodes.ids().zip(last).map(at).collect()
    }

    /// A block is closed although some nodes have not executed it.
    pub fn note_lacking(&mut self, ix: BlockIx, nodes: impl Iterator<Item = NodeId>) {
        nodes.for_each(|node| self.ledger.note_lacking(ix, node));
    }

    /// Closed blocks that nodes executed nevertheless, and when, ns.
    pub fn executed_late(&self) -> &[(BlockIx, NodeId, u64)] {
        self.catch_up.executed_late()
    }

    /// How long a node of a hardware class took, or takes, to execute a block when it is done at `end_ns`.
    pub fn executed_in(&self, ix: BlockIx, node: NodeId, class: usize, end_ns: u64) -> u64 {
        self.core.execution.duration(&self.ledger, ix, node, class, SimTime(end_ns)).0
    }

    /// When a node had executed an open block, which steps before its vote may have kept from being verified, ns; 0: not yet.
    pub(crate) fn executed_ns(&self, ix: BlockIx, node: NodeId) -> u64 {
        self.core.steps.executed_ns(ix, node).unwrap_or(self.ledger.get(ix).views[node.index()].verified_ns)
    }

    /// The time of an open block's steps at a node: as a part of `executing_ns` on its cores, and beside that within a span, ns.
    pub(crate) fn steps_ns(
        &self,
        ix: BlockIx,
        node: NodeId,
        executing_ns: u64,
        span_ns: [u64; 2],
    ) -> [u64; 2] {
        self.core.steps.spent_ns(ix, node, executing_ns, span_ns)
    }

    /// The time of a block's execution, if a step replaces it at all nodes, ns.
    pub(crate) fn stated_execution_ns(&self, ix: BlockIx) -> Option<u64> {
        self.core.steps.times.stated_execution_ns(&self.ledger.get(ix).facts)
    }

    /// The record of a block's execution. A stated time cannot be divided, so it counts as the block's fixed cost.
    pub(crate) fn execution_record(&self, ix: BlockIx) -> ExecutionRecord {
        let mut record = self.ledger.get(ix).execution.clone();
        if let Some(ns) = self.stated_execution_ns(ix) {
            (record.serial_ns, record.scheduled_ns) = (ns, ns);
            (record.critical_path_ns, record.longest_transaction_ns) = (0, 0);
            let state = record.stages.and_then(|stages| stages.state);
            let state = state.map(|work| StateWork { cpu_ns: ns, disk_ns: 0, ..work });
            record.stages = Some(Stages { fixed_ns: ns, state, ..Stages::default() });
        }
        record
    }

    /// Since when an open block waited for its ancestors at a node, and for how long the cores were idle meanwhile, ns.
    pub(crate) fn idle_wait_ns(&self, ix: BlockIx, node: NodeId) -> [u64; 2] {
        self.core.execution.idle_wait_ns(ix, node)
    }

    /// When the blobs of an open block were complete at a node that waited for them, ns.
    pub fn blobs_awaited_until(&self, ix: BlockIx, node: NodeId) -> Option<u64> {
        Some(self.offers.as_ref()?.awaited_until(ix, node)?.0)
    }

    /// When a node that waited for an open block's blobs, batches or sidecars had them all, ns.
    pub fn parts_awaited_until(&self, ix: BlockIx, node: NodeId) -> Option<u64> {
        let batches = self.batches.as_ref().and_then(|batches| batches.awaited_until(ix, node));
        let latest = self.core.sidecars.awaited_until(ix, self.core.validator(node)).max(batches);
        self.blobs_awaited_until(ix, node).max(latest.map(|at| at.0))
    }

    /// When the moment came for which a node's execution of an open block waited, ns.
    pub(crate) fn held_until(&self, ix: BlockIx, node: NodeId) -> Option<u64> {
        Some(self.core.execution.held.released_at(ix, node)?.0)
    }

    /// When a node first had both an open block and its certificate, ns.
    pub(crate) fn certified_ns(&self, ix: BlockIx, node: NodeId) -> Option<u64> {
        let times = [self.certified.get(&ix)?[node.index()], self.ledger.accepted_ns(ix, node)];
        (!times.contains(&0)).then(|| times[0].max(times[1]))
    }

    /// Whether a vote is for its slot's own block, and was cast before the deadline.
    pub(crate) fn is_timely(&self, vote: &Vote) -> bool {
        self.core.voting.is_timely(&self.plan, &self.ledger, vote)
    }

    /// By block: the stake of all its voters, in any slot; each counts once.
    pub fn voted_stake(&self) -> Vec<u64> {
        let of_nodes = self.core.voting.stake_by_block(&self.ledger, &self.schedule, &self.votes);
        of_nodes.into_iter().map(|stake| self.schedule.online(stake)).collect()
    }

    /// Computes the vote duties of a run with views that ends at `end_ns`: a vote was due for every block of a measured view.
    pub(crate) fn settle_duty_at(&mut self, end_ns: u64) {
        if self.has_views() && (self.core.voting.dropped() > 0 || !self.votes.is_empty()) {
            self.duty = self.core.voting.duty_by_views(
                &self.plan,
                &self.ledger,
                &self.schedule,
                &self.votes,
                SimTime(end_ns),
            );
        }
    }

    /// Sums up and drops the votes of slots that ended before the block `open`. All earlier blocks are closed.
    pub(crate) fn drop_votes_before(&mut self, open: BlockIx, fabric: &mut Fabric, now_ns: u64) -> Vec<Vote> {
        let (now, nodes) = (SimTime(now_ns), &self.core.nodes);
        let (old, recent) =
            self.votes.split_at(self.core.voting.count_old(&self.plan, &self.ledger, &self.votes, open, now));
        // A node votes only for descendants of its latest final block.
        let mut oldest: Vec<BlockIx> =
            nodes.ids().map(|node| nodes.root(node).min(nodes.head(node)).min(open)).collect();
        for vote in recent {
            oldest[vote.voter.index()] = vote.block.min(oldest[vote.voter.index()]);
        }
        for (number, vote) in (self.core.voting.dropped()..).zip(old) {
            // The record of a lost message has been reused.
            let is_kept = |index: &u32| {
                let message = fabric.direct(*index);
                (message.kind, message.chain, message.content) == (MessageKind::Vote, self.chain, number)
                    && message.delivered_ns > 0
            };
            if let Some(index) = vote.message.filter(|_| self.keeps_messages()).filter(is_kept) {
                fabric.free_direct(index);
            }
        }
        self.core.voting.summarise(&self.plan, &self.ledger, &self.schedule, old, &oldest, now);
        self.votes.drain(..old.len()).collect()
    }

    /// How many votes were dropped. `votes` holds the later ones.
    pub(crate) fn dropped_votes(&self) -> usize {
        self.core.voting.dropped() as usize
    }

    /// The record of a slot so far, if the chain keeps such records.
    pub(crate) fn slot_record(&self, slot: u32) -> Option<&SlotRecord> {
        self.core.records.as_ref()?.get(&slot)
    }

    pub(super) fn last_measured_slot(&self) -> u32 {
        *self.core.voting.measured().end()
    }

    /// Summarises and forgets what belongs to earlier slots.
    pub(crate) fn tidy(&mut self, now_ns: u64) {
        let slot = (now_ns / self.plan.slot_ns).min(u32::MAX.into()) as u32;
        self.blob_pool.iter_mut().for_each(|pool| pool.forget_before(slot));
        self.batches
            .iter_mut()
            .for_each(|batches| batches.forget_before(SimTime(now_ns.saturating_sub(BATCHES_KEPT_NS))));
        if let Some((epochs, records)) = self.slots.epochs.as_mut().zip(self.core.records.as_mut()) {
            epochs.attestations.summarise_before(slot, records);
        }
        self.slots.forget_aggregates(&self.ledger, slot.min(self.last_slot));
        self.core.sidecars.summarise(
            &self.ledger,
            SimDuration(self.plan.slot_ns),
            SimTime(now_ns),
            self.core.records.as_mut(),
        );
    }

    /// The records of all slots that began before `end_ns`, once all blocks are closed.
    pub(crate) fn take_slot_records(&mut self, canonical: &[BlockIx], end_ns: u64) -> Vec<SlotRecord> {
        let Some(mut records) = self.core.records.take() else { return Vec::new() };
        self.slots
            .epochs
            .iter_mut()
            .for_each(|epochs| epochs.attestations.summarise_before(u32::MAX, &mut records));
        self.core.sidecars.summarise(
            &self.ledger,
            SimDuration(self.plan.slot_ns),
            SimTime::MAX,
            Some(&mut records),
        );
        let last_view = self.has_views().then(|| self.latest_proposal().0);
        let has_begun = |slot: &u32| {
            last_view.map_or(u64::from(*slot) * self.plan.slot_ns < end_ns, |last| *slot <= last)
        };
        let slots = (1..=self.last_slot).take_while(has_begun);
        let latest = canonical.last().map_or(0, |head| self.ledger.id(*head).slot);
        let has_halted = slots.clone().last().is_some_and(|last| last > latest + EXTRA_SLOTS);
        let complete = |slot: u32| {
            let mut record =
                SlotRecord { chain: self.chain, slot, ..records.remove(&slot).unwrap_or_default() };
            if let Some(epochs) = self.epochs() {
                epochs.complete(&self.ledger.tree, canonical, &mut record);
                // Leaving out the slots after the last block would hide a halt.
                if record.included.is_none() && self.is_measured(slot) {
                    let pending = || epochs.includable(&self.ledger.tree, canonical, slot);
                    record.included = Some(if has_halted { 0 } else { pending() });
                }
            }
            record
        };
        slots.map(complete).collect()
    }

    /// The block beyond which forks may still win. Under epochs that is the head, because finality lags far behind the fork choice.
    pub(crate) fn decided(&self) -> BlockIx {
        if self.epochs().is_some() { self.canonical_head() } else { self.latest_final() }
    }

    /// The slots of the measured blocks that some node awaits.
    fn unfinished_slots(&self, activity: Activity<'_>) -> impl Iterator<Item = u32> {
        // Blocks are closed in order.
        let open =
            (0..self.ledger.len() as u32).rev().map(BlockIx).take_while(|ix| !self.ledger.get(*ix).closed);
        let is_awaited = move |ix| self.core.nodes.ids().any(|node| self.awaits(activity, ix, node, true));
        let unfinished = open.filter(move |ix| self.is_measured(self.ledger.id(*ix).slot) && is_awaited(*ix));
        unfinished.map(|ix| self.ledger.id(ix).slot)
    }

    /// The highest slot with a block, and its start, ns.
    pub(crate) fn latest_proposal(&self) -> (u32, u64) {
        let headers = self.ledger.handles().map(|ix| &self.ledger.get(ix).block.header);
        headers.map(|header| (header.id.slot, header.slot_start_ns)).max().unwrap_or_default()
    }

    /// The start of a slot, ns. Where the protocol does not know it in advance: the first proposal in it or after it.
    pub(crate) fn slot_start_ns(&self, slot: u32) -> Option<u64> {
        let known = self.protocol.as_ref().and_then(|protocol| protocol.slot_start_ns(self, slot));
        known.or_else(|| {
            let headers = self.ledger.handles().map(|ix| &self.ledger.get(ix).block.header);
            headers.filter(|header| header.id.slot >= slot).map(|header| header.slot_start_ns).min()
        })
    }

    /// Whether the last measured slot is not over.
    pub(crate) fn is_measuring(&self, now_ns: u64) -> bool {
        self.slot_start_ns(self.last_measured_slot() + 1).is_none_or(|start_ns| start_ns > now_ns)
    }

    /// The start of the last measured slot at the planned pace, ns.
    pub(crate) fn planned_last_start_ns(&self) -> u64 {
        self.plan.slot_ns * u64::from(self.last_measured_slot())
    }

    /// Its real start, once that is known, ns.
    pub(crate) fn last_start_ns(&self) -> Option<u64> {
        self.slot_start_ns(self.last_measured_slot())
    }

    /// Whether measured slots are still to come, or some node awaits a measured block.
    pub(crate) fn is_unfinished(&self, activity: Activity<'_>) -> bool {
        self.is_measuring(activity.now_ns) || self.unfinished_slots(activity).next().is_some()
    }

    /// An estimate of the time until the last measured slot starts, at the pace achieved so far, ns.
    pub(crate) fn remaining_ns(&self) -> u64 {
        let (slot, start_ns) = self.latest_proposal();
        (start_ns / u64::from(slot.max(1)))
            .saturating_mul(self.last_measured_slot().saturating_sub(slot).into())
    }

    /// When the node that returned last had listened for a slot, ns; 0 if none has returned.
    pub(crate) fn returned_ns(&self) -> u64 {
        self.core.nodes.last_return().map_or(0, |at| at.0)
    }

    /// Whether finality [is overdue](Chain::finality_is_overdue), and no node has returned meanwhile.
    pub(crate) fn finality_has_stalled(&self, slot: u32, limit: u32) -> bool {
        let since = slot.saturating_sub(self.overdue_limit(slot, limit).1);
        self.finality_is_overdue(slot, limit)
            && self.slot_start_ns(since).is_none_or(|ns| ns >= self.returned_ns())
    }

    /// The epochs if blocks still come under them, and the slots by which finality may then lag.
    fn overdue_limit(&self, slot: u32, limit: u32) -> (Option<&Epochs>, u32) {
        let epochs = self.epochs().filter(|_| self.latest_proposal().0 + limit >= slot);
        (epochs, limit + epochs.map_or(0, |epochs| 4 * epochs.plan.slots))
    }

    /// Whether finality is more than `limit` slots overdue at `slot`. Under epochs it is overdue when no block comes, or when no
    /// checkpoint of the last four has been justified: late justification only makes finality slow.
    pub(crate) fn finality_is_overdue(&self, slot: u32, limit: u32) -> bool {
        let (epochs, limit) = self.overdue_limit(slot, limit);
        let is_justifying = |epochs: &Epochs| {
            let [lag, _] = epochs.lag(&self.ledger.tree, self.canonical_head(), slot);
            lag * u64::from(epochs.plan.slots) + u64::from(slot % epochs.plan.slots) <= limit.into()
        };
        slot > self.ledger.id(self.latest_final()).slot + limit && !epochs.is_some_and(is_justifying)
    }

    /// Whether the measured blocks of a chain on a clock need a further slot, asked at the start of `slot`. They do if
    /// one is final nowhere, if one takes longer than the quiet slots at the end would give it, or if some node
    /// would leave out the last payload. A pause would withhold the votes that keep that payload in the chain.
    pub(crate) fn needs_another_slot(&self, activity: Activity<'_>, slot: u32) -> bool {
        let next = slot.max(self.last_slot + 1);
        let awaited =
            self.epochs().and_then(|epochs| Some((epochs.awaited_slot?, epochs.plan.finality_slots())));
        let last = self.last_measured_slot() + EXTRA_SLOTS + awaited.map_or(0, |(_, slots)| 2 * slots);
        if next > last || self.finality_has_stalled(slot, EXTRA_SLOTS) {
            return false;
        }
        let mut final_slot = self.ledger.id(self.latest_final()).slot;
        if self.epochs().is_some() {
            // The next block decides a reorg of the last one, and includes its attestations.
            if slot <= self.last_measured_slot()
                || awaited.is_some_and(|(awaited_slot, _)| final_slot < awaited_slot)
            {
                return true;
            }
            final_slot = slot;
        }
        let is_late = |block_slot: u32| {
            block_slot + DRAIN_INTERVALS as u32 <= slot || block_slot < slot && block_slot > final_slot
        };
        let head = self.canonical_head();
        let head_slot = self.ledger.id(head).slot;
        // A node that is down or cut off does not catch up, and a payload that the committee has denied stays out. Neither is a
        // reason for a second further slot.
        let is_denied = self.payloads.as_ref().is_some_and(|payloads| payloads.is_denied(head));
        let proposer = self.schedule.proposer(head_slot);
        let is_cut_off = |node: NodeId| activity.fabric.were_apart_since([proposer, node], activity.now_ns);
        let counts = |node: &NodeId| {
            slot == head_slot + 1 || !(is_denied || self.core.nodes.is_down(*node) || is_cut_off(*node))
        };
        let is_left_out = slot > self.last_slot
            && self.is_measured(head_slot)
            && self.ledger.get(head).payload.is_some_and(|payload| payload.published_ns > 0)
            && self.core.nodes.ids().filter(counts).any(|node| self.execution_parent(node, head) != head);
        is_left_out || self.unfinished_slots(activity).any(is_late)
    }

    /// Whether users wait for further blocks after the latest `slot`. They get too few to make a chain count as stalled.
    pub(crate) fn serves_last_users(&self, slot: u32, keeps_time: bool) -> bool {
        let awaited = self.epochs().filter(|epochs| epochs.awaited_slot.is_some());
        let slots = match keeps_time {
            true => EXTRA_SLOTS - 1 + awaited.map_or(0, |epochs| 2 * epochs.plan.finality_slots()),
            false => self.open_slots() - 1,
        };
        slot < self.last_measured_slot() + slots
            && !(keeps_time && self.finality_has_stalled(slot, EXTRA_SLOTS))
            && super::ChainOutlook(self).has_waiting_users()
    }

    /// Notifies the protocol of the run's new end.
    pub(crate) fn extend<D: Dissemination>(&mut self, host: &mut Host<'_, D>, now: Moment, end_ns: u64) {
        self.call_protocol(|protocol, chain| protocol.extend(chain, host, now, end_ns));
    }

    /// The measured part of a run that ended at `end_ns`.
    pub(crate) fn measurement(&self, end_ns: u64, ending: Ending) -> Measurement {
        let (first_slot, last_slot) = self.core.voting.measured().clone().into_inner();
        let (latest, latest_ns) = self.latest_proposal();
        let measured_since = self.slot_start_ns(first_slot);
        let pace_ns = match measured_since.filter(|_| latest > first_slot) {
            Some(from_ns) => latest_ns.saturating_sub(from_ns) / u64::from(latest - first_slot),
            None => 0,
        };
        let projected = |slot: u32| latest_ns + pace_ns.max(self.plan.slot_ns) * u64::from(slot - latest);
        let to_ns = match (self.slot_start_ns(last_slot + 1), ending) {
            (Some(to_ns), _) => to_ns.min(end_ns),
            (None, Ending::Stalled) => projected(last_slot + 1),
            (None, _) => end_ns,
        };
        let from_ns = measured_since.unwrap_or_else(|| projected(first_slot)).min(to_ns);
        Measurement::new(first_slot, last_slot, from_ns, to_ns, ending)
    }
}
