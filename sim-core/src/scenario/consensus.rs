//! The section `consensus`: how each protocol is written in a scenario, checked, written back and described.

use super::error::ScenarioError;
use super::library::duration;
use super::plan::{
    BftPlan, BroadcastPlan, ConsensusPlan, ExternalPlan, InclusionPlan, NakamotoPlan, NodesPlan, PayloadPlan,
    Plan, SlotsPlan,
};
use super::resolve::Context;
use super::spec::ChainRulesSpec;
use super::tree::Node;
use super::units::{Duration, Real, Size};
use super::warnings::{all, if_written};
use super::written::group::{Group, choice, flag, quantity, real, whole};
use super::{extensions, limits, registry};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How blocks are made and agreed on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[allow(clippy::large_enum_variant, reason = "a scenario has one or a few, and programs match on it")]
pub enum ConsensusSpec {
    /// A proposer per slot drawn by stake, votes before a deadline, aggregation, finality by 2/3 of the
    /// stake.
    Slots(SlotsSpec),
    /// No agreement: a payload of fixed size is published at intervals and spreads. For network studies.
    Broadcast(BroadcastSpec),
    /// Leaders take turns, and each collects the votes for the block before; a block is final after two rounds.
    /// `chain.slot` is the least time between blocks.
    Bft(BftSpec),
    /// Blocks are found at random times, and the longest chain wins. `chain.slot` is the mean time between blocks.
    Nakamoto(NakamotoSpec),
}

/// Parameters of `Slots`. Its slot time and deadline are `chain.slot` and `chain.attest_by`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SlotsSpec {
    /// When aggregators publish what they have, after the slot's start. Allowed: after `chain.attest_by`,
    /// before the slot ends. Default: half-way between the deadline and the slot's end.
    pub aggregate_by: Option<Duration>,
    /// Vote committees, and aggregators, a slot. Allowed: 1 to 4096, at most `nodes.count`. Default: 4.
    pub committees: Option<u64>,
    /// Size of one vote on the wire. Allowed: 1 B to 1 MB. Default: "240 B".
    pub vote: Option<Size>,
    /// Size of an aggregate without its bits (one bit per committee member is added). Allowed: 1 B to 1 MB.
    /// Default: "320 B".
    pub aggregate: Option<Size>,
    /// Weight of a block that came in time, until its slot ends, as a share of the stake; with any, proposers also leave out
    /// a late block for which fewer than 20 % have voted. Ethereum has 0.4. Allowed: 0 to 1. Default: 0.
    pub boost: Option<Real>,
    /// Whether a block brings its transactions with it. Default: Whole.
    pub payload: Option<PayloadSpec>,
    /// Lists of transactions that the next block should not leave out, in a slot, each of a node drawn by stake. They cost
    /// bandwidth; proposers include what pays anyway. EIP-7805 has 16. Allowed: 0 to 4096. Default: 0.
    pub inclusion_lists: Option<u64>,
    /// Size of such a list. Allowed: 1 B to 1 MB. Default: "8 KiB".
    pub inclusion_list: Option<Size>,
    /// When these lists are published, after the slot's start. Allowed: before the slot ends. Default: two thirds of the
    /// slot.
    pub inclusion_by: Option<Duration>,
}

/// Whether a block brings its transactions with it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub enum PayloadSpec {
    /// It does.
    Whole,
    /// Nodes vote for a small consensus block. Its payload follows later, and they execute that until the next block needs
    /// it (EIP-7732). Needs `execution.pipeline: AfterVoting`.
    Later(LaterSpec),
}

/// A payload that follows its consensus block.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct LaterSpec {
    /// Builders reveal it so long after the slot's start. Allowed: less than `due`. Default: `chain.attest_by`.
    pub reveal: Option<Duration>,
    /// It has to be at a node by then to count as timely. Allowed: after `chain.attest_by`. Default: half of the slot.
    pub due: Option<Duration>,
    /// When the committee says whether it was. Allowed: `due` or later, before the slot ends. Default: three quarters of the
    /// slot.
    pub votes: Option<Duration>,
    /// Seats in the committee, drawn by stake: a node may hold several. Allowed: 1 to 65,536. Default: 512.
    pub committee: Option<u64>,
    /// Size of the consensus block alone. Allowed: 1 B to 1 GB. Default: "32 KiB".
    pub block: Option<Size>,
    /// Builders, who take turns: nodes with the fastest uplinks. 0: every proposer builds himself. Allowed: 0 to
    /// `nodes.count`. Default: 0.
    pub builders: Option<u64>,
    /// It holds the list of all that the block's transactions touch and leave behind (EIP-7928). Default: true.
    pub access_lists: Option<bool>,
    /// That list travels as an item of its own, sent just before the payload; nodes need both. Default: false.
    pub access_list_apart: Option<bool>,
    /// Share of the payloads that their builders keep. Allowed: 0 to 1. Default: 0.
    pub withheld: Option<Real>,
}

