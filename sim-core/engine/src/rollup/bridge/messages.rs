//! Reports from venues to the parties of a transfer.
//!
//! In an economy, a report is repeated until it is acknowledged, with the backoff of transactions. That models relayers and wallets
//! that read past blocks after an outage. A repeated order goes to the next relayer, and the first to get it fills it.

use super::MESSAGE_TAG;
use super::accounts::inventory;
use super::transfers::{BridgeTimer, Operator, Transfer, Transfers};
use crate::net::message::CONTROL_BYTES;
use crate::rollup::directory::Venues;
use crate::rollup::venue::context::{Mailbox, Port};
use crate::rollup::venue::resend::{AGAIN, DOUBLINGS_MAX, GRACE_NS};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedSet;
use sim_model::rollup::bridge::params::BridgeKind;

/// A transfer in a message, bytes: number, token, account, amount (our estimate).
const TRANSFER_BYTES: u64 = 160;

/// A notification about a transfer, from one node to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum BridgeMessage {
    /// It was sent: to its relayer, the attester, or the destination's sequencer.
    Ordered,
    Seen,
    Relayed,
    /// It has reached the stage on the L1 that its bridge waits for.
    Final,
    /// It has arrived, or was refunded: to its user.
    Arrived,
    Returned,
    /// Its relayer has been repaid.
    Repaid,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct TransferReport {
    pub venue: u32,
    pub message: BridgeMessage,
    /// The transfer's number.
    pub number: u32,
    pub attempt: u32,
}

impl TransferReport {
    /// Whether an L1 block carries it. No block carries the news that another is final.
    fn is_carried(self, venues: &Venues<'_>) -> bool {
        self.message != BridgeMessage::Final && venues.core(self.venue).carrier.is_some()
    }

    fn is_repeated(self, venues: &Venues<'_>) -> bool {
        venues.config(self.venue).plan.venue.is_some() && !self.is_carried(venues)
    }

    /// Its transfer, with the relayer whose turn it is.
    fn transfer(self, transfers: &Transfers) -> Transfer {
        let mut transfer = transfers[self.number].clone();
        if self.message == BridgeMessage::Ordered {
            transfer.relayer.number =
                (transfer.turn() + self.attempt) % inventory(transfers.kind(self.number)).0.max(1) as u32;
        }
        transfer
    }

    /// Its sender, its receiver, and what distinguishes it from their other messages.
    fn way(self, venues: &Venues<'_>, transfers: &Transfers) -> (NodeId, NodeId, u64) {
        let (receiver, tag) = match self.message {
            BridgeMessage::Ordered => (Operator::Relayer, 0),
            BridgeMessage::Final if *transfers.kind(self.number) == BridgeKind::Canonical => {
                (Operator::Host, 0)
            }
            BridgeMessage::Seen | BridgeMessage::Final => (Operator::Attester, 0),
            BridgeMessage::Relayed => (Operator::Host, 0),
            BridgeMessage::Arrived => (Operator::User, 1),
            BridgeMessage::Returned => (Operator::User, 2),
            BridgeMessage::Repaid => (Operator::Relayer, 3),
        };
        let transfer = self.transfer(transfers);
        let round = MESSAGE_TAG | transfer.id() << 2 | tag | u64::from(self.attempt.min(15)) << 52;
        (venues.sequencer(self.venue), transfer.node(venues, receiver), round)
    }
}

#[derive(Clone)]
pub(super) struct BridgeMessages {
    /// Reports, or with `true` their acknowledgements.
    in_flight: Mailbox<(TransferReport, bool)>,
    /// By transfer.
    unacknowledged: SortedSet<(u32, BridgeMessage)>,
    unreceived: SortedSet<(u32, BridgeMessage)>,
}

impl BridgeMessages {
    pub fn new() -> Self {
        Self {
            in_flight: Mailbox::new(Port::Bridges),
            unacknowledged: SortedSet::new(),
            unreceived: SortedSet::new(),
        }
    }

    /// Sends a report, unless it is acknowledged. Returns whether its receiver got it immediately.
    pub fn send(
        &mut self,
        venues: &mut Venues<'_>,
        transfers: &mut Transfers,
        report: TransferReport,
    ) -> bool {
        let key = (report.number, report.message);
        if report.attempt > 0 && !self.unacknowledged.contains(&key) {
            return false;
        }
        let ((from, to, round), bytes) = (report.way(venues, transfers), CONTROL_BYTES + TRANSFER_BYTES);
        self.unreceived.extend((report.attempt == 0).then_some(key));
        if report.is_repeated(venues) {
            self.unacknowledged.insert(key);
            let next = BridgeTimer::Repeat(TransferReport { attempt: report.attempt + 1, ..report });
            transfers.schedule(venues, GRACE_NS << report.attempt.min(DOUBLINGS_MAX.into()), from, next);
        }
        let local = match report.message {
            BridgeMessage::Final => {
                self.in_flight.send_direct(&mut venues.context(0), from, to, bytes, round, (report, false))
            }
            _ => self.in_flight.send(
                &mut venues.context(report.venue),
                from,
                to,
                bytes,
                round,
                (report, false),
            ),
        };
        local.is_some_and(|(report, is_acknowledgement)| {
            self.receive(venues, transfers, report, is_acknowledgement)
        })
    }

    /// The report that has arrived with this content, if it is new to its receiver.
    pub fn take(
        &mut self,
        venues: &mut Venues<'_>,
        transfers: &mut Transfers,
        content: u32,
    ) -> Option<TransferReport> {
        let (report, is_acknowledgement) = self.in_flight.take(content);
        self.receive(venues, transfers, report, is_acknowledgement).then_some(report)
    }

    fn receive(
        &mut self,
        venues: &mut Venues<'_>,
        transfers: &mut Transfers,
        report: TransferReport,
        is_acknowledgement: bool,
    ) -> bool {
        let key = (report.number, report.message);
        if is_acknowledgement {
            self.unacknowledged.remove(&key);
            return false;
        }
        if report.is_repeated(venues) {
            let (to, from, round) = report.way(venues, transfers);
            if self
                .in_flight
                .send_direct(&mut venues.context(0), from, to, CONTROL_BYTES, round | AGAIN, (report, true))
                .is_some()
            {
                self.unacknowledged.remove(&key);
            }
        }
        let is_new = self.unreceived.remove(&key);
        if is_new {
            transfers[report.number].relayer = report.transfer(transfers).relayer;
        }
        is_new
    }
}
