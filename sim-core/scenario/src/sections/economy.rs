//! `economy`, and the `venue` of a fleet: the keys, and how they are resolved, written back, described and warned about.
//!
//! One type serves the scenario's economy, which this file resolves, and a fleet's own.
//!
//! | file | job |
//! |---|---|
//! | `bridging`, `classes`, `travel` | the bridges, the classes of users, and the classes that travel |
//! | `own` | the economy of a fleet with its own `demand` |
//! | `scope` | the keys that only one of the two has |

mod bridging;
mod classes;
pub(crate) mod own;
mod scope;
mod travel;

pub use self::classes::{ClassPolicySpec, ClassSpec};
pub use self::travel::{CrossingKeys, SplitKeys, StrategySpec, TravelSpec};

use self::bridging::apart;
use super::application;
use super::bridges::BridgeSpec;
use super::chain::ChainSpec;
use super::markets::{self, MarketSpec, PoolsSpec, Rollups};
use super::rollups::{FleetSpec, RollupsSpec, SectionResolver};
use super::workload::{self, KINDS, UsersSpec, WorkloadSpec};
use crate::describe::kind_name;
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::warnings::{has_written, if_minor, if_written};
use schemars::JsonSchema;
use serde::de;
use sim_model::keys::group::{GroupBuilder, choice, flag, list, names, quantity, real, text};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Factor, Price, Real, Share, TxRate};
use sim_model::keys::{Keys, Settings};
use sim_model::model::limits::PRICE_MAX_WEI;
use sim_model::model::venues::venue_floor_wei;
use sim_model::model::{
    ClassModel, EconomyModel, EquilibriumModel, FleetModel, L1VenueModel, LogNormalWei, Model, Policy,
    VenueModel,
};
use sim_model::rollup::economy::params::SolveSpec;
use sim_model::rollup::economy::venue::Venue;
use sim_model::rollup::presets;
use sim_model::workload::params::{PoolsPlan, TradeSpec, TxKind, UsersPlan, WorkloadPlan};
use std::collections::BTreeMap;

/// The maximum number of venues: every RPC node gets the quotes of each.
const VENUES_MAX: usize = 64;
const WHOLE_PPM: u64 = 1_000_000;
/// Shares may miss 100 % by this much, as rounded figures do, parts per million.
const ROUNDING_PPM: u64 = 2_000;
const GWEI: u64 = 1_000_000_000;

/// Users, liquidity and bridges that several rollups share: those of all fleets without a `demand`, or those of one fleet.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct EconomySpec {
    /// The actions that users consider, with the fields of `Users`; those that are worth their cost become transactions. Default: 100
    /// tx/s from 2000 accounts over 4 instances, the mix `{ "rollup": 9, "swap": 1 }`, swaps of `trade: (median: 0.000001, p90: 5)`, and a
    /// `max_fee` of 10,000 gwei.
    pub demand: Option<UsersSpec>,
    /// A factor on the rates of `demand` and of every class, as in "10x". Default: "1x", which is today's demand.
    #[key(default = "1x", range = "0.001..=1000")]
    #[cost(None)]
    pub demand_scale: Factor,
    /// What an action is worth to its user. Default: `(median: "100000 gwei", p90: 10)`.
    pub value: AmountSpec,
    /// What a second of waiting costs a user. Default: `(median: "500 gwei", p90: 5)`. A fleet's own economy has only the
    /// `median`, which is 0 by default and counts in `action_cost_gwei` and under the policy `Choice`.
    pub waiting: AmountSpec,
    /// What a swap is worth in addition, beyond a pool fee of 0.3 %, as a share of its size.
    #[key(default = 0.005, range = "0..=1")]
    pub swap_value: Share,
    /// How sharply users choose where to keep their funds in an equilibrium: a venue's share is proportional to its cost to the power of
    /// minus this. Default: 1, an assumption under which today's shares are stable.
    #[key(default = 1, range = "0.1..=50")]
    pub substitution: Real,
    /// Time between the quotes of a venue.
    #[key(default = "500 ms", range = "10 ms..=1 min")]
    #[cost(None)]
    pub quotes: Duration,
    /// Kinds of the mix that exist on one venue only, each with its fleet, as in `{ "mint": "base" }`. It is the fleet's first rollup.
    /// Default: none.
    pub located: Option<BTreeMap<String, String>>,
    /// Bridges between its rollups; at most 16. Default: `[Relayed()]`, and none in a fleet's own economy.
    pub bridges: Option<Vec<BridgeSpec>>,
    /// The type of automated market maker that pools use. A venue may have another in its own `economy`. Default: Constant.
    pub pools: Option<PoolsSpec>,
    /// The share of a swap that every pool keeps. Allowed: 0.0001 to 0.1, in steps of 0.0001. Default: 0.003.
    #[key(range = "0.0001..=0.1")]
    pub pool_fee: Option<Share>,
    /// Value in ether of one token's reserve in a pool that holds all liquidity. It converts slippage, bridge fees and the gains of
    /// arbitrage. Allowed: 0.001 to 1,000,000,000. Default: 100000. A fleet's own economy has none, or 1000 if there are searchers.
    #[key(range = "0.001..=1000000000")]
    pub worth_eth: Option<Real>,
    /// Reference prices, and arbitrageurs who trade the pools towards them. They need swaps in the mix. A fleet's own economy has
    /// them only if it sets one of these fields.
    pub market: Option<MarketSpec>,
    /// `Solve()` starts the run in the steady state of fees, queues, funds and liquidity. With `Off`, it starts with idle venues and the
    /// shares of `venue`, which then stay. Default: `Solve()`.
    pub equilibrium: Option<EquilibriumSpec>,
    /// Whether venues that do not cover their `fixed_cost` close in an equilibrium. Their funds go to the others in equal parts.
    /// Default: as `equilibrium.funds`.
    pub closing: Option<bool>,
    /// Further users beside those of `demand`, whose default rate is then 0; at most 8 classes. A fleet's own economy
    /// has up to 32 classes that travel, among at most 10,000 rollups, and one that chooses. Default: none.
    pub classes: Vec<ClassSpec>,
    /// Makes the L1 a venue with the name "main", as in `(users: "20 %")`. The economy's users then replace its `workload`, and reach it
    /// by `demand.delivery`. Default: it only takes batches.
    pub l1: Option<L1VenueSpec>,
    /// The regions of the arbitrageurs, taken in turn. Each needs a node. Default: they are drawn.
    pub arbitrageur_regions: Vec<String>,
    /// Fits each venue's appeal so that `venue.users` is its share of the actions today. Another assumption about users or markets is
    /// fitted again, and any other change keeps the appeals. Default: false.
    pub fit_appeal: Option<bool>,
}

