//! How a block's blobs get to those who need them.
//!
//! **Captures.** The proposer publishes them beside its block: whole blobs to everybody, or columns, each to its subnet
//! ([`Custody`](crate::chain::blob::Custody)). A node executes a block only when it has the columns it keeps; one that keeps all is
//! content with half of them, from which the rest can be worked out. Blobs of transactions that everybody could see are in every node's own
//! transaction pool before the block comes: a node that receives the block fetches them there and publishes the columns it
//! keeps, as if it were the proposer.
//!
//! Where nodes are down, a subnet may leave a member without its columns: it asks a peer for them when the next block
//! comes.
//!
//! **Leaves out.** The work of extending blobs and of checking proofs; columns that are worked out are not passed on; a pool that has some
//! of a block's blobs but not all counts as one that has none, as `engine_getBlobsV2` has it. A node that was down takes the
//! blobs it missed as given. In the decomposition of time, waiting for blobs is a protocol wait: which wires it went to is
//! not told.
//!
//! **Parameters.** [`BlobPlan`](crate::chain::blob::BlobPlan). **Source.** EIP-7594; Ethereum's consensus specification (Fulu, p2p
//! interface: "Distributed blob publishing").
//!
//! **Checked against.** Gaps between columns and copies in vain on mainnet: `validation --only reality`.

use super::offers::Letter;
use super::{Chain, blob_pool};
use crate::chain::blob::COLUMNS;
use crate::chain::tree::BlockIx;
use crate::consensus::slot_record::percentiles;
use crate::consensus::{Host, timers};
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::kernel::ids::NodeId;
use crate::kernel::random::{Purpose, draw, uniform_below};
use crate::net::fabric::Fabric;
use crate::net::items::Slot;
use crate::net::message::{CONTROL_BYTES, MessageKind};

