//! How transactions get from the RPC nodes that received them to the proposers that may include them.
//!
//! **Captures.** `Gossip`: a bundle is an item like any other and reaches every node. `Leaders`: a bundle goes straight to the
//! proposers of the next slots that it can still reach (their schedule is public), on connections that gossip does not use.
//! Whenever the chain advances, an RPC node also sends the new upcoming proposers its earlier transactions that are not in a block on the branch of
//! its head and could still be included at that head's base fee (nonces in order), highest tips first, up to its share of the blocks from its head
//! to that proposer's: at least two, and at most four that it has not seen. So a proposer has the best transactions except the very latest, and
//! those that were only in a stale block are sent again.
//!
//! **Leaves out.** Acknowledgements: what a proposer has already is sent to it again. Limits on resending: Agave retries every 2 s,
//! and Monad after five blocks and at most three times, so waits after a failed leader are too short here. Both forward at once, which
//! a short `workload.bundle` approaches, to two leaders of four slots each (Agave) or to three (Monad).
//!
//! **Source.** Direct forwarding to leaders is what Solana's and Monad's RPC nodes do; gossip of every
//! transaction to everybody is what Ethereum's do.

use crate::chain::mempool::TxIx;
use crate::net::fabric::Fabric;
use crate::net::items::ItemHandle;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use std::collections::VecDeque;

/// Transactions sent together.
#[derive(Clone, Debug)]
enum Bundle {
    /// Gossiped: known to the nodes that have the item. A freed item has reached every node.
    Item { item: ItemHandle, generation: u32 },
    /// Sent to proposers: known to those it has reached.
    Direct(Vec<TxIx>),
}

/// Bundles in flight, and the nodes that they have reached.
#[derive(Clone, Debug, Default)]
pub struct Deliveries {
    bundles: VecDeque<Bundle>,
    /// The numbers of the first bundle and of the first message that are still kept.
    first_bundle: u32,
    first_message: u32,
    /// Whether any bundle was gossiped.
    gossips: bool,
    /// (slot, bundle) of every message sent.
    messages: VecDeque<(u32, u32)>,
    /// By slot: bundles that have reached its proposer.
    inboxes: SortedMap<u32, Vec<u32>>,
}

impl Deliveries {
    /// The number the next bundle will have.
    pub fn next(&self) -> u32 {
        self.first_bundle + self.bundles.len() as u32
    }

    /// Records a gossiped bundle.
    pub fn gossiped(&mut self, item: ItemHandle, generation: u32) {
        self.gossips = true;
        self.bundles.push_back(Bundle::Item { item, generation });
    }

    /// Records a bundle for proposers.
    pub fn written(&mut self, transactions: Vec<TxIx>) -> u32 {
        self.bundles.push_back(Bundle::Direct(transactions));
        self.next() - 1
    }

    /// Records that a bundle is sent to the proposer of a slot. Returns the message's number.
    pub fn post(&mut self, slot: u32, bundle: u32) -> u32 {
        self.messages.push_back((slot, bundle));
        self.first_message + self.messages.len() as u32 - 1
    }

    /// Records the arrival of a message.
    pub fn arrived(&mut self, message: u32) {
        if let Some(index) = message.checked_sub(self.first_message) {
            let (slot, bundle) = self.messages[index as usize];
            self.inboxes.entry(slot).or_default().push(bundle);
        }
    }

    /// Drops the messages for slots before `slot`, and the gossiped bundles that every node has.
    pub(super) fn forget_before(&mut self, slot: u32, fabric: &Fabric) {
        self.inboxes = self.inboxes.split_off(&slot);
        while self.messages.pop_front_if(|(sent_slot, _)| *sent_slot < slot).is_some() {
            self.first_message += 1;
        }
        let posted = self.messages.front().map_or(u32::MAX, |(_, bundle)| *bundle);
        let is_old = |bundle: &mut Bundle| match *bundle {
            Bundle::Direct(_) => true,
            Bundle::Item { item, generation } => !fabric.items().is_current(item, generation),
        };
        while self.first_bundle < posted && self.bundles.pop_front_if(is_old).is_some() {
            self.first_bundle += 1;
        }
    }

    /// Returns a predicate for whether the proposer of a slot has a transaction, given the bundle that first carried it. `count` is the total
    /// number of transactions.
    pub fn open<'a>(
        &'a mut self,
        slot: u32,
        proposer: NodeId,
        count: usize,
        fabric: &'a Fabric,
    ) -> impl Fn(TxIx, u32) -> bool + 'a {
        let received = self.open_for(slot, proposer, count, fabric);
        move |ix, bundle| received(ix, &|| bundle)
    }

    /// As [`Deliveries::open`]; the bundle is only looked up where it matters.
    pub(super) fn open_for<'a>(
        &'a mut self,
        slot: u32,
        proposer: NodeId,
        count: usize,
        fabric: &'a Fabric,
    ) -> impl Fn(TxIx, &dyn Fn() -> u32) -> bool + 'a {
        // The inboxes of earlier slots stay: in another partition, their proposers may not have run yet.
        let inbox = self.inboxes.remove(&slot).unwrap_or_default();
        let messages =
            inbox.iter().filter_map(|bundle| match &self.bundles[(bundle - self.first_bundle) as usize] {
                Bundle::Direct(transactions) => Some(transactions),
                Bundle::Item { .. } => None,
            });
        let oldest = messages.clone().flatten().min().map_or(count, |ix| ix.index());
        let mut received = vec![false; count - oldest];
        messages.flatten().for_each(|ix| received[ix.index() - oldest] = true);
        let (bundles, first, gossips) = (&self.bundles, self.first_bundle, self.gossips);
        move |ix, bundle| {
            let is_known = |bundle: u32| match bundle.checked_sub(first).map(|index| &bundles[index as usize])
            {
                None => true,
                Some(Bundle::Direct(_)) => false,
                Some(&Bundle::Item { item, generation }) => {
                    !fabric.items().is_current(item, generation) || fabric.has(proposer, item)
                }
            };
            ix.index().checked_sub(oldest).is_some_and(|index| received[index])
                || gossips && is_known(bundle())
        }
    }
}
