//! `chain.frontier`: the keys, and how they are resolved, written back, described and warned about.

use crate::error::ScenarioError;
use crate::library::frontier::read;
use crate::resolve::Context;
use crate::warnings::if_minor;
use sim_model::chain::blob::BlobPlan;
use sim_model::keys::units::{Factor, GasAmount, Share};
use sim_model::model::frontier::{self, AXES, Capacity, FrontierSpec, Position};
use sim_model::model::{ChainModel, FrontierModel, FrontierRule};
use sim_model::workload::params::WorkloadPlan;

const TABLE: &str = "chain.frontier.table";
const RULE: &str = "chain.frontier.rule";

/// Reads a frontier, and moves the limits to it.
pub(super) fn resolve(
    context: &Context<'_>,
    spec: &FrontierSpec,
    at: Position,
    gas_limit: &mut u64,
    blobs: Option<&mut BlobPlan>,
) -> Result<FrontierModel, ScenarioError> {
    let model: FrontierModel = context.settings("chain.frontier", spec)?;
    let name = &model.table;
    let table = read(context.library, name).map_err(|missing| context.missing(TABLE, name, missing))?;
    let given = Capacity::new(*gas_limit, blobs.as_deref());
    let model = FrontierModel { curves: table.curves, given, ..model };
    if blobs.is_none() && model.rule == FrontierRule::Blobs {
        return Err(context.error(RULE, "the chain has no blobs").help("set `chain.blobs`"));
    }
    let refuse = |key: &str, problem: String, help: Option<String>| {
        if context.hooks.defers_frontier {
            let refusal =
                help.iter().fold(format!("{key}: {problem}"), |text, help| format!("{text}; {help}"));
            return Ok(FrontierModel { refusal: Some(refusal), ..model.clone() });
        }
        Err(help.into_iter().fold(context.error(key, problem), ScenarioError::help))
    };
    for (axis, key) in AXES.into_iter().enumerate() {
        let ([low, high], value) = (model.range(axis).map(Factor), Factor(at[axis]));
        if !(low.0..=high.0).contains(&value.0) {
            let help = format!("search with further values in `--along {key}=..`");
            return refuse(
                TABLE,
                format!("`{key}` is {value}, and the table covers {low} to {high}"),
                Some(help),
            );
        }
        if 2 * value.0 > high.0 {
            context.warn(
                TABLE,
                format!("it ends at {high} of `{key}`, so probes beyond that raise the limits no further"),
            );
        }
    }
    let capacity = match model.capacity(at) {
        Ok(capacity) => capacity,
        Err(why) => return refuse(TABLE, format!("the frontier is empty: {why}"), None),
    };
    if let Some(blob_rules) =
        blobs.as_ref().filter(|blob_rules| u64::from(blob_rules.others) > capacity.max_blobs())
    {
        let problem = format!(
            "{} blobs are more than the {} that `chain.frontier` allows",
            blob_rules.others,
            capacity.max_blobs()
        );
        return refuse("chain.blobs.others", problem, None);
    }
    if table.doubtful > 0 {
        context.warn(
            TABLE,
            format!(
                "the search says not to quote {} of these limits; see the column `notes`",
                table.doubtful
            ),
        );
    }
    if let Some(curve) = model.too_short(at) {
        let place = frontier::described(curve.at);
        context.warn(TABLE, format!("at {place}, the rule leads beyond the numbers of blobs in the table, so the limits may be too low"));
    }
    capacity.apply(gas_limit, blobs);
    Ok(model)
}

/// Refuses a table that was searched for another protocol.
pub(super) fn check(context: &Context<'_>, chain: &ChainModel) -> Result<(), ScenarioError> {
    let Some(FrontierModel { table: name, .. }) = &chain.frontier else { return Ok(()) };
    let table = read(context.library, name).map_err(|missing| context.missing(TABLE, name, missing))?;
    let own = frontier::protocol(chain);
    let Some(other) = table.protocols.iter().find(|searched| **searched != own) else { return Ok(()) };
    let problem = format!("it was searched for \"{other}\", and this chain has \"{own}\"");
    let help =
        "search this chain's frontier with `lightcone find chain.gas_limit`, or set `chain.frontier: None`";
    Err(context.error(TABLE, problem).help(help))
}

pub(super) fn warnings(context: &Context<'_>, chain: &ChainModel) {
    let is_changed = ["network.latency", "network.latency_scale"].iter().any(|key| context.written(key));
    if is_changed
        && chain
            .frontier
            .as_ref()
            .is_some_and(|model| ["mainnet", "mainnet-glamsterdam"].contains(&&*model.table))
    {
        context.warn(TABLE, "it was searched with today's latencies, and holds only for these");
    }
    let moved =
        |key: &str, value: String| if_minor(context, key, &format!("`chain.frontier` moves it to {value}"));
    let Some(FrontierModel { given, rule, .. }) = &chain.frontier else { return };
    if chain.frontier_sets_gas() {
        if chain.gas_limit != given.gas_limit {
            moved("chain.gas_limit", shown_gas_limit(chain));
        }
        if *rule == FrontierRule::Proportional
            && chain.blobs.is_some()
            && chain.gas_limit < given.gas_limit / 10
        {
            let (gas, blobs) = (shown_gas_limit(chain), given.max_blobs());
            context.warn(TABLE, format!("the gas limit falls to {gas}, because it keeps its ratio to a `chain.blobs.max` of {blobs}"));
        }
        if matches!(chain.workload, WorkloadPlan::Blocks(_)) {
            context
                .warn(TABLE, "recorded blocks bring their own gas limit, which the frontier does not move");
        }
    }
    match &chain.blobs {
        Some(blobs) if blobs.market.max_blobs != given.max_blobs() => {
            moved("chain.blobs.target", blobs.market.target_blobs.to_string());
            moved("chain.blobs.max", blobs.market.max_blobs.to_string());
        }
        Some(_) => {}
        None => if_minor(context, RULE, "the chain has no blobs, so only its gas limit moves"),
    }
}

/// A chain's gas limit, rounded if a frontier has set it.
pub(super) fn shown_gas_limit(chain: &ChainModel) -> String {
    if chain.frontier_sets_gas() { frontier::rounded(chain.gas_limit) } else { GasAmount(chain.gas_limit) }
        .to_string()
}

pub(super) fn described(chain: &ChainModel) -> Option<String> {
    let model = chain.frontier.as_ref()?;
    let blobs = chain.blobs.as_ref().map(|blobs| {
        format!(
            ", with a target of {} and at most {} blobs",
            blobs.market.target_blobs, blobs.market.max_blobs
        )
    });
    Some(format!(
        "; limits from {} of the frontier in {}{}",
        Share(model.share_ppm),
        model.table,
        blobs.unwrap_or_default()
    ))
}
