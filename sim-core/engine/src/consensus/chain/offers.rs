//! Blobs and other parties' transactions on a chain: offered, fetched, included, paid for.
//!
//! **Captures.** The sender of a transaction announces its fees and contents to the proposers of coming slots, in [`OFFER_BYTES`]
//! per transaction. The proposer asks for the bodies of the best it could include, as in EIP-4844: blobs are announced and fetched,
//! never pushed. At the start of its slot it includes the offers with the highest tips whose bodies have arrived, that cover the
//! base fee and the price of blob gas, that no block on its branch holds, up to the blob limit and half the block's gas;
//! users get the rest. An account with several transactions in flight has them included in nonce order. Module `blobs` propagates the
//! block's blobs. Excess and price of blob gas follow the chain's own branch, exactly.
//!
//! **Leaves out.** Execution of these transactions (their gas counts); proposers that fetch for others.
//!
//! **Parameters.** [`BlobPlan`]. **Source.** EIP-4844 (networking: blob transactions are announced by hash, then
//! requested), EIP-7594. **Checked against** the bound, price and inclusion tests in `tests/it/rollup_fleet.rs`.

mod blobs;
pub(crate) mod verification;

use super::{ChainContext, Next};
use crate::chain::block::Body;
use crate::chain::offer::{Offer, OfferId};
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::{GENESIS, Ledger};
use crate::net::items::ItemHandle;
use crate::net::message::CONTROL_BYTES;
use crate::workload::DraftBlock;
use sim_model::chain::blob::BlobPlan;
use sim_model::chain::fee_market::Eip1559;
use sim_model::chain::fee_market::demand::BlockDemand;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::kernel::time::SimTime;
use sim_model::net::message::MessageKind;
use std::cmp::Reverse;
use verification::Verification;

/// An offer in an announcement or request, bytes: hash, size, type and fees.
pub const OFFER_BYTES: u64 = 56;

/// The prices of gas in one block of an L1.
#[derive(Clone, Copy, Debug, Default)]
pub struct L1Fees {
    /// The base fee per gas.
    pub base_fee_wei: u64,
    /// The base fee per blob gas.
    pub blob_fee_wei: u128,
}

/// Other parties' transactions in a block, and its price of blob gas.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IncludedOffers {
    /// The transactions, in order.
    pub offers: Vec<Offer>,
    /// Blobs.
    pub blobs: u32,
    /// Excess blob gas.
    pub excess: u64,
    /// Price of blob gas, wei.
    pub blob_fee_wei: u128,
    /// Offers whose bodies had arrived and that covered the prices.
    pub eligible: u32,
    /// Parts of the blobs on the network, with the generations of their slots.
    items: Vec<(ItemHandle, u32)>,
}

impl IncludedOffers {
    /// Gas of the transactions.
    pub fn gas(&self) -> u64 {
        self.offers.iter().map(|offer| offer.gas).sum()
    }

    /// Adds the transactions to a draft made for the gas they leave.
    pub(super) fn add_to(&self, draft: &mut DraftBlock, gas_limit: u64) {
        let header = &mut draft.block.header;
        header.gas_limit = gas_limit;
        header.gas_used += self.gas();
        draft.block.size_bytes += self.offers.iter().map(|offer| offer.bytes).sum::<u64>();
        draft.transactions += self.offers.len() as u32;
        if let Some(after) = &mut draft.after {
            after.used.gas_limit = gas_limit;
            after.used.gas += self.gas();
        }
    }
}

/// A block with others' transactions was executed by a node, or became final for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Notice {
    /// The node.
    pub node: NodeId,
    /// The block.
    pub block: BlockIx,
    /// Whether it is final.
    pub is_final: bool,
}

/// An offer as the proposer of a slot knows it.
#[derive(Clone, Copy, Debug)]
struct KnownOffer {
    offer: Offer,
    /// The sender's head when it offered: no block up to it holds the transaction.
    head: BlockIx,
    is_requested: bool,
    has_body: bool,
}

