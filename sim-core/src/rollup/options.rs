//! Settings of a fleet that [`FleetModel`](super::params::FleetModel) has no fields for.

pub use crate::net::params::MachinesPlan;
use crate::workload::application::ApplicationPlan;
use serde::{Deserialize, Serialize};

/// Batches of a rollup that may be pending on the L1, unless the options say otherwise (Nitro's `MaxMempoolTransactions`).
pub const IN_FLIGHT: u32 = 18;
/// The maximum number of follower machines of a fleet.
pub const FOLLOWER_MACHINES_MAX: u32 = 10_000;

/// Further settings of a fleet. Start from the default and assign to the fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct FleetOptions {
    /// What a second of waiting costs a user, wei.
    pub waiting_wei_per_s: u64,
    /// What the reserve of one token in a pool with all liquidity is worth, thousandths of an ether, if no market sets it.
    pub worth_milli_eth: Option<u64>,
    /// The maximum number of a rollup's batches that are sent and not yet included; `None`: [`IN_FLIGHT`].
    pub in_flight: Option<u32>,
    /// The machines of sequencers.
    pub sequencer: MachinesPlan,
    /// The nodes of sequencers keep their stake.
    pub sequencers_have_stake: bool,
    /// The machines of followers.
    pub follower: MachinesPlan,
    /// The gas limit is lowered until a full block takes the slowest required machine this share of the block time, parts
    /// per million.
    pub sustain_ppm: Option<u64>,
    /// How users choose their rollup; `None`: they are drawn by the fleet's shares.
    pub choice: Option<ChoicePlan>,
    /// The scenario's own contracts, which every rollup of the fleet has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub application: Option<ApplicationPlan>,
}

/// Users who choose their rollup by expected cost, with logit probabilities.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ChoicePlan {
    /// The share of the users who choose, parts per million.
    pub share_ppm: u64,
    /// The extra cost that makes a rollup e times less likely, wei.
    pub scale_wei: u64,
}
