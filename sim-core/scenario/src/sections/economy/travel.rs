//! The policy `Travel` of a class: the keys, and how they are resolved and written back.

use super::{ClassPolicySpec, EconomySpec, Member, VenueRef, venue_named};
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::sections::markets::PPB;
use crate::sections::rollups::SectionResolver;
use crate::warnings::{if_minor, if_written};
use sim_model::keys::Keys;
use sim_model::keys::group::{GroupBuilder, choice, flag, quantity, real, text, whole};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Factor, Real};
use sim_model::model::EconomyModel;
use sim_model::rollup::bridge::params::{BridgePlan, PolicyPlan, TravellersPlan};
use sim_model::rollup::economy::venue::Venue;
use sim_model::workload::params::TxKind;

/// What a class of travellers does.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct TravelSpec {
    /// Where they trade, and over which bridge. Default: `Bridge()`.
    pub strategy: Option<StrategySpec>,
    /// For `Bridge` and `Move`: the fleet to whose first rollup they go, or "main" for the L1. In a fleet's own economy, the number of a
    /// rollup. Default: drawn by liquidity, or by `shares` if that is not divided.
    pub target: Option<VenueRef>,
    /// The median amount (log-normal), relative to a pool that holds all liquidity. Default: as `economy.demand.trade`, and 0.0001 in a
    /// fleet's own economy.
    #[key(range = "0.000001..=1")]
    pub size: Option<Real>,
    /// The ratio of the amount's p90 to its median. Default: as `economy.demand.trade`, and 5 in a fleet's own economy.
    #[key(range = "1..=1000")]
    #[cost(None)]
    pub size_p90: Option<Factor>,
    /// The time allowed for an operation; relayers advance nothing after it.
    #[key(default = "2 min", range = "1 s..=60 days")]
    #[cost(None)]
    pub deadline: Duration,
    /// The slippage tolerance, relative to the quote at the start.
    #[key(default = 0.01, range = "0..=1")]
    pub slippage: Real,
    /// The latest start of an operation, from the start of the run. Only in a fleet's own economy. Default: as long as other users send.
    #[cost(None)]
    pub until: Option<Duration>,
    /// Number of accounts, used in rotation. Each belongs to one of at most 8 nodes, with at least one per node. Only in a fleet's own
    /// economy.
    #[key(default = 500, range = "1..=100_000")]
    pub accounts: u64,
}

/// How a trade is split.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct SplitKeys {
    /// Maximum number of rollups; those with the best return are used.
    #[key(default = 4, range = "2..=1000")]
    pub chains: u64,
    /// Extra cost per additional rollup, in parts per billion of a pool that holds all liquidity.
    #[key(default = 10, range = "0..=1_000_000_000")]
    pub hop_cost_ppb: u64,
}

/// How a trade reaches another rollup.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct CrossingKeys {
    /// Name of the bridge. Default: the first.
    pub bridge: Option<String>,
    /// Whether the proceeds are bridged back to the home rollup.
    #[key(default = true)]
    pub back: bool,
}

/// The strategy of travellers.
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum StrategySpec {
    /// Trade on the home rollup.
    Local,
    /// Trade along the best route across the home rollup and the rollups with the most liquidity.
    Route {
        /// How the trade is split.
        #[key(flatten)]
        split: SplitKeys,
        /// How its parts reach the other rollups.
        #[key(flatten)]
        crossing: CrossingKeys,
    },
    /// Trade over several rollups at once, with balances on each and without a bridge; in one bundle where a sequencer is
    /// shared.
    Together(SplitKeys),
    /// Bridge to the target rollup and trade there.
    Bridge(CrossingKeys),
    /// Trade in an application that lives on another rollup than home, drawn by `liquidity` or `shares`. With one rollup,
    /// trade at home.
    Remote(CrossingKeys),
    /// Bridge the tokens to the target rollup without trading.
    Move {
        /// Name of the bridge. Default: the first.
        bridge: Option<String>,
    },
}

/// The rollups among which travellers move, each by its number.
pub(super) struct Itinerary<'a> {
    pub count: u32,
    pub bridges: &'a [BridgePlan],
    pub home: Option<u32>,
    pub target: Option<u32>,
}

/// Whether travellers go to the target that they are given.
fn has_target(policy: PolicyPlan) -> bool {
    matches!(policy, PolicyPlan::Bridge { .. } | PolicyPlan::Move { .. })
}

