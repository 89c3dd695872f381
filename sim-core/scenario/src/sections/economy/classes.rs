//! `economy.classes`: the keys, and how they are resolved and written back.

use super::{AmountSpec, Member, TravelSpec, VenueRef, WHOLE_PPM, amounts, venue_named, written_amount};
use crate::describe::kind_name;
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::sections::rollups::SectionResolver;
use crate::sections::workload::{self, UsersSpec};
use sim_model::keys::group::{GroupBuilder, choice, names, quantity, text, whole};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Price, Share, TxRate};
use sim_model::keys::{Keys, thousands};
use sim_model::model::limits::{SHARE_MAX, TX_RATE_MAX_MILLI};
use sim_model::model::{ClassModel, EconomyModel, Policy};
use sim_model::net::params::LatencyTable;
use sim_model::rollup::bridge::params::PolicyPlan;
use sim_model::rollup::economy::params::PLAIN_CLASS;
use sim_model::workload::params::TxKind;
use std::collections::BTreeMap;

const CLASSES_MAX: usize = 8;

/// Users who are alike.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct ClassSpec {
    /// Name shown in reports; unique, and not "users". Default: "class 1" and so on, and the strategy in words in a fleet's own economy.
    pub name: Option<String>,
    /// The actions that they consider. Allowed: from 0. Default: "10 tx/s", and "1 tx/s" for the travellers of a fleet.
    #[cost(None)]
    pub rate: Option<TxRate>,
    /// In place of `rate`, the share of the fleet's `demand` that they make up. Only in a fleet's own economy. Default: all of it under
    /// the policy `Choice`.
    #[key(range = "0..=1")]
    pub share: Option<Share>,
    /// Kinds of actions with their weights. Travellers have none. Default: as `economy.demand.mix`.
    pub mix: Option<BTreeMap<String, u64>>,
    /// What an action is worth. Default: as `economy.value`.
    pub value: AmountSpec,
    /// What a second of waiting costs. Default: as `economy.waiting`.
    pub waiting: AmountSpec,
    /// Where they are, as regions with weights. Each needs a node. Default: where the nodes are.
    pub regions: Option<BTreeMap<String, u64>>,
    /// The fleet on which their funds stay, or "main" for the L1. In a fleet's own economy, the number of a rollup, from 0. Default: they
    /// start as `venue.users` and `shares` say, and move in an equilibrium under the policies `Home` and `Cheapest`.
    pub home: Option<VenueRef>,
    /// Where they act, unless that costs more than the action is worth. A fleet's own classes have `Travel` or `Choice`, act at any cost,
    /// and have no `mix`, `value`, `waiting` or `regions`. Default: Cheapest.
    pub policy: Option<ClassPolicySpec>,
}

/// Where users act.
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum ClassPolicySpec {
    /// Where their funds are.
    Home,
    /// Where their funds are or beyond a bridge, whichever is cheapest.
    Cheapest,
    /// They have funds everywhere and need no bridge. Equally cheap rollups are weighted as `venue.users`, `shares` or `home` says.
    Choice {
        /// The extra cost that makes a rollup e times less likely (logit choice). The smaller it is, the more strictly users take the
        /// cheapest.
        #[key(default = "100 gwei", range = "1 wei..=1 eth")]
        scale: Price,
    },
    /// They trade or move tokens across rollups by a fixed strategy.
    Travel(TravelSpec),
}

/// `plain` holds the defaults.
pub(super) fn resolve(
    context: &Context<'_>,
    specs: &[ClassSpec],
    plain: &ClassModel,
    demand: &UsersSpec,
    members: &[Member],
    latency: &LatencyTable,
) -> Result<Vec<ClassModel>, ScenarioError> {
    context.at_most("economy.classes", specs.len(), CLASSES_MAX, "classes")?;
    let mut classes: Vec<ClassModel> = Vec::new();
    for (index, spec) in specs.iter().enumerate() {
        let keys = SectionResolver { context, section: &format!("economy.classes.{index}") };
        let name = spec.name.clone().unwrap_or_else(|| format!("class {}", index + 1));
        if name == PLAIN_CLASS || classes.iter().any(|class| class.name == name) {
            let error = context.error(&keys.path("name"), format!("two classes are called `{name}`"));
            return Err(error.help(format!("rename it; `{PLAIN_CLASS}` are those of `economy.demand`")));
        }
        let mut regions = Vec::new();
        for (region, weight) in spec.regions.iter().flatten() {
            let field = format!("regions.{region}");
            regions.push((
                keys.region(&field, region, latency)?,
                context.between(&keys.path(&field), *weight, (1, SHARE_MAX), thousands)?,
            ));
        }
        let [value, waiting] = amounts(&keys, [spec.value, spec.waiting], [plain.value, plain.waiting])?;
        let travelling = classes.iter().filter_map(|class| class.policy.travellers()).count() as u32;
        classes.push(ClassModel {
            name,
            rate_milli_tps: context.between(
                &keys.path("rate"),
                spec.rate.map_or(10_000, |rate| rate.0),
                (0, TX_RATE_MAX_MILLI),
                TxRate,
            )?,
            mix: match (&spec.policy, &spec.mix) {
                (Some(ClassPolicySpec::Travel(_)), None) => vec![(TxKind::Swap, 1)],
                (Some(ClassPolicySpec::Travel(_)), Some(_)) => {
                    let error = context.error(&keys.path("mix"), "travellers only swap and bridge");
                    return Err(error.help("leave it out"));
                }
                (_, None) => plain.mix.clone(),
                (_, mix) => partial_mix(&keys, mix.as_ref(), demand)?,
            },
            value,
            waiting,
            regions,
            home: spec
                .home
                .as_ref()
                .map(|name| venue_named(context, &keys.path("home"), name, members))
                .transpose()?,
            policy: match spec.policy {
                None | Some(ClassPolicySpec::Cheapest) => Policy::Cheapest,
                Some(ClassPolicySpec::Home) => Policy::Home,
                Some(ClassPolicySpec::Travel(_)) => Policy::Travel(travelling),
                Some(ClassPolicySpec::Choice { scale }) => Policy::Choice { scale_wei: scale.0 },
            },
        });
    }
    Ok(classes)
}

