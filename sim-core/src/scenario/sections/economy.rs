//! `economy`, and the `venue` of a fleet: the keys, and how they are resolved, written back, described and warned about.

use super::fees::FeeMarketSpec;
use super::markets::MarketSpec;
use super::rollups::{CostsSpec, FleetSpec, RollupsSpec, Section};
use super::workload::{self, KINDS, TradeSpec, UsersSpec};
use super::{application, markets};
use crate::scenario::describe::kind_name;
use crate::scenario::error::ScenarioError;
use crate::scenario::limits::{PRICE_MAX_WEI, SCALE_PPM};
use crate::scenario::model::{
    EconomyModel, EquilibriumModel, FleetModel, LogNormalWei, Model, NodesModel, VenueBridge, VenueModel,
};
use crate::scenario::plan::{MarketPlan, TxKind, UsersPlan};
use crate::scenario::resolve::Context;
use crate::scenario::tree::Node;
use crate::scenario::units::{Duration, Factor, Price, Real, Share, TxRate};
use crate::scenario::warnings::{if_minor, if_written};
use crate::scenario::written::group::{Group, choice, flag, list, names, quantity, real, text, whole};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The most venues: every gateway gets the quotes of each.
const VENUES_MAX: usize = 64;
const BRIDGES_MAX: usize = 16;
const WHOLE_PPM: u64 = 1_000_000;
/// Shares may miss 100 % by this much, as rounded figures do, parts per million.
const ROUNDING_PPM: u64 = 2_000;
const GWEI: u64 = 1_000_000_000;
const SECOND_NS: u64 = 1_000_000_000;

/// Users, liquidity and bridges that several rollups share. Every rollup of a fleet without a `demand` is a venue of it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct EconomySpec {
    /// The actions that users consider, with the fields of `Users`; those that are worth their cost become transactions. Default: 100
    /// tx/s from 2000 accounts over 4 instances, the mix `{ "rollup": 9, "swap": 1 }`, swaps of `trade: (median: 0.000001, p90: 5)`, and a
    /// `max_fee` of 10,000 gwei.
    pub demand: Option<UsersSpec>,
    /// What an action is worth to its user. Default: `(median: "100000 gwei", p90: 10)`.
    pub value: AmountSpec,
    /// What a second of waiting costs a user. Default: `(median: "500 gwei", p90: 5)`.
    pub waiting: AmountSpec,
    /// What a swap is worth in addition, beyond the pool's fee, as a share of its size. Default: 0.005.
    pub swap_value: Option<Share>,
    /// How sharply users choose where to keep their funds in an equilibrium: a venue's share is proportional to its cost to the power of
    /// minus this. Allowed: 0.1 to 50. Default: 5.
    pub substitution: Option<Real>,
    /// Time between the quotes of a venue. Allowed: 10 ms to 1 min. Default: "500 ms".
    pub quotes: Option<Duration>,
    /// Kinds of the mix that exist on one venue only, each with its fleet, as in `{ "mint": "base" }`. It is the fleet's first rollup.
    /// Default: none.
    pub located: Option<BTreeMap<String, String>>,
    /// Intent bridges between venues; at most 16. Default: `[()]`, one between all.
    pub bridges: Option<Vec<VenueBridgeSpec>>,
    /// The pools, reference prices and arbitrageurs of all venues. They need swaps in the mix.
    pub market: EconomyMarketSpec,
    /// `Solve()` starts the run in the steady state of fees, queues, funds and liquidity. With `Off`, it starts with idle venues and the
    /// shares of `venue`, which then stay. Default: Off.
    pub equilibrium: Option<EquilibriumSpec>,
    /// Whether venues that do not cover their `fixed_cost` close in an equilibrium. Their funds go to the others in equal parts.
    /// Default: as `equilibrium.funds`.
    pub closing: Option<bool>,
}

/// A log-normal amount of ether.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AmountSpec {
    /// The median. Allowed: 0 to 1 eth; above 0 for `value`.
    pub median: Option<Price>,
    /// The ratio of the p90 to the median. Allowed: 1 to 100; from 1.5 for `value`.
    pub p90: Option<Factor>,
}

