//! How transactions get from the RPC nodes that took them to the proposers that may include them.
//!
//! **Captures.** `Gossip`: a bundle is an item like any other and reaches every node. `Leaders`: a bundle goes straight to the
//! proposers of the next slots that it can still reach (their schedule is public), on connections that gossip does not use.
//! Whenever the chain has moved on, an RPC node also sends the proposers that have come into view what it took earlier, is not in
//! a block on the branch of its head, and could still be included at that head's base fee (nonces in order), best payers first,
//! up to its share of the blocks from its head to that proposer's: at least two, and at most four that it has not seen. So a
//! proposer has the best of everything except the last moments, and what was only in a block that lost is sent again.
//!
//! **Leaves out.** Acknowledgements: what a proposer has already is sent to it again. Limits on resending: Agave retries every 2 s,
//! and Monad after five blocks and at most three times, so waits after a failed leader are too short here. Both forward at once, which
//! a short `workload.bundle` approaches, to two leaders of four slots each (Agave) or to three (Monad).
//!
//! **Source.** Direct forwarding to leaders is what Solana's and Monad's RPC nodes do; gossip of every
//! transaction to everybody is what Ethereum's do.

use crate::chain::mempool::TxIx;
use crate::kernel::ids::NodeId;
use crate::kernel::sorted::SortedMap;
use crate::net::fabric::Fabric;
use crate::net::items::Slot;
use std::collections::VecDeque;

/// Transactions sent together.
#[derive(Clone, Debug)]
enum Bundle {
    /// Gossiped: known where the item is. A forgotten item is one that everybody has.
    Item { slot: Slot, generation: u32 },
    /// Sent to proposers: known to those it has reached.
    Letter(Vec<TxIx>),
}

/// Bundles under way and what has reached whom.
#[derive(Clone, Debug, Default)]
pub struct Deliveries {
    bundles: VecDeque<Bundle>,
    /// The numbers of the first bundle and of the first letter that are not forgotten.
    first_bundle: u32,
    first_letter: u32,
    /// Some of them were gossiped.
    gossips: bool,
    /// (slot, bundle) of every letter sent.
    letters: VecDeque<(u32, u32)>,
    /// By slot: bundles that have reached its proposer.
    inboxes: SortedMap<u32, Vec<u32>>,
}

impl Deliveries {
    /// The number the next bundle will have.
    pub fn next(&self) -> u32 {
        self.first_bundle + self.bundles.len() as u32
    }

    /// Notes a gossiped bundle.
    pub fn gossiped(&mut self, slot: Slot, generation: u32) {
        self.gossips = true;
        self.bundles.push_back(Bundle::Item { slot, generation });
    }

    /// Notes a bundle for proposers.
    pub fn written(&mut self, transactions: Vec<TxIx>) -> u32 {
        self.bundles.push_back(Bundle::Letter(transactions));
        self.next() - 1
    }

    /// A bundle is sent to the proposer of a slot: the letter's number.
    pub fn post(&mut self, slot: u32, bundle: u32) -> u32 {
        self.letters.push_back((slot, bundle));
        self.first_letter + self.letters.len() as u32 - 1
    }

    /// A letter has arrived.
    pub fn arrived(&mut self, letter: u32) {
        if let Some(index) = letter.checked_sub(self.first_letter) {
            let (slot, bundle) = self.letters[index as usize];
            self.inboxes.entry(slot).or_default().push(bundle);
        }
    }

    /// Forgets the letters for slots before `slot`, and the gossiped bundles that everybody has.
    pub(super) fn forget_before(&mut self, slot: u32, fabric: &Fabric) {
        self.inboxes = self.inboxes.split_off(&slot);
        while self.letters.pop_front_if(|(own, _)| *own < slot).is_some() {
            self.first_letter += 1;
        }
        let posted = self.letters.front().map_or(u32::MAX, |(_, bundle)| *bundle);
        let is_old = |bundle: &mut Bundle| match *bundle {
            Bundle::Letter(_) => true,
            Bundle::Item { slot, generation } => !fabric.items().is_current(slot, generation),
        };
        while self.first_bundle < posted && self.bundles.pop_front_if(is_old).is_some() {
            self.first_bundle += 1;
        }
    }

    /// What the proposer of a slot can see: a test for a transaction and the bundle it first went out in.
    /// `count` is the number of transactions there are.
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
        let letters =
            inbox.iter().filter_map(|bundle| match &self.bundles[(bundle - self.first_bundle) as usize] {
                Bundle::Letter(transactions) => Some(transactions),
                Bundle::Item { .. } => None,
            });
        let oldest = letters.clone().flatten().min().map_or(count, |ix| ix.index());
        let mut received = vec![false; count - oldest];
        letters.flatten().for_each(|ix| received[ix.index() - oldest] = true);
        let (bundles, first, gossips) = (&self.bundles, self.first_bundle, self.gossips);
        move |ix, bundle| {
            let is_known = |bundle: u32| match bundle.checked_sub(first).map(|index| &bundles[index as usize])
            {
                None => true,
                Some(Bundle::Letter(_)) => false,
                Some(&Bundle::Item { slot, generation }) => {
                    !fabric.items().is_current(slot, generation) || fabric.has(proposer, slot)
                }
            };
            ix.index().checked_sub(oldest).is_some_and(|index| received[index])
                || gossips && is_known(bundle())
        }
    }
}