/// A venue or a rollup.
#[derive(Clone, Debug, PartialEq, JsonSchema)]
#[serde(untagged)]
pub enum VenueRef {
    /// A rollup of a fleet's own economy, from 0.
    Number(u64),
    /// A fleet of the scenario's economy, or "main" for the L1.
    Name(String),
}

text_or! { VenueRef, "the name of a fleet, or the number of a rollup",
    fn visit_str<E: de::Error>(self, name: &str) -> Result<VenueRef, E> {
        Ok(VenueRef::Name(name.to_owned()))
    }
    fn visit_u64<E: de::Error>(self, number: u64) -> Result<VenueRef, E> {
        Ok(VenueRef::Number(number))
    }
}

/// A log-normal amount of ether.
#[derive(Clone, Copy, Debug, PartialEq, Keys)]
pub struct AmountSpec {
    /// The median. Allowed: 0 to 1 eth; above 0 for `value`.
    #[key(range = "0..=1 eth")]
    pub median: Option<Price>,
    /// The ratio of the p90 to the median. Allowed: 1 to 100; from 1.5 for `value`.
    #[key(range = "1..=100")]
    #[cost(None)]
    pub p90: Option<Factor>,
}

/// The L1's place in the economy.
#[derive(Clone, Copy, Debug, PartialEq, Keys)]
pub struct L1VenueSpec {
    /// The share of all users whose funds are on it at first. If the fleets' shares add up to 100 %, they divide the rest.
    /// Default: as for one rollup without `venue.users`.
    pub users: Option<Share>,
    /// Its initial share of all liquidity. Default: as for a fleet.
    pub liquidity: Option<Share>,
    /// The users' median tip per gas.
    #[key(default = "0.001 gwei", range = "0..=1 eth")]
    pub tip: Price,
    /// Its appeal, as for a fleet. Allowed: 0.000001 to 1,000,000. Default: 1.
    #[key(range = "0.000001..=1000000")]
    pub appeal: Option<Real>,
}

/// Whether the slow variables are solved for.
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum EquilibriumSpec {
    /// They are not.
    Off,
    /// They are, by short runs before the run itself. A run whose iteration does not converge fails.
    Solve(SolveSpec),
}

