//! The bridges of the scenario's economy: how they are resolved and written back.

use super::{GWEI, Member, VenueRef, venue_named};
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::sections::bridges::{self, BridgeSpec, RelayerKeys};
use crate::sections::markets::PPB;
use crate::sections::rollups::SectionResolver;
use sim_model::keys::group::{GroupBuilder, list, quantity, text};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Price, Share};
use sim_model::model::limits::BRIDGES_MAX;
use sim_model::model::{EconomyModel, FleetModel, VenueBridge};
use sim_model::rollup::bridge::params::BridgeKind;

pub(super) fn resolve(
    context: &Context<'_>,
    specs: Option<&[BridgeSpec]>,
    members: &[Member],
    fleets: &[FleetModel],
) -> Result<Vec<VenueBridge>, ScenarioError> {
    let (default, mut resolved) = ([BridgeSpec::Relayed(RelayerKeys::default())], Vec::<VenueBridge>::new());
    let specs = specs.unwrap_or(&default);
    context.at_most("economy.bridges", specs.len(), BRIDGES_MAX, "bridges")?;
    let rollups: Vec<u32> =
        members.iter().filter(|member| member.at < fleets.len()).map(|member| member.at as u32).collect();
    for (index, spec) in specs.iter().enumerate() {
        let keys = SectionResolver { context, section: &format!("economy.bridges.{index}") };
        let named = |name: &VenueRef| venue_named(context, &keys.path("between"), name, members);
        let between =
            spec.keys().between.as_ref().map(|names| names.iter().map(named).collect()).transpose()?;
        let skips_l1 = rollups.len() < members.len() && matches!(spec, BridgeSpec::Interop { .. });
        let bridge = VenueBridge {
            between: between.or_else(|| skips_l1.then(|| rollups.clone())),
            ..between_all(spec)
        };
        bridge.kind.iter().try_for_each(|kind| bridges::check_fee(&keys, kind))?;
        let name = bridge.name_at(index);
        if resolved.iter().enumerate().any(|(at, other)| other.name_at(at) == name) {
            return Err(same_name(&keys, &name));
        }
        for member in members.iter().filter(|member| bridge.serves(member.at)) {
            if let Some(why) =
                bridge.kind.as_ref().and_then(|kind| bridges::obstacle(kind, fleets.get(member.at)))
            {
                let error = context.error(keys.section, format!("it cannot serve `{}`: {why}", member.name));
                return Err(error.help("name the other venues in `between`"));
            }
        }
        resolved.push(bridge);
    }
    Ok(resolved)
}

/// The bridge without its `between`.
pub(super) fn between_all(spec: &BridgeSpec) -> VenueBridge {
    let ((name, kind), keys, relayers) = (spec.kind().unzip(), spec.keys(), spec.relayers());
    let fee_ppm = kind.as_ref().map_or(0, |kind| kind.fee_ppb() / PPB);
    VenueBridge {
        between: None,
        fee_ppm: relayers.map_or(fee_ppm, |relayers| relayers.fee.0),
        flat_wei: keys.flat.map_or(if relayers.is_some() { 10_000 * GWEI } else { 0 }, |flat| flat.0),
        delay_ns: relayers.map_or(0, |relayers| relayers.delay.0),
        kind,
        name: keys.name.clone().or(name.map(str::to_owned)),
    }
}

/// The error about the second bridge with a name.
pub(super) fn same_name(keys: &SectionResolver<'_>, name: &str) -> ScenarioError {
    keys.context.error(keys.section, format!("two bridges are called `{name}`")).help("add `name: \"...\"`")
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
    let has_relayers = matches!(bridge.effective_kind(), BridgeKind::Intents { .. });
    let group = GroupBuilder::default()
        .maybe("name", bridge.name.as_deref().map(text))
        .maybe("between", bridge.between.as_ref().map(|fleets| list(fleets.iter().map(name).collect())))
        .with("flat", quantity(Price(bridge.flat_wei)))
        .maybe("delay", has_relayers.then(|| quantity(Duration(bridge.delay_ns))));
    match &bridge.kind {
        Some(kind) => bridges::written(group, kind),
        None => group.with("fee", quantity(Share(bridge.fee_ppm))).choice("Relayed"),
    }
}
