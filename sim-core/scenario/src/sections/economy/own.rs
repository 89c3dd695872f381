//! The `economy` of a fleet with a `demand` of its own: how it is resolved and written back.
//!
//! Its users send at any cost, and its rollups have numbers instead of names.

use super::travel::{self, Itinerary};
use super::{ClassPolicySpec, ClassSpec, EconomySpec, TravelSpec, VenueRef, WHOLE_PPM, bridging};
use crate::error::ScenarioError;
use crate::merge;
use crate::resolve::Context;
use crate::sections::bridges;
use crate::sections::markets::{self, Rollups};
use crate::sections::rollups::SectionResolver;
use crate::warnings::if_written;
use sim_model::keys::group::{GroupBuilder, numbers, quantity, text, whole};
use sim_model::keys::units::{Duration, Price, Share, TxRate};
use sim_model::keys::{Settings, thousands};
use sim_model::model::{FleetModel, limits};
use sim_model::net::params::LatencyTable;
use sim_model::rollup::bridge::params::{BridgeKind, BridgePlan, TravellersPlan};
use sim_model::rollup::model::ChoicePlan;
use sim_model::workload::params::{PoolsPlan, TradePlan};
use std::collections::BTreeSet;

/// The maximum number of rollups that users choose among: every RPC node receives a quote for every block of each.
const CHOICES_MAX: u32 = 256;
/// The maximum number of rollups that execute each other's blocks: messages grow quadratically.
const VERIFIED_MAX: usize = 100;
const TRAVELLERS_MAX_MILLI_TPS: u64 = 10_000_000;

/// Adds the economy at `keys` to a fleet that has its demand, rules and proofs.
pub(in crate::sections) fn resolve(
    keys: &SectionResolver<'_>,
    spec: &EconomySpec,
    fleet: &mut FleetModel,
    nodes: u32,
    latency: &LatencyTable,
) -> Result<(), ScenarioError> {
    keys.pools(spec.pools, &mut fleet.demand)?;
    let rollups = Rollups { count: fleet.count, nodes, base_fee_wei: fleet.rules.base_fee_min_wei };
    let market =
        spec.market.as_ref().map(|market| keys.market(market, spec.worth_eth, &mut fleet.demand, rollups));
    fleet.market = market.transpose()?;
    if fleet.worth_milli_eth().is_none() {
        fleet.worth_milli_eth = spec.worth_eth.map(markets::milli_eth);
    }
    fleet.pool_fee_bp = keys.pool_fee(spec.pool_fee, &mut fleet.demand)?;
    fleet.arbitrageur_regions =
        keys.arbitrageur_regions(&spec.arbitrageur_regions, &fleet.demand, latency)?;
    fleet.waiting_wei_per_s = spec.waiting.median.map_or(0, |price| price.0);
    add_bridges(keys, spec, fleet)?;
    add_classes(keys, &spec.classes, fleet)
}

/// The rollup that the key `field` gives.
fn rollup(
    keys: &SectionResolver<'_>,
    field: &str,
    given: &VenueRef,
    count: u32,
) -> Result<u32, ScenarioError> {
    let name = match given {
        VenueRef::Number(number) if *number < u64::from(count) => return Ok(*number as u32),
        VenueRef::Number(number) => thousands(*number),
        VenueRef::Name(name) => format!("`{name}`"),
    };
    let problem = format!("there is no rollup {name}; allowed: 0 to {}", thousands(u64::from(count) - 1));
    Err(keys.context.error(&keys.path(field), problem))
}

fn between(keys: &SectionResolver<'_>, given: &[VenueRef], count: u32) -> Result<Vec<u32>, ScenarioError> {
    let refuse = |problem: String| Err(keys.context.error(&keys.path("between"), problem));
    let mut between = BTreeSet::new();
    for given in given {
        let number = rollup(keys, "between", given, count)?;
        if !between.insert(number) {
            return refuse(format!("rollup {number} is named twice"));
        }
    }
    if between.len() < 2 {
        return refuse(format!("a bridge needs two rollups, and {} is named", between.len()));
    }
    Ok(between.into_iter().collect())
}

