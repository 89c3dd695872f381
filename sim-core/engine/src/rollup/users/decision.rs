//! What a user does: act at home, bridge to another venue and act there, or abstain.
//!
//! **Captures** a nested logit model. An option costs gas, data, price impact and waiting; bridging adds a deposit at home, a
//! payout at the destination, their waits, and the bridge's fees. The user acts if the action is worth more than the
//! inclusive cost of the options, and then takes nearly always the cheapest. The pools' fee is the same everywhere and is
//! left out on both sides. Users with funds on every venue choose by a multinomial logit, whose shares tend to
//! Wardrop's equilibrium as its scale falls. **Leaves out** routes over several bridges, and swaps that are split. **Parameters** [`BLUR`].
//!
//! Users do not foresee the gas for declaring an access list, and expect their transactions to compress on every venue as on the first.
//! Under local fee markets, they expect a token that they bridge to have the mean of all tokens' local prices.

use crate::rollup::bridge::contract;
use crate::rollup::directory::VenuesView;
use crate::rollup::venue::core::FleetCore;
use crate::rollup::venue::metering::keys_now;
use parallel_evm::Address;
use sim_model::chain::fee_market::KeyedBy;
use sim_model::chain::fork::Fork;
use sim_model::kernel::math;
use sim_model::rollup::economy::params::{ClassModel, Policy};
use sim_model::workload::params::TxKind;
use std::collections::BTreeMap;

/// The logit scale as a share of the cheapest cost with a bridge's flat fee. It keeps demand continuous (our assumption).
const BLUR: f64 = 0.05;
/// Options that are this many scales above the cheapest are never taken.
const NEGLIGIBLE: f64 = 25.0;

/// Positions in the prices and waits of a [`VenueOffer`].
pub(crate) const ACTION: usize = 0;
pub(crate) const DEPOSIT: usize = 1;
pub(crate) const PAYOUT: usize = 2;

/// The gas and bytes that users expect of a transaction.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ExpectedUsage {
    /// Under the prices of Osaka, of Amsterdam and of Monad.
    gas: [f64; 3],
    /// Compressed.
    pub bytes: f64,
}

impl ExpectedUsage {
    /// The calls of the bridge contract. `tests/it/venues.rs` compares their gas with that of a run.
    pub const DEPOSIT: Self = Self { gas: [42_100.0, 50_900.0, 67_600.0], bytes: 75.0 };
    pub const PAYOUT: Self = Self { gas: [65_100.0, 161_900.0, 96_600.0], bytes: 90.0 };

    pub fn gas(self, fork: Fork) -> f64 {
        fork.by_prices(self.gas)
    }
}

/// A kind of transaction in the common mix.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KindInMix {
    pub kind: TxKind,
    pub usage: ExpectedUsage,
    /// The only venue that offers it.
    pub only: Option<usize>,
}

impl KindInMix {
    pub fn is_swap(&self) -> bool {
        self.kind == TxKind::Swap
    }
}

/// A bridge as its users see it.
#[derive(Clone, Debug)]
pub(crate) struct BridgeRoute {
    pub flat_wei: f64,
    /// The share of a swap's size that it keeps.
    pub fee: f64,
    /// By source: the time between the deposit and the payout; `None` for a venue that it does not serve.
    pub delays_s: Vec<Option<f64>>,
}

impl BridgeRoute {
    pub fn fee_wei(&self, action: &UserAction) -> f64 {
        self.flat_wei + action.swap_wei * self.fee
    }
}

/// Who the users are and what they can do. It does not change during a run.
#[derive(Clone, Debug)]
pub(crate) struct Menu {
    pub classes: Vec<ClassModel>,
    pub kinds: Vec<KindInMix>,
    pub routes: Vec<BridgeRoute>,
    /// What one token's reserve is worth in a pool with all liquidity.
    pub worth_wei: f64,
    /// As shares of a swap's size: what its pool keeps, and what it is worth beyond that.
    pub pool_fee: f64,
    pub swap_value: f64,
    /// For each way in which a fee market knows keys: a venue that has it.
    pub keyed: BTreeMap<KeyedBy, u32>,
    bridge: Address,
    tokens: Vec<Address>,
}

