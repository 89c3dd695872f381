//! An economy during a run: its users and bridges above its venues, its records, and its measurements for the solver.

use super::observed::{Conditions, Observed};
use super::posting::{L1Prices, posting};
use super::terms::{EconomyTerms, L1Terms};
use crate::execution::host::RunError;
use crate::kernel::event::Moment;
use crate::rollup::bridge::Bridges;
use crate::rollup::directory::{Directory, Sites, SitesMut, Venues, VenuesView};
use crate::rollup::users::actions::{Actions, StreamTotals};
use crate::rollup::users::decision::ExpectedUsage;
use crate::rollup::users::population::{UserPopulation, streams};
use crate::rollup::users::quotes::{QuoteSchedule, Quotes, Sums};
use crate::rollup::users::travellers::Trips;
use crate::rollup::users::{Demand, FleetEvent};
use crate::rollup::venue::context::AnyHost;
use crate::rollup::venue::core::RollupTotals;
use crate::rollup::venue::sustain::LimitingResource;
use sim_model::kernel::random::Weighted;
use sim_model::rollup::dependencies::Awaited;
use sim_model::rollup::economy::params::EconomyModel;
use sim_model::rollup::economy::record::{DemandRecord, VenueRecord};
use sim_model::rollup::economy::state::Start;
use sim_model::rollup::economy::venue::Venue;
use sim_model::rollup::record::RollupsRecord;
use sim_model::rollup::settled::NONE;
use sim_model::rollup::shares::Shares;
use std::sync::Arc;

/// The maximum initial length of a venue's queue.
pub(super) const BACKLOG_MAX: f64 = 500_000.0;
/// Ratios of sums are shrunk towards 1 with the weight of this many transactions, so that a few large calls do not decide them.
const PRIOR_TRANSACTIONS: f64 = 100.0;

/// What an economy is made of, apart from its fleets.
pub(crate) struct EconomySetup {
    pub plan: EconomyModel,
    pub venues: Vec<Venue>,
    pub start: Start,
    pub l1: L1Terms,
    pub measured_ns: [u64; 2],
}

#[derive(Clone)]
pub(crate) struct RunningEconomy {
    terms: Arc<EconomyTerms>,
    start: Arc<Start>,
    schedule: QuoteSchedule,
    directory: Directory,
    pub demand: Demand,
}

/// `part / whole`, or `otherwise` if `whole` is not positive.
fn ratio(part: f64, whole: f64, otherwise: f64) -> f64 {
    if whole > 0.0 { part / whole } else { otherwise }
}

fn shares(fractions: impl Iterator<Item = f64>) -> Shares {
    Shares::Given(Weighted::new(fractions.map(|share| (share * 1e12) as u64)).expect("shares add up to 1"))
}

