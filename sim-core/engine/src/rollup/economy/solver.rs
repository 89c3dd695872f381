//! The steady state of an economy under the measurements of a run.
//!
//! All slow variables move a little in every step, as they would over hours or weeks, so only stable states are found:
//!
//! | variable | moves until |
//! |---|---|
//! | a venue's base fee | its gas is at the target, or the fee at its minimum |
//! | the local price of a key | the key's gas is at its target, or the price at the base fee |
//! | the rise of its tips | its load fits into its blocks, beside what the lanes reserve |
//! | its queue | its machines keep up, and its load fits into its blocks if it takes no tips |
//! | the tip or the queue of a lane | its load fits into the lane, or it pays as much as other transactions |
//! | the blob fee | blobs are at the target, or the fee at its reserve price |
//! | a region's funds | the share of a venue is proportional to its appeal, and to its mean cost to the power of minus the elasticity of substitution |
//! | liquidity | returns are equal |
//!
//! Then the venue with the largest loss closes, if one with a fixed cost has a loss, and the rest settles again.
//!
//! **Leaves out** bursts and throttles, which raise tips in a run, and the travellers' funds, which do not move. Queues are first come,
//! first served. The gas of traders is proportional to that of users, and the prices of concentrated pools stay within their ranges.

mod appeal;
mod outcome;
mod space;

use self::space::BlockLoad;
use super::flows::{Flows, Typical, flows, gas_wei, l1_prices, typical};
use super::liquidity::{arbitrage_interval_s, arbitrage_loss_at, equal_returns};
use super::observed::Observed;
use super::obstacles;
use super::posting::{byte_wei, posting};
use super::steps::{Auctioneer, PACE, Pacer, Response};
use crate::rollup::liquidity::pool::concentration;
use crate::rollup::users::decision::UserAction;
use parallel_evm::Address;
use sim_model::chain::lanes::Premium;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::math;
use sim_model::rollup::economy::params::EquilibriumModel;
use sim_model::rollup::economy::state::{SHARE_MIN, State, normalised};
use sim_model::rollup::params::FeesPlan;
use std::collections::BTreeMap;

/// The maximum number of steps, and the imbalance at which they end.
const STEPS_MAX: u32 = 6_000;
const SETTLED: f64 = 3e-4;
/// The pace of liquidity while a venue is congested. Faster liquidity would chase the fees in a cycle.
const SLOW_PACE: f64 = 0.03;
/// A state is stable if it comes back this close after the largest venue has gained this much on the smallest. The test is
/// repeated at most `PUSHES_MAX` times.
const RETURNED: f64 = 0.02;
const PUSH: f64 = 0.2;
const PUSHES_MAX: u32 = 5;
const NO_ROOM: &str = "; `chain.blobs.others`, or batches that `batch.max_delay` forces, may exceed the blob target at any price";
/// Prices stay below this, wei.
const PRICE_MAX_WEI: f64 = 1e15;
/// A queue moves in proportion to its length plus this, s, and stays below `QUEUE_MAX_S`.
const QUEUE_OFFSET_S: f64 = 0.05;
const QUEUE_MAX_S: f64 = 86_400.0;

/// The auctioneers of one venue.
#[derive(Clone)]
struct Auctioneers {
    fee: Auctioneer,
    tip: Auctioneer,
    queue: Auctioneer,
    lanes: Vec<Auctioneer>,
}

impl Auctioneers {
    fn new(lanes: usize) -> Self {
        let new = Auctioneer::NEW;
        Self { fee: new, tip: new, queue: new, lanes: vec![new; lanes] }
    }
}

/// The variable that is furthest from its steady state.
struct Imbalance {
    size: f64,
    what: &'static str,
    venue: Option<usize>,
}

impl Imbalance {
    fn note(&mut self, size: f64, what: &'static str, venue: Option<usize>) {
        if size > self.size || size.is_nan() {
            *self = Self { size, what, venue };
        }
    }
}

pub(crate) struct Solver<'a> {
    seen: &'a Observed,
    plan: EquilibriumModel,
    /// By class.
    typical: Vec<Typical<'a>>,
    /// The elasticity of the funds; 0 if they stay.
    substitution: f64,
}

impl<'a> Solver<'a> {
    pub fn new(seen: &'a Observed, plan: EquilibriumModel) -> Self {
        let substitution = if plan.moves_funds { seen.terms.plan.substitution_ppm as f64 / 1e6 } else { 0.0 };
        Self {
            seen,
            plan,
            typical: seen.terms.menu.classes.iter().map(|class| typical(&seen.terms, class)).collect(),
            substitution,
        }
    }