/// Parameters of `Broadcast`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BroadcastSpec {
    /// Mean time between payloads. Allowed: 1 ms to 24 h. Default: `chain.slot`.
    pub interval: Option<Duration>,
    /// Exponential gaps instead of equal ones. Default: false.
    pub poisson: Option<bool>,
    /// Size of a payload. Allowed: 1 B to 1 GB. Default: "128 KiB".
    pub payload: Option<Size>,
}

/// Parameters of `Bft`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BftSpec {
    /// A view in which nothing comes for so long is given up, and the next leader's turn begins. Allowed: more than
    /// `chain.slot`, up to 1 h. Default: four times `chain.slot`, at least "1 s".
    pub timeout: Option<Duration>,
    /// A block whose votes a failed leader took along is proposed again, as MonadBFT has it; else it is lost. Default:
    /// true.
    pub recovers: Option<bool>,
    /// Size of one vote on the wire. Allowed: 1 B to 1 MB. Default: "240 B".
    pub vote: Option<Size>,
}

/// Parameters of `Nakamoto`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NakamotoSpec {
    /// A block counts as final under so many others. Allowed: 1 to 1000. Default: 6.
    pub confirmations: Option<u64>,
    /// So many lost blocks that a block may name, as Ethereum did before its merge (2). Allowed: 0 to 10. Default: 0.
    pub uncles: Option<u64>,
}

/// The plan of a protocol.
pub(super) fn resolve(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    spec: Option<&ConsensusSpec>,
    nodes: &NodesPlan,
) -> Result<ConsensusPlan, ScenarioError> {
    if let Some(extension) = extensions::resolve(context, "consensus")? {
        let (_, timeout_ns) =
            registry::consensus(&extension, 0).map_err(|problem| context.error("consensus", problem))?;
        let pace_ns = slot_ns(context, rules)?;
        let timeout_ns = view_timeout_ns(context, "consensus", pace_ns, timeout_ns)?;
        return Ok(ConsensusPlan::External(ExternalPlan { extension, pace_ns, timeout_ns }));
    }
    Ok(match context.given("consensus", spec)? {
        ConsensusSpec::Slots(own) => ConsensusPlan::Slots(slots(context, rules, own, nodes)?),
        ConsensusSpec::Broadcast(own) => ConsensusPlan::Broadcast(broadcast(context, rules, own)?),
        ConsensusSpec::Bft(own) => ConsensusPlan::Bft(bft(context, rules, own)?),
        ConsensusSpec::Nakamoto(own) => ConsensusPlan::Nakamoto(NakamotoPlan {
            interval_ns: slot_ns(context, rules)?,
            confirmations: context.count_u32(
                "consensus.confirmations",
                Some(own.confirmations.unwrap_or(6)),
                1,
                1_000,
            )?,
            uncles: context.count_u32("consensus.uncles", Some(own.uncles.unwrap_or(0)), 0, 10)?,
        }),
    })
}

/// What a protocol says in the section `chain`.
pub(super) fn written_rules(plan: &ConsensusPlan) -> Group {
    match plan {
        ConsensusPlan::Slots(own) => Group::default()
            .with("slot", quantity(Duration(own.slot_ns)))
            .with("attest_by", quantity(Duration(own.attest_by_ns)))
            .with("build_ahead", quantity(Duration(own.build_ahead_ns))),
        ConsensusPlan::Broadcast(_) => Group::default(),
        ConsensusPlan::Bft(_) | ConsensusPlan::Nakamoto(_) | ConsensusPlan::External(_) => {
            Group::default().with("slot", quantity(Duration(plan.interval_ns())))
        }
    }
}

