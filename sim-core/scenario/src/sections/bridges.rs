//! The kinds of `economy.bridges`: their keys, and how they are written back.

use super::economy::VenueRef;
use super::markets::PPB;
use super::rollups::SectionResolver;
use crate::error::ScenarioError;
use sim_model::keys::Keys;
use sim_model::keys::group::{GroupBuilder, choice, flag, quantity, real, whole};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Price, Real, Share};
use sim_model::model::FleetModel;
use sim_model::rollup::bridge::params::{BridgeKind, L1Stage};

/// What every bridge has.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct BridgeKeys {
    /// Name shown in reports; unique. Default: its kind in lower case, or "bridge 0" and so on for `Relayed`.
    pub name: Option<String>,
    /// The fleets that it connects, by name; "main" is the L1. In a fleet's own economy, the numbers of its rollups, from 0. Default: all,
    /// but not the L1 under `Interop`.
    pub between: Option<Vec<VenueRef>>,
    /// Its fee per transfer, with the user's effort. Not in a fleet's own economy. Default: "10000 gwei" with relayers, else 0.
    #[key(range = "0..=1 eth")]
    pub flat: Option<Price>,
}

/// What every bridge with relayers has.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct RelayerKeys {
    /// The keys of every bridge.
    #[key(flatten)]
    pub keys: BridgeKeys,
    /// The bridge's fee, as a share of the amount. Allowed: 0 to 1; at most 0.5 for `Intents`, for `Fast` and in a fleet's own economy.
    /// Default: 0.0006 with relayers, and 0.0001 for `Fast`.
    #[key(default = 0.0006, range = "0..=1")]
    pub fee: Share,
    /// The time from what the bridge waits for until it pays out or attests: from the deposit's confirmation with relayers, from the
    /// `confirmations` of `Fast`, and from the stage `wait` of `Standard`. The relayers of a fleet's own economy have none.
    /// Allowed: 0 to 1 h; up to 7 days for `Standard`. Default: "1 s" with relayers, "6 s" for `Fast`, and "0 s" for `Standard`.
    #[key(default = "1 s", range = "0..=1 h")]
    #[cost(Bridges)]
    pub delay: Duration,
}

/// A bridge between rollups.
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum BridgeSpec {
    /// Relayers who never run out advance tokens at the destination.
    Relayed(RelayerKeys),
    /// Through the L1: tokens wait for the rollup's proof to take effect there, are claimed, and derived by the
    /// destination.
    Canonical(BridgeKeys),
    /// Relayers advance tokens from their inventory at the destination and are paid back later.
    Intents {
        /// The keys that it shares with `Relayed`.
        #[key(flatten)]
        relayed: RelayerKeys,
        /// How many relayers take turns.
        #[key(default = 3, range = "1..=100")]
        relayers: u64,
        /// The relayers' combined inventory of each token on each rollup, relative to a pool that holds all liquidity.
        #[key(default = 0.01, range = "0.000001..=1000")]
        inventory: Real,
        /// Delay from a relayer's payment to its reimbursement, and from a missed deadline to the refund.
        // An advance in a block of the deadline's own second must be known before the repayment.
        #[key(default = "2 h", range = "5 s..=30 days")]
        #[cost(None)]
        repay: Duration,
    },
    /// Burn-and-mint bridge whose attester waits for confirmations on the source rollup.
    Fast {
        /// The keys of every bridge.
        #[key(flatten)]
        keys: BridgeKeys,
        /// Number of source blocks that the attester waits for.
        #[key(default = 1, range = "0..=100_000")]
        confirmations: u64,
        /// Time to attest after those confirmations.
        #[key(default = "6 s", range = "0..=1 h")]
        #[cost(Bridges)]
        delay: Duration,
        /// The bridge's fee, as a share of the amount.
        #[key(default = 0.0001, range = "0..=0.5")]
        fee: Share,
    },
    /// Burn-and-mint bridge without a fee, whose attester waits for the batch on the L1.
    Standard {
        /// The keys of every bridge.
        #[key(flatten)]
        keys: BridgeKeys,
        /// Delay from the stage `wait` to the attestation.
        #[key(default = "0 s", range = "0..=7 days")]
        #[cost(Bridges)]
        delay: Duration,
        /// The stage of the batch that the attester waits for. Finality takes epochs only with `chain.epochs`, as in the preset `mainnet`.
        #[key(default = Final)]
        wait: L1Stage,
    },
    /// The destination's sequencer trusts the source and delivers the transfer in its next block.
    Interop {
        /// The keys of every bridge.
        #[key(flatten)]
        keys: BridgeKeys,
        /// The destination does not trust the source: the sequencer and the followers of every connected rollup receive and
        /// execute the blocks of all others, and tokens arrive only after that. At most 100 rollups.
        #[key(default = false)]
        verify: bool,
    },
}

