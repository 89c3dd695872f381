//! `chain.blobs`: the keys, and how they are resolved, written back, described and warned about.

use crate::chain::blob::COLUMNS;
use crate::chain::fee_market::blob::{BlobMarket, SCHEDULES};
use crate::scenario::error::ScenarioError;
use crate::scenario::limits;
use crate::scenario::model::{ChainModel, FleetModel, NetworkModel, NodesModel};
use crate::scenario::plan::{BlobPlan, HardwareClass, Sampling};
use crate::scenario::resolve::{Context, thousands};
use crate::scenario::tree::Node;
use crate::scenario::units::{Duration, Real, Size};
use crate::scenario::warnings::{Subject, if_minor, if_unreached};
use crate::scenario::written::group::{Group, real, text, whole};
use schemars::JsonSchema;
use serde::de::MapAccess;
use serde::{Deserialize, Serialize, de};

/// Blob rules of a chain.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum BlobsSpec {
    /// The rules of a fork: "cancun", "prague", "osaka", "bpo1", "bpo2".
    Named(String),
    /// Blob parameters given inline.
    Given(BlobRulesSpec),
}

/// Blob parameters given inline.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BlobRulesSpec {
    /// Fork that supplies the omitted parameters. Default: "bpo2".
    pub schedule: Option<String>,
    /// Target number of blobs per block, at which the blob base fee is stable. Allowed: 1 to `max`.
    pub target: Option<u64>,
    /// Maximum number of blobs per block. Allowed: 1 to 4096.
    pub max: Option<u64>,
    /// Excess blob gas that multiplies the price by e. Allowed: 1 to 10^12.
    pub update_fraction: Option<u64>,
    /// Maximum number of blobs per transaction. Allowed: 1 to `max`.
    pub max_per_transaction: Option<u64>,
    /// Excess blob gas at the start, which sets the first price. Allowed: 0 to 60 times the update fraction. Default: that of
    /// the reserve price of EIP-7918, a sixteenth of `chain.base_fee`; 0 before "osaka".
    pub excess: Option<u64>,
    /// Blobs added to every block by parties that are not simulated, regardless of the fee; with `chain.blob_pool`, in place of its
    /// distribution. Allowed: 0 to `max`.
    /// Default: 0.
    pub others: Option<u64>,
    /// Number of the 128 columns that a node downloads and forwards (PeerDAS, EIP-7594); 0 means whole blobs. Allowed: 0 to 128.
    pub columns: Option<u64>,
    /// Share of nodes that custody all columns, selected by highest stake, then by fastest uplink. Allowed: 0 to 1.
    /// Default: 0.25, or 0 where `columns` is given.
    pub supernodes: Option<Real>,
    /// Share of blocks whose blobs are already in every node's mempool, so that all nodes help to publish them. Allowed: 0
    /// to 1. Default: 1; blocks of builders with private transactions make it 0.75 on mainnet.
    pub pooled: Option<Real>,
    /// Number of subnets simulated for the 128 columns, a power of two: with 16, eight columns form one message. 128 is
    /// exact but slower, and matters for private blobs on slow links. Default: 16, or what `columns` needs.
    pub subnets: Option<u64>,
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
pub(in crate::scenario) const SCHEDULE: &str = "bpo2";

