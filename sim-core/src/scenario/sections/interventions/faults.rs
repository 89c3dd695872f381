//! The interventions `Behave` and `Churn`: their keys, and how they are resolved, checked and written back.

use super::ScopeSpec;
use crate::consensus::Behaviour;
use crate::keys::{Keys, SpecOf};
use crate::scenario::churn::{Churn, Times, TimesSpec};
use crate::scenario::downtime::expected_outages;
use crate::scenario::error::ScenarioError;
use crate::scenario::model::{ChainModel, Model};
use crate::scenario::plan::{ConsensusPlan, Intervention, Scope};
use crate::scenario::resolve::Context;
use crate::scenario::units::Duration;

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

fn has_lists(chain: &ChainModel) -> bool {
    chain.consensus.slots().is_some_and(|slots| slots.inclusion_lists.is_some())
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
    let has_other_authors = |chain: &ChainModel| chain.has_builders() || has_lists(chain);
    if behaviour.skips_proposals
        && behaviour.censored_ppm > 0
        && !scope.names_sequencers()
        && !model.chains.iter().any(has_other_authors)
    {
        context.warn(
            &format!("{path}.censors"),
            "these nodes propose no block that could leave out a transaction",
        );
    }
    if behaviour.skips_votes && behaviour.vote_delay_ns > 0 {
        context
            .warn(&format!("{path}.votes_late"), "these nodes cast no vote for a block that could be late");
    }
    contradiction(&behaviour, scope, model)
        .map_or(Ok(behaviour), |(key, why)| Err(context.error(&format!("{path}.{key}"), why)))
}

/// The key of a behaviour that the model's protocols cannot have, and the reason.
pub(in crate::scenario) fn contradiction(
    behaviour: &Behaviour,
    scope: Scope,
    model: &Model,
) -> Option<(&'static str, &'static str)> {
    let any = |has: &dyn Fn(&ChainModel) -> bool| model.chains.iter().any(has);
    let has_blocks = any(&|chain| chain.consensus.executes());
    let has_votes =
        any(&|chain| chain.consensus.slots().is_some() || matches!(chain.consensus, ConsensusPlan::Bft(_)));
    let outlasts_slot =
        |ns: u64| any(&|chain| chain.consensus.slots().is_some_and(|slots| ns >= slots.slot_ns));
    let has_payloads = any(&|chain| chain.consensus.slots().is_some_and(|slots| slots.payload.is_some()));
    let has_users = any(&|chain| chain.consensus.executes() && chain.workload.users().is_some());
    let sequences = scope.names_sequencers() && model.rollups.iter().any(|fleet| !fleet.is_based());
    let has_users = has_users || sequences || model.rollups.iter().any(|fleet| fleet.is_based());
    let no_votes = "only the votes of `Slots`, `Bft` and `Voting` can be withheld or delayed";
    let (no_blocks, too_late) =
        ("`Broadcast` has no proposers", "under `Slots`, the delay must be less than `chain.slot`");
    let refusals = [
        (
            "obeys_lists",
            behaviour.ignores_lists && (behaviour.censored_ppm == 0 || !any(&has_lists)),
            "it needs `censors` and `consensus.inclusion_lists`",
        ),
        ("proposes", behaviour.skips_proposals && !has_blocks, no_blocks),
        ("publishes_late", behaviour.publication_delay_ns > 0 && !has_blocks, no_blocks),
        ("publishes_late", outlasts_slot(behaviour.publication_delay_ns), too_late),
        ("votes", behaviour.skips_votes && !has_votes, no_votes),
        ("votes_late", behaviour.vote_delay_ns > 0 && !has_votes, no_votes),
        ("votes_late", outlasts_slot(behaviour.vote_delay_ns), too_late),
        (
            "withholds",
            behaviour.withheld_ppm > 0 && !has_payloads && !sequences,
            "only a payload that follows its block can be withheld (`consensus.payload`); `proposes: false` withholds whole blocks, \
             and `of: Where(role: Sequencer)` the batches of rollups",
        ),
        (
            "censors",
            behaviour.censored_ppm > 0 && !has_users,
            "there are no accounts to censor; set `workload: Users()`, or `of: Where(role: Sequencer)` for those of rollups",
        ),
    ];
    refusals.into_iter().find(|(_, applies, _)| *applies).map(|(key, _, why)| (key, why))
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
