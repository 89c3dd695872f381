//! Where the contracts of a model's applications are, and what they see of their chain.

use sim_engine::workload::application::Deployed;
use sim_model::model::Model;

/// For each chain or fleet with an application, a line on its environment and a line for each named address. An application that
/// cannot be deployed has none.
pub fn described(model: &Model) -> Vec<String> {
    let chains = model
        .chains
        .iter()
        .map(|chain| (&chain.name, chain.application.as_ref(), chain.workload.users(), chain.site()));
    let fleets = model
        .rollups
        .iter()
        .map(|fleet| (&fleet.name, fleet.application.as_ref(), Some(&fleet.demand), fleet.site()));
    let deployed = chains.chain(fleets).filter_map(|(name, application, users, site)| {
        Some((name, Deployed::of(application?, users?, site).ok()?))
    });
    let mut lines = Vec::new();
    for (place, application) in deployed {
        let environment = application.environment();
        lines.push(format!(
            "on `{place}`: chain id {}, set-up in block {} at UNIX time {}",
            environment.chain_id, environment.block_number, environment.timestamp_s
        ));
        for (name, address, is_per_user) in application.addresses() {
            lines.push(format!("{address} {name}{}", if is_per_user { " of user 0" } else { "" }));
        }
    }
    lines
}
