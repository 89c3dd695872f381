//! The bottleneck without probes, from the parts of the blocks' delay and from what is saturated.

use super::caps::{self, GAS_SATURATED, INCLUDED};
use super::lever::Lever;
use super::work::Work;
use super::{Bottleneck, NONE, UNRESOLVED, depends_on_capacity};
use crate::answer::limits::stalls::verification_overload;
use crate::measure::{ArmSummary, overrun_ns};
use crate::metrics::{self, Metric, MetricScope, Missing, Needs};
use crate::outcome::values_of;
use crate::saturation;
use sim_model::consensus::formula::Facts;
use sim_model::consensus::params::ConsensusPlan;
use sim_model::consensus::steps::StepPlace;
use sim_model::execution::stages::ExecutionStage;
use sim_model::keys::cost::Cost;
use sim_model::keys::units::Duration;
use sim_model::model::Model;
use sim_model::model::formula::Measure;
use sim_model::model::intervention::Change;
use sim_model::model::metrics::{Better, Unit};
use sim_model::net::hosts::HostRule;
use sim_model::records::latency::Milestone;
use sim_model::records::record::{Part, Resource};
use sim_model::records::warnings::RunWarningKind;
use sim_model::rollup::economy::forecast::{CONGESTED, RollupBottleneck};

/// A chain whose interval is at most this multiple of `chain.slot` waits for nothing else.
const PACED: f64 = 1.02;
/// Cores that execute for this share of the time hold back a chain with full blocks.
pub(super) const CORES_SATURATED: f64 = 0.95;
/// Blocks with this share of a limit have reached it.
const REACHED: f64 = 0.9;
/// The blocks' delay says nothing about a time that is this many times as long.
const UNEXPLAINED: f64 = 10.0;

