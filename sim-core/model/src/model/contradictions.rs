//! Settings that no run can have together. The reader of scenarios and the engine both refuse them.

use crate::consensus::behaviour::Behaviour;
use crate::consensus::building::BuildingPlan;
use crate::consensus::params::{BftPlan, ConsensusPlan};
use crate::consensus::voting_rules::{Optimistic, VotesTo, VotingRules};
use crate::execution::params::Pipeline;
use crate::gossip::params::ForwardRule;
use crate::model::{ChainModel, Model};
use crate::net::params::Scope;
use crate::workload::params::WorkloadPlan;

/// The key of a setting that contradicts the rest of a chain, and the reason.
pub fn building_contradiction(chain: &ChainModel) -> Option<(&'static str, &'static str)> {
    let BuildingPlan { slices, batches, .. } = chain.building;
    let is_opaque = matches!(chain.workload, WorkloadPlan::Opaque(_));
    let has_payloads = chain.consensus.clock().payload.is_some();
    let has_others = has_payloads || chain.has_builders();
    let used = [
        ("chain.slices", slices.is_some()),
        ("chain.builders", chain.has_builders()),
        ("chain.batches", batches.is_some()),
    ];
    let general = used
        .into_iter()
        .map(|(key, is_used)| (key, is_used && !chain.consensus.executes(), "`Broadcast` has no blocks"));
    let room = chain.block_limits().room();
    let (is_too_large, is_flooded) = match chain.workload {
        WorkloadPlan::Opaque(opaque) => {
            let most = room.transactions.min(room.bytes / opaque.size_bytes);
            (most == 0, opaque.rate_milli_tps as f64 * opaque.bundle_ns as f64 / 1e12 > 1e4 * most as f64)
        }
        _ => (false, false),
    };
    let specific = [
        ("workload.size", is_too_large, "no block can hold such a transaction; raise `chain.size_limit`"),
        (
            "workload.rate",
            is_flooded,
            "the batches of one `bundle` would fill more than 10,000 blocks; raise the chain's limits",
        ),
        (
            if is_opaque { "workload" } else { "chain.batches" },
            has_others && (batches.is_some() || is_opaque),
            "a leader orders batches that all nodes have, so there is nothing that ePBS or `chain.builders` could hold back",
        ),
        (
            "chain.builders.executed",
            chain.bids().is_some_and(|bids| bids.is_executed) && chain.execution.pipeline.is_deferred(),
            "under deferred execution, nobody executes a block before it is signed",
        ),
        (
            "chain.batches",
            batches.is_some() && !chain.workload.has_users(),
            "batches need the workload `Users` or `Opaque`",
        ),
        (
            "chain.blobs",
            chain.blobs.is_some() && is_opaque,
            "blobs and rollups pay for gas, and a chain of opaque transactions executes nothing",
        ),
    ];
    general.chain(specific).find(|(_, applies, _)| *applies).map(|(key, _, why)| (key, why))
}

/// The least lag of the state root with which no block waits for an execution that waits for that block; `None` if the moment at which
/// the pipeline starts does not exist on the chain.
pub fn least_lag(chain: &ChainModel, pipeline: Pipeline) -> Option<u32> {
    let is_final = matches!(pipeline, Pipeline::AfterFinality { .. });
    match (&chain.consensus, &chain.voting) {
        (ConsensusPlan::Bft(_), Some(rules)) if is_final && rules.is_pipelined => {
            // A quorum that only the next leader knows counts once its block has made it public.
            let is_private = rules.votes_to == VotesTo::NextLeader && !rules.broadcasts_certificates;
            Some((rules.rounds + u32::from(is_private)) * rules.every)
        }
        (ConsensusPlan::Bft(_), rules) => Some(rules.as_ref().map_or(1, |rules| rules.every)),
        _ if !is_final => None,
        (ConsensusPlan::Nakamoto(mining), _) => Some(mining.confirmations + 1),
        _ => Some(chain.epochs().map_or(0, |epochs| epochs.finality_slots()) + 1),
    }
}

