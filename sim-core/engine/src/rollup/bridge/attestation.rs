//! Burn-and-mint bridges that rely on an attester.
//!
//! **Captures.** *Fast*: the source's sequencer sends the block to the attester's node; after some source blocks and an attestation delay, the
//! attester releases the tokens and charges a fee. *Standard*: the attester waits until the batch is final on the L1 (or only confirmed or
//! posted) at the source's node, plus a delay; there is no fee. Minting is a transaction that the attester sends to the destination's sequencer.
//!
//! **Leaves out.** The allowance that bounds fast transfers; several attesters; a charge for the minting transaction.
//!
//! **Parameters** [`super::params::BridgeKind::Fast`](sim_model::rollup::bridge::params::BridgeKind::Fast), [`super::params::BridgeKind::Standard`](sim_model::rollup::bridge::params::BridgeKind::Standard). **Source** CCTP v2: about 8 s from a
//! rollup after one confirmation, for a basis point; or 65 blocks of the L1 after the batch, for nothing.
//! **Checked against** the labels of the same transactions (`tests/it/rollup_bridges.rs`).

use super::transfers::{BridgeTimer, Operator, Transfers};
use crate::rollup::directory::Venues;
use sim_model::rollup::bridge::params::BridgeKind;

/// The attester has seen a transfer and waits for confirmations.
pub(super) fn on_seen(venues: &mut Venues<'_>, transfers: &mut Transfers, number: u32) {
    let BridgeKind::Fast { confirmations, attest_ns, .. } = *transfers.kind(number) else {
        return;
    };
    let wait_ns =
        u64::from(confirmations) * venues.config(transfers[number].from).plan.rules.block_ns + attest_ns;
    let node = transfers[number].node(venues, Operator::Attester);
    transfers.schedule(venues, wait_ns, node, BridgeTimer::Attested(number));
}

/// The attester signs a transfer.
pub(super) fn on_attested(venues: &mut Venues<'_>, transfers: &mut Transfers, number: u32) {
    if transfers[number].ready_ns == 0 {
        transfers[number].ready_ns = venues.now_ns;
    }
    transfers.release(venues, number);
}