impl Chain {
    /// The blobs of a block go out beside it.
    pub(super) fn publish_blobs<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        let Some(market) = &mut self.offers else { return };
        let mut blobs = market.contents(ix).blobs;
        if self.slot_records.is_some() && blobs > 0 {
            market.complete_ns.entry(ix).or_insert_with(|| vec![0; self.nodes.len()])[node.index()] =
                now.time.0;
        }
        if let Some(pool) = &mut self.blob_pool
            && let omitted @ 1.. = pool.omitted(&self.schedule, self.ledger.id(ix).slot)
        {
            pool.open(ix, node);
            blobs -= omitted;
        }
        if blobs == 0 {
            return;
        }
        let (count, bytes) = market.plan.messages(blobs);
        let first_subnet = market.is_sampled().then_some(market.first_subnet);
        let mut items = Vec::new();
        for part in 0..count {
            let sequence = self.next_item(node);
            let kind = MessageKind::Blob;
            let item = host.fabric.create_item(now, node, sequence, kind, self.chain, ix.0, bytes, false);
            if let Some(first) = first_subnet {
                host.fabric.confine(item, first + part);
            }
            items.push((item, host.fabric.item(item).generation));
        }
        let market = self.offers.as_mut().expect("looked at above");
        market.contents.get_mut(&ix).expect("kept when it was built").items.clone_from(&items);
        // No subnet always comes first.
        let turn = draw(host.fabric.seed(), Purpose::SUBNET, u64::from(node.0), now.time.0);
        let turn = uniform_below(turn, items.len() as u64);
        items.rotate_left(turn as usize);
        for (item, _) in items {
            host.publish(now, node, item);
        }
    }

    /// A node has received a block: its blobs may be in the node's own pool.
    pub(super) fn look_into_pool<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        let has_pooled = blob_pool::look_up(self, host, now, node, ix);
        let Some(market) = self.offers.as_ref().filter(|_| has_pooled) else { return };
        let (id, contents) = (self.ledger.id(ix), market.contents(ix));
        let omitted = self.blob_pool.as_ref().map_or(0, |pool| pool.omitted(&self.schedule, id.slot));
        let blobs = contents.blobs - omitted;
        // What the blobpool simulates is not left to chance.
        let is_certain = self.blob_pool.is_some() && contents.offers.iter().all(|offer| offer.blobs == 0);
        let chance = draw(host.fabric.seed(), Purpose::CONTENT, u64::from(id.slot), u64::from(id.proposer));
        if blobs > 0 && (is_certain || uniform_below(chance, 1_000_000) < market.plan.custody.pooled_ppm) {
            let fetch_ns = market.plan.custody.fetch_ns * u64::from(blobs);
            host.task_timer(now, fetch_ns, node, timers::POOL, (self.chain, ix.0));
        }
    }

    /// A node has fetched a block's blobs from its own pool.
    pub fn on_pool<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        let Some(market) = &self.offers else { return };
        let mut mine = Vec::new();
        for (part, (item, generation)) in market.contents(ix).items.iter().enumerate() {
            if host.fabric.items().is_current(*item, *generation) && market.keeps(host.fabric, node, part) {
                mine.push(*item);
            }
        }
        mine.retain(|item| host.fabric.work_out(now, node, *item));
        let turn = draw(host.fabric.seed(), Purpose::SUBNET, u64::from(node.0), now.time.0);
        let turn = uniform_below(turn, mine.len().max(1) as u64);
        mine.rotate_left(turn as usize);
        for item in mine {
            host.publish(now, node, item);
        }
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
        let is_awaited = |market: &super::offers::Offers| {
            market.complete_ns.get(&ix).is_some_and(|all| all[node.index()] == 0)
        };
        if self.offers.as_deref().is_some_and(is_awaited)
            && self.has_blobs(host.fabric, node, ix)
            && let Some(all) = self.offers.as_mut().and_then(|market| market.complete_ns.get_mut(&ix))
        {
            all[node.index()] = now.time.0;
        }
        if self.payloads.is_some() {
            return self.execute_payloads(host, now, node);
        }
        let Some(place) = self.nodes[node.index()].waiting.iter().position(|w| *w == ix) else { return };
        if !self.has_blobs(host.fabric, node, ix) {
            return;
        }
        if let Some(market) = &mut self.offers {
            market.awaited.entry((ix, node)).or_insert(now.time.0);
        }
        let parent = self.ledger.tree.parent(ix).expect("a proposed block has a parent");
        if self.is_ready(parent, node) && self.has_epoch_of(ix, node) {
            self.nodes[node.index()].waiting.remove(place);
            self.take(host, now, node, ix);
        }
    }

    /// A node that has received `ix` may still lack columns of blocks before it, where peers of its subnets are down: it
    /// asks the one that `ix` came from.
    pub(super) fn ask_for_columns<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        ix: BlockIx,
    ) {
        let Some(item) = self.ledger.get(ix).item.filter(|_| self.offers.is_some()) else { return };
        let Some(from) = host.fabric.sender(node, item) else { return };
        let slot = self.ledger.id(ix).slot;
        let lacks = |w: &BlockIx| self.ledger.id(*w).slot < slot && !self.has_blobs(host.fabric, node, *w);
        let lacking: Vec<BlockIx> = self.nodes[node.index()].waiting.iter().copied().filter(lacks).collect();
        for block in lacking {
            self.write(host, now, (node, from), Letter::Lack { node, block }, CONTROL_BYTES);
        }
    }

    /// A peer lacks columns of a block: who has accepted it sends as many as a node keeps.
    pub(super) fn send_columns<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        (node, to): (NodeId, NodeId),
        block: BlockIx,
    ) {
        let Some(market) = self.offers.as_ref().filter(|_| self.ledger.is_accepted(block, node)) else {
            return;
        };
        let (parts, bytes) = market.plan.messages(market.contents(block).blobs);
        let kept = if market.is_sampled() { market.plan.subnets_a_node() } else { parts };
        self.write(host, now, (node, to), Letter::Columns { block }, u64::from(kept) * bytes);
    }

    /// Columns that a node asked for are there.
    pub(super) fn on_columns<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        block: BlockIx,
    ) {
        if self.nodes[node.index()].waiting.contains(&block)
            && let Some(market) = &mut self.offers
        {
            market.given.insert((block, node));
            self.on_blobs(host, now, node, block);
        }
    }

    /// When the blobs of an open block were complete at a node that waited for them, ns.
    pub fn blobs_awaited_until(&self, ix: BlockIx, node: NodeId) -> Option<u64> {
        self.offers.as_ref()?.awaited.get(&(ix, node)).copied()
    }

    /// When all that must come beside an open block was complete at a node that waited for it, ns.
    pub fn parts_awaited_until(&self, ix: BlockIx, node: NodeId) -> Option<u64> {
        let proofs_ns = self.proofs.as_ref().and_then(|own| own.waited_until_ns(ix, node));
        self.blobs_awaited_until(ix, node).max(self.access_list_awaited_until(ix, node)).max(proofs_ns)
    }

    /// Nothing more happens to a block: the arrival of what came beside it is summarised and forgotten.
    pub(super) fn forget_waits(&mut self, ix: BlockIx) {
        self.forget_access_list(ix);
        self.publication.forget(ix);
        self.blob_pool.iter_mut().for_each(|pool| pool.close(ix));
        let (slot, start_ns) = (self.ledger.id(ix).slot, self.ledger.get(ix).block.header.slot_start_ns);
        let columns_ns =
            self.offers.as_mut().and_then(|market| market.complete_ns.remove(&ix)).unwrap_or_default();
        if let Some(record) = self.slot_record(slot) {
            record.columns_ns = percentiles(&columns_ns, start_ns, [500, 950]);
        }
        if let Some(market) = &mut self.offers {
            let later = market.awaited.split_off(&(ix, NodeId(0)));
            let after = (ix, NodeId(u32::MAX));
            market.awaited.extend(later.into_iter().filter(|(key, _)| *key > after));
            market.given.retain(|(block, _)| *block != ix);
        }
    }

    /// Whether a node has what it needs of a block's blobs, if there are any.
    pub(super) fn has_blobs(&self, fabric: &Fabric, node: NodeId, ix: BlockIx) -> bool {
        let Some(market) = &self.offers else { return true };
        // None, or not published yet: then the block is not out either.
        let parts = &market.contents(ix).items;
        // An item that was forgotten is one that all who keep it have.
        let here = |(item, generation): &(Slot, u32)| {
            !fabric.items().is_current(*item, *generation) || fabric.has(node, *item)
        };
        let (mut kept, mut there) = (0, 0);
        for (number, part) in parts.iter().enumerate() {
            if market.keeps(fabric, node, number) {
                kept += 1;
                there += usize::from(here(part));
            }
        }
        let is_enough = there == kept || market.is_sampled() && kept == parts.len() && there * 2 >= kept;
        let is_enough = is_enough && self.blob_pool.as_ref().is_none_or(|pool| pool.has_cells(ix, node));
        is_enough || self.is_fetched(ix, node) || fabric.was_down(node) || market.given.contains(&(ix, node))
    }
}

impl super::offers::Offers {
    /// Nodes keep columns and not whole blobs.
    fn is_sampled(&self) -> bool {
        matches!(self.plan.sampling, crate::chain::blob::Sampling::Columns(_))
    }

    /// The number of columns in a node's custody.
    pub(super) fn columns_of(&self, fabric: &Fabric, node: NodeId) -> u64 {
        let subnets = self.plan.custody.subnets.max(1) as usize;
        COLUMNS * (0..subnets).filter(|part| self.keeps(fabric, node, *part)).count() as u64 / subnets as u64
    }

    /// A node has custody of a part of each block's blobs.
    fn keeps(&self, fabric: &Fabric, node: NodeId, part: usize) -> bool {
        let subnets = fabric.subnets().filter(|_| self.is_sampled());
        subnets.is_none_or(|subnets| subnets.has(node.0, self.first_subnet + part as u32))
    }
}
