//! Intents: relayers advance tokens at the destination and are repaid later.
//!
//! **Captures.** The source's sequencer reports a deposit to a relayer, chosen round-robin. If the relayer holds enough of the token at the
//! destination, it fills the order there with a transaction that carries the deadline, and keeps a fee. That capital is locked until the
//! bridge repays it there, by a transaction after a delay. Orders that it cannot fill are queued, oldest first, until it can or they expire.
//! The same delay after the deadline, the bridge refunds the tokens at the source. The relayers' idle and owed amounts are counted at every
//! block.
//!
//! **Leaves out.** Auctions for orders, fees that rise as inventories run low, rebalancing by relayers; repayment on another
//! rollup than the one where they paid.
//!
//! **Parameters** [`super::params::BridgeKind::Intents`](sim_model::rollup::bridge::params::BridgeKind::Intents). **Source** Across: 0.02 to 0.12 % of the amount, repaid after two hours of liveness or
//! more. **Checked against** Little's law: owed = flow x lag (`validation`, `bridge-relayers`).

use super::accounts::{RelayerId, inventory};
use super::transfers::{BridgeTimer, Operator, Transfer, TransferAction, Transfers, retry_ns};
use crate::rollup::directory::Venues;
use crate::rollup::liquidity::float;
use parallel_evm::U256;
use sim_model::kernel::sorted::SortedMap;
use sim_model::rollup::bridge::params::BridgePlan;
use sim_model::rollup::bridge::record::{InventoryRecord, Stage};
use sim_model::workload::economy::RESERVE;

/// Minimum interval between samples of an inventory, ns.
const SAMPLE_NS: u64 = 1_000_000_000;

/// A relayer's local state.
#[derive(Clone, Debug, Default)]
struct Relayer {
    /// By rollup and token: its available balance. A missing entry means the initial one.
    balances: SortedMap<(u32, u32), U256>,
    /// Orders it could not fill yet.
    waiting: Vec<u32>,
    /// When it next tries the orders that were refused, ns.
    poll_ns: u64,
}

/// A relayer's payment or repayment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Change {
    at_ns: u64,
    transfer: u64,
    back: bool,
    amount: U256,
    /// The amount owed for it.
    owed: U256,
}

/// The total inventory of a bridge's relayers over time.
#[derive(Clone, Debug)]
pub(super) struct Inventory {
    at_first: U256,
    changes: Vec<Change>,
}

impl Inventory {
    /// The amounts after every change, in chronological order: (ns, idle, owed).
    fn history(&self) -> Vec<(u64, U256, U256)> {
        let mut changes = self.changes.clone();
        changes.sort_unstable();
        let mut last = (0, self.at_first, U256::ZERO);
        let mut history = vec![last];
        for change in changes {
            let (_, idle, owed) = last;
            last = if change.back {
                (change.at_ns, idle + change.amount, owed - change.owed)
            } else {
                (change.at_ns, idle - change.amount, owed + change.owed)
            };
            history.push(last);
        }
        history
    }

    /// The mean idle and owed amounts until `end_ns`, relative to a pool with all liquidity.
    pub fn means(&self, end_ns: u64) -> [f64; 2] {
        let history = self.history();
        let ends = history.iter().skip(1).map(|(ns, ..)| *ns).chain([end_ns]);
        let mut areas = [U256::ZERO; 2];
        for ((from_ns, idle, owed), to_ns) in history.iter().zip(ends) {
            let span = U256::from(to_ns.min(end_ns).saturating_sub(*from_ns));
            areas = [areas[0] + *idle * span, areas[1] + *owed * span];
        }
        areas.map(|area| float(area) / (end_ns.max(1) as f64) / RESERVE as f64)
    }

    /// The idle and owed amounts over time, at most one sample per second.
    pub fn samples(&self, chain: u32, bridge: u32) -> Vec<InventoryRecord> {
        let part = |amount: U256| float(amount) / RESERVE as f64;
        let mut samples: Vec<InventoryRecord> = Vec::new();
        for (at_ns, idle, owed) in self.history() {
            let sample = InventoryRecord { chain, bridge, at_ns, idle: part(idle), owed: part(owed) };
            match samples.last_mut() {
                // The initial sample is kept.
                Some(last) if last.at_ns > 0 && last.at_ns / SAMPLE_NS == at_ns / SAMPLE_NS => *last = sample,
                _ => samples.push(sample),
            }
        }
        samples
    }
}

/// The relayers of all bridges.
#[derive(Clone, Debug)]
pub(super) struct Relayers {
    relayers: SortedMap<RelayerId, Relayer>,
    /// By bridge.
    inventories: Vec<Inventory>,
}

