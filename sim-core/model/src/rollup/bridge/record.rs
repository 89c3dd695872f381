//! The records of bridges and of their users: plain data.

use serde::{Deserialize, Serialize};

/// How an operation can end.
pub const OUTCOMES: [&str; 10] = [
    "done",
    "slippage",
    "deadline",
    "no inventory",
    "refunded",
    "stuck",
    "refused",
    "no bridge",
    "partial",
    "overdue",
];

/// How an operation ended: a position in [`OUTCOMES`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum Outcome {
    /// Done in time.
    Done,
    /// The trade at home would have yielded too little and was reverted.
    Slippage,
    /// Done, but after the deadline.
    Deadline,
    /// No relayer had enough before the deadline; the funds were refunded.
    NoInventory,
    /// The funds were refunded for another reason.
    Refunded,
    /// The funds are on another rollup, where the trade or the return transfer did not happen.
    Stuck,
    /// A sequencer refused the transaction until the deadline.
    Refused,
    /// The bridge does not serve the two rollups.
    NoBridge,
    /// Of trades on several rollups at once, some were done and others not.
    Partial,
    /// Unfinished when the run ended, though its deadline had passed.
    Overdue,
}

/// One cross-rollup operation and its outcome.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TripRecord {
    /// Chain number of the fleet.
    pub chain: u32,
    /// Position in the fleet's travellers.
    pub travellers: u32,
    /// Where it started.
    pub home: u32,
    /// Its destination; for a route, the rollup with the largest part.
    pub target: u32,
    /// The number of rollups it was split over.
    pub legs: u32,
    /// Bridge transfers.
    pub hops: u32,
    /// Its amount, relative to a pool with all liquidity.
    pub size: f64,
    /// When it started, ns.
    pub started_ns: u64,
    /// When the user learnt that it had ended, ns.
    pub ended_ns: Option<u64>,
    /// How it ended; `None`: it was in flight and not overdue when the run ended.
    pub outcome: Option<Outcome>,
    /// The share of its value lost, at the initial price; `None` if it failed.
    pub loss: Option<f64>,
    /// The part of the loss that is bridge fees.
    pub bridge_fees: f64,
    /// The share of the amount that was executed.
    pub through: f64,
    /// Fees the traveller paid for gas, including reverted trades, wei.
    pub paid_wei: u128,
    /// Inside the measured part of the run.
    pub measured: bool,
}

/// The status of a bridge transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// The deposit transaction is in flight.
    Asked,
    /// Sent, and waiting for the bridge's release condition.
    Travelling,
    /// The releasing transaction is in flight.
    Arriving,
    /// At the destination.
    Arrived,
    /// At the destination, and the relayer is repaid.
    Settled,
    /// The refund transaction is in flight.
    Returning,
    /// Refunded at the source.
    Returned,
    /// The tokens were never sent.
    Failed,
}

impl Stage {
    /// All stages, in order.
    pub const ALL: [Self; 8] = [
        Self::Asked,
        Self::Travelling,
        Self::Arriving,
        Self::Arrived,
        Self::Settled,
        Self::Returning,
        Self::Returned,
        Self::Failed,
    ];

    /// Its name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Asked => "asked",
            Self::Travelling => "travelling",
            Self::Arriving => "arriving",
            Self::Arrived => "arrived",
            Self::Settled => "settled",
            Self::Returning => "returning",
            Self::Returned => "returned",
            Self::Failed => "failed",
        }
    }
}

/// One transfer over a bridge.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CrossingRecord {
    /// Chain number of the fleet.
    pub chain: u32,
    /// Position in the fleet's bridges.
    pub bridge: u32,
    /// The source rollup.
    pub from: u32,
    /// The destination rollup.
    pub to: u32,
    /// Amount, relative to a pool with all liquidity.
    pub amount: f64,
    /// Fee, in the same unit; deducted on arrival.
    pub fee: f64,
    /// When the transaction was submitted, ns.
    pub asked_ns: u64,
    /// Executed at the source, ns.
    pub sent_ns: Option<u64>,
    /// When the release condition (proof, finality, attestation) was met, ns.
    pub ready_ns: Option<u64>,
    /// The claim's block of the L1 was final at the destination's sequencer, ns.
    pub derived_ns: Option<u64>,
    /// When it arrived or was refunded, ns.
    pub arrived_ns: Option<u64>,
    /// When its relayer was repaid, ns.
    pub settled_ns: Option<u64>,
    /// The stage it reached.
    pub stage: Stage,
    /// Whether it had to wait for its relayer's inventory.
    pub waited: bool,
    /// Inside the measured part of the run.
    pub measured: bool,
}

/// One bridge.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BridgeRecord {
    /// Chain number of the fleet.
    pub chain: u32,
    /// Name.
    pub name: String,
    /// How it works.
    pub kind: String,
    /// The relayers' mean idle inventory while users send, relative to a pool with all liquidity.
    pub idle_mean: f64,
    /// The mean amount owed to them, in the same unit.
    pub owed_mean: f64,
    /// What claims on the L1 paid, wei.
    pub claims_wei: u128,
    /// Claims on the L1's canonical chain.
    pub claims: u64,
}

/// The relayers' inventory at a time, relative to a pool with all liquidity; summed over rollups and tokens.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct InventoryRecord {
    /// Chain number of the fleet.
    pub chain: u32,
    /// Position in the fleet's bridges.
    pub bridge: u32,
    /// The time, ns.
    pub at_ns: u64,
    /// Idle inventory.
    pub idle: f64,
    /// Owed to them.
    pub owed: f64,
}