/// A bridge whose relayer pays out on the destination once the user's deposit is confirmed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct VenueBridgeSpec {
    /// The fleets that it connects, by name. Default: all.
    pub between: Option<Vec<String>>,
    /// Its fee as a share of a swap's size. Default: 0.0006.
    pub fee: Option<Share>,
    /// Its fee per crossing, with the user's effort. Allowed: 0 to 1 eth. Default: "10000 gwei".
    pub flat: Option<Price>,
    /// How long the relayer waits after the deposit's confirmation. Allowed: 0 to 1 h. Default: "1 s".
    pub delay: Option<Duration>,
}

/// The market that all venues share.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct EconomyMarketSpec {
    /// Value in ether of one token's reserve in a pool that holds all liquidity. Allowed: 0.001 to 100,000,000. Default: 100000.
    pub worth_eth: Option<Real>,
    /// Daily standard deviation of a token's log price. Allowed: 0 to 10. Default: 0.05.
    pub volatility: Option<Real>,
    /// Time between reference price updates. Allowed: 100 ms to 1 h. Default: "1 s".
    pub step: Option<Duration>,
    /// Number of arbitrageurs. Each watches all venues from its own node. Allowed: 0 to 100, at most `nodes.count`. Default: 2.
    pub arbitrageurs: Option<u64>,
    /// What they hold of each token together, as a share of that reserve. It is divided equally among them and the venues. Default: 0.05.
    pub inventory: Option<Share>,
}

/// Whether the slow variables are solved for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub enum EquilibriumSpec {
    /// They are not.
    Off,
    /// They are, by short runs before the run itself. A run whose iteration does not converge fails.
    Solve {
        /// Users move their funds, and venues that lose money close unless `closing` is false. Default: true.
        #[serde(default)]
        funds: Option<bool>,
        /// Liquidity moves until its returns are equal. Default: true.
        #[serde(default)]
        liquidity: Option<bool>,
        /// Also tries an even and a concentrated start, and reports a second equilibrium. Default: true.
        #[serde(default)]
        two_starts: Option<bool>,
        /// The largest residual that is accepted. Allowed: 0.001 to 0.1. Default: 0.02.
        #[serde(default)]
        tolerance: Option<Real>,
        /// The most runs from one start. Allowed: 1 to 100. Default: 8.
        #[serde(default)]
        iterations: Option<u64>,
        /// The slots of each run, of which the first is not measured. On an L1 without `Slots`, each stands for at least 12 s.
        /// Allowed: 2 to 1000. Default: 3.
        #[serde(default)]
        blocks: Option<u64>,
    },
}

/// A fleet's place in the economy. The fleet's `shares` divide users and liquidity among its rollups.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct VenueSpec {
    /// The share of all users whose funds are on the fleet at first. Default: what the others leave, equally for each rollup.
    pub users: Option<Share>,
    /// Its initial share of all liquidity. Default: as for `users` if some fleet sets this, else equal to `users`.
    pub liquidity: Option<Share>,
    /// What each rollup costs per day apart from posting. In an equilibrium, it closes if its fees do not cover its costs. Allowed: 0
    /// to 10 eth. Default: 0, with which it never closes.
    pub fixed_cost: Option<Price>,
}

/// Refuses the keys of a fleet that contradict whether it is a venue.
pub(super) fn check_keys(
    section: &Section<'_>,
    spec: &FleetSpec,
    is_venue: bool,
) -> Result<(), ScenarioError> {
    let refuse = |field: &str, problem: String| Err(section.context.error(&section.path(field), problem));
    if !is_venue && spec.venue != VenueSpec::default() {
        return match spec.demand {
            Some(_) => refuse(
                "demand",
                "a venue has the users of the economy; set `economy.demand` and `venue.users`".to_owned(),
            ),
            None => refuse(
                "venue",
                "the scenario has no economy; add one, as in `economy: (demand: (rate: \"100 tx/s\"))`"
                    .to_owned(),
            ),
        };
    }
    let keys = [
        ("choice", spec.choice.is_some(), "its users choose anyway"),
        ("liquidity", spec.liquidity.is_some(), "see `venue.liquidity`"),
        ("market", spec.market.is_some(), "see `economy.market`"),
        ("pools", spec.pools.is_some(), "its pools are constant-product ones"),
        ("bridges", spec.bridges.is_some(), "see `economy.bridges`"),
        ("travellers", spec.travellers.is_some(), "its users bridge by themselves"),
        ("costs", spec.costs != CostsSpec::default(), "see `economy.waiting` and `economy.market.worth_eth`"),
        (
            "fees",
            matches!(spec.fees, Some(FeeMarketSpec::Local(_))),
            "its quotes have one price of gas, so `Local` is not possible",
        ),
    ];
    match keys.into_iter().find(|(_, is_set, _)| is_venue && *is_set) {
        Some((field, _, why)) => {
            refuse(field, format!("a fleet without `demand` is a venue of the economy: {why}"))
        }
        None => Ok(()),
    }
}

