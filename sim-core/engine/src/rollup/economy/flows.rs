//! The expected decisions of all users in a state, by numerical integration over their values and the sizes of swaps.

use super::observed::Observed;
use super::posting::{L1Prices, byte_wei};
use super::routes;
use super::terms::EconomyTerms;
use crate::rollup::liquidity::pool::concentration;
use crate::rollup::users::decision::{
    DEPOSIT, ExpectedUsage, FeeKeys, Options, PAYOUT, UserAction, VenueOffer,
};
use crate::rollup::users::journey::Journey;
use parallel_evm::Address;
use sim_model::chain::lanes::{NO_LANE, Premium};
use sim_model::kernel::math;
use sim_model::rollup::economy::params::{ClassModel, LogNormalWei, Policy, sigma};
use sim_model::rollup::economy::state::{State, VenueState, normalised};
use std::collections::BTreeMap;

/// Equally spaced values of a log-normal quantity with their weights. They reach as far as its `power`-th moment needs.
fn grid(median: f64, sigma: f64, power: f64, step: f64) -> Vec<(f64, f64)> {
    let count = if sigma > 0.0 { ((5.0 + power * sigma) / step).ceil() as u32 + 1 } else { 1 };
    let scores = || (0..count).map(|n| f64::from(n) * step - 2.5);
    let weights = normalised(scores().map(|z| math::exp(-z * z / 2.0)).collect());
    scores().map(|z| median * math::exp(sigma * z)).zip(weights).collect()
}

/// Typical actions of a class, with their weights.
pub(super) type Typical<'a> = Vec<(UserAction, &'a FeeKeys, f64)>;

pub(super) fn typical<'a>(terms: &'a EconomyTerms, class: &ClassModel) -> Typical<'a> {
    let (waiting, menu) = (class.waiting, &terms.menu);
    let waits =
        grid(waiting.median_wei as f64, if waiting.median_wei > 0 { waiting.sigma() } else { 0.0 }, 1.0, 1.0);
    let travellers = class.policy.travellers().map(|at| &terms.plan.travellers[at]);
    let of_all = terms.common().demand.trade.map(|trade| (trade.median_ppm, trade.p90_ppm));
    let sizes = travellers.map(|plan| (plan.value_ppm, plan.value_p90_ppm)).or(of_all);
    let sizes = sizes.map(|(median_ppm, p90_ppm)| {
        grid(median_ppm as f64 / 1e6 * menu.worth_wei, sigma(p90_ppm), 2.0, 0.6)
    });
    let (kinds, mut actions) =
        (normalised(menu.weights(class).map(|weight| weight as f64).collect()), Vec::new());
    for (kind, of_kind) in kinds.into_iter().enumerate().filter(|(_, share)| *share > 0.0) {
        for (size_wei, of_size) in
            sizes.as_deref().filter(|_| menu.kinds[kind].is_swap()).unwrap_or(&[(0.0, 1.0)])
        {
            for (keys, of_keys) in travellers.map_or(&terms.keys[kind], |_| &terms.pool_keys) {
                actions.extend(waits.iter().copied().map(|(waiting_wei_per_s, of_wait)| {
                    let action =
                        UserAction { kind, swap_wei: size_wei.min(menu.worth_wei), waiting_wei_per_s };
                    (action, keys, of_kind * of_keys * of_size * of_wait)
                }));
            }
        }
    }
    actions
}

/// A venue's load per action that users consider.
#[derive(Clone, Debug, Default)]
pub(super) struct Flow {
    pub actions: f64,
    /// Including deposits and payouts.
    pub transactions: f64,
    pub gas: f64,
    /// Only where the fee market meters keys.
    pub gas_by_key: BTreeMap<Address, f64>,
    pub bytes: f64,
    pub swapped_wei: f64,
    /// What a second of waiting costs these actions, wei.
    pub waiting_wei_per_s: f64,
    /// By bridge: the amount that arrives for swaps.
    pub bridged_wei: Vec<f64>,
    /// The part of each lane in this load.
    pub lanes: Vec<LaneFlow>,
}

/// The load of one lane, in the units of a [`Flow`].
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LaneFlow {
    pub transactions: f64,
    pub gas: f64,
    pub bytes: f64,
    pub waiting_wei_per_s: f64,
}

