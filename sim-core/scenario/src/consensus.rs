//! The section `consensus`: how each protocol is written in a scenario, checked, written back and described.

use super::error::ScenarioError;
use super::extensions;
use super::library::duration;
use super::resolve::Context;
use super::sections::beacon::in_slot;
use super::sections::voting::{self, VotingSpec};
use super::warnings::if_written;
use crate::sections::chain::ChainRulesSpec;
use sim_model::consensus::params::{
    BftKeys, BftPlan, BroadcastSpec, ConsensusPlan, ExternalPlan, InclusionKeys, InclusionPlan, NakamotoPlan,
    NakamotoSpec, PayloadKeys, PayloadPlan, SlotsKeys, SlotsPlan,
};
use sim_model::keys::group::{GroupBuilder, choice, quantity, text, whole};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Real, Size};
use sim_model::keys::{Keys, Settings};
use sim_model::model::{ChainModel, NodesModel, PathModel};

const HOUR_NS: u64 = 3_600_000_000_000;

/// The consensus protocol: how blocks are proposed and finalised.
#[derive(Clone, Debug, PartialEq, Keys)]
#[allow(clippy::large_enum_variant, reason = "a scenario has one or a few, and programs match on it")]
pub enum ConsensusSpec {
    /// Slot-based consensus: one stake-weighted proposer per slot, a vote deadline, aggregation, and single-slot finality
    /// at a quorum of 2/3 of the stake. `chain.epochs` replaces that with Ethereum's finality.
    Slots(SlotsSpec),
    /// No consensus: a fixed-size payload is published at intervals and propagates through the network. For network
    /// studies.
    Broadcast(BroadcastSpec),
    /// Blocks are found at random times, and the longest chain wins. `chain.slot` is the mean time between blocks.
    Nakamoto(NakamotoSpec),
    /// Rotating-leader BFT, with voting rules of your own: rounds, quorums, a fast path, leader windows and more. `chain.slot` is the
    /// minimum time between blocks. The defaults are Simplex, and `Voting(pipelined: true, votes_to: NextLeader)` is Jolteon.
    Voting(VotingSpec),
}

/// Parameters of `Slots`. Its slot time and deadline are `chain.slot` and `chain.attest_by`.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct SlotsSpec {
    #[key(flatten)]
    keys: SlotsKeys,
    /// Whether the execution payload is part of the block or follows separately (ePBS, EIP-7732). A payload timeliness committee
    /// (PTC) then votes on whether it came in time. Default: Whole.
    pub payload: Option<PayloadSpec>,
    #[key(flatten)]
    inclusion: InclusionKeys,
}

/// Whether the execution payload is part of the block or follows separately (ePBS).
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum PayloadSpec {
    /// The payload is part of the block.
    Whole,
    /// ePBS (EIP-7732): nodes vote on a small consensus block. The payload follows later, and must be executed by the time
    /// the next block needs it. `execution.pipeline` is then `AfterVoting`.
    Later(LaterSpec),
}

/// A payload that follows its consensus block.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct LaterSpec {
    #[key(flatten)]
    keys: PayloadKeys,
    /// When builders reveal the payload, measured from the start of the slot. It may be an expression over the block, such as
    /// "5 s - 1 s * size_bytes / 1 MB". Allowed: less than `due`. Default: `chain.attest_by`.
    #[key(formula = Duration)]
    #[cost(None)]
    reveal: Option<String>,
    /// Deadline by which the payload must reach a node to count as timely. An expression over the block, such as
    /// "4 s + 1 s * size_bytes / 1 MB", gives a variable PTC deadline. Allowed: after `chain.attest_by`. Default: half of the slot.
    #[key(formula = Duration)]
    #[cost(None)]
    due: Option<String>,
}

impl LaterSpec {
    /// `reveal` and `due`, where they are expressions and not plain times.
    pub(crate) fn expressions(&self) -> [Option<&String>; 2] {
        [&self.reveal, &self.due].map(|time| time.as_ref().filter(|text| Duration::parse(text).is_err()))
    }
}