/// The section, as a file would have it.
pub(super) fn written(plan: &ConsensusPlan) -> Node {
    match plan {
        ConsensusPlan::Slots(own) => Group::default()
            .with("aggregate_by", quantity(Duration(own.aggregate_by_ns)))
            .with("committees", whole(own.committees))
            .with("vote", quantity(Size(own.vote_bytes)))
            .with("aggregate", quantity(Size(own.aggregate_bytes)))
            .with("boost", real(own.boost_ppm))
            .with("payload", own.payload.as_ref().map_or(choice("Whole"), written_payload))
            .with("inclusion_lists", whole(own.inclusion_lists.as_ref().map_or(0, |lists| lists.committee)))
            .maybe("inclusion_list", own.inclusion_lists.as_ref().map(|own| quantity(Size(own.list_bytes))))
            .maybe("inclusion_by", own.inclusion_lists.as_ref().map(|own| quantity(Duration(own.due_ns))))
            .choice("Slots"),
        ConsensusPlan::Broadcast(own) => Group::default()
            .with("interval", quantity(Duration(own.interval_ns)))
            .with("poisson", flag(own.poisson))
            .with("payload", quantity(Size(own.payload_bytes)))
            .choice("Broadcast"),
        ConsensusPlan::Bft(own) => Group::default()
            .with("timeout", quantity(Duration(own.timeout_ns)))
            .with("recovers", flag(own.recovers))
            .with("vote", quantity(Size(own.vote_bytes)))
            .choice("Bft"),
        ConsensusPlan::Nakamoto(own) => Group::default()
            .with("confirmations", whole(own.confirmations))
            .with("uncles", whole(own.uncles))
            .choice("Nakamoto"),
        ConsensusPlan::External(own) => extensions::written(&own.extension),
    }
}

fn written_payload(plan: &PayloadPlan) -> Node {
    Group::default()
        .with("reveal", quantity(Duration(plan.reveal_ns)))
        .with("due", quantity(Duration(plan.due_ns)))
        .with("votes", quantity(Duration(plan.votes_ns)))
        .with("committee", whole(plan.committee))
        .with("block", quantity(Size(plan.block_bytes)))
        .with("builders", whole(plan.builders))
        .with("access_lists", flag(plan.access_lists))
        .with("access_list_apart", flag(plan.access_list_apart))
        .with("withheld", real(plan.withheld_ppm))
        .choice("Later")
}

/// The protocol in words.
pub(super) fn described(plan: &ConsensusPlan) -> String {
    match plan {
        ConsensusPlan::Slots(own) => format!(
            "slots of {}, votes by {}, aggregates at {}, {} committees{}",
            Duration(own.slot_ns),
            Duration(own.attest_by_ns),
            Duration(own.aggregate_by_ns),
            own.committees,
            own.payload.as_ref().map_or(String::new(), |payload| format!(
                "; payloads from {}, due by {}",
                Duration(payload.reveal_ns),
                Duration(payload.due_ns)
            ))
        ),
        ConsensusPlan::Broadcast(own) => format!(
            "a payload of {} every {}{}",
            Size(own.payload_bytes),
            Duration(own.interval_ns),
            if own.poisson { " on average" } else { "" }
        ),
        ConsensusPlan::Bft(own) => format!(
            "leaders in turn, a block every {} at most, views given up after {}",
            Duration(own.pace_ns),
            Duration(own.timeout_ns)
        ),
        ConsensusPlan::External(own) => {
            format!("{}, a block every {} at most", own.extension, Duration(own.pace_ns))
        }
        ConsensusPlan::Nakamoto(own) => format!(
            "the longest chain, a block every {} on average, final under {}{}",
            Duration(own.interval_ns),
            own.confirmations,
            if own.uncles > 0 { format!(", up to {} uncles", own.uncles) } else { String::new() }
        ),
    }
}

fn slot_ns(context: &Context<'_>, rules: &ChainRulesSpec) -> Result<u64, ScenarioError> {
    let slot = context.given("chain.slot", rules.slot)?;
    context.between("chain.slot", slot.0, limits::SLOT_NS, duration)
}

fn vote_bytes(
    context: &Context<'_>,
    path: &str,
    value: Option<Size>,
    default: u64,
) -> Result<u64, ScenarioError> {
    let value = value.map_or(default, |size| size.0);
    context.between(path, value, (1, limits::VOTE_MAX_BYTES), Size)
}

/// A view's timeout, which must leave time for a block. `path` is where it is set.
fn view_timeout_ns(
    context: &Context<'_>,
    path: &str,
    pace_ns: u64,
    timeout_ns: u64,
) -> Result<u64, ScenarioError> {
    if timeout_ns <= pace_ns {
        let problem = format!(
            "a view is given up after {}, and blocks come every {} at most: no view would last long enough",
            duration(timeout_ns),
            duration(pace_ns)
        );
        let help = "`consensus.timeout` must be more than `chain.slot`";
        return Err(context.error(path, problem).help(help));
    }
    context.between(path, timeout_ns, (1, 3_600_000_000_000), duration)
}

