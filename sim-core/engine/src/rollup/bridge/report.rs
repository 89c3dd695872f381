//! Builds the records of bridges at the end of a run.

use super::Bridges;
use super::transfers::Transfer;
use crate::rollup::directory::{TxRef, VenuesView};
use crate::rollup::liquidity::float;
use crate::rollup::venue::labels::PostSighting;
use parallel_evm::U256;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::rollup::bridge::params::BridgeKind;
use sim_model::rollup::bridge::record::{BridgeRecord, CrossingRecord};
use sim_model::rollup::dependencies::Awaited;
use sim_model::rollup::record::RollupsRecord;
use sim_model::workload::economy::RESERVE;

impl Bridges {
    /// When an RPC node saw the blocks on the L1 that others depend on.
    pub fn awaited_at(&self, venues: &VenuesView<'_>, rpc_node: u32) -> Awaited {
        Awaited::new(&self.dependencies, |venue, handle| {
            let rollups = &venues.site(venue).rollups;
            let batch = rollups.batcher.batches().get(venues.tx(TxRef { venue, handle }).batch as usize);
            batch
                .and_then(|batch| rollups.labels.get(batch.post, rpc_node))
                .map_or([None; 2], PostSighting::times)
        })
    }

    /// Adds the records of bridges and transfers. `paid_wei` gives what a fleet's post paid, if it is on the canonical L1.
    pub fn record(
        &self,
        chain: u32,
        paid_wei: &dyn Fn((u32, u32)) -> Option<u128>,
        end_ns: u64,
        measured: [u64; 2],
        into: &mut RollupsRecord,
    ) {
        for (number, bridge) in (0..).zip(self.transfers.bridges.iter()) {
            let inventory = self.relayers.inventory(number);
            // After the users have stopped, relayers are only repaid.
            let [idle_mean, owed_mean] = inventory.means(measured[1].min(end_ns));
            let claims = self.settlement.claims_of(&self.transfers, number);
            let paid: Vec<u128> = claims.filter_map(paid_wei).collect();
            into.bridges.push(BridgeRecord {
                chain,
                name: bridge.name.clone(),
                kind: bridge.kind.name().to_owned(),
                idle_mean,
                owed_mean,
                claims_wei: paid.iter().sum(),
                claims: paid.len() as u64,
            });
            if matches!(bridge.kind, BridgeKind::Intents { .. }) {
                into.inventories.extend(inventory.samples(chain, number));
            }
        }
        let measured = |ns: u64| (measured[0]..measured[1]).contains(&ns);
        let part = |amount: U256| float(amount) / RESERVE as f64;
        let time = |ns: u64| (ns > 0).then_some(ns);
        let transfer = |transfer: &Transfer| CrossingRecord {
            chain,
            bridge: transfer.bridge,
            from: transfer.from,
            to: transfer.to,
            amount: part(transfer.amount),
            fee: part(transfer.fee),
            asked_ns: transfer.asked_ns,
            sent_ns: time(transfer.sent_ns),
            ready_ns: time(transfer.ready_ns),
            derived_ns: time(transfer.derived_ns),
            arrived_ns: time(transfer.arrived_ns),
            settled_ns: time(transfer.settled_ns),
            stage: transfer.stage,
            waited: transfer.waited,
            measured: measured(transfer.asked_ns),
        };
        // In an order that does not depend on how events of different nodes were interleaved.
        let mut transfers: Vec<&Transfer> = self.transfers.all().iter().collect();
        transfers.cold_sort_by_key(|transfer| transfer.id());
        into.crossings.extend(transfers.into_iter().map(transfer));
    }
}
