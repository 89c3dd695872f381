//! What a Nitro sequencer refuses when it reads its queue.
//!
//! **Captures** the refusal of an offer below the base fee, and that of its sender's later transactions unless the missing nonce
//! arrives within a second. **Leaves out** the size of the cache in which these wait, and gaps with other causes. Nitro compares
//! with the last block's base fee, and reads only the front of a long queue. **Source** OffchainLabs/nitro at 6dce8d13,
//! `execution/gethexec/sequencer.go`: `createBlock` and `NonceFailureCacheExpiry`. **Checked against** the share of users who can
//! pay (`tests/it/rollup_admission.rs`).

use super::queue::QueuedTx;
use sim_model::kernel::sorted::SortedSet;
use sim_model::rollup::record::{AFTER_A_DROPPED_ONE, INVALID};

const GAP_EXPIRY_NS: u64 = 1_000_000_000;

/// The senders and nonces that one sequencer has refused and not received again.
#[derive(Clone, Default)]
pub(crate) struct NonceGaps(SortedSet<(u32, u64)>);

impl NonceGaps {
    pub fn on_received(&mut self, tx: &QueuedTx) {
        self.0.remove(&(tx.sender, tx.nonce));
    }

    /// The transactions of a queue that are refused now, each with its reason.
    pub fn refuse(&mut self, queue: &[QueuedTx], now_ns: u64, base_fee_wei: u64) -> Vec<(u32, u8)> {
        let mut refused = Vec::new();
        for tx in queue.iter().filter(|tx| tx.turn_ns <= now_ns) {
            let reason = if tx.max_fee_wei < base_fee_wei {
                INVALID
            } else if tx.turn_ns + GAP_EXPIRY_NS <= now_ns
                && self.0.range((tx.sender, 0)..(tx.sender, tx.nonce)).next().is_some()
            {
                AFTER_A_DROPPED_ONE
            } else {
                continue;
            };
            self.0.insert((tx.sender, tx.nonce));
            refused.push((tx.tx, reason));
        }
        refused
    }
}
