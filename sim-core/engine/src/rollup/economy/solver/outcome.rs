//! A steady state as a forecast. Congestion is judged by the same thresholds as in a run.

use super::Solver;
use crate::rollup::economy::flows::{Flows, gas_wei, l1_prices};
use crate::rollup::economy::posting::byte_wei;
use crate::rollup::venue::sustain::LimitingResource;
use sim_model::rollup::economy::forecast::{ClassForecast, Congested, Forecast, VenueForecast};
use sim_model::rollup::economy::record::{LOWERED, QUEUED_BLOCKS, RAISED};
use sim_model::rollup::economy::state::State;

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

    /// The actions per second that a venue carries, if its machines or their links are its limit.
    pub fn machine_actions_per_s(&self, at: usize) -> Option<f64> {
        let (terms, (target, capacity)) = (&self.seen.terms, self.limits(at));
        let gas = self.seen.venues[at].gas_ratio * terms.mean(|usage| usage.gas(terms.venues[at].plan.fork));
        matches!(self.congested(at), Congested::Sequencer | Congested::Follower | Congested::Link)
            .then_some(target.min(capacity) / gas)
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