fn strategy(
    keys: &SectionResolver<'_>,
    spec: &TravelSpec,
    itinerary: &Itinerary<'_>,
) -> Result<PolicyPlan, ScenarioError> {
    let refuse = |problem: String| keys.context.error(&keys.path("strategy"), problem);
    let names = || itinerary.bridges.iter().map(|bridge| bridge.name.as_str());
    let named = |name: Option<String>| match name {
        _ if itinerary.bridges.is_empty() => {
            Err(refuse("there is no bridge to cross".to_owned()).help("add one to `bridges`"))
        }
        None => Ok(0),
        Some(name) => match names().position(|known| known == name) {
            Some(position) => Ok(position as u32),
            None => Err(refuse(format!("there is no bridge `{name}`")).allowed(&name, names())),
        },
    };
    Ok(match spec.strategy.clone().unwrap_or_else(|| StrategySpec::Bridge(CrossingKeys::default())) {
        StrategySpec::Local => PolicyPlan::Local,
        StrategySpec::Route { split, crossing } => PolicyPlan::Route {
            chains: split.chains as u32,
            bridge: named(crossing.bridge)?,
            back: crossing.back,
            hop_cost_ppb: split.hop_cost_ppb,
        },
        StrategySpec::Together(_) if itinerary.count < 2 => {
            return Err(refuse("they trade on several rollups at once, and there is one".to_owned()));
        }
        StrategySpec::Together(SplitKeys { chains, hop_cost_ppb }) => {
            PolicyPlan::Together { chains: chains as u32, hop_cost_ppb }
        }
        StrategySpec::Bridge(CrossingKeys { bridge, back }) => {
            PolicyPlan::Bridge { bridge: named(bridge)?, back }
        }
        StrategySpec::Remote(CrossingKeys { bridge, back }) => {
            PolicyPlan::Remote { bridge: named(bridge)?, back }
        }
        StrategySpec::Move { bridge } => PolicyPlan::Move { bridge: named(bridge)? },
    })
}

/// The travellers of the policy at `keys`, named after their strategy and without a rate.
pub(super) fn travellers(
    keys: &SectionResolver<'_>,
    spec: &TravelSpec,
    itinerary: &Itinerary<'_>,
) -> Result<TravellersPlan, ScenarioError> {
    let (context, home, target) = (keys.context, itinerary.home, itinerary.target);
    let policy = strategy(keys, spec, itinerary)?;
    let bridge = policy.bridge().map(|at| &itinerary.bridges[at as usize]);
    if target.is_some() && matches!(policy, PolicyPlan::Remote { .. }) {
        let error = context.error(&keys.path("target"), "`Remote` draws its target");
        return Err(error.help("use `Bridge` for a given one"));
    }
    if let (Some(home), Some(target), Some(bridge), true) = (home, target, bridge, has_target(policy)) {
        if home == target {
            return Err(context.error(&keys.path("target"), format!("they are at rollup {target} already")));
        }
        if let Some(number) = [home, target].into_iter().find(|number| !bridge.serves(*number)) {
            let problem = format!("their bridge does not lead to rollup {number}");
            return Err(context.error(&keys.path("strategy"), problem));
        }
    }
    if !policy.trades() {
        if_written(context, &keys.path("slippage"), "`Move` makes no swap");
    }
    let way = match policy {
        PolicyPlan::Local => "at home",
        PolicyPlan::Together { .. } => "together",
        PolicyPlan::Route { .. } => "route over ",
        PolicyPlan::Move { .. } => "move over ",
        PolicyPlan::Remote { .. } => "trade remotely over ",
        PolicyPlan::Bridge { .. } => "trade over ",
    };
    Ok(TravellersPlan {
        name: format!("{way}{}", bridge.map_or("", |bridge| &bridge.name)),
        rate_milli_tps: 0,
        until_ns: spec.until.map(|until| until.0),
        policy,
        value_ppm: spec.size.map_or(100, |size| size.0),
        value_p90_ppm: spec.size_p90.map_or(5_000_000, |factor| factor.0),
        deadline_ns: spec.deadline.0,
        slippage_ppb: spec.slippage.0 * PPB,
        home,
        target,
        accounts: spec.accounts as u32,
    })
}

