//! `economy.bridges`: the keys, and how they are resolved and written back.

use super::{GWEI, Member, SECOND_NS, share, venue_named};
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::sections::bridges::{self, BridgeSpec};
use crate::sections::rollups::SectionResolver;
use schemars::JsonSchema;
use serde::Deserialize;
use sim_model::keys::group::{GroupBuilder, list, quantity};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Price, Share};
use sim_model::model::limits::{BRIDGES_MAX, PRICE_MAX_WEI};
use sim_model::model::{EconomyModel, FleetModel, VenueBridge};
use sim_model::rollup::bridge::params::{BridgeKind, BridgePlan};

/// A bridge between venues.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct VenueBridgeSpec {
    /// The fleets that it connects, by name; "main" is the L1. Default: all venues, but only the rollups under `Interop`.
    pub between: Option<Vec<String>>,
    /// Its fee as a share of a swap's size, unless it has a `kind`. Default: 0.0006.
    pub fee: Option<Share>,
    /// Its fee per transfer, with the user's effort. Allowed: 0 to 1 eth. Default: "10000 gwei" with relayers, else 0.
    pub flat: Option<Price>,
    /// How long a relayer waits after the deposit's confirmation. Allowed: 0 to 1 h. Default: "1 s".
    pub delay: Option<Duration>,
    /// How it works: one of the bridges of a fleet, without their `between`. Default: `Intents` with an unlimited inventory.
    pub kind: Option<BridgeSpec>,
}

pub(super) fn resolve(
    context: &Context<'_>,
    specs: Option<&[VenueBridgeSpec]>,
    members: &[Member],
    fleets: &[FleetModel],
) -> Result<Vec<VenueBridge>, ScenarioError> {
    let (default, mut resolved) = ([VenueBridgeSpec::default()], Vec::<VenueBridge>::new());
    let specs = specs.unwrap_or(&default);
    context.at_most("economy.bridges", specs.len(), BRIDGES_MAX, "bridges")?;
    for (index, spec) in specs.iter().enumerate() {
        let keys = SectionResolver { context, section: &format!("economy.bridges.{index}") };
        let bridge = bridge(&keys, spec, members, fleets)?;
        let name = bridge.name_at(index);
        if resolved.iter().enumerate().any(|(at, other)| other.name_at(at) == name) {
            return Err(context
                .error(&keys.path("kind"), format!("two bridges are called `{name}`"))
                .help("add `name: \"...\"`"));
        }
        for member in members.iter().filter(|member| bridge.serves(member.at)) {
            if let Some(why) =
                bridge.kind.as_ref().and_then(|kind| bridges::obstacle(kind, fleets.get(member.at)))
            {
                let error =
                    context.error(&keys.path("kind"), format!("it cannot serve `{}`: {why}", member.name));
                return Err(error.help("name the other venues in `between`"));
            }
        }
        resolved.push(bridge);
    }
    Ok(resolved)
}

fn bridge(
    keys: &SectionResolver<'_>,
    spec: &VenueBridgeSpec,
    members: &[Member],
    fleets: &[FleetModel],
) -> Result<VenueBridge, ScenarioError> {
    let (context, count) = (keys.context, members.iter().map(|member| member.count).sum());
    let bridge = spec
        .kind
        .as_ref()
        .map(|kind| bridges::bridge(context, keys.path("kind"), count, kind))
        .transpose()?;
    let has_relayers = bridge.as_ref().is_none_or(|bridge| matches!(bridge.kind, BridgeKind::Intents { .. }));
    let misplaced = [
        (
            "kind.between",
            bridge.as_ref().is_some_and(|bridge| bridge.between.is_some()),
            "venues are named in the `between` beside `kind`",
        ),
        (
            "fee",
            bridge.is_some() && spec.fee.is_some(),
            "the fee is that of the `kind`, as in `Intents(fee: 0.001)`",
        ),
        ("delay", !has_relayers && spec.delay.is_some(), "only `Intents` has relayers that could wait"),
    ];
    if let Some((field, _, problem)) = misplaced.into_iter().find(|(_, is_set, _)| *is_set) {
        return Err(context.error(&keys.path(field), problem));
    }
    let named = |name: &String| venue_named(context, &keys.path("between"), name, members);
    let rollups: Vec<u32> =
        members.iter().filter(|member| member.at < fleets.len()).map(|member| member.at as u32).collect();
    let skips_l1 =
        rollups.len() < members.len() && bridge.as_ref().is_some_and(|bridge| bridge.kind.is_interop());
    let between = spec.between.as_ref().map(|names| names.iter().map(named).collect()).transpose()?;
    let (flat_wei, delay_ns) = if has_relayers { (10_000 * GWEI, SECOND_NS) } else { (0, 0) };
    let (name, kind) = bridge.map(|bridge| (bridge.name, bridge.kind)).unzip();
    Ok(VenueBridge {
        between: between.or(skips_l1.then_some(rollups)),
        fee_ppm: share(keys, "fee", spec.fee, kind.as_ref().map_or(600, |kind| kind.fee_ppb() / 1_000))?,
        flat_wei: context.between(
            &keys.path("flat"),
            spec.flat.map_or(flat_wei, |flat| flat.0),
            (0, PRICE_MAX_WEI),
            Price,
        )?,
        delay_ns: keys.duration(
            "delay",
            spec.delay.map_or(delay_ns, |delay| delay.0),
            (0, 3_600 * SECOND_NS),
        )?,
        kind,
        name,
    })
}

/// Names two venues that no chain of bridges connects.
pub(super) fn apart(economy: &EconomyModel, fleets: &[FleetModel]) -> Option<String> {
    let venues: Vec<usize> = (0..fleets.len()).filter(|at| fleets[*at].venue.is_some()).collect();
    let mut reached = vec![*venues.first()?];
    let connects = |from: usize, to: usize| {
        economy.bridges.iter().any(|bridge| bridge.serves(from) && bridge.serves(to))
    };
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

pub(super) fn written(bridge: &VenueBridge, name: impl Fn(&u32) -> Node) -> Node {
    let explicit_bridge = bridge.name.clone().zip(bridge.kind.clone()).map(|(name, kind)| BridgePlan {
        name,
        between: None,
        kind,
    });
    let has_relayers = matches!(bridge.effective_kind(), BridgeKind::Intents { .. });
    GroupBuilder::default()
        .maybe("between", bridge.between.as_ref().map(|fleets| list(fleets.iter().map(name).collect())))
        .maybe("fee", explicit_bridge.is_none().then(|| quantity(Share(bridge.fee_ppm))))
        .with("flat", quantity(Price(bridge.flat_wei)))
        .maybe("delay", has_relayers.then(|| quantity(Duration(bridge.delay_ns))))
        .maybe("kind", explicit_bridge.as_ref().map(bridges::written_bridge))
        .node()
}
