//! Prices on rollups compared with reference prices: the mispricing, and what arbitrageurs earn for limiting it.

use super::facts::{Fact, Statement};
use super::swaps::is_market;
use super::{Run, Subject};
use crate::{markets, welfare};
use sim_model::model::{FleetModel, Model};

/// Prices of pools that have reference prices.
pub struct Prices;

fn is_priced(fleet: &FleetModel) -> bool {
    fleet.market.is_some() && is_market(fleet)
}

impl Subject for Prices {
    fn name(&self) -> &'static str {
        "prices"
    }

    fn asked(&self, model: &Model) -> bool {
        model.rollups.iter().any(is_priced)
    }

    fn tell(&self, run: &Run<'_>) -> Vec<Statement> {
        let several = run.fleets.len() > 1;
        let statements = run.fleets_of(|fleet| fleet.market.is_some()).filter_map(|(fleet, fleet_model)| {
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
            let subject =
                if several { format!("prices on {}", fleet_model.name) } else { "prices".to_owned() };
            Some(Statement::new(subject, facts.into_iter().flatten()))
        });
        statements.collect()
    }

    fn how(&self, _: &Run<'_>) -> Option<String> {
        Some("The price deviation is the median over all pools, sampled at 60 times during the measured period.".to_owned())
    }
}
