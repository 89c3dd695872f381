//! `consensus: Voting(..)`: the keys, and how they are resolved, written back, described and warned about.

use crate::consensus::voting_rules::TWO_THIRDS_PPM;
use crate::scenario::error::ScenarioError;
use crate::scenario::plan::{BftPlan, Optimistic, VotesTo, VotingRules};
use crate::scenario::resolve::Context;
use crate::scenario::tree::Node;
use crate::scenario::units::{Duration, Factor, Share, Size};
use crate::scenario::warnings::if_written;
use crate::scenario::written::group::{Group, choice, flag, quantity, whole};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Parameters of `Voting`. Its defaults are Simplex.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct VotingSpec {
    /// Rounds of votes until a block is final. Allowed: 1 to 3. Default: 2.
    pub rounds: Option<u64>,
    /// Whether the votes for the following blocks serve as the later rounds, as in chained HotStuff. Default: false.
    pub pipelined: Option<bool>,
    /// The stake whose votes certify a block, so that the next one can build on it. Allowed: 1 to 100 %. Default: two thirds.
    pub quorum: Option<Share>,
    /// The stake whose skip votes end a view. Allowed: 1 to 100 %. Default: `quorum`.
    pub skip: Option<Share>,
    /// The stake whose votes in the last round make a block final. Allowed: `quorum` to 100 %. Default: `quorum`.
    pub finality: Option<Share>,
    /// The fast path: the stake whose votes in the first round make a block final at once. Allowed: more than `finality`, up to
    /// 100 %. Default: none.
    pub fast: Option<Share>,
    /// Who receives the votes. Skip votes always go to all nodes. Default: All.
    pub votes_to: Option<VotesTo>,
    /// Whether every node broadcasts each certificate that is new to it. Default: false.
    pub certificates: Option<bool>,
    /// Only every n-th block gets votes, which count for those before it too. Allowed: 1 to 16. Default: 1.
    pub every: Option<u64>,
    /// Consecutive blocks per leader. A timeout skips the rest of them. Allowed: a multiple of `every`, up to 64. Default: `every`.
    pub window: Option<u64>,
    /// Whether the nodes with stake lead in turn. Otherwise leaders are drawn by stake. Default: false.
    pub rotation: Option<bool>,
    /// When a leader may propose on a block that has no certificate yet. Default: Never.
    pub optimistic: Option<Optimistic>,
    /// Whether leaders propose at once, and each node instead keeps `chain.slot` between its votes, as in Monad. Default: false.
    pub paced_votes: Option<bool>,
    /// View timeout: after this long without progress, nodes move on to the next leader. Allowed: more than `chain.slot`,
    /// up to 1 h. Default: four times `chain.slot`, at least "1 s".
    pub timeout: Option<Duration>,
    /// The factor on the timeout for each leader that was skipped since the last final block, up to eight times in all. Allowed: 1
    /// to 8. Default: 1.
    pub growth: Option<Factor>,
    /// Whether a pipelined block that may have been certified is proposed again after a timeout, as in MonadBFT. Default: false.
    pub recovers: Option<bool>,
    /// Size of one vote or certificate on the wire. Allowed: 1 B to 1 MB. Default: "240 B".
    pub vote: Option<Size>,
    /// Time for verifying one vote or certificate, on cores that execute no blocks. Allowed: 0 to 1 s. Default: 0.
    pub verify: Option<Duration>,
    /// Cores that verify votes. Allowed: 1 to 1024. Default: 1.
    pub verify_cores: Option<u64>,
    /// Whether a leader takes transactions and sends slices for all of `chain.slot`, from when its parent is ready, as in Solana.
    /// `optimistic: Always` is then a fast handover. Default: false.
    pub streams: Option<bool>,
    /// Other validators propose a block that is this late, and blocks do not wait for votes, as in BSC. `quorum` is then the share of the
    /// validators that keeps blocks coming, and `timeout` says when a vote is late. Allowed: 1 ms to 1 h. Default: none.
    pub backups: Option<Duration>,
}

