//! `metrics`: how the definitions are checked and warned about.

use crate::de;
use crate::error::ScenarioError;
use crate::hooks::Hooks;
use crate::overrides::Override;
use crate::resolve::Context;
use crate::tree::Sources;
use sim_model::keys::tree::{Node, shorten};
use sim_model::keys::{Refusal, Settings, closest};
pub use sim_model::model::metrics::MetricSpec;
use sim_model::model::metrics::columns::ColumnDefinition;
use sim_model::model::metrics::{MetricDefinition, Statistic};
use sim_model::model::{Model, limits};
use sim_model::rollup::bridge::record::{OUTCOMES, Stage};
use sim_model::rollup::record::{DROP_REASONS, Party};
use sim_model::workload::params as users;
use sim_model::workload::params::WorkloadPlan;

/// The longest name, in characters.
const NAME_MAX: usize = 48;
/// The columns that a sweep's table of runs has in addition to the metrics.
const RESERVED: [&str; 8] = ["point", "replication", "seed", "key", "digest", "pinned", "error", "warnings"];

/// The checked definitions of a scenario. They depend on no other key.
pub(crate) fn resolve(
    tree: &Node,
    sources: &Sources,
    hooks: Hooks,
) -> Result<Vec<MetricDefinition>, ScenarioError> {
    let Some(node) = tree.get("metrics") else { return Ok(Vec::new()) };
    let specs: Option<Vec<MetricSpec>> = de::from_node(node, sources, "metrics")?;
    let error_at =
        |path: String, problem: String| ScenarioError::at(sources, tree.nearest(&path).span, path, problem);
    let definitions = Vec::<MetricDefinition>::resolve(&specs.unwrap_or_default(), "metrics", None)
        .map_err(|Refusal { path, problem }| error_at(path, problem))?;
    if definitions.len() > limits::METRICS_MAX {
        let problem = format!("{} metrics are too many; at most {}", definitions.len(), limits::METRICS_MAX);
        return Err(ScenarioError::at(sources, node.span, "metrics", problem));
    }
    for (index, definition) in definitions.iter().enumerate() {
        let error = |key: &str, problem: String| error_at(format!("metrics.{index}.{key}"), problem);
        check_name(&definition.name, &definitions[..index], hooks)
            .map_err(|problem| error("name", problem))?;
        if let Statistic::Percentile(share) = definition.statistic
            && share.0 > 1_000_000
        {
            return Err(error(
                "statistic",
                format!("{share} is too much; write the p95 as `Percentile(\"95 %\")`"),
            ));
        }
        if let Err((key, problem)) = definition.formula() {
            let error = error(key, problem.text).suggest(problem.suggestion);
            return Err(problem.help.into_iter().fold(error, ScenarioError::help));
        }
    }
    Ok(definitions)
}

fn check_name(name: &str, earlier: &[MetricDefinition], hooks: Hooks) -> Result<(), String> {
    let is_plain = name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_');
    if !is_plain || name.len() > NAME_MAX {
        return Err(format!(
            "`{}` is not a name: use a lower-case letter, then such letters, digits and `_`, at most {NAME_MAX} in all",
            shorten(name)
        ));
    }
    match (hooks.built_in)(name) {
        Some(built_in) if built_in == name => {
            Err(format!("`{name}` is a built-in metric; choose another name"))
        }
        Some(built_in) => {
            Err(format!("`{name}` already means the built-in metric `{built_in}`; choose another name"))
        }
        _ if RESERVED.contains(&name) => {
            Err(format!("`{name}` is a column of a sweep's tables; choose another name"))
        }
        _ if earlier.iter().any(|other| other.name == name) => {
            Err(format!("two metrics are called `{name}`"))
        }
        _ => Ok(()),
    }
}

/// Refuses an arm's or an axis's change of the metrics, after which one name would mean different quantities.
pub fn check_unchanged(change: &Override, sources: &Sources) -> Result<(), ScenarioError> {
    if change.path.split('.').next() != Some("metrics") {
        return Ok(());
    }
    let problem = "runs that are compared must have the same metrics";
    Err(ScenarioError::at(sources, change.span, change.path.clone(), problem)
        .help("define one metric for each variant"))
}

