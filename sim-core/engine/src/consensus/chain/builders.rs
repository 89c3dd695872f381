//! The builder and the publisher of a proposer's block. The messages between these machines are in [`super::publication`].

use crate::chain::schedule::{Schedule, Varying};
use crate::net::fabric::Fabric;
use sim_model::consensus::building::BuildersPlan;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::time::SimDuration;

/// The party that publishes a builder's block.
#[derive(Clone, Debug, Default)]
pub(super) enum Publisher {
    /// Under ePBS.
    #[default]
    Builder,
    /// Relays, which refuse signatures after the cutoff.
    Relays(Vec<NodeId>, Option<SimDuration>),
    /// The proposer, which may execute a bid before it signs.
    Proposer { executes: bool },
}

/// The builders of a chain. The default has none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Builders {
    nodes: Vec<NodeId>,
    /// The share of the slots for which a builder is drawn, parts per million.
    share_ppm: u64,
    /// The share of the users whose transactions local blocks lack, parts per million.
    pub(super) private_ppm: u64,
    pub(super) publisher: Publisher,
}

impl Builders {
    pub(super) fn new(plan: &BuildersPlan, [nodes, relays]: [Vec<NodeId>; 2], has_payloads: bool) -> Self {
        let publisher = if has_payloads {
            Publisher::Builder
        } else if relays.is_empty() {
            Publisher::Proposer { executes: plan.is_executed }
        } else {
            Publisher::Relays(relays, plan.cutoff_ns.map(SimDuration))
        };
        Self { nodes, share_ppm: plan.share_ppm, private_ppm: plan.hidden_ppm(), publisher }
    }

    /// Whether they send their blocks directly to the proposer.
    pub(super) fn are_bidding(&self) -> bool {
        matches!(self.publisher, Publisher::Proposer { .. })
    }

    /// Whether the proposer executes their bids before it signs.
    pub(super) fn are_executed(&self) -> bool {
        matches!(self.publisher, Publisher::Proposer { executes: true })
    }

    /// The builders and the relays.
    pub fn machines(&self) -> [&[NodeId]; 2] {
        let relays: &[NodeId] = if let Publisher::Relays(nodes, _) = &self.publisher { nodes } else { &[] };
        [&self.nodes, relays]
    }

    /// Whether the proposer of a slot wants a builder. As in BSC, only the one whose turn it is gets bids.
    pub(super) fn are_wanted(&self, schedule: &Schedule, slot: u32, proposer: NodeId) -> bool {
        let is_drawn = || {
            let replayed = schedule.replayed(slot).and_then(|row| row.is_relayed);
            replayed.unwrap_or_else(|| schedule.varying_ppm(Varying::Relayed, slot) < self.share_ppm)
        };
        !self.nodes.is_empty() && is_drawn() && (!self.are_bidding() || proposer == schedule.proposer(slot))
    }

    /// The builder and the publisher of a slot's block, if there are any that the proposer can reach.
    ///
    /// A bid competes only if it reaches the proposer within the slot (bsc, `BidBetterBefore`), so the nearest builders have the most time
    /// and are taken to win, however slow they are. A proposer that is itself nearer than any other builds its own block. Behind relays and under ePBS, every builder has time.
    pub(super) fn choose(
        &self,
        fabric: &Fabric,
        schedule: &Schedule,
        slot: u32,
        proposer: NodeId,
        is_available: &dyn Fn(NodeId) -> bool,
    ) -> Option<[NodeId; 2]> {
        let available =
            |nodes: &[NodeId]| Vec::from_iter(nodes.iter().copied().filter(|node| is_available(*node)));
        // The proposer asks all, so one of those that answer has the best bid.
        let drawn = |what: Varying, nodes: Vec<NodeId>| match nodes.len() {
            0 | 1 => nodes.first().copied(),
            count => Some(nodes[schedule.varying(what, slot, count as u64) as usize]),
        };
        let mut builders = available(&self.nodes);
        if self.are_bidding() {
            let round_trip_ns = |builder: &NodeId| fabric.round_trip_ns(*builder, proposer);
            let nearest_ns = builders.iter().map(round_trip_ns).min()?;
            builders.retain(|builder| *builder != proposer && round_trip_ns(builder) == nearest_ns);
        }
        let builder = drawn(Varying::Builder, builders)?;
        let publisher = match &self.publisher {
            Publisher::Builder => builder,
            Publisher::Relays(nodes, _) => drawn(Varying::Relay, available(nodes))?,
            Publisher::Proposer { .. } => proposer,
        };
        Some([builder, publisher])
    }
}