/// Resolves the protocol.
pub(super) fn resolve(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    spec: Option<&ConsensusSpec>,
    nodes: &NodesModel,
) -> Result<ConsensusPlan, ScenarioError> {
    if let Some((extension, Some(timeout_ns))) = extensions::with_timeout(context, "consensus")? {
        let pace_ns = slot_ns(context, rules)?;
        let timeout_ns = view_timeout_ns(context, "consensus", pace_ns, timeout_ns)?;
        return Ok(ConsensusPlan::External(ExternalPlan { extension, pace_ns, timeout_ns }));
    }
    Ok(match context.given("consensus", spec)? {
        ConsensusSpec::Slots(spec) => ConsensusPlan::Slots(slots(context, rules, spec, nodes)?),
        ConsensusSpec::Broadcast(spec) => {
            let mut spec = spec.clone();
            if spec.interval.is_none() {
                let slot = context.given("chain.slot", rules.slot)?;
                context.between("chain.slot", slot.0, (1_000_000, 24 * HOUR_NS), duration)?;
                spec.interval = Some(slot);
            }
            ConsensusPlan::Broadcast(context.settings("consensus", &spec)?)
        }
        ConsensusSpec::Voting(VotingSpec { views, recovers, .. }) => {
            ConsensusPlan::Bft(BftPlan { recovers: *recovers, ..bft(context, rules, views.clone())? })
        }
        ConsensusSpec::Nakamoto(spec) => ConsensusPlan::Nakamoto(NakamotoPlan {
            interval_ns: slot_ns(context, rules)?,
            ..context.settings("consensus", spec)?
        }),
    })
}

/// A protocol's keys in the section `chain`.
pub(super) fn written_rules(consensus: &ConsensusPlan) -> GroupBuilder {
    match consensus {
        ConsensusPlan::Slots(slots) => GroupBuilder::default()
            .with("slot", quantity(Duration(slots.slot_ns)))
            .with("attest_by", quantity(Duration(slots.attest_by_ns)))
            .with("build_ahead", quantity(Duration(slots.build_ahead_ns))),
        ConsensusPlan::Broadcast(_) => GroupBuilder::default(),
        ConsensusPlan::Bft(_) | ConsensusPlan::Nakamoto(_) | ConsensusPlan::External(_) => {
            GroupBuilder::default().with("slot", quantity(Duration(consensus.interval_ns())))
        }
    }
}

/// The section, as a file would have it.
pub(super) fn written(chain: &ChainModel) -> Node {
    match &chain.consensus {
        ConsensusPlan::Slots(slots) => {
            let payload = slots.payload.as_ref().map(|payload| written_payload(payload, &chain.path));
            let lists = slots.inclusion_lists.as_ref().map(Settings::written);
            GroupBuilder::of(slots)
                .with("payload", payload.unwrap_or(choice("Whole")))
                .maybe("inclusion_lists", lists.is_none().then(|| whole(0u64)))
                .and(lists)
                .choice("Slots")
        }
        ConsensusPlan::Broadcast(broadcast) => GroupBuilder::of(broadcast).choice("Broadcast"),
        ConsensusPlan::Bft(bft) => voting::written(&chain.voting.clone().unwrap_or_default(), bft),
        ConsensusPlan::Nakamoto(nakamoto) => GroupBuilder::of(nakamoto).choice("Nakamoto"),
        ConsensusPlan::External(external) => extensions::written(&external.extension),
    }
}

fn written_payload(payload: &PayloadPlan, path: &PathModel) -> Node {
    let time =
        |expression: &Option<String>, ns| expression.as_deref().map_or_else(|| quantity(Duration(ns)), text);
    GroupBuilder::of(payload)
        .with("reveal", time(&path.reveal_at, payload.reveal_ns))
        .with("due", time(&path.due_at, payload.due_ns))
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
            "BFT, a block every {} at most, view timeout {}",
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
    context.between("chain.slot", context.given("chain.slot", rules.slot)?.0, (1_000_000, HOUR_NS), duration)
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
    context.between(path, timeout_ns, (1, HOUR_NS), duration)
}

