//! The selectors of interventions: their keys, and how they are resolved and written back.

use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::warnings::WarningKind;
use sim_model::keys::Keys;
use sim_model::keys::units::Share;
use sim_model::model::Model;
use sim_model::model::population::Population;
use sim_model::net::params::{Role, Scope, Selector, ShareOf};
use std::cell::LazyCell;

/// Which nodes.
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum ScopeSpec {
    /// Every node.
    All,
    /// The nodes of a region of the latency table.
    Region(String),
    /// One node, by its number from 0.
    Node(u64),
    /// A share of the nodes, drawn from the seed.
    Nodes {
        /// Share of the nodes (`Nodes`) or of the stake (`Stake`), met as nearly as whole nodes allow. A larger share
        /// contains a smaller one.
        #[key(required, range = "0..=100 %")]
        share: Share,
    },
    /// Nodes that hold a share of the stake together, drawn from the seed. Builders, relays, provers and sequencers are spared,
    /// and nodes with another role are taken last.
    Stake {
        /// Share of the nodes (`Nodes`) or of the stake (`Stake`), met as nearly as whole nodes allow. A larger share
        /// contains a smaller one.
        #[key(required, range = "0..=100 %")]
        share: Share,
    },
    /// The nodes that run a client of `nodes.clients`.
    Client(String),
    /// The nodes of a class of `nodes.hardware`.
    Hardware(String),
    /// The nodes that meet all given conditions, or a share of them.
    Where(SelectorSpec),
}

/// The conditions of `Where`.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct SelectorSpec {
    /// In `Where`: a region of the latency table. Default: any.
    pub region: Option<String>,
    /// In `Where`: a class of `nodes.hardware`. Default: any.
    pub hardware: Option<String>,
    /// In `Where`: a client of `nodes.clients`. Default: any.
    pub client: Option<String>,
    /// In `Where`: a role that the nodes have. Default: any or none.
    pub role: Option<Role>,
    /// In `Where`: the number of a node, from 0. Default: any.
    pub node: Option<u64>,
    /// In `Where`: takes this share of the nodes that meet the conditions. Default: all of them.
    #[key(range = "0..=100 %")]
    pub node_share: Option<Share>,
    /// In `Where`: takes nodes with this share of the stake of those that meet the conditions. Without `role`, it spares
    /// services as `Stake` does. Default: all of them.
    #[key(range = "0..=100 %")]
    pub stake_share: Option<Share>,
    /// In `Where`: whether `stake_share` takes builders, relays, provers and sequencers like any other node. Default: false.
    pub services: Option<bool>,
    /// In `Where`: leaves out the nodes that a share of this size takes, so that `Where(stake_share: "20 %", after: "20 %")` has no
    /// node of `Stake(share: "20 %")`. Allowed: 0 to 100 %, together with the share. Default: 0.
    pub after: Option<Share>,
}

impl ScopeSpec {
    /// The conditions that it stands for.
    fn conditions(&self) -> SelectorSpec {
        let all = SelectorSpec::default();
        match self.clone() {
            Self::All => all,
            Self::Region(name) => SelectorSpec { region: Some(name), ..all },
            Self::Node(node) => SelectorSpec { node: Some(node), ..all },
            Self::Nodes { share } => SelectorSpec { node_share: Some(share), ..all },
            Self::Stake { share } => SelectorSpec { stake_share: Some(share), ..all },
            Self::Client(name) => SelectorSpec { client: Some(name), ..all },
            Self::Hardware(name) => SelectorSpec { hardware: Some(name), ..all },
            Self::Where(conditions) => conditions,
        }
    }
}