/// A fleet's place in the economy. The fleet's `shares` divide users and liquidity among its rollups.
#[derive(Clone, Copy, Debug, PartialEq, Keys)]
pub struct VenueSpec {
    /// The share of all users whose funds are on the fleet at first. Default: what the others leave, equally for each rollup.
    pub users: Option<Share>,
    /// Its initial share of all liquidity. Default: as for `users` if some fleet sets this, else equal to `users`.
    pub liquidity: Option<Share>,
    /// What each rollup costs per day apart from posting. In an equilibrium, it closes if its fees do not cover its costs.
    /// Default: 0, with which it never closes.
    #[key(range = "0..=10 eth")]
    pub fixed_cost: Option<Price>,
    /// A factor on each rollup's share of the funds in an equilibrium, which stands for its applications and reputation. Under
    /// `economy.fit_appeal`, an arm that doubles it doubles the fitted value. Allowed: 0.000001 to 1,000,000. Default: 1.
    #[key(range = "0.000001..=1000000")]
    pub appeal: Option<Real>,
    /// Ether per day that a sponsor pays to the liquidity on each rollup, which draws it there in an equilibrium. It is no cost of the
    /// rollup. Allowed: 0 to 1,000,000. Default: 0.
    #[key(range = "0..=1000000")]
    pub incentives_eth: Option<Real>,
}

/// Refuses the keys of a fleet that contradict whether it is a venue.
pub(super) fn check_keys(
    section: &SectionResolver<'_>,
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
    if is_venue && spec.liquidity.is_some() {
        let problem = "a fleet without `demand` is a venue of the economy: see `venue.liquidity`";
        return refuse("liquidity", problem.to_owned());
    }
    let economy = SectionResolver { context: section.context, section: &section.path("economy") };
    scope::check_fleet(&economy, &spec.economy, is_venue)
}

/// A fleet of venues, or the L1.
struct Member {
    /// Its position among the fleets, after which the L1 comes.
    at: usize,
    name: String,
    count: u32,
    /// The path of its `spec`.
    path: String,
    spec: VenueSpec,
}

fn members(
    context: &Context<'_>,
    spec: &EconomySpec,
    specs: &[RollupsSpec],
    model: &Model,
) -> Result<Vec<Member>, ScenarioError> {
    let fleets = specs
        .iter()
        .zip(&model.rollups)
        .enumerate()
        .filter(|(_, (RollupsSpec::Fleet(spec), _))| spec.demand.is_none());
    let mut members: Vec<Member> = fleets
        .map(|(at, (RollupsSpec::Fleet(spec), fleet))| Member {
            at,
            name: fleet.name.clone(),
            count: fleet.count,
            path: format!("rollups.{at}.venue"),
            spec: spec.venue,
        })
        .collect();
    if members.is_empty() {
        let error = context.error("economy", "the economy has no venue that is a rollup");
        return Err(error.help("add a fleet without `demand`, as in `rollups: [Fleet(count: 3)]`"));
    }
    members.extend(spec.l1.map(|L1VenueSpec { users, liquidity, appeal, .. }| Member {
        at: specs.len(),
        name: model.chains[0].name.clone(),
        count: 1,
        path: "economy.l1".to_owned(),
        spec: VenueSpec { users, liquidity, appeal, ..VenueSpec::default() },
    }));
    context.at_most(
        "rollups",
        members.iter().map(|member| member.count as usize).sum(),
        VENUES_MAX,
        "venues",
    )?;
    Ok(members)
}

/// Gives an L1 that is a venue some users, which [`resolve`] replaces. Those of the economy reach it as its preset's do.
pub(crate) fn prepare_l1(
    context: &Context<'_>,
    spec: &mut EconomySpec,
    main: &mut ChainSpec,
) -> Result<(), ScenarioError> {
    // An extension is read as `Empty`.
    let has_own_users = main.workload != Some(WorkloadSpec::Empty)
        || crate::extensions::resolve(context, "workload")?.is_some();
    if has_written(context, "workload") && has_own_users {
        let error = context.error("workload", "with `economy.l1`, the L1 has the users of the economy");
        return Err(error.help(
            "leave it out; users who stay on the L1 are a class with `home: \"main\"` and `policy: Home`",
        ));
    }
    main.workload = Some(WorkloadSpec::Users(Box::default()));
    if let Some(WorkloadSpec::Users(preset)) = context.in_preset("workload") {
        let demand = spec.demand.get_or_insert_default();
        (demand.keys.delivery, demand.keys.bundle) =
            (demand.keys.delivery.take().or(preset.keys.delivery), demand.keys.bundle.or(preset.keys.bundle));
    }
    Ok(())
}

