//! Rollups' view of the chain that they post to, whatever its protocol.

use super::Host;
use super::chain::offers::{L1Fees, Offers};
use super::chain::{Chain, ChainOutlook};
use super::ledger::Ledger;
use crate::chain::offer::Offer;
use crate::chain::tree::BlockIx;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::net::fabric::Fabric;
use sim_model::kernel::ids::NodeId;

/// A chain that takes the transactions of rollups.
pub trait L1View {
    /// Its blocks, and when each node executed and finalised them.
    fn ledger(&self) -> &Ledger;

    /// Other parties' transactions in its blocks, and the price of blob gas; `None` where it takes none.
    fn market(&self) -> Option<&Offers>;

    /// The block that a node would build on.
    fn head(&mut self, node: NodeId) -> BlockIx;

    /// The slot a moment lies in.
    fn slot_at(&self, now: Moment) -> u32;

    /// The first slot whose proposer can still fetch this many bytes from a node, if that takes `margin_percent` of the expected
    /// time. `None` if slots follow the clock.
    fn reachable_slot(
        &self,
        fabric: &Fabric,
        now: Moment,
        node: NodeId,
        bytes: u64,
        margin_percent: u64,
    ) -> Option<u32> {
        let _ = (fabric, now, node, bytes, margin_percent);
        None
    }

    /// Where slots follow no clock: a node's expected time until a slot's contents are chosen, ns. `None` if it is past.
    fn time_until_ns(&self, fabric: &Fabric, now: Moment, node: NodeId, slot: u32) -> Option<u64> {
        let _ = (fabric, now, node, slot);
        None
    }

    /// What gas and blob gas would cost in a block on `parent`, wei.
    fn next_prices(&self, parent: BlockIx) -> Option<L1Fees>;

    /// A node offers transactions to the proposer of a slot.
    fn announce<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        slot: u32,
        offers: Vec<Offer>,
    );
}

impl L1View for Chain {
    fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    fn market(&self) -> Option<&Offers> {
        self.offers.as_deref()
    }

    fn head(&mut self, node: NodeId) -> BlockIx {
        Self::head(self, node)
    }

    fn slot_at(&self, now: Moment) -> u32 {
        Self::slot_at(self, now)
    }

    fn reachable_slot(
        &self,
        fabric: &Fabric,
        now: Moment,
        node: NodeId,
        bytes: u64,
        margin_percent: u64,
    ) -> Option<u32> {
        ChainOutlook(self).reachable_slot(fabric, now.time.0, node, bytes, margin_percent)
    }

    fn time_until_ns(&self, fabric: &Fabric, now: Moment, node: NodeId, slot: u32) -> Option<u64> {
        ChainOutlook(self).time_until_ns(fabric, now.time.0, node, slot)
    }

    fn next_prices(&self, parent: BlockIx) -> Option<L1Fees> {
        Self::next_prices(self, parent)
    }

    fn announce<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        slot: u32,
        offers: Vec<Offer>,
    ) {
        Self::announce(self, host, now, node, slot, offers);
    }
}

/// The latest block that a node has executed on the branch of its head. What other nodes have executed is unknown to it.
pub(crate) fn executed_head(l1: &mut impl L1View, node: NodeId) -> BlockIx {
    let mut block = l1.head(node);
    while block != BlockIx::GENESIS && !l1.ledger().is_verified(block, node) {
        block = l1.ledger().get(block).built_on;
    }
    block
}