#[derive(Clone, Debug)]
enum Message {
    Announcement {
        slot: u32,
        head: BlockIx,
        offers: Vec<Offer>,
    },
    Request {
        slot: u32,
        offers: Vec<Offer>,
    },
    Body {
        slot: u32,
        id: OfferId,
    },
    /// A node lacks columns of a block.
    ColumnRequest {
        node: NodeId,
        block: BlockIx,
    },
    /// The answer with those columns.
    Columns {
        block: BlockIx,
    },
}

/// The room for offers in a block.
#[derive(Clone, Copy)]
pub(super) struct OfferRoom {
    pub gas_limit: u64,
    /// The blobs of parties that are not simulated.
    pub other_blobs: u32,
}

/// Offers, messages and contents of one chain.
#[derive(Clone, Debug)]
pub struct Offers {
    /// The blob rules.
    pub plan: BlobPlan,
    messages: Vec<Message>,
    /// By slot: the offers that its proposer knows.
    inboxes: SortedMap<u32, SortedMap<OfferId, KnownOffer>>,
    /// The slots whose offers have been chosen.
    chosen: SortedSet<u32>,
    contents: SortedMap<BlockIx, IncludedOffers>,
    notices: Vec<Notice>,
    /// Whether proposers build batches of their own, for which they wait as for users.
    pub(crate) has_based: bool,
    /// Whether blocks without offers cause notices too.
    pub(crate) notices_all: bool,
    /// The same for blocks that the fast confirmation rule has confirmed.
    confirmations: Vec<Notice>,
    /// When the blobs were complete at nodes that had the block and waited for them; of open blocks.
    awaited: SortedMap<(BlockIx, NodeId), SimTime>,
    /// By open block with blobs and by node: when they were complete. Only kept for slot records.
    complete: SortedMap<BlockIx, Vec<Option<SimTime>>>,
    /// Nodes that asked for a block's columns and have them.
    given: SortedSet<(BlockIx, NodeId)>,
    /// The first of the network's subnets that carry this chain's columns.
    first_subnet: u32,
    gas_market: Eip1559,
    block_demand: Option<BlockDemand>,
    /// The base fees that the workload gives its blocks in turn, wei. If there are any, they replace the market's.
    given_fees_wei: Vec<u64>,
    /// The work on columns; with `None` they cost no CPU time.
    pub(crate) verification: Option<Verification>,
    /// By node: whether its sightings of columns are recorded. Empty if nobody's are.
    pub(crate) observers: Vec<bool>,
}

impl Offers {
    /// A market without offers.
    pub fn new(plan: BlobPlan) -> Self {
        let (excess, blob_fee_wei) = (plan.initial_excess, plan.market.fee_wei(plan.initial_excess));
        let genesis = IncludedOffers { excess, blob_fee_wei, ..IncludedOffers::default() };
        Self {
            plan,
            messages: Vec::new(),
            inboxes: SortedMap::new(),
            chosen: SortedSet::new(),
            contents: SortedMap::from([(GENESIS, genesis)]),
            notices: Vec::new(),
            has_based: false,
            notices_all: false,
            confirmations: Vec::new(),
            awaited: SortedMap::new(),
            complete: SortedMap::new(),
            given: SortedSet::new(),
            first_subnet: 0,
            gas_market: Eip1559::MAINNET,
            block_demand: None,
            given_fees_wei: Vec::new(),
            verification: None,
            observers: Vec::new(),
        }
    }

    /// The same, where the network's subnets from `first` on carry the chain's columns.
    pub fn with_subnets_from(self, first: u32) -> Self {
        Self { first_subnet: first, ..self }
    }

    /// The same, where gas is priced with these parameters, unless the workload gives the base fees.
    pub(crate) fn with_gas_market(
        self,
        gas_market: Eip1559,
        block_demand: Option<BlockDemand>,
        given_fees_wei: Vec<u64>,
    ) -> Self {
        Self { gas_market, block_demand, given_fees_wei, ..self }
    }

    /// The base fee after a parent, unless it is that of Ethereum's parameters alone, by which empty blocks are priced.
    pub(super) fn custom_base_fee_wei(&self, ledger: &Ledger, parent: BlockIx) -> Option<u64> {
        (self.gas_market != Eip1559::MAINNET || self.block_demand.is_some())
            .then(|| self.next_prices(ledger, parent).base_fee_wei)
    }