/// What an estimate names.
#[derive(Clone, Copy)]
enum Named {
    Lever(Lever),
    Other(&'static str),
}

impl From<Option<Cost>> for Named {
    fn from(cost: Option<Cost>) -> Self {
        cost.map_or(Self::Other(NONE), |cost| Self::Lever(Lever::of(cost)))
    }
}

impl Bottleneck {
    /// The estimate without probes: the saturated resource of rollups, a limit that blocks reach, or else the largest part of their
    /// delay.
    pub fn estimated(metric: &Metric, model: &Model, base: &ArmSummary) -> Self {
        let named =
            beyond_resources(metric, model, base).map(Named::Other).unwrap_or_else(|| match metric.scope {
                MetricScope::Fleet => match of_rollups(metric, model, base) {
                    Named::Lever(lever) if lever.cost == Cost::Execution => {
                        Named::Lever(leading_fleet_step(model, base).unwrap_or(lever))
                    }
                    named => named,
                },
                MetricScope::Chain => of_chain(metric, model, base),
            });
        let is_unbounded = metric.read(base).missing() == Some(Missing::Unbounded);
        let work = Work::of(metric, model, &[values_of(base)]);
        let mut bottleneck = Self { metric: metric.clone(), work, ..Self::default() };
        let named = match named {
            Named::Other(NONE | UNRESOLVED) => {
                missing_deadline(metric, model, base).map_or(named, |cost| Some(cost).into())
            }
            named => named,
        };
        match named {
            Named::Lever(lever) => bottleneck.set(vec![lever], NONE),
            // Something limits a run that does not keep up.
            Named::Other(NONE) if is_unbounded => bottleneck.set(Vec::new(), UNRESOLVED),
            Named::Other(name) => bottleneck.set(Vec::new(), name),
        }
        bottleneck
    }
}

/// The resources other than the protocol.
const PHYSICAL: [Resource; 4] =
    [Resource::Uplink, Resource::Downlink, Resource::Execution, Resource::Latency];

/// The cost that alone makes blocks miss the deadline for votes, if a metric of the chain is left without a value.
fn missing_deadline(metric: &Metric, model: &Model, base: &ArmSummary) -> Option<Cost> {
    let has_no_value = metric.read(base).missing().is_some_and(|reason| reason != Missing::NotApplicable);
    let deadline_ns = model.chains.first()?.consensus.votes_by_ns()? as f64;
    let resource = longest(base, &PHYSICAL).filter(|_| has_no_value && metric.scope == MetricScope::Chain)?;
    cost_of(resource).filter(|_| total_ns(base, resource) > deadline_ns)
}

fn cost_of(resource: Resource) -> Option<Cost> {
    match resource {
        Resource::Uplink | Resource::Downlink => Some(Cost::Bandwidth),
        Resource::Latency => Some(Cost::Latency),
        Resource::Execution => Some(Cost::Execution),
        Resource::Protocol => None,
    }
}

fn is_of_arrival(metric: &Metric) -> bool {
    metric.milestone().is_some_and(|milestone| milestone != Milestone::Final)
}

/// The verdict if no resource decides the metric, or if the run hides which one does.
fn beyond_resources(metric: &Metric, model: &Model, base: &ArmSummary) -> Option<&'static str> {
    let (read, is_of_arrival) = (|metric: &Metric| metric.read(base).number(), is_of_arrival(metric));
    // No resource makes up for nodes that are down.
    // Where most blocks never reach two thirds of the stake, the others say nothing about a time at all nodes.
    let is_halted =
        is_of_arrival && !metric.is_of_online_nodes() && base.verdict.unresolved > base.verdict.blocks;
    // If the nodes that are up do not verify blocks either, they are overloaded.
    let is_overloaded = is_of_arrival && read(metrics::ONLINE_VERIFIED_P50_MS).is_none();
    let is_of_outage = base.has_outages()
        && !is_overloaded
        && (is_halted || metric.read(base).missing() == Some(Missing::Failed));
    // Only the delays of canonical blocks are split into parts. They say little if many stale blocks never propagate.
    let is_of_stale_blocks = is_of_arrival
        && !base.has_outages()
        && base.verdict.unresolved == 0
        && read(metrics::STALE_SHARE) > Some(0.25)
        && 4 * base.to_verified.missing > base.to_verified.samples;
    // No resource makes up for a censor either.
    let filter = metric.definition().and_then(|definition| definition.filter.as_deref());
    let is_of_censors = filter.is_some_and(|text| text.replace(' ', "").contains("=='censored'"));
    let value = metric.read(base).number();
    let is_at_best = match metric.better {
        Better::Less => value == Some(0.0),
        Better::More => metric.unit == Unit::Share && value == Some(1.0),
        Better::Neither => false,
    };
    let consensus = &model.chains.first()?.consensus;
    // The interval of mined blocks varies by chance, and only stale blocks lengthen it.
    let is_paced = metric == metrics::BLOCK_INTERVAL_MS
        && value.is_some_and(|ms| match consensus {
            ConsensusPlan::Nakamoto(_) => (1.0 - base.stale_share) * PACED >= 1.0,
            _ => ms * 1e6 <= PACED * consensus.interval_ns() as f64,
        });
    let verdicts = [
        (is_of_outage || is_of_censors, "interventions"),
        (is_at_best, NONE),
        (is_of_stale_blocks, UNRESOLVED),
        (is_paced, "chain.slot"),
    ];
    verdicts.into_iter().find_map(|(applies, name)| applies.then_some(name))
}

