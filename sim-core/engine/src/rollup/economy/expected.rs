//! The actions that the solver expects in a day of a steady state, and what they cost, as a run would record them.

use super::flows::{ActionValues, Decision, Typical, Way, flows_noting};
use super::observed::Observed;
use crate::rollup::users::decision::{
    ACTION, BridgeRoute, DEPOSIT, ExpectedUsage, Menu, PAYOUT, UserAction, VenueOffer,
};
use crate::rollup::users::journey::Journey;
use sim_model::rollup::economy::forecast::FORECAST_S;
use sim_model::rollup::economy::record::ActionTotals;
use sim_model::rollup::economy::state::State;

/// What one action pays, or the weighted sum over many. The counts of `totals` are not used.
#[derive(Clone, Copy, Default)]
struct Paid {
    totals: ActionTotals,
    actions: f64,
    bridged: f64,
}

impl Paid {
    fn call(&mut self, offer: &VenueOffer, usage: ExpectedUsage, call: usize) {
        self.totals.gas_wei += usage.gas(offer.fork) * offer.gas_wei[call];
        self.totals.data_wei += usage.bytes * offer.byte_wei;
    }

    /// Pays for an action on a venue, and returns its wait, s.
    fn act(&mut self, menu: &Menu, action: &UserAction, offer: &VenueOffer) -> f64 {
        self.call(offer, menu.kinds[action.kind].usage, ACTION);
        self.totals.impact_wei += action.impact_wei(menu, offer);
        self.totals.pool_fees_wei += action.swap_wei * menu.pool_fee;
        offer.wait_s[ACTION]
    }

    /// Pays for a transfer between two venues, and returns its wait, s.
    fn bridge(
        &mut self,
        route: &BridgeRoute,
        action: &UserAction,
        offers: &[VenueOffer],
        [from, to]: [usize; 2],
    ) -> f64 {
        self.call(&offers[from], ExpectedUsage::DEPOSIT, DEPOSIT);
        self.call(&offers[to], ExpectedUsage::PAYOUT, PAYOUT);
        self.totals.bridge_wei += route.fee_wei(action);
        self.bridged = 1.0;
        offers[from].wait_s[DEPOSIT] + route.delays_s[from].unwrap_or(0.0) + offers[to].wait_s[PAYOUT]
    }

    /// Pays for all legs of a journey, and returns the longest wait, s.
    fn travel(&mut self, menu: &Menu, journey: &Journey, offers: &[VenueOffer]) -> f64 {
        let leg_s = |&(venue, share): &(usize, f64)| {
            let part = journey.action.part(share);
            let acting_s =
                if journey.strategy.trades() { self.act(menu, &part, &offers[venue]) } else { 0.0 };
            let transfers = journey.transfers(venue);
            transfers.fold(acting_s, |wait_s, [bridge, from, to]| {
                wait_s + self.bridge(&menu.routes[bridge], &part, offers, [from, to])
            })
        };
        journey.legs.iter().map(leg_s).fold(0.0, f64::max)
    }

    /// Its totals, if each unit of its weight stands for this many actions. The sums keep their means although the counts are rounded.
    fn counted(&self, considered: f64) -> ActionTotals {
        let served = (self.actions * considered).round();
        let scale = if served > 0.0 { served / self.actions } else { 0.0 };
        let (served, bridged) = (served as u64, (self.bridged * scale).round() as u64);
        ActionTotals { begun: served, served, bridged, ..self.totals.scaled(scale) }
    }
}

/// By group of users and venue: the actions that go there, and those from which the users with funds there abstain.
pub(super) fn actions(
    seen: &Observed,
    typical: &[Typical<'_>],
    state: &State,
) -> Vec<Vec<(ActionTotals, u64)>> {
    let (terms, menu) = (&seen.terms, &*seen.terms.menu);
    let mut sums = vec![vec![(Paid::default(), 0.0); state.venues.len()]; terms.groups.len()];
    let values: Vec<_> =
        terms.groups.iter().map(|group| ActionValues::new(menu.classes[group.class].value)).collect();
    flows_noting(seen, typical, state, |decision| {
        let Decision { group, action, offers, weight, cost_wei, sure_wei, probability, way } = decision;
        let (sums, abstaining) = (&mut sums[group], weight * (1.0 - probability));
        match way {
            Way::From(home, _) | Way::Travel(&Journey { home, .. }) => sums[home].1 += abstaining,
            Way::Anywhere(_) => {
                sums.iter_mut().zip(&state.funds[group]).for_each(|(sum, share)| sum.1 += abstaining * share);
            }
        }
        if weight * probability == 0.0 {
            return;
        }
        let value_wei = values[group].mean_of_taken_wei(cost_wei, sure_wei, probability);
        let mut take = |venue: usize, share: f64, pay: &dyn Fn(&mut Paid) -> f64| {
            // An option that nobody takes may have an infinite cost.
            if share > 0.0 {
                let (mut paid, sum, weight) =
                    (Paid::default(), &mut sums[venue].0, weight * probability * share);
                let waiting_wei = pay(&mut paid) * action.waiting_wei_per_s;
                sum.totals += ActionTotals { waiting_wei, value_wei, ..paid.totals }.scaled(weight);
                (sum.actions, sum.bridged) = (sum.actions + weight, sum.bridged + weight * paid.bridged);
            }
        };
        match way {
            Way::Travel(journey) => take(journey.target, 1.0, &|paid| paid.travel(menu, journey, offers)),
            Way::Anywhere(options) => {
                for (venue, share) in options.ways.iter().enumerate() {
                    take(venue, *share, &|paid| paid.act(menu, action, &offers[venue]));
                }
            }
            Way::From(home, options) => {
                take(home, options.ways[0], &|paid| paid.act(menu, action, &offers[home]));
                for (bridge, way) in options.ways[1..].iter().enumerate() {
                    for (venue, share) in options.destinations(bridge).iter().enumerate() {
                        take(venue, way * share, &|paid| {
                            paid.bridge(&menu.routes[bridge], action, offers, [home, venue])
                                + paid.act(menu, action, &offers[venue])
                        });
                    }
                }
            }
        }
    });
    let considered = terms.rate() * FORECAST_S;
    let counted =
        |(paid, abstained): &(Paid, f64)| (paid.counted(considered), (abstained * considered).round() as u64);
    sums.iter().map(|by_venue| by_venue.iter().map(counted).collect()).collect()
}
