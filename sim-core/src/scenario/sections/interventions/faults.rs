//! The interventions `Behave` and `Churn`: their keys, and how they are resolved, checked and written back.

use super::ScopeSpec;
use crate::consensus::Behaviour;
use crate::scenario::churn::{Churn, Times};
use crate::scenario::downtime::expected_outages;
use crate::scenario::error::ScenarioError;
use crate::scenario::model::{ChainModel, Model};
use crate::scenario::plan::{ConsensusPlan, Intervention, Scope};
use crate::scenario::resolve::Context;
use crate::scenario::tree::Node;
use crate::scenario::units::{Duration, Share};
use crate::scenario::written::group::{Group, choice, flag, quantity, with};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const HOUR_NS: u64 = 3_600_000_000_000;
/// The maximum number of outages that churn may be expected to cause.
const OUTAGES_MAX: f64 = 100_000.0;

/// How some nodes depart from the protocol while they are online.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct BehaviourSpec {
    /// The nodes affected, selected as for `Kill`. Only `Where(role: Sequencer)` changes how they sequence. Default: All.
    pub of: Option<ScopeSpec>,
    /// In `Behave`: whether they propose blocks. Default: true.
    pub proposes: Option<bool>,
    /// In `Behave`: whether they vote for blocks and sign batches. They still vote to skip a view. Default: true.
    pub votes: Option<bool>,
    /// In `Behave`: whether they forward what they receive. They still answer requests. Default: true.
    pub forwards: Option<bool>,
    /// In `Behave`: they publish their blocks this much later. Allowed: 0 to 1 h; less than `chain.slot` under `Slots`. Default: 0.
    pub publishes_late: Option<Duration>,
    /// In `Behave`: they send their votes this much later. Allowed: 0 to 1 h; less than `chain.slot` under `Slots`. Default: 0.
    pub votes_late: Option<Duration>,
    /// In `Behave`: the share of their payloads that they withhold as builders under ePBS, or of the L1's slots in which
    /// they post nothing as sequencers. Allowed: 0 to 100 %. Default: `consensus.payload.withheld`.
    pub withholds: Option<Share>,
    /// In `Behave`: the share of the messages from them that never arrive, except those within rollups. Allowed: 0 to 100 %. Default: 0.
    pub drops: Option<Share>,
    /// In `Behave`: the share of the users' accounts whose transactions they leave out of their blocks and inclusion lists. All
    /// censors agree on the accounts. Allowed: 0 to 100 %. Default: 0.
    pub censors: Option<Share>,
    /// In `Behave`: whether the blocks that they build obey inclusion lists. Attesters reject those that do not. Default: true.
    pub obeys_lists: Option<bool>,
}

/// A distribution of durations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub enum TimesSpec {
    /// Always this long. Allowed: 10 ms to 1 year.
    Fixed(Duration),
    /// Exponential with this mean. Allowed: 10 ms to 1 year.
    Exponential(Duration),
    /// Log-normal.
    LogNormal {
        /// The median. Allowed: 10 ms to 1 year.
        median: Duration,
        /// The p90. Allowed: the median to 1000 times that.
        p90: Duration,
    },
    /// Without end, for nodes without churn.
    #[default]
    Forever,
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
    let time = |key: &str, given: Option<Duration>| {
        context.between(
            &format!("{path}.{key}"),
            given.map_or(0, |duration| duration.0),
            (0, HOUR_NS),
            Duration,
        )
    };
    let share = |key: &str, given: Option<Share>| {
        context.between(&format!("{path}.{key}"), given.map_or(0, |share| share.0), (0, 1_000_000), Share)
    };
    let behaviour = Behaviour {
        skips_proposals: spec.proposes == Some(false),
        skips_votes: spec.votes == Some(false),
        skips_forwarding: spec.forwards == Some(false),
        publication_delay_ns: time("publishes_late", spec.publishes_late)?,
        vote_delay_ns: time("votes_late", spec.votes_late)?,
        withheld_ppm: share("withholds", spec.withholds)?,
        dropped_ppm: share("drops", spec.drops)?,
        censored_ppm: share("censors", spec.censors)?,
        ignores_lists: spec.obeys_lists == Some(false),
    };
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
    [online, offline]: [TimesSpec; 2],
) -> Result<Churn, ScenarioError> {
    let times = |key: &str, spec: TimesSpec| {
        let path = format!("{path}.{key}");
        let time = |duration: Duration| {
            context.between(&path, duration.0, (10_000_000, 365 * 24 * HOUR_NS), Duration)
        };
        Ok::<_, ScenarioError>(match spec {
            TimesSpec::Forever => Times::Forever,
            TimesSpec::Fixed(duration) => Times::Fixed { ns: time(duration)? },
            TimesSpec::Exponential(mean) => Times::Exponential { mean_ns: time(mean)? },
            TimesSpec::LogNormal { median, p90 } => Times::LogNormal {
                median_ns: time(median)?,
                p90_ns: context.between(
                    &format!("{path}.p90"),
                    p90.0,
                    (median.0, median.0.saturating_mul(1_000)),
                    Duration,
                )?,
            },
        })
    };
    if (online == TimesSpec::Forever) != (offline == TimesSpec::Forever) {
        let problem = "churn needs times for both `online` and `offline`";
        return Err(context
            .error(path, problem)
            .help("`Churn()` stops churn, and `Kill` takes nodes offline for good"));
    }
    Ok(Churn::new(times("online", online)?, times("offline", offline)?))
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

pub(super) fn written_behaviour(scope: Node, behaviour: &Behaviour) -> Node {
    let time = |ns: u64| (ns > 0).then(|| quantity(Duration(ns)));
    let share = |ppm: u64| (ppm > 0).then(|| quantity(Share(ppm)));
    Group::default()
        .with("of", scope)
        .maybe("proposes", behaviour.skips_proposals.then(|| flag(false)))
        .maybe("votes", behaviour.skips_votes.then(|| flag(false)))
        .maybe("forwards", behaviour.skips_forwarding.then(|| flag(false)))
        .maybe("publishes_late", time(behaviour.publication_delay_ns))
        .maybe("votes_late", time(behaviour.vote_delay_ns))
        .maybe("withholds", share(behaviour.withheld_ppm))
        .maybe("drops", share(behaviour.dropped_ppm))
        .maybe("censors", share(behaviour.censored_ppm))
        .maybe("obeys_lists", behaviour.ignores_lists.then(|| flag(false)))
        .choice("Behave")
}

pub(super) fn written_churn(scope: Node, churn: &Churn) -> Node {
    let time = |ns: u64| quantity(Duration(ns));
    let times = |times: Times| match times {
        Times::Forever => choice("Forever"),
        Times::Fixed { ns } => with("Fixed", time(ns)),
        Times::Exponential { mean_ns } => with("Exponential", time(mean_ns)),
        Times::LogNormal { median_ns, p90_ns } => {
            Group::default().with("median", time(median_ns)).with("p90", time(p90_ns)).choice("LogNormal")
        }
    };
    Group::default()
        .with("of", scope)
        .with("online", times(churn.online))
        .with("offline", times(churn.offline))
        .choice("Churn")
}
