//! Swaps: what users lose by them, and up to which size an arm is cheaper.

use super::facts::{Fact, Statement, differences, ether, percent};
use super::{Reported, Run, Subject};
use crate::trades;
use sim_model::kernel::stats::{Sample, ratio};
use sim_model::model::{FleetModel, Model};
use sim_model::records::format::count;
use sim_model::workload::params::TxKind;

/// Swaps whose sizes are tracked.
pub struct Swaps;

/// Whether users swap, and none cross bridges or trade on several rollups at once, which would take precedence.
pub(super) fn is_market(fleet: &FleetModel) -> bool {
    let swaps = fleet.demand.mix.iter().any(|(kind, weight)| *kind == TxKind::Swap && *weight > 0);
    let crosses = !fleet.bridges.is_empty() || fleet.travellers.iter().any(|t| t.policy.is_together());
    fleet.demand.trade.is_some() && swaps && !crosses
}

impl Subject for Swaps {
    fn name(&self) -> &'static str {
        "swaps"
    }

    fn asked(&self, model: &Model) -> bool {
        model.rollups.iter().any(is_market)
    }

    fn tell(&self, run: &Run<'_>) -> Vec<Statement> {
        let several = run.fleets.len() > 1;
        let statements = run.fleets_of(|fleet| fleet.demand.trade.is_some()).map(|(fleet, fleet_model)| {
            let costs = &fleet.trade_costs;
            let with_gas: Sample = trades::swaps(run.record).map(|(_, with_gas)| with_gas).collect();
            let with_gas =
                with_gas.percentile(500).filter(|_| !several && trades::worth_eth(run.record).is_some());
            let facts = [
                fleet
                    .mean_trade_cost
                    .map(|cost| Fact::part("swaps cost", "cost", cost, "of the volume sold")),
                with_gas.map(|ppb| {
                    Fact::part(
                        "half of them with gas",
                        "half of them cost more than",
                        ppb as f64 / 1e9,
                        "including gas",
                    )
                }),
                (!costs.is_empty()).then(|| {
                    Fact::share(
                        "swaps reverted",
                        "are reverted in",
                        ratio(costs.missing(), costs.len()),
                        "of cases",
                    )
                }),
            ];
            let subject = if several { format!("swaps on {}", fleet_model.name) } else { "swaps".to_owned() };
            Statement::new(subject, facts.into_iter().flatten())
        });
        statements.collect()
    }

    fn changes(&self, base: Reported<'_>, arm: Reported<'_>) -> Vec<String> {
        let size = trades::cheaper_up_to_eth(base.run.record, arm.run.record).map(|eth| {
            let worth = trades::worth_eth(arm.run.record).unwrap_or(0.0);
            let is_smaller = |(trade, _): &trades::Swap| trade.size_ppb as f64 / 1e9 * worth <= eth;
            let smaller = trades::swaps(arm.run.record).filter(is_smaller).count() as u64;
            let part = percent(ratio(smaller, trades::swaps(arm.run.record).count() as u64));
            format!("cheaper for swaps up to {} ({part} of them)", ether(eth * 1e18))
        });
        size.into_iter().chain(differences(base.statements, arm.statements)).collect()
    }

    fn how(&self, run: &Run<'_>) -> Option<String> {
        let swaps: u64 = run.fleets.iter().map(|fleet| fleet.trade_costs.len()).sum();
        (swaps > 0).then(|| {
            format!(
                "The cost is the loss of {} swaps relative to the pool price just before each swap, including the pools' fee.",
                count(swaps)
            )
        })
    }
}
