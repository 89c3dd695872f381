//! A measured slot that a run replays.

use serde::{Deserialize, Serialize};

/// A slot's row in a replayed table, which replaces those draws.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplayedSlot {
    /// Its number on the chain where it was measured.
    pub slot: Option<u64>,
    /// The time of publication after the slot's start, ns; `None` if the slot is missed.
    pub published_ns: Option<u64>,
    /// The number of its blobs, if that is known.
    pub blobs: Option<u32>,
    /// Whether a relay published its block, if that is known.
    pub is_relayed: Option<bool>,
}
