//! How blocks are made and filled beyond the ideal protocol: plain data, as a model carries it.

use crate::keys::Settings;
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
    pub build_time_ns: Option<u64>,
    /// Builders make every block and send it directly to the proposer, as on BNB Smart Chain. Default: none.
    #[key(write_none)]
    pub bids: Option<BidsPlan>,
    /// Every validator disseminates its users' transactions in batches, and blocks order references to them, as in Aptos's
    /// Quorum Store. Default: none.
    #[key(write_none)]
    pub batches: Option<BatchOrder>,
}

/// Builders that send their blocks directly to the proposer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(BidsSpec)]
pub struct BidsPlan {
    /// Number of builders, which are nodes with the fastest uplinks. Allowed: 1 to `nodes.count`.
    #[key(default = 2)]
    pub builders: u32,
    /// Whether the proposer executes a builder's block before it signs it. Otherwise it does so after publishing, and cannot
    /// append the latest transactions to a bid.
    #[key(executed: bool, default = true)]
    pub is_executed: bool,
}

/// Which batches a leader may refer to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum BatchOrder {
    /// Those with an availability certificate: signatures of two thirds of the stake, which their author has broadcast.
    Certified,
    /// Also those that it has merely received. A vote then waits for that data.
    Optimistic,
}