    fn flows(&self, state: &State) -> Flows {
        flows(self.seen, &self.typical, state)
    }

    /// The share of all considered actions that each venue is expected to get.
    pub fn shares(&self, state: &State) -> Vec<f64> {
        self.flows(state).venues.iter().map(|flow| flow.actions).collect()
    }

    /// The largest difference in a venue's share of the actions, funds or liquidity, or a fifth of the relative difference in
    /// the users' mean cost, which catches prices that move few users.
    pub fn distance(&self, a: &State, b: &State) -> f64 {
        let (groups, [of_a, of_b]) = (&self.seen.terms.groups, [a, b].map(|state| self.flows(state)));
        let differences = (0..a.venues.len()).flat_map(|at| {
            [
                of_a.venues[at].actions - of_b.venues[at].actions,
                a.funds_on(at, groups) - b.funds_on(at, groups),
                a.venues[at].liquidity - b.venues[at].liquidity,
            ]
        });
        let cost = math::ln(of_a.burden_wei.max(1.0) / of_b.burden_wei.max(1.0)) / 5.0;
        differences.chain([cost]).map(f64::abs).fold(0.0, f64::max)
    }

    /// The steady state that `state` leads to, or what does not settle.
    pub fn solve(&self, state: State) -> Result<State, String> {
        self.solve_watched(state, &mut |_| ())
    }

    /// Like `solve`, but passes every step to `watch`.
    pub fn solve_watched(&self, mut state: State, watch: &mut dyn FnMut(&State)) -> Result<State, String> {
        let terms = &self.seen.terms;
        terms.place_funds(&mut state);
        state.blob_fee_wei = Some(l1_prices(terms, &state).blob_gas_wei);
        loop {
            let flows = self.settle_stably(&mut state, watch)?;
            let open = || (0..state.venues.len()).filter(|at| state.venues[*at].is_open);
            let losses = open().filter(|at| terms.venues[*at].fixed_wei_per_s() > 0.0);
            let worst = losses.map(|at| (self.profit_wei_per_s(&state, &flows, at), at));
            match worst.min_by(|a, b| a.0.total_cmp(&b.0)) {
                Some((profit, at)) if profit < 0.0 && self.plan.closes() && open().count() > 1 => {
                    close(&mut state, at);
                    terms.place_funds(&mut state);
                }
                _ => return Ok(state),
            }
        }
    }

    /// What the run could not sustain in a steady state, although prices have settled.
    pub fn obstacle(&self, state: &State) -> Option<String> {
        obstacles::first(self.seen, state, &self.flows(state))
    }

    /// The same, or else what only a full run would show.
    pub fn obstacle_to_forecast(&self, state: &State) -> Option<String> {
        self.obstacle(state).or_else(|| obstacles::throttled(self.seen, state, &self.flows(state)))
    }

    fn profit_wei_per_s(&self, state: &State, flows: &Flows, at: usize) -> f64 {
        let [_, revenue_wei, posting_wei] = self.accounts_wei_per_s(state, flows, at);
        revenue_wei - posting_wei - self.seen.terms.venues[at].fixed_wei_per_s()
    }

    /// A venue's gas fees, its whole revenue, and what it pays for posting.
    fn accounts_wei_per_s(&self, state: &State, flows: &Flows, at: usize) -> [f64; 3] {
        let (terms, flow) = (&self.seen.terms, &flows.venues[at]);
        let (venue, rate, prices) = (&terms.venues[at], terms.rate(), l1_prices(terms, state));
        let price_wei = |keys: &[Address]| gas_wei(terms, state, at, keys);
        let surcharges_wei: f64 =
            flow.gas_by_key.iter().map(|(key, gas)| gas * (price_wei(&[*key]) - price_wei(&[]))).sum();
        let gas_fees_wei = flow.gas * price_wei(&[]) + surcharges_wei - flow.relief_wei(&state.venues[at])[0];
        let revenue_wei = rate * (gas_fees_wei + flow.bytes * byte_wei(&venue.plan, prices));
        let posted = posting(&venue.plan, rate * flow.bytes, rate * flow.transactions, prices);
        [rate * gas_fees_wei, revenue_wei, posted.cost_wei]
    }