impl Flow {
    /// What its lanes save their users in tips and in waiting, wei.
    pub fn relief_wei(&self, state: &VenueState) -> [f64; 2] {
        (1..).zip(&self.lanes).fold([0.0; 2], |[tips_wei, waiting_wei], (number, lane)| {
            let Premium { tip_wei, queue_s } = state.relief(number);
            [tips_wei + lane.gas * tip_wei, waiting_wei + lane.waiting_wei_per_s * queue_s]
        })
    }

    fn add_actions(
        &mut self,
        terms: &EconomyTerms,
        offer: &VenueOffer,
        action: &UserAction,
        keys: &FeeKeys,
        weight: f64,
    ) {
        self.actions += weight;
        self.waiting_wei_per_s += weight * action.waiting_wei_per_s;
        self.swapped_wei += weight * action.swap_wei;
        let usage = terms.menu.kinds[action.kind].usage;
        self.add(offer, weight, usage, keys.on(offer));
        if offer.lane != NO_LANE {
            let lane = &mut self.lanes[offer.lane - 1];
            lane.transactions += weight;
            lane.gas += weight * usage.gas(offer.fork);
            lane.bytes += weight * usage.bytes;
            lane.waiting_wei_per_s += weight * action.waiting_wei_per_s;
        }
    }

    /// Adds deposits or payouts.
    fn add_transfers(&mut self, terms: &EconomyTerms, offer: &VenueOffer, call: usize, weight: f64) {
        let usage = if call == DEPOSIT { ExpectedUsage::DEPOSIT } else { ExpectedUsage::PAYOUT };
        self.add(offer, weight, usage, &[]);
        for (key, share) in terms.menu.keys_of_transfer(offer.keyed_by, call) {
            *self.gas_by_key.entry(key).or_default() += share * weight * usage.gas(offer.fork);
        }
    }

    fn add(&mut self, offer: &VenueOffer, weight: f64, usage: ExpectedUsage, keys: &[Address]) {
        let gas = weight * usage.gas(offer.fork);
        self.transactions += weight;
        self.gas += gas;
        self.bytes += weight * usage.bytes;
        keys.iter().for_each(|key| *self.gas_by_key.entry(*key).or_default() += gas);
    }
}

pub(super) struct Flows {
    pub venues: Vec<Flow>,
    /// By group and home venue: the mean cost of an action, in which an abstention counts with the value that it forgoes, wei.
    pub burdens_wei: Vec<Vec<f64>>,
    /// The mean of that over all users.
    pub burden_wei: f64,
    /// By class.
    pub served: Vec<Served>,
}

/// The actions that a class begins, and what they cost, per action that all users consider.
#[derive(Clone, Copy, Default)]
pub(super) struct Served {
    pub actions: f64,
    pub cost_wei: f64,
}

impl Served {
    fn add(&mut self, weight: f64, cost_wei: f64) {
        // An unreachable option has an infinite cost.
        if weight > 0.0 {
            self.actions += weight;
            self.cost_wei += weight * cost_wei;
        }
    }
}

impl Flows {
    fn add_journeys(&mut self, terms: &EconomyTerms, offers: &[VenueOffer], journey: &Journey, weight: f64) {
        let usage = terms.menu.kinds[journey.action.kind].usage;
        self.venues[journey.target].actions += weight;
        self.venues[journey.target].waiting_wei_per_s += weight * journey.action.waiting_wei_per_s;
        for (at, share) in journey.legs.iter().copied() {
            let amount_wei = weight * share * journey.action.swap_wei;
            if journey.strategy.trades() {
                self.venues[at].swapped_wei += amount_wei;
                self.venues[at].add(&offers[at], weight, usage, journey.keys.on(&offers[at]));
            }
            for [bridge, from, to] in journey.transfers(at) {
                self.venues[from].add_transfers(terms, &offers[from], DEPOSIT, weight);
                self.venues[to].add_transfers(terms, &offers[to], PAYOUT, weight);
                self.venues[to].bridged_wei[bridge] += amount_wei;
            }
        }
    }
}