/// Gives each member its shares, and the contracts and the market of all. Returns the L1's part.
fn join(
    keys: &SectionResolver<'_>,
    spec: &EconomySpec,
    specs: &[RollupsSpec],
    members: &[Member],
    mut common: UsersPlan,
    model: &mut Model,
) -> Result<Option<L1VenueModel>, ScenarioError> {
    let (context, nodes, mut market) = (keys.context, model.nodes.count, spec.market.unwrap_or_default());
    market.arbitrageurs.get_or_insert(2.min(nodes.into()));
    let rollups = Rollups {
        count: members.iter().map(|member| member.count).sum(),
        nodes,
        base_fee_wei: presets::named("op-like").map_or(0, |preset| preset.rules.base_fee_min_wei),
    };
    let worth_eth = spec.worth_eth.or(Some(Real(100_000 * WHOLE_PPM)));
    let market = common.trade.map(|_| keys.market(&market, worth_eth, &mut common, rollups)).transpose()?;
    let users = shares(context, "users", members, |venue| venue.users)?;
    let is_given = members.iter().any(|member| member.spec.liquidity.is_some());
    let liquidity = if is_given {
        shares(context, "liquidity", members, |venue| venue.liquidity)?
    } else {
        users.clone()
    };
    let application = |gas_limit, site| {
        let given = spec.demand.as_ref().and_then(|demand| demand.application.as_ref());
        given
            .map(|given| application::resolve(context, "economy.demand", given, &common, gas_limit, site))
            .transpose()
    };
    let mut l1 = None;
    for ((member, users_ppm), liquidity_ppm) in members.iter().zip(users).zip(liquidity) {
        let mut demand = UsersPlan {
            rate_milli_tps: (common.rate_milli_tps * users_ppm / WHOLE_PPM).max(1),
            ..common.clone()
        };
        match specs.get(member.at).and_then(|RollupsSpec::Fleet(fleet)| fleet.economy.pools) {
            None => keys.pools(spec.pools, &mut demand)?,
            pools => SectionResolver { context, section: &format!("rollups.{}.economy", member.at) }
                .pools(pools, &mut demand)?,
        }
        let pool_fee_bp = keys.pool_fee(spec.pool_fee, &mut demand)?;
        let appeal_ppm = member.spec.appeal.map(|appeal| appeal.0);
        if let Some(fleet) = model.rollups.get_mut(member.at) {
            fleet.venue = Some(VenueModel {
                users_ppm,
                liquidity_ppm,
                fixed_wei_per_day: member.spec.fixed_cost.map_or(0, |cost| cost.0),
                incentives_micro_eth_per_day: member.spec.incentives_eth.map_or(0, |eth| eth.0),
                classes: spec.classes.len() as u32,
                appeal_ppm,
                is_l1: false,
                is_mined: fleet.is_based()
                    && model.chains[fleet.l1 as usize].consensus.confirmations().is_some(),
            });
            (fleet.demand, fleet.market, fleet.pool_fee_bp) = (demand, market.clone(), pool_fee_bp);
            fleet.arbitrageur_regions =
                keys.arbitrageur_regions(&spec.arbitrageur_regions, &fleet.demand, &model.network.latency)?;
            fleet.application = application(fleet.rules.gas_limit, fleet.site())?;
            continue;
        }
        let (chain, tip_wei) = (&mut model.chains[0], spec.l1.unwrap_or_default().tip.0);
        let floor_wei = venue_floor_wei(chain);
        // The economy sends the burst, so the chain only needs its accounts.
        demand.accounts += demand.burst.take().map_or(0, |burst| burst.accounts);
        (chain.workload, chain.application) =
            (WorkloadPlan::Users(demand), application(chain.gas_limit, chain.site())?);
        l1 = Some(L1VenueModel { users_ppm, liquidity_ppm, tip_wei, floor_wei, appeal_ppm });
    }
    Ok(l1)
}

