//! Native interop: the destination's sequencer trusts the source's.
//!
//! **Captures.** As soon as the source's sequencer has executed the block that sends tokens, it notifies the destination's sequencer
//! over the network, which queues a transaction, so that the tokens arrive with its next block. There is no fee. With verification,
//! the message is the source's block itself, which the destination's sequencer executes first (`rollup/followers.rs`). **Leaves out.**
//! What happens when the source's block is not the one that is posted: here it always is.
//! **Parameters** none. **Source** OP Stack interop (about 2 s, minted and burnt). **Checked against** a wait of at most a block plus
//! the network delay (`tests/it/rollup_bridges.rs`).

use super::transfers::Transfers;
use crate::rollup::directory::Venues;

/// The source's message has reached the destination's sequencer.
pub(super) fn on_relayed(venues: &mut Venues<'_>, transfers: &mut Transfers, number: u32) {
    transfers[number].ready_ns = venues.now_ns;
    transfers.release(venues, number);
}