fn bft(context: &Context<'_>, rules: &ChainRulesSpec, spec: &BftSpec) -> Result<BftPlan, ScenarioError> {
    let pace_ns = slot_ns(context, rules)?;
    let timeout_ns = spec.timeout.map_or((4 * pace_ns).max(1_000_000_000), |timeout| timeout.0);
    Ok(BftPlan {
        pace_ns,
        timeout_ns: view_timeout_ns(context, "consensus.timeout", pace_ns, timeout_ns)?,
        recovers: spec.recovers.unwrap_or(true),
        vote_bytes: vote_bytes(context, "consensus.vote", spec.vote, 240)?,
    })
}

fn slots(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    spec: &SlotsSpec,
    nodes: &NodesPlan,
) -> Result<SlotsPlan, ScenarioError> {
    let slot_ns = slot_ns(context, rules)?;
    let attest_by_ns = rules.attest_by.map_or(slot_ns / 3, |d| d.0);
    if attest_by_ns == 0 || attest_by_ns >= slot_ns {
        let problem = format!(
            "the attestation deadline of {} is not inside the slot of {}",
            duration(attest_by_ns),
            duration(slot_ns)
        );
        let help = "`chain.attest_by` counts from the slot's start and must be less than `chain.slot`";
        return Err(context.error("chain.attest_by", problem).help(help));
    }
    let half_way = attest_by_ns + (slot_ns - attest_by_ns) / 2;
    let aggregate_by_ns = spec.aggregate_by.map_or(half_way, |d| d.0);
    if aggregate_by_ns <= attest_by_ns || aggregate_by_ns >= slot_ns {
        let problem = format!(
            "aggregating at {} is not between the attestation deadline of {} and the slot's end at {}",
            duration(aggregate_by_ns),
            duration(attest_by_ns),
            duration(slot_ns)
        );
        return Err(context.error("consensus.aggregate_by", problem));
    }
    let most = limits::COMMITTEES_MAX.min(u64::from(nodes.count));
    let committees = spec.committees.unwrap_or(4.min(most));
    Ok(SlotsPlan {
        slot_ns,
        attest_by_ns,
        aggregate_by_ns,
        committees: context.count_u32("consensus.committees", Some(committees), 1, most)?,
        vote_bytes: vote_bytes(context, "consensus.vote", spec.vote, 240)?,
        aggregate_bytes: vote_bytes(context, "consensus.aggregate", spec.aggregate, 320)?,
        boost_ppm: context.between(
            "consensus.boost",
            spec.boost.map_or(0, |share| share.0),
            (0, 1_000_000),
            Real,
        )?,
        payload: match &spec.payload {
            Some(PayloadSpec::Later(own)) => Some(payload(context, (slot_ns, attest_by_ns), own, nodes)?),
            Some(PayloadSpec::Whole) | None => None,
        },
        inclusion_lists: inclusion_lists(context, slot_ns, spec)?,
        build_ahead_ns: context.between(
            "chain.build_ahead",
            rules.build_ahead.map_or(0, |ahead| ahead.0),
            (0, 24 * 3_600_000_000_000),
            duration,
        )?,
    })
}

fn inclusion_lists(
    context: &Context<'_>,
    slot_ns: u64,
    spec: &SlotsSpec,
) -> Result<Option<InclusionPlan>, ScenarioError> {
    let due_ns = spec.inclusion_by.map_or(slot_ns / 3 * 2, |due| due.0);
    if due_ns >= slot_ns {
        let problem = format!(
            "lists at {} come after the slot of {}: the next block would not know them",
            duration(due_ns),
            duration(slot_ns)
        );
        let help = "it must be less than `chain.slot`";
        return Err(context.error("consensus.inclusion_by", problem).help(help));
    }
    let wanted = Some(spec.inclusion_lists.unwrap_or(0));
    let committee = context.count_u32("consensus.inclusion_lists", wanted, 0, limits::COMMITTEES_MAX)?;
    let list_bytes = vote_bytes(context, "consensus.inclusion_list", spec.inclusion_list, 8 << 10)?;
    if committee == 0 {
        for (key, is_given) in
            [("inclusion_list", spec.inclusion_list.is_some()), ("inclusion_by", spec.inclusion_by.is_some())]
        {
            if is_given {
                let message = "there are no inclusion lists: say how many with `consensus.inclusion_lists`";
                context.warn(&format!("consensus.{key}"), message);
            }
        }
    }
    Ok((committee > 0).then_some(InclusionPlan { committee, list_bytes, due_ns }))
}