/// Resolves the classes of the scenario's economy that travel.
pub(super) fn resolve(
    context: &Context<'_>,
    spec: &EconomySpec,
    economy: &EconomyModel,
    members: &[Member],
    venues: &[Venue],
) -> Result<Vec<TravellersPlan>, ScenarioError> {
    let (bridges, trade) = (economy.bridge_plans(venues), venues[0].plan.demand.trade);
    let first_of =
        |fleet: u32| venues.iter().position(|venue| venue.fleet == fleet as usize).map(|at| at as u32);
    let mut travelling_classes = Vec::new();
    for (index, (spec, class)) in spec.classes.iter().zip(&economy.classes).enumerate() {
        let Some(ClassPolicySpec::Travel(mut travel)) = spec.policy.clone() else { continue };
        let keys = SectionResolver { context, section: &format!("economy.classes.{index}.policy") };
        let target_path = keys.path("target");
        let target = travel.target.as_ref().map(|name| venue_named(context, &target_path, name, members));
        travel.size = travel.size.or(trade.map(|trade| Real(trade.median_ppm)));
        travel.size_p90 = travel.size_p90.or(trade.map(|trade| Factor(trade.p90_ppm)));
        let itinerary = Itinerary {
            count: venues.len() as u32,
            bridges: &bridges,
            home: class.home.and_then(first_of).filter(|at| venues[*at as usize].plan.count == 1),
            target: target.transpose()?.and_then(first_of),
        };
        let travellers = travellers(&keys, &travel, &itinerary)?;
        if !has_target(travellers.policy) {
            if_written(context, &target_path, "only `Bridge` and `Move` have a given target");
        }
        if travellers.policy.is_together() {
            let why = "those who trade `Together` have funds on every venue, so it does not decide where they trade";
            if_minor(context, &format!("economy.classes.{index}.home"), why);
        }
        let given = travellers.target.filter(|_| has_target(travellers.policy));
        if given
            .zip(travellers.policy.bridge())
            .is_some_and(|(target, bridge)| !bridges[bridge as usize].serves(target))
        {
            return Err(context.error(&target_path, "their bridge does not lead there"));
        }
        if let Some((_, fleet)) = economy.located.iter().find(|(kind, _)| *kind == TxKind::Swap)
            && travellers.policy.trades()
            && travellers.policy != PolicyPlan::Local
            && given != first_of(*fleet)
        {
            let error = context.error(
                &target_path,
                "`economy.located` has swaps on one venue only, and they trade elsewhere",
            );
            return Err(error.help("use `strategy: Bridge()` with that venue as the `target`"));
        }
        // A home may close, so it is drawn from where the class's funds are.
        travelling_classes.push(TravellersPlan {
            name: class.name.clone(),
            rate_milli_tps: class.rate_milli_tps,
            home: None,
            ..travellers
        });
    }
    Ok(travelling_classes)
}

/// The keys of the policy that every economy has. `bridges` are the names of its bridges.
pub(super) fn written(
    travellers: &TravellersPlan,
    mut bridges: impl Iterator<Item = String>,
    target: Option<Node>,
) -> GroupBuilder {
    let bridge = travellers.policy.bridge().and_then(|at| bridges.nth(at as usize));
    let fields = GroupBuilder::default().maybe("bridge", bridge.map(|name| text(&name)));
    let split = |fields: GroupBuilder, chains: u32, hop_cost_ppb: u64| {
        fields.with("chains", whole(chains)).with("hop_cost_ppb", whole(hop_cost_ppb))
    };
    let strategy = match travellers.policy {
        PolicyPlan::Local => choice("Local"),
        PolicyPlan::Route { chains, back, hop_cost_ppb, .. } => {
            split(fields, chains, hop_cost_ppb).with("back", flag(back)).choice("Route")
        }
        PolicyPlan::Together { chains, hop_cost_ppb } => {
            split(fields, chains, hop_cost_ppb).choice("Together")
        }
        PolicyPlan::Bridge { back, .. } => fields.with("back", flag(back)).choice("Bridge"),
        PolicyPlan::Remote { back, .. } => fields.with("back", flag(back)).choice("Remote"),
        PolicyPlan::Move { .. } => fields.choice("Move"),
    };
    GroupBuilder::default()
        .with("strategy", strategy)
        .maybe("target", target)
        .with("size", real(travellers.value_ppm))
        .with("size_p90", quantity(Factor(travellers.value_p90_ppm)))
        .with("deadline", quantity(Duration(travellers.deadline_ns)))
        .with("slippage", real(travellers.slippage_ppb / PPB))
}