    /// Steps also end on a tie between venues that any difference would break, so a settled state is pushed and must return.
    fn settle_stably(&self, state: &mut State, watch: &mut dyn FnMut(&State)) -> Result<Flows, String> {
        let mut flows = self.settle(state, false, watch)?;
        let has_network_effect = self.plan.moves_liquidity && state.venues.len() > 1;
        for _ in 0..if has_network_effect { PUSHES_MAX } else { 0 } {
            let before = state.clone();
            let mut order: Vec<usize> = (0..state.venues.len()).collect();
            order.cold_sort_by(|a, b| before.venues[*b].liquidity.total_cmp(&before.venues[*a].liquidity));
            let mut factors = vec![1.0; order.len()];
            (0..).zip(&order).for_each(|(rank, at)| factors[*at] += PUSH / math::pow(2.0, f64::from(rank)));
            let pushed =
                |shares: &[f64]| normalised(shares.iter().zip(&factors).map(|(a, b)| a * b).collect());
            let liquidity =
                pushed(&before.venues.iter().map(|current| current.liquidity).collect::<Vec<_>>());
            state.venues.iter_mut().zip(&liquidity).for_each(|(current, share)| current.liquidity = *share);
            if self.plan.moves_funds {
                state.funds = before.funds.iter().map(|funds| pushed(funds)).collect();
                self.seen.terms.place_funds(state);
            }
            let after = self.settle(state, false, watch)?;
            let gap = |state: &State| {
                state
                    .venues
                    .iter()
                    .zip(&liquidity)
                    .map(|(venue, share)| (venue.liquidity - share).abs())
                    .fold(0.0, f64::max)
            };
            // Liquidity that stays wherever it is put has no reason to leave its place.
            if gap(state) < SETTLED && gap(&before) > 10.0 * SETTLED {
                *state = before;
                break;
            }
            flows = after;
            if self.distance(&before, state) <= RETURNED {
                break;
            }
        }
        Ok(flows)
    }

    /// The flows of a state, without the part of the costs that a raised blob fee adds on every venue. Users compare costs
    /// as ratios, which a common surcharge would dilute.
    fn compared_flows(&self, state: &State) -> Flows {
        let (mut flows, floor_wei) = (self.flows(state), self.seen.terms.blob_floor_wei(state));
        if self.plan.moves_funds && state.blob_fee_wei > Some(floor_wei) {
            let cheap = self.flows(&State { blob_fee_wei: Some(floor_wei), ..state.clone() });
            let groups = flows.burdens_wei.iter_mut().zip(cheap.burdens_wei).zip(&self.seen.terms.groups);
            for ((burdens_wei, cheap_wei), group) in groups {
                let open = (0..cheap_wei.len()).filter(|at| state.venues[*at].is_open);
                let common_wei = open.map(|at| burdens_wei[at] - cheap_wei[at]).fold(f64::INFINITY, f64::min);
                burdens_wei.iter_mut().for_each(|wei| *wei -= common_wei);
                flows.burden_wei -= group.weight * common_wei;
            }
        }
        flows
    }

    /// With `fits`, appeals move so that the given shares stay.
    fn settle(&self, state: &mut State, fits: bool, watch: &mut dyn FnMut(&State)) -> Result<Flows, String> {
        // The last ones set the blob fee.
        let lanes = self.seen.terms.venues.iter().map(|venue| venue.plan.lanes.all.len());
        let mut auctioneers: Vec<_> = lanes.chain([0]).map(Auctioneers::new).collect();
        let (mut pacer, mut steps, mut local) = (Pacer::new(), 0, BTreeMap::new());
        loop {
            let (flows, mut worst) =
                (self.compared_flows(state), Imbalance { size: 0.0, what: "", venue: None });
            self.move_prices(state, &flows, &mut auctioneers, &mut worst);
            self.move_local_prices(state, &flows, &mut local, &mut worst);
            if fits {
                self.move_appeals(state, &flows, &mut worst)?;
            } else if self.plan.moves_funds {
                self.move_funds(state, &flows, &auctioneers, &mut pacer, &mut worst);
            }
            if self.plan.moves_liquidity {
                self.move_liquidity(state, &flows, &mut worst);
            }
            watch(state);
            steps += 1;
            // Waits follow the load of the previous step.
            if worst.size < SETTLED && steps > 1 {
                return Ok(flows);
            }
            if steps == STEPS_MAX || worst.size.is_nan() {
                let venue_suffix = |at: usize| format!(" of `{}`", self.seen.terms.venues[at].name());
                return Err(format!(
                    "{}{} does not settle{}",
                    worst.what,
                    worst.venue.map(venue_suffix).unwrap_or_default(),
                    if worst.venue.is_none() {
                        NO_ROOM
                    } else {
                        "; a lower `economy.substitution` may calm it"
                    }
                ));
            }
        }
    }

