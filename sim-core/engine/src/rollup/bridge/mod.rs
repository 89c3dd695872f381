//! Bridges between venues.
//!
//! * [`canonical`], [`intents`], [`attestation`], [`interop`]: each bridge's conditions for releasing tokens.
//! * `transfers`: tokens in flight and the transactions that move them, on which all of the above work.
//! * `effects`: the effects of blocks with these transactions. `accounts`: contracts, accounts and RPC nodes.
//! * [`ledger`]: the audit of the tokens in flight.
//! * [`params`](sim_model::rollup::bridge::params), [`record`](sim_model::rollup::bridge::record): the settings, and the results of a run.
//!
//! **Captures.** Tokens move by transactions on bytecode: a user sends them to the bridge's contract at the source, where they leave
//! circulation; a message travels over the network to the bridge's operator or relayer, which sends a transaction to the destination's
//! sequencer to release or advance them. Each transaction travels, queues, pays and may be reverted or refused; those of operators and
//! relayers are retried until they are included.
//!
//! **Leaves out.** Ether; contracts of the L1 (a claim there takes gas and bytes and pays, and is not executed, as
//! batches are not); attesters who lie, reorganised rollups. Outside an economy, messages to nodes that are down are lost.
//!
//! May import what `rollup` may. Must never be true: that tokens arrive that were not sent, or arrive twice; that
//! somebody acts on what has not reached their node.

pub(crate) mod accounts;
pub mod attestation;
pub mod canonical;
mod effects;
pub mod interop;
pub mod intents;
pub mod ledger;
mod messages;
mod report;
pub(crate) mod transfers;

pub use super::users::travellers as trips;
pub use accounts::{STOCK, contract};

use self::canonical::{Posted, Settlement};
use self::intents::Relayers;
use self::ledger::TokenLedger;
use self::messages::{BridgeMessage, BridgeMessages, TransferReport};
use self::transfers::{BridgeStep, BridgeTimer, Operator, TransferAction, Transfers};
use super::directory::{TxRef, Venues, VenuesView};
use super::venue::context::FleetContext;
use super::venue::followers::Unverified;
use super::venue::stages::MachineRole;
use crate::consensus::step_times::Handling;
use crate::execution::host::RunError;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::rollup::bridge::params::BridgePlan;
use sim_model::rollup::bridge::record::Stage;
use sim_model::rollup::dependencies::Dependency;

/// Distinguishes these messages from others of a node.
pub(super) const MESSAGE_TAG: u64 = 1 << 37;

/// A notification to a user.
#[derive(Clone, Copy)]
pub(crate) enum News {
    Arrived(u32),
    /// This transfer was reverted or refunded.
    Failed(u32),
    /// One of the user's own transactions was confirmed, or refused.
    Confirmed(BridgeStep),
    Refused(TxRef, BridgeStep),
}

/// The bridges between some venues.
#[derive(Clone)]
pub(crate) struct Bridges {
    pub transfers: Transfers,
    /// Drained by users after every event.
    pub news: Vec<News>,
    /// The blocks that have executed interop messages.
    pub dependencies: Vec<Dependency>,
    relayers: Relayers,
    /// By bridge: how long a relayer waits before it fills an order, ns.
    delays_ns: Vec<u64>,
    settlement: Settlement,
    ledger: TokenLedger,
    messages: BridgeMessages,
    /// Transfers by the venue and the number of their block, and by the node that must execute it before they are released.
    unverified: SortedMap<((u32, u64), NodeId), Vec<u32>>,
}

impl Bridges {
    pub fn new(venues: &VenuesView<'_>, bridges: &[BridgePlan], delays_ns: Vec<u64>) -> Self {
        Self {
            transfers: Transfers::new(bridges.into()),
            news: Vec::new(),
            dependencies: Vec::new(),
            relayers: Relayers::new(bridges, venues.count(), venues.config(0).economy.instances()),
            delays_ns,
            settlement: Settlement::default(),
            ledger: TokenLedger::default(),
            messages: BridgeMessages::new(),
            unverified: SortedMap::new(),
        }
    }

    /// Accounts for all tokens over all venues and bridges.
    pub fn audit(&self, venues: &VenuesView<'_>) -> Result<(), RunError> {
        ledger::audit(venues, &self.transfers)
    }

    pub fn on_timer(&mut self, venues: &mut Venues<'_>, number: u32) {
        let transfers = &mut self.transfers;
        match transfers.take_timer(number) {
            BridgeTimer::Retry(tx) => {
                let tx = transfers.enter_again(venues, tx);
                if !venues.submit(tx) {
                    self.on_reply(venues, tx, true);
                }
            }
            BridgeTimer::Attested(number) => attestation::on_attested(venues, transfers, number),
            BridgeTimer::Verified(number) => interop::on_relayed(venues, transfers, number),
            BridgeTimer::Claimable(claim) => self.settlement.claim(venues, transfers, claim),
            BridgeTimer::Final(number) => {
                transfers[number].ready_ns = venues.now_ns;
                self.notify(venues, self.transfers[number].from, BridgeMessage::Final, number);
            }
            BridgeTimer::Repay(number) => transfers.operate(venues, TransferAction::Repay, number),
            BridgeTimer::Expired(number) => intents::on_expired(venues, transfers, number),
            BridgeTimer::Order(number) => self.relayers.on_order(venues, transfers, number),
            BridgeTimer::Repeat(report) => self.send(venues, report),
            BridgeTimer::Poll(relayer) => self.relayers.fill_orders(venues, transfers, relayer),
        }
    }