pub(super) fn l1_prices(terms: &EconomyTerms, state: &State) -> L1Prices {
    L1Prices {
        gas_wei: terms.l1_base_fee_wei(state),
        blob_gas_wei: state.blob_fee_wei.unwrap_or_else(|| terms.blob_floor_wei(state)),
        fork: terms.l1.fork,
    }
}

/// What a unit of gas costs for a call with these keys outside the lanes of a venue, wei.
pub(super) fn gas_wei(terms: &EconomyTerms, state: &State, at: usize, keys: &[Address]) -> f64 {
    let VenueState { base_fee_wei, local_fees_wei, tip_rise_wei, .. } = &state.venues[at];
    let beyond = keys.iter().filter_map(|key| Some((local_fees_wei.get(key)? - base_fee_wei).max(0.0)));
    base_fee_wei + beyond.sum::<f64>() + terms.venues[at].plan.median_tip_wei() as f64 + tip_rise_wei
}

/// The venues as a user next to their sequencers would see them.
fn offers(seen: &Observed, state: &State) -> Vec<VenueOffer> {
    let (terms, prices) = (&seen.terms, l1_prices(&seen.terms, state));
    let offer = |at: usize| {
        let (plan, load, fixed_s) = (&terms.venues[at].plan, &state.venues[at], seen.venues[at].fixed_s);
        let soft_s = seen.venues[at].interval_s.max(fixed_s);
        // A block on demand begins at once if the last one is old enough.
        let waits = if plan.rules.on_demand { -math::exp_m1(-load.txs_per_s * soft_s) } else { 1.0 };
        let busy = (load.gas_per_s * seen.venues[at].execution_s_per_gas).min(1.0);
        let (keyed_by, plain_wei) = (plan.fee_market().market().keyed_by(), gas_wei(terms, state, at, &[]));
        let transfer_wei = |call| {
            terms.menu.keys_of_transfer(keyed_by, call).fold(plain_wei, |wei, (key, share)| {
                wei + share * (gas_wei(terms, state, at, &[key]) - plain_wei)
            })
        };
        VenueOffer {
            is_open: load.is_open,
            fork: plan.fork,
            keyed_by,
            gas_wei: [plain_wei, transfer_wei(DEPOSIT), transfer_wei(PAYOUT)],
            lane: NO_LANE,
            tip_rise_wei: load.tip_rise_wei,
            byte_wei: byte_wei(plan, prices),
            batch_wei: 0.0,
            wait_s: [load.queue_s
                + if plan.is_carried() {
                    seen.venues[at].idle_s
                } else {
                    soft_s * (waits / 2.0 + busy) + fixed_s
                }; 3],
            depth: load.liquidity * plan.demand.trade.map_or(1.0, |trade| concentration(trade.pools)),
        }
    };
    (0..terms.venues.len()).map(offer).collect()
}

/// The values that a class of users puts on its actions.
#[derive(Clone, Copy)]
pub(super) struct ActionValues {
    median_wei: f64,
    sigma: f64,
    mean_wei: f64,
}

impl ActionValues {
    pub fn new(value: LogNormalWei) -> Self {
        let (median_wei, sigma) = (value.median_wei as f64, value.sigma());
        Self { median_wei, sigma, mean_wei: median_wei * math::exp(sigma * sigma / 2.0) }
    }

    fn at(self, cost_wei: f64, sure_wei: f64) -> (f64, f64) {
        match cost_wei - sure_wei {
            ..=0.0 => (1.0, cost_wei),
            f64::INFINITY => (0.0, sure_wei + self.mean_wei),
            rest_wei => {
                let z = math::ln(rest_wei / self.median_wei) / self.sigma;
                let probability = math::normal_cdf(-z);
                (
                    probability,
                    sure_wei + rest_wei * probability + self.mean_wei * math::normal_cdf(z - self.sigma),
                )
            }
        }
    }

    /// Given the certain part of an action's value, and then its cost: the probability that it is worth the cost, and the mean of the
    /// lesser of the two.
    fn acting(self, sure_wei: f64) -> impl Fn(f64) -> (f64, f64) {
        // A swap that is not even worth its pool's fee forgoes nothing.
        let unavoidable_wei = self.at(0.0, sure_wei).1;
        move |cost_wei| {
            let (probability, burden_wei) = self.at(cost_wei, sure_wei);
            (probability, burden_wei - unavoidable_wei)
        }
    }

