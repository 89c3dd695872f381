//! The section `consensus`: how each protocol is written in a scenario, checked, written back and described.

use super::error::ScenarioError;
use super::library::duration;
use super::plan::{
    BftPlan, BroadcastPlan, ConsensusPlan, ExternalPlan, InclusionPlan, NakamotoPlan, PayloadPlan, SlotsPlan,
};
use super::resolve::Context;
use super::sections::beacon::in_slot;
use super::sections::voting::{self, VotingSpec};
use super::spec::ChainRulesSpec;
use super::tree::Node;
use super::units::{Duration, Real, Size};
use super::warnings::if_written;
use super::written::group::{Group, choice, flag, quantity, real, text, whole};
use super::{extensions, limits, registry};
use crate::scenario::model::{ChainModel, NodesModel, PathModel};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The consensus protocol: how blocks are proposed and finalised.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[allow(clippy::large_enum_variant, reason = "a scenario has one or a few, and programs match on it")]
pub enum ConsensusSpec {
    /// Slot-based consensus: one stake-weighted proposer per slot, a vote deadline, aggregation, and single-slot finality
    /// at a quorum of 2/3 of the stake. `chain.epochs` replaces that with Ethereum's finality.
    Slots(SlotsSpec),
    /// No consensus: a fixed-size payload is published at intervals and propagates through the network. For network
    /// studies.
    Broadcast(BroadcastSpec),
    /// Rotating-leader BFT (Jolteon, with reproposals): each leader collects the votes for the previous block, and a block is final after two rounds.
    /// `chain.slot` is the minimum time between blocks.
    Bft(BftSpec),
    /// Blocks are found at random times, and the longest chain wins. `chain.slot` is the mean time between blocks.
    Nakamoto(NakamotoSpec),
    /// Rotating leaders, with voting rules of your own: rounds, quorums, a fast path, leader windows and more. `chain.slot` is the
    /// minimum time between blocks. `Bft` is `Voting(pipelined: true, votes_to: NextLeader, recovers: true)`.
    Voting(VotingSpec),
}

/// Parameters of `Slots`. Its slot time and deadline are `chain.slot` and `chain.attest_by`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SlotsSpec {
    /// When aggregators publish their aggregates, measured from the start of the slot. Allowed: after `chain.attest_by`,
    /// before the slot ends. Default: half-way between the deadline and the slot's end.
    pub aggregate_by: Option<Duration>,
    /// Number of vote committees per slot, each with an aggregator. Allowed: 1 to 4096, at most `nodes.count`. Default: 4. With
    /// `chain.epochs`, the default is 64, and there may be more than nodes.
    pub committees: Option<u64>,
    /// Size of one vote on the wire. Allowed: 1 B to 1 MB. Default: "240 B".
    pub vote: Option<Size>,
    /// Size of an aggregate without its bitfield (one bit per committee member is added). Allowed: 1 B to 1 MB. Default:
    /// "320 B"; "500 B" with `chain.epochs`.
    pub aggregate: Option<Size>,
    /// Proposer boost: the fork-choice weight of a timely block until its slot ends, as a share of the stake. Above 0,
    /// proposers also reorg a late block that has less than 20 % of the votes. Ethereum uses 0.4. Allowed: 0 to 1.
    /// Default: 0; 0.4 of a slot's attestations with `chain.epochs`.
    pub boost: Option<Real>,
    /// Whether the execution payload is part of the block or follows separately (ePBS, EIP-7732). A payload timeliness committee
    /// (PTC) then votes on whether it came in time. Default: Whole.
    pub payload: Option<PayloadSpec>,
    /// Number of inclusion lists per slot (FOCIL), each from a node sampled by stake and naming transactions that the next
    /// block should include. They cost bandwidth, and bind the builders that `Behave` lets censor. EIP-7805 uses 16.
    /// Allowed: 0 to 4096. Default: 0.
    pub inclusion_lists: Option<u64>,
    /// Size of one inclusion list. Allowed: 1 B to 1 MB. Default: "8 KiB".
    pub inclusion_list: Option<Size>,
    /// When inclusion lists are published, measured from the start of the slot. Allowed: before the slot ends. Default: two
    /// thirds of the slot.
    pub inclusion_by: Option<Duration>,
}