    /// The gas per second at which a venue's base fee is steady, and its capacity.
    fn limits(&self, at: usize) -> (f64, f64) {
        let (plan, seen) = (&self.seen.terms.venues[at].plan, &self.seen.venues[at]);
        let block_s = plan.rules.block_ns as f64 / 1e9;
        let target = match &plan.rules.fees {
            FeesPlan::Eip1559(market) => seen.gas_limit / market.elasticity as f64 / block_s,
            FeesPlan::Local(market) => seen.gas_limit / market.base.elasticity as f64 / block_s,
            FeesPlan::Windows(targets) => {
                targets.iter().map(|current| current.gas_per_s).min().unwrap_or(u64::MAX) as f64
            }
        };
        (target, self.block_gas_per_s(at).min(1.0 / seen.loaded_s_per_gas()))
    }

    /// The gas per second that fits into a venue's blocks.
    fn block_gas_per_s(&self, at: usize) -> f64 {
        let (plan, seen) = (&self.seen.terms.venues[at].plan, &self.seen.venues[at]);
        let size_bytes =
            Some(plan.limits().size_bytes as f64).filter(|bytes| *bytes > 0.0).unwrap_or(f64::INFINITY);
        seen.gas_limit.min(size_bytes / seen.bytes_per_gas) / (plan.rules.block_ns as f64 / 1e9)
    }

    fn move_prices(
        &self,
        state: &mut State,
        flows: &Flows,
        auctioneers: &mut [Auctioneers],
        worst: &mut Imbalance,
    ) {
        let (terms, prices) = (&self.seen.terms, l1_prices(&self.seen.terms, state));
        let (rate, mut blobs_per_s, mut posted_gas_per_s) = (terms.rate(), 0.0, 0.0);
        let mean = |quantity: &dyn Fn(&UserAction) -> f64| {
            let of_class = |class: usize| {
                self.typical[class].iter().map(|(action, _, weight)| weight * quantity(action)).sum::<f64>()
            };
            terms.groups.iter().map(|group| group.weight * of_class(group.class)).sum::<f64>()
        };
        let response = |quantity: f64| Response {
            per_price: quantity / flows.burden_wei.max(1.0),
            substitution: self.substitution,
        };
        let to_fee = response(terms.mean(|usage| usage.gas(terms.common().fork)));
        let to_queue = response(mean(&|action| action.waiting_wei_per_s));
        let gas_per_s = |at: usize| rate * flows.venues[at].gas * self.seen.venues[at].gas_ratio;
        for (at, (current, flow)) in state.venues.iter_mut().zip(&flows.venues).enumerate() {
            let (venue, (target, capacity), Auctioneers { fee, tip, queue, lanes }) =
                (&terms.venues[at], self.limits(at), &mut auctioneers[at]);
            (current.txs_per_s, current.gas_per_s) = (rate * flow.transactions, gas_per_s(at));
            // The L1 is the last venue.
            current.gas_per_s += if venue.plan.is_l1() { posted_gas_per_s } else { 0.0 };
            // A sequencer's CPU also executes the other rollups of its node, and those that it verifies.
            let verifies = |other: usize| {
                terms
                    .plan
                    .bridges
                    .iter()
                    .any(|bridge| bridge.verifies([venue.fleet, terms.venues[other].fleet]))
            };
            let hosted = (0..terms.venues.len())
                .filter(|other| terms.venues[*other].host() == venue.host() || verifies(*other));
            let (plan, block_gas_per_s, mut busy) = (&venue.plan, self.block_gas_per_s(at), 0.0);
            if hosted.clone().count() > 1 && !plan.is_l1() && !plan.is_based() {
                busy =
                    hosted.map(|other| gas_per_s(other) * self.seen.venues[other].loaded_s_per_gas()).sum();
            }
            let mut is_gas_scarce = !plan.lanes.is_empty();
            if target < capacity {
                let range = [venue.floor_wei().max(1.0), PRICE_MAX_WEI];
                let size = fee.adjust(&mut current.base_fee_wei, range, current.gas_per_s / target, to_fee);
                worst.note(size, "the base fee", Some(at));
            } else if capacity < block_gas_per_s {
                (current.base_fee_wei, busy) =
                    (venue.floor_wei(), f64::max(busy, current.gas_per_s / capacity));
            } else {
                (current.base_fee_wei, is_gas_scarce) = (venue.floor_wei(), true);
            }
            // Where the base fee holds gas at its target, only lanes can make it scarce.
            let gas_limit_per_s = if is_gas_scarce { block_gas_per_s } else { f64::INFINITY };
            let load = BlockLoad::of(self.seen, at, flow, current.gas_per_s, gas_limit_per_s);
            current.lane_txs_per_s = rate * flow.lanes.iter().map(|lane| lane.transactions).sum::<f64>();
            current.lanes.resize(lanes.len(), Premium::default());
            let usual_wei = (venue.floor_wei() + plan.median_tip_wei() as f64).max(1.0);
            if plan.takes_tips() {
                let size = tip.adjust_premium(
                    &mut current.tip_rise_wei,
                    [usual_wei, PRICE_MAX_WEI],
                    load.shared,
                    to_fee,
                );
                worst.note(size, "the tip", Some(at));
            } else {
                busy = f64::max(busy, load.shared);
            }
            let size =
                queue.adjust_premium(&mut current.queue_s, [QUEUE_OFFSET_S, QUEUE_MAX_S], busy, to_queue);
            worst.note(size, "the queue", Some(at));
            for ((own, auctioneer), load) in current.lanes.iter_mut().zip(lanes).zip(load.lanes) {
                let size = if plan.takes_tips() {
                    own.queue_s = current.queue_s;
                    auctioneer.adjust_below(&mut own.tip_wei, usual_wei, current.tip_rise_wei, load, to_fee)
                } else {
                    auctioneer.adjust_below(&mut own.queue_s, QUEUE_OFFSET_S, current.queue_s, load, to_queue)
                };
                worst.note(size, "a lane", Some(at));
            }
            let posted =
                posting(&venue.plan, rate * flow.bytes * self.seen.bytes_ratio, current.txs_per_s, prices);
            blobs_per_s += posted.blobs;
            posted_gas_per_s += posted.gas;
        }
        let (l1, mut blob_fee_wei) = (&terms.l1, prices.blob_gas_wei);
        let (blobs, target) = (l1.other_blobs + blobs_per_s * l1.slot_s, l1.blobs.market.target_blobs as f64);
        let range = [terms.blob_floor_wei(state), PRICE_MAX_WEI];
        worst.note(
            auctioneers[terms.venues.len()].fee.adjust(
                &mut blob_fee_wei,
                range,
                blobs / target,
                Response::UNKNOWN,
            ),
            "the blob fee",
            None,
        );
        state.blob_fee_wei = Some(blob_fee_wei);
    }

