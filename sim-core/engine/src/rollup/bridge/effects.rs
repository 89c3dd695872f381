//! The effects of blocks that contain bridge transactions.
//!
//! A transaction's result is known when its block is executed, and takes effect when the block is sealed: tokens then leave
//! circulation or arrive, and the sequencer's node notifies those concerned. May import what `rollup` may.

use super::transfers::{BridgeStep, BridgeTimer, TransferAction};
use super::{BridgeMessage, Bridges};
use crate::execution::host::RunError;
use crate::rollup::directory::{TxRef, Venues};
use crate::rollup::venue::core::NewBlock;
use sim_model::rollup::bridge::params::BridgeKind;
use sim_model::rollup::bridge::record::Stage;
use sim_model::rollup::dependencies::Dependency;

impl Bridges {
    /// Notes the fills in a block that a venue has begun to execute, which must no longer be refunded.
    pub fn on_executed(&mut self, venue: u32, block: &NewBlock) {
        for (handle, receipt) in block.receipts() {
            if let Some(BridgeStep::Transfer(TransferAction::Fill, number)) =
                self.transfers.step(TxRef { venue, handle })
            {
                self.transfers[number].filled |= receipt.success;
            }
        }
    }

    /// A block is sealed, and the bridges' transactions in it take effect.
    ///
    /// # Errors
    /// When tokens are not accounted for.
    pub fn on_sealed(&mut self, venues: &mut Venues<'_>, venue: u32, txs: &[u32]) -> Result<(), RunError> {
        let mut has_transfers = false;
        for tx in txs.iter().map(|handle| TxRef { venue, handle: *handle }) {
            let Some(BridgeStep::Transfer(action, number)) = self.transfers.step(tx) else { continue };
            if action == TransferAction::Arrive && self.transfers.kind(number).is_interop() {
                let source_tx = self.transfers[number].deposit();
                let [block, source] =
                    [TxRef { venue, handle: txs[0] }, source_tx].map(|tx| (tx.venue, venues.tx(tx).position));
                self.dependencies.push(Dependency {
                    sealed_ns: venues.now_ns,
                    block,
                    source,
                    source_tx: source_tx.handle,
                });
            }
            self.apply(venues, tx, action, number)?;
            has_transfers = true;
        }
        if has_transfers { self.ledger.audit_rollup(&venues.view(), venue) } else { Ok(()) }
    }

    fn apply(
        &mut self,
        venues: &mut Venues<'_>,
        tx: TxRef,
        action: TransferAction,
        number: u32,
    ) -> Result<(), RunError> {
        let (now_ns, node, kind) =
            (venues.now_ns, venues.sequencer(tx.venue), self.transfers.kind(number).clone());
        let (transfer, rollup) = (&mut self.transfers[number], venues.rollup(tx.venue));
        if action == TransferAction::Send {
            transfer.sent_by = tx.handle;
        }
        if !venues.tx(tx).paid.is_some_and(|paid| paid.success) {
            match action {
                TransferAction::Send => transfer.stage = Stage::Failed,
                // The deadline had passed, which the relayer will learn.
                TransferAction::Fill => {}
                TransferAction::Arrive | TransferAction::Repay | TransferAction::Refund => {
                    let reason =
                        format!("an operator's transaction was reverted: {action:?} of {transfer:?}");
                    return Err(venues.config(tx.venue).violation(rollup, reason));
                }
            }
            return Ok(());
        }
        self.ledger.note(tx.venue, action, transfer);
        let message = match action {
            TransferAction::Send => {
                (transfer.stage, transfer.sent_ns) = (Stage::Travelling, now_ns);
                match kind {
                    BridgeKind::VerifiedInterop if venues.sequencer(transfer.to) != node => {
                        let core = venues.core(tx.venue);
                        let block = (tx.venue, core.active[core.place(rollup)].totals.blocks);
                        self.unverified
                            .entry((block, venues.sequencer(transfer.to)))
                            .or_default()
                            .push(number);
                        return Ok(());
                    }
                    BridgeKind::Interop | BridgeKind::VerifiedInterop => BridgeMessage::Relayed,
                    BridgeKind::Fast { .. } => BridgeMessage::Seen,
                    BridgeKind::Standard { .. }
                    | BridgeKind::BeforeFinality { .. }
                    | BridgeKind::Canonical => {
                        self.settlement.on_sent(tx.venue, number);
                        return Ok(());
                    }
                    BridgeKind::Intents { repay_ns, .. } => {
                        let wait_ns = (transfer.deadline_ns + repay_ns).saturating_sub(now_ns);
                        self.transfers.schedule(venues, wait_ns, node, BridgeTimer::Expired(number));
                        BridgeMessage::Ordered
                    }
                }
            }
            TransferAction::Arrive | TransferAction::Fill => {
                (transfer.stage, transfer.arrived_ns, transfer.arrived_by) =
                    (Stage::Arrived, now_ns, tx.handle);
                if let BridgeKind::Intents { repay_ns, .. } = kind {
                    self.relayers.note_payment(now_ns, transfer, false);
                    self.transfers.schedule(venues, repay_ns, node, BridgeTimer::Repay(number));
                }
                BridgeMessage::Arrived
            }
            TransferAction::Repay => {
                (transfer.stage, transfer.settled_ns) = (Stage::Settled, now_ns);
                self.relayers.note_payment(now_ns, transfer, true);
                BridgeMessage::Repaid
            }
            TransferAction::Refund => {
                (transfer.stage, transfer.arrived_ns) = (Stage::Returned, now_ns);
                BridgeMessage::Returned
            }
        };
        self.notify(venues, tx.venue, message, number);
        Ok(())
    }
}