/// Whether the execution payload is part of the block or follows separately (ePBS).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub enum PayloadSpec {
    /// The payload is part of the block.
    Whole,
    /// ePBS (EIP-7732): nodes vote on a small consensus block. The payload follows later, and must be executed by the time
    /// the next block needs it. Requires `execution.pipeline: AfterVoting`.
    Later(LaterSpec),
}

/// A payload that follows its consensus block.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct LaterSpec {
    /// When builders reveal the payload, measured from the start of the slot. Allowed: less than `due`. Default:
    /// `chain.attest_by`.
    pub reveal: Option<Duration>,
    /// Deadline by which the payload must reach a node to count as timely. Allowed: after `chain.attest_by`. Default: half
    /// of the slot.
    pub due: Option<Duration>,
    /// When the payload timeliness committee votes. Allowed: `due` or later, before the slot ends. Default: three quarters
    /// of the slot.
    pub votes: Option<Duration>,
    /// Seats on the payload timeliness committee, sampled by stake; a node may hold several. Allowed: 1 to 65,536.
    /// Default: 512.
    pub committee: Option<u64>,
    /// Size of the consensus block alone. Allowed: 1 B to 1 GB. Default: "32 KiB".
    pub block: Option<Size>,
    /// Number of builders: the nodes with the fastest uplinks, in rotation. With 0, proposers build their own payloads.
    /// Allowed: 0 to `nodes.count`. Default: 0.
    pub builders: Option<u64>,
    /// Whether the payload includes a block-level access list (EIP-7928): all state that its transactions access, and the
    /// values they write. Default: true.
    pub access_lists: Option<bool>,
    /// Whether the block-level access list is sent just before the payload, as by `chain.sidecars: [(holds: AccessList)]`.
    /// Default: false.
    pub access_list_apart: Option<bool>,
    /// Share of payloads that builders withhold. Allowed: 0 to 1. Default: 0.
    pub withheld: Option<Real>,
    /// Replaces `reveal` by an expression over the block, such as "5 s - 1 s * size_bytes / 1 MB". Allowed: 0 to 24 h. Default: none.
    #[schemars(with = "Option<Duration>")]
    pub reveal_at: Option<String>,
    /// Replaces `due` by an expression over the block: a variable PTC deadline, such as "4 s + 1 s * size_bytes / 1 MB". Allowed: 0 to
    /// 24 h. Default: none.
    #[schemars(with = "Option<Duration>")]
    pub due_at: Option<String>,
}

/// Parameters of `Broadcast`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BroadcastSpec {
    /// Mean time between payloads. Allowed: 1 ms to 24 h. Default: `chain.slot`.
    pub interval: Option<Duration>,
    /// Use exponentially distributed intervals instead of fixed ones. Default: false.
    pub poisson: Option<bool>,
    /// Size of a payload. Allowed: 1 B to 1 GB. Default: "128 KiB".
    pub payload: Option<Size>,
}

/// Parameters of `Bft`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BftSpec {
    /// View timeout: after this long without progress, nodes move on to the next leader. Allowed: more than `chain.slot`,
    /// up to 1 h. Default: four times `chain.slot`, at least "1 s".
    pub timeout: Option<Duration>,
    /// Whether a block is reproposed when the leader collecting its votes fails, as in MonadBFT. Otherwise it becomes
    /// stale. Default: true.
    pub recovers: Option<bool>,
    /// Size of one vote on the wire. Allowed: 1 B to 1 MB. Default: "240 B".
    pub vote: Option<Size>,
}

/// Parameters of `Nakamoto`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NakamotoSpec {
    /// Number of blocks that must be built on a block before it counts as final. Allowed: 1 to 1000. Default: 6.
    pub confirmations: Option<u64>,
    /// Maximum number of stale blocks that a block may reference as uncles (2 in Ethereum before the Merge). Allowed: 0
    /// to 10. Default: 0.
    pub uncles: Option<u64>,
}