pub(in crate::scenario) fn resolve(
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
        Some(BlobsSpec::Given(rules)) => {
            ("chain.blobs.schedule", rules.schedule.as_deref().unwrap_or(SCHEDULE), rules)
        }
    };
    let Some(mut blobs) = BlobPlan::named(name) else {
        let problem = format!("there is no blob schedule `{name}`");
        return Err(context.error(path, problem).allowed(name, SCHEDULES.map(|(known, _)| known)));
    };
    let between = |field: &str, value: Option<u64>, default: u64, bounds: (u64, u64)| {
        context.between(&format!("chain.blobs.{field}"), value.unwrap_or(default), bounds, thousands)
    };
    let market = &mut blobs.market;
    market.max_blobs = between("max", rules.max, market.max_blobs, (1, limits::BLOBS_MAX))?;
    let target = rules.target.unwrap_or(market.target_blobs);
    if target > market.max_blobs {
        let most = market.max_blobs;
        let problem = format!("the blob target of {target} exceeds the maximum per block, {most}");
        let path = if rules.target.is_some() { "chain.blobs.target" } else { "chain.blobs.max" };
        return Err(context.error(path, problem));
    }
    market.target_blobs = between("target", rules.target, target, (1, market.max_blobs))?;
    let per_tx = market.max_blobs_per_tx.min(market.max_blobs);
    let per_tx = between("max_per_transaction", rules.max_per_transaction, per_tx, (1, market.max_blobs))?;
    market.max_blobs_per_tx = per_tx;
    let fraction = (1, 1_000_000_000_000);
    market.update_fraction =
        between("update_fraction", rules.update_fraction, market.update_fraction, fraction)?;
    // e^60 wei per byte exceeds the supply of ether.
    blobs.initial_excess = between(
        "excess",
        rules.excess,
        market.reserve_excess(base_fee_wei),
        (0, market.update_fraction * 60),
    )?;
    if let Some(columns) = rules.columns {
        let columns = context.count_u32("chain.blobs.columns", Some(columns), 0, COLUMNS)?;
        blobs.sampling = if columns == 0 { Sampling::Full } else { Sampling::Columns(columns) };
        blobs.custody.supernodes_ppm = 0;
    }
    let share = |field: &str, value: Option<Real>, default: u64| {
        let path = format!("chain.blobs.{field}");
        context.between(&path, value.map_or(default, |v| v.0), (0, 1_000_000), Real)
    };
    let custody = &mut blobs.custody;
    custody.supernodes_ppm = share("supernodes", rules.supernodes, custody.supernodes_ppm)?;
    custody.pooled_ppm = share("pooled", rules.pooled, custody.pooled_ppm)?;
    if let Sampling::Columns(columns) = blobs.sampling {
        // A subnet carries whole columns, as many as divide what a node keeps.
        let least = COLUMNS as u32 >> columns.trailing_zeros().min(7);
        let subnets = rules.subnets.unwrap_or(least.max(custody.subnets).into());
        custody.subnets = context.count_u32("chain.blobs.subnets", Some(subnets), least.into(), COLUMNS)?;
        if !custody.subnets.is_power_of_two() {
            let problem = format!("{subnets} subnets cannot carry equal shares of {COLUMNS} columns");
            return Err(context.error("chain.blobs.subnets", problem).help("use 16, 32, 64 or 128"));
        }
    }
    // A frontier checks this against the maximum that it sets.
    let most = if has_frontier { limits::BLOBS_MAX } else { blobs.market.max_blobs };
    blobs.others = between("others", rules.others, 0, (0, most))? as u32;
    let is_custom = rules.target.or(rules.max).or(rules.update_fraction).is_some();
    blobs.schedule = if is_custom { "given".to_owned() } else { name.to_owned() };
    Ok(Some(blobs))
}

/// Checks that the proposer can upload the blobs of every block at least once before the next block.
pub(in crate::scenario) fn check(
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

pub(super) fn warnings(context: &Context<'_>, Subject { chain, fleets, .. }: Subject<'_>) {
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

pub(in crate::scenario) fn written(blobs: &BlobPlan, base_fee_wei: u64, with_others: bool) -> Node {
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
    let if_custom = |value: u64| (!named).then(|| whole(value));
    let columns = match blobs.sampling {
        Sampling::Full => 0,
        Sampling::Columns(columns) => columns,
    };
    Group::default()
        .maybe("schedule", schedule.map(text))
        .maybe("target", if_custom(market.target_blobs))
        .maybe("max", if_custom(market.max_blobs))
        .maybe("update_fraction", if_custom(market.update_fraction))
        .with("max_per_transaction", whole(market.max_blobs_per_tx))
        .with("excess", whole(blobs.initial_excess))
        .with("columns", whole(columns))
        .maybe("others", (with_others || blobs.others > 0).then(|| whole(blobs.others)))
        .with("supernodes", real(blobs.custody.supernodes_ppm))
        .with("pooled", real(blobs.custody.pooled_ppm))
        .with("subnets", whole(blobs.custody.subnets))
        .node()
}
