//! Fleets of rollups: where their sequencers and gateways are.

use super::{Builder, SetupError, economy_plan};
use crate::execution::builder::{BlockExecutor, ExecutionCache};
use crate::kernel::ids::NodeId;
use crate::rollup::fleet::{Fleet, FleetSetup};
use crate::scenario::model::{FleetModel, NodesModel};
use crate::simulation::world::ChainState;
use crate::workload::params::UsersPlan;
use parallel_evm::Executor;
use std::sync::Arc;

impl Builder<'_> {
    /// A fleet with chain number `index`; `chains` are those before it.
    pub(super) fn fleet(
        &self,
        index: u32,
        plan: &FleetModel,
        chains: &[ChainState],
    ) -> Result<ChainState, SetupError> {
        let l1 = match chains.get(plan.l1 as usize) {
            Some(ChainState::Blocks(l1)) if l1.offers.is_some() => l1,
            _ => {
                let problem = format!("fleet `{}`: its L1 is not a chain with blobs", plan.name);
                return Err(SetupError::Plan(problem));
            }
        };
        if plan.is_based() && !self.plan.chains[plan.l1 as usize].consensus.keeps_time() {
            return Err(SetupError::Plan(format!(
                "fleet `{}`: a based rollup needs an L1 with `Slots`",
                plan.name
            )));
        }
        let last_slot = l1.last_slot;
        let slot_ns = l1.plan.slot_ns;
        // Venues differ only in their rates, which the contracts do not depend on, so they share one genesis.
        let rate_milli_tps = if plan.venue.is_some() { 1 } else { plan.demand.rate_milli_tps };
        let users = UsersPlan { rate_milli_tps, ..plan.demand.clone() };
        let whole = economy_plan(&users, plan.site(), plan.options.application.as_ref())?;
        let (economy, genesis) = self.resources.economies.get_for(&whole)?;
        // Blocks of rollups are not executed twice, so none is kept.
        let cache = Arc::new(ExecutionCache::new(0));
        let engine = Executor::new(self.engine()).with_programs(plan.has_programs());
        let [arbitrageurs, searchers, providers] =
            self.machines.traders(self.plan, index, plan).map(|nodes| self.with_regions(nodes));
        let position = index as usize - self.plan.chains.len();
        let setup = FleetSetup {
            chain: index,
            plan: plan.released(),
            seed: self.plan.seed,
            economy,
            genesis,
            executor: BlockExecutor::new(engine, cache).with_fork(plan.fork),
            // Rollups have clients of their own.
            pricing: NodesModel { clients: Vec::new(), ..self.plan.nodes.clone() }
                .pricing(&plan.execution, &plan.state)?,
            gateways: self.machines.rpc_nodes(self.plan, &plan.demand),
            sequencers: self.machines.sequencers[position].clone(),
            arbitrageurs,
            searchers,
            bridges: self.with_regions(self.machines.bridge_nodes(self.plan, index, plan)),
            schedule: l1.schedule.clone(),
            // Based rollups need one more for what arrives after the last batch was built.
            last_slot: last_slot + 1,
            providers,
            slot_ns,
            last_ns: slot_ns * u64::from(last_slot),
        };
        let fleet = Fleet::of(
            plan.clone(),
            setup,
            self.machines.followers[position].clone(),
            self.venue_start(position),
            self.plan.chains[plan.l1 as usize].limits.fork,
        )
        .map_err(|e| SetupError::Plan(format!("fleet `{}`: {e}", plan.name)))?;
        Ok(ChainState::Fleet(Box::new(fleet)))
    }

    fn with_regions(&self, nodes: Vec<NodeId>) -> Vec<(NodeId, u32)> {
        nodes.into_iter().map(|node| (node, self.placement[node.index()].0.into())).collect()
    }
}
