//! What a venue charges for data, and what its posting takes and costs in the steady state.
//!
//! **Captures** that a rollup passes on the price of a byte in a full batch, and itself bears the cost of batches that a deadline
//! leaves half empty, and of proofs. **Leaves out** a margin, and the switch to calldata under `Cheaper`.

use sim_model::chain::blob::BLOB_PAYLOAD_BYTES;
use sim_model::chain::fee_market::blob::GAS_PER_BLOB;
use sim_model::chain::fork::Fork;
use sim_model::kernel::math;
use sim_model::rollup::model::FleetModel;
use sim_model::rollup::params::DataPlan;
use sim_model::rollup::venue::data_layer::CERTIFICATE_GAS;

/// The L1's base fee and blob fee in wei, and its gas rules.
#[derive(Clone, Copy, Debug)]
pub(crate) struct L1Prices {
    pub gas_wei: f64,
    pub blob_gas_wei: f64,
    pub fork: Fork,
}

/// One batch of a venue.
struct Batch {
    blobs: f64,
    /// On the L1.
    gas: f64,
    /// What an external layer charges.
    external_wei: f64,
}

impl Batch {
    fn cost_wei(&self, venue: &FleetModel, prices: L1Prices) -> f64 {
        let gas_wei = prices.gas_wei + venue.batcher.tip_wei as f64;
        self.gas * gas_wei + self.blobs * GAS_PER_BLOB as f64 * prices.blob_gas_wei + self.external_wei
    }
}

pub(super) fn full_bytes(venue: &FleetModel) -> f64 {
    (if venue.is_based() { venue.batch_capacity_bytes() } else { venue.full_batch_bytes() }) as f64
}

fn batch(venue: &FleetModel, bytes: f64, fork: Fork) -> Batch {
    let plan = &venue.batcher;
    if let Some(layer) = venue.data_layer {
        return Batch {
            blobs: 0.0,
            gas: CERTIFICATE_GAS as f64,
            external_wei: layer.cost_wei(bytes as u64) as f64,
        };
    }
    if matches!(plan.data, DataPlan::Calldata { .. }) {
        return Batch { blobs: 0.0, gas: fork.data_gas(bytes as u64, 0) as f64, external_wei: 0.0 };
    }
    let filled = bytes / BLOB_PAYLOAD_BYTES as f64;
    if plan.sharing {
        // Only the rollups of one node share a blob, and each blob has a transaction.
        let blobs = filled.max(f64::from(venue.sequencers) / f64::from(venue.count));
        return Batch { blobs, gas: blobs * fork.call_gas() as f64, external_wei: 0.0 };
    }
    // A batch that its deadline closes leaves half of its last blob empty on average.
    Batch {
        blobs: (filled + 0.5)
            .clamp(1.0, if venue.is_based() { plan.max_blobs } else { plan.target_blobs }.into()),
        gas: fork.call_gas() as f64,
        external_wei: 0.0,
    }
}

/// What a user pays for a compressed byte, wei.
pub(crate) fn byte_wei(venue: &FleetModel, prices: L1Prices) -> f64 {
    if venue.is_l1() {
        return 0.0;
    }
    batch(venue, full_bytes(venue), prices.fork).cost_wei(venue, prices) / full_bytes(venue)
}

/// The posting of a venue per second.
pub(super) struct PostingRate {
    pub blobs: f64,
    pub gas: f64,
    pub cost_wei: f64,
}

/// The posting of a venue that has this many compressed bytes and transactions per second.
pub(super) fn posting(venue: &FleetModel, bytes_per_s: f64, txs_per_s: f64, prices: L1Prices) -> PostingRate {
    if txs_per_s <= 0.0 || venue.is_l1() {
        return PostingRate { blobs: 0.0, gas: 0.0, cost_wei: 0.0 };
    }
    let by_deadline = 1.0 / (venue.batcher.max_delay_ns as f64 / 1e9 + 1.0 / txs_per_s);
    let slot_s = venue.rules.block_ns as f64 / 1e9;
    let batches = match venue.is_based() {
        true => -math::exp_m1(-txs_per_s * slot_s) / slot_s,
        false => (bytes_per_s / full_bytes(venue)).max(by_deadline),
    };
    let mut each = batch(venue, bytes_per_s / batches, prices.fork);
    each.gas += venue.proof.map_or(0.0, |proof| proof.gas as f64);
    PostingRate {
        blobs: batches * each.blobs,
        gas: batches * each.gas,
        cost_wei: batches * each.cost_wei(venue, prices),
    }
}
