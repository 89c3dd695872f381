//! Searchers who probe for trades on chain: the block space they use, and what they pay for it.

use super::facts::{Fact, Statement};
use super::{Run, Subject};
use crate::welfare;
use sim_model::model::{FleetModel, Model};
use sim_model::records::record::Party;

/// Searchers.
pub struct Searchers;

fn is_probed(fleet: &FleetModel) -> bool {
    fleet.demand.trade.is_some_and(|trade| trade.searchers > 0)
}

impl Subject for Searchers {
    fn name(&self) -> &'static str {
        "searchers"
    }

    fn asked(&self, model: &Model) -> bool {
        model.rollups.iter().any(is_probed)
    }

    fn tell(&self, run: &Run<'_>) -> Vec<Statement> {
        let several = run.fleets.len() > 1;
        let statements = run.fleets_of(|fleet| fleet.market.is_some()).filter_map(|(fleet, fleet_model)| {
            let welfare = welfare::summarise(run.record, fleet.fleet)?;
            let searchers = welfare.party(Party::Searcher);
            let spent = (searchers.surplus_eth > 0.0).then(|| searchers.fees_eth / searchers.surplus_eth);
            let facts = [
                Some(Fact::part("searchers use", "use", welfare.gas_share(Party::Searcher), "of the gas")),
                Some(Fact::part("pay", "pay", welfare.fee_share(Party::Searcher), "of the fees")),
                spent.map(|part| Fact::share("spend", "spend on gas", part, "of their gains")),
            ];
            let subject =
                if several { format!("searchers on {}", fleet_model.name) } else { "searchers".to_owned() };
            Some(Statement::new(subject, facts.into_iter().flatten()))
        });
        statements.collect()
    }

    fn how(&self, _: &Run<'_>) -> Option<String> {
        Some("Shares refer to all included transactions over the whole run.".to_owned())
    }
}
