//! The keys of a fleet that limit its blocks apart from gas, its fork and its tips.

use super::{FleetSpec, Section};
use crate::scenario::error::ScenarioError;
use crate::scenario::limits::PRICE_MAX_WEI;
use crate::scenario::model::FleetModel;
use crate::scenario::units::{Price, Size};
use crate::scenario::written::group::{Group, choice, quantity, whole};

/// The OP Stack stores the scalar in 16 bits.
const DA_FOOTPRINT_MAX: u64 = u16::MAX as u64;
const SIZE_BYTES: (u64, u64) = (1_000, 1_000_000_000);

/// Sets the keys that differ from the defaults in an otherwise resolved fleet.
pub(super) fn resolve(
    section: &Section<'_>,
    spec: &FleetSpec,
    fleet: &mut FleetModel,
) -> Result<(), ScenarioError> {
    let (context, limits) = (section.context, fleet.limits());
    let footprint = |gas| section.count("da_footprint", gas, 0, DA_FOOTPRINT_MAX).map(u64::from);
    let size = |size: Size| match size.0 {
        0 => Ok(0),
        bytes => context.between(&section.path("size_limit"), bytes, SIZE_BYTES, Size),
    };
    let tip = |tip: Price| context.between(&section.path("tip"), tip.0, (0, PRICE_MAX_WEI), Price);
    fleet.da_footprint =
        spec.da_footprint.map(footprint).transpose()?.filter(|gas| *gas != limits.da_footprint);
    fleet.block_size_bytes =
        spec.size_limit.map(size).transpose()?.filter(|bytes| *bytes != limits.size_bytes);
    fleet.tip_wei =
        spec.tip.map(tip).transpose()?.filter(|wei| fleet.takes_tips() && *wei != fleet.median_tip_wei());
    Ok(())
}

pub(super) fn written(group: Group, fleet: &FleetModel) -> Group {
    let limits = fleet.limits();
    group
        .with("da_footprint", whole(limits.da_footprint))
        .with("size_limit", quantity(Size(limits.size_bytes)))
        .with("fork", choice(fleet.fork.name()))
        .maybe("tip", fleet.tip_wei.map(|wei| quantity(Price(wei))))
}