/// Resolves the economy, and makes venues of the fleets without a demand.
pub(in crate::scenario) fn resolve(
    context: &Context<'_>,
    spec: Option<&EconomySpec>,
    (specs, fleets): (&[RollupsSpec], &mut [FleetModel]),
    nodes: &NodesModel,
) -> Result<Option<EconomyModel>, ScenarioError> {
    let Some(spec) = spec else { return Ok(None) };
    let own = |(at, RollupsSpec::Fleet(own)): (usize, &RollupsSpec)| {
        own.demand.is_none().then_some((at, own.venue))
    };
    let venues: Vec<(usize, VenueSpec)> = specs.iter().enumerate().filter_map(own).collect();
    if venues.is_empty() {
        let error = context.error("economy", "the economy has no venue");
        return Err(error.help("add a fleet without `demand`, as in `rollups: [Fleet(count: 3)]`"));
    }
    if let Some((at, _)) = venues.iter().find(|(at, _)| fleets[*at].is_based()) {
        let error = context.error(
            &format!("rollups.{at}"),
            "a based rollup cannot be a venue: it has no sequencer that could quote",
        );
        return Err(error.help("give it a `demand` of its own"));
    }
    if let Some((at, _)) = venues.iter().find(|(at, _)| fleets[*at].fork != fleets[venues[0].0].fork) {
        let problem = "all venues need the same fork, because users expect the same gas of an action on each";
        return Err(context.error(&format!("rollups.{at}.fork"), problem));
    }
    let counts: Vec<u64> = venues.iter().map(|(at, _)| fleets[*at].count.into()).collect();
    let all = counts.iter().sum::<u64>();
    context.at_most("rollups", all as usize, VENUES_MAX, "venues")?;
    let keys = Section { context, section: "economy" };
    let (demand, market) = demand(&keys, spec, (all as u32, nodes.count))?;
    let users = shares(context, "users", &venues, &counts, |own| own.users)?;
    let is_given = venues.iter().any(|(_, own)| own.liquidity.is_some());
    let liquidity = if is_given {
        shares(context, "liquidity", &venues, &counts, |own| own.liquidity)?
    } else {
        users.clone()
    };
    for (turn, (at, own)) in venues.iter().enumerate() {
        let (fleet, path) = (&mut fleets[*at], format!("rollups.{at}.venue.fixed_cost"));
        let fixed =
            context.between(&path, own.fixed_cost.map_or(0, |own| own.0), (0, 10 * PRICE_MAX_WEI), Price)?;
        fleet.venue = Some(VenueModel {
            users_ppm: users[turn],
            liquidity_ppm: liquidity[turn],
            fixed_wei_per_day: fixed,
        });
        fleet.demand = UsersPlan {
            rate_milli_tps: (demand.rate_milli_tps * users[turn] / WHOLE_PPM).max(1),
            ..demand.clone()
        };
        fleet.market.clone_from(&market);
        if let Some(own) = spec.demand.as_ref().and_then(|demand| demand.application.as_ref()) {
            let blocks = (fleet.rules.gas_limit, fleet.site());
            fleet.options.application =
                Some(application::resolve(context, ("economy.demand", own), &demand, blocks)?);
        }
    }
    let substitution = spec.substitution.map_or(5_000_000, |own| own.0);
    let economy = EconomyModel {
        rate_milli_tps: demand.rate_milli_tps,
        value: amount(&keys, "value", spec.value, (100_000 * GWEI, 10), (1, 1_500_000))?,
        waiting: amount(&keys, "waiting", spec.waiting, (500 * GWEI, 5), (0, WHOLE_PPM))?,
        swap_value_ppm: share(&keys, "swap_value", spec.swap_value, 5_000)?,
        substitution_ppm: context.between(
            "economy.substitution",
            substitution,
            (100_000, 50_000_000),
            Real,
        )?,
        quote_ns: keys.duration(
            "quotes",
            spec.quotes.map_or(SECOND_NS / 2, |own| own.0),
            (SECOND_NS / 100, 60 * SECOND_NS),
        )?,
        located: located(context, spec, &demand, fleets)?,
        bridges: bridges(&keys, spec, fleets)?,
        inventory_ppm: share(&keys, "market.inventory", spec.market.inventory, 50_000)?,
        equilibrium: equilibrium(&keys, spec.equilibrium, spec.closing)?,
        start: None,
    };
    let moves =
        economy.equilibrium.is_some_and(|own| own.moves_funds || own.moves_liquidity && market.is_some());
    match apart(&economy, fleets).filter(|_| moves) {
        Some(why) => {
            let error = context
                .error("economy.bridges", format!("{why}, so funds and liquidity cannot move between them"));
            Err(error
                .help("add a bridge, or set `economy.equilibrium: Solve(funds: false, liquidity: false)`"))
        }
        None => Ok(Some(economy)),
    }
}

