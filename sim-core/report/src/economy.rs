//! The numbers of an economy: of all its users, of each venue and of each region.

use super::action_cost::UNFINISHED_MAX;
use super::metrics::{Missing, Value};
use super::rollup_summary::over;
use sim_model::model::intervention::Change;
use sim_model::records::record::{
    ActionTotals, DemandRecord, EquilibriumRecord, RunRecord, SecondStart, VenueRecord,
};
use sim_model::records::warnings::economy::departures;
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_model::rollup::economy::record::{LOWERED, QUEUED_BLOCKS, RAISED};
use sim_model::rollup::economy::venue::venue_name;

/// The inverse Herfindahl index of weights; `None` if all are zero.
pub fn effective_number(weights: impl Iterator<Item = f64> + Clone) -> Option<f64> {
    let total: f64 = weights.clone().sum();
    over(total * total, weights.map(|weight| weight * weight).sum())
}

/// The actions of the rows that a filter keeps.
pub fn actions(run: &RunRecord, keep: impl Fn(&DemandRecord) -> bool) -> ActionTotals {
    run.rollups.demand.iter().filter(|row| keep(row)).map(|row| row.actions).sum()
}

/// Whether nodes fail or are cut off during a run.
pub(super) fn has_outage(run: &RunRecord) -> bool {
    run.model.interventions.iter().any(|intervention| {
        intervention.at_ns < run.end_ns
            && matches!(
                intervention.change,
                Change::Kill { .. } | Change::Partition { .. } | Change::Churn { .. }
            )
    })
}

/// A venue in a run.
#[derive(Clone, Copy)]
pub struct VenueView<'a> {
    run: &'a RunRecord,
    /// Its record.
    pub record: &'a VenueRecord,
}

impl<'a> VenueView<'a> {
    /// A venue of a run.
    pub fn new(run: &'a RunRecord, record: &'a VenueRecord) -> Self {
        Self { run, record }
    }

    /// All venues of a run.
    pub fn all(run: &'a RunRecord) -> impl Iterator<Item = Self> + Clone {
        run.rollups.venues.iter().map(move |record| Self { run, record })
    }

    /// The position of its fleet; `None` for the L1.
    fn fleet(self) -> Option<usize> {
        (self.record.chain as usize).checked_sub(self.run.model.chains.len())
    }

    /// The name of its fleet, with the number of the rollup if the fleet has several.
    pub fn name(self) -> String {
        name(self.run, self.record.chain, self.record.rollup)
    }

    /// The actions that went to it.
    pub fn actions(self) -> ActionTotals {
        actions(self.run, |row| (row.chain, row.rollup) == (self.record.chain, self.record.rollup))
    }

    /// Its share of the served actions.
    pub fn share(self) -> Option<f64> {
        over(self.actions().served as f64, actions(self.run, |_| true).served as f64)
    }

    fn has_queue(self) -> bool {
        let model = &self.run.model;
        let block_ns = self
            .fleet()
            .map_or_else(|| model.chains[0].consensus.interval_ns(), |at| model.rollups[at].rules.block_ns);
        self.record.queue_s * 1e9 > QUEUED_BLOCKS * block_ns as f64
    }

    /// Whether demand keeps the L1's base fee from falling, at a level that matters compared with the tip.
    fn is_dear_l1(self) -> bool {
        let (model, fee_wei) = (&self.run.model, self.record.base_fee_wei + self.record.surcharge_wei);
        let is_held =
            !self.run.rollups.equilibria.is_empty() || fee_wei >= model.chains[0].initial_base_fee_wei as f64;
        is_held
            && model.l1_venue().is_some_and(|l1| {
                fee_wei > RAISED * l1.rules.base_fee_min_wei.max(l1.median_tip_wei()) as f64
            })
    }

    /// Why it is expensive or slow, if its base fee is raised or it has a queue.
    pub fn bottleneck(self) -> RollupBottleneck {
        let has_queue = self.has_queue();
        let Some(at) = self.fleet() else {
            let is_full = self.is_dear_l1() || has_queue && !has_outage(self.run);
            return if is_full { RollupBottleneck::L1Blocks } else { RollupBottleneck::Nothing };
        };
        let rules = &self.run.model.rollups[at].rules;
        let is_dear = self.record.base_fee_wei + self.record.surcharge_wei
            > RAISED * rules.base_fee_min_wei.max(1) as f64;
        if !has_queue && !is_dear {
            return RollupBottleneck::Nothing;
        }
        if let Some(limit) = self.record.limit {
            return limit;
        }
        let fleet = &self.run.rollups.fleets[at];
        let machines = [
            (fleet.sequencer_busy_ppm, RollupBottleneck::Sequencer),
            (fleet.follower_busy_ppm, RollupBottleneck::FollowerExecution),
            (fleet.follower_link_ppm, RollupBottleneck::FollowerLinks),
        ];
        // Only `sustain` lets followers lower the gas limit.
        let is_lowered = self.record.gas_limit < LOWERED * rules.gas_limit as f64;
        match machines.into_iter().rev().max_by_key(|(ppm, _)| *ppm) {
            // The fixed costs of short blocks keep a CPU busy although it has room.
            _ if is_lowered && self.record.is_link_slowest => RollupBottleneck::FollowerLinks,
            Some((_, busiest)) if is_lowered => busiest,
            _ if fleet.sequencer_busy_ppm >= Some(850_000) => RollupBottleneck::Sequencer,
            // What an outage leaves behind says nothing about the limits.
            _ if !is_dear && has_outage(self.run) => RollupBottleneck::Nothing,
            // The batches of a based rollup were late, or found no room.
            _ if !is_dear && fleet.full_blocks == 0 && self.run.model.rollups[at].is_based() => {
                RollupBottleneck::Posting
            }
            _ if (has_queue || self.record.surcharge_wei > 0.0)
                && fleet.size_limited_blocks > fleet.full_blocks =>
            {
                RollupBottleneck::SizeLimit
            }
            _ => RollupBottleneck::GasLimit,
        }
    }
}