pub(in crate::scenario) fn resolve(
    context: &Context<'_>,
    spec: &VotingSpec,
    bft: &BftPlan,
) -> Result<VotingRules, ScenarioError> {
    let path = |key: &str| format!("consensus.{key}");
    let share = |key: &str, given: Option<Share>, default: u64| {
        let ppm = context.between(
            &path(key),
            given.map_or(default, |share| share.0),
            (10_000, 1_000_000),
            Share,
        )?;
        // "66.67 %" and 0.6667 mean two thirds too.
        Ok::<_, ScenarioError>(if ppm.abs_diff(TWO_THIRDS_PPM) < 70 { TWO_THIRDS_PPM } else { ppm })
    };
    let count = |key: &str, given: Option<u64>, default: u32, most: u64| {
        context.count_u32(&path(key), given.or(Some(default.into())), 1, most)
    };
    let (quorum_ppm, every) =
        (share("quorum", spec.quorum, TWO_THIRDS_PPM)?, count("every", spec.every, 1, 16)?);
    let mut rules = VotingRules {
        rounds: count("rounds", spec.rounds, 2, 3)?,
        is_pipelined: spec.pipelined == Some(true),
        quorum_ppm,
        skip_ppm: share("skip", spec.skip, quorum_ppm)?,
        finality_ppm: share("finality", spec.finality, quorum_ppm)?,
        fast_ppm: spec.fast.map(|threshold| share("fast", Some(threshold), 0)).transpose()?,
        votes_to: spec.votes_to.unwrap_or(VotesTo::All),
        broadcasts_certificates: spec.certificates == Some(true),
        every,
        window: count("window", spec.window, every, 64)?,
        rotates: spec.rotation == Some(true),
        optimistic: spec.optimistic.unwrap_or(Optimistic::Never),
        paces_votes: spec.paced_votes == Some(true),
        growth_ppm: context.between(
            &path("growth"),
            spec.growth.map_or(1_000_000, |factor| factor.0),
            (1_000_000, 8_000_000),
            Factor,
        )?,
        verify_ns: context.between(
            &path("verify"),
            spec.verify.map_or(0, |duration| duration.0),
            (0, 1_000_000_000),
            Duration,
        )?,
        verify_cores: count("verify_cores", spec.verify_cores, 1, 1_024)?,
        streams: spec.streams == Some(true),
        backups_ns: spec
            .backups
            .map(|delay| context.between(&path("backups"), delay.0, (1_000_000, 3_600_000_000_000), Duration))
            .transpose()?,
    };
    // A preset's backups yield to rules that only views have.
    if !suits_backups(&rules, bft) && !context.written(&path("backups")) && rules.backups_ns.take().is_some()
    {
        context.warn("consensus", "these rules need views, so a failed leader is skipped and the preset's `consensus.backups` do not step in");
    }
    if let Some((key, why)) = contradiction(&rules, bft) {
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

/// Whether none of the rules needs views.
fn suits_backups(rules: &VotingRules, bft: &BftPlan) -> bool {
    (rules.is_pipelined, rules.rotates, rules.optimistic, rules.votes_to)
        == (true, true, Optimistic::Always, VotesTo::All)
        && (rules.skip_ppm, rules.growth_ppm) == (rules.quorum_ppm, 1_000_000)
        && !(rules.broadcasts_certificates || rules.streams || bft.recovers)
}

/// The key of a rule that contradicts the others, and the reason.
pub(in crate::scenario) fn contradiction(
    rules: &VotingRules,
    bft: &BftPlan,
) -> Option<(&'static str, &'static str)> {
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

pub(in crate::scenario) fn written(rules: &VotingRules, bft: &BftPlan) -> Node {
    let share = |ppm: u64| quantity(Share(ppm));
    Group::default()
        .with("rounds", whole(rules.rounds))
        .with("pipelined", flag(rules.is_pipelined))
        .with("quorum", share(rules.quorum_ppm))
        .with("skip", share(rules.skip_ppm))
        .with("finality", share(rules.finality_ppm))
        .maybe("fast", rules.fast_ppm.map(share))
        .with("votes_to", choice(&format!("{:?}", rules.votes_to)))
        .with("certificates", flag(rules.broadcasts_certificates))
        .with("every", whole(rules.every))
        .with("window", whole(rules.window))
        .with("rotation", flag(rules.rotates))
        .with("optimistic", choice(&format!("{:?}", rules.optimistic)))
        .with("paced_votes", flag(rules.paces_votes))
        .with("timeout", quantity(Duration(bft.timeout_ns)))
        .with("growth", quantity(Factor(rules.growth_ppm)))
        .with("recovers", flag(bft.recovers))
        .with("vote", quantity(Size(bft.vote_bytes)))
        .with("verify", quantity(Duration(rules.verify_ns)))
        .maybe("verify_cores", (rules.verify_ns > 0).then(|| whole(rules.verify_cores)))
        .maybe("streams", rules.streams.then(|| flag(true)))
        .maybe("backups", rules.backups_ns.map(|ns| quantity(Duration(ns))))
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

/// What the rules add to the description of `Bft`.
pub(in crate::scenario) fn described(rules: &VotingRules) -> String {
    let percent = |ppm: u64| format!("{:.0} %", ppm as f64 / 1e4);
    let rounds = ["one round", "two rounds", "three rounds"][rules.rounds as usize - 1];
    let details = [
        rules.is_pipelined.then(|| ", pipelined".to_owned()),
        rules.fast_ppm.map(|ppm| format!(", or one of {}", percent(ppm))),
        (rules.window > 1).then(|| format!(", {} blocks per leader", rules.window)),
        (rules.every > 1).then(|| format!(", votes on one block in {}", rules.every)),
        rules.streams.then(|| ", leaders stream for their whole slot".to_owned()),
        rules.backups_ns.map(|ns| format!(", backups after {}", Duration(ns))),
    ];
    format!(
        "; final after {rounds} of {}{}; safe with less than {} Byzantine stake, live with {} offline{}",
        percent(rules.finality_ppm),
        String::from_iter(details.into_iter().flatten()),
        percent(rules.overlap_ppm()),
        percent(rules.offline_ppm()),
        leaders_in_a_row(rules).map_or(String::new(), |needed| format!(" if {needed} leaders in a row work"))
    )
}