/// Resolves the economy, and makes venues of the fleets without a demand.
pub(crate) fn resolve(
    context: &Context<'_>,
    spec: &EconomySpec,
    specs: &[RollupsSpec],
    model: &mut Model,
) -> Result<(), ScenarioError> {
    let (keys, members) =
        (SectionResolver { context, section: "economy" }, members(context, spec, specs, model)?);
    scope::check_scenario(&keys, spec)?;
    let (demand, plain, classes) = demand(&keys, spec, &members, model)?;
    model.economy = Some(EconomyModel {
        rate_milli_tps: plain.rate_milli_tps,
        demand_scale_ppm: Some(spec.demand_scale.0).filter(|ppm| *ppm != WHOLE_PPM),
        value: plain.value,
        waiting: plain.waiting,
        swap_value_ppm: spec.swap_value.0,
        substitution_ppm: spec.substitution.0,
        quote_ns: spec.quotes.0,
        located: located(context, spec, &demand, &members)?,
        bridges: bridging::resolve(context, spec.bridges.as_deref(), &members, &model.rollups)?,
        inventory_ppm: spec.market.unwrap_or_default().inventory.0,
        equilibrium: equilibrium(context, spec)?,
        start: None,
        mix: if classes.is_empty() || plain.rate_milli_tps == 0 { Vec::new() } else { plain.mix },
        classes,
        travellers: Vec::new(),
        l1: join(&keys, spec, specs, &members, demand, model)?,
    });
    let (fleets, venues, economy) =
        (model.fleets_with_l1(), model.venues(), model.economy.as_mut().expect("it was just set"));
    economy.travellers = travel::resolve(context, spec, economy, &members, &venues)?;
    classes::check_reach(context, economy)?;
    let is_apart = apart(economy, &fleets).is_some();
    if let Some(solved) = economy.equilibrium.as_mut().filter(|solved| is_apart && !solved.fits_appeal)
        && spec.equilibrium.is_none()
    {
        (solved.moves_funds, solved.moves_liquidity) = (false, false);
        solved.closing = spec.closing.filter(|closes| *closes);
    }
    if economy.equilibrium.is_some_and(|solved| solved.fits_appeal)
        && !economy
            .all_classes(&venues[0].plan)
            .iter()
            .any(|class| class.rate_milli_tps > 0 && class.moves_funds())
    {
        return Err(context.error(
            "economy.fit_appeal",
            "appeal draws funds, but every class has a `home` or the policy `Choice` or `Travel`",
        ));
    }
    let moves = economy.equilibrium.is_some_and(|equilibrium| {
        equilibrium.moves_funds || equilibrium.moves_liquidity && venues[0].plan.market.is_some()
    });
    match apart(economy, &fleets).filter(|_| moves) {
        Some(why) => {
            let error = context
                .error("economy.bridges", format!("{why}, so funds and liquidity cannot move between them"));
            Err(error
                .help("add a bridge, or set `economy.equilibrium: Solve(funds: false, liquidity: false)`"))
        }
        None => Ok(()),
    }
}

/// The keys `value` and `waiting`.
fn amounts(
    keys: &SectionResolver<'_>,
    specs: [AmountSpec; 2],
    defaults: [LogNormalWei; 2],
) -> Result<[LogNormalWei; 2], ScenarioError> {
    let amount = |at: usize, field: &str, least_wei: u64, least_p90_ppm: u64| {
        let path = |name: &str| keys.path(&format!("{field}.{name}"));
        let median_wei = specs[at].median.map_or(defaults[at].median_wei, |median| median.0);
        let p90_ppm = specs[at].p90.map_or(defaults[at].p90_ppm, |p90| p90.0);
        Ok::<_, ScenarioError>(LogNormalWei {
            median_wei: keys.context.between(
                &path("median"),
                median_wei,
                (least_wei, PRICE_MAX_WEI),
                Price,
            )?,
            p90_ppm: keys.context.between(&path("p90"), p90_ppm, (least_p90_ppm, 100 * WHOLE_PPM), Factor)?,
        })
    };
    Ok([amount(0, "value", 1, 1_500_000)?, amount(1, "waiting", 0, WHOLE_PPM)?])
}

/// The demand of all users together, the class of `economy.demand`, and the further ones.
fn demand(
    keys: &SectionResolver<'_>,
    spec: &EconomySpec,
    members: &[Member],
    model: &Model,
) -> Result<(UsersPlan, ClassModel, Vec<ClassModel>), ScenarioError> {
    let (context, mut all, further) =
        (keys.context, spec.demand.clone().unwrap_or_default(), &spec.classes[..]);
    if all.application.is_none() {
        all.mix.get_or_insert_with(|| super::rollups::default_mix(true));
    }
    let defaults = [(100_000, 10), (500, 5)]
        .map(|(gwei, p90)| LogNormalWei { median_wei: gwei * GWEI, p90_ppm: p90 * WHOLE_PPM });
    let [value, waiting] = amounts(keys, [spec.value, spec.waiting], defaults)?;
    let mix = classes::partial_mix(
        &SectionResolver { context, section: "economy.demand" },
        all.mix.as_ref(),
        &all,
    )?;
    let mut plain = ClassModel::plain(
        all.keys.rate.map_or(if further.is_empty() { 100_000 } else { 0 }, |rate| rate.0),
        mix,
        value,
        waiting,
    );
    let mut further = classes::resolve(context, further, &plain, &all, members, &model.network.latency)?;
    let scale_ppm = spec.demand_scale.0;
    for class in further.iter_mut().chain([&mut plain]) {
        class.rate_milli_tps = class.rate_milli_tps.saturating_mul(scale_ppm).div_ceil(WHOLE_PPM);
    }
    let rate =
        further.iter().fold(plain.rate_milli_tps, |sum, class| sum.saturating_add(class.rate_milli_tps));
    if !further.is_empty() {
        all.mix =
            Some(classes::blend(further.iter().chain((plain.rate_milli_tps > 0).then_some(&plain)), rate));
    }
    if all.mix.as_ref().and_then(|mix| mix.get("swap")).is_some_and(|weight| *weight > 0) {
        let TradeSpec { median, p90 } = all.keys.trade.clone().unwrap_or_default();
        all.keys.trade =
            Some(TradeSpec { median: median.or(Some(Real(1))), p90: p90.or(Some(Factor(5_000_000))) });
    }
    all.keys.rate = Some(TxRate(rate));
    all.keys.accounts.get_or_insert(2_000);
    all.keys.instances.get_or_insert(4);
    // Users have decided by the quote, so their maximum fee should not limit them.
    all.keys.max_fee.get_or_insert(Price(10_000 * GWEI));
    all.keys.max_fee_p90.get_or_insert(Factor(WHOLE_PPM));
    let demand = workload::users(context, "economy.demand", &all)?;
    if demand.trade.is_some() && demand.instances == 1 {
        return Err(context.error("economy.demand.instances", markets::ONE_TOKEN));
    }
    Ok((demand, plain, further))
}