/// Why a chain of a model cannot execute its blocks by a pipeline.
pub fn pipeline_contradiction(model: &Model, chain: &ChainModel, pipeline: Pipeline) -> Option<&'static str> {
    if !pipeline.follows_consensus() || !chain.consensus.executes() {
        return None;
    }
    let least = least_lag(chain, pipeline);
    let refusals = [
        (least.is_none(), "only `Voting` certifies a block before it is final; use `AfterFinality`"),
        (
            model.network.forward == ForwardRule::AfterExecution,
            "execution would wait for itself: under `network.forward: AfterExecution`, the nodes that decide on a block get it \
             only after it was executed",
        ),
        (
            pipeline.lag().is_some_and(|lag| Some(lag) < least),
            "execution would wait for itself: a block's moment comes only with later blocks, which need its state",
        ),
        (
            chain.epochs().is_some_and(|epochs| !epochs.until_final),
            "the run ends before its blocks are final, so they are never executed; set `chain.epochs.until_final: true`",
        ),
    ];
    refusals.into_iter().find(|(applies, _)| *applies).map(|(_, why)| why)
}

/// Whether a chain has inclusion lists.
pub fn has_lists(chain: &ChainModel) -> bool {
    chain.consensus.slots().is_some_and(|slots| slots.inclusion_lists.is_some())
}

/// The key of a behaviour that the model's protocols cannot have, and the reason.
pub fn behaviour_contradiction(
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
    let no_votes = "only the votes of `Slots` and `Voting` can be withheld or delayed";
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

/// Whether none of the rules needs views.
pub fn suits_backups(rules: &VotingRules, bft: &BftPlan) -> bool {
    (rules.is_pipelined, rules.rotates, rules.optimistic, rules.votes_to)
        == (true, true, Optimistic::Always, VotesTo::All)
        && (rules.skip_ppm, rules.growth_ppm) == (rules.quorum_ppm, 1_000_000)
        && !(rules.broadcasts_certificates || rules.streams || bft.recovers)
}

/// The key of a rule that contradicts the others, and the reason.
pub fn voting_contradiction(rules: &VotingRules, bft: &BftPlan) -> Option<(&'static str, &'static str)> {
    let to_next = matches!(rules.votes_to, VotesTo::NextLeader | VotesTo::BothLeaders);
    let runs_ahead = rules.optimistic != Optimistic::Never;
    let refusals = [
        ("rounds", !(1..=3).contains(&rules.rounds), "there are 1 to 3 rounds"),
        (
            "pipelined",
            rules.is_pipelined && rules.rounds == 1,
            "with one round, there is nothing to pipeline",
        ),
        (
            "finality",
            rules.finality_ppm < rules.quorum_ppm,
            "a final block is certified, so `finality` cannot be less than `quorum`",
        ),
        (
            "fast",
            rules.fast_ppm.is_some() && rules.rounds == 1,
            "the only round is the fast path already; set `finality` instead",
        ),
        (
            "fast",
            rules.fast_ppm.is_some() && rules.is_pipelined,
            "a fast path needs rounds of its own, not `pipelined` ones",
        ),
        (
            "fast",
            rules.fast_ppm.is_some_and(|fast| fast <= rules.finality_ppm),
            "the fast path needs more stake than `finality`",
        ),
        (
            "votes_to",
            to_next && !rules.is_pipelined,
            "the next leader can only collect `pipelined` votes; use All or Leader",
        ),
        (
            "votes_to",
            to_next && runs_ahead,
            "an `optimistic` leader does not wait for votes, so it cannot collect them; use All or Leader",
        ),
        (
            "finality",
            to_next && rules.finality_ppm > rules.quorum_ppm,
            "the next leader proposes with the first `quorum` of votes, so nobody would learn of more; use `votes_to: All` or Leader",
        ),
        (
            "window",
            !rules.window.is_multiple_of(rules.every.max(1)) || rules.window == 0,
            "`window` must be a multiple of `every`",
        ),
        (
            "paced_votes",
            rules.paces_votes && runs_ahead,
            "an `optimistic` leader does not wait for votes, so they cannot pace it",
        ),
        (
            "backups",
            rules.backups_ns.is_some() && !suits_backups(rules, bft),
            "backups replace views, and need `pipelined: true, rotation: true, optimistic: Always`, without `votes_to`, `skip`, `growth`, \
             `certificates`, `recovers` or `streams`",
        ),
        ("recovers", bft.recovers && !rules.is_pipelined, "only `pipelined` blocks are proposed again"),
        (
            "timeout",
            bft.timeout_ns <= bft.pace_ns.saturating_mul(rules.every.into()),
            "a view has `every` blocks, so the timeout must be more than that many times `chain.slot`",
        ),
    ];
    refusals.into_iter().find(|(_, applies, _)| *applies).map(|(key, _, why)| (key, why))
}