fn add_bridges(
    keys: &SectionResolver<'_>,
    spec: &EconomySpec,
    fleet: &mut FleetModel,
) -> Result<(), ScenarioError> {
    let (context, specs) = (keys.context, spec.bridges.as_deref().unwrap_or_default());
    context.at_most(&keys.path("bridges"), specs.len(), limits::BRIDGES_MAX, "bridges")?;
    if !specs.is_empty() && fleet.count < 2 {
        // No error, so that a search over the number of rollups can begin at one.
        let message = "a bridge needs two rollups, and there is one: travellers stay at home";
        context.warn(&keys.path("bridges"), message);
    }
    for (index, spec) in specs.iter().enumerate() {
        let keys = SectionResolver { context, section: &keys.path(&format!("bridges.{index}")) };
        let between =
            spec.keys().between.as_ref().map(|given| between(&keys, given, fleet.count)).transpose()?;
        let bridge = bridging::between_all(spec);
        let (name, kind) = (bridge.name_at(index), bridge.effective_kind());
        bridges::check_fee(&keys, &kind)?;
        if kind == BridgeKind::VerifiedInterop {
            let connected = between.as_ref().map_or(fleet.count as usize, Vec::len);
            context.at_most(
                &keys.path("verify"),
                connected,
                VERIFIED_MAX,
                "rollups that verify each other",
            )?;
        }
        if let Some(problem) = bridges::obstacle(&kind, Some(fleet)) {
            return Err(context.error(keys.section, problem));
        }
        if fleet.bridges.iter().any(|other| other.name == name) {
            return Err(bridging::same_name(&keys, &name));
        }
        fleet.bridges.push(BridgePlan { name, between, kind });
    }
    Ok(())
}

fn add_classes(
    keys: &SectionResolver<'_>,
    specs: &[ClassSpec],
    fleet: &mut FleetModel,
) -> Result<(), ScenarioError> {
    let (context, path) = (keys.context, keys.path("classes"));
    let (mut plain_milli_tps, mut choosers) = (fleet.demand.rate_milli_tps, None);
    for (index, spec) in specs.iter().enumerate() {
        let keys = SectionResolver { context, section: &format!("{path}.{index}") };
        match &spec.policy {
            Some(ClassPolicySpec::Travel(travel)) => {
                let travellers = travellers(&keys, spec, travel, fleet)?;
                if spec.share.is_some() {
                    let problem = "the shares of the travellers add up to more than 1";
                    plain_milli_tps = plain_milli_tps
                        .checked_sub(travellers.rate_milli_tps)
                        .ok_or_else(|| context.error(&keys.path("share"), problem))?;
                }
                fleet.travellers.push(travellers);
            }
            Some(ClassPolicySpec::Choice { scale }) if choosers.is_none() => {
                keys.refuse_written(
                    &["name", "rate", "home"],
                    "users who choose are a `share` of the fleet's `demand`",
                )?;
                let share_ppm = spec.share.map_or(WHOLE_PPM, |share| share.0);
                choosers = Some((keys.section.to_owned(), ChoicePlan { share_ppm, scale_wei: scale.0 }));
            }
            _ => {
                let problem =
                    "the classes of a fleet have the policy `Travel`, and one of them may have `Choice`";
                return Err(context.error(&keys.path("policy"), problem));
            }
        }
    }
    fleet.demand.rate_milli_tps = plain_milli_tps;
    context.at_most(&path, fleet.travellers.len(), limits::TRAVELLERS_MAX, "kinds of travellers")?;
    if !fleet.travellers.is_empty() && u64::from(fleet.count) > limits::WATCHED_ROLLUPS_MAX {
        let problem = format!(
            "travellers are shown every rollup: {} are more than {}, which fit into memory",
            thousands(fleet.count.into()),
            thousands(limits::WATCHED_ROLLUPS_MAX)
        );
        return Err(context.error(&path, problem));
    }
    if fleet.travellers.iter().any(|travellers| travellers.policy.trades()) {
        if !markets::has_swaps(&fleet.demand) {
            let error = context.error(&path, "travellers trade, and the mix has no `swap`");
            return Err(error.help("add it to `demand.mix`"));
        }
        if fleet.demand.instances < 2 {
            return Err(context.error(&keys.instances_path(), markets::ONE_TOKEN));
        }
        fleet.demand.trade = Some(fleet.demand.trade.unwrap_or_else(TradePlan::usual));
    }
    let Some((path, choice)) = choosers else { return Ok(()) };
    if let Some(problem) = obstacle_to_choice(fleet) {
        return Err(context.error(&path, problem));
    }
    fleet.choice = (fleet.count > 1).then_some(choice);
    // No error, so that a search over the number of rollups can begin at one.
    if fleet.choice.is_none() {
        let why = "users choose among the rollups of their own fleet, and it has one; raise `count`, or see the scenario's `economy`";
        if_written(context, &path, why);
    }
    Ok(())
}