/// The shares of the members, parts per million. Those without one divide the rest by their numbers of venues.
fn shares(
    context: &Context<'_>,
    field: &str,
    members: &[Member],
    get: fn(&VenueSpec) -> Option<Share>,
) -> Result<Vec<u64>, ScenarioError> {
    // The shares of a preset's fleets add up without the L1, so they divide what it leaves.
    if let Some((l1, fleets)) = members.split_last().filter(|(last, _)| last.path == "economy.l1")
        && let Some(of_fleets) = fleets
            .iter()
            .map(|member| get(&member.spec).map(|share| share.0.min(2 * WHOLE_PPM)))
            .collect::<Option<Vec<u64>>>()
        && let Some(Share(of_l1 @ ROUNDING_PPM..=WHOLE_PPM)) = get(&l1.spec)
        && (WHOLE_PPM - ROUNDING_PPM / 2..=WHOLE_PPM + ROUNDING_PPM).contains(&of_fleets.iter().sum())
    {
        return Ok(of_fleets
            .into_iter()
            .map(|ppm| ppm * (WHOLE_PPM - of_l1) / WHOLE_PPM)
            .chain([of_l1])
            .collect());
    }
    let given: u64 = members
        .iter()
        .filter_map(|member| get(&member.spec))
        .fold(0, |sum, share| sum.saturating_add(share.0));
    let open: u64 = members
        .iter()
        .filter(|member| get(&member.spec).is_none())
        .map(|member| u64::from(member.count))
        .sum();
    if given > WHOLE_PPM + ROUNDING_PPM || open == 0 && given < WHOLE_PPM - ROUNDING_PPM {
        let last = members.iter().rfind(|member| get(&member.spec).is_some()).unwrap_or(&members[0]);
        let problem = format!("the venues' shares of the {field} add up to {}, not to 100 %", Share(given));
        let error = context.error(&format!("{}.{field}", last.path), problem);
        return Err(error.help("correct them, or leave one out so that it gets the rest"));
    }
    let rest = WHOLE_PPM.saturating_sub(given);
    Ok(members
        .iter()
        .map(|member| {
            get(&member.spec).map_or_else(|| rest * u64::from(member.count) / open, |share| share.0)
        })
        .collect())
}

/// The position of the member with this name.
fn venue_named(
    context: &Context<'_>,
    path: &str,
    name: &VenueRef,
    members: &[Member],
) -> Result<u32, ScenarioError> {
    let name = match name {
        VenueRef::Name(name) => name.clone(),
        VenueRef::Number(number) => number.to_string(),
    };
    members.iter().find(|member| member.name == name).map(|member| member.at as u32).ok_or_else(|| {
        let hint = if name == "main" { "; the L1 is a venue only with `economy.l1`" } else { "" };
        let error = context.error(path, format!("no fleet of the economy is called `{name}`{hint}"));
        error.allowed(&name, members.iter().map(|member| member.name.as_str()))
    })
}

fn located(
    context: &Context<'_>,
    spec: &EconomySpec,
    demand: &UsersPlan,
    members: &[Member],
) -> Result<Vec<(TxKind, u32)>, ScenarioError> {
    let in_mix =
        || KINDS.iter().filter(|(_, kind)| demand.mix.iter().any(|(mixed_kind, _)| mixed_kind == kind));
    let place = |(name, fleet): (&String, &String)| {
        let path = format!("economy.located.{name}");
        let absent = || {
            context
                .error(&path, format!("the mix has no `{name}`"))
                .allowed(name, in_mix().map(|named_kind| named_kind.0))
        };
        let (_, kind) = in_mix().find(|named_kind| named_kind.0 == name).ok_or_else(absent)?;
        Ok((*kind, venue_named(context, &path, &VenueRef::Name(fleet.clone()), members)?))
    };
    spec.located.iter().flatten().map(place).collect()
}

