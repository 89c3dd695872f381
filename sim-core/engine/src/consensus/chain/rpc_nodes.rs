//! A chain as its users' RPC nodes see it: which leaders a transaction can still reach, and whether users still wait.

use super::publication::bid_latency_ns;
use super::{Chain, payload};
use crate::chain::tree::BlockIx;
use crate::consensus::Consensus;
use crate::consensus::ledger::GENESIS;
use crate::consensus::protocols::Protocol;
use crate::net::fabric::Fabric;
use crate::workload::BlockSource;
use crate::workload::users::{BACKLOG_BLOCKS, ProgressEstimate};
use sim_model::kernel::ids::NodeId;

/// The number of recent block intervals from which a node estimates the next ones.
const RECENT_INTERVALS: usize = 4;

/// An RPC node sends to at most this many leaders that may be out of reach, however short the slots are.
const DOUBTFUL_MAX: u32 = 16;

/// A batcher considers a block overdue this long after the expected start of its slot (our assumption).
const OVERDUE_NS: u64 = 500_000_000;

/// A proposer takes no more bids this long before its block is due (bsc at 3cf904341, `BidBetterBefore`: 15 ms and 20 ms).
const BID_CUTOFF_NS: u64 = 35_000_000;

/// What RPC nodes and leaders can infer from a chain's state.
#[derive(Clone, Copy)]
pub(crate) struct ChainOutlook<'a>(pub &'a Chain);

