//! A steady state as a forecast. Congestion is judged by the same thresholds as in a run.

use super::Solver;
use crate::rollup::economy::expected;
use crate::rollup::economy::flows::{Flows, gas_wei, l1_prices};
use crate::rollup::economy::posting::byte_wei;
use crate::rollup::venue::sustain::LimitingResource;
use sim_model::rollup::economy::forecast::{
    CONGESTIBLE, ClassForecast, Congested, FORECAST_S, Forecast, VenueForecast,
};
use sim_model::rollup::economy::record::{
    DemandRecord, EquilibriumRecord, LOWERED, QUEUED_BLOCKS, RAISED, VenueRecord,
};
use sim_model::rollup::economy::state::State;
use sim_model::rollup::record::RollupsRecord;

impl Solver<'_> {
    pub fn forecast(&self, state: &State, has_jumped: bool) -> Forecast {
        let (terms, flows) = (&self.seen.terms, self.flows(state));
        let actions = flows.venues.iter().map(|flow| flow.actions).sum::<f64>().max(f64::MIN_POSITIVE);
        let venue = |at: usize| {
            let (solved, (target, capacity)) = (&state.venues[at], self.limits(at));
            VenueForecast {
                name: terms.venues[at].name(),
                share: flows.venues[at].actions / actions,
                liquidity_share: solved.liquidity,
                base_fee_wei: solved.base_fee_wei,
                interval_s: self.seen.venues[at].interval_s,
                txs_per_s: solved.txs_per_s,
                gas_per_s: solved.gas_per_s,
                bytes_per_s: terms.rate() * flows.venues[at].bytes * self.seen.bytes_ratio,
                capacity_gas_per_s: target.min(capacity),
            }
        };
        let classes = terms.menu.classes.iter().zip(&flows.served).map(|(class, served)| ClassForecast {
            name: class.name.clone(),
            considered_per_s: class.rate_milli_tps as f64 / 1e3,
            served_per_s: terms.rate() * served.actions,
            cost_wei: (served.actions > 0.0).then(|| served.cost_wei / served.actions),
        });
        Forecast {
            venues: (0..state.venues.len()).map(venue).collect(),
            classes: classes.collect(),
            blob_fee_wei: l1_prices(terms, state).blob_gas_wei,
            has_jumped,
            congestion_shares: self.congestion_shares(state, &flows),
        }
    }

    /// The same as the rows of a day. The fleets have the chain numbers from `first_fleet` on.
    pub fn rows(&self, state: &State, jump: Option<f64>, first_fleet: u32) -> RollupsRecord {
        let (terms, flows, mut rows) = (&self.seen.terms, self.flows(state), RollupsRecord::default());
        let actions = expected::actions(self.seen, &self.typical, state);
        for (at, (venue, solved)) in terms.venues.iter().zip(&state.venues).enumerate() {
            let (seen, (target, capacity)) = (&self.seen.venues[at], self.limits(at));
            let chain = if venue.plan.is_l1() { venue.plan.l1 } else { first_fleet + venue.fleet as u32 };
            let [gas_fees_wei_per_s, revenue_wei_per_s, posting_wei_per_s] =
                self.accounts_wei_per_s(state, &flows, at);
            let dearest_wei = solved.local_fees_wei.values().copied().fold(solved.base_fee_wei, f64::max);
            rows.venues.push(VenueRecord {
                chain,
                rollup: venue.rollup,
                is_open: solved.is_open,
                funds_share: state.funds_on(at, &terms.groups),
                liquidity_share: solved.liquidity,
                base_fee_wei: solved.base_fee_wei,
                surcharge_wei: dearest_wei - solved.base_fee_wei + solved.tip_rise_wei,
                queue_s: solved.queue_s,
                gas_limit: seen.gas_limit,
                gas_fees_wei: gas_fees_wei_per_s * FORECAST_S,
                revenue_wei_per_s,
                cost_wei_per_s: if solved.is_open {
                    posting_wei_per_s + venue.fixed_wei_per_s()
                } else {
                    0.0
                },
                other_shares: None,
                appeal: solved.appeal,
                expected_share: Some(flows.venues[at].actions),
                is_link_slowest: seen.slowest == Some(LimitingResource::Link),
                limit: Some(CONGESTIBLE[self.congested(at) as usize]),
                capacity_gas_per_s: Some(target.min(capacity)),
                gas_per_s: Some(solved.gas_per_s),
                follower_bps: seen
                    .machine_costs
                    .filter(|_| venue.plan.followers > 0)
                    .map(|costs| 8.0 * costs.feed_bytes_per_gas() * solved.gas_per_s),
            });
            for ((group, funds), by_venue) in terms.groups.iter().zip(&state.funds).zip(&actions) {
                let (rollup, region, class, (actions, abstained)) =
                    (venue.rollup, group.region, group.class as u32, by_venue[at]);
                rows.demand.push(DemandRecord {
                    chain,
                    rollup,
                    region,
                    class,
                    funds_share: funds[at],
                    abstained,
                    actions,
                });
            }
        }
        let (blob_fee_wei, blob_floor_wei) =
            (l1_prices(terms, state).blob_gas_wei, terms.blob_floor_wei(state));
        rows.equilibria.push(EquilibriumRecord {
            blob_fee_wei,
            blob_floor_wei,
            jump,
            ..EquilibriumRecord::default()
        });
        rows
    }

    fn congestion_shares(&self, state: &State, flows: &Flows) -> [f64; 6] {
        let (terms, prices, mut costs_wei) = (&self.seen.terms, l1_prices(&self.seen.terms, state), [0.0; 6]);
        for (at, (venue, flow)) in terms.venues.iter().zip(&flows.venues).enumerate() {
            let (solved, plan) = (&state.venues[at], &venue.plan);
            if prices.blob_gas_wei > RAISED * terms.blob_floor_wei(state) {
                costs_wei[Congested::Blobs as usize] += flow.bytes * byte_wei(plan, prices);
            }
            let least_wei =
                venue.floor_wei().max(if plan.is_l1() { plan.median_tip_wei() as f64 } else { 1.0 });
            let dearest_wei = solved.local_fees_wei.values().copied().fold(solved.base_fee_wei, f64::max);
            if dearest_wei + solved.tip_rise_wei > RAISED * least_wei
                || solved.queue_s * 1e9 > QUEUED_BLOCKS * plan.rules.block_ns as f64
            {
                let plain_wei = gas_wei(terms, state, at, &[]);
                let surcharges = flow
                    .gas_by_key
                    .iter()
                    .map(|(key, gas)| gas * (gas_wei(terms, state, at, &[*key]) - plain_wei));
                costs_wei[self.congested(at) as usize] +=
                    flow.gas * plain_wei + surcharges.sum::<f64>() + flow.waiting_wei_per_s * solved.queue_s
                        - flow.relief_wei(solved).iter().sum::<f64>();
            }
        }
        let all_wei = flows.served.iter().map(|served| served.cost_wei).sum::<f64>().max(f64::MIN_POSITIVE);
        costs_wei.map(|wei| wei / all_wei)
    }

    /// The actions per second that a venue can carry.
    pub fn actions_per_s(&self, at: usize) -> f64 {
        let (terms, (target, capacity)) = (&self.seen.terms, self.limits(at));
        let gas = self.seen.venues[at].gas_ratio * terms.mean(|usage| usage.gas(terms.venues[at].plan.fork));
        target.min(capacity) / gas
    }

    /// The same, if its machines or their links are its limit.
    pub fn machine_actions_per_s(&self, at: usize) -> Option<f64> {
        matches!(self.congested(at), Congested::Sequencer | Congested::Follower | Congested::Link)
            .then(|| self.actions_per_s(at))
    }

    /// What limits a venue.
    fn congested(&self, at: usize) -> Congested {
        let (plan, seen, (target, capacity)) =
            (&self.seen.terms.venues[at].plan, &self.seen.venues[at], self.limits(at));
        match seen.slowest.filter(|_| seen.gas_limit < LOWERED * plan.rules.gas_limit as f64) {
            _ if plan.is_l1() => Congested::L1,
            Some(LimitingResource::Sequencer) => Congested::Sequencer,
            Some(LimitingResource::Follower) => Congested::Follower,
            Some(LimitingResource::Link) => Congested::Link,
            None if target.min(capacity) >= 1.0 / seen.loaded_s_per_gas() => Congested::Sequencer,
            None => Congested::Block,
        }
    }
}