fn of_rollups(metric: &Metric, model: &Model, base: &ArmSummary) -> Named {
    let read = |metric: &Metric| metric.read(base).number();
    let busiest = || {
        let links = read(metrics::FOLLOWER_LINK_UTILISATION);
        let is_links =
            links > read(metrics::SEQUENCER_UTILISATION) && links > read(metrics::FOLLOWER_UTILISATION);
        Named::from(Some(if is_links { Cost::Bandwidth } else { Cost::Execution }))
    };
    let is_sustained = model.rollups.iter().any(|fleet| fleet.sustain_ppm.is_some());
    let is_alone = model.rollups.len() == 1;
    match saturation::of(base).map(|(saturated, _)| saturated) {
        // A sustained gas limit follows the busiest machine, which it keeps just short of saturation.
        Some(RollupBottleneck::GasLimit)
            if is_sustained && is_lowered(model, read(metrics::ROLLUP_GAS_LIMIT_PER_SECOND)) =>
        {
            busiest()
        }
        Some(RollupBottleneck::GasLimit) if is_alone => Named::Lever(Lever::of_fleet(Cost::GasLimit, 0)),
        Some(RollupBottleneck::SizeLimit) if is_alone => Named::Lever(Lever::of_fleet(Cost::SizeLimit, 0)),
        Some(RollupBottleneck::Blobs) => Some(Cost::Blobs).into(),
        // No single key covers the limits of several fleets, or posting.
        Some(
            limit @ (RollupBottleneck::GasLimit
            | RollupBottleneck::SizeLimit
            | RollupBottleneck::L1Blocks
            | RollupBottleneck::Posting),
        ) => Named::Other(limit.name()),
        Some(saturated) => cost_of(saturated.resource()).into(),
        None if is_of_execution(metric) || executes_too_slowly(model, base) => Some(Cost::Execution).into(),
        None if metrics::FOLLOWER_LAG_P95_MS.read(base).missing() == Some(Missing::Unbounded) => busiest(),
        None if metric == metrics::FOLLOWER_LAG_P95_MS
            && read(metrics::ROLLUP_BLOCK_EXECUTION_MS)
                .zip(read(metric))
                .is_some_and(|(ms, lag_ms)| 2.0 * ms > lag_ms) =>
        {
            Some(Cost::Execution).into()
        }
        None => Named::Other(NONE),
    }
}

/// The step of the only fleet that takes most of a block's execution, judging by the mean number of transactions.
fn leading_fleet_step(model: &Model, base: &ArmSummary) -> Option<Lever> {
    /// The position of `transactions` among a block's facts.
    const TRANSACTIONS: usize = 2;
    let [fleet] = &model.rollups[..] else { return None };
    let (block_ns, soft_ns) = (fleet.rules.block_ns as f64, fleet.rules.soft_ns as f64);
    let per_second = metrics::ROLLUP_TX_PER_SECOND.read(base).number()? / f64::from(fleet.count);
    let mut facts = Facts::default();
    facts[TRANSACTIONS] = (per_second * soft_ns / 1e9).round() as u64;
    let execution_ns = 1e6 * metrics::ROLLUP_BLOCK_EXECUTION_MS.read(base).number()?;
    let position = fleet.steps.iter().position(|step| {
        let step_ns = Measure::Time.parse(&step.time).ok().and_then(|time| time.value(&facts).ok());
        step_ns.is_some_and(|ns| 2.0 * ns as f64 * block_ns / soft_ns > execution_ns)
    })?;
    Some(Lever::of_fleet_step(0, position))
}

/// Whether a rollup's block takes longer than the time between blocks. A backlog of writes can hide that from the utilisation.
pub(super) fn executes_too_slowly(model: &Model, run: &ArmSummary) -> bool {
    let interval_ns = model.rollups.iter().map(|fleet| fleet.rules.block_ns).max();
    let execution_ms = metrics::ROLLUP_BLOCK_EXECUTION_MS.read(run).number();
    execution_ms.zip(interval_ns).is_some_and(|(ms, interval_ns)| ms * 1e6 > interval_ns as f64)
}

/// Whether a fleet's final gas limit per second is below the one in its model.
fn is_lowered(model: &Model, gas_per_second: Option<f64>) -> bool {
    let planned =
        model.rollups.iter().map(|fleet| fleet.rules.gas_limit as f64 * 1e9 / fleet.rules.block_ns as f64);
    gas_per_second.is_some_and(|gas| gas < 0.99 * planned.fold(f64::MAX, f64::min))
}

/// Whether a metric is the time of execution, or a part of it.
pub(super) fn is_of_execution(metric: &Metric) -> bool {
    [metrics::BLOCK_EXECUTION_MS, metrics::ROLLUP_BLOCK_EXECUTION_MS, metrics::EXECUTION_UTILISATION]
        .contains(&metric)
        || ExecutionStage::ALL.into_iter().any(|stage| metrics::stage(stage, metric.scope) == metric)
}

