//! `interventions`: the keys, and how they are resolved, written back, described and warned about.

mod faults;
pub(super) mod selector;

pub use faults::BehaviourSpec;
pub use selector::{ScopeSpec, SelectorSpec};

use super::execution::is_parallel;
use crate::error::ScenarioError;
use crate::library::series::{self, TimeSeries};
use crate::resolve::Context;
use crate::warnings::{Message, if_written, outages};
use schemars::JsonSchema;
use serde::Deserialize;
use sim_model::execution::params::{Algorithm, PipelineSpec};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::keys::group::{GroupBuilder, choice, quantity, whole, with};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Factor, GasAmount};
use sim_model::keys::{Keys, Settings};
use sim_model::model::churn::TimesSpec;
use sim_model::model::intervention::{Change, Intervention, with_deadlines};
use sim_model::model::population::{Population, written_scope};
use sim_model::model::{ChainModel, Model, limits};
use sim_model::net::params::{Scope, Selector};
use sim_model::net::selection::Role;
use sim_model::workload::params::WorkloadPlan;
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

/// A timed change during the run.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct InterventionSpec {
    /// Time from the start of the run. The change precedes all other events at that instant, and has no effect after the
    /// run ends.
    #[key(required)]
    #[cost(None)]
    pub at: Duration,
    /// What changes. Factors are relative to the scenario's own value, so that a factor of 1 undoes a change.
    #[key(required)]
    pub change: Option<ChangeSpec>,
}

/// What an intervention changes.
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum ChangeSpec {
    /// Changes upload and download bandwidth. Transfers in progress continue at the new rate, and queued messages keep
    /// their order.
    Bandwidth {
        /// Factor on the scenario's own rates. Allowed: 0.001 to 1000, links from 1 kbit/s to 1000 Gbit/s.
        #[key(required)]
        #[cost(None)]
        factor: Factor,
        /// The nodes affected, selected as for `Kill`. Default: All.
        of: Option<ScopeSpec>,
    },
    /// Multiplies all base latencies, for messages whose last bit is sent after the change; messages in flight are
    /// unaffected. Allowed: 0.001 to 1000.
    #[cost(None)]
    Latency(Factor),
    /// A factor on the speed of execution, for blocks whose execution begins from then on. Allowed: 0.001 to
    /// 1000.
    #[cost(None)]
    ExecutionSpeed(Factor),
    /// Cores used on every node, for blocks whose execution begins from then on. Allowed: 1 to 1024.
    Cores(u64),
    /// Scheduling algorithm, Serial or BlockStm, for blocks whose execution begins from then on.
    Algorithm(Algorithm),
    /// Gas limit of blocks built after the change. Allowed: 21000 gas to 1000 Ggas.
    #[cost(None)]
    GasLimit(GasAmount),
    /// A factor on the users' rate, for arrivals from then on. Allowed: 0.001 to 1000.
    #[cost(None)]
    Load(Factor),
    /// Takes nodes offline: All, Region("name"), Node(number), Nodes(share: "30 %"), Stake(share: "30 %"), Client("name"),
    /// Hardware("name") or Where(role: Builder, ..). They keep their state but do not send, receive, execute, vote or propose. A
    /// message is lost if any part of it arrives while they are offline, and their neighbours do not detect the failure.
    Kill(ScopeSpec),
    /// Ends the `Kill` with the same selector, or else every `Kill` at the selected nodes. Those that no other `Kill` or churn
    /// keeps offline return with their previous state, and fetch missed blocks from a peer.
    Restore(ScopeSpec),
    /// Changes `execution.pipeline`, for blocks that nodes process after the change.
    Pipeline(PipelineSpec),
    /// Changes the vote deadline `chain.attest_by`, starting with the slot after next.
    #[cost(None)]
    VotesBy(Duration),
    /// Changes the payload deadline under ePBS, measured from the start of the slot, starting with the slot after next.
    #[cost(None)]
    PayloadDue(Duration),
    /// Limits a change to some nodes, as in `Only(of: Client("geth"), change: ExecutionSpeed(0.1))`. A later change of the same
    /// kind for all nodes replaces it.
    Only {
        /// The nodes affected, selected as for `Kill`.
        #[key(required)]
        of: Option<ScopeSpec>,
        /// The change that `Only` makes at these nodes.
        #[key(required)]
        change: Option<LimitedChange>,
    },
    /// A `Load` for each row of a CSV file with a column of times and one of rates, as in `LoadSeries("demand.csv")` or
    /// `LoadSeries("blocks.csv#gas_used")`. The earliest row applies at `at`. The first rate above 0 stands for the scenario's own,
    /// and the others are in proportion. A column named `factor` is taken as it is.
    LoadSeries(String),
    /// Cuts nodes, selected as for `Kill`, off from all others. Messages between the sides are lost, and nodes find no new peers.
    /// Partitions that overlap in time apply together.
    Partition(ScopeSpec),
    /// Ends all partitions. Nodes fetch the blocks of the other side with its next block.
    Heal,
    /// Nodes depart from the protocol while they are online, as in `Behave(of: Stake(share: "20 %"), votes_late: "100 ms")`. It replaces
    /// their earlier behaviour, so `Behave()` makes all nodes honest again.
    Behave(BehaviourSpec),
    /// Nodes fail and return at random, each on its own. It starts in its steady state, with some nodes offline. It replaces their
    /// earlier churn, so `Churn()` stops all churn.
    Churn {
        /// The nodes affected, selected as for `Kill`. Default: All.
        of: Option<ScopeSpec>,
        /// How long a node stays online, as in `Exponential("10 min")`. Default: Forever.
        online: Option<TimesSpec>,
        /// How long a node stays offline. Default: Forever, which needs the default of `online`.
        offline: Option<TimesSpec>,
    },
}

