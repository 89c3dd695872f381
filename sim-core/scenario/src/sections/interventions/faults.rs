//! The interventions `Behave` and `Churn`: their keys, and how they are resolved, checked and written back.

use super::ScopeSpec;
use crate::error::ScenarioError;
use crate::resolve::Context;
use sim_model::consensus::behaviour::Behaviour;
use sim_model::keys::units::Duration;
use sim_model::keys::{Keys, SpecOf};
use sim_model::model::churn::{Churn, Times, TimesSpec};
use sim_model::model::contradictions::{behaviour_contradiction, has_lists};
use sim_model::model::downtime::expected_outages;
use sim_model::model::intervention::Intervention;
use sim_model::model::{ChainModel, Model};
use sim_model::net::params::Scope;

/// The maximum number of outages that churn may be expected to cause.
const OUTAGES_MAX: f64 = 100_000.0;

/// How some nodes depart from the protocol while they are online.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct BehaviourSpec {
    /// The nodes affected, selected as for `Kill`. Only `Where(role: Sequencer)` changes how they sequence. Default: All.
    pub of: Option<ScopeSpec>,
    #[key(flatten)]
    keys: SpecOf<Behaviour>,
}

pub(super) fn behaviour(
    context: &Context<'_>,
    path: &str,
    spec: &BehaviourSpec,
    scope: Scope,
    model: &Model,
) -> Result<Behaviour, ScenarioError> {
    let behaviour: Behaviour = context.settings(path, &spec.keys)?;
    if behaviour.skips_proposals && behaviour.publication_delay_ns > 0 {
        context.warn(&format!("{path}.publishes_late"), "these nodes propose no block that could be late");
    }
    // Builders and the authors of inclusion lists censor without proposing.
    if behaviour.skips_proposals
        && behaviour.censored_ppm > 0
        && !scope.names_sequencers()
        && !model.chains.iter().any(ChainModel::has_builders)
    {
        let message = match model.chains.iter().any(has_lists) {
            true => {
                "these nodes censor only in their inclusion lists, which matters only if another node's block leaves out a transaction"
            }
            false => "these nodes propose no block that could leave out a transaction",
        };
        context.warn(&format!("{path}.censors"), message);
    }
    if behaviour.skips_votes && behaviour.vote_delay_ns > 0 {
        context
            .warn(&format!("{path}.votes_late"), "these nodes cast no vote for a block that could be late");
    }
    behaviour_contradiction(&behaviour, scope, model)
        .map_or(Ok(behaviour), |(key, why)| Err(context.error(&format!("{path}.{key}"), why)))
}

pub(super) fn churn(
    context: &Context<'_>,
    path: &str,
    online: Option<&TimesSpec>,
    offline: Option<&TimesSpec>,
) -> Result<Churn, ScenarioError> {
    let times = |key: &str, spec: Option<&TimesSpec>| {
        let path = format!("{path}.{key}");
        let times = spec.map_or(Ok(Times::Forever), |spec| context.settings(&path, spec))?;
        if let Times::LogNormal { median_ns, p90_ns } = times {
            context.between(
                &format!("{path}.p90"),
                p90_ns,
                (median_ns, median_ns.saturating_mul(1_000)),
                Duration,
            )?;
        }
        Ok::<_, ScenarioError>(times)
    };
    let (online, offline) = (times("online", online)?, times("offline", offline)?);
    if (online == Times::Forever) != (offline == Times::Forever) {
        let problem = "churn needs times for both `online` and `offline`";
        return Err(context
            .error(path, problem)
            .help("`Churn()` stops churn, and `Kill` takes nodes offline for good"));
    }
    Ok(Churn::new(online, offline))
}

/// Refuses `changes` whose churn would take too long to simulate.
pub(super) fn check_outages(
    context: &Context<'_>,
    model: &Model,
    changes: &[Intervention],
) -> Result<(), ScenarioError> {
    let outages = expected_outages(model, changes);
    if outages > OUTAGES_MAX {
        let problem = format!("churn causes about {outages:.0} outages; at most {OUTAGES_MAX:.0}");
        return Err(context.error("interventions", problem).help("lengthen the times, or shorten the run"));
    }
    Ok(())
}