impl RunningEconomy {
    /// Creates an economy. Fails with a class and a region of it that has no users.
    pub fn new(setup: EconomySetup, sites: &dyn Sites) -> Result<Self, (usize, u16)> {
        let EconomySetup { plan, venues: listed, mut start, l1, measured_ns } = setup;
        let directory = Directory::Listed(listed.iter().map(|venue| (venue.fleet, venue.rollup)).collect());
        let venues = &VenuesView { sites, directory: &directory };
        let mut streams = streams(venues, &plan.all_classes(&listed[0].plan))?;
        let terms = EconomyTerms::new(venues, plan, listed, &streams, l1);
        let (state, plan, l1) = (&mut start.state, &terms.plan, &terms.l1);
        terms.place_funds(state);
        for stream in &mut streams {
            stream.funds = Some(shares(state.funds[terms.group_of(stream)].iter().copied()));
        }
        let blob_gas_wei =
            state.blob_fee_wei.unwrap_or(l1.blobs.market.fee_wei(l1.blobs.initial_excess) as f64);
        let first_prices = L1Prices { gas_wei: l1.base_fee_wei, blob_gas_wei, fork: l1.fork };
        let schedule = QuoteSchedule { interval_ns: plan.quote_ns, measured_ns, first_prices };
        // The arbitrageurs' RPC nodes follow those of users. Their quotes only measure their distance.
        let rpc_nodes = venues.site(0).rollups.labels.rpc_nodes()
            + terms.common().demand.trade.map_or(0, |trade| trade.arbitrageurs as usize);
        let actions = Actions::new(Arc::clone(&terms.menu), [streams.len(), terms.venues.len()], measured_ns);
        let mut population = UserPopulation::new(
            Arc::clone(&terms.menu),
            streams,
            Quotes::new(venues, rpc_nodes, Some(schedule)),
            actions,
        );
        population.backlogs = state
            .venues
            .iter()
            .map(|venue| (venue.queue_s * (venue.txs_per_s - venue.lane_txs_per_s).max(0.0)).min(BACKLOG_MAX))
            .collect();
        population.trips =
            Trips::new(venues, &plan.travellers, &shares(state.venues.iter().map(|venue| venue.liquidity)));
        let bridges = Bridges::new(
            venues,
            &plan.bridge_plans(&terms.venues),
            plan.bridges.iter().map(|bridge| bridge.delay_ns).collect(),
        );
        Ok(Self {
            terms: Arc::new(terms),
            start: Arc::new(start),
            schedule,
            directory,
            demand: Demand { population, bridges },
        })
    }

    fn view<'a>(&'a self, sites: &'a dyn Sites) -> VenuesView<'a> {
        VenuesView { sites, directory: &self.directory }
    }

    /// Sets the first timers.
    pub fn start(&self, sites: &mut dyn SitesMut, machines: &mut dyn AnyHost) {
        let venues = &mut Venues::new(sites, &self.directory, machines, Moment::default());
        self.demand.population.start(venues);
    }

    /// Handles the events of the fleet at a position.
    pub fn handle(
        &mut self,
        sites: &mut dyn SitesMut,
        machines: &mut dyn AnyHost,
        now: Moment,
        fleet: usize,
        events: Vec<FleetEvent>,
    ) -> Result<(), RunError> {
        let (first, venues) =
            (self.directory.first_of(fleet), &mut Venues::new(sites, &self.directory, machines, now));
        events.into_iter().try_for_each(|event| self.demand.handle(venues, first, event))
    }

    /// Accounts for the tokens on its bridges.
    pub fn audit(&self, sites: &dyn Sites) -> Result<(), RunError> {
        self.demand.bridges.audit(&self.view(sites))
    }

    /// When an RPC node saw the blocks on the L1 that those of a fleet depend on.
    pub fn awaited_at(&self, sites: &dyn Sites, fleet: usize, rpc_node: u32) -> Awaited {
        self.demand
            .bridges
            .awaited_at(&self.view(sites), rpc_node)
            .counted_from(self.directory.first_of(fleet))
    }

    fn sum(&self, venue: usize, get: fn(&StreamTotals) -> f64) -> f64 {
        self.demand.population.actions.ledgers.iter().map(|ledgers| get(&ledgers[venue])).sum()
    }

    fn mean_quoted(&self, venue: usize, get: fn(&Sums) -> f64, otherwise: f64) -> f64 {
        let sums = &self.demand.population.quotes.sums[venue];
        ratio(get(sums), sums.count, otherwise)
    }