    fn move_local_prices(
        &self,
        state: &mut State,
        flows: &Flows,
        auctioneers: &mut BTreeMap<(usize, Address), Auctioneer>,
        worst: &mut Imbalance,
    ) {
        let terms = &self.seen.terms;
        for (at, (venue, prices)) in terms.venues.iter().zip(&mut state.venues).enumerate() {
            let (FeesPlan::Local(market), seen) = (&venue.plan.rules.fees, &self.seen.venues[at]) else {
                continue;
            };
            let target = seen.gas_limit * market.target_ppm as f64 * 1e3 / venue.plan.rules.block_ns as f64;
            let floor_wei = prices.base_fee_wei.max(1.0);
            for (key, gas) in &flows.venues[at].gas_by_key {
                let mut price_wei = prices.local_fees_wei.remove(key).unwrap_or(0.0).max(floor_wei);
                let (auctioneer, load) = (
                    auctioneers.entry((at, *key)).or_insert(Auctioneer::NEW),
                    terms.rate() * gas * seen.gas_ratio / target,
                );
                worst.note(
                    auctioneer.adjust(&mut price_wei, [floor_wei, PRICE_MAX_WEI], load, Response::UNKNOWN),
                    "a local price",
                    Some(at),
                );
                prices.local_fees_wei.extend((price_wei > floor_wei).then_some((*key, price_wei)));
            }
        }
    }

    /// The weights by which users with these costs divide their funds.
    fn weights(&self, state: &State, burdens_wei: &[f64]) -> impl Iterator<Item = f64> {
        let open = || {
            state
                .venues
                .iter()
                .zip(burdens_wei)
                .map(|(venue, wei)| venue.is_open.then_some((venue.appeal, wei.max(1.0))))
        };
        let least_wei = open().flatten().map(|(_, wei)| wei).fold(f64::INFINITY, f64::min);
        open().map(move |venue| {
            venue.map_or(0.0, |(appeal, wei)| appeal * math::pow(least_wei / wei, self.substitution))
        })
    }