fn of_chain(metric: &Metric, model: &Model, base: &ArmSummary) -> Named {
    let with_steps = |cost: Option<Cost>| match leading_step(metric, model, base) {
        Some(step) if cost == Some(Cost::Execution) => Named::Lever(step),
        _ => Named::from(cost),
    };
    if is_of_execution(metric) {
        return Some(Cost::Execution).into();
    }
    // Attestations that are verified late cost participation and finality, but hold up no block.
    if !is_of_arrival(metric) && verification_overload(model, base).is_some() {
        return Some(Cost::Attestations).into();
    }
    if depends_on_capacity(metric) {
        return with_steps(of_capacity(model, base));
    }
    if let Some(named) = beside_blocks(metric, model, base) {
        return named;
    }
    let is_led_by_protocol =
        base.verdict.leader().is_some_and(|(resource, _)| resource == Resource::Protocol);
    // The waits of nodes that were down count as the protocol's, and are no part of this metric.
    let resource = if metric.is_of_online_nodes() && base.has_outages() && is_led_by_protocol {
        let shares = Resource::ALL.into_iter().zip(base.verdict.time_share);
        let others = shares.filter(|(resource, share)| *resource != Resource::Protocol && *share > 0.0);
        others.max_by(|a, b| a.1.total_cmp(&b.1)).map(|(resource, _)| resource)
    } else {
        largest_part(metric, base)
    };
    match resource.and_then(cost_of) {
        Some(Cost::Execution) if waits_for_hosts(metric, base) => Some(Cost::Host).into(),
        Some(Cost::Latency) if has_tail_of_pauses(metric, model, base) => Some(Cost::Host).into(),
        Some(Cost::Execution) if waits_for_import(model, base) => Some(Cost::Attestations).into(),
        Some(Cost::Bandwidth) if waits_for_windows(model, base) => Some(Cost::Latency).into(),
        Some(Cost::Execution) if !base.executes => {
            Named::Lever(leading_step(metric, model, base).unwrap_or_else(|| Lever::of(Cost::Forwarding)))
        }
        // The delay of blobs, columns and other parts is not split by cause.
        None if base.metrics.waits_for_parts && resource == Some(Resource::Protocol) => {
            Named::Other(UNRESOLVED)
        }
        None if base.execution_utilisation >= Some(CORES_SATURATED) => Some(Cost::Execution).into(),
        cost => with_steps(cost),
    }
}

/// What limits the transactions that the first chain carries.
fn of_capacity(model: &Model, base: &ArmSummary) -> Option<Cost> {
    let chain = model.chains.first()?;
    let read = |metric: &Metric| metric.read(base).number();
    let (ending, interval_ms) = (caps::ending_full_blocks(model), read(metrics::BLOCK_INTERVAL_MS));
    let leaves_out = read(metrics::USER_INCLUDED_SHARE).is_some_and(|share| share < INCLUDED)
        || metrics::USER_INCLUDED_P95_MS.read(base).missing() == Some(Missing::Unbounded)
        || read(metrics::L1_CONGESTION_SHARE) >= Some(CONGESTED);
    let ends_early = model.rollups.is_empty()
        && base.warnings.iter().any(|warning| warning.kind == RunWarningKind::BlockLimit);
    let limit = if ending.is_some() {
        ending
    } else if ends_early && leaves_out {
        let per_block = base.transactions_per_second * interval_ms.unwrap_or(0.0) / 1e3;
        let is_counted = chain.limits.transactions.is_some_and(|most| per_block >= REACHED * f64::from(most));
        Some(if is_counted { Cost::TransactionLimit } else { Cost::SizeLimit })
    } else {
        // A fee market holds blocks below their limit, which then shows only in the users that it leaves out.
        let is_reached = base.gas_utilisation >= REACHED || leaves_out;
        let is_saturated = caps::saturated(model, &[values_of(base)]).contains(&Lever::of(Cost::GasLimit));
        (is_saturated && is_reached).then_some(Cost::GasLimit)
    };
    let Some(limit) = limit else {
        let is_timed = chain.building.build_time_ns.is_some() && base.gas_utilisation >= GAS_SATURATED;
        return is_timed.then_some(Cost::Execution);
    };
    if ending.is_some() && base.execution_utilisation >= Some(CORES_SATURATED) {
        return Some(Cost::Execution);
    }
    // If the blocks' own bytes or work set the pace, larger blocks only come less often.
    let is_overrun = interval_ms.and_then(|ms| overrun_ns(&chain.consensus, ms * 1e6)).is_some();
    let pace = longest(base, &PHYSICAL).filter(|resource| is_overrun && *resource != Resource::Latency);
    pace.and_then(cost_of).or(Some(limit))
}