    /// Adds the records of a run that ends at `end_ns`. `paid_wei` gives what a post paid on the L1, by chain number and handle.
    pub fn record(
        &self,
        sites: &dyn Sites,
        paid_wei: &dyn Fn(u32, u32) -> Option<u128>,
        end_ns: u64,
        into: &mut RollupsRecord,
    ) {
        let (terms, state, solution) = (&self.terms, &self.start.state, self.start.solution.as_ref());
        let (venues, population, measured_ns) =
            (self.view(sites), &self.demand.population, self.schedule.measured_ns);
        let seconds = measured_ns[1].min(end_ns).saturating_sub(measured_ns[0]) as f64 / 1e9;
        for (at, (venue, start)) in terms.venues.iter().zip(&state.venues).enumerate() {
            let (rollups, rollup) = (&sites.site(venue.fleet).rollups, venue.rollup);
            let chain = if venue.plan.is_l1() { venue.plan.l1 } else { rollups.core.config.chain };
            let per_s = |get| ratio(self.sum(at, get), seconds, 0.0);
            let prices = self.schedule.l1_prices(&rollups.quote(rollup, end_ns, false));
            let prices = if solution.is_some() { self.schedule.first_prices } else { prices };
            let posted = posting(
                &venue.plan,
                per_s(|ledger| ledger.bytes),
                per_s(|ledger| ledger.transactions),
                prices,
            );
            into.venues.push(VenueRecord {
                chain,
                rollup,
                is_open: start.is_open,
                funds_share: state.funds_on(at, &terms.groups),
                liquidity_share: start.liquidity,
                base_fee_wei: self.mean_quoted(at, |sums| sums.base_fee_wei, start.base_fee_wei),
                surcharge_wei: self.mean_quoted(at, |sums| sums.surcharge_wei, 0.0),
                queue_s: self.mean_quoted(at, |sums| sums.queue_s, start.queue_s),
                gas_limit: self.mean_quoted(at, |sums| sums.gas_limit, venue.plan.rules.gas_limit as f64),
                gas_fees_wei: self.sum(at, |ledger| ledger.gas_fees_wei),
                revenue_wei_per_s: per_s(|ledger| ledger.fees_wei),
                cost_wei_per_s: if start.is_open { posted.cost_wei + venue.fixed_wei_per_s() } else { 0.0 },
                appeal: start.appeal,
                is_link_slowest: rollups.slowest(rollup) == Some(LimitingResource::Link),
                expected_share: solution.map(|solution| solution.expected_shares[at]),
                other_shares: solution.and_then(|solution| Some(solution.other_shares.as_ref()?[at])),
                ..VenueRecord::default()
            });
            for (position, group) in terms.groups.iter().enumerate() {
                let streams = population.streams.iter().zip(&population.actions.ledgers);
                let ledgers =
                    streams.filter(|(stream, _)| stream.is_of(group)).map(|(_, ledgers)| ledgers[at]);
                into.demand.push(DemandRecord {
                    chain,
                    rollup,
                    region: group.region,
                    class: group.class as u32,
                    funds_share: state.funds[position][at],
                    abstained: ledgers.clone().map(|ledger| ledger.abstained).sum(),
                    actions: ledgers.map(|ledger| ledger.actions).sum(),
                });
            }
        }
        into.equilibria.extend(solution.map(|solution| solution.record.clone()));
        let (l1, paid_wei) = (terms.common().l1, |(first, post)| paid_wei(venues.config(first).chain, post));
        self.demand.record(&venues, l1, &paid_wei, end_ns, measured_ns, into);
        // An unlimited inventory has no history.
        into.inventories
            .retain(|sample| sample.chain != l1 || terms.plan.bridges[sample.bridge as usize].kind.is_some());
    }

    /// By venue: the gas and the bytes that users expected of their executed transactions.
    fn expected(&self) -> Vec<[f64; 2]> {
        let of_actions =
            |at| [self.sum(at, |ledger| ledger.all_gas), self.sum(at, |ledger| ledger.all_bytes)];
        let mut expected: Vec<_> = (0..self.terms.venues.len()).map(of_actions).collect();
        for transfer in self.demand.bridges.transfers.all() {
            let legs = [
                (transfer.sent_by, transfer.from, ExpectedUsage::DEPOSIT),
                (transfer.arrived_by, transfer.to, ExpectedUsage::PAYOUT),
            ];
            for (_, venue, usage) in legs.into_iter().filter(|(tx, ..)| *tx != NONE) {
                expected[venue as usize][0] += usage.gas(self.terms.venues[venue as usize].plan.fork);
                expected[venue as usize][1] += usage.bytes;
            }
        }
        expected
    }