impl Menu {
    /// Without bridges and the sizes of transactions.
    pub fn new(venues: &VenuesView<'_>, classes: Vec<ClassModel>) -> Self {
        let (plan, configs) = (&venues.config(0).plan, || venues.fleets().map(|first| venues.config(first)));
        let kind = |(kind, _): &(TxKind, u64)| {
            let gas = |fork| {
                configs()
                    .find(|config| config.plan.fork.prices() == fork)
                    .map_or(0.0, |config| config.economy.expected_gas(*kind) as f64)
            };
            KindInMix {
                kind: *kind,
                usage: ExpectedUsage { gas: Fork::WITH_OWN_PRICES.map(gas), bytes: 0.0 },
                only: None,
            }
        };
        Self {
            classes,
            kinds: plan.demand.mix.iter().map(kind).collect(),
            routes: Vec::new(),
            worth_wei: plan.worth_milli_eth().map_or(0.0, |milli| milli as f64 * 1e15),
            pool_fee: plan.pool_fee().share(),
            swap_value: 0.0,
            bridge: contract(),
            tokens: venues.config(0).economy.tokens().to_vec(),
            keyed: venues
                .fleets()
                .filter_map(|first| Some((venues.config(first).keyed_by()?, first)))
                .collect(),
        }
    }

    /// What a user's call would touch.
    pub fn keys(
        &self,
        venues: &VenuesView<'_>,
        now_ns: u64,
        rpc_node: usize,
        kind: usize,
        draws: u32,
    ) -> FeeKeys {
        let keys_on =
            |core: &FleetCore| keys_now(core, now_ns, 0, &core.intended(rpc_node, kind as u8, draws));
        FeeKeys(
            self.keyed.iter().map(|(keyed_by, venue)| (*keyed_by, keys_on(venues.core(*venue)))).collect(),
        )
    }

    /// What a traveller's swap touches: the pool, and its tokens, which it does not declare.
    pub fn keys_of_pool(&self, venues: &VenuesView<'_>, pool: usize) -> FeeKeys {
        let economy = &venues.config(0).economy;
        let keys = self.keyed.keys().map(|keyed_by| {
            let tokens = economy.pair(pool).into_iter().filter(|_| *keyed_by == KeyedBy::WriteSet);
            (*keyed_by, std::iter::once(economy.pools()[pool]).chain(tokens).collect())
        });
        FeeKeys(keys.collect())
    }

    /// The keys of a deposit or a payout, with their probabilities. Each writes one of the tokens, and only a payout writes the bridge.
    pub fn keys_of_transfer(
        &self,
        keyed_by: Option<KeyedBy>,
        call: usize,
    ) -> impl Iterator<Item = (Address, f64)> {
        let by_writes = keyed_by == Some(KeyedBy::WriteSet);
        let tokens = if by_writes { &self.tokens[..] } else { &[] };
        let bridge = keyed_by.filter(|_| !by_writes || call == PAYOUT).map(|_| (self.bridge, 1.0));
        tokens.iter().map(|token| (*token, 1.0 / tokens.len() as f64)).chain(bridge)
    }

    /// The weight of each kind in the mix of a class.
    pub fn weights(&self, class: &ClassModel) -> impl Iterator<Item = u64> {
        self.kinds.iter().map(|common| {
            class.mix.iter().find(|(kind, _)| *kind == common.kind).map_or(0, |(_, weight)| *weight)
        })
    }
}

/// The accounts that may give a call a price or a wait of its own, by how a fee market knows them.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FeeKeys(pub Vec<(KeyedBy, Vec<Address>)>);

impl FeeKeys {
    pub fn on(&self, offer: &VenueOffer) -> &[Address] {
        self.0.iter().find(|(keyed_by, _)| Some(*keyed_by) == offer.keyed_by).map_or(&[], |(_, keys)| keys)
    }
}

/// What a user wants to do.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UserAction {
    /// Position in the mix.
    pub kind: usize,
    /// What a swap sells; 0 for other actions.
    pub swap_wei: f64,
    pub waiting_wei_per_s: f64,
}

