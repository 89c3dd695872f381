//! What the simulation and the solver both know of an economy, and what does not change during a run.

use crate::rollup::directory::VenuesView;
use crate::rollup::users::decision::{BridgeRoute, ExpectedUsage, FeeKeys, Menu};
use crate::rollup::users::population::UserStream;
use parallel_evm::contracts::amm::Fee;
use sim_model::chain::blob::BlobPlan;
use sim_model::chain::fork::Fork;
use sim_model::kernel::sorted::SortedMap;
use sim_model::rollup::bridge::params::{BridgeKind, L1Stage};
use sim_model::rollup::economy::params::{EconomyModel, EquilibriumModel, VenueBridge};
use sim_model::rollup::economy::state::{SHARE_MIN, State, VenueState, normalised};
use sim_model::rollup::economy::venue::{UserCohort, Venue};
use sim_model::rollup::model::FleetModel;
use std::sync::Arc;

/// The calls sampled per kind to find its keys, and the minimum share of its gas for a key to get a local price.
const SAMPLED_CALLS: u32 = 4_000;
const KEY_SHARE_MIN: f64 = 0.02;

/// The L1 as the economy sees it.
#[derive(Clone, Debug)]
pub(crate) struct L1Terms {
    pub slot_s: f64,
    /// From the execution of a block until it is confirmed, and until it is final.
    pub confirmed_s: f64,
    pub final_s: f64,
    pub base_fee_wei: f64,
    pub blobs: BlobPlan,
    /// The mean number of blobs per block that are not the economy's.
    pub other_blobs: f64,
    /// The lowest median of the blob fees that fleets with a demand of their own pay, wei.
    pub others_pay_wei: Option<u64>,
    pub gas_limit: f64,
    /// The maximum transactions per block.
    pub transactions: f64,
    pub fork: Fork,
}

