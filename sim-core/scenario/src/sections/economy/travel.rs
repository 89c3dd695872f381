//! The policy `Travel` of a class: the keys, and how they are resolved and written back.

use super::{ClassPolicySpec, EconomySpec, Member, venue_named};
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::sections::bridges::{self, PolicySpec, TravellersSpec};
use crate::sections::markets::PPB;
use crate::warnings::{if_minor, if_written};
use schemars::JsonSchema;
use serde::Deserialize;
use sim_model::keys::group::{GroupBuilder, quantity, real, text};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Factor, Real};
use sim_model::model::EconomyModel;
use sim_model::rollup::bridge::params::{PolicyPlan, TravellersPlan};
use sim_model::rollup::economy::venue::Venue;
use sim_model::workload::params::TxKind;

/// What a class of travellers does.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct TravelSpec {
    /// Where they trade, and over which bridge. Default: `Bridge()`.
    pub strategy: Option<PolicySpec>,
    /// For `Bridge` and `Move`: the fleet to whose first rollup they go, or "main" for the L1. Default: drawn by the venues' liquidity.
    pub target: Option<String>,
    /// The median amount, relative to a pool that holds all liquidity. Allowed: 0.000001 to 1. Default: as `economy.demand.trade`.
    pub size: Option<Real>,
    /// The ratio of the amount's p90 to its median. Allowed: 1 to 1000. Default: as `economy.demand.trade`.
    pub size_p90: Option<Factor>,
    /// The time allowed for an operation; relayers advance nothing after it. Allowed: 1 s to 60 days. Default: "2 min".
    pub deadline: Option<Duration>,
    /// The slippage tolerance, relative to the quote at the start. Allowed: 0 to 1. Default: 0.01.
    pub slippage: Option<Real>,
}

/// Resolves the classes that travel.
pub(super) fn resolve(
    context: &Context<'_>,
    spec: &EconomySpec,
    economy: &EconomyModel,
    members: &[Member],
    venues: &[Venue],
) -> Result<Vec<TravellersPlan>, ScenarioError> {
    let all = economy.as_fleet(venues);
    let first_of =
        |fleet: u32| venues.iter().position(|venue| venue.fleet == fleet as usize).map(|at| at as u64);
    let mut travelling_classes = Vec::new();
    for (index, (spec, class)) in spec.classes.iter().flatten().zip(&economy.classes).enumerate() {
        let Some(ClassPolicySpec::Travel(travel)) = spec.policy.clone() else { continue };
        let path = format!("economy.classes.{index}.policy");
        let target_path = format!("{path}.target");
        let target =
            travel.target.map(|name| venue_named(context, &target_path, &name, members)).transpose()?;
        let as_travellers = TravellersSpec {
            name: Some(class.name.clone()),
            policy: travel.strategy.or(Some(PolicySpec::Bridge { bridge: None, back: None })),
            value: travel.size.or(all.demand.trade.map(|trade| Real(trade.median_ppm))),
            value_p90: travel.size_p90.or(all.demand.trade.map(|trade| Factor(trade.p90_ppm))),
            deadline: travel.deadline,
            slippage: travel.slippage,
            home: class.home.and_then(first_of).filter(|at| venues[*at as usize].plan.count == 1),
            target: target.and_then(first_of),
            ..TravellersSpec::default()
        };
        let travellers = bridges::of_class(context, path, &as_travellers, &all)?;
        if !matches!(travellers.policy, PolicyPlan::Bridge { .. } | PolicyPlan::Move { .. }) {
            if_written(context, &target_path, "only `Bridge` and `Move` have a given target");
        }
        if travellers.policy.is_together() {
            let why = "those who trade `Together` have funds on every venue, so it does not decide where they trade";
            if_minor(context, &format!("economy.classes.{index}.home"), why);
        }
        let given = travellers
            .target
            .filter(|_| matches!(travellers.policy, PolicyPlan::Bridge { .. } | PolicyPlan::Move { .. }));
        if given
            .zip(travellers.policy.bridge())
            .is_some_and(|(target, bridge)| !all.bridges[bridge as usize].serves(target))
        {
            return Err(context.error(&target_path, "their bridge does not lead there"));
        }
        if let Some((_, fleet)) = economy.located.iter().find(|(kind, _)| *kind == TxKind::Swap)
            && travellers.policy.trades()
            && travellers.policy != PolicyPlan::Local
            && given.map(u64::from) != first_of(*fleet)
        {
            let error = context.error(
                &target_path,
                "`economy.located` has swaps on one venue only, and they trade elsewhere",
            );
            return Err(error.help("use `strategy: Bridge()` with that venue as the `target`"));
        }
        // A home may close, so it is drawn from where the class's funds are.
        travelling_classes.push(TravellersPlan {
            rate_milli_tps: class.rate_milli_tps,
            home: None,
            ..travellers
        });
    }
    Ok(travelling_classes)
}

pub(super) fn written(economy: &EconomyModel, at: usize, fleet_of: impl Fn(usize) -> Node) -> Node {
    let travellers = &economy.travellers[at];
    let bridge = travellers.policy.bridge().and_then(|at| economy.bridge_names().nth(at as usize));
    GroupBuilder::default()
        .with("strategy", bridges::written_policy(travellers.policy, text(&bridge.unwrap_or_default())))
        .maybe("target", travellers.target.map(|venue| fleet_of(venue as usize)))
        .with("size", real(travellers.value_ppm))
        .with("size_p90", quantity(Factor(travellers.value_p90_ppm)))
        .with("deadline", quantity(Duration(travellers.deadline_ns)))
        .with("slippage", real(travellers.slippage_ppb / PPB))
        .choice("Travel")
}