impl UserAction {
    /// This action with a share of its amount.
    pub fn part(&self, share: f64) -> Self {
        Self { swap_wei: self.swap_wei * share, ..*self }
    }

    /// What it costs a user whose funds are on the venue; infinite if it is not offered there.
    pub fn cost_wei(&self, menu: &Menu, venue: usize, offer: &VenueOffer) -> f64 {
        let kind = &menu.kinds[self.kind];
        if !offer.is_open || kind.only.is_some_and(|only| only != venue) {
            return f64::INFINITY;
        }
        offer.fees_wei(kind.usage, ACTION)
            + offer.wait_s[ACTION] * self.waiting_wei_per_s
            + self.impact_wei(menu, offer)
    }

    /// The price impact of its swap on a venue.
    pub fn impact_wei(&self, menu: &Menu, offer: &VenueOffer) -> f64 {
        let sold_wei = self.swap_wei * (1.0 - menu.pool_fee);
        if sold_wei > 0.0 { sold_wei * sold_wei / (offer.depth * menu.worth_wei + sold_wei) } else { 0.0 }
    }

    /// What it is worth beyond the value that every action has.
    pub fn swap_value_wei(&self, menu: &Menu) -> f64 {
        self.swap_wei * menu.swap_value
    }
}

/// A venue as a user sees it for one action.
#[derive(Clone, Copy, Debug)]
pub(crate) struct VenueOffer {
    pub is_open: bool,
    pub fork: Fork,
    pub keyed_by: Option<KeyedBy>,
    /// The price of gas with the tip: for the action, a deposit and a payout.
    pub gas_wei: [f64; 3],
    /// The number of the action's lane, and the part of its price by which tips have risen there.
    pub lane: usize,
    pub tip_rise_wei: f64,
    /// The price of data, per byte and per transaction.
    pub byte_wei: f64,
    pub batch_wei: f64,
    /// From submission until confirmation, likewise for each.
    pub wait_s: [f64; 3],
    /// Relative to a constant-product pool with all liquidity.
    pub depth: f64,
}

impl VenueOffer {
    /// The fees for the gas and the data of one transaction.
    pub fn fees_wei(&self, usage: ExpectedUsage, call: usize) -> f64 {
        usage.gas(self.fork) * self.gas_wei[call] + usage.bytes * self.byte_wei + self.batch_wei
    }
}

/// Replaces costs by the probabilities of choosing them, and returns their inclusive cost.
fn logit(costs: &mut [f64], scale: f64) -> f64 {
    let least = costs.iter().copied().fold(f64::INFINITY, f64::min);
    let mut sum = 0.0;
    for cost in costs.iter_mut() {
        let excess = (*cost - least) / scale;
        // The excess is not a number if nothing is possible.
        *cost = match excess {
            0.0 => 1.0,
            ..NEGLIGIBLE => math::exp(-excess),
            _ => 0.0,
        };
        sum += *cost;
    }
    if sum <= 1.0 {
        return least;
    }
    costs.iter_mut().for_each(|weight| *weight /= sum);
    (least - scale * math::ln(sum)).max(0.0)
}

/// The options for one action. It is reused from action to action.
#[derive(Clone, Debug, Default)]
pub(crate) struct Options {
    scale_wei: f64,
    /// By venue: the cost of the action.
    direct_wei: Vec<f64>,
    /// By bridge and venue: the cost of a user who starts there, and the probability that a user goes there.
    bridged_wei: Vec<Vec<f64>>,
    destinations: Vec<Vec<f64>>,
    /// The probabilities of the alternatives in the last cost query.
    pub ways: Vec<f64>,
}