fn payload(
    context: &Context<'_>,
    (slot_ns, attest_by_ns): (u64, u64),
    spec: &LaterSpec,
    nodes: &NodesPlan,
) -> Result<PayloadPlan, ScenarioError> {
    let after = |own: Option<Duration>, default_ns: u64| own.map_or(default_ns, |own| own.0);
    let due_ns = after(spec.due, (slot_ns / 2).max(attest_by_ns + 1));
    let votes_ns = after(spec.votes, (slot_ns / 4 * 3).max(due_ns));
    let reveal_ns = after(spec.reveal, attest_by_ns);
    // Each has to come after the one before.
    let order = [
        (
            "chain.attest_by",
            "the votes' deadline",
            attest_by_ns,
            "consensus.payload.due",
            "the payload's",
            due_ns,
        ),
        (
            "consensus.payload.reveal",
            "revealing it",
            reveal_ns,
            "consensus.payload.due",
            "its deadline",
            due_ns,
        ),
        (
            "consensus.payload.due",
            "its deadline",
            due_ns,
            "consensus.payload.votes",
            "the committee's votes",
            votes_ns,
        ),
        (
            "consensus.payload.votes",
            "the committee's votes",
            votes_ns,
            "chain.slot",
            "the slot's end",
            slot_ns,
        ),
    ];
    for (early, what, early_ns, late, than, late_ns) in order {
        // The committee may speak as soon as the payload is due.
        let may_meet = late == "consensus.payload.votes";
        if early_ns > late_ns || early_ns == late_ns && !may_meet {
            let (first, second) = (duration(early_ns), duration(late_ns));
            let problem =
                format!("{what} at {first} (`{early}`) is not before {than} at {second} (`{late}`)");
            let here = if late == "chain.slot" { early } else { late };
            return Err(context.error(here, problem).help("all of them count from the slot's start"));
        }
    }
    let block = spec.block.map_or(32 << 10, |size| size.0);
    let withheld = spec.withheld.map_or(0, |share| share.0);
    let (seats, builders) = (Some(spec.committee.unwrap_or(512)), Some(spec.builders.unwrap_or(0)));
    Ok(PayloadPlan {
        reveal_ns,
        due_ns,
        votes_ns,
        committee: context.count_u32("consensus.payload.committee", seats, 1, 1 << 16)?,
        block_bytes: context.between(
            "consensus.payload.block",
            block,
            (1, limits::PAYLOAD_MAX_BYTES),
            Size,
        )?,
        builders: context.count_u32("consensus.payload.builders", builders, 0, nodes.count.into())?,
        access_lists: spec.access_lists.unwrap_or(true),
        access_list_apart: spec.access_list_apart.unwrap_or(false) && spec.access_lists.unwrap_or(true),
        withheld_ppm: context.between("consensus.payload.withheld", withheld, (0, 1_000_000), Real)?,
    })
}

fn broadcast(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    spec: &BroadcastSpec,
) -> Result<BroadcastPlan, ScenarioError> {
    let interval = match spec.interval {
        Some(interval) => interval,
        None => context.given("chain.slot", rules.slot)?,
    };
    let path = if spec.interval.is_some() { "consensus.interval" } else { "chain.slot" };
    let payload = spec.payload.map_or(128 << 10, |s| s.0);
    let longest = 24 * 3_600_000_000_000;
    Ok(BroadcastPlan {
        interval_ns: context.between(path, interval.0, (limits::SLOT_NS.0, longest), duration)?,
        poisson: spec.poisson.unwrap_or(false),
        payload_bytes: context.between("consensus.payload", payload, (1, limits::PAYLOAD_MAX_BYTES), Size)?,
    })
}

/// Warns about keys that the protocol ignores, and about values that defeat it.
pub(super) fn warnings(context: &Context<'_>, plan: &Plan) {
    if all(plan, |chain| !matches!(chain.consensus, ConsensusPlan::Slots(_))) {
        if_written(context, "chain.attest_by", "only `Slots` has a deadline for votes");
        if_written(context, "chain.build_ahead", "only proposers of `Slots` build ahead of their turn");
    }
    if plan.chains.iter().any(|chain| chain.consensus.confirmations() == Some(1)) {
        let message = "nodes never give up a block that another follows: after a fork some stay on their own branch for good, \
                       and ever more blocks are lost; take 2 or more";
        context.warn("consensus.confirmations", message);
    }
}
