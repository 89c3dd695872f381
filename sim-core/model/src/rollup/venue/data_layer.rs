//! An external data availability layer, to which a fleet posts instead of the L1.
//!
//! **Captures.** A batch is uploaded at the fleet's throughput, of which each sequencer node has an equal part, or at the node's
//! uplink rate if that is less. After the layer's latency, a certificate is posted on the L1 as a small transaction. **Leaves out**
//! the layer's own network, other customers, a price that follows demand, and that uploads share the uplink with other traffic.
//! **Parameters** [`DataLayerModel`]. **Checked against** closed forms in `tests/it/rollup_data_layer.rs`.

use crate::keys::Settings;
use serde::{Deserialize, Serialize};

/// The gas of the L1 transaction with a certificate (our estimate).
pub const CERTIFICATE_GAS: u64 = 60_000;
/// The size of that transaction.
pub const CERTIFICATE_BYTES: u64 = 1_000;

/// An external data availability layer as one fleet uses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(ExternalSpec)]
pub struct DataLayerModel {
    /// The rate at which it takes the fleet's compressed batches.
    #[key(throughput: BitRate, required, range = "1 kbit/s..=1000 Gbit/s")]
    #[cost(DataLayer, Capacity)]
    pub throughput_bps: u64,
    /// Time from the end of an upload until its certificate.
    #[key(latency: Duration, default = "10 s", range = "0..=24 h")]
    #[cost(DataLayer)]
    pub latency_ns: u64,
    /// Its price per megabyte.
    #[key(price: Price, default = 0, range = "0..=1 eth")]
    pub wei_per_mb: u64,
    /// A batch is due once it has this many compressed bytes.
    #[key(size: Size, default = "16 MB", range = "10 kB..=1 GB")]
    #[cost(None)]
    pub batch_bytes: u64,
}

impl DataLayerModel {
    /// What it charges for a batch, wei.
    pub fn cost_wei(&self, bytes: u64) -> u128 {
        u128::from(bytes) * u128::from(self.wei_per_mb) / 1_000_000
    }

    /// How long a batch takes at the rate of one of `hosts` nodes, ns.
    pub fn upload_ns(&self, bytes: u64, hosts: usize) -> u64 {
        let ns = u128::from(bytes) * 8_000_000_000 * hosts as u128 / u128::from(self.throughput_bps.max(1));
        u64::try_from(ns).unwrap_or(u64::MAX / 4)
    }
}