/// Warns of a name in an expression that the scenario does not have, since no row can equal it.
pub(crate) fn warnings(context: &Context<'_>, model: &Model) {
    let names_of = |column: ColumnDefinition| -> Option<Vec<String>> {
        let nodes = &model.nodes;
        let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        Some(match column.name {
            "kind" if column.table == "transactions" => {
                let mixes = model
                    .chains
                    .iter()
                    .filter_map(|chain| chain.workload.users())
                    .flat_map(|users| &users.mix);
                let is_opaque =
                    model.chains.iter().any(|chain| matches!(chain.workload, WorkloadPlan::Opaque(_)));
                mixes
                    .map(|(kind, _)| format!("{kind:?}").to_lowercase())
                    .chain(is_opaque.then(|| "opaque".to_owned()))
                    .collect()
            }
            "group" => owned(&users::Group::RECORDED.map(users::Group::name)),
            "party" if column.table == "rollup_transactions" => owned(&Party::ALL.map(Party::name)),
            "party" => [owned(&Party::ALL.map(Party::name)), owned(&["pools", "rollups", "L1"])].concat(),
            "fate" => {
                let dropped = DROP_REASONS.map(|reason| format!("dropped: {reason}"));
                [owned(&["included", "queued", "travelling"]), dropped.to_vec()].concat()
            }
            "outcome" => owned(&OUTCOMES),
            "stage" => owned(&Stage::ALL.map(Stage::name)),
            "milestone" => owned(&["arrived", "accepted", "verified", "final"]),
            "bridge" => {
                let of_fleets =
                    model.rollups.iter().flat_map(|fleet| &fleet.bridges).map(|bridge| bridge.name.clone());
                of_fleets.chain(model.economy.iter().flat_map(|economy| economy.bridge_names())).collect()
            }
            "travellers" => {
                let of_fleets = model.rollups.iter().flat_map(|fleet| &fleet.travellers);
                of_fleets
                    .chain(model.economy.iter().flat_map(|economy| &economy.travellers))
                    .map(|travellers| travellers.name.clone())
                    .collect()
            }
            "class" if column.table == "demand" => {
                model.economy.iter().flat_map(|economy| economy.class_names()).map(str::to_owned).collect()
            }
            "region" | "proposer_region" => {
                model.network.latency.regions.iter().map(|region| region.name.clone()).collect()
            }
            "hardware" => nodes.hardware.iter().map(|(class, _)| class.name.clone()).collect(),
            "client" => {
                (0..nodes.hardware.len()).filter_map(|class| nodes.client(class)).map(str::to_owned).collect()
            }
            "chain_name" => model.chains.iter().map(|chain| chain.name.clone()).collect(),
            "fleet" => model
                .rollups
                .iter()
                .map(|fleet| &fleet.name)
                .chain(model.economy.as_ref().map(|_| &model.chains[0].name))
                .cloned()
                .collect(),
            _ => return None,
        })
    };
    let formulas =
        model.metrics.iter().enumerate().filter_map(|(index, metric)| Some((index, metric.formula().ok()?)));
    for (index, formula) in formulas {
        for (key, expression) in formula.expressions() {
            for (column, name) in expression.compared_texts() {
                let column = formula.columns.used[column];
                let Some(names) = names_of(column).filter(|names| names.iter().all(|known| known != name))
                else {
                    continue;
                };
                let meant = match closest(name, &names) {
                    Some(near) => format!("; did you mean `{near}`?"),
                    None if (1..=10).contains(&names.len()) => {
                        format!("; there are `{}`", names.join("`, `"))
                    }
                    None => String::new(),
                };
                let message = format!("no row has the {} `{}`{meant}", column.name, shorten(name));
                context.warn(&format!("metrics.{index}.{key}"), message);
            }
        }
    }
}