/// The name of a rollup or of the L1 as a venue.
pub(super) fn name(run: &RunRecord, chain: u32, rollup: u32) -> String {
    match (chain as usize).checked_sub(run.model.chains.len()).map(|at| &run.model.rollups[at]) {
        Some(fleet) => venue_name(&fleet.name, fleet.count, rollup),
        None => run.model.chains[chain as usize].name.clone(),
    }
}

pub(super) fn class_names(run: &RunRecord) -> Vec<String> {
    run.model
        .economy
        .as_ref()
        .into_iter()
        .flat_map(|economy| economy.class_names())
        .map(str::to_owned)
        .collect()
}

/// The share of the users' costs that is gas fees and queueing on venues with one of these bottlenecks.
fn congestion_share(run: &RunRecord, kinds: &[RollupBottleneck]) -> Option<f64> {
    let cost_wei = |venue: VenueView<'_>| {
        venue.record.gas_fees_wei + if venue.has_queue() { venue.actions().waiting_wei } else { 0.0 }
    };
    let congested = VenueView::all(run).filter(|venue| kinds.contains(&venue.bottleneck()));
    over(congested.map(cost_wei).fold(0.0, |sum, wei| sum + wei), actions(run, |_| true).cost_wei())
}

/// The share of the users' costs that is data fees, if the blob fee of an equilibrium is raised.
fn blob_congestion_share(run: &RunRecord) -> Option<f64> {
    let (all, equilibrium) = (actions(run, |_| true), run.rollups.equilibria.first()?);
    over(
        if equilibrium.blob_fee_wei > RAISED * equilibrium.blob_floor_wei { all.data_wei } else { 0.0 },
        all.cost_wei(),
    )
}

/// What the metrics of an economy are read from.
#[derive(Clone, Debug)]
pub(super) struct EconomySummary {
    pub effective_venues: Option<f64>,
    pub effective_liquidity: Option<f64>,
    pub open: f64,
    pub considered: f64,
    pub served_share: Option<f64>,
    pub bridged_share: Option<f64>,
    pub cost_gwei: Value,
    pub surplus_gwei: Value,
    pub revenue_eth_per_day: f64,
    pub equilibrium: Option<EquilibriumRecord>,
    pub other_effective_venues: Option<f64>,
    pub departure: Option<f64>,
    /// Of execution at the sequencers and at the followers, the followers' links, the limits of blocks, blobs, and the L1.
    pub congestion_shares: [Option<f64>; 6],
}

impl EconomySummary {
    /// `None` without an economy.
    pub fn of(run: &RunRecord) -> Option<Self> {
        let (venues, all) = (VenueView::all(run), actions(run, |_| true));
        let has_pools = run.model.rollups[venues.clone().next()?.fleet()?].market.is_some();
        let considered = (all.begun + run.rollups.demand.iter().map(|row| row.abstained).sum::<u64>()) as f64;
        let allowed = UNFINISHED_MAX * all.begun as f64;
        // A mean over the actions that were served must not make an overloaded venue look cheap.
        let mean = |wei: f64, count: f64| match all.begun - all.served {
            _ if all.failed as f64 > allowed => Value::Missing(Missing::Failed),
            unfinished if unfinished as f64 > allowed => Value::Missing(Missing::Censored),
            _ => over(wei / 1e9, count).into(),
        };
        let effective_venues = effective_number(venues.clone().map(|venue| venue.actions().served as f64));
        let others = venues.clone().filter_map(|venue| venue.record.other_shares).map(|[share, _]| share);
        let is_same =
            run.rollups.equilibria.iter().any(|equilibrium| equilibrium.second_start == SecondStart::Same);
        Some(Self {
            effective_venues,
            revenue_eth_per_day: run.rollups.venues.iter().map(|venue| venue.revenue_wei_per_s).sum::<f64>()
                * 86_400.0
                / 1e18,
            departure: departures(run)
                .map(|(_, [share, expected, _])| (share - expected).abs())
                .reduce(f64::max),
            other_effective_venues: if is_same { effective_venues } else { effective_number(others) },
            congestion_shares: [
                congestion_share(run, &[RollupBottleneck::Sequencer]),
                congestion_share(run, &[RollupBottleneck::FollowerExecution]),
                congestion_share(run, &[RollupBottleneck::FollowerLinks]),
                congestion_share(run, &[RollupBottleneck::GasLimit, RollupBottleneck::SizeLimit]),
                blob_congestion_share(run),
                congestion_share(run, &[RollupBottleneck::L1Blocks]),
            ],
            effective_liquidity: effective_number(venues.clone().map(|venue| venue.record.liquidity_share))
                .filter(|_| has_pools),
            open: venues.filter(|venue| venue.record.is_open).count() as f64,
            considered,
            served_share: over(all.served as f64, considered),
            bridged_share: over(all.bridged as f64, all.begun as f64),
            cost_gwei: mean(all.cost_wei(), all.served as f64),
            surplus_gwei: mean(all.value_wei - all.cost_wei(), considered),
            equilibrium: run.rollups.equilibria.first().cloned(),
        })
    }
}
