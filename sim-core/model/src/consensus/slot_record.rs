//! What happened in one slot of a chain with a [`BeaconPlan`](super::beacon::BeaconPlan).

use crate::kernel::math::nearest_rank;
use crate::kernel::time::SimTime;
use serde::{Deserialize, Serialize};

/// One slot, with or without a block. Times are ns after its start, and are `None` if they were not reached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlotRecord {
    /// Chain index.
    pub chain: u32,
    /// Slot.
    pub slot: u32,
    /// The node that built the block or its payload, if not the proposer.
    pub builder: Option<u64>,
    /// The relay that was to publish the block.
    pub relay: Option<u64>,
    /// When the proposer signed the block.
    pub signed_ns: Option<u64>,
    /// Attestations due.
    pub attestations: Option<u64>,
    /// Those of them that the canonical chain includes with the right target. After its last block, these are the ones
    /// that the next block could include, or none if the chain has halted; `None` if such a slot is not measured.
    pub included: Option<u64>,
    /// The p50, p67 and p95 of when an attestation was verified, over all deliveries to its subnet's members.
    pub attested_ns: [Option<u64>; 3],
    /// The median time at which aggregates were published.
    pub aggregated_ns: Option<u64>,
    /// When 50 % and 95 % of the nodes had verified aggregates with two thirds of the slot's attestations.
    pub quorum_ns: [Option<u64>; 2],
    /// The slot's epoch minus that of the canonical chain's justified checkpoint.
    pub epochs_since_justification: Option<u64>,
    /// The same for the finalised checkpoint; 2 in a healthy chain with 32 slots per epoch.
    pub epochs_since_finality: Option<u64>,
    /// When 50 % and 95 % of the nodes had their columns of the block's blobs.
    pub columns_ns: [Option<u64>; 2],
    /// Nodes that looked for the block's blobs in their blobpool.
    pub pool_lookups: Option<u64>,
    /// Those of them that did not find all.
    pub pool_misses: Option<u64>,
    /// When 50 % and 95 % of the nodes had verified the proofs that they need, or all proofs if they need none.
    pub proofs_ns: [Option<u64>; 2],
    /// The blobs that were published with the slot's block, in time or not; `None` without a block or a blob market.
    pub published_blobs: Option<u64>,
    /// The effective balance of all validators after the last canonical block so far, gwei. The inactivity leak lowers it.
    pub effective_balance_gwei: Option<u64>,
    /// When the slot's block was first confirmed by the fast confirmation rule, or final, at 50 % and 95 % of the nodes.
    pub confirmed_ns: [Option<u64>; 2],
    /// By subnet. Empty without observers or columns.
    pub sightings: Vec<Sighting>,
}

/// When any observer first had the columns of a subnet, in ns after the slot's start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sighting {
    /// It had received them by gossip.
    pub seen_ns: Option<u64>,
    /// It had also verified their proofs.
    pub verified_ns: Option<u64>,
    /// It had computed them from its blobpool, after which it does not receive them any more.
    pub computed_ns: Option<u64>,
}

impl SlotRecord {
    /// When observers had seen a share of the columns, and at least one.
    pub fn seen_ns(&self, permille: u32) -> Option<u64> {
        percentiles(
            self.sightings.iter().map(|sighting| sighting.seen_ns.map(SimTime)),
            SimTime(0),
            [permille],
        )[0]
    }
}

/// Percentiles of times, as ns after `start`. A time that was not reached ranks last.
pub fn percentiles<const N: usize>(
    times: impl ExactSizeIterator<Item = Option<SimTime>>,
    start: SimTime,
    permille: [u32; N],
) -> [Option<u64>; N] {
    let count = times.len() as u64;
    let mut reached: Vec<SimTime> = times.flatten().collect();
    permille.map(|permille| {
        let rank = nearest_rank(count, permille) as usize;
        (1..=reached.len()).contains(&rank).then(|| (*reached.select_nth_unstable(rank - 1).1 - start).0)
    })
}