/// Resolves the protocol.
pub(super) fn resolve(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    spec: Option<&ConsensusSpec>,
    nodes: &NodesModel,
) -> Result<ConsensusPlan, ScenarioError> {
    if let Some(extension) = extensions::resolve(context, "consensus")? {
        let (_, timeout_ns) =
            registry::consensus(&extension, 0).map_err(|problem| context.error("consensus", problem))?;
        let pace_ns = slot_ns(context, rules)?;
        let timeout_ns = view_timeout_ns(context, "consensus", pace_ns, timeout_ns)?;
        return Ok(ConsensusPlan::External(ExternalPlan { extension, pace_ns, timeout_ns }));
    }
    Ok(match context.given("consensus", spec)? {
        ConsensusSpec::Slots(spec) => ConsensusPlan::Slots(slots(context, rules, spec, nodes)?),
        ConsensusSpec::Broadcast(spec) => ConsensusPlan::Broadcast(broadcast(context, rules, spec)?),
        ConsensusSpec::Bft(spec) => ConsensusPlan::Bft(bft(context, rules, spec)?),
        ConsensusSpec::Voting(voting) => {
            let common = BftSpec {
                timeout: voting.timeout,
                recovers: voting.recovers.or(Some(false)),
                vote: voting.vote,
            };
            ConsensusPlan::Bft(bft(context, rules, &common)?)
        }
        ConsensusSpec::Nakamoto(nakamoto) => ConsensusPlan::Nakamoto(NakamotoPlan {
            interval_ns: slot_ns(context, rules)?,
            confirmations: context.count_u32(
                "consensus.confirmations",
                Some(nakamoto.confirmations.unwrap_or(6)),
                1,
                1_000,
            )?,
            uncles: context.count_u32("consensus.uncles", Some(nakamoto.uncles.unwrap_or(0)), 0, 10)?,
        }),
    })
}

/// A protocol's keys in the section `chain`.
pub(super) fn written_rules(consensus: &ConsensusPlan) -> Group {
    match consensus {
        ConsensusPlan::Slots(slots) => Group::default()
            .with("slot", quantity(Duration(slots.slot_ns)))
            .with("attest_by", quantity(Duration(slots.attest_by_ns)))
            .with("build_ahead", quantity(Duration(slots.build_ahead_ns))),
        ConsensusPlan::Broadcast(_) => Group::default(),
        ConsensusPlan::Bft(_) | ConsensusPlan::Nakamoto(_) | ConsensusPlan::External(_) => {
            Group::default().with("slot", quantity(Duration(consensus.interval_ns())))
        }
    }
}

/// The section, as a file would have it.
pub(super) fn written(chain: &ChainModel) -> Node {
    if let (ConsensusPlan::Bft(bft), Some(rules)) = (&chain.consensus, &chain.voting) {
        return voting::written(rules, bft);
    }
    match &chain.consensus {
        ConsensusPlan::Slots(slots) => Group::default()
            .with("aggregate_by", quantity(Duration(slots.aggregate_by_ns)))
            .with("committees", whole(slots.committees))
            .with("vote", quantity(Size(slots.vote_bytes)))
            .with("aggregate", quantity(Size(slots.aggregate_bytes)))
            .with("boost", real(slots.boost_ppm))
            .with(
                "payload",
                slots
                    .payload
                    .as_ref()
                    .map_or(choice("Whole"), |payload| written_payload(payload, &chain.path)),
            )
            .with("inclusion_lists", whole(slots.inclusion_lists.as_ref().map_or(0, |lists| lists.committee)))
            .maybe(
                "inclusion_list",
                slots.inclusion_lists.as_ref().map(|lists| quantity(Size(lists.list_bytes))),
            )
            .maybe(
                "inclusion_by",
                slots.inclusion_lists.as_ref().map(|lists| quantity(Duration(lists.due_ns))),
            )
            .choice("Slots"),
        ConsensusPlan::Broadcast(broadcast) => Group::default()
            .with("interval", quantity(Duration(broadcast.interval_ns)))
            .with("poisson", flag(broadcast.poisson))
            .with("payload", quantity(Size(broadcast.payload_bytes)))
            .choice("Broadcast"),
        ConsensusPlan::Bft(bft) => Group::default()
            .with("timeout", quantity(Duration(bft.timeout_ns)))
            .with("recovers", flag(bft.recovers))
            .with("vote", quantity(Size(bft.vote_bytes)))
            .choice("Bft"),
        ConsensusPlan::Nakamoto(nakamoto) => Group::default()
            .with("confirmations", whole(nakamoto.confirmations))
            .with("uncles", whole(nakamoto.uncles))
            .choice("Nakamoto"),
        ConsensusPlan::External(external) => extensions::written(&external.extension),
    }
}

