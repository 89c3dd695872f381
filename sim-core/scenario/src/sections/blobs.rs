//! `chain.blobs`: the keys, and how they are resolved, written back, described and warned about.

use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::warnings::{CheckedChain, if_minor, if_unreached};
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::{self, MapAccess};
use sim_model::chain::blob::{BlobPlan, COLUMNS, Sampling};
use sim_model::chain::fee_market::blob::{BlobMarket, SCHEDULES};
use sim_model::keys::group::{GroupBuilder, text, whole};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Size};
use sim_model::keys::{Keys, Settings, SpecOf, thousands};
use sim_model::model::limits::BLOBS_MAX;
use sim_model::model::{ChainModel, FleetModel, NetworkModel, NodesModel};
use sim_model::net::params::HardwareClass;

/// Blob rules of a chain.
#[derive(Clone, Debug, PartialEq, JsonSchema)]
#[serde(untagged)]
pub enum BlobsSpec {
    /// The rules of a fork: "cancun", "prague", "osaka", "bpo1", "bpo2".
    Named(String),
    /// Blob parameters given inline.
    Given(BlobRulesSpec),
}

/// Blob parameters given inline.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct BlobRulesSpec {
    /// Fork that supplies the omitted parameters.
    #[key(default = "bpo2")]
    schedule: String,
    #[key(flatten)]
    keys: SpecOf<BlobPlan>,
    /// Number of the 128 columns that a node downloads and forwards (PeerDAS, EIP-7594); 0 means whole blobs.
    #[key(range = "0..=128")]
    columns: Option<u64>,
}

text_or! { BlobsSpec, "the name of a fork, or (target: .., max: ..)",
    fn visit_str<E: de::Error>(self, name: &str) -> Result<BlobsSpec, E> {
        Ok(BlobsSpec::Named(name.to_owned()))
    }
    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<BlobsSpec, A::Error> {
        BlobRulesSpec::deserialize(de::value::MapAccessDeserializer::new(map)).map(BlobsSpec::Given)
    }
}

/// The default schedule of a chain with rollups.
pub(crate) const SCHEDULE: &str = "bpo2";

pub(crate) fn resolve(
    context: &Context<'_>,
    spec: Option<&BlobsSpec>,
    base_fee_wei: u64,
    has_frontier: bool,
) -> Result<Option<BlobPlan>, ScenarioError> {
    let given;
    let (path, name, rules) = match spec {
        None => return Ok(None),
        Some(BlobsSpec::Named(name)) => {
            given = BlobRulesSpec::default();
            ("chain.blobs", name.as_str(), &given)
        }
        Some(BlobsSpec::Given(rules)) => ("chain.blobs.schedule", rules.schedule.as_str(), rules),
    };
    let Some(mut schedule) = BlobPlan::named(name) else {
        let problem = format!("there is no blob schedule `{name}`");
        return Err(context.error(path, problem).allowed(name, SCHEDULES.map(|(known, _)| known)));
    };
    if let Some(columns) = rules.columns {
        schedule.sampling = if columns == 0 { Sampling::Full } else { Sampling::Columns(columns as u32) };
        schedule.custody.supernodes_ppm = 0;
    }
    let (keys, market) = (&rules.keys, &rules.keys.market);
    let (target, most) = (
        market.target.unwrap_or(schedule.market.target_blobs),
        market.max.unwrap_or(schedule.market.max_blobs),
    );
    if most > 0 && target > most {
        let problem = format!("the blob target of {target} exceeds the maximum per block, {most}");
        return Err(context
            .error(if market.target.is_some() { "chain.blobs.target" } else { "chain.blobs.max" }, problem));
    }
    schedule.market.update_fraction = schedule.market.update_fraction_at(most.min(BLOBS_MAX));
    schedule.market.max_blobs_per_tx = schedule.market.max_blobs_per_tx.min(most);
    let mut blobs = context.settings_over("chain.blobs", keys, &schedule)?;
    if keys.excess.is_none() {
        blobs.initial_excess = blobs.market.reserve_excess(base_fee_wei);
    }
    // e^60 wei per byte exceeds the supply of ether.
    context.between(
        "chain.blobs.excess",
        blobs.initial_excess,
        (0, blobs.market.update_fraction * 60),
        thousands,
    )?;
    let subnets = &mut blobs.custody.subnets;
    if let Sampling::Columns(columns) = blobs.sampling {
        // A subnet carries whole columns, as many as divide what a node keeps.
        let least = COLUMNS as u32 >> columns.trailing_zeros().min(7);
        if keys.custody.subnets.is_none() {
            *subnets = least.max(*subnets);
        }
        context.count_within("chain.blobs.subnets", *subnets, least..=COLUMNS as u32)?;
        if !subnets.is_power_of_two() {
            let problem = format!("{subnets} subnets cannot carry equal shares of {COLUMNS} columns");
            return Err(context.error("chain.blobs.subnets", problem).help("use 16, 32, 64 or 128"));
        }
    } else {
        *subnets = schedule.custody.subnets;
    }
    // A frontier checks this against the maximum that it sets.
    let most = if has_frontier { BLOBS_MAX } else { most };
    context.count_within("chain.blobs.others", blobs.others, 0..=most as u32)?;
    let is_custom = market.target.or(market.max).or(market.update_fraction).is_some();
    blobs.schedule = if is_custom { "given".to_owned() } else { name.to_owned() };
    Ok(Some(blobs))
}

