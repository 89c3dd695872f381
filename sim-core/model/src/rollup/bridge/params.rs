//! Parameters of bridges and of users who cross them: plain data, as a model carries them.

use crate::keys::cost::Costs;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A bridge between the rollups of a fleet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Costs)]
pub struct BridgePlan {
    /// Name shown in reports.
    pub name: String,
    /// The rollups it connects, in increasing order; `None`: all.
    pub between: Option<Vec<u32>>,
    /// How it works.
    pub kind: BridgeKind,
}

/// How a bridge works.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Costs)]
pub enum BridgeKind {
    /// Through the L1: proven and claimed there, then derived at the destination.
    Canonical,
    /// Relayers pay at the destination from their inventory and are repaid later.
    Intents {
        /// Their fee, parts per billion.
        fee_ppb: u64,
        /// Their number; orders are assigned round-robin.
        relayers: u32,
        /// Their total inventory per token and rollup, parts per billion of a pool that holds all liquidity.
        inventory_ppb: u64,
        /// From a payment until it is repaid, and from a deadline until a refund, ns.
        repay_ns: u64,
    },
    /// Burn and mint, with an attester who waits for blocks of the source.
    Fast {
        /// The source blocks to wait for.
        confirmations: u32,
        /// From then until the attestation, ns.
        #[cost(Bridges)]
        attest_ns: u64,
        /// The fee, parts per billion.
        fee_ppb: u64,
    },
    /// Burn and mint, with an attester who waits for the L1.
    Standard {
        /// From the finality of the batch on the L1 until the attestation, ns.
        #[cost(Bridges)]
        after_final_ns: u64,
    },
    /// The destination's sequencer trusts the source's.
    Interop,
    /// The destination's sequencer receives and executes the source's block first.
    VerifiedInterop,
    /// Like `Standard`, with an attester who does not wait for finality.
    BeforeFinality {
        /// The stage that the batch must reach.
        stage: L1Stage,
        /// From then until the attestation, ns.
        #[cost(Bridges)]
        after_ns: u64,
    },
}

/// How certain a batch on the L1 is, in ascending order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub enum L1Stage {
    /// It is in a block that has been executed, and may still be reorged.
    Posted,
    /// The fast confirmation rule has confirmed that block. Without `chain.epochs`, this is the same as `Final`.
    Confirmed,
    /// That block is final.
    Final,
}

impl BridgeKind {
    /// Its name in scenarios and reports.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Canonical => "canonical",
            Self::Intents { .. } => "intents",
            Self::Fast { .. } => "fast attestation",
            Self::Standard { .. } => "standard attestation",
            Self::Interop => "interop",
            Self::VerifiedInterop => "verified interop",
            Self::BeforeFinality { stage: L1Stage::Posted, .. } => "attestation after posting",
            Self::BeforeFinality { .. } => "attestation after confirmation",
        }
    }

    /// Whether it is one of the kinds of interop.
    pub fn is_interop(&self) -> bool {
        matches!(self, Self::Interop | Self::VerifiedInterop)
    }

    /// If its attester waits for the L1: for which stage, and for how long after it, ns.
    pub fn attested_after(&self) -> Option<(L1Stage, u64)> {
        match *self {
            Self::Standard { after_final_ns } => Some((L1Stage::Final, after_final_ns)),
            Self::BeforeFinality { stage, after_ns } => Some((stage, after_ns)),
            _ => None,
        }
    }

    /// Its fee, parts per billion.
    pub fn fee_ppb(&self) -> u64 {
        match self {
            Self::Intents { fee_ppb, .. } | Self::Fast { fee_ppb, .. } => *fee_ppb,
            Self::Canonical
            | Self::Standard { .. }
            | Self::BeforeFinality { .. }
            | Self::Interop
            | Self::VerifiedInterop => 0,
        }
    }
}

impl BridgePlan {
    /// Whether it serves a rollup.
    pub fn serves(&self, rollup: u32) -> bool {
        self.between.as_ref().is_none_or(|between| between.binary_search(&rollup).is_ok())
    }
}

/// Users whose operations may span several rollups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TravellersPlan {
    /// Name shown in reports.
    pub name: String,
    /// Their arrival rate over all RPC nodes, thousandths per second.
    pub rate_milli_tps: u64,
    /// No operation starts after this, ns; `None`: as long as users send.
    pub until_ns: Option<u64>,
    /// Their strategy.
    pub policy: PolicyPlan,
    /// Their amount: median, parts per million of a pool that holds all liquidity ...
    pub value_ppm: u64,
    /// ... and 90th percentile over the median, parts per million.
    pub value_p90_ppm: u64,
    /// Time allowed for an operation, ns.
    pub deadline_ns: u64,
    /// Slippage tolerance relative to the quote, parts per billion.
    pub slippage_ppb: u64,
    /// The rollup they start from; `None`: drawn by the fleet's shares of demand.
    pub home: Option<u32>,
    /// Their target rollup; `None`: drawn by the shares of liquidity, or of demand where it is not spread.
    pub target: Option<u32>,
    /// The number of accounts, used round-robin.
    pub accounts: u32,
}

/// The strategy of travellers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PolicyPlan {
    /// Trade at home.
    Local,
    /// Trade over several rollups, including home.
    Route {
        /// The maximum number of rollups.
        chains: u32,
        /// The bridge, a position in the fleet's list.
        bridge: u32,
        /// Whether the proceeds are bridged home.
        back: bool,
        /// The extra cost of each further rollup, parts per billion of a pool that holds all liquidity.
        hop_cost_ppb: u64,
    },
    /// Trade at the target.
    Bridge {
        /// The bridge.
        bridge: u32,
        /// Whether the proceeds are bridged home.
        back: bool,
    },
    /// Trade over several rollups at once, with their funds on each.
    Together {
        /// The maximum number of rollups.
        chains: u32,
        /// The extra cost of each further rollup, parts per billion of a pool that holds all liquidity.
        hop_cost_ppb: u64,
    },
    /// Move their funds to the target.
    Move {
        /// The bridge.
        bridge: u32,
    },
    /// Trade at a target other than home, if there is one.
    Remote {
        /// The bridge.
        bridge: u32,
        /// Whether the proceeds are bridged home.
        back: bool,
    },
}

impl PolicyPlan {
    /// Whether they trade on several rollups at once.
    pub fn is_together(&self) -> bool {
        matches!(self, Self::Together { .. })
    }

    /// Whether travellers trade, instead of only moving their funds.
    pub fn trades(&self) -> bool {
        !matches!(self, Self::Move { .. })
    }

    /// Whether they bring the proceeds home.
    pub fn returns(&self) -> bool {
        matches!(
            self,
            Self::Route { back: true, .. }
                | Self::Bridge { back: true, .. }
                | Self::Remote { back: true, .. }
        )
    }

    /// The bridge they use.
    pub fn bridge(&self) -> Option<u32> {
        match self {
            Self::Local | Self::Together { .. } => None,
            Self::Route { bridge, .. }
            | Self::Bridge { bridge, .. }
            | Self::Move { bridge }
            | Self::Remote { bridge, .. } => Some(*bridge),
        }
    }
}