fn share(
    keys: &Section<'_>,
    field: &str,
    value: Option<Share>,
    default_ppm: u64,
) -> Result<u64, ScenarioError> {
    keys.context.between(&keys.path(field), value.map_or(default_ppm, |own| own.0), (0, WHOLE_PPM), Share)
}

fn amount(
    keys: &Section<'_>,
    field: &str,
    spec: AmountSpec,
    (median_wei, p90): (u64, u64),
    (least_wei, least_p90_ppm): (u64, u64),
) -> Result<LogNormalWei, ScenarioError> {
    let path = |name: &str| keys.path(&format!("{field}.{name}"));
    let (median_wei, p90_ppm) =
        (spec.median.map_or(median_wei, |own| own.0), spec.p90.map_or(p90 * WHOLE_PPM, |own| own.0));
    Ok(LogNormalWei {
        median_wei: keys.context.between(&path("median"), median_wei, (least_wei, PRICE_MAX_WEI), Price)?,
        p90_ppm: keys.context.between(&path("p90"), p90_ppm, (least_p90_ppm, SCALE_PPM.1 / 10), Factor)?,
    })
}

/// The demand of all venues together, and their market.
fn demand(
    keys: &Section<'_>,
    spec: &EconomySpec,
    counts: (u32, u32),
) -> Result<(UsersPlan, Option<MarketPlan>), ScenarioError> {
    let mut own = spec.demand.clone().unwrap_or_default();
    if own.application.is_none() {
        own.mix.get_or_insert_with(|| BTreeMap::from([("rollup".to_owned(), 9), ("swap".to_owned(), 1)]));
    }
    let swaps = own.mix.as_ref().and_then(|mix| mix.get("swap")).is_some_and(|weight| *weight > 0);
    if swaps {
        let trade = own.trade.unwrap_or_default();
        own.trade = Some(TradeSpec {
            median: trade.median.or(Some(Real(1))),
            p90: trade.p90.or(Some(Factor(5_000_000))),
        });
    }
    own.rate.get_or_insert(TxRate(100_000));
    own.accounts.get_or_insert(2_000);
    own.instances.get_or_insert(4);
    // Users have decided by the quote, so their maximum fee is not meant to bind.
    own.max_fee.get_or_insert(Price(10_000 * GWEI));
    own.max_fee_p90.get_or_insert(Factor(WHOLE_PPM));
    let mut demand = workload::users(keys.context, "economy.demand", &own)?;
    if !swaps {
        return Ok((demand, None));
    }
    if demand.instances == 1 {
        return Err(keys.context.error(
            "economy.demand.instances",
            "a market needs two tokens, and there is one instance of each contract",
        ));
    }
    let EconomyMarketSpec { worth_eth, volatility, step, arbitrageurs, .. } = spec.market;
    let (worth_eth, arbitrageurs) =
        (worth_eth.or(Some(Real(100_000 * WHOLE_PPM))), arbitrageurs.or(Some(2.min(counts.1.into()))));
    let market = Some(MarketSpec { worth_eth, volatility, step, arbitrageurs, ..MarketSpec::default() });
    let market = keys.market(&FleetSpec { market, ..FleetSpec::default() }, &mut demand, counts)?;
    Ok((demand, market))
}