impl Relayers {
    pub fn new(bridges: &[BridgePlan], venues: u32, tokens: usize) -> Self {
        let inventories = bridges.iter().map(|bridge| {
            let ((relayers, each), served) = (inventory(&bridge.kind), bridge.between.as_ref());
            let places = served.map_or(venues as usize, Vec::len) * tokens;
            Inventory { at_first: each * U256::from(relayers) * U256::from(places), changes: Vec::new() }
        });
        Self { relayers: SortedMap::new(), inventories: inventories.collect() }
    }

    pub fn inventory(&self, bridge: u32) -> &Inventory {
        &self.inventories[bridge as usize]
    }

    /// Records the fill of a transfer, or with `back` its repayment.
    pub fn note_payment(&mut self, at_ns: u64, transfer: &Transfer, back: bool) {
        let amount = if back { transfer.amount } else { transfer.net() };
        let change = Change { at_ns, transfer: transfer.id(), back, amount, owed: transfer.amount };
        self.inventories[transfer.bridge as usize].changes.push(change);
    }

    fn waiting(&mut self, relayer: RelayerId) -> &mut Vec<u32> {
        &mut self.relayers.entry(relayer).or_default().waiting
    }

    /// The available balance of a transfer's relayer in its token at its destination.
    fn balance(&mut self, transfers: &Transfers, number: u32) -> &mut U256 {
        let transfer = &transfers[number];
        let balances = &mut self.relayers.entry(transfer.relayer).or_default().balances;
        balances.entry((transfer.to, transfer.token)).or_insert_with(|| inventory(transfers.kind(number)).1)
    }

    /// A relayer takes an order.
    pub fn on_order(&mut self, venues: &mut Venues<'_>, transfers: &mut Transfers, number: u32) {
        self.waiting(transfers[number].relayer).push(number);
        self.fill_orders(venues, transfers, transfers[number].relayer);
    }

    /// A relayer fills the orders it can, oldest first, and forgets those that have expired.
    pub fn fill_orders(&mut self, venues: &mut Venues<'_>, transfers: &mut Transfers, relayer: RelayerId) {
        let mut kept = Vec::new();
        for number in std::mem::take(self.waiting(relayer)) {
            let (balance, transfer) = (self.balance(transfers, number), &mut transfers[number]);
            if transfer.deadline_ns <= venues.now_ns {
                continue;
            }
            if *balance < transfer.net() {
                transfer.waited = true;
                kept.push(number);
                continue;
            }
            *balance -= transfer.net();
            (transfer.stage, transfer.ready_ns) = (Stage::Arriving, venues.now_ns);
            if transfers.submit(venues, TransferAction::Fill, number).is_some() {
                self.on_refused(venues, transfers, number);
            }
        }
        // Orders that arrived meanwhile are newer.
        self.waiting(relayer).splice(..0, kept);
    }

    /// A relayer learns that it was repaid.
    pub fn on_repaid(&mut self, venues: &mut Venues<'_>, transfers: &mut Transfers, number: u32) {
        *self.balance(transfers, number) += transfers[number].amount;
        self.fill_orders(venues, transfers, transfers[number].relayer);
    }

    /// A relayer learns that its advance is in a block, where it may have reverted.
    pub fn on_confirmed(&mut self, venues: &mut Venues<'_>, transfers: &mut Transfers, number: u32) {
        if !transfers[number].filled {
            self.undo_advance(transfers, number);
            self.fill_orders(venues, transfers, transfers[number].relayer);
        }
    }

    /// A relayer learns that its advance was refused. It tries again later, so that it does not meet the same full queue.
    pub fn on_refused(&mut self, venues: &mut Venues<'_>, transfers: &mut Transfers, number: u32) {
        self.undo_advance(transfers, number);
        let transfer = &transfers[number];
        let (delay_ns, node) =
            (retry_ns(venues.config(transfer.to)), transfer.node(venues, Operator::Relayer));
        let relayer = self.relayers.entry(transfer.relayer).or_default();
        relayer.waiting.insert(0, number);
        // A poll tries all orders. One for each refusal would multiply them in every round.
        if !(venues.now_ns + 1..=venues.now_ns + delay_ns).contains(&relayer.poll_ns) {
            relayer.poll_ns = venues.now_ns + delay_ns;
            transfers.schedule(venues, delay_ns, node, BridgeTimer::Poll(transfer.relayer));
        }
    }

    /// Restores a relayer's balance after a failed fill.
    fn undo_advance(&mut self, transfers: &mut Transfers, number: u32) {
        // A refund may already be in flight.
        if transfers[number].stage == Stage::Arriving {
            transfers[number].stage = Stage::Travelling;
        }
        *self.balance(transfers, number) += transfers[number].net();
    }
}

/// Refunds a transfer that is unfilled after its deadline and the refund delay.
pub(super) fn on_expired(venues: &mut Venues<'_>, transfers: &mut Transfers, number: u32) {
    if !transfers[number].filled {
        transfers[number].stage = Stage::Returning;
        transfers.operate(venues, TransferAction::Refund, number);
    }
}
