//! How blocks are made and filled beyond the ideal protocol: plain data, as a model carries it.

use crate::keys::Settings;
use crate::net::params::MachinesPlan;
use serde::{Deserialize, Serialize};

/// How the blocks of a chain are built and sent. The default is a whole block, built by its proposer up to the gas limit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[serde(default)]
#[settings(BuildingKeys)]
pub struct BuildingPlan {
    /// Blocks or payloads (EIP-8101) are sent in this many slices, so that building, sending and replay overlap. A block has at most one slice per
    /// transaction. Default: 1.
    #[key(range = "1..=64", write_none)]
    pub slices: Option<u32>,
    /// A block holds only as much gas as its builder expects to execute in this time, and at most `chain.gas_limit`. Default: none.
    #[key(build_time: Duration, range = "1 ms..=1 h", write_none)]
    #[cost(Execution, Indirect)]
    pub build_time_ns: Option<u64>,
    /// Those who build in place of the proposers.
    pub builders: Option<BuildersPlan>,
    /// Only the nodes of this class of `nodes.hardware` propose, unless none of them has stake. The others still vote. Default: all;
    /// "datacenter" in the ideal presets, under `Slots` or `Broadcast` with stake `ByHardware`.
    #[key(write_none)]
    pub proposer_hardware: Option<String>,
    /// Every validator disseminates its users' transactions in batches, and blocks order references to them, as in Aptos's
    /// Quorum Store. Default: none.
    #[key(write_none)]
    pub batches: Option<BatchOrder>,
}

/// Builders, and who publishes their blocks: a relay, the proposer, or under ePBS the builder itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(BuildersKeys)]
pub struct BuildersPlan {
    /// Share of the blocks that builders supply; proposers build the rest.
    #[key(share: Real, default = 0.925, range = "0..=1")]
    pub share_ppm: u64,
    /// Number of builders, each equally likely; with 0 `relays`, the one nearest to the proposer wins. Allowed: 1 to `nodes.count`.
    /// Default: one per entry of `builder.regions`, or else 4.
    #[key]
    pub count: u32,
    /// The builders' machines.
    #[serde(default)]
    pub builder: MachinesPlan,
    /// Share of the accounts of `Users` that send to builders only (private order flow), so that local blocks lack their transactions.
    /// Default: 0.63, fitted; with a `share` of 0 it has no effect.
    #[key(private: Real, default = 0.63, range = "0..=1")]
    #[serde(default)]
    pub private_ppm: u64,
    /// Number of relays, each equally likely. With 0, builders send their bids directly to the proposer, as on BNB Smart Chain. Under
    /// ePBS there are none. Allowed: 0 to `nodes.count`. Default: one per entry of `relay.regions`, or else 4.
    #[key]
    pub relays: u32,
    /// The relays' machines.
    #[serde(default)]
    pub relay: MachinesPlan,
    /// Relays refuse a proposer's signature that arrives later than this after the slot's start, and the slot is missed. It moves
    /// with a deadline that an intervention changes. Allowed: 0 to `chain.slot`. Default: `chain.attest_by`.
    #[key(cutoff: Duration)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cost(None)]
    pub cutoff_ns: Option<u64>,
    /// With 0 `relays`, whether the proposer executes a bid before it signs it. Otherwise it does so after publishing, and cannot
    /// append the latest transactions to a bid. Default: true, unless execution is deferred.
    #[key(executed: bool, default = true)]
    #[serde(default)]
    pub is_executed: bool,
}

impl BuildersPlan {
    /// The share of the users whose transactions local blocks lack, parts per million. Nobody sends to builders that never supply a block.
    pub fn hidden_ppm(&self) -> u64 {
        if self.share_ppm == 0 { 0 } else { self.private_ppm }
    }
}

/// Which batches a leader may refer to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum BatchOrder {
    /// Those with an availability certificate: signatures of two thirds of the stake, which their author has broadcast.
    Certified,
    /// Also those that it has merely received. A vote then waits for that data.
    Optimistic,
}
