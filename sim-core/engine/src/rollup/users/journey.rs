//! What a traveller expects an operation to cost. The solver shares it.
//!
//! **Captures** the costs of [any action](super::decision) for every leg. Legs run in parallel, so the slowest decides the wait.
//! **Leaves out** gains from differences between the pools' prices, and the risk of failure.

use super::decision::{ACTION, DEPOSIT, ExpectedUsage, FeeKeys, Menu, PAYOUT, UserAction, VenueOffer};
use parallel_evm::contracts::amm::Fee;
use sim_model::rollup::bridge::params::PolicyPlan;

#[derive(Clone, Debug)]
pub(crate) struct Journey {
    pub action: UserAction,
    pub keys: FeeKeys,
    pub strategy: PolicyPlan,
    pub home: usize,
    /// The venue that gets the largest part, on which the action counts.
    pub target: usize,
    /// Venues with their shares of the amount.
    pub legs: Vec<(usize, f64)>,
}

impl Journey {
    /// The transfers of the leg to a venue: their bridge, source and destination.
    pub fn transfers(&self, venue: usize) -> impl Iterator<Item = [usize; 3]> {
        let (home, ways) = (self.home, 1 + usize::from(self.strategy.returns()));
        let bridge = self.strategy.bridge().filter(|_| venue != home).map(|bridge| bridge as usize);
        bridge.into_iter().flat_map(move |bridge| [[bridge, home, venue], [bridge, venue, home]]).take(ways)
    }

    /// What its amount adds to its value. The pools' fee takes nothing from one without a trade.
    pub fn amount_value_wei(&self, menu: &Menu) -> f64 {
        let unpaid = if self.strategy.trades() { 0.0 } else { menu.pool_fee - Fee::default().share() };
        self.action.swap_wei * (menu.swap_value + unpaid)
    }

    /// Its cost; infinite if a leg is unreachable.
    pub fn cost_wei(&self, menu: &Menu, offers: &[VenueOffer]) -> f64 {
        let (mut cost_wei, mut longest_s) = (0.0, 0.0);
        for (venue, share) in self.legs.iter().copied() {
            let (part, mut wait_s) = (UserAction { waiting_wei_per_s: 0.0, ..self.action.part(share) }, 0.0);
            if self.strategy.trades() {
                cost_wei += part.cost_wei(menu, venue, &offers[venue]);
                wait_s += offers[venue].wait_s[ACTION];
            }
            for [bridge, from, to] in self.transfers(venue) {
                let route = &menu.routes[bridge];
                let Some(delay_s) = route.delays_s[to]
                    .and(route.delays_s[from])
                    .filter(|_| offers[from].is_open && offers[to].is_open)
                else {
                    return f64::INFINITY;
                };
                cost_wei += route.fee_wei(&part)
                    + offers[from].fees_wei(ExpectedUsage::DEPOSIT, DEPOSIT)
                    + offers[to].fees_wei(ExpectedUsage::PAYOUT, PAYOUT);
                wait_s += offers[from].wait_s[DEPOSIT] + delay_s + offers[to].wait_s[PAYOUT];
            }
            longest_s = f64::max(longest_s, wait_s);
        }
        cost_wei + longest_s * self.action.waiting_wei_per_s
    }
}
