//! The propagation of blob transactions through the nodes' blobpools.
//!
//! **Captures.** The blobs of a slot's block are submitted in transactions, at random times before it is due, and at nodes
//! that are up. The block leaves out those that its builder lacks when it is published, and a warning counts their blobs.
//! A node that has a transaction announces it to the neighbours that have not announced it, and these request it. A request that is
//! not answered in time goes to another announcer. With a sparse blobpool, most nodes only fetch their own columns and one more, once
//! two providers have announced the transaction. A node that lacks any blob of a block misses, and waits for the columns. With cell
//! messages, columns omit the public blobs, and a node asks the sender of the block for the cells that it lacks.
//!
//! With `network.redundant: Counted`, an announcement to a node that has or has requested the transaction takes effect at once.
//!
//! **Leaves out.** Fees (the transactions are included whatever they offer, and are lost with their slot, also if its block leaves
//! them out, where they still take room); the transactions of simulated rollups, which go straight to proposers; verification of a
//! transaction's cell proofs; a separate peer graph and connections for the execution layer; samplers that serve cells; whether the
//! sender of a block has custody of the cells that it is asked for.
//!
//! **Parameters.** [`BlobPoolPlan`]. **Source.** EIP-4844 (networking), EIP-8070, EIP-8136; geth's fetch timeout of 5 s.
//! **Checked against** bytes by hand in `tests/it/blob_pool.rs`.

use super::offers::Offers;
use super::{ChainContext, Next, ROUTED};
use crate::chain::schedule::{Schedule, Varying};
use crate::chain::tree::BlockIx;
use crate::execution::host::ChainTimer;
use crate::net::message::CONTROL_BYTES;
use sim_model::chain::blob::{BlobPlan, COLUMNS};
use sim_model::consensus::beacon::BlobPoolPlan;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Empirical, Purpose, draw, uniform_below};
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::kernel::time::SimDuration;
use sim_model::net::message::MessageKind;
use std::sync::Arc;

/// Marks the messages of the blobpool.
pub(super) const TAG: u32 = 1 << 28;
/// The timeout of a request, and the maximum number of requests per node.
const TIMEOUT: SimDuration = SimDuration::from_secs(5);
const REQUESTS_MAX: u8 = 3;
/// A sampler waits for this many providers.
const PROVIDERS_SEEN: u8 = 2;
/// Transactions are forgotten this many slots after theirs.
const KEPT_SLOTS: u32 = 8;
/// A transaction's number has its index in the slot in this many bits, and the low bits of the slot above them.
const INDEX_BITS: u32 = 12;
/// Kinds of [`Schedule::choice`].
const PRIVATE: u64 = 18;
const SENDER: u64 = 19;
const TIME: u64 = 20;

/// Types of message.
const ANNOUNCEMENT: u32 = 0;
const REQUEST: u32 = 1;
const TRANSACTION: u32 = 2;
const CELL_REQUEST: u32 = 3;
const CELLS: u32 = 4;

/// A transaction at one node.
#[derive(Clone, Copy, Debug, Default)]
struct Fetch {
    has: bool,
    announcements: u8,
    requests: u8,
    /// The latest announcer that has not been asked.
    candidate: Option<NodeId>,
}

#[derive(Clone, Debug)]
struct Transaction {
    slot: u32,
    blobs: u32,
    nodes: Vec<Fetch>,
    /// By directed edge of the topology: the neighbour has announced it.
    heard: Vec<bool>,
}

/// The cells of an open block's public blobs.
#[derive(Clone, Debug, Default)]
struct Cells {
    holders: SortedSet<NodeId>,
    /// By node whose request is open: the size of the answer, bytes.
    asked: SortedMap<NodeId, u64>,
    /// Requests that wait until the peer has the cells: peer and asker.
    waiting: SortedSet<(NodeId, NodeId)>,
}

/// The blobs that parties which are not simulated submit for each block.
#[derive(Clone, Debug)]
pub(crate) struct OtherBlobs {
    /// Whether the counts come from the schedule's table.
    pub are_replayed: bool,
    /// The distribution of the count, in millionths.
    pub drawn: Option<Empirical>,
    pub fixed: u32,
    pub most: u32,
}

