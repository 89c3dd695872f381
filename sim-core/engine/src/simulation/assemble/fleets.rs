//! Fleets of rollups: where their sequencers and RPC nodes are.

use super::{Builder, SetupError, economy_plan};
use crate::consensus::protocols::nakamoto::Nakamoto;
use crate::execution::builder::{BlockExecutor, ExecutionCache};
use crate::rollup::fleet::{FleetSetup, RollupFleet};
use crate::simulation::world::ChainState;
use crate::workload::economy::EconomyPlan;
use parallel_evm::Executor;
use sim_model::consensus::params::ConsensusPlan;
use sim_model::kernel::ids::NodeId;
use sim_model::model::{FleetModel, NodesModel};
use sim_model::workload::params::UsersPlan;
use std::sync::Arc;

impl Builder<'_> {
    /// A fleet with chain number `index`; `chains` are those before it.
    pub(super) fn fleet(
        &self,
        index: u32,
        fleet_model: &FleetModel,
        chains: &mut [ChainState],
    ) -> Result<Box<RollupFleet>, SetupError> {
        let l1 = match chains.get_mut(fleet_model.l1 as usize) {
            Some(ChainState::Blocks(l1)) if l1.offers.is_some() => l1,
            _ => {
                let problem = format!("fleet `{}`: its L1 is not a chain with blobs", fleet_model.name);
                return Err(SetupError::Invalid(problem));
            }
        };
        let last_slot = l1.last_slot;
        let slot_ns = l1.plan.slot_ns;
        // Venues differ only in their rates, which the contracts do not depend on, so they share one genesis.
        let rate_milli_tps = if fleet_model.venue.is_some() { 1 } else { fleet_model.demand.rate_milli_tps };
        let users = UsersPlan { rate_milli_tps, ..fleet_model.demand.clone() };
        let site = if fleet_model.is_l1() {
            self.model.chains[fleet_model.l1 as usize].site()
        } else {
            fleet_model.site()
        };
        let whole = economy_plan(&users, site, fleet_model.application.as_ref())?;
        let (economy, genesis) =
            self.resources.economies.get_for(&EconomyPlan { fee: fleet_model.pool_fee(), ..whole })?;
        // Blocks of rollups are not executed twice, so none is kept.
        let cache = Arc::new(ExecutionCache::new(0));
        let engine = Executor::new(self.engine()).with_programs(fleet_model.has_programs());
        let [arbitrageurs, searchers, providers] =
            self.machines.traders(self.model, index, fleet_model).map(|nodes| self.with_regions(nodes));
        let position = index as usize - self.model.chains.len();
        let (bridges, membership) =
            (self.machines.bridge_nodes(self.model, index, fleet_model), self.membership(position));
        let rpc_nodes = self.machines.rpc_nodes(self.model, &fleet_model.demand);
        // A deposit, a payout and the action itself can each miss a slot.
        let bridged_slots = if fleet_model.is_carried() && !bridges.is_empty() { 3 } else { 0 };
        // Miners may have found the planned blocks before the users stop.
        let mined = match &self.model.chains[fleet_model.l1 as usize].consensus {
            ConsensusPlan::Nakamoto(mining) => Nakamoto::new(mining.clone()).found_by(
                self.model.seed,
                fleet_model.l1,
                slot_ns * u64::from(last_slot + 1),
            ),
            _ => 0,
        };
        let setup = FleetSetup {
            chain: index,
            seed: self.model.seed,
            economy,
            genesis,
            executor: BlockExecutor::new(engine, cache).with_fork(fleet_model.fork),
            // Rollups have clients of their own.
            pricing: super::pricing(
                &NodesModel { clients: Vec::new(), ..self.model.nodes.clone() },
                &fleet_model.execution,
                &fleet_model.state,
            )?,
            steps: super::path::step_times(self.model, &fleet_model.steps).map_err(SetupError::Invalid)?,
            // The first RPC node operates the L1's bridges.
            sequencers: self
                .machines
                .sequencers
                .get(position)
                .cloned()
                .unwrap_or_else(|| vec![rpc_nodes[0].0]),
            gateways: rpc_nodes,
            arbitrageurs,
            searchers,
            bridges: self.with_regions(bridges),
            schedule: l1.schedule.clone(),
            // Based rollups need one more for what arrives after the last batch was built.
            last_slot: last_slot.max(mined) + 1 + bridged_slots,
            providers,
            slot_ns,
            last_ns: match self.model.chains[fleet_model.l1 as usize].consensus.keeps_time() {
                true => slot_ns * u64::from(last_slot),
                false => u64::MAX,
            },
        };
        let mut fleet = RollupFleet::of(
            fleet_model.clone(),
            setup,
            self.machines.followers.get(position).cloned().unwrap_or_default(),
            membership,
            self.model.chains[fleet_model.l1 as usize].limits,
        )
        .map_err(|e| SetupError::Invalid(format!("fleet `{}`: {e}", fleet_model.name)))?;
        if let Some(based) = fleet.site.rollups.sequencing.based_mut()
            && !self.model.chains[fleet_model.l1 as usize].consensus.keeps_time()
        {
            based.predict_slots();
            l1.offers.iter_mut().for_each(|offers| offers.has_based = true);
        }
        l1.offers.iter_mut().for_each(|offers| offers.notices_all |= fleet_model.is_carried());
        if let Some(users) = l1.source.users_mut().filter(|_| fleet_model.is_l1()) {
            let config = &fleet.site.rollups.core.config;
            users.host_guests(config.genesis_of(0), config.first_prices(0));
        }
        Ok(Box::new(fleet))
    }

    fn with_regions(&self, nodes: Vec<NodeId>) -> Vec<(NodeId, u32)> {
        nodes.into_iter().map(|node| (node, self.placement[node.index()].0.into())).collect()
    }
}
