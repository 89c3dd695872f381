//! The keys of a fleet that depend on its other settings: costs, users' choice, the sustained gas limit, batches in flight.

use super::{FleetSpec, SectionResolver, machines};
use crate::error::ScenarioError;
use crate::sections::application;
use crate::warnings::if_written;
use schemars::JsonSchema;
use serde::Deserialize;
use sim_model::keys::group::{GroupBuilder, flag, quantity, real};
use sim_model::keys::units::{Price, Real};
use sim_model::model::{FleetModel, NodesModel, limits};
use sim_model::net::params::LatencyTable;
use sim_model::rollup::model::ChoicePlan;
use sim_model::workload::params::TxKind;

/// The maximum number of rollups that users choose among: every RPC node receives a quote for every block of each.
const CHOICES_MAX: u32 = 256;

/// What slippage and waiting are worth to users.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CostsSpec {
    /// What one second of waiting for a confirmation costs a user. Allowed: 0 to 1 eth. Default: 0.
    pub waiting: Option<Price>,
    /// What the reserve of one token is worth in a pool that holds all liquidity, ether. It converts slippage and bridge
    /// fees. Allowed: 0.001 to 1,000,000,000. Default: `market.worth_eth`, which excludes it.
    pub worth_eth: Option<Real>,
}

/// Users who choose their rollup by expected cost: gas, L1 data, slippage and waiting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChoiceSpec {
    /// The extra cost that makes a rollup e times less likely (logit choice). The smaller it is, the more strictly users
    /// take the cheapest. Allowed: 1 wei to 1 eth.
    pub scale: Price,
    /// The share of the users who choose; the others are drawn by `shares`. Allowed: 0 to 1. Default: 1.
    #[serde(default)]
    pub share: Option<Real>,
}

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
        let path = self.path("costs.worth_eth");
        if spec.costs.worth_eth.is_some() && fleet.worth_milli_eth().is_some() {
            return Err(context
                .error(&path, "`market.worth_eth` already sets this")
                .help("leave one of them out"));
        }
        let worth = |eth: Real| context.between(&path, eth.0, (1_000, 1_000_000_000_000_000), Real);
        let worth_milli_eth = spec.costs.worth_eth.map(worth).transpose()?.map(|ppm| ppm / 1_000);
        let (waiting, prices) = (spec.costs.waiting.map_or(0, |price| price.0), (0, limits::PRICE_MAX_WEI));
        let has_worth = worth_milli_eth.or(fleet.worth_milli_eth()).is_some();
        if fleet.followers == 0 {
            if_written(context, &self.path("follower"), "the fleet has no followers");
        }
        let (demand, gas_limit, site) = (self.path("demand"), fleet.rules.gas_limit, fleet.site());
        let application = spec.demand.as_ref().and_then(|demand| demand.application.as_ref());
        let application = application.map(|application_spec| {
            application::resolve(context, &demand, application_spec, &fleet.demand, gas_limit, site)
        });
        let mut choice = spec.choice.map(|choice| self.choice(choice, fleet, has_worth)).transpose()?;
        // No error, so that a search over the number of rollups can begin at one.
        if choice.take_if(|_| fleet.count == 1).is_some() {
            let why = "users choose among the rollups of their own fleet, and it has one; raise `count`, or see `economy`";
            if_written(context, &self.path("choice"), why);
        }
        fleet.application = application.transpose()?;
        fleet.waiting_wei_per_s = context.between(&self.path("costs.waiting"), waiting, prices, Price)?;
        fleet.worth_milli_eth = worth_milli_eth;
        fleet.in_flight = spec.batch.in_flight.map(|count| count as u32);
        fleet.sequencer = self.machines(&fleet.name, "sequencer", &spec.sequencer, nodes, latency)?;
        fleet.sequencers_have_stake = spec.staked.unwrap_or(false);
        fleet.follower = self.machines(&fleet.name, "follower", &spec.follower, nodes, latency)?;
        fleet.sustain_ppm = spec.sustain.map(|share| share.0);
        fleet.choice = choice;
        Ok(())
    }

    fn choice(
        &self,
        spec: ChoiceSpec,
        fleet: &FleetModel,
        has_worth: bool,
    ) -> Result<ChoicePlan, ScenarioError> {
        let refuse = |problem: String| Err(self.context.error(&self.path("choice"), problem));
        let swaps = fleet.demand.mix.iter().any(|(kind, share)| *kind == TxKind::Swap && *share > 0);
        if fleet.count > CHOICES_MAX {
            return refuse(format!(
                "users choose among at most {CHOICES_MAX} rollups, and there are {}",
                fleet.count
            ));
        }
        if swaps && fleet.liquidity.is_some() {
            if !has_worth {
                return refuse(
                    "users cannot weigh slippage against fees without `costs.worth_eth`".to_owned(),
                );
            }
            if fleet.demand.trade.is_some_and(|trade| !trade.pools.is_constant() || trade.providers > 0) {
                return refuse(
                    "users can only predict slippage in `Constant` pools whose providers stay".to_owned(),
                );
            }
        }
        let share = spec.share.map_or(1_000_000, |share| share.0);
        Ok(ChoicePlan {
            share_ppm: self.context.between(&self.path("choice.share"), share, (0, 1_000_000), Real)?,
            scale_wei: self.price("choice.scale", spec.scale.0)?,
        })
    }
}

/// Adds the keys that differ from their defaults, apart from `batch.in_flight`.
pub(super) fn written(group: GroupBuilder, fleet: &FleetModel, latency: &LatencyTable) -> GroupBuilder {
    let costs = GroupBuilder::default()
        .with("waiting", quantity(Price(fleet.waiting_wei_per_s)))
        .maybe("worth_eth", fleet.worth_milli_eth.map(|milli| real(milli.saturating_mul(1_000))));
    let has_costs = fleet.waiting_wei_per_s > 0 || fleet.worth_milli_eth.is_some();
    let choice = |choice: ChoicePlan| {
        GroupBuilder::default()
            .with("scale", quantity(Price(choice.scale_wei)))
            .with("share", real(choice.share_ppm))
            .node()
    };
    group
        .maybe("sequencer", machines::written(&fleet.sequencer, &fleet.name, "sequencer", latency))
        .maybe("staked", (!fleet.is_based()).then(|| flag(fleet.sequencers_have_stake)))
        .maybe("follower", machines::written(&fleet.follower, &fleet.name, "follower", latency))
        .maybe("sustain", fleet.sustain_ppm.map(real))
        .maybe("choice", fleet.choice.map(choice))
        .maybe("costs", has_costs.then(|| costs.node()))
}