impl L1Terms {
    /// The time that users expect between their deposit on a venue and the payout, if its batches fill at this rate.
    fn delay_s(&self, bridge: &VenueBridge, source: &FleetModel, bytes_per_s: f64) -> f64 {
        let (kind, seconds) = (bridge.effective_kind(), |ns: u64| ns as f64 / 1e9);
        let cycle_s =
            seconds(source.batcher.max_delay_ns).min(source.full_batch_bytes() as f64 / bytes_per_s);
        let posted_s = if source.is_carried() { 0.0 } else { cycle_s / 2.0 + self.slot_s };
        match (&kind, kind.attested_after()) {
            (_, Some((L1Stage::Posted, after_ns))) => posted_s + seconds(after_ns),
            (_, Some((L1Stage::Confirmed, after_ns))) => posted_s + self.confirmed_s + seconds(after_ns),
            (_, Some((L1Stage::Final, after_ns))) => posted_s + self.final_s + seconds(after_ns),
            (BridgeKind::Fast { confirmations, attest_ns, .. }, _) => {
                seconds(u64::from(*confirmations) * source.rules.block_ns + attest_ns)
            }
            // The proof and then the claim have to become final.
            (BridgeKind::Canonical, _) => source.proof.map_or(self.final_s, |proof| {
                posted_s + seconds(proof.latency_ns + proof.window_ns) + 2.0 * (self.slot_s + self.final_s)
            }),
            _ => seconds(bridge.delay_ns),
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct EconomyTerms {
    pub plan: EconomyModel,
    pub venues: Vec<Venue>,
    pub menu: Arc<Menu>,
    pub groups: Vec<UserCohort>,
    /// By kind: the shares of its gas by the keys that may get a local price.
    pub keys: Vec<Vec<(FeeKeys, f64)>>,
    /// The same for travellers, who use all pools alike.
    pub pool_keys: Vec<(FeeKeys, f64)>,
    pub l1: L1Terms,
}

fn large_keys(view: &VenuesView<'_>, menu: &Menu, kind: usize) -> Vec<(FeeKeys, f64)> {
    let draws = 0..if menu.keyed.is_empty() { 1 } else { SAMPLED_CALLS };
    let gas = draws.clone().map(|draws| view.core(0).intended(0, kind as u8, draws).gas_limit.max(1) as f64);
    let calls: Vec<_> =
        draws.map(|draws| menu.keys(view, 0, 0, kind, draws)).zip(normalised(gas.collect())).collect();
    let (mut by_key, mut by_keys) = (SortedMap::<_, f64>::new(), SortedMap::new());
    for (FeeKeys(all), share) in &calls {
        let each = all.iter().flat_map(|(keyed_by, keys)| keys.iter().map(|key| (*keyed_by, *key)));
        each.for_each(|key| *by_key.entry(key).or_default() += share);
    }
    for (FeeKeys(mut all), share) in calls {
        all.iter_mut()
            .for_each(|(keyed_by, keys)| keys.retain(|key| by_key[&(*keyed_by, *key)] >= KEY_SHARE_MIN));
        *by_keys.entry(FeeKeys(all)).or_default() += share;
    }
    by_keys.into_iter().collect()
}

impl EconomyTerms {
    pub fn new(
        view: &VenuesView<'_>,
        plan: EconomyModel,
        venues: Vec<Venue>,
        streams: &[UserStream],
        l1: L1Terms,
    ) -> Self {
        let mut menu = Menu::new(view, plan.all_classes(&venues[0].plan));
        // A swap's value does not grow with the pools' fee.
        menu.swap_value = plan.swap_value_ppm as f64 / 1e6 + (Fee::default().share() - menu.pool_fee);
        for (position, kind) in (0..).zip(&mut menu.kinds) {
            let fleet = plan
                .located
                .iter()
                .find(|(located, _)| *located == kind.kind)
                .map(|(_, fleet)| *fleet as usize);
            kind.only = fleet.and_then(|fleet| venues.iter().position(|venue| venue.fleet == fleet));
            kind.usage.bytes = view.core(0).compressed_bytes(position);
        }
        let mut groups: Vec<UserCohort> = Vec::new();
        for stream in streams {
            match groups.iter_mut().find(|group| stream.is_of(group)) {
                Some(group) => group.weight += stream.weight,
                None => groups.push(UserCohort {
                    class: stream.class,
                    region: stream.region,
                    weight: stream.weight,
                }),
            }
        }
        let keys = (0..menu.kinds.len()).map(|kind| large_keys(view, &menu, kind)).collect();
        let pools = view.config(0).economy.pools().len();
        let pool_keys = match 1.0 / pools as f64 {
            share if share < KEY_SHARE_MIN || menu.keyed.is_empty() => vec![(FeeKeys::default(), 1.0)],
            share => (0..pools).map(|pool| (menu.keys_of_pool(view, pool), share)).collect(),
        };
        let mut terms = Self { plan, venues, menu: Arc::new(menu), groups, keys, pool_keys, l1 };
        Arc::make_mut(&mut terms.menu).routes =
            terms.plan.bridges.iter().map(|bridge| terms.route(bridge)).collect();
        terms
    }

    fn route(&self, bridge: &VenueBridge) -> BridgeRoute {
        let (kind, bytes_per_s) = (bridge.effective_kind(), self.rate() * self.mean(|usage| usage.bytes));
        let delay_s = |venue: &Venue| {
            bridge
                .serves(venue.fleet)
                .then(|| self.l1.delay_s(bridge, &venue.plan, venue.users * bytes_per_s))
        };
        BridgeRoute {
            flat_wei: bridge.flat_wei as f64,
            fee: kind.fee_ppb() as f64 / 1e9,
            delays_s: self.venues.iter().map(delay_s).collect(),
        }
    }

    /// The fleet whose contracts, mix and market all venues share.
    pub fn common(&self) -> &FleetModel {
        &self.venues[0].plan
    }

    /// The positions in another economy of a venue's fleet. It is matched by name, or by position if it was renamed.
    pub fn fleet_in(&self, venue: &Venue, other: &Self) -> Vec<usize> {
        let lacks =
            |terms: &Self, venue: &Venue| terms.venues.iter().all(|known| known.plan.name != venue.plan.name);
        let is_same = |known: &Venue| {
            known.plan.name == venue.plan.name
                || known.fleet == venue.fleet && lacks(self, known) && lacks(other, venue)
        };
        (0..other.venues.len()).filter(|at| is_same(&other.venues[*at])).collect()
    }

    pub fn group_of(&self, stream: &UserStream) -> usize {
        self.groups.iter().position(|group| stream.is_of(group)).expect("every stream has a group")
    }

    /// Actions that users consider per second.
    pub fn rate(&self) -> f64 {
        self.menu.classes.iter().map(|class| class.rate_milli_tps).sum::<u64>() as f64 / 1e3
    }

    /// A mean over all actions.
    pub fn mean(&self, quantity: impl Fn(ExpectedUsage) -> f64) -> f64 {
        let weights = normalised(self.common().demand.mix.iter().map(|(_, weight)| *weight as f64).collect());
        self.menu.kinds.iter().zip(weights).map(|(kind, weight)| weight * quantity(kind.usage)).sum()
    }

    /// The L1's base fee, which is steady unless the L1 is a venue, wei.
    pub fn l1_base_fee_wei(&self, state: &State) -> f64 {
        let last = self.venues.last().zip(state.venues.last()).filter(|(venue, _)| venue.plan.is_l1());
        last.map_or(self.l1.base_fee_wei, |(_, state)| state.base_fee_wei)
    }

    /// The reserve price of blob gas (EIP-7918), wei.
    pub fn blob_floor_wei(&self, state: &State) -> f64 {
        let market = &self.l1.blobs.market;
        market.fee_wei(market.reserve_excess(self.l1_base_fee_wei(state) as u64)) as f64
    }
}

impl EconomyTerms {
    /// Gives each group a row of funds. Those that do not follow costs are where the scenario puts them, as far as venues are open.
    pub fn place_funds(&self, state: &mut State) {
        let row = |(at, group): (usize, &UserCohort)| {
            let class = &self.menu.classes[group.class];
            let weight = |(venue, slow): (&Venue, &VenueState)| match class.home {
                _ if !slow.is_open || class.moves_funds() => 0.0,
                Some(home) if home as usize != venue.fleet => 0.0,
                Some(_) => venue.part,
                None => venue.users,
            };
            let fixed: Vec<f64> = self.venues.iter().zip(&state.venues).map(weight).collect();
            if fixed.iter().any(|share| *share > 0.0) {
                normalised(fixed)
            } else {
                state.funds_of(at).to_vec()
            }
        };
        state.funds = self.groups.iter().enumerate().map(row).collect();
    }

    /// The `given` state, with the funds and the liquidity that can move where they are in a state of another economy. Venues are matched by
    /// name, and one that the other lacks keeps its shares.
    pub fn continuing(
        &self,
        given: &State,
        settings: EquilibriumModel,
        other: &State,
        of_other: &Self,
    ) -> State {
        let position = |venue: &Venue| self.fleet_in(venue, of_other).get(venue.rollup as usize).copied();
        let (mut state, matches) = (given.clone(), self.venues.iter().map(position).collect::<Vec<_>>());
        let moved = |shares: &[f64], there: &dyn Fn(usize) -> f64| -> Vec<f64> {
            let (pairs, there) = (|| shares.iter().zip(&matches), |at: usize| there(at).max(SHARE_MIN));
            let common: f64 = pairs().filter_map(|(share, at)| at.map(|_| share)).sum();
            let scale = common / matches.iter().flatten().map(|at| there(*at)).sum::<f64>();
            pairs().map(|(share, at)| at.map_or(*share, |at| there(at) * scale)).collect()
        };
        if settings.moves_liquidity {
            let shares = moved(&given.step(&self.groups).liquidity, &|at| other.venues[at].liquidity);
            state
                .venues
                .iter_mut()
                .zip(shares)
                .for_each(|(venue, share)| venue.liquidity = share.max(SHARE_MIN));
        }
        if settings.moves_funds {
            let row = |(position, group): (usize, &UserCohort)| {
                let same = of_other
                    .groups
                    .iter()
                    .position(|known| (known.class, known.region) == (group.class, group.region));
                let there = |at| {
                    same.map_or_else(|| other.funds_on(at, &of_other.groups), |same| other.funds_of(same)[at])
                };
                moved(given.funds_of(position), &there)
            };
            state.funds = self.groups.iter().enumerate().map(row).collect();
        }
        state
    }
}

impl UserStream {
    pub(super) fn is_of(&self, group: &UserCohort) -> bool {
        (self.class, self.region) == (group.class, group.region)
    }
}