    /// The mean value of the actions that are worth a cost, given the probability of that.
    pub fn mean_of_taken_wei(self, cost_wei: f64, sure_wei: f64, probability: f64) -> f64 {
        let z = math::ln((cost_wei - sure_wei).max(0.0) / self.median_wei) / self.sigma;
        sure_wei + self.mean_wei * math::normal_cdf(self.sigma - z) / probability
    }
}

/// Users of one group who consider the same action with the same options.
#[derive(Clone, Copy)]
pub(super) struct Decision<'a> {
    /// The position of the group.
    pub group: usize,
    pub action: &'a UserAction,
    pub offers: &'a [VenueOffer],
    /// Their share of all considered actions.
    pub weight: f64,
    /// The cost by which they decide whether to act, and the certain part of the action's value.
    pub cost_wei: f64,
    pub sure_wei: f64,
    /// The probability that they act.
    pub probability: f64,
    pub way: Way<'a>,
}

/// How they choose a venue.
#[derive(Clone, Copy)]
pub(super) enum Way<'a> {
    From(usize, &'a Options),
    Anywhere(&'a Options),
    Travel(&'a Journey),
}

/// `typical` holds the actions of each class.
pub(super) fn flows(seen: &Observed, typical: &[Typical<'_>], state: &State) -> Flows {
    flows_noting(seen, typical, state, |_| ())
}

/// Like [`flows`], but passes every decision to `note`.
pub(super) fn flows_noting(
    seen: &Observed,
    typical: &[Typical<'_>],
    state: &State,
    mut note: impl FnMut(Decision<'_>),
) -> Flows {
    let (terms, menu, count) = (&*seen.terms, &seen.terms.menu, state.venues.len());
    let (near, mut options, mut bridging) =
        (offers(seen, state), Options::default(), vec![0.0; menu.routes.len()]);
    let lanes_of = |at: usize| &terms.venues[at].plan.lanes;
    let idle = |at: usize| Flow {
        bridged_wei: bridging.clone(),
        lanes: vec![LaneFlow::default(); lanes_of(at).all.len()],
        ..Flow::default()
    };
    let venues = (0..count).map(idle).collect();
    let with_lanes: Vec<usize> = (0..count).filter(|at| !lanes_of(*at).is_empty()).collect();
    let served = vec![Served::default(); menu.classes.len()];
    let mut flows = Flows { venues, burdens_wei: Vec::new(), burden_wei: 0.0, served };
    for (position, (group, funds)) in terms.groups.iter().zip(&state.funds).enumerate() {
        let (class, mut offers, mut burdens_wei) =
            (&menu.classes[group.class], near.clone(), vec![0.0; count]);
        offers
            .iter_mut()
            .zip(&seen.venues)
            .for_each(|(offer, seen)| offer.wait_s = offer.wait_s.map(|s| s + seen.round_trips_s[position]));
        let values = ActionValues::new(class.value);
        let travellers = class.policy.travellers().map(|at| {
            let liquidity = normalised(state.venues.iter().map(|venue| venue.liquidity).collect());
            (terms.plan.travellers[at].policy, routes::ends(&terms.plan.travellers[at], funds, &liquidity))
        });
        for (action, keys, weight) in &typical[group.class] {
            let mut note = |offers: &[VenueOffer],
                            way: Way<'_>,
                            share: f64,
                            [cost_wei, sure_wei, probability]: [f64; 3]| {
                let weight = group.weight * weight * share;
                note(Decision {
                    group: position,
                    action,
                    offers,
                    weight,
                    cost_wei,
                    sure_wei,
                    probability,
                    way,
                });
            };
            if !menu.keyed.is_empty() {
                (0..count)
                    .for_each(|at| offers[at].gas_wei[0] = gas_wei(terms, state, at, keys.on(&near[at])));
            }
            if let Some((strategy, ref ends)) = travellers {
                let mut journey = Journey {
                    action: *action,
                    keys: FeeKeys::clone(keys),
                    strategy,
                    home: 0,
                    target: 0,
                    legs: Vec::new(),
                };
                let mut mean_wei = 0.0;
                for (home, target, share) in ends.iter().copied() {
                    (journey.home, journey.target) = (home, target);
                    routes::lay(&mut journey, menu, &offers);
                    let cost_wei = journey.cost_wei(menu, &offers);
                    let (probability, burden_wei) = values.acting(journey.amount_value_wei(menu))(cost_wei);
                    flows.served[group.class].add(group.weight * weight * share * probability, cost_wei);
                    note(
                        &offers,
                        Way::Travel(&journey),
                        share,
                        [cost_wei, journey.amount_value_wei(menu), probability],
                    );
                    mean_wei += share * burden_wei;
                    flows.add_journeys(terms, &near, &journey, group.weight * weight * share * probability);
                }
                burdens_wei.iter_mut().for_each(|wei| *wei += weight * mean_wei);
                continue;
            }
            for at in with_lanes.iter().copied() {
                let (offer, lane) =
                    (&mut offers[at], lanes_of(at).of(menu.kinds[action.kind].kind, group.class));
                let relief = state.venues[at].relief(lane);
                offer.lane = lane;
                offer.gas_wei[0] = gas_wei(terms, state, at, keys.on(&near[at])) - relief.tip_wei;
                offer.wait_s[0] = offer.wait_s[DEPOSIT] - relief.queue_s;
            }
            options.consider(menu, class.policy, action, &offers);
            let acts = values.acting(action.swap_value_wei(menu));
            if let Policy::Choice { scale_wei } = class.policy {
                let cost_wei = options.cost_anywhere(|at| funds[at], scale_wei as f64);
                let (probability, burden_wei) = acts(cost_wei);
                flows.served[group.class].add(group.weight * weight * probability, cost_wei);
                note(
                    &offers,
                    Way::Anywhere(&options),
                    1.0,
                    [cost_wei, action.swap_value_wei(menu), probability],
                );
                for (at, way) in options.ways.iter().enumerate() {
                    burdens_wei[at] += weight * burden_wei;
                    flows.venues[at].add_actions(
                        terms,
                        &offers[at],
                        action,
                        keys,
                        group.weight * weight * probability * way,
                    );
                }
                continue;
            }
            for home in (0..count).filter(|home| offers[*home].is_open) {
                let cost_wei = options.cost_from(home);
                let (probability, burden_wei) = acts(cost_wei);
                note(
                    &offers,
                    Way::From(home, &options),
                    funds[home],
                    [cost_wei, action.swap_value_wei(menu), probability],
                );
                burdens_wei[home] += weight * burden_wei;
                let acting = group.weight * weight * funds[home] * probability;
                flows.served[group.class].add(acting, cost_wei);
                flows.venues[home].add_actions(terms, &offers[home], action, keys, acting * options.ways[0]);
                for (all, way) in bridging.iter_mut().zip(&options.ways[1..]) {
                    *all += acting * way;
                    flows.venues[home].add_transfers(terms, &near[home], DEPOSIT, acting * way);
                }
            }
            for (bridge, all) in
                bridging.iter_mut().map(std::mem::take).enumerate().filter(|(_, all)| *all > 0.0)
            {
                for ((flow, offer), probability) in
                    flows.venues.iter_mut().zip(&offers).zip(options.destinations(bridge))
                {
                    flow.add_actions(terms, offer, action, keys, all * probability);
                    flow.add_transfers(terms, offer, PAYOUT, all * probability);
                    flow.bridged_wei[bridge] += all * probability * action.swap_wei;
                }
            }
        }
        flows.burden_wei +=
            group.weight * funds.iter().zip(&burdens_wei).map(|(share, wei)| share * wei).sum::<f64>();
        flows.burdens_wei.push(burdens_wei);
    }
    flows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grid_has_the_moments_of_its_distribution() {
        for (sigma, power, step) in [(1.26, 1.0, 1.0), (1.8, 2.0, 0.6), (0.0, 1.0, 1.0)] {
            let moment: f64 =
                grid(1.0, sigma, power, step).iter().map(|(x, w)| w * math::pow(*x, power)).sum();
            let ratio = moment / math::exp(power * power * sigma * sigma / 2.0);
            assert!((ratio - 1.0).abs() < 0.01, "{sigma}: {ratio}");
        }
    }
}
