//! `host`: the keys, and how they are resolved, written back, described and warned about.

use super::interventions::{ScopeSpec, selector};
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::warnings::{broadcasts, has_written, if_minor, if_written};
use sim_model::execution::profile::has_fixed_cost;
use sim_model::keys::group::GroupBuilder;
use sim_model::keys::tree::{MapEntry, Node, Span, TreeValue};
use sim_model::keys::units::{Duration, Factor};
use sim_model::keys::{Declared, Keys, Settings};
use sim_model::model::population::{Population, written_scope};
use sim_model::model::{ChainModel, Model};
use sim_model::net::hosts::{HostChanges, HostKeys, HostModel, HostRule};
use sim_model::net::params::Scope;
use sim_model::net::selection::Selector;
use sim_model::workload::params::WorkloadPlan;
use std::cell::LazyCell;

/// How the nodes' machines depart from ideal ones: they pause, spend CPU time on messages, and execute at speeds that vary.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct HostSpec {
    #[key(flatten)]
    keys: HostKeys,
    /// Other values for some nodes, as in `[(of: Client("besu"), machine_p90: 3)]`. Entries apply in order, and override those of
    /// the preset. `[]`, or another `machine_p90` for all nodes, removes the preset's. Default: the preset's.
    pub classes: Option<Vec<HostClassSpec>>,
}

/// Other values of `host` for some nodes. A key that is left out keeps its value.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct HostClassSpec {
    /// The nodes, selected as by `interventions.change.of`. Default: All.
    pub of: Option<ScopeSpec>,
    #[key(flatten, overrides = "host")]
    keys: HostKeys,
}

fn time(ns: u64) -> String {
    Duration(ns).to_string()
}

fn factor(ppm: u64) -> String {
    Factor(ppm).to_string()
}

/// Checks the keys at `path`, which change the rule `before`.
fn checked(
    context: &Context<'_>,
    path: &str,
    keys: &HostKeys,
    before: HostRule,
) -> Result<HostChanges, ScenarioError> {
    let overrides: HostChanges = context.settings(path, keys)?;
    let rule = before.with(overrides);
    if rule.pause_ns > rule.pause_every_ns {
        let key = if overrides.pause_ns.is_some() { "pause" } else { "pause_every" };
        let (pause, every) = (time(rule.pause_ns), time(rule.pause_every_ns));
        let problem =
            format!("a node that pauses for {pause} every {every} would hardly ever take a message");
        return Err(context
            .error(&format!("{path}.{key}"), problem)
            .help("make `pause_every` longer than `pause`"));
    }
    Ok(overrides)
}

/// Whether all nodes are drawn from one hardware class.
fn has_one_class(model: &Model) -> bool {
    let mut names = model.nodes.drawn_classes().map(|class| &class.name);
    names.next().is_some_and(|first| names.all(|name| name == first))
}

/// The spec with the preset's differences between machines and its classes, as far as they still apply. The classes follow a list that
/// the scenario has written, whose entries thus keep their positions.
fn applicable(context: &Context<'_>, spec: &HostSpec, model: &Model) -> HostSpec {
    let mut spec = spec.clone();
    // The preset's value describes a mixed population.
    let are_equal = !context.mentioned("host.machine_p90") && has_one_class(model);
    if are_equal {
        spec.keys.machine_p90 = None;
    }
    let Some(classes) = spec.classes.as_mut().filter(|classes| !classes.is_empty()) else { return spec };
    let (mut inherited, written) = if context.written("host.classes") {
        (context.in_preset("host.classes").unwrap_or_default(), std::mem::take(classes))
    } else if (0..classes.len()).any(|at| has_written(context, &format!("host.classes.{at}"))) {
        // `--set` or an arm has changed the preset's list itself.
        return spec;
    } else {
        (std::mem::take(classes), Vec::new())
    };
    // The presets' classes set only this key.
    let differs_otherwise = are_equal
        || context.mentioned("host.machine_p90")
            && spec.keys.machine_p90 != context.in_preset("host.machine_p90");
    let population = LazyCell::new(|| Population::of(model));
    inherited.retain(|class: &HostClassSpec| {
        let scope = class.of.as_ref().unwrap_or(&ScopeSpec::All);
        !differs_otherwise
            && !written.iter().any(|later| later.of == class.of && later.keys.machine_p90.is_some())
            && selector::resolve(context, "host.classes", scope, model, &population).is_ok()
    });
    // The scenario's value wins at nodes that both select, so it is given again after the preset's.
    let differing = written.iter().filter(|class| class.keys.machine_p90.is_some());
    let overlaps = !inherited.is_empty()
        && differing.clone().any(|class| !matches!(class.of, Some(ScopeSpec::Client(_))));
    let again = differing.filter(|_| overlaps).map(|class| HostClassSpec {
        of: class.of.clone(),
        keys: HostKeys { machine_p90: class.keys.machine_p90, ..HostKeys::default() },
    });
    *classes = written.iter().cloned().chain(inherited).chain(again).collect();
    spec
}

