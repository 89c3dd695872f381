//! `chain.steps` and `rollups.steps`: the keys, and how they are resolved, checked, written back and described.

use super::interventions::{ScopeSpec, selector};
use super::rollups::RollupsSpec;
use super::sidecars::Formulas;
use crate::error::ScenarioError;
use crate::estimate::contents::{blocks_of_rollup, blocks_within_limits, facts, largest_block};
use crate::resolve::Context;
use crate::warnings::{Message, WarningKind, if_minor, if_written};
use sim_model::consensus::params::ConsensusPlan;
use sim_model::consensus::steps::{Step, StepPlace, StepResource};
use sim_model::execution::params::ExecutionPlan;
use sim_model::execution::profile::TrieCosts;
use sim_model::execution::state_model::{Root, StateModel};
use sim_model::gossip::params::{ForwardRule, GossipPlan};
use sim_model::keys::group::{GroupBuilder, list, text};
use sim_model::keys::tree::Node;
use sim_model::keys::units::Duration;
use sim_model::keys::{Keys, Settings};
use sim_model::model::formula::{Measure, unmatched_divisor};
use sim_model::model::intervention::Change;
use sim_model::model::population::{Population, written_scope};
use sim_model::model::{ChainModel, FleetModel, Model};
use sim_model::net::params::{Role, Scope, Selector};
use std::cell::LazyCell;

const KEY: &str = "chain.steps";
const STEPS_MAX: usize = 16;
const TIME_MAX_NS: u64 = 3_600_000_000_000;
/// A step that takes this many block intervals probably has a wrong unit, even where blocks may take as long as they need.
const INTERVALS_MAX: u64 = 100;
/// The keys that change only the modelled time of execution, and not that of writing.
const OF_EXECUTION: [&str; 6] = [
    "execution.algorithm",
    "execution.conflicts",
    "execution.evm",
    "execution.prefetch",
    "execution.signature_time",
    "execution.wasm",
];
/// The keys that change the time of the state root as well.
const OF_ROOT: [&str; 7] = [
    "execution.cached",
    "execution.cores",
    "execution.disk.iops",
    "execution.disk.latency",
    "execution.root_batch",
    "execution.state.cache",
    "execution.state.locality",
];

/// Whether the state root is computed behind execution, where no step replaces its time.
pub(super) fn pipelines_root(execution: &ExecutionPlan, state: &StateModel) -> bool {
    state.root.or_else(|| Some(TrieCosts::of(&execution.profile)?.root)) == Some(Root::Pipelined)
}

/// The keys whose only effect is on a time that a stated execution replaces.
fn keys_of_execution(is_root_pipelined: bool) -> impl Iterator<Item = &'static str> {
    OF_EXECUTION.into_iter().chain(OF_ROOT.into_iter().filter(move |_| !is_root_pipelined))
}

/// A time that some nodes spend on each block.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct StepSpec {
    /// Its time, or an expression over the block with a cost per transaction, per byte, per gas or per blob, such as
    /// "5 ms + 20 us * transactions + 40 ms * size_bytes / 1 MB + 2 ms * gas_used / 1 Mgas + 3 ms * blobs". Allowed: 0 to 1 h.
    #[key(formula = Duration)]
    #[cost(Steps)]
    pub time: Option<String>,
    /// Its place in the block's path. Steps of one place add up; of those that replace a time at a node, the last one counts.
    #[key(default = BeforeExecution)]
    pub at: StepPlace,
    /// The nodes that take it, selected as by `interventions.change.of`. Default: All.
    pub of: Option<ScopeSpec>,
    /// The resource that it occupies and queues for.
    #[key(default = Cores)]
    pub on: StepResource,
}

