//! The keys of a fleet that set how its data leaves the sequencer: steady batchers, an external layer, and the followers' feed.

use super::{FleetSpec, SectionResolver};
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::warnings::if_written;
use sim_model::keys::Keys;
use sim_model::keys::units::GasAmount;
use sim_model::model::{ChainModel, FleetModel, Model};
use sim_model::rollup::bridge::params::BridgeKind;
use sim_model::rollup::params::DataPlan;

/// A venue passes the blob fee on to its users, so it pays up to this much, wei.
const VENUE_BLOB_FEE_WEI: u64 = 1_000_000_000_000_000;

/// What followers get of each block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Keys)]
pub enum ReplicationSpec {
    /// Its transactions, which they execute.
    Blocks,
    /// The accounts and slots that it changed, which they write and hash without executing anything.
    StateDiffs,
}

/// Sets these keys of an otherwise resolved fleet.
pub(super) fn resolve(
    section: &SectionResolver<'_>,
    spec: &FleetSpec,
    fleet: &mut FleetModel,
    is_venue: bool,
    l1: &ChainModel,
) -> Result<(), ScenarioError> {
    let (context, batch) = (section.context, &spec.batch);
    let refuse = |field: &str, problem: &str| Err(context.error(&section.path(field), problem));
    fleet.is_steady = !fleet.is_based() && batch.steady.unwrap_or(is_venue || l1.epochs().is_some());
    if is_venue && batch.keys.max_blob_fee.is_none() {
        fleet.batcher.max_blob_fee_median_wei = VENUE_BLOB_FEE_WEI;
    }
    fleet.applies_diffs = spec.replication == Some(ReplicationSpec::StateDiffs);
    fleet.fanout = spec.fanout.map(|count| count as u32);
    if fleet.bridges.iter().any(|bridge| bridge.kind == BridgeKind::VerifiedInterop) {
        let problem = "rollups that verify each other get whole blocks from each other's sequencers";
        match (fleet.applies_diffs, fleet.fanout) {
            (true, _) => return refuse("replication", problem),
            (_, Some(_)) => return refuse("fanout", problem),
            _ => {}
        }
    }
    let Some(layer) = &batch.external else { return Ok(()) };
    if fleet.derivers > 0 {
        return refuse("derivers", "derivers fetch batches from the L1, and these go to an external layer");
    }
    if fleet.batcher.sharing {
        return refuse("batch.sharing", "batches on an external layer use no blobs");
    }
    fleet.data_layer = Some(context.settings(&section.path("batch.external"), layer)?);
    // The presets' thresholds are made for the size of blobs.
    fleet.batcher.throttle.take_if(|_| batch.throttle_at.is_none() && batch.controller.is_none());
    Ok(())
}

/// Warns about transactions that no block of the L1 has room for.
fn oversized(context: &Context<'_>, l1: &ChainModel, fleet: &FleetModel, index: usize) {
    let batch_gas = match fleet.batcher.data {
        DataPlan::Calldata { max_bytes } | DataPlan::Cheaper { max_bytes } if fleet.data_layer.is_none() => {
            l1.limits.fork.data_gas(max_bytes.into(), 0)
        }
        _ => 0,
    };
    let proof_gas = fleet.proof.map_or(0, |proof| proof.gas);
    for (field, what, gas) in [("batch.data", "a full batch", batch_gas), ("proof", "a proof", proof_gas)] {
        if gas > l1.gas_limit / 2 {
            let (gas, limit) = (GasAmount(gas), GasAmount(l1.gas_limit));
            let message = format!(
                "{what} takes {gas} on the L1, where rollups get at most half of `chain.gas_limit` ({limit}), so it is never \
                 included and holds up what follows it"
            );
            context.warn(&format!("rollups.{index}.{field}"), message);
        }
    }
}

pub(super) fn warnings(context: &Context<'_>, model: &Model, index: usize) {
    let fleet = &model.rollups[index];
    let idle = |field: &str, why: &str| if_written(context, &format!("rollups.{index}.{field}"), why);
    if fleet.followers == 0 {
        ["replication", "fanout"].into_iter().for_each(|field| idle(field, "the fleet has no followers"));
    } else if fleet.fanout.is_some_and(|fanout| fanout >= fleet.followers) {
        idle("fanout", "the sequencer then sends each block to all followers, as it does anyway");
    }
    if fleet.data_layer.is_some() {
        for field in ["target_blobs", "max_blobs", "data", "max_blob_fee", "max_blob_fee_p90"] {
            idle(&format!("batch.{field}"), "batches go to the external layer");
        }
    }
    oversized(context, &model.chains[0], fleet, index);
}
