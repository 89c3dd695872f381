//! `chain.validation`: the keys, and how they are resolved, checked and written back.

use super::interventions::{ScopeSpec, selector};
use super::sidecars::warn_of_idle_keys;
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::warnings::{WarningKind, if_written};
use sim_model::consensus::path::{SidecarContents, Validation};
use sim_model::gossip::params::GossipPlan;
use sim_model::keys::group::{GroupBuilder, list};
use sim_model::keys::tree::Node;
use sim_model::keys::{Keys, Settings};
use sim_model::model::population::{Population, validation_classes, written_scope};
use sim_model::model::{ChainModel, Model};
use sim_model::net::params::{Role, Scope, Selector, ShareOf};
use std::cell::LazyCell;

const KEY: &str = "chain.validation";

/// How some nodes validate blocks.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct ValidationSpec {
    /// The nodes, selected as by `interventions.change.of`. Builders, relays and provers always execute. Default: All.
    pub of: Option<ScopeSpec>,
    /// How they validate a block.
    #[key(default = Execution)]
    pub by: Validation,
}

/// Gives the classes to the chain at `index`, which has its sidecars.
pub(crate) fn resolve(
    context: &Context<'_>,
    specs: &[ValidationSpec],
    model: &mut Model,
    index: usize,
) -> Result<(), ScenarioError> {
    if !model.chains[index].consensus.executes() {
        if_written(context, KEY, "`Broadcast` has no blocks");
        return Ok(());
    }
    context.at_most(KEY, specs.len(), 64, "classes")?;
    let classes = {
        let population = LazyCell::new(|| Population::of(model));
        let class = |(at, spec): (usize, &ValidationSpec)| {
            let (path, scope_spec) = (format!("{KEY}.{at}.of"), spec.of.as_ref().unwrap_or(&ScopeSpec::All));
            let scope = selector::resolve(context, &path, scope_spec, model, &population)?;
            population.inexact(scope, model).into_iter().for_each(|message| context.warn(&path, message));
            Ok((scope, spec.by))
        };
        specs.iter().enumerate().map(class).collect::<Result<_, ScenarioError>>()?
    };
    model.chains[index].path.validation = classes;
    let chain = &model.chains[index];
    warn_of_idle_keys(context, model, chain);
    if specs.is_empty() { Ok(()) } else { check(context, model, chain) }
}

fn check(context: &Context<'_>, model: &Model, chain: &ChainModel) -> Result<(), ScenarioError> {
    let (population, classes) = (Population::of(model), validation_classes(model, chain));
    let has = |holds| chain.path.has_sidecar(holds);
    let is_sampled = matches!(model.network.gossip_of_contents(&chain.consensus), GossipPlan::Columns(layout) if 2 * layout.custody < layout.columns);
    for (at, (scope, by)) in chain.path.validation.iter().enumerate() {
        let path = format!("{KEY}.{at}.by");
        match by {
            Validation::Proof if !has(SidecarContents::Proof) => {
                return Err(context
                    .error(&path, "nobody proves this chain's blocks")
                    .help("add a sidecar with `holds: Proof`"));
            }
            Validation::Witness if !has(SidecarContents::Witness) => {
                return Err(context
                    .error(&path, "nobody sends a witness")
                    .help("add a sidecar with `holds: Witness`"));
            }
            _ if !population
                .select(*scope)
                .iter()
                .zip(&classes)
                .any(|(is_selected, class)| *is_selected && class == by) =>
            {
                let why =
                    "it selects no node, or only builders, relays, provers and the nodes of later entries";
                context.warn(&format!("{KEY}.{at}"), WarningKind::Unreachable.message(why));
            }
            Validation::Sampling if !is_sampled => {
                context.warn(&path, "these nodes still download all transactions; send those in `Columns()` under `network.protocols`");
            }
            _ => {}
        }
    }
    let nodes =
        |is_wanted: fn(Validation) -> bool| classes.iter().map(|by| is_wanted(*by)).collect::<Vec<_>>();
    let stake = Selector { share: Some((ShareOf::StakeWithServices, 0)), ..Selector::default() };
    let (checking, stateless) =
        (nodes(|by| by != Validation::Sampling), nodes(|by| by != Validation::Execution));
    let services: usize = [Role::Builder, Role::Relay, Role::Prover]
        .map(|role| population.with_role(role, &checking).0)
        .iter()
        .sum();
    if classes.contains(&Validation::Sampling) && checking.iter().filter(|is| **is).count() <= services {
        let error = context.error(KEY, "no validator executes the blocks or verifies proofs of them, so nobody would notice an invalid one");
        return Err(error.help("let some validate by `Execution`, `Witness` or `Proof`"));
    }
    if !chain.has_builders() && population.share(&stateless, stake) > 0.0 {
        let error = context
            .error(KEY, "proposers without the state cannot build blocks, and this chain has no builders");
        return Err(error.help("add `chain.builders: (share: 1)`"));
    }
    Ok(())
}

pub(super) fn written(classes: &[(Scope, Validation)], model: &Model) -> Node {
    let class = |(scope, by): &(Scope, Validation)| {
        GroupBuilder::default().with("of", written_scope(*scope, model)).with("by", by.written()).node()
    };
    list(classes.iter().map(class).collect())
}
