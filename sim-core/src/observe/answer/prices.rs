//! Prices on rollups against those outside: how far off they are, and what arbitrage takes for keeping them near.

use super::facts::{Fact, Statement};
use super::swaps::is_market;
use super::{Run, Subject};
use crate::observe::{markets, welfare};
use crate::scenario::model::{FleetModel, Model};

/// Prices of pools where there are others outside.
pub struct Prices;

fn is_priced(fleet: &FleetModel) -> bool {
    fleet.market.is_some() && is_market(fleet)
}

impl Subject for Prices {
    fn name(&self) -> &'static str {
        "prices"
    }

    fn asked(&self, plan: &Model) -> bool {
        plan.rollups.iter().any(is_priced)
    }

    fn tell(&self, run: &Run<'_>) -> Vec<Statement> {
        let several = run.fleets.len() > 1;
        let told = run.fleets_of(|fleet| fleet.market.is_some()).filter_map(|(fleet, plan)| {
            let market = markets::summarise(run.record, fleet.fleet)?;
            let taken =
                welfare::summarise(run.record, fleet.fleet).and_then(|welfare| welfare.lvr_over_volume());
            let part = |ppb: u64| ppb as f64 / 1e9;
            let facts = [
                market.mispricing.percentile(500).map(|ppb| {
                    Fact::part("prices off by", "are", part(ppb), "away from the reference price")
                }),
                Some(Fact::share(
                    "gas for arbitrage",
                    "take",
                    market.gas_share,
                    "of the swaps' gas for arbitrage",
                )),
                taken.map(|part| Fact::part("taken from pools", "cost pools", part, "of all volume")),
                market
                    .out_of_range
                    .map(|part| Fact::share("out of range", "leave the pools' ranges", part, "of the time")),
            ];
            let subject = if several { format!("prices on {}", plan.name) } else { "prices".to_owned() };
            Some(Statement::new(subject, facts.into_iter().flatten()))
        });
        told.collect()
    }

    fn how(&self, _: &Run<'_>) -> Option<String> {
        Some("The price deviation is the median over all pools, sampled at 60 times during the measured period.".to_owned())
    }
}