fn bft(context: &Context<'_>, rules: &ChainRulesSpec, mut keys: BftKeys) -> Result<BftPlan, ScenarioError> {
    let pace_ns = slot_ns(context, rules)?;
    let mut timeout_ns = keys.timeout.map_or((4 * pace_ns).max(1_000_000_000), |timeout| timeout.0);
    if !context.written("consensus.timeout") {
        // A preset's timeout follows a longer slot with Monad's margin of four message delays.
        timeout_ns = timeout_ns.max(pace_ns + 400_000_000);
    }
    keys.timeout = Some(Duration(view_timeout_ns(context, "consensus.timeout", pace_ns, timeout_ns)?));
    Ok(BftPlan { pace_ns, ..context.settings("consensus", &keys)? })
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
    let aggregate_by_ns = time("consensus.aggregate_by", spec.keys.aggregate_by).unwrap_or(half_way);
    if aggregate_by_ns <= attest_by_ns || aggregate_by_ns >= slot_ns {
        let problem = format!(
            "aggregating at {} is not between the attestation deadline of {} and the slot's end at {}",
            duration(aggregate_by_ns),
            duration(attest_by_ns),
            duration(slot_ns)
        );
        return Err(context.error("consensus.aggregate_by", problem));
    }
    let mut keys = SlotsKeys { aggregate_by: Some(Duration(aggregate_by_ns)), ..spec.keys.clone() };
    if rules.epochs.is_some() {
        keys.committees.get_or_insert(64);
        keys.aggregate.get_or_insert(Size(500));
        keys.boost.get_or_insert(Real(400_000));
    } else {
        let committees = *keys.committees.get_or_insert(nodes.count.min(4).into());
        context.count_within("consensus.committees", committees as u32, 1..=nodes.count)?;
    }
    let payload = match &spec.payload {
        Some(PayloadSpec::Later(later)) => {
            let mut later = later.clone();
            if let Some(due_ns) = time("consensus.payload.due", plain_time(later.due.as_deref())) {
                later.due = Some(Duration(due_ns).to_string());
            }
            later.keys.votes = time("consensus.payload.votes", later.keys.votes).map(Duration);
            Some(payload(context, slot_ns, attest_by_ns, &later)?)
        }
        Some(PayloadSpec::Whole) | None => None,
    };
    Ok(SlotsPlan {
        slot_ns,
        attest_by_ns,
        payload,
        inclusion_lists: inclusion_lists(context, slot_ns, spec.inclusion.clone())?,
        build_ahead_ns: time("chain.build_ahead", rules.build_ahead).unwrap_or(0),
        ..context.settings("consensus", &keys)?
    })
}

fn inclusion_lists(
    context: &Context<'_>,
    slot_ns: u64,
    mut keys: InclusionKeys,
) -> Result<Option<InclusionPlan>, ScenarioError> {
    let due_ns = keys.inclusion_by.get_or_insert(Duration(slot_ns / 3 * 2)).0;
    if due_ns >= slot_ns {
        let problem = format!(
            "inclusion lists that are due at {} fall outside the slot of {}, too late for the next block",
            duration(due_ns),
            duration(slot_ns)
        );
        let help = "it must be less than `chain.slot`";
        return Err(context.error("consensus.inclusion_by", problem).help(help));
    }
    let lists: InclusionPlan = context.settings("consensus", &keys)?;
    if lists.committee == 0 {
        for key in ["consensus.inclusion_list", "consensus.inclusion_by"] {
            if_written(
                context,
                key,
                "there are no inclusion lists; set their number with `consensus.inclusion_lists`",
            );
        }
    }
    Ok((lists.committee > 0).then_some(lists))
}

/// A time that is not an expression.
fn plain_time(text: Option<&str>) -> Option<Duration> {
    Duration::parse(text?).ok()
}

fn payload(
    context: &Context<'_>,
    slot_ns: u64,
    attest_by_ns: u64,
    spec: &LaterSpec,
) -> Result<PayloadPlan, ScenarioError> {
    let after = |given: Option<Duration>, default_ns: u64| given.map_or(default_ns, |duration| duration.0);
    let due_ns = after(plain_time(spec.due.as_deref()), (slot_ns / 2).max(attest_by_ns + 1));
    let votes_ns = after(spec.keys.votes, (slot_ns / 4 * 3).max(due_ns));
    // Of an expression, only the widest bound remains.
    let [is_reveal_variable, is_due_variable] = spec.expressions().map(|text| text.is_some());
    let due_ns = if is_due_variable { votes_ns } else { due_ns };
    let reveal_ns =
        if is_reveal_variable { 0 } else { after(plain_time(spec.reveal.as_deref()), attest_by_ns) };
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
    let keys = PayloadKeys { votes: Some(Duration(votes_ns)), ..spec.keys.clone() };
    Ok(PayloadPlan { reveal_ns, due_ns, ..context.settings("consensus.payload", &keys)? })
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