pub(crate) fn resolve(
    context: &Context<'_>,
    path: &str,
    scope: &ScopeSpec,
    model: &Model,
    population: &LazyCell<Population, impl FnOnce() -> Population>,
) -> Result<Scope, ScenarioError> {
    let (spec, is_where) = (scope.conditions(), matches!(scope, ScopeSpec::Where(_)));
    let error = |key: &str, problem: String| match is_where {
        true => context.error(&format!("{path}.{key}"), problem),
        false => context.error(path, problem),
    };
    let position = |key: &str, problem: &str, name: &Option<String>, mut names: Vec<&str>| {
        let Some(name) = name else { return Ok(None) };
        let is_it =
            |known: &&str| known == name || key == "region" && known.to_lowercase() == name.to_lowercase();
        names.iter().position(is_it).map(Some).ok_or_else(|| {
            // A hardware class is listed once per client.
            names.dedup();
            error(key, format!("{problem} `{name}`")).allowed(name, names)
        })
    };
    if is_where && spec == SelectorSpec::default() {
        return Err(context.error(path, "`Where` has no condition; write `All` to select every node"));
    }
    let (nodes, latency) = (&model.nodes, &model.network.latency);
    if let Some(name) = spec.client.as_ref().filter(|_| nodes.clients.is_empty()) {
        let why = match context.written("execution.profile") {
            true => "all nodes run `execution.profile`",
            false => "`nodes.clients` is not set",
        };
        return Err(error("client", format!("no node runs `{name}`, because {why}")));
    }
    if let Some(node) = spec.node.filter(|node| *node >= nodes.count.into()) {
        return Err(error(
            "node",
            format!("there is no node {node}: there are {}, counted from 0", nodes.count),
        ));
    }
    if spec.services.is_some() && (spec.stake_share.is_none() || spec.role.is_some()) {
        return Err(error("services", "only a `stake_share` without a `role` spares services".to_owned()));
    }
    let share = match (spec.node_share, spec.stake_share) {
        (Some(_), Some(_)) => {
            return Err(error("stake_share", "give `node_share` or `stake_share`, not both".to_owned()));
        }
        (Some(share), None) => Some((ShareOf::Nodes, share.0)),
        (None, Some(share)) if spec.services == Some(true) => Some((ShareOf::StakeWithServices, share.0)),
        (None, share) => share.map(|share| (ShareOf::Stake, share.0)),
    };
    let after_ppm = spec.after.map_or(0, |share| share.0);
    match share {
        None if spec.after.is_some() => {
            return Err(error("after", "it needs a `node_share` or a `stake_share`".to_owned()));
        }
        Some((_, ppm)) if after_ppm > 0 && ppm.saturating_add(after_ppm) > 1_000_000 => {
            return Err(error(
                "after",
                format!("{} after {} is more than all", Share(ppm), Share(after_ppm)),
            ));
        }
        _ => {}
    }
    let regions = latency.regions.iter().map(|region| region.name.as_str()).collect();
    let classes = nodes.hardware.iter().map(|(class, _)| class.name.as_str()).collect();
    let clients = nodes.clients.iter().map(|(client, _)| client.name.as_str()).collect();
    let no_region = format!("the latency table `{}` has no region", latency.name);
    let conditions = Selector {
        region: position("region", &no_region, &spec.region, regions)?,
        hardware: position("hardware", "the nodes have no hardware class", &spec.hardware, classes)?,
        client: position("client", "`nodes.clients` has no execution client", &spec.client, clients)?,
        role: spec.role,
        node: spec.node.map(|node| node as u32),
        share: None,
        after_ppm: 0,
    };
    // The short forms only draw a warning, because released scenarios may match nothing with them.
    let matches_nothing = |selector: Selector| !population.select(selector.into()).contains(&true);
    if is_where && matches_nothing(conditions) {
        return Err(
            match spec.role.filter(|_| matches_nothing(Selector { role: spec.role, ..Selector::default() })) {
                Some(role) => error("role", format!("this scenario has no {}", role.plural())),
                None => {
                    context.error(path, format!("no node meets these conditions with seed {}", model.seed))
                }
            },
        );
    }
    if is_where && conditions != Selector::default() && !population.select(conditions.into()).contains(&false)
    {
        context.warn(path, format!("every node meets the conditions of `Where` with seed {}", model.seed));
    } else if is_where {
        let without = [
            ("region", Selector { region: None, ..conditions }),
            ("hardware", Selector { hardware: None, ..conditions }),
            ("client", Selector { client: None, ..conditions }),
        ];
        let is_idle = |others: Selector| {
            others != conditions && population.select(others.into()) == population.select(conditions.into())
        };
        if let Some((key, _)) = without.into_iter().find(|(_, others)| is_idle(*others)) {
            let message = format!(
                "with seed {}, it excludes none of the nodes that meet the other conditions",
                model.seed
            );
            context.warn(&format!("{path}.{key}"), WarningKind::Note.message(&message));
        }
    }
    Ok(Selector { share, after_ppm, ..conditions }.into())
}