/// The verdict on a time that the delay of blocks does not explain; `None` if it does.
fn beside_blocks(metric: &Metric, model: &Model, base: &ArmSummary) -> Option<Named> {
    let time_ns = metric.read(base).number().filter(|_| metric.unit == Unit::Milliseconds)? * 1e6;
    if metric.needs == Needs::Proofs {
        let proofs = model.chains.first()?.path.proofs();
        let stated = proofs.iter().flat_map(|proofs| [&proofs.delay, &proofs.verify]);
        let stated_ns: u64 = stated.filter_map(|text| Some(Duration::parse(text).ok()?.0)).sum();
        if 2.0 * stated_ns as f64 > time_ns {
            return Some(Some(Cost::Sidecars).into());
        }
    }
    let is_of_delay = is_of_arrival(metric) || metric.cause().is_some();
    let is_far_longer =
        base.to_verified.p95_ns.is_some_and(|delay_ns| time_ns > UNEXPLAINED * delay_ns as f64);
    (matches!(metric.needs, Needs::Proofs | Needs::Columns) || !is_of_delay && is_far_longer)
        .then_some(Named::Other(UNRESOLVED))
}

/// The one of these resources that takes the most time, over all nodes.
fn longest(base: &ArmSummary, resources: &[Resource]) -> Option<Resource> {
    resources.iter().copied().max_by(|a, b| total_ns(base, *a).total_cmp(&total_ns(base, *b)))
}

/// The mean time that a resource adds until a block is verified, ns.
fn total_ns(base: &ArmSummary, resource: Resource) -> f64 {
    Part::ALL.iter().filter(|part| part.resource() == resource).map(|part| mean_ns(base, &[*part])).sum()
}

/// The bottleneck of most blocks, unless those are the fast ones: then the resource that takes the most time. A median does not
/// follow the slow blocks, so it gets the resource of the block nearest to it.
fn largest_part(metric: &Metric, base: &ArmSummary) -> Option<Resource> {
    if let Some(part) = metric.cause().filter(|part| part.resource() != Resource::Protocol) {
        return Some(part.resource());
    }
    let verdict = &base.verdict;
    if !base.executes && verdict.leader().is_some_and(|(leader, _)| leader == Resource::Execution) {
        // That time is the check before forwarding, which faster execution does not shorten. Over all nodes, another part may be larger.
        return longest(base, &Resource::ALL);
    }
    if !verdict.is_led_by_fast_blocks() {
        return verdict.leader().map(|(leader, _)| leader);
    }
    if let Some(resource) = base.metrics.at_median.filter(|_| metric.percent == Some(50)) {
        return Some(resource);
    }
    Resource::ALL
        .into_iter()
        .zip(verdict.time_share)
        .max_by(|a, b| a.1.total_cmp(&b.1))
        .map(|(resource, _)| resource)
}

/// Whether hosts take more time for receiving blocks than all else that counts as the resource "execution".
pub(crate) fn is_led_by_hosts(base: &ArmSummary) -> bool {
    mean_ns(base, &[Part::Host])
        > mean_ns(base, &[Part::Build, Part::Execution, Part::CpuWait, Part::ForwardCheck, Part::Steps])
}