// The change inside `Only`. It has the schema of `NodeChangeSpec`, because that of `Only` would otherwise contain itself.
#[derive(Clone, Debug, PartialEq, Deserialize, JsonSchema)]
#[serde(transparent)]
#[allow(missing_docs, reason = "a doc comment would enter the schema")]
pub struct LimitedChange(#[schemars(with = "NodeChangeSpec")] Box<ChangeSpec>);

/// The changes that `Only` limits to some nodes.
#[derive(Keys)]
#[expect(dead_code, reason = "only its schema is used")]
enum NodeChangeSpec {
    /// A factor on the base latencies of messages from or to the nodes. If both ends have one, the larger applies. Allowed:
    /// 0.001 to 1000.
    #[cost(None)]
    Latency(Factor),
    /// A factor on the speed of their execution. Allowed: 0.001 to 1000.
    #[cost(None)]
    ExecutionSpeed(Factor),
    /// The cores that they use. Allowed: 1 to 1024.
    Cores(u64),
    /// Their scheduling algorithm.
    Algorithm(Algorithm),
    /// A factor on the rate of the users whose RPC nodes they are. Allowed: 0.001 to 1000.
    #[cost(None)]
    Load(Factor),
    /// The gas limit of the blocks of the L1 that they propose. Allowed: 21000 gas to 1000 Ggas.
    #[cost(None)]
    GasLimit(GasAmount),
}

/// Resolves the list against the rest of the model, in chronological order.
pub(crate) fn resolve(
    context: &Context<'_>,
    spec: Option<&[InterventionSpec]>,
    model: &Model,
) -> Result<Vec<Intervention>, ScenarioError> {
    let list = spec.unwrap_or_default();
    context.at_most("interventions", list.len(), limits::INTERVENTIONS_MAX, "interventions")?;
    let population = LazyCell::new(|| Population::of(model));
    let (mut resolved, mut of_latency) = (Vec::new(), BTreeSet::new());
    for (index, entry) in list.iter().enumerate() {
        let path = format!("interventions.{index}.change");
        let scope_at =
            |scope: &ScopeSpec, path: &str| selector::resolve(context, path, scope, model, &population);
        let spec = context.given(&path, entry.change.as_ref())?;
        if let ChangeSpec::LoadSeries(file) = spec {
            let loads = loads(context, &path, file, entry.at.0, model)?;
            resolved.extend(loads.into_iter().map(|load| (index, load)));
            context.at_most(&path, resolved.len(), limits::INTERVENTIONS_MAX, "interventions")?;
            continue;
        }
        let change = change(context, &path, spec, model, &scope_at)?;
        if let Change::Latency { .. } = change.unscoped() {
            of_latency.extend(change.scope().map(Selector::from));
            context.at_most(
                &path,
                of_latency.len(),
                limits::LATENCY_SELECTORS_MAX,
                "selectors of `Latency`",
            )?;
        }
        // Deadlines are bounded by those before them in time: see below.
        if let Err(error) = change.check(model)
            && !change.is_deadline()
        {
            return Err(context.error(&path, error.to_string()));
        }
        resolved.push((index, Intervention { at_ns: entry.at.0, change }));
    }
    resolved.cold_sort_by_key(|(_, i)| i.at_ns);
    let all: Vec<Intervention> = resolved.iter().map(|(_, i)| i.clone()).collect();
    let mut deadlines = None;
    for (index, made) in resolved.iter().filter(|(_, made)| made.change.is_deadline()) {
        let before = deadlines.unwrap_or_else(|| model.clone());
        if let Err(error) = made.change.check(&before) {
            return Err(context.error(&format!("interventions.{index}.change"), error.to_string()));
        }
        deadlines = Some(with_deadlines(before, std::slice::from_ref(made)));
    }
    faults::check_outages(context, model, &all)?;
    let hindered = outages::hindered(model, &population, &all);
    warnings(context, model, &population, &resolved, &hindered);
    Ok(resolved.into_iter().map(|(_, i)| i).collect())
}

/// The changes of the load that a time series makes from `from_ns` until the run's end.
fn loads(
    context: &Context<'_>,
    path: &str,
    file: &str,
    from_ns: u64,
    model: &Model,
) -> Result<Vec<Intervention>, ScenarioError> {
    let TimeSeries { rows, summary, had_choice, has_uneven_counts } =
        series::read(context.library, file).map_err(|missing| context.missing(path, file, missing))?;
    if had_choice {
        context.warn(path, format!("{file}: read {summary}; `FILE#COLUMN` names the rate"));
    }
    if has_uneven_counts {
        let message = "the rows are unevenly spaced, and their counts are read as rates, so the block after a missed slot is a spike";
        context.warn(path, format!("{file}: {message}; divide each by its interval"));
    }
    // A run can take longer than planned.
    let (end_ns, planned_ns) = (model.latest_end_ns(), model.end_ns());
    let keeps_time = model.chains.iter().all(|chain| chain.consensus.keeps_time());
    let end_ns = planned_ns.filter(|_| keeps_time).unwrap_or(end_ns);
    let within = rows
        .iter()
        .enumerate()
        .take_while(|(row, (ns, _))| *row == 0 || from_ns.saturating_add(*ns) < end_ns);
    let load = |(row, (ns, factor)): (usize, &(u64, f64))| {
        let change = Change::Load { factor_ppm: ((factor * 1e6).round() as u64).max(limits::SCALE_PPM.0) };
        change
            .check(model)
            .map_err(|error| context.error(path, format!("{file}, value {}: {error}", row + 1)))?;
        Ok(Intervention { at_ns: from_ns + ns, change })
    };
    let loads: Vec<_> = within.map(load).collect::<Result<_, ScenarioError>>()?;
    if loads.len() < rows.len() {
        let message = format!(
            "the run ends at {}{}, after {} of the {} rows of {file}",
            Duration(end_ns),
            if keeps_time { "" } else { " at the latest" },
            loads.len(),
            rows.len()
        );
        context.warn(path, message);
    }
    if rows[..loads.len()].iter().any(|(_, factor)| factor * 1e6 < limits::SCALE_PPM.0 as f64) {
        context.warn(
            path,
            format!("the factors of {file} are raised to at least {}", Factor(limits::SCALE_PPM.0)),
        );
    }
    Ok(loads)
}

fn change(
    context: &Context<'_>,
    path: &str,
    spec: &ChangeSpec,
    model: &Model,
    scope_at: &dyn Fn(&ScopeSpec, &str) -> Result<Scope, ScenarioError>,
) -> Result<Change, ScenarioError> {
    let scope_in = |scope: &ScopeSpec, field: &str| scope_at(scope, &format!("{path}{field}"));
    Ok(match spec {
        ChangeSpec::Bandwidth { factor, of: scope } => Change::Bandwidth {
            of: scope.as_ref().map_or(Ok(Scope::All), |scope| scope_in(scope, ".of"))?,
            factor_ppm: factor.0,
        },
        ChangeSpec::Latency(factor) => Change::Latency { factor_ppm: factor.0 },
        ChangeSpec::ExecutionSpeed(factor) => Change::ExecutionSpeed { factor_ppm: factor.0 },
        ChangeSpec::Cores(cores) => {
            Change::Cores { cores: context.count_u32(path, Some(*cores), limits::CORES.0, limits::CORES.1)? }
        }
        ChangeSpec::Algorithm(algorithm) => {
            // The parts of a block are fixed at the start.
            if *algorithm == Algorithm::AccessList && !model.chains.iter().all(ChainModel::has_access_lists) {
                let why = "blocks carry no access lists; set `execution.algorithm: AccessList`, and change to others from there";
                return Err(context.error(path, why));
            }
            Change::Algorithm(*algorithm)
        }
        ChangeSpec::GasLimit(gas) => Change::GasLimit { gas: gas.0 },
        ChangeSpec::Pipeline(pipeline) => Change::Pipeline(context.settings(path, pipeline)?),
        ChangeSpec::VotesBy(after) => Change::VotesBy { ns: after.0 },
        ChangeSpec::PayloadDue(after) => Change::PayloadDue { ns: after.0 },
        ChangeSpec::Load(factor) => Change::Load { factor_ppm: factor.0 },
        ChangeSpec::LoadSeries(_) => return Err(context.error(path, "a time series applies to all users")),
        ChangeSpec::Kill(scope) => Change::Kill { of: scope_in(scope, ".Kill")? },
        ChangeSpec::Restore(scope) => Change::Restore { of: scope_in(scope, ".Restore")? },
        ChangeSpec::Partition(scope) => Change::Partition { of: scope_in(scope, ".Partition")? },
        ChangeSpec::Heal => Change::Heal,
        ChangeSpec::Behave(spec) => {
            let affected = spec.of.as_ref().map_or(Ok(Scope::All), |scope| scope_in(scope, ".of"))?;
            Change::Behave {
                of: affected,
                behaviour: faults::behaviour(context, path, spec, affected, model)?,
            }
        }
        ChangeSpec::Churn { of: scope, online, offline } => Change::Churn {
            of: scope.as_ref().map_or(Ok(Scope::All), |scope| scope_in(scope, ".of"))?,
            churn: faults::churn(context, path, online.as_ref(), offline.as_ref())?,
        },
        ChangeSpec::Only { of: scope, change: inner } => {
            let inner_path = format!("{path}.change");
            let affected = scope_in(context.given(&format!("{path}.of"), scope.as_ref())?, ".of")?;
            let LimitedChange(inner) = context.given(&inner_path, inner.as_ref())?;
            let inner = change(context, &inner_path, inner, model, scope_at)?;
            match inner.scope() {
                None | Some(Scope::All) => inner.only(affected),
                // The check refuses it.
                Some(_) => Change::Only { of: affected, change: Box::new(inner) },
            }
        }
    })
}

pub(crate) fn written(made: &Intervention, model: &Model) -> Node {
    let change = written_change(&made.change, model);
    GroupBuilder::default().with("at", quantity(Duration(made.at_ns))).with("change", change).node()
}

pub(crate) fn written_change(change: &Change, model: &Model) -> Node {
    let written_scope = |scope: Scope| written_scope(scope, model);
    let factor = |name: &str, ppm: u64| with(name, quantity(Factor(ppm)));
    match *change {
        Change::Bandwidth { of: scope, factor_ppm } => GroupBuilder::default()
            .with("factor", quantity(Factor(factor_ppm)))
            .with("of", written_scope(scope))
            .choice("Bandwidth"),
        Change::Latency { factor_ppm } => factor("Latency", factor_ppm),
        Change::ExecutionSpeed { factor_ppm } => factor("ExecutionSpeed", factor_ppm),
        Change::Cores { cores } => with("Cores", whole(cores)),
        Change::Algorithm(algorithm) => with("Algorithm", algorithm.written()),
        Change::GasLimit { gas } => with("GasLimit", quantity(GasAmount(gas))),
        Change::Pipeline(pipeline) => with("Pipeline", pipeline.written()),
        Change::VotesBy { ns } => with("VotesBy", quantity(Duration(ns))),
        Change::PayloadDue { ns } => with("PayloadDue", quantity(Duration(ns))),
        Change::Load { factor_ppm } => factor("Load", factor_ppm),
        Change::Kill { of: scope } => with("Kill", written_scope(scope)),
        Change::Restore { of: scope } => with("Restore", written_scope(scope)),
        Change::Partition { of: scope } => with("Partition", written_scope(scope)),
        Change::Heal => choice("Heal"),
        Change::Behave { of: scope, ref behaviour } => GroupBuilder::default()
            .with("of", written_scope(scope))
            .and(Some(behaviour.written()))
            .choice("Behave"),
        Change::Churn { of: scope, ref churn } => GroupBuilder::default()
            .with("of", written_scope(scope))
            .with("online", churn.online.written())
            .with("offline", churn.offline.written())
            .choice("Churn"),
        Change::Only { of: scope, ref change } => GroupBuilder::default()
            .with("of", written_scope(scope))
            .with("change", written_change(change, model))
            .choice("Only"),
    }
}

/// Warns about interventions that do nothing. Each comes with its index in the file's list.
fn warnings(
    context: &Context<'_>,
    model: &Model,
    population: &LazyCell<Population, impl FnOnce() -> Population>,
    list: &[(usize, Intervention)],
    hindered: &BTreeMap<usize, Message>,
) {
    // Views and mining often take longer than planned, and the run reports what it did not reach.
    let keeps_time = model.chains.iter().all(|chain| chain.consensus.keeps_time());
    let end_ns = if keeps_time { model.end_ns() } else { Some(model.latest_end_ns()) };
    let executions = || {
        model
            .chains
            .iter()
            .map(|chain| &chain.execution)
            .chain(model.rollups.iter().map(|fleet| &fleet.execution))
    };
    let has_clients = executions().any(|execution| model.nodes.run_clients(&execution.profile));
    let mut all_serial = executions().all(|execution| execution.algorithm == Algorithm::Serial);
    let last_parallel = list.iter().rposition(|(_, i)| is_parallel(&i.change));
    let fills = |chain: &ChainModel| {
        !matches!(chain.workload, WorkloadPlan::Blocks(_) | WorkloadPlan::Empty | WorkloadPlan::Opaque(_))
    };
    let filled = !model.rollups.is_empty() || model.chains.iter().any(fills);
    // Some nodes of these scopes may be down.
    let mut killed = BTreeSet::new();
    let mut is_split = false;
    for (order, (index, Intervention { at_ns, change })) in list.iter().enumerate() {
        let warn =
            |field: &str, why: &str| if_written(context, &format!("interventions.{index}.{field}"), why);
        if let Some(end_ns) = end_ns.filter(|end| at_ns >= end) {
            let end = format!("the run ends at {}", Duration(end_ns));
            // An outage can keep the run going beyond its planned end.
            if *at_ns >= model.latest_end_ns() || killed.is_empty() && !is_split {
                let unless = if *at_ns < model.latest_end_ns() {
                    ", unless measured blocks need more time"
                } else {
                    ""
                };
                warn("at", &format!("{end}{unless}"));
                continue;
            }
            let message = format!("{end}, so this takes effect only if measured blocks need more time");
            context.warn(&format!("interventions.{index}.at"), message);
        }
        if let Some(why) = change.without_effect(model) {
            warn("change", why);
            continue;
        }
        let is_for_all = change.scope().is_none_or(|scope| scope == Scope::All);
        // Another seed may select nodes, so this does not claim that the change has no effect.
        if !is_for_all && let Some(miss) = population.miss(change, model) {
            context.warn(&format!("interventions.{index}.change"), miss);
        }
        match change.unscoped() {
            Change::Algorithm(algorithm) => {
                all_serial = *algorithm == Algorithm::Serial && (all_serial || is_for_all)
            }
            // What is set now holds for a parallel algorithm that comes later.
            Change::Cores { .. }
                if all_serial && !has_clients && last_parallel.is_none_or(|last| last < order) =>
            {
                warn("change", "Serial uses one core");
            }
            Change::GasLimit { .. } if is_meant_for_rollups(change) => {
                let why = "`GasLimit` changes the blocks of the L1 only; the rollups keep their `gas_limit`";
                context.warn(&format!("interventions.{index}.change"), why);
            }
            Change::GasLimit { .. } if !filled => {
                let why =
                    "no blocks are filled up to a gas limit here: only a number in their headers changes";
                context.warn(&format!("interventions.{index}.change"), why);
            }
            Change::Kill { of: scope } | Change::Churn { of: scope, .. } => {
                _ = killed.insert(Selector::from(*scope))
            }
            Change::Partition { .. } => is_split = true,
            Change::Heal if !std::mem::take(&mut is_split) => {
                warn("change", "the network is not partitioned")
            }
            Change::Restore { .. } if killed.is_empty() => warn("change", "no node is down"),
            _ => {}
        }
        let is_told = killed.is_empty() && matches!(change, Change::Restore { .. });
        if let Some(why) = hindered.get(&order).filter(|_| !is_told) {
            context.warn(&format!("interventions.{index}.change"), why.clone());
        }
        match *change {
            Change::Restore { of: Scope::All } => killed.clear(),
            Change::Restore { of } => _ = killed.remove(&of.into()),
            _ => {}
        }
    }
}

/// Whether a change names the rollups' machines.
fn is_meant_for_rollups(change: &Change) -> bool {
    matches!(
        change.scope().and_then(|scope| Selector::from(scope).role),
        Some(Role::Sequencer | Role::Follower)
    )
}