impl BridgeSpec {
    pub(super) fn keys(&self) -> &BridgeKeys {
        match self {
            Self::Relayed(relayed) | Self::Intents { relayed, .. } => &relayed.keys,
            Self::Canonical(keys)
            | Self::Fast { keys, .. }
            | Self::Standard { keys, .. }
            | Self::Interop { keys, .. } => keys,
        }
    }

    pub(super) fn relayers(&self) -> Option<&RelayerKeys> {
        match self {
            Self::Relayed(relayed) | Self::Intents { relayed, .. } => Some(relayed),
            _ => None,
        }
    }

    /// Its default name and how it works; `None` for `Relayed`.
    pub(super) fn kind(&self) -> Option<(&'static str, BridgeKind)> {
        Some(match *self {
            Self::Relayed(_) => return None,
            Self::Canonical(_) => ("canonical", BridgeKind::Canonical),
            Self::Interop { verify: true, .. } => ("interop", BridgeKind::VerifiedInterop),
            Self::Interop { .. } => ("interop", BridgeKind::Interop),
            Self::Standard { delay, wait: L1Stage::Final, .. } => {
                ("standard", BridgeKind::Standard { after_final_ns: delay.0 })
            }
            Self::Standard { delay, wait, .. } => {
                ("standard", BridgeKind::BeforeFinality { stage: wait, after_ns: delay.0 })
            }
            Self::Fast { confirmations, delay, fee, .. } => {
                let confirmations = confirmations as u32;
                ("fast", BridgeKind::Fast { confirmations, attest_ns: delay.0, fee_ppb: fee.0 * PPB })
            }
            Self::Intents { ref relayed, relayers, inventory, repay } => {
                let (fee_ppb, inventory_ppb) = (relayed.fee.0 * PPB, inventory.0 * PPB);
                let relayers = relayers as u32;
                ("intents", BridgeKind::Intents { fee_ppb, relayers, inventory_ppb, repay_ns: repay.0 })
            }
        })
    }
}

/// Refuses a fee above half of the amount.
pub(super) fn check_fee(keys: &SectionResolver<'_>, kind: &BridgeKind) -> Result<(), ScenarioError> {
    keys.context.between(&keys.path("fee"), kind.fee_ppb() / PPB, (0, 500_000), Real).map(drop)
}

/// Why a bridge cannot serve a fleet, or the L1 if there is none.
pub(super) fn obstacle(kind: &BridgeKind, fleet: Option<&FleetModel>) -> Option<&'static str> {
    let Some(fleet) = fleet else {
        return kind.is_interop().then_some("the L1's validators do not follow the blocks of rollups");
    };
    match kind {
        BridgeKind::Canonical if fleet.proof.is_none() => {
            Some("the canonical bridge waits for proofs, and there are none; see `proof`")
        }
        BridgeKind::VerifiedInterop if fleet.is_based() => {
            Some("a based rollup has no sequencer that could execute the others' blocks")
        }
        BridgeKind::VerifiedInterop if fleet.applies_diffs => Some("a state diff cannot be verified"),
        _ => None,
    }
}

/// A bridge of this kind, with the keys in `group`.
pub(super) fn written(group: GroupBuilder, kind: &BridgeKind) -> Node {
    let fee = quantity(Share(kind.fee_ppb() / PPB));
    match kind {
        BridgeKind::Canonical => group.choice("Canonical"),
        BridgeKind::Interop => group.with("verify", flag(false)).choice("Interop"),
        BridgeKind::VerifiedInterop => group.with("verify", flag(true)).choice("Interop"),
        BridgeKind::Standard { after_final_ns } => {
            group.with("delay", quantity(Duration(*after_final_ns))).choice("Standard")
        }
        BridgeKind::BeforeFinality { stage, after_ns } => {
            let wait = choice(if *stage == L1Stage::Posted { "Posted" } else { "Confirmed" });
            group.with("delay", quantity(Duration(*after_ns))).with("wait", wait).choice("Standard")
        }
        BridgeKind::Fast { confirmations, attest_ns, .. } => group
            .with("confirmations", whole(*confirmations))
            .with("delay", quantity(Duration(*attest_ns)))
            .with("fee", fee)
            .choice("Fast"),
        BridgeKind::Intents { relayers, inventory_ppb, repay_ns, .. } => group
            .with("fee", fee)
            .with("relayers", whole(*relayers))
            .with("inventory", real(inventory_ppb / PPB))
            .with("repay", quantity(Duration(*repay_ns)))
            .choice("Intents"),
    }
}