/// The steps of a chain.
pub(crate) fn resolve(
    context: &Context<'_>,
    specs: &[StepSpec],
    model: &Model,
    chain: &ChainModel,
) -> Result<Vec<Step>, ScenarioError> {
    if specs.is_empty() {
        return Ok(Vec::new());
    }
    if !chain.consensus.executes() {
        if_written(context, KEY, "`Broadcast` has no blocks");
        return Ok(Vec::new());
    }
    let formulas = Formulas::new(context, model, chain, blocks_within_limits(model, chain));
    let steps = read(context, KEY, specs, &formulas, model, |step| refusal(step, model, chain))?;
    for (position, step) in steps.iter().enumerate() {
        for (name, message) in doubts(step, model, chain) {
            context.warn(&format!("{KEY}.{position}.{name}"), message);
        }
    }
    let follows_hosts = follow_machines(&steps) || model.chains.len() > 1;
    let mut keys = Vec::new();
    // Rollups inherit the keys of execution.
    if model.rollups.is_empty() {
        keys.extend(keys_of_execution(pipelines_root(&chain.execution, &chain.state)));
        keys.extend((!follows_hosts).then_some("host.execution_p90"));
    }
    // Sequencers and followers have exactly the speed of their hardware.
    if !follows_hosts && model.rollups.iter().all(|fleet| !fleet.is_based() && fleet.derivers == 0) {
        keys.push("host.machine_p90");
    }
    warn_of_replaced(context, KEY, &steps, keys.into_iter().map(str::to_owned));
    Ok(steps)
}

/// Whether the time of some step follows the speed of the machine that takes it.
fn follow_machines(steps: &[Step]) -> bool {
    steps.iter().any(|step| step.on == StepResource::ReferenceCores)
}

/// Warns of the CPU of the dedicated `machines` if a step at `path` replaces their execution.
pub(super) fn warn_of_machines(
    context: &Context<'_>,
    path: &str,
    steps: &[Step],
    machines: &str,
    is_root_pipelined: bool,
) {
    let keys = [("cores", is_root_pipelined), ("speed", follow_machines(steps))];
    let keys = keys.into_iter().filter(|(_, counts)| !counts).map(|(key, _)| key);
    warn_of_replaced(context, path, steps, keys.map(|key| format!("{machines}.{key}")));
}

/// Gives the fleets their steps.
pub(crate) fn resolve_of_fleets(
    context: &Context<'_>,
    specs: &[RollupsSpec],
    model: &mut Model,
) -> Result<(), ScenarioError> {
    for (index, RollupsSpec::Fleet(spec)) in specs.iter().enumerate() {
        let Some(specs) = spec.steps.as_deref().filter(|specs| !specs.is_empty()) else { continue };
        let (fleet, path) = (&model.rollups[index], format!("rollups.{index}.steps"));
        let formulas = Formulas::of_fleet(context, model, fleet);
        let steps = read(context, &path, specs, &formulas, model, refusal_of_fleet)?;
        for (position, step) in steps.iter().enumerate() {
            for (name, message) in doubts_of_fleet(step, model, fleet) {
                context.warn(&format!("{path}.{position}.{name}"), message);
            }
        }
        let is_root_pipelined = pipelines_root(&fleet.execution, &fleet.state);
        warn_of_replaced(
            context,
            &path,
            &steps,
            keys_of_execution(is_root_pipelined).map(|key| format!("rollups.{index}.{key}")),
        );
        for role in ["sequencer", "follower"] {
            warn_of_machines(context, &path, &steps, &format!("rollups.{index}.{role}"), is_root_pipelined);
        }
        model.rollups[index].steps = steps;
    }
    if !model.rollups.is_empty()
        && !model.chains[0].path.steps.is_empty()
        && model.rollups.iter().all(|fleet| fleet.steps.is_empty())
    {
        let message = "these steps apply to the blocks of the L1; those of its rollups take `rollups.steps`";
        context.warn(KEY, WarningKind::Note.message(message));
    }
    Ok(())
}