/// The shares of the fleets, parts per million. Those without one divide the rest by their numbers of rollups.
fn shares(
    context: &Context<'_>,
    field: &str,
    venues: &[(usize, VenueSpec)],
    counts: &[u64],
    get: fn(&VenueSpec) -> Option<Share>,
) -> Result<Vec<u64>, ScenarioError> {
    let given: u64 =
        venues.iter().filter_map(|(_, own)| get(own)).fold(0, |sum, share| sum.saturating_add(share.0));
    let open: u64 =
        venues.iter().zip(counts).filter(|((_, own), _)| get(own).is_none()).map(|(_, count)| count).sum();
    if given > WHOLE_PPM + ROUNDING_PPM || open == 0 && given < WHOLE_PPM - ROUNDING_PPM {
        let last = venues.iter().rfind(|(_, own)| get(own).is_some()).map_or(0, |(at, _)| *at);
        let problem = format!("the venues' shares of the {field} add up to {}, not to 100 %", Share(given));
        let error = context.error(&format!("rollups.{last}.venue.{field}"), problem);
        return Err(error.help("correct them, or leave one out so that it gets the rest"));
    }
    let rest = WHOLE_PPM.saturating_sub(given);
    Ok(venues
        .iter()
        .zip(counts)
        .map(|((_, own), count)| get(own).map_or_else(|| rest * count / open, |share| share.0))
        .collect())
}

/// The position of the fleet with this name, which must be a venue.
fn venue_named(
    context: &Context<'_>,
    path: &str,
    name: &str,
    fleets: &[FleetModel],
) -> Result<u32, ScenarioError> {
    let venues = || (0..).zip(fleets).filter(|(_, fleet)| fleet.venue.is_some());
    venues().find(|(_, fleet)| fleet.name == name).map(|(at, _)| at).ok_or_else(|| {
        let error = context.error(path, format!("no fleet of the economy is called `{name}`"));
        error.allowed(name, venues().map(|(_, fleet)| fleet.name.as_str()))
    })
}

fn located(
    context: &Context<'_>,
    spec: &EconomySpec,
    demand: &UsersPlan,
    fleets: &[FleetModel],
) -> Result<Vec<(TxKind, u32)>, ScenarioError> {
    let in_mix = || KINDS.iter().filter(|(_, kind)| demand.mix.iter().any(|(own, _)| own == kind));
    let place = |(name, fleet): (&String, &String)| {
        let path = format!("economy.located.{name}");
        let absent = || {
            context.error(&path, format!("the mix has no `{name}`")).allowed(name, in_mix().map(|own| own.0))
        };
        let (_, kind) = in_mix().find(|own| own.0 == name).ok_or_else(absent)?;
        Ok((*kind, venue_named(context, &path, fleet, fleets)?))
    };
    spec.located.iter().flatten().map(place).collect()
}

fn bridges(
    keys: &Section<'_>,
    spec: &EconomySpec,
    fleets: &[FleetModel],
) -> Result<Vec<VenueBridge>, ScenarioError> {
    let (context, default) = (keys.context, [VenueBridgeSpec::default()]);
    let specs = spec.bridges.as_deref().unwrap_or(&default);
    context.at_most("economy.bridges", specs.len(), BRIDGES_MAX, "bridges")?;
    let bridge = |(index, own): (usize, &VenueBridgeSpec)| {
        let field = |name: &str| format!("bridges.{index}.{name}");
        let named = |name: &String| venue_named(context, &keys.path(&field("between")), name, fleets);
        let flat_wei = own.flat.map_or(10_000 * GWEI, |own| own.0);
        Ok(VenueBridge {
            between: own.between.as_ref().map(|names| names.iter().map(named).collect()).transpose()?,
            fee_ppm: share(keys, &field("fee"), own.fee, 600)?,
            flat_wei: context.between(&keys.path(&field("flat")), flat_wei, (0, PRICE_MAX_WEI), Price)?,
            delay_ns: keys.duration(
                &field("delay"),
                own.delay.map_or(SECOND_NS, |own| own.0),
                (0, 3_600 * SECOND_NS),
            )?,
        })
    };
    specs.iter().enumerate().map(bridge).collect()
}