/// The hosts of a model that has its nodes and roles.
pub(crate) fn resolve(
    context: &Context<'_>,
    spec: &HostSpec,
    model: &Model,
) -> Result<HostModel, ScenarioError> {
    let spec = &applicable(context, spec, model);
    let all = HostRule::default().with(checked(context, "host", &spec.keys, HostRule::default())?);
    let specs = spec.classes.as_deref().unwrap_or_default();
    context.at_most("host.classes", specs.len(), 64, "classes")?;
    let population = LazyCell::new(|| Population::of(model));
    let class = |(at, spec): (usize, &HostClassSpec)| {
        let path = format!("host.classes.{at}");
        let (of_path, scope) = (format!("{path}.of"), spec.of.as_ref().unwrap_or(&ScopeSpec::All));
        let selected = selector::resolve(context, &of_path, scope, model, &population)?;
        let rule = checked(context, &path, &spec.keys, all)?;
        if rule == HostChanges::default() {
            if_written(context, &path, "it changes no value");
        } else if !has_written(context, &path) {
            // A small network may have no node with one of the preset's clients.
        } else if !population.select(selected).contains(&true) {
            // `--set` writes a single key into a class of the preset.
            let mut places = std::iter::once(path.clone())
                .chain(HostKeys::table().names.iter().map(|key| format!("{path}.{key}")));
            let place = places.find(|candidate| context.written(candidate)).unwrap_or(of_path);
            context.warn(&place, format!("{} selects no node", written_scope(selected, model).to_ron()));
        } else if let Some(message) = population.inexact(selected, model) {
            context.warn(&of_path, message);
        }
        Ok((selected, rule))
    };
    let classes = specs.iter().enumerate().map(class);
    Ok(HostModel { all, classes: classes.collect::<Result<_, ScenarioError>>()? })
}

/// Warns about a common value for pauses if only classes pause, and each has its own.
fn report_unshared(context: &Context<'_>, host: &HostModel) {
    if host.all.pauses() {
        return;
    }
    let pausing = || host.classes.iter().map(|(_, rule)| rule).filter(|rule| host.all.with(**rule).pauses());
    let why = "the nodes that pause have their own value in `host.classes`";
    if pausing().all(|rule| rule.pause_p90_ppm.is_some()) {
        if_written(context, "host.pause_p90", why);
    }
    if pausing().all(|rule| rule.pause_every_ns.is_some()) {
        if_written(context, "host.pause_every", why);
    }
}

/// Warns about differences between machines for a class whose nodes always have the median speed.
fn report_median_machines(context: &Context<'_>, host: &HostModel) {
    for (at, (scope, _)) in host.classes.iter().enumerate() {
        if let Some(role) = Selector::from(*scope).role.filter(|role| role.is_dedicated()) {
            let why = format!("{} have exactly the speed of their hardware", role.plural());
            if_written(context, &format!("host.classes.{at}.machine_p90"), &why);
        }
    }
}