/// Reads the list of steps at `path`.
fn read(
    context: &Context<'_>,
    path: &str,
    specs: &[StepSpec],
    formulas: &Formulas<'_>,
    model: &Model,
    refusal: impl Fn(&Step) -> Option<Refusal>,
) -> Result<Vec<Step>, ScenarioError> {
    context.at_most(path, specs.len(), STEPS_MAX, "steps")?;
    let population = LazyCell::new(|| Population::of(model));
    let mut steps = Vec::new();
    for (position, spec) in specs.iter().enumerate() {
        let key = |name: &str| format!("{path}.{position}.{name}");
        let time = context.given(&key("time"), spec.time.clone())?;
        let longest_ns = formulas.largest(&key("time"), Measure::Time, &time)?;
        if let Some(divisor) = unmatched_divisor(&time) {
            let error =
                context.error(&key("time"), format!("a term divides by {divisor}, but multiplies by none"));
            return Err(error.help("write `size_bytes / 1 MB` or `gas_used / 1 Mgas`"));
        }
        if longest_ns > TIME_MAX_NS {
            let problem = format!("`{time}` can be {} for a block within the limits", Duration(longest_ns));
            return Err(context.error(&key("time"), problem + "; allowed: 0 s to 1 h"));
        }
        let of = spec.of.as_ref().unwrap_or(&ScopeSpec::All);
        let of = selector::resolve(context, &key("of"), of, model, &population)?;
        if of != Scope::All && !population.select(of).contains(&true) {
            context.warn(&key("of"), format!("{} selects no node", written_scope(of, model).to_ron()));
        } else if of != Scope::All {
            population.inexact(of, model).into_iter().for_each(|message| context.warn(&key("of"), message));
        }
        let step = Step { time, at: spec.at, of, on: spec.on };
        if let Some((name, problem, help)) = refusal(&step) {
            return Err(context.error(&key(name), problem).help(help));
        }
        steps.push(step);
    }
    for (position, step) in steps.iter().enumerate().filter(|(_, step)| step.at.replaces()) {
        let overrides = |later: &Step| later.at == step.at && [Scope::All, step.of].contains(&later.of);
        if steps[position + 1..].iter().any(overrides) {
            let why = "a later step replaces the same time at all its nodes";
            if_minor(context, &format!("{path}.{position}"), why);
        }
    }
    Ok(steps)
}