fn equilibrium(
    keys: &Section<'_>,
    spec: Option<EquilibriumSpec>,
    closing: Option<bool>,
) -> Result<Option<EquilibriumModel>, ScenarioError> {
    let Some(EquilibriumSpec::Solve { funds, liquidity, two_starts, tolerance, iterations, blocks }) = spec
    else {
        return Ok(None);
    };
    let tolerance = tolerance.map_or(20_000, |own| own.0);
    Ok(Some(EquilibriumModel {
        moves_funds: funds.unwrap_or(true),
        closing: closing.filter(|closes| *closes != funds.unwrap_or(true)),
        moves_liquidity: liquidity.unwrap_or(true),
        has_two_starts: two_starts.unwrap_or(true),
        tolerance_ppm: keys.context.between(
            "economy.equilibrium.tolerance",
            tolerance,
            (1_000, 100_000),
            Real,
        )?,
        iterations: keys.count("equilibrium.iterations", iterations.unwrap_or(8), 1, 100)?,
        blocks: keys.count("equilibrium.blocks", blocks.unwrap_or(3), 2, 1_000)?,
    }))
}

/// Names two venues that no chain of bridges connects.
fn apart(economy: &EconomyModel, fleets: &[FleetModel]) -> Option<String> {
    let venues: Vec<usize> = (0..fleets.len()).filter(|at| fleets[*at].venue.is_some()).collect();
    let mut reached = vec![*venues.first()?];
    let connects =
        |from: usize, to: usize| economy.bridges.iter().any(|own| own.serves(from) && own.serves(to));
    while let Some(next) =
        venues.iter().find(|to| !reached.contains(to) && reached.iter().any(|from| connects(*from, **to)))
    {
        reached.push(*next);
    }
    let first = &fleets[venues[0]];
    match venues.iter().find(|at| !reached.contains(at)) {
        Some(other) => Some(format!("no bridge connects `{}` with `{}`", first.name, fleets[*other].name)),
        None => (first.count > 1 && !connects(venues[0], venues[0]))
            .then(|| format!("no bridge connects the rollups of `{}`", first.name)),
    }
}

pub(super) fn written_venue(venue: VenueModel) -> Node {
    Group::default()
        .with("users", quantity(Share(venue.users_ppm)))
        .with("liquidity", quantity(Share(venue.liquidity_ppm)))
        .with("fixed_cost", quantity(Price(venue.fixed_wei_per_day)))
        .node()
}

/// The economy, and the first of its fleets.
fn with_first(plan: &Model) -> Option<(&EconomyModel, &FleetModel)> {
    plan.economy.as_ref().zip(plan.rollups.iter().find(|fleet| fleet.venue.is_some()))
}

pub(in crate::scenario) fn written(plan: &Model) -> Option<Node> {
    let (economy, first) = with_first(plan)?;
    let demand = UsersPlan { rate_milli_tps: economy.rate_milli_tps, ..first.demand.clone() };
    let amount = |own: LogNormalWei| {
        Group::default()
            .with("median", quantity(Price(own.median_wei)))
            .with("p90", quantity(Factor(own.p90_ppm)))
            .node()
    };
    let name = |fleet: &u32| text(plan.rollups.get(*fleet as usize).map_or("?", |own| &own.name));
    let bridge = |own: &VenueBridge| {
        Group::default()
            .maybe("between", own.between.as_ref().map(|fleets| list(fleets.iter().map(name).collect())))
            .with("fee", quantity(Share(own.fee_ppm)))
            .with("flat", quantity(Price(own.flat_wei)))
            .with("delay", quantity(Duration(own.delay_ns)))
            .node()
    };
    let mut market = Group::default();
    if let Some(own) = &first.market {
        market = market
            .maybe("worth_eth", own.worth_milli_eth.map(|milli| real(milli.saturating_mul(1_000))))
            .with("volatility", real(markets::daily_volatility_ppm(own.price)))
            .with("step", quantity(Duration(own.step_ns)))
            .with("arbitrageurs", whole(demand.trade.map_or(0, |trade| trade.arbitrageurs)));
    }
    let solve = |own: EquilibriumModel| {
        Group::default()
            .with("funds", flag(own.moves_funds))
            .with("liquidity", flag(own.moves_liquidity))
            .with("two_starts", flag(own.has_two_starts))
            .with("tolerance", real(own.tolerance_ppm))
            .with("iterations", whole(own.iterations))
            .with("blocks", whole(own.blocks))
            .choice("Solve")
    };
    let located = economy.located.iter().map(|(kind, fleet)| (kind_name(*kind).to_owned(), name(fleet)));
    let group = Group::default()
        .with("demand", workload::written_users(&demand, first.options.application.as_ref()).node())
        .with("value", amount(economy.value))
        .with("waiting", amount(economy.waiting))
        .with("swap_value", quantity(Share(economy.swap_value_ppm)))
        .with("substitution", real(economy.substitution_ppm))
        .with("quotes", quantity(Duration(economy.quote_ns)))
        .maybe("located", (!economy.located.is_empty()).then(|| names(located)))
        .with("bridges", list(economy.bridges.iter().map(bridge).collect()))
        .with("market", market.with("inventory", quantity(Share(economy.inventory_ppm))).node())
        .with("equilibrium", economy.equilibrium.map_or_else(|| choice("Off"), solve))
        .maybe("closing", economy.equilibrium.and_then(|solved| solved.closing).map(flag));
    Some(group.node())
}