impl Options {
    pub fn consider(&mut self, menu: &Menu, policy: Policy, action: &UserAction, offers: &[VenueOffer]) {
        let routes = if policy == Policy::Cheapest { &menu.routes[..] } else { &[] };
        let cost_wei = |offer: &VenueOffer, usage, call: usize| {
            offer.fees_wei(usage, call) + offer.wait_s[call] * action.waiting_wei_per_s
        };
        self.direct_wei.clear();
        self.direct_wei
            .extend(offers.iter().enumerate().map(|(venue, offer)| action.cost_wei(menu, venue, offer)));
        let flat_wei = routes.iter().map(|route| route.flat_wei).reduce(f64::min).unwrap_or(0.0);
        let least_wei = self.direct_wei.iter().copied().fold(f64::INFINITY, f64::min);
        self.scale_wei = (BLUR * (least_wei + flat_wei)).max(1.0);
        self.bridged_wei.resize_with(routes.len(), Vec::new);
        self.destinations.resize_with(routes.len(), Vec::new);
        for ((route, from_wei), to_wei) in
            routes.iter().zip(&mut self.bridged_wei).zip(&mut self.destinations)
        {
            let served = || route.delays_s.iter().zip(offers);
            to_wei.clear();
            to_wei.extend(served().zip(&self.direct_wei).map(|((delay_s, offer), direct_wei)| {
                delay_s.map_or(f64::INFINITY, |_| direct_wei + cost_wei(offer, ExpectedUsage::PAYOUT, PAYOUT))
            }));
            let beyond_wei = logit(to_wei, self.scale_wei) + route.fee_wei(action);
            from_wei.clear();
            from_wei.extend(served().map(|(delay_s, offer)| {
                let deposit_wei = cost_wei(offer, ExpectedUsage::DEPOSIT, DEPOSIT);
                delay_s.map_or(f64::INFINITY, |delay_s| {
                    deposit_wei + delay_s * action.waiting_wei_per_s + beyond_wei
                })
            }));
        }
    }

    /// The inclusive cost for a user whose funds are on `home`; infinite if the action is unreachable. The ways are to act at
    /// home, and then each bridge.
    pub fn cost_from(&mut self, home: usize) -> f64 {
        self.ways.clear();
        self.ways.push(self.direct_wei[home]);
        self.ways.extend(self.bridged_wei.iter().map(|from_wei| from_wei[home]));
        logit(&mut self.ways, self.scale_wei)
    }

    /// The mean cost for a user with funds everywhere, who weights equally cheap venues by `share`. The ways are the venues.
    pub fn cost_anywhere(&mut self, share: impl Fn(usize) -> f64, scale_wei: f64) -> f64 {
        self.ways.clear();
        self.ways.extend(
            self.direct_wei.iter().enumerate().map(|(venue, wei)| wei - scale_wei * math::ln(share(venue))),
        );
        logit(&mut self.ways, scale_wei);
        let taken = self.ways.iter().zip(&self.direct_wei).filter(|(probability, _)| **probability > 0.0);
        taken
            .map(|(probability, wei)| probability * wei)
            .reduce(|sum, wei| sum + wei)
            .unwrap_or(f64::INFINITY)
    }

    /// By venue: the probability that a user of this bridge goes there.
    pub fn destinations(&self, bridge: usize) -> &[f64] {
        &self.destinations[bridge]
    }
}

/// The position that a uniform number falls on, given probabilities.
pub(super) fn pick(probabilities: &[f64], mut uniform: f64) -> usize {
    let position = probabilities.iter().position(|probability| {
        uniform -= probability;
        uniform < 0.0
    });
    position.or_else(|| probabilities.iter().rposition(|probability| *probability > 0.0)).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_logit_is_that_of_its_formula_and_survives_what_is_impossible() {
        let mut costs = [10.0, 10.0 + 2.0 * math::ln(3.0), f64::INFINITY, 1e300];
        let inclusive = logit(&mut costs, 2.0);
        assert!((costs[0] - 0.75).abs() < 1e-12 && costs[2..] == [0.0; 2], "{costs:?}");
        assert!((inclusive - (10.0 - 2.0 * math::ln(4.0 / 3.0))).abs() < 1e-12);
        let mut none = [f64::INFINITY; 2];
        assert_eq!((logit(&mut none, f64::INFINITY), none), (f64::INFINITY, [0.0; 2]));
        assert_eq!([0.0, 0.7, 0.8, 1.0].map(|uniform| pick(&[0.75, 0.25, 0.0], uniform)), [0, 0, 1, 1]);
    }
}