impl OtherBlobs {
    pub(super) fn in_slot(&self, schedule: &Schedule, slot: u32) -> u32 {
        let replayed = schedule.replayed(slot).and_then(|row| row.blobs).filter(|_| self.are_replayed);
        let drawn = |distribution: &Empirical| {
            (distribution.quantile(schedule.varying_ppm(Varying::Blobs, slot)) + 500_000) / 1_000_000
        };
        let blobs = replayed.map(u64::from).or_else(|| self.drawn.as_ref().map(drawn));
        blobs.unwrap_or(self.fixed.into()).min(self.most.into()) as u32
    }
}

/// The blobpools of a chain's nodes.
#[derive(Clone, Debug)]
pub(crate) struct BlobPool {
    plan: BlobPoolPlan,
    blobs: BlobPlan,
    others: OtherBlobs,
    /// The nodes at which transactions are submitted.
    senders: Vec<NodeId>,
    /// By number.
    transactions: SortedMap<u32, Transaction>,
    /// Every node has the transactions of earlier slots, or has no use for them.
    first_slot: u32,
    /// By slot: the public transactions that its block has left out.
    left_out: SortedMap<u32, Vec<u32>>,
    /// The builders, which fetch all blobs.
    builders: Vec<NodeId>,
    cells: SortedMap<BlockIx, Cells>,
}

impl BlobPool {
    /// Empty pools.
    pub fn new(
        plan: BlobPoolPlan,
        blobs: BlobPlan,
        others: OtherBlobs,
        senders: Vec<NodeId>,
        builders: Vec<NodeId>,
    ) -> Self {
        Self {
            plan,
            blobs,
            others,
            senders,
            builders,
            transactions: SortedMap::new(),
            first_slot: 0,
            left_out: SortedMap::new(),
            cells: SortedMap::new(),
        }
    }

    /// The number of these blobs that are submitted for a slot's block.
    pub(super) fn blobs_in(&self, schedule: &Schedule, slot: u32) -> u32 {
        self.others.in_slot(schedule, slot)
    }

    /// The public transactions of a slot: number and blobs.
    fn public<'a>(&'a self, schedule: &'a Schedule, slot: u32) -> impl Iterator<Item = (u32, u32)> + 'a {
        let (blobs, each) = (self.blobs_in(schedule, slot), self.plan.per_transaction.max(1));
        let is_public = move |index: &u32| {
            uniform_below(schedule.choice(PRIVATE, slot, *index), 1_000_000) >= self.plan.private_ppm
        };
        let indices = (0..blobs.div_ceil(each)).filter(is_public);
        indices.map(move |index| ((slot << INDEX_BITS | index) & ROUTED, each.min(blobs - index * each)))
    }

    /// The public transactions in a slot's block.
    fn included<'a>(&'a self, schedule: &'a Schedule, slot: u32) -> impl Iterator<Item = (u32, u32)> + 'a {
        let left_out = self.left_out.get(&slot);
        self.public(schedule, slot)
            .filter(move |(number, _)| left_out.is_none_or(|numbers| !numbers.contains(number)))
    }

    fn has(&self, node: NodeId, number: u32) -> bool {
        self.transactions.get(&number).is_some_and(|transaction| transaction.nodes[node.index()].has)
    }

    /// The block of a slot is published without the transactions that its builder lacks. Returns the number of their blobs.
    pub(super) fn leave_out(&mut self, schedule: &Schedule, slot: u32, builder: NodeId) -> u32 {
        let lacking = self.public(schedule, slot).filter(|(number, _)| !self.has(builder, *number));
        let (numbers, blobs): (Vec<u32>, Vec<u32>) = lacking.unzip();
        if !numbers.is_empty() {
            self.left_out.insert(slot, numbers);
        }
        blobs.into_iter().sum()
    }

    /// The blobs that were submitted for a slot, and those of them that its block has left out.
    pub(crate) fn submitted_and_left_out(&self, schedule: &Schedule, slot: u32) -> [u32; 2] {
        let is_left_out =
            |number: &u32| self.left_out.get(&slot).is_some_and(|numbers| numbers.contains(number));
        let left_out = self.public(schedule, slot).filter(|(number, _)| is_left_out(number));
        [self.blobs_in(schedule, slot), left_out.map(|(_, blobs)| blobs).sum()]
    }

