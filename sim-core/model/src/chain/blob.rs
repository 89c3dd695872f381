//! Blob sizes: the capacity of a blob, and the network traffic of a block's blobs.
//!
//! **Captures** the size of blobs on the gossip network, each whole ([`Sampling::Full`], as before Fusaka) or as columns
//! ([`Sampling::Columns`], EIP-7594), who has custody of which ([`Custody`]), and their size when sent to a proposer.
//! Their price is [`super::fee_market::blob`]'s. **Leaves out** commitments and proofs as data: they only have a length.
//! **Parameters** [`BlobPlan`]. **Source** EIP-4844, EIP-7594. **Checked against** sizes computed by hand below.

use super::fee_market::blob::{BLOB_BYTES, BlobMarket, BlobParent, GAS_PER_BLOB};
use crate::keys::Settings;
use serde::{Deserialize, Serialize};

/// Payload that fits into a blob, bytes: 31 whole bytes and 6 bits of each of 4,096 field elements, less a
/// length (OP Stack specification, "Blob encoding": (4 * 31 + 3) * 1024 - 4).
pub const BLOB_PAYLOAD_BYTES: u64 = 130_044;
/// Commitment and proof of a whole blob, bytes.
const PROOF_BYTES: u64 = 96;
/// A cell: one blob's part of a column (64 field elements), bytes.
const CELL_BYTES: u64 = 2_048;
/// Proof of a cell, or commitment beside it, bytes.
const CELL_PROOF_BYTES: u64 = 48;
/// Columns of an extended blob.
pub const COLUMNS: u64 = 128;
/// Columns a node samples (EIP-7594, `SAMPLES_PER_SLOT`).
const SAMPLED: u32 = 8;

/// The blob rules of a chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(BlobKeys)]
pub struct BlobPlan {
    /// Name of the schedule, or `given`.
    pub schedule: String,
    /// Numbers of blobs and their price.
    #[key(flatten)]
    pub market: BlobMarket,
    /// Excess blob gas at the start, which sets the first price. Allowed: 0 to 60 times the update fraction. Default: that of
    /// the reserve price of EIP-7918, a sixteenth of `chain.base_fee`; 0 before "osaka".
    #[key(excess: u64)]
    #[cost(Blobs, Capacity)]
    pub initial_excess: u64,
    /// How blobs propagate.
    pub sampling: Sampling,
    /// Blobs added to every block by parties that are not simulated, regardless of the fee; with `chain.blob_pool`, in place of its
    /// distribution. Allowed: 0 to `max`. Default: 0; that distribution with `chain.blob_pool`, as in the preset `mainnet`.
    #[key(default = 0)]
    #[serde(default, skip_serializing_if = "is_zero")]
    pub others: u32,
    /// The custody of columns.
    #[serde(default)]
    #[key(flatten)]
    pub custody: Custody,
}

fn is_zero(others: &u32) -> bool {
    *others == 0
}

/// Which nodes have custody of which columns, and the availability of blobs in their pools.
///
/// The defaults are mainnet's: 24.8 % of 3,334 nodes announced in June 2026 that they keep all columns, 60 % the four or
/// eight that a node has to keep, the rest something between (aubury.org, "PeerDAS has a custody count trap"). A node's
/// client needs about 7 ms to hand over a blob from its pool (ethpandaops, investigation of January 2026).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[serde(default)]
#[settings(CustodyKeys)]
pub struct Custody {
    /// Number of subnets simulated for the 128 columns, a power of two: with 16, eight columns form one message. 128 is
    /// exact but slower, and matters for private blobs on slow links. Allowed: as many as `columns` needs, up to 128.
    /// Default: 16, or what `columns` needs.
    #[key]
    pub subnets: u32,
    /// Share of nodes that custody all columns, selected by highest stake, then by fastest uplink.
    /// Default: 0.25, or 0 where `columns` is given.
    #[key(supernodes: Real, range = "0..=1")]
    pub supernodes_ppm: u64,
    /// Share of blocks whose blobs are already in every node's mempool, so that all nodes help to publish them.
    /// Default: 0.75, as on mainnet, where the other blocks have builders' private transactions.
    #[key(pooled: Real, range = "0..=1")]
    pub pooled_ppm: u64,
    /// The time to fetch a blob from that pool, ns.
    pub fetch_ns: u64,
}

impl Default for Custody {
    fn default() -> Self {
        Self { subnets: 16, supernodes_ppm: 250_000, pooled_ppm: 750_000, fetch_ns: 7_000_000 }
    }
}

/// The part of the blobs that a node downloads and forwards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Sampling {
    /// All of them.
    #[default]
    Full,
    /// This many of the 128 columns.
    Columns(u32),
}

impl BlobPlan {
    /// The rules of a schedule of [`super::fee_market::blob::SCHEDULES`].
    pub fn named(schedule: &str) -> Option<Self> {
        let peer_das = matches!(schedule, "osaka" | "bpo1" | "bpo2");
        Some(Self {
            schedule: schedule.to_owned(),
            market: BlobMarket::named(schedule)?,
            initial_excess: 0,
            sampling: if peer_das { Sampling::Columns(SAMPLED) } else { Sampling::Full },
            others: 0,
            custody: Custody::default(),
        })
    }

    /// Excess blob gas of the block after one with this excess, number of blobs and base fee (wei per gas).
    pub fn next_excess(&self, excess_gas: u64, blobs: u32, base_fee_wei: u64) -> u64 {
        let used_gas = u64::from(blobs) * GAS_PER_BLOB;
        self.market.next_excess(BlobParent { excess_gas, used_gas, base_fee_wei })
    }