fn travellers(
    keys: &SectionResolver<'_>,
    class: &ClassSpec,
    travel: &TravelSpec,
    fleet: &FleetModel,
) -> Result<TravellersPlan, ScenarioError> {
    let (context, count) = (keys.context, fleet.count);
    let [home, target] = [("home", &class.home), ("policy.target", &travel.target)]
        .map(|(field, given)| given.as_ref().map(|given| rollup(keys, field, given, count)).transpose());
    let itinerary = Itinerary { count, bridges: &fleet.bridges, home: home?, target: target? };
    let policy = SectionResolver { context, section: &keys.path("policy") };
    let travellers = travel::travellers(&policy, travel, &itinerary)?;
    let name = class.name.clone().unwrap_or_else(|| travellers.name.clone());
    if fleet.travellers.iter().any(|other| other.name == name) {
        let problem = format!("two kinds of travellers are called `{name}`");
        return Err(context.error(keys.section, problem).help("add `name: \"...\"`"));
    }
    let (field, rate) = match (class.share, class.rate) {
        (Some(_), Some(_)) => {
            let error = context.error(&keys.path("share"), "`rate` and `share` both say how many start");
            return Err(error.help("leave one of them out"));
        }
        (Some(Share(ppm)), None) => ("share", fleet.demand.rate_milli_tps * ppm / WHOLE_PPM),
        (None, rate) => ("rate", rate.map_or(1_000, |rate| rate.0)),
    };
    let rate_milli_tps = context.between(&keys.path(field), rate, (0, TRAVELLERS_MAX_MILLI_TPS), TxRate)?;
    Ok(TravellersPlan { name, rate_milli_tps, ..travellers })
}

fn obstacle_to_choice(fleet: &FleetModel) -> Option<String> {
    let has_slippage = markets::has_swaps(&fleet.demand) && fleet.liquidity.is_some();
    let has_moving_depth =
        fleet.demand.trade.is_some_and(|trade| !trade.pools.is_constant() || trade.providers > 0);
    if fleet.count > CHOICES_MAX {
        Some(format!("users choose among at most {CHOICES_MAX} rollups, and there are {}", fleet.count))
    } else if has_slippage && fleet.worth_milli_eth().is_none() {
        Some("users cannot weigh slippage against fees without the fleet's `economy.worth_eth`".to_owned())
    } else if has_slippage && has_moving_depth {
        Some("users can only predict slippage in `Constant` pools whose providers stay".to_owned())
    } else {
        None
    }
}

/// The position among a fleet's classes of its travellers with this number.
pub(crate) fn class_of_travellers(context: &Context<'_>, fleet: usize, number: usize) -> usize {
    let chooses = |class: usize| {
        let policy = context.tree.find(&format!("rollups.{fleet}.economy.classes.{class}.policy"));
        policy.and_then(|policy| merge::choice(policy, "policy")).is_some_and(|(name, _)| name == "Choice")
    };
    number + usize::from((0..=number).any(chooses))
}

pub(in crate::sections) fn written(fleet: &FleetModel, latency: &LatencyTable) -> GroupBuilder {
    let (trade, is_venue) = (fleet.demand.trade, fleet.venue.is_some());
    let pools = ((!is_venue || trade.is_some()) && fleet.demand.instances > 1)
        .then(|| markets::written_pools(trade.map_or(PoolsPlan::Constant, |trade| trade.pools)));
    let group = GroupBuilder::default().maybe("pools", pools);
    if is_venue {
        return group;
    }
    let bridge = |bridge: &BridgePlan| {
        let keys = GroupBuilder::default().with("name", text(&bridge.name));
        bridges::written(keys.maybe("between", bridge.between.as_ref().map(numbers)), &bridge.kind)
    };
    let travellers = fleet.travellers.iter().map(|travellers| {
        let names = fleet.bridges.iter().map(|bridge| bridge.name.clone());
        let policy = travel::written(travellers, names, travellers.target.map(whole))
            .maybe("until", travellers.until_ns.map(|ns| quantity(Duration(ns))))
            .with("accounts", whole(travellers.accounts));
        GroupBuilder::default()
            .with("name", text(&travellers.name))
            .with("rate", quantity(TxRate(travellers.rate_milli_tps)))
            .maybe("home", travellers.home.map(whole))
            .with("policy", policy.choice("Travel"))
            .node()
    });
    let choosers = fleet.choice.map(|ChoicePlan { share_ppm, scale_wei }| {
        let policy = GroupBuilder::default().with("scale", quantity(Price(scale_wei))).choice("Choice");
        GroupBuilder::default().with("share", quantity(Share(share_ppm))).with("policy", policy).node()
    });
    let waiting = (fleet.waiting_wei_per_s > 0).then(|| quantity(Price(fleet.waiting_wei_per_s)));
    markets::with_trading(group, fleet, latency)
        .nested("market", markets::written(fleet))
        .nested("waiting", GroupBuilder::default().maybe("median", waiting))
        .listed("bridges", fleet.bridges.iter().map(bridge).collect())
        .listed("classes", travellers.chain(choosers).collect())
}