    /// Blobs of a slot's block that its columns omit.
    pub(super) fn omitted(&self, schedule: &Schedule, slot: u32) -> u32 {
        if self.plan.cells { self.included(schedule, slot).map(|(_, blobs)| blobs).sum() } else { 0 }
    }

    /// Public blobs of a slot's block that a node's pool lacks.
    fn lacking(&self, schedule: &Schedule, slot: u32, node: NodeId) -> u32 {
        let lacking = self
            .included(schedule, slot)
            .filter(|(number, _)| slot >= self.first_slot && !self.has(node, *number));
        lacking.map(|(_, blobs)| blobs).sum()
    }

    /// Whether a node has the cells that a block's columns omit.
    pub(super) fn has_cells(&self, ix: BlockIx, node: NodeId) -> bool {
        self.cells.get(&ix).is_none_or(|cells| cells.holders.contains(&node))
    }

    /// The node publishes the blobs of a block. Returns how many of them its columns omit.
    pub(super) fn open(&mut self, cx: &ChainContext<'_>, ix: BlockIx) -> u32 {
        let omitted = self.omitted(cx.schedule, cx.ledger.id(ix).slot);
        if omitted > 0 {
            self.cells.entry(ix).or_default().holders.insert(cx.node);
        }
        omitted
    }

    pub(super) fn close(&mut self, ix: BlockIx) {
        self.cells.remove(&ix);
    }

    /// Forgets the transactions that are too old in `slot`. Those that blocks left out stay on record, because a block can arrive at any time.
    pub(super) fn forget_before(&mut self, slot: u32) {
        self.first_slot = slot.saturating_sub(KEPT_SLOTS);
        self.transactions.retain(|_, transaction| transaction.slot + KEPT_SLOTS >= slot);
    }

    /// Sets the timers at which the transactions of a slot are submitted. Its block is due `planned` after its start. If the slot
    /// `is_new`, overdue ones are submitted at once.
    pub(in crate::consensus) fn schedule(
        &self,
        cx: &mut ChainContext<'_>,
        slot: u32,
        planned: SimDuration,
        is_new: bool,
    ) {
        let (schedule, due) = (cx.schedule, cx.slot_start(slot) + planned);
        let [youngest, oldest] = self.plan.ages_ns.map(|ns| ns.min(cx.plan.slot_ns));
        for (number, _) in self.public(schedule, slot) {
            let spread_ns =
                uniform_below(schedule.choice(TIME, slot, number), oldest.saturating_sub(youngest).max(1));
            let at = due - SimDuration(youngest + spread_ns);
            let sender = self.senders_of(cx, slot, number).find(|node| !cx.fabric.is_down(*node));
            if let Some(sender) = sender.filter(|_| is_new || at >= cx.now.time) {
                cx.timer_at(sender, at, ChainTimer::BlobTransaction, number);
            }
        }
    }