    /// The offers and blobs in a block.
    pub fn contents(&self, ix: BlockIx) -> &IncludedOffers {
        &self.contents[&ix]
    }

    /// The nonce that an account's next transaction needs in a block on `parent`.
    fn next_nonce(&self, ledger: &Ledger, parent: BlockIx, account: (u32, u64)) -> u32 {
        let branch =
            std::iter::successors(Some(parent), |ix| (*ix != GENESIS).then(|| ledger.get(*ix).built_on));
        let included = branch.flat_map(|ix| self.contents[&ix].offers.iter().rev());
        included
            .filter_map(Offer::nonce)
            .find(|(sender, _)| *sender == account)
            .map_or(0, |(_, nonce)| nonce + 1)
    }

    /// The best offers that fit into a block on `parent`: by tip, then by identity. `offers` are ordered by identity.
    fn best(
        &self,
        ledger: &Ledger,
        parent: BlockIx,
        room: OfferRoom,
        offers: impl Iterator<Item = Offer>,
    ) -> (Vec<Offer>, u32) {
        let L1Fees { base_fee_wei, blob_fee_wei } = self.next_prices(ledger, parent);
        // By account: the next nonce, and the lowest tip before it, since no transaction overtakes an earlier one.
        let mut accounts = SortedMap::new();
        let priced = offers.filter_map(|offer| {
            let mut tip = offer.tip_at(base_fee_wei, blob_fee_wei)?;
            if let Some((account, nonce)) = offer.nonce() {
                let first = || (self.next_nonce(ledger, parent, account), u64::MAX);
                let (next, lowest_tip) = accounts.entry(account).or_insert_with(first);
                if nonce != *next {
                    return None;
                }
                tip = tip.min(*lowest_tip);
                (*next, *lowest_tip) = (nonce + 1, tip);
            }
            Some((Reverse(tip), offer.id, offer))
        });
        let mut priced: Vec<_> = priced.collect();
        let mut blocked = SortedSet::new();
        priced.cold_sort_by_key(|(tip, id, _)| (*tip, *id));
        let eligible = priced.len() as u32;
        let (mut blobs, mut gas) = (room.other_blobs, 0);
        let fits = |(_, _, offer): &(_, OfferId, Offer)| {
            let account = offer.nonce().map(|(account, _)| account);
            let fits = account.is_none_or(|account| !blocked.contains(&account))
                && blobs + offer.blobs <= self.plan.max_blobs()
                && u64::from(offer.blobs) <= self.plan.market.max_blobs_per_tx
                && gas + offer.gas <= room.gas_limit / 2;
            if fits {
                blobs += offer.blobs;
                gas += offer.gas;
            } else {
                blocked.extend(account);
            }
            fits
        };
        (priced.into_iter().filter(fits).map(|(_, _, offer)| offer).collect(), eligible)
    }

    fn next_excess(&self, ledger: &Ledger, parent: BlockIx) -> u64 {
        let before = self.contents(parent);
        self.plan.next_excess(before.excess, before.blobs, ledger.get(parent).block.header.base_fee_wei)
    }

    /// The fees of a block on `parent`.
    pub(super) fn next_prices(&self, ledger: &Ledger, parent: BlockIx) -> L1Fees {
        let (header, fees) = (&ledger.get(parent).block.header, &ledger.get(parent).fees);
        // Where gas limits count, the market meters more than is used.
        let gas = header.gas_used.max(fees.metered_gas + self.contents(parent).gas());
        let gas = self.block_demand.filter(|_| parent != GENESIS).map_or(gas, |demand| {
            demand.counted_gas(header.base_fee_wei, gas, header.gas_limit, fees.metered_gas > 0)
        });
        let base_fee_wei = match (&self.given_fees_wei[..], &ledger.get(parent).block.body) {
            ([], _) => self.gas_market.next_base_fee(header.base_fee_wei, gas, header.gas_limit),
            (given, Body::Recorded(number)) => given[(*number as usize + 1) % given.len()],
            (given, _) => given[0],
        };
        L1Fees { base_fee_wei, blob_fee_wei: self.plan.market.fee_wei(self.next_excess(ledger, parent)) }
    }