fn equilibrium(context: &Context<'_>, spec: &EconomySpec) -> Result<Option<EquilibriumModel>, ScenarioError> {
    let solved: EquilibriumModel = match &spec.equilibrium {
        Some(EquilibriumSpec::Off) => return Ok(None),
        Some(EquilibriumSpec::Solve(keys)) => context.settings("economy.equilibrium", keys)?,
        None => EquilibriumModel::usual(),
    };
    Ok(Some(EquilibriumModel {
        fits_appeal: spec.fit_appeal == Some(true) && solved.moves_funds,
        closing: spec.closing.filter(|closes| *closes != solved.moves_funds),
        ..solved
    }))
}

pub(super) fn written_venue(venue: VenueModel) -> Node {
    GroupBuilder::default()
        .with("users", quantity(Share(venue.users_ppm)))
        .with("liquidity", quantity(Share(venue.liquidity_ppm)))
        .with("fixed_cost", quantity(Price(venue.fixed_wei_per_day)))
        .maybe("appeal", venue.appeal_ppm.map(real))
        .maybe("incentives_eth", Some(venue.incentives_micro_eth_per_day).filter(|paid| *paid > 0).map(real))
        .node()
}

/// The economy, and the first of its fleets.
fn with_first(model: &Model) -> Option<(&EconomyModel, &FleetModel)> {
    model.economy.as_ref().zip(model.rollups.iter().find(|fleet| fleet.venue.is_some()))
}

fn written_amount(amount: LogNormalWei) -> Node {
    GroupBuilder::default()
        .with("median", quantity(Price(amount.median_wei)))
        .with("p90", quantity(Factor(amount.p90_ppm)))
        .node()
}

pub(crate) fn written(model: &Model) -> Option<Node> {
    let (economy, first) = with_first(model)?;
    let mix = if economy.mix.is_empty() { &first.demand.mix } else { &economy.mix }.clone();
    // Scaling rounds up, so this gives the same rate again.
    let unscaled = |milli_tps: u64| milli_tps * WHOLE_PPM / economy.demand_scale_ppm.unwrap_or(WHOLE_PPM);
    let demand = UsersPlan { rate_milli_tps: unscaled(economy.rate_milli_tps), mix, ..first.demand.clone() };
    let name = |fleet: &u32| {
        text(model.rollups.get(*fleet as usize).map_or(&model.chains[0].name, |fleet| &fleet.name))
    };
    let class = |class: &ClassModel| {
        let travel = |at: usize| {
            let travellers = &economy.travellers[at];
            let target = travellers.target.map(|venue| name(&(model.venues()[venue as usize].fleet as u32)));
            travel::written(travellers, economy.bridge_names(), target).choice("Travel")
        };
        let class = &ClassModel { rate_milli_tps: unscaled(class.rate_milli_tps), ..class.clone() };
        classes::written(class, class.home.as_ref().map(name), travel, &model.network.latency)
    };
    let l1 = |l1: L1VenueModel| {
        GroupBuilder::default()
            .with("users", quantity(Share(l1.users_ppm)))
            .with("liquidity", quantity(Share(l1.liquidity_ppm)))
            .with("tip", quantity(Price(l1.tip_wei)))
            .maybe("appeal", l1.appeal_ppm.map(real))
            .node()
    };
    let l1_pools = model
        .l1_venue()
        .and_then(|l1| Some(l1.demand.trade?.pools))
        .filter(|pools| *pools != PoolsPlan::Constant);
    let market = markets::written(first).with("inventory", quantity(Share(economy.inventory_ppm)));
    let solve = |equilibrium: EquilibriumModel| GroupBuilder::of(&equilibrium).choice("Solve");
    let located = economy.located.iter().map(|(kind, fleet)| (kind_name(*kind).to_owned(), name(fleet)));
    let group = GroupBuilder::default()
        .with("demand", workload::written_users(&demand, first.application.as_ref()).node())
        .with("demand_scale", quantity(Factor(economy.demand_scale_ppm.unwrap_or(WHOLE_PPM))))
        .with("value", written_amount(economy.value))
        .with("waiting", written_amount(economy.waiting))
        .with("swap_value", quantity(Share(economy.swap_value_ppm)))
        .with("substitution", real(economy.substitution_ppm))
        .with("quotes", quantity(Duration(economy.quote_ns)))
        .maybe("located", (!economy.located.is_empty()).then(|| names(located)))
        .with("bridges", list(economy.bridges.iter().map(|bridge| bridging::written(bridge, name)).collect()))
        .with("market", market.node())
        .maybe("pools", l1_pools.map(markets::written_pools))
        .with("equilibrium", economy.equilibrium.map_or_else(|| choice("Off"), solve))
        .maybe("closing", economy.equilibrium.and_then(|solved| solved.closing).map(flag))
        .maybe("fit_appeal", model.fits_appeal().then(|| flag(true)))
        .listed("classes", economy.classes.iter().map(class).collect())
        .maybe("l1", economy.l1.map(l1));
    Some(markets::with_trading(group, first, &model.network.latency).node())
}