pub(in crate::scenario) fn described(plan: &Model) -> Option<String> {
    let (economy, first) = with_first(plan)?;
    let solved = economy.equilibrium.map_or(
        "funds and liquidity stay as given, and fees start at their minimum",
        |own| match (own.moves_funds, own.moves_liquidity && first.market.is_some()) {
            (true, true) => "fees, funds and liquidity in equilibrium",
            (true, false) => "fees and funds in equilibrium",
            (false, true) => "fees and liquidity in equilibrium",
            (false, false) => "fees in equilibrium",
        },
    );
    Some(format!(
        "{} considered, each worth {} with waiting at {} per second (medians); bridges: {}; {solved}",
        TxRate(economy.rate_milli_tps),
        Price(economy.value.median_wei),
        Price(economy.waiting.median_wei),
        economy.bridges.len(),
    ))
}

pub(in crate::scenario) fn warnings(context: &Context<'_>, plan: &Model) {
    let Some((economy, first)) = with_first(plan) else { return };
    let idle = |field: &str, why: &str| if_written(context, &format!("economy.{field}"), why);
    let venues = || plan.rollups.iter().enumerate().filter(|(_, fleet)| fleet.venue.is_some());
    if let Some(why) = apart(economy, &plan.rollups) {
        context.warn("economy.bridges", format!("{why}, so their users cannot act on each other's venues"));
    }
    if venues().map(|(_, fleet)| fleet.count).sum::<u32>() == 1 {
        for field in ["substitution", "located", "equilibrium.two_starts"] {
            idle(field, "the economy has one venue");
        }
    }
    if economy.equilibrium.is_some() {
        if_minor(
            context,
            "chain.blobs.excess",
            "the equilibrium sets the first blob fee, so only its search starts from this",
        );
    }
    if first.market.is_none() {
        for field in ["market", "swap_value", "equilibrium.liquidity"] {
            idle(field, "nobody swaps: the mix has no `swap`");
        }
        for index in 0..economy.bridges.len() {
            idle(&format!("bridges.{index}.fee"), "nobody swaps: the mix has no `swap`");
        }
        for (index, _) in venues() {
            if_written(
                context,
                &format!("rollups.{index}.venue.liquidity"),
                "nobody swaps: the mix has no `swap`",
            );
        }
    } else if first.demand.trade.is_some_and(|trade| trade.arbitrageurs == 0) {
        idle("market.inventory", "there are no arbitrageurs");
    }
    if economy.waiting.median_wei == 0 {
        idle("waiting.p90", "waiting is free");
    }
    if !economy.equilibrium.is_some_and(|own| own.moves_funds) {
        idle("substitution", "funds stay where they are; set `economy.equilibrium: Solve()`");
    }
    let with_costs =
        || venues().filter(|(_, fleet)| fleet.venue.is_some_and(|venue| venue.fixed_wei_per_day > 0));
    if economy.equilibrium.is_none() || with_costs().next().is_none() {
        idle(
            "closing",
            "only a venue with a `fixed_cost` closes, and only under `economy.equilibrium: Solve()`",
        );
    }
    if !economy.equilibrium.is_some_and(EquilibriumModel::closes) {
        for (index, _) in with_costs() {
            let message = "the venue cannot close; that needs `economy.equilibrium: Solve()` with `economy.closing: true`";
            context.warn(&format!("rollups.{index}.venue.fixed_cost"), message);
        }
    } else if first.demand.trade.is_some_and(|trade| trade.arbitrageurs > 1)
        && let Some((index, _)) = with_costs().find(|(_, fleet)| fleet.takes_tips())
    {
        let message = "only the users' fees count against this, and not what arbitrageurs bid; `tips_eth` in the table `rollups` has all tips";
        context.warn(&format!("rollups.{index}.venue.fixed_cost"), message);
    }
}