    /// The node offers transactions to the proposer of a slot. None of them is in a block up to `head`.
    pub(super) fn announce(
        &mut self,
        cx: &mut ChainContext<'_>,
        slot: u32,
        head: BlockIx,
        offers: Vec<Offer>,
    ) -> Option<Next> {
        let bytes = CONTROL_BYTES + OFFER_BYTES * offers.len() as u64;
        self.send(cx, cx.schedule.proposer(slot), Message::Announcement { slot, head, offers }, bytes)
    }

    /// Sends a message. One to the node itself is handled at once.
    fn send(&mut self, cx: &mut ChainContext<'_>, to: NodeId, message: Message, bytes: u64) -> Option<Next> {
        let in_slot = |slot: u32| cx.now.time.0 ^ u64::from(slot) << 20;
        let round = match &message {
            Message::Announcement { slot, .. } | Message::Request { slot, .. } => in_slot(*slot),
            Message::Body { id, .. } => id.1 << 20 ^ u64::from(id.2),
            Message::ColumnRequest { block, .. } | Message::Columns { block } => {
                in_slot(cx.ledger.id(*block).slot)
            }
        };
        let number = self.messages.len() as u32;
        self.messages.push(message);
        if to == cx.node {
            return self.on_message(cx, number);
        }
        cx.send(to, MessageKind::Blob, bytes, number, round);
        None
    }

    /// Handles a message about offers or columns that the node has fully received.
    pub(super) fn on_message(&mut self, cx: &mut ChainContext<'_>, number: u32) -> Option<Next> {
        let empty = Message::Body { slot: 0, id: (0, 0, 0) };
        match std::mem::replace(&mut self.messages[number as usize], empty) {
            // The block has been built.
            Message::Announcement { slot, .. } if cx.has_clock() && cx.slot_start(slot) <= cx.now.time => {
                None
            }
            Message::Announcement { slot, .. } if !cx.has_clock() && self.chosen.contains(&slot) => None,
            Message::Announcement { slot, head, offers } => {
                let inbox = self.inboxes.entry(slot).or_default();
                for offer in offers {
                    let has_body = offer.host == cx.node;
                    let known = inbox.entry(offer.id).or_insert(KnownOffer {
                        offer,
                        head,
                        is_requested: has_body,
                        has_body,
                    });
                    (known.offer, known.head) = (offer, head);
                }
                Some(Next::Offers { slot })
            }
            Message::Request { slot, offers } => {
                let to = cx.schedule.proposer(slot);
                for offer in offers {
                    let bytes = offer.bytes + self.plan.sidecar_bytes(offer.blobs);
                    self.send(cx, to, Message::Body { slot, id: offer.id }, bytes);
                }
                None
            }
            Message::Body { slot, id } => {
                self.inboxes.get_mut(&slot)?.get_mut(&id)?.has_body = true;
                None
            }
            Message::ColumnRequest { node, block } => self.send_columns(cx, node, block),
            Message::Columns { block } => self.on_columns(cx, block),
        }
    }

    /// The proposer of a slot asks for the bodies that it would include on `head` and does not have.
    pub(super) fn request(&mut self, cx: &mut ChainContext<'_>, slot: u32, head: BlockIx, room: OfferRoom) {
        let offers = self.inboxes[&slot].values().map(|known| known.offer);
        // Without a clock, several blocks may come between its head and its own, so it cannot tell which nonces it will need.
        let wanted =
            if cx.has_clock() { self.best(cx.ledger, head, room, offers).0 } else { offers.collect() };
        let inbox = self.inboxes.get_mut(&slot).expect("just read");
        let mut by_host: SortedMap<NodeId, Vec<Offer>> = SortedMap::new();
        for offer in wanted {
            if !std::mem::replace(&mut inbox.get_mut(&offer.id).expect("taken from it").is_requested, true) {
                by_host.entry(offer.host).or_default().push(offer);
            }
        }
        for (holder, offers) in by_host {
            let bytes = CONTROL_BYTES + OFFER_BYTES * offers.len() as u64;
            self.send(cx, holder, Message::Request { slot, offers }, bytes);
        }
    }

