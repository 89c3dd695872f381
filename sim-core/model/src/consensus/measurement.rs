//! What was measured of a chain, and how its measurement ended.

use serde::{Deserialize, Serialize};

/// How the measurement of a chain ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ending {
    /// No node that was up still waited for a measured block.
    Complete,
    /// The chain had stopped producing or finalising blocks. This is a failure of the chain.
    Stalled,
    /// The run ended while the chain was still making progress. The missing values are censored.
    CutOff,
}

/// The measured part of a chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Measurement {
    /// The first measured slot (or view, or payload).
    pub first_slot: u32,
    /// The last one.
    pub last_slot: u32,
    /// Start of the first measured slot, ns.
    pub from_ns: u64,
    /// Start of the slot after the last one, ns. The slots that a stalled chain did not reach count at its earlier pace.
    pub to_ns: u64,
    /// How it ended.
    pub ending: Ending,
    /// The measured blocks that reached their size limit before their gas limit, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub size_limited: Option<LimitedBlocks>,
    /// The measured blocks that reached their transaction limit before their gas limit, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transaction_limited: Option<LimitedBlocks>,
    /// The measured blocks that were propagated although they exceed gossipsub's maximum message size, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oversized: Option<OversizedBlocks>,
    /// The transactions of the whole run that RPC nodes refused because no block could hold them.
    #[serde(default, skip_serializing_if = "crate::kernel::encode::is_default")]
    pub refused_transactions: u64,
    /// Whether nodes have finalised conflicting blocks.
    #[serde(default, skip_serializing_if = "crate::kernel::encode::is_default")]
    pub has_split: bool,
    /// Whether the latencies cover only canonical blocks. The engine measures stale ones too.
    #[serde(default, skip_serializing_if = "crate::kernel::encode::is_default")]
    pub omits_stale_blocks: bool,
}

/// The measured blocks of a chain that need a larger message than gossipsub allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OversizedBlocks {
    /// Their number.
    pub blocks: u64,
    /// A lower bound on the length of the largest message before compression, bytes.
    pub bytes_max: u64,
}

/// The measured blocks of a chain that reached one of its limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LimitedBlocks {
    /// Their number.
    pub blocks: u64,
    /// The maximum gas that one of them used.
    pub gas_max: u64,
}

impl Measurement {
    /// The measurement of slots that start every `slot_ns`, in a run that ended at `end_ns`.
    pub fn on_clock(first_slot: u32, last_slot: u32, slot_ns: u64, end_ns: u64, ending: Ending) -> Self {
        let to_ns = (slot_ns * (u64::from(last_slot) + 1)).min(end_ns);
        Self::new(first_slot, last_slot, (slot_ns * u64::from(first_slot)).min(to_ns), to_ns, ending)
    }

    /// A measurement of these slots and this span of time, in which no block has reached a limit yet.
    pub fn new(first_slot: u32, last_slot: u32, from_ns: u64, to_ns: u64, ending: Ending) -> Self {
        Self {
            first_slot,
            last_slot,
            from_ns,
            to_ns,
            ending,
            size_limited: None,
            transaction_limited: None,
            oversized: None,
            refused_transactions: 0,
            has_split: false,
            omits_stale_blocks: false,
        }
    }

    /// The measured time, ns.
    pub fn duration_ns(&self) -> u64 {
        self.to_ns - self.from_ns
    }

    /// Whether a slot is measured.
    pub fn contains(&self, slot: u32) -> bool {
        (self.first_slot..=self.last_slot).contains(&slot)
    }

    /// The number of measured slots.
    pub fn slots(&self) -> u32 {
        self.last_slot + 1 - self.first_slot
    }
}
