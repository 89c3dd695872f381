//! `consensus: Voting(..)`: the keys, and how they are resolved, written back, described and warned about.

use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::warnings::if_written;
use sim_model::consensus::params::BftPlan;
use sim_model::consensus::voting_rules::{Optimistic, TWO_THIRDS_PPM, VotesTo, VotingRules};
use sim_model::keys::group::{GroupBuilder, flag};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Share};
use sim_model::keys::{Keys, Settings, SpecOf};
use sim_model::model::contradictions::{suits_backups, voting_contradiction};

/// Parameters of `Voting`. Its defaults are Simplex.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct VotingSpec {
    #[key(flatten)]
    rules: SpecOf<VotingRules>,
    #[key(flatten)]
    pub(crate) views: SpecOf<BftPlan>,
    /// Whether a pipelined block that may have been certified is proposed again after a timeout, as in MonadBFT.
    #[key(default = false)]
    pub recovers: bool,
}

pub(crate) fn resolve(
    context: &Context<'_>,
    spec: &VotingSpec,
    bft: &BftPlan,
) -> Result<VotingRules, ScenarioError> {
    let path = |key: &str| format!("consensus.{key}");
    let mut rules: VotingRules = context.settings("consensus", &spec.rules)?;
    let thresholds = [&mut rules.quorum_ppm, &mut rules.skip_ppm, &mut rules.finality_ppm];
    // "66.67 %" and 0.6667 mean two thirds too.
    for ppm in
        thresholds.into_iter().chain(&mut rules.fast_ppm).filter(|ppm| ppm.abs_diff(TWO_THIRDS_PPM) < 70)
    {
        *ppm = TWO_THIRDS_PPM;
    }
    // A preset's backups yield to rules that only views have.
    if !suits_backups(&rules, bft) && !context.written(&path("backups")) && rules.backups_ns.take().is_some()
    {
        context.warn("consensus", "these rules need views, so a failed leader is skipped and the preset's `consensus.backups` do not step in");
    }
    if let Some((key, why)) = voting_contradiction(&rules, bft) {
        return Err(context.error(&path(key), why));
    }
    if rules.verify_ns == 0 {
        if_written(context, &path("verify_cores"), "`verify` is 0");
    }
    if rules.optimistic == Optimistic::InWindow && rules.views_per_window() == 1 {
        if_written(context, &path("optimistic"), "a leader's `window` has only one block with votes");
    }
    if let Some(needed) = leaders_in_a_row(&rules) {
        let message = format!(
            "finality needs {needed} working leaders in a row, so in a fixed order one faulty node in every {needed} prevents it for good"
        );
        context.warn(&path("rotation"), message);
    }
    if rules.overlap_ppm() == 0 {
        let (finality, other) = (Share(rules.finality_ppm), Share(rules.skip_ppm.min(rules.quorum_ppm)));
        let message = format!(
            "a finality quorum of {finality} need not intersect one of {other}, so these rules tolerate no Byzantine stake, and a \
             partition alone can make conflicting blocks final; they stay live with {} offline",
            Share(rules.offline_ppm())
        );
        context.warn(&path(if rules.skip_ppm < rules.quorum_ppm { "skip" } else { "quorum" }), message);
    }
    Ok(rules)
}

pub(crate) fn written(rules: &VotingRules, bft: &BftPlan) -> Node {
    GroupBuilder::of(rules)
        .only_if("verify_cores", rules.verify_ns > 0)
        .and(Some(bft.written()))
        .with("recovers", flag(bft.recovers))
        .choice("Voting")
}

/// The consecutive working leaders that finality needs, if a fixed order can separate them forever.
fn leaders_in_a_row(rules: &VotingRules) -> Option<u32> {
    let views = if rules.is_pipelined { rules.rounds } else { 1 };
    let needed = views + u32::from(rules.votes_to == VotesTo::NextLeader);
    // Keeping two apart takes half of the leaders.
    let can_be_prevented = needed > 2 || needed == 2 && rules.offline_ppm() >= 500_000;
    (rules.rotates && rules.backups_ns.is_none() && rules.views_per_window() == 1 && can_be_prevented)
        .then_some(needed)
}

/// What the rules add to the description of the protocol.
pub(crate) fn described(rules: &VotingRules) -> String {
    let percent = |ppm: u64| format!("{:.0} %", ppm as f64 / 1e4);
    let rounds = ["one round", "two rounds", "three rounds"][rules.rounds as usize - 1];
    let leaders = if rules.rotates { "leaders take turns" } else { "leaders are drawn by stake" };
    let details = [
        rules.is_pipelined.then(|| ", pipelined".to_owned()),
        rules.fast_ppm.map(|ppm| format!(", or one of {}", percent(ppm))),
        (rules.window > 1).then(|| format!(", {} blocks per leader", rules.window)),
        (rules.every > 1).then(|| format!(", votes on one block in {}", rules.every)),
        rules.streams.then(|| ", leaders stream for their whole slot".to_owned()),
        rules.backups_ns.map(|ns| format!(", backups after {}", Duration(ns))),
    ];
    format!(
        "; {leaders}; final after {rounds} of {}{}; safe with less than {} Byzantine stake, live with {} offline{}",
        percent(rules.finality_ppm),
        String::from_iter(details.into_iter().flatten()),
        percent(rules.overlap_ppm()),
        percent(rules.offline_ppm()),
        leaders_in_a_row(rules).map_or(String::new(), |needed| format!(" if {needed} leaders in a row work"))
    )
}