    /// Maximum number of blobs in a block.
    pub fn max_blobs(&self) -> u32 {
        u32::try_from(self.market.max_blobs).unwrap_or(u32::MAX)
    }

    /// The size of a block's blobs at every node that forwards them, bytes.
    pub fn gossip_bytes(&self, blobs: u32) -> u64 {
        let blobs = u64::from(blobs);
        match self.sampling {
            Sampling::Full => blobs * (BLOB_BYTES + PROOF_BYTES),
            Sampling::Columns(columns) => blobs * u64::from(columns) * (CELL_BYTES + 2 * CELL_PROOF_BYTES),
        }
    }

    /// The number of messages in which the blobs of a block propagate.
    pub fn parts(&self, blobs: u32) -> u32 {
        match self.sampling {
            Sampling::Full => blobs,
            Sampling::Columns(columns) => columns,
        }
    }

    /// Size of each of these messages, bytes.
    pub fn part_bytes(&self, blobs: u32) -> u64 {
        self.gossip_bytes(blobs) / u64::from(self.parts(blobs).max(1))
    }

    /// The number of messages for a block's blobs, each in a subnet of its own where they are columns, and the size of one,
    /// bytes.
    pub fn messages(&self, blobs: u32) -> (u32, u64) {
        match self.sampling {
            Sampling::Full => (blobs, self.part_bytes(blobs)),
            Sampling::Columns(_) => {
                let columns = COLUMNS.div_ceil(self.custody.subnets.max(1).into());
                (self.custody.subnets, columns * u64::from(blobs) * (CELL_BYTES + 2 * CELL_PROOF_BYTES))
            }
        }
    }

    /// Subnets that an ordinary node is in.
    pub fn subnets_a_node(&self) -> u32 {
        match self.sampling {
            Sampling::Full => 0,
            Sampling::Columns(columns) => {
                let subnets = u64::from(columns) * u64::from(self.custody.subnets);
                (subnets.div_ceil(COLUMNS) as u32).clamp(1, self.custody.subnets)
            }
        }
    }

    /// Messages with blobs of a block that a node receives at least once, mean.
    pub fn messages_a_node(&self, blobs: u32) -> f64 {
        match self.sampling {
            Sampling::Full => f64::from(blobs),
            Sampling::Columns(_) => {
                let all = self.custody.supernodes_ppm as f64 / 1e6;
                all * f64::from(self.custody.subnets) + (1.0 - all) * f64::from(self.subnets_a_node())
            }
        }
    }

    /// Traffic of the transaction pool that keeps this many blobs per block at every node, in each direction, bit/s.
    pub fn pool_bps(&self, blobs: u32, slot_ns: u64) -> u64 {
        let bits =
            u128::from(self.sidecar_bytes(blobs)) * 8 * u128::from(self.custody.pooled_ppm) / 1_000_000;
        u64::try_from(bits * 1_000_000_000 / u128::from(slot_ns.max(1))).unwrap_or(u64::MAX)
    }

    /// The size of some columns of this many blobs, with their proofs and commitments, bytes.
    pub fn cell_bytes(blobs: u32, columns: u64) -> u64 {
        u64::from(blobs) * columns * (CELL_BYTES + 2 * CELL_PROOF_BYTES)
    }

    /// The size of a sampler's fetch of a transaction: all proofs, and the cells of some columns (EIP-8070), bytes.
    pub fn sample_bytes(&self, blobs: u32, columns: u64) -> u64 {
        self.sidecar_bytes(blobs) - u64::from(blobs) * BLOB_BYTES.saturating_sub(columns * CELL_BYTES)
    }

    /// The size of a transaction's blobs when sent to a proposer, bytes: whole, with a proof per cell where blobs are sampled.
    pub fn sidecar_bytes(&self, blobs: u32) -> u64 {
        let proofs = match self.sampling {
            Sampling::Full => PROOF_BYTES,
            Sampling::Columns(_) => CELL_PROOF_BYTES * (COLUMNS + 1),
        };
        u64::from(blobs) * (BLOB_BYTES + proofs)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn eight_columns_are_an_eighth_of_the_blob_and_proofs() {
        let plan = BlobPlan::named("bpo2").expect("a schedule");
        assert_eq!(plan.gossip_bytes(1), 8 * (2_048 + 96));
        assert_eq!((plan.parts(3), plan.part_bytes(3)), (8, 3 * 2_144));
        assert_eq!(plan.sidecar_bytes(2), 2 * (131_072 + 129 * 48));
        assert_eq!((plan.messages(3), plan.subnets_a_node()), ((16, 8 * 3 * 2_144), 1));
        assert_eq!(plan.messages_a_node(3), 0.25 * 16.0 + 0.75);
        // Two blobs with their proofs in three of four slots of 12 s.
        assert_eq!(plan.pool_bps(2, 12_000_000_000), 2 * (131_072 + 129 * 48) * 8 * 3 / 4 / 12);
        let single = Custody { subnets: 128, ..plan.custody };
        let single = BlobPlan { custody: single, ..plan.clone() };
        assert_eq!((single.messages(3), single.subnets_a_node()), ((128, 3 * 2_144), 8));
        let whole = BlobPlan { sampling: Sampling::Full, ..plan };
        assert_eq!(whole.gossip_bytes(3), 3 * (131_072 + 96));
        assert_eq!((whole.parts(3), whole.part_bytes(3)), (3, 131_168));
    }
}