fn written_payload(payload: &PayloadPlan, path: &PathModel) -> Node {
    Group::default()
        .maybe("reveal", path.reveal_at.is_none().then(|| quantity(Duration(payload.reveal_ns))))
        .maybe("reveal_at", path.reveal_at.as_deref().map(text))
        .maybe("due", path.due_at.is_none().then(|| quantity(Duration(payload.due_ns))))
        .maybe("due_at", path.due_at.as_deref().map(text))
        .with("votes", quantity(Duration(payload.votes_ns)))
        .with("committee", whole(payload.committee))
        .with("block", quantity(Size(payload.block_bytes)))
        .with("builders", whole(payload.builders))
        .with("access_lists", flag(payload.access_lists))
        .with("access_list_apart", flag(payload.access_list_apart))
        .with("withheld", real(payload.withheld_ppm))
        .choice("Later")
}

/// The protocol in words.
pub(super) fn described(consensus: &ConsensusPlan) -> String {
    match consensus {
        ConsensusPlan::Slots(slots) => format!(
            "slots of {}, votes by {}, aggregates at {}, {} committees{}",
            Duration(slots.slot_ns),
            Duration(slots.attest_by_ns),
            Duration(slots.aggregate_by_ns),
            slots.committees,
            slots.payload.as_ref().map_or(String::new(), |payload| format!(
                "; payloads from {}, due by {}",
                Duration(payload.reveal_ns),
                Duration(payload.due_ns)
            ))
        ),
        ConsensusPlan::Broadcast(broadcast) => format!(
            "a payload of {} every {}{}",
            Size(broadcast.payload_bytes),
            Duration(broadcast.interval_ns),
            if broadcast.poisson { " on average" } else { "" }
        ),
        ConsensusPlan::Bft(bft) => format!(
            "rotating-leader BFT, a block every {} at most, view timeout {}",
            Duration(bft.pace_ns),
            Duration(bft.timeout_ns)
        ),
        ConsensusPlan::External(external) => {
            format!("{}, a block every {} at most", external.extension, Duration(external.pace_ns))
        }
        ConsensusPlan::Nakamoto(nakamoto) => format!(
            "the longest chain, a block every {} on average, final under {}{}",
            Duration(nakamoto.interval_ns),
            nakamoto.confirmations,
            if nakamoto.uncles > 0 { format!(", up to {} uncles", nakamoto.uncles) } else { String::new() }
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
            "the view timeout is {}, but blocks are at least {} apart: no view would last long enough",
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
    let mut timeout_ns = spec.timeout.map_or((4 * pace_ns).max(1_000_000_000), |timeout| timeout.0);
    if !context.written("consensus.timeout") {
        // A preset's timeout follows a longer slot with Monad's margin of four message delays.
        timeout_ns = timeout_ns.max(pace_ns + 400_000_000);
    }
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
    nodes: &NodesModel,
) -> Result<SlotsPlan, ScenarioError> {
    let slot_ns = slot_ns(context, rules)?;
    let time =
        |path: &str, given: Option<Duration>| given.map(|duration| in_slot(context, rules, path, duration));
    let attest_by_ns = time("chain.attest_by", rules.attest_by).unwrap_or(slot_ns / 3);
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
    let aggregate_by_ns = time("consensus.aggregate_by", spec.aggregate_by).unwrap_or(half_way);
    if aggregate_by_ns <= attest_by_ns || aggregate_by_ns >= slot_ns {
        let problem = format!(
            "aggregating at {} is not between the attestation deadline of {} and the slot's end at {}",
            duration(aggregate_by_ns),
            duration(attest_by_ns),
            duration(slot_ns)
        );
        return Err(context.error("consensus.aggregate_by", problem));
    }
    let (most, committees, aggregate_bytes, boost_ppm) = match rules.epochs {
        Some(_) => (limits::COMMITTEES_MAX, 64, 500, 400_000),
        None => (limits::COMMITTEES_MAX.min(u64::from(nodes.count)), 4, 320, 0),
    };
    let committees = spec.committees.unwrap_or(committees.min(most));
    Ok(SlotsPlan {
        slot_ns,
        attest_by_ns,
        aggregate_by_ns,
        committees: context.count_u32("consensus.committees", Some(committees), 1, most)?,
        vote_bytes: vote_bytes(context, "consensus.vote", spec.vote, 240)?,
        aggregate_bytes: vote_bytes(context, "consensus.aggregate", spec.aggregate, aggregate_bytes)?,
        boost_ppm: context.between(
            "consensus.boost",
            spec.boost.map_or(boost_ppm, |share| share.0),
            (0, 1_000_000),
            Real,
        )?,
        payload: match &spec.payload {
            Some(PayloadSpec::Later(later)) => {
                let due = time("consensus.payload.due", later.due).map(Duration);
                let votes = time("consensus.payload.votes", later.votes).map(Duration);
                Some(payload(
                    context,
                    slot_ns,
                    attest_by_ns,
                    &LaterSpec { due, votes, ..later.clone() },
                    nodes,
                )?)
            }
            Some(PayloadSpec::Whole) | None => None,
        },
        inclusion_lists: inclusion_lists(context, slot_ns, spec)?,
        build_ahead_ns: context.between(
            "chain.build_ahead",
            time("chain.build_ahead", rules.build_ahead).unwrap_or(0),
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
            "inclusion lists published at {} fall outside the slot of {}, too late for the next block",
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
        for key in ["consensus.inclusion_list", "consensus.inclusion_by"] {
            if_written(
                context,
                key,
                "there are no inclusion lists; set their number with `consensus.inclusion_lists`",
            );
        }
    }
    Ok((committee > 0).then_some(InclusionPlan { committee, list_bytes, due_ns }))
}

fn payload(
    context: &Context<'_>,
    slot_ns: u64,
    attest_by_ns: u64,
    spec: &LaterSpec,
    nodes: &NodesModel,
) -> Result<PayloadPlan, ScenarioError> {
    let after = |given: Option<Duration>, default_ns: u64| given.map_or(default_ns, |duration| duration.0);
    let due_ns = after(spec.due.filter(|_| spec.due_at.is_none()), (slot_ns / 2).max(attest_by_ns + 1));
    let votes_ns = after(spec.votes, (slot_ns / 4 * 3).max(due_ns));
    // An expression replaces the time, of which only the widest bound remains.
    let due_ns = if spec.due_at.is_some() { votes_ns } else { due_ns };
    let reveal_ns = if spec.reveal_at.is_some() { 0 } else { after(spec.reveal, attest_by_ns) };
    for (key, _) in [("reveal", &spec.reveal_at), ("due", &spec.due_at)]
        .into_iter()
        .filter(|expression| expression.1.is_some())
    {
        if_written(context, &format!("consensus.payload.{key}"), &format!("`{key}_at` replaces it"));
    }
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
        // The committee may vote as soon as the payload is due.
        let may_meet = late == "consensus.payload.votes";
        if early_ns > late_ns || early_ns == late_ns && !may_meet {
            let (first, second) = (duration(early_ns), duration(late_ns));
            let problem =
                format!("{what} at {first} (`{early}`) is not before {than} at {second} (`{late}`)");
            let here = if late == "chain.slot" { early } else { late };
            return Err(context.error(here, problem).help("all of them count from the slot's start"));
        }
    }
    if spec.access_lists == Some(false) {
        if_written(context, "consensus.payload.access_list_apart", "`access_lists` is off");
    }
    let block = spec.block.map_or(32 << 10, |size| size.0);
    let withheld = spec.withheld.map_or(0, |share| share.0);
    let seats = Some(spec.committee.unwrap_or(512));
    // A small network has fewer nodes than the preset has builders.
    let most = if context.written("consensus.payload.builders") { u64::MAX } else { nodes.count.into() };
    let builders = Some(spec.builders.unwrap_or(0).min(most));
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
pub(super) fn warnings(context: &Context<'_>, consensus: &ConsensusPlan) {
    if consensus.slots().is_none() {
        if_written(context, "chain.attest_by", "only `Slots` has a deadline for votes");
        if_written(context, "chain.build_ahead", "only proposers of `Slots` build ahead of their turn");
    }
    if consensus.slots().is_some_and(|slots| slots.payload.is_some()) {
        if_written(context, "chain.build_ahead", "a payload is built after its block was proposed");
    }
    if consensus.confirmations() == Some(1) {
        let message = "nodes never reorg a block that has a child: after a fork, some stay on their own branch permanently, \
                       and the number of stale blocks keeps growing; use 2 or more";
        context.warn("consensus.confirmations", message);
    }
}
