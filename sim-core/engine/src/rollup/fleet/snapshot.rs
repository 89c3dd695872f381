//! Builds the views in [`crate::rollup::look`] from the parts of a running fleet, without changing them.

use super::RollupFleet;
use crate::consensus::l1::L1View;
use crate::rollup::look::{
    BUSIEST_MAX, FleetMachines, FleetView, Followed, RECENT_MAX, RollupView, TxEvent, TxStep, TxView,
};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::math;
use sim_model::rollup::record::Party;
use std::cmp::Reverse;

pub(super) fn fleet_view(fleet: &RollupFleet, l1: &impl L1View, follow: Option<Followed>) -> FleetView {
    let core = &fleet.site.rollups.core;
    let posted =
        fleet.site.rollups.batcher.posts().iter().filter(|post| !post.is_proof && !post.blocks.is_empty());
    let mut busiest: Vec<usize> = (0..core.active.len()).collect();
    let key = |place: &usize| (Reverse(core.active[*place].totals.gas_used), core.active[*place].number);
    if busiest.len() > BUSIEST_MAX {
        busiest.select_nth_unstable_by_key(BUSIEST_MAX, key);
        busiest.truncate(BUSIEST_MAX);
    }
    busiest.cold_sort_by_key(key);
    let latest = (0..core.txs.len() as u32)
        .rev()
        .take_while(|tx| core.txs.has(*tx as usize))
        .filter(|tx| core.rpc_node_of(*tx).party != Party::Arbitrageur);
    let mut view = FleetView {
        name: fleet.model().name.clone(),
        rollups: fleet.model().count.into(),
        active: core.active.len() as u64,
        submitted: core.txs.len() as u64,
        executed: core.executed,
        dropped: core.dropped,
        batches: fleet.site.rollups.batcher.batches().len() as u64,
        samples: fleet.samples.taken().to_vec(),
        batches_posted: posted.map(|post| post.batches.len() as u64).sum(),
        busiest: busiest.into_iter().map(|place| rollup_view(fleet, place)).collect(),
        recent: latest.take(RECENT_MAX).map(|tx| tx_view(fleet, l1, tx)).collect(),
        trips: fleet
            .of_demand(|demand, venues| {
                Some(demand.population.trips.as_ref()?.latest_trips(venues, &demand.bridges.transfers))
            })
            .flatten()
            .unwrap_or_default(),
        ..FleetView::default()
    };
    for (place, rollup) in core.active.iter().enumerate() {
        view.waiting += fleet.site.rollups.sequencing.waiting(place);
        view.gas_used += rollup.totals.gas_used;
        view.unposted_bytes += rollup.unposted_bytes;
    }
    match follow {
        Some(Followed::Tx(tx)) if (tx as usize) < core.txs.len() && core.txs.has(tx as usize) => {
            view.followed = Some(tx_view(fleet, l1, tx));
        }
        Some(Followed::Trip(trip)) => {
            view.followed_trip = fleet
                .of_demand(|demand, venues| {
                    demand.population.trips.as_ref()?.trip_view(venues, &demand.bridges.transfers, trip)
                })
                .flatten()
        }
        _ => {}
    }
    view
}

pub(super) fn machines(fleet: &RollupFleet, region: impl Fn(u32) -> usize) -> FleetMachines {
    let config = &fleet.site.rollups.core.config;
    FleetMachines {
        hosts: config.hosts.iter().map(|node| node.0).collect(),
        follower_regions: config.followers.clone().map(region).collect(),
        followers_each: config.plan.followers,
    }
}

fn rollup_view(fleet: &RollupFleet, place: usize) -> RollupView {
    let rollup = &fleet.site.rollups.core.active[place];
    RollupView {
        number: rollup.number,
        blocks: rollup.totals.blocks,
        gas_used: rollup.totals.gas_used,
        base_fee_wei: rollup.base_fee_wei,
        waiting: fleet.site.rollups.sequencing.waiting(place),
        unposted_bytes: rollup.unposted_bytes,
        batches: fleet.site.rollups.batcher.closed(place),
        price: fleet.site.rollups.core.log_price(place).map(math::exp),
    }
}

fn tx_view(fleet: &RollupFleet, l1: &impl L1View, handle: u32) -> TxView {
    let tx = &fleet.site.rollups.core.txs[handle as usize];
    let rpc_node = fleet.site.rollups.core.rpc_node_of(handle).node.0;
    let sequencer = fleet.site.rollups.core.config.sequencer(tx.rollup).0;
    let mut steps = vec![TxStep { what: TxEvent::HandedIn, at_ns: tx.submitted_ns, node: rpc_node }];
    let mut push = |what: TxEvent, at_ns: u64, node: u32| {
        if at_ns > 0 {
            steps.push(TxStep { what, at_ns, node });
        }
    };
    push(TxEvent::Received, tx.received_ns, sequencer);
    push(TxEvent::Executed, tx.executed_ns, sequencer);
    push(TxEvent::Confirmed, tx.soft_ns, rpc_node);
    if let Some(batch) = fleet.site.rollups.batcher.batches().get(tx.batch as usize) {
        let (number, transactions, bytes) = (batch.number, batch.transactions, batch.compressed_bytes);
        push(TxEvent::Batched { batch: number, transactions, bytes }, batch.closed_ns, sequencer);
        let seen = |post: u32| fleet.site.rollups.labels.get(post, tx.rpc_node.into());
        let awaited = fleet.awaited_at(tx.rpc_node.into()).unwrap_or_default();
        let delayed = |times| awaited.delay((tx.rollup, tx.position), times);
        if let Some(inclusion) = seen(batch.post) {
            let [executed_ns, final_ns] = delayed(inclusion.times());
            if let (Some(at_ns), Some(block)) = (executed_ns, inclusion.block()) {
                push(TxEvent::Posted { slot: l1.ledger().id(block).slot }, at_ns, rpc_node);
            }
            push(TxEvent::Settled, final_ns.unwrap_or(0), rpc_node);
        }
        let proven_ns = seen(batch.proof).and_then(|inclusion| delayed(inclusion.times())[1]);
        let window_ns = fleet.model().proof.map_or(0, |proof| proof.window_ns);
        push(TxEvent::Proven, proven_ns.map_or(0, |ns| ns + window_ns), rpc_node);
    }
    // An RPC node may get the receipt of its transaction after the L1 has it.
    steps.cold_sort_by_key(|step| step.at_ns);
    let kind = fleet.model().demand.mix[usize::from(tx.kind)].0;
    let region = fleet.site.rollups.core.rpc_node_of(handle).region;
    TxView { number: handle, rollup: tx.rollup, kind, region, fate: tx.fate, steps }
}
