//! The builder and the publisher of a proposer's block. `chain.relays`, `chain.bids` and the builders of payloads are all
//! described by one [`Builders`]. The messages between these machines are in [`super::publication`].

use crate::chain::schedule::{Schedule, Varying};
use sim_model::consensus::beacon::RelaysPlan;
use sim_model::consensus::building::BidsPlan;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::uniform_below;
use sim_model::kernel::time::SimDuration;

/// Kinds of [`Schedule::choice`].
const BUILDER: u64 = 16;
const RELAY: u64 = 17;

/// The party that publishes a builder's block.
#[derive(Clone, Debug, Default)]
pub(super) enum Publisher {
    /// Under ePBS.
    #[default]
    Builder,
    /// Relays, which refuse signatures after the cutoff.
    Relays(Vec<NodeId>, Option<SimDuration>),
    Proposer(BidsPlan),
}

/// The builders of a chain. The default has none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Builders {
    nodes: Vec<NodeId>,
    /// The share of the slots for which a builder is drawn, parts per million; `None` if they take turns in all.
    drawn_ppm: Option<u64>,
    /// The share of the users whose transactions local blocks lack, parts per million.
    pub(super) private_ppm: u64,
    pub(super) publisher: Publisher,
}

impl Builders {
    pub fn of_relays(plan: &RelaysPlan, nodes: Vec<NodeId>, relays: Vec<NodeId>) -> Self {
        let publisher = if relays.is_empty() {
            Publisher::Builder
        } else {
            Publisher::Relays(relays, plan.cutoff_ns.map(SimDuration))
        };
        Self { nodes, drawn_ppm: Some(plan.share_ppm), private_ppm: plan.hidden_ppm(), publisher }
    }

    pub fn of_bids(plan: BidsPlan, nodes: Vec<NodeId>) -> Self {
        Self { nodes, drawn_ppm: Some(1_000_000), private_ppm: 0, publisher: Publisher::Proposer(plan) }
    }

    pub(super) fn in_turn(nodes: Vec<NodeId>) -> Self {
        Self { nodes, ..Self::default() }
    }

    pub(super) fn are_drawn(&self) -> bool {
        self.drawn_ppm.is_some()
    }

    pub(super) fn bids(&self) -> Option<BidsPlan> {
        if let Publisher::Proposer(bids) = self.publisher { Some(bids) } else { None }
    }

    /// The builders that are drawn, and the relays.
    pub fn machines(&self) -> [&[NodeId]; 2] {
        let relays: &[NodeId] = if let Publisher::Relays(nodes, _) = &self.publisher { nodes } else { &[] };
        [if self.are_drawn() { &self.nodes } else { &[] }, relays]
    }

    /// Whether the proposer of a slot wants a builder. As in BSC, only the one whose turn it is gets bids.
    pub(super) fn are_wanted(&self, schedule: &Schedule, slot: u32, proposer: NodeId) -> bool {
        let is_relayed = |ppm: u64| {
            let replayed = schedule.replayed(slot).and_then(|row| row.is_relayed);
            replayed.unwrap_or_else(|| schedule.varying_ppm(Varying::Relayed, slot) < ppm)
        };
        !self.nodes.is_empty()
            && self.drawn_ppm.is_none_or(is_relayed)
            && (self.bids().is_none() || proposer == schedule.proposer(slot))
    }

    /// The builder and the publisher of a slot's block, if there are any that the proposer can reach.
    pub(super) fn choose(
        &self,
        schedule: &Schedule,
        slot: u32,
        proposer: NodeId,
        is_available: &dyn Fn(NodeId) -> bool,
    ) -> Option<[NodeId; 2]> {
        let is_available =
            |node: &NodeId| is_available(*node) && (self.bids().is_none() || *node != proposer);
        // The proposer asks all, so one of those that answer has the best bid.
        let drawn = |kind: u64, nodes: &[NodeId]| {
            let nodes: Vec<NodeId> = nodes.iter().copied().filter(is_available).collect();
            nodes
                .get(uniform_below(schedule.choice(kind, slot, 0), nodes.len().max(1) as u64) as usize)
                .copied()
        };
        let (before, after) = self.nodes.split_at((slot as usize).checked_rem(self.nodes.len())?);
        let builder = if self.are_drawn() {
            drawn(BUILDER, &self.nodes)
        } else {
            after.iter().chain(before).copied().find(is_available)
        }?;
        let publisher = match &self.publisher {
            Publisher::Builder => builder,
            Publisher::Relays(nodes, _) => drawn(RELAY, nodes)?,
            Publisher::Proposer(_) => proposer,
        };
        Some([builder, publisher])
    }
}