    /// The nodes at which a transaction is submitted, each if those before it are down: the senders, and then all nodes.
    fn senders_of(
        &self,
        cx: &ChainContext<'_>,
        slot: u32,
        number: u32,
    ) -> impl Iterator<Item = NodeId> + use<'_> {
        let first = uniform_below(cx.schedule.choice(SENDER, slot, number), self.senders.len() as u64);
        let (before, after) = self.senders.split_at(first as usize);
        after.iter().chain(before).copied().chain(cx.core.nodes.ids())
    }

    /// A transaction is submitted at the node.
    pub(super) fn submit(&mut self, cx: &mut ChainContext<'_>, number: u32) {
        let find =
            |slot: u32| Some((slot, self.public(cx.schedule, slot).find(|(other, _)| *other == number)?.1));
        let Some((slot, blobs)) = find(cx.slot()).or_else(|| find(cx.slot() + 1)) else { return };
        let nodes = vec![Fetch::default(); cx.fabric.node_count() as usize];
        let heard = vec![false; 2 * cx.fabric.topology().edges() as usize];
        self.transactions.insert(number, Transaction { slot, blobs, nodes, heard });
        self.obtain(cx, number, true);
    }

    /// Whether a node fetches a transaction's whole blobs. Nodes that may include it always do.
    fn is_provider(&self, cx: &ChainContext<'_>, market: &Offers, node: NodeId, number: u32) -> bool {
        let random = draw(cx.fabric.seed(), Purpose::SUBNET, 1 << 62 | u64::from(node.0), number.into());
        uniform_below(random, 1_000_000) < self.plan.providers_ppm
            || market.columns_of(cx.fabric, node) * 2 >= COLUMNS
            || self.builders.contains(&node)
            || self
                .transactions
                .get(&number)
                .is_some_and(|transaction| cx.schedule.proposer(transaction.slot) == node)
    }

    /// A transaction, unless the node has executed the block that includes it, or a later one is its head.
    fn pending(&mut self, cx: &ChainContext<'_>, number: u32) -> Option<&mut Transaction> {
        let head = cx.core.nodes.head(cx.node);
        let slot = cx.ledger.id(head).slot + u32::from(cx.ledger.is_verified(head, cx.node));
        self.transactions.get_mut(&number).filter(|transaction| transaction.slot >= slot)
    }

    /// The node has fetched its part of a transaction. If it has the whole blobs, it announces them.
    fn obtain(&mut self, cx: &mut ChainContext<'_>, number: u32, is_whole: bool) {
        let Some(Transaction { nodes, heard, .. }) = self.pending(cx, number) else { return };
        if std::mem::replace(&mut nodes[cx.node.index()].has, true) || !is_whole {
            return;
        }
        let topology = Arc::clone(cx.fabric.topology());
        for edge in topology.edge_range(cx.node.0) {
            if heard[edge] {
                continue;
            }
            let peer = NodeId(topology.neighbours[edge]);
            let fetch = &mut nodes[peer.index()];
            // A peer that has requested the transaction only notes who else has it, which needs no event.
            let is_redundant = (fetch.has || fetch.requests > 0) && !cx.fabric.is_down(peer);
            match cx.fabric.redundancy().filter(|_| is_redundant) {
                Some(mut redundancy) => {
                    redundancy.count_control(cx.node, peer, 1);
                    heard[topology.reverse[edge] as usize] = true;
                    fetch.candidate = Some(cx.node);
                }
                None => send(cx, peer, ANNOUNCEMENT, number, CONTROL_BYTES),
            }
        }
    }

    /// The node asks the latest announcer for a transaction that it lacks: for the first time, or after a timeout.
    pub(super) fn request(&mut self, cx: &mut ChainContext<'_>, number: u32) {
        let Some(transaction) = self.pending(cx, number) else { return };
        let fetch = &mut transaction.nodes[cx.node.index()];
        if fetch.has || fetch.requests == REQUESTS_MAX {
            return;
        }
        fetch.requests += 1;
        if let Some(peer) = fetch.candidate.take() {
            send(cx, peer, REQUEST, number, CONTROL_BYTES);
        }
        cx.timer(TIMEOUT, ChainTimer::BlobRetry, number);
    }

    /// Handles a blobpool message that the node has fully received.
    pub(super) fn on_message(
        &mut self,
        cx: &mut ChainContext<'_>,
        market: &Offers,
        from: NodeId,
        content: u32,
    ) -> Option<Next> {
        let (node, number) = (cx.node, content & ROUTED);
        match (content & !TAG) >> ROUTED.trailing_ones() {
            ANNOUNCEMENT => {
                let transaction =
                    self.pending(cx, number).filter(|transaction| !transaction.nodes[node.index()].has)?;
                if let Some(edge) = cx.fabric.topology().edge(node.0, from.0) {
                    transaction.heard[edge as usize] = true;
                }
                let fetch = &mut transaction.nodes[node.index()];
                (fetch.announcements, fetch.candidate) = (fetch.announcements.saturating_add(1), Some(from));
                if fetch.requests == 0
                    && (fetch.announcements >= PROVIDERS_SEEN || self.is_provider(cx, market, node, number))
                {
                    self.request(cx, number);
                }
            }
            REQUEST => {
                let blobs = self.transactions.get(&number)?.blobs;
                let bytes = match self.is_provider(cx, market, from, number) {
                    true => self.blobs.sidecar_bytes(blobs),
                    false => self.blobs.sample_bytes(blobs, market.columns_of(cx.fabric, from) + 1),
                };
                send(cx, from, TRANSACTION, number, bytes);
            }
            TRANSACTION => {
                let is_whole = self.is_provider(cx, market, node, number);
                self.obtain(cx, number, is_whole);
            }
            CELL_REQUEST => {
                let cells = self.cells.get_mut(&BlockIx(number))?;
                cells.waiting.insert((node, from));
                cells.serve(cx, BlockIx(number));
            }
            _ => return self.on_cells(cx, BlockIx(number)),
        }
        None
    }

    /// The node has received a block and looks for its blobs. Returns whether its pool has all that the block's columns carry.
    pub(super) fn look_up(&mut self, cx: &mut ChainContext<'_>, market: &Offers, ix: BlockIx) -> bool {
        let (node, slot, block) = (cx.node, cx.ledger.id(ix).slot, cx.ledger.get(ix));
        // The sender of a block's last chunk may lack the block itself, and two such nodes would wait for each other.
        let whole = block.contents().filter(|item| cx.fabric.item(*item).parts <= 1);
        let peer = whole
            .and_then(|item| cx.fabric.sender(node, item))
            .filter(|peer| *peer != node)
            .unwrap_or(block.source());
        let blobs_of = |transactions: &mut dyn Iterator<Item = (u32, u32)>| {
            transactions.map(|(_, blobs)| blobs).sum::<u32>()
        };
        let private = self.blobs_in(cx.schedule, slot) - blobs_of(&mut self.public(cx.schedule, slot));
        let (public, lacking) =
            (blobs_of(&mut self.included(cx.schedule, slot)), self.lacking(cx.schedule, slot, node));
        match self.cells.get_mut(&ix) {
            Some(cells) if lacking > 0 && peer != node => {
                let columns = market.columns_of(cx.fabric, node).min(COLUMNS / 2);
                cells.asked.insert(node, BlobPlan::cell_bytes(lacking, columns));
                send(cx, peer, CELL_REQUEST, ix.0, CONTROL_BYTES);
            }
            Some(_) => cx.timer(market.fetching(cx, public), ChainTimer::Cells, ix.0),
            None => {}
        }
        if let Some(record) = cx.core.record(slot).filter(|_| private + public > 0) {
            *record.pool_lookups.get_or_insert(0) += 1;
            *record.pool_misses.get_or_insert(0) += u64::from(private + lacking > 0);
        }
        private == 0 && (lacking == 0 || self.plan.cells)
    }

    /// The node has the cells that a block's columns omit.
    pub(super) fn on_cells(&mut self, cx: &mut ChainContext<'_>, ix: BlockIx) -> Option<Next> {
        let cells = self.cells.get_mut(&ix)?;
        cells.holders.insert(cx.node);
        cells.serve(cx, ix);
        Some(Next::Blobs(ix))
    }
}

impl Cells {
    /// The node answers the requests for these cells, if it has them.
    fn serve(&mut self, cx: &mut ChainContext<'_>, ix: BlockIx) {
        if self.holders.contains(&cx.node) {
            for (_, to) in self.waiting.remove_range((cx.node, NodeId(0))..=(cx.node, NodeId(u32::MAX))) {
                if let Some(bytes) = self.asked.remove(&to) {
                    send(cx, to, CELLS, ix.0, bytes);
                }
            }
        }
    }
}

fn send(cx: &mut ChainContext<'_>, to: NodeId, kind: u32, number: u32, bytes: u64) {
    let content = TAG | kind << ROUTED.trailing_ones() | number;
    // A block's handle depends on the partitions, and its slot does not.
    let identity = if kind >= CELL_REQUEST { cx.ledger.id(BlockIx(number)).slot } else { number };
    let round = u64::from(identity) | u64::from(kind + 1) << 32;
    let kind = if matches!(kind, TRANSACTION | CELLS) { MessageKind::Blob } else { MessageKind::Control };
    cx.send(to, kind, bytes, content, round);
}
