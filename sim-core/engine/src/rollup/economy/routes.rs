//! Where the solver expects travellers to go.
//!
//! **Captures** the draws of [travellers](crate::rollup::users::travellers), and the best split of a small trade between pools of one price.
//! **Leaves out** differences in price. Those who trade anywhere follow them, so they begin at a venue in proportion to its depth.

use crate::rollup::users::decision::{Menu, VenueOffer};
use crate::rollup::users::journey::Journey;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::rollup::bridge::params::{PolicyPlan, TravellersPlan};

/// The probabilities of all venues except one; all 0 if no other has a share.
fn others(shares: &[f64], except: usize) -> impl Iterator<Item = (usize, f64)> {
    let others = move || shares.iter().copied().enumerate().filter(move |(at, _)| *at != except);
    let total = others().map(|(_, share)| share).sum::<f64>().max(f64::MIN_POSITIVE);
    others().map(move |(at, share)| (at, share / total))
}

/// The homes and targets of journeys, with their probabilities.
pub(super) fn ends(plan: &TravellersPlan, funds: &[f64], liquidity: &[f64]) -> Vec<(usize, usize, f64)> {
    let homes = funds.iter().copied().enumerate().filter(|(_, share)| *share > 0.0);
    let at_home = |(home, share)| (home, home, share);
    let to = |targets: &dyn Fn(usize) -> Vec<(usize, f64)>| {
        let from =
            |(home, share)| targets(home).into_iter().map(move |(target, part)| (home, target, share * part));
        homes.clone().flat_map(from).collect()
    };
    match (plan.policy, plan.target.map(|target| target as usize)) {
        _ if funds.len() == 1 => vec![(0, 0, 1.0)],
        (PolicyPlan::Local | PolicyPlan::Route { .. }, _) => homes.map(at_home).collect(),
        (PolicyPlan::Together { .. }, _) => liquidity.iter().copied().enumerate().map(at_home).collect(),
        (PolicyPlan::Move { .. }, Some(target)) => {
            others(funds, target).map(|(home, share)| (home, target, share)).collect()
        }
        (PolicyPlan::Move { .. } | PolicyPlan::Remote { .. }, _) => {
            to(&|home| others(liquidity, home).collect())
        }
        (PolicyPlan::Bridge { .. }, Some(target)) => to(&|_| vec![(target, 1.0)]),
        (PolicyPlan::Bridge { .. }, None) => to(&|_| liquidity.iter().copied().enumerate().collect()),
    }
}

/// Sets a journey's legs. A splittable one adds the deepest venues as far as that is profitable.
pub(super) fn lay(journey: &mut Journey, menu: &Menu, offers: &[VenueOffer]) {
    let Journey { strategy, home, legs, target, action, .. } = journey;
    legs.clear();
    legs.push((*target, 1.0));
    let (PolicyPlan::Route { chains, hop_cost_ppb, .. } | PolicyPlan::Together { chains, hop_cost_ppb }) =
        *strategy
    else {
        return;
    };
    let route = strategy.bridge().map(|bridge| &menu.routes[bridge as usize]);
    let is_served = |at: usize| offers[at].is_open && route.is_none_or(|route| route.delays_s[at].is_some());
    let mut deepest: Vec<usize> =
        (0..offers.len()).filter(|at| at != home && is_served(*at) && is_served(*home)).collect();
    deepest.cold_sort_by(|a, b| offers[*b].depth.total_cmp(&offers[*a].depth));
    let fee = route.map_or(0.0, |route| route.fee) * if strategy.returns() { 2.0 } else { 1.0 };
    // Amounts and losses are relative to a pool with all liquidity. Selling x at a depth d loses x² / d.
    let (size, here) = (action.swap_wei / menu.worth_wei, offers[*home].depth);
    let (mut least, mut there) = (size * size / here, 0.0);
    for count in 1..=deepest.len().min(chains as usize - 1) {
        there += offers[deepest[count - 1]].depth;
        let away = ((size / here - fee / 2.0) / (1.0 / here + 1.0 / there)).max(0.0);
        let loss = (size - away) * (size - away) / here
            + away * (away / there + fee)
            + count as f64 * hop_cost_ppb as f64 / 1e9;
        if loss < least {
            let parts = deepest[..count].iter().map(|at| (*at, away / size * offers[*at].depth / there));
            (least, *legs) = (loss, parts.chain([(*home, 1.0 - away / size)]).collect());
        }
    }
    // In a run, prices decide between parts that are nearly equal.
    let rank = |(at, share): &(usize, f64)| share * if at == home { 1.1 } else { 1.0 };
    *target = legs.iter().max_by(|a, b| rank(a).total_cmp(&rank(b))).map_or(*home, |(at, _)| *at);
}