    /// Chooses the offers of a slot's block on the state after `parent`.
    pub(super) fn choose(
        &mut self,
        ledger: &Ledger,
        slot: u32,
        parent: BlockIx,
        room: OfferRoom,
    ) -> IncludedOffers {
        let inbox = self.inboxes.remove(&slot).unwrap_or_default();
        self.chosen.insert(slot);
        let is_new = |known: &&KnownOffer| {
            let before = std::iter::successors(Some(parent), |ix| Some(ledger.get(*ix).built_on));
            let mut above = before.take_while(|ix| !ledger.leads_to(*ix, known.head));
            !above.any(|ix| self.contents[&ix].offers.iter().any(|offer| offer.id == known.offer.id))
        };
        let available = inbox.values().filter(|known| known.has_body).filter(is_new).map(|known| known.offer);
        let (offers, eligible) = self.best(ledger, parent, room, available);
        let blobs = room.other_blobs + offers.iter().map(|offer| offer.blobs).sum::<u32>();
        let excess = self.next_excess(ledger, parent);
        IncludedOffers {
            offers,
            blobs,
            excess,
            blob_fee_wei: self.plan.market.fee_wei(excess),
            eligible,
            items: Vec::new(),
        }
    }

    /// Stores the contents of a block that has got its handle.
    pub(super) fn keep(&mut self, ix: BlockIx, contents: IncludedOffers) {
        self.contents.insert(ix, contents);
    }

    /// A block that is about to be published has fewer blobs than were planned for it.
    pub(super) fn leave_out(&mut self, ix: BlockIx, blobs: u32) {
        self.contents.entry(ix).and_modify(|contents| contents.blobs -= blobs);
    }

    /// Records a node's progress on a block, for the senders of its transactions.
    fn notice(&mut self, node: NodeId, block: BlockIx, is_final: bool) {
        if self.contents.get(&block).is_some_and(|contents| self.notices_all || !contents.offers.is_empty()) {
            self.notices.push(Notice { node, block, is_final });
        }
    }

    /// A node has executed a block. With `may_lag`, its transactions may have become final before.
    pub(super) fn on_executed(&mut self, ledger: &Ledger, node: NodeId, block: BlockIx, may_lag: bool) {
        self.notice(node, block, false);
        let is_final = |ix: BlockIx| ledger.view(ix, node).final_ns > 0;
        let is_settled = || match ledger.get(block).payload {
            None => is_final(block),
            Some(_) => ledger
                .tree
                .children(block)
                .any(|child| ledger.get(child).built_on == block && is_final(child)),
        };
        if may_lag && is_settled() {
            self.notice(node, block, true);
        }
    }

    /// A block is final for a node. Its transactions count when the node has executed it, too, and, where payloads follow
    /// their blocks, when a final block builds on it.
    pub(super) fn on_final(&mut self, ledger: &Ledger, node: NodeId, block: BlockIx, may_lag: bool) {
        let is_whole = ledger.get(block).payload.is_none();
        let counts = if is_whole { block } else { ledger.get(block).built_on };
        let is_newly_final = is_whole || ledger.tree.parent(block) == Some(counts);
        if is_newly_final && (!may_lag || ledger.is_verified(counts, node)) {
            self.notice(node, counts, true);
        }
    }

    /// A block is confirmed for a node. Where payloads follow their blocks, that holds for the one that it builds on.
    pub(in crate::consensus) fn on_confirmed(&mut self, ledger: &Ledger, node: NodeId, ix: BlockIx) {
        let block = if ledger.get(ix).payload.is_none() { ix } else { ledger.get(ix).built_on };
        if self.contents.get(&block).is_some_and(|contents| self.notices_all || !contents.offers.is_empty()) {
            self.confirmations.push(Notice { node, block, is_final: false });
        }
    }

    pub(crate) fn has_news(&self) -> bool {
        !self.notices.is_empty() || !self.confirmations.is_empty()
    }

    pub(crate) fn take_confirmations(&mut self) -> Vec<Notice> {
        std::mem::take(&mut self.confirmations)
    }

    pub(super) fn take_notices(&mut self) -> Vec<Notice> {
        std::mem::take(&mut self.notices)
    }
}