pub(crate) fn warnings(context: &Context<'_>, model: &Model) {
    let classes = model.host.classes.iter().enumerate().map(|(at, (_, rule))| {
        let only_varies = *rule != HostChanges::default()
            && HostChanges { execution_p90_ppm: None, machine_p90_ppm: None, ..*rule }
                == HostChanges::default();
        (format!("host.classes.{at}"), only_varies)
    });
    let takes_no_time = |chain: &ChainModel| {
        matches!(chain.workload, WorkloadPlan::Empty | WorkloadPlan::Opaque(_))
            && !model.nodes.runs(&chain.execution.profile, has_fixed_cost)
    };
    for (path, only_varies) in std::iter::once(("host".to_owned(), false)).chain(classes) {
        if !model.host.any(HostRule::pauses) {
            for key in ["pause_p90", "pause_every"] {
                if_written(context, &format!("{path}.{key}"), "no node pauses; see `host.pause`");
            }
        }
        for key in ["execution_p90", "machine_p90"].into_iter().chain(only_varies.then_some("of")) {
            let key = format!("{path}.{key}");
            if !model.host.any(|rule| rule.varies() || rule.differs()) {
                continue;
            } else if model.chains.iter().all(broadcasts) {
                if_written(context, &key, "`Broadcast` has no blocks");
            } else if model.rollups.is_empty()
                && model.chains.iter().all(|chain| broadcasts(chain) || takes_no_time(chain))
            {
                if_minor(context, &key, "no transaction is executed");
            }
        }
    }
    report_unshared(context, &model.host);
    report_median_machines(context, &model.host);
    report_overridden(context, &model.host);
    // Without a time per message, the cores are hardly ever busy.
    for key in ["cores", "speed"].into_iter().filter(|_| model.host.any(|rule| rule.per_message_ns > 0)) {
        if context.written(&format!("execution.{key}")) {
            context.warn(
                "host",
                format!("messages use the `{key}` of `nodes.hardware`, and not `execution.{key}`"),
            );
        }
    }
    let is_busy = model.host.any(|rule| rule.per_message_ns > 0);
    if is_busy && model.rollups.iter().any(|fleet| fleet.sustain_ppm.is_some()) {
        context.warn(
            "host",
            "a rollup's `sustain` leaves out the CPU time of messages, so its machines may not keep up with its limits",
        );
    }
    if has_written(context, "host")
        && !model.host.is_ideal()
        && model.chains.iter().any(|chain| chain.frontier.is_some())
    {
        context.warn(
            "chain.frontier",
            "its limits hold for the hosts with which they were searched, so validators with these may not sustain them",
        );
    }
}

/// Names the keys that a later class sets again for all their nodes.
fn report_overridden(context: &Context<'_>, host: &HostModel) {
    let is_listed = |at: &usize| context.tree.find(&format!("host.classes.{at}")).is_some();
    let listed = &host.classes[..(0..host.classes.len()).take_while(is_listed).count()];
    let classes = listed.iter().enumerate().map(|(at, (scope, _))| (format!("host.classes.{at}"), *scope));
    for (first_later, (path, earlier_scope)) in
        std::iter::once(("host".to_owned(), Scope::All)).chain(classes).enumerate()
    {
        let later = listed.iter().enumerate().skip(first_later);
        for (at, (_, rule)) in
            later.filter(|(_, (later_scope, _))| [Scope::All, earlier_scope].contains(later_scope))
        {
            for MapEntry { key, .. } in rule.written().entries() {
                if_written(context, &format!("{path}.{key}"), &format!("`host.classes.{at}` overrides it"));
            }
        }
    }
}

/// The values that differ from those of an ideal machine, and those that a preset would otherwise give.
pub(crate) fn written(model: &Model) -> Node {
    if model.host == HostModel::default() {
        return Node::new(TreeValue::Null, Span::default());
    }
    let classes = model.host.classes.iter().map(|(scope, rule)| {
        GroupBuilder::default().with("of", written_scope(*scope, model)).and(Some(rule.written())).node()
    });
    let (all, ideal) = (model.host.all, HostRule::default());
    let all = GroupBuilder::of(&HostChanges::from(all))
        .only_if("pause_p90", all.pause_p90_ppm != ideal.pause_p90_ppm)
        .only_if("pause_every", all.pause_every_ns != ideal.pause_every_ns)
        .only_if("per_message", all.per_message_ns != ideal.per_message_ns);
    all.listed("classes", classes.collect()).node()
}

/// The hosts in words, unless they are ideal.
pub(crate) fn described(host: &HostModel) -> Option<String> {
    let all = &host.all;
    let clauses = [
        all.pauses().then(|| {
            let p90_ns = (u128::from(all.pause_ns) * u128::from(all.pause_p90_ppm) / 1_000_000) as u64;
            let [median, p90, every] = [all.pause_ns, p90_ns, all.pause_every_ns].map(time);
            format!("a median pause of {median} every {every}, with a p90 of {p90}")
        }),
        all.charges()
            .then(|| format!("{} per message and {} per MB", time(all.per_message_ns), time(all.per_mb_ns))),
        all.varies().then(|| {
            format!(
                "execution with a p90 of {} the median from block to block",
                factor(all.execution_p90_ppm)
            )
        }),
        Some(match all.differs() {
            true => format!("a p90 of {} the median between machines", factor(all.machine_p90_ppm)),
            false => "equal machines within a hardware class".to_owned(),
        }),
        (!host.classes.is_empty()).then(|| format!("classes with other values: {}", host.classes.len())),
    ];
    (!host.is_ideal()).then(|| clauses.into_iter().flatten().collect::<Vec<_>>().join("; "))
}
