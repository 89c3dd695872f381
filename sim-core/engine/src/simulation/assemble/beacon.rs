//! The parts of a [`BeaconPlan`](sim_model::consensus::beacon::BeaconPlan): who subscribes to which attestations, and who has which role.

use super::{Builder, SetupError};
use crate::chain::schedule::Schedule;
use crate::consensus::chain::Chain;
use crate::consensus::chain::blob_pool::{BlobPool, OtherBlobs};
use crate::consensus::chain::offers::verification::Verification;
use crate::consensus::slots::attestations::Attestations;
use crate::consensus::slots::epochs::Epochs;
use crate::consensus::verifiers::Verifiers;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::model::population::Population;
use sim_model::model::{ChainModel, Model};
use std::cmp::Reverse;

/// Entities of the placement draws.
const SUBSCRIPTIONS: u64 = 12;

/// The attestation subnets of a chain.
pub(super) struct Committees {
    /// By node: its subnets.
    pub subscriptions: Vec<Vec<u32>>,
    /// By subnet: the members that may aggregate.
    pub candidates: Vec<Vec<NodeId>>,
}

impl Committees {
    /// Deals the subnets out in turn, first to the possible aggregators by stake, so that each subnet has its share of them.
    pub fn of(
        model: &Model,
        index: u64,
        chain: &ChainModel,
        stakes: &[u64],
        placement: &[(u16, u16)],
    ) -> Option<Self> {
        let (layout, attestations) = (chain.layout()?, &chain.epochs()?.attestations);
        let class = |node: usize| &model.nodes.hardware[usize::from(placement[node].1)].0.name;
        let is_wanted = |node: usize| {
            stakes[node] > 0
                && attestations.aggregator_hardware.as_ref().is_none_or(|name| name == class(node))
        };
        let has_wanted = (0..stakes.len()).any(is_wanted);
        let may_aggregate = |node: usize| if has_wanted { is_wanted(node) } else { stakes[node] > 0 };
        let mut order: Vec<usize> = (0..stakes.len()).collect();
        order.sort_by_cached_key(|node| {
            let random = draw(model.seed, Purpose::PLACEMENT, SUBSCRIPTIONS | index << 8, *node as u64);
            (!may_aggregate(*node), Reverse(stakes[*node]), random)
        });
        let usual = layout.subnets_per_node(attestations, model.nodes.count);
        let for_aggregators = usual
            .max(layout.subnets.div_ceil(order.iter().filter(|node| may_aggregate(**node)).count() as u32));
        let mut committees = Self {
            subscriptions: vec![Vec::new(); stakes.len()],
            candidates: vec![Vec::new(); layout.subnets as usize],
        };
        let mut subnets = (0..layout.subnets).cycle();
        for node in order {
            let count = if may_aggregate(node) { for_aggregators } else { usual };
            committees.subscriptions[node] = subnets.by_ref().take(count as usize).collect();
            for subnet in committees.subscriptions[node].iter().filter(|_| may_aggregate(node)) {
                committees.candidates[*subnet as usize].push(NodeId(node as u32));
            }
        }
        Some(committees)
    }
}

impl Builder<'_> {
    /// Restricts the proposers to the region and the class of hardware that the model names.
    pub(super) fn with_proposers(
        &self,
        chain: &ChainModel,
        schedule: Schedule,
    ) -> Result<Schedule, SetupError> {
        let publication = chain.beacon.as_ref().and_then(|beacon| beacon.publication.as_ref());
        let schedule = match publication.and_then(|publication| publication.region) {
            Some(region) => self.in_region(schedule, region)?,
            None => schedule,
        };
        let Some(class) = &chain.building.proposer_hardware else { return Ok(schedule) };
        let has_class = |node| self.machines.validator_class(self.model, node) == class.as_str();
        Ok(schedule.clone().with_proposers(has_class).unwrap_or(schedule))
    }

    fn in_region(&self, schedule: Schedule, region: u16) -> Result<Schedule, SetupError> {
        schedule.with_proposers(|node| self.placement[node.index()].0 == region).ok_or_else(|| {
            let name = self.model.network.latency.regions.get(usize::from(region)).map_or("", |region| &region.name);
            SetupError::Invalid(format!(
                "`chain.publication.region` is `{name}`, but no node with stake is there; raise `nodes.count`, or see `nodes.regions`"
            ))
        })
    }

    /// Gives a chain the mechanisms of its model.
    pub(super) fn add_beacon(&self, chain: &ChainModel, state: &mut Chain) {
        let Some(beacon) = chain.beacon.as_ref() else { return };
        let (model, index) = (self.model, state.chain as usize);
        let builders = self.machines.services[index][0].clone();
        state.publication.plan.clone_from(&beacon.publication);
        let senders = self.machines.blob_senders(model, state.chain);
        let others = chain.blobs.as_ref().map(|rules| OtherBlobs {
            are_replayed: beacon.replayed().is_some_and(|replay| replay.sets_blobs),
            drawn: beacon.blob_pool.as_ref().and_then(|pool| pool.blobs.clone()),
            fixed: rules.others,
            most: rules.max_blobs(),
        });
        state.publication.other_blobs = others.clone().filter(|_| state.plan.payload.is_none());
        state.publication.epoch_slots =
            beacon.epochs.as_ref().map(|epochs| epochs.slots).filter(|slots| *slots > 1);
        let blob_pool = beacon
            .blob_pool
            .clone()
            .zip(chain.blobs.clone().zip(others))
            .map(|(pool, (blobs, others))| BlobPool::new(pool, blobs, others, senders, builders));
        let verifiers =
            || Verifiers::new(model.nodes.hardware.iter().map(|(class, _)| class), model.nodes.count);
        if let Some(market) = &mut state.offers {
            market.verification = beacon.data_columns.map(|columns| Verification::new(columns, verifiers()));
            if let Some(scope) = beacon.data_columns.and_then(|columns| columns.observers) {
                market.observers = Population::of(model).select(scope);
            }
        }
        let epochs =
            beacon.epochs.as_ref().zip(self.committees[index].as_ref()).map(|(epochs, committees)| {
                let (first_subnet, candidates) =
                    (self.first_subnets[index][1], committees.candidates.clone());
                let attestations = Attestations::new(
                    &state.plan,
                    epochs,
                    &state.schedule,
                    first_subnet,
                    candidates,
                    verifiers(),
                    model.nodes.count,
                );
                // Rollups post their last batches after the measured slots.
                let posting =
                    if model.rollups.iter().any(|fleet| fleet.l1 == state.chain) { epochs.slots } else { 0 };
                Epochs::new(epochs.clone(), attestations, model.nodes.count, state.last_slot + posting)
            });
        state.add_beacon(epochs, blob_pool);
    }
}