impl ChainOutlook<'_> {
    /// A node's estimate of the chain's progress; `None` where the slot clock determines it.
    pub(super) fn turn(
        &self,
        fabric: &Fabric,
        now_ns: u64,
        node: NodeId,
        head: BlockIx,
    ) -> Option<ProgressEstimate> {
        let (protocol, latest) = (self.0.protocol.as_ref()?, self.0.ledger.id(head).slot);
        let view = protocol.slot(node)?;
        if matches!(protocol, Protocol::Nakamoto(_)) {
            return Some(ProgressEstimate { slot: view, doubtful: 0, is_last: view >= self.0.last_slot });
        }
        let slot =
            if view > latest + 1 { view - 1 } else { self.last_out_of_reach(fabric, now_ns, node, head) };
        let doubtful = (latest + self.doubtful(fabric, now_ns, node, head)).saturating_sub(slot);
        Some(ProgressEstimate {
            slot,
            doubtful,
            is_last: latest >= self.0.last_slot || view > self.0.last_slot,
        })
    }

    /// Whether blocks are published at times that no pace predicts.
    fn is_irregular(&self) -> bool {
        self.0.publication.plan.is_some() || !self.0.publication.builders.machines()[1].is_empty()
    }

    /// How many blocks after `head` may have been built when a message from `node` reaches their leaders, if the pace is irregular.
    fn doubtful(&self, fabric: &Fabric, now_ns: u64, node: NodeId, head: BlockIx) -> u32 {
        if !self.is_irregular() {
            return 0;
        }
        let (latest, slot_ns) = (self.0.ledger.id(head).slot, self.0.plan.slot_ns);
        let latency_ns = |step: u32| fabric.base_latency_ns(node, self.0.schedule.proposer(latest + step));
        let (mut count, mut start_ns) = (0, self.chosen_ns(head) + slot_ns);
        while count < DOUBTFUL_MAX && start_ns < now_ns + latency_ns(count + 1) {
            count += 1;
            // A leader needs the parent, which the node would have if it had been published earlier.
            start_ns = (start_ns + slot_ns).max(now_ns.saturating_sub(latency_ns(count)));
        }
        count
    }

    /// Until when the leader of a block took transactions, ns.
    fn chosen_ns(&self, ix: BlockIx) -> u64 {
        (self.0.ledger.slot_start(ix) + self.0.publication.stream).0
    }

    /// The times between the last blocks up to `head`, ns.
    fn recent_intervals_ns(&self, head: BlockIx) -> impl Iterator<Item = u64> {
        let ledger = &self.0.ledger;
        // The first block follows no round of votes, so its interval says nothing about the pace.
        let is_paced = |ix: &BlockIx| *ix != GENESIS && ledger.parent(*ix) != GENESIS;
        let recent = ledger.tree.ancestors(head).take(RECENT_INTERVALS).filter(is_paced);
        recent.map(|ix| ledger.slot_start(ix).saturating_since(ledger.slot_start(ledger.parent(ix))).0)
    }

    /// See [`L1View::reachable_slot`](crate::consensus::l1::L1View::reachable_slot).
    pub(in crate::consensus) fn reachable_slot(
        &self,
        fabric: &Fabric,
        now_ns: u64,
        node: NodeId,
        bytes: u64,
        margin_percent: u64,
    ) -> Option<u32> {
        let (protocol, ledger, head) =
            (self.0.protocol.as_ref()?, &self.0.ledger, self.0.core.nodes.head(node));
        let view = protocol.slot(node)?;
        if matches!(protocol, Protocol::Nakamoto(_)) {
            return Some(view + 1);
        }
        let latest = ledger.id(head).slot;
        let interval_ns = self.recent_intervals_ns(head).min().unwrap_or(0).max(self.0.plan.slot_ns);
        let (first, with_margin) = (view.max(latest + 1), |ns: u64| ns / 100 * margin_percent);
        // While a block is overdue, the later ones come no nearer. A node that lags may still know the view.
        let since_head_ns =
            now_ns.saturating_sub(self.chosen_ns(head)).min(interval_ns + with_margin(OVERDUE_NS));
        let elapsed_ns = since_head_ns.max(u64::from(first - 1 - latest) * interval_ns);
        // A builder may begin as soon as it has the parent.
        let building_ns = if self.0.publication.builders.are_bidding() { interval_ns } else { 0 };
        (first..).find(|slot| {
            let proposer = self.0.schedule.proposer(*slot);
            // The announcement and the request come before the body.
            let latency_ns =
                fabric.round_trip_ns(node, proposer) + bid_latency_ns(fabric, [node, proposer], bytes);
            u64::from(slot - latest) * interval_ns >= elapsed_ns + building_ns + with_margin(latency_ns)
        })
    }

    /// See [`L1View::time_until_ns`](crate::consensus::l1::L1View::time_until_ns).
    pub(in crate::consensus) fn time_until_ns(
        &self,
        fabric: &Fabric,
        now_ns: u64,
        node: NodeId,
        slot: u32,
    ) -> Option<u64> {
        let (protocol, ledger, head) =
            (self.0.protocol.as_ref()?, &self.0.ledger, self.0.core.nodes.head(node));
        // Miners renew their templates all the time. Only the one that wins is simulated, so its time is known here.
        if let Protocol::Nakamoto(mining) = protocol {
            return mining.found_ns(fabric.seed(), self.0.chain, slot).checked_sub(now_ns);
        }
        let (view, latest) = (protocol.slot(node)?, ledger.id(head).slot);
        let interval_ns = self.recent_intervals_ns(head).min().unwrap_or(0).max(self.0.plan.slot_ns);
        let since_head_ns = now_ns.saturating_sub(self.chosen_ns(head)).min(interval_ns + OVERDUE_NS);
        let elapsed_ns = since_head_ns.max(u64::from(view.saturating_sub(latest + 1)) * interval_ns);
        if slot <= latest || slot < view {
            return None;
        }
        let mut until_ns = (u64::from(slot - latest) * interval_ns).saturating_sub(elapsed_ns);
        if let (Protocol::Bft(views), Some(between)) = (protocol, slot.checked_sub(view + 1)) {
            // The next leader proposes as soon as this view has timed out.
            until_ns = until_ns
                .min(views.deadline_ns(node).saturating_sub(now_ns) + u64::from(between) * interval_ns);
        }
        // With bids, a leader chooses the contents earlier.
        let is_leader = node == self.0.schedule.proposer(slot) && ledger.is_accepted(head, node);
        Some(until_ns.saturating_sub(if is_leader { self.lead_ns(fabric, node, slot, head) } else { 0 }))
    }

    /// The last slot whose block will have been built when a message from `node` reaches its leader. Fast views are ahead of
    /// the blocks that a node has, so it continues their recent pace, unless the next one is overdue.
    fn last_out_of_reach(&self, fabric: &Fabric, now_ns: u64, node: NodeId, head: BlockIx) -> u32 {
        let (ledger, latest) = (&self.0.ledger, self.0.ledger.id(head).slot);
        let (count, interval_ns) = self
            .recent_intervals_ns(head)
            .fold((0, self.0.plan.slot_ns), |(count, most), ns| (count + 1, ns.max(most)));
        // Skipping a leader that could be reached costs a whole interval, so one sample is too few.
        if count < 2 || self.is_irregular() || now_ns > ledger.accepted_ns(head, node) + 2 * interval_ns {
            return latest;
        }
        let is_too_late = |slot: &u32| {
            let start_ns = self.chosen_ns(head) + u64::from(slot - latest) * interval_ns;
            start_ns < now_ns + fabric.base_latency_ns(node, self.0.schedule.proposer(*slot))
        };
        (latest + 1..).take_while(is_too_late).last().unwrap_or(latest)
    }

    /// Whether a user still waits for a measured transaction that later blocks would take. Behind full blocks there is a
    /// backlog instead, and draining it without further arrivals would make its waits look short.
    pub(crate) fn has_waiting_users(&self) -> bool {
        let last_slot = self.0.last_measured_slot();
        let Some(before_ns) = self.0.slot_start_ns(last_slot) else { return false };
        let mut blocks = self.0.ledger.tree.ancestors(self.0.canonical_head());
        let last = blocks.find(|ix| self.0.ledger.id(*ix).slot <= last_slot).unwrap_or(GENESIS);
        let settled = |node: NodeId| (!self.0.core.nodes.is_down(node)).then(|| self.settled(node));
        match (&self.0.opaque, &self.0.source) {
            (Some(opaque), _) => {
                let recent = self
                    .0
                    .ledger
                    .tree
                    .ancestors(last)
                    .take(BACKLOG_BLOCKS as usize)
                    .filter(|ix| *ix != GENESIS);
                let transactions =
                    recent.map(|ix| self.0.ledger.get(ix).transactions.into()).min().unwrap_or(0);
                opaque.is_awaited(&self.0.ledger.tree, before_ns, transactions, settled)
            }
            (None, BlockSource::Users(users)) => {
                users.is_awaited(before_ns, last, self.0.plan.inclusion_lists.is_some(), settled)
            }
            (None, _) => false,
        }
    }

    /// The latest block that a node's users no longer wait for: it is executed, and final unless the run ends before finality.
    fn settled(&self, node: NodeId) -> BlockIx {
        let (head, awaits_finality) = (
            self.0.core.nodes.head(node),
            self.0.epochs().is_none_or(|epochs| epochs.awaited_slot.is_some()),
        );
        let mut root = if awaits_finality { self.0.root(node) } else { head };
        if self.0.payloads.is_some() {
            [_, root] = payload::known_states(&self.0.ledger, node, head, root);
        }
        self.0.ledger.tree.ancestors(root).find(|ix| self.0.ledger.is_verified(*ix, node)).unwrap_or(GENESIS)
    }

    /// How long before its slot a leader chooses the transactions of a block on `parent`, ns. It takes them
    /// for as long as the block can still be on time, judging by that parent. Where it waits for none, it starts at once.
    pub(in crate::consensus) fn lead_ns(
        &self,
        fabric: &Fabric,
        leader: NodeId,
        slot: u32,
        parent: BlockIx,
    ) -> u64 {
        let builders = &self.0.publication.builders;
        if !builders.are_bidding() {
            return 0;
        }
        if !self.0.takes_transactions() {
            return u64::MAX;
        }
        let block = self.0.ledger.get(parent);
        // A margin for jitter and for a larger block.
        let with_margin = |ns: u64| ns + ns / 4;
        if builders.are_executed() {
            return with_margin(self.0.core.execution_ns(fabric, leader, block)).max(BID_CUTOFF_NS);
        }
        let route = builders.choose(fabric, &self.0.schedule, slot, leader, &|node| !fabric.is_down(node));
        let bid_ns = route.map_or(0, |[builder, _]| {
            fabric.base_latency_ns(leader, builder)
                + self.0.core.building_ns(fabric, builder, block)
                + bid_latency_ns(fabric, [builder, leader], block.block.size_bytes)
        });
        with_margin(bid_ns) + BID_CUTOFF_NS
    }
}