/// Checks that the proposer can upload the blobs of every block at least once before the next block.
pub(crate) fn check(
    context: &Context<'_>,
    chains: &[ChainModel],
    nodes: &NodesModel,
    network: &NetworkModel,
) -> Result<(), ScenarioError> {
    let rate = |class: &HardwareClass| {
        let bps = u128::from(class.up_bps) * u128::from(network.bandwidth_scale_ppm) / 1_000_000;
        network.connections.left_of(u64::try_from(bps).unwrap_or(u64::MAX))
    };
    let fastest_bps = nodes.drawn_classes().map(rate).max().unwrap_or(1);
    for (index, chain) in chains.iter().enumerate() {
        let Some(blobs) = chain.blobs.as_ref().filter(|blobs| blobs.others > 0) else { continue };
        let (count, each) = blobs.messages(blobs.others);
        let bytes = u64::from(count) * each;
        let ns = u128::from(bytes) * 8_000_000_000 / u128::from(fastest_bps);
        let slot_ns = chain.consensus.interval_ns();
        if ns > u128::from(slot_ns) {
            let path = if index == 0 { String::new() } else { format!("chains.{}.", index - 1) };
            let took = Duration(u64::try_from(ns).unwrap_or(u64::MAX));
            let problem = format!(
                "{} blobs are {}, which take {took} on the fastest uplink; a block comes every {}",
                blobs.others,
                Size(bytes),
                Duration(slot_ns)
            );
            return Err(context.error(&format!("{path}chain.blobs.others"), problem));
        }
    }
    Ok(())
}

pub(super) fn warnings(context: &Context<'_>, CheckedChain { chain, fleets, .. }: CheckedChain<'_>) {
    let Some(blobs) = &chain.blobs else { return };
    let pool = chain.beacon.as_ref().and_then(|beacon| beacon.blob_pool.as_ref());
    let has_others = blobs.others > 0 || pool.is_some_and(|pool| pool.blobs.is_some());
    let has_batches = fleets.iter().any(FleetModel::posts_blobs);
    if !has_others && !has_batches {
        if chain.frontier_sets_gas() {
            if_minor(context, "chain.blobs", "nobody sends blobs, but `chain.frontier` leaves time for them");
        }
        for key in (!chain.frontier_sets_gas())
            .then_some("chain.blobs")
            .into_iter()
            .chain(["chain.data_columns", "chain.blob_pool"])
        {
            if_unreached(
                context,
                key,
                "nobody sends blobs; set `chain.blobs.others`, or add rollups that post them",
            );
        }
    } else if !has_others {
        let why = "only simulated rollups send blobs, and these go straight to the proposers; see `chain.blobs.others`";
        if_unreached(context, "chain.blob_pool", why);
    } else if !has_batches {
        let why = "no rollup posts blobs, so this only bounds `chain.blob_pool.per_transaction`";
        if_minor(context, "chain.blobs.max_per_transaction", why);
    }
}

/// The rules of a schedule, with the first price at its reserve.
pub(super) fn at_reserve(schedule: &str, base_fee_wei: u64) -> Option<BlobPlan> {
    let blobs = BlobPlan::named(schedule)?;
    Some(BlobPlan { initial_excess: blobs.market.reserve_excess(base_fee_wei), ..blobs })
}

pub(crate) fn written(blobs: &BlobPlan, base_fee_wei: u64, with_others: bool) -> Node {
    if !with_others && at_reserve(&blobs.schedule, base_fee_wei).is_some_and(|named| named == *blobs) {
        return text(&blobs.schedule);
    }
    let market = &blobs.market;
    let named = BlobMarket::named(&blobs.schedule).is_some();
    // Values that have no key come from a fork: the latest one that matches.
    let like = |(_, known): &&(&str, BlobMarket)| {
        (known.min_fee_wei, known.reserve_gas) == (market.min_fee_wei, market.reserve_gas)
    };
    let fork = SCHEDULES.iter().rev().find(like).map(|(name, _)| *name);
    let schedule = if named { Some(blobs.schedule.as_str()) } else { fork };
    let columns = match blobs.sampling {
        Sampling::Full => 0,
        Sampling::Columns(columns) => columns,
    };
    GroupBuilder::default()
        .maybe("schedule", schedule.map(text))
        .and(Some(blobs.written()))
        .only_if("target", !named)
        .only_if("max", !named)
        .only_if("update_fraction", !named)
        .only_if("others", with_others || blobs.others > 0)
        .with("columns", whole(columns))
        .node()
}