    fn move_funds(
        &self,
        state: &mut State,
        flows: &Flows,
        auctioneers: &[Auctioneers],
        pacer: &mut Pacer,
        worst: &mut Imbalance,
    ) {
        let mut gaps = Vec::new();
        for ((funds, burdens_wei), group) in
            state.funds.iter().zip(&flows.burdens_wei).zip(&self.seen.terms.groups)
        {
            if !self.seen.terms.menu.classes[group.class].moves_funds() {
                gaps.resize(gaps.len() + funds.len(), 0.0);
                continue;
            }
            let anticipated = |(weight, Auctioneers { fee, tip, queue, .. }): (f64, &Auctioneers)| {
                weight * fee.anticipation * queue.anticipation * tip.anticipation
            };
            let targets =
                normalised(self.weights(state, burdens_wei).zip(auctioneers).map(anticipated).collect());
            for (at, (share, target)) in funds.iter().zip(targets).enumerate() {
                worst.note((target - share).abs(), "the share of the funds", Some(at));
                gaps.push(target - share);
            }
        }
        let pace = pacer.pace(&gaps);
        state.funds.iter_mut().flatten().zip(gaps).for_each(|(share, gap)| *share += pace * gap);
    }

    fn move_liquidity(&self, state: &mut State, flows: &Flows, worst: &mut Imbalance) {
        let terms = &self.seen.terms;
        let Some(market) = &terms.common().market else { return };
        let pools_wei = 2.0 * terms.menu.worth_wei * f64::from(terms.common().demand.instances);
        let income = |at: usize| {
            let incentives_wei =
                if state.venues[at].is_open { terms.venues[at].incentives_wei_per_s() } else { 0.0 };
            (terms.menu.pool_fee * terms.rate() * flows.venues[at].swapped_wei + incentives_wei) / pools_wei
        };
        let fees: Vec<f64> = (0..state.venues.len()).map(income).collect();
        // Both tokens of a pair move.
        let variance_per_s = 2.0 * math::pow(market.price.volatility_ppb as f64 / 1e9, 2.0);
        let has_arbitrage = terms.common().demand.trade.is_some_and(|trade| trade.arbitrageurs > 0);
        let loss = |at: usize| {
            let interval_s = arbitrage_interval_s(
                self.seen.venues[at].interval_s,
                self.seen.venues[at].arbitrage_round_trip_s,
            );
            let depth = terms.venues[at].plan.demand.trade.map_or(1.0, |trade| concentration(trade.pools));
            if has_arbitrage {
                depth * arbitrage_loss_at(terms.menu.pool_fee, variance_per_s, interval_s)
            } else {
                0.0
            }
        };
        let losses: Vec<f64> = (0..fees.len()).map(loss).collect();
        let mut venues = state.venues.iter().zip(&terms.venues);
        let is_congested = venues.any(|(current, venue)| {
            current.base_fee_wei > venue.floor_wei().max(1.0)
                || current.queue_s > 0.0
                || current.tip_rise_wei > 0.0
                || !current.local_fees_wei.is_empty()
        });
        let pace = if is_congested { SLOW_PACE } else { PACE };
        for (at, target) in equal_returns(&fees, &losses).into_iter().flatten().enumerate() {
            let share = &mut state.venues[at].liquidity;
            worst.note((target - *share).abs(), "the share of the liquidity", Some(at));
            *share = (*share + pace * (target - *share)).max(SHARE_MIN);
        }
    }
}

/// Closes a venue, whose users and liquidity spread evenly over the others at first.
fn close(state: &mut State, venue: usize) {
    state.venues[venue].is_open = false;
    let open = state.venues.iter().filter(|current| current.is_open).count() as f64;
    let freed = std::mem::replace(&mut state.venues[venue].liquidity, SHARE_MIN) - SHARE_MIN;
    state
        .venues
        .iter_mut()
        .filter(|current| current.is_open)
        .for_each(|current| current.liquidity += freed / open);
    for funds in &mut state.funds {
        let each = std::mem::take(&mut funds[venue]) / open;
        funds
            .iter_mut()
            .zip(&state.venues)
            .filter(|(_, current)| current.is_open)
            .for_each(|(share, _)| *share += each);
    }
}