/// The mix of one class, which need not call the application.
pub(super) fn partial_mix(
    keys: &SectionResolver<'_>,
    mix: Option<&BTreeMap<String, u64>>,
    demand: &UsersSpec,
) -> Result<Vec<(TxKind, u64)>, ScenarioError> {
    let is_called = mix.is_none_or(|mix| mix.contains_key(kind_name(TxKind::Application)));
    let application = demand.application.clone().filter(|_| is_called);
    workload::mix(
        keys.context,
        keys.section,
        &UsersSpec { mix: mix.cloned(), application, ..UsersSpec::default() },
    )
}

/// The mix of some classes together. It has all of their kinds.
pub(super) fn blend<'a>(
    classes: impl Iterator<Item = &'a ClassModel>,
    all_milli_tps: u64,
) -> BTreeMap<String, u64> {
    let mut blend = BTreeMap::new();
    for class in classes {
        let whole =
            class.mix.iter().map(|(_, weight)| *weight as f64).sum::<f64>() * all_milli_tps.max(1) as f64;
        for (kind, weight) in &class.mix {
            let ppm =
                (*weight as f64 * class.rate_milli_tps as f64 / whole * WHOLE_PPM as f64).round() as u64;
            *blend.entry(kind_name(*kind).to_owned()).or_default() += ppm.max(1);
        }
    }
    blend
}

/// Refuses a class that can reach no venue with any kind of its mix.
pub(super) fn check_reach(context: &Context<'_>, economy: &EconomyModel) -> Result<(), ScenarioError> {
    let is_stranded = |class: &ClassModel| {
        let strategy = class.policy.travellers().map(|at| economy.travellers[at].policy);
        let Some(home) = class.home.filter(|_| strategy.is_none_or(|strategy| strategy == PolicyPlan::Local))
        else {
            return false;
        };
        let is_bridged = |to: u32| {
            economy.bridges.iter().any(|bridge| bridge.serves(home as usize) && bridge.serves(to as usize))
        };
        let reaches = |to: u32| to == home || class.policy == Policy::Cheapest && is_bridged(to);
        class
            .mix
            .iter()
            .all(|(kind, _)| economy.located.iter().any(|(located, to)| located == kind && !reaches(*to)))
    };
    economy.classes.iter().position(is_stranded).map_or(Ok(()), |index| {
        let problem = "this class can reach no venue: `economy.located` puts all kinds of its mix elsewhere";
        Err(context
            .error(&format!("economy.classes.{index}.home"), problem)
            .help("give it `policy: Cheapest` and a bridge, or another `home`"))
    })
}

pub(super) fn written(
    class: &ClassModel,
    home: Option<Node>,
    travel: impl Fn(usize) -> Node,
    latency: &LatencyTable,
) -> Node {
    let regions = class
        .regions
        .iter()
        .map(|(region, weight)| (latency.regions[usize::from(*region)].name.clone(), whole(*weight)));
    let mix = class.mix.iter().map(|(kind, weight)| (kind_name(*kind).to_owned(), whole(*weight)));
    let policy = match class.policy {
        Policy::Home => choice("Home"),
        Policy::Travel(at) => travel(at as usize),
        Policy::Cheapest => choice("Cheapest"),
        Policy::Choice { scale_wei } => {
            GroupBuilder::default().with("scale", quantity(Price(scale_wei))).choice("Choice")
        }
    };
    GroupBuilder::default()
        .with("name", text(&class.name))
        .with("rate", quantity(TxRate(class.rate_milli_tps)))
        .maybe("mix", class.policy.travellers().is_none().then(|| names(mix)))
        .with("value", written_amount(class.value))
        .with("waiting", written_amount(class.waiting))
        .maybe("regions", (!class.regions.is_empty()).then(|| names(regions)))
        .maybe("home", home)
        .with("policy", policy)
        .node()
}