    /// A block of `source` has reached a machine of another venue, which executes it before it releases its transfers.
    pub fn verify(&mut self, venues: &mut Venues<'_>, source: u32, block: &Unverified) {
        let (node, config) = (block.node, |first: &u32| venues.config(*first));
        let owns =
            |first: &u32| config(first).followers.contains(&node.0) || config(first).hosts.contains(&node);
        let Some(first) = venues.fleets().find(owns) else { return };
        let (site, machines, now) = venues.open(first);
        let cx = &mut FleetContext::new(&mut site.rollups.core, machines, now);
        if cx.config().followers.contains(&node.0) {
            site.rollups.followers.execute(cx, node, &block.feed);
            return;
        }
        let (work, _) = cx.run_dedicated(
            node,
            MachineRole::Sequencer,
            Handling::Importing,
            &block.feed.stages,
            &block.feed.facts,
        );
        site.rollups.sequencing.note_work(node, work);
        for number in self.unverified.remove(&((source, block.number), node)).unwrap_or_default() {
            self.transfers.schedule(venues, work.end_ns - venues.now_ns, node, BridgeTimer::Verified(number));
        }
    }

    pub fn on_posted(&mut self, venues: &mut Venues<'_>, source: u32, posted: Posted) {
        self.settlement.on_posted(venues, &mut self.transfers, source, posted);
    }

    /// A claim, by the first venue of its fleet and its post, is final at a node.
    pub fn on_claimed(&mut self, venues: &mut Venues<'_>, post: (u32, u32), node: NodeId) {
        self.settlement.derive_deposits(venues, &mut self.transfers, post, node);
    }

    /// An RPC node has the reply to a transaction, which may be one of the bridges'.
    pub fn on_reply(&mut self, venues: &mut Venues<'_>, tx: TxRef, is_refused: bool) {
        let (Some(step), transfers) = (self.transfers.step(tx), &mut self.transfers) else { return };
        match step {
            BridgeStep::Swap(_) | BridgeStep::Transfer(TransferAction::Send, _) if is_refused => {
                self.news.push(News::Refused(tx, step))
            }
            BridgeStep::Transfer(TransferAction::Send, number)
                if transfers[number].stage == Stage::Failed =>
            {
                self.news.push(News::Failed(number))
            }
            BridgeStep::Swap(_) | BridgeStep::Transfer(TransferAction::Send, _) => {
                self.news.push(News::Confirmed(step))
            }
            BridgeStep::Transfer(TransferAction::Fill, number) if is_refused => {
                self.relayers.on_refused(venues, transfers, number)
            }
            BridgeStep::Transfer(TransferAction::Fill, number) => {
                self.relayers.on_confirmed(venues, transfers, number)
            }
            BridgeStep::Transfer(..) if is_refused => transfers.retry(venues, tx),
            BridgeStep::Transfer(..) => {}
        }
    }

    /// Reports an event of a transfer from a venue to the party concerned.
    fn notify(&mut self, venues: &mut Venues<'_>, venue: u32, message: BridgeMessage, number: u32) {
        self.send(venues, TransferReport { venue, message, number, attempt: 0 });
    }

    fn send(&mut self, venues: &mut Venues<'_>, report: TransferReport) {
        if self.messages.send(venues, &mut self.transfers, report) {
            self.receive(venues, report);
        }
    }

    /// A message has arrived from another node.
    pub fn on_message(&mut self, venues: &mut Venues<'_>, content: u32) {
        if let Some(report) = self.messages.take(venues, &mut self.transfers, content) {
            self.receive(venues, report);
        }
    }

    fn receive(&mut self, venues: &mut Venues<'_>, TransferReport { message, number, .. }: TransferReport) {
        let transfers = &mut self.transfers;
        match message {
            BridgeMessage::Ordered => match self.delays_ns.get(transfers[number].bridge as usize) {
                None | Some(0) => self.relayers.on_order(venues, transfers, number),
                Some(delay_ns) => {
                    let node = transfers[number].node(venues, Operator::Relayer);
                    transfers.schedule(venues, *delay_ns, node, BridgeTimer::Order(number));
                }
            },
            BridgeMessage::Seen => attestation::on_seen(venues, transfers, number),
            BridgeMessage::Final => attestation::on_attested(venues, transfers, number),
            BridgeMessage::Relayed => interop::on_relayed(venues, transfers, number),
            BridgeMessage::Arrived => self.news.push(News::Arrived(number)),
            BridgeMessage::Returned => self.news.push(News::Failed(number)),
            BridgeMessage::Repaid => self.relayers.on_repaid(venues, transfers, number),
        }
    }
}