/// The key at which a step cannot be taken, why not, and what to do.
type Refusal = (&'static str, &'static str, &'static str);

fn refusal_of_fleet(step: &Step) -> Option<Refusal> {
    if matches!(step.at, StepPlace::BeforeForwarding | StepPlace::BeforeVote) {
        let problem = "the machines of a rollup only build and execute its blocks";
        Some(("at", problem, "use `Building` for the sequencer, or `BeforeExecution` for the followers"))
    } else if !step.on.is_of_execution() {
        Some(("on", "the steps of a rollup take its execution cores", "use `Cores` or `ReferenceCores`"))
    } else {
        None
    }
}

/// The keys of a fleet's step that may not do what their author expects, with a warning for each.
fn doubts_of_fleet(step: &Step, model: &Model, fleet: &FleetModel) -> Vec<(&'static str, Message)> {
    let mut doubts = Vec::new();
    let population = Population::of(model);
    let selected = population.select(step.of);
    let selects = |role: Role| {
        let with_role = population.select(Selector { role: Some(role), ..Selector::default() }.into());
        with_role.iter().zip(&selected).any(|(has_role, is_selected)| *has_role && *is_selected)
    };
    let is_built = step.at != StepPlace::BeforeExecution && (fleet.is_based() || selects(Role::Sequencer));
    let is_executed =
        !step.at.is_of_building() && (fleet.derivers > 0 || fleet.followers > 0 && selects(Role::Follower));
    if !is_built && !is_executed && selected.contains(&true) {
        let message = match step.at {
            StepPlace::BeforeExecution => {
                "no follower or deriver takes this step; for the sequencer, write `at: Building`"
            }
            _ => "none of the selected nodes builds or executes the fleet's blocks at this place",
        };
        doubts.push(("at", message.into()));
    }
    let empty = blocks_of_rollup(fleet)[0].1;
    let fixed_ns = Measure::Time.parse(&step.time).ok().and_then(|time| time.value(&empty).ok()).unwrap_or(0);
    let (fixed, interval) = (Duration(fixed_ns), Duration(fleet.rules.soft_ns));
    if fixed_ns > fleet.rules.soft_ns {
        let message =
            format!("this is {fixed} for an empty block, but confirmations are due every {interval}");
        doubts.push(("time", message.into()));
    } else if fixed_ns >= 1_000 && fleet.rules.soft_ns < fleet.rules.block_ns {
        let message = format!("each flashblock counts as a block, so this takes {fixed} every {interval}");
        doubts.push(("time", WarningKind::Note.message(&message)));
    }
    doubts
}

fn refusal(step: &Step, model: &Model, chain: &ChainModel) -> Option<Refusal> {
    let defers = |change: &Change| matches!(change, Change::Pipeline(pipeline) if pipeline.is_deferred());
    let is_deferred = chain.execution.pipeline.is_deferred()
        || model.interventions.iter().any(|made| defers(made.change.unscoped()));
    Some(if matches!(Selector::from(step.of).role, Some(Role::Sequencer | Role::Follower)) {
        ("of", "these steps apply to the blocks of a chain", "the blocks of rollups take `rollups.steps`")
    } else if step.at.replaces() && !step.on.is_of_execution() {
        ("on", "building and execution take place on the execution cores", "use `Cores` or `ReferenceCores`")
    } else if step.at == StepPlace::Building && step.on == StepResource::OtherCore {
        ("on", "building does not queue with messages", "use `Cores`, `ReferenceCores` or `Delay`")
    } else if step.at.is_of_building() && matches!(chain.consensus, ConsensusPlan::Nakamoto(_)) {
        (
            "at",
            "a miner has built its block before it finds it",
            "`chain.publication` delays a block that was found",
        )
    } else if step.at.is_of_building() && is_deferred && chain.has_builders() {
        ("at", "with deferred execution, builders have their blocks ready at once", "use `chain.publication`")
    } else if step.at == StepPlace::BeforeForwarding && model.network.forward == ForwardRule::AfterExecution {
        (
            "at",
            "`network.forward` is `AfterExecution`, so nodes forward a block as soon as they have executed it",
            "use `BeforeExecution`, which then delays forwarding too",
        )
    } else {
        return None;
    })
}

/// The keys of a step that may not do what their author expects, with a warning for each.
fn doubts(step: &Step, model: &Model, chain: &ChainModel) -> impl Iterator<Item = (&'static str, String)> {
    let formula = Measure::Time.parse(&step.time).ok();
    let largest = facts(chain, largest_block(model, chain));
    let time_ns = formula.as_ref().and_then(|formula| formula.value(&largest).ok()).unwrap_or(0);
    let interval_ns = chain.consensus.interval_ns();
    let intervals = if chain.consensus.keeps_time() { 1 } else { INTERVALS_MAX };
    let too_long = (time_ns > intervals * interval_ns).then(|| {
        let (time, interval) = (Duration(time_ns), Duration(interval_ns));
        (
            "time",
            format!(
                "this is about {time} for the workload's largest block, but blocks are due every {interval}"
            ),
        )
    });
    let is_constant = formula.is_none_or(|formula| formula.columns.is_empty());
    let is_split = matches!(
        model.network.gossip_of_contents(&chain.consensus),
        GossipPlan::Chunks(_)
            | GossipPlan::Segments(..)
            | GossipPlan::Columns(_)
            | GossipPlan::Coded(_)
            | GossipPlan::Direct
    );
    let of_place = match step.at {
        StepPlace::BeforeForwarding if is_split => Some((
            "at",
            "no node forwards a block's transactions as a whole, so this does not delay them; see `host.per_mb`",
        )),
        StepPlace::BeforeForwarding if step.on.is_of_execution() && chain.building.slices.is_some() => {
            Some((
                "on",
                "the execution cores check all slices before they execute the first; use `OtherCore` to overlap both",
            ))
        }
        StepPlace::BeforeVote if !is_constant && chain.consensus.clock().payload.is_some() => Some((
            "time",
            "under ePBS, nodes vote for the consensus block, which has no transactions, gas or blobs",
        )),
        _ => None,
    };
    too_long.into_iter().chain(of_place.map(|(key, message)| (key, message.to_owned())))
}

/// Warns of those `keys` of execution that are written although a step at `path` replaces its time at all nodes.
fn warn_of_replaced(context: &Context<'_>, path: &str, steps: &[Step], keys: impl Iterator<Item = String>) {
    let replaces = |step: &Step| {
        (step.at, step.of) == (StepPlace::InsteadOfExecution, Scope::All)
            && !step.time.contains("scheduled_ns")
    };
    let Some(position) = steps.iter().position(replaces) else { return };
    for key in keys {
        if_minor(
            context,
            &key,
            &format!("`{path}.{position}` replaces the time of execution that this would change"),
        );
    }
}

pub(super) fn written(steps: &[Step], model: &Model) -> Node {
    let step = |step: &Step| {
        GroupBuilder::default()
            .with("time", text(&step.time))
            .with("at", step.at.written())
            .with("of", written_scope(step.of, model))
            .with("on", step.on.written())
            .node()
    };
    list(steps.iter().map(step).collect())
}

pub(super) fn described(steps: &[Step]) -> String {
    steps.iter().map(|step| format!("; a step of {} ({:?}, {:?})", step.time, step.at, step.on)).collect()
}
