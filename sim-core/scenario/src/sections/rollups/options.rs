//! The keys of a fleet that depend on its other settings: its application, its machines, the sustained gas limit, batches in flight.

use super::{FleetSpec, SectionResolver, machines};
use crate::error::ScenarioError;
use crate::sections::application;
use crate::warnings::if_written;
use sim_model::keys::group::{GroupBuilder, flag, real};
use sim_model::model::{FleetModel, NodesModel};
use sim_model::net::params::LatencyTable;

impl SectionResolver<'_> {
    /// Completes an otherwise resolved fleet.
    pub(super) fn complete(
        &self,
        spec: &FleetSpec,
        fleet: &mut FleetModel,
        nodes: &mut NodesModel,
        latency: &LatencyTable,
    ) -> Result<(), ScenarioError> {
        let context = self.context;
        if fleet.followers == 0 {
            if_written(context, &self.path("follower"), "the fleet has no followers");
        }
        let (demand, gas_limit, site) = (self.path("demand"), fleet.rules.gas_limit, fleet.site());
        let application = spec.demand.as_ref().and_then(|demand| demand.application.as_ref());
        let application = application.map(|application_spec| {
            application::resolve(context, &demand, application_spec, &fleet.demand, gas_limit, site)
        });
        fleet.application = application.transpose()?;
        fleet.in_flight = spec.batch.in_flight.map(|count| count as u32);
        fleet.sequencer = self.machines(&fleet.name, "sequencer", &spec.sequencer, nodes, latency)?;
        fleet.sequencers_have_stake = spec.staked.unwrap_or(false);
        fleet.follower = self.machines(&fleet.name, "follower", &spec.follower, nodes, latency)?;
        fleet.sustain_ppm = spec.sustain.map(|share| share.0);
        Ok(())
    }
}

/// Adds the keys that differ from their defaults, apart from `batch.in_flight`.
pub(super) fn written(group: GroupBuilder, fleet: &FleetModel, latency: &LatencyTable) -> GroupBuilder {
    group
        .maybe("sequencer", machines::written(&fleet.sequencer, &fleet.name, "sequencer", latency))
        .maybe("staked", (!fleet.is_based()).then(|| flag(fleet.sequencers_have_stake)))
        .maybe("follower", machines::written(&fleet.follower, &fleet.name, "follower", latency))
        .maybe("sustain", fleet.sustain_ppm.map(real))
}