pub(crate) fn described(model: &Model) -> Option<String> {
    let (economy, first) = with_first(model)?;
    let solved = economy.equilibrium.map_or(
        "funds and liquidity stay as given, and fees start at their minimum",
        |equilibrium| match (equilibrium.moves_funds, equilibrium.moves_liquidity && first.market.is_some()) {
            (true, true) => "fees, funds and liquidity in equilibrium",
            (true, false) => "fees and funds in equilibrium",
            (false, true) => "fees and liquidity in equilibrium",
            (false, false) => "fees in equilibrium",
        },
    );
    let classes =
        economy.all_classes(first).into_iter().filter(|class| class.rate_milli_tps > 0).map(|class| {
            let by = if economy.classes.is_empty() { String::new() } else { format!(" by `{}`", class.name) };
            let (rate, value, waiting) = (
                TxRate(class.rate_milli_tps),
                Price(class.value.median_wei),
                Price(class.waiting.median_wei),
            );
            format!(
                "{rate} considered{by}, each worth {value} with waiting at {waiting} per second (medians)"
            )
        });
    let l1 = economy
        .l1
        .map_or(String::new(), |l1| format!("; the L1 is a venue with {} of the users", Share(l1.users_ppm)));
    Some(format!(
        "{}{l1}; bridges: {}; {solved}",
        classes.collect::<Vec<_>>().join("; "),
        economy.bridges.len()
    ))
}

pub(crate) fn warnings(context: &Context<'_>, model: &Model) {
    let Some((economy, first)) = with_first(model) else { return };
    let idle = |field: &str, why: &str| if_written(context, &format!("economy.{field}"), why);
    let venues = || model.rollups.iter().enumerate().filter(|(_, fleet)| fleet.venue.is_some());
    if let Some(why) = apart(economy, &model.fleets_with_l1()) {
        context.warn("economy.bridges", format!("{why}, so their users cannot act on each other's venues"));
    }
    if venues().all(|(_, fleet)| fleet.is_based()) {
        idle("quotes", "no venue has a sequencer, so quotes come with the L1's blocks");
    }
    if model.venues().len() == 1 {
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
        for field in ["market", "worth_eth", "pools", "swap_value", "equilibrium.liquidity", "l1.liquidity"] {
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
    for (index, class) in
        economy.classes.iter().enumerate().filter(|(_, class)| matches!(class.policy, Policy::Choice { .. }))
    {
        let is_unknown =
            |venue: &Venue| class.home.map_or(venue.users == 0.0, |home| home as usize != venue.fleet);
        if let Some(venue) = model.venues().into_iter().find(is_unknown) {
            let message = format!(
                "they never choose `{}`, because `home` or `venue.users` gives it no weight",
                venue.name()
            );
            context.warn(&format!("economy.classes.{index}.policy"), message);
        }
    }
    if economy.l1.is_some() {
        if_written(context, "chain.demand", "the L1 has the users of the economy; see `LoadSeries`");
    }
    if economy.all_classes(first).iter().all(|class| class.waiting.median_wei == 0) {
        idle("waiting.p90", "waiting is free");
    }
    if !economy.equilibrium.is_some_and(|equilibrium| equilibrium.moves_funds) {
        let why = "`economy.equilibrium` keeps the funds where they are";
        ["substitution", "fit_appeal", "l1.appeal"].into_iter().for_each(|field| idle(field, why));
        venues().for_each(|(index, _)| if_written(context, &format!("rollups.{index}.venue.appeal"), why));
    }
    if first.market.is_none() || !economy.equilibrium.is_some_and(|solved| solved.moves_liquidity) {
        let why = "liquidity moves only with swaps and `economy.equilibrium: Solve()`";
        venues().for_each(|(index, _)| {
            if_written(context, &format!("rollups.{index}.venue.incentives_eth"), why)
        });
    }
    let appeals = venues()
        .map(|(index, _)| format!("rollups.{index}.venue.appeal"))
        .chain(["economy.l1.appeal".to_owned()]);
    for path in appeals.filter(|path| model.fits_appeal() && context.written(path)) {
        context.warn(&path, "`economy.fit_appeal` replaces the file's value; the ratio of a later value to that one multiplies the fitted appeal");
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