    /// What the run has measured until `now_ns`.
    pub fn observed(&self, sites: &dyn Sites, now_ns: u64) -> Observed {
        let (terms, count, population) = (&self.terms, self.terms.venues.len(), &self.demand.population);
        let (expected, rollups) = (self.expected(), |at: usize| &sites.site(terms.venues[at].fleet).rollups);
        let totals = |at: usize| {
            let core = &rollups(at).core;
            core.active
                .get(core.place(terms.venues[at].rollup))
                .map_or(RollupTotals::default(), |head| head.totals)
        };
        let conditions = |at: usize| {
            let (venue, by_rpc_node) = (&terms.venues[at], population.quotes.round_trips_s(at));
            let mut round_trips_s = vec![0.0; terms.groups.len()];
            for (stream, group) in population.streams.iter().map(|stream| (stream, terms.group_of(stream))) {
                round_trips_s[group] +=
                    by_rpc_node[stream.rpc_node] * stream.weight / terms.groups[group].weight;
            }
            let (totals, prior) =
                (totals(at), PRIOR_TRANSACTIONS * terms.mean(|usage| usage.gas(venue.plan.fork)));
            let (gas, latest) = (totals.metered_gas as f64, rollups(at).quote(venue.rollup, now_ns, false));
            // `sustain` lowers the gas limit only after a block, so earlier quotes have its maximum.
            let gas_limit = match self.schedule.measured_ns[0] < 2 * venue.plan.rules.block_ns {
                true if rollups(at).slowest(venue.rollup).is_some() => latest.gas_limit as f64,
                _ => self.mean_quoted(at, |sums| sums.gas_limit, venue.plan.rules.gas_limit as f64),
            };
            Conditions {
                round_trips_s,
                arbitrage_round_trip_s: by_rpc_node[rollups(at).labels.rpc_nodes()..]
                    .iter()
                    .copied()
                    .reduce(f64::min)
                    .unwrap_or(0.0),
                idle_s: latest.idle_s,
                queue_s: self.mean_quoted(at, |sums| sums.queue_s, 0.0),
                transactions: totals.transactions.into(),
                user_transactions: totals.user_transactions.into(),
                gas,
                gas_limit,
                interval_s: rollups(at).interval_ns(venue.rollup) as f64 / 1e9,
                gas_ratio: (gas + prior) / (expected[at][0] + prior),
                execution_s_per_gas: ratio(
                    totals.execution_ns.saturating_sub(totals.fixed_ns) as f64 / 1e9,
                    gas,
                    0.0,
                ),
                slowest: rollups(at).slowest(venue.rollup),
                machine_costs: rollups(at).machine_costs(venue.rollup),
                fixed_s: ratio(totals.fixed_ns as f64 / 1e9, totals.blocks as f64, 0.0),
                bytes_per_gas: ratio(totals.raw_bytes as f64, gas, 0.0),
            }
        };
        let over_venues = |get: &dyn Fn(usize) -> f64| (0..count).map(get).sum::<f64>();
        let batches = (0..count)
            .filter(|at| terms.venues[*at].rollup == 0)
            .flat_map(|at| rollups(at).batcher.batches());
        let [raw, packed] = batches.fold([0.0; 2], |sum, batch| {
            [sum[0] + batch.raw_bytes as f64, sum[1] + batch.compressed_bytes as f64]
        });
        let raw_per_expected =
            ratio(over_venues(&|at| totals(at).raw_bytes as f64), over_venues(&|at| expected[at][1]), 0.0);
        let prior = PRIOR_TRANSACTIONS * terms.mean(|usage| usage.bytes);
        let begun = |at: usize| self.sum(at, |ledger| ledger.actions.begun as f64);
        let actions = over_venues(&|at| begun(at) + self.sum(at, |ledger| ledger.abstained as f64));
        Observed {
            terms: Arc::clone(terms),

            venues: (0..count).map(conditions).collect(),
            bytes_ratio: (packed + prior) / (ratio(raw, raw_per_expected, 0.0) + prior),
            actions,
            shares: (0..count).map(|at| ratio(begun(at), actions, 0.0)).collect(),
        }
    }
}