/// The stated time that takes most of what counts as the resource "execution", if one does.
fn leading_step(metric: &Metric, model: &Model, base: &ArmSummary) -> Option<Lever> {
    let time_ns = |part: Part| mean_ns(base, &[part]);
    let parts = [Part::Build, Part::Execution, Part::Host, Part::ForwardCheck, Part::Steps].into_iter();
    let part = metric.cause().or_else(|| parts.max_by(|a, b| time_ns(*a).total_cmp(&time_ns(*b))))?;
    // Proposers and other nodes may wait for the writes of earlier blocks, which no step shortens.
    let writing_ms = metrics::stage(ExecutionStage::Writing, MetricScope::Chain).read(base).number();
    let is_of_writes = 1e6 * writing_ms.unwrap_or(0.0) > mean_ns(base, &[Part::Execution, Part::Steps]);
    if is_of_writes && metric.cause().is_none() && 2.0 * time_ns(Part::CpuWait) > time_ns(part) {
        return None;
    }
    let is_in_part = |place: StepPlace| match place {
        // Without the step, building would take about as long as execution.
        StepPlace::Building => part == Part::Build && time_ns(part) > 2.0 * time_ns(Part::Execution),
        StepPlace::InsteadOfBuilding => part == Part::Build,
        StepPlace::InsteadOfExecution => matches!(part, Part::Build | Part::Execution),
        StepPlace::BeforeForwarding => part == Part::ForwardCheck,
        StepPlace::BeforeExecution | StepPlace::BeforeVote => part == Part::Steps,
    };
    let steps = model.chains.first()?.path.steps.iter().enumerate().filter(|(_, step)| is_in_part(step.at));
    match steps.collect::<Vec<_>>()[..] {
        [] => (part == Part::ForwardCheck).then(|| Lever::of(Cost::Forwarding)),
        [(position, _)] => Some(Lever::of_step(0, position)),
        _ => Some(Lever::of(Cost::Steps)),
    }
}

/// The same, unless a metric is one of these parts itself.
fn waits_for_hosts(metric: &Metric, base: &ArmSummary) -> bool {
    match metric.cause() {
        Some(part) => part == Part::Host && mean_ns(base, &[part]) > 0.0,
        None => is_led_by_hosts(base),
    }
}

/// Whether pauses set a tail that latency seems to lead. They fall on few nodes, so half of the mean latency is enough.
fn has_tail_of_pauses(metric: &Metric, model: &Model, base: &ArmSummary) -> bool {
    metric.percent >= Some(90)
        && model.host.any(HostRule::pauses)
        && 2.0 * mean_ns(base, &[Part::Host]) > mean_ns(base, &[Part::Propagation, Part::Congestion])
}

/// Whether blocks spend more time in the consensus client than in execution. Both count as the resource "execution", and a wait
/// for cores that are mostly idle is the client's, unless blocks wait longer than that for earlier ones to be written.
fn waits_for_import(model: &Model, base: &ArmSummary) -> bool {
    let writing_ms = metrics::STAGE_WRITING_MS.read(base).number();
    let mut epochs = model.chains.iter().filter_map(|chain| chain.epochs());
    epochs.any(|epochs| writing_ms <= Some(epochs.attestations.import_ns as f64 / 1e6))
        && base.execution_utilisation.is_none_or(|share| share < 0.25)
        && mean_ns(base, &[Part::CpuWait]) > mean_ns(base, &[Part::Build, Part::Execution])
}

/// Whether blocks wait at uplinks for longer than the links are busy. They then wait behind messages that a window or a loss holds
/// back, which takes round trips and no bandwidth.
fn waits_for_windows(model: &Model, base: &ArmSummary) -> bool {
    /// Allows for nodes that receive more than the mean.
    const MARGIN: f64 = 4.0;
    let Some((received_bps, uplink)) = base.received_bps.zip(base.uplink_utilisation) else { return false };
    let measured_ns = base.chains.iter().map(|chain| chain.measurement.duration_ns()).max().unwrap_or(0);
    let slowest_bps = model.nodes.drawn_classes().map(|class| class.down_bps).min().unwrap_or(1) as f64;
    let downlink = MARGIN * received_bps * 1e6 / (slowest_bps * model.network.bandwidth_scale_ppm as f64);
    let busy_ns = f64::max(uplink * base.nodes as f64, downlink) * measured_ns as f64;
    let narrows =
        |change: &Change| matches!(change, Change::Bandwidth { factor_ppm, .. } if *factor_ppm < 1_000_000);
    let keeps_rates =
        !model.interventions.iter().any(|made| made.at_ns < base.end_ns && narrows(made.change.unscoped()));
    (model.network.transport.is_some() || model.network.connections.loss_ppm > 0)
        && keeps_rates
        && mean_ns(base, &[Part::QueueUp, Part::Sharing]) * base.blocks_measured as f64 > busy_ns
}

/// The mean time that these parts add until a block is verified, ns.
fn mean_ns(base: &ArmSummary, parts: &[Part]) -> f64 {
    parts.iter().filter_map(|part| base.mean_breakdown_ns.get(part.name())).sum()
}
